#include "client/producer/producer.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "client/consumer/pull_consumer.h"
#include "client/fake_cluster_for_test.h"
#include "sim/sim_test.h"
#include "wire/compression.h"
#include "wire/message_id.h"

namespace rmq::client::producer_test {
namespace {

using testing::AllOf;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::SizeIs;
using testing::UnorderedElementsAre;
using wire::RequestCode;
using wire::ResponseCode;

Message MessageOf(std::string_view topic, std::string_view body) {
  Message message;
  message.topic = topic;
  message.body = Bytes::Copy(body);
  return message;
}

Verdict RefuseSends(const wire::RemotingCommand& request, ResponseCode code) {
  if (request.request_code() != RequestCode::kSendMessageV2) return {};
  return {.refuse = code};
}

Judge RefusesSends(ResponseCode code) {
  return [code](const wire::RemotingCommand& request) { return RefuseSends(request, code); };
}

Judge IgnoresSends() {
  return [](const wire::RemotingCommand& request) -> Verdict {
    return {.ignore = request.request_code() == RequestCode::kSendMessageV2};
  };
}

// Both have the topic.
struct TwoBrokers {
  TwoBrokers(sim::Simulation& sim, const char* topic, int queues) : cluster(sim) {
    a.AddTopic(topic, queues);
    b.AddTopic(topic, queues);
  }
  FakeCluster cluster;
  FakeBroker& a = cluster.AddBroker("broker-a");
  FakeBroker& b = cluster.AddBroker("broker-b");
};

// A producer and its client, closed together.
class Sender {
 public:
  Sender(Context& ctx, FakeCluster& cluster, ProducerOptions options = {.group = "senders"})
      : ctx_(ctx) {
    client_ = ClientInstance::Create(cluster.sim().runtime(),
                                     {.name_servers = cluster.name_server_list()})
                  .value();
    producer_ = Producer::Create(*client_, std::move(options)).value();
  }
  ~Sender() {
    if (client_->runtime().executor().dead()) return;
    producer_->Close(ctx_);
    client_->Close(ctx_);
  }
  Producer* operator->() { return producer_.get(); }
  Producer& operator*() { return *producer_; }
  ClientInstance& client() { return *client_; }

 private:
  Context& ctx_;
  std::unique_ptr<ClientInstance> client_;
  std::unique_ptr<Producer> producer_;
};

SIM_TEST(Producer, StoresAMessageAndSaysWhere) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  ASSERT_TRUE(cluster.Start(ctx));
  Sender sender(ctx, cluster);

  ASSERT_TRUE(sender->Send(ctx, MessageOf("orders", "first")).has_value());
  const auto second = sender->Send(ctx, MessageOf("orders", "second"));

  ASSERT_TRUE(second.has_value()) << second.error().ToString();
  EXPECT_EQ(second->status, SendStatus::kSendOk);
  EXPECT_EQ(second->queue, broker.Queue("orders", 0));
  EXPECT_EQ(second->queue_offset, QueueOffset{1});
  EXPECT_EQ(second->msg_id.size(), 32u);
  EXPECT_TRUE(wire::OffsetMessageId::Parse(second->offset_msg_id).has_value());
  EXPECT_THAT(broker.Bodies("orders", 0), ElementsAre("first", "second"));
}

SIM_TEST(Producer, GivesEachQueueItsTurn) {
  TwoBrokers both(sim, "orders", 2);
  auto& [cluster, a, b] = both;
  ASSERT_TRUE(cluster.Start(ctx));
  Sender sender(ctx, cluster);

  for (int i = 0; i < 8; ++i) {
    ASSERT_TRUE(sender->Send(ctx, MessageOf("orders", "x")).has_value());
  }

  EXPECT_THAT(a.Bodies("orders", 0), SizeIs(2));
  EXPECT_THAT(a.Bodies("orders", 1), SizeIs(2));
  EXPECT_THAT(b.Bodies("orders", 0), SizeIs(2));
  EXPECT_THAT(b.Bodies("orders", 1), SizeIs(2));
}

// CLIENT-23.
SIM_TEST(Producer, SendsWhatTheMessageSaysAsProperties) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  ASSERT_TRUE(cluster.Start(ctx));
  Sender sender(ctx, cluster);
  Message message = MessageOf("orders", "body");
  message.tags = "paid";
  message.keys = {"k1", "k2"};
  message.sharding_key = "customer";
  message.delay_level = 3;
  message.wait_store_ok = false;
  message.flag = 7;
  message.properties.Set("color", "red");

  const auto sent = sender->Send(ctx, message);

  ASSERT_TRUE(sent.has_value()) << sent.error().ToString();
  ASSERT_THAT(broker.sends(), SizeIs(1));
  const wire::SendMessageRequestHeader& header = broker.sends().front();
  EXPECT_EQ(header.flag, 7);
  EXPECT_EQ(header.producer_group, "senders");
  const wire::PropertiesView properties(header.properties);
  EXPECT_EQ(properties.Find("color"), "red");
  EXPECT_EQ(properties.Find(wire::kPropertyTags), "paid");
  EXPECT_EQ(properties.Find(wire::kPropertyKeys), "k1 k2");
  EXPECT_EQ(properties.Find(wire::kPropertyShardingKey), "customer");
  EXPECT_EQ(properties.Find(wire::kPropertyDelayTimeLevel), "3");
  EXPECT_EQ(properties.Find(wire::kPropertyWaitStoreMsgOk), "false");
  EXPECT_EQ(properties.Find(wire::kPropertyUniqKey), sent->msg_id);
}

// CLIENT-80, CLIENT-81.
SIM_TEST(Producer, TakesBackAMessageWhoseTimeHasNotCome) {
  TwoBrokers both(sim, "orders", 1);
  auto& [cluster, a, b] = both;
  ASSERT_TRUE(cluster.Start(ctx));
  Sender sender(ctx, cluster);
  Message message = MessageOf("orders", "body");
  message.delay = minutes(90);
  const auto first = sender->Send(ctx, message);
  const auto second = sender->Send(ctx, message);
  ASSERT_TRUE(first.has_value() && second.has_value());
  const auto judge = [](const FakeBroker& broker) {
    return [&broker](const wire::RemotingCommand& request) -> Verdict {
      EXPECT_EQ(wire::DecodeHeader<wire::RpcRequestHeader>(request)->broker_name, broker.name());
      return {};
    };
  };
  a.SetJudge(judge(a));
  b.SetJudge(judge(b));
  ASSERT_NE(first->queue.broker_name, second->queue.broker_name);
  const wire::PropertiesView properties(a.sends().at(0).properties);
  EXPECT_EQ(properties.Find("TIMER_DELAY_MS"), "5400000");

  EXPECT_EQ(sender->Recall(ctx, first->recall_handle).value(), first->msg_id);
  EXPECT_EQ(a.timed().size() + b.timed().size(), 1U);
  EXPECT_EQ(sender->Recall(ctx, second->recall_handle).value(), second->msg_id);
  EXPECT_THAT(a.timed(), IsEmpty());
  EXPECT_THAT(b.timed(), IsEmpty());

  const auto late = sender->Recall(ctx, second->recall_handle);
  EXPECT_EQ(late.error().code(), ErrorCode::kRejected);
  EXPECT_THAT(late.error().message(), AllOf(HasSubstr(second->msg_id), HasSubstr("recall failed")));
  EXPECT_EQ(sender->Recall(ctx, "").error().ToString(),
            "InvalidArgument: '' is not a recall handle");
  // Nothing to take back.
  a.SetJudge(nullptr);
  b.SetJudge(nullptr);
  EXPECT_EQ(sender->Send(ctx, MessageOf("orders", "body"))->recall_handle, "");
}

// CLIENT-81: it may have happened.
SIM_TEST(Producer, DoesNotKnowWhetherARecallWithoutAnAnswerHappened) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  ASSERT_TRUE(cluster.Start(ctx));
  Sender sender(ctx, cluster);
  Message message = MessageOf("orders", "body");
  message.delay = minutes(90);
  const auto sent = sender->Send(ctx, message);
  broker.SetJudge(Only({RequestCode::kRecallMessage}, {.ignore = true}));
  const Tick started = ctx.Now();
  EXPECT_TRUE(MayBeStored(sender->Recall(ctx, sent->recall_handle).error()));
  EXPECT_LE(ctx.Now() - started, seconds(3));
}

