// The files of timers, one by one: what Apache's brokers find in them, and what is left of them
// after power cuts, failing disks and damage.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "sim/sim_test.h"
#include "store/timer/timer_checkpoint.h"
#include "store/timer/timer_counts.h"
#include "store/timer/timer_log.h"
#include "store/timer/timer_wheel.h"

namespace rmq::store {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::SizeIs;

// --- the timer log ---

constexpr int64_t kFileSize = 5 * kTimerUnitSize + 20;  // Five units, and no room for a sixth.

TimerUnit UnitOf(int64_t message, int64_t previous = kNoTimerUnit) {
  return {.previous = previous,
          .taken_at = WallTime{1'700'000'000'000},
          .delay_ms = 5000,
          .message = {message},
          .message_size = 200,
          .topic_hash = -7};
}

std::unique_ptr<TimerLog> OpenLog(Context& ctx, sim::Simulation& sim) {
  return TimerLog::Open(ctx, sim.files(), "timerlog", kFileSize).value();
}

Result<TimerUnit> UnitAt(Context& ctx, TimerLog& log, int64_t position) {
  TimerLog::Block block;
  return log.Read(ctx, position, block);
}

int64_t EndOf(Context& ctx, TimerLog& log) {
  return log.Scan(ctx, 0, [](int64_t, const TimerUnit&) {}).value();
}

std::string Hex(std::string_view bytes) {
  std::string text;
  for (const char c : bytes) text += fmt::format("{:02x}", static_cast<unsigned char>(c));
  return text;
}

// TIMER-10.
SIM_TEST(TimerLog, WritesUnitsAsJavaDoes) {
  auto log = OpenLog(ctx, sim);
  log->Append({.previous = 104,
               .flags = kTimerFlag | kRollFlag,
               .taken_at = WallTime{0x18bcfe56800},
               .delay_ms = 5000,
               .message = {4711},
               .message_size = 200,
               .topic_hash = -2});
  ASSERT_TRUE(log->WriteTo(ctx, log->end()).has_value());
  const std::string file = sim.disk().ReadDurableFile("timerlog/00000000000000000000").value();
  EXPECT_EQ(Hex(file.substr(0, 52)),
            "00000034"
            "0000000000000068"
            "00000003"
            "0000018bcfe56800"
            "00001388"
            "0000000000001267"
            "000000c8"
            "fffffffe"
            "00000000"
            "69091698");  // Java writes no checksum.
}

// TIMER-10.
SIM_TEST(TimerLog, ReadsAUnitWithoutAChecksum) {
  auto log = OpenLog(ctx, sim);
  log->Append(UnitOf(1));
  ASSERT_TRUE(log->WriteTo(ctx, log->end()).has_value());
  log.reset();
  const std::string path = "timerlog/00000000000000000000";
  sim.disk().WriteFile(path, sim.disk().ReadFile(path).value().replace(44, 8, 8, '\0'));
  TimerLog::Block block;
  EXPECT_EQ(OpenLog(ctx, sim)->Read(ctx, 0, block).value().message, UnitOf(1).message);
}

// TIMER-10.
SIM_TEST(TimerLog, ScansNoUnitWithAWrongChecksum) {
  auto log = OpenLog(ctx, sim);
  log->Append(UnitOf(1));
  ASSERT_TRUE(log->WriteTo(ctx, log->end()).has_value());
  log.reset();
  sim.disk().RotBit("timerlog/00000000000000000000", 35, 0).value();
  sim.disk().DropCache();
  EXPECT_FALSE(OpenLog(ctx, sim)->Scan(ctx, 0, [](int64_t, const TimerUnit&) {}).has_value());
}

// TIMER-11.
SIM_TEST(TimerLog, EndsAFileWithABlankWhereNoUnitAndBlankFitAnyMore) {
  auto log = OpenLog(ctx, sim);
  for (int i = 0; i < 5; ++i) log->Append(UnitOf(i));
  EXPECT_EQ(log->Append(UnitOf(5)), kFileSize);
  ASSERT_TRUE(log->WriteTo(ctx, log->end()).has_value());
  const std::string first = sim.disk().ReadFile("timerlog/00000000000000000000").value();
  EXPECT_THAT(first, SizeIs(kFileSize));
  EXPECT_EQ(Hex(first.substr(5 * 52)),
            "00000014"
            "0000000000000000"
            "cbd43194"
            "00000000");
  // Java's broker opens no file of another size.
  EXPECT_THAT(sim.disk().ReadFile("timerlog/00000000000000000280").value(), SizeIs(kFileSize));
}

SIM_TEST(TimerLog, ReadsWhatIsInMemoryAndWhatIsInItsFiles) {
  auto log = OpenLog(ctx, sim);
  std::vector<int64_t> positions;
  for (int i = 0; i < 12; ++i) positions.push_back(log->Append(UnitOf(i)));
  for (const int64_t written : {int64_t{0}, positions[3], positions[8], log->end()}) {
    ASSERT_TRUE(log->WriteTo(ctx, written).has_value());
    TimerLog::Block block;
    for (int i = 11; i >= 0; --i) EXPECT_EQ(log->Read(ctx, positions[i], block), UnitOf(i));
  }
  EXPECT_EQ(EndOf(ctx, *OpenLog(ctx, sim)), log->end());
}

SIM_TEST(TimerLog, SaysWhereThereIsNoUnit) {
  auto log = OpenLog(ctx, sim);
  for (int i = 0; i < 6; ++i) log->Append(UnitOf(i));
  ASSERT_TRUE(log->WriteTo(ctx, log->end()).has_value());
  for (const int64_t position : {int64_t{-1}, int64_t{1}, 5 * kTimerUnitSize, log->end()}) {
    const auto unit = UnitAt(ctx, *log, position);
    ASSERT_FALSE(unit.has_value()) << position;
    EXPECT_EQ(unit.error().code(), ErrorCode::kCorruption);
    EXPECT_THAT(unit.error().message(), HasSubstr(fmt::format("timer log {}", position)));
  }
}

// Each operation of a write fails once. What is in memory stays right, and the next write succeeds.
SIM_TEST(TimerLog, WritesAgainWhatTheDiskHasRefused) {
  int failures = 0;
  for (int nth = 1;; ++nth) {
    sim.EmptyDisk();
    auto log = OpenLog(ctx, sim);
    for (int i = 0; i < 7; ++i) log->Append(UnitOf(i));
    sim.disk().FailNthOperation(static_cast<uint64_t>(nth));
    const Result<void> written = log->WriteTo(ctx, log->end());
    sim.disk().FailNthOperation(0);
    if (written.has_value()) break;
    ++failures;
    EXPECT_EQ(written.error().code(), ErrorCode::kIoError);
    EXPECT_EQ(UnitAt(ctx, *log, 0), UnitOf(0));
    ASSERT_TRUE(log->WriteTo(ctx, log->end()).has_value());
    auto again = OpenLog(ctx, sim);
    EXPECT_EQ(EndOf(ctx, *again), log->end());
    EXPECT_EQ(UnitAt(ctx, *again, kFileSize + kTimerUnitSize), UnitOf(6));
  }
  // For each of two files: open, truncate twice, sync it and its name, write, sync.
  EXPECT_EQ(failures, 14);
}

// TIMER-12.
SIM_TEST_SEEDS(TimerLog, KeepsWhatWasWrittenWhenThePowerFails, /*seeds=*/50) {
  sim::Machine& machine = sim.AddMachine("broker");
  constexpr int64_t kDurable = kFileSize + 3 * kTimerUnitSize;
  sim.Start(machine, "broker", [&](Context& own, runtime::Runtime& runtime) {
    auto log = TimerLog::Open(own, runtime.files(), "timerlog", kFileSize).value();
    for (int i = 0; i < 8; ++i) log->Append(UnitOf(i));
    log->WriteTo(own, kDurable).value();
    for (int i = 8; i < 20; ++i) log->Append(UnitOf(i));
    machine.disk().CrashBefore(1 + sim.draws().Draw("crash at", 0, 12));
    static_cast<void>(log->WriteTo(own, log->end()));
  });
  ctx.SleepFor(seconds(10)).value();
  sim.PowerCut(machine);

  sim::Process& second = sim.Start(machine, "broker", [&](Context& own, runtime::Runtime& runtime) {
    const auto open = [&] {
      return TimerLog::Open(own, runtime.files(), "timerlog", kFileSize).value();
    };
    auto log = open();
    EXPECT_GE(EndOf(own, *log), kDurable);
    log->CutTo(own, kDurable).value();
    EXPECT_EQ(EndOf(own, *log), kDurable);
    for (int i = 8; i < 20; ++i) log->Append(UnitOf(100 + i));
    log->WriteTo(own, log->end()).value();
    log = open();
    EXPECT_EQ(UnitAt(own, *log, kDurable - kTimerUnitSize), UnitOf(7));
    EXPECT_EQ(UnitAt(own, *log, kDurable), UnitOf(108));
  });
  sim.WaitForEnd(ctx, second).value();
}

// TIMER-13.
SIM_TEST(TimerLog, RemovesFilesThatHoldNoWaitingTimer) {
  auto log = OpenLog(ctx, sim);
  for (int i = 0; i < 16; ++i) log->Append(UnitOf(i));
  ASSERT_TRUE(log->WriteTo(ctx, log->end()).has_value());
  ASSERT_TRUE(log->RemoveBefore(ctx, 2 * kFileSize - 1).has_value());
  EXPECT_EQ(log->begin(), kFileSize);
  EXPECT_EQ(OpenLog(ctx, sim)->begin(), kFileSize);
  ASSERT_TRUE(log->RemoveBefore(ctx, log->end()).has_value());
  EXPECT_THAT(sim.disk().ListDurableFiles(), ElementsAre("timerlog/00000000000000000840"));
}

SIM_TEST(TimerLog, RefusesFilesThatAreNoSequence) {
  sim.disk().WriteFile("timerlog/00000000000000000000", std::string(kFileSize, '\0'));
  sim.disk().WriteFile("timerlog/00000000000000000560", std::string(kFileSize, '\0'));
  auto opened = TimerLog::Open(ctx, sim.files(), "timerlog", kFileSize);
  ASSERT_FALSE(opened.has_value());
  EXPECT_THAT(opened.error().message(), HasSubstr("00000000000000000560"));
  sim.disk().WriteFile("timerlog/00000000000000000280", "short");
  opened = TimerLog::Open(ctx, sim.files(), "timerlog", kFileSize);
  ASSERT_FALSE(opened.has_value());
  EXPECT_THAT(opened.error().message(), HasSubstr("5 bytes, but files of the timer log have 280"));
}

// --- the wheel ---

constexpr int64_t kSlots = 256;
constexpr int64_t kNow = 1'700'000'000;

std::unique_ptr<runtime::File> WheelFile(Context& ctx, sim::Simulation& sim) {
  auto directory = sim.files().OpenDirectory(ctx, "store", /*create=*/true).value();
  auto file = directory->Open(ctx, "timerwheel", runtime::OpenMode::kCreate).value();
  file->Truncate(ctx, kSlots * TimerWheel::kSlotSize).value();
  directory->Sync(ctx).value();
  return file;
}

std::vector<int64_t> Numbers(const TimerWheel& wheel) {
  std::vector<int64_t> numbers;
  for (const TimerSlot& slot : wheel.Slots()) numbers.push_back(slot.number);
  std::ranges::sort(numbers);
  return numbers;
}

// TIMER-1: a Java broker does not start with a wheel of another size.
TEST(TimerWheel, IsAsLargeAsJavas) {
  EXPECT_EQ(TimerWheel().file_size(), 38'707'200);
}

// TIMER-2, TIMER-4.
SIM_TEST(TimerWheel, WritesSlotsAsJavaDoes) {
  TimerWheel wheel(kSlots);
  wheel.Link(kNow, 52, 1);
  wheel.Link(kNow, 104, 1);
  const auto file = WheelFile(ctx, sim);
  ASSERT_TRUE(TimerWheel::WriteTo(ctx, *file, wheel.TakeChanges()).has_value());
  const std::string bytes = sim.disk().ReadFile("store/timerwheel").value();
  EXPECT_EQ(Hex(bytes.substr((kNow % kSlots) * 32, 32)),
            "000000006553f100"
            "0000000000000034"
            "0000000000000068"
            "00000002"
            "f16b2a4c");
}

TEST(TimerWheel, CountsTheSlotsRightBehindAnEmptyPage) {
  constexpr int64_t kPage = TimerWheel::kPageSlots;
  TimerWheel wheel(8 * kPage);
  wheel.Link(10 * kPage, 0, 1);
  wheel.Link(13 * kPage - 1, 52, 1);
  wheel.Link(16 * kPage, 104, 1);
  EXPECT_EQ(wheel.CountBetween(9 * kPage + 5, 16 * kPage), 2);
  EXPECT_EQ(wheel.CountBetween(11 * kPage + 127, 16 * kPage + 1), 2);
}

TEST(TimerWheel, KnowsTheEarliestSlotAndTheFirstPosition) {
  TimerWheel wheel(kSlots);
  EXPECT_EQ(wheel.Earliest(), std::nullopt);
  wheel.Link(kNow + 200, 0, 1);
  wheel.Link(kNow + 3, 52, 1);
  wheel.Link(kNow + 255, 104, 1);
  wheel.Link(kNow + 3, 156, 1);
  EXPECT_EQ(wheel.Earliest(), kNow + 3);
  EXPECT_EQ(wheel.FirstPosition(), 0);
  EXPECT_EQ(wheel.timer_count(), 4);
  EXPECT_EQ(wheel.CountBetween(kNow, kNow + 201), 3);
  wheel.Clear(kNow + 200);
  EXPECT_EQ(wheel.FirstPosition(), 52);
  wheel.Clear(kNow + 3);
  EXPECT_EQ(wheel.Earliest(), kNow + 255);
  EXPECT_EQ(wheel.FirstPosition(), 104);
  wheel.Clear(kNow + 255);
  EXPECT_TRUE(wheel.empty());
  EXPECT_EQ(wheel.Earliest(), std::nullopt);
  EXPECT_EQ(wheel.timer_count(), 0);
}

// A clock that was off by more than a turn has left timers at any time.
TEST(TimerWheel, FindsTimersThatAreMoreThanATurnApart) {
  TimerWheel wheel(kSlots);
  wheel.Link(kNow, 0, 1);
  wheel.Link(kNow + 1000 * kSlots + 1, 52, 1);
  wheel.Link(kNow + 10 * kSlots + 2, 104, 1);
  EXPECT_FALSE(wheel.Fits(kNow + kSlots));
  EXPECT_TRUE(wheel.Fits(kNow + 3));
  wheel.Clear(kNow);
  EXPECT_TRUE(wheel.Fits(kNow + kSlots));
  EXPECT_EQ(wheel.Earliest(), kNow + 10 * kSlots + 2);
}

// TIMER-3: ten million timers due within three days take no more memory than the wheel.
TEST(TimerWheel, KeepsOnlyPagesWithTimersInMemory) {
  TimerWheel wheel;
  EXPECT_EQ(wheel.page_count(), 0);
  wheel.Link(kNow, 0, 1);
  wheel.Link(kNow + 5000, 52, 1);
  EXPECT_EQ(wheel.page_count(), 2);
  wheel.Clear(kNow);
  EXPECT_THAT(wheel.TakeChanges(), SizeIs(2));  // Its slot is still in the file.
  EXPECT_EQ(wheel.page_count(), 1);
  EXPECT_THAT(wheel.TakeChanges(), IsEmpty());
}

SIM_TEST(TimerWheel, LoadsWhatItHasWritten) {
  const auto file = WheelFile(ctx, sim);
  TimerWheel wheel(kSlots);
  for (int i = 0; i < 300; ++i) wheel.Link(kNow + i * i % 200, 52 * i, 1);
  ASSERT_TRUE(TimerWheel::WriteTo(ctx, *file, wheel.TakeChanges()).has_value());
  wheel.Clear(kNow + 4);
  const auto changes = wheel.TakeChanges();
  EXPECT_THAT(changes, SizeIs(1));
  wheel.GiveBack(changes);
  ASSERT_TRUE(TimerWheel::WriteTo(ctx, *file, wheel.TakeChanges()).has_value());

  TimerWheel loaded(kSlots);
  ASSERT_TRUE(loaded.LoadFrom(ctx, *file).has_value());
  EXPECT_EQ(loaded.Slots(), wheel.Slots());
  EXPECT_EQ(loaded.Earliest(), wheel.Earliest());
  EXPECT_EQ(loaded.timer_count(), wheel.timer_count());
  EXPECT_THAT(loaded.TakeChanges(), IsEmpty());
}

// A slot lies within one sector: after a power cut it is the old one or the new one.
SIM_TEST_SEEDS(TimerWheel, HasWholeSlotsAfterAPowerCut, /*seeds=*/50) {
  auto file = WheelFile(ctx, sim);
  TimerWheel wheel(kSlots);
  for (int i = 0; i < 200; ++i) wheel.Link(kNow + i, 52 * i, 1);
  ASSERT_TRUE(TimerWheel::WriteTo(ctx, *file, wheel.TakeChanges()).has_value());
  ASSERT_TRUE(file->SyncData(ctx).has_value());
  for (int i = 0; i < 200; ++i) wheel.Link(kNow + i, 20'000 + 52 * i, 1);
  ASSERT_TRUE(TimerWheel::WriteTo(ctx, *file, wheel.TakeChanges()).has_value());
  sim.disk().CutPower();

  file = WheelFile(ctx, sim);
  TimerWheel loaded(kSlots);
  ASSERT_TRUE(loaded.LoadFrom(ctx, *file).has_value());
  EXPECT_THAT(Numbers(loaded), SizeIs(200));
  for (const TimerSlot& slot : loaded.Slots()) {
    const int64_t i = slot.number - kNow;
    EXPECT_EQ(slot.first, 52 * i);
    EXPECT_EQ(slot.last, slot.count == 1 ? 52 * i : 20'000 + 52 * i);
  }
}

// TIMER-4. The second slot is empty.
SIM_TEST(TimerWheel, RefusesAnyChangedBitOfASlot) {
  for (unsigned bit = 0; bit < 2 * 32 * 8; ++bit) {
    sim.disk().Wipe();
    const auto file = WheelFile(ctx, sim);
    TimerWheel wheel(kSlots);
    wheel.Link(kNow, 52, 1);
    wheel.Link(kNow, 156, 1);
    TimerWheel::WriteTo(ctx, *file, wheel.TakeChanges()).value();
    file->SyncData(ctx).value();
    sim.disk().RotBit("store/timerwheel", (kNow % kSlots * 32) + (bit / 8), bit % 8).value();
    sim.disk().DropCache();
    EXPECT_FALSE(TimerWheel(kSlots).LoadFrom(ctx, *file).has_value()) << bit;
  }
}

SIM_TEST(TimerWheel, RefusesWhatIsNone) {
  sim.disk().WriteFile("store/timerwheel", std::string(kSlots * 32, '\x01'));
  TimerWheel wheel(kSlots);
  const Result<void> loaded = wheel.LoadFrom(ctx, *WheelFile(ctx, sim));
  ASSERT_FALSE(loaded.has_value());
  EXPECT_EQ(loaded.error().code(), ErrorCode::kCorruption);
  TimerWheel larger(2 * kSlots);
  EXPECT_THAT(larger.LoadFrom(ctx, *WheelFile(ctx, sim)).error().message(),
              HasSubstr("8192 bytes, expected 16384"));
}

// --- the checkpoint ---

const TimerCheckpoint kCheckpoint{
    .read_until = WallTime{1'700'000'000'000},
    .log_end = 5200,
    .queue_offset = {100},
    .master_queue_offset = {100},
    .version = {.state_version = 1, .counter = 3, .timestamp = 1'700'000'000'001},
    .own = TimerCheckpoint::Own{.delivered_from = {4000},
                                .log_durable = {9000},
                                .precision_ms = 1000,
                                .wheel_checksum = 7}};

// TIMER-20.
TEST(TimerCheckpoint, BeginsWithTheNumbersOfJava) {
  const std::string page = EncodeTimerCheckpoint(kCheckpoint);
  EXPECT_THAT(page, SizeIs(4096));
  EXPECT_EQ(page.substr(0, 56), EncodeTimerProgress(kCheckpoint));
  EXPECT_EQ(Hex(page.substr(0, 56)),
            "0000018bcfe56800"
            "0000000000001450"
            "0000000000000064"
            "0000000000000064"
            "0000000000000001"
            "0000018bcfe56801"
            "0000000000000003");
  EXPECT_EQ(DecodeTimerCheckpoint(AsBytes(page)), kCheckpoint);
}

// TIMER-21.
TEST(TimerCheckpoint, TellsWhenJavaHasWrittenItSince) {
  std::string page = EncodeTimerCheckpoint(kCheckpoint);
  page[23] = 101;  // lastTimerQueueOffset
  ++page[55];      // the counter of its version
  const auto checkpoint = DecodeTimerCheckpoint(AsBytes(page));
  EXPECT_EQ(checkpoint->queue_offset, QueueOffset{101});
  EXPECT_EQ(checkpoint->own, std::nullopt);
  EXPECT_EQ(DecodeTimerCheckpoint(AsBytes(std::string(4096, '\0'))), std::nullopt);
  EXPECT_EQ(DecodeTimerCheckpoint(AsBytes("")), std::nullopt);
}

// TIMER-21. Seed 73100405: it passed for Java's, and delivered timers came again.
TEST(TimerCheckpoint, WithAChangedBitIsNotTakenForOneOfJava) {
  for (size_t at = 0; at < 148; ++at) {
    std::string page = EncodeTimerCheckpoint(kCheckpoint);
    page[at] ^= 1;
    const auto checkpoint = DecodeTimerCheckpoint(AsBytes(page));
    EXPECT_TRUE(!checkpoint.has_value() || checkpoint->own.has_value()) << at;
  }
}

// TIMER-21. The high bytes of the new time and the low ones of the old would be later than both.
TEST(TimerCheckpoint, HasTheOldTimeOrTheNewOneAfterAShortWrite) {
  TimerCheckpoint next = kCheckpoint;
  next.read_until.ms += 39'000;
  ++next.version.counter;
  const std::string old_page = EncodeTimerCheckpoint(kCheckpoint);
  const std::string new_page = EncodeTimerCheckpoint(next);
  for (size_t written = 0; written <= 140; ++written) {
    const std::string torn = new_page.substr(0, written) + old_page.substr(written);
    EXPECT_THAT(DecodeTimerCheckpoint(AsBytes(torn))->read_until,
                testing::AnyOf(kCheckpoint.read_until, next.read_until))
        << written;
  }
}

// TIMER-21.
TEST(TimerCheckpoint, IsOursWithoutTheCopyThatEarlierVersionsLack) {
  std::string page = EncodeTimerCheckpoint(kCheckpoint);
  page.replace(108, 40, 40, '\0');
  TimerCheckpoint earlier = kCheckpoint;
  earlier.own->wheel_checksum.reset();
  EXPECT_EQ(DecodeTimerCheckpoint(AsBytes(page)), earlier);
}

SIM_TEST_SEEDS(TimerCheckpoint, IsTheOldOneOrTheNewOneAfterAPowerCut, /*seeds=*/50) {
  sim::Machine& machine = sim.AddMachine("broker");
  TimerCheckpoint next = kCheckpoint;
  next.queue_offset = next.master_queue_offset = {200};
  const auto config = [](Context& own, runtime::Runtime& runtime) {
    return runtime.files().OpenDirectory(own, "store/config", /*create=*/true).value();
  };
  sim.Start(machine, "broker", [&](Context& own, runtime::Runtime& runtime) {
    const auto directory = config(own, runtime);
    EXPECT_EQ(ReadTimerCheckpoint(own, *directory).value(), std::nullopt);
    auto file = TimerCheckpointFile::Open(own, *directory).value();
    file->Write(own, kCheckpoint).value();
    machine.disk().CrashBefore(2);
    static_cast<void>(file->Write(own, next));
  });
  ctx.SleepFor(seconds(10)).value();
  sim.PowerCut(machine);
  sim::Process& second = sim.Start(machine, "broker", [&](Context& own, runtime::Runtime& runtime) {
    EXPECT_THAT(ReadTimerCheckpoint(own, *config(own, runtime)).value(),
                testing::AnyOf(kCheckpoint, next));
  });
  sim.WaitForEnd(ctx, second).value();
}

// --- the counts ---

// TIMER-22: a crash came after the counts of the third checkpoint, and before itself.
SIM_TEST(TimerCounts, AreThoseOfTheCheckpoint) {
  auto config = sim.files().OpenDirectory(ctx, "store/config", /*create=*/true).value();
  TimerCounts counts;
  for (int64_t version = 1; version <= 3; ++version) {
    counts.Add("orders", 1, WallTime{version});
    TimerCounts::Save(ctx, *config, counts.ToJson({.counter = version})).value();
  }
  EXPECT_EQ(sim.disk().ReadFile("store/config/timermetrics").value(),
            R"({"dataVersion":{"counter":3,"stateVersion":0,"timestamp":0},)"
            R"("timingCount":{"orders":{"count":3,"timeStamp":3}}})");
  TimerCounts loaded;
  EXPECT_FALSE(
      loaded.Load(ctx, sim.runtime().log(), *config, wire::DataVersion{.counter = 1}).value());
  EXPECT_TRUE(
      loaded.Load(ctx, sim.runtime().log(), *config, wire::DataVersion{.counter = 2}).value());
  EXPECT_EQ(loaded.Of("orders"), 2);
  // The next ones don't take their place before they have a checkpoint.
  TimerCounts::Save(ctx, *config, counts.ToJson({.counter = 3})).value();
  EXPECT_TRUE(
      loaded.Load(ctx, sim.runtime().log(), *config, wire::DataVersion{.counter = 2}).value());
}

}  // namespace
}  // namespace rmq::store
