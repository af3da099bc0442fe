#include "client/consumer/pop_call.h"
#include "harness/cluster/broker_view.h"
#include "harness/workloads/pop_channel.h"

namespace rmq::simtest {
namespace {

class RemotingChannel final : public PopChannel {
 public:
  RemotingChannel(client::ClientInstance& client, client::ClientInstance& admin,
                  std::function<BrokerAt()> node)
      : client_(client), admin_(admin), node_(std::move(node)) {}

  Result<void> Send(Context& ctx, const client::Message& message, int32_t queue_id) override {
    RMQ_TRY(SendToQueue(ctx, client_, node_(), queue_id, message));
    return {};
  }

  Result<std::vector<Incoming>> Pop(Context& ctx,
                                    const wire::PopMessageRequestHeader& pop) override {
    const BrokerAt at = node_();
    RMQ_TRY(const auto answer,
            client_.Call(ctx, at.address, wire::MakeRequest(wire::RequestCode::kPopMessage, pop),
                         milliseconds(pop.poll_time) + seconds(3)));
    RMQ_TRY(const auto messages, client::ReadPopAnswer(pop, at.name, answer));
    std::vector<Incoming> batch;
    for (const auto& [message, handle] : messages) batch.push_back({*message, handle});
    return batch;
  }

  Result<void> Ack(Context& ctx, const std::string& group,
                   const wire::ReceiptHandle& handle) override {
    return Tell(ctx, client_, node_(), client::MakeAck(group, kPoppedTopic, handle));
  }

  Result<void> Change(Context& ctx, const std::string& group, const wire::ReceiptHandle& handle,
                      milliseconds to, bool suspend) override {
    return Tell(ctx, client_, node_(),
                client::MakeChangeInvisibleTime(group, kPoppedTopic, handle, to, suspend));
  }

  bool Renew(Context& ctx, const std::string& holder) override {
    return RenewFor(ctx, holder, holder_period());
  }
  void Release(Context& ctx, const std::string& holder, bool in_order) override {
    if (in_order) RenewFor(ctx, holder, milliseconds(0));
  }

  milliseconds holder_period() const override { return seconds(2); }
  bool is_grpc() const override { return false; }

 private:
  bool RenewFor(Context& ctx, const std::string& holder, milliseconds period) {
    const wire::RenewLeasesRequestHeader renewal{holder, period.count()};
    return Tell(ctx, admin_, node_(),
                wire::MakeRequest(wire::RequestCode::kChangeMessageInvisibleTime, renewal))
        .has_value();
  }

  client::ClientInstance& client_;
  client::ClientInstance& admin_;
  const std::function<BrokerAt()> node_;
};

}  // namespace

std::unique_ptr<PopChannel> MakeRemotingChannel(client::ClientInstance& client,
                                                client::ClientInstance& admin,
                                                std::function<BrokerAt()> node) {
  return std::make_unique<RemotingChannel>(client, admin, std::move(node));
}

}  // namespace rmq::simtest
