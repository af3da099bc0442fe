// The simple consumer with our brokers, and what mqadmin and the Console say of its group.
#include "client/consumer/simple_consumer.h"

#include "apps/mqadmin/mqadmin.h"
#include "base/text.h"
#include "client/admin/admin.h"
#include "console/desk.h"
#include "scenarios/replica_scenario.h"
#include "wire/name_rules.h"

namespace rmq::simtest {
namespace {

using client::SimpleConsumer;
using Deliveries = std::vector<SimpleConsumer::Delivery>;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::SizeIs;

// A member of the group "billing" that subscribes to "orders".
class SimpleMember {
 public:
  SimpleMember(Context& ctx, client::ClientInstance& client,
               client::SimpleConsumerOptions options = {}, std::string_view tags = "*")
      : ctx_(ctx) {
    options.group = "billing";
    consumer_ = SimpleConsumer::Create(client, std::move(options)).value();
    consumer_->Subscribe(Scenario::kTopic, tags).value();
    consumer_->Start(ctx).value();
  }
  ~SimpleMember() { consumer_->Close(ctx_); }

  SimpleConsumer* operator->() { return consumer_.get(); }
  Deliveries Receive(size_t max_count = 32, milliseconds wait = seconds(1),
                     milliseconds invisible_time = minutes(10)) {
    return consumer_->Receive(ctx_, {max_count, invisible_time, wait}).value();
  }
  void Ack(const SimpleConsumer::Delivery& delivery) {
    consumer_->Ack(ctx_, delivery.receipt).value();
  }

 private:
  Context& ctx_;
  std::unique_ptr<SimpleConsumer> consumer_;
};

std::vector<std::string> BodiesOf(const Deliveries& deliveries) {
  std::vector<std::string> bodies;
  for (const auto& delivery : deliveries) bodies.emplace_back(delivery.message->body.text());
  return bodies;
}

client::SendResult PutOrder(Scenario& s, std::string_view body, client::Message message = {},
                            const MessageQueue& queue = Scenario::Queue()) {
  message.topic = queue.topic;
  message.body = Bytes::Copy(body);
  return s.producer().Send(s.ctx(), message, {.queue = queue}).value();
}

// What mqadmin prints for `line`, with one blank for several.
std::string AdminSays(Scenario& s, std::string_view line) {
  std::string out;
  mqadmin::Shell shell{.name_servers = s.cluster().name_server_list()};
  while (!line.empty()) shell.arguments.emplace_back(TakePart(line, ' '));
  shell.out = shell.err = [&](std::string_view text) {
    for (const char c : text) {
      if (c != ' ' || !out.ends_with(' ')) out += c;
    }
  };
  EXPECT_EQ(mqadmin::RunMqadmin(s.ctx(), s.sim().runtime(), shell), 0) << out;
  return out;
}

wire::OffsetWrapper OffsetsOfBilling(Scenario& s) {
  return client::FetchConsumeStats(s.ctx(), s.client(), s.cluster().broker_address(0), "billing")
      .value()
      .offset_table.at(Scenario::Queue());
}

// CLIENT-93.
SIM_TEST(SimpleConsumer, LeasesNoMoreThanItReturnsAndBrokersTakeTurns) {
  Scenario s(ctx, sim, {});
  s.Begin();
  for (const char* body : {"a0", "a1", "a2", "a3", "a4"}) PutOrder(s, body);
  for (const char* body : {"b0", "b1", "b2"}) PutOrder(s, body, {}, Scenario::Queue(0, 1));
  SimpleMember member(ctx, s.client());

  EXPECT_THAT(BodiesOf(member.Receive(2, seconds(0))), ElementsAre("a0", "a1"));
  EXPECT_THAT(BodiesOf(member.Receive(2, seconds(0))), ElementsAre("b0", "b1"));
  s.SleepFor(minutes(1));
  EXPECT_EQ(OffsetsOfBilling(s).pull_offset, 2);
  EXPECT_THAT(BodiesOf(member.Receive(1000)), ElementsAre("a2", "a3", "a4"));
}

// CLIENT-94.
SIM_TEST(SimpleConsumer, WaitsAtAllBrokersOfAllTopicsAlsoIfOneIsDown) {
  Scenario s(ctx, sim, {.sync_flush = true});
  s.Begin();
  SimpleMember member(ctx, s.client());
  member->Subscribe("refunds", "*").value();
  EXPECT_THAT(member.Receive(), IsEmpty());
  AdminSays(s, "updateTopic -c sim -t refunds");
  const auto expect_at_once = [&](const MessageQueue& queue) {
    Tick sent_at;
    runtime::TaskGroup sender(ctx);
    sender.Spawn("send", [&](Context& own) {
      own.SleepFor(seconds(40)).value();
      sent_at = own.Now();
      const client::Message message{.topic = queue.topic, .body = Bytes::Copy("it")};
      s.producer().Send(own, message, {.queue = queue}).value();
    });
    const Deliveries received = member.Receive(32, minutes(2));
    const Tick received_at = ctx.Now();
    sender.Wait();
    ASSERT_THAT(received, SizeIs(1));
    EXPECT_EQ(received[0].message->queue, queue);
    EXPECT_LT(received_at - sent_at, milliseconds(200));
    member.Ack(received[0]);
  };

  expect_at_once(Scenario::Queue(1, 1));
  expect_at_once({.topic = "refunds", .broker_name = "broker-a", .queue_id = 3});
  s.cluster().PowerCutBroker(0);
  expect_at_once(Scenario::Queue(0, 1));
  EXPECT_THAT(member.Receive(), IsEmpty());
  ASSERT_TRUE(s.StartBroker(0));
  expect_at_once(Scenario::Queue(0, 0));
}

// CLIENT-94.
SIM_TEST(SimpleConsumer, ReportsARefusalUntilItIsLifted) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  PutOrder(s, "it");
  AdminSays(s, "updateSubGroup -c sim -g billing -s false");
  SimpleMember member(ctx, s.client());

