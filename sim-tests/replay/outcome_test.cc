// What a run tells people: REPLAY-13 of spec/sim/replay.md.
#include "replay/outcome.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>
#include <iterator>

#include "base/source_path_for_test.h"
#include "harness/checkers/invariants.h"

namespace rmq::simtest {
namespace {

std::string SourceFile(std::string_view path) {
  std::ifstream file(SourcePath(path));
  return {std::istreambuf_iterator<char>(file), {}};
}

TEST(Outcome, OfAPassingRunHasItsCountsAndItsFaultsOnShortLines) {
  const SwarmReport report{.seed = 7,
                           .faults = {{"a planned handover", 1},
                                      {"isolate leaders in turn", 1},
                                      {"kill broker", 3},
                                      {"one-way loss between members", 2}},
                           .fault_count = 7,
                           .sent = 9,
                           .acked = 8,
                           .delivered = 6,
                           .lost = 2,
                           .lost_within_promise = 2,
                           .removed = 3};
  EXPECT_EQ(DescribeOutcome(report), R"(passed
seed 7 hash 00000000000000000000000000000000 events 0 time 0.0 s
messages: 9 sent, 8 acknowledged, 6 delivered
  3 removed, 2 lost (2 excused)
faults: 7
  kill broker x3, one-way loss between members x2, a planned handover,
  isolate leaders in turn
)");
}

TEST(Outcome, OfAFailingRunNamesEachInvariantWithItsPromiseAndItsRules) {
  const SwarmReport report{.violations = {{"I1", "'p0/1#1' is gone"},
                                          {"I18", "a clock decides"},
                                          {"I1", "'p0/1#2' is gone"},
                                          {"I1", "'p0/1#3' was on no disk"},
                                          {"crash", "signal 6"}}};
  EXPECT_THAT(DescribeOutcome(report, "!"),
              testing::StartsWith(R"(FAILED: durability (I1), clock-independence (I18), crash!

The run broke durability (I1):
  "An acknowledged message is there."
  See I1 in spec/sim/oracle.md. The oracle saw this:
  - 'p0/1#1' is gone
  - 'p0/1#3' was on no disk
  - and 1 more of the same kind
The run broke clock-independence (I18):
  "No wall clock decides about data."
  See I18 in spec/sim/twins.md. The oracle saw this:
  - a clock decides
The run broke crash:
  - signal 6

seed 0 hash )"));
}

TEST(Invariants, AreThoseOfTheSpec) {
  const std::string oracle = SourceFile("spec/sim/oracle.md");
  for (const Invariant& invariant : kInvariants) {
    const std::string row =
        fmt::format("| {} | {} | {}", invariant.name, invariant.id, invariant.promise);
    EXPECT_TRUE(oracle.contains(row)) << row;
    EXPECT_TRUE(SourceFile(invariant.spec).contains(invariant.id)) << invariant.id;
  }
  // All but one of the invariants are numbered, so this would be the next number.
  EXPECT_FALSE(oracle.contains(fmt::format("| I{} |", kInvariants.size())));
}

}  // namespace
}  // namespace rmq::simtest
