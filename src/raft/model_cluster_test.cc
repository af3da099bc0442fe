#include "raft/model_cluster.h"

#include <gtest/gtest.h>

namespace rmq::raft {
namespace {

using Mode = ModelCluster::Mode;

constexpr int kSteps = 1500;
constexpr uint64_t kHistories = 2000;

// Returns what has happened in all histories together. Fails the test at the first violation.
ModelCluster::Counts RunHistories(const ModelCluster::Shape& shape) {
  ModelCluster::Counts total;
  for (uint64_t seed = 1; seed <= kHistories; ++seed) {
    ModelCluster cluster(shape, seed);
    for (int step = 0; step < kSteps && cluster.violation().empty(); ++step) cluster.Step();
    total.commits += cluster.counts().commits;
    total.elections += cluster.counts().elections;
    total.losses += cluster.counts().losses;
    if (cluster.violation().empty()) continue;
    ADD_FAILURE() << cluster.violation() << " in history " << seed;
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
  EXPECT_GT(RunHistories({.mode = Mode::kController, .members = 2, .lacking = 2}).losses, 0);
}

TEST(ModelCluster, ADLedgerGroupLosesNoCommitWhileOneMemberLacksData) {
  RunHistories({.mode = Mode::kDLedger, .members = 3});
}

TEST(ModelCluster, ADLedgerGroupRecordsEachLoss) {
  EXPECT_GT(RunHistories({.mode = Mode::kDLedger, .members = 3, .lacking = 2}).losses, 0);
}

TEST(ModelCluster, ASyncMasterAndItsSlaveLoseNoCommitWhileOneLacksData) {
  RunHistories({.mode = Mode::kMasterSlave, .members = 2, .copies = 2});
}

TEST(ModelCluster, ASyncMasterThatWaitsForOneOfTwoSlavesLosesNoCommit) {
  RunHistories({.mode = Mode::kMasterSlave, .members = 3, .copies = 2});
}

}  // namespace
}  // namespace rmq::raft
