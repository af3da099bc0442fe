#include "store/index/index_file.h"

#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <utility>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/marks.h"
#include "base/sim_assert.h"
#include "store/files/failed_sync.h"
#include "wire/checksum.h"

namespace rmq::store {

using runtime::File;

namespace {

constexpr uint64_t kHeaderSize = 40;
constexpr uint64_t kSlotSize = 4;
constexpr uint64_t kEntrySize = 20;
constexpr uint32_t kMostPageEntries = 256;
constexpr uint32_t kFewestEntryPages = 4;

// Slices of one gather write; POSIX guarantees 16, everybody has 1024.
constexpr size_t kMaxSlices = 256;

void EncodeHeader(const IndexFile::Header& header, std::byte* to) {
  StoreBigEndian(to, header.begin_time.ms);
  StoreBigEndian(to + 8, header.end_time.ms);
  StoreBigEndian(to + 16, header.begin_offset.value);
  StoreBigEndian(to + 24, header.end_offset.value);
  StoreBigEndian(to + 32, header.used_slots);
  StoreBigEndian(to + 36, header.next_entry);
}

IndexFile::Header DecodeHeader(const std::byte* from) {
  return {.begin_time = {LoadBigEndian<int64_t>(from)},
          .end_time = {LoadBigEndian<int64_t>(from + 8)},
          .begin_offset = {LoadBigEndian<int64_t>(from + 16)},
          .end_offset = {LoadBigEndian<int64_t>(from + 24)},
          .used_slots = LoadBigEndian<uint32_t>(from + 32),
          // A file that Java has made and never flushed has 0 here.
          .next_entry = std::max<uint32_t>(LoadBigEndian<uint32_t>(from + 36), 1)};
}

uint32_t CrcOfZeros(size_t size) {
  return wire::Crc32(std::vector<std::byte>(size));
}

}  // namespace

IndexFile::IndexFile(std::string name, std::unique_ptr<File> file, Options options)
    : name_(std::move(name)),
      file_(std::move(file)),
      options_(options),
      page_entries_(std::clamp(options.entry_count / kFewestEntryPages, 1U, kMostPageEntries)) {
  pages_.resize((options_.slot_count + kSlotsPerPage - 1) / kSlotsPerPage);
}

uint64_t IndexFile::EntryAt(uint32_t number) const {
  return kHeaderSize + kSlotSize * options_.slot_count + kEntrySize * number;
}

std::unexpected<Error> IndexFile::At(std::string_view operation, Error error) const {
  return Fail(WithContext(std::move(error), fmt::format("index {}: {}", name_, operation)));
}

Result<std::unique_ptr<IndexFile>> IndexFile::Create(Context& ctx, std::string name,
                                                     std::unique_ptr<File> file, Options options,
                                                     const Header* previous) {
  std::unique_ptr<IndexFile> index(new IndexFile(std::move(name), std::move(file), options));
  // Full size at once, as Java expects it, but without taking the space.
  RMQ_TRY(index->file_->Truncate(ctx, 0));
  RMQ_TRY(index->file_->Truncate(ctx, index->file_size()));
  if (previous != nullptr) {
    index->header_.begin_time = index->header_.end_time = previous->end_time;
    index->header_.begin_offset = index->header_.end_offset = previous->end_offset;
  }
  index->slots_on_disk_ = false;
  const size_t last = index->pages_.size() - 1;
  const uint32_t of_empty_page = CrcOfZeros(kSlotsPerPage * kSlotSize);
  for (size_t page = 0; page < last; ++page) index->checksums_.Set(page, of_empty_page);
  index->checksums_.Set(last, CrcOfZeros(index->SlotBytesOfPage(last)));
  return index;
}

Result<std::unique_ptr<IndexFile>> IndexFile::Open(Context& ctx, std::string name,
                                                   std::unique_ptr<File> file, Options options,
                                                   const Saved* saved) {
  std::unique_ptr<IndexFile> index(new IndexFile(std::move(name), std::move(file), options));
  RMQ_TRY(const uint64_t size, index->file_->Size(ctx));
  if (size != index->file_size()) {
    RMQ_REACHED("store: an index file has the wrong size");
    return Fail(ErrorCode::kCorruption, fmt::format("index {}: {} bytes, expected {}", index->name_,
                                                    size, index->file_size()));
  }
  std::array<std::byte, kHeaderSize> raw{};
  Result<void> read = runtime::ReadFully(ctx, *index->file_, 0, raw);
  if (!read.has_value()) return index->At("read the header", std::move(read).error());
  index->header_ = DecodeHeader(raw.data());
  if (saved != nullptr) {
    index->header_differs_ = std::exchange(index->header_, saved->header) != saved->header;
    index->checksums_ = saved->checksums;
  }
  const Header& header = index->header_;
  if (header.next_entry > options.entry_count || header.begin_offset > header.end_offset ||
      header.begin_offset.value < 0) {
    RMQ_REACHED("store: the header of an index file is impossible");
    return Fail(ErrorCode::kCorruption,
                fmt::format("index {}: header with {} entries for messages {} to {}", index->name_,
                            header.next_entry, header.begin_offset.value, header.end_offset.value));
  }
  index->tail_begin_ = header.next_entry;
  return index;
}

void IndexFile::AppendSaved(std::string& bytes) const {
  RMQ_ASSERT(tail_.empty());
  std::array<std::byte, kHeaderSize> raw{};
  EncodeHeader(header_, raw.data());
  bytes += AsText(raw);
  checksums_.AppendTo(bytes);
}

IndexFile::Saved IndexFile::TakeSaved(ByteCursor& from) {
  const Slice raw = from.TakeBytes(kHeaderSize);
  if (!from.ok()) return {};
  return {.header = DecodeHeader(raw.data()), .checksums = PageChecksums::Take(from)};
}

// --- pages ---

size_t IndexFile::SlotBytesOfPage(size_t page) const {
  return std::min<size_t>(kSlotsPerPage, options_.slot_count - page * kSlotsPerPage) * kSlotSize;
}

size_t IndexFile::page_count() const {
  return tail_begin_ == 1 ? pages_.size() : PageOfEntry(tail_begin_ - 1) + 1;
}

// The one function that reads slots and entries. REQUIRES: page < page_count().
Result<void> IndexFile::ReadPage(Context& ctx, size_t page, std::vector<std::byte>& into) {
  const bool has_slots = page < pages_.size();
  const auto first = static_cast<uint32_t>(has_slots ? page * kSlotsPerPage
                                                     : 1 + (page - pages_.size()) * page_entries_);
  const uint64_t at = has_slots ? kHeaderSize + first * kSlotSize : EntryAt(first);
  for (;;) {
    RMQ_ASSERT(has_slots || first < tail_begin_);
    const std::optional<uint32_t> expected = checksums_.Of(page);
    const uint32_t written = tail_begin_;
    into.resize(has_slots ? SlotBytesOfPage(page)
                          : std::min(page_entries_, written - first) * kEntrySize);
    Result<void> read = runtime::ReadFully(ctx, *file_, at, into);
    // The page was written meanwhile.
    if (read.has_value() && (expected != checksums_.Of(page) || written != tail_begin_)) continue;
    if (read.has_value() && checksums_.Verify(page, into)) return {};
    RMQ_SOMETIMES("store: a page of the index is corrupt", read.has_value());
    return At(fmt::format("read {} {}", has_slots ? "slot" : "entry", first),
              read.has_value() ? Error(ErrorCode::kCorruption, "the page is corrupt")
                               : std::move(read).error());
  }
}

Result<size_t> IndexFile::ScrubPage(Context& ctx, size_t page) {
  // Most slots of most files are holes of a sparse file. A reader still verifies them.
  static const uint32_t of_empty_page = CrcOfZeros(kSlotsPerPage * kSlotSize);
  const bool is_dirty = page < pages_.size() && pages_[page] != nullptr && pages_[page]->dirty;
  if (is_dirty || checksums_.Of(page) == of_empty_page) return 0;
  std::vector<std::byte> bytes;
  RMQ_TRY(ReadPage(ctx, page, bytes));
  return bytes.size();
}

// --- slots ---

Result<IndexFile::SlotPage*> IndexFile::PageOf(Context& ctx, uint32_t slot) {
  const size_t number = slot / kSlotsPerPage;
  if (pages_[number] != nullptr) return pages_[number].get();
  auto page = std::make_unique<SlotPage>();
  if (slots_on_disk_) {
    std::vector<std::byte> raw;
    RMQ_TRY(ReadPage(ctx, number, raw));
    for (size_t i = 0; i < raw.size() / kSlotSize; ++i) {
      page->slots[i] = LoadBigEndian<uint32_t>(raw.data() + i * kSlotSize);
    }
  }
  RMQ_SOMETIMES("store: two fibers read one page of index slots", pages_[number] != nullptr);
  // Another fiber may have been faster, and a put may have changed its page since.
  if (pages_[number] == nullptr) pages_[number] = std::move(page);
  return pages_[number].get();
}

void IndexFile::ResetSlots() {
  for (auto& page : pages_) {
    page = std::make_unique<SlotPage>();
    page->dirty = true;
  }
  header_.used_slots = 0;
}

void IndexFile::DropPages() {
  for (auto& page : pages_) {
    if (page != nullptr && !page->dirty) page.reset();
  }
}

// --- entries ---

Result<IndexFile::Entry> IndexFile::ReadEntry(Context& ctx, uint32_t number, EntryPage& last_read) {
  const std::byte* from = nullptr;
  if (number >= tail_begin_) {
    const size_t at = size_t{number - tail_begin_} * kEntrySize;
    RMQ_ASSERT(at + kEntrySize <= tail_.size());
    from = tail_.data() + at;
  } else {
    if (number < last_read.first ||
        number - last_read.first >= last_read.bytes.size() / kEntrySize) {
      last_read.first = number - (number - 1) % page_entries_;
      RMQ_TRY(ReadPage(ctx, PageOfEntry(number), last_read.bytes));
    }
    from = last_read.bytes.data() + (number - last_read.first) * kEntrySize;
  }
  return Entry{.hash = LoadBigEndian<uint32_t>(from),
               .offset = {LoadBigEndian<int64_t>(from + 4)},
               .seconds = LoadBigEndian<int32_t>(from + 12),
               .older = LoadBigEndian<uint32_t>(from + 16)};
}

void IndexFile::AppendEntry(const Entry& entry) {
  const size_t at = tail_.size();
  tail_.resize(at + kEntrySize);
  StoreBigEndian(tail_.data() + at, entry.hash);
  StoreBigEndian(tail_.data() + at + 4, entry.offset.value);
  StoreBigEndian(tail_.data() + at + 12, entry.seconds);
  StoreBigEndian(tail_.data() + at + 16, entry.older);
}

// As Java computes it, to the bit: the first entry of a file is measured from the end of the file
// before, which Create has preset.
int32_t IndexFile::SecondsAfterBegin(WallTime stored_at) const {
  if (header_.begin_time.ms <= 0) return 0;
  const int64_t seconds = (stored_at.ms - header_.begin_time.ms) / 1000;
  return static_cast<int32_t>(std::clamp<int64_t>(seconds, 0, std::numeric_limits<int32_t>::max()));
}

// The seconds of the first entry say how long after the file before it came: the begin is its time.
WallTime IndexFile::StoredAt(uint32_t number, int32_t seconds) const {
  if (number == 1) return header_.begin_time;
  return {header_.begin_time.ms + int64_t{seconds} * 1000};
}

Result<void> IndexFile::Put(Context& ctx, uint32_t hash, CommitLogOffset offset,
                            WallTime stored_at) {
  RMQ_ASSERT(!full());
  const uint32_t slot = hash % options_.slot_count;
  RMQ_TRY(SlotPage * page, PageOf(ctx, slot));
  const uint32_t number = header_.next_entry;
  uint32_t& newest = page->slots[slot % kSlotsPerPage];
  const uint32_t older = Known(newest);

  AppendEntry(
      {.hash = hash, .offset = offset, .seconds = SecondsAfterBegin(stored_at), .older = older});
  newest = number;
  page->dirty = true;

  if (number == 1) {
    header_.begin_offset = offset;
    header_.begin_time = stored_at;
  }
  if (older == 0) ++header_.used_slots;
  header_.end_offset = offset;
  header_.end_time = stored_at;
  header_.next_entry = number + 1;
  RMQ_SIM_ASSERT(tail_.size() == (header_.next_entry - tail_begin_) * kEntrySize);
  return {};
}

bool IndexFile::Overlaps(WallTime begin, WallTime end) const {
  // To the second, and no order of times is certain: the clock may have been set back.
  const int64_t low = std::min(header_.begin_time.ms, header_.end_time.ms) - 1000;
  const int64_t high = std::max(header_.begin_time.ms, header_.end_time.ms) + 1000;
  return begin.ms <= high && end.ms >= low;
}

Result<void> IndexFile::Find(Context& ctx, uint32_t hash, WallTime begin, WallTime end,
                             size_t limit, std::vector<CommitLogOffset>& found) {
  const uint32_t slot = hash % options_.slot_count;
  RMQ_TRY(const SlotPage* page, PageOf(ctx, slot));
  uint32_t number = Known(page->slots[slot % kSlotsPerPage]);
  EntryPage last_read;
  while (number != 0 && found.size() < limit) {
    // All messages of a topic may have the same key, and those in the time window be the oldest.
    RMQ_TRY(ctx.Pace());
    RMQ_TRY(const Entry entry, ReadEntry(ctx, number, last_read));
    const int64_t stored_ms = StoredAt(number, entry.seconds).ms;
    // An entry knows its time to the second only; whoever reads the message compares exactly.
    const bool in_time = stored_ms + 1000 > begin.ms && stored_ms <= end.ms;
    if (entry.hash == hash && in_time) found.push_back(entry.offset);
    RMQ_SOMETIMES("store: an index chain leads in a circle", entry.older >= number);
    // Damaged bytes must not lead in circles.
    number = entry.older < number ? entry.older : 0;
  }
  return {};
}

// --- writing ---

Result<void> IndexFile::WriteTail(Context& ctx) {
  if (tail_.empty()) return {};
  Result<void> written = runtime::WriteFully(ctx, *file_, EntryAt(tail_begin_), Slice(tail_));
  if (!written.has_value()) {
    RMQ_REACHED("store: index entries can't be written");
    return At(fmt::format("write entry {}", tail_begin_), std::move(written).error());
  }
  // No entry was put during the write.
  RMQ_SIM_ASSERT(tail_.size() == (header_.next_entry - tail_begin_) * kEntrySize);
  checksums_.Extend(pages_.size(), page_entries_ * kEntrySize, (tail_begin_ - 1) * kEntrySize,
                    tail_);
  tail_begin_ = header_.next_entry;
  std::vector<std::byte>().swap(tail_);
  return {};
}

Result<void> IndexFile::WriteSlots(Context& ctx) {
  std::vector<std::byte> raw;
  for (size_t i = 0; i < pages_.size();) {
    if (pages_[i] == nullptr || !pages_[i]->dirty) {
      ++i;
      continue;
    }
    // Neighbours go out together.
    const size_t first = i;
    raw.clear();
    for (; i < pages_.size() && i - first < kMaxSlices && pages_[i] != nullptr && pages_[i]->dirty;
         ++i) {
      const size_t count = SlotBytesOfPage(i) / kSlotSize;
      const size_t at = raw.size();
      raw.resize(at + count * kSlotSize);
      for (size_t k = 0; k < count; ++k) {
        StoreBigEndian(raw.data() + at + k * kSlotSize, pages_[i]->slots[k]);
      }
      checksums_.Set(i, wire::Crc32(Slice(raw).subspan(at)));
      pages_[i]->dirty = false;
    }
    Result<void> written = runtime::WriteFully(
        ctx, *file_, kHeaderSize + first * kSlotsPerPage * kSlotSize, Slice(raw));
    if (!written.has_value()) {
      RMQ_REACHED("store: index slots can't be written");
      for (size_t k = first; k < i; ++k) pages_[k]->dirty = true;
      return At(fmt::format("write slot {}", first * kSlotsPerPage), std::move(written).error());
    }
  }
  return {};
}

Result<void> IndexFile::WriteHeader(Context& ctx) {
  std::array<std::byte, kHeaderSize> raw{};
  EncodeHeader(header_, raw.data());
  Result<void> written = runtime::WriteFully(ctx, *file_, 0, Slice(raw));
  if (!written.has_value()) return At("write the header", std::move(written).error());
  return {};
}

Result<void> IndexFile::Flush(Context& ctx) {
  RMQ_TRY(WriteTail(ctx));
  RMQ_TRY(Sync(ctx));  // The entries first: the header's count promises them.
  slots_on_disk_ = true;
  RMQ_TRY(WriteSlots(ctx));
  return WriteHeader(ctx);
}

Result<void> IndexFile::Sync(Context& ctx) {
  // STORE-12: the kernel would report success, and the header would count entries that are lost.
  if (sync_failed_) return At("sync", Error(ErrorCode::kIoError, "an earlier sync has failed"));
  Result<void> synced = file_->SyncData(ctx);
  RMQ_SOMETIMES("store: a sync of the index fails", !synced.has_value());
  if (synced.has_value()) return {};
  if (MayHaveLostData(synced)) sync_failed_ = true;
  return At("sync", std::move(synced).error());
}

// --- repairing ---

Result<CommitLogOffset> IndexFile::Repair(Context& ctx, CommitLogOffset log_end) {
  RMQ_TRY(KeepEntries(ctx, log_end));
  const CommitLogOffset resume = header_.end_offset;
  RMQ_TRY(DropLastMessage(ctx));
  RMQ_TRY(CutWrittenEntries(ctx));
  return resume;
}

// Counts the good entries and rebuilds the slots from them.
Result<void> IndexFile::KeepEntries(Context& ctx, CommitLogOffset log_end) {
  header_.next_entry = 1;
  tail_.clear();
  had_corrupt_entries_ = false;
  ResetSlots();
  slots_on_disk_ = true;
  CommitLogOffset last = header_.begin_offset;
  EntryPage last_read;
  for (uint32_t number = 1; number < tail_begin_; ++number) {
    const Result<Entry> read = ReadEntry(ctx, number, last_read);
    had_corrupt_entries_ = !read.has_value() && read.error().code() == ErrorCode::kCorruption;
    if (had_corrupt_entries_) return {};
    RMQ_TRY(const Entry entry, read);
    const uint32_t slot = entry.hash % options_.slot_count;
    uint32_t& newest = pages_[slot / kSlotsPerPage]->slots[slot % kSlotsPerPage];
    const bool good = entry.offset >= last && entry.offset < log_end && entry.seconds >= 0 &&
                      entry.older == newest;
    RMQ_SOMETIMES("store: torn entries of the index are dropped", !good);
    if (!good) return {};
    if (newest == 0) ++header_.used_slots;
    newest = number;
    last = entry.offset;
    header_.end_offset = entry.offset;
    header_.end_time = StoredAt(number, entry.seconds);
    header_.next_entry = number + 1;
  }
  return {};
}

Result<void> IndexFile::DropLastMessage(Context& ctx) {
  const CommitLogOffset last = header_.end_offset;
  EntryPage last_read;
  while (header_.next_entry > 1) {
    const uint32_t number = header_.next_entry - 1;
    RMQ_TRY(const Entry entry, ReadEntry(ctx, number, last_read));
    header_.end_offset = entry.offset;
    header_.end_time = StoredAt(number, entry.seconds);
    if (entry.offset != last) break;
    const uint32_t slot = entry.hash % options_.slot_count;
    pages_[slot / kSlotsPerPage]->slots[slot % kSlotsPerPage] = entry.older;
    if (entry.older == 0) --header_.used_slots;
    header_.next_entry = number;
  }
  return {};
}

// The written entries end where the header does, and so does the checksum of their last page.
Result<void> IndexFile::CutWrittenEntries(Context& ctx) {
  const size_t page = PageOfEntry(header_.next_entry);
  const size_t kept = (header_.next_entry - 1) % page_entries_ * kEntrySize;
  std::vector<std::byte> bytes;
  if (kept > 0) RMQ_TRY(ReadPage(ctx, page, bytes));
  checksums_.CutTo(page);
  if (kept > 0) checksums_.Set(page, wire::Crc32(Slice(bytes).first(kept)));
  tail_begin_ = header_.next_entry;
  return {};
}

}  // namespace rmq::store
