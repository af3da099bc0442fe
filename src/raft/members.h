// Members is who belongs to a Raft group and who votes in it. It stands in the log, and counts for
// a member as soon as its log has it.
//
// An operator names a goal for each member. The leader gets there in steps that each give or take
// one vote, so that every majority before a step meets every majority after it:
//
//   new ──► copies the log ──► votes ──► votes no more ──► gone
//
// No I/O; nothing fails. Rules: spec/ha/dledger.md.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace rmq::raft {

enum class Goal : uint8_t { kVoter, kLearner, kGone };
constexpr auto JsonNames(Goal) {
  return std::to_array<std::string_view>({"VOTER", "LEARNER", "GONE"});
}

using Ids = std::set<std::string>;

struct Seat {
  std::string id;
  std::string address;
  Goal goal = Goal::kVoter;
  bool votes = false;
  bool voted = false;  // before the last step, which may not be confirmed

  bool joins() const { return goal == Goal::kVoter && !votes; }
  auto operator<=>(const Seat&) const = default;

  template <typename V>
  void Fields(V& v) {
    v.Field("address", address);
    v.Field("goal", goal);
    v.Field("id", id);
    v.Field("voted", voted);
    v.Field("votes", votes);
  }
};

// What a leader knows of the members.
struct Progress {
  std::string leader;
  Ids ready;   // they are whole, and near the end of its log; the leader among them
  Ids behind;  // they copy its log, and lack its last epoch
};

struct Members {
  std::vector<Seat> seats;  // by id

  // A new group, in which each has its goal. `wanted`, here and below: id, address and goal.
  static Members Found(std::vector<Seat> wanted);

  // Null: no member.
  const Seat* Find(std::string_view id) const;
  bool Votes(std::string_view id) const;
  Ids Voters() const;
  size_t majority() const { return Voters().size() / 2 + 1; }
  bool IsMajority(const Ids& ids) const;
  // Those who must all agree where too few voters are whole (DLEDGER-3).
  Ids Unanimous() const;
  // Whether `ids` has a member of each majority, before the last step and after it (DLEDGER-6).
  bool MeetsEachMajority(const Ids& ids) const;

  // "n0 votes, n1 joins, n2 learns, n3 leaves"
  std::string Describe() const;

  // The three below REQUIRE: a majority has these members, in an epoch of the leader's term.
  // The same votes with new goals. Members that `wanted` lacks are to go.
  Members Wish(const std::vector<Seat>& wanted) const;
  // Empty: the goals are reached, or wait for a member.
  std::optional<Members> Step(const Progress& progress) const;
  // The next vote to be taken away is the leader's own: another member has to do that.
  bool WaitsForNewLeader(const Progress& progress) const;

  auto operator<=>(const Members&) const = default;

  template <typename V>
  void Fields(V& v) {
    v.Field("seats", seats);
  }
};

}  // namespace rmq::raft
