#include "config/limit_lists.h"

#include <gtest/gtest.h>

namespace rmq::config {
namespace {

// -1: it is refused.
int64_t LimitIn(std::string_view text, const LimitKind& kind = kStoredByteLimits) {
  return ParseLimit(kind, "User:a", text).value_or(-1);
}

// ACCESS-59.
TEST(Limits, OfBytesTakeBinaryAndDecimalUnitsAndFractions) {
  EXPECT_EQ(LimitIn("20GiB"), 21'474'836'480);
  EXPECT_EQ(LimitIn("20Gi"), 21'474'836'480);
  EXPECT_EQ(LimitIn("20 g"), 21'474'836'480);
  EXPECT_EQ(LimitIn("20GB"), 20'000'000'000);
  EXPECT_EQ(LimitIn("1.5GiB"), 1'610'612'736);
  EXPECT_EQ(LimitIn("0.3 kB"), 300);
  EXPECT_EQ(LimitIn("1.001KiB"), 1025);
  EXPECT_EQ(LimitIn("512B"), 512);
}

TEST(Limits, RefuseWhatIsNoPositiveNumberWithAKnownUnit) {
  for (const char* text : {"", "GiB", "0", "0.0001K", "-1K", "-0.5K", "1.5", "1.K", ".5K", "1.-5K",
                           "1.2.3K", "1e3", "1iB", "1GiBs", "1048577T", "1048576.5T"}) {
    EXPECT_EQ(LimitIn(text), -1) << text;
  }
  for (const char* text : {"1K", "1B", "1.5", "2147483648"})
    EXPECT_EQ(LimitIn(text, kSendRateLimits), -1) << text;
}

}  // namespace
}  // namespace rmq::config
