// Log repair replaces corrupt ranges of a node's log with copies from other members, in every role
// (HA-15). Corruption is detected by readers and by replicas that copy the log. There is no
// background scan.
#pragma once

#include "ha/mode.h"

namespace rmq::ha {

// Repairs each corrupt range that is reported, until `ctx` ends.
void RepairFromReplicas(Context& ctx, Node& node, const Mode& mode);

}  // namespace rmq::ha
