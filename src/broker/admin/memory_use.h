// Shows the shares of a broker's memory budget to operators. Rule BROKER-140.
#pragma once

#include <map>
#include <string>

#include "metrics/page.h"
#include "remoting/memory_budget.h"

namespace rmq::broker {

// Adds rows to the runtime info, which `mqadmin brokerStatus` prints.
void DescribeMemory(remoting::MemoryBudget& memory, std::map<std::string, std::string>& status);

void MeasureMemory(remoting::MemoryBudget& memory, metrics::Page& page);

}  // namespace rmq::broker
