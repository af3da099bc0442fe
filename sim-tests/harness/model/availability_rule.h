// AvailabilityRule demands a cause for each election, each refusal and each long wait. A healthy
// replica group keeps its master, and each member serves or forwards a correct request at once.
// ORACLE-110 to ORACLE-113.
//
// The simulator knows when a machine, a disk or a link has had a fault, so the rule works whoever
// injects the faults. It learns of elections from marks, and passes all marks on.
#pragma once

#include <map>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "base/marks.h"
#include "harness/cluster/cluster.h"
#include "harness/model/rule.h"

namespace rmq::simtest {

class AvailabilityRule final : public Rule, public MarkWatcher {
 public:
  explicit AvailabilityRule(Cluster& cluster);
  ~AvailabilityRule() override { mark_watcher = next_watcher_; }
  AvailabilityRule(const AvailabilityRule&) = delete;
  AvailabilityRule& operator=(const AvailabilityRule&) = delete;

  void Requested(const Exchange& call) override;
  void Answered(const Exchange& call, const wire::RemotingCommand& response) override;
  void Reached(const Mark& mark, int64_t value) override;

 private:
  struct OpenCall {
    wire::RequestCode code{};
    Moment began;
    Tick due;
  };
  struct Connection {
    std::map<int32_t, OpenCall> open_calls;  // by opaque
    Tick next_due = kNever;                  // No open call is due earlier.
  };
  struct ReplicaGroupHistory {
    Tick change_requested;  // of its master or its members
    Tick master_changed;
    bool members_changed = false;
  };

  void NoteChange(const Exchange& call);
  void NoteRequestedDrop(const Exchange& call);
  void CheckWaits(const Exchange& call);
  void CheckUnavailable(const Exchange& call, const wire::RemotingCommand& response);
  void CheckByteLimit(const Exchange& call, const wire::RemotingCommand& response,
                      std::string_view setting);
  void CheckRejection(const Exchange& call, const wire::RemotingCommand& response);
  [[nodiscard]] bool IsSmall(std::string_view key, int64_t enough) const;
  [[nodiscard]] Subject SubjectOf(const Exchange& call, wire::RequestCode code, Moment began);
  void Report(const Exchange& call, const std::string& what);

  Cluster& cluster_;
  MarkWatcher* const next_watcher_;
  std::vector<bool> is_election_;  // for each of AllMarks()
  std::map<int, ReplicaGroupHistory> histories_;
  std::unordered_map<uint64_t, Connection> connections_;
  // When a replica group has last accepted a request with this hash (KindOfCall).
  std::unordered_map<uint64_t, Moment> accepted_;
  std::set<std::string, std::less<>> changed_keys_;  // of any running broker
  std::string rate_limits_;                          // the text of all that were ever set
  // By replica group and setting, the text of all limits in bytes that were ever set.
  std::map<std::pair<int, std::string>, std::string> byte_limits_;
  std::map<std::string, Tick> last_changes_;  // by topic
  Tick last_deletion_;                        // of any topic
  Tick last_other_change_;  // of consumer groups, users, configuration or the catalog
  std::map<std::string, int64_t> transaction_ends_;  // the first one requested, by message id
};

}  // namespace rmq::simtest