// CLIENT-80.
SIM_TEST(Producer, RefusesAMessageThatIsToComeAtTwoTimes) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  ASSERT_TRUE(cluster.Start(ctx));
  Sender sender(ctx, cluster);
  Message message = MessageOf("orders", "body");
  message.delay = seconds(1);
  message.delay_level = 1;
  EXPECT_EQ(sender->Send(ctx, message).error().code(), ErrorCode::kInvalidArgument);
  message.delay_level = 0;
  message.deliver_time = WallTime{1};
  EXPECT_EQ(sender->Send(ctx, message).error().code(), ErrorCode::kInvalidArgument);
  // What was to wait until then is late, and comes at once.
  message.delay = seconds(-1);
  message.deliver_time.reset();
  EXPECT_TRUE(sender->Send(ctx, message).has_value());
  EXPECT_THAT(broker.Bodies("orders", 0), SizeIs(1));
}

// CLIENT-23: of a message that is to come later.
SIM_TEST(Producer, SendsTheTimeOfDelivery) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  ASSERT_TRUE(cluster.Start(ctx));
  Sender sender(ctx, cluster);
  Message message = MessageOf("orders", "body");
  message.deliver_time = WallTime{1'700'000'000'000};
  ASSERT_TRUE(sender->Send(ctx, message).has_value());

  const wire::PropertiesView properties(broker.sends().at(0).properties);
  EXPECT_EQ(properties.Find(wire::kPropertyTimerDeliverMs), "1700000000000");
  EXPECT_EQ(properties.Find(wire::kPropertyDelayTimeLevel), std::nullopt);
}

// CLIENT-24.
SIM_TEST(Producer, LeavesABodyAloneThatWouldNotGetSmaller) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  ASSERT_TRUE(cluster.Start(ctx));
  Sender sender(ctx, cluster);
  std::string noise(5000, '\0');
  sim.runtime().random().Fill("test: noise", std::as_writable_bytes(std::span(noise)));
  ASSERT_TRUE(sender->Send(ctx, MessageOf("orders", noise)).has_value());

  EXPECT_EQ(broker.sends().at(0).sys_flag, 0);
  EXPECT_EQ(broker.Bodies("orders", 0).at(0), noise);
}

// CLIENT-24.
SIM_TEST(Producer, CompressesLargeBodiesAlone) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  ASSERT_TRUE(cluster.Start(ctx));
  Sender sender(ctx, cluster);

  const std::string at_limit(4096, 'x');
  const std::string large(200'000, 'x');
  ASSERT_TRUE(sender->Send(ctx, MessageOf("orders", at_limit)).has_value());
  ASSERT_TRUE(sender->Send(ctx, MessageOf("orders", large)).has_value());

  EXPECT_EQ(broker.sends()[0].sys_flag, 0);
  EXPECT_EQ(broker.sends()[1].sys_flag, wire::WithCompression(0, wire::CompressionType::kZlib));
  const std::vector<std::string> bodies = broker.Bodies("orders", 0);
  EXPECT_EQ(bodies[0], at_limit);
  EXPECT_LT(bodies[1].size(), 10'000u);
  EXPECT_EQ(wire::Decompress(wire::CompressionType::kZlib, AsBytes(bodies[1]), 1'000'000).value(),
            large);
}

// CLIENT-29.
SIM_TEST(Producer, TriesAnotherBrokerWhenOneIsBusy) {
  TwoBrokers both(sim, "orders", 4);
  auto& [cluster, a, b] = both;
  a.SetJudge(RefusesSends(ResponseCode::kSystemBusy));
  ASSERT_TRUE(cluster.Start(ctx));
  Sender sender(ctx, cluster);

  for (int i = 0; i < 20; ++i) {
    const auto sent = sender->Send(ctx, MessageOf("orders", "x"));
    ASSERT_TRUE(sent.has_value()) << sent.error().ToString();
    EXPECT_EQ(sent->queue.broker_name, "broker-b");
  }

  EXPECT_THAT(b.AllBodies("orders"), SizeIs(20));
  // CLIENT-28: having failed, it is avoided.
  EXPECT_EQ(a.received(RequestCode::kSendMessageV2), 1);
}

// CLIENT-27, seed 60003569. The seed decides which broker is tried first.
SIM_TEST_SEEDS(Producer, ReturnsToTheBusyBrokerWhenAllHaveFailed, /*seeds=*/16) {
  TwoBrokers both(sim, "orders", 4);
  auto& [cluster, a, b] = both;
  int sends = 0;
  a.SetJudge([&](const wire::RemotingCommand& request) -> Verdict {
    if (request.request_code() != RequestCode::kSendMessageV2 || ++sends > 1) return {};
    return {.refuse = ResponseCode::kSystemBusy};
  });
  b.SetJudge(RefusesSends(ResponseCode::kServiceNotAvailable));
  ASSERT_TRUE(cluster.Start(ctx));
  Sender sender(ctx, cluster);

  const auto sent = sender->Send(ctx, MessageOf("orders", "x"));

  ASSERT_TRUE(sent.has_value()) << sent.error().ToString();
  EXPECT_EQ(b.received(RequestCode::kSendMessageV2), 1);
}

// CLIENT-29.
SIM_TEST(Producer, TriesAgainAfterEveryAnswerThatAnotherBrokerMayDoBetter) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 4);
  ASSERT_TRUE(cluster.Start(ctx));
  Sender sender(ctx, cluster);
  for (const ResponseCode code :
       {ResponseCode::kTopicNotExist, ResponseCode::kServiceNotAvailable,
        ResponseCode::kSystemError, ResponseCode::kSystemBusy, ResponseCode::kNoPermission,
        ResponseCode::kNoBuyerId, ResponseCode::kNotInCurrentUnit}) {
    int sends = 0;
    broker.SetJudge([&](const wire::RemotingCommand& request) -> Verdict {
      if (request.request_code() != RequestCode::kSendMessageV2 || ++sends > 1) return {};
      return {.refuse = code};
    });
    EXPECT_TRUE(sender->Send(ctx, MessageOf("orders", "x")).has_value()) << static_cast<int>(code);
  }
}

// CLIENT-20, CLIENT-27.
SIM_TEST(Producer, TriesThreeTimesAndPausesBeforeTheSameBroker) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 4);
  broker.SetJudge(RefusesSends(ResponseCode::kSystemBusy));
  ASSERT_TRUE(cluster.Start(ctx));
  Sender sender(ctx, cluster);
  const Tick started = ctx.Now();
  EXPECT_EQ(sender->Send(ctx, MessageOf("orders", "x")).error().code(), ErrorCode::kRejected);
  EXPECT_EQ(broker.received(RequestCode::kSendMessageV2), 3);
  EXPECT_GE(ctx.Now() - started, milliseconds(200));
}

// CLIENT-29.
SIM_TEST(Producer, DoesNotInsistOnAMessageThatIsIllegal) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 4);
  broker.SetJudge(RefusesSends(ResponseCode::kMessageIllegal));
  ASSERT_TRUE(cluster.Start(ctx));
  Sender sender(ctx, cluster);

  const auto sent = sender->Send(ctx, MessageOf("orders", "x"));

  ASSERT_FALSE(sent.has_value());
  EXPECT_EQ(sent.error().code(), ErrorCode::kRejected);
  EXPECT_THAT(sent.error().message(), HasSubstr("MESSAGE_ILLEGAL(13): as wanted"));
  EXPECT_EQ(broker.received(RequestCode::kSendMessageV2), 1);
}

// CLIENT-27, museum M30: with three seconds for everything, a broker that says nothing may not have
// all of them.
SIM_TEST(Producer, ASilentBrokerLeavesTimeForTheOthers) {
  TwoBrokers both(sim, "orders", 1);
  auto& [cluster, a, b] = both;
  a.SetJudge(IgnoresSends());
  ASSERT_TRUE(cluster.Start(ctx));
  Sender sender(ctx, cluster);

  for (int i = 0; i < 2; ++i) {
    const Tick started = ctx.Now();
    const auto sent = sender->Send(ctx, MessageOf("orders", "x"));
    ASSERT_TRUE(sent.has_value()) << sent.error().ToString();
    EXPECT_LE(ctx.Now() - started, seconds(2));
  }
  EXPECT_THAT(b.AllBodies("orders"), SizeIs(2));
}

