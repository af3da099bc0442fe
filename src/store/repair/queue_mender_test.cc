// Files of queues that are lost under a running store, or behind the back of a queue snapshot,
// and units that are corrupt.
#include <gmock/gmock.h>

#include <string>
#include <vector>

#include "runtime/gate.h"
#include "runtime/replace_file.h"
#include "sim/sim_test.h"
#include "store/first_behind.h"
#include "store/queue/consume_queue.h"
#include "store/replicated_log.h"
#include "store/store_for_test.h"

namespace rmq::store {
namespace {

constexpr int kQueueLength = 1000;

// Queue 0 of T has three files of two pages each, and shares the log with queue 1.
class LosingStore {
 public:
  LosingStore(Context& ctx, sim::Simulation& sim) : sim_(sim) {
    options_.commit_log_file_size = 1 << 16;
    options_.consume_queue_file_units = 400;
    options_.queue_snapshot_from = 0;
    options_.hot_tail_size = 0;
    const auto store = Open(ctx);
    for (int i = 0; i < kQueueLength; ++i) {
      bodies.push_back(fmt::to_string(i));
      for (const int queue : {0, 1})
        store->Put(ctx, TestMessage("T", queue, bodies.back())).value();
    }
    EXPECT_TRUE(store->Close(ctx).has_value());
  }

  static std::string File(int number) {
    return fmt::format("store/consumequeue/T/0/{:020}", 8000 * number);
  }
  std::unique_ptr<MessageStore> Open(Context& ctx) {
    return OpenStore(ctx, sim_.runtime(), options_);
  }

  std::vector<std::string> bodies;

