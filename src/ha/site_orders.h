// An operator's requests about sites: the status of a replica group, a planned switch and a forced
// takeover. The checks here hold in every mode, and the node's Mode carries the orders out.
//
// Used on the node's executor. Rules: spec/ha/sites.md.
#pragma once

#include "base/result.h"
#include "ha/mode.h"
#include "ha/replica_watch.h"
#include "wire/sites.h"

namespace rmq::ha {

// A gap that can't be read from the disk is left out.
wire::SiteStatus DescribeSites(Context& ctx, Node& node, const ReplicaWatch& watch,
                               const wire::SiteQuestion& question);

// Both return once the work has begun. kInvalidArgument: the order does not fit this member.
// kUnavailable: it may succeed later.
Result<void> OrderSwitch(Node& node, Mode& mode, const wire::SiteOrder& order);
Result<void> OrderTakeover(Node& node, Mode& mode, const wire::SiteOrder& order);

}  // namespace rmq::ha
