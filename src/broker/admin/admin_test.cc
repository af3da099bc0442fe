// What operators ask of topics, groups and offsets: BROKER-ADMIN-1 to BROKER-ADMIN-12.

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <set>

#include "broker/broker_for_test.h"
#include "wire/client_bodies.h"
#include "wire/message.h"
#include "wire/message_properties.h"
#include "wire/offset_bodies.h"
#include "wire/route_data.h"
#include "wire/stats_bodies.h"
#include "wire/subscription_group_config.h"
#include "wire/topic_config.h"

namespace rmq::broker {
namespace {

using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Key;
using testing::Not;
using testing::StartsWith;
using wire::RemotingCommand;
using wire::RequestCode;
using wire::ResponseCode;

constexpr std::string_view kGroupsFile = "/store/config/subscriptionGroup.json";

RemotingCommand TopicRequest(RequestCode code, std::string_view topic) {
  return RawRequest(code, {{"topic", std::string(topic)}});
}

RemotingCommand GroupRequest(const wire::SubscriptionGroupConfig& config) {
  return RawRequest(RequestCode::kUpdateAndCreateSubscriptionGroup, {}, wire::ToJson(config));
}

wire::TopicConfig TopicOf(TestClient& client, const TestBroker& broker, std::string_view topic) {
  return wire::FromJson<wire::TopicConfig>(
             client.TextOf(broker, TopicRequest(RequestCode::kGetTopicConfig, topic)))
      .value();
}

wire::DataVersion TopicVersion(TestClient& client, const TestBroker& broker) {
  return wire::FromJson<wire::TopicConfigSerializeWrapper>(
             client.TextOf(broker, wire::MakeRequest(RequestCode::kGetAllTopicConfig)))
      ->data_version;
}

// --- topics ---

// BROKER-ADMIN-1, BROKER-ADMIN-2.
SIM_TEST(TopicAdmin, ATopicIsDurableWhenItIsAnswered) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  RemotingCommand request = CreateTopicRequest("T", 3, wire::kPermRead);
  request.ext_fields.Set("order", true);
  request.ext_fields.Set("topicSysFlag", 1);
  request.ext_fields.Set("topicFilterType", "MULTI_TAG");
  EXPECT_EQ(client.CodeOf(broker, std::move(request)), ResponseCode::kSuccess);
  EXPECT_THAT(broker.disk().ReadDurableFile(kTopicsFile).value(), HasSubstr("\"T\""));
  const wire::TopicConfig topic = TopicOf(client, broker, "T");
  EXPECT_EQ(topic.read_queue_nums, 3);
  EXPECT_EQ(topic.write_queue_nums, 3);
  EXPECT_EQ(topic.perm, wire::kPermRead);
  EXPECT_TRUE(topic.order);
  EXPECT_EQ(topic.topic_sys_flag, 1);
  EXPECT_EQ(topic.topic_filter_type, wire::TopicFilterType::kMultiTag);
}

// BROKER-ADMIN-1: what could not be stored is not confirmed.
SIM_TEST(TopicAdmin, SaysSoWhenATopicCannotBeStored) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  broker.disk().SetReadOnly(true);
  EXPECT_EQ(client.CodeOf(broker, CreateTopicRequest("T")), ResponseCode::kSystemError);
  broker.disk().SetReadOnly(false);
  EXPECT_EQ(client.CodeOf(broker, RawRequest(RequestCode::kGetTopicConfig, {{"topic", "T"}})),
            ResponseCode::kTopicNotExist);
  EXPECT_EQ(client.CodeOf(broker, CreateTopicRequest("T")), ResponseCode::kSuccess);
  EXPECT_THAT(broker.disk().ReadDurableFile(kTopicsFile).value(), HasSubstr("\"T\""));
}

// BROKER-ADMIN-1: nor is it when somebody asks for the same again.
SIM_TEST(TopicAdmin, SaysSoAgainWhenATopicIsAskedForTwice) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  broker.disk().SetReadOnly(true);
  EXPECT_EQ(client.CodeOf(broker, CreateTopicRequest("T")), ResponseCode::kSystemError);
  EXPECT_EQ(client.CodeOf(broker, CreateTopicRequest("T")), ResponseCode::kSystemError);
}

// BROKER-ADMIN-2.
SIM_TEST(TopicAdmin, RefusesTopicsThatCannotBe) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  const wire::DataVersion before = TopicVersion(client, broker);
  for (const auto* topic : {"", "../x", "TBW102", "c", "broker-a", "c_REPLY_TOPIC", "rmq_sys_x"}) {
    EXPECT_EQ(client.CodeOf(broker, CreateTopicRequest(topic)), ResponseCode::kInvalidParameter)
        << topic;
  }
  for (const int32_t queues : {-1, INT32_MIN, 100'001, INT32_MAX}) {
    EXPECT_EQ(client.CodeOf(broker, CreateTopicRequest("T", queues)),
              ResponseCode::kInvalidParameter)
        << queues;
  }
  EXPECT_EQ(client.CodeOf(broker, CreateTopicRequest("T", 1, -1)), ResponseCode::kInvalidParameter);
  RemotingCommand unwritable = CreateTopicRequest("T", 1);
  unwritable.ext_fields.Set("writeQueueNums", -1);
  EXPECT_EQ(client.CodeOf(broker, std::move(unwritable)), ResponseCode::kInvalidParameter);
  EXPECT_EQ(TopicVersion(client, broker), before);
}

// BROKER-ADMIN-2: NameServers need not hear of it.
SIM_TEST(TopicAdmin, ATopicThatIsAsItWasKeepsItsVersion) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  client.Ask(broker, CreateTopicRequest("T"));
  const wire::DataVersion before = TopicVersion(client, broker);
  EXPECT_EQ(client.CodeOf(broker, CreateTopicRequest("T")), ResponseCode::kSuccess);
  EXPECT_EQ(TopicVersion(client, broker), before);
  client.Ask(broker, CreateTopicRequest("T", 5));
  EXPECT_GT(TopicVersion(client, broker), before);
}

// As operators make a topic smaller: first nobody writes to a queue any more, then nobody reads it.
SIM_TEST(TopicAdmin, AQueueThatIsNoLongerWrittenCanStillBeRead) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  MakeGroup(client, broker, "G");
  RemotingCommand request = CreateTopicRequest("T", 4);
  request.ext_fields.Set("writeQueueNums", 1);
  EXPECT_EQ(client.CodeOf(broker, std::move(request)), ResponseCode::kSuccess);
  EXPECT_EQ(TopicOf(client, broker, "T").read_queue_nums, 4);
  EXPECT_EQ(TopicOf(client, broker, "T").write_queue_nums, 1);
  // BROKER-4: a producer may not have heard of it yet.
  EXPECT_EQ(Send(client, broker, {.queue_id = 3}), 0);
  EXPECT_EQ(client.CodeOf(broker, PullRequestOf({.queue_id = 3})), ResponseCode::kSuccess);
  EXPECT_EQ(client.CodeOf(broker, CommitRequest("G", "T", 3, 1)), ResponseCode::kSuccess);
  EXPECT_EQ(client.CodeOf(broker, CommitRequest("G", "T", 2, 0)), ResponseCode::kSuccess);
  const auto stats = wire::FromJson<wire::TopicStatsTable>(
      client.TextOf(broker, TopicRequest(RequestCode::kGetTopicStatsInfo, "T")));
  EXPECT_EQ(stats->offset_table.size(), 4U);
  const auto consumed = wire::FromJson<wire::ConsumeStats>(client.TextOf(
      broker, RawRequest(RequestCode::kGetConsumeStats, {{"consumerGroup", "G"}, {"topic", "T"}})));
  EXPECT_EQ(consumed->offset_table.size(), 4U);
}

// BROKER-10: and the other way round, before a larger topic is read.
SIM_TEST(TopicAdmin, AQueueThatIsNotReadYetCanBeWritten) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  MakeGroup(client, broker, "G");
  RemotingCommand request = CreateTopicRequest("T", 4);
  request.ext_fields.Set("readQueueNums", 1);
  client.Ask(broker, std::move(request));
  EXPECT_EQ(Send(client, broker, {.queue_id = 3}), 0);
  EXPECT_EQ(client.CodeOf(broker, PullRequestOf({.queue_id = 3})), ResponseCode::kInvalidParameter);
  EXPECT_EQ(client.CodeOf(broker, CommitRequest("G", "T", 2, 0)), ResponseCode::kSuccess);
}

