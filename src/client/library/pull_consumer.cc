#include "rocketmq/pull_consumer.h"

#include "client/consumer/pull_consumer.h"
#include "client/library/client_impl.h"

namespace rocketmq {
namespace internal {

namespace core = rmq::client;

struct PullConsumerState final : Member {
  void CloseCore(rmq::Context& ctx) override { consumer->Close(ctx); }
  std::unique_ptr<core::PullConsumer> consumer;
};

class PullConsumerImpl : public MemberHandle<PullConsumerState> {
 public:
  using MemberHandle::MemberHandle;
};

namespace {

PullResult PublicResult(const Namespace& names, const core::PullResult& pulled) {
  PullResult converted{.status = static_cast<PullStatus>(pulled.status),
                       .next_offset = pulled.next_begin_offset.value,
                       .min_offset = pulled.min_offset.value,
                       .max_offset = pulled.max_offset.value,
                       .messages = {}};
  for (const core::MessagePtr& message : pulled.messages) {
    converted.messages.push_back(ToPublic(names, *message));
  }
  return converted;
}

Result<int64_t> Number(const rmq::Result<rmq::QueueOffset>& offset) {
  return Converted<int64_t>(offset, [](rmq::QueueOffset found) { return found.value; });
}

}  // namespace
}  // namespace internal

using internal::PullConsumerState;

Result<PullConsumer> PullConsumer::Create(const Client& client, PullConsumerOptions options) {
  auto state = std::make_shared<PullConsumerState>();
  internal::Engine& engine = client.impl_->engine();
  const Result<void> made =
      engine.Call<void>([&engine, state, options](rmq::Context&) -> Result<void> {
        auto core = rmq::client::PullConsumer::Create(engine.core(),
                                                      {.group = engine.names().Add(options.group)});
        if (!core.has_value()) return internal::ToPublic(core.error());
        state->consumer = *std::move(core);
        engine.Add(state);
        return {};
      });
  if (!made) return made.error();
  return PullConsumer(std::make_shared<internal::PullConsumerImpl>(client.impl_, std::move(state)));
}

Result<std::vector<MessageQueue>> PullConsumer::FetchQueues(const std::string& topic) {
  const internal::Namespace& names = impl_->names();
  using Queues = std::vector<MessageQueue>;
  return impl_->Call<Queues>([&names, topic](rmq::Context& ctx, PullConsumerState& state) {
    return internal::Converted<Queues>(
        state.consumer->FetchQueues(ctx, names.Add(topic)),
        [&](const auto& queues) { return internal::ToPublic(names, queues); });
  });
}

Result<PullResult> PullConsumer::Pull(const MessageQueue& queue, int64_t offset,
                                      PullOptions options) {
  const internal::Namespace& names = impl_->names();
  return impl_->Call<PullResult>([=, &names](rmq::Context& ctx, PullConsumerState& state) {
    return internal::Converted<PullResult>(
        state.consumer->Pull(ctx, internal::ToCore(names, queue), rmq::QueueOffset{offset},
                             {.tags = options.tags,
                              .max_count = options.max_count,
                              .suspend = internal::ToCore(options.wait),
                              .condition = options.condition}),
        [&](const auto& pulled) { return internal::PublicResult(names, pulled); });
  });
}

Result<int64_t> PullConsumer::MinOffset(const MessageQueue& queue) {
  const internal::Namespace& names = impl_->names();
  return impl_->Call<int64_t>([&names, queue](rmq::Context& ctx, PullConsumerState& state) {
    return internal::Number(state.consumer->MinOffset(ctx, internal::ToCore(names, queue)));
  });
}

Result<int64_t> PullConsumer::MaxOffset(const MessageQueue& queue) {
  const internal::Namespace& names = impl_->names();
  return impl_->Call<int64_t>([&names, queue](rmq::Context& ctx, PullConsumerState& state) {
    return internal::Number(state.consumer->MaxOffset(ctx, internal::ToCore(names, queue)));
  });
}

Result<int64_t> PullConsumer::OffsetByTime(const MessageQueue& queue, Time time) {
  const internal::Namespace& names = impl_->names();
  return impl_->Call<int64_t>([&names, queue, time](rmq::Context& ctx, PullConsumerState& state) {
    return internal::Number(
        state.consumer->OffsetByTime(ctx, internal::ToCore(names, queue), internal::ToCore(time)));
  });
}

Result<std::optional<int64_t>> PullConsumer::CommittedOffset(const MessageQueue& queue) {
  const internal::Namespace& names = impl_->names();
  using Offset = std::optional<int64_t>;
  return impl_->Call<Offset>([&names, queue](rmq::Context& ctx, PullConsumerState& state) {
    return internal::Converted<Offset>(
        state.consumer->CommittedOffset(ctx, internal::ToCore(names, queue)),
        [](const auto& found) { return found ? Offset(found->value) : std::nullopt; });
  });
}

Result<void> PullConsumer::Commit(const MessageQueue& queue, int64_t offset) {
  const internal::Namespace& names = impl_->names();
  return impl_->Call<void>([&names, queue, offset](rmq::Context& ctx, PullConsumerState& state) {
    return internal::Converted(
        state.consumer->Commit(ctx, internal::ToCore(names, queue), rmq::QueueOffset{offset}));
  });
}

Result<void> PullConsumer::Close() {
  return impl_->Close();
}

}  // namespace rocketmq
