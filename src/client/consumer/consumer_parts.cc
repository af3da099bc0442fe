#include "client/consumer/consumer_parts.h"

#include <fmt/format.h>

#include "client/answer_error.h"
#include "client/tracer.h"
#include "wire/send_headers.h"

namespace rmq::client {
namespace {

constexpr int32_t kDefaultMaxReconsume = 16;
// Under this name Apache's clients send what is no business of the program's producers.
constexpr std::string_view kInnerProducerGroup = "CLIENT_INNER_PRODUCER";

Result<void> AskToTakeBack(Context& ctx, ConsumerParts& parts, const MessageExt& message,
                           const Redelivery& redelivery) {
  const wire::ConsumerSendMsgBackRequestHeader header{
      .offset = message.commit_log_offset.value,
      .group = redelivery.group,
      .delay_level = redelivery.delay_level,
      .origin_msg_id = message.msg_id,
      .origin_topic = message.topic,
      .max_reconsume_times = redelivery.max_reconsume};
  RMQ_TRY(
      const wire::RemotingCommand answer,
      parts.client.CallBroker(ctx, message.queue,
                              wire::MakeRequest(wire::RequestCode::kConsumerSendMsgBack, header)));
  if (Succeeded(answer)) return {};
  return Fail(AnswerError(fmt::format("send back {}", message.msg_id), answer));
}

}  // namespace

ConsumeResult Listen(Context& ctx, ConsumerParts& parts, ProcessQueue& queue,
                     std::span<const MessagePtr> messages, ConsumeContext& consume) {
  queue.BeginListening();
  const Tick began = queue.last_consume = ctx.Now();
  Tracer* const tracer = parts.client.tracer();
  const std::string& group = parts.options.group;
  const std::string call = tracer == nullptr ? std::string() : tracer->Consuming(group, messages);
  const ConsumeResult result = parts.listener(ctx, messages, consume);
  if (tracer != nullptr) {
    tracer->Consumed(group, messages, call, result == ConsumeResult::kSuccess, ctx.Now() - began);
  }
  queue.EndListening();
  return result;
}

// A broker may refuse for good: it finds the message by its place in the log, which may be deleted.
Result<void> SendBack(Context& ctx, ConsumerParts& parts, const MessageExt& message,
                      int32_t delay_level) {
  const int32_t max = parts.options.max_reconsume;
  const Redelivery redelivery{.group = parts.options.group,
                              .delay_level = delay_level,
                              .max_reconsume = max < 0 ? kDefaultMaxReconsume : max};
  const Result<void> back = AskToTakeBack(ctx, parts, message, redelivery);
  if (back.has_value()) return {};
  RMQ_LOG(parts.runtime().log(), kInfo, "client", "{}", back.error().ToString());
  RMQ_TRY(ctx.Check());
  if (parts.retries == nullptr) {
    RMQ_TRY(parts.retries,
            Producer::Create(parts.client, {.group = std::string(kInnerProducerGroup)}));
  }
  return parts.retries->SendToRetryTopic(ctx, message, redelivery);
}

}  // namespace rmq::client
