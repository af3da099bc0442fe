// A member that does not lead passes its clients' requests on to the leader
// (spec/ha/forwarding.md).
#include "harness/cluster/broker_view.h"
#include "runtime/gate.h"
#include "scenarios/replica_scenario.h"
#include "sim/sim_network.h"
#include "wire/client_bodies.h"
#include "wire/client_headers.h"
#include "wire/heartbeat_data.h"
#include "wire/offset_headers.h"

namespace rmq::simtest {
namespace {

using testing::ElementsAre;
using wire::RequestCode;
using wire::ResponseCode;

// The pull of a push consumer, which the broker may hold.
Result<wire::RemotingCommand> LongPoll(Context& ctx, ReplicaScenario& s, int member,
                                       seconds timeout = seconds(3),
                                       RequestCode code = RequestCode::kPullMessage) {
  wire::PullMessageRequestHeader header;
  header.consumer_group = "billing";
  header.topic = ReplicaScenario::kTopic;
  header.max_msg_nums = 32;
  header.sys_flag = wire::kPullHasSubscriptionFlag | wire::kPullSuspendsFlag;
  header.subscription = "*";
  header.suspend_timeout_millis = 15'000;
  return s.client().Call(ctx, s.group().broker_at(member).address, wire::MakeRequest(code, header),
                         timeout);
}

std::string SuggestedBroker(const wire::RemotingCommand& answer) {
  return std::string(answer.ext_fields.Find("suggestWhichBrokerId").value_or("none"));
}

// HA-80.
SIM_TEST(Forwarding, AFollowerPassesOnSendsPullsAndOffsetsWithTheAddressOfItsClient) {
  ReplicaScenario three(ctx, sim, {});
  const int leader = three.Begin();
  const int follower = (leader + 1) % 3;
  EXPECT_EQ(three.Send(follower, "forwarded"), ResponseCode::kSuccess);
  EXPECT_EQ(three.Send(leader, "direct"), ResponseCode::kSuccess);
  EXPECT_THAT(three.Read(follower), ElementsAre("forwarded", "direct"));
  EXPECT_EQ(three.Commit(follower, 2), ResponseCode::kSuccess);
  EXPECT_EQ(three.Committed(leader), 2);

  const auto messages = client::DecodeMessages(three.Pull(leader, 0).body, "broker-a").value();
  ASSERT_EQ(messages.size(), 2U);
  EXPECT_EQ(messages[0]->born_host.ip, messages[1]->born_host.ip);
}

SIM_TEST(Forwarding, ASlavePassesOnSendsWhileItHasAMaster) {
  ReplicaScenario pair(ctx, sim, {.mode = GroupMode::kSyncMaster, .size = 2});
  pair.Begin();
  EXPECT_EQ(pair.Send(1, "forwarded"), ResponseCode::kSuccess);
  EXPECT_THAT(pair.Read(0), ElementsAre("forwarded"));
  pair.group().Kill(0);
  pair.SleepFor(seconds(1));
  const Tick sent = ctx.Now();
  EXPECT_EQ(pair.Send(1, "refused"), ResponseCode::kServiceNotAvailable);
  EXPECT_LT(ctx.Now() - sent, milliseconds(100));
}

// HA-81.
SIM_TEST(Forwarding, TheLeaderKnowsAConsumerThatHasOnlyTalkedToAFollower) {
  ReplicaScenario three(ctx, sim, {});
  const int follower = (three.Begin() + 1) % 3;
  wire::HeartbeatData heartbeat;
  heartbeat.client_id = "late-comer";
  heartbeat.consumer_data_set.emplace_back().group_name = "billing";
  wire::RemotingCommand request = wire::MakeRequest(RequestCode::kHeartBeat);
  request.body = Bytes::Copy(wire::ToJson(heartbeat));
  ASSERT_EQ(three.Ask(follower, request).response_code(), ResponseCode::kSuccess);
  const auto members = three.Ask(
      follower,
      wire::MakeRequest(RequestCode::kGetConsumerListByGroup,
                        wire::GetConsumerListByGroupRequestHeader{.consumer_group = "billing"}));
  EXPECT_THAT(members.body.text(), testing::HasSubstr("late-comer"));
}

// HA-81.
SIM_TEST(Forwarding, AClientThatLeavesOneGroupStaysInItsOthers) {
  ReplicaScenario three(ctx, sim, {});
  const int follower = (three.Begin() + 1) % 3;
  wire::RemotingCommand heartbeat = wire::MakeRequest(RequestCode::kHeartBeat);
  heartbeat.body = Bytes::Copy(wire::ToJson(wire::HeartbeatData{
      .client_id = "shop",
      .consumer_data_set = {{.group_name = "billing"}, {.group_name = "audit"}}}));
  three.Ask(follower, heartbeat);
  three.Ask(follower, wire::MakeRequest(RequestCode::kUnregisterClient,
                                        wire::UnregisterClientRequestHeader{
                                            .client_id = "shop", .consumer_group = "audit"}));
  const auto has_member = [&](const std::string& group) {
    const wire::GetConsumerListByGroupRequestHeader header{.consumer_group = group};
    const auto members =
        three.Ask(follower, wire::MakeRequest(RequestCode::kGetConsumerListByGroup, header));
    return members.body.text().contains("shop");
  };
  EXPECT_TRUE(has_member("billing"));
  EXPECT_FALSE(has_member("audit"));
}

// HA-81.
SIM_TEST(Forwarding, APullInASilentTunnelIsAnsweredAndTheNextOneGetsANewTunnel) {
  constexpr uint64_t kNewestConnection = 720'719;  // n - 1 modulo each n up to 16
  ReplicaScenario three(ctx, sim, {});
  const int leader = three.Begin();
  const int follower = (leader + 1) % 3;
  runtime::TaskGroup fault(ctx);
  fault.Spawn("silence", [&](Context& own) {
    own.SleepFor(seconds(1)).value();
    EXPECT_EQ(sim.network().SilenceConnection(three.group().machine(follower), kNewestConnection),
              &three.group().machine(leader));
  });
  const auto answer = LongPoll(ctx, three, follower, seconds(10));
  fault.Wait();
  ASSERT_TRUE(answer.has_value());
  EXPECT_EQ(answer->response_code(), ResponseCode::kPullNotFound);
  EXPECT_EQ(three.Send(leader, "m"), ResponseCode::kSuccess);
  EXPECT_THAT(three.Read(follower), ElementsAre("m"));
}

// HA-81. No probe is sent for a lite pull.
SIM_TEST_SEEDS(Forwarding, ATunnelIsClosedWhenItsLeaderLosesPowerAndLeadsAgain, 10) {
  ReplicaScenario three(ctx, sim, {.sync_flush = true, .keys = {{"preferredLeaderId", "n0"}}});
  three.Begin();
  three.SleepFor(seconds(15));
  ASSERT_EQ(three.AwaitMaster(2), 0);
  runtime::TaskGroup fault(ctx);
  fault.Spawn("power cut", [&](Context& own) {
    own.SleepFor(seconds(1)).value();
    three.group().PowerCut(0);
    three.group().Start(0);
  });
  const auto answer = LongPoll(ctx, three, 1, seconds(10), RequestCode::kLitePullMessage);
  fault.Wait();
  ASSERT_TRUE(answer.has_value());
  EXPECT_EQ(answer->response_code(), ResponseCode::kPullNotFound);
}

// HA-82.
SIM_TEST_SEEDS(Forwarding, ASendToAKilledLeaderThatIsBackAtOnceWaitsForTheElection, 5) {
  ReplicaScenario three(ctx, sim, {});
  const int old = three.Begin();
  three.group().Kill(old);
  three.group().Start(old);
  three.SleepFor(milliseconds(100));
  EXPECT_EQ(three.Send(old, "old route"), ResponseCode::kSuccess);
  EXPECT_THAT(three.Read(old), ElementsAre("old route"));
}

// ACCESS-19. In some seeds the follower that holds the send wins the election.
SIM_TEST_SEEDS(Forwarding, ASendThatWaitsForTheElectionCountsOnceAgainstItsRate, 8) {
  ReplicaScenario three(ctx, sim, {.keys = {{"sendRateLimits", "Topic:orders=1"}}});
  const int old = three.Begin();
  three.group().Kill(old);
  three.SleepFor(milliseconds(10));
  EXPECT_EQ(three.Send((old + 1) % 3, "held"), ResponseCode::kSuccess);
}

SIM_TEST(Forwarding, WithoutAMajorityRequestsAreRefusedAtOnceAfterThreeSeconds) {
  ReplicaScenario three(ctx, sim, {});
  const int leader = three.Begin();
  three.group().Kill(leader);
  three.group().Kill((leader + 1) % 3);
  three.SleepFor(seconds(4));
  const Tick sent = ctx.Now();
  EXPECT_EQ(three.Send((leader + 2) % 3, "m"), ResponseCode::kServiceNotAvailable);
  EXPECT_LT(ctx.Now() - sent, milliseconds(100));
}

// HA-81, HA-83: whichever follower wins, no pull fails.
SIM_TEST_SEEDS(Forwarding, PullsAtTheFollowersOutliveTheLeader, 5) {
  ReplicaScenario three(ctx, sim, {});
  const int leader = three.Begin();
  int consumed = 0;
  runtime::TaskGroup consumers(ctx);
  for (const int follower : {(leader + 1) % 3, (leader + 2) % 3}) {
    consumers.Spawn("consume", [&, follower](Context& own) {
      auto answer = LongPoll(own, three, follower);
      while (answer.has_value() && answer->response_code() == ResponseCode::kPullNotFound) {
        answer = LongPoll(own, three, follower);
      }
      consumed += answer.has_value() && answer->response_code() == ResponseCode::kSuccess ? 1 : 0;
    });
  }
  three.SleepFor(seconds(1));
  three.group().Kill(leader);
  three.SleepFor(milliseconds(50));
  EXPECT_EQ(three.Send((leader + 1) % 3, "after"), ResponseCode::kSuccess);
  consumers.Wait();
  EXPECT_EQ(consumed, 2);
}

// HA-84. The consumer follows suggestions as Apache's do.
SIM_TEST_SEEDS(Forwarding, ALeaderThatStopsSendsItsConsumersToAMemberThatKeepsThem, 5) {
  ReplicaScenario three(ctx, sim, {});
  const int leader = three.Begin();
  int member = leader;
  std::optional<wire::RemotingCommand> last;
  runtime::TaskGroup consumer(ctx);
  consumer.Spawn("consume", [&](Context& own) {
    do {
      const auto answer = LongPoll(own, three, member);
      ASSERT_TRUE(answer.has_value()) << answer.error().ToString();
      last = *answer;
      member = SuggestedBroker(*last) == "0" ? leader : SuggestedBroker(*last)[0] - '1';
    } while (last->response_code() == ResponseCode::kPullNotFound);
  });
  three.SleepFor(seconds(1));
  three.group().Stop(leader);
  three.SleepFor(seconds(2));
  EXPECT_EQ(three.Send(three.AwaitMaster(1), "after"), ResponseCode::kSuccess);
  consumer.Wait();
  ASSERT_EQ(last->response_code(), ResponseCode::kSuccess);
  ASSERT_NE(member, leader);

  three.SleepFor(seconds(40));
  EXPECT_EQ(SuggestedBroker(LongPoll(ctx, three, member).value()), "0");
}

}  // namespace
}  // namespace rmq::simtest
