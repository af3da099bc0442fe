// The finding about members of a consumer group that subscribe differently. Pure. Rule CONSOLE-112.
#pragma once

#include "console/findings.h"

namespace rmq::console {

// `behind_seconds` is the age from which a waiting message counts as held up.
void FindDifferentSubscriptions(const GroupState& group, double behind_seconds, Findings& findings);

// Whether the queue's offset may stand still because a message waits for another member.
bool MayWaitForMember(const GroupState& group, const QueueLag& queue);

// Whether a member leaves out some messages of a topic.
bool UsesFilter(const GroupState& group);

}  // namespace rmq::console
