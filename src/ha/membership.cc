#include "ha/membership.h"

#include <map>

namespace rmq::ha {

const raft::Configuration& Membership::configuration() const {
  const raft::Configuration* logged = LastConfiguration(node_.state.epochs);
  return logged != nullptr ? *logged : static_configuration_;
}

raft::Configuration Membership::WithStaticAddresses(raft::Configuration configuration) const {
  for (raft::Peer& peer : configuration.peers) {
    if (const raft::Peer* static_peer = static_configuration_.Find(peer.id)) {
      peer.address = static_peer->address;
    }
  }
  return configuration;
}

raft::Configuration Membership::WithCallableAddresses(raft::Configuration configuration) const {
  const raft::Peer* logged = configuration.Find(node_.identity.member);
  const raft::Peer* own = static_configuration_.Find(node_.identity.member);
  if (logged == nullptr || own == nullptr || logged->address != own->address) {
    for (raft::Peer& peer : configuration.peers) peer.address.clear();
  }
  return WithStaticAddresses(std::move(configuration));
}

std::vector<raft::Peer> Membership::Others() const {
  std::vector<raft::Peer> others = WithCallableAddresses(configuration()).peers;
  std::erase_if(others, [&](const raft::Peer& peer) { return peer.id == node_.identity.member; });
  return others;
}

std::string Membership::AddressOf(const std::string& id) const {
  const raft::Configuration callable = WithCallableAddresses(configuration());
  const raft::Peer* peer = callable.Find(id);
  return peer != nullptr ? peer->address : std::string();
}

bool HaveSameTarget(const raft::Configuration& a, const raft::Configuration& b) {
  const auto target_of = [](const raft::Configuration& configuration) {
    std::map<std::string, raft::TargetRole> roles;
    for (const raft::Peer& peer : configuration.peers) {
      if (peer.target_role != raft::TargetRole::kRemoved) roles[peer.id] = peer.target_role;
    }
    return roles;
  };
  return target_of(a) == target_of(b);
}

}  // namespace rmq::ha
