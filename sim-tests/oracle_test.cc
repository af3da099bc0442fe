// The judge is judged: each checker rejects histories in which a promise is broken, and accepts
// strange ones in which none is. spec/sim/oracle.md.
#include "harness/checkers/oracle.h"

#include <gtest/gtest.h>

#include "harness/checkers/promptness.h"
#include "harness/checkers/queue_reader.h"
#include "harness/model/registers.h"
#include "wire/compression.h"

namespace rmq::simtest {
namespace {

const MessageQueue kQueue{.topic = "t", .broker_name = "broker-a", .queue_id = 3};
const MessageQueue kNeighbour{.topic = "t", .broker_name = "broker-a", .queue_id = 4};
const MessageQueue kWaiting{
    .topic = "SCHEDULE_TOPIC_XXXX", .broker_name = "broker-a", .queue_id = 1};
const MessageQueue kOther{.topic = "t", .broker_name = "broker-b", .queue_id = 0};

// A history in few words. Messages lie in the log one behind the other, 100 bytes each.
class History {
 public:
  Oracle oracle;

  void Acked(const MessageId& id, int64_t offset, const MessageQueue& queue = kQueue) {
    oracle.SendBegan(id);
    oracle.SendOk(id, queue, offset, 100 * offset);
  }
  void Handled(const MessageId& id, int64_t offset, const MessageQueue& queue = kQueue) {
    oracle.Delivered("group", /*orderly=*/false, id, queue, offset);
  }
  void HandledInOrder(const MessageId& id, int64_t offset) {
    oracle.Delivered("group", /*orderly=*/true, id, kQueue, offset);
  }
  // The queue holds these, from offset 0 on.
  void Holds(const std::vector<MessageId>& ids) {
    Oracle::QueueContents contents{.max = static_cast<int64_t>(ids.size())};
    for (size_t i = 0; i < ids.size(); ++i) {
      contents.messages[static_cast<int64_t>(i)] = ids[i];
      oracle.Read(ids[i], kQueue, static_cast<int64_t>(i));
    }
    oracle.CheckDurable({{kQueue, contents}});
  }
  void PowerCut() { oracle.MayLoseSuffix("broker-a"); }
  void AllGotEverything() { oracle.CheckDeliveredToAll("group"); }

  [[nodiscard]] std::string ExcusesUsed() const {
    std::string used;
    for (size_t i = 0; i < AllExcuses().size(); ++i) {
      const uint32_t count = oracle.excuse_counts().at(i);
      if (count > 0) used += fmt::format("{}: {}", AllExcuses()[i].name, count);
    }
    return used;
  }

