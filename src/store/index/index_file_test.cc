#include "store/index/index_file.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "sim/sim_test.h"
#include "store/index/index_service.h"
#include "wire/java_hash.h"

namespace rmq::store {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using testing::IsSubsetOf;

CommitLogOffset At(int64_t offset) {
  return CommitLogOffset{offset};
}
constexpr WallTime kNoon{1'700'000'000'000};
constexpr CommitLogOffset kLogEnd{1'000'000};

std::unique_ptr<runtime::File> OpenFile(Context& ctx, sim::Simulation& sim) {
  auto directory = sim.files().OpenDirectory(ctx, "index", /*create=*/true).value();
  auto file = directory->Open(ctx, "1", runtime::OpenMode::kCreate).value();
  EXPECT_TRUE(directory->Sync(ctx).has_value());
  return file;
}

std::unique_ptr<IndexFile> Make(Context& ctx, sim::Simulation& sim, uint32_t slots,
                                uint32_t entries = 100) {
  auto index = IndexFile::Create(ctx, "1", OpenFile(ctx, sim),
                                 {.slot_count = slots, .entry_count = entries}, nullptr)
                   .value();
  EXPECT_TRUE(index->Sync(ctx).has_value());
  return index;
}

std::unique_ptr<IndexFile> OpenAgain(Context& ctx, sim::Simulation& sim, uint32_t slots,
                                     uint32_t entries = 100) {
  return IndexFile::Open(ctx, "1", OpenFile(ctx, sim),
                         {.slot_count = slots, .entry_count = entries})
      .value();
}

Result<std::unique_ptr<IndexService>> OpenService(Context& ctx, sim::Simulation& sim,
                                                  ChecksumFiles& checksums,
                                                  const runtime::Clock& clock,
                                                  IndexService::Options options) {
  return IndexService::Open(ctx, sim.files(), clock, sim.runtime().log(), checksums,
                            std::move(options));
}

Result<void> Put(Context& ctx, IndexFile& index, std::string_view key, int64_t offset,
                 WallTime at = kNoon) {
  return index.Put(ctx, wire::IndexKeyHash(key), At(offset), at);
}

std::vector<CommitLogOffset> Find(Context& ctx, IndexFile& index, std::string_view key,
                                  size_t limit = 32, WallTime begin = {0},
                                  WallTime end = {INT64_MAX}) {
  std::vector<CommitLogOffset> found;
  EXPECT_TRUE(index.Find(ctx, wire::IndexKeyHash(key), begin, end, limit, found).has_value());
  return found;
}

SIM_TEST(IndexFile, LetsOthersRunDuringALongSearch) {
  auto index = Make(ctx, sim, /*slots=*/2, /*entries=*/5000);
  for (int64_t i = 1; i <= 3000; ++i) ASSERT_TRUE(Put(ctx, *index, "order", i).has_value());
  bool others_ran = false;
  runtime::Gate gate;
  ctx.executor().Spawn(gate, "other", [&](Context&) { others_ran = true; });
  EXPECT_THAT(Find(ctx, *index, "order", 32, WallTime{0}, WallTime{1}), IsEmpty());
  EXPECT_TRUE(others_ran);
  gate.Close(ctx);
}

// STORE-40.
SIM_TEST(IndexFile, FindsTheNewestMessageFirst) {
  auto index = Make(ctx, sim, /*slots=*/2);  // order-7 and order-9 share a chain.
  Put(ctx, *index, "order-7", 100).value();
  Put(ctx, *index, "order-9", 200).value();
  Put(ctx, *index, "order-7", 300).value();

  for (const bool on_disk : {false, true}) {
    EXPECT_THAT(Find(ctx, *index, "order-7"), ElementsAre(At(300), At(100)));
    EXPECT_THAT(Find(ctx, *index, "order-7", 1), ElementsAre(At(300)));
    EXPECT_THAT(Find(ctx, *index, "order-8"), IsEmpty());
    if (on_disk) break;
    ASSERT_TRUE(index->Flush(ctx).has_value());
    index = OpenAgain(ctx, sim, 2);
  }
}

// STORE-42, STORE-44.
SIM_TEST(IndexFile, KnowsTimesToTheSecond) {
  auto index = Make(ctx, sim, 2);
  Put(ctx, *index, "k", 100, kNoon).value();
  Put(ctx, *index, "k", 200, WallTime{kNoon.ms + 5300}).value();
  Put(ctx, *index, "k", 300, WallTime{kNoon.ms - 60'000}).value();  // The clock was set back.
  EXPECT_THAT(Find(ctx, *index, "k", 32, WallTime{kNoon.ms + 5200}), ElementsAre(At(200)));
  EXPECT_THAT(Find(ctx, *index, "k", 32, WallTime{0}, WallTime{kNoon.ms + 900}),
              ElementsAre(At(300), At(100)));
  EXPECT_TRUE(index->Overlaps(WallTime{kNoon.ms - 60'000}, WallTime{kNoon.ms - 60'000}));
  EXPECT_FALSE(index->Overlaps(WallTime{kNoon.ms + 10'000}, WallTime{kNoon.ms + 20'000}));
}

// STORE-43.
SIM_TEST(IndexFile, IsFullOneBeforeItsNumberOfEntries) {
  auto index = Make(ctx, sim, 2, /*entries=*/4);
  for (int i = 1; i <= 3; ++i) {
    EXPECT_FALSE(index->full());
    Put(ctx, *index, "k", i).value();
  }
  EXPECT_TRUE(index->full());
}

SIM_TEST(IndexFile, GoesOnAfterItsPagesWereDropped) {
  auto index = Make(ctx, sim, 5000);
  for (int i = 1; i <= 50; ++i) {
    Put(ctx, *index, "a", 2 * i).value();
    Put(ctx, *index, "b", 2 * i + 1).value();
    ASSERT_TRUE(index->Flush(ctx).has_value());
    index->DropPages();
    if (i == 49) break;  // 98 entries
  }
  EXPECT_THAT(Find(ctx, *index, "a", 2), ElementsAre(At(98), At(96)));
  EXPECT_EQ(Find(ctx, *index, "b", 100).size(), 49);
}

// Fails the first disk operation, then the second, and so on until the flush gets through.
// STORE-45.
SIM_TEST(IndexFile, ReportsTheFailureOfEachDiskOperationInFlush) {
  int failures = 0;
  for (int nth = 1;; ++nth) {
    sim.EmptyDisk();
    auto index = Make(ctx, sim, 2);
    Put(ctx, *index, "order-7", 100).value();
    sim.disk().FailNthOperation(static_cast<uint64_t>(nth));
    const Result<void> flushed = index->Flush(ctx);
    if (flushed.has_value()) break;
    EXPECT_EQ(flushed.error().code(), ErrorCode::kIoError);
    ++failures;
    // What is in memory is still right, and after a failed write the next flush succeeds.
    EXPECT_THAT(Find(ctx, *index, "order-7"), ElementsAre(At(100)));
    const bool was_sync = nth == 2;
    EXPECT_EQ(index->Flush(ctx).has_value(), !was_sync);
    if (was_sync) continue;
    EXPECT_THAT(Find(ctx, *OpenAgain(ctx, sim, 2), "order-7"), ElementsAre(At(100)));
  }
  EXPECT_EQ(failures, 4);  // Write the entries, sync them, write the slots, the header.
}

// STORE-12: a bad sector costs a file that is made again, a failed sync ends the store.
SIM_TEST(IndexFile, TellsAFailedSyncFromAFailedWrite) {
  auto index = Make(ctx, sim, 2);
  Put(ctx, *index, "order-7", 100).value();
  sim.disk().FailNthOperation(1);
  EXPECT_FALSE(index->Flush(ctx).has_value());
  EXPECT_FALSE(index->sync_failed());
  sim.disk().FailNextSync(sim::SyncFailure::kKeepCache);
  EXPECT_FALSE(index->Flush(ctx).has_value());
  EXPECT_TRUE(index->sync_failed());
}

// STORE-12, seed 53009844. A checkpoint had waited for the index while the indexer's sync failed.
SIM_TEST(IndexFile, CountsNoEntryAfterAFailedSync) {
  auto index = Make(ctx, sim, 2);
  Put(ctx, *index, "order-7", 100).value();
  sim.disk().FailNextSync(sim::SyncFailure::kKeepCache);
  ASSERT_FALSE(index->Flush(ctx).has_value());
  EXPECT_FALSE(index->Flush(ctx).has_value());
  EXPECT_TRUE(OpenAgain(ctx, sim, 2)->empty());
}

// A power cut loses any subset of the unsynced sectors. After the repair all that a finished flush
// had made durable is there, nothing appears that was never put, and the index goes on working.
// STORE-45.
SIM_TEST_SEEDS(IndexFile, RepairAfterAPowerCutFindsEverythingThatWasFlushed, /*seeds=*/200) {
  auto index = Make(ctx, sim, 256, 200);
  std::vector<CommitLogOffset> all;
  const auto synced_at = static_cast<int64_t>(sim.draws().Draw("synced at", 0, 60));
  const auto flushed_at = static_cast<int64_t>(sim.draws().Draw("flushed at", 0, 60));
  for (int64_t i = 1; i <= 60; ++i) {
    all.push_back(At(i));
    Put(ctx, *index, "order-7", i).value();
    Put(ctx, *index, fmt::format("other-{}", i), i).value();
    if (i != flushed_at && i != synced_at) continue;
    ASSERT_TRUE(index->Flush(ctx).has_value());
    if (i != synced_at) continue;
    ASSERT_TRUE(index->Sync(ctx).has_value());
  }
  sim.disk().CutPower();

  index = OpenAgain(ctx, sim, 256, 200);
  const CommitLogOffset resume = index->Repair(ctx, kLogEnd).value();
  EXPECT_GE(resume.value, synced_at);
  std::vector<CommitLogOffset> found = Find(ctx, *index, "order-7", 100);
  EXPECT_THAT(found, IsSubsetOf(all));
  EXPECT_EQ(static_cast<int64_t>(found.size()), std::max<int64_t>(resume.value - 1, 0));
  for (int64_t i = std::max<int64_t>(resume.value, 1); i <= 60; ++i) {
    Put(ctx, *index, "order-7", i).value();
  }
  std::ranges::reverse(all);
  EXPECT_EQ(Find(ctx, *index, "order-7", 100), all);
}

// STORE-47.
SIM_TEST(IndexFile, RepairDropsEntriesBehindTheEndOfTheLog) {
  auto index = Make(ctx, sim, 2);
  for (int64_t i = 1; i <= 5; ++i) {
    Put(ctx, *index, "k", 100 * i).value();
    Put(ctx, *index, "l", 100 * i).value();
  }
  ASSERT_TRUE(index->Flush(ctx).has_value());
  EXPECT_EQ(index->Repair(ctx, At(350)).value(), At(300));  // To be put again with all its keys.
  EXPECT_THAT(Find(ctx, *index, "k"), ElementsAre(At(200), At(100)));
  EXPECT_THAT(Find(ctx, *index, "l"), ElementsAre(At(200), At(100)));
  EXPECT_EQ(index->header().next_entry, 5);
}

// STORE-47.
SIM_TEST(IndexFile, RefusesAHeaderThatIsNone) {
  Make(ctx, sim, 2);
  ASSERT_TRUE(sim.disk().Corrupt("index/1", 36, AsBytes("\x7f\xff\xff\xff")).has_value());
  const auto opened =
      IndexFile::Open(ctx, "1", OpenFile(ctx, sim), {.slot_count = 2, .entry_count = 100});
  ASSERT_FALSE(opened.has_value());
  EXPECT_EQ(opened.error().code(), ErrorCode::kCorruption);
}

// STORE-40, STORE-47.
SIM_TEST(IndexFile, IsNotLedInCirclesByDamagedChains) {
  auto index = Make(ctx, sim, 1);
  for (int64_t i = 1; i <= 5; ++i) Put(ctx, *index, "k", i).value();
  ASSERT_TRUE(index->Flush(ctx).has_value());
  // Entry 3 names entry 5 as the older one.
  ASSERT_TRUE(
      sim.disk()
          .Corrupt("index/1", 40 + 4 + 3 * 20 + 16, AsBytes(std::string_view("\0\0\0\5", 4)))
          .has_value());
  index = OpenAgain(ctx, sim, 1);
  EXPECT_THAT(Find(ctx, *index, "k"), ElementsAre(At(5), At(4), At(3)));
  EXPECT_EQ(index->Repair(ctx, kLogEnd).value(), At(2));
}

class ClockOfNewYork final : public runtime::Clock {
 public:
  Tick Now() const override { return {}; }
  WallTime WallNow() const override { return kNoon; }
  seconds LocalOffset(WallTime) const override { return hours(-5); }
};

// STORE-43: there, names of UTC would be later than those that Java makes after us.
SIM_TEST(IndexService, NamesFilesByLocalTimeAsJavaDoes) {
  ChecksumFiles checksums(sim.files(), sim.runtime().log(), "checksums");
  const ClockOfNewYork clock;
  auto index = OpenService(ctx, sim, checksums, clock,
                           {.path = "index", .file = {.slot_count = 16, .entry_count = 64}})
                   .value();
  const IndexService::Keys keys{{{.hash = 1, .offset = At(0)}}, At(0), At(100)};
  ASSERT_TRUE(index->Put(ctx, keys).has_value());
  EXPECT_THAT(sim.disk().ListFiles(), ElementsAre("index/20231114171320000"));
}

// The newest file went, with a bad sector, while somebody waited with the keys that come next.
SIM_TEST(IndexService, TakesNothingThatDoesNotFollow) {
  ChecksumFiles checksums(sim.files(), sim.runtime().log(), "checksums");
  auto index = OpenService(ctx, sim, checksums, sim.runtime().clock(), {.path = "index"}).value();
  const IndexService::Keys keys{{{.hash = 1, .offset = At(100)}}, At(100), At(200)};
  ASSERT_TRUE(index->Put(ctx, keys).has_value());
  EXPECT_EQ(index->indexed(), At(0));
}

// STORE-46.
SIM_TEST(IndexService, RemembersWhatFollowsUntilItIsTooMuch) {
  ChecksumFiles checksums(sim.files(), sim.runtime().log(), "checksums");
  auto index = OpenService(ctx, sim, checksums, sim.runtime().clock(), {.path = "index"}).value();
  const auto messages = [](int64_t begin, int64_t end, size_t keys) {
    return IndexService::Keys{{keys, {.hash = 1, .offset = At(begin)}}, At(begin), At(end)};
  };
  index->Remember(messages(0, 100, 5000));
  index->Remember(messages(100, 200, 1));
  EXPECT_EQ(index->TakeRemembered()->end, At(100));
  index->SkipTo(At(100));

  EXPECT_FALSE(index->TakeRemembered().has_value());
  index->Remember(messages(200, 300, 1));
  EXPECT_FALSE(index->TakeRemembered().has_value());
  EXPECT_EQ(index->UnknownUntil(At(300)), At(200));
  index->SkipTo(At(200));
  EXPECT_EQ(index->TakeRemembered()->end, At(300));

  index->Remember(messages(300, 400, 1));
  index->SkipTo(At(350));  // They have expired.
  EXPECT_FALSE(index->TakeRemembered().has_value());
  EXPECT_EQ(index->UnknownUntil(At(400)), At(400));
}

SIM_TEST(IndexFile, FindsWhatCameAMonthAfterItsFirstMessage) {
  auto index = Make(ctx, sim, 2);
  const WallTime later{kNoon.ms + int64_t{30} * 24 * 3600 * 1000};
  Put(ctx, *index, "k", 100).value();
  Put(ctx, *index, "k", 5'000'000'000, later).value();
  EXPECT_THAT(Find(ctx, *index, "k", 32, later, later), ElementsAre(At(5'000'000'000)));
}

SIM_TEST(IndexFile, RepairsMoreEntriesThanItReadsAtOnce) {
  constexpr int kKeys = 20'000;
  auto index = Make(ctx, sim, 300'000, kKeys + 2);
  for (int i = 1; i <= kKeys; ++i) Put(ctx, *index, fmt::format("k{}", i), i).value();
  ASSERT_TRUE(index->Flush(ctx).has_value());
  index = OpenAgain(ctx, sim, 300'000, kKeys + 2);
  EXPECT_EQ(index->Repair(ctx, kLogEnd).value(), At(kKeys));
  for (int i = 1; i < kKeys; i += 7) {
    ASSERT_THAT(Find(ctx, *index, fmt::format("k{}", i)), ElementsAre(At(i)));
  }
}

// Each has 20 MB of them.
SIM_TEST(IndexService, KeepsNoSlotsOfAFullFileInMemory) {
  ChecksumFiles checksums(sim.files(), sim.runtime().log(), "checksums");
  auto index = OpenService(ctx, sim, checksums, sim.runtime().clock(),
                           {.path = "index", .file = {.slot_count = 16, .entry_count = 4}})
                   .value();
  IndexService::Keys keys{{}, At(0), At(400)};
  for (int64_t i = 0; i < 4; ++i) {
    keys.keys.push_back(
        {.hash = wire::IndexKeyHash("T", "k"), .offset = At(100 * i), .stored_at = kNoon});
  }
  ASSERT_TRUE(index->Put(ctx, keys).has_value());
  for (int again = 0; again < 2; ++again) {
    const uint64_t before = sim.disk().operation_count();
    EXPECT_EQ(index->Find(ctx, "T", "k", WallTime{0}, WallTime{INT64_MAX}, 10)->size(), 4U);
    EXPECT_EQ(sim.disk().operation_count() - before, 4U);  // One page of slots, three entries.
  }
}

// Else a query would find those in front twice.
SIM_TEST(IndexService, GoesOnWithTheKeyThatItCouldNotPut) {
  ChecksumFiles checksums(sim.files(), sim.runtime().log(), "checksums");
  auto index = OpenService(ctx, sim, checksums, sim.runtime().clock(),
                           {.path = "index", .file = {.slot_count = 16, .entry_count = 4}})
                   .value();
  const auto key = [](int64_t at) {
    return IndexService::Keys::Key{.hash = 1, .offset = At(at), .stored_at = kNoon};
  };
  ASSERT_TRUE(index->Put(ctx, {{key(0), key(100)}, At(0), At(200)}).has_value());
  sim.disk().SetReadOnly(true);  // The fourth key needs another file.
  EXPECT_FALSE(index->Put(ctx, {{key(200), key(300), key(400)}, At(200), At(500)}).has_value());
  EXPECT_EQ(index->indexed(), At(300));
}

std::unique_ptr<IndexService> OpenWithTwoKeysPerFile(Context& ctx, sim::Simulation& sim,
                                                     ChecksumFiles& checksums,
                                                     const std::string& path) {
  return OpenService(ctx, sim, checksums, sim.runtime().clock(),
                     {.path = path, .file = {.slot_count = 16, .entry_count = 3}})
      .value_or(nullptr);
}

Result<void> PutKeysUntil(Context& ctx, IndexService& index, int64_t end) {
  IndexService::Keys keys{{}, index.indexed(), At(end)};
  for (int64_t at = keys.begin.value; at < end; ++at) {
    keys.keys.push_back(
        {.hash = wire::IndexKeyHash("T", "k"), .offset = At(at), .stored_at = kNoon});
  }
  return index.Put(ctx, keys);
}

// STORE-47. A start would take it for damage, and index all later messages again.
SIM_TEST(IndexService, LeavesNoHalfMadeFileBetweenOthers) {
  ChecksumFiles checksums(sim.files(), sim.runtime().log(), "checksums");
  const auto index = OpenWithTwoKeysPerFile(ctx, sim, checksums, "index");
  sim.disk().FailNthOperation(2);
  ASSERT_FALSE(PutKeysUntil(ctx, *index, 4).has_value());
  ctx.SleepFor(seconds(1)).value();
  PutKeysUntil(ctx, *index, 4).value();
  EXPECT_EQ(sim.disk().ListFiles().size(), 2U);
}

// STORE-47.
SIM_TEST(IndexService, HasNoGapAfterAnInterruptedRemovalOfDamagedFiles) {
  ChecksumFiles checksums(sim.files(), sim.runtime().log(), "checksums");
  bool was_interrupted = true;
  for (uint64_t nth = 1; was_interrupted || nth < 20; ++nth) {
    const std::string path = fmt::format("index{:03}", nth);
    auto index = OpenWithTwoKeysPerFile(ctx, sim, checksums, path);
    PutKeysUntil(ctx, *index, 10).value();
    index->Flush(ctx, At(0)).value();
    const std::vector<std::string> files = sim.disk().ListFiles();
    sim.disk().WriteFile(files[files.size() - 4], "damaged");

    sim.disk().FailNthOperation(nth);
    was_interrupted = OpenWithTwoKeysPerFile(ctx, sim, checksums, path) == nullptr;
    sim.disk().CancelPlannedFailures();
    index = OpenWithTwoKeysPerFile(ctx, sim, checksums, path);
    index->Recover(ctx, At(0), At(10), std::nullopt).value();
    PutKeysUntil(ctx, *index, 10).value();
    EXPECT_EQ(index->Find(ctx, "T", "k", WallTime{0}, WallTime{INT64_MAX}, 20)->size(), 10U) << nth;
  }
}

}  // namespace
}  // namespace rmq::store
