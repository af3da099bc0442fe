// Each subcommand of mqadmin does what it says and prints Apache's lines (MQADMIN-1).
#include "client/consumer/simple_consumer.h"
#include "client/producer/send_request.h"
#include "scenarios/mqadmin_desk.h"
#include "scenarios/replica_scenario.h"
#include "wire/message_sys_flag.h"

namespace rmq::simtest {
namespace {

using testing::ContainsRegex;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::Not;

SIM_TEST(MqadminBrokers, ShowsTheClusterAndItsCounters) {
  MqadminDesk desk(ctx, sim);
  desk.Put("one");
  const std::string list = desk.Ok("clusterList");
  EXPECT_THAT(list, HasSubstr("#Cluster Name #Broker Name #BID #Addr #Version #InTPS(LOAD)"));
  EXPECT_THAT(list, desk.Has("\nsim broker-b 0 $B V5_4_0 0.00(0,0ms) 0.00(0,0ms|0,0ms)"));
  EXPECT_THAT(desk.Ok("clusterList -m"), HasSubstr("\nsim broker-a 0 0 1 0\n"));
  EXPECT_EQ(std::ranges::count(desk.Ok("clusterList -i 2 --rounds 3"), '\n'), 9);
  EXPECT_THAT(desk.Ok("brokerStatus -b $A"), HasSubstr("\nputMessageTimesTotal : 1\n"));
  EXPECT_THAT(desk.Ok("brokerStatus -c sim"), desk.Has("\n$B putMessageTimesTotal : 0\n"));
  EXPECT_THAT(desk.Refused(1, "clusterList -c Other"),
              HasSubstr("there is no cluster Other; the NameServer knows sim"));
}

SIM_TEST(MqadminBrokers, ChangesSettings) {
  MqadminDesk desk(ctx, sim);
  EXPECT_EQ(desk.Ok("updateBrokerConfig -c sim -k fileReservedTime -v 7"),
            desk.With("update broker config success, $A\nupdate broker config success, $B\n"));
  EXPECT_THAT(desk.Ok("getBrokerConfig -b $B"), HasSubstr("\nfileReservedTime = 7\n"));
  EXPECT_THAT(desk.Ok("getBrokerConfig -c sim"), desk.Has("============Master: $B="));
  EXPECT_THAT(desk.Refused(1, "updateBrokerConfig -b $A -k fileReservedTime -v soon"),
              HasSubstr("fileReservedTime"));
  EXPECT_EQ(desk.Ok("updateNamesrvConfig -k orderMessageEnable -v true"),
            desk.With("update name server config success![$N, $M]\norderMessageEnable : true\n"));
  EXPECT_THAT(desk.Ok("getNamesrvConfig -n $M"), HasSubstr("\norderMessageEnable = true\n"));
}

// MQADMIN-8.
SIM_TEST(MqadminBrokers, AnUnknownKeyFailsAndTheNearestIsNamed) {
  MqadminDesk desk(ctx, sim);
  const MqadminRun run = desk.Run("updateBrokerConfig -b $A -k flushDisktype -v SYNC_FLUSH");
  EXPECT_EQ(run.code, 1);
  EXPECT_EQ(run.out, "");
  EXPECT_EQ(run.err, desk.With("mqadmin updateBrokerConfig: $A has no setting flushDisktype; did "
                               "you mean flushDiskType?\n"));
  EXPECT_THAT(desk.Refused(1, "updateNamesrvConfig -n $N -k orderMessageEnabled -v true"),
              HasSubstr("did you mean orderMessageEnable?"));
}

// MQADMIN-8: a script may delete the same thing twice.
SIM_TEST(MqadminBrokers, DeletingWhatDoesNotExistSucceedsWithAWarning) {
  MqadminDesk desk(ctx, sim);
  desk.Ok("updateSubGroup -b $A -g billing");
  const std::pair<const char*, const char*> cases[] = {
      {"deleteTopic -c sim -t order", "topic order does not exist; did you mean orders?"},
      {"deleteSubGroup -c sim -g biling", "group biling does not exist; did you mean billing?"},
      {"deleteSubGroup -b $B -g billing", "group billing does not exist"},
      {"deleteKvConfig -s space -k key", "namespace space has no key key"},
      {"updateOrderConf -m delete -t orders", "ORDER_TOPIC_CONFIG has no key orders"}};
  for (const auto& [line, expected] : cases) {
    const MqadminRun run = desk.Run(line);
    EXPECT_EQ(run.code, 0) << line;
    EXPECT_THAT(run.err, HasSubstr(expected)) << line;
  }
  EXPECT_EQ(desk.Run("deleteSubGroup -c sim -g billing").err, "");
}

// MQADMIN-8.
SIM_TEST(MqadminBrokers, WhatOnlySomeServersKnowIsDeleted) {
  MqadminDesk desk(ctx, sim);
  desk.Ok("updateKvConfig -n $M -s space -k key -v 1");
  EXPECT_EQ(desk.Run("deleteKvConfig -s space -k key").err, "");
  desk.Ok("updateTopic -b $B -t bills");
  desk.SleepFor(seconds(1));
  client::DeleteTopicInNameServer(ctx, desk.client(), desk.With("$N"), "bills", "sim").value();
  EXPECT_THAT(desk.Run("deleteTopic -n $N -c sim -t bills").err,
              testing::Not(HasSubstr("does not exist")));
}

SIM_TEST(MqadminBrokers, CleansUp) {
  MqadminDesk desk(ctx, sim, {{"fileReservedTime", "0"}, {"deleteWhen", ""}});
  for (int i = 0; i < 8; ++i) desk.Put(std::string(4000, 'x'));
  const auto first = [&] {
    return client::FetchMinOffset(ctx, desk.client(), desk.With("$A"), MqadminDesk::Queue())->value;
  };
  EXPECT_EQ(first(), 0);
  EXPECT_EQ(desk.Ok("deleteExpiredCommitLog"), "success\n");
  desk.SleepFor(seconds(30));
  EXPECT_GT(first(), 0);
  EXPECT_EQ(desk.Ok("cleanExpiredCQ -b $A"), "success\n");
  EXPECT_EQ(desk.Ok("cleanUnusedTopic -c sim"), "success\n");
  desk.cluster().KillBroker(0);
  EXPECT_EQ(desk.Run("cleanUnusedTopic -b $A").out, "false\n");
}

SIM_TEST(MqadminBrokers, KnowsSlaves) {
  ReplicaScenario pair(ctx, sim, {.mode = GroupMode::kSyncMaster, .size = 2});
  pair.Begin();
  pair.SleepFor(seconds(40));
  const auto run = [&](const std::string& line) {
    return RunMqadmin(ctx, sim, pair.name_servers().name_server_list(), line);
  };
  const std::string slave = pair.group().broker_at(1).address;
  EXPECT_THAT(run("haStatus -c sim").out, HasSubstr("#SlaveNum\t1\n#InSyncSlaveNum\t1\n"));
  EXPECT_THAT(run("haStatus -b " + slave).out, HasSubstr("#CommitLogMaxOffset\t"));
  EXPECT_THAT(run("getBrokerConfig -c sim").out, HasSubstr("=====Slave: " + slave));
  const std::string change = "updateBrokerConfig -c sim -k maxMessageSize -v 4096";
  EXPECT_THAT(run(change).out, Not(HasSubstr(slave)));
  EXPECT_THAT(run(change + " -a true").out, HasSubstr(slave));
  pair.group().Kill(0);
  pair.SleepFor(seconds(5));
  const MqadminRun without = run("updateTopic -c sim -t more");
  EXPECT_EQ(without.code, 1);
  EXPECT_EQ(without.err, "mqadmin updateTopic: broker-a has no master and is left out\n");
}

// MQADMIN-27: after a failover, the former slave must not delete by the old value.
SIM_TEST(MqadminBrokers, ALongerRetentionReachesEveryMember) {
  ReplicaScenario three(ctx, sim, {});
  const std::string follower = three.group().broker_at((three.Begin() + 1) % 3).address;
  three.SleepFor(seconds(5));
  const auto run = [&](const std::string& line) {
    return RunMqadmin(ctx, sim, three.name_servers().name_server_list(), line).out;
  };
  EXPECT_THAT(run("updateBrokerConfig -c sim -k fileReservedTime -v 1"), HasSubstr(follower));
  EXPECT_THAT(run("updateBrokerConfig -c sim -k fileReservedTime -v 720 -a false"),
              Not(HasSubstr(follower)));
  three.SleepFor(seconds(1));  // SHARED-2: it comes through the log.
  EXPECT_THAT(run("getBrokerConfig -b " + follower),
              testing::HasSubstr("fileReservedTime = 720\n"));
}

// HA-72.
SIM_TEST(MqadminBrokers, HaStatusFailsAndNamesAMemberThatIsMissing) {
  ReplicaScenario three(ctx, sim, {});
  const int leader = three.Begin();
  three.SleepFor(seconds(5));
  const auto status = [&] {
    return RunMqadmin(ctx, sim, three.name_servers().name_server_list(), "haStatus -c sim");
  };
  EXPECT_EQ(status().code, 0);
  three.group().Kill((leader + 1) % 3);
  three.SleepFor(seconds(2));
  EXPECT_EQ(status().code, 1);
  EXPECT_THAT(status().err, HasSubstr(fmt::format("the replica n{} at", (leader + 1) % 3)));
  three.group().Kill(leader);
  three.SleepFor(seconds(10));
  EXPECT_THAT(status().err, HasSubstr("there is no leader"));
}

// MQADMIN-2. The later leader registers as a follower, and is then cut off from the NameServer.
SIM_TEST(MqadminBrokers, HaStatusFailsUntilTheRouteNamesTheLeader) {
  ReplicaScenario three(ctx, sim, {.keys = {{"preferredLeaderId", "n0"}}});
  const auto status = [&] {
    return RunMqadmin(ctx, sim, three.name_servers().name_server_list(), "haStatus -c sim");
  };
  three.group().Start(0);
  three.SleepFor(seconds(5));
  for (int member = 0; member < 3; ++member) {
    sim.Partition({&three.group().machine(member)}, {&three.name_servers().name_server_machine(0)});
  }
  three.group().StartAll();
  three.SleepFor(seconds(8));
  EXPECT_EQ(status().err,
            "mqadmin haStatus: broker-a has a master that its route does not name yet\n");
  sim.Heal();
  three.SleepFor(seconds(40));
  EXPECT_EQ(status().code, 0);
}

SIM_TEST(MqadminNameServers, TakesABrokerOutOfRoutesAndBack) {
  MqadminDesk desk(ctx, sim);
  EXPECT_THAT(desk.Ok("wipeWritePerm -b broker-b"),
              desk.Has("broker[broker-b] in name server[$M] OK, "));
  EXPECT_THAT(desk.Ok("topicRoute -t orders -l"), desk.Has("broker-b {0=$B} 2 2 4\n"));
  EXPECT_THAT(desk.Ok("addWritePerm -b broker-b"), desk.Has("add write perm of broker[broker-b]"));
  EXPECT_THAT(desk.Ok("topicRoute -t orders -l"), desk.Has("broker-b {0=$B} 2 2 6\n"));
  EXPECT_THAT(desk.Refused(1, "wipeWritePerm -b broker-x -n $N"),
              HasSubstr("knows no broker broker-x"));
}

SIM_TEST(MqadminNameServers, KeepsKeysAtEachOfThem) {
  MqadminDesk desk(ctx, sim);
  EXPECT_EQ(desk.Ok("updateKvConfig -s ORDER_TOPIC_CONFIG -k orders -v broker-a:1"),
            "create or update kv config to namespace success.\n");
  for (const std::string server : {"$N", "$M"}) {
    EXPECT_EQ(desk.Ok("updateOrderConf -t orders -m get -n " + server),
              "get orderConf success. topic=[orders], orderConf=[broker-a:1]\n");
  }
  EXPECT_EQ(desk.Ok("deleteKvConfig -s ORDER_TOPIC_CONFIG -k orders"),
            "delete kv config from namespace success.\n");
  desk.Refused(1, "updateOrderConf -t orders -m get");
  desk.Ok("updateOrderConf -t orders -m put -v broker-b:2");
  EXPECT_THAT(desk.Ok("updateTopic -b $A -t orders -o true -w 3"),
              HasSubstr("orderConf=[broker-a:3]\n"));
  EXPECT_THAT(desk.Ok("updateOrderConf -t orders -m get"), HasSubstr("[broker-a:3;broker-b:2]"));
  EXPECT_EQ(desk.Ok("updateOrderConf -t orders -m delete"),
            "delete orderConf success. topic=[orders]\n");
  desk.Refused(1, "updateOrderConf -t orders -m get");
}

SIM_TEST(MqadminTopics, MakesChangesAndDeletesOne) {
  MqadminDesk desk(ctx, sim);
  EXPECT_EQ(desk.Ok("updateTopic -c sim -t bills -r 3 -a +message.type=FIFO"),
            desk.With("create topic to $A success.\ncreate topic to $B success.\nTopicConfig "
                      "[topicName=bills, readQueueNums=3, writeQueueNums=8, perm=RW-, "
                      "topicFilterType=SINGLE_TAG, topicSysFlag=0, order=false, "
                      "attributes={+message.type=FIFO}]\n"));
  EXPECT_THAT(desk.Ok("topicList"), HasSubstr("\nbills\n"));
  EXPECT_EQ(desk.Ok("topicClusterList -t bills"), "sim\n");
  EXPECT_THAT(desk.Ok("topicRoute -t bills"), HasSubstr("\t\t\t\"readQueueNums\":3,\n"));

  desk.Ok("updateTopic -b $B -t bills -r 5");
  EXPECT_THAT(desk.Ok("updateTopicPerm -c sim -t bills -p 4"),
              desk.Has("from 6 to 4 in $B success"));
  const auto at_b = [&] {
    return client::FetchTopicConfig(ctx, desk.client(), desk.With("$B"), "bills");
  };
  EXPECT_EQ(at_b()->perm, 4);
  EXPECT_EQ(at_b()->read_queue_nums, 5);
  EXPECT_EQ(at_b()->attributes.at("message.type"), "FIFO");
  desk.Ok("updateTopic -b $B -t bills -a -message.type");
  EXPECT_TRUE(at_b()->attributes.empty());

  EXPECT_EQ(desk.Ok("deleteTopic -c sim -t bills"),
            "delete topic [bills] from cluster [sim] success.\n"
            "delete topic [bills] from NameServer success.\n");
  EXPECT_EQ(at_b().error().code(), ErrorCode::kNotFound);
  EXPECT_THAT(desk.Refused(1, "topicRoute -t bills -n $M"),
              HasSubstr("topic bills does not exist"));
}

// MQADMIN-13.
SIM_TEST(MqadminTopics, AnUpdateNamesTheUnreadMessagesOfRemovedQueues) {
  MqadminDesk desk(ctx, sim);
  desk.Put("one", 1);
  desk.Put("two", 1);
  EXPECT_THAT(desk.Run("updateTopic -b $A -t orders -r 1 -w 2").err,
              HasSubstr("they hold 2 messages"));
  EXPECT_EQ(desk.Run("updateTopic -b $A -t orders -r 16 -w 16 -p 4").err, "");
  desk.Commit(0);
  client::UpdateConsumerOffset(ctx, desk.client(), desk.With("$A"), "billing",
                               MqadminDesk::Queue(1), {1})
      .value();

  const MqadminRun run = desk.Run("updateTopic -b $A -t orders -r 1");
  EXPECT_EQ(run.code, 0);
  EXPECT_EQ(run.err,
            desk.With("mqadmin updateTopic: $A: queues 1 to 15 of orders are removed, and consumer "
                      "group billing has 1 unread messages in them. They stay readable until those "
                      "are consumed, except at Apache's broker and before release 0.5\n"));
  EXPECT_THAT(desk.Ok("consumerProgress -g billing"), HasSubstr("Diff Total: 1\n"));
}

// MQADMIN-12, MQADMIN-14.
SIM_TEST(MqadminTopics, AnUpdateKeepsWhatItDoesNotNameAndCopiesThatToABrokerWithoutTheTopic) {
  MqadminDesk desk(ctx, sim);
  const auto at = [&](const char* broker) {
    return client::FetchTopicConfig(ctx, desk.client(), desk.With(broker), "bills").value();
  };
  desk.Ok("updateTopic -b $B -t bills -r 16 -w 12 -p 4 -a +reserve.time=2h,+dedup.window=1m");
  wire::TopicConfig expected = at("$B");

  EXPECT_EQ(desk.Run("updateTopic -c sim -t bills -a +message.type=DELAY,-dedup.window").err, "");

  expected.attributes["message.type"] = "DELAY";
  expected.attributes.erase("dedup.window");
  EXPECT_EQ(wire::ToJson(at("$A")), wire::ToJson(expected));
  EXPECT_EQ(wire::ToJson(at("$B")), wire::ToJson(expected));
}

// MQADMIN-14.
SIM_TEST(MqadminTopics, AnUpdatePutsAnOrderedTopicOntoNoFurtherBroker) {
  MqadminDesk desk(ctx, sim);
  desk.Ok("updateTopic -b $B -t bills -a +message.type=FIFO");

  const MqadminRun run = desk.Run("updateTopic -c sim -t bills -a +reserve.time=2h");

  EXPECT_EQ(run.code, 0);
  EXPECT_THAT(run.err, HasSubstr("broker-a: it does not get the ordered topic bills"));
  EXPECT_FALSE(client::FetchTopicConfig(ctx, desk.client(), desk.With("$A"), "bills").has_value());
}

// MQADMIN-12.
SIM_TEST(MqadminTopics, AnEntryOfAListKeepsWhatItDoesNotName) {
  MqadminDesk desk(ctx, sim);
  desk.Ok("updateSubGroup -b $A -g billing -o true");
  desk.Save("t.json", R"([{"topicName":"orders","perm":4}])");
  desk.Save("g.json", R"([{"groupName":"billing","retryMaxTimes":3}])");

  desk.Ok("updateTopicList -b $A -f /files/t.json");
  desk.Ok("updateSubGroupList -b $A -f /files/g.json");

  const auto topic = client::FetchTopicConfig(ctx, desk.client(), desk.With("$A"), "orders");
  EXPECT_EQ(topic.value().perm, 4);
  EXPECT_EQ(topic.value().write_queue_nums, 2);
  const auto group = client::FetchGroupConfig(ctx, desk.client(), desk.With("$A"), "billing");
  EXPECT_EQ(group.value().retry_max_times, 3);
  EXPECT_TRUE(group.value().consume_message_orderly);
}

// MQADMIN-12.
SIM_TEST(MqadminGroups, AChangeOfTheConsumeModeKeepsTheNumberOfSharedQueues) {
  MqadminDesk desk(ctx, sim);
  desk.Ok("setConsumeMode -c sim -t orders -g billing -m POP -q 3");
  EXPECT_THAT(desk.Ok("setConsumeMode -c sim -t orders -g billing -m POP"),
              HasSubstr("popShareQueueNum[3]"));
}

// MQADMIN-14.
SIM_TEST(MqadminTopics, WithKeepAnUpdateAddsTheTopicToNoBroker) {
  MqadminDesk desk(ctx, sim);
  const auto at = [&](const char* broker) {
    return client::FetchTopicConfig(ctx, desk.client(), desk.With(broker), "bills");
  };
  desk.Ok("updateTopic -b $B -t bills -r 16 -w 12 -p 4 -o true -u true --keep");
  wire::TopicConfig expected = at("$B").value();
  EXPECT_EQ(desk.Run("updateTopic -c sim -t bills -a +message.type=FIFO --keep").err, "");
  expected.attributes["message.type"] = "FIFO";
  EXPECT_EQ(wire::ToJson(at("$B").value()), wire::ToJson(expected));
  EXPECT_FALSE(at("$A").has_value());

  desk.Ok("updateTopic -c sim -t bills -w 5 --keep");
  EXPECT_THAT(desk.Ok("updateOrderConf -t bills -m get"), HasSubstr("[broker-b:5]"));
}

// MQADMIN-12, MQADMIN-14.
SIM_TEST(MqadminGroups, AnUpdateKeepsWhatItDoesNotName) {
  MqadminDesk desk(ctx, sim);
  const auto at = [&](const char* broker) {
    return client::FetchGroupConfig(ctx, desk.client(), desk.With(broker), "billing").value();
  };
  EXPECT_EQ(desk.Run(R"(updateSubGroup -b $B -g billing -r 3 -p {"type":"EXPONENTIAL"})").err, "");
  wire::SubscriptionGroupConfig expected = at("$B");
  EXPECT_EQ(desk.Run("updateSubGroup -c sim -g billing -o true --keep").err, "");
  expected.consume_message_orderly = true;
  EXPECT_EQ(wire::ToJson(at("$A")), wire::ToJson(expected));
  EXPECT_EQ(wire::ToJson(at("$B")), wire::ToJson(expected));

  EXPECT_EQ(desk.Run("updateSubGroup -b $A -g billing -q 2").err, "");
  expected.retry_queue_nums = 2;
  EXPECT_EQ(wire::ToJson(at("$A")), wire::ToJson(expected));
}

SIM_TEST(MqadminTopics, ShowsQueuesAndTheirReaders) {
  MqadminDesk desk(ctx, sim);
  desk.Put("one", 1);
  desk.Commit(0);
  EXPECT_THAT(desk.Ok("topicStatus -t orders"),
              ContainsRegex("#Last Updated\nbroker-a 0 0 0\nbroker-a 1 0 1 [-0-9]+ "
                            "[0-9:]+,[0-9]+\nbroker-b 0 0 0\n"));
  EXPECT_THAT(desk.Ok("topicList -c"), HasSubstr("\nsim orders billing\n"));
  EXPECT_THAT(desk.Ok("allocateMQ -t orders -i y,x"),
              HasSubstr(R"("y":[{"brokerName":"broker-b","queueId":0,)"));
  EXPECT_THAT(desk.Refused(1, "topicStatus -t order"), HasSubstr("did you mean orders?"));
}

// The files are as Notepad saves them. Their entries are more than a broker tells in one answer.
SIM_TEST(MqadminTopics, MakesListsAndExportsThem) {
  MqadminDesk desk(ctx, sim, {{"splitMetadataSize", "2"}});
  desk.Save(
      "t.json",
      "\xef\xbb\xbf[{\"topicName\":\"a\",\"readQueueNums\":3},\r\n{\"topicName\":\"z\"}]\r\n");
  desk.Save("g.json", R"([{"groupName":"y","retryMaxTimes":3}])");
  desk.Save("bad.json", R"([{"topicName":"good"},{"name":"b"}])");
  EXPECT_THAT(desk.Ok("updateTopicList -c sim -f /files/t.json"),
              desk.Has("topic config to $B success"));
  EXPECT_THAT(desk.Ok("updateSubGroupList -b $A -f /files/g.json"),
              desk.Has("group config to $A success"));
  EXPECT_THAT(desk.Refused(2, "updateTopicList -b $A -f /files/bad.json"),
              HasSubstr("bad.json: topicName of entry 2"));
  EXPECT_THAT(desk.Refused(2, "updateTopicList -b $A -f /files/none.json"), HasSubstr("none.json"));

  EXPECT_EQ(desk.Ok("exportMetadata -c sim -f /out"), "export /out/metadata.json success\n");
  const std::string exported = desk.Load("/out/metadata.json");
  for (const char* part : {"\"readQueueNums\":6", "\"topicName\":\"z\"", "\"retryMaxTimes\":3"}) {
    EXPECT_THAT(exported, HasSubstr(part));
  }
  for (const char* part : {"good", "TBW102", "TOOLS_CONSUMER"})
    EXPECT_THAT(exported, Not(HasSubstr(part)));
  desk.Ok("exportConfigs -c sim -f /out");
  EXPECT_THAT(desk.Load("/out/configs.json"), HasSubstr("\"brokerName\":\"broker-b\""));
}

SIM_TEST(MqadminGroups, MakesShowsAndDeletesOne) {
  MqadminDesk desk(ctx, sim);
  EXPECT_THAT(
      desk.Ok(R"(updateSubGroup -c sim -g billing -r 3 -p {"type":"EXPONENTIAL"})"),
      desk.Has("to $B success.\nSubscriptionGroupConfig{groupName=billing, consumeEnable=true, "));
  const std::string config = desk.Ok("getConsumerConfig -g billing");
  EXPECT_THAT(config, HasSubstr("=sim:broker-b="));
  EXPECT_THAT(
      config,
      HasSubstr("\nretryMaxTimes = 3\ngroupRetryPolicy = GroupRetryPolicy{type=EXPONENTIAL,"));
  EXPECT_THAT(desk.Ok("setConsumeMode -c sim -g billing -t orders -m PULL"),
              HasSubstr("consume mode[PULL]"));
  EXPECT_THAT(desk.Ok("setConsumeMode -b $A -g billing -t orders -m POP"),
              HasSubstr("consume mode[POP]"));

  desk.Put("one");
  desk.StartMember();
  desk.StopMember();
  desk.SleepFor(seconds(20));  // A pull that still waits would make the group again.
  EXPECT_THAT(desk.Ok("topicList"), HasSubstr("%RETRY%billing"));
  EXPECT_THAT(desk.Ok("deleteSubGroup -c sim -g billing -r true"),
              desk.Has("[billing] from broker [$B] in cluster [sim] success.\n"));
  EXPECT_EQ(desk.Committed(), -1);
  EXPECT_THAT(desk.Ok("topicList"), Not(HasSubstr("%RETRY%billing")));
  EXPECT_THAT(desk.Refused(1, "getConsumerConfig -g billing"),
              HasSubstr("group billing does not exist"));
}

SIM_TEST(MqadminGroups, ShowsLag) {
  MqadminDesk desk(ctx, sim);
  for (const char* body : {"a", "b", "c"}) desk.Put(body);
  desk.Commit(1);
  const std::string progress = desk.Ok("consumerProgress -g billing");
  EXPECT_THAT(
      progress,
      ContainsRegex(
          "#LastTime\norders broker-a 0 3 1 2 0 [-0-9]+ [0-9:]+\norders broker-a 1 0 0 0 0 N/A\n"));
  EXPECT_THAT(progress, HasSubstr("\nConsume Diff Total: 2\n"));
  EXPECT_THAT(desk.Ok("consumerProgress"), HasSubstr("\nbilling 0 OFFLINE 0 2\n"));
  EXPECT_THAT(desk.Ok("brokerConsumeStats -b $A"), HasSubstr("\norders billing broker-a 0 3 1 2 "));
  EXPECT_THAT(desk.Ok("brokerConsumeStats -b $A -l 3"), Not(HasSubstr("billing")));
  desk.SleepFor(seconds(20));
  EXPECT_THAT(desk.Ok("statsAll -a"),
              ContainsRegex("#OutMsg24Hour\norders billing 2 0.0[0-9] 0.00 3 0\n$"));
  EXPECT_THAT(desk.Ok("statsAll"), HasSubstr("\nTBW102 0 0.00 0 NO_CONSUMER\n"));
  EXPECT_THAT(desk.Refused(1, "consumerProgress -g biling -t orders"),
              HasSubstr("did you mean billing?"));
}

SIM_TEST(MqadminGroups, ShowsClients) {
  MqadminDesk desk(ctx, sim);
  desk.Put("one");
  desk.Commit(0);
  EXPECT_THAT(desk.Refused(1, "consumerConnection -g billing"), HasSubstr("has no member online"));
  desk.StartMember();
  const std::string id = desk.client().client_id();
  const std::string members = desk.Ok("consumerConnection -g billing");
  EXPECT_THAT(members, HasSubstr("#Version\n" + id + " "));
  EXPECT_THAT(members, HasSubstr("\norders red\n\nConsumeType: CONSUME_PASSIVELY\n"));
  EXPECT_THAT(desk.Ok("consumerProgress"), HasSubstr("\nbilling 1 V5_4_0 PUSH CLUSTERING 0 0\n"));
  EXPECT_THAT(desk.Ok("consumerProgress -g billing -s true"),
              HasSubstr("\norders broker-a 0 1 1 " + id.substr(0, id.find('@')) + " 0 0 "));
  EXPECT_THAT(desk.Ok("consumerStatus -g billing -i " + id), HasSubstr("\norders broker-a 0 1\n"));
  const std::string all = desk.Ok("consumerStatus -g billing");
  EXPECT_THAT(all, HasSubstr("\nRebalance OK\n"));
  const size_t path = all.find("V5_4_0 ") + 7;
  EXPECT_THAT(desk.Load(all.substr(path, all.find('\n', path) - path)),
              HasSubstr("#Consumer Offset#"));
  EXPECT_THAT(desk.Refused(1, "consumerStatus -g billing -i other"),
              HasSubstr("has no member other"));
  EXPECT_THAT(desk.Ok("producerConnection -g senders -t orders"), HasSubstr("0001 " + id + " "));
  EXPECT_THAT(desk.Ok("producer -b $A"),
              HasSubstr("producer group (senders) instance : clientId=" + id));
  EXPECT_THAT(desk.Refused(1, "producerConnection -g none -t orders"), HasSubstr("group none"));
}

// MQADMIN-6.
SIM_TEST(MqadminOffsets, MovesAGroupWithoutMembers) {
  MqadminDesk desk(ctx, sim);
  desk.Put("a");
  const std::string then = fmt::to_string(sim.runtime().clock().WallNow().ms - 500);
  for (const char* body : {"b", "c"}) desk.Put(body);
  desk.Commit(3);
  const std::string reset = "resetOffsetByTime -g billing -t orders ";
  EXPECT_THAT(desk.Ok(reset + "--preview -s " + then), HasSubstr("\nbroker-a 0 3 1 2\n"));
  EXPECT_EQ(desk.Committed(), 3);
  EXPECT_THAT(desk.Ok(reset + "-s " + then),
              HasSubstr("#brokerName #queueId #offset\nbroker-a 0 1\n"));
  EXPECT_EQ(desk.Committed(), 1);
  desk.Ok(reset + "-s now -f false");
  EXPECT_EQ(desk.Committed(), 1);
  desk.Ok("updateSubGroup -c sim -g copy");
  EXPECT_THAT(desk.Ok("cloneGroupOffset -s billing -d copy -t orders"),
              HasSubstr("clone group offset success"));
  EXPECT_EQ(desk.Committed("copy"), 1);
  EXPECT_THAT(desk.Ok("skipAccumulatedMessage -g billing -t orders"),
              HasSubstr("\nbroker-a 0 3\n"));
  EXPECT_EQ(desk.Committed(), 3);
  EXPECT_THAT(desk.Ok(reset + "-b $A -q 0 -o 0"), HasSubstr("reset consumer offset to 0\n"));
  EXPECT_EQ(desk.Committed(), 0);
  EXPECT_THAT(desk.Refused(1, reset + "-b $A -q 0 -o 4"), HasSubstr("which goes from 0 to 3"));
  EXPECT_THAT(desk.Refused(1, "resetOffsetByTime -g none -t orders -s now"),
              HasSubstr("group none does not exist"));
  EXPECT_THAT(desk.Refused(1, "cloneGroupOffset -s none -d copy -t orders"),
              HasSubstr("group none has no offsets"));
}

// MQADMIN-11.
SIM_TEST(MqadminOffsets, AResetWithoutForceSkipsNoPoppedMessageThatLacksItsAck) {
  MqadminDesk desk(ctx, sim);
  desk.Put("a");
  const std::string then = fmt::to_string(sim.runtime().clock().WallNow().ms - 500);
  for (const char* body : {"b", "c"}) desk.Put(body);
  const auto member = client::SimpleConsumer::Create(desk.client(), {.group = "billing"}).value();
  member->Subscribe(Scenario::kTopic, "*").value();
  member->Start(ctx).value();
  const auto popped = member->Receive(ctx, {.wait = seconds(5)}).value();
  for (const size_t i : {1, 2}) member->Ack(ctx, popped.at(i).receipt).value();
  member->Close(ctx);
  const std::string reset = "resetOffsetByTime -g billing -t orders -f false ";

  desk.Ok(reset + "-b $A -q 0 -s now");
  EXPECT_EQ(desk.Committed(), 0);
  EXPECT_THAT(desk.Ok("consumerProgress -g billing"), HasSubstr("Diff Total: 1\n"));
  desk.Ok(reset + "-s " + then);
  EXPECT_EQ(desk.Committed(), 0);
  EXPECT_THAT(desk.Ok("consumerProgress -g billing"), HasSubstr("Diff Total: 3\n"));
}

// MQADMIN-11.
SIM_TEST(MqadminOffsets, ACloneRightAfterAResetTakesEffect) {
  MqadminDesk desk(ctx, sim);
  for (const char* body : {"a", "b", "c"}) desk.Put(body);
  desk.Commit(1);
  desk.Ok("updateSubGroup -c sim -g copy");
  desk.Ok("skipAccumulatedMessage -g copy -t orders");

  desk.Ok("cloneGroupOffset -s billing -d copy -t orders");

  EXPECT_EQ(desk.Committed("copy"), 1);
}

// MQADMIN-11.
SIM_TEST(MqadminOffsets, ACloneFailsAtABrokerWithoutAMaster) {
  Scenario s(ctx, sim, {.shapes = {{.size = 2}}});
  s.Begin();
  const auto run = [&](const std::string& line) {
    return RunMqadmin(ctx, sim, s.cluster().name_server_list(), line);
  };
  for (const std::string group : {"billing", "copy"}) run("updateSubGroup -c sim -g " + group);
  ASSERT_TRUE(s.Send("a"));
  ASSERT_EQ(run("skipAccumulatedMessage -g billing -t orders").code, 0);
  s.SleepFor(seconds(30));
  ASSERT_TRUE(s.StopBroker(0));

  const MqadminRun clone = run("cloneGroupOffset -s billing -d copy -t orders");

  EXPECT_EQ(clone.out, "");
  EXPECT_THAT(clone.err, HasSubstr("broker-a has no master"));
}

// MQADMIN-11, SCALE-71.
SIM_TEST(MqadminOffsets, AResetIncludesAWriteQueueThatStaysReadable) {
  MqadminDesk desk(ctx, sim);
  desk.Put("a", 0);
  desk.Put("b", 1);
  desk.Commit(0);
  desk.Ok("skipAccumulatedMessage -g billing -t orders");
  desk.Ok("updateTopic -b $A -t orders -r 1 -w 2");
  const std::string reset = "resetOffsetByTime -g billing -t orders -s 0 -b $A ";

  EXPECT_THAT(desk.Ok(reset + "--preview"),
              testing::EndsWith("#diff\nbroker-a 0 1 0 1\nbroker-a 1 1 0 1\n"));
  EXPECT_THAT(desk.Ok(reset + "-f false"),
              testing::EndsWith("#offset\nbroker-a 0 0\nbroker-a 1 0\n"));
}

// MQADMIN-9.
SIM_TEST(MqadminOffsets, SecondsMoveNoGroupAndTheDateThatWasUnderstoodIsShown) {
  MqadminDesk desk(ctx, sim);
  desk.Put("a");
  desk.Commit(1);
  const std::string reset = "resetOffsetByTime -g billing -t orders -s ";
  EXPECT_EQ(desk.Refused(2, reset + "1767225599"),
            "mqadmin resetOffsetByTime: -s (--timestamp) takes milliseconds, and 1767225599 looks "
            "like seconds: write 1767225599000 for 2025-12-31 23:59:59\n");
  EXPECT_EQ(desk.Committed(), 1);
  EXPECT_THAT(
      desk.Run(reset + "1767225599000").err,
      HasSubstr(
          "mqadmin resetOffsetByTime: -s 1767225599000 is 2025-12-31 23:59:59,000 UTC+00:00\n"));
  EXPECT_EQ(desk.Committed(), 0);
  EXPECT_THAT(desk.Run(reset + "2062-01-01 --preview").err,
              HasSubstr("is 2062-01-01 00:00:00,000 UTC+00:00, which is in the future\n"));
}

SIM_TEST(MqadminOffsets, MovesMembersThatRun) {
  MqadminDesk desk(ctx, sim);
  for (const char* body : {"a", "b"}) desk.Put(body);
  desk.StartMember();
  desk.Ok("resetOffsetByTime -g billing -t orders -s 1971-01-01#00:00:00:000");
  desk.SleepFor(minutes(1));
  desk.Ok("resetOffsetByTime -g billing -t orders -b $A -q 0 -o 1");
  desk.SleepFor(minutes(1));
  EXPECT_THAT(desk.consumed, testing::UnorderedElementsAre("a", "b", "a", "b", "b"));
}

SIM_TEST(MqadminMessages, FindsOneAndTellsWhoHasConsumedIt) {
  MqadminDesk desk(ctx, sim);
  const client::SendResult red = desk.Put("\xc4\xe3\xba\xc3");
  const client::SendResult blue = desk.Put("two", 0, "blue");
  const std::string shown = desk.Ok("queryMsgById -f GBK -i " + red.offset_msg_id);
  EXPECT_THAT(shown, HasSubstr("OffsetID: " + red.offset_msg_id +
                               "\nTopic: orders\nTags: [red]\nKeys: [k1]\n"));
  EXPECT_THAT(shown, HasSubstr("\nMessage Body: 你好\n\n\nWARN: No Consumer\n"));
  EXPECT_EQ(desk.Load("/tmp/rocketmq/msgbodys/" + red.msg_id), "\xc4\xe3\xba\xc3");
  desk.StartMember();
  EXPECT_THAT(desk.Ok("queryMsgByUniqueKey -t orders -i " + red.msg_id),
              HasSubstr("billing, trackType=CONSUMED, "));
  EXPECT_THAT(desk.Ok("queryMsgById -t orders -i " + blue.msg_id),
              HasSubstr("=CONSUMED_BUT_FILTERED"));
  desk.StopMember();
  EXPECT_THAT(desk.Ok("queryMsgByOffset -t orders -b broker-a -i 0 -o 1"),
              testing::AllOf(HasSubstr("\nTags: [blue]\n"), HasSubstr("trackType=NOT_ONLINE")));
  EXPECT_THAT(desk.Ok("queryMsgByKey -t orders -k k1"),
              ContainsRegex("#Offset #IndexKey\n" + red.msg_id +
                            " 0 0 [0-9]+00000@orders@K@k1@.*\n" + blue.msg_id + " 0 1 "));
  desk.Refused(1, "queryMsgByUniqueKey -t orders -s now -i " + red.msg_id);
  EXPECT_THAT(desk.Ok("queryCq -t orders -q 0 -i 1"),
              ContainsRegex("max: 2, min: 0\n=+\nidx: 1\n.*tagsCode=3027034,"));
  EXPECT_THAT(desk.Refused(1, "queryMsgByKey -t orders -k k2"),
              HasSubstr("no message with key k2"));
  EXPECT_THAT(desk.Refused(1, "queryMsgByOffset -t orders -b broker-a -i 0 -o 2"),
              HasSubstr("its max offset 2"));
}

// MQADMIN-6: the place is that of a message, the address that of no broker.
SIM_TEST(MqadminMessages, DialsNoAddressOfAnId) {
  MqadminDesk desk(ctx, sim);
  const std::string id = "0A636363" + desk.Put("one").offset_msg_id.substr(8);
  EXPECT_EQ(desk.Refused(1, "queryMsgById -t orders -i " + id),
            "mqadmin queryMsgById: topic orders has no message " + id + "\n");
}

SIM_TEST(MqadminMessages, HandsOneOverOrSendsItAgain) {
  MqadminDesk desk(ctx, sim);
  const std::string query = "queryMsgById -t orders -i " + desk.Put("one").offset_msg_id;
  desk.StartMember();
  EXPECT_THAT(desk.Ok(query + " -g billing -d " + desk.client().client_id()),
              HasSubstr("consumeResult=CR_SUCCESS"));
  EXPECT_THAT(desk.Ok(query + " -s true"), HasSubstr("SendResult [sendStatus=SEND_OK"));
  desk.SleepFor(seconds(1));
  EXPECT_THAT(desk.consumed, ElementsAre("one", "one", "one"));
}

SIM_TEST(MqadminMessages, SendsNoCopyOfABodyThatItCannotDecompress) {
  MqadminDesk desk(ctx, sim);
  auto request =
      client::MakeSendRequest(ctx, sim.runtime(), desk.client().uniq_ids(), {.group = "senders"},
                              {.topic = MqadminDesk::kTopic, .body = Bytes::Copy("no zlib")})
          .value();
  request.header.sys_flag |= wire::kCompressedFlag;
  desk.client().Call(ctx, desk.With("$A"), request.For(MqadminDesk::Queue())).value();
  desk.SleepFor(seconds(1));

  EXPECT_THAT(desk.Refused(1, "queryMsgById -t orders -s true -i " + request.msg_id),
              HasSubstr("can't be decompressed"));
}

SIM_TEST(MqadminMessages, SendsOneAndShowsItsTrace) {
  MqadminDesk desk(ctx, sim, {{"traceTopicEnable", "true"}});
  const auto traced = client::ClientInstance::Create(
                          sim.runtime(), {.name_servers = desk.cluster().name_server_list(),
                                          .trace_topic = "RMQ_SYS_TRACE_TOPIC"})
                          .value();
  desk.StartMember(traced.get());
  const std::string sent =
      desk.Ok("sendMessage -t orders -p hello~world -c red -k a~b -b broker-b -i 1 -m true");
  EXPECT_THAT(sent, HasSubstr("#Broker Name #QID #Send Result #MsgId\nbroker-b 1 SEND_OK "));
  const std::string id = sent.substr(sent.size() - 33, 32);
  desk.SleepFor(seconds(2));
  EXPECT_THAT(desk.consumed, ElementsAre("hello world"));
  EXPECT_THAT(desk.Ok("queryMsgByKey -t orders -k b"), HasSubstr(id));
  EXPECT_THAT(desk.Ok("queryMsgTraceById -i " + id),
              ContainsRegex("\nPub MQADMIN_PRODUCER .*ms success\n\n#Type #ConsumerGroup .*\nSub "
                            "billing .*ms success\n"));
  EXPECT_THAT(desk.Refused(1, "queryMsgTraceById -i other"),
              HasSubstr("no trace of message other"));
  EXPECT_THAT(desk.Ok("sendMessage -t orders -p x -b broker-a"),
              HasSubstr("\nbroker-a 0 SEND_OK "));
  desk.StopMember();
  traced->Close(ctx);
}

// MQADMIN-6.
SIM_TEST(MqadminMessages, ReadsQueuesWithoutAGroup) {
  MqadminDesk desk(ctx, sim);
  desk.Put("a");
  const std::string then = fmt::to_string(sim.runtime().clock().WallNow().ms - 500);
  for (int i = 0; i < 40; ++i) desk.Put("b", 0, "blue");
  desk.Put("c");
  const auto bodies = [&](const std::string& line) {
    const std::string out = desk.Ok(line);
    std::string all;
    for (size_t at = out.find("BODY: "); at != std::string::npos; at = out.find("BODY: ", at + 1))
      all += out[at + 6];
    return all;
  };
  EXPECT_EQ(bodies("printMsg -t orders"), "a" + std::string(40, 'b') + "c");
  EXPECT_EQ(bodies("printMsg -t orders -s red"), "ac");
  EXPECT_EQ(bodies("printMsg -t orders -s red -b " + then), "c");
  EXPECT_EQ(bodies("printMsg -t orders -e " + then), "a");
  EXPECT_EQ(bodies("consumeMessage -t orders -c 2 -g visitor"), "ab");
  EXPECT_EQ(bodies("consumeMessage -t orders -b broker-a -i 0 -o 40"), "bc");
  EXPECT_EQ(bodies("printMsgByQueue -t orders -a broker-a -i 0 -s red -p true -d true"), "ac");
  EXPECT_EQ(desk.Ok("printMsgByQueue -t orders -a broker-a -i 0 -f true"),
            "Tag: blue Count: 40\nTag: red Count: 2\n");
  EXPECT_THAT(desk.Ok("printMsg -t orders -e " + then), HasSubstr("bodyCRC=1756872259, "));
  EXPECT_THAT(desk.Refused(1, "consumeMessage -t orders -b broker-a -i 7"),
              HasSubstr("has no queue 7"));
  desk.Refused(1, "getConsumerConfig -g visitor");
  EXPECT_EQ(desk.Committed("TOOLS_CONSUMER"), -1);
}

SIM_TEST(MqadminMessages, TimesSends) {
  MqadminDesk desk(ctx, sim);
  EXPECT_THAT(desk.Ok("sendMsgStatus -b broker-b -c 2"),
              ContainsRegex("^(rt=[0-9]+ms, SendResult=.*SEND_OK.*broker-b.*\n){2}$"));
  EXPECT_THAT(desk.Ok("checkMsgSendRT -t orders -a 3"),
              ContainsRegex("\nbroker-a 1 true [0-9]+\nbroker-b 0 true [0-9]+\nAvg RT: "));
  EXPECT_THAT(desk.Ok("clusterRT -a 3 --rounds 1"), ContainsRegex("\nsim broker-b [0-9.]+ 3 0\n"));
  EXPECT_THAT(desk.Ok("brokerStatus -b $B"), HasSubstr("\nputMessageTimesTotal : 6\n"));
}

}  // namespace
}  // namespace rmq::simtest
