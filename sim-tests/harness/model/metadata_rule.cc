#include "harness/model/metadata_rule.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "access/policy.h"
#include "base/text.h"
#include "broker/config/attributes.h"
#include "broker/tables/request_modes.h"
#include "ha/replica_state.h"
#include "wire/access_bodies.h"
#include "wire/admin_headers.h"
#include "wire/assignment.h"
#include "wire/catalog.h"
#include "wire/offset_bodies.h"
#include "wire/properties_text.h"
#include "wire/route_data.h"

namespace rmq::simtest {
namespace {

using RegisterValue = Registers::Value;

RegisterValue NoValue() {
  return {.others = Registers::kAbsent};
}

// A read shows all fields.
RegisterValue Whole(RegisterValue value) {
  value.others = Registers::kAbsent;
  return value;
}

RegisterValue PlainValue(std::string_view text) {
  RegisterValue value;
  value.fields["value"] = fmt::format("={}", text);
  return value;
}

// An attribute is "name" in a read, and "+name" or "-name" in a change.
RegisterValue ValueWith(std::string config, const std::map<std::string, std::string>& attributes) {
  RegisterValue value;
  value.fields["config"] = std::move(config);
  for (const auto& [name, text] : attributes) {
    const bool has_sign = name.starts_with('+') || name.starts_with('-');
    value.fields[name.substr(has_sign ? 1 : 0)] =
        name.starts_with('-') ? Registers::kAbsent : "=" + text;
  }
  return value;
}

RegisterValue ValueOf(const wire::TopicConfig& topic) {
  RegisterValue value =
      ValueWith(fmt::format("{} read and {} write queues, perm {}, flags {}, filter type {}",
                            topic.read_queue_nums, topic.write_queue_nums, topic.perm,
                            topic.topic_sys_flag, std::to_underlying(topic.topic_filter_type)),
                topic.attributes);
  value.fields["order"] = fmt::to_string(topic.order);
  return value;
}

RegisterValue ValueOf(wire::SubscriptionGroupConfig group) {
  const auto attributes = std::exchange(group.attributes, {});
  return ValueWith(wire::ToJson(group), attributes);
}

// A field that is empty is kept by a change, or hidden from the reader.
RegisterValue ValueOf(const wire::UserInfo& user) {
  RegisterValue value = PlainValue("exists");
  if (!user.password.empty()) value.fields["password"] = "=" + user.password;
  if (!user.user_type.empty()) {
    value.fields["super"] = fmt::to_string(SameIgnoringCase(user.user_type, "Super"));
  }
  if (!user.user_status.empty()) {
    value.fields["enabled"] = fmt::to_string(SameIgnoringCase(user.user_status, "enable"));
  }
  return value;
}

RegisterValue ValueOf(const wire::AclInfo& acl) {
  RegisterValue value;
  const auto policies = access::Policies::From(acl.policies);
  if (!policies.has_value()) return value;
  for (const wire::PolicyInfo& policy : policies->ToInfos()) {
    for (const wire::PolicyEntryInfo& entry : policy.entries) {
      value.fields[policy.policy_type + " " + entry.resource] =
          fmt::format("{} {} from {}", entry.decision, entry.actions, entry.source_ips);
    }
  }
  return value;
}

std::string AfterLast(char separator, const std::string& text) {
  return text.substr(text.rfind(separator) + 1);
}

std::string NameOfKey(const wire::RemotingCommand& request) {
  return TextField(request, "namespace") + "/" + TextField(request, "key");
}

std::vector<wire::ConfigProperty> PropertiesIn(const wire::RemotingCommand& command) {
  return wire::ParseProperties(command.body.text()).value_or(std::vector<wire::ConfigProperty>());
}

// An empty one if the body is malformed. The server refuses such a request.
template <typename Body>
Body BodyOrEmpty(const wire::RemotingCommand& command) {
  return wire::FromJson<Body>(command.body).value_or(Body());
}

}  // namespace

MetadataRule::MetadataRule(Cluster& cluster)
    : cluster_(cluster),
      registers_(cluster.oracle()),
      has_catalog_(std::ranges::count(cluster.options().broker_keys, "catalogBrokerName",
                                      &KeyValues::value_type::first) > 0),
      catalog_lags_(has_catalog_) {}

Registers::Key MetadataRule::KeyOf(const Exchange& call, const std::string& table,
                                   const std::string& name) const {
  // A setting may end with its process, and a connection does.
  if (table == "setting") return {fmt::format("connection {}", call.connection), table, name};
  if (call.node < 0) return {fmt::format("ns-{}", call.name_server), table, name};
  if (has_catalog_ && table != "topic" && table != "offsets") return {"the cluster", table, name};
  const std::string other = TextField(call.request, wire::kForBrokerField);
  return {other.empty() ? call.broker_name() : other, table, name};
}

// --- changes ---

void MetadataRule::Change(const Exchange& call, const std::string& table, const std::string& name,
                          Value value) {
  registers_.Begin({call.connection, call.request.opaque}, KeyOf(call, table, name),
                   std::move(value),
                   {.broker = call.node < 0 ? "" : call.broker_name(),
                    .item = AfterLast('@', name),
                    .began = call.began});
}

void MetadataRule::ChangeTopic(const Exchange& call, const wire::TopicConfig& topic) {
  Change(call, "topic", topic.topic_name, ValueOf(topic));
}

void MetadataRule::ChangeGroup(const Exchange& call, const wire::SubscriptionGroupConfig& group) {
  // SCALE-4: a copy changes nothing that the catalog has, or has deleted.
  if (has_catalog_ && IsTrue(call.request.ext_fields.Find(wire::kUnlessInCatalogField))) return;
  Value value = ValueOf(group);
  group_configs_[value.fields["config"]].insert(call.broker);
  Change(call, "consumer group", group.group_name, std::move(value));
}

void MetadataRule::DeleteTopic(const Exchange& call, const std::string& topic) {
  Change(call, "topic", topic, NoValue());
  for (const std::string& name : registers_.Names(call.broker_name(), "offsets")) {
    if (name.starts_with(topic + "@")) Change(call, "offsets", name, NoValue());
  }
}

void MetadataRule::DeleteGroup(const Exchange& call, const std::string& group, bool with_offsets) {
  Change(call, "consumer group", group, NoValue());
  Change(call, "read permissions", group, NoValue());
  for (const std::string& name : registers_.Names(call.broker_name(), "offsets")) {
    if (with_offsets && name.ends_with("@" + group)) Change(call, "offsets", name, NoValue());
  }
}

// The response to a reset tells the offsets, and the first read after a clone.
void MetadataRule::ChangeOffsets(const Exchange& call, const std::string& topic,
                                 const std::string& group) {
  // A deletion under way may remove them at any time.
  if (topic.empty() || registers_.IsBeingDeleted(KeyOf(call, "topic", topic)) ||
      registers_.IsBeingDeleted(KeyOf(call, "consumer group", group))) {
    consuming_groups_.insert(group);
  }
  Change(call, "offsets", topic + "@" + group, {.others = Registers::kUnknown});
}

void MetadataRule::Requested(const Exchange& call) {
  using enum wire::RequestCode;
  const wire::RemotingCommand& request = call.request;
  const auto field = [&](std::string_view name) { return TextField(request, name); };
  const auto is_set = [&](std::string_view name) { return IsTrue(request.ext_fields.Find(name)); };
  if (call.code() == kUpdateBrokerConfig || call.code() == kUpdateNamesrvConfig) {
    for (const wire::ConfigProperty& one : PropertiesIn(request)) {
      // A server shows other texts in a form of its own.
      const bool is_number = one.value.find_first_not_of("0123456789") == std::string::npos;
      Change(call, "setting", one.key,
             is_number ? PlainValue(one.value) : Value{.others = Registers::kUnknown});
    }
  }
  if (call.node < 0) {
    if (call.code() == kDeleteKvConfig) Change(call, "key", NameOfKey(request), NoValue());
    if (call.code() != kPutKvConfig) return;
    if (field("namespace") == "ORDER_TOPIC_CONFIG") ordered_topics_.insert(field("key"));
    return Change(call, "key", NameOfKey(request), PlainValue(field("value")));
  }
  switch (call.code()) {
    case kUpdateAndCreateTopic: {
      const auto header = wire::DecodeHeader<wire::CreateTopicRequestHeader>(request);
      const auto attributes = broker::ParseAttributeChanges(field("attributes"));
      if (!header.has_value() || !attributes.has_value()) return;
      using enum wire::TopicFilterType;
      return ChangeTopic(
          call,
          {.attributes = *attributes,
           .order = header->order,
           .perm = header->perm,
           .read_queue_nums = header->read_queue_nums,
           .topic_filter_type = header->topic_filter_type == "MULTI_TAG" ? kMultiTag : kSingleTag,
           .topic_name = header->topic,
           .topic_sys_flag = header->topic_sys_flag.value_or(0),
           .write_queue_nums = header->write_queue_nums});
    }
    case kUpdateAndCreateTopicList:
      for (const auto& one :
           BodyOrEmpty<wire::CreateTopicListRequestBody>(request).topic_config_list) {
        ChangeTopic(call, one);
      }
      return;
    case kDeleteTopicInBroker:
      return DeleteTopic(call, field("topic"));
    case kDeleteTopicInBrokerList:
      for (const auto& one : BodyOrEmpty<wire::DeleteTopicListRequestBody>(request).topic_list) {
        DeleteTopic(call, one);
      }
      return;
    case kUpdateAndCreateSubscriptionGroup:
      if (request.body.empty()) return;
      return ChangeGroup(call, BodyOrEmpty<wire::SubscriptionGroupConfig>(request));
    case kUpdateAndCreateSubscriptionGroupList:
      for (const auto& one : BodyOrEmpty<wire::SubscriptionGroupList>(request).group_config_list) {
        ChangeGroup(call, one);
      }
      return;
    case kDeleteSubscriptionGroup:
      return DeleteGroup(call, field("groupName"), is_set("cleanOffset") || is_set("removeOffset"));
    case kDeleteSubscriptionGroupList: {
      const auto body = BodyOrEmpty<wire::DeleteSubscriptionGroupListRequestBody>(request);
      for (const auto& one : body.group_name_list) DeleteGroup(call, one, body.clean_offset);
      return;
    }
    case kUpdateAndGetGroupForbidden: {
      if (has_catalog_ || field("readable").empty()) return;
      Value value;
      value.fields[field("topic")] = is_set("readable") ? Registers::kAbsent : "forbidden";
      return Change(call, "read permissions", field("group"), std::move(value));
    }
    case kSetMessageRequestMode: {
      const auto body = BodyOrEmpty<wire::SetMessageRequestModeRequestBody>(request);
      if (has_catalog_) return;  // It ignores the mode of a deleted consumer group.
      return Change(call, "consume mode", body.topic + "@" + body.consumer_group,
                    PlainValue(fmt::format("{} {}", body.mode, body.pop_share_queue_num)));
    }
    case kInvokeBrokerToResetOffset:
      return ChangeOffsets(call, field("topic"), field("group"));
    case kCloneGroupOffset:
      return ChangeOffsets(call, field("topic"), field("destGroup"));
    case kPullMessage:
    case kLitePullMessage:
    case kPopMessage:
    case kPopLiteMessage:
    case kUpdateConsumerOffset:
      consuming_groups_.insert(field("consumerGroup"));
      return;
    default:
      return RequestedOfAccess(call);
  }
}

void MetadataRule::RequestedOfAccess(const Exchange& call) {
  using enum wire::RequestCode;
  const auto field = [&](std::string_view name) { return TextField(call.request, name); };
  if (call.code() == kAuthCreateUser || call.code() == kAuthUpdateUser) {
    const auto user = wire::DecodeUserInfo(call.request.body.text());
    if (!user.has_value()) return;
    Value value = ValueOf(*user);
    if (call.code() == kAuthCreateUser)
      value.fields.insert({{"super", "false"}, {"enabled", "true"}});
    Change(call, "user", field("username"), std::move(value));
  } else if (call.code() == kAuthDeleteUser) {
    Change(call, "user", field("username"), NoValue());
    Change(call, "policies", field("username"), NoValue());
  } else if (call.code() == kAuthCreateAcl || call.code() == kAuthUpdateAcl) {
    const auto acl = wire::DecodeAclInfo(call.request.body.text());
    if (!acl.has_value()) return;
    const std::string subject = acl->subject.empty() ? field("subject") : acl->subject;
    Change(call, "policies", AfterLast(':', subject), ValueOf(*acl));
  } else if (call.code() == kAuthDeleteAcl) {
    Value value = field("resource").empty() ? NoValue() : Value();
    const bool is_default = SameIgnoringCase(field("policyType"), "Default");
    value.fields[(is_default ? "Default " : "Custom ") + field("resource")] = Registers::kAbsent;
    Change(call, "policies", AfterLast(':', field("subject")), std::move(value));
  }
}

// --- reads ---

Tenure MetadataRule::TenureOf(int node) const {
  return {node, cluster_.LifeOf(node), ReadReplicaFile(cluster_.broker_machine(node)).term};
}

bool MetadataRule::ShowsCurrentTables(const Exchange& call) const {
  if (catalog_lags_) return false;
  if (cluster_.group(call.broker) == nullptr) return true;
  const auto master = masters_.find(call.node);
  return master != masters_.end() &&
         std::ranges::all_of(cluster_.NodesOf(call.broker), [&](int node) {
           const Tenure tenure = TenureOf(node);
           return node == call.node ? tenure == master->second : tenure.term <= master->second.term;
         });
}

void MetadataRule::Read(const Exchange& call, const std::string& table, const std::string& name,
                        const Value& shown, bool may_be_implicit) {
  registers_.Read(KeyOf(call, table, name), shown,
                  {.broker = call.node < 0 ? "" : call.broker_name(),
                   .item = AfterLast('@', name),
                   .began = call.began,
                   .answered = cluster_.sim().Now()},
                  may_be_implicit);
}

// A send or a heartbeat creates a missing topic.
void MetadataRule::ReadTopic(const Exchange& call, const wire::TopicConfig& topic) {
  Value shown = Whole(ValueOf(topic));
  if (ordered_topics_.contains(topic.topic_name)) shown.fields["order"] = Registers::kUnknown;
  const bool is_plain = topic.attributes.empty() &&
                        topic.read_queue_nums == topic.write_queue_nums &&
                        topic.perm == (wire::kPermRead | wire::kPermWrite);
  Read(call, "topic", topic.topic_name, shown, is_plain);
}

// A member creates a missing consumer group, with the defaults or as another broker has it
// (POP-25).
void MetadataRule::ReadGroup(const Exchange& call, const wire::SubscriptionGroupConfig& group) {
  Value shown = Whole(ValueOf(group));
  const std::set<int>& brokers = group_configs_[shown.fields["config"]];
  const bool may_be_copy = !has_catalog_ && brokers.size() > brokers.count(call.broker);
  Read(call, "consumer group", group.group_name, shown,
       may_be_copy || group == wire::SubscriptionGroupConfig{.group_name = group.group_name});
}

template <typename Shown, typename ReadOne>
void MetadataRule::ReadTable(const Exchange& call, const std::string& table, const Shown& shown,
                             ReadOne read) {
  for (const std::string& name : registers_.Names(KeyOf(call, table, "").scope, table)) {
    if (table == "offsets" && consuming_groups_.contains(AfterLast('@', name))) continue;
    const auto found = shown.find(name);
    found == shown.end() ? Read(call, table, name, NoValue()) : read(name, found->second);
  }
}

void MetadataRule::Answered(const Exchange& call, const wire::RemotingCommand& response) {
  using enum wire::RequestCode;
  using Status = wire::ResponseCode;
  const Registers::CallId id(call.connection, call.request.opaque);
  const Status status = response.response_code();
  const bool is_missing = status == Status::kTopicNotExist ||
                          status == Status::kSubscriptionGroupNotExist ||
                          status == Status::kQueryNotFound;
  // After any other error the change may still take effect.
  if (is_missing || status == Status::kInvalidParameter || status == Status::kNoPermission) {
    registers_.Refuse(id);
  }
  if (status != Status::kSuccess && !is_missing) return;

  std::optional<Value> outcome;
  if (call.code() == kInvokeBrokerToResetOffset) {
    outcome.emplace();
    for (const auto& [queue, offset] : BodyOrEmpty<wire::ResetOffsetBody>(response).offset_table) {
      outcome->fields[fmt::format("in queue {}", queue.queue_id)] = fmt::to_string(offset);
    }
  }
  registers_.Acknowledge(id, cluster_.sim().Now(), outcome);

  switch (call.code()) {
    case kExchangeBrokerHaInfo:
      masters_.erase(call.node);
      if (TextField(response, "ownBrokerId") == "0") masters_[call.node] = TenureOf(call.node);
      return;
    case kGetKvConfig:
      return Read(call, "key", NameOfKey(call.request),
                  is_missing ? NoValue() : PlainValue(TextField(response, "value")));
    case kGetKvListByNamespace: {
      if (!TextField(response, "inspect").empty()) return;
      const std::string prefix = TextField(call.request, "namespace") + "/";
      const auto shown = BodyOrEmpty<wire::KVTable>(response).table;
      for (const std::string& name : registers_.Names(KeyOf(call, "key", "").scope, "key")) {
        if (!name.starts_with(prefix)) continue;
        const auto found = shown.find(name.substr(prefix.size()));
        Read(call, "key", name, found == shown.end() ? NoValue() : PlainValue(found->second));
      }
      return;
    }
    case kGetBrokerConfig:
    case kGetNamesrvConfig:
      if (registers_.Names(KeyOf(call, "setting", "").scope, "setting").empty()) return;
      for (const wire::ConfigProperty& one : PropertiesIn(response)) {
        Read(call, "setting", one.key, PlainValue(one.value));
      }
      return;
    case kGetTopicConfig:
    case kGetAllTopicConfig:
    case kGetSubscriptionGroupConfig:
    case kGetAllSubscriptionGroupConfig:
    case kGetAllMessageRequestMode:
    case kGetAllConsumerOffset:
    case kAuthGetUser:
    case kAuthListUser:
    case kAuthListAcl:
      if (call.node >= 0 && ShowsCurrentTables(call)) ReadAtMaster(call, response);
      return;
    default:
      return;
  }
}

void MetadataRule::ReadAtMaster(const Exchange& call, const wire::RemotingCommand& response) {
  using enum wire::RequestCode;
  const auto field = [&](std::string_view name) { return TextField(call.request, name); };
  const bool is_missing = response.response_code() != wire::ResponseCode::kSuccess;
  if (call.code() == kGetTopicConfig) {
    if (is_missing) return Read(call, "topic", field("topic"), NoValue());
    ReadTopic(call, BodyOrEmpty<wire::TopicConfig>(response));
  } else if (call.code() == kGetSubscriptionGroupConfig) {
    if (is_missing) return Read(call, "consumer group", field("group"), NoValue());
    ReadGroup(call, BodyOrEmpty<wire::SubscriptionGroupConfig>(response));
  } else if (call.code() == kGetAllTopicConfig) {
    const auto all = BodyOrEmpty<wire::TopicConfigSerializeWrapper>(response).topic_config_table;
    if (std::ssize(all) < NumberField(response, "totalTopicNum")) return;  // It is one page.
    if (!field(wire::kForBrokerField).empty()) {  // The catalog has no system topics.
      for (const auto& [name, one] : all) ReadTopic(call, one);
      return;
    }
    ReadTable(call, "topic", all, [&](const auto&, const auto& one) { ReadTopic(call, one); });
  } else if (call.code() == kGetAllSubscriptionGroupConfig) {
    const auto all = BodyOrEmpty<wire::SubscriptionGroupWrapper>(response);
    if (std::ssize(all.subscription_group_table) < NumberField(response, "totalGroupNum")) return;
    ReadTable(call, "consumer group", all.subscription_group_table,
              [&](const auto&, const auto& one) { ReadGroup(call, one); });
    if (has_catalog_) return;
    ReadTable(call, "read permissions", all.forbidden_table, [&](const auto& name, const auto& of) {
      Value shown = NoValue();
      for (const auto& [topic, bits] : of) shown.fields[topic] = "forbidden";
      Read(call, "read permissions", name, shown);
    });
  } else if (call.code() == kGetAllMessageRequestMode) {
    std::map<std::string, Value> all;
    for (const auto& [topic, groups] : BodyOrEmpty<broker::RequestModeTable>(response).modes) {
      for (const auto& [group, one] : groups) {
        all[topic + "@" + group] =
            PlainValue(fmt::format("{} {}", one.mode, one.pop_share_queue_num));
      }
    }
    ReadTable(call, "consume mode", all,
              [&](const auto& name, const auto& one) { Read(call, "consume mode", name, one); });
  } else if (call.code() == kGetAllConsumerOffset) {
    const auto all = BodyOrEmpty<wire::ConsumerOffsetSerializeWrapper>(response).offset_table;
    ReadTable(call, "offsets", all, [&](const auto& name, const auto& offsets) {
      Value shown = NoValue();
      for (const auto& [queue_id, offset] : offsets) {
        shown.fields[fmt::format("in queue {}", queue_id)] = fmt::to_string(offset);
      }
      Read(call, "offsets", name, shown);
    });
  } else if (call.code() == kAuthGetUser) {
    const auto user = wire::DecodeUserInfo(response.body.text());
    Read(call, "user", field("username"),
         response.body.empty() || !user ? NoValue() : ValueOf(*user));
  } else if (call.code() == kAuthListUser && field("filter").empty()) {
    std::map<std::string, Value> all;
    const auto users = wire::DecodeUserInfos(response.body.text());
    for (const auto& one : users.value_or(std::vector<wire::UserInfo>())) {
      all[one.username] = ValueOf(one);
    }
    ReadTable(call, "user", all,
              [&](const auto& name, const auto& one) { Read(call, "user", name, one); });
  } else if (call.code() == kAuthListAcl &&
             (field("subjectFilter") + field("resourceFilter")).empty()) {
    std::map<std::string, Value> all;
    const auto acls = wire::DecodeAclInfos(response.body.text());
    for (const auto& one : acls.value_or(std::vector<wire::AclInfo>())) {
      all[AfterLast(':', one.subject)] = Whole(ValueOf(one));
    }
    ReadTable(call, "policies", all,
              [&](const auto& name, const auto& one) { Read(call, "policies", name, one); });
  }
}

}  // namespace rmq::simtest
