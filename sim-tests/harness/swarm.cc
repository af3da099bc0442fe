#include "harness/swarm.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "harness/checkers/link_witness.h"
#include "harness/checkers/log_auditor.h"
#include "harness/cluster/cluster.h"
#include "harness/cluster/dialect.h"
#include "harness/cluster/knobs.h"
#include "harness/cluster/old_store.h"
#include "harness/cluster/simulated_tls.h"
#include "harness/faults/fault_plan.h"
#include "harness/growth.h"
#include "harness/occasions.h"
#include "harness/phases.h"
#include "harness/workloads/workload.h"
#include "runtime/gate.h"

namespace rmq::simtest {
namespace {

// SWARM-47. It is no draw, because a draw would enter the hashes of the other seeds.
bool HasTls(uint64_t seed) {
  return MixBits(seed ^ 0x746c73) % 128 == 0;
}

// SWARM-80. It is no draw, for the same reason.
bool Grows(uint64_t seed) {
  return seed % 16 == 9;
}

// What a seed's number decides, and no draw.
enum class Variety : uint8_t { kAnyFaults, kStrict, kGrowth, kTour };

// SWARM-101. The clocks of a paired run are wrong, so it is never strict.
Variety VarietyOf(uint64_t seed, Twin twin = Twin::kNone) {
  if (twin != Twin::kNone) return Variety::kAnyFaults;
  if (Grows(seed)) return Variety::kGrowth;
  return MixBits(seed ^ 0x737472) % 2 == 0 ? Variety::kStrict : Variety::kAnyFaults;
}

// TWIN-3.
void CountNoBytes(sim::NetworkOptions& network) {
  const sim::NetworkOptions calm;
  network.short_count_one_in = 0;
  network.reset_one_in = 0;
  network.least_window = calm.least_window;
}

runtime::LogLevel LevelOfSink(const SwarmOptions& options) {
  if (options.log_sink == nullptr) return runtime::LogLevel::kWarn;
  return std::min(options.log_level, runtime::LogLevel::kWarn);
}

sim::SimulationOptions WorldOptions(const SwarmOptions& options, Variety variety,
                                    LogAuditor& auditor) {
  sim::SimulationOptions world;
  world.seed = options.seed;
  // A hundred times what a run needs: whoever needs more never ends.
  world.limits.steps = 20'000'000;
  world.limits.time = hours(6);
  world.kill_mode = options.kill_mode;
  world.policy = options.policy;
  world.log_sink = &auditor;
  // The auditor needs the lines about expired files. A record may decide otherwise than its seed.
  const bool needs_info = options.replay != nullptr || options.suffix_key != nullptr ||
                          TraitsOfSeed(options.seed).contains("retention");
  world.log_level = std::min(LevelOfSink(options),
                             needs_info ? runtime::LogLevel::kInfo : runtime::LogLevel::kWarn);
  world.trace_sink = options.trace_sink;
  world.record = options.record;
  world.replay = options.replay;
  world.replay_mode = options.replay_mode;
  world.suffix_key = options.suffix_key;
  if (variety == Variety::kStrict || variety == Variety::kTour) return world;
  // The network's own odds are drawn per connection.
  if (MixBits(options.seed ^ 0x6e6574) % 2 == 1) world.network = sim::NetworkOptions::Stormy();
  if (options.twin != Twin::kNone) CountNoBytes(world.network);
  world.clocks_kept_right = options.twin == Twin::kWithRightClocks;
  world.faulty_clocks = MixBits(options.seed ^ 0x636c6b) % 2 == 1;
  return world;
}

bool DrawRetention(sim::Draws& draws) {
  return draws.Draw("phase: messages expire", sim::kNoObject, 4) == 1;
}

// SWARM-90, SWARM-100. REQUIRES: the seed is strict.
bool DrawMistakes(sim::Draws& draws, const ClusterOptions& servers) {
  return draws.Draw("phase: mistakes", sim::kNoObject, 2) == 1 ||
         std::ranges::any_of(servers.shapes, &GroupShape::has_sites);
}

ClusterOptions DrawServers(sim::Draws& draws, Twin twin) {
  ClusterOptions servers = DrawCluster(draws);
  if (twin == Twin::kNone) servers.shapes = DrawShapes(draws);
  DrawSites(draws, servers);
  if (std::ranges::any_of(servers.shapes, &GroupShape::has_controllers)) {
    servers.controllers = draws.Chance("cluster: one controller", sim::kNoObject, 1, 4) ? 1 : 3;
  }
  if (twin == Twin::kNone) DrawAccess(draws, servers);
  return servers;
}

void RunPhases(Context& ctx, sim::Simulation& sim, Oracle& oracle, LogAuditor& auditor, Twin twin) {
  sim::Draws& draws = sim.draws();
  const bool is_strict = oracle.is_strict();
  const bool expires = DrawRetention(draws) && !is_strict;
  ClusterOptions servers = DrawServers(draws, twin);
  const bool has_mistakes = is_strict && DrawMistakes(draws, servers);
  // With transactionCheckMax set, a transaction that is given up expires like any message.
  // No recovery brings one back.
  const int64_t checks = has_mistakes ? 1000
                         : expires    ? -1
                                      : Pick(draws, "knob: checks", {-1, 2, 3});
  if (checks >= 0) servers.broker_keys.emplace_back("transactionCheckMax", fmt::to_string(checks));
  const bool keeps_unread =
      !expires || draws.Draw("knob: unread messages expire", sim::kNoObject, 4) != 1;
  if (!keeps_unread) servers.broker_keys.emplace_back("keepUnreadMessages", "false");
  // SWARM-20.
  const uint64_t age =
      twin == Twin::kNone && !has_mistakes ? draws.Draw("cluster: age", sim::kNoObject, 32) : 0;
  const auto is_single = [&](size_t broker) {
    return broker >= servers.shapes.size() || servers.shapes[broker].size == 1;
  };
  if (!is_single(1) && draws.Draw("knob: preferred leader", sim::kNoObject, 4) == 1) {
    servers.broker_keys.emplace_back("preferredLeaderId", "n1");
  }
  const bool is_old = age > 0 && age <= 6 && is_single(0);
  // SWARM-60. A timer that waits keeps retention from all later files.
  Plan plan = DrawPlan(draws, {.may_use_clocks = twin == Twin::kNone,
                               .may_wait_long = !expires && !has_mistakes,
                               .has_old_store = is_old,
                               .is_strict = is_strict,
                               .has_mistakes = has_mistakes});
  if (is_old) plan.producers.checks_types = false;
  std::ranges::move(plan.BrokerKeys(), std::back_inserter(servers.broker_keys));
  servers.large_files = age == 6 && is_single(1);
  const int log_file =
      servers.large_files ? 1 << 30
                          : Pick(draws, "knob: commit log file", {1 << 20, 65'536, 32'768, 16'384});
  servers.broker_keys.emplace_back("mappedFileSizeCommitLog", fmt::to_string(log_file));
  // A recovery writes a multiple of it again, holes too (STORE-71).
  if (servers.large_files) servers.broker_keys.emplace_back("maxMessageSize", "65536");
  Cluster cluster(sim, oracle, std::move(servers));
  auditor.Watch(&cluster);
  std::optional<LinkWitness> links;
  if (cluster.has_replicas()) links.emplace(cluster, oracle);
  Model model(cluster);
  Workload workload(cluster, model, std::move(plan));
  const seconds storm(Pick(draws, "storm: length", {20, 40, 10}));
  FaultPlan faults(cluster, workload, has_mistakes ? storm / 4 : storm);
  Phases phases(workload);
  if (is_old) {
    WriteOldStore(workload.scene(),
                  {.log_file_size = log_file, .limit = int64_t{1} << (32 - age % 2)});
  }
  if (twin != Twin::kNone) {
    phases.IgnoreTimestamps();
    faults.AimAtNoMarks();
  } else {
    phases.AddBuggifySites();  // The two runs of a pair would visit different ones.
  }
  if (twin == Twin::kNone && !is_strict) {
    cluster.RotFiles();
    if (expires) oracle.LetMessagesExpire(keeps_unread);  // SWARM-15.
    phases.AddAdministration();
  }
  if (std::ranges::any_of(workload.plan().groups, &GroupPlan::uses_sql) && !has_mistakes &&
      draws.Draw("cluster: Filter Servers", sim::kNoObject, 3) > 0) {
    const int cache = Pick(draws, "knob: filter cache", {1 << 24, 20'000});
    phases.AddFilterServers({{"filterServerCacheSize", fmt::to_string(cache)}});
  }
  if (draws.Draw("workload: requests", sim::kNoObject, 4) == 1 && !has_mistakes) phases.AddCaller();
  const Outage outage = Pick(draws, "phase: outage",
                             {Outage::kNone, Outage::kNone, Outage::kShort, Outage::kForgotten});
  // Where connections are torn at any moment nobody can say how long a message may take.
  const bool is_stormy = sim.network().options().has_faults();
  const bool calm = !is_stormy && draws.Draw("phase: calm", sim::kNoObject, is_strict ? 4 : 2) == 1;

  runtime::Gate watching;
  if (cluster.has_replicas()) {
    ctx.executor().Spawn(watching, "watch", [&](Context& own) { cluster.WatchGroups(own); });
  }
  phases.Storm(ctx, faults);
  if (has_mistakes && oracle.is_strict()) {
    phases.Mistakes(ctx, watching, auditor);
    return auditor.Watch(nullptr);
  }
  phases.Heal(ctx);
  phases.Verify(ctx);
  if (calm) phases.Calm(ctx);
  phases.End(ctx, outage);
  if (twin == Twin::kNone && !is_strict && !cluster.options().large_files &&
      cluster.disks_are_whole() && !cluster.has_replicas()) {
    phases.Accident(ctx);
  }
  workload.KillClients();
  watching.Close(ctx);
  auditor.Watch(nullptr);
}

// TOUR-1.
void TakeTour(Context& ctx, sim::Simulation& sim, Oracle& oracle, LogAuditor& auditor) {
  ClusterOptions servers = DrawServers(sim.draws(), Twin::kNone);
  Plan plan = DrawPlan(sim.draws(), {.may_wait_long = false, .is_tour = true});
  std::ranges::move(plan.BrokerKeys(), std::back_inserter(servers.broker_keys));
  servers.broker_keys.emplace_back("mappedFileSizeCommitLog", "1048576");
  for (KeyValues* keys : {&servers.broker_keys, &servers.name_server_keys}) {
    keys->emplace_back("metricsExporterType", "PROM");
  }
  Cluster cluster(sim, oracle, std::move(servers));
  auditor.Watch(&cluster);
  Model model(cluster);
  Workload workload(cluster, model, std::move(plan));
  runtime::Gate watching;
  ctx.executor().Spawn(watching, "watch", [&](Context& own) { cluster.WatchGroups(own); });
  Phases(workload).Tour(ctx);
  watching.Close(ctx);
  auditor.Watch(nullptr);
}

// SWARM-80.
void RunGrowth(Context& ctx, sim::Simulation& sim, Oracle& oracle, LogAuditor& auditor) {
  Plan plan = DrawPlan(sim.draws(), {.may_wait_long = false, .grows = true});
  ClusterOptions servers = DrawGrowingCluster(sim.draws(), DrawCluster(sim.draws()));
  std::ranges::move(plan.BrokerKeys(), std::back_inserter(servers.broker_keys));
  Cluster cluster(sim, oracle, std::move(servers));
  auditor.Watch(&cluster);
  Model model(cluster);
  Workload workload(cluster, model, std::move(plan));
  Growth(cluster, workload).Run(ctx);
  auditor.Watch(nullptr);
}

SwarmReport RunVariety(const SwarmOptions& options, Variety variety) {
  SwarmReport report;
  report.seed = options.seed;
  Oracle oracle;
  LogAuditor auditor(oracle, options.log_sink, LevelOfSink(options));
  oracle.SetStrict(variety == Variety::kStrict);
  sim::Simulation sim(WorldOptions(options, variety, auditor));
  if (options.watch) {
    sim.hash().Watch([&](const sim::TraceEvent& event) { options.watch(sim.Now(), event); });
  }
  std::optional<SimulatedTls> tls;
  if (HasTls(options.seed) && options.twin == Twin::kNone) tls.emplace(sim);
  if (!tls.has_value()) DrawDialectOfClients(sim);
  oracle.WatchViolations([&](const Violation& violation) {
    RMQ_LOG(sim.runtime().log(), kError, "oracle", "{}: {}", violation.checker, violation.text);
    if (options.ends_with && options.ends_with(violation)) sim.EndRun();
  });
  report.run = sim.Run([&](Context& ctx, sim::Simulation& world) {
    if (variety == Variety::kGrowth) return RunGrowth(ctx, world, oracle, auditor);
    if (variety == Variety::kTour) return TakeTour(ctx, world, oracle, auditor);
    RunPhases(ctx, world, oracle, auditor, options.twin);
  });
  if (report.run.outcome != sim::RunOutcome::kFinished) oracle.Report("I15", report.run.text);
  report.clocks_were_good = sim.clocks_are_good();
  report.violations = oracle.violations();
  report.sent = oracle.sent();
  report.acked = oracle.acked();
  report.delivered = oracle.delivered();
  report.lost = oracle.lost();
  report.lost_within_promise = oracle.lost_within_promise();
  report.removed = oracle.removed();
  report.excused = oracle.CountExcusedMessages();
  report.faults = oracle.faults();
  for (const auto& [kind, count] : report.faults) report.fault_count += count;
  report.excuses = oracle.excuse_counts();
  return report;
}

}  // namespace

SwarmReport RunSwarmSeed(const SwarmOptions& options) {
  return RunVariety(options, VarietyOf(options.seed, options.twin));
}

SwarmReport RunTour(const SwarmOptions& options) {
  return RunVariety(options, Variety::kTour);
}

std::set<std::string_view> TraitsOfSeed(uint64_t seed) {
  if (Grows(seed)) return {"growth"};
  sim::TraceHash hash;
  sim::Draws draws(seed, hash);
  std::set<std::string_view> traits;
  ClusterOptions servers;
  servers.shapes = DrawShapes(draws);
  DrawSites(draws, servers);
  for (const GroupShape& shape : servers.shapes) {
    if (shape.has_sites()) traits.insert("sites");
    if (shape.size > 1 && !shape.elects()) traits.insert("pair");
    if (shape.elects()) traits.insert(shape.is_dledger() ? "dledger" : "controller");
  }
  const bool is_alone = traits.empty();
  DrawAccess(draws, servers);
  if (servers.closed) traits.insert("closed");
  if (servers.open_broker.has_value()) traits.insert("mixed");
  if (HasTls(seed)) traits.insert("tls");
  const bool is_strict = VarietyOf(seed) == Variety::kStrict;
  const bool has_mistakes = is_strict && DrawMistakes(draws, servers);
  const Plan plan = DrawPlan(draws, {.is_strict = is_strict, .has_mistakes = has_mistakes});
  if (plan.has_proxies) traits.insert("grpc");
  if (is_strict) traits.insert("strict");
  if (has_mistakes) traits.insert("mistakes");
  if (!is_strict && DrawRetention(draws)) traits.insert("retention");
  if (std::ranges::any_of(plan.topics, [](const TopicPlan& topic) {
        return topic.is_purged || topic.is_deleted;
      })) {
    traits.insert("changes");
  }
  if (std::ranges::count(plan.topics, TopicType::kLite, &TopicPlan::type) > 0)
    traits.insert("lite");
  if (is_alone) traits.insert("alone");
  const KeyValues keys = DrawBrokerKeys(draws);
  const KeyValues::value_type no_threads("serverSelectorThreads", "0");
  if (std::ranges::find(keys, no_threads) == keys.end()) traits.insert("threads");
  return traits;
}

std::string SwarmReport::Verdict() const {
  if (ok()) return "passed";
  std::vector<std::string_view> checkers;
  for (const Violation& violation : violations) {
    if (std::ranges::count(checkers, violation.checker) == 0) checkers.push_back(violation.checker);
  }
  return fmt::format("FAILED: {}", fmt::join(checkers, ", "));
}

std::string SwarmReport::Summary() const {
  std::string text = fmt::format(
      "seed {} hash {} events {} time {:.1f} s sent {} acked {} delivered {} removed {} "
      "lost {} ({} excused) faults {}",
      seed, run.hash.ToString(), run.steps, static_cast<double>(run.time.ns) / 1e9, sent, acked,
      delivered, removed, lost, lost_within_promise, fault_count);
  for (const auto& [kind, count] : faults) text += fmt::format(" [{} x{}]", kind, count);
  return text;
}

void PutViolations(const std::vector<Violation>& violations, Results& results) {
  results.PutEach("violations", violations, [&](const Violation& violation) {
    results.Put("checker", violation.checker);
    results.Put("text", violation.text);
  });
}

void SwarmReport::PutInto(Results& results) const {
  results.Put("seed", seed);
  results.Put("hash", run.hash.ToString());
  results.Put("events", run.steps);
  results.Put("simulatedSeconds", static_cast<double>(run.time.ns) / 1e9);
  results.Put("sent", sent);
  results.Put("acked", acked);
  results.Put("delivered", delivered);
  results.Put("removed", removed);
  results.Put("lost", lost);
  results.Put("lostExcused", lost_within_promise);
  results.PutEach("faults", faults, [&](const auto& fault) {
    results.Put("kind", fault.first);
    results.Put("count", fault.second);
  });
  PutViolations(violations, results);
}

}  // namespace rmq::simtest
