// The table of losses and deletions, and the snapshots of releases with other tables.
#include "broker/tables/rewinds.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/broker_for_test.h"
#include "broker/tables/metadata.h"
#include "store/files/primary_file.h"

namespace rmq::broker {
namespace {

using testing::HasSubstr;
using testing::Not;

constexpr std::string_view kFileOfOldEnds = "/store/config/recoveredEnds.json";

void ApplyPart(Rewinds& table, const LossPart& part) {
  table.Apply(table.Encode({.loss = part}).json, {}).value();
}

// -1: the group may read at `offset` of queue 0 of `topic`.
int64_t RewoundTo(TestClient& client, const TestBroker& broker, int64_t offset,
                  const std::string& topic = "T") {
  const auto answer = client.Ask(broker, PullRequestOf({.topic = topic, .offset = offset}));
  const bool is_moved = answer.response_code() == wire::ResponseCode::kPullOffsetMoved;
  return is_moved ? Number(answer, "nextBeginOffset") : -1;
}

// BROKER-130.
TEST(Rewinds, TheEndsOf80000QueuesFitIntoRecordsAndCountWithTheLast) {
  constexpr size_t kLimit = 256 << 10;
  QueueEnds ends;
  for (int queue = 0; queue < 40'000; ++queue) {
    ends["wide"][queue] = INT64_MAX - queue;
    ends[fmt::format("{:t>127}", queue)][0] = queue;
  }
  Rewinds table;
  for (const LossPart& part : SplitLoss(ends, CommitLogOffset{700}, kLimit)) {
    EXPECT_LE(wire::ToJson(part.ends).size(), kLimit);
    EXPECT_EQ(table.state().ends, std::nullopt);
    ApplyPart(table, part);
  }
  EXPECT_TRUE(table.state().ends == ends);
  EXPECT_EQ(table.state().loss_at, 700);
}

// BROKER-130.
SIM_TEST(Rewinds, ALossWithAMissingRecordCountsOnlyWhenItComesAgain) {
  const QueueEnds ends = {{"A", {{0, 1}}}, {"B", {{0, 2}}}, {"C", {{0, 3}}}};
  const std::vector<LossPart> parts = SplitLoss(ends, CommitLogOffset{700}, /*max_size=*/1);
  ASSERT_EQ(parts.size(), 3U);
  Rewinds table;
  ApplyPart(table, parts[0]);
  ApplyPart(table, parts[2]);
  EXPECT_EQ(table.state().ends, std::nullopt);

  ApplyPart(table, parts[0]);
  Rewinds replica;
  replica.Restore(ctx, JsonOf(ctx, table), {}).value();
  ApplyPart(replica, parts[1]);
  ApplyPart(replica, parts[2]);
  EXPECT_EQ(replica.state().ends, ends);
}

// BROKER-132.
TEST(Rewinds, KeepsASecondDeletionThatOvertakesTheEndOfTheFirst) {
  Rewinds table;
  table.Observe("topics", R"({"remove":["T","U"]})", {.store_time = WallTime{10}});
  table.Observe("topics", R"({"remove":["T"]})", {.store_time = WallTime{20}});
  table.Apply(table.Encode({.forget_deletions = {{"T", 10}, {"U", 10}}}).json, {}).value();
  EXPECT_EQ(table.state().deleted, (DeletionTimes{{"T", 20}}));
}

// BROKER-130, BROKER-131, BROKER-132.
SIM_TEST(Rewinds, ALossIsInTheLogUntilItsWindowHasPassed) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx, {{"flushConsumerOffsetInterval", "3600000"}}));
  for (int i = 0; i < 3; ++i) Send(client, broker, {});
  ctx.SleepFor(seconds(20)).value();
  broker.PowerCut();
  client.Disconnect(broker);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  for (int i = 3; i < 9; ++i) ASSERT_EQ(Send(client, broker, {}), i);
  ctx.SleepFor(seconds(1)).value();
  broker.Kill();
  client.Disconnect(broker);
  const std::string primary = broker.disk().ReadFile("/store/config/primary").value();
  EXPECT_EQ(store::DecodePrimaryFile(primary).value().integrity.unrecorded_loss(), std::nullopt);
  EXPECT_THAT(SavedTable(broker, "rewinds"), Not(HasSubstr(R"("T")")));
  EXPECT_FALSE(broker.disk().HasFile(kFileOfOldEnds));

  ASSERT_TRUE(broker.StartAndWait(ctx));
  EXPECT_EQ(RewoundTo(client, broker, 7), 3);
  EXPECT_THAT(SavedTable(broker, "rewinds"), HasSubstr(R"("T")"));
  ctx.SleepFor(minutes(11)).value();
  ASSERT_TRUE(broker.StopAndWait(ctx));
  EXPECT_THAT(SavedTable(broker, "rewinds"), Not(HasSubstr(R"("T")")));
}

