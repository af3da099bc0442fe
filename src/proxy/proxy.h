// The proxy daemon: it serves the gRPC clients of RocketMQ 5 in front of all brokers of a cluster,
// and speaks remoting to those. It keeps no state of messages, so any proxy takes any call.
//
// apps/ runs it on the real runtime, sim-tests/ on the simulated one. Rules: spec/proxy.md.
#pragma once

#include <functional>
#include <optional>

#include "base/endpoint.h"
#include "base/process_usage.h"
#include "base/unique_function.h"
#include "proxy/proxy_config.h"
#include "runtime/runtime.h"

namespace rmq::proxy {

struct ProxyOptions {
  ProxyConfig config;
  // Called once, when requests are served; must not suspend.
  UniqueFunction<void(const Endpoint& grpc)> started;
  // Is told when the first of its configured certificates expires: at the start, and each time it
  // has looked for new files. Must not suspend.
  std::function<void(std::optional<WallTime>)> note_expiry;
  // As in config::Launch.
  std::function<std::optional<ProcessUsage>()> read_process_usage;
};

// Serves until runtime.stop() or `ctx` is cancelled, then leaves cleanly
// (PROXY-7). Fails only at its start: kInvalidArgument names the key, kAlreadyExists the port.
Result<void> RunProxy(Context& ctx, runtime::Runtime& runtime, ProxyOptions options);

}  // namespace rmq::proxy
