// The sites of the replica groups, from the HA status of their members. Pure. Rule CONSOLE-113.
#pragma once

#include "console/state.h"

namespace rmq::console {

// Fills `state.sites`, and the site of each broker. REQUIRES: `state.brokers` is complete.
void AddSites(State& state);

}  // namespace rmq::console