  const auto refused = member->Receive(ctx, {.wait = seconds(5)});
  ASSERT_FALSE(refused.has_value());
  EXPECT_THAT(refused.error().message(), HasSubstr("NO_PERMISSION"));
  AdminSays(s, "updateSubGroup -c sim -g billing -s true");
  EXPECT_THAT(BodiesOf(member.Receive(32, seconds(2))), ElementsAre("it"));
  EXPECT_THAT(member.Receive(), IsEmpty());
}

SIM_TEST(SimpleConsumer, RefusesWrongOptionsAndEndsAWaitWhenItIsClosed) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  SimpleMember member(ctx, s.client());
  const auto error_of = [&](client::ReceiveOptions options) {
    return member->Receive(ctx, options).error().code();
  };
  EXPECT_EQ(error_of({.max_count = 0}), ErrorCode::kInvalidArgument);
  EXPECT_EQ(error_of({.invisible_time = seconds(0)}), ErrorCode::kInvalidArgument);
  EXPECT_EQ(error_of({.invisible_time = hours(13)}), ErrorCode::kInvalidArgument);
  EXPECT_EQ(member->Ack(ctx, {.group = "other"}).error().code(), ErrorCode::kInvalidArgument);

  const Tick began = ctx.Now();
  runtime::TaskGroup closer(ctx);
  closer.Spawn("close", [&](Context& own) {
    own.SleepFor(seconds(2)).value();
    member->Close(own);
  });
  EXPECT_EQ(error_of({.wait = hours(1)}), ErrorCode::kClosed);
  EXPECT_EQ(ctx.Now() - began, seconds(2));
  closer.Wait();
}

// CLIENT-95. "Aa" and "BB" have the same hash.
SIM_TEST(SimpleConsumer, GetsOnlyWhatItSubscribesToAndLeavesNothingPending) {
  Scenario s(ctx, sim, {.brokers = 1, .broker_keys = {{"enablePropertyFilter", "true"}}});
  s.Begin();
  for (const char* tag : {"BB", "other", "Aa"}) PutOrder(s, tag, {.tags = tag});
  SimpleMember member(ctx, s.client(), {}, "Aa");
  const Deliveries received = member.Receive();
  ASSERT_THAT(BodiesOf(received), ElementsAre("Aa"));
  member.Ack(received[0]);
  EXPECT_EQ(OffsetsOfBilling(s).consumer_offset, 3);

  member->SubscribeWhere(Scenario::kTopic, "TAGS = 'other'").value();
  for (const char* tag : {"Aa", "other"}) PutOrder(s, tag, {.tags = tag});
  EXPECT_THAT(BodiesOf(member.Receive()), ElementsAre("other"));
  member->Unsubscribe(Scenario::kTopic);
  PutOrder(s, "other", {.tags = "other"});
  EXPECT_THAT(member.Receive(), IsEmpty());
}

