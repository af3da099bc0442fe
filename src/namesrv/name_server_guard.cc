#include "namesrv/name_server_guard.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

namespace rmq::namesrv {
namespace {

// Any other needs a Super user.
constexpr std::array kOpenRequests = {wire::RequestCode::kGetRouteInfoByTopic,
                                      wire::RequestCode::kGetBrokerClusterInfo,
                                      wire::RequestCode::kGetBrokerMemberGroup,
                                      wire::RequestCode::kGetTopicsByCluster,
                                      wire::RequestCode::kGetSystemTopicListFromNs,
                                      wire::RequestCode::kGetAllTopicListFromNameServer,
                                      wire::RequestCode::kGetUnitTopicList,
                                      wire::RequestCode::kGetHasUnitSubTopicList,
                                      wire::RequestCode::kGetHasUnitSubUnunitTopicList,
                                      wire::RequestCode::kGetKvConfig,
                                      wire::RequestCode::kGetKvListByNamespace,
                                      wire::RequestCode::kCheckClientConfig};  // CONN-16

}  // namespace

NameServerGuard::NameServerGuard(runtime::Runtime& runtime, const access::Options& options)
    : options_(options), log_(runtime, "namesrv", options.log_only) {
  const access::Credentials former{options.inner_user.name, options.former_inner_secret};
  for (const access::Credentials& user : {options.inner_user, options.first_user, former}) {
    if (!user.secret.empty()) super_users_.emplace_back(user.name, access::SigningKey(user.secret));
  }
}

std::optional<wire::RemotingCommand> NameServerGuard::RefusalOf(const remoting::Request& request) {
  if (!options_.authentication_enabled || std::ranges::count(kOpenRequests, request.code()) > 0)
    return std::nullopt;
  const std::string_view name = request.command().ext_fields.Find(access::kUserField).value_or("");
  bool is_known = false;
  for (auto& [user, key] : super_users_) {
    is_known |= user == name;
    if (key.HasSigned(request.command()) && user == name) return std::nullopt;
  }
  const std::string why = name.empty()
                              ? std::string(access::kUnsignedRemark)
                              : fmt::format("User:{} {}", name,
                                            is_known ? "has signed with a wrong secret key"
                                                     : "is not in this NameServer's configuration");
  log_.Note(wire::RequestCodeName(request.code()), request.connection()->peer().ip, why);
  if (options_.log_only) return std::nullopt;
  return request.Refuse(
      wire::ResponseCode::kNoPermission,
      "this request needs the signature of a user in the NameServer's configuration");
}

}  // namespace rmq::namesrv
