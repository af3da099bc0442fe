// What a broker does when its disk fills up, and what it does to readers while it makes room: M10,
// M11.
#include <fmt/format.h>

#include <map>

#include "base/sweep_for_test.h"
#include "harness/retry.h"
#include "runtime/gate.h"
#include "scenarios/member.h"
#include "scenarios/scenario.h"
#include "sim/disk.h"
#include "wire/header_codec.h"
#include "wire/json_bean.h"
#include "wire/route_data.h"

namespace rmq::simtest {
namespace {

using testing::HasSubstr;
using testing::IsEmpty;

// Some fifteen messages a file.
constexpr size_t kPadding = 800;

KeyValues Keys() {
  return {{"hotTailSize", "0"},
          {"flushIntervalConsumeQueue", "100"},
          {"cleanResourceInterval", "1000"},
          {"cleanFileForciblyEnable", "true"}};
}

std::map<std::string, std::string> RuntimeInfo(Scenario& town) {
  const auto answer =
      town.client().Call(town.ctx(), town.cluster().broker_address(0),
                         wire::MakeRequest(wire::RequestCode::kGetBrokerRuntimeInfo));
  EXPECT_TRUE(answer.has_value()) << answer.error().ToString();
  return answer.has_value() ? wire::FromJson<wire::KVTable>(answer->body.text())->table
                            : std::map<std::string, std::string>();
}
int64_t Counter(Scenario& town, const std::string& name) {
  return std::stoll(RuntimeInfo(town)[name]);
}

QueueOffset MinOffset(Scenario& town, const MessageQueue& queue) {
  return WithRetries(town.ctx(), [&] { return town.reader().MinOffset(town.ctx(), queue); })
      .value();
}

// M10. The disk fills up to 75, 85, 90 and 100 percent. One group has read everything, one has
// stopped at its third message. ORACLE-22.
SIM_TEST_SEEDS(RetentionScenario, AFullDiskTakesNothingInSilenceAndIsWritableAgain, 6) {
  Scenario town(ctx, sim, {.name_servers = 1, .brokers = 1, .broker_keys = Keys()});
  town.Begin(1);
  town.SetPadding(kPadding);
  TestConsumer member(town, {.group = "fast", .persist_interval = seconds(1)});
  const std::vector<MessageId> all = Numbered("m", 400);
  for (const MessageId& id : all) ASSERT_TRUE(town.Send(id));
  ASSERT_TRUE(town.reader().Commit(ctx, Scenario::Queue(), QueueOffset{3}).has_value());
  EXPECT_TRUE(WaitUntil(ctx, seconds(60), [&] { return member.HasAll(all); }));
  town.SleepFor(seconds(70));  // Commits, and the broker's checkpoint.

  // Nothing has expired, and nothing has to go.
  for (const uint64_t percent : {74, 76, 84}) {
    town.disk().SetUsedPercent(percent);
    town.SleepFor(seconds(20));
    EXPECT_EQ(MinOffset(town, Scenario::Queue()), QueueOffset{0}) << percent;
  }
  EXPECT_THAT(town.CheckContents(), IsEmpty());

  // The oldest go, no more than must, and whoever has not read them is named.
  town.disk().SetUsedPercent(88);
  town.SleepFor(seconds(20));
  const QueueOffset min = MinOffset(town, Scenario::Queue());
  EXPECT_GT(min.value, 3);
  EXPECT_LT(min.value, 100);
  EXPECT_EQ(Counter(town, "unreadMessagesForciblyDeleted"), min.value - 3);
  EXPECT_EQ(Counter(town, "unreadMessagesExpired"), 0);
  town.oracle().MayHaveExpired(Scenario::Queue(), min.value);
  EXPECT_THAT(town.CheckContents(), IsEmpty());

  // Somebody else needs the disk: what can go is not enough.
  town.disk().SetCapacity(town.disk().used_bytes() / 16);
  town.SleepFor(seconds(60));
  EXPECT_EQ(RuntimeInfo(town)["diskFull"], "true");
  for (const MessageId& id : Numbered("refused", 3)) EXPECT_FALSE(town.Send(id));
  const QueueOffset left = MinOffset(town, Scenario::Queue());
  EXPECT_EQ(Counter(town, "unreadMessagesForciblyDeleted"), left.value - 3);
  town.oracle().MayHaveExpired(Scenario::Queue(), left.value);
  EXPECT_THAT(town.CheckContents(), IsEmpty());

  // There is space again: the first message is taken, without a restart.
  town.disk().SetCapacity(uint64_t{1} << 30);
  for (const MessageId& id : Numbered("after", 5)) EXPECT_TRUE(town.Send(id));
  EXPECT_TRUE(WaitUntil(ctx, seconds(60), [&] { return member.HasAll(Numbered("after", 5)); }));
  EXPECT_THAT(town.CheckContents(), IsEmpty());
  ASSERT_TRUE(town.StopBroker());  // Compares queues and index with the log.
  ASSERT_TRUE(town.StartBroker());
  EXPECT_EQ(MinOffset(town, Scenario::Queue()), left);
  EXPECT_THAT(town.CheckContents(), IsEmpty());
}

// Asks where the queue begins and reads from there, again and again.
struct SeekerToMin {
  int found = 0;
  int moved = 0;