// The same for a topic that this send makes.
SIM_TEST(Producer, ASilentBrokerLeavesTimeForTheOthersToMakeATopic) {
  TwoBrokers both(sim, "TBW102", 8);
  auto& [cluster, a, b] = both;
  a.SetJudge(IgnoresSends());
  ASSERT_TRUE(cluster.Start(ctx));
  for (int i = 0; i < 2; ++i) {
    Sender sender(ctx, cluster);
    const auto sent = sender->Send(ctx, MessageOf(fmt::format("new-{}", i), "x"));
    EXPECT_TRUE(sent.has_value()) << sent.error().ToString();
  }
}

// CLIENT-4, CLIENT-5: one NameServer says that there is no such topic, the other one nothing.
SIM_TEST_SEEDS(Producer, MakesATopicThoughANameServerIsSilent, /*seeds=*/8) {
  FakeCluster cluster(sim, /*name_servers=*/2);
  cluster.AddBroker("broker-a").AddTopic("TBW102", 8);
  ASSERT_TRUE(cluster.Start(ctx));
  sim.Partition({&sim.test_machine()}, {&cluster.name_server_machine(0)});
  Sender sender(ctx, cluster);
  static_cast<void>(sender->Send(ctx, MessageOf("one", "x")));  // It may ask the silent one first.
  for (const char* topic : {"two", "three"}) {
    const auto sent = sender->Send(ctx, MessageOf(topic, "x"));
    EXPECT_TRUE(sent.has_value()) << sent.error().ToString();
  }
}

// The same when nothing at all comes through, not even the connect.
SIM_TEST(Producer, AnUnreachableBrokerLeavesTimeForTheOthers) {
  TwoBrokers both(sim, "orders", 1);
  auto& [cluster, a, b] = both;
  ASSERT_TRUE(cluster.Start(ctx));
  sim.Partition({&sim.test_machine()}, {&a.machine()});
  Sender sender(ctx, cluster);

  for (int i = 0; i < 2; ++i) {
    const Tick started = ctx.Now();
    const auto sent = sender->Send(ctx, MessageOf("orders", "x"));
    ASSERT_TRUE(sent.has_value()) << sent.error().ToString();
    EXPECT_LE(ctx.Now() - started, seconds(2));
  }
  EXPECT_THAT(b.AllBodies("orders"), SizeIs(2));
}

// CLIENT-27: dividing the time would only make duplicates.
SIM_TEST(Producer, TheOnlyBrokerMayTakeAllTheTime) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 4);
  broker.SetJudge(
      [](const wire::RemotingCommand&) -> Verdict { return {.delay = milliseconds(2500)}; });
  ASSERT_TRUE(cluster.Start(ctx));
  Sender sender(ctx, cluster);

  const auto sent = sender->Send(ctx, MessageOf("orders", "x"));

  ASSERT_TRUE(sent.has_value()) << sent.error().ToString();
  EXPECT_THAT(broker.AllBodies("orders"), ElementsAre("x"));
}

// CLIENT-20.
SIM_TEST(Producer, KeepsToItsDeadline) {
  FakeCluster cluster(sim);
  FakeBroker& a = cluster.AddBroker("broker-a");
  FakeBroker& b = cluster.AddBroker("broker-b");
  for (FakeBroker* broker : {&a, &b}) {
    broker->AddTopic("orders", 1);
    broker->SetJudge(IgnoresSends());
  }
  ASSERT_TRUE(cluster.Start(ctx));
  Sender sender(ctx, cluster);

  const Tick started = ctx.Now();
  const auto sent = sender->Send(ctx, MessageOf("orders", "x"));

  EXPECT_EQ(sent.error().code(), ErrorCode::kDeadlineExceeded);
  EXPECT_LE(ctx.Now() - started, milliseconds(3010));
}

SIM_TEST(Producer, ASendMayHaveLessTimeThanTheOthers) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  broker.SetJudge(IgnoresSends());
  ASSERT_TRUE(cluster.Start(ctx));
  Sender sender(ctx, cluster);

  const Tick started = ctx.Now();
  const auto sent = sender->Send(ctx, MessageOf("orders", "x"), {.timeout = milliseconds(500)});

  EXPECT_EQ(sent.error().code(), ErrorCode::kDeadlineExceeded);
  EXPECT_LE(ctx.Now() - started, milliseconds(510));
}

// One attempt got no answer, the next was refused: the refusal is not the whole truth.
SIM_TEST(Producer, SaysThatAMessageMayHaveBeenStored) {
  TwoBrokers both(sim, "orders", 1);
  auto& [cluster, a, b] = both;
  int sends = 0;
  const Judge judge = [&](const wire::RemotingCommand& request) -> Verdict {
    if (request.request_code() != RequestCode::kSendMessageV2) return {};
    if (++sends == 1) return {.ignore = true};
    return {.refuse = ResponseCode::kMessageIllegal};
  };
  a.SetJudge(judge);
  b.SetJudge(judge);
  ASSERT_TRUE(cluster.Start(ctx));
  Sender sender(ctx, cluster);

  const auto sent = sender->Send(ctx, MessageOf("orders", "x"));

  EXPECT_EQ(sends, 2);
  EXPECT_EQ(sent.error().code(), ErrorCode::kDeadlineExceeded);
  EXPECT_THAT(sent.error().message(), HasSubstr("MESSAGE_ILLEGAL"));
}

SIM_TEST(Producer, StoredButNotFlushedIsASuccessWithAStatus) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  broker.SetJudge(
      Only({RequestCode::kSendMessageV2}, {.answer_code = ResponseCode::kFlushDiskTimeout}));
  ASSERT_TRUE(cluster.Start(ctx));
  Sender sender(ctx, cluster);

  const auto sent = sender->Send(ctx, MessageOf("orders", "x"));

  ASSERT_TRUE(sent.has_value()) << sent.error().ToString();
  EXPECT_EQ(sent->status, SendStatus::kFlushDiskTimeout);
  EXPECT_EQ(broker.received(RequestCode::kSendMessageV2), 1);
}

// CLIENT-29: then the message is where it was stored as safely as it should be.
SIM_TEST(Producer, TriesAnotherBrokerWhenAMessageIsNotFlushedIfItIsToldTo) {
  FakeCluster cluster(sim);
  FakeBroker& a = cluster.AddBroker("broker-a");
  FakeBroker& b = cluster.AddBroker("broker-b");
  int sends = 0;
  for (FakeBroker* broker : {&a, &b}) {
    broker->AddTopic("orders", 1);
    broker->SetJudge([&](const wire::RemotingCommand& request) -> Verdict {
      if (request.request_code() != RequestCode::kSendMessageV2 || ++sends > 1) return {};
      return {.answer_code = ResponseCode::kFlushDiskTimeout};
    });
  }
  ASSERT_TRUE(cluster.Start(ctx));
  Sender sender(ctx, cluster, {.group = "senders", .retry_when_not_store_ok = true});

  const auto sent = sender->Send(ctx, MessageOf("orders", "x"));

  ASSERT_TRUE(sent.has_value()) << sent.error().ToString();
  EXPECT_EQ(sends, 2);
  EXPECT_EQ(sent->status, SendStatus::kSendOk);
  ASSERT_TRUE(sender->Send(ctx, MessageOf("orders", "y")).has_value());
  EXPECT_EQ(sends, 3);
}

// CLIENT-26.
SIM_TEST(Producer, MessagesWithOneShardingKeyShareAQueue) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 8);
  ASSERT_TRUE(cluster.Start(ctx));
  Sender sender(ctx, cluster);

  // "a".hashCode() is 97, "b" 98, "Aa" 2112.
  for (const char* key : {"a", "b", "Aa", "a", "b"}) {
    Message message = MessageOf("orders", key);
    message.sharding_key = key;
    ASSERT_TRUE(sender->Send(ctx, message).has_value());
  }

  EXPECT_THAT(broker.Bodies("orders", 97 % 8), ElementsAre("a", "a"));
  EXPECT_THAT(broker.Bodies("orders", 98 % 8), ElementsAre("b", "b"));
  EXPECT_THAT(broker.Bodies("orders", 2112 % 8), ElementsAre("Aa"));
}

SIM_TEST(Producer, ASelectorChoosesTheQueue) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 4);
  ASSERT_TRUE(cluster.Start(ctx));
  Sender sender(ctx, cluster);
  const auto send_to = [&](size_t index) {
    const SendOptions options{
        .selector = [index](const auto&, const Message&) -> Result<size_t> { return index; }};
    const auto sent = sender->Send(ctx, MessageOf("orders", "x"), options);
    return sent.has_value() ? sent->queue.queue_id : -1;
  };
  EXPECT_EQ(send_to(2), 2);
  EXPECT_EQ(send_to(4), -1);
  EXPECT_THAT(broker.Bodies("orders", 2), ElementsAre("x"));
}

