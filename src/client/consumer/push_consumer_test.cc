#include "client/consumer/push_consumer.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <set>

#include "client/consumer/backlog.h"
#include "client/consumer/offset_store.h"
#include "client/consumer/process_queue.h"
#include "client/fake_cluster_for_test.h"
#include "sim/sim_test.h"
#include "wire/client_headers.h"
#include "wire/json_bean.h"
#include "wire/message_properties.h"
#include "wire/message_sys_flag.h"
#include "wire/name_rules.h"
#include "wire/offset_bodies.h"
#include "wire/offset_headers.h"

namespace rmq::client::push_consumer_test {
namespace {

using testing::AllOf;
using testing::Contains;
using testing::ElementsAre;
using testing::Ge;
using testing::IsEmpty;
using testing::IsSupersetOf;
using testing::Le;
using testing::Not;
using testing::SizeIs;
using testing::UnorderedElementsAre;
using testing::UnorderedElementsAreArray;
using wire::RequestCode;
using wire::ResponseCode;

// New groups begin at 0, so that tests see all messages.
PushConsumerOptions Options() {
  return {.group = "billing", .from = wire::ConsumeFromWhere::kFirstOffset};
}

// A consumer of "orders" and its client, closed together. What it received is kept in order.
class Reader {
 public:
  using Answer = std::function<ConsumeResult(Context&, const MessageExt&, ConsumeContext&)>;

  Reader(Context& ctx, FakeCluster& cluster, PushConsumerOptions options = Options(),
         std::string tags = "*", Answer answer = nullptr)
      : ctx_(ctx), answer_(std::move(answer)) {
    client_ = ClientInstance::Create(cluster.sim().runtime(),
                                     {.name_servers = cluster.name_server_list()})
                  .value();
    consumer_ = PushConsumer::Create(
                    *client_, std::move(options),
                    [this](Context& own, std::span<const MessagePtr> messages,
                           ConsumeContext& consume) { return Listen(own, messages, consume); })
                    .value();
    EXPECT_TRUE(consumer_->Subscribe("orders", tags).has_value());
    EXPECT_TRUE(consumer_->Start(ctx).has_value());
  }
  ~Reader() {
    if (!client_->runtime().executor().dead()) Close();
  }
  void Close() {
    consumer_->Close(ctx_);
    closed_ = true;
    client_->Close(ctx_);
  }

  PushConsumer* operator->() { return consumer_.get(); }
  const std::string& id() const { return client_->client_id(); }
  const std::vector<std::string>& bodies() const { return bodies_; }
  const std::vector<MessagePtr>& messages() const { return messages_; }
  int most_at_once() const { return most_at_once_; }
  std::set<int32_t> QueuesOfOrders() const {
    std::set<int32_t> ids;
    for (const auto& [queue, offset] : consumer_->Owned()) {
      if (queue.topic == "orders") ids.insert(queue.queue_id);
    }
    return ids;
  }

 private:
  ConsumeResult Listen(Context& own, std::span<const MessagePtr> messages,
                       ConsumeContext& consume) {
    EXPECT_FALSE(closed_);
    most_at_once_ = std::max(most_at_once_, ++at_once_);
    ConsumeResult result = ConsumeResult::kSuccess;
    for (const MessagePtr& message : messages) {
      bodies_.emplace_back(message->body.text());
      messages_.push_back(std::make_shared<MessageExt>(*message));
      if (answer_) result = answer_(own, *message, consume);
    }
    --at_once_;
    return result;
  }

  Context& ctx_;
  const Answer answer_;
  std::unique_ptr<ClientInstance> client_;
  std::unique_ptr<PushConsumer> consumer_;
  std::vector<std::string> bodies_;
  std::vector<MessagePtr> messages_;
  int at_once_ = 0;
  int most_at_once_ = 0;
  bool closed_ = false;
};

void Sleep(Context& ctx, nanoseconds time) {
  ASSERT_TRUE(ctx.SleepFor(time).has_value());
}

std::vector<std::string> Numbers(int count) {
  std::vector<std::string> numbers;
  for (int i = 0; i < count; ++i) numbers.push_back(fmt::to_string(i));
  return numbers;
}

void AppendNumbers(FakeBroker& broker, int32_t queue, int count) {
  for (const std::string& number : Numbers(count)) broker.Append("orders", queue, number);
}

// A consumer of "orders" in a process of its own, on a machine of its own.
sim::Process& StartReader(sim::Simulation& sim, const FakeCluster& cluster,
                          std::function<ConsumeResult(Context&, const MessagePtr&)> listen) {
  return sim.Start(
      sim.AddMachine("reader"), "reader",
      [&cluster, listen = std::move(listen)](Context& own, runtime::Runtime& runtime) {
        auto client =
            ClientInstance::Create(runtime, {.name_servers = cluster.name_server_list()}).value();
        auto consumer =
            PushConsumer::Create(*client, Options(),
                                 [&](Context& c, std::span<const MessagePtr> messages,
                                     ConsumeContext&) { return listen(c, messages.front()); })
                .value();
        static_cast<void>(consumer->Subscribe("orders", "*"));
        static_cast<void>(consumer->Start(own));
        static_cast<void>(own.SleepFor(hours(1)));
      });
}

SIM_TEST(PushConsumer, GetsWhatIsThereAndWhatComes) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 2);
  broker.Append("orders", 0, "there");
  ASSERT_TRUE(cluster.Start(ctx));
  Reader reader(ctx, cluster);
  Sleep(ctx, seconds(1));
  EXPECT_THAT(reader.bodies(), ElementsAre("there"));

  broker.Append("orders", 1, "came");
  Sleep(ctx, milliseconds(100));

  EXPECT_THAT(reader.bodies(), ElementsAre("there", "came"));
  EXPECT_EQ(reader.messages()[1]->queue, broker.Queue("orders", 1));
  EXPECT_EQ(reader.messages()[1]->topic, "orders");
}

// CLIENT-30.
SIM_TEST(PushConsumer, RunsTwentyListenersUnlessToldOtherwise) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  AppendNumbers(broker, 0, 64);
  ASSERT_TRUE(cluster.Start(ctx));
  Reader reader(ctx, cluster, Options(), "*", [](Context& own, const MessageExt&, ConsumeContext&) {
    return own.SleepFor(seconds(1)).has_value() ? ConsumeResult::kSuccess : ConsumeResult::kRetry;
  });
  Sleep(ctx, seconds(10));

  EXPECT_THAT(reader.bodies(), SizeIs(64));
  EXPECT_EQ(reader.most_at_once(), 20);
  EXPECT_EQ(broker.pulls().front().max_msg_nums, 32);
}

// A call has as many messages as there are, and no more than wanted.
SIM_TEST(PushConsumer, ItsListenerGetsSeveralMessagesAtATimeIfItWantsThem) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  AppendNumbers(broker, 0, 10);
  ASSERT_TRUE(cluster.Start(ctx));
  for (const bool orderly : {false, true}) {
    auto client =
        ClientInstance::Create(sim.runtime(), {.name_servers = cluster.name_server_list()}).value();
    PushConsumerOptions options = Options();
    options.group = orderly ? "in-order" : "at-once";
    options.orderly = orderly;
    options.consume_batch = 4;
    std::vector<size_t> sizes;
    auto consumer =
        PushConsumer::Create(*client, options,
                             [&](Context&, std::span<const MessagePtr> messages, ConsumeContext&) {
                               sizes.push_back(messages.size());
                               return ConsumeResult::kSuccess;
                             })
            .value();
    ASSERT_TRUE(consumer->Subscribe("orders", "*").has_value());
    ASSERT_TRUE(consumer->Start(ctx).has_value());
    Sleep(ctx, seconds(10));
    EXPECT_THAT(sizes, ElementsAre(4, 4, 2)) << orderly;
    consumer->Close(ctx);
    client->Close(ctx);
  }
}

// CLIENT-31, CLIENT-32 and CLIENT-45.
SIM_TEST(PushConsumer, SaysWhatItSubscribesToInHeartbeatsAndPulls) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  AppendNumbers(broker, 0, 5);
  ASSERT_TRUE(cluster.Start(ctx));
  Reader reader(ctx, cluster, Options(), "Aa || b");
  Sleep(ctx, seconds(10));

  ASSERT_THAT(broker.last_heartbeat().consumer_data_set, SizeIs(1));
  const wire::ConsumerData& data = broker.last_heartbeat().consumer_data_set.front();
  EXPECT_EQ(data.group_name, "billing");
  EXPECT_EQ(data.consume_type, wire::ConsumeType::kPassively);
  ASSERT_THAT(data.subscription_data_set, SizeIs(2));
  EXPECT_EQ(data.subscription_data_set[0].topic, "%RETRY%billing");
  EXPECT_EQ(data.subscription_data_set[0].sub_string, "*");
  EXPECT_EQ(data.subscription_data_set[1].topic, "orders");
  EXPECT_EQ(data.subscription_data_set[1].sub_string, "Aa || b");
  EXPECT_THAT(data.subscription_data_set[1].tags_set, ElementsAre("Aa", "b"));
  EXPECT_THAT(data.subscription_data_set[1].code_set, ElementsAre(98, 2112));
  for (const wire::PullMessageRequestHeader& pull : broker.pulls()) {
    if (pull.topic != "orders") continue;
    EXPECT_EQ(pull.subscription, "Aa || b");
    EXPECT_EQ(pull.sys_flag, 2 | 4);  // Wait for messages, here is the subscription; no commit.
    EXPECT_EQ(pull.suspend_timeout_millis, 15'000);
  }
}

SIM_TEST(PushConsumer, MembersOfAGroupShareTheQueues) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 4);
  ASSERT_TRUE(cluster.Start(ctx));
  Reader one(ctx, cluster);
  Sleep(ctx, seconds(5));
  EXPECT_THAT(one.QueuesOfOrders(), ElementsAre(0, 1, 2, 3));

  auto two = std::make_unique<Reader>(ctx, cluster);
  Sleep(ctx, seconds(5));

  EXPECT_THAT(one.QueuesOfOrders(), SizeIs(2));
  EXPECT_THAT(two->QueuesOfOrders(), SizeIs(2));
  for (int32_t queue = 0; queue < 4; ++queue) AppendNumbers(broker, queue, 10);
  Sleep(ctx, seconds(1));
  EXPECT_THAT(one.bodies(), SizeIs(20));
  EXPECT_THAT(two->bodies(), SizeIs(20));

  two.reset();
  Sleep(ctx, seconds(5));
  EXPECT_THAT(one.QueuesOfOrders(), ElementsAre(0, 1, 2, 3));
  EXPECT_THAT(one.bodies(), SizeIs(20));  // What the other had finished does not come again.
}

