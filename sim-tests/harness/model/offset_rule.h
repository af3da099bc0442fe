// OffsetRule checks that a broker makes up no consumer offset: the one that it returns is one that
// a client has committed. BROKER-16, BROKER-20, BROKER-21.
#pragma once

#include <map>
#include <set>
#include <string>

#include "harness/cluster/cluster.h"
#include "harness/model/known_records.h"
#include "harness/model/rule.h"
#include "harness/model/subscriptions.h"

namespace rmq::simtest {

class OffsetRule final : public Rule {
 public:
  OffsetRule(Cluster& cluster, KnownRecords& records, const Subscriptions& subscriptions)
      : cluster_(cluster), records_(records), subscriptions_(subscriptions) {}

  void Requested(const Exchange& call) override;
  void Answered(const Exchange& call, const wire::RemotingCommand& response) override;

 private:
  // Whether the message in front of `offset` may have expired with its log file.
  bool MayFollowExpired(const MessageQueue& queue, int64_t offset);

  Cluster& cluster_;
  KnownRecords& records_;
  const Subscriptions& subscriptions_;
  // By group and topic; an empty topic stands for all. The broker works out their offsets, because
  // of a pop, a reset or a clone.
  std::set<std::pair<std::string, std::string>> moved_by_broker_;
  // By group and queue: the offsets of the pulls before the first commit.
  std::map<std::pair<std::string, MessageQueue>, std::set<int64_t>> first_pulls_;
  // The offsets of the commits that came before the broker had the consumer group.
  std::map<std::pair<std::string, MessageQueue>, std::set<int64_t>> refused_;
};

}  // namespace rmq::simtest
