// Members of an elected group are replaced as Kubernetes replaces pods: one is stopped, its address
// goes dark, and it returns at another. With shutdownForwardMillis no send fails.
#include "ha/replica_state.h"
#include "harness/cluster/broker_view.h"
#include "metrics/scrape_for_test.h"
#include "runtime/gate.h"
#include "scenarios/replica_scenario.h"
#include "wire/namesrv_headers.h"
#include "wire/route_data.h"

namespace rmq::simtest {
namespace {

using testing::ElementsAre;
using testing::StartsWith;
using wire::ResponseCode;

constexpr seconds kForwarding{35};

GroupOptions Pods(GroupMode mode, seconds forwarding, KeyValues keys = {}) {
  keys.insert(keys.end(), {{"shutdownForwardMillis", fmt::to_string(forwarding.count() * 1000)},
                           {"metricsExporterType", "PROM"}});
  if (mode == GroupMode::kDLedger) {
    keys.emplace_back("dLegerPeers", "n0-n0:10912;n1-n1:10912;n2-n2:10912");
  }
  return {.mode = mode, .size = mode == GroupMode::kDLedger ? 3 : 2, .keys = std::move(keys)};
}

// The addresses in the route of the topic, by broker id.
std::map<int64_t, std::string> RouteOf(Context& ctx, ReplicaScenario& s) {
  const auto route = Ask<wire::TopicRouteData>(
      ctx, s.client(), {"NameServer", s.name_servers().name_server_list()},
      wire::RequestCode::kGetRouteInfoByTopic,
      wire::GetRouteInfoRequestHeader{.topic = ReplicaScenario::kTopic});
  if (!route.has_value() || route->broker_datas.empty()) return {};
  return {route->broker_datas[0].broker_addrs.begin(), route->broker_datas[0].broker_addrs.end()};
}

bool IsInRoute(Context& ctx, ReplicaScenario& s, int member) {
  return std::ranges::any_of(RouteOf(ctx, s), [&](const auto& entry) {
    return entry.second == s.group().broker_at(member).address;
  });
}

// Sends as Java's producer does: to the master of a route that it fetches every 30 s.
class SlowRouteProducer {
 public:
  SlowRouteProducer(Context& ctx, ReplicaScenario& s) : s_(s) {
    ctx.executor().Spawn(gate_, "produce", [this](Context& own) { Run(own); });
  }
  void Stop(Context& ctx) {
    stops_ = true;
    WaitUntil(ctx, seconds(10), [&] { return gate_.fiber_count() == 0; });
    gate_.Close(ctx);
  }

  int acknowledged = 0;
  int failed = 0;

 private:
  void Run(Context& ctx) {
    std::string master;
    Tick next_route;
    while (!stops_ && ctx.SleepFor(milliseconds(100)).has_value()) {
      if (ctx.Now() >= next_route || master.empty()) {
        master = RouteOf(ctx, s_)[wire::kMasterId];
        next_route = ctx.Now() + seconds(30);
      }
      wire::SendMessageRequestHeader header;
      header.producer_group = "shop";
      header.topic = ReplicaScenario::kTopic;
      wire::RemotingCommand request = wire::MakeRequest(wire::RequestCode::kSendMessageV2);
      wire::EncodeSendMessageHeader(header, request.ext_fields);
      request.body = Bytes::Copy("m");
      const auto answer = s_.client().Call(ctx, master, std::move(request), seconds(3));
      ++(answer.has_value() && answer->response_code() == ResponseCode::kSuccess ? acknowledged
                                                                                 : failed);
    }
  }