// CLIENT-26: a second copy might come after the next message.
SIM_TEST(Producer, ASendBoundToAQueueIsRepeatedOnlyAfterARefusal) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 4);
  ASSERT_TRUE(cluster.Start(ctx));
  Sender sender(ctx, cluster);
  const SendOptions to_queue{.queue = broker.Queue("orders", 2)};

  int sends = 0;
  broker.SetJudge([&](const wire::RemotingCommand& request) -> Verdict {
    if (request.request_code() != RequestCode::kSendMessageV2 || ++sends > 1) return {};
    return {.refuse = ResponseCode::kSystemBusy};
  });
  const auto refused_first = sender->Send(ctx, MessageOf("orders", "x"), to_queue);
  ASSERT_TRUE(refused_first.has_value()) << refused_first.error().ToString();
  EXPECT_EQ(sends, 2);
  EXPECT_THAT(broker.Bodies("orders", 2), ElementsAre("x"));

  broker.SetJudge(IgnoresSends());
  runtime::Gate gate;
  sim.runtime().executor().Spawn(gate, "reset", [&](Context& own) {
    ASSERT_TRUE(own.SleepFor(milliseconds(500)).has_value());
    sim.ResetConnections(sim.test_machine(), broker.machine());
  });
  const auto unknown = sender->Send(ctx, MessageOf("orders", "y"), to_queue);
  EXPECT_EQ(unknown.error().code(), ErrorCode::kConnectionReset);
  EXPECT_EQ(broker.received(RequestCode::kSendMessageV2), 3);
  gate.Close(ctx);
}

// CLIENT-5.
SIM_TEST(Producer, SendingCreatesATopicWhereTheDefaultTopicIs) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("TBW102", 8);
  ASSERT_TRUE(cluster.Start(ctx));
  Sender sender(ctx, cluster);

  const auto queues = sender->FetchQueues(ctx, "new-topic");
  const auto sent = sender->Send(ctx, MessageOf("new-topic", "x"));

  ASSERT_TRUE(queues.has_value()) << queues.error().ToString();
  EXPECT_THAT(*queues, SizeIs(4));
  ASSERT_TRUE(sent.has_value()) << sent.error().ToString();
  EXPECT_EQ(broker.topics().at("new-topic"), 4);
}

// CLIENT-28: what it was made with is believed for as long as any other route.
SIM_TEST(Producer, LearnsOfTheQueuesThatATopicHasWhichItHasMade) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("TBW102", 8);
  ASSERT_TRUE(cluster.Start(ctx));
  Sender sender(ctx, cluster);
  ASSERT_TRUE(sender->Send(ctx, MessageOf("new-topic", "x")).has_value());
  broker.AddTopic("new-topic", 6);
  ASSERT_TRUE(ctx.SleepFor(seconds(31)).has_value());
  ASSERT_TRUE(sender->Send(ctx, MessageOf("new-topic", "x")).has_value());
  ASSERT_TRUE(ctx.SleepFor(seconds(2)).has_value());

  EXPECT_THAT(sender->FetchQueues(ctx, "new-topic").value(), SizeIs(6));
}

// CLIENT-6.
SIM_TEST(Producer, SendsOnToATopicThatItHasMadeWhenNoNameServerIsLeft) {
  FakeCluster cluster(sim);
  cluster.AddBroker("broker-a").AddTopic("TBW102", 4);
  ASSERT_TRUE(cluster.Start(ctx));
  Sender sender(ctx, cluster);
  ASSERT_TRUE(sender->Send(ctx, MessageOf("new-topic", "x")).has_value());
  cluster.KillNameServer(0);
  for (int minute = 0; minute < 15; ++minute) {
    ASSERT_TRUE(ctx.SleepFor(minutes(1)).has_value());
    EXPECT_TRUE(sender->Send(ctx, MessageOf("new-topic", "x")).has_value()) << minute;
  }
}

// The program asked for as many retries as there can be.
SIM_TEST(Producer, TriesAgainAsLongAsThereIsTime) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  int sends = 0;
  broker.SetJudge([&](const wire::RemotingCommand& request) -> Verdict {
    if (request.request_code() != RequestCode::kSendMessageV2 || ++sends > 9) return {};
    return {.refuse = ResponseCode::kSystemBusy};
  });
  ASSERT_TRUE(cluster.Start(ctx));
  Sender sender(ctx, cluster, {.retries = INT_MAX});
  EXPECT_TRUE(sender->Send(ctx, MessageOf("orders", "x")).has_value());
}

SIM_TEST(Producer, SaysThatThereIsNoSuchTopic) {
  FakeCluster cluster(sim);
  cluster.AddBroker("broker-a").AddTopic("orders", 1);
  ASSERT_TRUE(cluster.Start(ctx));
  Sender sender(ctx, cluster);

  const auto sent = sender->Send(ctx, MessageOf("unknown", "x"));

  EXPECT_EQ(sent.error().code(), ErrorCode::kNotFound);
  EXPECT_THAT(sent.error().message(), HasSubstr("unknown"));
}

// What newcomers meet first: an address behind which nobody is. Nothing was sent.
SIM_TEST(Producer, NamesWhomItCannotReach) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  ASSERT_TRUE(cluster.Start(ctx));
  Sender sender(ctx, cluster);

  sim.Partition({&sim.test_machine()}, {&broker.machine()});
  const auto to_broker = sender->Send(ctx, MessageOf("orders", "x"));
  EXPECT_EQ(to_broker.error().code(), ErrorCode::kUnavailable);
  EXPECT_THAT(to_broker.error().message(), HasSubstr(broker.address()));

  sim.Partition({&sim.test_machine()}, {&cluster.name_server_machine(0)});
  const auto to_nobody = sender->Send(ctx, MessageOf("bills", "x"));
  EXPECT_EQ(to_nobody.error().code(), ErrorCode::kUnavailable);
  EXPECT_THAT(to_nobody.error().message(), HasSubstr(cluster.name_server().address()));
}

// CLIENT-22.
SIM_TEST(Producer, RefusesMessagesThatNoBrokerWouldTake) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  ASSERT_TRUE(cluster.Start(ctx));
  Sender sender(ctx, cluster, {.group = "senders", .max_message_size = 10});
  const auto refusal_of = [&](const Message& message) {
    const auto sent = sender->Send(ctx, message);
    return sent.has_value() ? ErrorCode::kAlreadyExists : sent.error().code();
  };

  Message message = MessageOf("orders", "x");
  EXPECT_EQ(refusal_of(MessageOf("", "x")), ErrorCode::kInvalidArgument);
  EXPECT_EQ(refusal_of(MessageOf("white space", "x")), ErrorCode::kInvalidArgument);
  EXPECT_EQ(refusal_of(MessageOf("SCHEDULE_TOPIC_XXXX", "x")), ErrorCode::kInvalidArgument);
  EXPECT_EQ(refusal_of(MessageOf("orders", "")), ErrorCode::kInvalidArgument);
  EXPECT_EQ(refusal_of(MessageOf("orders", "eleven byte")), ErrorCode::kInvalidArgument);
  message.properties.Set("UNIQ_KEY", "mine");
  EXPECT_EQ(refusal_of(message), ErrorCode::kInvalidArgument);
  message = MessageOf("orders", "x");
  message.keys = {"two words"};
  EXPECT_EQ(refusal_of(message), ErrorCode::kInvalidArgument);
  message = MessageOf("orders", "x");
  message.tags =
      "a\x02"
      "b";
  EXPECT_EQ(refusal_of(message), ErrorCode::kInvalidArgument);
  message = MessageOf("orders", "x");
  message.properties.Set("large", std::string(40'000, 'p'));
  EXPECT_EQ(refusal_of(message), ErrorCode::kInvalidArgument);
  const SendOptions elsewhere{.queue = broker.Queue("bills", 0)};
  EXPECT_EQ(sender->Send(ctx, MessageOf("orders", "x"), elsewhere).error().code(),
            ErrorCode::kInvalidArgument);
  EXPECT_THAT(broker.sends(), IsEmpty());
}

// CLIENT-25.
SIM_TEST(Producer, SendsABatchInOneRequest) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  ASSERT_TRUE(cluster.Start(ctx));
  Sender sender(ctx, cluster);
  const std::vector<Message> batch = {MessageOf("orders", "one"), MessageOf("orders", "two")};

  const auto sent = sender->SendBatch(ctx, batch);

  ASSERT_TRUE(sent.has_value()) << sent.error().ToString();
  EXPECT_EQ(sent->msg_id.size(), 65u);
  EXPECT_THAT(broker.Bodies("orders", 0), ElementsAre("one", "two"));
  EXPECT_EQ(broker.received(RequestCode::kSendBatchMessage), 1);
  const std::vector<Message> mixed = {MessageOf("orders", "one"), MessageOf("bills", "two")};
  EXPECT_EQ(sender->SendBatch(ctx, mixed).error().code(), ErrorCode::kInvalidArgument);
}

