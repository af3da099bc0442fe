// Finder looks for single messages as people do who miss one: by its key, by its ids, and by the
// time at which it was stored. ORACLE-23.
//
// Called on fibers of the test process, in a healed world.
#pragma once

#include <map>
#include <string>

#include "client/client_instance.h"
#include "client/consumer/pull_consumer.h"
#include "harness/checkers/oracle.h"
#include "harness/cluster/cluster.h"

namespace rmq::simtest {

class Finder {
 public:
  Finder(Cluster& cluster, Oracle& oracle) : cluster_(cluster), oracle_(oracle) {}

  // Up to three messages of what the queues hold, drawn. I3 for each way that does not lead to one.
  void Check(Context& ctx, const std::map<MessageQueue, Oracle::QueueContents>& held);

 private:
  void FindAllWays(Context& ctx, client::ClientInstance& client, client::PullConsumer& reader,
                   const MessageQueue& queue, QueueOffset min, QueueOffset at);
  void FindByTime(Context& ctx, client::ClientInstance& client, client::PullConsumer& reader,
                  const client::MessageExt& message, QueueOffset min);
  bool IsOnlyInMemory(const client::MessageExt& message) const;
  void Report(const client::MessageExt& message, const std::string& how);

  Cluster& cluster_;
  Oracle& oracle_;
};

}  // namespace rmq::simtest
