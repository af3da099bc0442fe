// How a request changes the tables at a master: the record, and the waits before it is answered.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/cluster/announcements.h"
#include "broker/cluster/replication.h"
#include "broker/common/local_broker.h"
#include "broker/tables/metadata.h"

namespace rmq::broker {

class TableChanges;

// An operator's change, from the check against the tables to its answer (META-3). One at a time
// gets as far as its commit.
class OperatorChange {
 public:
  // Write, then Publish.
  Result<void> Commit(Context& ctx, std::vector<TableChange> changes);
  // Returns when the record is committed and applied. kUnavailable: it may take effect or not.
  Result<void> Write(Context& ctx, std::vector<TableChange> changes);
  // The same for the deletion of a topic with its offsets and queues (META-9). `beside` goes into
  // the same record.
  Result<void> DeleteTopic(Context& ctx, const std::string& topic, std::vector<TableChange> beside);
  // Ends the change. When it returns, files, slaves and NameServers have had their time.
  void Publish(Context& ctx);

  // Removes the queues of deleted topics from the store.
  Result<void> PurgeDeletedTopics(Context& ctx);

 private:
  friend class TableChanges;
  OperatorChange(TableChanges& owner, runtime::Mutex::Guard guard)
      : owner_(owner), guard_(std::move(guard)) {}

  TableChanges& owner_;
  std::optional<runtime::Mutex::Guard> guard_;
  bool needs_saving_ = false;  // Apache's broker, which may take the store over, reads no records.
};

class TableChanges {
 public:
  // All outlive it.
  TableChanges(const LocalBroker& self, store::MessageStore& store, Metadata& metadata,
               Replication& replication, Announcements& announcements)
      : self_(self),
        store_(store),
        metadata_(metadata),
        replication_(replication),
        announcements_(announcements) {}

  // Waits for the changes before it.
  Result<OperatorChange> Begin(Context& ctx);
  // Finishes deletions that a crash, a failover or an error has interrupted, until `ctx` ends.
  void PurgeLeftovers(Context& ctx);

  // BROKER-68: calls `answer` when the topics that requests have made so far are committed, and
  // slaves and NameServers have them; after about a second at the latest. At once if the session is
  // ending.
  void AfterNewTopics(UniqueFunction<void()> answer);

 private:
  friend class OperatorChange;
  void AwaitSlavesAndNameServers(Context& ctx);

  const LocalBroker& self_;
  store::MessageStore& store_;
  Metadata& metadata_;
  Replication& replication_;
  Announcements& announcements_;
};

}  // namespace rmq::broker
