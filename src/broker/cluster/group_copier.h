// GroupCopier makes the consumer groups that first show up at a master. A group that another broker
// of the cluster has gets its settings and consume modes from there, so that an orderly group stays
// orderly at an added broker. Belongs to BrokerService. One executor. Rule POP-25.
#pragma once

#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "broker/cluster/other_groups.h"
#include "broker/common/local_broker.h"
#include "broker/tables/metadata.h"

namespace rmq::broker {

class GroupCopier {
 public:
  // All outlive it.
  GroupCopier(const LocalBroker& self, Metadata& metadata, Peers& peers)
      : self_(self), metadata_(metadata), others_(self.config, peers) {}
  ~GroupCopier() { metadata_.groups().DeferCreation({}); }
  GroupCopier(const GroupCopier&) = delete;
  GroupCopier& operator=(const GroupCopier&) = delete;

  // At a master, before its first request. `gate` closes before this dies.
  void Start(runtime::Gate& gate);

 private:
  struct NewGroup {
    std::string name;
    Tick gives_up;
    std::optional<wire::SubscriptionGroupConfig> found;
    std::vector<RequestMode> modes;
  };

  void Run(Context& ctx);
  Result<void> LookAt(Context& ctx, const std::string& address, std::vector<NewGroup>& groups);
  Result<void> Copy(Context& ctx, const NewGroup& group);

  const LocalBroker& self_;
  Metadata& metadata_;
  OtherGroups others_;
  std::deque<NewGroup> waiting_;
  runtime::Condition added_;
};

}  // namespace rmq::broker
