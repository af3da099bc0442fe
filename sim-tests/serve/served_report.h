// The report of a served run, for people and as JSON. SERVE-13.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "harness/swarm.h"
#include "results.h"
#include "serve/message_report.h"

namespace rmq::simtest {

struct ServedReport {
  SwarmReport run;  // seed, hash, time, violations
  // False: the servers did not start, and the violations say why.
  bool was_ready = false;
  std::vector<Fault> faults;
  MessageReport messages;
  // How many findings the resets have taken from each list.
  std::map<std::string_view, size_t> before_resets;

  // The first few findings of each list, the violations, and a summary.
  [[nodiscard]] std::string ToText() const;
  void PutInto(Results& results) const;
};

// "    21.500 s  fault 3: kill-leader, broker-a-1, for 2.500 s"
std::string FaultLine(const Fault& fault);

}  // namespace rmq::simtest
