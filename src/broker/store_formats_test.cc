// Each released format of the store directory opens whole. testdata/ keeps a small store of each,
// as that release has left it. A file NAME.sparse stands for a large file NAME that is mostly
// zeros: its first line is the size, each other line an offset and the bytes there in hex.

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <set>

#include "broker/broker_for_test.h"
#include "wire/client_headers.h"
#include "wire/hex_for_test.h"
#include "wire/message.h"
#include "wire/message_id.h"
#include "wire/message_sys_flag.h"

namespace rmq::broker {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using wire::RequestCode;
using wire::ResponseCode;

void WriteSparseFile(std::istream& text, const std::string& path, sim::Disk& disk) {
  uint64_t size = 0;
  text >> size;
  disk.WriteFile(path, Slice(), size);
  uint64_t offset = 0;
  for (std::string hex; text >> offset >> hex;) {
    disk.Corrupt(path, offset, AsBytes(wire::Hex(hex))).value();
  }
}

void CopyToDisk(const std::filesystem::path& store, sim::Disk& disk) {
  for (const auto& entry : std::filesystem::recursive_directory_iterator(store)) {
    if (!entry.is_regular_file()) continue;
    std::ifstream file(entry.path(), std::ios::binary);
    std::filesystem::path path = "/store" / entry.path().lexically_relative(store);
    if (path.extension() == ".sparse") {
      WriteSparseFile(file, path.replace_extension(), disk);
    } else {
      disk.WriteFile(path.string(), std::string(std::istreambuf_iterator<char>(file), {}));
    }
  }
}

// T has m0, m1, … with the keys k0, k1, …; m7 is red. G has committed 12, and retries five times.
void ExpectPlainMessagesAndGroup(TestClient& client, const TestBroker& broker, int count) {
  std::vector<std::string> all;
  for (int i = 0; i < count; ++i) all.push_back(fmt::format("m{}", i));
  EXPECT_EQ(VisibleBodies(client, broker), all);
  EXPECT_THAT(BodiesOf(client.Ask(broker, PullRequestOf({.subscription = "red"}))),
              ElementsAre("m7"));
  for (const int i : {0, count - 1}) {
    const wire::QueryMessageRequestHeader query{
        .topic = "T", .key = fmt::format("k{}", i), .max_num = 8, .end_timestamp = INT64_MAX};
    EXPECT_THAT(BodiesOf(client.Ask(broker, wire::MakeRequest(RequestCode::kQueryMessage, query))),
                ElementsAre(all[i]));
  }
  EXPECT_EQ(Committed(client, broker, "G", "T", 0), 12);
  EXPECT_THAT(
      client.TextOf(broker, RawRequest(RequestCode::kGetSubscriptionGroupConfig, {{"group", "G"}})),
      HasSubstr(R"("retryMaxTimes":5)"));
}

// Written by dff35ba: 30 plain messages, of which G has sent m0 back.
SIM_TEST(StoreFormat, TheFirstOpensWhole) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  CopyToDisk(RMQ_TEST_DATA "/store-format-1", broker.disk());
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"mappedFileSizeCommitLog", "4096"},
                                        {"mappedFileSizeConsumeQueue", "200"},
                                        {"maxHashSlotNum", "16"},
                                        {"maxIndexNum", "64"}}));
  ExpectPlainMessagesAndGroup(client, broker, 30);
  EXPECT_THAT(VisibleBodies(client, broker, "%RETRY%G"), ElementsAre("m0"));
  EXPECT_EQ(Send(client, broker, {}), 30);
}

// The stores of format 2 were written by mqbroker processes of 679797f, which got single requests
// and then SIGTERM. Each has 20 plain messages in T, and its transactions are for topic X. In W,
// "early delayed" and "early timer" have been delivered. These were sent last, and wait:
//
//   m0          sent back by G, for 2 minutes
//   "delayed"   for W, with the delay level of 5 minutes
//   "recalled"  for W, a timer of 7 minutes that was recalled
//   "timer"     for W, a timer of 8 minutes
struct SecondFormat {
  std::string_view folder;
  int64_t sent_at_ms;  // When the waiting messages were sent, within 20 ms.
};

// A lone broker. It also has "other queue" in queue 1 of T, and "far timer" for W, which waits for
// 60 hours: longer than timerRollWindowSlot. Its transactions are, in this order, "early commit",
// "open", "committed", "rolled back" and "given up"; the last is of the producer group Silent.
constexpr SecondFormat kSingle{"single", 1'798'309'383'000};

// A DLedger group. Its leader n0 took m0 to m9, the transactions "open" and "committed" and the
// waiting messages, and was killed. Its leader n1 took m10 to m19, the read-only topic Later, the
// group H and the last offsets. Then n0 came back, and the followers stopped before n1.
constexpr SecondFormat kDLedger{"dledger", 1'798'309'393'000};

