#include "ha/sites.h"

#include <algorithm>
#include <set>

#include "ha/mode.h"
#include "raft/generation.h"

namespace rmq::ha {
namespace {

// A member that has never connected has no address, and its site is not known.
std::set<std::string> SitesThatMayLead(const Node& node) {
  std::set<std::string> sites;
  for (const RosterEntry& member : AllMembers(node)) {
    if (node.mode->BelongsToHome(member) && !member.address.empty()) sites.insert(member.site);
  }
  return sites;
}

}  // namespace

Roster AllMembers(const Node& node) {
  Roster members = node.mode->ExpectedReplicas();
  AddToRoster(members, node.OwnEntry());
  return members;
}

std::string HomeOf(const Node& node) {
  if (!node.options.elects()) return {};
  const std::set<std::string> sites = SitesThatMayLead(node);
  return sites.size() == 1 ? *sites.begin() : std::string();
}

bool IsFar(const Node& node, const RosterEntry& member) {
  if (node.options.zone.empty() || (member.site.empty() && !member.address.empty())) return false;
  return node.mode->IsLearner(member) && !node.mode->BelongsToHome(member) &&
         !SitesThatMayLead(node).contains(member.site);
}

bool AwaitsOldSite(const Node& node) {
  if (node.state.epochs.empty()) return false;
  const int64_t generation = raft::GenerationOf(node.state.epochs.back().term);
  if (generation == 0) return false;
  return std::ranges::any_of(node.mode->ExpectedReplicas(), [&](const RosterEntry& member) {
    return !member.address.empty() && member.generation < generation;
  });
}

}  // namespace rmq::ha
