// RawFile does with system calls alone, one after the other, what the store does with the same
// bytes: the least that it can take. Blocks its thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/result.h"

namespace rmq::bench_store {

class RawFile {
 public:
  // Makes the file `path` of `size` bytes, allocated as the store allocates its own.
  static Result<RawFile> Make(const std::string& path, int64_t size);
  static Result<RawFile> Open(const std::string& path);
  RawFile(RawFile&& other) noexcept
      : fd_(std::exchange(other.fd_, -1)), buffer_(std::move(other.buffer_)) {}
  RawFile& operator=(RawFile&&) = delete;
  ~RawFile();

  // Writes or reads the bytes [at, at + size), `chunk` at a time.
  Result<void> Write(int64_t at, int64_t size, int64_t chunk);
  Result<void> Read(int64_t at, int64_t size, int64_t chunk);
  Result<void> Sync();
  // The first `size` bytes come from the disk when they are read next. REQUIRES: they are synced.
  Result<void> LeaveCache(int64_t size);

 private:
  explicit RawFile(int fd) : fd_(fd) {}
  int fd_;
  std::vector<std::byte> buffer_;
};

}  // namespace rmq::bench_store
