// topics.json, subscriptionGroup.json, consumerOffset.json: CONFIG-FILE-1 to CONFIG-FILE-8.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/broker_for_test.h"
#include "broker/config/broker_config.h"
#include "broker/tables/tables_for_test.h"
#include "wire/admin_headers.h"

namespace rmq::broker {
namespace {

using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::Key;
using testing::Not;
using wire::RequestCode;
using wire::ResponseCode;

std::string PathOf(std::string_view file) {
  return fmt::format("/store/config/{}", file);
}

// --- topics.json ---

// CONFIG-FILE-3.
SIM_TEST(TopicsFile, HasTheFormOfApaches) {
  BrokerConfig config;
  sim.disk().WriteFile("config/topics.json",
                       R"({"dataVersion":{"counter":7,"stateVersion":2,"timestamp":5},)"
                       R"("topicConfigTable":{"T":{"attributes":{"+message.type":"FIFO"},)"
                       R"("order":true,"perm":4,"readQueueNums":3,"topicFilterType":"MULTI_TAG",)"
                       R"("topicName":"T","topicSysFlag":1,"unknown":[1],"writeQueueNums":2}}})");
  TestTables tables(ctx, sim, config);
  ASSERT_TRUE(tables.Load());
  const wire::TopicConfig* topic = tables.topics.Find("T");
  ASSERT_NE(topic, nullptr);
  EXPECT_EQ(topic->read_queue_nums, 3);
  EXPECT_EQ(topic->write_queue_nums, 2);
  EXPECT_EQ(topic->perm, 4);
  EXPECT_TRUE(topic->order);
  EXPECT_THAT(topic->attributes, Contains(Key("+message.type")));
  // The topics of the system were missing: one more change.
  EXPECT_EQ(tables.topics.data_version().state_version, 2);
  EXPECT_EQ(tables.topics.data_version().counter, 8);
  for (const auto* name : {"SELF_TEST_TOPIC", "TBW102", "BenchmarkTest", "DefaultCluster",
                           "broker-a", "OFFSET_MOVED_EVENT", "SCHEDULE_TOPIC_XXXX",
                           "RMQ_SYS_TRACE_TOPIC", "DefaultCluster_REPLY_TOPIC"}) {
    EXPECT_NE(tables.topics.Find(name), nullptr) << name;
    EXPECT_TRUE(tables.topics.IsSystem(name)) << name;
  }

  ASSERT_TRUE(tables.Save());
  const std::string text = sim.disk().ReadFile("config/topics.json").value();
  EXPECT_THAT(text, HasSubstr("\t\"dataVersion\":{\n\t\t\"counter\":8,"));
  EXPECT_THAT(text, HasSubstr("\"topicFilterType\":\"MULTI_TAG\""));
  TestTables again(ctx, sim, config);
  ASSERT_TRUE(again.Load());
  EXPECT_EQ(JsonOf(ctx, again.topics), JsonOf(ctx, tables.topics));
}

// CONFIG-FILE-3: TBW102 comes and goes with autoCreateTopicEnable, but a topic that is in the file
// stays as an operator has set it.
SIM_TEST(TopicsFile, KeepsWhatAnOperatorHasSetOfTheSystemsTopics) {
  BrokerConfig config;
  config.auto_create_topic_enable = false;
  TestTables tables(ctx, sim, config);
  ASSERT_TRUE(tables.Load());
  EXPECT_EQ(tables.topics.Find("TBW102"), nullptr);
  tables.Apply(tables.topics.Encode(
      {.put = {{.read_queue_nums = 2, .topic_name = "BenchmarkTest", .write_queue_nums = 2}}}));
  ASSERT_TRUE(tables.Save());
  config.auto_create_topic_enable = true;
  TestTables again(ctx, sim, config);
  ASSERT_TRUE(again.Load());
  EXPECT_EQ(again.topics.Find("BenchmarkTest")->write_queue_nums, 2);
  EXPECT_EQ(again.topics.Find("TBW102")->perm,
            wire::kPermInherit | wire::kPermRead | wire::kPermWrite);
}

// CONFIG-FILE-3: who sends to an unknown topic may name these two to inherit from.
SIM_TEST(TopicsFile, LetsTopicsInheritFromTheClustersAndTheBrokersOwnIfThatIsAllowed) {
  for (const bool enabled : {true, false}) {
    BrokerConfig config;
    config.cluster_topic_enable = enabled;
    config.broker_topic_enable = enabled;
    sim.EmptyDisk();
    TestTables tables(ctx, sim, config);
    ASSERT_TRUE(tables.Load());
    const int32_t perm = wire::kPermInherit | (enabled ? wire::kPermRead | wire::kPermWrite : 0);
    EXPECT_EQ(tables.topics.Find("DefaultCluster")->perm, perm);
    EXPECT_EQ(tables.topics.Find("broker-a")->perm, perm);
  }
}

// CONFIG-FILE-6.
SIM_TEST(TopicsFile, IsWrittenOnlyIfSomethingHasChanged) {
  BrokerConfig config;
  TestTables tables(ctx, sim, config);
  ASSERT_TRUE(tables.Load());
  ASSERT_TRUE(tables.Save());
  const uint64_t before = sim.disk().operation_count();
  ASSERT_TRUE(tables.Save());
  EXPECT_EQ(sim.disk().operation_count(), before);
  tables.Apply(tables.topics.Encode({.put = {{.topic_name = "T"}}}));
  ASSERT_TRUE(tables.Save());
  EXPECT_GT(sim.disk().operation_count(), before);
}

// CONFIG-FILE-6: each failure is tried again, and no change is taken for written.
SIM_TEST(TopicsFile, IsWrittenAgainAfterAFailure) {
  BrokerConfig config;
  for (uint64_t nth = 1;; ++nth) {
    sim.EmptyDisk();
    TestTables tables(ctx, sim, config);
    ASSERT_TRUE(tables.Load());
    sim.disk().FailNthOperation(nth);
    const bool failed = !tables.Save();
    sim.disk().FailNthOperation(0);
    ASSERT_TRUE(tables.Save());
    TestTables again(ctx, sim, config);
    ASSERT_TRUE(again.Load());
    EXPECT_EQ(JsonOf(ctx, again.topics), JsonOf(ctx, tables.topics)) << nth;
    if (!failed) break;
  }
}

// CONFIG-FILE-6.
SIM_TEST(TopicsFile, HasATopicSoonThatIsMadeWhileAnotherIsWritten) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"flushConsumerOffsetInterval", "3600000"}}));
  broker.disk().StallFor(seconds(1));
  std::optional<wire::RemotingCommand> sent[2];
  for (int i = 0; i < 2; ++i) {
    client.AskAsync(broker, SendRequest({.topic = fmt::format("made-{}", i)}), sent[i]);
    ctx.SleepFor(milliseconds(100)).value();
  }
  ctx.SleepFor(seconds(5)).value();
  EXPECT_THAT(broker.disk().ReadFile(kTopicsFile).value(), HasSubstr("made-1"));
}

