#include "apps/mqadmin/line_reader.h"

#include <fmt/format.h>

#include <algorithm>

namespace rmq::mqadmin {

Result<bool> LineReader::Read(Context& ctx) {
  constexpr size_t kReadBytes = 64 << 10;
  if (at_end_ || !shell_.in) return false;
  buffer_.erase(0, std::exchange(taken_bytes_, 0));
  const size_t kept = buffer_.size();
  buffer_.resize(kept + kReadBytes);
  const Result<size_t> count = shell_.in(ctx, std::span(buffer_).subspan(kept));
  buffer_.resize(kept + count.value_or(0));
  if (!count.has_value()) return Fail(count.error());
  at_end_ = *count == 0;
  return !buffer_.empty();
}

Result<std::optional<std::string_view>> LineReader::TakeLine() {
  constexpr std::string_view kByteOrderMark = "\xEF\xBB\xBF";
  const std::string_view rest = std::string_view(buffer_).substr(taken_bytes_);
  const size_t end = std::min(rest.find('\n'), rest.size());
  std::string_view line = rest.substr(0, end);
  if (line.ends_with('\r')) line.remove_suffix(1);
  if (line_number_ == 0) {
    if (line.starts_with(kByteOrderMark)) line.remove_prefix(kByteOrderMark.size());
    if (line.starts_with("\xFF\xFE") || line.starts_with("\xFE\xFF")) {
      return Fail(ErrorCode::kInvalidArgument, "the input is UTF-16; convert it to UTF-8");
    }
  }
  if (line.size() > max_line_bytes_) {
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("it has more than {} bytes, the limit of a message", max_line_bytes_));
  }
  if (rest.empty() || (end == rest.size() && !at_end_)) return std::nullopt;
  taken_bytes_ += std::min(end + 1, rest.size());
  ++line_number_;
  return line;
}

}  // namespace rmq::mqadmin