// BROKER-ADMIN-1: of each change, with nothing after it that could store it along.
SIM_TEST(Admin, WhatIsAnsweredSurvivesAPowerCut) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"flushDiskType", "SYNC_FLUSH"}}));
  MakeGroup(client, broker, "G");
  const auto change = [&](RemotingCommand request) {
    EXPECT_EQ(client.CodeOf(broker, std::move(request)), ResponseCode::kSuccess);
    broker.Kill();
    broker.disk().CutPowerLosingEverythingPending();
    client.Disconnect(broker);
    ASSERT_TRUE(broker.StartAndWait(ctx));
  };
  const auto topic = [&] {
    return client.CodeOf(broker, TopicRequest(RequestCode::kGetTopicConfig, "T"));
  };
  const auto group = [&] {
    return client.CodeOf(broker,
                         RawRequest(RequestCode::kGetSubscriptionGroupConfig, {{"group", "G"}}));
  };
  wire::CreateTopicListRequestBody topics;
  topics.topic_config_list.push_back({.topic_name = "T"});
  change(RawRequest(RequestCode::kUpdateAndCreateTopicList, {}, wire::ToJson(topics)));
  EXPECT_EQ(topic(), ResponseCode::kSuccess);

  wire::SubscriptionGroupList groups;
  groups.group_config_list.push_back({.group_name = "G"});
  change(RawRequest(RequestCode::kUpdateAndCreateSubscriptionGroupList, {}, wire::ToJson(groups)));
  EXPECT_EQ(group(), ResponseCode::kSuccess);

  EXPECT_EQ(Send(client, broker, {}), 0);
  client.Ask(broker, CommitRequest("G", "T", 0, 1));
  ctx.SleepFor(seconds(10)).value();  // Commits are stored now and then.
  change(RawRequest(RequestCode::kCloneGroupOffset,
                    {{"srcGroup", "G"}, {"destGroup", "H"}, {"topic", ""}}));
  EXPECT_EQ(Committed(client, broker, "H", "T", 0), 1);

  change(RawRequest(RequestCode::kDeleteSubscriptionGroup,
                    {{"groupName", "G"}, {"cleanOffset", "true"}}));
  EXPECT_EQ(group(), ResponseCode::kSubscriptionGroupNotExist);
  EXPECT_EQ(Committed(client, broker, "G", "T", 0), 0);

  change(TopicRequest(RequestCode::kDeleteTopicInBroker, "T"));
  EXPECT_EQ(topic(), ResponseCode::kTopicNotExist);
}

// BROKER-ADMIN-3.
SIM_TEST(TopicAdmin, ChangesAttributesOneByOne) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  const auto change = [&](std::string_view text) {
    return client.CodeOf(broker, CreateTopicWith("T", text));
  };
  EXPECT_EQ(change("+message.type=NORMAL,+reserve.time=5"), ResponseCode::kSuccess);
  EXPECT_EQ(change("-reserve.time,+cleanup.policy=DELETE"), ResponseCode::kSuccess);
  EXPECT_THAT(
      TopicOf(client, broker, "T").attributes,
      ElementsAre(std::pair("cleanup.policy", "DELETE"), std::pair("message.type", "NORMAL")));
  for (const auto* wrong :
       {"message.type=FIFO", "+message.type", "+=b", "-", "+", "+message.type=FIFO,,",
        "+message.type=FOO", "+foo=bar", "-reserve.time", "+reserve.time=soon"}) {
    EXPECT_EQ(change(wrong), ResponseCode::kSystemError) << wrong;
  }
  EXPECT_EQ(client.Ask(broker, CreateTopicWith("T", "+foo=bar")).remark, "unsupported key: foo");
  EXPECT_EQ(TopicOf(client, broker, "T").attributes.size(), 2U);
}

// BROKER-ADMIN-2.
SIM_TEST(TopicAdmin, RefusesMessageTypesThatItDoesNotHave) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  const auto type = [&](std::string_view name) {
    return client.CodeOf(broker, CreateTopicWith("T", fmt::format("+message.type={}", name)));
  };
  EXPECT_EQ(type("MIXED"), ResponseCode::kInvalidParameter);
  EXPECT_EQ(type("LITE"), ResponseCode::kSuccess);
  EXPECT_EQ(type("PRIORITY"), ResponseCode::kSuccess);
  client.Ask(broker, ConfigRequest("enableMixedMessageType=true\n"));
  EXPECT_EQ(type("MIXED"), ResponseCode::kSuccess);
}

// BROKER-ADMIN-4: all or none.
SIM_TEST(TopicAdmin, TakesAListOfTopics) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  const auto list = [&](std::vector<std::string> names) {
    wire::CreateTopicListRequestBody body;
    for (const std::string& name : names) body.topic_config_list.push_back({.topic_name = name});
    return client.CodeOf(
        broker, RawRequest(RequestCode::kUpdateAndCreateTopicList, {}, wire::ToJson(body)));
  };
  EXPECT_EQ(list({"T", "TBW102"}), ResponseCode::kInvalidParameter);
  EXPECT_EQ(client.CodeOf(broker, TopicRequest(RequestCode::kGetTopicConfig, "T")),
            ResponseCode::kTopicNotExist);
  EXPECT_EQ(list({"T", "U"}), ResponseCode::kSuccess);
  EXPECT_EQ(TopicOf(client, broker, "U").write_queue_nums, 16);
}

// BROKER-ADMIN-3: mqadmin updateTopicList sends attributes as changes, too.
SIM_TEST(TopicAdmin, ChangesTheAttributesOfAListOfTopics) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  const auto change = [&](std::map<std::string, std::string> attributes) {
    wire::CreateTopicListRequestBody body;
    body.topic_config_list.push_back({.attributes = std::move(attributes), .topic_name = "T"});
    EXPECT_EQ(client.CodeOf(broker, RawRequest(RequestCode::kUpdateAndCreateTopicList, {},
                                               wire::ToJson(body))),
              ResponseCode::kSuccess);
    return TopicOf(client, broker, "T").attributes;
  };
  using Attributes = std::map<std::string, std::string>;
  EXPECT_EQ(change({{"+message.type", "FIFO"}, {"+reserve.time", "1"}}),
            (Attributes{{"message.type", "FIFO"}, {"reserve.time", "1"}}));
  EXPECT_EQ(change({{"-reserve.time", ""}}), (Attributes{{"message.type", "FIFO"}}));
}

// BROKER-ADMIN-5.
SIM_TEST(TopicAdmin, ForgetsADeletedTopicWithItsQueuesAndOffsets) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  MakeGroup(client, broker, "G");
  for (int i = 0; i < 3; ++i) Send(client, broker, {});
  client.Ask(broker, CommitRequest("G", "T", 0, 2));
  EXPECT_EQ(client.CodeOf(broker, TopicRequest(RequestCode::kDeleteTopicInBroker, "T")),
            ResponseCode::kSuccess);
  EXPECT_EQ(client.CodeOf(broker, PullRequestOf({})), ResponseCode::kTopicNotExist);
  EXPECT_EQ(client.CodeOf(broker, CommittedRequest("G", "T", 0, /*zero_if_not_found=*/false)),
            ResponseCode::kQueryNotFound);
  broker.Kill();
  ASSERT_TRUE(broker.StartAndWait(ctx));
  EXPECT_EQ(client.CodeOf(broker, TopicRequest(RequestCode::kGetTopicConfig, "T")),
            ResponseCode::kTopicNotExist);
  EXPECT_EQ(Send(client, broker, {}), 0);
  EXPECT_EQ(Committed(client, broker, "G", "T", 0), 0);
  EXPECT_EQ(client.CodeOf(broker, TopicRequest(RequestCode::kDeleteTopicInBroker, "none")),
            ResponseCode::kSuccess);
  for (const auto* topic : {"", "TBW102", "broker-a"}) {
    EXPECT_EQ(client.CodeOf(broker, TopicRequest(RequestCode::kDeleteTopicInBroker, topic)),
              ResponseCode::kInvalidParameter);
  }
}

// BROKER-ADMIN-5: who has read the old one would skip what the new one has by now.
SIM_TEST(TopicAdmin, SendsReadersOfADeletedTopicToTheBeginOfTheNextOne) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  for (const bool restarted : {false, true}) {
    for (int i = 0; i < 3; ++i) Send(client, broker, {});
    EXPECT_EQ(client.CodeOf(broker, PullRequestOf({})), ResponseCode::kSuccess);
    client.Ask(broker, TopicRequest(RequestCode::kDeleteTopicInBroker, "T"));
    ASSERT_TRUE(ctx.SleepFor(hours(1)).has_value());
    if (restarted) {
      ASSERT_TRUE(broker.StopAndWait(ctx));
      ASSERT_TRUE(broker.StartAndWait(ctx));
    }
    for (int i = 0; i < 5; ++i) EXPECT_EQ(Send(client, broker, {}), i);
    const RemotingCommand back = client.Ask(broker, PullRequestOf({.offset = 3}));
    EXPECT_EQ(back.response_code(), ResponseCode::kPullOffsetMoved);
    EXPECT_EQ(Number(back, "nextBeginOffset"), 0);
    client.Ask(broker, TopicRequest(RequestCode::kDeleteTopicInBroker, "T"));
  }
}

