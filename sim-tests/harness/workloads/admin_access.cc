// The Administrator's actions that make requests as other users. SWARM-22, ORACLE-67.

#include <fmt/ranges.h>

#include "access/policy.h"
#include "access/signature.h"
#include "base/text.h"
#include "harness/cluster/users.h"
#include "harness/retry.h"
#include "harness/workloads/administrator.h"
#include "wire/access_bodies.h"

namespace rmq::simtest {

// What docs/security.md and spec/access.md demand for some requests.
struct Permission {
  // Such as "Sub|Get Topic:a". A need that begins with '!' is met unless a Deny says otherwise.
  std::vector<std::string> needs;
  std::vector<wire::RequestCode> codes;
  std::string topic = "guarded";
  bool may_be_granted = true;  // False: no policy suffices, or the request would do harm.
};

namespace {

constexpr const char* kSubOnGroup = "Sub Group:guards";
constexpr const char* kGetOnCluster = "Get Cluster:sim";
constexpr const char* kUpdateOnCluster = "Update Cluster:sim";

// clang-format off
struct Permissions {
  using enum wire::RequestCode;
  static inline const std::vector<Permission> kAtBrokers = {
    {{"Pub Topic:guarded"}, {kSendMessage, kSendMessageV2, kSendBatchMessage, kSendReplyMessage, kRecallMessage}},
    {{kSubOnGroup, "Sub Topic:guarded"}, {kPullMessage, kLitePullMessage, kPopMessage, kPeekMessage, kPopLiteMessage}},
    {{kSubOnGroup, "Sub Topic:guarded"}, {kAckMessage, kBatchAckMessage, kChangeMessageInvisibleTime, kNotification}},
    {{kSubOnGroup, "Sub Topic:guarded"}, {kHeartBeat, kLockBatchMq, kUnlockBatchMq, kQueryAssignment, kLiteSubscriptionCtl}},
    {{"Sub|Get Topic:guarded"}, {kQueryMessage, kGetMaxOffset, kGetMinOffset, kSearchOffsetByTimestamp}},
    {{"Sub|Get Group:guards"}, {kGetConsumerListByGroup, kGetSubscriptionGroupConfig}},
    {{"Sub|Get Group:guards", "Sub|Get Topic:guarded"}, {kQueryConsumerOffset, kPollingInfo}},
    {{"Sub|Update Group:guards", "Sub|Update Topic:guarded"}, {kUpdateConsumerOffset}},
    {{"Update Group:guards", "Update Topic:guarded"}, {kInvokeBrokerToResetOffset, kSetMessageRequestMode, kUpdateAndGetGroupForbidden}},
    {{"Update Group:guards", "Update Topic:guarded", "Get Group:others"}, {kCloneGroupOffset}},
    {{"Get Group:guards", "Get Topic:guarded", "Get Topic:listed"}, {kGetConsumeStats}},
    {{"Get Topic:guarded"}, {kGetTopicStatsInfo, kQueryTopicConsumeByWho, kQueryConsumeQueue, kGetParentTopicInfo}},
    {{"Get Group:guards"}, {kGetConsumerConnectionList, kGetConsumerRunningInfo, kQueryTopicsByConsumer, kGetLiteGroupInfo}},
    {{"Create Topic:guarded"}, {kUpdateAndCreateTopic, kUpdateAndCreateTopicList, kCheckTopicList}},
    {{"Delete Topic:guarded"}, {kDeleteTopicInBroker, kDeleteTopicInBrokerList, kPurgeTopic}},
    {{"Create Group:guards"}, {kUpdateAndCreateSubscriptionGroup}},
    {{"Create Group:guards", "Sub|Get|Create Topic:guarded"}, {kUpdateAndCreateSubscriptionGroupList}},
    {{"Delete Group:guards"}, {kDeleteSubscriptionGroup, kDeleteSubscriptionGroupList}},
    {{"Get|List Topic:*"}, {kGetAllTopicConfig, kGetSystemTopicListFromBroker}},
    {{"Get|List Group:*"}, {kGetAllSubscriptionGroupConfig}},
    {{kGetOnCluster}, {kGetBrokerConfig, kGetAllConsumerOffset, kGetAllProducerInfo, kAuthGetUser, kAuthListUser, kListChanges, kGetSiteStatus}},
    {{kUpdateOnCluster}, {kUpdateBrokerConfig, kSwitchSite, kTakeOverSite}},
    {{"Update|Delete Cluster:sim"}, {kUpdateDrain, kCleanUnusedTopic, kDeleteExpiredCommitLog}, "guarded", false},
    {{}, {kAuthCreateUser, kAuthUpdateUser, kAuthDeleteUser, kAuthUpdateAcl, kAuthDeleteAcl, kManageCatalog, kAdoptMessages, kListMovableMessages}, "guarded", false},
    // Topics with copies of messages, and those that any user may send to.
    {{}, {kSendMessage, kSendMessageV2}, "rmq_sys_wheel_timer", false},
    {{"!Pub Topic:RMQ_SYS_TRACE_TOPIC"}, {kSendMessageV2}, "RMQ_SYS_TRACE_TOPIC"},
    {{"!Pub Topic:sim_REPLY_TOPIC"}, {kSendReplyMessage, kSendReplyMessageV2}, "sim_REPLY_TOPIC"},
    {{"Pub|Sub Group:guards"}, {kSendMessage}, "%RETRY%guards"},
    {{kSubOnGroup, "!Sub Topic:%RETRY%guards"}, {kPullMessage}, "%RETRY%guards"},
    {{kSubOnGroup}, {kPullMessage, kAckMessage, kHeartBeat}, "%RETRY%guards_guarded"},
    {{kSubOnGroup, "Sub Group:others"}, {kPullMessage, kPopMessage}, "%RETRY%others+guarded"},
    {{kSubOnGroup, "Sub Topic:%DLQ%guards"}, {kPullMessage}, "%DLQ%guards"},
    {{kSubOnGroup, "Sub Topic:*"}, {kPullMessage}, "%DLQ%guards"},
    {{kSubOnGroup, "Sub Topic:*", "!Sub Topic:another"}, {kPullMessage}, "%DLQ%others"},
    {{kSubOnGroup, "Sub Topic:RMQ_SYS_TRACE_TOPIC"}, {kPullMessage}, "RMQ_SYS_TRACE_TOPIC"},
    {{kSubOnGroup, "Sub Topic:*", "!Sub Topic:another"}, {kPullMessage, kPeekMessage}, "SCHEDULE_TOPIC_XXXX"},
    {{kSubOnGroup, "Sub Topic:guarded"}, {kPullMessage}, "%LMQ%$guarded$a"},
  };
  // The first row has the lookups. An empty topic stands for one that all brokers have.
  static inline const std::vector<Permission> kAtNameServers = {
    {{}, {kGetRouteInfoByTopic, kGetBrokerClusterInfo, kGetKvConfig}, ""},
    {{kGetOnCluster}, {kGetNamesrvConfig, kListChanges}},
    {{kUpdateOnCluster}, {kUpdateNamesrvConfig, kWipeWritePermOfBroker, kAddWritePermOfBroker, kCleanBrokerData}},
    {{"Delete Topic:guarded"}, {kDeleteTopicInNamesrv, kDeleteKvConfig}},
    {{"Create Topic:*"}, {kPutKvConfig}, ""},
    {{}, {kRegisterBroker, kUnregisterBroker, kBrokerHeartbeat}, "guarded", false},
  };
  static inline const std::vector<Permission> kAtControllers = {
    {{}, {kControllerGetMetadataInfo, kControllerGetSyncStateData}},
    {{kGetOnCluster}, {kGetControllerConfig, kListChanges}},
    {{kUpdateOnCluster}, {kControllerElectMaster, kCleanBrokerData, kUpdateControllerConfig}},
  };
};
// clang-format on

// It names `topic` and the consumer group "guards". It lacks other fields, so it changes nothing.
wire::RemotingCommand GuardedRequest(wire::RequestCode code, const std::string& topic) {
  using enum wire::RequestCode;
  wire::RemotingCommand request = wire::MakeRequest(code);
  for (const char* field : {"topic", "b", "key"}) request.ext_fields.Set(field, topic);
  for (const char* field : {"consumerGroup", "group", "groupName", "destGroup"})
    request.ext_fields.Set(field, "guards");
  request.ext_fields.Set("srcGroup", "others");
  request.ext_fields.Set("topicList", "guarded;listed");
  request.ext_fields.Set("namespace", "ORDER_TOPIC_CONFIG");
  request.ext_fields.Set("clusterName", "sim");
  if (code == kUpdateBrokerConfig || code == kUpdateNamesrvConfig ||
      code == kUpdateControllerConfig)
    return request;
  request.body = Bytes::Copy(fmt::format(
      R"({{"topic":"{0}","consumerGroup":"guards","groupName":"guards","retryQueueNums":-1,)"
      R"("consumerDataSet":[{{"groupName":"guards","subscriptionDataSet":[{{"topic":"{0}"}}]}}],)"
      R"("mqSet":[{{"topic":"{0}"}}],"acks":[{{"c":"guards","t":"{0}"}}],"topicList":["{0}"],)"
      R"("topicConfigList":[{{"topicName":"{0}","perm":-1}}],"groupNameList":["guards"],)"
      R"("subscriptionSet":[{{"group":"guards","topic":"{0}"}}],"groupConfigList":[{{)"
      R"("groupName":"guards","retryQueueNums":-1,"attributes":{{"+lite.bind.topic":"{0}"}}}}]}})",
      topic));
  return request;
}

bool IsNoPermission(const wire::RemotingCommand& response) {
  return response.response_code() == wire::ResponseCode::kNoPermission;
}

wire::PolicyEntryInfo EntryForNeed(std::string_view need) {
  wire::PolicyEntryInfo entry{.decision = need.starts_with('!') ? "Deny" : "Allow"};
  if (need.starts_with('!')) need.remove_prefix(1);
  for (std::string_view words = TakePart(need, ' '); !words.empty();)
    entry.actions.emplace_back(TakePart(words, '|'));
  entry.resource = need;
  return entry;
}

}  // namespace

Result<wire::RemotingCommand> Administrator::CallAs(const access::Credentials& user,
                                                    const std::string& address,
                                                    wire::RemotingCommand request) {
  if (!user.empty()) access::SignerFor(user)(request);
  Context timed = ctx_.WithTimeout(seconds(5));
  return unsigned_client_.Call(timed, address, std::move(request));
}

// Each need is met by one action, but the one at `lacking` is missed in one of four ways.
Result<void> Administrator::SetPolicies(const std::string& user, const Permission& permission,
                                        std::optional<int> lacking) {
  std::vector<wire::PolicyEntryInfo> entries;
  bool allows_the_rest = lacking.has_value() && permission.needs.empty();
  for (int i = 0; i < std::ssize(permission.needs); ++i) {
    wire::PolicyEntryInfo entry = EntryForNeed(permission.needs[i]);
    const int way = entry.decision == "Deny" ? 0 : Choose(4);
    if (i != lacking) {
      if (entry.decision == "Deny") continue;
      entry.actions = {entry.actions[Choose(entry.actions.size())]};
      if (way == 1) entry.source_ips = {"192.168.0.1", "10.0.0.0/8"};
      if (way == 2 && !entry.resource.ends_with('*')) entry.resource.back() = '*';
    } else if (way == 0) {
      allows_the_rest = std::exchange(entry.decision, "Deny") == "Allow";
    } else if (way == 1) {
      entry.source_ips = {"192.168.0.0/16"};
    } else if (way == 2) {
      RMQ_TRY(const access::Actions needed, access::ParseActions(entry.actions));
      entry.actions = access::ActionWords(access::kAllActions ^ needed);
    } else {
      entry.resource.insert(entry.resource.find(':') + 1, "x");
    }
    entries.push_back(entry);
  }
  if (allows_the_rest) entries.push_back({"*", {"All"}, {}, "Allow"});
  const std::string subject = "User:" + user;
  if (!lacking.has_value()) RMQ_TRY(Call(master_, Code::kAuthDeleteAcl, {{"subject", subject}}));
  if (entries.empty()) return {};
  return OutcomeOf(
      Call(master_, Code::kAuthUpdateAcl, {}, wire::EncodeAclInfo({subject, {{"", entries}}})));
}

// A new user, who lacks one of the needs.
Result<access::Credentials> Administrator::MakeUserWithout(const Permission& permission) {
  const access::Credentials user{Name(fmt::format("user-{}", ++serial_)), "first"};
  RMQ_TRY(Call(master_, Code::kAuthCreateUser, {{"username", user.name}},
               wire::EncodeUserInfo({.password = user.secret})));
  RMQ_TRY(SetPolicies(user.name, permission, Choose(std::max<size_t>(permission.needs.size(), 1))));
  return user;
}

Result<void> Administrator::ExpectAccess(bool is_served, const access::Credentials& user,
                                         const Permission& permission, const KeyValues& fields) {
  for (const Code code : permission.codes) {
    wire::RemotingCommand request = GuardedRequest(code, permission.topic);
    for (const auto& [name, value] : fields) request.ext_fields.Set(name, value);
    RMQ_TRY(const auto response, CallAs(user, master_.address, std::move(request)));
    RMQ_TRY(Expect(
        IsNoPermission(response) != is_served && !response.body.text().contains(R"("password")"),
        fmt::format("{} for {} by {} with the {} password is {} ({})", wire::RequestCodeName(code),
                    permission.topic, user.name, user.secret, is_served ? "served" : "refused",
                    response.remark)));
  }
  return {};
}

Result<void> Administrator::TryPermissionAtBroker() {
  if (!cluster_.options().closed) return {};
  const Permission& permission = Permissions::kAtBrokers[Choose(Permissions::kAtBrokers.size())];
  const bool is_open = !cluster_.IsClosed(occasion_.broker);
  if (is_open && !permission.may_be_granted) return {};
  RMQ_TRY(const access::Credentials user, MakeUserWithout(permission));
  const KeyValues disguises[] = {{}, {}, {{"onBehalfOf", "inner"}}, {{"proxiedFor", "10.0.0.1"}}};
  RMQ_TRY(ExpectAccess(is_open, user, permission, Choose(disguises)));
  if (!permission.may_be_granted) return {};
  RMQ_TRY(SetPolicies(user.name, permission, std::nullopt));
  RMQ_TRY(ExpectAccess(true, user, permission));
  return is_open ? Result<void>() : TryPasswords(user.name, permission);
}

// ACCESS-39, ACCESS-40.
Result<void> Administrator::TryPasswords(const std::string& name, Permission permission) {
  constexpr int64_t kMonthMs = int64_t{30} * 24 * 3600 * 1000;  // No clock is so wrong.
  struct Step {
    wire::UserInfo change;
    std::string_view valid;  // the passwords that work afterwards
  };
  const Step rotation{{.password = "second", .keep_former_password_ms = kMonthMs}, "first second"};
  const Step endings[] = {
      rotation,
      {{.user_type = "Normal"}, "first second"},
      {{.user_status = "disable"}, ""},
      {{.password = "second"}, "second"},
      {{.keep_former_password_ms = 0}, "second"},
      {{.keep_former_password_ms = cluster_.sim().clocks_are_good() ? 1 : 0}, "second"},
      {{.password = "third", .keep_former_password_ms = kMonthMs}, "second third"}};
  permission.codes.resize(1);
  for (const Step& step : {rotation, Choose(endings)}) {
    RMQ_TRY(Call(master_, Code::kAuthUpdateUser, {{"username", name}},
                 wire::EncodeUserInfo(step.change)));
    RMQ_TRY(ctx_.SleepFor(milliseconds(3)));
    for (const char* password : {"first", "second", "third"})
      RMQ_TRY(ExpectAccess(step.valid.contains(password), {name, password}, permission));
  }
  return {};
}

// These servers may ask a replica that lags, or find no broker. So only the refusal of a user who
// has never had the permission is certain.
Result<void> Administrator::TryPermissionAtOtherServer() {
  if (!cluster_.options().closed) return {};
  // In a healed cluster the next attempt has to be the same.
  if (unfinished_choices_ != 0 && scene_.is_healed) occasion_.choices = unfinished_choices_;
  unfinished_choices_ = occasion_.choices;
  const bool at_controller = cluster_.shape(occasion_.broker).has_controllers() && Choose(3) > 0;
  const std::string address =
      at_controller ? cluster_.controllers().address(Choose(cluster_.controllers().size()))
                    : NameServer(Choose(cluster_.name_server_count())).address;
  for (const Permission& permission :
       at_controller ? Permissions::kAtControllers : Permissions::kAtNameServers) {
    if (Choose(scene_.is_healed ? 2 : 4) == 0) RMQ_TRY(TryPermissionAt(address, permission));
  }
  return {};
}

Result<void> Administrator::TryPermissionAt(const std::string& address,
                                            const Permission& permission) {
  const bool is_lookup = permission.needs.empty() && permission.may_be_granted;
  const bool is_free = is_lookup && !AuthenticatesRoutes(cluster_.options());
  const Code code = permission.codes[Choose(permission.codes.size())];
  const bool is_everywhere = permission.topic.empty() && scene_.plan.is_set_up;
  wire::RemotingCommand request =
      GuardedRequest(code, is_everywhere ? scene_.plan.topics.front().name : "guarded");
  if (code == Code::kControllerElectMaster) request.ext_fields.Set("brokerName", master_.name);
  const auto expect = [&](bool is_served, bool is_certain,
                          const access::Credentials& user) -> Result<void> {
    unsigned_client_.Disconnect(address);  // A NameServer checks lookups once for a connection.
    RMQ_TRY(const auto response, CallAs(user, address, request));
    RMQ_TRY(ExpectWhenHealed(!response.remark.contains("whether this user"), "brokers are asked"));
    if (is_served != IsNoPermission(response)) return {};
    return Fail(
        is_certain ? ErrorCode::kCorruption : ErrorCode::kUnavailable,
        fmt::format("{} responds to {} of '{}' with code {} ({})", address,
                    wire::RequestCodeName(code), user.name, response.code, response.remark));
  };
  RMQ_TRY(expect(is_free, true, {}));
  RMQ_TRY(const access::Credentials user, MakeUserWithout(permission));
  if (!is_lookup) RMQ_TRY(expect(false, true, user));
  if (!permission.may_be_granted) return {};
  RMQ_TRY(SetPolicies(user.name, permission, std::nullopt));
  RMQ_TRY(expect(is_free, !is_lookup, {user.name, "a guess"}));
  // ACCESS-21: one broker of the cluster decides, and without a catalog it may not know the user.
  const bool is_asked = occasion_.broker == 0 || !cluster_.IsClosed(0);
  if (is_lookup && !is_free && !is_asked && !cluster_.has_catalog()) return {};
  // ACCESS-31: of the brokers that have the topic, only those with access control can refuse.
  const bool has_veto = is_everywhere && !is_lookup && !cluster_.has_catalog() &&
                        !cluster_.options().open_broker.has_value();
  return expect(is_free || (cluster_.IsClosed(occasion_.broker) && !has_veto), false, user);
}

// ACCESS-33, ACCESS-34. No broker may start meanwhile, because one file has a mistake.
Result<void> Administrator::EditAclFiles() {
  if (!cluster_.IsClosed(occasion_.broker)) return {};
  const auto file = [](const char* name, const char* secret, const char* rights = "SUB") {
    return fmt::format("accounts:\n- accessKey: {}\n  secretKey: {}\n  defaultTopicPerm: {}\n",
                       name, secret, rights);
  };
  struct Edit {
    const char* path;
    std::array<std::string, 2> texts;  // An empty one removes the file.
    access::Credentials user;
    std::array<bool, 2> is_served;
  };
  const Edit edits[] = {
      {"/acl/a.yml", {file("a", "1"), ""}, {"a", "1"}, {true, false}},
      {"/acl/b.yml", {file("a", "2"), file("a", "2")}, {"a", "2"}, {false, true}},
      {"/acl/c.yml", {file("c", "1"), file("c", "2", "MISTAKE")}, {"c", "1"}, {true, true}},
      {"/acl/d/d.yaml", {file("d", "1"), file("d", "2")}, {"d", "2"}, {false, true}},
      {"/acl/e.yml", {file("e", "1"), file("e", "1", "DENY")}, {"e", "1"}, {true, false}},
      {"/acl/tools.yml", {file("f", "1"), ""}, {"f", "1"}, {false, false}},
      {"/acl/g.yml.bak", {file("g", "1"), ""}, {"g", "1"}, {false, false}}};
  sim::Disk& disk = cluster_.broker_machine(cluster_.MasterOf(occasion_.broker)).disk();
  // Some seeds change a single account, which the broker has to notice by itself.
  const size_t single = cluster_.sim().draws().Draw("admin: edited ACL files", sim::kNoObject, 5);
  const auto made = std::span(edits).subspan(single < 3 ? 0 : single, single < 3 ? 7 : 1);
  std::vector<std::string> faults;
  for (const size_t round : {0, 1}) {
    for (const Edit& edit : made) {
      disk.WriteFile(edit.path, edit.texts.at(round));
      if (edit.texts.at(round).empty()) (void)disk.RemoveFile(edit.path);
    }
    (void)ctx_.SleepFor(seconds(6));
    for (const Edit& edit : made) {
      const auto response = WithRetries(ctx_, [&] {
        return CallAs(edit.user, master_.address, GuardedRequest(Code::kGetMaxOffset, "guarded"));
      });
      if (!response.has_value() || IsNoPermission(*response) == edit.is_served.at(round))
        faults.push_back(fmt::format("{} in round {}", edit.path, round));
    }
  }
  for (const Edit& edit : made) (void)disk.RemoveFile(edit.path);
  return ExpectWhenHealed(faults.empty(), fmt::format("the ACL files take effect: {}", faults));
}

// ACCESS-19, ACCESS-23. Two requests may come at once, and then one in half a second.
Result<void> Administrator::LimitRates() {
  if (!cluster_.IsClosed(occasion_.broker)) return {};
  const std::pair<std::string, Code> limits[] = {
      {"sendRateLimits=Topic:guarded=2", Code::kSendMessage},
      {"pullRateLimits=Topic:guarded=2", Code::kPopMessage},
      {"pullRateLimits=Group:guards=2", Code::kPullMessage}};
  for (const auto& [line, code] : limits) {
    RMQ_TRY(Call(master_, Code::kUpdateBrokerConfig, {}, line + ",User:*=100000"));
    const Tick began = ctx_.Now();
    std::string served;
    for (int i = 0; i < 5; ++i) {
      if (i == 4) RMQ_TRY(ctx_.SleepFor(milliseconds(500)));
      RMQ_TRY(const auto response,
              CallAs(cluster_.credentials(), master_.address, GuardedRequest(code, "guarded")));
      served += response.remark.starts_with("[RATE_LIMIT]") ? '-' : '+';
    }
    RMQ_TRY(ExpectWhenHealed(served == "++--+" || ctx_.Now() > began + seconds(1),
                             fmt::format("{} takes effect: {}", line, served)));
  }
  return OutcomeOf(
      Call(master_, Code::kUpdateBrokerConfig, {}, "sendRateLimits=\npullRateLimits="));
}

}  // namespace rmq::simtest