// --- subscriptionGroup.json ---

// CONFIG-FILE-4.
SIM_TEST(GroupsFile, HasTheFormOfApaches) {
  BrokerConfig config;
  sim.disk().WriteFile("config/subscriptionGroup.json",
                       R"({"dataVersion":{"counter":3,"stateVersion":0,"timestamp":5},)"
                       R"("forbiddenTable":{"G":{"T":4}},)"
                       R"("subscriptionGroupTable":{"G":{"groupName":"G","retryMaxTimes":9,)"
                       R"("consumeEnable":false}}})");
  TestTables tables(ctx, sim, config);
  ASSERT_TRUE(tables.Load());
  ASSERT_NE(tables.groups.Find("G"), nullptr);
  EXPECT_EQ(tables.groups.Find("G")->retry_max_times, 9);
  EXPECT_FALSE(tables.groups.Find("G")->consume_enable);
  EXPECT_EQ(tables.groups.Find("G")->retry_queue_nums, 1);
  for (const auto* name : {"TOOLS_CONSUMER", "CID_ONSAPI_PULL", "CID_RMQ_SYS_TRANS"}) {
    EXPECT_NE(tables.groups.Find(name), nullptr) << name;
  }
  EXPECT_EQ(tables.groups.forbidden().at("G").at("T"), 4);
  tables.Apply(tables.groups.Encode({.put = {{.group_name = "H"}}}));
  EXPECT_EQ(tables.groups.data_version(),
            (wire::DataVersion{0, 4, sim.runtime().clock().WallNow().ms}));
  ASSERT_TRUE(tables.Save());
  TestTables again(ctx, sim, config);
  ASSERT_TRUE(again.Load());
  EXPECT_EQ(JsonOf(ctx, again.groups), JsonOf(ctx, tables.groups));
}

