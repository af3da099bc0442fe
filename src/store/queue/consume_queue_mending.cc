// What ConsumeQueueStore does for the QueueMender: it finds the stretches of files that fail, and
// writes stretches anew (STORE-95, spec/store/consume-queue.md).
#include <algorithm>
#include <array>
#include <utility>

#include "base/assert.h"
#include "base/marks.h"
#include "store/files/failing_pages.h"
#include "store/queue/consume_queue_store.h"

namespace rmq::store {

ConsumeQueueStore::Stretch ConsumeQueueStore::StretchOfBytes(const QueueRef& queue, int64_t file,
                                                             int64_t at, int64_t size) const {
  const auto unit = int64_t{kUnitSize};
  const QueueOffset from = layout_.FileBegin(file) + at / unit;
  const QueueOffset to =
      std::min(queue->written(), layout_.FileBegin(file) + (at + size + unit - 1) / unit);
  return {.queue = queue,
          .file = file,
          .at = at,
          .size = size,
          .from = from,
          .to = std::max(from, to),
          .replaces_end = at + size == layout_.file_bytes()};
}

Result<std::optional<ConsumeQueueStore::Stretch>> ConsumeQueueStore::NextFailingStretch(
    Context& ctx) {
  const auto [queue, number] = files_.TakeSuspect();
  if (queue->removed || layout_.FileBegin(number + 1) <= queue->first()) return std::nullopt;
  RMQ_TRY(std::optional<Stretch> stretch, FindFailingStretch(ctx, queue, number));
  if (stretch.has_value()) {
    files_.NoteSuspect(queue, number);  // It may have more of them.
    return stretch;
  }
  RMQ_REACHED("store: a file of a queue can be read again");
  RMQ_TRY(const auto changing, changing_files_.Lock(ctx));
  FindFrontAgain(ctx, queue);
  return std::nullopt;
}

Result<std::optional<ConsumeQueueStore::Stretch>> ConsumeQueueStore::FindFailingStretch(
    Context& ctx, const QueueRef& queue, int64_t number) {
  const QueueOffset end = std::min(queue->written(), layout_.FileBegin(number + 1));
  const int64_t used =
      end > queue->first() ? (end - layout_.FileBegin(number)) * int64_t{kUnitSize} : 0;
  const auto file = files_.OpenToRead(ctx, *queue, number);
  if (!file.has_value() && file.error().code() != ErrorCode::kNotFound) return Fail(file.error());
  RMQ_TRY(const uint64_t length, file.has_value() ? (*file)->Size(ctx) : Result<uint64_t>(0));
  const int64_t there = std::min(static_cast<int64_t>(length), layout_.file_bytes());
  if (there < used) {
    RMQ_REACHED("store: a file of a queue lacks units");
    const int64_t at = there - there % kDiskPage;
    return StretchOfBytes(queue, number, at, layout_.file_bytes() - at);
  }
  std::array<std::byte, kDiskPage> bytes{};
  for (int64_t at = 0; at < there; at += kDiskPage) {
    const auto into = std::span(bytes).first(static_cast<size_t>(std::min(kDiskPage, there - at)));
    const Result<void> read = runtime::ReadFully(ctx, **file, static_cast<uint64_t>(at), into);
    if (read.has_value()) continue;
    if (read.error().code() != ErrorCode::kIoError) return Fail(read.error());
    return StretchOfBytes(queue, number, at, std::min(kDiskPage, layout_.file_bytes() - at));
  }
  return std::nullopt;
}

// Messages may have expired while nobody could tell which.
void ConsumeQueueStore::FindFrontAgain(Context& ctx, const QueueRef& queue) {
  // HA-15: the first message is corrupt, not expired. Readers must not begin behind its hole.
  if (damage_ != nullptr && queue->front() >= log_begin_ &&
      damage_->Find(queue->front()) != nullptr) {
    return;
  }
  const Result<Front> front =
      FindFront(ctx, pages_, queue, log_begin_, ctx.Now() + kRepairWaitUnderLock);
  if (front.has_value()) SetFronts({*front}, log_begin_);
}

Result<void> ConsumeQueueStore::Rewrite(Context& ctx, const Stretch& stretch,
                                        std::span<const ConsumeQueueUnit> units) {
  RMQ_TRY(const auto changing, changing_files_.Lock(ctx));
  const Result<void> written = WriteStretch(ctx, stretch, units);
  pages_.NoteRewrite();
  RMQ_TRY(written);
  // Expired units have become holes, so these pages may need another checksum.
  const Tick repair_deadline = ctx.Now() + kRepairWaitUnderLock;
  for (QueueOffset at = stretch.from; at < stretch.to; at = checksums_.PageEnd(at)) {
    static_cast<void>(pages_.IntactPage(ctx, stretch.queue, at, repair_deadline));
  }
  if (!stretch.queue->removed) FindFrontAgain(ctx, stretch.queue);
  return {};
}

Result<void> ConsumeQueueStore::WriteStretch(Context& ctx, const Stretch& stretch,
                                             std::span<const ConsumeQueueUnit> units) {
  RMQ_ASSERT(std::ssize(units) == stretch.to - stretch.from);
  const QueueRef& queue = stretch.queue;
  // The file has expired: writing the stretch would bring it back.
  if (queue->removed || layout_.FileBegin(stretch.file + 1) <= queue->first()) return {};
  if (!units.empty() && stretch.to > queue->written()) return {};
  const auto unit = int64_t{kUnitSize};
  const int64_t skipped = stretch.at - (stretch.from - layout_.FileBegin(stretch.file)) * unit;
  const int64_t filled = std::clamp<int64_t>(std::ssize(units) * unit - skipped, 0, stretch.size);
  const bool has_grown = queue->written() > stretch.to && filled < stretch.size;
  RMQ_SOMETIMES("store: units come to a page that is written anew", has_grown);
  if (has_grown) return {};

  const int64_t size = stretch.replaces_end ? filled : stretch.size;
  std::vector<std::byte> raw(
      std::max(units.size() * kUnitSize, static_cast<size_t>(skipped + size)));
  for (size_t i = 0; i < units.size(); ++i) EncodeUnit(units[i], raw.data() + i * kUnitSize);
  const Slice bytes = Slice(raw).subspan(static_cast<size_t>(skipped), static_cast<size_t>(size));
  const auto at = static_cast<uint64_t>(stretch.at);
  if (stretch.replaces_end) return ReplaceEnd(ctx, stretch, bytes);
  RMQ_TRY(const auto file,
          files_.OpenToWrite(ctx, queue, stretch.file, at + static_cast<uint64_t>(filled)));
  return runtime::WriteFully(ctx, *file, at, bytes);
}

// The old end is cut off first: the file system would read a last page before it writes a part of
// it. The file gets its full size last, so that a failed write leaves it short and not with zeros.
Result<void> ConsumeQueueStore::ReplaceEnd(Context& ctx, const Stretch& stretch, Slice bytes) {
  const auto at = static_cast<uint64_t>(stretch.at);
  RMQ_TRY(const auto file, files_.OpenToRepair(ctx, stretch.queue, stretch.file));
  RMQ_TRY(const uint64_t size, file->Size(ctx));
  if (size < at) return {};  // It has lost more meanwhile.
  Result<void> written = file->Truncate(ctx, at);
  if (written.has_value()) written = runtime::WriteFully(ctx, *file, at, bytes);
  if (written.has_value())
    written = file->Truncate(ctx, static_cast<uint64_t>(layout_.file_bytes()));
  files_.Close(*stretch.queue, stretch.file);
  if (!written.has_value()) files_.NoteDamage();
  return written;
}

Result<bool> ConsumeQueueStore::LacksUnit(Context& ctx, const QueueRef& queue, QueueOffset at) {
  if (at < queue->min() || at >= queue->max()) return true;
  std::vector<ConsumeQueueUnit> units;
  RMQ_TRY(Read(&ctx, queue, at, 1, units));
  return !units.empty() && units[0].hole();
}

Result<void> ConsumeQueueStore::RestoreUnit(Context& ctx, const QueueRef& queue, QueueOffset at,
                                            const ConsumeQueueUnit& unit, int64_t most_holes) {
  RMQ_TRY(const auto changing, changing_files_.Lock(ctx));
  if (queue->removed || unit.offset < log_begin_) return {};
  if (queue->next() == QueueOffset{0}) queue->Restart(at);
  if (queue->first() - at > most_holes || at - queue->max() > most_holes) return {};
  if (at >= queue->max()) {
    // Later messages that have such offsets, or smaller ones, keep them.
    if (queue->next() > queue->max() || queue->last_offset() > unit.offset) return {};
    while (queue->max() < at) Append(queue, ConsumeQueueUnit::Hole());
    Append(queue, unit);
    return {};
  }
  if (at < queue->first()) RMQ_TRY(pages_.ExtendFront(ctx, queue, at));
  RMQ_TRY(ReplaceUnit(ctx, queue, at, unit));
  queue->Restored(at, unit);
  return {};
}

// In its page, if it is written.
Result<void> ConsumeQueueStore::ReplaceUnit(Context& ctx, const QueueRef& queue, QueueOffset at,
                                            const ConsumeQueueUnit& unit) {
  for (;;) {
    RMQ_TRY(const QueuePages::Page page, pages_.IntactPage(ctx, queue, at, kNever));
    if (at >= page.end()) return {};
    std::vector<ConsumeQueueUnit> units = page.Entries();
    units[static_cast<size_t>(at - page.begin)] = unit;
    RMQ_TRY(const bool replaced, pages_.ReplacePage(ctx, queue, page, units));
    if (replaced) return {};
  }
}

}  // namespace rmq::store
