// Answers an operator's requests about groups, with the headers and bodies of Apache's controller.
// A controller elects no master and removes no member. It shows the wish in its replies to
// heartbeats, and the brokers carry it out.
//
// One executor. Rules: spec/ha/controller-server.md.
#pragma once

#include "controller/controller_config.h"
#include "controller/group_table.h"
#include "remoting/request.h"

namespace rmq::controller {

class GroupAdmin {
 public:
  // Both outlive it.
  GroupAdmin(const ControllerConfig& config, GroupTable& groups)
      : config_(config), groups_(groups) {}

  remoting::Answer GetSyncStateData(remoting::Request& request);
  remoting::Answer ElectMaster(Context& ctx, remoting::Request& request);
  remoting::Answer CleanBrokerData(Context& ctx, remoting::Request& request);

 private:
  // An empty `cluster` stands for any. The error is the remark of a refusal.
  Result<std::shared_ptr<Group>> FindGroup(const std::string& cluster, const std::string& name);

  const ControllerConfig& config_;
  GroupTable& groups_;
};

// The answer to each request that only Apache's brokers send.
remoting::Answer RefuseApacheBroker(remoting::Request& request);

}  // namespace rmq::controller
