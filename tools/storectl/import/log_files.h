// LogFiles reads a log of Apache's broker by offset. Its files may lie in several directories.
// It opens them for reading alone, and holds one window of them in memory. One fiber.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "runtime/file_system.h"

namespace rmq::storectl {

class LogFiles {
 public:
  explicit LogFiles(runtime::FileSystem& files) : files_(files) {}

  // Adds the files of a directory that begin before `until`. kCorruption: another directory has a
  // file of the same name.
  Result<void> Add(Context& ctx, const std::string& directory, int64_t until = INT64_MAX);
  // kCorruption: a file is missing between two others, or one before the last is short.
  // REQUIRES: !empty().
  [[nodiscard]] Result<void> CheckSequence() const;

  [[nodiscard]] bool empty() const { return by_offset_.empty(); }
  [[nodiscard]] int64_t count() const { return std::ssize(by_offset_); }
  [[nodiscard]] int64_t file_size() const { return file_size_; }
  // All that follows REQUIRES: !empty().
  [[nodiscard]] int64_t begin() const { return by_offset_.begin()->first; }
  [[nodiscard]] int64_t end() const { return by_offset_.rbegin()->first + file_size_; }
  // The bytes from `at` to the end of its file.
  [[nodiscard]] int64_t SpaceLeft(int64_t at) const { return file_size_ - at % file_size_; }
  // For messages: "data/00000000000000000000 at 4711". The file may be missing.
  [[nodiscard]] std::string Place(int64_t at) const;

  // The view holds until the next call. What a short last file lacks reads as zeros.
  // REQUIRES: the bytes lie in one file of a checked sequence.
  Result<Slice> Fetch(Context& ctx, int64_t at, int64_t size);
  // The same into the caller's buffer. The window stays.
  Result<void> Read(Context& ctx, int64_t at, std::span<std::byte> into);

 private:
  struct File {
    std::string directory;
    int64_t size = 0;
  };

  runtime::FileSystem& files_;
  std::map<int64_t, File> by_offset_;
  int64_t file_size_ = 0;
  std::unique_ptr<runtime::File> open_;
  int64_t open_begin_ = -1;
  std::vector<std::byte> window_;
  int64_t window_begin_ = 0;
};

}  // namespace rmq::storectl