// Invariant I7: what is cached of a queue that goes to another member is that member's.
SIM_TEST(PushConsumer, HandlesNothingMoreOfAQueueThatItHasGivenUp) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 2);
  AppendNumbers(broker, 0, 100);
  AppendNumbers(broker, 1, 100);
  ASSERT_TRUE(cluster.Start(ctx));
  PushConsumerOptions options = Options();
  options.concurrency = 2;
  const auto slow = [](Context& own, const MessageExt&, ConsumeContext&) {
    return own.SleepFor(seconds(1)).has_value() ? ConsumeResult::kSuccess : ConsumeResult::kRetry;
  };
  Reader one(ctx, cluster, options, "*", slow);
  Sleep(ctx, seconds(10));
  Reader two(ctx, cluster, options, "*", slow);
  Sleep(ctx, minutes(3));

  EXPECT_GE(one.bodies().size() + two.bodies().size(), 200U);
  // What each was at, once more.
  EXPECT_LE(one.bodies().size() + two.bodies().size(), 204U);
}

// CLIENT-44, invariant I6.
SIM_TEST(PushConsumer, CommitsNothingBeyondTheOldestUnfinishedMessage) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  AppendNumbers(broker, 0, 10);
  ASSERT_TRUE(cluster.Start(ctx));
  bool release = false;
  Reader reader(ctx, cluster, Options(), "*",
                [&](Context& own, const MessageExt& message, ConsumeContext&) {
                  while (message.body.text() == "4" && !release) {
                    if (!own.SleepFor(seconds(1)).has_value()) return ConsumeResult::kRetry;
                  }
                  return ConsumeResult::kSuccess;
                });

  Sleep(ctx, seconds(20));
  EXPECT_THAT(reader.bodies(), UnorderedElementsAreArray(Numbers(10)));
  EXPECT_EQ(broker.Committed("billing", "orders", 0), 4);

  release = true;
  Sleep(ctx, seconds(10));
  EXPECT_EQ(broker.Committed("billing", "orders", 0), 10);
}

// CLIENT-34 and CLIENT-47.
SIM_TEST(PushConsumer, WhatFailsGoesBackAndComesAgainUnderItsOwnTopic) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  AppendNumbers(broker, 0, 3);
  ASSERT_TRUE(cluster.Start(ctx));
  Reader reader(ctx, cluster, Options(), "*",
                [](Context&, const MessageExt& message, ConsumeContext&) {
                  const bool fails = message.body.text() == "1" && message.reconsume_times == 0;
                  return fails ? ConsumeResult::kRetry : ConsumeResult::kSuccess;
                });

  Sleep(ctx, seconds(40));

  EXPECT_THAT(reader.bodies(), UnorderedElementsAre("0", "1", "2", "1"));
  EXPECT_EQ(reader.messages().back()->topic, "orders");
  EXPECT_EQ(reader.messages().back()->reconsume_times, 1);
  EXPECT_EQ(reader.messages().back()->queue.topic, "%RETRY%billing");
  EXPECT_EQ(broker.Committed("billing", "orders", 0), 3);
  EXPECT_EQ(broker.Committed("billing", "%RETRY%billing", 0), 1);
}

SIM_TEST(PushConsumer, OfACallThatFailsEachMessageGoesBack) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  AppendNumbers(broker, 0, 2);
  ASSERT_TRUE(cluster.Start(ctx));
  PushConsumerOptions options = Options();
  options.consume_batch = 2;
  const auto fail_once = [](Context&, const MessageExt& message, ConsumeContext&) {
    return message.reconsume_times == 0 ? ConsumeResult::kRetry : ConsumeResult::kSuccess;
  };
  Reader reader(ctx, cluster, options, "*", fail_once);
  Sleep(ctx, minutes(1));
  EXPECT_THAT(reader.bodies(), ElementsAre("0", "1", "0", "1"));
}

// CLIENT-47.
SIM_TEST(PushConsumer, ItsListenerSaysWhatIsDoneAndWhenTheRestComesAgain) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  AppendNumbers(broker, 0, 5);
  std::vector<int32_t> levels;
  broker.SetJudge([&](const wire::RemotingCommand& request) -> Verdict {
    if (request.request_code() != RequestCode::kConsumerSendMsgBack) return {};
    levels.push_back(
        wire::DecodeHeader<wire::ConsumerSendMsgBackRequestHeader>(request)->delay_level);
    return {};
  });
  ASSERT_TRUE(cluster.Start(ctx));
  PushConsumerOptions options = Options();
  options.consume_batch = 5;
  Reader reader(ctx, cluster, options, "*",
                [](Context&, const MessageExt& message, ConsumeContext& consume) {
                  consume.delay_level = 7;
                  if (message.reconsume_times == 0) consume.done = 3;
                  return ConsumeResult::kSuccess;
                });
  Sleep(ctx, minutes(1));
  EXPECT_THAT(reader.bodies(), ElementsAre("0", "1", "2", "3", "4", "3", "4"));
  EXPECT_THAT(levels, ElementsAre(7, 7));
  EXPECT_EQ(broker.Committed("billing", "orders", 0), 5);
}

SIM_TEST(PushConsumer, WhatFailsTooOftenGoesToTheDeadLetterTopic) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  broker.Append("orders", 0, "poison");
  ASSERT_TRUE(cluster.Start(ctx));
  PushConsumerOptions options = Options();
  options.max_reconsume = 2;
  Reader reader(ctx, cluster, options, "*",
                [](Context&, const MessageExt&, ConsumeContext&) { return ConsumeResult::kRetry; });

  Sleep(ctx, minutes(2));

  EXPECT_THAT(reader.bodies(), SizeIs(3));
  EXPECT_THAT(broker.Bodies("%DLQ%billing", 0), ElementsAre("poison"));
}

SIM_TEST(PushConsumer, ItsListenerMaySendAMessageStraightToTheDeadLetters) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  broker.Append("orders", 0, "poison");
  ASSERT_TRUE(cluster.Start(ctx));
  Reader reader(ctx, cluster, Options(), "*",
                [](Context&, const MessageExt&, ConsumeContext& consume) {
                  consume.delay_level = -1;
                  return ConsumeResult::kRetry;
                });
  Sleep(ctx, seconds(30));

  EXPECT_THAT(reader.bodies(), ElementsAre("poison"));
  EXPECT_THAT(broker.Bodies("%DLQ%billing", 0), ElementsAre("poison"));
}

// CLIENT-47: the log file that the broker would read it from may be deleted.
SIM_TEST(PushConsumer, WhatItsBrokerNeverTakesBackBecomesANewMessageOfTheRetryTopic) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  broker.Append("orders", 0, "poison", "tag");
  ASSERT_TRUE(cluster.Start(ctx));
  broker.SetJudge(
      Only({RequestCode::kConsumerSendMsgBack}, {.refuse = ResponseCode::kSystemError}));
  PushConsumerOptions options = Options();
  options.max_reconsume = 2;
  Reader reader(ctx, cluster, options, "*",
                [](Context&, const MessageExt&, ConsumeContext&) { return ConsumeResult::kRetry; });

  Sleep(ctx, minutes(2));

  ASSERT_THAT(reader.bodies(), ElementsAre("poison", "poison", "poison"));
  EXPECT_EQ(reader.messages()[2]->topic, "orders");
  EXPECT_EQ(reader.messages()[2]->tags(), "tag");
  EXPECT_EQ(reader.messages()[2]->reconsume_times, 2);
  EXPECT_THAT(broker.Bodies("%DLQ%billing", 0), ElementsAre("poison"));
  EXPECT_EQ(broker.Committed("billing", "orders", 0), 1);
}

// CLIENT-47: as if the broker had copied it. We can't decompress it; others may.
SIM_TEST(PushConsumer, WhatItSendsToTheRetryTopicItselfStaysWhatItWas) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  broker.Append("orders", 0, "no zlib", {}, wire::kCompressedFlag);
  ASSERT_TRUE(cluster.Start(ctx));
  broker.SetJudge(
      Only({RequestCode::kConsumerSendMsgBack}, {.refuse = ResponseCode::kSystemError}));
  PushConsumerOptions options = Options();
  options.max_reconsume = 2;
  Reader reader(ctx, cluster, options, "*",
                [](Context&, const MessageExt&, ConsumeContext&) { return ConsumeResult::kRetry; });
  Sleep(ctx, minutes(2));

  ASSERT_THAT(broker.sends(), SizeIs(3));
  std::vector<std::string> levels;
  std::set<std::string> origins;
  for (const wire::SendMessageRequestHeader& sent : broker.sends()) {
    const wire::PropertiesView properties(sent.properties);
    levels.emplace_back(properties.Find(wire::kPropertyDelayTimeLevel).value_or(""));
    origins.emplace(properties.Find(wire::kPropertyOriginMessageId).value_or(""));
    EXPECT_EQ(sent.sys_flag & wire::kCompressedFlag, wire::kCompressedFlag);
    EXPECT_EQ(sent.born_timestamp, 0);
  }
  EXPECT_THAT(levels, ElementsAre("3", "4", "5"));
  EXPECT_THAT(origins, SizeIs(1));
}

// CLIENT-47: nothing is lost when no broker takes it.
SIM_TEST(PushConsumer, WhatCannotGoBackComesAgainLocally) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  AppendNumbers(broker, 0, 2);
  ASSERT_TRUE(cluster.Start(ctx));
  broker.SetJudge(Only({RequestCode::kConsumerSendMsgBack, RequestCode::kSendMessageV2},
                       {.refuse = ResponseCode::kSystemError}));
  int failures_left = 2;
  Reader reader(ctx, cluster, Options(), "*",
                [&](Context&, const MessageExt& message, ConsumeContext&) {
                  if (message.body.text() != "0" || failures_left-- <= 0) {
                    return ConsumeResult::kSuccess;
                  }
                  return ConsumeResult::kRetry;
                });

  Sleep(ctx, seconds(8));
  EXPECT_THAT(reader.bodies(), UnorderedElementsAre("0", "1", "0"));
  EXPECT_EQ(broker.Committed("billing", "orders", 0), 0);
  Sleep(ctx, seconds(12));
  EXPECT_THAT(reader.bodies(), UnorderedElementsAre("0", "1", "0", "0"));
  EXPECT_EQ(broker.Committed("billing", "orders", 0), 2);
}

// CLIENT-47, seed 67100726: the sync may have failed, and the copy may be lost.
SIM_TEST(PushConsumer, KeepsAMessageWhoseRetryCopyIsNotFlushed) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  AppendNumbers(broker, 0, 1);
  ASSERT_TRUE(cluster.Start(ctx));
  broker.SetJudge(Only({RequestCode::kConsumerSendMsgBack, RequestCode::kSendMessageV2},
                       {.answer_code = ResponseCode::kFlushDiskTimeout}));
  const auto fail_original = [](Context&, const MessageExt& message, ConsumeContext&) {
    const bool is_copy = message.properties.Find(wire::kPropertyRetryTopic).has_value();
    return is_copy ? ConsumeResult::kSuccess : ConsumeResult::kRetry;
  };
  Reader reader(ctx, cluster, Options(), "*", fail_original);

  Sleep(ctx, seconds(12));

  EXPECT_FALSE(broker.sends().empty());
  EXPECT_EQ(broker.Committed("billing", "orders", 0), 0);
}

