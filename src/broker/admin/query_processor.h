// QueryProcessor finds single messages: by key or unique key (QUERY_MESSAGE 12) and by id
// (VIEW_MESSAGE_BY_ID 33). Both may read the disk. Rules: spec/wire/broker.md.
#pragma once

#include "broker/common/answers.h"
#include "broker/common/local_broker.h"
#include "broker/guard/guard.h"
#include "store/message_store.h"

namespace rmq::broker {

class QueryProcessor {
 public:
  QueryProcessor(const LocalBroker& self, store::MessageStore& store, Guard& guard)
      : self_(self), store_(store), guard_(guard) {}
  Answer QueryMessage(Context& ctx, Request& request);
  Answer ViewMessage(Context& ctx, Request& request);

 private:
  const LocalBroker& self_;
  store::MessageStore& store_;
  Guard& guard_;
};

}  // namespace rmq::broker
