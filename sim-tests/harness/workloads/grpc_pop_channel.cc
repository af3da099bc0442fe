#include <fmt/format.h>

#include "harness/workloads/grpc_calls.h"
#include "harness/workloads/pop_channel.h"

namespace rmq::simtest {
namespace {

v2::Message MessageWith(const wire::ReceiptHandle& handle) {
  v2::Message message = proxy::MakeTestMessage(kPoppedTopic, "", "");
  message.mutable_system_properties()->set_receipt_handle(handle.ToString());
  return message;
}

// A pop with a holder is a push consumer's. The proxy names the holder itself, after the client id.
class GrpcChannel final : public PopChannel {
 public:
  GrpcChannel(runtime::Runtime& runtime, std::string proxy, std::string name,
              access::Credentials credentials)
      : runtime_(runtime),
        proxy_(std::move(proxy)),
        name_(std::move(name)),
        credentials_(std::move(credentials)) {
    StartClient();
  }

  Result<void> Send(Context& ctx, const client::Message& message, int32_t) override {
    Context limited = ctx.WithTimeout(kGrpcCallTimeout);
    RMQ_TRY(const v2::SendResultEntry sent, client_->Send(limited, ToGrpc(message)));
    return IsOk(sent.status().code());
  }

  Result<std::vector<Incoming>> Pop(Context& ctx,
                                    const wire::PopMessageRequestHeader& pop) override {
    proxy::ReceiveOptions options{.group = pop.consumer_group,
                                  .topic = pop.topic,
                                  .count = pop.max_msg_nums,
                                  .poll = milliseconds(pop.poll_time),
                                  .filter = pop.exp,
                                  .attempt_id = pop.attempt_id};
    if (pop.holder.empty()) options.invisible = milliseconds(pop.invisible_time);
    Context limited = ctx.WithTimeout(options.poll + kGrpcCallTimeout);
    const Result<proxy::Received> received = client_->Receive(limited, options);
    if (!received.has_value()) return Fail(received.error());
    if (received->status.code() != v2::MESSAGE_NOT_FOUND) RMQ_TRY(IsOk(received->status.code()));
    std::vector<Incoming> batch;
    for (const v2::Message& message : received->messages) {
      const std::string& handle = message.system_properties().receipt_handle();
      batch.push_back({FromGrpc(message), wire::ReceiptHandle::Parse(handle).value()});
    }
    return batch;
  }

  Result<void> Ack(Context& ctx, const std::string& group,
                   const wire::ReceiptHandle& handle) override {
    Context limited = ctx.WithTimeout(kGrpcCallTimeout);
    return IsOk(client_->Ack(limited, group, MessageWith(handle)));
  }

  Result<void> Change(Context& ctx, const std::string& group, const wire::ReceiptHandle& handle,
                      milliseconds to, bool suspend) override {
    Context limited = ctx.WithTimeout(kGrpcCallTimeout);
    return IsOk(client_->ChangeInvisible(limited, group, MessageWith(handle), to, suspend));
  }

  bool Renew(Context& ctx, const std::string&) override {
    Context limited = ctx.WithTimeout(kGrpcCallTimeout);
    static_cast<void>(client_->Heartbeat(limited));
    return false;
  }

  void Release(Context& ctx, const std::string&, bool in_order) override {
    Context limited = ctx.WithTimeout(kGrpcCallTimeout);
    if (in_order) static_cast<void>(client_->Terminate(limited));
    StartClient();
  }

  milliseconds holder_period() const override { return kProxyLease; }
  bool is_grpc() const override { return true; }

 private:
  void StartClient() {
    client_.emplace(runtime_, proxy::TestClientOptions{.address = proxy_,
                                                       .id = fmt::format("{}@{}", name_, ++lives_),
                                                       .tls = HasTls(runtime_),
                                                       .credentials = credentials_});
  }

  runtime::Runtime& runtime_;
  const std::string proxy_;
  const std::string name_;
  const access::Credentials credentials_;
  std::optional<proxy::TestClient> client_;
  int lives_ = 0;
};

}  // namespace

std::unique_ptr<PopChannel> MakeGrpcChannel(runtime::Runtime& runtime, std::string proxy,
                                            std::string name, access::Credentials credentials) {
  return std::make_unique<GrpcChannel>(runtime, std::move(proxy), std::move(name),
                                       std::move(credentials));
}

}  // namespace rmq::simtest
