// The metrics that the broker's shared parts yield, under Apache's names (docs/monitoring.md). The
// Monitor calls them in a fiber of the shift. They fail with their Context alone.
#pragma once

#include "broker/broker_parts.h"
#include "metrics/page.h"

namespace rmq::broker {

// The labels of all series of the store and its timers, with `more`.
std::string StorageLabels(std::string_view more = {});
bool IsOfSystem(const BrokerParts& parts, std::string_view topic, std::string_view group);

void MeasureTables(const BrokerParts& parts, metrics::Page& page);
// What can't be read before `ctx` ends is left out.
void MeasureStore(Context& ctx, BrokerParts& parts, metrics::Page& page);
Result<void> MeasureClients(Context& ctx, const BrokerParts& parts, metrics::Page& page);
Result<void> MeasureMessages(Context& ctx, const BrokerParts& parts, metrics::Page& page);
Result<void> MeasureDeadLetters(Context& ctx, const BrokerParts& parts, metrics::Page& page);

}  // namespace rmq::broker
