// Replica groups from which an operator gets messages back: those of a deleted topic through a
// failover, and each kind of record that a former master has cut from its log and saved.
#include "wire/recovery.h"

#include <gmock/gmock.h>

#include "harness/cluster/broker_view.h"
#include "scenarios/replica_scenario.h"
#include "wire/name_rules.h"

namespace rmq::simtest {
namespace {

using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::UnorderedElementsAre;
using wire::Recoverable;
using wire::RequestCode;
using wire::ResponseCode;

constexpr const char* kOrders = ReplicaScenario::kTopic;

std::vector<Recoverable> ListRecoverable(ReplicaScenario& s, int member) {
  const auto listed = s.Ask(member, wire::MakeRequest(RequestCode::kListRecoverable));
  return wire::FromJson<wire::RecoverableList>(listed.body).value_or(wire::RecoverableList()).items;
}

Recoverable FindRecoverable(ReplicaScenario& s, int member, std::string_view kind) {
  const std::vector<Recoverable> items = ListRecoverable(s, member);
  const auto item = std::ranges::find(items, kind, &Recoverable::kind);
  return item == items.end() ? Recoverable() : *item;
}

wire::RemotingCommand GiveOrder(ReplicaScenario& s, int member, const wire::RecoveryOrder& order,
                                RequestCode code = RequestCode::kRecover) {
  wire::RemotingCommand request = wire::MakeRequest(code);
  request.body = Bytes::Copy(wire::ToJson(order));
  return s.Ask(member, std::move(request));
}

Recoverable AwaitRecovery(Context& ctx, ReplicaScenario& s, int member, std::string_view kind) {
  EXPECT_TRUE(WaitUntil(ctx, minutes(1), [&] {
    return FindRecoverable(s, member, kind).state == wire::kRecoveryDone;
  })) << FindRecoverable(s, member, kind).problem;
  return FindRecoverable(s, member, kind);
}

// RECOVER-5, RECOVER-6.
SIM_TEST_SEEDS(Recovery, OfADeletedTopicGoesOnAtTheNextLeader, /*seeds=*/3) {
  ReplicaScenario s(ctx, sim,
                    {.keys = {{"mappedFileSizeConsumeQueue", "20000"}, {"maxIndexNum", "4000"}}});
  const int first = s.Begin();
  const std::vector<std::string> sent = s.SendMany(first, "m", 1100);
  s.Commit(first, 550);
  DeleteTopic(ctx, s.client(), s.group().broker_at(first), kOrders).value();
  const std::string id = FindRecoverable(s, first, wire::kDeletedTopicKind).id;
  EXPECT_EQ(GiveOrder(s, (first + 1) % 3, {id}).response_code(),
            ResponseCode::kServiceNotAvailable);
  ASSERT_EQ(GiveOrder(s, first, {id}).remark, "");

  wire::RemotingCommand end = wire::MakeRequest(RequestCode::kGetMaxOffset);
  end.ext_fields.Set("topic", kOrders);
  end.ext_fields.Set("queueId", "0");
  for (int i = 0; i < 10'000 && s.Ask(first, end).ext_fields.Find("offset") == "0";) ++i;
  ASSERT_EQ(FindRecoverable(s, first, wire::kDeletedTopicKind).state, wire::kRecoveryRunning);
  s.group().Kill(first);

  const int second = s.AwaitMaster();
  ASSERT_GE(second, 0);
  EXPECT_EQ(AwaitRecovery(ctx, s, second, wire::kDeletedTopicKind).delivered_count, 1100);
  EXPECT_EQ(s.Read(second), sent);
  EXPECT_EQ(s.Committed(second), 550);
}

// A master and its asynchronous slave. What member 0 stores between Part and Cut ends up in its
// saved records, and member 1 is the master afterwards.
class CutPair : public ReplicaScenario {
 public:
  CutPair(Context& ctx, sim::Simulation& sim)
      : ReplicaScenario(ctx, sim,
                        {.mode = GroupMode::kAsyncMaster,
                         .size = 2,
                         .keys = {{"recallMessageEnable", "true"}}}),
        context_(ctx) {
    Begin();
  }

  // The body is also the message's id.
  void Put(const std::string& body, const std::string& properties = {},
           const std::string& topic = kTopic, int member = 0) {
    EXPECT_EQ(Send(member, body, OneProperty("UNIQ_KEY", body) + properties, topic),
              ResponseCode::kSuccess);
  }
  void Prepare(const std::string& body) {
    Put(body, OneProperty("TRAN_MSG", "true") + OneProperty("PGROUP", "shop"));
  }
  void Tell(int member, RequestCode code, const KeyValues& fields) {
    wire::RemotingCommand request = wire::MakeRequest(code);
    for (const auto& [name, value] : fields) request.ext_fields.Set(name, value);
    const wire::RemotingCommand response = Ask(member, std::move(request));
    EXPECT_EQ(response.code, 0) << response.remark;
  }
  // `outcome` is 8 for a commit and 12 for a rollback.
  void End(int member, int64_t half, int outcome) {
    const wire::RemotingCommand pulled = Pull(member, half, std::string(wire::kTransHalfTopic));
    const int64_t at = wire::DecodeStoredMessage(pulled.body.view()).value().physical_offset.value;
    Tell(member, RequestCode::kEndTransaction,
         {{"producerGroup", "shop"},
          {"tranStateTableOffset", std::to_string(half)},
          {"commitLogOffset", std::to_string(at)},
          {"commitOrRollback", std::to_string(outcome)},
          {"msgId", ""}});
  }
  // A negative `level` makes it a dead letter.
  void SendBack(int64_t queue_offset, int level) {
    Tell(0, RequestCode::kConsumerSendMsgBack,
         {{"offset", std::to_string(LogOffsetOf(*this, kTopic, queue_offset))},
          {"group", "billing"},
          {"delayLevel", std::to_string(level)},
          {"unitMode", "false"}});
  }
  // Returns the handle that recalls the message. A handle has no room for an id with blanks.
  std::string PutTimed(const std::string& body, int delay_seconds) {
    wire::SendMessageRequestHeader header;
    header.producer_group = "shop";
    header.topic = kTopic;
    header.default_topic = "TBW102";
    header.properties = OneProperty("UNIQ_KEY", body) +
                        OneProperty("TIMER_DELAY_SEC", std::to_string(delay_seconds));
    wire::RemotingCommand request = wire::MakeRequest(RequestCode::kSendMessageV2);
    wire::EncodeSendMessageHeader(header, request.ext_fields);
    request.body = Bytes::Copy(body);
    return std::string(Ask(0, std::move(request)).ext_fields.Find("recallHandle").value_or(""));
  }
  void Recall(const std::string& handle, int member = 0) {
    Tell(member, RequestCode::kRecallMessage, {{"topic", kTopic}, {"recallHandle", handle}});
  }

  void Part() {
    EXPECT_TRUE(AwaitEqualLogs(0, 1));
    group().Kill(1);
  }
  void Cut() {
    group().Stop(0);
    EXPECT_TRUE(WaitUntil(context_, seconds(30), [&] { return !group().Runs(0); }));
    group().Start(1);
    EXPECT_TRUE(WaitUntil(context_, seconds(30),
                          [&] { return group().Promote(context_, client(), 1).has_value(); }));
    group().Designate(1);
    // Until it serves, the new master would copy the end of the log from the old one.
    EXPECT_EQ(AwaitMaster(0), 1);
    group().Start(0);
    EXPECT_EQ(AwaitMaster(1), 1);
    EXPECT_TRUE(WaitUntil(context_, seconds(30), [&] { return !Saved().id.empty(); }));
  }
  Recoverable Saved() { return FindRecoverable(*this, 1, wire::kSavedRecordsKind); }
  Recoverable Recover(bool allows_late = false) {
    EXPECT_EQ(GiveOrder(*this, 1, {.id = Saved().id, .allows_late = allows_late}).remark, "");
    return AwaitRecovery(context_, *this, 1, wire::kSavedRecordsKind);
  }

 private:
  Context& context_;
};

// RECOVER-11, RECOVER-13.
SIM_TEST(SavedRecovery, DeliversMessagesDropsOffsetsAndListsChanges) {
  CutPair pair(ctx, sim);
  pair.Put("both");
  pair.Part();
  pair.Put("cut");
  pair.Commit(0, 2);
  SetTopicVersion(ctx, pair.client(), pair.group().broker_at(0), "fresh", 3).value();
  pair.Put("in fresh", {}, "fresh");
  pair.Cut();
  pair.Put("new", {}, kOrders, 1);

  EXPECT_THAT(pair.Saved().notes, Contains(HasSubstr("Topic fresh was created or changed")));
  EXPECT_EQ(pair.Recover().delivered_count, 2);
  pair.Recover();
  EXPECT_THAT(pair.Read(1), ElementsAre("both", "new", "cut"));
  EXPECT_THAT(pair.Read(1, "fresh"), ElementsAre("in fresh"));
  EXPECT_EQ(FetchTopicVersions(ctx, pair.client(), pair.group().broker_at(1))->at("fresh"), 3);
  EXPECT_EQ(pair.Committed(1), -1);
  pair.SleepFor(seconds(5));
  EXPECT_THAT(
      pair.group().Status(ctx, pair.client(), 0)->alarms.value_or(std::vector<std::string>()),
      IsEmpty());
}

// RECOVER-11, RECOVER-12.
SIM_TEST(SavedRecovery, DeliversEachWaitingMessageOnceAndAtItsTime) {
  CutPair pair(ctx, sim);
  pair.Put("delivered by both", OneProperty("DELAY", "2"));
  pair.Part();
  pair.Put("delivered before the cut", OneProperty("DELAY", "1"));
  pair.SleepFor(seconds(7));
  pair.Put("due", OneProperty("DELAY", "3"));
  pair.Put("delayed", OneProperty("DELAY", "9"));
  pair.PutTimed("timed", 400);
  pair.Cut();
  pair.SleepFor(seconds(15));
  pair.Recover();
  EXPECT_THAT(pair.Read(1), ElementsAre("delivered by both", "delivered before the cut", "due"));
  pair.SleepFor(seconds(400));
  EXPECT_THAT(pair.Read(1), ElementsAre("delivered by both", "delivered before the cut", "due",
                                        "delayed", "timed"));
}

// RECOVER-11, RECOVER-12. A consumer that outlives the cut does not go back to the original.
SIM_TEST(SavedRecovery, DeliversDeadLettersAndRetriesOfMessagesInTheLog) {
  CutPair pair(ctx, sim);
  pair.Put("retried");
  pair.Put("dead");
  pair.Part();
  pair.SendBack(0, 1);
  pair.SendBack(1, -1);
  pair.SleepFor(seconds(3));
  ASSERT_THAT(pair.Read(0, "%RETRY%billing"), ElementsAre("retried"));
  pair.Cut();
  pair.Recover();
  pair.SleepFor(seconds(3));
  EXPECT_THAT(pair.Read(1, "%RETRY%billing"), ElementsAre("retried"));
  EXPECT_THAT(pair.Read(1, "%DLQ%billing"), ElementsAre("dead"));
}

// RECOVER-11, RECOVER-12.
SIM_TEST(SavedRecovery, ReopensOpenTransactionsAndAppliesCommits) {
  CutPair pair(ctx, sim);
  pair.Prepare("still open");
  pair.Prepare("rolled back since");
  pair.Part();
  pair.Prepare("committed");
  pair.Prepare("rolled back");
  pair.Prepare("open");
  for (const int64_t half : {0, 1, 2}) pair.End(0, half, 8);
  pair.End(0, 3, 12);
  pair.Cut();
  pair.End(1, 1, 12);

  EXPECT_THAT(pair.Recover().notes,
              Contains(HasSubstr("message rolled back since of topic orders")));
  EXPECT_THAT(pair.Read(1), UnorderedElementsAre("still open", "committed"));
  EXPECT_THAT(pair.Read(1, std::string(wire::kTransHalfTopic)),
              ElementsAre("still open", "rolled back since", "open"));
  pair.End(1, 0, 8);
  pair.End(1, 2, 8);
  EXPECT_THAT(pair.Read(1), UnorderedElementsAre("still open", "committed", "open"));
}

// RECOVER-12. No producer answers, so the new master gives the transaction up after an hour.
SIM_TEST(SavedRecovery, DeliversACommittedMessageWhoseTransactionWasGivenUp) {
  CutPair pair(ctx, sim);
  pair.Prepare("committed");
  pair.SleepFor(minutes(30));
  pair.Part();
  pair.End(0, 0, 8);
  pair.Cut();
  UpdateBrokerConfig(ctx, pair.client(), pair.group().broker_at(1), "fileReservedTime=1").value();
  pair.SleepFor(minutes(40));
  ASSERT_THAT(pair.Read(1, std::string(wire::kTransCheckMaxTimeTopic)), ElementsAre("committed"));
  pair.Recover();
  EXPECT_THAT(pair.Read(1), ElementsAre("committed"));
}

// RECOVER-12.
SIM_TEST(SavedRecovery, AppliesRecallsAndReportsThoseThatComeTooLate) {
  CutPair pair(ctx, sim);
  const std::string waits = pair.PutTimed("waits", 400);
  const std::string soon = pair.PutTimed("soon", 20);
  pair.Part();
  pair.Recall(waits);
  pair.Recall(soon);
  pair.Recall(pair.PutTimed("cut-with-its-recall", 20));
  const std::string later = pair.PutTimed("recalled-at-the-new-master", 100);
  pair.Cut();
  pair.Recall(later, 1);
  pair.SleepFor(seconds(105));
  EXPECT_THAT(pair.Recover().notes, ElementsAre(HasSubstr("Message soon of topic orders")));
  pair.SleepFor(seconds(400));
  EXPECT_THAT(pair.Read(1), ElementsAre("soon"));
}

// RECOVER-8, RECOVER-11.
SIM_TEST(SavedRecovery, KeepsTheMessagesOfADeletedTopicForThatDeletion) {
  CutPair pair(ctx, sim);
  pair.Put("both");
  pair.Part();
  pair.Put("cut");
  pair.Cut();
  DeleteTopic(ctx, pair.client(), pair.group().broker_at(1), kOrders).value();
  const std::string deletion = FindRecoverable(pair, 1, wire::kDeletedTopicKind).id;
  EXPECT_THAT(pair.Recover().notes, Contains(HasSubstr(deletion)));
  EXPECT_FALSE(pair.HasTopic(1, kOrders));
  GiveOrder(pair, 1, {deletion});
  AwaitRecovery(ctx, pair, 1, wire::kDeletedTopicKind);
  EXPECT_THAT(pair.Read(1), ElementsAre("both", "cut"));
}

// RECOVER-7, RECOVER-9.
SIM_TEST(SavedRecovery, NeedsConsentForAnOrderedTopicAndCanBeDiscarded) {
  CutPair pair(ctx, sim);
  pair.Tell(0, RequestCode::kUpdateAndCreateTopic,
            {{"topic", kOrders},
             {"defaultTopic", "TBW102"},
             {"readQueueNums", "1"},
             {"writeQueueNums", "1"},
             {"perm", "6"},
             {"topicFilterType", "SINGLE_TAG"},
             {"order", "true"}});
  pair.Put("kept");  // A promoted slave without any message would take the other log instead.
  pair.Part();
  pair.Put("cut");
  pair.Cut();
  const std::string id = pair.Saved().id;
  EXPECT_THAT(GiveOrder(pair, 1, {id}).remark, HasSubstr("topic orders is ordered"));
  pair.Recover(/*allows_late=*/true);
  EXPECT_THAT(pair.Read(1), ElementsAre("kept", "cut"));
  EXPECT_EQ(GiveOrder(pair, 1, {id}, RequestCode::kDiscardRecoverable).remark, "");
  EXPECT_TRUE(WaitUntil(ctx, minutes(5), [&] { return pair.Saved().member.empty(); }));
  EXPECT_EQ(pair.Saved().state, wire::kRecoveryDiscarded);
}

}  // namespace
}  // namespace rmq::simtest
