#include "harness/swarm.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "harness/checkers/link_witness.h"
#include "harness/checkers/log_auditor.h"
#include "harness/checkers/repair_auditor.h"
#include "harness/cluster/cluster.h"
#include "harness/cluster/old_store.h"
#include "harness/cluster/simulated_tls.h"
#include "harness/faults/fault_plan.h"
#include "harness/growth.h"
#include "harness/phases.h"
#include "harness/workloads/workload.h"
#include "runtime/gate.h"

namespace rmq::simtest {
namespace {

template <typename T, size_t N>
T Pick(sim::Draws& draws, runtime::Site site, const T (&choices)[N]) {
  return choices[draws.Draw(site, sim::kNoObject, N)];
}

// SWARM-17, SWARM-44, SWARM-45.
struct PopAndShop {
  bool pops = false;
  bool has_proxies = false;
  seconds shop_wait{0};  // 0: there is no shop
  bool shop_uses_grpc = false;
};

PopAndShop DrawPopAndShop(sim::Draws& draws) {
  const bool may_have_proxies = draws.Draw("cluster: proxies", sim::kNoObject, 3) > 0;
  PopAndShop drawn{.pops = draws.Draw("workload: pop", sim::kNoObject, 2) == 1};
  drawn.has_proxies = drawn.pops && may_have_proxies;
  drawn.shop_wait = seconds(Pick(draws, "workload: the shop waits", {0, 3, 30}));
  drawn.shop_uses_grpc = drawn.has_proxies && drawn.shop_wait > seconds(0) &&
                         draws.Draw("workload: the shop uses gRPC", sim::kNoObject, 3) > 0;
  return drawn;
}

// SWARM-3: knobs small enough that files roll, the index fills and reads go cold every few seconds.
KeyValues DrawBrokerKeys(sim::Draws& draws) {
  const auto number = [&](const char* key, int value) {
    return std::pair<std::string, std::string>(key, fmt::to_string(value));
  };
  KeyValues keys;
  keys.push_back(number("mappedFileSizeConsumeQueue",
                        20 * Pick(draws, "knob: consume queue file", {3000, 256, 64, 16})));
  keys.push_back(number("maxHashSlotNum", Pick(draws, "knob: index slots", {1000, 64})));
  keys.push_back(number("maxIndexNum", Pick(draws, "knob: index entries", {2000, 128})));
  keys.push_back(number("hotTailSize", Pick(draws, "knob: hot tail", {1 << 24, 1 << 16, 0})));
  keys.push_back(
      number("flushIntervalCommitLog", Pick(draws, "knob: flush interval", {500, 20, 5000})));
  keys.push_back(
      number("flushIntervalConsumeQueue", Pick(draws, "knob: queue flush", {1000, 50, 10'000})));
  keys.push_back(number("flushConsumeQueueThoroughInterval",
                        Pick(draws, "knob: checkpoint interval", {60'000, 5000, 300})));
  keys.push_back(number("queueSnapshotFrom", Pick(draws, "knob: queue snapshot", {1000, 0})));
  keys.push_back(number("flushConsumerOffsetInterval",
                        Pick(draws, "knob: offset interval", {5000, 100, 30'000})));
  keys.push_back(
      number("flushDelayOffsetInterval", Pick(draws, "knob: delay interval", {10'000, 100})));
  // Retries begin with the third level.
  keys.push_back({"messageDelayLevel", draws.Draw("knob: short delays", sim::kNoObject, 4) == 0
                                           ? "1s 5s 10s 30s 1m 2m"
                                           : "1s 1s 1s 2s 3s 5s 8s 13s"});
  keys.push_back(
      number("sendThreadPoolQueueCapacity", Pick(draws, "knob: send queue", {10'000, 2, 100})));
  keys.push_back(number("serverSelectorThreads", Pick(draws, "knob: network threads", {0, 2, 3})));
  keys.push_back(number("serverSelectorAfter", Pick(draws, "knob: move after", {0, 0, 1, 10})));
  keys.push_back(number("maxColdReads", Pick(draws, "knob: cold reads", {64, 1, 2})));
  keys.push_back(number("maxDueAtOnce", Pick(draws, "knob: due at once", {2000, 1, 2})));
  keys.push_back(number("timerMaxDelaySec", 60 * 24 * 3600));
  keys.push_back({"recallMessageEnable", "true"});
  keys.push_back(number("timerRollWindowSlot", Pick(draws, "knob: timers roll", {172'800, 9})));
  keys.push_back(number("timerFlushIntervalMs", Pick(draws, "knob: timer flush", {1000, 10'000})));
  keys.push_back(
      number("mappedFileSizeTimerLog", Pick(draws, "knob: timer log file", {65'536, 4096})));
  keys.push_back(number("transactionCheckInterval",
                        Pick(draws, "knob: check interval", {30'000, 5000, 1500})));
  keys.push_back(number("transactionTimeOut", Pick(draws, "knob: first check", {6000, 500})));
  keys.push_back(number("transactionOpMsgMaxSize", Pick(draws, "knob: marks", {4096, 8})));
  // A full disk must not cost what the oracle waits for. Each start has this
  // time again, whatever the operator has changed.
  keys.push_back({"cleanFileForciblyEnable", "false"});
  keys.push_back({"fileReservedTime", "72"});
  keys.push_back({"longPollingEnable",
                  draws.Draw("knob: short polls", sim::kNoObject, 8) == 7 ? "false" : "true"});
  return keys;
}

// SWARM-2.
ClusterOptions DrawCluster(sim::Draws& draws) {
  ClusterOptions options;
  options.sync_flush = draws.Draw("cluster: sync flush", sim::kNoObject, 2) == 1;
  options.broker_keys = DrawBrokerKeys(draws);
  options.disk.personality = Pick(
      draws, "cluster: file system",
      {sim::DiskPersonality::kExt4, sim::DiskPersonality::kXfs, sim::DiskPersonality::kStrict});
  options.disk.device =
      Pick(draws, "cluster: device",
           {sim::DiskClass::kNvme, sim::DiskClass::kSata, sim::DiskClass::kNetwork});
  if (draws.Draw("cluster: short counts", sim::kNoObject, 2) == 1) {
    options.disk.faults.short_count_one_in = 20;
  }
  return options;
}

// SWARM-34. A record that names none of these draws has two single brokers.
std::vector<GroupShape> DrawShapes(sim::Draws& draws) {
  using enum GroupMode;
  constexpr GroupShape kGroups[] = {{kDLedger, 3},    {kDLedger, 3},     {kDLedger, 3},
                                    {kDLedger, 4},    {kDLedger, 5},     {kDLedger, 4, 1},
                                    {kDLedger, 5, 2}, {kSyncMaster, 2},  {kSyncMaster, 2},
                                    {kSyncMaster, 3}, {kAsyncMaster, 2}, {kAsyncMaster, 3}};
  std::vector<GroupShape> shapes(2);
  if (!draws.Chance("cluster: replicas", sim::kNoObject, 9, 16)) return shapes;
  const int groups = draws.Chance("cluster: two groups", sim::kNoObject, 1, 6) ? 2 : 1;
  for (int broker = 2 - groups; broker < 2; ++broker) {
    shapes[broker] = kGroups[draws.Draw("cluster: group", broker, std::size(kGroups))];
    if (shapes[broker].mode == kSyncMaster && shapes[broker].size == 3) {
      shapes[broker].spare_slaves = static_cast<int>(draws.Draw("cluster: spare slave", broker, 2));
    }
    // SWARM-70.
    const uint64_t drawn = draws.Draw("cluster: controller mode", broker, 10);
    if (drawn >= 7) shapes[broker] = {.mode = kController, .size = drawn == 9 ? 3 : 2};
  }
  return shapes;
}

// SWARM-46, SWARM-51.
void DrawAccess(sim::Draws& draws, ClusterOptions& options) {
  options.closed = draws.Draw("cluster: closed", sim::kNoObject, 6) == 1;
  if (!options.closed) return;
  const auto drawn = static_cast<int>(draws.Draw("cluster: open broker", sim::kNoObject, 6));
  if (drawn >= 2) options.open_broker = OpenBroker{.broker = drawn % 2, .logs_only = drawn >= 4};
}

// SWARM-4.
WorkloadOptions DrawWorkload(sim::Draws& draws) {
  WorkloadOptions options;
  options.topics.resize(1 + draws.Draw("workload: topics", sim::kNoObject, 3));
  for (size_t i = 0; i < options.topics.size(); ++i) options.topics[i] = fmt::format("t{}", i);
  options.producers = 1 + static_cast<int>(draws.Draw("workload: producers", sim::kNoObject, 3));
  options.concurrent_members =
      1 + static_cast<int>(draws.Draw("workload: members", sim::kNoObject, 2));
  options.orderly_members = static_cast<int>(draws.Draw("workload: orderly", sim::kNoObject, 3));
  options.broadcasting_members = Pick(draws, "workload: broadcasting", {0, 0, 0, 2});
  options.concurrent_wants_tag = draws.Draw("workload: wants a tag", sim::kNoObject, 3) == 1;
  options.conditions.resize(Pick(draws, "workload: conditions", {0, 0, 0, 1, 2}));
  for (Condition& condition : options.conditions) {
    condition = kConditions[draws.Draw("workload: condition", sim::kNoObject, kConditions.size())];
  }
  options.all_ways_of_sending = true;
  options.some_delayed = true;
  options.some_large = true;
  options.send_pause = milliseconds(Pick(draws, "workload: pause", {40, 15, 100}));
  options.max_body_bytes = Pick(draws, "workload: body", {200, 2000, 5000});
  options.handling = milliseconds(Pick(draws, "workload: handling", {0, 2, 20, 300}));
  options.failing_one_in = Pick(draws, "workload: failing listeners", {0, 50, 5});
  options.max_reconsume = Pick(draws, "workload: tries", {-1, -1, 1, 2});
  options.persist_interval = seconds(Pick(draws, "workload: persist interval", {5, 1}));
  if (const int limit = Pick(draws, "workload: limits", {0, 0, 1, 2}); limit > 0) {
    options.max_async_count = options.max_cached_count = static_cast<size_t>(limit);
    options.concurrency = limit;
  }
  if (const int delay = Pick(draws, "workload: auto batch", {-1, 0, 20}); delay >= 0) {
    options.batch_delay = milliseconds(delay);
  }
  options.header_type =
      Pick(draws, "workload: headers", {wire::HeaderType::kJson, wire::HeaderType::kRocketmq});
  return options;
}

// The network's own odds are drawn per connection; half of the worlds have a calm one.
bool NetworkIsStormy(uint64_t seed) {
  return MixBits(seed ^ 0x6e6574) % 2 == 1;
}

// SWARM-47. It is no draw, because a draw would enter the hashes of the other seeds.
bool HasTls(uint64_t seed) {
  return MixBits(seed ^ 0x746c73) % 128 == 0;
}

// SWARM-80. It is no draw, for the same reason.
bool Grows(uint64_t seed) {
  return seed % 16 == 9;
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

sim::SimulationOptions WorldOptions(const SwarmOptions& options, LogAuditor& auditor) {
  sim::SimulationOptions world;
  world.seed = options.seed;
  // A hundred times what a run needs: whoever needs more never ends.
  world.limits.steps = 20'000'000;
  world.limits.time = hours(6);
  world.kill_mode = options.kill_mode;
  world.policy = options.policy;
  world.log_sink = &auditor;
  // The auditor needs the lines about expired files. A record may decide otherwise than its seed.
  const bool may_expire = options.replay != nullptr || options.suffix_key != nullptr ||
                          TraitsOfSeed(options.seed).contains("retention");
  world.log_level = std::min(LevelOfSink(options),
                             may_expire ? runtime::LogLevel::kInfo : runtime::LogLevel::kWarn);
  world.trace_sink = options.trace_sink;
  world.record = options.record;
  world.replay = options.replay;
  world.replay_mode = options.replay_mode;
  world.suffix_key = options.suffix_key;
  if (NetworkIsStormy(options.seed)) world.network = sim::NetworkOptions::Stormy();
  if (options.twin != Twin::kNone) CountNoBytes(world.network);
  world.clocks_kept_right = options.twin == Twin::kWithRightClocks;
  world.faulty_clocks = MixBits(options.seed ^ 0x636c6b) % 2 == 1;
  return world;
}

bool DrawRetention(sim::Draws& draws) {
  return draws.Draw("phase: messages expire", sim::kNoObject, 4) == 1;
}

// SWARM-64.
bool DrawAdminChanges(sim::Draws& draws) {
  return draws.Draw("workload: admin changes", sim::kNoObject, 3) == 1;
}

// SWARM-83.
bool DrawLiteTopics(sim::Draws& draws) {
  return draws.Draw("workload: lite topics", sim::kNoObject, 3) == 1;
}

void RunPhases(Context& ctx, sim::Simulation& sim, Oracle& oracle, LogAuditor& auditor,
               RepairAuditor& repairs, SwarmReport& report, Twin twin) {
  sim::Draws& draws = sim.draws();
  const bool expires = DrawRetention(draws);
  ClusterOptions servers = DrawCluster(draws);
  // A transaction that is given up expires like any message.
  servers.broker_keys.emplace_back(
      "transactionCheckMax",
      fmt::to_string(expires ? 1000 : Pick(draws, "knob: checks", {15, 2, 3})));
  // SWARM-20.
  const uint64_t age = twin == Twin::kNone ? draws.Draw("cluster: age", sim::kNoObject, 32) : 0;
  if (twin == Twin::kNone) servers.shapes = DrawShapes(draws);
  if (std::ranges::any_of(servers.shapes, &GroupShape::has_controllers)) {
    servers.controllers = draws.Chance("cluster: one controller", sim::kNoObject, 1, 4) ? 1 : 3;
  }
  if (twin == Twin::kNone) DrawAccess(draws, servers);
  const auto is_single = [&](size_t broker) {
    return broker >= servers.shapes.size() || servers.shapes[broker].size == 1;
  };
  if (!is_single(1) && draws.Draw("knob: preferred leader", sim::kNoObject, 4) == 1) {
    servers.broker_keys.emplace_back("preferredLeaderId", "n1");
  }
  const bool is_old = age > 0 && age <= 6 && is_single(0);
  // SWARM-60. A timer that waits keeps retention from all later files.
  const bool has_far_timers =
      twin == Twin::kNone && !expires &&
      (draws.Draw("workload: far timers", sim::kNoObject, 3) == 1 || is_old);
  if (has_far_timers) {
    servers.broker_keys.emplace_back("fileReservedTime",
                                     fmt::to_string(2 * kBeyondFarTimers.count()));
  }
  servers.large_files = age == 6 && is_single(1);
  const int log_file =
      servers.large_files ? 1 << 30
                          : Pick(draws, "knob: commit log file", {1 << 20, 65'536, 32'768, 16'384});
  servers.broker_keys.emplace_back("mappedFileSizeCommitLog", fmt::to_string(log_file));
  // A recovery writes a multiple of it again, holes too (STORE-71).
  if (servers.large_files) servers.broker_keys.emplace_back("maxMessageSize", "65536");
  const bool has_lite_topics = twin == Twin::kNone && DrawLiteTopics(draws);
  if (has_lite_topics) {
    servers.broker_keys.emplace_back("minLiteTTl", "0");
    servers.broker_keys.emplace_back("liteTtlCheckInterval", "5000");
  }
  Cluster cluster(sim, oracle, std::move(servers));
  auditor.Watch(&cluster);
  repairs.Watch(&cluster);
  std::optional<LinkWitness> links;
  if (cluster.has_replicas()) links.emplace(cluster, oracle);
  WorkloadOptions work = DrawWorkload(draws);
  if (twin != Twin::kNone) {  // TWIN-3
    work.failing_one_in = 0;
    work.some_delayed = false;
  }
  Workload workload(cluster, oracle, work);
  const seconds storm(Pick(draws, "storm: length", {20, 40, 10}));
  FaultPlan faults(cluster, workload, storm);
  Phases phases(cluster, workload, oracle);
  if (is_old) {
    WriteOldStore(cluster, oracle, workload,
                  {.log_file_size = log_file, .limit = int64_t{1} << (32 - age % 2)});
  }
  if (has_far_timers) phases.AddFarTimers();
  if (twin != Twin::kNone) {
    phases.IgnoreTimestamps();
  } else {
    cluster.RotFiles();
    if (expires) oracle.LetMessagesExpire();  // SWARM-15.
    phases.AddMetadataProbes();
    if (draws.Chance("workload: wrong requests", sim::kNoObject, 1, 16)) phases.AddWrongRequests();
    // The last broker is the one that has replicas most often.
    const PopAndShop drawn = DrawPopAndShop(draws);
    if (drawn.pops) phases.AddPoppers(/*broker=*/1, drawn.has_proxies);
    if (drawn.shop_uses_grpc) phases.SellThroughProxies();
    if (has_lite_topics) phases.AddLiteTopics(/*broker=*/1);
    if (draws.Draw("workload: newsroom", sim::kNoObject, 3) == 1) phases.AddNewsroom();
    if (DrawAdminChanges(draws)) phases.AddAdminChanges();
    phases.OpenShop(drawn.shop_wait);
  }
  if (!work.conditions.empty() && draws.Draw("cluster: Filter Servers", sim::kNoObject, 3) > 0) {
    const int cache = Pick(draws, "knob: filter cache", {1 << 24, 20'000});
    phases.AddFilterServers({{"filterServerCacheSize", fmt::to_string(cache)}});
  }
  if (draws.Draw("workload: requests", sim::kNoObject, 4) == 1) phases.AddCaller();
  const Outage outage = Pick(draws, "phase: outage",
                             {Outage::kNone, Outage::kNone, Outage::kShort, Outage::kForgotten});
  // Where connections are torn at any moment nobody can say how long a message may take.
  const bool calm =
      !NetworkIsStormy(sim.seed()) && draws.Draw("phase: calm", sim::kNoObject, 2) == 1;

  runtime::Gate watching;
  if (cluster.has_replicas()) {
    ctx.executor().Spawn(watching, "watch", [&](Context& own) { cluster.WatchGroups(own); });
  }
  phases.Storm(ctx, faults);
  report.storm_had_faults = faults.count() > 0;
  phases.Heal(ctx);
  phases.Verify(ctx);
  if (calm) phases.Calm(ctx);
  phases.End(ctx, outage);
  const bool may_have_accident = twin == Twin::kNone && !cluster.has_replicas() &&
                                 !cluster.options().large_files && cluster.disks_are_whole();
  if (may_have_accident && draws.Chance("phase: accident", sim::kNoObject, 7, 8))
    phases.Accident(ctx);
  workload.KillClients();
  watching.Close(ctx);
  auditor.Watch(nullptr);
  repairs.Watch(nullptr);
}

// SWARM-80.
void RunGrowth(Context& ctx, sim::Simulation& sim, Oracle& oracle, LogAuditor& auditor,
               SwarmReport& report) {
  Cluster cluster(sim, oracle, DrawGrowingCluster(sim.draws(), DrawCluster(sim.draws())));
  auditor.Watch(&cluster);
  WorkloadOptions work = DrawWorkload(sim.draws());
  // A run takes minutes. A member that broadcasts has offsets that no drain can see.
  work.send_pause *= 10;
  work.broadcasting_members = 0;
  Workload workload(cluster, oracle, work);
  report.storm_had_faults = Growth(cluster, workload).Run(ctx) > 0;
  auditor.Watch(nullptr);
}

}  // namespace

SwarmReport RunSwarmSeed(const SwarmOptions& options) {
  SwarmReport report;
  report.seed = options.seed;
  Oracle oracle;
  LogAuditor auditor(oracle, options.log_sink, LevelOfSink(options));
  RepairAuditor repairs(oracle);
  sim::Simulation sim(WorldOptions(options, auditor));
  if (options.watch) {
    sim.hash().Watch([&](const sim::TraceEvent& event) { options.watch(sim.Now(), event); });
  }
  std::optional<SimulatedTls> tls;
  if (HasTls(options.seed) && options.twin == Twin::kNone) tls.emplace(sim);
  oracle.WatchViolations([&](const Violation& violation) {
    RMQ_LOG(sim.runtime().log(), kError, "oracle", "{}: {}", violation.checker, violation.text);
    if (options.ends_with && options.ends_with(violation)) sim.EndRun();
  });
  report.run = sim.Run([&](Context& ctx, sim::Simulation& world) {
    if (Grows(options.seed) && options.twin == Twin::kNone) {
      RunGrowth(ctx, world, oracle, auditor, report);
    } else {
      RunPhases(ctx, world, oracle, auditor, repairs, report, options.twin);
    }
  });
  if (report.run.outcome != sim::RunOutcome::kFinished) oracle.Report("I15", report.run.text);
  report.clocks_were_good = sim.clocks_are_good();
  report.violations = oracle.violations();
  report.sent = oracle.sent();
  report.acked = oracle.acked();
  report.delivered = oracle.delivered();
  report.lost = oracle.lost();
  report.lost_within_promise = oracle.lost_within_promise();
  report.faults = oracle.faults();
  for (const auto& [kind, count] : report.faults) report.fault_count += count;
  report.promises = oracle.promises();
  return report;
}

std::set<std::string_view> TraitsOfSeed(uint64_t seed) {
  if (Grows(seed)) return {"growth"};
  sim::TraceHash hash;
  sim::Draws draws(seed, hash);
  std::set<std::string_view> traits;
  for (const GroupShape& shape : DrawShapes(draws)) {
    if (shape.size > 1 && !shape.elects()) traits.insert("pair");
    if (shape.elects()) traits.insert(shape.is_dledger() ? "dledger" : "controller");
  }
  const bool is_alone = traits.empty();
  ClusterOptions servers;
  DrawAccess(draws, servers);
  if (servers.closed) traits.insert("closed");
  if (servers.open_broker.has_value()) traits.insert("mixed");
  if (HasTls(seed)) traits.insert("tls");
  if (DrawPopAndShop(draws).shop_uses_grpc) traits.insert("grpc");
  if (DrawRetention(draws)) traits.insert("retention");
  if (DrawAdminChanges(draws)) traits.insert("changes");
  if (DrawLiteTopics(draws)) traits.insert("lite");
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
      "seed {} hash {} events {} time {:.1f} s sent {} acked {} delivered {} lost {} ({} excused) "
      "faults {}",
      seed, run.hash.ToString(), run.steps, static_cast<double>(run.time.ns) / 1e9, sent, acked,
      delivered, lost, lost_within_promise, fault_count);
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
  results.Put("lost", lost);
  results.Put("lostExcused", lost_within_promise);
  results.PutEach("faults", faults, [&](const auto& fault) {
    results.Put("kind", fault.first);
    results.Put("count", fault.second);
  });
  PutViolations(violations, results);
}

}  // namespace rmq::simtest