// A topic T with five messages, after one with three that was deleted.
void MakeTopicAgain(TestClient& client, const TestBroker& broker) {
  for (int i = 0; i < 3; ++i) Send(client, broker, {});
  client.Ask(broker, TopicRequest(RequestCode::kDeleteTopicInBroker, "T"));
  for (int i = 0; i < 5; ++i) ASSERT_EQ(Send(client, broker, {}), i);
}

// BROKER-ADMIN-5: within ten minutes, and over the same connection.
SIM_TEST(TopicAdmin, SendsReadersToTheBeginAgainAfterASecondDeletion) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  for (int deletions = 0; deletions < 2; ++deletions) {
    MakeTopicAgain(client, broker);
    const RemotingCommand back = client.Ask(broker, PullRequestOf({.offset = 3}));
    EXPECT_EQ(back.response_code(), ResponseCode::kPullOffsetMoved) << deletions;
    EXPECT_EQ(client.CodeOf(broker, PullRequestOf({})), ResponseCode::kSuccess);
    client.Ask(broker, TopicRequest(RequestCode::kDeleteTopicInBroker, "T"));
  }
}

// BROKER-ADMIN-5, BROKER-132.
SIM_TEST(TopicAdmin, SendsReadersToTheBeginAfterARestartUntilTheyHaveHadTheirTime) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  MakeTopicAgain(client, broker);
  ASSERT_TRUE(broker.StopAndWait(ctx) && broker.StartAndWait(ctx));
  EXPECT_EQ(client.CodeOf(broker, PullRequestOf({.offset = 3})), ResponseCode::kPullOffsetMoved);
  ctx.SleepFor(minutes(11)).value();
  ASSERT_TRUE(broker.StopAndWait(ctx) && broker.StartAndWait(ctx));
  EXPECT_EQ(client.CodeOf(broker, PullRequestOf({.offset = 3})), ResponseCode::kSuccess);
}

// BROKER-55: a new group that wants the newest messages alone.
SIM_TEST(TopicAdmin, SendsNobodyToTheBeginTenMinutesAfterATopicWasReadAgain) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  MakeTopicAgain(client, broker);
  EXPECT_EQ(client.CodeOf(broker, PullRequestOf({})), ResponseCode::kSuccess);
  ctx.SleepFor(minutes(11)).value();
  EXPECT_EQ(client.CodeOf(broker, PullRequestOf({.group = "new", .offset = 4})),
            ResponseCode::kSuccess);
}

// BROKER-ADMIN-5: a send has made the topic again before the old queues were gone.
SIM_TEST(TopicAdmin, ForgetsWhatIsCommittedWhileATopicIsDeleted) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  MakeGroup(client, broker, "G");
  for (int i = 0; i < 3; ++i) Send(client, broker, {});
  broker.disk().StallFor(milliseconds(500));
  std::optional<RemotingCommand> deleted;
  client.AskAsync(broker, TopicRequest(RequestCode::kDeleteTopicInBroker, "T"), deleted);
  std::optional<RemotingCommand> sent;
  ctx.SleepFor(milliseconds(10)).value();
  client.AskAsync(broker, SendRequest({}), sent);
  EXPECT_EQ(client.CodeOf(broker, PullRequestOf({})), ResponseCode::kSuccess);
  EXPECT_EQ(client.CodeOf(broker, CommitRequest("G", "T", 0, 3)), ResponseCode::kSuccess);
  EXPECT_EQ(Committed(client, broker, "G", "T", 0), 3);
  EXPECT_FALSE(deleted.has_value());
  ctx.SleepFor(seconds(5)).value();
  ASSERT_TRUE(deleted.has_value());
  EXPECT_EQ(Committed(client, broker, "G", "T", 0), 0);
}

// BROKER-ADMIN-6: as Java's clients of 5.4 do it, who don't ask for the last one alone.
SIM_TEST(TopicAdmin, ListsTopicsAndGroupsInParts) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"splitMetadataSize", "4"}}));
  for (int i = 0; i < 5; ++i) {
    client.Ask(broker, CreateTopicRequest(fmt::format("T{}", i)));
    client.Ask(broker, HeartbeatRequest(ConsumerHeartbeat("me", fmt::format("G{}", i), "T0")));
  }
  const auto in_parts = [&](RequestCode code, const std::string& what, const std::string& limit,
                            auto table_of) {
    std::set<std::string> names;
    std::string version;
    for (int64_t total = 1, seq = 0; seq == 0 || seq < total - 1;) {
      const RemotingCommand part =
          client.Ask(broker, RawRequest(code, {{what + "Seq", fmt::to_string(seq)},
                                               {fmt::format("max{}Num", limit), "5000"},
                                               {"dataVersion", version}}));
      total = Number(part, fmt::format("total{}Num", limit));
      const auto body = table_of(part.body);
      EXPECT_LE(body.second.size(), 5U);
      if (body.second.empty()) break;
      version = wire::ToJson(body.first);
      names.insert(body.second.begin(), body.second.end());
      seq += static_cast<int64_t>(body.second.size());
    }
    return names;
  };
  const auto topics_of = [](const Bytes& text) {
    const auto body = wire::FromJson<wire::TopicConfigSerializeWrapper>(text).value();
    std::set<std::string> names;
    for (const auto& [name, topic] : body.topic_config_table) names.insert(name);
    return std::pair(body.data_version, names);
  };
  const auto groups_of = [](const Bytes& text) {
    const auto body = wire::FromJson<wire::SubscriptionGroupWrapper>(text).value();
    std::set<std::string> names;
    for (const auto& [name, group] : body.subscription_group_table) names.insert(name);
    return std::pair(body.data_version, names);
  };
  const auto all = [&](RequestCode code) {
    return client.Ask(broker, wire::MakeRequest(code)).body;
  };
  EXPECT_EQ(in_parts(RequestCode::kGetAllTopicConfig, "topic", "Topic", topics_of),
            topics_of(all(RequestCode::kGetAllTopicConfig)).second);
  EXPECT_EQ(in_parts(RequestCode::kGetAllSubscriptionGroupConfig, "group", "Group", groups_of),
            groups_of(all(RequestCode::kGetAllSubscriptionGroupConfig)).second);
  // What has changed since the first part is asked for anew.
  const RemotingCommand again = client.Ask(
      broker, RawRequest(RequestCode::kGetAllTopicConfig,
                         {{"topicSeq", "4"}, {"dataVersion", wire::ToJson(wire::DataVersion{})}}));
  EXPECT_THAT(topics_of(again.body).second, Contains("%RETRY%G0"));  // The first of all.
}

// CONFIG-FILE-3.
SIM_TEST(TopicAdmin, HasTheTopicForTracesThatTheConfigurationNames) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  const KeyValues keys = {{"autoCreateTopicEnable", "false"}, {"msgTraceTopicName", "own-traces"}};
  const auto code = [&] { return client.CodeOf(broker, SendRequest({.topic = "own-traces"})); };
  ASSERT_TRUE(broker.StartAndWait(ctx, keys));
  EXPECT_EQ(code(), ResponseCode::kTopicNotExist);
  ASSERT_TRUE(broker.StopAndWait(ctx));
  client.Disconnect(broker);
  KeyValues with_traces = keys;
  with_traces.emplace_back("traceTopicEnable", "true");
  ASSERT_TRUE(broker.StartAndWait(ctx, with_traces));
  EXPECT_EQ(code(), ResponseCode::kSuccess);
}

// BROKER-ADMIN-6.
SIM_TEST(TopicAdmin, ListsTopicsAndCountsThem) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  client.Ask(broker, CreateTopicRequest("T", 2));
  Send(client, broker, {});
  RemotingCommand all = client.Ask(broker, wire::MakeRequest(RequestCode::kGetAllTopicConfig));
  const auto table =
      wire::FromJson<wire::TopicConfigSerializeWrapper>(all.body)->topic_config_table;
  EXPECT_THAT(table, Contains(Key("T")));
  EXPECT_EQ(Number(all, "totalTopicNum"), static_cast<int64_t>(table.size()));
  const auto system = wire::FromJson<wire::TopicList>(
      client.TextOf(broker, wire::MakeRequest(RequestCode::kGetSystemTopicListFromBroker)));
  EXPECT_THAT(system->topic_list, Contains("TBW102"));
  EXPECT_THAT(system->topic_list, Not(Contains("T")));

  const auto stats = wire::FromJson<wire::TopicStatsTable>(
      client.TextOf(broker, TopicRequest(RequestCode::kGetTopicStatsInfo, "T")));
  ASSERT_EQ(stats->offset_table.size(), 2U);
  const wire::TopicOffset& first = stats->offset_table.at({"T", "broker-a", 0});
  EXPECT_EQ(first.max_offset, 1);
  EXPECT_GT(first.last_update_timestamp, 0);
  EXPECT_EQ(stats->offset_table.at({"T", "broker-a", 1}).last_update_timestamp, 0);
  for (const auto code : {RequestCode::kGetTopicStatsInfo, RequestCode::kGetTopicConfig}) {
    EXPECT_EQ(client.CodeOf(broker, TopicRequest(code, "none")), ResponseCode::kTopicNotExist);
  }
}

