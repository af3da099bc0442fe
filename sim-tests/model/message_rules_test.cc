// The rules for sends, reads and offsets are shown the requests and responses of a broker that is
// not there, so that each check meets a broken promise. SERVE-10, SERVE-11.
#include <gmock/gmock.h>

#include "harness/model/offset_rule.h"
#include "harness/model/read_rule.h"
#include "harness/model/send_rule.h"
#include "serve/requests_for_test.h"
#include "sim/sim_test.h"
#include "wire/message_id.h"

namespace rmq::simtest {
namespace {

using testing::HasSubstr;
using wire::RemotingCommand;
using wire::RequestCode;
using wire::ResponseCode;

RemotingCommand WithFields(RemotingCommand command, const KeyValues& fields) {
  for (const auto& [name, value] : fields) command.ext_fields.Set(name, value);
  return command;
}

class JudgedBroker {
 public:
  explicit JudgedBroker(sim::Simulation& sim)
      : cluster_(sim, oracle_, {.name_servers = 1, .brokers = 1}),
        sends_(cluster_),
        reads_(cluster_, sends_.records()),
        offsets_(cluster_, sends_.records(), reads_.subscriptions()) {}

  void WriteLog(const std::string& records) {
    cluster_.broker_machine(0).disk().WriteFile(cluster_.LogOf(0).PathOf(0), records);
  }
  Exchange Request(RemotingCommand request) {
    const Exchange call{
        .node = 0, .broker = 0, .request = std::move(request), .began = oracle_.Now()};
    for (Rule* rule : rules()) rule->Requested(call);
    return call;
  }
  void Answer(const Exchange& call, const KeyValues& fields = {}, const std::string& body = {},
              ResponseCode code = ResponseCode::kSuccess) {
    RemotingCommand response = WithFields(wire::MakeResponse(call.request, code), fields);
    response.remark = "status";
    response.body = Bytes::Copy(body);
    for (Rule* rule : rules()) rule->Answered(call, response);
  }
  void Acknowledge(RemotingCommand send, int64_t queue_offset, int64_t log_offset) {
    const wire::OffsetMessageId place{.physical_offset = CommitLogOffset{log_offset}};
    Answer(Request(std::move(send)),
           {{"msgId", place.ToString()}, {"queueOffset", fmt::to_string(queue_offset)}});
  }
  // Acknowledges "A", "B" and "C", of which the second has a tag. Returns their records.
  std::vector<std::string> StoreThree() {
    std::vector<std::string> records;
    std::string log;
    for (const std::string id : {"A", "B", "C"}) {
      const std::string tag = id == "B" ? "TAGS\1red\2" : "";
      const int64_t at = std::ssize(log);
      records.push_back(StoredRecord(id, id, std::ssize(records), at, tag));
      WriteLog(log += records.back());
      Acknowledge(WithFields(SendRequest(id, id), {{"i", PropertiesWith(id) + tag}}),
                  std::ssize(records) - 1, at);
    }
    return records;
  }
  void AnswerPull(const Exchange& pull, const std::string& records, int64_t next, int64_t max = 3) {
    Answer(pull, {{"nextBeginOffset", fmt::to_string(next)}, {"maxOffset", fmt::to_string(max)}},
           records, records.empty() ? ResponseCode::kPullNotFound : ResponseCode::kSuccess);
  }
  // Returns News.
  std::string Pull(const KeyValues& fields, const std::string& records, int64_t next,
                   int64_t max = 3) {
    AnswerPull(Request(WithFields(PullRequest(0), fields)), records, next, max);
    return News();
  }
  std::string AtRest() {
    sends_.CheckAtRest();
    return News();
  }
  // The violations since the last call.
  std::string News() {
    std::string text;
    for (; told_ < oracle_.violations().size(); ++told_) {
      text += oracle_.violations()[told_].checker + ": " + oracle_.violations()[told_].text;
    }
    return text;
  }
  Oracle& oracle() { return oracle_; }

 private:
  std::array<Rule*, 3> rules() { return {&sends_, &reads_, &offsets_}; }

