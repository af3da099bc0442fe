// The tables of all broker groups of a cluster, as spreading and draining compare them. Errors:
// admin.h.
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "client/admin/admin_cluster.h"
#include "wire/json_bean.h"
#include "wire/scaling.h"
#include "wire/subscription_group_config.h"
#include "wire/topic_config.h"

namespace rmq::client {

struct BrokerGroupName {
  std::string cluster;
  std::string broker_name;
};

struct GroupTables {
  BrokerNode master;
  bool is_ours = false;     // It knows the requests of wire/scaling.h.
  bool takes_sends = true;  // It is neither drained nor read-only as a whole.
  wire::Placement placement;
  std::map<std::string, wire::TopicConfig> topics;
  std::map<std::string, wire::SubscriptionGroupConfig> groups;
  std::map<std::string, std::set<std::string>> readers;  // by topic: the groups with offsets

  [[nodiscard]] bool HasOffsets(const std::string& topic, const std::string& group) const {
    const auto found = readers.find(topic);
    return found != readers.end() && found->second.contains(group);
  }
};

struct ClusterTables {
  GroupTables subject;              // of the group that is named
  std::vector<GroupTables> others;  // by name

  // The consumer groups that have offsets in the topic at any broker group, or subscribe to it.
  [[nodiscard]] std::set<std::string> ReadersOf(const std::string& topic) const;
  // False for the topics of the system, of retries and of dead letters.
  [[nodiscard]] bool IsUsersTopic(const std::string& topic) const;
};

// kNotFound: the cluster has no such group. kUnavailable: it has no master.
Result<BrokerNode> FindMaster(Context& ctx, ClientInstance& client, const BrokerGroupName& name);
// Fails in the same way, and if any other group has no master or does not answer. kRejected: the
// named group is Apache's, or of an earlier release.
Result<ClusterTables> FetchClusterTables(Context& ctx, ClientInstance& client,
                                         const BrokerGroupName& name);

// Why the messages of one key must stay in one queue.
struct OrderCause {
  std::string kind;   // "fifo", "lite": the topic's type. "order": its flag. "group": its reader.
  std::string group;  // for "group"
};
// SCALE-2. By topic.
std::map<std::string, OrderCause> FindOrderedTopics(const ClusterTables& tables);

// Whether it has the settings of a group that its first member has created.
bool HasDefaultSettings(const wire::SubscriptionGroupConfig& group);

// A request with a bean as its body.
template <typename Body>
wire::RemotingCommand RequestWithJson(wire::RequestCode code, const Body& body) {
  wire::RemotingCommand request = wire::MakeRequest(code);
  request.body = Bytes::Copy(wire::ToJson(body));
  return request;
}
// GET_BROKER_RUNTIME_INFO for one of the inspections of wire/scaling.h.
wire::RemotingCommand InspectionRequest(std::string_view name);

}  // namespace rmq::client
