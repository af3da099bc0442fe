// LineReader cuts stdin into lines. It holds at most one line and one read in memory. A line ends
// with LF, with CRLF or with the input, and a byte order mark of UTF-8 is no part of the first.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "apps/mqadmin/mqadmin.h"

namespace rmq::mqadmin {

class LineReader {
 public:
  LineReader(const Shell& shell, size_t max_line_bytes)
      : shell_(shell), max_line_bytes_(max_line_bytes) {}

  // Waits for more input, and returns false once there is none. It fails as Shell::in does.
  // REQUIRES: TakeLine has returned nothing since the last call.
  Result<bool> Read(Context& ctx);
  // Returns the next line without its end, or nothing if no whole line has been read. The view
  // lasts until the next Read. kInvalidArgument: the line is too long, or the input is UTF-16.
  Result<std::optional<std::string_view>> TakeLine();

  // The number of the line that was taken last. The first has 1.
  int64_t line_number() const { return line_number_; }

 private:
  const Shell& shell_;
  const size_t max_line_bytes_;
  std::string buffer_;
  size_t taken_bytes_ = 0;
  int64_t line_number_ = 0;
  bool at_end_ = false;
};

}  // namespace rmq::mqadmin
