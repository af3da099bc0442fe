// Each released format of the store directory opens whole. src/broker/testdata keeps a small store
// of each, as that release has left it. A file NAME.sparse stands for a large file NAME that is
// mostly zeros: its first line is the size, each other line an offset and the bytes there in hex.

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <set>
#include <span>

#include "access/signature.h"
#include "base/source_path_for_test.h"
#include "broker/broker_for_test.h"
#include "broker/pop/pop_for_test.h"
#include "controller/controller.h"
#include "namesrv/name_server.h"
#include "raft/heartbeat.h"
#include "wire/access_bodies.h"
#include "wire/assignment.h"
#include "wire/changes.h"
#include "wire/client_bodies.h"
#include "wire/client_headers.h"
#include "wire/disk_usage.h"
#include "wire/hex_for_test.h"
#include "wire/lite_headers.h"
#include "wire/message.h"
#include "wire/message_id.h"
#include "wire/message_sys_flag.h"
#include "wire/recovery.h"
#include "wire/sites.h"

namespace rmq::broker {
namespace {

using testing::AllOf;
using testing::Contains;
using testing::ElementsAre;
using testing::Field;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Pair;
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
  CopyToDisk(SourcePath("src/broker/testdata/store-format-1"), broker.disk());
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"mappedFileSizeCommitLog", "4096"},
                                        {"mappedFileSizeConsumeQueue", "200"},
                                        {"maxHashSlotNum", "16"},
                                        {"maxIndexNum", "64"}}));
  ExpectPlainMessagesAndGroup(client, broker, 30);
  EXPECT_THAT(VisibleBodies(client, broker, "%RETRY%G"), ElementsAre("m0"));
  EXPECT_EQ(Send(client, broker, {}), 30);
}

struct KeptStore {
  std::string_view folder;
  int64_t sent_at_ms = 0;    // When the waiting messages were sent, within 50 ms.
  int64_t popped_at_ms = 0;  // From format 3 on: the popTime in the handles of j0 to j3.
};

// The stores of format 2 were written by mqbroker processes of 679797f, which got single requests
// and then SIGTERM. Each has 20 plain messages in T, and its transactions are for topic X. In W,
// "early delayed" and "early timer" have been delivered. These were sent last, and wait:
//
//   m0          sent back by G, for 2 minutes
//   "delayed"   for W, with the delay level of 5 minutes
//   "recalled"  for W, a timer of 7 minutes that was recalled
//   "timer"     for W, a timer of 8 minutes

// A lone broker. It also has "other queue" in queue 1 of T, and "far timer" for W, which waits for
// 60 hours: longer than timerRollWindowSlot. Its transactions are, in this order, "early commit",
// "open", "committed", "rolled back" and "given up"; the last is of the producer group Silent.
constexpr KeptStore kSingle{"store-format-2/single", 1'798'309'383'000};

// A DLedger group. Its leader n0 took m0 to m9, the transactions "open" and "committed" and the
// waiting messages, and was killed. Its leader n1 took m10 to m19, the read-only topic Later, the
// group H and the last offsets. Then n0 came back, and the followers stopped before n1.
constexpr KeptStore kDLedger{"store-format-2/dledger", 1'798'309'393'000};

KeyValues KeysOfKeptStores() {
  return {{"brokerName", "broker-a"},
          {"mappedFileSizeCommitLog", "4096"},
          {"mappedFileSizeConsumeQueue", "200"},
          {"mappedFileSizeTimerLog", "4096"},
          {"maxHashSlotNum", "16"},
          {"maxIndexNum", "128"}};
}

// How long ago the waiting messages were sent, by the broker's clock.
milliseconds AgeOf(const KeptStore& store, sim::Simulation& sim, TestBroker& broker) {
  return milliseconds(broker.machine().clock().Read(sim.Now()).ms - store.sent_at_ms);
}

// Gives the broker the store, and sets its clock to some seconds after the store was closed.
void Install(const KeptStore& store, sim::Simulation& sim, TestBroker& broker,
             std::string_view member = "") {
  sim.StepWallClock(broker.machine(), seconds(15) - AgeOf(store, sim, broker));
  CopyToDisk(SourcePath(fmt::format("src/broker/testdata/{}/{}", store.folder, member)),
             broker.disk());
}

void ExpectDeliveriesOnTime(Context& ctx, sim::Simulation& sim, TestClient& client,
                            TestBroker& broker, const KeptStore& store) {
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
  ASSERT_TRUE(broker.StartAndWait(ctx, KeysOfKeptStores()));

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
  ASSERT_TRUE(broker.StartAndWait(ctx, KeysOfKeptStores()));

  ExpectDeliveriesOnTime(ctx, sim, client, broker, kSingle);
}

// The broker starts a minute before the far timer is due.
SIM_TEST(StoreFormat, TheSecondDeliversWhatFellDueDuringALongStop) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  Install(kSingle, sim, broker);
  sim.StepWallClock(broker.machine(), hours(60) - minutes(1) - AgeOf(kSingle, sim, broker));
  ASSERT_TRUE(broker.StartAndWait(ctx, KeysOfKeptStores()));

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
  ASSERT_TRUE(broker.StartAndWait(ctx, KeysOfKeptStores()));
  EXPECT_THAT(VisibleBodies(client, broker, "X"), ElementsAre("early commit", "committed"));

  EXPECT_THAT(CommitWhatIsChecked(ctx, client, broker, "P"), ElementsAre("open"));
  EXPECT_EQ(CommitHalf(client, broker, "P", 2, 5544), ResponseCode::kSuccess);  // "committed"
  CommitHalf(client, broker, "P", 3, 6031);                                     // "rolled back"
  EXPECT_THAT(CommitWhatIsChecked(ctx, client, broker, "P"), IsEmpty());
  EXPECT_THAT(VisibleBodies(client, broker, "X"), ElementsAre("early commit", "committed", "open"));
}

