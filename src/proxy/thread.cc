#include "proxy/thread.h"

#include <utility>

#include "tls/tls_network.h"

namespace rmq::proxy {

Result<void> Thread::Start(Context& ctx, Body body) {
  ended_.reset();
  body_ = std::move(body);
  const tls::TlsNetwork* network = tls::TlsNetwork::Of(own_.network());
  executor().Post([this, settings = network == nullptr ? tls::Settings() : network->settings()] {
    executor().Spawn(gate_, "proxy", runtime::StackClass::kLarge,
                     [this, settings](Context& own) { Run(own, settings); });
  });
  Context firm = ctx.WithoutEnd();
  while (!serves_ && !ended_.has_value()) RMQ_TRY(changed_.Wait(firm));
  return ended_.value_or(Result<void>());
}

void Thread::Run(Context& ctx, const tls::Settings& settings) {
  const Started started = [this] {
    owner_.Post([this] {
      serves_ = true;
      changed_.NotifyAll();
    });
  };
  // The owner's TlsNetwork belongs to its executor. The proxy's ports have their own TLS.
  const Result<void> ran =
      tls::RunWithTls(ctx, own_, tls::Role::kClient, settings,
                      [&](runtime::Runtime& secured) { return body_(ctx, secured, started); });
  // The owner may destroy the gate, so it is told after this fiber has left that.
  executor().Defer([this, ran] {
    owner_.Post([this, ran] {
      ended_ = ran;
      changed_.NotifyAll();
    });
  });
}

void Thread::RequestStop() {
  if (serves_) executor().Post([this] { own_.stop().Cancel(); });
}

void Thread::Join(Context& ctx) {
  if (!std::exchange(serves_, false)) return;
  Context firm = ctx.WithoutEnd();
  while (!ended_.has_value()) static_cast<void>(changed_.Wait(firm));
}

}  // namespace rmq::proxy
