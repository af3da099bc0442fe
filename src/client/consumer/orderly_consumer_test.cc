// Ordered consumption: CLIENT-50 to CLIENT-54, museum M36.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "client/consumer/push_consumer.h"
#include "client/fake_cluster_for_test.h"
#include "sim/sim_test.h"

namespace rmq::client::orderly_consumer_test {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using testing::SizeIs;
using wire::RequestCode;
using wire::ResponseCode;

PushConsumerOptions Options() {
  return {.group = "billing", .orderly = true, .from = wire::ConsumeFromWhere::kFirstOffset};
}

void Sleep(Context& ctx, nanoseconds time) {
  ASSERT_TRUE(ctx.SleepFor(time).has_value());
}

// A listener that needs so long for each message.
auto Takes(nanoseconds time) {
  return [time](Context& own, const MessageExt&, ConsumeContext&) {
    return own.SleepFor(time).has_value() ? ConsumeResult::kSuccess : ConsumeResult::kRetry;
  };
}

// One listener call, by whichever member.
struct Call {
  std::string member;
  MessageQueue queue;
  int64_t offset = 0;
  Tick begun;
  Tick ended = kNever;
};

// What all members of the group did.
class Record {
 public:
  size_t Begin(std::string member, const MessageExt& message, Tick now) {
    for (const Call& call : calls_) {
      // CLIENT-51: never two at a time in one queue, whoever they are.
      if (call.queue == message.queue) {
        EXPECT_NE(call.ended, kNever) << call.member << " and " << member;
      }
    }
    calls_.push_back({std::move(member), message.queue, message.queue_offset.value, now});
    return calls_.size() - 1;
  }
  void End(size_t number, Tick now) { calls_[number].ended = now; }

  // The offsets in the order in which they were begun.
  std::vector<int64_t> Offsets(const MessageQueue& queue) const {
    std::vector<int64_t> offsets;
    for (const Call& call : calls_) {
      if (call.queue == queue) offsets.push_back(call.offset);
    }
    return offsets;
  }
  // The same without repetitions: what is left must be 0, 1, 2, …
  void ExpectInOrder(const MessageQueue& queue, int64_t count) const {
    int64_t next = 0;
    for (const int64_t offset : Offsets(queue)) {
      EXPECT_LE(offset, next);
      next = std::max(next, offset + 1);
    }
    EXPECT_EQ(next, count);
  }
  const std::vector<Call>& calls() const { return calls_; }

 private:
  std::vector<Call> calls_;
};

class Member {
 public:
  using Answer = std::function<ConsumeResult(Context&, const MessageExt&, ConsumeContext&)>;

  Member(Context& ctx, FakeCluster& cluster, Record& record, Answer answer = nullptr,
         PushConsumerOptions options = Options())
      : ctx_(ctx), record_(record), answer_(std::move(answer)) {
    client_ = ClientInstance::Create(cluster.sim().runtime(),
                                     {.name_servers = cluster.name_server_list()})
                  .value();
    consumer_ = PushConsumer::Create(
                    *client_, std::move(options),
                    [this](Context& own, std::span<const MessagePtr> messages,
                           ConsumeContext& consume) { return Listen(own, messages, consume); })
                    .value();
    EXPECT_TRUE(consumer_->Subscribe("orders", "*").has_value());
    EXPECT_TRUE(consumer_->Start(ctx).has_value());
  }
  ~Member() { Close(); }
  void Close() {
    consumer_->Close(ctx_);
    closed_ = true;
    client_->Close(ctx_);
  }
  PushConsumer* operator->() { return consumer_.get(); }
  const std::string& id() const { return client_->client_id(); }
  std::map<MessageQueue, int64_t> owned() const {
    auto owned = consumer_->Owned();
    std::erase_if(owned, [](const auto& row) { return row.first.topic != "orders"; });
    return owned;
  }

