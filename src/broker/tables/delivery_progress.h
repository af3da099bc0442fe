// DeliveryProgress tells replicas how far the master has come with delayed and timed messages, so
// that a new master looks at little of the log (HA-44). It has no file of its own: a replica writes
// it into delayOffset.json and the timers' checkpoint, which at a master belong to the background
// services. One executor.
#pragma once

#include <optional>
#include <string_view>

#include "broker/tables/state_machine.h"
#include "runtime/mutex.h"
#include "runtime/runtime.h"
#include "store/timer/timer_standby.h"
#include "wire/offset_bodies.h"

namespace rmq::broker {

// delayOffset.json in the directory `config`.
Result<wire::DelayOffsetSerializeWrapper> ReadDelayProgress(Context& ctx, runtime::Log& log,
                                                            runtime::Directory& config);
Result<void> WriteDelayProgress(Context& ctx, runtime::Directory& config,
                                const wire::DelayOffsetSerializeWrapper& progress);

struct Deliveries {
  wire::DelayOffsetSerializeWrapper delays;
  std::optional<int64_t> oldest_timer;  // no message in front of this waits for its time
  int64_t log_end = 0;                  // both speak of the log up to here

  template <typename V>
  void Fields(V& v) {
    v.Field("delays", delays);
    v.Field("logEnd", log_end);
    v.Field("oldestTimer", oldest_timer);
  }
};

class DeliveryProgress final : public Table<Deliveries, Deliveries> {
 public:
  // All but `timers` outlive it.
  DeliveryProgress(Proposer& proposer, runtime::Runtime& runtime, store::MessageStore& store,
                   store::TimerOptions timers)
      : Table("deliveryProgress"),
        proposer_(proposer),
        log_(runtime.log()),
        store_(store),
        timers_(runtime.files(), store, std::move(timers)) {}

  // At the master: proposes `present` if it tells a replica something new.
  void Record(const Deliveries& present);
  [[nodiscard]] const wire::DelayOffsetSerializeWrapper& delays() const { return state_.delays; }

  // The answers of a master of Apache's to GET_ALL_DELAY_OFFSET and GET_TIMER_CHECK_POINT.
  Result<void> TakeJavas(Context& ctx, runtime::Directory& config, std::string_view delays,
                         std::optional<std::string_view> timers);
  // HA-14: a start finds in the log what was delivered. Durable when it returns.
  Result<void> Forget(Context& ctx, runtime::Directory& config);

  Result<void> Load(Context& ctx, runtime::Directory& config);
  // Writes the files if a replica has news for them.
  Result<void> Save(Context& ctx, runtime::Directory& config);
  void BecomeMaster(int64_t term) override;

 private:
  void ApplyChange(Deliveries change, const RecordInfo& record) override;
  Result<Deliveries> CopyState(Context& /*ctx*/) const override { return state_; }
  void ReplaceState(Deliveries state) override;
  Result<void> WriteDelays(Context& ctx, runtime::Directory& config,
                           const wire::DelayOffsetSerializeWrapper& delays);

  Proposer& proposer_;
  runtime::Log& log_;
  store::MessageStore& store_;
  store::TimerStandby timers_;
  Deliveries state_;
  std::optional<QueueOffset> recorded_timer_count_;
  bool follows_ = false;     // a master of ours, since its snapshot
  bool drop_wheel_ = false;  // another master delivers the timers now
  bool unsaved_ = false;
  runtime::Mutex writing_;
};

}  // namespace rmq::broker