// CLIENT-57. What the listener says in the end would send the message back a second time.
SIM_TEST(PushConsumer, AListenerThatHangsHoldsItsQueueUpForAQuarterOfAnHour) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  AppendNumbers(broker, 0, 3);
  ASSERT_TRUE(cluster.Start(ctx));
  Reader reader(ctx, cluster, Options(), "*",
                [](Context& own, const MessageExt& message, ConsumeContext&) {
                  const bool hangs = message.body.text() == "0" && message.reconsume_times == 0;
                  if (!hangs) return ConsumeResult::kSuccess;
                  static_cast<void>(own.SleepFor(minutes(30)));
                  return ConsumeResult::kRetry;
                });

  Sleep(ctx, minutes(14));
  EXPECT_EQ(broker.Committed("billing", "orders", 0), 0);
  Sleep(ctx, minutes(2));
  EXPECT_THAT(reader.bodies(), UnorderedElementsAre("0", "1", "2", "0"));
  EXPECT_EQ(broker.Committed("billing", "orders", 0), 3);
  Sleep(ctx, minutes(20));
  EXPECT_THAT(reader.bodies(), SizeIs(4));
}

// CLIENT-57: also if it has not had anything to do for long.
SIM_TEST(PushConsumer, AListenerThatHangsHoldsItsQueueUpAsLongAsItMay) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  broker.Append("orders", 0, "good");
  ASSERT_TRUE(cluster.Start(ctx));
  PushConsumerOptions options = Options();
  options.consume_timeout = minutes(1);
  Reader reader(ctx, cluster, options, "*",
                [](Context& own, const MessageExt& message, ConsumeContext&) {
                  const bool hangs = message.body.text() == "bad" && message.reconsume_times == 0;
                  if (hangs) static_cast<void>(own.SleepFor(hours(1)));
                  return ConsumeResult::kSuccess;
                });
  Sleep(ctx, minutes(3));
  broker.Append("orders", 0, "bad");
  Sleep(ctx, minutes(3));
  EXPECT_EQ(broker.Committed("billing", "orders", 0), 2);

  // It is the next owner's to send back, and gets it anyhow.
  broker.Append("orders", 0, "bad");
  Sleep(ctx, seconds(5));
  reader->Unsubscribe("orders");
  Sleep(ctx, minutes(3));
  EXPECT_EQ(broker.received(RequestCode::kConsumerSendMsgBack), 1);
}

// CLIENT-10: "Aa" and "BB" have one hash, and brokers compare hashes.
SIM_TEST(PushConsumer, ComparesTagsThemselves) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  broker.Append("orders", 0, "wanted", "Aa");
  broker.Append("orders", 0, "same hash", "BB");
  broker.Append("orders", 0, "other hash", "CC");
  broker.Append("orders", 0, "wanted too", "DD");
  broker.Append("orders", 0, "untagged");
  ASSERT_TRUE(cluster.Start(ctx));
  Reader reader(ctx, cluster, Options(), "Aa || DD");

  Sleep(ctx, seconds(10));

  EXPECT_THAT(reader.bodies(), UnorderedElementsAre("wanted", "wanted too"));
  EXPECT_EQ(broker.Committed("billing", "orders", 0), 5);
}

// CLIENT-42.
SIM_TEST(PushConsumer, PullsNoMoreThanItMayCache) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  AppendNumbers(broker, 0, 200);
  ASSERT_TRUE(cluster.Start(ctx));
  PushConsumerOptions options = Options();
  options.max_cached_count = 40;
  options.concurrency = 1;
  int pulls = 0;
  bool release = false;
  Reader reader(ctx, cluster, options, "*", [&](Context& own, const MessageExt&, ConsumeContext&) {
    while (!release && own.SleepFor(seconds(1)).has_value()) {
    }
    return ConsumeResult::kSuccess;
  });
  Sleep(ctx, seconds(10));
  pulls = broker.received(RequestCode::kPullMessage);
  Sleep(ctx, seconds(10));

  // Two pulls of 32 fill the cache; the retry topic is pulled too.
  EXPECT_THAT(pulls, Le(4));
  EXPECT_THAT(broker.received(RequestCode::kPullMessage), Le(pulls + 1));
  release = true;
  Sleep(ctx, seconds(5));
  EXPECT_THAT(reader.bodies(), SizeIs(200));
}

// CLIENT-42: by the number of messages, their bytes, and, not in order, how far apart they are.
SIM_TEST(ProcessQueue, IsFullWhateverItHasTooMuchOf) {
  const auto is_full = [](const PushConsumerOptions& options) {
    ProcessQueue queue({"orders", "broker-a", 0}, QueueOffset{0});
    std::vector<MessagePtr> messages;
    for (const int64_t offset : {0, 1, 10}) {
      messages.push_back(std::make_shared<MessageExt>());
      messages.back()->body = Bytes::Copy("ten bytes.");
      messages.back()->queue_offset = QueueOffset{offset};
    }
    queue.Put(messages, QueueOffset{11});
    const bool full = queue.Full(options);
    queue.Finish(messages);
    EXPECT_FALSE(queue.Full(options));
    EXPECT_EQ(queue.bytes(), 0U);
    return full;
  };
  EXPECT_FALSE(is_full({.max_cached_count = 4, .max_cached_bytes = 31, .max_span = 10}));
  EXPECT_TRUE(is_full({.max_cached_count = 3}));
  EXPECT_TRUE(is_full({.max_cached_bytes = 30}));
  EXPECT_TRUE(is_full({.max_span = 9}));
  EXPECT_FALSE(is_full({.orderly = true, .max_span = 9}));
}

// Java packs several messages into one, which begins before the offset that is asked for.
SIM_TEST(ProcessQueue, TakesNothingOfABatchThatItHasHadBefore) {
  ProcessQueue queue({"orders", "broker-a", 0}, QueueOffset{5});
  std::vector<MessagePtr> messages;
  for (const int64_t offset : {3, 4, 5, 6}) {
    messages.push_back(std::make_shared<MessageExt>());
    messages.back()->queue_offset = QueueOffset{offset};
  }
  EXPECT_THAT(queue.Put(messages, QueueOffset{7}), ElementsAre(messages[2], messages[3]));
}

SIM_TEST(PushConsumer, RunsAtMostAsManyListenersAsItMay) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  AppendNumbers(broker, 0, 20);
  ASSERT_TRUE(cluster.Start(ctx));
  PushConsumerOptions options = Options();
  options.concurrency = 3;
  Reader reader(ctx, cluster, options, "*", [](Context& own, const MessageExt&, ConsumeContext&) {
    return own.SleepFor(seconds(1)).has_value() ? ConsumeResult::kSuccess : ConsumeResult::kRetry;
  });
  Sleep(ctx, seconds(15));

  EXPECT_THAT(reader.bodies(), SizeIs(20));
  EXPECT_EQ(reader.most_at_once(), 3);
}

SIM_TEST(PushConsumer, CloseCommitsWhatIsFinishedAndLeavesTheGroup) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  ASSERT_TRUE(cluster.Start(ctx));
  Reader reader(ctx, cluster);
  Sleep(ctx, seconds(3));
  EXPECT_THAT(broker.Members("billing"), ElementsAre(reader.id()));
  AppendNumbers(broker, 0, 7);
  Sleep(ctx, milliseconds(50));

  reader.Close();

  EXPECT_EQ(broker.Committed("billing", "orders", 0), 7);
  EXPECT_THAT(broker.Members("billing"), IsEmpty());
}

// CLIENT-45.
SIM_TEST(PushConsumer, CloseLeavesToOthersWhatNoListenerHasBegun) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  AppendNumbers(broker, 0, 100);
  ASSERT_TRUE(cluster.Start(ctx));
  PushConsumerOptions options = Options();
  options.concurrency = 1;
  options.close_grace = minutes(1);
  Reader reader(ctx, cluster, options, "*", [](Context& own, const MessageExt&, ConsumeContext&) {
    return own.SleepFor(seconds(1)).has_value() ? ConsumeResult::kSuccess : ConsumeResult::kRetry;
  });
  Sleep(ctx, seconds(5));
  const size_t begun = reader.bodies().size();
  reader.Close();
  EXPECT_THAT(reader.bodies(), SizeIs(begun));
}

// CLIENT-45: whoever ends programs that take long to stop should not have all of it done again.
SIM_TEST(PushConsumer, SavesOffsetsWhileCloseWaitsForAListener) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  ASSERT_TRUE(cluster.Start(ctx));
  PushConsumerOptions options = Options();
  options.close_grace = minutes(5);
  Reader reader(ctx, cluster, options, "*",
                [](Context& own, const MessageExt& message, ConsumeContext&) {
                  if (message.body.text() != "9") return ConsumeResult::kSuccess;
                  return own.SleepFor(minutes(1)).has_value() ? ConsumeResult::kSuccess
                                                              : ConsumeResult::kRetry;
                });
  Sleep(ctx, seconds(12));
  AppendNumbers(broker, 0, 10);
  Sleep(ctx, milliseconds(10));
  std::optional<int64_t> committed;
  runtime::TaskGroup beside(ctx);
  beside.Spawn("look", [&](Context& own) {
    if (own.SleepFor(seconds(30)).has_value()) {
      committed = broker.Committed("billing", "orders", 0);
    }
  });

  reader.Close();

  beside.Wait();
  EXPECT_EQ(committed, 9);
  EXPECT_EQ(broker.Committed("billing", "orders", 0), 10);
}

// CLIENT-43, museum M30.
SIM_TEST(PushConsumer, ReadsOnAfterABrokerWasAway) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 2);
  ASSERT_TRUE(cluster.Start(ctx));
  Reader reader(ctx, cluster);
  Sleep(ctx, seconds(5));
  cluster.Kill(broker);
  Sleep(ctx, minutes(3));
  ASSERT_TRUE(cluster.Start(ctx));
  broker.Append("orders", 0, "one");
  broker.Append("orders", 1, "two");
  Sleep(ctx, seconds(10));

  EXPECT_THAT(reader.bodies(), UnorderedElementsAre("one", "two"));
  EXPECT_THAT(broker.Members("billing"), ElementsAre(reader.id()));
}

// CLIENT-45: a broker writes offsets to its disk only now and then.
SIM_TEST(PushConsumer, CommitsAgainWhatARestartedBrokerHasForgotten) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  AppendNumbers(broker, 0, 5);
  ASSERT_TRUE(cluster.Start(ctx));
  Reader reader(ctx, cluster);
  Sleep(ctx, seconds(20));
  ASSERT_EQ(broker.Committed("billing", "orders", 0), 5);
  cluster.Kill(broker);
  broker.Commit("billing", "orders", 0, 2);
  ASSERT_TRUE(cluster.Start(ctx));
  Sleep(ctx, seconds(20));

  EXPECT_EQ(broker.Committed("billing", "orders", 0), 5);
  EXPECT_THAT(reader.bodies(), SizeIs(5));
}

