#include "client/consumer/pull_consumer.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "client/fake_cluster_for_test.h"
#include "client/producer/producer.h"
#include "sim/sim_test.h"
#include "wire/client_headers.h"
#include "wire/json_bean.h"

namespace rmq::client::pull_consumer_test {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using testing::SizeIs;

class Puller {
 public:
  Puller(Context& ctx, FakeCluster& cluster) : ctx_(ctx) {
    client_ = ClientInstance::Create(cluster.sim().runtime(),
                                     {.name_servers = cluster.name_server_list()})
                  .value();
    consumer_ = PullConsumer::Create(*client_, {.group = "billing"}).value();
  }
  ~Puller() {
    consumer_->Close(ctx_);
    client_->Close(ctx_);
  }
  PullConsumer* operator->() { return consumer_.get(); }
  ClientInstance& client() { return *client_; }

 private:
  Context& ctx_;
  std::unique_ptr<ClientInstance> client_;
  std::unique_ptr<PullConsumer> consumer_;
};

std::vector<std::string> Bodies(const PullResult& result) {
  std::vector<std::string> bodies;
  for (const MessagePtr& message : result.messages) bodies.emplace_back(message->body.text());
  return bodies;
}

SIM_TEST(PullConsumer, PullsFromWhereItIsTold) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 2);
  for (const char* body : {"a", "b", "c", "d"}) broker.Append("orders", 1, body);
  ASSERT_TRUE(cluster.Start(ctx));
  Puller puller(ctx, cluster);

  const auto queues = puller->FetchQueues(ctx, "orders");
  ASSERT_TRUE(queues.has_value());
  ASSERT_THAT(*queues, SizeIs(2));
  const auto pulled = puller->Pull(ctx, (*queues)[1], QueueOffset{1}, {.max_count = 2});

  ASSERT_TRUE(pulled.has_value()) << pulled.error().ToString();
  EXPECT_EQ(pulled->status, PullStatus::kFound);
  EXPECT_THAT(Bodies(*pulled), ElementsAre("b", "c"));
  EXPECT_EQ(pulled->next_begin_offset, QueueOffset{3});
  EXPECT_EQ(pulled->max_offset, QueueOffset{4});
  EXPECT_EQ(pulled->messages[0]->queue_offset, QueueOffset{1});
}

// CLIENT-6: a route in use stays, though nobody asks for it by its topic.
SIM_TEST(PullConsumer, PullsOnForeverWithoutANameServer) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  broker.Append("orders", 0, "a");
  ASSERT_TRUE(cluster.Start(ctx));
  Puller puller(ctx, cluster);
  ASSERT_TRUE(puller->FetchQueues(ctx, "orders").has_value());
  for (int minute = 0; minute < 15; ++minute) {
    if (minute == 5) cluster.KillNameServer(0);
    const auto pulled = puller->Pull(ctx, broker.Queue("orders", 0), QueueOffset{0}, {});
    EXPECT_TRUE(pulled.has_value()) << minute;
    ctx.SleepFor(minutes(1)).value();
  }
}

// CLIENT-36.
SIM_TEST(PullConsumer, EachMessageKnowsTheBoundsOfItsQueue) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  for (const char* body : {"a", "b", "c", "d"}) broker.Append("orders", 0, body);
  broker.DeleteBefore("orders", 0, 1);
  ASSERT_TRUE(cluster.Start(ctx));
  Puller puller(ctx, cluster);

  const auto pulled =
      puller->Pull(ctx, broker.Queue("orders", 0), QueueOffset{2}, {.max_bytes = 77});

  ASSERT_TRUE(pulled.has_value()) << pulled.error().ToString();
  EXPECT_EQ(pulled->messages.at(0)->min_offset, QueueOffset{1});
  EXPECT_EQ(pulled->messages.at(0)->max_offset, QueueOffset{4});
  EXPECT_EQ(broker.pulls().at(0).max_msg_bytes, 77);
}

// CLIENT-33.
SIM_TEST(PullConsumer, GoesToTheBrokerThatIsSuggestedUntilThatFails) {
  FakeCluster cluster(sim);
  FakeBroker& master = cluster.AddBroker("broker-a");
  FakeBroker& slave = cluster.AddBroker("broker-a", /*id=*/1);
  for (FakeBroker* broker : {&master, &slave}) {
    broker->AddTopic("orders", 1);
    broker->Append("orders", 0, "x");
    broker->set_suggested_id(1);
  }
  ASSERT_TRUE(cluster.Start(ctx));
  Puller puller(ctx, cluster);
  ASSERT_TRUE(puller->FetchQueues(ctx, "orders").has_value());
  const auto pull = [&] {
    return puller->Pull(ctx, master.Queue("orders", 0), QueueOffset{0}).has_value();
  };
  EXPECT_TRUE(pull() && pull() && pull());
  EXPECT_EQ(master.pulls().size(), 1U);
  EXPECT_EQ(slave.pulls().size(), 2U);
  slave.SetJudge([](const wire::RemotingCommand&) -> Verdict {
    return {.refuse = wire::ResponseCode::kSystemError};
  });
  EXPECT_FALSE(pull());
  EXPECT_TRUE(pull());
  EXPECT_EQ(master.pulls().size(), 2U);
}