 private:
  ConsumeResult Listen(Context& own, std::span<const MessagePtr> messages,
                       ConsumeContext& consume) {
    EXPECT_FALSE(closed_);
    const size_t number = record_.Begin(id(), *messages.front(), own.Now());
    ConsumeResult result = ConsumeResult::kSuccess;
    if (answer_) {
      result = answer_(own, *messages.front(), consume);
    } else if (!own.SleepFor(milliseconds(100)).has_value()) {
      result = ConsumeResult::kRetry;
    }
    record_.End(number, own.Now());
    return result;
  }

  Context& ctx_;
  Record& record_;
  const Answer answer_;
  std::unique_ptr<ClientInstance> client_;
  std::unique_ptr<PushConsumer> consumer_;
  bool closed_ = false;
};

void AppendNumbers(FakeBroker& broker, int32_t queue, int count) {
  for (int i = 0; i < count; ++i) broker.Append("orders", queue, fmt::to_string(i));
}

SIM_TEST(OrderlyConsumer, TakesOneMessageOfAQueueAfterTheOther) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 2);
  AppendNumbers(broker, 0, 20);
  AppendNumbers(broker, 1, 20);
  ASSERT_TRUE(cluster.Start(ctx));
  Record record;
  Member member(ctx, cluster, record);

  Sleep(ctx, seconds(10));

  record.ExpectInOrder(broker.Queue("orders", 0), 20);
  record.ExpectInOrder(broker.Queue("orders", 1), 20);
  EXPECT_EQ(record.calls().size(), 40u);
  // Both queues at the same time: 20 * 100 ms each.
  EXPECT_LT(record.calls().back().ended - record.calls().front().begun, milliseconds(2500));
  EXPECT_EQ(broker.LockOwner("billing", broker.Queue("orders", 0)), member.id());
}

SIM_TEST(OrderlyConsumer, GoesOnWithWhatComesWhenItHasNothingToDo) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  ASSERT_TRUE(cluster.Start(ctx));
  Record record;
  Member member(ctx, cluster, record);
  for (int i = 0; i < 3; ++i) {
    Sleep(ctx, seconds(5));
    AppendNumbers(broker, 0, 2);
  }
  Sleep(ctx, seconds(5));

  record.ExpectInOrder(broker.Queue("orders", 0), 6);
}

// CLIENT-53.
SIM_TEST(OrderlyConsumer, AFailureStopsItsQueueForAMoment) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  AppendNumbers(broker, 0, 4);
  ASSERT_TRUE(cluster.Start(ctx));
  Record record;
  std::vector<int32_t> times;
  Member member(ctx, cluster, record, [&](Context&, const MessageExt& message, ConsumeContext&) {
    if (message.queue_offset.value != 1) return ConsumeResult::kSuccess;
    times.push_back(message.reconsume_times);
    return times.size() < 4 ? ConsumeResult::kRetry : ConsumeResult::kSuccess;
  });

  Sleep(ctx, seconds(20));

  EXPECT_THAT(record.Offsets(broker.Queue("orders", 0)), ElementsAre(0, 1, 1, 1, 1, 2, 3));
  EXPECT_THAT(times, ElementsAre(0, 1, 2, 3));
  EXPECT_GE(record.calls()[2].begun - record.calls()[1].begun, seconds(1));
  EXPECT_EQ(broker.Committed("billing", "orders", 0), 4);
  EXPECT_EQ(broker.received(RequestCode::kConsumerSendMsgBack), 0);
}

// CLIENT-53.
SIM_TEST(OrderlyConsumer, ItsListenerSaysHowLongAQueueStandsStill) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  broker.Append("orders", 0, "x");
  ASSERT_TRUE(cluster.Start(ctx));
  const std::vector<std::optional<milliseconds>> asked = {seconds(5), hours(1), milliseconds(0),
                                                          std::nullopt};
  Record record;
  Member member(ctx, cluster, record,
                [&](Context&, const MessageExt& message, ConsumeContext& consume) {
                  const auto time = static_cast<size_t>(message.reconsume_times);
                  if (time == asked.size()) return ConsumeResult::kSuccess;
                  consume.suspend = asked[time];
                  return ConsumeResult::kRetry;
                });
  Sleep(ctx, minutes(1));

  ASSERT_EQ(record.calls().size(), 5U);
  std::vector<nanoseconds> pauses;
  for (size_t i = 1; i < 5; ++i) {
    pauses.push_back(record.calls()[i].begun - record.calls()[i - 1].ended);
  }
  EXPECT_THAT(pauses, ElementsAre(seconds(5), seconds(30), milliseconds(10), seconds(1)));
}

