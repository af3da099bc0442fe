#include "namesrv/name_server_guard.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "access/delegation.h"
#include "access/response_proof.h"

namespace rmq::namesrv {
namespace {

using remoting::BrokerOpinion;

constexpr minutes kRecheckInterval{1};
constexpr seconds kFirstUserInterval{5};
// Leaves time for the request's own check.
constexpr milliseconds kFirstUserTimeout{1500};
constexpr int kMostBrokersAsked = 4;

std::string_view FieldOf(const wire::RemotingCommand& request, std::string_view name) {
  return request.ext_fields.Find(name).value_or("");
}

std::string_view UserOf(const wire::RemotingCommand& request) {
  return FieldOf(request, access::kUserField);
}

// A need on the cluster has no name: each broker is asked about its own cluster.
access::Need NeedOf(Rule rule, const wire::RemotingCommand& request) {
  using enum access::ResourceType;
  if (rule == Rule::kDeleteTopic) return {kTopic, FieldOf(request, "topic"), access::kDelete};
  if ((rule == Rule::kPutKey || rule == Rule::kDeleteKey) &&
      FieldOf(request, "namespace") == kOrderTopics) {
    return {kTopic, FieldOf(request, "key"),
            rule == Rule::kPutKey ? access::kCreate : access::kDelete};
  }
  return {kCluster, {}, rule == Rule::kGetCluster ? access::kGet : access::kUpdate};
}

// The broker's own keys decide about a topic, so a topic is deleted at both servers or at neither.
access::Question WithNeed(access::Question question, const access::Need& need,
                          const wire::BrokerData& broker) {
  const bool is_topic = need.type == access::ResourceType::kTopic;
  question.level =
      static_cast<int32_t>(is_topic ? access::Level::kOpen : access::Level::kAuthorization);
  question.Add(need.type, is_topic ? need.name : std::string_view(broker.cluster), need.actions);
  return question;
}

}  // namespace

NameServerGuard::NameServerGuard(runtime::Runtime& runtime, const NameServerConfig& config,
                                 const RouteTable& routes, remoting::Client& client)
    : runtime_(runtime),
      config_(config),
      routes_(routes),
      client_(client),
      inner_user_(config.access),
      log_(runtime, "namesrv", config.access.log_only) {
  const access::Options& options = config.access;
  if (!options.first_user.empty() && options.first_user.name != options.inner_user.name)
    first_key_.emplace(options.first_user.secret);
}

// --- the users of the configuration ---

bool NameServerGuard::IsOfFirstUser(const wire::RemotingCommand& request) {
  return first_key_.has_value() && first_key_->HasSigned(request) &&
         UserOf(request) == config_.access.first_user.name;
}

void NameServerGuard::Start(runtime::Gate& gate) {
  if (!config_.access.authentication_enabled || !first_key_.has_value()) return;
  runtime_.executor().Spawn(gate, "check the first user", [this](Context& ctx) {
    while (ctx.SleepFor(kFirstUserInterval).has_value()) CheckFirstUser(ctx);
  });
}

// ACCESS-32.
void NameServerGuard::CheckFirstUser(Context& ctx) {
  if (!first_key_.has_value()) return;
  const std::string text = "the first user of a NameServer";
  const access::Question question{.signature = first_key_->SignText(text),
                                  .signed_text = text,
                                  .user = config_.access.first_user.name};
  const access::Need need{access::ResourceType::kCluster, {}, access::kUpdate};
  for (const wire::BrokerData& broker : Brokers({})) {
    const auto [kind, verdict] = Ask(ctx, broker, WithNeed(question, need, broker));
    if (kind != BrokerOpinion::Kind::kClosed) continue;
    if (verdict.allowed || verdict.unknown_user) {
      refusing_first_user_.erase(broker.broker_name);
    } else if (refusing_first_user_.insert(broker.broker_name).second) {
      RMQ_LOG(runtime_.log(), kWarn, "namesrv",
              "{} rejects the user in initAuthenticationUser, so this NameServer no "
              "longer accepts it: {}. Remove that key, or the user is accepted again after each "
              "restart until a broker rejects it",
              broker.broker_name, verdict.reason);
    }
  }
}

// --- on arrival ---

void NameServerGuard::NoteAuthenticated(remoting::Connection& connection) {
  connection.SetStranger(false);
  if (connection.closed()) return;
  checked_until_[connection.id()] = runtime_.clock().Now() + kRecheckInterval;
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
  const wire::RemotingCommand& command = request.command();
  const bool is_first = IsOfFirstUser(command);
  if (inner_user_.HasSigned(command) || (is_first && refusing_first_user_.empty())) {
    NoteAuthenticated(*request.connection());
    return std::nullopt;
  }
  const std::string_view name = UserOf(command);
  if (name.empty()) return Refuse(request, access::kUnsignedRemark, access::kUnsignedRemark);
  if (rule != Rule::kServer) {
    if (remoting::MayWaitForBrokers(command) || config_.access.log_only) return std::nullopt;
    return request.Refuse(wire::ResponseCode::kSystemError, "this request is too large");
  }
  const bool is_known =
      name == config_.access.inner_user.name || name == config_.access.first_user.name;
  const std::string_view why = is_first   ? "has a password that a broker refuses"
                               : is_known ? "has signed with a wrong secret key"
                                          : "is not in this NameServer's configuration";
  return Refuse(request, fmt::format("User:{} {}", name, why),
                "this request needs the signature of a user in the NameServer's configuration");
}

bool NameServerGuard::NeedsBrokers(Rule rule, const remoting::Request& request) {
  if (!config_.access.authentication_enabled || rule == Rule::kServer ||
      (rule == Rule::kLookup && !config_.route_authentication_enabled) ||
      UserOf(request.command()).empty()) {
    return false;
  }
  if (rule != Rule::kLookup) return !inner_user_.HasSigned(request.command());
  const auto checked = checked_until_.find(request.connection()->id());
  return checked == checked_until_.end() || runtime_.clock().Now() >= checked->second;
}

// --- at the brokers ---

// Our brokers ask for a proof with each registration. Apache's never do, and can't give one.
bool NameServerGuard::SenderProvesResponses(const wire::RemotingCommand& registration) {
  return config_.access.authentication_enabled && access::AsksForProof(registration) &&
         inner_user_.HasSigned(registration);
}

BrokerOpinion NameServerGuard::Ask(Context& ctx, const wire::BrokerData& broker,
                                   const access::Question& question) {
  const auto proves = [&](const std::string& address) {
    return routes_.ProvesResponses({.cluster = broker.cluster, .address = address});
  };
  return remoting::AskBroker(
      ctx, client_, broker, question,
      {.options = config_.access, .random = runtime_.random(), .applies_to = proves});
}

// All, beginning with those named in `first`.
std::vector<wire::BrokerData> NameServerGuard::Brokers(const std::set<std::string>& first) const {
  std::vector<wire::BrokerData> brokers;
  wire::ClusterInfo clusters = routes_.Clusters();
  for (auto& [name, broker] : clusters.broker_addr_table) brokers.push_back(std::move(broker));
  std::ranges::stable_partition(
      brokers, [&](const wire::BrokerData& broker) { return first.contains(broker.broker_name); });
  return brokers;
}

// An empty `cluster` stands for all.
std::set<std::string> NameServerGuard::BrokersWith(std::string_view topic,
                                                   std::string_view cluster) const {
  std::set<std::string> names;
  const auto route = routes_.FindRoute(topic);
  if (!route.has_value()) return names;
  for (const wire::BrokerData& broker : route->broker_datas) {
    if (cluster.empty() || broker.cluster == cluster) names.insert(broker.broker_name);
  }
  return names;
}

NameServerGuard::Refusal NameServerGuard::CheckAtBrokers(Context& ctx, Rule rule,
                                                         const remoting::Request& request) {
  return rule == Rule::kLookup ? CheckLookup(ctx, request) : CheckOperator(ctx, rule, request);
}

// ACCESS-21.
NameServerGuard::Refusal NameServerGuard::CheckLookup(Context& ctx,
                                                      const remoting::Request& request) {
  using enum BrokerOpinion::Kind;
  remoting::Connection& connection = *request.connection();
  access::Question question = access::QuestionAbout(request.command(), connection.peer().ip);
  question.level = static_cast<int32_t>(access::Level::kAuthentication);
  std::set<std::string> refusing_clusters;  // Each cluster has users of its own.
  std::string reason;
  bool is_of_open_broker = false;
  int not_open = 0;  // of the brokers that were asked: closed or silent
  for (const wire::BrokerData& broker :
       Brokers(BrokersWith(FieldOf(request.command(), "topic"), {}))) {
    if (refusing_clusters.contains(broker.cluster)) continue;
    const auto [kind, verdict] = Ask(ctx, broker, question);
    if (kind == kClosed && verdict.allowed) {
      NoteAuthenticated(connection);
      return std::nullopt;
    }
    is_of_open_broker |= verdict.allowed;
    if (!verdict.allowed && !verdict.reason.empty()) reason = verdict.reason;
    if (kind == kClosed) refusing_clusters.insert(broker.cluster);
    if ((kind == kClosed || kind == kSilent) && ++not_open == kMostBrokersAsked) break;
  }
  if (is_of_open_broker && not_open == 0) {
    NoteAuthenticated(connection);
    return std::nullopt;
  }
  if (!refusing_clusters.empty() || (!reason.empty() && !is_of_open_broker)) {
    checked_until_.erase(connection.id());
    return Refuse(request, fmt::format("User:{}: {}", question.user, reason), reason);
  }
  // A client needs its routes most while brokers fail.
  if (checked_until_.contains(connection.id()) || config_.access.log_only) return std::nullopt;
  return request.Refuse(
      wire::ResponseCode::kSystemError,
      "no broker has reported whether this user exists (routeAuthenticationEnabled)");
}

// ACCESS-31.
NameServerGuard::Refusal NameServerGuard::CheckOperator(Context& ctx, Rule rule,
                                                        const remoting::Request& request) {
  const wire::RemotingCommand& command = request.command();
  const access::Need need = NeedOf(rule, command);
  std::set<std::string> affected = {std::string(FieldOf(command, "brokerName"))};
  if (need.type == access::ResourceType::kTopic) {
    affected = BrokersWith(need.name, rule == Rule::kDeleteTopic ? FieldOf(command, "clusterName")
                                                                 : std::string_view());
  }
  if (IsOfFirstUser(command)) {
    Context brief = ctx.WithTimeout(kFirstUserTimeout);
    CheckFirstUser(brief);
    if (refusing_first_user_.empty()) {
      NoteAuthenticated(*request.connection());
      return std::nullopt;
    }
    affected.insert(refusing_first_user_.begin(), refusing_first_user_.end());
  }

  access::Question question = access::QuestionAbout(command, request.connection()->peer().ip);
  std::set<std::string> affected_clusters;
  // A vanished group can't be asked, and the users of another cluster have no say in it.
  if (request.code() == wire::kForgetBrokerGroup) {
    affected_clusters.emplace(FieldOf(command, "clusterName"));
  }
  bool is_allowed = false;
  bool is_unanswered = false;
  std::string reason;
  for (const wire::BrokerData& broker : Brokers(affected)) {
    const bool is_affected = affected.contains(broker.broker_name);
    if (is_affected) affected_clusters.insert(broker.cluster);
    if (is_allowed && !is_affected) break;
    if (!affected_clusters.empty() && !affected_clusters.contains(broker.cluster)) continue;
    const auto [kind, verdict] = Ask(ctx, broker, WithNeed(question, need, broker));
    is_unanswered |= kind == BrokerOpinion::Kind::kSilent;
    if (kind != BrokerOpinion::Kind::kClosed) continue;
    is_allowed = verdict.allowed;
    reason = verdict.reason;
    if (is_affected && !is_allowed) break;
  }
  // At the deadline an affected broker may not have been asked.
  if (is_allowed && ctx.Check().has_value()) {
    NoteAuthenticated(*request.connection());
    return std::nullopt;
  }
  if (is_unanswered && (is_allowed || reason.empty()) && !config_.access.log_only) {
    return request.Refuse(wire::ResponseCode::kSystemError,
                          "the brokers have not reported whether this user may do that");
  }
  if (reason.empty()) {
    reason =
        "no broker with access control can check this user: sign as the NameServer's inner user";
  }
  return Refuse(request, fmt::format("User:{}: {}", question.user, reason), reason);
}

}  // namespace rmq::namesrv
