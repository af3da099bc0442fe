// The faults that aim at the application, and what a test suite asks of a served cluster. The
// clients follow a script. Each run must also pass the checks of the servers.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "client/consumer/pop_call.h"
#include "harness/model/rule.h"
#include "serve/clients_for_test.h"
#include "serve/requests_for_test.h"
#include "wire/client_bodies.h"
#include "wire/heartbeat_data.h"
#include "wire/json_bean.h"
#include "wire/message_id.h"
#include "wire/pop_headers.h"

namespace rmq::simtest {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::StartsWith;
using wire::RemotingCommand;
using wire::RequestCode;
using wire::ResponseCode;
using wire::TransactionType;

RemotingCommand SendWith(std::string_view id, std::string_view properties) {
  RemotingCommand send = SendRequest(id, id);
  send.ext_fields.Set("i", PropertiesWith(id).append(properties));
  return send;
}

RemotingCommand PopRequest(bool in_order = false) {
  return wire::MakeRequest(RequestCode::kPopMessage,
                           wire::PopMessageRequestHeader{.consumer_group = kServedGroup,
                                                         .topic = kServedTopic,
                                                         .invisible_time = 600'000,
                                                         .order = in_order});
}

RemotingCommand RequestWithBody(RequestCode code, const auto& body) {
  RemotingCommand request = wire::MakeRequest(code);
  request.body = Bytes::Copy(wire::ToJson(body));
  return request;
}

RemotingCommand PushConsumerHeartbeat() {
  return RequestWithBody(
      RequestCode::kHeartBeat,
      wire::HeartbeatData{.client_id = "one", .consumer_data_set = {{.group_name = kServedGroup}}});
}

RemotingCommand LockRequest(const std::string& client_id) {
  return RequestWithBody(RequestCode::kLockBatchMq,
                         wire::LockBatchRequestBody{.client_id = client_id,
                                                    .consumer_group = kServedGroup,
                                                    .mq_set = {{kServedTopic, "broker-a", 0}}});
}

RemotingCommand RouteRequest(std::string_view topic) {
  RemotingCommand request = wire::MakeRequest(RequestCode::kGetRouteInfoByTopic);
  request.ext_fields.Set("topic", topic);
  return request;
}

// "A after 1" stands for a finding of the message A that names the fault 1.
std::vector<std::string> Entries(const FindingList& list) {
  std::vector<std::string> entries;
  for (const Finding& finding : list.findings) {
    entries.push_back(fmt::format("{} after {}", finding.id, finding.reason.fault));
  }
  return entries;
}

class ServedApplication : public testing::Test {
 protected:
  // The body of each message is its id.
  uint32_t Send(std::string_view id) { return clients_.Ask(SendRequest(id, id)); }
  uint32_t SendHalf(std::string_view id) {
    return clients_.Ask(SendWith(id, "TRAN_MSG\1true\2PGROUP\1shop\2"));
  }
  uint32_t End(uint32_t half, const std::string& id, TransactionType outcome, bool is_checked) {
    return clients_.AskLater([=, this] {
      const RemotingCommand stored = clients_.command(half);
      const auto place = wire::OffsetMessageId::Parse(TextField(stored, "msgId")).value();
      return wire::MakeRequest(RequestCode::kEndTransaction,
                               wire::EndTransactionRequestHeader{
                                   .producer_group = "shop",
                                   .tran_state_table_offset = NumberField(stored, "queueOffset"),
                                   .commit_log_offset = place.physical_offset.value,
                                   .commit_or_rollback = std::to_underlying(outcome),
                                   .from_transaction_check = is_checked,
                                   .msg_id = id});
    });
  }
  uint32_t Ack(uint32_t pop, size_t index) {
    return clients_.AskLater([=, this] {
      return client::MakeAck(kServedGroup, kServedTopic, PoppedBy(pop).at(index).handle);
    });
  }
  std::vector<client::PoppedMessage> PoppedBy(uint32_t pop) {
    return client::ReadPopAnswer({.topic = kServedTopic}, "broker-a", clients_.command(pop))
        .value();
  }
  // The bodies of a response's messages, one after the other.
  std::string BodiesOf(uint32_t connection) {
    const RemotingCommand response = clients_.command(connection);
    std::string bodies;
    for (const DeliveredRecord& record : DeliveredRecordsOf({}, response, "broker-a")) {
      bodies += AsText(record.message.body);
    }
    return bodies;
  }
  const MessageReport& Run(std::vector<FaultKind> faults = {}) {
    setup_.faults = std::move(faults);
    report_ = clients_.Run(setup_);
    EXPECT_EQ(report_.run.Verdict(), "passed") << report_.ToText();
    return report_.messages;
  }