// CLIENT-53.
SIM_TEST(OrderlyConsumer, AMessageThatFailsTooOftenGetsOutOfTheWay) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  AppendNumbers(broker, 0, 3);
  ASSERT_TRUE(cluster.Start(ctx));
  Record record;
  PushConsumerOptions options = Options();
  options.max_reconsume = 2;
  Member member(
      ctx, cluster, record,
      [&](Context&, const MessageExt& message, ConsumeContext&) {
        return message.queue_offset.value == 1 ? ConsumeResult::kRetry : ConsumeResult::kSuccess;
      },
      options);

  Sleep(ctx, seconds(20));

  EXPECT_THAT(record.Offsets(broker.Queue("orders", 0)), ElementsAre(0, 1, 1, 1, 2));
  EXPECT_THAT(broker.Bodies("%DLQ%billing", 0), ElementsAre("1"));
  EXPECT_EQ(broker.Committed("billing", "orders", 0), 3);
}

// CLIENT-53.
SIM_TEST(OrderlyConsumer, AListenerMayGiveAMessageUpAtOnce) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  AppendNumbers(broker, 0, 3);
  ASSERT_TRUE(cluster.Start(ctx));
  Record record;
  Member member(ctx, cluster, record,
                [](Context&, const MessageExt& message, ConsumeContext& consume) {
                  if (message.queue_offset.value != 1) return ConsumeResult::kSuccess;
                  consume.delay_level = -1;
                  return ConsumeResult::kRetry;
                });
  Sleep(ctx, seconds(10));

  EXPECT_THAT(record.Offsets(broker.Queue("orders", 0)), ElementsAre(0, 1, 2));
  EXPECT_THAT(broker.Bodies("%DLQ%billing", 0), ElementsAre("1"));
}

// CLIENT-49: whoever resets a group wants it to leave behind what it is stuck at.
SIM_TEST(OrderlyConsumer, AResetLeadsPastAMessageThatAlwaysFails) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  AppendNumbers(broker, 0, 5);
  ASSERT_TRUE(cluster.Start(ctx));
  Record record;
  Member member(ctx, cluster, record, [&](Context&, const MessageExt& message, ConsumeContext&) {
    return message.queue_offset.value == 0 ? ConsumeResult::kRetry : ConsumeResult::kSuccess;
  });
  Sleep(ctx, seconds(10));

  broker.Reset("billing", "orders", 0, 3);
  Sleep(ctx, seconds(30));
  EXPECT_EQ(record.calls().back().offset, 4);
  EXPECT_EQ(broker.Committed("billing", "orders", 0), 5);

  broker.Reset("billing", "orders", 0, 2);
  Sleep(ctx, seconds(30));
  const std::vector<int64_t> offsets = record.Offsets(broker.Queue("orders", 0));
  EXPECT_THAT(std::vector(offsets.end() - 5, offsets.end()), ElementsAre(3, 4, 2, 3, 4));
}

// CLIENT-50.
SIM_TEST(OrderlyConsumer, WaitsForAQueueThatSomebodyElseHasLocked) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  AppendNumbers(broker, 0, 1);
  ASSERT_TRUE(cluster.Start(ctx));
  broker.StealLock("billing", broker.Queue("orders", 0), "somebody");
  Record record;
  Member member(ctx, cluster, record);

  Sleep(ctx, seconds(55));
  EXPECT_EQ(record.calls().size(), 0u);
  Sleep(ctx, seconds(30));  // The lock of somebody who renews it no more ends after 60 s.
  EXPECT_EQ(record.calls().size(), 1u);
}

