// What goes when, what follows it, and that neither a crash nor a reader notices.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <set>

#include "runtime/forwarding_runtime.h"
#include "runtime/gate.h"
#include "sim/sim_file_system.h"
#include "sim/sim_test.h"
#include "store/files/checkpoint.h"
#include "store/log/log_damage.h"
#include "store/queue/consume_queue_store.h"
#include "store/replicated_log.h"
#include "store/space/disk_use.h"
#include "store/store_for_test.h"

namespace rmq::store {
namespace {

using testing::Each;
using testing::ElementsAre;
using testing::Gt;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;
using testing::SizeIs;
using testing::StartsWith;

constexpr int kMessages = 200;
// Of the queue `idle`: exactly one file.
constexpr int kIdle = 16;

// A message of 512 bytes in the log: a file of the log holds seven.
std::string Body(int number) {
  std::string body = fmt::format("m{}-", number);
  body.resize(300, 'x');
  return body;
}

RetentionOptions EveryTenSeconds() {
  RetentionOptions options;
  options.interval = seconds(10);
  options.forced_enabled = true;
  return options;
}

// The disk is anything but full, and no hour is one of deletion.
RetentionOptions Never() {
  RetentionOptions options = EveryTenSeconds();
  options.hours_of_day = {};
  return options;
}

// Messages with keys go to two queues in turn; a third one only gets the first of them.
void Fill(Context& ctx, MessageStore& store, int from, int to) {
  for (int i = from; i < to; ++i) {
    store.Put(ctx, KeyedMessage("T", i % 2, Body(i), fmt::format("k{}", i))).value();
    if (i < kIdle) store.Put(ctx, TestMessage("idle", 0, "early")).value();
  }
}

std::vector<std::string> FilesUnder(const sim::Disk& disk, std::string_view prefix) {
  std::vector<std::string> files;
  for (const std::string& file : disk.ListFiles()) {
    if (file.starts_with(prefix)) files.push_back(file);
  }
  return files;
}

// Everything from the first message of T on is there, in its place and under its key, and the ends
// of the queues are known.
void ExpectWhole(Context& ctx, MessageStore& store, int count) {
  std::set<int> left;
  for (int queue = 0; queue < 2; ++queue) {
    const QueueOffset min = store.MinOffset("T", queue).value();
    EXPECT_EQ(store.MaxOffset("T", queue), QueueOffset{count / 2});
    const auto bodies = BodiesOf(ctx, store, "T", queue, min);
    ASSERT_THAT(bodies, SizeIs(static_cast<size_t>(count / 2 - min.value)));
    for (size_t i = 0; i < bodies.size(); ++i) {
      const int number = 2 * (static_cast<int>(min.value) + static_cast<int>(i)) + queue;
      ASSERT_EQ(bodies[i], Body(number));
      left.insert(number);
    }
    // STORE-25: the message in front of the first is not in the log any more.
    if (min.value < count / 2) {
      EXPECT_GE(store.UnitAt(ctx, "T", queue, min)->offset, store.MinCommitLogOffset());
    }
  }
  for (int i = 0; i < count; i += 3) {
    const auto found =
        store.Query(ctx, "T", fmt::format("k{}", i), 4, WallTime{0}, WallTime{INT64_MAX});
    ASSERT_TRUE(found.has_value()) << found.error().ToString();
    ASSERT_THAT(found->messages, SizeIs(left.contains(i) ? 1 : 0)) << i;
  }
  EXPECT_EQ(store.MaxOffset("idle", 0), QueueOffset{kIdle});
}

// Of files, nothing is left in front of what the store says.
void ExpectNoFilesInFront(const sim::Disk& disk, const MessageStore& store) {
  const auto logs = FilesUnder(disk, "store/commitlog/");
  EXPECT_THAT(logs.front(), HasSubstr(fmt::format("{:020}", store.MinCommitLogOffset().value)));
  const int64_t min = store.MinOffset("T", 0).value().value;
  const int64_t first = std::min<int64_t>(min, kMessages / 2 - 1) / 16 * 320;
  EXPECT_THAT(FilesUnder(disk, "store/consumequeue/T/0/").front(),
              HasSubstr(fmt::format("{:020}", first)));
}

// RETAIN-1, RETAIN-2, RETAIN-4, RETAIN-11.
SIM_TEST(Retention, RemovesWhatHasExpiredInTheHourOfDeleteWhen) {
  auto store = OpenStore(ctx, sim.runtime());
  RetentionOptions options = EveryTenSeconds();
  options.reserved = hours(1);
  store->SetRetention(options);
  Fill(ctx, *store, 0, kMessages);
  const size_t files = FilesUnder(sim.disk(), "store/commitlog/").size();
  const size_t indexes = FilesUnder(sim.disk(), "store/index/").size();
  ASSERT_GT(files, 20);
  ASSERT_GT(indexes, 3);

  ASSERT_TRUE(ctx.SleepFor(hours(3) + minutes(59)).has_value());  // 03:59
  EXPECT_THAT(FilesUnder(sim.disk(), "store/commitlog/"), SizeIs(files));
  ASSERT_TRUE(ctx.SleepFor(seconds(69)).has_value());
  EXPECT_EQ(store->Stats().expired_file_count, 10);  // deleteFileBatchMax
  ASSERT_TRUE(ctx.SleepFor(minutes(5)).has_value());

  EXPECT_EQ(store->Stats().forced_file_count, 0);
  EXPECT_THAT(FilesUnder(sim.disk(), "store/commitlog/").size(), testing::Le(2));
  EXPECT_LT(FilesUnder(sim.disk(), "store/index/").size(), indexes);
  ExpectNoFilesInFront(sim.disk(), *store);
  ExpectWhole(ctx, *store, kMessages);
  // RETAIN-9, STORE-30.
  const GetResult early = store->Get(ctx, {.topic = "T"}).value();
  EXPECT_EQ(early.status, GetStatus::kOffsetTooSmall);
  EXPECT_EQ(early.next_begin, store->MinOffset("T", 0));
  EXPECT_EQ(store->MinOffset("idle", 0), QueueOffset{kIdle});
  EXPECT_EQ(store->Put(ctx, TestMessage("idle", 0, "late")).value().queue_offset.value, kIdle);
  EXPECT_THAT(BodiesOf(ctx, *store, "idle", 0, QueueOffset{kIdle}), ElementsAre("late"));
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-94: somebody has put a file in the place of a topic's directory.
SIM_TEST(Retention, GoesOnWithoutAQueueThatCannotBeWritten) {
  sim.disk().WriteFile("store/consumequeue/A", "x");
  auto store = OpenStore(ctx, sim.runtime());
  for (int i = 0; i < 50; ++i) store->Put(ctx, TestMessage("A", 0, "x")).value();
  Fill(ctx, *store, 0, kMessages);
  const size_t indexes = FilesUnder(sim.disk(), "store/index/").size();
  RetentionOptions options = EveryTenSeconds();
  options.reserved = hours(1);
  options.max_used_percent = 10;
  store->SetRetention(options);
  sim.disk().SetCapacity(sim.disk().used_bytes() * 4);
  ASSERT_TRUE(ctx.SleepFor(hours(2)).has_value());
  EXPECT_GT(store->Stats().expired_file_count, 20);
  EXPECT_LT(FilesUnder(sim.disk(), "store/index/").size(), indexes);
  ExpectNoFilesInFront(sim.disk(), *store);
  EXPECT_EQ(store->Stats().unwritten_queue_count, 1);
  sim.disk().SetCapacity(uint64_t{1} << 40);

  // Its offsets are known to every later run, whether it can be written by then or not.
  ASSERT_TRUE(store->Close(ctx).has_value());
  for (const bool mended : {false, true, true}) {
    if (mended && sim.disk().HasFile("store/consumequeue/A")) {
      ASSERT_TRUE(sim.disk().RemoveFile("store/consumequeue/A").has_value());
    }
    store = OpenStore(ctx, sim.runtime());
    ExpectWhole(ctx, *store, kMessages);
    EXPECT_EQ(store->MaxOffset("A", 0), QueueOffset{50});
    ASSERT_TRUE(ctx.SleepFor(seconds(3)).has_value());
    EXPECT_EQ(store->Stats().unwritten_queue_count, mended ? 0 : 1);
    ASSERT_TRUE(store->Close(ctx).has_value());
  }
  store = OpenStore(ctx, sim.runtime());
  EXPECT_EQ(store->Put(ctx, TestMessage("A", 0, "next")).value().queue_offset.value, 50);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-94: also if nothing new comes.
SIM_TEST(Retention, WritesAQueueAgainThatCouldNotBeWritten) {
  sim.disk().WriteFile("store/consumequeue/A", "x");
  auto store = OpenStore(ctx, sim.runtime());
  store->Put(ctx, TestMessage("A", 0, "x")).value();
  ASSERT_TRUE(ctx.SleepFor(minutes(2)).has_value());
  EXPECT_EQ(store->Stats().unwritten_queue_count, 1);
  ASSERT_TRUE(sim.disk().RemoveFile("store/consumequeue/A").has_value());
  ASSERT_TRUE(ctx.SleepFor(minutes(2)).has_value());
  EXPECT_EQ(store->Stats().unwritten_queue_count, 0);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-94: only the note says where the queue ends. Each disk operation of a start fails once.
SIM_TEST(Retention, GivesNoOffsetTwiceOfAnUnwrittenQueueAfterAnIoErrorAtAStart) {
  sim.disk().WriteFile("store/consumequeue/A", "in the way");
  auto store = OpenStore(ctx, sim.runtime());
  store->SetRetention(Never());
  store->Put(ctx, TestMessage("A", 0, "expires")).value();
  Fill(ctx, *store, 0, kMessages);
  ASSERT_TRUE(ctx.SleepFor(hours(100)).has_value());
  store->DeleteExpired();
  ASSERT_TRUE(ctx.SleepFor(minutes(5)).has_value());
  ASSERT_EQ(store->MinOffset("A", 0), QueueOffset{1});
  ASSERT_TRUE(store->Close(ctx).has_value());
  ASSERT_TRUE(sim.disk().RemoveFile("store/consumequeue/A").has_value());

  FailOperationsOfOpen(ctx, sim, 1, [&](uint64_t nth, const auto& opened) {
    if (opened.has_value()) static_cast<void>((*opened)->Close(ctx));
    store = OpenStore(ctx, sim.runtime());
    EXPECT_GE(store->Put(ctx, TestMessage("A", 0, "next")).value().queue_offset.value, 1)
        << "operation " << nth;
    EXPECT_TRUE(store->Close(ctx).has_value());
    return !testing::Test::HasFailure();
  });
}

class NoteComesFirst final : public sim::DiskObserver {
 public:
  explicit NoteComesFirst(const sim::Disk& disk) : disk_(disk) {}
  void BeforeOperation(uint64_t /*nth*/) override {}
  void AfterOperation(uint64_t /*nth*/) override {
    const auto page = disk_.ReadDurableFile("store/checkpoint");
    const auto checkpoint = page.has_value() ? DecodeCheckpoint(AsBytes(*page)) : std::nullopt;
    if (!checkpoint.has_value() || checkpoint->positions->queues_durable.value == 0) return;
    promised = true;
    ASSERT_TRUE(disk_.ReadDurableFile("store/unwrittenqueues").has_value());
  }
  bool promised = false;

 private:
  const sim::Disk& disk_;
};

// STORE-94: whenever the power goes, the next start knows that a queue's files are not all.
SIM_TEST(Retention, NotesAQueueThatCannotBeWrittenBeforeTheCheckpoint) {
  sim.disk().WriteFile("store/consumequeue/A/0/00000000000000000000/x", "in the way");
  auto store = OpenStore(ctx, sim.runtime());
  store->Put(ctx, TestMessage("A", 0, "x")).value();
  NoteComesFirst note(sim.disk());
  sim.disk().Observe(&note);
  ASSERT_TRUE(ctx.SleepFor(minutes(2)).has_value());
  sim.disk().Observe(nullptr);
  EXPECT_TRUE(note.promised);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-94.
SIM_TEST(Retention, RaisesNoAlarmForAQueueThatIsGone) {
  sim.disk().WriteFile("store/consumequeue/A/0/00000000000000000000/x", "in the way");
  auto store = OpenStore(ctx, sim.runtime());
  store->Put(ctx, TestMessage("A", 0, "x")).value();
  ASSERT_TRUE(ctx.SleepFor(seconds(5)).has_value());
  EXPECT_EQ(store->Stats().unwritten_queue_count, 1);
  ASSERT_TRUE(store->DeleteTopic(ctx, "A").has_value());
  EXPECT_EQ(store->Stats().unwritten_queue_count, 0);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-65: nothing but the files of `idle` says where it ended, and the disk can't read them.
SIM_TEST(Retention, GivesNoOffsetTwiceOfAnExpiredQueueThatCannotBeRead) {
  auto store = OpenStore(ctx, sim.runtime());
  store->SetRetention(Never());
  Fill(ctx, *store, 0, kMessages);
  ASSERT_TRUE(ctx.SleepFor(hours(100)).has_value());
  store->DeleteExpired();
  ASSERT_TRUE(ctx.SleepFor(minutes(5)).has_value());
  ASSERT_EQ(store->MinOffset("idle", 0), QueueOffset{kIdle});
  ASSERT_TRUE(store->Close(ctx).has_value());
  sim.disk().DropCache();
  ASSERT_TRUE(
      sim.disk().BreakSector("store/consumequeue/idle/0/00000000000000000000", 0).has_value());
  for (int run = 0; run < 2; ++run) {
    const auto opened = MessageStore::Open(ctx, sim.runtime(), SmallStore());
    ASSERT_TRUE(opened.has_value()) << opened.error().ToString();
    EXPECT_EQ((*opened)->MinOffset("idle", 0), QueueOffset{kIdle});
    EXPECT_EQ((*opened)->MaxOffset("idle", 0), QueueOffset{kIdle});
    ExpectWhole(ctx, **opened, kMessages);
    EXPECT_TRUE((*opened)->Close(ctx).has_value());
  }
}

// RETAIN-3: a bad sector at the begin of the second file, which tells the age of the first; and one
// in a queue, which says what it loses.
SIM_TEST(Retention, GoesOnInSpiteOfBadSectors) {
  StoreOptions options = SmallStore();
  options.commit_log_file_size = 16384;
  auto store = OpenStore(ctx, sim.runtime(), options);
  Fill(ctx, *store, 0, kMessages);
  ASSERT_TRUE(store->Close(ctx).has_value());
  ASSERT_TRUE(ctx.SleepFor(hours(100)).has_value());
  store = OpenStore(ctx, sim.runtime(), options);
  sim.disk().DropCache();
  for (const char* file :
       {"store/commitlog/00000000000000016384", "store/consumequeue/T/0/00000000000000000000"}) {
    ASSERT_TRUE(sim.disk().BreakSector(file, 0).has_value());
  }
  store->SetRetention(EveryTenSeconds());
  store->DeleteExpired();
  ASSERT_TRUE(ctx.SleepFor(minutes(5)).has_value());
  EXPECT_GE(store->Stats().expired_file_count, 5);
  EXPECT_EQ(store->MaxOffset("T", 0), QueueOffset{kMessages / 2});
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-75: the alarm goes with the messages.
SIM_TEST(Retention, ForgetsDamageThatHasExpired) {
  auto store = OpenStore(ctx, sim.runtime());
  Fill(ctx, *store, 0, kMessages);
  ASSERT_TRUE(store->Close(ctx).has_value());
  sim.disk().WriteFile("store/damage", EncodeLogDamage({{{0}, {100}, "test"}}));
  ASSERT_TRUE(ctx.SleepFor(hours(100)).has_value());
  store = OpenStore(ctx, sim.runtime());
  EXPECT_EQ(store->Stats().damaged_range_count, 1);
  store->SetRetention(Never());
  store->DeleteExpired();
  ASSERT_TRUE(ctx.SleepFor(minutes(1)).has_value());
  ASSERT_GT(store->MinCommitLogOffset().value, 100);
  store->Put(ctx, TestMessage("T", 0, "x")).value();
  ASSERT_TRUE(ctx.SleepFor(minutes(2)).has_value());  // The next checkpoint.
  EXPECT_EQ(store->Stats().damaged_range_count, 0);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-28: what a reader of times has just looked at expires under it.
SIM_TEST(Retention, HidesNoMessageFromWhoLooksForATime) {
  auto store = OpenStore(ctx, sim.runtime());
  Fill(ctx, *store, 0, kMessages);
  ASSERT_TRUE(store->Close(ctx).has_value());
  ASSERT_TRUE(ctx.SleepFor(hours(100)).has_value());
  store = OpenStore(ctx, sim.runtime());
  RetentionOptions options = Never();
  options.pause_between_logs = options.pause_between_queues = milliseconds(0);
  options.files_at_a_time = 1;
  store->SetRetention(options);
  store->DeleteExpired();
  // Each read takes its time.
  sim::DiskFaultOptions faults;
  faults.eviction_one_in = 1;
  sim.disk().SetFaults(faults);
  sim.disk().SetThrottle(50, 0);
  runtime::TaskGroup readers(ctx);
  int answers = 0;
  for (int i = 0; i < 600; ++i) {
    readers.Spawn("reader", [&](Context& own) {
      const auto found =
          store->OffsetByTime(own, "T", 0, WallTime{0}, TimeBoundary::kLower).value();
      EXPECT_LE(found, store->MinOffset("T", 0).value());
      ++answers;
    });
    ASSERT_TRUE(ctx.SleepFor(milliseconds(500)).has_value());
  }
  readers.Wait();
  EXPECT_EQ(answers, 600);
  EXPECT_GT(store->Stats().expired_file_count, 10);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// RETAIN-2.
SIM_TEST(Retention, KeepsWhatHasNotExpired) {
  auto store = OpenStore(ctx, sim.runtime());
  store->SetRetention(EveryTenSeconds());
  Fill(ctx, *store, 0, kMessages);
  ASSERT_TRUE(ctx.SleepFor(hours(71)).has_value());  // Two nights.
  EXPECT_EQ(store->MinCommitLogOffset().value, 0);
  ASSERT_TRUE(ctx.SleepFor(hours(6)).has_value());
  EXPECT_GT(store->MinCommitLogOffset().value, 0);
  ExpectWhole(ctx, *store, kMessages);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

uint64_t UsedPercent(Context& ctx, MessageStore& store) {
  const runtime::DiskSpace space = store.Space(ctx).value();
  return (space.total_bytes - space.available_bytes) * 100 / space.total_bytes;
}

// RETAIN-2.
SIM_TEST(Retention, RemovesWhatHasExpiredAtAnyHourFromADiskThatIsFull) {
  auto store = OpenStore(ctx, sim.runtime());
  RetentionOptions options = Never();
  options.reserved = hours(1);
  store->SetRetention(options);
  Fill(ctx, *store, 0, kMessages);
  ASSERT_TRUE(ctx.SleepFor(minutes(2)).has_value());
  sim.disk().SetUsedPercent(74);
  ASSERT_TRUE(ctx.SleepFor(hours(2)).has_value());
  EXPECT_EQ(store->MinCommitLogOffset().value, 0);
  sim.disk().SetUsedPercent(76);
  ASSERT_TRUE(ctx.SleepFor(seconds(11)).has_value());
  EXPECT_GT(store->MinCommitLogOffset().value, 0);
  EXPECT_LE(store->Stats().expired_file_count, 2) << "more went than had to";
  EXPECT_EQ(store->Stats().forced_file_count, 0);
  ExpectWhole(ctx, *store, kMessages);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// RETAIN-5.
SIM_TEST(Retention, ForcesOutNoMoreThanItMust) {
  auto store = OpenStore(ctx, sim.runtime());
  store->SetRetention(Never());
  Fill(ctx, *store, 0, kMessages);
  ASSERT_TRUE(ctx.SleepFor(minutes(2)).has_value());
  sim.disk().SetUsedPercent(84);
  ASSERT_TRUE(ctx.SleepFor(minutes(1)).has_value());
  EXPECT_EQ(store->Stats().forced_file_count, 0);
  sim.disk().SetUsedPercent(89);
  ASSERT_TRUE(ctx.SleepFor(minutes(1)).has_value());
  EXPECT_LE(UsedPercent(ctx, *store), 85);
  EXPECT_GE(UsedPercent(ctx, *store), 80);
  EXPECT_GT(store->Stats().forced_file_count, 0);
  EXPECT_EQ(store->Stats().expired_file_count, 0);
  ExpectNoFilesInFront(sim.disk(), *store);
  ExpectWhole(ctx, *store, kMessages);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// RETAIN-5, RETAIN-6.
SIM_TEST(Retention, RefusesMessagesOnAFullDiskAndTakesTheFirstOneAfterSpaceWasMade) {
  auto store = OpenStore(ctx, sim.runtime());
  RetentionOptions options = Never();
  options.forced_enabled = false;
  store->SetRetention(options);
  Fill(ctx, *store, 0, kMessages);
  ASSERT_TRUE(ctx.SleepFor(minutes(2)).has_value());
  sim.disk().SetUsedPercent(89);
  ASSERT_TRUE(ctx.SleepFor(seconds(11)).has_value());
  EXPECT_TRUE(store->Put(ctx, TestMessage("other", 0, "x")).has_value());
  sim.disk().SetUsedPercent(92);
  ASSERT_TRUE(ctx.SleepFor(seconds(11)).has_value());
  EXPECT_TRUE(store->Stats().disk_full);
  for (int i = 0; i < 3; ++i) {
    const auto put = store->Put(ctx, TestMessage("other", 0, "x"));
    ASSERT_FALSE(put.has_value());
    EXPECT_EQ(put.error().code(), ErrorCode::kNoSpace);
    EXPECT_THAT(put.error().message(), HasSubstr("store/commitlog: 9"));
    EXPECT_THAT(put.error().message(), HasSubstr("the limit is 90"));
  }
  EXPECT_EQ(store->MinCommitLogOffset().value, 0);
  sim.disk().SetUsedPercent(50);
  EXPECT_EQ(store->Put(ctx, TestMessage("other", 0, "y")).value().queue_offset.value, 1);
  EXPECT_FALSE(store->Stats().disk_full);
  ExpectWhole(ctx, *store, kMessages);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// SPACE-3: Apache's broker lowers these limits to 85 and 90.
SIM_TEST(Retention, HighLimitsTakeEffect) {
  auto store = OpenStore(ctx, sim.runtime());
  RetentionOptions options = Never();
  options.forced_percent = 95;
  options.refused_percent = 99;
  store->SetRetention(options);
  Fill(ctx, *store, 0, kMessages);
  ASSERT_TRUE(ctx.SleepFor(minutes(2)).has_value());
  sim.disk().SetUsedPercent(92);
  ASSERT_TRUE(ctx.SleepFor(minutes(1)).has_value());
  EXPECT_EQ(store->Stats().forced_file_count, 0);
  EXPECT_TRUE(store->Put(ctx, TestMessage("other", 0, "x")).has_value());
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// A limit that the measure doesn't show, as a quota of some file systems: only what has expired may
// go for it. RETAIN-2, RETAIN-6.
SIM_TEST(Retention, SaysWhyThereIsNoSpaceAndMakesSome) {
  auto store = OpenStore(ctx, sim.runtime());
  RetentionOptions options = Never();
  options.reserved = minutes(1);
  options.forced_enabled = false;
  options.refused_percent = 90;
  store->SetRetention(options);
  Fill(ctx, *store, 0, kMessages);
  ASSERT_TRUE(ctx.SleepFor(minutes(5)).has_value());
  sim.disk().SetFaults({.no_space_one_in = 1});
  std::optional<Error> refused;
  for (int i = 0; i < 20 && !refused.has_value(); ++i) {
    const auto put = store->Put(ctx, TestMessage("other", 0, std::string(900, 'x')));
    if (!put.has_value()) refused = put.error();
  }
  ASSERT_TRUE(refused.has_value());
  EXPECT_EQ(refused->code(), ErrorCode::kNoSpace);
  EXPECT_THAT(refused->message(), HasSubstr("the broker's disk is full: "));
  sim.disk().SetFaults({});
  ASSERT_TRUE(ctx.SleepFor(seconds(2)).has_value());
  EXPECT_GT(store->MinCommitLogOffset().value, 0);
  EXPECT_TRUE(store->Put(ctx, TestMessage("other", 0, "x")).has_value());
  ExpectWhole(ctx, *store, kMessages);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// RETAIN-5: the same while nothing has expired, on a disk that is nearly empty.
SIM_TEST(Retention, ForcesNothingOutForAWriteThatFindsNoSpace) {
  auto store = OpenStore(ctx, sim.runtime());
  store->SetRetention(EveryTenSeconds());
  Fill(ctx, *store, 0, kMessages);
  sim.disk().SetFaults({.no_space_one_in = 1});
  EXPECT_FALSE(store->Put(ctx, TestMessage("T", 0, "x")).has_value());
  sim.disk().SetFaults({});
  ASSERT_TRUE(ctx.SleepFor(minutes(1)).has_value());
  EXPECT_EQ(store->MinCommitLogOffset().value, 0);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// RETAIN-5: the only file of the log is full, and there is no room for the next one.
SIM_TEST(Retention, KeepsTheOnlyFileOfTheLog) {
  auto store = OpenStore(ctx, sim.runtime());
  store->Put(ctx, TestMessage("T", 0, Body(0))).value();
  ASSERT_TRUE(ctx.SleepFor(seconds(3)).has_value());
  sim.disk().SetQuota(sim.disk().used_bytes());
  while (store->Put(ctx, TestMessage("T", 0, Body(0))).has_value()) {
  }
  store->SetRetention(EveryTenSeconds());
  ASSERT_TRUE(ctx.SleepFor(minutes(1)).has_value());
  EXPECT_EQ(store->MinCommitLogOffset().value, 0);
  sim.disk().SetQuota(~uint64_t{0});
  EXPECT_TRUE(store->Put(ctx, TestMessage("T", 0, "next")).has_value());
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// Museum M10, #1400: nothing can be written any more, neither units nor a file of the log.
SIM_TEST(Retention, MakesSpaceOnADiskWithoutAFreeByte) {
  auto store = OpenStore(ctx, sim.runtime());
  Fill(ctx, *store, 0, kMessages / 2);
  ASSERT_TRUE(ctx.SleepFor(minutes(2)).has_value());
  sim.disk().SetCapacity(sim.disk().used_bytes());
  int taken = kMessages / 2;
  for (int i = 0; i < 20; ++i) {
    const auto put =
        store->Put(ctx, KeyedMessage("T", taken % 2, Body(taken), fmt::format("k{}", taken)));
    if (put.has_value()) ++taken;
  }
  ASSERT_LT(taken, kMessages / 2 + 20);
  store->SetRetention(Never());
  ASSERT_TRUE(ctx.SleepFor(minutes(1)).has_value());
  EXPECT_GT(store->Stats().forced_file_count, 0);
  taken += taken % 2;  // ExpectWhole counts pairs.
  if (store->MaxOffset("T", 1)->value < taken / 2) {
    store->Put(ctx, KeyedMessage("T", 1, Body(taken - 1), fmt::format("k{}", taken - 1))).value();
  }
  Fill(ctx, *store, taken, taken + 6);
  ExpectWhole(ctx, *store, taken + 6);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// M09. RETAIN-3.
SIM_TEST(Retention, AClockThatIsSetForwardTakesNothing) {
  auto store = OpenStore(ctx, sim.runtime());
  Fill(ctx, *store, 0, kMessages);
  for (const bool restart : {false, true}) {
    SCOPED_TRACE(restart);
    if (restart) {
      ASSERT_TRUE(store->Close(ctx).has_value());
      store = OpenStore(ctx, sim.runtime());
    }
    store->SetRetention(EveryTenSeconds());
    ASSERT_TRUE(ctx.SleepFor(seconds(1)).has_value());
    sim.StepWallClock(sim.test_machine(), hours(24 * 365) + hours(4));
    ASSERT_TRUE(ctx.SleepFor(minutes(30)).has_value());
    EXPECT_EQ(store->MinCommitLogOffset().value, 0);
    sim.StepWallClock(sim.test_machine(), -hours(24 * 365) - hours(4));
  }
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// M09: of a machine that has just booted, and gets its time from others a minute later. RETAIN-3.
SIM_TEST(Retention, AClockThatWasAheadAtTheStartTakesNothing) {
  auto store = OpenStore(ctx, sim.runtime());
  Fill(ctx, *store, 0, kMessages);
  ASSERT_TRUE(store->Close(ctx).has_value());
  sim.StepWallClock(sim.test_machine(), hours(24 * 365));
  store = OpenStore(ctx, sim.runtime());
  sim.StepWallClock(sim.test_machine(), -hours(24 * 365));
  store->SetRetention(EveryTenSeconds());
  ASSERT_TRUE(ctx.SleepFor(hours(30)).has_value());
  EXPECT_EQ(store->MinCommitLogOffset().value, 0);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// M09. The clock was a year ahead when the messages came. RETAIN-3.
SIM_TEST(Retention, AClockThatIsSetBackKeepsNothingForLonger) {
  sim.StepWallClock(sim.test_machine(), hours(24 * 365));
  for (const bool restart : {false, true}) {
    SCOPED_TRACE(restart);
    sim.EmptyDisk();
    auto store = OpenStore(ctx, sim.runtime());
    store->SetRetention(EveryTenSeconds());
    Fill(ctx, *store, 0, kMessages);
    if (restart) {
      ASSERT_TRUE(store->Close(ctx).has_value());
    }
    sim.StepWallClock(sim.test_machine(), -hours(24 * 365));
    if (restart) {
      store = OpenStore(ctx, sim.runtime());
      store->SetRetention(EveryTenSeconds());
    }
    ASSERT_TRUE(ctx.SleepFor(hours(24 * 4)).has_value());
    EXPECT_GT(store->MinCommitLogOffset().value, 0);
    EXPECT_TRUE(store->Close(ctx).has_value());
    sim.StepWallClock(sim.test_machine(), hours(24 * 365));
  }
}

// RETAIN-3.
SIM_TEST(Retention, KnowsTheAgeOfFilesOfAnEarlierRun) {
  {
    auto store = OpenStore(ctx, sim.runtime());
    Fill(ctx, *store, 0, kMessages / 2);
    ASSERT_TRUE(ctx.SleepFor(hours(50)).has_value());
    Fill(ctx, *store, kMessages / 2, kMessages);
    ASSERT_TRUE(store->Close(ctx).has_value());
  }
  auto store = OpenStore(ctx, sim.runtime());
  store->SetRetention(EveryTenSeconds());
  ASSERT_TRUE(ctx.SleepFor(hours(20)).has_value());
  EXPECT_EQ(store->MinCommitLogOffset().value, 0);
  ASSERT_TRUE(ctx.SleepFor(hours(8)).has_value());  // 78 hours, and past 04:00.
  const int64_t min = store->MinOffset("T", 0)->value;
  EXPECT_GT(min, 40);
  EXPECT_LT(min, 52) << "the younger half has not expired";
  ExpectWhole(ctx, *store, kMessages);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// RETAIN-8.
SIM_TEST(Retention, RemovesWhatHasExpiredWhenAskedTo) {
  auto store = OpenStore(ctx, sim.runtime());
  RetentionOptions options = Never();
  options.reserved = hours(1);
  store->SetRetention(options);
  Fill(ctx, *store, 0, kMessages);
  store->DeleteExpired();
  ASSERT_TRUE(ctx.SleepFor(minutes(59)).has_value());
  EXPECT_EQ(store->MinCommitLogOffset().value, 0);
  ASSERT_TRUE(ctx.SleepFor(hours(2)).has_value());
  EXPECT_EQ(store->MinCommitLogOffset().value, 0) << "it was asked to do it then";
  store->DeleteExpired();
  ASSERT_TRUE(ctx.SleepFor(seconds(20)).has_value());
  EXPECT_THAT(FilesUnder(sim.disk(), "store/commitlog/").size(), testing::Le(2));
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// RETAIN-11, seed 9110100017.
SIM_TEST(Retention, ACleanStopFinishesTheDeletionOfALogFile) {
  auto store = OpenStore(ctx, sim.runtime());
  RetentionOptions options = Never();
  options.reserved = hours(1);
  store->SetRetention(options);
  Fill(ctx, *store, 0, kMessages);
  ctx.SleepFor(hours(2)).value();
  runtime::Condition expires;
  store->OnExpiry([&](const Expiry&) {
    sim.disk().FailNthOperation(1);  // The stop comes before the next attempt.
    expires.NotifyAll();
  });
  store->DeleteExpired();
  expires.Wait(ctx).value();
  store->Close(ctx).value();
  EXPECT_FALSE(sim.disk().ReadFile("store/commitlog/00000000000000000000").has_value());
}

// RETAIN-7.
SIM_TEST(Retention, SaysWhatGoesBeforeItsFileIsRemoved) {
  auto store = OpenStore(ctx, sim.runtime());
  std::map<std::pair<std::string, int>, QueueOffset> mins;
  CommitLogOffset last;
  store->OnExpiry([&](const Expiry& expiry) {
    EXPECT_TRUE(expiry.forced);
    EXPECT_GT(expiry.log_begin, last);
    EXPECT_TRUE(sim.disk().HasFile(fmt::format("store/commitlog/{:020}", last.value)));
    last = expiry.log_begin;
    for (const Expiry::Queue& queue : expiry.queues) {
      QueueOffset& min = mins[{std::string(queue.topic), queue.queue_id}];
      EXPECT_EQ(queue.old_min, min);
      EXPECT_EQ(store->MinOffset(queue.topic, queue.queue_id), queue.new_min);
      EXPECT_GT(queue.new_min, min);
      min = queue.new_min;
    }
  });
  store->SetRetention(Never());
  Fill(ctx, *store, 0, kMessages);
  ASSERT_TRUE(ctx.SleepFor(minutes(2)).has_value());
  sim.disk().SetUsedPercent(95);
  ASSERT_TRUE(ctx.SleepFor(minutes(1)).has_value());
  EXPECT_THAT(mins, SizeIs(3));
  for (const auto& [queue, min] : mins) {
    EXPECT_EQ(store->MinOffset(queue.first, queue.second), min);
  }
  EXPECT_EQ(store->MinCommitLogOffset(), last);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-12: the sync that makes sure that an expired file of the log is gone.
SIM_TEST(Retention, EndsTheStoreWithAFailedSync) {
  auto store = OpenStore(ctx, sim.runtime());
  store->SetRetention(Never());
  Fill(ctx, *store, 0, kMessages);
  ASSERT_TRUE(ctx.SleepFor(hours(100)).has_value());
  // It removes the file and syncs the directory.
  store->OnExpiry([&](const Expiry&) { sim.disk().FailNthOperation(2); });
  store->DeleteExpired();
  ASSERT_TRUE(ctx.SleepFor(minutes(1)).has_value());
  ASSERT_TRUE(store->failure().has_value());
  EXPECT_THAT(store->failure()->message(), HasSubstr("commitlog/00000000000000000000"));
  EXPECT_FALSE(store->Close(ctx).has_value());
}

// --- restarts ---

// Of the disk that it is filled on 60 % are left when it is cleaned.
void CleanSome(Context& ctx, sim::Disk& disk, MessageStore& store, int until_percent = 51) {
  ASSERT_TRUE(ctx.SleepFor(minutes(2)).has_value());
  RetentionOptions options = Never();
  options.forced_percent = until_percent;
  options.files_at_a_time = 100;
  disk.SetUsedPercent(85);
  store.SetRetention(options);
  ASSERT_TRUE(ctx.SleepFor(minutes(1)).has_value());
  ASSERT_GT(store.Stats().forced_file_count, 3);
  EXPECT_EQ(store.MinOffset("idle", 0), QueueOffset{kIdle});
}

// RETAIN-10.
SIM_TEST(Retention, IsKnownToTheNextRun) {
  for (const bool clean : {true, false}) {
    for (const size_t snapshot_from : {1, 1000}) {
      SCOPED_TRACE(fmt::format("{} {}", clean, snapshot_from));
      sim.EmptyDisk();
      StoreOptions options = SmallStore();
      options.queue_snapshot_from = snapshot_from;
      auto store = OpenStore(ctx, sim.runtime(), options);
      Fill(ctx, *store, 0, kMessages);
      CleanSome(ctx, sim.disk(), *store);
      const QueueOffset min = store->MinOffset("T", 0).value();
      const CommitLogOffset begin = store->MinCommitLogOffset();
      if (clean) {
        ASSERT_TRUE(store->Close(ctx).has_value());
      } else {
        sim.disk().CutPowerLosingEverythingPending();
        EXPECT_FALSE(store->Close(ctx).has_value());
      }
      store = OpenStore(ctx, sim.runtime(), options);
      EXPECT_EQ(store->MinOffset("T", 0), min);
      EXPECT_EQ(store->MinCommitLogOffset(), begin);
      EXPECT_EQ(store->MinOffset("idle", 0), QueueOffset{kIdle});
      ExpectWhole(ctx, *store, kMessages);
      ExpectNoFilesInFront(sim.disk(), *store);
      EXPECT_TRUE(store->Close(ctx).has_value());
    }
  }
}

// RETAIN-10: a power cut has brought files back whose removal was not durable.
SIM_TEST(Retention, BringsNoExpiredMessageBackWithItsFile) {
  auto store = OpenStore(ctx, sim.runtime());
  Fill(ctx, *store, 0, kMessages);
  ASSERT_TRUE(ctx.SleepFor(seconds(5)).has_value());
  std::map<std::string, std::string> logs;
  for (const std::string& file : FilesUnder(sim.disk(), "store/commitlog/")) {
    logs[file] = sim.disk().ReadFile(file).value();
  }
  CleanSome(ctx, sim.disk(), *store);
  const CommitLogOffset begin = store->MinCommitLogOffset();
  ASSERT_TRUE(store->Close(ctx).has_value());
  for (const auto& [file, bytes] : logs) {
    if (!sim.disk().HasFile(file)) sim.disk().WriteFile(file, bytes);
  }
  store = OpenStore(ctx, sim.runtime());
  EXPECT_EQ(store->MinCommitLogOffset(), begin);
  ExpectWhole(ctx, *store, kMessages);
  ExpectNoFilesInFront(sim.disk(), *store);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// RETAIN-10: a start that read the log again would find that its oldest message is damaged.
SIM_TEST(Retention, LeavesTheNextStartNothingToRebuild) {
  for (const bool forgets : {false, true}) {
    SCOPED_TRACE(forgets);
    sim.EmptyDisk();
    auto store = OpenStore(ctx, sim.runtime());
    Fill(ctx, *store, 0, kMessages);
    CleanSome(ctx, sim.disk(), *store);
    if (forgets) {
      const auto nobody = [](std::string_view, int32_t) { return false; };
      EXPECT_EQ(store->CleanExpiredQueues(ctx, nobody, [](std::string_view, int32_t) {}), 1);
    }
    const std::string oldest =
        fmt::format("store/commitlog/{:020}", store->MinCommitLogOffset().value);
    sim.disk().CutPowerLosingEverythingPending();
    EXPECT_FALSE(store->Close(ctx).has_value());
    ASSERT_TRUE(sim.disk().Corrupt(oldest, 4, AsBytes("xxxx")).has_value());
    store = OpenStore(ctx, sim.runtime());
    ASSERT_TRUE(ctx.SleepFor(milliseconds(500)).has_value());
    EXPECT_EQ(store->Stats().damaged_range_count, 0);
    EXPECT_TRUE(store->Close(ctx).has_value());
  }
}

// RETAIN-1: what the checkpoint does not promise yet would go with a crash, and with it the end of
// the queue whose messages are all gone.
SIM_TEST(Retention, WritesACheckpointBeforeAnythingGoes) {
  auto store = OpenStore(ctx, sim.runtime(), SmallStore(FlushMode::kSyncFlush));
  Fill(ctx, *store, 0, kMessages);
  RetentionOptions options = Never();
  options.forced_percent = 31;
  sim.disk().SetUsedPercent(55);  // The rest has room.
  store->SetRetention(options);
  ASSERT_TRUE(ctx.SleepFor(milliseconds(1900)).has_value());
  ASSERT_GT(store->Stats().forced_file_count, 7);
  EXPECT_EQ(store->MinOffset("idle", 0), QueueOffset{kIdle});
  sim.disk().CutPowerLosingEverythingPending();
  EXPECT_FALSE(store->Close(ctx).has_value());
  store = OpenStore(ctx, sim.runtime());
  ExpectWhole(ctx, *store, kMessages);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// RETAIN-1.
SIM_TEST(Retention, RemembersTheEndOfAQueueThatWentWithTheFirstFile) {
  auto store = OpenStore(ctx, sim.runtime(), SmallStore(FlushMode::kSyncFlush));
  store->Put(ctx, TestMessage("idle", 0, "early")).value();
  for (int i = 0; i < 30; ++i) store->Put(ctx, TestMessage("T", 0, Body(i))).value();
  RetentionOptions options = Never();
  options.forced_percent = 31;
  options.files_at_a_time = 1;
  sim.disk().SetUsedPercent(55);  // The rest has room.
  store->SetRetention(options);
  ASSERT_TRUE(ctx.SleepFor(milliseconds(1900)).has_value());
  ASSERT_EQ(store->Stats().forced_file_count, 1);
  sim.disk().CutPowerLosingEverythingPending();
  EXPECT_FALSE(store->Close(ctx).has_value());
  store = OpenStore(ctx, sim.runtime());
  EXPECT_EQ(store->Put(ctx, TestMessage("idle", 0, "late")).value().queue_offset.value, 1);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// RETAIN-11: an expired queue gets its next message, which a power cut takes, while its old files
// go.
SIM_TEST(Retention, KeepsTheEndOfAQueueUntilItsNextFileIsThere) {
  StoreOptions lazy = SmallStore();
  lazy.flush_interval = minutes(1);
  lazy.consume_queue_flush_interval = minutes(1);
  auto store = OpenStore(ctx, sim.runtime(), lazy);
  Fill(ctx, *store, 0, kMessages);
  RetentionOptions options = Never();
  options.reserved = hours(1);
  store->SetRetention(options);
  ASSERT_TRUE(ctx.SleepFor(hours(2)).has_value());
  store->Put(ctx, TestMessage("T", 0, "synced at once")).value();  // What follows has to wait.
  store->DeleteExpired();
  while (store->Stats().expired_file_count == 0) {
    ASSERT_TRUE(ctx.SleepFor(milliseconds(1)).has_value());
  }
  EXPECT_EQ(store->Put(ctx, TestMessage("idle", 0, "late")).value().queue_offset.value, kIdle);
  ASSERT_TRUE(ctx.SleepFor(seconds(10)).has_value());
  sim.disk().CutPowerLosingEverythingPending();
  EXPECT_FALSE(store->Close(ctx).has_value());
  store = OpenStore(ctx, sim.runtime());
  EXPECT_EQ(store->Put(ctx, TestMessage("idle", 0, "late")).value().queue_offset.value, kIdle);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-65: a file of another queue is gone, and a crash has left one of a deleted topic: all
// queues are built again. Whichever operation of the disk fails at first, the queue without
// messages goes on where it ended.
SIM_TEST(Retention, RemembersTheEndOfAnEmptyQueueWhenTheQueuesAreRebuilt) {
  auto store = OpenStore(ctx, sim.runtime());
  store->Put(ctx, TestMessage("deleted", 0, "x")).value();
  Fill(ctx, *store, 0, kMessages);
  ASSERT_TRUE(ctx.SleepFor(seconds(5)).has_value());
  const std::string of_deleted = "store/consumequeue/deleted/0/00000000000000000000";
  const std::string units = sim.disk().ReadFile(of_deleted).value();
  ASSERT_TRUE(store->DeleteTopic(ctx, "deleted").has_value());
  CleanSome(ctx, sim.disk(), *store);
  ASSERT_EQ(store->MinOffset("idle", 0), QueueOffset{kIdle});
  ASSERT_TRUE(store->Close(ctx).has_value());
  const std::string of_other = FilesUnder(sim.disk(), "store/consumequeue/T/0/").back();
  ASSERT_TRUE(sim.disk().RemoveFile(of_other).has_value());
  sim.disk().WriteFile(of_deleted, units);
  FailOperationsOfOpen(ctx, sim, 7, [&](uint64_t nth, const auto& opened) {
    SCOPED_TRACE(nth);
    if (opened.has_value()) static_cast<void>((*opened)->Close(ctx));
    store = OpenStore(ctx, sim.runtime());
    ExpectWhole(ctx, *store, kMessages);
    EXPECT_THAT(store->Topics(), ElementsAre("T", "idle"));
    EXPECT_EQ(store->Put(ctx, TestMessage("idle", 0, "late")).value().queue_offset.value, kIdle);
    EXPECT_THAT(BodiesOf(ctx, *store, "idle", 0, QueueOffset{kIdle}), ElementsAre("late"));
    EXPECT_TRUE(store->Close(ctx).has_value());
    return !testing::Test::HasFailure();
  });
}

// STORE-65: its file can't be read, and files are smaller now.
SIM_TEST(Retention, GivesNoOffsetTwiceOfAnExpiredQueueWithALargerFile) {
  StoreOptions large = SmallStore();
  large.consume_queue_file_units = 64;
  auto store = OpenStore(ctx, sim.runtime(), large);
  Fill(ctx, *store, 0, kMessages);
  CleanSome(ctx, sim.disk(), *store);
  ASSERT_TRUE(store->Close(ctx).has_value());
  StoreOptions small = SmallStore();
  small.consume_queue_file_units = 4;
  store = OpenStore(ctx, sim.runtime(), small);
  EXPECT_GE(store->Put(ctx, TestMessage("idle", 0, "late")).value().queue_offset.value, kIdle);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-65, seed 54002728.
SIM_TEST(Retention, GivesNoOffsetTwiceOfAnExpiredQueueWithARottenUnit) {
  constexpr uint64_t kSignOfOffset = 0;
  constexpr uint64_t kHighByteOfOffset = 4;
  constexpr uint64_t kSignOfSize = 8;
  const auto end_after_rot = [&](int unit, uint64_t byte, bool crashed) {
    sim.EmptyDisk();
    auto store = OpenStore(ctx, sim.runtime());
    Fill(ctx, *store, 0, kMessages);
    CleanSome(ctx, sim.disk(), *store);
    store->Close(ctx).value();
    if (crashed) sim.disk().WriteFile("store/abort", "");
    const std::string file = FilesUnder(sim.disk(), "store/consumequeue/idle/").at(0);
    sim.disk().RotBit(file, static_cast<uint64_t>(unit) * kUnitSize + byte, 7).value();
    sim.disk().DropCache();
    OpenStore(ctx, sim.runtime())->Close(ctx).value();
    store = OpenStore(ctx, sim.runtime());
    const QueueOffset end = store->Put(ctx, TestMessage("idle", 0, "late")).value().queue_offset;
    store->Close(ctx).value();
    return end.value;
  };
  for (const uint64_t byte : {kSignOfOffset, kHighByteOfOffset, kSignOfSize}) {
    SCOPED_TRACE(byte);
    EXPECT_EQ(end_after_rot(0, byte, /*crashed=*/true), kIdle);
    EXPECT_EQ(end_after_rot(7, byte, /*crashed=*/true), kIdle);
    EXPECT_EQ(end_after_rot(kIdle - 1, byte, /*crashed=*/false), kIdle);
    EXPECT_EQ(end_after_rot(kIdle - 1, byte, /*crashed=*/true), kIdle);
  }
}

// Leaves a closed store in which the queue `idle` has expired. Its unit `at` is changed by
// `damage`. The next start rebuilds the queues, since one of T has lost its files.
void LeaveDamagedUnit(Context& ctx, sim::Simulation& sim, size_t at,
                      const std::function<void(ConsumeQueueUnit&, const StoreStats&)>& damage) {
  auto store = OpenStore(ctx, sim.runtime());
  Fill(ctx, *store, 0, kMessages);
  CleanSome(ctx, sim.disk(), *store);
  const StoreStats stats = store->Stats();
  store->Close(ctx).value();
  const std::string file = FilesUnder(sim.disk(), "store/consumequeue/idle/").at(0);
  std::string units = sim.disk().ReadFile(file).value();
  std::byte* raw = std::as_writable_bytes(std::span(units)).subspan(at * kUnitSize).data();
  ConsumeQueueUnit unit = DecodeUnit(raw);
  damage(unit, stats);
  EncodeUnit(unit, raw);
  sim.disk().WriteFile(file, units);
  for (const std::string& lost : FilesUnder(sim.disk(), "store/consumequeue/T/0/")) {
    sim.disk().RemoveFile(lost).value();
  }
}

int64_t NextOffsetOfIdle(Context& ctx, sim::Simulation& sim) {
  const auto store = OpenStore(ctx, sim.runtime());
  const QueueOffset next = store->Put(ctx, TestMessage("idle", 0, "late")).value().queue_offset;
  store->Close(ctx).value();
  return next.value;
}

// STORE-65: the queue seems to have a message.
SIM_TEST(Retention, GivesNoOffsetTwiceOfAnExpiredQueueWhoseLastUnitPointsIntoTheLog) {
  LeaveDamagedUnit(ctx, sim, kIdle - 1, [](ConsumeQueueUnit& unit, const StoreStats& stats) {
    unit.offset = stats.min_offset;
  });
  EXPECT_EQ(NextOffsetOfIdle(ctx, sim), kIdle);
}

// STORE-65: one bit is enough if the size was a power of two.
SIM_TEST(Retention, GivesNoOffsetTwiceOfAnExpiredQueueWithAUnitOfSizeZero) {
  LeaveDamagedUnit(ctx, sim, 7, [](ConsumeQueueUnit& unit, const StoreStats&) { unit.size = 0; });
  EXPECT_EQ(NextOffsetOfIdle(ctx, sim), kIdle);
}

// STORE-65: each disk operation of the rebuild fails once.
SIM_TEST(Retention, GivesNoOffsetTwiceOfAnExpiredQueueWhoseRebuildWasInterrupted) {
  LeaveDamagedUnit(ctx, sim, kIdle - 1, [](ConsumeQueueUnit& unit, const StoreStats& stats) {
    unit.offset = stats.min_offset;
  });
  FailOperationsOfOpen(ctx, sim, 1, [&](uint64_t nth, const auto& opened) {
    if (opened.has_value()) static_cast<void>((*opened)->Close(ctx));
    EXPECT_GE(NextOffsetOfIdle(ctx, sim), kIdle) << "operation " << nth;
    EXPECT_FALSE(sim.disk().HasFile("store/unwrittenqueues"));
    return !testing::Test::HasFailure();
  });
}

// STORE-65: the power goes before each disk operation of the rebuild.
SIM_TEST(Retention, GivesNoOffsetTwiceOfAnExpiredQueueWhoseRebuildLostPower) {
  LeaveDamagedUnit(ctx, sim, kIdle - 1, [](ConsumeQueueUnit& unit, const StoreStats& stats) {
    unit.offset = stats.min_offset;
  });
  struct Recorder final : sim::DiskObserver {
    void BeforeOperation(uint64_t /*nth*/) override {
      states[disk->change_count()] = disk->TakeSnapshot();
    }
    void AfterOperation(uint64_t /*nth*/) override {}
    sim::Disk* disk = nullptr;
    std::map<uint64_t, std::shared_ptr<const sim::Disk::Snapshot>> states;
  } recorder;
  recorder.disk = &sim.disk();
  sim.disk().Observe(&recorder);
  OpenStore(ctx, sim.runtime())->Close(ctx).value();
  sim.disk().Observe(nullptr);
  ASSERT_THAT(recorder.states, SizeIs(Gt(20)));
  for (const auto& [change, state] : recorder.states) {
    sim.disk().Load(*state);
    sim.disk().CutPower();
    ASSERT_EQ(NextOffsetOfIdle(ctx, sim), kIdle) << "change " << change;
  }
}

// STORE-25: the disk has lost units that the search for the front comes by. They are not those of
// messages that have expired.
SIM_TEST(Retention, TakesNoMessagesFromAQueueThatHasLostUnits) {
  StoreOptions options = SmallStore();
  options.hot_tail_size = 0;
  options.consume_queue_file_units = 200;
  auto store = OpenStore(ctx, sim.runtime(), options);
  for (int i = 0; i < 100; ++i) store->Put(ctx, TestMessage("T", 0, Body(i))).value();
  ASSERT_TRUE(ctx.SleepFor(minutes(2)).has_value());
  ASSERT_TRUE(sim.disk()
                  .Corrupt("store/consumequeue/T/0/00000000000000000000", 40 * 20,
                           AsBytes(std::string(20 * 20, '\0')))
                  .has_value());
  RetentionOptions retention = Never();
  retention.forced_percent = 51;
  retention.files_at_a_time = 1;
  sim.disk().SetUsedPercent(85);
  store->SetRetention(retention);
  while (store->Stats().forced_file_count == 0) ASSERT_TRUE(ctx.SleepFor(seconds(1)).has_value());
  sim.disk().SetUsedPercent(10);
  EXPECT_LT(store->MinOffset("T", 0)->value, 20);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-25, STORE-70: the start finds out that messages have expired, and whichever of its disk
// operations fails once, the queues begin where the log does; also at the start after that.
SIM_TEST(Retention, FindsTheFrontOfAQueueThatCouldNotBeRead) {
  StoreOptions options = SmallStore();
  options.queue_snapshot_from = 1;
  auto store = OpenStore(ctx, sim.runtime(), options);
  Fill(ctx, *store, 0, kMessages);
  ASSERT_TRUE(store->Close(ctx).has_value());
  const auto logs = FilesUnder(sim.disk(), "store/commitlog/");
  for (size_t i = 0; i < 5; ++i) ASSERT_TRUE(sim.disk().RemoveFile(logs[i]).has_value());
  const sim::DiskImage image = sim.disk().Image();
  for (uint64_t nth = 1; nth < 150; ++nth) {
    SCOPED_TRACE(nth);
    sim.disk().Restore(image);
    sim.disk().FailNthOperation(nth);
    auto opened = MessageStore::Open(ctx, sim.runtime(), options);
    sim.disk().FailNthOperation(0);
    if (!opened.has_value()) continue;
    const sim::DiskImage after_open = sim.disk().Image();
    ASSERT_TRUE(ctx.SleepFor(seconds(10)).has_value());
    ExpectWhole(ctx, **opened, kMessages);
    static_cast<void>((*opened)->Close(ctx));
    sim.disk().Restore(after_open);
    store = OpenStore(ctx, sim.runtime(), options);
    ExpectWhole(ctx, *store, kMessages);
    ASSERT_TRUE(store->Close(ctx).has_value());
    if (testing::Test::HasFailure()) return;
  }
}

// RETAIN-10: a file of a queue that has gone by itself is found out.
SIM_TEST(Retention, DoesNotMistakeALostFileForAnExpiredOne) {
  auto store = OpenStore(ctx, sim.runtime());
  Fill(ctx, *store, 0, kMessages);
  CleanSome(ctx, sim.disk(), *store, /*until_percent=*/60);
  ASSERT_TRUE(store->Close(ctx).has_value());
  const auto files = FilesUnder(sim.disk(), "store/consumequeue/T/0/");
  ASSERT_GE(files.size(), 2);
  ASSERT_TRUE(sim.disk().RemoveFile(files.front()).has_value());
  const auto indexes = FilesUnder(sim.disk(), "store/index/");
  ASSERT_GE(indexes.size(), 2);
  ASSERT_TRUE(sim.disk().RemoveFile(indexes.front()).has_value());
  store = OpenStore(ctx, sim.runtime());
  for (int queue = 0; queue < 2; ++queue) {
    const QueueOffset min = store->MinOffset("T", queue).value();
    EXPECT_THAT(BodiesOf(ctx, *store, "T", queue, min),
                SizeIs(static_cast<size_t>(kMessages / 2 - min.value)));
    const CommitLogOffset first = store->UnitAt(ctx, "T", queue, min)->offset;
    EXPECT_LT(first - store->MinCommitLogOffset(), 2 * 512);
  }
  const int64_t oldest = 2 * store->MinOffset("T", 0)->value;
  EXPECT_THAT(
      store->Query(ctx, "T", fmt::format("k{}", oldest), 4, WallTime{0}, WallTime{INT64_MAX})
          ->messages,
      SizeIs(1));
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// A store is filled, cleaned, and loses power before the nth operation of the disk from the begin
// of the cleaning on. Whatever is left, the next run finds all messages from some file on, and does
// not forget the end of the queue that has none. RETAIN-10, RETAIN-11.
void CutPowerWhileCleaning(Context& ctx, sim::Simulation& sim, uint64_t first, uint64_t step) {
  sim::Machine& machine = sim.AddMachine("broker");
  StoreOptions options =
      SmallStore(sim.seed() % 2 == 0 ? FlushMode::kSyncFlush : FlushMode::kAsyncFlush);
  sim::Process& filler = sim.Start(machine, "fill", [&](Context& own, runtime::Runtime& runtime) {
    auto store = OpenStore(own, runtime, options);
    Fill(own, *store, 0, kMessages);
    EXPECT_TRUE(store->Close(own).has_value());
  });
  ASSERT_TRUE(sim.WaitForEnd(ctx, filler).has_value());
  machine.disk().SyncEverything();
  const sim::DiskImage image = machine.disk().Image();
  int64_t cuts = 0;
  for (uint64_t nth = first;; nth += step) {
    SCOPED_TRACE(fmt::format("power cut before operation {}", nth));
    machine.disk().Restore(image);
    machine.disk().SetCapacity(uint64_t{1} << 40);
    bool cleaned = false;
    sim::Process& cleaner =
        sim.Start(machine, "clean", [&](Context& own, runtime::Runtime& runtime) {
          auto store = OpenStore(own, runtime, options);
          machine.disk().SetUsedPercent(85);
          RetentionOptions retention = Never();
          retention.forced_percent = 61;
          retention.files_at_a_time = 6;
          machine.disk().CrashBefore(nth);
          store->SetRetention(retention);
          ASSERT_TRUE(own.SleepFor(seconds(60)).has_value());
          EXPECT_GT(store->Stats().forced_file_count, 5);
          EXPECT_TRUE(store->Close(own).has_value());
          cleaned = true;
        });
    while (!cleaned && !machine.disk().frozen() && cleaner.alive()) {
      ASSERT_TRUE(ctx.SleepFor(milliseconds(100)).has_value());
    }
    if (!machine.disk().frozen()) break;
    ++cuts;
    sim.PowerCut(machine);
    machine.disk().SetCapacity(uint64_t{1} << 40);
    sim::Process& next = sim.Start(machine, "next", [&](Context& own, runtime::Runtime& runtime) {
      auto opened = MessageStore::Open(own, runtime, options);
      ASSERT_TRUE(opened.has_value()) << opened.error().ToString();
      auto store = std::move(*opened);
      ExpectWhole(own, *store, kMessages);
      // And goes on where it was.
      machine.disk().SetUsedPercent(85);
      RetentionOptions retention = Never();
      retention.forced_percent = 70;
      store->SetRetention(retention);
      ASSERT_TRUE(own.SleepFor(seconds(60)).has_value());
      ExpectWhole(own, *store, kMessages);
      ExpectNoFilesInFront(machine.disk(), *store);
      EXPECT_TRUE(store->Close(own).has_value());
    });
    ASSERT_TRUE(sim.WaitForEnd(ctx, next).has_value());
    if (testing::Test::HasFailure()) return;
  }
  EXPECT_GT(cuts, static_cast<int64_t>(100 / step));
}

sim::SimulationOptions OnDisk(sim::DiskPersonality personality) {
  sim::SimulationOptions options;
  options.disk.personality = personality;
  return options;
}

SIM_TEST_OPTIONS(Retention, SurvivesAPowerCutAtAnyOperation, 8,
                 OnDisk(sim::DiskPersonality::kStrict)) {
  CutPowerWhileCleaning(ctx, sim, 1 + sim.seed() % 8, 8);
}

SIM_TEST_OPTIONS(Retention, SurvivesAPowerCutOnExt4, 8, OnDisk(sim::DiskPersonality::kExt4)) {
  CutPowerWhileCleaning(ctx, sim, 1 + sim.seed() % 8, 8);
}

// --- readers ---

// Museum M11. Files go under the hands of readers at the minimum. RETAIN-9.
SIM_TEST_SEEDS(Retention, NeverShowsAReaderAnErrorOrOtherBytes, 10) {
  StoreOptions options = SmallStore();
  options.hot_tail_size = 0;
  options.max_open_queue_files = 1;
  auto store = OpenStore(ctx, sim.runtime(), options);
  Fill(ctx, *store, 0, kMessages);
  ASSERT_TRUE(ctx.SleepFor(minutes(2)).has_value());
  ASSERT_TRUE(store->Close(ctx).has_value());
  store = OpenStore(ctx, sim.runtime(), options);  // Nothing is open or in memory.
  RetentionOptions retention = Never();
  retention.forced_percent = 51;
  retention.files_at_a_time = 100;
  retention.pause_between_logs = milliseconds(1);
  retention.pause_between_queues = milliseconds(1);
  sim.disk().SetUsedPercent(85);
  store->SetRetention(retention);
  ASSERT_TRUE(ctx.SleepFor(milliseconds(990)).has_value());  // It looks after a second.
  bool done = false;
  int found = 0;
  int moved = 0;
  runtime::Gate gate;
  for (int queue = 0; queue < 2; ++queue) {
    sim.runtime().executor().Spawn(gate, "read", [&, queue](Context& own) {
      QueueOffset from{0};
      while (!done) {
        const auto got = store->Get(own, {.topic = "T", .queue_id = queue, .from = from});
        if (!own.Check().has_value()) return;
        ASSERT_TRUE(got.has_value()) << got.error().ToString();
        int64_t at = from.value;
        for (const Bytes& record : got->messages) {
          const wire::StoredMessage message = wire::DecodeStoredMessage(record.view()).value();
          EXPECT_GE(message.queue_offset.value, at);
          at = message.queue_offset.value + 1;
          EXPECT_EQ(BodyOf(record), Body(static_cast<int>(2 * message.queue_offset.value) + queue));
          ++found;
        }
        if (got->status == GetStatus::kOffsetTooSmall) ++moved;
        EXPECT_NE(got->status, GetStatus::kOffsetFoundNull);
        EXPECT_NE(got->status, GetStatus::kOffsetOverflowBadly);
        // Again from the front, as a consumer that starts over.
        from = got->status == GetStatus::kFound || got->next_begin >= got->max
                   ? store->MinOffset("T", queue).value()
                   : got->next_begin;
        if (!own.SleepFor(microseconds(50)).has_value()) return;
      }
    });
  }
  ASSERT_TRUE(ctx.SleepFor(milliseconds(100)).has_value());
  done = true;
  gate.Close(ctx);
  EXPECT_GT(store->Stats().forced_file_count, 3);
  EXPECT_GT(found, 100);
  ExpectWhole(ctx, *store, kMessages);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-46: the oldest file goes while the index, which has nothing yet, reads it.
SIM_TEST(Retention, LeavesTheIndexWhatLiesBehindAFileThatItWasReading) {
  StoreOptions options = SmallStore();
  options.index_enabled = false;
  auto store = OpenStore(ctx, sim.runtime(), options);
  for (int i = 0; i < 16; ++i) {  // Ten of them fill the first file.
    store->Put(ctx, KeyedMessage(i < 10 ? "U" : "T", 0, Body(i), fmt::format("k{}", i))).value();
  }
  // No queue points into that file, so retention does not read it.
  store->DeleteTopic(ctx, "U").value();
  ASSERT_TRUE(store->Close(ctx).has_value());

  sim.disk().DropCache();
  store = OpenStore(ctx, sim.runtime());
  // That file takes four seconds; what the start has read is in the cache.
  sim.disk().SetThrottle(/*operations_per_second=*/0, /*bytes_per_second=*/1000);
  RetentionOptions retention = Never();
  retention.interval = hours(1);
  retention.forced_percent = 51;
  retention.files_at_a_time = 1;
  sim.disk().SetUsedPercent(85);
  store->SetRetention(retention);
  ASSERT_TRUE(ctx.SleepFor(seconds(3)).has_value());
  ASSERT_EQ(store->Stats().forced_file_count, 1);
  ASSERT_EQ(store->Stats().indexed_offset, CommitLogOffset{0});
  sim.disk().SetThrottle(0, 0);
  sim.disk().SetCapacity(uint64_t{1} << 40);

  const auto found = store->Query(ctx, "T", "k15", 4, WallTime{0}, WallTime{INT64_MAX}).value();
  EXPECT_THAT(found.messages, SizeIs(1));
  EXPECT_EQ(store->Stats().damaged_range_count, 0);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-95: the oldest files go while they are searched for units that the disk has lost.
SIM_TEST(Retention, LeavesAQueueWhatLiesBehindAFileThatIsBeingSearched) {
  RetentionOptions retention = Never();
  retention.interval = hours(1);
  retention.forced_percent = 51;
  retention.files_at_a_time = 2;
  retention.pause_between_logs = milliseconds(0);
  // It begins a second after the start.
  for (microseconds delay{999'500}; delay.count() < 1'000'200; delay += microseconds(10)) {
    SCOPED_TRACE(delay.count());
    sim.EmptyDisk();
    auto store = OpenStore(ctx, sim.runtime());
    for (int i = 0; i < 40; ++i) store->Put(ctx, TestMessage("T", 0, Body(i))).value();
    ASSERT_TRUE(store->Close(ctx).has_value());
    store = OpenStore(ctx, sim.runtime());
    sim.disk().DropCache();
    const auto* units = "store/consumequeue/T/0/00000000000000000320";
    ASSERT_TRUE(sim.disk().BreakSector(units, 0).has_value());
    sim.disk().SetUsedPercent(85);
    store->SetRetention(retention);
    ASSERT_TRUE(ctx.SleepFor(delay).has_value());
    ASSERT_TRUE(store->Get(ctx, {.topic = "T", .from = QueueOffset{30}}).has_value());
    ASSERT_TRUE(ctx.SleepFor(minutes(1)).has_value());
    EXPECT_EQ(store->Stats().forced_file_count, 2);
    sim.disk().SetCapacity(uint64_t{1} << 40);
    EXPECT_EQ(store->MinOffset("T", 0), QueueOffset{20});
    EXPECT_THAT(BodiesOf(ctx, *store, "T", 0, QueueOffset{20}), SizeIs(20));
    EXPECT_EQ(store->Stats().damaged_range_count, 0);
    EXPECT_TRUE(store->Close(ctx).has_value());
    if (testing::Test::HasFailure()) break;
  }
}

// --- queues ---

// STORE-94: its third file can't be made, since something else has that name.
SIM_TEST(Retention, LeavesNoGapBetweenTheFilesOfAQueueThatCannotBeWritten) {
  const std::string path = "store/consumequeue/T/0/";
  const std::string in_the_way = path + "00000000000000000640/x";
  sim.disk().WriteFile(in_the_way, "x");
  auto store = OpenStore(ctx, sim.runtime());
  store->SetRetention(Never());
  const auto put = [&](int count) {
    for (int i = 0; i < count; ++i) store->Put(ctx, TestMessage("T", 0, Body(i))).value();
  };
  put(24);
  ASSERT_TRUE(ctx.SleepFor(hours(100)).has_value());
  put(20);
  ASSERT_TRUE(ctx.SleepFor(seconds(3)).has_value());
  ASSERT_EQ(store->Stats().unwritten_queue_count, 1);
  store->DeleteExpired();
  ASSERT_TRUE(ctx.SleepFor(minutes(1)).has_value());
  ASSERT_THAT(store->MinOffset("T", 0)->value, testing::AllOf(testing::Ge(16), testing::Lt(32)));
  EXPECT_THAT(FilesUnder(sim.disk(), path).front(), HasSubstr("00000000000000000320"));
  store->Close(ctx).value();
}

SIM_TEST(Retention, ForgetsQueuesThatAreEmptyAndOutOfUseWhenAskedTo) {
  auto store = OpenStore(ctx, sim.runtime());
  Fill(ctx, *store, 0, kMessages);
  CleanSome(ctx, sim.disk(), *store);
  const auto nobody = [](std::string_view, int32_t) { return false; };
  std::vector<std::string> forgotten;
  const auto note = [&](std::string_view topic, int32_t queue_id) {
    EXPECT_EQ(store->MaxOffset(topic, queue_id), std::nullopt);
    forgotten.emplace_back(topic);
  };
  const auto only_idle = [](std::string_view topic, int32_t) { return topic == "idle"; };
  EXPECT_EQ(store->CleanExpiredQueues(ctx, only_idle, note), 0);
  EXPECT_EQ(store->MaxOffset("idle", 0), QueueOffset{kIdle});
  EXPECT_EQ(store->CleanExpiredQueues(ctx, nobody, note), 1);
  EXPECT_THAT(forgotten, ElementsAre("idle"));
  EXPECT_EQ(store->MaxOffset("idle", 0), std::nullopt);
  EXPECT_THAT(FilesUnder(sim.disk(), "store/consumequeue/idle"), IsEmpty());
  sim.disk().CutPowerLosingEverythingPending();
  EXPECT_FALSE(store->Close(ctx).has_value());
  store = OpenStore(ctx, sim.runtime());
  EXPECT_THAT(store->Topics(), ElementsAre("T"));
  EXPECT_EQ(store->MaxOffset("T", 1), QueueOffset{kMessages / 2});
  EXPECT_TRUE(store->Close(ctx).has_value());
}

SIM_TEST(Retention, ForgetsNoQueueThatAMessageIsBeingWrittenTo) {
  auto store = OpenStore(ctx, sim.runtime());
  Fill(ctx, *store, 0, kMessages);
  CleanSome(ctx, sim.disk(), *store);
  store->PutAsync(TestMessage("idle", 0, "late"), [](Result<PutResult>) {});
  while (store->Stats().pending_put_count > 0) ASSERT_TRUE(ctx.Yield().has_value());
  const auto nobody = [](std::string_view, int32_t) { return false; };
  EXPECT_EQ(store->CleanExpiredQueues(ctx, nobody, [](std::string_view, int32_t) {}), 0);
  ASSERT_TRUE(ctx.SleepFor(seconds(1)).has_value());
  EXPECT_THAT(BodiesOf(ctx, *store, "idle", 0, QueueOffset{kIdle}), ElementsAre("late"));
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// The same while the removal waits for a slow disk.
SIM_TEST(Retention, ForgetsNoQueueThatGetsAMessageMeanwhile) {
  auto store = OpenStore(ctx, sim.runtime());
  Fill(ctx, *store, 0, kMessages);
  CleanSome(ctx, sim.disk(), *store);
  store->Put(ctx, TestMessage("T", 0, "x")).value();
  ASSERT_TRUE(ctx.SleepFor(milliseconds(990)).has_value());
  sim.disk().StallFor(seconds(3));  // The units of T are written.
  ASSERT_TRUE(ctx.SleepFor(milliseconds(500)).has_value());
  runtime::TaskGroup cleaner(ctx);
  cleaner.Spawn("cleaner", [&](Context& own) {
    const auto nobody = [](std::string_view, int32_t) { return false; };
    EXPECT_EQ(store->CleanExpiredQueues(own, nobody, [](std::string_view, int32_t) {}).value(), 0);
  });
  ASSERT_TRUE(ctx.SleepFor(milliseconds(500)).has_value());
  store->Put(ctx, TestMessage("idle", 0, "late")).value();
  cleaner.Wait();
  EXPECT_THAT(BodiesOf(ctx, *store, "idle", 0, QueueOffset{kIdle}), ElementsAre("late"));
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// The test's runtime with another clock or other disks.
class OtherWorld final : public runtime::ForwardingRuntime {
 public:
  using ForwardingRuntime::ForwardingRuntime;
  runtime::Clock& clock() override {
    return other_clock != nullptr ? *other_clock : ForwardingRuntime::clock();
  }
  runtime::FileSystem& files() override {
    return other_files != nullptr ? *other_files : ForwardingRuntime::files();
  }

  runtime::Clock* other_clock = nullptr;
  runtime::FileSystem* other_files = nullptr;
};

class ClockOfShanghai final : public runtime::Clock {
 public:
  explicit ClockOfShanghai(runtime::Clock& utc) : utc_(utc) {}
  Tick Now() const override { return utc_.Now(); }
  WallTime WallNow() const override { return utc_.WallNow(); }
  seconds LocalOffset(WallTime) const override { return hours(8); }

 private:
  runtime::Clock& utc_;
};

// The files are on the simulated disk, but the root seems to be on another one.
class FullRoot final : public runtime::FileSystem {
 public:
  explicit FullRoot(runtime::FileSystem& files) : files_(files) {}
  Result<std::unique_ptr<runtime::Directory>> OpenDirectory(Context& ctx, std::string_view path,
                                                            bool create) override {
    return files_.OpenDirectory(ctx, path, create);
  }
  Result<runtime::DiskSpace> Space(Context& ctx, std::string_view path) override {
    if (path != "store") return files_.Space(ctx, path);
    return runtime::DiskSpace{.total_bytes = 100, .available_bytes = 5};
  }

 private:
  runtime::FileSystem& files_;
};

// RETAIN-13.
SIM_TEST(DiskUse, IsThatOfTheFullerDisk) {
  FullRoot disks(sim.runtime().files());
  OtherWorld world(sim.runtime());
  world.other_files = &disks;
  auto store = OpenStore(ctx, world);
  EXPECT_THAT(store->Put(ctx, TestMessage("T", 0, "x")).error().message(),
              HasSubstr("store: 95 % of the disk are used"));
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// SPACE-10. A service without work pins the end of the log, which is soon an old file.
SIM_TEST(DiskUse, NamesNoPinThatWasFoundForAnEarlierFile) {
  auto store = OpenStore(ctx, sim.runtime());
  store->KeepWhatIsNeeded([&] { return Pin{store->MaxCommitLogOffset(), Pin::Holder::kTimer}; });
  Fill(ctx, *store, 0, 10);
  RetentionOptions options = Never();
  options.reserved = {};
  options.interval = hours(1);
  store->SetRetention(options);
  store->DeleteExpired();
  ASSERT_TRUE(ctx.SleepFor(seconds(5)).has_value());
  ASSERT_GT(store->Stats().expired_file_count, 0);
  Fill(ctx, *store, 10, 40);
  EXPECT_THAT(store->log().disk().Report().oldest_file, HasSubstr("is kept for fileReservedTime"));
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// SPACE-9.
SIM_TEST(DiskUse, ADiskOfTwoFilesIsRefusedUnlessItHasRecords) {
  StoreOptions options = SmallStore();
  options.commit_log_file_size = 1 << 20;
  sim.disk().SetCapacity(2 << 20);
  EXPECT_THAT(MessageStore::Open(ctx, sim.runtime(), options).error().message(),
              HasSubstr("give a new store mappedFileSizeCommitLog=131072"));

  sim.disk().SetCapacity(3 << 20);
  auto store = OpenStore(ctx, sim.runtime(), options);
  store->Put(ctx, TestMessage("T", 0, "kept")).value();
  ASSERT_TRUE(store->Close(ctx).has_value());
  sim.disk().SetCapacity(2 << 20);
  store = OpenStore(ctx, sim.runtime(), options);
  EXPECT_THAT(BodiesOf(ctx, *store, "T", 0), ElementsAre("kept"));
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// A log of terabytes has thousands of files; a process has 1,024 descriptors, sometimes.
SIM_TEST(CommitLogFiles, AreNotAllOpen) {
  sim::SimFileSystem files("few", sim.disk(), sim.test_process(), sim.draws(), {.max_open = 150});
  OtherWorld world(sim.runtime());
  world.other_files = &files;
  StoreOptions options = SmallStore(FlushMode::kSyncFlush);
  options.max_open_queue_files = 8;
  auto store = OpenStore(ctx, world, options);
  for (int i = 0; i < 3'000; ++i) store->Put(ctx, TestMessage("T", 0, Body(i))).value();
  EXPECT_THAT(FilesUnder(sim.disk(), "store/commitlog"), SizeIs(Gt(250)));
  for (const int64_t offset : {0, 700, 1'400}) {
    EXPECT_THAT(BodiesOf(ctx, *store, "T", 0, QueueOffset{offset}), Not(IsEmpty()));
  }
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// The simulation begins at midnight UTC: 20:00 there is 04:00 here.
SIM_TEST(Retention, CountsTheHourOfDeleteWhenInLocalTime) {
  ClockOfShanghai clock(sim.runtime().clock());
  OtherWorld world(sim.runtime());
  world.other_clock = &clock;
  auto store = OpenStore(ctx, world);
  RetentionOptions options = EveryTenSeconds();
  options.reserved = hours(1);
  store->SetRetention(options);
  Fill(ctx, *store, 0, kMessages);
  ASSERT_TRUE(ctx.SleepFor(hours(6)).has_value());
  EXPECT_EQ(store->MinCommitLogOffset().value, 0);
  ASSERT_TRUE(ctx.SleepFor(hours(15)).has_value());
  EXPECT_GT(store->MinCommitLogOffset().value, 0);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-65. The first unit of a queue points in front of the log, like that of an expired message.
SIM_TEST(Retention, DoesNotTakeTheMessageOfARottenUnitForExpired) {
  auto store = OpenStore(ctx, sim.runtime());
  RetentionOptions options = EveryTenSeconds();
  options.reserved = hours(1);
  store->SetRetention(options);
  Fill(ctx, *store, 0, kMessages);
  ctx.SleepFor(hours(6)).value();
  ASSERT_GT(store->MinCommitLogOffset().value, 0);
  for (size_t count = 1; count <= 2; ++count) {
    store->Put(ctx, TestMessage("late", 0, "kept")).value();
    store->Close(ctx).value();
    store.reset();
    const std::string path = FilesUnder(sim.disk(), "store/consumequeue/late/").at(0);
    sim.disk().WriteFile(path, sim.disk().ReadFile(path).value().replace(0, 7, 7, '\0'));

    store = OpenStore(ctx, sim.runtime());
    EXPECT_THAT(BodiesOf(ctx, *store, "late", 0, QueueOffset{0}), SizeIs(count));
  }
  store->Close(ctx).value();
}

// RETAIN-9: visits follow one another while the files go, without replicas and with them.
SIM_TEST(Retention, AVisitOfTheLogGoesOnBehindAFileThatExpiresUnderIt) {
  for (const seconds mending_time : {seconds(0), seconds(1)}) {
    SCOPED_TRACE(mending_time.count());
    sim.EmptyDisk();
    auto store = OpenStore(ctx, sim.runtime());
    store->log().SetMendingTime(mending_time);
    Fill(ctx, *store, 0, kMessages);
    sim.disk().SetThrottle(/*operations_per_second=*/100, 0);
    store->SetRetention({.reserved = hours(0), .interval = seconds(1)});
    store->DeleteExpired();
    std::string last = Body(kMessages - 1);
    const auto visit = [&](const wire::StoredMessage& message) { last = AsText(message.body); };
    while (last == Body(kMessages - 1) &&
           store->MaxCommitLogOffset() - store->MinCommitLogOffset() > 4096) {
      last.clear();
      sim.disk().DropCache();
      store->ForEachMessage(ctx, CommitLogOffset{}, visit).value();
    }
    EXPECT_EQ(last, Body(kMessages - 1));
    EXPECT_EQ(store->Stats().damaged_bytes, 0);
    EXPECT_TRUE(store->Close(ctx).has_value());
  }
}

// RETAIN-9, STORE-94: a slow reader asks for units that are neither in a file nor in memory.
SIM_TEST(Retention, AReaderGetsNoUnitsThatExpiredBeforeTheyWereWritten) {
  ChecksumFiles checksums(sim.files(), sim.runtime().log(), "checksums");
  ConsumeQueueStore queues(sim.runtime().files(), checksums, {.path = "queues", .file_units = 16});
  sim.disk().WriteFile("queues/T/0/00000000000000000000", "");
  const auto queue = queues.FindOrMake("T", 0);
  for (int64_t i = 0; i < 50; ++i) queues.Append(queue, {.offset = {100 * i}, .size = 100});
  const CommitLogOffset end{5000};
  sim.disk().SetReadOnly(true);
  queues.WriteBack(ctx, {.log_synced = end, .hot_begin = end}).value();
  queues.Expire(ctx, end).value();
  queues.RemoveExpired(ctx, queue).value();
  queues.WriteBack(ctx, {.log_synced = end, .hot_begin = end}).value();
  std::vector<ConsumeQueueUnit> units;
  for (const int from : {5, 0}) EXPECT_TRUE(queues.Read(&ctx, queue, {from}, 1, units).has_value());
  EXPECT_THAT(units, IsEmpty());
}

// STORE-27: each disk operation of a deletion fails in turn. The deletion is then repeated, or the
// topic gets a new message.
SIM_TEST(Retention, RemovesTheFilesThatAFailedDeletionHasLeft) {
  auto store = OpenStore(ctx, sim.runtime());
  for (int i = 0; i < 40; ++i) store->Put(ctx, TestMessage("T", i % 2, "old")).value();
  store->Close(ctx).value();
  const sim::DiskImage image = sim.disk().Image();
  for (const bool repeats : {true, false}) {
    for (uint64_t nth = 1; nth < 40; ++nth) {
      SCOPED_TRACE(fmt::format("operation {}, repeats: {}", nth, repeats));
      sim.disk().Restore(image);
      store = OpenStore(ctx, sim.runtime());
      sim.disk().FailNthOperation(nth);
      static_cast<void>(store->DeleteTopic(ctx, "T"));
      sim.disk().FailNthOperation(0);
      // A failed sync ends the store.
      if (repeats && store->DeleteTopic(ctx, "T").has_value()) {
        EXPECT_THAT(FilesUnder(sim.disk(), "store/consumequeue/T/"), IsEmpty());
      }
      const bool is_new =
          store->Queues("T").empty() && store->Put(ctx, TestMessage("T", 0, "new")).has_value();
      if (!store->Close(ctx).has_value() || !is_new) continue;
      const auto files = FilesUnder(sim.disk(), "store/consumequeue/T/");
      ASSERT_THAT(files, SizeIs(1));
      ASSERT_LT(sim.disk().ReadFile(files[0]).value().find_last_not_of('\0'), kUnitSize);
    }
  }
}

// STORE-27: a replica could not go on copying if the deletion failed for ever.
SIM_TEST(Retention, AFileThatCannotBeRemovedFailsOnlyTheFirstDeletion) {
  auto store = OpenStore(ctx, sim.runtime());
  for (int i = 0; i < 3; ++i) store->Put(ctx, TestMessage("T", 0, "old")).value();
  ctx.SleepFor(minutes(2)).value();
  sim.disk().MountFile("store/consumequeue/T/0/00000000000000000000").value();
  EXPECT_FALSE(store->DeleteTopic(ctx, "T").has_value());
  EXPECT_TRUE(store->DeleteTopic(ctx, "T").has_value());
  store->Put(ctx, TestMessage("T", 0, "new")).value();
  EXPECT_THAT(BodiesOf(ctx, *store, "T", 0), ElementsAre("new"));
  EXPECT_TRUE(store->Close(ctx).has_value());
}

}  // namespace
}  // namespace rmq::store