  ServedSetup setup_ = SetupWith(Replication::kDLedger);
  ScriptedClients clients_;
  ServedReport report_;
};

// SERVE-20.
TEST_F(ServedApplication, EachMessageComesTwiceAndInItsOrder) {
  Send("A");
  End(SendHalf("B"), "B", TransactionType::kCommit, /*is_checked=*/false);
  End(SendHalf("X"), "X", TransactionType::kRollback, /*is_checked=*/false);
  const uint32_t send = Send("C");
  const uint32_t pull = clients_.Ask(PullRequest(0));
  const MessageReport& report = Run({FaultKind::kDeliverTwice});

  EXPECT_EQ(clients_.commands(send).size(), 1U);
  EXPECT_EQ(BodiesOf(pull), "AABBCC");
  EXPECT_THAT(Entries(report.delivered_twice), ElementsAre("A after 1", "B after 1", "C after 1"));
  EXPECT_THAT(Entries(report.open_transactions), IsEmpty());
}

// SERVE-20.
TEST_F(ServedApplication, ARecallTakesTheDuplicateOfATimerAlong) {
  setup_.broker_keys["recallMessageEnable"] = "true";
  const uint32_t send = clients_.Ask(SendWith("A", "TIMER_DELAY_SEC\0015\2"));
  clients_.AskLater([&] {
    return wire::MakeRequest(
        RequestCode::kRecallMessage,
        wire::RecallMessageRequestHeader{
            .topic = kServedTopic,
            .recall_handle = TextField(clients_.command(send), "recallHandle")});
  });
  clients_.Ask(SendWith("B", "TIMER_DELAY_SEC\0015\2"));
  clients_.Ask(SendWith("C", "TIMER_DELAY_SEC\001900\2"));
  clients_.Wait(seconds(7));
  const uint32_t pull = clients_.Ask(PullRequest(0));
  const MessageReport& report = Run({FaultKind::kDeliverTwice});

  EXPECT_EQ(BodiesOf(pull), "BB");
  EXPECT_THAT(Entries(report.waiting_timers), ElementsAre("C after 0"));
}

// SERVE-21.
TEST_F(ServedApplication, ALostOutcomeMakesTheBrokerAskAndTheReportNamesAWrongChecker) {
  using enum TransactionType;
  setup_ = SetupWith(Replication::kMasterSlave);  // The script calls the master.
  const auto lose = [&](const std::string& id, TransactionType outcome, TransactionType checked) {
    clients_.Http("POST /faults/lose-commit");
    const uint32_t half = SendHalf(id);
    const uint32_t end = End(half, id, outcome, /*is_checked=*/false);
    End(half, id, checked, /*is_checked=*/true);
    return std::pair(half, end);
  };
  const auto [half, end] = lose("A", kCommit, kCommit);
  const uint32_t report_so_far = clients_.Http("GET /report");
  lose("B", kCommit, kRollback);
  lose("C", kRollback, kCommit);
  lose("D", kCommit, kNone);
  const uint32_t late = SendHalf("E");
  End(late, "E", kRollback, /*is_checked=*/true);
  End(late, "E", kCommit, /*is_checked=*/false);
  const uint32_t pull = clients_.Ask(PullRequest(0));
  const MessageReport& report = Run();

  EXPECT_EQ(clients_.command(end).response_code(), ResponseCode::kSuccess);
  const RemotingCommand check = clients_.commands(half).at(1);
  EXPECT_EQ(check.request_code(), RequestCode::kCheckTransactionState);
  EXPECT_EQ(TextField(check, "msgId"), "A");
  EXPECT_THAT(clients_.answer(report_so_far), HasSubstr(R"("openTransactions":[])"));
  EXPECT_EQ(BodiesOf(pull), "AC");
  EXPECT_THAT(Entries(report.rolled_back_after_commit), ElementsAre("B after 2", "E after 0"));
  EXPECT_THAT(Entries(report.committed_after_rollback), ElementsAre("C after 3"));
  EXPECT_THAT(Entries(report.open_transactions), ElementsAre("D after 4"));
}

// SERVE-21. No producer of the transaction is connected any more.
TEST_F(ServedApplication, ACommitPassesIfTheBrokerCannotAsk) {
  setup_ = SetupWith(Replication::kMasterSlave);
  const uint32_t half = SendHalf("A");
  clients_.HangUp(half);
  clients_.Http("POST /faults/lose-commit");
  End(half, "A", TransactionType::kCommit, /*is_checked=*/false);
  const uint32_t pull = clients_.Ask(PullRequest(0));
  Run();

  EXPECT_EQ(BodiesOf(pull), "A");
  EXPECT_THAT(report_.faults, IsEmpty());
}

// SERVE-22.
TEST_F(ServedApplication, ARefusalOutlastsThreeAttemptsAndADroppedMessageIsNamed) {
  clients_.Http("POST /faults/refuse-sends");
  const std::vector attempts = {Send("A"), Send("A"), Send("A"), Send("A")};
  clients_.Http("POST /faults/refuse-sends?topic=orders");
  Send("B");
  Send("C");
  const uint32_t pull = clients_.Ask(PullRequest(0));
  const MessageReport& report = Run();

  EXPECT_EQ(clients_.command(attempts[2]).response_code(), ResponseCode::kSystemBusy);
  EXPECT_EQ(clients_.command(attempts[3]).response_code(), ResponseCode::kSuccess);
  EXPECT_EQ(BodiesOf(pull), "AC");
  EXPECT_THAT(Entries(report.dropped), ElementsAre("B after 2"));
}

// SERVE-22. The first random refusal would hit one of the first eight sends.
TEST_F(ServedApplication, ARandomRefusalWaitsForAMessageThatIsNotStored) {
  clients_.Http("POST /faults/lose-send-answer");
  for (int attempt = 0; attempt < 9; ++attempt) Send("A");
  for (const char* id : {"B", "C", "D", "E", "F", "G", "H"}) Send(id);
  const MessageReport& report = Run({FaultKind::kRefuseSends});

  EXPECT_EQ(report.stored_twice.findings.at(0).count, 9);
  EXPECT_FALSE(report.dropped.findings.empty());
}

// SERVE-23.
TEST_F(ServedApplication, OnlyAPushConsumerWithoutLocksPullsAQueueOutOfOrder) {
  for (const char* id : {"A", "B", "C"}) Send(id);
  clients_.Ask(PushConsumerHeartbeat());
  const uint32_t concurrent = clients_.Ask(PullRequest(0));
  clients_.Ask(LockRequest("one"));
  const uint32_t orderly = clients_.Ask(PullRequest(0));
  const MessageReport& report = Run({FaultKind::kReorder});

  EXPECT_EQ(BodiesOf(concurrent), "CBA");
  EXPECT_EQ(BodiesOf(orderly), "ABC");
  EXPECT_THAT(Entries(report.reordered), ElementsAre("A after 1", "B after 1"));
}

// SERVE-23.
TEST_F(ServedApplication, OnlyAPopWithoutOrderIsReorderedAndItsHandlesStayRight) {
  for (const char* id : {"A", "B"}) Send(id);
  const uint32_t concurrent = clients_.Ask(PopRequest());
  Ack(concurrent, 0);
  RemotingCommand of_other_group = PopRequest(/*in_order=*/true);
  of_other_group.ext_fields.Set("consumerGroup", "other");
  const uint32_t orderly = clients_.Ask(of_other_group);
  const MessageReport& report = Run({FaultKind::kReorder});

  EXPECT_EQ(BodiesOf(concurrent), "BA");
  EXPECT_EQ(BodiesOf(orderly), "AB");
  std::vector<std::string> unacknowledged;
  for (const Finding& one : report.never_acknowledged.findings) {
    unacknowledged.push_back(one.id + " " + one.group);
  }
  EXPECT_THAT(unacknowledged, ElementsAre("A billing", "A other", "B other"));
}

// SERVE-24.
TEST_F(ServedApplication, AnAckSetsOffTheKillAndTheOtherLeasesEnd) {
  setup_.has_application = true;
  for (const char* id : {"A", "B"}) Send(id);
  clients_.Http("POST /faults/kill-application");
  Ack(clients_.Ask(PopRequest()), 0);
  clients_.Wait(seconds(1));
  const uint32_t after_restart = clients_.Ask(PopRequest());
  const MessageReport& report = Run();

  EXPECT_EQ(clients_.kills(), 1);
  EXPECT_EQ(BodiesOf(after_restart), "B");
  EXPECT_THAT(Entries(report.acknowledged_before_kill), ElementsAre("A after 1"));
}

// SERVE-24.
TEST_F(ServedApplication, TheLocksOfAKilledApplicationEnd) {
  setup_.has_application = true;
  Send("A");
  const uint32_t first_lock = clients_.Ask(LockRequest("killed"));
  const uint32_t too_early = clients_.Ask(LockRequest("restarted"));
  clients_.Ask(PullRequest(0));
  clients_.Http("POST /faults/kill-application");
  clients_.Ask(CommitRequest(1));
  clients_.HangUp(first_lock);
  clients_.Wait(seconds(1));
  const uint32_t after_restart = clients_.Ask(LockRequest("restarted"));
  Run();

  EXPECT_THAT(clients_.answer(too_early), HasSubstr(R"("lockOKMQSet":[])"));
  EXPECT_THAT(clients_.answer(after_restart), HasSubstr(R"("lockOKMQSet":[{)"));
}

// SERVE-20. The messages are larger than the buffers of a connection.
TEST_F(ServedApplication, LargeMessagesPassTheTapOnANetworkThread) {
  setup_.broker_keys = {{"serverSelectorThreads", "2"}, {"serverSelectorAfter", "1"}};
  const std::string body(3 << 20, 'x');
  clients_.Ask(SendRequest("A", body));
  const std::vector pulls = {clients_.Ask(PullRequest(0)), clients_.Ask(PullRequest(1))};
  Run({FaultKind::kDeliverTwice, FaultKind::kReorder});

  for (const uint32_t pull : pulls) EXPECT_TRUE(BodiesOf(pull) == body);
}

// SERVE-28.
TEST_F(ServedApplication, APullEndsEarlyWhileItsConsumerHasSomethingToCommit) {
  const auto held_pull = [](bool commits) {
    RemotingCommand pull = PullRequest(1, commits);
    pull.ext_fields.Set("sysFlag", NumberField(pull, "sysFlag") | wire::kPullSuspendsFlag);
    pull.ext_fields.Set("suspendTimeoutMillis", 15'000);
    return pull;
  };
  Send("A");
  clients_.Ask(PullRequest(0));
  const uint32_t before_commit = clients_.Ask(held_pull(/*commits=*/false));
  const uint32_t with_commit = clients_.Ask(held_pull(/*commits=*/true));
  Run();

  EXPECT_EQ(clients_.command(before_commit).response_code(), ResponseCode::kPullNotFound);
  EXPECT_EQ(clients_.answer(with_commit), "");
}

// SERVE-20 to SERVE-24: a short test meets each kind, whatever the seed is.
TEST(ServedFaultSchedule, TwentyMessagesMeetEachFaultOfTheApplication) {
  using enum FaultKind;
  for (int seed = 1; seed <= 5; ++seed) {
    ServedSetup setup =
        SetupWith(Replication::kNone, {kDeliverTwice, kRefuseSends, kKillApplication});
    setup.seed = seed;
    setup.has_application = true;
    setup.fault_interval_ms = 1'000'000;
    ScriptedClients clients;
    for (int i = 0; i < 20; ++i) clients.Ask(SendRequest(fmt::to_string(i), fmt::to_string(i)));
    const uint32_t pull = clients.Ask(PullRequest(0));
    clients.AskLater(
        [&] { return CommitRequest(NumberField(clients.command(pull), "nextBeginOffset")); });
    const MessageReport report = clients.Run(setup).messages;

    EXPECT_EQ(clients.kills(), 1) << seed;
    ASSERT_FALSE(report.dropped.findings.empty()) << seed;
    // The message of the kill is the only one without a duplicate.
    EXPECT_EQ(report.stored_twice.findings.size(), report.acknowledged - 1) << seed;
    EXPECT_EQ(report.acknowledged_before_kill.findings.at(0).count, 1) << seed;
  }
}

// SERVE-25.
TEST_F(ServedApplication, RandomFaultsAndAWaitLastUntilTheConsumerHasCaughtUp) {
  setup_.fault_interval_ms = 4000;
  Send("A");
  clients_.Ask(PullRequest(0));
  const uint32_t too_early = clients_.Http("POST /wait?seconds=1");
  const uint32_t in_time = clients_.Http("POST /wait");
  clients_.Wait(seconds(40));
  clients_.Ask(CommitRequest(1));
  clients_.Wait(seconds(10));
  Run({FaultKind::kKillProxy});

  EXPECT_THAT(clients_.answer(too_early),
              HasSubstr("consumer group billing is at offset 0 of 1 in queue 0 of orders"));
  EXPECT_THAT(clients_.answer(in_time), StartsWith("HTTP/1.1 200"));
  EXPECT_GT(report_.faults.at(0).at, Tick{} + kStartUp + seconds(40));
}

// SERVE-25. The script takes the place of a consumer whose response was lost.
TEST_F(ServedApplication, ARandomFaultEndsTheLeasesOfThePopsThatItMayHaveCutOff) {
  setup_.fault_interval_ms = 100;
  Send("A");  // The fault has begun when the next request comes, and lasts a second at least.
  const uint32_t cut_off = clients_.Ask(PopRequest());
  clients_.Wait(seconds(8));
  const uint32_t again = clients_.Ask(PopRequest());
  Run({FaultKind::kKillProxy});

  EXPECT_EQ(BodiesOf(cut_off), "A");
  EXPECT_EQ(BodiesOf(again), "A");
}

// SERVE-3, SERVE-26.
TEST_F(ServedApplication, DeclaredTopicsHaveRoutesWithTheAdvertisedHost) {
  setup_.host = "sim.example";
  setup_.topics = {{.name = "orders", .type = "FIFO", .queues = 3}};
  setup_.consumer_groups = {{.name = "billing", .is_fifo = true}};
  setup_.cluster_file_path = "cluster.yaml";
  setup_.cluster_file = R"(
topics: [{name: audit, queues: 5}]
consumerGroups: [{name: mail}]
)";
  std::map<std::string, uint32_t> routes;
  for (const char* topic : {"orders", "audit", "%RETRY%billing", "%RETRY%mail"}) {
    routes[topic] = clients_.Send(9876, wire::EncodeFrame(RouteRequest(topic)));
  }
  Run();

  for (const auto& [topic, route] : routes) {
    EXPECT_THAT(clients_.answer(route), HasSubstr("\"sim.example:109")) << topic;
    EXPECT_THAT(clients_.answer(route), testing::Not(HasSubstr("127.0.0.1"))) << topic;
  }
  EXPECT_THAT(clients_.answer(routes["orders"]), HasSubstr(R"("writeQueueNums":3)"));
  EXPECT_THAT(clients_.answer(routes["audit"]), HasSubstr(R"("writeQueueNums":5)"));
}

// SERVE-27.
TEST_F(ServedApplication, AResetLeavesNoMessageTimerTransactionOrFault) {
  Send("A");
  clients_.Ask(SendWith("B", "DELAY\0012\2"));
  const uint32_t half = SendHalf("C");
  clients_.Http("POST /faults/refuse-sends?topic=orders&seconds=600");
  Send("D");
  const uint32_t reset = clients_.Http("POST /reset");
  const uint32_t first_send = Send("E");
  clients_.Wait(seconds(15));
  const uint32_t offset = clients_.Ask(wire::MakeRequest(
      RequestCode::kQueryConsumerOffset,
      wire::QueryConsumerOffsetRequestHeader{.consumer_group = "new", .topic = kServedTopic}));
  const uint32_t pull = clients_.Ask(PullRequest(0));
  RemotingCommand of_other_group = PopRequest();
  of_other_group.ext_fields.Set("consumerGroup", "other");
  const uint32_t pop = clients_.Ask(of_other_group);
  const MessageReport& report = Run();

  EXPECT_THAT(clients_.answer(reset), StartsWith("HTTP/1.1 200"));
  EXPECT_EQ(clients_.commands(half).size(), 1U);  // The broker has not asked about it.
  EXPECT_EQ(NumberField(clients_.command(offset), "offset"),
            NumberField(clients_.command(first_send), "queueOffset"));
  EXPECT_EQ(BodiesOf(pull), "E");
  EXPECT_EQ(BodiesOf(pop), "E");
  EXPECT_EQ(report.sent, 1U);
  EXPECT_THAT(report_.faults, IsEmpty());
  EXPECT_EQ(report_.before_resets.at("dropped"), 1U);
}

}  // namespace
}  // namespace rmq::simtest