// CLIENT-54: nobody else could have the queue for a minute.
SIM_TEST(OrderlyConsumer, ClosedWhileItTakesAQueueLeavesNoLockBehind) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  ASSERT_TRUE(cluster.Start(ctx));
  broker.SetJudge(Only({RequestCode::kQueryConsumerOffset}, {.ignore = true}));
  Record record;
  Member member(ctx, cluster, record);
  Sleep(ctx, seconds(4));
  EXPECT_EQ(broker.LockOwner("billing", broker.Queue("orders", 0)), member.id());

  member.Close();

  EXPECT_EQ(broker.LockOwner("billing", broker.Queue("orders", 0)), "");
}

// CLIENT-54, CLIENT-58: nor does it leave the group where it was before a reset.
SIM_TEST(OrderlyConsumer, ClosedWhileItGivesUpAQueueLeavesItsResetAndNoLock) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  AppendNumbers(broker, 0, 5);
  ASSERT_TRUE(cluster.Start(ctx));
  Record record;
  Member member(ctx, cluster, record, [](Context& own, const MessageExt& message, ConsumeContext&) {
    if (message.queue_offset.value < 3) return ConsumeResult::kSuccess;
    static_cast<void>(own.SleepFor(hours(1)));
    return ConsumeResult::kRetry;
  });
  Sleep(ctx, seconds(10));
  ASSERT_EQ(broker.Committed("billing", "orders", 0), 3);

  member->Seek(broker.Queue("orders", 0), QueueOffset{1});
  Sleep(ctx, seconds(1));
  member.Close();

  EXPECT_EQ(broker.Committed("billing", "orders", 0), 1);
  EXPECT_EQ(broker.LockOwner("billing", broker.Queue("orders", 0)), "");
}

// CLIENT-54: it has locked both queues, and could not begin with either, when one goes to another.
SIM_TEST(OrderlyConsumer, KeepsNoLockOfAQueueThatItNeverTook) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 2);
  ASSERT_TRUE(cluster.Start(ctx));
  broker.SetJudge(
      Only({RequestCode::kQueryConsumerOffset}, {.refuse = ResponseCode::kSystemError}));
  Record record;
  Member one(ctx, cluster, record);
  Sleep(ctx, seconds(5));
  Member two(ctx, cluster, record);
  Sleep(ctx, seconds(5));
  broker.SetJudge(nullptr);
  Sleep(ctx, seconds(25));

  EXPECT_THAT(one.owned(), SizeIs(1));
  EXPECT_THAT(two.owned(), SizeIs(1));
}

// CLIENT-54: a broker whose disk is full can't store the release.
SIM_TEST(OrderlyConsumer, RetriesARefusedUnlock) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 2);
  ASSERT_TRUE(cluster.Start(ctx));
  broker.SetJudge(Only({RequestCode::kUnlockBatchMq}, {.refuse = ResponseCode::kSystemError}));
  Record record;
  Member one(ctx, cluster, record);
  Sleep(ctx, seconds(5));
  Member two(ctx, cluster, record);
  Sleep(ctx, seconds(5));
  EXPECT_THAT(two.owned(), SizeIs(0));
  broker.SetJudge(nullptr);
  Sleep(ctx, seconds(10));

  EXPECT_THAT(one.owned(), SizeIs(1));
  EXPECT_THAT(two.owned(), SizeIs(1));
}

// CLIENT-54.
SIM_TEST(OrderlyConsumer, RetriesARefusedUnlockOfAQueueThatItNeverTook) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 2);
  ASSERT_TRUE(cluster.Start(ctx));
  broker.SetJudge(Only({RequestCode::kQueryConsumerOffset, RequestCode::kUnlockBatchMq},
                       {.refuse = ResponseCode::kSystemError}));
  Record record;
  Member one(ctx, cluster, record);
  Sleep(ctx, seconds(5));
  Member two(ctx, cluster, record);
  Sleep(ctx, seconds(5));
  broker.SetJudge(nullptr);
  Sleep(ctx, seconds(10));

  EXPECT_THAT(one.owned(), SizeIs(1));
  EXPECT_THAT(two.owned(), SizeIs(1));
}