// --- groups ---

// BROKER-ADMIN-7.
SIM_TEST(GroupAdmin, MakesChangesListsAndDeletesGroups) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  MakeGroup(client, broker, "G");
  wire::SubscriptionGroupConfig config;
  config.group_name = "G";
  config.retry_max_times = 3;
  EXPECT_EQ(client.CodeOf(broker, GroupRequest(config)), ResponseCode::kSuccess);
  EXPECT_THAT(broker.disk().ReadDurableFile(kGroupsFile).value(), HasSubstr("\"G\""));
  const auto read = [&] {
    return client.Ask(broker,
                      RawRequest(RequestCode::kGetSubscriptionGroupConfig, {{"group", "G"}}));
  };
  EXPECT_EQ(wire::FromJson<wire::SubscriptionGroupConfig>(read().body), config);
  const RemotingCommand all =
      client.Ask(broker, wire::MakeRequest(RequestCode::kGetAllSubscriptionGroupConfig));
  const auto table =
      wire::FromJson<wire::SubscriptionGroupWrapper>(all.body)->subscription_group_table;
  EXPECT_THAT(table, Contains(Key("G")));
  EXPECT_EQ(Number(all, "totalGroupNum"), static_cast<int64_t>(table.size()));

  wire::SubscriptionGroupList list;
  list.group_config_list = {config, config};
  list.group_config_list[1].group_name = "H";
  EXPECT_EQ(client.CodeOf(broker, RawRequest(RequestCode::kUpdateAndCreateSubscriptionGroupList, {},
                                             wire::ToJson(list))),
            ResponseCode::kSuccess);
  Send(client, broker, {});
  client.Ask(broker, CommitRequest("G", "T", 0, 1));
  const auto remove = [&](std::string clean) {
    return client.CodeOf(broker, RawRequest(RequestCode::kDeleteSubscriptionGroup,
                                            {{"groupName", "G"}, {"cleanOffset", clean}}));
  };
  EXPECT_EQ(remove("false"), ResponseCode::kSuccess);
  EXPECT_EQ(read().response_code(), ResponseCode::kSubscriptionGroupNotExist);
  EXPECT_EQ(Committed(client, broker, "G", "T", 0), 1);
  EXPECT_EQ(remove("true"), ResponseCode::kSuccess);
  EXPECT_EQ(Committed(client, broker, "G", "T", 0), 0);
}

// BROKER-ADMIN-7.
SIM_TEST(GroupAdmin, RefusesGroupsThatCannotBe) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  wire::SubscriptionGroupConfig config;
  for (const auto* name : {"", "a b", "../x"}) {
    config.group_name = name;
    EXPECT_EQ(client.CodeOf(broker, GroupRequest(config)), ResponseCode::kInvalidParameter);
  }
  config.group_name = "G";
  for (const int32_t queues : {-1, 100'001, INT32_MAX}) {
    config.retry_queue_nums = queues;
    EXPECT_EQ(client.CodeOf(broker, GroupRequest(config)), ResponseCode::kInvalidParameter);
  }
  EXPECT_EQ(
      client.CodeOf(broker, RawRequest(RequestCode::kUpdateAndCreateSubscriptionGroup, {}, "{")),
      ResponseCode::kSystemError);
  EXPECT_EQ(
      client.CodeOf(broker, RawRequest(RequestCode::kUpdateAndCreateSubscriptionGroup, {}, "")),
      ResponseCode::kSuccess);
}

// BROKER-ADMIN-7: as mqadmin updateSubGroup --attributes sends them.
SIM_TEST(GroupAdmin, ChangesTheAttributesThatAGroupHas) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  const auto change = [&](std::map<std::string, std::string> attributes) {
    wire::SubscriptionGroupConfig config;
    config.group_name = "G";
    config.attributes = std::move(attributes);
    return client.CodeOf(broker, GroupRequest(config));
  };
  const auto attributes = [&] {
    return wire::FromJson<wire::SubscriptionGroupConfig>(
               client.TextOf(
                   broker, RawRequest(RequestCode::kGetSubscriptionGroupConfig, {{"group", "G"}})))
        ->attributes;
  };
  using Attributes = std::map<std::string, std::string>;
  EXPECT_EQ(change({{"+priority.factor", "3"}, {"+lite.bind.topic", "T"}}), ResponseCode::kSuccess);
  EXPECT_EQ(change({}), ResponseCode::kSuccess);
  EXPECT_EQ(attributes(), (Attributes{{"lite.bind.topic", "T"}, {"priority.factor", "3"}}));
  EXPECT_EQ(change({{"-lite.bind.topic", ""}}), ResponseCode::kSuccess);
  for (const Attributes& wrong : std::vector<Attributes>{
           {{"priority.factor", "4"}}, {{"+priority.factor", "x"}}, {{"+unknown", "1"}}}) {
    EXPECT_EQ(change(wrong), ResponseCode::kSystemError);
  }
  EXPECT_EQ(attributes(), (Attributes{{"priority.factor", "3"}}));
}

// BROKER-ADMIN-8.
SIM_TEST(GroupAdmin, ShowsWhoIsConnected) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  wire::HeartbeatData heartbeat = ConsumerHeartbeat("me", "G", "T", "red");
  heartbeat.producer_data_set.push_back({.group_name = "P"});
  client.Ask(broker, HeartbeatRequest(heartbeat));
  const auto consumers = wire::FromJson<wire::ConsumerConnection>(client.TextOf(
      broker, RawRequest(RequestCode::kGetConsumerConnectionList, {{"consumerGroup", "G"}})));
  ASSERT_EQ(consumers->connection_set.size(), 1U);
  EXPECT_EQ(consumers->connection_set[0].client_id, "me");
  EXPECT_EQ(consumers->connection_set[0].language, wire::LanguageCode::kCpp);
  EXPECT_EQ(consumers->subscription_table.at("T").sub_string, "red");
  const auto producers = wire::FromJson<wire::ProducerConnection>(client.TextOf(
      broker, RawRequest(RequestCode::kGetProducerConnectionList, {{"producerGroup", "P"}})));
  ASSERT_EQ(producers->connection_set.size(), 1U);
  const auto all = wire::FromJson<wire::ProducerTableInfo>(
      client.TextOf(broker, wire::MakeRequest(RequestCode::kGetAllProducerInfo)));
  EXPECT_THAT(all->data, Contains(Key("P")));
  EXPECT_EQ(client.CodeOf(broker, RawRequest(RequestCode::kGetConsumerConnectionList,
                                             {{"consumerGroup", "none"}})),
            ResponseCode::kConsumerNotOnline);
  EXPECT_EQ(client.CodeOf(broker, RawRequest(RequestCode::kGetProducerConnectionList,
                                             {{"producerGroup", "none"}})),
            ResponseCode::kSystemError);
  client.Ask(broker, RawRequest(RequestCode::kUnregisterClient,
                                {{"clientID", "me"}, {"producerGroup", "P"}}));
  EXPECT_EQ(client.CodeOf(broker, RawRequest(RequestCode::kGetProducerConnectionList,
                                             {{"producerGroup", "P"}})),
            ResponseCode::kSystemError);
}

// BROKER-ADMIN-8.
SIM_TEST(GroupAdmin, ShowsHowAGroupConsumes) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  wire::HeartbeatData heartbeat = ConsumerHeartbeat("me", "G", "T");
  heartbeat.consumer_data_set[0].consume_type = wire::ConsumeType::kActively;
  heartbeat.consumer_data_set[0].message_model = wire::MessageModel::kBroadcasting;
  heartbeat.consumer_data_set[0].consume_from_where = wire::ConsumeFromWhere::kFirstOffset;
  heartbeat.producer_data_set.push_back({.group_name = "P"});
  client.Ask(broker, HeartbeatRequest(heartbeat));
  const auto group = wire::FromJson<wire::ConsumerConnection>(client.TextOf(
      broker, RawRequest(RequestCode::kGetConsumerConnectionList, {{"consumerGroup", "G"}})));
  EXPECT_EQ(group->consume_type, wire::ConsumeType::kActively);
  EXPECT_EQ(group->message_model, wire::MessageModel::kBroadcasting);
  EXPECT_EQ(group->consume_from_where, wire::ConsumeFromWhere::kFirstOffset);
  EXPECT_THAT(group->connection_set.at(0).client_addr,
              StartsWith(sim.test_machine().ip().ToString() + ":"));
  EXPECT_EQ(group->connection_set.at(0).version, wire::kOurVersion);

  ctx.SleepFor(seconds(20)).value();
  const auto producers = wire::FromJson<wire::ProducerTableInfo>(
      client.TextOf(broker, wire::MakeRequest(RequestCode::kGetAllProducerInfo)));
  const int64_t silent =
      sim.runtime().clock().WallNow().ms - producers->data.at("P").at(0).last_update_timestamp;
  EXPECT_NEAR(static_cast<double>(silent), 20'000, 100);
}

