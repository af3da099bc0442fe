// Transactions: BROKER-80 to BROKER-88.

#include "broker/deferred/transactions.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/broker_for_test.h"
#include "wire/admin_headers.h"
#include "wire/client_headers.h"
#include "wire/message.h"
#include "wire/message_id.h"
#include "wire/message_properties.h"
#include "wire/offset_headers.h"

namespace rmq::broker {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using testing::SizeIs;
using wire::RemotingCommand;
using wire::RequestCode;
using wire::ResponseCode;
using wire::TransactionType;

// A half message and what its producer knows of it.
struct Prepared {
  int64_t half = -1;      // its offset in the half topic
  int64_t position = -1;  // in the log
  std::string key;
};

Prepared Prepare(TestClient& client, const TestBroker& broker, const std::string& body,
                 const std::string& properties = "") {
  const RemotingCommand sent = client.Ask(
      broker, SendRequest({.body = body,
                           .properties = Property("TRAN_MSG", "true") + Property("PGROUP", "P") +
                                         Property("UNIQ_KEY", body) + properties}));
  EXPECT_EQ(sent.response_code(), ResponseCode::kSuccess);
  const auto id = wire::OffsetMessageId::Parse(*sent.ext_fields.Find("msgId")).value();
  return {.half = Number(sent, "queueOffset"), .position = id.physical_offset.value, .key = body};
}

ResponseCode End(TestClient& client, const TestBroker& broker, const Prepared& prepared,
                 TransactionType outcome, const std::string& group = "P") {
  return client.CodeOf(broker,
                       wire::MakeRequest(RequestCode::kEndTransaction,
                                         wire::EndTransactionRequestHeader{
                                             .producer_group = group,
                                             .tran_state_table_offset = prepared.half,
                                             .commit_log_offset = prepared.position,
                                             .commit_or_rollback = static_cast<int32_t>(outcome),
                                             .msg_id = prepared.key}));
}

void JoinProducers(TestClient& client, const TestBroker& broker) {
  wire::HeartbeatData heartbeat{.client_id = "me"};
  heartbeat.producer_data_set.push_back({.group_name = "P"});
  client.Ask(broker, HeartbeatRequest(heartbeat));
}

// BROKER-80, BROKER-81.
SIM_TEST(Transactions, ShowAMessageWhenItIsCommitted) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  const Prepared yes = Prepare(client, broker, "yes", Property("TAGS", "red"));
  const Prepared no = Prepare(client, broker, "no");
  EXPECT_EQ(no.half, 1);
  EXPECT_THAT(VisibleBodies(client, broker), IsEmpty());
  EXPECT_EQ(End(client, broker, yes, TransactionType::kCommit), ResponseCode::kSuccess);
  EXPECT_EQ(End(client, broker, no, TransactionType::kRollback), ResponseCode::kSuccess);
  const RemotingCommand pulled = client.Ask(broker, PullRequestOf({}));
  ASSERT_THAT(BodiesOf(pulled), ElementsAre("yes"));
  const auto message = wire::DecodeStoredMessage(pulled.body.view()).value();
  EXPECT_EQ(message.sys_flag & 12, 8);
  EXPECT_EQ(message.prepared_transaction_offset.value, yes.position);
  const wire::PropertiesView properties(message.properties);
  EXPECT_EQ(properties.Find("TAGS"), "red");
  EXPECT_EQ(properties.Find("__transactionId__"), "yes");
  EXPECT_EQ(properties.Find("REAL_TOPIC"), std::nullopt);
}

// BROKER-81.
SIM_TEST(Transactions, RefuseACommitWhoseSyncFails) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  broker.UseDefaultFlushMode();
  ASSERT_TRUE(broker.StartAndWait(ctx));
  const Prepared prepared = Prepare(client, broker, "order");
  ASSERT_TRUE(ctx.SleepFor(milliseconds(1500)).has_value());  // The new topic is saved meanwhile.
  broker.disk().FailNextSync(sim::SyncFailure::kRevertCache);

  EXPECT_EQ(End(client, broker, prepared, TransactionType::kCommit), ResponseCode::kSystemError);
}

// BROKER-81, RECOVER-8.
SIM_TEST(Transactions, PromiseNoRecoveryOfACommitWhoseSyncFails) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  broker.UseDefaultFlushMode();
  ASSERT_TRUE(broker.StartAndWait(ctx));
  const Prepared prepared = Prepare(client, broker, "order");
  client.Ask(broker, wire::MakeRequest(RequestCode::kDeleteTopicInBroker,
                                       wire::DeleteTopicRequestHeader{"T"}));
  ASSERT_TRUE(ctx.SleepFor(seconds(1)).has_value());
  broker.disk().FailNextSync(sim::SyncFailure::kRevertCache);

  EXPECT_EQ(End(client, broker, prepared, TransactionType::kCommit), ResponseCode::kSystemError);
}

// BROKER-83.
SIM_TEST(Transactions, AreEachCheckedWithAllProducersInTurn) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  TestClient other(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(
      ctx, {{"transactionCheckInterval", "5000"}, {"transactionTimeOut", "0"}}));
  JoinProducers(client, broker);
  other.Ask(broker,
            HeartbeatRequest({.client_id = "other", .producer_data_set = {{.group_name = "P"}}}));
  Prepare(client, broker, "a");
  Prepare(client, broker, "b");
  ctx.SleepFor(seconds(12)).value();
  ASSERT_THAT(other.asked(), SizeIs(2));
  EXPECT_NE(other.asked()[0].ext_fields.Find("msgId"), other.asked()[1].ext_fields.Find("msgId"));
}