// CLIENT-52: a broker gives a queue away that was not locked anew for a minute.
SIM_TEST(OrderlyConsumer, KeepsItsLocksWhileCloseWaitsForAListener) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  AppendNumbers(broker, 0, 3);
  ASSERT_TRUE(cluster.Start(ctx));
  Record record;
  PushConsumerOptions options = Options();
  options.close_grace = minutes(5);
  Member member(ctx, cluster, record, Takes(minutes(3)), options);
  Sleep(ctx, seconds(5));
  std::string owner;
  runtime::TaskGroup beside(ctx);
  beside.Spawn("look", [&](Context& own) {
    if (own.SleepFor(minutes(2)).has_value()) {
      owner = broker.LockOwner("billing", broker.Queue("orders", 0));
    }
  });

  member.Close();

  beside.Wait();
  EXPECT_EQ(owner, member.id());
  EXPECT_EQ(broker.LockOwner("billing", broker.Queue("orders", 0)), "");
  EXPECT_EQ(broker.Committed("billing", "orders", 0), 1);
}

// CLIENT-52: the broker gave the lock to somebody else, whatever the reason.
SIM_TEST(OrderlyConsumer, GivesUpAQueueWhoseLockItLost) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  AppendNumbers(broker, 0, 3);
  ASSERT_TRUE(cluster.Start(ctx));
  Record record;
  Member member(ctx, cluster, record);
  Sleep(ctx, seconds(10));
  EXPECT_THAT(member.owned(), SizeIs(1));

  broker.StealLock("billing", broker.Queue("orders", 0), "somebody");
  broker.Commit("billing", "orders", 0, 7);  // By the new owner: nothing of ours may follow.
  Sleep(ctx, seconds(25));

  EXPECT_THAT(member.owned(), IsEmpty());
  EXPECT_EQ(broker.Committed("billing", "orders", 0), 7);
}

// CLIENT-52: a broker keeps locks in memory, and after a restart gives them to who comes first.
void TrustsNoLockOfABrokerThatWasAway(Context& ctx, sim::Simulation& sim, const char* host) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.set_host(host);
  broker.AddTopic("orders", 1);
  AppendNumbers(broker, 0, 100);
  ASSERT_TRUE(cluster.Start(ctx));
  Record record;
  Member member(ctx, cluster, record);
  Sleep(ctx, seconds(4));
  cluster.Kill(broker);
  broker.SetJudge(Only({RequestCode::kLockBatchMq}, {.refuse = ResponseCode::kSystemError}));
  ASSERT_TRUE(cluster.Start(ctx));
  broker.StealLock("billing", broker.Queue("orders", 0), "somebody");
  broker.SetJudge(nullptr);
  broker.Commit("billing", "orders", 0, 90);
  const size_t before = record.calls().size();
  Sleep(ctx, seconds(55));
  EXPECT_EQ(record.calls().size(), before);
  EXPECT_EQ(broker.Committed("billing", "orders", 0), 90);

  Sleep(ctx, seconds(40));
  EXPECT_THAT(record.Offsets(broker.Queue("orders", 0)).back(), 99);
  EXPECT_EQ(record.calls()[before].offset, 90);
}
SIM_TEST(OrderlyConsumer, TrustsNoLockOfABrokerThatWasAway) {
  TrustsNoLockOfABrokerThatWasAway(ctx, sim, "");
}
SIM_TEST(OrderlyConsumer, TrustsNoLockOfABrokerWithANameThatWasAway) {
  TrustsNoLockOfABrokerThatWasAway(ctx, sim, "broker-a");
}

// CLIENT-52: what the broker can't renew, it may give to others.
SIM_TEST(OrderlyConsumer, DoesNotConsumeOnALockThatRanOut) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  AppendNumbers(broker, 0, 200);
  ASSERT_TRUE(cluster.Start(ctx));
  Record record;
  PushConsumerOptions options = Options();
  options.pull_batch = 200;
  Member member(ctx, cluster, record, Takes(seconds(1)), options);
  Sleep(ctx, seconds(5));
  const Tick cut = ctx.Now();
  sim.Partition({&sim.test_machine()}, {&broker.machine()});
  Sleep(ctx, minutes(2));

  ASSERT_FALSE(record.calls().empty());
  // Locked at most just before the cut, for 30 s.
  EXPECT_LE(record.calls().back().begun - cut, seconds(30));
  sim.Heal();
  Sleep(ctx, minutes(5));
  record.ExpectInOrder(broker.Queue("orders", 0), 200);
}