SIM_TEST(PullConsumer, FindsAnOffsetByTime) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 2);
  ASSERT_TRUE(cluster.Start(ctx));
  Puller puller(ctx, cluster);
  broker.Append("orders", 1, "before");
  ASSERT_TRUE(ctx.SleepFor(seconds(10)).has_value());
  const WallTime time = sim.runtime().clock().WallNow();
  broker.Append("orders", 1, "after");

  EXPECT_EQ(puller->OffsetByTime(ctx, broker.Queue("orders", 1), time).value(), QueueOffset{1});
}

// Brokers know one member of a group by each client id.
SIM_TEST(PullConsumer, IsTheOnlyOneOfItsGroupInItsClient) {
  FakeCluster cluster(sim);
  cluster.AddBroker("broker-a");
  ASSERT_TRUE(cluster.Start(ctx));
  Puller puller(ctx, cluster);
  const auto second = PullConsumer::Create(puller.client(), {.group = "billing"});
  EXPECT_EQ(second.error().code(), ErrorCode::kAlreadyExists);
}

SIM_TEST(PullConsumer, WaitsForMessagesIfItIsTold) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  ASSERT_TRUE(cluster.Start(ctx));
  Puller puller(ctx, cluster);
  const MessageQueue queue = broker.Queue("orders", 0);

  const auto at_once = puller->Pull(ctx, queue, QueueOffset{0});
  ASSERT_TRUE(at_once.has_value());
  EXPECT_EQ(at_once->status, PullStatus::kNoNewMessage);

  runtime::Gate gate;
  sim.runtime().executor().Spawn(gate, "append", [&](Context& own) {
    ASSERT_TRUE(own.SleepFor(seconds(3)).has_value());
    broker.Append("orders", 0, "x");
  });
  const Tick started = ctx.Now();
  const auto waited = puller->Pull(ctx, queue, QueueOffset{0}, {.suspend = seconds(10)});
  ASSERT_TRUE(waited.has_value());
  EXPECT_THAT(Bodies(*waited), ElementsAre("x"));
  EXPECT_LT(ctx.Now() - started, seconds(4));
  gate.Close(ctx);
}

SIM_TEST(PullConsumer, WaitsAsLongAsItIsToldOnAQuietQueue) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  ASSERT_TRUE(cluster.Start(ctx));
  Puller puller(ctx, cluster);
  const auto pulled =
      puller->Pull(ctx, broker.Queue("orders", 0), QueueOffset{0}, {.suspend = minutes(1)});
  ASSERT_TRUE(pulled.has_value()) << pulled.error().ToString();
  EXPECT_EQ(pulled->status, PullStatus::kNoNewMessage);
}

// CLIENT-33.
SIM_TEST(PullConsumer, TellsAnIllegalOffsetFromAnEmptyQueue) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  for (const char* body : {"a", "b", "c"}) broker.Append("orders", 0, body);
  broker.DeleteBefore("orders", 0, 1);
  ASSERT_TRUE(cluster.Start(ctx));
  Puller puller(ctx, cluster);

  const auto before = puller->Pull(ctx, broker.Queue("orders", 0), QueueOffset{0});
  const auto behind = puller->Pull(ctx, broker.Queue("orders", 0), QueueOffset{9});

  EXPECT_EQ(before->status, PullStatus::kOffsetIllegal);
  EXPECT_EQ(before->next_begin_offset, QueueOffset{1});
  EXPECT_EQ(behind->status, PullStatus::kOffsetIllegal);
  EXPECT_EQ(behind->next_begin_offset, QueueOffset{3});
}

SIM_TEST(PullConsumer, KeepsOffsetsOnTheBroker) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  for (const char* body : {"a", "b"}) broker.Append("orders", 0, body);
  ASSERT_TRUE(cluster.Start(ctx));
  Puller puller(ctx, cluster);
  const MessageQueue queue = broker.Queue("orders", 0);

  EXPECT_EQ(puller->MinOffset(ctx, queue).value(), QueueOffset{0});
  EXPECT_EQ(puller->MaxOffset(ctx, queue).value(), QueueOffset{2});
  EXPECT_EQ(puller->CommittedOffset(ctx, queue).value(), std::nullopt);
  ASSERT_TRUE(puller->Commit(ctx, queue, QueueOffset{1}).has_value());
  EXPECT_EQ(puller->CommittedOffset(ctx, queue).value(), QueueOffset{1});
}

