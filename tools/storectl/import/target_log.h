// TargetLog writes the records of a SourceLog into the files of a CommitLog, and knows where each
// has gone. For that it keeps one Run for each file of the source and of the target. One fiber.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "runtime/file_system.h"
#include "storectl/import/source_log.h"

namespace rmq::storectl {

class TargetLog {
 public:
  // REQUIRES: `directory` is empty, and `begin` is a multiple of `file_size`.
  TargetLog(std::unique_ptr<runtime::Directory> directory, int64_t file_size, CommitLogOffset begin)
      : directory_(std::move(directory)), file_size_(file_size), end_(begin.value) {}

  // Returns the record's new offset. It gets `prepared` as its prepared transaction offset.
  // REQUIRES: each message of the source is appended, in order.
  Result<CommitLogOffset> Append(Context& ctx, const SourceMessage& source,
                                 CommitLogOffset prepared);
  // Makes all files and their names durable. Nothing is appended afterwards.
  Result<void> Finish(Context& ctx);

  // Empty: `place` lies before the first record that was appended.
  [[nodiscard]] std::optional<CommitLogOffset> OffsetOf(SourcePlace place) const;
  [[nodiscard]] CommitLogOffset end() const { return {end_}; }

 private:
  // The first of some records that lie in one file of the source and in one of the target.
  struct Run {
    SourcePlace source;
    int64_t target = 0;
  };

  Result<void> BeginFile(Context& ctx);
  Result<void> WriteBuffer(Context& ctx);

  std::unique_ptr<runtime::Directory> directory_;
  int64_t file_size_;
  int64_t end_;
  std::unique_ptr<runtime::File> file_;
  int64_t written_ = 0;  // bytes of file_; buffer_ follows them
  std::vector<std::byte> buffer_;
  std::vector<Run> runs_;
};

}  // namespace rmq::storectl
