#include "ha/saved_records.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <utility>

#include "base/hash.h"
#include "runtime/remove_file.h"
#include "runtime/replace_file.h"
#include "store/message_store.h"
#include "wire/json_bean.h"
#include "wire/message.h"
#include "wire/message_properties.h"
#include "wire/name_rules.h"

namespace rmq::ha {
namespace {

constexpr std::string_view kRecordsSuffix = ".records";
constexpr std::string_view kRangeSuffix = ".json";
constexpr int64_t kSavedPageBytes = 256 << 10;
// These bound a SavedRange. The messages of further topics are counted for kOtherTopics.
constexpr size_t kMostCountedTopics = 1000;
constexpr size_t kMostDescribedChanges = 1000;
constexpr std::string_view kOtherTopics = "(other topics)";

std::string FileOfSaved(std::string_view id, std::string_view suffix) {
  return fmt::format("{}{}", id, suffix);
}

std::string_view TopicOfSender(const wire::StoredMessage& message) {
  if (!wire::IsSystemTopic(message.topic)) return message.topic;
  return wire::PropertiesView(message.properties)
      .Find(wire::kPropertyRealTopic)
      .value_or(message.topic);
}

// The timer stores a message again while it is due beyond its window. An original that is still in
// this log is either cut too, or is in the source's log.
bool IsRolledWithinLog(const wire::StoredMessage& record, CommitLogOffset log_begin) {
  const CommitLogOffset original = record.prepared_transaction_offset;
  return record.topic == wire::kTimerTopic && original != CommitLogOffset{} &&
         original >= log_begin &&
         wire::PropertiesView(record.properties).Find(wire::kPropertyTimerRollTimes).has_value();
}

// Returns whether the record is worth keeping. Offsets, leases and the marks of ended transactions
// are not: without them, messages come a second time.
bool CountRecord(const wire::StoredMessage& record, const SavedRecords::Cut& cut,
                 SavedRange& range) {
  if (record.topic == wire::kTransOpHalfTopic) return false;
  if (record.topic != store::kMetadataTopic) {
    std::string topic(TopicOfSender(record));
    if (range.message_counts.size() >= kMostCountedTopics && !range.message_counts.contains(topic))
      topic = kOtherTopics;
    ++range.message_counts[topic];
    return true;
  }
  if (record.queue_id != 0) return false;
  const std::vector<std::string> changes = cut.describe_changes(AsText(record.body));
  for (const std::string& change : changes) {
    if (range.changes.size() < kMostDescribedChanges) range.changes.push_back(change);
  }
  return !changes.empty();
}

Result<std::string> ReadSavedBytes(Context& ctx, runtime::File& file, int64_t at, int64_t size) {
  std::string bytes(static_cast<size_t>(size), '\0');
  RMQ_TRY(runtime::ReadFully(ctx, file, static_cast<uint64_t>(at),
                             std::as_writable_bytes(std::span(bytes))));
  return bytes;
}

}  // namespace

Result<void> SavedRecords::Load(Context& ctx, const std::string& store_root) {
  path_ = store_root + "/saved";
  auto opened = runtime_.files().OpenDirectory(ctx, path_, /*create=*/false);
  if (!opened.has_value() && opened.error().code() == ErrorCode::kNotFound) return {};
  RMQ_TRY(directory_, std::move(opened));
  // The last process may have died before it made a name durable.
  RMQ_TRY(directory_->Sync(ctx));
  RMQ_TRY(const auto entries, directory_->List(ctx));
  for (const runtime::DirectoryEntry& entry : entries) {
    if (!entry.name.ends_with(kRecordsSuffix)) continue;
    RMQ_TRY(LoadRange(ctx, entry.name.substr(0, entry.name.size() - kRecordsSuffix.size())));
  }
  return {};
}

Result<void> SavedRecords::LoadRange(Context& ctx, const std::string& id) {
  const std::string records = FileOfSaved(id, kRecordsSuffix);
  const auto text = runtime::ReadWholeFile(ctx, *directory_, FileOfSaved(id, kRangeSuffix));
  if (!text.has_value()) {
    if (text.error().code() != ErrorCode::kNotFound) return Fail(text.error());
    return runtime::RemoveIfExists(ctx, *directory_, records);  // The log was not cut yet.
  }
  RMQ_TRY(const auto file, directory_->Open(ctx, records, runtime::OpenMode::kRead));
  RMQ_TRY(const uint64_t size, file->Size(ctx));
  Result<SavedRange> range = wire::FromJson<SavedRange>(*text);
  if (!range.has_value()) {
    // Without `from`, a recovery takes no original for present, and so leaves nothing out.
    range = SavedRange{.time_ms = runtime_.clock().WallNow().ms,
                       .was_acknowledged = true,
                       .changes = {"The description of these records is corrupt."}};
  }
  range->id = id;
  range->size_bytes = static_cast<int64_t>(size);
  ranges_[id] = *std::move(range);
  return {};
}

Result<std::optional<SavedRange>> SavedRecords::Save(Context& ctx, const Cut& cut) {
  RMQ_TRY(const auto changing, changing_.Lock(ctx));
  SavedRange range{.epoch_id = cut.epoch_id,
                   .from = cut.from,
                   .until = log_.written().value,
                   .time_ms = runtime_.clock().WallNow().ms};
  // An interrupted cut is repeated with a shorter log. Logs without epochs can't be told apart.
  const auto has_it = [&](const SavedRange& known) {
    return known.epoch_id == range.epoch_id && known.from <= range.from &&
           known.until >= range.until;
  };
  if (cut.epoch_id != 0 && std::ranges::any_of(ranges_ | std::views::values, has_it))
    return std::nullopt;
  RMQ_TRY(const bool is_worth_keeping, Describe(ctx, cut, range));
  if (!is_worth_keeping || ranges_.contains(range.id)) return std::nullopt;
  if (const Result<void> written = Write(ctx, range); !written.has_value()) {
    // Half a copy would only take the room that is needed for a whole one.
    if (directory_ != nullptr) {
      static_cast<void>(
          runtime::RemoveDurably(ctx, *directory_, FileOfSaved(range.id, kRangeSuffix)));
      static_cast<void>(directory_->Remove(ctx, FileOfSaved(range.id, kRecordsSuffix)));
    }
    return Fail(written.error());
  }
  return ranges_[range.id] = range;
}

// Fills in the id and the contents. Returns whether any record is worth keeping.
Result<bool> SavedRecords::Describe(Context& ctx, const Cut& cut, SavedRange& range) {
  std::optional<WallTime> last_kept;
  const auto count = [&](const wire::StoredMessage& record, Slice /*bytes*/) {
    if (IsRolledWithinLog(record, log_.begin()) || !CountRecord(record, cut, range)) return;
    last_kept = record.store_time;
    range.was_acknowledged = range.was_acknowledged || record.physical_offset.value < cut.committed;
  };
  for (CommitLogOffset at{range.from}; at.value < range.until;) {
    RMQ_TRY(at, log_.VisitRecords(ctx, at, kSavedPageBytes, count));
  }
  if (!last_kept.has_value()) return false;
  const uint64_t hash = MixBits(StableHash(
      fmt::format("{} {} {} {}", range.epoch_id, range.from, range.until, last_kept->ms)));
  range.id = fmt::format("saved-{:012x}", hash >> 16);
  return true;
}

Result<void> SavedRecords::Write(Context& ctx, SavedRange& range) {
  if (directory_ == nullptr) {
    RMQ_TRY(directory_, runtime_.files().OpenDirectory(ctx, path_, /*create=*/true));
  }
  RMQ_TRY(const auto file,
          directory_->Open(ctx, FileOfSaved(range.id, kRecordsSuffix), runtime::OpenMode::kCreate));
  RMQ_TRY(file->Truncate(ctx, 0));
  std::string page;
  const auto add = [&](const wire::StoredMessage& /*record*/, Slice bytes) {
    page += AsText(bytes);
  };
  for (CommitLogOffset at{range.from}; at.value < range.until; page.clear()) {
    RMQ_TRY(at, log_.VisitRecords(ctx, at, kSavedPageBytes, add));
    RMQ_TRY(
        runtime::WriteFully(ctx, *file, static_cast<uint64_t>(range.size_bytes), AsBytes(page)));
    range.size_bytes += std::ssize(page);
  }
  RMQ_TRY(file->SyncAll(ctx));
  RMQ_TRY(directory_->Sync(ctx));
  return runtime::ReplaceFile(ctx, *directory_, FileOfSaved(range.id, kRangeSuffix),
                              wire::ToJson(range, wire::kPrettyJson), runtime::OldFile::kGoes);
}

Result<SavedPage> SavedRecords::Read(Context& ctx, const std::string& id, int64_t position) {
  const auto range = ranges_.find(id);
  if (range == ranges_.end() || position < 0 || position > range->second.size_bytes) {
    return Fail(ErrorCode::kNotFound, "this member has no such saved records");
  }
  const int64_t left = range->second.size_bytes - position;
  RMQ_TRY(const auto file,
          directory_->Open(ctx, FileOfSaved(id, kRecordsSuffix), runtime::OpenMode::kRead));
  RMQ_TRY(std::string bytes, ReadSavedBytes(ctx, *file, position, std::min(left, kSavedPageBytes)));
  std::string records;
  int64_t at = 0;
  while (at < std::ssize(bytes)) {
    const int64_t buffered = std::ssize(bytes) - at;
    const auto head = wire::PeekRecord(AsBytes(bytes).subspan(static_cast<size_t>(at)));
    const int64_t size = head.has_value() ? head->total_size : int64_t{wire::kRecordHeadSize};
    if (size > buffered && size <= std::min(left - at, log_.file_size())) {
      if (at > 0) break;  // The next page begins with this record.
      RMQ_TRY(bytes, ReadSavedBytes(ctx, *file, position, size));
    }
    const Slice rest = AsBytes(bytes).subspan(static_cast<size_t>(at));
    if (head.has_value() && wire::DecodeStoredMessage(rest, {.verify_crc = true}).has_value()) {
      records += AsText(rest.first(head->total_size));
      at += size;
    } else {
      ++at;  // The next good record may begin at any byte.
    }
  }
  return SavedPage{.records = Bytes::Copy(records),
                   .next = position + at,
                   .corrupt_bytes = at - std::ssize(records)};
}

Result<void> SavedRecords::Remove(Context& ctx, const std::string& id) {
  RMQ_TRY(const auto changing, changing_.Lock(ctx));
  if (!ranges_.contains(id)) return {};
  RMQ_TRY(runtime::RemoveDurably(ctx, *directory_, FileOfSaved(id, kRangeSuffix)));
  ranges_.erase(id);
  return runtime::RemoveIfExists(ctx, *directory_, FileOfSaved(id, kRecordsSuffix));
}

}  // namespace rmq::ha
