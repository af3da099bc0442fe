#include "rigs/worlds.h"

#include <algorithm>
#include <functional>
#include <ranges>

#include "base/assert.h"
#include "rigs/history.h"

namespace rmq::simtest {
namespace {

SwarmReport RunRig(rigs::Rig rig, const SwarmOptions& options) {
  SwarmReport report{.seed = options.seed};
  sim::Simulation sim({.seed = options.seed,
                       .kill_mode = options.kill_mode,
                       .policy = options.policy,
                       .limits = {.steps = 5'000'000, .time = hours(48)},
                       .log_sink = options.log_sink,
                       .log_level = options.log_level,
                       .trace_sink = options.trace_sink,
                       .record = options.record,
                       .replay = options.replay,
                       .replay_mode = options.replay_mode,
                       .suffix_key = options.suffix_key});
  if (options.watch) {
    sim.hash().Watch([&](const sim::TraceEvent& event) { options.watch(sim.Now(), event); });
  }
  const auto report_violation = [&](std::string_view invariant, std::string text) {
    RMQ_LOG(sim.runtime().log(), kError, "oracle", "{}: {}", invariant, text);
    report.violations.push_back({std::string(invariant), std::move(text)});
    if (options.ends_with) options.ends_with(report.violations.back());
  };
  rigs::Tally tally;
  report.run = sim.Run([&](Context& ctx, sim::Simulation& world) {
    rigs::History history(ctx, world, tally, report_violation);
    rig(history);
  });
  if (report.run.outcome != sim::RunOutcome::kFinished) report_violation("I15", report.run.text);
  report.sent = tally.sent_count;
  report.acked = tally.acknowledged_count;
  report.delivered = tally.delivered_count;
  report.fault_count = std::ranges::fold_left(tally.faults | std::views::values, 0, std::plus());
  report.faults = std::move(tally.faults);
  return report;
}

}  // namespace

const NamedWorld& WorldOfSeed(uint64_t seed) {
  const auto* const world =
      std::ranges::find(kWorlds, seed - seed % kSeedsOfAWorld, &NamedWorld::first_seed);
  return world == kWorlds.end() ? kWorlds.back() : *world;
}

uint64_t SeedsInARound() {
  return std::ranges::fold_left(kWorlds | std::views::transform(&NamedWorld::share), uint64_t{0},
                                std::plus());
}

uint64_t SeedOfRound(uint64_t swarm_seed, uint64_t place) {
  RMQ_ASSERT(place < SeedsInARound());
  const auto* world = kWorlds.begin();
  for (; place >= world->share; ++world) place -= world->share;
  if (world->first_seed == 0) return swarm_seed;
  return world->first_seed + (swarm_seed * world->share + place) % kSeedsOfAWorld;
}

SwarmReport RunSeed(const SwarmOptions& options) {
  const std::string_view world = WorldOfSeed(options.seed).name;
  if (world == "broker") return RunRig(rigs::RunBrokerRig, options);
  if (world == "replicas") return RunRig(rigs::RunReplicaGroupRig, options);
  if (world == "proxy") return RunRig(rigs::RunProxyRig, options);
  return world == "tours" ? RunTour(options) : RunSwarmSeed(options);
}

}  // namespace rmq::simtest