// CLIENT-94, POP-19.
SIM_TEST(SimpleConsumer, GetsAPendingMessageThatItsFormerFilterHasRejected) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  PutOrder(s, "it", {.tags = "red"});
  SimpleMember member(ctx, s.client());
  ctx.SleepFor(seconds(2)).value();  // Only a filter that a heartbeat has named has a grace time.
  ASSERT_THAT(member.Receive(1, seconds(1), seconds(1)), SizeIs(1));
  member->Subscribe(Scenario::kTopic, "blue").value();
  ASSERT_THAT(member.Receive(1, seconds(3)), IsEmpty());

  member->Subscribe(Scenario::kTopic, "red").value();

  EXPECT_THAT(BodiesOf(member.Receive()), ElementsAre("it"));
}

// CLIENT-96.
SIM_TEST(SimpleConsumer, AMessageComesAgainAfterItsInvisibleTimeUnlessItIsAcknowledged) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  for (const char* body : {"acked", "left", "extended"}) PutOrder(s, body);
  SimpleMember member(ctx, s.client());
  const Tick began = ctx.Now();
  Deliveries first = member.Receive(32, seconds(1), seconds(10));
  ASSERT_THAT(first, SizeIs(3));
  member.Ack(first[0]);
  member->ChangeInvisibleTime(ctx, first[2].receipt, seconds(40)).value();

  const Deliveries second = member.Receive(32, minutes(1));
  ASSERT_THAT(BodiesOf(second), ElementsAre("left"));
  EXPECT_EQ(second[0].message->reconsume_times, 1);
  EXPECT_EQ((ctx.Now() - began) / seconds(1), 10);
  EXPECT_EQ(member->ChangeInvisibleTime(ctx, first[1].receipt, seconds(1)).error().code(),
            ErrorCode::kNotFound);
  const Deliveries third = member.Receive(32, minutes(1));
  ASSERT_THAT(BodiesOf(third), ElementsAre("extended"));
  EXPECT_EQ((ctx.Now() - began) / seconds(1), 40);
  member->AckAll(ctx, std::vector{second[0].receipt, third[0].receipt}).value();
  EXPECT_THAT(member.Receive(32, minutes(15)), IsEmpty());
}

// CLIENT-96.
SIM_TEST_SEEDS(SimpleConsumer, AcksSurviveAChangeOfLeader, /*seeds=*/3) {
  ReplicaScenario s(ctx, sim, {});
  const int leader = s.Begin();
  s.SendMany(leader, "m", 3);
  SimpleMember member(ctx, s.client(), {.from_first = true});
  const Deliveries received = member.Receive(32, seconds(10), minutes(1));
  ASSERT_THAT(BodiesOf(received), ElementsAre("m-0", "m-1", "m-2"));

  member.Ack(received[1]);
  s.group().PowerCut(leader);
  member.Ack(received[2]);
  EXPECT_THAT(BodiesOf(member.Receive(32, minutes(3))), ElementsAre("m-0"));
  EXPECT_THAT(member.Receive(32, minutes(1)), IsEmpty());
}

// CLIENT-97.
SIM_TEST(SimpleConsumer, InOrderAMessageWaitsForTheEarlierOnesOfItsKey) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  for (const std::string body : {"a0", "a1", "b0"}) {
    PutOrder(s, body, {.sharding_key = body.substr(0, 1)});
  }
  SimpleMember member(ctx, s.client(), {.orderly = true});

  const Deliveries first = member.Receive(1);
  ASSERT_THAT(BodiesOf(first), ElementsAre("a0"));
  EXPECT_THAT(BodiesOf(member.Receive()), ElementsAre("b0"));
  EXPECT_THAT(member.Receive(), IsEmpty());
  member.Ack(first[0]);
  EXPECT_THAT(BodiesOf(member.Receive()), ElementsAre("a1"));
}

// CLIENT-97. The caller gives up while its pop is on the way.
SIM_TEST(SimpleConsumer, InOrderTheMessagesOfALostAnswerComeAtOnce) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  PutOrder(s, "it");
  SimpleMember member(ctx, s.client(), {.orderly = true});
  Context brief = ctx.WithTimeout(nanoseconds(1));
  ASSERT_FALSE(member->Receive(brief, {.invisible_time = hours(1)}).has_value());
  s.SleepFor(seconds(1));
  ASSERT_EQ(OffsetsOfBilling(s).pull_offset, 1);

  const Deliveries received = member.Receive();
  ASSERT_THAT(BodiesOf(received), ElementsAre("it"));
  EXPECT_EQ(received[0].message->reconsume_times, 0);
}

// Of five messages the first and the third are acknowledged, and the last is not handed out.
std::vector<std::string> LeaveTwoPending(Scenario& s, SimpleMember& member) {
  std::vector<std::string> ids;
  for (const MessageId& body : Numbered("m", 5)) ids.push_back(PutOrder(s, body).offset_msg_id);
  const Deliveries received = member.Receive(4, seconds(1), hours(1));
  member.Ack(received.at(0));
  member.Ack(received.at(2));
  s.SleepFor(seconds(5));
  return ids;
}

