#include "remoting/outbound_budget.h"

#include <algorithm>

namespace rmq::remoting {
namespace {

// Other readers wait so long at most before a slow one is cut.
constexpr milliseconds kTimeToRead{500};

}  // namespace

void OutboundBudget::Update(Account& account, size_t outbound_bytes) {
  const size_t backlog = outbound_bytes - std::min(outbound_bytes, kFreeBytes);
  if (backlog == account.backlog_) return;
  RMQ_ASSERT(used_ >= account.backlog_);
  const bool grows = backlog > account.backlog_;
  if (!grows) account.owed_ -= std::min(account.owed_, account.backlog_ - backlog);
  used_ = used_ - account.backlog_ + backlog;
  account.backlog_ = backlog;
  if (account.owed_ == 0) {
    account.owed_ = backlog;
    account.since_ = executor_.Now();
    account.Unlink();
    if (backlog > 0) slowest_first_.PushBack(account);
  }
  if (grows && exhausted()) review_.Arm(executor_.Now(), [this] { CutSlowest(); });
}

// It makes room for many answers, so that the next one does not exhaust the budget again.
void OutboundBudget::CutSlowest() {
  if (!exhausted()) return;
  while (used_ > limit_ / 4 * 3) {
    Account& slowest = slowest_first_.front();
    const Tick due = slowest.since_ + kTimeToRead;
    if (executor_.Now() < due && used_ <= 2 * limit_)
      return review_.Arm(due, [this] { CutSlowest(); });
    slowest.Cut();
  }
}

}  // namespace rmq::remoting