// BROKER-82.
SIM_TEST(Transactions, ReportNoRepeatedCommitOfAPurgedMessage) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  const Prepared purged = Prepare(client, broker, "purged");
  End(client, broker, purged, TransactionType::kCommit);
  ASSERT_EQ(client.CodeOf(broker, wire::MakeRequest(wire::RequestCode::kPurgeTopic,
                                                    wire::PurgeTopicRequestHeader{"T"})),
            ResponseCode::kSuccess);
  EXPECT_EQ(End(client, broker, purged, TransactionType::kCommit), ResponseCode::kSuccess);
  EXPECT_EQ(Dropped(client, broker)["commit_after_rollback"], 0);
}

// BROKER-82, M35.
SIM_TEST(Transactions, EndOnceWhateverIsSaidLater) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  const Prepared yes = Prepare(client, broker, "yes");
  const Prepared no = Prepare(client, broker, "no");
  End(client, broker, no, TransactionType::kRollback);
  for (int i = 0; i < 2; ++i) {
    EXPECT_EQ(End(client, broker, yes, TransactionType::kCommit), ResponseCode::kSuccess);
    EXPECT_EQ(End(client, broker, no, TransactionType::kCommit), ResponseCode::kSuccess);
  }
  EXPECT_THAT(VisibleBodies(client, broker), ElementsAre("yes"));
  EXPECT_EQ(Dropped(client, broker), (DropCounts{{"commit_after_rollback", 2}}));
}

// BROKER-81: in Java's words.
SIM_TEST(Transactions, AreEndedByTheirOwnProducersAlone) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  const Prepared prepared = Prepare(client, broker, "mine");
  const auto commit = [&](const Prepared& which, const std::string& group) {
    return End(client, broker, which, TransactionType::kCommit, group);
  };
  EXPECT_EQ(commit(prepared, "other"), ResponseCode::kSystemError);
  EXPECT_EQ(commit({.half = 7, .position = prepared.position}, "P"), ResponseCode::kSystemError);
  EXPECT_EQ(commit({.half = 0, .position = 12'345}, "P"), ResponseCode::kSystemError);
  EXPECT_THAT(VisibleBodies(client, broker), IsEmpty());
}

// BROKER-83.
SIM_TEST(Transactions, AreCheckedWithTheirProducers) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(
      ctx, {{"transactionCheckInterval", "1000"}, {"transactionTimeOut", "3000"}}));
  JoinProducers(client, broker);
  const Prepared prepared = Prepare(client, broker, "forgotten");
  Prepare(client, broker, "patient", Property("CHECK_IMMUNITY_TIME_IN_SECONDS", "60"));
  ctx.SleepFor(milliseconds(2900)).value();
  EXPECT_EQ(client.asked(RequestCode::kCheckTransactionState), 0U);
  ctx.SleepFor(milliseconds(1200)).value();  // The next round may be a whole interval away.
  ASSERT_EQ(client.asked(RequestCode::kCheckTransactionState), 1U);
  const RemotingCommand& question = client.asked().back();
  const auto header =
      wire::DecodeHeader<wire::CheckTransactionStateRequestHeader>(question).value();
  EXPECT_EQ(header.commit_log_offset, prepared.position);
  EXPECT_EQ(header.tran_state_table_offset, prepared.half);
  EXPECT_EQ(header.transaction_id, "forgotten");
  const auto message = wire::DecodeStoredMessage(question.body.view()).value();
  EXPECT_EQ(message.topic, "T");
  EXPECT_EQ(AsText(message.body), "forgotten");
  EXPECT_EQ(wire::PropertiesView(message.properties).Find("TRANSACTION_CHECK_TIMES"), "1");
}

// BROKER-84, BROKER-85, M34.
SIM_TEST(Transactions, AreGivenUpAfterTheLastCheckUntilAnOperatorResumesThem) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"transactionCheckInterval", "1000"},
                                        {"transactionTimeOut", "0"},
                                        {"transactionCheckMax", "2"}}));
  Prepare(client, broker, "forgotten");
  ctx.SleepFor(seconds(10)).value();  // No producer could have been asked.
  EXPECT_THAT(VisibleBodies(client, broker, "TRANS_CHECK_MAX_TIME_TOPIC"), IsEmpty());
  JoinProducers(client, broker);
  ctx.SleepFor(milliseconds(3500)).value();
  EXPECT_EQ(client.asked(RequestCode::kCheckTransactionState), 2U);
  client.Disconnect(broker);
  const RemotingCommand pulled =
      client.Ask(broker, PullRequestOf({.topic = "TRANS_CHECK_MAX_TIME_TOPIC"}));
  ASSERT_THAT(BodiesOf(pulled), ElementsAre("forgotten"));

  const auto given_up = wire::DecodeStoredMessage(pulled.body.view()).value();
  const wire::OffsetMessageId id{given_up.store_host, given_up.physical_offset};
  EXPECT_EQ(client.CodeOf(broker, RawRequest(RequestCode::kResumeCheckHalfMessage,
                                             {{"msgId", id.ToString()}})),
            ResponseCode::kSuccess);
  JoinProducers(client, broker);
  ctx.SleepFor(milliseconds(1500)).value();
  ASSERT_EQ(client.asked(RequestCode::kCheckTransactionState), 3U);
  const auto header =
      wire::DecodeHeader<wire::CheckTransactionStateRequestHeader>(client.asked().back()).value();
  End(client, broker,
      {.half = header.tran_state_table_offset, .position = header.commit_log_offset},
      TransactionType::kCommit);
  EXPECT_THAT(VisibleBodies(client, broker), ElementsAre("forgotten"));
}

