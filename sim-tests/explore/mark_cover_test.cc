// MARK-6.
#include "explore/mark_cover.h"

#include <gtest/gtest.h>

namespace rmq::simtest {
namespace {

TEST(MarkCover, TakesAnExpensiveSeedOnlyForAMarkThatNoCheapOneReaches) {
  MarkCover cover;
  cover.Add({.seed = 1, .cost = 1000, .marks = 0b111});
  cover.Add({.seed = 2, .cost = 10, .marks = 0b011});
  cover.Add({.seed = 3, .cost = 20, .marks = 0b001});
  const std::vector<MarkCover::Run> chosen = cover.Choose();
  ASSERT_EQ(chosen.size(), 2U);
  EXPECT_EQ(chosen[0].seed, 2U);
  EXPECT_EQ(chosen[1].seed, 1U);
  EXPECT_EQ(chosen[1].marks, MarkSet(0b100));
}

}  // namespace
}  // namespace rmq::simtest
