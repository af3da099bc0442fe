// A crash during the removal of queues does not make the next start rebuild the other queues.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "sim/disk.h"
#include "sim/sim_test.h"
#include "store/floors.h"
#include "store/replicated_log.h"
#include "store/store_for_test.h"
#include "wire/light_queues.h"
#include "wire/message_properties.h"

namespace rmq::store {
namespace {

using testing::AnyOf;
using testing::ElementsAre;
using testing::IsEmpty;
using testing::SizeIs;

constexpr int kOldMessages = 40;

using DiskStates = std::vector<std::shared_ptr<const sim::Disk::Snapshot>>;

// Keeps the state of a disk after each operation that changes it.
class StateRecorder final : public sim::DiskObserver {
 public:
  explicit StateRecorder(sim::Disk& disk) : disk_(disk), changes_(disk.change_count()) {
    disk_.Observe(this);
  }
  void BeforeOperation(uint64_t /*nth*/) override {}
  void AfterOperation(uint64_t /*nth*/) override {
    if (std::exchange(changes_, disk_.change_count()) == disk_.change_count()) return;
    states_.push_back(disk_.TakeSnapshot());
  }
  DiskStates Finish() {
    disk_.Observe(nullptr);
    return std::move(states_);
  }

 private:
  sim::Disk& disk_;
  uint64_t changes_;
  DiskStates states_;
};

// A store with the queue "kept", whose files only a rebuild removes.
class RemovingStore {
 public:
  using Step = std::function<void(Context&)>;

  RemovingStore(Context& ctx, sim::Simulation& sim) : ctx_(ctx), sim_(sim) {}

  void Open() { store = OpenStore(ctx_, sim_.runtime(), options); }
  // Ends with a checkpoint.
  void Reopen() {
    store->Close(ctx_).value();
    Open();
  }
  static std::string Lite() { return wire::LiteQueueName("parent", "a"); }
  static MessageToStore LiteMessage(std::string_view body) {
    MessageToStore message = TestMessage("parent", 0, body);
    wire::AppendProperty(message.properties, wire::kPropertyLiteTopic, "a");
    return message;
  }
  void Fill(std::string_view topic, int32_t queue_id = 0) {
    for (int i = 0; i < kOldMessages; ++i) {
      store->Put(ctx_, TestMessage(topic, queue_id, "old")).value();
    }
  }
  // Returns as soon as the log begins at its last file, before the checkpoint says so.
  void ExpireAll() {
    store->SetRetention({.reserved = hours(0), .interval = seconds(1)});
    const int64_t end = store->log().written().value;
    store->DeleteExpired();
    while (store->MinCommitLogOffset().value < end - end % options.commit_log_file_size) {
      ctx_.SleepFor(microseconds(200)).value();
    }
    store->SetRetention({});
  }

  // Takes a checkpoint, and calls `prepare` and `remove`. Then it opens the store as a kill or a
  // power cut leaves it after each step of `remove`, and calls `check`.
  void CrashDuring(const Step& prepare, const Step& remove, const Step& check) {
    Reopen();
    prepare(ctx_);
    StateRecorder recorder(sim_.disk());
    remove(ctx_);
    const DiskStates states = recorder.Finish();
    store->Abort(ctx_);
    EXPECT_GT(states.size(), 10);
    for (size_t i = 0; i < states.size() && !testing::Test::HasFailure(); ++i) {
      SCOPED_TRACE(i);
      StartFrom(*states[i], /*cuts_power=*/true, check);
      const DiskStates of_start = StartFrom(*states[i], /*cuts_power=*/false, check);
      if (i % 4 != 0) continue;
      for (const auto& state : of_start) StartFrom(*state, /*cuts_power=*/true, check);
    }
  }

  // Returns the states of the disk during that start.
  DiskStates StartFrom(const sim::Disk::Snapshot& state, bool cuts_power, const Step& check) {
    sim_.disk().Load(state);
    if (cuts_power) sim_.disk().CutPower();
    StateRecorder recorder(sim_.disk());
    EXPECT_FALSE(OpenRebuilds());
    DiskStates states = recorder.Finish();
    EXPECT_FALSE(sim_.disk().HasFile("store/removedqueues"));
    check(ctx_);
    store->Close(ctx_).value();
    EXPECT_FALSE(OpenRebuilds());
    check(ctx_);
    store->Close(ctx_).value();
    return states;
  }

