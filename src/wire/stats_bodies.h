// What brokers tell operators about queues and progress.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/ids.h"
#include "wire/member_differences.h"

namespace rmq::wire {

struct TopicOffset {
  int64_t last_update_timestamp = 0;
  int64_t max_offset = 0;
  int64_t min_offset = 0;
  bool operator==(const TopicOffset&) const = default;

  template <typename V>
  void Fields(V& v) {
    v.Field("lastUpdateTimestamp", last_update_timestamp);
    v.Field("maxOffset", max_offset);
    v.Field("minOffset", min_offset);
  }
};

struct TopicStatsTable {
  std::map<MessageQueue, TopicOffset> offset_table;
  double topic_put_tps = 0;
  bool operator==(const TopicStatsTable&) const = default;

  template <typename V>
  void Fields(V& v) {
    v.Field("offsetTable", offset_table);
    v.Field("topicPutTps", topic_put_tps);
  }
};

struct OffsetWrapper {
  int64_t broker_offset = 0;
  int64_t consumer_offset = 0;
  int64_t last_timestamp = 0;
  int64_t pull_offset = 0;
  bool operator==(const OffsetWrapper&) const = default;

  template <typename V>
  void Fields(V& v) {
    v.Field("brokerOffset", broker_offset);
    v.Field("consumerOffset", consumer_offset);
    v.Field("lastTimestamp", last_timestamp);
    v.Field("pullOffset", pull_offset);
  }
};

struct ConsumeStats {
  double consume_tps = 0;
  std::optional<std::vector<TopicDifference>> differences;  // not Apache's
  std::map<MessageQueue, OffsetWrapper> offset_table;
  bool operator==(const ConsumeStats&) const = default;

  template <typename V>
  void Fields(V& v) {
    v.Field("consumeTps", consume_tps);
    v.Field("differences", differences);
    v.Field("offsetTable", offset_table);
  }
};

// Each element maps one group to its statistics by topic.
struct ConsumeStatsList {
  std::string broker_addr;
  std::vector<std::map<std::string, std::vector<ConsumeStats>>> consume_stats_list;
  int64_t total_diff = 0;
  int64_t total_inflight_diff = 0;
  bool operator==(const ConsumeStatsList&) const = default;

  template <typename V>
  void Fields(V& v) {
    v.Field("brokerAddr", broker_addr);
    v.Field("consumeStatsList", consume_stats_list);
    v.Field("totalDiff", total_diff);
    v.Field("totalInflightDiff", total_inflight_diff);
  }
};

// The …Str properties are Java's formatting of the stamps in its own time zone; readers ignore
// them.
struct QueueTimeSpan {
  int64_t consume_time_stamp = 0;
  int64_t delay_time = 0;
  int64_t max_time_stamp = 0;
  MessageQueue message_queue;
  int64_t min_time_stamp = 0;
  bool operator==(const QueueTimeSpan&) const = default;

  template <typename V>
  void Fields(V& v) {
    v.Field("consumeTimeStamp", consume_time_stamp);
    v.Field("delayTime", delay_time);
    v.Field("maxTimeStamp", max_time_stamp);
    v.Field("messageQueue", message_queue);
    v.Field("minTimeStamp", min_time_stamp);
  }
};

struct QueryConsumeTimeSpanBody {
  std::vector<QueueTimeSpan> consume_time_span_set;
  bool operator==(const QueryConsumeTimeSpanBody&) const = default;

  template <typename V>
  void Fields(V& v) {
    v.Field("consumeTimeSpanSet", consume_time_span_set);
  }
};

struct BrokerStatsItem {
  double avgpt = 0;
  int64_t sum = 0;
  double tps = 0;
  bool operator==(const BrokerStatsItem&) const = default;

