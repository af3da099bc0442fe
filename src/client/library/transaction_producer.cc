#include "rocketmq/transaction_producer.h"

#include "client/library/client_impl.h"
#include "client/producer/transaction_producer.h"

namespace rocketmq {
namespace internal {

namespace core = rmq::client;

struct TransactionProducerState final : Member {
  void CloseCore(rmq::Context& ctx) override { producer->Close(ctx); }
  std::unique_ptr<core::TransactionProducer> producer;
};

class TransactionProducerImpl : public MemberHandle<TransactionProducerState> {
 public:
  using MemberHandle::MemberHandle;
};

namespace {

core::TransactionOptions CoreOptions(const Namespace& names, CheckOptions options) {
  for (std::string& topic : options.topics) topic = names.Add(topic);
  return {.topics = std::move(options.topics),
          .check_concurrency = options.concurrency,
          .max_checks = options.max_waiting,
          .check_timeout = ToCore(options.timeout)};
}

core::TransactionCheck CoreCheck(Engine& engine, TransactionCheck check) {
  return [&engine, check = std::move(check)](rmq::Context& ctx, const core::MessageExt& half) {
    const MessageExt message = ToPublic(engine.names(), half);
    TransactionState state = TransactionState::kUnknown;  // If it throws.
    engine.CallBack(ctx, [&] { state = check(message); });
    return static_cast<core::TransactionState>(state);
  };
}

}  // namespace
}  // namespace internal

using internal::TransactionProducerState;

Result<TransactionProducer> TransactionProducer::Create(const Client& client,
                                                        ProducerOptions options,
                                                        TransactionCheck check,
                                                        CheckOptions checks) {
  if (!check) {
    return Error(ErrorCode::kInvalidArgument, "a transactional producer needs a check");
  }
  auto state = std::make_shared<TransactionProducerState>();
  internal::Engine& engine = client.impl_->engine();
  const Result<void> made =
      engine.Call<void>([&engine, state, options = std::move(options), check = std::move(check),
                         checks = std::move(checks)](rmq::Context&) mutable -> Result<void> {
        auto core = rmq::client::TransactionProducer::Create(
            engine.core(), internal::ToCore(engine.names(), options),
            internal::CoreOptions(engine.names(), std::move(checks)),
            internal::CoreCheck(engine, std::move(check)));
        if (!core.has_value()) return internal::ToPublic(core.error());
        state->producer = *std::move(core);
        engine.Add(state);
        return {};
      });
  if (!made) return made.error();
  return TransactionProducer(
      std::make_shared<internal::TransactionProducerImpl>(client.impl_, std::move(state)));
}

Result<TransactionResult> TransactionProducer::Send(Message message, LocalTransaction transaction,
                                                    SendOptions options) {
  const internal::Namespace& names = impl_->names();
  if (!transaction) {
    return Error(ErrorCode::kInvalidArgument, "there is no transaction; a Producer does without");
  }
  internal::Engine& engine = impl_->engine();
  return engine.CallWithErrand<TransactionResult>(
      [&, state = impl_->state(), core = internal::ToCore(names, message),
       send = internal::ToCore(names, std::move(options))](
          rmq::Context& ctx, internal::Engine::Errand& errand) -> Result<TransactionResult> {
        if (state->closing()) return Error(ErrorCode::kClosed, "closed already");
        const auto run = [&](rmq::Context& own, const rmq::client::Message&, std::string_view id) {
          TransactionState said = TransactionState::kUnknown;  // If it throws.
          engine.CallBack(own, [&] { said = transaction(message, std::string(id)); }, &errand);
          return static_cast<rmq::client::TransactionState>(said);
        };
        return internal::Converted<TransactionResult>(
            state->producer->Send(ctx, core, run, send),
            [&](const rmq::client::TransactionResult& result) {
              return TransactionResult{.state = static_cast<TransactionState>(result.state),
                                       .sent = internal::ToPublic(names, result.sent)};
            });
      });
}

Result<void> TransactionProducer::Close() {
  return impl_->Close();
}

}  // namespace rocketmq