// CLIENT-25.
SIM_TEST(Producer, RefusesABatchWhoseMessagesWantMoreThanOneRequestCanSay) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  ASSERT_TRUE(cluster.Start(ctx));
  Sender sender(ctx, cluster, {.group = "senders", .max_message_size = 1000});
  const auto is_refused = [&](const Message& second) {
    const std::vector<Message> batch = {MessageOf("orders", "one"), second};
    const auto sent = sender->SendBatch(ctx, batch);
    return !sent.has_value() && sent.error().code() == ErrorCode::kInvalidArgument;
  };
  Message message = MessageOf("orders", "two");
  EXPECT_FALSE(is_refused(message));
  message.wait_store_ok = false;
  EXPECT_TRUE(is_refused(message));
  message = MessageOf("orders", "two");
  message.delay_level = 1;
  EXPECT_TRUE(is_refused(message));
  message = MessageOf("orders", "two");
  message.deliver_time = WallTime{1};
  EXPECT_TRUE(is_refused(message));
  EXPECT_TRUE(
      is_refused(MessageOf("orders", std::string(1000, 'x'))));  // Together they are too large.
  EXPECT_EQ(broker.received(RequestCode::kSendBatchMessage), 1);
}

// CLIENT-25: brokers look for WAIT in the header, and for all else at the messages.
SIM_TEST(Producer, ABatchSaysForAllWhetherToWaitForTheDisk) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  ASSERT_TRUE(cluster.Start(ctx));
  Sender sender(ctx, cluster);
  std::vector<Message> batch = {MessageOf("orders", "one"), MessageOf("orders", "two")};
  for (Message& message : batch) message.wait_store_ok = false;
  ASSERT_TRUE(sender->SendBatch(ctx, batch).has_value());

  const wire::PropertiesView properties(broker.sends().at(0).properties);
  EXPECT_EQ(properties.Find(wire::kPropertyWaitStoreMsgOk), "false");
}

// CLIENT-25 and CLIENT-26: messages with one key never come to lie in two queues.
SIM_TEST(Producer, RefusesABatchThatWouldHaveToBeDivided) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 4);
  ASSERT_TRUE(cluster.Start(ctx));
  Sender sender(ctx, cluster);
  std::vector<Message> batch = {MessageOf("orders", "one"), MessageOf("orders", "two")};
  batch[0].sharding_key = "customer 1";
  batch[1].sharding_key = "customer 2";

  EXPECT_EQ(sender->SendBatch(ctx, batch).error().code(), ErrorCode::kInvalidArgument);
  EXPECT_TRUE(sender->SendBatch(ctx, batch, {.queue = broker.Queue("orders", 1)}).has_value());
}

SIM_TEST(Producer, AOnewaySendExpectsNoAnswer) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  ASSERT_TRUE(cluster.Start(ctx));
  Sender sender(ctx, cluster);

  const auto sent = sender->SendOneway(ctx, MessageOf("orders", "x"));
  ASSERT_TRUE(sent.has_value()) << sent.error().ToString();
  ASSERT_TRUE(ctx.SleepFor(seconds(1)).has_value());

  EXPECT_THAT(broker.Bodies("orders", 0), ElementsAre("x"));
}

// CLIENT-26.
SIM_TEST(Producer, AOnewaySendGoesToItsQueue) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 4);
  ASSERT_TRUE(cluster.Start(ctx));
  Sender sender(ctx, cluster);
  const SendOptions to_queue{.queue = broker.Queue("orders", 2)};
  for (const char* body : {"x", "y"}) {
    EXPECT_TRUE(sender->SendOneway(ctx, MessageOf("orders", body), to_queue).has_value());
  }
  ASSERT_TRUE(ctx.SleepFor(seconds(1)).has_value());
  EXPECT_THAT(broker.Bodies("orders", 2), ElementsAre("x", "y"));
}

SIM_TEST(Producer, AsyncSendsAreBoundedInNumberAndBytes) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  ASSERT_TRUE(cluster.Start(ctx));
  Sender sender(ctx, cluster, {.group = "senders", .max_async_count = 3, .max_async_bytes = 100});
  int done = 0;
  const auto send = [&](size_t size) {
    return sender->SendAsync(MessageOf("orders", std::string(size, 'x')), {},
                             [&](const Result<SendResult>& r) { done += r.has_value() ? 1 : 0; });
  };

  EXPECT_TRUE(send(50).has_value());
  EXPECT_EQ(send(51).error().code(), ErrorCode::kResourceExhausted);
  EXPECT_TRUE(send(1).has_value());
  EXPECT_TRUE(send(1).has_value());
  EXPECT_EQ(send(1).error().code(), ErrorCode::kResourceExhausted);
  EXPECT_EQ(done, 0);
  ASSERT_TRUE(ctx.SleepFor(seconds(1)).has_value());
  EXPECT_EQ(done, 3);
  EXPECT_TRUE(send(101).has_value());  // Nothing is there to wait for.
  sender->Close(ctx);
  EXPECT_EQ(done, 4);
}

// One broker with one queue, and a producer that joins what is sent asynchronously.
struct Joining {
  Joining(Context& ctx, sim::Simulation& sim, ProducerOptions options = {}) : cluster(sim) {
    broker.AddTopic("orders", 1);
    broker.AddTopic("bills", 1);
    EXPECT_TRUE(cluster.Start(ctx));
    options.auto_batch = true;
    sender.emplace(ctx, cluster, std::move(options));
  }
  void Send(Message message, SendOptions options = {}) {
    const std::string body(AsText(message.body.view()));
    const auto done = [this, body](Result<SendResult> sent) {
      EXPECT_TRUE(results.emplace(body, std::move(sent)).second);
    };
    EXPECT_TRUE((*sender)->SendAsync(std::move(message), std::move(options), done).has_value());
  }
  int batches() const { return broker.received(RequestCode::kSendBatchMessage); }
  int singles() const { return broker.received(RequestCode::kSendMessageV2); }

  FakeCluster cluster;
  FakeBroker& broker = cluster.AddBroker("broker-a");
  std::map<std::string, Result<SendResult>> results;  // by body
  std::optional<Sender> sender;
};

// CLIENT-82.
SIM_TEST(AutoBatch, JoinsTheMessagesOfATopicAndGivesEachItsResult) {
  Joining joining(ctx, sim);
  for (const char* body : {"a", "b", "c"}) joining.Send(MessageOf("orders", body));
  joining.Send(MessageOf("bills", "d"));
  ASSERT_TRUE(ctx.SleepFor(seconds(1)).has_value());

  EXPECT_EQ(joining.batches(), 1);
  EXPECT_EQ(joining.singles(), 1);
  EXPECT_THAT(joining.broker.Bodies("bills", 0), ElementsAre("d"));
  for (const int64_t offset : {0, 1, 2}) {
    const MessagePtr stored =
        DecodeMessages(joining.broker.Record("orders", 0, offset), "broker-a")->front();
    const SendResult& sent = joining.results.at(std::string(AsText(stored->body.view()))).value();
    EXPECT_EQ(sent.queue_offset.value, offset);
    EXPECT_EQ(sent.msg_id, stored->msg_id);
    EXPECT_EQ(sent.offset_msg_id, stored->offset_msg_id);
  }
}

