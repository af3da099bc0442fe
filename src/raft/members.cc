#include "raft/members.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>

#include "base/assert.h"

namespace rmq::raft {
namespace {

std::string_view WordFor(const Seat& seat) {
  if (seat.goal == Goal::kGone) return "leaves";
  if (seat.goal == Goal::kLearner) return seat.votes ? "gives up its vote" : "learns";
  return seat.votes ? "votes" : "joins";
}

Members Settled(Members members) {
  for (Seat& seat : members.seats) seat.voted = seat.votes;
  return members;
}

// A step is taken only if the group can go on after it.
bool MayChangeVote(Members members, size_t seat, const Progress& progress) {
  members.seats[seat].votes = !members.seats[seat].votes;
  return members.IsMajority(progress.ready);
}

// DLEDGER-11: votes are given before any is taken, and the leader's is taken last.
std::optional<size_t> NextVoteToChange(const Members& members, const Progress& progress) {
  const bool one_joins = std::ranges::any_of(members.seats, &Seat::joins);
  std::optional<size_t> leaders;
  for (size_t i = 0; i < members.seats.size(); ++i) {
    const Seat& seat = members.seats[i];
    const bool due = one_joins ? seat.joins() && progress.ready.contains(seat.id)
                               : seat.votes && seat.goal != Goal::kVoter;
    if (!due || !MayChangeVote(members, i, progress)) continue;
    if (seat.id != progress.leader) return i;
    leaders = i;
  }
  return leaders;
}

size_t CountChangedVotes(const Members& before, const Members& after) {
  std::vector<std::string> changed;
  std::ranges::set_symmetric_difference(before.Voters(), after.Voters(),
                                        std::back_inserter(changed));
  return changed.size();
}

}  // namespace

Members Members::Found(std::vector<Seat> wanted) {
  std::ranges::sort(wanted);
  for (Seat& seat : wanted) seat.votes = seat.voted = seat.goal == Goal::kVoter;
  return {std::move(wanted)};
}

const Seat* Members::Find(std::string_view id) const {
  const auto found = std::ranges::find(seats, id, &Seat::id);
  return found == seats.end() ? nullptr : &*found;
}

bool Members::Votes(std::string_view id) const {
  const Seat* seat = Find(id);
  return seat != nullptr && seat->votes;
}

Ids Members::Voters() const {
  Ids ids;
  for (const Seat& seat : seats) {
    if (seat.votes) ids.insert(seat.id);
  }
  return ids;
}

bool Members::IsMajority(const Ids& ids) const {
  const auto voters = std::ranges::count_if(ids, [&](const std::string& id) { return Votes(id); });
  return static_cast<size_t>(voters) >= majority();
}

// Of two voters one may have been a majority with a member that joins, or that has voted until the
// last step, and may have forgotten that.
Ids Members::Unanimous() const {
  Ids ids = Voters();
  if (ids.size() != 2) return ids;
  for (const Seat& seat : seats) {
    if (seat.joins() || seat.voted) ids.insert(seat.id);
  }
  return ids;
}

bool Members::MeetsEachMajority(const Ids& ids) const {
  return std::ranges::all_of(std::array{&Seat::votes, &Seat::voted}, [&](bool Seat::* counts) {
    const auto all = std::ranges::count_if(seats, counts);
    const auto met = std::ranges::count_if(
        seats, [&](const Seat& seat) { return seat.*counts && ids.contains(seat.id); });
    return met + all / 2 + 1 > all;
  });
}

std::string Members::Describe() const {
  std::vector<std::string> parts;
  for (const Seat& seat : seats) parts.push_back(fmt::format("{} {}", seat.id, WordFor(seat)));
  return fmt::to_string(fmt::join(parts, ", "));
}

Members Members::Wish(const std::vector<Seat>& wanted) const {
  Members next = Settled(*this);
  for (Seat& seat : next.seats) seat.goal = Goal::kGone;
  for (const Seat& wish : wanted) {
    const auto known = std::ranges::find(next.seats, wish.id, &Seat::id);
    Seat& seat = known != next.seats.end() ? *known : next.seats.emplace_back(Seat{.id = wish.id});
    seat.address = wish.address;
    seat.goal = wish.goal;
  }
  std::ranges::sort(next.seats);
  RMQ_ASSERT(CountChangedVotes(*this, next) == 0);
  return next;
}

std::optional<Members> Members::Step(const Progress& progress) const {
  Members next = Settled(*this);
  // A member that is connected learns that it has no vote before it is sent away.
  std::erase_if(next.seats, [&](const Seat& seat) {
    return seat.goal == Goal::kGone && !seat.votes && !progress.behind.contains(seat.id);
  });
  const std::optional<size_t> due = NextVoteToChange(next, progress);
  if (due.has_value() && next.seats[*due].id != progress.leader) {
    next.seats[*due].votes = !next.seats[*due].votes;
    RMQ_ASSERT(next.IsMajority(progress.ready));  // The group can commit the step.
  }
  if (next == *this) return std::nullopt;
  // With one vote more or less, each majority before the step meets each majority after it.
  RMQ_ASSERT(CountChangedVotes(*this, next) <= 1);
  RMQ_ASSERT(next.Votes(progress.leader) == Votes(progress.leader));
  return next;
}

bool Members::WaitsForNewLeader(const Progress& progress) const {
  const std::optional<size_t> due = NextVoteToChange(*this, progress);
  return due.has_value() && seats[*due].id == progress.leader;
}

}  // namespace rmq::raft
