#include "store/kept_reader.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <utility>

#include "base/marks.h"
#include "store/message_match.h"
#include "wire/message.h"

namespace rmq::store {
namespace {

constexpr int64_t kKeptEntriesAtOnce = 256;
constexpr int64_t kMostKeptCandidates = 10'000;  // of one key in one extract

std::unexpected<Error> AwaitsExtract() {
  RMQ_REACHED("store: a reader waits for an extract");
  return Fail(ErrorCode::kUnavailable, "old messages are being fetched from a replica");
}

}  // namespace

// A disk that fails may come back, so only a wrong checksum is ever skipped.
Result<void> KeptReader::MaySkip(const ExtractFile& file, const Error& why) {
  extracts_.Wake();
  if (why.code() != ErrorCode::kCorruption) return Fail(why);
  if (extracts_.IsGivenUp(file.name().file)) return {};
  return Fail(ErrorCode::kUnavailable, why.message() + "; it is being fetched from a replica");
}

// The entries of one run at most, in front of `until`.
Result<KeptReader::Entries> KeptReader::ReadEntries(Context& ctx, std::string_view topic,
                                                    int32_t queue_id, QueueOffset from,
                                                    QueueOffset until) {
  const std::optional<Extracts::Piece> piece = extracts_.Find(topic, queue_id, from);
  if ((!piece.has_value() || piece->from > from) && extracts_.awaits_copy()) return AwaitsExtract();
  if (!piece.has_value()) return Entries{.from = QueueOffset{INT64_MAX}};
  if (piece->from >= until) return Entries{.from = piece->from};
  int64_t count = std::min(until, piece->run->end()) - piece->from;
  auto list = piece->file->ReadEntries(ctx, *piece->run, piece->from, count);
  if (!list.has_value() && std::exchange(count, 1) > 1) {
    list = piece->file->ReadEntries(ctx, *piece->run, piece->from, count);
  }
  if (list.has_value()) return Entries{piece->file, piece->from, *std::move(list)};
  RMQ_TRY(MaySkip(*piece->file, list.error()));
  return Entries{.from = piece->from + 1};
}

// Neighbours are read at once. A record that is lost is empty. If a later one can't be read yet,
// the result ends in front of it.
Result<std::vector<Bytes>> KeptReader::ReadRecords(Context& ctx, ExtractFile& file,
                                                   std::span<const ExtractEntry> entries) {
  const auto are_neighbours = [](const ExtractEntry& one, const ExtractEntry& next) {
    return one.place + one.unit.size == next.place;
  };
  std::vector<Bytes> records;
  for (const auto neighbours : entries | std::views::chunk_by(are_neighbours)) {
    const int64_t begin = neighbours.front().place;
    ++state_.counters.cold_read_count;
    const Result<Bytes> block =
        file.Read(ctx, begin, neighbours.back().place + neighbours.back().unit.size - begin);
    for (const ExtractEntry& entry : neighbours) {
      Result<Bytes> record = block.has_value()
                                 ? block->Sub(static_cast<size_t>(entry.place - begin),
                                              static_cast<size_t>(entry.unit.size))
                                 : file.Read(ctx, entry.place, entry.unit.size);
      const Result<void> goes_on =
          record.has_value() ? Result<void>() : MaySkip(file, record.error());
      if (!goes_on.has_value() && !records.empty()) return records;
      RMQ_TRY(goes_on);
      records.push_back(std::move(record).value_or(Bytes()));
    }
  }
  return records;
}

// False: the result is complete.
Result<bool> KeptReader::Collect(Context& ctx, const GetRequest& request, const Entries& entries,
                                 GetResult& result) {
  const StoreOptions& options = state_.options;
  const int64_t most_count = std::min(request.max_count, options.max_transfer_count_in_disk);
  const int64_t most_bytes =
      std::min<int64_t>(request.max_bytes, options.max_transfer_bytes_in_disk);
  const CommitLogOffset floor = state_.floors.Of(request.topic);
  std::vector<ExtractEntry> wanted;
  int64_t bytes = result.total_bytes;
  size_t examined = 0;
  for (const ExtractEntry& entry : entries.list) {
    if (entry.unit.offset >= floor && MayMatch(request.filter, entry.unit)) {
      const int64_t count = result.message_count + std::ssize(wanted);
      bytes += entry.unit.size;
      if (count > 0 && (count >= most_count || bytes > most_bytes)) break;
      wanted.push_back(entry);
    }
    ++examined;
  }
  RMQ_TRY(std::vector<Bytes> records, ReadRecords(ctx, *entries.file, wanted));
  size_t next = 0;  // of `wanted`
  for (const ExtractEntry& entry : entries.list | std::views::take(examined)) {
    const bool is_wanted = next < wanted.size() && wanted[next].place == entry.place;
    if (is_wanted && next == records.size()) return false;
    result.next_begin = result.next_begin + 1;
    Bytes record = is_wanted ? std::move(records[next++]) : Bytes();
    if (entry.unit.offset < floor || (is_wanted && record.empty())) continue;
    if (!is_wanted || !MatchesRecord(request.filter, record.view())) {
      ++result.filtered_count;
      continue;
    }
    ++result.message_count;
    result.last_offset = entry.unit.offset;
    result.total_bytes += entry.unit.size;
    result.messages.push_back(std::move(record));
  }
  return examined == entries.list.size() && result.message_count < std::max<int64_t>(most_count, 1);
}

Result<void> KeptReader::Get(Context& ctx, const GetRequest& request, QueueOffset until,
                             GetResult& result) {
  RMQ_REACHED("store: a queue is read from an extract");
  const int64_t most_examined = state_.options.max_filter_bytes / static_cast<int64_t>(kUnitSize);
  const int64_t at_once = request.filter != nullptr
                              ? kKeptEntriesAtOnce
                              : std::clamp<int64_t>(request.max_count, 1, kKeptEntriesAtOnce);
  Result<bool> goes_on = true;
  while (goes_on.value_or(false) && result.next_begin < until &&
         result.next_begin - request.from < most_examined) {
    goes_on = ReadEntries(ctx, request.topic, request.queue_id, result.next_begin,
                          std::min(until, result.next_begin + at_once))
                  .and_then([&](const Entries& entries) -> Result<bool> {
                    result.next_begin = std::min(entries.from, until);
                    return entries.list.empty() ? true : Collect(ctx, request, entries, result);
                  });
  }
  if (!goes_on.has_value() && result.messages.empty()) return Fail(std::move(goes_on).error());
  const GetStatus missed =
      result.filtered_count > 0 ? GetStatus::kNoMatchedMessage : GetStatus::kMessageWasRemoving;
  result.status = result.messages.empty() ? missed : GetStatus::kFound;
  return state_.CheckUsable();
}

Result<void> KeptReader::AddUnits(Context& ctx, const ConsumeQueue& queue, QueueOffset from,
                                  QueueOffset until, std::vector<ConsumeQueueUnit>& units) {
  while (from < until) {
    RMQ_TRY(const Entries entries, ReadEntries(ctx, queue.topic(), queue.queue_id(), from, until));
    const int64_t hole_count = std::min(entries.from, until) - from;
    units.insert(units.end(), static_cast<size_t>(hole_count), ConsumeQueueUnit::Hole());
    for (const ExtractEntry& entry : entries.list) units.push_back(entry.unit);
    from = from + hole_count + std::ssize(entries.list);
  }
  return {};
}

Result<Bytes> KeptReader::MessageAt(Context& ctx, CommitLogOffset offset) {
  const auto expired = [&] {
    return Fail(ErrorCode::kNotFound, fmt::format("no message at {}: expired", offset.value));
  };
  if (offset.value < 0) return expired();
  const CommitLogOffset begin = state_.log->FileBegin(offset);
  if (!extracts_.choice().files.contains(begin.value)) return expired();
  if (!extracts_.files().contains(begin)) {
    if (extracts_.IsGivenUp(begin)) return expired();
    return AwaitsExtract();
  }
  const Extracts::FileRef file = extracts_.files().at(begin);
  Result<std::optional<Bytes>> record = file->RecordAt(ctx, offset);
  if (!record.has_value()) {
    RMQ_TRY(MaySkip(*file, record.error()));
    return Fail(std::move(record).error());
  }
  if (!record->has_value()) return expired();
  RMQ_TRY(const wire::StoredMessage message, wire::DecodeStoredMessage((*record)->view()));
  if (!extracts_.Keeps(message)) return expired();
  return **std::move(record);
}

Result<std::vector<Bytes>> KeptReader::Query(Context& ctx, std::string_view topic,
                                             std::string_view key, size_t most, WallTime begin,
                                             WallTime end) {
  std::vector<Bytes> found;
  if (most == 0 || !extracts_.choice().topics.contains(topic)) return found;
  if (extracts_.awaits_copy()) return AwaitsExtract();
  for (const Extracts::FileRef& file :
       std::ranges::to<std::vector>(extracts_.files() | std::views::values | std::views::reverse)) {
    const ExtractDirectory& contents = file->contents();
    if (file->name().file >= state_.log->min_offset()) continue;
    if (contents.newest < begin || contents.oldest > end) continue;
    const auto offsets = file->FindKey(ctx, topic, key, kMostKeptCandidates);
    if (!offsets.has_value()) RMQ_TRY(MaySkip(*file, offsets.error()));
    for (const CommitLogOffset offset : offsets.value_or(std::vector<CommitLogOffset>())) {
      Result<Bytes> record = MessageAt(ctx, offset);
      RMQ_TRY(ctx.Pace());
      if (!record.has_value()) {
        const ErrorCode code = record.error().code();
        if (code == ErrorCode::kNotFound || code == ErrorCode::kCorruption) continue;
        return Fail(std::move(record).error());
      }
      RMQ_TRY(const wire::StoredMessage message, wire::DecodeStoredMessage(record->view()));
      const bool in_time = message.store_time >= begin && message.store_time <= end;
      if (!in_time || message.topic != topic || !HasIndexKey(message, key)) continue;
      found.push_back(*std::move(record));
      if (found.size() == most) return found;
    }
    RMQ_TRY(ctx.AwaitTurn());
  }
  return found;
}

}  // namespace rmq::store
