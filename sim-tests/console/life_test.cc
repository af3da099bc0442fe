// What the Console says has become of a message that a broker held back.
#include "client/producer/transaction_producer.h"
#include "console/desk.h"

namespace rmq::simtest {
namespace {

using client::TransactionState;
using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

// Sends a transaction for each of `states`, with the keys "pay-0", "pay-1", …. The producer answers
// each check with "unknown" for `stays`, and then ends.
void SendTransactions(Scenario& s, const std::vector<TransactionState>& states,
                      nanoseconds stays = seconds(1)) {
  const auto producer =
      client::TransactionProducer::Create(
          s.client(), {.group = "tills"}, {.topics = {Scenario::kTopic}},
          [](Context&, const client::MessageExt&) { return TransactionState::kUnknown; })
          .value();
  for (size_t i = 0; i < states.size(); ++i) {
    const client::Message message{
        .topic = Scenario::kTopic, .body = Bytes::Copy("it"), .keys = {fmt::format("pay-{}", i)}};
    producer
        ->Send(s.ctx(), message,
               [&](Context&, const client::Message&, std::string_view) { return states[i]; })
        .value();
  }
  s.SleepFor(stays);
  producer->Close(s.ctx());
}

Answer LifeOfHalf(Desk& desk, int offset) {
  return desk.Get(fmt::format("messages/broker-a/RMQ_SYS_TRANS_HALF_TOPIC/0/{}/life", offset));
}

// CONSOLE-44. More transactions are open than a broker lists at once.
SIM_TEST(Outcome, ATransactionIsCommittedRolledBackOrOpen) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  const Reader reader(s, {.group = "billing"});
  Desk desk(s);
  std::vector<TransactionState> states(60, TransactionState::kUnknown);
  states.insert(states.end(), {TransactionState::kCommit, TransactionState::kRollback,
                               TransactionState::kUnknown});
  SendTransactions(s, states);

  EXPECT_EQ(LifeOfHalf(desk, 60)["outcome.state"], "committed");
  EXPECT_EQ(LifeOfHalf(desk, 61)["outcome.state"], "rolled_back");
  EXPECT_THAT(LifeOfHalf(desk, 61).Each("groups", "state"), ElementsAre("rolled_back"));
  EXPECT_EQ(LifeOfHalf(desk, 62)["outcome.state"], "open");
  EXPECT_THAT(LifeOfHalf(desk, 62).Each("groups", "state"), ElementsAre("waiting"));
}

// CONSOLE-44.
SIM_TEST(Outcome, OfATransactionOnApachesBrokerComesFromTheOpTopic) {
  sim::Machine& front = sim.AddMachine("front");
  Scenario s(ctx, sim, {.brokers = 1, .broker_keys = {{"brokerIP1", front.ip().ToString()}}});
  sim::Process& relay = StartApacheFront(s, front);
  s.Begin();
  {
    Desk desk(s);
    SendTransactions(s, {TransactionState::kRollback, TransactionState::kUnknown}, seconds(10));

    EXPECT_EQ(LifeOfHalf(desk, 0)["outcome.state"], "rolled_back");
    EXPECT_EQ(LifeOfHalf(desk, 1)["outcome.state"], "open");
  }
  sim.Kill(relay);
}

// CONSOLE-44.
SIM_TEST(Outcome, ACommitIsNotCalledARollbackWhereTheBrokerHasNoIndex) {
  Scenario s(ctx, sim, {.brokers = 1, .broker_keys = {{"messageIndexEnable", "false"}}});
  s.Begin();
  Desk desk(s);
  SendTransactions(s, {TransactionState::kCommit});

  EXPECT_EQ(LifeOfHalf(desk, 0)["outcome.state"], "unknown");
}

// CONSOLE-44, CONSOLE-45.
SIM_TEST(Outcome, AGivenUpTransactionSaysSoUntilItIsCommitted) {
  Scenario s(ctx, sim,
             {.brokers = 1,
              .broker_keys = {{"transactionCheckMax", "1"}, {"transactionCheckInterval", "5000"}}});
  s.Begin();
  const Reader reader(s, {.group = "billing"});
  Desk desk(s);
  SendTransactions(s, {TransactionState::kUnknown}, seconds(60));

  EXPECT_EQ(LifeOfHalf(desk, 0)["outcome.state"], "given_up");
  EXPECT_THAT(LifeOfHalf(desk, 0).Each("groups", "state"), ElementsAre("given_up"));
  EXPECT_THAT(LifeOfHalf(desk, 0).Each("events", "text"), Contains(HasSubstr("Given up")));
  EXPECT_THAT(desk.Get("search?q=pay-0&topic=orders").Each("items", "topic"),
              ElementsAre("TRANS_CHECK_MAX_TIME_TOPIC"));

  const auto producer =
      client::TransactionProducer::Create(
          s.client(), {.group = "tills"}, {.topics = {Scenario::kTopic}},
          [](Context&, const client::MessageExt&) { return TransactionState::kCommit; })
          .value();
  desk.Call("POST", "messages/broker-a/TRANS_CHECK_MAX_TIME_TOPIC/0/0/check");
  s.SleepFor(seconds(60));
  producer->Close(ctx);
  EXPECT_EQ(LifeOfHalf(desk, 0)["outcome.state"], "committed");
  EXPECT_THAT(LifeOfHalf(desk, 0).Each("groups", "state"), ElementsAre("consumed"));
}

// CONSOLE-44.
SIM_TEST(Outcome, ATimedMessageIsDueAtItsTimeOrIsRecalled) {
  Scenario s(ctx, sim, {.brokers = 1, .broker_keys = {{"recallMessageEnable", "true"}}});
  s.Begin();
  const Reader reader(s, {.group = "billing"});
  Desk desk(s);
  const int64_t due = sim.runtime().clock().WallNow().ms + 100'123;
  for (int i = 0; i < 2; ++i) {
    desk.Call("POST", "topics/orders/messages",
              fmt::format(R"({{"body": "it", "deliverAt": {}}})", due));
  }
  const std::string kept = "messages/broker-a/rmq_sys_wheel_timer/0/0";
  const std::string recalled = "messages/broker-a/rmq_sys_wheel_timer/0/1";
  desk.Call("POST", recalled + "/recall");
  s.SleepFor(seconds(1));

  const Answer waiting = desk.Get(kept + "/life");
  EXPECT_EQ(waiting["outcome.state"], "scheduled");
  EXPECT_EQ(waiting["outcome.due"], fmt::to_string(due));
  const Answer taken_back = desk.Get(recalled + "/life");
  EXPECT_EQ(taken_back["outcome.state"], "recalled");
  EXPECT_THAT(taken_back.Each("events", "kind"), ElementsAre("sent", "stored", "recalled"));
  EXPECT_THAT(taken_back.Each("groups", "state"), ElementsAre("recalled"));
  s.SleepFor(seconds(120));
  EXPECT_EQ(desk.Get(kept + "/life")["outcome.state"], "released");
  EXPECT_EQ(desk.Get(recalled + "/life")["outcome.state"], "recalled");
}

// CONSOLE-44. Level 5 is a minute, and the first retry waits for 10 s.
SIM_TEST(Outcome, ADelayedMessageAndARetryAreDueAfterTheirDelay) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  const Reader reader(s, {.group = "billing"}, [](Context&, const client::MessageExt&) {
    return client::ConsumeResult::kRetry;
  });
  Desk desk(s);
  desk.Call("POST", "topics/orders/messages", R"({"body": "later", "delayLevel": 5})");
  const Answer sent = desk.Call("POST", "topics/orders/messages", R"({"body": "fails"})");
  desk.Watch(seconds(3));

