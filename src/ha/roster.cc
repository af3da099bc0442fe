#include "ha/roster.h"

#include <algorithm>
#include <utility>

namespace rmq::ha {

std::string RosterEntry::Describe() const {
  return address.empty() ? id : id + " at " + address;
}

void AddToRoster(Roster& roster, RosterEntry member) {
  std::erase_if(roster, [&](const RosterEntry& entry) {
    return entry.id == member.id ||
           (!entry.store_id.empty() && entry.store_id == member.store_id) ||
           (!entry.address.empty() && entry.address == member.address);
  });
  const auto place = std::ranges::lower_bound(roster, member.id, {}, &RosterEntry::id);
  roster.insert(place, std::move(member));
}

}  // namespace rmq::ha
