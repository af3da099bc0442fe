// PopLeases is the state of POP for all groups and queues.
//
// The state of a queue begins and is forgotten by ordinary records, one at a time (LockChanges).
// In between the master applies each QueueChange at once, and writes it into the log afterwards:
//
//   Submit ─► backlog ─► one record at a time ─► committed ─► consumer offset, OnLogged
//
// A master also keeps the states as the committed records make them. Its snapshots have those, and
// it goes back to them when it steps down. A change says what the state becomes, so a record that
// is written again does no harm. A group's consumer offset is never behind a pending message, so
// the loss of a state costs duplicates alone. One executor. Rules: spec/wire/pop.md.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/tables/consumer_offsets.h"
#include "broker/tables/metadata_log.h"
#include "broker/tables/pop_queue.h"
#include "broker/tables/state_machine.h"

namespace rmq::broker {

inline constexpr size_t kMostDoneOfOneChange = 32;

// What happens to the state of one queue, in the order of these members. In a snapshot and in
// LeasesChange::begin it is a whole state.
struct QueueChange {
  std::string key;  // "topic@group"
  int32_t queue_id = 0;
  int64_t begun = 0;            // A change for another state of the queue has no effect.
  std::optional<int64_t> from;  // `next` before it. Behind a gap the state is dropped.
  std::optional<int64_t> next;
  std::optional<std::string> leases;  // of a LeaseWriter
  std::optional<int64_t> skip_to;
  std::optional<std::vector<int64_t>> done;
  std::optional<bool> drop;

  template <typename V>
  void Fields(V& v) {
    v.Field("begun", begun);
    v.Field("done", done);
    v.Field("drop", drop);
    v.Field("from", from);
    v.Field("key", key);
    v.Field("leases", leases);
    v.Field("next", next);
    v.Field("queueId", queue_id);
    v.Field("skipTo", skip_to);
  }
};

// The states of all queues that match. An empty member matches all.
struct LeasesToForget {
  std::optional<std::string> topic;
  std::optional<std::string> group;
  std::optional<int32_t> queue_id;

  template <typename V>
  void Fields(V& v) {
    v.Field("group", group);
    v.Field("queueId", queue_id);
    v.Field("topic", topic);
  }
};

struct LeasesChange {
  std::optional<std::vector<QueueChange>> begin;
  std::optional<std::vector<LeasesToForget>> forget;
  std::optional<int64_t> clock;  // with `changes`
  std::optional<std::vector<QueueChange>> changes;

  template <typename V>
  void Fields(V& v) {
    v.Field("begin", begin);
    v.Field("changes", changes);
    v.Field("clock", clock);
    v.Field("forget", forget);
  }
};

struct LeasesState {
  int64_t clock = 0;
  int64_t last_pop_time = 0;
  std::vector<QueueChange> queues;

  template <typename V>
  void Fields(V& v) {
    v.Field("clock", clock);
    v.Field("lastPopTime", last_pop_time);
    v.Field("queues", queues);
  }
};

class PopLeases final : public Table<LeasesChange, LeasesState> {
 public:
  // Of one group and one topic.
  struct Queues {
    std::map<int32_t, PopQueue> by_id;
    int64_t pending_count = 0;
  };
  using All = std::map<std::string, Queues, std::less<>>;  // by "topic@group"
  struct Listener {
    // The changes up to `number` are committed, or their record has failed.
    std::function<void(uint64_t number, const Result<void>& outcome)> logged;
    std::function<void(const LeasesToForget& which)> forgotten;
  };

  // All outlive it.
  PopLeases(MetadataLog& log, ConsumerOffsets& offsets, const runtime::Clock& clock);

  // POP-3: the clock of the leases, in ms.
  [[nodiscard]] int64_t now() const;
  // The wall clock's time, but none before an earlier pop's.
  int64_t PopTime();

