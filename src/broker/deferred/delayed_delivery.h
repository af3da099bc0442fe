// DelayedDelivery brings messages with a delay level to their queues when their time has come.
//
// They wait in SCHEDULE_TOPIC_XXXX, a queue for each level, so that the oldest of a queue is always
// the next one due. Their delays are measured by the monotonic clock; store times only say how long
// those of an earlier run still have to wait. config/delayOffset.json says how far each level has
// come, for the next start and for a Java broker; it never says more than what is durable.
// Rules: BROKER-70 to BROKER-74.
//
// One executor.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/common/local_broker.h"
#include "broker/deferred/background_service.h"
#include "broker/deferred/earlier_copies.h"
#include "broker/intake/message_intake.h"
#include "broker/stats/dropped_messages.h"
#include "broker/tables/topics.h"
#include "runtime/mutex.h"
#include "store/message_store.h"
#include "wire/name_rules.h"
#include "wire/offset_bodies.h"

namespace rmq::broker {

class DelayedDelivery final : public BackgroundService {
 public:
  DelayedDelivery(const LocalBroker& self, store::MessageStore& store, MessageIntake& intake,
                  const Topics& topics, DroppedMessages& dropped);

  std::string_view topic() const override { return wire::kScheduleTopic; }
  Result<void> Load(Context& ctx) override;
  void Start(runtime::Gate& gate) override;
  void Arrived(const store::MessageArrival& arrival) override;
  Result<void> SaveProgress(Context& ctx) override;
  CommitLogOffset OldestNeeded() const override;
  store::Pin::Holder holder() const override { return store::Pin::Holder::kDelay; }
  void Describe(std::map<std::string, std::string>& table) const override;

  wire::DelayOffsetSerializeWrapper Progress() const;  // GET_ALL_DELAY_OFFSET, 45
  // By the wall clock. REQUIRES: `waiting` lies in topic(), and the service is loaded.
  Result<WallTime> DueTime(Context& ctx, const wire::StoredMessage& waiting);

 private:
  // Messages that came one soon after the other.
  struct Arrivals {
    QueueOffset end;     // of the last one, plus 1
    CommitLogOffset at;  // of the first one
    Tick first;
  };
  struct Level {
    int32_t number = 0;  // from 1 on
    nanoseconds delay{};
    QueueOffset next;
    QueueOffset first_of_run;                 // those in front of it are of earlier runs
    CommitLogOffset old_at;                   // of the message `next`, while it is one of those
    std::deque<Arrivals> arrivals;            // of this run, and not delivered
    CommitLogOffset on_their_way{INT64_MAX};  // copies that are being stored lie behind this place
    runtime::Condition arrived;
  };
  struct Round;

  void Deliver(Context& ctx, Level& level);
  Result<void> DeliverOld(Context& ctx, Level& level);
  Tick DueTick(WallTime due, nanoseconds longest) const;
  Result<Tick> DueTickOfRecord(Context& ctx, const Level& level,
                               const wire::StoredMessage& waiting);
  Result<void> DeliverNew(Context& ctx, Level& level);
  Result<void> DeliverUpTo(Context& ctx, Level& level, QueueOffset end,
                           const store::MessageFilter* filter);
  Result<void> Hand(Context& ctx, Level& level, const std::vector<Bytes>& records);
  Result<std::optional<store::MessageToStore>> OwedCopy(Context& ctx, const Level& level,
                                                        const wire::StoredMessage& waiting);
  Result<milliseconds> PromisedDelay(Context& ctx, const Level& level,
                                     const wire::StoredMessage& waiting);
  void ReportUnreadable(const Level& level, QueueOffset from, QueueOffset until);
  Result<void> PutAll(Context& ctx, Level& level, QueueOffset next, std::shared_ptr<Round> round);
  bool IsStored(const IntakeResult& put, const store::MessageToStore& copy);
  void CameTo(Level& level, QueueOffset next);

  void PersistPeriodically(Context& ctx);
  Result<void> Write(Context& ctx, const wire::DelayOffsetSerializeWrapper& progress);

  const LocalBroker& self_;
  store::MessageStore& store_;
  MessageIntake& intake_;
  const Topics& topics_;
  DroppedMessages& dropped_;
  const Tick started_;
  const WallTime started_wall_;
  std::optional<EarlierCopies> earlier_;  // from Load on
  std::vector<std::unique_ptr<Level>> levels_;
  wire::DelayOffsetSerializeWrapper written_;
  std::optional<int64_t> delivered_behind_at_start_;
  std::unique_ptr<runtime::Directory> config_;
};

}  // namespace rmq::broker