// BROKER-87.
SIM_TEST(StoreFormat, AGivenUpTransactionOfTheSecondIsCheckedAgain) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  Install(kSingle, sim, broker);
  ASSERT_TRUE(broker.StartAndWait(ctx, KeysOfKeptStores()));
  EXPECT_THAT(CommitWhatIsChecked(ctx, client, broker, "Silent"), testing::Contains("given up"));
  EXPECT_THAT(VisibleBodies(client, broker, "X"),
              ElementsAre("early commit", "committed", "given up"));
}

SIM_TEST(StoreFormat, TheSecondKeepsAGivenUpTransactionForAnOperatorToResume) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  Install(kSingle, sim, broker);
  KeyValues keys = KeysOfKeptStores();
  keys.emplace_back("transactionCheckMax", "15");
  ASSERT_TRUE(broker.StartAndWait(ctx, keys));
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

void StartKeptGroup(const KeptStore& store, sim::Simulation& sim, std::span<TestBroker> members,
                    TestBroker& leader, const KeyValues& common_keys) {
  std::string peers;
  for (TestBroker& member : members) {
    peers += fmt::format("{}-{}:10912;", member.machine().name(), member.machine().ip().ToString());
  }
  for (TestBroker& member : members) {
    Install(store, sim, member, member.machine().name());
    KeyValues keys = common_keys;
    keys.insert(keys.end(), {{"enableDLegerCommitLog", "true"},
                             {"dLegerPeers", peers},
                             {"dLegerSelfId", member.machine().name()},
                             {"preferredLeaderId", leader.machine().name()}});
    member.Start(std::move(keys));
  }
}

