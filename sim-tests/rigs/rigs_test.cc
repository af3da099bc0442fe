// Some seeds of each rig, and what shows that the rigs can fail.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/sweep_for_test.h"
#include "rigs/broker/deployment.h"
#include "rigs/worlds.h"
#include "sim/sim_test.h"

namespace rmq::simtest::rigs {
namespace {

uint64_t FirstSeedOf(std::string_view world) {
  return std::ranges::find(kWorlds, world, &NamedWorld::name)->first_seed;
}

void ExpectToPass(std::string_view world, uint64_t seed_count) {
  size_t acknowledged_count = 0;
  int fault_count = 0;
  for (uint64_t seed = FirstSeedOf(world); seed < FirstSeedOf(world) + seed_count; ++seed) {
    const SwarmReport report = RunSeed({.seed = seed});
    ASSERT_TRUE(report.ok()) << "rmq-sim run --seed " << seed << ": " << report.violations[0].text;
    acknowledged_count += report.acked;
    fault_count += report.fault_count;
  }
  EXPECT_GT(acknowledged_count, 10 * seed_count);
  EXPECT_GT(fault_count, seed_count);
}

// RIG-2, RIG-3, RIG-4, RIG-5, RIG-6, RIG-9.
TEST(Rigs, ABrokerRespondsAsTheReference) {
  ExpectToPass("broker", WholeOrPart(400, 60));
}

// RIG-7, RIG-10.
TEST(Rigs, AReplicaGroupRespondsAsOneBroker) {
  ExpectToPass("replicas", WholeOrPart(100, 20));
}

// RIG-8.
TEST(Rigs, AProxyAsksAndTellsWhatItsCallsNeed) {
  ExpectToPass("proxy", WholeOrPart(400, 60));
}

// RIG-1.
TEST(Rigs, ASeedAloneRepeatsItsHistory) {
  for (const std::string_view world : {"broker", "replicas", "proxy"}) {
    const uint64_t seed = FirstSeedOf(world) + 7;
    sim::DrawRecord record;
    const SwarmReport first =
        RunSeed({.seed = seed, .kill_mode = sim::KillMode::kUnwind, .record = &record});
    const SwarmReport again =
        RunSeed({.seed = seed, .kill_mode = sim::KillMode::kAbandon, .replay = &record});
    EXPECT_EQ(again.run.hash, first.run.hash) << world;
  }
}

TEST(Rigs, ARoundHasEachWorldAndNoSeedTwice) {
  std::set<uint64_t> seeds;
  std::set<std::string_view> worlds;
  for (uint64_t place = 0; place < 2 * SeedsInARound(); ++place) {
    const uint64_t seed = SeedOfRound(5 + place / SeedsInARound(), place % SeedsInARound());
    seeds.insert(seed);
    worlds.insert(WorldOfSeed(seed).name);
  }
  EXPECT_EQ(seeds.size(), 2 * SeedsInARound());
  EXPECT_EQ(worlds.size(), kWorlds.size());
  EXPECT_TRUE(seeds.contains(5) && seeds.contains(6));
}

// It acknowledges before its sync, and its only fault is a power cut.
class CarelessBroker final : public Deployment {
 public:
  explicit CarelessBroker(History& history) : history_(history), broker_(history, "careless", {}) {}

  void Start(const KeyValues& keys, Judge& /*judge*/) override {
    broker_.keys = keys;
    broker_.keys.emplace_back("flushDiskType", "ASYNC_FLUSH");
    Pause(milliseconds(0));
  }
  BrokerMachine& master() override { return broker_; }
  Fault DrawFault() override {
    return {.kind = "power cut",
            .strike = [this] { broker_.End(BrokerMachine::Crash::kPowerCut); },
            .recover = [this] { Pause(milliseconds(0)); }};
  }
  void Pause(milliseconds duration) override {
    broker_.End(BrokerMachine::Crash::kStop);
    history_.Sleep(duration);
    broker_.Start();
    history_.Await(seconds(5), [this] { return broker_.has_started(); });
  }

 private:
  History& history_;
  BrokerMachine broker_;
};

// RIG-4.
TEST(Rigs, ExcuseNoLossOfAnAcknowledgedMessage) {
  std::set<std::string> broken;
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    sim::Simulation({.seed = seed}).Run([&](Context& ctx, sim::Simulation& sim) {
      Tally tally;
      History history(ctx, sim, tally, [&](std::string_view invariant, const std::string&) {
        broken.emplace(invariant);
      });
      CarelessBroker broker(history);
      RunCommands(history, broker, /*step_count=*/60);
    });
  }
  EXPECT_THAT(broken, testing::Contains("I1"));
}

// MARK-5.
SIM_TEST(Buggify, FiresAtAQuarterOfTheVisitsOfAQuarterOfTheSites) {
  Tally tally;
  const History history(ctx, sim, tally, {});
  static const std::vector<std::string> kSites = [] {
    std::vector<std::string> sites(400);
    for (size_t i = 0; i < sites.size(); ++i) sites[i] = std::to_string(i);
    return sites;
  }();
  int enabled_count = 0;
  int fired_count = 0;
  for (const std::string& site : kSites) {
    const int before = fired_count;
    for (int visit = 0; visit < 100; ++visit) {
      fired_count += buggifier.load()->Fires(site, Buggifier::Effect::kHarmless) ? 1 : 0;
      EXPECT_FALSE(buggifier.load()->Fires(site, Buggifier::Effect::kFailure));
    }
    enabled_count += fired_count > before ? 1 : 0;
  }
  EXPECT_NEAR(enabled_count, 100, 30);
  EXPECT_NEAR(fired_count, 25 * enabled_count, 200);
}

}  // namespace
}  // namespace rmq::simtest::rigs
