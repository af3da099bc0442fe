// Dead letters in the Console (CONSOLE-13, CONSOLE-58) and in mqadmin (MQADMIN-34).
#include "client/consumer/simple_consumer.h"
#include "console/dead_letter_marks.h"
#include "console/desk.h"
#include "scenarios/mqadmin_desk.h"

namespace rmq::simtest {
namespace {

using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::Not;

// Sends messages that the group billing dead-letters, with all others that it has not read.
void MakeDeadLetters(Scenario& s, Desk& desk, int count) {
  const Reader billing(s, {.group = "billing", .max_reconsume = 0},
                       [](Context&, const auto&) { return client::ConsumeResult::kRetry; });
  SendNumbered(s, count);
  desk.Watch(seconds(10));
}

std::string DeadLetterAt(int offset, std::string_view more = "") {
  return fmt::format(R"({{"places": ["broker-a/%25DLQ%25billing/0/{}"]{}}})", offset, more);
}

std::vector<std::string> MarksOfBilling(Desk& desk, const std::string& more = "") {
  return desk.Get("topics/%25DLQ%25billing/messages?from=oldest" + more).Each("items", "mark");
}

SIM_TEST(DeadLetters, AreResentOnceAlsoAfterARestartOfTheConsole) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s);
  MakeDeadLetters(s, desk, 3);
  const auto resend = [&](int offset) {
    return desk.Call("POST", "groups/billing/resend", DeadLetterAt(offset))["results.0.skipped"];
  };

  EXPECT_EQ(resend(0), "false");
  desk.Call("PUT", "groups/billing/marks", DeadLetterAt(1, R"(, "mark": "dismissed")"));
  desk.Restart();
  EXPECT_EQ(resend(0), "true");
  EXPECT_EQ(resend(1), "true");
  EXPECT_EQ(desk.Get("topics/%25RETRY%25billing")["messages"], "1");
  EXPECT_THAT(MarksOfBilling(desk), ElementsAre("resent", "dismissed", "open"));
  EXPECT_THAT(MarksOfBilling(desk, "&mark=open"), ElementsAre("open"));
  EXPECT_EQ(desk.Get("groups/billing")["deadLetters"], "3");
  EXPECT_EQ(desk.Get("groups/billing")["openDeadLetters"], "1");
  EXPECT_THAT(desk.Get("groups/billing").Each("findings", "code"), Contains("dead_letters"));

  desk.Call("PUT", "groups/billing/marks", DeadLetterAt(0, R"(, "mark": "open")"));
  EXPECT_EQ(resend(0), "false");
  EXPECT_EQ(resend(2), "false");
  EXPECT_THAT(desk.Get("groups/billing").Each("findings", "code"), Not(Contains("dead_letters")));
  EXPECT_EQ(desk.Get("topics/orders/messages?mark=open").status(), 400);
}

// A new member of billing pops once, and acknowledges nothing. Returns the topics of what it got.
std::vector<std::string> PopAndFail(Scenario& s, milliseconds invisible = seconds(10)) {
  const auto member = client::SimpleConsumer::Create(s.client(), {.group = "billing"}).value();
  member->Subscribe(Scenario::kTopic, "*").value();
  member->Start(s.ctx()).value();
  const auto got =
      member->Receive(s.ctx(), {.invisible_time = invisible, .wait = 2 * invisible}).value();
  member->Close(s.ctx());
  std::vector<std::string> topics;
  for (const auto& one : got) topics.push_back(one.message->topic);
  return topics;
}

void MakeDeadLetterByPop(Scenario& s, Desk& desk) {
  desk.Call("POST", "groups", R"({"name": "billing", "retryMaxTimes": 0})");
  SendNumbered(s, 1);
  PopAndFail(s);
  PopAndFail(s);
  desk.Watch(seconds(5));
}

// CONSOLE-13.
SIM_TEST(DeadLetters, AreResentToAGroupThatPopsAlsoWhileItsMembersAreAway) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s);
  MakeDeadLetterByPop(s, desk);

  for (const int offset : {0, 1}) {
    EXPECT_EQ(desk.Call("POST", "groups/billing/resend", DeadLetterAt(offset))["results.0.note"],
              "");
    s.cluster().KillBroker(0);
    s.cluster().HealAndWait(ctx, minutes(1));
    desk.Watch(seconds(5));
    EXPECT_THAT(PopAndFail(s), ElementsAre(Scenario::kTopic));
    EXPECT_THAT(PopAndFail(s), ElementsAre());
    desk.Watch(seconds(5));
  }
  EXPECT_THAT(MarksOfBilling(desk), ElementsAre("resent", "resent", "open"));
  EXPECT_EQ(desk.Get("topics/orders")["messages"], "1");
  EXPECT_EQ(desk.Get("groups/billing_orders").status(), 404);

  ASSERT_EQ(desk.Call("DELETE", "groups/billing")["ok"], "true");
  EXPECT_EQ(desk.Get("topics/%25RETRY%25billing_orders").status(), 404);
}

