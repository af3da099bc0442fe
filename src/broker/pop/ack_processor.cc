#include "broker/pop/ack_processor.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/buggify.h"
#include "base/marks.h"
#include "base/sim_assert.h"
#include "base/text.h"
#include "runtime/precise_clock.h"
#include "wire/base64.h"
#include "wire/late_ack.h"
#include "wire/light_queues.h"
#include "wire/name_rules.h"

namespace rmq::broker {

using wire::ResponseCode;

namespace {

constexpr size_t kMostAcksOfOneBatch = 10'000;
constexpr seconds kLateRenewalTimeout{5};
constexpr size_t kMostEndedByLateAck = 100'000;

wire::RemotingCommand RefuseHandle(const wire::RemotingCommand& request, const Error& error) {
  if (error.code() == ErrorCode::kNotFound) {
    return wire::MakeResponse(request, ResponseCode::kNoMessage, error.message());
  }
  return wire::MakeResponse(request, ResponseCodeOf(error), error.ToString());
}

Result<wire::ReceiptHandle> HandleOf(std::string_view text) {
  auto handle = wire::ReceiptHandle::Parse(text);
  if (!handle.has_value()) return Fail(ErrorCode::kNotFound, handle.error().message());
  return handle;
}

bool HaveSameQueue(const wire::AckHeaderView& one, const wire::AckHeaderView& other) {
  return one.queue_id == other.queue_id && one.topic == other.topic &&
         one.consumer_group == other.consumer_group && one.lite_topic == other.lite_topic;
}

remoting::RequestStats::Kind KindOfAck(bool is_oneway, ResponseCode answer) {
  return {.request_code = static_cast<int32_t>(wire::RequestCode::kAckMessage),
          .answer = answer,
          .oneway = is_oneway};
}

}  // namespace

Result<const Lease*> AckProcessor::Find(const Receipt& receipt) {
  RMQ_TRY(pops_.answers().CheckRoom());
  const auto invalid = [&](std::string_view why) {
    return Fail(ErrorCode::kNotFound, fmt::format("offset {} of queue {} of {}: {}", receipt.offset,
                                                  receipt.queue.queue_id, receipt.queue.key, why));
  };
  const PopQueue* queue = cursors_.LeasesOf(receipt.queue.key, receipt.queue.queue_id);
  if (queue == nullptr || receipt.pop_time < queue->begun()) {
    return invalid("the handle is from before a reset or a deletion, or of another consumer group");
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
  if (receipt.queue.queue_id != acked_queue_.queue_id || receipt.queue.key != acked_queue_.key) {
    SubmitAcks();
    acked_queue_ = receipt.queue;
  } else if (acked_offsets_.size() == kMostDoneOfOneChange ||
             std::ranges::find(acked_offsets_, receipt.offset) != acked_offsets_.end() ||
             RMQ_BUGGIFY("broker: the acks of a run are submitted apart")) {
    SubmitAcks();
  }
  RMQ_TRY(const Lease* lease, Find(receipt));
  const bool is_late = lease != nullptr && lease->pop_time != receipt.pop_time;
  RMQ_SOMETIMES("broker: an ack comes after the next delivery", is_late);
  if (is_late) {
    const std::string_view group = GroupOfKey(receipt.queue.key);
    const std::string_view topic = TopicOfKey(receipt.queue.key);
    traffic_.AckedLate(group, wire::IsLiteQueue(topic) ? wire::ParentOfLiteQueue(topic)
                                                       : wire::NormalTopic(topic, group));
    if (receipt.in_order) {
      return Fail(ErrorCode::kNotFound,
                  "the message was handed out again, and its consumer group consumes in order");
    }
    if (ended_by_late_ack_.size() == kMostEndedByLateAck) {
      ended_by_late_ack_.erase(ended_by_late_ack_.begin());
    }
    ended_by_late_ack_.insert(KeyOf(receipt, lease->pop_time));
  } else if (lease == nullptr) {
    ended_by_late_ack_.erase(KeyOf(receipt, receipt.pop_time));
  }
  // A second ack has a record, too: that of the first may have failed.
  acked_offsets_.push_back(receipt.offset);
  acked_in_order_ |= receipt.in_order;
  return {};
}

void AckProcessor::SubmitAcks() {
  if (acked_offsets_.empty()) return;
  RMQ_ASSERT(acked_offsets_.size() <= kMostDoneOfOneChange);
  RMQ_ASSERT(cursors_.LeasesOf(acked_queue_.key, acked_queue_.queue_id) != nullptr);
  cursors_.Submit({.key = acked_queue_.key,
                   .queue_id = acked_queue_.queue_id,
                   .begun = cursors_.LeasesOf(acked_queue_.key, acked_queue_.queue_id)->begun(),
                   .done = acked_offsets_});
  RMQ_SIM_ASSERT(std::ranges::none_of(acked_offsets_, [&](int64_t offset) {
    return cursors_.LeasesOf(acked_queue_.key, acked_queue_.queue_id)->Find(offset) != nullptr;
  }));
  acked_offsets_.clear();
  if (std::exchange(acked_in_order_, false)) pops_.Wake(acked_queue_.key);
}

Answer AckProcessor::AnswerAtCommit(Request& request, wire::RemotingCommand response) {
  // The response waits only for changes that are submitted.
  RMQ_ASSERT(acked_offsets_.empty());
  pops_.answers().Add({.request = std::move(request), .response = std::move(response)});
  return remoting::kAnswersItself;
}

Answer AckProcessor::HandleAck(Request& request) {
  RMQ_TRY(wire::AckRun run, wire::AckRun::Of(request.command()));
  request.Release();
  HandleAcks(request.connection(), std::move(run));
  return remoting::kAnswersItself;
}

// POP-27.
void AckProcessor::HandleAcks(const ConnectionPtr& connection, wire::AckRun run) {
  RMQ_ASSERT(acked_offsets_.empty());
  RMQ_SOMETIMES("broker: a read brings several acks", run.requests().size() > 1);
  const Tick arrived = clock_.Now();
  Receipt receipt;
  std::optional<wire::AckHeaderView> previous;
  const auto acknowledge = [&](const wire::AckHeaderView& header) -> Result<void> {
    RMQ_TRY(const wire::ReceiptHandle handle, HandleOf(header.extra_info));
    if (!previous.has_value() || !HaveSameQueue(*previous, header)) {
      receipt.queue =
          QueueOfHandle(header.topic, header.consumer_group, header.queue_id, header.lite_topic);
      previous = header;
    }
    RMQ_SIM_ASSERT(
        receipt.queue.key ==
        QueueOfHandle(header.topic, header.consumer_group, header.queue_id, header.lite_topic).key);
    receipt.offset = header.offset;
    receipt.pop_time = handle.pop_time;
    receipt.in_order = handle.revive_qid == wire::kOrderlyReviveQid;
    return Acknowledge(receipt);
  };
  std::erase_if(run.requests(), [&](const wire::Ack& ack) {
    const Result<void> acked = acknowledge(ack.header);
    if (!acked.has_value()) RefuseAck(*connection, ack, arrived, acked.error());
    return !acked.has_value();
  });
  SubmitAcks();
  const size_t count = run.requests().size();
  const size_t size_bytes = run.size_bytes();
  if (count == 0) return;
  pops_.answers().Add(
      count, size_bytes,
      [this, connection, arrived, run = std::move(run)](const Result<void>& outcome) {
        if (outcome.has_value()) return AnswerAcks(*connection, run, arrived);
        for (const wire::Ack& ack : run.requests()) {
          RefuseAck(*connection, ack, arrived, outcome.error());
        }
      });
}

void AckProcessor::RefuseAck(remoting::Connection& connection, const wire::Ack& ack, Tick arrived,
                             const Error& error) {
  const wire::RemotingCommand request = wire::RequestWithoutFields(ack);
  wire::RemotingCommand refusal = RefuseHandle(request, error);
  dispatcher_.stats().Add(KindOfAck(ack.is_oneway, refusal.response_code()),
                          runtime::PreciseNow(clock_) - arrived, 1);
  connection.Reply(request, std::move(refusal));
}

void AckProcessor::AnswerAcks(remoting::Connection& connection, const wire::AckRun& run,
                              Tick arrived) {
  const nanoseconds took = runtime::PreciseNow(clock_) - arrived;
  for (const bool is_oneway : {false, true}) {
    const int64_t count = std::ranges::count(run.requests(), is_oneway, &wire::Ack::is_oneway);
    if (count == 0) continue;
    dispatcher_.stats().Add(KindOfAck(is_oneway, ResponseCode::kSuccess), took, count);
    if (is_oneway) continue;
    connection.ReplyWithFrames([&](std::string& out) {
      wire::RemotingCommand answer = wire::MakeResponse({}, ResponseCode::kSuccess);
      for (const wire::Ack& ack : run.requests()) {
        answer.opaque = ack.opaque;
        answer.header_type = ack.header_type;
        if (!ack.is_oneway) wire::EncodeFrameHeader(answer, /*body_size=*/0, out);
      }
    });
  }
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
    response = RefuseHandle(request.command(), acked.error());
    if (acked.error().code() == ErrorCode::kNotFound) continue;
    SubmitAcks();
    return response;
  }
  SubmitAcks();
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
  // POP-28. Only the next pop ends such a lease.
  if (receipt.offset < pops_.picker().DoneUntil(receipt.queue.key, receipt.queue.queue_id)) {
    return Fail(ErrorCode::kNotFound, "the message has expired, was purged, or is consumed");
  }
  Lease lease = *found;
  lease.due = cursors_.now() + change.invisible_time + (change.invisible_time > 0 ? 1 : 0);
  lease.holder = lease.attempt_id = 0;
  if (change.suspend.value_or(false) && lease.deliveries > 0) lease.suspended = 1;
  cursors_.Replace(receipt.queue.key, receipt.queue.queue_id, {lease});
  RMQ_SIM_ASSERT(
      *cursors_.LeasesOf(receipt.queue.key, receipt.queue.queue_id)->Find(lease.offset) == lease);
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
    RMQ_TRY(const wire::ReceiptHandle handle, HandleOf(header.message.extra_info));
    answer = {handle.pop_time, handle.invisible_time, handle.revive_qid};
    const wire::AckMessageRequestHeader& message = header.message;
    RMQ_TRY(const bool is_pending,
            Change({.queue = QueueOfHandle(message.topic, message.consumer_group, message.queue_id,
                                           message.lite_topic),
                    .offset = message.offset,
                    .pop_time = handle.pop_time},
                   header));
    // Apache's clients and proxy add the two, and take the handle for expired behind that.
    answer.invisible_time = cursors_.PopTime() - handle.pop_time + header.invisible_time;
    return is_pending;
  }();
  wire::RemotingCommand response =
      changed.has_value() ? request.Ok() : RefuseHandle(request.command(), changed.error());
  wire::EncodeHeader(answer, response.ext_fields);
  if (!changed.has_value()) return response;
  if (!*changed) response.ext_fields.Set(wire::kAcknowledgedField, true);
  return AnswerAtCommit(request, std::move(response));
}

// POP-12.
Answer AckProcessor::Renew(Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::RenewLeasesRequestHeader>());
  const int64_t period = std::clamp<int64_t>(header.invisible_time, 0, wire::kMaxInvisibleTimeMs);
  std::vector<uint32_t> holders;
  for (std::string_view names = header.holders; !names.empty();) {
    holders.push_back(NameHash(TakePart(names, ' ')));
  }
  const GracePeriods::Removals removals = pops_.holders().Renew(holders, period);
  // No record tells a master that is cut off that another one has the leases by now.
  if (!log_.refusal().empty()) {
    return request.Refuse(ResponseCode::kServiceNotAvailable, log_.refusal());
  }
  if (removals.empty()) return request.Ok();
  // META-31.
  return dispatcher_.InFiber(
      std::move(request), kLateRenewalTimeout, [removals](Context& ctx, Request& own) -> Answer {
        const Result<void> removed = GracePeriods::AwaitRemovals(ctx, removals);
        return removed.has_value() ? own.Ok() : RefuseFor(own, removed.error());
      });
}

}  // namespace rmq::broker