// Each seed makes another member the leader.
SIM_TEST_SEEDS(StoreFormat, TheSecondKeepsAllThatADLedgerGroupHad, 3) {
  std::array members = {TestBroker(sim, "n0"), TestBroker(sim, "n1"), TestBroker(sim, "n2")};
  TestBroker& leader = members.at(sim.seed() % 3);
  TestClient client(ctx, sim);
  StartKeptGroup(kDLedger, sim, members, leader, KeysOfKeptStores());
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

// The stores of format 3 were written by mqbroker processes of 95bc147 with access control. All
// got the same requests, and then SIGTERM. T, W and G are as in format 2, without "recalled". The
// transactions for X are "open", "committed" and "rolled back". The topic Gone was deleted.
//
//   users     alice has a changed password and a policy, bob is disabled, carol deleted, dave Super
//   Jobs      j0 to j6, for the group Pops in POP mode. j0 and j2 are acknowledged. j1, j3 and j4
//             are leased for 10 minutes, j4 to a holder. j5 is due again, and j6 was never popped
//   Fifo      a0, a1 and b0, of the message groups a and b. Pops has a0, in order, for 10 minutes
//   T         is locked for the client "one" of G. The group Red subscribes to the tag red
constexpr KeptStore kClosedSingle{"store-format-3/closed", 1'798'962'985'567, 1'798'962'985'022};
// A SYNC_MASTER and its slave.
constexpr KeptStore kClosedPair{"store-format-3/pair", 1'798'962'991'640, 1'798'962'991'071};
// The first leader was killed after the first pop, and came back as a follower.
constexpr KeptStore kClosedDLedger{"store-format-3/dledger", 1'798'963'802'332, 1'798'963'799'093};

constexpr const char* kInnerUser = R"({"accessKey":"inner","secretKey":"inner-secret"})";

KeyValues KeysOfThirdFormat(const KeyValues& more = {}) {
  KeyValues keys = KeysOfKeptStores();
  keys.insert(keys.end(),
              {{"authenticationEnabled", "true"},
               {"authorizationEnabled", "true"},
               {"initAuthenticationUser", R"({"username":"root","password":"root-secret"})"},
               {"innerClientAuthenticationCredentials", kInnerUser}});
  keys.insert(keys.end(), more.begin(), more.end());
  return keys;
}

// REQUIRES: `client` does not sign.
void ExpectKeptUsers(TestClient& client, const TestBroker& broker) {
  const auto ask = [&](const access::Credentials& user, wire::RemotingCommand request) {
    access::SignerFor(user)(request);
    return client.Ask(broker, std::move(request));
  };
  const auto pull = [&](const access::Credentials& user) {
    return ask(user, PullRequestOf({})).response_code();
  };
  const access::Credentials alice{"alice", "alice-secret"};
  const access::Credentials dave{"dave", "dave-secret"};
  EXPECT_EQ(pull(alice), ResponseCode::kSuccess);
  EXPECT_EQ(pull({"alice", "first-secret"}), ResponseCode::kNoPermission);
  EXPECT_EQ(ask(alice, SendRequest({.topic = "Jobs"})).response_code(),
            ResponseCode::kNoPermission);

  const auto users =
      wire::DecodeUserInfos(ask(dave, RawRequest(RequestCode::kAuthListUser, {})).body.text());
  std::vector<std::string> listed;
  for (const wire::UserInfo& user : users.value()) {
    if (user.username == "root" || user.username == "inner") continue;
    listed.push_back(fmt::format("{} {} {}", user.username, user.user_type, user.user_status));
  }
  EXPECT_THAT(listed,
              ElementsAre("alice Normal enable", "bob Normal disable", "dave Super enable"));
  const auto acl = wire::DecodeAclInfo(
      ask(dave, RawRequest(RequestCode::kAuthGetAcl, {{"subject", "User:alice"}})).body.text());
  ASSERT_TRUE(acl.has_value());
  using Entry = wire::PolicyEntryInfo;
  EXPECT_THAT(acl->policies.at(0).entries,
              testing::UnorderedElementsAre(Entry{"Topic:J*", {"Pub"}, {}, "Deny"},
                                            Entry{"Topic:X", {"Pub"}, {"192.0.2.0/24"}, "Deny"},
                                            Entry{"Topic:*", {"Pub", "Sub"}, {}, "Allow"},
                                            Entry{"Group:G", {"Sub"}, {}, "Allow"}));
}

void ExpectKeptTables(TestClient& client, const TestBroker& broker) {
  ExpectPlainMessagesAndGroup(client, broker, 20);
  EXPECT_THAT(client.TextOf(broker, RawRequest(RequestCode::kGetAllTopicConfig, {})),
              testing::AllOf(HasSubstr(R"("topicName":"Fifo")"),
                             testing::Not(HasSubstr(R"("topicName":"Gone")"))));
  EXPECT_THAT(
      BodiesOf(client.Ask(broker, PullRequestOf({.group = "Red", .with_subscription = false}))),
      ElementsAre("m7"));
  const auto gets_lock = [&](const std::string& client_id) {
    const wire::LockBatchRequestBody lock{
        .client_id = client_id, .consumer_group = "G", .mq_set = {{"T", "broker-a", 0}}};
    return client.TextOf(broker, RawRequest(RequestCode::kLockBatchMq, {}, wire::ToJson(lock)))
        .contains("broker-a");
  };
  EXPECT_FALSE(gets_lock("two"));
  EXPECT_TRUE(gets_lock("one"));
  EXPECT_THAT(client.TextOf(broker, RawRequest(RequestCode::kGetAllMessageRequestMode, {})),
              testing::AllOf(HasSubstr(R"("Pops")"), HasSubstr(R"("mode":"POP")")));
}

// Returns "body reconsumeTimes" of each message. The leases outlast the test.
std::set<std::string> PopOfKeptStore(TestClient& client, const TestBroker& broker,
                                     const std::string& topic) {
  const wire::PopMessageRequestHeader header{.consumer_group = "Pops",
                                             .topic = topic,
                                             .invisible_time = 3'600'000,
                                             .order = topic == "Fifo"};
  std::set<std::string> popped;
  for (const TestDelivery& one : DeliveriesOf(client.Ask(broker, PopRequestOf(header)))) {
    popped.insert(fmt::format("{} {}", one.body, one.reconsume_times));
  }
  return popped;
}

// REQUIRES: `broker` is the master, and has started 15 to 45 s ago (POP-3, POP-12).
void ExpectAllOfThirdFormat(Context& ctx, sim::Simulation& sim, TestBroker& broker,
                            const KeptStore& store) {
  TestClient client(ctx, sim);
  ExpectKeptUsers(client, broker);
  client.client().SignWith(access::SignerFor({"root", "root-secret"}));
  ExpectKeptTables(client, broker);

  EXPECT_EQ(Committed(client, broker, "Pops", "Jobs", 0), 1);
  EXPECT_THAT(PopOfKeptStore(client, broker, "Jobs"), ElementsAre("j5 1", "j6 0"));
  EXPECT_THAT(PopOfKeptStore(client, broker, "Fifo"), ElementsAre("b0 0"));
  // A consumer that has lived through the upgrade extends its lease of j3.
  const wire::ReceiptHandle handle{.pop_time = store.popped_at_ms,
                                   .invisible_time = 600'000,
                                   .broker_name = "broker-a",
                                   .offset = 3};
  const wire::ChangeInvisibleTimeRequestHeader change{
      {.consumer_group = "Pops", .topic = "Jobs", .extra_info = handle.ToString(), .offset = 3},
      3'600'000,
      false};
  EXPECT_EQ(
      client.CodeOf(broker, wire::MakeRequest(RequestCode::kChangeMessageInvisibleTime, change)),
      ResponseCode::kSuccess);

  EXPECT_EQ(Send(client, broker, {}), 20);
  EXPECT_THAT(CommitWhatIsChecked(ctx, client, broker, "P"), ElementsAre("open"));
  ExpectDeliveriesOnTime(ctx, sim, client, broker, store);
  EXPECT_THAT(VisibleBodies(client, broker, "X"), ElementsAre("committed", "open"));
  EXPECT_THAT(PopOfKeptStore(client, broker, "Jobs"), ElementsAre("j1 1", "j4 1"));
  // POP-18: a1 waits for the ack of a0, which has failed.
  const std::vector<TestDelivery> failed = DeliveriesOf(
      client.Ask(broker, PopRequestOf({.consumer_group = "Pops", .topic = "Fifo", .order = true})));
  ASSERT_EQ(failed.size(), 1U);
  EXPECT_EQ(failed[0].body, "a0");
  EXPECT_EQ(failed[0].reconsume_times, 1);
  wire::AckMessageRequestHeader ack = AckHeaderOf(failed[0]);
  ack.consumer_group = "Pops";
  ack.topic = "Fifo";
  client.Ask(broker, wire::MakeRequest(RequestCode::kAckMessage, ack));
  EXPECT_THAT(PopOfKeptStore(client, broker, "Fifo"), ElementsAre("a1 0"));
}

SIM_TEST(StoreFormat, TheThirdKeepsAllThatAClosedBrokerHad) {
  TestBroker broker(sim);
  Install(kClosedSingle, sim, broker);
  ASSERT_TRUE(broker.StartAndWait(ctx, KeysOfThirdFormat()));
  ctx.SleepFor(seconds(15)).value();

  ExpectAllOfThirdFormat(ctx, sim, broker, kClosedSingle);
}

// META-5. After a kill, the newest changes are in records alone.
SIM_TEST(StoreFormat, TheRecordsOfTheThirdRebuildAllTables) {
  TestBroker broker(sim);
  Install(kClosedSingle, sim, broker);
  for (const char* table :
       {"metadataCheckpoint", "topics", "subscriptionGroup", "consumerOffset", "users",
        "queueLocks", "subscriptions", "popLeases", "messageRequestMode"}) {
    const std::string path = fmt::format("/store/config/{}.json", table);
    ASSERT_TRUE(broker.disk().RemoveFile(path).has_value()) << path;
    static_cast<void>(broker.disk().RemoveFile(path + ".bak"));  // Only some have one.
  }
  ASSERT_TRUE(broker.StartAndWait(ctx, KeysOfThirdFormat()));
  ctx.SleepFor(seconds(15)).value();

  ExpectAllOfThirdFormat(ctx, sim, broker, kClosedSingle);
}

// The send of a SYNC_MASTER succeeds only if its slave follows. One seed swaps the roles.
SIM_TEST_SEEDS(StoreFormat, TheThirdKeepsAllThatAPairHad, 2) {
  std::array members = {TestBroker(sim, "master"), TestBroker(sim, "slave")};
  for (TestBroker& member : members) Install(kClosedPair, sim, member, member.machine().name());
  TestBroker& master = members.at(sim.seed() % 2);
  TestBroker& slave = members.at(1 - sim.seed() % 2);
  master.Start(KeysOfThirdFormat({{"brokerRole", "SYNC_MASTER"}}));
  slave.Start(
      KeysOfThirdFormat({{"brokerRole", "SLAVE"},
                         {"brokerId", "2"},
                         {"haMasterAddress", master.machine().ip().ToString() + ":10912"}}));
  ctx.SleepFor(seconds(20)).value();

  ExpectAllOfThirdFormat(ctx, sim, master, kClosedPair);
}

// Each seed makes another member the leader.
SIM_TEST_SEEDS(StoreFormat, TheThirdKeepsAllThatADLedgerGroupHad, 3) {
  std::array members = {TestBroker(sim, "n0"), TestBroker(sim, "n1"), TestBroker(sim, "n2")};
  TestBroker& leader = members.at(sim.seed() % 3);
  StartKeptGroup(kClosedDLedger, sim, members, leader, KeysOfThirdFormat());
  ctx.SleepFor(seconds(30)).value();

  ExpectAllOfThirdFormat(ctx, sim, leader, kClosedDLedger);
}

// The stores of format 4 were written by processes of ea10ab7. They got the requests of format 3,
// and also these:
//
//   Chats     is a parent topic with a1, a2, b1 and c1, whose first letter is their lite topic.
//             The client "one" of Readers subscribes to a and b, and has acknowledged a1
//   Once      has a dedup.window of an hour, and the message "once" with the id AB10
//   Purged    had p0 when it was purged, and got p1 afterwards
constexpr KeptStore kFourthSingle{"store-format-4/single", 1'799'101'113'865, 1'799'101'107'861};
// In these two, the first leader was killed after the first pop and came back as a follower.
constexpr KeptStore kFourthDLedger{"store-format-4/dledger", 1'799'101'134'800, 1'799'101'126'179};
// A pair in controller mode with its one controller, c0. The pair leads the cluster's catalog.
constexpr KeptStore kFourthControlled{"store-format-4/controlled", 1'799'101'157'509,
                                      1'799'101'147'885};

// REQUIRES: as for ExpectAllOfThirdFormat.
void ExpectAllOfFourthFormat(Context& ctx, sim::Simulation& sim, TestBroker& broker,
                             const KeptStore& store) {
  TestClient client(ctx, sim);
  client.client().SignWith(access::SignerFor({"root", "root-secret"}));
  const wire::PopLiteMessageRequestHeader pop{
      .client_id = "one", .consumer_group = "Readers", .topic = "Chats", .invisible_time = 60'000};
  EXPECT_THAT(BodiesOf(client.Ask(broker, wire::MakeRequest(RequestCode::kPopLiteMessage, pop))),
              testing::UnorderedElementsAre("a2", "b1"));
  EXPECT_THAT(VisibleBodies(client, broker, "Purged"), IsEmpty());
  EXPECT_THAT(BodiesOf(client.Ask(broker, PullRequestOf({.topic = "Purged", .offset = 1}))),
              ElementsAre("p1"));
  const SendSpec repeat{
      .topic = "Once", .body = "once", .properties = Property("UNIQ_KEY", "AB10")};
  EXPECT_EQ(Send(client, broker, repeat), 0);
  EXPECT_THAT(VisibleBodies(client, broker, "Once"), ElementsAre("once"));

  ExpectAllOfThirdFormat(ctx, sim, broker, store);
}

SIM_TEST(StoreFormat, TheFourthKeepsAllThatASingleBrokerHad) {
  TestBroker broker(sim);
  Install(kFourthSingle, sim, broker);
  ASSERT_TRUE(broker.StartAndWait(ctx, KeysOfThirdFormat()));
  ctx.SleepFor(seconds(15)).value();

  ExpectAllOfFourthFormat(ctx, sim, broker, kFourthSingle);
}

// Each seed makes another member the leader.
SIM_TEST_SEEDS(StoreFormat, TheFourthKeepsAllThatADLedgerGroupHad, 3) {
  std::array members = {TestBroker(sim, "n0"), TestBroker(sim, "n1"), TestBroker(sim, "n2")};
  TestBroker& leader = members.at(sim.seed() % 3);
  StartKeptGroup(kFourthDLedger, sim, members, leader, KeysOfThirdFormat());
  ctx.SleepFor(seconds(30)).value();

  ExpectAllOfFourthFormat(ctx, sim, leader, kFourthDLedger);
}

// A kept controller and an empty NameServer, on one machine.
class KeptController {
 public:
  KeptController(sim::Simulation& sim, const std::string& folder, const std::string& id)
      : sim_(sim), machine_(sim.AddMachine(id)) {
    CopyToDisk(SourcePath("src/broker/testdata/" + folder), machine_.disk());
    sim.Start(machine_, "controller", [this, id](Context& ctx, runtime::Runtime& runtime) {
      KeyValues keys = {{"controllerDLegerGroup", "group1"},
                        {"controllerDLegerPeers", id + "-" + address()},
                        {"controllerDLegerSelfId", id},
                        {"controllerStorePath", "/store"},
                        {"authenticationEnabled", "true"},
                        {"innerClientAuthenticationCredentials", kInnerUser}};
      EXPECT_TRUE(controller::RunController(ctx, runtime, {.overrides = std::move(keys)}));
    });
    sim.Start(machine_, "namesrv", [](Context& ctx, runtime::Runtime& runtime) {
      EXPECT_TRUE(namesrv::RunNameServer(ctx, runtime, {}));
    });
  }
  KeptController(const KeptController&) = delete;
  KeptController& operator=(const KeptController&) = delete;
  ~KeptController() { sim_.PowerCut(machine_); }

  [[nodiscard]] std::string address() const { return machine_.ip().ToString() + ":9878"; }
  [[nodiscard]] std::string name_server() const { return machine_.ip().ToString() + ":9876"; }

 private:
  sim::Simulation& sim_;
  sim::Machine& machine_;
};

// n1 stopped first, so the controller's store has n0 alone in sync. In the end, the catalog gives
// its users and consumer groups to an added replica group.
SIM_TEST_OPTIONS(StoreFormat, TheFourthKeepsAllThatAControllerPairAndItsCatalogHad, 1,
                 WithWarnings()) {
  const KeptController controller(sim, "store-format-4/controlled/controller", "c0");
  TestBroker master(sim, "n0");
  TestBroker slave(sim, "n1");
  Install(kFourthControlled, sim, master, "n0");
  Install(kFourthControlled, sim, slave, "n1");
  KeyValues keys = KeysOfThirdFormat(
      {{"namesrvAddr", controller.name_server()}, {"catalogBrokerName", "broker-a"}});
  KeyValues keys_of_added = keys;
  keys_of_added.emplace_back("brokerName", "broker-b");
  keys.insert(keys.end(),
              {{"enableControllerMode", "true"}, {"controllerAddr", controller.address()}});
  slave.Start(keys);
  ctx.SleepFor(seconds(5)).value();
  EXPECT_THAT(TheWarnings().lines, testing::Contains(HasSubstr("this member is not in sync")));
  master.Start(keys);
  ctx.SleepFor(seconds(20)).value();

  ExpectAllOfFourthFormat(ctx, sim, master, kFourthControlled);

  TestBroker added(sim, "added");
  sim.StepWallClock(added.machine(),
                    AgeOf(kFourthControlled, sim, master) - AgeOf(kFourthControlled, sim, added));
  added.Start(keys_of_added);
  ctx.SleepFor(seconds(10)).value();
  TestClient client(ctx, sim);
  client.client().SignWith(access::SignerFor({"dave", "dave-secret"}));
  EXPECT_THAT(client.TextOf(added, RawRequest(RequestCode::kAuthListUser, {})),
              testing::AllOf(HasSubstr("alice"), testing::Not(HasSubstr("carol"))));
  EXPECT_THAT(
      client.TextOf(added, RawRequest(RequestCode::kGetSubscriptionGroupConfig, {{"group", "G"}})),
      HasSubstr(R"("retryMaxTimes":5)"));
}

// src/broker/testdata/README.md says what the stores of format 5 hold.
constexpr KeptStore kFifthSingle{"store-format-5/single", 1'799'464'681'230, 1'799'464'676'135};

// A single broker does not store its limits, so the test gives it those that it had.
void StartFifthSingle(Context& ctx, TestBroker& broker, TestClient& client) {
  EXPECT_TRUE(broker.StartAndWait(
      ctx, KeysOfThirdFormat({{"storedByteLimits", "User:dave=2000,Topic:Logs=3000"}})));
  client.client().SignWith(access::SignerFor({"root", "root-secret"}));
}

void ExpectKeptByteCounts(Context& ctx, sim::Simulation& sim, TestClient& root,
                          const TestBroker& broker) {
  const auto request = RawRequest(RequestCode::kGetBrokerRuntimeInfo, {{"inspect", "diskUsage"}});
  const auto usage = wire::FromJson<wire::DiskUsage>(root.Ask(broker, request).body).value();
  const auto has_share = [](const std::string& name, int64_t bytes) {
    return Contains(
        AllOf(Field(&wire::DiskShare::name, name), Field(&wire::DiskShare::retained_bytes, bytes)));
  };
  EXPECT_THAT(usage.topics, has_share("Logs", 2322));
  EXPECT_THAT(usage.users, has_share("dave", 1548));

  TestClient dave(ctx, sim);
  dave.client().SignWith(access::SignerFor({"dave", "dave-secret"}));
  const std::string body(1000, 'n');
  EXPECT_THAT(dave.Ask(broker, SendRequest({.topic = "Once", .body = body})).remark,
              HasSubstr("[STORAGE_LIMIT]User:dave"));
  EXPECT_THAT(root.Ask(broker, SendRequest({.topic = "Logs", .body = body})).remark,
              HasSubstr("[STORAGE_LIMIT]Topic:Logs"));
  EXPECT_EQ(Send(dave, broker, {.topic = "Logs", .body = "it fits"}), 3);
  EXPECT_THAT(
      VisibleBodies(root, broker, "Logs"),
      ElementsAre(std::string(600, 'x'), std::string(600, 'y'), std::string(600, 'z'), "it fits"));
}

// A member of a consumer group that reads the topic Mixed. It takes messages in any way in which
// a broker may offer them, because the tests do not prescribe how an owed message is delivered.
class MixedReader : public TestClient {
 public:
  MixedReader(Context& ctx, sim::Simulation& sim, const TestBroker& broker, std::string group,
              std::string_view id, std::string filter)
      : TestClient(ctx, sim),
        broker_(broker),
        group_(std::move(group)),
        filter_(std::move(filter)) {
    client().SignWith(access::SignerFor({"root", "root-secret"}));
    wire::HeartbeatData heartbeat = ConsumerHeartbeat(id, group_, "Mixed", filter_);
    heartbeat.consumer_data_set[0].consume_type =
        group_ == "MixedPops" ? wire::ConsumeType::kPop : wire::ConsumeType::kPassively;
    EXPECT_EQ(CodeOf(broker_, HeartbeatRequest(heartbeat)), ResponseCode::kSuccess);
  }

  // Pulls the topic and the retry topic from the committed offsets on.
  void Pull() {
    for (const std::string& topic : {std::string("Mixed"), "%RETRY%" + group_}) {
      const int64_t offset = std::max<int64_t>(0, Committed(*this, broker_, group_, topic, 0));
      Take(Ask(broker_,
               PullRequestOf(
                   {.group = group_, .topic = topic, .offset = offset, .subscription = filter_})));
    }
  }
  void Pop() {
    Take(Ask(broker_,
             PopRequestOf(
                 {.consumer_group = group_, .topic = "Mixed", .exp_type = "TAG", .exp = filter_})));
  }
  void HandleRequest(const std::shared_ptr<remoting::Connection>& connection,
                     wire::RemotingCommand request) override {
    if (request.request_code() != RequestCode::kConsumeMessageDirectly) return;
    Take(request);
    wire::RemotingCommand response = wire::MakeResponse(request, ResponseCode::kSuccess);
    response.body = Bytes::Copy(R"({"consumeResult":"CR_SUCCESS"})");
    connection->Reply(request, std::move(response));
  }

  [[nodiscard]] const std::set<std::string>& received() const { return received_; }

 private:
  void Take(const wire::RemotingCommand& messages) { received_.insert_range(BodiesOf(messages)); }

  const TestBroker& broker_;
  std::string group_;
  std::string filter_;
  std::set<std::string> received_;
};

// CURSOR-9. REQUIRES: `broker` has started less than subscriptionGraceMillis ago (MEMBERS-3).
void ExpectOwedMessagesToArrive(Context& ctx, sim::Simulation& sim, const TestBroker& broker) {
  // The old member has lived through the upgrade, and repeats its commit. A broker that had
  // forgotten the owed messages would now skip them.
  MixedReader old_puller(ctx, sim, broker, "MixedPulls", "old", "A");
  EXPECT_EQ(old_puller.CodeOf(broker, CommitRequest("MixedPulls", "Mixed", 0, 5)),
            ResponseCode::kSuccess);
  MixedReader new_puller(ctx, sim, broker, "MixedPulls", "new", "A || B");
  ctx.SleepFor(seconds(5)).value();
  new_puller.Pull();
  if (new_puller.received().empty()) new_puller.Pop();
  // MEMBERS-7: a pull may also bring A3 again.
  EXPECT_THAT(new_puller.received(),
              testing::AnyOf(ElementsAre("B1", "B4"), ElementsAre("A3", "B1", "B4")));

  MixedReader old_popper(ctx, sim, broker, "MixedPops", "old", "A");
  old_popper.Pop();
  MixedReader new_popper(ctx, sim, broker, "MixedPops", "new", "A || B");
  new_popper.Pop();
  EXPECT_THAT(new_popper.received(), ElementsAre("B1", "B4"));
  EXPECT_THAT(old_popper.received(), IsEmpty());
  EXPECT_THAT(old_puller.received(), IsEmpty());
}

// Returns the one entry of this kind that LIST_RECOVERABLE has, or an empty entry.
wire::Recoverable FindRecoverable(TestClient& client, const TestBroker& broker,
                                  std::string_view kind) {
  const auto response = client.Ask(broker, RawRequest(RequestCode::kListRecoverable, {}));
  auto items = wire::FromJson<wire::RecoverableList>(response.body).value().items;
  std::erase_if(items, [&](const wire::Recoverable& item) { return item.kind != kind; });
  EXPECT_EQ(items.size(), 1U) << kind;
  return items.empty() ? wire::Recoverable() : items.front();
}

void RecoverAndWait(Context& ctx, TestClient& client, const TestBroker& broker,
                    const wire::Recoverable& item) {
  EXPECT_EQ(item.state, wire::kRecoveryAvailable);
  const std::string order = wire::ToJson(wire::RecoveryOrder{.id = item.id});
  EXPECT_EQ(client.Ask(broker, RawRequest(RequestCode::kRecover, {}, order)).remark, "");
  ctx.SleepFor(seconds(5)).value();
}

void ExpectKeptRecoveries(Context& ctx, TestClient& client, const TestBroker& broker) {
  const wire::Recoverable deleted = FindRecoverable(client, broker, wire::kDeletedTopicKind);
  EXPECT_EQ(deleted.topic, "Gone");
  RecoverAndWait(ctx, client, broker, deleted);
  EXPECT_THAT(BodiesOf(client.Ask(broker, PullRequestOf({.group = "New", .topic = "Gone"}))),
              ElementsAre("g0", "g1", "g2", "parked"));
  EXPECT_EQ(Committed(client, broker, "G", "Gone", 0), 1);

  RecoverAndWait(ctx, client, broker, FindRecoverable(client, broker, wire::kPurgedTopicKind));
  EXPECT_THAT(BodiesOf(client.Ask(broker, PullRequestOf({.topic = "Purged", .offset = 1}))),
              ElementsAre("p1", "p0"));

  EXPECT_EQ(Committed(client, broker, "Reset", "T", 0), 18);
  RecoverAndWait(ctx, client, broker, FindRecoverable(client, broker, wire::kChangedOffsetsKind));
  EXPECT_EQ(Committed(client, broker, "Reset", "T", 0), 5);
}

SIM_TEST(StoreFormat, TheFifthKeepsAllThatTheFourthKeeps) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  Install(kFifthSingle, sim, broker);
  StartFifthSingle(ctx, broker, client);
  ctx.SleepFor(seconds(15)).value();

  ExpectAllOfFourthFormat(ctx, sim, broker, kFifthSingle);
}

SIM_TEST(StoreFormat, TheFifthKeepsTheBytesThatCountAgainstLimits) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  Install(kFifthSingle, sim, broker);
  StartFifthSingle(ctx, broker, client);

  ExpectKeptByteCounts(ctx, sim, client, broker);
}