// CONFIG-FILE-4, BROKER-10.
SIM_TEST(GroupsFile, GetsGroupsThatShowUpIfThatIsAllowed) {
  BrokerConfig config;
  TestTables tables(ctx, sim, config);
  EXPECT_NE(tables.groups.FindOrCreate("G"), nullptr);
  EXPECT_EQ(tables.groups.FindOrCreate("a b"), nullptr);
  EXPECT_EQ(tables.groups.FindOrCreate(std::string(121, 'g')), nullptr);
  config.auto_create_subscription_group = false;
  EXPECT_NE(tables.groups.FindOrCreate("G"), nullptr);
  EXPECT_EQ(tables.groups.FindOrCreate("H"), nullptr);
  EXPECT_NE(tables.groups.FindOrCreate("CID_RMQ_SYS_x"), nullptr);
}

// CONFIG-FILE-6.
SIM_TEST(GroupsFile, HasAGroupThatShowsUpWhileAnotherIsWritten) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  broker.disk().StallFor(seconds(1));
  std::optional<wire::RemotingCommand> made;
  client.AskAsync(broker,
                  RawRequest(wire::RequestCode::kUpdateAndCreateSubscriptionGroup, {},
                             wire::ToJson(wire::SubscriptionGroupConfig{.group_name = "G"})),
                  made);
  ctx.SleepFor(milliseconds(100)).value();
  client.Ask(broker, PullRequestOf({.group = "late"}));
  ctx.SleepFor(seconds(10)).value();
  EXPECT_THAT(broker.disk().ReadFile("/store/config/subscriptionGroup.json").value(),
              HasSubstr("late"));
}

// --- consumerOffset.json ---

// CONFIG-FILE-5.
SIM_TEST(OffsetsFile, HasTheFormOfApaches) {
  sim.disk().WriteFile("config/consumerOffset.json",
                       R"({"dataVersion":{"counter":1},"offsetTable":{"T@G":{0:5,"1":6},)"
                       R"("%RETRY%G@G":{0:1},"nonsense":{0:9},"T@a@b":{0:2}}})");
  TestTables tables(ctx, sim);
  ASSERT_TRUE(tables.Load());
  EXPECT_EQ(tables.offsets.OffsetOf("G", "T", 0), QueueOffset{5});
  EXPECT_EQ(tables.offsets.OffsetOf("G", "T", 1), QueueOffset{6});
  EXPECT_EQ(tables.offsets.OffsetOf("G", "T", 2), std::nullopt);
  EXPECT_EQ(tables.offsets.OffsetOf("a@b", "T", 0), QueueOffset{2});
  EXPECT_THAT(tables.offsets.TopicsOf("G"), ElementsAre("%RETRY%G", "T"));
  EXPECT_THAT(tables.offsets.GroupsOf("T"), ElementsAre("G", "a@b"));
  tables.offsets.Commit("G", "T", 0, QueueOffset{7});
  tables.offsets.ForgetUnlogged();
  ASSERT_TRUE(tables.Save());
  EXPECT_EQ(sim.disk().ReadFile("config/consumerOffset.json").value(),
            "{\n\t\"appliedOffset\":0,\n\t\"offsetTable\":{\n"
            "\t\t\"%RETRY%G@G\":{0:1\n\t\t},\n"
            "\t\t\"T@G\":{0:7,1:6\n\t\t},\n"
            "\t\t\"T@a@b\":{0:2\n\t\t}\n\t}\n}");
}

// CONFIG-FILE-8.
SIM_TEST(OffsetsFile, IsCompletedFromTheOneOfEnableLmq) {
  sim.disk().WriteFile("config/consumerOffset.json", R"({"offsetTable":{"T@G":{0:5}}})");
  sim.disk().WriteFile(
      "config/lmqConsumerOffset.json",
      R"({"lmqOffsetTable":{"%LMQ%a@G":3},"offsetTable":{"T@G":{0:9},"T@H":{0:7}}})");
  TestTables tables(ctx, sim);
  ASSERT_TRUE(tables.Load());
  EXPECT_EQ(tables.offsets.OffsetOf("G", "T", 0), QueueOffset{5});
  EXPECT_EQ(tables.offsets.OffsetOf("H", "T", 0), QueueOffset{7});

  // But not again: what is deleted stays so.
  tables.offsets.RemoveGroup("H");
  ASSERT_TRUE(tables.Save());
  TestTables later(ctx, sim);
  ASSERT_TRUE(later.Load());
  EXPECT_EQ(later.offsets.OffsetOf("G", "T", 0), QueueOffset{5});
  EXPECT_EQ(later.offsets.OffsetOf("H", "T", 0), std::nullopt);
}

