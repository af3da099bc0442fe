#include "broker/consume/offset_processor.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/buggify.h"
#include "base/marks.h"
#include "broker/consume/offset_values.h"
#include "broker/tables/undo.h"
#include "store/first_behind.h"
#include "wire/inspection.h"
#include "wire/light_queues.h"
#include "wire/offset_headers.h"
#include "wire/operator_field.h"

namespace rmq::broker {

using wire::ResponseCode;

namespace {

constexpr seconds kQueueReadTimeout{3};  // clients wait 5 s

Answer AnswerNewGroup(const Request& request, std::optional<QueueOffset> start) {
  if (start.has_value()) {
    return request.OkWith(wire::QueryConsumerOffsetResponseHeader{.offset = start->value});
  }
  RMQ_REACHED("broker: a group has no offset to begin with");
  return request.Refuse(ResponseCode::kQueryNotFound,
                        "Not found, maybe this group consumer boot first");
}

}  // namespace

// BROKER-20: a group without an offset starts at 0 only where that is not far behind; else the
// client decides by its consumeFromWhere.
Answer OffsetProcessor::QueryConsumerOffset(Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::QueryConsumerOffsetRequestHeader>());
  if (request.command().ext_fields.Find(wire::kInspectField) == kInspectStart) {
    return starts_.Inspect(request, header.consumer_group, header.topic);
  }
  const auto committed =
      metadata_.offsets().Find(header.consumer_group, header.topic, header.queue_id);
  if (committed.has_value()) {
    return request.OkWith(wire::QueryConsumerOffsetResponseHeader{.offset = committed->value});
  }
  if (!header.set_zero_if_not_found.value_or(true)) return AnswerNewGroup(request, std::nullopt);
  starts_.NoteStart(header.consumer_group, header.topic);
  const int64_t min = store_.MinOffset(header.topic, header.queue_id).value_or(QueueOffset{}).value;
  if (min == 0 && store_.InMemory(store_.MinCommitLogOffset()) &&
      !RMQ_BUGGIFY("broker: the start of a new consumer group is read from its queue")) {
    return AnswerNewGroup(request, QueueOffset{0});
  }
  return dispatcher_.InFiber(std::move(request), kQueueReadTimeout,
                             [this, header](Context& ctx, Request& own) -> Answer {
                               const auto start = StartWithoutOffset(ctx, header);
                               if (!start.has_value()) return RefuseFor(own, start.error());
                               return AnswerNewGroup(own, *start);
                             });
}

// Empty: the client decides.
Result<std::optional<QueueOffset>> OffsetProcessor::StartWithoutOffset(
    Context& ctx, const wire::QueryConsumerOffsetRequestHeader& header) {
  const QueueOffset min = store_.MinOffset(header.topic, header.queue_id).value_or(QueueOffset{});
  if (min.value == 0) {
    const auto first = store_.UnitAt(ctx, header.topic, header.queue_id, min);
    if (!first.has_value() && first.error().code() != ErrorCode::kNotFound) {
      return Fail(first.error());
    }
    if (!first.has_value() || store_.InMemory(first->offset)) return min;
  }
  if (store_.MaxOffset(header.topic, header.queue_id) <= min) return std::nullopt;
  // POP-26.
  RMQ_TRY(const auto start, starts_.FetchStart(ctx, header.consumer_group, header.topic));
  if (!start.has_value()) return std::nullopt;
  RMQ_TRY(const bool is_owed, starts_.IsAllAfter(ctx, header.topic, header.queue_id, *start));
  return is_owed ? std::optional(min) : std::nullopt;
}

Result<void> OffsetProcessor::BeginInAllQueues(Context& ctx, const std::string& group,
                                               const std::string& topic) {
  const auto lacks_offset = [&](int32_t queue_id) {
    const wire::TopicConfig* config = metadata_.topics().Find(topic);
    return config != nullptr && queue_id < metadata_.topics().ReadableQueueCount(*config) &&
           metadata_.log().is_master() && metadata_.groups().FindAdmitted(group) != nullptr &&
           !metadata_.offsets().Find(group, topic, queue_id).has_value();
  };
  const wire::TopicConfig* config = metadata_.topics().Find(topic);
  const int32_t count = config == nullptr ? 0 : metadata_.topics().ReadableQueueCount(*config);
  for (int32_t queue_id = 0; queue_id < count; ++queue_id) {
    if (!lacks_offset(queue_id)) continue;
    starts_.NoteStart(group, topic);
    const QueueOffset end = store_.MaxOffset(topic, queue_id).value_or(QueueOffset{});
    RMQ_TRY(
        const auto start,
        StartWithoutOffset(ctx, {.consumer_group = group, .topic = topic, .queue_id = queue_id}));
    RMQ_BUGGIFY_PAUSE(ctx, "broker: a queue that no member reads gets its offset late");
    // The topic may have been deleted and made again during the reads.
    if (!lacks_offset(queue_id) || store_.MaxOffset(topic, queue_id).value_or(QueueOffset{}) < end)
      continue;
    RMQ_REACHED("broker: a queue that no member reads gets an offset");
    metadata_.offsets().Commit(group, topic, queue_id, start.value_or(end));
  }
  return {};
}

