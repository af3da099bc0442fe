#include "broker/tables/lite_progress.h"

#include <fmt/format.h>

#include <optional>
#include <utility>

#include "wire/light_queues.h"

namespace rmq::broker {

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
  for (const std::string& name : metadata.groups().bound()) {
    std::optional<wire::LiteGroup> settings = metadata.groups().FindLite(name);
    if (settings.has_value() && (parent.empty() || settings->parent == parent)) {
      groups.push_back({.name = name, .settings = *std::move(settings)});
    }
  }
  return groups;
}

Result<void> ForEachLiteQueue(Context* ctx, const store::MessageStore& store,
                              std::string_view parent,
                              const std::function<void(const store::QueueInfo&)>& visit) {
  const std::string prefix =
      parent.empty() ? std::string(wire::kLiteQueuePrefix) : wire::LiteQueueName(parent, "");
  return ForEachLightQueue(ctx, store, prefix, visit);
}

Result<void> ForEachLightQueue(Context* ctx, const store::MessageStore& store,
                               std::string_view prefix,
                               const std::function<void(const store::QueueInfo&)>& visit) {
  constexpr size_t kQueuesInOneTurn = 500;
  for (std::string after;;) {
    std::vector<store::QueueInfo> queues = store.LightQueues(prefix, after, kQueuesInOneTurn);
    for (const store::QueueInfo& queue : queues) visit(queue);
    if (queues.size() < kQueuesInOneTurn) return {};
    after = std::move(queues.back().topic);
    if (ctx != nullptr) RMQ_TRY(ctx->AwaitTurn());
  }
}

}  // namespace rmq::broker