// BROKER-86: what the broker remembers of them survives a clean stop and a power cut, and what
// it forgets costs no message and shows none twice.
SIM_TEST_SEEDS(Transactions, SurviveWhateverStopsTheBroker, /*seeds=*/20) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  runtime::Random& random = sim.runtime().random();
  const KeyValues keys = {{"flushDiskType", "SYNC_FLUSH"},
                          {"transactionCheckInterval", "1000"},
                          {"transactionOpBatchInterval", "200"},
                          {"transactionTimeOut", "0"}};
  ASSERT_TRUE(broker.StartAndWait(ctx, keys));
  const Prepared committed = Prepare(client, broker, "committed");
  const Prepared open = Prepare(client, broker, "open");
  const Prepared rolled_back = Prepare(client, broker, "rolled back");
  End(client, broker, committed, TransactionType::kCommit);
  End(client, broker, rolled_back, TransactionType::kRollback);
  ctx.SleepFor(milliseconds(random.Draw("test: pause", 0, 1000))).value();
  if (random.Draw("test: how", 0, 2) == 0) {
    ASSERT_TRUE(broker.StopAndWait(ctx));
  } else {
    broker.PowerCut();
  }
  ASSERT_TRUE(broker.StartAndWait(ctx));
  client.Disconnect(broker);
  // Producers say the same again.
  End(client, broker, committed, TransactionType::kCommit);
  End(client, broker, rolled_back, TransactionType::kRollback);
  EXPECT_EQ(End(client, broker, open, TransactionType::kCommit), ResponseCode::kSuccess);
  EXPECT_THAT(VisibleBodies(client, broker), ElementsAre("committed", "open"));
}

// BROKER-80: a transaction with a delay.
SIM_TEST(Transactions, DelayAMessageFromItsCommitOn) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  const Prepared prepared = Prepare(client, broker, "later", Property("DELAY", "2"));
  ctx.SleepFor(seconds(10)).value();
  End(client, broker, prepared, TransactionType::kCommit);
  ctx.SleepFor(seconds(4)).value();
  EXPECT_THAT(VisibleBodies(client, broker), IsEmpty());
  ctx.SleepFor(seconds(2)).value();
  EXPECT_THAT(VisibleBodies(client, broker), ElementsAre("later"));
}

// BROKER-81: the producer of "old" knows the offsets that a power cut has given to "new".
SIM_TEST(Transactions, AreNotEndedForAnotherMessageAtTheirPlace) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  Prepared lost = Prepare(client, broker, "new");
  lost.key = "old";
  EXPECT_EQ(End(client, broker, lost, TransactionType::kCommit), ResponseCode::kSystemError);
  EXPECT_THAT(VisibleBodies(client, broker), IsEmpty());
  EXPECT_THAT(client.TextOf(broker, RawRequest(RequestCode::kGetBrokerRuntimeInfo, {})),
              testing::HasSubstr(R"("transactionsOpen":"1")"));
  EXPECT_EQ(Dropped(client, broker), (DropCounts{{"unreadable", 1}}));
}

// BROKER-86, M35: the first kill takes the marks of both; other marks follow before the second.
SIM_TEST(Transactions, StayCommittedThroughTwoKills) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  const std::vector<Prepared> both = {Prepare(client, broker, "plain"),
                                      Prepare(client, broker, "delayed", Property("DELAY", "1"))};
  for (const Prepared& one : both) End(client, broker, one, TransactionType::kCommit);
  broker.Kill();
  ASSERT_TRUE(broker.StartAndWait(ctx));
  client.Disconnect(broker);
  for (int i = 0; i < 5; ++i) {
    End(client, broker, Prepare(client, broker, "other"), TransactionType::kRollback);
    ctx.SleepFor(seconds(4)).value();
  }
  broker.Kill();
  ASSERT_TRUE(broker.StartAndWait(ctx));
  client.Disconnect(broker);
  for (const Prepared& one : both) End(client, broker, one, TransactionType::kCommit);
  ctx.SleepFor(seconds(2)).value();
  EXPECT_THAT(VisibleBodies(client, broker), ElementsAre("plain", "delayed"));
}

// BROKER-72, BROKER-86. The kill comes before the op message is written.
SIM_TEST(Transactions, StayCommittedThroughAKillWhenTheirMessageIsPurged) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"transactionOpBatchInterval", "60000"}}));
  const Prepared open = Prepare(client, broker, "open");
  const Prepared purged = Prepare(client, broker, "purged");
  End(client, broker, purged, TransactionType::kCommit);
  ASSERT_EQ(client.CodeOf(broker, wire::MakeRequest(wire::RequestCode::kPurgeTopic,
                                                    wire::PurgeTopicRequestHeader{"T"})),
            ResponseCode::kSuccess);
  broker.Kill();
  ASSERT_TRUE(broker.StartAndWait(ctx));
  client.Disconnect(broker);
  End(client, broker, purged, TransactionType::kCommit);
  End(client, broker, open, TransactionType::kCommit);
  EXPECT_THAT(BodiesOf(client.Ask(broker, PullRequestOf({.offset = 1}))), ElementsAre("open"));
}

