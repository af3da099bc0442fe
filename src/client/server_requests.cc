#include "client/server_requests.h"

#include <fmt/format.h>

#include "base/marks.h"
#include "wire/client_headers.h"
#include "wire/json_bean.h"
#include "wire/offset_bodies.h"
#include "wire/offset_headers.h"
#include "wire/send_headers.h"

namespace rmq::client {

using remoting::Answer;
using remoting::On;

namespace {

using wire::RemotingCommand;
using wire::ResponseCode;

RemotingCommand NoSuchGroup(const remoting::Request& request, std::string_view group) {
  return request.Refuse(ResponseCode::kSystemError,
                        fmt::format("The Consumer Group <{}> not exist in this consumer", group));
}

// Brokers send the table as a list to clients written in C++, and as an object to all others.
Result<std::map<MessageQueue, int64_t>> OffsetsOf(const Bytes& body) {
  if (const auto list = wire::FromJson<wire::ResetOffsetBodyForC>(body)) {
    std::map<MessageQueue, int64_t> offsets;
    for (const wire::MessageQueueForC& row : list->offset_table) {
      offsets[MessageQueue{row.topic, row.broker_name, row.queue_id}] = row.offset;
    }
    return offsets;
  }
  RMQ_TRY(wire::ResetOffsetBody table, wire::FromJson<wire::ResetOffsetBody>(body));
  return std::move(table.offset_table);
}

}  // namespace

ServerRequests::ServerRequests(runtime::Runtime& runtime)
    : runtime_(runtime),
      dispatcher_(runtime, gate_, Requests(),
                  {.who = "client",
                   .refuse = [this](const Request& request) -> std::optional<RemotingCommand> {
                     if (membership_ != nullptr) return std::nullopt;
                     return request.Refuse(ResponseCode::kSystemBusy, "this client is starting");
                   }}) {}

std::vector<remoting::RequestEntry> ServerRequests::Requests() {
  using Code = wire::RequestCode;
  using Self = ServerRequests;
  return {
      {Code::kCheckTransactionState, On(*this, &Self::CheckTransaction)},
      {Code::kPushReplyMessageToClient, On(*this, &Self::TakeReply)},
      {Code::kNotifyConsumerIdsChanged, On(*this, &Self::GroupChanged)},
      {Code::kResetConsumerClientOffset, On(*this, &Self::ResetOffsets)},
      {Code::kGetConsumerStatusFromClient, On(*this, &Self::Offsets)},
      {Code::kGetConsumerRunningInfo, On(*this, &Self::RunningInfo)},
      {Code::kConsumeMessageDirectly, On(*this, &Self::ConsumeDirectly)},
  };
}

void ServerRequests::ConnectionClosed(remoting::Connection& connection) {
  if (membership_ == nullptr || membership_->empty()) return;
  membership_->AnnounceSoon();
  RMQ_REACHED("client: a connection is lost");
  for (const auto& [group, consumer] : membership_->consumers()) {
    consumer->ConnectionLost(connection.peer());
  }
}

// One-way: what the broker wants to know, it is told by an END_TRANSACTION.
Answer ServerRequests::CheckTransaction(Request& request) {
  auto question = TransactionQuestion::Read(request.connection(), request.command());
  if (!question.has_value()) {
    RMQ_LOG(runtime_.log(), kWarn, "client", "a check of a transaction can't be read: {}",
            question.error().ToString());
    return Fail(question.error());
  }
  TransactionMember* producer = membership_->FindTransactions(question->half.group);
  if (producer != nullptr) producer->Check(*std::move(question));
  return request.Ok();
}

Answer ServerRequests::TakeReply(Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::ReplyMessageRequestHeader>());
  replies_.Take(DecodeReply(header, request.body()));
  return request.Ok();
}

Answer ServerRequests::GroupChanged(Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::NotifyConsumerIdsChangedRequestHeader>());
  ConsumerMember* consumer = membership_->FindConsumer(header.consumer_group);
  if (consumer != nullptr) consumer->GroupChanged();
  return request.Ok();
}

Answer ServerRequests::ResetOffsets(Request& request) {
  const auto header = request.Decode<wire::ResetOffsetRequestHeader>();
  const auto offsets = OffsetsOf(request.command().body);
  if (!header.has_value() || !offsets.has_value()) {
    RMQ_LOG(runtime_.log(), kWarn, "client", "a request to reset offsets can't be read");
    return Fail(header.has_value() ? offsets.error() : header.error());
  }
  ConsumerMember* consumer = membership_->FindConsumer(header->group);
  if (consumer != nullptr) consumer->ResetOffsets(*offsets);
  return request.Ok();
}

Answer ServerRequests::Offsets(Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::GetConsumerStatusRequestHeader>());
  wire::GetConsumerStatusBody body;
  const ConsumerMember* consumer = membership_->FindConsumer(header.group);
  if (consumer != nullptr) body.message_queue_table = consumer->Offsets(header.topic);
  return request.OkWithJson(body);
}

Answer ServerRequests::RunningInfo(Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::GetConsumerRunningInfoRequestHeader>());
  const ConsumerMember* consumer = membership_->FindConsumer(header.consumer_group);
  if (consumer == nullptr) return NoSuchGroup(request, header.consumer_group);
  return request.OkWithJson(consumer->RunningInfo());
}

Answer ServerRequests::ConsumeDirectly(Context& ctx, Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::ConsumeMessageDirectlyResultRequestHeader>());
  RMQ_TRY(const auto messages, DecodeMessages(request.command().body, header.broker_name));
  if (messages.size() != 1) {
    return request.Refuse(ResponseCode::kSystemError, "the request carries no single message");
  }
  ConsumerMember* consumer = membership_->FindConsumer(header.consumer_group);
  if (consumer == nullptr) return NoSuchGroup(request, header.consumer_group);
  RestoreTopic(header.consumer_group, *messages.front());
  const auto result = consumer->ConsumeDirectly(ctx, messages.front());
  if (result.has_value()) return request.OkWithJson(*result);
  return request.Refuse(ResponseCode::kSystemError, result.error().message());
}

}  // namespace rmq::client
