#include "broker/guard/rights.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "access/refusal_log.h"
#include "base/assert.h"
#include "base/text.h"
#include "broker/tables/retry_owner.h"
#include "wire/admin_headers.h"
#include "wire/assignment.h"
#include "wire/client_bodies.h"
#include "wire/heartbeat_data.h"
#include "wire/light_queues.h"
#include "wire/lite_headers.h"
#include "wire/message_batch.h"
#include "wire/message_properties.h"
#include "wire/name_rules.h"
#include "wire/pop_headers.h"
#include "wire/subscription_group_config.h"
#include "wire/table_rules.h"
#include "wire/topic_config.h"

namespace rmq::broker {
namespace {

// Each of its messages belongs to the topic that its property REAL_TOPIC names.
bool HoldsWaitingMessages(std::string_view topic) {
  return topic == wire::kScheduleTopic || topic == wire::kTimerTopic ||
         topic == wire::kTransHalfTopic || topic == wire::kTransCheckMaxTimeTopic;
}

// By its name alone: `%RETRY%a_b` may also be the retry topic of the group a_b.
bool IsNamedAsPopRetryOf(std::string_view topic, std::string_view group) {
  return !group.empty() && wire::NormalTopic(topic, group) != topic;
}

}  // namespace

// --- one need ---

void Rights::Note(const access::Need& need, const access::Decision& decision) {
  if (!lack_.empty()) return;
  last_entry_ = decision.entry;
  if (decision.allowed) return;
  lack_ = access::Printable(fmt::format("User:{} has no permission for {} from {}: {}",
                                        user_.record.name, need.ToString(), source_.ToString(),
                                        decision.entry == nullptr
                                            ? "no policy matches"
                                            : "the policy is " + decision.entry->ToString()));
}

void Rights::Require(access::Need need, std::string_view group) {
  if (!lack_.empty()) return;
  if (need.type != access::ResourceType::kTopic) return Demand(need);
  RequireOnTopic(need.name, need.actions, group);
  // Pulls and pops bring whatever the queue holds.
  if (need.actions == access::kSub) RequireOnCopies(need.name, need.actions, group, /*origin=*/{});
}

void Rights::RequireOnTopic(std::string_view topic, access::Actions actions,
                            std::string_view group) {
  using enum access::ResourceType;
  // Its messages go on to the topic that their properties name.
  if (actions == access::kPub && topic == wire::kTimerTopic) {
    lack_ = fmt::format("only a Super user may send to {}", wire::kTimerTopic);
    return;
  }
  if (wire::IsRetryTopic(topic)) return RequireOnRetryTopic(topic, actions, group);
  if (wire::IsLiteQueue(topic)) topic = wire::ParentOfLiteQueue(topic);  // LITE-11
  if ((actions & access::kPub) != 0 && IsTraceTopic(topic) && KeepsDefaultRight(topic)) return;
  // ACCESS-5: a consumer that is denied Pub needs its route too.
  if (actions == (access::kPub | access::kSub) && (Decide({kTopic, topic, access::kPub}).allowed ||
                                                   Decide({kTopic, topic, access::kSub}).allowed)) {
    return;
  }
  Demand({kTopic, topic, actions});
}

bool Rights::IsTraceTopic(std::string_view topic) const {
  return topic == wire::kTraceTopic || topic == config_.msg_trace_topic_name;
}

// ACCESS-28.
bool Rights::KeepsDefaultRight(std::string_view topic) const {
  using enum access::ResourceType;
  const auto [allowed, entry] = Decide({kTopic, topic, access::kPub});
  if (allowed || entry == nullptr) return true;
  // What defaultTopicPerm of plain_acl.yml becomes.
  return entry->is_default && entry->resource == access::Resource{.type = kTopic} &&
         (entry->actions & ~(access::kPub | access::kSub)) == 0;
}

// --- retry topics (ACCESS-30) ---

// The groups whose messages it holds. Never empty.
std::vector<std::string_view> Rights::OwnersOf(std::string_view retry_topic,
                                               std::string_view group) const {
  const std::string_view name = retry_topic.substr(wire::kRetryTopicPrefix.size());
  if (name.contains('+')) return {name.substr(0, name.find('+'))};
  if (name == group) return {name};
  if (IsNamedAsPopRetryOf(retry_topic, group) && !tables_.topics().IsKnown(retry_topic) &&
      tables_.groups().FindAdmitted(name) == nullptr) {
    return {group};
  }
  std::vector<std::string_view> owners;
  for (size_t end = name.find('_'); end <= wire::kMaxGroupLength; end = name.find('_', end + 1)) {
    const std::string_view reader = name.substr(0, end);
    if (tables_.cursors().Of(reader, retry_topic) != nullptr) owners.push_back(reader);
  }
  if (owners.empty() || IsOfAConsumingGroup(tables_, retry_topic)) return {name};
  return owners;
}

void Rights::RequireOnRetryTopic(std::string_view topic, access::Actions actions,
                                 std::string_view group) {
  using enum access::ResourceType;
  if ((actions & access::kPub) != 0) actions |= access::kSub;  // Consumers send to it.
  const access::Decision by_name = Decide({kTopic, topic, actions});
  if (!by_name.allowed && by_name.entry != nullptr &&
      wire::IsRetryTopic(by_name.entry->resource.name)) {
    return Note({kTopic, topic, actions}, by_name);  // ACCESS-25
  }
  // POP-17: with an offset in this topic, the group would pop it.
  const bool may_add_reader = (actions & access::kUpdate) != 0 && IsNamedAsPopRetryOf(topic, group);
  for (const std::string_view owner : OwnersOf(topic, group)) {
    Demand({kGroup, owner, actions});
    if (may_add_reader && owner != group) Demand({kGroup, owner, access::kSub});
  }
}

// For a request that reads no message. Java's consumer subscribes to `%RETRY%group_topic` by
// itself, even if that name belongs to another group.
void Rights::RequireUnlessOwnRetries(std::string_view topic, access::Actions actions,
                                     std::string_view group) {
  if (IsNamedAsPopRetryOf(topic, group)) return;
  Require({access::ResourceType::kTopic, topic, actions}, group);
}

// --- copies of other topics' messages (ACCESS-27) ---

bool Rights::HoldsCopies(std::string_view topic) const {
  return HoldsWaitingMessages(topic) || wire::IsRetryOrDlqTopic(topic) || IsTraceTopic(topic);
}

// `origin` is the topic to which the message was sent; empty: it may be any.
void Rights::RequireOnCopies(std::string_view topic, access::Actions actions,
                             std::string_view group, std::string_view origin) {
  using enum access::ResourceType;
  if (!lack_.empty() || !HoldsCopies(topic)) return;
  const auto consumes = [&](std::string_view owner) {
    return Decide({kGroup, owner, access::kSub}).allowed;
  };
  if (wire::IsRetryTopic(topic)) {
    if (std::ranges::all_of(OwnersOf(topic, group), consumes)) return;
  } else if (!HoldsWaitingMessages(topic)) {
    const auto [allowed, entry] = Decide({kTopic, topic, actions});
    if (allowed && !entry->resource.name.empty()) return;
    if (wire::IsDlqTopic(topic) && consumes(topic.substr(wire::kDlqTopicPrefix.size()))) return;
  }
  if (!origin.empty() && !HoldsCopies(origin)) return Demand({kTopic, origin, actions});
  Note({kTopic, access::kEveryName, actions}, user_.policies.DecideForEachTopic(actions, source_));
  if (!lack_.empty()) lack_ += access::Printable(fmt::format("; {} has data of any topic", topic));
}

void Rights::RequireOnMessage(const wire::StoredMessage& message, access::Actions actions,
                              std::string_view group) {
  const wire::PropertiesView properties(message.properties);
  const std::string_view topic =
      HoldsWaitingMessages(message.topic)
          ? properties.Find(wire::kPropertyRealTopic).value_or(message.topic)
          : message.topic;
  RequireOnTopic(topic, actions, group);
  RequireOnCopies(topic, actions, group,
                  wire::IsRetryOrDlqTopic(topic)
                      ? properties.Find(wire::kPropertyRetryTopic).value_or("")
                      : std::string_view());
}

// --- a request ---

void Rights::RequireOnNames(const RequestRule& rule, std::string_view topic,
                            std::string_view group) {
  using enum access::ResourceType;
  const bool has_group = !rule.group_field.empty();
  if (has_group) Require({kGroup, group, rule.actions});
  if (rule.topic_field.empty()) return;
  const bool is_reply =
      rule.scope == Scope::kReply &&
      topic == fmt::format("{}_{}", config_.cluster_name, wire::kReplyTopicPostfix) &&
      KeepsDefaultRight(topic);
  if (rule.scope == Scope::kLease && !topic.empty()) {
    RequireUnlessOwnRetries(topic, rule.actions, group);
  } else if (!is_reply && (!topic.empty() || !has_group)) {
    // Without a topic the request is about its group alone.
    Require({kTopic, topic, rule.actions}, group);
  }
}

void Rights::RequireFor(const RequestRule& rule, const wire::RemotingCommand& request) {
  using enum access::ResourceType;
  const auto field = [&](std::string_view name) {
    return request.ext_fields.Find(name).value_or("");
  };
  const std::string_view group =
      rule.group_field.empty() ? std::string_view() : field(rule.group_field);
  RequireOnNames(rule, field(rule.topic_field), group);
  if (!rule.topic_list_field.empty()) {
    for (std::string_view list = field(rule.topic_list_field); !list.empty();) {
      Require({kTopic, TakePart(list, ';'), rule.actions}, group);
    }
  }
  if (!rule.source_group_field.empty()) {
    const std::string_view source = field(rule.source_group_field);
    Require({kGroup, source, access::kGet});
    // Without a topic it copies the offsets of all.
    if (suffice() && field(rule.topic_field).empty()) {
      for (const std::string& topic : tables_.cursors().TopicsOf(source)) {
        if (IsNamedAsPopRetryOf(topic, group)) RequireOnRetryTopic(topic, rule.actions, group);
      }
    }
  }
  const auto names = [&](std::string_view name) { return !name.empty() && !field(name).empty(); };
  if (rule.reaches_lite_topics && !names(rule.topic_field) && !names(rule.topic_list_field)) {
    RequireOnLiteParents(rule.source_group_field.empty() ? group : field(rule.source_group_field),
                         rule.actions);
  }
  if (rule.actions == access::kPub) {
    RequireOnLightQueues(field(rule.topic_field), field("i"), request.body.view());
    RequireOnLightQueues(field(rule.topic_field), field("properties"), /*body=*/{});
  }
  if (rule.scope == Scope::kBody) RequireForBody(request, rule.actions);
  if (rule.scope == Scope::kCluster) Require({kCluster, config_.cluster_name, rule.actions});
  if (rule.scope == Scope::kAllTopics) Require({kTopic, access::kEveryName, rule.actions});
  if (rule.scope == Scope::kAllGroups) Require({kGroup, access::kEveryName, rule.actions});
}

// The body is read as a batch whatever the header says: a header has several ways to.
void Rights::RequireOnLightQueues(std::string_view topic, std::string_view properties, Slice body) {
  // A consumer's retry keeps the properties of its message, but enters no light queue.
  if (!config_.has_light_queues() || wire::IsRetryOrDlqTopic(topic)) return;
  const auto require = [&](std::string_view of_message) {
    for (const std::string& queue : wire::LightQueuesAskedFor("", of_message, true)) {
      if (!wire::IsLiteQueue(queue)) Require({access::ResourceType::kTopic, queue, access::kPub});
    }
  };
  require(properties);
  wire::BatchReader reader(body);
  while (const auto record = reader.Next().value_or(std::nullopt)) require(record->properties);
}

// LITE-11. A group that was bound to another parent before still has its offsets there.
void Rights::RequireOnLiteParents(std::string_view group, access::Actions actions) {
  if (!suffice()) return;
  std::set<std::string> parents;
  if (const auto bound = tables_.groups().FindLite(group)) parents.insert(bound->parent);
  for (const std::string& topic : tables_.cursors().TopicsOf(group)) {
    if (wire::IsLiteQueue(topic)) parents.emplace(wire::ParentOfLiteQueue(topic));
  }
  for (const std::string& parent : parents)
    Require({access::ResourceType::kTopic, parent, actions});
}

// LITE-11. The attributes of the request are changes, such as "+lite.bind.topic".
void Rights::RequireToSave(const wire::SubscriptionGroupConfig& group, access::Actions actions) {
  Require({access::ResourceType::kGroup, group.group_name, actions});
  const auto parent = group.attributes.find(fmt::format("+{}", wire::kAttributeLiteBindTopic));
  if (parent == group.attributes.end()) return;
  constexpr access::Actions kMayBind = access::kSub | access::kGet | access::kCreate;
  Require({access::ResourceType::kTopic, parent->second, kMayBind});
}

template <typename Body>
Body Rights::BodyOf(const wire::RemotingCommand& request) {
  Result<Body> body = wire::FromJson<Body>(request.body);
  if (body.has_value()) return *std::move(body);
  lack_ = access::Printable("the body can't be read: " + body.error().message());
  return {};
}

void Rights::RequireForBody(const wire::RemotingCommand& request, access::Actions actions) {
  using enum wire::RequestCode;
  const auto group = [&](std::string_view name) {
    Require({access::ResourceType::kGroup, name, actions});
  };
  const auto topic = [&](std::string_view name, std::string_view its_group) {
    RequireUnlessOwnRetries(name, actions, its_group);
  };
  const auto group_and_topic = [&](const auto& body) {
    group(body.consumer_group);
    topic(body.topic, body.consumer_group);
  };
  switch (request.request_code()) {
    case kHeartBeat:
      for (const auto& consumer : BodyOf<wire::HeartbeatData>(request).consumer_data_set) {
        group(consumer.group_name);
        for (const auto& subscription : consumer.subscription_data_set)
          topic(subscription.topic, consumer.group_name);
      }
      break;
    case kUnregisterClient:
      if (const auto name = request.ext_fields.Find("consumerGroup").value_or(""); !name.empty())
        group(name);
      break;
    case kLockBatchMq:
    case kUnlockBatchMq: {
      const auto body = BodyOf<wire::LockBatchRequestBody>(request);
      group(body.consumer_group);
      for (const auto& queue : body.mq_set) topic(queue.topic, body.consumer_group);
      break;
    }
    case kBatchAckMessage:
      for (const auto& ack : BodyOf<wire::BatchAckMessageRequestBody>(request).acks)
        group_and_topic(ack);
      break;
    case kQueryAssignment:
      group_and_topic(BodyOf<wire::QueryAssignmentRequestBody>(request));
      break;
    case kSetMessageRequestMode:
      group_and_topic(BodyOf<wire::SetMessageRequestModeRequestBody>(request));
      break;
    case kUpdateAndCreateTopicList:
    case kCheckTopicList:
      for (const auto& config : BodyOf<wire::CreateTopicListRequestBody>(request).topic_config_list)
        Require({access::ResourceType::kTopic, config.topic_name, actions});
      break;
    case kLiteSubscriptionCtl:
      for (const auto& one :
           BodyOf<wire::LiteSubscriptionCtlRequestBody>(request).subscription_set) {
        group(one.group);
        Require({access::ResourceType::kTopic, one.topic, actions});
      }
      break;
    case kDeleteTopicInBrokerList:
      for (const std::string& name : BodyOf<wire::DeleteTopicListRequestBody>(request).topic_list)
        Require({access::ResourceType::kTopic, name, actions});
      break;
    case kDeleteSubscriptionGroupList:
      for (const std::string& name :
           BodyOf<wire::DeleteSubscriptionGroupListRequestBody>(request).group_name_list)
        group(name);
      break;
    case kUpdateAndCreateSubscriptionGroup:
      RequireToSave(BodyOf<wire::SubscriptionGroupConfig>(request), actions);
      break;
    case kUpdateAndCreateSubscriptionGroupList:
      for (const auto& config : BodyOf<wire::SubscriptionGroupList>(request).group_config_list)
        RequireToSave(config, actions);
      break;
    default:  // It checks the syntax of a filter, and reads nothing.
      RMQ_ASSERT(request.request_code() == kCheckClientConfig);
  }
}

}  // namespace rmq::broker