// CLIENT-52: the only listener is busy with the other queue until long after that.
SIM_TEST(OrderlyConsumer, BeginsNothingOnALockThatRanOutWhileItWaitedForAListener) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 2);
  AppendNumbers(broker, 0, 1);
  AppendNumbers(broker, 1, 1);
  ASSERT_TRUE(cluster.Start(ctx));
  Record record;
  PushConsumerOptions options = Options();
  options.concurrency = 1;
  Member member(ctx, cluster, record, Takes(seconds(50)), options);
  Sleep(ctx, seconds(5));
  broker.SetJudge(Only({RequestCode::kLockBatchMq}, {.ignore = true}));
  Sleep(ctx, seconds(60));

  EXPECT_THAT(record.calls(), SizeIs(1));
}

// CLIENT-52: somebody else had it meanwhile, and has read on.
SIM_TEST(OrderlyConsumer, ForgetsWhatItHasCachedWhenItsLockRanOutBeforeItWasRenewed) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  AppendNumbers(broker, 0, 100);
  ASSERT_TRUE(cluster.Start(ctx));
  Record record;
  PushConsumerOptions options = Options();
  options.pull_batch = 100;
  Member member(ctx, cluster, record, Takes(seconds(1)), options);
  Sleep(ctx, seconds(5));
  broker.SetJudge(Only({RequestCode::kLockBatchMq}, {.refuse = ResponseCode::kSystemError}));
  Sleep(ctx, seconds(65));
  const size_t before = record.calls().size();
  broker.Commit("billing", "orders", 0, 90);
  broker.SetJudge(nullptr);
  Sleep(ctx, seconds(40));

  ASSERT_GT(record.calls().size(), before);
  EXPECT_EQ(record.calls()[before].offset, 90);
}

// CLIENT-52: the next regular renewal would come 10 s after the lock has run out.
SIM_TEST(OrderlyConsumer, GoesOnWithoutAPauseWhenOneRenewalFails) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  AppendNumbers(broker, 0, 50);
  ASSERT_TRUE(cluster.Start(ctx));
  Record record;
  Member member(ctx, cluster, record, Takes(seconds(1)));
  Sleep(ctx, seconds(19));
  broker.SetJudge(Only({RequestCode::kLockBatchMq}, {.refuse = ResponseCode::kSystemBusy}));
  Sleep(ctx, seconds(2));
  broker.SetJudge(nullptr);
  Sleep(ctx, minutes(1));

  ASSERT_THAT(record.calls(), SizeIs(50));
  EXPECT_LT(record.calls().back().begun - record.calls().front().begun, seconds(50));
}

// CLIENT-54: the queue changes hands without an overlap and without a gap.
SIM_TEST(OrderlyConsumer, HandsAQueueOverInOrder) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 2);
  AppendNumbers(broker, 0, 150);
  AppendNumbers(broker, 1, 150);
  ASSERT_TRUE(cluster.Start(ctx));
  Record record;
  auto one = std::make_unique<Member>(ctx, cluster, record);
  Sleep(ctx, seconds(5));
  Member two(ctx, cluster, record);
  Sleep(ctx, seconds(5));
  EXPECT_THAT(one->owned(), SizeIs(1));
  EXPECT_THAT(two.owned(), SizeIs(1));
  one.reset();
  Sleep(ctx, seconds(40));

  record.ExpectInOrder(broker.Queue("orders", 0), 150);
  record.ExpectInOrder(broker.Queue("orders", 1), 150);
  // No message came twice: each was handed over between two calls.
  EXPECT_EQ(record.calls().size(), 300u);
}

