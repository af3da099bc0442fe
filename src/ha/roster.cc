#include "ha/roster.h"

#include <map>

namespace rmq::ha {

const raft::Members& Roster::members() const {
  const raft::Members* logged = LastMembers(node_.note.epochs);
  return logged != nullptr ? *logged : listed_;
}

raft::Members Roster::Addressed(raft::Members seats) const {
  for (raft::Seat& seat : seats.seats) {
    if (const raft::Seat* own = listed_.Find(seat.id)) seat.address = own->address;
  }
  return seats;
}

std::vector<raft::Seat> Roster::Others() const {
  std::vector<raft::Seat> others = Addressed(members()).seats;
  std::erase_if(others, [&](const raft::Seat& seat) { return seat.id == node_.identity.member; });
  return others;
}

std::string Roster::AddressOf(const std::string& id) const {
  const raft::Seat* seat = members().Find(id);
  if (seat == nullptr) return {};
  const raft::Seat* own = listed_.Find(id);
  return (own != nullptr ? own : seat)->address;
}

bool HaveSameGoals(const raft::Members& a, const raft::Members& b) {
  const auto goals_of = [](const raft::Members& members) {
    std::map<std::string, raft::Goal> goals;
    for (const raft::Seat& seat : members.seats) {
      if (seat.goal != raft::Goal::kGone) goals[seat.id] = seat.goal;
    }
    return goals;
  };
  return goals_of(a) == goals_of(b);
}

}  // namespace rmq::ha