// CLIENT-60: after two minutes the broker gives a member's queues to others, and later back.
SIM_TEST(PushConsumer, LeavesBehindWhatOthersHaveReadWhileItWasCutOff) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 2);
  AppendNumbers(broker, 0, 3);
  broker.Append("orders", 1, "other queue");
  ASSERT_TRUE(cluster.Start(ctx));
  Reader reader(ctx, cluster);
  Sleep(ctx, seconds(10));
  ASSERT_THAT(reader.bodies(), SizeIs(4));
  cluster.Kill(broker);
  Sleep(ctx, minutes(3));
  AppendNumbers(broker, 0, 7);
  broker.Commit("billing", "orders", 0, 10);
  // It commits before it can pull.
  broker.SetJudge(Only({RequestCode::kPullMessage}, {.ignore = true}));
  ASSERT_TRUE(cluster.Start(ctx));
  Sleep(ctx, seconds(20));
  broker.SetJudge(nullptr);
  Sleep(ctx, minutes(1));
  broker.Append("orders", 0, "new");
  broker.Append("orders", 1, "new in the other");
  Sleep(ctx, seconds(10));

  EXPECT_FALSE(broker.went_back());
  EXPECT_EQ(broker.Committed("billing", "orders", 0), 11);
  EXPECT_EQ(broker.Committed("billing", "orders", 1), 2);
  EXPECT_THAT(reader.bodies(), SizeIs(6));
}

// CLIENT-60: to a broker that saw the connection end, a member of the group is gone at once.
SIM_TEST(PushConsumer, CommitsNothingOlderOverANewConnection) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  AppendNumbers(broker, 0, 3);
  ASSERT_TRUE(cluster.Start(ctx));
  Reader reader(ctx, cluster);
  Sleep(ctx, seconds(10));
  cluster.Kill(broker);
  Sleep(ctx, seconds(20));
  AppendNumbers(broker, 0, 7);
  broker.Commit("billing", "orders", 0, 10);
  ASSERT_TRUE(cluster.Start(ctx));
  Sleep(ctx, seconds(20));

  EXPECT_FALSE(broker.went_back());
  EXPECT_THAT(reader.bodies(), SizeIs(3));
}

// CLIENT-60: the answer to its last pull waits for a process that was stopped.
SIM_TEST(PushConsumer, LeavesBehindWhatOthersHaveReadWhileItWasStopped) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  ASSERT_TRUE(cluster.Start(ctx));
  std::vector<std::string> read;
  sim::Process& process = StartReader(sim, cluster, [&](Context&, const MessagePtr& message) {
    read.emplace_back(message->body.text());
    return ConsumeResult::kSuccess;
  });
  broker.Append("orders", 0, "first");
  Sleep(ctx, seconds(10));
  ASSERT_THAT(read, ElementsAre("first"));

  sim.Pause(process, minutes(3));
  Sleep(ctx, minutes(1));
  AppendNumbers(broker, 0, 50);
  broker.Commit("billing", "orders", 0, 51);
  Sleep(ctx, minutes(3));

  EXPECT_THAT(read, ElementsAre("first"));
  EXPECT_FALSE(broker.went_back());
}

// CLIENT-45: over a slow connection an answer may be later than anybody waits.
SIM_TEST(PushConsumer, CommitsTheOtherQueuesWhenOneAnswerDoesNotCome) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 4);
  for (int i = 0; i < 4; ++i) AppendNumbers(broker, i, 5);
  broker.SetJudge([](const wire::RemotingCommand& request) {
    Verdict verdict;
    if (request.request_code() != wire::RequestCode::kUpdateConsumerOffset) return verdict;
    const auto header = wire::DecodeHeader<wire::UpdateConsumerOffsetRequestHeader>(request);
    verdict.ignore = header.value().queue_id < 2;
    return verdict;
  });
  ASSERT_TRUE(cluster.Start(ctx));
  Reader reader(ctx, cluster);
  Sleep(ctx, seconds(40));

  EXPECT_EQ(broker.Committed("billing", "orders", 0), std::nullopt);
  EXPECT_EQ(broker.Committed("billing", "orders", 3), 5);
}

// CLIENT-45: what was confirmed before does not count for it.
SIM_TEST(PushConsumer, CloseCommitsWhatTheBrokerHasJustRefused) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  AppendNumbers(broker, 0, 5);
  ASSERT_TRUE(cluster.Start(ctx));
  Reader reader(ctx, cluster);
  Sleep(ctx, seconds(10));
  ASSERT_EQ(broker.Committed("billing", "orders", 0), 5);
  broker.SetJudge(
      Only({RequestCode::kUpdateConsumerOffset}, {.refuse = ResponseCode::kSystemError}));
  broker.Append("orders", 0, "5");
  Sleep(ctx, seconds(6));
  broker.SetJudge(nullptr);
  reader.Close();

  EXPECT_EQ(broker.Committed("billing", "orders", 0), 6);
}

// CLIENT-45: the last commit of the queue's former owner comes late.
SIM_TEST(PushConsumer, CommitsAgainWhatSomebodyElseHasOverwritten) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  AppendNumbers(broker, 0, 5);
  ASSERT_TRUE(cluster.Start(ctx));
  Reader reader(ctx, cluster);
  Sleep(ctx, seconds(20));
  ASSERT_EQ(broker.Committed("billing", "orders", 0), 5);
  broker.Commit("billing", "orders", 0, 2);
  Sleep(ctx, seconds(40));

  EXPECT_EQ(broker.Committed("billing", "orders", 0), 5);
}

// The connection hangs: nobody is told anything (half-open TCP).
SIM_TEST(PushConsumer, ReadsOnAfterAPartition) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 2);
  ASSERT_TRUE(cluster.Start(ctx));
  Reader reader(ctx, cluster);
  Sleep(ctx, seconds(5));
  sim.Partition({&sim.test_machine()}, {&broker.machine()});
  broker.Append("orders", 0, "one");
  broker.Append("orders", 1, "two");
  Sleep(ctx, minutes(3));
  EXPECT_THAT(reader.bodies(), IsEmpty());
  sim.Heal();
  Sleep(ctx, seconds(40));

  EXPECT_THAT(reader.bodies(), IsSupersetOf({"one", "two"}));
}

SIM_TEST(PushConsumer, FindsATopicThatIsMadeLater) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("other", 1);
  ASSERT_TRUE(cluster.Start(ctx));
  Reader reader(ctx, cluster);
  Sleep(ctx, hours(1));
  broker.AddTopic("orders", 1);
  broker.Append("orders", 0, "x");
  Sleep(ctx, seconds(25));

  EXPECT_THAT(reader.bodies(), ElementsAre("x"));
}

SIM_TEST(PushConsumer, TakesQueuesOfBrokersThatJoin) {
  FakeCluster cluster(sim);
  FakeBroker& a = cluster.AddBroker("broker-a");
  a.AddTopic("orders", 1);
  ASSERT_TRUE(cluster.Start(ctx));
  Reader reader(ctx, cluster);
  Sleep(ctx, seconds(5));
  FakeBroker& b = cluster.AddBroker("broker-b");
  b.AddTopic("orders", 1);
  b.Append("orders", 0, "x");
  ASSERT_TRUE(cluster.Start(ctx));
  Sleep(ctx, seconds(35));

  EXPECT_THAT(reader.bodies(), ElementsAre("x"));
}

// CLIENT-40: a broker that was restarted lists nobody until the heartbeats have come.
SIM_TEST(PushConsumer, KeepsItsQueuesWhileTheBrokersDoNotKnowIt) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 2);
  ASSERT_TRUE(cluster.Start(ctx));
  Reader reader(ctx, cluster);
  Sleep(ctx, seconds(5));
  broker.SetJudge(Only({RequestCode::kGetConsumerListByGroup},
                       {.answer_body = R"({"consumerIdList":["somebody"]})"}));
  Sleep(ctx, minutes(1));
  broker.Append("orders", 0, "x");
  Sleep(ctx, seconds(1));

  EXPECT_THAT(reader.bodies(), ElementsAre("x"));
}

// CLIENT-40: the first broker by name joins. Each member finds it at a time of its own, and it
// lists whoever came first. By circle the members keep the queues they have.
SIM_TEST(PushConsumer, ABrokerThatKnowsSomeMembersAloneTakesNoQueuesFromTheOthers) {
  FakeCluster cluster(sim);
  FakeBroker& old = cluster.AddBroker("broker-b");
  old.AddTopic("orders", 4);
  ASSERT_TRUE(cluster.Start(ctx));
  PushConsumerOptions options = Options();
  options.allocation = AllocateByCircle();
  Reader one(ctx, cluster, options);
  Sleep(ctx, seconds(15));
  Reader two(ctx, cluster, options);
  Sleep(ctx, seconds(5));
  cluster.AddBroker("broker-a").AddTopic("orders", 4);
  ASSERT_TRUE(cluster.Start(ctx));
  for (int i = 0; i < 60; ++i) {
    for (int32_t queue = 0; queue < 4; ++queue) old.Append("orders", queue, fmt::to_string(i));
    Sleep(ctx, seconds(1));
  }

  EXPECT_EQ(one.bodies().size() + two.bodies().size(), 240U);
}

// A slave serves what the master has no longer in memory; what it says of offsets is not the truth,
// for it may be behind.
SIM_TEST(PushConsumer, ReadsFromASlaveButBelievesItNoOffsets) {
  FakeCluster cluster(sim);
  FakeBroker& master = cluster.AddBroker("broker-a");
  FakeBroker& slave = cluster.AddBroker("broker-a", /*id=*/1);
  for (FakeBroker* broker : {&master, &slave}) {
    broker->AddTopic("orders", 1);
    broker->set_suggested_id(1);
  }
  AppendNumbers(master, 0, 4);
  AppendNumbers(slave, 0, 4);
  ASSERT_TRUE(cluster.Start(ctx));
  PushConsumerOptions options = Options();
  options.pull_batch = 1;
  Reader reader(ctx, cluster, options);
  Sleep(ctx, seconds(5));
  EXPECT_GE(slave.received(RequestCode::kPullMessage), 3);
  master.Append("orders", 0, "4");
  slave.Truncate("orders", 0, 2);
  slave.Append("orders", 0, "wakes the pull that waits");
  Sleep(ctx, seconds(30));

  EXPECT_EQ(reader.bodies().back(), "4");
  EXPECT_THAT(reader.bodies(), SizeIs(5));
  EXPECT_EQ(master.Committed("billing", "orders", 0), 5);
}

SIM_TEST(PushConsumer, ReadsOnAtASlaveWhileTheMasterIsAway) {
  FakeCluster cluster(sim);
  FakeBroker& master = cluster.AddBroker("broker-a");
  FakeBroker& slave = cluster.AddBroker("broker-a", /*id=*/1);
  for (FakeBroker* broker : {&master, &slave}) broker->AddTopic("orders", 1);
  ASSERT_TRUE(cluster.Start(ctx));
  Reader reader(ctx, cluster);
  Sleep(ctx, seconds(5));
  slave.Append("orders", 0, "x");
  cluster.Kill(master);
  cluster.name_server().hidden().insert(master.address());
  Sleep(ctx, minutes(1));
  EXPECT_THAT(reader.bodies(), ElementsAre("x"));
}

