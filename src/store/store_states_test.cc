// I13, M08: each file of a store in each state that it should not be in. The store opens and serves
// all that is not in the damaged bytes, or it refuses, names the file, and changes none.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <numeric>
#include <optional>

#include "sim/sim_test.h"
#include "store/files/checkpoint.h"
#include "store/log/commit_log.h"
#include "store/log/log_damage.h"
#include "store/log/log_scanner.h"
#include "store/queue/consume_queue.h"
#include "store/queue/queue_snapshot.h"
#include "store/store_for_test.h"
#include "storectl/store_image.h"

namespace rmq::store {
namespace {

using sim::Simulation;
using testing::AnyOf;
using testing::Contains;
using testing::Each;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::SizeIs;

using Files = std::map<std::string, std::string>;

constexpr int kPerRun = 60;
constexpr int kMessages = 2 * kPerRun;
const std::string kLogFile = "store/commitlog/00000000000000000000";

StoreOptions Options() {
  StoreOptions options = SmallStore();
  options.queue_snapshot_from = 1;
  options.hot_tail_size = 0;
  return options;
}

struct Stored {
  CommitLogOffset at;
  int64_t size = 0;
};

Files FilesOf(sim::Disk& disk) {
  Files files;
  for (const std::string& path : disk.ListFiles()) files[path] = disk.ReadFile(path).value();
  return files;
}

// By their paths in the store.
Files StoreFilesOf(sim::Disk& disk) {
  Files files;
  for (const auto& [path, bytes] : FilesOf(disk)) {
    if (path.starts_with("store/")) files[path.substr(6)] = bytes;
  }
  return files;
}

void PutSome(Context& ctx, MessageStore& store, int from, int to, std::vector<Stored>& stored) {
  for (int i = from; i < to; ++i) {
    const auto put =
        store.Put(ctx, KeyedMessage("T", i % 2, fmt::format("{}", i), fmt::format("k{}", i)));
    ASSERT_TRUE(put.has_value());
    ASSERT_EQ(put->queue_offset.value, i / 2);
    stored.push_back({put->offset, put->size_bytes});
  }
}

// Two runs, of which the second ended as asked; what the first left is `stale`.
struct TwoRuns {
  sim::DiskImage image;
  Files stale;
  std::vector<Stored> stored;
};

TwoRuns RunTwice(Context& ctx, Simulation& sim, bool killed) {
  TwoRuns runs;
  sim::Machine& machine = sim.AddMachine(killed ? "killed" : "closed");
  for (const int run : {0, 1}) {
    bool ready = false;
    sim::Process& process = sim.Start(
        machine, fmt::format("run {}", run), [&](Context& own, runtime::Runtime& runtime) {
          auto store = OpenStore(own, runtime, Options());
          PutSome(own, *store, run * kPerRun, (run + 1) * kPerRun, runs.stored);
          ASSERT_TRUE(own.SleepFor(seconds(90)).has_value());  // The checkpoint comes.
          ready = true;
          if (run == 1 && killed) (void)own.SleepFor(hours(1));
          ASSERT_TRUE(store->Close(own).has_value());
        });
    while (!ready && process.alive()) (void)ctx.SleepFor(seconds(1));
    if (run == 1 && killed) sim.Kill(process);
    (void)sim.WaitForEnd(ctx, process);
    machine.disk().SyncEverything();
    if (run == 0) runs.stale = FilesOf(machine.disk());
  }
  runs.image = machine.disk().Image();
  return runs;
}

struct Way {
  std::string name;
  // Empty: the file is removed.
  std::optional<std::string> (*of)(const std::string& bytes, const std::string* stale);
};
const Way kWays[] = {
    {"missing",
     [](const std::string&, const std::string*) { return std::optional<std::string>(); }},
    {"empty",
     [](const std::string&, const std::string*) { return std::optional<std::string>(""); }},
    {"short", [](const std::string& bytes,
                 const std::string*) { return std::optional(bytes.substr(0, bytes.size() / 2)); }},
    {"over-long",
     [](const std::string& bytes, const std::string*) {
       return std::optional(bytes + std::string(bytes.size() / 2 + 7, 'x'));
     }},
    {"zeros", [](const std::string& bytes,
                 const std::string*) { return std::optional(std::string(bytes.size(), '\0')); }},
    {"garbage",
     [](const std::string& bytes, const std::string*) {
       std::string garbage = bytes;
       for (size_t i = 0; i < garbage.size(); ++i) garbage[i] = static_cast<char>(i * 167 + 13);
       return std::optional(garbage);
     }},
    {"flipped",
     [](const std::string& bytes, const std::string*) {
       std::string flipped = bytes;
       if (!flipped.empty()) flipped[flipped.size() / 2] ^= 4;
       return std::optional(flipped);
     }},
    {"stale", [](const std::string& bytes, const std::string* stale) {
       return stale == nullptr ? std::optional(std::string(bytes.size(), '\0'))
                               : std::optional(*stale);
     }}};

// First, one in the middle and last of the files under `prefix`.
std::vector<std::string> SomeOf(const Files& files, const std::string& prefix) {
  std::vector<std::string> all;
  for (const auto& [path, bytes] : files) {
    // Files that are made ahead hold nothing.
    if (path.starts_with(prefix) && bytes.find_first_not_of('\0') != bytes.npos) {
      all.push_back(path);
    }
  }
  if (all.size() <= 3) return all;
  return {all.front(), all[all.size() / 2], all.back()};
}

struct Case {
  const TwoRuns& runs;
  std::string victim;
  std::string original;
  std::string damaged;  // what it holds now
  bool removed = false;

