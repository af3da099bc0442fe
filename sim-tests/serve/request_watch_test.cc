// A RequestWatch is shown the requests and answers of a broker that is not there. SERVE-8, SERVE-9.
#include "serve/request_watch.h"

#include <gmock/gmock.h>

#include "serve/message_report.h"
#include "serve/requests_for_test.h"
#include "sim/sim_test.h"
#include "wire/message_id.h"
#include "wire/pop_headers.h"

namespace rmq::simtest {
namespace {

using wire::RemotingCommand;
using wire::RequestCode;

class ForgedBroker final : private TapLink {
 public:
  explicit ForgedBroker(sim::Simulation& sim)
      : cluster_(sim, oracle_, {.name_servers = 1, .brokers = 1}),
        faults_(sim, {}),
        ledger_(cluster_, faults_),
        traffic_{ledger_, faults_, cluster_},
        watch_(traffic_, {}, *this) {}

  void WriteLog(const std::string& records) {
    cluster_.broker_machine(0).disk().WriteFile(cluster_.LogOf(0).PathOf(0), records);
  }
  RequestWatch::Fate Request(RemotingCommand request) { return watch_.Requested(request); }
  void Exchange(RemotingCommand request, const std::string& body = {},
                const KeyValues& fields = {}) {
    watch_.Requested(request);
    RemotingCommand answer = wire::MakeResponse(request, wire::ResponseCode::kSuccess);
    answer.body = Bytes::Copy(body);
    for (const auto& [name, value] : fields) answer.ext_fields.Set(name, value);
    watch_.Answered(answer);
  }
  void Acknowledge(std::string_view id, std::string_view body, int64_t log_offset,
                   std::string_view keys = {}) {
    const wire::OffsetMessageId place{.physical_offset = CommitLogOffset{log_offset}};
    Exchange(SendRequest(id, body, keys), {}, {{"msgId", place.ToString()}});
  }
  void Refuse(RemotingCommand send) {
    watch_.Requested(send);
    RemotingCommand answer = wire::MakeResponse(send, wire::ResponseCode::kSystemBusy);
    watch_.Answered(answer);
  }
  void Pull(const std::string& records, int64_t next) {
    Exchange(PullRequest(0), records, {{"nextBeginOffset", fmt::to_string(next)}});
  }
  void Pop(const std::string& records) {
    Exchange(wire::MakeRequest(RequestCode::kPopMessage,
                               wire::PopMessageRequestHeader{.consumer_group = kServedGroup,
                                                             .topic = kServedTopic}),
             records);
  }
  static RemotingCommand Ack() {
    return wire::MakeRequest(
        RequestCode::kAckMessage,
        wire::AckMessageRequestHeader{.consumer_group = kServedGroup, .topic = kServedTopic});
  }

  MessageReport Report() {
    return ReportOn(ledger_, ledger_.ReadLogs(/*is_at_rest=*/true), faults_);
  }
  std::deque<Trap>& ack_traps() { return traffic_.message_faults.traps(FaultKind::kLoseAck); }

 private:
  // No fault of these tests adds a frame.
  void ToServer(const RemotingCommand& /*request*/) override { ADD_FAILURE(); }
  void Ask(RemotingCommand /*request*/, Responded /*responded*/) override { ADD_FAILURE(); }
  void ToClient(const RemotingCommand& /*response*/) override { ADD_FAILURE(); }
  void Later(nanoseconds /*delay*/, UniqueFunction<void()> /*function*/) override { ADD_FAILURE(); }
  void Break() override { ADD_FAILURE(); }
  [[nodiscard]] bool is_broken() const override { return false; }

  Oracle oracle_;
  Cluster cluster_;
  FaultLog faults_;
  MessageLedger ledger_;
  Traffic traffic_;
  RequestWatch watch_;
};

SIM_TEST(RequestWatch, FindsNothingWrongWithABrokerThatKeepsItsPromises) {
  ForgedBroker broker(sim);
  const std::string record = StoredRecord("A", "one", 0, 0);
  broker.WriteLog(record);
  broker.Acknowledge("A", "one", 0);
  broker.Pull(record, 1);
  broker.Request(CommitRequest(1));
  const MessageReport report = broker.Report();
  EXPECT_EQ(report.delivered, 1U);
  for (const FindingList* list : report.lists()) EXPECT_EQ(list->findings.size(), 0U) << list->name;
}

SIM_TEST(RequestWatch, ReportsAnAcknowledgedMessageThatIsGoneAtTheEnd) {
  ForgedBroker broker(sim);
  broker.WriteLog(StoredRecord("A", "one", 0, 0));
  broker.Acknowledge("A", "one", 0);
  broker.WriteLog("");
  EXPECT_EQ(broker.Report().lost.findings.size(), 1U);
}

// SERVE-8.
SIM_TEST(RequestWatch, LosesOneAckAndNamesThatAsTheCauseOfTheNextDelivery) {
  ForgedBroker broker(sim);
  const std::string record = StoredRecord("A", "one", 0, 0);
  broker.WriteLog(record);
  broker.Acknowledge("A", "one", 0);
  broker.ack_traps() = {{.topic = "other"}, {.topic = kServedTopic}};
  broker.Pop(record);
  EXPECT_EQ(broker.Request(ForgedBroker::Ack()), RequestWatch::Fate::kDropped);
  EXPECT_EQ(broker.Report().never_acknowledged.findings.at(0).reason.fault, 1);

  broker.Pop(record);
  broker.Exchange(ForgedBroker::Ack());
  const MessageReport report = broker.Report();
  EXPECT_EQ(report.delivered_twice.findings.at(0).reason.text, "its ack was lost");
  EXPECT_EQ(report.never_acknowledged.findings.size(), 0U);
}

// SERVE-8.
SIM_TEST(RequestWatch, LosesTheCommitsOfAQueueForAWhile) {
  ForgedBroker broker(sim);
  broker.Request(SendRequest("A", "one"));
  broker.ack_traps() = {{.lasts = seconds(5)}};
  broker.Pull(StoredRecord("A", "one", 0, 0), 1);
  EXPECT_EQ(broker.Request(CommitRequest(0)), RequestWatch::Fate::kPasses);
  EXPECT_EQ(broker.Request(CommitRequest(1)), RequestWatch::Fate::kDropped);
  EXPECT_EQ(broker.Request(PullRequest(1, /*commits=*/true)), RequestWatch::Fate::kChanged);
  ctx.SleepFor(seconds(5)).value();
  EXPECT_EQ(broker.Request(CommitRequest(1)), RequestWatch::Fate::kPasses);
}

// SERVE-9.
SIM_TEST(RequestWatch, TakesANewIdForARepeatOnlyAfterASendThatFailed) {
  ForgedBroker broker(sim);
  broker.Refuse(SendRequest("A", "one", "order-7"));
  EXPECT_EQ(broker.Report().dropped.findings.size(), 1U);
  broker.Acknowledge("B", "one", 0, "order-7");
  EXPECT_EQ(broker.Report().sent, 1U);
  EXPECT_EQ(broker.Report().dropped.findings.size(), 0U);

  broker.Acknowledge("C", "one", 200, "order-7");
  EXPECT_EQ(broker.Report().sent, 2U);
  broker.Request(SendRequest("D", "one"));
  broker.Request(SendRequest("D", "one"));
  broker.Request(SendRequest("D", "two"));
  EXPECT_EQ(broker.Report().sent, 4U);
}

}  // namespace
}  // namespace rmq::simtest
