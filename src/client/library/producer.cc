#include "rocketmq/producer.h"

#include <mutex>

#include "client/library/client_impl.h"
#include "client/producer/producer.h"

namespace rocketmq {
namespace internal {

namespace core = rmq::client;

// What SendAsync has accepted and not yet called back. Callers count in on any thread.
class InFlight {
 public:
  explicit InFlight(const ProducerOptions& options)
      : max_count_(options.max_async_count), max_bytes_(options.max_async_bytes) {}

  Result<void> Enter(size_t size) {
    const std::lock_guard lock(mutex_);
    if (closed_) return Error(ErrorCode::kClosed, "the producer is closed");
    // One that is larger than the limit must not wait for ever: it goes alone.
    if (count_ >= max_count_ || (count_ > 0 && bytes_ + size > max_bytes_)) {
      return Error(ErrorCode::kResourceExhausted, "too much is in flight");
    }
    ++count_;
    bytes_ += size;
    return {};
  }
  void Leave(size_t size) {
    const std::lock_guard lock(mutex_);
    --count_;
    bytes_ -= size;
  }
  // Accepts no more; says how many are still there.
  size_t Close() {
    const std::lock_guard lock(mutex_);
    closed_ = true;
    return count_;
  }

 private:
  const size_t max_count_;
  const size_t max_bytes_;
  std::mutex mutex_;
  bool closed_ = false;
  size_t count_ = 0;
  size_t bytes_ = 0;
};

constexpr rmq::milliseconds kPollPause{1};

struct ProducerState final : Member {
  explicit ProducerState(ProducerOptions given) : options(std::move(given)), in_flight(options) {}
  // Every send that was accepted ends by its callback, also one that has not reached the engine's
  // thread yet: there is nobody who could tell us, so we look.
  void CloseCore(rmq::Context& ctx) override {
    in_flight.Close();
    producer->Close(ctx);
    while (in_flight.Close() > 0 && ctx.SleepFor(kPollPause).has_value()) {
    }
  }

