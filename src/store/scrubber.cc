#include "store/scrubber.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/marks.h"
#include "store/files/failing_pages.h"
#include "store/log/log_scanner.h"
#include "store/queue/dispatch.h"
#include "store/repair/unreadable.h"
#include "wire/name_rules.h"

namespace rmq::store {
namespace {

// After so much of the log the queues are compared with it.
constexpr int64_t kScrubSegmentBytes = 64 << 20;
constexpr int64_t kBytesBetweenPauses = 128 << 10;
// What a read of units counts as, however few they are.
constexpr int64_t kCostOfUnitRead = 16 << 10;
constexpr int64_t kUnitsPerScrubRead = 800;
// The pause after a pass is so many times as long as the pass.
constexpr int kPauseForEachPass = 9;
// Together they outlast the time after which a page that fails is a bad sector.
constexpr int kScrubAttempts = 5;
constexpr nanoseconds kPauseAfterFailedScrub = nanoseconds(kBadSectorAfter) / 2;

uint64_t HashOfUnit(const ConsumeQueue& queue, QueueOffset at, const ConsumeQueueUnit& unit) {
  // The tags code of a delayed message is its time, which changes with the levels.
  const int64_t tags_code = queue.topic() == wire::kScheduleTopic ? 0 : unit.tags_code;
  uint64_t hash = 0;
  for (const int64_t field : {at.value, unit.offset.value, int64_t{unit.size}, tags_code}) {
    hash = (hash ^ static_cast<uint64_t>(field)) * 0x9e3779b97f4a7c15;
    hash ^= hash >> 32;
  }
  return hash;
}

}  // namespace

void Scrubber::Run(Context& ctx) {
  nanoseconds pause = state_.options.scrub_interval / 2;
  while (ctx.SleepFor(pause).has_value() && !state_.failure.has_value()) {
    const Tick began = ctx.Now();
    // A pass that a cut of the log or a changed key has ended needs no report.
    static_cast<void>(Pass(ctx));
    expected_.clear();
    pause = std::max<nanoseconds>(state_.options.scrub_interval,
                                  kPauseForEachPass * (ctx.Now() - began));
  }
}

// Begins at any file, so that a broker which restarts often gets to all of them.
Result<void> Scrubber::Pass(Context& ctx) {
  cuts_ = state_.hot.resets();
  RMQ_TRY(Pace(ctx, 0));
  const int64_t file_size = state_.log->file_size();
  const CommitLogOffset begin = state_.log->min_offset();
  const int64_t count = (state_.positions.synced() - begin + file_size - 1) / file_size;
  if (count <= 0) return {};
  const auto first = static_cast<int64_t>(
      state_.runtime.random().Draw("store: first file to scrub", 0, static_cast<uint64_t>(count)));
  for (int64_t i = 0; i < count; ++i) {
    RMQ_TRY(ScrubFile(ctx, begin + (first + i) % count * file_size));
  }
  RMQ_TRY(ScrubIndex(ctx));
  return ScrubExtracts(ctx);
}

// KEPT-32. A read that fails marks its extract as damaged.
Result<void> Scrubber::ScrubExtracts(Context& ctx) {
  for (const auto& [begin, file] : Extracts::Files(state_.extracts.files())) {
    for (int64_t at = 0; at < file->size() && !file->is_damaged; at += kBytesBetweenPauses) {
      const int64_t size = std::min(kBytesBetweenPauses, file->size() - at);
      if (!file->Read(ctx, at, size).has_value()) break;
      RMQ_TRY(Pace(ctx, size));
    }
    if (file->is_damaged) state_.extracts.Wake();
  }
  return {};
}

Result<void> Scrubber::ScrubFile(Context& ctx, CommitLogOffset file) {
  const CommitLogOffset end = std::min(
      {file + state_.log->file_size(), state_.positions.synced(), state_.positions.readable()});
  int attempts = 0;
  for (CommitLogOffset at = file; at < end && at >= state_.log->min_offset();) {
    const CommitLogOffset from = at;
    const Result<void> scanned = ScanSegment(ctx, at, end);
    for (const auto& [number, expected] : std::exchange(expected_, {})) {
      // The QueueMender hears of a queue file that fails.
      static_cast<void>(CompareQueue(ctx, expected));
      RMQ_TRY(Pace(ctx, 0));
    }
    RMQ_TRY(Pace(ctx, 0));
    if (scanned.has_value()) continue;
    attempts = at == from ? attempts + 1 : 1;
    if (attempts > kScrubAttempts) break;
    if (attempts > 1) RMQ_TRY(ctx.SleepFor(kPauseAfterFailedScrub));
    // Damage is noted only if a second read finds it, too.
    RMQ_TRY(const auto checkpointing, checkpointer_.Lock(ctx));
    if (state_.hot.resets() != cuts_ || checkpointer_.closed()) return Fail(ErrorCode::kCancelled);
    RMQ_REACHED("store: the scrubber can't read a record");
    static_cast<void>(NoteDamageFrom(ctx, state_, at));
  }
  return {};
}

// Moves `at` behind the good records. Fails if what follows them can't be read.
Result<void> Scrubber::ScanSegment(Context& ctx, CommitLogOffset& at, CommitLogOffset end) {
  const CommitLogOffset until = std::min(at + kScrubSegmentBytes, end);
  LogScanner scanner(*state_.log, at, end,
                     {.detect_lost_sectors = false, .damage = &state_.damage});
  while (at < until) {
    RMQ_TRY(const std::optional<wire::StoredMessage> message, scanner.Next(ctx));
    const int64_t size = scanner.position() - std::exchange(at, scanner.position());
    state_.counters.scrubbed_bytes += static_cast<uint64_t>(size);
    if (!message.has_value()) return at >= end ? Result<void>() : Fail(ErrorCode::kCorruption);
    Expect(*message);
    RMQ_TRY(Pace(ctx, message->total_size));
  }
  return {};
}

void Scrubber::Expect(const wire::StoredMessage& message) {
  if (!HasUnit(message) || state_.deletions.Find(message.topic) > message.physical_offset) return;
  const ConsumeQueueStore::QueueRef queue = state_.queues->Find(message.topic, message.queue_id);
  const QueueOffset at = message.queue_offset;
  if (queue == nullptr || at < queue->min() || at >= queue->max()) return;
  const auto [entry, is_new] = expected_.try_emplace(queue->number());
  ExpectedUnits& expected = entry->second;
  // An offset that goes back shows that the queue has begun anew (HA-3), without the earlier
  // records.
  if (is_new || at < expected.to) expected = {.queue = queue, .from = at, .to = at};
  expected.to = at + 1;
  expected.digest += HashOfUnit(*queue, at, UnitOf(message, state_.options.delay_levels));
}

Result<void> Scrubber::CompareQueue(Context& ctx, const ExpectedUnits& expected) {
  const ConsumeQueueStore::QueueRef& queue = expected.queue;
  uint64_t digest = 0;
  std::vector<ConsumeQueueUnit> units;
  for (QueueOffset at = expected.from; at < expected.to;) {
    if (queue->removed || at < queue->min()) return {};
    units.clear();
    const auto count = static_cast<size_t>(std::min(expected.to - at, kUnitsPerScrubRead));
    RMQ_TRY(state_.queues->Read(&ctx, queue, at, count, units));
    if (units.empty()) return {};
    for (const ConsumeQueueUnit& unit : units) {
      const bool has_message = !unit.hole() && state_.damage.Find(unit.offset) == nullptr;
      if (has_message) digest += HashOfUnit(*queue, at, unit);
      at = at + 1;
    }
    RMQ_TRY(Pace(ctx, kCostOfUnitRead));
  }
  return digest == expected.digest ? Result<void>() : RepairQueue(ctx, expected);
}

// CHECKSUM-7.
Result<void> Scrubber::RepairQueue(Context& ctx, const ExpectedUnits& expected) {
  RMQ_REACHED("store: the scrubber finds a queue that differs from the log");
  for (QueueOffset at = expected.from; at < expected.to && !expected.queue->removed;) {
    RMQ_TRY(const QueueOffset next, state_.queues->pages().CompareWithLog(ctx, expected.queue, at));
    RMQ_TRY(Pace(ctx, (next - at) * kDiskPage));  // Each unit's record was read.
    at = next;
  }
  return {};
}

Result<void> Scrubber::ScrubIndex(Context& ctx) {
  if (state_.index == nullptr) return {};
  for (IndexService::ScrubCursor cursor; !cursor.done;) {
    RMQ_TRY(const int64_t bytes, state_.index->Scrub(ctx, cursor));
    if (state_.index->needs_repair()) state_.published.NotifyAll();  // Wakes the Indexer.
    RMQ_TRY(Pace(ctx, bytes));
  }
  return {};
}

// Keeps to the rate. Fails when the pass has to end.
Result<void> Scrubber::Pace(Context& ctx, int64_t bytes) {
  const int64_t rate = state_.options.scrub_bytes_per_second;
  if (rate <= 0) return Fail(ErrorCode::kCancelled);
  unpaced_bytes_ += bytes;
  if (unpaced_bytes_ >= kBytesBetweenPauses) {
    RMQ_TRY(ctx.SleepFor(nanoseconds(seconds(std::exchange(unpaced_bytes_, 0))) / rate));
  }
  if (state_.hot.resets() != cuts_) return Fail(ErrorCode::kCancelled);
  RMQ_TRY(state_.CheckUsable());
  return ctx.Check();
}

}  // namespace rmq::store
