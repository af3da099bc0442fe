// ORACLE-58.
#include "explore/excuse_tally.h"

#include <gtest/gtest.h>

namespace rmq::simtest {
namespace {

TEST(ExcuseTally, PrintsTheSharesOfMessagesAndOfSeeds) {
  ExcuseTally tally;
  tally.Add({7}, /*acked=*/150, /*excused=*/5);
  tally.Add({}, /*acked=*/50, /*excused=*/0);
  EXPECT_EQ(
      tally.ToString(),
      "excuses cover 2.5 % of the swarm's acknowledged messages, apart from reported removals\n"
      "excused       7 times in  50 % of the seeds: the record is damaged\n");
}

}  // namespace
}  // namespace rmq::simtest
