// ControllerMode elects a leader with the help of witnesses, so that two copies are enough. A
// commit needs the whole in-sync set. Rules: spec/ha/controller.md.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "ha/commit_rule.h"
#include "ha/controllers.h"
#include "ha/elected_mode.h"
#include "ha/in_sync_keeper.h"
#include "raft/witness_campaign.h"

namespace rmq::ha {

// Gives a node its store id at its first start in controller mode, and takes its identity from its
// state. Call it after Node::Load and before the ElectionState is made.
void JoinControllerMode(Node& node);

class ControllerMode final : public ElectedMode {
 public:
  ControllerMode(Node& node, ElectionState& election);

  void RunBeside(Context& ctx) override { controllers_.Run(ctx); }
  Result<void> AcceptLeader(Context& ctx, const Reply& described) override;
  Result<void> BeginFirstEpoch(Context& ctx) override;
  void Introduce(RosterEntry& own) const override;
  Roster ExpectedReplicas() const override;
  bool IsLearner(const RosterEntry& member) const override;
  std::string ObstacleToSwitch(const std::string& site) const override;
  void BeginSwitch(const std::string& site) override;
  bool IsSwitching() const override { return keeper().home().has_order(); }
  std::optional<std::string> HandicapOf(const RosterEntry& member) const override;
  std::string_view AdviceForMissingReplica() const override {
    return "Start it, or remove it with mqadmin cleanBrokerMetadata";
  }
  void AddFacts(Facts& facts) const override;
  void AddToStatus(wire::HaRuntimeInfo& info) const override;

 private:
  using Judgement = raft::WitnessCampaign::Judgement;

  std::string_view WhoHasLost() const override { return "the group"; }
  std::string_view HowToMoveLeader() const override { return "run mqadmin electMaster"; }
  bool HasSameMode(const RosterEntry& member) const override { return !member.store_id.empty(); }
  Eagerness eagerness() const override;
  Result<void> Campaign(Context& ctx, bool is_transfer) override;
  Result<void> TakeOver(Context& ctx, int64_t term, const raft::Ids& members) override;
  bool FindLeaderAtOtherSite(Context& ctx);
  Result<void> RunCampaign(Context& ctx, const raft::WitnessCampaign::Candidate& candidate,
                           bool is_transfer);
  [[nodiscard]] bool IsAskedForVote(const std::string& member,
                                    const raft::WitnessCampaign::Candidate& candidate) const;
  raft::WitnessCampaign::Candidate MakeCandidate(Tick now) const;
  Judgement RunRound(Context& ctx, raft::WitnessCampaign& campaign, bool is_transfer);
  void ReportWhatWentBack(const Judgement& judgement);
  std::string WhyNoLeader(const Judgement& judgement, const raft::Supporters& supporters) const;
  Result<raft::LogEnd> LogForVote(const Request& /*request*/) const override {
    return election().OwnLogEnd();
  }
  std::string ConfiguredAddressOf(const std::string& /*leader*/) const override { return {}; }

  int64_t ChooseBrokerId(const RosterEntry& member);
  void TakeBrokerId(int64_t broker_id);
  bool MaySeeEpochs(const std::string& member) const override;
  Result<void> AdmitFollower(const Request& request, Reply& reply) override;
  std::vector<raft::Peer> Followers() const override;
  std::string OwnAddress() const override { return node().identity.ha_address; }
  raft::WriteQuorum Quorum() const override;
  bool CanCommitWith(const raft::Ids& members) const override;
  // A leader that is cut off commits nothing, and steps down when it learns of a later term.
  Result<void> CheckQuorum(Tick /*now*/) const override { return {}; }
  bool WaitsForMember() const override { return keeper().waits_for_member(); }
  bool MaySucceed(const std::string& member) const override;
  std::string PreferredLeader(nanoseconds led_for) const override;
  std::string ReasonToPrefer() const override { return "it transfers leadership for electMaster"; }
  bool IsLeavingSite() const override { return keeper().home().is_leaving(); }
  std::string ReasonToTransfer(const raft::Progress& /*progress*/) const override { return {}; }
  Result<void> Govern(Context& ctx) override;
  const InSyncKeeper& keeper() const;

  InSyncSetRule commit_rule_;
  Controllers controllers_;
  raft::Mandate mandate_;                        // of the last campaign that this member has won
  std::optional<InSyncKeeper> keeper_;           // of that term
  std::map<std::string, int64_t> assigned_ids_;  // in that term, by store id
  // Of the last round: whether a controller hears a leader, and whether a member has refused.
  bool leader_is_heard_ = false;
  bool is_refused_by_member_ = false;
  bool needs_all_copies_ = false;  // The last campaign has failed for want of one.
  // Since then only an unclean election could have made this member the leader.
  std::optional<Tick> best_unclean_since_;
  // Since then this member could have won, and has left that to a member with a better log.
  std::optional<Tick> refused_since_;
};

}  // namespace rmq::ha
