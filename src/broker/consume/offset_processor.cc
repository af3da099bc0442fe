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

// CURSOR-4. This request is the only sign that a pull consumer begins at the last offset.
void NoteQuestionForEnd(Metadata& metadata, const Request& request,
                        const wire::GetMaxOffsetRequestHeader& header) {
  for (const auto& [group, queues] : metadata.cursors().OfTopic(header.topic)) {
    const Cursor* cursor = metadata.cursors().Find(group, header.topic, header.queue_id);
    if (cursor == nullptr || !cursor->notes().is_told) continue;
    if (metadata.clients().FindMemberOver(group, request.connection()->id()) == nullptr) continue;
    cursor->notes().has_asked_for_end = true;
  }
}

Answer RefuseAsNewGroup(const Request& request) {
  RMQ_REACHED("broker: a group has no offset to begin with");
  return request.Refuse(ResponseCode::kQueryNotFound,
                        "Not found, maybe this group consumer boot first");
}

}  // namespace

// BROKER-20.
Answer OffsetProcessor::QueryConsumerOffset(Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::QueryConsumerOffsetRequestHeader>());
  const auto inspection = request.command().ext_fields.Find(wire::kInspectField);
  if (inspection == kInspectStart) {
    return starts_.AnswerHasBegun(request, header.consumer_group, header.topic);
  }
  const bool is_of_broker = inspection == kInspectBegin;
  if (!starts_.LacksStart(header.consumer_group, header.topic) ||
      (!is_of_broker && !header.set_zero_if_not_found.value_or(true))) {
    return AnswerOffset(request, header);
  }
  return dispatcher_.InFiber(
      std::move(request), kQueueReadTimeout,
      [this, header, is_of_broker](Context& ctx, Request& own) -> Answer {
        const Result<void> begun =
            is_of_broker ? starts_.BeginProvisionally(ctx, header.consumer_group, header.topic)
                         : starts_.Begin(ctx, header.consumer_group, header.topic);
        return begun.has_value() ? AnswerOffset(own, header) : RefuseFor(own, begun.error());
      });
}

// CURSOR-4. After QUERY_NOT_FOUND the client chooses by its consumeFromWhere.
Answer OffsetProcessor::AnswerOffset(const Request& request,
                                     const wire::QueryConsumerOffsetRequestHeader& header) {
  const auto& [group, topic, queue_id, may_be_start] = header;
  const Cursor* cursor = metadata_.cursors().Find(group, topic, queue_id);
  const CursorStarts::Start start = starts_.StartOf(group, topic, queue_id);
  if (!may_be_start.value_or(true) && (cursor == nullptr || start.is_open)) {
    return RefuseAsNewGroup(request);
  }
  const QueueReader reader{request.connection()->id(), request.connection()->peer(), group, topic,
                           queue_id};
  const auto answer = [&](int64_t offset) {
    return request.OkWith(wire::QueryConsumerOffsetResponseHeader{.offset = offset});
  };
  if (!start.is_open) {
    if (cursor == nullptr) return answer(start.at.value);
    return answer(positions_.TellPosition(reader, *cursor));
  }
  const ClientChannel* member = metadata_.clients().FindMemberOver(group, reader.connection);
  // Only push consumers say truly where they begin.
  const bool wants_last = member != nullptr &&
                          member->consume_type != wire::ConsumeType::kActively &&
                          member->consume_from_where == wire::ConsumeFromWhere::kLastOffset;
  const bool is_young = start.at.value == 0;
  if ((member == nullptr || cursor == nullptr) && is_young) return answer(0);
  if (cursor == nullptr) return RefuseAsNewGroup(request);
  cursor->notes().is_told = true;
  cursor->notes().has_asked_for_end = false;
  if (member != nullptr) first_pulls_.NoteServed(reader);
  return wants_last ? answer(start.at.value) : RefuseAsNewGroup(request);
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
      .peer = request.connection()->peer(),
      .group = header.consumer_group,
      .topic = header.topic,
      .queue_id = header.queue_id,
      .is_operator = request.command().ext_fields.Find(wire::kByOperatorField).has_value()};
  if (reader.is_operator) {
    NoteOffsetValues(request, metadata_.cursors(),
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
  if (!keeps_undo) return request.Ok();
  return WithUndoId(request.Ok(), operator_commits_.Keep(reader, replaced, request.arrived()));
}

Answer OffsetProcessor::GetMaxOffset(Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::GetMaxOffsetRequestHeader>());
  first_pulls_.NoteSeek(request.connection()->peer().ip, header.topic, header.queue_id);
  NoteQuestionForEnd(metadata_, request, header);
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
  first_pulls_.NoteSeek(request.connection()->peer().ip, header.topic, header.queue_id);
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
