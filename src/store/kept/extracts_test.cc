// Messages outlive their log files in extracts. Here the test chooses them, as the broker would.
#include "store/kept/extracts.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <ranges>

#include "runtime/gate.h"
#include "sim/sim_test.h"
#include "store/replicated_log.h"
#include "store/store_for_test.h"

namespace rmq::store {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::SizeIs;

constexpr int kCount = 60;  // of each topic

std::string Body(int number) {
  std::string body = fmt::format("m{}-", number);
  body.resize(300, 'x');
  return body;
}

std::vector<std::string> Bodies(int from, int until = kCount) {
  return std::ranges::to<std::vector>(std::views::iota(from, until) | std::views::transform(Body));
}

std::vector<std::string> ExtractFiles(const sim::Disk& disk) {
  std::vector<std::string> files = disk.ListFiles();
  std::erase_if(files, [](const std::string& file) { return !file.contains("/extracts/"); });
  return files;
}

// The topics `kept` and `gone` alternate in the log. The choice outlasts the store, as a table.
struct KeptStore {
  KeptStore(Context& context, sim::Simulation& simulation) : ctx(context), sim(simulation) {
    Open();
    for (int i = 0; i < kCount; ++i) {
      MessageToStore message = KeyedMessage("kept", 0, Body(i), fmt::format("k{} all", i));
      wire::AppendProperty(message.properties, wire::kPropertyTags, i % 2 == 0 ? "even" : "odd");
      puts.push_back(store->Put(ctx, std::move(message)).value());
      store->Put(ctx, TestMessage("gone", 0, Body(i))).value();
      ctx.SleepFor(milliseconds(5)).value();
    }
  }
  ~KeptStore() { static_cast<void>(store->Close(ctx)); }
  KeptStore(const KeptStore&) = delete;
  KeptStore& operator=(const KeptStore&) = delete;

  void Open() {
    store = OpenStore(ctx, sim.runtime());
    store->extracts().Replace(choice);
    store->ChooseKeptMessagesBy([this](Context&, DeletionCause) -> Result<void> {
      const CommitLogOffset file = store->MinCommitLogOffset();
      Change({.added_files = {file.value}, .until = file.value + store->log().file_size()});
      return {};
    });
  }
  void Reopen() {
    store->Close(ctx).value();
    Open();
  }
  void Change(const KeptChange& change) {
    choice.Apply(change);
    store->extracts().Apply(change);
  }
  void KeepFrom(int64_t from) { Change({.queues = {{"kept", 0, KeptQueue{.from = from}}}}); }
  void LetExpire() {
    store->SetRetention(
        {.reserved = milliseconds(0), .interval = seconds(1), .files_at_a_time = 99});
    store->DeleteExpired();
  }
  void Expire() {
    LetExpire();
    ctx.SleepFor(seconds(10)).value();
  }
  std::vector<std::string> Read(const MessageFilter* filter = nullptr) {
    return BodiesOf(ctx, *store, "kept", 0, store->MinOffset("kept", 0).value(), filter);
  }
  std::vector<std::string> Find(std::string_view key, int32_t most = 64) {
    const QueryResult found =
        store->Query(ctx, "kept", key, most, WallTime{0}, WallTime{INT64_MAX}).value();
    return std::ranges::to<std::vector>(found.messages | std::views::transform(BodyOf));
  }

