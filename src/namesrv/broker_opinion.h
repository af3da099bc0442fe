// What one broker tells a NameServer about a user (ACCESS-31). One executor.
#pragma once

#include <cstdint>

#include "access/delegation.h"
#include "remoting/client.h"
#include "wire/route_data.h"

namespace rmq::namesrv {

struct BrokerOpinion {
  enum class Kind : uint8_t {
    kSilent,     // No member has answered.
    kNoVerdict,  // It is Apache's broker, or it refuses the NameServer's inner user.
    kOpen,       // It refuses no request, so any client can change its users.
    kClosed,
  };
  Kind kind = Kind::kSilent;
  access::Verdict verdict = {};  // of kOpen and kClosed
};

// Asks the members of `broker` in turn, the master first. `client` signs as the inner user.
BrokerOpinion AskBroker(Context& ctx, remoting::Client& client, const wire::BrokerData& broker,
                        const access::Question& question);

}  // namespace rmq::namesrv
