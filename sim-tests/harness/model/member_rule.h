// MemberRule follows the members of consumer groups by their heartbeats, and writes into the
// Oracle's FilterHistory what each master is sure to know of them. ORACLE-122.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "harness/checkers/filter_history.h"
#include "harness/cluster/cluster.h"
#include "harness/model/rule.h"

namespace rmq::simtest {

class MemberRule final : public Rule {
 public:
  explicit MemberRule(Cluster& cluster);

  void Requested(const Exchange& call) override;
  void Answered(const Exchange& call, const wire::RemotingCommand& response) override;

 private:
  using GroupAndClient = std::pair<std::string, std::string>;
  // A member on one connection.
  struct Seat {
    std::map<int32_t, FiltersByTopic> on_their_way;  // its heartbeats, by opaque
    MemberStay* stay = nullptr;                      // null: the master is not sure to have it
    Tick heard;                                      // the start of its last answered heartbeat
  };
  struct Broker {
    int master = -1;
    int life = 0;  // of the master
    int cuts = 0;
    // From the first to the last heartbeat whose filters may not be in a committed record yet.
    std::optional<Interval> uncommitted;
    Tick looked_at;
    std::map<uint64_t, std::map<GroupAndClient, Seat>> seats;  // by connection
    // What a member has named since it last withdrew something, at any node.
    std::map<GroupAndClient, std::vector<FiltersByTopic>> named;
  };

  Broker& NoticeFaults(const Exchange& call);
  void HeartbeatRequested(const Exchange& call, Broker& broker);
  void MemberNames(const Exchange& call, Broker& broker, const GroupAndClient& member,
                   const FiltersByTopic& filters);
  void UnregisterRequested(const Exchange& call, Broker& broker);
  void Withdraw(const Exchange& call, const std::string& group, FiltersByTopic filters,
                const MemberStay* leaver);
  void SeatAnswered(const Exchange& call, const std::string& group, Seat& seat, bool is_heard);
  void ReadAnswered(const Exchange& call, const wire::RemotingCommand& response);
  const ParsedFilter* FilterOfRead(const Exchange& call);
  [[nodiscard]] Tick Now() const { return cluster_.sim().Now(); }

  Cluster& cluster_;
  FilterHistory& history_;
  const nanoseconds longest_wait_;  // for a pop that uses a filter
  std::map<int, Broker> brokers_;
  // Those of requests without a response, by connection and opaque.
  std::multimap<std::pair<uint64_t, int32_t>, FilterWithdrawal*> open_withdrawals_;
};

}  // namespace rmq::simtest
