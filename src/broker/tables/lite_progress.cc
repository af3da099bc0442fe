#include "broker/tables/lite_progress.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "wire/light_queues.h"

namespace rmq::broker {

std::optional<LiteProgress> LiteProgressIn(Metadata& metadata, const std::string& group,
                                           const wire::LiteGroup& settings,
                                           const store::QueueInfo& queue) {
  const auto committed = metadata.offsets().Find(group, queue.topic, 0);
  if (!committed.has_value() && !settings.is_wildcard &&
      metadata.lite_subscriptions().ClientsOf(group, wire::LiteTopicOfQueue(queue.topic)).empty()) {
    return std::nullopt;
  }
  const auto within = [&](int64_t offset) {
    return std::clamp(QueueOffset{offset}, queue.min, queue.max);
  };
  LiteProgress progress;
  progress.floor = progress.next = within(committed.value_or(queue.min).value);
  if (const PopQueue* popped = metadata.leases().InUse(group, queue.topic, 0)) {
    progress.floor = within(popped->floor());
    progress.next = within(popped->next());
    progress.in_flight = std::min(popped->pending_count(), progress.next - progress.floor);
  }
  progress.lag = (queue.max - progress.next) + progress.in_flight;
  return progress;
}

Result<wire::LiteGroup> CheckLiteGroup(Metadata& metadata, std::string_view group,
                                       std::string_view parent) {
  if (metadata.topics().FindLiteParent(parent) == nullptr) {
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("topic[{}] has no lite topics: it lacks message.type=LITE", parent));
  }
  std::optional<wire::LiteGroup> settings = metadata.groups().FindLite(group);
  if (settings.has_value() && settings->parent == parent) return *std::move(settings);
  return Fail(ErrorCode::kInvalidArgument,
              fmt::format("group[{}] lacks the attribute lite.bind.topic={}", group, parent));
}

std::vector<BoundGroup> BoundGroups(Metadata& metadata, std::string_view parent) {
  std::vector<BoundGroup> groups;
  for (const auto& [name, config] : metadata.groups().all()) {
    std::optional<wire::LiteGroup> settings = wire::LiteGroup::Of(config.attributes);
    if (settings.has_value() && (parent.empty() || settings->parent == parent)) {
      groups.push_back({.name = name, .settings = *std::move(settings)});
    }
  }
  return groups;
}

Result<void> ForEachLiteQueue(Context* ctx, const store::MessageStore& store,
                              std::string_view parent,
                              const std::function<void(const store::QueueInfo&)>& visit) {
  constexpr size_t kQueuesInOneTurn = 500;
  const std::string prefix =
      parent.empty() ? std::string(wire::kLiteQueuePrefix) : wire::LiteQueueName(parent, "");
  for (std::string after;;) {
    std::vector<store::QueueInfo> queues = store.LightQueues(prefix, after, kQueuesInOneTurn);
    for (const store::QueueInfo& queue : queues) visit(queue);
    if (queues.size() < kQueuesInOneTurn) return {};
    after = std::move(queues.back().topic);
    if (ctx != nullptr) RMQ_TRY(ctx->Yield());
  }
}

}  // namespace rmq::broker
