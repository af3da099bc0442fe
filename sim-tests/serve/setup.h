// ServedSetup is all that determines a served run, apart from what its clients send. A recording
// begins with it. Rules: spec/sim/serve.md.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"

namespace rmq::simtest {

enum class Replication : uint8_t { kDLedger, kController, kMasterSlave, kNone };
constexpr auto JsonNames(Replication /*unused*/) {
  return std::to_array<std::string_view>({"dledger", "controller", "master-slave", "none"});
}

enum class FaultKind : uint8_t {
  kKillLeader,
  kKillProxy,
  kPartition,
  kPause,
  kLoseSendAnswer,
  kLoseAck,
  kFillDisk,
  kPowerCut,
  kDeliverTwice,
  kLoseCommit,
  kRefuseSends,
  kReorder,
  kKillApplication,
  kAdvance,  // of time; only on demand
};
constexpr auto JsonNames(FaultKind /*unused*/) {
  return std::to_array<std::string_view>({"kill-leader", "kill-proxy", "partition", "pause",
                                          "lose-send-answer", "lose-ack", "fill-disk", "power-cut",
                                          "deliver-twice", "lose-commit", "refuse-sends", "reorder",
                                          "kill-application", "advance"});
}
constexpr std::string_view NameOf(FaultKind kind) {
  return JsonNames(kind).at(static_cast<size_t>(kind));
}

// The names of all kinds but kAdvance.
inline std::span<const std::string_view> RandomFaultNames() {
  static constexpr auto kNames = JsonNames(FaultKind{});
  return std::span(kNames).first(static_cast<size_t>(FaultKind::kAdvance));
}

// These faults wait for a request. The others strike a machine, or move time.
constexpr bool WaitsForRequest(FaultKind kind) {
  return kind == FaultKind::kLoseSendAnswer || kind == FaultKind::kLoseAck ||
         (kind >= FaultKind::kDeliverTwice && kind <= FaultKind::kKillApplication);
}

// A killed application starts again after this time.
inline constexpr milliseconds kApplicationRestartPause{500};
// The servers start this long before the clients come, at full speed.
inline constexpr seconds kStartUp{10};
inline constexpr int32_t kMostGroups = 4;

inline constexpr const char* kServedClusterName = "DefaultCluster";

struct DeclaredTopic {
  std::string name;
  std::string type;  // the attribute message.type
  int32_t queues = 8;

  template <typename V>
  void Fields(V& v) {
    v.Field("name", name);
    v.Field("type", type);
    v.Field("queues", queues);
  }
};

struct DeclaredGroup {
  std::string name;
  bool is_fifo = false;

  template <typename V>
  void Fields(V& v) {
    v.Field("name", name);
    v.Field("fifo", is_fifo);
  }
};

struct ServedSetup {
  int64_t seed = 1;
  int64_t start_ms = 0;  // the wall clock at the begin of the simulation
  int32_t groups = 1;
  Replication replication = Replication::kDLedger;
  std::vector<FaultKind> faults;  // those that come at random
  int64_t fault_interval_ms = 10'000;
  std::map<std::string, std::string> broker_keys;
  bool has_application = false;
  std::vector<DeclaredTopic> topics;
  std::vector<DeclaredGroup> consumer_groups;
  std::string cluster_file;  // its text
  std::string cluster_file_path;

  std::string host = "127.0.0.1";  // at which the clients reach the ports
  int32_t name_server_port = 9876;
  int32_t grpc_port = 8081;
  int32_t proxy_remoting_port = 8080;
  int32_t control_port = 8090;
  std::vector<int32_t> broker_ports;  // by node of the Cluster

  [[nodiscard]] int members() const {
    return replication == Replication::kDLedger ? 3 : replication == Replication::kNone ? 1 : 2;
  }

  template <typename V>
  void Fields(V& v) {
    v.Field("seed", seed);
    v.Field("startMillis", start_ms);
    v.Field("groups", groups);
    v.Field("replication", replication);
    v.Field("faults", faults);
    v.Field("faultIntervalMillis", fault_interval_ms);
    v.Field("brokerKeys", broker_keys);
    v.Field("hasApplication", has_application);
    v.Field("topics", topics);
    v.Field("consumerGroups", consumer_groups);
    v.Field("clusterFile", cluster_file);
    v.Field("clusterFilePath", cluster_file_path);
    v.Field("host", host);
    v.Field("nameServerPort", name_server_port);
    v.Field("grpcPort", grpc_port);
    v.Field("proxyRemotingPort", proxy_remoting_port);
    v.Field("controlPort", control_port);
    v.Field("brokerPorts", broker_ports);
  }
};

}  // namespace rmq::simtest
