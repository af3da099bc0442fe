#include "harness/cluster/fleet.h"

#include <fmt/format.h>

#include "harness/occasions.h"
#include "sim/machine.h"
#include "sim/process.h"

namespace rmq::simtest {
namespace {

constexpr seconds kMeanTimeToDisturbance{3};

}  // namespace

Fleet::Fleet(sim::Simulation& sim, Oracle& oracle, FleetOptions options)
    : sim_(sim), oracle_(oracle), options_(std::move(options)) {
  for (int i = 0; i < options_.count; ++i) {
    servers_.push_back({.machine = &sim_.AddMachine(fmt::format("{}-{}", options_.machine, i))});
    Start(i);
  }
}

std::string Fleet::address(size_t number) const {
  return fmt::format("{}:{}", servers_[number].machine->ip().ToString(), options_.port);
}

void Fleet::Start(size_t number) {
  sim::Machine& machine = *servers_[number].machine;
  const auto main = [&oracle = oracle_, &machine, run = options_.run, number](
                        Context& ctx, runtime::Runtime& runtime) {
    const Result<void> ran = run(ctx, runtime, number);
    if (ran.has_value()) return;
    oracle.Report("I13", fmt::format("{} ended: {}", machine.name(), ran.error().ToString()));
  };
  servers_[number].process = &sim_.Start(machine, options_.program, main);
}

// Recorded runs know the sites of the draws by these names.
void Fleet::Disturb(Context& ctx) {
  sim::Draws& draws = sim_.draws();
  while (ctx.SleepFor(DrawPause(draws, "filters: pause", options_.draws, kMeanTimeToDisturbance))
             .has_value()) {
    const size_t number = draws.Draw("filters: which", options_.draws, servers_.size());
    const uint64_t how = draws.Draw("filters: how", options_.draws, 4);
    const Server& server = servers_[number];
    if (!server.process->alive()) {
      Start(number);
    } else if (how > 0) {
      RMQ_LOG(sim_.runtime().log(), kInfo, "swarm", "fault: {} ends", server.machine->name());
      oracle_.CountFault("end " + options_.program);
      if (how == 1) Kill(number);
      if (how == 2) Stop(number);
      if (how == 3) sim_.PowerCut(*server.machine);
    }
  }
}

}  // namespace rmq::simtest
