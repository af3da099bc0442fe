// TimedDelivery brings messages to their queues at the moment that their producers have chosen, up
// to timerMaxDelaySec ahead, and recalls them until then.
//
// They wait in rmq_sys_wheel_timer; store::TimerStore says which are due, and knows after any crash
// which were delivered. Rules: BROKER-5, BROKER-75 to BROKER-77.
//
// A duty of the broker: Start spawns its fibers. One executor.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "broker/broker_parts.h"
#include "broker/intake/message_intake.h"
#include "metrics/page.h"
#include "runtime/mutex.h"
#include "store/timer/timer_store.h"
#include "wire/recall_handle.h"
#include "wire/send_headers.h"

namespace rmq::broker {

class TimedDelivery {
 public:
  TimedDelivery(BrokerParts& parts, MessageIntake& intake) : parts_(parts), intake_(intake) {}

  // Opens the timers' files. Before Start, and before anything is stored.
  Result<void> Load(Context& ctx);
  void Start(runtime::Gate& gate);
  // From MessageStore::OnArrival, for messages of the timer topic.
  void Arrived() { arrived_.NotifyAll(); }
  // Writes how far it has come. REQUIRES: the fibers have ended, and the store is open.
  void Finish(Context& ctx);

  // No message before this waits.
  CommitLogOffset OldestNeeded() const;
  void Describe(std::map<std::string, std::string>& table) const;  // for brokerStatus
  Result<void> Measure(Context& ctx, metrics::Page& page) const;

  Answer Recall(Context& ctx, Request& request);  // RECALL_MESSAGE, 370
  Answer ReadCheckpoint(Request& request);        // GET_TIMER_CHECK_POINT, 60
  Answer ReadCounts(Request& request);            // GET_TIMER_METRICS, 61

 private:
  struct Round;

  void Deliver(Context& ctx);
  Result<bool> DeliverSome(Context& ctx);
  void ReportUndeliverable(const Bytes& record, std::string_view detail);
  Result<store::MessageToStore> CopyOf(const store::DueTimer& timer) const;
  Result<void> WaitForWork(Context& ctx);
  void FlushPeriodically(Context& ctx);
  store::MessageToStore MarkFor(const Request& request,
                                const wire::RecallMessageRequestHeader& header,
                                const wire::RecallHandle& handle) const;

  BrokerParts& parts_;
  MessageIntake& intake_;
  std::unique_ptr<store::TimerStore> timers_;  // null: timerWheelEnable=false
  runtime::Condition arrived_;
  // Of the last second.
  double taken_per_second_ = 0;
  double delivered_per_second_ = 0;
};

}  // namespace rmq::broker
