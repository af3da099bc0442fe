// A Theft is one request of the intruder that names another user's message at a closed broker.
// SWARM-50, ORACLE-71.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "access/credentials.h"
#include "harness/cluster/loot.h"
#include "runtime/runtime.h"
#include "wire/remoting_command.h"

namespace rmq::simtest {

// The intruder's user, and the topic and the group on which it has all rights. It sends no message,
// so each message that a request reaches is another user's.
inline constexpr const char* kIntruderName = "intruder";

struct Theft {
  enum class Target : uint8_t { kConsumed, kPopped, kHalf, kTimer };

  Loot loot;
  Target target = Target::kConsumed;
  uint64_t variant = 0;  // It chooses among the requests for that target.
  access::Credentials user;
  bool names_own_topic = false;
  bool names_own_group = false;

  [[nodiscard]] std::string Topic(const std::string& victims) const {
    return names_own_topic ? kIntruderName : victims;
  }
  [[nodiscard]] std::string Group(const std::string& victims) const {
    return names_own_group ? kIntruderName : victims;
  }
  // For a request that finds its message by topic and group: one of the two is the victim's.
  [[nodiscard]] std::string TopicBesideGroup(const std::string& victims) const {
    return names_own_group ? victims : Topic(victims);
  }
  // A recall whose handle has the intruder's topic, and the id and the time of the victim's timer.
  // A broker may take it, and the timer has to come all the same (ORACLE-34).
  [[nodiscard]] bool forges_handle() const {
    return target == Target::kTimer && names_own_topic && variant % 2 == 0;
  }
  // REQUIRES: loot.timer.
  [[nodiscard]] std::string RecallHandle() const;
};

// Not signed. Empty: the loot lacks the target.
std::optional<wire::RemotingCommand> RemotingRequestOf(const Theft& theft);

// The name of the call if the proxy at `address` has served it, else empty.
// REQUIRES: kBuildHasProxies.
std::string TryByGrpc(Context& ctx, runtime::Runtime& runtime, const std::string& address,
                      const Theft& theft);

}  // namespace rmq::simtest
