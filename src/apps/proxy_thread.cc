#include "apps/proxy_thread.h"

#include <utility>

#include "proxy/proxy.h"
#include "tls/tls_network.h"

namespace rmq::apps {

Result<Endpoint> ProxyThread::Start(Context& ctx, proxy::ProxyConfig config) {
  ended_.reset();
  const tls::TlsNetwork* network = tls::TlsNetwork::Of(own_.network());
  own_.executor().Post([this, config = std::move(config),
                        settings = network == nullptr ? tls::Settings() : network->settings()] {
    own_.executor().Spawn(gate_, "proxy", runtime::StackClass::kLarge,
                          [this, config, settings](Context& own) { Run(own, config, settings); });
  });
  Context firm = ctx.WithoutEnd();
  while (!serves_at_.has_value() && !ended_.has_value()) RMQ_TRY(changed_.Wait(firm));
  if (serves_at_.has_value()) return *serves_at_;
  return Fail(ended_->error());
}

void ProxyThread::Run(Context& ctx, proxy::ProxyConfig config, const tls::Settings& settings) {
  const auto started = [this](const Endpoint& at) {
    main_.Post([this, at] {
      serves_at_ = at;
      changed_.NotifyAll();
    });
  };
  // The process's TlsNetwork belongs to the main executor. The proxy's ports have their own TLS.
  const Result<void> ran =
      tls::RunWithTls(ctx, own_, tls::Role::kClient, settings, [&](runtime::Runtime& secured) {
        return proxy::RunProxy(ctx, secured, {.config = std::move(config), .started = started});
      });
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
