#include "store/index/index_service.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <limits>
#include <map>
#include <utility>

#include "base/buggify.h"
#include "base/marks.h"
#include "base/sim_assert.h"
#include "runtime/log_event.h"
#include "runtime/remove_file.h"
#include "wire/index_keys.h"
#include "wire/java_hash.h"
#include "wire/message_properties.h"

namespace rmq::store {

using runtime::OpenMode;

namespace {

constexpr size_t kNameSize = 17;
constexpr size_t kMuchMemory = 4 << 20;
constexpr size_t kLookAhead = 8;          // keys
constexpr size_t kMostRemembered = 4096;  // keys, and a batch
constexpr seconds kPatience{10};
constexpr int64_t kScrubbedAtATime = 64 << 10;
constexpr std::string_view kSealedIndexFolder = "index";

bool IsIndexName(std::string_view name) {
  return name.size() == kNameSize &&
         std::ranges::all_of(name, [](char c) { return c >= '0' && c <= '9'; });
}

std::string EncodeGeometry(const IndexFile::Options& options) {
  std::string bytes;
  AppendBigEndian(bytes, options.slot_count);
  AppendBigEndian(bytes, options.entry_count);
  return bytes;
}

// By name. Empty: nothing was saved, or it is of files of another size.
std::optional<std::map<std::string, IndexFile::Saved>> ParseSavedFiles(
    Slice bytes, const IndexFile::Options& options) {
  const std::string geometry = EncodeGeometry(options);
  ByteCursor from(bytes);
  if (from.TakeText(geometry.size()) != geometry) return std::nullopt;
  std::map<std::string, IndexFile::Saved> files;
  while (!from.done()) {
    const std::string name(from.TakeText(kNameSize));
    files[name] = IndexFile::TakeSaved(from);
  }
  return from.ok() ? std::optional(std::move(files)) : std::nullopt;
}

}  // namespace

std::string IndexService::SavedWithoutFiles(const Options& options) {
  return EncodeGeometry(options.file);
}

std::string IndexFileName(WallTime time) {
  using std::chrono::days;
  const std::chrono::sys_time<milliseconds> at{milliseconds(time.ms)};
  const auto day = std::chrono::floor<days>(at);
  const std::chrono::year_month_day date(day);
  const std::chrono::hh_mm_ss<milliseconds> clock(at - day);
  return fmt::format("{:04}{:02}{:02}{:02}{:02}{:02}{:03}", static_cast<int>(date.year()),
                     static_cast<unsigned>(date.month()), static_cast<unsigned>(date.day()),
                     clock.hours().count(), clock.minutes().count(), clock.seconds().count(),
                     clock.subseconds().count());
}

Result<std::unique_ptr<IndexService>> IndexService::Open(Context& ctx, runtime::FileSystem& files,
                                                         const runtime::Clock& clock,
                                                         runtime::Log& log,
                                                         ChecksumFiles& checksum_files,
                                                         Options options, Slice saved) {
  const auto known = ParseSavedFiles(saved, options.file);
  RMQ_TRY(auto directory, files.OpenDirectory(ctx, options.path, /*create=*/true));
  std::unique_ptr<IndexService> service(
      new IndexService(std::move(directory), clock, log, checksum_files, std::move(options)));
  RMQ_TRY(const auto entries, service->directory_->List(ctx));
  for (const runtime::DirectoryEntry& entry : entries) {  // Sorted, and so by age.
    if (entry.is_directory || !IsIndexName(entry.name)) continue;
    RMQ_TRY(auto file, service->directory_->Open(ctx, entry.name, OpenMode::kReadWrite));
    const bool is_newer = known.has_value() && !known->contains(entry.name);
    Result<std::unique_ptr<IndexFile>> opened =
        is_newer ? Fail(ErrorCode::kCorruption)
                 : IndexFile::Open(ctx, entry.name, std::move(file), service->options_.file,
                                   known.has_value() ? &known->at(entry.name) : nullptr);
    if (!opened.has_value() && opened.error().code() != ErrorCode::kCorruption &&
        opened.error().code() != ErrorCode::kIoError) {
      return Fail(std::move(opened).error());
    }
    const IndexFile* before = service->files_.empty() ? nullptr : service->files_.back().get();
    const bool follows =
        opened.has_value() &&
        (before == nullptr ||
         (before->full() && (*opened)->header().begin_offset >= before->header().end_offset));
    if (!follows) {
      RMQ_SOMETIMES("store: an index file is newer than the checkpoint", is_newer);
      if (!is_newer) RMQ_REACHED("store: damaged index files are made again");
      // Everything from here on is indexed again. The newest file goes first, since the next start
      // would not notice a gap.
      for (auto later = entries.rbegin(); later != entries.rend() && later->name >= entry.name;
           ++later) {
        if (later->is_directory || !IsIndexName(later->name)) continue;
        RMQ_TRY(service->directory_->Remove(ctx, later->name));
        RMQ_TRY(service->directory_->Sync(ctx));
      }
      break;
    }
    service->files_.push_back(std::move(*opened));
  }
  if (!known.has_value()) return service;
  const std::string newest = service->files_.empty() ? "" : service->files_.back()->name();
  for (auto file = known->upper_bound(newest); file != known->end(); ++file) {
    service->missing_newest_.push_back(file->second.header);
  }
  return service;
}

Result<void> IndexService::RemoveLast(Context& ctx) {
  RMQ_TRY(directory_->Remove(ctx, files_.back()->name()));
  files_.pop_back();
  return directory_->Sync(ctx);
}

Result<void> IndexService::Recover(Context& ctx, CommitLogOffset log_begin, CommitLogOffset log_end,
                                   const std::optional<Checkpoint::Positions>& positions) {
  RMQ_TRY(const auto busy, busy_.Lock(ctx));
  RMQ_TRY(RestoreHeaders(ctx, positions.has_value() && positions->clean_exit));
  if (positions.has_value() && positions->clean_exit && positions->index_last == last() &&
      positions->index_file_count == CountFrom(positions->log_begin) &&
      positions->indexed <= log_end) {
    RMQ_REACHED("store: the index is as a clean exit left it");
    indexed_ = std::max(log_begin, positions->indexed);
    return {};
  }
  // Files of a promised number are missing: the rest would answer as if it were all.
  if (positions.has_value() && CountFrom(positions->log_begin) + CountRemovedByEarlierCut(log_end) <
                                   positions->index_file_count) {
    RMQ_REACHED("store: promised index files are missing");
    while (!files_.empty()) RMQ_TRY(RemoveLast(ctx));
  }
  RMQ_TRY(CutTo(ctx, log_begin, log_end));
  // Messages without keys leave no trace in the files: the checkpoint knows more, if all that it
  // promises is there.
  if (positions.has_value() && positions->indexed <= log_end && last() >= positions->index_last &&
      CountFrom(positions->log_begin) >= positions->index_file_count) {
    indexed_ = std::max(indexed_, positions->indexed);
  }
  RMQ_SIM_ASSERT(indexed_ <= std::max(log_begin, log_end));
  return {};
}

// CutTo removes a file that has no message before `log_end`, or only one. A crash may come before
// the next checkpoint says so. Such files leave no gap, because they are the newest.
size_t IndexService::CountRemovedByEarlierCut(CommitLogOffset log_end) const {
  const auto kept = std::ranges::find_if(
      missing_newest_.rbegin(), missing_newest_.rend(), [&](const IndexFile::Header& header) {
        return header.begin_offset < header.end_offset && header.end_offset < log_end;
      });
  return static_cast<size_t>(kept - missing_newest_.rbegin());
}

// After a crash the header of the newest file may be ahead of the checkpoint. Each Flush writes it.
Result<void> IndexService::RestoreHeaders(Context& ctx, bool clean_exit) {
  for (const auto& file : files_) {
    if (!file->header_differs() || (file == files_.back() && !clean_exit)) continue;
    RMQ_LOG_EVENT(log_, kWarn, "store", "store.page-rewritten",
                  "{}/{}: the header is corrupt; it is written again from the checkpoint",
                  options_.path, file->name());
    RMQ_TRY(file->WriteHeader(ctx));
    RMQ_TRY(Noted(file->Sync(ctx), *file));
  }
  return {};
}

// What lies at or behind `log_end` goes, and so do the entries of the last message before it.
Result<void> IndexService::CutTo(Context& ctx, CommitLogOffset log_begin, CommitLogOffset log_end) {
  indexed_ = log_begin;
  while (!files_.empty()) {
    IndexFile& newest = *files_.back();
    if (newest.header().begin_offset < log_end) {
      const Result<CommitLogOffset> resume = RepairNewest(ctx, log_end);
      // A bad sector: the file is made again from the log.
      const bool is_bad = !resume.has_value() && (resume.error().code() == ErrorCode::kIoError ||
                                                  resume.error().code() == ErrorCode::kCorruption);
      if (!resume.has_value() && (!is_bad || sync_failed_)) return Fail(resume.error());
      RMQ_SOMETIMES("store: nothing is left of an index file", newest.empty());
      if (resume.has_value() && !newest.empty()) {
        indexed_ = std::max(log_begin, *resume);
        newest.DropPages();
        break;
      }
    }
    // Nothing of it is left: its messages follow those of the file before.
    RMQ_TRY(RemoveLast(ctx));
  }
  RMQ_SIM_ASSERT(files_.empty() || files_.back()->header().end_offset < log_end);
  return {};
}

Result<CommitLogOffset> IndexService::RepairNewest(Context& ctx, CommitLogOffset log_end) {
  IndexFile& newest = *files_.back();
  RMQ_TRY(LoadChecksums(ctx, newest));
  RMQ_TRY(const CommitLogOffset resume, newest.Repair(ctx, log_end));
  if (newest.had_corrupt_entries() && !needs_repair()) {
    RMQ_LOG_EVENT(log_, kWarn, "store", "store.index-rebuilt",
                  "{}/{}: a page of entries is corrupt; the log is indexed again from there",
                  options_.path, newest.name());
  }
  if (newest.empty()) return resume;
  RMQ_TRY(Noted(newest.Flush(ctx), newest));
  RMQ_TRY(Noted(newest.Sync(ctx), newest));
  return resume;
}

Result<void> IndexService::TruncateTo(Context& ctx, CommitLogOffset log_begin,
                                      CommitLogOffset log_end) {
  RMQ_TRY(const auto busy, busy_.Lock(ctx));
  remembered_ = {};
  RMQ_TRY(RepairLocked(ctx));
  if (last() < log_end) {
    indexed_ = std::min(indexed_, log_end);
    return {};
  }
  RMQ_TRY(FlushLocked(ctx));  // Repair reads the entries from the file.
  return CutTo(ctx, log_begin, log_end);
}

// --- checksums ---

Result<void> IndexService::LoadChecksums(Context& ctx, IndexFile& file) {
  if (file.checksums().loaded()) return {};
  RMQ_TRY(file.checksums(), checksum_files_.LoadSealed(ctx, kSealedIndexFolder, file.name(),
                                                       file.checksums(), file.page_count()));
  return {};
}

// Checksums that can't be sealed stay in memory.
std::string IndexService::SealAndEncodeChecksums(Context& ctx) {
  std::string bytes = EncodeGeometry(options_.file);
  for (const auto& file : files_) {
    PageChecksums& checksums = file->checksums();
    if (file != files_.back() && !checksums.sealed() && !checksums.empty()) {
      checksums = checksum_files_.Seal(ctx, kSealedIndexFolder, file->name(), checksums)
                      .value_or(checksums);
    }
    checksums.Unload();
    bytes += file->name();
    file->AppendSaved(bytes);
  }
  return bytes;
}

// Passes on any other error.
Result<void> IndexService::NoteIfCorrupt(const IndexFile& file, Result<void> result) {
  if (result.has_value() || result.error().code() != ErrorCode::kCorruption) return result;
  RMQ_LOG_EVENT(log_, kWarn, "store", "store.index-rebuilt",
                "{}: {}; the log is indexed again from there", options_.path,
                result.error().message());
  corrupt_name_ = file.name();
  return {};
}

Result<void> IndexService::Repair(Context& ctx) {
  RMQ_TRY(const auto busy, busy_.Lock(ctx));
  return RepairLocked(ctx);
}

// After a failure the next call begins again.
Result<void> IndexService::RepairLocked(Context& ctx) {
  if (!needs_repair()) return {};
  while (!files_.empty() && files_.back()->name() > corrupt_name_) RMQ_TRY(RemoveLast(ctx));
  RMQ_TRY(CutTo(ctx, CommitLogOffset{}, CommitLogOffset{std::numeric_limits<int64_t>::max()}));
  corrupt_name_.clear();
  return {};
}

// A page that the disk can't read is passed over (STORE-47).
Result<int64_t> IndexService::Scrub(Context& ctx, ScrubCursor& cursor) {
  RMQ_TRY(const auto busy, busy_.Lock(ctx));
  const auto found = std::ranges::lower_bound(files_, cursor.name, {}, &IndexFile::name);
  cursor.done = found == files_.end() || needs_repair();
  if (cursor.done) return 0;
  IndexFile& file = **found;
  if (file.name() != cursor.name) cursor = {.name = file.name()};
  RMQ_TRY(LoadChecksums(ctx, file));
  int64_t bytes = 0;
  while (cursor.page < file.page_count() && bytes < kScrubbedAtATime && !needs_repair()) {
    const Result<size_t> read = file.ScrubPage(ctx, cursor.page++);
    bytes += read.has_value() ? static_cast<int64_t>(*read) : kScrubbedAtATime;
    if (!read.has_value() && read.error().code() != ErrorCode::kIoError) {
      RMQ_TRY(NoteIfCorrupt(file, Fail(read.error())));
    }
  }
  if (cursor.page < file.page_count()) return bytes;
  file.checksums().Unload();
  cursor.done = std::next(found) == files_.end();
  if (!cursor.done) cursor = {.name = (*std::next(found))->name()};
  return bytes;
}

// --- putting ---

void IndexService::Collect(const wire::StoredMessage& message, Keys& into) {
  into.end = message.physical_offset + message.total_size;
  if (wire::TransactionTypeOf(message.sys_flag) == wire::TransactionType::kRollback) return;
  wire::ForEachIndexKey(wire::PropertiesView(message.properties), [&](std::string_view key) {
    into.keys.push_back({.hash = wire::IndexKeyHash(message.topic, key),
                         .offset = message.physical_offset,
                         .stored_at = message.store_time});
  });
}

void IndexService::Remember(const Keys& keys) {
  if (remembered_.begin == remembered_.end) remembered_.begin = remembered_.end = keys.begin;
  if (remembered_.end != keys.begin || remembered_.keys.size() >= kMostRemembered) return;
  remembered_.keys.insert(remembered_.keys.end(), keys.keys.begin(), keys.keys.end());
  remembered_.end = keys.end;
}

std::optional<IndexService::Keys> IndexService::TakeRemembered() {
  if (remembered_.begin > indexed_) return std::nullopt;
  Keys taken = std::exchange(remembered_, {});
  // It may have failed to put some of them, or they have expired.
  if (taken.begin < indexed_ || taken.begin == taken.end) return std::nullopt;
  if (RMQ_BUGGIFY("store: the index reads its keys from the log")) return std::nullopt;
  return taken;
}

Result<void> IndexService::Put(Context& ctx, const Keys& keys) {
  RMQ_BUGGIFY_PAUSE(ctx, "store: keys are put into the index late");
  RMQ_TRY(const auto busy, busy_.Lock(ctx));
  // The newest file is gone, and its messages come again.
  if (keys.begin != indexed_ || needs_repair()) return {};
  for (size_t i = 0; i < keys.keys.size(); ++i) {
    // Slots lie anywhere in 20 MB: without looking ahead, each waits for the memory.
    if (!files_.empty() && i + kLookAhead < keys.keys.size()) {
      files_.back()->Prefetch(keys.keys[i + kLookAhead].hash);
    }
    RMQ_ASSERT(keys.keys[i].offset >= indexed_);  // The index follows the log.
    RMQ_SIM_ASSERT(keys.keys[i].offset < keys.end);
    indexed_ = keys.keys[i].offset;
    Result<void> put = PutKey(ctx, keys.keys[i]);
    if (!put.has_value()) {
      RMQ_REACHED("store: a key can't be indexed");
      return files_.empty() ? put : NoteIfCorrupt(*files_.back(), std::move(put));
    }
  }
  indexed_ = keys.end;
  return {};
}

// Passes on what an operation on the newest file has returned. A bad sector there would end the
// index, and with it the checkpoints, for good: then the file is made again from the log.
Result<void> IndexService::OfNewest(Context& ctx, Result<void> result) {
  if (result.has_value() || result.error().code() != ErrorCode::kIoError || sync_failed_) {
    return result;
  }
  if (!failing_since_.has_value()) failing_since_ = ctx.Now();
  if (ctx.Now() - *failing_since_ < kPatience) return result;
  RMQ_REACHED("store: an index file with a bad sector is made again");
  const CommitLogOffset begin = files_.back()->header().begin_offset;
  RMQ_TRY(RemoveLast(ctx));
  indexed_ = std::min(indexed_, begin);
  failing_since_.reset();
  return result;
}

Result<void> IndexService::PutKey(Context& ctx, const Keys::Key& key) {
  if (files_.empty() || files_.back()->full()) RMQ_TRY(AddFile(ctx));
  return OfNewest(ctx, files_.back()->Put(ctx, key.hash, key.offset, key.stored_at));
}

Result<void> IndexService::AddFile(Context& ctx) {
  // Recovery repairs the newest file alone: older ones must be durable before it exists.
  if (!files_.empty()) {
    RMQ_TRY(FlushLocked(ctx));
    files_.back()->DropPages();
    RMQ_REACHED("store: the index gets its next file");
  }
  if (unfinished_name_.empty()) unfinished_name_ = NewName();
  const std::string name = unfinished_name_;
  RMQ_TRY(auto file, directory_->Open(ctx, name, OpenMode::kCreate));
  const IndexFile::Header* previous = files_.empty() ? nullptr : &files_.back()->header();
  RMQ_TRY(auto added, IndexFile::Create(ctx, name, std::move(file), options_.file, previous));
  RMQ_TRY(Noted(added->Sync(ctx), *added));
  RMQ_TRY(directory_->Sync(ctx));
  RMQ_SIM_ASSERT(files_.empty() || files_.back()->name() < name);  // A start sorts them by name.
  files_.push_back(std::move(added));
  unfinished_name_.clear();
  return {};
}

// Later than the newest name, whatever the clock says.
std::string IndexService::NewName() const {
  const WallTime now = clock_.WallNow();
  const milliseconds ahead = clock_.LocalOffset(now);
  std::string name = IndexFileName(WallTime{now.ms + ahead.count()});
  if (files_.empty() || name > files_.back()->name()) return name;
  name = files_.back()->name();
  RMQ_REACHED("store: the clock is behind the newest index file");
  for (size_t i = name.size(); i > 0; --i) {
    if (name[i - 1] < '9') {
      ++name[i - 1];
      break;
    }
    name[i - 1] = '0';
  }
  return name;
}

// --- flushing ---

Result<void> IndexService::Noted(Result<void> result, const IndexFile& file) {
  sync_failed_ = sync_failed_ || file.sync_failed();
  return result;
}

Result<void> IndexService::RelieveMemory(Context& ctx) {
  if (files_.empty() || files_.back()->unwritten_bytes() < kMuchMemory) return {};
  RMQ_TRY(const auto busy, busy_.Lock(ctx));
  return files_.empty() ? Result<void>() : files_.back()->WriteEntries(ctx);
}

Result<IndexService::Durable> IndexService::Flush(Context& ctx, CommitLogOffset log_begin) {
  RMQ_TRY(const auto busy, busy_.Lock(ctx));
  RMQ_TRY(RepairLocked(ctx));
  RMQ_TRY(Durable durable, FlushLocked(ctx, log_begin));
  durable.checksums = SealAndEncodeChecksums(ctx);
  return durable;
}

Result<IndexService::Durable> IndexService::FlushLocked(Context& ctx, CommitLogOffset log_begin) {
  if (files_.empty()) return Durable{.indexed = indexed_, .last = {-1}, .time = {}};
  IndexFile& newest = *files_.back();
  RMQ_TRY(OfNewest(ctx, Noted(newest.Flush(ctx), newest)));
  RMQ_TRY(Noted(newest.Sync(ctx), newest));
  failing_since_.reset();
  return Durable{.indexed = indexed_,
                 .last = newest.header().end_offset,
                 .time = newest.header().end_time,
                 .file_count = CountFrom(log_begin)};
}

// --- expiring ---

// How many of the oldest files have only messages before `log_begin`.
size_t IndexService::Expired(CommitLogOffset log_begin) const {
  size_t count = 0;
  while (count + 1 < files_.size() && files_[count]->header().end_offset < log_begin) ++count;
  return count;
}

Result<void> IndexService::RemoveExpired(Context& ctx, CommitLogOffset log_begin) {
  RMQ_TRY(const auto busy, busy_.Lock(ctx));
  while (Expired(log_begin) > 0) {
    const std::string name = files_.front()->name();
    Result<void> removed = runtime::RemoveIfExists(ctx, *directory_, name);
    if (!removed.has_value()) {
      RMQ_REACHED("store: an expired index file can't be removed");
      return Fail(WithContext(std::move(removed).error(), fmt::format("index {}: remove", name)));
    }
    RMQ_REACHED("store: an index file expires");
    files_.erase(files_.begin());
    RMQ_TRY(directory_->Sync(ctx));
    checksum_files_.RemoveBefore(ctx, kSealedIndexFolder, files_.front()->name());
  }
  return {};
}

// --- finding ---

Result<std::vector<CommitLogOffset>> IndexService::Find(Context& ctx, std::string_view topic,
                                                        std::string_view key, WallTime begin,
                                                        WallTime end, size_t limit) {
  RMQ_TRY(const auto busy, busy_.Lock(ctx));
  std::vector<CommitLogOffset> found;
  const uint32_t hash = wire::IndexKeyHash(topic, key);
  for (size_t i = files_.size(); i > 0 && found.size() < limit && !needs_repair(); --i) {
    IndexFile& file = *files_[i - 1];
    if (!file.Overlaps(begin, end)) continue;
    RMQ_TRY(LoadChecksums(ctx, file));
    RMQ_TRY(NoteIfCorrupt(file, file.Find(ctx, hash, begin, end, limit, found)));
    // Old files are asked rarely: one page of slots each would stay for ever.
    if (i < files_.size()) file.DropPages();
  }
  RMQ_SIM_ASSERT(found.size() <= limit);
  return found;
}

WallTime IndexService::last_update() const {
  return files_.empty() ? WallTime{} : files_.back()->header().end_time;
}

}  // namespace rmq::store
