// Runs many seeds in worker processes, so that a seed that ends its process, by an
// assertion or a sanitizer, is a finding like any other and the hunt goes on behind it.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "replay/trial.h"
#include "results.h"
#include "rigs/worlds.h"

namespace rmq::simtest {

void PrintShrinkCommand(uint64_t seed);

struct HuntOptions {
  World world = RunSeed;   // what each seed is
  bool can_shrink = true;  // `shrink --seed` runs the same world
  uint64_t first = 1;
  uint64_t seeds = 100;
  bool has_all_worlds = false;        // Each of the seeds stands for its round (worlds.h).
  uint64_t step = 1;                  // from one seed to the next
  std::set<std::string_view> traits;  // only seeds that have all of them are run, and count
  int minutes = 0;                    // no seed begins later; 0: no limit
  int jobs = 2;
  std::optional<sim::PolicyKind> policy;  // none: each seed draws one
  bool stop_at_first = false;             // finding
  std::string scripts;                    // a directory for a script of each red seed; empty: none
  bool marks = false;                     // prints how many seeds have reached each
  bool cover = false;                     // prints cheap seeds that reach all those marks
};

// Prints the violations of each red seed, with the command that shrinks it, how far it is now and
// then, and the sums: of the work, of the marks, and of the red seeds by their causes (REPLAY-4).
// True if every seed ran, without a violation, and each had acknowledged messages and faults.
bool Hunt(const HuntOptions& options, Results& results);
// Prints the seeds that Hunt would run, one a line.
void ListSeeds(const HuntOptions& options);

}  // namespace rmq::simtest
