// The properties of the policy for space, over random states and over runs of a model store.
#include "store/space/space_policy.h"
#include "store/property_cases_for_test.h"

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <algorithm>
#include <cstdint>
#include <numeric>
#include <optional>

namespace rmq::store {
namespace {

[[maybe_unused]] const bool kCasesAreSet = SetPropertyCases(20'000, 2000);

// From `least` to `most`, both included.
int64_t Between(int64_t least, int64_t most) {
  return *rc::gen::resize(rc::kNominalSize, rc::gen::inRange<int64_t>(least, most + 1));
}

int Percent(int least, int most) {
  return static_cast<int>(Between(least, most));
}

bool Coin() {
  return Between(0, 1) == 1;
}

SpaceLimits AnyLimits() {
  if (Coin()) return {.deletes_early = Coin()};
  return {.delete_expired = Percent(10, 95),
          .delete_early = Percent(30, 85),
          .refuse = Percent(35, 90),
          .deletes_early = Coin()};
}

// Half of the disks hold only a few files, and half are nearly full.
SpaceState AnyState() {
  SpaceState state{.limits = AnyLimits(), .is_time_to_delete = Coin()};
  const int64_t file = state.log.file_size = 4096 * Between(1, 1 << 18);
  const int64_t total = Between(SmallestDisk(file, state.limits), (Coin() ? 9 : 2000) * file);
  state.disk = {.total_bytes = total,
                .used_bytes = Between(Coin() ? 0 : total / 4 * 3, total),
                .root_percent = Between(0, 7) == 0 ? Percent(0, 100) : 0,
                .met_no_space = Between(0, 7) == 0,
                .is_failing = Between(0, 7) == 0};
  state.log.tail_bytes = Between(0, file + (file / 4));
  state.log.needs_next_file = state.log.tail_bytes <= file && Between(0, 7) == 0;
  state.oldest = {.is_complete = Between(0, 3) > 0,
                  .is_expired = Coin(),
                  .is_pinned = Coin(),
                  .is_gone_at_master = Coin()};
  state.group = {.is_master = Coin(), .elects = Coin(), .master_is_full = Coin()};
  if (state.group.elects) {
    if (Coin()) state.group.majority_headroom = Percent(0, Coin() ? 8 : 85);
    state.group.majority_is_short = Between(0, 3) == 0;
    state.group.followers_are_full = Between(0, 3) == 0;
  }
  return state;
}

// Finds the lowest use of the disk at which `holds` is true for the plan. REQUIRES: it is true for
// every higher use, and for a full disk.
int64_t LeastUsedBytes(SpaceState state, bool (*holds)(const SpacePlan&)) {
  int64_t low = 0;
  int64_t high = state.disk.total_bytes;
  while (low < high) {
    state.disk.used_bytes = std::midpoint(low, high);
    if (holds(PlanSpace(state))) {
      high = state.disk.used_bytes;
    } else {
      low = state.disk.used_bytes + 1;
    }
  }
  return low;
}

// A single broker's log on a disk, which does what the policy says.
struct Model {
  SpaceLimits limits;
  int64_t file = 0;
  int64_t total = 0;
  int64_t other_bytes = 0;
  int64_t begin = 0;
  int64_t written = 0;
  int64_t end_of_files = 0;
  int64_t expired_until = 0;
  std::optional<int64_t> timer_at;
  std::optional<int64_t> needed_file;

  [[nodiscard]] int64_t used() const { return other_bytes + end_of_files - begin; }

  [[nodiscard]] SpacePlan Plan() const {
    return PlanSpace(
        {.limits = limits,
         .disk = {.total_bytes = total, .used_bytes = used()},
         .log = {.file_size = file,
                 .tail_bytes = end_of_files - written,
                 .needs_next_file = needed_file == end_of_files},
         .oldest = {.is_complete = begin + file <= written && begin + file < end_of_files,
                    .is_expired = begin + file <= expired_until,
                    .is_pinned = timer_at.value_or(INT64_MAX) < begin + file}});
  }

  void Clean() {
    while (Plan().deletes()) begin += file;
  }

  bool Write(int64_t SpacePlan::* room, int64_t bytes) {
    Clean();
    if (Plan().*room > 0 && Plan().*room < bytes) needed_file = end_of_files;
    Clean();
    if (Plan().*room < bytes) return false;
    if ((written % file) + bytes > file) {
      written += file - (written % file);
      return Write(room, bytes);
    }
    if (written == end_of_files) end_of_files += file;
    written += bytes;
    if (end_of_files - written <= file / 4 && Plan().may_make_next_file) end_of_files += file;
    RC_ASSERT(used() <= total);
    return true;
  }

  bool Send(int64_t bytes) { return Write(&SpacePlan::room_for_sends, bytes); }
};

Model AnyEmptyModel() {
  Model model{.limits = AnyLimits(), .file = 4096 * Between(1, 1 << 18)};
  const int64_t smallest = SmallestDisk(model.file, model.limits);
  model.total = Between(smallest, smallest + (8 * model.file));
  model.other_bytes = Between(0, model.file / 8);
  return model;
}

RC_GTEST_PROP(SpacePolicy, ADiskThatDeletesEarlyTakesTwiceItsSizeWithoutARefusal, ()) {
  Model model = AnyEmptyModel();
  model.limits.deletes_early = true;
  model.limits.delete_early = std::min(model.limits.delete_early, model.limits.refuse);
  const int64_t size = Between(model.file / 16, model.file);
  while (model.written < 2 * model.total) RC_ASSERT(model.Send(size));
}

// The manual says: remove what is foreign, lower fileReservedTime, and let the timer fire.
RC_GTEST_PROP(SpacePolicy, AFullDiskTakesMessagesAgainByTheManual, ()) {
  Model model = AnyEmptyModel();
  const int64_t own_bytes = model.other_bytes;
  const int64_t size = Between(model.file / 16, model.file / 2);
  model.timer_at = 0;
  for (int64_t sends = Between(1, 200); sends > 0 && model.Send(size);) --sends;
  model.other_bytes += Coin() ? model.total - model.used() : Between(0, model.total - model.used());
  for (int sends = 0; sends < 20 && model.Send(size);) ++sends;

  // The timer needs no operator, even on a disk without a free byte.
  RC_ASSERT(model.Write(&SpacePlan::room_for_deliveries, model.file / 16));
  model.timer_at.reset();
  model.other_bytes = own_bytes;
  for (const int64_t until = model.written + model.total; model.written < until;) {
    model.expired_until = model.written;
    RC_ASSERT(model.Send(size));
  }
}

RC_GTEST_PROP(SpacePolicy, NoLimitAndNoOtherMemberRefusesADelivery, ()) {
  const SpaceState state = AnyState();
  const int64_t file = state.log.file_size;
  const int64_t room = PlanSpace(state).room_for_deliveries;
  RC_ASSERT(room >= state.log.tail_bytes - (file / 64));
  if (state.disk.total_bytes - state.disk.used_bytes >= 2 * file) RC_ASSERT(room == kUnlimitedRoom);
}

// SPACE-3.
RC_GTEST_PROP(SpacePolicy, SendsLeaveAReserveEvenAtALeaderThatHandsOver, ()) {
  const SpaceState state = AnyState();
  const SpacePlan plan = PlanSpace(state);
  if (plan.room_for_sends == 0 || plan.room_for_deliveries == kUnlimitedRoom) return;
  RC_ASSERT(plan.room_for_deliveries - plan.room_for_sends >= state.log.file_size / 10);
}

RC_GTEST_PROP(SpacePolicy, AFollowerThatItsGroupNeedsCopiesDeliveries, ()) {
  SpaceState state = AnyState();
  state.group.is_master = false;
  const SpacePlan plan = PlanSpace(state);
  if (state.group.master_is_full || (state.group.elects && !plan.is_relieved)) {
    RC_ASSERT(plan.room_for_copies == plan.room_for_deliveries);
  } else if (!state.group.majority_is_short) {
    RC_ASSERT(plan.room_for_copies == plan.room_for_sends);
  }
}

RC_GTEST_PROP(SpacePolicy, NothingIsDeletedEarlyWhileOtherMembersHaveRoom, ()) {
  SpaceState state = AnyState();
  state.group.majority_headroom = Percent(kHeadroomMargin, kMostHeadroom);
  RC_ASSERT(PlanSpace(state).deletion != Deletion::kEarly);
}

RC_GTEST_PROP(SpacePolicy, WithoutForceAMasterKeepsWhatIsPinnedAndExtractsWhatIsYoung, ()) {
  SpaceState state = AnyState();
  state.limits.deletes_early = false;
  state.group.is_master = true;
  const int64_t reason = Between(0, 2);
  if (reason == 0) state.oldest.is_complete = false;
  if (reason == 1) state.oldest.is_expired = false;
  if (reason == 2) state.oldest.is_pinned = true;
  const SpacePlan plan = PlanSpace(state);
  RC_ASSERT(!plan.deletes() || (reason == 1 && plan.deletion == Deletion::kConsumed));
}

// SPACE-2.
RC_GTEST_PROP(SpacePolicy, AFullDiskOfTheRootDeletesNothingYoungFromTheLog, ()) {
  SpaceState state = AnyState();
  state.oldest.is_expired = state.oldest.is_gone_at_master = false;
  state.group = {};
  state.disk.root_percent = 0;
  const Deletion alone = PlanSpace(state).deletion;
  state.disk.root_percent = 100;
  RC_ASSERT(PlanSpace(state).deletion == alone);
}

RC_GTEST_PROP(SpacePolicy, AFollowerThatIsShortDropsWhatItsMasterHasDropped, ()) {
  SpaceState state = AnyState();
  state.group.is_master = false;
  state.oldest.is_complete = state.oldest.is_gone_at_master = true;
  const int64_t least = LeastUsedBytes(
      state, [](const SpacePlan& plan) { return plan.is_short || plan.refusal != Refusal::kNone; });
  state.disk.used_bytes = Coin() ? least : Between(least, state.disk.total_bytes);
  RC_ASSERT(PlanSpace(state).deletes());
}

RC_GTEST_PROP(SpacePolicy, MakingTheNextFileChangesNoDecision, ()) {
  SpaceState state = AnyState();
  state.log.tail_bytes %= state.log.file_size / 4;
  state.disk.root_percent = std::min(state.disk.root_percent, state.limits.refuse);
  const int64_t too_much =
      LeastUsedBytes(state, [](const SpacePlan& plan) { return !plan.may_make_next_file; });
  state.disk.used_bytes = Coin() ? too_much - 1 : Between(0, too_much - 1);
  const SpacePlan before = PlanSpace(state);
  RC_ASSERT(before.may_make_next_file);
  state.disk.used_bytes += state.log.file_size;
  state.log.tail_bytes += state.log.file_size;
  state.log.needs_next_file = false;
  const SpacePlan after = PlanSpace(state);
  RC_ASSERT(after.headroom == before.headroom);
  RC_ASSERT(after.deletion == before.deletion);
  RC_ASSERT(after.refusal == before.refusal);
}

RC_GTEST_PROP(SpacePolicy, ALeaderHandsOverOnlyToABetterMajority, ()) {
  const SpaceState state = AnyState();
  const SpacePlan plan = PlanSpace(state);
  if (!plan.hands_over) return;
  RC_ASSERT(state.group.is_master && !state.group.majority_is_short);
  RC_ASSERT(state.group.majority_headroom.value_or(-1) >=
            std::max(0, plan.headroom + kHeadroomMargin));
}

// The followers have the same disk and log, but have just deleted what the leader is about to.
RC_GTEST_PROP(SpacePolicy, DisksThatFillAlikeKeepTheirLeader, ()) {
  Model follower = AnyEmptyModel();
  follower.limits = {};
  follower.total = std::max(follower.total, SmallestDisk(follower.file, follower.limits));
  for (int64_t sends = Between(1, 300); sends > 0; --sends) {
    RC_ASSERT(follower.Send(follower.file / 16));
  }
  const Model leader = follower;
  follower.Clean();
  if (follower.begin > leader.begin) RC_ASSERT(follower.Plan().headroom < kHeadroomMargin);
}

TEST(SpacePolicy, TheDefaultFilesNeedADiskOfTwoAndAHalfGibibytes) {
  constexpr int64_t kGiB = int64_t{1} << 30;
  EXPECT_GT(SmallestDisk(kGiB, {}), 2 * kGiB);
  EXPECT_LT(SmallestDisk(kGiB, {}), 5 * kGiB / 2);
}

TEST(SpacePolicy, ForecastsNoFullDiskIfFilesExpireInTime) {
  // 850 bytes may be used, 200 are, and the next file counts from the middle of the last one.
  const SpaceState state{.disk = {.total_bytes = 1000, .used_bytes = 200},
                         .log = {.file_size = 100, .tail_bytes = 80}};
  EXPECT_EQ(TimeUntilShort(state, 120, 10, hours(1)), seconds(63));
  EXPECT_EQ(TimeUntilShort(state, 120, 10, seconds(60)), std::nullopt);
  EXPECT_EQ(TimeUntilShort(state, 120, 0, hours(1)), std::nullopt);
}

}  // namespace
}  // namespace rmq::store
