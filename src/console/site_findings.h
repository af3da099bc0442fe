// The findings of a replica group that has learners at another site. Pure. Rule CONSOLE-114.
#pragma once

#include <string>

#include "console/findings.h"

namespace rmq::console {

// At the master: the learners of other sites that are away, and the sites that lag.
void FindFarSiteTrouble(const BrokerState& broker, const State& state, Findings& findings);

// Empty unless no member of the home runs, and a member of another site does.
std::string RemedyForLostHome(std::string_view broker_name, const State& state);

}  // namespace rmq::console