// CLIENT-52, CLIENT-54: the broker forgets a lock after a minute, and the listener is still at
// work.
SIM_TEST(OrderlyConsumer, KeepsTheLockOfAQueueThatItsListenerIsSlowToLeave) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 2);
  AppendNumbers(broker, 0, 3);
  AppendNumbers(broker, 1, 3);
  ASSERT_TRUE(cluster.Start(ctx));
  Record record;
  const auto answer = Takes(minutes(3));
  Member one(ctx, cluster, record, answer);
  Sleep(ctx, seconds(5));
  Member two(ctx, cluster, record, answer);
  Sleep(ctx, minutes(15));

  record.ExpectInOrder(broker.Queue("orders", 0), 3);
  record.ExpectInOrder(broker.Queue("orders", 1), 3);
  EXPECT_EQ(record.calls().size(), 6u);
}

// Members come and go, the broker restarts (and forgets its locks): within a queue, a message never
// begins before its predecessor was finished once, and no two members are at it at a time.
SIM_TEST_SEEDS(OrderlyConsumer, KeepsTheOrderWhateverHappens, /*seeds=*/30) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 2);
  AppendNumbers(broker, 0, 40);
  AppendNumbers(broker, 1, 40);
  ASSERT_TRUE(cluster.Start(ctx));
  runtime::Random& random = sim.runtime().random();
  Record record;
  const auto answer = [&](Context& own, const MessageExt&, ConsumeContext&) {
    const auto time = milliseconds(random.Draw("test: consume", 1, 800));
    if (!own.SleepFor(time).has_value()) return ConsumeResult::kRetry;
    return random.Draw("test: fail", 1, 8) == 7 ? ConsumeResult::kRetry : ConsumeResult::kSuccess;
  };
  PushConsumerOptions options = Options();
  options.order_pause = milliseconds(200);
  std::vector<std::unique_ptr<Member>> members;
  for (int step = 0; step < 6; ++step) {
    const uint64_t what = random.Draw("test: step", 1, 4);
    if (what == 0 || members.empty()) {
      members.push_back(std::make_unique<Member>(ctx, cluster, record, answer, options));
    } else if (what == 1) {
      members.erase(members.begin());
    } else if (what == 2) {
      sim.ResetConnections(sim.test_machine(), broker.machine());
    } else {
      // A listener at work can't be stopped: it has the time to end before others come.
      cluster.Kill(broker);
      Sleep(ctx, seconds(1));
      ASSERT_TRUE(cluster.Start(ctx));
    }
    Sleep(ctx, milliseconds(random.Draw("test: pause", 1, 8'000)));
  }
  if (members.empty()) {
    members.push_back(std::make_unique<Member>(ctx, cluster, record, answer, options));
  }
  Sleep(ctx, minutes(4));

  record.ExpectInOrder(broker.Queue("orders", 0), 40);
  record.ExpectInOrder(broker.Queue("orders", 1), 40);
  EXPECT_FALSE(broker.went_back());
}

SIM_TEST(OrderlyConsumer, KeepsAMessageThatNobodyTakesForADeadLetter) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  ASSERT_TRUE(cluster.Start(ctx));
  AppendNumbers(broker, 0, 2);
  broker.SetJudge(Only({RequestCode::kConsumerSendMsgBack, RequestCode::kSendMessageV2},
                       {.refuse = ResponseCode::kSystemError}));
  PushConsumerOptions options = Options();
  options.max_reconsume = 1;
  Record record;
  const auto answer = [](Context&, const MessageExt& message, ConsumeContext&) {
    return message.queue_offset.value == 0 ? ConsumeResult::kRetry : ConsumeResult::kSuccess;
  };
  Member member(ctx, cluster, record, answer, options);
  Sleep(ctx, seconds(30));
  EXPECT_EQ(broker.Committed("billing", "orders", 0), 0);
  broker.SetJudge(nullptr);
  Sleep(ctx, seconds(30));
  EXPECT_THAT(broker.Bodies("%DLQ%billing", 0), ElementsAre("0"));
  EXPECT_EQ(broker.Committed("billing", "orders", 0), 2);
}

}  // namespace
}  // namespace rmq::client::orderly_consumer_test