// BROKER-86, M34.
SIM_TEST(Transactions, StayGivenUpThroughAKill) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"transactionCheckInterval", "1000"},
                                        {"transactionTimeOut", "0"},
                                        {"transactionCheckMax", "0"}}));
  Prepare(client, broker, "forgotten");
  ctx.SleepFor(milliseconds(1500)).value();
  broker.Kill();
  ASSERT_TRUE(broker.StartAndWait(ctx));
  ctx.SleepFor(seconds(3)).value();
  EXPECT_THAT(VisibleBodies(client, broker, "TRANS_CHECK_MAX_TIME_TOPIC"), SizeIs(1));
}

// BROKER-78. The sector holds a mark, which the start reads.
SIM_TEST(Transactions, LetTheBrokerStartWithABadSector) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  const Prepared open = Prepare(client, broker, "open");
  const SendSpec filler{.topic = "other", .body = std::string(50'000, 'x')};
  Send(client, broker, filler);
  const Prepared ended = Prepare(client, broker, "ended");
  End(client, broker, ended, TransactionType::kRollback);
  ctx.SleepFor(seconds(4)).value();
  for (int i = 0; i < 70; ++i) Send(client, broker, filler);
  ASSERT_TRUE(broker.StopAndWait(ctx));
  broker.disk().BreakSector("/store/commitlog/00000000000000000000", ended.position).value();
  broker.disk().DropCache();
  ASSERT_TRUE(broker.StartAndWait(ctx));
  client.Disconnect(broker);
  End(client, broker, open, TransactionType::kCommit);
  EXPECT_THAT(VisibleBodies(client, broker), ElementsAre("open"));
}

SIM_TEST(Transactions, DoNotKeepAStopWaitingForTheNextFlush) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"flushIntervalCommitLog", "8000"}}));
  End(client, broker, Prepare(client, broker, "yes"), TransactionType::kCommit);
  const Tick began = ctx.Now();
  ASSERT_TRUE(broker.StopAndWait(ctx));
  EXPECT_LT(ctx.Now() - began, milliseconds(500));
}

// Keeps the producer connected, and returns how often it was asked meanwhile.
size_t ChecksWithin(Context& ctx, TestClient& client, const TestBroker& broker, seconds time) {
  const size_t before = client.asked(RequestCode::kCheckTransactionState);
  client.Disconnect(broker);
  for (const Tick end = ctx.Now() + time; ctx.Now() < end;) {
    JoinProducers(client, broker);
    ctx.SleepUntil(std::min(end, ctx.Now() + seconds(30))).value();
  }
  return client.asked(RequestCode::kCheckTransactionState) - before;
}

// BROKER-83.
SIM_TEST(Transactions, KeepTheirImmunityThroughARestart) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"transactionCheckInterval", "5000"}}));
  Prepare(client, broker, "slow", Property("CHECK_IMMUNITY_TIME_IN_SECONDS", "600"));
  ctx.SleepFor(seconds(100)).value();
  broker.Kill();
  ctx.SleepFor(seconds(100)).value();
  ASSERT_TRUE(broker.StartAndWait(ctx));
  EXPECT_EQ(ChecksWithin(ctx, client, broker, seconds(398)), 0U);
  EXPECT_GE(ChecksWithin(ctx, client, broker, seconds(8)), 1U);
}

// BROKER-83.
SIM_TEST(Transactions, WaitForTheTimeoutAcrossARestartIfTheirImmunityIsMinusOne) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(
      ctx, {{"transactionCheckInterval", "1000"}, {"transactionTimeOut", "20000"}}));
  Prepare(client, broker, "usual", Property("CHECK_IMMUNITY_TIME_IN_SECONDS", "-1"));
  EXPECT_EQ(ChecksWithin(ctx, client, broker, seconds(10)), 0U);
  ASSERT_TRUE(broker.StopAndWait(ctx));
  ASSERT_TRUE(broker.StartAndWait(ctx));
  EXPECT_EQ(ChecksWithin(ctx, client, broker, seconds(9)), 0U);
  EXPECT_GE(ChecksWithin(ctx, client, broker, seconds(3)), 1U);
}

// BROKER-84: the age counts across starts, and producers still get their chance.
SIM_TEST(Transactions, AreGivenUpForTheirAgeOnceProducersHaveHadTimeToCome) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"fileReservedTime", "1"}}));
  Prepare(client, broker, "forgotten");
  ASSERT_TRUE(broker.StopAndWait(ctx));
  ctx.SleepFor(hours(2)).value();
  ASSERT_TRUE(broker.StartAndWait(ctx));
  ctx.SleepFor(minutes(7)).value();
  EXPECT_THAT(VisibleBodies(client, broker, "TRANS_CHECK_MAX_TIME_TOPIC"), IsEmpty());
  ctx.SleepFor(minutes(1)).value();
  EXPECT_THAT(VisibleBodies(client, broker, "TRANS_CHECK_MAX_TIME_TOPIC"), SizeIs(1));
}

// BROKER-84.
SIM_TEST(Transactions, AreCheckedAfterAnImmunityThatIsLongerThanTheRetention) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"fileReservedTime", "1"}}));
  Prepare(client, broker, "slow", Property("CHECK_IMMUNITY_TIME_IN_SECONDS", "4000"));
  ctx.SleepFor(seconds(3990)).value();
  EXPECT_GE(ChecksWithin(ctx, client, broker, seconds(60)), 1U);
}