  Oracle oracle_;
  Cluster cluster_;
  SendRule sends_;
  ReadRule reads_;
  OffsetRule offsets_;
  size_t told_ = 0;
};

SIM_TEST(SendRule, DemandsTheRecordAtThePlaceThatTheResponseNames) {
  JudgedBroker broker(sim);
  broker.Acknowledge(SendRequest("A", "one"), 0, 0);
  EXPECT_THAT(broker.News(), HasSubstr(R"(I1: "A" at offset 0 of orders/0 was acked while)"));
  broker.WriteLog(StoredRecord("A", "one", 0, 0));
  broker.Acknowledge(SendRequest("A", "one"), 1, 0);
  EXPECT_THAT(broker.News(), HasSubstr("too few disks"));
  broker.Acknowledge(SendRequest("A", "two"), 0, 0);
  EXPECT_THAT(broker.News(), HasSubstr("too few disks"));
  broker.Acknowledge(WithFields(SendRequest("A", "one"), {{"e", "1"}}), 0, 0);
  EXPECT_THAT(broker.News(), HasSubstr("for queue 1 in queue 0"));
  broker.Acknowledge(SendRequest("A", "one"), 0, 0);
  EXPECT_EQ(broker.AtRest(), "");
}

// ORACLE-53.
SIM_TEST(SendRule, DemandsTheRecordOfASendWithWaitFalse) {
  JudgedBroker broker(sim);
  broker.Acknowledge(
      WithFields(SendRequest("A", "one"), {{"i", PropertiesWith("A") + "WAIT\1false\2"}}), 0, 0);
  EXPECT_THAT(broker.News(), HasSubstr("too few disks"));
}

// ORACLE-53.
SIM_TEST(SendRule, ReportsTheCodeFlushDiskTimeout) {
  JudgedBroker broker(sim);
  broker.Answer(broker.Request(SendRequest("A", "one")), {}, {}, ResponseCode::kFlushDiskTimeout);
  EXPECT_THAT(broker.News(), HasSubstr("unsynced send without an error"));
}

SIM_TEST(SendRule, ExcusesOnlyTheRecordsBehindWhatAPowerCutHasKept) {
  JudgedBroker broker(sim);
  const auto records = broker.StoreThree();
  broker.oracle().MayLoseSuffix("broker-a", {.end = std::ssize(records[0] + records[1])});
  broker.WriteLog(records[0] + records[1]);
  EXPECT_EQ(broker.AtRest(), "");
  broker.WriteLog(records[0]);
  EXPECT_THAT(broker.AtRest(), HasSubstr(R"(I1: "B" of orders was acked at offset)"));
}

// ORACLE-114.
SIM_TEST(SendRule, ReportsADeliveredMessageThatIsGoneInTheEnd) {
  JudgedBroker broker(sim);
  broker.Request(SendRequest("A", "one"));
  broker.WriteLog(StoredRecord("A", "one", 0, 0));
  EXPECT_EQ(broker.Pull({}, StoredRecord("A", "one", 0, 0), 1), "");
  broker.WriteLog("");
  EXPECT_THAT(broker.AtRest(), HasSubstr(R"(I4: "A" of orders was delivered)"));
}

SIM_TEST(SendRule, ReportsAMessageThatIsStoredMoreOftenThanSent) {
  JudgedBroker broker(sim);
  const std::string first = StoredRecord("A", "one", 0, 0);
  broker.WriteLog(first + StoredRecord("A", "one", 1, std::ssize(first)));
  broker.Answer(broker.Request(SendRequest("A", "one")), {}, {}, ResponseCode::kSystemBusy);
  EXPECT_THAT(broker.AtRest(), HasSubstr("each of its sends was refused"));
  broker.Request(SendRequest("A", "one"));
  EXPECT_THAT(broker.AtRest(), HasSubstr(R"(I9: "A" of orders is stored 2 times)"));
  broker.Request(SendRequest("A", "one"));
  EXPECT_EQ(broker.AtRest(), "");
}

// ORACLE-96.
SIM_TEST(SendRule, ReportsARepeatThatIsStoredWithinTheDedupWindow) {
  JudgedBroker broker(sim);
  broker.Answer(
      broker.Request(WithFields(wire::MakeRequest(RequestCode::kUpdateAndCreateTopic),
                                {{"topic", kServedTopic}, {"attributes", "+dedup.window=10"}})));
  std::string log;
  const auto store = [&](int64_t queue_offset) {
    const int64_t at = std::ssize(log);
    broker.WriteLog(log += StoredRecord("A", "one", queue_offset, at));
    broker.Acknowledge(SendRequest("A", "one"), queue_offset, at);
    return broker.News();
  };
  EXPECT_EQ(store(0), "");
  broker.Acknowledge(SendRequest("A", "one"), 0, 0);
  EXPECT_EQ(broker.AtRest(), "");
  EXPECT_THAT(store(1), HasSubstr("has a dedup.window"));
  EXPECT_THAT(broker.AtRest(), HasSubstr("has a dedup.window"));
  ctx.SleepFor(seconds(10)).value();
  EXPECT_EQ(store(2), "");
}

// ORACLE-96.
SIM_TEST(SendRule, ReportsARepeatThatGetsThePlaceOfAHiddenMessage) {
  JudgedBroker broker(sim);
  broker.StoreThree();
  broker.Answer(broker.Request(PullRequest(0)),
                {{"nextBeginOffset", "3"}, {"minOffset", "3"}, {"maxOffset", "3"}}, {},
                ResponseCode::kPullOffsetMoved);
  ctx.SleepFor(seconds(1)).value();
  EXPECT_EQ(broker.News(), "");
  broker.Acknowledge(SendRequest("A", "A"), 0, 0);
  EXPECT_THAT(broker.News(), HasSubstr("which began at 3 before"));
}

SIM_TEST(ReadRule, ReportsARecordThatWasNotSentOrIsOnNoDisk) {
  JudgedBroker broker(sim);
  broker.Request(SendRequest("A", "one"));
  EXPECT_THAT(broker.Pull({}, StoredRecord("A", "on", 0, 0), 1),
              HasSubstr("never sent with that body"));
  EXPECT_THAT(broker.Pull({},
                          StoredRecord("A", "one", 0, 0,
                                       "price\1"
                                       "3\2"),
                          1),
              HasSubstr("was sent with another"));
  EXPECT_THAT(broker.Pull({}, StoredRecord("A", "one", 0, 0), 1), HasSubstr("I4: "));
}

SIM_TEST(ReadRule, ReportsTwoMessagesAtOneOffset) {
  JudgedBroker broker(sim);
  broker.StoreThree();
  EXPECT_THAT(broker.Pull({}, StoredRecord("C", "C", 0, 0), 1),
              HasSubstr(R"(I2: "C" lies at offset 0)"));
}

// ORACLE-115.
SIM_TEST(ReadRule, HoldsAPullToItsOffsetsLimitAndFilter) {
  JudgedBroker broker(sim);
  const auto records = broker.StoreThree();
  const std::string all = records[0] + records[1] + records[2];
  EXPECT_EQ(broker.Pull({}, all, 3), "");
  EXPECT_EQ(broker.Pull({{"subscription", "red"}}, records[1], 3), "");
  EXPECT_THAT(broker.Pull({}, records[0] + records[2], 3), HasSubstr(R"(and not "B" at 1)"));
  EXPECT_THAT(broker.Pull({{"subscription", "red"}}, all, 3), HasSubstr("its filter rejects"));
  EXPECT_THAT(broker.Pull({}, records[1] + records[0], 2), HasSubstr("I8: "));
  EXPECT_THAT(broker.Pull({{"queueOffset", "1"}}, all, 3), HasSubstr("I8: "));
  EXPECT_THAT(broker.Pull({{"maxMsgNums", "2"}}, all, 3), HasSubstr("too much"));
  EXPECT_THAT(broker.Pull({}, "", 0), HasSubstr("I5: "));
  ctx.SleepFor(seconds(1)).value();
  EXPECT_THAT(broker.Pull({{"queueOffset", "2"}}, "", 2, 2), HasSubstr("a queue that ends at 2"));
}

SIM_TEST(ReadRule, ReportsAHeldPullThatIsNotWoken) {
  JudgedBroker broker(sim);
  const Exchange held =
      broker.Request(WithFields(PullRequest(0), {{"suspendTimeoutMillis", "15000"}}));
  ctx.SleepFor(seconds(4)).value();
  const auto records = broker.StoreThree();
  EXPECT_EQ(broker.Pull({}, records[0], 1), "");
  ctx.SleepFor(seconds(4)).value();
  EXPECT_EQ(broker.Pull({}, records[0], 1), "");
  ctx.SleepFor(seconds(7)).value();
  broker.AnswerPull(held, records[0], 1);
  EXPECT_THAT(broker.News(), HasSubstr("only when its time is over"));
}

SIM_TEST(ReadRule, ReportsAPopOrALookupThatReturnsAnotherMessage) {
  JudgedBroker broker(sim);
  const auto records = broker.StoreThree();
  const auto ask = [&](RequestCode code, KeyValues fields, const std::string& record) {
    fields.insert(fields.end(), {{"topic", kServedTopic}, {"maxNum", "1"}});
    broker.Answer(broker.Request(WithFields(wire::MakeRequest(code), fields)), {}, record);
    return broker.News();
  };
  EXPECT_EQ(ask(RequestCode::kPopMessage, {{"exp", "red"}}, records[1]), "");
  EXPECT_THAT(ask(RequestCode::kPopMessage, {{"exp", "red"}}, records[0]), HasSubstr("rejects"));
  EXPECT_EQ(ask(RequestCode::kQueryMessage, {{"key", "A"}}, records[0]), "");
  EXPECT_THAT(ask(RequestCode::kQueryMessage, {{"key", "A"}}, records[1]), HasSubstr("I3: "));
  EXPECT_THAT(ask(RequestCode::kViewMessageById, {}, records[1]), HasSubstr("another offset"));
}

// ORACLE-116.
SIM_TEST(OffsetRule, ReportsAnOffsetThatNoClientHasCommitted) {
  JudgedBroker broker(sim);
  RemotingCommand query = broker.Request(CommitRequest(5)).request;
  query.code = static_cast<int32_t>(RequestCode::kQueryConsumerOffset);
  broker.Answer(broker.Request(query), {{"offset", "5"}});
  EXPECT_EQ(broker.News(), "");
  broker.Answer(broker.Request(query), {{"offset", "6"}});
  EXPECT_THAT(broker.News(), HasSubstr("no client has committed"));
}

}  // namespace
}  // namespace rmq::simtest
