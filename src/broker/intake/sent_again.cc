#include "broker/intake/sent_again.h"

#include "base/marks.h"
#include "wire/message_properties.h"
#include "wire/message_sys_flag.h"
#include "wire/name_rules.h"

namespace rmq::broker {
namespace {

// A producer that begins a transaction sets PGROUP to its own group. A committed message has no
// PGROUP, or, from Apache's broker or version 0.1, that of its first producer.
bool HasEndedTransaction(const wire::SendHeaderView& header) {
  const wire::PropertiesView properties(header.properties);
  const bool was_stored = properties.Find(wire::kPropertyTransactionId).has_value() ||
                          properties.Find(wire::kPropertyMinOffset).has_value();
  return was_stored && properties.Find(wire::kPropertyTransactionPrepared).has_value() &&
         properties.Find(wire::kPropertyProducerGroup) != header.producer_group;
}

bool HasDeliveredTimer(const wire::SendHeaderView& header) {
  return header.topic != wire::kTimerTopic &&
         wire::PropertiesView(header.properties).Find(wire::kPropertyTimerOutMs).has_value();
}

}  // namespace

bool ForgetEarlierWaits(wire::SendHeaderView& header, std::string& storage) {
  const bool transaction = HasEndedTransaction(header);
  const bool timer = HasDeliveredTimer(header);
  if (!transaction && !timer) return false;
  RMQ_REACHED("broker: a message that has waited is sent again");
  wire::Properties properties = wire::Properties::Parse(header.properties);
  if (transaction) {
    properties.Remove(wire::kPropertyTransactionPrepared);
    properties.Remove(wire::kPropertyTransactionId);
    header.sys_flag = wire::WithTransactionType(header.sys_flag, wire::TransactionType::kNone);
  }
  if (timer) {
    for (const auto name : {wire::kPropertyTimerOutMs, wire::kPropertyTimerEnqueueMs,
                            wire::kPropertyTimerDequeueMs, wire::kPropertyTimerRollTimes}) {
      properties.Remove(name);
    }
  }
  header.properties = storage = properties.ToString();
  return true;
}

}  // namespace rmq::broker
