// Explore looks for what plain seeds hardly ever meet. Where a run gets to something rare it
// splits: copies of its process go on from there, each with other draws, so that what is rare
// behind that place is looked for from there and not from the beginning (spec/sim/explore.md).
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "explore/mark_counts.h"
#include "replay/trial.h"

namespace rmq::simtest {

struct ExploreOptions {
  uint64_t first = 1;      // seed
  uint64_t runs = 10'000;  // of seeds and branches; then none begins any more
  int minutes = 0;         // the same; 0: no limit
  int jobs = 2;
  bool stop_at_first = false;  // failure
  std::string scripts;         // a directory for what fails, at most 100 runs
};

struct Explored {
  uint64_t seeds = 0;
  uint64_t branches = 0;
  uint64_t failed = 0;  // runs
  std::vector<MarkCounts::Count> by_seeds;
  std::vector<MarkCounts::Count> by_all;                           // by seeds and branches
  std::map<std::string, std::vector<std::string>> files_by_cause;  // scripts, by CauseOf
};

Explored Explore(const World& world, const ExploreOptions& options);

// What failed, by causes, and the marks that only branches have reached.
void Print(const Explored& explored);
void Put(const Explored& explored, Results& results);

}  // namespace rmq::simtest
