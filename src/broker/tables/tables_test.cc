// What the tables make of changes that cross each other on their way into the log.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/tables/last_run.h"
#include "broker/tables/metadata.h"
#include "broker/tables/tables_for_test.h"
#include "wire/name_rules.h"

namespace rmq::broker {
namespace {

using testing::IsEmpty;

std::set<MessageQueue> OneQueue() {
  return {{.topic = "T", .broker_name = "b", .queue_id = 0}};
}

std::unique_ptr<store::MessageStore> OpenStore(Context& ctx, runtime::Runtime& runtime,
                                               const BrokerConfig& config) {
  return store::MessageStore::Open(ctx, runtime, config.ToStoreOptions(int64_t{1} << 30)).value();
}

bool Holds(TestTables& tables, const std::string& group, const std::string& client) {
  return !tables.locks.Renew(group, client, OneQueue()).empty();
}

bool TryLock(TestTables& tables, const std::string& group, const std::string& client) {
  if (const auto grant = tables.locks.Grant(group, client, OneQueue())) tables.Apply(*grant);
  return Holds(tables, group, client);
}

// BROKER-35.
SIM_TEST(QueueLocks, OfGroupsAreIndependent) {
  TestTables tables(ctx, sim);
  EXPECT_TRUE(TryLock(tables, "G", "one"));
  EXPECT_TRUE(TryLock(tables, "H", "two"));
  ctx.SleepFor(seconds(59)).value();
  EXPECT_FALSE(TryLock(tables, "G", "two"));
  ctx.SleepFor(seconds(2)).value();
  EXPECT_TRUE(TryLock(tables, "G", "two"));
}

// META-11.
SIM_TEST(QueueLocks, GoToTheFirstOfTwoGrantsThatAreProposedTogether) {
  TestTables tables(ctx, sim);
  ASSERT_TRUE(TryLock(tables, "G", "lapsed"));
  ctx.SleepFor(seconds(61)).value();
  const std::optional<TableChange> first = tables.locks.Grant("G", "one", OneQueue());
  const std::optional<TableChange> second = tables.locks.Grant("G", "two", OneQueue());
  ASSERT_TRUE(first.has_value() && second.has_value());
  tables.Apply(first.value_or(TableChange{}));
  tables.Apply(second.value_or(TableChange{}));
  EXPECT_TRUE(Holds(tables, "G", "one"));
  EXPECT_FALSE(Holds(tables, "G", "two"));
}

// META-10.
SIM_TEST(ConsumerOffsets, AreNotTakenBackByTheMastersOwnRecord) {
  TestTables tables(ctx, sim);
  tables.offsets.Commit("G", "T", 0, QueueOffset{5});
  const std::vector<OffsetsChange> changes = tables.offsets.TakeUnlogged(1000);
  ASSERT_EQ(changes.size(), 1U);
  tables.offsets.Commit("G", "T", 0, QueueOffset{9});
  tables.Apply(tables.offsets.Encode(changes[0]), /*own=*/true);
  EXPECT_EQ(tables.offsets.OffsetOf("G", "T", 0), QueueOffset{9});
  EXPECT_TRUE(tables.offsets.has_unlogged());
}

// META-10.
SIM_TEST(ConsumerOffsets, ThatDoNotMoveNeedNoRecord) {
  TestTables tables(ctx, sim);
  tables.Apply(tables.offsets.Encode({.commit = {{"T@G", {{0, 5}}}}}));
  tables.offsets.Commit("G", "T", 0, QueueOffset{5});
  EXPECT_THAT(tables.offsets.TakeUnlogged(1000), IsEmpty());
}

// META-10.
SIM_TEST(ConsumerOffsets, AreSplitIntoRecordsThatFitAFile) {
  constexpr size_t kMaxSize = 2000;
  TestTables tables(ctx, sim);
  for (int32_t queue = 0; queue < 1000; ++queue) {
    tables.offsets.Commit("G", "T", queue, QueueOffset{INT64_MAX});
  }
  size_t count = 0;
  for (const OffsetsChange& change : tables.offsets.TakeUnlogged(kMaxSize)) {
    EXPECT_LE(tables.offsets.Encode(change).json.size(), kMaxSize);
    count += change.commit.at("T@G").size();
  }
  EXPECT_EQ(count, 1000U);
}

// Apache's broker fails on a number as a key inside a field that it does not know.
SIM_TEST(ConsumerOffsets, HaveNumbersAsKeysInApachesFieldAlone) {
  TestTables tables(ctx, sim);
  tables.offsets.Commit("G", "T", 0, QueueOffset{90});
  tables.Apply(tables.offsets.Encode({.reset = OffsetTable{{"T@G", {{1, 10}}}}}));
  const std::string file = JsonOf(ctx, tables.offsets);
  EXPECT_THAT(file, testing::EndsWith(R"("offsetTable":{"T@G":{0:90,1:10}},)"
                                      R"("pendingResets":[{"key":"T@G","offset":10,"queueId":1}],)"
                                      R"("unlogged":[{"key":"T@G","offset":90,"queueId":0}]})"));

  TestTables restarted(ctx, sim);
  ASSERT_TRUE(restarted.offsets.Restore(ctx, file, {}).has_value());
  EXPECT_EQ(JsonOf(ctx, restarted.offsets), file);
}

// HA-43.
SIM_TEST(ConsumerOffsets, OfASlaveThatHasMissedAResetAreNotTaken) {
  TestTables master(ctx, sim);
  TestTables slave(ctx, sim);
  slave.offsets.Commit("G", "T", 0, QueueOffset{90});
  master.Apply(master.offsets.Encode({.reset = OffsetTable{{"T@G", {{0, 10}}}}}));
  ASSERT_TRUE(master.offsets.RaiseToUnlogged(slave.offsets.UnloggedToJson()).has_value());
  EXPECT_EQ(master.offsets.OffsetOf("G", "T", 0), QueueOffset{10});
}

// META-4.
SIM_TEST(Topics, ThatASendMakesDoNotReplaceThoseOfAnOperator) {
  TestTables tables(ctx, sim);
  tables.Apply(tables.topics.Encode({.put = {{.read_queue_nums = 2, .topic_name = "T"}}}));
  tables.Apply(tables.topics.Encode({.create = {{.read_queue_nums = 4, .topic_name = "T"}}}));
  EXPECT_EQ(tables.topics.Find("T")->read_queue_nums, 2);
}

// META-15.
SIM_TEST(ConsumerOffsets, OfAMasterAreInItsSnapshotOnlyAsTheirRecordsHaveThem) {
  TestTables master(ctx, sim);
  TestTables replica(ctx, sim);
  const auto apply = [&](const OffsetsChange& change) {
    master.Apply(master.offsets.Encode(change), /*own=*/true);
    replica.Apply(replica.offsets.Encode(change));
  };
  master.offsets.BecomeMaster(/*term=*/1);
  apply({.reset = OffsetTable{{"T@G", {{1, 10}}}}});
  master.offsets.Commit("G", "T", 0, QueueOffset{5});
  const OffsetsChange first = master.offsets.TakeUnlogged(1000).at(0);
  master.offsets.Commit("G", "T", 0, QueueOffset{9});
  master.offsets.Commit("G", "T", 1, QueueOffset{11});
  master.offsets.Commit("H", "T", 0, QueueOffset{1});
  EXPECT_EQ(JsonOf(ctx, master.offsets), JsonOf(ctx, replica.offsets));
  apply(first);
  EXPECT_EQ(JsonOf(ctx, master.offsets), JsonOf(ctx, replica.offsets));
  EXPECT_EQ(master.offsets.OffsetOf("G", "T", 0), QueueOffset{9});

  master.offsets.BecomeReplica();
  EXPECT_EQ(JsonOf(ctx, master.offsets), JsonOf(ctx, replica.offsets));
  EXPECT_EQ(master.offsets.OffsetOf("G", "T", 0), QueueOffset{5});
  EXPECT_FALSE(master.offsets.has_unlogged());
}

// META-15.
SIM_TEST(PopLeases, OfAMasterAreInItsSnapshotOnlyAsTheirRecordsHaveThem) {
  BrokerConfig config;
  config.store_root = "store";
  const auto store = OpenStore(ctx, sim.runtime(), config);
  ClientTable clients(ctx.executor(), nullptr);
  Metadata metadata(sim.runtime(), config, *store, clients);
  metadata.Load(ctx).value();
  Cursors& cursors = metadata.cursors();
  cursors.AdoptLeases({{.key = "T@G", .next = 0}});
  metadata.BecomeMaster(ctx, /*term=*/1, /*diverged=*/false).value();
  metadata.Start();
  cursors.Submit({.key = "T@G", .from = 0, .next = 3});
  EXPECT_THAT(JsonOf(ctx, cursors.pending_records()), testing::HasSubstr(R"("next":0)"));
  ctx.SleepFor(seconds(1)).value();
  cursors.Submit({.key = "T@G", .from = 3, .next = 7});
  EXPECT_THAT(JsonOf(ctx, cursors.pending_records()), testing::HasSubstr(R"("next":3)"));
  EXPECT_EQ(cursors.LeasesOf("T@G", 0)->next(), 7);

  metadata.log().BecomeReplica();
  EXPECT_EQ(cursors.LeasesOf("T@G", 0)->next(), 3);
  metadata.Stop(ctx);
  store->Close(ctx).value();
}

// META-15. A table that is no master's keeps its commits unlogged, as a slave's does.
SIM_TEST(ConsumerOffsets, AreUnloggedInASnapshotUntilTheirRecordIsApplied) {
  TestTables leader(ctx, sim);
  TestTables follower(ctx, sim);
  leader.offsets.Commit("G", "T", 0, QueueOffset{5});
  const OffsetsChange change = leader.offsets.TakeUnlogged(1000).at(0);
  follower.offsets.Restore(ctx, JsonOf(ctx, leader.offsets), {}).value();
  EXPECT_TRUE(follower.offsets.has_unlogged());

  leader.Apply(leader.offsets.Encode(change), /*own=*/true);
  follower.offsets.Restore(ctx, JsonOf(ctx, leader.offsets), {}).value();
  EXPECT_FALSE(follower.offsets.has_unlogged());
}

// HA-14. A slave may be promoted before it has copied the commits that this progress passes over.
SIM_TEST(ConsumerOffsets, OfTransactionsReachASlaveOnlyWithTheirRecord) {
  BrokerConfig config;
  config.store_root = "store";
  const auto store = OpenStore(ctx, sim.runtime(), config);
  ClientTable clients(ctx.executor(), nullptr);
  Metadata master(sim.runtime(), config, *store, clients);
  Metadata slave(sim.runtime(), config, *store, clients);
  slave.Load(ctx).value();
  const auto progress_at_slave = [&] {
    const Bytes snapshot = master.TakeSnapshot(ctx).value();
    slave.InstallSnapshot(ctx, snapshot.text()).value();
    return slave.cursors().OffsetOf(wire::kTransGroup, wire::kTransHalfTopic, 0);
  };
  Cursors& offsets = master.cursors();
  offsets.Commit(wire::kTransGroup, wire::kTransHalfTopic, 0, QueueOffset{5});
  EXPECT_EQ(progress_at_slave(), std::nullopt);

  offsets.Apply(offsets.Encode(offsets.TakeUnlogged(1000).at(0)).json, {.own = true}).value();
  EXPECT_EQ(progress_at_slave(), QueueOffset{5});
  store->Close(ctx).value();
}

// BROKER-55, BROKER-133. The process of release 0.2 was killed, and the machine has run on.
SIM_TEST(LastRun, TakesTheBootIdAndTheMarksOfAnEarlierRelease) {
  for (const std::string mark : {"other", "unnoted", "accepted"}) {
    BrokerConfig config;
    config.store_root = mark;
    const auto store = OpenStore(ctx, sim.runtime(), config);
    const std::string stem = mark + "/config/recoveredEnds.";
    sim.disk().WriteFile(stem + "json",
                         R"({"asyncFlush":true,"bootId":")" + sim.runtime().boot_id() + "\"}");
    sim.disk().WriteFile(stem + mark, "");
    store::PrimaryFile primary(sim.runtime(), mark);
    LastRun last_run(primary);
    last_run.Begin(ctx, sim.runtime(), {.aborted = true}).value();
    EXPECT_EQ(primary.state().integrity.is_suspect(), mark != "other") << mark;
    EXPECT_EQ(primary.state().boot_id, sim.runtime().boot_id());

    ClientTable clients(ctx.executor(), nullptr);
    Metadata metadata(sim.runtime(), config, *store, clients);
    metadata.Load(ctx).value();
    last_run.TakeOverEnds(ctx, *store, metadata, /*is_replica=*/false).value();
    EXPECT_EQ(metadata.rewinds().state().ends.has_value(), mark == "unnoted") << mark;
    EXPECT_EQ(sim.disk().HasFile(stem + mark), mark == "other") << mark;
    store->Close(ctx).value();
  }
}

}  // namespace
}  // namespace rmq::broker