  template <typename V>
  void Fields(V& v) {
    v.Field("avgpt", avgpt);
    v.Field("sum", sum);
    v.Field("tps", tps);
  }
};

struct BrokerStatsData {
  std::optional<BrokerStatsItem> stats_day;
  std::optional<BrokerStatsItem> stats_hour;
  std::optional<BrokerStatsItem> stats_minute;
  bool operator==(const BrokerStatsData&) const = default;

  template <typename V>
  void Fields(V& v) {
    v.Field("statsDay", stats_day);
    v.Field("statsHour", stats_hour);
    v.Field("statsMinute", stats_minute);
  }
};

// Not Apache's: a learner at another site than the replica group's home (SITE-3).
struct FarReplica {
  // The age of the oldest record that it lacks. A takeover would lose about that much.
  int64_t lag_millis = 0;
  std::string site;  // empty if it has never connected
  bool operator==(const FarReplica&) const = default;

  template <typename V>
  void Fields(V& v) {
    v.Field("lagMillis", lag_millis);
    v.Field("site", site);
  }
};

struct HaConnectionRuntimeInfo {
  std::string addr;
  // Not Apache's: the replica still lacks a part of the log that the master had when it connected.
  std::optional<bool> catching_up;
  int64_t diff = 0;
  std::optional<FarReplica> far;
  // Not Apache's: why the replica could not take over from the master, such as "it was told to
  // stop".
  std::optional<std::string> handicap;
  bool in_sync = false;
  std::optional<bool> learner;            // not Apache's: no commit and no election needs it
  std::optional<std::string> replica_id;  // not Apache's: its brokerId or dLegerSelfId
  int64_t slave_ack_offset = 0;
  int64_t transfer_from_where = 0;
  int64_t transferred_byte_in_second = 0;
  bool operator==(const HaConnectionRuntimeInfo&) const = default;

  template <typename V>
  void Fields(V& v) {
    v.Field("addr", addr);
    v.Field("catchingUp", catching_up);
    v.Field("diff", diff);
    v.Field("far", far);
    v.Field("handicap", handicap);
    v.Field("inSync", in_sync);
    v.Field("learner", learner);
    v.Field("replicaId", replica_id);
    v.Field("slaveAckOffset", slave_ack_offset);
    v.Field("transferFromWhere", transfer_from_where);
    v.Field("transferredByteInSecond", transferred_byte_in_second);
  }
};

struct HaClientRuntimeInfo {
  int64_t last_read_timestamp = 0;
  int64_t last_write_timestamp = 0;
  std::string master_addr;
  int64_t master_flush_offset = 0;
  int64_t max_offset = 0;
  int64_t transferred_byte_in_second = 0;
  bool operator==(const HaClientRuntimeInfo&) const = default;

  template <typename V>
  void Fields(V& v) {
    v.Field("lastReadTimestamp", last_read_timestamp);
    v.Field("lastWriteTimestamp", last_write_timestamp);
    v.Field("masterAddr", master_addr);
    v.Field("masterFlushOffset", master_flush_offset);
    v.Field("maxOffset", max_offset);
    v.Field("transferredByteInSecond", transferred_byte_in_second);
  }
};

// Not Apache's: a replica that should follow a master, and does not.
struct MissingReplica {
  std::string addr;  // for clients; empty: not known
  int64_t away_millis = 0;
  int64_t broker_id = 0;
  std::optional<bool> disk_full;  // It runs, but has no space for copies.
  std::optional<FarReplica> far;
  std::optional<bool> learner;
  std::string replica_id;
  bool operator==(const MissingReplica&) const = default;

  template <typename V>
  void Fields(V& v) {
    v.Field("addr", addr);
    v.Field("awayMillis", away_millis);
    v.Field("brokerId", broker_id);
    v.Field("diskFull", disk_full);
    v.Field("far", far);
    v.Field("learner", learner);
    v.Field("replicaId", replica_id);
  }
};

// Not Apache's: one controller, as a broker in controller mode sees it.
struct ControllerStatus {
  std::string addr;
  std::string error;  // why the broker does not reach it; empty if it does
  // It has stored an in-sync set of this replica group. Without one its vote does not count.
  bool has_in_sync_set = false;
  std::string id;  // empty until a controller has responded
  bool reachable = false;
  bool operator==(const ControllerStatus&) const = default;

