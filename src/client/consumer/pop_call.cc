#include "client/consumer/pop_call.h"

#include <fmt/format.h>

#include <utility>

#include "client/answer_error.h"
#include "wire/header_codec.h"

namespace rmq::client {
namespace {

wire::AckMessageRequestHeader NamePoppedMessage(std::string_view group, std::string_view topic,
                                                const wire::ReceiptHandle& handle) {
  return {.consumer_group = std::string(group),
          .topic = handle.RealTopic(topic, group),
          .queue_id = handle.queue_id,
          .extra_info = handle.ToString(),
          .offset = handle.offset,
          .lite_topic = handle.lite_topic};
}

}  // namespace

Result<std::vector<PoppedMessage>> ReadPopAnswer(const wire::PopMessageRequestHeader& request,
                                                 std::string_view broker_name,
                                                 const wire::RemotingCommand& answer) {
  using wire::ResponseCode;
  std::vector<PoppedMessage> popped;
  const ResponseCode code = answer.response_code();
  if (code == ResponseCode::kPollingTimeout || code == ResponseCode::kPullNotFound) return popped;
  if (code != ResponseCode::kSuccess) {
    return Fail(AnswerError(fmt::format("pop {} at {}", request.topic, broker_name), answer));
  }
  RMQ_TRY(const auto header, wire::DecodeHeader<wire::PopMessageResponseHeader>(answer));
  RMQ_TRY(std::vector<MessagePtr> messages, DecodeMessages(answer.body, broker_name));
  for (MessagePtr& message : messages) {
    // A message that comes again brings its handle, which says where it lies (POP-6).
    const auto brought = message->properties.Find(wire::kPropertyPopCk);
    Result<wire::ReceiptHandle> handle = wire::ReceiptHandle::Parse(brought.value_or(""));
    if (!handle.has_value() || handle->pop_time < header.pop_time) {
      handle = wire::ReceiptHandle{.start_offset = message->queue_offset.value,
                                   .pop_time = header.pop_time,
                                   .invisible_time = header.invisible_time,
                                   .revive_qid = header.revive_qid,
                                   .broker_name = std::string(broker_name),
                                   .queue_id = message->queue.queue_id,
                                   .offset = message->queue_offset.value};
    }
    handle->commit_log_offset = message->commit_log_offset.value;
    if (brought.has_value()) message->properties.Remove(wire::kPropertyPopCk);
    message->topic = request.topic;
    popped.push_back({.message = std::move(message), .handle = *std::move(handle)});
  }
  return popped;
}

wire::RemotingCommand MakeAck(std::string_view group, std::string_view topic,
                              const wire::ReceiptHandle& handle) {
  return wire::MakeRequest(wire::RequestCode::kAckMessage, NamePoppedMessage(group, topic, handle));
}

wire::RemotingCommand MakeChangeInvisibleTime(std::string_view group, std::string_view topic,
                                              const wire::ReceiptHandle& handle,
                                              milliseconds invisible_time, bool suspend) {
  return wire::MakeRequest(
      wire::RequestCode::kChangeMessageInvisibleTime,
      wire::ChangeInvisibleTimeRequestHeader{.message = NamePoppedMessage(group, topic, handle),
                                             .invisible_time = invisible_time.count(),
                                             .suspend = suspend});
}

}  // namespace rmq::client