  const Answer delayed = desk.Get("messages/broker-a/SCHEDULE_TOPIC_XXXX/4/0/life");
  ASSERT_EQ(delayed["outcome.state"], "scheduled");
  EXPECT_EQ(delayed.Number("outcome.due") - delayed.Number("message.stored"), 60'000);
  const Answer retried = desk.Get("messages/" + sent["sent.0.place"] + "/life");
  EXPECT_EQ(retried["outcome"], "null");
  EXPECT_EQ(retried.Number("groups.0.due") - retried.Number("events.2.at"), 10'000);
}

// CONSOLE-45.
SIM_TEST(Search, InATopicFindsEachMessageThatWaitsForItOnce) {
  Scenario s(ctx, sim, {.brokers = 1});
  s.Begin();
  Desk desk(s);
  desk.Call("POST", "topics", R"({"name": "refunds"})");
  SendTransactions(s, {TransactionState::kUnknown});
  const auto send = [&](std::string_view more) {
    return desk.Call("POST", "topics/orders/messages",
                     fmt::format(R"({{"body": "it", "keys": "pay-0", {}}})", more));
  };
  send(R"("delayLevel": 18)");
  const Answer timed = send(R"("deliverAt": "2026-01-01T01:00Z")");
  send(R"("delayLevel": 1)");
  s.SleepFor(seconds(5));

  EXPECT_THAT(desk.Get("search?q=pay-0&topic=orders").Each("items", "topic"),
              ElementsAre("orders", "rmq_sys_wheel_timer", "SCHEDULE_TOPIC_XXXX",
                          "RMQ_SYS_TRANS_HALF_TOPIC"));
  EXPECT_THAT(desk.Get("search?topic=orders&q=" + timed["sent.0.id"]).Each("items", "topic"),
              ElementsAre("rmq_sys_wheel_timer"));
  EXPECT_THAT(desk.Get("search?q=pay-0&topic=refunds").Each("items"), IsEmpty());
}

}  // namespace
}  // namespace rmq::simtest
