// Opening a store whose files are not as a clean exit leaves them: torn, short, empty, zero-filled,
// missing, damaged (M04, M08, M09).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "runtime/gate.h"
#include "sim/sim_test.h"
#include "store/files/checkpoint.h"
#include "store/index/index_service.h"
#include "store/log/log_damage.h"
#include "store/log/log_scanner.h"
#include "store/queue/topic_deletions.h"
#include "store/store_for_test.h"
#include "wire/checksum.h"
#include "wire/message_sys_flag.h"

namespace rmq::store {
namespace {

using testing::Each;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::SizeIs;

constexpr std::string_view kFirstFile = "store/commitlog/00000000000000000000";

// Two queues of fifty messages each, in some three CommitLog files, closed cleanly.
void FillStore(Context& ctx, sim::Simulation& sim) {
  auto store = OpenStore(ctx, sim.runtime());
  for (int i = 0; i < 100; ++i) {
    store->Put(ctx, KeyedMessage("T", i % 2, fmt::format("{}", i), fmt::format("k{}", i))).value();
  }
  ASSERT_TRUE(store->Close(ctx).has_value());
}

void ExpectWhole(Context& ctx, sim::Simulation& sim) {
  auto store = OpenStore(ctx, sim.runtime());
  EXPECT_THAT(BodiesOf(ctx, *store, "T", 0), SizeIs(50));
  const auto odd = BodiesOf(ctx, *store, "T", 1);
  ASSERT_THAT(odd, SizeIs(50));
  EXPECT_EQ(odd[20], "41");
  const auto found = store->Query(ctx, "T", "k41", 4, WallTime{0}, WallTime{INT64_MAX}).value();
  ASSERT_THAT(found.messages, SizeIs(1));
  EXPECT_EQ(BodyOf(found.messages[0]), "41");
  EXPECT_EQ(store->Put(ctx, TestMessage("T", 1, "next")).value().queue_offset.value, 50);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// As if Java's broker had run last.
void WriteCheckpointAsJava(sim::Simulation& sim) {
  std::string page = sim.disk().ReadFile("store/checkpoint").value();
  page.replace(40, 4056, 4056, '\0');
  sim.disk().WriteFile("store/checkpoint", page);
}

// As if the store had crashed before its second checkpoint.
void CrashWithFirstCheckpoint(sim::Simulation& sim) {
  const Checkpoint first{.positions = Checkpoint::Positions{.index_last = CommitLogOffset{-1}}};
  sim.disk().WriteFile("store/checkpoint", EncodeCheckpoint(first));
  sim.disk().WriteFile("store/abort", "1");
}

std::vector<std::string> FilesUnder(sim::Simulation& sim, std::string_view prefix) {
  std::vector<std::string> files;
  for (const std::string& file : sim.disk().ListFiles()) {
    if (file.starts_with(prefix)) files.push_back(file);
  }
  return files;
}

// M08: every file of derived state, lost, emptied, cut short, zeroed or filled with nonsense.
// STORE-47, STORE-65, STORE-68.
SIM_TEST(Recovery, RebuildsAnyDamagedFileOfTheQueuesAndTheIndex) {
  const std::vector<std::string> ways = {"remove", "empty", "short", "zeros", "garbage", "long"};
  FillStore(ctx, sim);
  const sim::DiskImage image = sim.disk().Image();
  std::vector<std::string> victims = FilesUnder(sim, "store/consumequeue/");
  for (const std::string& file : FilesUnder(sim, "store/index/")) victims.push_back(file);
  victims.emplace_back("store/checkpoint");
  for (const std::string& victim : victims) {
    for (const std::string& way : ways) {
      for (const bool aborted : {false, true}) {
        SCOPED_TRACE(fmt::format("{} {} {}", way, victim, aborted));
        sim.disk().Restore(image);
        std::string bytes = sim.disk().ReadFile(victim).value();
        if (way == "remove") {
          ASSERT_TRUE(sim.disk().RemoveFile(victim).has_value());
        } else {
          if (way == "empty") bytes.clear();
          if (way == "short") bytes.resize(bytes.size() / 2 + 7);
          if (way == "zeros") bytes.assign(bytes.size(), '\0');
          if (way == "garbage") bytes.assign(bytes.size(), '\x5a');
          if (way == "long") bytes += bytes;
          sim.disk().WriteFile(victim, bytes);
        }
        if (aborted) sim.disk().WriteFile("store/abort", "1");
        ExpectWhole(ctx, sim);
        if (testing::Test::HasFailure()) return;
      }
    }
  }
}

// STORE-65, STORE-47: derived files that the disk can't read any more.
SIM_TEST(Recovery, RebuildsWhatLiesInBadSectors) {
  FillStore(ctx, sim);
  const sim::DiskImage image = sim.disk().Image();
  std::vector<std::string> victims = FilesUnder(sim, "store/consumequeue/");
  for (const std::string& file : FilesUnder(sim, "store/index/")) victims.push_back(file);
  for (const std::string& victim : victims) {
    for (const bool aborted : {false, true}) {
      SCOPED_TRACE(fmt::format("{} {}", victim, aborted));
      sim.disk().Restore(image);
      if (aborted) sim.disk().WriteFile("store/abort", "1");
      sim.disk().DropCache();
      ASSERT_TRUE(sim.disk().BreakSector(victim, 0).has_value());
      const auto opened = MessageStore::Open(ctx, sim.runtime(), SmallStore());
      ASSERT_TRUE(opened.has_value()) << opened.error().ToString();
      ASSERT_TRUE((*opened)->Close(ctx).has_value());
      ExpectWhole(ctx, sim);
      if (testing::Test::HasFailure()) return;
    }
  }
}

// STORE-91. The bad sector makes the start read the pages in front of it one by one.
SIM_TEST(Recovery, AStartThatAcceptsLossGivesUpNoPageForOneFailedRead) {
  StoreOptions options = SmallStore();
  options.commit_log_file_size = 16'384;
  auto store = OpenStore(ctx, sim.runtime(), options);
  for (int i = 0; i < 40; ++i) store->Put(ctx, TestMessage("T", 0, std::string(900, 'x'))).value();
  ASSERT_TRUE(store->Close(ctx).has_value());
  ASSERT_TRUE(sim.disk().RemoveFile("store/checkpoint").has_value());
  const sim::DiskImage image = sim.disk().Image();
  options.accept_data_loss = true;
  std::set<size_t> kept;
  for (uint64_t nth = 0; nth < 80; ++nth) {
    sim.disk().Restore(image);
    sim.disk().DropCache();
    ASSERT_TRUE(sim.disk().BreakSector(kFirstFile, 13'000).has_value());
    sim.disk().FailNthOperation(nth);
    const auto opened = MessageStore::Open(ctx, sim.runtime(), options);
    sim.disk().CancelPlannedFailures();
    if (!opened.has_value()) continue;
    kept.insert(BodiesOf(ctx, **opened, "T", 0).size());
    static_cast<void>((*opened)->Close(ctx));
  }
  EXPECT_THAT(kept, testing::SizeIs(1));
}

// Opens the store with accept_data_loss, while no file under `prefix` can be read for `outage`.
std::unique_ptr<MessageStore> OpenDuringReadErrors(Context& ctx, sim::Simulation& sim,
                                                   std::string_view prefix, nanoseconds outage) {
  sim::Disk& disk = sim.disk();
  disk.DropCache();
  const sim::DiskHandle root = disk.OpenPath("store", /*create=*/false).value();
  const sim::DiskHandle log = disk.OpenPath("store/commitlog", /*create=*/false).value();
  std::vector<sim::DiskHandle> files;
  for (const std::string& path : FilesUnder(sim, prefix)) {
    disk.BreakSector(path, 0).value();
    files.push_back(disk.OpenFile(path.contains("commitlog") ? log : root,
                                  path.substr(path.rfind('/') + 1), runtime::OpenMode::kRead)
                        .value());
  }
  runtime::TaskGroup group(ctx);
  group.Spawn("end of the errors", [&](Context& own) {
    own.SleepFor(outage).value();
    for (const sim::DiskHandle& file : files) file.inode->bad_sectors.clear();
  });
  StoreOptions options = SmallStore();
  options.accept_data_loss = true;
  auto store = OpenStore(ctx, sim.runtime(), options);
  group.Wait();
  return store;
}

// STORE-91. In the longer outage, the start has already given up a page when the disk returns.
SIM_TEST(Recovery, AStartThatAcceptsLossLosesNoMessageToReadErrorsThatPass) {
  FillStore(ctx, sim);
  sim.disk().WriteFile("store/abort", "1");
  const sim::DiskImage image = sim.disk().Image();
  for (const milliseconds outage : {milliseconds(200), milliseconds(15'000)}) {
    SCOPED_TRACE(outage.count());
    sim.disk().Restore(image);
    auto store = OpenDuringReadErrors(ctx, sim, "store/commitlog/", outage);
    EXPECT_EQ(store->Stats().damaged_range_count, 0);
    EXPECT_THAT(BodiesOf(ctx, *store, "T", 0), SizeIs(50));
    EXPECT_TRUE(store->Close(ctx).has_value());
  }
}

// STORE-91.
SIM_TEST(Recovery, AStartThatAcceptsLossRemovesNoSmallFileForReadErrorsThatPass) {
  auto store = OpenStore(ctx, sim.runtime());
  store->Put(ctx, TestMessage("gone", 0, "x")).value();
  store->Put(ctx, TestMessage("T", 0, "x")).value();
  ASSERT_TRUE(store->DeleteTopic(ctx, "gone").has_value());
  ASSERT_TRUE(store->Close(ctx).has_value());
  store = OpenDuringReadErrors(ctx, sim, "store/deletions", milliseconds(200));
  EXPECT_TRUE(sim.disk().HasFile("store/deletions"));
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-67, STORE-68.
SIM_TEST(Recovery, RebuildsEverythingFromTheLogAlone) {
  FillStore(ctx, sim);
  for (const std::string& file : sim.disk().ListFiles()) {
    if (!file.starts_with("store/commitlog/")) {
      ASSERT_TRUE(sim.disk().RemoveFile(file).has_value());
    }
  }
  ExpectWhole(ctx, sim);
}

SIM_TEST(Recovery, OpensAnEmptyDirectoryAndOneThatWasNeverWrittenTo) {
  for (int i = 0; i < 2; ++i) {
    auto store = OpenStore(ctx, sim.runtime());
    EXPECT_THAT(store->Topics(), IsEmpty());
    EXPECT_TRUE(store->Close(ctx).has_value());
  }
}

// A message that was promised durable is gone: this is no crash.
// STORE-61.
SIM_TEST(Recovery, RefusesALogThatHasLostPromisedBytes) {
  FillStore(ctx, sim);
  const sim::DiskImage image = sim.disk().Image();
  const std::vector<std::string> logs = FilesUnder(sim, "store/commitlog/");
  ASSERT_GE(logs.size(), 3);
  for (const bool aborted : {false, true}) {
    sim.disk().Restore(image);
    if (aborted) sim.disk().WriteFile("store/abort", "1");
    // The last file with messages in it, and the empty one made ahead, if there is one.
    ASSERT_TRUE(sim.disk().RemoveFile(logs.back()).has_value());
    ASSERT_TRUE(sim.disk().RemoveFile(logs[logs.size() - 2]).has_value());
    const auto opened = MessageStore::Open(ctx, sim.runtime(), SmallStore());
    ASSERT_FALSE(opened.has_value());
    EXPECT_EQ(opened.error().code(), ErrorCode::kCorruption);
    EXPECT_THAT(opened.error().message(), HasSubstr("commitlog/"));
  }
  StoreOptions options = SmallStore();
  options.accept_data_loss = true;
  auto store = OpenStore(ctx, sim.runtime(), options);
  const auto even = BodiesOf(ctx, *store, "T", 0);
  EXPECT_GT(even.size(), 10);
  EXPECT_LT(even.size(), 50);
  EXPECT_EQ(even.back(), fmt::format("{}", 2 * (even.size() - 1)));
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-61. Java's broker has kept its log elsewhere, and nobody has said where.
SIM_TEST(Recovery, RefusesAStoreOfJavaWithoutItsLog) {
  FillStore(ctx, sim);
  WriteCheckpointAsJava(sim);
  for (const std::string& file : FilesUnder(sim, "store/commitlog/")) {
    ASSERT_TRUE(sim.disk().RemoveFile(file).has_value());
  }
  const std::vector<std::string> files = sim.disk().ListFiles();
  const auto opened = MessageStore::Open(ctx, sim.runtime(), SmallStore());
  ASSERT_FALSE(opened.has_value());
  EXPECT_EQ(opened.error().code(), ErrorCode::kCorruption);
  EXPECT_THAT(opened.error().message(), HasSubstr("store/commitlog: there is no log"));
  EXPECT_EQ(sim.disk().ListFiles(), files);

  StoreOptions options = SmallStore();
  options.accept_data_loss = true;
  auto store = OpenStore(ctx, sim.runtime(), options);
  EXPECT_THAT(store->Topics(), IsEmpty());
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-61. After a clean exit the scan begins where the log ends, behind what is missing.
SIM_TEST(Recovery, RefusesALogWhoseLastFileHasLostPromisedBytes) {
  FillStore(ctx, sim);
  const sim::DiskImage image = sim.disk().Image();
  const std::string last = FilesUnder(sim, "store/commitlog/").back();
  for (const bool aborted : {false, true}) {
    sim.disk().Restore(image);
    if (aborted) sim.disk().WriteFile("store/abort", "1");
    sim.disk().WriteFile(last, sim.disk().ReadFile(last).value().substr(0, 10));
    const auto opened = MessageStore::Open(ctx, sim.runtime(), SmallStore());
    ASSERT_FALSE(opened.has_value());
    EXPECT_EQ(opened.error().code(), ErrorCode::kCorruption);
    EXPECT_THAT(opened.error().message(), HasSubstr(last));
  }
}

// STORE-61. No queue has it: only the length of the file says that there was something.
SIM_TEST(Recovery, RefusesALogThatHasLostAMessageOfNoQueue) {
  auto store = OpenStore(ctx, sim.runtime());
  store->Put(ctx, TestMessage("T", 0, "x")).value();
  MessageToStore prepared = TestMessage("T", 0, "half");
  prepared.sys_flag = static_cast<int32_t>(wire::TransactionType::kPrepared);
  const CommitLogOffset at = store->Put(ctx, std::move(prepared)).value().offset;
  ASSERT_TRUE(store->Close(ctx).has_value());
  const std::string file(kFirstFile);
  const std::string log = sim.disk().ReadFile(file).value();
  sim.disk().WriteFile(file, log.substr(0, static_cast<size_t>(at.value)));
  const auto opened = MessageStore::Open(ctx, sim.runtime(), SmallStore());
  ASSERT_FALSE(opened.has_value());
  EXPECT_EQ(opened.error().code(), ErrorCode::kCorruption);
}

SIM_TEST(Recovery, RefusesALogWithAFileMissingInTheMiddle) {
  FillStore(ctx, sim);
  ASSERT_TRUE(sim.disk().RemoveFile("store/commitlog/00000000000000004096").has_value());
  const auto opened = MessageStore::Open(ctx, sim.runtime(), SmallStore());
  ASSERT_FALSE(opened.has_value());
  EXPECT_THAT(opened.error().message(), HasSubstr("00000000000000004096: missing"));
}

// The file goes at each moment of the start in turn, so also between a listing and its open.
SIM_TEST(Recovery, OpensAStoreThatLosesAQueueFileMeanwhile) {
  FillStore(ctx, sim);
  const sim::DiskImage image = sim.disk().Image();
  const std::string file = FilesUnder(sim, "store/consumequeue/T/0/").at(1);
  bool is_removed = true;
  for (microseconds delay{0}; is_removed; delay += microseconds(2)) {
    sim.disk().Restore(image);
    is_removed = false;
    runtime::Gate gate;
    ctx.executor().Spawn(gate, "remove", [&](Context& own) {
      is_removed = own.SleepFor(delay).has_value() && sim.disk().RemoveFile(file).has_value();
    });
    const auto opened = MessageStore::Open(ctx, sim.runtime(), SmallStore());
    gate.Close(ctx);
    ASSERT_TRUE(opened.has_value()) << delay.count() << ": " << opened.error().ToString();
    EXPECT_TRUE((*opened)->Close(ctx).has_value());
  }
}

// Each way to damage the checkpoint that Apache's broker would not cause.
std::vector<std::string> DamagedCheckpoints(const std::string& page) {
  std::vector<std::string> pages = {"", page.substr(0, 100), std::string(page.size(), '\0')};
  for (const size_t at : {2, 50, 63, 138}) pages.emplace_back(page)[at] ^= 1;
  return pages;
}

// STORE-53, STORE-74.
SIM_TEST(Recovery, KeepsTheRecordsBehindACorruptOneIfTheCheckpointIsDamagedToo) {
  auto store = OpenStore(ctx, sim.runtime());
  for (const char* body : {"0", "1", "2"}) store->Put(ctx, TestMessage("T", 0, body)).value();
  ASSERT_TRUE(store->Close(ctx).has_value());
  const size_t second_body = 93 + 88;
  ASSERT_TRUE(sim.disk().Corrupt(kFirstFile, second_body, AsBytes("?")).has_value());
  sim.disk().WriteFile("store/abort", "1");
  const sim::DiskImage image = sim.disk().Image();
  for (const auto& page : DamagedCheckpoints(sim.disk().ReadFile("store/checkpoint").value())) {
    sim.disk().Restore(image);
    sim.disk().WriteFile("store/checkpoint", page);
    store = OpenStore(ctx, sim.runtime());
    EXPECT_THAT(BodiesOf(ctx, *store, "T", 0), ElementsAre("0", "2"));
    EXPECT_TRUE(store->Close(ctx).has_value());
  }
}

// STORE-53, CHECKSUM-4.
SIM_TEST(Recovery, ACorruptEntryDoesNotEndItsQueueIfTheCheckpointIsDamagedToo) {
  FillStore(ctx, sim);
  const std::string last_file = FilesUnder(sim, "store/consumequeue/T/0/").back();
  ASSERT_TRUE(sim.disk().RotBit(last_file, kUnitSize + 2, 0).has_value());
  const sim::DiskImage image = sim.disk().Image();
  for (const auto& page : DamagedCheckpoints(sim.disk().ReadFile("store/checkpoint").value())) {
    sim.disk().Restore(image);
    sim.disk().WriteFile("store/checkpoint", page);
    ExpectWhole(ctx, sim);
  }
}

// STORE-88.
SIM_TEST(Recovery, KeepsTheFilesBehindAShortOneWithoutACheckpoint) {
  FillStore(ctx, sim);
  const std::string victim = "store/commitlog/00000000000000004096";
  sim.disk().WriteFile(victim, sim.disk().ReadFile(victim).value().substr(0, 1000));
  ASSERT_TRUE(sim.disk().RemoveFile("store/checkpoint").has_value());
  StoreOptions options = SmallStore();
  options.accept_data_loss = true;
  auto store = OpenStore(ctx, sim.runtime(), options);
  EXPECT_EQ(BodiesOf(ctx, *store, "T", 0).back(), "98");
  EXPECT_TRUE(store->Close(ctx).has_value());
}

SIM_TEST(Recovery, FillsAMissingOrShortFileOfTheLogIfLossIsAccepted) {
  FillStore(ctx, sim);
  const sim::DiskImage image = sim.disk().Image();
  const std::string victim = "store/commitlog/00000000000000004096";
  const std::string bytes = sim.disk().ReadFile(victim).value();
  for (const size_t left : {size_t{0}, size_t{1000}, bytes.size()}) {
    SCOPED_TRACE(left);
    sim.disk().Restore(image);
    sim.disk().WriteFile(victim, bytes.substr(0, left));
    if (left == bytes.size()) {
      ASSERT_TRUE(sim.disk().RemoveFile(victim).has_value());
    }
    const auto refused = MessageStore::Open(ctx, sim.runtime(), SmallStore());
    ASSERT_FALSE(refused.has_value());
    EXPECT_EQ(refused.error().code(), ErrorCode::kCorruption);
    EXPECT_THAT(refused.error().message(), HasSubstr("acceptDataLoss=true"));
    StoreOptions options = SmallStore();
    options.accept_data_loss = true;
    for (int i = 0; i < 2; ++i) {
      auto store = OpenStore(ctx, sim.runtime(), options);
      const auto even = BodiesOf(ctx, *store, "T", 0);
      EXPECT_EQ(even.front(), "0");
      EXPECT_EQ(even.back(), "98");
      EXPECT_LT(even.size(), 50);
      EXPECT_GT(even.size(), left == 1000 ? 30 : 20);
      EXPECT_EQ(store->Stats().damaged_range_count, 1);
      EXPECT_EQ(store->MaxOffset("T", 0), QueueOffset{50});
      EXPECT_TRUE(store->Close(ctx).has_value());
      options.accept_data_loss = false;  // Once is enough.
    }
  }
}

// The log from somewhere in the middle of its last file on, and the queues.
void LoseTheEndOfTheLogAndTheQueues(sim::Simulation& sim) {
  for (const std::string& file : FilesUnder(sim, "store/consumequeue/")) {
    ASSERT_TRUE(sim.disk().RemoveFile(file).has_value());
  }
  const std::string last = "store/commitlog/00000000000000008192";
  std::string bytes = sim.disk().ReadFile(last).value();
  bytes.replace(500, bytes.size() - 500, bytes.size() - 500, '\0');
  sim.disk().WriteFile(last, bytes);
}

// STORE-61: the scan begins behind what is lost.
SIM_TEST(Recovery, RefusesBeforeItChangesAnythingIfTheQueuesCantBeRebuilt) {
  FillStore(ctx, sim);
  LoseTheEndOfTheLogAndTheQueues(sim);
  for (const bool aborted : {false, true}) {
    if (aborted) sim.disk().WriteFile("store/abort", "1");
    const auto files = sim.disk().ListFiles();
    std::vector<std::string> before;
    for (const std::string& file : files) before.push_back(sim.disk().ReadFile(file).value());
    const auto opened = MessageStore::Open(ctx, sim.runtime(), SmallStore());
    ASSERT_FALSE(opened.has_value());
    EXPECT_EQ(opened.error().code(), ErrorCode::kCorruption);
    EXPECT_THAT(opened.error().message(), HasSubstr("acceptDataLoss=true"));
    EXPECT_EQ(sim.disk().ListFiles(), files);
    for (size_t i = 0; i < files.size(); ++i) {
      EXPECT_EQ(sim.disk().ReadFile(files[i]).value(), before[i]) << files[i];
    }
  }
}

// STORE-61.
SIM_TEST(Recovery, ServesWhatIsLeftOfALogWhoseEndAndQueuesAreLost) {
  FillStore(ctx, sim);
  LoseTheEndOfTheLogAndTheQueues(sim);
  StoreOptions options = SmallStore();
  options.accept_data_loss = true;
  auto store = OpenStore(ctx, sim.runtime(), options);
  const auto even = BodiesOf(ctx, *store, "T", 0);
  EXPECT_GT(even.size(), 30);
  EXPECT_LT(even.size(), 50);
  EXPECT_EQ(even.back(), fmt::format("{}", 2 * (even.size() - 1)));
  EXPECT_LT(store->MaxCommitLogOffset(), CommitLogOffset{8192 + 501});
  EXPECT_EQ(store->Stats().damaged_range_count, 0);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-1.
SIM_TEST(Recovery, RefusesALogOfAnotherFileSize) {
  FillStore(ctx, sim);
  for (const int64_t size : {2048, 8192, 5000}) {
    StoreOptions options = SmallStore();
    options.commit_log_file_size = size;
    const auto opened = MessageStore::Open(ctx, sim.runtime(), options);
    ASSERT_FALSE(opened.has_value());
    EXPECT_EQ(opened.error().code(), ErrorCode::kCorruption);
  }
  ExpectWhole(ctx, sim);
}

// Bytes of messages that were never answered stay behind the end of the log, at places where
// records of a later run begin. They must not come back (STORE-6).
// STORE-60, STORE-63.
SIM_TEST(Recovery, DoesNotBringBackWhatWasCutOff) {
  {
    auto store = OpenStore(ctx, sim.runtime(), SmallStore(FlushMode::kSyncFlush));
    for (const auto* body : {"1", "2", "3", "4"}) {
      store->Put(ctx, TestMessage("T", 0, body)).value();
    }
    ASSERT_TRUE(store->Close(ctx).has_value());
  }
  // As if a power cut had taken the second message, and the checkpoint had been older. The next
  // record has the size of the one it replaces, so that the third begins right behind it.
  const size_t size = 93;
  CrashWithFirstCheckpoint(sim);
  ASSERT_TRUE(sim.disk().Corrupt(kFirstFile, size, AsBytes(std::string(size, '\0'))).has_value());
  for (int i = 0; i < 2; ++i) {
    auto store = OpenStore(ctx, sim.runtime());
    EXPECT_THAT(BodiesOf(ctx, *store, "T", 0), i == 0 ? SizeIs(1) : SizeIs(2));
    if (i == 0) store->Put(ctx, TestMessage("T", 0, "x")).value();
    EXPECT_TRUE(store->Close(ctx).has_value());
    CrashWithFirstCheckpoint(sim);
  }
}

// STORE-63. A recovery cuts the log a second time after an I/O error.
SIM_TEST(Recovery, LeavesNoGapInTheLogWhenItCutsAgainAfterAFailedRemoval) {
  constexpr int64_t kFileSize = 4096;
  const auto open = [&] { return CommitLog::Open(ctx, sim.runtime().files(), "/log", kFileSize); };
  const auto log = open().value();
  for (int64_t i = 0; i < 3; ++i) log->PrepareFile(ctx, {i * kFileSize}).value();
  sim.disk().FailNthOperation(1);
  ASSERT_FALSE(log->CutTail(ctx, {100}).has_value());
  ASSERT_TRUE(log->CutTail(ctx, {100}).has_value());
  const auto reopened = open();
  ASSERT_TRUE(reopened.has_value()) << reopened.error().ToString();
  EXPECT_EQ((*reopened)->end_of_files().value, kFileSize);
}

// Makes a checkpoint now: deleting a topic does.
void MakeCheckpoint(Context& ctx, MessageStore& store) {
  store.Put(ctx, TestMessage("other", 0, "x")).value();
  ASSERT_TRUE(store.DeleteTopic(ctx, "other").has_value());
}

// The same for the units of a queue, which Java would believe (STORE-24, STORE-66).
SIM_TEST(Recovery, LeavesZerosBehindTheUnitsOfWhatWasCutOff) {
  const std::string path = "store/consumequeue/T/0/00000000000000000000";
  std::string units;
  {
    auto store = OpenStore(ctx, sim.runtime());
    for (int i = 0; i < 5; ++i) store->Put(ctx, TestMessage("T", 0, "x")).value();
    MakeCheckpoint(ctx, *store);
    for (int i = 0; i < 7; ++i) store->Put(ctx, TestMessage("T", 0, "y")).value();
    ASSERT_TRUE(ctx.SleepFor(milliseconds(1100)).has_value());
    units = sim.disk().ReadFile(path).value();
    // The disk loses the log behind the checkpoint, but not the units.
    sim.disk().CutPowerLosingEverythingPending();
    EXPECT_FALSE(store->Close(ctx).has_value());
    std::string log = sim.disk().ReadFile(kFirstFile).value();
    log.replace(7 * 93, log.size() - 7 * 93, log.size() - 7 * 93, '\0');
    sim.disk().WriteFile(kFirstFile, log);
    sim.disk().WriteFile(path, units);
  }
  auto store = OpenStore(ctx, sim.runtime());
  const QueueOffset max = store->MaxOffset("T", 0).value();
  EXPECT_GE(max.value, 5);
  EXPECT_LT(max.value, 12);
  EXPECT_TRUE(store->Close(ctx).has_value());
  const auto size = static_cast<size_t>(20 * max.value);
  EXPECT_EQ(sim.disk().ReadFile(path)->substr(0, size), units.substr(0, size));
  EXPECT_EQ(sim.disk().ReadFile(path)->substr(size), std::string(16 * 20 - size, '\0'));
}

// STORE-52
SIM_TEST(Recovery, FindsEverythingThatACheckpointPromises) {
  {
    auto store = OpenStore(ctx, sim.runtime());
    for (int i = 0; i < 40; ++i) {
      store->Put(ctx, KeyedMessage("T", 0, fmt::format("{}", i), fmt::format("k{}", i))).value();
    }
    MakeCheckpoint(ctx, *store);
    sim.disk().CutPowerLosingEverythingPending();
    EXPECT_FALSE(store->Close(ctx).has_value());
  }
  for (const auto* file : {"store/consumequeue/T/0/00000000000000000000",
                           "store/consumequeue/T/0/00000000000000000320",
                           "store/consumequeue/T/0/00000000000000000640"}) {
    ASSERT_TRUE(sim.disk().HasFile(file)) << file;
    EXPECT_NE(sim.disk().ReadFile(file)->substr(20, 20), std::string(20, '\0')) << file;
  }
  EXPECT_FALSE(FilesUnder(sim, "store/index/").empty());
  auto store = OpenStore(ctx, sim.runtime());
  EXPECT_THAT(BodiesOf(ctx, *store, "T", 0), SizeIs(40));
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-52: the checkpoint doesn't promise that, and a power cut may take it.
SIM_TEST(Recovery, OpensALogWithoutWhatCameDuringTheCheckpoint) {
  StoreOptions options = SmallStore();
  options.flush_interval = hours(1);
  auto store = OpenStore(ctx, sim.runtime(), options);
  // Each has the next one put.
  store->OnArrival([&](const MessageArrival&) {
    store->PutAsync(TestMessage("T", 0, "x"), [](Result<PutResult>) {});
  });
  MakeCheckpoint(ctx, *store);
  sim.disk().CutPowerLosingEverythingPending();
  EXPECT_FALSE(store->Close(ctx).has_value());
  const auto opened = MessageStore::Open(ctx, sim.runtime(), options);
  ASSERT_TRUE(opened.has_value()) << opened.error().ToString();
  EXPECT_TRUE((*opened)->Close(ctx).has_value());
}

// STORE-43: the index repairs only its newest file. The power cut takes all that was not synced,
// but for the sector with the header of the oldest.
SIM_TEST(Recovery, FindsTheKeysOfAFullIndexFileAfterAPowerCut) {
  StoreOptions options = SmallStore();
  options.index_slot_count = 500;  // Most lie in other sectors.
  auto store = OpenStore(ctx, sim.runtime(), options);
  for (int i = 0; i < 70; ++i) {  // 63 entries a file.
    store->Put(ctx, KeyedMessage("T", 0, "x", fmt::format("k{}", i))).value();
  }
  MakeCheckpoint(ctx, *store);
  const std::string full = FilesUnder(sim, "store/index/").front();
  const std::string header = sim.disk().ReadFile(full)->substr(0, 512);
  sim.disk().CutPowerLosingEverythingPending();
  ASSERT_TRUE(sim.disk().Corrupt(full, 0, AsBytes(header)).has_value());
  EXPECT_FALSE(store->Close(ctx).has_value());
  store = OpenStore(ctx, sim.runtime(), options);
  for (int i = 0; i < 70; ++i) {
    const std::string key = fmt::format("k{}", i);
    const auto found = store->Query(ctx, "T", key, 4, WallTime{0}, WallTime{INT64_MAX}).value();
    EXPECT_THAT(found.messages, SizeIs(1)) << key;
  }
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// Fails the first disk operation of a start, then the second, and so on until there is none left.
// What can't be read is not the end of the log.
SIM_TEST(Recovery, ThatFailsLosesNothing) {
  FillStore(ctx, sim);
  ASSERT_TRUE(sim.disk().RemoveFile("store/checkpoint").has_value());
  sim.disk().WriteFile("store/abort", "1");
  const uint64_t tried = FailOperationsOfOpen(ctx, sim, 1, [&](uint64_t nth, const auto& opened) {
    SCOPED_TRACE(nth);
    if (opened.has_value()) {
      EXPECT_TRUE((*opened)->Close(ctx).has_value());
    }
    ExpectWhole(ctx, sim);
    return !testing::Test::HasFailure();
  });
  EXPECT_GT(tried, 50);
}

// STORE-69: what Java's checkpoint says does not hold for queues that are being rebuilt.
SIM_TEST(Recovery, ThatFailsLeavesNoHalfOfTheQueuesOfJava) {
  {
    auto store = OpenStore(ctx, sim.runtime());
    store->Put(ctx, TestMessage("idle", 0, "x")).value();
    for (int i = 0; i < 100; ++i) store->Put(ctx, TestMessage("T", i % 2, "y")).value();
    ASSERT_TRUE(store->Close(ctx).has_value());
  }
  WriteCheckpointAsJava(sim);
  const std::string damaged = "store/consumequeue/T/0/00000000000000000000";
  sim.disk().WriteFile(damaged, sim.disk().ReadFile(damaged).value() + "x");
  const uint64_t tried = FailOperationsOfOpen(ctx, sim, 1, [&](uint64_t nth, const auto& opened) {
    SCOPED_TRACE(nth);
    if (opened.has_value()) {
      EXPECT_TRUE((*opened)->Close(ctx).has_value());
    }
    auto store = OpenStore(ctx, sim.runtime());
    EXPECT_THAT(BodiesOf(ctx, *store, "idle", 0), ElementsAre("x"));
    for (const int32_t queue : {0, 1}) EXPECT_THAT(BodiesOf(ctx, *store, "T", queue), SizeIs(50));
    EXPECT_TRUE(store->Close(ctx).has_value());
    return !testing::Test::HasFailure();
  });
  EXPECT_GT(tried, 50);
}

// M09: times say nothing about the order of messages.
// STORE-4.
SIM_TEST(Recovery, SurvivesAClockThatWasSetBack) {
  sim::Machine& machine = sim.test_machine();
  {
    auto store = OpenStore(ctx, sim.runtime());
    for (int i = 0; i < 100; ++i) {
      if (i == 50) sim.StepWallClock(machine, hours(-2));
      store->Put(ctx, KeyedMessage("T", i % 2, fmt::format("{}", i), fmt::format("k{}", i)))
          .value();
      if (i % 10 != 0) continue;
      ASSERT_TRUE(ctx.SleepFor(seconds(30)).has_value());
    }
    sim.disk().SyncEverything();
    sim.disk().CutPower();
    EXPECT_FALSE(store->Close(ctx).has_value());
  }
  sim.StepWallClock(machine, hours(-5));
  ExpectWhole(ctx, sim);
}

// STORE-64.
SIM_TEST(Recovery, TakesAnOlderCheckpointOfJavaWithAClockSetBack) {
  FillStore(ctx, sim);
  std::string page = sim.disk().ReadFile("store/checkpoint").value();
  page.replace(24, 4072, 4072, '\0');
  page.replace(0, 8, 8, '\0');  // physicMsgTimestamp 0, as a slave of an old version leaves it.
  sim.disk().WriteFile("store/checkpoint", page);
  sim.disk().WriteFile("store/abort", "1");
  ExpectWhole(ctx, sim);
}

// STORE-64: Java's log was ahead of its queues, or these of the disk by what came in a moment.
SIM_TEST(Recovery, FindsTheUnitThatJavaHadNotSyncedBeforeItCrashed) {
  auto store = OpenStore(ctx, sim.runtime());
  store->Put(ctx, TestMessage("rare", 0, "0")).value();
  const WallTime unsynced = store->Put(ctx, TestMessage("rare", 0, "1")).value().store_time;
  ASSERT_TRUE(ctx.SleepFor(seconds(1)).has_value());
  for (int i = 0; i < 100; ++i) store->Put(ctx, TestMessage("T", 0, "x")).value();
  const WallTime soon = store->Put(ctx, TestMessage("T", 0, "x")).value().store_time;
  ASSERT_TRUE(ctx.SleepFor(seconds(10)).has_value());
  const WallTime late = store->Put(ctx, TestMessage("T", 0, "x")).value().store_time;
  ASSERT_TRUE(store->Close(ctx).has_value());
  const std::string file = "store/consumequeue/rare/0/00000000000000000000";
  sim.disk().WriteFile(file, sim.disk().ReadFile(file).value().replace(20, 20, 20, '\0'));
  sim.disk().WriteFile("store/abort", "1");
  const sim::DiskImage image = sim.disk().Image();
  for (const auto& [log, queues] : {std::pair(late, unsynced), std::pair(soon, soon)}) {
    sim.disk().Restore(image);
    sim.disk().WriteFile("store/checkpoint",
                         EncodeCheckpoint({.physic_time = log, .logics_time = queues}));
    store = OpenStore(ctx, sim.runtime());
    EXPECT_THAT(BodiesOf(ctx, *store, "rare", 0), ElementsAre("0", "1"));
    EXPECT_TRUE(store->Close(ctx).has_value());
  }
}

// STORE-90: Java leaves neither our positions nor a note of what was deleted.
SIM_TEST(Recovery, BelievesTheQueuesWithWhichJavaHasStopped) {
  auto store = OpenStore(ctx, sim.runtime());
  for (const char* topic : {"gone", "gone", "T"}) {
    store->Put(ctx, TestMessage(topic, 0, "a")).value();
  }
  ASSERT_TRUE(store->DeleteTopic(ctx, "gone").has_value());
  for (const char* body : {"b", "c"}) store->Put(ctx, TestMessage("T", 0, body)).value();
  ASSERT_TRUE(store->Close(ctx).has_value());
  ASSERT_TRUE(sim.disk().RemoveFile("store/deletions").has_value());
  WriteCheckpointAsJava(sim);
  // The newest message has a unit in a light queue alone.
  const std::string file = "store/consumequeue/T/0/00000000000000000000";
  std::string units = sim.disk().ReadFile(file).value();
  sim.disk().WriteFile("store/consumequeue/%LMQ%light/0/00000000000000000000", units);
  units.replace(40, 20, 20, '\0');
  sim.disk().WriteFile(file, units);

  for (int run = 0; run < 2; ++run) {
    store = OpenStore(ctx, sim.runtime());
    EXPECT_THAT(store->Topics(), ElementsAre("%LMQ%light", "T"));
    EXPECT_THAT(BodiesOf(ctx, *store, "T", 0), ElementsAre("a", "b", "c"));
    EXPECT_THAT(BodiesOf(ctx, *store, "%LMQ%light", 0), ElementsAre("a", "b", "c"));
    ASSERT_TRUE(store->Close(ctx).has_value());
  }
}

// STORE-77: one changed bit in a queue keeps no store closed.
SIM_TEST(Recovery, OpensAStoreWhoseNewestUnitPointsBesideItsMessage) {
  FillStore(ctx, sim);
  const std::string file = FilesUnder(sim, "store/consumequeue/T/1/").back();
  std::string units = sim.disk().ReadFile(file).value();
  units[20 * (50 % 16 - 1) + 7] ^= 1;
  sim.disk().WriteFile(file, units);
  ExpectWhole(ctx, sim);
}

// STORE-90, STORE-65.
SIM_TEST(Recovery, RebuildsAQueueOfJavaWithoutItsFirstFile) {
  FillStore(ctx, sim);
  WriteCheckpointAsJava(sim);
  ASSERT_TRUE(sim.disk().RemoveFile("store/consumequeue/T/0/00000000000000000000").has_value());
  ExpectWhole(ctx, sim);
}

// STORE-74: what lies behind was synced before Java stopped, as its checkpoint says.
SIM_TEST(Recovery, GoesOnBehindADamagedMessageOfJava) {
  auto store = OpenStore(ctx, sim.runtime());
  CommitLogOffset hit;
  for (const char* body : {"a", "b", "c", "d"}) {
    const CommitLogOffset at = store->Put(ctx, TestMessage("T", 0, body)).value().offset;
    if (*body == 'b') hit = at;
    ASSERT_TRUE(ctx.SleepFor(seconds(1)).has_value());
  }
  ASSERT_TRUE(store->Close(ctx).has_value());
  WriteCheckpointAsJava(sim);
  const std::string log = "store/commitlog/00000000000000000000";
  std::string bytes = sim.disk().ReadFile(log).value();
  bytes[bytes.find('b', static_cast<size_t>(hit.value) + 80)] = 'x';
  sim.disk().WriteFile(log, bytes);

  store = OpenStore(ctx, sim.runtime());
  EXPECT_THAT(BodiesOf(ctx, *store, "T", 0), ElementsAre("a", "c", "d"));
  EXPECT_EQ(store->Stats().damaged_range_count, 1);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-27: what the note says is older than the log. The queues are built again, and the topic's
// new messages don't begin at 0 any more.
SIM_TEST(Recovery, ForgetsADeletionThatHasExpired) {
  auto store = OpenStore(ctx, sim.runtime());
  store->Put(ctx, TestMessage("T", 0, "old")).value();
  ASSERT_TRUE(store->DeleteTopic(ctx, "T").has_value());
  for (int i = 0; i < 60; ++i) store->Put(ctx, TestMessage("T", 0, std::string(200, 'x'))).value();
  ASSERT_TRUE(store->Close(ctx).has_value());
  const int64_t last = 60;
  ASSERT_TRUE(sim.disk().RemoveFile("store/commitlog/00000000000000000000").has_value());
  for (const std::string& file : FilesUnder(sim, "store/consumequeue/")) {
    ASSERT_TRUE(sim.disk().RemoveFile(file).has_value());
  }
  store = OpenStore(ctx, sim.runtime());
  EXPECT_EQ(store->MaxOffset("T", 0), QueueOffset{last});
  EXPECT_LT(store->MinOffset("T", 0)->value, 30);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-90: the newest message is one of a topic that Java has deleted. As at its own next start,
// it comes back, but nothing else that was deleted does.
SIM_TEST(Recovery, BringsNothingBackThatJavaHasDeletedButItsNewestMessages) {
  auto store = OpenStore(ctx, sim.runtime());
  for (const char* topic : {"long gone", "T", "gone", "T", "gone"}) {
    store->Put(ctx, TestMessage(topic, 0, "x")).value();
  }
  ASSERT_TRUE(store->DeleteTopic(ctx, "gone").has_value());
  ASSERT_TRUE(store->DeleteTopic(ctx, "long gone").has_value());
  ASSERT_TRUE(store->Close(ctx).has_value());
  for (const std::string& file : FilesUnder(sim, "store/deletions")) {
    ASSERT_TRUE(sim.disk().RemoveFile(file).has_value());
  }
  WriteCheckpointAsJava(sim);

  store = OpenStore(ctx, sim.runtime());
  EXPECT_THAT(store->Topics(), ElementsAre("T", "gone"));
  EXPECT_THAT(BodiesOf(ctx, *store, "T", 0), SizeIs(2));
  EXPECT_EQ(store->MinOffset("gone", 0), QueueOffset{1});
  EXPECT_EQ(store->Put(ctx, TestMessage("gone", 0, "y")).value().queue_offset.value, 2);
  ASSERT_TRUE(store->Close(ctx).has_value());
}

// STORE-27: a message of it was written and not synced when its topic was deleted.
SIM_TEST(Recovery, LeavesATopicDeletedThatHadAMessageOnItsWay) {
  auto store = OpenStore(ctx, sim.runtime(), SmallStore(FlushMode::kSyncFlush));
  for (const char* topic : {"a", "b"}) store->Put(ctx, TestMessage(topic, 0, "0")).value();
  MessageToStore late = TestMessage("a", 0, "1");
  late.waits_for_sync = false;
  store->PutAsync(std::move(late),
                  [&](const Result<PutResult>&) { sim.disk().StallFor(seconds(1)); });
  ASSERT_TRUE(ctx.SleepFor(milliseconds(100)).has_value());
  ASSERT_EQ(store->MaxOffset("a", 0), QueueOffset{1});
  ASSERT_TRUE(store->DeleteTopic(ctx, "a").has_value());
  ASSERT_TRUE(store->Close(ctx).has_value());
  ASSERT_TRUE(sim.disk().RemoveFile("store/checkpoint").has_value());
  store = OpenStore(ctx, sim.runtime());
  EXPECT_THAT(store->Topics(), ElementsAre("b"));
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-92: the log of a Java broker with `enableMultiDispatch` and without its queues. Of `a`
// the messages before 3 have expired, and 4 is lost.
SIM_TEST(Recovery, RebuildsTheLightQueuesOfJava) {
  auto store = OpenStore(ctx, sim.runtime());
  const auto put = [&](std::string_view body, std::string_view queues, std::string_view offsets,
                       std::string_view topic = "T") {
    MessageToStore message = TestMessage(topic, 0, body);
    wire::AppendProperty(message.properties, "INNER_MULTI_DISPATCH", queues);
    // The store would take the right name away.
    wire::AppendProperty(message.properties, "?NNER_MULTI_QUEUE_OFFSET", offsets);
    store->Put(ctx, std::move(message)).value();
  };
  put("0", "%LMQ%a,%LMQ%b", "3,0");
  put("1", "%LMQ%a", "5");
  put("0", "%LMQ%a,%LMQ%b", "3,0", "%RETRY%G");  // sent back
  put("2", "%LMQ%b,plain,%LMQ%a,%LMQ%../x", "1,7,6,0");
  ASSERT_TRUE(store->Close(ctx).has_value());
  std::string log = sim.disk().ReadFile("store/commitlog/00000000000000000000").value();
  for (size_t at; (at = log.find("?NNER")) != std::string::npos;) log[at] = 'I';
  sim.disk().WriteFile("store/commitlog/00000000000000000000", log);
  ASSERT_TRUE(sim.disk().RemoveFile("store/checkpoint").has_value());

  for (int run = 0; run < 2; ++run) {
    store = OpenStore(ctx, sim.runtime());
    EXPECT_THAT(store->Topics(), ElementsAre("%LMQ%a", "%LMQ%b", "%RETRY%G", "T"));
    EXPECT_EQ(store->MinOffset("%LMQ%a", 0), QueueOffset{3});
    EXPECT_EQ(store->MaxOffset("%LMQ%a", 0), QueueOffset{7});
    EXPECT_THAT(BodiesOf(ctx, *store, "%LMQ%a", 0, QueueOffset{3}), ElementsAre("0", "1", "2"));
    EXPECT_THAT(BodiesOf(ctx, *store, "%LMQ%b", 0), ElementsAre("0", "2"));
    ASSERT_TRUE(store->Close(ctx).has_value());
  }
  // STORE-78: nobody but a light queue's reader has met the damage.
  StoreOptions cold = SmallStore();
  cold.hot_tail_size = 0;
  store = OpenStore(ctx, sim.runtime(), cold);
  ASSERT_TRUE(sim.disk().Corrupt(kFirstFile, 88, AsBytes("?")).has_value());
  EXPECT_THAT(BodiesOf(ctx, *store, "%LMQ%b", 0), ElementsAre("2"));
  ASSERT_TRUE(store->Close(ctx).has_value());
}

// STORE-92: what a client says of light queues makes none, neither now nor later.
SIM_TEST(Recovery, MakesNoLightQueuesOfNewMessages) {
  auto store = OpenStore(ctx, sim.runtime());
  MessageToStore message = TaggedMessage("T", 0, "x", "A");
  wire::AppendProperty(message.properties, "INNER_MULTI_DISPATCH", "%LMQ%a");
  wire::AppendProperty(message.properties, "INNER_MULTI_QUEUE_OFFSET", "0");
  store->Put(ctx, std::move(message)).value();
  ASSERT_TRUE(store->Close(ctx).has_value());
  ASSERT_TRUE(sim.disk().RemoveFile("store/checkpoint").has_value());
  store = OpenStore(ctx, sim.runtime());
  EXPECT_THAT(store->Topics(), ElementsAre("T"));
  EXPECT_THAT(BodiesOf(ctx, *store, "T", 0), ElementsAre("x"));
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-22, STORE-25, STORE-67.
SIM_TEST(Recovery, StartsAQueueWhereTheLogStillHasIt) {
  FillStore(ctx, sim);
  // The oldest file has expired.
  ASSERT_TRUE(sim.disk().RemoveFile(kFirstFile).has_value());
  for (const bool queues_too : {false, true}) {
    if (queues_too) {
      for (const std::string& file : FilesUnder(sim, "store/consumequeue/")) {
        ASSERT_TRUE(sim.disk().RemoveFile(file).has_value());
      }
    }
    auto store = OpenStore(ctx, sim.runtime());
    const QueueOffset min = store->MinOffset("T", 0).value();
    EXPECT_GT(min.value, 0);
    EXPECT_EQ(store->MaxOffset("T", 0), QueueOffset{50});
    const auto bodies = BodiesOf(ctx, *store, "T", 0, min);
    ASSERT_THAT(bodies, SizeIs(static_cast<size_t>(50 - min.value)));
    EXPECT_EQ(bodies.front(), fmt::format("{}", 2 * min.value));
    const GetResult early = store->Get(ctx, {.topic = "T"}).value();
    EXPECT_EQ(early.status, GetStatus::kOffsetTooSmall);
    EXPECT_EQ(early.next_begin, min);
    EXPECT_EQ(store->MinCommitLogOffset().value, 4096);
    EXPECT_TRUE(store->Close(ctx).has_value());
  }
}

// A log as somebody else has left it: one file with these records of queue 0 of T. What lay in
// front of `begin` has expired.
void WriteLog(sim::Simulation& sim, const std::vector<int64_t>& queue_offsets, int64_t begin = 0) {
  std::string file(4096, '\0');
  size_t at = 0;
  for (const int64_t queue_offset : queue_offsets) {
    const std::string body = fmt::format("{}", queue_offset);
    const wire::MessageToStore message{.topic = "T",
                                       .body = AsBytes(body),
                                       .body_crc = wire::MessageBodyCrc(AsBytes(body)),
                                       .queue_offset = {queue_offset},
                                       .physical_offset = {begin + static_cast<int64_t>(at)},
                                       .store_time = WallTime{1'700'000'000'000}};
    const size_t size = wire::StoredMessageSize(message);
    wire::EncodeStoredMessage(message, std::as_writable_bytes(std::span(file).subspan(at, size)));
    at += size;
  }
  sim.disk().WriteFile(fmt::format("store/commitlog/{:020}", begin), file);
}

// STORE-29.
SIM_TEST(Recovery, MakesNoQueueOfBatchesThatAreOneMessage) {
  {
    auto store = OpenStore(ctx, sim.runtime());
    store->Put(ctx, TestMessage("T", 0, "a")).value();
    MessageToStore batch = TestMessage("B", 0, "several");
    batch.sys_flag = wire::kInnerBatchFlag;
    store->Put(ctx, std::move(batch)).value();
    store->Put(ctx, TestMessage("T", 0, "b")).value();
    ASSERT_TRUE(store->Close(ctx).has_value());
  }
  for (const std::string& file : sim.disk().ListFiles()) {
    if (!file.starts_with("store/commitlog/")) {
      ASSERT_TRUE(sim.disk().RemoveFile(file).has_value());
    }
  }
  auto store = OpenStore(ctx, sim.runtime());
  EXPECT_THAT(store->Topics(), ElementsAre("T"));
  EXPECT_THAT(BodiesOf(ctx, *store, "T", 0), ElementsAre("a", "b"));
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-76: only the body has a CRC. No file has a name for such an offset.
SIM_TEST(Recovery, LeavesOutMessagesWithImpossibleOffsets) {
  WriteLog(sim, {INT64_MAX, 0, -5, 1, 20'000});
  auto store = OpenStore(ctx, sim.runtime());
  EXPECT_THAT(BodiesOf(ctx, *store, "T", 0), ElementsAre("0", "1"));
  EXPECT_EQ(store->Stats().damaged_range_count, 3U);
  EXPECT_EQ(store->Put(ctx, TestMessage("T", 0, "next")).value().queue_offset.value, 2);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-76: an offset that is taken is no reason to take the others away.
SIM_TEST(Recovery, KeepsAQueueInWhichOffsetsCameTwice) {
  WriteLog(sim, {0, 1, 2, 1, 2, 3});
  for (int rebuilt = 0; rebuilt < 2; ++rebuilt) {
    auto store = OpenStore(ctx, sim.runtime());
    EXPECT_THAT(BodiesOf(ctx, *store, "T", 0), ElementsAre("0", "1", "2", "3"));
    EXPECT_EQ(store->Stats().damaged_range_count, 2U);
    ASSERT_TRUE(store->Close(ctx).has_value());
    ASSERT_TRUE(sim.disk().RemoveFile("store/checkpoint").has_value());
  }
}

// STORE-76: what is in front of a queue's first message has expired, or that one is wrong.
SIM_TEST(Recovery, LosesOneMessageToAWrongOffsetAtTheFrontOfAQueue) {
  struct Case {
    std::vector<int64_t> offsets;
    std::vector<std::string> bodies;
  };
  for (const Case& one : std::vector<Case>{{{5000, 2, 5002, 5003}, {"5000", "5002", "5003"}},
                                           {{9000, 5001, 5002, 5003}, {"5001", "5002", "5003"}},
                                           {{5002, 5001, 5002}, {"5001", "5002"}},
                                           {{7, 50'001, 50'002}, {"50001", "50002"}},
                                           {{5000, 2}, {"5000"}}}) {
    SCOPED_TRACE(testing::PrintToString(one.offsets));
    sim.EmptyDisk();
    WriteLog(sim, one.offsets, /*begin=*/4096);
    auto store = OpenStore(ctx, sim.runtime());
    EXPECT_EQ(BodiesOf(ctx, *store, "T", 0, store->MinOffset("T", 0).value()), one.bodies);
    EXPECT_EQ(store->MaxOffset("T", 0), QueueOffset{std::stoll(one.bodies.back()) + 1});
    EXPECT_EQ(store->Stats().damaged_range_count, 1U);
    EXPECT_TRUE(store->Close(ctx).has_value());
  }
}

// STORE-76: the third message does not follow the second, but both contradict the first.
SIM_TEST(Recovery, KeepsAQueueWhoseFirstTwoMessagesHaveWrongOffsets) {
  for (const int64_t first : {7, 90'000}) {
    SCOPED_TRACE(first);
    sim.EmptyDisk();
    WriteLog(sim, {first, 2, 50'002, 50'003}, /*begin=*/4096);
    auto store = OpenStore(ctx, sim.runtime());
    EXPECT_THAT(BodiesOf(ctx, *store, "T", 0, store->MinOffset("T", 0).value()),
                ElementsAre("50002", "50003"));
    EXPECT_TRUE(store->Close(ctx).has_value());
  }
}

// STORE-76: one changed bit has made a 3, or the 0, a message far ahead.
SIM_TEST(Recovery, LosesNoMessageToOneThatHasJumpedAhead) {
  for (const size_t jumped : {0U, 3U}) {
    SCOPED_TRACE(jumped);
    sim.EmptyDisk();
    std::vector<int64_t> offsets = {0, 1, 2, 3, 4, 5};
    offsets[jumped] += 512;
    WriteLog(sim, offsets);
    std::vector<std::string> bodies = {"0", "1", "2", "3", "4", "5"};
    bodies.erase(bodies.begin() + static_cast<ptrdiff_t>(jumped));
    for (int rebuilt = 0; rebuilt < 2; ++rebuilt) {
      auto store = OpenStore(ctx, sim.runtime());
      const QueueOffset min{jumped == 0 ? 1 : 0};
      EXPECT_EQ(BodiesOf(ctx, *store, "T", 0, min), bodies);
      EXPECT_EQ(store->MaxOffset("T", 0), QueueOffset{6});
      EXPECT_EQ(store->Stats().damaged_range_count, 1U);
      ASSERT_TRUE(store->Close(ctx).has_value());
      ASSERT_TRUE(sim.disk().RemoveFile("store/checkpoint").has_value());
    }
  }
}

// STORE-73. A reader took the units of messages that were being cut off for corrupt ones.
SIM_TEST_OPTIONS(Recovery, AReadDuringACutGivesUpNoUnit, 5, sim::WithWarnings()) {
  FillStore(ctx, sim);
  auto store = OpenStore(ctx, sim.runtime());
  sim.disk().DropCache();
  sim.disk().SetFaults({.straggler_one_in = 3});
  runtime::Gate readers;
  ctx.executor().Spawn(readers, "read", [&](Context& own) {
    while (own.SleepFor(milliseconds(1)).has_value()) {
      static_cast<void>(store->Get(own, {.topic = "T", .queue_id = 0, .from = QueueOffset{40}}));
    }
  });
  EXPECT_TRUE(store->TruncateTo(ctx, CommitLogOffset{4096}).has_value());
  readers.Close(ctx);
  EXPECT_TRUE(store->Close(ctx).has_value());
  EXPECT_THAT(sim::TheWarnings().lines, Each(testing::Not(HasSubstr("is given up"))));
}

// Calls `interrupt` once: when a reader has its units, and none of their messages yet. It stands
// for a slow disk, and so suspends as no real filter may.
struct InterruptingFilter final : MessageFilter {
  [[nodiscard]] bool MatchesTagsCode(int64_t /*tags_code*/) const override {
    if (interrupt) std::exchange(interrupt, nullptr)();
    return true;
  }

  mutable std::function<void()> interrupt;
};

// STORE-73. A slow read returned units from before a cut, and took them for corrupt ones.
SIM_TEST(Recovery, AReadThatOutlastsACutCorrectsNoUnit) {
  FillStore(ctx, sim);
  auto store = OpenStore(ctx, sim.runtime());
  InterruptingFilter filter;
  filter.interrupt = [&] {
    store->TruncateTo(ctx, CommitLogOffset{4096}).value();
    for (int i = 0; i < 100; ++i) store->Put(ctx, TestMessage("T", 0, "after the cut")).value();
  };
  const auto got = store->Get(ctx, {.topic = "T", .from = QueueOffset{40}, .filter = &filter});
  EXPECT_TRUE(store->Close(ctx).has_value());
  ASSERT_FALSE(got.has_value());
  EXPECT_THAT(got.error().message(), HasSubstr("the log was cut during the read"));
}

// The queue begins inside a file that has not been made yet.
SIM_TEST(Recovery, TakesBackAJumpInAQueueWhoseFirstMessagesHaveExpired) {
  WriteLog(sim, {5, 6, 7 + 16, 8, 9}, /*begin=*/4096);
  const auto store = MessageStore::Open(ctx, sim.runtime(), SmallStore());
  ASSERT_TRUE(store.has_value()) << store.error().ToString();
  EXPECT_THAT(BodiesOf(ctx, **store, "T", 0, QueueOffset{5}), ElementsAre("5", "6", "8", "9"));
  EXPECT_TRUE((*store)->Close(ctx).has_value());
}

// STORE-5: a stop has interrupted whoever was making the next file.
SIM_TEST(Recovery, CompletesALogFileThatAStopHasLeftShort) {
  auto store = OpenStore(ctx, sim.runtime());
  store->Put(ctx, TestMessage("T", 0, "x")).value();
  ASSERT_TRUE(store->Close(ctx).has_value());
  sim.disk().WriteFile("store/commitlog/00000000000000004096", "");
  for (int run = 0; run < 2; ++run) {
    auto opened = MessageStore::Open(ctx, sim.runtime(), SmallStore());
    ASSERT_TRUE(opened.has_value()) << opened.error().ToString();
    store = *std::move(opened);
    for (int i = 0; i < 100; ++i) store->Put(ctx, TestMessage("T", 0, "x")).value();
    EXPECT_THAT(BodiesOf(ctx, *store, "T", 0), SizeIs(1 + 100 * (run + 1)));
    ASSERT_TRUE(store->Close(ctx).has_value());
  }
}

// STORE-5: files that Java has made take no space before they are written.
SIM_TEST(Recovery, OpensAStoreOnADiskWithoutRoomForAWholeFile) {
  StoreOptions options = SmallStore();
  options.commit_log_file_size = 1 << 20;
  auto store = OpenStore(ctx, sim.runtime(), options);
  store->Put(ctx, TestMessage("T", 0, "kept")).value();
  ASSERT_TRUE(store->Close(ctx).has_value());
  const std::string log = sim.disk().ReadFile(kFirstFile)->substr(0, 4096);
  ASSERT_TRUE(sim.disk().RemoveFile(kFirstFile).has_value());
  sim.disk().WriteFile(kFirstFile, log);
  sim.disk().WriteFile("store/abort", "1");
  sim.disk().SetQuota(sim.disk().used_bytes() + (256 << 10));

  auto opened = MessageStore::Open(ctx, sim.runtime(), options);
  ASSERT_TRUE(opened.has_value()) << opened.error().ToString();
  store = *std::move(opened);
  MessageToStore delivery = TestMessage("T", 0, "new");
  delivery.is_delivery = true;  // The disk is too full for a send.
  EXPECT_TRUE(store->Put(ctx, delivery).has_value());
  EXPECT_THAT(BodiesOf(ctx, *store, "T", 0), ElementsAre("kept", "new"));
  ASSERT_TRUE(store->Close(ctx).has_value());
  EXPECT_EQ(sim.disk().ReadFile(kFirstFile)->size(), 1U << 20);
}

// Whoever wants to make space there needs a broker that runs.
SIM_TEST(Recovery, OpensAStoreOnADiskWithoutAFreeByte) {
  FillStore(ctx, sim);
  sim.disk().SetQuota(sim.disk().used_bytes());
  auto opened = MessageStore::Open(ctx, sim.runtime(), SmallStore());
  ASSERT_TRUE(opened.has_value()) << opened.error().ToString();
  EXPECT_THAT(BodiesOf(ctx, **opened, "T", 0), SizeIs(50));
  EXPECT_TRUE((*opened)->Close(ctx).has_value());
}

SIM_TEST(Recovery, OpensAKilledStoreOnADiskWithoutAFreeByte) {
  StoreOptions options = SmallStore();
  options.commit_log_file_size = 1 << 16;
  sim::Machine& machine = sim.AddMachine("broker");
  sim::Process& first = sim.Start(machine, "broker", [&](Context& own, runtime::Runtime& runtime) {
    auto store = OpenStore(own, runtime, options);
    for (int i = 0; i < 50; ++i) {
      store->Put(own, KeyedMessage("T", 0, "x", fmt::format("k{}", i))).value();
    }
    static_cast<void>(own.SleepUntil(kNever));
  });
  ASSERT_TRUE(ctx.SleepFor(milliseconds(100)).has_value());
  sim.Kill(first);
  machine.disk().SetQuota(machine.disk().used_bytes());
  sim.Start(machine, "broker", [&](Context& own, runtime::Runtime& runtime) {
    auto opened = MessageStore::Open(own, runtime, options);
    ASSERT_TRUE(opened.has_value()) << opened.error().ToString();
    EXPECT_THAT(BodiesOf(own, **opened, "T", 0), SizeIs(50));
    EXPECT_TRUE((*opened)->Close(own).has_value());
  });
  ASSERT_TRUE(ctx.SleepFor(seconds(10)).has_value());
}

// A note has grown old, and to be written again it needs space that only the end of the log can
// give.
SIM_TEST(Recovery, CutsTheLogBeforeItNeedsSpace) {
  FillStore(ctx, sim);
  sim.disk().WriteFile("store/abort", "1");
  sim.disk().WriteFile("store/deletions", R"({"topics":[{"topic":"gone","before":99999999}]})");
  const std::string newest = FilesUnder(sim, "store/commitlog/").back();
  const int64_t next = std::stoll(newest.substr(newest.size() - 20)) + 4096;
  sim.disk().WriteFile(fmt::format("store/commitlog/{:020}", next), std::string(4096, '\0'));
  sim.disk().SetQuota(sim.disk().used_bytes());
  auto store = OpenStore(ctx, sim.runtime());
  EXPECT_TRUE(store->Close(ctx).has_value());
  sim.disk().SetQuota(UINT64_MAX);
  ExpectWhole(ctx, sim);
}

// Damage is found again.
SIM_TEST(Recovery, DoesNotNeedItsListOfDamage) {
  FillStore(ctx, sim);
  sim.disk().WriteFile("store/damage", "{]");
  ExpectWhole(ctx, sim);
}

// STORE-61, STATE-4.
SIM_TEST(Recovery, WritesNoTwinBeforeItAcceptsTheStore) {
  FillStore(ctx, sim);
  sim.disk().WriteFile("store/deletions", R"({"topics":[]})");
  sim.disk().WriteFile("store/unwrittenqueues", "{]");
  ASSERT_FALSE(MessageStore::Open(ctx, sim.runtime(), SmallStore()).has_value());
  EXPECT_FALSE(sim.disk().HasFile("store/deletions.twin"));
  sim.disk().RemoveFile("store/unwrittenqueues").value();
  ExpectWhole(ctx, sim);
  EXPECT_TRUE(sim.disk().HasFile("store/deletions.twin"));
}

// Deleted messages would come back, or queue offsets be given twice.
SIM_TEST(Recovery, NamesACorruptNoteThatItCannotRebuild) {
  FillStore(ctx, sim);
  for (const auto* note : {"store/deletions", "store/unwrittenqueues"}) {
    sim.disk().WriteFile(note, "{]");
    StoreOptions options = SmallStore();
    const auto refused = MessageStore::Open(ctx, sim.runtime(), options);
    ASSERT_FALSE(refused.has_value());
    EXPECT_THAT(refused.error().message(), HasSubstr(note));
    options.accept_data_loss = true;
    OpenStore(ctx, sim.runtime(), options)->Close(ctx).value();
  }
  ExpectWhole(ctx, sim);
}

// STORE-22, STORE-67: the offsets in between are holes, which readers skip.
SIM_TEST(Recovery, FillsGapsOfAQueueWithHoles) {
  WriteLog(sim, {2, 3, 6});
  auto store = OpenStore(ctx, sim.runtime());
  EXPECT_EQ(store->MinOffset("T", 0), QueueOffset{2});
  EXPECT_EQ(store->MaxOffset("T", 0), QueueOffset{7});
  EXPECT_THAT(BodiesOf(ctx, *store, "T", 0, QueueOffset{2}), ElementsAre("2", "3", "6"));
  EXPECT_EQ(store->Put(ctx, TestMessage("T", 0, "next")).value().queue_offset.value, 7);
  ASSERT_TRUE(store->Close(ctx).has_value());
  const std::string units =
      sim.disk().ReadFile("store/consumequeue/T/0/00000000000000000000").value();
  const std::string hole("\0\0\0\0\0\0\0\0\x7f\xff\xff\xff\0\0\0\0\0\0\0\0", 20);
  for (const size_t at : {0U, 1U, 4U, 5U}) EXPECT_EQ(units.substr(20 * at, 20), hole) << at;
}

// STORE-60: one bit in each field of the third record that has to be right.
SIM_TEST(Recovery, EndsTheLogAtTheFirstRecordThatIsNotGood) {
  WriteLog(sim, {0, 1, 2, 3});
  const std::string good = sim.disk().ReadFile(kFirstFile).value();
  const size_t size = 91 + 1 + 1;
  // Total size, magic, body CRC, physical offset, body size, body, size of the topic.
  for (const size_t field : {3U, 4U, 11U, 35U, 87U, 88U, 89U}) {
    SCOPED_TRACE(field);
    sim.EmptyDisk();
    std::string damaged = good;
    damaged[2 * size + field] ^= 1;
    sim.disk().WriteFile(kFirstFile, damaged);
    CrashWithFirstCheckpoint(sim);
    auto store = OpenStore(ctx, sim.runtime());
    EXPECT_THAT(BodiesOf(ctx, *store, "T", 0), ElementsAre("0", "1"));
    EXPECT_EQ(store->MaxCommitLogOffset().value, static_cast<int64_t>(2 * size));
    EXPECT_TRUE(store->Close(ctx).has_value());
    // Nothing of what was behind is left (STORE-63).
    EXPECT_EQ(sim.disk().ReadFile(kFirstFile)->substr(2 * size),
              std::string(4096 - 2 * size, '\0'));
  }
}

// STORE-23: units that could not be written back are tried again.
SIM_TEST(Recovery, KeepsUnitsThatCouldNotBeWrittenBack) {
  auto store = OpenStore(ctx, sim.runtime(), SmallStore(FlushMode::kSyncFlush));
  store->Put(ctx, TestMessage("T", 0, "x")).value();
  sim.disk().SetReadOnly(true);
  ASSERT_TRUE(ctx.SleepFor(seconds(5)).has_value());
  EXPECT_THAT(BodiesOf(ctx, *store, "T", 0), ElementsAre("x"));
  sim.disk().SetReadOnly(false);
  ASSERT_TRUE(ctx.SleepFor(seconds(5)).has_value());
  EXPECT_EQ(sim.disk().ReadFile("store/consumequeue/T/0/00000000000000000000")->substr(8, 4),
            std::string("\0\0\0\x5d", 4));
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// --- snapshot of the queues ---

StoreOptions WithSnapshot() {
  StoreOptions options = SmallStore();
  options.queue_snapshot_from = 1;
  return options;
}

// STORE-70.
SIM_TEST(Recovery, TakesTheQueuesFromASnapshotAfterACleanExit) {
  for (int round = 0; round < 3; ++round) {
    auto store = OpenStore(ctx, sim.runtime(), WithSnapshot());
    EXPECT_EQ(store->Stats().queue_count, round == 0 ? 0 : 3);
    for (int i = 0; i < 30; ++i) {
      store->Put(ctx, TestMessage("T", i % 3, fmt::format("{}", 30 * round + i))).value();
    }
    const auto bodies = BodiesOf(ctx, *store, "T", 2);
    ASSERT_THAT(bodies, SizeIs(static_cast<size_t>(10 * (round + 1))));
    EXPECT_EQ(bodies[5], "17");
    ASSERT_TRUE(store->Close(ctx).has_value());
    EXPECT_TRUE(sim.disk().HasFile("store/queuesnapshot"));
  }
}

// STORE-70.
SIM_TEST(Recovery, DoesNotBelieveADamagedOrAnOldSnapshot) {
  FillStore(ctx, sim);
  ASSERT_TRUE(OpenStore(ctx, sim.runtime(), WithSnapshot())->Close(ctx).has_value());
  const std::string old = sim.disk().ReadFile("store/queuesnapshot").value();
  auto store = OpenStore(ctx, sim.runtime(), WithSnapshot());
  store->Put(ctx, TestMessage("T", 0, "50")).value();
  ASSERT_TRUE(store->Close(ctx).has_value());
  std::string damaged = sim.disk().ReadFile("store/queuesnapshot").value();
  damaged[30] ^= 1;
  for (const std::string& bytes : {old, damaged, std::string(), std::string(100, 'x')}) {
    sim.disk().WriteFile("store/queuesnapshot", bytes);
    store = OpenStore(ctx, sim.runtime(), WithSnapshot());
    EXPECT_EQ(store->MaxOffset("T", 0), QueueOffset{51});
    EXPECT_EQ(BodiesOf(ctx, *store, "T", 0).back(), "50");
    ASSERT_TRUE(store->Close(ctx).has_value());
  }
}

// STORE-70: all its sums are right.
SIM_TEST(Recovery, DoesNotBelieveASnapshotWithADamagedName) {
  auto store = OpenStore(ctx, sim.runtime(), WithSnapshot());
  for (const char* topic : {"older", "T"}) store->Put(ctx, TestMessage(topic, 0, "x")).value();
  ASSERT_TRUE(store->Close(ctx).has_value());
  std::string snapshot = sim.disk().ReadFile("store/queuesnapshot").value();
  snapshot[snapshot.find("older")] ^= 1;
  sim.disk().WriteFile("store/queuesnapshot", snapshot);
  store = OpenStore(ctx, sim.runtime(), WithSnapshot());
  EXPECT_THAT(store->Topics(), ElementsAre("T", "older"));
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-70.
SIM_TEST(Recovery, LooksAtTheFilesOnceASnapshotHasProvedWrong) {
  FillStore(ctx, sim);
  ASSERT_TRUE(OpenStore(ctx, sim.runtime(), WithSnapshot())->Close(ctx).has_value());
  ASSERT_TRUE(sim.disk().RemoveFile("store/consumequeue/T/0/00000000000000000320").has_value());
  auto store = OpenStore(ctx, sim.runtime(), WithSnapshot());
  EXPECT_TRUE(store->Get(ctx, {.topic = "T", .from = {20}}).has_value());
  ASSERT_TRUE(store->Close(ctx).has_value());
  EXPECT_FALSE(sim.disk().HasFile("store/queuesnapshot"));
  ExpectWhole(ctx, sim);
}

// STORE-70: nor of the next one.
SIM_TEST(Recovery, HasNoSnapshotOfATopicThatIsBeingDeleted) {
  StoreOptions options = SmallStore();
  options.queue_snapshot_from = 1;
  auto store = OpenStore(ctx, sim.runtime(), options);
  for (const auto* topic : {"A", "B", "C"}) store->Put(ctx, TestMessage(topic, 0, "x")).value();
  ASSERT_TRUE(store->Close(ctx).has_value());
  store = OpenStore(ctx, sim.runtime(), options);
  bool had_snapshot = false;
  for (const auto* topic : {"A", "B"}) {
    had_snapshot = true;
    sim.disk().WatchRemovals(fmt::format("store/consumequeue/{}/0", topic), [&](std::string_view) {
      had_snapshot = sim.disk().HasFile("store/queuesnapshot");
    });
    ASSERT_TRUE(store->DeleteTopic(ctx, topic).has_value());
    EXPECT_FALSE(had_snapshot);
    EXPECT_EQ(store->MaxOffset(topic, 0), std::nullopt);
    EXPECT_TRUE(sim.disk().HasFile("store/queuesnapshot"));
  }
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-70: in front of what comes there would be nothing but zeros, which count as units.
SIM_TEST(Recovery, WritesNoUnitsBehindOthersThatAreGone) {
  FillStore(ctx, sim);
  ASSERT_TRUE(OpenStore(ctx, sim.runtime(), WithSnapshot())->Close(ctx).has_value());
  ASSERT_TRUE(sim.disk().RemoveFile("store/consumequeue/T/0/00000000000000000960").has_value());
  auto store = OpenStore(ctx, sim.runtime(), WithSnapshot());
  EXPECT_EQ(store->Put(ctx, TestMessage("T", 0, "next")).value().queue_offset.value, 50);
  ASSERT_TRUE(ctx.SleepFor(minutes(2)).has_value());
  EXPECT_THAT(BodiesOf(ctx, *store, "T", 0, QueueOffset{48}), ElementsAre("96", "98", "next"));
  ASSERT_TRUE(store->Close(ctx).has_value());

  store = OpenStore(ctx, sim.runtime(), WithSnapshot());
  const auto bodies = BodiesOf(ctx, *store, "T", 0);
  ASSERT_THAT(bodies, SizeIs(51));
  EXPECT_EQ(bodies[48], "96");
  EXPECT_EQ(bodies[50], "next");
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-70: `mappedFileSizeConsumeQueue` is another one.
SIM_TEST(Recovery, TheFilesOfQueuesMayGetAnotherSize) {
  FillStore(ctx, sim);
  for (const int32_t units : {16, 40, 10}) {
    StoreOptions options = WithSnapshot();
    options.consume_queue_file_units = units;
    auto store = OpenStore(ctx, sim.runtime(), options);
    EXPECT_THAT(BodiesOf(ctx, *store, "T", 0), SizeIs(50)) << units;
    EXPECT_TRUE(store->Close(ctx).has_value());
  }
}

// STORE-70: also if the start itself needs the file, for the newest unit.
SIM_TEST(Recovery, RebuildsTheQueuesIfASnapshotHasAFileThatIsGone) {
  FillStore(ctx, sim);
  ASSERT_TRUE(OpenStore(ctx, sim.runtime(), WithSnapshot())->Close(ctx).has_value());
  const std::string newest = FilesUnder(sim, "store/consumequeue/T/1/").back();
  const sim::DiskImage image = sim.disk().Image();
  for (const bool empty : {false, true}) {
    sim.disk().Restore(image);
    ASSERT_TRUE(sim.disk().RemoveFile(newest).has_value());
    if (empty) sim.disk().WriteFile(newest, "");
    ExpectWhole(ctx, sim);
  }
}

// STORE-70: after a crash it is that of the last checkpoint, and the log behind it is replayed.
SIM_TEST(Recovery, LooksAtNoFileOfAnIdleQueueAfterACrash) {
  StoreOptions options = SmallStore(FlushMode::kSyncFlush);
  options.queue_snapshot_from = 1;
  auto store = OpenStore(ctx, sim.runtime(), options);
  for (int i = 0; i < 40; ++i) store->Put(ctx, TestMessage("T", i % 2, "x")).value();
  MakeCheckpoint(ctx, *store);
  for (int i = 0; i < 30; ++i) store->Put(ctx, TestMessage("T", 1, "y")).value();
  sim.disk().CutPowerLosingEverythingPending();
  EXPECT_FALSE(store->Close(ctx).has_value());

  const std::string idle = "store/consumequeue/T/0/00000000000000000000";
  const std::string units = sim.disk().ReadFile(idle).value();
  ASSERT_TRUE(sim.disk().RemoveFile(idle).has_value());
  store = OpenStore(ctx, sim.runtime(), options);
  EXPECT_EQ(store->MaxOffset("T", 0), QueueOffset{20});
  EXPECT_FALSE(sim.disk().HasFile(idle));
  sim.disk().WriteFile(idle, units);
  EXPECT_THAT(BodiesOf(ctx, *store, "T", 0), SizeIs(20));
  EXPECT_THAT(BodiesOf(ctx, *store, "T", 1), SizeIs(50));
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-33: else a crash could leave units of messages that the log has lost, in queues that nobody
// looks at.
SIM_TEST(Recovery, FindsNoUnitOfAMessageThatWasNotSynced) {
  StoreOptions options = SmallStore();
  options.flush_interval = seconds(10);
  auto store = OpenStore(ctx, sim.runtime(), options);
  store->Put(ctx, TestMessage("T", 0, "x")).value();
  ASSERT_TRUE(ctx.SleepFor(seconds(5)).has_value());
  EXPECT_THAT(FilesUnder(sim, "store/consumequeue/"), IsEmpty());
  ASSERT_TRUE(ctx.SleepFor(seconds(10)).has_value());
  EXPECT_THAT(FilesUnder(sim, "store/consumequeue/"), SizeIs(1));
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-34.
SIM_TEST(Recovery, FindsTheFilesOfManyQueuesThatWereSyncedAtOnce) {
  std::vector<uint64_t> operations;
  for (const size_t single : {100U, 5U}) {
    sim.EmptyDisk();
    StoreOptions options = SmallStore(FlushMode::kSyncFlush);
    options.max_single_queue_syncs = single;
    auto store = OpenStore(ctx, sim.runtime(), options);
    for (int i = 0; i < 30; ++i) store->Put(ctx, TestMessage("T", i, "x")).value();
    ASSERT_TRUE(ctx.SleepFor(seconds(2)).has_value());  // The units are written back.
    const uint64_t before = sim.disk().operation_count();
    MakeCheckpoint(ctx, *store);
    operations.push_back(sim.disk().operation_count() - before);
    sim.disk().CutPowerLosingEverythingPending();
    EXPECT_FALSE(store->Close(ctx).has_value());
    EXPECT_THAT(FilesUnder(sim, "store/consumequeue/"), SizeIs(30));
  }
  EXPECT_LT(operations[1] + 60, operations[0]);
}

// STORE-65.
SIM_TEST_OPTIONS(Recovery, AQueueFileLostBehindTheCheckpointNeedsNoRebuild, 1,
                 sim::WithWarnings()) {
  const StoreOptions options = SmallStore(FlushMode::kSyncFlush);
  auto store = OpenStore(ctx, sim.runtime(), options);
  store->Put(ctx, TestMessage("T", 0, "x")).value();
  MakeCheckpoint(ctx, *store);
  const std::string checkpoint = sim.disk().ReadFile("store/checkpoint").value();
  int64_t count = 1;
  for (; FilesUnder(sim, "store/consumequeue/").size() < 3; ++count) {
    store->Put(ctx, TestMessage("T", 0, "x")).value();
    MakeCheckpoint(ctx, *store);
  }
  EXPECT_TRUE(store->Close(ctx).has_value());
  sim.disk().WriteFile("store/checkpoint", checkpoint);
  sim.disk().WriteFile("store/abort", "");
  ASSERT_TRUE(sim.disk().RemoveFile(FilesUnder(sim, "store/consumequeue/")[1]).has_value());

  store = OpenStore(ctx, sim.runtime(), options);
  EXPECT_THAT(sim::TheWarnings().lines, Each(testing::Not(HasSubstr("rebuilding"))));
  EXPECT_EQ(store->MaxOffset("T", 0), QueueOffset{count});
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-34: on overlayfs.
SIM_TEST(Recovery, SyncsEachFileWhereASyncOfAllWouldHideErrors) {
  sim.disk().SetHidesErrors(true);
  StoreOptions options = SmallStore(FlushMode::kSyncFlush);
  options.max_single_queue_syncs = 5;
  auto store = OpenStore(ctx, sim.runtime(), options);
  for (int i = 0; i < 30; ++i) store->Put(ctx, TestMessage("T", i, "x")).value();
  ASSERT_TRUE(ctx.SleepFor(seconds(2)).has_value());  // The units are written back.
  MakeCheckpoint(ctx, *store);
  sim.disk().CutPowerLosingEverythingPending();

  EXPECT_FALSE(store->Close(ctx).has_value());
  EXPECT_THAT(FilesUnder(sim, "store/consumequeue/"), SizeIs(30));
}

// STORE-5: a killed process has made a log file whose name is not durable yet.
SIM_TEST(Recovery, KeepsWhatIsAnsweredInAFileThatAKilledProcessMade) {
  for (uint64_t nth = 1; nth < 8; ++nth) {
    SCOPED_TRACE(nth);
    sim::Machine& machine = sim.AddMachine(fmt::format("broker-{}", nth));
    const auto put = [&](std::string_view body) {
      sim::Process& process = sim.Start(machine, "broker", [&](Context& own, auto& runtime) {
        auto store = OpenStore(own, runtime, SmallStore(FlushMode::kSyncFlush));
        if (body == "killed") machine.disk().CrashBefore(nth);
        EXPECT_TRUE(store->Put(own, TestMessage("T", 0, body)).has_value());
        static_cast<void>(own.SleepUntil(kNever));
      });
      ctx.SleepFor(seconds(1)).value();
      sim.Kill(process);
      machine.disk().Thaw();
    };
    put("killed");
    put("answered");
    machine.disk().CutPowerLosingEverythingPending();
    sim::Process& last = sim.Start(machine, "broker", [&](Context& own, auto& runtime) {
      auto store = OpenStore(own, runtime);
      EXPECT_THAT(BodiesOf(own, *store, "T", 0), testing::Contains("answered"));
      EXPECT_TRUE(store->Close(own).has_value());
    });
    ASSERT_TRUE(sim.WaitForEnd(ctx, last).has_value());
  }
}

// --- deleted topics ---

// STORE-27: the log still has their messages.
SIM_TEST(Recovery, LeavesADeletedTopicOutWhenItRebuildsTheQueues) {
  for (const bool made_again : {false, true}) {
    sim.EmptyDisk();
    auto store = OpenStore(ctx, sim.runtime());
    for (const char* topic : {"T", "kept", "T"})
      store->Put(ctx, TestMessage(topic, 0, "old")).value();
    ASSERT_TRUE(store->DeleteTopic(ctx, "T").has_value());
    if (made_again) store->Put(ctx, TestMessage("T", 0, "new")).value();
    ASSERT_TRUE(store->Close(ctx).has_value());
    ASSERT_TRUE(sim.disk().RemoveFile("store/checkpoint").has_value());
    sim.disk().WriteFile("store/abort", "1");
    store = OpenStore(ctx, sim.runtime());
    EXPECT_THAT(BodiesOf(ctx, *store, "kept", 0), ElementsAre("old"));
    EXPECT_EQ(store->MaxOffset("T", 0).has_value(), made_again);
    if (made_again) {
      EXPECT_THAT(BodiesOf(ctx, *store, "T", 0), ElementsAre("new"));
    }
    EXPECT_TRUE(store->Close(ctx).has_value());
  }
}

// STORE-27: the deletion of a topic that fails, at any disk operation, and then a power cut may
// have all queues rebuilt. That must not bring back what was deleted before.
SIM_TEST(Recovery, FindsNoTopicAgainThatWasDeletedBeforeAnotherOne) {
  for (uint64_t nth = 1;; ++nth) {
    SCOPED_TRACE(nth);
    sim.EmptyDisk();
    auto store = OpenStore(ctx, sim.runtime(), SmallStore(FlushMode::kSyncFlush));
    for (const char* topic : {"first", "second", "kept"}) {
      store->Put(ctx, TestMessage(topic, 0, "x")).value();
    }
    ASSERT_TRUE(store->DeleteTopic(ctx, "first").has_value());
    sim.disk().FailNthOperation(nth);
    const bool deleted = store->DeleteTopic(ctx, "second").has_value();
    sim.disk().CutPowerLosingEverythingPending();
    EXPECT_FALSE(store->Close(ctx).has_value());
    store = OpenStore(ctx, sim.runtime());
    EXPECT_THAT(store->Topics(),
                testing::AnyOf(ElementsAre("kept"), ElementsAre("kept", "second")));
    EXPECT_TRUE(!deleted || store->Topics().size() == 1);
    EXPECT_TRUE(store->Close(ctx).has_value());
    if (deleted || testing::Test::HasFailure()) {
      EXPECT_GT(nth, 10);
      break;
    }
  }
}

// STORE-27: a message is on its way while its topic is deleted. It goes with the topic or comes
// after it, and queues that are made anew agree.
SIM_TEST(Recovery, AgreesOnAMessageThatCameWhileItsTopicWasDeleted) {
  for (microseconds delay{0}; delay < milliseconds(2); delay += microseconds(20)) {
    SCOPED_TRACE(delay.count());
    sim.EmptyDisk();
    auto store = OpenStore(ctx, sim.runtime(), SmallStore(FlushMode::kSyncFlush));
    store->Put(ctx, TestMessage("kept", 0, "x")).value();
    runtime::TaskGroup sender(ctx);
    sender.Spawn("sender", [&](Context& own) {
      EXPECT_TRUE(store->Put(own, TestMessage("T", 0, "x")).has_value());
    });
    ASSERT_TRUE(ctx.SleepFor(delay).has_value());
    EXPECT_TRUE(store->DeleteTopic(ctx, "T").has_value());
    sender.Wait();
    const std::vector<std::string> topics = store->Topics();
    EXPECT_TRUE(store->Close(ctx).has_value());
    for (const std::string& file : FilesUnder(sim, "store/consumequeue")) {
      ASSERT_TRUE(sim.disk().RemoveFile(file).has_value());
    }
    store = OpenStore(ctx, sim.runtime());
    EXPECT_EQ(store->Topics(), topics);
    EXPECT_TRUE(store->Close(ctx).has_value());
    if (testing::Test::HasFailure()) break;
  }
}

// STORE-27: messages wait for a place in the log while their topic is deleted. They come after it.
SIM_TEST(Recovery, KeepsWhatWaitedWhileItsTopicWasDeleted) {
  StoreOptions options = SmallStore(FlushMode::kSyncFlush);
  options.max_unsynced_bytes = 1;
  for (microseconds delay{0}; delay < milliseconds(2); delay += microseconds(20)) {
    SCOPED_TRACE(delay.count());
    sim.EmptyDisk();
    auto store = OpenStore(ctx, sim.runtime(), options);
    store->Put(ctx, TestMessage("T", 0, "old")).value();
    runtime::TaskGroup senders(ctx);
    for (int i = 0; i < 8; ++i) {
      senders.Spawn("sender", [&, i](Context& own) {
        ASSERT_TRUE(own.SleepFor(microseconds(100 * i)).has_value());
        EXPECT_TRUE(store->Put(own, TestMessage("T", 0, "x")).has_value());
      });
    }
    ASSERT_TRUE(ctx.SleepFor(delay).has_value());
    EXPECT_TRUE(store->DeleteTopic(ctx, "T").has_value());
    senders.Wait();
    store->Put(ctx, TestMessage("T", 0, "new")).value();
    const std::vector<std::string> bodies = BodiesOf(ctx, *store, "T", 0);
    EXPECT_TRUE(store->Close(ctx).has_value());
    for (const std::string& file : FilesUnder(sim, "store/consumequeue")) {
      ASSERT_TRUE(sim.disk().RemoveFile(file).has_value());
    }
    store = OpenStore(ctx, sim.runtime(), options);
    EXPECT_EQ(BodiesOf(ctx, *store, "T", 0), bodies);
    EXPECT_TRUE(store->Close(ctx).has_value());
    if (testing::Test::HasFailure()) break;
  }
}

// STORE-27.
SIM_TEST(Recovery, BringsBackNoTopicWhoseDeletionFailedAtFirst) {
  auto store = OpenStore(ctx, sim.runtime(), SmallStore(FlushMode::kSyncFlush));
  for (const char* topic : {"T", "kept"}) store->Put(ctx, TestMessage(topic, 0, "x")).value();
  sim.disk().SetQuota(sim.disk().used_bytes());
  EXPECT_FALSE(store->DeleteTopic(ctx, "T").has_value());
  sim.disk().SetQuota(~uint64_t{0});
  EXPECT_TRUE(store->DeleteTopic(ctx, "T").has_value());
  sim.disk().CutPowerLosingEverythingPending();
  EXPECT_FALSE(store->Close(ctx).has_value());
  store = OpenStore(ctx, sim.runtime());
  EXPECT_THAT(store->Topics(), ElementsAre("kept"));
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-24, STORE-27: the topic's next queue must not find the units of the last one.
SIM_TEST(Recovery, FindsNothingOfATopicWhoseDeletionWasCancelled) {
  auto store = OpenStore(ctx, sim.runtime());
  store->Put(ctx, TestMessage("T", 0, "x")).value();
  ASSERT_TRUE(store->Close(ctx).has_value());
  store = OpenStore(ctx, sim.runtime());
  runtime::Cancellation stop;
  Context stopped = ctx.WithCancellation(stop);
  // The deletion is cancelled at its first disk operation, before the note is written.
  struct Canceller final : sim::DiskObserver {
    void BeforeOperation(uint64_t /*nth*/) override { cancellation->Cancel(); }
    void AfterOperation(uint64_t /*nth*/) override {}
    runtime::Cancellation* cancellation = nullptr;
  } canceller;
  canceller.cancellation = &stop;
  sim.disk().Observe(&canceller);
  EXPECT_FALSE(store->DeleteTopic(stopped, "T").has_value());
  sim.disk().Observe(nullptr);
  EXPECT_TRUE(store->Close(ctx).has_value());
  EXPECT_THAT(sim.disk().ListFiles(), testing::Each(testing::Not(testing::HasSubstr("/T/"))));
  EXPECT_THAT(sim.disk().ListFiles(), testing::Contains("store/deletions"));
}

TEST(TopicDeletions, KnowsWhereTheLogWasWhenATopicWasDeleted) {
  TopicDeletions deletions;
  deletions.Add("a", {10});
  deletions.Add("b", {20});
  deletions.Add("a", {30});
  EXPECT_EQ(deletions.Find("a"), CommitLogOffset{30});
  EXPECT_EQ(deletions.Find("c"), std::nullopt);
  deletions.Keep({20}, {25});  // Behind 25 the log will have other messages than it had.
  EXPECT_EQ(deletions.Find("a"), CommitLogOffset{25});
  EXPECT_EQ(deletions.Find("b"), std::nullopt);
}

TEST(TopicDeletions, RoundTripsAndRefusesWhatIsNone) {
  const TopicDeletions::Positions positions = {{"a \"topic\"", {CommitLogOffset{0}}},
                                               {"b", {CommitLogOffset{9}, CommitLogOffset{4096}}}};
  EXPECT_THAT(EncodeTopicDeletions(positions),
              testing::EndsWith(R"(4096},{"topic":"b","before":9}]})"));
  EXPECT_EQ(DecodeTopicDeletions(EncodeTopicDeletions(positions)).value(), positions);
  for (const auto* text : {"", "{}", "[]", R"({"topics":[{"topic":"a"}]})",
                           R"({"topics":[{"topic":"a","before":-1}]})"}) {
    EXPECT_FALSE(DecodeTopicDeletions(text).has_value()) << text;
  }
}

// --- lost sectors ---

Result<wire::StoredMessage> Decoded(Slice record) {
  return wire::DecodeStoredMessage(record);
}

std::string EncodedMessage(std::string_view properties) {
  const wire::MessageToStore message{
      .topic = "T", .body = AsBytes("body"), .properties = properties};
  std::string record(wire::StoredMessageSize(message), '\0');
  wire::EncodeStoredMessage(message, std::as_writable_bytes(std::span(record)));
  return record;
}

// STORE-62.
TEST(LostSector, IsFoundInThePropertiesWhereverTheRecordLies) {
  const std::string whole = EncodedMessage(std::string(1500, 'p'));
  for (int64_t at = 0; at < 1024; at += 7) {
    EXPECT_FALSE(HasLostSector(Decoded(AsBytes(whole)).value(), AsBytes(whole), at));
    for (int64_t sector = 512 - at % 512; sector < static_cast<int64_t>(whole.size());
         sector += 512) {
      std::string torn = whole;
      const size_t size = std::min<size_t>(512, whole.size() - static_cast<size_t>(sector));
      torn.replace(static_cast<size_t>(sector), size, size, '\0');
      const auto decoded = Decoded(AsBytes(torn));
      if (!decoded.has_value()) continue;
      EXPECT_TRUE(HasLostSector(*decoded, AsBytes(torn), at)) << at << " " << sector;
    }
  }
}

// Seed 30000692: the disk kept a sector as a short write had left it, and the next one as it
// became.
TEST(LostSector, IsFoundWhereOnlyItsEndIsMissing) {
  const std::string whole = EncodedMessage(std::string(100, 'p'));
  const size_t cut = whole.size() - 50;
  for (size_t sector_end = cut + 1; sector_end < whole.size() + 8; ++sector_end) {
    std::string torn = whole;
    const size_t size = std::min(sector_end, whole.size()) - cut;
    torn.replace(cut, size, size, '\0');
    const auto at = static_cast<int64_t>(512 - sector_end);
    EXPECT_TRUE(HasLostSector(Decoded(AsBytes(torn)).value(), AsBytes(torn), at)) << sector_end;
  }
}

TEST(LostSector, IsNoSizeFieldWhoseBytesAreZeros) {
  const std::string record = EncodedMessage("");  // Ends with the properties' size, 0.
  for (int64_t at = 0; at < 512; ++at) {
    EXPECT_FALSE(HasLostSector(Decoded(AsBytes(record)).value(), AsBytes(record), at));
  }
}

TEST(LostSector, IsFoundByTheSealOfTheProperties) {
  const wire::MessageToStore message{
      .topic = "T", .properties = "key\x01value\x02", .append_property_crc = true};
  std::string record(wire::StoredMessageSize(message), '\0');
  const auto bytes = std::as_writable_bytes(std::span(record));
  wire::EncodeStoredMessage(message, bytes);
  wire::SealPropertyCrc(bytes);
  EXPECT_FALSE(HasLostSector(Decoded(bytes).value(), bytes, 0));
  record[record.find("value")] = 'x';
  EXPECT_TRUE(HasLostSector(Decoded(bytes).value(), bytes, 0));
}

// Two messages as another broker writes them, the first with `properties`; without a checkpoint.
void WriteTwoMessages(sim::Simulation& sim, std::string_view topic, std::string_view properties,
                      size_t size_of_second) {
  std::string file;
  for (const std::string_view last : {properties, std::string_view()}) {
    const wire::MessageToStore message{.topic = topic,
                                       .properties = last,
                                       .body_crc = wire::MessageBodyCrc({}),
                                       .queue_offset = {file.empty() ? 0 : 1},
                                       .physical_offset = {static_cast<int64_t>(file.size())},
                                       .store_time = WallTime{1'700'000'000'000}};
    std::string record(wire::StoredMessageSize(message), '\0');
    wire::EncodeStoredMessage(message, std::as_writable_bytes(std::span(record)));
    file += record;
  }
  const size_t second = wire::StoredMessageSize({.topic = topic});
  file.resize(file.size() - second + std::min(second, size_of_second));
  file.resize(4096, '\0');
  sim.disk().WriteFile(kFirstFile, file);
}

// STORE-87: the second message has no properties, so that a cut of its topic changes no size.
SIM_TEST(Recovery, DoesNotBelieveAMessageThatWasWrittenInPart) {
  const size_t whole = wire::StoredMessageSize({.topic = "topic"});
  for (size_t size = 0; size <= whole; ++size) {
    SCOPED_TRACE(size);
    sim.EmptyDisk();
    WriteTwoMessages(sim, "topic", "", size);
    sim.disk().WriteFile("store/abort", "1");
    auto store = OpenStore(ctx, sim.runtime());
    // The last bytes are the properties' size, 0.
    const size_t messages = size + 2 >= whole ? 2 : 1;
    EXPECT_EQ(store->MaxCommitLogOffset().value, static_cast<int64_t>(messages * whole));
    EXPECT_EQ(store->MaxOffset("topic", 0), QueueOffset{static_cast<int64_t>(messages)});
    EXPECT_TRUE(store->Close(ctx).has_value());
  }
}

// STORE-87: a client of Java's broker may send them, and nobody seals them there.
SIM_TEST(Recovery, KeepsMessagesOfOthersWhosePropertiesEndWithAZero) {
  const std::string properties(
      "a\x01"
      "b\0",
      4);
  for (const bool aborted : {false, true}) {
    sim.EmptyDisk();
    WriteTwoMessages(sim, "topic", properties, 1000);
    if (aborted) sim.disk().WriteFile("store/abort", "1");
    auto store = OpenStore(ctx, sim.runtime());
    EXPECT_EQ(store->MaxOffset("topic", 0), QueueOffset{2});
    EXPECT_TRUE(store->Close(ctx).has_value());
    // The last one, after a clean stop.
    sim.EmptyDisk();
    WriteTwoMessages(sim, "topic", properties, 0);
    if (aborted) sim.disk().WriteFile("store/abort", "1");
    store = OpenStore(ctx, sim.runtime());
    EXPECT_EQ(store->MaxOffset("topic", 0).value_or(QueueOffset{0}), QueueOffset{aborted ? 0 : 1});
    EXPECT_TRUE(store->Close(ctx).has_value());
  }
}

// STORE-62: in front of the start of the scan, as a disk leaves it that has not synced what it
// said.
SIM_TEST(Recovery, RebuildsNoUnitOfAMessageWithALostSector) {
  StoreOptions options = SmallStore();
  options.commit_log_file_size = 64 << 10;
  auto store = OpenStore(ctx, sim.runtime(), options);
  std::vector<int64_t> at;
  for (const char* body : {"a", "b", "c"}) {
    MessageToStore message = KeyedMessage("T", 0, body, std::string(1200, 'k'));
    at.push_back(store->Put(ctx, std::move(message)).value().offset.value);
  }
  ASSERT_TRUE(store->Close(ctx).has_value());
  std::string log = sim.disk().ReadFile(kFirstFile).value();
  const auto sector = static_cast<size_t>((at[1] + 200) / 512 * 512 + 512);
  ASSERT_LT(static_cast<int64_t>(sector) + 512, at[2]);
  log.replace(sector, 512, 512, '\0');
  sim.disk().WriteFile(kFirstFile, log);
  for (const std::string& file : FilesUnder(sim, "store/consumequeue/")) {
    ASSERT_TRUE(sim.disk().RemoveFile(file).has_value());
  }
  store = OpenStore(ctx, sim.runtime(), options);
  EXPECT_THAT(BodiesOf(ctx, *store, "T", 0), ElementsAre("a", "c"));
  EXPECT_EQ(store->Stats().damaged_range_count, 1);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-62: nobody seals them there.
SIM_TEST(Recovery, KeepsMessagesOfJavaWithAWholeSectorOfZeros) {
  const std::string properties = "a\x01" + std::string(1200, '\0');
  for (const bool aborted : {false, true}) {
    sim.EmptyDisk();
    WriteTwoMessages(sim, "topic", properties, 1000);
    sim.disk().WriteFile("store/checkpoint",
                         EncodeCheckpoint({.physic_time = WallTime{1'700'000'000'000},
                                           .logics_time = {},
                                           .index_time = {},
                                           .positions = {}}));
    if (aborted) sim.disk().WriteFile("store/abort", "1");
    auto store = OpenStore(ctx, sim.runtime());
    EXPECT_EQ(store->MaxOffset("topic", 0), QueueOffset{2});
    EXPECT_TRUE(store->Close(ctx).has_value());
  }
}

// STORE-97: where we had noted damage, Java has cut the log and written on.
SIM_TEST(Recovery, ForgetsDamageThatJavaHasWrittenOver) {
  auto store = OpenStore(ctx, sim.runtime());
  std::vector<int64_t> at;
  for (const char* body : {"a", "b", "c", "d"}) {
    at.push_back(store->Put(ctx, TestMessage("T", 0, body)).value().offset.value);
  }
  ASSERT_TRUE(store->Close(ctx).has_value());
  WriteCheckpointAsJava(sim);
  sim.disk().WriteFile("store/abort", "1");
  sim.disk().WriteFile("store/damage",
                       EncodeLogDamage({{.from = {at[1]}, .to = {at[2] + 50}, .reason = "x"}}));
  store = OpenStore(ctx, sim.runtime());
  EXPECT_THAT(BodiesOf(ctx, *store, "T", 0), ElementsAre("a", "b", "c", "d"));
  EXPECT_EQ(store->Stats().damaged_range_count, 0);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-97: Java dispatches the messages of a topic again that we have deleted, so that its new
// ones come behind them.
SIM_TEST(Recovery, KeepsWhatJavaHasStoredInADeletedTopic) {
  auto store = OpenStore(ctx, sim.runtime());
  for (const char* body : {"old", "older"}) store->Put(ctx, TestMessage("T", 0, body)).value();
  const CommitLogOffset end = store->MaxCommitLogOffset();
  store->Put(ctx, TestMessage("T", 0, "new")).value();
  ASSERT_TRUE(store->Close(ctx).has_value());
  WriteCheckpointAsJava(sim);
  sim.disk().WriteFile("store/abort", "1");
  sim.disk().WriteFile("store/deletions", EncodeTopicDeletions({{"T", {end}}}));
  for (const std::string& file : FilesUnder(sim, "store/consumequeue/")) {
    ASSERT_TRUE(sim.disk().RemoveFile(file).has_value());
  }
  store = OpenStore(ctx, sim.runtime());
  EXPECT_EQ(store->MinOffset("T", 0), QueueOffset{2});
  EXPECT_THAT(BodiesOf(ctx, *store, "T", 0), ElementsAre("new"));
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-98: a Java broker was started on the same store.
SIM_TEST(Recovery, FindsAllMessagesAlthoughAFileMadeAheadWasRemoved) {
  auto store = OpenStore(ctx, sim.runtime(), SmallStore(FlushMode::kSyncFlush));
  const std::string next = "store/commitlog/00000000000000004096";
  int count = 0;
  for (; !sim.disk().ReadFile(next).has_value(); ++count) {
    store->Put(ctx, TestMessage("T", 0, "x")).value();
    ASSERT_TRUE(ctx.SleepFor(milliseconds(10)).has_value());
  }
  ASSERT_LT(store->MaxCommitLogOffset().value, 4096);
  ASSERT_TRUE(sim.disk().RemoveFile(next).has_value());
  for (int i = 0; i < 20; ++i, ++count) store->Put(ctx, TestMessage("T", 0, "x")).value();
  ASSERT_TRUE(store->Close(ctx).has_value());
  store = OpenStore(ctx, sim.runtime());
  EXPECT_EQ(store->MaxOffset("T", 0), QueueOffset{count});
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// A client may send zeros: such a message gets a checksum of its own.
// STORE-7, STORE-62.
SIM_TEST(Recovery, KeepsMessagesWhosePropertiesHoldZeros) {
  {
    auto store = OpenStore(ctx, sim.runtime());
    for (int i = 0; i < 3; ++i) {
      MessageToStore message = TestMessage("T", 0, fmt::format("{}", i));
      message.properties = "a\x01" + std::string(1500, '\0') + "\x02";
      store->Put(ctx, std::move(message)).value();
    }
    ASSERT_TRUE(store->Close(ctx).has_value());
  }
  sim.disk().WriteFile("store/abort", "1");
  ASSERT_TRUE(sim.disk().RemoveFile("store/checkpoint").has_value());
  auto store = OpenStore(ctx, sim.runtime());
  EXPECT_THAT(BodiesOf(ctx, *store, "T", 0), ElementsAre("0", "1", "2"));
  EXPECT_TRUE(store->Close(ctx).has_value());
}

constexpr std::string_view kUnits = "store/consumequeue/T/0/00000000000000000000";

// STORE-60.
SIM_TEST(Recovery, FindsWhatLiesBehindAMessageWithLongProperties) {
  StoreOptions options = SmallStore();
  options.commit_log_file_size = 1 << 20;
  auto store = OpenStore(ctx, sim.runtime(), options);
  MessageToStore message = TestMessage("T", 0, "1");
  wire::AppendProperty(message.properties, "long", std::string(32'750, 'x'));
  store->Put(ctx, std::move(message)).value();
  store->Put(ctx, TestMessage("T", 0, "2")).value();
  ASSERT_TRUE(store->Close(ctx).has_value());
  sim.disk().WriteFile("store/abort", "1");
  ASSERT_TRUE(sim.disk().RemoveFile("store/checkpoint").has_value());
  store = OpenStore(ctx, sim.runtime(), options);
  EXPECT_THAT(BodiesOf(ctx, *store, "T", 0), ElementsAre("1", "2"));
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-65: a rebuild would put the tags code right that is wrong here.
SIM_TEST(Recovery, FindsTheEndOfALargeQueueFileWithoutARebuild) {
  StoreOptions options = SmallStore();
  options.consume_queue_file_units = 3000;
  auto store = OpenStore(ctx, sim.runtime(), options);
  for (int i = 0; i < 500; ++i) store->Put(ctx, TaggedMessage("T", 0, "x", "red")).value();
  ASSERT_TRUE(store->Close(ctx).has_value());
  std::string units = sim.disk().ReadFile(kUnits).value();
  units.replace(12, 8, std::string("\x80\0\0\0\0\0\0\0", 8));
  sim.disk().WriteFile(kUnits, units);
  DropChecksums(sim.disk());
  store = OpenStore(ctx, sim.runtime(), options);
  ASSERT_TRUE(store->Close(ctx).has_value());
  EXPECT_TRUE(sim.disk().ReadFile(kUnits).value() == units);
}

// STORE-67.
SIM_TEST(Recovery, PutsAnyNumberOfHolesInFrontOfARebuiltQueue) {
  StoreOptions options = SmallStore();
  options.commit_log_file_size = 64 << 10;
  options.consume_queue_file_units = 3000;
  auto store = OpenStore(ctx, sim.runtime(), options);
  for (int i = 0; i < 2000; ++i) store->Put(ctx, TestMessage("T", 0, fmt::to_string(i))).value();
  ASSERT_TRUE(store->Close(ctx).has_value());
  const std::string_view begin = "store/commitlog/00000000000000131072";
  for (const std::string& file : sim.disk().ListFiles()) {
    if (file.starts_with("store/commitlog/") && file >= begin) continue;
    ASSERT_TRUE(sim.disk().RemoveFile(file).has_value());
  }
  store = OpenStore(ctx, sim.runtime(), options);
  const auto min = static_cast<size_t>(store->MinOffset("T", 0)->value);
  ASSERT_GT(min, 1100U);
  ASSERT_TRUE(store->Close(ctx).has_value());
  const std::string units = sim.disk().ReadFile(kUnits).value();
  for (size_t at = 0; at < min; ++at) {
    ASSERT_EQ(units.substr(20 * at, 20), units.substr(0, 20)) << at;
  }
}

SIM_TEST(Recovery, FindsTheLogInAnotherPlace) {
  StoreOptions options = SmallStore();
  options.commit_log_path = "log";
  for (int64_t run = 0; run < 2; ++run) {
    auto store = OpenStore(ctx, sim.runtime(), options);
    EXPECT_EQ(store->Put(ctx, TestMessage("T", 0, "x")).value().queue_offset.value, run);
    ASSERT_TRUE(store->Close(ctx).has_value());
  }
  EXPECT_TRUE(sim.disk().HasFile("log/00000000000000000000"));
  EXPECT_THAT(FilesUnder(sim, "store/commitlog/"), IsEmpty());
}

// STORE-51, STORE-52: the one that was due meanwhile had to wait.
SIM_TEST(Recovery, FindsNoCheckpointBehindThatOfACleanExit) {
  StoreOptions options = SmallStore();
  options.index_enabled = false;
  options.checkpoint_interval = milliseconds(0);
  for (milliseconds delay{900}; delay <= milliseconds(1000); delay += milliseconds(5)) {
    SCOPED_TRACE(delay.count());
    sim.EmptyDisk();
    auto store = OpenStore(ctx, sim.runtime(), options);
    store->Put(ctx, TestMessage("T", 0, "x")).value();
    ASSERT_TRUE(ctx.SleepFor(delay).has_value());
    sim.disk().SetThrottle(/*operations_per_second=*/100, 0);
    ASSERT_TRUE(store->Close(ctx).has_value());
    sim.disk().SetThrottle(0, 0);
    const std::string page = sim.disk().ReadFile("store/checkpoint").value();
    ASSERT_TRUE(DecodeCheckpoint(AsBytes(page))->positions->clean_exit);
  }
}

// Each by itself would take an operation.
SIM_TEST(Recovery, WritesTheUnitsOfALongLogTogether) {
  StoreOptions options = SmallStore();
  options.commit_log_file_size = 32 << 20;
  options.max_message_size = 14 << 20;
  options.consume_queue_file_units = 3000;
  auto store = OpenStore(ctx, sim.runtime(), options);
  const std::string large(14 << 20, 'x');
  for (int i = 0; i < 5; ++i) store->Put(ctx, TestMessage("T", 0, large)).value();
  for (int i = 0; i < 1000; ++i) store->Put(ctx, TestMessage("T", 0, "x")).value();
  ASSERT_TRUE(store->Close(ctx).has_value());
  for (const std::string& file : sim.disk().ListFiles()) {
    if (file.starts_with("store/commitlog/")) continue;
    ASSERT_TRUE(sim.disk().RemoveFile(file).has_value());
  }
  const uint64_t before = sim.disk().operation_count();
  store = OpenStore(ctx, sim.runtime(), options);
  EXPECT_LT(sim.disk().operation_count() - before, 700U);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

SIM_TEST(Recovery, ACheckpointComesEarlyWhenMuchWasWritten) {
  StoreOptions options = SmallStore();
  options.checkpoint_bytes = 2000;
  auto store = OpenStore(ctx, sim.runtime(), options);
  for (int i = 0; i < 50; ++i) {
    store->Put(ctx, TestMessage("T", 0, std::string(100, 'x'))).value();
  }
  ASSERT_TRUE(ctx.SleepFor(seconds(5)).has_value());
  const auto page = DecodeCheckpoint(AsBytes(sim.disk().ReadFile("store/checkpoint").value()));
  EXPECT_GT(page->positions->queues_durable, CommitLogOffset{2000});
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-5.
SIM_TEST(Recovery, TakesTheSpaceOfTheLastLogFileAgain) {
  StoreOptions options = SmallStore();
  options.commit_log_file_size = 1 << 20;
  auto store = OpenStore(ctx, sim.runtime(), options);
  store->Put(ctx, TestMessage("T", 0, "x")).value();
  ASSERT_TRUE(store->Close(ctx).has_value());
  const uint64_t used = sim.disk().used_bytes();
  sim.disk().WriteFile("store/abort", "1");
  store = OpenStore(ctx, sim.runtime(), options);
  EXPECT_GE(sim.disk().used_bytes(), used);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-65, seed 3598199086148. Entry 102 lies across two sectors, and was written after the
// checkpoint. The power cut has kept only the second sector, so the entry points to offset 0.
SIM_TEST_OPTIONS(Recovery, ATornQueueEntryBehindTheCheckpointCausesNoRebuild, 1,
                 sim::WithWarnings()) {
  StoreOptions options = SmallStore();
  options.consume_queue_file_units = 400;
  auto store = OpenStore(ctx, sim.runtime(), options);
  for (int i = 0; i < 102; ++i) store->Put(ctx, TestMessage("T", 0, "m")).value();
  store->Close(ctx).value();
  std::string size;
  AppendBigEndian(size, int32_t{100});
  sim.disk().Corrupt("store/consumequeue/T/0/00000000000000000000", 2048, AsBytes(size)).value();
  sim.disk().WriteFile("store/abort", "1");

  store = OpenStore(ctx, sim.runtime(), options);
  EXPECT_THAT(sim::TheWarnings().lines, IsEmpty());
  EXPECT_THAT(BodiesOf(ctx, *store, "T", 0), SizeIs(102));
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// Indexes messages at 0, 100, 200 and so on, in files of three. Then two starts recover from the
// same checkpoint, because a crash has ended the first. Returns how far the log is still indexed.
int64_t IndexedAfterTwoStarts(Context& ctx, sim::Simulation& sim, int64_t messages,
                              CommitLogOffset log_end) {
  runtime::Runtime& runtime = sim.runtime();
  ChecksumFiles checksum_files(runtime.files(), runtime.log(), "checksums");
  const auto open = [&](std::string_view saved) {
    return IndexService::Open(ctx, runtime.files(), runtime.clock(), runtime.log(), checksum_files,
                              {.path = "index", .file = {.slot_count = 4, .entry_count = 4}},
                              AsBytes(saved))
        .value();
  };
  auto index = open("");
  IndexService::Keys keys{.keys = {}, .begin = {0}, .end = {100 * messages}};
  for (int64_t i = 0; i < messages; ++i) {
    keys.keys.push_back({.hash = 1, .offset = {100 * i}, .stored_at = {1}});
  }
  index->Put(ctx, keys).value();
  const IndexService::Durable durable = index->Flush(ctx, {0}).value();
  Checkpoint::Positions positions;
  positions.indexed = durable.indexed;
  positions.index_last = durable.last;
  positions.index_file_count = durable.file_count;
  for (int start = 0; start < 2; ++start) {
    index = open(durable.checksums);
    index->Recover(ctx, {0}, log_end, positions).value();
  }
  return index->indexed().value;
}

// STORE-47, seed 8000758. The third file has one message, which the first start takes back.
SIM_TEST(Recovery, AnInterruptedStartThatEmptiedTheNewestIndexFileKeepsTheOthers) {
  EXPECT_EQ(IndexedAfterTwoStarts(ctx, sim, 7, {700}), 500);
}

// STORE-47. The index was ahead of the synced log.
SIM_TEST(Recovery, AnInterruptedStartThatRemovedIndexFilesBehindTheLogKeepsTheOthers) {
  EXPECT_EQ(IndexedAfterTwoStarts(ctx, sim, 11, {600}), 500);
}

}  // namespace
}  // namespace rmq::store
