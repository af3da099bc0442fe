#include "store/files/primary_file.h"

#include <gmock/gmock.h>

#include "sim/sim_test.h"

namespace rmq::store {
namespace {

constexpr std::string_view kPrimaryPath = "store/config/primary";

Result<void> NoteReplica(Context& ctx, PrimaryFile& file, const std::string& text) {
  return file.Update(ctx, [&](PrimaryState& state) { state.replica = text; });
}

Result<void> NoteReplica(Context& ctx, sim::Simulation& sim, const std::string& text) {
  PrimaryFile file(sim.runtime(), "store");
  return NoteReplica(ctx, file, text);
}

// What a start finds, or "error".
std::string NotedReplica(Context& ctx, sim::Simulation& sim) {
  sim.disk().DropCache();
  PrimaryFile file(sim.runtime(), "store");
  return file.Load(ctx).has_value() ? file.state().replica : "error";
}

// STATE-10, STATE-12.
SIM_TEST(PrimaryFile, RepairsAnyByteOfEitherCopy) {
  NoteReplica(ctx, sim, "vote").value();
  for (unsigned at = 0; at < 160; ++at) {
    for (const unsigned copy : {0U, 4096U}) {
      sim.disk().RotBit(kPrimaryPath, copy + at, at % 8).value();
      ASSERT_EQ(NotedReplica(ctx, sim), "vote") << copy + at;
    }
  }
}

// STATE-11.
SIM_TEST(PrimaryFile, IsWrittenOnAFullDiskUntilItsSparePagesAreUsed) {
  NoteReplica(ctx, sim, std::string(30'000, 'a')).value();
  NoteReplica(ctx, sim, std::string(60'000, 'b')).value();
  sim.disk().SetCapacity(sim.disk().used_bytes());
  ASSERT_TRUE(NoteReplica(ctx, sim, std::string(76'000, 'c')).has_value());
  EXPECT_EQ(NoteReplica(ctx, sim, std::string(90'000, 'd')).error().code(), ErrorCode::kNoSpace);
  EXPECT_TRUE(NotedReplica(ctx, sim) == std::string(76'000, 'c'));
}

// STATE-11. Two updates in a row end at their nth operations, and then the power fails.
SIM_TEST_SEEDS(PrimaryFile, HasAWholeStateAfterInterruptedUpdates, 10) {
  for (uint64_t first = 1; first < 12; ++first) {
    for (uint64_t second = 1; second < 12; ++second) {
      sim.disk().Wipe();
      PrimaryFile file(sim.runtime(), "store");
      NoteReplica(ctx, file, std::string(5000, 'a')).value();
      char oldest = 'a';
      for (const auto& [nth, letter] : {std::pair(first, 'b'), std::pair(second, 'c')}) {
        sim.disk().FailNthOperation(nth);
        if (NoteReplica(ctx, file, std::string(5000, letter)).has_value()) oldest = letter;
        sim.disk().CancelPlannedFailures();
      }
      sim.disk().CutPower();
      const std::string found = NotedReplica(ctx, sim);
      ASSERT_EQ(found.size(), 5000U) << first << " " << second;
      EXPECT_TRUE(found == std::string(5000, found[0]));
      EXPECT_GE(found[0], oldest);
    }
  }
}

// STATE-12.
SIM_TEST(PrimaryFile, IsNotBlankBecauseOfABadSector) {
  NoteReplica(ctx, sim, "vote").value();
  sim.disk().BreakSector(kPrimaryPath, 0).value();
  EXPECT_EQ(NotedReplica(ctx, sim), "vote");
  for (const unsigned at : {0U, 4096U}) sim.disk().BreakSector(kPrimaryPath, at).value();
  EXPECT_EQ(NotedReplica(ctx, sim), "error");
}

SIM_TEST(PrimaryFile, OfAStoreInUseIsLeftAlone) {
  NoteReplica(ctx, sim, "vote").value();
  const auto root = sim.files().OpenDirectory(ctx, "store", /*create=*/false).value();
  const auto lock = root->Lock(ctx, "lock").value();
  const Result<void> updated =
      PrimaryFile(sim.runtime(), "store").UpdateUnopened(ctx, [](PrimaryState& state) {
        state = {};
      });
  EXPECT_EQ(updated.error().code(), ErrorCode::kAlreadyExists);
  EXPECT_EQ(NotedReplica(ctx, sim), "vote");
}

}  // namespace
}  // namespace rmq::store
