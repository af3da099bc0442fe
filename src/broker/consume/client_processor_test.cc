// The broker's clients: BROKER-30 to BROKER-36.
#include "broker/consume/client_processor.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/broker_for_test.h"
#include "broker/tables/client_table.h"
#include "wire/client_bodies.h"
#include "wire/route_data.h"
#include "wire/subscription_group_config.h"
#include "wire/topic_config.h"

namespace rmq::broker {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::SizeIs;
using wire::RemotingCommand;
using wire::RequestCode;
using wire::ResponseCode;

constexpr auto kNotify = RequestCode::kNotifyConsumerIdsChanged;

RemotingCommand MembersRequest(std::string_view group) {
  return RawRequest(RequestCode::kGetConsumerListByGroup, {{"consumerGroup", std::string(group)}});
}

std::vector<std::string> Members(TestClient& client, const TestBroker& broker,
                                 std::string_view group) {
  const RemotingCommand answer = client.Ask(broker, MembersRequest(group));
  if (answer.response_code() != ResponseCode::kSuccess) return {answer.remark};
  return wire::FromJson<wire::GetConsumerListByGroupResponseBody>(answer.body)->consumer_id_list;
}

RemotingCommand UnregisterRequest(std::string_view client_id, std::string_view group) {
  return RawRequest(RequestCode::kUnregisterClient,
                    {{"clientID", std::string(client_id)}, {"consumerGroup", std::string(group)}});
}

// BROKER-30.
SIM_TEST(Heartbeat, MakesTheGroupAndItsRetryTopic) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  EXPECT_EQ(client.CodeOf(broker, HeartbeatRequest(ConsumerHeartbeat("me", "G", "T"))),
            ResponseCode::kSuccess);
  EXPECT_EQ(
      client.CodeOf(broker, RawRequest(RequestCode::kGetTopicConfig, {{"topic", "%RETRY%G"}})),
      ResponseCode::kSuccess);
  EXPECT_EQ(
      client.CodeOf(broker, RawRequest(RequestCode::kGetSubscriptionGroupConfig, {{"group", "G"}})),
      ResponseCode::kSuccess);
}

// BROKER-103. A proxy's connection outlives many clients.
SIM_TEST(Heartbeat, LeavesNothingAtItsConnectionAfterTheClientHasUnregistered) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  const auto connections = [&] {
    const auto answer = client.Ask(broker, wire::MakeRequest(RequestCode::kGetBrokerRuntimeInfo));
    return wire::FromJson<wire::KVTable>(answer.body)->table.at("inUse_clientConnections");
  };
  client.Ask(broker, HeartbeatRequest(ConsumerHeartbeat("me", "G", "T")));
  client.Ask(broker, HeartbeatRequest(ConsumerHeartbeat("me", "H", "T")));
  client.Ask(broker, UnregisterRequest("me", "G"));
  EXPECT_EQ(connections(), "1");
  client.Ask(broker, UnregisterRequest("me", "H"));
  EXPECT_EQ(connections(), "0");
}

// BROKER-30: who broadcasts sends nothing back, but operators' tools find the members by this
// topic.
SIM_TEST(Heartbeat, MakesTheRetryTopicOfABroadcastingGroup) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  wire::HeartbeatData broadcast = ConsumerHeartbeat("me", "B", "T");
  broadcast.consumer_data_set[0].message_model = wire::MessageModel::kBroadcasting;
  client.Ask(broker, HeartbeatRequest(broadcast));
  EXPECT_EQ(
      client.CodeOf(broker, RawRequest(RequestCode::kGetTopicConfig, {{"topic", "%RETRY%B"}})),
      ResponseCode::kSuccess);
}

// BROKER-30.
SIM_TEST(Heartbeat, MakesARetryTopicWithAsManyQueuesAsItsGroupWants) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  for (const int32_t queues : {0, 3}) {
    wire::SubscriptionGroupConfig config;
    config.group_name = fmt::format("G{}", queues);
    config.retry_queue_nums = queues;
    client.Ask(broker, RawRequest(RequestCode::kUpdateAndCreateSubscriptionGroup, {},
                                  wire::ToJson(config)));
    client.Ask(broker, HeartbeatRequest(ConsumerHeartbeat("me", config.group_name, "T")));
  }
  const auto queues_of = [&](std::string topic) {
    const auto request = RawRequest(RequestCode::kGetTopicConfig, {{"topic", topic}});
    return wire::FromJson<wire::TopicConfig>(client.TextOf(broker, request))->read_queue_nums;
  };
  EXPECT_EQ(queues_of("%RETRY%G0"), 1);  // Tools look for the group's members by its route.
  EXPECT_EQ(queues_of("%RETRY%G3"), 3);
}

