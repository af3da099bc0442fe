// Leadership is one term of a DLedger leader: it tells the members of itself, serves once a
// majority has its epoch, takes the members to their goals, and watches whether it may go on.
//
// DLedger makes one for each election that it wins. One executor. Rules: spec/ha/dledger.md.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>

#include "ha/roster.h"
#include "runtime/gate.h"

namespace rmq::ha {

// A member that has heard its leader this recently takes it to be alive.
inline constexpr milliseconds kLeaderLease{1000};
inline constexpr milliseconds kLookInterval{20};

class Leadership {
 public:
  // `on_term` is called with the term that a member answers with.
  Leadership(Node& node, const Roster& roster, std::function<void(int64_t term)> on_term)
      : node_(node), roster_(roster), on_term_(std::move(on_term)) {}

  // Leads until `stop`, or until another member should. Ends with the reason as an error; the node
  // has resigned then. REQUIRES: the node has begun an epoch in this term.
  Result<void> Run(Context& ctx, runtime::Cancellation& stop);

  void Heard(const std::string& member, Tick now) { heard_[member] = now; }
  // kUnavailable: no majority has fetched lately (DLEDGER-7).
  Result<void> CheckQuorum(Tick now) const;
  // A majority has the last epoch, and with it the last change of members.
  bool established() const;

  // The goals of the next change of members. They replace a wish that waits; empty: none.
  void Wish(std::optional<std::vector<raft::Seat>> wanted) { wish_ = std::move(wanted); }
  bool has_wish() const { return wish_.has_value(); }

 private:
  Result<void> Reign(Context& ctx);
  std::string ReasonToMakeWay(Tick now) const;
  void AnnounceToNewMembers(Context& ctx);
  void Announce(Context& ctx, const std::string& id);
  Result<void> Govern(Context& ctx);
  Result<void> AwaitMajority(Context& ctx) const;
  Result<void> Change(Context& ctx, raft::Members members);
  raft::Progress Progress(Tick now) const;

  Node& node_;
  const Roster& roster_;
  const std::function<void(int64_t)> on_term_;
  Tick since_;
  std::map<std::string, Tick> heard_;
  raft::Ids announced_;  // each has a fiber of `helpers_`
  std::optional<std::vector<raft::Seat>> wish_;
  Result<void> governed_;  // why the node has resigned in the middle of a change
  runtime::Gate helpers_;
};

}  // namespace rmq::ha
