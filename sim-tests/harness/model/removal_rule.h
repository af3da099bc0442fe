// RemovalRule judges the requests that make messages go: purges, deletions of topics, and topics
// with a reserve.time. What they have taken stays away, and nothing else goes. It also notes them
// in the Oracle's TopicHistory, with the resets that pass messages. ORACLE-24, ORACLE-97.
#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "harness/cluster/cluster.h"
#include "harness/model/rule.h"

namespace rmq::simtest {

class RemovalRule final : public Rule {
 public:
  explicit RemovalRule(Cluster& cluster) : cluster_(cluster), oracle_(cluster.oracle()) {}

  void Requested(const Exchange& call) override;
  void Answered(const Exchange& call, const wire::RemotingCommand& response) override;

 private:
  // A record that a broker has acknowledged.
  struct LogPosition {
    int64_t offset = -1;
    int cuts = 0;
  };
  struct Removal {
    std::string topic;
    size_t change = 0;     // in the TopicHistory
    int64_t through = -1;  // It takes at least the records up to this offset of the log.
    Moment began;
    Tick answered;
  };

  void Begin(const Exchange& call, const std::string& topic, TopicHistory::Change change);
  void NoteAttributes(const Exchange& call, const std::string& topic, std::string_view attributes);
  void NoteRequestedDrop(const Exchange& call);
  void CheckRecords(const Exchange& call, const wire::RemotingCommand& response);

  Cluster& cluster_;
  Oracle& oracle_;
  std::map<int, LogPosition> last_acknowledged_;                     // by broker
  std::multimap<std::pair<uint64_t, int32_t>, Removal> unanswered_;  // by connection and opaque
  std::map<std::pair<int, std::string>, std::vector<Removal>> removals_;  // by broker and topic
  std::map<std::string, int64_t> transaction_ends_;  // the first one requested, by message id
};

}  // namespace rmq::simtest
