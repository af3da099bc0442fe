#include "broker/pop/lease_holders.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "base/assert.h"
#include "base/marks.h"
#include "base/sim_assert.h"

namespace rmq::broker {
namespace {

constexpr int64_t kPeriodAtNewMasterMs = 60'000;
// A look at all leases takes milliseconds, and thousands of holders may go together.
constexpr milliseconds kPauseBetweenLapses{200};

std::string GraceNameOfHolder(uint32_t holder) {
  return fmt::format("holder {}", holder);
}

}  // namespace

void LeaseHolders::Add(uint32_t holder, int64_t period_ms) {
  RMQ_ASSERT(holder != 0);
  holders_.try_emplace(holder);
  Renew({holder}, period_ms);
}

GracePeriods::Removals LeaseHolders::Renew(const std::vector<uint32_t>& holders,
                                           int64_t period_ms) {
  const int64_t now = cursors_.now();
  std::vector<std::string> names;
  for (const uint32_t holder : holders) {
    if (!holders_.contains(holder)) continue;
    // Proxies renew three times in a period.
    SetTimes(holder, {.until = now + period_ms + (period_ms > 0 ? 1 : 0),
                      .overdue_from = now + period_ms / 2});
    if (period_ms > 0) names.push_back(GraceNameOfHolder(holder));
  }
  return grace_periods_.Remove(names);
}

void LeaseHolders::SetTimes(uint32_t holder, const Holder& times) {
  holders_[holder] = times;
  if (times.until >= next_lapse_) return;
  next_lapse_ = times.until;
  lapses_sooner_.NotifyAll();
}

void LeaseHolders::ForEachHeldLease(const std::function<void(uint32_t holder)>& visit) const {
  for (const auto& [key, queues] : cursors_.popped()) {
    for (const auto& [id, queue] : queues->popped()) {
      for (const Lease& lease : queue.pending()) {
        if (lease.holder != 0) visit(lease.holder);
      }
    }
  }
}

void LeaseHolders::ResumeGracePeriods() {
  const int64_t now = cursors_.now();
  ForEachHeldLease([&](uint32_t holder) {
    if (holders_.contains(holder)) return;
    const nanoseconds left =
        grace_periods_.Left(GraceNameOfHolder(holder), milliseconds(kPeriodAtNewMasterMs));
    SetTimes(holder, {.until = now + std::chrono::ceil<milliseconds>(left).count() + 1,
                      .overdue_from = now});
  });
}

// Most holders fall silent because their messages are acknowledged. Those need no grace period.
Result<void> LeaseHolders::ListGracePeriods(Context& ctx, GracePeriods::List& list) const {
  bool is_any_overdue = false;
  RMQ_TRY(ForEachInSteps(ctx, holders_, [&](uint32_t, const Holder& times) {
    RMQ_ASSERT(times.until >= next_lapse_);
    is_any_overdue |= times.overdue_from <= cursors_.now();
  }));
  if (!is_any_overdue) return {};
  return ForEachInSteps(ctx, cursors_.popped(),
                        [&](const std::string&, const Cursors::Queues* queues) {
                          const int64_t now = cursors_.now();
                          uint32_t last = 0;
                          for (const auto& [id, queue] : queues->popped()) {
                            for (const Lease& lease : queue.pending()) {
                              if (std::exchange(last, lease.holder) == lease.holder) continue;
                              const auto holder = holders_.find(lease.holder);
                              if (holder == holders_.end() || holder->second.overdue_from > now)
                                continue;
                              list.Add(GraceNameOfHolder(lease.holder),
                                       {.left = milliseconds(holder->second.until - now)});
                            }
                          }
                          ctx.Spend(queues->lease_count);
                        });
}

void LeaseHolders::Run(Context& ctx) {
  while (ctx.Check().has_value()) {
    if (next_lapse_ > cursors_.now()) {
      Context until = ctx.WithDeadline(
          next_lapse_ == INT64_MAX ? kNever
                                   : ctx.Now() + milliseconds(next_lapse_ - cursors_.now()));
      static_cast<void>(lapses_sooner_.Wait(until));
      continue;
    }
    if (cursors_.CheckRoom().has_value()) EndLapsed();
    static_cast<void>(ctx.SleepFor(kPauseBetweenLapses));
  }
}

void LeaseHolders::EndLapsed() {
  const int64_t now = cursors_.now();
  std::set<uint32_t> lapsed;
  next_lapse_ = INT64_MAX;
  for (const auto& [holder, times] : holders_) {
    if (times.until <= now) {
      lapsed.insert(holder);
    } else {
      next_lapse_ = std::min(next_lapse_, times.until);
    }
  }
  if (lapsed.empty()) return;
  RMQ_SIM_ASSERT(next_lapse_ > now);
  for (const uint32_t holder : lapsed) holders_.erase(holder);
  const auto has_lapsed = [&](uint32_t holder) {
    RMQ_SOMETIMES("broker: a holder falls silent", lapsed.contains(holder));
    return lapsed.contains(holder);
  };
  Release(has_lapsed, now);
}

void LeaseHolders::ReleaseAfterLoss() {
  // While records fail, these changes wait in the backlog.
  Release([](uint32_t) { return true; }, cursors_.now() + kPeriodAtNewMasterMs);
}

// The leases of the chosen holders become ordinary ones, which end at `due` at the latest.
void LeaseHolders::Release(const std::function<bool(uint32_t)>& is_chosen, int64_t due) {
  for (const auto& [key, queues] : cursors_.popped()) {
    for (const auto& [id, queue] : queues->popped()) {
      std::vector<Lease> ended;
      for (Lease lease : queue.pending()) {
        if (lease.holder == 0 || !is_chosen(lease.holder)) continue;
        lease.holder = 0;
        lease.due = std::min(lease.due, due);
        ended.push_back(lease);
      }
      if (ended.empty()) continue;
      cursors_.Replace(key, id, ended);
      RMQ_SIM_ASSERT(std::ranges::all_of(
          ended, [&](const Lease& lease) { return *queue.Find(lease.offset) == lease; }));
      due_(key);
    }
  }
}

}  // namespace rmq::broker