// CLIENT-13.
SIM_TEST(PushConsumer, FindsTheMasterWhenAFollowerNamesNoMembers) {
  FakeCluster cluster(sim);
  FakeBroker& master = cluster.AddBroker("broker-a");
  FakeBroker& follower = cluster.AddBroker("broker-a", /*id=*/1);
  for (FakeBroker* broker : {&master, &follower}) broker->AddTopic("orders", 1);
  follower.SetJudge(
      Only({RequestCode::kGetConsumerListByGroup}, {.refuse = ResponseCode::kServiceNotAvailable}));
  master.Append("orders", 0, "x");
  cluster.name_server().hidden().insert(master.address());
  ASSERT_TRUE(cluster.Start(ctx));
  Reader reader(ctx, cluster);
  Sleep(ctx, seconds(1));

  cluster.name_server().hidden().clear();
  Sleep(ctx, seconds(10));

  EXPECT_THAT(reader.bodies(), ElementsAre("x"));
}

// CLIENT-49: it is behind.
SIM_TEST(PushConsumer, BelievesASlaveNoOffsetsWhileTheMasterIsAway) {
  FakeCluster cluster(sim);
  FakeBroker& master = cluster.AddBroker("broker-a");
  FakeBroker& slave = cluster.AddBroker("broker-a", /*id=*/1);
  for (FakeBroker* broker : {&master, &slave}) broker->AddTopic("orders", 1);
  AppendNumbers(master, 0, 4);
  AppendNumbers(slave, 0, 2);
  ASSERT_TRUE(cluster.Start(ctx));
  Reader reader(ctx, cluster);
  Sleep(ctx, seconds(5));
  cluster.Kill(master);
  cluster.name_server().hidden().insert(master.address());
  Sleep(ctx, minutes(1));
  EXPECT_GE(slave.received(RequestCode::kPullMessage), 1);
  ASSERT_TRUE(cluster.Start(ctx));
  cluster.name_server().hidden().clear();
  Sleep(ctx, minutes(1));

  EXPECT_THAT(reader.bodies(), SizeIs(4));
}

// CLIENT-46, museum M27: what the broker could not say is not "none".
SIM_TEST(PushConsumer, DoesNotBeginAnewWhenItsOffsetCannotBeRead) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  AppendNumbers(broker, 0, 5);
  broker.Commit("billing", "orders", 0, 4);
  ASSERT_TRUE(cluster.Start(ctx));
  int questions = 0;
  broker.SetJudge([&](const wire::RemotingCommand& request) -> Verdict {
    if (request.request_code() != RequestCode::kQueryConsumerOffset || ++questions > 6) return {};
    return questions % 2 == 0 ? Verdict{.ignore = true}
                              : Verdict{.refuse = ResponseCode::kSystemError};
  });
  Reader reader(ctx, cluster);
  Sleep(ctx, minutes(1));

  EXPECT_THAT(reader.bodies(), ElementsAre("4"));
}

// CLIENT-40: not with the next regular rebalance, in 20 s.
SIM_TEST(PushConsumer, AsksSoonAgainForAnOffsetThatItDidNotGet) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  broker.AddTopic("more", 1);
  broker.Append("more", 0, "x");
  ASSERT_TRUE(cluster.Start(ctx));
  Reader reader(ctx, cluster);
  Sleep(ctx, seconds(5));
  broker.SetJudge(
      Only({RequestCode::kQueryConsumerOffset}, {.refuse = ResponseCode::kSystemError}));
  ASSERT_TRUE(reader->Subscribe("more", "*").has_value());
  Sleep(ctx, seconds(2));
  broker.SetJudge(nullptr);
  Sleep(ctx, seconds(5));

  EXPECT_THAT(reader.bodies(), ElementsAre("x"));
}

// CLIENT-7, CLIENT-40: it takes the heartbeat, and forgets us.
SIM_TEST(PushConsumer, TellsABrokerSoonAgainThatDoesNotKnowIt) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  broker.Append("orders", 0, "x");
  ASSERT_TRUE(cluster.Start(ctx));
  broker.SetJudge(Only({RequestCode::kHeartBeat}, {.answer_body = ""}));
  Reader reader(ctx, cluster);
  Sleep(ctx, seconds(5));
  broker.SetJudge(nullptr);
  Sleep(ctx, seconds(10));

  EXPECT_THAT(reader.bodies(), ElementsAre("x"));
}

// CLIENT-40: the broker can't tell the offset of one queue, for its disk is bad there.
SIM_TEST(PushConsumer, AQueueWithoutAnOffsetKeepsNoOtherFromBeingRead) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 2);
  AppendNumbers(broker, 1, 3);
  ASSERT_TRUE(cluster.Start(ctx));
  broker.SetJudge([](const wire::RemotingCommand& request) -> Verdict {
    if (request.request_code() != RequestCode::kQueryConsumerOffset) return {};
    if (request.ext_fields.Find("queueId") != "0") return {};
    return {.refuse = ResponseCode::kSystemError};
  });
  Reader reader(ctx, cluster);
  Sleep(ctx, seconds(10));

  EXPECT_THAT(reader.bodies(), SizeIs(3));
}

// CLIENT-48.
SIM_TEST(PushConsumer, BeginsWhereItIsTold) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  AppendNumbers(broker, 0, 5);
  broker.DeleteBefore("orders", 0, 2);
  ASSERT_TRUE(cluster.Start(ctx));
  PushConsumerOptions first = Options();
  PushConsumerOptions last = Options();
  first.group = "first";
  last.group = "last";
  last.from = wire::ConsumeFromWhere::kLastOffset;
  Reader from_first(ctx, cluster, first);
  Reader from_last(ctx, cluster, last);
  Sleep(ctx, seconds(5));
  broker.Append("orders", 0, "new");
  Sleep(ctx, seconds(5));

  EXPECT_THAT(from_first.bodies(), UnorderedElementsAre("2", "3", "4", "new"));
  EXPECT_THAT(from_last.bodies(), ElementsAre("new"));
}

// CLIENT-48: another member may take the queue at any moment, and would begin at its new end.
SIM_TEST(PushConsumer, ANewGroupCommitsWhereItBeginsBeforeItReads) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  AppendNumbers(broker, 0, 3);
  ASSERT_TRUE(cluster.Start(ctx));
  PushConsumerOptions options = Options();
  options.from = wire::ConsumeFromWhere::kLastOffset;
  std::optional<int64_t> committed;
  Reader reader(ctx, cluster, options, "*", [&](Context&, const MessageExt&, ConsumeContext&) {
    committed = broker.Committed("billing", "orders", 0);
    return ConsumeResult::kSuccess;
  });
  Sleep(ctx, seconds(3));
  broker.Append("orders", 0, "new");
  Sleep(ctx, seconds(1));

  EXPECT_THAT(reader.bodies(), ElementsAre("new"));
  EXPECT_EQ(committed, 3);
}

// CLIENT-48: who takes the queue after a crash would begin behind what this one has read.
SIM_TEST(PushConsumer, ANewGroupReadsNothingWhileItsBeginCannotBeSaved) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  AppendNumbers(broker, 0, 3);
  ASSERT_TRUE(cluster.Start(ctx));
  broker.SetJudge(Only({RequestCode::kUpdateConsumerOffset}, {.ignore = true}));
  PushConsumerOptions options = Options();
  options.from = wire::ConsumeFromWhere::kLastOffset;
  Reader reader(ctx, cluster, options);
  Sleep(ctx, seconds(10));
  broker.Append("orders", 0, "new");
  Sleep(ctx, seconds(10));
  EXPECT_THAT(reader.bodies(), IsEmpty());

  broker.SetJudge(nullptr);
  Sleep(ctx, seconds(30));
  broker.Append("orders", 0, "newer");
  Sleep(ctx, seconds(1));
  EXPECT_THAT(reader.bodies(), Contains("newer"));
}

// CLIENT-48. A broker makes the group at a heartbeat, and may have failed to.
SIM_TEST(PushConsumer, SendsAHeartbeatWhenItsBeginIsRefused) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  broker.AddTopic(wire::RetryTopic(Options().group), 1);
  ASSERT_TRUE(cluster.Start(ctx));
  broker.SetJudge(Only({RequestCode::kUpdateConsumerOffset},
                       {.refuse = wire::ResponseCode::kSubscriptionGroupNotExist}));
  const Reader reader(ctx, cluster, Options());
  Sleep(ctx, seconds(10));
  const int heartbeats = broker.received(RequestCode::kHeartBeat);
  Sleep(ctx, seconds(6));
  EXPECT_GT(broker.received(RequestCode::kHeartBeat), heartbeats);
}

// HA-51. A former master leaves an expired offset to the new one, which the route lacks so far.
SIM_TEST(PushConsumer, AsksForTheRouteWhenPullsMakeNoProgress) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  broker.AddTopic(wire::RetryTopic(Options().group), 1);
  ASSERT_TRUE(cluster.Start(ctx));
  broker.set_withholds_messages(true);
  const Reader reader(ctx, cluster, Options());
  Sleep(ctx, seconds(10));
  const int questions = cluster.name_server().questions();
  Sleep(ctx, seconds(6));
  EXPECT_GT(cluster.name_server().questions(), questions);
}

// CLIENT-48.
SIM_TEST(PushConsumer, BeginsAtATimeIfItIsToldTo) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  ASSERT_TRUE(cluster.Start(ctx));
  broker.Append("orders", 0, "before");
  Sleep(ctx, seconds(10));
  PushConsumerOptions options = Options();
  options.from = wire::ConsumeFromWhere::kTimestamp;
  options.from_time = sim.runtime().clock().WallNow();
  broker.Append("orders", 0, "after");
  Sleep(ctx, seconds(10));
  Reader reader(ctx, cluster, options);
  Sleep(ctx, seconds(5));

  EXPECT_THAT(reader.bodies(), ElementsAre("after"));
}

// CLIENT-49: retention deleted what it had not read yet.
SIM_TEST(PushConsumer, SkipsWhatTheBrokerHasDeleted) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  AppendNumbers(broker, 0, 5);
  broker.DeleteBefore("orders", 0, 3);
  broker.Commit("billing", "orders", 0, 1);
  ASSERT_TRUE(cluster.Start(ctx));
  Reader reader(ctx, cluster);
  Sleep(ctx, seconds(10));

  EXPECT_THAT(reader.bodies(), UnorderedElementsAre("3", "4"));
  EXPECT_EQ(broker.Committed("billing", "orders", 0), 5);
}

// CLIENT-49: after a power cut the broker lacks its newest messages, and numbers new ones alike.
SIM_TEST(PushConsumer, GoesBackWhenTheBrokerLostItsNewestMessages) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  AppendNumbers(broker, 0, 8);
  ASSERT_TRUE(cluster.Start(ctx));
  Reader reader(ctx, cluster);
  Sleep(ctx, seconds(10));
  EXPECT_EQ(broker.Committed("billing", "orders", 0), 8);
  cluster.Kill(broker);
  broker.Truncate("orders", 0, 6);
  ASSERT_TRUE(cluster.Start(ctx));
  Sleep(ctx, seconds(10));
  EXPECT_EQ(broker.Committed("billing", "orders", 0), 6);

  broker.Append("orders", 0, "new 6");
  Sleep(ctx, seconds(10));

  EXPECT_THAT(reader.bodies(), SizeIs(9));
  EXPECT_EQ(reader.bodies().back(), "new 6");
}