// CLIENT-82.
SIM_TEST(AutoBatch, LeavesWhenItIsFullOrDueOrTheProducerCloses) {
  Joining joining(ctx, sim, {.batch_max_bytes = 2000, .batch_max_delay = seconds(10)});
  for (const char letter : {'a', 'b', 'c'}) {
    joining.Send(MessageOf("orders", std::string(1000, letter)));
  }
  ASSERT_TRUE(ctx.SleepFor(seconds(9)).has_value());
  EXPECT_THAT(joining.results, SizeIs(2));
  joining.Send(MessageOf("orders", "d"));
  ASSERT_TRUE(ctx.SleepFor(seconds(2)).has_value());
  EXPECT_THAT(joining.results, SizeIs(4));
  EXPECT_EQ(joining.batches(), 2);

  joining.Send(MessageOf("orders", "e"));
  ASSERT_TRUE(ctx.SleepFor(seconds(1)).has_value());
  (*joining.sender)->Close(ctx);
  EXPECT_TRUE(joining.results.at("e").has_value());
}

// CLIENT-82.
SIM_TEST(AutoBatch, LeavesAloneWhatABatchWouldChange) {
  Joining joining(ctx, sim);
  const std::vector<std::function<void(Message&, SendOptions&)>> ways = {
      [](Message& m, SendOptions&) { m.sharding_key = "k"; },
      [](Message& m, SendOptions&) { m.delay_level = 1; },
      [](Message& m, SendOptions&) { m.wait_store_ok = false; },
      [](Message& m, SendOptions&) { m.body = Bytes::Copy(std::string(5000, 'x')); },
      [](Message& m, SendOptions&) { m.properties.Set("_for_the_broker", "1"); },
      [](Message&, SendOptions& o) { o.timeout = seconds(1); },
      [&](Message&, SendOptions& o) { o.queue = joining.broker.Queue("orders", 0); }};
  for (const char* body : {"a", "b"}) joining.Send(MessageOf("orders", body));
  for (size_t i = 0; i < ways.size(); ++i) {
    Message message = MessageOf("orders", fmt::to_string(i));
    SendOptions options;
    ways[i](message, options);
    joining.Send(std::move(message), std::move(options));
  }
  ASSERT_TRUE(ctx.SleepFor(seconds(1)).has_value());
  EXPECT_EQ(joining.batches(), 1);
  EXPECT_EQ(joining.singles(), std::ssize(ways));
}

// CLIENT-82.
SIM_TEST(AutoBatch, AWrongMessageOrABatchThatIsTooLargeFailsNoOther) {
  Joining joining(ctx, sim);
  for (const char* body : {"a", "", "b"}) joining.Send(MessageOf("orders", body));
  ASSERT_TRUE(ctx.SleepFor(seconds(1)).has_value());
  EXPECT_EQ(joining.results.at("").error().code(), ErrorCode::kInvalidArgument);

  joining.broker.SetJudge(
      Only({RequestCode::kSendBatchMessage}, {.refuse = ResponseCode::kMessageIllegal}));
  for (const char* body : {"c", "d"}) joining.Send(MessageOf("orders", body));
  ASSERT_TRUE(ctx.SleepFor(seconds(1)).has_value());
  EXPECT_THAT(joining.broker.Bodies("orders", 0), UnorderedElementsAre("a", "b", "c", "d"));
  EXPECT_THAT(joining.results, SizeIs(5));
}

// CLIENT-82.
SIM_TEST(AutoBatch, ABatchWithoutAnAnswerFailsEachMessageAndMakesRoom) {
  Joining joining(ctx, sim, {.max_async_count = 2});
  joining.broker.SetJudge(Only({RequestCode::kSendBatchMessage}, {.ignore = true}));
  for (const char* body : {"a", "b"}) joining.Send(MessageOf("orders", body));
  ASSERT_TRUE(ctx.SleepFor(seconds(4)).has_value());
  for (const char* body : {"a", "b"}) EXPECT_TRUE(MayBeStored(joining.results.at(body).error()));
  EXPECT_EQ(joining.singles(), 0);
  for (const char* body : {"c", "d"}) joining.Send(MessageOf("orders", body));
}

// CLIENT-9, CLIENT-82.
SIM_TEST(AutoBatch, CallsEachCallbackWhenCloseHasNoGrace) {
  Joining joining(ctx, sim, {.close_grace = milliseconds(0)});
  for (const char* body : {"a", "", "b"}) joining.Send(MessageOf("orders", body));
  (*joining.sender)->Close(ctx);
  EXPECT_THAT(joining.results, SizeIs(3));
}

SIM_TEST(Producer, AnAsyncSendThatFailsMakesRoomForTheNext) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  ASSERT_TRUE(cluster.Start(ctx));
  broker.SetJudge([](const wire::RemotingCommand&) -> Verdict {
    return {.refuse = ResponseCode::kMessageIllegal};
  });
  Sender sender(ctx, cluster, {.group = "senders", .max_async_count = 3});
  int failed = 0;
  for (int i = 0; i < 10; ++i) {
    const auto begun = sender->SendAsync(
        MessageOf("orders", "x"), {},
        [&](const Result<SendResult>& result) { failed += result.has_value() ? 0 : 1; });
    ASSERT_TRUE(begun.has_value()) << i;
    ASSERT_TRUE(ctx.SleepFor(seconds(10)).has_value());
  }
  EXPECT_EQ(failed, 10);
}

// A producer that has connections to two brokers.
struct ConnectedSender : TwoBrokers {
  ConnectedSender(Context& ctx, sim::Simulation& sim, ProducerOptions options = {})
      : TwoBrokers(sim, "orders", 1) {
    EXPECT_TRUE(cluster.Start(ctx));
    sender.emplace(ctx, cluster, std::move(options));
    for (int i = 0; i < 2; ++i) (*sender)->Send(ctx, MessageOf("orders", "first")).value();
  }
  void SendAsync(int count) {
    for (int i = 0; i < count; ++i) {
      (*sender)
          ->SendAsync(MessageOf("orders", "x"), {},
                      [this](const Result<SendResult>& sent) {
                        ends.emplace_back(sent.has_value()
                                              ? std::string_view(sent->queue.broker_name)
                                              : ErrorCodeName(sent.error().code()));
                      })
          .value();
    }
  }

  std::vector<std::string> ends;  // the broker, or the error
  std::optional<Sender> sender;
};

// CLIENT-99.
SIM_TEST(Producer, AsyncSendsOverAReadyConnectionTakeNoFiber) {
  ConnectedSender two(ctx, sim);
  const size_t fibers = ctx.executor().fiber_count();
  two.SendAsync(2);
  EXPECT_EQ(ctx.executor().fiber_count(), fibers);
  EXPECT_THAT(two.ends, IsEmpty());
  ctx.SleepFor(seconds(1)).value();
  EXPECT_THAT(two.ends, UnorderedElementsAre("broker-a", "broker-b"));
}

// CLIENT-99, CLIENT-27.
SIM_TEST(Producer, ADirectSendGoesToAnotherBrokerWithinItsTime) {
  ConnectedSender two(ctx, sim, {.send_timeout = seconds(3)});
  two.a.SetJudge(IgnoresSends());
  two.SendAsync(2);
  ctx.SleepFor(seconds(2)).value();
  EXPECT_THAT(two.ends, ElementsAre("broker-b", "broker-b"));
}

// CLIENT-99, CLIENT-3.
SIM_TEST(Producer, ADirectSendThatIsSentAwayNeedsNoRetry) {
  ProducerOptions options;
  options.retries = 0;
  ConnectedSender two(ctx, sim, options);
  two.a.SetJudge([&two](const wire::RemotingCommand& request) {
    const bool stays = two.a.received(RequestCode::kSendMessageV2) > 2;
    return stays ? Verdict() : RefuseSends(request, ResponseCode::kGoAway);
  });
  two.SendAsync(2);
  ctx.SleepFor(seconds(1)).value();
  EXPECT_THAT(two.ends, AllOf(SizeIs(2), testing::Each(HasSubstr("broker-"))));
}

// CLIENT-99.
SIM_TEST(Producer, CloseCancelsADirectSendAndIgnoresItsLateAnswer) {
  ConnectedSender two(ctx, sim, {.send_timeout = seconds(100), .close_grace = seconds(1)});
  two.a.SetJudge(Only({RequestCode::kSendMessageV2}, {.delay = seconds(10)}));
  two.SendAsync(2);
  (*two.sender)->Close(ctx);
  EXPECT_THAT(two.ends, ElementsAre("broker-b", "Cancelled"));
  ctx.SleepFor(seconds(20)).value();
  EXPECT_THAT(two.ends, SizeIs(2));
}

