// A store that Apache's broker has written: BROKER-107, BROKER-114 to BROKER-116, POP-17.
// The records and the names of the files have the form that Apache's broker 5.5.0 writes.

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <set>

#include "broker/pop/pop_for_test.h"

namespace rmq::broker {
namespace {

using testing::AllOf;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;

struct ApachesStore {
  ApachesStore(Context& context, sim::Simulation& sim, KeyValues keys = {})
      : ctx(context), simulation(sim), broker(sim), client(ctx, sim) {
    EXPECT_TRUE(broker.StartAndWait(ctx, std::move(keys)));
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

  // The same for `mqbroker -p`.
  std::string Print(const KeyValues& keys) {
    BrokerOptions options{
        .overrides = {{"storePathRootDir", "/store"}, {"mappedFileSizeCommitLog", "1048576"}}};
    options.overrides.insert(options.overrides.end(), keys.begin(), keys.end());
    Result<std::string> text;
    sim::Process& process =
        simulation.Start(broker.machine(), "print", [&](Context& own, runtime::Runtime& runtime) {
          text = DescribeBrokerConfig(own, runtime, options, /*important_only=*/true);
        });
    simulation.WaitForEnd(ctx, process).value();
    return text.has_value() ? "" : text.error().message();
  }

  // Each directory, and each file with its bytes.
  std::map<std::string, std::string> Listing() {
    sim::Disk& disk = broker.disk();
    disk.SyncEverything();
    const sim::DiskImage image = disk.Image();
    std::map<std::string, std::string> listing;
    for (const std::string& path : image.directories) listing[path] = "a directory";
    for (const std::string& path : disk.ListFiles()) listing[path] = disk.ReadFile(path).value();
    return listing;
  }

  // As Start. Also expects that -p says the same, and that neither changes the store.
  std::string Refusal(const KeyValues& keys = {}) {
    const auto before = Listing();
    const std::string printed = Print(keys);
    std::string refusal = Start(keys);
    broker.Kill();
    EXPECT_EQ(printed, refusal);
    const auto after = Listing();
    std::set<std::string> changed;
    for (const auto& [path, bytes] : before) {
      if (!after.contains(path) || after.at(path) != bytes) changed.insert(path);
    }
    for (const auto& [path, bytes] : after) {
      if (!before.contains(path)) changed.insert(path);
    }
    EXPECT_THAT(changed, IsEmpty()) << refusal;
    return refusal;
  }

  Context& ctx;
  sim::Simulation& simulation;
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
  ASSERT_FALSE(SavedTable(store.broker, "consumerOffset").contains("T@G"));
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
  const std::string refusal = store.Refusal();
  EXPECT_THAT(refusal, HasSubstr("1 transactions for topic T are open in RocksDB"));
  EXPECT_THAT(refusal, HasSubstr("1 timed messages are in RocksDB"));
  EXPECT_THAT(refusal, HasSubstr("kvStore may hold popped messages"));
  EXPECT_THAT(refusal, HasSubstr("acceptDataLoss=true"));

  ASSERT_THAT(store.Start({{"acceptDataLoss", "true"}}), IsEmpty());
  EXPECT_EQ(Dropped(store.client, store.broker).at("left_by_apache"), 1);
  ASSERT_TRUE(store.broker.StopAndWait(ctx));
  EXPECT_THAT(store.Start(), IsEmpty());
}

// BROKER-114.
SIM_TEST(Takeover, LeavesAStoreOfApachesDLedgerUnchangedWhateverTheKeysSay) {
  ApachesStore store(ctx, sim);
  store.AddPoppedTopic();
  store.HandOver();
  sim::Disk& disk = store.broker.disk();
  for (const std::string& name : disk.ListNames("/store/commitlog")) {
    disk.RemoveFile("/store/commitlog/" + name).value();
  }
  disk.WriteFile("/store/dledger-n1/data/00000000000000000000", "entries");
  const auto member = [](const std::string& id, const std::string& accepts_loss) {
    return KeyValues{{"enableDLegerCommitLog", "true"},
                     {"dLegerPeers", "n0-a:1;n1-b:1"},
                     {"dLegerSelfId", id},
                     {"acceptDataLoss", accepts_loss}};
  };
  for (const KeyValues& keys : {member("n1", "false"), member("n1", "true"), member("n0", "true"),
                                KeyValues{}, KeyValues{{"acceptDataLoss", "true"}}}) {
    EXPECT_THAT(store.Refusal(keys), AllOf(HasSubstr("dledger-n1 is a log of Apache's DLedger"),
                                           HasSubstr("storectl import SOURCE TARGET"),
                                           Not(HasSubstr("acceptDataLoss"))));
  }
}

// BROKER-114.
SIM_TEST(Takeover, LeavesAStoreInAnotherFormatUnchangedAndNamesIt) {
  ApachesStore store(ctx, sim);
  store.AddPoppedTopic();
  store.HandOver();
  for (const auto& [file, named] : KeyValues{
           {"consumequeue/000004.log", "consumequeue holds queues in RocksDB"},
           {"consumequeue_rocksdb/000009.sst", "consumequeue_rocksdb holds queues in RocksDB"},
           {"config/topics/000004.log", "config/topics holds tables in RocksDB"},
           {"config/subscriptionGroups/000004.log", "config/subscriptionGroups holds tables"},
           {"config/consumerOffsets/000004.log", "config/consumerOffsets holds tables"},
           {"config/metadata/000004.log", "config/metadata holds tables"},
           {"config/rdb/000004.log", "config/rdb holds tables"},
           {"epochFileCheckpoint", "epochFileCheckpoint shows that the broker ran in controller"},
           {"brokerIdentity", "brokerIdentity shows that the broker ran in controller"}}) {
    store.broker.disk().WriteFile("/store/" + file, "records");
    EXPECT_THAT(store.Refusal({{"acceptDataLoss", "true"}}), HasSubstr(named));
    store.broker.disk().RemoveFile("/store/" + file).value();
  }
  ASSERT_THAT(store.Start(), IsEmpty());
  EXPECT_THAT(store.PopBodies(), ElementsAre("11"));
}

// BROKER-107.
SIM_TEST(Takeover, RefusesCompactedAndTieredMessagesUntilTheOperatorAcceptsTheirLoss) {
  ApachesStore store(ctx, sim);
  store.AddPoppedTopic();
  store.HandOver();
  sim::Disk& disk = store.broker.disk();
  disk.WriteFile("/store/compaction/position-checkpoint", "{}");  // Each of Apache's stores has it.
  EXPECT_THAT(store.Print({}), IsEmpty());

  const std::string compacted = "/store/compaction/compactionLog/T/0/00000000000000000000";
  disk.WriteFile(compacted, "records");
  disk.WriteFile("/store/config/tieredStoreMetadata.json", "{}");
  EXPECT_THAT(store.Refusal(), AllOf(HasSubstr("compaction/compactionLog holds messages"),
                                     HasSubstr("tiered storage"), HasSubstr("acceptDataLoss")));
  EXPECT_THAT(store.Print({{"brokerRole", "SLAVE"}, {"brokerId", "1"}}), IsEmpty());

  ASSERT_THAT(store.Start({{"acceptDataLoss", "true"}}), IsEmpty());
  EXPECT_EQ(disk.ReadFile(compacted).value(), "records");
}

// BROKER-107.
SIM_TEST(Takeover, RecognisesABrokerThatWasKilledBeforeItChangedOurCheckpoint) {
  ApachesStore store(ctx, sim);
  ASSERT_TRUE(store.broker.StopAndWait(ctx));
  store.broker.disk().WriteFile("/store/abort", "");
  store.broker.disk().WriteFile("/store/config/consumerOffset.json", R"({"offsetTable":{}})");
  store.broker.disk().WriteFile("/store/kvStore/000010.log", "records");
  EXPECT_THAT(store.Refusal(), HasSubstr("kvStore may hold popped messages"));
}

// BROKER-115. Apache's broker puts the files into its directories in turn.
SIM_TEST(Takeover, LeavesAStoreUnchangedWhoseLogIsPartlyInOtherDirectories) {
  const KeyValues keys = {{"mappedFileSizeCommitLog", "4096"}};
  ApachesStore store(ctx, sim, keys);
  for (int i = 0; i < 3; ++i) {
    Send(store.client, store.broker, {.body = std::string(2500, 'x')});
    ctx.SleepFor(seconds(1)).value();
  }
  store.HandOver();
  EXPECT_THAT(store.Print(keys), IsEmpty());

  sim::Disk& disk = store.broker.disk();
  const std::vector<std::string> names = disk.ListNames("/store/commitlog");
  const auto several_directories = HasSubstr("in several directories");
  disk.RemoveFile("/store/commitlog/" + names.at(1)).value();
  EXPECT_THAT(store.Refusal(keys), AllOf(HasSubstr(names[1] + ": missing"), several_directories));
  for (size_t i = 2; i < names.size(); ++i) disk.RemoveFile("/store/commitlog/" + names[i]).value();
  EXPECT_THAT(store.Refusal(keys), AllOf(HasSubstr(names[1] + ": missing"), several_directories));
  EXPECT_THAT(store.Refusal({{"storePathCommitLog", "/elsewhere"}}),
              HasSubstr("/elsewhere: there is no log"));
}

// BROKER-116. Earlier releases took such stores over.
SIM_TEST_OPTIONS(Takeover, OpensOurOwnStoreBesideApachesFilesAndWarns, 1, WithWarnings()) {
  ApachesStore store(ctx, sim);
  store.AddPoppedTopic();
  ASSERT_TRUE(store.broker.StopAndWait(ctx));
  for (const std::string file : {"dledger-n0/data/00000000000000000000", "epochFileCheckpoint",
                                 "compaction/compactionLog/T/0/00000000000000000000",
                                 "batchconsumequeue/B/0/00000000000000000000"}) {
    store.broker.disk().WriteFile("/store/" + file, "records");
  }
  ASSERT_THAT(store.Start(), IsEmpty());
  EXPECT_THAT(store.PopBodies(), ElementsAre("11"));
  for (const char* name : {"dledger-n0", "epochFile", "compactionLog", "batchconsumequeue"}) {
    EXPECT_THAT(TheWarnings().lines, testing::Contains(HasSubstr(name)));
  }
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
