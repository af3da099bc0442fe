// A store in which Apache's broker has left what only it would deliver: BROKER-107.
// The records have the form that Apache's broker 5.5.0 writes.

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/broker_for_test.h"

namespace rmq::broker {
namespace {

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
          .body = fmt::format(R"({{"bn":"broker-a","c":"G","pt":17,"q":0,"so":40,"t":"T",{}}})",
                              fields),
          .properties =
              Property("TAGS", tag) + Property("TIMER_DELAY_SEC", std::to_string(delay_seconds))});
  }

  // Apache's broker leaves a checkpoint without our positions.
  void HandOver() {
    EXPECT_TRUE(broker.StopAndWait(ctx));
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

SIM_TEST(Takeover, RefusesPoppedMessagesWithoutAnAckUntilTheOperatorAcceptsTheirLoss) {
  ApachesStore store(ctx, sim);
  store.AddToReviveLog("ck", R"("bm":1,"d":[0,1,2,3,5,7],"n":6)", 600);
  store.AddToReviveLog("ack", R"("ao":41)", 600);
  store.AddToReviveLog("bAck", R"("ao":0,"aol":[42,45])", 600);
  store.HandOver();
  const std::string refusal = store.Start();
  EXPECT_THAT(refusal, HasSubstr("Group G has popped 2 messages of topic T"));
  EXPECT_THAT(refusal, HasSubstr("acceptDataLoss=true"));
  EXPECT_EQ(store.Start(), refusal);

  ASSERT_THAT(store.Start({{"acceptDataLoss", "true"}}), IsEmpty());
  EXPECT_EQ(Dropped(store.client, store.broker), (DropCounts{{"left_by_apache", 2}}));
  ASSERT_TRUE(store.broker.StopAndWait(ctx));
  EXPECT_THAT(store.Start(), IsEmpty());
}

SIM_TEST(Takeover, CountsOnlyTheCheckpointsThatWereNotRevived) {
  ApachesStore store(ctx, sim);
  store.AddToReviveLog("ck", R"("d":[0],"n":1)", 1);
  store.AddToReviveLog("ck", R"("d":[1,2,3],"n":3)", 1);
  ctx.SleepFor(seconds(5)).value();
  MakeGroup(store.client, store.broker, "CID_RMQ_SYS_REVIVE_GROUP");
  store.client.Ask(store.broker,
                   CommitRequest("CID_RMQ_SYS_REVIVE_GROUP", "rmq_sys_REVIVE_LOG_c", 0, 0));
  store.HandOver();
  EXPECT_THAT(store.Start(), HasSubstr("popped 3 messages"));
}

SIM_TEST(Takeover, TakesAStoreWhosePoppedMessagesAreAllAcknowledged) {
  ApachesStore store(ctx, sim);
  store.AddToReviveLog("ck", R"("n":2)", 600);
  store.AddToReviveLog("bAck", R"("aol":[40,41])", 600);
  store.broker.disk().WriteFile("/store/rocksdbstore/000004.log", "");
  store.HandOver();
  EXPECT_THAT(store.Start(), IsEmpty());
}

SIM_TEST(Takeover, RefusesRetriesThatOnlyPopReads) {
  ApachesStore store(ctx, sim);
  for (int i = 0; i < 3; ++i) Send(store.client, store.broker, {.topic = "%RETRY%G_T"});
  MakeGroup(store.client, store.broker, "G");
  store.client.Ask(store.broker, CommitRequest("G", "%RETRY%G_T", 0, 1));
  store.HandOver();
  EXPECT_THAT(store.Start(), HasSubstr("Group G has yet to pop 2 retries in %RETRY%G_T"));
}

SIM_TEST(Takeover, RefusesWhatWaitsInRocksDb) {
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
}

}  // namespace
}  // namespace rmq::broker
