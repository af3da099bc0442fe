// Header fields of an operator's requests to a controller. See header_codec.h.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "wire/header_codec.h"

namespace rmq::wire {

struct GetMetaDataResponseHeader {
  static constexpr std::string_view kName = "GetMetaDataResponseHeader";
  std::string group;
  std::string controller_leader_id;
  std::string controller_leader_address;
  bool is_leader = false;
  std::string peers;  // "n0:host:9878;n1:other:9878;"
  bool operator==(const GetMetaDataResponseHeader&) const = default;
  template <typename V>
  void Fields(V& v) {
    v.Optional("group", group);
    v.Optional("controllerLeaderId", controller_leader_id);
    v.Optional("controllerLeaderAddress", controller_leader_address);
    v.Optional("isLeader", is_leader);
    v.Optional("peers", peers);
  }
};

struct ElectMasterRequestHeader {
  static constexpr std::string_view kName = "ElectMasterRequestHeader";
  std::string cluster_name;
  std::string broker_name;
  int64_t broker_id = -1;
  bool designate_elect = false;  // True from an operator, false from Apache's broker.
  bool operator==(const ElectMasterRequestHeader&) const = default;
  template <typename V>
  void Fields(V& v) {
    v.Required("clusterName", cluster_name);
    v.Required("brokerName", broker_name);
    v.Required("brokerId", broker_id);
    v.Required("designateElect", designate_elect);
  }
};

struct ElectMasterResponseHeader {
  static constexpr std::string_view kName = "ElectMasterResponseHeader";
  int64_t master_broker_id = 0;
  std::string master_address;
  int64_t master_epoch = 0;
  int64_t sync_state_set_epoch = 0;
  bool operator==(const ElectMasterResponseHeader&) const = default;
  template <typename V>
  void Fields(V& v) {
    v.Optional("masterBrokerId", master_broker_id);
    v.Optional("masterAddress", master_address);
    v.Optional("masterEpoch", master_epoch);
    v.Optional("syncStateSetEpoch", sync_state_set_epoch);
  }
};

struct CleanControllerBrokerDataRequestHeader {
  static constexpr std::string_view kName = "CleanControllerBrokerDataRequestHeader";
  std::string cluster_name;
  std::string broker_name;
  std::string broker_ids;  // "1;2". Empty: all.
  bool clean_living_broker = false;
  bool operator==(const CleanControllerBrokerDataRequestHeader&) const = default;
  template <typename V>
  void Fields(V& v) {
    v.Optional("clusterName", cluster_name);
    v.Required("brokerName", broker_name);
    v.Optional("brokerControllerIdsToClean", broker_ids);
    v.Optional("isCleanLivingBroker", clean_living_broker);
  }
};

}  // namespace rmq::wire
