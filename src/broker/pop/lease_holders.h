// LeaseHolders ends the leases of holders that have fallen silent (POP-12). Renewals are in the
// master's memory. The time left for an overdue holder is also a grace period. One executor.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string_view>
#include <vector>

#include "broker/tables/cursors.h"
#include "broker/tables/grace_periods.h"

namespace rmq::broker {

class LeaseHolders {
 public:
  // `due` is told each "topic@group" that has got due messages. The tables outlive it.
  LeaseHolders(Cursors& cursors, GracePeriods& grace_periods,
               std::function<void(std::string_view key)> due)
      : cursors_(cursors), grace_periods_(grace_periods), due_(std::move(due)) {}

  // `holder` has got leases. Holders are NameHash values.
  void Add(uint32_t holder, int64_t period_ms);
  // Has no effect on a holder without leases. A period of 0 ends them. The renewal holds for later
  // masters once the returned removals are committed.
  GracePeriods::Removals Renew(const std::vector<uint32_t>& holders, int64_t period_ms);
  // At a new master, before its first request: takes over the holders of the pending messages.
  void ResumeGracePeriods();
  Result<void> ListGracePeriods(Context& ctx, GracePeriods::List& list) const;
  // For a new master that may have lost acks: no holder renews its present leases any more.
  void ReleaseAfterLoss();
  // At the master, until `ctx` ends.
  void Run(Context& ctx);

  [[nodiscard]] size_t count() const { return holders_.size(); }

 private:
  // Both times are by the clock of the leases.
  struct Holder {
    int64_t until = 0;
    int64_t overdue_from = 0;
  };

  void SetTimes(uint32_t holder, const Holder& times);
  void ForEachHeldLease(const std::function<void(uint32_t holder)>& visit) const;
  void EndLapsed();
  void Release(const std::function<bool(uint32_t)>& is_chosen, int64_t due);

  Cursors& cursors_;
  GracePeriods& grace_periods_;
  std::function<void(std::string_view)> due_;
  std::map<uint32_t, Holder> holders_;
  int64_t next_lapse_ = INT64_MAX;  // none lapses before this
  runtime::Condition lapses_sooner_;
};

}  // namespace rmq::broker
