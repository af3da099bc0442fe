#include "broker/expiry/topic_retention.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "base/marks.h"
#include "broker/tables/backlog.h"
#include "broker/tables/lite_progress.h"
#include "broker/tables/undo.h"
#include "wire/admin_headers.h"

namespace rmq::broker {

using wire::ResponseCode;

Result<int64_t> TopicRetention::Raise(Context& ctx, const std::string& topic,
                                      std::optional<CommitLogOffset> floor,
                                      const UnreadAlarm::Cause& cause) {
  RMQ_TRY(const auto raising, raising_.Lock(ctx));
  RMQ_TRY(store_.SettleFloors(ctx));
  std::vector<store::QueueInfo> before = store_.Queues(topic);
  const size_t own_count = before.size();
  // Of the many lite topics, only those with a backlog are kept for the report.
  const Consumers consumers(metadata_);
  RMQ_TRY(ForEachLiteQueue(&ctx, store_, topic, [&](const store::QueueInfo& queue) {
    const auto is_owed = [&](const std::string& group) {
      return BacklogIn(metadata_, group, queue).count() > 0;
    };
    if (std::ranges::any_of(consumers.Of(queue.topic), is_owed)) before.push_back(queue);
  }));
  const FloorsChange change{.topics = {topic},
                            .floor = floor.transform([](CommitLogOffset at) { return at.value; })};
  std::vector<TableChange> record = {metadata_.floors().Encode(change)};
  if (!floor.has_value()) {
    // RECOVER-2.
    const RecoveryEntry removal = RemovalOf(metadata_, wire::kPurgedTopicKind, topic);
    const store::StoreStats stats = store_.Stats();
    const bool is_storing = stats.pending_put_count > 0 || store_.BusyFor() > nanoseconds(0) ||
                            stats.written_offset > stats.readable_offset;
    if (removal.message_count > 0 || is_storing)
      record.push_back(metadata_.recoveries().Adding(removal));
  }
  RMQ_TRY(MetadataLog::Await(
      ctx, metadata_.log().Begin(std::move(record),
                                 floor.has_value() ? Flush::kAsMessages : Flush::kSync)));
  RMQ_TRY(store_.SettleFloors(ctx));
  std::vector<store::Expiry::Queue> hidden;
  int64_t count = 0;
  for (size_t i = 0; i < before.size(); ++i) {
    const store::QueueInfo& queue = before[i];
    const QueueOffset min = store_.MinOffset(queue.topic, queue.queue_id).value_or(queue.min);
    if (min <= queue.min) continue;
    hidden.push_back({queue.topic, queue.queue_id, queue.min, min});
    if (i < own_count) count += min - queue.min;
  }
  alarm_.Going(cause, hidden);
  leases_.WakePops(topic);
  return count;
}

// RETAIN-17.
Answer TopicRetention::Purge(Context& ctx, Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::PurgeTopicRequestHeader>());
  if (metadata_.topics().Find(header.topic) == nullptr) {
    return request.Refuse(ResponseCode::kTopicNotExist,
                          fmt::format("topic[{}] not exist", header.topic));
  }
  if (metadata_.topics().IsSystem(header.topic)) {
    return request.Refuse(
        ResponseCode::kInvalidParameter,
        fmt::format("topic[{}] is of the system, and can't be purged", header.topic));
  }
  const Result<int64_t> count =
      Raise(ctx, header.topic, std::nullopt, {DropReason::kPurgedUnread, "the topic was purged"});
  if (!count.has_value()) return RefuseFor(request, count.error());
  request.changed_values().Note(fmt::format("Topic:{} messages", header.topic),
                                fmt::to_string(*count), "0");
  // Slaves that serve readers have had their time when the operator is answered.
  RMQ_TRY(OperatorChange change, changes_.Begin(ctx));
  change.Publish(ctx);
  return request.OkWith(wire::PurgeTopicResponseHeader{.purged_count = *count});
}

// RETAIN-16.
Result<void> TopicRetention::Expire(Context& ctx, MessageAges& ages, const std::string& topic,
                                    milliseconds time) {
  RMQ_TRY(const MessageAges::Boundary young, ages.FindYounger(ctx, topic, time));
  if (!young.has_older) return {};
  RMQ_REACHED("broker: messages pass the reserve.time of their topic");
  RMQ_TRY(leases_.DeadLetter(ctx, topic, young.at));
  RMQ_TRY(Raise(ctx, topic, young.at,
                {DropReason::kExpiredUnread, "the reserve.time of the topic is over"}));
  return {};
}

void TopicRetention::Run(Context& ctx) {
  MessageAges ages(self_.runtime.clock(), store_);
  do {
    std::vector<std::pair<std::string, milliseconds>> times;
    const auto note = [&](const std::string& name, const wire::TopicConfig& topic) {
      const milliseconds time = wire::ReserveTimeOf(topic.attributes);
      if (time.count() > 0 && !metadata_.topics().IsSystem(name)) times.emplace_back(name, time);
    };
    if (!ForEachInSteps(ctx, metadata_.topics().all(), note).has_value()) return;
    for (const auto& [topic, time] : times) {
      if (!ctx.Pace().has_value()) return;
      const Result<void> expired = Expire(ctx, ages, topic, time);
      if (expired.has_value() || !ctx.Check().has_value()) continue;
      RMQ_LOG(self_.runtime.log(), kWarn, "broker",
              "the reserve.time of topic {} can't be applied, trying again: {}", topic,
              expired.error().ToString());
    }
  } while (ctx.SleepFor(milliseconds(self_.config.clean_resource_interval_ms)).has_value());
}

}  // namespace rmq::broker