SIM_TEST(StoreFormat, TheFifthDeliversOwedMessagesToTheMemberThatSelectsThem) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  Install(kFifthSingle, sim, broker);
  StartFifthSingle(ctx, broker, client);

  ExpectOwedMessagesToArrive(ctx, sim, broker);
}

SIM_TEST(StoreFormat, TheFifthCanUndoADeletionAPurgeAndAReset) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  Install(kFifthSingle, sim, broker);
  StartFifthSingle(ctx, broker, client);

  ExpectKeptRecoveries(ctx, client, broker);
}

// META-21.
SIM_TEST(StoreFormat, TheTablesOfTheFifthMoveIntoOneSnapshot) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  Install(kFifthSingle, sim, broker);
  ASSERT_TRUE(broker.disk().HasFile("/store/config/users.json"));
  StartFifthSingle(ctx, broker, client);
  ASSERT_TRUE(broker.StopAndWait(ctx));
  for (const char* file : {"users.json", "owedMessages.json.twin", "metadataCheckpoint.json"}) {
    EXPECT_FALSE(broker.disk().HasFile(fmt::format("/store/config/{}", file))) << file;
  }

  client.Disconnect(broker);
  StartFifthSingle(ctx, broker, client);
  ExpectKeptByteCounts(ctx, sim, client, broker);
  ExpectOwedMessagesToArrive(ctx, sim, broker);
  ExpectKeptRecoveries(ctx, client, broker);
}

