// ConsumerOffsets: how far each consumer group has come in each queue; consumerOffset.json. The
// offset is that of the next message to consume.
//
// A commit counts at once, and is unlogged until the master has written it into a record, at most
// 100 ms later: after a crash a group may go back by so much, never forward. A master leaves such
// commits out of its snapshots, and drops them when it steps down. What an operator does counts
// when its record is committed. One executor.
// Rules: spec/store/config-files.md, metadata.md.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "base/time.h"
#include "base/unique_function.h"
#include "broker/tables/state_machine.h"
#include "runtime/mutex.h"
#include "runtime/runtime.h"

namespace rmq::broker {

using QueueOffsets = std::map<int32_t, int64_t>;          // by queue id
using OffsetTable = std::map<std::string, QueueOffsets>;  // by "topic@group"

std::string OffsetKey(std::string_view topic, std::string_view group);
inline std::string_view TopicOfKey(std::string_view key) {
  return key.substr(0, key.find('@'));
}
inline std::string_view GroupOfKey(std::string_view key) {
  return key.substr(key.find('@') + 1);
}

struct OffsetsChange {
  OffsetTable commit;
  // Of an operator. The members of the group go on with their own offsets until FollowReset has
  // told them (BROKER-ADMIN-15).
  std::optional<OffsetTable> reset;
  std::optional<OffsetTable> replace;  // all queues of each key
  std::optional<std::string> remove_group;
  std::optional<std::string> remove_topic;
  // These two are of light queues, which have no members that keep offsets of their own.
  std::optional<OffsetTable> set;
  std::optional<std::set<std::string>> remove_queues;

  template <typename V>
  void Fields(V& v) {
    v.Field("commit", commit);
    v.Field("removeGroup", remove_group);
    v.Field("removeQueues", remove_queues);
    v.Field("removeTopic", remove_topic);
    v.Field("replace", replace);
    v.Field("reset", reset);
    v.Field("set", set);
  }
};

// One offset in a field that Apache's broker does not know. Its parser can't skip a number that is
// a key, and would fall back to the older .bak file.
struct OffsetEntry {
  std::string key;  // "topic@group"
  int64_t offset = 0;
  int32_t queue_id = 0;

  template <typename V>
  void Fields(V& v) {
    v.Field("key", key);
    v.Field("offset", offset);
    v.Field("queueId", queue_id);
  }
};

struct OffsetsState {
  std::optional<int64_t> last_operator_change;  // the offset of its record
  // The checksum of the lmqConsumerOffset.json whose offsets are among ours (CONFIG-FILE-8).
  std::optional<int64_t> lmq_taken;
  OffsetTable offset_table;
  std::optional<std::vector<OffsetEntry>> pending_resets;
  std::optional<std::vector<OffsetEntry>> unlogged;

  template <typename V>
  void Fields(V& v) {
    v.Field("lastOperatorChange", last_operator_change);
    v.Field("lmqTaken", lmq_taken);
    v.Field("offsetTable", offset_table);
    v.Field("pendingResets", pending_resets);
    v.Field("unlogged", unlogged);
  }
};

class ConsumerOffsets final : public Table<OffsetsChange, OffsetsState> {
 public:
  // `clock` outlives it.
  explicit ConsumerOffsets(const runtime::Clock& clock) : Table("consumerOffset"), clock_(clock) {}

  Result<void> FinishLoading(Context& ctx, runtime::Log& log, runtime::Directory& config) override;
  void BecomeMaster(int64_t term) override;
  void BecomeReplica() override;

  // Takes back what lies beyond the end of its queue: the store may have lost a suffix that was
  // consumed already, and messages to come get the same offsets again (BROKER-51, museum M03).
  // False: nothing did.
  bool ClampTo(UniqueFunction<QueueOffset(std::string_view topic, int32_t queue_id)> max);

  std::optional<QueueOffset> Find(std::string_view group, std::string_view topic,
                                  int32_t queue_id) const;
  void Commit(std::string_view group, std::string_view topic, int32_t queue_id, QueueOffset offset);