  template <typename V>
  void Fields(V& v) {
    v.Field("addr", addr);
    v.Field("error", error);
    v.Field("hasInSyncSet", has_in_sync_set);
    v.Field("id", id);
    v.Field("reachable", reachable);
  }
};

// The optional fields after the first are not Apache's. Releases up to 0.3 send only
// `missing_replicas` and `waiting` of them.
struct HaRuntimeInfo {
  std::optional<HaClientRuntimeInfo> ha_client_runtime_info;
  std::vector<HaConnectionRuntimeInfo> ha_connection_info;
  int32_t in_sync_slave_nums = 0;
  bool master = false;
  int64_t master_commit_log_max_offset = 0;
  std::optional<std::vector<MissingReplica>> missing_replicas;
  // What the broker waits for before it serves or copies, and what to do about it.
  std::optional<std::string> waiting;
  std::optional<std::string> mode;  // DLEDGER, CONTROLLER, or the brokerRole
  // In controller mode, every member lists all controllers.
  std::optional<std::vector<ControllerStatus>> controllers;
  // From a master: the fewest brokers, itself included, with which sends get SEND_OK.
  std::optional<int32_t> min_copies;
  // From a master: the change of its voters or of its in-sync set that is under way.
  std::optional<std::string> pending_change;
  std::optional<bool> stopping;  // The broker was told to stop, and still serves or forwards.
  // Sentences about acknowledged records that a member has cut from its log, and that nobody has
  // recovered or discarded (HA-121). A master also reports those of its replicas.
  std::optional<std::vector<std::string>> alarms;
  // Sentences about members that disagree on a setting, or that share one identity.
  std::optional<std::vector<std::string>> warnings;
  // Only from a broker that has a zone: that zone, the home of its replica group if that has one,
  // and the generation.
  std::optional<std::string> site;
  std::optional<std::string> home;
  std::optional<int64_t> generation;
  bool operator==(const HaRuntimeInfo&) const = default;

  template <typename V>
  void Fields(V& v) {
    v.Field("alarms", alarms);
    v.Field("controllers", controllers);
    v.Field("generation", generation);
    v.Field("haClientRuntimeInfo", ha_client_runtime_info);
    v.Field("haConnectionInfo", ha_connection_info);
    v.Field("home", home);
    v.Field("inSyncSlaveNums", in_sync_slave_nums);
    v.Field("master", master);
    v.Field("masterCommitLogMaxOffset", master_commit_log_max_offset);
    v.Field("minCopies", min_copies);
    v.Field("missingReplicas", missing_replicas);
    v.Field("mode", mode);
    v.Field("pendingChange", pending_change);
    v.Field("site", site);
    v.Field("stopping", stopping);
    v.Field("waiting", waiting);
    v.Field("warnings", warnings);
  }
};

struct GroupList {
  std::set<std::string> group_list;
  bool operator==(const GroupList&) const = default;

  template <typename V>
  void Fields(V& v) {
    v.Field("groupList", group_list);
  }
};

struct ConsumeByWho {
  std::set<std::string> consumed_group;
  std::set<std::string> not_consumed_group;
  int64_t offset = 0;
  int32_t queue_id = 0;
  std::string topic;
  bool operator==(const ConsumeByWho&) const = default;

  template <typename V>
  void Fields(V& v) {
    v.Field("consumedGroup", consumed_group);
    v.Field("notConsumedGroup", not_consumed_group);
    v.Field("offset", offset);
    v.Field("queueId", queue_id);
    v.Field("topic", topic);
  }
};

}  // namespace rmq::wire