// BROKER-30.
SIM_TEST(Heartbeat, MakesNoGroupWhereNoneMayBeMade) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"autoCreateSubscriptionGroup", "false"}}));
  EXPECT_EQ(client.CodeOf(broker, HeartbeatRequest(ConsumerHeartbeat("me", "G", "T"))),
            ResponseCode::kSuccess);
  EXPECT_THAT(Members(client, broker, "G"), ElementsAre("no consumer for this group, G"));
  client.Ask(broker, HeartbeatRequest(ConsumerHeartbeat("me", "CID_RMQ_SYS_x", "T")));
  EXPECT_THAT(Members(client, broker, "CID_RMQ_SYS_x"), ElementsAre("me"));
}

// BROKER-31: members come and go, and the others share the queues anew.
SIM_TEST(Members, AreToldWhenTheirGroupChanges) {
  TestBroker broker(sim);
  TestClient one(ctx, sim);
  TestClient two(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  one.Ask(broker, HeartbeatRequest(ConsumerHeartbeat("one", "G", "T")));
  const size_t alone = one.asked(kNotify);
  two.Ask(broker, HeartbeatRequest(ConsumerHeartbeat("two", "G", "T")));
  EXPECT_THAT(Members(one, broker, "G"), ElementsAre("one", "two"));
  EXPECT_EQ(one.asked(kNotify), alone + 1);
  EXPECT_EQ(one.asked().back().ext_fields.Find("consumerGroup"), "G");
  two.Ask(broker, HeartbeatRequest(ConsumerHeartbeat("two", "G", "T")));  // Nothing new.
  ctx.SleepFor(milliseconds(100)).value();
  EXPECT_EQ(one.asked(kNotify), alone + 1);
  two.Ask(broker, UnregisterRequest("two", "G"));
  EXPECT_THAT(Members(one, broker, "G"), ElementsAre("one"));
  EXPECT_EQ(one.asked(kNotify), alone + 2);
  two.Ask(broker, HeartbeatRequest(ConsumerHeartbeat("two", "G", "T")));
  two.Disconnect(broker);
  ctx.SleepFor(milliseconds(100)).value();
  EXPECT_THAT(Members(one, broker, "G"), ElementsAre("one"));
  EXPECT_EQ(one.asked(kNotify), alone + 4);
}

// BROKER-31: a notice makes clients share the queues anew, and here each has all.
SIM_TEST(Members, AreNotToldInBroadcasting) {
  TestBroker broker(sim);
  TestClient one(ctx, sim);
  TestClient two(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  for (TestClient* client : {&one, &two}) {
    wire::HeartbeatData heartbeat = ConsumerHeartbeat(client == &one ? "one" : "two", "G", "T");
    heartbeat.consumer_data_set[0].message_model = wire::MessageModel::kBroadcasting;
    client->Ask(broker, HeartbeatRequest(heartbeat));
  }
  two.Disconnect(broker);
  ctx.SleepFor(seconds(1)).value();
  EXPECT_THAT(Members(one, broker, "G"), ElementsAre("one"));
  EXPECT_EQ(one.asked(kNotify), 0U);
}

// BROKER-31: thousands may die together, and all others want to send meanwhile.
SIM_TEST(Members, OfALargeGroupAreToldOnceOfManyWhoComeOrGo) {
  TestBroker broker(sim);
  TestClient stays(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  stays.Ask(broker, HeartbeatRequest(ConsumerHeartbeat("stays", "G", "T")));
  std::vector<std::unique_ptr<TestClient>> others;
  for (int i = 0; i < 300; ++i) {
    others.push_back(std::make_unique<TestClient>(ctx, sim));
    const auto id = fmt::format("other-{}", i);
    others.back()->Ask(broker, HeartbeatRequest(ConsumerHeartbeat(id, "G", "T")));
  }
  ctx.SleepFor(seconds(1)).value();
  const size_t before = stays.asked(kNotify);
  EXPECT_LT(before, 200U);
  for (size_t i = 0; i < 150; ++i) others[i]->Disconnect(broker);
  ctx.SleepFor(seconds(1)).value();

  EXPECT_GT(stays.asked(kNotify), before);
  EXPECT_LT(stays.asked(kNotify), before + 10);
  EXPECT_THAT(Members(stays, broker, "G"), SizeIs(151));
}

// BROKER-31: each program is a member of both.
SIM_TEST(Members, OfSeveralLargeGroupsAreAllTold) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  size_t before = 0;
  for (int i = 0; i <= 100; ++i) {
    wire::HeartbeatData heartbeat = ConsumerHeartbeat(fmt::to_string(i), "G", "T");
    heartbeat.consumer_data_set.push_back(ConsumerHeartbeat("", "H", "T").consumer_data_set[0]);
    if (i == 100) ctx.SleepFor(seconds(1)).value();
    before = client.asked().size();
    client.Ask(broker, HeartbeatRequest(heartbeat));
  }
  ctx.SleepFor(seconds(1)).value();
  std::set<std::string> told;
  for (size_t i = before; i < client.asked().size(); ++i) {
    told.emplace(client.asked()[i].ext_fields.Find("consumerGroup").value());
  }
  EXPECT_THAT(told, ElementsAre("G", "H"));
}

// BROKER-31, BROKER-32, MEMBERS-6.
SIM_TEST(Members, AreToldWhenAnotherChangesItsFilters) {
  TestBroker broker(sim);
  TestClient one(ctx, sim);
  TestClient two(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  one.Ask(broker, HeartbeatRequest(ConsumerHeartbeat("one", "G", "T", "red", 1)));
  two.Ask(broker, HeartbeatRequest(ConsumerHeartbeat("two", "G", "T", "red", 1)));
  ctx.SleepFor(seconds(1)).value();
  size_t told = one.asked(kNotify);
  // What the answer says, and whether the others are told.
  const auto news = [&](const wire::HeartbeatData& heartbeat) {
    const RemotingCommand answer = two.Ask(broker, HeartbeatRequest(heartbeat));
    ctx.SleepFor(seconds(1)).value();
    const bool was_told = one.asked(kNotify) > std::exchange(told, one.asked(kNotify));
    return std::pair(answer.ext_fields.Find("IS_SUB_CHANGE") == "true", was_told);
  };
  wire::HeartbeatData heartbeat = ConsumerHeartbeat("two", "G", "T", "blue", 2);
  EXPECT_EQ(news(heartbeat), std::pair(true, true));
  EXPECT_EQ(news(heartbeat), std::pair(false, false));
  EXPECT_EQ(news(ConsumerHeartbeat("two", "G", "T", "blue", 3)), std::pair(false, false));
  heartbeat = ConsumerHeartbeat("two", "G", "T", "blue", 3);
  heartbeat.consumer_data_set[0].subscription_data_set.push_back({.topic = "U"});
  EXPECT_EQ(news(heartbeat), std::pair(true, true));
}

// BROKER-31.
SIM_TEST(Producers, LeaveWithTheirConnectionOrWhenTheyFallSilent) {
  TestBroker broker(sim);
  TestClient one(ctx, sim);
  TestClient two(ctx, sim);
  TestClient other(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"channelExpiredTimeout", "60000"}}));
  const auto producer = [](std::string_view who) {
    wire::HeartbeatData heartbeat;
    heartbeat.client_id = who;
    heartbeat.producer_data_set.push_back({.group_name = "P"});
    return HeartbeatRequest(heartbeat);
  };
  const auto connected = [&] {
    return wire::FromJson<wire::ProducerTableInfo>(
               other.TextOf(broker, wire::MakeRequest(RequestCode::kGetAllProducerInfo)))
        ->data["P"]
        .size();
  };
  one.Ask(broker, producer("one"));
  two.Ask(broker, producer("two"));
  EXPECT_EQ(connected(), 2U);
  one.Disconnect(broker);
  ctx.SleepFor(seconds(1)).value();
  EXPECT_EQ(connected(), 1U);
  for (int i = 0; i < 5; ++i) {
    ctx.SleepFor(seconds(15)).value();
    two.Ask(broker, wire::MakeRequest(RequestCode::kGetBrokerConfig));
  }
  EXPECT_EQ(connected(), 0U);
}

