// LeaseHolders ends the leases of holders that have fallen silent (POP-12). What it knows is in the
// master's memory alone. One executor.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string_view>

#include "broker/tables/pop_leases.h"

namespace rmq::broker {

class LeaseHolders {
 public:
  // `due` is told each "topic@group" that has got due messages. `leases` outlives it.
  LeaseHolders(PopLeases& leases, std::function<void(std::string_view key)> due)
      : leases_(leases), due_(std::move(due)) {}

  // `holder` has got leases. Holders are NameHash values.
  void Add(uint32_t holder, int64_t period_ms);
  // Has no effect on a holder without leases. A period of 0 ends them.
  void Renew(uint32_t holder, int64_t period_ms);
  // For a new master that may have lost acks: no holder renews its present leases any more.
  void ReleaseAfterLoss();
  // At the master, until `ctx` ends.
  void Run(Context& ctx);

  [[nodiscard]] size_t count() const { return until_.size(); }

 private:
  void EndLapsed();
  void Release(const std::function<bool(uint32_t)>& is_chosen, int64_t due);

  PopLeases& leases_;
  std::function<void(std::string_view)> due_;
  std::map<uint32_t, int64_t> until_;  // by the clock of the leases
  int64_t next_lapse_ = INT64_MAX;     // none lapses before this
  runtime::Condition lapses_sooner_;
};

}  // namespace rmq::broker
