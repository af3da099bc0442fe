#include "harness/checkers/log_comparison.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <string>

#include "harness/retry.h"
#include "sim/disk.h"

namespace rmq::simtest {
namespace {

using LogFiles = std::map<std::string, std::string>;  // by path

// Zeros at the end of a file are left out, and so is a file that was only made in advance.
LogFiles ReadLogFiles(sim::Machine& machine) {
  LogFiles files;
  for (const std::string& path : machine.disk().ListFiles()) {
    if (!path.starts_with("store/commitlog/") || path.contains("/extracts/")) continue;
    std::string bytes = *machine.disk().ReadFile(path);
    bytes.erase(bytes.find_last_not_of('\0') + 1);
    if (!bytes.empty()) files[path] = std::move(bytes);
  }
  return files;
}

// Empty if they are equal.
std::string DifferenceOf(LogFiles one, LogFiles other, bool files_expire) {
  if (files_expire && !one.empty() && !other.empty()) {
    const std::string first = std::max(one.begin()->first, other.begin()->first);
    one.erase(one.begin(), one.lower_bound(first));
    other.erase(other.begin(), other.lower_bound(first));
  }
  const auto [mine, theirs] = std::ranges::mismatch(one, other);
  if (mine == one.end() && theirs == other.end()) return {};
  if (mine == one.end() || theirs == other.end() || mine->first != theirs->first) {
    return "in their files";
  }
  const auto at = std::ranges::mismatch(mine->second, theirs->second).in1 - mine->second.begin();
  return fmt::format("at byte {} of {}", at, mine->first);
}

}  // namespace

void CheckLogsAreEqual(Context& ctx, Cluster& cluster, Oracle& oracle, nanoseconds at_most) {
  const std::string fault = WaitUntilFine(ctx, at_most, [&]() -> std::string {
    for (int node = cluster.broker_count(); node < cluster.node_count(); ++node) {
      sim::Machine& first = cluster.broker_machine(cluster.BrokerOf(node));
      sim::Machine& other = cluster.broker_machine(node);
      const std::string difference =
          DifferenceOf(ReadLogFiles(first), ReadLogFiles(other), oracle.messages_have_expired());
      if (difference.empty()) continue;
      return fmt::format("the logs of {} and {} differ {}", first.name(), other.name(), difference);
    }
    return {};
  });
  if (!fault.empty()) oracle.Report("I11", fault);
}

}  // namespace rmq::simtest
