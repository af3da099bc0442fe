// A slave of Apache's broker gets its tables as Apache's slaves do: it asks for all of them, again
// and again (HA-40).
#pragma once

#include "broker/tables/metadata.h"
#include "ha/node.h"
#include "remoting/client.h"

namespace rmq::broker {

// Keeps topics, groups, offsets and the progress of delays and timers as `master` has them, until
// `ctx` ends.
void FollowJavaTables(Context& ctx, ha::Node& node, remoting::Client& client, Metadata& metadata,
                      const ha::Member& master);

}  // namespace rmq::broker
