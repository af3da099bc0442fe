#include "broker/produce/reply_processor.h"

#include <fmt/format.h>

#include <algorithm>

#include "access/response_proof.h"
#include "base/marks.h"
#include "wire/message_id.h"
#include "wire/message_properties.h"

namespace rmq::broker {

using wire::ResponseCode;

namespace {

// Requesters wait 3 s by default, and who replies waits for this answer.
constexpr seconds kPushTimeout{3};
// Marks a reply that comes from another broker.
constexpr std::string_view kPassedOnField = "passedOn";

}  // namespace

// BROKER-99.
Answer ReplyProcessor::Reply(Context& ctx, Request& request) {
  if (access::IsFromLessStrictServer(self_.config.access, request.command())) {  // ACCESS-55
    return request.Refuse(ResponseCode::kNoPermission,
                          "the broker that passes this reply on enforces less access control");
  }
  RMQ_TRY(const auto reply, wire::DecodeSendMessageHeader(request.command()));
  const wire::TopicConfig* topic = topics_.Find(reply.topic);
  if (topic == nullptr) {
    return request.Refuse(ResponseCode::kTopicNotExist,
                          fmt::format("topic[{}] not exist, apply first please!", reply.topic));
  }
  if (auto refusal =
          intake_.CheckReply(wire::ViewSendMessageHeader(request.command()).value(), *topic)) {
    return request.Refuse(refusal->code, std::move(refusal->remark));
  }
  const bool passed_on = request.command().ext_fields.Find(kPassedOnField).has_value();
  std::string why_not = Push(ctx, request, reply);
  if (!why_not.empty() && !passed_on && PassOn(ctx, request, reply.topic)) why_not.clear();
  RMQ_SOMETIMES("broker: a reply finds its requester", why_not.empty());
  wire::SendMessageResponseHeader header{.msg_id = "0", .queue_id = std::max(reply.queue_id, 0)};
  if (self_.config.store_reply_message_enable && !passed_on) {
    const auto put = Store(ctx, request, reply);
    if (put.has_value() && ResponseCodeOf(put->status) == ResponseCode::kSuccess) {
      header.msg_id = wire::OffsetMessageId{self_.store_host, put->offset}.ToString();
      header.queue_offset = put->queue_offset.value;
    }
  }
  wire::RemotingCommand response = request.OkWith(header);
  if (!why_not.empty()) response = request.Refuse(ResponseCode::kSystemError, why_not);
  response.ext_fields.Set(wire::kPropertyMsgRegion, self_.config.region_id);
  response.ext_fields.Set(wire::kPropertyTraceSwitch, self_.config.trace_on);
  return response;
}

// The requester may be connected to other brokers alone. True: one of them has reached it.
bool ReplyProcessor::PassOn(Context& ctx, const Request& request, const std::string& topic) const {
  const auto route = peers_.FetchRoute(ctx, topic);
  if (!route.has_value()) return false;
  wire::RemotingCommand reply = wire::MakeRequest(request.code());
  reply.ext_fields = request.command().ext_fields;
  reply.ext_fields.Set(kPassedOnField, true);
  reply.body = request.command().body;
  runtime::Cancellation taken;
  Context timed = ctx.WithDeadline(request.arrived() + kPushTimeout);
  Context until_taken = timed.WithCancellation(taken);
  runtime::TaskGroup others(until_taken);
  for (const wire::BrokerData& broker : route->broker_datas) {
    const auto master = broker.broker_addrs.find(wire::kMasterId);
    if (master == broker.broker_addrs.end() || broker.broker_name == self_.config.broker_name)
      continue;
    others.Spawn("pass a reply on", [&, master](Context& own) {
      if (peers_.Tell(own, master->second, reply)) taken.Cancel();
    });
  }
  others.Wait();
  RMQ_SOMETIMES("broker: another broker reaches the requester", taken.cancelled());
  return taken.cancelled();
}

std::string ReplyProcessor::Push(Context& ctx, const Request& request,
                                 const wire::SendMessageRequestHeader& reply) const {
  wire::Properties properties = wire::Properties::Parse(reply.properties);
  const auto named = properties.Find(wire::kPropertyReplyToClient);
  if (!named.has_value()) return "reply message properties[REPLY_TO_CLIENT] is null";
  const std::string requester(*named);
  const ClientChannel* client = clients_.FindProducer(requester);
  if (client == nullptr) {
    return fmt::format("push reply message fail, channel of <{}> not found.", requester);
  }
  const int64_t now = self_.now().ms;
  properties.Set(wire::kPropertyPushReplyTime, fmt::to_string(now));
  wire::RemotingCommand push = wire::MakeRequest(
      wire::RequestCode::kPushReplyMessageToClient,
      wire::ReplyMessageRequestHeader{
          .producer_group = reply.producer_group,
          .topic = reply.topic,
          .default_topic = reply.default_topic,
          .default_topic_queue_nums = reply.default_topic_queue_nums,
          .queue_id = reply.queue_id,
          .sys_flag = reply.sys_flag,
          .born_timestamp = reply.born_timestamp,
          .flag = reply.flag,
          .properties = properties.ToString(),
          .reconsume_times = reply.reconsume_times,
          .unit_mode = reply.unit_mode,
          .born_host = fmt::format("/{}", request.connection()->peer().ToString()),
          .store_host = fmt::format("/{}", self_.store_host.ToString()),
          .store_timestamp = now});
  push.body = request.command().body;
  const std::shared_ptr<remoting::Connection> channel = client->connection;
  Context timed = ctx.WithTimeout(kPushTimeout);
  const auto taken = channel->Call(timed, std::move(push));
  if (taken.has_value() && taken->response_code() == ResponseCode::kSuccess) return {};
  RMQ_LOG(self_.runtime.log(), kWarn, "broker", "a reply for {} was not delivered: {}", requester,
          taken.has_value() ? taken->remark : taken.error().ToString());
  return fmt::format("push reply message to {}fail.", requester);
}

Result<store::PutResult> ReplyProcessor::Store(Context& ctx, const Request& request,
                                               const wire::SendMessageRequestHeader& reply) const {
  store::MessageToStore message;
  message.topic = reply.topic;
  message.queue_id = std::max(reply.queue_id, 0);
  message.properties = reply.properties;
  message.body = request.command().body;
  message.flag = reply.flag;
  message.sys_flag = reply.sys_flag;
  message.reconsume_times = reply.reconsume_times;
  message.born_time = WallTime{reply.born_timestamp};
  message.born_host = request.connection()->peer();
  message.store_host = self_.store_host;
  return intake_.Put(ctx, std::move(message), guard_.UserOf(request));
}

}  // namespace rmq::broker