// BROKER-31.
SIM_TEST(Members, AreNotToldWhenTheBrokerOrTheGroupSaysSo) {
  TestBroker broker(sim);
  TestClient one(ctx, sim);
  TestClient two(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"notifyConsumerIdsChangedEnable", "false"}}));
  one.Ask(broker, HeartbeatRequest(ConsumerHeartbeat("one", "G", "T")));
  two.Ask(broker, HeartbeatRequest(ConsumerHeartbeat("two", "G", "T")));
  ASSERT_TRUE(broker.StopAndWait(ctx));
  ASSERT_TRUE(broker.StartAndWait(ctx, {}));
  wire::SubscriptionGroupConfig config;
  config.group_name = "G";
  config.notify_consumer_ids_changed_enable = false;
  RemotingCommand update = wire::MakeRequest(RequestCode::kUpdateAndCreateSubscriptionGroup);
  update.body = Bytes::Copy(wire::ToJson(config));
  one.Ask(broker, std::move(update));
  one.Ask(broker, HeartbeatRequest(ConsumerHeartbeat("one", "G", "T")));
  two.Ask(broker, HeartbeatRequest(ConsumerHeartbeat("two", "G", "T")));
  ctx.SleepFor(milliseconds(100)).value();
  EXPECT_EQ(one.asked(kNotify), 0U);
}

