#include "raft/generation.h"

#include <gtest/gtest.h>

#include "raft/election.h"

namespace rmq::raft {
namespace {

// SITE-10.
TEST(Generation, EachMemberBeginsAnotherOne) {
  const Ids members = {"a", "b", "c"};
  EXPECT_EQ(TermOfTakeover(7, "b", members), 1'000'000'008);
  EXPECT_EQ(TermOfTakeover(7, "c", members), 2'000'000'008);
  EXPECT_EQ(TermOfTakeover(7, "a", members), 3'000'000'008);
  EXPECT_EQ(TermOfTakeover(1'000'000'009, "b", members), 4'000'000'010);
}

// SITE-11.
TEST(Generation, ItsLastTermIsNotFollowedByACampaign) {
  EXPECT_TRUE(MayCampaign(999'999'998, {.term = 5}));
  EXPECT_FALSE(MayCampaign(999'999'999, {.term = 5}));
}

// SITE-11.
TEST(Generation, AMemberThatHasHeardOfALaterOneDoesNotCampaign) {
  const Configuration alone = Configuration::Initial({{.id = "a"}});
  Election a("a", {.term = 5, .integrity = {}});
  a.OnTerm(1'000'000'006);
  a.Campaign({.term = 5}, alone);
  EXPECT_FALSE(a.leads());
  a.Campaign({.term = 1'000'000'006}, alone);
  EXPECT_TRUE(a.leads());
}

// SITE-12.
TEST(Generation, ItsFounderNeedsEachNewVoterAndRecordsALoss) {
  Election c("c", {.term = 5, .integrity = {}});
  c.TakeOver({.term = 5}, Configuration::Initial({{.id = "c"}, {.id = "d"}, {.id = "e"}}),
             1'000'000'006);
  for (const int64_t term : {int64_t{5}, int64_t{1'000'000'006}}) {
    const VoteRequest request = c.vote_request().value_or(VoteRequest());
    c.OnVoteResponse("d", request, {.term = term, .granted = true, .log_intact = true});
    EXPECT_EQ(c.vote_request(), request);
    c.OnVoteResponse("e", request, {.term = term, .granted = true, .log_intact = true});
  }
  EXPECT_TRUE(c.leads());
  EXPECT_EQ(c.term(), 1'000'000'006);
  EXPECT_TRUE(c.integrity().is_suspect());
}

// SITE-12.
TEST(Generation, TheOldVotersBecomeLearnersAndAbsentMembersOfTheSiteJoin) {
  const Configuration before =
      Configuration::Initial({{.id = "a"},
                              {.id = "b", .target_role = TargetRole::kLearner},
                              {.id = "c", .target_role = TargetRole::kLearner}});
  const Configuration after = before.AfterTakeover(/*site=*/{"b", "c"}, /*voters=*/{"b"});
  EXPECT_EQ(after.Describe(), "a learns, b votes, c joins");
  EXPECT_TRUE(after.IntersectsEveryMajority({"b"}));
}

}  // namespace
}  // namespace rmq::raft
