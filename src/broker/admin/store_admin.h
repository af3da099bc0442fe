// What operators do to the store: have it cleaned, look into it. Rules: spec/wire/broker-admin.md.
#pragma once

#include "broker/cluster/replication.h"
#include "broker/cluster/table_changes.h"
#include "broker/common/answers.h"
#include "broker/common/local_broker.h"
#include "broker/tables/metadata.h"
#include "store/message_store.h"

namespace rmq::broker {

class StoreAdmin {
 public:
  StoreAdmin(const LocalBroker& self, store::MessageStore& store, Metadata& metadata,
             TableChanges& changes, const Replication& replication)
      : self_(self),
        store_(store),
        metadata_(metadata),
        changes_(changes),
        replication_(replication) {}

  Answer CleanExpiredQueues(Context& ctx, Request& request);  // 306, cleanExpiredCQ
  Answer CleanUnusedTopics(Context& ctx, Request& request);   // 316, cleanUnusedTopic
  Answer DeleteExpiredCommitLog(Request& request);            // 329
  Answer ReadConsumeQueue(Context& ctx, Request& request);    // 321, queryCq
  Answer InspectStore(Context& ctx, Request& request);        // 28, CONSOLE-31
  Answer ReplicationAddress(Request& request);                // 906
  Answer ColdReaders(Request& request);                       // 2003, getColdDataFlowCtrInfo

 private:
  const LocalBroker& self_;
  store::MessageStore& store_;
  Metadata& metadata_;
  TableChanges& changes_;
  const Replication& replication_;
};

}  // namespace rmq::broker