// CONSOLE-13.
SIM_TEST(DeadLetters, AreResentToAGroupThatHasBegunToPopSinceTheLastPoll) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s);
  SendNumbered(s, 1);
  desk.Call("POST", "groups", R"({"name": "billing", "retryMaxTimes": 0})");
  PopAndFail(s, milliseconds(300));
  PopAndFail(s, milliseconds(300));

  EXPECT_EQ(desk.Call("POST", "groups/billing/resend", DeadLetterAt(0))["results.0.ok"], "true");
  EXPECT_THAT(PopAndFail(s), ElementsAre(Scenario::kTopic));
}

// CONSOLE-13.
SIM_TEST(DeadLetters, AreNotResentWhereAnotherGroupOrNobodyWouldReadThem) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s);
  MakeDeadLetterByPop(s, desk);

  desk.Call("POST", "groups", R"({"name": "billing_orders"})");
  EXPECT_THAT(desk.Call("POST", "groups/billing/resend", DeadLetterAt(0))["results.0.note"],
              HasSubstr("also belongs to the consumer group billing_orders"));
  desk.Call("PATCH", "groups/billing", R"({"consumeMessageOrderly": true})");
  EXPECT_EQ(desk.Call("POST", "groups/billing/resend", DeadLetterAt(0)).status(), 409);
  EXPECT_THAT(MarksOfBilling(desk), ElementsAre("open"));
}

// CONSOLE-13.
SIM_TEST(DeadLetters, AreNotResentWhileAllMembersPopInOrder) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s);
  MakeDeadLetterByPop(s, desk);

  for (const bool orderly : {true, false}) {
    const auto member =
        client::SimpleConsumer::Create(s.client(), {.group = "billing", .orderly = orderly})
            .value();
    member->Subscribe(Scenario::kTopic, "*").value();
    member->Start(ctx).value();
    desk.Watch(seconds(5));
    EXPECT_EQ(desk.Call("POST", "groups/billing/resend", DeadLetterAt(0)).status(),
              orderly ? 409 : 200);
    EXPECT_EQ(member->Receive(ctx, {.wait = seconds(5)}).value().size(), orderly ? 0U : 1U);
    EXPECT_THAT(MarksOfBilling(desk), ElementsAre(orderly ? "open" : "resent"));
    member->Close(ctx);
  }
}

// CONSOLE-58.
SIM_TEST(DeadLetters, StayOpenIfTheirCopyIsNotReplicated) {
  Scenario s(ctx, sim, {.brokers = 1, .shapes = {{.mode = GroupMode::kSyncMaster, .size = 2}}});
  s.Begin();
  Desk desk(s);
  MakeDeadLetters(s, desk, 1);
  s.cluster().KillBroker(1);
  desk.Watch(seconds(5));

  const Answer resent = desk.Call("POST", "groups/billing/resend", DeadLetterAt(0));

  EXPECT_THAT(resent["results.0.note"], HasSubstr("may be lost (SLAVE_NOT_AVAILABLE)"));
  EXPECT_THAT(MarksOfBilling(desk), ElementsAre("open"));
}

MqadminRun RunAtShell(Scenario& s, const std::string& line) {
  return RunMqadmin(s.ctx(), s.sim(), s.cluster().name_server_list(), line);
}

