// Planner finds the changes that give a server what a cluster file says. Pure.
//
// What depends on all brokers, such as where a topic belongs, comes from the state in which the
// command found the cluster. All else comes from the state that the caller passes, so a broker that
// has got a change from elsewhere meanwhile is not sent it again (CLUSTER-FILE-11).
#pragma once

#include <map>
#include <set>
#include <string>

#include "apps/mqadmin/cluster_file/change.h"
#include "apps/mqadmin/cluster_file/model.h"

namespace rmq::mqadmin::cluster_file {

class Planner {
 public:
  // `file` and `cluster` outlive it. kInvalidArgument names the line that does not fit the cluster.
  static Result<Planner> Create(const ClusterFile& file, const ClusterState& cluster, Kinds prune);

  // In the order in which they are to be sent. kInvalidArgument names a line that no broker would
  // take. kRejected: the caller is not shown what has to be compared.
  [[nodiscard]] Result<Changes> ForBroker(const BrokerState& broker) const;
  [[nodiscard]] Changes ForNameServer(const Texts& order_confs) const;

 private:
  struct Target {
    std::set<std::string> brokers;
    // Its first copy in the cluster, from which a new one takes what the file leaves out.
    const wire::TopicConfig* model = nullptr;
    bool needs_reservation = false;
  };

  Planner(const ClusterFile& file, const ClusterState& cluster, Kinds prune)
      : file_(&file), cluster_(&cluster), prune_(prune) {}

  [[nodiscard]] Result<Target> TargetOf(const std::string& name, const TopicEntry& topic) const;
  [[nodiscard]] bool WillHave(const BrokerState& broker, const std::string& topic) const;
  [[nodiscard]] wire::TopicConfig Wanted(const BrokerState& broker, const std::string& topic) const;
  [[nodiscard]] std::string WantedOrderConf(const std::string& topic,
                                            const std::string& present) const;

  Result<void> PlanTopic(const BrokerState& broker, const std::string& name, Changes& plan) const;
  Result<void> PlanGroup(const BrokerState& broker, const GroupEntry& group, Changes& plan) const;

  const ClusterFile* file_;
  const ClusterState* cluster_;
  Kinds prune_;
  std::map<std::string, Target> targets_;  // of each topic of the file
};

}  // namespace rmq::mqadmin::cluster_file
