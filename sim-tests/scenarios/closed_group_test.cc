// A running group is closed to strangers member by member, by the broker's keys (HA-98). Its
// leader hands over before its own restart.
#include "ha/link.h"
#include "scenarios/replica_scenario.h"
#include "wire/json_bean.h"
#include "wire/namesrv_headers.h"
#include "wire/route_data.h"

namespace rmq::simtest {
namespace {

const KeyValues kWithSecret = {
    {"innerClientAuthenticationCredentials", R"({"accessKey":"inner","secretKey":"s3cret"})"}};

KeyValues WithSecretAnd(KeyValues keys) {
  keys.insert(keys.end(), kWithSecret.begin(), kWithSecret.end());
  return keys;
}

void RestartWithKeys(Context& ctx, ReplicaScenario& s, int member, const KeyValues& keys) {
  s.group().Stop(member);
  ASSERT_TRUE(WaitUntil(ctx, seconds(30), [&] { return !s.group().Runs(member); }));
  s.group().Start(member, keys);
  s.SleepFor(seconds(5));
}

bool DescribesItsLogToAStranger(Context& ctx, sim::Simulation& sim, const std::string& address) {
  ha::Link link = ha::Link::Connect(ctx, sim.runtime().network(), address, seconds(3)).value();
  return link
      .Call(ctx, {.type = ha::RequestType::kDescribe,
                  .group = ReplicaGroup::kName,
                  .member = "stranger",
                  .sender = ha::Sender{.cluster = "sim"}})
      .has_value();
}

bool SendsItsLogAsToAJavaSlave(Context& ctx, sim::Simulation& sim, const std::string& address) {
  ha::Link link = ha::Link::Connect(ctx, sim.runtime().network(), address, seconds(3), 0).value();
  return link.ReadOffset(ctx).has_value();
}

// Once it is closed, the last member loses its disk and copies the log again.
void CloseMemberByMember(Context& ctx, sim::Simulation& sim, ReplicaScenario& s) {
  const int last = s.group().size() - 1;
  s.Begin();
  for (const KeyValues& keys : {kWithSecret, WithSecretAnd({{"authenticationEnabled", "true"},
                                                            {"accessLogOnly", "true"}})}) {
    for (int member = 0; member <= last; ++member) {
      RestartWithKeys(ctx, s, member, keys);
      const int master = s.AwaitMaster(last);
      ASSERT_GE(master, 0);
      EXPECT_EQ(s.Send(master, "paid"), wire::ResponseCode::kSuccess);
      EXPECT_TRUE(DescribesItsLogToAStranger(ctx, sim, s.group().ha_address(member)));
    }
  }
  const KeyValues closed = WithSecretAnd({{"authenticationEnabled", "true"}});
  for (int member = 0; member <= last; ++member) {
    RestartWithKeys(ctx, s, member, closed);
    EXPECT_FALSE(DescribesItsLogToAStranger(ctx, sim, s.group().ha_address(member)));
  }
  s.group().LoseDisk(last);
  s.SleepFor(seconds(30));
  s.group().Start(last, closed);
  EXPECT_TRUE(s.AwaitEqualLogs(0, last));
  EXPECT_THAT(s.group().LogOf(last), testing::HasSubstr("paid"));
}

SIM_TEST_SEEDS(ClosedGroup, ADLedgerGroupElectsAndCopiesOnItsWayThere, 3) {
  ReplicaScenario s(ctx, sim, {.mode = GroupMode::kDLedger, .size = 3});
  CloseMemberByMember(ctx, sim, s);
}

SIM_TEST(ClosedGroup, AMasterServesItsSlaveAndListedAddressesAlone) {
  ReplicaScenario s(ctx, sim, {.mode = GroupMode::kSyncMaster, .size = 2});
  CloseMemberByMember(ctx, sim, s);
  EXPECT_FALSE(SendsItsLogAsToAJavaSlave(ctx, sim, s.group().ha_address(0)));

  const std::string listed = sim.test_machine().ip().ToString() + "/32";
  RestartWithKeys(
      ctx, s, 0,
      WithSecretAnd({{"authenticationEnabled", "true"}, {"haAdmittedAddresses", listed}}));
  EXPECT_TRUE(SendsItsLogAsToAJavaSlave(ctx, sim, s.group().ha_address(0)));
}

// By their ids.
std::map<int64_t, std::string> MembersInRoute(Context& ctx, ReplicaScenario& s) {
  const auto answer =
      s.client().Call(ctx, s.name_servers().name_server_address(0),
                      wire::MakeRequest(wire::RequestCode::kGetRouteInfoByTopic,
                                        wire::GetRouteInfoRequestHeader{.topic = s.kTopic}));
  const auto route = wire::FromJson<wire::TopicRouteData>(answer.value().body);
  if (!route.has_value()) return {};
  const auto& members = route->broker_datas.at(0).broker_addrs;
  return {members.begin(), members.end()};
}

// DLEDGER-16.
SIM_TEST_SEEDS(RollingRestart, EachRouteDuringATransferNamesAMasterThatTakesSends, 5) {
  ReplicaScenario s(ctx, sim, {});
  const int former = s.Begin();
  const int next = (former + 1) % 3;
  s.SleepFor(seconds(11));
  wire::RemotingCommand update = wire::MakeRequest(wire::RequestCode::kUpdateBrokerConfig);
  update.body = Bytes::Copy(fmt::format("preferredLeaderId=n{}", next));
  for (const int member : {next, 3 - former - next, former})
    ASSERT_EQ(s.Ask(member, update).code, 0);

  std::vector<int> masters;
  runtime::TaskGroup sends(ctx);
  for (const Tick end = ctx.Now() + seconds(2); ctx.Now() < end; s.SleepFor(milliseconds(20))) {
    const std::string master = MembersInRoute(ctx, s)[wire::kMasterId];
    ASSERT_NE(master, "");
    const int member = master == s.group().broker_at(former).address ? former : next;
    if (masters.empty() || masters.back() != member) masters.push_back(member);
    sends.Spawn("send", [&s, member](Context& own) {
      EXPECT_EQ(s.Send(own, member, "paid"), wire::ResponseCode::kSuccess);
    });
  }
  sends.Wait();
  EXPECT_THAT(masters, testing::ElementsAre(former, next));
  EXPECT_EQ(MembersInRoute(ctx, s)[former + 1], s.group().broker_at(former).address);
}

// DLEDGER-16.
SIM_TEST(RollingRestart, ALeaderWithoutASuccessorGivesUpItsId) {
  ReplicaScenario s(ctx, sim, {});
  const int former = s.Begin();
  for (const int other : {1, 2}) s.group().Kill((former + other) % 3);
  s.SleepFor(seconds(8));
  EXPECT_THAT(MembersInRoute(ctx, s),
              testing::ElementsAre(testing::Pair(former + 1, s.group().broker_at(former).address)));
}

}  // namespace
}  // namespace rmq::simtest
