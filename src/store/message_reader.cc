#include "store/message_reader.h"

#include <fmt/format.h>

#include <algorithm>
#include <numeric>
#include <utility>

#include "base/buggify.h"
#include "base/marks.h"
#include "base/sim_assert.h"
#include "store/log/log_scanner.h"
#include "store/message_match.h"
#include "store/queue/dispatch.h"
#include "store/repair/unreadable.h"
#include "wire/message.h"
#include "wire/name_rules.h"

namespace rmq::store {
namespace {

constexpr size_t kUnitsPerGet = 256;
// Between two messages of one read. To copy more costs more than a read of its own.
constexpr int64_t kWidestGap = 8 << 10;
// The most that one reader has the disk fetch ahead.
constexpr int64_t kMostPrefetchedBytes = 4 << 20;

// Where the messages end that are worth one read with `first`.
CommitLogOffset EndOfNeighbours(const ConsumeQueueUnit& first,
                                std::span<const ConsumeQueueUnit> ahead,
                                const MessageFilter* filter) {
  CommitLogOffset end = first.offset + first.size;
  for (const ConsumeQueueUnit& unit : ahead) {
    if (unit.offset < end || unit.offset - end > kWidestGap) break;
    if (unit.offset - first.offset + unit.size > RecordReader::kLargestRead) break;
    if (MayMatch(filter, unit)) end = unit.offset + unit.size;
  }
  return end;
}

// STORE-111: the reads that will follow that of `first` and its neighbours, in front of `hot`.
// The system reads ahead by itself while a queue's messages are neighbours, and takes less CPU.
std::vector<CommitLog::Range> LaterReads(const ConsumeQueueUnit& first,
                                         std::span<const ConsumeQueueUnit> ahead,
                                         const MessageFilter* filter, CommitLogOffset hot) {
  std::vector<CommitLog::Range> reads;
  CommitLogOffset end = first.offset + first.size + RecordReader::kReadAlong;
  int64_t bytes = 0;
  for (const ConsumeQueueUnit& unit : ahead) {
    if (unit.offset >= hot || bytes >= kMostPrefetchedBytes) break;
    const CommitLogOffset next_end = unit.offset + unit.size + RecordReader::kReadAlong;
    if (unit.hole() || next_end <= end || !MayMatch(filter, unit)) continue;
    if (unit.offset > end) reads.push_back({.from = unit.offset, .to = unit.offset});
    end = next_end;
    if (reads.empty()) continue;
    bytes += end - reads.back().to;
    reads.back().to = end;
  }
  return reads;
}

// HA-15. A reader without a Context comes back with one, and gets the messages before `at` first.
std::unexpected<Error> NotRepairedYet(const Context* ctx, const GetRequest& request,
                                      QueueOffset at) {
  if (ctx == nullptr) return Fail(ErrorCode::kWouldBlock);
  RMQ_REACHED("store: a reader waits for a message that has no queue entry");
  return Fail(ErrorCode::kUnavailable,
              fmt::format("{} queue {}: a message near offset {} may be corrupt, and is being "
                          "fetched from a replica",
                          request.topic, request.queue_id, at.value));
}

}  // namespace

// What a unit points to is compared with what is there: the disk may have returned anything.
Result<void> MessageReader::CheckRecord(const GetRequest& request, QueueOffset at,
                                        const ConsumeQueueUnit& unit, Slice record) const {
  const Result<wire::RecordHead> head = wire::PeekRecord(record);
  const bool whole = head.has_value() && head->kind == wire::RecordKind::kMessage &&
                     head->total_size == record.size();
  const auto number = [&](size_t where) { return LoadBigEndian<int64_t>(record.data() + where); };
  if (whole && number(wire::kPhysicalOffsetAt) == unit.offset.value) {
    // Light queues point to messages of other queues.
    if (request.topic.starts_with(wire::kLmqPrefix)) return {};
    const auto queue_id = LoadBigEndian<int32_t>(record.data() + wire::kQueueIdAt);
    if (queue_id == request.queue_id && number(wire::kQueueOffsetAt) == at.value) return {};
  }
  RMQ_REACHED("store: a unit points to another message");
  return Fail(ErrorCode::kCorruption,
              fmt::format("{}: not message {} of {} queue {}", state_.log->Place(unit.offset),
                          at.value, request.topic, request.queue_id));
}

Result<void> MessageReader::Load(Context* ctx, const GetRequest& request,
                                 const ConsumeQueueUnit& unit, Cursor& cursor) {
  const bool reads_file = ctx != nullptr && unit.offset < state_.hot.begin();
  cursor.verified.clear();
  if (reads_file && !std::exchange(cursor.is_prefetched, true)) {
    const auto later = LaterReads(unit, cursor.ahead, request.filter, state_.hot.begin());
    RMQ_SOMETIMES("store: scattered messages are fetched ahead", !later.empty());
    state_.log->Prefetch(later);
  }
  const bool reads_along =
      reads_file && !RMQ_BUGGIFY("store: a message is read without its neighbours");
  RMQ_TRY(records_.Load(
      ctx, unit.offset, static_cast<size_t>(unit.size), cursor.block,
      reads_along ? EndOfNeighbours(unit, cursor.ahead, request.filter) : unit.offset));
  if (request.offloads && cursor.block.from_file) VerifyAhead(*ctx, request, unit, cursor);
  return {};
}

// STORE-104. A message that is not plainly right is left to Checked, which says what is wrong.
void MessageReader::VerifyAhead(Context& ctx, const GetRequest& request,
                                const ConsumeQueueUnit& first, Cursor& cursor) const {
  std::vector<ConsumeQueueUnit> units = {first};
  int64_t bytes = first.size;
  for (const ConsumeQueueUnit& unit : cursor.ahead) {
    if (unit.offset <= units.back().offset ||
        !cursor.block.Holds(unit.offset, static_cast<size_t>(unit.size))) {
      break;
    }
    if (!MayMatch(request.filter, unit)) continue;
    units.push_back(unit);
    bytes += unit.size;
  }
  if (bytes < kLeastOffloadedBytes && !RMQ_BUGGIFY("store: a small read is offloaded")) return;
  RMQ_REACHED("store: messages from a file are verified on another thread");
  const MessageFilter* filter = request.filter;
  ctx.executor().Offload(ctx, [&] {
    for (const ConsumeQueueUnit& unit : units) {
      const auto message = wire::DecodeStoredMessage(
          cursor.block.View(unit.offset, static_cast<size_t>(unit.size)), {.verify_crc = true});
      if (!message.has_value() || message->topic != request.topic) continue;
      const bool matches = filter == nullptr || !filter->looks_at_properties() ||
                           filter->MatchesProperties(message->properties);
      cursor.verified.push_back({.unit = unit, .matches = matches});
    }
  });
}

const MessageReader::Verified* MessageReader::Cursor::FindVerified(
    const ConsumeQueueUnit& unit) const {
  const auto found = std::ranges::lower_bound(
      verified, unit.offset, {}, [](const Verified& each) { return each.unit.offset; });
  return found != verified.end() && found->unit == unit ? &*found : nullptr;
}

Result<Slice> MessageReader::Checked(Context* ctx, const GetRequest& request, QueueOffset at,
                                     const ConsumeQueueUnit& unit, Cursor& cursor) {
  if (unit.offset < state_.log->min_offset() ||
      unit.size > state_.positions.readable() - unit.offset) {
    RMQ_REACHED("store: a unit points outside the log");
    return Fail(ErrorCode::kCorruption, fmt::format("{} queue {}: entry {} points outside the log",
                                                    request.topic, request.queue_id, at.value));
  }
  const auto size = static_cast<size_t>(unit.size);
  if (!cursor.block.Holds(unit.offset, size)) RMQ_TRY(Load(ctx, request, unit, cursor));
  const Slice record = cursor.block.View(unit.offset, size);
  RMQ_TRY(CheckRecord(request, at, unit, record));
  if (!cursor.block.from_file || cursor.FindVerified(unit) != nullptr) return record;
  // The disk may have changed any bit.
  const Result<wire::StoredMessage> message =
      wire::DecodeStoredMessage(record, {.verify_crc = true});
  if (!message.has_value()) {
    RMQ_REACHED("store: a message was damaged by the disk");
    return Fail(WithContext(message.error(), state_.log->Place(unit.offset)));
  }
  if (message->topic == request.topic || request.topic.starts_with(wire::kLmqPrefix)) return record;
  RMQ_REACHED("store: a unit points into another topic");
  return Fail(ErrorCode::kCorruption,
              fmt::format("{}: a message of another topic", state_.log->Place(unit.offset)));
}

Result<Slice> MessageReader::MessageOf(Context* ctx, const GetRequest& request,
                                       const ConsumeQueueStore::QueueRef& queue, QueueOffset at,
                                       const ConsumeQueueUnit& unit, Cursor& cursor) {
  Result<Slice> record = Checked(ctx, request, at, unit, cursor);
  if (record.has_value()) return record;
  if (record.error().code() == ErrorCode::kCorruption) {
    records_.ForgetShared();
    if (cursor.block.shared) {  // The file may have been mended since.
      cursor.block = {};
      record = Checked(ctx, request, at, unit, cursor);
      if (record.has_value()) return record;
      records_.ForgetShared();
    }
  }
  RMQ_SOMETIMES("store: a message expired while it was read", at < queue->min());
  // It expired while this waited for the disk.
  if (at < queue->min()) return Slice();
  // STORE-73: a cut hides messages before it takes their units.
  const bool is_hidden =
      unit.offset >= state_.positions.readable() && unit.offset < state_.positions.written();
  if (is_hidden || at >= queue->max() || cursor.cut_count != state_.hot.resets()) {
    return Fail(ErrorCode::kUnavailable, "the log was cut during the read");
  }
  if (record.error().code() != ErrorCode::kCorruption) return Fail(std::move(record).error());
  if (ctx == nullptr) return Fail(ErrorCode::kWouldBlock);
  const auto skip = [&]() -> Result<Slice> {
    if (ctx->Now() >= state_.damage_noted + state_.mending_time) return Slice();
    return Fail(ErrorCode::kUnavailable,
                fmt::format("{}: damaged, and being fetched from a replica",
                            state_.log->Place(unit.offset)));
  };
  if (state_.damage.Find(unit.offset) != nullptr) return skip();
  RMQ_TRY(const auto right, mender_.FindMessage(*ctx, queue, at, unit, record.error()));
  if (!right.has_value()) return skip();
  cursor.block = {};
  return Checked(ctx, request, at, *right, cursor);
}

// Collects the messages of one Get, and knows when it has enough.
class MessageReader::Collector {
 public:
  Collector(const StoreState& state, const GetRequest& request, GetResult& result)
      : state_(state),
        request_(request),
        result_(result),
        max_bytes_(std::clamp<int64_t>(request.max_bytes, 100, int64_t{128} << 20)),
        max_examined_(std::max<int64_t>(
            state.options.max_filter_bytes / static_cast<int64_t>(kUnitSize), request.max_count)) {}

