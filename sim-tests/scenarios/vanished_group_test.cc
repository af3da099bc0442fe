// mqadmin does not pass over a group of brokers that is down.
#include "client/admin/admin_call.h"
#include "client/admin/admin_targets.h"
#include "scenarios/mqadmin_desk.h"

namespace rmq::simtest {
namespace {

using testing::HasSubstr;
using testing::Not;

void CrashBrokerB(MqadminDesk& desk) {
  desk.cluster().KillBroker(1);
  desk.SleepFor(seconds(5));
}

// MQADMIN-15.
SIM_TEST(VanishedGroup, EachChangeOfTheClusterNamesItAndFails) {
  MqadminDesk desk(ctx, sim);
  desk.Commit(0);
  desk.Ok("updateSubGroup -c sim -g copy");
  desk.Save("topics", R"([{"topicName":"listed"}])");
  desk.Save("groups", R"([{"groupName":"listed"}])");
  CrashBrokerB(desk);

  for (const std::string line :
       {"updateTopic -c sim -t bills", "updateTopicList -c sim -f /files/topics",
        "updateTopicPerm -c sim -t orders -p 6", "updateSubGroup -c sim -g audit",
        "updateSubGroupList -c sim -f /files/groups",
        "setConsumeMode -c sim -g billing -t orders -m PULL",
        "resetOffsetByTime -g billing -t orders -s now",
        "skipAccumulatedMessage -c sim -g billing -t orders",
        "cloneGroupOffset -s billing -d copy -t orders", "deleteSubGroup -c sim -g audit",
        "cleanUnusedTopic -c sim", "deleteExpiredCommitLog", "deleteTopic -c sim -t bills",
        "haStatus -c sim"}) {
    EXPECT_THAT(desk.Refused(1, line),
                testing::AllOf(HasSubstr("broker-b vanished "), desk.Has("(last at $B)"),
                               HasSubstr("mqadmin forgetBrokerGroup -c sim -b broker-b")));
  }
  const MqadminRun setting = desk.Run("updateBrokerConfig -c sim -k fileReservedTime -v 7");
  EXPECT_EQ(setting.code, 1);
  EXPECT_THAT(setting.err, HasSubstr("broker-b vanished"));
  EXPECT_THAT(desk.Run("deleteUser -c sim -u alice").err, HasSubstr("broker-b vanished"));
  EXPECT_THAT(desk.Ok("topicList"), HasSubstr("listed"));  // broker-a was changed.
  EXPECT_EQ(desk.Run("updateTopic -b $A -t single -o true").err, "");
}

// MQADMIN-15, NS-31.
SIM_TEST(VanishedGroup, ATopicStaysDeletedIfTheChangeIsRepeatedUntilItSucceeds) {
  MqadminDesk desk(ctx, sim);
  ASSERT_TRUE(desk.StopBroker(1));
  EXPECT_THAT(desk.Refused(1, "deleteTopic -c sim -t orders"), HasSubstr("broker-b vanished"));

  ASSERT_TRUE(desk.StartBroker(1));
  desk.SleepFor(seconds(5));

  EXPECT_THAT(desk.Run("haStatus -c sim").err, Not(HasSubstr("vanished")));
  desk.Ok("haStatus -c sim");
  desk.Ok("deleteTopic -c sim -t orders");
  EXPECT_THAT(desk.Ok("topicList"), Not(HasSubstr("orders")));
}

// MQADMIN-15.
SIM_TEST(VanishedGroup, KeepsItsQueuesOfAnOrderedTopic) {
  MqadminDesk desk(ctx, sim);
  desk.Ok("updateTopic -c sim -t ledger -o true -r 2 -w 2");
  CrashBrokerB(desk);

  desk.Refused(1, "updateTopic -c sim -t ledger -o true -r 2 -w 2");

  EXPECT_THAT(desk.Ok("updateOrderConf -t ledger -m get"), HasSubstr("[broker-a:2;broker-b:2]"));
}

// MQADMIN-16.
SIM_TEST(VanishedGroup, ReportsNameItOnceAndSucceed) {
  MqadminDesk desk(ctx, sim);
  desk.Commit(0);
  CrashBrokerB(desk);

  for (const std::string line :
       {"clusterList", "brokerStatus -c sim", "exportConfigs -c sim -f /out", "consumerProgress",
        "topicStatus -c sim -t orders",
        "skipAccumulatedMessage -c sim -g billing -t orders --preview"}) {
    EXPECT_THAT(desk.Refused(0, line), HasSubstr("broker-b vanished"));
  }
  desk.cluster().KillBroker(0);
  desk.SleepFor(seconds(5));
  EXPECT_THAT(desk.Run("clusterList").err,
              testing::AllOf(HasSubstr("broker-a vanished"), HasSubstr("no broker is registered")));
  EXPECT_EQ(desk.Run("updateTopic -c sim -t bills").code, 1);
  EXPECT_THAT(desk.Run("updateTopicPerm -c sim -t orders -p 6").err, HasSubstr("vanished"));
}

void ExpectRememberedAfterRestartOf(Context& ctx, sim::Simulation& sim, int restarted) {
  MqadminDesk desk(ctx, sim);
  CrashBrokerB(desk);
  desk.cluster().KillNameServer(restarted);
  EXPECT_THAT(desk.Refused(1, "updateTopic -c sim -t bills"), HasSubstr("broker-b vanished"));
  desk.cluster().StartNameServer(restarted);
  desk.SleepFor(seconds(40));

  EXPECT_THAT(desk.Refused(1, "updateTopic -c sim -t bills"), HasSubstr("broker-b vanished"));
}

// MQADMIN-15.
SIM_TEST(VanishedGroup, IsRememberedThoughTheFirstNameServerRestarts) {
  ExpectRememberedAfterRestartOf(ctx, sim, 0);
}

// MQADMIN-15.
SIM_TEST(VanishedGroup, IsRememberedThoughTheSecondNameServerRestarts) {
  ExpectRememberedAfterRestartOf(ctx, sim, 1);
}

// MQADMIN-15.
SIM_TEST(VanishedGroup, ASilentNameServerCostsOneSecond) {
  MqadminDesk desk(ctx, sim);
  const std::string nobody = Endpoint{sim.test_machine().ip(), 9999}.ToString();
  const auto deaf = sim.runtime().network().Listen(ctx, {sim.test_machine().ip(), 9999}).value();
  const Tick began = ctx.Now();

  EXPECT_EQ(desk.Run("updateTopic -c sim -t bills -n " + nobody + ";$N").code, 0);

  EXPECT_EQ((ctx.Now() - began) / seconds(1), 1);
}

// MQADMIN-17, NS-33.
SIM_TEST(VanishedGroup, IsForgottenByACommandThatRefusesARegisteredGroup) {
  MqadminDesk desk(ctx, sim);
  CrashBrokerB(desk);
  EXPECT_THAT(desk.Refused(1, "forgetBrokerGroup -c sim -b broker-a"), HasSubstr("is registered"));
  const wire::ForgetBrokerGroupRequestHeader header{.cluster = "sim", .broker_name = "broker-a"};
  EXPECT_FALSE(client::TellServer(ctx, desk.client(), desk.With("$N"),
                                  wire::MakeRequest(wire::kForgetBrokerGroup, header), "forget")
                   .has_value());
  EXPECT_THAT(desk.Refused(1, "forgetBrokerGroup -c other -b broker-b"),
              HasSubstr("broker-b was in the cluster sim, not in other"));
  EXPECT_THAT(desk.Refused(0, "forgetBrokerGroup -c sim -b brokerb"),
              HasSubstr("did you mean broker-b?"));
  desk.Ok("forgetBrokerGroup -c sim -b broker-b -n $N");
  desk.Refused(1, "haStatus -c sim");

  EXPECT_EQ(desk.Ok("forgetBrokerGroup -c sim -b broker-b"),
            desk.With("forget broker group [broker-b] of cluster [sim] in name server [$M] "
                      "success.\n"));

  EXPECT_EQ(desk.Run("updateTopic -c sim -t bills").err, "");
  desk.Ok("haStatus -c sim");
  EXPECT_THAT(desk.Refused(0, "forgetBrokerGroup -c sim -b broker-b"),
              HasSubstr("no NameServer remembers broker-b"));
  desk.cluster().KillNameServer(0);
  EXPECT_THAT(desk.Refused(1, "forgetBrokerGroup -c sim -b broker-b"), desk.Has("$N"));
}

// NS-31, NS-32.
SIM_TEST(VanishedGroup, IsHiddenFromApachesRequestAndCanBeTurnedOff) {
  MqadminDesk desk(ctx, sim);
  CrashBrokerB(desk);

  const auto plain =
      client::AskServer(ctx, desk.client(), desk.With("$N"),
                        wire::MakeRequest(wire::RequestCode::kGetBrokerClusterInfo), "brokers")
          .value();

  EXPECT_THAT(std::string(plain.body.text()),
              Not(testing::AnyOf(HasSubstr("broker-b"), HasSubstr("vanished"))));
  desk.Ok("updateNamesrvConfig -k vanishedBrokerReservedTime -v 0");
  desk.Ok("updateTopic -c sim -t bills");
}

}  // namespace
}  // namespace rmq::simtest
