#include "apps/mqadmin/cluster_file/report.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <map>

namespace rmq::mqadmin::cluster_file {

std::vector<Difference> DifferencesOf(const ClusterPlan& plan) {
  std::vector<Difference> differences;
  std::map<std::string, size_t> index_of;
  for (const auto& [server, changes] : plan) {
    for (const Change& change : changes) {
      if (change.step == Step::kReserve) continue;
      const auto [known, is_new] =
          index_of.emplace(Describe(change) + change.warning, differences.size());
      if (is_new) differences.push_back({.change = &change});
      differences[known->second].servers.push_back(server);
    }
  }
  std::ranges::stable_sort(differences, {}, [](const Difference& one) {
    return std::pair(one.change->verb == Verb::kExtra, one.change->step);
  });
  return differences;
}

std::string LineOf(const Difference& difference) {
  return fmt::format("{} at {}", Describe(*difference.change), fmt::join(difference.servers, ", "));
}

void PrintDifference(Output& out, const Difference& difference) {
  const Change& change = *difference.change;
  out.Print("{}\n", LineOf(difference));
  if (!change.warning.empty()) out.Print("  warning: {}\n", change.warning);
  for (const std::string& server : difference.servers) {
    out.Row({{"server", server},
             {"action", NameOf(change.verb)},
             {"kind", change.kind},
             {"name", change.name},
             {"detail", change.detail},
             {"warning", change.warning}});
  }
}

}  // namespace rmq::mqadmin::cluster_file
