#include "rocketmq/lite_pull_consumer.h"

#include "client/consumer/lite_pull_consumer.h"
#include "client/library/client_impl.h"
#include "client/library/subscribe.h"

namespace rocketmq {
namespace internal {

struct LitePullState final : Member {
  rmq::Result<void> Start(rmq::Context& ctx, Engine& engine,
                          const LitePullConsumerOptions& options) {
    const rmq::client::PushConsumerOptions core{.group = engine.names().Add(options.group),
                                                .from = CoreFrom(options.from),
                                                .from_time = ToCore(options.from_time),
                                                .allocation = CoreAllocation(options.allocation),
                                                .max_cached_count = options.max_cached_count,
                                                .max_span = INT64_MAX,
                                                .use_filter_servers = options.use_filter_servers};
    RMQ_TRY(auto made, rmq::client::LitePullConsumer::Create(
                           engine.core(), {.consumer = core, .auto_finish = false}));
    RMQ_TRY(SubscribeAndStart(ctx, engine.names(), *made, options));
    consumer = std::move(made);
    auto_commit = options.auto_commit;
    return {};
  }
  void Commit() { consumer->Finish(std::exchange(uncommitted, {})); }
  void CloseCore(rmq::Context& ctx) override { consumer->Close(ctx); }

  std::unique_ptr<rmq::client::LitePullConsumer> consumer;
  bool auto_commit = true;
  std::vector<rmq::client::MessagePtr> uncommitted;
};

class LitePullConsumerImpl : public MemberHandle<LitePullState> {
 public:
  using MemberHandle::MemberHandle;
};

constexpr rmq::seconds kPatienceOfSeek{10};
constexpr rmq::milliseconds kPauseOfSeek{5};

}  // namespace internal

using internal::LitePullState;

Result<LitePullConsumer> LitePullConsumer::Start(const Client& client,
                                                 LitePullConsumerOptions options) {
  auto state = std::make_shared<LitePullState>();
  internal::Engine& engine = client.impl_->engine();
  const Result<void> started =
      engine.Call<void>([&engine, state, options = std::move(options)](rmq::Context& ctx) {
        Result<void> result = internal::Converted(state->Start(ctx, engine, options));
        if (result) engine.Add(state);
        return result;
      });
  if (!started) return started.error();
  return LitePullConsumer(
      std::make_shared<internal::LitePullConsumerImpl>(client.impl_, std::move(state)));
}

Result<std::vector<MessageExt>> LitePullConsumer::Poll(std::chrono::milliseconds timeout,
                                                       size_t max_count) {
  const internal::Namespace& names = impl_->names();
  using Messages = std::vector<MessageExt>;
  return impl_->Call<Messages>(
      [=, &names](rmq::Context& ctx, LitePullState& state) -> Result<Messages> {
        if (state.auto_commit) state.Commit();
        const auto polled = state.consumer->Poll(ctx, max_count, internal::ToCore(timeout));
        if (!polled.has_value()) return internal::ToPublic(polled.error());
        Messages messages;
        for (const rmq::client::MessagePtr& message : *polled) {
          messages.push_back(internal::ToPublic(names, *message));
          state.uncommitted.push_back(message);
        }
        return messages;
      });
}

Result<void> LitePullConsumer::Commit() {
  return impl_->Call<void>([](rmq::Context&, LitePullState& state) {
    state.Commit();
    return Result<void>();
  });
}

Result<std::vector<MessageQueue>> LitePullConsumer::FetchQueues(const std::string& topic) {
  const internal::Namespace& names = impl_->names();
  using Queues = std::vector<MessageQueue>;
  return impl_->Call<Queues>(
      [&names, topic, &engine = impl_->engine()](rmq::Context& ctx, LitePullState&) {
        return internal::Converted<Queues>(
            engine.core().routes().Get(ctx, names.Add(topic)),
            [&](const auto& route) { return internal::ToPublic(names, route->read_queues()); });
      });
}

Result<void> LitePullConsumer::Assign(const std::vector<MessageQueue>& queues) {
  const internal::Namespace& names = impl_->names();
  const auto assigned = internal::ToCore(names, queues);
  return impl_->Call<void>([assigned](rmq::Context&, LitePullState& state) {
    state.consumer->Assign(assigned);
    return Result<void>();
  });
}

// A queue is taken in the background, a moment after Assign and after each Seek.
Result<void> LitePullConsumer::Seek(const MessageQueue& queue, int64_t offset) {
  const internal::Namespace& names = impl_->names();
  if (offset < 0) return Error(ErrorCode::kInvalidArgument, "the offset is negative");
  return impl_->Call<void>([queue = internal::ToCore(names, queue), offset](
                               rmq::Context& ctx, LitePullState& state) -> Result<void> {
    rmq::Context patient = ctx.WithTimeout(internal::kPatienceOfSeek);
    while (!state.consumer->Owned().contains(queue)) {
      const bool slept = patient.SleepFor(internal::kPauseOfSeek).has_value();
      if (state.closing()) return Error(ErrorCode::kClosed, "the consumer is closed");
      if (!slept)
        return Error(ErrorCode::kNotFound, ToString(queue) + " is no queue of this consumer");
    }
    state.consumer->Seek(queue, rmq::QueueOffset{offset});
    return {};
  });
}

Result<void> LitePullConsumer::Close() {
  return impl_->Close();
}

}  // namespace rocketmq
