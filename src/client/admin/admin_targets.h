// Which brokers a change of a whole cluster goes to, and which groups of brokers it misses.
// mqadmin and the Console both decide it here. Errors: admin.h. Rules MQADMIN-15 to MQADMIN-17.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/admin/admin_cluster.h"
#include "wire/vanished_groups.h"

namespace rmq::client {

// What one NameServer knows. Apache's NameServers know of no vanished group.
Result<wire::ClusterView> FetchClusterViewAt(Context& ctx, ClientInstance& client,
                                             const std::string& name_server);
// What all NameServers know together, since one may have restarted. A group has vanished if one of
// them remembers it and none lists it; forgotten groups are left out. Fails if none answers.
Result<wire::ClusterView> FetchClusterView(Context& ctx, ClientInstance& client);

// kNotFound unless `view` has a registered or a vanished group of `cluster`, or of any cluster if
// that is empty.
Result<void> CheckClusterIsKnown(ClientInstance& client, const wire::ClusterView& view,
                                 const std::string& cluster);
// For an operator: since when the group is gone, and what to do.
std::string DescribeVanished(const wire::VanishedGroup& group);

enum class ChangeKind : uint8_t {
  kUsers,  // and their policies
  kConsumerGroups,
  kTopics,
  kEachMaster,  // what belongs to one group of brokers: offsets, consume modes, settings
  kEachBroker,  // what belongs to one process: settings, files
};

struct ChangeScope {
  ChangeKind kind = ChangeKind::kEachMaster;
  std::string cluster;  // empty: all
  // The broker names that are known to have the thing. The change then concerns only these, and
  // the vanished groups of their clusters, which may have it too.
  std::optional<std::set<std::string>> only;
  std::string topic;  // with `only`: that thing
};

// A group of brokers that a change concerns, and that has vanished or has no master.
struct MissedGroup {
  BrokerNode member;  // its first slave, or the member that went last
  Error why;          // names the group
  bool has_vanished = false;
};

struct ChangeTargets {
  // Masters. For kEachBroker also slaves, and for kUsers, since Apache's slaves have their own.
  std::vector<BrokerNode> brokers;
  // The caller changes `brokers` all the same, reports these, and fails.
  std::vector<MissedGroup> missed;
  // CATALOG-9: the broker names that have no master, and get the change from the catalog. For
  // kTopics they are among `brokers`, with an address ThroughCatalog.
  std::vector<std::string> away;
};

Result<ChangeTargets> BrokersToChange(Context& ctx, ClientInstance& client,
                                      const ChangeScope& scope);

// Tells the catalog and all NameServers that a vanished group is gone for good. `value` has the
// addresses of those that remembered it. kRejected, and nothing is changed, if one lists the group,
// or remembers it in another cluster.
Result<Gathered<std::vector<std::string>>> ForgetBrokerGroup(Context& ctx, ClientInstance& client,
                                                             const std::string& cluster,
                                                             const std::string& broker_name);

}  // namespace rmq::client
