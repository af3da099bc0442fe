// PullDetours keeps consumers going while a member of a DLedger group restarts (HA-84).
//
// Apache's clients pause for 3 s after a pull has failed, but follow `suggestWhichBrokerId` at
// once. So a member that stops sends them to another one. That member keeps them until they have
// asked for routes again. One executor.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/time.h"
#include "wire/remoting_command.h"

namespace rmq::broker {

bool IsPull(const wire::RemotingCommand& request);
// The answer "no new message; pull next at `broker_id`". Empty: `pull` is malformed.
std::optional<wire::RemotingCommand> EmptyPullAnswer(const wire::RemotingCommand& pull,
                                                     int64_t broker_id);

class PullDetours {
 public:
  // For a member that stops: sends `pull` to the first of `broker_ids` that its queue has not been
  // sent to. Empty: all have been tried.
  std::optional<wire::RemotingCommand> SendAway(uint64_t connection,
                                                const wire::RemotingCommand& pull,
                                                const std::vector<int64_t>& broker_ids);

  // A pull of `connection` has waited at this member, whose id is `broker_id`, for a new leader.
  void KeepHere(uint64_t connection, int64_t broker_id, Tick now);
  // Where the consumers of `connection` should pull next.
  [[nodiscard]] int64_t BrokerIdFor(uint64_t connection, Tick now) const;
  void ConnectionClosed(uint64_t connection) { kept_until_.erase(connection); }

 private:
  std::map<std::string, size_t> attempts_;  // by connection, group and queue
  std::map<uint64_t, Tick> kept_until_;     // by connection
  int64_t own_broker_id_ = 0;
};

}  // namespace rmq::broker
