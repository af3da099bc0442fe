#include "controller/controller_guard.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "access/delegation.h"
#include "access/server_signature.h"
#include "base/assert.h"

namespace rmq::controller {
namespace {

constexpr milliseconds kOperatorCheckTimeout{2500};  // Apache's mqadmin waits 3 s.
constexpr int kMostBrokersAsked = 8;

// What a user of the brokers needs for a request.
enum class Right : uint8_t { kInnerUser, kAnyUser, kGetCluster, kUpdateCluster };

Right RightFor(wire::RequestCode code) {
  using enum wire::RequestCode;
  // These tell no more than a route does.
  if (code == kControllerGetMetadataInfo || code == kControllerGetSyncStateData) {
    return Right::kAnyUser;
  }
  if (code == kGetControllerConfig || code == kListChanges) return Right::kGetCluster;
  const bool is_change =
      code == kControllerElectMaster || code == kCleanBrokerData || code == kUpdateControllerConfig;
  return is_change ? Right::kUpdateCluster : Right::kInnerUser;
}

// Null if the request is not about one replica group that the controller knows.
std::shared_ptr<Group> GroupNamedBy(const remoting::Request& request, GroupTable& groups) {
  if (request.code() != wire::RequestCode::kControllerElectMaster &&
      request.code() != wire::RequestCode::kCleanBrokerData) {
    return nullptr;
  }
  return groups.Find(std::string(request.command().ext_fields.Find("brokerName").value_or("")));
}

// A broker that can be asked about a user.
struct Referee {
  // How up to date its users are. A new store knows only the initial password of the first user.
  enum class Standing : uint8_t { kMaster, kInSync, kOther };
  Standing standing = Standing::kOther;
  bool is_of_other_group = true;
  wire::BrokerData broker;
};

// The living brokers, the most reliable first. With `named`, only those of its cluster.
std::vector<Referee> ListReferees(GroupTable& groups, const Group* named) {
  std::vector<Referee> referees;
  for (const auto& [name, group] : groups.All()) {
    const StoredGroup& stored = group->stored();
    if (named != nullptr && named->stored().cluster != stored.cluster) continue;
    const raft::Ids in_sync = stored.witness.in_sync.value_or(raft::InSyncSet()).members;
    const LiveMember* leader = group->Leader();
    const std::string leader_id = leader != nullptr ? leader->info.id : std::string();
    for (const auto& [id, member] : group->alive().by_id()) {
      Referee& referee = referees.emplace_back();
      if (in_sync.contains(id)) referee.standing = Referee::Standing::kInSync;
      if (id == leader_id) referee.standing = Referee::Standing::kMaster;
      referee.is_of_other_group = group.get() != named;
      referee.broker.cluster = stored.cluster;
      referee.broker.broker_addrs[member.info.broker_id] = member.info.address;
    }
  }
  std::ranges::stable_sort(referees, {}, [](const Referee& one) {
    return std::tuple(one.standing, one.is_of_other_group);
  });
  return referees;
}

access::Question QuestionFor(const remoting::Request& request, const std::string& cluster) {
  access::Question question =
      access::QuestionAbout(request.command(), request.connection()->peer().ip);
  question.even_without_master = true;
  question.level = static_cast<int32_t>(access::Level::kAuthentication);
  const Right right = RightFor(request.code());
  if (right == Right::kAnyUser) return question;
  question.level = static_cast<int32_t>(access::Level::kAuthorization);
  question.Add(access::ResourceType::kCluster, cluster,
               right == Right::kGetCluster ? access::kGet : access::kUpdate);
  return question;
}

}  // namespace

ControllerGuard::ControllerGuard(runtime::Runtime& runtime, const config::PortConfig& config,
                                 GroupTable& groups)
    : config_(config),
      groups_(groups),
      inner_user_(config.access),
      log_(runtime, "controller", config.access.log_only),
      proof_of_all_{.options = config.access,
                    .random = runtime.random(),
                    .applies_to = [](const std::string&) { return true; }},
      client_(runtime, nullptr) {
  client_.SignWith(access::ServerSignerFor(config.access.inner_user));
}

bool ControllerGuard::PassesWithoutBrokers(const remoting::Request& request) {
  if (!config_.access.authentication_enabled) return true;
  if (inner_user_.HasSigned(request.command())) {
    request.connection()->SetStranger(false);
    return true;
  }
  return RightFor(request.code()) == Right::kAnyUser && !config_.route_authentication_enabled;
}

ControllerGuard::Refusal ControllerGuard::Refuse(const remoting::Request& request,
                                                 std::string_view logged, std::string_view remark) {
  log_.Note(wire::RequestCodeName(request.code()), request.connection()->peer().ip, logged);
  if (config_.access.log_only) return std::nullopt;
  return request.Refuse(wire::ResponseCode::kNoPermission, std::string(remark));
}

ControllerGuard::Refusal ControllerGuard::RefusalOf(const remoting::Request& request) {
  if (PassesWithoutBrokers(request)) return std::nullopt;
  const std::string_view user = request.command().ext_fields.Find(access::kUserField).value_or("");
  if (user.empty()) return Refuse(request, access::kUnsignedRemark, access::kUnsignedRemark);
  if (RightFor(request.code()) != Right::kInnerUser) {
    if (config_.access.log_only || remoting::MayWaitForBrokers(request.command()))
      return std::nullopt;
    return request.Refuse(wire::ResponseCode::kSystemError, "this request is too large");
  }
  const std::string_view why = user == config_.access.inner_user.name
                                   ? "has signed with a wrong secret key"
                                   : "is not this controller's inner user";
  return Refuse(request, fmt::format("User:{} {}", user, why),
                "this request needs the signature of the controller's inner user "
                "(innerClientAuthenticationCredentials)");
}

ControllerGuard::Refusal ControllerGuard::CheckOperator(Context& ctx,
                                                        const remoting::Request& request) {
  RMQ_ASSERT(RightFor(request.code()) != Right::kInnerUser);
  const std::string_view user = request.command().ext_fields.Find(access::kUserField).value_or("");
  if (PassesWithoutBrokers(request)) return std::nullopt;
  if (user.empty()) {
    RMQ_ASSERT(config_.access.log_only);  // RefusalOf has logged it.
    return std::nullopt;
  }
  Context timed = ctx.WithTimeout(kOperatorCheckTimeout);
  std::set<std::string> refusing_clusters;  // Each cluster has users of its own.
  std::string reason;
  bool is_unanswered = false;
  int asked = 0;
  for (const Referee& referee : ListReferees(groups_, GroupNamedBy(request, groups_).get())) {
    const std::string& cluster = referee.broker.cluster;
    if (refusing_clusters.contains(cluster)) continue;
    if (++asked > kMostBrokersAsked) break;
    const auto [kind, verdict] = remoting::AskBroker(timed, client_, referee.broker,
                                                     QuestionFor(request, cluster), proof_of_all_);
    is_unanswered = is_unanswered || kind == remoting::BrokerOpinion::Kind::kSilent;
    if (kind != remoting::BrokerOpinion::Kind::kClosed) continue;
    if (verdict.allowed) {
      request.connection()->SetStranger(false);
      return std::nullopt;
    }
    reason = verdict.reason;
    // Without a catalog, each replica group has its own users.
    const bool is_own_master =
        referee.standing == Referee::Standing::kMaster && !referee.is_of_other_group;
    if (is_own_master || !verdict.unknown_user) refusing_clusters.insert(cluster);
  }
  if (reason.empty() && is_unanswered && !config_.access.log_only) {
    return request.Refuse(
        wire::ResponseCode::kSystemError,
        "the brokers have not responded whether this user may do that, or not with a proof of the "
        "inner secret. Until they do, sign as the inner user");
  }
  if (reason.empty()) {
    reason =
        "no broker with access control sends heartbeats to this controller, so it can't check this "
        "user. Start a broker of that cluster in controller mode, or sign as the inner user";
  }
  return Refuse(request, fmt::format("User:{}: {}", user, reason), reason);
}

}  // namespace rmq::controller
