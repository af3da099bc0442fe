// RetryProcessor takes back the messages that consumers could not handle: CONSUMER_SEND_MSG_BACK
// (36). Each comes again in its group's retry topic after a delay, or goes to the group's dead
// letters once it has been tried often enough. Rules: BROKER-14 in spec/wire/broker.md.
#pragma once

#include "broker/common/answers.h"
#include "broker/common/local_broker.h"
#include "broker/guard/guard.h"
#include "broker/intake/message_intake.h"
#include "broker/stats/stats.h"
#include "broker/tables/metadata.h"
#include "broker/tables/rewinder.h"
#include "store/message_store.h"
#include "wire/message.h"
#include "wire/send_headers.h"

namespace rmq::broker {

// Counts and logs a message of `topic` that goes to the dead letters of `group`.
void ReportDeadLetter(Stats& stats, std::string_view group, std::string_view topic,
                      std::string_view properties);

class RetryProcessor {
 public:
  RetryProcessor(const LocalBroker& self, store::MessageStore& store, MessageIntake& intake,
                 Metadata& metadata, Rewinder& rewinder, Stats& stats, Guard& guard)
      : self_(self),
        store_(store),
        intake_(intake),
        metadata_(metadata),
        rewinder_(rewinder),
        stats_(stats),
        guard_(guard) {}

  Answer SendBack(Context& ctx, Request& request);
  // POP-8: stores a popped message among the dead letters of `group`.
  Result<void> DeadLetter(Context& ctx, const std::string& group, wire::StoredMessage original,
                          uint32_t attempts);
  // POP-21, MEMBERS-8: stores a message in the retry topic of `group`. It has no delay, and uses
  // no attempt.
  Result<void> Retry(Context& ctx, const std::string& group, wire::StoredMessage original);
  // CURSOR-8: stores the copies for which there was no room. At the master, until `ctx` ends.
  void StoreHeld(Context& ctx);

 private:
  Result<void> Hold(Context& ctx, const wire::ConsumerSendMsgBackRequestHeader& header,
                    const std::string& user);
  Result<void> StoreOldestHeld(Context& ctx, const Cursors::QueueKey& queue);
  void ReportWithoutRetryQueue(std::string_view group, const wire::StoredMessage& failed);
  Result<store::PutStatus> PutForRetry(Context& ctx,
                                       const wire::ConsumerSendMsgBackRequestHeader& header,
                                       const wire::SubscriptionGroupConfig& group,
                                       const wire::StoredMessage& original,
                                       const std::string& user);
  Result<void> PutCopy(Context& ctx, const wire::StoredMessage& original, const std::string& topic);
  store::MessageToStore CopyForRetry(const wire::StoredMessage& original,
                                     const wire::TopicConfig& topic, int32_t delay_level);

  const LocalBroker& self_;
  store::MessageStore& store_;
  MessageIntake& intake_;
  Metadata& metadata_;
  Rewinder& rewinder_;
  Stats& stats_;
  Guard& guard_;
  int64_t next_queue_ = 0;
};

}  // namespace rmq::broker
