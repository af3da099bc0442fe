// Brokers of Java before 4.5.2 had `mapedFileSizeCommitLog` and `mapedFileSizeConsumeQueue`, with
// one p. Later ones take no notice of these keys, which are still in many files: so they count for
// a store whose files have that size (BROKER-49).
#pragma once

#include "base/result.h"
#include "broker/config/broker_config.h"
#include "runtime/runtime.h"

namespace rmq::broker {

// Sets the keys of today in `schema`, and so in `config`, if the store's files say so.
Result<void> TakeOldSizes(Context& ctx, runtime::Runtime& runtime, const BrokerConfig& config,
                          config::ConfigSchema& schema);

}  // namespace rmq::broker
