// The findings about clients that brokers refuse. Pure. Rule CONSOLE-76.
#pragma once

#include <vector>

#include "console/state.h"

namespace rmq::console {

void FindRefusedClients(const BrokerState& broker, std::vector<Finding>& findings);
// If the group's consumers are refused, that replaces the findings which blame them for the lag.
void FindRefusedConsumers(const GroupState& group, std::vector<Finding>& findings);

}  // namespace rmq::console
