// A store in which Apache's broker has left messages in state of its own: BROKER-107, POP-17.
// The records have the form that Apache's broker 5.5.0 writes.

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/pop/pop_for_test.h"

namespace rmq::broker {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

struct ApachesStore {
  ApachesStore(Context& context, sim::Simulation& sim)
      : ctx(context), broker(sim), client(ctx, sim) {
    EXPECT_TRUE(broker.StartAndWait(ctx));
  }

  // `fields` are those of the record that differ from one to the next.
  void AddToReviveLog(const std::string& tag, const std::string& fields, int delay_seconds) {
    Send(client, broker,
         {.topic = "rmq_sys_REVIVE_LOG_c",
          .body =
              fmt::format(R"({{"bn":"broker-a","c":"G","pt":17,"q":0,"so":4,"t":"T",{}}})", fields),
          .properties =
              Property("TAGS", tag) + Property("TIMER_DELAY_SEC", std::to_string(delay_seconds))});
  }

  // Messages 0 to 11, of which Apache's broker has handed out all but the last.
  void AddPoppedTopic() {
    for (int i = 0; i < 12; ++i) Send(client, broker, {.body = std::to_string(i)});
    MakeGroup(client, broker, "G");
    client.Ask(broker, CommitRequest("G", "T", 0, 11));
  }
  std::vector<std::string> PopBodies() { return BodiesOf(client.Ask(broker, PopRequestOf())); }

  // Apache's broker leaves a checkpoint without our positions.
  void HandOver() {
    EXPECT_TRUE(broker.StopAndWait(ctx));
    ErasePositions();
  }
  void ErasePositions() {
    std::string checkpoint = broker.disk().ReadFile("/store/checkpoint").value();
    checkpoint.replace(48, 92, 92, '\0');
    broker.disk().WriteFile("/store/checkpoint", checkpoint);
  }

  // Why the start is refused; empty if it is not.
  std::string Start(KeyValues keys = {}) {
    client.Disconnect(broker);
    if (broker.StartAndWait(ctx, std::move(keys))) return {};
    return broker.error().value_or(Error(ErrorCode::kCancelled, "no error")).message();
  }