// A broker that has given up the transaction "late", and gives up no other.
struct GivenUpTransaction {
  GivenUpTransaction(Context& ctx, sim::Simulation& sim, KeyValues keys = {})
      : broker(sim), client(ctx, sim) {
    keys.insert(keys.end(), {{"transactionCheckInterval", "1000"}, {"transactionTimeOut", "0"}});
    EXPECT_TRUE(broker.StartAndWait(ctx, std::move(keys)));
    client.Ask(broker, ConfigRequest("transactionCheckMax=0"));
    prepared = Prepare(client, broker, "late");
    ctx.SleepFor(milliseconds(1500)).value();
    client.Ask(broker, ConfigRequest("transactionCheckMax=15"));
    const RemotingCommand pulled =
        client.Ask(broker, PullRequestOf({.topic = "TRANS_CHECK_MAX_TIME_TOPIC"}));
    const auto copy = wire::DecodeStoredMessage(pulled.body.view()).value();
    id = wire::OffsetMessageId{copy.store_host, copy.physical_offset}.ToString();
  }
  ResponseCode Commit() { return End(client, broker, prepared, TransactionType::kCommit); }
  ResponseCode Resume() {
    return client.CodeOf(broker, RawRequest(RequestCode::kResumeCheckHalfMessage, {{"msgId", id}}));
  }
  std::string open_count() { return RuntimeInfo(client, broker)["transactionsOpen"]; }

  TestBroker broker;
  TestClient client;
  Prepared prepared;
  std::string id;  // of its copy in TRANS_CHECK_MAX_TIME_TOPIC
};

// BROKER-82, BROKER-105.
SIM_TEST_SEEDS(Transactions, DeliverOnceForACommitThatComesAfterTheyWereGivenUp, /*seeds=*/6) {
  const bool indexes = sim.runtime().random().Draw("test: index", 0, 2) == 0;
  GivenUpTransaction late(ctx, sim, {{"messageIndexEnable", indexes ? "true" : "false"}});
  EXPECT_EQ(late.Commit(), ResponseCode::kSuccess);
  EXPECT_THAT(VisibleBodies(late.client, late.broker), ElementsAre("late"));
  EXPECT_EQ(late.Commit(), ResponseCode::kSuccess);
  EXPECT_EQ(Dropped(late.client, late.broker), (DropCounts{{"transaction_given_up", 1}}));
  late.broker.Kill();
  ASSERT_TRUE(late.broker.StartAndWait(ctx));
  late.client.Disconnect(late.broker);
  EXPECT_EQ(late.Commit(), ResponseCode::kSuccess);
  EXPECT_EQ(late.Resume(), ResponseCode::kSuccess);
  EXPECT_EQ(ChecksWithin(ctx, late.client, late.broker, seconds(3)), 0U);
  EXPECT_THAT(VisibleBodies(late.client, late.broker), ElementsAre("late"));
  EXPECT_THAT(Dropped(late.client, late.broker), IsEmpty());
}

// BROKER-85.
SIM_TEST(Transactions, AreOpenedOnceHoweverOftenTheyAreResumed) {
  GivenUpTransaction late(ctx, sim);
  EXPECT_EQ(late.Resume(), ResponseCode::kSuccess);
  EXPECT_EQ(late.Resume(), ResponseCode::kSuccess);
  EXPECT_EQ(late.open_count(), "1");
  EXPECT_EQ(late.Commit(), ResponseCode::kSuccess);
  EXPECT_EQ(late.open_count(), "0");
  EXPECT_THAT(VisibleBodies(late.client, late.broker), ElementsAre("late"));
}

// BROKER-82.
SIM_TEST(Transactions, StayRolledBackAfterTheyWereGivenUp) {
  GivenUpTransaction late(ctx, sim);
  End(late.client, late.broker, late.prepared, TransactionType::kRollback);
  late.Commit();
  late.Resume();
  EXPECT_EQ(late.open_count(), "0");
  EXPECT_THAT(VisibleBodies(late.client, late.broker), IsEmpty());
  EXPECT_EQ(Dropped(late.client, late.broker)["commit_after_rollback"], 1);
}

// BROKER-82: the copy for TRANS_CHECK_MAX_TIME_TOPIC is on its way to a slow disk.
SIM_TEST(Transactions, TakeACommitThatComesWhileTheyAreGivenUp) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"flushDiskType", "SYNC_FLUSH"},
                                        {"transactionCheckInterval", "1000"},
                                        {"transactionTimeOut", "0"},
                                        {"transactionCheckMax", "0"}}));
  const Prepared prepared = Prepare(client, broker, "late");
  broker.disk().StallFor(seconds(2));
  ctx.SleepFor(milliseconds(1050)).value();
  client.Ask(broker, RawRequest(RequestCode::kGetMaxOffset, {{"topic", "T"}, {"queueId", "0"}}));
  EXPECT_EQ(End(client, broker, prepared, TransactionType::kCommit), ResponseCode::kSuccess);
  EXPECT_THAT(VisibleBodies(client, broker), ElementsAre("late"));
}

