// TimedDelivery brings messages to their queues at the moment that their producers have chosen, up
// to timerMaxDelaySec ahead, and recalls them until then.
//
// They wait in rmq_sys_wheel_timer; store::TimerStore says which are due, and knows after any crash
// which were delivered. Rules: BROKER-5, BROKER-75 to BROKER-77.
//
// One executor.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "broker/common/answers.h"
#include "broker/common/local_broker.h"
#include "broker/deferred/background_service.h"
#include "broker/intake/message_intake.h"
#include "broker/stats/stats.h"
#include "broker/tables/topics.h"
#include "metrics/page.h"
#include "runtime/mutex.h"
#include "store/message_store.h"
#include "store/timer/timer_store.h"
#include "wire/name_rules.h"
#include "wire/recall_handle.h"
#include "wire/send_headers.h"

namespace rmq::broker {

class TimedDelivery final : public BackgroundService {
 public:
  TimedDelivery(const LocalBroker& self, store::MessageStore& store, MessageIntake& intake,
                Topics& topics, Stats& stats)
      : self_(self), store_(store), intake_(intake), topics_(topics), stats_(stats) {}

  std::string_view topic() const override { return wire::kTimerTopic; }
  Result<void> Load(Context& ctx) override;
  void Start(runtime::Gate& gate) override;
  void Arrived(const store::MessageArrival& /*arrival*/) override { arrived_.NotifyAll(); }
  void Finish(Context& ctx) override;
  CommitLogOffset OldestNeeded() const override;
  store::Pin::Holder holder() const override { return store::Pin::Holder::kTimer; }
  void Describe(std::map<std::string, std::string>& table) const override;
  Result<void> Measure(Context& ctx, Context& reading, metrics::Page& page) override;

  Answer Recall(Context& ctx, Request& request);  // RECALL_MESSAGE, 370
  Answer ReadCheckpoint(Request& request);        // GET_TIMER_CHECK_POINT, 60
  Answer ReadCounts(Request& request);            // GET_TIMER_METRICS, 61
  // Null: timerWheelEnable=false.
  const store::TimerStore* timers() const { return timers_.get(); }

 private:
  struct Round;

  void Deliver(Context& ctx);
  Result<bool> DeliverSome(Context& ctx);
  void ReportUndeliverable(const Bytes& record, std::string_view detail);
  Result<store::MessageToStore> CopyOf(const store::DueTimer& timer) const;
  Result<void> WaitForWork(Context& ctx);
  void FlushPeriodically(Context& ctx);
  Result<bool> MayHaveMoved(Context& ctx, const std::string& uniq_id);
  store::MessageToStore MarkFor(const Request& request,
                                const wire::RecallMessageRequestHeader& header,
                                const wire::RecallHandle& handle) const;

  const LocalBroker& self_;
  store::MessageStore& store_;
  MessageIntake& intake_;
  Topics& topics_;
  Stats& stats_;
  std::unique_ptr<store::TimerStore> timers_;  // null: timerWheelEnable=false
  runtime::Condition arrived_;
  bool has_rolled_ = false;  // in the last round
  // Of the last second.
  double taken_per_second_ = 0;
  double delivered_per_second_ = 0;
};

}  // namespace rmq::broker
