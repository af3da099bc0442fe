// DLedgerMode is Raft. The Raft log is the CommitLog itself. Epochs record the terms of its
// entries. An empty epoch takes the place of a new leader's no-op entry or of a configuration
// entry. Rules: spec/ha/dledger.md.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "ha/commit_rule.h"
#include "ha/elected_mode.h"
#include "ha/membership.h"

namespace rmq::ha {

class DLedgerMode final : public ElectedMode {
 public:
  // `static_peers` is the parsed dLegerPeers, which includes this node.
  DLedgerMode(Node& node, ElectionState& election, std::vector<raft::Peer> static_peers);

  std::string LeaderName() const override { return "the leader " + election()->leader(); }
  int64_t EndToCompare(const History& own) const override;
  void Introduce(RosterEntry& own) const override { own.id = node().identity.member; }
  Result<void> AcceptLeader(Context& ctx, const Reply& described) override;
  Result<void> BeginFirstEpoch(Context& ctx) override;
  Roster ExpectedReplicas() const override;
  bool IsLearner(const RosterEntry& member) const override {
    return !membership_.configuration().IsVoter(member.id);
  }
  std::string_view AdviceForMissingReplica() const override {
    return "Start it, or remove it from dLegerPeers at the leader";
  }
  bool BelongsToHome(const RosterEntry& member) const override;
  void BeginSwitch(const std::string& site) override;
  bool IsSwitching() const override;
  void AddFacts(Facts& facts) const override;
  void AddHistoryFacts(Facts& facts) const override;
  void AddToStatus(wire::HaRuntimeInfo& info) const override;

  // Sets the target configuration, and returns when a majority has it (DLEDGER-10).
  // kInvalidArgument: this member is not the leader, and `target` differs from the current target.
  // kUnavailable: the outcome is unknown; the change may still take effect.
  Result<void> ChangeConfiguration(Context& ctx, const std::vector<raft::Peer>& target);

  Membership& membership() { return membership_; }

 private:
  std::string_view WhoHasLost() const override { return "a majority"; }
  std::string_view HowToMoveLeader() const override {
    return "set preferredLeaderId at each member";
  }
  bool HasSameMode(const RosterEntry& member) const override { return member.store_id.empty(); }
  Eagerness eagerness() const override;
  Result<void> Campaign(Context& ctx, bool is_transfer) override;
  Result<void> TakeOver(Context& ctx, int64_t term, const raft::Ids& members) override;
  Result<void> RunRounds(Context& ctx, const raft::Configuration& configuration, bool is_transfer);
  void RequestVotes(Context& ctx, const raft::Configuration& configuration,
                    const raft::VoteRequest& vote_request, bool is_transfer);
  Result<void> CheckIsStillOnlyVoter(Context& ctx, const raft::Configuration& configuration);
  std::string WhyNoLeader() const;
  Result<raft::LogEnd> LogForVote(const Request& request) const override;

  std::string ConfiguredAddressOf(const std::string& leader) const override;
  Result<void> LearnTerm(Context& ctx, const raft::Configuration& configuration);

  bool MaySeeEpochs(const std::string& member) const override;
  Result<void> AdmitFollower(const Request& request, Reply& reply) override;
  std::vector<raft::Peer> Followers() const override { return membership_.Others(); }
  std::string OwnAddress() const override;
  raft::WriteQuorum Quorum() const override;
  bool CanCommitWith(const raft::Ids& members) const override;
  Result<void> CheckQuorum(Tick now) const override;
  bool WaitsForMember() const override { return false; }
  bool MaySucceed(const std::string& member) const override;
  std::string PreferredLeader(nanoseconds led_for) const override;
  std::string ReasonToPrefer() const override {
    return "it transfers leadership to preferredLeaderId";
  }
  std::string ReasonToTransfer(const raft::Progress& progress) const override;
  Result<void> Govern(Context& ctx) override;
  bool IsEstablished() const;

  QuorumRule commit_rule_;
  Membership membership_;
  std::map<std::string, raft::VoteResponse> votes_;  // of the last round, by voter
  std::map<std::string, std::string> refusals_;      // of the last round, by voter
  std::optional<std::vector<raft::Peer>> pending_target_;
  raft::Configuration founded_;  // by this member's last takeover
};

}  // namespace rmq::ha