KeyValues KeysOfSecondFormat() {
  return {{"brokerName", "broker-a"},
          {"mappedFileSizeCommitLog", "4096"},
          {"mappedFileSizeConsumeQueue", "200"},
          {"mappedFileSizeTimerLog", "4096"},
          {"maxHashSlotNum", "16"},
          {"maxIndexNum", "128"}};
}

// How long ago the waiting messages were sent, by the broker's clock.
milliseconds AgeOf(const SecondFormat& store, sim::Simulation& sim, TestBroker& broker) {
  return milliseconds(broker.machine().clock().Read(sim.Now()).ms - store.sent_at_ms);
}

// Gives the broker the store, and sets its clock to some seconds after the store was closed.
void Install(const SecondFormat& store, sim::Simulation& sim, TestBroker& broker,
             std::string_view member = "") {
  sim.StepWallClock(broker.machine(), seconds(15) - AgeOf(store, sim, broker));
  CopyToDisk(fmt::format(RMQ_TEST_DATA "/store-format-2/{}/{}", store.folder, member),
             broker.disk());
}

void ExpectDeliveriesOnTime(Context& ctx, sim::Simulation& sim, TestClient& client,
                            TestBroker& broker, const SecondFormat& store) {
  const auto visible_at = [&](milliseconds age, const std::string& topic) {
    ctx.SleepFor(age - AgeOf(store, sim, broker)).value();
    return VisibleBodies(client, broker, topic);
  };
  EXPECT_THAT(visible_at(seconds(119), "%RETRY%G"), IsEmpty());
  EXPECT_THAT(visible_at(seconds(122), "%RETRY%G"), ElementsAre("m0"));
  std::vector<std::string> due = {"early delayed", "early timer"};
  EXPECT_EQ(visible_at(seconds(299), "W"), due);
  due.emplace_back("delayed");
  EXPECT_EQ(visible_at(seconds(302), "W"), due);
  EXPECT_EQ(visible_at(seconds(479), "W"), due);
  due.emplace_back("timer");
  EXPECT_EQ(visible_at(seconds(482), "W"), due);
  EXPECT_EQ(visible_at(minutes(12), "W"), due);
  EXPECT_THAT(VisibleBodies(client, broker, "%RETRY%G"), ElementsAre("m0"));
}

ResponseCode CommitHalf(TestClient& client, const TestBroker& broker, const std::string& group,
                        int64_t half_offset, int64_t log_offset) {
  const wire::EndTransactionRequestHeader header{
      .producer_group = group,
      .tran_state_table_offset = half_offset,
      .commit_log_offset = log_offset,
      .commit_or_rollback = static_cast<int32_t>(wire::TransactionType::kCommit)};
  return client.CodeOf(broker, wire::MakeRequest(RequestCode::kEndTransaction, header));
}

// Joins a producer group for one transactionCheckInterval, and commits each transaction that the
// broker checks. Returns the bodies of their messages.
std::set<std::string> CommitWhatIsChecked(Context& ctx, TestClient& client,
                                          const TestBroker& broker, const std::string& group) {
  const size_t known = client.asked().size();
  wire::HeartbeatData heartbeat{.client_id = "producer"};
  heartbeat.producer_data_set.push_back({.group_name = group});
  client.Ask(broker, HeartbeatRequest(heartbeat));
  ctx.SleepFor(seconds(31)).value();
  std::set<std::string> bodies;
  for (size_t i = known; i < client.asked().size(); ++i) {
    const wire::RemotingCommand check = client.asked()[i];
    const auto header = wire::DecodeHeader<wire::CheckTransactionStateRequestHeader>(check).value();
    bodies.insert(BodiesOf(check).at(0));
    EXPECT_EQ(
        CommitHalf(client, broker, group, header.tran_state_table_offset, header.commit_log_offset),
        ResponseCode::kSuccess);
  }
  return bodies;
}

SIM_TEST(StoreFormat, TheSecondKeepsMessagesKeysOffsetsAndGroups) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  Install(kSingle, sim, broker);
  ASSERT_TRUE(broker.StartAndWait(ctx, KeysOfSecondFormat()));

  ExpectPlainMessagesAndGroup(client, broker, 20);
  EXPECT_THAT(BodiesOf(client.Ask(broker, PullRequestOf({.queue_id = 1}))),
              ElementsAre("other queue"));
  EXPECT_EQ(Committed(client, broker, "G", "T", 1), 1);
  EXPECT_EQ(Send(client, broker, {}), 20);
}

SIM_TEST(StoreFormat, TheSecondDeliversEachWaitingMessageOnceAndOnTime) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  Install(kSingle, sim, broker);
  ASSERT_TRUE(broker.StartAndWait(ctx, KeysOfSecondFormat()));

  ExpectDeliveriesOnTime(ctx, sim, client, broker, kSingle);
}