// BROKER-ADMIN-9: messages come each ten seconds, and the group has had two of three.
SIM_TEST(GroupAdmin, TellsTheTimesOfWhatAGroupHasConsumed) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  MakeGroup(client, broker, "G");
  for (int i = 0; i < 3; ++i) {
    Send(client, broker, {});
    ctx.SleepFor(seconds(10)).value();
  }
  client.Ask(broker, CommitRequest("G", "T", 0, 2));
  const auto stats = wire::FromJson<wire::ConsumeStats>(
      client.TextOf(broker, RawRequest(RequestCode::kGetConsumeStats, {{"consumerGroup", "G"}})));
  const auto topic = wire::FromJson<wire::TopicStatsTable>(
      client.TextOf(broker, TopicRequest(RequestCode::kGetTopicStatsInfo, "T")));
  const auto spans = wire::FromJson<wire::QueryConsumeTimeSpanBody>(client.TextOf(
      broker, RawRequest(RequestCode::kQueryConsumeTimeSpan, {{"topic", "T"}, {"group", "G"}})));
  const wire::QueueTimeSpan& span = spans->consume_time_span_set.at(0);
  const auto seconds_after_first = [&](int64_t time) {
    return (time - span.min_time_stamp + 500) / 1000;
  };
  EXPECT_EQ(seconds_after_first(span.consume_time_stamp), 10);
  EXPECT_EQ(seconds_after_first(span.max_time_stamp), 20);
  EXPECT_EQ((span.delay_time + 500) / 1000, 10);
  const MessageQueue queue{"T", "broker-a", 0};
  EXPECT_EQ(seconds_after_first(stats->offset_table.at(queue).last_timestamp), 10);
  EXPECT_EQ(seconds_after_first(topic->offset_table.at(queue).last_update_timestamp), 20);
  // Who is through with everything is not behind.
  client.Ask(broker, CommitRequest("G", "T", 0, 3));
  const auto done = wire::FromJson<wire::QueryConsumeTimeSpanBody>(client.TextOf(
      broker, RawRequest(RequestCode::kQueryConsumeTimeSpan, {{"topic", "T"}, {"group", "G"}})));
  EXPECT_EQ(done->consume_time_span_set.at(0).delay_time, 0);
}

// BROKER-ADMIN-9: what is under way to the members, and how fast they are.
SIM_TEST(GroupAdmin, CountsWhatAGroupIsGiven) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  MakeGroup(client, broker, "G");
  for (int i = 0; i < 32; ++i) Send(client, broker, {});
  client.Ask(broker, CommitRequest("G", "T", 0, 2));
  EXPECT_THAT(BodiesOf(client.Ask(broker, PullRequestOf({.offset = 2, .count = 30}))),
              testing::SizeIs(30));
  const auto stats = [&] {
    return wire::FromJson<wire::ConsumeStats>(
               client.TextOf(broker,
                             RawRequest(RequestCode::kGetConsumeStats, {{"consumerGroup", "G"}})))
        .value();
  };
  ctx.SleepFor(seconds(30)).value();
  EXPECT_DOUBLE_EQ(stats().consume_tps, 0.5);
  EXPECT_EQ(stats().offset_table.at({"T", "broker-a", 0}).pull_offset, 32);
  EXPECT_EQ(stats().offset_table.at({"T", "broker-a", 0}).consumer_offset, 2);
  ctx.SleepFor(minutes(1)).value();
  EXPECT_EQ(stats().consume_tps, 0);
}

// BROKER-ADMIN-9: a member that is sent on has nothing under way.
SIM_TEST(GroupAdmin, CountsNothingUnderWayInFrontOfWhatIsConsumed) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  MakeGroup(client, broker, "G");
  for (int i = 0; i < 5; ++i) Send(client, broker, {});
  client.Ask(broker, PullRequestOf({.offset = 0, .count = 1}));
  client.Ask(broker, CommitRequest("G", "T", 0, 5));
  const auto offsets = wire::FromJson<wire::ConsumeStats>(
                           client.TextOf(broker, RawRequest(RequestCode::kGetConsumeStats,
                                                            {{"consumerGroup", "G"}})))
                           ->offset_table.at({"T", "broker-a", 0});
  EXPECT_EQ(offsets.pull_offset, 5);
}

// BROKER-ADMIN-16.
SIM_TEST(GroupAdmin, CountsTheMessagesOfADay) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  const auto sums = [&](std::string name, std::string key) -> std::vector<int64_t> {
    const RemotingCommand answer = client.Ask(
        broker,
        RawRequest(RequestCode::kViewBrokerStatsData, {{"statsName", name}, {"statsKey", key}}));
    if (answer.response_code() != ResponseCode::kSuccess) return {};
    const auto data = wire::FromJson<wire::BrokerStatsData>(answer.body).value();
    EXPECT_DOUBLE_EQ(data.stats_minute->tps, static_cast<double>(data.stats_minute->sum) / 60);
    return {data.stats_minute->sum, data.stats_hour->sum, data.stats_day->sum};
  };
  const std::string stored = "TOPIC_PUT_NUMS";
  const std::string read = "GROUP_GET_NUMS";
  EXPECT_THAT(sums(stored, "T"), IsEmpty());
  for (int i = 0; i < 30; ++i) Send(client, broker, {});
  client.Ask(broker, PullRequestOf({.offset = 10}));
  EXPECT_THAT(sums(stored, "T"), ElementsAre(30, 30, 30));
  EXPECT_THAT(sums(read, "T@G"), ElementsAre(20, 20, 20));
  EXPECT_THAT(sums(read, "G@T"), IsEmpty());
  // What exporters read besides.
  const int64_t record = sums("TOPIC_PUT_SIZE", "T").at(0) / 30;
  EXPECT_GT(record, 91);
  EXPECT_THAT(sums("GROUP_GET_SIZE", "T@G"), ElementsAre(20 * record, 20 * record, 20 * record));
  EXPECT_THAT(sums("BROKER_PUT_NUMS", "c"), ElementsAre(30, 30, 30));
  EXPECT_THAT(sums("BROKER_GET_NUMS", "c"), ElementsAre(20, 20, 20));
  EXPECT_THAT(sums("BROKER_GET_NUMS", "another"), IsEmpty());
  EXPECT_THAT(sums("SNDBCK_PUT_NUMS", "T@G"), IsEmpty());
  client.Ask(broker, RawRequest(RequestCode::kConsumerSendMsgBack,
                                {{"group", "G"},
                                 {"offset", fmt::to_string(FirstMessageAt(client, broker))},
                                 {"delayLevel", "0"}}));
  EXPECT_THAT(sums("SNDBCK_PUT_NUMS", "T@G"), ElementsAre(1, 1, 1));
  ctx.SleepFor(minutes(30)).value();
  Send(client, broker, {});
  EXPECT_THAT(sums(stored, "T"), ElementsAre(1, 31, 31));
  ctx.SleepFor(hours(2)).value();
  EXPECT_THAT(sums(stored, "T"), ElementsAre(0, 0, 31));
  ctx.SleepFor(hours(25)).value();
  EXPECT_THAT(sums(stored, "T"), IsEmpty());
}

// BROKER-ADMIN-9.
SIM_TEST(GroupAdmin, CountsWhatAllGroupsHaveConsumed) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  MakeGroup(client, broker, "G");
  MakeGroup(client, broker, "H");
  for (int i = 0; i < 5; ++i) Send(client, broker, {});
  Send(client, broker, {.topic = "U"});
  client.Ask(broker, CommitRequest("G", "T", 0, 2));
  client.Ask(broker, CommitRequest("H", "U", 0, 1));
  const auto body = wire::FromJson<wire::ConsumeStatsList>(
      client.TextOf(broker, wire::MakeRequest(RequestCode::kGetBrokerConsumeStats)));
  EXPECT_EQ(body->broker_addr, broker.address());
  EXPECT_EQ(body->total_diff, 3);
  ASSERT_EQ(body->consume_stats_list.size(), 2U);
  const auto& of_g = body->consume_stats_list[0].at("G");
  ASSERT_EQ(of_g.size(), 1U);
  EXPECT_EQ(of_g[0].offset_table.at({"T", "broker-a", 0}).consumer_offset, 2);
  const auto in_order = wire::FromJson<wire::ConsumeStatsList>(client.TextOf(
      broker, RawRequest(RequestCode::kGetBrokerConsumeStats, {{"isOrder", "true"}})));
  EXPECT_EQ(in_order->total_diff, 0);
}

