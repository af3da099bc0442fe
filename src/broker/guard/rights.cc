#include "broker/guard/rights.h"

#include <fmt/format.h>

#include "access/refusal_log.h"
#include "base/assert.h"
#include "base/text.h"
#include "wire/assignment.h"
#include "wire/client_bodies.h"
#include "wire/heartbeat_data.h"
#include "wire/pop_headers.h"
#include "wire/subscription_group_config.h"
#include "wire/topic_config.h"

namespace rmq::broker {

void Rights::Require(access::Need need) {
  using enum access::ResourceType;
  if (!lack_.empty()) return;
  // Its messages go on to the topic that their properties name.
  if (need.type == kTopic && need.actions == access::kPub && need.name == wire::kTimerTopic) {
    lack_ = fmt::format("only a Super user may send to {}", wire::kTimerTopic);
    return;
  }
  if (need.type == kTopic && wire::IsRetryTopic(need.name)) {
    need.type = kGroup;
    need.name.remove_prefix(wire::kRetryTopicPrefix.size());
    need.name = need.name.substr(0, need.name.find('+'));
    // Consumers send to it.
    if ((need.actions & access::kPub) != 0) need.actions |= access::kSub;
  } else if (need.type == kTopic && (need.actions & access::kPub) != 0 &&
             (need.name == wire::kTraceTopic || need.name == config_.msg_trace_topic_name)) {
    return;
  }
  const access::Decision decision = user_.policies.Decide(need, source_);
  last_entry_ = decision.entry;
  if (decision.allowed) return;
  lack_ = access::Printable(fmt::format("User:{} has no permission for {} from {}: {}",
                                        user_.record.name, need.ToString(), source_.ToString(),
                                        decision.entry == nullptr
                                            ? "no policy matches"
                                            : "the policy is " + decision.entry->ToString()));
}

void Rights::RequireFor(const RequestRule& rule, const wire::RemotingCommand& request) {
  using enum access::ResourceType;
  const auto field = [&](std::string_view name) {
    return request.ext_fields.Find(name).value_or("");
  };
  const bool has_group = !rule.group_field.empty();
  if (has_group) Require({kGroup, field(rule.group_field), rule.actions});
  if (!rule.topic_field.empty()) {
    const std::string_view topic = field(rule.topic_field);
    const bool is_reply =
        rule.scope == Scope::kReply &&
        topic == fmt::format("{}_{}", config_.cluster_name, wire::kReplyTopicPostfix);
    // Without a topic the request is about its group alone.
    if (!is_reply && (!topic.empty() || !has_group)) Require({kTopic, topic, rule.actions});
  }
  if (!rule.topic_list_field.empty()) {
    for (std::string_view list = field(rule.topic_list_field); !list.empty();) {
      Require({kTopic, TakePart(list, ';'), rule.actions});
    }
  }
  if (!rule.source_group_field.empty()) {
    Require({kGroup, field(rule.source_group_field), access::kGet});
  }
  if (rule.scope == Scope::kBody) RequireForBody(request, rule.actions);
  if (rule.scope == Scope::kCluster) Require({kCluster, config_.cluster_name, rule.actions});
  if (rule.scope == Scope::kAllTopics) Require({kTopic, access::kEveryName, rule.actions});
  if (rule.scope == Scope::kAllGroups) Require({kGroup, access::kEveryName, rule.actions});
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
  const auto topic = [&](std::string_view name) {
    Require({access::ResourceType::kTopic, name, actions});
  };
  const auto group_and_topic = [&](const auto& body) {
    group(body.consumer_group);
    topic(body.topic);
  };
  switch (request.request_code()) {
    case kHeartBeat:
      for (const auto& consumer : BodyOf<wire::HeartbeatData>(request).consumer_data_set) {
        group(consumer.group_name);
        for (const auto& subscription : consumer.subscription_data_set) topic(subscription.topic);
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
      for (const auto& queue : body.mq_set) topic(queue.topic);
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
      for (const auto& config : BodyOf<wire::CreateTopicListRequestBody>(request).topic_config_list)
        topic(config.topic_name);
      break;
    case kUpdateAndCreateSubscriptionGroup:
      group(BodyOf<wire::SubscriptionGroupConfig>(request).group_name);
      break;
    case kUpdateAndCreateSubscriptionGroupList:
      for (const auto& config : BodyOf<wire::SubscriptionGroupList>(request).group_config_list)
        group(config.group_name);
      break;
    default:  // It checks the syntax of a filter, and reads nothing.
      RMQ_ASSERT(request.request_code() == kCheckClientConfig);
  }
}

}  // namespace rmq::broker
