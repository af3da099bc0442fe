#include "ha/copy_gap.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>

#include "sim/sim_test.h"
#include "store/store_for_test.h"

namespace rmq::ha {
namespace {

// If a message does not fit in its file, a blank record follows the one before it.
SIM_TEST(CopyGap, FindsTheFirstStoreTimeBehindABlankRecord) {
  const auto store = store::OpenStore(ctx, sim.runtime());
  int blank_count = 0;
  for (int i = 0; i < 10; ++i) {
    ASSERT_TRUE(ctx.SleepFor(seconds(1)).has_value());
    const CommitLogOffset end = store->log().written();
    const auto put = store->Put(ctx, store::TestMessage("t", 0, std::string(900, 'x'))).value();
    if (put.offset != end) ++blank_count;
    EXPECT_EQ(ReadFirstStoreTime(ctx, store->log(), end).value(), put.store_time);
  }
  EXPECT_GT(blank_count, 0);
  EXPECT_EQ(ReadFirstStoreTime(ctx, store->log(), store->log().written()).value(), std::nullopt);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

}  // namespace
}  // namespace rmq::ha
