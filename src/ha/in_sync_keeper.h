// InSyncKeeper keeps the in-sync set of a leader in controller mode. It removes members that have
// left or lag, adds those that have caught up, and makes the log commit as the InSyncTracker says.
//
// One lives for one term. Used on one executor. Rules: spec/ha/controller.md.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "ha/controllers.h"
#include "ha/home_keeper.h"
#include "ha/leadership.h"
#include "raft/in_sync_tracker.h"

namespace rmq::ha {

class InSyncKeeper final : private Controllers::Leader {
 public:
  // REQUIRES: the node has begun the first epoch of the mandate's term.
  InSyncKeeper(Node& node, Controllers& controllers, const raft::Mandate& mandate);

  // LeaderRules::Govern.
  Result<void> Run(Context& ctx, Leadership& leadership);

  [[nodiscard]] const raft::InSyncTracker& tracker() const { return tracker_; }
  HomeKeeper& home() { return home_; }
  [[nodiscard]] const HomeKeeper& home() const { return home_; }
  // Whether a commit needs a member that is gone or lags.
  [[nodiscard]] bool waits_for_member() const { return waits_for_member_; }
  [[nodiscard]] size_t least_members() const;

 private:
  struct Follower {
    // The leader's log had this end at this time. The mark moves on when the follower reaches it.
    CommitLogOffset mark;
    Tick marked_at;
    Tick caught_up_at;  // It has all that the leader had at this time.
    bool has_connected = false;
  };

  uint64_t Prepare(const std::string& id, raft::Heartbeat& heartbeat) override;
  void OnReply(uint64_t number, const raft::HeartbeatReply& reply) override;
  Result<void> Keep(Context& ctx, Leadership& leadership);
  void ReviewFollowers(Tick now);
  void ApplyTracker();
  [[nodiscard]] raft::Ids FindLaggards(const Leadership& leadership, Tick now) const;
  [[nodiscard]] raft::Ids ChooseMembers(const Leadership& leadership, const raft::Ids& laggards,
                                        Tick now) const;
  [[nodiscard]] std::string WhyMessagesAreRefused(const raft::Ids& laggards, Tick now) const;
  void ForgetRetired(Tick now);

  Node& node_;
  Controllers& controllers_;
  raft::InSyncTracker tracker_;
  HomeKeeper home_{node_, controllers_, tracker_};
  std::map<std::string, Follower> followers_;
  Tick changed_at_;  // of the last proposal
  bool serves_ = false;
  bool waits_for_member_ = false;
  runtime::Condition confirmed_;
};

// "1 at 10.0.0.1:10911, 2 at 10.0.0.2:10911"
std::string DescribeMembers(const Roster& roster, const raft::Ids& store_ids);

}  // namespace rmq::ha