 private:
  sim::Simulation& sim_;
  StoreOptions options_ = SmallStore(FlushMode::kSyncFlush);
};

// STORE-95.
SIM_TEST(QueueMender, MakesAFileAgainThatIsGoneOrShort) {
  LosingStore losing(ctx, sim);
  const std::string whole = sim.disk().ReadFile(LosingStore::File(1)).value();
  for (const size_t left : {0, 7, 4096, 5001}) {
    SCOPED_TRACE(left);
    ASSERT_TRUE(sim.disk().RemoveFile(LosingStore::File(1)).has_value());
    if (left > 0) sim.disk().WriteFile(LosingStore::File(1), whole.substr(0, left));
    auto store = losing.Open(ctx);
    EXPECT_EQ(BodiesOf(ctx, *store, "T", 0), losing.bodies);
    ASSERT_TRUE(ctx.SleepFor(seconds(1)).has_value());
    EXPECT_EQ(sim.disk().ReadDurableFile(LosingStore::File(1)), whole);
    ASSERT_TRUE(store->Close(ctx).has_value());
    ASSERT_TRUE(losing.Open(ctx)->Close(ctx).has_value());  // This run writes a snapshot again.
  }
}

// STORE-95: delays, timers and transactions pass over a unit that is not found.
SIM_TEST(QueueMender, AUnitThatItsFileLacksIsNotTakenForAHole) {
  LosingStore losing(ctx, sim);
  const std::string whole = sim.disk().ReadFile(LosingStore::File(1)).value();
  const ConsumeQueueUnit entry = DecodeUnit(AsBytes(whole).data() + 100 * kUnitSize);
  const sim::DiskImage image = sim.disk().Image();
  for (const bool gone : {true, false}) {
    SCOPED_TRACE(gone);
    sim.disk().Restore(image);
    ASSERT_TRUE(sim.disk().RemoveFile(LosingStore::File(1)).has_value());
    if (!gone) sim.disk().WriteFile(LosingStore::File(1), "");
    auto store = losing.Open(ctx);
    EXPECT_EQ(store->UnitAt(ctx, "T", 0, QueueOffset{500}).value().offset, entry.offset);
    EXPECT_TRUE(store->Close(ctx).has_value());
  }
}

// STORE-22, STORE-25: the oldest log file is gone, and the rebuilt queue begins with holes.
SIM_TEST(QueueMender, ARottenHoleInFrontOfAQueueIsNotItsMinimum) {
  LosingStore losing(ctx, sim);
  ASSERT_TRUE(sim.disk().RemoveFile("store/commitlog/00000000000000000000").has_value());
  for (const std::string& file : sim.disk().ListFiles()) {
    if (file.starts_with("store/commitlog/") || file == "store/lock") continue;
    ASSERT_TRUE(sim.disk().RemoveFile(file).has_value());
  }
  auto store = losing.Open(ctx);
  const std::optional<QueueOffset> min = store->MinOffset("T", 0);
  ASSERT_GT(min, QueueOffset{0});
  ASSERT_TRUE(store->Close(ctx).has_value());
  ASSERT_TRUE(sim.disk().RemoveFile("store/queuesnapshot").has_value());
  // Not the first hole: a start checks the edges of each file, and would rebuild the queue.
  ASSERT_TRUE(sim.disk().RotBit(LosingStore::File(0), 5 * 20, 1).has_value());
  sim.disk().DropCache();
  store = losing.Open(ctx);
  EXPECT_EQ(store->MinOffset("T", 0), min);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-94, STORE-95: the neighbours of each file are gone, too.
SIM_TEST(QueueMender, MakesAllFilesOfAQueueAgainAndWritesOn) {
  LosingStore losing(ctx, sim);
  for (const int file : {0, 1, 2}) {
    ASSERT_TRUE(sim.disk().RemoveFile(LosingStore::File(file)).has_value());
  }
  auto store = losing.Open(ctx);
  losing.bodies.emplace_back("next");
  store->Put(ctx, TestMessage("T", 0, "next")).value();
  ASSERT_TRUE(ctx.SleepFor(minutes(2)).has_value());
  EXPECT_EQ(store->Stats().unwritten_queue_count, 0);
  EXPECT_EQ(BodiesOf(ctx, *store, "T", 0), losing.bodies);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-95.
SIM_TEST_SEEDS(QueueMender, FinishesAFileWhoseRepairAPowerCutHasInterrupted, /*seeds=*/30) {
  LosingStore losing(ctx, sim);
  const std::string whole = sim.disk().ReadFile(LosingStore::File(1)).value();
  ASSERT_TRUE(sim.disk().RemoveFile(LosingStore::File(1)).has_value());
  sim.disk().SyncEverything();
  auto store = losing.Open(ctx);
  EXPECT_TRUE(store->Get(ctx, {.topic = "T", .from = {500}}).has_value());
  for (int tries = 0; !sim.disk().HasFile(LosingStore::File(1)); ++tries) {
    ASSERT_LT(tries, 100'000);
    ASSERT_TRUE(ctx.SleepFor(microseconds(20)).has_value());
  }
  const auto pause = sim.runtime().random().Draw("test: pause", 1, 2'000);
  ASSERT_TRUE(ctx.SleepFor(microseconds(pause)).has_value());
  sim.disk().CutPower();
  EXPECT_FALSE(store->Close(ctx).has_value());

  store = losing.Open(ctx);
  EXPECT_EQ(BodiesOf(ctx, *store, "T", 0), losing.bodies);
  ASSERT_TRUE(ctx.SleepFor(seconds(1)).has_value());
  EXPECT_EQ(sim.disk().ReadFile(LosingStore::File(1)), whole);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-95: three pages share the first block of the file, and two the incomplete last one. The
// reader asks for only one of them.
SIM_TEST(QueueMender, ReplacesABadSectorThatSeveralPagesShare) {
  LosingStore losing(ctx, sim);
  const std::string whole = sim.disk().ReadFile(LosingStore::File(1)).value();
  for (const uint64_t sector : {0, 4096}) {
    SCOPED_TRACE(sector);
    const auto store = losing.Open(ctx);
    sim.disk().BreakSector(LosingStore::File(1), sector).value();
    sim.disk().DropCache();
    const auto got = store->Get(ctx, {.topic = "T", .from = {650}});
    ASSERT_TRUE(got.has_value()) << got.error().ToString();
    EXPECT_EQ(BodyOf(got->messages.at(0)), "650");
    ctx.SleepFor(seconds(1)).value();
    sim.disk().DropCache();
    EXPECT_EQ(runtime::ReadWholeFile(ctx, sim.files(), LosingStore::File(1)), whole);
    store->Close(ctx).value();
  }
}

// STORE-95: the disk takes no writes, so the readers have only the pages in memory.
SIM_TEST(QueueMender, ServesRepairedPagesThatCannotBeWritten) {
  LosingStore losing(ctx, sim);
  sim.disk().RemoveFile(LosingStore::File(1)).value();
  const auto store = losing.Open(ctx);
  sim.disk().SetCapacity(sim.disk().used_bytes());
  EXPECT_EQ(BodiesOf(ctx, *store, "T", 0), losing.bodies);
  sim.disk().SetCapacity(uint64_t{1} << 40);
  store->Close(ctx).value();
}

// STORE-95: the block behind the queue's last entry has a bad sector, and belongs to no page.
SIM_TEST(QueueMender, AQueueGrowsIntoABadSector) {
  LosingStore losing(ctx, sim);
  const auto store = losing.Open(ctx);
  // A block of a sparse file has no sectors until it has data.
  sim.disk().Corrupt(LosingStore::File(2), 7999, AsBytes("x")).value();
  sim.disk().BreakSector(LosingStore::File(2), 4096).value();
  sim.disk().DropCache();
  for (int i = 0; i < 10; ++i) store->Put(ctx, TestMessage("T", 0, "next")).value();
  ctx.SleepFor(seconds(10)).value();
  EXPECT_EQ(store->Stats().unwritten_queue_count, 0);
  store->Close(ctx).value();
}

constexpr int kRottingLength = 24;

// A closed store whose queue 0 of T has one file. A file of the log holds eight of its messages.
class RottingStore {
 public:
  RottingStore(Context& ctx, sim::Simulation& sim) : sim_(sim) {
    options_.consume_queue_file_units = 100;
    const auto store = Open(ctx);
    for (int i = 0; i < kRottingLength; ++i) {
      puts.push_back(store->Put(ctx, TestMessage("T", 0, std::string(400, 'x'))).value());
      ctx.SleepFor(milliseconds(1)).value();
    }
    store->Close(ctx).value();
  }

  std::unique_ptr<MessageStore> Open(Context& ctx) {
    return OpenStore(ctx, sim_.runtime(), options_);
  }
  void PointUnitTo(int at, int64_t position) {
    std::string bytes;
    AppendBigEndian(bytes, position);
    sim_.disk().Corrupt(LosingStore::File(0), at * kUnitSize, AsBytes(bytes)).value();
  }
  // Calls `check` with a running store in which one unit points too low or too high.
  template <typename Check>
  void WithEachUnitCorrupt(Context& ctx, const Check& check) {
    const sim::DiskImage image = sim_.disk().Image();
    for (int at = 0; at < kRottingLength && !testing::Test::HasFailure(); ++at) {
      for (const int64_t position : {4000, 1 << 30}) {
        SCOPED_TRACE(fmt::format("unit {} points to {}", at, position));
        sim_.disk().Restore(image);
        const auto store = Open(ctx);
        PointUnitTo(at, position);
        check(*store);
        EXPECT_TRUE(store->Close(ctx).has_value());
      }
    }
    sim_.disk().Restore(image);
  }

  std::vector<PutResult> puts;

 private:
  sim::Simulation& sim_;
  StoreOptions options_ = SmallStore();
};

// STORE-73, STORE-78.
SIM_TEST(QueueMender, ACorruptUnitDoesNotMoveTheCutOfItsQueue) {
  RottingStore rotting(ctx, sim);
  rotting.WithEachUnitCorrupt(ctx, [&](MessageStore& store) {
    store.TruncateTo(ctx, rotting.puts[20].offset).value();
    EXPECT_EQ(store.MaxOffset("T", 0).value().value, 20);
  });
}

// STORE-73, STORE-78: by that unit, the queue has no message behind the cut.
SIM_TEST(QueueMender, AQueueIsCutAlthoughItsLastUnitWasCorruptAtTheStart) {
  RottingStore rotting(ctx, sim);
  for (const int cut : {23, 10}) {
    const sim::DiskImage image = sim.disk().Image();
    rotting.PointUnitTo(kRottingLength - 1, 100);
    const auto store = rotting.Open(ctx);
    store->TruncateTo(ctx, rotting.puts[cut].offset).value();
    EXPECT_EQ(store->MaxOffset("T", 0).value().value, cut);
    EXPECT_TRUE(store->Close(ctx).has_value());
    sim.disk().Restore(image);
  }
}

// STORE-28, STORE-78.
SIM_TEST(QueueMender, ACorruptUnitDoesNotMoveTheOffsetForATime) {
  RottingStore rotting(ctx, sim);
  const WallTime time = rotting.puts[5].store_time;
  for (const TimeBoundary boundary : {TimeBoundary::kLower, TimeBoundary::kUpper}) {
    rotting.WithEachUnitCorrupt(ctx, [&](MessageStore& store) {
      EXPECT_EQ(store.OffsetByTime(ctx, "T", 0, time, boundary).value().value, 5);
    });
  }
}

void ExpireLogBefore(Context& ctx, MessageStore& store, CommitLogOffset begin) {
  store.KeepWhatIsNeeded([begin] { return Pin{.from = begin}; });
  store.SetRetention({.reserved = hours(0), .interval = seconds(1)});
  store.DeleteExpired();
  ctx.SleepFor(seconds(5)).value();
  EXPECT_EQ(store.MinCommitLogOffset(), begin);
}

// STORE-25, STORE-78.
SIM_TEST(QueueMender, ACorruptUnitDoesNotMoveTheMinimumOfItsQueue) {
  RottingStore rotting(ctx, sim);
  rotting.WithEachUnitCorrupt(ctx, [&](MessageStore& store) {
    ExpireLogBefore(ctx, store, rotting.puts[8].offset);
    EXPECT_EQ(store.MinOffset("T", 0).value().value, 8);
  });
}

// STORE-25, seed 64000086. Retention checks the other queues while the failed one is read again.
SIM_TEST(QueueMender, FindsTheFrontOfAQueueThatRetentionFailedToRead) {
  constexpr int kQueues = 30;
  auto store = OpenStore(ctx, sim.runtime());
  const auto put_to_each = [&] {
    for (int id = 0; id < kQueues; ++id) store->Put(ctx, TestMessage("T", id, "x")).value();
  };
  put_to_each();
  const PutResult second_file =
      store->Put(ctx, TestMessage("U", 0, std::string(1800, 'x'))).value();
  put_to_each();
  store->Close(ctx).value();
  const sim::DiskImage image = sim.disk().Image();
  for (uint64_t nth = 1; nth <= 40 && !testing::Test::HasFailure(); ++nth) {
    SCOPED_TRACE(nth);
    sim.disk().Restore(image);
    store = OpenStore(ctx, sim.runtime());
    sim.disk().DropCache();
    sim.disk().FailNthOperation(nth);
    ExpireLogBefore(ctx, *store, second_file.offset);
    for (int id = 0; id < kQueues; ++id) EXPECT_EQ(store->MinOffset("T", id), QueueOffset{1});
    EXPECT_TRUE(store->Close(ctx).has_value());
  }
}

// STORE-25, STORE-78: the start has taken the end of the queue's last message from that unit.
SIM_TEST(QueueMender, AQueueDoesNotExpireByItsCorruptLastUnit) {
  RottingStore rotting(ctx, sim);
  rotting.PointUnitTo(kRottingLength - 1, 100);
  const auto store = rotting.Open(ctx);
  ExpireLogBefore(ctx, *store, rotting.puts[16].offset);
  EXPECT_EQ(store->MinOffset("T", 0).value().value, 16);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// A reader searches many files for the last message of T, which is cut off meanwhile. `go_on` is
// called after the cut. The read must skip no message, return none that was cut, and note no
// damage.
template <typename GoOn>
void CutDuringASearch(Context& ctx, sim::Simulation& sim, const GoOn& go_on) {
  RottingStore rotting(ctx, sim);
  auto store = rotting.Open(ctx);
  for (int i = 0; i < 400; ++i)
    store->Put(ctx, TestMessage("U", 0, std::string(1800, 'x'))).value();
  const PutResult cut = store->Put(ctx, TestMessage("U", 0, "cut")).value();
  store->Put(ctx, TestMessage("T", 0, "cut")).value();
  store->Put(ctx, TestMessage("U", 0, "cut")).value();
  store->Close(ctx).value();
  store = rotting.Open(ctx);
  const std::string units = sim.disk().ReadFile(LosingStore::File(0)).value();
  rotting.PointUnitTo(kRottingLength, 1 << 30);
  sim.disk().SetThrottle(/*operations_per_second=*/1000, 0);
  sim.disk().DropCache();
  runtime::TaskGroup readers(ctx);
  readers.Spawn("reader", [&](Context& own) {
    const Result<GetResult> got = store->Get(own, {.topic = "T", .from = {kRottingLength}});
    if (!got.has_value()) return;
    EXPECT_EQ(got->next_begin.value, kRottingLength + got->message_count);
    for (const Bytes& record : got->messages) EXPECT_EQ(BodyOf(record), "new");
  });
  ctx.SleepFor(milliseconds(20)).value();
  // The truncation finds the right unit, and needs no search of its own.
  sim.disk().Corrupt(LosingStore::File(0), 0, AsBytes(units)).value();
  store->TruncateTo(ctx, cut.offset).value();
  go_on(*store);
  readers.Wait();
  EXPECT_EQ(store->Stats().damaged_range_count, 0);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-73.
SIM_TEST(QueueMender, ASearchDoesNotTakeACutForDamage) {
  CutDuringASearch(
      ctx, sim, [&](MessageStore& store) { store.Put(ctx, TestMessage("U", 0, "new")).value(); });
}

// STORE-73: the search finds good records up to its end, and the offset has a new message there.
SIM_TEST(QueueMender, ASearchDoesNotGiveUpTheMessageThatFollowsACut) {
  CutDuringASearch(ctx, sim, [&](MessageStore& store) {
    for (const auto* topic : {"U", "U", "U", "T"}) {
      store.Put(ctx, TestMessage(topic, 0, "new")).value();
    }
  });
}

// STORE-95: a misdirected write has left units that lead to other messages.
SIM_TEST(QueueMender, AUnitOfAnotherMessageDoesNotBoundASearch) {
  RottingStore rotting(ctx, sim);
  const auto store = rotting.Open(ctx);
  for (const int at : {10, 11, 12}) rotting.PointUnitTo(at, rotting.puts[at - 8].offset.value);
  EXPECT_EQ(BodiesOf(ctx, *store, "T", 0).size(), kRottingLength);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// RETAIN-5, STORE-78: the search for the only message of V would read the whole log.
SIM_TEST(QueueMender, ALongSearchDoesNotKeepTheDiskFull) {
  RottingStore rotting(ctx, sim);
  auto store = rotting.Open(ctx);
  for (int i = 0; i < 400; ++i) {
    store->Put(ctx, TestMessage("U", 0, std::string(1800, 'x'))).value();
  }
  for (const auto* topic : {"V", "U"}) store->Put(ctx, TestMessage(topic, 0, "last")).value();
  store->Close(ctx).value();
  const std::string zeros(8, '\0');
  sim.disk().Corrupt("store/consumequeue/V/0/00000000000000000000", 0, AsBytes(zeros)).value();
  store = rotting.Open(ctx);
  sim.disk().DropCache();
  sim.disk().SetThrottle(/*operations_per_second=*/5, 0);
  sim.disk().SetCapacity(sim.disk().used_bytes());
  store->SetRetention({.forced_enabled = true, .interval = seconds(1)});
  ctx.SleepFor(seconds(15)).value();
  EXPECT_GT(store->Stats().forced_file_count, 0);
  sim.disk().SetCapacity(uint64_t{1} << 40);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-78: the tables and a replica's timers go on from this offset.
SIM_TEST(QueueMender, ACorruptUnitDoesNotMoveTheOffsetForAPosition) {
  RottingStore rotting(ctx, sim);
  rotting.WithEachUnitCorrupt(ctx, [&](MessageStore& store) {
    EXPECT_EQ(FirstBehind(ctx, store, "T", 0, rotting.puts[9].offset, {kRottingLength})->value, 9);
  });
}

// HA-9, STORE-78.
SIM_TEST(QueueMender, AnOldCorruptUnitDoesNotMoveTheCommittedEnd) {
  RottingStore rotting(ctx, sim);
  const auto store = rotting.Open(ctx);
  store->log().RequireQuorum();
  for (int end = 1; end < kRottingLength; ++end) {
    if (end == 20) rotting.PointUnitTo(12, 1 << 30);
    store->log().Commit(rotting.puts[end].offset);
    EXPECT_EQ(CommittedEnd(ctx, *store, "T", 0).value().value, end);
  }
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-70, RETAIN-10: messages have expired since the snapshot, so the start reads units.
SIM_TEST(QueueMender, ACorruptUnitDoesNotMoveTheMinimumOfAQueueFromASnapshot) {
  RottingStore rotting(ctx, sim);
  StoreOptions options = SmallStore();
  options.consume_queue_file_units = 100;
  options.queue_snapshot_from = 0;
  auto store = OpenStore(ctx, sim.runtime(), options);
  ExpireLogBefore(ctx, *store, rotting.puts[8].offset);
  store->Abort(ctx);
  rotting.PointUnitTo(12, 4000);
  store = OpenStore(ctx, sim.runtime(), options);
  EXPECT_EQ(store->MinOffset("T", 0).value().value, 8);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-65, seed 80017933.
SIM_TEST(QueueMender, ARebuildGoesOnIfAFileIsLostJustBeforeItsRemoval) {
  LosingStore losing(ctx, sim);
  sim.disk().RemoveFile("store/queuesnapshot").value();
  sim.disk().RemoveFile("store/consumequeue/T/1/00000000000000000000").value();
  runtime::TaskGroup faults(ctx);
  faults.Spawn("lose", [&](Context& own) {
    const std::string queue = "store/consumequeue/T/0";
    const size_t count = sim.disk().ListNames(queue).size();
    Context timed = own.WithTimeout(seconds(5));
    while (sim.disk().ListNames(queue).size() == count) {
      ASSERT_TRUE(timed.SleepFor(nanoseconds(500)).has_value());  // less than a removal takes
    }
    ASSERT_FALSE(sim.disk().ListNames(queue).empty());
    sim.disk().RemoveFile(queue + "/" + sim.disk().ListNames(queue).back()).value();
  });
  const auto store = losing.Open(ctx);
  faults.Wait();
  EXPECT_EQ(BodiesOf(ctx, *store, "T", 0), losing.bodies);
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// STORE-65, seed 78000467.
SIM_TEST(QueueMender, AnExpiredUnitThatPointsIntoTheLogDoesNotLowerTheMinimum) {
  RottingStore rotting(ctx, sim);
  auto store = rotting.Open(ctx);
  ExpireLogBefore(ctx, *store, rotting.puts[8].offset);
  store->Close(ctx).value();
  const sim::DiskImage image = sim.disk().Image();
  for (int at = 0; at < 8; ++at) {
    sim.disk().Restore(image);
    rotting.PointUnitTo(at, rotting.puts[12].offset.value + 8);
    store = rotting.Open(ctx);
    EXPECT_EQ(store->MinOffset("T", 0).value().value, 8) << "unit " << at;
    store->Close(ctx).value();
  }
}

}  // namespace
}  // namespace rmq::store