SIM_TEST(StoreFormat, TheFifthKeepsWhoHasChangedWhat) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  Install(kFifthSingle, sim, broker);
  StartFifthSingle(ctx, broker, client);

  const auto response = client.Ask(broker, RawRequest(RequestCode::kListChanges, {}, "{}"));
  EXPECT_THAT(wire::FromJson<wire::ChangePage>(response.body).value().changes,
              Contains(AllOf(Field(&wire::ChangeEntry::action, "DELETE_TOPIC_IN_BROKER"),
                             Field(&wire::ChangeEntry::subject, "topic Gone"),
                             Field(&wire::ChangeEntry::user, "root"))));
}

// META-5. After a kill, the newest changes are in records alone.
SIM_TEST(StoreFormat, TheRecordsOfTheFifthRebuildItsNewTables) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  Install(kFifthSingle, sim, broker);
  for (const char* table : {"metadataCheckpoint", "storedBytes", "owedMessages", "popLeases",
                            "subscriptions", "recoveries"}) {
    const std::string path = fmt::format("/store/config/{}.json", table);
    ASSERT_TRUE(broker.disk().RemoveFile(path).has_value()) << path;
    for (const char* ending : {".twin", ".bak", ".twin.bak"}) {
      static_cast<void>(broker.disk().RemoveFile(path + ending));  // Only some have a backup.
    }
  }
  StartFifthSingle(ctx, broker, client);

  ExpectKeptByteCounts(ctx, sim, client, broker);
  ExpectOwedMessagesToArrive(ctx, sim, broker);
  ExpectKeptRecoveries(ctx, client, broker);
}

