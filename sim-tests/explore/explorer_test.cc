#include "explore/explorer.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>

namespace rmq::simtest {
namespace {

bool OneInAHundred(sim::Draws& draws, runtime::Site site) {
  return draws.Chance(site, sim::kNoObject, 1, 100);
}

// Breaks if three things happen that have nothing to do with one another, each in one of a hundred
// runs: once in a million seeds. The first seed that does is 1,596,106.
SwarmReport RunUnlucky(const SwarmOptions& options) {
  Oracle oracle;
  sim::Simulation sim({.seed = options.seed,
                       .record = options.record,
                       .replay = options.replay,
                       .suffix_key = options.suffix_key});
  oracle.WatchViolations([&](const Violation& violation) {
    if (options.ends_with) options.ends_with(violation);
  });
  SwarmReport report;
  report.run = sim.Run([&](Context& ctx, sim::Simulation& world) {
    const bool full = OneInAHundred(world.draws(), "unlucky: the disk is full");
    if (full) RMQ_REACHED("test: the disk is full");
    (void)ctx.SleepFor(milliseconds(1));
    const bool killed = OneInAHundred(world.draws(), "unlucky: a kill");
    if (killed) RMQ_REACHED("test: a kill");
    const bool heads = world.draws().Draw("unlucky: coin", sim::kNoObject, 2) == 1;
    if (heads) RMQ_REACHED("test: what every other run does");
    (void)ctx.SleepFor(milliseconds(1));
    const bool late = OneInAHundred(world.draws(), "unlucky: an answer is late");
    if (late) RMQ_REACHED("test: an answer is late");
    if (full && killed && late) oracle.Report("I1", "a message is lost");
  });
  report.violations = oracle.violations();
  return report;
}

// EXPLORE-1, EXPLORE-2.
TEST(Explore, FindsWhatOneSeedInAMillionShowsWithin20000Runs) {
  const std::string scripts = testing::TempDir() + "explore";
  std::filesystem::create_directories(scripts);
  const Explored explored =
      Explore(RunUnlucky, {.runs = 20'000, .jobs = 1, .stop_at_first = true, .scripts = scripts});
  RecordProperty("seeds", static_cast<int>(explored.seeds));
  RecordProperty("branches", static_cast<int>(explored.branches));
  ASSERT_THAT(explored.files_by_cause,
              testing::ElementsAre(testing::Pair("I1 a message is lost", testing::SizeIs(1))))
      << explored.seeds << " seeds, " << explored.branches << " branches";

  // Its script is a run like any other.
  const Result<RunRecord> record = RunRecord::Load(explored.files_by_cause.begin()->second.front());
  ASSERT_TRUE(record.has_value()) << record.error().message();
  const SwarmReport replayed = RunUnlucky({.seed = record->draws.seed, .replay = &record->draws});
  EXPECT_EQ(replayed.run.hash, record->hash);
  EXPECT_FALSE(replayed.ok());
}

// Fails, and only then gets to what is rare.
SwarmReport RunBroken(const SwarmOptions& options) {
  Oracle oracle;
  sim::Simulation sim({.seed = options.seed, .suffix_key = options.suffix_key});
  oracle.WatchViolations([&](const Violation& violation) { options.ends_with(violation); });
  SwarmReport report;
  report.run = sim.Run([&](Context&, sim::Simulation& world) {
    oracle.Report("I1", "a message is lost");
    if (OneInAHundred(world.draws(), "broken: a kill")) RMQ_REACHED("test: a kill after the end");
  });
  report.violations = oracle.violations();
  return report;
}

// EXPLORE-3, EXPLORE-4.
TEST(Explore, SplitsNoRunThatHasFailed) {
  const std::string scripts = testing::TempDir() + "explore";
  std::filesystem::create_directories(scripts);
  const Explored explored = Explore(RunBroken, {.runs = 300, .jobs = 1, .scripts = scripts});
  EXPECT_EQ(explored.seeds, 300U);
  EXPECT_EQ(explored.branches, 0U);
  EXPECT_EQ(explored.failed, 300U);
  EXPECT_THAT(explored.files_by_cause,
              testing::ElementsAre(testing::Pair("I1 a message is lost", testing::SizeIs(100))));
}

}  // namespace
}  // namespace rmq::simtest
