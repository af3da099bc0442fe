#include "store/log/hot_tail.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstring>

#include "sim/sim_test.h"
#include "store/files/file_name.h"
#include "store/files/open_files.h"
#include "store/queue/consume_queue.h"

namespace rmq::store {
namespace {

using testing::SizeIs;

void Append(HotTail& tail, std::string_view text) {
  const std::span<std::byte> room = tail.Extend(text.size());
  std::memcpy(room.data(), text.data(), text.size());
}

std::string Read(const HotTail& tail, int64_t at, size_t size) {
  const std::optional<Bytes> bytes = tail.Read(CommitLogOffset{at}, size);
  return bytes.has_value() ? std::string(bytes->text()) : "none";
}

// STORE-14.
TEST(HotTail, ReadsWhatWasAppendedUntilItIsTrimmed) {
  HotTail tail(/*most_bytes=*/20, /*segment_size=*/10);
  tail.Reset(CommitLogOffset{100});
  for (const auto* text : {"aaaa", "bbbb", "cccc", "dddd", "eeee", "ffff"}) Append(tail, text);
  EXPECT_EQ(tail.end().value, 124);
  EXPECT_EQ(Read(tail, 100, 4), "aaaa");
  EXPECT_EQ(Read(tail, 104, 4), "bbbb");
  EXPECT_EQ(Read(tail, 108, 4), "cccc");  // A record does not lie in two segments.
  EXPECT_EQ(Read(tail, 106, 4), "none");
  EXPECT_EQ(Read(tail, 124, 1), "none");
  EXPECT_EQ(Read(tail, 99, 1), "none");

  const Bytes held = *tail.Read(CommitLogOffset{100}, 4);
  tail.Trim(CommitLogOffset{124});
  EXPECT_EQ(tail.begin().value, 108);
  EXPECT_EQ(Read(tail, 100, 4), "none");
  EXPECT_EQ(held.text(), "aaaa");  // Views outlive the tail's interest.
}

// STORE-14.
TEST(HotTail, IsAsLongAsItsReadersLagAndShrinksWithoutThem) {
  constexpr int64_t kMiB = 1 << 20;
  HotTail tail(/*most_bytes=*/64 * kMiB, /*segment_size=*/kMiB);
  tail.Reset({});
  // Appends so many MiB with a reader `lag` MiB behind; returns the MiB in memory.
  const auto append = [&](int count, int64_t lag) {
    for (int i = 0; i < count; ++i) {
      tail.Extend(kMiB);
      tail.NoteReader(tail.end() + -lag * kMiB);
      tail.Trim(tail.end());
    }
    return tail.allocated_bytes() / kMiB;
  };
  EXPECT_EQ(append(100, /*lag=*/1), 8);
  EXPECT_EQ(append(100, /*lag=*/65), 8);
  EXPECT_EQ(append(300, /*lag=*/12), 24);
  EXPECT_EQ(append(100, /*lag=*/50), 64);
  EXPECT_EQ(append(200, /*lag=*/1), 64);
  EXPECT_EQ(append(100, /*lag=*/1), 8);
}

TEST(HotTail, TrimKeepsWhatIsNotWrittenYet) {
  HotTail tail(0, 4);
  tail.Reset({});
  for (const auto* text : {"aaaa", "bbbb", "cccc"}) Append(tail, text);
  tail.Trim(CommitLogOffset{5});
  EXPECT_EQ(tail.begin().value, 4);
}

TEST(HotTail, GathersAcrossSegmentsUpToASkippedRest) {
  HotTail tail(100, 10);
  tail.Reset({});
  for (const auto* text : {"aaaa", "bbbb", "cccc"}) Append(tail, text);
  tail.SkipTo(CommitLogOffset{50});
  std::vector<Slice> slices;
  tail.Gather(CommitLogOffset{4}, slices);
  ASSERT_THAT(slices, SizeIs(2));
  EXPECT_EQ(AsText(slices[0]), "bbbb");
  EXPECT_EQ(AsText(slices[1]), "cccc");
  Append(tail, "next");
  EXPECT_EQ(Read(tail, 50, 4), "next");
  EXPECT_EQ(Read(tail, 12, 1), "none");
}

TEST(HotTail, CutTakesBackWholeAndPartialSegments) {
  HotTail tail(100, 10);
  tail.Reset({});
  for (const auto* text : {"aaaa", "bbbb", "cccc"}) Append(tail, text);
  tail.SkipTo(CommitLogOffset{50});
  const Bytes view = tail.Read(CommitLogOffset{4}, 4).value_or(Bytes());
  tail.CutTo(CommitLogOffset{4});
  EXPECT_EQ(Read(tail, 4, 1), "none");
  Append(tail, "dddd");
  EXPECT_EQ(Read(tail, 0, 4), "aaaa");
  EXPECT_EQ(Read(tail, 4, 4), "dddd");
  EXPECT_EQ(view.text(), "bbbb");
}

TEST(HotTail, GivesARecordLargerThanASegmentASegmentOfItsOwn) {
  HotTail tail(100, 4);
  tail.Reset({});
  Append(tail, "a");
  Append(tail, "0123456789");
  EXPECT_EQ(Read(tail, 1, 10), "0123456789");
}

TEST(UnitWindow, IsAQueueOfUnits) {
  UnitWindow window;
  window.Restart(QueueOffset{7});
  for (int64_t i = 7; i < 107; ++i) {
    window.Append({.offset = {i * 10}, .size = 10, .tags_code = -i});
  }
  EXPECT_EQ(window.end().value, 107);
  window.DropBefore(QueueOffset{90});
  EXPECT_EQ(window.begin().value, 90);
  EXPECT_EQ(window.At(QueueOffset{99}).offset.value, 990);
  EXPECT_EQ(window.At(QueueOffset{99}).tags_code, -99);
  EXPECT_EQ(window.Range(QueueOffset{90}, QueueOffset{107}).size(), 17 * 20);
  window.DropBefore(QueueOffset{107});
  EXPECT_TRUE(window.empty());
  EXPECT_EQ(window.memory_bytes(), 0);
}

// STORE-26.
TEST(ConsumeQueue, TrimsOnlyWhatIsWrittenAndCold) {
  ConsumeQueue queue(std::make_shared<const std::string>("T"), 0, 1);
  for (int64_t i = 0; i < 10; ++i) {
    EXPECT_EQ(queue.AssignOffset().value, i);
    queue.Append({.offset = {i * 100}, .size = 100});
  }
  queue.set_written(QueueOffset{4});
  queue.Trim(CommitLogOffset{700});
  EXPECT_EQ(queue.window().begin().value, 4);
  queue.set_written(QueueOffset{10});
  queue.Trim(CommitLogOffset{700});
  EXPECT_EQ(queue.window().begin().value, 7);
}

// STORE-26.
SIM_TEST(OpenFiles, ClosesTheOneThatNobodyUsedForLongest) {
  const auto directory = sim.files().OpenDirectory(ctx, "d", /*create=*/true).value();
  OpenFiles files(/*limit=*/2);
  const auto open = [&](int64_t number) {
    files.Add({.owner = 1, .number = number},
              directory->Open(ctx, fmt::to_string(number), runtime::OpenMode::kCreate).value());
  };
  open(1);
  open(2);
  EXPECT_NE(files.Find({.owner = 1, .number = 1}), nullptr);
  open(3);
  EXPECT_EQ(files.size(), 2U);
  EXPECT_EQ(files.Find({.owner = 1, .number = 2}), nullptr);
  EXPECT_NE(files.Find({.owner = 1, .number = 1}), nullptr);
  files.ForgetOwner(1);
  EXPECT_EQ(files.size(), 0U);
}

// STORE-1.
TEST(OffsetFileName, HasTwentyDigits) {
  EXPECT_EQ(OffsetFileName(1073741824), "00000000001073741824");
  EXPECT_EQ(ParseOffsetFileName("00000000001073741824"), 1073741824);
  for (const auto* name : {"", "1", "0000000000107374182x", "-0000000001073741824",
                           "99999999999999999999", "000000000010737418240", "checkpoint"}) {
    EXPECT_EQ(ParseOffsetFileName(name), std::nullopt) << name;
  }
}

}  // namespace
}  // namespace rmq::store
