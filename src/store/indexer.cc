#include "store/indexer.h"

#include <algorithm>
#include <optional>
#include <ranges>
#include <utility>
#include <vector>

#include "base/buggify.h"
#include "base/marks.h"
#include "base/sim_assert.h"
#include "store/log/log_scanner.h"
#include "store/message_match.h"
#include "store/repair/unreadable.h"
#include "wire/index_keys.h"
#include "wire/message.h"
#include "wire/message_properties.h"
#include "wire/message_sys_flag.h"

namespace rmq::store {
namespace {

constexpr int kIndexSlice = 2048;  // messages read for the index before others get their turn
constexpr milliseconds kRetryDelay{1000};
constexpr int kMostIndexSearches = 8;
constexpr size_t kMostCandidatesOfARepair = 100'000;

// Empty: the index has no entry for the message.
std::string_view FirstIndexKey(const wire::StoredMessage& message) {
  std::string_view first;
  if (wire::TransactionTypeOf(message.sys_flag) == wire::TransactionType::kRollback) return first;
  wire::ForEachIndexKey(wire::PropertiesView(message.properties), [&](std::string_view key) {
    if (first.empty()) first = key;
  });
  return first;
}

}  // namespace

// The log may have been truncated in front of `until`.
bool Indexer::IsBehind(CommitLogOffset until) const {
  return state_.index->needs_repair() ||
         state_.index->indexed() < std::min(until, state_.positions.readable());
}

void Indexer::Run(Context& ctx) {
  for (;;) {
    while (!IsBehind(state_.positions.readable())) {
      indexed_.NotifyAll();
      if (state_.failure.has_value() || !state_.published.Wait(ctx).has_value()) return;
    }
    Result<void> indexed = IndexLocked(ctx);
    if (!ctx.Check().has_value() || state_.failure.has_value()) return;
    trouble_ = indexed;
    if (indexed.has_value()) {
      if (!ctx.Yield().has_value()) return;
      continue;
    }
    RMQ_REACHED("store: indexing fails and is tried again");
    static_cast<void>(appender_.FailIfDataMayBeLost(indexed));
    RMQ_LOG(state_.runtime.log(), kWarn, "store",
            "messages can't be indexed; queries by key fail until then, trying again: {}",
            indexed.error().ToString());
    indexed_.NotifyAll();
    if (!ctx.SleepFor(kRetryDelay).has_value()) return;
  }
}

Result<void> Indexer::IndexLocked(Context& ctx) {
  RMQ_TRY(const auto busy, busy_.Lock(ctx));
  if (state_.index->needs_repair()) return state_.index->Repair(ctx);
  if (!IsBehind(state_.positions.readable())) return {};
  RMQ_TRY(IndexSome(ctx));
  return state_.index->RelieveMemory(ctx);
}

Result<void> Indexer::IndexSome(Context& ctx) {
  // What has expired before its turn came is not indexed any more.
  const CommitLogOffset at = std::max(state_.index->indexed(), state_.log->min_offset());
  state_.index->SkipTo(at);
  const std::optional<IndexService::Keys> keys = state_.index->TakeRemembered();
  Result<void> indexed = keys.has_value() ? state_.index->Put(ctx, *keys) : IndexFromLog(ctx);
  RMQ_SOMETIMES("store: indexing fails since messages have expired",
                !indexed.has_value() && state_.index->indexed() < state_.log->min_offset());
  if (!indexed.has_value() && state_.index->indexed() < state_.log->min_offset()) return {};
  return indexed;
}

Result<void> Indexer::IndexFromLog(Context& ctx) {
  const CommitLogOffset until = state_.index->UnknownUntil(state_.positions.readable());
  LogScanner scanner(*state_.log, state_.index->indexed(), until,
                     {.verify_crc = false, .detect_lost_sectors = false, .damage = &state_.damage});
  IndexService::Keys keys{.keys = {}, .begin = state_.index->indexed(), .end = {}};
  for (int i = 0; i < kIndexSlice; ++i) {
    const Result<std::optional<wire::StoredMessage>> next = scanner.Next(ctx);
    // It is skipped the next time.
    if (!next.has_value()) return GoOnBehindUnreadable(ctx, state_, scanner, next.error());
    if (next->has_value()) {
      IndexService::Collect(**next, keys);
      continue;
    }
    keys.end = scanner.position();
    if (keys.end >= until) break;
    RMQ_REACHED("store: the index meets damage in the log");
    const auto skipped = scanner.SkipDamage(ctx);
    if (!skipped.has_value()) return GoOnBehindUnreadable(ctx, state_, scanner, skipped.error());
    const std::optional<LogDamage::Range>& lost = *skipped;
    // Nothing is wrong with a file that has expired meanwhile, nor with those behind it.
    if (keys.end < state_.log->min_offset()) break;
    state_.NoteDamage(lost.value_or(
        LogDamage::Range{.from = keys.end, .to = until, .reason = scanner.end_reason()}));
    keys.end = lost.has_value() ? lost->to : until;
    break;
  }
  return state_.index->Put(ctx, keys);
}

// True also if the index can't tell.
bool Indexer::HasSkipped(Context& ctx, const wire::StoredMessage& message) {
  if (message.physical_offset >= state_.index->indexed()) return false;
  const auto found =
      state_.index->Find(ctx, message.topic, FirstIndexKey(message), message.store_time,
                         message.store_time, kMostCandidatesOfARepair);
  return !found.has_value() || std::ranges::count(*found, message.physical_offset) == 0;
}

Result<bool> Indexer::GoBackIfSkipped(Context& ctx, std::span<const Appender::Copy> repaired) {
  if (state_.index == nullptr) return false;
  auto keyed = repaired | std::views::filter([](const Appender::Copy& copy) {
                 return !FirstIndexKey(copy.message).empty();
               });
  if (keyed.empty()) return false;
  // The index skips a range as a whole, and two that meet become one.
  const wire::StoredMessage& first = keyed.front().message;
  if (!HasSkipped(ctx, first) && !HasSkipped(ctx, keyed.back().message)) return false;
  RMQ_REACHED("store: the index goes back to repaired messages");
  RMQ_TRY(state_.index->TruncateTo(ctx, state_.log->min_offset(), first.physical_offset));
  state_.published.NotifyAll();  // Wakes Run.
  return true;
}

Result<void> Indexer::WaitFor(Context& ctx, CommitLogOffset until) {
  while (IsBehind(until)) {
    RMQ_TRY(state_.CheckUsable());
    RMQ_TRY(trouble_);
    RMQ_TRY(indexed_.Wait(ctx));
  }
  return {};
}

Result<void> Indexer::CatchUp(Context& ctx) {
  if (WaitFor(ctx, state_.positions.readable()).has_value()) return {};
  while (IsBehind(state_.positions.readable())) {
    RMQ_TRY(ctx.Check());
    RMQ_TRY(state_.CheckUsable());
    RMQ_TRY(appender_.FailIfDataMayBeLost(IndexLocked(ctx)));
  }
  return {};
}

// IndexService::Find, once the messages before `until` are indexed. A corrupt page takes the index
// back, so the search is repeated.
Result<std::vector<CommitLogOffset>> Indexer::FindIndexed(
    Context& ctx, CommitLogOffset until,
    const std::function<Result<std::vector<CommitLogOffset>>()>& find) {
  for (int attempt = 0; attempt < kMostIndexSearches; ++attempt) {
    RMQ_TRY(WaitFor(ctx, until));
    RMQ_TRY(std::vector<CommitLogOffset> found, find());
    RMQ_BUGGIFY_PAUSE(ctx, "store: the index changes after a search");
    if (!IsBehind(until)) return found;
    state_.published.NotifyAll();  // Wakes Run.
  }
  return Fail(ErrorCode::kIoError, "the index is corrupt again after each repair");
}

Result<QueryResult> Indexer::Query(Context& ctx, std::string_view topic, std::string_view key,
                                   int32_t max, WallTime begin, WallTime end) {
  RMQ_TRY(state_.CheckUsable());
  QueryResult result;
  if (state_.index == nullptr || max <= 0) return result;
  // A query finds each message that is readable when it begins.
  const CommitLogOffset until = state_.positions.readable();
  const auto wanted = static_cast<size_t>(std::min(max, state_.options.max_query_count));
  // Candidates of other keys with the same hash take places: ask for more until it is enough.
  std::vector<CommitLogOffset> candidates;
  for (size_t limit = wanted;; limit *= 4) {
    const auto find = [&] { return state_.index->Find(ctx, topic, key, begin, end, limit); };
    RMQ_TRY(candidates, FindIndexed(ctx, until, find));
    result.indexed_until = state_.index->indexed();
    const bool all = candidates.size() < limit;
    // Putting again after a failure can index a message twice.
    candidates.erase(std::unique(candidates.begin(), candidates.end()), candidates.end());
    result.messages.clear();
    for (const CommitLogOffset candidate : candidates) {
      if (result.messages.size() == wanted) break;
      if (candidate < state_.log->min_offset()) continue;  // Extracts have their own index.
      Result<Bytes> record = reader_.MessageAt(ctx, candidate);
      if (!record.has_value()) {
        RMQ_REACHED("store: an indexed message can't be read");
        // Expired, or damaged and reported.
        if (record.error().code() == ErrorCode::kNotFound ||
            record.error().code() == ErrorCode::kCorruption) {
          continue;
        }
        return Fail(std::move(record).error());
      }
      RMQ_TRY(const wire::StoredMessage message, wire::DecodeStoredMessage(record->view()));
      const bool in_time = message.store_time >= begin && message.store_time <= end;
      if (in_time && message.topic == topic && HasIndexKey(message, key)) {
        result.messages.push_back(std::move(*record));
      }
    }
    if (all || result.messages.size() == wanted) break;
    RMQ_REACHED("store: a query needs more candidates");
  }
  RMQ_SIM_ASSERT(result.messages.size() <= wanted);
  std::ranges::reverse(result.messages);
  result.index_last_update = state_.index->last_update();
  return result;
}

}  // namespace rmq::store