// CONFIG-FILE-8: a changed bit would make it a new file, with other offsets.
SIM_TEST(OffsetsFile, OfEnableLmqIsRepairedFromItsTwin) {
  const std::string text = R"({"offsetTable":{"T@H":{0:7}}})";
  sim.disk().WriteFile("config/lmqConsumerOffset.json", text);
  TestTables tables(ctx, sim);
  ASSERT_TRUE(tables.Load());
  sim.disk().RotBit("config/lmqConsumerOffset.json", text.find('7'), 0).value();
  sim.disk().DropCache();
  TestTables later(ctx, sim);
  ASSERT_TRUE(later.Load());
  EXPECT_EQ(later.offsets.OffsetOf("H", "T", 0), QueueOffset{7});
}

SIM_TEST(ConsumerOffsets, StayWhenAGroupOrATopicGoesWhoseNameBeginsAlike) {
  TestTables tables(ctx, sim);
  for (const char* topic : {"order", "orders"}) {
    for (const char* group : {"bill", "billing"})
      tables.offsets.Commit(group, topic, 0, QueueOffset{1});
  }
  tables.offsets.RemoveGroup("bill");
  EXPECT_EQ(tables.offsets.OffsetOf("bill", "orders", 0), std::nullopt);
  tables.Apply(tables.offsets.Encode({.remove_topic = "order"}));
  EXPECT_EQ(tables.offsets.OffsetOf("billing", "order", 0), std::nullopt);
  EXPECT_EQ(tables.offsets.OffsetOf("billing", "orders", 0), QueueOffset{1});
}

// BROKER-ADMIN-14: where the old queue was reset to, the new one has other messages.
SIM_TEST(ConsumerOffsets, AResetEndsWithItsQueue) {
  TestTables tables(ctx, sim);
  tables.Apply(tables.offsets.Encode({.reset = OffsetTable{{"cleaned@G", {{0, 5}}}}}));
  tables.offsets.BeginAnew("cleaned", 0);
  EXPECT_EQ(tables.offsets.FollowReset("G", "cleaned", 0, QueueOffset{0}), std::nullopt);
  tables.Apply(tables.offsets.Encode({.reset = OffsetTable{{"deleted@G", {{0, 5}}}}}));
  tables.Apply(tables.offsets.Encode({.remove_topic = "deleted"}));
  EXPECT_EQ(tables.offsets.FollowReset("G", "deleted", 0, QueueOffset{0}), std::nullopt);
}

// BROKER-ADMIN-15: they may belong to different members.
SIM_TEST(ConsumerOffsets, AResetOfOneQueueOutlivesThatOfAnother) {
  TestTables tables(ctx, sim);
  for (const int32_t queue : {0, 1})
    tables.Apply(tables.offsets.Encode({.reset = OffsetTable{{"T@G", {{queue, 5}}}}}));
  EXPECT_EQ(tables.offsets.FollowReset("G", "T", 0, QueueOffset{9}), QueueOffset{5});
  EXPECT_EQ(tables.offsets.FollowReset("G", "T", 0, QueueOffset{5}), std::nullopt);
  EXPECT_EQ(tables.offsets.FollowReset("G", "T", 1, QueueOffset{9}), QueueOffset{5});
}

// CONFIG-FILE-5: a crash takes a group back by what it committed since the last time, never more.
SIM_TEST(OffsetsFile, IsWrittenEveryInterval) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(
      ctx, {{"flushConsumerOffsetInterval", "3000"}, {"flushDiskType", "SYNC_FLUSH"}}));
  MakeGroup(client, broker, "G");
  for (int i = 0; i < 3; ++i) Send(client, broker, {});
  client.Ask(broker, CommitRequest("G", "T", 0, 1));
  ctx.SleepFor(milliseconds(3500)).value();
  client.Ask(broker, CommitRequest("G", "T", 0, 2));
  broker.Kill();
  broker.disk().CutPowerLosingEverythingPending();
  ASSERT_TRUE(broker.StartAndWait(ctx));
  EXPECT_EQ(Committed(client, broker, "G", "T", 0), 1);
}

// --- all three ---

