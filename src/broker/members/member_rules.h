// What pulls, pops and the list of members all ask about a consumer group that differs.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "broker/stats/dropped_messages.h"
#include "broker/tables/metadata.h"

namespace rmq::broker {

// MEMBERS-10: whether a group that pulls waits before an owed message.
bool ConsumesInOrder(Metadata& metadata, std::string_view group);
// MEMBERS-6: whether each set of the group reads all queues by itself.
bool ReadsInSets(Metadata& metadata, std::string_view group);
// MEMBERS-6: the client ids among which the member on `connection` divides the queues.
std::vector<std::string> MembersToDivideAmong(Metadata& metadata, std::string_view name,
                                              const ConsumerGroup& group, uint64_t connection);
// MEMBERS-5: whether a pull or pop brings another filter than the one that the heartbeats of its
// group have named. `group` may be null.
bool DiffersFromKnownFilter(const GroupFilters* group, std::string_view topic,
                            std::string_view type, std::string_view expression);
// MEMBERS-16: reports an owed message that no known filter selects any more.
void ReportUnselected(DroppedMessages& dropped, std::string_view group, std::string_view topic,
                      std::string_view properties);

}  // namespace rmq::broker