// CLIENT-49: what is cached and survived is given up with the queue, and has to come again.
SIM_TEST(PushConsumer, SkipsNothingThatItHasCachedWhenTheBrokerLostItsNewestMessages) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  AppendNumbers(broker, 0, 8);
  ASSERT_TRUE(cluster.Start(ctx));
  PushConsumerOptions options = Options();
  options.concurrency = 1;
  Reader reader(ctx, cluster, options, "*", [](Context& own, const MessageExt&, ConsumeContext&) {
    return own.SleepFor(seconds(4)).has_value() ? ConsumeResult::kSuccess : ConsumeResult::kRetry;
  });
  Sleep(ctx, seconds(3));
  cluster.Kill(broker);
  broker.Truncate("orders", 0, 6);
  ASSERT_TRUE(cluster.Start(ctx));
  Sleep(ctx, minutes(2));

  EXPECT_THAT(reader.bodies(), IsSupersetOf({"0", "1", "2", "3", "4", "5"}));
  EXPECT_EQ(broker.Committed("billing", "orders", 0), 6);
}

SIM_TEST(PushConsumer, TakesUpSubscriptionsAndDropsThem) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  broker.AddTopic("bills", 1);
  ASSERT_TRUE(cluster.Start(ctx));
  Reader reader(ctx, cluster);
  Sleep(ctx, seconds(3));
  ASSERT_TRUE(reader->Subscribe("bills", "*").has_value());
  EXPECT_FALSE(reader->Subscribe("bills", "||").has_value());
  broker.Append("bills", 0, "bill");
  Sleep(ctx, seconds(3));
  EXPECT_THAT(reader.bodies(), ElementsAre("bill"));

  reader->Unsubscribe("bills");
  Sleep(ctx, seconds(3));
  broker.Append("bills", 0, "unwanted");
  Sleep(ctx, seconds(3));

  EXPECT_THAT(reader.bodies(), ElementsAre("bill"));
  EXPECT_EQ(broker.Committed("billing", "bills", 0), 1);
}

// CLIENT-59: the pull under way asks for the old tags.
SIM_TEST(PushConsumer, MissesNoMessageOfATagThatItAdds) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  ASSERT_TRUE(cluster.Start(ctx));
  Reader reader(ctx, cluster, Options(), "paid");
  Sleep(ctx, seconds(3));

  ASSERT_TRUE(reader->Subscribe("orders", "paid || refunded").has_value());
  broker.Append("orders", 0, "refund", "refunded");
  Sleep(ctx, seconds(30));

  EXPECT_THAT(reader.bodies(), ElementsAre("refund"));
}

// Programs change tags by dropping the topic first. A pull may end between the two, while nobody
// looks at the queues.
SIM_TEST(PushConsumer, ReadsOnWhenATopicIsDroppedAndSubscribedToAnew) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  ASSERT_TRUE(cluster.Start(ctx));
  Reader reader(ctx, cluster);
  Sleep(ctx, seconds(3));
  broker.SetJudge(Only({RequestCode::kGetConsumerListByGroup},
                       {.delay = seconds(1)}));  // A rebalance takes its time.
  ASSERT_TRUE(reader->Subscribe("bills", "*").has_value());
  Sleep(ctx, milliseconds(500));

  reader->Unsubscribe("orders");
  broker.Append("orders", 0, "between");
  Sleep(ctx, milliseconds(100));
  ASSERT_TRUE(reader->Subscribe("orders", "*").has_value());
  Sleep(ctx, seconds(10));
  broker.Append("orders", 0, "after");
  Sleep(ctx, minutes(1));

  EXPECT_THAT(reader.bodies(), IsSupersetOf({"between", "after"}));
  EXPECT_EQ(broker.Committed("billing", "orders", 0), 2);
}

// As with longPollingEnable=false.
SIM_TEST(PushConsumer, AsksNoBrokerAllTheTimeThatAnswersAtOnceThatThereIsNothing) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  ASSERT_TRUE(cluster.Start(ctx));
  PushConsumerOptions options = Options();
  options.pull_suspend = milliseconds(0);
  Reader reader(ctx, cluster, options);
  Sleep(ctx, seconds(10));

  // Ten a second for each queue, with that of the retry topic.
  EXPECT_LE(broker.received(RequestCode::kPullMessage), 210);
}

SIM_TEST(PushConsumer, SuspendsAndResumes) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  ASSERT_TRUE(cluster.Start(ctx));
  Reader reader(ctx, cluster);
  Sleep(ctx, seconds(3));
  reader->Suspend();
  Sleep(ctx, seconds(20));  // The pull under way ends.
  broker.Append("orders", 0, "x");
  Sleep(ctx, seconds(20));
  EXPECT_THAT(reader.bodies(), IsEmpty());

  reader->Resume();
  Sleep(ctx, seconds(1));
  EXPECT_THAT(reader.bodies(), ElementsAre("x"));
}

// CLIENT-55.
SIM_TEST(PushConsumer, BroadcastingGivesEveryMemberEverythingAndRemembersLocally) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 2);
  ASSERT_TRUE(cluster.Start(ctx));
  PushConsumerOptions options = Options();
  options.model = wire::MessageModel::kBroadcasting;
  options.offset_directory = "/one";
  PushConsumerOptions other = options;
  other.offset_directory = "/two";
  {
    Reader one(ctx, cluster, options);
    Reader two(ctx, cluster, other);
    Sleep(ctx, seconds(3));
    broker.Append("orders", 0, "a");
    broker.Append("orders", 1, "b");
    Sleep(ctx, seconds(1));
    EXPECT_THAT(one.bodies(), UnorderedElementsAre("a", "b"));
    EXPECT_THAT(two.bodies(), UnorderedElementsAre("a", "b"));
  }
  broker.Append("orders", 0, "c");

  Reader again(ctx, cluster, options);
  Sleep(ctx, seconds(3));

  EXPECT_THAT(again.bodies(), ElementsAre("c"));
  EXPECT_EQ(broker.Committed("billing", "orders", 0), std::nullopt);
}

// CLIENT-48: it was there before the topic, so that nothing is old, whatever its clock says.
SIM_TEST(PushConsumer, BroadcastingMissesNothingOfATopicThatIsMadeLater) {
  sim.StepWallClock(sim.test_machine(), minutes(1));
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("other", 1);
  ASSERT_TRUE(cluster.Start(ctx));
  PushConsumerOptions options = Options();
  options.model = wire::MessageModel::kBroadcasting;
  options.from = wire::ConsumeFromWhere::kLastOffset;
  options.offset_directory = "/one";
  Reader reader(ctx, cluster, options);
  Sleep(ctx, seconds(30));
  broker.AddTopic("orders", 1);
  broker.Append("orders", 0, "x");
  Sleep(ctx, seconds(25));

  EXPECT_THAT(reader.bodies(), ElementsAre("x"));
}

// CLIENT-49, CLIENT-55: it is started again before it has caught up.
SIM_TEST(PushConsumer, BroadcastingRemembersThatTheBrokerHasLostMessages) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  AppendNumbers(broker, 0, 8);
  ASSERT_TRUE(cluster.Start(ctx));
  PushConsumerOptions options = Options();
  options.model = wire::MessageModel::kBroadcasting;
  options.offset_directory = "/one";
  {
    Reader reader(ctx, cluster, options);
    Sleep(ctx, seconds(10));
    EXPECT_THAT(reader.bodies(), SizeIs(8));
    cluster.Kill(broker);
    broker.Truncate("orders", 0, 6);
    ASSERT_TRUE(cluster.Start(ctx));
    Sleep(ctx, seconds(10));
  }
  broker.Append("orders", 0, "new 6");
  Reader again(ctx, cluster, options);
  Sleep(ctx, seconds(10));

  EXPECT_THAT(again.bodies(), ElementsAre("new 6"));
}

// CLIENT-47.
SIM_TEST(PushConsumer, WhatFailsWhileBroadcastingDoesNotComeAgain) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  AppendNumbers(broker, 0, 3);
  ASSERT_TRUE(cluster.Start(ctx));
  PushConsumerOptions options = Options();
  options.model = wire::MessageModel::kBroadcasting;
  options.offset_directory = "/one";
  const auto fail = [](Context&, const MessageExt&, ConsumeContext&) {
    return ConsumeResult::kRetry;
  };
  {
    Reader reader(ctx, cluster, options, "*", fail);
    Sleep(ctx, seconds(30));
    EXPECT_THAT(reader.bodies(), SizeIs(3));
  }
  Reader again(ctx, cluster, options, "*", fail);
  Sleep(ctx, seconds(10));
  EXPECT_THAT(again.bodies(), IsEmpty());
  EXPECT_EQ(broker.received(RequestCode::kConsumerSendMsgBack), 0);
}

// --- what brokers ask (CLIENT-8) ---

SIM_TEST(PushConsumer, ResetsItsOffsetsWhenItIsTold) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 2);
  AppendNumbers(broker, 0, 5);
  AppendNumbers(broker, 1, 5);
  ASSERT_TRUE(cluster.Start(ctx));
  Reader reader(ctx, cluster);
  Sleep(ctx, seconds(10));
  EXPECT_THAT(reader.bodies(), SizeIs(10));

  wire::RemotingCommand request =
      wire::MakeRequest(RequestCode::kResetConsumerClientOffset,
                        wire::ResetOffsetRequestHeader{.group = "billing", .topic = "orders"});
  wire::ResetOffsetBodyForC body;
  body.offset_table.push_back(
      {.broker_name = "broker-a", .offset = 3, .queue_id = 0, .topic = "orders"});
  request.body = Bytes::Copy(wire::ToJson(body));
  broker.Tell(reader.id(), request);
  Sleep(ctx, seconds(10));
  EXPECT_THAT(reader.bodies(), SizeIs(12));

  // As Java clients get it.
  request.body = Bytes::Copy(
      wire::ToJson(wire::ResetOffsetBody{.offset_table = {{broker.Queue("orders", 1), 1}}}));
  broker.Tell(reader.id(), request);
  Sleep(ctx, seconds(10));
  EXPECT_THAT(reader.bodies(), SizeIs(16));
  EXPECT_EQ(broker.Committed("billing", "orders", 0), 5);
  EXPECT_EQ(broker.Committed("billing", "orders", 1), 5);
}

// CLIENT-58: what the broker was not told in time would have the group go on where it was.
SIM_TEST(PushConsumer, AResetCountsAlsoIfItsCommitIsNotAnswered) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  AppendNumbers(broker, 0, 5);
  ASSERT_TRUE(cluster.Start(ctx));
  Reader reader(ctx, cluster);
  Sleep(ctx, seconds(10));
  broker.SetJudge(Only({RequestCode::kUpdateConsumerOffset}, {.ignore = true}));

  reader->Seek(broker.Queue("orders", 0), QueueOffset{3});
  Sleep(ctx, seconds(10));

  EXPECT_THAT(reader.bodies(), SizeIs(7));
}

