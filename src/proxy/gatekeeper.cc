#include "proxy/gatekeeper.h"

#include <algorithm>
#include <utility>

#include "access/refusal_log.h"
#include "wire/json_bean.h"

namespace rmq::proxy {
namespace {

access::GrpcAuthorization AuthorizationOf(const http2::Call& call) {
  return access::ParseGrpcAuthorization(call.Header(kAuthorizationHeader))
      .value_or(access::GrpcAuthorization());
}

}  // namespace

std::string UserOf(const http2::Call& call) {
  return std::string(AuthorizationOf(call).user);
}

Result<void> CheckAccessKeys(const ProxyConfig& config) {
  if (config.authorization_enabled && !config.authentication_enabled) {
    return Fail(ErrorCode::kInvalidArgument, "authorizationEnabled needs authenticationEnabled");
  }
  if ((config.authentication_enabled || config.route_authentication_enabled) &&
      config.inner_user.empty()) {
    const std::string key =
        config.authentication_enabled ? "authenticationEnabled" : "routeAuthenticationEnabled";
    return Fail(ErrorCode::kInvalidArgument,
                key + " needs innerClientAuthenticationCredentials: a Super user of the brokers");
  }
  return {};
}

Gatekeeper::Gatekeeper(const ProxyConfig& config, Brokers& brokers)
    : config_(config),
      brokers_(brokers),
      level_(access::LevelOf(config.authentication_enabled, config.authorization_enabled)) {
  if (!config.inner_user.empty()) key_.emplace(config.inner_user.secret);
}

Outcome<std::string> Gatekeeper::ChooseBroker(Context& ctx) {
  const Result<client::RoutePtr> route = brokers_.routes().Get(ctx, config_.cluster);
  if (!route.has_value() || (*route)->brokers().empty()) {
    return Refuse(v2::INTERNAL_SERVER_ERROR,
                  "no broker of the cluster " + config_.cluster +
                      " is known, so no user can be checked; see rocketMQClusterName");
  }
  const auto& all = (*route)->brokers();
  const auto well =
      std::ranges::find_if(all, [&](const auto& one) { return !brokers_.IsFailing(one.first); });
  return (well == all.end() ? all.begin() : well)->first;
}

Outcome<void> Gatekeeper::Check(Context& ctx, const http2::Call& call, access::Question question) {
  const access::GrpcAuthorization authorization = AuthorizationOf(call);
  question.level = static_cast<int32_t>(level_);
  question.signature = access::Printable(authorization.signature);
  question.signed_text = ValidUtf8(call.Header(kDateTimeHeader));
  question.source = call.peer().ip.ToString();
  question.user = ValidUtf8(authorization.user);
  return Ask(ctx, question);
}

Outcome<void> Gatekeeper::CheckSignature(Context& ctx, const wire::RemotingCommand& request,
                                         const IpAddress& source) {
  access::Question question = access::QuestionAbout(request, source);
  question.level = static_cast<int32_t>(access::Level::kAuthentication);
  return Ask(ctx, question);
}

Outcome<void> Gatekeeper::Ask(Context& ctx, const access::Question& question) {
  Result<wire::RemotingCommand> answer;
  std::string next;
  RMQ_TRY(next, ChooseBroker(ctx));
  // Each broker of the cluster has the users, so one that fails is left for another.
  for (std::string broker; broker != next && ctx.Check().has_value();) {
    broker = next;
    const auto has_no_other = [&] {
      const client::RoutePtr route = brokers_.routes().Find(config_.cluster);
      return route == nullptr || std::ranges::all_of(route->brokers(), [&](const auto& one) {
               return brokers_.IsFailing(one.first);
             });
    };
    answer = brokers_.Call(ctx, {.broker = broker,
                                 .topic = config_.cluster,
                                 .command = access::MakeQuestionRequest(question),
                                 .deadline = ctx.deadline(),
                                 .try_again = has_no_other});
    if (IsPassingFailure(answer)) {
      RMQ_TRY(next, ChooseBroker(ctx));
    }
  }
  if (answer.has_value() && answer->response_code() == wire::ResponseCode::kNoPermission) {
    return Refuse(
        v2::INTERNAL_SERVER_ERROR,
        "the broker refuses the proxy's innerClientAuthenticationCredentials: " + answer->remark);
  }
  RMQ_TRY(const wire::RemotingCommand accepted, Accepted(std::move(answer)));
  const auto verdict = wire::FromJson<access::Verdict>(accepted.body);
  if (!verdict.has_value())
    return Refuse(v2::INTERNAL_SERVER_ERROR, "the broker can't check users for a proxy");
  if (!verdict->allowed) return Refuse(v2::UNAUTHORIZED, verdict->reason);
  return {};
}

void Gatekeeper::MarkRelayed(const IpAddress& source, wire::RemotingCommand& request) {
  if (!key_.has_value()) return;
  access::Proxied proxied{.source = source, .level = level_, .proxy_user = config_.inner_user.name};
  proxied.signature = key_->SignText(proxied.SignedText());
  request.ext_fields.Set(access::kProxiedField, proxied.ToString());
}

wire::RemotingCommand Gatekeeper::OnBehalfOf(const http2::Call& call,
                                             wire::RemotingCommand request) {
  if (!key_.has_value()) return request;
  request.ext_fields.Set(access::kOnBehalfOfField, UserOf(call));
  MarkRelayed(call.peer().ip, request);
  return request;
}

}  // namespace rmq::proxy
