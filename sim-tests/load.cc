#include "load.h"

#include <fmt/format.h>
#include <sys/resource.h>

#include <algorithm>
#include <cstdio>

#include "cpu_time.h"
#include "harness/cluster/cluster.h"
#include "harness/faults/fault_plan.h"
#include "harness/phases.h"
#include "harness/swarm.h"
#include "harness/workloads/workload.h"
#include "replay/outcome.h"

namespace rmq::simtest {
namespace {

constexpr int kProducers = 4;
constexpr int kConsumers = 4;

struct Shape {
  std::string_view name;
  int simulated_seconds;
  Plan plan;
};

Shape ShapeOf(Load load) {
  Plan common = SimplestPlan();
  common.producers = {.count = kProducers, .max_body_bytes = 256};
  common.groups.front().members = kConsumers;
  switch (load) {
    case Load::kPaced:
      return {"W1", 120, common};
    case Load::kFull: {
      Shape full = {"W2", 1, common};
      full.plan.producers.sends_at_a_time = 4;
      full.plan.producers.send_pause = nanoseconds(0);
      return full;
    }
    case Load::kIdle: {
      Shape idle = {"W3", 3600, common};
      idle.plan.producers.count = 0;
      idle.plan.groups.front().members = kProducers + kConsumers;
      return idle;
    }
  }
  return {};
}

void Print(const Shape& shape, const Oracle& oracle, const sim::RunReport& run, double cpu,
           Results& results) {
  rusage usage{};
  ::getrusage(RUSAGE_SELF, &usage);
  const double simulated = static_cast<double>(run.time.ns) / 1e9;
  fmt::print(
      "{}: {:.1f} s of simulated time in {:.2f} CPU s, {:.0f} times real time\n"
      "events {}: {:.0f} per CPU second; acked {}: {:.0f} per CPU second; delivered {}; peak "
      "memory {} MB\n",
      shape.name, simulated, cpu, simulated / cpu, run.steps, static_cast<double>(run.steps) / cpu,
      oracle.acked(), static_cast<double>(oracle.acked()) / cpu, oracle.delivered(),
      usage.ru_maxrss / 1024);
  fmt::print("{}", DescribeViolations(oracle.violations()));
  results.Put("load", shape.name);
  results.Put("simulatedSeconds", simulated);
  results.Put("cpuSeconds", cpu);
  results.Put("events", run.steps);
  results.Put("acked", oracle.acked());
  results.Put("delivered", oracle.delivered());
  results.Put("peakMegabytes", usage.ru_maxrss / 1024);
  PutViolations(oracle.violations(), results);
}

}  // namespace

bool MeasureLoad(const LoadOptions& options, Results& results) {
  Shape shape = ShapeOf(options.load);
  if (options.simulated_seconds > 0) shape.simulated_seconds = options.simulated_seconds;
  Oracle oracle;
  sim::Simulation sim({.seed = options.seed});
  const int64_t began = CpuMicroseconds();
  const sim::RunReport run = sim.Run([&](Context& ctx, sim::Simulation& world) {
    // The checks wait for the longest delay. Idle hours would count as time under load.
    Cluster cluster(world, oracle, {.brokers = 3, .broker_keys = {{"messageDelayLevel", "1s"}}});
    Model model(cluster);
    Workload workload(cluster, model, shape.plan);
    FaultPlan faults(cluster, workload, seconds(shape.simulated_seconds));
    Phases phases(workload);
    phases.OnlyClients();
    phases.Storm(ctx, faults);
    phases.Heal(ctx);
    phases.Verify(ctx);
    phases.End(ctx, Outage::kNone);
    workload.KillClients();
  });
  if (run.outcome != sim::RunOutcome::kFinished) oracle.Report("I15", run.text);
  Print(shape, oracle, run, static_cast<double>(CpuMicroseconds() - began) / 1e6, results);
  return oracle.violations().empty();
}

}  // namespace rmq::simtest