// BROKER-31: a client that says nothing is gone, even if its connection is used.
SIM_TEST(Members, LeaveWhenTheyFallSilent) {
  TestBroker broker(sim);
  TestClient silent(ctx, sim);
  TestClient alive(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"channelExpiredTimeout", "60000"}}));
  silent.Ask(broker, HeartbeatRequest(ConsumerHeartbeat("silent", "G", "T")));
  for (int i = 0; i < 5; ++i) {
    alive.Ask(broker, HeartbeatRequest(ConsumerHeartbeat("alive", "G", "T")));
    silent.Ask(broker, wire::MakeRequest(RequestCode::kGetBrokerConfig));
    ctx.SleepFor(seconds(15)).value();
  }
  EXPECT_THAT(Members(alive, broker, "G"), ElementsAre("alive"));
}

SIM_TEST(Members, LeaveWhenTheirConnectionIsSilentForTooLong) {
  TestBroker broker(sim);
  TestClient silent(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"serverChannelMaxIdleTimeSeconds", "5"}}));
  silent.Ask(broker, HeartbeatRequest(ConsumerHeartbeat("silent", "G", "T")));
  ctx.SleepFor(seconds(4)).value();
  TestClient other(ctx, sim);
  EXPECT_THAT(Members(other, broker, "G"), ElementsAre("silent"));
  ctx.SleepFor(seconds(4)).value();
  EXPECT_THAT(Members(other, broker, "G"), ElementsAre("no consumer for this group, G"));
}

// BROKER-31.
SIM_TEST(Members, LeaveWithTheirConnectionAlsoIfTheirProducerLeftBefore) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  wire::HeartbeatData heartbeat = ConsumerHeartbeat("me", "G", "T");
  heartbeat.producer_data_set.push_back({.group_name = "P"});
  client.Ask(broker, HeartbeatRequest(heartbeat));
  client.Ask(broker, RawRequest(RequestCode::kUnregisterClient,
                                {{"clientID", "me"}, {"producerGroup", "P"}}));
  client.Disconnect(broker);
  ctx.SleepFor(milliseconds(100)).value();
  EXPECT_THAT(Members(client, broker, "G"), ElementsAre("no consumer for this group, G"));
}

