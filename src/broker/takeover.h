// Takeover checks a store that Apache's broker wrote last for messages that only that broker would
// deliver (see apache_leftovers.h). Such a store is refused until the operator has decided
// (BROKER-107). Its popped messages become pending ones (POP-17).
//
// Opening a store makes its checkpoint ours. So the empty file `takeover` in the store's root says
// that the check has yet to pass.
#pragma once

#include "broker/config/broker_config.h"
#include "broker/stats/dropped_messages.h"
#include "broker/tables/metadata.h"
#include "runtime/runtime.h"
#include "store/message_store.h"

namespace rmq::broker {

class Takeover {
 public:
  // Before the store is opened. What can't be read here is left for the store to report.
  static Takeover Begin(Context& ctx, runtime::Runtime& runtime, const BrokerConfig& config);

  // Before anything is stored. kInvalidArgument names what waits, and the way out. With
  // acceptDataLoss it is reported to `dropped` instead. A replica only warns: its master may still
  // be Apache's.
  Result<void> Check(Context& ctx, store::MessageStore& store, Metadata& metadata,
                     DroppedMessages& dropped) const;

 private:
  Takeover(runtime::Runtime& runtime, const BrokerConfig& config, bool pending)
      : runtime_(runtime), config_(config), pending_(pending) {}

  runtime::Runtime& runtime_;
  const BrokerConfig& config_;
  bool pending_;
};

}  // namespace rmq::broker