SIM_TEST(DeadLetters, AreListedAndResentByMqadminToTheirConsumerGroupAlone) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s);
  MakeDeadLetters(s, desk, 3);
  const std::string id = desk.Get("topics/%25DLQ%25billing/messages?from=oldest")["items.0.id"];
  const Reader billing(s, {.group = "billing"});
  desk.Watch(seconds(30));

  const MqadminRun listed = RunAtShell(s, "listDeadLetters -g billing");
  EXPECT_THAT(listed.out, testing::ContainsRegex(id + " [-0-9]+ [:0-9]+ orders - m[0-2]\n"));
  EXPECT_EQ(std::ranges::count(listed.out, '\n'), 4);
  EXPECT_EQ(RunAtShell(s, "listDeadLetters -g billing -b now --json").out, "[]\n");

  const MqadminRun one = RunAtShell(s, "resendDeadLetters -g billing -i ABC," + id);
  EXPECT_EQ(one.code, 1);
  EXPECT_EQ(one.out, "resent " + id + "\n");
  EXPECT_THAT(one.err, HasSubstr("message ABC was not found among the dead letters of billing"));
  desk.Watch(seconds(5));
  EXPECT_THAT(billing.bodies, testing::SizeIs(1));

  EXPECT_EQ(RunAtShell(s, "resendDeadLetters -g billing --all").code, 0);
  desk.Watch(seconds(5));
  EXPECT_THAT(billing.bodies,
              testing::UnorderedElementsAre(billing.bodies.front(), "m0", "m1", "m2"));
  EXPECT_EQ(desk.Get("topics/orders")["messages"], "3");
  EXPECT_THAT(RunAtShell(s, "listDeadLetters -g biling").err, HasSubstr("did you mean billing?"));
  EXPECT_EQ(RunAtShell(s, "resendDeadLetters -g billing --all -i " + id).code, 2);
}

SIM_TEST(DeadLetters, AreResentByMqadminToAGroupThatPopsUnderTheRulesOfTheConsole) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s);
  MakeDeadLetterByPop(s, desk);
  const auto resend = [&] { return RunAtShell(s, "resendDeadLetters -g billing --all"); };

  EXPECT_EQ(resend().code, 0);
  EXPECT_THAT(PopAndFail(s), ElementsAre(Scenario::kTopic));

  desk.Call("POST", "groups", R"({"name": "billing_orders"})");
  EXPECT_THAT(resend().err, HasSubstr("also belongs to the consumer group billing_orders"));
  desk.Call("PATCH", "groups/billing", R"({"consumeMessageOrderly": true})");
  const MqadminRun refused = resend();
  EXPECT_EQ(refused.code, 1);
  EXPECT_THAT(refused.err, HasSubstr("members that pop in order read no retry topic"));
}

SIM_TEST(DeadLetters, OfATopicThatWasCreatedAgainAreOpen) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s);
  MakeDeadLetters(s, desk, 1);
  desk.Call("PUT", "groups/billing/marks", DeadLetterAt(0, R"(, "mark": "dismissed")"));
  ASSERT_EQ(desk.Get("groups/billing")["openDeadLetters"], "0");

  ASSERT_EQ(desk.Call("DELETE", "groups/billing")["ok"], "true");
  MakeDeadLetters(s, desk, 1);

  EXPECT_EQ(desk.Get("groups/billing")["openDeadLetters"], "2");
  EXPECT_THAT(MarksOfBilling(desk), ElementsAre("open", "open"));
}

SIM_TEST(DeadLetters, KeepTheirMarksIfTheConsoleIsStoppedDuringAResend) {
  Scenario s(ctx, sim, {.brokers = 2});
  s.Begin();
  Desk desk(s);
  MakeDeadLetters(s, desk, 1);
  sim.Pause(s.cluster().broker(1), seconds(5));
  auto page = http::Client::Connect(ctx, sim.runtime(), desk.address()).value();
  Context brief = ctx.WithTimeout(seconds(2));  // The poll before a resend waits 1 s for broker-b.
  const std::string_view both =
      R"({"places": ["broker-a/%25DLQ%25billing/0/0", "broker-b/%25DLQ%25billing/0/0"]})";
  ASSERT_FALSE(page.Call(brief, "POST", "/api/v1/groups/billing/resend",
                         {{"X-Requested-With", "test"}}, both)
                   .has_value());

  desk.Restart();

  EXPECT_EQ(desk.Get("topics/%25RETRY%25billing")["messages"], "1");
  EXPECT_THAT(MarksOfBilling(desk), ElementsAre("resent"));
}

SIM_TEST(DeadLetters, AMarkOfAnEarlierMessageAtTheSameOffsetIsDropped) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s);
  MakeDeadLetters(s, desk, 1);
  console::DeadLetterMarks marks;
  marks.Set({"%DLQ%billing", "broker-a", 0}, {.offset = 0, .stored = 1},
            console::DeadLetterMark::kResent);
  WriteTestFile(ctx, sim.files(), "/console/dead-letters.json", marks.ToText());

  desk.Restart();
  desk.Watch(seconds(5));

  EXPECT_EQ(desk.Get("groups/billing")["openDeadLetters"], "1");
}