// CLIENT-35.
SIM_TEST(PullConsumer, DecompressesBodiesAndHandsOverWhatItCannot) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  ASSERT_TRUE(cluster.Start(ctx));
  Puller puller(ctx, cluster);
  auto producer = Producer::Create(puller.client(), {.group = "senders"}).value();
  const std::string large(10'000, 'x');
  ASSERT_TRUE(producer->Send(ctx, {.topic = "orders", .body = Bytes::Copy(large)}).has_value());
  producer->Close(ctx);
  // Claims to be compressed, and is not.
  broker.Append("orders", 0, "damaged", {}, wire::WithCompression(0, wire::CompressionType::kLz4));

  const auto pulled = puller->Pull(ctx, broker.Queue("orders", 0), QueueOffset{0});

  ASSERT_TRUE(pulled.has_value()) << pulled.error().ToString();
  EXPECT_THAT(Bodies(*pulled), ElementsAre(large, "damaged"));
  EXPECT_EQ(pulled->messages[0]->sys_flag & wire::kCompressedFlag, 0);
  EXPECT_EQ(pulled->messages[1]->sys_flag & wire::kCompressedFlag, wire::kCompressedFlag);
}

// CLIENT-35: text of 17 MiB is a few kilobytes on its way.
SIM_TEST(PullConsumer, DecompressesWhatNoFrameWouldHold) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  ASSERT_TRUE(cluster.Start(ctx));
  Puller puller(ctx, cluster);
  auto producer =
      Producer::Create(puller.client(), {.group = "senders", .max_message_size = 32 << 20}).value();
  const std::string large(17 << 20, 'x');
  ASSERT_TRUE(producer->Send(ctx, {.topic = "orders", .body = Bytes::Copy(large)}).has_value());
  producer->Close(ctx);
  const auto pulled = puller->Pull(ctx, broker.Queue("orders", 0), QueueOffset{0});
  ASSERT_TRUE(pulled.has_value()) << pulled.error().ToString();
  EXPECT_TRUE(Bodies(*pulled).at(0) == large);
}

// CLIENT-24, CLIENT-35.
SIM_TEST(PullConsumer, ReadsWhateverProducersCompressWith) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  ASSERT_TRUE(cluster.Start(ctx));
  Puller puller(ctx, cluster);
  const std::string large(10'000, 'x');
  for (const auto compression : {wire::CompressionType::kLz4, wire::CompressionType::kZstd}) {
    auto producer =
        Producer::Create(puller.client(), {.group = "senders", .compression = compression}).value();
    EXPECT_TRUE(producer->Send(ctx, {.topic = "orders", .body = Bytes::Copy(large)}).has_value());
    producer->Close(ctx);
  }
  const auto pulled = puller->Pull(ctx, broker.Queue("orders", 0), QueueOffset{0});
  ASSERT_TRUE(pulled.has_value()) << pulled.error().ToString();
  EXPECT_THAT(Bodies(*pulled), ElementsAre(large, large));
}

// CLIENT-8: Apache's `mqadmin consumerStatus` ends with an exception without these.
SIM_TEST(PullConsumer, TellsBrokersHowItIs) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  ASSERT_TRUE(cluster.Start(ctx));
  Puller puller(ctx, cluster);
  ASSERT_TRUE(puller->FetchQueues(ctx, "orders").has_value());
  ASSERT_TRUE(ctx.SleepFor(seconds(5)).has_value());

  const std::string& id = puller.client().client_id();
  const auto info = broker.Ask(
      ctx, id,
      wire::MakeRequest(
          wire::RequestCode::kGetConsumerRunningInfo,
          wire::GetConsumerRunningInfoRequestHeader{.consumer_group = "billing", .client_id = id}));
  ASSERT_TRUE(info.has_value());
  const auto running = wire::FromJson<wire::ConsumerRunningInfo>(info->body);
  ASSERT_TRUE(running.has_value());
  EXPECT_EQ(running->properties.at("PROP_CONSUME_TYPE"), "CONSUME_ACTIVELY");
  EXPECT_TRUE(running->properties.contains("PROP_CONSUMER_START_TIMESTAMP"));
}

SIM_TEST(PullConsumer, CloseEndsAPull) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  ASSERT_TRUE(cluster.Start(ctx));
  Puller puller(ctx, cluster);
  std::optional<ErrorCode> end;
  runtime::Gate gate;
  sim.runtime().executor().Spawn(gate, "pull", [&](Context& own) {
    end = puller->Pull(own, broker.Queue("orders", 0), QueueOffset{0}, {.suspend = minutes(1)})
              .error()
              .code();
  });
  ASSERT_TRUE(ctx.SleepFor(seconds(3)).has_value());
  EXPECT_THAT(broker.Members("billing"), SizeIs(1));

  puller->Close(ctx);

  EXPECT_EQ(end, ErrorCode::kCancelled);
  EXPECT_THAT(broker.Members("billing"), IsEmpty());
  EXPECT_EQ(puller->MinOffset(ctx, broker.Queue("orders", 0)).error().code(), ErrorCode::kClosed);
  gate.Close(ctx);
}

}  // namespace
}  // namespace rmq::client::pull_consumer_test
