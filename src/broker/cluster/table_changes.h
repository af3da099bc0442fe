// How a request changes the tables at a master: the record, and the waits before it is answered.
#pragma once

#include <string>
#include <vector>

#include "broker/broker_parts.h"
#include "broker/tables/state_machine.h"

namespace rmq::broker {

// An operator's change, from the check against the tables to its answer (META-3). One at a time
// gets as far as its commit.
class OperatorChange {
 public:
  // Waits for the changes before it.
  static Result<OperatorChange> Begin(Context& ctx, BrokerParts& parts);

  // Each of the two ends the change. When it returns, the record is committed and applied, and
  // files, slaves and NameServers have had their time. kUnavailable: it may take effect or not.
  Result<void> Commit(Context& ctx, std::vector<TableChange> changes);
  // Also removes the topic's offsets and queues (META-9).
  Result<void> DeleteTopic(Context& ctx, const std::string& topic);

 private:
  OperatorChange(BrokerParts& parts, runtime::Mutex::Guard guard)
      : parts_(parts), guard_(std::move(guard)) {}
  void Publish(Context& ctx);

  BrokerParts& parts_;
  std::optional<runtime::Mutex::Guard> guard_;
};

// Removes the queues of deleted topics from the store. REQUIRES: an OperatorChange has begun.
Result<void> PurgeDeletedTopics(Context& ctx, BrokerParts& parts);
// Does so for deletions that a crash, a failover or an error has interrupted, until `ctx` ends.
void PurgeLeftovers(Context& ctx, BrokerParts& parts);

// BROKER-68: returns when the topics that requests have made so far are committed, and slaves and
// NameServers have them; after about a second at the latest.
void AwaitNewTopics(Context& ctx, BrokerParts& parts);

}  // namespace rmq::broker
