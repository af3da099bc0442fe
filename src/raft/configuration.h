// Configuration lists the members of a Raft group and says which of them vote. It is stored in the
// log. It takes effect on a member as soon as that member's log has it.
//
// An operator sets a target role for each member. The leader reaches the target in steps that each
// add or remove one voter, so that every majority before a step intersects every majority after it:
//
//   new ──► copies the log ──► voter ──► non-voter ──► removed
//
// No I/O; nothing fails. Rules: spec/ha/dledger.md.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "raft/write_quorum.h"

namespace rmq::raft {

enum class TargetRole : uint8_t { kVoter, kLearner, kRemoved };
constexpr auto JsonNames(TargetRole) {
  return std::to_array<std::string_view>({"VOTER", "LEARNER", "GONE"});
}

struct Peer {
  std::string id;
  std::string address;
  TargetRole target_role = TargetRole::kVoter;
  bool is_voter = false;
  bool was_voter = false;  // before the last step, which may not be committed yet

  bool is_joining() const { return target_role == TargetRole::kVoter && !is_voter; }
  auto operator<=>(const Peer&) const = default;

  template <typename V>
  void Fields(V& v) {
    v.Field("address", address);
    v.Field("goal", target_role);
    v.Field("id", id);
    v.Field("voted", was_voter);
    v.Field("votes", is_voter);
  }
};

// What the leader knows about the replication progress of the members.
struct Progress {
  std::string leader;
  Ids ready;   // Members with an intact log and a small lag, including the leader.
  Ids behind;  // Members that are fetching but don't have the leader's last epoch yet.
};

struct Configuration {
  std::vector<Peer> peers;  // sorted by id

  // The configuration of a new group: each peer has its target role from the start. Only id,
  // address and target role are read from `target`, here and in WithTarget.
  static Configuration Initial(std::vector<Peer> target);

  // Returns null if `id` is not a member.
  const Peer* Find(std::string_view id) const;
  bool IsVoter(std::string_view id) const;
  Ids Voters() const;
  size_t majority() const { return Voters().size() / 2 + 1; }
  bool IsMajority(const Ids& ids) const;
  // The members that must all grant their vote if the voters with an intact log are no majority
  // (DLEDGER-3).
  Ids RequiredForUnanimity() const;
  // Whether `ids` shares a member with every majority, both before and after the last step
  // (DLEDGER-6).
  bool IntersectsEveryMajority(const Ids& ids) const;

  // "n0 votes, n1 joins, n2 learns, n3 leaves"
  std::string Describe() const;

  // SITE-12: the first configuration of a new generation. Only `voters` vote in it, the other
  // members of their `site` join them, and all others are learners.
  [[nodiscard]] Configuration AfterTakeover(const Ids& site, const Ids& voters) const;

  // The next three functions REQUIRE that a majority has this configuration, in an epoch of the
  // leader's term.
  //
  // Returns the same voters with new target roles. Members missing from `target` are to be removed.
  Configuration WithTarget(const std::vector<Peer>& target) const;
  // Returns the next configuration on the way to the target. Empty if the target is reached, or if
  // the next step has to wait for a member.
  std::optional<Configuration> NextStep(const Progress& progress) const;
  // Whether the next step would remove the leader's own vote. Another leader must take that step.
  bool NeedsLeadershipTransfer(const Progress& progress) const;

  auto operator<=>(const Configuration&) const = default;

  template <typename V>
  void Fields(V& v) {
    v.Field("seats", peers);
  }
};

}  // namespace rmq::raft
