#include "apps/proxy_thread.h"

#include <utility>

#include "proxy/proxy.h"

namespace rmq::apps {

Result<Endpoint> ProxyThread::Start(Context& ctx, proxy::ProxyConfig config) {
  ended_.reset();
  own_.executor().Post([this, config = std::move(config)] {
    own_.executor().Spawn(gate_, "proxy", runtime::StackClass::kLarge,
                          [this, config](Context& own) { Run(own, config); });
  });
  Context firm = ctx.WithoutEnd();
  while (!serves_at_.has_value() && !ended_.has_value()) RMQ_TRY(changed_.Wait(firm));
  if (serves_at_.has_value()) return *serves_at_;
  return Fail(ended_->error());
}

void ProxyThread::Run(Context& ctx, proxy::ProxyConfig config) {
  const auto started = [this](const Endpoint& at) {
    main_.Post([this, at] {
      serves_at_ = at;
      changed_.NotifyAll();
    });
  };
  const Result<void> ran =
      proxy::RunProxy(ctx, own_, {.config = std::move(config), .started = started});
  // The main executor may destroy the gate, so it is told after this fiber has left that.
  own_.executor().Defer([this, ran] {
    main_.Post([this, ran] {
      ended_ = ran;
      changed_.NotifyAll();
    });
  });
}

void ProxyThread::Stop(Context& ctx) {
  if (!std::exchange(serves_at_, std::nullopt).has_value()) return;
  own_.executor().Post([this] { own_.stop().Cancel(); });
  Context firm = ctx.WithoutEnd();
  while (!ended_.has_value()) static_cast<void>(changed_.Wait(firm));
}

}  // namespace rmq::apps