// A queue of five messages, and its reader, whose listener hangs from some time on.
struct ReaderThatHangs {
  ReaderThatHangs(Context& ctx, sim::Simulation& sim) : cluster(sim) {
    broker.AddTopic("orders", 1);
    AppendNumbers(broker, 0, 5);
    EXPECT_TRUE(cluster.Start(ctx));
    reader.emplace(ctx, cluster, Options(), "*",
                   [this](Context& own, const MessageExt&, ConsumeContext&) {
                     if (hangs) static_cast<void>(own.SleepFor(hours(1)));
                     return ConsumeResult::kSuccess;
                   });
  }
  FakeCluster cluster;
  FakeBroker& broker = cluster.AddBroker("broker-a");
  bool hangs = false;
  std::optional<Reader> reader;
};

// CLIENT-58: until it is saved the broker has an offset that is further.
SIM_TEST(PushConsumer, AResetIsSavedHoweverLongThatTakes) {
  ReaderThatHangs town(ctx, sim);
  FakeBroker& broker = town.broker;
  Sleep(ctx, minutes(2));
  ASSERT_EQ(broker.Committed("billing", "orders", 0), 5);
  broker.SetJudge(Only({RequestCode::kUpdateConsumerOffset}, {.ignore = true}));
  town.hangs = true;
  (*town.reader)->Seek(broker.Queue("orders", 0), QueueOffset{1});
  Sleep(ctx, minutes(2));
  broker.SetJudge(nullptr);
  Sleep(ctx, seconds(10));

  EXPECT_EQ(broker.Committed("billing", "orders", 0), 1);
}

// CLIENT-58, CLIENT-60: a commit that waits for the broker's word must not undo it.
SIM_TEST_SEEDS(PushConsumer, AResetCountsAlsoWhileTheBrokerIsAsked, /*seeds=*/40) {
  ReaderThatHangs town(ctx, sim);
  FakeBroker& broker = town.broker;
  Sleep(ctx, seconds(20));
  town.cluster.Kill(broker);
  broker.SetJudge(Only({RequestCode::kQueryConsumerOffset}, {.delay = seconds(2)}));
  ASSERT_TRUE(town.cluster.Start(ctx));
  Sleep(ctx, milliseconds(sim.runtime().random().Draw("test: pause", 1, 12'000)));
  town.hangs = true;
  (*town.reader)->Seek(broker.Queue("orders", 0), QueueOffset{1});
  Sleep(ctx, seconds(2));
  town.reader->Close();

  EXPECT_EQ(broker.Committed("billing", "orders", 0), 1);
}

// CLIENT-58.
SIM_TEST(PushConsumer, OfTwoResetsTheLastOneCounts) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  AppendNumbers(broker, 0, 5);
  ASSERT_TRUE(cluster.Start(ctx));
  Reader reader(ctx, cluster);
  Sleep(ctx, seconds(10));

  reader->Seek(broker.Queue("orders", 0), QueueOffset{4});
  reader->Seek(broker.Queue("orders", 0), QueueOffset{2});
  Sleep(ctx, seconds(10));

  EXPECT_THAT(reader.bodies(), SizeIs(8));
  EXPECT_EQ(broker.Committed("billing", "orders", 0), 5);
}

// Two queues are reset a second time while requests with this code of the first time are under way.
void ResetTwice(Context& ctx, sim::Simulation& sim, RequestCode slow) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 2);
  for (const int32_t id : {0, 1}) AppendNumbers(broker, id, 5);
  ASSERT_TRUE(cluster.Start(ctx));
  Reader reader(ctx, cluster);
  Sleep(ctx, seconds(10));
  broker.SetJudge([slow](const wire::RemotingCommand& request) -> Verdict {
    return {.delay = request.request_code() == slow ? seconds(1) : seconds(0)};
  });

  for (const int32_t id : {0, 1}) reader->Seek(broker.Queue("orders", id), QueueOffset{4});
  Sleep(ctx, milliseconds(500));
  for (const int32_t id : {0, 1}) reader->Seek(broker.Queue("orders", id), QueueOffset{1});
  Sleep(ctx, seconds(20));

  EXPECT_THAT(reader.bodies(), SizeIs(10 + 8));
}

// CLIENT-58.
SIM_TEST(PushConsumer, TheLastResetCountsWhileTheFirstIsSaved) {
  ResetTwice(ctx, sim, RequestCode::kUpdateConsumerOffset);
}
SIM_TEST(PushConsumer, TheLastResetCountsWhileTheFirstIsLoaded) {
  ResetTwice(ctx, sim, RequestCode::kQueryConsumerOffset);
}

SIM_TEST(PushConsumer, TellsBrokersHowItIs) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  AppendNumbers(broker, 0, 5);
  ASSERT_TRUE(cluster.Start(ctx));
  Reader reader(ctx, cluster);
  Sleep(ctx, seconds(10));

  const auto info =
      broker.Ask(ctx, reader.id(),
                 wire::MakeRequest(RequestCode::kGetConsumerRunningInfo,
                                   wire::GetConsumerRunningInfoRequestHeader{
                                       .consumer_group = "billing", .client_id = reader.id()}));
  ASSERT_TRUE(info.has_value());
  const auto running = wire::FromJson<wire::ConsumerRunningInfo>(info->body);
  ASSERT_TRUE(running.has_value());
  const wire::ProcessQueueInfo& queue = running->mq_table.at(broker.Queue("orders", 0));
  EXPECT_EQ(queue.commit_offset, 5);
  // mqadmin warns of queues that have not been consumed for a minute.
  const int64_t now = sim.runtime().clock().WallNow().ms;
  EXPECT_THAT(queue.last_consume_timestamp, AllOf(Ge(now - 11'000), Le(now)));

  const auto status = broker.Ask(ctx, reader.id(),
                                 wire::MakeRequest(RequestCode::kGetConsumerStatusFromClient,
                                                   wire::GetConsumerStatusRequestHeader{
                                                       .topic = "orders", .group = "billing"}));
  ASSERT_TRUE(status.has_value());
  const auto offsets = wire::FromJson<wire::GetConsumerStatusBody>(status->body);
  ASSERT_TRUE(offsets.has_value());
  EXPECT_EQ(offsets->message_queue_table,
            (std::map<MessageQueue, int64_t>{{broker.Queue("orders", 0), 5}}));

  const auto unknown = broker.Ask(ctx, reader.id(), wire::MakeRequest(RequestCode::kSendMessage));
  ASSERT_TRUE(unknown.has_value());
  EXPECT_EQ(unknown->response_code(), ResponseCode::kRequestCodeNotSupported);
}

// What `mqadmin consumerStatus` prints of a consumer that hangs.
SIM_TEST(PushConsumer, TellsBrokersWhatItHasCached) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  AppendNumbers(broker, 0, 5);
  ASSERT_TRUE(cluster.Start(ctx));
  PushConsumerOptions options = Options();
  options.concurrency = 7;
  Reader reader(ctx, cluster, options, "paid",
                [](Context& own, const MessageExt&, ConsumeContext&) {
                  static_cast<void>(own.SleepFor(minutes(5)));
                  return ConsumeResult::kSuccess;
                });
  broker.Append("orders", 0, "x", "paid");
  broker.Append("orders", 0, "y", "paid");
  Sleep(ctx, seconds(10));
  const auto info =
      broker.Ask(ctx, reader.id(),
                 wire::MakeRequest(RequestCode::kGetConsumerRunningInfo,
                                   wire::GetConsumerRunningInfoRequestHeader{
                                       .consumer_group = "billing", .client_id = reader.id()}));
  const auto running = wire::FromJson<wire::ConsumerRunningInfo>(info.value().body);
  const wire::ProcessQueueInfo& queue = running->mq_table.at(broker.Queue("orders", 0));
  EXPECT_EQ(queue.cached_msg_count, 2);
  EXPECT_EQ(queue.commit_offset, 5);
  EXPECT_EQ(queue.cached_msg_max_offset, 7);
  EXPECT_GE(queue.last_pull_timestamp, sim.runtime().clock().WallNow().ms - 11'000);
  EXPECT_FALSE(queue.locked);
  EXPECT_EQ(running->properties.at("PROP_CONSUMEORDERLY"), "false");
  EXPECT_EQ(running->properties.at("PROP_THREADPOOL_CORE_SIZE"), "7");
  EXPECT_TRUE(running->properties.contains("PROP_CLIENT_VERSION"));
  EXPECT_EQ(running->properties.at("PROP_NAMESERVER_ADDR"), cluster.name_server().address());
  ASSERT_THAT(running->subscription_set, SizeIs(2));
  EXPECT_EQ(running->subscription_set[1].sub_string, "paid");
}

SIM_TEST(PushConsumer, ConsumesAMessageDirectlyWhenItIsAsked) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  broker.Append("orders", 0, "x");
  ASSERT_TRUE(cluster.Start(ctx));
  Reader reader(ctx, cluster);
  Sleep(ctx, seconds(10));

  wire::RemotingCommand request = wire::MakeRequest(
      RequestCode::kConsumeMessageDirectly,
      wire::ConsumeMessageDirectlyResultRequestHeader{.consumer_group = "billing"});
  request.body = broker.Record("orders", 0, 0);
  const auto answer = broker.Ask(ctx, reader.id(), request);

  ASSERT_TRUE(answer.has_value());
  const auto result = wire::FromJson<wire::ConsumeMessageDirectlyResult>(answer->body);
  ASSERT_TRUE(result.has_value());
  EXPECT_EQ(result->consume_result, wire::CMResult::kSuccess);
  EXPECT_THAT(reader.bodies(), ElementsAre("x", "x"));
}

// Seed 459314403119. The listener's first call keeps Close waiting.
SIM_TEST(PushConsumer, RefusesADirectMessageWhileItClosesInsteadOfFailingIt) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  broker.Append("orders", 0, "x");
  ASSERT_TRUE(cluster.Start(ctx));
  Reader reader(ctx, cluster, Options(), "*", [](Context& own, const MessageExt&, ConsumeContext&) {
    static_cast<void>(own.SleepFor(seconds(12)));
    return ConsumeResult::kSuccess;
  });
  Sleep(ctx, seconds(10));
  runtime::TaskGroup closing(ctx);
  closing.Spawn("close", [&](Context& own) { reader->Close(own); });
  Sleep(ctx, milliseconds(100));

  wire::RemotingCommand request = wire::MakeRequest(
      RequestCode::kConsumeMessageDirectly,
      wire::ConsumeMessageDirectlyResultRequestHeader{.consumer_group = "billing"});
  request.body = broker.Record("orders", 0, 0);
  const wire::RemotingCommand response = broker.Ask(ctx, reader.id(), request).value();
  closing.Wait();

  EXPECT_EQ(response.response_code(), wire::ResponseCode::kSystemError);
  EXPECT_EQ(response.remark, "the consumer is closing");
}

