// ReplicaGroup is the brokers of one name in the simulator, each on a machine of its own: a master
// with slaves, a DLedger group, or a group with its controllers. Scenarios start, kill and promote
// them by number. NameServers are those of a Cluster without brokers.
//
// Called from fibers of the test process; outlives the simulation's run.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "client/client_instance.h"
#include "ha/replica_state.h"
#include "harness/cluster/cluster.h"
#include "wire/stats_bodies.h"

namespace rmq::simtest {

struct GroupOptions {
  GroupMode mode = GroupMode::kDLedger;
  int size = 3;
  int founders = 0;  // of a DLedger group; 0: all. The others list the founders and themselves.
  bool sync_flush = false;
  KeyValues keys;
  sim::DiskOptions disk;
  int controllers = 3;  // with kController; they start with the group
  // The last so many members are learners at the site "west", which has as many controllers. The
  // others are at "east" then.
  int far_size = 0;
};

class ReplicaGroup {
 public:
  static constexpr const char* kName = "broker-a";

  ReplicaGroup(Cluster& name_servers, Oracle& oracle, GroupOptions options);
  ReplicaGroup(const ReplicaGroup&) = delete;
  ReplicaGroup& operator=(const ReplicaGroup&) = delete;

  // Nothing happens to a member that runs. `keys` count for this start alone.
  void Start(int member, const KeyValues& keys = {});
  void StartAll();
  void Stop(int member);
  // A second stop signal.
  void StopAgain(int member);
  void Kill(int member);
  void PowerCut(int member);
  // A power cut after which the disk is empty.
  void LoseDisk(int member);
  // A power cut after which the disk is in a new machine. The host name "n0" and so on follows it.
  void Move(int member);
  // Without DLedger: which member has the keys of the master from its next start on.
  void Designate(int member) { designated_ = member; }
  // As `mqadmin updateBrokerConfig -k brokerRole` does.
  Result<void> Promote(Context& ctx, client::ClientInstance& client, int member);

  // A value of dLegerPeers.
  std::string Peers(const std::set<int>& voters, const std::set<int>& learners = {});
  Result<void> SetPeers(Context& ctx, client::ClientInstance& client, int member,
                        const std::string& peers);

  Result<wire::HaRuntimeInfo> Status(Context& ctx, client::ClientInstance& client, int member);
  // As it is on the member's disk.
  ha::ReplicaState NoteOf(int member);
  // A member whose note says that it has begun to lead a later term than `term`; -1: none.
  int LeaderAfter(int64_t term);
  // From the first file to the last byte that is not 0.
  std::string LogOf(int member);

  bool Runs(int member) { return At(member).process != nullptr && At(member).process->alive(); }
  sim::Process& process(int member) { return *At(member).process; }
  sim::Machine& machine(int member) { return *At(member).machine; }
  BrokerAt broker_at(int member);
  std::string ha_address(int member);
  int size() const { return options_.size; }
  int founders() const { return options_.founders > 0 ? options_.founders : size(); }
  ControllerFleet& controllers() { return controllers_; }
  [[nodiscard]] std::string SiteOf(int member) const;
  ControllerFleet& ControllersAt(const std::string& site);
  // Those of its members and of its controllers.
  sim::Simulation::Machines MachinesAt(const std::string& site);
  const GroupOptions& options() const { return options_; }

 private:
  struct Member {
    sim::Machine* machine = nullptr;
    sim::Process* process = nullptr;
    runtime::Cancellation* second_stop = nullptr;  // of `process`, while it runs
    int moves = 0;
  };
  Member& At(int member) { return members_[static_cast<size_t>(member)]; }
  KeyValues KeysOf(int member);
  Result<void> Update(Context& ctx, client::ClientInstance& client, int member,
                      const std::string& line);

  Cluster& name_servers_;
  sim::Simulation& sim_;
  Oracle& oracle_;
  const GroupOptions options_;
  std::vector<Member> members_;
  ControllerFleet controllers_;
  ControllerFleet far_controllers_;
  int designated_ = 0;
};

}  // namespace rmq::simtest