// BROKER-31: a client that reconnects is the same member, and its old connection's end not its own.
SIM_TEST(Members, OutliveTheirOldConnection) {
  TestBroker broker(sim);
  TestClient old_life(ctx, sim);
  TestClient new_life(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  old_life.Ask(broker, HeartbeatRequest(ConsumerHeartbeat("me", "G", "T")));
  new_life.Ask(broker, HeartbeatRequest(ConsumerHeartbeat("me", "G", "T")));
  old_life.Disconnect(broker);
  ctx.SleepFor(milliseconds(100)).value();
  EXPECT_THAT(Members(new_life, broker, "G"), ElementsAre("me"));
}

// BROKER-31: an id is made of an address and a process id, which containers have in common.
SIM_TEST(Members, WithTheSameClientIdLeaveOneByOne) {
  TestBroker broker(sim);
  TestClient one(ctx, sim);
  TestClient two(ctx, sim);
  TestClient three(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  wire::HeartbeatData heartbeat = ConsumerHeartbeat("172.17.0.2@1", "G", "T");
  heartbeat.producer_data_set.push_back({.group_name = "P"});
  for (TestClient* client : {&one, &two, &three}) client->Ask(broker, HeartbeatRequest(heartbeat));
  EXPECT_THAT(Members(one, broker, "G"), ElementsAre("172.17.0.2@1"));
  const auto producers = [&] {
    return one.CodeOf(
        broker, RawRequest(RequestCode::kGetProducerConnectionList, {{"producerGroup", "P"}}));
  };

  RemotingCommand leave = UnregisterRequest("172.17.0.2@1", "G");
  leave.ext_fields.Set("producerGroup", "P");
  two.Ask(broker, leave);
  EXPECT_THAT(Members(one, broker, "G"), ElementsAre("172.17.0.2@1"));
  three.Disconnect(broker);
  ctx.SleepFor(milliseconds(100)).value();
  EXPECT_THAT(Members(one, broker, "G"), ElementsAre("172.17.0.2@1"));
  EXPECT_EQ(producers(), ResponseCode::kSuccess);
  one.Ask(broker, leave);
  EXPECT_THAT(Members(one, broker, "G"), ElementsAre("no consumer for this group, G"));
  EXPECT_EQ(producers(), ResponseCode::kSystemError);
}

// BROKER-31: its connection has broken, which the broker does not know yet.
SIM_TEST(Members, LeaveOverANewConnection) {
  TestBroker broker(sim);
  TestClient old_life(ctx, sim);
  TestClient new_life(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  old_life.Ask(broker, HeartbeatRequest(ConsumerHeartbeat("me", "G", "T")));
  new_life.Ask(broker, UnregisterRequest("me", "G"));
  EXPECT_THAT(Members(new_life, broker, "G"), ElementsAre("no consumer for this group, G"));
}

// BROKER-32: heartbeat V2.
SIM_TEST(Heartbeat, AsksForSubscriptionsItDoesNotKnow) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  wire::HeartbeatData brief = ConsumerHeartbeat("me", "G", "T");
  brief.heartbeat_fingerprint = 77;
  brief.without_sub = true;
  brief.consumer_data_set[0].subscription_data_set.clear();
  RemotingCommand answer = client.Ask(broker, HeartbeatRequest(brief));
  EXPECT_EQ(answer.ext_fields.Find("IS_SUPPORT_HEART_BEAT_V2"), "true");
  EXPECT_EQ(answer.ext_fields.Find("IS_SUB_CHANGE"), "true");
  wire::HeartbeatData full = ConsumerHeartbeat("me", "G", "T");
  client.Ask(broker, HeartbeatRequest(full));
  answer = client.Ask(broker, HeartbeatRequest(brief));
  EXPECT_EQ(answer.ext_fields.Find("IS_SUB_CHANGE"), "false");
  // The brief one has forgotten nothing.
  Send(client, broker, {});
  EXPECT_EQ(client.CodeOf(broker, PullRequestOf({.with_subscription = false})),
            ResponseCode::kSuccess);
}

// BROKER-32: heartbeat V2. What one member names is not what another one wants.
SIM_TEST(Heartbeat, AsksEachMemberForItsOwnSubscriptions) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  const auto is_asked = [&](std::string_view who) {
    wire::HeartbeatData brief = ConsumerHeartbeat(who, "G", "T");
    brief.heartbeat_fingerprint = 77;
    brief.without_sub = true;
    brief.consumer_data_set[0].subscription_data_set.clear();
    return client.Ask(broker, HeartbeatRequest(brief)).ext_fields.Find("IS_SUB_CHANGE") == "true";
  };
  // After a restart of the broker all are brief, and the first to be asked may go at once.
  EXPECT_TRUE(is_asked("one"));
  EXPECT_TRUE(is_asked("two"));
  client.Ask(broker, HeartbeatRequest(ConsumerHeartbeat("two", "G", "T", "*", 6)));
  EXPECT_FALSE(is_asked("two"));
  client.Ask(broker, HeartbeatRequest(ConsumerHeartbeat("new", "G", "U", "*", 7)));
  EXPECT_FALSE(is_asked("two"));
  EXPECT_TRUE(is_asked("one"));
  client.Ask(broker, UnregisterRequest("two", "G"));
  EXPECT_TRUE(is_asked("two"));  // What it named is forgotten.
}

// BROKER-32: heartbeat V2.
SIM_TEST(Heartbeat, AsksIfOneOfSeveralGroupsLacksItsSubscriptions) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  client.Ask(broker, HeartbeatRequest(ConsumerHeartbeat("me", "known", "T")));
  wire::HeartbeatData brief = ConsumerHeartbeat("me", "new", "T");
  brief.consumer_data_set.push_back(ConsumerHeartbeat("me", "known", "T").consumer_data_set[0]);
  brief.without_sub = true;
  for (auto& group : brief.consumer_data_set) group.subscription_data_set.clear();
  EXPECT_EQ(client.Ask(broker, HeartbeatRequest(brief)).ext_fields.Find("IS_SUB_CHANGE"), "true");
}