// BROKER-130. The log's files are so small that the ends need several records.
SIM_TEST(Rewinds, ALossOfManyQueuesOutlastsARestart) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  const auto topic = [](int number) { return fmt::format("{:t>120}", number); };
  ASSERT_TRUE(
      broker.StartAndWait(ctx, {{"mappedFileSizeCommitLog", "8192"}, {"maxMessageSize", "4096"}}));
  for (int i = 0; i < 100; ++i) ASSERT_EQ(Send(client, broker, {.topic = topic(i)}), 0);
  ctx.SleepFor(seconds(20)).value();
  broker.PowerCut();
  client.Disconnect(broker);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  for (const int i : {0, 99}) ASSERT_EQ(Send(client, broker, {.topic = topic(i)}), 1);
  ASSERT_TRUE(broker.StopAndWait(ctx));
  client.Disconnect(broker);
  EXPECT_THAT(SavedTable(broker, "rewinds"), HasSubstr(topic(99)));
  ASSERT_TRUE(broker.StartAndWait(ctx));
  for (const int i : {0, 99}) EXPECT_EQ(RewoundTo(client, broker, 2, topic(i)), 1);
}

// BROKER-133.
SIM_TEST(Rewinds, AreTakenFromTheFileOfAnEarlierReleaseOnce) {
  TestBroker broker(sim);
  TestClient client(ctx, sim);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  for (int i = 0; i < 5; ++i) Send(client, broker, {});
  ASSERT_TRUE(broker.StopAndWait(ctx));
  broker.disk().WriteFile(
      kFileOfOldEnds,
      fmt::format(R"({{"lost":true,"ends":{{"T":{{"0":2}}}},"deleted":{{"U":{}}}}})",
                  sim.runtime().clock().WallNow().ms));
  for (int start = 0; start < 2; ++start) {
    client.Disconnect(broker);
    ASSERT_TRUE(broker.StartAndWait(ctx));
    EXPECT_FALSE(broker.disk().HasFile(kFileOfOldEnds));
    EXPECT_EQ(RewoundTo(client, broker, 4), 2);
    broker.Kill();
  }
  client.Disconnect(broker);
  ASSERT_TRUE(broker.StartAndWait(ctx));
  ctx.SleepFor(minutes(11)).value();
  Send(client, broker, {.topic = "U"});
  EXPECT_EQ(RewoundTo(client, broker, 4), -1);
  EXPECT_EQ(RewoundTo(client, broker, 1, "U"), 0);
}

// META-16.
SIM_TEST(Rewinds, StayWhenASnapshotLacksATable) {
  BrokerConfig config;
  config.store_root = "store";
  const auto store =
      store::MessageStore::Open(ctx, sim.runtime(), config.ToStoreOptions(int64_t{1} << 30))
          .value();
  ClientTable clients(ctx.executor(), nullptr);
  Metadata master(sim.runtime(), config, *store, clients);
  Metadata slave(sim.runtime(), config, *store, clients);
  slave.Load(ctx).value();
  for (StateMachine* table : master.log().tables()) table->Rebase(CommitLogOffset{500});
  master.rewinds().Adopt(QueueEnds{{"T", {{0, 2}}}}, {{"U", 10}});
  const std::string snapshot(master.TakeSnapshot(ctx).value().text());

  slave.InstallSnapshot(ctx, snapshot + "ofALaterRelease {}\n").value();
  EXPECT_EQ(slave.rewinds().state().ends, master.rewinds().state().ends);
  EXPECT_EQ(slave.log().state_id(), master.log().state_id());

  const Result<void> partial =
      slave.InstallSnapshot(ctx, snapshot.substr(0, snapshot.find("\nrewinds ") + 1));
  ASSERT_FALSE(partial.has_value());
  EXPECT_THAT(partial.error().message(), HasSubstr("stop all brokers of this replica group"));
  EXPECT_EQ(slave.rewinds().state().ends, master.rewinds().state().ends);
  store->Close(ctx).value();
}

}  // namespace
}  // namespace rmq::broker
