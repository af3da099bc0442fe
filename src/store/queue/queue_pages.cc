#include "store/queue/queue_pages.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "base/assert.h"
#include "base/buggify.h"
#include "base/marks.h"
#include "base/sim_assert.h"
#include "store/files/failing_pages.h"
#include "wire/checksum.h"
#include "wire/message.h"

namespace rmq::store {
namespace {

// For one read. A disk may corrupt a page without end.
constexpr int kMostRepairsOfARead = 3;
// In memory until they are written: 20 MB at most.
constexpr size_t kMostRepairedPages = 4096;
// The file system reads a block of the disk before it writes a part of it.
constexpr auto kBlockBytes = static_cast<uint64_t>(kDiskPage);

// CHECKSUM-4: a lost sector reads as zeros, and must not get a checksum.
bool CanBeEntries(Slice page) {
  CommitLogOffset end;
  for (size_t at = 0; at < page.size(); at += kUnitSize) {
    const ConsumeQueueUnit entry = DecodeUnit(page.data() + at);
    if (entry.hole()) continue;
    if (entry.offset < end || entry.offset.value > (int64_t{1} << 62) ||
        entry.size < static_cast<int32_t>(wire::kMinStoredMessageSize) ||
        entry.size == ConsumeQueueUnit::Hole().size) {
      return false;
    }
    end = entry.offset + entry.size;
  }
  return true;
}

}  // namespace

std::vector<ConsumeQueueUnit> QueuePages::Page::Entries() const {
  std::vector<ConsumeQueueUnit> entries;
  for (size_t at = 0; at < bytes.size(); at += kUnitSize) entries.push_back(DecodeUnit(&bytes[at]));
  return entries;
}

// --- reading ---

Result<void> QueuePages::Read(Context* ctx, const QueueRef& queue, QueueOffset from, size_t count,
                              std::vector<ConsumeQueueUnit>& out, Tick repair_deadline) {
  const QueueOffset end = std::min(queue->max(), from + static_cast<int64_t>(count));
  while (from < end && from < queue->window().begin()) {
    if (ctx == nullptr) return Fail(ErrorCode::kWouldBlock);
    // Entries in front of the window are in files. The window may move while the disk is read.
    RMQ_TRY(const Page page, IntactPage(*ctx, queue, from, repair_deadline));
    // They were deleted or cut, or have expired, perhaps before they were written (STORE-94).
    if (queue->removed || from >= page.end()) return {};
    for (const QueueOffset to = std::min(end, page.end()); from < to; from = from + 1) {
      out.push_back(DecodeUnit(&page.bytes[static_cast<size_t>(from - page.begin) * kUnitSize]));
    }
  }
  // Deleted or started over meanwhile.
  if (queue->removed || queue->max() < end) return {};
  for (; from < end; from = from + 1) {
    if (from < queue->window().begin())
      return Read(ctx, queue, from, static_cast<size_t>(end - from), out, repair_deadline);
    out.push_back(queue->window().At(from));
  }
  return {};
}

// Its begin if no file has entries of that page.
QueueOffset QueuePages::WrittenEndOfPage(const ConsumeQueue& queue, QueueOffset at) const {
  const QueueOffset begin = checksums_.PageBegin(at);
  if (queue.removed || queue.written() <= queue.first() ||
      layout_.FileOf(at) < layout_.FileOf(queue.first())) {
    return begin;
  }
  return std::clamp(queue.written(), begin, checksums_.PageEnd(at));
}

OpenFiles::Key QueuePages::KeyOfPage(const ConsumeQueue& queue, QueueOffset at) const {
  return {.owner = queue.number(), .number = checksums_.PageBegin(at).value};
}

Result<QueuePages::Page> QueuePages::ReadPage(Context& ctx, const QueueRef& queue, QueueOffset at) {
  for (;;) {
    RMQ_TRY(std::optional<Page> page, TryReadPage(ctx, queue, at));
    if (page.has_value()) return std::move(*page);
  }
}

// Empty: pages were replaced or cut meanwhile, so what looks bad may only be outdated.
Result<std::optional<QueuePages::Page>> QueuePages::TryReadPage(Context& ctx, const QueueRef& queue,
                                                                QueueOffset at) {
  Page page{.begin = checksums_.PageBegin(at), .version = version_};
  if (at >= WrittenEndOfPage(*queue, at)) return page;
  if (const auto repaired = repaired_.find(KeyOfPage(*queue, at)); repaired != repaired_.end()) {
    const Slice bytes = repaired->second.bytes.view();
    page.bytes.assign(bytes.begin(), bytes.end());
    RMQ_ASSERT(page.end() == WrittenEndOfPage(*queue, at));
    return page;
  }
  // The file comes first. An old snapshot names expired files, whose checksums are gone, too.
  const int64_t number = layout_.FileOf(at);
  const auto file = files_.OpenToRead(ctx, *queue, number);
  if (file.has_value()) RMQ_TRY(checksums_.Load(ctx, *queue, at));
  if (page.version != version_) return std::nullopt;
  const QueueOffset end = WrittenEndOfPage(*queue, at);
  if (at >= end) return page;
  if (!file.has_value()) return UnreadablePage(queue, at, file.error());

  // It is taken now, because the page may grow while the disk is read.
  const std::optional<uint32_t> expected = checksums_.Of(*queue, at);
  page.bytes.resize(static_cast<size_t>(end - page.begin) * kUnitSize);
  RMQ_BUGGIFY_PAUSE(ctx, "store: a page of a queue is read slowly");
  const Result<void> read =
      runtime::ReadFully(ctx, **file, layout_.BytesBefore(page.begin, number), page.bytes);
  if (read.has_value() && expected == wire::Crc32(page.bytes)) return page;
  RMQ_SOMETIMES("store: a queue was removed under its reader", queue->removed);
  if (queue->removed || page.version != version_) return std::nullopt;
  if (!read.has_value()) return UnreadablePage(queue, at, read.error());

  page.intact = !expected.has_value() && CanBeEntries(page.bytes);
  if (page.intact && end == WrittenEndOfPage(*queue, at)) {
    RMQ_REACHED("store: a page of a queue gets its first checksum");
    checksums_.Adopt(queue, at, page.bytes);
  }
  return page;
}

// Fails if the disk is not to blame for `why`.
Result<QueuePages::Page> QueuePages::UnreadablePage(const QueueRef& queue, QueueOffset at,
                                                    const Error& why) {
  const int64_t number = layout_.FileOf(at);
  Page page{.begin = checksums_.PageBegin(at), .version = version_};
  const QueueOffset end = WrittenEndOfPage(*queue, at);
  // Retention may have removed the file, and a repair would bring it back.
  const bool has_expired =
      number < layout_.FirstFileToKeep(*queue) && queue->written() > layout_.FileBegin(number + 1);
  if (has_expired || at >= end) return page;
  RMQ_REACHED("store: the units of a queue can't be read");
  if (!IsFileGone(why) && why.code() != ErrorCode::kIoError) {
    return Fail(WithContext(why, files_.PathOf(*queue, number)));
  }
  files_.NoteFailure(queue, number, why);
  page.bytes.resize(static_cast<size_t>(end - page.begin) * kUnitSize);
  page.intact = false;
  page.read_error = why.ToString();
  return page;
}

// CHECKSUM-6.
Result<QueuePages::Page> QueuePages::IntactPage(Context& ctx, const QueueRef& queue, QueueOffset at,
                                                Tick repair_deadline) {
  for (int repairs = 0;; ++repairs) {
    RMQ_TRY(Page page, ReadPage(ctx, queue, at));
    if (page.intact) return page;
    // An entry that has expired is not worth the wait.
    if (!page.read_error.empty() && at < queue->min()) return Page{.begin = page.begin};
    RMQ_TRY(
        AwaitRepair(ctx, queue, page, repairs < kMostRepairsOfARead ? repair_deadline : kNoRepair));
  }
}

// It fails with kIoError, because readers go on behind a message that is kNotFound or kCorruption.
Result<void> QueuePages::AwaitRepair(Context& ctx, const QueueRef& queue, const Page& page,
                                     Tick deadline) {
  RMQ_ASSERT(!page.intact);
  if (page.read_error.empty()) RMQ_REACHED("store: a page of a queue is corrupt");
  const int64_t number = layout_.FileOf(page.begin);
  const Result<void> repaired =
      deadline == kNoRepair ? Fail(ErrorCode::kUnavailable, "it is not repaired yet")
                            : repairs_.Submit(ctx, {.queue = queue, .page = page.begin}, deadline);
  if (repaired.has_value()) return {};
  files_.NoteSuspect(queue, number);
  RMQ_TRY(ctx.Check());
  return Fail(
      ErrorCode::kIoError,
      fmt::format("{}: the page of entries {} to {} {}; {}", files_.PathOf(*queue, number),
                  page.begin.value, page.end().value,
                  page.read_error.empty() ? "is corrupt"
                                          : fmt::format("can't be read ({})", page.read_error),
                  repaired.error().message()));
}

// --- repairing ---

Result<QueueOffset> QueuePages::CompareWithLog(Context& ctx, const QueueRef& queue,
                                               QueueOffset at) {
  if (at < WrittenEndOfPage(*queue, at)) {
    const Result<void> repaired = repairs_.Submit(
        ctx, {.queue = queue, .page = checksums_.PageBegin(at), .even_if_intact = true}, kNever);
    RMQ_TRY(ctx.Check());
    RMQ_TRY(repaired);
  }
  return checksums_.PageEnd(at);
}

// The pages go in order, so that each search of the log begins where the last one has ended.
Result<void> QueuePages::CheckFile(Context& ctx, const QueueRef& queue, int64_t file) {
  const QueueOffset end = std::min(queue->written(), layout_.FileBegin(file + 1));
  for (QueueOffset at = layout_.FileBegin(file); at < end; at = checksums_.PageEnd(at)) {
    RMQ_TRY(const Page page, ReadPage(ctx, queue, at));
    if (!page.intact) RMQ_TRY(AwaitRepair(ctx, queue, page, kNever));
  }
  return {};
}

Result<bool> QueuePages::ReplacePage(Context& ctx, const QueueRef& queue, const Page& page,
                                     std::span<const ConsumeQueueUnit> entries) {
  RMQ_ASSERT(!entries.empty() && entries.size() * kUnitSize == page.bytes.size());
  RMQ_TRY(checksums_.Load(ctx, *queue, page.begin));
  if (page.version != version_ || page.end() != WrittenEndOfPage(*queue, page.begin)) {
    return false;
  }
  if (repaired_.size() >= kMostRepairedPages) {
    return Fail(ErrorCode::kUnavailable, "too many repaired pages are not written yet");
  }
  const Bytes bytes = Bytes::Make(page.bytes.size(), [&](std::span<std::byte> into) {
    for (size_t i = 0; i < entries.size(); ++i) EncodeUnit(entries[i], &into[i * kUnitSize]);
  });
  ++version_;
  checksums_.Set(queue, page.begin, bytes.view());
  if (!std::ranges::equal(bytes.view(), page.bytes)) {
    repaired_[KeyOfPage(*queue, page.begin)] = {.queue = queue, .bytes = bytes};
  }
  // The start may have taken last_offset() from a wrong entry without a checksum.
  if (page.end() == queue->max() && page.end() > queue->min() && !entries.back().hole()) {
    queue->Restored(page.end() + -1, entries.back());
  }
  files_.NoteSuspect(queue, layout_.FileOf(page.begin));
  return true;
}

// A crash or a failed write does no harm: it leaves bad pages, which are repaired again.
void QueuePages::WriteRepairedPages(Context& ctx) {
  // A bad sector may take seconds to fail, so each file gets one failure.
  std::optional<std::pair<QueueRef, int64_t>> failed;
  for (const auto& [key, page] : std::map(repaired_)) {
    const QueueOffset begin{key.number};
    const std::pair file(page.queue, layout_.FileOf(begin));
    if (failed == file) continue;
    if (!WriteRepairedPage(ctx, page.queue, begin).has_value()) {
      failed = file;
      files_.NoteSuspect(file.first, file.second);
      continue;
    }
    const auto now = repaired_.find(key);
    if (now != repaired_.end() && now->second.bytes.data() == page.bytes.data()) {
      repaired_.erase(now);
    }
  }
  repaired_page_failed_ = failed.has_value();
}

// Only a write of whole blocks replaces a bad sector. So the page is written with the parts of its
// neighbours that share its blocks, and has to wait while one of those is bad.
Result<void> QueuePages::WriteRepairedPage(Context& ctx, const QueueRef& queue, QueueOffset begin) {
  const QueueOffset end = WrittenEndOfPage(*queue, begin);
  if (end == begin) return {};  // The file has expired: writing the page would bring it back.
  const int64_t number = layout_.FileOf(begin);
  const uint64_t from = layout_.BytesBefore(begin, number) / kBlockBytes * kBlockBytes;
  const uint64_t to =
      std::min((layout_.BytesBefore(end, number) + kBlockBytes - 1) / kBlockBytes * kBlockBytes,
               static_cast<uint64_t>(layout_.file_bytes()));
  const QueueOffset first =
      checksums_.PageBegin(layout_.FileBegin(number) + static_cast<int64_t>(from / kUnitSize));
  std::vector<std::byte> bytes;
  for (QueueOffset at = first; at < queue->written() && layout_.BytesBefore(at, number) < to;
       at = checksums_.PageEnd(at)) {
    RMQ_TRY(const Page page, ReadPage(ctx, queue, at));
    if (page.bytes.empty()) return {};
    RMQ_SOMETIMES("store: a repaired page waits for its neighbour", !page.intact);
    if (!page.intact) return Fail(ErrorCode::kIoError, "a page in the same block is bad");
    bytes.insert(bytes.end(), page.bytes.begin(), page.bytes.end());
  }
  // Zeros follow the last entry (STORE-24).
  const uint64_t skipped = layout_.BytesBefore(first, number);
  bytes.resize(to - skipped);
  // An open file may have lost its name, or its end.
  files_.Close(*queue, number);
  Result<void> written =
      WriteBlocks(ctx, queue, number, from, Slice(bytes).subspan(from - skipped));
  files_.Close(*queue, number);
  return written;
}

// A short file grows block by block, and gets its full size last. Apache's broker would take zeros
// between its entries for the end of the queue.
Result<void> QueuePages::WriteBlocks(Context& ctx, const QueueRef& queue, int64_t number,
                                     uint64_t at, Slice blocks) {
  RMQ_TRY(const auto file, files_.OpenToRepair(ctx, queue, number));
  RMQ_TRY(const uint64_t size, file->Size(ctx));
  if (size < at) return Fail(ErrorCode::kIoError, "the pages in front of it are missing");
  const uint64_t end = at + blocks.size();
  Result<void> written = runtime::WriteFully(ctx, *file, at, blocks);
  if (!written.has_value() && written.error().code() == ErrorCode::kIoError &&
      end % kBlockBytes != 0 && size > end - end % kBlockBytes) {
    // The last block of a file is never written whole, so a bad sector in it has to be cut off.
    RMQ_REACHED("store: the last block of a queue file is cut off for its repair");
    RMQ_TRY(file->Truncate(ctx, end - end % kBlockBytes));
    written = runtime::WriteFully(ctx, *file, at, blocks);
    if (!written.has_value()) files_.NoteDamage();
    ++version_;
  }
  RMQ_TRY(written);
  const auto full_size = static_cast<uint64_t>(layout_.file_bytes());
  if (size >= full_size) return {};
  RMQ_REACHED("store: a file of a queue lacks units");
  const uint64_t used = std::min(layout_.BytesBefore(queue->written(), number), full_size);
  if (std::max(size, end) >= used) return file->Truncate(ctx, full_size);
  files_.NoteSuspect(queue, number);
  return {};
}

void QueuePages::ForgetRepairedPages(const ConsumeQueue& queue, QueueOffset from) {
  repaired_.erase(repaired_.lower_bound({.owner = queue.number(), .number = from.value}),
                  repaired_.lower_bound({.owner = queue.number() + 1}));
  ++version_;
}

// --- writing and cutting ---

// From the begin of `file`, which has the entry in front of `end`.
Result<void> QueuePages::FillHoles(Context& ctx, const QueueRef& queue, runtime::File& file,
                                   QueueOffset end) {
  const int64_t count = end - layout_.FileBegin(layout_.FileOf(end + -1));
  std::vector<std::byte> holes(static_cast<size_t>(std::min<int64_t>(count, 1024)) * kUnitSize);
  for (size_t at = 0; at < holes.size(); at += kUnitSize) {
    EncodeUnit(ConsumeQueueUnit::Hole(), holes.data() + at);
  }
  const auto size = static_cast<uint64_t>(count) * kUnitSize;
  for (uint64_t at = 0; at < size;) {
    const Slice part = Slice(holes).first(std::min<size_t>(holes.size(), size - at));
    RMQ_TRY(runtime::WriteFully(ctx, file, at, part));
    at += part.size();
  }
  checksums_.BeginWithHoles(queue, end);
  return {};
}

Result<void> QueuePages::WriteEntries(Context& ctx, const QueueRef& queue, QueueOffset to) {
  const QueueOffset from = queue->written();
  const int64_t number = layout_.FileOf(from);
  RMQ_ASSERT(from < to && to <= layout_.FileBegin(number + 1));
  const bool has_stale_end = files_.MayHaveStaleEnd(*queue, number);
  const uint64_t at = layout_.BytesBefore(from, number);
  RMQ_TRY(const auto file, files_.OpenToWrite(ctx, queue, number, from == queue->first() ? 0 : at));
  RMQ_SOMETIMES("store: what a crash left behind a queue is erased", has_stale_end);
  // Sectors from before a crash would count as entries when the queue has grown up to them.
  if (has_stale_end) RMQ_TRY(files_.EraseBehind(ctx, *file, at));
  // Readers count on every entry of a file: those in front of the first are holes (STORE-22).
  if (from == queue->first() && from > layout_.FileBegin(number)) {
    RMQ_TRY(FillHoles(ctx, queue, *file, from));
    RMQ_REACHED("store: the file of a queue begins with holes");
  }
  // A copy: the window may grow, and so move, during the write.
  const Slice entries = queue->window().Range(from, to);
  const std::vector<std::byte> raw(entries.begin(), entries.end());
  RMQ_BUGGIFY_PAUSE(ctx, "store: a queue grows while it is written");
  Result<void> written = runtime::WriteFully(ctx, *file, at, Slice(raw));
  if (!written.has_value()) {
    RMQ_REACHED("store: the units of a queue can't be written");
    files_.NoteFailure(queue, number, written.error());
    if (written.error().code() == ErrorCode::kIoError) {
      // A bad sector behind the last entry belongs to no page, so no repair would replace it.
      static_cast<void>(files_.EraseBehind(ctx, *file, at));
      files_.Close(*queue, number);
    }
    return Fail(
        WithContext(std::move(written).error(),
                    fmt::format("{}: write entry {}", files_.PathOf(*queue, number), from.value)));
  }
  RMQ_ASSERT(queue->written() == from);  // A checksum takes each entry once.
  RMQ_SIM_ASSERT(to <= queue->max());
  checksums_.Extend(queue, from, raw);
  if (const auto repaired = repaired_.find(KeyOfPage(*queue, from)); repaired != repaired_.end()) {
    const Bytes old = repaired->second.bytes;
    const Slice added = Slice(raw).first(
        static_cast<size_t>(std::min(to, checksums_.PageEnd(from)) - from) * kUnitSize);
    repaired->second.bytes = Bytes::Make(old.size() + added.size(), [&](std::span<std::byte> into) {
      std::ranges::copy(added, std::ranges::copy(old.view(), into.begin()).out);
    });
  }
  queue->set_written(to);
  return {};
}

// The queue's first file has holes in front of its first entry already (STORE-22).
Result<void> QueuePages::ExtendFront(Context& ctx, const QueueRef& queue, QueueOffset first) {
  if (queue->written() <= queue->first()) {
    return Fail(ErrorCode::kUnavailable,
                files_.PathOf(*queue, layout_.FileOf(queue->first())) + " is not written yet");
  }
  for (int64_t number = layout_.FileOf(queue->first()) - 1; number >= layout_.FileOf(first);
       --number) {
    RMQ_TRY(const auto file, files_.OpenToWrite(ctx, queue, number, 0));
    RMQ_TRY(FillHoles(ctx, queue, *file, layout_.FileBegin(number + 1)));
    queue->set_first(layout_.FileBegin(number));
  }
  queue->set_first(std::min(first, queue->first()));
  return {};
}

// If the page of `end` can't be read, it loses its checksum: the cut must not depend on entries
// that stay.
Result<void> QueuePages::CutTo(Context& ctx, const QueueRef& queue, QueueOffset end,
                               CommitLogOffset last_offset) {
  if (end < queue->written()) {
    const QueueOffset begin = checksums_.PageBegin(end);
    const auto kept = static_cast<size_t>(end - begin) * kUnitSize;
    Page page = kept > 0 ? IntactPage(ctx, queue, end, kNever).value_or(Page{}) : Page{};
    page.bytes.resize(std::min(kept, page.bytes.size()));
    RMQ_TRY(ctx.Check());
    RMQ_TRY(checksums_.Load(ctx, *queue, end));
    checksums_.CutTo(queue, end, page.bytes);
    ForgetRepairedPages(*queue, end);
    const auto repaired = repaired_.find(KeyOfPage(*queue, end));
    if (repaired != repaired_.end() && repaired->second.bytes.size() > kept) {
      repaired->second.bytes = repaired->second.bytes.Sub(0, kept);
    }
  }
  queue->TruncateTo(end, last_offset);
  return {};
}

void QueuePages::Forget(const ConsumeQueue& queue) {
  checksums_.Forget(queue);
  ForgetRepairedPages(queue, QueueOffset{0});
  files_.Forget(queue);
}

}  // namespace rmq::store
