// What replication can be told. The broker binds Apache's keys to these fields, so that a key which
// may change counts at its next use.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "raft/members.h"

namespace rmq::ha {

inline constexpr std::string_view kAsyncMaster = "ASYNC_MASTER";
inline constexpr std::string_view kSyncMaster = "SYNC_MASTER";
inline constexpr std::string_view kSlave = "SLAVE";

struct Options {
  std::string role{kAsyncMaster};  // brokerRole
  int32_t listen_port = 0;         // haListenPort; 0: listenPort + 1
  std::string announced_ip;        // brokerIP2; empty: brokerIP1
  std::string master_address;      // haMasterAddress; empty: NameServers say
  std::string recover_from;        // recoverFromSlave, which Apache's broker does not have

  // Copies of a message, the master's own among them, that a SYNC_MASTER waits for.
  int32_t in_sync_replicas = 2;
  int32_t min_in_sync_replicas = 1;
  bool auto_in_sync_replicas = false;         // enableAutoInSyncReplicas
  int32_t max_gap_not_in_sync = 256 << 20;    // haMaxGapNotInSync
  int32_t slave_timeout_ms = 3000;            // slaveTimeout
  bool flow_control = false;                  // haFlowControlEnable
  int64_t max_bytes_in_second = 100 << 20;    // maxHaTransferByteInSecond
  int32_t heartbeat_interval_ms = 5000;       // haSendHeartbeatInterval; of Java's wire
  int32_t housekeeping_interval_ms = 20'000;  // haHousekeepingInterval; likewise
  int32_t transfer_batch_size = 32 << 10;     // haTransferBatchSize; likewise

  bool dledger = false;  // enableDLegerCommitLog
  std::string dledger_group;
  std::string dledger_peers;  // while it runs: the goal of the group
  std::string dledger_self_id;
  std::string preferred_leader_id;
};

// "n0-10.0.0.1:40911;n1-10.0.0.2:40911/learner": id, address and goal of each. kInvalidArgument
// names the part that is wrong.
Result<std::vector<raft::Seat>> ParsePeers(std::string_view text);
// The goals, as ParsePeers reads them.
std::string PeersText(const raft::Members& members);

}  // namespace rmq::ha
