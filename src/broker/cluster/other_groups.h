// OtherGroups asks the other groups of brokers in this broker's cluster. One executor.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "broker/cluster/peers.h"

namespace rmq::broker {

class OtherGroups {
 public:
  // Both outlive it.
  OtherGroups(const BrokerConfig& config, Peers& peers) : config_(config), peers_(peers) {}

  // Calls `ask` for all of them at the same time, with the address of each master, or else of a
  // slave. Returns the names of those for which it has failed. The groups are those that any
  // NameServer lists: none if no NameServer answers.
  std::vector<std::string> AskEach(
      Context& ctx, const std::function<Result<void>(Context&, const std::string& address)>& ask);

  // Waits for a second. It fails if a later call may do better. Other refusals are returned without
  // their fields and body, and a response that this broker must not act on as NO_PERMISSION.
  // REQUIRES: it does no harm if the request is sent twice.
  Result<wire::RemotingCommand> Call(Context& ctx, const std::string& address,
                                     const wire::RemotingCommand& request);

 private:
  const BrokerConfig& config_;
  Peers& peers_;
};

}  // namespace rmq::broker
