// Everything goes back to one point together. STORE-73.
#include "store/recovery/truncation.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>

#include "sim/sim_test.h"
#include "store/local_message_store.h"
#include "store/store_for_test.h"
#include "storectl/store_image.h"

namespace rmq::store {
namespace {

using sim::Simulation;
using testing::ElementsAre;
using testing::IsEmpty;
using testing::SizeIs;

constexpr runtime::Site kChoice{"truncation test: choice"};
constexpr int kMessageCount = 40;

StoreOptions Options(std::string root) {
  StoreOptions options = SmallStore();
  options.root = std::move(root);
  return options;
}

std::unique_ptr<LocalMessageStore> OpenLocal(Context& ctx, runtime::Runtime& runtime,
                                             const std::string& root) {
  auto store = std::make_unique<LocalMessageStore>(ctx.executor(), runtime, Options(root));
  const Result<void> started = store->Start(ctx);
  EXPECT_TRUE(started.has_value()) << started.error().ToString();
  return store;
}

// Message `i` of a sequence that depends on `seed` alone.
MessageToStore Numbered(uint64_t seed, int i) {
  const uint64_t mixed = (seed * 31 + static_cast<uint64_t>(i) + 1) * 0x9e3779b97f4a7c15;
  const auto topic = fmt::format("t{}", mixed >> 60 & 1);
  const auto queue = static_cast<int32_t>(mixed >> 50 & 1);
  MessageToStore message = KeyedMessage(topic, queue, fmt::format("m{}", i), fmt::format("k{}", i));
  wire::AppendProperty(message.properties, "filler",
                       std::string((mixed >> 40 & 1) != 0 ? mixed >> 30 & 0x1ff : 1, 'p'));
  return message;
}

void PutSome(Context& ctx, MessageStore& store, uint64_t seed, int from, int to,
             std::vector<CommitLogOffset>* borders = nullptr) {
  for (int i = from; i < to; ++i) {
    const Result<PutResult> put = store.Put(ctx, Numbered(seed, i));
    ASSERT_TRUE(put.has_value()) << put.error().ToString();
    if (borders != nullptr) borders->push_back(put->offset);
  }
}

// All that readers see: bodies by queue, and what the index finds.
std::map<std::string, std::vector<std::string>> Contents(Context& ctx, MessageStore& store) {
  std::map<std::string, std::vector<std::string>> contents;
  for (const std::string& topic : store.Topics()) {
    for (const QueueInfo& queue : store.Queues(topic)) {
      contents[fmt::format("{}/{} from {}", topic, queue.queue_id, queue.min.value)] =
          BodiesOf(ctx, store, topic, queue.queue_id, queue.min);
    }
    for (int i = 0; i < kMessageCount; ++i) {
      const auto found =
          store.Query(ctx, topic, fmt::format("k{}", i), 4, WallTime{0}, WallTime{INT64_MAX});
      EXPECT_TRUE(found.has_value()) << found.error().ToString();
      for (const Bytes& record : found->messages)
        contents["keys of " + topic].push_back(BodyOf(record));
    }
  }
  return contents;
}

storectl::StoreFiles FilesOf(Simulation& sim, const std::string& root,
                             std::map<std::string, std::string>& files) {
  files.clear();
  for (const std::string& path : sim.disk().ListFiles()) {
    if (path.starts_with(root + "/")) {
      files[path.substr(root.size() + 1)] = sim.disk().ReadFile(path).value();
    }
  }
  return storectl::ViewsOf(files);
}

// The findings of the independent reader, and the number of messages.
void ExpectClean(Simulation& sim, const std::string& root, size_t messages) {
  std::map<std::string, std::string> files;
  const storectl::StoreImage image(FilesOf(sim, root, files),
                                   {.index_slots = Options(root).index_slot_count});
  EXPECT_THAT(image.findings(), IsEmpty());
  EXPECT_EQ(image.message_count(), messages);
}

// The same files but for those that may be made ahead, and for times.
void ExpectSameQueueFiles(Simulation& sim, const std::string& one, const std::string& other) {
  std::map<std::string, std::string> left;
  std::map<std::string, std::string> right;
  FilesOf(sim, one, left);
  FilesOf(sim, other, right);
  std::erase_if(left, [](const auto& file) { return !file.first.starts_with("consumequeue/"); });
  std::erase_if(right, [](const auto& file) { return !file.first.starts_with("consumequeue/"); });
  EXPECT_EQ(left, right);
}

// At each border of a record: the same as a store that only ever got what is in front of it, when
// it is read, when it goes on, and when its files are.
SIM_TEST_SEEDS(Truncation, LeavesWhatAStoreHasThatOnlyGotThePrefix, 3) {
  const uint64_t seed = sim.seed();
  std::vector<CommitLogOffset> borders;
  {
    auto store = OpenLocal(ctx, sim.runtime(), "probe");
    PutSome(ctx, *store, seed, 0, kMessageCount, &borders);
    ASSERT_TRUE(store->Close(ctx).has_value());
  }
  for (int kept = 0; kept < kMessageCount && !testing::Test::HasFailure(); ++kept) {
    SCOPED_TRACE(fmt::format("kept {}", kept));
    sim.disk().Wipe();
    auto prefix = OpenLocal(ctx, sim.runtime(), "prefix");
    PutSome(ctx, *prefix, seed, 0, kept);
    auto cut = OpenLocal(ctx, sim.runtime(), "cut");
    PutSome(ctx, *cut, seed, 0, kMessageCount);
    // Once in a while its units, its index or all of it have come to the disk.
    if (kept % 3 == 1) {
      ASSERT_TRUE(ctx.SleepFor(seconds(2)).has_value());
    }
    if (kept % 3 == 2) {
      ASSERT_TRUE(cut->Close(ctx).has_value());
      cut = OpenLocal(ctx, sim.runtime(), "cut");
    }
    const Result<void> truncated = cut->TruncateTo(ctx, borders[static_cast<size_t>(kept)]);
    ASSERT_TRUE(truncated.has_value()) << truncated.error().ToString();
    EXPECT_EQ(cut->MaxCommitLogOffset(), borders[static_cast<size_t>(kept)]);
    EXPECT_EQ(Contents(ctx, *cut), Contents(ctx, *prefix));
    EXPECT_EQ(cut->Topics(), prefix->Topics());
    // They go on.
    const int more = kept % 2 == 0 ? 5 : 0;
    PutSome(ctx, *cut, seed + 1, 0, more);
    PutSome(ctx, *prefix, seed + 1, 0, more);
    EXPECT_EQ(Contents(ctx, *cut), Contents(ctx, *prefix));
    ASSERT_TRUE(cut->Close(ctx).has_value());
    ASSERT_TRUE(prefix->Close(ctx).has_value());
    ExpectClean(sim, "cut", static_cast<size_t>(kept + more));
    // A file that was begun stays begun: what follows may come to lie elsewhere.
    if (more == 0) ExpectSameQueueFiles(sim, "cut", "prefix");
    cut = OpenLocal(ctx, sim.runtime(), "cut");
    prefix = OpenLocal(ctx, sim.runtime(), "prefix");
    EXPECT_EQ(Contents(ctx, *cut), Contents(ctx, *prefix));
    ASSERT_TRUE(cut->Close(ctx).has_value());
    ASSERT_TRUE(prefix->Close(ctx).has_value());
  }
}

// Puts that arrive meanwhile wait, and go on behind the point.
SIM_TEST(Truncation, HoldsPutsUntilItIsDone) {
  auto store = OpenLocal(ctx, sim.runtime(), "store");
  std::vector<CommitLogOffset> borders;
  PutSome(ctx, *store, 1, 0, 10, &borders);
  ASSERT_TRUE(ctx.SleepFor(seconds(2)).has_value());
  Result<PutResult> late = Fail(ErrorCode::kUnavailable);
  {
    runtime::TaskGroup group(ctx);
    group.Spawn("truncate",
                [&](Context& own) { EXPECT_TRUE(store->TruncateTo(own, borders[4]).has_value()); });
    group.Spawn("put", [&](Context& own) {
      EXPECT_TRUE(own.SleepFor(microseconds(1)).has_value());
      late = store->Put(own, TestMessage("late", 0, "late"));
    });
    group.Wait();
  }
  ASSERT_TRUE(late.has_value());
  EXPECT_EQ(late->offset, borders[4]);
  EXPECT_THAT(BodiesOf(ctx, *store, "late", 0), ElementsAre("late"));
  ASSERT_TRUE(store->Close(ctx).has_value());
  ExpectClean(sim, "store", 5);
}

SIM_TEST(Truncation, RefusesAPointOutsideOfTheLog) {
  auto store = OpenLocal(ctx, sim.runtime(), "store");
  PutSome(ctx, *store, 1, 0, 3);
  const auto end = store->MaxCommitLogOffset();
  EXPECT_EQ(store->TruncateTo(ctx, end + 1).error().code(), ErrorCode::kInvalidArgument);
  EXPECT_EQ(store->TruncateTo(ctx, CommitLogOffset{-1}).error().code(),
            ErrorCode::kInvalidArgument);
  EXPECT_TRUE(store->TruncateTo(ctx, end).has_value());
  PutSome(ctx, *store, 1, 3, 4);
  ASSERT_TRUE(store->Close(ctx).has_value());
  ExpectClean(sim, "store", 4);
}

sim::SimulationOptions Strict() {
  sim::SimulationOptions options;
  options.disk.personality = sim::DiskPersonality::kStrict;
  return options;
}

// A power cut before each operation of the truncation in turn. The next start finds a prefix of the
// log that has at least what was to stay, whole, and can be truncated again.
SIM_TEST_OPTIONS(Truncation, PowerCutAtAnyStepLeavesAWholePrefix, 4, Strict()) {
  const uint64_t seed = sim.seed();
  sim::Machine& machine = sim.AddMachine("broker");
  int cuts = 0;
  for (uint64_t nth = 1;; ++nth) {
    SCOPED_TRACE(nth);
    machine.disk().Wipe();
    std::vector<CommitLogOffset> borders;
    const auto kept = static_cast<size_t>(
        sim.runtime().random().Draw(kChoice, nth, static_cast<uint64_t>(kMessageCount)));
    // Else the power cut may take what no sync has been answered for.
    const bool synced = nth % 2 == 0;
    bool done = false;
    sim::Process& first = sim.Start(machine, "first", [&](Context& own, runtime::Runtime& runtime) {
      auto store = OpenLocal(own, runtime, "store");
      PutSome(own, *store, seed, 0, kMessageCount, &borders);
      if (synced) machine.disk().SyncEverything();
      machine.disk().CrashBefore(nth);
      done = store->TruncateTo(own, borders[kept]).has_value();
      if (!done) (void)own.SleepFor(hours(1));
      machine.disk().CrashBefore(0);
      ASSERT_TRUE(store->Close(own).has_value());
    });
    while (first.alive() && !machine.disk().frozen()) (void)ctx.SleepFor(milliseconds(1));
    const bool cut = machine.disk().frozen();
    sim.PowerCut(machine);
    machine.disk().CrashBefore(0);
    cuts += cut ? 1 : 0;
    bool verified = false;
    size_t left = 0;
    sim::Process& second =
        sim.Start(machine, "second", [&](Context& own, runtime::Runtime& runtime) {
          auto store = OpenLocal(own, runtime, "store");
          const CommitLogOffset end = store->MaxCommitLogOffset();
          EXPECT_TRUE(!(synced || done) || end >= borders[kept]);
          EXPECT_TRUE(!done || end == borders[kept]);
          size_t there = 0;
          while (there < borders.size() && borders[there] < end) ++there;
          size_t found = 0;
          for (const auto& [name, bodies] : Contents(own, *store)) {
            if (!name.starts_with("keys")) found += bodies.size();
          }
          EXPECT_EQ(found, there);
          left = std::min(kept, there);
          ASSERT_TRUE(store->TruncateTo(own, std::min(end, borders[kept])).has_value());
          PutSome(own, *store, seed + 1, 0, 3);
          ASSERT_TRUE(store->Close(own).has_value());
          verified = true;
        });
    ASSERT_TRUE(sim.WaitForEnd(ctx, second).has_value());
    ASSERT_TRUE(verified);
    std::map<std::string, std::string> files;
    for (const std::string& path : machine.disk().ListFiles()) {
      if (path.starts_with("store/")) files[path.substr(6)] = machine.disk().ReadFile(path).value();
    }
    const storectl::StoreImage image(storectl::ViewsOf(files),
                                     {.index_slots = Options("").index_slot_count});
    ASSERT_THAT(image.findings(), IsEmpty());
    ASSERT_EQ(image.message_count(), left + 3);
    if (!cut || testing::Test::HasFailure()) break;
  }
  EXPECT_GT(cuts, 10);
}

}  // namespace
}  // namespace rmq::store