  [[nodiscard]] const All& all() const { return live_.all; }
  // Null: there is no state. Valid until the caller suspends or submits a `drop`. Change it through
  // Submit alone.
  PopQueue* Find(std::string_view key, int32_t queue_id);
  [[nodiscard]] int64_t pending_count() const { return live_.pending_count; }
  [[nodiscard]] int64_t PendingCountOf(std::string_view key) const;
  // Null also if the group has gone on by pulling since.
  [[nodiscard]] const PopQueue* InUse(std::string_view group, std::string_view topic,
                                      int32_t queue_id) const;

  // POP-15: belongs into the record that resets or removes the consumer offsets.
  [[nodiscard]] TableChange Forgetting(std::vector<LeasesToForget> which) {
    return Encode({.forget = std::move(which)});
  }

  // --- at the master ---
  // Fails while records fail, or too many changes wait. Ask before the changes of a request.
  [[nodiscard]] Result<void> CheckRoom() const;
  void Submit(QueueChange change);
  // Submits `leases` for a state that exists.
  void Replace(const std::string& key, int32_t queue_id, const std::vector<Lease>& leases);
  // The number of the last change that was submitted.
  [[nodiscard]] uint64_t last_number() const { return last_number_; }
  [[nodiscard]] bool has_backlog() const { return !backlog_.empty(); }
  // How many leases fit into one change.
  [[nodiscard]] size_t max_lease_count() const;
  // POP-15: an operator has committed an offset.
  void FollowCommit(std::string_view group, std::string_view topic, int32_t queue_id);
  // As PopQueue::ForgetRejections, in all queues of "topic@group". False: there were none.
  bool ForgetRejections(std::string_view key);
  // The next message of the queue has offset 0 again.
  void BeginAnew(std::string_view topic, int32_t queue_id);
  // LITE-8: drops the states of those light queues among `keys` in which no message is pending. The
  // consumer offset says all of such a queue. REQUIRES: that offset is in the log.
  void DropIdle(const std::vector<std::pair<std::string, int64_t>>& keys_and_ends);
  void Listen(Listener listener) { listener_ = std::move(listener); }
  // Writes the backlog while this is the master, until `ctx` ends.
  void Run(Context& ctx);

  // --- without a record ---
  // As ConsumerOffsets::ClampTo.
  bool ClampTo(const std::function<QueueOffset(std::string_view topic, int32_t queue_id)>& max);
  // POP-17: replaces all states by `queues`, and takes consumer offsets back to their floors.
  void Adopt(const std::vector<QueueChange>& queues);

  void BecomeMaster(int64_t term) override;
  void BecomeReplica() override;

 private:
  struct States {
    All all;
    int64_t pending_count = 0;
  };

  bool ApplyOwn(std::string_view change) override;
  void ApplyChange(LeasesChange change, const RecordInfo& record) override;
  Result<LeasesState> CopyState(Context& ctx) const override;
  void ReplaceState(LeasesState state) override;

  void SetClock(int64_t now);
  void Begin(States& states, const QueueChange& state);
  void Change(States& states, const QueueChange& change);
  void Drop(States& states, std::string_view key, int32_t queue_id);
  void Forget(States& states, const LeasesToForget& which);
  void CommitFloor(std::string_view key, int32_t queue_id);
  void WriteRecord();
  void RecordEnded(const Result<void>& outcome);

  MetadataLog& log_;
  ConsumerOffsets& offsets_;
  const runtime::Clock& clock_;
  Listener listener_;

  States live_;                      // with the backlog
  std::optional<States> committed_;  // at a master alone; a replica has no backlog
  int64_t last_pop_time_ = 0;
  int64_t latest_due_ = 0;
  Tick clock_set_at_;
  int64_t clock_set_to_ = 0;

  std::deque<QueueChange> backlog_;
  uint64_t last_number_ = 0;
  std::optional<size_t> in_record_;  // so many of the backlog's first are being written
  std::string record_text_;          // of that record
  std::optional<Error> failure_;     // of the last record
  runtime::Condition work_;
};

}  // namespace rmq::broker
