// LogDamage is what a store knows of the parts of its CommitLog that can't be read any more: bytes
// that it had promised and that are wrong now. It is kept in the file `damage`, so that a restart
// neither looks for them again nor forgets the alarm (STORE-74 to 78, spec/store/recovery.md).
//
//   {"ranges":[{"from":4096,"to":4189,"reason":"body CRC …"}]}
//
// Recovery, readers and the index add to it; one MessageStore owns it, on its executor.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "runtime/file_system.h"
#include "runtime/log.h"
#include "store/files/state_file.h"

namespace rmq::store {

inline constexpr StateFile kDamageFile{"damage", StateFile::Policy::kDerived};

class LogDamage {
 public:
  struct Range {
    CommitLogOffset from;
    CommitLogOffset to;
    std::string reason;
    bool operator==(const Range&) const = default;
  };

  // Without a file, or with one that can't be read, it begins empty: damage is found again.
  static Result<LogDamage> Load(Context& ctx, runtime::Log& log, runtime::Directory& directory);
  // Durable when it returns. Nothing happens if nothing has changed.
  Result<void> Save(Context& ctx, runtime::Directory& directory);

  // By their begin; none reaches into another.
  const std::vector<Range>& ranges() const { return ranges_; }
  // The range that holds `at`; null: there is none.
  const Range* Find(CommitLogOffset at) const;
  // Joins `range` with those it overlaps. False: all of it was known already.
  bool Add(Range range);
  void Remove(CommitLogOffset from);
  // Forgets what lies outside of [begin, end).
  void Keep(CommitLogOffset begin, CommitLogOffset end);
  int64_t bytes() const;

 private:
  std::vector<Range> ranges_;
  bool changed_ = false;
};

std::string EncodeLogDamage(const std::vector<LogDamage::Range>& ranges);
Result<std::vector<LogDamage::Range>> DecodeLogDamage(std::string_view text);

}  // namespace rmq::store
