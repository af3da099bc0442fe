// A paged file is written once, and has a checksum at the end of each page:
//
//   [ 4,092 bytes of contents | CRC-32 ] [ 4,092 bytes | CRC-32 ] [ the rest | CRC-32 ]
//
// Positions and sizes are those of the contents. One executor. Rule: KEPT-20.
#pragma once

#include <cstdint>
#include <string>

#include "base/bytes.h"
#include "base/result.h"
#include "runtime/file_system.h"

namespace rmq::store {

// The size of the contents of a file that takes `file_size` bytes.
int64_t PagedSizeOf(int64_t file_size);

// Reads and verifies `size` bytes from `at` on. kCorruption: they lie outside of the contents, or
// one of their pages is wrong.
Result<Bytes> ReadPaged(Context& ctx, runtime::File& file, int64_t file_size, int64_t at,
                        int64_t size);

// For one fiber.
class PagedWriter {
 public:
  // `file` is empty, and outlives the writer. Writes fail with kNoSpace beyond `room` bytes.
  PagedWriter(runtime::File& file, int64_t room) : file_(file), room_(room) {}

  [[nodiscard]] int64_t size() const { return size_; }
  Result<void> Append(Context& ctx, Slice bytes);
  // Writes the rest. The file is durable when it returns.
  Result<void> Finish(Context& ctx);

 private:
  void SealPage();
  Result<void> WritePages(Context& ctx);

  runtime::File& file_;
  const int64_t room_;
  int64_t size_ = 0;
  int64_t written_ = 0;
  int64_t synced_ = 0;
  std::string unwritten_;  // It begins with a page.
};

}  // namespace rmq::store