  const ProducerOptions options;
  InFlight in_flight;
  std::unique_ptr<core::Producer> producer;
};

class ProducerImpl : public MemberHandle<ProducerState> {
 public:
  using MemberHandle::MemberHandle;
};

// False: the client is closed.
bool PostSend(Engine& engine, const std::shared_ptr<ProducerState>& state, core::Message message,
              core::SendOptions options, std::function<void(Result<SendResult>)> done) {
  // The core drops its callback when it refuses the message, so `done` is shared with it.
  auto end = [&engine, state, size = message.body.size(),
              done = std::make_shared<decltype(done)>(std::move(done))](
                 const rmq::Result<core::SendResult>& sent) {
    engine.CallBackSoon(
        [done = std::move(*done), result = ToPublic(engine.names(), sent)]() mutable {
          done(std::move(result));
        },
        [state, size] { state->in_flight.Leave(size); },
        /*in_turn=*/state->options.auto_batch);
  };
  return engine.Post([producer = state->producer.get(), message = std::move(message),
                      options = std::move(options), end = std::move(end)]() mutable {
    const rmq::Result<void> begun =
        producer->SendAsync(std::move(message), std::move(options), end);
    if (!begun.has_value()) end(rmq::Fail(begun.error()));
  });
}

}  // namespace internal

using internal::ProducerState;

Result<Producer> Producer::Create(const Client& client, ProducerOptions options) {
  auto state = std::make_shared<ProducerState>(std::move(options));
  internal::Engine& engine = client.impl_->engine();
  const Result<void> made = engine.Call<void>([&engine, state](rmq::Context&) -> Result<void> {
    auto core = rmq::client::Producer::Create(engine.core(),
                                              internal::ToCore(engine.names(), state->options));
    if (!core.has_value()) return internal::ToPublic(core.error());
    state->producer = *std::move(core);
    engine.Add(state);
    return {};
  });
  if (!made) return made.error();
  return Producer(std::make_shared<internal::ProducerImpl>(client.impl_, std::move(state)));
}

Result<SendResult> Producer::Send(Message message, SendOptions options) {
  const internal::Namespace& names = impl_->names();
  return impl_->Call<SendResult>([&names, message = internal::ToCore(names, message),
                                  options = internal::ToCore(names, std::move(options))](
                                     rmq::Context& ctx, ProducerState& state) {
    return internal::ToPublic(names, state.producer->Send(ctx, message, options));
  });
}

Result<void> Producer::SendAsync(Message message, std::function<void(Result<SendResult>)> done,
                                 SendOptions options) {
  const internal::Namespace& names = impl_->names();
  if (!done) {
    return Error(ErrorCode::kInvalidArgument,
                 "SendAsync needs a callback; SendOneway does without");
  }
  const std::shared_ptr<ProducerState> state = impl_->state();
  internal::Engine* engine = &impl_->engine();
  // Locks are as they were at the fork.
  if (const Result<void> ours = engine->CheckProcess(); !ours) return ours;
  const size_t size = message.body.size();
  Result<void> entered = state->in_flight.Enter(size);
  if (!entered) return entered;
  if (internal::PostSend(*engine, state, internal::ToCore(names, message),
                         internal::ToCore(names, std::move(options)), std::move(done))) {
    return {};
  }
  state->in_flight.Leave(size);
  return Error(ErrorCode::kClosed, "the client is closed");
}

Result<void> Producer::SendOneway(Message message, SendOptions options) {
  const internal::Namespace& names = impl_->names();
  return impl_->Call<void>([message = internal::ToCore(names, message),
                            options = internal::ToCore(names, std::move(options))](
                               rmq::Context& ctx, ProducerState& state) {
    return internal::Converted(state.producer->SendOneway(ctx, message, options));
  });
}

Result<SendResult> Producer::SendBatch(std::vector<Message> messages, SendOptions options) {
  const internal::Namespace& names = impl_->names();
  std::vector<rmq::client::Message> batch;
  batch.reserve(messages.size());
  for (const Message& message : messages) batch.push_back(internal::ToCore(names, message));
  return impl_->Call<SendResult>(
      [&names, batch = std::move(batch), options = internal::ToCore(names, std::move(options))](
          rmq::Context& ctx, ProducerState& state) {
        return internal::ToPublic(names, state.producer->SendBatch(ctx, batch, options));
      });
}

Result<MessageExt> Producer::Request(Message message, SendOptions options) {
  const internal::Namespace& names = impl_->names();
  return impl_->Call<MessageExt>([&names, message = internal::ToCore(names, message),
                                  options = internal::ToCore(names, std::move(options))](
                                     rmq::Context& ctx, ProducerState& state) {
    return internal::Converted<MessageExt>(
        state.producer->Request(ctx, message, options),
        [&](const auto& reply) { return internal::ToPublic(names, *reply); });
  });
}

Result<void> Producer::Reply(const MessageExt& request, Message reply) {
  const internal::Namespace& names = impl_->names();
  rmq::client::MessageExt asked{.msg_id = request.msg_id,
                                .queue = internal::ToCore(names, request.queue)};
  for (const auto& [name, value] : request.properties) asked.properties.Set(name, value);
  return impl_->Call<void>([asked = std::move(asked), reply = internal::ToCore(names, reply)](
                               rmq::Context& ctx, ProducerState& state) {
    return internal::Converted(state.producer->Reply(ctx, asked, reply));
  });
}

Result<std::string> Producer::Recall(const std::string& recall_handle) {
  return impl_->Call<std::string>([recall_handle](rmq::Context& ctx, ProducerState& state) {
    return internal::Converted<std::string>(state.producer->Recall(ctx, recall_handle),
                                            [](const std::string& msg_id) { return msg_id; });
  });
}

Result<std::vector<MessageQueue>> Producer::FetchQueues(const std::string& topic) {
  const internal::Namespace& names = impl_->names();
  return impl_->Call<std::vector<MessageQueue>>(
      [&names, topic](rmq::Context& ctx, ProducerState& state) {
        return internal::Converted<std::vector<MessageQueue>>(
            state.producer->FetchQueues(ctx, names.Add(topic)),
            [&](const auto& queues) { return internal::ToPublic(names, queues); });
      });
}

Result<void> Producer::Close() {
  return impl_->Close();
}

}  // namespace rocketmq
