#include "apps/mqadmin/ha_verdict.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <optional>
#include <string_view>
#include <utility>

namespace rmq::mqadmin {
namespace {

std::string DescribeMissingReplica(const wire::MissingReplica& replica,
                                   const std::optional<std::string>& mode) {
  if (replica.disk_full.value_or(false)) {
    return fmt::format(
        "the replica {}{}{} copies nothing, because its disk is full. Its own haStatus says what "
        "to do",
        replica.replica_id, replica.addr.empty() ? "" : " at ", replica.addr);
  }
  std::string_view how = "(dLegerPeers, cleanBrokerMetadata or retiredReplicaIds)";
  if (mode == "DLEDGER") {
    how = "from dLegerPeers at the leader";
  } else if (mode == "CONTROLLER") {
    how = "with mqadmin cleanBrokerMetadata";
  } else if (mode.has_value()) {
    how = "by adding its id to retiredReplicaIds at the master";
  }
  return fmt::format("the replica {}{}{} has been missing for {} s. Start it, or remove it {}",
                     replica.replica_id, replica.addr.empty() ? "" : " at ", replica.addr,
                     replica.away_millis / 1000, how);
}

// Empty if the replica is ready for its part.
std::string TroubleOfReplica(const wire::HaConnectionRuntimeInfo& replica,
                             const std::optional<std::string>& mode) {
  const bool is_learner = replica.learner.value_or(false);
  const bool never_joins_in_sync_set = is_learner && mode == "CONTROLLER";
  const std::string name = replica.replica_id.value_or(replica.addr);
  if (replica.catching_up.value_or(false) || (!replica.in_sync && !never_joins_in_sync_set)) {
    return fmt::format("the replica {} is not in sync yet: {} bytes behind", name, replica.diff);
  }
  if (is_learner || !replica.handicap.has_value()) return {};
  return fmt::format("the replica {} could not take over: {}", name, *replica.handicap);
}

void JudgeBrokers(const wire::HaRuntimeInfo& status, HaVerdict& verdict) {
  int64_t total = 1;  // Learners count for neither number.
  int64_t ready = 1;
  std::vector<std::string> absences;
  for (const auto& replica :
       status.missing_replicas.value_or(std::vector<wire::MissingReplica>())) {
    (replica.far.has_value() ? verdict.far_absences : absences)
        .push_back(DescribeMissingReplica(replica, status.mode));
    if (!replica.learner.value_or(false)) ++total;
  }
  for (const wire::HaConnectionRuntimeInfo& replica : status.ha_connection_info) {
    std::string trouble = TroubleOfReplica(replica, status.mode);
    if (!replica.learner.value_or(false)) {
      ++total;
      if (trouble.empty()) ++ready;
    }
    if (trouble.empty()) continue;
    (replica.far.has_value() ? verdict.far_absences : absences).push_back(std::move(trouble));
  }
  // Apache's broker does not say how many it can spare.
  std::ranges::move(
      absences,
      std::back_inserter(status.min_copies.has_value() ? verdict.absences : verdict.obstacles));
  if (!status.min_copies.has_value() || ready > *status.min_copies) return;
  if (ready < total) {
    verdict.obstacles.push_back(
        fmt::format("only {} of {} brokers can serve, and sends need {}, so none can be spared",
                    ready, total, *status.min_copies));
  } else if (total == 1) {
    verdict.costs.emplace_back(
        "no other broker can take over, so its clients wait while it is away");
  } else {
    verdict.costs.push_back(fmt::format(
        "sends need {} brokers, so none gets SEND_OK while one is away", *status.min_copies));
  }
}

void JudgeControllers(const std::vector<wire::ControllerStatus>& controllers, HaVerdict& verdict) {
  size_t voting = 0;
  for (const wire::ControllerStatus& controller : controllers) {
    const std::string name = fmt::format("the controller {}{}at {}", controller.id,
                                         controller.id.empty() ? "" : " ", controller.addr);
    if (!controller.reachable) {
      verdict.absences.push_back(fmt::format("{} can't be reached: {}", name, controller.error));
    } else if (!controller.has_in_sync_set) {
      verdict.absences.push_back(name + " has not stored the in-sync set yet");
    } else {
      ++voting;
    }
  }
  const size_t majority = (controllers.size() / 2) + 1;
  if (voting > majority) return;
  if (voting == controllers.size()) {
    verdict.costs.emplace_back("no broker can fail over while a controller is away");
    return;
  }
  verdict.obstacles.push_back(fmt::format(
      "only {} of {} controllers can vote, and a failover needs {}, so {}", voting,
      controllers.size(), majority,
      voting < majority ? "sends stop if a broker is taken away" : "none can be spared"));
}

}  // namespace

HaVerdict JudgeHaStatus(const wire::HaRuntimeInfo& status) {
  HaVerdict verdict;
  if (status.waiting.has_value()) verdict.obstacles.push_back(*status.waiting);
  if (status.stopping.value_or(false)) verdict.obstacles.emplace_back("it was told to stop");
  if (status.pending_change.has_value()) verdict.obstacles.push_back(*status.pending_change);
  if (status.master) JudgeBrokers(status, verdict);
  if (status.controllers.has_value()) JudgeControllers(*status.controllers, verdict);
  return verdict;
}

}  // namespace rmq::mqadmin
