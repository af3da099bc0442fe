// What a NameServer remembers of groups of brokers that are no longer registered. Not Apache's.
// Rules NS-31 to NS-33.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "wire/request_code.h"
#include "wire/route_data.h"

namespace rmq::wire {

// The inspection (inspection.h) of GET_BROKER_CLUSTER_INFO that asks for a ClusterView.
inline constexpr std::string_view kInspectVanished = "vanished";
// Apache's NameServers answer this code with REQUEST_CODE_NOT_SUPPORTED.
inline constexpr RequestCode kForgetBrokerGroup = RequestCode::kCleanBrokerData;

struct VanishedGroup {
  std::string cluster;
  std::string name;
  std::string address;  // of the member that went last
  int64_t broker_id = 0;
  int64_t gone_ms = 0;
  bool forgotten = false;  // An operator has said that it is gone for good.

  template <typename V>
  void Fields(V& v) {
    v.Field("cluster", cluster);
    v.Field("brokerName", name);
    v.Field("brokerAddr", address);
    v.Field("brokerId", broker_id);
    v.Field("goneMillis", gone_ms);
    v.Field("forgotten", forgotten);
  }
};

// A plain ClusterInfo reads as one in which no group has vanished.
struct ClusterView {
  ClusterInfo registered;
  std::vector<VanishedGroup> vanished;  // by name

  template <typename V>
  void Fields(V& v) {
    registered.Fields(v);
    v.Field("vanishedGroups", vanished);
  }
};

struct ForgetBrokerGroupRequestHeader {
  static constexpr std::string_view kName = "ForgetBrokerGroupRequestHeader";
  std::string cluster;
  std::string broker_name;

  template <typename V>
  void Fields(V& v) {
    v.Required("clusterName", cluster);
    v.Required("brokerName", broker_name);
  }
};

}  // namespace rmq::wire
