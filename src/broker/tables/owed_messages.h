// OwedMessages has the messages that a pulling member has passed though another member of its
// consumer group selects them. The group's offset is held back at the first one:
//
//   consumed ... │ owed, or consumed ... │ not committed ... │
//        the group's offset       the furthest commit
//
// The table has only offsets, and one that is out of date costs at most a duplicate. The furthest
// commit and the state of the reader are in memory, for one role of the broker. Nothing here
// suspends. One executor. Rules: MEMBERS-6 and MEMBERS-7 in spec/wire/members.md.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "broker/tables/client_table.h"
#include "broker/tables/consumer_offsets.h"
#include "broker/tables/member_filters.h"
#include "broker/tables/state_machine.h"
#include "runtime/mutex.h"

namespace rmq::broker {

// One queue of one consumer group.
struct GroupQueue {
  std::string group;
  std::string topic;
  int32_t queue_id = 0;
  auto operator<=>(const GroupQueue&) const = default;
};

struct OwedOffsets {
  GroupQueue queue;
  std::vector<int64_t> offsets;

  template <typename V>
  void Fields(V& v) {
    v.Field("group", queue.group);
    v.Field("offsets", offsets);
    v.Field("queueId", queue.queue_id);
    v.Field("topic", queue.topic);
  }
};

// Both the state, which has nothing to remove, and a change of it.
struct OwedChange {
  std::vector<OwedOffsets> add;
  std::optional<std::vector<OwedOffsets>> remove;

  template <typename V>
  void Fields(V& v) {
    v.Field("owed", add);
    v.Field("remove", remove);
  }
};

// Tells the readers of a queue apart. A member may commit over another connection than it pulls.
struct ReaderIdentity {
  std::string client_id;    // of a member
  uint64_t connection = 0;  // of any other reader
  FilterKey filter;         // of the member's subscription
  bool operator==(const ReaderIdentity&) const = default;
};

// `member` is null for a connection without one.
ReaderIdentity IdentityOfReader(const ClientChannel* member, uint64_t connection,
                                std::string_view topic);

// The pulls of one reader, as long as it does not go back in the queue.
struct QueueReading {
  ReaderIdentity reader;
  SelectorPtr selector;  // of its last pull; null: not known
  int64_t from = 0;      // of its last pull
  int64_t next = 0;
  Tick pulled_at;
  bool catches_up = false;           // It has begun at an offset that was held back.
  std::set<int64_t> pulled;          // the owed messages that it has got
  std::optional<int64_t> rewind_to;  // MEMBERS-9
};

// MEMBERS-10: the queue is stopped before a message.
struct OrderedWait {
  std::optional<Tick> since;  // Empty: the next stop begins a wait.
  bool is_over = false;       // Owed messages are dead letters now.
  // If the members that it waits for do not come, their messages before `end` are dropped.
  std::vector<SelectorPtr> filters;
  int64_t end = 0;
};

struct OwedProgress {
  // Set while it lies behind the group's offset, or a reader catches up with it. It is void once
  // that offset is no longer `held_at`.
  std::optional<int64_t> furthest_commit;
  QueueOffset held_at;
  std::set<int64_t> done;  // in the table, and no longer owed
  std::optional<QueueReading> reading;
  std::optional<int64_t> rewound_to;
  std::optional<OrderedWait> wait;
  bool is_blocked = false;
  Tick used_at;
  // How far OwedDelivery has looked, and at which MemberFilters::VersionOf.
  int64_t examined_until = 0;
  uint64_t examined_version = 0;
};

class OwedMessages final : public Table<OwedChange, OwedChange> {
 public:
  using Rows = std::map<GroupQueue, std::set<int64_t>>;  // No row is empty.
  using Progresses = std::map<GroupQueue, OwedProgress>;

  // Both outlive it.
  OwedMessages(ConsumerOffsets& offsets, const runtime::Clock& clock)
      : Table("owedMessages"), offsets_(offsets), clock_(clock) {}

  // True while no consumer group has anything here.
  [[nodiscard]] bool is_unused() const { return rows_.empty() && progresses_.empty(); }
  [[nodiscard]] bool Has(const GroupQueue& queue) const { return rows_.contains(queue); }
  [[nodiscard]] const Rows& rows() const { return rows_; }
  // Of the offsets in the table.
  [[nodiscard]] int64_t size() const { return size_; }
  [[nodiscard]] int64_t SizeOf(const GroupQueue& queue) const;

  // The first owed message at or behind `from`, or INT64_MAX.
  [[nodiscard]] int64_t FirstFrom(const GroupQueue& queue, int64_t from) const;
  [[nodiscard]] int64_t CountBetween(const GroupQueue& queue, int64_t from, int64_t until) const;
  // Where the group's offset is, or 0 if it has none.
  [[nodiscard]] int64_t OffsetOf(const GroupQueue& queue) const;
  // Empty unless the group's offset is held back, or a reader still catches up.
  [[nodiscard]] std::optional<int64_t> FurthestCommit(const GroupQueue& queue) const;

  // The offset that the group gets when `reader` commits `offset`.
  QueueOffset HoldBack(const GroupQueue& queue, const ReaderIdentity& reader, QueueOffset offset);
  // HA-43: as ConsumerOffsets::RaiseToUnlogged, but past no owed message. The slave may have taken
  // its commits without the last records.
  Result<void> RaiseOffsetsToThoseOfSlave(std::string_view json);
  // The message is delivered or dropped, and the group's offset follows. At the master.
  void Finish(const GroupQueue& queue, int64_t offset);
  // As ConsumerOffsets::ClampTo: forgets the offsets of messages that the store has lost.
  bool ClampTo(const std::function<QueueOffset(std::string_view topic, int32_t queue_id)>& max);

  // Makes it if there is none, and counts as a use. Valid until the caller suspends.
  OwedProgress& ProgressOf(const GroupQueue& queue);
  [[nodiscard]] const OwedProgress* FindProgress(const GroupQueue& queue) const;
  [[nodiscard]] Progresses& progresses() { return progresses_; }
  // An operator has moved offsets in this queue, so earlier commits say nothing any more.
  void ForgetProgress(std::string_view topic, int32_t queue_id);
  // Call it periodically. It forgets the progress of queues in which nothing is owed any more.
  void ForgetUnusedProgress();

  // Notified when messages have become owed or done, and when a reader has moved.
  runtime::Condition& changed() { return changed_; }
  [[nodiscard]] uint64_t change_count() const { return change_count_; }
  void NoteChange();

  void BecomeMaster(int64_t /*term*/) override { progresses_.clear(); }
  void BecomeReplica() override { progresses_.clear(); }
  // The record that deletes a consumer group also removes its rows.
  void Observe(std::string_view table, std::string_view change, const RecordInfo& record) override;

 private:
  void ApplyChange(OwedChange change, const RecordInfo& record) override;
  Result<OwedChange> CopyState(Context& ctx) const override;
  void ReplaceState(OwedChange state) override;
  void Add(const OwedOffsets& owed);
  void Remove(const OwedOffsets& done);

  ConsumerOffsets& offsets_;
  const runtime::Clock& clock_;
  Rows rows_;
  int64_t size_ = 0;
  Progresses progresses_;
  uint64_t change_count_ = 0;
  runtime::Condition changed_;
};

}  // namespace rmq::broker