// CLIENT-34.
SIM_TEST(PushConsumer, ConsumesAMessageOfTheRetryTopicDirectlyUnderItsOwnTopic) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  broker.Append("orders", 0, "x");
  ASSERT_TRUE(cluster.Start(ctx));
  Reader reader(
      ctx, cluster, Options(), "*", [](Context&, const MessageExt& message, ConsumeContext&) {
        return message.reconsume_times == 0 ? ConsumeResult::kRetry : ConsumeResult::kSuccess;
      });
  Sleep(ctx, seconds(10));

  wire::RemotingCommand request = wire::MakeRequest(
      RequestCode::kConsumeMessageDirectly,
      wire::ConsumeMessageDirectlyResultRequestHeader{.consumer_group = "billing"});
  request.body = broker.Record("%RETRY%billing", 0, 0);
  ASSERT_TRUE(broker.Ask(ctx, reader.id(), request).has_value());

  ASSERT_THAT(reader.messages(), SizeIs(3));
  EXPECT_EQ(reader.messages().back()->topic, "orders");
}

// --- at any time ---

// CLIENT-9. Two members, one of which closes when it likes: no listener call afterwards (see
// Reader), and together they read everything.
SIM_TEST_SEEDS(PushConsumer, CanBeClosedAtAnyTime, /*seeds=*/40) {
  FakeCluster cluster(sim);
  FakeBroker& a = cluster.AddBroker("broker-a");
  FakeBroker& b = cluster.AddBroker("broker-b");
  a.AddTopic("orders", 2);
  b.AddTopic("orders", 2);
  ASSERT_TRUE(cluster.Start(ctx));
  runtime::Random& random = sim.runtime().random();
  PushConsumerOptions options = Options();
  options.close_grace = milliseconds(500);
  const auto slow = [&](Context& own, const MessageExt& message, ConsumeContext&) {
    const auto time = milliseconds(random.Draw("test: consume", 1, 1500));
    if (!own.SleepFor(time).has_value()) return ConsumeResult::kRetry;
    const bool fails = message.reconsume_times == 0 && random.Draw("test: fail", 1, 5) == 4;
    return fails ? ConsumeResult::kRetry : ConsumeResult::kSuccess;
  };
  Reader stays(ctx, cluster, options, "*", slow);
  auto leaves = std::make_unique<Reader>(ctx, cluster, options, "*", slow);
  std::vector<std::string> all;
  const auto append = [&](int round) {
    for (int i = 0; i < 20; ++i) {
      all.push_back(fmt::format("{}-{}", round, i));
      (i % 2 == 0 ? a : b).Append("orders", (i / 2) % 2, all.back());
    }
  };
  append(1);
  Sleep(ctx, milliseconds(random.Draw("test: close", 1, 12'000)));
  append(2);
  Sleep(ctx, milliseconds(random.Draw("test: close", 2, 2'000)));

  leaves->Close();
  append(3);
  Sleep(ctx, minutes(3));

  std::vector<std::string> read = stays.bodies();
  read.insert(read.end(), leaves->bodies().begin(), leaves->bodies().end());
  EXPECT_THAT(read, IsSupersetOf(all));
  // CLIENT-45.
  EXPECT_FALSE(a.went_back() || b.went_back());
  for (int32_t queue = 0; queue < 2; ++queue) {
    EXPECT_EQ(a.Committed("billing", "orders", queue), a.Bodies("orders", queue).size());
    EXPECT_EQ(b.Committed("billing", "orders", queue), b.Bodies("orders", queue).size());
  }
}

// The consumer's own process dies: the next one goes on where it had committed.
SIM_TEST_SEEDS(PushConsumer, ACrashLosesNoMessage, /*seeds=*/20) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 2);
  ASSERT_TRUE(cluster.Start(ctx));
  std::vector<std::string> finished;
  sim::Process& process = StartReader(sim, cluster, [&](Context& c, const MessagePtr& message) {
    if (!c.SleepFor(milliseconds(700)).has_value()) return ConsumeResult::kRetry;
    finished.emplace_back(message->body.text());
    return ConsumeResult::kSuccess;
  });
  AppendNumbers(broker, 0, 50);
  AppendNumbers(broker, 1, 50);
  Sleep(ctx, milliseconds(sim.runtime().random().Draw("test: kill", 1, 9'000)));
  sim.Kill(process);
  const std::vector<std::string> before = finished;
  Sleep(ctx, seconds(2));
  EXPECT_EQ(finished, before);

  Reader reader(ctx, cluster);
  Sleep(ctx, minutes(3));

  std::vector<std::string> expected = Numbers(50);
  const std::vector<std::string> twice = Numbers(50);
  expected.insert(expected.end(), twice.begin(), twice.end());
  std::vector<std::string> read = before;
  read.insert(read.end(), reader.bodies().begin(), reader.bodies().end());
  EXPECT_THAT(read, IsSupersetOf(expected));
}

// However new it is: they have been sent back by others.
SIM_TEST(PushConsumer, ANewMemberTakesWhatWaitsInTheRetryTopic) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  ASSERT_TRUE(cluster.Start(ctx));
  broker.Append("%RETRY%billing", 0, "failed before");
  PushConsumerOptions options = Options();
  options.from = wire::ConsumeFromWhere::kLastOffset;
  Reader reader(ctx, cluster, options);
  Sleep(ctx, seconds(30));
  EXPECT_THAT(reader.bodies(), ElementsAre("failed before"));
}

SIM_TEST(PushConsumer, GoesBackToTheMasterWhenASlaveFails) {
  FakeCluster cluster(sim);
  FakeBroker& master = cluster.AddBroker("broker-a");
  FakeBroker& slave = cluster.AddBroker("broker-a", /*id=*/1);
  master.AddTopic("orders", 1);
  slave.AddTopic("orders", 1);
  slave.SetJudge(Only({RequestCode::kPullMessage}, {.refuse = ResponseCode::kSystemError}));
  master.set_suggested_id(1);
  AppendNumbers(master, 0, 1);
  ASSERT_TRUE(cluster.Start(ctx));
  Reader reader(ctx, cluster);
  Sleep(ctx, seconds(5));
  EXPECT_GE(slave.received(RequestCode::kPullMessage), 1);
  master.set_suggested_id(0);
  master.Append("orders", 0, "new");
  Sleep(ctx, seconds(30));
  EXPECT_THAT(reader.bodies(), ElementsAre("0", "new"));
}

SIM_TEST(PushConsumer, TriesOnceAloneIfItIsToldTo) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  ASSERT_TRUE(cluster.Start(ctx));
  broker.Append("orders", 0, "poison");
  PushConsumerOptions options = Options();
  options.max_reconsume = 0;
  const auto answer = [](Context&, const MessageExt&, ConsumeContext&) {
    return ConsumeResult::kRetry;
  };
  Reader reader(ctx, cluster, options, "*", answer);
  Sleep(ctx, minutes(1));
  EXPECT_THAT(reader.bodies(), ElementsAre("poison"));
  EXPECT_THAT(broker.Bodies("%DLQ%billing", 0), ElementsAre("poison"));
}

SIM_TEST(PushConsumer, WhatItGivesUpIsADeadLetterAlsoIfItsBrokerNeverTakesItBack) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  ASSERT_TRUE(cluster.Start(ctx));
  broker.Append("orders", 0, "poison");
  broker.SetJudge(
      Only({RequestCode::kConsumerSendMsgBack}, {.refuse = ResponseCode::kSystemError}));
  const auto answer = [](Context&, const MessageExt&, ConsumeContext& consume) {
    consume.delay_level = -1;
    return ConsumeResult::kRetry;
  };
  Reader reader(ctx, cluster, Options(), "*", answer);
  Sleep(ctx, minutes(1));
  EXPECT_THAT(reader.bodies(), ElementsAre("poison"));
  EXPECT_THAT(broker.Bodies("%DLQ%billing", 0), ElementsAre("poison"));
}

TEST(Backlog, KeepsNothingOfLostQueues) {
  struct Item {
    ProcessQueuePtr queue;
    std::shared_ptr<int> message;
  };
  Backlog<Item> backlog;
  const auto pulled = std::make_shared<int>();
  const auto kept = std::make_shared<ProcessQueue>(MessageQueue{"T", "b", 0}, QueueOffset{0});
  for (int i = 0; i < 1'000; ++i) {
    const auto lost = std::make_shared<ProcessQueue>(MessageQueue{"T", "b", 1}, QueueOffset{0});
    for (int j = 0; j < 10; ++j) backlog.Push({.queue = lost, .message = pulled});
    lost->Drop();
  }
  EXPECT_LT(pulled.use_count(), 1'000);
  backlog.Push({.queue = kept, .message = nullptr});
  EXPECT_EQ(backlog.Pop()->queue, kept);
  EXPECT_FALSE(backlog.Pop().has_value());
}

// A member that is killed now must not begin at the end of its other queues.
SIM_TEST(LocalOffsets, KeepsTheOffsetsOfResetQueuesUntilTheNewOnesAreThere) {
  const MessageQueue one{"orders", "broker-a", 0};
  const MessageQueue two{"orders", "broker-a", 1};
  auto offsets = LocalOffsets::Open(ctx, sim.runtime(), "/one").value();
  offsets->Save(ctx, {{one, QueueOffset{5}}, {two, QueueOffset{5}}});
  offsets->AllowBack(one);
  offsets->AllowBack(two);
  offsets->Save(ctx, {{one, QueueOffset{1}}});

  auto again = LocalOffsets::Open(ctx, sim.runtime(), "/one").value();
  EXPECT_EQ(again->Load(ctx, one).value(), QueueOffset{1});
  EXPECT_EQ(again->Load(ctx, two).value(), QueueOffset{5});
}

// CLIENT-48: else it would read on from there, and after a crash begin at the end.
SIM_TEST(LocalOffsets, KnowsNoBeginThatCouldNotBeWritten) {
  const MessageQueue queue{"orders", "broker-a", 0};
  auto offsets = LocalOffsets::Open(ctx, sim.runtime(), "/one").value();
  sim.disk().SetReadOnly(true);
  offsets->Save(ctx, {{queue, QueueOffset{7}}});
  EXPECT_FALSE(offsets->Saved(queue, QueueOffset{7}));
  EXPECT_EQ(offsets->Load(ctx, queue).value(), std::nullopt);
}

SIM_TEST(LocalOffsets, WritesAgainWhatCouldNotBeWritten) {
  const MessageQueue queue{"orders", "broker-a", 0};
  auto offsets = LocalOffsets::Open(ctx, sim.runtime(), "/one").value();
  sim.disk().SetReadOnly(true);
  offsets->Save(ctx, {{queue, QueueOffset{7}}});
  sim.disk().SetReadOnly(false);
  offsets->Save(ctx, {{queue, QueueOffset{7}}});
  auto again = LocalOffsets::Open(ctx, sim.runtime(), "/one").value();
  EXPECT_EQ(again->Load(ctx, queue).value(), QueueOffset{7});
}

}  // namespace
}  // namespace rmq::client::push_consumer_test
