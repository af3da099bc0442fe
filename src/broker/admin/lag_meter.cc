#include "broker/admin/lag_meter.h"

#include <algorithm>

#include "base/text.h"
#include "broker/admin/lag_scope.h"
#include "broker/admin/lite_lag.h"
#include "broker/admin/measures.h"
#include "wire/message.h"

namespace rmq::broker {

Result<void> LagMeter::Measure(Context& ctx, Context& reading, metrics::Page& page) {
  auto& lag = page.Gauge("rocketmq_consumer_lag_messages", "Messages a group has not committed.");
  auto& in_flight = page.Gauge("rocketmq_consumer_inflight_messages", "Of those, the pulled ones.");
  auto& ready = page.Gauge("rocketmq_consumer_ready_messages", "Of those, the ones not pulled.");
  auto& lag_age = page.Gauge("rocketmq_consumer_lag_latency_milliseconds",
                             "The age of the oldest message that a group has not committed.");
  auto& ready_age = page.Gauge("rocketmq_consumer_queueing_latency_milliseconds",
                               "The age of the oldest message that a group has not pulled.");
  auto& limited = page.Gauge("rocketmq_pop_pending_limit_reached",
                             "1 while a group gets no new messages, for too many are pending.");
  places_before_ = std::exchange(places_, {});
  const wire::DataVersion& version = metadata_.topics().data_version();
  if (std::exchange(topics_version_, version) != version) places_before_.clear();

  // LITE-10: one series for all lite topics of a group.
  for (const BoundGroup& group : BoundGroups(metadata_, "")) {
    if (metadata_.topics().FindLiteParent(group.settings.parent) == nullptr) continue;
    RMQ_TRY(const LiteLag lite, MeasureLiteLag(ctx, store_, metadata_, group, /*top_count=*/0));
    const std::string labels = metrics::Labels({{"consumer_group", group.name},
                                                {"is_retry", "false"},
                                                {"is_system", "false"},
                                                {"topic", group.settings.parent}});
    lag.Add(lite.lag, labels);
    in_flight.Add(lite.in_flight, labels);
    ready.Add(lite.lag - lite.in_flight, labels);
  }
  return metrics::ForEachInTurns(
      ctx, metadata_.offsets().all(), [&](std::string_view key, auto& done) {
        const std::string topic(TakePart(key, '@'));
        const std::string group(key);
        if (!IsConsumed(group, topic)) return;
        const auto [uncommitted, unpulled] = BacklogsOf(group, topic, done);
        const std::string labels = metrics::Labels(
            {{"consumer_group", group},
             {"is_retry", metrics::TrueOrFalse(wire::IsRetryTopic(topic))},
             {"is_system", metrics::TrueOrFalse(IsOfSystem(metadata_.topics(), topic, group))},
             {"topic", topic}});
        lag.Add(uncommitted.count, labels);
        in_flight.Add(uncommitted.count - unpulled.count, labels);
        ready.Add(unpulled.count, labels);
        const PopLeases& leases = metadata_.leases();
        if (const std::string of_group = OffsetKey(topic, group); leases.all().contains(of_group)) {
          const bool is_limited =
              leases.pending_count() >= self_.config.pop_max_pending ||
              leases.PendingCountOf(of_group) >= self_.config.pop_max_pending_per_group;
          limited.Add(int64_t{is_limited ? 1 : 0}, labels);
        }
        if (const auto age = AgeMs(reading, topic, uncommitted)) lag_age.Add(*age, labels);
        if (const auto age = AgeMs(reading, topic, unpulled)) ready_age.Add(*age, labels);
      });
}

bool LagMeter::IsConsumed(const std::string& group, const std::string& topic) const {
  if (metadata_.topics().FindLiteParent(topic) != nullptr &&
      CheckLiteGroup(metadata_, group, topic).has_value()) {
    return false;
  }
  return group != wire::kTransGroup && group != kDrainGroup &&
         metadata_.topics().Find(topic) != nullptr &&
         IsStillConsumed(metadata_.clients(), group, topic);
}

std::pair<LagMeter::Backlog, LagMeter::Backlog> LagMeter::BacklogsOf(
    const std::string& group, const std::string& topic, const QueueOffsets& offsets) const {
  const wire::TopicConfig& config = *metadata_.topics().Find(topic);
  const auto beyond = UnreadBeyondReadQueues(store_, metadata_, group, config);
  const bool online = metadata_.clients().FindConsumers(group) != nullptr;
  std::pair<Backlog, Backlog> backlogs;
  for (const store::QueueInfo& queue : store_.Queues(topic)) {
    if (queue.queue_id >= config.read_queue_nums && !beyond.contains(queue.queue_id)) continue;
    const auto add = [&](Backlog& backlog, QueueOffset first) {
      if (first >= queue.max) return;
      backlog.count += queue.max - first;
      backlog.firsts.emplace_back(queue.queue_id, first);
    };
    const auto found = offsets.find(queue.queue_id);
    const QueueOffset committed =
        std::max(queue.min, QueueOffset{found == offsets.end() ? 0 : found->second});
    if (const PopQueue* popped =
            metadata_.leases().InUse(group, topic, queue.queue_id)) {  // POP-14
      const QueueOffset next = std::max(queue.min, QueueOffset{popped->next()});
      const QueueOffset floor = std::max(queue.min, QueueOffset{popped->floor()});
      add(backlogs.first, floor);
      backlogs.first.count -= std::max<int64_t>(next - floor - popped->pending_count(), 0);
      add(backlogs.second, next);
      continue;
    }
    const auto pulled = traffic_.Next(group, topic, queue.queue_id);
    add(backlogs.first, committed);
    add(backlogs.second, online ? std::max(committed, pulled.value_or(committed)) : committed);
  }
  return backlogs;
}

// The oldest of several is the first in the log: one message is read for all queues.
std::optional<int64_t> LagMeter::AgeMs(Context& reading, const std::string& topic,
                                       const Backlog& backlog) {
  Place* oldest = nullptr;
  bool located = true;
  for (const auto& [queue_id, offset] : backlog.firsts) {
    Place* place = Locate(reading, topic, queue_id, offset);
    if (place == nullptr) {
      located = false;
    } else if (oldest == nullptr || place->at < oldest->at) {
      oldest = place;
    }
  }
  if (!located) return std::nullopt;
  if (oldest == nullptr) return 0;
  if (!oldest->stored.has_value()) {
    if (!reading.Check().has_value()) return std::nullopt;
    const Bytes record = store_.MessageAt(reading, oldest->at).value_or(Bytes());
    const auto message = wire::DecodeStoredMessage(record.view());
    if (!message.has_value()) return std::nullopt;
    oldest->stored = message->store_time;
  }
  return std::max<int64_t>(self_.now().ms - oldest->stored->ms, 0);
}

LagMeter::Place* LagMeter::Locate(Context& reading, const std::string& topic, int32_t queue_id,
                                  QueueOffset offset) {
  Places::key_type key(topic, queue_id, offset);
  if (const auto known = places_.find(key); known != places_.end()) return &known->second;
  if (auto before = places_before_.extract(key)) {
    return &places_.insert(std::move(before)).position->second;
  }
  if (!reading.Check().has_value()) return nullptr;
  const auto unit = store_.UnitAt(reading, topic, queue_id, offset);
  if (!unit.has_value()) return nullptr;
  return &(places_[std::move(key)] = {.at = unit->offset});
}

}  // namespace rmq::broker
