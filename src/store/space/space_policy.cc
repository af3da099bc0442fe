#include "store/space/space_policy.h"

#include <algorithm>

#include "base/assert.h"

namespace rmq::store {
namespace {

// SPACE-4. Sends leave this part of the last file to deliveries, and those leave a smaller one to
// metadata records.
constexpr int64_t kPartKeptFromSends = 8;
constexpr int64_t kPartKeptFromDeliveries = 64;

int64_t BytesAt(int percent, int64_t total_bytes) {
  return (total_bytes / 100 * percent) + (total_bytes % 100 * percent / 100);
}

// SPACE-1. Counting the next file any earlier would delete messages sooner than necessary.
int64_t ClaimedBytes(const SpaceState& state) {
  const LogFigures& log = state.log;
  const bool is_next_due = log.needs_next_file || log.tail_bytes < log.file_size / 2;
  return state.disk.used_bytes + (is_next_due ? log.file_size : 0);
}

// SPACE-2. The deletion of a log file hardly helps the disk of the root, if that is another one.
bool WantsEarlyDeletion(const SpaceState& state) {
  const SpaceLimits& limits = state.limits;
  const int64_t claimed = ClaimedBytes(state);
  const bool is_above = claimed > BytesAt(limits.delete_early, state.disk.total_bytes);
  if (limits.deletes_early) return is_above;
  if (limits.delete_early >= limits.refuse) return false;
  // On a disk of a few files, the limits leave no room for the extract of a whole one.
  const int64_t largest_extract = state.log.file_size + (state.log.file_size / 4);
  return is_above || claimed + largest_extract > state.disk.total_bytes ||
         state.group.followers_are_full;
}

// KEPT-5. The log needs two files, and a third is free while it is extracted.
int64_t RoomToKeep(const SpaceState& state) {
  if (state.limits.deletes_early) return kUnlimitedRoom;
  const DiskFigures& disk = state.disk;
  const int percent = std::min(state.limits.delete_early, state.limits.refuse);
  const int64_t room = BytesAt(percent, disk.total_bytes) - (disk.used_bytes - disk.own_bytes);
  return std::max(room - (3 * state.log.file_size), state.log.file_size);
}

bool IsAbove(int percent, int64_t bytes, const DiskFigures& disk) {
  return bytes > BytesAt(percent, disk.total_bytes) || disk.root_percent > percent;
}

// The limit at which the store first does something that its users notice.
int ShortPercent(const SpaceLimits& limits) {
  return limits.deletes_early ? std::min(limits.delete_early, limits.refuse) : limits.refuse;
}

// SPACE-6. Only whole files count. A member that deletes a file for each new one therefore reports
// 0 all the time, and does not seem to have room just after a deletion.
int32_t HeadroomOf(const SpaceState& state) {
  const DiskFigures& disk = state.disk;
  if (disk.is_failing) return kLeastHeadroom;
  const int limit = ShortPercent(state.limits);
  const int64_t claimed = ClaimedBytes(state);
  const int64_t spare = BytesAt(limit, disk.total_bytes) - claimed;
  const int64_t in_whole_files = spare - (spare % state.log.file_size);
  const int of_log = spare < 0
                         ? limit - UsedPercent(claimed, disk.total_bytes)
                         : 100 - UsedPercent(disk.total_bytes - in_whole_files, disk.total_bytes);
  return std::max(std::min(of_log, limit - disk.root_percent), kLeastHeadroom);
}

// What the disk holds beyond its limits, if that `part` of the last file stays free.
int64_t RoomBeyondLimits(const SpaceState& state, int64_t part) {
  const LogFigures& log = state.log;
  const int64_t kept = log.file_size / part;
  const int64_t free_bytes = state.disk.total_bytes - state.disk.used_bytes;
  // A batch never goes beyond the end of its file, so a next file is a reserve of its own.
  const bool has_next_file =
      log.tail_bytes > log.file_size ||
      free_bytes >= log.file_size + (log.file_size / kPartKeptFromDeliveries);
  return has_next_file ? kUnlimitedRoom : std::max<int64_t>(log.tail_bytes - kept, 0);
}

// SPACE-3, SPACE-4: what the disk alone has room for.
void PlanRoom(const SpaceState& state, SpacePlan& plan) {
  const DiskFigures& disk = state.disk;
  const LogFigures& log = state.log;
  plan.may_make_next_file = !IsAbove(state.limits.refuse, disk.used_bytes + log.file_size, disk);
  if (IsAbove(state.limits.refuse, disk.used_bytes, disk)) {
    plan.refusal = Refusal::kAboveLimit;
  } else if (plan.may_make_next_file || log.tail_bytes > log.file_size) {
    plan.room_for_sends = kUnlimitedRoom;
  } else if (const int64_t room = log.tail_bytes - (log.file_size / kPartKeptFromSends);
             room > 0 && !log.needs_next_file) {
    plan.room_for_sends = room;
  } else {
    plan.refusal = Refusal::kNoNextFile;
  }
  plan.room_for_deliveries =
      std::max(plan.room_for_sends, RoomBeyondLimits(state, kPartKeptFromDeliveries));
}

// SPACE-2. `others_have_room` forbids only the deletion of what the master still has.
Deletion PlanDeletion(const SpaceState& state, const SpacePlan& plan, bool others_have_room) {
  const OldestFile& oldest = state.oldest;
  if (!oldest.is_complete) return Deletion::kStillWritten;
  if (oldest.is_expired && !oldest.is_pinned && plan.wants_expired) return Deletion::kExpired;
  if (oldest.is_gone_at_master && !state.group.is_master && plan.is_short &&
      !oldest.lacks_extract) {
    return Deletion::kGoneAtMaster;
  }
  if (!others_have_room && WantsEarlyDeletion(state)) {
    if (state.limits.deletes_early) return Deletion::kEarly;
    if (!oldest.is_pinned) return Deletion::kConsumed;
  }
  if (oldest.is_pinned) return Deletion::kPinned;
  return oldest.is_expired ? Deletion::kNotTimeYet : Deletion::kNotExpired;
}

// SPACE-7. A majority that deletes early itself has no room to offer. It is still better than a
// disk that takes nothing.
bool IsRelieved(const SpaceState& state, const SpacePlan& plan) {
  if (!state.group.majority_headroom.has_value() || plan.headroom >= 0) return false;
  const int32_t majority = *state.group.majority_headroom;
  if (majority >= kHeadroomMargin) return true;
  const bool takes_nothing = state.disk.is_failing || plan.is_stuck ||
                             (state.group.is_master && plan.refusal == Refusal::kAboveLimit);
  return takes_nothing && plan.headroom + kHeadroomMargin <= majority;
}

// SPACE-5, SPACE-8: what the replica group changes about the room.
void PlanForGroup(const SpaceState& state, SpacePlan& plan) {
  const GroupFigures& group = state.group;
  const bool is_spare = plan.is_relieved && !group.majority_is_short;
  const bool is_needed = group.master_is_full || (group.elects && !is_spare);
  plan.room_for_copies = is_needed ? plan.room_for_deliveries : plan.room_for_sends;
  if (!group.is_master) return;
  plan.hands_over = is_spare;
  if (plan.hands_over) {
    plan.room_for_sends =
        std::max(plan.room_for_sends, RoomBeyondLimits(state, kPartKeptFromSends));
    if (plan.room_for_sends > 0) plan.refusal = Refusal::kNone;
  } else if (group.followers_are_full && !plan.refuses()) {
    plan.room_for_sends = 0;
    plan.refusal = Refusal::kFollowersAreFull;
  }
  plan.awaits_deletion = plan.awaits_deletion && plan.refusal == Refusal::kNoNextFile;
}

}  // namespace

SpaceLimits SpaceLimits::Of(const RetentionOptions& options) {
  return {.delete_expired = options.max_used_percent,
          .delete_early = options.forced_percent,
          .refuse = options.refused_percent,
          .deletes_early = options.forced_enabled};
}

SpacePlan PlanSpace(const SpaceState& state) {
  RMQ_ASSERT(state.log.file_size > 0);
  RMQ_ASSERT(state.disk.used_bytes >= 0);
  RMQ_ASSERT(state.disk.used_bytes <= state.disk.total_bytes);
  SpacePlan plan;
  const int64_t claimed = ClaimedBytes(state);
  plan.is_short = IsAbove(ShortPercent(state.limits), claimed, state.disk);
  plan.wants_expired = state.is_time_to_delete || state.disk.met_no_space || plan.is_short ||
                       WantsEarlyDeletion(state) ||
                       IsAbove(state.limits.delete_expired, claimed, state.disk);
  plan.headroom = HeadroomOf(state);
  plan.room_to_keep = RoomToKeep(state);
  PlanRoom(state, plan);

  plan.deletion = PlanDeletion(state, plan, /*others_have_room=*/false);
  plan.is_stuck = plan.refusal != Refusal::kNone && !plan.deletes();
  plan.is_relieved = IsRelieved(state, plan);
  if (plan.is_relieved) plan.deletion = PlanDeletion(state, plan, /*others_have_room=*/true);
  plan.awaits_deletion = plan.refusal == Refusal::kNoNextFile && plan.deletes();
  PlanForGroup(state, plan);

  RMQ_ASSERT((plan.room_for_sends == 0) == (plan.refusal != Refusal::kNone));
  RMQ_ASSERT(plan.room_for_sends <= plan.room_for_deliveries);
  return plan;
}

int UsedPercent(int64_t used_bytes, int64_t total_bytes) {
  if (total_bytes == 0) return 100;
  constexpr __int128 kMost = 1000;
  const __int128 scaled = (static_cast<__int128>(used_bytes) * 100) + total_bytes - 1;
  return static_cast<int>(std::min(scaled / total_bytes, kMost));
}

// A file can be deleted only when the log goes on in the next one. Queues need some space, too.
int64_t SmallestDisk(int64_t file_size, const SpaceLimits& limits) {
  const int64_t needed = (2 * file_size) + (file_size / kPartKeptFromSends);
  return ((needed * 100) + limits.refuse - 1) / limits.refuse;
}

std::optional<seconds> TimeUntilShort(const SpaceState& state, int64_t log_bytes,
                                      int64_t bytes_per_second, milliseconds retention_time) {
  const int limit = ShortPercent(state.limits);
  if (IsAbove(limit, ClaimedBytes(state), state.disk)) return seconds(0);
  const LogFigures& log = state.log;
  const int64_t spare = BytesAt(limit, state.disk.total_bytes) - state.disk.used_bytes;
  const int64_t room = spare - (spare % log.file_size) + log.tail_bytes - (log.file_size / 2);
  // The oldest file stays until its newest message has expired.
  const int64_t kept_bytes = room + log_bytes - log.file_size;
  if (bytes_per_second < 1 || kept_bytes / bytes_per_second >= retention_time / seconds(1)) {
    return std::nullopt;
  }
  return seconds(room / bytes_per_second);
}

}  // namespace rmq::store
