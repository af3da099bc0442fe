// A Timeline as JSON for the Console's pages, as a web page that needs nothing else, or in the
// trace format that https://ui.perfetto.dev and chrome://tracing read.
#pragma once

#include <string>
#include <vector>

#include "explain/timeline.h"

namespace rmq::simtest {

// Of the runs that are the same until `at` and go on by chance, so many fail the same way.
struct Odds {
  Tick at;
  int64_t runs = 0;
  int64_t failed = 0;
};

// What is known of a run as a whole.
struct RunFacts {
  std::string title;    // "seed 17"
  std::string summary;  // one line
  bool has_replicas = false;
  bool is_served = false;  // It had real clients: spec/sim/serve.md.
  std::vector<Odds> odds;
};

std::string TimelineAsJson(const Timeline& timeline, const RunFacts& facts);
std::string TimelineAsPage(const Timeline& timeline, const RunFacts& facts);
std::string TimelineForPerfetto(const Timeline& timeline);

}  // namespace rmq::simtest
