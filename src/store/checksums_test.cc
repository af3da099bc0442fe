// The checksums of the pages of queues and index: spec/store/checksums.md.
#include <gmock/gmock.h>

#include <string>
#include <vector>

#include "sim/sim_test.h"
#include "store/store_for_test.h"
#include "storectl/store_image.h"

namespace rmq::store {
namespace {

using sim::TheWarnings;
using testing::Contains;
using testing::HasSubstr;
using testing::IsEmpty;

#define CHECKSUM_TEST(name) SIM_TEST_OPTIONS(Checksums, name, 1, sim::WithWarnings())

constexpr int kSummedLength = 70;
constexpr const char* kSecondQueueFile = "store/consumequeue/T/0/00000000000000000320";
constexpr const char* kSecondSealedFile = "store/checksums/queues/T/0/00000000000000000320";

// A closed store with one queue of five files, whose pages have four units, and two index files.
// Each message has the tag "A", and its number as body and key.
class SummedStore {
 public:
  SummedStore(Context& ctx, sim::Simulation& sim) : sim_(sim) {
    options.hot_tail_size = 0;
    const auto store = Open(ctx);
    while (bodies.size() < kSummedLength) Put(ctx, *store);
    store->Close(ctx).value();
    Open(ctx)->Close(ctx).value();  // A start seals the checksums.
    TheWarnings().lines.clear();
  }

  std::unique_ptr<MessageStore> Open(Context& ctx) {
    return OpenStore(ctx, sim_.runtime(), options);
  }
  void Put(Context& ctx, MessageStore& store) {
    bodies.push_back(fmt::to_string(bodies.size()));
    MessageToStore message = TaggedMessage("T", 0, bodies.back(), "A");
    wire::AppendProperty(message.properties, wire::kPropertyKeys, bodies.back());
    offsets.push_back(store.Put(ctx, std::move(message)).value().offset);
  }
  void Rot(const std::string& path, uint64_t at) {
    sim_.disk().RotBit(path, at, at % 8).value();
    sim_.disk().DropCache();
  }
  // A reader with a filter reads no message whose tags code is wrong.
  void RotTagsCode(int at) {
    Rot(fmt::format("store/consumequeue/T/0/{:020}", at / 16 * 320), at % 16 * kUnitSize + 19);
  }
  static std::vector<std::string> Tagged(Context& ctx, MessageStore& store) {
    const TagIs filter("A");
    return BodiesOf(ctx, store, "T", 0, store.MinOffset("T", 0).value(), &filter);
  }
  std::vector<std::string> FoundByKey(Context& ctx, MessageStore& store) const {
    std::vector<std::string> found;
    for (const std::string& key : bodies) {
      const QueryResult result = store.Query(ctx, "T", key, 4, {0}, {INT64_MAX}).value();
      for (const Bytes& record : result.messages) found.push_back(BodyOf(record));
    }
    return found;
  }
  [[nodiscard]] std::vector<std::string> FilesBelow(std::string_view folder) const {
    std::vector<std::string> files = sim_.disk().ListFiles();
    std::erase_if(files, [&](const std::string& path) { return !path.starts_with(folder); });
    return files;
  }
  [[nodiscard]] std::vector<std::string> Findings() const {
    std::map<std::string, std::string> files;
    for (const std::string& path : FilesBelow("store/")) {
      files[path.substr(path.find('/') + 1)] = sim_.disk().ReadFile(path).value();
    }
    return storectl::StoreImage(storectl::ViewsOf(files), {.index_slots = 16}).findings();
  }

  StoreOptions options = SmallStore();
  std::vector<std::string> bodies;
  std::vector<CommitLogOffset> offsets;

