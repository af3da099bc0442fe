// MessageIntake is the one way of a message into the log: for those of clients, for those that come
// again, and for those that the broker has kept until their time.
//
// A message that names a delay level goes to the queue of that level first (BROKER-70), where
// DelayedDelivery takes it from, and one that names a moment to the timer topic (BROKER-75), for
// TimedDelivery. The limits of a send do not apply to a copy that the broker owes (BROKER-106). One
// executor.
#pragma once

#include <vector>

#include "broker/config/broker_config.h"
#include "broker/stats/traffic_stats.h"
#include "store/message_store.h"
#include "wire/response_code.h"

namespace rmq::broker {

class MessageIntake {
 public:
  using Done = store::MessageStore::PutCallback;

  MessageIntake(const BrokerConfig& config, const runtime::Clock& clock, store::MessageStore& store,
                TrafficStats& traffic);

  // As MessageStore::PutAsync and Put.
  void PutAsync(store::MessageToStore message, Done done);
  Result<store::PutResult> Put(Context& ctx, store::MessageToStore message);
  // For a batch, or a message that has waited or has been through Redirect: it goes to its queue,
  // whatever delay it names.
  void PutDueAsync(store::MessageToStore message, Done done);

  // Sends a message that is to wait to the topic where it does. PutAsync and Put do it, too.
  void Redirect(store::MessageToStore& message) const;

 private:
  void RedirectToTimer(store::MessageToStore& message) const;

  store::MessageStore& store_;
  const std::vector<milliseconds> delay_levels_;
  const BrokerConfig& config_;
  const runtime::Clock& clock_;
  TrafficStats& traffic_;
};

// What a sender is told for what the store says of its message.
wire::ResponseCode ResponseCodeOf(store::PutStatus status);

}  // namespace rmq::broker