  Context& ctx;
  sim::Simulation& sim;
  KeptChoice choice;
  std::unique_ptr<MessageStore> store;
  std::vector<PutResult> puts;
};

// KEPT-23.
SIM_TEST(Extracts, KeptMessagesAreReadAndFoundAsBefore) {
  KeptStore fixture(ctx, sim);
  fixture.KeepFrom(10);
  fixture.Expire();
  for (int start = 0; start < 2; ++start, fixture.Reopen()) {
    MessageStore& store = *fixture.store;
    ASSERT_GT(store.MinCommitLogOffset(), fixture.puts[50].offset);
    EXPECT_GT(store.MinOffset("gone", 0), QueueOffset{49});
    EXPECT_EQ(store.MinOffset("kept", 0), QueueOffset{10});
    EXPECT_EQ(fixture.Read(), Bodies(10));
    const TagIs odd("odd");
    EXPECT_THAT(fixture.Read(&odd), SizeIs(25));
    for (int i = 10; i < kCount; ++i) {
      const PutResult& put = fixture.puts[i];
      EXPECT_EQ(BodyOf(store.MessageAt(ctx, put.offset).value()), Body(i));
      EXPECT_EQ(store.UnitAt(ctx, "kept", 0, QueueOffset{i}).value().offset, put.offset);
      EXPECT_EQ(store.OffsetByTime(ctx, "kept", 0, put.store_time, TimeBoundary::kLower).value(),
                QueueOffset{i});
      EXPECT_THAT(fixture.Find(fmt::format("k{}", i)), ElementsAre(Body(i)));
    }
    EXPECT_THAT(store.UnitsFrom(ctx, "kept", 0, QueueOffset{10}, 99).value(), SizeIs(50));
    EXPECT_EQ(fixture.Find("all", 20), Bodies(40));
    EXPECT_THAT(fixture.Find("k9"), IsEmpty());
    EXPECT_EQ(store.MessageAt(ctx, fixture.puts[9].offset).error().code(), ErrorCode::kNotFound);
    EXPECT_EQ(store.MessageAt(ctx, fixture.puts[20].offset + 1).error().code(),
              ErrorCode::kNotFound);
  }
}

// RETAIN-9.
SIM_TEST_SEEDS(Extracts, AReaderSkipsNothingWhileItsMessagesMove, /*seeds=*/20) {
  KeptStore fixture(ctx, sim);
  fixture.KeepFrom(0);
  sim.disk().SetThrottle(/*operations_per_second=*/200, 0);
  fixture.LetExpire();
  while (fixture.store->MinCommitLogOffset() < fixture.puts[50].offset) {
    sim.disk().DropCache();
    ASSERT_EQ(fixture.Read(), Bodies(0));
    ctx.SleepFor(milliseconds(1)).value();
  }
}

// KEPT-24.
SIM_TEST(Extracts, WhatIsDoneLeavesTheDisk) {
  KeptStore fixture(ctx, sim);
  fixture.KeepFrom(0);
  fixture.Expire();
  const Extracts& extracts = fixture.store->extracts();
  const size_t file_count = ExtractFiles(sim.disk()).size();
  const int64_t second_size = std::next(extracts.files().begin())->second->file_size();
  const int64_t from =
      std::next(extracts.files().begin())->second->contents().runs[0].end().value - 1;

  fixture.KeepFrom(from);
  fixture.Change({.removed_files = {0}});
  fixture.Expire();
  EXPECT_THAT(ExtractFiles(sim.disk()), SizeIs(file_count - 1));
  EXPECT_LT(extracts.files().begin()->second->file_size(), second_size / 2);
  EXPECT_EQ(fixture.Read(), Bodies(static_cast<int>(from)));

  fixture.Change({.queues = {{"kept", 0, {}}}, .until = fixture.choice.until});
  fixture.Expire();
  EXPECT_THAT(ExtractFiles(sim.disk()), IsEmpty());
  EXPECT_EQ(extracts.bytes_on_disk(), 0);
}

// KEPT-12. A failover has cut the choices from the log, after their log files were deleted.
SIM_TEST(Extracts, AreReadAlsoWhenTheirChoiceWasCut) {
  KeptStore fixture(ctx, sim);
  fixture.KeepFrom(10);
  KeptChoice before = fixture.choice;
  before.Apply({.added_files = {0}, .until = fixture.store->log().file_size()});
  fixture.Expire();
  fixture.store->extracts().Replace(before);
  ctx.SleepFor(seconds(10)).value();
  EXPECT_EQ(fixture.Read(), Bodies(10));
}

SIM_TEST(Extracts, AFloorAndADeletionHideKeptMessages) {
  KeptStore fixture(ctx, sim);
  fixture.KeepFrom(0);
  fixture.Expire();
  fixture.store->floors().Raise("kept", fixture.puts[22].offset);
  fixture.store->SettleFloors(ctx).value();
  EXPECT_EQ(fixture.store->MinOffset("kept", 0), QueueOffset{22});
  EXPECT_EQ(fixture.Read(), Bodies(22));

  fixture.store->DeleteTopic(ctx, "kept").value();
  fixture.store->Put(ctx, TestMessage("kept", 0, "new")).value();
  EXPECT_THAT(fixture.Read(), ElementsAre("new"));
  EXPECT_THAT(fixture.Find("k30"), IsEmpty());
}

// KEPT-22. The seed chooses a disk operation that fails, and when the power is cut after it.
SIM_TEST_SEEDS(Extracts, APowerCutLosesNoKeptMessage, /*seeds=*/60) {
  KeptStore fixture(ctx, sim);
  fixture.KeepFrom(3);
  fixture.store->Sync(ctx).value();
  fixture.LetExpire();
  while (fixture.choice.files.empty()) ctx.SleepFor(milliseconds(1)).value();
  sim.disk().FailNthOperation(1 + sim.seed());
  ctx.SleepFor(milliseconds(20 * (sim.seed() % 20))).value();
  sim.disk().SetReadOnly(true);
  fixture.store->Abort(ctx);
  sim.disk().CutPower();
  sim.disk().SetReadOnly(false);
  sim.disk().CancelPlannedFailures();
  fixture.Open();
  EXPECT_EQ(BodiesOf(ctx, *fixture.store, "kept", 0, QueueOffset{3}), Bodies(3));
  fixture.Expire();
  EXPECT_GT(fixture.store->MinCommitLogOffset(), fixture.puts[50].offset);
  EXPECT_EQ(fixture.Read(), Bodies(3));
  EXPECT_THAT(ExtractFiles(sim.disk()), SizeIs(fixture.choice.files.size()));
}

// KEPT-10.
SIM_TEST(Extracts, ALogFileStaysWhileItsExtractHasNoRoom) {
  KeptStore fixture(ctx, sim);
  fixture.KeepFrom(0);
  ctx.SleepFor(minutes(2)).value();
  sim.disk().SetCapacity(sim.disk().used_bytes() + 500);
  fixture.Expire();
  EXPECT_EQ(fixture.store->MinCommitLogOffset(), CommitLogOffset{0});
  EXPECT_THAT(fixture.store->log().disk().Report().oldest_file, HasSubstr("must be kept"));
  EXPECT_EQ(fixture.Read(), Bodies(0));
}

// KEPT-31, KEPT-32.
SIM_TEST(Extracts, AReaderWaitsForACopyAndSkipsOnlyWhatIsGivenUp) {
  KeptStore fixture(ctx, sim);
  fixture.KeepFrom(0);
  fixture.Expire();
  fixture.store->Close(ctx).value();
  sim.disk().RemoveFile(ExtractFiles(sim.disk()).front()).value();
  fixture.Open();
  Extracts& extracts = fixture.store->extracts();
  EXPECT_EQ(fixture.store->MinOffset("kept", 0), QueueOffset{0});
  EXPECT_THAT(fixture.Read(), ElementsAre(HasSubstr("being fetched")));
  EXPECT_THAT(extracts.Wanted(), ElementsAre(CommitLogOffset{0}));

  extracts.GiveUp(CommitLogOffset{0});
  const int first =
      static_cast<int>(extracts.files().begin()->second->contents().runs[0].first.value);
  EXPECT_EQ(fixture.Read(), Bodies(first));

  sim.disk().Corrupt(ExtractFiles(sim.disk()).front(), 100, AsBytes("rot")).value();
  sim.disk().DropCache();
  EXPECT_THAT(fixture.Read(), ElementsAre(HasSubstr("wrong checksum")));
  ASSERT_THAT(extracts.Wanted(), SizeIs(1));
  extracts.GiveUp(extracts.Wanted().front());
  const ExtractRun& second = std::next(extracts.files().begin())->second->contents().runs[0];
  EXPECT_EQ(fixture.Read(), Bodies(static_cast<int>(second.first.value)));
}

// KEPT-21, KEPT-33.
SIM_TEST(Extracts, HaveTheRecordsUnchangedAndGoWithTheirLog) {
  KeptStore fixture(ctx, sim);
  const Bytes first = fixture.store->MessageAt(ctx, fixture.puts[0].offset).value();
  fixture.KeepFrom(0);
  fixture.Expire();
  const std::string extract =
      sim.disk().ReadFile("store/commitlog/extracts/00000000000000000000.1").value();
  EXPECT_TRUE(extract.starts_with(first.text()));
  EXPECT_EQ(extract.substr(extract.size() - 8, 4), "RMX1");
  fixture.store->TruncateTo(ctx, CommitLogOffset{0}).value();
  EXPECT_THAT(ExtractFiles(sim.disk()), IsEmpty());
}

// RETAIN-13.
SIM_TEST(Extracts, OtherFilesRefuseNoSendWhileGigabytesAreFree) {
  constexpr uint64_t kGiB = uint64_t{1} << 30U;
  KeptStore fixture(ctx, sim);
  sim.disk().SetCapacity(1000 * kGiB);
  const auto directory = sim.runtime().files().OpenDirectory(ctx, "home", /*create=*/true).value();
  const auto file = directory->Open(ctx, "films", runtime::OpenMode::kCreate).value();
  fixture.store->SetRetention({.interval = seconds(1)});
  for (const uint64_t used : {910, 990}) {
    file->Allocate(ctx, 0, used * kGiB).value();
    ctx.SleepFor(seconds(3)).value();
    EXPECT_EQ(fixture.store->Put(ctx, TestMessage("gone", 0, "x")).has_value(), used == 910);
  }
}

// KEPT-20.
SIM_TEST(PagedFile, ReadsEachRangeThatWasWrittenAndNoOther) {
  const auto directory = sim.runtime().files().OpenDirectory(ctx, "d", /*create=*/true).value();
  for (const int64_t size : {1, 4091, 4092, 4093, 8184, 300'000}) {
    std::string text;
    while (std::ssize(text) < size) text += static_cast<char>(text.size() % 251);
    const auto file =
        directory->Open(ctx, fmt::to_string(size), runtime::OpenMode::kCreate).value();
    PagedWriter writer(*file, INT64_MAX);
    writer.Append(ctx, AsBytes(text).first(1)).value();
    writer.Append(ctx, AsBytes(text).subspan(1)).value();
    writer.Finish(ctx).value();
    const auto file_size = static_cast<int64_t>(file->Size(ctx).value());
    EXPECT_EQ(PagedSizeOf(file_size), size);
    for (const int64_t at : {int64_t{0}, size / 2, size - 1}) {
      EXPECT_EQ(ReadPaged(ctx, *file, file_size, at, size - at).value().text(), text.substr(at));
    }
    EXPECT_EQ(ReadPaged(ctx, *file, file_size, 1, size).error().code(), ErrorCode::kCorruption);
  }
}

}  // namespace
}  // namespace rmq::store
