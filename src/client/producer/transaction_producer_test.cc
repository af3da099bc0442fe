#include "client/producer/transaction_producer.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "client/fake_cluster_for_test.h"
#include "sim/sim_test.h"
#include "wire/message_sys_flag.h"
#include "wire/name_rules.h"

namespace rmq::client::transaction_producer_test {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::SizeIs;
using wire::RequestCode;
using wire::ResponseCode;

constexpr auto kCommit = static_cast<int32_t>(wire::TransactionType::kCommit);
constexpr auto kRollback = static_cast<int32_t>(wire::TransactionType::kRollback);
constexpr auto kNone = static_cast<int32_t>(wire::TransactionType::kNone);

Message Order(std::string_view body) {
  Message message;
  message.topic = "orders";
  message.body = Bytes::Copy(body);
  return message;
}

LocalTransaction Saying(TransactionState state) {
  return [state](Context&, const Message&, std::string_view) { return state; };
}

LocalTransaction Taking(nanoseconds time, TransactionState state) {
  return [=](Context& ctx, const Message&, std::string_view) {
    return ctx.SleepFor(time).has_value() ? state : TransactionState::kUnknown;
  };
}

// A broker, and a transactional producer with its client, closed together. The producer answers
// checks with `checked`, and notes them.
class Shop {
 public:
  Shop(Context& ctx, sim::Simulation& sim, TransactionOptions options = {},
       ProducerOptions sends = {.group = "shop"})
      : ctx_(ctx), cluster_(sim) {
    broker_.AddTopic("orders", 1);
    EXPECT_TRUE(cluster_.Start(ctx));
    client_ = ClientInstance::Create(sim.runtime(), {.name_servers = cluster_.name_server_list()})
                  .value();
    producer_ = TransactionProducer::Create(*client_, std::move(sends), std::move(options),
                                            [this](Context& own, const MessageExt& half) {
                                              checks_.push_back(half);
                                              static_cast<void>(own.SleepFor(check_time));
                                              return checked;
                                            })
                    .value();
  }
  ~Shop() { Close(); }
  void Close() {
    if (client_->runtime().executor().dead()) return;
    producer_->Close(ctx_);
    client_->Close(ctx_);
  }

  TransactionProducer* operator->() { return producer_.get(); }
  FakeCluster& cluster() { return cluster_; }
  FakeBroker& broker() { return broker_; }
  ClientInstance& client() { return *client_; }
  const std::vector<MessageExt>& checks() const { return checks_; }
  // The broker asks for the newest half message.
  void Ask() {
    const auto halves = broker_.Bodies(std::string(wire::kTransHalfTopic), 0).size();
    broker_.CheckTransaction(client_->client_id(), static_cast<int64_t>(halves) - 1);
  }

  TransactionState checked = TransactionState::kCommit;
  nanoseconds check_time{0};

