#include "broker/admin/lag_meter.h"

#include <algorithm>

#include "broker/admin/measures.h"
#include "broker/consume/light_backlogs.h"
#include "broker/members/differences.h"
#include "broker/tables/backlog.h"
#include "runtime/steps.h"
#include "wire/message.h"

namespace rmq::broker {
namespace {

std::string LagLabels(Metadata& metadata, const std::string& group, const std::string& topic) {
  return metrics::Labels(
      {{"consumer_group", group},
       {"is_retry", metrics::TrueOrFalse(wire::IsRetryTopic(topic))},
       {"is_system", metrics::TrueOrFalse(IsOfSystem(metadata.topics(), topic, group))},
       {"topic", topic}});
}

}  // namespace

Result<void> LagMeter::Measure(Context& ctx, Context& reading, metrics::Page& page) {
  auto& lag =
      page.Gauge("rocketmq_consumer_lag_messages", "Messages a consumer group has not committed.");
  auto& in_flight = page.Gauge("rocketmq_consumer_inflight_messages", "Of those, the pulled ones.");
  auto& ready = page.Gauge("rocketmq_consumer_ready_messages", "Of those, the ones not pulled.");
  auto& lag_age =
      page.Gauge("rocketmq_consumer_lag_latency_milliseconds",
                 "The age of the oldest message that a consumer group has not committed.");
  auto& ready_age =
      page.Gauge("rocketmq_consumer_queueing_latency_milliseconds",
                 "The age of the oldest message that a consumer group has not pulled.");
  auto& limited = page.Gauge(
      "rocketmq_pop_pending_limit_reached",
      "1 while a consumer group gets no new messages because too many are unacknowledged.");
  places_before_ = std::exchange(places_, {});
  const wire::DataVersion& version = metadata_.topics().data_version();
  if (std::exchange(topics_version_, version) != version) places_before_.clear();

  RMQ_TRY(const auto sums, SumLightBacklogs(ctx, store_, metadata_, /*top_count=*/0));
  for (const auto& [name, sum] : sums) {
    const std::string labels = metrics::Labels({{"consumer_group", name.group},
                                                {"is_retry", "false"},
                                                {"is_system", "false"},
                                                {"topic", name.topic}});
    lag.Add(sum.count, labels);
    in_flight.Add(sum.pending_count, labels);
    ready.Add(sum.count - sum.pending_count, labels);
  }
  const auto measure = [&](const std::string& group, const wire::TopicConfig& config) {
    const std::string topic = config.topic_name;  // It may be deleted during the reads.
    const auto [uncommitted, unpulled] = WaitingFor(group, config);
    const std::string labels = LagLabels(metadata_, group, topic);
    lag.Add(uncommitted.count, labels);
    in_flight.Add(uncommitted.count - unpulled.count, labels);
    ready.Add(unpulled.count, labels);
    const Cursors& cursors = metadata_.cursors();
    if (const std::string of_group = OffsetKey(topic, group); cursors.popped().contains(of_group)) {
      const bool is_limited =
          cursors.lease_count() >= self_.config.pop_max_pending ||
          cursors.LeaseCountOf(of_group) >= self_.config.pop_max_pending_per_group;
      limited.Add(int64_t{is_limited ? 1 : 0}, labels);
    }
    if (const auto age = AgeMs(reading, topic, uncommitted)) lag_age.Add(*age, labels);
    if (const auto age = AgeMs(reading, topic, unpulled)) ready_age.Add(*age, labels);
  };
  RMQ_TRY(MeasureDifferences(ctx, page));
  const Consumers consumers(metadata_);
  return ForEachInSteps(
      ctx, metadata_.cursors().all(), [&](std::string_view key, auto& /*offsets*/) {
        const std::string group(GroupOfKey(key));
        const wire::TopicConfig* config = metadata_.topics().Find(TopicOfKey(key));
        if (config == nullptr || group == wire::kTransGroup) return;
        ctx.Spend(config->read_queue_nums);
        if (consumers.IsOwed(group, config->topic_name)) measure(group, *config);
      });
}

// Client ids and filters change with each deployment, so they are no labels.
Result<void> LagMeter::MeasureDifferences(Context& ctx, metrics::Page& page) {
  auto& variants =
      page.Gauge("rocketmq_consumer_subscription_variants",
                 "In how many ways the members of a consumer group subscribe, if they differ.");
  auto& owed = page.Gauge("rocketmq_consumer_owed_messages",
                          "Messages that wait for a member that selects them.");
  auto& blocked = page.Gauge("rocketmq_consumer_blocked_queues",
                             "Queues in which an ordered consumer group waits for such a member.");
  return ForEachInSteps(
      ctx, metadata_.groups().all(), [&](const std::string& group, auto& /*config*/) {
        for (const wire::TopicDifference& difference : DifferencesOf(metadata_, group)) {
          const std::string labels = LagLabels(metadata_, group, difference.topic);
          variants.Add(std::ssize(difference.filters) + (difference.unsubscribed_count > 0 ? 1 : 0),
                       labels);
          owed.Add(difference.owed_count, labels);
          blocked.Add(std::ssize(difference.blocked_queue_ids), labels);
        }
      });
}

std::pair<LagMeter::Waiting, LagMeter::Waiting> LagMeter::WaitingFor(
    const std::string& group, const wire::TopicConfig& topic) const {
  const bool online = metadata_.clients().FindConsumers(group) != nullptr;
  Waiting uncommitted;
  Waiting unpulled;
  for (const Backlog& backlog : BacklogsIn(store_, metadata_, group, topic)) {
    if (backlog.count() == 0) continue;
    uncommitted.count += backlog.count();
    uncommitted.firsts.emplace_back(backlog.queue_id, backlog.first);
    QueueOffset next = backlog.next;
    if (online && !backlog.is_popped) {
      next =
          std::max(next, traffic_.Next(group, topic.topic_name, backlog.queue_id).value_or(next));
    }
    if (next >= backlog.end) continue;
    unpulled.count += backlog.end - next;
    unpulled.firsts.emplace_back(backlog.queue_id, next);
  }
  return {std::move(uncommitted), std::move(unpulled)};
}

// The oldest of several is the first in the log: one message is read for all queues.
std::optional<int64_t> LagMeter::AgeMs(Context& reading, const std::string& topic,
                                       const Waiting& waiting) {
  Place* oldest = nullptr;
  bool located = true;
  for (const auto& [queue_id, offset] : waiting.firsts) {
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