TEST(DeadLetterMarks, NeighboursWithOneMarkAreOneRange) {
  using enum console::DeadLetterMark;
  const console::DeadLetterMarks::Key key{"%DLQ%billing", "broker-a", 0};
  console::DeadLetterMarks marks;
  for (const int64_t offset : {7, 5, 6, 8}) marks.Set(key, {.offset = offset}, kResent);
  EXPECT_EQ(marks.range_count(), 1U);

  marks.Set(key, {.offset = 6}, kDismissed);
  marks.Set(key, {.offset = 7}, kOpen);
  marks = console::DeadLetterMarks::FromText(marks.ToText()).value();

  std::vector<console::DeadLetterMark> found;
  for (int64_t offset = 4; offset <= 9; ++offset) found.push_back(marks.Find(key, offset));
  EXPECT_THAT(found, ElementsAre(kOpen, kResent, kDismissed, kOpen, kResent, kOpen));
}

TEST(DeadLetterMarks, AFileWithAWrongRangeIsRefused) {
  const auto marks = console::DeadLetterMarks::FromText(
      R"({"queues": [{"topic": "%DLQ%a", "ranges": [{"begin": 3, "end": 2, "mark": "resent"}]}]})");
  EXPECT_THAT(marks.error().message(), HasSubstr("%DLQ%a: the range from 3"));
}

// CONSOLE-118.
SIM_TEST(DeadLetters, AnEditedCopyKeepsAllThatWasNotEdited) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s);
  desk.Call("POST", "topics/orders/messages",
            R"({"body": "old", "tag": "paid", "messageGroup": "user-1",
                "properties": {"REGION": "a\nb", "__own": "1"}})");
  MakeDeadLetters(s, desk, 0);
  const std::string dead = "messages/broker-a/%25DLQ%25billing/0/0";

  const Answer shown = desk.Get(dead);
  const Answer sent =
      desk.Call("POST", dead + "/copy", R"({"topic": "orders", "body": "new", "tag": ""})");

  EXPECT_EQ(shown["copy.topic"] + " " + shown["copy.messageGroup"], "orders user-1");
  EXPECT_EQ(shown["copy.properties.RETRY_TOPIC"], "absent");
  const Answer copy = desk.Get("messages/" + sent["sent.0.place"]);
  EXPECT_EQ(copy["text"] + " " + copy["tag"], "new null");
  EXPECT_EQ(copy["properties.REGION"], "a\nb");
  EXPECT_EQ(copy["properties.__own"], "1");
  EXPECT_EQ(copy["properties.__SHARDINGKEY"], "user-1");
}

// CONSOLE-69.
SIM_TEST(DeadLetters, AResendIsNoRetryUntilItsListenerFailsAgain) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s);
  MakeDeadLetters(s, desk, 3);
  const auto findings = [&] { return desk.Get("groups/billing").Each("findings", "code"); };

  for (const int offset : {0, 1, 2})
    desk.Call("POST", "groups/billing/resend", DeadLetterAt(offset));
  desk.Watch(seconds(5));
  EXPECT_THAT(findings(), Not(Contains("retries")));

  const Reader billing(s, {.group = "billing"},
                       [](Context&, const auto&) { return client::ConsumeResult::kRetry; });
  desk.Watch(seconds(60));
  EXPECT_THAT(findings(), Contains("retries"));
}

// CONSOLE-69.
SIM_TEST(DeadLetters, AResendByMqadminIsNoRetryAlsoAfterAFailoverOrARestart) {
  Scenario s(ctx, sim, {.brokers = 1, .shapes = {{.mode = GroupMode::kDLedger, .size = 3}}});
  s.cluster().StartAll();
  s.SleepFor(seconds(10));  // The members elect a leader.
  Desk desk(s);
  ASSERT_EQ(desk.Call("POST", "topics", R"({"name": "orders"})")["ok"], "true");
  MakeDeadLetters(s, desk, 3);
  const auto findings = [&] {
    desk.Watch(seconds(20));
    return desk.Get("groups/billing").Each("findings", "code");
  };

  ASSERT_EQ(RunAtShell(s, "resendDeadLetters -g billing --all").code, 0);
  EXPECT_THAT(findings(), Not(Contains("retries")));
  const std::string leader = desk.Get("brokers")["items.0.address"];
  for (const int node : s.cluster().NodesOf(0)) {
    if (s.cluster().broker_address(node) == leader) s.cluster().KillBroker(node);
  }
  EXPECT_THAT(findings(), Not(Contains("retries")));
  EXPECT_EQ(desk.Get("brokers/" + leader)["up"], "false");
  desk.Restart();
  EXPECT_THAT(findings(), Not(Contains("retries")));
  EXPECT_EQ(desk.Get("topics/%25RETRY%25billing")["messages"], "3");
}

}  // namespace
}  // namespace rmq::simtest
