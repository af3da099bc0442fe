// Cursors is the table of all cursors, for consumers of every kind. consumerOffset.json is a view
// of it.
//
// An operator's change takes effect when its record is committed. A consumer's change takes effect
// at once, and the master writes it afterwards:
//
//   Commit ─► unlogged ─► a record after 100 ms     for a cursor that is only an offset
//   Submit ─► backlog  ─► one record at a time      for leases, shares and held retries
//
// A master also keeps each changed cursor as the committed records make it. Its snapshots have
// those, and it goes back to them when it steps down. So after a crash a consumer group may go
// back, but never forward. One executor. Rules: spec/wire/cursors.md, spec/store/metadata.md.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <ranges>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "base/time.h"
#include "base/unique_function.h"
#include "broker/tables/cursor.h"
#include "broker/tables/cursor_records.h"
#include "broker/tables/state_machine.h"
#include "runtime/mutex.h"
#include "runtime/runtime.h"

namespace rmq::broker {

class MetadataLog;

inline constexpr size_t kMostDoneOfOneChange = 32;

class Cursors final : public Table<OffsetsChange, OffsetsState> {
 public:
  // The cursors of one consumer group in one topic. There is at least one.
  struct Queues {
    std::map<int32_t, Cursor> by_id;
    int64_t lease_count = 0;
    int32_t popped_count = 0;  // of the cursors that have a PopQueue

    // The pairs of queue id and PopQueue.
    [[nodiscard]] auto popped() const {
      return by_id |
             std::views::filter([](const auto& one) { return one.second.leases() != nullptr; }) |
             std::views::transform([](const auto& one) {
               return std::pair<int32_t, PopQueue&>(one.first, *one.second.leases());
             });
    }
    [[nodiscard]] QueueOffsets Offsets() const;
  };
  using QueueKey = std::pair<std::string, int32_t>;  // "topic@group" and queue id
  using PoppedTopics = std::map<std::string, const Queues*, std::less<>>;
  using CursorIndex = std::map<QueueKey, const Cursor*, std::less<>>;
  struct Listener {
    // The submitted changes up to `number` are committed, or their record has failed.
    std::function<void(uint64_t number, const Result<void>& outcome)> logged;
    // An operator has moved or removed these cursors.
    std::function<void(const CursorScope& which)> moved;
  };
  static constexpr minutes kResetTimeout{1};

  // Both outlive it.
  Cursors(Proposer& log, const runtime::Clock& clock);

  // The other records of this table. List them behind it, in this order.
  StateMachine& pending_records() { return pending_records_; }
  StateMachine& owed_records() { return owed_records_; }

  // --- reading. A pointer is null if there is none, and valid until the next change. ---
  // By "topic@group".
  [[nodiscard]] const Rows<std::string, Queues>& all() const { return rows_; }
  [[nodiscard]] const Queues* Of(std::string_view key) const;
  [[nodiscard]] const Queues* Of(std::string_view group, std::string_view topic) const {
    return Of(OffsetKey(topic, group));
  }
  [[nodiscard]] const Cursor* Find(std::string_view key, int32_t queue_id) const;
  [[nodiscard]] const Cursor* Find(std::string_view group, std::string_view topic,
                                   int32_t queue_id) const {
    return Find(OffsetKey(topic, group), queue_id);
  }
  [[nodiscard]] std::optional<QueueOffset> OffsetOf(std::string_view group, std::string_view topic,
                                                    int32_t queue_id) const;
  // Valid until the caller suspends or submits a `drop`.
  [[nodiscard]] PopQueue* LeasesOf(std::string_view key, int32_t queue_id) const;
  // The rows with a PopQueue, the cursors with shares, and those with held retries.
  [[nodiscard]] const PoppedTopics& popped() const { return popped_; }
  [[nodiscard]] const CursorIndex& shared() const { return shared_; }
  [[nodiscard]] const CursorIndex& holding() const { return holding_; }
  [[nodiscard]] int64_t lease_count() const { return lease_count_; }
  [[nodiscard]] int64_t LeaseCountOf(std::string_view key) const;
  // The log offset of the oldest held retry, or INT64_MAX.
  [[nodiscard]] CommitLogOffset OldestHeld() const;

  // The consumer groups with cursors in a topic, and those.
  [[nodiscard]] std::vector<std::pair<std::string_view, const Queues*>> OfTopic(
      std::string_view topic) const;
  [[nodiscard]] std::set<std::string> GroupsOf(std::string_view topic) const;
  [[nodiscard]] std::set<std::string> TopicsOf(std::string_view group) const;
  // The same without lite topics, of which there may be millions.
  [[nodiscard]] std::set<std::string> OrdinaryTopicsOf(std::string_view group) const;
  // The first group after `group`, in the order of names, that has a cursor. Empty: there is none.
  [[nodiscard]] std::optional<std::string> GroupAfter(std::string_view group) const;
  [[nodiscard]] bool HasOffsets(std::string_view group) const;
  // The change that copies all offsets of a group, of one topic if that is not empty.
  [[nodiscard]] OffsetsChange Clone(std::string_view from_group, std::string_view to_group,
                                    std::string_view topic) const;
  // What GET_ALL_CONSUMER_OFFSET returns, copied in steps.
  Result<OffsetsState> CopyOffsets(Context& ctx) const;

