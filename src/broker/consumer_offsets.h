// ConsumerOffsets: how far each consumer group has come in each queue; consumerOffset.json. The
// offset is that of the next message to consume.
//
// In memory at once, on disk every flushConsumerOffsetInterval and at a graceful stop: after a
// crash a group may go back by what it committed since, never forward. One executor.
// Rules: spec/store/config-files.md.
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
#include "runtime/file_system.h"
#include "runtime/log.h"

namespace rmq::broker {

class ConsumerOffsets {
 public:
  using QueueOffsets = std::map<int32_t, int64_t>;  // by queue id

  // Reads consumerOffset.json or its backup; neither: no offsets.
  Result<void> Load(Context& ctx, runtime::Log& log, runtime::Directory& config);
  // Writes it if something changed since the last time.
  Result<void> Persist(Context& ctx, runtime::Directory& config);

  // Takes back what lies beyond the end of its queue: the store may have lost a suffix that was
  // consumed already, and messages to come get the same offsets again (BROKER-51, museum M03).
  void ClampTo(UniqueFunction<QueueOffset(std::string_view topic, int32_t queue_id)> max);

  std::optional<QueueOffset> Find(std::string_view group, std::string_view topic,
                                  int32_t queue_id) const;
  void Commit(std::string_view group, std::string_view topic, int32_t queue_id, QueueOffset offset);

  // An operator sets where a group goes on, also back (BROKER-ADMIN-15). Its members go on with
  // their own offsets until FollowReset has told them.
  void Reset(std::string_view group, std::string_view topic, int32_t queue_id, QueueOffset to,
             Tick now);
  // `reset` is called after each Reset, to wake members that wait for messages.
  void OnReset(UniqueFunction<void(std::string_view topic, int32_t queue_id)> reset) {
    on_reset_ = std::move(reset);
  }
  // True while commits are ignored, for they are of before a Reset: until a member has followed it,
  // but no longer than kResetPatience after one has been told. Those of an operator are ignored for
  // kResetPatience after the Reset: they may be a member's that is about to reconnect.
  bool IgnoresCommits(std::string_view group, std::string_view topic, int32_t queue_id,
                      bool by_operator, Tick now) const;
  // A member asks for messages from `from` on. During a reset, returns the offset that it must ask
  // for instead. The reset is over when a member has been told and asks for that offset, or after
  // kResetPatience: some members keep offsets of their own. A Commit ends it, too.
  std::optional<QueueOffset> FollowReset(std::string_view group, std::string_view topic,
                                         int32_t queue_id, QueueOffset from, Tick now);
  static constexpr minutes kResetPatience{1};

  const QueueOffsets* FindAll(std::string_view group, std::string_view topic) const;
  // By "topic@group".
  const std::map<std::string, QueueOffsets, std::less<>>& all() const { return offsets_; }

  // The groups with offsets of a topic, and those.
  std::vector<std::pair<std::string_view, const QueueOffsets*>> OfTopic(
      std::string_view topic) const;
  std::set<std::string> TopicsOf(std::string_view group) const;
  std::map<std::string, std::set<std::string>> TopicsOfGroups() const;
  std::set<std::string> GroupsOf(std::string_view topic) const;
  // Copies all offsets of a group, of one topic if that is not empty.
  void Clone(std::string_view from_group, std::string_view to_group, std::string_view topic);
  void RemoveGroup(std::string_view group);
  void RemoveTopic(std::string_view topic);
  // The next message of the queue has offset 0 again: no group may skip it.
  void BeginAnew(std::string_view topic, int32_t queue_id);

  // What GET_ALL_CONSUMER_OFFSET answers and consumerOffset.json holds. A million offsets take a
  // while, in which others are served.
  std::string ToJson(Context& ctx, bool pretty) const;

  // --- replicas ---
  using Table = std::map<std::string, QueueOffsets>;  // by "topic@group"
  Table Snapshot() const { return {offsets_.begin(), offsets_.end()}; }
  int64_t changes() const { return changes_; }
  void BecomeCopy() {
    if (!copied_.has_value()) copied_ = Snapshot();
  }
  void BecomeOriginal() { copied_.reset(); }
  void TakeOver(Table table);
  // Of a copy: where groups have gone further than the master has said.
  Table CommittedHere() const;
  // Takes the offsets that are greater.
  void Raise(const Table& table);

 private:
  struct PendingReset {
    QueueOffset to;
    Tick until;         // kResetPatience after it was made, or after the first member was told
    bool told = false;  // a member
  };
  // "topic@group", as in the file.
  std::map<std::string, QueueOffsets, std::less<>> offsets_;
  std::map<std::pair<std::string, int32_t>, PendingReset> resets_;  // likewise, and by queue id
  UniqueFunction<void(std::string_view, int32_t)> on_reset_;
  // The checksum of the lmqConsumerOffset.json whose offsets are among ours (CONFIG-FILE-8).
  std::optional<int64_t> lmq_taken_;
  std::optional<Table> copied_;  // from the master, last
  int64_t changes_ = 0;
  int64_t persisted_changes_ = 0;
};

}  // namespace rmq::broker
