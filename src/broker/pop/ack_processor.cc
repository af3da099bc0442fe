#include "broker/pop/ack_processor.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/marks.h"
#include "base/text.h"
#include "wire/base64.h"
#include "wire/late_ack.h"
#include "wire/name_rules.h"

namespace rmq::broker {

using wire::ResponseCode;

namespace {

constexpr size_t kMostAcksOfOneBatch = 10'000;
constexpr size_t kMostEndedByLateAck = 100'000;

wire::RemotingCommand RefuseHandle(const Request& request, const Error& error) {
  if (error.code() != ErrorCode::kNotFound) return RefuseFor(request, error);
  return request.Refuse(ResponseCode::kNoMessage, error.message());
}

Result<wire::ReceiptHandle> HandleOf(const wire::AckMessageRequestHeader& header) {
  auto handle = wire::ReceiptHandle::Parse(header.extra_info);
  if (!handle.has_value()) return Fail(ErrorCode::kNotFound, handle.error().message());
  return handle;
}

}  // namespace

Result<const Lease*> AckProcessor::Find(const Receipt& receipt) {
  RMQ_TRY(pops_.answers().CheckRoom());
  const auto invalid = [&](std::string_view why) {
    return Fail(ErrorCode::kNotFound, fmt::format("offset {} of queue {} of {}: {}", receipt.offset,
                                                  receipt.queue.queue_id, receipt.queue.key, why));
  };
  const PopQueue* queue = leases_.Find(receipt.queue.key, receipt.queue.queue_id);
  if (queue == nullptr || receipt.pop_time < queue->begun()) {
    return invalid("the handle is from before a reset or a deletion, or of another group");
  }
  const Lease* lease = queue->Find(receipt.offset);
  // After a loss of messages the offset may be that of another one.
  if (receipt.offset < 0 || receipt.offset >= queue->next() ||
      (lease != nullptr &&
       (receipt.pop_time < lease->first_pop_time || receipt.pop_time > lease->pop_time))) {
    return invalid("the message has had no such delivery");
  }
  return lease;
}

Result<void> AckProcessor::Acknowledge(const Receipt& receipt) {
  RMQ_TRY(const Lease* lease, Find(receipt));
  const bool is_late = lease != nullptr && lease->pop_time != receipt.pop_time;
  RMQ_SOMETIMES("broker: an ack comes after the next delivery", is_late);
  if (is_late) {
    const std::string_view group = GroupOfKey(receipt.queue.key);
    traffic_.AckedLate(group, wire::NormalTopic(TopicOfKey(receipt.queue.key), group));
    if (receipt.in_order) {
      return Fail(ErrorCode::kNotFound,
                  "the message was handed out again, and its group is orderly");
    }
    if (ended_by_late_ack_.size() == kMostEndedByLateAck) {
      ended_by_late_ack_.erase(ended_by_late_ack_.begin());
    }
    ended_by_late_ack_.insert(KeyOf(receipt, lease->pop_time));
  } else if (lease == nullptr) {
    ended_by_late_ack_.erase(KeyOf(receipt, receipt.pop_time));
  }
  // A second ack has a record, too: that of the first may have failed.
  leases_.Submit({.key = receipt.queue.key,
                  .queue_id = receipt.queue.queue_id,
                  .begun = leases_.Find(receipt.queue.key, receipt.queue.queue_id)->begun(),
                  .done = std::vector{receipt.offset}});
  if (receipt.in_order) pops_.Wake(receipt.queue.key);
  return {};
}

Answer AckProcessor::AnswerAtCommit(Request& request, wire::RemotingCommand response) {
  pops_.answers().Add({.request = std::move(request), .response = std::move(response)});
  return remoting::kAnswersItself;
}

Answer AckProcessor::Ack(Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::AckMessageRequestHeader>());
  const Result<void> acked = [&]() -> Result<void> {
    RMQ_TRY(const wire::ReceiptHandle handle, HandleOf(header));
    return Acknowledge(
        {.queue = QueueOfHandle(header.topic, header.consumer_group, header.queue_id),
         .offset = header.offset,
         .pop_time = handle.pop_time,
         .in_order = handle.revive_qid == wire::kOrderlyReviveQid});
  }();
  if (!acked.has_value()) return RefuseHandle(request, acked.error());
  return AnswerAtCommit(request, request.Ok());
}

