// The Administrator's actions that change something. Each reads its change back for the Model.

#include <algorithm>

#include "client/admin/admin.h"
#include "harness/workloads/administrator.h"
#include "wire/access_bodies.h"
#include "wire/admin_headers.h"
#include "wire/assignment.h"
#include "wire/client_bodies.h"
#include "wire/message_properties.h"
#include "wire/name_rules.h"
#include "wire/offset_bodies.h"
#include "wire/pull_headers.h"

namespace rmq::simtest {
namespace {

// With the pauses between them, so many acknowledged sends prove that the master could replicate
// for a second.
constexpr int kSendsOfASecond = 4;
constexpr milliseconds kPauseBetweenSends{334};

}  // namespace

// --- topics ---

wire::TopicConfig Administrator::ChooseTopic(int slot) {
  wire::TopicConfig topic{.topic_name = TopicName(slot)};
  topic.write_queue_nums = 1 + Choose(8);
  topic.read_queue_nums = Choose(2) == 0 ? topic.write_queue_nums : Choose(9);
  topic.perm = Choose({6, 6, 6, 7, 4, 2});
  topic.order = Choose(4) == 1 && !cluster_shrinks_;  // It would keep a drain from its end.
  topic.topic_sys_flag = Choose({0, 0, 1, 2, 3});
  topic.topic_filter_type = static_cast<wire::TopicFilterType>(Choose(2));
  const int attribute = Choose(6);
  if (attribute == 1) {
    topic.attributes["+reserve.time"] = fmt::to_string(1 + Choose(9));
  }
  if (attribute == 2) topic.attributes["+dedup.window"] = fmt::to_string(1 + Choose(99));
  if (attribute == 3) topic.attributes["+queue.type"] = "SimpleCQ";
  if (attribute == 4) topic.attributes[Choose({"-reserve.time", "-dedup.window"})] = "";
  return topic;
}

Result<void> Administrator::ChangeTopic() {
  const int form = Choose(6);
  wire::CreateTopicListRequestBody list{{ChooseTopic(0)}};
  const wire::TopicConfig topic = list.topic_config_list.front();
  Result<void> done;
  if (form < 3) {
    done = client::CreateTopic(ctx_, *client_, master_.address, topic);
  } else if (form == 3) {
    list.topic_config_list.push_back(ChooseTopic(1));
    done = OutcomeOf(Call(master_, Code::kUpdateAndCreateTopicList, {}, wire::ToJson(list)));
  } else if (form == 4) {
    done = OutcomeOf(Try(master_, Code::kCheckTopicList, {}, wire::ToJson(list)));
  } else {
    wire::TopicConfig& wrong = list.topic_config_list.emplace_back(ChooseTopic(1));
    const int mistake = Choose(7);
    if (mistake == 0) wrong.read_queue_nums = Choose({-1, 1'000'000});
    if (mistake == 1) wrong.write_queue_nums = Choose({-1, 1'000'000});
    if (mistake == 2) wrong.perm = -1;
    if (mistake == 3) wrong.topic_name = Choose({"TBW102", "sim", "a b"});
    if (mistake == 4) wrong.attributes = {{"+cleanup.policy", "COMPACTION"}};
    if (mistake == 5) wrong.attributes = {{"+reserve.time", "soon"}};
    if (mistake == 6) wrong.attributes = {{Choose({"+unknown", "+message.type", "a"}), "b"}};
    done = ExpectRefusal(wire::ToJson(wrong), master_, Code::kUpdateAndCreateTopicList, {},
                         wire::ToJson(list));
  }
  // The removal of an attribute that the topic lacks is refused.
  if (!done.has_value() && !done.error().message().contains("nonexistent key")) {
    generation_ += 2;
    return done;
  }
  return OutcomeOf(Try(master_, Code::kGetTopicConfig, {{"topic", topic.topic_name}}));
}

// Any member passes a deletion on to its master.
Result<void> Administrator::DeleteTopic() {
  const int form = Choose(6);
  wire::DeleteTopicListRequestBody list{{TopicName(0)}};
  const std::string name = TopicName(0);
  if (form < 4) {
    RMQ_TRY(
        Change(form == 3 ? AnyMember() : master_, Code::kDeleteTopicInBroker, {{"topic", name}}));
  } else if (form == 4) {
    list.topic_list.push_back(TopicName(1));
    RMQ_TRY(Change(master_, Code::kDeleteTopicInBrokerList, {}, wire::ToJson(list)));
  } else {
    list.topic_list.emplace_back(Choose({"", "TBW102"}));
    RMQ_TRY(ExpectRefusal("a list with a name that can't be deleted", master_,
                          Code::kDeleteTopicInBrokerList, {}, wire::ToJson(list)));
  }
  // Without these calls the master's registration removes the routes (NS-28).
  for (int server = 0; form < 2 && server < cluster_.name_server_count(); ++server) {
    RMQ_TRY(Change(NameServer(server), Code::kDeleteTopicInNamesrv,
                   {{"topic", name}, {"clusterName", form == 0 ? "" : "sim"}}));
  }
  // Some topics stay deleted, and others are created again.
  if (Choose(4) == 1) ++generation_;
  return OutcomeOf(Try(master_, Code::kGetTopicConfig, {{"topic", name}}));
}

// ORACLE-86.
Result<void> Administrator::CreateTopicInCluster() {
  const wire::TopicConfig topic{.read_queue_nums = 3,
                                .topic_name = Name(fmt::format("everywhere-{}", ++serial_)),
                                .write_queue_nums = 2};
  RMQ_TRY(client::CreateTopicInCluster(ctx_, *client_, "sim", topic));
  for (int broker = 0; broker < cluster_.broker_count(); ++broker) {
    const KeyValues fields = {{"topic", topic.topic_name}};
    RMQ_TRY(Call(cluster_.broker_at(broker), Code::kGetTopicConfig, fields));
    RMQ_TRY(Call(cluster_.broker_at(broker), Code::kDeleteTopicInBroker, fields));
  }
  return {};
}

// The topic may shrink or go while the message waits for its time.
Result<void> Administrator::SendToOwnTopic() {
  std::string properties;
  const int kind = Choose(3);
  if (kind == 1) wire::AppendProperty(properties, wire::kPropertyDelayTimeLevel, "2");
  if (kind == 2) wire::AppendProperty(properties, wire::kPropertyTimerDelayMs, "3000");
  const KeyValues fields = {{"topic", TopicName(0)}};
  RMQ_TRY(const auto found, Try(master_, Code::kGetTopicConfig, fields));
  const auto topic = wire::FromJson<wire::TopicConfig>(found.body);
  if (!topic.has_value() || (topic->perm & wire::kPermWrite) == 0) return ChangeTopic();
  const MessageId id = fmt::format("admin-{}#{}", number_, ++serial_);
  // The Inspector and the Finder meet a delayed one in the schedule topic.
  scene_.oracle.SendBegan(id);
  wire::AppendProperty(properties, wire::kPropertyKeys, id);
  wire::AppendProperty(properties, wire::kPropertyUniqKey,
                       fmt::format("{:016X}{:016X}", number_, serial_));
  return OutcomeOf(SendToQueue(ctx_, *client_, master_, topic->topic_name,
                               topic->write_queue_nums - 1, id, properties));
}

// --- consumer groups ---

wire::SubscriptionGroupConfig Administrator::ChooseGroup(int slot) {
  wire::SubscriptionGroupConfig group{.group_name = Name(fmt::to_string(generation_ + slot))};
  group.retry_max_times = 100 + ++serial_;
  group.retry_queue_nums = Choose({1, 0, 4});
  group.consume_enable = Choose(4) != 1;
  group.consume_message_orderly = Choose(2) == 1;
  if (Choose(3) == 1) group.group_retry_policy.customized_retry_policy = {{1000, serial_}};
  if (Choose(3) == 1) {
    group.attributes[Choose({"+lite.sub.client.quota", "+priority.factor"})] =
        fmt::to_string(serial_);
  }
  return group;
}

Result<void> Administrator::ChangeGroup() {
  const int form = Choose(5);
  wire::SubscriptionGroupList list{{ChooseGroup(0)}};
  const wire::SubscriptionGroupConfig group = list.group_config_list.front();
  wire::SubscriptionGroupConfig& second = list.group_config_list.emplace_back(ChooseGroup(1));
  if (form < 3) {
    RMQ_TRY(Change(master_, Code::kUpdateAndCreateSubscriptionGroup, {}, wire::ToJson(group)));
  } else if (form == 3) {
    RMQ_TRY(Change(master_, Code::kUpdateAndCreateSubscriptionGroupList, {}, wire::ToJson(list)));
  } else {
    second.retry_queue_nums = Choose({-1, 1'000'000, 1});
    if (second.retry_queue_nums == 1) second.group_name = "a b";
    RMQ_TRY(ExpectRefusal(wire::ToJson(second), master_,
                          Code::kUpdateAndCreateSubscriptionGroupList, {}, wire::ToJson(list)));
  }
  return OutcomeOf(Try(master_, Code::kGetSubscriptionGroupConfig, {{"group", group.group_name}}));
}

Result<void> Administrator::DeleteGroup() {
  const int form = Choose(4);
  const bool with_offsets = Choose(2) == 1;
  const std::string name = Name(fmt::to_string(generation_));
  const std::string list = wire::ToJson(wire::DeleteSubscriptionGroupListRequestBody{
      with_offsets, {name, form == 3 ? "" : Name(fmt::to_string(generation_ + 1))}});
  if (form < 2) {
    RMQ_TRY(Change(master_, Code::kDeleteSubscriptionGroup,
                   {{"groupName", name},
                    {form == 0 ? "cleanOffset" : "removeOffset", fmt::to_string(with_offsets)}}));
  } else {
    const Code code = Code::kDeleteSubscriptionGroupList;
    RMQ_TRY(form == 2 ? Change(master_, code, {}, list)
                      : ExpectRefusal("a list with a blank name", master_, code, {}, list));
  }
  if (Choose(4) == 1) ++generation_;
  return OutcomeOf(Try(master_, Code::kGetSubscriptionGroupConfig, {{"group", name}}));
}

Result<void> Administrator::ChangeGroupInTopic() {
  RMQ_TRY(SetUpProbedTopic());
  const wire::SubscriptionGroupConfig group = ChooseGroup(0);
  RMQ_TRY(Change(master_, Code::kUpdateAndCreateSubscriptionGroup, {}, wire::ToJson(group)));
  if (Choose(2) == 0) {
    const KeyValues fields = {{"group", group.group_name},
                              {"topic", Choose({kProbed, "another"})},
                              {"readable", Choose({"false", "false", "true"})}};
    RMQ_TRY(Change(master_, Code::kUpdateAndGetGroupForbidden, fields));
    RMQ_TRY(Call(master_, Code::kGetAllSubscriptionGroupConfig));
    if (Choose(2) == 0) return {};
    ++generation_;  // The Model does not judge the offsets of a consumer group that pulls.
    const wire::PullMessageRequestHeader pull{.consumer_group = group.group_name,
                                              .topic = kProbed,
                                              .max_msg_nums = 1,
                                              .sys_flag = wire::kPullHasSubscriptionFlag,
                                              .subscription = "*"};
    RMQ_TRY(const auto pulled,
            client_->Call(ctx_, master_.address, wire::MakeRequest(Code::kPullMessage, pull)));
    // The read permission does not apply to a pull that brings its own subscription.
    if (group.consume_enable)
      return ExpectWhenHealed(pulled.response_code() != wire::ResponseCode::kNoPermission,
                              "a consumer group may pull");
    return Expect(pulled.response_code() != wire::ResponseCode::kSuccess &&
                      pulled.response_code() != wire::ResponseCode::kPullNotFound,
                  "a disabled consumer group can't pull");
  }
  wire::SetMessageRequestModeRequestBody mode{group.group_name, Choose({"POP", "PULL"}), serial_,
                                              kProbed};
  RMQ_TRY(Change(master_, Code::kSetMessageRequestMode, {}, wire::ToJson(mode)));
  mode.topic = Choose({"unknown", "%RETRY%unknown"});
  RMQ_TRY(ExpectRefusal("a mode for " + mode.topic, master_, Code::kSetMessageRequestMode, {},
                        wire::ToJson(mode)));
  return OutcomeOf(Call(master_, Code::kGetAllMessageRequestMode));
}

// --- users ---

Result<void> Administrator::ChangeUser() {
  if (!cluster_.options().closed) return {};
  const KeyValues name = {{"username", Name(fmt::to_string(generation_))}};
  RMQ_TRY(const auto found, Call(master_, Code::kAuthGetUser, name));
  const bool exists = !found.body.empty();
  const int form = Choose(6);
  wire::UserInfo user;
  if (!exists || Choose(3) != 1) user.password = fmt::format("password-{}", ++serial_);
  user.user_type = Choose({"", "Normal", "super"});
  user.user_status = Choose({"", "enable", "disable"});
  if (!user.password.empty() && Choose(3) == 1) user.keep_former_password_ms = Choose({0, 5000});
  const Code code = exists ? Code::kAuthUpdateUser : Code::kAuthCreateUser;
  if (form < 4) {
    RMQ_TRY(Change(form == 3 ? AnyMember() : master_, code, name, wire::EncodeUserInfo(user)));
  } else if (form == 4) {
    RMQ_TRY(Change(master_, Code::kAuthDeleteUser, name));
  } else {
    const int mistake = Choose(4);
    if (mistake == 3) user.password = std::string(2000, 'x');
    if (mistake == 0) user.user_type = "Superb";
    if (mistake == 1) user.user_status = "off";
    if (mistake == 2) user.keep_former_password_ms = -1;
    const std::string body = wire::EncodeUserInfo(user);
    RMQ_TRY(ExpectRefusal(body, master_, code, name, body));
    const char* other = Choose({"inner", "", "missing"});
    for (const Code wrong : {Code::kAuthUpdateUser, Code::kAuthUpdateAcl, Code::kAuthDeleteAcl,
                             *other == 'm' ? Code::kAuthGetAcl : Code::kAuthDeleteUser}) {
      RMQ_TRY(ExpectRefusal(fmt::format("{} of '{}'", wire::RequestCodeName(wrong), other), master_,
                            wrong,
                            {{"username", other}, {"subject", fmt::format("User:{}", other)}},
                            R"({"password":"stolen"})"));
    }
  }
  return OutcomeOf(Call(master_, Code::kAuthGetUser, name));
}

Result<void> Administrator::ChangePolicies() {
  if (!cluster_.options().closed) return {};
  const std::string subject = "User:" + Name(fmt::to_string(generation_));
  RMQ_TRY(const auto found, Try(master_, Code::kAuthGetAcl, {{"subject", subject}}));
  if (found.response_code() != wire::ResponseCode::kSuccess) return ChangeUser();
  wire::PolicyEntryInfo entry{.resource = Choose({"Topic:a", "Topic:a*", "Group:a"})};
  entry.actions = {Choose({"Sub", "Get", "All"})};
  entry.decision = Choose({"Allow", "Deny"});
  if (Choose(3) == 1) entry.source_ips = {"10.1.0.0/16"};
  const std::string type = Choose({"Custom", "Default"});
  const int form = Choose(4);
  if (form < 2) {
    RMQ_TRY(Change(master_, form == 0 ? Code::kAuthCreateAcl : Code::kAuthUpdateAcl,
                   {{"subject", subject}},
                   wire::EncodeAclInfo({subject, {wire::PolicyInfo{type, {entry}}}})));
  } else {
    // It is refused if the user has no such policy.
    RMQ_TRY(Try(master_, Code::kAuthDeleteAcl,
                {{"subject", subject},
                 {"policyType", type},
                 {"resource", form == 2 ? entry.resource : ""}}));
  }
  return OutcomeOf(Call(master_, Code::kAuthListAcl));
}

// --- offsets and locks ---

Result<void> Administrator::ResetOffsets() {
  RMQ_TRY(const auto sent, SendProbe());
  const wire::SubscriptionGroupConfig config = ChooseGroup(0);
  const std::string& group = config.group_name;
  RMQ_TRY(Change(master_, Code::kUpdateAndCreateSubscriptionGroup, {}, wire::ToJson(config)));
  const int64_t like = std::max<int64_t>(sent.queue_offset - Choose(4), 0);
  RMQ_TRY(const client::MessagePtr message, ReadProbe(like));
  const int form = Choose(6);
  KeyValues fields = {{"topic", kProbed},
                      {"group", group},
                      {"queueId", fmt::to_string(form == 1 ? -1 : number_)},
                      {"timestamp", fmt::to_string(form == 2 ? -1 : message->store_time.ms)},
                      {"offset", fmt::to_string(form == 1 || form == 2 ? -1 : like)}};
  if (form == 3) {
    const KeyValues mistakes = {{"offset", "1000000000000000"},
                                {"queueId", "4"},
                                {"topic", "unknown"},
                                {"group", "missing"}};
    const auto& [name, value] = fields.emplace_back(mistakes[Choose(mistakes.size())]);
    ++generation_;  // The Model can't tell each refusal from a change that may still come.
    return ExpectRefusal(fmt::format("a reset with {} {}", name, value), master_,
                         Code::kInvokeBrokerToResetOffset, fields);
  }
  RMQ_TRY(Change(master_, Code::kInvokeBrokerToResetOffset, fields));
  const std::string copy = Name(fmt::format("{}-copy", generation_));
  if (form == 4) {
    RMQ_TRY(Change(master_, Code::kCloneGroupOffset,
                   {{"srcGroup", group}, {"destGroup", copy}, {"topic", kProbed}}));
  }
  RMQ_TRY(auto offsets, ReadOffsets());
  const int64_t offset = offsets[{form == 4 ? copy : group, ProbedQueue()}];
  if (form == 2)
    return Expect(offset > sent.queue_offset, "a reset to the end passes each message");
  if (form != 1)
    return Expect(offset == like, fmt::format("a reset to {} leads to {}", like, offset));

  // ORACLE-86: a reset to a time leads to the first message that is not older.
  const auto here = ReadProbe(offset);
  const auto before = ReadProbe(offset - 1);
  milliseconds error{0};
  if (here.has_value()) error = milliseconds(message->store_time.ms - (*here)->store_time.ms);
  if (before.has_value()) {
    error = std::max(error, milliseconds((*before)->store_time.ms - message->store_time.ms + 1));
  }
  return Expect(
      error <= milliseconds(0) ||
          scene_.oracle.Excuses(Promise::kOnTime, {.broker = master_.name, .time_error = error}),
      fmt::format("a reset to the time of offset {} may lead to {}", like, offset));
}

// ORACLE-49. ReadOffsets checks that the offset stays.
Result<void> Administrator::CommitForASecond() {
  const Moment began = scene_.oracle.Now();
  RMQ_TRY(const auto sent, SendProbe());
  RMQ_TRY(client::UpdateConsumerOffset(ctx_, *client_, master_.address, Name("committer"),
                                       ProbedQueue(), {sent.queue_offset + 1}));
  RMQ_TRY(auto offsets, ReadOffsets());
  if (!cluster_.shape(occasion_.broker).elects() || tenure_.node < 0) return {};
  for (int i = 0; i < kSendsOfASecond; ++i) {
    RMQ_TRY(ctx_.SleepFor(kPauseBetweenSends));
    RMQ_TRY(SendProbe());
  }
  RMQ_TRY(ConfirmTenure(ctx_, *client_, cluster_, tenure_));
  durable_offsets_[occasion_.broker] = {
      offsets[{Name("committer"), ProbedQueue()}],
      {.broker = master_.name, .item = Name("committer"), .began = began, .answered = ctx_.Now()}};
  return {};
}

// The administrators compete for the same queues, mostly as clients that have never been seen.
Result<void> Administrator::Lock() {
  std::string& holder = lock_holders_[occasion_.broker];
  const int form = Choose(8);
  const bool as_holder = form >= 5 && form <= 6 && !holder.empty();
  wire::LockBatchRequestBody body{
      .client_id = as_holder ? holder : Name(fmt::format("locker-{}", ++serial_)),
      .consumer_group = fmt::format("{}lockers", kAdminPrefix)};
  for (int i = 0; i < 2; ++i) body.mq_set.insert({kProbed, master_.name, Choose(3)});
  const BrokerAt member = Choose(2) == 0 ? master_ : AnyMember();
  if (form >= 6) return OutcomeOf(Call(member, Code::kUnlockBatchMq, {}, wire::ToJson(body)));
  RMQ_TRY(const auto response, Call(member, Code::kLockBatchMq, {}, wire::ToJson(body)));
  RMQ_TRY(const auto granted, wire::FromJson<wire::LockBatchResponseBody>(response.body));
  if (!granted.lock_ok_mq_set.empty()) holder = body.client_id;
  return {};
}

// Neither may take a message of a topic that exists.
Result<void> Administrator::Clean() {
  const Code code = Choose({Code::kCleanUnusedTopic, Code::kCleanExpiredConsumeQueue});
  return OutcomeOf(Call(AnyMember(), code));
}

// --- settings and NameServers ---

// Both settings have no effect with these values.
Result<void> Administrator::ChangeSetting() {
  const bool at_broker = Choose(2) == 1;
  const BrokerAt server =
      at_broker ? AnyMember() : NameServer(Choose(cluster_.name_server_count()));
  // The Model follows a setting on one connection, so no other client may change it.
  if (number_ % 3 != 0) return {};
  const Code update = at_broker ? Code::kUpdateBrokerConfig : Code::kUpdateNamesrvConfig;
  const char* key = at_broker ? "maxHeldPulls" : "waitSecondsForService";
  const std::string line = fmt::format("{}={}\n", key, 2000 + ++serial_);
  const std::string wrong = Choose({"", "", "listenPort=many", "configBlackList=none"});
  RMQ_TRY(wrong.empty() ? OutcomeOf(Call(server, update, {}, line))
                        : ExpectRefusal(wrong, server, update, {}, line + wrong));
  return OutcomeOf(Call(server, at_broker ? Code::kGetBrokerConfig : Code::kGetNamesrvConfig));
}

Result<void> Administrator::ChangeKey() {
  const BrokerAt server = NameServer(Choose(cluster_.name_server_count()));
  const bool deletes = Choose(3) == 1;
  const KeyValues fields = {{"namespace", Choose({"changes", "ORDER_TOPIC_CONFIG"})},
                            {"key", Name(fmt::format("key-{}", generation_))},
                            {"value", Choose(8) == 1 ? "" : fmt::format("broker-a:{}", ++serial_)}};
  RMQ_TRY(Change(server, deletes ? Code::kDeleteKvConfig : Code::kPutKvConfig, fields));
  return OutcomeOf(Try(server, Choose({Code::kGetKvConfig, Code::kGetKvListByNamespace}), fields));
}

// NS-22: a wipe outlasts a change of the broker's topics. Producers keep the first replica group.
Result<void> Administrator::WipeWritePermission() {
  if (occasion_.broker != cluster_.broker_count() - 1 || number_ % 3 != 0) return {};
  const int number = Choose(cluster_.name_server_count());
  const KeyValues topic = {{"topic", Name("wiped")}};
  const auto is_writable = [&]() -> Result<bool> {
    RMQ_TRY(const auto route,
            Ask<wire::TopicRouteData>(NameServer(number), Code::kGetRouteInfoByTopic, topic));
    return (route.queue_datas.at(0).perm & wire::kPermWrite) != 0;
  };
  RMQ_TRY(SetTopicVersion(ctx_, *client_, master_, Name("wiped"), 2));
  wiped.emplace(number, occasion_.broker);
  RMQ_TRY(client::WipeWritePermission(ctx_, *client_, NameServer(number).address, master_.name));
  RMQ_TRY(SetTopicVersion(ctx_, *client_, master_, Name("wiped"), 3));
  RMQ_TRY(const bool after_wipe, is_writable());
  RMQ_TRY(RestoreWritePermission());
  RMQ_TRY(const bool at_last, is_writable());
  return ExpectWhenHealed(!after_wipe && at_last, "a wipe lasts until it is undone");
}

Result<void> Administrator::RestoreWritePermission() {
  while (!wiped.empty()) {
    const auto [server, broker] = *wiped.begin();
    RMQ_TRY(client::AddWritePermission(ctx_, *client_, NameServer(server).address,
                                       Cluster::BrokerName(broker)));
    wiped.erase(wiped.begin());
  }
  return {};
}

}  // namespace rmq::simtest
