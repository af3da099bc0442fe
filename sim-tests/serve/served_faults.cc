#include "serve/served_faults.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "client/admin/admin_cluster.h"
#include "harness/cluster/broker_group.h"
#include "harness/cluster/broker_view.h"
#include "harness/occasions.h"
#include "serve/consumer_watch.h"
#include "serve/housekeeping.h"

namespace rmq::simtest {
namespace {

constexpr milliseconds kLookAgain{20};
constexpr milliseconds kRestartPause{500};
constexpr seconds kTimeToFindLeader{10};
constexpr seconds kTimeToSettle{360};
constexpr milliseconds kShortestRandomFault{1000};
constexpr milliseconds kLongestRandomFault{4000};
// A short test meets a lost answer, too.
constexpr uint64_t kMostSkippedRequests = 10;
constexpr size_t kMostTraps = 1000;
// Apache's producers look for a new route so often.
constexpr seconds kTimeForProducers{30};
constexpr milliseconds kLookForKills{100};
// An application may take long to start, and the first kills find the bug.
constexpr seconds kTimeBetweenKills{60};
constexpr seconds kTimeToAcknowledge{3};
constexpr seconds kLongestPop{60};

nanoseconds DrawLength(sim::Draws& draws, uint64_t object) {
  return milliseconds(draws.Between("serve: a fault lasts", object, kShortestRandomFault.count(),
                                    kLongestRandomFault.count()));
}

}  // namespace

ServedFaults::ServedFaults(Traffic& traffic, Fleet& proxies, sim::Machine& clients,
                           client::ClientInstance& admin, Backlog& backlog,
                           const ServedSetup& setup)
    : traffic_(traffic),
      cluster_(traffic.cluster),
      sim_(cluster_.sim()),
      proxies_(proxies),
      clients_(clients),
      admin_(admin),
      backlog_(backlog),
      setup_(setup) {}

void ServedFaults::Start(Context& ctx) {
  StartRandomFaults(ctx);
  ctx.executor().Spawn(gate_, "supervisor", [this](Context& own) { Supervise(own); });
  if (setup_.has_application) {
    ctx.executor().Spawn(gate_, "after kills", [this](Context& own) { ReleaseAfterKills(own); });
  }
}

void ServedFaults::StartRandomFaults(Context& ctx) {
  traffic_.message_faults.Start(setup_);
  traffic_.application_returned_at = ctx.Now();
  random_faults_.emplace();
  const auto until_healed = [&](auto strike) {
    ctx.executor().Spawn(*random_faults_, "random faults",
                         [strike](Context& own) { static_cast<void>(strike(own)); });
  };
  const milliseconds interval(setup_.fault_interval_ms);
  std::vector<FaultKind> of_machines;
  for (const FaultKind kind : setup_.faults) {
    if (kind == FaultKind::kLoseSendAnswer || kind == FaultKind::kLoseAck) {
      until_healed([=, this](Context& own) { return SetTraps(own, kind, interval / 2); });
    } else if (!WaitsForRequest(kind) || kind == FaultKind::kKillApplication) {
      of_machines.push_back(kind);
    }
  }
  if (!of_machines.empty()) {
    until_healed([=, this](Context& own) { return StrikeMachines(own, of_machines, interval); });
  }
}

// SERVE-24. By then the connections of the application have ended, and it does not run yet.
void ServedFaults::ReleaseAfterKills(Context& ctx) {
  for (Tick released = kNever; ctx.SleepFor(kLookForKills).has_value();) {
    if (released == traffic_.application_killed_at) continue;
    released = traffic_.application_killed_at;
    if (!ctx.SleepUntil(released + kApplicationRestartPause).has_value()) return;
    ReleaseWhatApplicationHeld(ctx, traffic_, admin_);
  }
}

// A broker ends by itself when its store fails on a full disk.
void ServedFaults::Supervise(Context& ctx) {
  while (ctx.SleepFor(kRestartPause).has_value()) {
    for (int node = 0; node < cluster_.node_count(); ++node) {
      if (!struck_.contains(node)) cluster_.StartBroker(node);
    }
    std::erase_if(traffic_.held_pops,
                  [&](const auto& pop) { return pop.second.began + kLongestPop < ctx.Now(); });
  }
}

// One fault at a time, so that a group keeps its majority.
Result<void> ServedFaults::StrikeMachines(Context& ctx, const std::vector<FaultKind>& kinds,
                                          nanoseconds interval) {
  while (traffic_.ledger.messages().empty()) RMQ_TRY(ctx.SleepFor(kLookAgain));
  sim::Draws& draws = sim_.draws();
  for (;;) {
    RMQ_TRY(
        ctx.SleepFor(nanoseconds(draws.Between("serve: pause between faults", sim::kNoObject,
                                               interval.count() / 4, interval.count() / 4 * 7))));
    FaultRequest request;
    request.kind = kinds[draws.Draw("serve: kind of fault", sim::kNoObject, kinds.size())];
    request.lasts = DrawLength(draws, sim::kNoObject);
    request.on = Cluster::BrokerName(
        static_cast<int>(draws.Draw("serve: group of a fault", sim::kNoObject,
                                    static_cast<uint64_t>(cluster_.broker_count()))));
    RMQ_TRY(backlog_.AwaitPresent(ctx));
    if (!MayStrikeAtRandom(request.kind) || !Inject(ctx, request).has_value()) continue;
    if (request.kind == FaultKind::kKillApplication) continue;
    const Tick began = ctx.Now();
    RMQ_TRY(ctx.SleepFor(request.lasts));
    const uint64_t answered = traffic_.answered_sends;
    // SERVE-25. An election may outlast the fault.
    static_cast<void>(AwaitLeaders(ctx));
    const Tick ended = ctx.Now();
    RMQ_TRY(ctx.SleepFor(kTimeToAcknowledge));
    ReleaseLostPops(ctx, traffic_, admin_, began + -2 * kLongestHold, ended);
    // A producer that has not found its way back has messages that no broker knows of.
    for (const Tick until = ctx.Now() + kTimeForProducers;
         traffic_.answered_sends == answered && ctx.Now() < until;) {
      RMQ_TRY(ctx.SleepFor(kLookAgain));
    }
  }
}

// SERVE-25. Python's producer gets no transaction check for five minutes after the proxy's restart.
bool ServedFaults::MayStrikeAtRandom(FaultKind kind) const {
  if (kind == FaultKind::kKillApplication) {
    return traffic_.message_faults.traps(kind).empty() &&
           traffic_.Now() >= traffic_.application_returned_at + kTimeBetweenKills;
  }
  return kind != FaultKind::kKillProxy || !traffic_.has_python_producer ||
         traffic_.ledger.halves().empty();
}

Result<void> ServedFaults::SetTraps(Context& ctx, FaultKind kind, nanoseconds interval) {
  sim::Draws& draws = sim_.draws();
  const uint64_t object = StableHash(NameOf(kind));
  for (;;) {
    Trap trap{.is_random = true};
    trap.skips = draws.Draw("serve: requests before a fault", object, kMostSkippedRequests);
    trap.lasts = DrawLength(draws, object);
    static_cast<void>(SetTrap(kind, std::move(trap)));
    while (std::ranges::any_of(TrapsOf(kind), &Trap::is_random)) RMQ_TRY(ctx.SleepFor(kLookAgain));
    // The pause begins when the producer has recovered, which may take it a timeout.
    const uint64_t answered = traffic_.answered_sends;
    while (kind == FaultKind::kLoseSendAnswer && traffic_.answered_sends == answered) {
      RMQ_TRY(ctx.SleepFor(kLookAgain));
    }
    RMQ_TRY(ctx.SleepFor(interval / 2 +
                         DrawPause(draws, "serve: pause between traps", object, interval / 2)));
    RMQ_TRY(backlog_.AwaitPresent(ctx));
  }
}

Result<std::string> ServedFaults::SetTrap(FaultKind kind, Trap trap) {
  using enum FaultKind;
  if (kind == kKillApplication && !setup_.has_application) {
    return Fail(ErrorCode::kUnavailable, "the run has no --application");
  }
  if (TrapsOf(kind).size() >= kMostTraps) {
    return Fail(ErrorCode::kResourceExhausted,
                fmt::format("{} such faults wait for a request already", kMostTraps));
  }
  TrapsOf(kind).push_back(std::move(trap));
  return fmt::format("{} waits for the next {}", NameOf(kind),
                     kind == kLoseAck || kind == kKillApplication ? "ack"
                     : kind == kLoseCommit                        ? "commit or rollback"
                     : kind == kReorder                           ? "delivery"
                                                                  : "send");
}

Result<std::string> ServedFaults::Inject(Context& ctx, const FaultRequest& request) {
  const FaultKind kind = request.kind;
  if (WaitsForRequest(kind)) return SetTrap(kind, {.topic = request.topic, .lasts = request.lasts});
  has_settled_ = false;
  if (kind == FaultKind::kKillProxy) return KillProxy(ctx, request.lasts);
  RMQ_TRY(const std::vector<int> nodes, NodesNamed(ctx, request.on));
  std::vector<std::string> names;
  for (const int node : nodes) {
    const std::string& name = names.emplace_back(cluster_.broker_machine(node).name());
    if (struck_.contains(node)) {
      return Fail(ErrorCode::kUnavailable,
                  fmt::format("{} has the fault {} already", name, NameOf(struck_.at(node))));
    }
    if (!cluster_.BrokerRuns(node)) return Fail(ErrorCode::kUnavailable, name + " is down");
  }
  traffic_.faults.Add(kind, fmt::to_string(fmt::join(names, " ")), request.lasts,
                      nodes.size() == 1 ? cluster_.BrokerOf(nodes.front()) : -1);
  for (const int node : nodes) {
    Begin(kind, node, request.lasts);
    EndLater(ctx, request.lasts, [this, kind, node] { End(kind, node); });
  }
  std::string done = traffic_.faults.all().back().ToString();
  if (kind == FaultKind::kFillDisk) RMQ_TRY(ctx.SleepFor(2 * kDiskCheckInterval));
  return done;
}

Result<std::string> ServedFaults::KillProxy(Context& ctx, nanoseconds lasts) {
  if (!proxies_.Runs(0)) return Fail(ErrorCode::kUnavailable, "the proxy is down");
  traffic_.faults.Add(FaultKind::kKillProxy, proxies_.machine(0).name(), lasts);
  proxies_.Kill(0);
  EndLater(ctx, lasts, [this] { proxies_.Start(0); });
  return traffic_.faults.all().back().ToString();
}

void ServedFaults::Begin(FaultKind kind, int node, nanoseconds lasts) {
  struck_[node] = kind;
  sim::Machine& machine = cluster_.broker_machine(node);
  if (kind == FaultKind::kKillLeader) cluster_.KillBroker(node);
  if (kind == FaultKind::kPowerCut) cluster_.PowerCutBroker(node);
  if (kind == FaultKind::kPartition) sim_.Partition({&machine}, AllBut(node));
  if (kind == FaultKind::kPause) sim_.Pause(cluster_.broker(node), lasts);
  if (kind == FaultKind::kFillDisk) {
    cluster_.BreakDisk(node);
    machine.disk().SetCapacity(machine.disk().used_bytes());
  }
}

void ServedFaults::End(FaultKind kind, int node) {
  struck_.erase(node);
  if (kind == FaultKind::kPartition)
    sim_.EndPartition({&cluster_.broker_machine(node)}, AllBut(node));
  if (kind == FaultKind::kFillDisk) cluster_.RepairDisk(node, /*kills=*/false);
  cluster_.StartBroker(node);
}

void ServedFaults::EndLater(Context& ctx, nanoseconds lasts, UniqueFunction<void()> end) {
  ++running_faults_;
  ctx.executor().Spawn(
      gate_, "fault",
      [this, until = ctx.Now() + lasts, end = std::move(end)](Context& own) mutable {
        Context lasting = own.WithDeadline(until);
        static_cast<void>(healed_.Wait(lasting));
        end();
        --running_faults_;
      });
}

// The test machine is left out: its polls judge the cluster.
sim::Simulation::Machines ServedFaults::AllBut(int node) const {
  sim::Simulation::Machines others = cluster_.controllers().machines();
  others.insert(others.end(), {&clients_, &proxies_.machine(0), &cluster_.name_server_machine(0)});
  for (int other = 0; other < cluster_.node_count(); ++other) {
    if (other != node) others.push_back(&cluster_.broker_machine(other));
  }
  return others;
}

void ServedFaults::EndFaults(Context& ctx) {
  if (random_faults_.has_value()) random_faults_->Close(ctx);
  traffic_.message_faults.Heal();
  traffic_.lost_commits.clear();
  while (running_faults_ > 0) {
    healed_.NotifyAll();
    static_cast<void>(ctx.SleepFor(kLookAgain));
  }
}

void ServedFaults::Heal(Context& ctx) {
  has_settled_ = false;
  HealQuickly(ctx);
}

void ServedFaults::HealQuickly(Context& ctx) {
  // An ended Context would make each wait a busy loop.
  Context whole = ctx.WithoutEnd();
  EndFaults(whole);
  if (!has_settled_) AwaitSettled(whole);
}

// The polls stay frequent, because a fault may come at any time.
void ServedFaults::AwaitSettled(Context& ctx) {
  cluster_.HealAndWait(ctx, kTimeToSettle);
  for (int broker = 0; broker < cluster_.broker_count(); ++broker) {
    if (BrokerGroup* group = cluster_.group(broker)) group->PollRarely(false);
  }
  has_settled_ = true;
}

void ServedFaults::NoteJump() {
  has_settled_ = false;
}

Result<void> ServedFaults::AwaitLeaders(Context& ctx) {
  const Tick since = sim_.Now();
  Context waiting = ctx.WithTimeout(kTimeToFindLeader);
  for (int broker = 0; broker < cluster_.broker_count(); ++broker) {
    const auto is_struck = [this](int node) { return struck_.contains(node); };
    if (std::ranges::any_of(cluster_.NodesOf(broker), is_struck)) continue;
    // A master refuses sends until its slave is back.
    if (cluster_.shape(broker).waits_for_all()) {
      while (!cluster_.group(broker)->IsSettled(since) &&
             waiting.SleepFor(kLookAgain).has_value()) {
      }
    }
    RMQ_TRY(AwaitLeader(ctx, broker));
  }
  return {};
}

Result<int> ServedFaults::AwaitLeader(Context& ctx, int broker) {
  Context waiting = ctx.WithTimeout(kTimeToFindLeader);
  do {
    Context asking = waiting.WithTimeout(kRestartPause);
    const auto routes = client::FetchClusterInfo(asking, admin_).value_or(wire::ClusterInfo());
    const std::vector<client::BrokerNode> masters = client::MastersOf(routes);
    for (const int node : cluster_.NodesOf(broker)) {
      const BrokerAt at = cluster_.node_at(node);
      if (std::ranges::count(masters, at.address, &client::BrokerNode::address) > 0 &&
          !struck_.contains(node) && CheckServesAsMaster(asking, admin_, at).has_value()) {
        return node;
      }
    }
  } while (waiting.SleepFor(kLookAgain).has_value());
  return Fail(ErrorCode::kUnavailable, Cluster::BrokerName(broker) + " has no leader");
}

Result<std::vector<int>> ServedFaults::NodesNamed(Context& ctx, const std::string& name) {
  std::vector<std::string> known;
  for (int broker = 0; broker < cluster_.broker_count(); ++broker) {
    if (name != known.emplace_back(Cluster::BrokerName(broker)) && !name.empty()) continue;
    RMQ_TRY(const int leader, AwaitLeader(ctx, broker));
    return std::vector{leader};
  }
  if (const int node = cluster_.NodeOn(name); node >= 0) return std::vector{node};
  std::vector<int> all;
  for (int node = 0; node < cluster_.node_count(); ++node) {
    all.push_back(node);
    if (cluster_.has_replicas()) known.push_back(cluster_.broker_machine(node).name());
  }
  if (name == "all") return all;
  return Fail(ErrorCode::kNotFound,
              fmt::format("on={:?}: there are {}, and all", name, fmt::join(known, ", ")));
}

}  // namespace rmq::simtest
