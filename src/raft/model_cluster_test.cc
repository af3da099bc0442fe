#include "raft/model_cluster.h"

#include <gtest/gtest.h>

namespace rmq::raft {
namespace {

using Mode = ModelCluster::Mode;
using Restores = ModelCluster::Restores;

constexpr int kSteps = 1500;
constexpr uint64_t kHistories = 2000;

// What has happened in all histories together.
struct Totals : ModelJudge::Counts {
  int64_t alarms = 0;
};

// Fails the test at the first violation.
Totals RunHistories(const ModelCluster::Shape& shape) {
  Totals total;
  for (uint64_t seed = 1; seed <= kHistories; ++seed) {
    ModelCluster cluster(shape, seed);
    const ModelJudge& judge = cluster.judge();
    for (int step = 0; step < kSteps && judge.violation().empty(); ++step) cluster.Step();
    total.commits += judge.counts().commits;
    total.elections += judge.counts().elections;
    total.recorded_losses += judge.counts().recorded_losses;
    total.saved_messages += judge.counts().saved_messages;
    total.moves += judge.counts().moves;
    total.alarms += cluster.alarm_count();
    if (judge.violation().empty()) continue;
    ADD_FAILURE() << judge.violation() << " in history " << seed;
    break;
  }
  EXPECT_GT(total.elections, kHistories);
  EXPECT_GT(total.commits, 2 * kHistories);
  return total;
}

// ROLE-2, ROLE-3, CONTROLLER-6.
TEST(ModelCluster, AControllerPairLosesNoCommitWhileOneMemberLacksData) {
  RunHistories({.mode = Mode::kController, .members = 2, .witnesses = 3});
}

TEST(ModelCluster, APairWithOneWitnessLosesNoCommitWhileOneMemberLacksData) {
  RunHistories({.mode = Mode::kController, .members = 2, .witnesses = 1});
}

TEST(ModelCluster, AControllerGroupOfThreeLosesNoCommitWhileOneMemberLacksData) {
  RunHistories({.mode = Mode::kController, .members = 3, .witnesses = 3});
}

TEST(ModelCluster, AControllerPairRecordsEachLoss) {
  EXPECT_GT(RunHistories({.mode = Mode::kController, .members = 2, .lacking = 2}).recorded_losses,
            0);
}

TEST(ModelCluster, ADLedgerGroupLosesNoCommitWhileOneMemberLacksData) {
  RunHistories({.mode = Mode::kDLedger, .members = 3});
}

TEST(ModelCluster, ADLedgerGroupRecordsEachLoss) {
  EXPECT_GT(RunHistories({.mode = Mode::kDLedger, .members = 3, .lacking = 2}).recorded_losses, 0);
}

TEST(ModelCluster, ASyncMasterAndItsSlaveLoseNoCommitWhileOneLacksData) {
  RunHistories({.mode = Mode::kMasterSlave, .members = 2, .copies = 2});
}

TEST(ModelCluster, ASyncMasterThatWaitsForOneOfTwoSlavesLosesNoCommit) {
  RunHistories({.mode = Mode::kMasterSlave, .members = 3, .copies = 2});
}

TEST(ModelCluster, ASyncMasterRecordsEachLoss) {
  const Totals total = RunHistories({.mode = Mode::kMasterSlave, .members = 3, .lacking = 2});
  EXPECT_GT(total.recorded_losses, 0);
}

// CONTROLLER-13.
TEST(ModelCluster, AForcedControllerElectionRecordsEachLoss) {
  const Totals total = RunHistories({.mode = Mode::kController, .members = 3, .forces = true});
  EXPECT_GT(total.recorded_losses, 0);
}

// SITE-10 to SITE-12. Only the first commit of a generation may undo earlier ones.
TEST(ModelCluster, ADLedgerSiteNeverLosesACommitToAnEarlierGeneration) {
  const Totals total =
      RunHistories({.mode = Mode::kDLedger, .members = 5, .far_members = 2, .takes_over = true});
  EXPECT_GT(total.moves, kHistories / 2);
  EXPECT_GT(total.recorded_losses, 0);
}

TEST(ModelCluster, AControllerSiteNeverLosesACommitToAnEarlierGeneration) {
  const Totals total =
      RunHistories({.mode = Mode::kController, .members = 4, .far_members = 2, .takes_over = true});
  EXPECT_GT(total.moves, kHistories / 10);
  EXPECT_GT(total.recorded_losses, 0);
}

// SITE-21, SITE-22.
TEST(ModelCluster, ASwitchToTheControllersOfAnotherSiteLosesNoCommit) {
  const Totals total =
      RunHistories({.mode = Mode::kController, .members = 3, .witnesses = 1, .far_members = 1});
  EXPECT_GT(total.moves, kHistories / 20);
}

// CONTROLLER-16.
TEST(ModelCluster, ARestoreBelowTheFloorLosesNoCommit) {
  const Totals total = RunHistories(
      {.mode = Mode::kController, .members = 2, .restores = Restores::kVisibleOfMembers});
  EXPECT_GT(total.alarms, 0);
}

// CONTROLLER-17.
TEST(ModelCluster, ARestoreOfWitnessesToAnEarlierTermLosesNoCommit) {
  const Totals total = RunHistories(
      {.mode = Mode::kController, .members = 2, .restores = Restores::kVisibleOfWitnesses});
  EXPECT_GT(total.alarms, 0);
}

// ROLE-10.
TEST(ModelCluster, ASightedRestoreLosesNoCommitOfADLedgerGroup) {
  const Totals total =
      RunHistories({.mode = Mode::kDLedger, .members = 3, .restores = Restores::kVisibleOfMembers});
  EXPECT_GT(total.alarms, 0);
}

TEST(ModelCluster, ASightedRestoreLosesNoCommitOfASyncMaster) {
  const Totals total = RunHistories(
      {.mode = Mode::kMasterSlave, .members = 3, .restores = Restores::kVisibleOfMembers});
  EXPECT_GT(total.alarms, 0);
}

// HA-120. Each acknowledged message has two copies, and a restore takes one.
TEST(ModelCluster, NoRestoreIsSilentWithMinInSyncReplicasOfTwo) {
  const Totals total = RunHistories(
      {.mode = Mode::kController, .members = 2, .min_in_sync = 2, .restores = Restores::kAny});
  EXPECT_GT(total.saved_messages, 0);
}

TEST(ModelCluster, NoRestoreIsSilentInADLedgerGroup) {
  const Totals total =
      RunHistories({.mode = Mode::kDLedger, .members = 3, .restores = Restores::kAny});
  EXPECT_GT(total.saved_messages, 0);
}

TEST(ModelCluster, NoRestoreIsSilentAtASyncMaster) {
  const Totals total =
      RunHistories({.mode = Mode::kMasterSlave, .members = 2, .restores = Restores::kAny});
  EXPECT_GT(total.saved_messages, 0);
}

}  // namespace
}  // namespace rmq::raft
