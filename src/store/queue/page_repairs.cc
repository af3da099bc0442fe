#include "store/queue/page_repairs.h"

#include <algorithm>

#include "base/assert.h"

namespace rmq::store {
namespace {

constexpr size_t kMostPendingRepairs = 1024;

}  // namespace

Result<void> PageRepairs::Submit(Context& ctx, const Request& request, Tick deadline) {
  auto same = std::ranges::find(pending_, request, [](const auto& each) { return each->request; });
  if (same == pending_.end()) {
    if (pending_.size() >= kMostPendingRepairs) {
      return Fail(ErrorCode::kUnavailable, "too many pages wait for their repair");
    }
    same = pending_.insert(same, std::make_shared<Pending>(Pending{.request = request}));
    submitted_.NotifyOne();
  }
  const std::shared_ptr<Pending> pending = *same;
  Context waiting = ctx.WithDeadline(deadline);
  while (!pending->outcome.has_value()) {
    if (!is_open_ || ctx.Now() >= deadline || !finished_.Wait(waiting).has_value()) {
      return Fail(ErrorCode::kUnavailable, "it is not repaired yet");
    }
  }
  return *pending->outcome;
}

void PageRepairs::Serve(Context& ctx, const Repair& repair) {
  RMQ_ASSERT(is_open_);
  while (ctx.Check().has_value()) {
    if (pending_.empty()) {
      static_cast<void>(submitted_.Wait(ctx));
      continue;
    }
    const std::shared_ptr<Pending> next = pending_.front();
    next->outcome = repair(ctx, next->request);
    pending_.pop_front();
    finished_.NotifyAll();
  }
  is_open_ = false;
  finished_.NotifyAll();
}

}  // namespace rmq::store
