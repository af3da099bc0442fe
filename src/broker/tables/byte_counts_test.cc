#include "broker/tables/byte_counts.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>

namespace rmq::broker {
namespace {

constexpr int64_t kHourMs = 3'600'000;

// USAGE-3.
TEST(ByteCounts, FallWithTheRetentionTimeAndWithDeletedFiles) {
  ByteCounts counts;
  counts.Add("T", {.file = 1000, .time_ms = 3 * kHourMs, .bytes = 4}, {});
  counts.Add("T", {.file = 0, .time_ms = 1 * kHourMs, .bytes = 1}, {});
  counts.Add("T", {.file = 0, .time_ms = 2 * kHourMs, .bytes = 2}, {});
  EXPECT_EQ(counts.SumsOf("T", {.expired_ms = kHourMs}).retained, 6);
  EXPECT_EQ(counts.SumsOf("T", {.expired_ms = kHourMs}).on_disk, 7);
  EXPECT_EQ(counts.SumsOf("T", {.log_begin = 1000}).on_disk, 4);
  counts.DropBefore(2000);
  EXPECT_TRUE(counts.empty());
}

// USAGE-3.
TEST(ByteCounts, JoinedPortionsCountTooLongByAnEighthAtMost) {
  ByteCounts counts;
  for (int64_t file = 0; file < 800; ++file) {
    counts.Add("T", {.file = file, .time_ms = kHourMs, .bytes = 1}, {});
  }
  EXPECT_EQ(counts.all().at("T").size(), ByteCounts::kMostPortions);
  for (int64_t begin = 0; begin < 800; ++begin) {
    EXPECT_THAT(counts.SumsOf("T", {.log_begin = begin}).on_disk,
                testing::AllOf(testing::Ge(800 - begin), testing::Le(900 - begin)));
  }
}

TEST(ByteCounts, ExpiredBytesOfAFileThatFillsSlowlyNeverCountAsRetained) {
  ByteCounts counts;
  ByteCounts::Horizon horizon;
  for (int64_t hour = 10; hour < 1000; ++hour) {
    horizon.expired_ms = (hour - 5) * kHourMs;
    counts.Add("T", {.time_ms = hour * kHourMs, .bytes = 1}, horizon);
  }
  EXPECT_EQ(counts.SumsOf("T", horizon).retained, 5);
}

TEST(ByteCounts, ReadTheirTextsAndLeaveOutWhatIsMalformed) {
  ByteCounts counts;
  counts.Add({{"T", "0:5:7 x 1:2 -4:1:1 0:5:-3 64:9:99999999999999999 64:9:2"}, {"U", "?"}}, {});
  EXPECT_EQ(counts.ToTexts(), (ByteCounts::Texts{{"T", "0:5:7 64:9:2"}}));
}

}  // namespace
}  // namespace rmq::broker
