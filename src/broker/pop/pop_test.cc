// Popping, acknowledging and changing leases at a single broker: spec/wire/pop.md.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/marks.h"
#include "broker/pop/lease_holders.h"
#include "broker/pop/pop_for_test.h"
#include "broker/tables/metadata.h"
#include "broker/tables/pop_queue.h"
#include "metrics/scrape_for_test.h"
#include "wire/base64.h"
#include "wire/offset_bodies.h"
#include "wire/offset_headers.h"
#include "wire/stats_bodies.h"
#include "wire/subscription_group_config.h"

namespace rmq::broker {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::SizeIs;
using wire::RemotingCommand;
using wire::RequestCode;
using wire::ResponseCode;

constexpr ResponseCode kDone = ResponseCode::kSuccess;
constexpr ResponseCode kBadHandle = ResponseCode::kNoMessage;

std::string InGroup(std::string_view message_group) {
  return Property("__SHARDINGKEY", message_group);
}

const KeyValues kWithPopMetrics = {{"metricsExporterType", "PROM"}};

std::optional<double> MetricOfG(PopDesk& desk, sim::Simulation& sim, std::string_view name) {
  return metrics::Scrape(desk.ctx, sim.runtime(), {desk.broker.machine().ip(), 5557})
      .Sum(name, {R"(consumer_group="G")"});
}

// What GET_CONSUME_STATS and the metrics agree on.
int64_t LagOfG(PopDesk& desk, sim::Simulation& sim) {
  const auto stats = wire::FromJson<wire::ConsumeStats>(
      desk.Ask(RawRequest(RequestCode::kGetConsumeStats, {{"consumerGroup", "G"}})).body);
  int64_t lag = 0;
  for (const auto& [queue, offsets] : stats.value().offset_table) {
    lag += offsets.broker_offset - offsets.consumer_offset;
  }
  EXPECT_EQ(MetricOfG(desk, sim, "rocketmq_consumer_lag_messages"), static_cast<double>(lag));
  return lag;
}

// A member of G pulls a new message of `topic`, and sends it back. It comes again after 10 s.
void FailInPullMode(PopDesk& desk, const std::string& topic, const std::string& body) {
  const int64_t offset = Send(desk.client, desk.broker, {.topic = topic, .body = body});
  const RemotingCommand pulled = desk.Ask(PullRequestOf({.topic = topic, .offset = offset}));
  const wire::ConsumerSendMsgBackRequestHeader header{
      .offset = FirstPulled(pulled).physical_offset.value, .group = "G"};
  EXPECT_EQ(desk.Ask(wire::MakeRequest(RequestCode::kConsumerSendMsgBack, header)).response_code(),
            kDone);
  desk.Ask(CommitRequest("G", topic, 0, offset + 1));
  if (Committed(desk.client, desk.broker, "G", "%RETRY%G", 0) <= 0) {
    desk.Ask(CommitRequest("G", "%RETRY%G", 0, 0));
  }
}

// As a remoting push consumer of T, which also subscribes to its retry topic.
void JoinAsPushConsumer(PopDesk& desk) {
  wire::HeartbeatData heartbeat = ConsumerHeartbeat("pusher", "G", "T");
  heartbeat.consumer_data_set[0].subscription_data_set.push_back(
      {.sub_string = "*", .topic = "%RETRY%G"});
  desk.Ask(HeartbeatRequest(heartbeat));
}

// POP-1, POP-6.
SIM_TEST(Pop, HidesAMessageUntilItsLeaseEndsAndCountsItsDeliveries) {
  PopDesk desk(ctx, sim);
  desk.Put("a");
  desk.Put("b");
  const auto first = desk.Pop();
  ASSERT_THAT(first, SizeIs(2));
  EXPECT_EQ(desk.Ack(first[1]), kDone);
  desk.Wait(seconds(9));
  EXPECT_THAT(desk.Pop(), IsEmpty());
  EXPECT_EQ(Committed(desk.client, desk.broker, "G", "T", 0), 0);

  desk.Wait(seconds(2));
  const auto again = desk.Pop();
  ASSERT_THAT(again, SizeIs(1));
  EXPECT_EQ(again[0].body, "a");
  EXPECT_EQ(again[0].reconsume_times, 1);
  EXPECT_EQ(desk.Ack(again[0]), kDone);
  EXPECT_EQ(Committed(desk.client, desk.broker, "G", "T", 0), 2);
}

// POP-7: Java's client makes its handles from these fields.
SIM_TEST(Pop, NamesTheOffsetsOfEachQueueAsApachesBrokerDoes) {
  PopDesk desk(ctx, sim);
  for (const int32_t queue_id : {0, 1, 1}) desk.Put("m", {}, queue_id);
  const RemotingCommand answer = desk.Ask(PopRequestOf());
  EXPECT_EQ(answer.ext_fields.Find("startOffsetInfo"), "0 0 0;0 1 0");
  EXPECT_EQ(answer.ext_fields.Find("msgOffsetInfo"), "0 0 0;0 1 0,1");
  const std::string handle = "3 17 60000 999 2 broker-a 1 5 4096";
  EXPECT_EQ(wire::ReceiptHandle::Parse(handle).value().ToString(), handle);
  EXPECT_THAT(wire::ReceiptHandle::Parse("3 17 60000 999 2 broker-a x 5").error().message(),
              HasSubstr("queueId"));
}

// POP-6.
SIM_TEST(Pop, ReplacesTheHandleThatAForwardedMessageHasKept) {
  PopDesk desk(ctx, sim);
  desk.Put("a", Property("POP_CK", "9 9 9 0 0 elsewhere 9 9"));
  const auto popped = desk.Pop();
  ASSERT_THAT(popped, SizeIs(1));
  EXPECT_EQ(desk.Ack(popped[0]), kDone);
}

// POP-2, POP-3.
SIM_TEST(Pop, AcksAndLeasesOutlastAKill) {
  PopDesk desk(ctx, sim);
  for (const char* body : {"a", "b", "c"}) desk.Put(body);
  const auto popped = desk.Pop({.invisible_time = 60'000});
  ASSERT_EQ(desk.Ack(popped.at(1)), kDone);
  desk.Wait(seconds(40));
  ASSERT_EQ(desk.Ack(popped.at(2)), kDone);
  desk.KillAndStart();
  desk.Wait(seconds(18));
  EXPECT_THAT(desk.Pop(), IsEmpty());
  desk.Wait(seconds(3));
  EXPECT_THAT(desk.PopBodies(), ElementsAre("a"));
}

// POP-3.
SIM_TEST(Pop, AKillInAQuietTimeProlongsALeaseByTenSecondsAtMost) {
  PopDesk desk(ctx, sim);
  desk.Put("a");
  ASSERT_THAT(desk.Pop({.invisible_time = 100'000}), SizeIs(1));
  desk.Wait(seconds(95));
  desk.KillAndStart();
  EXPECT_THAT(desk.PopBodies({.poll_time = 15'000}), ElementsAre("a"));
}

// POP-3.
SIM_TEST(Pop, AKillBringsBackNoLeaseThatHasEndedLongAgo) {
  PopDesk desk(ctx, sim);
  desk.Put("a");
  ASSERT_THAT(desk.Pop({.invisible_time = 9000}), SizeIs(1));
  desk.Wait(seconds(60));
  desk.KillAndStart();
  EXPECT_THAT(desk.PopBodies(), ElementsAre("a"));
}

struct OffloadedReads final : MarkWatcher {
  void Reached(const Mark& mark, int64_t /*value*/) override {
    if (std::string_view(mark.name).contains("verified on another thread")) ++count;
  }
  int count = 0;
};

// STORE-104.
SIM_TEST(Pop, GetsTheMessagesThatAnotherThreadHasVerified) {
  PopDesk desk(ctx, sim);
  const std::vector<std::string> bodies = {std::string(20'000, 'a'), std::string(20'000, 'b')};
  for (const std::string& body : bodies) desk.Put(body);
  ASSERT_TRUE(desk.broker.StopAndWait(ctx));
  desk.client.Disconnect(desk.broker);
  ASSERT_TRUE(desk.broker.StartAndWait(ctx, {{"serverSelectorThreads", "1"}}));
  OffloadedReads offloaded;
  mark_watcher = &offloaded;
  EXPECT_TRUE(desk.PopBodies() == bodies);
  mark_watcher = nullptr;
  EXPECT_EQ(offloaded.count, 1);
}

// POP-2.
SIM_TEST(Pop, GoesOnAtTheConsumerOffsetWithoutItsLeases) {
  PopDesk desk(ctx, sim);
  for (const char* body : {"a", "b", "c"}) desk.Put(body);
  const auto popped = desk.Pop();
  desk.Ack(popped.at(0));
  ASSERT_TRUE(desk.broker.StopAndWait(ctx));
  EditSavedTable(desk.broker, "popLeases", R"({"appliedOffset":1000000})");
  desk.client.Disconnect(desk.broker);
  ASSERT_TRUE(desk.broker.StartAndWait(ctx));
  EXPECT_THAT(desk.PopBodies(), ElementsAre("b", "c"));
}

// META-13, seed 96033917. Each disk operation of a start fails once.
SIM_TEST(Pop, AcksAndLeasesOutlastAnIoErrorAtAStart) {
  PopDesk desk(ctx, sim);
  for (const char* body : {"leased", "acknowledged"}) desk.Put(body);
  ASSERT_EQ(desk.Ack(desk.Pop({.invisible_time = 3'600'000}).at(1)), kDone);
  sim::Disk& disk = desk.broker.disk();
  for (uint64_t nth = 1;; ++nth) {
    SCOPED_TRACE(nth);
    ASSERT_TRUE(desk.broker.StopAndWait(ctx));
    desk.client.Disconnect(desk.broker);
    const uint64_t before = disk.operation_count();
    disk.FailNthOperation(nth);
    const bool has_started = desk.broker.StartAndWait(ctx);
    disk.CancelPlannedFailures();
    if (disk.operation_count() - before < nth) break;
    if (!has_started) desk.KillAndStart();
    ASSERT_THAT(desk.PopBodies(), IsEmpty());
  }
}

// POP-4.
SIM_TEST(Pop, RefusesWhatMakesNoSense) {
  PopDesk desk(ctx, sim);
  const auto code_of = [&](wire::PopMessageRequestHeader header) {
    return desk.Ask(PopRequestOf(std::move(header))).response_code();
  };
  EXPECT_EQ(code_of({.topic = "none"}), ResponseCode::kTopicNotExist);
  EXPECT_EQ(code_of({.queue_id = 2}), ResponseCode::kInvalidParameter);
  EXPECT_EQ(code_of({.max_msg_nums = 33}), ResponseCode::kInvalidParameter);
  EXPECT_EQ(code_of({.invisible_time = -1}), ResponseCode::kInvalidParameter);
  EXPECT_EQ(code_of({.exp_type = "SQL92", .exp = "a >"}), ResponseCode::kSubscriptionParseFailed);
  EXPECT_EQ(code_of({.born_time = 1}), ResponseCode::kPollingTimeout);
}

// POP-4.
SIM_TEST(Pop, PassesOverWhatItsFilterRejectsAndStopsAtItsBytes) {
  PopDesk desk(ctx, sim);
  for (const char* price : {"5", "20", "7", "30", "8"}) desk.Put(price, Property("price", price));
  const wire::PopMessageRequestHeader pop{.exp_type = "SQL92", .exp = "price > 10", .max_bytes = 1};
  for (const char* price : {"20", "30"}) {
    const auto popped = desk.Pop(pop);
    ASSERT_THAT(popped, SizeIs(1));
    EXPECT_EQ(popped[0].body, price);
    desk.Ack(popped[0]);
  }
  EXPECT_THAT(desk.Pop(pop), IsEmpty());
  desk.Wait(seconds(1));
  EXPECT_EQ(Committed(desk.client, desk.broker, "G", "T", 0), 5);
}

// POP-4. An orderly push consumer pops each queue by its id.
SIM_TEST(Pop, ReadsAnAddedQueueFromItsBeginAlsoByItsIdAndAfterAReset) {
  PopDesk desk(ctx, sim, {{"accessMessageInMemoryMaxRatio", "0"}});
  for (const char* body : {"old", "last"}) desk.Put(body, {}, 1);
  EXPECT_THAT(desk.Pop({.queue_id = 0}), IsEmpty());
  desk.Put("new", {}, 1);
  EXPECT_THAT(desk.PopBodies({.queue_id = 1}), ElementsAre("last", "new"));

  desk.Ask(CreateTopicRequest("T", 3));
  for (const char* body : {"a", "b"}) desk.Put(body, {}, 2);
  EXPECT_THAT(desk.PopBodies({.queue_id = 2}), ElementsAre("a", "b"));

  desk.Ask(wire::MakeRequest(RequestCode::kInvokeBrokerToResetOffset,
                             wire::ResetOffsetRequestHeader{.group = "G", .topic = "T"}));
  desk.Ask(CreateTopicRequest("T", 4));
  for (const char* body : {"c", "d"}) desk.Put(body, {}, 3);
  EXPECT_THAT(desk.PopBodies(), testing::Contains("c"));
}

// POP-5, POP-13.
SIM_TEST(Pop, WaitingPopsGetOneArrivalEachAndThenWhatBecomesDue) {
  PopDesk desk(ctx, sim, {{"maxPopPollingSize", "3"}});
  std::array<std::optional<RemotingCommand>, 3> held;
  for (auto& answer : held)
    desk.client.AskAsync(desk.broker, PopRequestOf({.poll_time = 15'000}), answer);
  desk.Wait(seconds(1));
  const wire::PollingInfoRequestHeader info{.consumer_group = "G", .topic = "T"};
  EXPECT_EQ(Number(desk.Ask(wire::MakeRequest(RequestCode::kPollingInfo, info)), "pollingNum"), 3);
  EXPECT_EQ(desk.Ask(PopRequestOf()).response_code(), ResponseCode::kPollingFull);

  desk.Put("a");
  desk.Wait(seconds(1));
  EXPECT_THAT(BodiesOf(held[0].value()), ElementsAre("a"));
  EXPECT_FALSE(held[1].has_value());
  desk.Wait(seconds(10));
  EXPECT_THAT(BodiesOf(held[1].value()), ElementsAre("a"));
  EXPECT_FALSE(held[2].has_value());
  desk.Wait(seconds(4));
  EXPECT_EQ(held[2].value().response_code(), ResponseCode::kPollingTimeout);
}

// POP-6.
SIM_TEST(Pop, SharesAPopBetweenDueAndNewMessages) {
  PopDesk desk(ctx, sim);
  for (const char* body : {"a", "b", "c", "d"}) desk.Put(body);
  ASSERT_THAT(desk.Pop(), SizeIs(4));
  desk.Wait(seconds(11));
  for (const char* body : {"e", "f", "g"}) desk.Put(body);
  EXPECT_THAT(desk.PopBodies({.max_msg_nums = 4}), ElementsAre("a", "b", "e", "f"));
  EXPECT_THAT(desk.PopBodies({.max_msg_nums = 4}), ElementsAre("c", "d", "g"));
}

// POP-6.
SIM_TEST(Pop, ServesTheHighestPriorityFirst) {
  PopDesk desk(ctx, sim);
  desk.Ask(CreateTopicWith("P", "+message.type=PRIORITY"));
  for (const char* priority : {"1", "0", "3", "2"}) {
    Send(desk.client, desk.broker,
         {.topic = "P", .body = priority, .properties = Property("_SYS_MSG_PRIORITY_", priority)});
  }
  for (const char* priority : {"3", "2", "1", "0"}) {
    EXPECT_THAT(desk.PopBodies({.topic = "P", .max_msg_nums = 1}), ElementsAre(priority));
  }
}

// POP-8, POP-11.
SIM_TEST(Pop, MovesAMessageToTheDeadLettersAfterItsLastAttempt) {
  PopDesk desk(ctx, sim);
  RemotingCommand group = wire::MakeRequest(RequestCode::kUpdateAndCreateSubscriptionGroup);
  group.body = Bytes::Copy(
      wire::ToJson(wire::SubscriptionGroupConfig{.group_name = "G", .retry_max_times = 1}));
  desk.Ask(group);
  desk.Put("a");
  EXPECT_EQ(desk.Change(desk.Pop().at(0), seconds(0), /*suspend=*/true), kDone);
  for (const int32_t times : {0, 1}) {
    const TestDelivery delivery = desk.Pop().at(0);
    EXPECT_EQ(delivery.reconsume_times, times);
    EXPECT_EQ(desk.Change(delivery, seconds(0)), kDone);
  }
  EXPECT_THAT(desk.Pop(), IsEmpty());
  desk.Wait(seconds(1));
  EXPECT_THAT(VisibleBodies(desk.client, desk.broker, "%DLQ%G"), ElementsAre("a"));
  EXPECT_EQ(Dropped(desk.client, desk.broker), (DropCounts{{"dead_lettered", 1}}));
  EXPECT_EQ(RuntimeInfo(desk.client, desk.broker).at("popPendingMessages"), "0");
}

// POP-9.
SIM_TEST(Pop, InOrderAMessageWaitsForItsOwnMessageGroupAlone) {
  PopDesk desk(ctx, sim);
  desk.Put("a1", InGroup("a"));
  desk.Put("a2", InGroup("a"));
  desk.Put("b1", InGroup("b"));
  desk.Put("a3", InGroup("a"));
  const TestDelivery a1 = desk.Pop({.max_msg_nums = 1, .order = true}).at(0);
  EXPECT_THAT(desk.PopBodies({.order = true}), ElementsAre("b1"));
  std::optional<RemotingCommand> held;
  desk.client.AskAsync(desk.broker, PopRequestOf({.poll_time = 8000, .order = true}), held);
  desk.Wait(seconds(1));
  EXPECT_FALSE(held.has_value());
  desk.Ack(a1);
  desk.Wait(seconds(1));
  EXPECT_THAT(BodiesOf(held.value()), ElementsAre("a2", "a3"));
  EXPECT_EQ(DeliveriesOf(*held)[0].reconsume_times, 0);
}

// POP-18.
SIM_TEST(Pop, InOrderNothingNewOfItsMessageGroupComesWithAFailedMessage) {
  PopDesk desk(ctx, sim);
  for (const int32_t queue_id : {0, 1}) {
    SCOPED_TRACE(queue_id);
    const wire::PopMessageRequestHeader three{
        .queue_id = queue_id, .max_msg_nums = 3, .order = true};
    const std::string message_group = queue_id == 0 ? InGroup("a") : "";
    for (int i = 0; i < 5; ++i) desk.Put(std::to_string(i), message_group, queue_id);
    auto popped = desk.Pop(three);
    desk.Ack(popped.at(2));
    desk.Wait(seconds(11));
    popped = desk.Pop(three);
    ASSERT_THAT(popped, SizeIs(2));
    desk.Ack(popped[1]);
    desk.Wait(seconds(11));
    popped = desk.Pop(three);
    ASSERT_THAT(popped, SizeIs(1));
    EXPECT_EQ(popped[0].body, "0");
    desk.Ack(popped[0]);
    EXPECT_THAT(desk.PopBodies(three), ElementsAre("3", "4"));
  }
}

// POP-18.
SIM_TEST(Pop, InOrderAFailedMessageHoldsBackThoseThatWaitButNoOtherMessageGroup) {
  PopDesk desk(ctx, sim);
  desk.Put("a1", InGroup("a"));
  const TestDelivery a1 = desk.Pop({.order = true}).at(0);
  desk.Put("a2", InGroup("a"));
  ASSERT_THAT(desk.Pop({.order = true}), IsEmpty());
  desk.Put("b1", InGroup("b"));
  desk.Change(a1, seconds(0));
  EXPECT_THAT(desk.PopBodies({.order = true}), ElementsAre("a1", "b1"));
}

// POP-19.
SIM_TEST(Pop, AFailedMessageWaitsForAPopWhoseFilterSelectsIt) {
  PopDesk desk(ctx, sim, kWithPopMetrics);
  desk.Put("a", Property("TAGS", "A"));
  ASSERT_THAT(desk.Pop({.exp = "A"}), SizeIs(1));
  std::optional<RemotingCommand> other;
  std::optional<RemotingCommand> same;
  desk.client.AskAsync(desk.broker, PopRequestOf({.poll_time = 30'000, .exp = "B"}), other);
  desk.client.AskAsync(desk.broker, PopRequestOf({.poll_time = 30'000, .exp = "A"}), same);
  desk.Wait(seconds(11));
  ASSERT_TRUE(same.has_value());
  EXPECT_THAT(BodiesOf(*same), ElementsAre("a"));

  desk.Wait(seconds(20));
  EXPECT_THAT(BodiesOf(other.value()), IsEmpty());
  EXPECT_EQ(LagOfG(desk, sim), 1);
  const wire::NotificationRequestHeader notification{.consumer_group = "G", .topic = "T"};
  EXPECT_EQ(desk.Ask(wire::MakeRequest(RequestCode::kNotification, notification))
                .ext_fields.Find("hasMsg"),
            "false");
  EXPECT_EQ(desk.Pop({.exp = "A || C"}).at(0).reconsume_times, 2);
}

// POP-19.
SIM_TEST(Pop, InOrderAFailedMessageThatTheFilterRejectsHoldsBackItsMessageGroup) {
  PopDesk desk(ctx, sim);
  desk.Put("a1", InGroup("a") + Property("TAGS", "A"));
  desk.Change(desk.Pop({.exp = "A", .order = true}).at(0), seconds(0));
  desk.Put("a2", InGroup("a") + Property("TAGS", "B"));
  desk.Put("b1", InGroup("b") + Property("TAGS", "B"));
  EXPECT_THAT(desk.PopBodies({.exp = "B", .order = true}), ElementsAre("b1"));
  EXPECT_THAT(desk.PopBodies({.exp = "B", .order = true}), IsEmpty());
  EXPECT_THAT(desk.PopBodies({.order = true}), ElementsAre("a1"));
}

// POP-20, POP-22.
SIM_TEST(Pop, GetsTheRetriesThatItsGroupHasLeftInPullMode) {
  PopDesk desk(ctx, sim, kWithPopMetrics);
  desk.Ask(CreateTopicRequest("U", 1));
  FailInPullMode(desk, "U", "of U");
  FailInPullMode(desk, "T", "of T");
  desk.Ask(HeartbeatRequest(ConsumerHeartbeat("popper", "G", "T")));

  const Tick began = ctx.Now();
  const RemotingCommand answer = desk.Ask(PopRequestOf({.poll_time = 30'000}));
  ASSERT_THAT(BodiesOf(answer), ElementsAre("of T"));
  EXPECT_LT(ctx.Now() - began, seconds(12));
  EXPECT_EQ(FirstPulled(answer).topic, "T");
  const TestDelivery first = DeliveriesOf(answer).at(0);
  EXPECT_EQ(first.reconsume_times, 1);
  EXPECT_EQ(LagOfG(desk, sim), 2);
  EXPECT_EQ(desk.Change(first, seconds(0)), kDone);
  EXPECT_EQ(desk.Ack(desk.Pop().at(0)), kDone);
  EXPECT_EQ(LagOfG(desk, sim), 1);

  desk.KillAndStart();
  EXPECT_THAT(desk.Pop({.poll_time = 11'000}), IsEmpty());
  EXPECT_THAT(desk.PopBodies({.topic = "U", .order = true}), ElementsAre("of U"));
}

// POP-20.
SIM_TEST(Pop, ARetryFromPullModeKeepsItsAttemptsAndIsLeftToAPushConsumer) {
  PopDesk desk(ctx, sim);
  RemotingCommand group = wire::MakeRequest(RequestCode::kUpdateAndCreateSubscriptionGroup);
  group.body = Bytes::Copy(
      wire::ToJson(wire::SubscriptionGroupConfig{.group_name = "G", .retry_max_times = 1}));
  desk.Ask(group);
  JoinAsPushConsumer(desk);
  FailInPullMode(desk, "T", "a");
  EXPECT_THAT(desk.Pop({.poll_time = 15'000}), IsEmpty());

  desk.client.Disconnect(desk.broker);
  desk.Wait(seconds(1));
  ASSERT_THAT(desk.PopBodies(), ElementsAre("a"));
  EXPECT_THAT(desk.Pop({.poll_time = 15'000}), IsEmpty());
  EXPECT_THAT(VisibleBodies(desk.client, desk.broker, "%DLQ%G"), ElementsAre("a"));
  EXPECT_EQ(Committed(desk.client, desk.broker, "G", "%RETRY%G", 0), 1);
}

// POP-5, POP-20.
SIM_TEST_SEEDS(Pop, AWaitingPopGetsTheMessageThatCreatesTheRetryTopic, 30) {
  PopDesk desk(ctx, sim);
  std::optional<RemotingCommand> held;
  desk.client.AskAsync(desk.broker, PopRequestOf({.poll_time = 15'000}), held);
  desk.Wait(seconds(1));
  Send(desk.client, desk.broker, {.topic = "%RETRY%G", .body = "a"});
  desk.Wait(seconds(1));
  ASSERT_TRUE(held.has_value());
  EXPECT_THAT(BodiesOf(*held), ElementsAre("a"));
}

// POP-28. A proxy makes a dead letter only of a message whose lease it can change, and a consumer
// repeats that call until it succeeds.
SIM_TEST(Pop, TheLeaseOfAPurgedMessageCannotBeChanged) {
  PopDesk desk(ctx, sim);
  desk.Put("a");
  const TestDelivery delivery = desk.Pop().at(0);
  EXPECT_EQ(desk.Ask(RawRequest(RequestCode::kPurgeTopic, {{"topic", "T"}})).code, 0);
  EXPECT_EQ(desk.Change(delivery, seconds(30)), ResponseCode::kNoMessage);
}

// POP-21, POP-22.
SIM_TEST(Pop, ItsRetryTopicGoesToAGroupThatPullsAgain) {
  PopDesk desk(ctx, sim, kWithPopMetrics);
  MakeGroup(desk.client, desk.broker, "G");
  desk.Ask(CreateTopicRequest("%RETRY%G_T", 1));
  desk.Ask(CommitRequest("G", "%RETRY%G_T", 0, 0));
  for (const char* body : {"pending", "acknowledged", "new"}) {
    Send(desk.client, desk.broker, {.topic = "%RETRY%G_T", .body = body, .reconsume_times = 3});
  }
  desk.Ack(desk.Pop({.max_msg_nums = 2}).at(1));
  JoinAsPushConsumer(desk);
  desk.Wait(seconds(20));
  EXPECT_EQ(LagOfG(desk, sim), 2);
  const PullSpec retries{.topic = "%RETRY%G"};
  EXPECT_THAT(BodiesOf(desk.Ask(PullRequestOf(retries))), IsEmpty());

  desk.Ask(PullRequestOf({}));
  desk.Wait(seconds(20));
  const RemotingCommand pulled = desk.Ask(PullRequestOf(retries));
  ASSERT_THAT(BodiesOf(pulled), ElementsAre("pending", "new"));
  EXPECT_EQ(FirstPulled(pulled).reconsume_times, 3);
  EXPECT_EQ(wire::PropertiesView(FirstPulled(pulled).properties).Find("RETRY_TOPIC"), "T");
  desk.Ask(CommitRequest("G", "%RETRY%G", 0, 2));
  EXPECT_EQ(LagOfG(desk, sim), 0);
}

// POP-17, ACCESS-30.
SIM_TEST(Pop, TakesNoRetriesOfALaterGroupWithTheNameOfItsRetryTopic) {
  PopDesk desk(ctx, sim);
  MakeGroup(desk.client, desk.broker, "G");
  desk.Ask(CreateTopicRequest("%RETRY%G_T", 1));
  desk.Ask(CommitRequest("G", "%RETRY%G_T", 0, 0));
  Send(desk.client, desk.broker, {.topic = "%RETRY%G_T", .body = "of G"});
  desk.Ack(desk.Pop().at(0));

  MakeGroup(desk.client, desk.broker, "G_T");
  desk.Ask(CommitRequest("G_T", "T", 0, 0));
  Send(desk.client, desk.broker, {.topic = "%RETRY%G_T", .body = "of G_T"});
  EXPECT_EQ(desk.Pop().size(), 0U);
}

// BROKER-117, SCALE-70.
SIM_TEST_OPTIONS(Pop, UnreadMessagesOfRemovedQueuesAreLoggedAndStayInTheLag, 1, WithWarnings()) {
  PopDesk desk(ctx, sim, kWithPopMetrics);
  desk.Ask(CreateTopicRequest("T", 4));
  desk.Put("read", {}, 2);
  desk.Ack(desk.Pop().at(0));
  for (const int32_t queue_id : {0, 1, 3, 3}) desk.Put("unread", {}, queue_id);
  desk.Ask(CreateTopicRequest("T", 1));
  EXPECT_EQ(LagOfG(desk, sim), 4);
  EXPECT_THAT(TheWarnings().lines,
              testing::Contains(HasSubstr("keeps its queues 1 to 3 readable")));
  EXPECT_THAT(desk.Pop(), SizeIs(4));
}

// POP-9, POP-11.
SIM_TEST(Pop, InOrderTheSameAttemptGetsItsMessagesAgainAndALateAckIsRefused) {
  PopDesk desk(ctx, sim);
  desk.Put("a");
  const TestDelivery lost = desk.Pop({.order = true, .attempt_id = "x"}).at(0);
  desk.Put("b");
  EXPECT_THAT(desk.Pop({.order = true, .attempt_id = "y"}), IsEmpty());
  const auto again = desk.Pop({.order = true, .attempt_id = "x"});
  ASSERT_THAT(again, SizeIs(2));
  EXPECT_EQ(again[0].reconsume_times, 0);
  EXPECT_EQ(desk.Ack(lost), kBadHandle);
  EXPECT_EQ(desk.Ack(again[0]), kDone);
}

// POP-9. A pop that its caller gave up may arrive after the repetition that got the messages.
SIM_TEST(Pop, AnUndeliveredRepetitionOfAnAttemptEndsNoLease) {
  PopDesk desk(ctx, sim, {{"flushDiskType", "SYNC_FLUSH"}});
  desk.Put("a");
  ASSERT_THAT(desk.PopBodies({.order = true, .attempt_id = "x"}), ElementsAre("a"));
  std::optional<RemotingCommand> answer;
  sim.Pause(desk.broker.process(), milliseconds(500));
  desk.client.AskAsync(desk.broker, PopRequestOf({.order = true, .attempt_id = "x"}), answer);
  desk.Wait(milliseconds(100));
  desk.client.Disconnect(desk.broker);
  desk.Wait(seconds(1));
  EXPECT_THAT(desk.PopBodies({.order = true, .attempt_id = "y"}), IsEmpty());
}

// POP-9.
SIM_TEST(Pop, OnlyTheNewestPopOfAnAttemptGetsMessages) {
  PopDesk desk(ctx, sim);
  const auto born_at = [](int64_t time) {
    return PopRequestOf({.poll_time = 5000, .born_time = time, .order = true, .attempt_id = "x"});
  };
  std::optional<RemotingCommand> older;
  std::optional<RemotingCommand> newer;
  desk.client.AskAsync(desk.broker, born_at(1), older);
  desk.client.AskAsync(desk.broker, born_at(3), newer);
  desk.Wait(seconds(1));
  desk.Put("a");
  desk.Wait(seconds(1));
  EXPECT_THAT(BodiesOf(older.value()), IsEmpty());
  EXPECT_THAT(BodiesOf(desk.Ask(born_at(2))), IsEmpty());
  EXPECT_EQ(desk.Ack(DeliveriesOf(newer.value()).at(0)), kDone);
}

// POP-10.
SIM_TEST(Pop, HandsOutNothingNewWhileTooManyArePending) {
  PopDesk desk(ctx, sim, {{"popMaxPendingPerGroup", "2"}, {"popMaxPending", "3"}});
  for (const char* body : {"a", "b", "c"}) desk.Put(body);
  const auto popped = desk.Pop();
  ASSERT_THAT(popped, SizeIs(2));
  EXPECT_THAT(desk.PopBodies({.consumer_group = "H"}), ElementsAre("a"));
  EXPECT_THAT(desk.Pop(), IsEmpty());
  desk.Ack(popped[0]);
  EXPECT_THAT(desk.PopBodies(), ElementsAre("c"));
}

// POP-10.
SIM_TEST(Pop, ExpiredMessagesOfADeletedGroupAndOfARemovedQueueMakeRoom) {
  PopDesk desk(
      ctx, sim,
      {{"popMaxPending", "2"}, {"mappedFileSizeCommitLog", "8192"}, {"maxMessageSize", "4096"}});
  desk.Put("old", {}, 1);
  ASSERT_THAT(desk.Pop(), SizeIs(1));
  ASSERT_THAT(desk.Pop({.consumer_group = "H"}), SizeIs(1));
  desk.Ask(RawRequest(RequestCode::kDeleteSubscriptionGroup, {{"groupName", "H"}}));
  desk.Ask(CreateTopicRequest("T", 1));
  for (int i = 0; i < 40; ++i) desk.Put(std::string(600, 'x'));
  EXPECT_THAT(desk.Pop(), IsEmpty());

  desk.Wait(seconds(20));
  desk.Ask(ConfigRequest("fileReservedTime=0\nkeepUnreadMessages=false\n"));
  desk.Ask(wire::MakeRequest(RequestCode::kDeleteExpiredCommitLog));
  desk.Wait(seconds(20));
  for (const char* body : {"a", "b"}) desk.Put(body);
  EXPECT_THAT(desk.Pop(), SizeIs(2));
}

// POP-11.
SIM_TEST(Pop, ALateAckAndASecondOneCountButALateChangeDoesNot) {
  PopDesk desk(ctx, sim);
  desk.Put("a");
  const TestDelivery first = desk.Pop().at(0);
  EXPECT_EQ(desk.Change(first, seconds(20)), kDone);
  desk.Wait(seconds(15));
  EXPECT_THAT(desk.Pop(), IsEmpty());
  EXPECT_EQ(desk.Change(first, seconds(0)), kDone);
  const TestDelivery second = desk.Pop().at(0);
  EXPECT_EQ(desk.Change(first, seconds(0)), kBadHandle);
  TestDelivery invented = second;
  ++invented.handle.pop_time;
  EXPECT_EQ(desk.Ack(invented), kBadHandle);
  EXPECT_EQ(desk.Ack(first), kDone);
  EXPECT_EQ(desk.Ack(second), kDone);
  desk.Wait(seconds(11));
  EXPECT_THAT(desk.Pop(), IsEmpty());
}

// POP-23.
SIM_TEST(Pop, ALateAckIsCountedAndTheHolderGetsNoError) {
  PopDesk desk(ctx, sim, kWithPopMetrics);
  desk.Put("a");
  const TestDelivery late = desk.Pop().at(0);
  EXPECT_EQ(MetricOfG(desk, sim, "rocketmq_pop_late_acks_total"), 0);
  const TestDelivery held = desk.Pop({.poll_time = 11'000}).at(0);
  EXPECT_EQ(desk.Ack(late), kDone);
  EXPECT_EQ(desk.Change(held, seconds(30)), kDone);
  EXPECT_EQ(desk.Change(held, seconds(0)), kDone);
  EXPECT_THAT(desk.Pop(), IsEmpty());
  EXPECT_EQ(desk.Change(late, seconds(30)), kBadHandle);
  EXPECT_EQ(desk.Ack(held), kDone);
  EXPECT_EQ(desk.Change(held, seconds(30)), kBadHandle);
  EXPECT_EQ(MetricOfG(desk, sim, "rocketmq_pop_late_acks_total"), 1);
}

// POP-11.
SIM_TEST(Pop, ABatchAcknowledgesTheMessagesOfItsBits) {
  PopDesk desk(ctx, sim);
  for (int i = 0; i < 10; ++i) desk.Put(std::to_string(i));
  const wire::BatchAck ack{.bits = wire::ToBase64("\xfd\x01"),
                           .consumer_group = "G",
                           .pop_time = desk.Pop().at(0).handle.pop_time,
                           .topic = "T"};
  RemotingCommand batch = wire::MakeRequest(RequestCode::kBatchAckMessage);
  batch.body = Bytes::Copy(wire::ToJson(wire::BatchAckMessageRequestBody{.acks = {ack}}));
  EXPECT_EQ(desk.Ask(batch).response_code(), kDone);
  desk.Wait(seconds(11));
  EXPECT_THAT(desk.PopBodies(), ElementsAre("1", "9"));
}

// POP-12.
SIM_TEST(Pop, AHoldersLeasesLastWhileItIsRenewed) {
  PopDesk desk(ctx, sim);
  const auto renew = [&](int64_t period) {
    desk.Ask(wire::MakeRequest(RequestCode::kChangeMessageInvisibleTime,
                               wire::RenewLeasesRequestHeader{"x h", period}));
  };
  desk.Put("a");
  ASSERT_THAT(desk.Pop({.holder = "h"}), SizeIs(1));
  for (int i = 0; i < 5; ++i) {
    EXPECT_THAT(desk.Pop({.poll_time = 8000}), IsEmpty());
    renew(10'000);
  }
  EXPECT_THAT(desk.Pop({.poll_time = 11'000, .holder = "other"}), SizeIs(1));

  desk.KillAndStart();
  EXPECT_THAT(desk.Pop({.poll_time = 30'000}), IsEmpty());
  EXPECT_THAT(desk.Pop({.poll_time = 31'000, .holder = "h"}), SizeIs(1));
  renew(0);
  EXPECT_THAT(desk.Pop({.poll_time = 1000}), SizeIs(1));
}

// POP-12. The holder may have acknowledged the message, and would never do so again.
SIM_TEST(Pop, AHolderRenewsNoLeaseFromBeforeALossOfData) {
  PopDesk desk(ctx, sim);
  desk.Put("a");
  ASSERT_THAT(desk.Pop({.holder = "h"}), SizeIs(1));
  desk.Wait(seconds(1));
  desk.Ask(CreateTopicRequest("U"));  // syncs the log
  desk.broker.PowerCut();
  desk.client.Disconnect(desk.broker);
  ASSERT_TRUE(desk.broker.StartAndWait(ctx));
  for (int i = 0; i < 7; ++i) EXPECT_THAT(desk.Pop({.poll_time = 8000, .holder = "h"}), IsEmpty());
  EXPECT_THAT(desk.Pop({.poll_time = 8000, .holder = "h"}), SizeIs(1));
}

// POP-12. A new master may write a record of leases before it serves.
SIM_TEST(LeaseHolders, LoseTheirLeasesAfterALossThoughARecordHasJustFailed) {
  BrokerConfig config;
  config.store_root = "store";
  const auto store =
      store::MessageStore::Open(ctx, sim.runtime(), config.ToStoreOptions(int64_t{1} << 30))
          .value();
  ClientTable clients(ctx.executor(), nullptr);
  Metadata metadata(sim.runtime(), config, *store, clients);
  metadata.Load(ctx).value();
  Cursors& cursors = metadata.cursors();
  LeaseWriter writer;
  writer.Add({.due = 3'600'000, .holder = 7, .deliveries = 1});
  cursors.AdoptLeases({{.key = "T@G", .next = 1, .leases = writer.Finish()}});
  metadata.log().BecomeMaster(/*term=*/1);
  metadata.Start();
  sim.disk().SetCapacity(1);
  ctx.SleepFor(seconds(15)).value();
  EXPECT_FALSE(cursors.CheckRoom().has_value());

  LeaseHolders(cursors, metadata.grace_periods(), [](std::string_view) {}).ReleaseAfterLoss();
  EXPECT_EQ(cursors.LeasesOf("T@G", 0)->Find(0)->holder, 0U);
  EXPECT_TRUE(cursors.has_backlog());
  metadata.Stop(ctx);
  store->Abort(ctx);
}

// POP-13.
SIM_TEST(Pop, PeekAndNotificationLeaseNothing) {
  PopDesk desk(ctx, sim);
  const auto notification = wire::MakeRequest(
      RequestCode::kNotification,
      wire::NotificationRequestHeader{.consumer_group = "G", .topic = "T", .poll_time = 5000});
  EXPECT_EQ(desk.Ask(notification).ext_fields.Find("hasMsg"), "false");
  std::optional<RemotingCommand> held;
  desk.client.AskAsync(desk.broker, notification, held);
  desk.Wait(seconds(1));
  desk.Put("a");
  desk.Put("b");
  desk.Wait(seconds(1));
  EXPECT_EQ(held.value().ext_fields.Find("hasMsg"), "true");
  EXPECT_THAT(desk.PopBodies({.max_msg_nums = 1}), ElementsAre("a"));
  const wire::PeekMessageRequestHeader peek{.consumer_group = "G", .topic = "T"};
  EXPECT_THAT(BodiesOf(desk.Ask(wire::MakeRequest(RequestCode::kPeekMessage, peek))),
              ElementsAre("b"));
  EXPECT_THAT(desk.PopBodies(), ElementsAre("b"));
}

// POP-14.
SIM_TEST(Pop, TheLagCountsWhatIsPendingAndWhatWasNeverHandedOut) {
  PopDesk desk(ctx, sim);
  for (int i = 0; i < 10; ++i) desk.Put("m");
  const auto popped = desk.Pop({.max_msg_nums = 6});
  for (size_t i = 2; i < popped.size(); ++i) desk.Ack(popped[i]);
  const auto stats = wire::FromJson<wire::ConsumeStats>(
      desk.Ask(RawRequest(RequestCode::kGetConsumeStats, {{"consumerGroup", "G"}})).body);
  const wire::OffsetWrapper& offsets = stats.value().offset_table.at({"T", "broker-a", 0});
  EXPECT_EQ(offsets.pull_offset, 6);
  EXPECT_EQ(offsets.consumer_offset, 4);
}

// CURSOR-1.
SIM_TEST(Pop, AResetAndADeletionEndAllLeasesAndHandles) {
  PopDesk desk(ctx, sim);
  desk.Put("a");
  desk.Put("b");
  const auto before = desk.Pop();
  desk.Ack(before.at(0));
  desk.Ask(wire::MakeRequest(RequestCode::kInvokeBrokerToResetOffset,
                             wire::ResetOffsetRequestHeader{.group = "G", .topic = "T"}));
  const auto after = desk.Pop();
  ASSERT_THAT(after, SizeIs(2));
  EXPECT_EQ(after[1].reconsume_times, 0);
  EXPECT_EQ(desk.Ack(before[1]), kBadHandle);

  desk.Ask(RawRequest(RequestCode::kDeleteTopicInBroker, {{"topic", "T"}}));
  desk.Ask(CreateTopicRequest("T", 2));
  desk.Put("c");
  EXPECT_THAT(desk.PopBodies(), ElementsAre("c"));
  EXPECT_EQ(desk.Ack(after[0]), kBadHandle);
}

// CURSOR-1.
SIM_TEST(Pop, FollowsAnOffsetThatIsCommittedByOthers) {
  PopDesk desk(ctx, sim);
  for (const char* body : {"a", "b", "c"}) desk.Put(body);
  ASSERT_THAT(desk.Pop({.max_msg_nums = 1, .invisible_time = 1}), SizeIs(1));
  desk.Ask(CommitRequest("G", "T", 0, 2));
  const auto popped = desk.Pop();
  ASSERT_THAT(popped, SizeIs(1));
  desk.Ack(popped[0]);
  desk.Ask(CommitRequest("G", "T", 0, 1));
  EXPECT_THAT(desk.PopBodies(), ElementsAre("b", "c"));
}

TEST(PopQueue, ItsLeasesAreTheSameAfterTheyWereText) {
  std::vector<Lease> leases;
  for (int64_t offset : {3, 4, 5, 9}) {
    leases.push_back(
        {.offset = offset, .first_pop_time = 7, .pop_time = 8, .due = 99, .deliveries = 2});
  }
  leases[2].suspended = 1;
  leases[3].holder = UINT32_MAX;
  LeaseWriter writer;
  for (const Lease& lease : leases) writer.Add(lease);
  const std::string text = writer.Finish();
  EXPECT_EQ(std::ranges::count(text, ','), 3);
  std::vector<Lease> read;
  EXPECT_TRUE(ReadLeases(text, [&](const Lease& lease) { read.push_back(lease); }).has_value());
  EXPECT_TRUE(read == leases);
  EXPECT_FALSE(ReadLeases("1 999999999 0 0 0 0 0 0 0,", [](const Lease&) {}).has_value());
}

}  // namespace
}  // namespace rmq::broker
