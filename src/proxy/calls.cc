#include "proxy/calls.h"

#include <algorithm>

#include "base/assert.h"

namespace rmq::proxy {
namespace {

// Each of them may need a fiber, and a process has room for few stacks.
constexpr size_t kMostCallsUnderWay = 10'000;
constexpr seconds kLongestCall{30};
constexpr milliseconds kTimeToAnswer{100};

}  // namespace

std::optional<Tick> CallsUnderWay::Begin(const http2::Call& call) {
  if (gate_.closed() || of_all_workers_ >= kMostCallsUnderWay) return std::nullopt;
  ++of_all_workers_;
  ++count_;
  const Tick now = executor_.Now();
  const nanoseconds left = call.deadline() - now;
  const nanoseconds margin = std::min<nanoseconds>(left / 10, kTimeToAnswer);
  return now + std::min<nanoseconds>(left - margin, kLongestCall);
}

void CallsUnderWay::End() {
  RMQ_ASSERT(count_ > 0);
  --count_;
  --of_all_workers_;
}

void CallsUnderWay::Spawn(Tick deadline, UniqueFunction<void(Context&)> body) {
  RMQ_ASSERT(!gate_.closed());
  executor_.Spawn(gate_, "grpc call", [deadline, body = std::move(body)](Context& ctx) mutable {
    Context limited = ctx.WithDeadline(deadline);
    body(limited);
  });
}

}  // namespace rmq::proxy
