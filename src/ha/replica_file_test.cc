#include "ha/replica_file.h"

#include <fmt/format.h>
#include <gmock/gmock.h>

#include "sim/sim_test.h"
#include "store/files/replica_reset.h"
#include "wire/checksum.h"

namespace rmq::ha {
namespace {

using testing::HasSubstr;

constexpr std::string_view kOldFilePath = "store/config/replica.json";
constexpr std::string_view kPrimaryPath = "store/config/primary";

Result<void> SaveState(Context& ctx, sim::Simulation& sim, const ReplicaState& state) {
  store::PrimaryFile primary(sim.runtime(), "store");
  return WriteReplicaState(ctx, primary, state, raft::LogIntegrity::Suspected());
}

Result<FoundReplicaState> FoundAtStart(Context& ctx, sim::Simulation& sim) {
  sim.disk().DropCache();
  store::PrimaryFile primary(sim.runtime(), "store");
  return ReadReplicaState(ctx, primary);
}

// -1: the start fails.
int64_t TermAtStart(Context& ctx, sim::Simulation& sim) {
  const auto found = FoundAtStart(ctx, sim);
  return found.has_value() ? found->state.term : -1;
}

// Leaves term 4 in both files, as release 0.4.0 does. Returns their text.
std::string WriteOldFiles(sim::Simulation& sim) {
  constexpr std::string_view kRest = R"("storeId":"a1","term":4,"votedFor":"n1","whole":true})";
  const std::string text =
      fmt::format("{{\n\t\"checksum\":\"rmq-crc-{:08x}\",{}", wire::Crc32(AsBytes(kRest)), kRest);
  sim.disk().WriteFile(kPrimaryPath, store::EncodePrimaryFile({.replica = text}));
  sim.disk().WriteFile(kOldFilePath, text);
  return text;
}

void CorruptBothCopies(sim::Simulation& sim) {
  for (const unsigned at : {30U, 4126U}) sim.disk().RotBit(kPrimaryPath, at, 0).value();
}

// HA-11.
SIM_TEST(ReplicaState, TakesAVoteOnAFullDisk) {
  SaveState(ctx, sim, {.term = 4}).value();
  sim.disk().SetCapacity(sim.disk().used_bytes());
  SaveState(ctx, sim, {.term = 5}).value();
  sim.disk().CutPowerLosingEverythingPending();
  EXPECT_EQ(TermAtStart(ctx, sim), 5);
  EXPECT_FALSE(sim.disk().HasFile(kOldFilePath));
}

// HA-19, STATE-12.
SIM_TEST(ReplicaState, IsMissedAtEachStartAfterBothCopiesWereCorrupt) {
  SaveState(ctx, sim, {.term = 4}).value();
  sim.disk().WriteFile("store/config/committed", "a mark");
  CorruptBothCopies(sim);
  sim.disk().DropCache();
  store::PrimaryFile(sim.runtime(), "store")
      .Update(ctx, [](store::PrimaryState& state) { state.boot_id = "next"; })
      .value();
  EXPECT_THAT(FoundAtStart(ctx, sim).error().message(), HasSubstr("storectl reset-replica"));
  store::ResetReplica(ctx, sim.runtime(), "store").value();
  EXPECT_EQ(TermAtStart(ctx, sim), 0);
}

// HA-19.
SIM_TEST(ReplicaState, IsNotMissedAtABrokerThatHasNeverHadAReplica) {
  sim.disk().WriteFile(kPrimaryPath, "garbage");
  EXPECT_EQ(TermAtStart(ctx, sim), 0);
}

// HA-19.
SIM_TEST(OldReplicaFile, IsTakenOverAndRemoved) {
  WriteOldFiles(sim);
  EXPECT_EQ(TermAtStart(ctx, sim), 4);
  sim.disk().CutPowerLosingEverythingPending();
  EXPECT_FALSE(sim.disk().HasFile(kOldFilePath));
  const FoundReplicaState found = FoundAtStart(ctx, sim).value();
  EXPECT_TRUE(found.state == ReplicaState({.term = 4, .voted_for = "n1", .store_id = "a1"}));
  EXPECT_FALSE(found.integrity.is_suspect());
}

// HA-19.
SIM_TEST(OldReplicaFile, ResetsTheMemberIfItIsDeletedBeforeTheFirstStart) {
  WriteOldFiles(sim);
  sim.disk().RemoveFile(kOldFilePath).value();
  EXPECT_EQ(TermAtStart(ctx, sim), 0);
}

// HA-19.
SIM_TEST(OldReplicaFile, TakesAnEditOnlyBeforeTheFirstStart) {
  WriteOldFiles(sim);
  sim.disk().WriteFile(kOldFilePath, R"({"term":7})");
  EXPECT_EQ(TermAtStart(ctx, sim), 7);
  sim.disk().WriteFile(kOldFilePath, R"({"term":3})");
  EXPECT_EQ(TermAtStart(ctx, sim), 7);
  EXPECT_FALSE(sim.disk().HasFile(kOldFilePath));
}

// HA-19.
SIM_TEST(OldReplicaFile, StaysWhileTheDiskHasNoRoomForAPrimaryFile) {
  sim.disk().WriteFile(kOldFilePath, R"({"term":3,"wasSlave":true})");
  sim.disk().SetCapacity(sim.disk().used_bytes());
  store::PrimaryFile primary(sim.runtime(), "store");
  for (int read = 0; read < 2; ++read) {
    EXPECT_EQ(ReadReplicaState(ctx, primary).value().state.term, 3);
    EXPECT_TRUE(sim.disk().HasFile(kOldFilePath));
  }

  sim.disk().SetCapacity(1 << 30);
  EXPECT_EQ(TermAtStart(ctx, sim), 3);
  EXPECT_FALSE(sim.disk().HasFile(kOldFilePath));
  const FoundReplicaState found = FoundAtStart(ctx, sim).value();
  EXPECT_EQ(found.state.voted_for, kMasterMemberId);
  EXPECT_TRUE(found.integrity.is_suspect());
}

// HA-19.
SIM_TEST(OldReplicaFile, IsNotBelievedWithAChangedBit) {
  const std::string good = WriteOldFiles(sim);
  for (size_t bit = 0; bit < 8 * good.size(); ++bit) {
    std::string bad = WriteOldFiles(sim);
    bad[bit / 8] = static_cast<char>(bad[bit / 8] ^ (1 << (bit % 8)));
    sim.disk().WriteFile(kOldFilePath, bad);
    EXPECT_EQ(TermAtStart(ctx, sim), 4) << bit;
    sim.disk().RemoveFile(kPrimaryPath).value();
    sim.disk().WriteFile(kOldFilePath, bad);
    EXPECT_EQ(TermAtStart(ctx, sim), -1) << bit;
  }
}

// HA-19, STATE-12.
SIM_TEST(OldReplicaFile, StandsInForACorruptPrimaryFile) {
  WriteOldFiles(sim);
  CorruptBothCopies(sim);
  EXPECT_EQ(TermAtStart(ctx, sim), 4);
}

// STORECTL-21.
SIM_TEST(ResetReplica, RemovesTheStateAndLeavesASuspectLogSuspect) {
  SaveState(ctx, sim, {.term = 4}).value();
  store::ResetReplica(ctx, sim.runtime(), "store").value();
  sim.disk().CutPowerLosingEverythingPending();
  const FoundReplicaState found = FoundAtStart(ctx, sim).value();
  EXPECT_FALSE(found.is_stored);
  EXPECT_TRUE(found.integrity.is_suspect());
}

// STORECTL-21.
SIM_TEST(ResetReplica, RemovesAnOldFileToo) {
  WriteOldFiles(sim);
  store::ResetReplica(ctx, sim.runtime(), "store").value();
  EXPECT_EQ(TermAtStart(ctx, sim), 0);
}

// STORECTL-22.
SIM_TEST(ResetIdentity, RemovesOnlyTheMembersOwnId) {
  ReplicaState state{.epochs = {{.term = 4, .number = 1, .id = 9}},
                     .term = 4,
                     .voted_for = "a1",
                     .roster = {{.id = "1", .store_id = "a1"}},
                     .store_id = "a1"};
  SaveState(ctx, sim, state).value();
  store::ResetIdentity(ctx, sim.runtime(), "store").value();
  state.store_id.clear();
  EXPECT_TRUE(FoundAtStart(ctx, sim).value().state == state);
  EXPECT_THAT(store::ResetIdentity(ctx, sim.runtime(), "store").error().message(),
              HasSubstr("has no identity"));
}

// STORECTL-22.
SIM_TEST(ResetIdentity, NamesTheEditForAStoreOfAnEarlierRelease) {
  WriteOldFiles(sim);
  EXPECT_THAT(store::ResetIdentity(ctx, sim.runtime(), "store").error().message(),
              HasSubstr("remove the line checksum"));
}

// STORECTL-23.
SIM_TEST(ResetReplica, RefusesAStoreInUseAndADirectoryThatIsNoStore) {
  SaveState(ctx, sim, {.term = 4, .store_id = "a1"}).value();
  sim.disk().WriteFile("other/config/notes", "text");
  const auto root = sim.files().OpenDirectory(ctx, "store", /*create=*/false).value();
  const auto lock = root->Lock(ctx, "lock").value();
  for (const auto reset : {store::ResetReplica, store::ResetIdentity}) {
    EXPECT_THAT(reset(ctx, sim.runtime(), "store").error().message(), HasSubstr("is in use"));
    EXPECT_EQ(reset(ctx, sim.runtime(), "other").error().code(), ErrorCode::kNotFound);
    EXPECT_EQ(reset(ctx, sim.runtime(), "missing").error().code(), ErrorCode::kNotFound);
  }
  EXPECT_FALSE(sim.disk().HasFile("other/lock"));
  EXPECT_EQ(FoundAtStart(ctx, sim).value().state.store_id, "a1");
}

}  // namespace
}  // namespace rmq::ha
