#include "store/log/commit_log.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <numeric>
#include <optional>
#include <ranges>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/buggify.h"
#include "base/marks.h"
#include "base/sim_assert.h"
#include "runtime/remove_file.h"
#include "store/files/failed_sync.h"
#include "store/files/file_name.h"
#include "store/store_options.h"

namespace rmq::store {

using runtime::Directory;
using runtime::File;
using runtime::OpenMode;

namespace {

constexpr int64_t kRewriteChunk = 1 << 20;
constexpr std::array<std::byte, 64 << 10> kZeros{};
// A file further from the others is none of them.
constexpr int64_t kMostMissing = 1024;

// With `zeros`, a file that ends early reads as if it had been allocated to its full size.
Result<void> ReadOrZeros(Context& ctx, File& file, uint64_t at, std::span<std::byte> into,
                         bool zeros) {
  if (!zeros) return runtime::ReadFully(ctx, file, at, into);
  while (!into.empty()) {
    RMQ_TRY(const size_t read, file.ReadAt(ctx, at, into));
    if (read == 0) {
      std::ranges::fill(into, std::byte{0});
      return {};
    }
    at += read;
    into = into.subspan(read);
  }
  return {};
}

}  // namespace

Result<std::unique_ptr<CommitLog>> CommitLog::Open(Context& ctx, runtime::FileSystem& files,
                                                   const std::string& path, int64_t file_size,
                                                   bool fill) {
  RMQ_TRY(std::unique_ptr<Directory> directory, files.OpenDirectory(ctx, path, /*create=*/true));
  std::unique_ptr<CommitLog> log(new CommitLog(std::move(directory), file_size));
  RMQ_TRY(log->FindFiles(ctx, fill));
  return log;
}

Result<void> CommitLog::FindFiles(Context& ctx, bool fill) {
  RMQ_TRY(const auto entries, directory_->List(ctx));
  const auto say_missing = [this](CommitLogOffset begin) {
    return fmt::format("{}/{}: missing, although a later file exists", path(),
                       OffsetFileName(begin.value));
  };
  std::optional<CommitLogOffset> next;
  std::vector<CommitLogOffset> lacking;
  for (const runtime::DirectoryEntry& entry : entries) {  // Sorted: names sort as their numbers.
    const std::optional<int64_t> offset = ParseOffsetFileName(entry.name);
    if (!offset.has_value() || entry.is_directory) continue;
    if (*offset % file_size_ != 0) {
      return Fail(ErrorCode::kCorruption, fmt::format("{}/{}: no file of {} bytes begins there",
                                                      path(), entry.name, file_size_));
    }
    if (!next.has_value()) begin_ = found_begin_ = CommitLogOffset{*offset};
    if (next.has_value() && *next != CommitLogOffset{*offset}) {
      RMQ_REACHED("store: a log file is missing between others");
      const int64_t missing = (*offset - next->value) / file_size_;
      if (missing > kMostMissing) return Fail(ErrorCode::kCorruption, say_missing(*next));
      for (; next->value < *offset; next = *next + file_size_) {
        lacking.push_back(*next);
        ++file_count_;
      }
    }
    ++file_count_;
    next = CommitLogOffset{*offset} + file_size_;
  }
  const size_t missing = lacking.size();
  for (int64_t i = 0; i < file_count_; ++i) {
    const CommitLogOffset begin = begin_ + i * file_size_;
    if (std::ranges::binary_search(std::span(lacking).first(missing), begin)) continue;
    const bool last = i + 1 == file_count_;
    RMQ_TRY(CheckSize(ctx, begin, /*may_be_short=*/true));
    if (!last && found_end_ < begin + file_size_) lacking.push_back(begin);
  }
  // Nothing else is wrong with any of them, so the hint is given only where filling helps.
  if (!fill && missing > 0) {
    return Fail(ErrorCode::kCorruption,
                fmt::format("{}; {}", say_missing(lacking.front()), kAcceptDataLossHint));
  }
  if (!fill && !lacking.empty()) return CheckSize(ctx, lacking.front(), /*may_be_short=*/false);
  for (const CommitLogOffset begin : lacking) RMQ_TRY(Fill(ctx, begin));
  // A process that was killed may have made the last one without syncing its name: STORE-5.
  if (!empty()) RMQ_TRY(Synced(directory_->Sync(ctx)));
  return {};
}

Result<void> CommitLog::CheckSize(Context& ctx, CommitLogOffset begin, bool may_be_short) {
  RMQ_TRY(const auto file, FileOf(ctx, begin));
  RMQ_TRY(const uint64_t size, file->Size(ctx));
  const auto expected = static_cast<uint64_t>(file_size_);
  found_end_ = begin + static_cast<int64_t>(size);
  RMQ_SOMETIMES("store: the making of a log file was interrupted", may_be_short && size < expected);
  if (size == expected || (may_be_short && size < expected)) return {};
  return Fail(ErrorCode::kCorruption,
              fmt::format("{}/{}: {} bytes, but CommitLog files have {}{}{}", path(),
                          OffsetFileName(begin.value), size, file_size_,
                          size < expected ? "; " : "", size < expected ? kAcceptDataLossHint : ""));
}

// The zeros take no space until a replica repairs them.
Result<void> CommitLog::Fill(Context& ctx, CommitLogOffset begin) {
  RMQ_REACHED("store: a lost log file is replaced by zeros");
  const std::string name = OffsetFileName(begin.value);
  RMQ_TRY(const auto file, directory_->Open(ctx, name, OpenMode::kCreate));
  Result<void> filled = file->Truncate(ctx, static_cast<uint64_t>(file_size_));
  if (filled.has_value()) filled = Synced(file->SyncAll(ctx));
  if (!filled.has_value()) return At(begin, "fill", std::move(filled).error());
  if (filled_.empty()) filled_ = fmt::format("{}/{}: missing, or short", path(), name);
  return {};
}

std::string CommitLog::Place(CommitLogOffset at) const {
  return fmt::format("{}/{} at {}", path(), OffsetFileName(FileBegin(at).value),
                     at.value % file_size_);
}

std::unexpected<Error> CommitLog::At(CommitLogOffset at, std::string_view operation,
                                     Error error) const {
  return Fail(WithContext(std::move(error), fmt::format("{}: {}", Place(at), operation)));
}

Result<std::shared_ptr<File>> CommitLog::FileOf(Context& ctx, CommitLogOffset at) {
  if (!HasFile(at)) return Fail(ErrorCode::kNotFound, fmt::format("{}: no such file", Place(at)));
  const CommitLogOffset begin = FileBegin(at);
  if (auto open = FindOpen(begin)) return open;
  RMQ_TRY(auto opened, directory_->Open(ctx, OffsetFileName(begin.value), OpenMode::kReadWrite));
  RMQ_BUGGIFY_PAUSE(ctx, "store: a log file is opened slowly");
  RMQ_SOMETIMES("store: a log file expired while it was being opened", !HasFile(at));
  // Another fiber may have been faster, or retention may have taken the file away.
  if (!HasFile(at)) return Fail(ErrorCode::kNotFound, fmt::format("{}: no such file", Place(at)));
  auto open = FindOpen(begin);
  RMQ_SOMETIMES("store: two fibers open one log file", open != nullptr);
  return open != nullptr ? open : open_files_.Add({.number = begin.value}, std::move(opened));
}

std::shared_ptr<File> CommitLog::FindOpen(CommitLogOffset begin) {
  const auto unsynced = unsynced_.find(begin);
  return unsynced != unsynced_.end() ? unsynced->second : open_files_.Find({.number = begin.value});
}

void CommitLog::Forget(CommitLogOffset begin) {
  unsynced_.erase(begin);
  open_files_.Forget({.number = begin.value});
}

Result<void> CommitLog::PrepareFile(Context& ctx, CommitLogOffset at) {
  if (HasFile(at) && at != FileBegin(at)) return {};
  RMQ_BUGGIFY_PAUSE(ctx, "store: a log file is made late");
  RMQ_TRY(const auto making, making_.Lock(ctx));
  if (HasFile(at)) {
    RMQ_TRY(const bool removed, WasRemoved(ctx, at));
    if (!removed) return {};
    Forget(FileBegin(at));
    --file_count_;
  }
  const CommitLogOffset begin = FileBegin(at);
  // The log was cut while this waited.
  if (!empty() && begin > end_of_files()) {
    RMQ_REACHED("store: the log was cut while its next file was wanted");
    return Fail(ErrorCode::kNotFound, fmt::format("{}: not the next file", Place(at)));
  }
  RMQ_ASSERT(empty() || begin == end_of_files());
  return MakeFile(ctx, begin);
}

// A Java broker that is started on a store in use removes the file that was made ahead, before it
// finds the lock taken (STORE-98).
Result<bool> CommitLog::WasRemoved(Context& ctx, CommitLogOffset file) {
  if (file + file_size_ != end_of_files()) return false;
  const auto opened = directory_->Open(ctx, OffsetFileName(file.value), OpenMode::kReadWrite);
  if (!opened.has_value() && opened.error().code() != ErrorCode::kNotFound) {
    return Fail(opened.error());
  }
  return !opened.has_value();
}

Result<void> CommitLog::MakeFile(Context& ctx, CommitLogOffset begin) {
  RMQ_ASSERT(making_.locked());
  const std::string name = OffsetFileName(begin.value);
  // What an earlier attempt left behind holds nothing.
  RMQ_TRY(std::unique_ptr<File> file, directory_->Open(ctx, name, OpenMode::kCreate));
  Result<void> made = file->Truncate(ctx, 0);
  if (made.has_value()) made = file->Allocate(ctx, 0, static_cast<uint64_t>(file_size_));
  // The size must survive as well as the name: recovery believes that older files are complete.
  if (made.has_value()) made = Synced(file->SyncAll(ctx));
  if (made.has_value()) made = Synced(directory_->Sync(ctx));
  if (!made.has_value()) {
    RMQ_REACHED("store: a log file can't be made");
    file.reset();
    static_cast<void>(directory_->Remove(ctx, name));
    return At(begin, "make the file", std::move(made).error());
  }
  RMQ_SOMETIMES("store: the log gets its next file", !empty());
  RMQ_ASSERT(empty() || begin == end_of_files());
  if (empty()) begin_ = found_begin_ = begin;
  unsynced_.emplace(begin, std::move(file));  // It will be written next.
  ++file_count_;
  return {};
}

Result<void> CommitLog::Write(Context& ctx, CommitLogOffset at, std::span<const Slice> slices) {
  RMQ_SIM_ASSERT(std::transform_reduce(slices.begin(), slices.end(), int64_t{0}, std::plus(),
                                       [](Slice slice) { return std::ssize(slice); }) <=
                 SpaceLeft(at));
  RMQ_TRY(const auto file, FileOf(ctx, at));
  unsynced_.try_emplace(FileBegin(at), file);
  const auto position = static_cast<uint64_t>(at.value % file_size_);
  Result<void> written = runtime::WriteFully(ctx, *file, position, slices);
  if (!written.has_value()) return At(at, "write", std::move(written).error());
  // A disk gives a sector that is written a new place.
  failing_.Forget(at, at + SpaceLeft(at));
  return {};
}

Result<void> CommitLog::Sync(Context& ctx, CommitLogOffset from, CommitLogOffset to) {
  RMQ_SIM_ASSERT(from <= to);
  for (CommitLogOffset at = FileBegin(from); at < to; at = at + file_size_) {
    RMQ_TRY(const auto file, FileOf(ctx, at));
    Result<void> synced = Synced(file->SyncData(ctx));
    RMQ_SOMETIMES("store: a sync of the log fails", !synced.has_value());
    if (!synced.has_value()) return At(at, "sync", std::move(synced).error());
    const auto unsynced = unsynced_.find(at);
    if (unsynced == unsynced_.end() || to < at + file_size_) continue;
    open_files_.Add({.number = at.value}, file);
    unsynced_.erase(unsynced);
  }
  return {};
}

// STORE-93.
Result<void> CommitLog::Read(Context& ctx, CommitLogOffset at, std::span<std::byte> into) {
  RMQ_ASSERT(static_cast<int64_t>(into.size()) <= SpaceLeft(at));
  const CommitLogOffset end = at + static_cast<int64_t>(into.size());
  if (failing_.IsKnownToFail(at, end, ctx.Now())) {
    RMQ_REACHED("store: a page that can't be read is not tried again yet");
    return At(at, "read", Error(ErrorCode::kIoError, "EIO a moment ago"));
  }
  if (!failing_.Touches(at, end)) {
    Result<void> read = ReadAtOnce(ctx, at, into);
    if (read.has_value() || read.error().code() != ErrorCode::kIoError) return read;
    failing_.NoteFailure(at, end, ctx.Now());
    if (end <= failing_.EndOfPage(at) && !repeats_failed_reads_) return read;
  }
  // Which one is it?
  while (at < end) {
    const CommitLogOffset next = std::min(end, failing_.EndOfPage(at));
    const auto size = static_cast<size_t>(next - at);
    Result<void> read = ReadInPage(ctx, at, into.first(size));
    if (!read.has_value()) {
      if (read.error().code() == ErrorCode::kIoError) failing_.NoteFailure(at, next, ctx.Now());
      return read;
    }
    failing_.Forget(at, next);
    at = next;
    into = into.subspan(size);
  }
  return {};
}

// STORE-91.
Result<void> CommitLog::ReadInPage(Context& ctx, CommitLogOffset at, std::span<std::byte> into) {
  const auto read_once = [&] { return ReadAtOnce(ctx, at, into); };
  const CommitLogOffset page_end = failing_.EndOfPage(at);
  if (!repeats_failed_reads_ || unconfirmed_bad_pages_.contains(page_end)) return read_once();
  Result<void> read = RepeatUntilSectorIsBad(ctx, read_once);
  if (!read.has_value() && read.error().code() == ErrorCode::kIoError) {
    unconfirmed_bad_pages_.insert(page_end);
  }
  return read;
}

Result<void> CommitLog::ConfirmBadPages(Context& ctx) {
  for (const CommitLogOffset page_end : std::exchange(unconfirmed_bad_pages_, {})) {
    std::array<std::byte, 1> last_byte{};
    const CommitLogOffset at = page_end + -1;
    Result<void> read = ReadAtOnce(ctx, at, last_byte);
    if (read.has_value()) {
      return Fail(ErrorCode::kWouldBlock,
                  fmt::format("{}: reads have failed for a while during the start, and succeed "
                              "now; start again",
                              Place(at)));
    }
    if (read.error().code() != ErrorCode::kIoError) return read;
  }
  return {};
}

void CommitLog::Prefetch(std::span<const Range> ranges) {
  const auto in_same_file = [this](const Range& a, const Range& b) {
    return FileBegin(a.from) == FileBegin(b.from);
  };
  for (const auto of_file : ranges | std::views::chunk_by(in_same_file)) {
    const CommitLogOffset begin = FileBegin(of_file.front().from);
    const std::shared_ptr<File> file = HasFile(begin) ? FindOpen(begin) : nullptr;
    if (file == nullptr) continue;
    std::vector<runtime::FileRange> wanted;
    for (const auto& [from, to] : of_file) {
      const int64_t length = std::min(to - from, SpaceLeft(from));
      if (failing_.Touches(from, from + length)) continue;
      wanted.push_back(
          {.at = static_cast<uint64_t>(from - begin), .length = static_cast<uint64_t>(length)});
    }
    if (!wanted.empty()) file->Prefetch(wanted);
  }
}

Result<void> CommitLog::ReadAtOnce(Context& ctx, CommitLogOffset at, std::span<std::byte> into) {
  RMQ_TRY(const auto file, FileOf(ctx, at));
  const auto position = static_cast<uint64_t>(at.value % file_size_);
  const bool last = FileBegin(at) + file_size_ == end_of_files();
  Result<void> read = ReadOrZeros(ctx, *file, position, into, last);
  RMQ_SOMETIMES("store: a read of the log fails", !read.has_value());
  if (!read.has_value()) return At(at, "read", std::move(read).error());
  return {};
}

Result<void> CommitLog::Synced(Result<void> result) {
  if (MayHaveLostData(result)) sync_failed_ = true;
  return result;
}

Result<void> CommitLog::Blank(Context& ctx, CommitLogOffset from, CommitLogOffset to) {
  RMQ_SIM_ASSERT(to - from <= SpaceLeft(from));
  std::vector<Slice> zeros;
  AddZeros(to - from, zeros);
  RMQ_TRY(Write(ctx, from, zeros));
  return Sync(ctx, from, to);
}

void CommitLog::AddZeros(int64_t size, std::vector<Slice>& to) {
  for (; size > 0; size -= static_cast<int64_t>(to.back().size())) {
    to.emplace_back(kZeros.data(), std::min(kZeros.size(), static_cast<size_t>(size)));
  }
}

Result<void> CommitLog::Rewrite(Context& ctx, CommitLogOffset from, CommitLogOffset to) {
  std::vector<std::byte> chunk;
  while (from < to) {
    const int64_t size = std::min({kRewriteChunk, to - from, SpaceLeft(from)});
    chunk.resize(static_cast<size_t>(size));
    RMQ_TRY(Read(ctx, from, chunk));
    const Slice bytes(chunk);
    RMQ_TRY(Write(ctx, from, std::span(&bytes, 1)));
    from = from + size;
  }
  return {};
}

void CommitLog::Expire(CommitLogOffset begin) {
  RMQ_ASSERT(HasFile(begin) && FileBegin(begin) == begin);
  failing_.Forget(begin_, begin);
  for (; begin_ < begin; begin_ = begin_ + file_size_) {
    Forget(begin_);
    --file_count_;
  }
  RMQ_ASSERT(unsynced_.empty() || unsynced_.begin()->first >= begin_);
}

Result<void> CommitLog::RemoveExpired(Context& ctx) {
  RMQ_SIM_ASSERT(found_begin_ <= begin_);
  while (found_begin_ < begin_) {
    Result<void> removed =
        runtime::RemoveIfExists(ctx, *directory_, OffsetFileName(found_begin_.value));
    if (!removed.has_value()) {
      RMQ_REACHED("store: an expired log file can't be removed");
      return At(found_begin_, "remove", std::move(removed).error());
    }
    // One by one: a power cut must not leave an older file without the one behind it.
    removed = Synced(directory_->Sync(ctx));
    if (!removed.has_value()) return At(found_begin_, "remove", std::move(removed).error());
    found_begin_ = found_begin_ + file_size_;
  }
  return {};
}

Result<void> CommitLog::CutTail(Context& ctx, CommitLogOffset end) {
  RMQ_TRY(const auto making, making_.Lock(ctx));
  // Later files first and the newest of them first: whenever the power goes, what is left is still
  // one sequence without a gap.
  while (!empty()) {
    const CommitLogOffset last = end_of_files() + -file_size_;
    if (last < end) break;
    if (last == end && file_count_ == 1) break;  // An empty log keeps its position.
    RMQ_REACHED("store: whole files of the log are cut off");
    Forget(last);
    --file_count_;
    Result<void> removed = runtime::RemoveIfExists(ctx, *directory_, OffsetFileName(last.value));
    if (!removed.has_value()) {
      ++file_count_;  // A second attempt has to begin with this file, or it would leave a gap.
      return At(last, "remove", std::move(removed).error());
    }
    RMQ_TRY(Synced(directory_->Sync(ctx)));
  }
  RMQ_SIM_ASSERT(unsynced_.empty() || unsynced_.rbegin()->first < end_of_files());
  if (end < begin_) begin_ = found_begin_ = CommitLogOffset{};
  if (!HasFile(end)) return CompleteLast(ctx);
  RMQ_TRY(const auto file, FileOf(ctx, end));
  // Shrinking and growing makes zeros of any number of bytes at once.
  Result<void> cut = file->Truncate(ctx, static_cast<uint64_t>(end.value % file_size_));
  if (cut.has_value()) cut = file->Truncate(ctx, static_cast<uint64_t>(file_size_));
  if (cut.has_value()) cut = Synced(file->SyncAll(ctx));
  if (!cut.has_value()) return At(end, "cut", std::move(cut).error());
  return {};
}

Result<void> CommitLog::CompleteLast(Context& ctx) {
  if (empty()) return {};
  const CommitLogOffset last = end_of_files() + -file_size_;
  RMQ_TRY(const auto file, FileOf(ctx, last));
  RMQ_TRY(const uint64_t size, file->Size(ctx));
  if (size >= static_cast<uint64_t>(file_size_)) return {};
  RMQ_REACHED("store: the last log file gets its full size");
  Result<void> made = file->Truncate(ctx, static_cast<uint64_t>(file_size_));
  if (made.has_value()) made = Synced(file->SyncAll(ctx));
  if (!made.has_value()) return At(last, "complete", std::move(made).error());
  return {};
}

Result<void> CommitLog::Reserve(Context& ctx, CommitLogOffset end) {
  if (!HasFile(end)) return {};
  RMQ_TRY(const auto file, FileOf(ctx, end));
  const auto full = static_cast<uint64_t>(file_size_);
  Result<void> made = file->Allocate(ctx, 0, full);
  if (!made.has_value() && made.error().code() == ErrorCode::kNoSpace) {
    RMQ_REACHED("store: the last log file keeps its holes since the disk is full");
    // What it has got goes back.
    made = file->Truncate(ctx, static_cast<uint64_t>(end.value % file_size_));
    if (made.has_value()) made = file->Truncate(ctx, full);
  }
  if (made.has_value()) made = Synced(file->SyncAll(ctx));
  if (!made.has_value()) return At(end, "reserve", std::move(made).error());
  return {};
}

}  // namespace rmq::store
