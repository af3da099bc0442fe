// A running group is closed to strangers member by member, by the broker's keys (HA-98).
#include "ha/link.h"
#include "scenarios/replica_scenario.h"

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

}  // namespace
}  // namespace rmq::simtest