SIM_TEST(Producer, CloseEndsSendsThatGetNoAnswerAndLeavesTheGroup) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  broker.SetJudge(IgnoresSends());
  ASSERT_TRUE(cluster.Start(ctx));
  Sender sender(ctx, cluster, {.group = "senders", .send_timeout = seconds(100)});
  std::vector<ErrorCode> ends;
  for (int i = 0; i < 3; ++i) {
    ASSERT_TRUE(sender
                    ->SendAsync(MessageOf("orders", "x"), {},
                                [&](const Result<SendResult>& result) {
                                  ends.push_back(result.error().code());
                                })
                    .has_value());
  }
  ASSERT_TRUE(ctx.SleepFor(seconds(2)).has_value());
  EXPECT_THAT(broker.Members("senders"), SizeIs(1));

  const Tick started = ctx.Now();
  sender->Close(ctx);

  EXPECT_LE(ctx.Now() - started, seconds(4));
  EXPECT_THAT(ends,
              ElementsAre(ErrorCode::kCancelled, ErrorCode::kCancelled, ErrorCode::kCancelled));
  EXPECT_EQ(sender->Send(ctx, MessageOf("orders", "x")).error().code(), ErrorCode::kClosed);
  EXPECT_THAT(broker.Members("senders"), IsEmpty());
}

SIM_TEST(Producer, GoesOnAfterABrokerWasRestarted) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  ASSERT_TRUE(cluster.Start(ctx));
  Sender sender(ctx, cluster);
  ASSERT_TRUE(sender->Send(ctx, MessageOf("orders", "before")).has_value());
  cluster.Kill(broker);
  EXPECT_FALSE(sender->Send(ctx, MessageOf("orders", "meanwhile")).has_value());
  ASSERT_TRUE(cluster.Start(ctx));

  EXPECT_TRUE(sender->Send(ctx, MessageOf("orders", "after")).has_value());

  EXPECT_THAT(broker.Bodies("orders", 0), ElementsAre("before", "after"));
  // CLIENT-7: the broker forgot its clients, and hears of them again without being asked.
  ASSERT_TRUE(ctx.SleepFor(seconds(10)).has_value());
  EXPECT_THAT(broker.Members("senders"), SizeIs(1));
}

// CLIENT-3: a broker that stops cleanly still answers what it has accepted.
SIM_TEST(Producer, GetsTheAnswersOfABrokerThatSendsItAway) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  ASSERT_TRUE(cluster.Start(ctx));
  Sender sender(ctx, cluster);
  int sends = 0;
  broker.SetJudge([&](const wire::RemotingCommand& request) -> Verdict {
    if (request.request_code() != RequestCode::kSendMessageV2) return {};
    if (++sends == 2) return {.refuse = ResponseCode::kGoAway};
    return {.delay = milliseconds(200)};
  });
  int stored = 0;
  for (const std::string_view body : {"one", "two"}) {
    const auto accepted = sender->SendAsync(MessageOf("orders", body), {}, [&](const auto& sent) {
      EXPECT_TRUE(sent.has_value());
      ++stored;
    });
    ASSERT_TRUE(accepted.has_value());
    ASSERT_TRUE(ctx.SleepFor(milliseconds(50)).has_value());
  }
  ASSERT_TRUE(ctx.SleepFor(seconds(1)).has_value());

  EXPECT_EQ(stored, 2);
  EXPECT_THAT(broker.Bodies("orders", 0), ElementsAre("one", "two"));
}

// CLIENT-3, CLIENT-29: it sends us away over the second connection, too.
SIM_TEST(Producer, GoesToAnotherBrokerWhileOneIsBeingStopped) {
  TwoBrokers both(sim, "orders", 1);
  ASSERT_TRUE(both.cluster.Start(ctx));
  both.a.SetJudge(RefusesSends(ResponseCode::kGoAway));
  Sender sender(ctx, both.cluster);
  for (int i = 0; i < 2; ++i) {
    EXPECT_TRUE(sender->Send(ctx, MessageOf("orders", "x")).has_value());
  }
  EXPECT_THAT(both.b.Bodies("orders", 0), SizeIs(2));
}

