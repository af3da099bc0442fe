// The outcome of a run as text for people (REPLAY-13). Programs read SwarmReport::PutInto.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "harness/swarm.h"

namespace rmq::simtest {

// "passed", or "FAILED: durability (I1), progress (I15)".
std::string VerdictInWords(const SwarmReport& report);

// A paragraph for each broken invariant: what it promises, where its rules are, and the first
// violation of each cause. Empty if there are no violations.
std::string DescribeViolations(const std::vector<Violation>& violations);

// The verdict, followed by `remark`; the violations; and the run's hash, counts and faults.
std::string DescribeOutcome(const SwarmReport& report, std::string_view remark = "");

}  // namespace rmq::simtest