  Context& ctx;
  TestBroker broker;
  TestClient client;
};

SIM_TEST(Takeover, DeliversPoppedMessagesWithoutAnAckAgain) {
  ApachesStore store(ctx, sim);
  store.AddPoppedTopic();
  store.AddToReviveLog("ck", R"("bm":1,"d":[0,1,2,3,5,6],"n":6)", 600);
  store.AddToReviveLog("ack", R"("ao":5)", 600);
  store.AddToReviveLog("bAck", R"("ao":0,"aol":[6,9])", 600);
  store.HandOver();
  ASSERT_THAT(store.Start(), IsEmpty());
  store.broker.Kill();
  ASSERT_THAT(store.Start(), IsEmpty());
  EXPECT_EQ(Committed(store.client, store.broker, "G", "T", 0), 7);
  EXPECT_THAT(store.PopBodies(), ElementsAre("7", "10", "11"));
}

SIM_TEST(Takeover, FindsPoppedMessagesOfABrokerThatWasKilledBeforeItsFirstCheckpoint) {
  ApachesStore store(ctx, sim);
  store.AddPoppedTopic();
  store.AddToReviveLog("ck", R"("n":2)", 600);
  store.HandOver();
  store.broker.disk().WriteFile("/store/checkpoint", std::string(4096, '\0'));
  store.broker.disk().WriteFile("/store/abort", "");
  store.broker.disk().WriteFile("/store/config/consumerOffset.json",
                                R"({"offsetTable":{"T@G":{0:11}}})");
  ASSERT_THAT(store.Start(), IsEmpty());
  EXPECT_THAT(store.PopBodies(), ElementsAre("4", "5", "11"));
}

SIM_TEST(Takeover, TakesOnlyTheCheckpointsThatWereNotRevived) {
  ApachesStore store(ctx, sim);
  store.AddPoppedTopic();
  store.AddToReviveLog("ck", R"("d":[0],"n":1)", 1);
  store.AddToReviveLog("ck", R"("d":[1,2],"n":2)", 1);
  ctx.SleepFor(seconds(5)).value();
  MakeGroup(store.client, store.broker, "CID_RMQ_SYS_REVIVE_GROUP");
  store.client.Ask(store.broker,
                   CommitRequest("CID_RMQ_SYS_REVIVE_GROUP", "rmq_sys_REVIVE_LOG_c", 0, 0));
  store.HandOver();
  ASSERT_THAT(store.Start(), IsEmpty());
  EXPECT_THAT(store.PopBodies(), ElementsAre("5", "6", "11"));
}

SIM_TEST(Takeover, DeliversNothingAgainThatWasAcknowledged) {
  ApachesStore store(ctx, sim);
  store.AddPoppedTopic();
  store.AddToReviveLog("ck", R"("n":2)", 600);
  store.AddToReviveLog("bAck", R"("aol":[4,5])", 600);
  store.broker.disk().WriteFile("/store/rocksdbstore/000004.log", "");
  store.HandOver();
  ASSERT_THAT(store.Start(), IsEmpty());
  EXPECT_THAT(store.PopBodies(), ElementsAre("11"));
}

SIM_TEST(Takeover, KeepsTheLeasesOfOurOwnStoreWithADamagedCheckpoint) {
  ApachesStore store(ctx, sim);
  store.AddPoppedTopic();
  ASSERT_THAT(store.PopBodies(), ElementsAre("11"));
  store.HandOver();  // consumerOffset.json stays ours.
  ASSERT_THAT(store.Start(), IsEmpty());
  EXPECT_THAT(store.PopBodies(), IsEmpty());
}

SIM_TEST(Takeover, KeepsTheLeasesOfOurOwnStoreThatHasNotSavedItsOffsetsYet) {
  ApachesStore store(ctx, sim);
  store.AddPoppedTopic();
  ASSERT_THAT(store.PopBodies(), ElementsAre("11"));
  store.broker.Kill();
  ASSERT_FALSE(store.broker.disk().ReadFile("/store/config/consumerOffset.json").has_value());
  store.ErasePositions();
  ASSERT_THAT(store.Start(), IsEmpty());
  EXPECT_THAT(store.PopBodies(), IsEmpty());
}

// The first start is killed before each of its disk operations in turn, until it has begun to
// serve.
SIM_TEST(Takeover, DropsLeasesThatAreOlderThanApachesOffsetsWhereverItIsKilled) {
  ApachesStore store(ctx, sim);
  sim::Disk& disk = store.broker.disk();
  store.AddPoppedTopic();
  ASSERT_THAT(store.PopBodies(), ElementsAre("11"));
  store.HandOver();
  disk.WriteFile("/store/config/consumerOffset.json", R"({"offsetTable":{"T@G":{0:10}}})");
  disk.SyncEverything();
  const sim::DiskImage handed_over = disk.Image();
  for (uint64_t nth = 1;; ++nth) {
    disk.CrashBefore(nth);
    store.broker.Start();
    ctx.SleepFor(seconds(1)).value();
    const bool has_started = store.broker.serving();
    store.broker.Kill();
    disk.Thaw();
    disk.CrashBefore(0);
    ASSERT_THAT(store.Start(), IsEmpty()) << nth;
    ASSERT_THAT(store.PopBodies(), ElementsAre("10", "11")) << nth;
    if (has_started) break;
    store.broker.Kill();
    disk.Restore(handed_over);
  }
}

SIM_TEST(Takeover, PopsTheRetryTopicOfAGroupToItsEnd) {
  ApachesStore store(ctx, sim);
  store.client.Ask(store.broker, CreateTopicRequest("T"));
  for (const char* body : {"a", "b"}) {
    Send(store.client, store.broker, {.topic = "%RETRY%G_T", .body = body});
  }
  MakeGroup(store.client, store.broker, "G");
  store.client.Ask(store.broker, CommitRequest("G", "%RETRY%G_T", 0, 1));
  store.HandOver();
  ASSERT_THAT(store.Start(), IsEmpty());
  const auto popped = DeliveriesOf(store.client.Ask(store.broker, PopRequestOf()));
  ASSERT_EQ(popped.size(), 1);
  EXPECT_EQ(popped[0].body, "b");
  store.client.Ask(store.broker,
                   wire::MakeRequest(wire::RequestCode::kAckMessage, AckHeaderOf(popped[0])));
  EXPECT_EQ(Committed(store.client, store.broker, "G", "%RETRY%G_T", 0), 2);
}

SIM_TEST(Takeover, RefusesWhatWaitsInRocksDbUntilTheOperatorAcceptsItsLoss) {
  ApachesStore store(ctx, sim);
  for (const char* id : {"open", "ended"}) {
    Send(store.client, store.broker,
         {.topic = "RMQ_SYS_ROCKSDB_TRANS_HALF_TOPIC",
          .properties = Property("__transactionId__", id) + Property("REAL_TOPIC", "T")});
  }
  Send(store.client, store.broker,
       {.topic = "RMQ_SYS_ROCKSDB_TRANS_OP_HALF_TOPIC",
        .properties = Property("__transactionId__", "ended")});
  Send(store.client, store.broker, {.properties = Property("TIMER_DELAY_SEC", "600")});
  store.HandOver();
  store.broker.disk().WriteFile("/store/config/timercheck", "");
  store.broker.disk().WriteFile("/store/rocksdbstore/000013.sst", "records");
  store.broker.disk().WriteFile("/store/kvStore/000010.log", "records");
  const std::string refusal = store.Start();
  EXPECT_THAT(refusal, HasSubstr("1 transactions for topic T are open in RocksDB"));
  EXPECT_THAT(refusal, HasSubstr("1 timed messages are in RocksDB"));
  EXPECT_THAT(refusal, HasSubstr("kvStore may hold popped messages"));
  EXPECT_THAT(refusal, HasSubstr("acceptDataLoss=true"));
  EXPECT_EQ(store.Start(), refusal);

  ASSERT_THAT(store.Start({{"acceptDataLoss", "true"}}), IsEmpty());
  EXPECT_EQ(Dropped(store.client, store.broker).at("left_by_apache"), 1);
  ASSERT_TRUE(store.broker.StopAndWait(ctx));
  EXPECT_THAT(store.Start(), IsEmpty());
}

// ACCESS-22.
SIM_TEST_OPTIONS(Takeover, NamesTheCommandsThatBringApachesUsersOver, 1, WithWarnings()) {
  ApachesStore store(ctx, sim);
  for (const std::string records : {"", "records"}) {
    ASSERT_TRUE(store.broker.StopAndWait(ctx));
    store.broker.disk().WriteFile("/store/config/users/000004.log", records);
    ASSERT_THAT(store.Start(), IsEmpty());
    EXPECT_THAT(
        TheWarnings().lines,
        testing::Contains(HasSubstr("copyUser and copyAcl")).Times(records.empty() ? 0 : 1));
  }
}

}  // namespace
}  // namespace rmq::broker
