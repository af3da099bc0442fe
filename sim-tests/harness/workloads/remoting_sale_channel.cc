#include "harness/workloads/sale_channel.h"
#include "wire/message_id.h"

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

  Result<client::HalfMessage> SendInTransaction(Context& ctx, const client::Message& message,
                                                const MessageQueue& queue,
                                                const client::LocalTransaction& work) override {
    RMQ_TRY(const auto ended, transactions_->Send(ctx, message, work, {.queue = queue}));
    if (ended.sent.status != client::SendStatus::kSendOk) return Fail(ErrorCode::kUnavailable);
    RMQ_TRY(const auto place, wire::OffsetMessageId::Parse(ended.sent.offset_msg_id));
    return client::HalfMessage{.group = kShopGroup,
                               .topic = message.topic,
                               .broker_name = queue.broker_name,
                               .queue_offset = ended.sent.queue_offset,
                               .commit_log_offset = place.physical_offset,
                               .msg_id = ended.sent.msg_id,
                               .transaction_id = ended.sent.transaction_id};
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
