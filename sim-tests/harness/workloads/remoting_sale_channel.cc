#include "harness/workloads/sale_channel.h"

namespace rmq::simtest {
namespace {

class RemotingSaleChannel final : public SaleChannel {
 public:
  RemotingSaleChannel(client::ClientInstance& client, client::TransactionCheck check)
      : timers_(client::Producer::Create(client, {.group = kShopGroup}).value()),
        transactions_(client::TransactionProducer::Create(
                          client, {.group = kShopGroup}, {.topics = {kShopTopic}}, std::move(check))
                          .value()) {}

  Result<client::SendResult> SendTimed(Context& ctx, const client::Message& message,
                                       const MessageQueue& queue) override {
    return timers_->Send(ctx, message, {.queue = queue});
  }

  Result<void> Recall(Context& ctx, const std::string& handle) override {
    RMQ_TRY(timers_->Recall(ctx, handle));
    return {};
  }

  void SendInTransaction(Context& ctx, const client::Message& message, const MessageQueue& queue,
                         const client::LocalTransaction& work) override {
    static_cast<void>(transactions_->Send(ctx, message, work, {.queue = queue}));
  }

  void Close(Context& ctx) override {
    transactions_->Close(ctx);
    timers_->Close(ctx);
  }

  bool is_grpc() const override { return false; }

 private:
  const std::unique_ptr<client::Producer> timers_;
  const std::unique_ptr<client::TransactionProducer> transactions_;
};

}  // namespace

std::unique_ptr<SaleChannel> MakeRemotingSaleChannel(client::ClientInstance& client,
                                                     client::TransactionCheck check) {
  return std::make_unique<RemotingSaleChannel>(client, std::move(check));
}

}  // namespace rmq::simtest
