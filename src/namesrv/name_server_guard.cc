#include "namesrv/name_server_guard.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "access/delegation.h"
#include "wire/json_bean.h"

namespace rmq::namesrv {
namespace {

constexpr minutes kRecheckInterval{1};
// Clients wait 3 s for a route.
constexpr milliseconds kBrokerCheckTimeout{700};
constexpr int kMostBrokersAsked = 4;
// A lookup has a few names and no body. It is kept while a broker checks it.
constexpr size_t kLargestLookup = 16 << 10;

std::string_view UserOf(const wire::RemotingCommand& request) {
  return request.ext_fields.Find(access::kUserField).value_or("");
}

size_t BytesIn(const wire::RemotingCommand& request) {
  size_t bytes = request.body.size() + request.remark.size();
  for (const auto& field : request.ext_fields) bytes += field.key.size() + field.value.size();
  return bytes;
}

}  // namespace

NameServerGuard::NameServerGuard(runtime::Runtime& runtime, const NameServerConfig& config,
                                 const RouteTable& routes, remoting::Client& client)
    : clock_(runtime.clock()),
      config_(config),
      routes_(routes),
      client_(client),
      log_(runtime, "namesrv", config.access.log_only) {
  const access::Options& options = config.access;
  const access::Credentials former{options.inner_user.name, options.former_inner_secret};
  for (const access::Credentials& user : {options.inner_user, options.first_user, former}) {
    if (!user.secret.empty()) super_users_.emplace_back(user.name, access::SigningKey(user.secret));
  }
}

// An unknown name takes as long as a wrong signature.
bool NameServerGuard::IsOfSuperUser(const wire::RemotingCommand& request) {
  return std::ranges::any_of(super_users_, [&](auto& user) {
    return user.second.HasSigned(request) && user.first == UserOf(request);
  });
}

void NameServerGuard::NoteAuthenticated(remoting::Connection& connection) {
  connection.SetStranger(false);
  if (!connection.closed()) checked_until_[connection.id()] = clock_.Now() + kRecheckInterval;
}

NameServerGuard::Refusal NameServerGuard::Refuse(const remoting::Request& request,
                                                 std::string_view logged, std::string_view remark) {
  log_.Note(wire::RequestCodeName(request.code()), request.connection()->peer().ip, logged);
  if (config_.access.log_only) return std::nullopt;
  return request.Refuse(wire::ResponseCode::kNoPermission, std::string(remark));
}

NameServerGuard::Refusal NameServerGuard::RefusalOf(Rule rule, const remoting::Request& request) {
  if (!config_.access.authentication_enabled ||
      (rule == Rule::kLookup && !config_.route_authentication_enabled)) {
    return std::nullopt;
  }
  if (IsOfSuperUser(request.command())) {
    NoteAuthenticated(*request.connection());
    return std::nullopt;
  }
  const std::string_view name = UserOf(request.command());
  if (rule == Rule::kLookup) {
    if (name.empty()) return Refuse(request, access::kUnsignedRemark, access::kUnsignedRemark);
    if (BytesIn(request.command()) <= kLargestLookup) return std::nullopt;
    return request.Refuse(wire::ResponseCode::kSystemError, "this request is too large");
  }
  const bool is_known =
      std::ranges::any_of(super_users_, [&](const auto& user) { return user.first == name; });
  const std::string why = name.empty()
                              ? std::string(access::kUnsignedRemark)
                              : fmt::format("User:{} {}", name,
                                            is_known ? "has signed with a wrong secret key"
                                                     : "is not in this NameServer's configuration");
  return Refuse(request, why,
                "this request needs the signature of a user in the NameServer's configuration");
}

bool NameServerGuard::NeedsBroker(const remoting::Request& request) const {
  if (!config_.route_authentication_enabled || UserOf(request.command()).empty()) return false;
  const auto checked = checked_until_.find(request.connection()->id());
  return checked == checked_until_.end() || clock_.Now() >= checked->second;
}

// Those that have the request's topic, or else all. Masters come first.
std::vector<BrokerAddress> NameServerGuard::BrokersToAsk(
    const wire::RemotingCommand& request) const {
  std::vector<wire::BrokerData> groups;
  if (auto route = routes_.FindRoute(request.ext_fields.Find("topic").value_or(""))) {
    groups = std::move(route->broker_datas);
  } else {
    for (const auto& [name, group] : routes_.Clusters().broker_addr_table) groups.push_back(group);
  }
  std::vector<BrokerAddress> brokers;
  for (const bool masters : {true, false}) {
    for (const wire::BrokerData& group : groups) {
      for (const auto& [id, address] : group.broker_addrs) {
        if ((id == wire::kMasterId) == masters) brokers.push_back({group.cluster, address});
      }
    }
  }
  return brokers;
}

NameServerGuard::Refusal NameServerGuard::CheckAtBroker(Context& ctx,
                                                        const remoting::Request& request) {
  remoting::Connection& connection = *request.connection();
  access::Question question = access::QuestionAbout(request.command(), connection.peer().ip);
  question.level = static_cast<int32_t>(access::Level::kAuthentication);
  std::set<std::string> refusing_clusters;  // Each cluster has users of its own.
  std::string reason;
  int asked = 0;
  for (const BrokerAddress& broker : BrokersToAsk(request.command())) {
    if (refusing_clusters.contains(broker.cluster)) continue;
    if (++asked > kMostBrokersAsked) break;
    Context timed = ctx.WithTimeout(kBrokerCheckTimeout);
    const auto answer = client_.Call(timed, broker.address, access::MakeQuestionRequest(question));
    if (!answer.has_value() || answer->response_code() != wire::ResponseCode::kSuccess) continue;
    const auto verdict = wire::FromJson<access::Verdict>(answer->body);
    if (!verdict.has_value()) continue;
    if (verdict->allowed) {
      NoteAuthenticated(connection);
      return std::nullopt;
    }
    refusing_clusters.insert(broker.cluster);
    reason = verdict->reason;
  }
  if (!refusing_clusters.empty()) {
    checked_until_.erase(connection.id());
    return Refuse(request, fmt::format("User:{}: {}", question.user, reason), reason);
  }
  // A client needs its routes most while brokers fail.
  if (checked_until_.contains(connection.id()) || config_.access.log_only) return std::nullopt;
  return request.Refuse(wire::ResponseCode::kSystemError,
                        "no broker has answered whether this user exists "
                        "(routeAuthenticationEnabled)");
}

}  // namespace rmq::namesrv
