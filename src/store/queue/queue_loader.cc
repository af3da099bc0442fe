#include "store/queue/queue_loader.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <optional>
#include <string_view>

#include "base/assert.h"
#include "base/marks.h"
#include "base/parse_integer.h"
#include "store/files/concurrently.h"
#include "store/files/file_name.h"
#include "store/queue/dispatch.h"
#include "store/queue/queue_search.h"

namespace rmq::store {

using runtime::Directory;
using runtime::DirectoryEntry;
using runtime::File;
using runtime::OpenMode;

namespace {

// Entries of one read while looking for the end of a queue.
constexpr int64_t kBlockEntries = 204;

std::optional<int32_t> ParseQueueId(std::string_view name) {
  const auto id = ParseInteger<int32_t>(name);
  return id >= 0 ? id : std::nullopt;
}

// Files that say nothing of a queue any more. A sector that can't be read is as bad as a wrong one.
bool IsDamage(const Error& error) {
  return error.code() == ErrorCode::kCorruption || error.code() == ErrorCode::kIoError;
}

// Reads entries that may lie behind the end of a file whose making was interrupted: zeros.
Result<void> ReadEntries(Context& ctx, File& file, int64_t at, std::span<std::byte> into) {
  auto position = static_cast<uint64_t>(at) * kUnitSize;
  while (!into.empty()) {
    RMQ_TRY(const size_t read, file.ReadAt(ctx, position, into));
    if (read == 0) break;
    position += read;
    into = into.subspan(read);
  }
  std::ranges::fill(into, std::byte{0});
  return {};
}

Result<ConsumeQueueUnit> ReadEntry(Context& ctx, File& file, int64_t at) {
  std::array<std::byte, kUnitSize> raw{};
  RMQ_TRY(ReadEntries(ctx, file, at, raw));
  return DecodeUnit(raw.data());
}

struct EntryAt {
  int64_t at = 0;
  ConsumeQueueUnit entry;
};

// The last entry of [first, end) that is no hole, else the first one. There may be 300,000 holes in
// front of a queue that was rebuilt. REQUIRES: first < end.
Result<EntryAt> LastMessage(Context& ctx, File& file, int64_t first, int64_t end) {
  std::array<std::byte, kBlockEntries * kUnitSize> block{};
  EntryAt found{.at = end, .entry = {}};
  while (found.at > first) {
    const int64_t begin = std::max(first, found.at - kBlockEntries);
    RMQ_TRY(ReadEntries(ctx, file, begin,
                        std::span(block).first(static_cast<size_t>(found.at - begin) * kUnitSize)));
    while (found.at > begin) {
      --found.at;
      found.entry = DecodeUnit(block.data() + static_cast<size_t>(found.at - begin) * kUnitSize);
      if (!found.entry.hole()) return found;
    }
  }
  return found;
}

// The end of the last message of the first `count` entries; 0: all are holes.
Result<CommitLogOffset> LastEnd(Context& ctx, File& file, int64_t count) {
  if (count <= 0) return CommitLogOffset{};
  RMQ_TRY(const EntryAt last, LastMessage(ctx, file, 0, count));
  return last.entry.hole() ? CommitLogOffset{} : last.entry.offset + last.entry.size;
}

// Null: the checkpoint has no checksums of this queue.
const QueueChecksums::Saved* FindSavedQueue(std::span<const QueueChecksums::Saved> checksums,
                                            std::string_view topic, int32_t queue_id) {
  const auto name_of = [](const QueueChecksums::Saved& saved) {
    return std::pair(saved.topic, saved.queue_id);
  };
  const std::pair name(topic, queue_id);
  const auto saved = std::ranges::lower_bound(checksums, name, {}, name_of);
  return saved != checksums.end() && name_of(*saved) == name ? &*saved : nullptr;
}

auto NotTheNextFile(const Directory& directory, std::string_view name, int64_t file_bytes) {
  return Fail(ErrorCode::kCorruption, fmt::format("{}/{}: not the next file of {} bytes",
                                                  directory.path(), name, file_bytes));
}

// The number of entries in front of the first that is none, or whose message ends behind `end`.
// It looks at the first `max_count` only.
Result<int64_t> CountEntries(Context& ctx, File& file, int64_t max_count, CommitLogOffset end) {
  std::array<std::byte, kBlockEntries * kUnitSize> block{};
  int64_t low = 0;  // All entries in front of it count.
  int64_t high = max_count;
  bool first_block = true;
  while (low < high) {
    // Most queues are small: look into the first block before searching.
    if (first_block || high - low <= kBlockEntries) {
      const int64_t size = std::min(kBlockEntries, high - low);
      RMQ_TRY(ReadEntries(ctx, file, low,
                          std::span(block).first(static_cast<size_t>(size) * kUnitSize)));
      int64_t good = 0;
      while (good < size &&
             IsEntryBefore(DecodeUnit(block.data() + static_cast<size_t>(good) * kUnitSize), end)) {
        ++good;
      }
      low += good;
      if (good < size || !first_block) return low;
      first_block = false;
      continue;
    }
    const int64_t middle = low + (high - low) / 2;
    // A hole goes with the message in front of it.
    RMQ_TRY(const EntryAt found, LastMessage(ctx, file, low, middle + 1));
    if (IsEntryBefore(found.entry, end)) {
      low = middle + 1;
    } else {
      high = found.at;
    }
  }
  return low;
}

}  // namespace

// --- listing ---

Result<std::vector<std::string>> QueueLoader::ListTopics(Context& ctx) {
  RMQ_TRY(files_.OpenRoot(ctx));
  RMQ_TRY(const auto entries, files_.root().List(ctx));
  std::vector<std::string> topics;
  for (const DirectoryEntry& entry : entries) {
    if (entry.is_directory && IsStorableQueue(entry.name, 0)) topics.push_back(entry.name);
  }
  return topics;
}

Result<std::vector<int32_t>> QueueLoader::ListQueues(Context& ctx, const std::string& topic) {
  RMQ_TRY(const auto directory, files_.root().OpenDirectory(ctx, topic, /*create=*/false));
  RMQ_TRY(const auto entries, directory->List(ctx));
  std::vector<int32_t> ids;
  for (const DirectoryEntry& entry : entries) {
    const std::optional<int32_t> queue_id = ParseQueueId(entry.name);
    if (entry.is_directory && queue_id.has_value()) ids.push_back(*queue_id);
  }
  return ids;
}

// The numbers of the files, in order.
Result<std::vector<int64_t>> QueueLoader::ListFiles(Context& ctx, Directory& directory) {
  RMQ_TRY(const auto entries, directory.List(ctx));
  std::vector<int64_t> files;
  for (const DirectoryEntry& entry : entries) {
    const std::optional<int64_t> begin = ParseOffsetFileName(entry.name);
    if (!begin.has_value() || entry.is_directory) continue;
    if (*begin % layout_.file_bytes() != 0)
      return NotTheNextFile(directory, entry.name, layout_.file_bytes());
    files.push_back(*begin / layout_.file_bytes());
  }
  return files;
}

Result<void> QueueLoader::CheckSequence(const Directory& directory,
                                        std::span<const int64_t> files) const {
  for (size_t i = 1; i < files.size(); ++i) {
    if (files[i] == files[i - 1] + 1) continue;
    RMQ_REACHED("store: a file of a queue is missing between others");
    return NotTheNextFile(directory, layout_.FileName(files[i]), layout_.file_bytes());
  }
  return {};
}

// The last of `files` has an entry, so the others must be full.
Result<void> QueueLoader::CheckOlderFiles(Context& ctx, Directory& directory,
                                          std::span<const int64_t> files) {
  RMQ_TRY(CheckSequence(directory, files));
  if (limits_.log_begin.value == 0 && files.front() > 0) {
    RMQ_REACHED("store: the first file of a queue is missing");
    return Fail(
        ErrorCode::kCorruption,
        fmt::format("{}: the first file is missing, and nothing has expired", directory.path()));
  }
  for (const int64_t number : files.first(files.size() - 1)) {
    RMQ_TRY(const auto file, directory.Open(ctx, layout_.FileName(number), OpenMode::kRead));
    RMQ_TRY(const uint64_t size, file->Size(ctx));
    RMQ_TRY(const ConsumeQueueUnit first, ReadEntry(ctx, *file, 0));
    RMQ_TRY(const ConsumeQueueUnit last, ReadEntry(ctx, *file, layout_.file_entries - 1));
    if (size == static_cast<uint64_t>(layout_.file_bytes()) && IsEntryBefore(first, limits_.end) &&
        IsEntryBefore(last, limits_.end)) {
      continue;
    }
    RMQ_REACHED("store: an older file of a queue is not full");
    return Fail(ErrorCode::kCorruption, fmt::format("{}/{}: not full, although a later file exists",
                                                    directory.path(), layout_.FileName(number)));
  }
  return {};
}

// --- loading ---

Result<void> QueueLoader::LoadAll(Context& ctx) {
  RMQ_ASSERT(table_.queue_count() == 0);
  RMQ_TRY(std::vector<std::string> topics, ListTopics(ctx));
  return Concurrently(ctx, kQueueFilesAtATime, topics, [&](Context& own, const std::string& topic) {
    return LoadTopic(own, topic);
  });
}

Result<void> QueueLoader::LoadTopic(Context& ctx, const std::string& topic) {
  RMQ_TRY(const std::vector<int32_t> ids, ListQueues(ctx, topic));
  for (const int32_t queue_id : ids) {
    if (limits_.removed != nullptr && limits_.removed->Find(topic, queue_id) != nullptr) continue;
    RMQ_TRY(LoadQueue(ctx, topic, queue_id));
    if (const QueueRef queue = table_.Find(topic, queue_id)) RMQ_TRY(VerifyBounds(ctx, queue));
  }
  return {};
}

Result<void> QueueLoader::LoadQueue(Context& ctx, const std::string& topic, int32_t queue_id) {
  RMQ_TRY(const auto directory, files_.OpenDirectory(ctx, topic, queue_id));
  RMQ_TRY(const std::vector<int64_t> files, ListFiles(ctx, *directory));
  // STORE-65: a power cut may leave a gap between the files that the start removes.
  if (!limits_.cut) RMQ_TRY(CheckSequence(*directory, files));
  // An entry behind the checkpoint may have lost its first bytes in a power cut. It then points
  // before the trusted end, so only the checkpoint can say that it does not count.
  const auto* saved =
      limits_.checksums_have_ends ? FindSavedQueue(limits_.checksums, topic, queue_id) : nullptr;
  if (limits_.cut && limits_.checksums_have_ends && saved == nullptr) {
    // The queue is younger than the checkpoint. The holes in front of it don't count either.
    if (!files.empty()) uncut_.push_back({topic, queue_id, nullptr, files});
    return {};
  }
  const QueueOffset max_end = saved != nullptr ? saved->end : kNoQueueOffset;
  // From the newest file to the first that has an entry.
  for (size_t left = files.size(); left > 0; --left) {
    const int64_t number = files[left - 1];
    RMQ_TRY(auto file, directory->Open(ctx, layout_.FileName(number), OpenMode::kReadWrite));
    RMQ_TRY(const uint64_t size, file->Size(ctx));
    if (size > static_cast<uint64_t>(layout_.file_bytes())) {
      return Fail(ErrorCode::kCorruption,
                  fmt::format("{}/{}: {} bytes, expected {}", directory->path(),
                              layout_.FileName(number), size, layout_.file_bytes()));
    }
    const auto max_count =
        std::clamp<int64_t>(max_end - layout_.FileBegin(number), 0, layout_.file_entries);
    RMQ_TRY(const int64_t count, CountEntries(ctx, *file, max_count, limits_.end));
    RMQ_SOMETIMES("store: a file of a queue has no units", count == 0);
    if (count == 0) continue;

    RMQ_TRY(CheckOlderFiles(ctx, *directory, std::span(files).first(left)));
    const QueueRef queue = table_.FindOrMake(topic, queue_id);
    const QueueOffset end = layout_.FileBegin(number) + count;
    RMQ_TRY(const CommitLogOffset last_end, LastEnd(ctx, *file, count));
    files_.KeepOpen(*queue, number, std::move(file));
    const QueueOffset first = layout_.FileBegin(files.front());
    queue->Loaded(first, first, end, last_end);
    if (limits_.damage != nullptr && !limits_.damage->ranges().empty()) {
      RMQ_TRY(FindLost(ctx, *directory, files, queue));
    }
    if (limits_.cut) uncut_.push_back({topic, queue_id, queue, files});
    return {};
  }
  if (files.empty()) return {};
  QueueRef queue;
  if (files.front() > 0 && limits_.log_begin.value > 0) {
    RMQ_REACHED("store: of a queue only the front is known");
    // Its older messages have expired, and the others are yet to come.
    queue = table_.FindOrMake(topic, queue_id);
    queue->Restart(layout_.FileBegin(files.front()));
  }
  // Else its files would hide those that are to come.
  if (limits_.cut) uncut_.push_back({topic, queue_id, queue, files});
  return {};
}

// LoadQueue has found the end of `queue` without checksums. Verifies its page, and finds the front.
Result<void> QueueLoader::VerifyBounds(Context& ctx, const QueueRef& queue) {
  if (queue->first() == queue->max()) return {};
  if (const auto* saved = FindSavedQueue(limits_.checksums, queue->topic(), queue->queue_id())) {
    checksums_.Restore(queue, *saved);
  }
  RMQ_TRY(pages_.IntactPage(ctx, queue, queue->max() + -1, kNever));
  RMQ_TRY(const QueueFront front, FindFront(ctx, pages_, queue, limits_.log_begin, kNever));
  queue->Expire(front.min, front.position);
  return {};
}

// Visits what the files hold from `from` on, up to the first entry that is all zeros or until
// `visit` returns false.
Result<void> QueueLoader::VisitEntries(Context& ctx, Directory& directory,
                                       std::span<const int64_t> files, QueueOffset from,
                                       const EntryVisitor& visit) {
  std::array<std::byte, kBlockEntries * kUnitSize> block{};
  for (const int64_t number : files) {
    if (number < layout_.FileOf(from)) continue;
    RMQ_TRY(const auto file, directory.Open(ctx, layout_.FileName(number), OpenMode::kRead));
    const QueueOffset end = layout_.FileBegin(number + 1);
    for (QueueOffset at = std::max(layout_.FileBegin(number), from); at < end;) {
      const auto size = static_cast<size_t>(std::min(kBlockEntries, end - at)) * kUnitSize;
      RMQ_TRY(
          ReadEntries(ctx, *file, at - layout_.FileBegin(number), std::span(block).first(size)));
      for (size_t place = 0; place < size; place += kUnitSize, at = at + 1) {
        const ConsumeQueueUnit entry = DecodeUnit(block.data() + place);
        if (entry == ConsumeQueueUnit{} || !visit(at, entry)) return {};
      }
    }
  }
  return {};
}

// The entries behind the end are not trusted; but those that point into lost parts of the log say
// which offsets are taken (STORE-76).
Result<void> QueueLoader::FindLost(Context& ctx, Directory& directory,
                                   std::span<const int64_t> files, const QueueRef& queue) {
  return VisitEntries(ctx, directory, files, queue->max(), [&](QueueOffset at, const auto& entry) {
    if (entry.offset.value < 0 || entry.size <= 0) return false;
    if (!entry.hole() && limits_.damage->Find(entry.offset) != nullptr) queue->lost_until = at + 1;
    return true;
  });
}

// --- before a rebuild ---

Result<std::vector<QueueState>> QueueLoader::LoadExpired(Context& ctx) {
  RMQ_ASSERT(table_.queue_count() == 0);
  std::vector<QueueState> others;
  RMQ_TRY(const std::vector<std::string> topics, ListTopics(ctx));
  for (const std::string& topic : topics) {
    RMQ_TRY(const std::vector<int32_t> ids, ListQueues(ctx, topic));
    for (const int32_t queue_id : ids) {
      const size_t uncut_count = uncut_.size();
      RMQ_TRY(QueueState state, LoadState(ctx, topic, queue_id));
      const QueueRef queue = table_.Find(topic, queue_id);
      if (queue != nullptr && queue->expired() && queue->max() == state.max) continue;
      if (queue != nullptr) {
        table_.Remove(queue);
        pages_.Forget(*queue);
      }
      uncut_.resize(uncut_count);
      others.push_back(std::move(state));
    }
  }
  return others;
}

// Loads a queue as far as its files allow, and returns what they say (STORE-65).
Result<QueueState> QueueLoader::LoadState(Context& ctx, const std::string& topic,
                                          int32_t queue_id) {
  const Result<void> loaded = LoadQueue(ctx, topic, queue_id);
  const QueueRef queue = table_.Find(topic, queue_id);
  const bool has_bounds =
      loaded.has_value() && queue != nullptr && VerifyBounds(ctx, queue).has_value();
  QueueState damaged;
  damaged.topic = topic;
  damaged.queue_id = queue_id;
  const QueueState state =
      loaded.has_value() && queue != nullptr ? table_.StateOf(*queue) : damaged;
  // The log says where a queue ends if nothing has expired, or if it has a message of the queue.
  if (limits_.log_begin.value == 0 || (has_bounds && state.min < state.max)) return state;

  RMQ_TRY(const auto directory, files_.OpenDirectory(ctx, topic, queue_id));
  Result<QueueOffset> end =
      loaded.has_value() ? EndBehindDamage(ctx, *directory, state.max) : Fail(loaded.error());
  if (!end.has_value() && IsDamage(end.error())) end = EndOfLastFile(ctx, *directory);
  RMQ_TRY(damaged.max, end);
  return damaged.max == state.max ? state : damaged;
}

// Loading has stopped at `from`, where a damaged entry may hide later ones. If the log was cut,
// only entries in front of it count: the others may be of messages that were cut off.
Result<QueueOffset> QueueLoader::EndBehindDamage(Context& ctx, Directory& directory,
                                                 QueueOffset from) {
  QueueOffset end = from;
  RMQ_TRY(const std::vector<int64_t> files, ListFiles(ctx, directory));
  RMQ_TRY(CheckSequence(directory, files));
  RMQ_TRY(
      VisitEntries(ctx, directory, files, from, [&](QueueOffset at, const ConsumeQueueUnit& entry) {
        const bool counts = entry.hole() ? at == end : entry.offset < limits_.log_begin;
        if (counts || !limits_.log_was_cut) end = at + 1;
        return true;
      }));
  return end;
}

// Where a damaged queue ended is lost, but that was not behind its last file. 0: it has none.
Result<QueueOffset> QueueLoader::EndOfLastFile(Context& ctx, Directory& directory) {
  RMQ_TRY(const auto entries, directory.List(ctx));
  std::optional<int64_t> last;
  for (const DirectoryEntry& entry : entries) {
    if (const auto begin = ParseOffsetFileName(entry.name); begin.has_value()) last = begin;
  }
  if (!last.has_value()) return QueueOffset{};
  // It may be larger than files are now.
  int64_t end = (*last / layout_.file_bytes() + 1) * layout_.file_bytes();
  const auto file = directory.Open(ctx, fmt::format("{:020}", *last), OpenMode::kReadWrite);
  if (const auto size = file.has_value() ? (*file)->Size(ctx) : Result<uint64_t>(0);
      size.has_value()) {
    end = std::max(end, *last + static_cast<int64_t>(*size));
  }
  RMQ_REACHED("store: where a damaged queue ended is guessed");
  return QueueOffset{end / int64_t{kUnitSize}};
}

}  // namespace rmq::store
