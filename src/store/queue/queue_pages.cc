#include "store/queue/queue_pages.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "base/assert.h"
#include "base/marks.h"
#include "wire/checksum.h"
#include "wire/message.h"

namespace rmq::store {
namespace {

// For one read. A disk may corrupt a page without end.
constexpr int kMostRepairsOfARead = 3;
// In memory until they are written: 20 MB at most.
constexpr size_t kMostRepairedPages = 4096;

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

Result<void> QueuePages::ReadFromFile(Context& ctx, const ConsumeQueue& queue, Page& page) {
  const int64_t number = layout_.FileOf(page.begin);
  RMQ_TRY(const auto file, files_.OpenToRead(ctx, queue, number));
  return runtime::ReadFully(ctx, *file, layout_.BytesBefore(page.begin, number), page.bytes);
}

Result<QueuePages::Page> QueuePages::ReadPage(Context& ctx, const QueueRef& queue, QueueOffset at) {
  for (;;) {
    // The file comes first. An old snapshot names expired files, whose checksums are gone, too.
    if (const auto version = version_; at < WrittenEndOfPage(*queue, at)) {
      if (const auto file = files_.OpenToRead(ctx, *queue, layout_.FileOf(at)); !file.has_value()) {
        if (queue->removed || at < queue->min()) return Page{.begin = checksums_.PageBegin(at)};
        if (version != version_) continue;
        return FailToRead(queue, at, file.error());
      }
    }
    RMQ_TRY(checksums_.Load(ctx, *queue, at));
    Page page{.begin = checksums_.PageBegin(at), .version = version_};
    const QueueOffset end = WrittenEndOfPage(*queue, at);
    if (at >= end) return page;
    // Both are taken now: the page may grow, or be written, while the disk is read.
    const std::optional<uint32_t> expected = checksums_.Of(*queue, at);
    const auto found = repaired_.find({.owner = queue->number(), .number = page.begin.value});
    const Bytes repaired = found == repaired_.end() ? Bytes() : found->second.bytes;

    page.bytes.resize(static_cast<size_t>(end - page.begin) * kUnitSize);
    const Result<void> read = ReadFromFile(ctx, *queue, page);
    if (read.has_value()) {
      RMQ_ASSERT(repaired.size() <= page.bytes.size());
      std::ranges::copy(repaired.view(), page.bytes.begin());
      if (expected == wire::Crc32(page.bytes)) return page;
    }
    RMQ_SOMETIMES("store: a queue was removed under its reader", queue->removed);
    // Deleted, or expired.
    if (queue->removed || (!read.has_value() && at < queue->min()))
      return Page{.begin = page.begin};
    if (page.version != version_) continue;
    if (!read.has_value()) return FailToRead(queue, at, read.error());

    page.intact = !expected.has_value() && CanBeEntries(page.bytes);
    if (page.intact && end == WrittenEndOfPage(*queue, at)) {
      RMQ_REACHED("store: a page of a queue gets its first checksum");
      checksums_.Adopt(queue, at, page.bytes);
    }
    return page;
  }
}

std::unexpected<Error> QueuePages::FailToRead(const QueueRef& queue, QueueOffset at,
                                              const Error& why) {
  RMQ_REACHED("store: the units of a queue can't be read");
  files_.NoteFailure(queue, layout_.FileOf(at), why);
  // Readers go on behind a message that is kNotFound or kCorruption. These entries come back.
  return Fail(IsFileGone(why) ? ErrorCode::kIoError : why.code(),
              fmt::format("{}: read entry {}: {}", files_.PathOf(*queue, layout_.FileOf(at)),
                          at.value, why.message()));
}

// CHECKSUM-6.
Result<QueuePages::Page> QueuePages::IntactPage(Context& ctx, const QueueRef& queue, QueueOffset at,
                                                Tick repair_deadline) {
  for (int repairs = 0;; ++repairs) {
    RMQ_TRY(Page page, ReadPage(ctx, queue, at));
    if (page.intact) return page;
    RMQ_REACHED("store: a page of a queue is corrupt");
    const Result<void> repaired =
        repairs < kMostRepairsOfARead
            ? repairs_.Submit(ctx, {.queue = queue, .page = page.begin}, repair_deadline)
            : Fail(ErrorCode::kIoError, "it is corrupt again after each repair");
    RMQ_TRY(ctx.Check());
    if (repaired.has_value()) continue;
    return Fail(ErrorCode::kIoError,
                fmt::format("{}: the page of entries {} to {} is corrupt; {}",
                            files_.PathOf(*queue, layout_.FileOf(at)), page.begin.value,
                            page.end().value, repaired.error().message()));
  }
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
    repaired_[{.owner = queue->number(), .number = page.begin.value}] = {.queue = queue,
                                                                         .bytes = bytes};
  }
  // The start may have taken last_offset() from a wrong entry without a checksum.
  if (page.end() == queue->max() && page.end() > queue->min() && !entries.back().hole()) {
    queue->Restored(page.end() + -1, entries.back());
  }
  files_.NoteSuspect(queue, layout_.FileOf(page.begin));
  return true;
}

// A torn write does no harm: the page is corrupt again, and is repaired again.
void QueuePages::WriteRepairedPages(Context& ctx) {
  repaired_page_failed_ = false;
  for (const auto& [key, page] : std::map(repaired_)) {
    const QueueOffset begin{key.number};
    const int64_t number = layout_.FileOf(begin);
    if (WrittenEndOfPage(*page.queue, begin) > begin) {
      const auto at = static_cast<uint64_t>(begin - layout_.FileBegin(number)) * kUnitSize;
      const auto file = files_.OpenToWrite(ctx, page.queue, number, at + page.bytes.size());
      if (!file.has_value() ||
          !runtime::WriteFully(ctx, **file, at, page.bytes.view()).has_value()) {
        repaired_page_failed_ = true;
        files_.NoteSuspect(page.queue, number);
        continue;
      }
    }
    const auto now = repaired_.find(key);
    if (now != repaired_.end() && now->second.bytes.data() == page.bytes.data()) {
      repaired_.erase(now);
    }
  }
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
  Result<void> written = runtime::WriteFully(ctx, *file, at, Slice(raw));
  if (!written.has_value()) {
    RMQ_REACHED("store: the units of a queue can't be written");
    files_.NoteFailure(queue, number, written.error());
    return Fail(
        WithContext(std::move(written).error(),
                    fmt::format("{}: write entry {}", files_.PathOf(*queue, number), from.value)));
  }
  RMQ_ASSERT(queue->written() == from);  // A checksum takes each entry once.
  checksums_.Extend(queue, from, raw);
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
    const auto repaired = repaired_.find({.owner = queue->number(), .number = begin.value});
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
