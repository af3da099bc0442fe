// Twins: spec/sim/twins.md.
#include "replay/twin.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/sweep_for_test.h"
#include "harness/checkers/invariants.h"
#include "runtime/replace_file.h"

namespace rmq::simtest {
namespace {

using testing::AllOf;
using testing::HasSubstr;

// Writes down what time it is, again and again.
void KeepDiary(Context& ctx, runtime::Runtime& runtime, bool rests_until_the_full_second) {
  const auto directory = runtime.files().OpenDirectory(ctx, "/diary", /*create=*/true);
  for (int page = 0; page < 10; ++page) {
    const int64_t now_ms = runtime.clock().WallNow().ms;
    const std::string text = fmt::format("{}", now_ms);
    (void)runtime::ReplaceFile(ctx, **directory, fmt::format("page-{}", page), text);
    const milliseconds rest(rests_until_the_full_second ? 1000 - now_ms % 1000 : 1000);
    (void)ctx.SleepFor(rest);
  }
}

SwarmReport RunDiary(const SwarmOptions& options, bool rests_until_the_full_second) {
  sim::Simulation sim({.seed = options.seed,
                       .faulty_clocks = true,
                       .clocks_kept_right = options.twin == Twin::kWithRightClocks,
                       .log_sink = options.log_sink,
                       .log_level = options.log_level,
                       .trace_sink = options.trace_sink});
  if (options.watch) {
    sim.hash().Watch([&](const sim::TraceEvent& event) { options.watch(sim.Now(), event); });
  }
  SwarmReport report;
  report.run = sim.Run([&](Context& ctx, sim::Simulation& world) {
    sim::Process& writer = world.Start(world.AddMachine("desk"), "writer",
                                       [&](Context& own, runtime::Runtime& runtime) {
                                         KeepDiary(own, runtime, rests_until_the_full_second);
                                       });
    (void)world.WaitForEnd(ctx, writer);
  });
  report.clocks_were_good = sim.clocks_are_good();
  return report;
}

// TWIN-1.
TEST(Twins, MayWriteOtherStamps) {
  const World world = [](const SwarmOptions& options) { return RunDiary(options, false); };
  for (uint64_t seed = 1; seed <= 5; ++seed) EXPECT_TRUE(RunTwins(world, {.seed = seed}).ok());
}

// TWIN-2, TWIN-4.
TEST(Twins, MustNotDecideByAWallClock) {
  const World world = [](const SwarmOptions& options) { return RunDiary(options, true); };
  const SwarmReport report = RunTwins(world, {.seed = 1});
  ASSERT_EQ(report.violations.size(), 1U);
  EXPECT_EQ(report.violations.front().checker, "I18");
  EXPECT_THAT(report.violations.front().text,
              AllOf(HasSubstr("after 'desk/writer /diary"), HasSubstr("page-1")));
}

// TWIN-3.
TEST(Twins, OfTheSwarmDoTheSame) {
  for (uint64_t seed = 1; seed <= WholeOrPart(6U, 1U); ++seed) {
    for (const Violation& violation : RunTwins(RunSwarmSeed, {.seed = seed}).violations) {
      ADD_FAILURE() << "seed " << seed << ": " << CheckerInWords(violation.checker) << ": "
                    << violation.text;
    }
  }
}

// TWIN-3. A broker's clock is minutes off in the calm phase.
TEST(Twins, GetTheSameChecksHoweverWrongAClockIs) {
  EXPECT_TRUE(RunTwins(RunSwarmSeed, {.seed = 79}).ok());
}

}  // namespace
}  // namespace rmq::simtest
