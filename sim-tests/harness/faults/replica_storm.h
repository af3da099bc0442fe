// ReplicaStorm is the faults that a ReplicaGroup meets in the swarm, and the operator who watches
// it. It keeps within what the group promises to survive: a member loses data only while enough
// others are whole (SWARM-30).
//
// Called from fibers of the test process.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>

#include "harness/cluster/replica_group.h"
#include "harness/faults/added_faults.h"

namespace rmq::simtest {

class ReplicaStorm {
 public:
  ReplicaStorm(Cluster& name_servers, ReplicaGroup& group, Oracle& oracle,
               client::ClientInstance& client);

  // Looks at the members until `ctx` ends: who has recovered, and that a term has one leader.
  void Watch(Context& ctx);
  // Draws faults and carries them out. All are over when it returns.
  void Run(Context& ctx, nanoseconds length);
  // Starts the members that do not run.
  void StartMissing();
  // Each member follows the one master, votes, and has all that it has lost.
  bool settled() const { return lacking_.empty() && attached_ == group_.size() && all_vote_; }
  // Nothing scrubs a log: a rotten byte that no reader has met gets its value back.
  void UndoRot();

  const std::map<std::string, int>& counts() const { return counts_; }
  // Topics and groups of these names were made, as the master has said.
  const std::set<std::string>& made() const { return made_; }
  // The topic whose deletion has failed, or was not answered; else empty.
  const std::string& half_deleted() const { return half_deleted_; }

 private:
  enum class Kind : uint8_t;
  struct Fault {
    Kind kind;
    bool at_master = false;
    int member = 0;
    int other = 0;
    uint64_t choice = 0;  // of members, or of a byte
    nanoseconds at{};
    nanoseconds lasts{};
  };

  void Look(Context& ctx, int member);
  void CheckOneLeaderATerm(int member);
  void CarryOut(Context& ctx, Fault fault);
  void CarryOutAdded(Context& ctx, const AddedFault& fault);
  bool Begin(Context& ctx, const Fault& fault);
  void End(const Fault& fault);
  bool WishMembers(Context& ctx, const Fault& fault);
  void RestoreMembers(Context& ctx, int leader);
  bool MakeTopicAndGroup(Context& ctx);
  bool Hound(Context& ctx, const Fault& fault);
  bool Ambush(Context& ctx, const Fault& fault);
  bool Rot(Context& ctx, const Fault& fault);
  bool LoseData(int member);
  void Start(int member);
  sim::Simulation::Machines AllBut(int member, int other = -1);
  bool dledger() const { return group_.options().mode == GroupMode::kDLedger; }

  Cluster& name_servers_;
  sim::Simulation& sim_;
  ReplicaGroup& group_;
  Oracle& oracle_;
  client::ClientInstance& client_;
  std::map<int, Tick> lacking_;  // members that may lack what they had acknowledged, and since when
  std::set<int> emptied_;        // whose next start finds no data
  std::map<int64_t, int64_t> epoch_of_term_;
  int master_ = 0;    // as last seen
  int attached_ = 0;  // that master and its replicas
  bool changes_members_ = false;
  bool storms_ = false;
  bool all_vote_ = true;
  struct RottenByte {
    int member = 0;
    size_t at = 0;
    char was = 0;
  };
  std::optional<RottenByte> rotten_;
  std::set<std::string> made_;
  int make_count_ = 0;
  bool deleted_ = false;
  std::string half_deleted_;
  std::map<std::string, int> counts_;
};

}  // namespace rmq::simtest
