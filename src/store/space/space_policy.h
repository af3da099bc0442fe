// The policy for disk space. One pure function decides what a store deletes, what it refuses and
// whether it hands over its leadership. Retention, the appender and replication only carry that
// out, so that their rules can't block one another.
//
//   │ old file │ … │ current file: written │ tail │ next file, not made yet │
//
// Log files get their full size when they are made. So the disk fills in steps of one file, and the
// tail of the last file can be written even on a full disk. The end of that tail is reserved for
// the work that frees space. Rules: spec/store/space.md.
#pragma once

#include <cstdint>
#include <optional>

#include "base/time.h"
#include "store/store_options.h"

namespace rmq::store {

// SPACE-6. Members of a replica group compare their disks by these percentage points.
inline constexpr int32_t kLeastHeadroom = -100;
inline constexpr int32_t kMostHeadroom = 100;
// A smaller difference moves no leadership, because disks of one size fill at the same pace.
inline constexpr int32_t kHeadroomMargin = 5;

inline constexpr int64_t kUnlimitedRoom = INT64_MAX;

// Percentages of the disk.
struct SpaceLimits {
  static SpaceLimits Of(const RetentionOptions& options);

  int delete_expired = 75;    // diskMaxUsedSpaceRatio
  int delete_early = 85;      // diskSpaceCleanForciblyRatio
  int refuse = 90;            // diskSpaceWarningLevelRatio
  bool deletes_early = true;  // cleanFileForciblyEnable
};

struct DiskFigures {
  int64_t total_bytes = 0;  // of the log's disk
  int64_t used_bytes = 0;
  int64_t own_bytes = 0;      // the part of those that log files and extracts take
  int root_percent = 0;       // The use of the disk of queues and index, if that is another one.
  bool met_no_space = false;  // A write has failed with ENOSPC, whatever the figures say.
  bool is_failing = false;    // An append has failed a moment ago.
};

struct LogFigures {
  int64_t file_size = 1;
  int64_t tail_bytes = 0;        // not yet written, in the files that exist
  bool needs_next_file = false;  // A record has not fitted in the tail.
};

struct OldestFile {
  bool is_complete = false;  // The log goes on in a later file, and all of this one is readable.
  bool is_expired = false;
  bool is_pinned = false;  // It has a record that is still needed, such as a waiting timer.
  bool is_gone_at_master = false;
  bool lacks_extract = false;  // Its extract has just failed. Then it is pinned, too.
};

// What this member knows of its replica group. A single broker is a master that knows nothing.
struct GroupFigures {
  bool is_master = true;
  bool elects = false;
  // Each disk of some majority had at least this headroom a moment ago. It is never negative.
  std::optional<int32_t> majority_headroom;
  bool majority_is_short = false;   // The latest news is worse than that.
  bool followers_are_full = false;  // At a leader: too few members have room to commit a message.
  // At a follower: its master refuses sends, and is at most one file ahead.
  bool master_is_full = false;
};

struct SpaceState {
  SpaceLimits limits;
  DiskFigures disk;
  LogFigures log;
  OldestFile oldest;
  GroupFigures group;
  bool is_time_to_delete = false;  // It is an hour of deleteWhen, or an operator has asked.
};

// Whether the oldest file is deleted now, and why or why not.
enum class Deletion : uint8_t {
  kExpired,
  kGoneAtMaster,
  kConsumed,  // Its other messages go into an extract.
  kEarly,
  // The file stays for one of these reasons.
  kStillWritten,
  kPinned,
  kNotExpired,
  kNotTimeYet,
};

enum class Refusal : uint8_t {
  kNone,
  kAboveLimit,
  kNoNextFile,  // The next file would take the disk above the limit.
  kFollowersAreFull,
};

struct SpacePlan {
  Deletion deletion = Deletion::kStillWritten;
  // Whether an expired file would be deleted now. If not, its age need not be known.
  bool wants_expired = false;

  // How many more bytes the log takes of each kind. Metadata records are always tried.
  int64_t room_for_sends = 0;
  int64_t room_for_deliveries = 0;   // of timers and delays, and the ends of transactions
  int64_t room_for_copies = 0;       // at a follower
  Refusal refusal = Refusal::kNone;  // why there is no room for sends
  // The deletion that is planned will end the refusal, so sends should wait for it.
  bool awaits_deletion = false;
  bool may_make_next_file = false;  // ahead of its time

  // KEPT-5: the most bytes that can be kept while the log still has room to go on.
  int64_t room_to_keep = kUnlimitedRoom;

  int32_t headroom = 0;
  bool is_short = false;  // The disk is above the limit at which it deletes early or refuses.
  // This disk refuses sends, and this member can't delete anything to end that.
  bool is_stuck = false;
  // This disk is short or failing, and the replica group does not need it.
  bool is_relieved = false;
  bool hands_over = false;

  [[nodiscard]] bool deletes() const { return deletion <= Deletion::kEarly; }
  [[nodiscard]] bool refuses() const { return refusal != Refusal::kNone && !awaits_deletion; }
};

// REQUIRES: 0 <= used_bytes <= total_bytes, and file_size > 0.
SpacePlan PlanSpace(const SpaceState& state);

// Rounded up, as Apache's broker does it. A disk of no size is full.
int UsedPercent(int64_t used_bytes, int64_t total_bytes);

// SPACE-9: the smallest disk on which a log with such files can go on for ever.
int64_t SmallestDisk(int64_t file_size, const SpaceLimits& limits);

// SPACE-10: when the store will have to delete early or refuse, if the log goes on growing by
// `bytes_per_second`. Empty: never, because files expire in time. `log_bytes` are those written.
std::optional<seconds> TimeUntilShort(const SpaceState& state, int64_t log_bytes,
                                      int64_t bytes_per_second, milliseconds retention_time);

}  // namespace rmq::store