 private:
  sim::Simulation& sim_;
};

// CHECKSUM-1, CHECKSUM-6.
CHECKSUM_TEST(AReaderWaitsForTheRepairOfAnyByteOfAQueue) {
  SummedStore summed(ctx, sim);
  const std::string intact = sim.disk().ReadFile(kSecondQueueFile).value();
  const auto store = summed.Open(ctx);
  for (uint64_t at = 0; at < intact.size() && !testing::Test::HasFailure(); ++at) {
    SCOPED_TRACE(at);
    TheWarnings().lines.clear();
    summed.Rot(kSecondQueueFile, at);
    EXPECT_EQ(SummedStore::Tagged(ctx, *store), summed.bodies);
    EXPECT_THAT(TheWarnings().lines, testing::ElementsAre(HasSubstr(kSecondQueueFile)));
    ctx.SleepFor(seconds(1)).value();
    EXPECT_EQ(sim.disk().ReadDurableFile(kSecondQueueFile), intact);
  }
  store->Close(ctx).value();
}

// CHECKSUM-2, CHECKSUM-3: the last page has grown since the checkpoint.
CHECKSUM_TEST(OutlastAKillWithAndWithoutAQueueSnapshot) {
  for (const size_t snapshot_from : {0, 1000}) {
    SCOPED_TRACE(snapshot_from);
    sim.disk().Restore({});
    SummedStore summed(ctx, sim);
    summed.options.queue_snapshot_from = snapshot_from;
    auto store = summed.Open(ctx);
    for (int i = 0; i < 7; ++i) summed.Put(ctx, *store);
    ctx.SleepFor(seconds(3)).value();
    store->Abort(ctx);
    summed.Open(ctx)->Close(ctx).value();
    EXPECT_THAT(TheWarnings().lines, IsEmpty());
    summed.RotTagsCode(kSummedLength - 1);
    store = summed.Open(ctx);
    EXPECT_EQ(SummedStore::Tagged(ctx, *store), summed.bodies);
    store->Close(ctx).value();
  }
}

// CHECKSUM-1: the cut lies within a page of a file whose checksums were sealed.
CHECKSUM_TEST(FollowATruncation) {
  SummedStore summed(ctx, sim);
  auto store = summed.Open(ctx);
  store->TruncateTo(ctx, summed.offsets[22]).value();
  summed.bodies.resize(22);
  store->Put(ctx, TestMessage("U", 0, "other")).value();
  for (int i = 0; i < 20; ++i) summed.Put(ctx, *store);
  store->Close(ctx).value();
  EXPECT_THAT(summed.Findings(), IsEmpty());
  summed.RotTagsCode(21);
  store = summed.Open(ctx);
  EXPECT_EQ(SummedStore::Tagged(ctx, *store), summed.bodies);
  EXPECT_EQ(summed.FoundByKey(ctx, *store), summed.bodies);
  store->Close(ctx).value();
}

// CHECKSUM-4: that program has rebuilt a unit with another tags code.
CHECKSUM_TEST(AreMadeAnewAfterAnotherProgramHasWritten) {
  SummedStore summed(ctx, sim);
  summed.RotTagsCode(40);
  DropChecksums(sim.disk());
  auto store = summed.Open(ctx);
  EXPECT_EQ(BodiesOf(ctx, *store, "T", 0), summed.bodies);
  EXPECT_EQ(summed.FoundByKey(ctx, *store), summed.bodies);
  store->Close(ctx).value();
  EXPECT_THAT(TheWarnings().lines, IsEmpty());

  summed.RotTagsCode(20);
  store = summed.Open(ctx);
  EXPECT_THAT(SummedStore::Tagged(ctx, *store), Contains("20"));
  store->Close(ctx).value();
}

// CHECKSUM-4.
CHECKSUM_TEST(ALostSectorOfAQueueGetsNone) {
  SummedStore summed(ctx, sim);
  DropChecksums(sim.disk());
  const auto store = summed.Open(ctx);
  sim.disk().Corrupt(kSecondQueueFile, 100, AsBytes(std::string(100, '\0'))).value();
  EXPECT_EQ(SummedStore::Tagged(ctx, *store), summed.bodies);
  store->Close(ctx).value();
}

// CHECKSUM-7.
CHECKSUM_TEST(APageThatWasWrongBeforeItGotOneIsComparedWithTheLog) {
  SummedStore summed(ctx, sim);
  const std::string intact = sim.disk().ReadFile(kSecondQueueFile).value();
  summed.Rot(kSecondQueueFile, 8 * kUnitSize + 7);  // the offset of a page's first message
  summed.RotTagsCode(17);
  DropChecksums(sim.disk());
  summed.options.scrub_bytes_per_second = 1 << 20;
  const auto store = summed.Open(ctx);
  EXPECT_EQ(BodiesOf(ctx, *store, "T", 0), summed.bodies);
  ctx.SleepFor(minutes(1)).value();
  EXPECT_EQ(sim.disk().ReadFile(kSecondQueueFile), intact);
  EXPECT_EQ(store->Stats().damaged_range_count, 0);
  store->Close(ctx).value();
}

// CHECKSUM-5, STORECTL-10.
CHECKSUM_TEST(ACorruptFileOfThemIsNamedAndItsPagesAreNotBelieved) {
  SummedStore summed(ctx, sim);
  const sim::DiskImage image = sim.disk().Image();
  int named = 0;
  for (const std::string& path : summed.FilesBelow("store/checksums/")) {
    SCOPED_TRACE(path);
    sim.disk().Restore(image);
    TheWarnings().lines.clear();
    summed.Rot(path, 9);
    const bool is_in_use = !summed.Findings().empty();
    summed.RotTagsCode(20);
    const auto store = summed.Open(ctx);
    EXPECT_EQ(SummedStore::Tagged(ctx, *store), summed.bodies);
    EXPECT_EQ(summed.FoundByKey(ctx, *store), summed.bodies);
    store->Close(ctx).value();
    EXPECT_THAT(summed.Findings(), IsEmpty());
    if (!is_in_use) continue;
    EXPECT_THAT(TheWarnings().lines, Contains(HasSubstr(path)));
    ++named;
  }
  EXPECT_EQ(named, 1 + 4 + 1);  // the checkpoint's, and those of the complete files
}

// CHECKSUM-3.
CHECKSUM_TEST(SealedOnesGoWithTheirFiles) {
  SummedStore summed(ctx, sim);
  const auto store = summed.Open(ctx);
  while (summed.bodies.size() < 200) summed.Put(ctx, *store);
  ASSERT_TRUE(sim.disk().HasFile(kSecondSealedFile));
  const std::string first_of_index = summed.FilesBelow("store/checksums/index/").at(0);
  store->SetRetention({.reserved = hours(0), .interval = seconds(1)});
  store->DeleteExpired();
  ctx.SleepFor(seconds(10)).value();
  EXPECT_FALSE(sim.disk().HasFile(kSecondSealedFile));
  EXPECT_FALSE(sim.disk().HasFile(first_of_index));
  while (summed.bodies.size() < 240) summed.Put(ctx, *store);
  ctx.SleepFor(minutes(2)).value();
  ASSERT_THAT(summed.FilesBelow("store/checksums/queues/"), testing::Not(IsEmpty()));
  store->DeleteTopic(ctx, "T").value();
  EXPECT_THAT(sim.disk().ListNames("store/checksums/queues"), IsEmpty());
  store->Close(ctx).value();
}

// CHECKSUM-8, STORECTL-10: after a clean exit, and after a kill.
CHECKSUM_TEST(AQueryFindsItsMessageWhateverByteOfTheIndexHasChanged) {
  SummedStore summed(ctx, sim);
  const sim::DiskImage image = sim.disk().Image();
  for (const std::string& path : summed.FilesBelow("store/index/")) {
    sim.disk().Restore(image);
    const size_t used = sim.disk().ReadFile(path).value().find_last_not_of('\0') + 1;
    constexpr size_t kUnusedEntryAt = 40 + 16 * 4;
    for (size_t at = 0; at < used && !testing::Test::HasFailure(); at += 3) {
      if (at >= kUnusedEntryAt && at < kUnusedEntryAt + 20) continue;
      SCOPED_TRACE(fmt::format("{} at {}", path, at));
      sim.disk().Restore(image);
      if (at % 2 == 0) summed.Open(ctx)->Abort(ctx);
      summed.Rot(path, at);
      EXPECT_THAT(summed.Findings(),
                  Contains(HasSubstr(path.substr(path.find('/') + 1) + ": the ")));
      const auto store = summed.Open(ctx);
      EXPECT_EQ(summed.FoundByKey(ctx, *store), summed.bodies);
      store->Close(ctx).value();
      EXPECT_THAT(summed.Findings(), IsEmpty());
    }
  }
}

// CHECKSUM-8.
CHECKSUM_TEST(AnIdleStoreKeepsTheIndexThatItHasMadeAgain) {
  SummedStore summed(ctx, sim);
  for (const std::string& path : summed.FilesBelow("store/index/"))
    sim.disk().RemoveFile(path).value();
  summed.options.checkpoint_bytes = 4096;
  auto store = summed.Open(ctx);
  ctx.SleepFor(minutes(2)).value();
  const std::vector<std::string> made = summed.FilesBelow("store/index/");
  store->Abort(ctx);
  store = summed.Open(ctx);
  EXPECT_EQ(summed.FoundByKey(ctx, *store), summed.bodies);
  EXPECT_EQ(summed.FilesBelow("store/index/"), made);
  store->Close(ctx).value();
}

// CHECKSUM-8, STORE-102.
CHECKSUM_TEST(TheScrubberHasACorruptIndexRepaired) {
  SummedStore summed(ctx, sim);
  summed.Rot(summed.FilesBelow("store/index/").front(), 500);
  summed.options.scrub_bytes_per_second = 1 << 20;
  const auto store = summed.Open(ctx);
  ctx.SleepFor(minutes(1)).value();
  store->Close(ctx).value();
  EXPECT_THAT(TheWarnings().lines, testing::ElementsAre(HasSubstr("the page is corrupt")));
  EXPECT_THAT(summed.Findings(), IsEmpty());
}

}  // namespace
}  // namespace rmq::store
