// What a node knows about the sites of its replica group. A member's site is its zone, and the home
// is the site of the members that may lead. Nothing suspends or fails. Rules: spec/ha/sites.md.
#pragma once

#include <string>

#include "ha/node.h"

namespace rmq::ha {

// The expected members of the replica group, including this node.
Roster AllMembers(const Node& node);

// SITE-2. Empty if the members that may lead are not all at one site.
std::string HomeOf(const Node& node);

// SITE-3: whether `member` is a learner at a site where no member may lead.
bool IsFar(const Node& node, const RosterEntry& member);

// Whether some member has not followed a leader since the last takeover.
bool AwaitsOldSite(const Node& node);

}  // namespace rmq::ha
