#include "harness/phases.h"

#include <map>

#include "harness/checkers/log_comparison.h"
#include "harness/checkers/replica_comparison.h"
#include "harness/faults/deployment.h"
#include "harness/faults/failover_drill.h"
#include "harness/retry.h"
#include "harness/workloads/wrong_requests.h"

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
constexpr seconds kHealedWork{5};
// Longer than a server keeps a silent peer, and than its scan for them takes.
constexpr seconds kQuiet{150};
// Enough for a file that is being removed already.
constexpr seconds kRetentionEnds{5};
// From the end of a delay to the moment when the message is in its queue.
constexpr seconds kDelivered{2};
// A NameServer forgets a silent broker after 120 s, when it looks the next time.
constexpr seconds kBrokerExpired{120};
constexpr seconds kNextScan{20};
constexpr seconds kOffsetsReplicated{1};
constexpr seconds kLogsAreEqual{30};
// The pause between two passes of the scrubber, and a pass.
constexpr seconds kScrubbed{70};

}  // namespace

Phases::Phases(Cluster& cluster, Workload& workload, Oracle& oracle)
    : cluster_(cluster),
      workload_(workload),
      oracle_(oracle),
      inspector_(cluster, oracle, workload.topics(), workload.groups()),
      finder_(cluster, oracle),
      auditor_(cluster, oracle),
      operator_(cluster, oracle, workload.groups()),
      stranger_(cluster, oracle),
      tenant_(cluster, oracle),
      shop_(cluster, oracle) {}

void Phases::Storm(Context& ctx, FaultPlan& faults) {
  cluster_.StartAll();
  workload_.StartConsumers();
  workload_.StartProducers();
  if (!only_clients_) {
    operator_.Start();
    stranger_.Start();
    tenant_.Start();
  }
  if (probes_.has_value()) {
    probes_->administrator.Start();
    probes_->offsets.Start();
    probes_->locks.Start();
    probes_->ids.Start();
  }
  if (cluster_.options().closed) {
    intruder_.emplace(cluster_, oracle_, poppers_ ? poppers_->proxies() : nullptr).Start();
  }
  runtime::Gate storm;
  if (shop_wait_ > milliseconds(0)) {
    ctx.executor().Spawn(storm, "shop", [this](Context& own) { shop_.Run(own, shop_wait_); });
  }
  if (filters_.has_value()) {
    ctx.executor().Spawn(storm, "filters", [this](Context& own) { filters_->Disturb(own); });
  }
  if (caller_.has_value()) caller_->Start();
  if (chats_.has_value()) chats_->Start();
  if (sweeper_.has_value()) sweeper_->Start();
  if (poppers_.has_value()) {
    poppers_->Start();
    ctx.executor().Spawn(storm, "proxies", [this](Context& own) { poppers_->Disturb(own); });
  }
  if (newsroom_.has_value()) {
    ctx.executor().Spawn(storm, "newsroom", [this](Context& own) { newsroom_->Run(own); });
  }
  if (admin_changes_.has_value()) {
    ctx.executor().Spawn(storm, "changes", [this](Context& own) { admin_changes_->Run(own); });
  }
  faults.Run(ctx);
  storm.Close(ctx);
}

void Phases::Heal(Context& ctx) {
  // A stormy network keeps no deadline.
  sim::SimNetwork& network = cluster_.sim().network();
  network.Heal();
  const sim::NetworkOptions weather = network.options();
  network.SetOptions({});
  cluster_.HealAndWait(ctx, kConverge);
  const Tick healed = ctx.Now();
  workload_.CheckRevival(ctx, kRevival + cluster_.bad_log_sectors() * kBadSectorPassed);
  // A torn connection deposes a leader, and the checks below need one master.
  if (!cluster_.has_replicas()) network.SetOptions(weather);
  (void)ctx.SleepUntil(healed + kHealedWork);  // What is acked here needs no excuse.
  workload_.StopProducers(ctx, kStopTime);
  operator_.Kill();
  if (probes_.has_value()) {
    probes_->administrator.Kill();
    probes_->offsets.Kill();
    probes_->locks.Kill();
    probes_->ids.Kill();
  }
  stranger_.Kill();
  if (intruder_.has_value()) intruder_->Kill();
  tenant_.Kill();
  shop_.StopSelling();
  if (poppers_.has_value()) poppers_->Finish();
  if (chats_.has_value()) chats_->Finish();
  if (sweeper_.has_value()) sweeper_->Kill();
  if (!oracle_.messages_expire()) return;
  operator_.SetReservedHours(ctx, 72);
  (void)ctx.SleepFor(kRetentionEnds);
  cluster_.ReportLogBegins();
}