// CLIENT-98, POP-14.
SIM_TEST(SimpleConsumer, MqadminShowsItsModeItsLagAndItsMessages) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  SimpleMember member(ctx, s.client());
  const std::vector<std::string> ids = LeaveTwoPending(s, member);

  EXPECT_THAT(AdminSays(s, "consumerConnection -g billing"), HasSubstr("ConsumeType: CONSUME_POP"));
  EXPECT_THAT(AdminSays(s, "consumerProgress"), HasSubstr(" POP CLUSTERING "));
  EXPECT_THAT(AdminSays(s, "consumerProgress -g billing"),
              HasSubstr("Diff Total: 3\nConsume Inflight Total: 2\n"));
  const auto track = [&](size_t i) { return AdminSays(s, "queryMsgById -i " + ids[i]); };
  EXPECT_THAT(track(0), HasSubstr("trackType=CONSUMED,"));
  EXPECT_THAT(track(1), HasSubstr("trackType=NOT_CONSUME_YET"));
  EXPECT_THAT(track(2), HasSubstr("trackType=UNKNOWN"));
  EXPECT_THAT(track(4), HasSubstr("trackType=NOT_CONSUME_YET"));
  EXPECT_THAT(AdminSays(s, "setConsumeMode -c sim -g billing -t orders -m POP -q 2"),
              HasSubstr("topic[orders] group[billing] consume mode[POP] popShareQueueNum[2]"));
}

// CLIENT-98, CONSOLE-53.
SIM_TEST(SimpleConsumer, TheConsoleFindsNoFaultInPendingMessagesAndTracesThem) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  const auto traced =
      client::ClientInstance::Create(sim.runtime(), {.name_servers = s.cluster().name_server_list(),
                                                     .trace_topic = std::string(wire::kTraceTopic)})
          .value();
  Desk desk(s);
  const auto life = [&](int offset) {
    return desk.Get(fmt::format("messages/broker-a/orders/0/{}/life", offset));
  };
  const auto states = [&] {
    std::vector<std::string> all;
    for (int offset = 0; offset < 5; ++offset) all.push_back(life(offset)["groups.0.state"]);
    return all;
  };
  {
    SimpleMember member(ctx, *traced);
    LeaveTwoPending(s, member);
    desk.Watch(minutes(3));

    const Answer group = desk.Get("groups/billing");
    EXPECT_EQ(group["mode"], "pop");
    EXPECT_EQ(group["lag"], "3");
    EXPECT_THAT(group.Each("findings", "code"), ElementsAre("not_acknowledged"));
    EXPECT_THAT(states(),
                ElementsAre("consumed", "handed_out", "handed_out", "handed_out", "waiting"));
    EXPECT_THAT(life(2).Each("events", "text").back(), HasSubstr("Consumed on"));
    EXPECT_THAT(life(1).Each("events", "text").back(), HasSubstr("no trace of an ack"));
  }
  traced->Close(ctx);
  desk.Watch(seconds(5));
  EXPECT_THAT(states(),
              ElementsAre("consumed", "handed_out", "handed_out", "handed_out", "waiting"));
}

// CONSOLE-53.
SIM_TEST(SimpleConsumer, TheConsoleFindsAGroupThatFallsBehind) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s);
  SimpleMember member(ctx, s.client());
  for (int second = 0; second < 60; ++second) {
    SendNumbered(s, 3);
    member.Ack(member.Receive(1).at(0));
    desk.Watch(seconds(1));
  }

  const Answer group = desk.Get("groups/billing");
  EXPECT_THAT(group.Each("findings", "code"), ElementsAre("too_slow"));
  EXPECT_EQ(group["findings.0.remedy"], "Add members, or make them faster.");
}

// BROKER-117.
SIM_TEST(SimpleConsumer, TheConsoleCountsTheUnreadMessagesOfARemovedQueueAsReadableLag) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s);
  SimpleMember member(ctx, s.client());
  PutOrder(s, "pending", {}, Scenario::Queue(1));
  ASSERT_THAT(member.Receive(), SizeIs(1));
  AdminSays(s, "updateTopic -c sim -t orders -r 1 -w 1");
  desk.Watch(seconds(20));

  const Answer group = desk.Get("groups/billing");
  EXPECT_EQ(group["lag"], "1");
  EXPECT_THAT(group.Each("findings", "code"), testing::Not(testing::Contains("unreadable")));
}

}  // namespace
}  // namespace rmq::simtest
