#include "broker/admin/lite_lag.h"

#include <algorithm>

#include "wire/light_queues.h"

namespace rmq::broker {

Result<LiteLag> MeasureLiteLag(Context& ctx, const store::MessageStore& store, Metadata& metadata,
                               const BoundGroup& group, size_t top_count) {
  LiteLag total;
  const auto is_deeper = [](const wire::LiteLagInfo& one, const wire::LiteLagInfo& other) {
    return one.lag_count != other.lag_count ? one.lag_count > other.lag_count
                                            : one.lite_topic < other.lite_topic;
  };
  const auto keep_deepest = [&] {
    std::ranges::sort(total.deepest, is_deeper);
    total.deepest.resize(std::min(total.deepest.size(), top_count));
  };
  RMQ_TRY(ForEachLiteQueue(&ctx, store, group.settings.parent, [&](const store::QueueInfo& queue) {
    const auto progress = LiteProgressIn(metadata, group.name, group.settings, queue);
    if (!progress.has_value()) return;
    total.end_sum += queue.max.value;
    total.lag += progress->lag;
    total.in_flight += progress->in_flight;
    ++total.topic_count;
    if (progress->lag == 0 || top_count == 0) return;
    total.deepest.push_back({.consumer_offset = progress->floor.value,
                             .lag_count = progress->lag,
                             .lite_topic = std::string(wire::LiteTopicOfQueue(queue.topic))});
    if (total.deepest.size() > 2 * top_count) keep_deepest();
  }));
  keep_deepest();
  return total;
}

}  // namespace rmq::broker