constexpr KeptStore kFifthSites{"store-format-5/sites", 1'799'464'672'782};

wire::SiteStatus SiteStatusOf(TestClient& client, const TestBroker& broker) {
  const auto response = client.Ask(broker, RawRequest(RequestCode::kGetSiteStatus, {}));
  EXPECT_EQ(response.response_code(), ResponseCode::kSuccess) << response.remark;
  return wire::FromJson<wire::SiteStatus>(response.body).value_or(wire::SiteStatus());
}

// Returns "site role" of each member.
std::multiset<std::string> RolesIn(const wire::SiteStatus& status) {
  std::multiset<std::string> roles;
  for (const wire::SiteMember& member : status.members) {
    roles.insert(fmt::format("{} {}", member.site, member.is_learner ? "learner" : "voter"));
  }
  return roles;
}

// The DLedger group whose west has taken over. Its dLegerPeers still has n0 in the east as the
// only voter, so the members know of the takeover from their stores alone.
struct KeptSites {
  KeptSites(Context& ctx, sim::Simulation& sim)
      : members{TestBroker(sim, "n0"), TestBroker(sim, "n1"), TestBroker(sim, "n2")},
        client(ctx, sim) {
    client.client().SignWith(access::SignerFor({"root", "root-secret"}));
    for (TestBroker& member : members) Install(kFifthSites, sim, member, member.machine().name());
  }