  bool OpenRebuilds() {
    const auto rebuilds = std::make_shared<bool>(false);
    sim_.disk().WatchRemovals("store/consumequeue/kept/0",
                              [rebuilds](std::string_view) { *rebuilds = true; });
    Open();
    return *rebuilds;
  }

  StoreOptions options = SmallStore(FlushMode::kSyncFlush);
  std::unique_ptr<MessageStore> store;

 private:
  Context& ctx_;
  sim::Simulation& sim_;
};

// STORE-27, STORE-110: the topic has messages before and after the checkpoint, and is made again.
SIM_TEST(RemovedQueues, OfADeletedTopicCostNoRebuild) {
  RemovingStore removing(ctx, sim);
  auto& store = removing.store;
  removing.Open();
  for (const int32_t queue_id : {0, 1}) removing.Fill("T", queue_id);
  store->Put(ctx, TestMessage("kept", 0, "x")).value();
  removing.CrashDuring([&](Context& own) { store->Put(own, TestMessage("T", 1, "late")).value(); },
                       [&](Context& own) {
                         store->DeleteTopic(own, "T").value();
                         store->Put(own, TestMessage("T", 0, "new")).value();
                       },
                       [&](Context& own) {
                         EXPECT_THAT(BodiesOf(own, *store, "kept", 0), ElementsAre("x"));
                         if (store->MaxOffset("T", 1).has_value()) {
                           EXPECT_THAT(BodiesOf(own, *store, "T", 0), SizeIs(kOldMessages));
                           EXPECT_THAT(BodiesOf(own, *store, "T", 1), SizeIs(kOldMessages + 1));
                           return;
                         }
                         EXPECT_THAT(BodiesOf(own, *store, "T", 0),
                                     AnyOf(IsEmpty(), ElementsAre("new")));
                       });
}

// STORE-110, RETAIN-10: the minimum offsets have moved to later files since the checkpoint.
SIM_TEST(RemovedQueues, ThatHaveExpiredCostNoRebuild) {
  RemovingStore removing(ctx, sim);
  auto& store = removing.store;
  removing.Open();
  for (const int32_t queue_id : {0, 1}) removing.Fill("idle", queue_id);
  for (int i = 0; i < 3; ++i)
    store->Put(ctx, TestMessage("big", 0, std::string(1900, 'x'))).value();
  store->Put(ctx, TestMessage("kept", 0, "x")).value();
  const auto in_use = [](std::string_view topic, int32_t) { return topic != "idle"; };
  removing.CrashDuring(
      [&](Context&) { removing.ExpireAll(); },
      [&](Context& own) {
        EXPECT_EQ(store->CleanExpiredQueues(own, in_use, [](std::string_view, int32_t) {}), 2);
      },
      [&](Context& own) {
        EXPECT_THAT(BodiesOf(own, *store, "kept", 0), ElementsAre("x"));
        EXPECT_THAT(store->MaxOffset("idle", 0), AnyOf(std::nullopt, QueueOffset{kOldMessages}));
        EXPECT_EQ(store->MaxOffset("idle", 1), store->MaxOffset("idle", 0));
      });
}

// STORE-110, LITE-9: the start must not make a queue of the last message alone.
SIM_TEST(RemovedQueues, OfALiteTopicThatHasEndedCostNoRebuild) {
  RemovingStore removing(ctx, sim);
  auto& store = removing.store;
  removing.Open();
  for (int i = 0; i < kOldMessages; ++i) store->Put(ctx, RemovingStore::LiteMessage("old")).value();
  store->Put(ctx, TestMessage("kept", 0, "x")).value();
  removing.CrashDuring(
      [&](Context& own) { store->Put(own, RemovingStore::LiteMessage("late")).value(); },
      [&](Context& own) {
        store->floors().Raise(RemovingStore::Lite(), store->log().written());
        own.SleepFor(milliseconds(500)).value();
        EXPECT_EQ(store->MaxOffset(RemovingStore::Lite(), 0), std::nullopt);
      },
      [&](Context& own) {
        if (!store->MaxOffset(RemovingStore::Lite(), 0).has_value()) return;
        EXPECT_THAT(BodiesOf(own, *store, RemovingStore::Lite(), 0), SizeIs(kOldMessages + 1));
      });
}

// STORE-110, HA-3: the master has removed the lite topic before its replica.
SIM_TEST(RemovedQueues, ThatBeginAnewAtAReplicaCostNoRebuild) {
  StoreOptions options = SmallStore();
  options.root = "master";
  options.commit_log_file_size = 1 << 16;
  const auto master = OpenStore(ctx, sim.runtime(), options);
  for (int i = 0; i < kOldMessages; ++i)
    master->Put(ctx, RemovingStore::LiteMessage("old")).value();
  master->Put(ctx, TestMessage("kept", 0, "x")).value();
  const CommitLogOffset ended = master->log().written();
  master->floors().Raise(RemovingStore::Lite(), ended);
  ctx.SleepFor(seconds(2)).value();
  master->Put(ctx, RemovingStore::LiteMessage("new")).value();
  const CommitLogOffset end = master->log().written();
  master->Close(ctx).value();
  const std::string log = sim.disk().ReadFile("master/commitlog/00000000000000000000").value();

  RemovingStore removing(ctx, sim);
  removing.options.commit_log_file_size = options.commit_log_file_size;
  auto& store = removing.store;
  const auto copy_up_to = [&](Context& own, CommitLogOffset until) {
    store->log().SetWriting(Writing::kRefused);
    const Slice bytes = AsBytes(log).first(until.value).subspan(store->log().written().value);
    return store->log().Append(own, bytes);
  };
  removing.Open();
  copy_up_to(ctx, ended).value();
  removing.CrashDuring([](Context&) {},
                       [&](Context& own) {
                         copy_up_to(own, end).value();
                         own.SleepFor(seconds(2)).value();
                       },
                       [&](Context& own) {
                         copy_up_to(own, end).value();
                         EXPECT_THAT(BodiesOf(own, *store, RemovingStore::Lite(), 0),
                                     ElementsAre("new"));
                       });
}

// STORE-65, STORE-110: the list explains only the queues that it names.
SIM_TEST(RemovedQueues, HideNoLossOfOtherFiles) {
  RemovingStore removing(ctx, sim);
  auto& store = removing.store;
  removing.Open();
  for (const char* topic : {"T", "lost", "kept"}) removing.Fill(topic);
  removing.Reopen();
  std::optional<sim::DiskImage> during;
  sim.disk().WatchRemovals("store/consumequeue/T/0", [&](std::string_view) {
    if (!during.has_value()) during = sim.disk().Image();
  });
  store->DeleteTopic(ctx, "T").value();
  store->Close(ctx).value();
  for (const char* lost :
       {"store/consumequeue/lost/0/00000000000000000640", "store/removedqueues"}) {
    SCOPED_TRACE(lost);
    sim.disk().Restore(during.value());
    sim.disk().RemoveFile(lost).value();
    static_cast<void>(sim.disk().RemoveFile("store/consumequeue/T/0/00000000000000000640"));
    EXPECT_TRUE(removing.OpenRebuilds());
    EXPECT_THAT(store->Topics(), ElementsAre("kept", "lost"));
    EXPECT_THAT(BodiesOf(ctx, *store, "lost", 0), SizeIs(kOldMessages));
    store->Close(ctx).value();
  }
}

// STORE-110: the disk has room for the note of the deletion, and none for the list.
SIM_TEST(RemovedQueues, DoNotBlockADeletionOnAFullDisk) {
  RemovingStore removing(ctx, sim);
  auto& store = removing.store;
  removing.options.commit_log_file_size = 1 << 16;
  removing.Open();
  for (int32_t queue_id = 0; queue_id < 200; ++queue_id) {
    store->Put(ctx, TestMessage("T", queue_id, "x")).value();
  }
  removing.Reopen();
  bool had_list = true;
  sim.disk().WatchRemovals("store/consumequeue/T/0", [&](std::string_view) {
    had_list = sim.disk().HasFile("store/removedqueues");
  });
  sim.disk().SetCapacity(sim.disk().used_bytes() + uint64_t{2} * 4096);
  EXPECT_TRUE(store->DeleteTopic(ctx, "T").has_value());
  EXPECT_FALSE(had_list);
  EXPECT_FALSE(sim.disk().HasFile("store/consumequeue/T/199/00000000000000000000"));
  sim.disk().SetCapacity(uint64_t{1} << 40);
  store->Close(ctx).value();
}

}  // namespace
}  // namespace rmq::store
