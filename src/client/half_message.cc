#include "client/half_message.h"

#include <fmt/format.h>

#include "access/signature.h"
#include "wire/client_headers.h"
#include "wire/message_sys_flag.h"

namespace rmq::client {
namespace {

wire::TransactionType TypeOf(TransactionState state) {
  switch (state) {
    case TransactionState::kCommit:
      return wire::TransactionType::kCommit;
    case TransactionState::kRollback:
      return wire::TransactionType::kRollback;
    case TransactionState::kUnknown:
      break;
  }
  return wire::TransactionType::kNone;
}

}  // namespace

wire::RemotingCommand HalfMessage::End(TransactionState state, bool asked) const {
  wire::RemotingCommand request = wire::MakeRequest(
      wire::RequestCode::kEndTransaction,
      wire::EndTransactionRequestHeader{.topic = topic,
                                        .producer_group = group,
                                        .tran_state_table_offset = queue_offset.value,
                                        .commit_log_offset = commit_log_offset.value,
                                        .commit_or_rollback = static_cast<int32_t>(TypeOf(state)),
                                        .from_transaction_check = asked,
                                        .msg_id = msg_id,
                                        .transaction_id = transaction_id});
  wire::EncodeHeader(wire::RpcRequestHeader{.broker_name = broker_name}, request.ext_fields);
  return request;
}

Result<TransactionQuestion> TransactionQuestion::Read(std::shared_ptr<remoting::Connection> broker,
                                                      const wire::RemotingCommand& request) {
  RMQ_TRY(const auto header, wire::DecodeHeader<wire::CheckTransactionStateRequestHeader>(request));
  RMQ_TRY(const auto rpc, wire::DecodeHeader<wire::RpcRequestHeader>(request));
  RMQ_TRY(const auto messages, DecodeMessages(request.body, rpc.broker_name));
  if (messages.size() != 1) {
    return Fail(ErrorCode::kInvalidArgument, "the request carries no single message");
  }
  const MessagePtr& message = messages.front();
  const auto group = message->properties.Find(wire::kPropertyProducerGroup);
  if (!group.has_value()) {
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("message {} has no {}", message->msg_id, wire::kPropertyProducerGroup));
  }
  return TransactionQuestion{
      .broker = std::move(broker),
      .half = {.group = std::string(*group),
               .topic = header.topic,
               .broker_name = rpc.broker_name,
               .queue_offset = QueueOffset{header.tran_state_table_offset},
               .commit_log_offset = CommitLogOffset{header.commit_log_offset},
               .msg_id = message->msg_id,
               .transaction_id = header.transaction_id},
      .message = message};
}

Result<void> TransactionQuestion::Answer(TransactionState state,
                                         const ClientOptions& options) const {
  wire::RemotingCommand end = half.End(state, /*asked=*/true);
  end.header_type = options.header_type;
  if (!options.credentials.empty()) access::SignerFor(options.credentials)(end);
  return broker->SendOneway(std::move(end));
}

}  // namespace rmq::client
