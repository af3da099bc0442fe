// Leadership is one term of an elected leader. It announces the leader to the members, runs the
// mode's changes of the write quorum, and checks whether the leader must step down or transfer
// leadership.
//
// ElectedMode creates one for each election that it wins. Used on one executor. Rules:
// spec/ha/dledger.md.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "ha/election_state.h"
#include "runtime/gate.h"

namespace rmq::ha {

// A member considers its leader alive for this long after hearing from it.
inline constexpr milliseconds kLeaderLease{1000};
// DLEDGER-4: a follower gives up on a leader that has been silent for this long.
inline constexpr milliseconds kLeaderTimeout{1500};
inline constexpr milliseconds kPollInterval{20};

// What differs between the leaders of DLedger and of controller mode.
class LeaderRules {
 public:
  virtual ~LeaderRules() = default;
  // Id and address of the other members. An address is empty if it must not be called.
  virtual std::vector<raft::Peer> Followers() const = 0;
  virtual std::string OwnAddress() const = 0;
  // What a commit needs now.
  virtual raft::WriteQuorum Quorum() const = 0;
  // Whether the group could go on with `members` alone.
  virtual bool CanCommitWith(const raft::Ids& members) const = 0;
  // Fails if the leader must step down.
  virtual Result<void> CheckQuorum(Tick now) const = 0;
  // Whether commits wait for a member, and another leader would wait, too.
  virtual bool WaitsForMember() const = 0;
  virtual bool MaySucceed(const std::string& member) const = 0;
  // The member that an operator wants as the leader now. Empty: none.
  virtual std::string PreferredLeader(nanoseconds led_for) const = 0;
  // The reason for a transfer to that member. It names the operator's setting or command.
  [[nodiscard]] virtual std::string ReasonToPrefer() const = 0;
  // Whether the leader is to hand over to another site as soon as it has a successor there.
  [[nodiscard]] virtual bool IsLeavingSite() const { return false; }
  // Empty unless the mode needs another leader.
  virtual std::string ReasonToTransfer(const raft::Progress& progress) const = 0;
  // Calls Leadership::Serve, and changes the write quorum. Always returns an error.
  virtual Result<void> Govern(Context& ctx) = 0;
};

class Leadership {
 public:
  Leadership(Node& node, ElectionState& election, LeaderRules& rules)
      : node_(node), election_(election), rules_(rules) {}

  // Leads until the role's scope is cancelled or another member should lead. Always steps down and
  // returns the reason as an error. If the scope is cancelled while the node still leads, it may
  // transfer leadership first. REQUIRES: the node has begun an epoch in this term.
  Result<void> Run(Context& ctx);

  // Takes puts and clients from now on. REQUIRES: a write quorum has the last epoch.
  void Serve();
  // Begins an epoch within the term, whose write quorum is then LeaderRules::Quorum (DLEDGER-13).
  // After a failure the node must step down before anything suspends.
  Result<void> BeginEpoch(Context& ctx, EpochChange change);

  void OnFetch(const std::string& member, Tick now) { last_heard_[member] = now; }
  // These two include the leader. A member counts as heard when the leader first calls it.
  raft::Ids HeardWithin(nanoseconds time, Tick now) const;
  raft::Ids InLastEpoch() const;  // empty while an epoch begins
  raft::Progress Progress(Tick now) const;
  // Whether the last announcement to `member` has failed.
  bool IsUnreachable(const std::string& member) const { return unreachable_.contains(member); }
  // Whether this ready follower would soon hand the leadership on.
  bool HasPoorDisk(const std::string& id) const;
  bool is_transferring() const { return !successor_.empty(); }
  // DLEDGER-18: each disk of some group of ready members that can commit has this headroom or more.
  // It follows each change of a member's headroom at once, since a small disk fills fast.
  int32_t MajorityHeadroom(Tick now);

 private:
  Result<void> LeaderLoop(Context& ctx);
  void StepDownFor(Error error);
  std::string ReasonToTransferLeadership(Tick now) const;
  void ReviewDisks(Tick now);
  int32_t HeadroomOfMajority(const raft::Ids& members) const;
  int64_t SumOfHeadrooms() const;
  void ReviewRegistrations(Tick now);
  bool TransfersAtStop(Tick now) const;
  bool IsFitToSucceed(const std::string& id, const raft::Ids& ready) const;
  std::optional<raft::Peer> ChooseSuccessor(Tick now) const;
  Result<void> TransferLeadership(Context& ctx);
  Request MakeAnnouncement(const std::string& id) const;
  void AnnounceToNewMembers(Context& ctx);
  void Announce(Context& ctx, const std::string& id);

  Node& node_;
  ElectionState& election_;
  LeaderRules& rules_;
  Tick since_;
  int32_t majority_headroom_ = store::kLeastHeadroom;
  int64_t reviewed_sum_ = 0;     // SumOfHeadrooms at the last review
  Tick hands_over_at_ = kNever;  // because of its disk
  // Since then a follower has been registered at a NameServer, and this leader has not.
  std::optional<Tick> unregistered_since_;
  std::map<std::string, Tick> last_heard_;
  raft::Ids announced_;  // Each has an announcing fiber in `helpers_`.
  raft::Ids unreachable_;
  Result<void> failure_;   // why another fiber than LeaderLoop has stepped down
  std::string successor_;  // Set when a transfer begins.
  runtime::Gate helpers_;
};

}  // namespace rmq::ha
