// The metrics of a controller. docs/monitoring.md explains them.
#pragma once

#include "controller/group_table.h"
#include "metrics/page.h"
#include "remoting/request_stats.h"

namespace rmq::controller {

// Adds no family that a NameServer has, since the two may share a page.
void MeasureController(GroupTable& groups, const remoting::RequestStats& requests,
                       metrics::Page& page);

}  // namespace rmq::controller