// The broker starts a minute before the far timer is due.
SIM_TEST(StoreFormat, TheSecondDeliversWhatFellDueDuringALongStop) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  Install(kSingle, sim, broker);
  sim.StepWallClock(broker.machine(), hours(60) - minutes(1) - AgeOf(kSingle, sim, broker));
  ASSERT_TRUE(broker.StartAndWait(ctx, KeysOfSecondFormat()));

  ctx.SleepFor(hours(60) - seconds(1) - AgeOf(kSingle, sim, broker)).value();
  std::vector<std::string> due = {"early delayed", "early timer", "delayed", "timer"};
  EXPECT_THAT(VisibleBodies(client, broker, "W"), testing::UnorderedElementsAreArray(due));
  EXPECT_THAT(VisibleBodies(client, broker, "%RETRY%G"), ElementsAre("m0"));
  ctx.SleepFor(seconds(3)).value();
  due.emplace_back("far timer");
  EXPECT_THAT(VisibleBodies(client, broker, "W"), testing::UnorderedElementsAreArray(due));
}

SIM_TEST(StoreFormat, TheSecondKeepsOpenAndEndedTransactions) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  Install(kSingle, sim, broker);
  ASSERT_TRUE(broker.StartAndWait(ctx, KeysOfSecondFormat()));
  EXPECT_THAT(VisibleBodies(client, broker, "X"), ElementsAre("early commit", "committed"));

  EXPECT_THAT(CommitWhatIsChecked(ctx, client, broker, "P"), ElementsAre("open"));
  EXPECT_EQ(CommitHalf(client, broker, "P", 2, 5544), ResponseCode::kSuccess);  // "committed"
  CommitHalf(client, broker, "P", 3, 6031);                                     // "rolled back"
  EXPECT_THAT(CommitWhatIsChecked(ctx, client, broker, "P"), IsEmpty());
  EXPECT_THAT(VisibleBodies(client, broker, "X"), ElementsAre("early commit", "committed", "open"));
}

SIM_TEST(StoreFormat, TheSecondKeepsAGivenUpTransactionForAnOperatorToResume) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  Install(kSingle, sim, broker);
  ASSERT_TRUE(broker.StartAndWait(ctx, KeysOfSecondFormat()));
  EXPECT_THAT(CommitWhatIsChecked(ctx, client, broker, "Silent"), IsEmpty());
  const wire::RemotingCommand pulled =
      client.Ask(broker, PullRequestOf({.topic = "TRANS_CHECK_MAX_TIME_TOPIC"}));
  ASSERT_THAT(BodiesOf(pulled), ElementsAre("given up"));

  const auto given_up = wire::DecodeStoredMessage(pulled.body.view()).value();
  const wire::OffsetMessageId id{given_up.store_host, given_up.physical_offset};
  EXPECT_EQ(client.CodeOf(broker, RawRequest(RequestCode::kResumeCheckHalfMessage,
                                             {{"msgId", id.ToString()}})),
            ResponseCode::kSuccess);
  EXPECT_THAT(CommitWhatIsChecked(ctx, client, broker, "Silent"), ElementsAre("given up"));
  EXPECT_THAT(VisibleBodies(client, broker, "X"),
              ElementsAre("early commit", "committed", "given up"));
}

// Each seed makes another member the leader.
SIM_TEST_SEEDS(StoreFormat, TheSecondKeepsAllThatADLedgerGroupHad, 3) {
  std::array members = {TestBroker(sim, "n0"), TestBroker(sim, "n1"), TestBroker(sim, "n2")};
  TestBroker& leader = members.at(sim.seed() % 3);
  TestClient client(ctx, sim);
  std::string peers;
  for (TestBroker& member : members) {
    peers += fmt::format("{}-{}:10912;", member.machine().name(), member.machine().ip().ToString());
  }
  for (TestBroker& member : members) {
    Install(kDLedger, sim, member, member.machine().name());
    KeyValues keys = KeysOfSecondFormat();
    keys.insert(keys.end(), {{"enableDLegerCommitLog", "true"},
                             {"dLegerPeers", peers},
                             {"dLegerSelfId", member.machine().name()},
                             {"preferredLeaderId", leader.machine().name()}});
    member.Start(std::move(keys));
  }
  ctx.SleepFor(seconds(30)).value();

  ExpectPlainMessagesAndGroup(client, leader, 20);
  EXPECT_EQ(Committed(client, leader, "H", "T", 0), 3);
  EXPECT_THAT(
      client.TextOf(leader, RawRequest(RequestCode::kGetSubscriptionGroupConfig, {{"group", "H"}})),
      HasSubstr(R"("retryMaxTimes":7)"));
  EXPECT_THAT(client.TextOf(leader, RawRequest(RequestCode::kGetTopicConfig, {{"topic", "Later"}})),
              testing::AllOf(HasSubstr(R"("readQueueNums":3)"), HasSubstr(R"("perm":4)")));
  EXPECT_EQ(Send(client, leader, {}), 20);
  EXPECT_THAT(CommitWhatIsChecked(ctx, client, leader, "P"), ElementsAre("open"));
  ExpectDeliveriesOnTime(ctx, sim, client, leader, kDLedger);
  EXPECT_THAT(VisibleBodies(client, leader, "X"), ElementsAre("committed", "open"));
}

}  // namespace
}  // namespace rmq::broker
