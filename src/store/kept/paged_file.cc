#include "store/kept/paged_file.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstring>

#include "store/files/failing_pages.h"
#include "wire/checksum.h"

namespace rmq::store {
namespace {

constexpr int64_t kPageChecksumSize = 4;
constexpr int64_t kPageContents = kDiskPage - kPageChecksumSize;
constexpr int64_t kPagedWriteSize = 256 << 10;
// A sync of the log may have to wait for all unsynced bytes of its file system.
constexpr int64_t kMostUnsyncedPagedBytes = 4 << 20;

// The number makes a page fail that was written to the wrong place.
uint32_t ChecksumOfPage(int64_t number, Slice contents) {
  return wire::Crc32(static_cast<uint32_t>(number), contents);
}

}  // namespace

int64_t PagedSizeOf(int64_t file_size) {
  const int64_t page_count = (file_size + kDiskPage - 1) / kDiskPage;
  return std::max<int64_t>(file_size - (page_count * kPageChecksumSize), 0);
}

Result<Bytes> ReadPaged(Context& ctx, runtime::File& file, int64_t file_size, int64_t at,
                        int64_t size) {
  if (at < 0 || size < 0 || size > PagedSizeOf(file_size) - at) {
    return Fail(ErrorCode::kCorruption, fmt::format("it has no {} bytes at {}", size, at));
  }
  if (size == 0) return Bytes();
  const int64_t first = at / kPageContents;
  const int64_t end = std::min((((at + size - 1) / kPageContents) + 1) * kDiskPage, file_size);
  std::span<std::byte> memory;
  const Bytes pages = Bytes::Make(static_cast<size_t>(end - (first * kDiskPage)),
                                  [&](std::span<std::byte> into) { memory = into; });
  RMQ_TRY(runtime::ReadFully(ctx, file, static_cast<uint64_t>(first * kDiskPage), memory));
  for (int64_t i = 0; i * kDiskPage < std::ssize(memory); ++i) {
    const std::byte* page = memory.data() + (i * kDiskPage);
    const auto length = static_cast<size_t>(
        std::min(kDiskPage, std::ssize(memory) - (i * kDiskPage)) - kPageChecksumSize);
    if (LoadBigEndian<uint32_t>(page + length) != ChecksumOfPage(first + i, {page, length})) {
      return Fail(ErrorCode::kCorruption, fmt::format("page {} has a wrong checksum", first + i));
    }
    std::memmove(memory.data() + (i * kPageContents), page, length);
  }
  return pages.Sub(static_cast<size_t>(at % kPageContents), static_cast<size_t>(size));
}

Result<void> PagedWriter::Append(Context& ctx, Slice bytes) {
  while (!bytes.empty()) {
    const auto part =
        static_cast<size_t>(std::min(std::ssize(bytes), kPageContents - (size_ % kPageContents)));
    unwritten_ += AsText(bytes.first(part));
    bytes = bytes.subspan(part);
    size_ += static_cast<int64_t>(part);
    if (size_ % kPageContents != 0) break;
    SealPage();
    if (std::ssize(unwritten_) >= kPagedWriteSize) RMQ_TRY(WritePages(ctx));
  }
  return {};
}

Result<void> PagedWriter::Finish(Context& ctx) {
  if (size_ % kPageContents != 0) SealPage();
  RMQ_TRY(WritePages(ctx));
  return file_.SyncAll(ctx);
}

void PagedWriter::SealPage() {
  const size_t begin = unwritten_.size() - (unwritten_.size() % kDiskPage);
  AppendBigEndian(unwritten_,
                  ChecksumOfPage((size_ - 1) / kPageContents, AsBytes(unwritten_).subspan(begin)));
}

Result<void> PagedWriter::WritePages(Context& ctx) {
  if (written_ + std::ssize(unwritten_) > room_) {
    return Fail(ErrorCode::kNoSpace, fmt::format("the disk has room for only {} bytes of it",
                                                 std::max<int64_t>(room_, 0)));
  }
  RMQ_TRY(runtime::WriteFully(ctx, file_, static_cast<uint64_t>(written_), AsBytes(unwritten_)));
  written_ += std::ssize(unwritten_);
  unwritten_.clear();
  if (written_ - synced_ < kMostUnsyncedPagedBytes) return ctx.AwaitTurn();
  synced_ = written_;
  return file_.SyncData(ctx);
}

}  // namespace rmq::store
