// Programs that sell, and die at any moment: what is in their books is delivered, and nothing else.
#include <fmt/format.h>

#include <map>
#include <memory>

#include "base/hash.h"
#include "client/producer/transaction_producer.h"
#include "runtime/gate.h"
#include "scenarios/member.h"
#include "scenarios/scenario.h"

namespace rmq::simtest {
namespace {

using client::TransactionState;
using testing::AnyOfArray;
using testing::Each;
using testing::IsEmpty;

// The programs' own database. It outlives them.
class Books {
 public:
  explicit Books(Oracle& oracle) : oracle_(oracle) {}

  void Offer(const MessageId& order) { oracle_.SendBegan(order); }
  // Half of the orders are entered.
  TransactionState Enter(const MessageId& order, runtime::Random& random) {
    const bool taken = random.Draw("test: order", StableHash(order), 2) == 0;
    if (taken) {
      entered_.push_back(order);
    } else {
      oracle_.SendFailed(order);  // It must not be seen.
    }
    return taken ? TransactionState::kCommit : TransactionState::kRollback;
  }
  // For a broker that has not heard of the end.
  TransactionState Find(const MessageId& order) {
    ++questions_;
    const bool found = std::ranges::find(entered_, order) != entered_.end();
    return found ? TransactionState::kCommit : TransactionState::kRollback;
  }
  const std::vector<MessageId>& entered() const { return entered_; }
  int questions() const { return questions_; }

 private:
  Oracle& oracle_;
  std::vector<MessageId> entered_;
  int questions_ = 0;
};

// One program. It sells until it is killed, if it is to sell anything, and answers the brokers.
void RunShop(Context& ctx, runtime::Runtime& runtime, const std::string& name_servers,
             std::string name, bool sells, Books& books) {
  auto client = client::ClientInstance::Create(runtime, {.name_servers = name_servers}).value();
  auto producer =
      client::TransactionProducer::Create(
          *client, {.group = "shops"}, {.topics = {Scenario::kTopic}},
          [&](Context&, const client::MessageExt& half) { return books.Find(IdOf(half.body)); })
          .value();
  if (!sells) {
    (void)ctx.SleepFor(hours(24));
    return;
  }
  for (int number = 0; ctx.Check().has_value(); ++number) {
    const MessageId order = fmt::format("{}-{}", name, number);
    client::Message message;
    message.topic = Scenario::kTopic;
    message.body = Bytes::Copy(BodyOf(order, 50));
    books.Offer(order);
    (void)producer->Send(ctx, message, [&](Context& own, const client::Message&, std::string_view) {
      const nanoseconds work = milliseconds(runtime.random().Draw("test: work", 0, 50));
      if (!own.SleepFor(work).has_value()) return TransactionState::kUnknown;
      const TransactionState state = books.Enter(order, runtime.random());
      (void)own.SleepFor(work);  // It may die before it has told the broker.
      return state;
    });
  }
}

// Kills a shop again and again, and a broker now and then. Whoever comes after them answers for the
// transactions that they have left behind.
SIM_TEST_SEEDS(TransactionScenario, WhatIsInTheBooksIsDeliveredAndNothingElse, 5) {
  Scenario town(
      ctx, sim,
      {.name_servers = 1,
       .brokers = 2,
       .sync_flush = true,
       .broker_keys = {{"transactionTimeOut", "2000"}, {"transactionCheckInterval", "3000"}}});
  town.Begin();
  Books books(town.oracle());
  TestConsumer member(town, {.group = "billing"});
  sim::Machine& machine = sim.AddMachine("shop");
  const std::string name_servers = town.cluster().name_server_list();
  const auto open_shop = [&](std::string name, bool sells) -> sim::Process& {
    return sim.Start(machine, name, [&, name, sells](Context& own, runtime::Runtime& runtime) {
      RunShop(own, runtime, name_servers, name, sells, books);
    });
  };
  runtime::Random& random = sim.runtime().random();
  for (int day = 0; day < 8; ++day) {
    sim::Process& shop = open_shop(fmt::format("shop-{}", day), /*sells=*/true);
    town.SleepFor(milliseconds(500 + random.Draw("test: day", 0, 1500)));
    if (day % 3 == 1) town.cluster().KillBroker(day % 2);
    sim.Kill(shop);
    if (day % 3 == 1) {
      ASSERT_TRUE(town.StartBroker(day % 2));
    }
  }
  sim::Process& heir = open_shop("heir", /*sells=*/false);

  EXPECT_GT(books.entered().size(), 20U);
  EXPECT_TRUE(WaitUntil(ctx, minutes(5), [&] { return member.HasAll(books.entered()); }));
  town.SleepFor(minutes(1));
  EXPECT_THAT(member.got(), Each(AnyOfArray(books.entered())));
  EXPECT_GT(books.questions(), 0);  // Else all shops were killed between two orders.
  sim.Kill(heir);
  EXPECT_THAT(town.Findings(), IsEmpty());
}

// ACCESS-1.
SIM_TEST(TransactionScenario, TheAnswerToACheckIsSigned) {
  Scenario town(ctx, sim, {.name_servers = 1, .brokers = 1, .closed = true});
  town.Begin(1);
  const auto producer =
      client::TransactionProducer::Create(
          town.client(), {.group = "shops"}, {.topics = {Scenario::kTopic}},
          [](Context&, const client::MessageExt&) { return TransactionState::kCommit; })
          .value();
  client::Message message;
  message.topic = Scenario::kTopic;
  message.body = Bytes::Copy(BodyOf("order", 50));
  const auto unknown = [](Context&, const client::Message&, std::string_view) {
    return TransactionState::kUnknown;
  };
  EXPECT_TRUE(producer->Send(ctx, message, unknown).has_value());
  town.SleepFor(minutes(2));
  EXPECT_THAT(town.Read(), testing::ElementsAre("order"));
  producer->Close(ctx);
}

// The half message was answered, and not readable behind an operator's change.
SIM_TEST(TransactionScenario, ACommitThatOvertakesASyncNeedsNoCheck) {
  Scenario town(ctx, sim,
                {.name_servers = 1, .brokers = 1, .disk = {.device = sim::DiskClass::kNetwork}});
  town.Begin(1);
  const auto unknown = [](Context&, const client::MessageExt&) {
    return TransactionState::kUnknown;
  };
  const auto commit = [](Context&, const client::Message&, std::string_view) {
    return TransactionState::kCommit;
  };
  const auto producer =
      client::TransactionProducer::Create(town.client(), {.group = "shops"}, {}, unknown).value();
  runtime::Gate changes;
  ctx.executor().Spawn(changes, "operator", [&](Context& own) { town.KeepChangingATopic(own); });
  const std::vector<MessageId> all = Numbered("order", 50);
  for (const MessageId& order : all) {
    town.oracle().SendBegan(order);
    town.SleepFor(milliseconds(3));
    EXPECT_TRUE(
        producer
            ->Send(ctx, {.topic = Scenario::kTopic, .body = Bytes::Copy(BodyOf(order, 1))}, commit)
            .has_value());
  }
  changes.Close(ctx);
  town.SleepFor(seconds(1));
  EXPECT_THAT(town.Read(), testing::UnorderedElementsAreArray(all));
  producer->Close(ctx);
}

}  // namespace
}  // namespace rmq::simtest
