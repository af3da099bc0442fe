// One seed of the swarm: a cluster, a workload and faults that are all drawn from the seed, then
// heal, converge, drain, verify, restart, verify (spec/sim/swarm.md).
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "harness/checkers/oracle.h"
#include "results.h"
#include "sim/simulation.h"

namespace rmq::simtest {

// One of two runs that differ in their wall clocks alone (spec/sim/twins.md).
enum class Twin { kNone, kWithWrongClocks, kWithRightClocks };

struct SwarmOptions {
  uint64_t seed = 1;
  sim::KillMode kill_mode = sim::KillMode::kDrawn;
  std::optional<sim::PolicyKind> policy;  // none: drawn
  Twin twin = Twin::kNone;
  sim::LogSink* log_sink = nullptr;
  runtime::LogLevel log_level = runtime::LogLevel::kInfo;
  sim::TraceSink* trace_sink = nullptr;
  // As in sim::SimulationOptions.
  sim::DrawRecord* record = nullptr;
  const sim::DrawRecord* replay = nullptr;
  sim::ReplayMode replay_mode = sim::ReplayMode::kClosed;
  const uint64_t* suffix_key = nullptr;
  // Sees every event of the trace hash.
  std::function<void(Tick now, const sim::TraceEvent&)> watch;
  // If it says true the run ends: what it was made for has been seen.
  std::function<bool(const Violation&)> ends_with;
};

struct SwarmReport {
  uint64_t seed = 0;
  std::vector<Violation> violations;
  std::map<std::string, int> faults;  // by kind, those that were carried out in any phase
  int fault_count = 0;
  bool clocks_were_good = true;
  size_t sent = 0;
  size_t acked = 0;
  size_t delivered = 0;
  size_t lost = 0;                 // of the acked messages
  size_t lost_within_promise = 0;  // of the lost ones
  size_t removed = 0;              // of the acked messages, as a user has asked. They are not lost.
  size_t excused = 0;              // of the acked messages, for anything but a reported removal
  ExcuseCounts excuses{};
  sim::RunReport run;

  bool ok() const { return violations.empty(); }
  // "passed", or the invariants that were violated: "FAILED: I2, I14".
  std::string Verdict() const;
  // One line: seed, hash, counts, faults.
  std::string Summary() const;
  // The same, and the violations.
  void PutInto(Results& results) const;
};

void PutViolations(const std::vector<Violation>& violations, Results& results);

SwarmReport RunSwarmSeed(const SwarmOptions& options);
// The same cluster and clients without faults, and with the requests of spec/sim/tours.md.
SwarmReport RunTour(const SwarmOptions& options);

// What is run: RunSwarmSeed, a served run, or a smaller world in tests.
using World = std::function<SwarmReport(const SwarmOptions&)>;

// What a seed's world has: no replicas, a master with slaves, a DLedger group, controller mode;
// and whether it has network executors, access control, an open broker beside a closed one, TLS,
// proxies, retention, purges or deletions of its topics, lite topics, a second site, an operator's
// mistakes or takeovers, and whether it is strict. "growth" comes alone.
inline constexpr std::array<std::string_view, 16> kSeedTraits = {
    "alone",     "pair",    "dledger",    "threads", "closed", "mixed",    "tls",   "grpc",
    "retention", "changes", "controller", "growth",  "lite",   "mistakes", "sites", "strict"};
std::set<std::string_view> TraitsOfSeed(uint64_t seed);

}  // namespace rmq::simtest
