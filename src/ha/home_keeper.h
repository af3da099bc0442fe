// HomeKeeper decides when a leader in controller mode changes the Home in its epochs. The
// InSyncKeeper begins those epochs.
//
// Each site has controllers of its own, so a switch leaves the controllers that have elected this
// leader. The leader therefore first gives up its in-sync sets, in an epoch that all members of
// those sets must have. The next leader then needs the votes of all members, at whichever site.
//
//   Order ──► the site is ready: an epoch that gives up the sets ──► transfer of leadership
//                                          └─► no successor in time: an epoch that takes it back
//
// One lives for one term. Nothing suspends or fails. Rules: SITE-21 to SITE-23.
#pragma once

#include <optional>
#include <string>

#include "ha/controllers.h"
#include "ha/leadership.h"
#include "raft/in_sync_tracker.h"

namespace rmq::ha {

// The Home of the last epoch.
Home LastHome(const Node& node);

class HomeKeeper {
 public:
  // All outlive it.
  HomeKeeper(const Node& node, const Controllers& controllers, const raft::InSyncTracker& tracker)
      : node_(node), controllers_(controllers), tracker_(tracker) {}

  // The order lapses after some seconds, so that a switch does not surprise its operator later.
  void Order(std::string site);
  [[nodiscard]] bool has_order() const;
  // Whether the last epoch has given up the sets of this term.
  [[nodiscard]] bool is_leaving() const { return LastHome(node_).first_term > node_.state.term; }

  // The Home of an epoch that is due now. Empty: none is.
  [[nodiscard]] std::optional<Home> NextHome(const Leadership& leadership) const;
  // Call it before such an epoch begins.
  void OnChange();
  // REQUIRES: is_leaving().
  [[nodiscard]] bool MaySucceed(const Leadership& leadership, const std::string& member) const;

 private:
  [[nodiscard]] bool IsAtOrderedSite(const std::string& member) const;
  [[nodiscard]] bool IsSiteReady(const Leadership& leadership) const;
  [[nodiscard]] bool DoKeysAgree() const;

  const Node& node_;
  const Controllers& controllers_;
  const raft::InSyncTracker& tracker_;
  std::string ordered_site_;
  Tick order_lapses_at_;
  Home before_;  // the last change
  Tick changed_at_;
};

}  // namespace rmq::ha