  void Start(size_t index, const KeyValues& more = {{"storedByteLimits", "Topic:T=1000000"}}) {
    const auto ip = [&](size_t of) { return members.at(of).machine().ip().ToString(); };
    const std::string peers =
        fmt::format("n0-{}:10912;n1-{}:10912/learner;n2-{}:10912/learner", ip(0), ip(1), ip(2));
    KeyValues keys = KeysOfThirdFormat(more);
    keys.insert(keys.end(), {{"enableDLegerCommitLog", "true"},
                             {"dLegerPeers", peers},
                             {"dLegerSelfId", members.at(index).machine().name()},
                             {"zone", index == 0 ? "east" : "west"}});
    members.at(index).Start(std::move(keys));
  }
  TestBroker& LeaderInTheWest() {
    return SiteStatusOf(client, members[1]).is_master ? members[1] : members[2];
  }

  std::array<TestBroker, 3> members;
  TestClient client;
};

SIM_TEST_SEEDS(StoreFormat, TheFifthElectsAtTheSiteThatHasTakenOver, 3) {
  KeptSites group(ctx, sim);
  group.Start(0);
  ctx.SleepFor(seconds(15)).value();
  EXPECT_FALSE(SiteStatusOf(group.client, group.members[0]).is_master);
  group.Start(1);
  group.Start(2);
  ctx.SleepFor(seconds(15)).value();

  const TestBroker& leader = group.LeaderInTheWest();
  const wire::SiteStatus status = SiteStatusOf(group.client, leader);
  EXPECT_TRUE(status.is_master);
  EXPECT_EQ(status.home, "west");
  EXPECT_EQ(status.generation, 1);
  EXPECT_THAT(RolesIn(status), ElementsAre("east learner", "west voter", "west voter"));
  ExpectPlainMessagesAndGroup(group.client, leader, 20);
  EXPECT_EQ(Send(group.client, leader, {}), 20);
}

