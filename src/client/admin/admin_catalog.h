// An administrator's calls about a cluster's catalog. Errors: admin.h. Rules: spec/catalog.md.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/admin/admin_cluster.h"
#include "wire/catalog.h"

namespace rmq::client {

// Apache's brokers have the state "off".
Result<wire::CatalogStatus> FetchCatalogStatus(Context& ctx, ClientInstance& client,
                                               const std::string& broker);
Result<wire::CatalogDifferences> ManageCatalog(Context& ctx, ClientInstance& client,
                                               const std::string& broker, std::string_view action,
                                               const std::string& broker_name = {});

struct FoundCatalog {
  std::string keeper_name;
  std::optional<BrokerNode> keeper;  // empty: it is away
  std::vector<std::string> members;
};
// Empty: the first of a cluster's `masters` to answer has none. kUnavailable: none answers in a
// second.
Result<std::optional<FoundCatalog>> FindCatalog(Context& ctx, ClientInstance& client,
                                                const std::vector<BrokerNode>& masters);

// CATALOG-9: a group that is away, at an address under which the calls that read, change and delete
// topics reach its part of the catalog. All other calls fail there.
BrokerNode ThroughCatalog(const BrokerNode& keeper, const std::string& broker_name);
bool IsThroughCatalog(std::string_view address);
// For such an address: returns the keeper's, and makes `request` one for the group that is away.
Result<std::string_view> AddressToCatalog(std::string_view address, wire::RemotingCommand& request);

}  // namespace rmq::client