  // The checkers that found something, each once, in order: "I1 I6".
  std::string Verdict() const {
    std::string verdict;
    for (const Violation& violation : oracle.violations()) {
      if (verdict.ends_with(violation.checker)) continue;
      verdict += (verdict.empty() ? "" : " ") + violation.checker;
    }
    return verdict;
  }
};

// --- I1, acked durability: ORACLE-1, ORACLE-2, ORACLE-3, ORACLE-4 ---

TEST(AckedDurability, RejectsAHoleWhereAnAckedMessageWas) {
  History history;
  history.Acked("a", 0);
  history.Acked("b", 1);
  history.Holds({"a"});
  EXPECT_EQ(history.Verdict(), "I1");
}

TEST(AckedDurability, RejectsAMessageThatMovedToAnotherOffset) {
  History history;
  history.Acked("a", 0);
  history.Holds({"x", "a"});
  EXPECT_EQ(history.Verdict(), "I2 I1");
}

TEST(AckedDurability, RejectsALossThatIsNoSuffixOfTheLog) {
  History history;
  history.Acked("a", 0);
  history.Acked("b", 1);
  history.oracle.SendBegan("c");
  history.PowerCut();
  history.oracle.CheckDurable({{kQueue, {.min = 0, .max = 2, .messages = {{1, "b"}}}}});
  EXPECT_EQ(history.Verdict(), "I1");
}

TEST(AckedDurability, RejectsALossAfterThePowerCameBack) {
  History history;
  history.Acked("a", 0);
  history.PowerCut();
  history.Acked("b", 1);
  history.Holds({"a"});
  EXPECT_EQ(history.Verdict(), "I1");
}

TEST(AckedDurability, RejectsThatWhatSurvivedAPowerCutIsLostLater) {
  History history;
  history.Acked("a", 0);
  history.Acked("b", 1);
  history.PowerCut();
  history.Holds({"a"});
  EXPECT_EQ(history.Verdict(), "");
  history.Holds({});
  EXPECT_EQ(history.Verdict(), "I1");
}

TEST(AckedDurability, AcceptsThatAnAsynchronousBrokerLosesASuffixInAPowerCut) {
  History history;
  history.Acked("a", 0);
  history.Acked("b", 1);
  history.Acked("c", 2);
  history.PowerCut();
  history.Holds({"a"});
  EXPECT_EQ(history.Verdict(), "");
  EXPECT_EQ(history.oracle.lost_within_promise(), 2U);
}

TEST(AckedDurability, AcceptsAMessageThatIsThereTwiceBecauseItsAckWasLost) {
  History history;
  history.oracle.SendBegan("a");  // Sent, answer lost, sent again, answered.
  history.oracle.SendOk("a", kQueue, 1, 100);
  history.Holds({"a", "a"});
  EXPECT_EQ(history.Verdict(), "");
}

TEST(AckedDurability, AcceptsThatNothingIsLeftOfASendWithoutAnAnswer) {
  History history;
  history.oracle.SendBegan("a");
  history.Holds({});
  history.AllGotEverything();
  EXPECT_EQ(history.Verdict(), "");
}

// --- I2, one message per offset, and aborted reads: ORACLE-5, ORACLE-6 ---

TEST(QueueImmutability, RejectsTwoAcksForOneOffset) {
  History history;
  history.Acked("a", 0);
  history.Acked("b", 0);
  EXPECT_EQ(history.Verdict(), "I2");
}

TEST(QueueImmutability, RejectsAMessageThatNobodySent) {
  History history;
  history.Handled("ghost", 0);
  EXPECT_EQ(history.Verdict(), "I2");
}

TEST(QueueImmutability, RejectsThatOffsetsAreGivenAgain) {
  History history;
  history.Acked("a", 0);
  history.Acked("b", 0);
  EXPECT_EQ(history.Verdict(), "I2");
}

TEST(QueueImmutability, AcceptsThatOffsetsAreGivenAgainAfterAPowerCut) {
  History history;
  history.Acked("a", 0);
  history.PowerCut();
  history.Acked("b", 0);
  history.Holds({"b"});
  EXPECT_EQ(history.Verdict(), "");
}

TEST(QueueImmutability, AcceptsACopyThatAConsumerHandsOnAfterItsBrokerLostIt) {
  History history;
  history.Acked("a", 0);
  history.PowerCut();
  history.Handled("a", 0);
  history.Acked("b", 0);
  history.Handled("b", 0);
  EXPECT_EQ(history.Verdict(), "");
}

TEST(QueueImmutability, AcceptsAnAckFromBeforeThePowerCutThatComesLate) {
  History history;
  history.oracle.SendBegan("a");
  history.PowerCut();
  history.Acked("b", 0);
  history.oracle.SendOk("a", kQueue, 0, 0);
  history.Holds({"b"});
  EXPECT_EQ(history.Verdict(), "");
}

TEST(AbortedRead, RejectsADeliveryOfWhatWasAnsweredAsNotStored) {
  History history;
  history.oracle.SendBegan("a");
  history.oracle.SendFailed("a");
  history.Handled("a", 0);
  EXPECT_EQ(history.Verdict(), "aborted read");
}

TEST(AbortedRead, RejectsThatItIsFoundInAQueue) {
  History history;
  history.oracle.SendBegan("a");
  history.oracle.SendFailed("a");
  history.Holds({"a"});
  EXPECT_EQ(history.Verdict(), "aborted read");
}

TEST(AbortedRead, AcceptsADeliveryOfASendWhoseOutcomeIsUnknown) {
  History history;
  history.oracle.SendBegan("a");
  history.Handled("a", 0);
  EXPECT_EQ(history.Verdict(), "");
}

TEST(AbortedRead, AcceptsADeliveryBeforeTheAck) {
  History history;
  history.oracle.SendBegan("a");
  history.Handled("a", 0);
  history.oracle.SendOk("a", kQueue, 0, 0);
  EXPECT_EQ(history.Verdict(), "");
}

// --- I5, offset sanity: ORACLE-10, ORACLE-11, ORACLE-12 ---

TEST(OffsetSanity, RejectsACommitOfWhatNobodyHasHandled) {
  History history;
  history.Acked("a", 0);
  history.Acked("b", 1);
  history.Handled("a", 0);
  history.oracle.Committed("group", kQueue, 1);
  EXPECT_EQ(history.Verdict(), "");
  history.oracle.Committed("group", kQueue, 2);
  EXPECT_EQ(history.Verdict(), "I5");
}

TEST(OffsetSanity, RejectsAtAQuietPointWhatBecameKnownAfterTheCommit) {
  History history;
  history.oracle.SendBegan("a");
  history.oracle.Committed("group", kQueue, 1);
  history.oracle.Read("a", kQueue, 0);
  EXPECT_EQ(history.Verdict(), "");
  history.oracle.CheckCommitted("group", kQueue, 1, 1);
  EXPECT_EQ(history.Verdict(), "I5");
}

TEST(OffsetSanity, RejectsACommitBeyondTheEndOfTheQueue) {
  History history;
  history.oracle.CheckCommitted("group", kQueue, 3, 2);
  EXPECT_EQ(history.Verdict(), "I5");
}

TEST(OffsetSanity, RejectsThatACommitIsForgottenOrMadeUpWhenNothingMayBeLost) {
  History history;
  history.oracle.CheckCommitsKept({{{"group", kQueue}, 3}}, {{{"group", kQueue}, 2}});
  history.oracle.CheckCommitsKept({{{"group", kQueue}, 3}}, {{{"group", kQueue}, 4}});
  history.oracle.CheckCommitsKept({{{"group", kQueue}, 3}}, {});
  EXPECT_EQ(history.oracle.violations().size(), 3U);
}

// HA-43, seed 245013497115.
TEST(OffsetSanity, AcceptsOnlyAHigherCommitThatASlaveHad) {
  History history;
  const auto at = [](int64_t offset) {
    return Oracle::CommittedOffsets{{{"group", kQueue}, offset}};
  };
  history.oracle.CheckCommitsKept(at(3), at(5), {at(2), at(5)});
  EXPECT_EQ(history.oracle.violations().size(), 0U);
  history.oracle.CheckCommitsKept(at(3), at(4), {at(2), at(5)});
  history.oracle.CheckCommitsKept(at(3), at(2), {at(2), at(5)});
  EXPECT_EQ(history.oracle.violations().size(), 2U);
}

TEST(OffsetSanity, AcceptsThatACommitGoesBack) {
  History history;
  history.Acked("a", 0);
  history.Handled("a", 0);
  history.oracle.Committed("group", kQueue, 1);
  history.oracle.Committed("group", kQueue, 0);
  history.oracle.CheckCommitted("group", kQueue, 0, 1);
  EXPECT_EQ(history.Verdict(), "");
}

TEST(OffsetSanity, AcceptsACommitOfWhatAPowerCutMadeDoubtful) {
  History history;
  history.Acked("a", 0);
  history.PowerCut();
  history.oracle.Committed("group", kQueue, 1);
  EXPECT_EQ(history.Verdict(), "");
}

// --- I6, at least once: ORACLE-7 ---

TEST(AtLeastOnce, RejectsAGroupThatNeverGotAnAckedMessage) {
  History history;
  history.Acked("a", 0);
  history.AllGotEverything();
  EXPECT_EQ(history.Verdict(), "I6");
}

TEST(AtLeastOnce, RejectsThatAnotherGroupGotItInstead) {
  History history;
  history.Acked("a", 0);
  history.oracle.Delivered("another", false, "a", kQueue, 0);
  history.AllGotEverything();
  EXPECT_EQ(history.Verdict(), "I6");
}

// ORACLE-28
TEST(AtLeastOnce, IsMeantForThoseWhoHaveSubscribedToItsTag) {
  History history;
  history.Acked("a", 0);
  history.oracle.NotFor("group", "a");
  history.AllGotEverything();
  history.oracle.CheckCommitted("group", kQueue, 1, 1);
  EXPECT_EQ(history.Verdict(), "");
  history.Handled("a", 0);
  EXPECT_EQ(history.Verdict(), "I6");
}

TEST(AtLeastOnce, AcceptsRedeliveries) {
  History history;
  history.Acked("a", 0);
  history.Handled("a", 0);
  history.Handled("a", 0);
  history.AllGotEverything();
  EXPECT_EQ(history.Verdict(), "");
}

TEST(AtLeastOnce, AcceptsThatWhatAPowerCutTookIsNotDelivered) {
  History history;
  history.Acked("a", 0);
  history.PowerCut();
  history.Holds({});
  history.AllGotEverything();
  EXPECT_EQ(history.Verdict(), "");
}

// --- Messages that a listener failed with: ORACLE-30 ---

TEST(HandedBack, MayLieBeforeTheCommitAndIsOwedYet) {
  History history;
  history.Acked("a", 0);
  history.oracle.HandedBack("group", "a");
  history.oracle.Committed("group", kQueue, 1);
  EXPECT_EQ(history.Verdict(), "");
  history.AllGotEverything();
  EXPECT_EQ(history.Verdict(), "I6");
}

TEST(HandedBack, ComesAgainFromATopicOfTheGroup) {
  History history;
  history.Acked("a", 0);
  history.Acked("b", 1);
  history.oracle.HandedBack("group", "a");
  history.oracle.HandedBack("group", "b");
  const MessageQueue retries{.topic = "%RETRY%group", .broker_name = "broker-a", .queue_id = 0};
  history.Handled("a", 0, retries);
  history.Handled("b", 0, retries);
  history.AllGotEverything();
  EXPECT_EQ(history.Verdict(), "");
}

TEST(HandedBack, MayBeLostInAPowerCutUntilItCameAgain) {
  History history;
  history.Acked("a", 0, kOther);
  history.Acked("b", 1, kOther);
  history.oracle.HandedBack("group", "a");
  history.PowerCut();
  history.oracle.HandedBack("group", "b");
  EXPECT_EQ(history.oracle.MissingOf("group"), 1U);
}

TEST(HandedBack, StaysOwedIfAPowerCutKeepsItsLastCopy) {
  History history;
  history.Acked("a", 0, kOther);
  history.Acked("b", 1, kOther);
  history.oracle.HandedBack("group", "a");
  history.oracle.HandedBack("group", "b", /*times=*/1);
  history.oracle.MayLoseSuffix("broker-a",
                               {.names = {RetryName("a", "group", 1), RetryName("b", "group", 1)}});
  history.AllGotEverything();
  ASSERT_EQ(history.oracle.violations().size(), 1U);
  EXPECT_TRUE(history.oracle.violations()[0].text.starts_with("'a'"));
}

// ORACLE-59.
TEST(DeadLetters, AreOwedAfterTheLastTryAndNotBefore) {
  History history;
  history.Acked("a", 0);
  const RecordNames dead = {DeadLetterName("a", "group")};
  history.oracle.HandedBack("group", "a");
  EXPECT_EQ(history.oracle.DeadLetterFault({}), "");
  EXPECT_NE(history.oracle.DeadLetterFault(dead), "");
  history.oracle.GivenUp("group", "a");
  EXPECT_NE(history.oracle.DeadLetterFault({}), "");
  EXPECT_EQ(history.oracle.DeadLetterFault(dead), "");
}

// ORACLE-58.
TEST(Promises, APowerCutExcusesOnlyWhatLiesBehindTheKeptLog) {
  History history;
  history.Acked("a", 0);
  history.Acked("b", 1);
  history.oracle.MayLoseSuffix("broker-a", {.end = 100});
  history.Holds({});
  EXPECT_EQ(history.oracle.violations().size(), 1U);
  EXPECT_EQ(history.ExcusesUsed(), "a power cut or a failover took the end of the log: 1");
}

// ORACLE-97.
TEST(Promises, APurgeExcusesOnlyTheMessagesOfItsTopicAtItsBroker) {
  History history;
  history.Acked("a", 0);
  history.Acked("b", 0, kOther);
  history.oracle.topics()
      .Edit("broker-a", "t")
      .changes.push_back({.kind = TopicHistory::Kind::kPurge});
  history.oracle.QueueShowsMinimum(kQueue, 1);
  EXPECT_EQ(history.Verdict(), "");
  history.oracle.QueueShowsMinimum(kOther, 1);
  EXPECT_EQ(history.Verdict(), "I1");
  EXPECT_EQ(history.ExcusesUsed(),
            "a purge or the reserve.time has raised its queue's minimum past it: 1");
}

// ORACLE-97.
TEST(Promises, APurgeExcusesOnlyTheOffsetsThatTheBrokerHasReported) {
  History history;
  history.Acked("a", 0);
  history.Acked("b", 1);
  history.oracle.topics()
      .Edit("broker-a", "t")
      .changes.push_back({.kind = TopicHistory::Kind::kPurge});
  history.oracle.QueueShowsMinimum(kQueue, 1);
  history.oracle.Committed("group", kQueue, 1);
  EXPECT_EQ(history.Verdict(), "");
  history.oracle.Committed("group", kQueue, 2);
  EXPECT_EQ(history.Verdict(), "I5");
}

TEST(Promises, APurgedMessageIsRemovedAndNotLost) {
  History history;
  history.Acked("a", 0);
  history.oracle.topics()
      .Edit("broker-a", "t")
      .changes.push_back({.kind = TopicHistory::Kind::kPurge});
  history.oracle.CheckDurable({{kQueue, {.min = 1, .max = 1}}});
  EXPECT_EQ(history.Verdict(), "");
  EXPECT_EQ(history.oracle.removed(), 1U);
  EXPECT_EQ(history.oracle.lost(), 0U);
  EXPECT_EQ(history.oracle.CountExcusedMessages(), 0U);
}

// SWARM-101.
TEST(Promises, AStrictSeedExcusesNoPowerCut) {
  History history;
  history.oracle.SetStrict(true);
  history.Acked("a", 0);
  history.PowerCut();
  history.Holds({});
  EXPECT_EQ(history.Verdict(), "I1");
}

// ORACLE-118.
TEST(Promises, AfterAMistakeAMessageIsOwedAtAnyOffset) {
  History history;
  for (const char* id : {"a", "b", "timer", "recalled"}) history.oracle.SendBegan(id, Tick{}, "t");
  history.oracle.SendOk("a", kQueue, 0, 0);
  history.oracle.SendWaits("timer");
  history.oracle.WillCome("timer");
  history.oracle.SendWaits("recalled");
  history.oracle.FollowOnlyIds();
  history.oracle.SendOk("b", kQueue, 0, 0);
  history.Handled("b", 0);
  history.Handled("a", 1);
  history.AllGotEverything();
  EXPECT_EQ(history.Verdict(), "");
  EXPECT_EQ(history.oracle.UnreadSince(Tick{1}).size(), 3U);
}

TEST(Promises, AMessageWithoutAnAckIsOwedOnceItIsFoundInItsQueue) {
  History history;
  history.oracle.SendBegan("a", Tick{}, kQueue.topic);
  history.Holds({"a"});
  history.AllGotEverything();
  EXPECT_EQ(history.Verdict(), "I6");
}

// --- Damage by the disk: ORACLE-27 ---

TEST(DamagedLog, OwesNobodyWhatTouchesThePlace) {
  History history;
  history.Acked("a", 0);
  history.Acked("b", 900);
  history.oracle.LogDamaged("broker-a", 90'050, 90'051, {"b"});
  history.oracle.CheckDurable({{kQueue, {.min = 0, .max = 901, .messages = {{0, "a"}}}}});
  history.Handled("a", 0);
  history.AllGotEverything();
  EXPECT_EQ(history.Verdict(), "");
}

TEST(DamagedLog, OwesWhatLiesElsewhere) {
  History history;
  history.Acked("a", 0);
  history.oracle.LogDamaged("broker-a", 90'050, 90'051, {"c"});
  history.Acked("b", 900);
  history.oracle.CheckDurable({{kQueue, {.min = 0, .max = 901, .messages = {{900, "b"}}}}});
  EXPECT_EQ(history.Verdict(), "I1");
}

TEST(DamagedLog, OwesADelayedMessageUnlessItsCopyTouchesThePlace) {
  History history;
  history.Acked("a", 0, kWaiting);
  history.Acked("b", 1, kWaiting);
  history.oracle.LogDamaged("broker-a", 90'050, 90'051, {"a"});
  EXPECT_EQ(history.oracle.MissingOf("group"), 1U);
}

TEST(DamagedLog, MayGiveTheOffsetOfACopyAgain) {
  History history;
  history.Acked("a", 0, kWaiting);
  history.Handled("a", 0);
  history.oracle.LogDamaged("broker-a", 90'050, 90'051, {"a"});
  history.Acked("b", 0);
  EXPECT_EQ(history.Verdict(), "");
}

// --- I9, delays: ORACLE-31, ORACLE-32, ORACLE-33 ---

TEST(Delays, RejectAMessageThatComesBeforeItsTime) {
  History history;
  history.oracle.SendBegan("a", Tick{1000});
  history.oracle.HandlingBegan("a", Tick{1000});
  EXPECT_EQ(history.Verdict(), "");
  history.oracle.HandlingBegan("a", Tick{999});
  EXPECT_EQ(history.Verdict(), "I9");
}

TEST(Delays, AcceptThatOneComesAsEarlyAsClocksWereWrong) {
  History history;
  history.oracle.SendBegan("a", Tick{1000});
  history.oracle.HandlingBegan("a", Tick{900}, /*doubt=*/nanoseconds(100));
  EXPECT_EQ(history.Verdict(), "");
  history.oracle.HandlingBegan("a", Tick{899}, /*doubt=*/nanoseconds(100));
  EXPECT_EQ(history.Verdict(), "I9");
}

TEST(Delays, OweTheMessageToItsGroups) {
  History history;
  history.Acked("a", 0, kWaiting);
  history.oracle.CheckDurable({{kWaiting, {.max = 1, .messages = {{0, "a"}}}}});
  history.AllGotEverything();
  EXPECT_EQ(history.Verdict(), "I6");
}

// `stored` copies of a message have waited for kQueue, and `came` are there.
std::string VerdictOnCopies(size_t stored, size_t came, int64_t expired = 0) {
  History history;
  const std::pair<MessageId, MessageQueue> message("a", kQueue);
  history.oracle.CheckCameOnce({{kWaiting, {.min = expired, .waited = {stored, message}}},
                                {kQueue, {.waited = {came, message}}}});
  return history.Verdict();
}

TEST(Delays, BringEachMessageAsOftenAsItWasStored) {
  EXPECT_EQ(VerdictOnCopies(1, 1), "");
  EXPECT_EQ(VerdictOnCopies(2, 2), "");
  EXPECT_EQ(VerdictOnCopies(1, 2), "I9");
  EXPECT_EQ(VerdictOnCopies(1, 0), "I9");
}

TEST(Delays, AcceptThatTheOriginalHasExpired) {
  EXPECT_EQ(VerdictOnCopies(0, 1, /*expired=*/1), "");
  EXPECT_EQ(VerdictOnCopies(1, 0, /*expired=*/1), "I9");
}

TEST(Delays, AcceptThatDamageHasTakenOneOfTheTwo) {
  History history;
  history.oracle.LogDamaged("broker-a", 0, 1, {"a"});
  history.oracle.CheckCameOnce({{kWaiting, {.waited = {{"a", kQueue}}}}, {kQueue, {}}});
  EXPECT_EQ(history.Verdict(), "");
}

// --- I17, retention: ORACLE-26 ---

TEST(Retention, RejectsThatAMessageGoesAndOneInFrontOfItStays) {
  History history;
  history.Acked("a", 5);
  history.Acked("b", 3, kNeighbour);
  history.oracle.CheckExpired(
      {{kQueue, {.min = 6, .max = 6}}, {kNeighbour, {.min = 3, .max = 4, .messages = {{3, "b"}}}}});
  EXPECT_EQ(history.Verdict(), "I17");
}

TEST(Retention, RejectsThatAMessageBehindTheMinimumIsGone) {
  History history;
  history.Acked("a", 0);
  history.Acked("b", 1);
  const std::map<MessageQueue, Oracle::QueueContents> held = {{kQueue, {.min = 1, .max = 2}}};
  history.oracle.CheckExpired(held);
  EXPECT_EQ(history.Verdict(), "");
  history.oracle.CheckDurable(held);
  EXPECT_EQ(history.Verdict(), "I1");
}

TEST(Retention, AcceptsThatAGroupNeverSeesWhatHasExpired) {
  History history;
  history.Acked("a", 3, kNeighbour);
  history.Acked("b", 5);
  const std::map<MessageQueue, Oracle::QueueContents> held = {
      {kNeighbour, {.min = 4, .max = 4}}, {kQueue, {.min = 5, .max = 6, .messages = {{5, "b"}}}}};
  history.oracle.CheckExpired(held);
  history.oracle.CheckDurable(held);
  history.Handled("b", 5);
  history.AllGotEverything();
  history.oracle.CheckCommitted("group", kNeighbour, 4, 4);
  EXPECT_EQ(history.Verdict(), "");
}

// Its lock was lost while it held the message, and the new owner found the queue without it.
TEST(Retention, ExcusesASkipAndALateListenerOnlyForWhatHasExpired) {
  const auto violations_if_expired = [](const MessageId& id) {
    History history;
    history.oracle.LetMessagesExpire();
    history.Acked("a", 0);
    history.Acked("b", 1);
    history.oracle.Expires(id, kQueue.topic);
    history.HandledInOrder("b", 1);
    history.oracle.Committed("group", kQueue, 2);
    history.HandledInOrder("a", 0);
    std::string checkers;
    for (const Violation& one : history.oracle.violations()) checkers += one.checker;
    return checkers;
  };
  EXPECT_EQ(violations_if_expired("a"), "");
  EXPECT_EQ(violations_if_expired("other"), "I5I8");
}

// ORACLE-52. The group began at a leader that had "a" no more.
TEST(Retention, OwesNoGroupWhatHasExpiredAtOneMemberAndStillOwesTheRest) {
  History history;
  history.oracle.LetMessagesExpire();
  history.Acked("a", 0);
  history.Acked("b", 1);
  history.Acked("c", 2);
  history.Handled("c", 2);
  history.oracle.LogOfMemberBeginsAt("broker-a", 100);
  history.Holds({"a", "b", "c"});
  history.oracle.CheckCommitted("group", kQueue, 1, 3);
  EXPECT_EQ(history.Verdict(), "");
  EXPECT_EQ(history.oracle.MissingOf("group"), 1U);
}

// ORACLE-52.
TEST(Retention, LetsAGroupSkipAMessageOnlyInTheTopicOfItsExpiredRecord) {
  const auto verdict_if_expired_in = [](const std::string& topic) {
    History history;
    history.Acked("a", 0);
    history.oracle.ExpiredAtMember("a", topic, 0);
    history.Holds({"a"});
    history.oracle.CheckCommitted("group", kQueue, 1, 1);
    return history.Verdict();
  };
  EXPECT_EQ(verdict_if_expired_in(kQueue.topic), "");
  EXPECT_EQ(verdict_if_expired_in("%RETRY%group"), "I5");
}

TEST(Retention, AcceptsThatWhatAPowerCutTookLayBehindWhatIsLeft) {
  History history;
  history.Acked("a", 5);
  history.Acked("b", 3, kNeighbour);
  history.PowerCut();
  history.oracle.CheckExpired(
      {{kQueue, {.min = 6, .max = 6}}, {kNeighbour, {.min = 3, .max = 4, .messages = {{3, "b"}}}}});
  EXPECT_EQ(history.Verdict(), "");
}

// --- I8, order: ORACLE-9 ---

TEST(QueueOrder, RejectsAFirstDeliveryBehindALaterOne) {
  History history;
  history.Acked("a", 0);
  history.Acked("b", 1);
  history.HandledInOrder("b", 1);
  history.HandledInOrder("a", 0);
  EXPECT_EQ(history.Verdict(), "I8");
}

TEST(QueueOrder, RejectsItAlsoWhenADuplicateCameInBetween) {
  History history;
  history.Acked("a", 0);
  history.Acked("b", 1);
  history.Acked("c", 2);
  history.HandledInOrder("a", 0);
  history.HandledInOrder("c", 2);
  history.HandledInOrder("a", 0);
  history.HandledInOrder("b", 1);
  EXPECT_EQ(history.Verdict(), "I8");
}

TEST(QueueOrder, AcceptsThatANewOwnerBeginsAgainFurtherFront) {
  History history;
  history.Acked("a", 0);
  history.Acked("b", 1);
  history.Acked("c", 2);
  for (const bool again : {false, true}) {
    history.HandledInOrder("a", 0);
    history.HandledInOrder("b", 1);
    if (again) history.HandledInOrder("c", 2);
  }
  EXPECT_EQ(history.Verdict(), "");
}

TEST(QueueOrder, AcceptsAnyOrderAmongQueuesAndOfConcurrentGroups) {
  History history;
  history.Acked("a", 0);
  history.Acked("b", 1);
  history.Acked("x", 7, kOther);
  history.Handled("b", 1);
  history.Handled("a", 0);
  history.oracle.Delivered("group", true, "x", kOther, 7);
  history.HandledInOrder("a", 0);
  EXPECT_EQ(history.Verdict(), "");
}

// --- I14, metadata: ORACLE-16 ---

// Requests take no time, and come at full seconds.
struct AnsweredChanges : testing::Test {
  static Tick At(int second) { return Tick{} + seconds(second); }
  static Subject Request(int second) {
    return {.broker = "broker-a", .item = "t", .began = {At(second)}, .answered = At(second)};
  }
  static Registers::Value Queues(std::optional<int> count) {
    Registers::Value value{.others = Registers::kAbsent};
    if (count.has_value()) value.fields["queues"] = std::to_string(*count);
    return value;
  }
  void Began(std::optional<int> queues, int second) {
    registers.Begin({0, second}, topic, Queues(queues), Request(second));
  }
  void Acked(std::optional<int> queues, int second) {
    Began(queues, second);
    registers.Acknowledge({0, second}, At(second));
  }
  void Seen(std::optional<int> queues, int second) {
    registers.Read(topic, Queues(queues), Request(second));
  }
  void Failover(int copied_until, int over) {
    history.oracle.BeginFailover("broker-a", {}, At(copied_until));
    history.oracle.EndFailover("broker-a", {}, At(over));
  }
  History history;
  Registers registers{history.oracle};
  const Registers::Key topic{"broker-a", "topic", "t"};
};

TEST_F(AnsweredChanges, AcceptsEitherOfTwoOverlappingChangesButNotBoth) {
  Began(8, 1);
  Acked(4, 2);
  registers.Acknowledge({0, 1}, At(3));
  Seen(4, 4);
  EXPECT_EQ(history.Verdict(), "");
  Seen(8, 5);
  EXPECT_EQ(history.Verdict(), "I14");
}

TEST_F(AnsweredChanges, RejectsThatAShrunkTopicGrowsAgain) {
  Acked(8, 1);
  Acked(4, 2);
  Seen(8, 3);
  EXPECT_EQ(history.Verdict(), "I14");
}

TEST_F(AnsweredChanges, AcceptsTheLossOfAChangeWhoseOnlyCopyIsDamaged) {
  Acked(8, 1);
  Acked(4, 2);
  history.oracle.MetadataDamaged("broker-a",
                                 {.changes = R"(topics {"topicName":"t"})", .at = At(3)});
  Seen(8, 4);
  EXPECT_EQ(history.Verdict(), "");
}

TEST_F(AnsweredChanges, RejectsALossThatTheDamageCannotHaveCaused) {
  Acked(8, 1);
  history.oracle.MetadataDamaged("broker-a",
                                 {.changes = R"(topics {"topicName":"t"})", .at = At(2)});
  Acked(4, 3);
  history.oracle.MetadataDamaged("broker-a",
                                 {.changes = R"(topics {"topicName":"tt"})", .at = At(4)});
  history.oracle.MetadataDamaged("broker-b",
                                 {.changes = R"(topics {"topicName":"t"})", .at = At(4)});
  Seen(8, 5);
  EXPECT_EQ(history.Verdict(), "I14");
}

TEST(DamagedMetadata, ExcusesNoChangeThatALaterRecordOrATableFileHolds) {
  const auto excuses = [](Oracle::DamagedMetadata record) {
    Oracle oracle;
    record.changes = R"(offsets {"t@g":1})";
    oracle.MetadataDamaged("b", record);
    EXPECT_TRUE(oracle.IsMetadataDamaged("b", "g"));
    EXPECT_FALSE(oracle.IsMetadataDamaged("b", "other"));
    return oracle.IsChangeDamaged("b", "g", Tick{});
  };
  EXPECT_TRUE(excuses({.later_changes = R"(groups {"groupName":"g"})"}));
  EXPECT_FALSE(excuses({.later_changes = R"(offsets {"t@g":2})"}));
  EXPECT_FALSE(excuses({.may_be_only_copy = false}));
}

TEST_F(AnsweredChanges, RejectsThatAnAckedTopicIsGone) {
  Acked(8, 1);
  Seen(std::nullopt, 2);
  EXPECT_EQ(history.Verdict(), "I14");
}

TEST_F(AnsweredChanges, AcceptsThatATopicIsNotThereWhoseCreationHadNoAnswer) {
  Began(8, 1);
  Seen(std::nullopt, 2);
  EXPECT_EQ(history.Verdict(), "");
}

TEST_F(AnsweredChanges, RejectsThatADeletedTopicIsBack) {
  Acked(8, 1);
  Acked(std::nullopt, 2);
  Seen(8, 3);
  EXPECT_EQ(history.Verdict(), "I14");
}

TEST_F(AnsweredChanges, AcceptsAChangeWithoutAnswerAtAnyTimeButNotItsUndoing) {
  Acked(8, 0);
  Began(4, 1);
  Seen(8, 2);
  Seen(4, 3);
  EXPECT_EQ(history.Verdict(), "");
  Seen(8, 4);
  EXPECT_EQ(history.Verdict(), "I14");
}

// ORACLE-45.
TEST_F(AnsweredChanges, AFailoverUndoesOnlyWhatTheSlaveHadNotCopied) {
  Acked(8, 1);
  Acked(4, 3);
  Failover(/*copied_until=*/2, /*over=*/5);
  Seen(8, 4);
  EXPECT_EQ(history.Verdict(), "");
  Seen(std::nullopt, 6);
  EXPECT_EQ(history.Verdict(), "I14");
}

TEST_F(AnsweredChanges, AFailoverUndoesNoLaterChange) {
  Acked(8, 1);
  Failover(/*copied_until=*/2, /*over=*/5);
  Acked(4, 6);
  Seen(8, 7);
  EXPECT_EQ(history.Verdict(), "I14");
}

// --- I1 at a failover of master and slave: ORACLE-45 ---

// The slave has reported "a". The former master acks "c" before it learns of the promotion.
void AckThreeAroundAFailover(History& history) {
  history.Acked("a", 0);
  history.Acked("b", 1);
  history.oracle.BeginFailover("broker-a", {.end = 100}, Tick{});
  history.Acked("c", 2);
  history.oracle.EndFailover("broker-a", {.end = 100}, Tick{});
}

TEST(Failover, MayLoseWhatAnAsyncSlaveHadNotCopied) {
  History history;
  AckThreeAroundAFailover(history);
  history.Acked("d", 1);
  history.Holds({"a", "d"});
  EXPECT_EQ(history.Verdict(), "");
}

TEST(Failover, MayNotLoseWhatTheSlaveHadCopied) {
  History history;
  AckThreeAroundAFailover(history);
  history.Holds({});
  EXPECT_EQ(history.Verdict(), "I1");
}

TEST(Failover, MayNotLoseWhatASyncMasterHasAcked) {
  History history;
  history.oracle.KeepsAcknowledged("broker-a");
  AckThreeAroundAFailover(history);
  history.Holds({"a"});
  EXPECT_EQ(history.oracle.violations().size(), 2U);
}

// --- I7 and I15 in a calm world: ORACLE-18, ORACLE-40, ORACLE-42 ---

// The send of "a" begins at 0.
struct PromptDelivery : testing::Test {
  PromptDelivery() { promptness.Began("a", Tick{}); }
  static Tick At(int ms) { return Tick{} + milliseconds(ms); }
  History history;
  Promptness promptness{history.oracle};
};

TEST_F(PromptDelivery, RejectsAMessageThatComesLateToOneGroup) {
  promptness.Acked("a", At(0), seconds(1));
  promptness.Handed("one", "a", At(3000));
  EXPECT_EQ(history.Verdict(), "");
  promptness.Handed("other", "a", At(3001));
  EXPECT_EQ(history.Verdict(), "I15");
}

TEST_F(PromptDelivery, RejectsASlowSend) {
  promptness.Acked("a", At(401), {});
  EXPECT_EQ(history.Verdict(), "I15");
}

TEST_F(PromptDelivery, RejectsAFailedSend) {
  promptness.Failed("a", Error(ErrorCode::kRejected, "busy"));
  EXPECT_EQ(history.Verdict(), "I15");
}

TEST_F(PromptDelivery, RejectsARepetitionOfWhatWasHandledBeforeARestart) {
  promptness.MayRepeat(At(100), At(200));
  promptness.Handed("one", "a", At(100));
  promptness.Handed("one", "a", At(300));
  EXPECT_EQ(history.Verdict(), "");
  promptness.Handed("other", "a", At(99));
  promptness.Handed("other", "a", At(300));
  EXPECT_EQ(history.Verdict(), "I7");
}

TEST_F(PromptDelivery, AcceptsAMessageFromTheStormThatComesLate) {
  promptness.Acked("old", At(0), {});
  promptness.Handed("group", "old", At(60'000));
  EXPECT_EQ(history.Verdict(), "");
}

// ORACLE-27.
TEST(DamagedFlags, ExcuseACompressedBodyOnlyInTheDamagedRecord) {
  const auto compressed = [](const MessageId& id) {
    return Bytes::Copy(wire::Compress(wire::CompressionType::kZlib, AsBytes(BodyOf(id, 5000)),
                                      wire::kDefaultCompressionLevel)
                           .value());
  };
  History history;
  history.oracle.MayChangeUnnoticed("damaged");
  EXPECT_EQ(IdOf(compressed("damaged"), history.oracle), "damaged");
  EXPECT_NE(IdOf(compressed("intact"), history.oracle), "intact");
}

}  // namespace
}  // namespace rmq::simtest