// BROKER-33.
SIM_TEST(Subscriptions, AreThoseOfTheNewestVersion) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  const auto subscription = [&](std::string_view topic) {
    const auto body = wire::FromJson<wire::QuerySubscriptionResponseBody>(
        client.TextOf(broker, RawRequest(RequestCode::kQuerySubscriptionByConsumer,
                                         {{"group", "G"}, {"topic", std::string(topic)}})));
    return body->subscription_data ? body->subscription_data->sub_string : "none";
  };
  client.Ask(broker, HeartbeatRequest(ConsumerHeartbeat("me", "G", "T", "new", 5)));
  client.Ask(broker, HeartbeatRequest(ConsumerHeartbeat("other", "G", "T", "old", 4)));
  EXPECT_EQ(subscription("T"), "new");
  client.Ask(broker, HeartbeatRequest(ConsumerHeartbeat("me", "G", "T", "newer", 6)));
  EXPECT_EQ(subscription("T"), "newer");
  client.Ask(broker, HeartbeatRequest(ConsumerHeartbeat("me", "G", "U", "*", 7)));
  EXPECT_EQ(subscription("T"), "old");
  client.Ask(broker, UnregisterRequest("other", "G"));
  EXPECT_EQ(subscription("T"), "none");
  EXPECT_EQ(subscription("U"), "*");
}

// BROKER-33, M09: a member whose clock was set back subscribes anew. What the others repeat is not
// new, though its version is.
SIM_TEST(Subscriptions, OfAMemberAreThoseItNamedLastWhateverItsClockSays) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  const auto subscription = [&] {
    const auto body = wire::FromJson<wire::QuerySubscriptionResponseBody>(client.TextOf(
        broker,
        RawRequest(RequestCode::kQuerySubscriptionByConsumer, {{"group", "G"}, {"topic", "T"}})));
    return body->subscription_data ? body->subscription_data->sub_string : "none";
  };
  client.Ask(broker, HeartbeatRequest(ConsumerHeartbeat("me", "G", "T", "early", 5)));
  client.Ask(broker, HeartbeatRequest(ConsumerHeartbeat("other", "G", "T", "early", 6)));
  client.Ask(broker, HeartbeatRequest(ConsumerHeartbeat("me", "G", "T", "late", 3)));
  EXPECT_EQ(subscription(), "late");
  client.Ask(broker, HeartbeatRequest(ConsumerHeartbeat("other", "G", "T", "early", 6)));
  EXPECT_EQ(subscription(), "late");
  client.Ask(broker, HeartbeatRequest(ConsumerHeartbeat("third", "G", "T", "early", 4)));
  EXPECT_EQ(subscription(), "late");
}

// BROKER-33: while an application is rolled out, its old and new members want different topics.
SIM_TEST(Subscriptions, OfOneMemberOutlastTheHeartbeatsOfAnother) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  Send(client, broker, {});
  client.Ask(broker, HeartbeatRequest(ConsumerHeartbeat("early", "G", "T", "*", 5)));
  client.Ask(broker, HeartbeatRequest(ConsumerHeartbeat("late", "G", "T", "*", 6)));
  client.Ask(broker, HeartbeatRequest(ConsumerHeartbeat("new", "G", "U", "*", 7)));
  RemotingCommand pull = PullRequestOf({.with_subscription = false});
  pull.ext_fields.Set("subVersion", 6);
  EXPECT_EQ(client.CodeOf(broker, std::move(pull)), ResponseCode::kSuccess);
}

// BROKER-34.
SIM_TEST(Members, OfAGroupThatNobodyIsInAreAnError) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  const RemotingCommand answer = client.Ask(broker, MembersRequest("none"));
  EXPECT_EQ(answer.response_code(), ResponseCode::kSystemError);
  EXPECT_EQ(answer.remark, "no consumer for this group, none");
}

