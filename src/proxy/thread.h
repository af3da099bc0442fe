// A Thread runs a function on an executor of its own, with a Runtime for that executor. The
// Runtime dials with the TLS settings of the process.
//
// A fiber of the owner's executor starts it and joins it.
#pragma once

#include <functional>
#include <optional>
#include <string_view>

#include "runtime/forwarding_runtime.h"
#include "runtime/mutex.h"
#include "tls/settings.h"

namespace rmq::proxy {

class Thread {
 public:
  using Started = std::function<void()>;
  // Calls `started` once it serves, and serves until runtime.stop(). It may fail before that call.
  using Body = UniqueFunction<Result<void>(Context&, runtime::Runtime&, const Started& started)>;

  // `name` is unique in the process.
  Thread(runtime::Runtime& owner, std::string_view name)
      : owner_(owner.executor()), own_(owner, name) {}

  // Returns when `body` serves, or with its error. After an error it may be started again.
  Result<void> Start(Context& ctx, Body body);
  // These two do nothing unless it serves. Join follows RequestStop.
  void RequestStop();
  void Join(Context& ctx);

  runtime::Executor& executor() { return own_.executor(); }

 private:
  class OwnRuntime final : public runtime::ForwardingRuntime {
   public:
    OwnRuntime(runtime::Runtime& owner, std::string_view name)
        : ForwardingRuntime(owner), executor_(owner.AddExecutor(name)) {}
    runtime::Executor& executor() override { return executor_; }
    runtime::Cancellation& stop() override { return stop_; }

   private:
    runtime::Executor& executor_;
    runtime::Cancellation stop_;
  };

  void Run(Context& ctx, const tls::Settings& settings);

  runtime::Executor& owner_;
  bool serves_ = false;
  std::optional<Result<void>> ended_;
  runtime::Condition changed_;
  // These belong to the thread's executor while it runs.
  Body body_;
  OwnRuntime own_;
  runtime::Gate gate_;
};

}  // namespace rmq::proxy
