#include "controller/controller_guard.h"

#include <fmt/format.h>

#include <string>

namespace rmq::controller {
namespace {

// These tell no more than a route does.
bool IsLookup(wire::RequestCode code) {
  return code == wire::RequestCode::kControllerGetMetadataInfo ||
         code == wire::RequestCode::kControllerGetSyncStateData;
}

}  // namespace

std::optional<wire::RemotingCommand> ControllerGuard::RefusalOf(const remoting::Request& request) {
  if (!config_.access.authentication_enabled) return std::nullopt;
  if (inner_user_.HasSigned(request.command())) {
    request.connection()->SetStranger(false);
    return std::nullopt;
  }
  if (IsLookup(request.code()) && !config_.route_authentication_enabled) return std::nullopt;

  const std::string_view user = request.command().ext_fields.Find(access::kUserField).value_or("");
  const std::string_view why = user == config_.access.inner_user.name
                                   ? "has signed with a wrong secret key"
                                   : "is not this controller's inner user";
  log_.Note(
      wire::RequestCodeName(request.code()), request.connection()->peer().ip,
      user.empty() ? std::string(access::kUnsignedRemark) : fmt::format("User:{} {}", user, why));
  if (config_.access.log_only) return std::nullopt;
  return request.Refuse(wire::ResponseCode::kNoPermission,
                        "this request needs the signature of the controller's inner user "
                        "(innerClientAuthenticationCredentials)");
}

}  // namespace rmq::controller
