#include "harness/workloads/grpc_calls.h"
#include "harness/workloads/sale_channel.h"
#include "proxy/transaction_id.h"
#include "runtime/gate.h"

namespace rmq::simtest {
namespace {

constexpr seconds kSellerHeartbeatInterval{10};
constexpr milliseconds kPauseBeforeNextProxy{300};
constexpr hours kTelemetryTimeout{24};

class GrpcSaleChannel final : public SaleChannel {
 public:
  GrpcSaleChannel(runtime::Runtime& runtime, const Fleet& proxies, access::Credentials credentials,
                  client::TransactionCheck check)
      : client_(runtime, {.address = proxies.address(0),
                          .id = "grpc-shop",
                          .tls = HasTls(runtime),
                          .credentials = std::move(credentials)}),
        check_(std::move(check)) {
    runtime.executor().Spawn(gate_, "telemetry", [this, &proxies](Context& ctx) {
      for (size_t next = 1; ctx.Check().has_value(); ++next) {
        static_cast<void>(AnswerChecks(ctx));
        client_.Disconnect(proxies.address(next % proxies.size()));
        static_cast<void>(ctx.SleepFor(kPauseBeforeNextProxy));
      }
    });
  }

  Result<client::SendResult> SendTimed(Context& ctx, const client::Message& message,
                                       const MessageQueue&) override {
    RMQ_TRY(const v2::SendResultEntry sent, Send(ctx, ToGrpc(message)));
    return client::SendResult{.msg_id = sent.message_id(), .recall_handle = sent.recall_handle()};
  }

  Result<void> Recall(Context& ctx, const std::string& handle) override {
    v2::RecallMessageRequest request;
    request.mutable_topic()->set_name(kShopTopic);
    request.set_recall_handle(handle);
    Context limited = ctx.WithTimeout(kGrpcCallTimeout);
    RMQ_TRY(const auto answer,
            client_.Call<v2::RecallMessageResponse>(limited, "RecallMessage", request));
    return IsOk(answer.status().code());
  }

  Result<client::HalfMessage> SendInTransaction(Context& ctx, const client::Message& message,
                                                const MessageQueue&,
                                                const client::LocalTransaction& work) override {
    v2::Message half = ToGrpc(message);
    half.mutable_system_properties()->set_message_type(v2::TRANSACTION);
    RMQ_TRY(const v2::SendResultEntry sent, Send(ctx, half));
    const client::TransactionState state = work(ctx, message, sent.message_id());
    EndTransaction(ctx, half, sent.transaction_id(), state, v2::SOURCE_CLIENT);
    const proxy::TransactionId id = proxy::TransactionId::Parse(sent.transaction_id()).value();
    return client::HalfMessage{.group = kShopGroup,
                               .topic = message.topic,
                               .broker_name = id.broker,
                               .queue_offset = QueueOffset{id.queue_offset},
                               .commit_log_offset = CommitLogOffset{id.commit_log_offset},
                               .msg_id = sent.message_id(),
                               .transaction_id = sent.message_id()};
  }

  void Close(Context& ctx) override { gate_.Close(ctx); }

  bool is_grpc() const override { return true; }

 private:
  Result<v2::SendResultEntry> Send(Context& ctx, const v2::Message& message) {
    Context limited = ctx.WithTimeout(kGrpcCallTimeout);
    RMQ_TRY(v2::SendResultEntry sent, client_.Send(limited, message));
    RMQ_TRY(IsOk(sent.status().code()));
    return sent;
  }

  // If this fails, the broker checks the transaction.
  void EndTransaction(Context& ctx, const v2::Message& half, const std::string& transaction_id,
                      client::TransactionState state, v2::TransactionSource source) {
    if (state == client::TransactionState::kUnknown) return;
    v2::EndTransactionRequest request;
    *request.mutable_topic() = half.topic();
    request.set_message_id(half.system_properties().message_id());
    request.set_transaction_id(transaction_id);
    request.set_resolution(state == client::TransactionState::kCommit ? v2::COMMIT : v2::ROLLBACK);
    request.set_source(source);
    Context limited = ctx.WithTimeout(kGrpcCallTimeout);
    static_cast<void>(client_.Call<v2::StatusResponse>(limited, "EndTransaction", request));
  }

  // Returns when the Telemetry stream ends or a heartbeat gets no answer.
  Result<void> AnswerChecks(Context& ctx) {
    Context stream_life = ctx.WithTimeout(kTelemetryTimeout);
    RMQ_TRY(const auto stream, client_.Open(stream_life, "Telemetry"));
    v2::TelemetryCommand command;
    command.mutable_settings()->mutable_publishing()->add_topics()->set_name(kShopTopic);
    stream->call().Write(proxy::Framed(command));
    for (;;) {
      Context until_heartbeat = ctx.WithTimeout(kSellerHeartbeatInterval);
      const Result<std::optional<std::string>> next = stream->Next(until_heartbeat);
      if (!next.has_value() && next.error().code() == ErrorCode::kDeadlineExceeded) {
        Context limited = ctx.WithTimeout(kGrpcCallTimeout);
        RMQ_TRY(client_.Heartbeat(limited));
        continue;
      }
      RMQ_TRY(const std::optional<std::string> encoded, next);
      if (!encoded.has_value()) return {};
      RMQ_ASSERT(command.ParseFromString(*encoded));
      if (!command.has_recover_orphaned_transaction_command()) continue;
      const auto& check = command.recover_orphaned_transaction_command();
      const client::MessageExt half = FromGrpc(check.message());
      EndTransaction(ctx, check.message(), check.transaction_id(), check_(ctx, half),
                     v2::SOURCE_SERVER_CHECK);
    }
  }

  proxy::TestClient client_;
  const client::TransactionCheck check_;
  runtime::Gate gate_;
};

}  // namespace

std::unique_ptr<SaleChannel> MakeGrpcSaleChannel(runtime::Runtime& runtime, const Fleet& proxies,
                                                 access::Credentials credentials,
                                                 client::TransactionCheck check) {
  return std::make_unique<GrpcSaleChannel>(runtime, proxies, std::move(credentials),
                                           std::move(check));
}

}  // namespace rmq::simtest
