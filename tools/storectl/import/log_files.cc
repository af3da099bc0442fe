#include "storectl/import/log_files.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>

#include "store/files/file_name.h"

namespace rmq::storectl {
namespace {

constexpr int64_t kWindowBytes = 1 << 20;

}  // namespace

Result<void> LogFiles::Add(Context& ctx, const std::string& directory, int64_t until) {
  RMQ_TRY(const auto opened, files_.OpenDirectory(ctx, directory, /*create=*/false));
  RMQ_TRY(const auto entries, opened->List(ctx));
  for (const auto& [name, is_directory] : entries) {
    const std::optional<int64_t> offset = store::ParseOffsetFileName(name);
    if (is_directory || !offset.has_value() || *offset >= until) continue;
    RMQ_TRY(const auto file, opened->Open(ctx, name, runtime::OpenMode::kRead));
    RMQ_TRY(const uint64_t size, file->Size(ctx));
    const auto [known, is_new] =
        by_offset_.try_emplace(*offset, File{directory, static_cast<int64_t>(size)});
    if (!is_new) {
      return Fail(ErrorCode::kCorruption, fmt::format("{}/{}: {} has a file of this name, too",
                                                      directory, name, known->second.directory));
    }
    file_size_ = std::max(file_size_, known->second.size);
  }
  return {};
}

Result<void> LogFiles::CheckSequence() const {
  constexpr int64_t kLastBegin = int64_t{1} << 60;
  int64_t expected = begin();
  for (const auto& [offset, file] : by_offset_) {
    const std::string path = fmt::format("{}/{}", file.directory, store::OffsetFileName(offset));
    const bool is_short = file.size < file_size_ && offset != by_offset_.rbegin()->first;
    if (file_size_ == 0 || file_size_ > INT32_MAX || is_short || offset % file_size_ != 0 ||
        offset > kLastBegin) {
      return Fail(ErrorCode::kCorruption,
                  fmt::format("{} at {}: the file ends here, which does not fit the log's names "
                              "and its largest file of {} bytes",
                              path, file.size, file_size_));
    }
    if (offset != expected) {
      return Fail(ErrorCode::kCorruption, fmt::format("{}: the file {} before it is missing", path,
                                                      store::OffsetFileName(offset - file_size_)));
    }
    expected += file_size_;
  }
  return {};
}

std::string LogFiles::Place(int64_t at) const {
  const auto next = by_offset_.upper_bound(at);
  const File& nearest = (next == by_offset_.begin() ? next : std::prev(next))->second;
  return fmt::format("{}/{} at {}", nearest.directory, store::OffsetFileName(at - at % file_size_),
                     at % file_size_);
}

Result<Slice> LogFiles::Fetch(Context& ctx, int64_t at, int64_t size) {
  if (at < window_begin_ || at + size > window_begin_ + std::ssize(window_)) {
    window_.resize(std::min(std::max(size, kWindowBytes), SpaceLeft(at)));
    window_begin_ = at;
    const Result<void> read = Read(ctx, at, window_);
    if (!read.has_value()) window_.clear();
    RMQ_TRY(read);
  }
  return Slice(window_).subspan(at - window_begin_, size);
}

Result<void> LogFiles::Read(Context& ctx, int64_t at, std::span<std::byte> into) {
  const int64_t position = at % file_size_;
  const int64_t file_begin = at - position;
  const File& file = by_offset_.at(file_begin);
  if (file_begin != open_begin_) {
    RMQ_TRY(const auto directory, files_.OpenDirectory(ctx, file.directory, /*create=*/false));
    RMQ_TRY(open_,
            directory->Open(ctx, store::OffsetFileName(file_begin), runtime::OpenMode::kRead));
    open_begin_ = file_begin;
  }
  const int64_t present = std::clamp<int64_t>(file.size - position, 0, std::ssize(into));
  std::ranges::fill(into.subspan(present), std::byte{0});
  return runtime::ReadFully(ctx, *open_, position, into.first(present));
}

}  // namespace rmq::storectl