  // `reset` is called for each queue of a reset, to wake members that wait for messages.
  void OnReset(UniqueFunction<void(std::string_view topic, int32_t queue_id)> reset) {
    on_reset_ = std::move(reset);
  }
  // True while commits are ignored, for they are of before a reset: until a member has followed it,
  // but no longer than kResetTimeout after one has been told. Those of an operator are ignored for
  // kResetTimeout after the reset: they may be a member's that is about to reconnect.
  bool IgnoresCommits(std::string_view group, std::string_view topic, int32_t queue_id,
                      bool by_operator, Tick now) const;
  // A member asks for messages from `from` on. During a reset, returns the offset that it must ask
  // for instead. The reset is over when a member has been told and asks for that offset, or after
  // kResetTimeout: some members keep offsets of their own. A Commit ends it, too.
  std::optional<QueueOffset> FollowReset(std::string_view group, std::string_view topic,
                                         int32_t queue_id, QueueOffset from, Tick now);
  static constexpr minutes kResetTimeout{1};

  const QueueOffsets* FindAll(std::string_view group, std::string_view topic) const;
  // By "topic@group".
  const Rows<std::string, QueueOffsets>& all() const { return offsets_; }

  // The groups with offsets of a topic, and those.
  std::vector<std::pair<std::string_view, const QueueOffsets*>> OfTopic(
      std::string_view topic) const;
  std::set<std::string> TopicsOf(std::string_view group) const;
  // The same without lite topics, of which there may be millions.
  std::set<std::string> OrdinaryTopicsOf(std::string_view group) const;
  // The first group after `group`, in the order of names, that has an offset. Empty: there is none.
  std::optional<std::string> GroupAfter(std::string_view group) const;
  bool HasOffsets(std::string_view group) const;
  std::set<std::string> GroupsOf(std::string_view topic) const;
  // The change that copies all offsets of a group, of one topic if that is not empty.
  OffsetsChange Clone(std::string_view from_group, std::string_view to_group,
                      std::string_view topic) const;
  // Without a record.
  void RemoveGroup(std::string_view group);
  // The next message of the queue has offset 0 again: no group may skip it.
  void BeginAnew(std::string_view topic, int32_t queue_id);

  // What GET_ALL_CONSUMER_OFFSET answers, copied in steps.
  Result<OffsetsState> CopyOffsets(Context& ctx) const;

  // --- commits that no record has ---
  bool has_unlogged() const { return !unlogged_.empty(); }
  runtime::Condition& unlogged_added() { return unlogged_added_; }
  // All of them, as changes of at most `max_size` bytes.
  std::vector<OffsetsChange> TakeUnlogged(size_t max_size);
  // The record of these commits has failed.
  void MarkUnlogged(const OffsetTable& commits);
  void ForgetUnlogged() { unlogged_.clear(); }
  bool HasUnloggedOf(std::string_view group) const;
  // HA-43: those of a slave as JSON, and its master takes the ones that are greater than its own.
  std::string UnloggedToJson() const;
  Result<void> RaiseToUnlogged(std::string_view json);

 private:
  struct PendingReset {
    QueueOffset to;
    Tick until;         // kResetTimeout after it was made, or after the first member was told
    bool told = false;  // a member
  };
  using QueueKey = std::pair<std::string, int32_t>;  // "topic@group" and queue id
  // What the committed records say of a queue.
  struct Logged {
    std::optional<int64_t> offset;
    std::optional<PendingReset> reset;
  };

  void ApplyChange(OffsetsChange change, const RecordInfo& record) override;
  Result<OffsetsState> CopyState(Context& ctx) const override;
  void ReplaceState(OffsetsState state) override;
  [[nodiscard]] std::string_view rows_property() const override { return "offsetTable"; }
  void Set(const QueueKey& queue, int64_t offset);
  void KeepLogged(const QueueKey& queue);
  void AddUnlogged(QueueKey queue);
  QueueOffsets& FindOrMake(const std::string& key);
  void RemoveKey(const std::string& key);
  void RemoveTopic(std::string_view topic);
  OffsetTable UnloggedOffsets() const;

  const runtime::Clock& clock_;
  Rows<std::string, QueueOffsets> offsets_;  // by "topic@group"
  // The group and the topic of each of those keys, as views of it.
  std::set<std::pair<std::string_view, std::string_view>> by_group_;
  std::map<QueueKey, PendingReset> resets_;
  std::set<QueueKey> unlogged_;
  std::set<QueueKey> in_flight_;  // taken for a record that has neither been applied nor failed
  bool is_master_ = false;
  std::map<QueueKey, Logged> logged_;  // at a master, of the queues in which it is ahead of its log
  runtime::Condition unlogged_added_;
  UniqueFunction<void(std::string_view, int32_t)> on_reset_;
  std::optional<int64_t> lmq_taken_;
  std::optional<int64_t> last_operator_change_;
};

}  // namespace rmq::broker
