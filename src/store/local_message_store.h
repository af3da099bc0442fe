// LocalMessageStore is the MessageStore on the files of this machine: it owns the parts, their
// fibers and the store's directory.
//
// Fibers: append, sync and timeout (Appender, CommitQueue); queues (Checkpointer); index (Indexer);
// mending (of ConsumeQueues on bad sectors); retention, floors and the scrubber, which end first.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "runtime/gate.h"
#include "store/floor_keeper.h"
#include "store/indexer.h"
#include "store/message_reader.h"
#include "store/message_store.h"
#include "store/replicated_log.h"
#include "store/retention.h"
#include "store/scrubber.h"
#include "store/store_state.h"
#include "store/write/appender.h"
#include "store/write/checkpointer.h"

namespace rmq::store {

class LocalMessageStore final : public MessageStore {
 public:
  // Use MessageStore::Open.
  LocalMessageStore(runtime::Executor& executor, runtime::Runtime& runtime, StoreOptions options);
  ~LocalMessageStore() override = default;
  Result<void> Start(Context& ctx);

  Result<void> Close(Context& ctx) override;
  void Abort(Context& ctx) override;
  Result<PutResult> Put(Context& ctx, MessageToStore message) override;
  void PutAsync(MessageToStore message, PutCallback done) override;
  void PutAll(const std::shared_ptr<PutRun>& run, std::span<PutView> puts) override;
  void GuardTopics(TopicGuard guard) override { state_.topic_guard = std::move(guard); }

  Result<GetResult> Get(Context& ctx, const GetRequest& request) override;
  Result<GetResult> TryGet(const GetRequest& request) override;
  Result<Bytes> MessageAt(Context& ctx, CommitLogOffset offset) override;
  Result<QueryResult> Query(Context& ctx, std::string_view topic, std::string_view key, int32_t max,
                            WallTime begin, WallTime end) override;

  Result<void> ForEachMessage(Context& ctx, CommitLogOffset from, const Visitor& visit) override;

  std::optional<QueueOffset> MinOffset(std::string_view topic, int32_t queue_id) const override;
  std::optional<QueueOffset> MaxOffset(std::string_view topic, int32_t queue_id) const override;
  Result<ConsumeQueueUnit> UnitAt(Context& ctx, std::string_view topic, int32_t queue_id,
                                  QueueOffset offset) override;
  Result<std::vector<ConsumeQueueUnit>> UnitsFrom(Context& ctx, std::string_view topic,
                                                  int32_t queue_id, QueueOffset from,
                                                  size_t count) override;
  bool InMemory(CommitLogOffset offset) const override { return state_.InMemory(offset); }
  CommitLogOffset MinCommitLogOffset() const override { return state_.log->min_offset(); }
  CommitLogOffset MaxCommitLogOffset() const override { return state_.positions.readable(); }
  Result<WallTime> EarliestStoreTime(Context& ctx, std::string_view topic,
                                     int32_t queue_id) override;
  Result<WallTime> EarliestStoreTime(Context& ctx) override;
  Result<QueueOffset> OffsetByTime(Context& ctx, std::string_view topic, int32_t queue_id,
                                   WallTime time, TimeBoundary boundary) override;

  void OnArrival(ArrivalCallback arrived) override { arrived_.push_back(std::move(arrived)); }
  void OnExpiry(ExpiryCallback expiring) override { expiring_.push_back(std::move(expiring)); }
  Result<void> Sync(Context& ctx) override { return appender_.SyncLog(ctx); }
  void SetFlushMode(FlushMode mode) override { appender_.set_flush_mode(mode); }
  void SetLongestWait(nanoseconds wait) override { appender_.set_longest_wait(wait); }
  void SetLimits(const StoreOptions& options) override {
    state_.options.TakeLimits(options);
    appender_.IntervalsChanged();
  }
  void SetRetention(RetentionOptions options) override {
    state_.retention = std::move(options);
    state_.retention_wanted.NotifyOne();
  }
  void KeepWhatIsNeeded(std::function<Pin()> oldest) override {
    state_.oldest_needed = std::move(oldest);
  }
  void ChooseKeptMessagesBy(Chooser choose) override { state_.choose_kept = std::move(choose); }
  Extracts& extracts() override { return state_.extracts; }
  void DeleteExpired() override { retention_.DeleteExpired(); }
  Result<void> DeleteTopic(Context& ctx, std::string_view topic) override;
  Result<int> CleanExpiredQueues(Context& ctx, const QueuePredicate& in_use,
                                 const QueueCallback& forgotten) override;
  std::vector<std::string> Topics() const override { return state_.queues->Topics(); }
  std::vector<QueueInfo> Queues(std::string_view topic) const override;
  std::vector<QueueInfo> LightQueues(std::string_view prefix, std::string_view after,
                                     size_t count) const override;
  Floors& floors() override { return state_.floors; }
  Result<void> SettleFloors(Context& ctx) override { return floor_keeper_.Settle(ctx); }
  bool was_aborted() const override { return was_aborted_; }
  StoreStats Stats() const override;
  nanoseconds BusyFor() const override { return appender_.BusyFor(); }
  Result<runtime::DiskSpace> Space(Context& ctx) override;
  const std::optional<Error>& failure() const override { return state_.failure; }
  Result<void> WaitForFailure(Context& ctx) override;
  ReplicatedLog& log() override { return replicated_; }
  Result<void> TruncateTo(Context& ctx, CommitLogOffset end) override;

 private:
  Result<void> CheckDiskSize(Context& ctx);
  Result<void> OpenDirectory(Context& ctx);
  Result<void> CheckCheckpointIsReadable(Context& ctx);
  Result<void> MarkRunning(Context& ctx);
  Result<void> Shut(Context& ctx, bool clean_exit);
  Result<void> MarkCleanExit(Context& ctx);
  Result<void> TruncateHeld(Context& ctx, CommitLogOffset end);
  Result<void> NoteDeletion(Context& ctx, std::string_view topic);
  Result<GetResult> Counted(const GetRequest& request, Result<GetResult> result);
  [[nodiscard]] bool IsHidden(const wire::StoredMessage& message) const;
  [[nodiscard]] QueueInfo InfoOf(const ConsumeQueue& queue) const;

  StoreState state_;
  Appender appender_;
  Checkpointer checkpointer_;
  bool was_aborted_ = false;
  RecordReader records_;
  QueueMender mender_;
  MessageReader reader_;
  Indexer indexer_;
  Retention retention_;
  Scrubber scrubber_{state_, checkpointer_};
  FloorKeeper floor_keeper_{state_, checkpointer_};
  ReplicatedLog replicated_{state_, appender_, checkpointer_, mender_, indexer_};
  std::vector<ArrivalCallback> arrived_;
  std::vector<ExpiryCallback> expiring_;

  std::unique_ptr<runtime::FileLock> lock_;
  bool closed_ = false;
  runtime::Gate gate_;
  runtime::Gate upkeep_gate_;  // closed first
};

}  // namespace rmq::store
