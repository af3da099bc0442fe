#include "harness/checkers/site_witness.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>

#include "apps/mqadmin/ha_verdict.h"
#include "base/marks.h"
#include "ha/replica_state.h"
#include "harness/cluster/broker_group.h"
#include "harness/cluster/broker_view.h"
#include "raft/generation.h"
#include "wire/site_lags.h"

namespace rmq::simtest {
namespace {

constexpr milliseconds kSitePollInterval{500};
constexpr seconds kLagTolerance{2};

// Whether an entry of a master's status is that of a member at another site than `master`.
bool IsAtOtherSite(Cluster& cluster, int master, std::string_view id, std::string_view address) {
  const BrokerGroup& group = *cluster.group(cluster.BrokerOf(master));
  for (int member = 0; member < group.size(); ++member) {
    if (cluster.SiteOf(group.node(member)) == cluster.SiteOf(master)) continue;
    if (id == MemberId(member) || address.starts_with(group.machine(member).ip().ToString() + ":"))
      return true;
  }
  return false;
}

// ORACLE-126.
void CheckVerdictIgnoresOtherSite(Cluster& cluster, int master, const wire::HaRuntimeInfo& status) {
  wire::HaRuntimeInfo of_home = status;
  std::erase_if(of_home.ha_connection_info, [&](const wire::HaConnectionRuntimeInfo& replica) {
    return IsAtOtherSite(cluster, master, replica.replica_id.value_or(""), replica.addr);
  });
  if (of_home.missing_replicas.has_value()) {
    std::erase_if(*of_home.missing_replicas, [&](const wire::MissingReplica& replica) {
      return IsAtOtherSite(cluster, master, replica.replica_id, replica.addr);
    });
  }
  if (!mqadmin::JudgeHaStatus(of_home).Passes(/*allows_missing=*/false)) return;
  const mqadmin::HaVerdict verdict = mqadmin::JudgeHaStatus(status);
  RMQ_SOMETIMES("swarm: haStatus passes without the other site", !verdict.far_absences.empty());
  if (verdict.Passes(/*allows_missing=*/false)) return;
  cluster.oracle().Report("I20",
                          fmt::format("haStatus of {} fails because of the other site: {}",
                                      cluster.broker_machine(master).name(), wire::ToJson(status)));
}

// ORACLE-127. Nothing crosses the link, so the lag grows with the time and no faster.
class LagCheck {
 public:
  LagCheck(Cluster& cluster, int master)
      : cluster_(cluster), master_(master), began_(cluster.sim().Now()) {}

  // `asked_at` is the begin of the request that has returned `status`.
  void Check(const wire::HaRuntimeInfo& status, Tick asked_at) {
    const Tick now = cluster_.sim().Now();
    const auto lags = wire::LagsOfSites(status);
    if (lags.size() != 1 || !IsUndisturbed()) return;
    const milliseconds lag(lags.begin()->second);
    if (!first_.has_value()) first_ = {asked_at, status.master_commit_log_max_offset, lag};
    if (status.master_commit_log_max_offset > first_->end) behind_at_ = std::min(behind_at_, now);
    const nanoseconds least = behind_at_ == kNever ? nanoseconds(0) : asked_at - behind_at_;
    const nanoseconds most = first_->lag + (now - first_->at);
    RMQ_SOMETIMES("swarm: the lag of a site that is cut off is checked", least > 2 * kLagTolerance);
    if (least - kLagTolerance <= lag && lag <= most + kLagTolerance) return;
    cluster_.oracle().Report(
        "I20", fmt::format("{} shows a lag of {} ms for the other site, which lags by {} to {} ms",
                           cluster_.broker_machine(master_).name(), lag.count(),
                           least / milliseconds(1), most / milliseconds(1)));
  }

 private:
  struct Reading {
    Tick at;
    int64_t end = 0;
    milliseconds lag{};
  };

  // The master reads the lag from the store time of a record, twice a second.
  [[nodiscard]] bool IsUndisturbed() const {
    sim::Machine& machine = cluster_.broker_machine(master_);
    const Tick since = began_ + -kLagTolerance;
    return !cluster_.sim().HadFaultSince(machine, since) && !machine.disk().HadFaultSince(since) &&
           !cluster_.oracle().messages_have_expired() &&
           cluster_.ClockDoubt(cluster_.BrokerOf(master_), Tick{}) < seconds(1);
  }

  Cluster& cluster_;
  const int master_;
  const Tick began_;
  std::optional<Reading> first_;
  Tick behind_at_ = kNever;  // By then the master had written a record since the cut.
};

}  // namespace

void WatchHomeOfCutSite(Context& ctx, Cluster& cluster, client::ClientInstance& client,
                        int broker) {
  const int master = cluster.MasterOf(broker);
  const int64_t term = ReadReplicaFile(cluster.broker_machine(master)).term;
  LagCheck lag(cluster, master);
  while (ctx.SleepFor(kSitePollInterval).has_value()) {
    const Tick asked_at = cluster.sim().Now();
    const auto status = FetchHaStatus(ctx, client, cluster.node_at(master));
    if (!status.has_value() || !status->master || status->home != cluster.SiteOf(master)) continue;
    CheckVerdictIgnoresOtherSite(cluster, master, *status);
    if (ReadReplicaFile(cluster.broker_machine(master)).term == term) lag.Check(*status, asked_at);
  }
}

// A member that leads with a log of an earlier generation writes a first epoch of the later one.
void WatchGenerations(Context& ctx, Cluster& cluster, int broker) {
  std::map<int, int64_t> generations;       // by node
  std::map<int64_t, int64_t> first_epochs;  // their ids, by generation
  while (ctx.SleepFor(kSitePollInterval).has_value()) {
    for (const int node : cluster.NodesOf(broker)) {
      sim::Machine& machine = cluster.broker_machine(node);
      const ha::ReplicaState state = ReadReplicaFile(machine);
      if (state.epochs.empty()) continue;
      const int64_t own = raft::GenerationOf(state.term);
      if (std::exchange(generations[node], own) > own) {
        cluster.oracle().Report("I11", machine.name() + " has gone back to an earlier generation");
      }
      int64_t generation = raft::GenerationOf(state.epochs.front().term);
      for (const ha::Epoch& epoch : state.epochs) {
        const int64_t before = std::exchange(generation, raft::GenerationOf(epoch.term));
        if (before == generation ||
            first_epochs.emplace(generation, epoch.id).first->second == epoch.id) {
          continue;
        }
        cluster.oracle().Report(
            "I11", fmt::format("a member has led generation {} of {} with an older log", generation,
                               Cluster::BrokerName(broker)));
        return;
      }
    }
  }
}

}  // namespace rmq::simtest
