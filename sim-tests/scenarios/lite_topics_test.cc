// Lite topics, purges, repeated sends and strict locks, with our mqadmin, our client and replicas.
#include "harness/cluster/broker_view.h"
#include "scenarios/mqadmin_desk.h"
#include "scenarios/replica_scenario.h"
#include "wire/client_bodies.h"

namespace rmq::simtest {
namespace {

using testing::AllOf;
using testing::HasSubstr;

// LITE-12, RETAIN-17.
SIM_TEST(LiteCommands, ShowLiteTopicsAndTheirLag) {
  MqadminDesk desk(ctx, sim);
  desk.Ok("updateTopic -c sim -t chats -a +message.type=LITE,+lite.topic.expiration=30");
  desk.Ok(
      "updateSubGroup -c sim -g all --attributes +lite.bind.topic=chats,+lite.sub.wildcard=true");
  for (const std::string body : {"a1", "a2", "b1"}) {
    SendToQueue(ctx, desk.client(), desk.cluster().broker_at(0), "chats", 0, body,
                LiteProperties(body, body.substr(0, 1)))
        .value();
  }
  desk.SleepFor(seconds(1));
  EXPECT_THAT(desk.Ok("getBrokerLiteInfo -c sim -d"),
              AllOf(desk.Has("$A default 20000 2 0 "), HasSubstr(R"(Topic Meta: {"chats":30})")));
  EXPECT_THAT(desk.Ok("getParentTopicInfo -p chats"), HasSubstr("broker-a 30 2 2 [all]\n"));
  EXPECT_THAT(desk.Ok("getLiteTopicInfo -p chats -l a"), HasSubstr("broker-a 0 2 "));
  EXPECT_THAT(desk.Ok("getLiteClientInfo -p chats -g all -c nobody"), HasSubstr("broker-b N/A"));
  EXPECT_THAT(desk.Ok("getLiteGroupInfo -p chats -g all"),
              AllOf(HasSubstr("Total Lag Count: 3\n"), HasSubstr("\n1 a 2 ")));
  EXPECT_THAT(desk.Ok("triggerLiteDispatch -p chats -g all"), HasSubstr("broker-b dispatched"));
  EXPECT_THAT(desk.Ok("consumerProgress -g all"), HasSubstr("Consume Diff Total: 3"));
  EXPECT_THAT(desk.Ok("printMsg -t %LMQ%$chats$b -l chats"), HasSubstr("BODY: b1"));

  EXPECT_THAT(desk.Ok("purgeTopic -c sim -t chats"),
              desk.Has("purged 3 messages of topic [chats] at $A.\n"));
  EXPECT_THAT(desk.Ok("getLiteGroupInfo -p chats -g all"), HasSubstr("Total Lag Count: 0\n"));
}

// DEDUP-4, DEDUP-6.
SIM_TEST(RepeatedSend, OfOurProducerGoesToTheBrokerThatMayHaveIt) {
  MqadminDesk desk(ctx, sim, {{"flushDiskType", "SYNC_FLUSH"}});
  desk.Ok("updateTopic -c sim -t orders -r 1 -w 1 -a +dedup.window=10m");
  desk.SleepFor(seconds(40));
  const auto producer =
      client::Producer::Create(desk.client(),
                               {.group = "p", .send_timeout = seconds(30), .retries = 100})
          .value();
  const auto stored = [&](int broker) {
    const std::string address = desk.cluster().broker_address(broker);
    const auto queues = client::FetchTopicStats(ctx, desk.client(), address, "orders").value();
    return static_cast<size_t>(queues.offset_table.begin()->second.max_offset);
  };
  // The kills come before the write, between write and answer, and after the answer.
  constexpr size_t kSends = 40;
  for (size_t i = 0; i < kSends; ++i) {
    runtime::TaskGroup killer(ctx);
    killer.Spawn("kill", [&](Context& own) {
      own.SleepFor(microseconds(20 * i * i)).value();
      for (const int broker : {0, 1}) {
        desk.cluster().KillBroker(broker);
        desk.cluster().StartBroker(broker);
      }
    });
    EXPECT_TRUE(producer->Send(ctx, {.topic = "orders", .body = Bytes::Copy("m")}).has_value());
    killer.Wait();
    desk.SleepFor(seconds(5));
    ASSERT_EQ(stored(0) + stored(1), i + 1);
  }
  producer->Close(ctx);
}

// BROKER-139
SIM_TEST(StrictLock, IsGrantedOnlyWhileAMajorityHasIt) {
  ReplicaScenario pair(ctx, sim, SyncPair({{"lockInStrictMode", "true"}, {"totalReplicas", "2"}}));
  const int master = pair.Begin();
  const auto locks = [&] {
    wire::RemotingCommand request = wire::MakeRequest(wire::RequestCode::kLockBatchMq);
    request.body = Bytes::Copy(wire::ToJson(wire::LockBatchRequestBody{
        .client_id = "me", .consumer_group = "billing", .mq_set = {{pair.kTopic, "broker-a", 0}}}));
    const wire::RemotingCommand answer = pair.Ask(master, std::move(request));
    return !wire::FromJson<wire::LockBatchResponseBody>(answer.body).value().lock_ok_mq_set.empty();
  };
  EXPECT_TRUE(locks());
  pair.group().Kill(1 - master);
  pair.SleepFor(seconds(1));
  EXPECT_FALSE(locks());
}

}  // namespace
}  // namespace rmq::simtest
