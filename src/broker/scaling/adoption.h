// Adoption takes what an operator's tool brings from other broker groups: the places where consumer
// groups begin, and the messages of a group that is drained. Only a master uses it. One executor.
// Rules: SCALE-3, SCALE-21.
#pragma once

#include "broker/cluster/table_changes.h"
#include "broker/common/answers.h"
#include "broker/common/local_broker.h"
#include "broker/scaling/copy_batches.h"
#include "broker/tables/metadata.h"
#include "wire/scaling.h"

namespace rmq::broker {

class Adoption {
 public:
  // All outlive it.
  Adoption(const LocalBroker& self, store::MessageStore& store, MessageIntake& intake,
           Metadata& metadata, TableChanges& changes)
      : self_(self),
        store_(store),
        metadata_(metadata),
        changes_(changes),
        batches_(store, intake) {}

  Answer SeedOffsets(Context& ctx, Request& request);    // SEED_CONSUMER_OFFSETS
  Answer AdoptMessages(Context& ctx, Request& request);  // ADOPT_MESSAGES

 private:
  Result<store::MessageToStore> CopyOf(const wire::StoredMessage& original, int64_t due_ms);

  const LocalBroker& self_;
  store::MessageStore& store_;
  Metadata& metadata_;
  TableChanges& changes_;
  CopyBatches batches_;
};

}  // namespace rmq::broker