// A broker whose producer responds to no check, as if its database were down. With the default of
// transactionCheckMax, a transaction is given up after 16 s.
struct UndecidedChecker {
  UndecidedChecker(Context& context, sim::Simulation& sim, KeyValues keys = {})
      : ctx(context), broker(sim), client(ctx, sim) {
    keys.insert(keys.end(), {{"transactionCheckInterval", "1000"}, {"transactionTimeOut", "0"}});
    EXPECT_TRUE(broker.StartAndWait(ctx, std::move(keys)));
  }
  size_t Checks(seconds time) { return ChecksWithin(ctx, client, broker, time); }
  // The record that the last check has named.
  Prepared LastChecked() {
    const auto header =
        wire::DecodeHeader<wire::CheckTransactionStateRequestHeader>(client.asked().back()).value();
    return {header.tran_state_table_offset, header.commit_log_offset, header.msg_id};
  }
  ResponseCode EndLastChecked(TransactionType outcome) {
    return End(client, broker, LastChecked(), outcome);
  }
  void KillAndStart() {
    broker.Kill();
    EXPECT_TRUE(broker.StartAndWait(ctx));
    client.Disconnect(broker);
  }
  // Fills some log files, and returns where the log begins once they may have expired.
  int64_t LogStartAfterExpiry() {
    for (int i = 0; i < 50; ++i) {
      Send(client, broker, {.topic = "other", .body = std::string(50'000, 'x')});
    }
    EXPECT_TRUE(broker.StopAndWait(ctx));
    ctx.SleepFor(hours(100)).value();
    EXPECT_TRUE(broker.StartAndWait(ctx));
    Checks(seconds(100));
    client.Ask(broker, wire::MakeRequest(RequestCode::kDeleteExpiredCommitLog));
    Checks(seconds(30));
    return std::stoll(RuntimeInfo(client, broker).at("commitLogMinOffset"));
  }
  ResponseCode DismissUpTo(int64_t offset) {
    return client.CodeOf(
        broker, wire::MakeRequest(RequestCode::kInvokeBrokerToResetOffset,
                                  wire::ResetOffsetRequestHeader{.group = "CID_RMQ_SYS_TRANS",
                                                                 .topic = kGivenUpTopic,
                                                                 .queue_id = 0,
                                                                 .offset = offset}));
  }

  static constexpr const char* kGivenUpTopic = "TRANS_CHECK_MAX_TIME_TOPIC";
  Context& ctx;
  TestBroker broker;
  TestClient client;
};

// BROKER-87.
SIM_TEST(GivenUpTransactions, AreCheckedAtGrowingIntervalsUntilTheyAreCommitted) {
  UndecidedChecker s(ctx, sim);
  Prepare(s.client, s.broker, "order");
  EXPECT_EQ(s.Checks(seconds(25)), 15U + 4);  // 0, 1, 3 and 7 s after it was given up
  EXPECT_THAT(VisibleBodies(s.client, s.broker, s.kGivenUpTopic), ElementsAre("order"));
  EXPECT_EQ(RuntimeInfo(s.client, s.broker)["transactionsOpen"], "0");
  EXPECT_EQ(s.Checks(seconds(70)), 3U);   // after 15, 31 and 63 s
  EXPECT_EQ(s.Checks(seconds(320)), 5U);  // every 64 s
  const auto asked = wire::DecodeStoredMessage(s.client.asked().back().body.view()).value();
  EXPECT_EQ(asked.topic, "T");
  EXPECT_EQ(wire::PropertiesView(asked.properties).Find("TRANSACTION_CHECK_TIMES"), "27");

  EXPECT_EQ(s.EndLastChecked(TransactionType::kCommit), ResponseCode::kSuccess);
  EXPECT_EQ(s.EndLastChecked(TransactionType::kCommit), ResponseCode::kSuccess);
  EXPECT_EQ(s.Checks(seconds(200)), 0U);
  EXPECT_THAT(VisibleBodies(s.client, s.broker), ElementsAre("order"));
  EXPECT_EQ(Dropped(s.client, s.broker), (DropCounts{{"transaction_given_up", 1}}));
}

// BROKER-87.
SIM_TEST_SEEDS(GivenUpTransactions, AreCheckedAfterAKillUnlessTheyHaveEnded, /*seeds=*/6) {
  const bool indexes = sim.runtime().random().Draw("test: index", 0, 2) == 0;
  UndecidedChecker s(ctx, sim, {{"messageIndexEnable", indexes ? "true" : "false"}});
  Prepare(s.client, s.broker, "undecided");
  const Prepared committed = Prepare(s.client, s.broker, "committed");
  const Prepared rolled_back = Prepare(s.client, s.broker, "rolled back");
  s.Checks(seconds(20));
  End(s.client, s.broker, committed, TransactionType::kCommit);
  End(s.client, s.broker, rolled_back, TransactionType::kRollback);
  s.Checks(seconds(5));
  s.KillAndStart();

  ASSERT_EQ(s.Checks(seconds(10)), 3U);  // 1, 3 and 7 s after the start
  EXPECT_EQ(s.LastChecked().key, "undecided");
  s.EndLastChecked(TransactionType::kCommit);
  s.KillAndStart();
  s.EndLastChecked(TransactionType::kCommit);
  EXPECT_EQ(s.Checks(seconds(10)), 0U);
  EXPECT_THAT(VisibleBodies(s.client, s.broker), ElementsAre("committed", "undecided"));
}

// BROKER-87.
SIM_TEST(GivenUpTransactions, AreCheckedAsSoonAsAProducerIsBack) {
  UndecidedChecker s(ctx, sim);
  Prepare(s.client, s.broker, "order");
  s.Checks(seconds(20));
  s.client.Disconnect(s.broker);
  ctx.SleepFor(seconds(140)).value();
  EXPECT_EQ(s.Checks(seconds(3)), 1U);
}

// BROKER-87, RETAIN-12.
SIM_TEST(GivenUpTransactions, OutliveTheRetentionUntilTheyEnd) {
  UndecidedChecker s(ctx, sim);
  Prepare(s.client, s.broker, "order");
  s.Checks(seconds(20));
  EXPECT_EQ(s.LogStartAfterExpiry(), 0);
  EXPECT_EQ(s.EndLastChecked(TransactionType::kCommit), ResponseCode::kSuccess);
  EXPECT_THAT(VisibleBodies(s.client, s.broker), ElementsAre("order"));
  EXPECT_GT(s.LogStartAfterExpiry(), 0);
}

// BROKER-87, SPACE-4.
SIM_TEST(GivenUpTransactions, EndOnADiskThatRefusesSends) {
  UndecidedChecker s(ctx, sim);
  Prepare(s.client, s.broker, "order");
  s.broker.disk().SetUsedPercent(95);
  s.Checks(seconds(100));
  ASSERT_EQ(s.client.CodeOf(s.broker, SendRequest({})), ResponseCode::kServiceNotAvailable);
  EXPECT_EQ(s.EndLastChecked(TransactionType::kCommit), ResponseCode::kSuccess);
  EXPECT_THAT(VisibleBodies(s.client, s.broker), ElementsAre("order"));
}

// BROKER-84: the key has Apache's meaning, even with Apache's default.
SIM_TEST(GivenUpTransactions, AreNotCheckedAndExpireIfTransactionCheckMaxIsSet) {
  UndecidedChecker s(ctx, sim, {{"transactionCheckMax", "15"}});
  Prepare(s.client, s.broker, "order");
  EXPECT_EQ(s.Checks(seconds(200)), 15U);
  EXPECT_GT(s.LogStartAfterExpiry(), 0);
  EXPECT_EQ(s.client.asked(RequestCode::kCheckTransactionState), 15U);
}

// BROKER-88.
SIM_TEST(GivenUpTransactions, AreDismissedByAResetOfTheOffset) {
  UndecidedChecker s(ctx, sim);
  Prepare(s.client, s.broker, "first");
  Prepare(s.client, s.broker, "second");
  s.Checks(seconds(100));
  ASSERT_EQ(s.DismissUpTo(1), ResponseCode::kSuccess);
  EXPECT_EQ(s.Checks(seconds(64)), 1U);
  EXPECT_EQ(s.LastChecked().key, "second");
  ASSERT_EQ(s.DismissUpTo(2), ResponseCode::kSuccess);
  s.KillAndStart();
  EXPECT_EQ(s.Checks(seconds(100)), 0U);
  ASSERT_EQ(s.DismissUpTo(0), ResponseCode::kSuccess);
  EXPECT_EQ(s.Checks(seconds(10)), 8U);
  ASSERT_EQ(s.DismissUpTo(2), ResponseCode::kSuccess);
  EXPECT_GT(s.LogStartAfterExpiry(), 0);
}

// BROKER-88: the copy of a transaction that has ended does not count as unread.
SIM_TEST(GivenUpTransactions, LeaveNoLagWhenTheyEndAfterADismissal) {
  UndecidedChecker s(ctx, sim);
  Prepare(s.client, s.broker, "dismissed");
  const Prepared ended = Prepare(s.client, s.broker, "ended");
  s.Checks(seconds(20));
  ASSERT_EQ(s.DismissUpTo(1), ResponseCode::kSuccess);
  End(s.client, s.broker, ended, TransactionType::kRollback);
  EXPECT_GT(s.LogStartAfterExpiry(), 0);
  EXPECT_THAT(Dropped(s.client, s.broker), IsEmpty());
}

// BROKER-87, STEP-2.
SIM_TEST(GivenUpTransactions, AreAllCheckedInStepsAndAtABoundedRate) {
  constexpr int kCount = 1500;
  UndecidedChecker s(ctx, sim, {{"transactionCheckMax", "0"}, {"maxHashSlotNum", "5000"}});
  for (int i = 0; i < kCount; ++i) Prepare(s.client, s.broker, fmt::to_string(i));
  ctx.SleepFor(seconds(10)).value();
  ASSERT_EQ(RuntimeInfo(s.client, s.broker)["transactionsOpen"], "0");
  s.broker.process().set_step_bound(
      {.most_work = 200, .rows_of_a_step = 64, .exceeded = [](std::string_view step, int64_t work) {
         EXPECT_NE(step, "check given-up transactions") << work;
       }});
  ASSERT_EQ(s.client.CodeOf(s.broker, ConfigRequest("transactionCheckMax=-1")),
            ResponseCode::kSuccess);

  EXPECT_LE(s.Checks(seconds(3)), 3U * 256);
  s.Checks(seconds(5));
  std::set<std::string> keys;
  for (const auto& check : s.client.asked()) keys.emplace(*check.ext_fields.Find("msgId"));
  EXPECT_THAT(keys, SizeIs(kCount));
}

// Checks all that is due at `now`, and returns the offsets. Those in `ended` are not pending.
std::vector<int64_t> RunPasses(GivenUpSchedule& schedule, Tick now, size_t most,
                               const std::set<int64_t>& ended = {}) {
  std::vector<int64_t> offsets;
  while (offsets.size() < most) {
    const auto turn = schedule.Next(now);
    if (!turn.has_value()) break;
    offsets.push_back(turn->offset);
    schedule.Record({.is_pending = !ended.contains(turn->offset)}, now, seconds(30));
  }
  return offsets;
}

// BROKER-87.
TEST(GivenUpSchedule, ChecksANewTransactionBesideAMillionOldOnes) {
  GivenUpSchedule schedule;
  schedule.Cover(0, 1'000'000, Tick{});
  schedule.Cover(0, 1'000'001, Tick{});
  EXPECT_THAT(RunPasses(schedule, Tick{}, 3), testing::UnorderedElementsAre(0, 1, 1'000'000));
}

TEST(GivenUpSchedule, TrimsEndedTransactionsOffARange) {
  GivenUpSchedule schedule;
  schedule.Cover(0, 5, Tick{});
  EXPECT_THAT(RunPasses(schedule, Tick{}, 9, {0, 2, 4}), ElementsAre(0, 1, 2, 3, 4));
  EXPECT_EQ(schedule.first(), 1);
  EXPECT_THAT(RunPasses(schedule, Tick{} + seconds(30), 9, {1, 2, 3}), ElementsAre(1, 2, 3));
  EXPECT_EQ(schedule.first(), 5);
}

// Each second brings a new range, so ranges are merged in the middle of their passes.
TEST(GivenUpSchedule, LosesNoTransactionWhenItMergesRanges) {
  GivenUpSchedule schedule;
  for (int64_t i = 1; i <= 1000; ++i) {
    schedule.Cover(0, 3 * i, Tick{} + seconds(i));
    RunPasses(schedule, Tick{} + seconds(i), 5);
  }
  RunPasses(schedule, Tick{} + hours(1), 9999);
  const std::vector<int64_t> offsets = RunPasses(schedule, Tick{} + hours(2), 9999);
  EXPECT_THAT(offsets, SizeIs(3000));
  EXPECT_THAT(std::set(offsets.begin(), offsets.end()), SizeIs(3000));
}

// BROKER-106: the question has one property more than the half message.
SIM_TEST(Transactions, AreCheckedThoughTheirPropertiesFillARecord) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(
      ctx, {{"transactionCheckInterval", "1000"}, {"transactionTimeOut", "0"}}));
  const Prepared prepared = Prepare(client, broker, "k", Property("big", std::string(32'625, 'x')));
  EXPECT_GE(ChecksWithin(ctx, client, broker, seconds(2)), 1U);
  End(client, broker, prepared, TransactionType::kCommit);
  EXPECT_THAT(VisibleBodies(client, broker), ElementsAre("k"));
}

// BROKER-108: by a producer of the same group, too.
SIM_TEST(Transactions, DoNotHideACommittedMessageThatIsSentOn) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  End(client, broker, Prepare(client, broker, "first"), TransactionType::kCommit);
  const std::string received = PulledProperties(client, broker, {});
  Send(client, broker, {.topic = "U", .body = "sent on", .properties = received});
  Send(client, broker,
       {.topic = "U", .body = "of Apache's", .properties = received + Property("PGROUP", "Q")});
  Send(client, broker,
       {.topic = "U", .body = "new half", .properties = received + Property("PGROUP", "P")});
  EXPECT_THAT(VisibleBodies(client, broker, "U"), ElementsAre("sent on", "of Apache's"));
  EXPECT_EQ(RuntimeInfo(client, broker)["transactionsOpen"], "1");
}

// BROKER-80.
SIM_TEST(Transactions, TakeNoPropertiesFromTheNameOfTheirGroup) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  RemotingCommand send = SendRequest({.properties = Property("TRAN_MSG", "true")});
  send.ext_fields.Set("a", "P\x02" + Property("REAL_TOPIC", "other"));
  EXPECT_EQ(client.CodeOf(broker, send), ResponseCode::kMessageIllegal);
}

// BROKER-81. The body of a message is a half message that names its own place in the log.
SIM_TEST(Transactions, AreNotEndedForARecordWithinABody) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  const Prepared real = Prepare(client, broker, "real");
  const auto record_at = [&](int64_t position) {
    return client.TextOf(broker,
                         RawRequest(RequestCode::kViewMessageById,
                                    {{"topic", "T"}, {"offset", std::to_string(position)}}));
  };
  std::string record = record_at(real.position);
  Prepared inner = real;
  const int64_t outer = std::stoll(RuntimeInfo(client, broker).at("commitLogMaxOffset"));
  inner.position = outer + static_cast<int64_t>(record.find("real"));
  StoreBigEndian(std::as_writable_bytes(std::span(record)).data() + wire::kPhysicalOffsetAt,
                 inner.position);
  Send(client, broker, {.body = record, .queue_id = 1});
  ASSERT_EQ(record_at(outer).substr(inner.position - outer, record.size()), record);

  EXPECT_EQ(End(client, broker, inner, TransactionType::kRollback), ResponseCode::kSystemError);
  End(client, broker, real, TransactionType::kCommit);
  EXPECT_THAT(VisibleBodies(client, broker), ElementsAre("real"));
}

// BROKER-86. The kill takes the mark, and the message's moment passes before the second commit.
SIM_TEST(Transactions, WithATimerStayCommittedThroughAKill) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  const int64_t due = sim.runtime().clock().WallNow().ms + 3000;
  const Prepared timed =
      Prepare(client, broker, "timed", Property("TIMER_DELIVER_MS", std::to_string(due)));
  End(client, broker, timed, TransactionType::kCommit);
  broker.Kill();
  ASSERT_TRUE(broker.StartAndWait(ctx));
  ctx.SleepFor(seconds(5)).value();
  ASSERT_THAT(VisibleBodies(client, broker), ElementsAre("timed"));
  End(client, broker, timed, TransactionType::kCommit);
  EXPECT_THAT(VisibleBodies(client, broker), ElementsAre("timed"));
}

}  // namespace
}  // namespace rmq::broker
