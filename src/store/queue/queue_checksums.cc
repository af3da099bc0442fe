#include "store/queue/queue_checksums.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/marks.h"
#include "store/files/concurrently.h"
#include "store/files/file_name.h"
#include "wire/checksum.h"

namespace rmq::store {
namespace {

constexpr int32_t kMostPageUnits = 256;
constexpr int32_t kFewestPagesOfAFile = 4;
constexpr size_t kSealsAtATime = 16;

std::string SealedFolder(std::string_view topic, int32_t queue_id) {
  return fmt::format("queues/{}/{}", topic, queue_id);
}

}  // namespace

QueueChecksums::QueueChecksums(ChecksumFiles& files, int32_t file_units)
    : files_(files),
      file_units_(file_units),
      page_units_(std::clamp(file_units / kFewestPagesOfAFile, 1, kMostPageUnits)) {}

QueueOffset QueueChecksums::PageBegin(QueueOffset at) const {
  return at + -(at.value % file_units_ % page_units_);
}

QueueOffset QueueChecksums::PageEnd(QueueOffset at) const {
  return std::min(PageBegin(at) + page_units_, at + (file_units_ - at.value % file_units_));
}

OpenFiles::Key QueueChecksums::KeyOf(const ConsumeQueue& queue, QueueOffset at) const {
  return {.owner = queue.number(), .number = at.value / file_units_};
}

size_t QueueChecksums::PageInFile(QueueOffset at) const {
  return static_cast<size_t>(at.value % file_units_ / page_units_);
}

std::string QueueChecksums::FileName(int64_t file) const {
  return OffsetFileName(file * file_units_ * int64_t{kUnitSize});
}

PageChecksums& QueueChecksums::PagesOf(const QueueRef& queue, QueueOffset at) {
  Entry& entry = entries_[KeyOf(*queue, at)];
  if (entry.queue == nullptr) entry.queue = queue;
  return entry.pages;
}

// --- pages ---

Result<void> QueueChecksums::Load(Context& ctx, const ConsumeQueue& queue, QueueOffset at) {
  const OpenFiles::Key key = KeyOf(queue, at);
  for (auto entry = entries_.find(key); entry != entries_.end() && !entry->second.pages.loaded();) {
    const PageChecksums sealed = entry->second.pages;
    RMQ_TRY(
        PageChecksums loaded,
        files_.LoadSealed(ctx, SealedFolder(queue.topic(), queue.queue_id()), FileName(key.number),
                          sealed, PageInFile(QueueOffset{file_units_ - 1}) + 1));
    entry = entries_.find(key);
    if (entry != entries_.end() && entry->second.pages == sealed) {
      entry->second.pages = std::move(loaded);
    }
  }
  return {};
}

std::optional<uint32_t> QueueChecksums::Of(const ConsumeQueue& queue, QueueOffset at) const {
  const auto entry = entries_.find(KeyOf(queue, at));
  return entry == entries_.end() ? std::nullopt : entry->second.pages.Of(PageInFile(at));
}

void QueueChecksums::Set(const QueueRef& queue, QueueOffset at, Slice page) {
  PageChecksums& pages = PagesOf(queue, at);
  const uint32_t crc = wire::Crc32(page);
  if (pages.Of(PageInFile(at)) != crc) pages.Set(PageInFile(at), crc);
}

void QueueChecksums::Adopt(const QueueRef& queue, QueueOffset at, Slice page) {
  PageChecksums& pages = PagesOf(queue, at);
  if (pages.loaded()) pages.Verify(PageInFile(at), page);
}

void QueueChecksums::BeginWithHoles(const QueueRef& queue, QueueOffset end) {
  std::vector<std::byte> holes(static_cast<size_t>(page_units_) * kUnitSize);
  for (size_t at = 0; at < holes.size(); at += kUnitSize) {
    EncodeUnit(ConsumeQueueUnit::Hole(), holes.data() + at);
  }
  const QueueOffset last = end + -1;
  PageChecksums& pages = PagesOf(queue, last);
  pages = {};
  const size_t last_page = PageInFile(last);
  const uint32_t of_full_page = wire::Crc32(holes);
  for (size_t page = 0; page < last_page; ++page) pages.Set(page, of_full_page);
  const auto last_size = static_cast<size_t>(end - PageBegin(last)) * kUnitSize;
  pages.Set(last_page, wire::Crc32(Slice(holes).first(last_size)));
}

void QueueChecksums::Extend(const QueueRef& queue, QueueOffset from, Slice units) {
  const auto at = static_cast<uint64_t>(from.value % file_units_) * kUnitSize;
  RMQ_ASSERT(at + units.size() <= static_cast<uint64_t>(file_units_) * kUnitSize);
  PagesOf(queue, from).Extend(0, static_cast<size_t>(page_units_) * kUnitSize, at, units);
}

void QueueChecksums::EraseFrom(OpenFiles::Key key) {
  entries_.erase(entries_.lower_bound(key), entries_.lower_bound({.owner = key.owner + 1}));
}

void QueueChecksums::CutTo(const QueueRef& queue, QueueOffset end, Slice last_page) {
  const OpenFiles::Key key = KeyOf(*queue, end);
  EraseFrom({.owner = key.owner, .number = key.number + 1});
  PagesOf(queue, end).CutTo(PageInFile(end));
  if (!last_page.empty()) Set(queue, end, last_page);
}

void QueueChecksums::Forget(const ConsumeQueue& queue) {
  EraseFrom({.owner = queue.number()});
}

// --- sealed files ---

void QueueChecksums::SealCompleteFiles(Context& ctx) {
  std::erase_if(entries_, [&](const auto& entry) {
    const ConsumeQueue& queue = *entry.second.queue;
    return queue.removed || entry.first < KeyOf(queue, queue.first()) || entry.second.pages.empty();
  });
  std::vector<std::pair<OpenFiles::Key, Entry>> complete;
  for (auto& [key, entry] : entries_) {
    entry.pages.Unload();
    if (!entry.pages.sealed() && key < KeyOf(*entry.queue, entry.queue->written())) {
      complete.emplace_back(key, entry);
    }
  }
  const auto seal = [&](Context& own,
                        const std::pair<OpenFiles::Key, Entry>& file) -> Result<void> {
    const auto& [queue, pages] = file.second;
    RMQ_TRY(PageChecksums sealed, files_.Seal(own, SealedFolder(queue->topic(), queue->queue_id()),
                                              FileName(file.first.number), pages));
    RMQ_REACHED("store: the checksums of a queue file are sealed");
    const auto entry = entries_.find(file.first);
    if (entry != entries_.end() && entry->second.pages == pages) {
      entry->second.pages = std::move(sealed);
    }
    return {};
  };
  static_cast<void>(Concurrently(ctx, kSealsAtATime, complete, seal));
}

void QueueChecksums::RemoveExpired(Context& ctx, const ConsumeQueue& queue) {
  files_.RemoveBefore(ctx, SealedFolder(queue.topic(), queue.queue_id()),
                      FileName(KeyOf(queue, queue.first()).number));
}

void QueueChecksums::RemoveSealed(Context& ctx, std::string_view topic, int32_t queue_id) {
  files_.RemoveFolder(ctx, SealedFolder(topic, queue_id));
}

// --- checkpoints ---

std::string QueueChecksums::EncodeHeader() const {
  std::string bytes;
  AppendBigEndian(bytes, file_units_);
  AppendBigEndian(bytes, page_units_);
  return bytes;
}

void QueueChecksums::AppendFiles(const ConsumeQueue& queue, std::string& bytes) const {
  for (auto entry = entries_.lower_bound(KeyOf(queue, queue.first()));
       entry != entries_.end() && entry->first.owner == queue.number(); ++entry) {
    AppendBigEndian(bytes, entry->first.number);
    entry->second.pages.AppendTo(bytes);
  }
}

void QueueChecksums::AppendQueue(const QueueRef& queue, std::string& bytes) const {
  // A start rebuilds a queue whose units have expired before they were written (STORE-94).
  if (queue->max() == QueueOffset{0} || queue->written() < queue->first()) return;
  AppendBigEndian(bytes, static_cast<uint16_t>(queue->topic().size()));
  bytes += queue->topic();
  AppendBigEndian(bytes, queue->queue_id());
  AppendBigEndian(bytes, queue->max().value);
  const size_t size_at = bytes.size();
  AppendBigEndian(bytes, uint32_t{0});
  if (queue->dirty()) {
    // As they will be after the write-back.
    QueueChecksums later(files_, file_units_);
    later.entries_.insert(entries_.lower_bound({.owner = queue->number()}),
                          entries_.lower_bound({.owner = queue->number() + 1}));
    QueueOffset from = queue->written();
    if (from == queue->first() && from.value % file_units_ > 0) later.BeginWithHoles(queue, from);
    while (from < queue->max()) {
      const QueueOffset to =
          std::min(queue->max(), from + (file_units_ - from.value % file_units_));
      later.Extend(queue, from, queue->window().Range(from, to));
      from = to;
    }
    later.AppendFiles(*queue, bytes);
  } else {
    AppendFiles(*queue, bytes);
  }
  StoreBigEndian(std::as_writable_bytes(std::span(bytes)).data() + size_at,
                 static_cast<uint32_t>(bytes.size() - size_at - sizeof(uint32_t)));
}

std::vector<QueueChecksums::Saved> QueueChecksums::Parse(Slice bytes) const {
  const std::string header = EncodeHeader();
  ByteCursor from(bytes);
  std::vector<Saved> queues;
  if (from.TakeText(header.size()) != header) return queues;
  while (!from.done()) {
    Saved& queue = queues.emplace_back();
    queue.topic = from.TakeText(from.Take<uint16_t>());
    queue.queue_id = from.Take<int32_t>();
    queue.end.value = from.Take<int64_t>();
    queue.files = from.TakeBytes(from.Take<uint32_t>());
  }
  if (!from.ok()) queues.clear();
  return queues;
}

void QueueChecksums::Restore(const QueueRef& queue, const Saved& saved) {
  RMQ_ASSERT(!queue->dirty());
  // A truncation has lowered the checkpoint. The checksum of the last page is not known then.
  const bool is_cut = saved.end != queue->max();
  RMQ_SOMETIMES("store: a queue ends elsewhere than its checksums", is_cut);
  const OpenFiles::Key cut = KeyOf(*queue, std::min(saved.end, queue->max()));
  for (ByteCursor from(saved.files); !from.done();) {
    const OpenFiles::Key key{.owner = queue->number(), .number = from.Take<int64_t>()};
    PageChecksums pages = PageChecksums::Take(from);
    if (!from.ok() || (is_cut && key >= cut)) return;
    entries_.emplace_hint(entries_.end(), key, Entry{.queue = queue, .pages = std::move(pages)});
  }
}

}  // namespace rmq::store
