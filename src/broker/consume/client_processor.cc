#include "broker/consume/client_processor.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/marks.h"
#include "broker/members/member_rules.h"
#include "wire/client_bodies.h"
#include "wire/client_headers.h"
#include "wire/filter_server_headers.h"
#include "wire/json_bean.h"
#include "wire/name_rules.h"

namespace rmq::broker {

using wire::ResponseCode;

namespace {

constexpr seconds kLockTimeout{5};
// Java's consumers wait one second for their locks.
constexpr milliseconds kMajorityTimeout{800};

bool WantsFilterServers(const wire::HeartbeatData& heartbeat) {
  return std::ranges::any_of(heartbeat.consumer_data_set, [](const wire::ConsumerData& consumer) {
    return std::ranges::any_of(consumer.subscription_data_set,
                               &wire::SubscriptionData::class_filter_mode);
  });
}

// Whether a heartbeat has the version of a subscription that the member has not named before.
bool NamesNewVersion(const ConsumerGroup* group, const std::string& client_id,
                     const wire::ConsumerData& consumer) {
  const ClientChannel* member = group == nullptr ? nullptr : group->FindMember(client_id);
  if (member == nullptr || member->subscriptions == nullptr) return true;
  const MemberSubscriptions& named = *member->subscriptions;
  return std::ranges::any_of(consumer.subscription_data_set, [&](const auto& subscription) {
    const auto before = named.find(subscription.topic);
    return before == named.end() || before->second.data.sub_version != subscription.sub_version;
  });
}

}  // namespace

Answer ClientProcessor::Heartbeat(Request& request) {
  const auto heartbeat = request.DecodeJson<wire::HeartbeatData>();
  if (!heartbeat.has_value()) {
    RMQ_REACHED("broker: a heartbeat can't be read");
    return request.Refuse(ResponseCode::kSystemError, heartbeat.error().ToString());
  }
  const ClientChannel channel{.connection = request.connection(),
                              .client_id = heartbeat->client_id,
                              .language = request.command().language,
                              .version = request.command().version,
                              .last_heartbeat = self_.runtime.clock().Now(),
                              .identity = guard_.IdentityOf(request)};
  bool subscriptions_changed = false;
  std::vector<std::string> new_groups;
  for (const wire::ConsumerData& consumer : heartbeat->consumer_data_set) {
    if (RegisterConsumer(channel, consumer, *heartbeat, subscriptions_changed)) {
      new_groups.push_back(consumer.group_name);
    }
  }
  if (WantsFilterServers(*heartbeat)) filter_servers_.Update();
  for (const wire::ProducerData& producer : heartbeat->producer_data_set) {
    metadata_.clients().RegisterProducer(channel, producer.group_name);
  }
  wire::RemotingCommand response = request.Ok();
  response.ext_fields.Set("IS_SUPPORT_HEART_BEAT_V2", true);
  response.ext_fields.Set("IS_SUB_CHANGE", subscriptions_changed);
  if (new_groups.empty()) return response;
  // BROKER-68. Java's consumers look for the route of the retry topic when they are told, or have
  // the answer, and next after 20 s.
  changes_.AfterNewTopics([this, new_groups = std::move(new_groups), request = std::move(request),
                           response = std::move(response)]() mutable {
    for (const std::string& group : new_groups) metadata_.clients().Tell(group);
    request.Reply(std::move(response));
  });
  return remoting::kAnswersItself;
}

// BROKER-30: a consumer's first heartbeat makes its group and the group's retry topic. True: this
// was the first, and its members are yet to be told.
bool ClientProcessor::RegisterConsumer(const ClientChannel& channel,
                                       const wire::ConsumerData& consumer,
                                       const wire::HeartbeatData& heartbeat,
                                       bool& subscriptions_changed) {
  if (self_.config.reject_pull_consumer_enable &&
      consumer.consume_type == wire::ConsumeType::kActively) {
    return false;
  }
  const auto* group = metadata_.groups().FindOrCreate(consumer.group_name);
  if (group == nullptr) return false;
  // Also where nothing is ever sent back: mqadmin and the dashboard look for the members of a group
  // at the brokers that the route of its retry topic names.
  const std::string retry_topic = wire::RetryTopic(consumer.group_name);
  const bool is_new = self_.role.master() && metadata_.topics().Find(retry_topic) == nullptr;
  metadata_.topics().CreateForGroup(retry_topic, std::max(group->retry_queue_nums, 1),
                                    consumer.unit_mode);
  const bool has_new_version =
      !heartbeat.without_sub &&
      NamesNewVersion(metadata_.clients().FindConsumers(consumer.group_name), channel.client_id,
                      consumer);
  subscriptions_changed |=
      metadata_.clients().RegisterConsumer(channel, consumer, heartbeat.without_sub,
                                           /*tell=*/!is_new);
  if (!heartbeat.without_sub) {
    metadata_.subscriptions().Record(consumer.group_name, has_new_version);
  }
  if (consumer.message_model != wire::MessageModel::kBroadcasting) {
    for (const wire::SubscriptionData& subscription : consumer.subscription_data_set) {
      starts_.NoteSubscription(consumer.group_name, subscription.topic);
    }
  }
  return is_new;
}

Answer ClientProcessor::Unregister(Request& request) {
  const auto header = request.Decode<wire::UnregisterClientRequestHeader>();
  // NewLife.RocketMQ calls itself ClientId. Java takes no notice, too; after an error it would not
  // close its connection, and stay a member.
  if (!header.has_value()) return request.Ok();
  if (!header->producer_group.empty()) {
    metadata_.clients().UnregisterProducer(header->producer_group, header->client_id,
                                           *request.connection(), guard_.IdentityOf(request).user);
  }
  if (!header->consumer_group.empty()) {
    metadata_.clients().UnregisterConsumer(header->consumer_group, header->client_id,
                                           *request.connection());
  }
  return request.Ok();
}

Answer ClientProcessor::ListConsumers(Request& request) {
  const auto header = request.Decode<wire::GetConsumerListByGroupRequestHeader>();
  if (!header.has_value()) {
    return request.Refuse(ResponseCode::kSystemError, header.error().message());
  }
  const ConsumerGroup* group = metadata_.clients().FindConsumers(header->consumer_group);
  if (group == nullptr) {
    RMQ_REACHED("broker: the members of an unknown group are asked for");
    return request.Refuse(ResponseCode::kSystemError,
                          fmt::format("no consumer for this group, {}", header->consumer_group));
  }
  wire::GetConsumerListByGroupResponseBody body;
  body.consumer_id_list =
      MembersToDivideAmong(metadata_, header->consumer_group, *group, request.connection()->id());
  return request.OkWithJson(body);
}

Answer ClientProcessor::CheckConfig(Request& request) {
  const auto body = request.DecodeJson<wire::CheckClientRequestBody>();
  if (!body.has_value()) {
    return request.Refuse(ResponseCode::kSystemError, body.error().ToString());
  }
  if (!body->subscription_data.has_value()) return request.Ok();
  return CheckSelector(request, body->subscription_data->expression_type,
                       body->subscription_data->sub_string);
}

Answer ClientProcessor::LockQueues(Request& request) {
  const auto body = request.DecodeJson<wire::LockBatchRequestBody>();
  if (!body.has_value()) {
    return request.Refuse(ResponseCode::kSystemError, body.error().ToString());
  }
  const auto answer = [this, asked = *body](const Request& own) -> Answer {
    return own.OkWithJson(
        wire::LockBatchResponseBody{.lock_ok_mq_set = metadata_.queue_locks().Renew(
                                        asked.consumer_group, asked.client_id, asked.mq_set)});
  };
  // Also renews what it holds: that must not lapse while the grant is on its way.
  QueueLocks& locks = metadata_.queue_locks();
  const GracePeriods::Removals removals =
      locks.RemoveGracePeriods(metadata_.grace_periods(), body->consumer_group,
                               locks.Renew(body->consumer_group, body->client_id, body->mq_set));
  std::optional<TableChange> grant =
      locks.Grant(body->consumer_group, body->client_id, body->mq_set);
  if (!grant.has_value() && removals.empty() && !self_.config.lock_in_strict_mode) {
    return answer(request);
  }
  if (const Result<void> room = metadata_.log().CheckRoom(); !room.has_value()) {
    return RefuseFor(request, room.error());
  }
  const MetadataLog::Outcome outcome =
      grant.has_value() ? metadata_.log().Begin({*std::move(grant)}, Flush::kSync) : nullptr;
  return dispatcher_.InFiber(
      std::move(request), kLockTimeout,
      [this, answer, outcome, removals](Context& ctx, Request& own) {
        const Result<void> removed = GracePeriods::AwaitRemovals(ctx, removals);  // META-31
        if (!removed.has_value()) return Answer(RefuseFor(own, removed.error()));
        // After a failure it gets the queues that it holds.
        if (outcome != nullptr) static_cast<void>(MetadataLog::Await(ctx, outcome));
        if (!self_.config.lock_in_strict_mode) return answer(own);
        Context briefly = ctx.WithTimeout(kMajorityTimeout);
        const bool has_majority =
            replication_.AwaitMajority(briefly, metadata_.log().applied_offset()).has_value();
        return has_majority ? answer(own) : Answer(own.OkWithJson(wire::LockBatchResponseBody{}));
      });
}

Answer ClientProcessor::UnlockQueues(Request& request) {
  const auto body = request.DecodeJson<wire::UnlockBatchRequestBody>();
  if (!body.has_value()) {
    return request.Refuse(ResponseCode::kSystemError, body.error().ToString());
  }
  const std::optional<LocksChange> release =
      metadata_.queue_locks().Release(body->consumer_group, body->client_id, body->mq_set);
  if (!release.has_value()) return request.Ok();
  if (const Result<void> room = metadata_.log().CheckRoom(); !room.has_value()) {
    return RefuseFor(request, room.error());
  }
  const MetadataLog::Outcome outcome = metadata_.queue_locks().BeginRelease(*release);
  return dispatcher_.InFiber(
      std::move(request), kLockTimeout, [outcome](Context& ctx, Request& own) -> Answer {
        const Result<void> released = MetadataLog::Await(ctx, outcome);
        return released.has_value() ? own.Ok() : RefuseFor(own, released.error());
      });
}

Answer ClientProcessor::CheckCondition(Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::RegisterMessageFilterClassRequestHeader>());
  return CheckSelector(request, filter::kSqlType, header.class_name);
}

Answer ClientProcessor::CheckSelector(const Request& request, std::string_view type,
                                      std::string_view expression) {
  auto selector = selectors_.Select(self_.config, type, expression);
  if (selector.has_value()) return request.Ok();
  return request.Refuse(selector.error().code, std::move(selector.error().remark));
}

}  // namespace rmq::broker