  bool ExaminedEnough(QueueOffset at) const { return at - request_.from >= max_examined_; }

  bool HasAsManyAsAsked() const { return result_.message_count >= std::max(request_.max_count, 1); }

  // Java's isTheBatchFull: a reader of old messages gets fewer of them at a time.
  bool Full(const ConsumeQueueUnit& unit) const {
    const int64_t count = result_.message_count;
    if (count == 0) return false;
    const StoreOptions& options = state_.options;
    const bool hot = state_.InMemory(unit.offset);
    const int64_t max_bytes =
        hot ? options.max_transfer_bytes_in_memory : options.max_transfer_bytes_in_disk;
    const int64_t max_count =
        hot ? options.max_transfer_count_in_memory : options.max_transfer_count_in_disk;
    const int64_t bytes = result_.total_bytes + unit.size;
    return count >= request_.max_count || bytes > max_bytes_ || bytes > max_bytes ||
           count >= max_count;
  }

  // `record` is a view of `block`.
  void Add(const RecordReader::Block& block, Slice record) {
    const auto at = static_cast<size_t>(record.data() - block.bytes.data());
    const bool same_block =
        block.bytes.data() == block_.data() && block.bytes.size() == block_.size();
    if (!request_.joined || !same_block || at != run_end_) {
      EndRun();
      if (!same_block) block_ = block.bytes;
      run_begin_ = at;
    }
    run_end_ = at + record.size();
    ++result_.message_count;
    result_.last_offset = block.begin + static_cast<int64_t>(at);
    result_.total_bytes += std::ssize(record);
  }

