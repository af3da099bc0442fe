#include "console/catalog_findings.h"

#include <fmt/format.h>

#include "wire/catalog.h"

namespace rmq::console {

void FindCatalogTrouble(const BrokerState& broker, std::vector<Finding>& findings) {
  const auto state = broker.status.find("catalogState");
  const auto keeper = broker.status.find("catalogKeeper");
  if (state == broker.status.end() || keeper == broker.status.end()) return;
  if (state->second == wire::kCatalogUnreachable) {
    findings.push_back({"catalog_unreachable", Level::kWarning,
                        fmt::format("{} does not reach {}, which keeps the catalog: users, groups "
                                    "and topics can't be changed there.",
                                    broker.name, keeper->second),
                        "Start that broker, or see moveCatalog of mqadmin."});
  } else if (state->second == wire::kCatalogDiffers) {
    findings.push_back(
        {"catalog_differs", Level::kWarning,
         fmt::format("{} has not joined the catalog, because its users or groups differ.",
                     broker.name),
         "joinCatalog of mqadmin shows the differences."});
  }
}

}  // namespace rmq::console