  // --- commits ---
  // As Cursor::Commit. It ends a reset, and leases that it passes wholly.
  void Commit(std::string_view group, std::string_view topic, int32_t queue_id, QueueOffset offset,
              Cursor::State state = Cursor::State::kCommitted);
  // As Cursor::MoveTo, for an operator's commit.
  void MoveTo(std::string_view group, std::string_view topic, int32_t queue_id, QueueOffset offset);
  // The next message of the queue has offset 0 again: no consumer group may skip it.
  void BeginAnew(std::string_view topic, int32_t queue_id);
  // `moved` is called for each cursor that an operator moves, to wake and correct its readers.
  void OnMove(UniqueFunction<void(const QueueKey& queue)> moved) { on_move_ = std::move(moved); }
  // True while commits are ignored, because they are from before a reset: until a member has
  // followed it, but no longer than kResetTimeout after one has been told. Those of an operator are
  // ignored for kResetTimeout after the reset: they may be a member's that is about to reconnect.
  [[nodiscard]] bool IgnoresCommits(const Cursor& cursor, bool by_operator) const;
  // A member asks for messages from `from` on. During a reset, returns the offset that it must ask
  // for instead. The reset is over when a member has been told and asks for that offset, or after
  // kResetTimeout: some members keep offsets of their own.
  std::optional<QueueOffset> FollowReset(std::string_view group, std::string_view topic,
                                         int32_t queue_id, QueueOffset from);

  // --- commits that no record has ---
  [[nodiscard]] bool has_unlogged() const { return !unlogged_.empty(); }
  runtime::Condition& unlogged_added() { return unlogged_added_; }
  // All of them, as changes of at most `max_size` bytes.
  std::vector<OffsetsChange> TakeUnlogged(size_t max_size);
  // The record of these commits has failed.
  void MarkUnlogged(const OffsetTable& commits);
  void ForgetUnlogged() { unlogged_.clear(); }
  [[nodiscard]] bool HasUnloggedOf(std::string_view group) const;
  // HA-43: those of a slave as JSON, and its master takes the ones that are greater than its own.
  [[nodiscard]] std::string UnloggedToJson() const;
  Result<void> RaiseToUnlogged(std::string_view json);

  // --- the backlog of a master ---
  // Fails while records fail, or too many changes wait. Ask before the changes of a request.
  [[nodiscard]] Result<void> CheckRoom() const;
  void Submit(QueueChange change);
  // Submits `leases` in place of those with their offsets.
  void Replace(const std::string& key, int32_t queue_id, const std::vector<Lease>& leases);
  // The record that begins leases. Write it under Metadata::LockChanges.
  [[nodiscard]] TableChange BeginningLeases(std::vector<QueueChange> states) {
    return pending_records_.Encode({.begin = std::move(states)});
  }
  // The number of the last change that was submitted.
  [[nodiscard]] uint64_t last_number() const { return last_number_; }
  [[nodiscard]] bool has_backlog() const { return !backlog_.empty(); }
  // Returns when the changes up to `number` are committed, and fails if their record does.
  Result<void> AwaitLogged(Context& ctx, uint64_t number);
  void Listen(Listener listener) { listener_ = std::move(listener); }
  // Writes the backlog while this is the master, until `ctx` ends. `log` is that of the
  // constructor.
  void Run(Context& ctx, MetadataLog& log);

  // --- leases ---
  // POP-3: the clock of the leases, in ms.
  [[nodiscard]] int64_t now() const;
  // The wall clock's time, but none before an earlier pop's.
  int64_t PopTime();
  // How many leases fit into one change.
  [[nodiscard]] size_t max_lease_count() const;
  // As PopQueue::ForgetRejections, in all queues of "topic@group". False: there were none.
  bool ForgetRejections(std::string_view key) const;

  // --- without a record, and not at a master ---
  // Takes back what lies beyond the end of its queue: the store may have lost a suffix that was
  // consumed already, and messages to come get the same offsets again (BROKER-51, museum M03).
  // False: nothing did.
  Result<bool> ClampTo(
      Context& ctx, const std::function<QueueOffset(std::string_view topic, int32_t queue_id)>& max,
      CommitLogOffset log_end);
  void RemoveGroup(std::string_view group);
  // POP-17: replaces all leases by `queues`, and takes their cursors back to their floors.
  void AdoptLeases(const std::vector<QueueChange>& queues);

