#include "broker/cluster/server_trust.h"

#include <fmt/format.h>

#include <algorithm>

#include "access/refusal_log.h"

namespace rmq::broker {
namespace {

bool IsAdmittedAddress(const AccessConfig& config, const std::string& address) {
  const Result<Endpoint> at = Endpoint::Parse(address);
  return at.has_value() && access::AnyContains(config.ha_admitted_addresses, at->ip);
}

}  // namespace

ServerTrust::Challenge ServerTrust::Ask(Callee callee, const std::string& address,
                                        wire::RemotingCommand& request) {
  Challenge challenge{.callee = callee, .address = address, .request_code = request.code};
  if (config_.inner_user.empty()) return challenge;
  challenge.nonce = access::DrawNonce(runtime_.random());
  // A service has its address from the configuration, and may be behind a name or a balancer.
  access::AskForProof(config_, challenge.nonce,
                      callee == Callee::kService ? std::string_view() : address, request);
  return challenge;
}

// Empty: there is none.
std::string_view ServerTrust::FaultOf(const Challenge& challenge,
                                      const wire::RemotingCommand& response) const {
  const std::optional<access::Level> proven = ProvenLevel(challenge, response);
  if (!proven.has_value()) {
    if (challenge.callee == Callee::kOtherBroker && IsAdmittedAddress(config_, challenge.address))
      return {};
    return "it does not prove the inner secret. Every server needs the same "
           "innerClientAuthenticationCredentials";
  }
  access::Level needed = access::EnforcedLevel(config_);
  if (challenge.callee == Callee::kService)
    needed = std::min(needed, access::Level::kAuthentication);
  if (challenge.callee == Callee::kOwnMember || *proven >= needed) return {};
  return "it enforces less access control than this broker, so strangers may have changed it. See "
         "its authenticationEnabled, authorizationEnabled and accessLogOnly";
}

Result<void> ServerTrust::Check(const Challenge& challenge, const wire::RemotingCommand& response) {
  if (!config_.authentication_enabled) return {};
  const std::string_view fault = FaultOf(challenge, response);
  if (fault.empty()) return {};
  if (warnings_.Admit(runtime_.clock().Now())) {
    RMQ_LOG(runtime_.log(), kWarn, "broker", "{} the response to request {} from {}: {}{}",
            config_.log_only ? "would refuse" : "refused", challenge.request_code,
            access::Printable(challenge.address), fault, warnings_.TakeSuffix());
  }
  if (config_.log_only) return {};
  return Fail(ErrorCode::kRejected, fmt::format("its response is refused: {}", fault));
}

}  // namespace rmq::broker
