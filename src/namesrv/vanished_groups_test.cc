#include "namesrv/vanished_groups.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

namespace rmq::namesrv {
namespace {

// NS-31.
TEST(VanishedGroups, RemembersAGroupForTheReservedTime) {
  int32_t reserved_hours = 2;
  VanishedGroups groups(reserved_hours);
  groups.Add({.cluster = "C", .name = "a"}, Tick{});

  ASSERT_EQ(groups.List(Tick{} + minutes(119)).size(), 1U);
  EXPECT_EQ(groups.List(Tick{} + minutes(119))[0].gone_ms, 119 * 60'000);
  EXPECT_TRUE(groups.List(Tick{} + hours(2)).empty());
  reserved_hours = 0;
  EXPECT_TRUE(groups.List(Tick{}).empty());
}

// NS-31.
TEST(VanishedGroups, DropsAForgottenGroupFirstAndThenTheOldest) {
  const int32_t reserved_hours = 24;
  VanishedGroups groups(reserved_hours);
  Tick now;
  for (size_t i = 0; i < VanishedGroups::kMostGroups; ++i) {
    now = now + seconds(1);
    groups.Add({.cluster = "C", .name = fmt::format("{:04}", i)}, now);
  }
  EXPECT_FALSE(groups.Forget("other", "0001", now));
  EXPECT_TRUE(groups.Forget("C", "0001", now));

  groups.Add({.cluster = "C", .name = "x"}, now);
  EXPECT_EQ(groups.List(now)[0].name, "0000");
  groups.Add({.cluster = "C", .name = "y"}, now);
  EXPECT_EQ(groups.List(now)[0].name, "0002");
  EXPECT_EQ(groups.List(now).size(), VanishedGroups::kMostGroups);
}

}  // namespace
}  // namespace rmq::namesrv