// CLIENT-9. Whenever a producer is closed: every accepted send ends exactly once, and before Close
// returns.
SIM_TEST_SEEDS(Producer, CanBeClosedAtAnyTime, /*seeds=*/30) {
  TwoBrokers both(sim, "orders", 2);
  auto& [cluster, a, b] = both;
  b.SetJudge(IgnoresSends());
  ASSERT_TRUE(cluster.Start(ctx));
  runtime::Random& random = sim.runtime().random();
  Sender sender(ctx, cluster, {.group = "senders", .close_grace = milliseconds(50)});
  int accepted = 0;
  int ended = 0;
  bool closed = false;
  runtime::Gate gate;
  for (int i = 0; i < 5; ++i) {
    sim.runtime().executor().Spawn(gate, "sender", [&](Context& own) {
      for (;;) {
        const auto sent = sender->SendAsync(MessageOf("orders", "x"), {}, [&](const auto&) {
          EXPECT_FALSE(closed);
          ++ended;
        });
        accepted += sent.has_value() ? 1 : 0;
        if (!sent.has_value() && sent.error().code() == ErrorCode::kClosed) return;
        static_cast<void>(sender->Send(own, MessageOf("orders", "y")));
      }
    });
  }
  ASSERT_TRUE(ctx.SleepFor(microseconds(random.Draw("test: close", 1, 300'000))).has_value());

  sender->Close(ctx);
  closed = true;

  EXPECT_EQ(accepted, ended);
  ASSERT_TRUE(ctx.SleepFor(seconds(10)).has_value());
  EXPECT_EQ(accepted, ended);
  gate.Close(ctx);
}

// CLIENT-1 and CLIENT-7.
SIM_TEST(Producer, SendsAHeartbeatEachHalfMinute) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  ASSERT_TRUE(cluster.Start(ctx));
  Sender sender(ctx, cluster);
  ASSERT_TRUE(sender->Send(ctx, MessageOf("orders", "x")).has_value());
  ASSERT_TRUE(ctx.SleepFor(minutes(5)).has_value());

  // One at the start, then one each 30 s and a little.
  EXPECT_EQ(broker.received(RequestCode::kHeartBeat), 10);
  EXPECT_EQ(broker.last_heartbeat().client_id, sender.client().client_id());
}

SIM_TEST(Producer, SendsAHeartbeatSoonAgainThatWasRefused) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  ASSERT_TRUE(cluster.Start(ctx));
  broker.SetJudge(Only({RequestCode::kHeartBeat}, {.refuse = ResponseCode::kSystemError}));
  Sender sender(ctx, cluster);
  ASSERT_TRUE(sender->Send(ctx, MessageOf("orders", "x")).has_value());
  ASSERT_TRUE(ctx.SleepFor(seconds(3)).has_value());
  broker.SetJudge(nullptr);
  ASSERT_TRUE(ctx.SleepFor(seconds(7)).has_value());

  EXPECT_THAT(broker.Members("senders"), SizeIs(1));
}

// CLIENT-7: slaves have nothing to do with producers.
SIM_TEST(Producer, MakesItselfKnownToMastersAlone) {
  FakeCluster cluster(sim);
  FakeBroker& master = cluster.AddBroker("broker-a");
  FakeBroker& slave = cluster.AddBroker("broker-a", /*id=*/1);
  for (FakeBroker* broker : {&master, &slave}) broker->AddTopic("orders", 1);
  ASSERT_TRUE(cluster.Start(ctx));
  Sender sender(ctx, cluster);
  ASSERT_TRUE(sender->Send(ctx, MessageOf("orders", "x")).has_value());
  ASSERT_TRUE(ctx.SleepFor(minutes(1)).has_value());

  EXPECT_GT(master.received(RequestCode::kHeartBeat), 0);
  EXPECT_EQ(slave.received(RequestCode::kHeartBeat), 0);
}

// CLIENT-7.
SIM_TEST(Producer, IsKnownToSlavesIfItsClientConsumesToo) {
  FakeCluster cluster(sim);
  cluster.AddBroker("broker-a").AddTopic("orders", 1);
  FakeBroker& slave = cluster.AddBroker("broker-a", /*id=*/1);
  slave.AddTopic("orders", 1);
  ASSERT_TRUE(cluster.Start(ctx));
  Sender sender(ctx, cluster);
  auto consumer = PullConsumer::Create(sender.client(), {.group = "billing"}).value();
  EXPECT_TRUE(consumer->FetchQueues(ctx, "orders").has_value());
  ASSERT_TRUE(ctx.SleepFor(minutes(1)).has_value());
  EXPECT_THAT(slave.Members("billing"), SizeIs(1));
  consumer->Close(ctx);
}

SIM_TEST(Producer, ItsGroupStaysAsLongAsAnotherOfItsClientIsInIt) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  ASSERT_TRUE(cluster.Start(ctx));
  Sender sender(ctx, cluster);
  auto second = Producer::Create(sender.client(), {.group = "senders"}).value();
  ASSERT_TRUE(second->Send(ctx, MessageOf("orders", "x")).has_value());
  ASSERT_TRUE(ctx.SleepFor(seconds(2)).has_value());
  second->Close(ctx);

  EXPECT_THAT(broker.Members("senders"), SizeIs(1));
}

// CLIENT-28.
TEST(BrokerFaults, AvoidTheSlowerBrokersForLonger) {
  const auto avoided_for = [](milliseconds latency) {
    BrokerFaults faults;
    faults.Succeeded("a", latency, Tick{});
    seconds time(0);
    while (faults.Avoid("a", Tick{} + time)) ++time;
    return time;
  };
  EXPECT_EQ(avoided_for(milliseconds(549)), seconds(0));
  EXPECT_EQ(avoided_for(milliseconds(550)), seconds(2));
  EXPECT_EQ(avoided_for(milliseconds(1800)), seconds(5));
  EXPECT_EQ(avoided_for(milliseconds(3000)), seconds(6));
  EXPECT_EQ(avoided_for(milliseconds(5000)), seconds(10));
  EXPECT_EQ(avoided_for(milliseconds(15'000)), seconds(30));

  BrokerFaults faults;
  faults.Failed("a", Tick{});
  EXPECT_TRUE(faults.Avoid("a", Tick{} + milliseconds(9'999)));
  EXPECT_FALSE(faults.Avoid("b", Tick{}));
  faults.Succeeded("a", milliseconds(1), Tick{});
  EXPECT_FALSE(faults.Avoid("a", Tick{}));
}

// CLIENT-27, CLIENT-28: another send has succeeded at "b" since it was busy.
SIM_TEST(QueueChoice, PrefersTheBusyBrokerThatIsNotAvoided) {
  const std::vector<MessageQueue> queues = {{"t", "a", 0}, {"t", "b", 0}, {"t", "c", 0}};
  BrokerFaults faults;
  faults.Failed("a", ctx.Now());
  QueueChoice choice(sim.runtime().random());
  for (int turn = 0; turn < 3; ++turn) {
    const MessageQueue& chosen =
        choice.Next(queues, /*tried=*/{"a", "b", "c"}, /*busy=*/{"a", "b"}, faults, ctx.Now());
    EXPECT_EQ(chosen.broker_name, "b");
  }
}

// CLIENT-2, museum M29.
SIM_TEST(ClientInstance, HasAnIdOfItsOwn) {
  const ClientOptions options{.name_servers = "10.0.0.9:9876"};
  auto one = ClientInstance::Create(sim.runtime(), options).value();
  auto two = ClientInstance::Create(sim.runtime(), options).value();

  EXPECT_NE(one->client_id(), two->client_id());
  EXPECT_THAT(one->client_id(), HasSubstr(sim.test_machine().ip().ToString() + "@"));
  one->Close(ctx);
  two->Close(ctx);
}

// CLIENT-2.
SIM_TEST(ClientInstance, ShowsItsNameInItsId) {
  auto client = ClientInstance::Create(
                    sim.runtime(), {.name_servers = "10.0.0.9:9876", .instance_name = "till 4@#"})
                    .value();
  EXPECT_THAT(client->client_id(), testing::EndsWith("@till_4__"));
  client->Close(ctx);
}

SIM_TEST(UniqIdSource, TwoOfAProcessMakeDifferentIds) {
  UniqIdSource one(sim.runtime());
  UniqIdSource two(sim.runtime());
  EXPECT_NE(one.Next(), two.Next());
}

// CLIENT-21: whoever looks for a message by its id reads its day there.
SIM_TEST(UniqIdSource, AnIdTellsItsTimeAlsoInTheNextMonth) {
  UniqIdSource ids(sim.runtime());
  for (int month = 0; month < 3; ++month) {
    const WallTime now = sim.runtime().clock().WallNow();
    const wire::UniqId id = wire::UniqId::Parse(ids.Next()).value();
    const WallTime later{now.ms + 1};
    EXPECT_EQ(wire::UniqIdTime(id.span_ms, later, wire::MonthOf(later, minutes(0))), now) << month;
    sim.StepWallClock(sim.test_machine(), hours(31 * 24));
  }
}

// CLIENT-21.
SIM_TEST(UniqIdSource, NeverRepeatsAnIdWhenTheClockIsSetBack) {
  UniqIdSource ids(sim.runtime());
  std::set<std::string> made;
  for (int i = 0; i < 1000; ++i) {
    made.insert(ids.Next());
    sim.StepWallClock(sim.test_machine(), milliseconds(i % 2 == 0 ? -7 : 3));
  }
  EXPECT_THAT(made, SizeIs(1000));
}

// CLIENT-21: their number has 16 bits.
SIM_TEST(UniqIdSource, NeverRepeatsAnIdHoweverManyItMakesAtOneTime) {
  UniqIdSource ids(sim.runtime());
  std::set<std::string> made;
  for (int i = 0; i < 70'000; ++i) made.insert(ids.Next());
  EXPECT_THAT(made, SizeIs(70'000));
}

// "patient-7".hashCode() is -343587985; Java: abs(hash % 8).
SIM_TEST(Producer, AShardingKeyWithANegativeHashGoesWhereJavaSendsIt) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 8);
  ASSERT_TRUE(cluster.Start(ctx));
  Sender sender(ctx, cluster);
  Message message = MessageOf("orders", "x");
  message.sharding_key = "patient-7";
  ASSERT_TRUE(sender->Send(ctx, message).has_value());
  EXPECT_THAT(broker.Bodies("orders", 1), ElementsAre("x"));
}

// Its copy could come after its successor.
SIM_TEST(Producer, ASendBoundToAQueueIsNotRepeatedBecauseItIsNotFlushed) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  ASSERT_TRUE(cluster.Start(ctx));
  broker.SetJudge(
      Only({RequestCode::kSendMessageV2}, {.answer_code = ResponseCode::kFlushDiskTimeout}));
  Sender sender(ctx, cluster, {.group = "senders", .retry_when_not_store_ok = true});
  const SendOptions to_queue{.queue = broker.Queue("orders", 0)};
  ASSERT_TRUE(sender->Send(ctx, MessageOf("orders", "x"), to_queue).has_value());
  EXPECT_THAT(broker.Bodies("orders", 0), ElementsAre("x"));
}

SIM_TEST(Producer, StoredButNotReplicatedIsASuccessWithAStatus) {
  FakeCluster cluster(sim);
  FakeBroker& broker = cluster.AddBroker("broker-a");
  broker.AddTopic("orders", 1);
  ASSERT_TRUE(cluster.Start(ctx));
  Sender sender(ctx, cluster);
  for (const auto& [code, status] :
       {std::pair(ResponseCode::kFlushSlaveTimeout, SendStatus::kFlushSlaveTimeout),
        std::pair(ResponseCode::kSlaveNotAvailable, SendStatus::kSlaveNotAvailable)}) {
    broker.SetJudge(Only({RequestCode::kSendMessageV2}, {.answer_code = code}));
    const auto sent = sender->Send(ctx, MessageOf("orders", "x"));
    ASSERT_TRUE(sent.has_value()) << sent.error().ToString();
    EXPECT_EQ(sent->status, status);
  }
  EXPECT_EQ(broker.received(RequestCode::kSendMessageV2), 2);
}

SIM_TEST(Producer, ANewTopicHasNoMoreQueuesThanTheDefaultTopic) {
  FakeCluster cluster(sim);
  cluster.AddBroker("broker-a").AddTopic("TBW102", 2);
  ASSERT_TRUE(cluster.Start(ctx));
  Sender sender(ctx, cluster);
  EXPECT_THAT(sender->FetchQueues(ctx, "new-topic").value(), SizeIs(2));
}

}  // namespace
}  // namespace rmq::client::producer_test