  bool is_log() const { return victim.starts_with("store/commitlog/"); }
  // Whether bytes of message `i` are not what they were.
  bool Hit(int i) const {
    if (!is_log()) return false;
    if (removed) return InFile(i);
    if (!InFile(i)) return false;
    const Stored& stored = runs.stored[static_cast<size_t>(i)];
    const auto begin = static_cast<size_t>(stored.at.value % 4096);
    const auto size = static_cast<size_t>(stored.size);
    return damaged.substr(std::min(begin, damaged.size()), size) != original.substr(begin, size);
  }
  bool InFile(int i) const {
    const int64_t file = std::stoll(victim.substr(victim.rfind('/') + 1));
    return runs.stored[static_cast<size_t>(i)].at.value / 4096 * 4096 == file;
  }
};

void ExpectServed(Context& ctx, MessageStore& store, const Case& damage) {
  std::map<std::string, int64_t> found;  // bodies, with their queue offsets
  for (const int32_t id : {0, 1}) {
    const auto min = store.MinOffset("T", id);
    ASSERT_TRUE(min.has_value());
    QueueOffset from = *min;
    while (from < store.MaxOffset("T", id).value()) {
      const auto got = store.Get(ctx, {.topic = "T", .queue_id = id, .from = from});
      ASSERT_TRUE(got.has_value()) << got.error().ToString();
      ASSERT_GT(got->next_begin, from) << "a puller is stuck";
      for (const Bytes& record : got->messages) {
        const auto message = wire::DecodeStoredMessage(record.view(), {.verify_crc = true}).value();
        found[std::string(AsText(message.body))] = message.queue_offset.value;
      }
      from = got->next_begin;
    }
  }
  bool lost = false;
  for (int i = 0; i < kMessages; ++i) {
    const std::string body = fmt::format("{}", i);
    if (found.contains(body)) {
      EXPECT_EQ(found[body], i / 2);
    }
    if (found.contains(body)) continue;
    EXPECT_TRUE(damage.Hit(i)) << body << " is not served";
    lost = true;
  }
  const bool gone_in_front = damage.removed && damage.victim == kLogFile;
  EXPECT_EQ(store.Stats().damaged_range_count > 0, lost && !gone_in_front);
}

bool FoundByKey(Context& ctx, MessageStore& store, int i) {
  const auto found =
      store.Query(ctx, "T", fmt::format("k{}", i), 4, WallTime{0}, WallTime{INT64_MAX});
  EXPECT_TRUE(found.has_value()) << found.error().ToString();
  return found.has_value() && found->messages.size() == 1;
}

void ExpectCleanFiles(Simulation& sim, const Case& damage) {
  const Files files = StoreFilesOf(sim.disk());
  const storectl::StoreImage image(storectl::ViewsOf(files),
                                   {.index_slots = Options().index_slot_count});
  // The index has no checksums: what nobody looks at stays as it is.
  const bool index = damage.victim.starts_with("store/index/");
  if (index) {
    EXPECT_THAT(image.findings(), Each(AnyOf(HasSubstr("index"))));
  } else {
    // Nor is the empty rest of a log looked at.
    std::vector<std::string> findings = image.findings();
    std::erase_if(findings, [&](const std::string& finding) {
      return damage.is_log() && finding.find("but something at") != finding.npos;
    });
    EXPECT_THAT(findings, IsEmpty());
  }
}

// True: it served.
bool ServesOrRefuses(Context& ctx, Simulation& sim, const Case& damage) {
  const Files before = FilesOf(sim.disk());
  auto opened = MessageStore::Open(ctx, sim.runtime(), Options());
  if (!opened.has_value()) {
    EXPECT_EQ(opened.error().code(), ErrorCode::kCorruption);
    const std::string name = damage.victim.substr(damage.victim.rfind('/') + 1);
    EXPECT_THAT(opened.error().message(), HasSubstr(name));
    Files after = FilesOf(sim.disk());
    after["store/lock"] = before.contains("store/lock") ? before.at("store/lock") : "";
    Files expected = before;
    expected["store/lock"] = after["store/lock"];
    EXPECT_EQ(after, expected) << "a file was changed";
    return false;
  }
  for (int again = 0; again < 2; ++again) {
    std::unique_ptr<MessageStore> store =
        again == 0 ? std::move(*opened) : OpenStore(ctx, sim.runtime(), Options());
    ExpectServed(ctx, *store, damage);
    if (!damage.victim.starts_with("store/index/")) {
      for (const int i : {0, kPerRun - 1, kMessages - 1}) {
        EXPECT_TRUE(damage.Hit(i) || FoundByKey(ctx, *store, i)) << i;
      }
    }
    // No offset is used again.
    for (const int32_t id : {0, 1}) {
      EXPECT_EQ(store->Put(ctx, TestMessage("T", id, "more")).value().queue_offset.value,
                kMessages / 2 + again);
    }
    EXPECT_TRUE(store->Close(ctx).has_value());
    ExpectCleanFiles(sim, damage);
  }
  return true;
}

void TryAll(Context& ctx, Simulation& sim, bool killed) {
  const TwoRuns runs = RunTwice(ctx, sim, killed);
  sim.disk().Restore(runs.image);
  const Files whole = FilesOf(sim.disk());
  std::vector<std::string> victims = {"store/checkpoint", "store/lock"};
  victims.emplace_back(killed ? "store/abort" : "store/queuesnapshot");
  for (const auto* prefix : {"store/commitlog/", "store/consumequeue/T/0/", "store/index/"}) {
    for (const std::string& path : SomeOf(whole, prefix)) victims.push_back(path);
  }
  ASSERT_GE(victims.size(), 3 + 3 + 3 + 2);
  int served = 0;
  int refused = 0;
  for (const std::string& victim : victims) {
    for (const Way& way : kWays) {
      SCOPED_TRACE(fmt::format("{} is {}", victim, way.name));
      sim.disk().Restore(runs.image);
      // With it nobody looks at the queues' files (Recovery.LooksAtTheFilesOnce…).
      if (victim != "store/queuesnapshot") {
        ASSERT_TRUE(sim.disk().RemoveFile("store/queuesnapshot").has_value());
      }
      const auto stale = runs.stale.find(victim);
      const std::string& original = whole.at(victim);
      const auto damaged = way.of(original, stale == runs.stale.end() ? nullptr : &stale->second);
      if (damaged.has_value()) {
        sim.disk().WriteFile(victim, *damaged);
      } else {
        ASSERT_TRUE(sim.disk().RemoveFile(victim).has_value());
      }
      const bool serves = ServesOrRefuses(ctx, sim,
                                          {.runs = runs,
                                           .victim = victim,
                                           .original = original,
                                           .damaged = damaged.value_or(""),
                                           .removed = !damaged.has_value()});
      ++(serves ? served : refused);
      // Only the log can't be made again.
      EXPECT_TRUE(serves || victim.starts_with("store/commitlog/"));
      if (testing::Test::HasFailure()) return;
    }
  }
  EXPECT_GT(served, refused);
}

// STORE-61, STORE-65, STORE-70, STORE-75, STORE-77, STORE-78.
SIM_TEST(StoreStates, AnyDamagedFileOfAClosedStoreIsMadeGoodOrNamed) {
  TryAll(ctx, sim, /*killed=*/false);
}

SIM_TEST(StoreStates, AnyDamagedFileOfAKilledStoreIsMadeGoodOrNamed) {
  TryAll(ctx, sim, /*killed=*/true);
}

// --- damage that the start comes by ---

// Twelve messages, of which the checkpoint promises the log and nothing else.
std::vector<Stored> StoreToScan(Context& ctx, Simulation& sim) {
  std::vector<Stored> stored;
  auto store = OpenStore(ctx, sim.runtime(), Options());
  PutSome(ctx, *store, 0, 12, stored);
  EXPECT_TRUE(store->Close(ctx).has_value());
  auto page = DecodeCheckpoint(AsBytes(sim.disk().ReadFile("store/checkpoint").value()));
  const CommitLogOffset durable = page->positions->log_durable;
  page->positions = Checkpoint::Positions{.log_durable = durable,
                                          .queues_durable = {},
                                          .indexed = {},
                                          .index_last = CommitLogOffset{-1}};
  sim.disk().WriteFile("store/checkpoint", EncodeCheckpoint(*page));
  sim.disk().WriteFile("store/abort", "1");
  return stored;
}

void Flip(Simulation& sim, int64_t at) {
  std::string bytes = sim.disk().ReadFile(kLogFile).value();
  bytes[static_cast<size_t>(at)] ^= 1;
  sim.disk().WriteFile(kLogFile, bytes);
}

// STORE-53: what such a page promises counts as little as that of a page with a wrong CRC.
SIM_TEST(StoreStates, ImpossiblePositionsInTheCheckpointAreLeftOut) {
  const std::vector<Stored> stored = StoreToScan(ctx, sim);
  auto page = DecodeCheckpoint(AsBytes(sim.disk().ReadFile("store/checkpoint").value())).value();
  for (const int64_t begin : {int64_t{1}, int64_t{-1}, int64_t{INT64_MIN}}) {
    page.positions->log_begin = CommitLogOffset{begin};
    sim.disk().WriteFile("store/checkpoint", EncodeCheckpoint(page));
    auto store = OpenStore(ctx, sim.runtime(), Options());
    EXPECT_EQ(BodiesOf(ctx, *store, "T", 0).size(), stored.size() / 2) << begin;
    ASSERT_TRUE(store->Close(ctx).has_value());
  }
}

// STORE-74, STORE-75, STORE-76: bodies 4 and 5 are lost, in the middle of both queues.
SIM_TEST(LogDamage, IsSkippedReportedAndRemembered) {
  const std::vector<Stored> stored = StoreToScan(ctx, sim);
  Flip(sim, stored[4].at.value + 88);  // Its body.
  Flip(sim, stored[5].at.value + 3);   // Its size.
  for (int again = 0; again < 3; ++again) {
    auto store = OpenStore(ctx, sim.runtime(), Options());
    EXPECT_THAT(BodiesOf(ctx, *store, "T", 0), ElementsAre("0", "2", "6", "8", "10"));
    EXPECT_THAT(BodiesOf(ctx, *store, "T", 1), ElementsAre("1", "3", "7", "9", "11"));
    EXPECT_EQ(store->MaxOffset("T", 0), QueueOffset{6});
    EXPECT_EQ(store->Stats().damaged_range_count, 1);
    EXPECT_EQ(store->Stats().damaged_bytes, stored[4].size + stored[5].size);
    const auto lost = store->MessageAt(ctx, stored[4].at);
    EXPECT_EQ(lost.error().code(), ErrorCode::kCorruption);
    EXPECT_THAT(lost.error().message(), HasSubstr("commitlog/00000000000000000000 at "));
    EXPECT_TRUE(FoundByKey(ctx, *store, 6));
    EXPECT_FALSE(FoundByKey(ctx, *store, 4));
    ASSERT_TRUE(store->Close(ctx).has_value());
    EXPECT_THAT(sim.disk().ReadFile("store/damage").value(),
                HasSubstr(fmt::format("\"from\":{}", stored[4].at.value)));
    if (again == 1) {
      // All is built again.
      ASSERT_TRUE(sim.disk().RemoveFile("store/checkpoint").has_value());
    }
  }
}

// STORE-76: nobody gets the offset of a message that is lost at the end of its queue.
SIM_TEST(LogDamage, LeavesTheOffsetsAtTheEndOfAQueueUnused) {
  std::vector<Stored> stored;
  {
    auto store = OpenStore(ctx, sim.runtime(), Options());
    PutSome(ctx, *store, 0, 4, stored);
    const auto last = store->Put(ctx, TestMessage("T", 0, "last of its queue")).value();
    stored.push_back({last.offset, last.size_bytes});
    store->Put(ctx, TestMessage("other", 0, "x")).value();
    ASSERT_TRUE(store->Close(ctx).has_value());
  }
  // What a checkpoint before the fifth message would say.
  auto page = DecodeCheckpoint(AsBytes(sim.disk().ReadFile("store/checkpoint").value()));
  page->positions->queues_durable = stored[4].at;
  page->positions->queue_offset_sum = 4;
  page->positions->queue_count = 2;
  page->positions->clean_exit = false;
  sim.disk().WriteFile("store/checkpoint", EncodeCheckpoint(*page));
  sim.disk().WriteFile("store/abort", "1");
  Flip(sim, stored[4].at.value + 90);
  auto store = OpenStore(ctx, sim.runtime(), Options());
  EXPECT_THAT(BodiesOf(ctx, *store, "T", 0), ElementsAre("0", "2"));
  EXPECT_THAT(BodiesOf(ctx, *store, "other", 0), ElementsAre("x"));
  EXPECT_EQ(store->Put(ctx, TestMessage("T", 0, "next")).value().queue_offset.value, 3);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-76: nor if the queues are those of a snapshot, which is older than the lost message.
SIM_TEST(LogDamage, LeavesTheOffsetsUnusedThatASnapshotDoesNotKnow) {
  std::vector<Stored> stored;
  auto store = OpenStore(ctx, sim.runtime(), Options());
  PutSome(ctx, *store, 0, 4, stored);
  ASSERT_TRUE(ctx.SleepFor(seconds(90)).has_value());  // The checkpoint comes.
  auto page = DecodeCheckpoint(AsBytes(sim.disk().ReadFile("store/checkpoint").value()));
  const std::string snapshot = sim.disk().ReadFile("store/queuesnapshot").value();
  const auto last = store->Put(ctx, TestMessage("T", 0, "last of its queue")).value();
  store->Put(ctx, TestMessage("other", 0, "x")).value();
  page->positions->log_durable = store->MaxCommitLogOffset();
  ASSERT_TRUE(store->Close(ctx).has_value());
  sim.disk().WriteFile("store/checkpoint", EncodeCheckpoint(*page));
  sim.disk().WriteFile("store/queuesnapshot", snapshot);
  sim.disk().WriteFile("store/abort", "1");
  Flip(sim, last.offset.value + 90);
  store = OpenStore(ctx, sim.runtime(), Options());
  EXPECT_EQ(store->Put(ctx, TestMessage("T", 0, "next")).value().queue_offset.value, 3);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-76: its older messages have expired, and the only one that came since has a wrong offset.
SIM_TEST(LogDamage, OfAnOffsetLetsAQueueGoOnThatHasNothingElse) {
  PutResult last;
  {
    auto store = OpenStore(ctx, sim.runtime(), Options());
    for (int i = 0; i < 3; ++i) store->Put(ctx, TestMessage("T", 0, "expires")).value();
    while (store->MaxCommitLogOffset().value <= 4096) {
      store->Put(ctx, TestMessage("other", 0, std::string(1000, 'x'))).value();
    }
    last = store->Put(ctx, TestMessage("T", 0, "last")).value();
    ASSERT_TRUE(store->Close(ctx).has_value());
  }
  ASSERT_TRUE(sim.disk().RemoveFile(kLogFile).has_value());
  const std::string file = "store/commitlog/00000000000000004096";
  std::string log = sim.disk().ReadFile(file).value();
  log[static_cast<size_t>(last.offset.value % 4096) + 27] = 1;  // Instead of 3.
  sim.disk().WriteFile(file, log);
  // What a checkpoint before it would say.
  auto page = DecodeCheckpoint(AsBytes(sim.disk().ReadFile("store/checkpoint").value()));
  page->positions->queues_durable = last.offset;
  page->positions->queue_offset_sum -= 1;
  page->positions->clean_exit = false;
  sim.disk().WriteFile("store/checkpoint", EncodeCheckpoint(*page));
  sim.disk().WriteFile("store/abort", "1");
  auto store = OpenStore(ctx, sim.runtime(), Options());
  EXPECT_EQ(store->Put(ctx, TestMessage("T", 0, "next")).value().queue_offset, QueueOffset{3});
  EXPECT_EQ(store->Stats().damaged_range_count, 1);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-76: also of a queue of which nothing is left but what its files say, which have to go.
SIM_TEST(LogDamage, LeavesTheOffsetsOfARebuiltQueueUnused) {
  for (const bool older_expired : {false, true}) {
    SCOPED_TRACE(older_expired);
    sim.EmptyDisk();
    std::vector<CommitLogOffset> lost;
    {
      auto store = OpenStore(ctx, sim.runtime(), Options());
      if (older_expired) {
        store->Put(ctx, TestMessage("T", 0, "expires")).value();
        while (store->MaxCommitLogOffset().value <= 4096) {
          store->Put(ctx, TestMessage("other", 0, std::string(1000, 'x'))).value();
        }
      }
      for (int i = 0; i < 3; ++i) {
        lost.push_back(store->Put(ctx, TestMessage("T", 0, "x")).value().offset);
      }
      store->Put(ctx, TestMessage("other", 0, "x")).value();
      ASSERT_TRUE(store->Close(ctx).has_value());
    }
    const std::string file = fmt::format("store/commitlog/{:020}", older_expired ? 4096 : 0);
    std::string log = sim.disk().ReadFile(file).value();
    for (const CommitLogOffset at : lost) log[static_cast<size_t>(at.value % 4096) + 3] ^= 1;
    sim.disk().WriteFile(file, log);
    if (older_expired) {
      ASSERT_TRUE(sim.disk().RemoveFile(kLogFile).has_value());
    }

    const QueueOffset end{older_expired ? 4 : 3};
    for (int rebuilt = 0; rebuilt < 3; ++rebuilt) {
      ASSERT_TRUE(sim.disk().RemoveFile("store/queuesnapshot").has_value());
      ASSERT_TRUE(
          sim.disk().RemoveFile("store/consumequeue/other/0/00000000000000000000").has_value());
      auto store = OpenStore(ctx, sim.runtime(), Options());
      EXPECT_EQ(store->MaxOffset("T", 0), end + rebuilt);
      EXPECT_EQ(store->Put(ctx, TestMessage("T", 0, "new")).value().queue_offset, end + rebuilt);
      EXPECT_EQ(BodiesOf(ctx, *store, "T", 0, end), std::vector<std::string>(rebuilt + 1, "new"));
      ASSERT_TRUE(store->Close(ctx).has_value());
    }
  }
}

// STORE-28: five of six messages in the middle of the queue are lost, and so is the newest but one.
SIM_TEST(LogDamage, TakesNoMessageFromASearchByTime) {
  std::vector<Stored> stored;
  std::vector<WallTime> times;
  {
    auto store = OpenStore(ctx, sim.runtime(), Options());
    for (int i = 0; i < 12; ++i) {
      const auto put = store->Put(ctx, TestMessage("T", 0, fmt::format("{}", i))).value();
      stored.push_back({put.offset, put.size_bytes});
      times.push_back(put.store_time);
      ASSERT_TRUE(ctx.SleepFor(seconds(1)).has_value());
    }
    ASSERT_TRUE(store->Close(ctx).has_value());
  }
  for (const size_t lost : {3U, 4U, 5U, 6U, 8U, 10U}) Flip(sim, stored[lost].at.value + 3);
  // All is built again, with holes.
  ASSERT_TRUE(sim.disk().RemoveFile("store/queuesnapshot").has_value());
  ASSERT_TRUE(sim.disk().RemoveFile("store/consumequeue/T/0/00000000000000000000").has_value());
  auto store = OpenStore(ctx, sim.runtime(), Options());
  ASSERT_THAT(BodiesOf(ctx, *store, "T", 0), ElementsAre("0", "1", "2", "7", "9", "11"));
  const auto find = [&](size_t message, TimeBoundary boundary) {
    return store->OffsetByTime(ctx, "T", 0, times[message], boundary).value().value;
  };
  const int64_t behind[] = {0, 1, 2, 7, 7, 7, 7, 7, 9, 9, 11, 11};
  const int64_t before[] = {0, 1, 2, 2, 2, 2, 2, 7, 7, 9, 9, 11};
  for (size_t i = 0; i < stored.size(); ++i) {
    EXPECT_EQ(find(i, TimeBoundary::kLower), behind[i]) << i;
    EXPECT_EQ(find(i, TimeBoundary::kUpper), before[i]) << i;
  }
  EXPECT_TRUE(store->Close(ctx).has_value());
}

SIM_TEST(LogDamage, OfTheOldestMessageLeavesTheTimeOfTheNextAsTheEarliest) {
  std::vector<PutResult> stored;
  auto store = OpenStore(ctx, sim.runtime(), Options());
  for (int i = 0; i < 3; ++i) {
    stored.push_back(store->Put(ctx, TestMessage("T", 0, "x")).value());
    ASSERT_TRUE(ctx.SleepFor(seconds(1)).has_value());
  }
  ASSERT_TRUE(store->Close(ctx).has_value());
  Flip(sim, 88);  // The body of the first.
  store = OpenStore(ctx, sim.runtime(), Options());
  EXPECT_EQ(store->EarliestStoreTime(ctx).value(), stored[1].store_time);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-5: what is cut off are zeros behind the blank, which ends the log with the file.
SIM_TEST(LogDamage, AFileThatEndsBehindItsBlankIsCompletedBeforeTheNextIsMade) {
  {
    auto store = OpenStore(ctx, sim.runtime(), Options());
    for (int i = 0; i < 12; ++i) {
      store->Put(ctx, TestMessage("T", 0, std::string(470, 'b'))).value();
    }
    ASSERT_TRUE(store->Close(ctx).has_value());
  }
  const std::string log = sim.disk().ReadFile(kLogFile).value();
  const size_t blank = log.rfind("\xcb\xd4\x31\x94");
  ASSERT_NE(blank, std::string::npos);
  sim.disk().WriteFile(kLogFile, log.substr(0, blank + 4));
  ASSERT_TRUE(sim.disk().RemoveFile("store/commitlog/00000000000000004096").has_value());
  StoreOptions lossy = Options();
  lossy.accept_data_loss = true;
  {
    auto store = OpenStore(ctx, sim.runtime(), lossy);
    EXPECT_EQ(store->Put(ctx, TestMessage("T", 0, "next")).value().offset, CommitLogOffset{4096});
    ASSERT_TRUE(store->Close(ctx).has_value());
  }
  auto store = OpenStore(ctx, sim.runtime(), Options());
  EXPECT_EQ(BodiesOf(ctx, *store, "T", 0).back(), "next");
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-77.
SIM_TEST(LogDamage, OfTheNewestMessageIsRefused) {
  std::vector<Stored> stored;
  {
    auto store = OpenStore(ctx, sim.runtime(), Options());
    PutSome(ctx, *store, 0, 12, stored);
    ASSERT_TRUE(store->Close(ctx).has_value());
  }
  Flip(sim, stored.back().at.value + 88);
  const auto opened = MessageStore::Open(ctx, sim.runtime(), Options());
  ASSERT_FALSE(opened.has_value());
  EXPECT_THAT(opened.error().message(),
              HasSubstr(fmt::format("{} at {}: the newest message is damaged", kLogFile,
                                    stored.back().at.value)));
  StoreOptions options = Options();
  options.accept_data_loss = true;
  auto store = OpenStore(ctx, sim.runtime(), options);
  EXPECT_THAT(BodiesOf(ctx, *store, "T", 1), SizeIs(5));
  EXPECT_EQ(store->MaxCommitLogOffset(), stored.back().at);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-78: rot in front of where a start looks.
SIM_TEST(LogDamage, IsFoundByReadersAndSkipped) {
  std::vector<Stored> stored;
  {
    auto store = OpenStore(ctx, sim.runtime(), Options());
    PutSome(ctx, *store, 0, 12, stored);
    ASSERT_TRUE(store->Close(ctx).has_value());
  }
  Flip(sim, stored[4].at.value + 88);
  for (int again = 0; again < 2; ++again) {
    auto store = OpenStore(ctx, sim.runtime(), Options());
    EXPECT_EQ(store->Stats().damaged_range_count, again);
    EXPECT_THAT(BodiesOf(ctx, *store, "T", 0), ElementsAre("0", "2", "6", "8", "10"));
    EXPECT_EQ(store->Stats().damaged_bytes, stored[4].size);
    const auto got = store->Get(ctx, {.topic = "T", .from = {2}, .max_count = 1}).value();
    EXPECT_EQ(got.next_begin, QueueOffset{4});
    EXPECT_EQ(store->MessageAt(ctx, stored[4].at).error().code(), ErrorCode::kCorruption);
    EXPECT_TRUE(store->Close(ctx).has_value());
  }
}

// STORE-91. Messages of 1500 bytes in pages of 4096; the index is made again, and has to read all.
struct BadSectors {
  StoreOptions options = Options();
  std::vector<Stored> stored;

  BadSectors(Context& ctx, Simulation& sim, int32_t queue_file_units = 16) {
    options.commit_log_file_size = 1 << 20;
    options.consume_queue_file_units = queue_file_units;
    auto store = OpenStore(ctx, sim.runtime(), options);
    for (int i = 0; i < 400; ++i) {
      const std::string body = fmt::format("{:04}", i) + std::string(1400, 'x');
      const auto put = store->Put(ctx, KeyedMessage("T", 0, body, fmt::format("k{}", i))).value();
      stored.push_back({put.offset, put.size_bytes});
    }
    EXPECT_TRUE(store->Close(ctx).has_value());
    for (const std::string& file : sim.disk().ListFiles()) {
      if (!file.starts_with("store/index/")) continue;
      EXPECT_TRUE(sim.disk().RemoveFile(file).has_value());
    }
    sim.disk().DropCache();
  }
};

// What a consumer gets whose pulls end after 30 seconds, and that tries again after 3.
std::vector<int> Consume(Context& ctx, MessageStore& store, int seconds_at_most) {
  std::vector<int> numbers;
  QueueOffset next;
  const Tick end = ctx.Now() + seconds(seconds_at_most);
  while (ctx.Now() < end) {
    Context pull = ctx.WithTimeout(seconds(30));
    const auto got = store.Get(pull, {.topic = "T", .from = next});
    if (!got.has_value()) {
      EXPECT_THAT(got.error().code(), AnyOf(ErrorCode::kIoError, ErrorCode::kDeadlineExceeded));
      EXPECT_TRUE(ctx.SleepFor(seconds(3)).has_value());
      continue;
    }
    for (const Bytes& record : got->messages) numbers.push_back(std::stoi(BodyOf(record)));
    next = got->next_begin;
    if (next == got->max) break;
  }
  return numbers;
}

SIM_TEST(LogDamage, IsABadSectorOnceItIsCertain) {
  const BadSectors bad(ctx, sim);
  const int64_t sector = bad.stored[100].at.value + 700;
  ASSERT_TRUE(sim.disk().BreakSector(kLogFile, static_cast<uint64_t>(sector)).has_value());
  std::vector<int> good;
  for (int i = 0; i < 400; ++i) {
    const Stored& message = bad.stored[static_cast<size_t>(i)];
    const int64_t page = sector / 4096 * 4096;
    if (message.at.value + message.size <= page || message.at.value >= page + 4096) {
      good.push_back(i);
    }
  }
  for (int again = 0; again < 2; ++again) {
    auto store = OpenStore(ctx, sim.runtime(), bad.options);
    EXPECT_EQ(Consume(ctx, *store, again == 0 ? 60 : 1), good);
    EXPECT_EQ(store->Stats().damaged_range_count, 1);
    const auto lost = store->MessageAt(ctx, bad.stored[100].at);
    EXPECT_EQ(lost.error().code(), ErrorCode::kCorruption);
    ASSERT_TRUE(ctx.SleepFor(seconds(3)).has_value());
    EXPECT_TRUE(FoundByKey(ctx, *store, 300));
    EXPECT_FALSE(FoundByKey(ctx, *store, 100));
    EXPECT_TRUE(store->Close(ctx).has_value());
  }
}

// A message is damaged, and whoever looks for the next one behind it meets a bad sector.
SIM_TEST(LogDamage, IsPassedWithABadSectorBehindIt) {
  const BadSectors bad(ctx, sim);
  const auto damaged = std::ranges::find_if(bad.stored.begin() + 100, bad.stored.end(), [](auto m) {
    return m.at.value / 4096 != (m.at.value + m.size - 1) / 4096;
  });
  const auto at = static_cast<uint64_t>(damaged->at.value);
  ASSERT_TRUE(sim.disk().RotBit(kLogFile, at + wire::kMagicAt, 0).has_value());
  ASSERT_TRUE(sim.disk().BreakSector(kLogFile, (at / 4096 + 1) * 4096).has_value());
  auto store = OpenStore(ctx, sim.runtime(), bad.options);
  ASSERT_TRUE(ctx.SleepFor(seconds(20)).has_value());
  EXPECT_TRUE(FoundByKey(ctx, *store, 300));
  EXPECT_THAT(Consume(ctx, *store, 60), SizeIs(testing::Ge(394U)));
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-93: the disk tries for longer than a pull lasts.
SIM_TEST(LogDamage, IsPassedAlsoIfEachTryTakesHalfAMinute) {
  BadSectors bad(ctx, sim);
  const auto sector = static_cast<uint64_t>(bad.stored[100].at.value + 700);
  ASSERT_TRUE(sim.disk().BreakSector(kLogFile, sector).has_value());
  bad.options.index_enabled = false;  // It would find the place first.
  auto store = OpenStore(ctx, sim.runtime(), bad.options);
  sim::DiskFaultOptions faults;
  faults.bad_sector_stall = seconds(35);
  sim.disk().SetFaults(faults);
  EXPECT_THAT(Consume(ctx, *store, 600), SizeIs(testing::Ge(396U)));
  EXPECT_EQ(store->Stats().damaged_range_count, 1);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-93.
SIM_TEST(LogDamage, HidesNoMessageInFrontOfABadSector) {
  const BadSectors bad(ctx, sim);
  const auto sector = static_cast<uint64_t>(bad.stored[100].at.value + 700);
  ASSERT_TRUE(sim.disk().BreakSector(kLogFile, sector).has_value());
  auto store = OpenStore(ctx, sim.runtime(), bad.options);
  const auto got = store->Get(ctx, {.topic = "T", .from = {92}});
  ASSERT_TRUE(got.has_value()) << got.error().ToString();
  EXPECT_THAT(got->next_begin.value, testing::AllOf(testing::Ge(97), testing::Le(100)));
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// Nobody has read there but the index.
SIM_TEST(LogDamage, IsABadSectorAlsoForTheIndex) {
  const BadSectors bad(ctx, sim);
  const int64_t sector = bad.stored[100].at.value + 700;
  ASSERT_TRUE(sim.disk().BreakSector(kLogFile, static_cast<uint64_t>(sector)).has_value());
  auto store = OpenStore(ctx, sim.runtime(), bad.options);
  ASSERT_TRUE(ctx.SleepFor(seconds(20)).has_value());
  EXPECT_TRUE(FoundByKey(ctx, *store, 300));
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-47: it would only be made again after 10 seconds.
SIM_TEST(LogDamage, OfTheIndexKeepsNoStoreFromACleanExit) {
  StoreOptions options = Options();
  options.index_slot_count = 4096;
  options.index_entry_count = 1000;
  std::vector<Stored> stored;
  auto store = OpenStore(ctx, sim.runtime(), options);
  PutSome(ctx, *store, 0, 10, stored);
  ASSERT_TRUE(store->Close(ctx).has_value());
  store = OpenStore(ctx, sim.runtime(), options);
  PutSome(ctx, *store, 10, 20, stored);
  for (const std::string& file : sim.disk().ListFiles()) {
    if (!file.starts_with("store/index/")) continue;
    ASSERT_TRUE(sim.disk().BreakSector(file, 0).has_value());
  }
  sim.disk().DropCache();
  const Result<void> closed = store->Close(ctx);
  EXPECT_TRUE(closed.has_value()) << closed.error().ToString();
  EXPECT_FALSE(sim.disk().HasFile("store/abort"));
  store = OpenStore(ctx, sim.runtime(), options);
  for (int i = 0; i < 20; ++i) EXPECT_TRUE(FoundByKey(ctx, *store, i)) << i;
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-47: the newest index file has slots that can't be read.
SIM_TEST(LogDamage, OfTheIndexIsMadeGoodFromTheLog) {
  StoreOptions options = Options();
  options.index_slot_count = 4096;
  options.index_entry_count = 1000;
  std::vector<Stored> stored;
  auto store = OpenStore(ctx, sim.runtime(), options);
  PutSome(ctx, *store, 0, 100, stored);
  ASSERT_TRUE(store->Close(ctx).has_value());
  sim.disk().DropCache();
  for (const std::string& file : sim.disk().ListFiles()) {
    if (!file.starts_with("store/index/")) continue;
    for (const uint64_t at : {4096, 8192, 12288}) {
      ASSERT_TRUE(sim.disk().BreakSector(file, at).has_value());
    }
  }
  store = OpenStore(ctx, sim.runtime(), options);
  PutSome(ctx, *store, 100, 200, stored);
  ASSERT_TRUE(ctx.SleepFor(seconds(30)).has_value());
  for (int i = 0; i < 200; ++i) EXPECT_TRUE(FoundByKey(ctx, *store, i)) << i;
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// The page in which the log ends can't be read, so that nothing can be written there either.
SIM_TEST(LogDamage, AtTheEndIsGivenUpAndWrittenOver) {
  BadSectors bad(ctx, sim);
  const auto last = static_cast<uint64_t>(bad.stored.back().at.value);
  ASSERT_TRUE(sim.disk().BreakSector(kLogFile, last).has_value());
  const auto refused = MessageStore::Open(ctx, sim.runtime(), bad.options);
  ASSERT_FALSE(refused.has_value());
  EXPECT_THAT(refused.error().message(), HasSubstr(kLogFile));
  bad.options.accept_data_loss = true;
  auto store = OpenStore(ctx, sim.runtime(), bad.options);
  EXPECT_THAT(Consume(ctx, *store, 60), SizeIs(testing::Ge(396U)));
  for (int i = 400; i < 410; ++i) {
    const std::string body = fmt::format("{:04}", i) + std::string(1000, 'x');
    const auto put = store->Put(ctx, TestMessage("T", 0, body));
    ASSERT_TRUE(put.has_value()) << put.error().ToString();
  }
  EXPECT_TRUE(store->Close(ctx).has_value());
  bad.options.accept_data_loss = false;
  store = OpenStore(ctx, sim.runtime(), bad.options);
  EXPECT_THAT(Consume(ctx, *store, 60), SizeIs(testing::Ge(406U)));
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-91: below any of the small files. Only that of `lock` is in nobody's way.
SIM_TEST(LogDamage, OfASmallFileKeepsNoStoreClosedThatAcceptsIt) {
  std::vector<Stored> stored;
  auto store = OpenStore(ctx, sim.runtime(), Options());
  PutSome(ctx, *store, 0, 4, stored);
  store->Put(ctx, TestMessage("gone", 0, "x")).value();
  ASSERT_TRUE(store->DeleteTopic(ctx, "gone").has_value());
  ASSERT_TRUE(store->Close(ctx).has_value());
  sim.disk().WriteFile("store/damage", EncodeLogDamage({{stored[1].at, stored[2].at, "test"}}));
  sim.disk().WriteFile("store/unwrittenqueues", EncodeQueueSnapshot({}));
  sim.disk().RemoveFile("store/deletions.twin").value();
  sim.disk().SyncEverything();
  const sim::DiskImage image = sim.disk().Image();
  for (const std::string name : {"lock", "checkpoint", "damage", "deletions", "unwrittenqueues"}) {
    SCOPED_TRACE(name);
    sim.disk().Restore(image);
    ASSERT_TRUE(sim.disk().BreakSector("store/" + name, 0).has_value());
    sim.disk().DropCache();
    StoreOptions options = Options();
    if (name != "lock") {
      const auto refused = MessageStore::Open(ctx, sim.runtime(), options);
      ASSERT_FALSE(refused.has_value());
      EXPECT_THAT(refused.error().message(), HasSubstr("store/" + name));
      EXPECT_THAT(refused.error().message(), HasSubstr("acceptDataLoss=true"));
      options.accept_data_loss = true;
    }
    for (int again = 0; again < 2; ++again) {
      const auto opened = MessageStore::Open(ctx, sim.runtime(), options);
      ASSERT_TRUE(opened.has_value()) << opened.error().ToString();
      EXPECT_THAT(BodiesOf(ctx, **opened, "T", 0), ElementsAre("0", "2"));
      ASSERT_TRUE((*opened)->Close(ctx).has_value());
      options.accept_data_loss = false;
    }
  }
}

// STORE-47: a start after a crash writes the slots again, and has to read the page between two
// writes.
SIM_TEST(LogDamage, OfTheIndexKeepsNoStoreClosed) {
  StoreOptions options = Options();
  options.index_slot_count = 300'000;
  std::vector<Stored> stored;
  auto store = OpenStore(ctx, sim.runtime(), options);
  PutSome(ctx, *store, 0, 10, stored);
  ASSERT_TRUE(store->Close(ctx).has_value());
  sim.disk().WriteFile("store/abort", "1");
  for (const std::string& file : sim.disk().ListFiles()) {
    if (!file.starts_with("store/index/")) continue;
    sim.disk().WriteFile(file, sim.disk().ReadFile(file).value());  // A sparse page has no sector.
    ASSERT_TRUE(sim.disk().BreakSector(file, 1 << 20).has_value());
  }
  sim.disk().DropCache();
  auto opened = MessageStore::Open(ctx, sim.runtime(), options);
  ASSERT_TRUE(opened.has_value()) << opened.error().ToString();
  for (int i = 0; i < 10; ++i) EXPECT_TRUE(FoundByKey(ctx, **opened, i)) << i;
  EXPECT_TRUE((*opened)->Close(ctx).has_value());
}

// Readers have found a larger part of it: who goes on from within would read there for ever.
SIM_TEST(LogDamage, IsSkippedAlsoFromWithin) {
  StoreOptions options = Options();
  options.commit_log_file_size = 1 << 20;
  std::vector<Stored> stored;
  auto store = OpenStore(ctx, sim.runtime(), options);
  PutSome(ctx, *store, 0, 3, stored);
  ASSERT_TRUE(store->Close(ctx).has_value());
  auto log = CommitLog::Open(ctx, sim.runtime().files(), "store/commitlog", 1 << 20, false).value();
  LogDamage damage;
  damage.Add({.from = stored[0].at, .to = stored[2].at, .reason = "test"});
  LogScanner scanner(*log, stored[1].at, stored[2].at + stored[2].size, {.damage = &damage});
  const auto next = scanner.Next(ctx);
  ASSERT_TRUE(next.has_value() && next->has_value());
  EXPECT_EQ((*next)->physical_offset, stored[2].at);
}

// STORE-95: 400 units lie in 25 files of 320 bytes, or in two pages of one.
SIM_TEST(QueueDamage, ByBadSectorsIsMadeGoodFromTheLog) {
  for (const int32_t file_units : {16, 1000}) {
    BadSectors bad(ctx, sim, file_units);
    auto store = OpenStore(ctx, sim.runtime(), bad.options);
    sim.disk().DropCache();
    for (const std::string& file : sim.disk().ListFiles()) {
      if (!file.starts_with("store/consumequeue/")) continue;
      ASSERT_TRUE(sim.disk().BreakSector(file, 0).has_value());
      static_cast<void>(sim.disk().BreakSector(file, 4096));
    }
    std::vector<int> all(400);
    std::iota(all.begin(), all.end(), 0);
    EXPECT_EQ(Consume(ctx, *store, 300), all);
    EXPECT_EQ(store->Stats().damaged_range_count, 0);
    EXPECT_TRUE(store->Close(ctx).has_value());
    sim.disk().Wipe();
  }
}

// STORE-95: to write a page again, the end of its file may have to be cut off.
SIM_TEST_SEEDS(QueueDamage, IsMadeGoodAlsoIfThePowerGoesMeanwhile, /*seeds=*/60) {
  BadSectors bad(ctx, sim, 16);
  bad.options.queue_snapshot_from = 0;
  auto store = OpenStore(ctx, sim.runtime(), bad.options);
  sim.disk().DropCache();
  // Not of the newest file: a start looks at that, whatever a snapshot says.
  const char* file = "store/consumequeue/T/0/00000000000000000000";
  ASSERT_TRUE(sim.disk().BreakSector(file, 0).has_value());
  EXPECT_TRUE(store->Get(ctx, {.topic = "T"}).has_value());
  const auto pause = sim.runtime().random().Draw("test: pause", 1, 2'000);
  ASSERT_TRUE(ctx.SleepFor(microseconds(pause)).has_value());
  sim.disk().CutPower();
  EXPECT_FALSE(store->Close(ctx).has_value());

  store = OpenStore(ctx, sim.runtime(), bad.options);
  EXPECT_THAT(Consume(ctx, *store, 300), SizeIs(400U));
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-95: a second later its messages may have expired.
SIM_TEST_SEEDS(QueueDamage, IsMadeGoodForGood, /*seeds=*/20) {
  BadSectors bad(ctx, sim, 16);
  const std::string file = "store/consumequeue/T/0/00000000000000000000";
  const std::string units = sim.disk().ReadFile(file).value();
  auto store = OpenStore(ctx, sim.runtime(), bad.options);
  sim.disk().DropCache();
  ASSERT_TRUE(sim.disk().BreakSector(file, 0).has_value());
  while (!store->Get(ctx, {.topic = "T"}).has_value()) {
    ASSERT_TRUE(ctx.SleepFor(milliseconds(100)).has_value());
  }
  ASSERT_TRUE(ctx.SleepFor(seconds(1)).has_value());
  sim.disk().CutPower();
  EXPECT_FALSE(store->Close(ctx).has_value());
  EXPECT_EQ(sim.disk().ReadFile(file).value(), units);
}

// STORE-65: a sector goes bad when the start has read it and is about to cut the file.
SIM_TEST(QueueDamage, DuringAStartEndsNoStart) {
  const BadSectors bad(ctx, sim, 1000);
  static_cast<void>(sim.disk().RemoveFile("store/queuesnapshot"));  // Else no file is cut.
  sim.disk().WriteFile("store/abort", "1");
  sim.disk().SyncEverything();
  const sim::DiskImage image = sim.disk().Image();
  for (microseconds delay{0}; delay < milliseconds(20); delay += microseconds(50)) {
    SCOPED_TRACE(delay.count());
    sim.disk().Restore(image);
    sim.disk().DropCache();
    runtime::TaskGroup beside(ctx);
    beside.Spawn("break", [&](Context& own) {
      static_cast<void>(own.SleepFor(delay));
      sim.disk().DropCache();
      for (const std::string& file : sim.disk().ListFiles()) {
        if (file.starts_with("store/consumequeue/")) {
          static_cast<void>(sim.disk().BreakSector(file, 4096));
        }
      }
    });
    auto store = MessageStore::Open(ctx, sim.runtime(), bad.options);
    beside.Wait();
    ASSERT_TRUE(store.has_value()) << store.error().ToString();
    static_cast<void>((*store)->Close(ctx));
  }
}

// A changed bit makes an offset negative, as if its message had expired long ago.
SIM_TEST(QueueDamage, OfAnOffsetHidesNoMessage) {
  const BadSectors bad(ctx, sim, 1000);
  const std::string file = "store/consumequeue/T/0/00000000000000000000";
  ASSERT_TRUE(sim.disk().RotBit(file, 100 * kUnitSize, 7).has_value());
  auto store = OpenStore(ctx, sim.runtime(), bad.options);
  EXPECT_THAT(Consume(ctx, *store, 1), SizeIs(400U));
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// A changed bit makes a message reach over the end of its log file.
SIM_TEST(QueueDamage, OfASizeHidesNoMessage) {
  std::vector<Stored> stored;
  auto store = OpenStore(ctx, sim.runtime(), Options());
  PutSome(ctx, *store, 0, kMessages, stored);
  ASSERT_TRUE(store->Close(ctx).has_value());
  const std::string file = "store/consumequeue/T/0/00000000000000000000";
  std::string units = sim.disk().ReadFile(file).value();
  units[10 * kUnitSize + 10] ^= 8;  // 2048 bytes more.
  sim.disk().WriteFile(file, units);
  store = OpenStore(ctx, sim.runtime(), Options());
  EXPECT_THAT(BodiesOf(ctx, *store, "T", 0), SizeIs(kMessages / 2));
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-93: the second file of the queue can't be read, and a bad sector of the log delays its
// repair.
SIM_TEST(QueueDamage, HidesNoMessageInFrontOfIt) {
  const BadSectors bad(ctx, sim, 16);
  const char* file = "store/consumequeue/T/0/00000000000000000320";
  ASSERT_TRUE(sim.disk().BreakSector(file, 0).has_value());
  auto store = OpenStore(ctx, sim.runtime(), bad.options);
  const auto in_log = static_cast<uint64_t>(bad.stored[19].at.value);
  ASSERT_TRUE(sim.disk().BreakSector("store/commitlog/00000000000000000000", in_log).has_value());
  sim.disk().DropCache();
  const auto got = store->Get(ctx, {.topic = "T", .from = {12}});
  ASSERT_TRUE(got.has_value()) << got.error().ToString();
  EXPECT_EQ(got->next_begin, QueueOffset{16});
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// Its last page can't be read, and the next units have to go there.
SIM_TEST(QueueDamage, AtTheEndOfAQueueLetsItGoOn) {
  BadSectors bad(ctx, sim, 1000);
  auto store = OpenStore(ctx, sim.runtime(), bad.options);
  sim.disk().DropCache();
  const std::string file = "store/consumequeue/T/0/00000000000000000000";
  ASSERT_TRUE(sim.disk().BreakSector(file, 4096).has_value());
  ASSERT_TRUE(store->Put(ctx, TestMessage("T", 0, "0400")).has_value());
  ASSERT_TRUE(ctx.SleepFor(seconds(30)).has_value());
  EXPECT_EQ(store->Stats().unwritten_queue_count, 0U);
  EXPECT_TRUE(store->Close(ctx).has_value());
  const Files files = StoreFilesOf(sim.disk());
  const storectl::StoreImage image(storectl::ViewsOf(files),
                                   {.index_slots = bad.options.index_slot_count});
  EXPECT_THAT(image.findings(), IsEmpty());
  EXPECT_EQ(image.message_count(), 401U);
}

SIM_TEST(LogDamage, IsNoneIfTheWholeDiskCannotBeRead) {
  const BadSectors bad(ctx, sim);
  auto store = OpenStore(ctx, sim.runtime(), bad.options);
  sim.disk().DropCache();
  for (uint64_t at = 0; at < (1U << 20); at += 512) {
    ASSERT_TRUE(sim.disk().BreakSector(kLogFile, at).has_value());
  }
  EXPECT_THAT(Consume(ctx, *store, 60), IsEmpty());
  EXPECT_EQ(store->Stats().damaged_range_count, 0);
  static_cast<void>(store->Close(ctx));
}

// STORE-91: a start does not wait; but it goes on without what is lost if it is told to.
SIM_TEST(LogDamage, IsABadSectorAtAStartThatAcceptsIt) {
  BadSectors bad(ctx, sim);
  const auto sector = static_cast<uint64_t>(bad.stored[100].at.value + 700);
  ASSERT_TRUE(sim.disk().BreakSector(kLogFile, sector).has_value());
  ASSERT_TRUE(sim.disk().RemoveFile("store/queuesnapshot").has_value());
  ASSERT_TRUE(sim.disk().RemoveFile("store/consumequeue/T/0/00000000000000000000").has_value());
  const auto refused = MessageStore::Open(ctx, sim.runtime(), bad.options);
  ASSERT_FALSE(refused.has_value());
  EXPECT_THAT(refused.error().message(), HasSubstr(kLogFile));
  bad.options.accept_data_loss = true;
  auto store = OpenStore(ctx, sim.runtime(), bad.options);
  EXPECT_THAT(Consume(ctx, *store, 1), SizeIs(testing::Ge(396U)));
  EXPECT_EQ(store->Stats().damaged_range_count, 1);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-74: the search reads 256 KiB at a time, from the second damaged byte on. The next message
// begins ten bytes before the end of the first read.
SIM_TEST(LogDamage, HidesNoMessageWhoseHeadLiesAcrossTwoReads) {
  constexpr int64_t kLost = (256 << 10) + 1 - 10;
  StoreOptions options = Options();
  options.commit_log_file_size = 1 << 20;
  options.max_message_size = kLost;
  {
    auto store = OpenStore(ctx, sim.runtime(), options);
    const std::string body(kLost - 91 - 1, 'x');
    ASSERT_EQ(store->Put(ctx, TestMessage("T", 0, body))->size_bytes, kLost);
    for (const auto* next : {"1", "2"}) store->Put(ctx, TestMessage("T", 0, next)).value();
    ASSERT_TRUE(store->Close(ctx).has_value());
  }
  Flip(sim, 4);  // The magic of the first.
  // All is built again.
  ASSERT_TRUE(sim.disk().RemoveFile("store/queuesnapshot").has_value());
  ASSERT_TRUE(sim.disk().RemoveFile("store/consumequeue/T/0/00000000000000000000").has_value());
  auto store = OpenStore(ctx, sim.runtime(), options);
  EXPECT_THAT(BodiesOf(ctx, *store, "T", 0), ElementsAre("1", "2"));
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-78.
SIM_TEST(LogDamage, IsNoneIfTheUnitIsWrong) {
  std::vector<Stored> stored;
  {
    auto store = OpenStore(ctx, sim.runtime(), Options());
    PutSome(ctx, *store, 0, 12, stored);
    ASSERT_TRUE(store->Close(ctx).has_value());
  }
  const std::string path = "store/consumequeue/T/0/00000000000000000000";
  const std::string units = sim.disk().ReadFile(path).value();
  for (const size_t byte : {0U, 7U, 8U, 11U, 19U}) {  // Offset, size, tags code.
    std::string wrong = units;
    wrong[20 * 2 + byte] ^= byte == 8 ? 0x40 : 1;  // A gigabyte is no size either.
    sim.disk().WriteFile(path, wrong);
    auto store = OpenStore(ctx, sim.runtime(), Options());
    EXPECT_THAT(BodiesOf(ctx, *store, "T", 0), ElementsAre("0", "2", "4", "6", "8", "10"));
    EXPECT_EQ(store->Stats().damaged_range_count, 0);
    EXPECT_TRUE(store->Close(ctx).has_value());
    EXPECT_EQ(sim.disk().ReadFile(path).value(), units);
  }
}

// STORE-78: all messages have one size, and the unit is that of the message in front.
SIM_TEST(LogDamage, IsNoneIfAUnitPointsToTheMessageInFront) {
  std::vector<Stored> stored;
  auto store = OpenStore(ctx, sim.runtime(), Options());
  PutSome(ctx, *store, 0, 8, stored);
  ASSERT_TRUE(store->Close(ctx).has_value());
  const std::string path = "store/consumequeue/T/0/00000000000000000000";
  const std::string units = sim.disk().ReadFile(path).value();
  sim.disk().WriteFile(path, std::string(units).replace(20, 20, units.substr(0, 20)));
  store = OpenStore(ctx, sim.runtime(), Options());
  EXPECT_THAT(BodiesOf(ctx, *store, "T", 0), ElementsAre("0", "2", "4", "6"));
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-78: the message of a wrong unit is far away, and readers don't wait that long. Each goes on
// where the one before had to end.
SIM_TEST(LogDamage, IsSearchedForByOneReaderAfterAnother) {
  StoreOptions options = Options();
  options.commit_log_file_size = 4 << 20;
  auto store = OpenStore(ctx, sim.runtime(), options);
  for (int i = 0; i < 3; ++i) {
    store->Put(ctx, TestMessage("T", 0, fmt::to_string(i))).value();
    for (int j = 0; j < 1500; ++j)
      store->Put(ctx, TestMessage("U", 0, std::string(1900, 'x'))).value();
  }
  ASSERT_TRUE(store->Close(ctx).has_value());
  store = OpenStore(ctx, sim.runtime(), options);
  sim.disk().DropCache();
  ASSERT_TRUE(sim.disk()
                  .Corrupt("store/consumequeue/T/0/00000000000000000000", kUnitSize,
                           AsBytes(std::string(kUnitSize, '\0')))
                  .has_value());
  sim.disk().SetThrottle(0, 1 << 20);
  int readers = 0;
  for (bool found = false; !found && readers < 20; ++readers) {
    sim.disk().DropCache();
    Context patient = ctx.WithTimeout(seconds(2));
    const auto got = store->Get(patient, {.topic = "T", .from = {1}, .max_count = 1});
    found = got.has_value() && !got->messages.empty() && BodyOf(got->messages[0]) == "1";
  }
  EXPECT_GT(readers, 1);
  EXPECT_LT(readers, 20);
  sim.disk().SetThrottle(0, 0);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-78: messages with the same offsets were deleted.
SIM_TEST(LogDamage, OfManyUnitsBringsNoDeletedMessageBack) {
  StoreOptions options = Options();
  options.consume_queue_file_units = 300;
  auto store = OpenStore(ctx, sim.runtime(), options);
  for (int i = 0; i < 200; ++i) store->Put(ctx, TestMessage("T", 0, "old")).value();
  ASSERT_TRUE(store->DeleteTopic(ctx, "T").has_value());
  for (int i = 0; i < 200; ++i) store->Put(ctx, TestMessage("T", 0, "new")).value();
  ASSERT_TRUE(store->Close(ctx).has_value());
  store = OpenStore(ctx, sim.runtime(), options);
  ASSERT_TRUE(sim.disk()
                  .Corrupt("store/consumequeue/T/0/00000000000000000000", 0,
                           AsBytes(std::string(100 * kUnitSize, '\0')))
                  .has_value());
  const auto bodies = BodiesOf(ctx, *store, "T", 0);
  EXPECT_THAT(bodies, SizeIs(200));
  EXPECT_THAT(bodies, Each("new"));
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-78: what the disk has lost has no tags either.
SIM_TEST(LogDamage, OfUnitsHidesNothingFromAReaderOfOneTag) {
  StoreOptions options = Options();
  options.consume_queue_file_units = 300;
  auto store = OpenStore(ctx, sim.runtime(), options);
  for (int i = 0; i < 40; ++i) {
    store->Put(ctx, TaggedMessage("T", 0, fmt::to_string(i), i % 2 == 0 ? "red" : "blue")).value();
  }
  ASSERT_TRUE(store->Close(ctx).has_value());
  store = OpenStore(ctx, sim.runtime(), options);
  ASSERT_TRUE(sim.disk()
                  .Corrupt("store/consumequeue/T/0/00000000000000000000", 10 * kUnitSize,
                           AsBytes(std::string(10 * kUnitSize, '\0')))
                  .has_value());
  const TagIs red("red");
  EXPECT_THAT(BodiesOf(ctx, *store, "T", 0, {}, &red), SizeIs(20));
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// Nobody has promised anything behind the checkpoint, or without one; but so much is never
// unsynced. STORE-74.
SIM_TEST(LogDamage, IsToldFromATornEndByWhatFollows) {
  constexpr int kCount = 120;
  std::vector<Stored> stored;
  StoreOptions options = Options();
  options.max_unsynced_bytes = 4 * 110;
  {
    auto store = OpenStore(ctx, sim.runtime(), options);
    PutSome(ctx, *store, 0, kCount, stored);
    ASSERT_TRUE(store->Close(ctx).has_value());
  }
  Checkpoint old = *DecodeCheckpoint(AsBytes(sim.disk().ReadFile("store/checkpoint").value()));
  old.positions = Checkpoint::Positions{.log_durable = stored[1].at,
                                        .queues_durable = {},
                                        .indexed = {},
                                        .index_last = CommitLogOffset{-1}};
  const sim::DiskImage whole = sim.disk().Image();
  for (const bool checkpoint : {false, true}) {
    for (const size_t hit : {2U, 111U}) {
      SCOPED_TRACE(fmt::format("{} {}", checkpoint, hit));
      sim.disk().Restore(whole);
      ASSERT_TRUE(sim.disk().RemoveFile("store/checkpoint").has_value());
      if (checkpoint) sim.disk().WriteFile("store/checkpoint", EncodeCheckpoint(old));
      sim.disk().WriteFile("store/abort", "1");
      const auto file_size = static_cast<size_t>(options.commit_log_file_size);
      const auto at = static_cast<size_t>(stored[hit].at.value + 88);
      const std::string path = fmt::format("store/commitlog/{:020}", at / file_size * file_size);
      std::string bytes = sim.disk().ReadFile(path).value();
      bytes[at % file_size] ^= 1;
      sim.disk().WriteFile(path, bytes);
      auto store = OpenStore(ctx, sim.runtime(), options);
      const bool is_torn = checkpoint && hit == 111;
      EXPECT_THAT(BodiesOf(ctx, *store, "T", 1), SizeIs(is_torn ? 55 : (kCount / 2) - (hit % 2)));
      EXPECT_EQ(store->Stats().damaged_range_count, is_torn ? 0 : 1);
      EXPECT_TRUE(store->Close(ctx).has_value());
    }
  }
}

TEST(LogDamage, RoundTripsAndRefusesWhatIsNone) {
  const std::vector<LogDamage::Range> ranges = {{{10}, {20}, "why \"so\""}, {{30}, {31}, ""}};
  EXPECT_EQ(DecodeLogDamage(EncodeLogDamage(ranges)).value(), ranges);
  for (const auto* text :
       {"", "{}", "[]", R"({"ranges":[{"from":5}]})", R"({"ranges":[{"from":5,"to":5}]})"}) {
    EXPECT_FALSE(DecodeLogDamage(text).has_value()) << text;
  }
}

TEST(LogDamage, FindsWhatItKnows) {
  LogDamage damage;
  EXPECT_TRUE(damage.Add({{10}, {20}, "a"}));
  EXPECT_FALSE(damage.Add({{12}, {20}, "b"}));
  EXPECT_TRUE(damage.Add({{30}, {40}, "c"}));
  EXPECT_TRUE(damage.Add({{10}, {25}, "d"}));
  EXPECT_THAT(damage.ranges(), SizeIs(2));
  EXPECT_EQ(damage.Find({24})->reason, "d");
  EXPECT_EQ(damage.Find({25}), nullptr);
  EXPECT_EQ(damage.bytes(), 25);
  damage.Keep({25}, {35});
  EXPECT_THAT(damage.ranges(), ElementsAre(LogDamage::Range{{30}, {35}, "c"}));
}

TEST(LogDamage, RangesDoNotReachIntoOneAnother) {
  LogDamage damage;
  for (const int64_t from : {10, 30, 50, 20, 15}) damage.Add({{from}, {from + 15}, ""});
  EXPECT_THAT(damage.ranges(),
              ElementsAre(LogDamage::Range{{10}, {45}, ""}, LogDamage::Range{{50}, {65}, ""}));
}

}  // namespace
}  // namespace rmq::store