// BROKER-35.
SIM_TEST(Locks, BelongToOneClientUntilTheyRunOut) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  const auto request = [](RequestCode code, std::string_view who) {
    RemotingCommand lock = wire::MakeRequest(code);
    lock.body = Bytes::Copy(wire::ToJson(
        wire::LockBatchRequestBody{.client_id = std::string(who),
                                   .consumer_group = "G",
                                   .mq_set = {{"T", "broker-a", 0}, {"T", "broker-a", 1}}}));
    return lock;
  };
  const auto locked = [&](std::string_view who) {
    return wire::FromJson<wire::LockBatchResponseBody>(
               client.Ask(broker, request(RequestCode::kLockBatchMq, who)).body)
        ->lock_ok_mq_set.size();
  };
  EXPECT_EQ(locked("one"), 2U);
  EXPECT_EQ(locked("two"), 0U);
  ctx.SleepFor(seconds(40)).value();
  EXPECT_EQ(locked("one"), 2U);  // renewed
  ctx.SleepFor(seconds(40)).value();
  EXPECT_EQ(locked("two"), 0U);
  client.Ask(broker, request(RequestCode::kUnlockBatchMq, "two"));  // Not its own.
  EXPECT_EQ(locked("two"), 0U);
  client.Ask(broker, request(RequestCode::kUnlockBatchMq, "one"));
  EXPECT_EQ(locked("two"), 2U);
  ctx.SleepFor(seconds(61)).value();
  EXPECT_EQ(locked("one"), 2U);

  // A client that leaves at once returns locks whose grant follows a release that is not applied.
  std::optional<RemotingCommand> answers[3];
  client.AskAsync(broker, request(RequestCode::kUnlockBatchMq, "one"), answers[0]);
  client.AskAsync(broker, request(RequestCode::kLockBatchMq, "two"), answers[1]);
  client.AskAsync(broker, request(RequestCode::kUnlockBatchMq, "two"), answers[2]);
  ctx.SleepFor(seconds(1)).value();
  EXPECT_EQ(locked("three"), 2U);
}

// BROKER-36.
SIM_TEST(CheckClientConfig, JudgesSubscriptions) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  const auto check = [&](std::string_view type, std::string_view expression) {
    wire::CheckClientRequestBody body;
    body.subscription_data.emplace();
    body.subscription_data->expression_type = type;
    body.subscription_data->sub_string = expression;
    return client.Ask(broker, RawRequest(RequestCode::kCheckClientConfig, {}, wire::ToJson(body)));
  };
  EXPECT_EQ(check("TAG", "*").response_code(), ResponseCode::kSuccess);
  EXPECT_EQ(check("", "*").response_code(), ResponseCode::kSuccess);
  EXPECT_EQ(check("SQL92", "a > 5").response_code(), ResponseCode::kSuccess);
  const RemotingCommand wrong = check("SQL92", "a > ");
  EXPECT_EQ(wrong.response_code(), ResponseCode::kSubscriptionParseFailed);
  EXPECT_THAT(wrong.remark, testing::HasSubstr("at character 5"));
  EXPECT_EQ(check("XPATH", "//a").response_code(), ResponseCode::kSystemError);
  client.Ask(broker, ConfigRequest("enablePropertyFilter=false"));
  EXPECT_EQ(check("SQL92", "a > 5").response_code(), ResponseCode::kSystemError);
}

// BROKER-31: NewLife.RocketMQ names itself ClientId. It closes its connection only after a success,
// and sends heartbeats until then.
SIM_TEST(Members, MayLeaveWithoutTheirClientId) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  EXPECT_EQ(client.CodeOf(broker, RawRequest(RequestCode::kUnregisterClient,
                                             {{"ClientId", "me"}, {"ConsumerGroup", "G"}})),
            ResponseCode::kSuccess);
}

// BROKER-61.
SIM_TEST(Heartbeat, ThatIsNoneIsAnError) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  for (const auto* body : {"{", "[]", "\xff", "{\"clientID\":"}) {
    EXPECT_EQ(client.CodeOf(broker, RawRequest(RequestCode::kHeartBeat, {}, body)),
              ResponseCode::kSystemError)
        << body;
  }
}

}  // namespace
}  // namespace rmq::broker
