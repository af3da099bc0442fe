// DiskUse knows how full the store's disks are, and whether the store takes messages: above
// refused_percent it doesn't, and it does again as soon as there is space (RETAIN-6).
//
// Retention measures at every look; the append fiber measures again before it refuses, so that
// nobody is refused for a reason that is gone. Part of one MessageStore, on its executor.
#pragma once

#include <string>

#include "base/result.h"
#include "runtime/file_system.h"
#include "runtime/runtime.h"
#include "store/store_options.h"

namespace rmq::store {

// DLEDGER-18: a disk's headroom is the percentage points that are left until its store deletes
// early or refuses messages. A failing disk has the least.
inline constexpr int32_t kLeastHeadroom = -100;
inline constexpr int32_t kMostHeadroom = 100;
// A smaller difference moves no leadership: disks of one size fill at the same pace.
inline constexpr int32_t kHeadroomMargin = 5;

class DiskUse {
 public:
  // `options` outlives it and may change.
  DiskUse(runtime::Runtime& runtime, const RetentionOptions& options)
      : runtime_(runtime), options_(options) {}

  // The directories whose disks count; they exist.
  void Watch(std::string log_path, std::string root_path);

  // Looks at the disks. After a failure the last values stay.
  Result<void> Measure(Context& ctx);
  // kNoSpace, with path, use and limit, while there is too little. Looks again first.
  Result<void> CheckWritable(Context& ctx);

  // An operation has met a full disk, whatever the measure says: what has expired may go until
  // ForgetNoSpace.
  void NoteNoSpace() { no_space_ = true; }
  void ForgetNoSpace() { no_space_ = false; }

  // As measured last. Of the fuller disk.
  int used_percent() const { return fullest_.percent; }
  // Limits outside of what Apache allows count as the nearest that is.
  bool above_max_used() const;
  bool above_forced() const;
  bool full() const { return full_; }
  // An append has failed. The disk counts as failing for some seconds, or until one succeeds.
  void NoteFailedAppend(const Error& why);
  void NoteAppend() { failing_until_ = Tick{}; }
  // -1 until the disks have been measured.
  int32_t headroom() const;
  // Says that the disk is failing or has no headroom. Empty: neither.
  std::string Trouble() const;
  // Each disk of some majority of the group has at least this headroom. That counts for 10 s.
  void NoteHeadroomOfMajority(int32_t headroom);
  // This disk is full or failing, and a majority has clearly better ones: the group does not need
  // it.
  bool is_relieved() const;
  // By the last news alone.
  bool majority_has_headroom() const { return majority_has_headroom_; }

  // "/store/commitlog: 91 % of the disk are used"
  std::string ToString() const;

 private:
  struct Use {
    std::string path;
    int percent = 0;  // rounded up
  };
  int forced_percent() const;
  int refused_percent() const;
  bool has_trouble() const { return is_failing() || (measured_ && headroom() < 0); }
  bool is_failing() const { return runtime_.clock().Now() < failing_until_; }

  runtime::Runtime& runtime_;
  const RetentionOptions& options_;
  std::string log_path_;
  std::string root_path_;
  Use fullest_;
  bool measured_ = false;
  bool full_ = false;
  bool no_space_ = false;
  std::string failure_;
  Tick failing_until_;
  bool majority_has_headroom_ = false;
  int32_t majority_headroom_ = 0;
  Tick majority_known_until_;
};

}  // namespace rmq::store
