#include "broker/pop/lease_holders.h"

#include <algorithm>
#include <set>
#include <vector>

#include "base/marks.h"

namespace rmq::broker {
namespace {

constexpr int64_t kPeriodAtNewMasterMs = 60'000;
// A look at all leases takes milliseconds, and thousands of holders may go together.
constexpr milliseconds kPauseBetweenLapses{200};

}  // namespace

void LeaseHolders::Add(uint32_t holder, int64_t period_ms) {
  until_.try_emplace(holder);
  Renew(holder, period_ms);
}

void LeaseHolders::Renew(uint32_t holder, int64_t period_ms) {
  const auto known = until_.find(holder);
  if (known == until_.end()) return;
  known->second = leases_.now() + period_ms + (period_ms > 0 ? 1 : 0);
  if (known->second >= next_lapse_) return;
  next_lapse_ = known->second;
  lapses_sooner_.NotifyAll();
}

void LeaseHolders::Run(Context& ctx) {
  for (const auto& [key, queues] : leases_.all()) {
    for (const auto& [id, queue] : queues.by_id) {
      for (const Lease& lease : queue.pending()) {
        if (lease.holder != 0 && !until_.contains(lease.holder)) {
          Add(lease.holder, kPeriodAtNewMasterMs);
        }
      }
    }
  }
  while (ctx.Check().has_value()) {
    if (next_lapse_ > leases_.now()) {
      Context until = ctx.WithDeadline(next_lapse_ == INT64_MAX
                                           ? kNever
                                           : ctx.Now() + milliseconds(next_lapse_ - leases_.now()));
      static_cast<void>(lapses_sooner_.Wait(until));
      continue;
    }
    if (leases_.CheckRoom().has_value()) EndLapsed();
    static_cast<void>(ctx.SleepFor(kPauseBetweenLapses));
  }
}

void LeaseHolders::EndLapsed() {
  const int64_t now = leases_.now();
  std::set<uint32_t> lapsed;
  next_lapse_ = INT64_MAX;
  for (const auto& [holder, until] : until_) {
    if (until <= now) {
      lapsed.insert(holder);
    } else {
      next_lapse_ = std::min(next_lapse_, until);
    }
  }
  if (lapsed.empty()) return;
  for (const uint32_t holder : lapsed) until_.erase(holder);
  const auto has_lapsed = [&](uint32_t holder) {
    RMQ_SOMETIMES("broker: a holder falls silent", lapsed.contains(holder));
    return lapsed.contains(holder);
  };
  Release(has_lapsed, now);
}

void LeaseHolders::ReleaseAfterLoss() {
  // While records fail, these changes wait in the backlog.
  Release([](uint32_t) { return true; }, leases_.now() + kPeriodAtNewMasterMs);
}

// The leases of the chosen holders become ordinary ones, which end at `due` at the latest.
void LeaseHolders::Release(const std::function<bool(uint32_t)>& is_chosen, int64_t due) {
  for (const auto& [key, queues] : leases_.all()) {
    for (const auto& [id, queue] : queues.by_id) {
      std::vector<Lease> ended;
      for (Lease lease : queue.pending()) {
        if (lease.holder == 0 || !is_chosen(lease.holder)) continue;
        lease.holder = 0;
        lease.due = std::min(lease.due, due);
        ended.push_back(lease);
      }
      if (ended.empty()) continue;
      leases_.Replace(key, id, ended);
      due_(key);
    }
  }
}

}  // namespace rmq::broker