SIM_TEST(GroupAdmin, CountsWhatAGroupHasConsumed) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  MakeGroup(client, broker, "G");
  for (int i = 0; i < 3; ++i) Send(client, broker, {});
  client.Ask(broker, CommitRequest("G", "T", 0, 2));
  const auto stats = [&](std::string topic) {
    return wire::FromJson<wire::ConsumeStats>(
               client.TextOf(broker, RawRequest(RequestCode::kGetConsumeStats,
                                                {{"consumerGroup", "G"}, {"topic", topic}})))
        ->offset_table;
  };
  for (const auto* topic : {"", "T"}) {
    const wire::OffsetWrapper offsets = stats(topic).at({"T", "broker-a", 0});
    EXPECT_EQ(offsets.broker_offset, 3);
    EXPECT_EQ(offsets.consumer_offset, 2);
    EXPECT_GT(offsets.last_timestamp, 0);
  }
  EXPECT_THAT(stats("none"), IsEmpty());
  // The members subscribe to something else now: nobody works this lag off.
  client.Ask(broker, HeartbeatRequest(ConsumerHeartbeat("me", "G", "U")));
  EXPECT_THAT(stats(""), IsEmpty());
  EXPECT_THAT(stats("T"), IsEmpty());
  const auto listed = wire::FromJson<wire::ConsumeStats>(client.TextOf(
      broker, RawRequest(RequestCode::kGetConsumeStats,
                         {{"consumerGroup", "G"}, {"topic", "none"}, {"topicList", "U;T"}})));
  EXPECT_THAT(listed->offset_table, testing::SizeIs(4));

  const auto span = wire::FromJson<wire::QueryConsumeTimeSpanBody>(client.TextOf(
      broker, RawRequest(RequestCode::kQueryConsumeTimeSpan, {{"topic", "T"}, {"group", "G"}})));
  ASSERT_EQ(span->consume_time_span_set.size(), 4U);
  const wire::QueueTimeSpan& first = span->consume_time_span_set[0];
  EXPECT_GT(first.min_time_stamp, 0);
  EXPECT_GE(first.max_time_stamp, first.consume_time_stamp);
  EXPECT_GE(first.delay_time, 0);
  EXPECT_EQ(span->consume_time_span_set[1].min_time_stamp, -1);
  EXPECT_EQ(client.CodeOf(broker, RawRequest(RequestCode::kQueryConsumeTimeSpan,
                                             {{"topic", "none"}, {"group", "G"}})),
            ResponseCode::kTopicNotExist);
}

// BROKER-ADMIN-10.
SIM_TEST(GroupAdmin, TellsWhoConsumesWhat) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  MakeGroup(client, broker, "offline");
  Send(client, broker, {});
  client.Ask(broker, CommitRequest("offline", "T", 0, 1));
  client.Ask(broker, HeartbeatRequest(ConsumerHeartbeat("me", "online", "T")));
  EXPECT_THAT(wire::FromJson<wire::GroupList>(
                  client.TextOf(broker, TopicRequest(RequestCode::kQueryTopicConsumeByWho, "T")))
                  ->group_list,
              ElementsAre("offline", "online"));
  EXPECT_THAT(wire::FromJson<wire::TopicList>(
                  client.TextOf(broker, RawRequest(RequestCode::kQueryTopicsByConsumer,
                                                   {{"group", "offline"}})))
                  ->topic_list,
              ElementsAre("T"));
}

// BROKER-ADMIN-11.
SIM_TEST(GroupAdmin, ClonesTheOffsetsOfAGroup) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  MakeGroup(client, broker, "G");
  for (const auto* topic : {"T", "U"}) {
    Send(client, broker, {.topic = topic});
    client.Ask(broker, CommitRequest("G", topic, 0, 1));
  }
  const auto clone = [&](std::string to, std::string topic) {
    return client.CodeOf(broker,
                         RawRequest(RequestCode::kCloneGroupOffset,
                                    {{"srcGroup", "G"}, {"destGroup", to}, {"topic", topic}}));
  };
  EXPECT_EQ(clone("one", "T"), ResponseCode::kSuccess);
  EXPECT_EQ(clone("all", ""), ResponseCode::kSuccess);
  EXPECT_EQ(clone("G", ""), ResponseCode::kSuccess);  // Onto itself.
  EXPECT_NE(clone("a@b", "T"), ResponseCode::kSuccess);
  EXPECT_NE(clone("", "T"), ResponseCode::kSuccess);
  EXPECT_EQ(Committed(client, broker, "one", "T", 0), 1);
  EXPECT_EQ(Committed(client, broker, "one", "U", 0), 0);
  EXPECT_EQ(Committed(client, broker, "all", "U", 0), 1);
  EXPECT_EQ(
      client.TextOf(broker, wire::MakeRequest(RequestCode::kGetAllConsumerOffset)),
      R"({"offsetTable":{"T@G":{0:1},"T@all":{0:1},"T@one":{0:1},"U@G":{0:1},"U@all":{0:1}}})");
}

// BROKER-ADMIN-12.
SIM_TEST(GroupAdmin, PassesAQuestionOnToAClient) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  TestClient operator_client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  client.Ask(broker, HeartbeatRequest(ConsumerHeartbeat("me", "G", "T")));
  const auto ask = [&](std::string who) {
    RemotingCommand question =
        RawRequest(RequestCode::kGetConsumerRunningInfo,
                   {{"consumerGroup", "G"}, {"clientId", std::move(who)}}, "question");
    question.header_type = wire::HeaderType::kRocketmq;
    return operator_client.Ask(broker, std::move(question));
  };
  const RemotingCommand answer = ask("me");
  EXPECT_EQ(answer.response_code(), ResponseCode::kSuccess);
  EXPECT_EQ(answer.remark, "mine");
  EXPECT_EQ(answer.body.text(), "question");
  EXPECT_EQ(client.asked().back().request_code(), RequestCode::kGetConsumerRunningInfo);
  EXPECT_EQ(client.asked().back().header_type, wire::HeaderType::kJson);
  EXPECT_EQ(ask("other").response_code(), ResponseCode::kSystemError);
  client.answers = false;
  EXPECT_EQ(ask("me").response_code(), ResponseCode::kConsumeMsgTimeout);
}

// BROKER-ADMIN-15: a member is told until it follows, and what it commits meanwhile is of before.
SIM_TEST(GroupAdmin, ResetsTheOffsetsOfAGroupThatIsOnline) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  MakeGroup(client, broker, "G");
  std::vector<int64_t> times;
  for (int i = 0; i < 5; ++i) {
    times.push_back(sim.runtime().clock().WallNow().ms);
    Send(client, broker, {});
    ctx.SleepFor(seconds(1)).value();
  }
  client.Ask(broker, HeartbeatRequest(ConsumerHeartbeat("me", "G", "T")));
  client.Ask(broker, CommitRequest("G", "T", 0, 5));
  const auto reset = [&](KeyValues fields) {
    fields.insert(fields.end(), {{"group", "G"}, {"topic", "T"}, {"isForce", "true"}});
    return client.Ask(broker, RawRequest(RequestCode::kInvokeBrokerToResetOffset, fields));
  };
  const RemotingCommand answer = reset({{"timestamp", fmt::to_string(times[2])}});
  ASSERT_EQ(answer.response_code(), ResponseCode::kSuccess) << answer.remark;
  const auto body = wire::FromJson<wire::ResetOffsetBody>(answer.body);
  EXPECT_EQ(body->offset_table.size(), 4U);
  EXPECT_EQ(body->offset_table.at({"T", "broker-a", 0}), 2);

  client.Ask(broker, CommitRequest("G", "T", 0, 5));
  EXPECT_EQ(Committed(client, broker, "G", "T", 0), 2);
  for (int i = 0; i < 2; ++i) {
    const RemotingCommand back = client.Ask(broker, PullRequestOf({.offset = 5}));
    EXPECT_EQ(back.response_code(), ResponseCode::kPullOffsetMoved);
    EXPECT_EQ(back.remark, "OFFSET_RESET");
    EXPECT_EQ(Number(back, "nextBeginOffset"), 2);
  }
  EXPECT_EQ(client.CodeOf(broker, PullRequestOf({.offset = 2})), ResponseCode::kSuccess);
  client.Ask(broker, CommitRequest("G", "T", 0, 4));
  EXPECT_EQ(Committed(client, broker, "G", "T", 0), 4);

  reset({{"timestamp", "-1"}, {"queueId", "0"}, {"offset", "1"}});
  EXPECT_EQ(Committed(client, broker, "G", "T", 0), 1);
  EXPECT_EQ(reset({{"timestamp", "-1"}, {"queueId", "0"}, {"offset", "6"}}).response_code(),
            ResponseCode::kSystemError);
  // One that has offsets of its own goes on.
  EXPECT_EQ(client.CodeOf(broker, PullRequestOf({.offset = 4})), ResponseCode::kPullOffsetMoved);
  ctx.SleepFor(minutes(1)).value();
  EXPECT_EQ(client.CodeOf(broker, PullRequestOf({.offset = 4})), ResponseCode::kSuccess);
}

