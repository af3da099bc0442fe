#include "ha/copy_gap.h"

#include <algorithm>
#include <iterator>

#include "base/marks.h"
#include "wire/message.h"
#include "wire/name_rules.h"

namespace rmq::ha {
namespace {

constexpr int64_t kScanStepBytes = 1 << 20;
// An operator's request reads no more than this of the log.
constexpr int64_t kMostScannedBytes = int64_t{64} << 20;
// The rate of messages is taken from about so many metadata records and bytes.
constexpr int64_t kMostSampledRecords = 64;
constexpr int64_t kMostSampledBytes = int64_t{16} << 20;

struct LogSample {
  int64_t message_count = 0;
  std::optional<WallTime> first_message;
  std::optional<WallTime> first_record;
  WallTime last_record;
  int64_t end = 0;  // of what was read
};

// REQUIRES: a record begins at `from`. The records in front of `counted_from` are left out.
Result<LogSample> SampleLog(Context& ctx, store::ReplicatedLog& log, int64_t from,
                            int64_t max_bytes, int64_t counted_from = 0) {
  LogSample sample{.end = std::max(from, log.begin().value)};
  const auto count = [&](const wire::StoredMessage& record, Slice /*bytes*/) {
    if (record.physical_offset.value < counted_from) return;
    sample.first_record = sample.first_record.value_or(record.store_time);
    sample.last_record = record.store_time;
    if (record.topic == store::kMetadataTopic || record.topic == wire::kTransOpHalfTopic) return;
    sample.first_message = sample.first_message.value_or(record.store_time);
    ++sample.message_count;
  };
  const int64_t until = std::min(log.written().value, sample.end + max_bytes);
  while (sample.end < until) {
    RMQ_TRY(const CommitLogOffset next,
            log.VisitRecords(ctx, CommitLogOffset{sample.end},
                             std::min(kScanStepBytes, until - sample.end), count));
    if (next.value <= sample.end) break;
    sample.end = next.value;
  }
  return sample;
}

int64_t MillisSince(const Node& node, WallTime time) {
  return std::max<int64_t>(node.runtime.clock().WallNow().ms - time.ms, 0);
}

// A log can't be read backwards, but the queue of metadata records knows where recent ones begin.
int64_t FindRecentRecord(Context& ctx, Node& node) {
  const int64_t end = node.store.MaxOffset(store::kMetadataTopic, 0).value_or(QueueOffset{}).value;
  int64_t found = node.log.begin().value;
  for (int64_t back = 1; back <= std::min(end, kMostSampledRecords); back *= 2) {
    const auto entry = node.store.UnitAt(ctx, store::kMetadataTopic, 0, QueueOffset{end - back});
    if (!entry.has_value()) break;
    if (back > 1 && node.log.written() - entry->offset > kMostSampledBytes) break;
    found = entry->offset.value;
  }
  return found;
}

// The offset up to which a log that ends at `copy` equals this node's. Empty: this node's log does
// not have the last epoch of that one.
std::optional<int64_t> SharedEnd(const Node& node, const raft::LogEnd& copy) {
  const std::vector<Epoch>& epochs = node.state.epochs;
  const auto same = std::ranges::find_if(epochs, [&](const Epoch& epoch) {
    return epoch.term == copy.term && epoch.number == copy.epoch;
  });
  if (same == epochs.end()) return std::nullopt;
  const auto next = std::next(same);
  return std::clamp(
      copy.offset, same->begin,
      std::max(same->begin, next == epochs.end() ? node.log.written().value : next->begin));
}

}  // namespace

std::optional<int64_t> KnownEndOf(const Node& node, const std::string& name) {
  const auto replica = node.replicas.all().find(name);
  if (replica != node.replicas.all().end()) return replica->second.end.value;
  const auto known = std::ranges::find(node.state.roster, name, &RosterEntry::name);
  return known == node.state.roster.end() ? std::nullopt : SharedEnd(node, known->seen.committed);
}

Result<std::optional<WallTime>> ReadFirstStoreTime(Context& ctx, store::ReplicatedLog& log,
                                                   CommitLogOffset at) {
  std::string head;
  while (at + std::ssize(head) < log.written()) {
    RMQ_TRY(const Bytes part, log.Read(ctx, at + std::ssize(head), wire::kStoreTimeHeadSize));
    head += part.text();
    if (head.size() < wire::kRecordHeadSize) continue;
    const Slice bytes = AsBytes(head);
    RMQ_TRY(const wire::RecordHead record, wire::PeekRecord(bytes));
    if (record.kind == wire::RecordKind::kBlank) {
      at = at + int64_t{record.total_size};
      head.clear();
    } else if (const std::optional<WallTime> time = wire::PeekStoreTime(bytes)) {
      return time;
    }
  }
  return std::nullopt;
}

Result<milliseconds> AgeOfLogFrom(Context& ctx, Node& node, int64_t offset) {
  RMQ_TRY(const LogSample sample, SampleLog(ctx, node.log, offset, /*max_bytes=*/1));
  if (sample.first_record.has_value()) return milliseconds(MillisSince(node, *sample.first_record));
  RMQ_TRY(const std::optional<WallTime> uncommitted,
          ReadFirstStoreTime(ctx, node.log, CommitLogOffset{sample.end}));
  RMQ_SOMETIMES("ha: a far replica lacks only uncommitted records", uncommitted.has_value());
  return milliseconds(uncommitted.has_value() ? MillisSince(node, *uncommitted) : 0);
}

// `copy` comes from a client, and a scan from the middle of a record would report damage. So the
// scan begins where the member itself has said that its log ends.
Result<wire::CopyGap> CountGap(Context& ctx, Node& node, const std::string& name,
                               const raft::LogEnd& copy) {
  const std::optional<int64_t> known = KnownEndOf(node, name);
  const std::optional<int64_t> shared = SharedEnd(node, copy);
  if (!known.has_value() || !shared.has_value() || *shared < *known) {
    return Fail(ErrorCode::kNotFound, "this master does not know that copy");
  }
  const int64_t size = node.log.written().value - std::max(*known, node.log.begin().value);
  RMQ_TRY(const LogSample sample, SampleLog(ctx, node.log, *known, kMostScannedBytes, *shared));
  wire::CopyGap gap{.message_count = sample.message_count, .is_estimate = size > kMostScannedBytes};
  if (sample.first_message.has_value()) gap.millis = MillisSince(node, *sample.first_message);
  if (gap.is_estimate) {
    const double factor = static_cast<double>(size) / static_cast<double>(kMostScannedBytes);
    gap.message_count = static_cast<int64_t>(static_cast<double>(gap.message_count) * factor);
  }
  return gap;
}

Result<wire::CopyGap> EstimateOwnGap(Context& ctx, Node& node) {
  RMQ_TRY(const LogSample sample,
          SampleLog(ctx, node.log, FindRecentRecord(ctx, node), kMostScannedBytes));
  wire::CopyGap gap{.is_estimate = true};
  if (const std::optional<Tick> complete_at = node.copy_clock.complete_at()) {
    gap.millis = (ctx.Now() - *complete_at) / milliseconds(1);
  } else if (sample.first_record.has_value()) {
    gap.millis = MillisSince(node, sample.last_record);  // It has had no master since its start.
  } else {
    return Fail(ErrorCode::kNotFound, "this member has copied nothing");
  }
  if (!sample.first_message.has_value()) return gap;
  const int64_t sampled_ms =
      std::max<int64_t>(MillisSince(node, *sample.first_message) - gap.millis, 1000);
  gap.message_count = sample.message_count * gap.millis / sampled_ms;
  return gap;
}

}  // namespace rmq::ha
