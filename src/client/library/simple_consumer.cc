#include "rocketmq/simple_consumer.h"

#include <mutex>

#include "client/consumer/simple_consumer.h"
#include "client/library/client_impl.h"
#include "client/library/subscribe.h"

namespace rocketmq {
namespace internal {

using CoreReceipt = rmq::client::SimpleConsumer::Receipt;

// The threads of several clients may use one receipt.
class ReceiptImpl {
 public:
  explicit ReceiptImpl(CoreReceipt receipt) : receipt_(std::move(receipt)) {}
  CoreReceipt Get() {
    const std::lock_guard lock(mutex_);
    return receipt_;
  }
  void Set(CoreReceipt receipt) {
    const std::lock_guard lock(mutex_);
    receipt_ = std::move(receipt);
  }

 private:
  std::mutex mutex_;
  CoreReceipt receipt_;
};

struct SimpleState final : Member {
  rmq::Result<void> Start(rmq::Context& ctx, Engine& engine, const SimpleConsumerOptions& options) {
    RMQ_TRY(consumer, rmq::client::SimpleConsumer::Create(
                          engine.core(), {.group = engine.names().Add(options.group),
                                          .orderly = options.orderly,
                                          .from_first = options.from_first,
                                          .ack_timeout = ToCore(options.ack_timeout)}));
    return SubscribeAndStart(ctx, engine.names(), *consumer, options);
  }
  void CloseCore(rmq::Context& ctx) override { consumer->Close(ctx); }

  std::unique_ptr<rmq::client::SimpleConsumer> consumer;
};

class SimpleConsumerImpl : public MemberHandle<SimpleState> {
 public:
  using MemberHandle::MemberHandle;

  Result<void> Ack(std::vector<CoreReceipt> receipts) {
    return Call<void>([receipts = std::move(receipts)](rmq::Context& ctx, SimpleState& own) {
      return Converted(own.consumer->AckAll(ctx, receipts));
    });
  }
};

namespace {

Error EmptyReceipt() {
  return {ErrorCode::kInvalidArgument, "the receipt does not come from Receive"};
}

}  // namespace
}  // namespace internal

using internal::SimpleState;

Result<SimpleConsumer> SimpleConsumer::Start(const Client& client, SimpleConsumerOptions options) {
  auto state = std::make_shared<SimpleState>();
  internal::Engine& engine = client.impl_->engine();
  const Result<void> started =
      engine.Call<void>([&engine, state, options = std::move(options)](rmq::Context& ctx) {
        Result<void> result = internal::Converted(state->Start(ctx, engine, options));
        if (result) engine.Add(state);
        return result;
      });
  if (!started) return started.error();
  return SimpleConsumer(
      std::make_shared<internal::SimpleConsumerImpl>(client.impl_, std::move(state)));
}

Result<std::vector<Delivery>> SimpleConsumer::Receive(ReceiveOptions options) {
  const internal::Namespace& names = impl_->names();
  using Deliveries = std::vector<Delivery>;
  const rmq::client::ReceiveOptions core{.max_count = options.max_count,
                                         .invisible_time = options.invisible_time,
                                         .wait = internal::ToCore(options.wait)};
  return impl_->Call<Deliveries>(
      [&names, core](rmq::Context& ctx, SimpleState& state) -> Result<Deliveries> {
        auto received = state.consumer->Receive(ctx, core);
        if (!received.has_value()) return internal::ToPublic(received.error());
        Deliveries deliveries;
        for (auto& [message, receipt] : *received) {
          Delivery& delivery = deliveries.emplace_back();
          delivery.message = internal::ToPublic(names, *message);
          delivery.receipt.impl_ = std::make_shared<internal::ReceiptImpl>(std::move(receipt));
        }
        return deliveries;
      });
}

Result<void> SimpleConsumer::Ack(const Receipt& receipt) {
  if (receipt.impl_ == nullptr) return internal::EmptyReceipt();
  return impl_->Ack({receipt.impl_->Get()});
}

Result<void> SimpleConsumer::Ack(const std::vector<Delivery>& deliveries) {
  std::vector<internal::CoreReceipt> receipts;
  for (const Delivery& delivery : deliveries) {
    if (delivery.receipt.impl_ == nullptr) return internal::EmptyReceipt();
    receipts.push_back(delivery.receipt.impl_->Get());
  }
  return impl_->Ack(std::move(receipts));
}

Result<void> SimpleConsumer::ChangeInvisibleTime(const Receipt& receipt,
                                                 std::chrono::milliseconds invisible_time) {
  if (receipt.impl_ == nullptr) return internal::EmptyReceipt();
  return impl_->Call<void>(
      [shared = receipt.impl_, invisible_time](rmq::Context& ctx, SimpleState& state) {
        internal::CoreReceipt core = shared->Get();
        const auto changed = state.consumer->ChangeInvisibleTime(ctx, core, invisible_time);
        if (changed.has_value()) shared->Set(std::move(core));
        return internal::Converted(changed);
      });
}

Result<void> SimpleConsumer::Subscribe(const std::string& topic, const std::string& tags) {
  const internal::Namespace& names = impl_->names();
  return impl_->Call<void>([&names, topic, tags](rmq::Context&, SimpleState& state) {
    return internal::Converted(state.consumer->Subscribe(names.Add(topic), tags));
  });
}

Result<void> SimpleConsumer::SubscribeWhere(const std::string& topic,
                                            const std::string& condition) {
  const internal::Namespace& names = impl_->names();
  return impl_->Call<void>([&names, topic, condition](rmq::Context&, SimpleState& state) {
    return internal::Converted(state.consumer->SubscribeWhere(names.Add(topic), condition));
  });
}

Result<void> SimpleConsumer::Unsubscribe(const std::string& topic) {
  const internal::Namespace& names = impl_->names();
  return impl_->Call<void>([&names, topic](rmq::Context&, SimpleState& state) {
    state.consumer->Unsubscribe(names.Add(topic));
    return Result<void>();
  });
}

Result<void> SimpleConsumer::Close() {
  return impl_->Close();
}

}  // namespace rocketmq
