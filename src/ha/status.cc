#include "ha/status.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <optional>
#include <string>

#include "ha/safety_net.h"
#include "ha/sites.h"
#include "raft/generation.h"

namespace rmq::ha {
namespace {

// A flag that is not set is left out of the response.
std::optional<bool> OnlyIfSet(bool flag) {
  return flag ? std::optional(true) : std::nullopt;
}

// A successor is measured against its master: no handover helps with a trouble that both have.
std::optional<std::string> FindHandicap(const Node& node, const Mode& mode,
                                        const Replicas::Replica& replica) {
  if (replica.is_stopping) return "it was told to stop";
  if (replica.is_registered == false && node.host.IsRegistered()) return "it reaches no NameServer";
  if (replica.headroom.value_or(0) < 0 && node.log.disk().Plan().headroom >= 0) {
    return "its disk is nearly full, or fails";
  }
  return mode.HandicapOf(replica.member);
}

void AddReplicas(const Node& node, const Mode& mode, const ReplicaWatch& watch, Tick now,
                 wire::HaRuntimeInfo& info) {
  for (const auto& [name, replica] : node.replicas.all()) {
    if (replica.IsSilent(now)) continue;
    const bool in_sync = node.replicas.IsInSync(replica);
    info.in_sync_slave_nums += in_sync ? 1 : 0;
    info.ha_connection_info.push_back(
        {.addr = replica.java ? replica.peer.ToString() : replica.member.address,
         .catching_up = OnlyIfSet(node.replicas.IsCatchingUp(replica)),
         .diff = node.log.written() - replica.end,
         .far = watch.DescribeFar(replica.member),
         .handicap = FindHandicap(node, mode, replica),
         .in_sync = in_sync,
         .learner = OnlyIfSet(mode.IsLearner(replica.member)),
         .replica_id = replica.member.id,
         .slave_ack_offset = replica.end.value,
         .transfer_from_where = replica.end.value,
         .transferred_byte_in_second = replica.rate.bytes_per_second()});
  }
}

// HA-121.
std::vector<std::string> FindAlarms(const Node& node) {
  std::vector<std::string> alarms;
  const auto add = [&](const std::string& address, int64_t range_count) {
    if (range_count == 0) return;
    alarms.push_back(fmt::format(
        "the member at {} has cut acknowledged records from its log, and has saved them. List "
        "them with mqadmin listRecoverable, and deliver or discard them with mqadmin "
        "recoverMessages",
        address));
  };
  add(node.identity.place.address, CountUnrecovered(node));
  for (const auto& [name, replica] : node.replicas.all()) {
    if (replica.notes != nullptr) add(replica.member.address, replica.notes->unrecovered_count);
  }
  return alarms;
}

wire::HaClientRuntimeInfo StatusOfReplica(const Node& node) {
  wire::HaClientRuntimeInfo client{.max_offset = node.log.held().value};  // HA-5
  if (!node.source.has_value()) return client;
  const runtime::Clock& clock = node.runtime.clock();
  client.transferred_byte_in_second = node.copy_rate.bytes_per_second();
  client.master_addr = node.source->address;
  client.master_flush_offset = node.source->end.value;
  client.last_read_timestamp = client.last_write_timestamp =
      clock.WallNow().ms - ((clock.Now() - node.source->heard) / milliseconds(1));
  return client;
}

}  // namespace

wire::HaRuntimeInfo StatusOf(const Node& node, const Mode& mode, const ReplicaWatch& watch) {
  const Tick now = node.runtime.clock().Now();
  wire::HaRuntimeInfo info{.master = node.leads,
                           .mode = std::string(ModeName(node.options)),
                           .stopping = OnlyIfSet(node.is_stopping)};
  for (const auto& [member, away_for] : watch.FindMissing(now)) {
    if (!info.missing_replicas.has_value()) info.missing_replicas.emplace();
    info.missing_replicas->push_back({.addr = member.address,
                                      .away_millis = away_for / milliseconds(1),
                                      .broker_id = member.broker_id,
                                      .disk_full = OnlyIfSet(node.HasFullDisk(member.id, now)),
                                      .far = watch.DescribeFar(member),
                                      .learner = OnlyIfSet(mode.IsLearner(member)),
                                      .replica_id = member.id});
  }
  AddReplicas(node, mode, watch, now, info);
  if (node.leads) {
    info.master_commit_log_max_offset = node.log.written().value;
    info.min_copies = static_cast<int32_t>(node.replicas.FewestNeeded()) + 1;
  } else {
    info.ha_client_runtime_info = StatusOfReplica(node);
  }
  if (auto alarms = FindAlarms(node); !alarms.empty()) info.alarms = std::move(alarms);
  std::vector<std::string> warnings = watch.FindDifferences();
  std::ranges::move(node.twins.Recent(now), std::back_inserter(warnings));
  if (!warnings.empty()) info.warnings = std::move(warnings);
  if (!node.options.zone.empty()) {
    info.site = node.options.zone;
    if (std::string home = HomeOf(node); !home.empty()) info.home = std::move(home);
    info.generation = raft::GenerationOf(node.state.term);
  }
  mode.AddToStatus(info);
  return info;
}

}  // namespace rmq::ha
