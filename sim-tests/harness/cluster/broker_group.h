// BrokerGroup is one broker of a Cluster that has replicas, and the operator who watches it.
//
// It polls the members, so it knows the master and which members may lack acknowledged data. With
// that it keeps faults within what the mode survives (SWARM-35), and tells the Oracle what a
// failover of master and slave may lose (ORACLE-45). It checks that a term has one leader.
//
// The Cluster owns it. Called from fibers of the test process. Members are numbered from 0.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/client_instance.h"
#include "ha/replica_state.h"
#include "harness/cluster/cluster.h"
#include "wire/stats_bodies.h"

namespace rmq::simtest {

class BrokerGroup {
 public:
  // `nodes`: the Cluster's number of each member.
  BrokerGroup(Cluster& cluster, Oracle& oracle, GroupShape shape, std::vector<int> nodes);

  // Polls the members until `ctx` ends.
  void Watch(Context& ctx, client::ClientInstance& client);
  // While no fault comes, a poll every few seconds is enough.
  void PollRarely(bool rarely) { polls_rarely_ = rarely; }
  // The replication keys of a member that starts now.
  KeyValues KeysForStart(int member);
  // From now on a promotion changes no configuration file: members start with their former roles.
  void KeepOldConfigFiles() { keeps_old_files_ = true; }
  // The member starts with its present role from now on.
  void UpdateConfigFile(int member) { members_[member].file_says_master = member == designated_; }
  // Takes a backup of the member's disk at its first poll from `at` on at which no member lacks
  // data.
  void PlanBackup(int member, Tick at) { backup_ = {.member = member, .at = at}; }
  struct Backup {
    int member = 0;
    Tick at = kNever;
    std::optional<sim::DiskImage> image;
  };
  const Backup& backup() const { return backup_; }

  // A member is about to lose its page cache, or its whole disk. False: it may have the last copy
  // of an acknowledged message that the mode promises to keep.
  bool AllowLossOfCache(int member);
  bool AllowLossOfDisk(int member);
  // The same for a member that is to get an old backup. Such a log looks complete, so the member
  // must be down, and all that it has ever confirmed must be at each other member.
  bool AllowRestore(int member);
  // The same for more members of an elected group than it survives. The Oracle excuses what the
  // master has not synced. False: the group is not at rest.
  bool AllowLossOfCaches(const std::set<int>& members);
  // The master that a promotion has just replaced is about to lose its page cache or its disk.
  void NoteLossOfFormerMaster(int member);
  // Controller mode: whether another member would be elected if the disk of `member` were lost.
  bool HasSuccessor(int member) const;
  // Makes a slave the master, as soon as it answers. False: SWARM-39 forbids it.
  bool Promote(int member);
  // Asks a member once to remove all files of its log but the last.
  void ExpireMessages(Context& ctx, int member);
  // Asks the leader once for another configuration. It stays until RestoreMembers.
  void ChangeMembers(Context& ctx, const std::set<int>& voters, const std::set<int>& learners);
  void RestoreMembers() { restores_members_ = true; }
  // From now on ChangeMembers may be called, so one member at a time may lack data.
  void ExpectChangesOfMembers() { members_change_ = true; }

  // The operator is about to order a switch of sites. The replica group stays where that leads
  // until RestoreMembers. False: SWARM-99 forbids it.
  bool AllowSwitch();
  // The operator is about to let the other site take over.
  void NoteTakeover() { had_takeover_ = has_moved_ = true; }
  [[nodiscard]] bool had_takeover() const { return had_takeover_; }
  // Those of the member's site.
  [[nodiscard]] ControllerFleet& ControllersOf(int member) const {
    return cluster_.ControllersAt(shape_.SiteOf(member));
  }

  // Polls since `since` show that all members follow one master, lack nothing, and vote as at
  // first.
  bool IsSettled(Tick since) const;
  bool all_logs_intact() const;
  // False until all members have caught up for the first time.
  bool was_ever_intact() const { return was_ever_intact_; }
  bool members_change() const { return members_change_; }
  // The master of the highest term that a poll has shown.
  int master() const { return master_; }
  // After the end of Watch.
  void NoteMaster(int member) { master_ = member; }
  // The dLegerPeers of the configuration files.
  std::string FirstPeers() const;
  const GroupShape& shape() const { return shape_; }
  int size() const { return shape_.size; }
  int node(int member) const { return nodes_[member]; }
  sim::Machine& machine(int member) const { return cluster_.broker_machine(node(member)); }

 private:
  struct Member {
    // Set while it may lack acknowledged data. Polls that began before that time prove nothing.
    std::optional<Tick> lacks_data_since = Tick{};
    bool disk_is_new = false;
    bool may_diverge = true;  // Of a slave: its log may be no prefix of the master's.
    Tick polled_at;           // the begin of the last poll that it has answered
    wire::HaRuntimeInfo status;
    Tick copied_until;  // of a slave: it has all that was done before this time
    bool file_says_master = false;
    std::optional<KeptLog> kept_by_power_cut;  // its last one, with ASYNC_FLUSH
  };

  KeyValues KeysOfElected(int member);
  void Poll(Context& ctx, int member);
  void RestoreHomeAndVoters(Context& ctx, const ha::ReplicaState& note);
  void PolledElected(Context& ctx, int member);
  [[nodiscard]] bool WaitsForLostDisk(int member) const;
  void ForceElection(Context& ctx, int64_t broker_id);
  void PolledMasterOrSlave(Context& ctx, int member);
  bool ServesAsMaster(Context& ctx, int member);
  void MarkIntact(int member);
  void CheckOneLeaderPerTerm(const ha::ReplicaState& note);
  bool IsInStoredSets(int member) const;
  bool MarkLacking(int member, bool keeps_disk);
  bool MasterHasAllCommits() const;
  bool SurvivesPowerCutOfMaster() const;
  Tick LastPollUpTo(int64_t master_end) const;
  void MarkSlavesLacking();
  void BeginFailover(int source);
  bool HasFirstMembers(const ha::ReplicaState& note) const;
  void SetPeers(Context& ctx, const std::string& peers);
  std::string Peers(const std::set<int>& voters, const std::set<int>& learners) const;
  std::string name() const { return Cluster::BrokerName(cluster_.BrokerOf(node(0))); }

  Cluster& cluster_;
  Oracle& oracle_;
  const GroupShape shape_;
  const std::vector<int> nodes_;
  client::ClientInstance* client_ = nullptr;  // while Watch runs
  std::vector<Member> members_;
  int master_ = 0;
  bool polls_rarely_ = false;
  bool was_ever_intact_ = false;
  Backup backup_;
  std::map<int64_t, Tick> master_ends_;  // the last poll that showed each end of the master's log
  bool in_failover_ = false;

  // DLedger.
  int64_t master_term_ = 0;
  std::map<int64_t, int64_t> first_epoch_of_term_;
  bool members_change_ = false;
  bool restores_members_ = false;

  // Sites.
  bool has_moved_ = false;
  bool had_takeover_ = false;

  // Master and slave.
  int designated_ = 0;  // the member that the operator wants as the master
  bool keeps_old_files_ = false;
};

}  // namespace rmq::simtest
