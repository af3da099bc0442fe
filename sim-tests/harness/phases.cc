#include "harness/phases.h"

#include <algorithm>
#include <map>

#include "harness/checkers/log_comparison.h"
#include "harness/checkers/replica_comparison.h"
#include "harness/checkers/replication_port.h"
#include "harness/cluster/proxies.h"
#include "harness/cluster/sites.h"
#include "harness/faults/deployment.h"
#include "harness/faults/failover_drill.h"
#include "harness/mistakes/mistakes.h"
#include "harness/retry.h"
#include "harness/seeded_buggifier.h"
#include "harness/workloads/request_scripts.h"

namespace rmq::simtest {
namespace {

// Within this much simulated time after healing everything is as it should be: three times the
// longest lease of all (a NameServer's 120 s).
constexpr seconds kConverge{360};
constexpr seconds kStopTime{120};
// Idle for this long, a broker has flushed everything, whatever its knobs are.
constexpr seconds kEverythingFlushed{60};
constexpr seconds kRevival{15};
// The 10 s of STORE-91, and a reader's longest pause.
constexpr seconds kBadSectorPassed{13};
constexpr seconds kRequestsArrive{1};
// A client asks for routes every 30 s, and divides the queues anew every 20 s.
constexpr seconds kRoutesAreRefreshed{50};
constexpr seconds kHealedWork{5};
// Longer than a server keeps a silent peer, and than its scan for them takes.
constexpr seconds kQuiet{150};
// Enough for a file that is being removed already.
constexpr seconds kRetentionEnds{5};
// From the end of a delay to the moment when the message is in its queue.
constexpr seconds kDelayedMessageArrives{2};
// A NameServer forgets a silent broker after 120 s, when it looks the next time.
constexpr seconds kBrokerExpired{120};
constexpr seconds kNextScan{20};
constexpr seconds kOffsetsReplicated{1};
constexpr seconds kLogsAreEqual{30};
// The pause between two passes of the scrubber, and a pass.
constexpr seconds kScrubbed{70};

}  // namespace

Phases::Phases(Workload& workload)
    : cluster_(workload.scene().cluster),
      workload_(workload),
      oracle_(cluster_.oracle()),
      inspector_(cluster_, workload.plan()),
      finder_(cluster_, oracle_),
      auditor_(cluster_, oracle_),
      operator_(workload.scene()),
      stranger_(cluster_, oracle_) {}

// No fault can undo what all replicas have.
void Phases::SetUp(Context& ctx) {
  const sim::NetworkOptions weather = cluster_.sim().network().options();
  SetWeather(cluster_, {});
  cluster_.HealAndWait(ctx, kConverge);
  workload_.SetUpEverywhere(ctx);
  (void)ctx.SleepFor(kOffsetsReplicated);
  cluster_.PollGroupsRarely(false);
  SetWeather(cluster_, weather);
}

void Phases::Storm(Context& ctx, FaultPlan& faults) {
  cluster_.StartAll();
  if (workload_.plan().is_set_up) SetUp(ctx);
  sim::Simulation& sim = cluster_.sim();
  std::optional<SeededBuggifier> sites;
  if (buggifies_) sites.emplace(sim.draws()).AllowFailures(sim.network().options().has_faults());
  workload_.StartConsumers();
  workload_.StartProducers();
  if (!only_clients_) {
    operator_.Start();
    stranger_.Start();
  }
  if (cluster_.options().closed) {
    const std::optional<Fleet>& proxies = workload_.scene().proxies;
    intruder_.emplace(cluster_, oracle_, proxies.has_value() ? &*proxies : nullptr).Start();
  }
  runtime::Gate storm;
  if (administration_.has_value()) {
    ctx.executor().Spawn(storm, "changes", [this](Context& own) { administration_->Run(own); });
  }
  if (filters_.has_value()) {
    ctx.executor().Spawn(storm, "filters", [this](Context& own) { filters_->Disturb(own); });
  }
  if (caller_.has_value()) caller_->Start();
  ctx.executor().Spawn(storm, "proxies", [this](Context& own) { workload_.DisturbProxies(own); });
  ctx.executor().Spawn(storm, "rollout", [this](Context& own) { workload_.RestartMembers(own); });
  faults.Run(ctx);
  storm.Close(ctx);
}

void Phases::Heal(Context& ctx) {
  // A stormy network keeps no deadline.
  sim::SimNetwork& network = cluster_.sim().network();
  network.Heal();
  const sim::NetworkOptions weather = network.options();
  SetWeather(cluster_, {});
  workload_.Heal();
  cluster_.HealAndWait(ctx, kConverge);
  nanoseconds revival = kRevival + cluster_.bad_log_sectors() * kBadSectorPassed;
  const bool has_limits =
      std::ranges::any_of(workload_.plan().topics, &TopicPlan::gets_byte_limits);
  if (has_limits || workload_.plan().changes_routes()) {
    operator_.Kill();
    (void)ctx.SleepFor(kRequestsArrive);
  }
  if (has_limits) operator_.LiftByteLimits(ctx);
  if (workload_.plan().changes_routes()) {
    // A broker refuses a reserve.time that is longer than it keeps its files.
    if (oracle_.messages_expire()) operator_.SetReservedHours(ctx, 72);
    workload_.SetUpEverywhere(ctx);
    revival += kRoutesAreRefreshed;
  }
  const Tick healed = ctx.Now();
  workload_.CheckRevival(ctx, revival);
  oracle_.topics().Settle(cluster_.sim().Now());
  // A torn connection deposes a leader, and the checks below need one master.
  if (!cluster_.has_replicas()) SetWeather(cluster_, weather);
  (void)ctx.SleepUntil(healed + kHealedWork);  // What is acked here needs no excuse.
  workload_.StopProducers(ctx, kStopTime);
  operator_.Kill();
  if (administration_.has_value()) administration_->Finish(ctx);
  stranger_.Kill();
  if (intruder_.has_value()) intruder_->Kill();
  if (!oracle_.messages_expire()) return;
  operator_.SetReservedHours(ctx, 72);
  (void)ctx.SleepFor(kRetentionEnds);
  cluster_.ReportLogBegins();
}

void Phases::Verify(Context& ctx) {
  cluster_.HealAndWait(ctx, kConverge);
  inspector_.WaitForRoutes(ctx, kConverge);
  workload_.producers().CheckWaitingMessages(ctx, kConverge);
  inspector_.CheckContents(ctx);  // First: what was lost within the promise can't be delivered.
  workload_.producers().CheckSending(ctx, kConverge);
  if (caller_.has_value()) caller_->CheckAndKill(ctx, kConverge);
  workload_.DrainAndCheck(ctx, kConverge);
  (void)ctx.SleepFor(cluster_.LongestDelay() + kDelayedMessageArrives);
  inspector_.CheckContents(ctx);
  oracle_.CheckCameOnce(inspector_.contents());
  inspector_.WaitForCommits(ctx, kConverge);
  workload_.consumers().CheckAreDone(ctx, kConverge);
  if (oracle_.HasDeadLetters()) {
    const std::string fault = WaitUntilFine(
        ctx, kConverge, [&] { return oracle_.DeadLetterFault(cluster_.NamesInLogs()); },
        seconds(10));
    if (!fault.empty()) oracle_.Report("I6", fault);
    inspector_.CheckDeadLetters(ctx);
  }
  if (checks_timestamps_) finder_.Check(ctx, inspector_.contents());
  CheckMetadata(ctx);
  stranger_.CheckAll(ctx);
  operator_.CheckExpiry(ctx);
}

void Phases::CheckMetadata(Context& ctx) {
  operator_.CheckAll(ctx);
  if (administration_.has_value()) administration_->CheckAll(ctx);
}

void Phases::Calm(Context& ctx) {
  if (!cluster_.disks_are_whole()) return;
  workload_.SetUpEverywhere(ctx);
  auditor_.SendAlone(ctx);
  workload_.BeginCalm(kQuiet);
  // A broker sees a gRPC member on a further connection when the member calls another proxy.
  std::vector<std::string> groups = workload_.plan().GroupNames();
  for (const GroupPlan& group : workload_.plan().groups) {
    if (group.uses_grpc) std::erase(groups, group.name);
  }
  auditor_.WatchQuiet(ctx, kQuiet, groups);
  if (filters_.has_value()) auditor_.CheckFilterServers(ctx, *filters_);
  for (int broker = 0; broker < cluster_.broker_count(); ++broker) {
    // ORACLE-44: a clock that was set back holds timers and transactions for as long.
    if (!checks_timestamps_ || cluster_.ClockDoubt(broker, Tick{}) > kQuiet) continue;
    auditor_.CheckNothingWaits(ctx, broker, workload_.producers().HasFarTimerAt(broker));
  }
  auditor_.CheckViews(ctx);
  workload_.producers().AllowWaitingInCalm();
  (void)ctx.SleepFor(kHealedWork);
  Deploy(ctx, cluster_, workload_, oracle_);
  workload_.StopProducers(ctx, kStopTime);
  workload_.producers().CheckWaitingMessages(ctx, kConverge);
  workload_.DrainAndCheck(ctx, kConverge);
}

void Phases::End(Context& ctx, Outage outage) {
  workload_.StopConsumers(ctx, kStopTime);
  workload_.StopProxies(ctx);
  Oracle::CommittedOffsets before = inspector_.Committed(ctx);
  const auto at_slaves = inspector_.CommittedAtSlaves(ctx);
  if (cluster_.has_replicas()) {
    (void)ctx.SleepFor(kOffsetsReplicated);
    CheckReplicasMatchMasters(ctx, cluster_, oracle_, kLogsAreEqual);
    RunFailoverDrills(ctx, cluster_, oracle_);
    CheckMetadata(ctx);  // The NameServers may be restarted below.
    CheckLogsAreEqual(ctx, cluster_, oracle_,
                      cluster_.has_corrupt_byte() ? kScrubbed : kLogsAreEqual);
    CheckReplicasMatchMasters(ctx, cluster_, oracle_, kLogsAreEqual);
  }
  auditor_.CheckBrokersAreUnused(ctx, kQuiet);
  if (outage == Outage::kNone) {
    cluster_.StopAll(ctx, kStopTime);
  } else {
    CutPower(ctx, outage);
  }
  cluster_.StartAll();
  cluster_.HealAndWait(ctx, kConverge);
  inspector_.WaitForRoutes(ctx, kConverge);
  (void)ctx.SleepFor(cluster_.LongestDelay() + kDelayedMessageArrives);
  inspector_.CheckContents(ctx);
  oracle_.CheckCameOnce(inspector_.contents());
  const Oracle::CommittedOffsets after = inspector_.Committed(ctx);
  // ORACLE-12: a delayed message can arrive after the last consumer has stopped, and expire.
  for (auto& [place, offset] : before) {
    const auto held = inspector_.contents().find(place.second);
    const auto now = after.find(place);
    if (held == inspector_.contents().end() || now == after.end()) continue;
    if (offset < now->second && now->second <= held->second.min) offset = now->second;
  }
  oracle_.CheckCommitsKept(before, after, at_slaves);
  CheckMetadata(ctx);
  workload_.consumers().CheckStayDone(ctx);
  workload_.producers().CheckWaitingMessages(ctx, kConverge);
  workload_.producers().CheckFarTimers(ctx, kConverge);
  CheckLogsAreEqual(ctx, cluster_, oracle_, kLogsAreEqual);
  workload_.scene().model.CheckAtRest();
  CheckReplicationPorts(ctx, cluster_);
  cluster_.StopBrokers();
  auditor_.CheckNameServersAreEmpty(ctx, kQuiet);
  cluster_.StopAll(ctx, kStopTime);
}

// The other clients check offsets and rights, which a mistake may take back.
void Phases::Mistakes(Context& ctx, runtime::Gate& watching, const LogAuditor& auditor) {
  operator_.Kill();
  stranger_.Kill();
  if (intruder_.has_value()) intruder_->Kill();
  cluster_.HealAndWait(ctx, kConverge);
  watching.Close(ctx);
  const SeededBuggifier sites(cluster_.sim().draws());
  RunMistakes(ctx, workload_, auditor);
}

void Phases::Tour(Context& ctx) {
  cluster_.StartAll();
  SetUp(ctx);
  cluster_.PollGroupsRarely(true);
  workload_.StartConsumers();
  workload_.StartProducers();
  Administration& views = administration_.emplace(workload_.scene());
  views.OnlyCompareViews();
  Context busy = ctx.WithTimeout(kHealedWork);
  views.Run(busy);
  workload_.Heal();
  workload_.StopProducers(ctx, kStopTime);
  views.Finish(ctx);
  workload_.StopConsumers(ctx, kStopTime);
  RunRequestScripts(ctx, workload_.scene());
  if constexpr (kBuildHasProxies) workload_.CheckProxy(ctx);
  workload_.StopProxies(ctx);
  cluster_.StopAll(ctx, kStopTime);
}

void Phases::Accident(Context& ctx) {
  sim::Simulation& sim = cluster_.sim();
  sim::Draws& draws = sim.draws();
  if (draws.Draw("phase: accident after a kill", sim::kNoObject, 2) == 1) {
    cluster_.HealAndWait(ctx, kConverge);
    cluster_.KillBroker(0);
  }
  const std::string damage =
      cluster_.DamageStoppedStore(0, draws.Draw("phase: accident at", sim::kNoObject, UINT64_MAX));
  if (!damage.empty()) {
    oracle_.CountFault("damage a stopped store");
    RMQ_LOG(sim.runtime().log(), kInfo, "swarm", "fault: {}, {}", damage,
            cluster_.broker_machine(0).name());
  }
  cluster_.broker_machine(0).disk().DropCache();
  cluster_.HealAndWait(ctx, kConverge);
  inspector_.WaitForRoutes(ctx, kConverge);
  if (draws.Draw("phase: scrubbed first", sim::kNoObject, 2) == 1) (void)ctx.SleepFor(kScrubbed);
  inspector_.CheckContents(ctx);
  finder_.Check(ctx, inspector_.contents());
  workload_.producers().CheckSending(ctx, kConverge);
  cluster_.StopAll(ctx, kStopTime);
}

// Everything is on the disks: such a power cut loses nothing, in no mode.
void Phases::CutPower(Context& ctx, Outage outage) {
  using Layer = LogOnDisk::Layer;
  const auto log_end = [&](int node, Layer layer) { return cluster_.LogOf(node).Kept(layer).end; };
  std::map<int, int64_t> ends_before;  // of DLedger members with ASYNC_FLUSH
  for (int i = 0; i < cluster_.node_count(); ++i) {
    if (cluster_.promised_layer() == Layer::kCache &&
        cluster_.shape(cluster_.BrokerOf(i)).elects()) {
      ends_before[i] = log_end(i, Layer::kCache);
    }
  }
  (void)ctx.SleepFor(kEverythingFlushed);
  // SWARM-11: rolling timers keep a log growing.
  const auto is_still_writing = [&](int node) {
    if (!ends_before.contains(node)) return false;
    const int64_t durable = log_end(node, Layer::kDurable);
    return durable >= ends_before[node] && durable < log_end(node, Layer::kCache);
  };
  for (int i = 0; i < cluster_.node_count(); ++i) {
    is_still_writing(i) ? cluster_.KillBroker(i) : cluster_.PowerCutIdleBroker(i);
  }
  if (outage != Outage::kForgotten) return;
  for (int i = 0; i < cluster_.node_count(); ++i) {
    if (cluster_.BrokerOf(i) > 0) cluster_.StartBroker(i);
  }
  (void)ctx.SleepFor(kBrokerExpired);
  inspector_.WaitForRoutes(ctx, kNextScan);
}

}  // namespace rmq::simtest
