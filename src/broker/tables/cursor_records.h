// The records and the snapshots of the table of cursors. Offsets have the form of Apache's
// consumerOffset.json. What is pending has records of its own, which a master writes at once.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "broker/tables/cursor.h"

namespace rmq::broker {

using QueueOffsets = std::map<int32_t, int64_t>;          // by queue id
using OffsetTable = std::map<std::string, QueueOffsets>;  // by "topic@group"

inline std::string OffsetKey(std::string_view topic, std::string_view group) {
  std::string key;
  key.reserve(topic.size() + 1 + group.size());
  key.append(topic).append("@").append(group);
  return key;
}
inline std::string_view TopicOfKey(std::string_view key) {
  return key.substr(0, key.find('@'));
}
inline std::string_view GroupOfKey(std::string_view key) {
  return key.substr(key.find('@') + 1);
}

// All but the first three are an operator's, and end what is pending in their queues.
struct OffsetsChange {
  OffsetTable commit;
  std::optional<OffsetTable> started;  // those of `commit` that only a first pull has set
  std::optional<OffsetTable> begin;    // provisional offsets, for queues without a cursor
  // The members of the group go on with their own offsets until FollowReset has told them.
  std::optional<OffsetTable> reset;
  std::optional<OffsetTable> replace;  // all queues of each key
  std::optional<std::string> remove_group;
  std::optional<std::string> remove_topic;
  // For queues in which no member keeps an offset of its own.
  std::optional<OffsetTable> set;
  std::optional<std::set<std::string>> remove_queues;  // light queues

  template <typename V>
  void Fields(V& v) {
    v.Field("begin", begin);
    v.Field("commit", commit);
    v.Field("removeGroup", remove_group);
    v.Field("removeQueues", remove_queues);
    v.Field("removeTopic", remove_topic);
    v.Field("replace", replace);
    v.Field("reset", reset);
    v.Field("set", set);
    v.Field("started", started);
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
  // Resets and unlogged commits are in the table too. Provisional offsets are not (CURSOR-3).
  std::optional<std::vector<OffsetEntry>> pending_resets;
  std::optional<std::vector<OffsetEntry>> provisional;
  std::optional<std::vector<OffsetEntry>> started;
  std::optional<std::vector<OffsetEntry>> unlogged;

  template <typename V>
  void Fields(V& v) {
    v.Field("lastOperatorChange", last_operator_change);
    v.Field("lmqTaken", lmq_taken);
    v.Field("offsetTable", offset_table);
    v.Field("pendingResets", pending_resets);
    v.Field("provisional", provisional);
    v.Field("started", started);
    v.Field("unlogged", unlogged);
  }
};

// The cursors that match. An empty member matches all.
struct CursorScope {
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

struct PendingChange {
  std::optional<std::vector<QueueChange>> begin;  // of leases
  // Leases to forget. Only logs up to store format 5 have it, beside an operator's change.
  std::optional<std::vector<CursorScope>> forget;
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

struct PendingState {
  int64_t clock = 0;
  int64_t last_pop_time = 0;
  std::vector<QueueChange> queues;                 // their leases
  std::optional<std::vector<QueueChange>> others;  // their shares and held retries

  template <typename V>
  void Fields(V& v) {
    v.Field("clock", clock);
    v.Field("lastPopTime", last_pop_time);
    v.Field("others", others);
    v.Field("queues", queues);
  }
};

// Store format 5 lists each message that a member has passed for another one (CURSOR-9).
struct OwedOffsets {
  std::string group;
  std::string topic;
  int32_t queue_id = 0;
  std::vector<int64_t> offsets;

  template <typename V>
  void Fields(V& v) {
    v.Field("group", group);
    v.Field("offsets", offsets);
    v.Field("queueId", queue_id);
    v.Field("topic", topic);
  }
};

struct OwedList {
  std::vector<OwedOffsets> owed;

  template <typename V>
  void Fields(V& v) {
    v.Field("owed", owed);
  }
};

}  // namespace rmq::broker