// CONFIG-FILE-1, CONFIG-FILE-2.
SIM_TEST(ConfigFiles, AreTakenFromTheirBackupWhenTheyAreDamaged) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  MakeGroup(client, broker, "G");
  client.Ask(broker, CreateTopicRequest("T"));
  client.Ask(broker, RawRequest(RequestCode::kUpdateAndCreateSubscriptionGroup, {},
                                R"({"groupName":"G"})"));
  Send(client, broker, {});
  client.Ask(broker, CommitRequest("G", "T", 0, 1));
  ASSERT_TRUE(broker.StopAndWait(ctx));
  ASSERT_TRUE(broker.StartAndWait(ctx));
  client.Ask(broker, CreateTopicRequest("U"));
  client.Ask(broker, RawRequest(RequestCode::kUpdateAndCreateSubscriptionGroup, {},
                                R"({"groupName":"H"})"));
  client.Ask(broker, CommitRequest("G", "T", 0, 0));
  ASSERT_TRUE(broker.StopAndWait(ctx));
  const sim::DiskImage image = broker.disk().Image();
  for (const auto* file : {"topics.json", "subscriptionGroup.json", "consumerOffset.json"}) {
    for (const std::string_view bytes : {"", "{", "garbage", "\0\0\0\0"}) {
      SCOPED_TRACE(fmt::format("{} {}", file, bytes));
      broker.disk().Restore(image);
      EXPECT_TRUE(broker.disk().HasFile(PathOf(file) + ".bak"));
      EXPECT_FALSE(broker.disk().HasFile(PathOf(file) + ".tmp"));
      broker.disk().WriteFile(PathOf(file), bytes);
      ASSERT_TRUE(broker.StartAndWait(ctx)) << broker.error()->ToString();
      EXPECT_EQ(client.CodeOf(broker, RawRequest(RequestCode::kGetTopicConfig, {{"topic", "T"}})),
                ResponseCode::kSuccess);
      EXPECT_EQ(client.CodeOf(
                    broker, RawRequest(RequestCode::kGetSubscriptionGroupConfig, {{"group", "G"}})),
                ResponseCode::kSuccess);
      EXPECT_GE(Committed(client, broker, "G", "T", 0), 0);
      ASSERT_TRUE(broker.StopAndWait(ctx));
    }
  }
}

// CONFIG-FILE-2: else groups would go back to their older offsets, and nobody would know why.
SIM_TEST_OPTIONS(ConfigFiles, AreTakenFromTheirBackupWithAWarning, 1, WithWarnings()) {
  for (const std::string_view bytes : {"garbage", ""}) {
    TestBroker broker(sim, fmt::format("b-{}", bytes));
    const std::string file = PathOf("consumerOffset.json");
    if (!bytes.empty()) broker.disk().WriteFile(file, bytes);
    broker.disk().WriteFile(file + ".bak", R"({"offsetTable":{}})");
    TheWarnings().lines.clear();
    ASSERT_TRUE(broker.StartAndWait(ctx));
    EXPECT_THAT(
        TheWarnings().lines,
        Contains(
            bytes.empty()
                ? "/store/config/consumerOffset.json is missing: "
                  "consumerOffset.json.bak takes its place [event=store.state-file-restored]"
                : "/store/config/consumerOffset.json: json: offset 7: an unknown word: it "
                  "is called consumerOffset.json.damaged now, and the older "
                  "consumerOffset.json.bak takes its place [event=store.state-file-restored]"));
  }
}

// JSON-19: the newest offsets count, though an operator's editor has added a mark to them.
SIM_TEST(ConfigFiles, AreReadAsEditorsOfWindowsSaveThem) {
  const std::string text =
      "{\r\n\t\"offsetTable\":{\r\n\t\t\"orders@billing\":{0:6}\r\n\t}\r\n}\r\n";
  std::string utf16 = "\xFF\xFE";
  for (const char c : text) utf16.append({c, '\0'});
  for (const std::string& bytes : {"\xEF\xBB\xBF" + text, utf16}) {
    sim.disk().WriteFile("config/consumerOffset.json", bytes);
    sim.disk().WriteFile("config/consumerOffset.json.bak",
                         R"({"offsetTable":{"orders@billing":{0:2}}})");
    TestTables tables(ctx, sim);
    ASSERT_TRUE(tables.Load());
    EXPECT_EQ(tables.offsets.OffsetOf("billing", "orders", 0), QueueOffset{6});
  }
}