  Result<void> FinishLoading(Context& ctx, runtime::Log& log, runtime::Directory& config) override;
  void BecomeMaster(int64_t term) override;
  void BecomeReplica() override;

 private:
  class PendingRecords final : public Table<PendingChange, PendingState> {
   public:
    explicit PendingRecords(Cursors& cursors) : Table("popLeases"), cursors_(cursors) {}
    using Table::MarkChanged;

   private:
    bool ApplyOwn(std::string_view change) override { return cursors_.ApplyOwnBacklog(change); }
    void ApplyChange(PendingChange change, const RecordInfo& record) override;
    Result<PendingState> CopyState(Context& ctx) const override;
    void ReplaceState(PendingState state) override;

    Cursors& cursors_;
  };
  class OwedRecords final : public Table<OwedList, OwedList> {
   public:
    explicit OwedRecords(Cursors& cursors) : Table("owedMessages"), cursors_(cursors) {}

   private:
    void ApplyChange(OwedList change, const RecordInfo& /*record*/) override {
      ReplaceState(std::move(change));
    }
    Result<OwedList> CopyState(Context& /*ctx*/) const override { return OwedList(); }
    void ReplaceState(OwedList state) override;

    Cursors& cursors_;
  };
  // A cursor in which a master is ahead of its log, or that has something pending.
  struct Logged {
    Cursor cursor;           // as the committed records make it
    int64_t in_backlog = 0;  // the number of its changes there
  };
  using QueueView = std::pair<std::string_view, int32_t>;
  using Edit = std::function<void(Cursor&)>;

  void ApplyChange(OffsetsChange change, const RecordInfo& record) override;
  Result<OffsetsState> CopyState(Context& ctx) const override;
  void ReplaceState(OffsetsState state) override;
  [[nodiscard]] std::string_view rows_property() const override { return "offsetTable"; }

  void EditLive(std::string_view key, int32_t queue_id, const Edit& edit);
  void EditLiveAndLogged(std::string_view key, int32_t queue_id, const Edit& edit);
  void EditAll(const Edit& edit);
  [[nodiscard]] std::vector<QueueKey> QueuesIn(const CursorScope& scope) const;
  [[nodiscard]] const Cursor& AsLogged(std::string_view key, int32_t id, const Cursor& live) const;
  Logged& KeepLogged(std::string_view key, int32_t queue_id);
  void ForgetLoggedIfCurrent(std::string_view key, int32_t queue_id);
  [[nodiscard]] bool NeedsBacklog(std::string_view key, int32_t queue_id) const;
  void ApplyCommit(const std::string& key, int32_t queue_id, int64_t offset, Cursor::State state,
                   bool own);
  void ApplyMove(const QueueKey& queue, std::optional<int64_t> offset, Cursor::State state);
  void ApplyRemoval(const CursorScope& scope);
  void BeginLeases(const QueueChange& state);
  void CancelBacklogOf(const QueueKey& queue, bool keeps_held);
  bool ApplyOwnBacklog(std::string_view change);
  void ApplyToLogged(const QueueChange& change);
  void SetClock(int64_t now);
  bool WriteRecord(const MetadataLog& log);
  void RecordEnded(const Result<void>& outcome);

  Proposer& log_;
  const runtime::Clock& clock_;
  PendingRecords pending_records_{*this};
  OwedRecords owed_records_{*this};
  Listener listener_;
  UniqueFunction<void(const QueueKey&)> on_move_;

  Rows<std::string, Queues> rows_;
  // The group and the topic of each of those keys, as views of it.
  std::set<std::pair<std::string_view, std::string_view>> by_group_;
  PoppedTopics popped_;
  CursorIndex shared_;
  CursorIndex holding_;
  int64_t lease_count_ = 0;
  std::optional<int64_t> lmq_taken_;
  std::optional<int64_t> last_operator_change_;

  Cursor::LatestLease latest_lease_;
  Tick clock_set_at_;
  int64_t clock_set_to_ = 0;

  bool is_master_ = false;
  std::map<QueueKey, Logged, std::less<>> logged_;
  std::set<QueueKey, std::less<>> unlogged_;
  // Taken for a record that has neither been applied nor failed.
  std::set<QueueKey, std::less<>> in_flight_;
  runtime::Condition unlogged_added_;

  std::deque<QueueChange> backlog_;
  uint64_t last_number_ = 0;
  std::optional<size_t> in_record_;  // so many of the backlog's first are being written
  std::string record_text_;          // of that record
  std::optional<Error> failure_;     // of the last record
  runtime::Condition work_;
  runtime::Condition record_ended_;
};

}  // namespace rmq::broker