  void Run(Context& ctx, Scenario& town, const MessageQueue& queue, const bool& done) {
    while (!done) {
      if (!ctx.SleepFor(milliseconds(3)).has_value()) return;
      const auto min = town.reader().MinOffset(ctx, queue);
      if (!min.has_value()) continue;  // A restart.
      QueueOffset at = *min;
      for (int pulls = 0; pulls < 4 && !done; ++pulls) {
        const auto pulled = town.reader().Pull(ctx, queue, at);
        if (!pulled.has_value()) {
          const bool answered = pulled.error().code() == ErrorCode::kRejected;
          EXPECT_FALSE(answered) << pulled.error().ToString();
          break;
        }
        Follow(town, queue, at, *pulled);
      }
    }
  }

  void Follow(Scenario& town, const MessageQueue& queue, QueueOffset& at,
              const client::PullResult& pulled) {
    QueueOffset next = at;
    for (const client::MessagePtr& message : pulled.messages) {
      // In their order, and each at its own place: the oracle compares.
      EXPECT_GE(message->queue_offset, next);
      next = message->queue_offset + 1;
      town.oracle().Read(IdOf(message->body), queue, message->queue_offset.value);
      ++found;
    }
    if (pulled.status == client::PullStatus::kOffsetIllegal) ++moved;
    EXPECT_GE(pulled.next_begin_offset, at) << "it is sent back";
    EXPECT_GE(pulled.next_begin_offset, next);
    EXPECT_LE(pulled.next_begin_offset, pulled.max_offset) << "it is sent into the void";
    at = pulled.next_begin_offset;
  }
};

// M11. Old files go one after the other while readers stand at the minimum; once in a while the
// broker is killed at that.
SIM_TEST_SEEDS(RetentionScenario, AReaderAtTheMinimumMissesNothingThatIsStillThere,
               WholeOrPart(4, 1)) {
  KeyValues keys = Keys();
  keys.emplace_back("cleanResourceInterval", "300");
  keys.emplace_back("deleteCommitLogFilesInterval", "0");
  keys.emplace_back("deleteConsumeQueueFilesInterval", "0");
  Scenario town(ctx, sim, {.name_servers = 1, .brokers = 1, .broker_keys = keys});
  town.Begin(2);
  town.SetPadding(kPadding);
  for (int i = 0; i < 300; ++i) {
    ASSERT_TRUE(town.Send(ctx, fmt::format("old-{}", i), Scenario::Queue(i % 2)));
  }
  town.SleepFor(seconds(70));
  bool done = false;
  SeekerToMin seekers[2];
  runtime::Gate gate;
  for (int i = 0; i < 2; ++i) {
    sim.runtime().executor().Spawn(gate, "seek", [&, i](Context& own) {
      seekers[i].Run(own, town, Scenario::Queue(i), done);
    });
  }
  for (int round = 0; round < 8; ++round) {
    town.disk().SetUsedPercent(87);
    town.SleepFor(milliseconds(400));
    if (sim.seed() % 3 == 0 && round % 3 == 2) {
      town.cluster().KillBroker(0);
      ASSERT_TRUE(town.StartBroker());
    }
    for (int i = 0; i < 4; ++i) {
      (void)town.Send(ctx, fmt::format("new-{}-{}", round, i), Scenario::Queue(i % 2));
    }
  }
  town.disk().SetCapacity(uint64_t{1} << 30);
  town.SleepFor(seconds(5));
  done = true;
  gate.Close(ctx);
  for (int i = 0; i < 2; ++i) {
    EXPECT_GT(seekers[i].found, 50);
    const QueueOffset min = MinOffset(town, Scenario::Queue(i));
    EXPECT_GT(min.value, 10);
    town.oracle().MayHaveExpired(Scenario::Queue(i), min.value);
  }
  EXPECT_THAT(town.CheckContents(), IsEmpty());
  ASSERT_TRUE(town.StopBroker());  // Compares queues and index with the log.
  EXPECT_THAT(town.Findings(), IsEmpty());
}

}  // namespace
}  // namespace rmq::simtest
