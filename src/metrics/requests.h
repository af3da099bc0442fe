// The metrics of a daemon's requests.
#pragma once

#include "metrics/page.h"
#include "remoting/request_stats.h"

namespace rmq::metrics {

void MeasureRequests(const remoting::RequestStats& stats, Page& page);

}  // namespace rmq::metrics
