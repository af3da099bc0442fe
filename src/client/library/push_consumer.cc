#include "rocketmq/push_consumer.h"

#include "client/consumer/push_consumer.h"
#include "client/library/client_impl.h"
#include "client/library/subscribe.h"

namespace rocketmq {
namespace internal {

namespace core = rmq::client;

struct PushConsumerState final : Member {
  void CloseCore(rmq::Context& ctx) override { consumer->Close(ctx); }
  std::unique_ptr<core::PushConsumer> consumer;
};

class PushConsumerImpl : public MemberHandle<PushConsumerState> {
 public:
  using MemberHandle::MemberHandle;
};

namespace {

core::PushConsumerOptions CoreOptions(const Namespace& names, const PushConsumerOptions& options) {
  return {.group = names.Add(options.group),
          .model = options.broadcasting ? rmq::wire::MessageModel::kBroadcasting
                                        : rmq::wire::MessageModel::kClustering,
          .orderly = options.orderly,
          .from = CoreFrom(options.from),
          .from_time = ToCore(options.from_time),
          .allocation = CoreAllocation(options.allocation),
          .concurrency = options.concurrency,
          .consume_batch = options.consume_batch,
          .max_reconsume = options.max_reconsume,
          .consume_timeout = ToCore(options.consume_timeout),
          .pull_batch = options.pull_batch,
          .max_cached_count = options.max_cached_count,
          .max_cached_bytes = options.max_cached_bytes,
          .order_pause = ToCore(options.suspend),
          .close_grace = ToCore(options.close_grace),
          .offset_directory = options.offset_directory,
          .use_filter_servers = options.use_filter_servers};
}

core::Listener CoreListener(Engine& engine, ContextListener listener) {
  return [&engine, listener = std::move(listener)](rmq::Context& ctx,
                                                   std::span<const core::MessagePtr> messages,
                                                   core::ConsumeContext& consume) {
    std::vector<MessageExt> converted;
    converted.reserve(messages.size());
    for (const core::MessagePtr& message : messages)
      converted.push_back(ToPublic(engine.names(), *message));
    ConsumeContext context{.queue = ToPublic(engine.names(), consume.queue)};
    ConsumeResult result = ConsumeResult::kRetry;  // Unless the listener says otherwise.
    engine.CallBack(ctx, [&] { result = listener(converted, context); });
    consume.delay_level = context.delay_level;
    if (context.suspend.has_value()) consume.suspend = ToCore(*context.suspend);
    consume.done = context.done;
    return result == ConsumeResult::kSuccess ? core::ConsumeResult::kSuccess
                                             : core::ConsumeResult::kRetry;
  };
}

// Leaves nothing behind when it fails.
Result<void> StartCore(rmq::Context& ctx, Engine& engine, PushConsumerState& state,
                       const PushConsumerOptions& options, ContextListener listener) {
  auto made = core::PushConsumer::Create(engine.core(), CoreOptions(engine.names(), options),
                                         CoreListener(engine, std::move(listener)));
  if (!made.has_value()) return ToPublic(made.error());
  state.consumer = *std::move(made);
  return Converted(SubscribeAndStart(ctx, engine.names(), *state.consumer, options));
}

}  // namespace
}  // namespace internal

using internal::PushConsumerState;

Result<PushConsumer> PushConsumer::Start(const Client& client, PushConsumerOptions options,
                                         MessageListener listener) {
  if (!listener) return StartWithContext(client, std::move(options), nullptr);
  return StartWithContext(
      client, std::move(options),
      [listener = std::move(listener)](const std::vector<MessageExt>& messages, ConsumeContext&) {
        return listener(messages);
      });
}

Result<PushConsumer> PushConsumer::StartWithContext(const Client& client,
                                                    PushConsumerOptions options,
                                                    ContextListener listener) {
  if (!listener) return Error(ErrorCode::kInvalidArgument, "a push consumer needs a listener");
  auto state = std::make_shared<PushConsumerState>();
  internal::Engine& engine = client.impl_->engine();
  const Result<void> started = engine.Call<void>([&engine, state, options = std::move(options),
                                                  listener = std::move(listener)](
                                                     rmq::Context& ctx) mutable -> Result<void> {
    Result<void> result = internal::StartCore(ctx, engine, *state, options, std::move(listener));
    if (result) engine.Add(state);
    if (!result) state->consumer.reset();
    return result;
  });
  if (!started) return started.error();
  return PushConsumer(std::make_shared<internal::PushConsumerImpl>(client.impl_, std::move(state)));
}

Result<void> PushConsumer::Subscribe(const std::string& topic, const std::string& tags) {
  const internal::Namespace& names = impl_->names();
  return impl_->Call<void>([&names, topic, tags](rmq::Context&, PushConsumerState& state) {
    return internal::Converted(state.consumer->Subscribe(names.Add(topic), tags));
  });
}

Result<void> PushConsumer::SubscribeWhere(const std::string& topic, const std::string& condition) {
  const internal::Namespace& names = impl_->names();
  return impl_->Call<void>([&names, topic, condition](rmq::Context&, PushConsumerState& state) {
    return internal::Converted(state.consumer->SubscribeWhere(names.Add(topic), condition));
  });
}

Result<void> PushConsumer::Unsubscribe(const std::string& topic) {
  const internal::Namespace& names = impl_->names();
  return impl_->Call<void>([&names, topic](rmq::Context&, PushConsumerState& state) {
    state.consumer->Unsubscribe(names.Add(topic));
    return Result<void>();
  });
}

Result<void> PushConsumer::Suspend() {
  return impl_->Call<void>([](rmq::Context&, PushConsumerState& state) {
    state.consumer->Suspend();
    return Result<void>();
  });
}

Result<void> PushConsumer::Resume() {
  return impl_->Call<void>([](rmq::Context&, PushConsumerState& state) {
    state.consumer->Resume();
    return Result<void>();
  });
}

Result<std::map<MessageQueue, int64_t>> PushConsumer::Owned() {
  const internal::Namespace& names = impl_->names();
  using Offsets = std::map<MessageQueue, int64_t>;
  return impl_->Call<Offsets>([&names](rmq::Context&, PushConsumerState& state) {
    Offsets offsets;
    for (const auto& [queue, offset] : state.consumer->Owned()) {
      offsets[internal::ToPublic(names, queue)] = offset;
    }
    return Result<Offsets>(std::move(offsets));
  });
}

Result<void> PushConsumer::Close() {
  return impl_->Close();
}

}  // namespace rocketmq
