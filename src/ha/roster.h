// Roster is the members of a DLedger group as one node knows them, and where it reaches them. The
// node's log says who they are; dLegerPeers does so only until the log has an epoch (DLEDGER-10).
// One executor; nothing suspends or fails.
#pragma once

#include <string>
#include <vector>

#include "ha/node.h"
#include "raft/members.h"

namespace rmq::ha {

class Roster {
 public:
  // `listed`, here and below: dLegerPeers, which has this node.
  Roster(const Node& node, std::vector<raft::Seat> listed) : node_(node) {
    List(std::move(listed));
  }
  void List(std::vector<raft::Seat> listed) { listed_ = raft::Members::Found(std::move(listed)); }

  // Whether the log has members.
  bool founded() const { return LastMembers(node_.note.epochs) != nullptr; }
  // The reference ends with the next change of the epochs.
  const raft::Members& members() const;
  const raft::Members& listed() const { return listed_; }
  // `seats` with the addresses of dLegerPeers, for the ids that it has.
  raft::Members Addressed(raft::Members seats) const;
  // The members but this node, addressed.
  std::vector<raft::Seat> Others() const;
  // Empty: no member.
  std::string AddressOf(const std::string& id) const;

 private:
  const Node& node_;
  raft::Members listed_;
};

// Whether both name the same voters and learners as their goal.
bool HaveSameGoals(const raft::Members& a, const raft::Members& b);

}  // namespace rmq::ha