void Phases::Verify(Context& ctx) {
  cluster_.HealAndWait(ctx, kConverge);
  inspector_.WaitForRoutes(ctx, kConverge);
  inspector_.CheckContents(ctx);  // First: what was lost within the promise can't be delivered.
  workload_.CheckSending(ctx, kConverge);
  if (newsroom_.has_value()) newsroom_->CheckAndKill(ctx, kConverge);
  if (admin_changes_.has_value()) admin_changes_->CheckAndKill(ctx, kConverge);
  if (poppers_.has_value()) poppers_->CheckAll(ctx);
  if (chats_.has_value()) chats_->CheckAll(ctx);
  if (sweeper_.has_value()) sweeper_->CheckAllGo(ctx);
  if (caller_.has_value()) caller_->CheckAndKill(ctx, kConverge);
  workload_.DrainAndCheck(ctx, kConverge);
  (void)ctx.SleepFor(cluster_.LongestDelay() + kDelivered);
  inspector_.CheckContents(ctx);
  oracle_.CheckCameOnce(inspector_.contents());
  inspector_.WaitForCommits(ctx, kConverge);
  if (workload_.options().max_reconsume >= 0) {
    const std::string fault = WaitUntilFine(
        ctx, kConverge, [&] { return oracle_.DeadLetterFault(cluster_.NamesInLogs()); },
        seconds(10));
    if (!fault.empty()) oracle_.Report("I6", fault);
    inspector_.CheckDeadLetters(ctx);
  }
  if (sends_wrong_requests_) CheckWrongRequestsAreRefused(ctx, cluster_, oracle_);
  if (checks_timestamps_) finder_.Check(ctx, inspector_.contents());
  CheckMetadata(ctx);
  tenant_.CheckAll(ctx);
  stranger_.CheckAll(ctx);
  shop_.CheckAll(ctx, kConverge);
  if (poppers_.has_value()) poppers_->EndProxies(ctx);
  shop_.LeaveProxies();
}

void Phases::CheckMetadata(Context& ctx) {
  operator_.CheckAll(ctx);
  if (admin_changes_.has_value()) admin_changes_->CheckAll(ctx);
  if (!probes_.has_value()) return;
  probes_->administrator.CheckAll(ctx);
  probes_->offsets.CheckAll(ctx);
}

void Phases::Calm(Context& ctx) {
  if (!cluster_.disks_are_whole()) return;
  auditor_.MakeTopics(ctx, workload_.topics());
  auditor_.SendAlone(ctx);
  workload_.BeginCalm(kQuiet);
  auditor_.WatchQuiet(ctx, kQuiet, workload_.groups());
  if (filters_.has_value()) auditor_.CheckFilterServers(ctx, *filters_);
  for (int broker = 0; broker < cluster_.broker_count(); ++broker) {
    // ORACLE-44: a clock that was set back holds timers and transactions for as long.
    if (!checks_timestamps_ || cluster_.ClockDoubt(broker, Tick{}) > kQuiet) continue;
    auditor_.CheckNothingWaits(ctx, broker, shop_.HasFarTimerAt(broker));
  }
  tenant_.Start();
  runtime::TaskGroup others(ctx);
  others.Spawn("auditor", [this](Context& own) { auditor_.CheckViews(own); });
  shop_.SellInCalm(ctx);
  others.Wait();
  tenant_.Kill();
  Deploy(ctx, cluster_, workload_, oracle_);
  workload_.StopProducers(ctx, kStopTime);
  workload_.DrainAndCheck(ctx, kConverge);
}

void Phases::End(Context& ctx, Outage outage) {
  workload_.StopConsumers(ctx, kStopTime);
  const Oracle::CommittedOffsets before = inspector_.Committed(ctx);
  const auto at_slaves = inspector_.CommittedAtSlaves(ctx);
  tenant_.MoveOut(ctx);  // With nothing but what is its own.
  shop_.Kill();
  if (cluster_.has_replicas()) {
    (void)ctx.SleepFor(kOffsetsReplicated);
    CheckReplicasMatchMasters(ctx, cluster_, oracle_, kLogsAreEqual);
    RunFailoverDrills(ctx, cluster_, oracle_, probes_->administrator);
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
  shop_.Restart();
  (void)ctx.SleepFor(cluster_.LongestDelay() + kDelivered);
  inspector_.CheckContents(ctx);
  oracle_.CheckCameOnce(inspector_.contents());
  oracle_.CheckCommitsKept(before, inspector_.Committed(ctx), at_slaves);
  CheckMetadata(ctx);
  if (poppers_.has_value()) poppers_->CheckStaysDone(ctx);
  if (chats_.has_value()) chats_->CheckStaysDone(ctx);
  if (sweeper_.has_value()) sweeper_->CheckAllStayGone(ctx);
  tenant_.CheckAll(ctx);
  shop_.CheckAll(ctx, kConverge);
  shop_.CheckFarTimers(ctx, kConverge);
  shop_.Kill();
  CheckLogsAreEqual(ctx, cluster_, oracle_, kLogsAreEqual);
  cluster_.StopBrokers();
  auditor_.CheckNameServersAreEmpty(ctx, kQuiet);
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
  workload_.CheckSending(ctx, kConverge);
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
