#include "ha/epochs.h"

#include <gtest/gtest.h>

#include "ha/options.h"

namespace rmq::ha {
namespace {

const Epoch kFirst{.term = 1, .number = 1, .id = 11, .begin = 0};
const Epoch kSecond{.term = 2, .number = 2, .id = 22, .begin = 80};
const Epoch kRival{.term = 3, .number = 2, .id = 33, .begin = 100};

// HA-10.
TEST(Epochs, LogsAreEqualToTheShorterEndOfTheirLastCommonEpoch) {
  const History master{.epochs = {kFirst, kSecond}, .end = 200};
  EXPECT_EQ(FindCommonPrefix({.epochs = {kFirst}, .end = 50}, master), (CommonPrefix{1, 50}));
  EXPECT_EQ(FindCommonPrefix({.epochs = {kFirst}, .end = 120}, master), (CommonPrefix{1, 80}));
  EXPECT_EQ(FindCommonPrefix({.epochs = {kFirst, kRival}, .end = 150}, master),
            (CommonPrefix{1, 80}));
  EXPECT_EQ(FindCommonPrefix({.epochs = {kFirst, kSecond}, .end = 150}, master),
            (CommonPrefix{2, 150}));
}

TEST(Epochs, AMasterWithANewDiskHasNothingInCommon) {
  Epoch anew = kFirst;
  anew.id = 12;
  EXPECT_EQ(FindCommonPrefix({.epochs = {kFirst}, .end = 50}, {.epochs = {anew}, .end = 50}),
            std::nullopt);
}

TEST(Epochs, ALaterMasterIsAheadOfALongerLogAndNoEmptyLogIsAhead) {
  const History longer{.epochs = {kFirst}, .end = 500};
  EXPECT_TRUE((History{.epochs = {kFirst, kSecond}, .end = 90}.IsAheadOf(longer)));
  EXPECT_FALSE((History{.epochs = {kRival}, .begin = 100, .end = 100}.IsAheadOf(longer)));
  EXPECT_FALSE(longer.IsAheadOf(longer));
}

// DLEDGER-10.
TEST(Epochs, AConfigurationOutlivesTheEpochThatSetIt) {
  std::vector<Epoch> epochs = {kFirst, kSecond};
  epochs[0].configuration = raft::Configuration::Initial({{.id = "n0"}});
  const History before{.epochs = epochs, .end = 200};
  DropEpochsBefore(epochs, 100, /*kept_count=*/0);
  ASSERT_EQ(epochs.size(), 1U);
  EXPECT_EQ(*LastConfiguration(epochs), before.epochs[0].configuration);
  EXPECT_EQ(FindCommonPrefix(before, {.epochs = epochs, .end = 200}), (CommonPrefix{2, 200}));
}

// HA-27.
TEST(Epochs, TheLastExpiredOnesAreKept) {
  std::vector<Epoch> epochs = {kFirst, kSecond, kRival};
  DropEpochsBefore(epochs, 101, /*kept_count=*/2);
  EXPECT_EQ(epochs, (std::vector{kFirst, kSecond, kRival}));
  DropEpochsBefore(epochs, 101, /*kept_count=*/1);
  EXPECT_EQ(epochs, (std::vector{kSecond, kRival}));
}

TEST(DLedgerPeers, AreWrittenAsTheyAreRead) {
  const std::string text = "n0-a:1;n1-[::1]:2/learner";
  EXPECT_EQ(PeersText(raft::Configuration::Initial(ParsePeers(text).value())), text);
}

TEST(DLedgerPeers, HaveHostsWithDashesAndNoMemberTwice) {
  const auto peers = ParsePeers("n0-mq-0.svc:40911; n1-10.0.0.2:40911;").value();
  ASSERT_EQ(peers.size(), 2U);
  EXPECT_EQ(peers[0].address, "mq-0.svc:40911");
  EXPECT_EQ(peers[1].id, "n1");
  EXPECT_FALSE(ParsePeers("n0-a:1;n0-b:1").has_value());
  EXPECT_FALSE(ParsePeers("10.0.0.1:40911").has_value());
}

}  // namespace
}  // namespace rmq::ha
