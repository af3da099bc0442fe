// A trial is one run in a process of its own, so that a run that ends its process, by an assertion
// or a signal, is a finding like any other, and several can run side by side.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "harness/swarm.h"
#include "replay/run_record.h"

namespace rmq::simtest {

struct Trial {
  uint64_t seed = 1;
  // The draws, and 0 where it is silent. None: those of the seed.
  std::optional<sim::DrawRecord> replay;
  // The run ends with the first violation of one of these causes. None: it goes on to its end.
  std::set<std::string> until;
};

// Runs all trials at the same time. A record holds the violation that its trial was to end with, or
// else the first one; what was drawn up to the end; and of a process that died "crash", with what
// it said last. A trial that takes more than `cpu_seconds` is killed and counts as clean.
std::vector<RunRecord> RunTrials(const World& world, const std::vector<Trial>& trials,
                                 int cpu_seconds = 60);

// `handler` is called once if this process dies by an assertion or a bad access.
void CatchDeath(void (*handler)(int signal));

}  // namespace rmq::simtest