SIM_TEST(StoreFormat, TheFifthKnowsTheSiteOfAnAbsentMember) {
  KeptSites group(ctx, sim);
  group.Start(1);
  group.Start(2);
  ctx.SleepFor(seconds(15)).value();

  const wire::SiteStatus status = SiteStatusOf(group.client, group.LeaderInTheWest());
  EXPECT_TRUE(status.is_master);
  EXPECT_THAT(RolesIn(status), ElementsAre("east learner", "west voter", "west voter"));
}

// SHARED-3.
SIM_TEST(StoreFormat, TheFifthPassesASharedSettingOnToAMemberWithANewDisk) {
  KeptSites group(ctx, sim);
  group.members[0].disk().Wipe();
  group.Start(1);
  group.Start(2);
  ctx.SleepFor(seconds(15)).value();
  group.Start(0, {});
  ctx.SleepFor(seconds(15)).value();

  EXPECT_THAT(group.client.TextOf(group.members[0], RawRequest(RequestCode::kGetBrokerConfig, {})),
              HasSubstr("T=1000000"));
}

SIM_TEST(StoreFormat, TheFifthRecoversTheRecordsThatAMemberHasSaved) {
  KeptSites group(ctx, sim);
  for (const size_t index : {0, 1, 2}) group.Start(index);
  ctx.SleepFor(seconds(15)).value();
  TestBroker& leader = group.LeaderInTheWest();
  TestClient& client = group.client;

  // SITE-16. This consumer has read the two saved messages of T, where the log now has m15 and m16.
  EXPECT_EQ(Number(client.Ask(leader, PullRequestOf({.offset = 17})), "nextBeginOffset"), 15);

  const wire::Recoverable saved = FindRecoverable(client, leader, wire::kSavedRecordsKind);
  EXPECT_TRUE(saved.was_acknowledged);
  EXPECT_THAT(saved.message_counts, ElementsAre(Pair("East", 1), Pair("T", 2), Pair("W", 1)));
  RecoverAndWait(ctx, client, leader, saved);
  EXPECT_EQ(FindRecoverable(client, leader, wire::kSavedRecordsKind).state, wire::kRecoveryDone);
  EXPECT_THAT(BodiesOf(client.Ask(leader, PullRequestOf({.offset = 15}))),
              ElementsAre("m15", "m16", "m17", "m18", "m19", "saved 0", "saved 1"));
  EXPECT_THAT(VisibleBodies(client, leader, "East"), ElementsAre("saved 2"));
  ctx.SleepFor(seconds(478) - AgeOf(kFifthSites, sim, leader)).value();
  EXPECT_THAT(VisibleBodies(client, leader, "W"), IsEmpty());
  ctx.SleepFor(seconds(4)).value();
  EXPECT_THAT(VisibleBodies(client, leader, "W"), ElementsAre("saved timer"));
}

// No message waits in this store. Its time is that of the stop.
constexpr KeptStore kFifthControlled{"store-format-5/controlled", 1'799'464'684'804};

// SITE-23. The west still has asyncLearner, so it may lead only by what its store says.
SIM_TEST(StoreFormat, TheFifthKeepsASwitchOfSitesInControllerMode) {
  const KeptController east_controller(sim, "store-format-5/controlled/c0", "c0");
  const KeptController west_controller(sim, "store-format-5/controlled/c1", "c1");
  TestBroker east(sim, "n0");
  TestBroker west(sim, "n1");
  const auto start = [&](TestBroker& member, const KeptController& controller, const char* zone) {
    Install(kFifthControlled, sim, member, member.machine().name());
    member.Start(KeysOfThirdFormat({{"namesrvAddr", west_controller.name_server()},
                                    {"enableControllerMode", "true"},
                                    {"controllerAddr", controller.address()},
                                    {"zone", zone},
                                    {"asyncLearner", &member == &west ? "true" : "false"}}));
  };
  TestClient client(ctx, sim);
  client.client().SignWith(access::SignerFor({"root", "root-secret"}));
  start(west, west_controller, "west");
  ctx.SleepFor(seconds(15)).value();
  EXPECT_TRUE(SiteStatusOf(client, west).is_master);
  start(east, east_controller, "east");
  ctx.SleepFor(seconds(15)).value();

  const wire::SiteStatus status = SiteStatusOf(client, west);
  EXPECT_EQ(status.home, "west");
  EXPECT_THAT(RolesIn(status), ElementsAre("east learner", "west voter"));
  EXPECT_THAT(status.members, Contains(AllOf(Field(&wire::SiteMember::site, "east"),
                                             Field(&wire::SiteMember::follows, true))));
  ExpectPlainMessagesAndGroup(client, west, 20);
  EXPECT_EQ(Send(client, west, {}), 20);
}

// CONTROLLER-15, CONTROLLER-16. Brokers learn both from the replies to their heartbeats.
SIM_TEST(StoreFormat, TheControllersOfTheFifthKeepAFloorAndADroppedSet) {
  const KeptController east(sim, "store-format-5/controlled/c0", "c0");
  const KeptController west(sim, "store-format-5/controlled/c1", "c1");
  ctx.SleepFor(seconds(1)).value();
  TestClient client(ctx, sim);
  client.client().SignWith(access::SignerFor({"inner", "inner-secret"}));
  const auto reply_of = [&](const KeptController& controller) {
    const raft::Heartbeat heartbeat{
        .cluster = "c", .group = "broker-a", .sender = {.id = "new", .address = "new:10911"}};
    const auto request =
        RawRequest(static_cast<RequestCode>(raft::kHeartbeatCode), {}, wire::ToJson(heartbeat));
    Context limited = ctx.WithTimeout(seconds(10));
    const auto response = client.client().Call(limited, controller.address(), request).value();
    return wire::FromJson<raft::HeartbeatReply>(response.body).value();
  };

  const raft::InSyncSet none;
  EXPECT_EQ(wire::ToJson(reply_of(west).witness.record.in_sync.value_or(none).floor),
            R"({"epoch":3,"offset":7001,"term":2})");
  EXPECT_EQ(reply_of(east).dropped.value_or(none).leader, "2eca2acc3444cd8");
}

}  // namespace
}  // namespace rmq::broker