// CONFIG-FILE-3, CONFIG-FILE-4.
SIM_TEST(ConfigFiles, WrittenByHandMayNameATopicOrAGroupOnlyOnce) {
  const BrokerConfig config;
  sim.disk().WriteFile("config/topics.json", R"({"topicConfigTable":{"T":{"perm":4}}})");
  sim.disk().WriteFile("config/subscriptionGroup.json",
                       R"({"subscriptionGroupTable":{"G":{"retryMaxTimes":3}}})");
  TestTables tables(ctx, sim, config);
  ASSERT_TRUE(tables.Load());
  ASSERT_TRUE(tables.Load());
  EXPECT_EQ(tables.topics.Find("T")->topic_name, "T");
  EXPECT_EQ(tables.groups.Find("G")->group_name, "G");
}

// CONFIG-FILE-2: an empty table would be a disaster that nobody notices.
SIM_TEST(ConfigFiles, KeepTheBrokerFromStartingWhenTheBackupIsDamagedToo) {
  for (const auto* file : {"topics.json", "subscriptionGroup.json", "consumerOffset.json"}) {
    TestBroker broker(sim, fmt::format("b-{}", file));
    broker.disk().WriteFile(PathOf(file), "{\"offsetTable\":{\"T@G\":{\"0\":");
    broker.disk().WriteFile(PathOf(file) + ".bak", "");
    EXPECT_FALSE(broker.StartAndWait(ctx, {}));
    ASSERT_TRUE(broker.error().has_value());
    EXPECT_THAT(broker.error()->ToString(), HasSubstr(PathOf(file)));
    // Nothing was written over what a human may still read.
    EXPECT_EQ(broker.disk().ReadFile(PathOf(file)).value(), "{\"offsetTable\":{\"T@G\":{\"0\":");
    broker.disk().WriteFile(PathOf(file), "{}");
    EXPECT_TRUE(broker.StartAndWait(ctx)) << broker.error()->ToString();
  }
}

// CONFIG-FILE-2: the file would read as an empty table, and the master would pass that on.
SIM_TEST(ConfigFiles, AreRefusedIfTheNameOfTheTableIsMisspelled) {
  TestBroker broker(sim);
  broker.disk().WriteFile(PathOf("topics.json"), R"({"topicConfigTabel":{"T":{"perm":6}}})");
  EXPECT_FALSE(broker.StartAndWait(ctx, {}));
  ASSERT_TRUE(broker.error().has_value());
  EXPECT_THAT(broker.error()->ToString(),
              HasSubstr(PathOf("topics.json") + ": the property topicConfigTable is missing"));
}

// CONFIG-FILE-7: 62,500 groups have two million values, the most that JSON from a peer may hold.
SIM_TEST(ConfigFiles, AreReadHoweverManyValuesTheyHold) {
  std::string text = R"({"topicConfigTable":{},"subscriptionGroupTable":{},"offsetTable":{},)"
                     R"("unknown":[0)";
  for (int i = 0; i < 2'000'000; ++i) text += ",0";
  text += "]}";
  for (const auto* file : {"topics.json", "subscriptionGroup.json", "consumerOffset.json"}) {
    sim.disk().WriteFile(fmt::format("config/{}", file), text);
  }
  TestTables tables(ctx, sim);
  EXPECT_TRUE(tables.Load());
  EXPECT_TRUE(tables.Load());
  EXPECT_TRUE(tables.Load());
}

// CONFIG-FILE-1: whatever the power cut takes, the old or the new table is there, and what was
// confirmed is.
SIM_TEST_SEEDS(ConfigFiles, SurviveAPowerCutAtAnyPoint, 100) {
  TestBroker broker(sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {}));
  int confirmed = -1;
  runtime::Gate gate;
  ctx.executor().Spawn(gate, "operator", [&](Context& own) {
    remoting::Client client(sim.runtime(), nullptr);
    for (int i = 0;; ++i) {
      const auto made =
          client.Call(own, broker.address(), CreateTopicRequest(fmt::format("T{}", i)));
      if (!made.has_value() || made->response_code() != ResponseCode::kSuccess) break;
      confirmed = i;
    }
    client.Close(own);
  });
  const auto until = sim.runtime().random().Draw("test: cut", 0, 50'000);
  ctx.SleepFor(microseconds(static_cast<int64_t>(until))).value();
  broker.PowerCut();
  gate.Close(ctx);
  ASSERT_TRUE(broker.StartAndWait(ctx)) << broker.error()->ToString();
  TestClient client(ctx, sim);
  for (int i = 0; i <= confirmed; ++i) {
    EXPECT_EQ(client.CodeOf(broker, RawRequest(RequestCode::kGetTopicConfig,
                                               {{"topic", fmt::format("T{}", i)}})),
              ResponseCode::kSuccess)
        << i << " of " << confirmed;
  }
}

}  // namespace
}  // namespace rmq::broker
