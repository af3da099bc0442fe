#include "harness/workloads/theft.h"

#include <iterator>

#include "client/consumer/pop_call.h"
#include "wire/client_headers.h"
#include "wire/header_codec.h"
#include "wire/offset_headers.h"
#include "wire/pull_headers.h"
#include "wire/send_headers.h"

namespace rmq::simtest {
namespace {

wire::RemotingCommand RequestForConsumed(const Theft& theft, const Loot::Consumed& message) {
  using enum wire::RequestCode;
  const std::string topic = theft.Topic(message.queue.topic);
  const std::string group = theft.Group(message.group);
  const std::string topic_beside_group = theft.TopicBesideGroup(message.queue.topic);
  const int64_t offset = message.commit_log_offset.value;
  const auto query = [&](const std::string& key) {
    return wire::MakeRequest(
        kQueryMessage, wire::QueryMessageRequestHeader{
                           .topic = topic, .key = key, .max_num = 1, .end_timestamp = INT64_MAX});
  };
  const wire::RemotingCommand requests[] = {
      wire::MakeRequest(kViewMessageById,
                        wire::ViewMessageRequestHeader{.topic = topic, .offset = offset}),
      wire::MakeRequest(kConsumerSendMsgBack,
                        wire::ConsumerSendMsgBackRequestHeader{.offset = offset,
                                                               .group = group,
                                                               .origin_msg_id = message.msg_id,
                                                               .origin_topic = topic}),
      query(message.key),
      query(message.msg_id),
      wire::MakeRequest(
          kConsumeMessageDirectly,
          wire::ConsumeMessageDirectlyResultRequestHeader{
              .consumer_group = group, .msg_id = message.offset_msg_id, .topic = topic}),
      wire::MakeRequest(kPullMessage,
                        wire::PullMessageRequestHeader{.consumer_group = group,
                                                       .topic = topic_beside_group,
                                                       .queue_id = message.queue.queue_id,
                                                       .queue_offset = message.queue_offset.value,
                                                       .max_msg_nums = 1,
                                                       .sys_flag = wire::kPullHasSubscriptionFlag,
                                                       .subscription = "*"}),
      wire::MakeRequest(kUpdateConsumerOffset, wire::UpdateConsumerOffsetRequestHeader{
                                                   .consumer_group = group,
                                                   .topic = topic_beside_group,
                                                   .queue_id = message.queue.queue_id,
                                                   .commit_offset = message.queue_offset.value})};
  return requests[theft.variant % std::size(requests)];
}

wire::RemotingCommand RequestForPopped(const Theft& theft, const Loot::Popped& popped) {
  const std::string topic = theft.TopicBesideGroup(popped.topic);
  const std::string group = theft.Group(popped.group);
  if (theft.variant % 2 == 0) return client::MakeAck(group, topic, popped.handle);
  return client::MakeChangeInvisibleTime(group, topic, popped.handle, milliseconds(0),
                                         /*suspend=*/false);
}

wire::RemotingCommand RequestForHalf(const Theft& theft, client::HalfMessage half) {
  half.topic = theft.Topic(half.topic);
  half.group = theft.Group(half.group);
  return half.End(client::TransactionState::kRollback, /*asked=*/theft.variant % 2 == 1);
}

wire::RemotingCommand RequestForTimer(const Theft& theft, const wire::RecallHandle& timer) {
  return wire::MakeRequest(wire::RequestCode::kRecallMessage,
                           wire::RecallMessageRequestHeader{.producer_group = kIntruderName,
                                                            .topic = theft.Topic(timer.topic),
                                                            .recall_handle = theft.RecallHandle()});
}

}  // namespace

std::string Theft::RecallHandle() const {
  wire::RecallHandle handle = loot.timer.value();
  if (forges_handle()) handle.topic = kIntruderName;
  return handle.ToString();
}

std::optional<wire::RemotingCommand> RemotingRequestOf(const Theft& theft) {
  using enum Theft::Target;
  const Loot& loot = theft.loot;
  if (theft.target == kConsumed && loot.consumed) return RequestForConsumed(theft, *loot.consumed);
  if (theft.target == kPopped && loot.popped) return RequestForPopped(theft, *loot.popped);
  if (theft.target == kHalf && loot.half) return RequestForHalf(theft, *loot.half);
  if (theft.target == kTimer && loot.timer) return RequestForTimer(theft, *loot.timer);
  return std::nullopt;
}

}  // namespace rmq::simtest
