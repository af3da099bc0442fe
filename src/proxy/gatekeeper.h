// Gatekeeper has the brokers check the proxy's clients (ACCESS-13). It knows no users, and
// remembers no decision. One executor.
#pragma once

#include <optional>
#include <string>

#include "access/delegation.h"
#include "http2/session.h"
#include "proxy/brokers.h"
#include "proxy/protocol.h"
#include "proxy/proxy_config.h"

namespace rmq::proxy {

// The user that `call` names, or an empty name.
std::string UserOf(const http2::Call& call);

// Fails with what the keys lack.
Result<void> CheckAccessKeys(const ProxyConfig& config);

class Gatekeeper {
 public:
  // Both outlive it.
  Gatekeeper(const ProxyConfig& config, Brokers& brokers);

  [[nodiscard]] bool is_on() const { return key_.has_value(); }
  // Whether the user of `call` has signed it, and has the needs of `question`. REQUIRES: is_on().
  Outcome<void> Check(Context& ctx, const http2::Call& call, access::Question question);

  // Whether a user has signed `request`, which has no body. REQUIRES: is_on().
  Outcome<void> CheckSignature(Context& ctx, const wire::RemotingCommand& request,
                               const IpAddress& source);

  // The broker shall check `request` as one of the client at `source`, who has signed it.
  void MarkRelayed(const IpAddress& source, wire::RemotingCommand& request);
  // The same for a request that the proxy makes for `call`. REQUIRES: the call has passed Check.
  wire::RemotingCommand OnBehalfOf(const http2::Call& call, wire::RemotingCommand request);

 private:
  Outcome<std::string> ChooseBroker(Context& ctx);
  Outcome<void> Ask(Context& ctx, const access::Question& question);

  const ProxyConfig& config_;
  Brokers& brokers_;
  const access::Level level_;
  std::optional<access::SigningKey> key_;  // of the inner user
};

}  // namespace rmq::proxy
