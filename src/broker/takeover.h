// Takeover decides whether this broker may open a store in which Apache's broker has left something
// (see apache_store.h), before any file is changed. Once the store is open, its popped messages
// become pending ones (POP-17).
#pragma once

#include <utility>

#include "broker/apache_store.h"
#include "broker/config/broker_config.h"
#include "broker/stats/dropped_messages.h"
#include "broker/tables/metadata.h"
#include "runtime/runtime.h"
#include "store/message_store.h"

namespace rmq::broker {

class Takeover {
 public:
  // Changes nothing. kInvalidArgument names what this broker can't read, and the way out. Messages
  // that only Apache's broker delivers are just a warning with acceptDataLoss, and at a replica:
  // its master may still be Apache's. Other errors are those of InspectStore.
  static Result<Takeover> Check(Context& ctx, runtime::Runtime& runtime,
                                const BrokerConfig& config);

  // Before the store is opened. What can't be written here is left for the store to report.
  void Begin(Context& ctx) const;

  // Before anything is stored. Reports to `dropped` what acceptDataLoss has given up.
  Result<void> Finish(Context& ctx, store::MessageStore& store, Metadata& metadata,
                      DroppedMessages& dropped) const;

 private:
  Takeover(runtime::Runtime& runtime, const BrokerConfig& config, StoreOrigin origin)
      : runtime_(runtime), config_(config), origin_(std::move(origin)) {}

  runtime::Runtime& runtime_;
  const BrokerConfig& config_;
  StoreOrigin origin_;
};

}  // namespace rmq::broker
