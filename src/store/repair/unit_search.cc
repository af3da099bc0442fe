#include "store/repair/unit_search.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/marks.h"
#include "store/log/log_scanner.h"
#include "store/queue/dispatch.h"
#include "store/repair/unreadable.h"
#include "wire/message.h"

namespace rmq::store {
namespace {

constexpr size_t kMostSearches = 64;

bool IsOf(const ConsumeQueue& queue, const wire::StoredMessage& message) {
  return message.topic == queue.topic() && message.queue_id == queue.queue_id() &&
         wire::EntersConsumeQueue(message.sys_flag);
}

}  // namespace

Result<std::optional<ConsumeQueueUnit>> UnitSearch::RightUnit(
    Context& ctx, const ConsumeQueueStore::QueueRef& queue, QueueOffset at,
    const ConsumeQueueUnit& unit, const Error& why) {
  // Is it the message or the unit that is wrong?
  RMQ_TRY(const Surroundings where, SurroundingsOf(ctx, queue, at, at + 1));
  const bool in_place = unit.offset >= where.from && unit.offset < where.to;
  ConsumeQueueUnit right = ConsumeQueueUnit::Hole();
  if (in_place) {
    RMQ_TRY(right, UnitIfThere(ctx, queue, at, unit.offset));
    RMQ_TRY(const bool damaged, IsDamagedRecord(ctx, unit));
    if (damaged) return GiveUp(where, unit, why);
  }
  if (right.hole()) {
    RMQ_TRY(right, SearchUnit(ctx, queue, at, where));
  }
  if (!right.hole()) {
    RMQ_REACHED("store: a wrong unit is found right in the log");
    return right;
  }
  if (state_.damage.Find(unit.offset) != nullptr) return std::nullopt;
  RMQ_TRY(const bool nobodys, BelongsToNobody(ctx, unit));
  if (nobodys && in_place && unit.offset + unit.size <= where.to) return GiveUp(where, unit, why);
  RMQ_REACHED("store: a unit is given up");
  return ConsumeQueueUnit::Hole();
}

Result<std::optional<ConsumeQueueUnit>> UnitSearch::GiveUp(const Surroundings& where,
                                                           const ConsumeQueueUnit& unit,
                                                           const Error& why) {
  RMQ_REACHED("store: a message is given up as damaged");
  RMQ_TRY(NoteDamage(
      where, {.from = unit.offset, .to = unit.offset + unit.size, .reason = why.message()}));
  return std::nullopt;
}

// STORE-73: what a cut has erased is no damage. A cut under way has only lowered readable().
Result<void> UnitSearch::NoteDamage(const Surroundings& where, LogDamage::Range range) {
  if (where.cut_count != state_.hot.resets() || where.to > state_.positions.readable()) {
    return Fail(ErrorCode::kUnavailable, "the log was cut during the search for a unit");
  }
  state_.NoteDamage(std::move(range));
  return {};
}

// The unit of message `at`, or a hole if the log has none. In a large log that may take longer than
// a reader waits: the next one goes on where this one ends.
Result<ConsumeQueueUnit> UnitSearch::SearchUnit(Context& ctx,
                                                const ConsumeQueueStore::QueueRef& queue,
                                                QueueOffset at, Surroundings where) {
  const std::pair message(queue->number(), at);
  if (const auto earlier = searched_.find(message); earlier != searched_.end()) {
    where.from = std::clamp(earlier->second, where.from, where.to);
  }
  CommitLogOffset reached = where.from;
  const auto found = FindInLog(ctx, queue, at, at + 1, where, &reached);
  if (found.has_value()) {
    searched_.erase(message);
    return found->front();
  }
  RMQ_REACHED("store: a search through the log is not done in time");
  searched_[message] = reached;
  if (searched_.size() > kMostSearches) {
    searched_.erase(searched_.begin()->first == message ? std::prev(searched_.end())
                                                        : searched_.begin());
  }
  return Fail(found.error());
}

// Whether the record that `unit` points to is there, as large as it says, and can't be read.
Result<bool> UnitSearch::IsDamagedRecord(Context& ctx, const ConsumeQueueUnit& unit) {
  RMQ_TRY(const bool begins, BeginsRecord(ctx, unit));
  if (!begins) return false;
  LogScanner scanner(*state_.log, unit.offset, unit.offset + unit.size, {});
  const auto message = scanner.Next(ctx);
  if (!message.has_value() && message.error().code() == ErrorCode::kIoError) return false;
  if (!message.has_value()) return Fail(message.error());
  return !message->has_value();
}

// Between which messages of their queue those of [from, to) lie. What was deleted lies in front of
// all.
Result<UnitSearch::Surroundings> UnitSearch::SurroundingsOf(
    Context& ctx, const ConsumeQueueStore::QueueRef& queue, QueueOffset from, QueueOffset to) {
  const CommitLogOffset deleted = state_.deletions.Find(queue->topic()).value_or(CommitLogOffset{});
  Surroundings where{.from = std::max(state_.log->min_offset(), deleted),
                     .to = state_.positions.readable(),
                     .cut_count = state_.hot.resets()};
  std::vector<ConsumeQueueUnit> units;
  for (const int direction : {-1, 1}) {
    const QueueOffset edge = direction < 0 ? from : to + -1;
    const int64_t last = direction < 0 ? edge - queue->min() : queue->max() - edge - 1;
    // A whole page of units may be wrong, or not to be read.
    for (int64_t distance = 1; distance <= last; distance = std::min(2 * distance, last)) {
      units.clear();
      const QueueOffset at = edge + direction * distance;
      const Result<void> read = state_.queues->Read(&ctx, queue, at, 1, units);
      if (!read.has_value() && read.error().code() != ErrorCode::kIoError) {
        return Fail(read.error());
      }
      if (read.has_value() && units.empty()) break;
      RMQ_TRY(const bool good,
              read.has_value() ? LeadsToItsMessage(ctx, queue, at, units[0]) : Result<bool>(false));
      if (good) (direction < 0 ? where.from : where.to) = units[0].offset;
      if (good || distance == last) break;
    }
  }
  return where;
}

// A misdirected write leaves units that lead to good records of other messages.
Result<bool> UnitSearch::LeadsToItsMessage(Context& ctx, const ConsumeQueueStore::QueueRef& queue,
                                           QueueOffset at, const ConsumeQueueUnit& unit) {
  RMQ_TRY(const bool begins, BeginsRecord(ctx, unit));
  if (!begins) return false;
  RMQ_TRY(const ConsumeQueueUnit there, UnitIfThere(ctx, queue, at, unit.offset));
  return !there.hole();
}

// The unit of message `at` if that lies at `place`; else a hole.
Result<ConsumeQueueUnit> UnitSearch::UnitIfThere(Context& ctx,
                                                 const ConsumeQueueStore::QueueRef& queue,
                                                 QueueOffset at, CommitLogOffset place) {
  const ConsumeQueueUnit none = ConsumeQueueUnit::Hole();
  LogScanner scanner(*state_.log, place, state_.positions.readable(), {.damage = &state_.damage});
  const auto next = scanner.Next(ctx);
  if (!next.has_value() && next.error().code() != ErrorCode::kIoError) return Fail(next.error());
  if (!next.has_value() || !next->has_value()) return none;
  const wire::StoredMessage& message = **next;
  const bool is_it =
      message.physical_offset == place && IsOf(*queue, message) && message.queue_offset == at;
  return is_it ? UnitOf(message, state_.options.delay_levels) : none;
}

// Whether a record as large as `unit` says begins at its place, for which no queue has a unit: the
// CRC of a record without MSG-11 doesn't cover its topic, queue and offset.
Result<bool> UnitSearch::BelongsToNobody(Context& ctx, const ConsumeQueueUnit& unit) {
  RMQ_TRY(const bool begins, BeginsRecord(ctx, unit));
  if (!begins) return false;
  LogScanner scanner(*state_.log, unit.offset, unit.offset + unit.size, {});
  RMQ_TRY(const std::optional<wire::StoredMessage> message, scanner.Next(ctx));
  if (!message.has_value()) return true;
  const QueueOffset at = message->queue_offset;
  const auto owner = state_.queues->Find(message->topic, message->queue_id);
  if (owner == nullptr || at < owner->min() || at >= owner->max()) return true;
  std::vector<ConsumeQueueUnit> units;
  RMQ_TRY(state_.queues->Read(&ctx, owner, at, 1, units));
  return units.empty() || units[0].offset != unit.offset;
}

Result<bool> UnitSearch::BeginsRecord(Context& ctx, const ConsumeQueueUnit& unit) {
  const auto needed = static_cast<int64_t>(wire::kMinStoredMessageSize);
  if (unit.hole() || unit.offset < state_.log->min_offset() ||
      unit.offset + needed > state_.positions.readable() ||
      state_.log->SpaceLeft(unit.offset) < needed) {
    return false;
  }
  RecordReader::Block block;
  const Result<Bytes> head = records_.Read(&ctx, unit.offset, wire::kMinStoredMessageSize, block);
  if (!head.has_value()) {
    if (head.error().code() == ErrorCode::kCorruption) return false;
    return Fail(head.error());
  }
  const Result<wire::RecordHead> peeked = wire::PeekRecord(head->view());
  return peeked.has_value() && peeked->total_size == static_cast<uint32_t>(unit.size) &&
         LoadBigEndian<int64_t>(head->data() + wire::kPhysicalOffsetAt) == unit.offset.value;
}

Result<std::vector<ConsumeQueueUnit>> UnitSearch::UnitsInLog(
    Context& ctx, const ConsumeQueueStore::QueueRef& queue, QueueOffset from, QueueOffset to) {
  RMQ_TRY(const Surroundings where, SurroundingsOf(ctx, queue, from, to));
  return FindInLog(ctx, queue, from, to, where);
}

Result<std::vector<ConsumeQueueUnit>> UnitSearch::FindInLog(
    Context& ctx, const ConsumeQueueStore::QueueRef& queue, QueueOffset from, QueueOffset to,
    Surroundings where, CommitLogOffset* reached) {
  RMQ_ASSERT(from <= to);
  std::vector<ConsumeQueueUnit> found(static_cast<size_t>(to - from), ConsumeQueueUnit::Hole());
  LogScanner scanner(*state_.log, where.from, where.to, {.damage = &state_.damage});
  for (;;) {
    if (reached != nullptr) *reached = scanner.position();
    const auto next = scanner.Next(ctx);
    if (!next.has_value()) {
      RMQ_TRY(GoOnBehindUnreadable(ctx, state_, scanner, next.error()));
      continue;
    }
    const std::optional<wire::StoredMessage>& message = *next;
    if (!message.has_value()) {
      if (scanner.position() >= where.to) return found;
      RMQ_REACHED("store: a search through the log meets damage");
      // Records begin at both ends.
      const auto lost = scanner.SkipDamage(ctx);
      if (!lost.has_value()) {
        RMQ_TRY(GoOnBehindUnreadable(ctx, state_, scanner, lost.error()));
        continue;
      }
      // Nothing is wrong with a file that has expired meanwhile, nor with those behind it.
      if (const CommitLogOffset begin = state_.log->min_offset(); scanner.position() < begin) {
        RMQ_REACHED("store: retention overtakes a search through the log");
        return FindInLog(
            ctx, queue, from, to,
            {.from = begin, .to = std::max(begin, where.to), .cut_count = where.cut_count},
            reached);
      }
      const LogDamage::Range rest{
          .from = scanner.position(), .to = where.to, .reason = scanner.end_reason()};
      RMQ_TRY(NoteDamage(where, lost->value_or(rest)));
      if (!lost->has_value()) return found;
      continue;
    }
    const QueueOffset at = message->queue_offset;
    if (!IsOf(*queue, *message) || at < from || at >= to) continue;
    found[static_cast<size_t>(at - from)] = UnitOf(*message, state_.options.delay_levels);
    if (at + 1 == to) return found;
  }
}

}  // namespace rmq::store