  // Puts the newest messages into the result.
  void EndRun() {
    if (run_begin_ == run_end_) return;
    result_.messages.push_back(block_.Sub(run_begin_, run_end_ - run_begin_));
    run_begin_ = run_end_;
  }

 private:
  const StoreState& state_;
  const GetRequest& request_;
  GetResult& result_;
  const int64_t max_bytes_;
  const int64_t max_examined_;
  // The run of neighbours that is not in the result yet, as a range of a block.
  Bytes block_;
  size_t run_begin_ = 0;
  size_t run_end_ = 0;
};

// The answer to a reader who asks for nothing that the queue has; empty: it has it.
std::optional<GetStatus> MessageReader::StatusOutside(const GetRequest& request,
                                                      const ConsumeQueue* queue,
                                                      GetResult& result) const {
  result.next_begin = QueueOffset{0};
  if (queue == nullptr) return GetStatus::kNoMatchedLogicQueue;
  result.min = state_.MinOf(*queue);
  result.max = queue->max();
  RMQ_SIM_ASSERT(result.min <= result.max);
  if (result.max.value == 0) return GetStatus::kNoMessageInQueue;
  if (request.from < result.min) {
    RMQ_REACHED("store: a reader is in front of its queue");
    result.next_begin = result.min;
    return GetStatus::kOffsetTooSmall;
  }
  if (request.from >= result.max) {
    RMQ_SOMETIMES("store: a reader is far behind the end of its queue", request.from > result.max);
    result.next_begin = result.max;
    return request.from == result.max ? GetStatus::kOffsetOverflowOne
                                      : GetStatus::kOffsetOverflowBadly;
  }
  result.next_begin = request.from;
  return std::nullopt;
}

// For a light queue, whose messages may be of any topic.
bool MessageReader::IsBelowFloorOfItsTopic(Slice record) const {
  const auto message = wire::DecodeStoredMessage(record);
  return message.has_value() && message->physical_offset < state_.floors.Of(message->topic);
}

// A queue that was rebuilt without its first messages begins behind them until they are repaired.
bool MessageReader::MayGrowAtFront(const ConsumeQueue& queue) const {
  return state_.AwaitsRepair() && queue.min() > QueueOffset{0} &&
         (queue.front().value < 0 || state_.damage.ranges().front().from < queue.front());
}

// The same as ConsumeQueueStore::Read, but waits while a replica may fill a hole among the units.
Result<std::vector<ConsumeQueueUnit>> MessageReader::ReadRepairedUnits(
    Context& ctx, const ConsumeQueueStore::QueueRef& queue, QueueOffset from, size_t count) {
  if (from < queue->min() && from >= state_.MinOf(*queue)) {
    std::vector<ConsumeQueueUnit> units;
    const QueueOffset until = from + std::min(static_cast<int64_t>(count), queue->min() - from);
    RMQ_TRY(kept_.AddUnits(ctx, *queue, from, until, units));
    if (units.size() == count || until >= queue->max()) return units;
    RMQ_TRY(const auto rest, ReadRepairedUnits(ctx, queue, until, count - units.size()));
    units.insert(units.end(), rest.begin(), rest.end());
    return units;
  }
  for (;;) {
    const uint64_t repair_count = state_.repair_count;
    std::vector<ConsumeQueueUnit> units;
    RMQ_TRY(state_.queues->Read(&ctx, queue, from, count, units));
    if (!HolesMayBeMessages(repair_count) || std::ranges::none_of(units, &ConsumeQueueUnit::hole)) {
      return units;
    }
    RMQ_TRY(AwaitMending(ctx, state_));
  }
}

Result<GetResult> MessageReader::Get(Context* ctx, const GetRequest& request) {
  RMQ_TRY(state_.CheckUsable());
  GetResult result;
  const ConsumeQueueStore::QueueRef queue = state_.FindReadable(request.topic, request.queue_id);
  if (queue != nullptr && request.from <= queue->min() && request.from < queue->max() &&
      MayGrowAtFront(*queue)) {
    return NotRepairedYet(ctx, request, request.from);
  }
  if (const auto status = StatusOutside(request, queue.get(), result)) {
    result.status = *status;
    return result;
  }

  if (request.from < queue->min()) {
    if (ctx == nullptr) return Fail(ErrorCode::kWouldBlock);
    RMQ_TRY(kept_.Get(*ctx, request, queue->min(), result));
    return result;
  }

  const CommitLogOffset floor = state_.floors.Of(request.topic);
  const bool has_other_floors = !state_.floors.all().empty() && wire::IsLmq(request.topic);
  Collector collector(state_, request, result);
  Cursor cursor;
  std::vector<ConsumeQueueUnit> units;
  GetStatus missed = GetStatus::kNoMatchedMessage;
  bool enough = false;
  while (!enough && result.next_begin < result.max && !collector.HasAsManyAsAsked() &&
         !collector.ExaminedEnough(result.next_begin)) {
    units.clear();
    // The queue may grow during the read, which ends at the maximum that the result shows.
    const int64_t left = std::min<int64_t>(result.max - result.next_begin, kUnitsPerGet);
    const auto wanted = static_cast<size_t>(
        std::clamp<int64_t>(int64_t{request.max_count} - result.message_count, 1, left));
    units.reserve(wanted);
    cursor.cut_count = state_.hot.resets();
    const uint64_t repair_count = state_.repair_count;
    Result<void> found = state_.queues->Read(ctx, queue, result.next_begin, wanted, units);
    if (!found.has_value() && units.empty()) {
      // As with a bad sector of the log.
      if (ctx == nullptr || result.message_count == 0) return Fail(std::move(found).error());
      RMQ_REACHED("store: a read ends in front of units that can't be read");
      break;
    }
    if (units.empty()) {  // Deleted meanwhile.
      RMQ_REACHED("store: a queue was deleted during a read");
      missed = GetStatus::kOffsetFoundNull;
      break;
    }
    if (cursor.cut_count != state_.hot.resets()) cursor.block = {};
    cursor.ahead = units;
    cursor.is_prefetched = false;
    for (const ConsumeQueueUnit& unit : units) {
      cursor.ahead = cursor.ahead.subspan(1);
      enough = collector.ExaminedEnough(result.next_begin) || collector.Full(unit);
      if (enough) break;
      const QueueOffset at = result.next_begin;
      if (unit.hole() && at >= queue->min() && HolesMayBeMessages(repair_count)) {
        enough = ctx != nullptr && result.message_count > 0;
        if (!enough) return NotRepairedYet(ctx, request, at);
        break;
      }
      const bool gone = unit.hole() || at < queue->min() || unit.offset < floor;
      if (gone || !MayMatch(request.filter, unit)) {
        if (gone) {
          missed = GetStatus::kMessageWasRemoving;
        } else {
          ++result.filtered_count;
        }
        result.next_begin = at + 1;
        continue;
      }
      Result<Slice> read = MessageOf(ctx, request, queue, at, unit, cursor);
      if (!read.has_value()) {
        // What lies in front of a bad sector needn't wait for it. Without a Context somebody comes
        // back with one.
        enough = ctx != nullptr && result.message_count > 0;
        if (!enough) return Fail(std::move(read).error());
        RMQ_REACHED("store: a read ends in front of what can't be read");
        break;
      }
      result.next_begin = at + 1;
      if (read->empty() || (has_other_floors && IsBelowFloorOfItsTopic(*read))) {
        missed = GetStatus::kMessageWasRemoving;
        continue;
      }
      // A corrected unit has led to another message than the one that was verified.
      const Verified* verified = cursor.FindVerified(unit);
      const bool is_judged =
          verified != nullptr && read->data() == cursor.block.View(unit.offset, 0).data();
      const bool matches = is_judged ? verified->matches : MatchesRecord(request.filter, *read);
      RMQ_SIM_ASSERT(!is_judged || matches == MatchesRecord(request.filter, *read));
      if (!matches) {
        ++result.filtered_count;
        continue;
      }
      collector.Add(cursor.block, *read);
    }
  }
  collector.EndRun();
  RMQ_SIM_ASSERT(result.message_count <= std::max(request.max_count, 1));
  RMQ_SIM_ASSERT(request.joined || std::ssize(result.messages) == result.message_count);
  RMQ_SIM_ASSERT(result.next_begin - request.from >= result.message_count + result.filtered_count);
  RMQ_SIM_ASSERT(
      result.total_bytes ==
      std::transform_reduce(result.messages.begin(), result.messages.end(), int64_t{0}, std::plus(),
                            [](const Bytes& run) { return static_cast<int64_t>(run.size()); }));
  RMQ_TRY(state_.CheckUsable());
  result.status = result.messages.empty() ? missed : GetStatus::kFound;
  return result;
}

Result<Bytes> MessageReader::MessageAt(Context& ctx, CommitLogOffset offset) {
  RMQ_TRY(state_.CheckUsable());
  const auto not_found = [&](std::string_view why) {
    return Fail(ErrorCode::kNotFound, fmt::format("no message at {}: {}", offset.value, why));
  };
  RMQ_SOMETIMES("store: an expired message is asked for by its place",
                offset < state_.log->min_offset());
  if (offset < state_.log->min_offset()) return kept_.MessageAt(ctx, offset);
  if (state_.positions.readable() - offset < static_cast<int64_t>(wire::kMinStoredMessageSize) ||
      state_.log->SpaceLeft(offset) < static_cast<int64_t>(wire::kMinStoredMessageSize)) {
    return not_found("behind the end");
  }
  RecordReader::Block block;
  RMQ_TRY(const Bytes head, records_.Read(&ctx, offset, wire::kMinStoredMessageSize, block));
  const auto damaged = [&](std::string_view why) {
    return Fail(ErrorCode::kCorruption, fmt::format("{}: {}", state_.log->Place(offset), why));
  };
  // Any number may be asked for, so that this may be the middle of a message.
  if (LoadBigEndian<int64_t>(head.data() + wire::kPhysicalOffsetAt) != offset.value) {
    RMQ_REACHED("store: no message begins where one is asked for");
    const LogDamage::Range* lost = state_.damage.Find(offset);
    if (lost != nullptr) return damaged(lost->reason);
    return not_found("no record begins there");
  }
  const Result<wire::RecordHead> peeked = wire::PeekRecord(head.view());
  if (!peeked.has_value()) return damaged(peeked.error().message());
  if (peeked->kind != wire::RecordKind::kMessage ||
      peeked->total_size > state_.positions.readable() - offset ||
      peeked->total_size > state_.log->SpaceLeft(offset)) {
    return damaged("impossible total size");
  }
  RMQ_TRY(Bytes record, records_.Read(&ctx, offset, peeked->total_size, block));
  const Result<wire::StoredMessage> message =
      wire::DecodeStoredMessage(record.view(), {.verify_crc = block.from_file});
  RMQ_TRY(state_.CheckUsable());
  if (message.has_value()) return record;
  RMQ_REACHED("store: a message asked for by its place is damaged");
  // The decoder's error quotes sizes, which a head within a body can take from any later byte.
  return damaged("a field or the body CRC of the message is wrong");
}

Result<std::vector<ConsumeQueueUnit>> MessageReader::UnitsFrom(Context& ctx, std::string_view topic,
                                                               int32_t queue_id, QueueOffset from,
                                                               size_t count) {
  RMQ_TRY(state_.CheckUsable());
  const ConsumeQueueStore::QueueRef queue = state_.FindReadable(topic, queue_id);
  if (queue == nullptr || from < state_.MinOf(*queue) || from >= queue->max()) return {};
  return ReadRepairedUnits(ctx, queue, from, count);
}

Result<ConsumeQueueUnit> MessageReader::UnitAt(Context& ctx, std::string_view topic,
                                               int32_t queue_id, QueueOffset offset) {
  RMQ_TRY(const std::vector<ConsumeQueueUnit> units, UnitsFrom(ctx, topic, queue_id, offset, 1));
  if (units.empty() || units[0].hole()) {
    return Fail(ErrorCode::kNotFound,
                fmt::format("{} queue {} has no message {}", topic, queue_id, offset.value));
  }
  return units[0];
}

Result<WallTime> MessageReader::StoreTimeOf(Context& ctx, const ConsumeQueueStore::QueueRef& queue,
                                            QueueOffset offset) {
  RMQ_TRY(const ConsumeQueueUnit unit, UnitAt(ctx, queue->topic(), queue->queue_id(), offset));
  return StoreTimeAt(ctx, unit.offset);
}

Result<WallTime> MessageReader::StoreTimeAt(Context& ctx, CommitLogOffset at) {
  RecordReader::Block block;
  RMQ_TRY(const Bytes head, at < state_.log->min_offset()
                                ? kept_.MessageAt(ctx, at)
                                : records_.Read(&ctx, at, wire::kStoreTimeHeadSize, block));
  const std::optional<WallTime> time = wire::PeekStoreTime(head.view());
  if (!time.has_value() ||
      LoadBigEndian<int64_t>(head.data() + wire::kPhysicalOffsetAt) != at.value) {
    return Fail(ErrorCode::kNotFound, fmt::format("{}: no message", state_.log->Place(at)));
  }
  return *time;
}

// The first message of `queue` in [from, until) whose time can be told: holes have none, nor have
// lost messages. One that has expired meanwhile is older than all others.
Result<std::optional<MessageReader::Dated>> MessageReader::NextDated(
    Context& ctx, const ConsumeQueueStore::QueueRef& queue, QueueOffset from, QueueOffset until) {
  for (size_t count = 1; from < until; count = kUnitsPerGet) {
    RMQ_TRY(const auto units, ReadRepairedUnits(ctx, queue, from, count));
    if (units.empty()) {
      const QueueOffset min = state_.MinOf(*queue);
      if (queue->removed || from >= min) break;
      RMQ_REACHED("store: units expired while a time was looked for");
      return Dated{.at = std::min(min, until) + -1, .time = WallTime{-1}};
    }
    for (const ConsumeQueueUnit& unit : units) {
      if (from >= until) break;
      const QueueOffset at = from;
      from = from + 1;
      if (unit.hole() || state_.damage.Find(unit.offset) != nullptr) continue;
      if (at < state_.MinOf(*queue)) return Dated{.at = at, .time = WallTime{-1}};
      const Result<WallTime> stored = StoreTimeAt(ctx, unit.offset);
      if (stored.has_value()) return Dated{.at = at, .time = *stored};
      const ErrorCode code = stored.error().code();
      if (code != ErrorCode::kNotFound && code != ErrorCode::kCorruption) {
        return Fail(stored.error());
      }
    }
  }
  return std::optional<Dated>();
}

// Times usually grow with offsets; when the clock was set back, the answer is one of the places
// where they cross `time` (STORE-28).
Result<QueueOffset> MessageReader::OffsetByTime(Context& ctx, std::string_view topic,
                                                int32_t queue_id, WallTime time,
                                                TimeBoundary boundary) {
  RMQ_TRY(state_.CheckUsable());
  const ConsumeQueueStore::QueueRef queue = state_.FindReadable(topic, queue_id);
  if (queue == nullptr) return QueueOffset{0};
  const QueueOffset min = state_.MinOf(*queue);
  QueueOffset low = min;
  QueueOffset high = queue->max();
  // The first message that lies behind the boundary.
  QueueOffset first_behind = high;
  while (low < high) {
    const QueueOffset middle = low + (high - low) / 2;
    RMQ_TRY(const std::optional<Dated> next, NextDated(ctx, queue, middle, high));
    if (next.has_value() &&
        (boundary == TimeBoundary::kLower ? next->time < time : next->time <= time)) {
      low = next->at + 1;
      continue;
    }
    if (next.has_value()) first_behind = next->at;
    high = middle;
  }
  RMQ_SIM_ASSERT(min <= low);
  RMQ_SIM_ASSERT(low <= first_behind);
  // The offsets in [low, first_behind) have no time.
  if (boundary == TimeBoundary::kLower) return first_behind;
  return low == min ? QueueOffset{0} : low + -1;
}

Result<WallTime> MessageReader::FirstStoreTime(Context& ctx) {
  RMQ_TRY(state_.CheckUsable());
  if (state_.log->empty()) return Fail(ErrorCode::kNotFound, "the log is empty");
  const Result<Bytes> first = MessageAt(ctx, state_.log->min_offset());
  if (first.has_value()) {
    RMQ_TRY(const wire::StoredMessage message, wire::DecodeStoredMessage(first->view()));
    return message.store_time;
  }
  if (first.error().code() != ErrorCode::kCorruption) return Fail(first.error());
  RMQ_REACHED("store: the oldest message is damaged");
  LogScanner scanner(*state_.log, state_.log->min_offset(), state_.positions.readable(),
                     {.damage = &state_.damage});
  RMQ_TRY(const std::optional<wire::StoredMessage> message, scanner.NextGood(ctx));
  if (!message.has_value()) return Fail(ErrorCode::kNotFound, "the log has no good message");
  return message->store_time;
}

}  // namespace rmq::store
