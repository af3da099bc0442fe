// What ConsumeQueueStore does about files that the disk can't read any more (STORE-95,
// spec/store/consume-queue.md), and about lost messages that are in the log again (HA-15).
#include <algorithm>
#include <array>
#include <utility>

#include "base/assert.h"
#include "base/marks.h"
#include "store/consume_queue_store.h"
#include "store/failing_pages.h"
#include "wire/name_rules.h"

namespace rmq::store {

void ConsumeQueueStore::NoteFailing(const QueueRef& queue, int64_t file, const Error& why) {
  // Light queues have messages of others, which only a start finds.
  if (why.code() != ErrorCode::kIoError || wire::IsLmq(queue->topic())) return;
  const std::pair failing(queue, file);
  if (std::ranges::find(failing_, failing) != failing_.end()) return;
  failing_.push_back(failing);
  failing_noted_.NotifyAll();
}

Result<std::optional<ConsumeQueueStore::UnreadablePage>> ConsumeQueueStore::NextUnreadablePage(
    Context& ctx) {
  while (failing_.empty()) RMQ_TRY(failing_noted_.Wait(ctx));
  const auto [queue, number] = failing_.front();
  failing_.pop_front();
  if (queue->removed || FileBegin(number + 1) <= queue->first()) return std::nullopt;
  RMQ_TRY(const auto file, OpenToRead(ctx, *queue, number));
  std::array<std::byte, kDiskPage> bytes{};
  for (int64_t at = 0; at < file_bytes(); at += kDiskPage) {
    const int64_t size = std::min(kDiskPage, file_bytes() - at);
    const Result<void> read = runtime::ReadFully(ctx, *file, static_cast<uint64_t>(at),
                                                 std::span(bytes).first(static_cast<size_t>(size)));
    if (read.has_value()) continue;
    if (read.error().code() != ErrorCode::kIoError) return Fail(read.error());
    NoteFailing(queue, number, read.error());  // There may be more of them.
    const auto unit = int64_t{kUnitSize};
    const QueueOffset begin = FileBegin(number);
    const QueueOffset from = begin + at / unit;
    const QueueOffset to = std::min(queue->written(), begin + (at + size + unit - 1) / unit);
    return UnreadablePage{.queue = queue,
                          .file = number,
                          .at = at,
                          .size = size,
                          .from = from,
                          .to = std::max(from, to)};
  }
  RMQ_REACHED("store: a file of a queue can be read again");
  RMQ_TRY(const auto changing, changing_files_.Lock(ctx));
  FindFrontAgain(ctx, queue);
  return std::nullopt;
}

// Messages may have expired while nobody could tell which.
void ConsumeQueueStore::FindFrontAgain(Context& ctx, const QueueRef& queue) {
  const Result<Front> front = FindFront(ctx, queue, log_begin_);
  if (front.has_value()) SetFronts({*front}, log_begin_);
}

Result<void> ConsumeQueueStore::RewritePage(Context& ctx, const UnreadablePage& page,
                                            const std::vector<ConsumeQueueUnit>& units) {
  RMQ_ASSERT(static_cast<int64_t>(units.size()) == page.to - page.from);
  RMQ_TRY(const auto changing, changing_files_.Lock(ctx));
  // With a file that has expired the queue would have one too many.
  if (page.queue->removed || FileBegin(page.file + 1) <= page.queue->first()) return {};
  const int64_t begin = FileBegin(page.file).value * int64_t{kUnitSize} + page.at;
  const bool has_grown =
      page.queue->written() > page.to && page.to.value * int64_t{kUnitSize} < begin + page.size;
  RMQ_SOMETIMES("store: units come to a page that is written anew", has_grown);
  if (has_grown) return {};

  std::vector<std::byte> raw(units.size() * kUnitSize + 2 * kDiskPage);
  for (size_t i = 0; i < units.size(); ++i) EncodeUnit(units[i], raw.data() + i * kUnitSize);
  const int64_t skipped = begin - page.from.value * int64_t{kUnitSize};
  const Slice bytes =
      Slice(raw).subspan(static_cast<size_t>(skipped), static_cast<size_t>(page.size));
  const auto at = static_cast<uint64_t>(page.at);
  RMQ_TRY(const auto file, OpenToWrite(ctx, page.queue, page.file, at));
  // A page that the file ends in can't be written as a whole: it is given back, and comes anew.
  if (page.size < kDiskPage) RMQ_TRY(EraseBehind(ctx, *file, at));
  RMQ_TRY(runtime::WriteFully(ctx, *file, at, bytes));
  FindFrontAgain(ctx, page.queue);
  return {};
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
  if (at < queue->first()) RMQ_TRY(ExtendFront(ctx, queue, at));
  if (at < queue->written()) RMQ_TRY(WriteUnit(ctx, queue, at, unit));
  queue->Restored(at, unit);
  return {};
}

// The queue's first file has holes in front of its first unit already (STORE-22).
Result<void> ConsumeQueueStore::ExtendFront(Context& ctx, const QueueRef& queue,
                                            QueueOffset first) {
  if (queue->written() <= queue->first()) {
    return Fail(ErrorCode::kUnavailable, QueuePath(*queue) + " is not written yet");
  }
  for (int64_t number = FileOf(queue->first()) - 1; number >= FileOf(first); --number) {
    RMQ_TRY(const auto file, OpenToWrite(ctx, queue, number, 0));
    RMQ_TRY(FillHoles(ctx, *file, options_.file_units));
    queue->set_first(FileBegin(number));
  }
  queue->set_first(std::min(first, queue->first()));
  return {};
}

}  // namespace rmq::store
