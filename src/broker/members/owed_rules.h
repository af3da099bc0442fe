// What pulls, pops and the delivery of owed messages all ask about a consumer group that differs.
#pragma once

#include <string_view>

#include "broker/stats/dropped_messages.h"
#include "broker/tables/metadata.h"

namespace rmq::broker {

// MEMBERS-10: whether a group that pulls waits before an owed message.
bool ConsumesInOrder(Metadata& metadata, std::string_view group);
// MEMBERS-5: whether a pull or pop brings another filter than the one that the heartbeats of its
// group have named. `group` may be null.
bool DiffersFromKnownFilter(const GroupFilters* group, std::string_view topic,
                            std::string_view type, std::string_view expression);
// MEMBERS-16: reports an owed message that no known filter selects any more.
void ReportUnselected(DroppedMessages& dropped, std::string_view group, std::string_view topic,
                      std::string_view properties);

}  // namespace rmq::broker
