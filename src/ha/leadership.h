// Leadership is one term of a DLedger leader. It announces the leader to the members, starts
// serving once a majority has the leader's epoch, moves the configuration towards its target, and
// checks whether the leader must step down or transfer leadership.
//
// DLedger creates one for each election that it wins. Used on one executor. Rules:
// spec/ha/dledger.md.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>

#include "ha/membership.h"
#include "runtime/gate.h"

namespace rmq::ha {

// A member considers its leader alive for this long after hearing from it.
inline constexpr milliseconds kLeaderLease{1000};
inline constexpr milliseconds kPollInterval{20};

class Leadership {
 public:
  // `on_term` is called with the term in each reply to an announcement.
  Leadership(Node& node, const Membership& membership, std::function<void(int64_t term)> on_term)
      : node_(node), membership_(membership), on_term_(std::move(on_term)) {}

  // Leads until `stop` is cancelled or another member should lead. Always steps down and returns
  // the reason as an error. If `stop` is cancelled while the node still leads, it may transfer
  // leadership first. REQUIRES: the node has begun an epoch in this term.
  Result<void> Run(Context& ctx, runtime::Cancellation& stop);

  void OnFetch(const std::string& member, Tick now) { last_heard_[member] = now; }
  // kUnavailable: no majority has fetched recently (DLEDGER-7).
  Result<void> CheckQuorum(Tick now) const;
  // Whether a majority has the last epoch, and so the last configuration.
  bool established() const;

  // DLEDGER-18: each disk of some majority of ready voters has at least this headroom.
  int32_t majority_headroom() const { return majority_headroom_; }

  // Sets the target configuration, replacing a pending one. An empty value cancels the pending one.
  void SetTarget(std::optional<std::vector<raft::Peer>> target) {
    pending_target_ = std::move(target);
  }
  bool has_pending_target() const { return pending_target_.has_value(); }

 private:
  Result<void> LeaderLoop(Context& ctx);
  void StepDownFor(Error error);
  std::string ReasonToTransferLeadership(Tick now) const;
  void ReviewDisks(Tick now);
  bool HasPoorDisk(const std::string& id) const;
  bool TransfersAtStop(Tick now) const;
  std::string ChooseSuccessor(Tick now) const;
  Result<void> TransferLeadership(Context& ctx);
  Request MakeAnnouncement(const std::string& id) const;
  void AnnounceToNewMembers(Context& ctx);
  void Announce(Context& ctx, const std::string& id);
  Result<void> ConfigurationLoop(Context& ctx);
  Result<void> AwaitMajority(Context& ctx) const;
  Result<void> AppendConfiguration(Context& ctx, raft::Configuration configuration);
  raft::Progress Progress(Tick now) const;

  Node& node_;
  const Membership& membership_;
  const std::function<void(int64_t)> on_term_;
  Tick since_;
  int32_t majority_headroom_ = store::kLeastHeadroom;
  std::map<std::string, Tick> last_heard_;
  raft::Ids announced_;  // Each has an announcing fiber in `helpers_`.
  std::optional<std::vector<raft::Peer>> pending_target_;
  Result<void> failure_;   // why another fiber than LeaderLoop has stepped down
  std::string successor_;  // Set when a transfer begins.
  runtime::Gate helpers_;
};

}  // namespace rmq::ha
