#include "raft/election.h"

#include <gtest/gtest.h>

#include <set>
#include <tuple>
#include <vector>

namespace rmq::raft {
namespace {

const Promises kWholeInTerm3{.term = 3, .voted_for = "", .whole = true};
const Members kThree = Members::Found({{.id = "a"}, {.id = "b"}, {.id = "c"}});
constexpr LogEnd kEnd{.term = 3, .offset = 100};

// Carries the candidate's ballot to a voter and the vote back.
bool Ask(Election& candidate, Election& voter, const std::string& name, LogEnd own = kEnd) {
  const Ballot ballot = candidate.ballot().value();
  const Vote vote = voter.OnBallot(ballot, own, /*hears_leader=*/false);
  candidate.OnVote(name, ballot, vote);
  return vote.granted;
}

// DLEDGER-2.
TEST(Election, APreVoteAndAVoteOfAMajorityMakeALeader) {
  Election a("a", kWholeInTerm3);
  Election b("b", kWholeInTerm3);
  a.Campaign(kEnd, kThree);
  EXPECT_EQ(a.term(), 3);
  EXPECT_TRUE(Ask(a, b, "b"));
  EXPECT_EQ(std::pair(a.term(), b.term()), std::pair(int64_t{4}, int64_t{3}));
  EXPECT_FALSE(a.leads());
  EXPECT_TRUE(Ask(a, b, "b"));
  EXPECT_TRUE(a.leads());
  EXPECT_EQ(b.promises().voted_for, "a");
}

TEST(Election, AMemberAloneLeadsAtOnce) {
  Election a("a", {});
  a.Campaign({}, Members::Found({{.id = "a"}}));
  EXPECT_TRUE(a.leads());
}

// DLEDGER-1, M22: a high term, or a long log of an old term, wins nothing.
TEST(Election, AMemberInTheLastTermDoesNotCampaign) {
  Election a("a", {});
  a.OnTerm(INT64_MAX);
  a.Campaign({}, Members::Found({{.id = "a"}}));
  EXPECT_FALSE(a.leads());
  EXPECT_EQ(a.term(), INT64_MAX);
}

TEST(Election, ALogThatIsBehindGetsNoVote) {
  Election voter("b", kWholeInTerm3);
  EXPECT_FALSE(voter.OnBallot({"a", 9, {.term = 3, .offset = 99}, false}, kEnd, false).granted);
  EXPECT_FALSE(voter.OnBallot({"a", 10, {.term = 2, .offset = 999}, false}, kEnd, false).granted);
  EXPECT_TRUE(voter.OnBallot({"a", 11, {.term = 4, .offset = 50}, false}, kEnd, false).granted);
}

TEST(Election, AMemberVotesOnceInATerm) {
  Election voter("b", kWholeInTerm3);
  EXPECT_TRUE(voter.OnBallot({"a", 4, kEnd, false}, kEnd, false).granted);
  Election restarted("b", voter.promises());
  EXPECT_FALSE(restarted.OnBallot({"c", 4, kEnd, false}, kEnd, false).granted);
}

TEST(Election, AMemberThatHearsItsLeaderRefusesAPreVote) {
  Election voter("b", kWholeInTerm3);
  EXPECT_FALSE(voter.OnBallot({"c", 4, kEnd, true}, kEnd, /*hears_leader=*/true).granted);
  EXPECT_EQ(voter.promises(), kWholeInTerm3);
}

// DLEDGER-3.
TEST(Election, AMemberWithANewDiskCountsOnlyIfAllAgree) {
  Election a("a", kWholeInTerm3);
  Election emptied("b", {});
  Election c("c", {});
  a.Campaign(kEnd, kThree);
  EXPECT_TRUE(Ask(a, emptied, "b", {}));
  EXPECT_TRUE(a.ballot()->pre);
  EXPECT_TRUE(Ask(a, c, "c", {}));
  EXPECT_FALSE(a.ballot()->pre);
}

// All that three members can do in a few steps. A message may come late, twice or never.
struct World {
  std::vector<Election> members;
  std::set<Ballot> ballots;
  std::set<std::tuple<size_t, Ballot, Vote>> votes;
  std::set<std::pair<int64_t, size_t>> leaders;  // there have been, by term
  auto operator<=>(const World&) const = default;
};

const std::vector<std::string> kNames = {"a", "b", "c"};
// The first two have an entry that is confirmed.
const std::vector<LogEnd> kLogs = {{1, 1, 10}, {1, 1, 10}, {1, 1, 5}};

std::vector<World> Successors(const World& world) {
  std::vector<World> next;
  const auto step = [&](size_t i, auto action) {
    World& after = next.emplace_back(world);
    Election& member = after.members[i];
    action(member, after);
    if (member.ballot().has_value()) after.ballots.insert(*member.ballot());
    if (member.leads()) after.leaders.emplace(member.term(), i);
  };
  for (size_t i = 0; i < kNames.size(); ++i) {
    step(i, [&](Election& member, World&) { member.Campaign(kLogs[i], kThree); });
    step(i, [&](Election& member, World&) { member = Election(kNames[i], member.promises()); });
    for (const Ballot& ballot : world.ballots) {
      if (ballot.candidate == kNames[i]) continue;
      step(i, [&](Election& member, World& after) {
        const Vote vote = member.OnBallot(ballot, kLogs[i], false);
        if (vote.granted) after.votes.emplace(i, ballot, vote);
      });
    }
    for (const auto& [voter, ballot, vote] : world.votes) {
      if (ballot.candidate != kNames[i]) continue;
      step(i, [&](Election& member, World&) { member.OnVote(kNames[voter], ballot, vote); });
    }
  }
  return next;
}

TEST(Election, NoOrderOfTenStepsGivesATermTwoLeadersOrOneThatLacksAnEntry) {
  World first;
  for (const std::string& name : kNames) {
    first.members.emplace_back(name, Promises{.term = 1, .voted_for = "", .whole = true});
  }
  std::set<World> seen = {first};
  std::vector<const World*> front = {&*seen.begin()};
  size_t most_leaders = 0;
  for (int depth = 0; depth < 10; ++depth) {
    std::vector<const World*> deeper;
    for (const World* world : front) {
      for (World& after : Successors(*world)) {
        std::set<int64_t> terms;
        for (const auto& [term, leader] : after.leaders) {
          ASSERT_TRUE(terms.insert(term).second) << "two leaders in term " << term;
          ASSERT_NE(leader, 2U);
        }
        most_leaders = std::max(most_leaders, after.leaders.size());
        const auto [at, is_new] = seen.insert(std::move(after));
        if (is_new) deeper.push_back(&*at);
      }
    }
    front = std::move(deeper);
  }
  EXPECT_EQ(most_leaders, 2U);
}

}  // namespace
}  // namespace rmq::raft
