// JSON bodies of the admin requests of controller mode, with Apache's names. See json_bean.h.
#pragma once

#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "wire/route_data.h"

namespace rmq::wire {

struct EpochEntry {
  int64_t end_offset = std::numeric_limits<int64_t>::max();  // The last epoch has no end.
  int64_t epoch = 0;
  int64_t start_offset = 0;
  bool operator==(const EpochEntry&) const = default;

  template <typename V>
  void Fields(V& v) {
    v.Field("endOffset", end_offset);
    v.Field("epoch", epoch);
    v.Field("startOffset", start_offset);
  }
};

// A broker's answer to GET_BROKER_EPOCH_CACHE.
struct EpochEntryCache {
  int64_t broker_id = 0;
  std::string broker_name;
  std::string cluster_name;
  std::vector<EpochEntry> epoch_list;  // oldest first
  int64_t max_offset = 0;
  bool operator==(const EpochEntryCache&) const = default;

  template <typename V>
  void Fields(V& v) {
    v.Field("brokerId", broker_id);
    v.Field("brokerName", broker_name);
    v.Field("clusterName", cluster_name);
    v.Field("epochList", epoch_list);
    v.Field("maxOffset", max_offset);
  }
};

struct ReplicaIdentity {
  bool alive = false;
  std::string broker_address;
  int64_t broker_id = 0;
  std::string broker_name;
  bool operator==(const ReplicaIdentity&) const = default;

  template <typename V>
  void Fields(V& v) {
    v.Field("alive", alive);
    v.Field("brokerAddress", broker_address);
    v.Field("brokerId", broker_id);
    v.Field("brokerName", broker_name);
  }
};

struct ReplicasInfo {
  std::vector<ReplicaIdentity> in_sync_replicas;
  std::optional<std::string> master_address;
  std::optional<int64_t> master_broker_id;
  int64_t master_epoch = 0;
  std::vector<ReplicaIdentity> not_in_sync_replicas;
  int64_t sync_state_set_epoch = 0;
  bool operator==(const ReplicasInfo&) const = default;

  template <typename V>
  void Fields(V& v) {
    v.Field("inSyncReplicas", in_sync_replicas);
    v.Field("masterAddress", master_address);
    v.Field("masterBrokerId", master_broker_id);
    v.Field("masterEpoch", master_epoch);
    v.Field("notInSyncReplicas", not_in_sync_replicas);
    v.Field("syncStateSetEpoch", sync_state_set_epoch);
  }
};

// The answer to CONTROLLER_GET_SYNC_STATE_DATA.
struct BrokerReplicasInfo {
  std::map<std::string, ReplicasInfo> replicas_info_table;  // by broker name
  bool operator==(const BrokerReplicasInfo&) const = default;

  template <typename V>
  void Fields(V& v) {
    v.Field("replicasInfoTable", replicas_info_table);
  }
};

struct ElectMasterResponseBody {
  BrokerMemberGroup broker_member_group;
  std::set<int64_t> sync_state_set;
  bool operator==(const ElectMasterResponseBody&) const = default;

  template <typename V>
  void Fields(V& v) {
    v.Field("brokerMemberGroup", broker_member_group);
    v.Field("syncStateSet", sync_state_set);
  }
};

}  // namespace rmq::wire
