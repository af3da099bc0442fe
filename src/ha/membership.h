// Membership is one node's view of its DLedger group: the configuration and the peers' addresses.
// The configuration comes from the node's log. The static configuration (dLegerPeers) is used only
// until the log has one (DLEDGER-10). Used on one executor; nothing suspends or fails.
#pragma once

#include <string>
#include <vector>

#include "ha/node.h"
#include "raft/configuration.h"

namespace rmq::ha {

class Membership {
 public:
  // `static_peers` is the parsed dLegerPeers, which includes this node.
  Membership(const Node& node, std::vector<raft::Peer> static_peers) : node_(node) {
    SetStaticPeers(std::move(static_peers));
  }
  void SetStaticPeers(std::vector<raft::Peer> static_peers) {
    static_configuration_ = raft::Configuration::Initial(std::move(static_peers));
  }

  // Whether the log has a configuration.
  bool bootstrapped() const { return LastConfiguration(node_.state.epochs) != nullptr; }
  // The configuration in effect. The reference is valid until the epochs change.
  const raft::Configuration& configuration() const;
  const raft::Configuration& static_configuration() const { return static_configuration_; }
  // Returns `configuration` with the address from dLegerPeers for each peer listed there.
  raft::Configuration WithStaticAddresses(raft::Configuration configuration) const;
  // The same, with only the addresses that this node may call; the others are empty. If
  // `configuration` does not have this node at its own address, the store may be a copy, and only
  // dLegerPeers counts (HA-61).
  raft::Configuration WithCallableAddresses(raft::Configuration configuration) const;
  // All peers except this node, with addresses as in WithCallableAddresses.
  std::vector<raft::Peer> Others() const;
  // Empty if `id` is not a member, or may not be called.
  std::string AddressOf(const std::string& id) const;

 private:
  const Node& node_;
  raft::Configuration static_configuration_;
};

// Whether both have the same voters and learners as their target.
bool HaveSameTarget(const raft::Configuration& a, const raft::Configuration& b);

}  // namespace rmq::ha
