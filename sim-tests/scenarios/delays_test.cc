// Messages that come later, and brokers that are restarted meanwhile.
#include <fmt/format.h>

#include <map>

#include "harness/checkers/queue_reader.h"
#include "runtime/gate.h"
#include "scenarios/member.h"
#include "scenarios/scenario.h"
#include "wire/name_rules.h"

namespace rmq::simtest {
namespace {

using testing::Contains;
using testing::IsEmpty;
using testing::Not;

client::Message Later(const MessageId& id) {
  client::Message message;
  message.topic = Scenario::kTopic;
  message.body = Bytes::Copy(BodyOf(id, 50));
  return message;
}

// No message comes before its time, and none is forgotten.
SIM_TEST_SEEDS(DelayScenario, EachMessageComesAtItsTime, 3) {
  Scenario town(ctx, sim, {.name_servers = 1, .brokers = 1, .sync_flush = true});
  town.Begin();
  std::map<MessageId, WallTime> due;
  const auto send = [&](const MessageId& id, client::Message message, milliseconds delay) {
    town.oracle().SendBegan(id);
    due[id] = {sim.runtime().clock().WallNow().ms + delay.count()};
    const auto sent = town.producer().Send(ctx, message);
    ASSERT_TRUE(sent.has_value()) << sent.error().ToString();
  };
  for (int32_t level = 1; level <= 5; ++level) {
    const MessageId id = fmt::format("level-{}", level);
    client::Message message = Later(id);
    message.delay_level = level;
    send(id, message, wire::kDefaultDelayLevels.at(static_cast<size_t>(level) - 1));
  }
  for (int i = 1; i <= 5; ++i) {
    const MessageId id = fmt::format("delay-{}", i);
    client::Message message = Later(id);
    message.delay = seconds(13 * i);
    send(id, message, message.delay);
  }
  std::map<MessageId, WallTime> came;
  TestConsumer member(town, {.group = "billing"});
  town.SleepFor(seconds(7));
  town.cluster().KillBroker(0);
  ASSERT_TRUE(town.StartBroker());
  for (int second = 0; second < 120 && came.size() < due.size(); ++second) {
    town.SleepFor(seconds(1));
    for (const MessageId& id : member.got()) came.try_emplace(id, sim.runtime().clock().WallNow());
  }
  for (const auto& [id, time] : due) {
    ASSERT_TRUE(came.contains(id)) << id;
    EXPECT_GE(came[id].ms, time.ms) << id;
    EXPECT_LE(came[id].ms, time.ms + 20'000) << id;
  }
  EXPECT_THAT(town.Findings(), IsEmpty());
}

// Whatever was taken back does not come, also if the broker has forgotten its memory since.
SIM_TEST(DelayScenario, WhatIsTakenBackDoesNotCome) {
  Scenario town(ctx, sim,
                {.name_servers = 1,
                 .brokers = 1,
                 .sync_flush = true,
                 .broker_keys = {{"recallMessageEnable", "true"}}});
  town.Begin();
  town.oracle().SendBegan("recalled");
  town.oracle().SendBegan("kept");
  client::Message message = Later("recalled");
  message.delay = seconds(30);
  const auto sent = town.producer().Send(ctx, message);
  message = Later("kept");
  message.delay = seconds(30);
  ASSERT_TRUE(town.producer().Send(ctx, message).has_value());
  ASSERT_TRUE(sent.has_value()) << sent.error().ToString();
  const auto recalled = town.producer().Recall(ctx, sent->recall_handle);
  ASSERT_TRUE(recalled.has_value()) << recalled.error().ToString();
  town.cluster().KillBroker(0);
  ASSERT_TRUE(town.StartBroker());
  TestConsumer member(town, {.group = "billing"});
  EXPECT_TRUE(WaitUntil(ctx, minutes(2), [&] { return member.Has("kept"); }));
  town.SleepFor(seconds(10));
  EXPECT_THAT(member.got(), Not(Contains("recalled")));
  // Its time is over.
  EXPECT_EQ(town.producer().Recall(ctx, sent->recall_handle).error().code(), ErrorCode::kRejected);
  EXPECT_THAT(town.Findings(), IsEmpty());
}

// TIMER-34. The mark's copy was answered, and not readable behind an operator's change.
SIM_TEST_SEEDS(DelayScenario, AMarkThatRollsLateStillRecallsItsMessage, 5) {
  Scenario town(ctx, sim,
                {.name_servers = 1,
                 .brokers = 1,
                 .broker_keys = {{"recallMessageEnable", "true"}, {"timerRollWindowSlot", "9"}},
                 .disk = {.device = sim::DiskClass::kNetwork}});
  town.Begin();
  client::Message message = Later("recalled");
  message.delay = seconds(16);
  const auto sent = town.producer().Send(ctx, message);
  ASSERT_TRUE(sent.has_value()) << sent.error().ToString();
  town.SleepFor(seconds(3));
  ASSERT_TRUE(town.producer().Recall(ctx, sent->recall_handle).has_value());
  town.SleepFor(milliseconds(7500));  // The message has rolled, the mark has not.
  runtime::Gate changes;
  ctx.executor().Spawn(changes, "operator", [&](Context& own) { town.KeepChangingATopic(own); });
  town.SleepFor(milliseconds(100));
  sim.Pause(town.cluster().broker(0), seconds(8));
  town.SleepFor(seconds(10));
  changes.Close(ctx);
  EXPECT_THAT(ReadMessages(ctx, town.reader(), Scenario::Queue(0)).value(), IsEmpty());
  EXPECT_THAT(ReadMessages(ctx, town.reader(), Scenario::Queue(1)).value(), IsEmpty());
}

// What fails comes again, later each time, and is a dead letter in the end.
SIM_TEST(DelayScenario, WhatFailsComesAgainLaterEachTime) {
  Scenario town(ctx, sim, {.name_servers = 1, .brokers = 1});
  town.Begin();
  ASSERT_TRUE(town.Send("bad"));
  auto client = client::ClientInstance::Create(sim.runtime(),
                                               {.name_servers = town.cluster().name_server_list()})
                    .value();
  std::vector<Tick> calls;
  auto consumer =
      client::PushConsumer::Create(
          *client,
          {.group = "billing", .from = wire::ConsumeFromWhere::kFirstOffset, .max_reconsume = 3},
          [&](Context& own, std::span<const client::MessagePtr> messages,
              client::ConsumeContext& consume) {
            EXPECT_EQ(IdOf(messages.front()->body), "bad");
            calls.push_back(own.Now());
            if (calls.size() == 3) consume.delay_level = 2;
            return client::ConsumeResult::kRetry;
          })
          .value();
  ASSERT_TRUE(consumer->Subscribe(Scenario::kTopic, "*").has_value());
  ASSERT_TRUE(consumer->Start(ctx).has_value());
  TestConsumer undertaker(town, {.group = "undertaker"}, "%DLQ%billing");
  EXPECT_TRUE(WaitUntil(ctx, minutes(5), [&] { return undertaker.Has("bad"); }));
  consumer->Close(ctx);
  client->Close(ctx);

  ASSERT_EQ(calls.size(), 4U);
  // Levels 3 and 4, and the one that the listener asked for.
  const std::vector<nanoseconds> expected = {seconds(10), seconds(30), seconds(5)};
  for (size_t i = 0; i < 3; ++i) {
    EXPECT_GE(calls[i + 1] - calls[i], expected[i]);
    EXPECT_LE(calls[i + 1] - calls[i], expected[i] + seconds(3));
  }
}

// BROKER-104: "other" takes the place of "lost" in the log, while a listener works on that.
SIM_TEST(RetryScenario, ALostMessageIsNotTakenForTheOneAtItsPlace) {
  Scenario town(ctx, sim, {.name_servers = 1, .brokers = 1, .broker_keys = QuietDisk()});
  town.Begin();
  std::vector<MessageId> retried;
  const auto listen = [&](Context& own, std::span<const client::MessagePtr> messages, auto&) {
    const client::MessageExt& message = *messages.front();
    if (message.reconsume_times > 0) retried.push_back(IdOf(message.body));
    if (message.reconsume_times > 0 || IdOf(message.body) != "lost")
      return client::ConsumeResult::kSuccess;
    town.CutPowerLosingEverythingPending();
    town.cluster().HealAndWait(own, seconds(1));
    while (!town.Send(own, "other", Scenario::Queue(1))) {
    }
    return client::ConsumeResult::kRetry;
  };
  const auto consumer = client::PushConsumer::Create(town.client(), {.group = "g"}, listen).value();
  consumer->Subscribe(Scenario::kTopic, "*").value();
  consumer->Start(ctx).value();
  town.SleepFor(seconds(5));
  town.Send("lost");
  town.SleepFor(seconds(30));
  EXPECT_THAT(retried, testing::ElementsAre("lost"));
  consumer->Close(ctx);
}

}  // namespace
}  // namespace rmq::simtest
