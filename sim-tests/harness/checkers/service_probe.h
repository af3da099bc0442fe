// The service probe finds out whether replica groups serve. Like an application, it takes their
// addresses from the NameServers, sends a message and reads it back. ORACLE-131.
//
// Called from fibers of the test process.
#pragma once

#include <span>
#include <string_view>

#include "harness/cluster/cluster.h"

namespace rmq::simtest {

// Creates the probe's topic. REQUIRES: a healed cluster.
void SetUpServiceProbe(Context& ctx, Cluster& cluster);
// Reports I15 for each of `brokers` that does not serve within `limit`. `when` ends that report.
// A fault that a user has added meanwhile ends the strict run, and the check with it.
void CheckService(Context& ctx, Cluster& cluster, std::span<const int> brokers, nanoseconds limit,
                  std::string_view when);

}  // namespace rmq::simtest