Answer OffsetProcessor::UpdateConsumerOffset(Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::UpdateConsumerOffsetRequestHeader>());
  if (metadata_.groups().FindAdmitted(header.consumer_group) == nullptr) {
    return request.Refuse(ResponseCode::kSubscriptionGroupNotExist,
                          fmt::format("Group {} not exist!", header.consumer_group));
  }
  const wire::TopicConfig* topic = metadata_.topics().FindReadable(header.topic);
  if (topic == nullptr) {
    RMQ_REACHED("broker: a commit for an unknown topic");
    return request.Refuse(ResponseCode::kTopicNotExist,
                          fmt::format("Topic {} not exist!", header.topic));
  }
  // A client that makes up queues would fill memory with their offsets. One that the topic has had
  // still holds messages to consume.
  const int32_t queues = std::max(topic->read_queue_nums, topic->write_queue_nums);
  const bool exists = header.queue_id >= 0 && header.queue_id < queues;
  if (!exists && !store_.MaxOffset(header.topic, header.queue_id).has_value()) {
    RMQ_REACHED("broker: a commit for a queue that its topic lacks");
    return request.Refuse(ResponseCode::kSystemError,
                          fmt::format("queueId[{}] is illegal, topic[{}] has {} queues",
                                      header.queue_id, header.topic, queues));
  }
  // Java's consumers don't wait for an answer, as mqadmin does (BROKER-ADMIN-15).
  const ConsumerGroup* group = metadata_.clients().FindConsumers(header.consumer_group);
  const bool by_operator = !request.command().IsOneway() &&
                           (group == nullptr || !group->subscriptions.contains(header.topic));
  const QueueReader reader{
      .connection = request.connection()->id(),
      .group = header.consumer_group,
      .topic = header.topic,
      .queue_id = header.queue_id,
      .is_operator = request.command().ext_fields.Find(wire::kByOperatorField).has_value()};
  if (reader.is_operator) {
    NoteOffsetValues(request, metadata_.offsets(),
                     {{OffsetKey(header.topic, header.consumer_group),
                       {{header.queue_id, header.commit_offset}}}});
  }
  // RECOVER-3.
  const bool keeps_undo = metadata_.log().is_master() && reader.is_operator;
  if (keeps_undo) RMQ_TRY(metadata_.log().CheckRoom());
  const int64_t replaced = keeps_undo ? operator_commits_.PositionOf(reader) : 0;
  const auto committed = positions_.Commit(reader, header.commit_offset, by_operator);
  if (!committed.has_value()) {
    RMQ_REACHED("broker: a commit outside of its queue");
    return request.Refuse(ResponseCode::kSystemError, committed.error().message());
  }
  if (by_operator) {
    metadata_.leases().FollowCommit(header.consumer_group, header.topic, header.queue_id);
  }
  if (!keeps_undo) return request.Ok();
  return WithUndoId(request.Ok(), operator_commits_.Keep(reader, replaced, request.arrived()));
}

Answer OffsetProcessor::GetMaxOffset(Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::GetMaxOffsetRequestHeader>());
  if (store::IsAllCommitted(store_) &&
      !RMQ_BUGGIFY("broker: the end of a queue is found in a fiber")) {
    const QueueOffset max = store_.MaxOffset(header.topic, header.queue_id).value_or(QueueOffset{});
    return request.OkWith(wire::GetMaxOffsetResponseHeader{.offset = max.value});
  }
  return dispatcher_.InFiber(
      std::move(request), kQueueReadTimeout, [this, header](Context& ctx, Request& own) -> Answer {
        const auto end = store::CommittedEnd(ctx, store_, header.topic, header.queue_id);
        if (!end.has_value()) return RefuseFor(own, end.error());
        return own.OkWith(wire::GetMaxOffsetResponseHeader{.offset = end->value});
      });
}

Answer OffsetProcessor::GetMinOffset(Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::GetMinOffsetRequestHeader>());
  const auto min = store_.MinOffset(header.topic, header.queue_id);
  return request.OkWith(
      wire::GetMinOffsetResponseHeader{.offset = min.value_or(QueueOffset{}).value});
}

Answer OffsetProcessor::SearchOffset(Context& ctx, Request& request) {
  RMQ_TRY(auto header, request.Decode<wire::SearchOffsetRequestHeader>());
  if (!header.lite_topic.empty()) {
    header.topic = wire::LiteQueueName(header.topic, header.lite_topic);
    header.queue_id = 0;
  }
  const auto boundary = header.boundary_type == wire::BoundaryType::kUpper
                            ? store::TimeBoundary::kUpper
                            : store::TimeBoundary::kLower;
  const Result<QueueOffset> offset = [&]() -> Result<QueueOffset> {
    RMQ_TRY(const QueueOffset found, store_.OffsetByTime(ctx, header.topic, header.queue_id,
                                                         WallTime{header.timestamp}, boundary));
    RMQ_TRY(const QueueOffset end, store::CommittedEnd(ctx, store_, header.topic, header.queue_id));
    return std::min(found, end);
  }();
  if (!offset.has_value()) {
    RMQ_REACHED("broker: no offset can be found for a time");
    return RefuseFor(request, offset.error());
  }
  return request.OkWith(wire::SearchOffsetResponseHeader{.offset = offset->value});
}

Answer OffsetProcessor::GetEarliestStoreTime(Context& ctx, Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::GetEarliestMsgStoretimeRequestHeader>());
  const auto time = store_.EarliestStoreTime(ctx, header.topic, header.queue_id);
  // Java answers -1 for a queue without messages.
  const bool none = !time.has_value() && time.error().code() == ErrorCode::kNotFound;
  if (!time.has_value() && !none) {
    return RefuseFor(request, time.error());
  }
  return request.OkWith(
      wire::GetEarliestMsgStoretimeResponseHeader{.timestamp = none ? -1 : time->ms});
}

}  // namespace rmq::broker
