// The findings about a master that gets no changes from the cluster's catalog. Pure. CATALOG-16.
#pragma once

#include <vector>

#include "console/state.h"

namespace rmq::console {

void FindCatalogTrouble(const BrokerState& broker, std::vector<Finding>& findings);

}  // namespace rmq::console
