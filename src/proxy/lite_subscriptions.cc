#include "proxy/lite_subscriptions.h"

#include <fmt/format.h>

#include <algorithm>

#include "wire/json_bean.h"
#include "wire/light_queues.h"
#include "wire/lite_headers.h"

namespace rmq::proxy {
namespace {

constexpr seconds kUnsubscribeTimeout{10};

Outcome<wire::LiteAction> LiteActionOf(const v2::SyncLiteSubscriptionRequest& request) {
  if (request.action() < 0 ||
      request.action() > std::to_underlying(wire::LiteAction::kCompleteRemove)) {
    return Refuse(v2::BAD_REQUEST, fmt::format("there is no action {}", request.action()));
  }
  return static_cast<wire::LiteAction>(request.action());
}

std::optional<wire::OffsetOption> OffsetOptionOf(const v2::OffsetOption& option) {
  using enum wire::OffsetOptionType;
  if (option.has_policy()) return wire::OffsetOption{kPolicy, option.policy()};
  if (option.has_offset()) return wire::OffsetOption{kOffset, option.offset()};
  if (option.has_tail_n()) return wire::OffsetOption{kTailN, option.tail_n()};
  if (option.has_timestamp()) return wire::OffsetOption{kTimestamp, option.timestamp()};
  return std::nullopt;
}

std::vector<BrokerRequest> ForEachBroker(const TopicInfo& topic, const Caller& caller,
                                         const wire::LiteSubscriptionRequest& change,
                                         Tick deadline) {
  wire::RemotingCommand command = wire::MakeRequest(wire::RequestCode::kLiteSubscriptionCtl);
  command.body = Bytes::Copy(wire::ToJson(wire::LiteSubscriptionCtlRequestBody{{change}}));
  std::vector<BrokerRequest> requests;
  requests.reserve(topic.brokers.size());
  for (const wire::QueueData& broker : topic.brokers) {
    requests.push_back({.broker = broker.broker_name,
                        .topic = change.topic,
                        .principal = caller.principal,
                        .command = command,
                        .deadline = deadline});
  }
  return requests;
}

}  // namespace

Outcome<void> CheckLiteTopic(const ProxyConfig& config, const std::string& parent,
                             const std::string& lite_topic) {
  if (std::ssize(lite_topic) > config.max_lite_topic_bytes) {
    return Refuse(v2::ILLEGAL_LITE_TOPIC,
                  fmt::format("a lite topic has {} bytes at most (maxLiteTopicSize)",
                              config.max_lite_topic_bytes));
  }
  const Result<void> valid = wire::ValidateLiteTopic(parent, lite_topic);
  if (valid.has_value()) return {};
  return Refuse(v2::ILLEGAL_LITE_TOPIC, valid.error().message());
}

Outcome<void> SyncLiteSubscription(Context& ctx, const Parts& parts, const Caller& caller,
                                   v2::SyncLiteSubscriptionRequest& request,
                                   v2::StatusResponse& /*response*/) {
  RMQ_TRY(CheckGroup(request.group()));
  RMQ_TRY(const wire::LiteAction action, LiteActionOf(request));
  RMQ_TRY(const TopicPtr topic, parts.catalog.Topic(ctx, request.topic(), Freshness::kCached));
  wire::LiteSubscriptionRequest change{.action = action,
                                       .client_id = ValidUtf8(caller.client->id),
                                       .group = request.group().name(),
                                       .offset_option = OffsetOptionOf(request.offset_option()),
                                       .topic = request.topic().name(),
                                       .version = request.version()};
  for (const std::string& lite_topic : request.lite_topic_set()) {
    RMQ_TRY(CheckLiteTopic(parts.config, change.topic, lite_topic));
    change.lite_topic_set.insert(lite_topic);
  }
  // The brokers must know where to tell the client that it is displaced.
  parts.clients.NotePoll(*caller.client, change.group, change.topic, {});
  caller.client->is_lite_consumer = true;
  const auto answers =
      parts.brokers.CallAll(ctx, ForEachBroker(*topic, caller, change, ctx.deadline()));
  // A broker that is down learns the set when the client repeats it. It would miss an offset.
  const bool may_miss_some =
      !change.offset_option.has_value() && !std::ranges::all_of(answers, IsPassingFailure);
  for (const Result<wire::RemotingCommand>& answer : answers) {
    if (!may_miss_some || !IsPassingFailure(answer)) RMQ_TRY(Accepted(answer));
  }
  return {};
}

void EndLiteSubscriptions(const Parts& parts, const Caller& caller) {
  const Client& client = *caller.client;
  if (!client.is_lite_consumer) return;
  const Tick deadline = parts.runtime.executor().Now() + kUnsubscribeTimeout;
  for (const auto& [parent, subscription] : client.subscriptions) {
    const TopicPtr topic = parts.catalog.KnownTopic(parent);
    if (topic == nullptr) continue;
    const wire::LiteSubscriptionRequest change{.action = wire::LiteAction::kCompleteRemove,
                                               .client_id = ValidUtf8(client.id),
                                               .group = client.group,
                                               .topic = parent};
    for (BrokerRequest& request : ForEachBroker(*topic, caller, change, deadline)) {
      parts.brokers.Send(std::move(request), [](const Result<wire::RemotingCommand>&) {});
    }
  }
}

}  // namespace rmq::proxy