 private:
  Context& ctx_;
  FakeCluster cluster_;
  FakeBroker& broker_ = cluster_.AddBroker("broker-a");
  std::vector<MessageExt> checks_;
  std::unique_ptr<ClientInstance> client_;
  std::unique_ptr<TransactionProducer> producer_;
};

void Sleep(Context& ctx, nanoseconds time) {
  ASSERT_TRUE(ctx.SleepFor(time).has_value());
}

// CLIENT-72.
SIM_TEST(TransactionProducer, AMessageCountsWhenItsTransactionIsCommitted) {
  Shop shop(ctx, sim);
  std::string stored_as;

  const auto sent = shop->Send(ctx, Order("book"),
                               [&](Context&, const Message& message, std::string_view msg_id) {
                                 EXPECT_EQ(message.body.text(), "book");
                                 EXPECT_THAT(shop.broker().Bodies("orders", 0), IsEmpty());
                                 stored_as = msg_id;
                                 return TransactionState::kCommit;
                               });

  ASSERT_TRUE(sent.has_value()) << sent.error().ToString();
  EXPECT_EQ(sent->state, TransactionState::kCommit);
  EXPECT_EQ(sent->sent.msg_id, stored_as);
  Sleep(ctx, seconds(1));
  EXPECT_THAT(shop.broker().Bodies("orders", 0), ElementsAre("book"));
  EXPECT_THAT(shop.checks(), IsEmpty());
}

// CLIENT-72: as Java's clients say it.
SIM_TEST(TransactionProducer, TellsTheBrokerWhichHalfMessageItMeans) {
  Shop shop(ctx, sim);
  shop.broker().Append("orders", 0, "before");
  std::string addressed_to;
  shop.broker().SetJudge([&](const wire::RemotingCommand& request) -> Verdict {
    if (request.request_code() == RequestCode::kEndTransaction) {
      addressed_to = wire::DecodeHeader<wire::RpcRequestHeader>(request)->broker_name;
    }
    return {};
  });
  ASSERT_TRUE(shop->Send(ctx, Order("a"), Saying(TransactionState::kCommit)).has_value());
  const auto sent = shop->Send(ctx, Order("b"), Saying(TransactionState::kRollback));
  ASSERT_TRUE(shop->Send(ctx, Order("c"), Saying(TransactionState::kUnknown)).has_value());
  Sleep(ctx, seconds(1));

  const wire::SendMessageRequestHeader& half = shop.broker().sends().at(1);
  const wire::PropertiesView properties(half.properties);
  EXPECT_EQ(properties.Find("TRAN_MSG"), "true");
  EXPECT_EQ(properties.Find("PGROUP"), "shop");
  EXPECT_EQ(wire::TransactionTypeOf(half.sys_flag), wire::TransactionType::kPrepared);
  ASSERT_THAT(shop.broker().ends(), SizeIs(3));
  const wire::EndTransactionRequestHeader& end = shop.broker().ends()[1];
  EXPECT_EQ(addressed_to, "broker-a");
  EXPECT_EQ(end.topic, "orders");
  EXPECT_EQ(end.producer_group, "shop");
  EXPECT_EQ(end.tran_state_table_offset, 1);
  EXPECT_GT(end.commit_log_offset, 0);
  EXPECT_EQ(end.commit_or_rollback, kRollback);
  EXPECT_FALSE(end.from_transaction_check);
  EXPECT_EQ(end.msg_id, sent->sent.msg_id);
  EXPECT_EQ(end.transaction_id, sent->sent.transaction_id);
  EXPECT_EQ(shop.broker().ends()[0].commit_or_rollback, kCommit);
  EXPECT_EQ(shop.broker().ends()[2].commit_or_rollback, kNone);
  EXPECT_THAT(shop.broker().Bodies("orders", 0), ElementsAre("before", "a"));
}

// CLIENT-72.
SIM_TEST(TransactionProducer, BeginsNoTransactionWithoutAHalfMessage) {
  Shop shop(ctx, sim);
  int begun = 0;
  const auto counting = [&](Context&, const Message&, std::string_view) {
    ++begun;
    return TransactionState::kCommit;
  };

  shop.broker().SetJudge(
      Only({RequestCode::kSendMessageV2}, {.refuse = ResponseCode::kNoPermission}));
  EXPECT_EQ(shop->Send(ctx, Order("x"), counting).error().code(), ErrorCode::kRejected);
  shop.broker().SetJudge(Only({RequestCode::kSendMessageV2}, {.ignore = true}));
  EXPECT_TRUE(MayBeStored(shop->Send(ctx, Order("x"), counting).error()));
  // Stored, but perhaps not for long: what would be committed may be lost.
  shop.broker().SetJudge(
      Only({RequestCode::kSendMessageV2}, {.answer_code = ResponseCode::kFlushDiskTimeout}));
  const auto unsafe = shop->Send(ctx, Order("x"), counting);
  ASSERT_TRUE(unsafe.has_value()) << unsafe.error().ToString();
  EXPECT_EQ(unsafe->state, TransactionState::kRollback);
  EXPECT_EQ(unsafe->sent.status, SendStatus::kFlushDiskTimeout);

  Sleep(ctx, seconds(1));
  EXPECT_EQ(begun, 0);
  ASSERT_THAT(shop.broker().ends(), SizeIs(1));
  EXPECT_EQ(shop.broker().ends()[0].commit_or_rollback, kRollback);
}

// CLIENT-72, CLIENT-73: the answer comes too late. Nothing was begun, and the program says so.
SIM_TEST(TransactionProducer, AHalfMessageThatItDoesNotKnowOfIsForgotten) {
  Shop shop(ctx, sim, {}, {.group = "shop", .send_timeout = seconds(1), .retries = 0});
  shop.checked = TransactionState::kRollback;
  shop.broker().SetJudge(Only({RequestCode::kSendMessageV2}, {.delay = seconds(5)}));
  EXPECT_TRUE(
      MayBeStored(shop->Send(ctx, Order("book"), Saying(TransactionState::kCommit)).error()));
  Sleep(ctx, seconds(6));
  shop.Ask();
  Sleep(ctx, seconds(1));
  EXPECT_THAT(shop.checks(), SizeIs(1));
  ASSERT_THAT(shop.broker().ends(), SizeIs(1));
  EXPECT_EQ(shop.broker().ends()[0].commit_or_rollback, kRollback);
}

// CLIENT-72: brokers would deliver it at once, or after the delay, each as it likes.
SIM_TEST(TransactionProducer, RefusesAMessageWithADelay) {
  Shop shop(ctx, sim);
  Message by_level = Order("x");
  by_level.delay_level = 1;
  Message by_time = Order("x");
  by_time.deliver_time = WallTime{1};
  Message by_delay = Order("x");
  by_delay.delay = seconds(1);
  for (const Message& message : {by_level, by_time, by_delay}) {
    const auto sent = shop->Send(ctx, message, Saying(TransactionState::kCommit));
    EXPECT_EQ(sent.error().ToString(),
              "InvalidArgument: a message of a transaction can't have a delay");
  }
  EXPECT_THAT(shop.broker().sends(), IsEmpty());
}

// CLIENT-73.
SIM_TEST(TransactionProducer, TheProgramSaysHowATransactionEndedThatTheBrokerAsksFor) {
  Shop shop(ctx, sim);
  const auto sent = shop->Send(ctx, Order("book"), Saying(TransactionState::kUnknown));
  Sleep(ctx, seconds(1));
  shop.Ask();
  Sleep(ctx, seconds(1));

  ASSERT_THAT(shop.checks(), SizeIs(1));
  EXPECT_EQ(shop.checks()[0].topic, "orders");
  EXPECT_EQ(shop.checks()[0].body.text(), "book");
  EXPECT_EQ(shop.checks()[0].msg_id, sent->sent.msg_id);
  ASSERT_THAT(shop.broker().ends(), SizeIs(2));
  const wire::EndTransactionRequestHeader& end = shop.broker().ends()[1];
  EXPECT_EQ(end.commit_or_rollback, kCommit);
  EXPECT_TRUE(end.from_transaction_check);
  EXPECT_EQ(end.msg_id, sent->sent.msg_id);
  EXPECT_EQ(end.transaction_id, sent->sent.msg_id);
  EXPECT_THAT(shop.broker().Bodies("orders", 0), ElementsAre("book"));
}

// CLIENT-73: the connection breaks before the broker has heard of the commit.
SIM_TEST(TransactionProducer, ALostEndIsMadeUpForByACheck) {
  Shop shop(ctx, sim);
  shop.broker().SetJudge(Only({RequestCode::kEndTransaction}, {.ignore = true}));
  ASSERT_TRUE(shop->Send(ctx, Order("book"), Saying(TransactionState::kCommit)).has_value());
  Sleep(ctx, seconds(1));
  shop.broker().SetJudge(nullptr);
  shop.Ask();
  Sleep(ctx, seconds(1));
  EXPECT_THAT(shop.broker().Bodies("orders", 0), ElementsAre("book"));
}

// CLIENT-72: the broker is gone when the transaction ends. Its half message is still there.
SIM_TEST(TransactionProducer, ATransactionWhoseBrokerIsGoneEndsAllTheSame) {
  Shop shop(ctx, sim);
  const auto sent = shop->Send(ctx, Order("book"), [&](Context&, const Message&, std::string_view) {
    shop.cluster().Kill(shop.broker());
    return TransactionState::kCommit;
  });
  ASSERT_TRUE(sent.has_value()) << sent.error().ToString();
  EXPECT_EQ(sent->state, TransactionState::kCommit);

  ASSERT_TRUE(shop.cluster().Start(ctx));
  Sleep(ctx, seconds(40));  // It hears of us.
  shop.Ask();
  Sleep(ctx, seconds(1));
  EXPECT_THAT(shop.broker().Bodies("orders", 0), ElementsAre("book"));
}

// CLIENT-74: the program would not find it yet, and say that it was rolled back.
SIM_TEST(TransactionProducer, ACheckOfATransactionThatGoesOnIsAnsweredByItsEnd) {
  Shop shop(ctx, sim);
  shop.checked = TransactionState::kRollback;
  const auto sent =
      shop->Send(ctx, Order("book"), [&](Context& own, const Message&, std::string_view) {
        Sleep(own, seconds(6));
        shop.Ask();
        Sleep(own, seconds(30));
        shop.Ask();
        Sleep(own, seconds(1));
        return TransactionState::kCommit;
      });
  ASSERT_TRUE(sent.has_value()) << sent.error().ToString();
  Sleep(ctx, seconds(1));
  EXPECT_THAT(shop.checks(), IsEmpty());
  // The broker has stored it anew each time, and forgotten the older ones.
  ASSERT_THAT(shop.broker().ends(), SizeIs(1));
  EXPECT_EQ(shop.broker().ends()[0].tran_state_table_offset, 2);
  EXPECT_TRUE(shop.broker().ends()[0].from_transaction_check);
  EXPECT_THAT(shop.broker().Bodies("orders", 0), ElementsAre("book"));
}

// CLIENT-74: the program would say that work is rolled back which it has yet to begin.
SIM_TEST(TransactionProducer, ACheckBeforeTheSendHasEndedRollsNothingBack) {
  Shop shop(ctx, sim);
  shop.checked = TransactionState::kRollback;
  shop.broker().SetJudge(Only({RequestCode::kSendMessageV2}, {.delay = seconds(8)}));
  runtime::TaskGroup broker(ctx);
  broker.Spawn("ask", [&](Context& own) {
    Sleep(own, seconds(7));
    shop.Ask();
  });
  const auto sent =
      shop->Send(ctx, Order("book"), Saying(TransactionState::kCommit), {.timeout = seconds(10)});
  broker.Wait();
  ASSERT_TRUE(sent.has_value()) << sent.error().ToString();
  Sleep(ctx, seconds(1));
  EXPECT_THAT(shop.checks(), IsEmpty());
  ASSERT_THAT(shop.broker().ends(), SizeIs(1));
  EXPECT_EQ(shop.broker().ends()[0].commit_or_rollback, kCommit);
}

// CLIENT-74.
SIM_TEST(TransactionProducer, ACheckAfterAFailedSendGoesToTheProgram) {
  Shop shop(ctx, sim);
  shop.broker().SetJudge(Only({RequestCode::kSendMessageV2}, {.delay = seconds(8)}));
  ASSERT_FALSE(shop->Send(ctx, Order("book"), Saying(TransactionState::kCommit)).has_value());
  shop.Ask();
  Sleep(ctx, seconds(1));
  EXPECT_THAT(shop.checks(), SizeIs(1));
}

// CLIENT-73: the newest question is the one that counts, whatever the program is at.
SIM_TEST(TransactionProducer, AnswersTheLastQuestionForAMessage) {
  Shop shop(ctx, sim);
  shop.check_time = seconds(10);
  ASSERT_TRUE(shop->Send(ctx, Order("book"), Saying(TransactionState::kUnknown)).has_value());
  Sleep(ctx, seconds(1));
  shop.Ask();
  Sleep(ctx, seconds(5));
  shop.Ask();
  Sleep(ctx, seconds(6));
  EXPECT_THAT(shop.checks(), SizeIs(1));
  ASSERT_THAT(shop.broker().ends(), SizeIs(2));
  EXPECT_EQ(shop.broker().ends()[1].tran_state_table_offset, 2);
  EXPECT_THAT(shop.broker().Bodies("orders", 0), ElementsAre("book"));
}

// CLIENT-73.
SIM_TEST(TransactionProducer, AnAnswerThatTakesTooLongDoesNotCount) {
  Shop shop(ctx, sim, {.check_timeout = seconds(5)});
  ASSERT_TRUE(shop->Send(ctx, Order("book"), Saying(TransactionState::kUnknown)).has_value());
  shop.check_time = hours(1);
  Sleep(ctx, seconds(1));
  shop.Ask();
  Sleep(ctx, seconds(10));
  EXPECT_THAT(shop.checks(), SizeIs(1));
  EXPECT_THAT(shop.broker().ends(), SizeIs(1));

  shop.check_time = nanoseconds(0);
  shop.Ask();
  Sleep(ctx, seconds(1));
  EXPECT_THAT(shop.broker().Bodies("orders", 0), ElementsAre("book"));
}

// CLIENT-70.
SIM_TEST(TransactionProducer, AnswersOneCheckAfterTheOtherForHalfAMinute) {
  Shop shop(ctx, sim);
  for (int i = 0; i < 5; ++i) {
    ASSERT_TRUE(shop->Send(ctx, Order("x"), Saying(TransactionState::kUnknown)).has_value());
  }
  Sleep(ctx, seconds(1));
  shop.check_time = seconds(9);
  for (int i = 0; i < 5; ++i) shop.broker().CheckTransaction(shop.client().client_id(), i);
  Sleep(ctx, seconds(10));
  EXPECT_THAT(shop.checks(), SizeIs(2));
  Sleep(ctx, minutes(1));
  // The fourth begins after 27 s and ends too late.
  EXPECT_THAT(shop.checks(), SizeIs(4));
  EXPECT_THAT(shop.broker().ends(), SizeIs(5 + 3));
}

// CLIENT-73: those beyond the limit are left to the broker's next question.
SIM_TEST(TransactionProducer, TakesNoMoreChecksThanItMay) {
  Shop shop(ctx, sim, {.max_checks = 3});
  for (int i = 0; i < 5; ++i) {
    ASSERT_TRUE(shop->Send(ctx, Order("x"), Saying(TransactionState::kUnknown)).has_value());
  }
  Sleep(ctx, seconds(1));
  shop.check_time = seconds(1);
  for (int i = 0; i < 5; ++i) shop.broker().CheckTransaction(shop.client().client_id(), i);
  Sleep(ctx, seconds(20));
  EXPECT_THAT(shop.checks(), SizeIs(3));

  shop.Ask();
  Sleep(ctx, seconds(2));
  EXPECT_THAT(shop.checks(), SizeIs(4));
}

// CLIENT-73: likewise those that have waited too long.
SIM_TEST(TransactionProducer, AsksTheProgramNothingThatIsOverdue) {
  Shop shop(ctx, sim, {.check_timeout = seconds(10)});
  for (int i = 0; i < 3; ++i) {
    ASSERT_TRUE(shop->Send(ctx, Order("x"), Saying(TransactionState::kUnknown)).has_value());
  }
  Sleep(ctx, seconds(1));
  shop.check_time = seconds(6);
  for (int i = 0; i < 3; ++i) shop.broker().CheckTransaction(shop.client().client_id(), i);
  Sleep(ctx, minutes(1));
  EXPECT_THAT(shop.checks(), SizeIs(2));  // The third has waited for 12 s.

  shop.check_time = nanoseconds(0);
  shop.Ask();
  Sleep(ctx, seconds(1));
  EXPECT_THAT(shop.checks(), SizeIs(3));
}

// CLIENT-71: a program that died has left half messages behind. Its successor can be asked although
// it has sent nothing.
SIM_TEST(TransactionProducer, MakesItselfKnownBeforeItSends) {
  Shop shop(ctx, sim, {.topics = {"orders"}});
  Sleep(ctx, seconds(3));
  EXPECT_THAT(shop.broker().Members("shop"), ElementsAre(shop.client().client_id()));
  Sleep(ctx, hours(1));
  EXPECT_THAT(shop.broker().Members("shop"), SizeIs(1));
}

// CLIENT-71.
SIM_TEST(TransactionProducer, IsKnownToWhoMakesTopicsUnlessToldOtherwise) {
  Shop shop(ctx, sim);
  shop.broker().AddTopic("TBW102", 4);
  Sleep(ctx, minutes(1));
  EXPECT_THAT(shop.broker().Members("shop"), ElementsAre(shop.client().client_id()));
}

// CLIENT-9, CLIENT-72.
SIM_TEST(TransactionProducer, CloseLetsATransactionEnd) {
  Shop shop(ctx, sim);
  runtime::TaskGroup group(ctx);
  group.Spawn("send", [&](Context& own) {
    const auto sent = shop->Send(own, Order("book"), Taking(seconds(2), TransactionState::kCommit));
    ASSERT_TRUE(sent.has_value()) << sent.error().ToString();
    EXPECT_EQ(sent->state, TransactionState::kCommit);
  });
  Sleep(ctx, seconds(1));
  shop.Close();
  group.Wait();
  Sleep(ctx, seconds(1));
  EXPECT_THAT(shop.broker().Bodies("orders", 0), ElementsAre("book"));
  EXPECT_EQ(shop->Send(ctx, Order("x"), Saying(TransactionState::kCommit)).error().code(),
            ErrorCode::kClosed);
}

// CLIENT-9, CLIENT-72: what the program says then still counts.
SIM_TEST(TransactionProducer, CloseCancelsATransactionWhenItsGraceIsOver) {
  Shop shop(ctx, sim);
  runtime::TaskGroup group(ctx);
  group.Spawn("send", [&](Context& own) {
    const auto sent =
        shop->Send(own, Order("book"), [](Context& ending, const Message&, std::string_view) {
          EXPECT_EQ(ending.SleepFor(hours(1)).error().code(), ErrorCode::kCancelled);
          return TransactionState::kRollback;
        });
    EXPECT_TRUE(sent.has_value());
  });
  Sleep(ctx, seconds(1));
  const Tick before = ctx.Now();
  shop.Close();
  EXPECT_LT(ctx.Now() - before, seconds(5));
  group.Wait();
  Sleep(ctx, seconds(1));
  ASSERT_THAT(shop.broker().ends(), SizeIs(1));
  EXPECT_EQ(shop.broker().ends()[0].commit_or_rollback, kRollback);
}

// CLIENT-9.
SIM_TEST_SEEDS(TransactionProducer, CanBeClosedAtAnyTime, /*seeds=*/40) {
  Shop shop(ctx, sim, {.topics = {"orders"}});
  runtime::Random& random = sim.runtime().random();
  runtime::TaskGroup group(ctx);
  int sent = 0;
  for (int i = 0; i < 5; ++i) {
    group.Spawn("send", [&](Context& own) {
      while (shop->Send(own, Order("x"), Taking(milliseconds(3), TransactionState::kUnknown))
                 .has_value()) {
        ++sent;
        if (sent % 3 == 0) shop.Ask();
      }
    });
  }
  Sleep(ctx, milliseconds(random.Draw("test: close", 0, 100)));
  shop.check_time = milliseconds(5);
  shop.Close();
  const size_t checked = shop.checks().size();
  group.Wait();
  EXPECT_THAT(shop.checks(), SizeIs(checked));
}

SIM_TEST(TransactionProducer, SaysWhatIsWrongWithItsOptions) {
  Shop shop(ctx, sim);
  const auto error = [&](ProducerOptions options, TransactionOptions transactions) {
    return TransactionProducer::Create(
               shop.client(), std::move(options), std::move(transactions),
               [](Context&, const MessageExt&) { return TransactionState::kUnknown; })
        .error()
        .ToString();
  };
  EXPECT_THAT(error({.group = "shop"}, {}), HasSubstr("AlreadyExists"));
  EXPECT_THAT(error({.group = "a b"}, {}), HasSubstr("InvalidArgument"));
  EXPECT_THAT(error({.group = "other"}, {.check_timeout = seconds(0)}), HasSubstr("check_timeout"));
  EXPECT_THAT(error({.group = "other"}, {.topics = {"a b"}}), HasSubstr("a b"));
}

}  // namespace
}  // namespace rmq::client::transaction_producer_test