// BROKER-ADMIN-15: the one that was meant would stay where it is.
SIM_TEST(GroupAdmin, ResetsNoGroupThatNobodyKnows) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  Send(client, broker, {});
  const KeyValues fields = {{"group", "misspelt"}, {"topic", "T"}, {"timestamp", "0"}};
  for (int i = 0; i < 2; ++i) {
    EXPECT_EQ(client.CodeOf(broker, RawRequest(RequestCode::kInvokeBrokerToResetOffset, fields)),
              ResponseCode::kSubscriptionGroupNotExist);
  }
}

// BROKER-ADMIN-15: a backlog is skipped although the member has fetched all of it.
SIM_TEST(GroupAdmin, SkipsABacklogThatIsInWork) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  MakeGroup(client, broker, "G");
  for (int i = 0; i < 5; ++i) Send(client, broker, {});
  client.Ask(broker, HeartbeatRequest(ConsumerHeartbeat("me", "G", "T")));
  client.Ask(broker, CommitRequest("G", "T", 0, 1));
  client.Ask(broker, RawRequest(RequestCode::kInvokeBrokerToResetOffset,
                                {{"group", "G"}, {"topic", "T"}, {"timestamp", "-1"}}));
  const RemotingCommand told = client.Ask(broker, PullRequestOf({.offset = 5, .commit = 2}));
  EXPECT_EQ(told.remark, "OFFSET_RESET");
  EXPECT_EQ(Number(told, "nextBeginOffset"), 5);
  EXPECT_EQ(Committed(client, broker, "G", "T", 0), 5);
  EXPECT_EQ(client.CodeOf(broker, PullRequestOf({.offset = 5})), ResponseCode::kPullNotFound);
}

// BROKER-ADMIN-15.
SIM_TEST(GroupAdmin, ResetsAllQueuesOfTheBodyOrNone) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  MakeGroup(client, broker, "G");
  for (const int32_t queue_id : {0, 0, 1, 1}) Send(client, broker, {.queue_id = queue_id});
  const auto reset = [&](const MessageQueue& second, int64_t offset) {
    const wire::ResetOffsetBody body{{{{"T", "broker-a", 0}, 2}, {second, offset}}};
    const KeyValues fields = {{"group", "G"},      {"topic", "T"},   {"isForce", "true"},
                              {"timestamp", "-1"}, {"queueId", "0"}, {"offset", "2"}};
    return client
        .Ask(broker,
             RawRequest(RequestCode::kInvokeBrokerToResetOffset, fields, wire::ToJson(body)))
        .remark;
  };
  EXPECT_THAT(reset({"T", "broker-a", 1}, 3), HasSubstr("not in consume queue range"));
  EXPECT_THAT(reset({"T", "broker-a", 4}, 0), HasSubstr("no read queue"));
  EXPECT_THAT(reset({"U", "broker-a", 1}, 0), HasSubstr("no read queue"));
  EXPECT_EQ(Committed(client, broker, "G", "T", 0), 0);
  EXPECT_EQ(reset({"T", "broker-a", 1}, 1), "");
  EXPECT_EQ(Committed(client, broker, "G", "T", 0), 2);
  EXPECT_EQ(Committed(client, broker, "G", "T", 1), 1);
}

// BROKER-ADMIN-15: it waits for messages while it is reset.
SIM_TEST(GroupAdmin, TellsAMemberOfAResetWhosePullIsHeld) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  TestClient operator_client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  for (int i = 0; i < 3; ++i) Send(client, broker, {});
  std::optional<RemotingCommand> of_another_group;
  client.AskAsync(broker, PullRequestOf({.group = "H", .offset = 3, .suspend_ms = 5000}),
                  of_another_group);
  std::optional<RemotingCommand> held;
  client.AskAsync(broker, PullRequestOf({.offset = 3, .suspend_ms = 5000}), held);
  ctx.SleepFor(seconds(1)).value();
  operator_client.Ask(broker, RawRequest(RequestCode::kInvokeBrokerToResetOffset,
                                         {{"group", "G"}, {"topic", "T"}, {"timestamp", "0"}}));
  ctx.SleepFor(milliseconds(100)).value();
  ASSERT_TRUE(held.has_value());
  EXPECT_EQ(held->remark, "OFFSET_RESET");
}

// BROKER-ADMIN-15: `mqadmin cloneGroupOffset` commits like a member.
SIM_TEST(GroupAdmin, TakesCommitsAMinuteAfterTheResetOfAGroupThatNobodyIsIn) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  MakeGroup(client, broker, "G");
  for (int i = 0; i < 5; ++i) Send(client, broker, {});
  client.Ask(broker, GroupRequest({.group_name = "G"}));
  client.Ask(broker, RawRequest(RequestCode::kInvokeBrokerToResetOffset,
                                {{"group", "G"}, {"topic", "T"}, {"timestamp", "0"}}));
  ctx.SleepFor(seconds(50)).value();
  client.Ask(broker, CommitRequest("G", "T", 0, 4));
  EXPECT_EQ(Committed(client, broker, "G", "T", 0), 0) << "of a member that was cut off";
  ctx.SleepFor(seconds(11)).value();
  RemotingCommand of_a_member = CommitRequest("G", "T", 0, 3);
  ASSERT_TRUE(
      client.client().SendOneway(ctx, broker.address(), std::move(of_a_member)).has_value());
  EXPECT_EQ(Committed(client, broker, "G", "T", 0), 0) << "of one that does not wait";
  client.Ask(broker, CommitRequest("G", "T", 0, 4));
  EXPECT_EQ(Committed(client, broker, "G", "T", 0), 4);
  EXPECT_EQ(client.CodeOf(broker, PullRequestOf({.offset = 4})), ResponseCode::kSuccess);
}

// BROKER-ADMIN-15: it has fetched a thousand messages, and each takes a second.
SIM_TEST(GroupAdmin, AMemberThatAsksForNothingForMinutesFollowsAResetAllTheSame) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  MakeGroup(client, broker, "G");
  for (int i = 0; i < 5; ++i) Send(client, broker, {});
  client.Ask(broker, HeartbeatRequest(ConsumerHeartbeat("me", "G", "T")));
  client.Ask(broker, RawRequest(RequestCode::kInvokeBrokerToResetOffset,
                                {{"group", "G"}, {"topic", "T"}, {"timestamp", "-1"}}));
  ctx.SleepFor(seconds(90)).value();
  client.Ask(broker, CommitRequest("G", "T", 0, 2));
  EXPECT_EQ(Committed(client, broker, "G", "T", 0), 5);
  EXPECT_EQ(client.Ask(broker, PullRequestOf({.offset = 3})).remark, "OFFSET_RESET");
}

// BROKER-ADMIN-12: the operator names the message, and the broker sends it along.
SIM_TEST(GroupAdmin, HandsAMessageToAClient) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  TestClient operator_client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  client.Ask(broker, HeartbeatRequest(ConsumerHeartbeat("me", "G", "T")));
  const std::string id(*client.Ask(broker, SendRequest({})).ext_fields.Find("msgId"));
  const auto consume = [&](const std::string& message) {
    return operator_client.CodeOf(
        broker, RawRequest(RequestCode::kConsumeMessageDirectly,
                           {{"consumerGroup", "G"}, {"clientId", "me"}, {"msgId", message}}));
  };
  EXPECT_EQ(consume(id), ResponseCode::kSuccess);
  ASSERT_EQ(client.asked(RequestCode::kConsumeMessageDirectly), 1U);
  const RemotingCommand& asked = client.asked().back();
  EXPECT_EQ(asked.ext_fields.Find("brokerName"), "broker-a");
  const auto message = wire::DecodeStoredMessage(asked.body.view());
  ASSERT_TRUE(message.has_value());
  EXPECT_EQ(AsText(message->body), "hello");
  for (const std::string& wrong : {std::string("x"), id.substr(0, 31) + "1"}) {
    EXPECT_EQ(consume(wrong), ResponseCode::kSystemError);
  }
  EXPECT_EQ(client.asked(RequestCode::kConsumeMessageDirectly), 1U);
}