// The good handles count, whatever the others are.
Answer AckProcessor::AckBatch(Request& request) {
  RMQ_TRY(const auto body, request.DecodeJson<wire::BatchAckMessageRequestBody>());
  std::vector<Receipt> receipts;
  for (const wire::BatchAck& ack : body.acks) {
    const auto source = wire::ParsePopSource(ack.retry);
    const auto bits = wire::FromBase64(ack.bits);
    if (!source.has_value() || !bits.has_value() || ack.start_offset > INT64_MAX / 2) {
      return request.Refuse(ResponseCode::kNoMessage, "an ack of the batch is malformed");
    }
    const LeasedQueue queue =
        QueueOfHandle(wire::TopicOfSource(*source, ack.topic, ack.consumer_group),
                      ack.consumer_group, ack.queue_id);
    for (size_t i = 0; i < bits->size() * 8; ++i) {
      if (((static_cast<unsigned char>((*bits)[i / 8]) >> (i % 8)) & 1U) == 0) continue;
      if (receipts.size() == kMostAcksOfOneBatch) {
        return request.Refuse(ResponseCode::kInvalidParameter,
                              fmt::format("a batch has at most {} acks", kMostAcksOfOneBatch));
      }
      receipts.push_back({.queue = queue,
                          .offset = ack.start_offset + static_cast<int64_t>(i),
                          .pop_time = ack.pop_time,
                          .in_order = ack.revive_qid == wire::kOrderlyReviveQid});
    }
  }
  wire::RemotingCommand response = request.Ok();
  for (const Receipt& receipt : receipts) {
    const Result<void> acked = Acknowledge(receipt);
    if (acked.has_value()) continue;
    response = RefuseHandle(request, acked.error());
    if (acked.error().code() != ErrorCode::kNotFound) return response;
  }
  return AnswerAtCommit(request, std::move(response));
}

Result<bool> AckProcessor::Change(const Receipt& receipt,
                                  const wire::ChangeInvisibleTimeRequestHeader& change) {
  RMQ_TRY(const Lease* found, Find(receipt));
  if (found == nullptr && ended_by_late_ack_.contains(KeyOf(receipt, receipt.pop_time)))
    return false;
  if (found == nullptr || found->pop_time != receipt.pop_time) {
    return Fail(ErrorCode::kNotFound, "the message is acknowledged, or was handed out again");
  }
  Lease lease = *found;
  lease.due = leases_.now() + change.invisible_time + (change.invisible_time > 0 ? 1 : 0);
  lease.holder = lease.attempt_id = 0;
  if (change.suspend.value_or(false) && lease.deliveries > 0) lease.suspended = 1;
  leases_.Replace(receipt.queue.key, receipt.queue.queue_id, {lease});
  pops_.Wake(receipt.queue.key);
  return true;
}

Answer AckProcessor::ChangeInvisibleTime(Request& request) {
  const auto field = request.command().ext_fields.Find(wire::kHoldersField);
  if (field.has_value()) return Renew(request);
  RMQ_TRY(const auto header, request.Decode<wire::ChangeInvisibleTimeRequestHeader>());
  wire::ChangeInvisibleTimeResponseHeader answer;
  const Result<bool> changed = [&]() -> Result<bool> {
    if (header.invisible_time < 0 || header.invisible_time > wire::kMaxInvisibleTimeMs) {
      return Fail(ErrorCode::kInvalidArgument,
                  fmt::format("invisibleTime {}: must be 0 to {} ms", header.invisible_time,
                              wire::kMaxInvisibleTimeMs));
    }
    RMQ_TRY(const wire::ReceiptHandle handle, HandleOf(header.message));
    answer = {handle.pop_time, handle.invisible_time, handle.revive_qid};
    const wire::AckMessageRequestHeader& message = header.message;
    RMQ_TRY(const bool is_pending,
            Change({.queue = QueueOfHandle(message.topic, message.consumer_group, message.queue_id),
                    .offset = message.offset,
                    .pop_time = handle.pop_time},
                   header));
    // Apache's clients and proxy add the two, and take the handle for expired behind that.
    answer.invisible_time = leases_.PopTime() - handle.pop_time + header.invisible_time;
    return is_pending;
  }();
  wire::RemotingCommand response =
      changed.has_value() ? request.Ok() : RefuseHandle(request, changed.error());
  wire::EncodeHeader(answer, response.ext_fields);
  if (!changed.has_value()) return response;
  if (!*changed) response.ext_fields.Set(wire::kAcknowledgedField, true);
  return AnswerAtCommit(request, std::move(response));
}

// POP-12.
Answer AckProcessor::Renew(Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::RenewLeasesRequestHeader>());
  const int64_t period = std::clamp<int64_t>(header.invisible_time, 0, wire::kMaxInvisibleTimeMs);
  for (std::string_view holders = header.holders; !holders.empty();) {
    pops_.holders().Renew(NameHash(TakePart(holders, ' ')), period);
  }
  return request.Ok();
}

}  // namespace rmq::broker
