// DiskUse knows how full the store's disks are, and whether the store takes messages: above
// refused_percent it doesn't, and it does again as soon as there is space (RETAIN-6).
//
// Retention measures at every look; the append fiber measures again before it refuses, so that
// nobody is refused for a reason that is gone. Part of one MessageStore, on its executor.
#pragma once

#include <optional>
#include <string>

#include "base/result.h"
#include "runtime/file_system.h"
#include "runtime/runtime.h"
#include "store/store_options.h"

namespace rmq::store {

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
  // "/store/commitlog: 91 % of the disk are used"
  std::string ToString() const;

 private:
  struct Use {
    std::string path;
    int percent = 0;  // rounded up
  };
  int refused_percent() const;

  runtime::Runtime& runtime_;
  const RetentionOptions& options_;
  std::string log_path_;
  std::string root_path_;
  Use fullest_;
  bool full_ = false;
  bool no_space_ = false;
};

}  // namespace rmq::store
