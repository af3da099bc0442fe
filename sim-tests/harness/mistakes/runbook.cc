#include "harness/mistakes/runbook.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <iterator>
#include <ranges>

#include "base/marks.h"
#include "client/admin/admin_controller.h"
#include "ha/replica_state.h"
#include "harness/cluster/broker_group.h"
#include "harness/cluster/broker_view.h"
#include "harness/cluster/primary_on_disk.h"
#include "harness/cluster/sites.h"

namespace rmq::simtest {
namespace {

constexpr seconds kOperatorWaits{15};  // before each of its interventions
constexpr int kMostInterventions = 10;
constexpr milliseconds kStatusInterval{500};
constexpr seconds kCleanStopTimeout{120};

}  // namespace

Runbook::Runbook(Cluster& cluster, client::ClientInstance& client, ControllerFleet& controllers,
                 int broker)
    : cluster_(cluster),
      client_(client),
      controllers_(controllers),
      broker_(broker),
      nodes_(cluster.NodesOf(broker)),
      shape_(cluster.shape(broker)),
      master_(shape_.size == 1 ? 0 : cluster.group(broker)->master()) {}

KeyValues Runbook::KeysOf(int member) const {
  KeyValues keys;
  if (size() == 1) return keys;
  if (shape_.has_sites()) {  // Such a replica group keeps its mode.
    std::ranges::move(cluster_.group(broker_)->KeysForStart(member), std::back_inserter(keys));
    return keys;
  }
  if (shape_.is_dledger()) {
    keys.insert(keys.end(), {{"enableDLegerCommitLog", "true"},
                             {"dLegerPeers", cluster_.group(broker_)->FirstPeers()},
                             {"dLegerSelfId", MemberId(member)}});
    return keys;
  }
  keys.emplace_back("preferredLeaderId", "");
  if (shape_.has_controllers()) {
    std::ranges::move(controllers_.BrokerKeys(), std::back_inserter(keys));
    return keys;
  }
  const bool is_master = member == master_;
  keys.insert(keys.end(), {{"brokerRole", is_master ? MasterRole(shape_.mode) : "SLAVE"},
                           {"brokerId", fmt::to_string(is_master ? 0 : member + 1)},
                           {"inSyncReplicas", fmt::to_string(size() - shape_.spare_slaves)}});
  return keys;
}

void Runbook::SetMode(GroupMode mode, int master) {
  shape_.mode = mode;
  master_ = master;
}

void Runbook::Start(int member, const KeyValues& keys) {
  if (cluster_.BrokerRuns(node(member))) return;
  KeyValues all = KeysOf(member);
  all.insert(all.end(), keys.begin(), keys.end());
  cluster_.StartBrokerWith(node(member), all);
}

void Runbook::StartAll() {
  if (shape_.has_controllers()) controllers_.StartAll();
  if (shape_.has_sites()) cluster_.ControllersAt(kSecondSite).StartAll();
  for (int member = 0; member < size(); ++member) Start(member);
}

void Runbook::Kill(int member) {
  cluster_.KillBroker(node(member));
  NoteInterruption();
}

bool Runbook::WasInterrupted(Interval time) const {
  return std::ranges::any_of(interruptions_,
                             [&](Tick at) { return time.from <= at && at <= time.until; });
}

void Runbook::Stop(Context& ctx, int member) {
  cluster_.StopBroker(node(member));
  Context patient = ctx.WithTimeout(kCleanStopTimeout);
  while (cluster_.BrokerRuns(node(member))) {
    if (patient.SleepFor(milliseconds(100)).has_value()) continue;
    cluster_.oracle().Report("I15", fmt::format("{} does not stop", machine(member).name()));
    cluster_.KillBroker(node(member));
  }
}

Runbook::Status Runbook::FetchStatus(Context& ctx) {
  Status all;
  bool all_respond = true;
  bool all_in_sync = false;
  for (int member = 0; member < size(); ++member) {
    const BrokerAt broker = cluster_.node_at(node(member));
    const auto status = FetchHaStatus(ctx, client_, broker);
    all_respond &= status.has_value() && cluster_.BrokerServes(node(member));
    all.text += fmt::format("\n{}: ", machine(member).name());
    if (!status.has_value()) {
      all.text += fmt::format("{} {}", status.error().ToString(), cluster_.RefusalOf(node(member)));
    } else if (status->master && CheckServesAsMaster(ctx, client_, broker).has_value()) {
      all.masters.push_back(member);
      all_in_sync = ShowsAllInSync(*status, shape_);
      all.text += fmt::format("master with {} replicas in sync", status->in_sync_slave_nums);
    } else {
      all.text += status->waiting.value_or("replica");
    }
  }
  all.is_settled = all_respond && all.masters.size() == 1 && all_in_sync;
  return all;
}

std::optional<int> Runbook::Settle(Context& ctx) {
  Status status;
  for (int attempt = 0; attempt <= kMostInterventions; ++attempt) {
    StartAll();
    const Tick deadline = ctx.Now() + kOperatorWaits;
    while (ctx.Now() < deadline && ctx.SleepFor(kStatusInterval).has_value()) {
      status = FetchStatus(ctx);
      if (!status.is_settled) continue;
      if (size() > 1) cluster_.group(broker_)->NoteMaster(status.masters.front());
      return node(status.masters.front());
    }
    RMQ_LOG(cluster_.sim().runtime().log(), kInfo, "swarm", "the operator sees:{}", status.text);
    if (size() > 1) {
      Intervene(ctx, status, attempt);
    } else if (cluster_.RefusalOf(node(0)).contains("storectl reset-replica")) {
      RMQ_REACHED("swarm: the operator resets a single store that has led another replica group");
      ResetReplicaOn(machine(0));
    }
  }
  cluster_.oracle().Report("I15", fmt::format("the manual's steps do not repair {}:{}",
                                              Cluster::BrokerName(broker_), status.text));
  return std::nullopt;
}

bool Runbook::SharesItsId(int member) {
  const std::string id = ReadReplicaFile(machine(member)).store_id;
  return std::ranges::any_of(std::views::iota(0, size()), [&](int other) {
    return other != member && !id.empty() && ReadReplicaFile(machine(other)).store_id == id;
  });
}

// The steps of docs/replication.md, the mildest first. None of them removes a log.
void Runbook::Intervene(Context& ctx, const Status& status, int attempt) {
  if (!shape_.elects()) return ChooseMaster(ctx, status, attempt);
  if (shape_.has_sites()) return RepeatTakeover(ctx, status);
  if (!shape_.has_controllers()) return;
  const bool has_clone = std::ranges::any_of(clones_, std::bind_front(&Runbook::SharesItsId, this));
  if (!has_clone && status.masters.empty()) return ForceElection(ctx, attempt);
  for (const int member : clones_) {
    if (!SharesItsId(member)) continue;
    RMQ_REACHED("swarm: the operator gives a cloned store an identity of its own");
    Stop(ctx, member);
    // After a refusal the two stores still share their id, and the next attempt comes here again.
    static_cast<void>(ResetIdentityOn(machine(member)));
  }
}

// SITE-11. A member that was down may bring the term of an interrupted takeover, which outranks
// that of the one that has succeeded.
void Runbook::RepeatTakeover(Context& ctx, const Status& status) {
  if (!status.masters.empty() || !status.text.contains("a takeover has begun generation")) return;
  RMQ_REACHED("swarm: the operator repeats a takeover because no site has a master");
  (void)MoveToSite(ctx, client_, MoveOf(broker_, home_, /*is_forced=*/true), kOperatorWaits);
}

void Runbook::ChooseMaster(Context& ctx, const Status& status, int attempt) {
  if (status.masters.size() > 1) {
    RMQ_REACHED("swarm: the operator demotes one of two masters");
    master_ = status.masters.front();
    return SetRole(ctx, status.masters.back(), "SLAVE");
  }
  if (!status.masters.empty()) return;
  if (attempt % 2 == 0) {
    RMQ_REACHED("swarm: the operator promotes a member because none leads");
    return SetRole(ctx, master_, MasterRole(shape_.mode));
  }
  RMQ_REACHED("swarm: the operator ends a master's wait with acceptDataLoss");
  Stop(ctx, master_);
  Start(master_, {{"acceptDataLoss", "true"}});
}

void Runbook::SetRole(Context& ctx, int member, const char* role) {
  (void)UpdateBrokerConfig(ctx, client_, cluster_.node_at(node(member)),
                           fmt::format("brokerRole={}", role));
}

void Runbook::ForceElection(Context& ctx, int attempt) {
  RMQ_REACHED("swarm: the operator forces an election");
  if (attempt < size()) {
    (void)client::ElectMaster(ctx, client_, controllers_.address(0), "sim",
                              Cluster::BrokerName(broker_),
                              ReadReplicaFile(machine(attempt)).broker_id);
    return;
  }
  controllers_.KillAll();
  for (int i = 0; i < controllers_.size(); ++i) {
    controllers_.Start(i, {{"enableElectUncleanMaster", "true"}});
  }
}

}  // namespace rmq::simtest