// BROKER-ADMIN-9: topics and members may go while it reads the disk.
SIM_TEST(GroupAdmin, CountsWhileItsTopicsAndMembersGo) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"hotTailSize", "0"}}));
  MakeGroup(client, broker, "G");
  wire::HeartbeatData heartbeat = ConsumerHeartbeat("me", "G", "T");
  for (const auto* topic : {"T", "U"}) {
    for (int queue = 0; queue < 4; ++queue) {
      Send(client, broker, {.topic = topic, .queue_id = queue});
      client.Ask(broker, CommitRequest("G", topic, queue, 1));
    }
  }
  ASSERT_TRUE(broker.StopAndWait(ctx) && broker.StartAndWait(ctx));  // Now it has to read.
  heartbeat.consumer_data_set[0].subscription_data_set.push_back({.topic = "U"});
  client.Ask(broker, HeartbeatRequest(heartbeat));
  broker.disk().StallFor(seconds(2));
  std::vector<std::optional<RemotingCommand>> answers(5);
  client.AskAsync(broker, RawRequest(RequestCode::kGetConsumeStats, {{"consumerGroup", "G"}}),
                  answers[0]);
  client.AskAsync(broker,
                  RawRequest(RequestCode::kQueryConsumeTimeSpan, {{"topic", "T"}, {"group", "G"}}),
                  answers[1]);
  ctx.SleepFor(milliseconds(100)).value();
  client.AskAsync(
      broker,
      RawRequest(RequestCode::kUnregisterClient, {{"clientID", "me"}, {"consumerGroup", "G"}}),
      answers[2]);
  client.AskAsync(broker, TopicRequest(RequestCode::kDeleteTopicInBroker, "T"), answers[3]);
  client.AskAsync(broker, TopicRequest(RequestCode::kDeleteTopicInBroker, "U"), answers[4]);
  ctx.SleepFor(seconds(10)).value();
  for (const auto& answer : answers) {
    ASSERT_TRUE(answer.has_value());
    EXPECT_EQ(answer->response_code(), ResponseCode::kSuccess) << answer->remark;
  }
  EXPECT_TRUE(broker.serving());
}

// BROKER-ADMIN-6: over the last minute.
SIM_TEST(TopicAdmin, SaysHowManyMessagesASecondATopicTakes) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  for (int i = 0; i < 30; ++i) Send(client, broker, {});
  const auto rate = [&] {
    const std::string text =
        client.TextOf(broker, TopicRequest(RequestCode::kGetTopicStatsInfo, "T"));
    return wire::FromJson<wire::TopicStatsTable>(text).value().topic_put_tps;
  };
  ctx.SleepFor(seconds(30)).value();
  EXPECT_DOUBLE_EQ(rate(), 0.5);
  ctx.SleepFor(minutes(1)).value();
  EXPECT_EQ(rate(), 0);
}

// Made again, the topic would lose its first messages to the group's old offset.
SIM_TEST(TopicAdmin, ADeletedTopicsOffsetsAreGoneFromTheDiskWhenItIsAnswered) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  MakeGroup(client, broker, "G");
  for (int i = 0; i < 3; ++i) Send(client, broker, {});
  client.Ask(broker, CommitRequest("G", "T", 0, 2));
  ctx.SleepFor(seconds(12)).value();
  const auto file = [&] {
    return broker.disk().ReadDurableFile("/store/config/consumerOffset.json").value();
  };
  ASSERT_THAT(file(), HasSubstr("T@G"));
  ASSERT_EQ(client.CodeOf(broker, TopicRequest(RequestCode::kDeleteTopicInBroker, "T")),
            ResponseCode::kSuccess);
  EXPECT_THAT(file(), Not(HasSubstr("T@G")));
}

SIM_TEST(TopicAdmin, TellsWhoWaitsInATopicThatItIsDeleted) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  TestClient another(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  for (int i = 0; i < 3; ++i) Send(client, broker, {});
  std::optional<RemotingCommand> held;
  client.AskAsync(broker, PullRequestOf({.offset = 3, .suspend_ms = 15'000}), held);
  ctx.SleepFor(seconds(1)).value();
  another.Ask(broker, TopicRequest(RequestCode::kDeleteTopicInBroker, "T"));
  ctx.SleepFor(milliseconds(100)).value();
  ASSERT_TRUE(held.has_value());
  EXPECT_EQ(held->response_code(), ResponseCode::kPullOffsetMoved);
  EXPECT_EQ(Number(*held, "nextBeginOffset"), 0);
}

SIM_TEST(GroupAdmin, AsksTheConnectionThatAClientHasNow) {
  TestBroker broker(sim);
  TestClient before(ctx, sim);
  TestClient now(ctx, sim);
  TestClient asks(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  before.Ask(broker, HeartbeatRequest(ConsumerHeartbeat("me", "G", "T")));
  ctx.SleepFor(seconds(1)).value();
  now.Ask(broker, HeartbeatRequest(ConsumerHeartbeat("me", "G", "T")));
  asks.Ask(broker, RawRequest(RequestCode::kGetConsumerRunningInfo,
                              {{"consumerGroup", "G"}, {"clientId", "me"}}));
  EXPECT_EQ(now.asked(RequestCode::kGetConsumerRunningInfo), 1U);
  EXPECT_EQ(before.asked(RequestCode::kGetConsumerRunningInfo), 0U);
}

// BROKER-ADMIN-19
SIM_TEST(GroupAdmin, BansAGroupFromATopicAndLiftsTheBan) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  Send(client, broker, {});
  const auto set_readable = [&](const std::string& readable) {
    return client.TextOf(broker,
                         RawRequest(RequestCode::kUpdateAndGetGroupForbidden,
                                    {{"group", "G"}, {"topic", "T"}, {"readable", readable}}));
  };
  EXPECT_EQ(set_readable("false"), R"({"group":"G","readable":false,"topic":"T"})");
  broker.Kill();
  client.Disconnect(broker);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  client.Ask(broker, HeartbeatRequest(ConsumerHeartbeat("me", "G", "T")));
  const wire::RemotingCommand pull = PullRequestOf({.with_subscription = false});
  EXPECT_EQ(client.CodeOf(broker, pull), ResponseCode::kNoPermission);
  set_readable("true");
  EXPECT_EQ(client.CodeOf(broker, pull), ResponseCode::kSuccess);
}

// BROKER-ADMIN-20, BROKER-ADMIN-21.
SIM_TEST(GroupAdmin, ComparesTheOffsetsOfGroupsAndCollectsThoseOfMembers) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  for (const auto& [group, offset] : {std::pair("A", 1), std::pair("B", 2), std::pair("G", 3)}) {
    MakeGroup(client, broker, group);
    Send(client, broker, {});
    client.Ask(broker, CommitRequest(group, "T", 0, offset));
  }
  EXPECT_EQ(client.TextOf(
                broker, RawRequest(RequestCode::kQueryCorrectionOffset,
                                   {{"topic", "T"}, {"compareGroup", "G"}, {"filterGroups", "A"}})),
            R"({"correctionOffsets":{0:2}})");

  const auto ask_members =
      RawRequest(RequestCode::kInvokeBrokerToGetConsumerStatus, {{"topic", "T"}, {"group", "G"}});
  EXPECT_EQ(client.CodeOf(broker, ask_members), ResponseCode::kSystemError);
  client.Ask(broker, HeartbeatRequest(ConsumerHeartbeat("me", "G", "T")));
  EXPECT_EQ(client.CodeOf(broker, ask_members), ResponseCode::kSuccess);
  EXPECT_EQ(client.asked(RequestCode::kGetConsumerStatusFromClient), 1U);
}

// BROKER-ADMIN-22
SIM_TEST(GroupAdmin, DeletesListsOfTopicsAndOfGroups) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  MakeGroup(client, broker, "G");
  Send(client, broker, {});
  Send(client, broker, {.topic = "U"});
  client.Ask(broker, CommitRequest("G", "T", 0, 1));
  const auto code_of = [&](RequestCode code, std::string_view body) {
    return client.CodeOf(broker, RawRequest(code, {}, body));
  };
  EXPECT_EQ(code_of(RequestCode::kDeleteSubscriptionGroupList,
                    R"({"groupNameList":["G","H"],"cleanOffset":true})"),
            ResponseCode::kSuccess);
  EXPECT_EQ(Committed(client, broker, "G", "T", 0), 0);
  EXPECT_EQ(code_of(RequestCode::kDeleteTopicInBrokerList, R"({"topicList":["T","TBW102"]})"),
            ResponseCode::kInvalidParameter);
  EXPECT_EQ(client.CodeOf(broker, PullRequestOf({})), ResponseCode::kSuccess);
  EXPECT_EQ(code_of(RequestCode::kDeleteTopicInBrokerList, R"({"topicList":["T","U"]})"),
            ResponseCode::kSuccess);
  EXPECT_EQ(client.CodeOf(broker, PullRequestOf({.topic = "U"})), ResponseCode::kTopicNotExist);
}

// They call the field removeOffset.
SIM_TEST(GroupAdmin, DeletesOffsetsAlsoForOlderTools) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  MakeGroup(client, broker, "G");
  Send(client, broker, {});
  client.Ask(broker, CommitRequest("G", "T", 0, 1));
  ASSERT_EQ(client.CodeOf(broker, RawRequest(RequestCode::kDeleteSubscriptionGroup,
                                             {{"groupName", "G"}, {"removeOffset", "true"}})),
            ResponseCode::kSuccess);
  EXPECT_EQ(Committed(client, broker, "G", "T", 0), 0);
}

}  // namespace
}  // namespace rmq::broker