  ReplicaScenario& s_;
  bool stops_ = false;
  runtime::Gate gate_;
};

bool EndsWithin(Context& ctx, ReplicaScenario& s, int member, nanoseconds at_most) {
  return WaitUntil(ctx, at_most, [&] { return !s.group().Runs(member); });
}

// Replaces the leader, each other member, and then the leader again. Returns the failed sends.
int FailuresOfRollout(Context& ctx, sim::Simulation& sim, GroupMode mode, seconds forwarding) {
  ReplicaScenario s(ctx, sim, Pods(mode, forwarding));
  const int size = s.group().size();
  const int first = s.Begin();
  SlowRouteProducer producer(ctx, s);
  s.SleepFor(seconds(2));
  for (int step = 0; step <= size; ++step) {
    const int member = step < size ? (first + step) % size : s.AwaitMaster(size - 1);
    s.group().Stop(member);
    EXPECT_TRUE(EndsWithin(ctx, s, member, forwarding + seconds(5)));
    s.group().Move(member);
    s.SleepFor(seconds(3));
    s.group().Start(member);
    EXPECT_GE(s.AwaitMaster(size - 1), 0);
  }
  producer.Stop(ctx);
  EXPECT_GT(producer.acknowledged, 0);
  EXPECT_GE(std::ssize(s.Read(s.AwaitMaster(size - 1))), producer.acknowledged);
  return producer.failed;
}

// BROKER-135, HA-110.
SIM_TEST_SEEDS(Rollout, OfADLedgerGroupFailsNoSend, 3) {
  EXPECT_EQ(FailuresOfRollout(ctx, sim, GroupMode::kDLedger, kForwarding), 0);
}

SIM_TEST_SEEDS(Rollout, OfAControllerPairFailsNoSend, 3) {
  EXPECT_EQ(FailuresOfRollout(ctx, sim, GroupMode::kController, kForwarding), 0);
}

SIM_TEST(Rollout, FailsSendsWithoutForwarding) {
  EXPECT_GT(FailuresOfRollout(ctx, sim, GroupMode::kDLedger, seconds(0)), 0);
}

// BROKER-135, BROKER-136.
SIM_TEST(StopDelay, ALeaderHandsOverLeavesTheRoutesAndForwardsUntilItsTimeIsOver) {
  ReplicaScenario three(ctx, sim, Pods(GroupMode::kDLedger, kForwarding));
  const int old = three.Begin();
  const Endpoint probes{three.group().machine(old).ip(), 5557};
  three.group().Stop(old);
  three.SleepFor(seconds(2));
  EXPECT_NE(three.AwaitMaster(2), old);
  EXPECT_THAT(metrics::Probe(ctx, sim.runtime(), probes, "/readyz"), StartsWith("503"));
  EXPECT_THAT(metrics::Probe(ctx, sim.runtime(), probes, "/livez"), StartsWith("200"));
  three.SleepFor(seconds(31));  // A period of registration has passed.
  EXPECT_FALSE(IsInRoute(ctx, three, old));
  EXPECT_EQ(RouteOf(ctx, three).size(), 2U);
  EXPECT_EQ(three.Send(old, "late"), ResponseCode::kSuccess);
  EXPECT_THAT(three.Read(old), ElementsAre("late"));
  EXPECT_TRUE(EndsWithin(ctx, three, old, seconds(4)));
}

// BROKER-135.
SIM_TEST(StopDelay, AFollowerLeavesTheRoutesAndStillForwards) {
  ReplicaScenario three(ctx, sim, Pods(GroupMode::kDLedger, kForwarding));
  const int leader = three.Begin();
  const int follower = (leader + 1) % 3;
  EXPECT_EQ(three.Send(follower, "early"), ResponseCode::kSuccess);
  ASSERT_TRUE(IsInRoute(ctx, three, follower));
  three.group().Stop(follower);
  three.SleepFor(seconds(1));
  EXPECT_FALSE(IsInRoute(ctx, three, follower));
  EXPECT_EQ(three.Send(follower, "late"), ResponseCode::kSuccess);
  EXPECT_EQ(three.AwaitMaster(2), leader);
}

// BROKER-136.
SIM_TEST(StopDelay, EndsWithTheLastClient) {
  ReplicaScenario three(ctx, sim, Pods(GroupMode::kDLedger, kForwarding));
  const int old = three.Begin();
  three.group().Stop(old);
  EXPECT_FALSE(EndsWithin(ctx, three, old, seconds(5)));
  three.client().Close(ctx);
  EXPECT_TRUE(EndsWithin(ctx, three, old, seconds(3)));
}

// BROKER-137.
SIM_TEST(StopDelay, EndsWithASecondSignal) {
  ReplicaScenario three(ctx, sim, Pods(GroupMode::kDLedger, kForwarding));
  const int old = three.Begin();
  three.group().Stop(old);
  EXPECT_FALSE(EndsWithin(ctx, three, old, seconds(5)));
  three.group().StopAgain(old);
  EXPECT_TRUE(EndsWithin(ctx, three, old, seconds(3)));
}

// HA-111.
SIM_TEST_SEEDS(StopDelay, ASecondHandOverPassesOverTheMemberThatStops, 5) {
  ReplicaScenario three(ctx, sim, Pods(GroupMode::kDLedger, kForwarding));
  const int first = three.Begin();
  three.group().Stop(first);
  three.SleepFor(seconds(2));
  const int second = three.AwaitMaster(2);
  const int64_t term = three.group().NoteOf(second).term;
  three.group().Stop(second);
  const std::vector<std::string> sent = three.SendMany(first, "during", 30);
  three.SleepFor(seconds(2));
  const int third = three.AwaitMaster(2);
  EXPECT_EQ(third, 3 - first - second);
  EXPECT_EQ(three.group().NoteOf(third).term, term + 1);
  EXPECT_EQ(three.Read(first), sent);
  EXPECT_EQ(RouteOf(ctx, three).size(), 1U);
}

// HA-111.
SIM_TEST(StopDelay, APreferredLeaderThatStopsIsNotHandedTheLeadershipBack) {
  ReplicaScenario three(ctx, sim,
                        Pods(GroupMode::kDLedger, kForwarding, {{"preferredLeaderId", "n0"}}));
  three.Begin();
  three.SleepFor(seconds(15));
  ASSERT_EQ(three.AwaitMaster(2), 0);
  const int64_t term = three.group().NoteOf(0).term;
  three.group().Stop(0);
  three.SleepFor(seconds(30));
  EXPECT_EQ(three.group().NoteOf(1).term, term + 1);
}

// HA-110.
SIM_TEST(StopDelay, ALeaderWithoutASuccessorServesUntilOneIsReady) {
  ReplicaScenario pair(ctx, sim, Pods(GroupMode::kController, kForwarding));
  const int leader = pair.Begin();
  pair.group().Kill(1 - leader);
  pair.SleepFor(seconds(5));
  pair.group().Stop(leader);
  pair.SleepFor(seconds(5));
  EXPECT_TRUE(IsInRoute(ctx, pair, leader));
  EXPECT_EQ(pair.Send(leader, "alone"), ResponseCode::kSuccess);
  pair.group().Start(1 - leader);
  pair.SleepFor(seconds(10));
  EXPECT_EQ(pair.AwaitMaster(), 1 - leader);
  EXPECT_THAT(pair.Read(leader), ElementsAre("alone"));
}

// BROKER-136.
SIM_TEST(StopDelay, AGroupThatIsStoppedAsAWholeEndsInTime) {
  ReplicaScenario three(ctx, sim, Pods(GroupMode::kDLedger, kForwarding));
  const int leader = three.Begin();
  for (int member = 0; member < 3; ++member) three.Send(member, "m");
  for (int member = 0; member < 3; ++member) three.group().Stop(member);
  three.SleepFor(seconds(5));
  EXPECT_EQ(three.Send(leader, "late"), ResponseCode::kSuccess);
  for (int member = 0; member < 3; ++member)
    EXPECT_TRUE(EndsWithin(ctx, three, member, kForwarding));
}

}  // namespace
}  // namespace rmq::simtest
