#include "store/repair/unit_search.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "base/marks.h"
#include "store/log/log_scanner.h"
#include "store/queue/dispatch.h"
#include "store/repair/unreadable.h"
#include "wire/message.h"
#include "wire/name_rules.h"

namespace rmq::store {
namespace {

// As readers verify a record: the properties of Java's messages may have zeros.
constexpr ScanOptions kAsAReader{.detect_lost_sectors = false};

bool IsUnreadable(const Error& error) {
  return error.code() == ErrorCode::kIoError || error.code() == ErrorCode::kNotFound;
}

}  // namespace

// What was deleted lies in front of all messages of a queue.
UnitSearch::Surroundings UnitSearch::WholeLog(const ConsumeQueue& queue) const {
  return {.from = std::max(state_.log->min_offset(), state_.extracts.BeginOfLife(queue.topic())),
          .to = std::max(state_.positions.readable(), state_.positions.synced()),
          .cut_count = state_.hot.resets()};
}

// STORE-73: what a cut has erased is no damage. A cut under way has only lowered readable().
Result<void> UnitSearch::NoteDamage(uint64_t cut_count, LogDamage::Range range) {
  if (cut_count != state_.hot.resets() || range.to > state_.positions.readable()) {
    return Fail(ErrorCode::kUnavailable,
                "the log was truncated during the search for a queue entry");
  }
  if (range.to > state_.log->min_offset()) state_.NoteDamage(std::move(range));
  return {};
}

// Looks for message `at` of `queue` at `place`, which may be any number.
Result<UnitSearch::Probe> UnitSearch::ProbeAt(Context& ctx, const ConsumeQueue& queue,
                                              QueueOffset at, CommitLogOffset place) {
  const Surroundings log = WholeLog(queue);
  std::array<std::byte, wire::kMinStoredMessageSize> head{};
  if (place < log.from || log.to - place < std::ssize(head) ||
      state_.log->SpaceLeft(place) < std::ssize(head)) {
    return Probe{};
  }
  RMQ_TRY(state_.log->Read(ctx, place, head));
  const Result<wire::RecordHead> peeked = wire::PeekRecord(head);
  if (!peeked.has_value() || peeked->kind != wire::RecordKind::kMessage ||
      peeked->total_size > std::min(log.to - place, state_.log->SpaceLeft(place)) ||
      LoadBigEndian<int64_t>(head.data() + wire::kPhysicalOffsetAt) != place.value) {
    return Probe{};
  }
  Probe probe{.size = static_cast<int32_t>(peeked->total_size)};
  LogScanner scanner(*state_.log, place, place + probe.size, kAsAReader);
  RMQ_TRY(const std::optional<wire::StoredMessage> message, scanner.Next(ctx));
  if (!message.has_value()) {
    probe.corruption = scanner.end_reason();
  } else if (OffsetIn(queue, *message) == at) {
    probe.unit = UnitOf(*message, state_.options.delay_levels);
  }
  return probe;
}

// The unit of message `at`, if `hint` points to that or to a corrupt record of its size.
Result<std::optional<ConsumeQueueUnit>> UnitSearch::FollowHint(Context& ctx,
                                                               const ConsumeQueue& queue,
                                                               QueueOffset at,
                                                               const ConsumeQueueUnit& hint) {
  const uint64_t cuts = state_.hot.resets();
  Result<Probe> probe = ProbeAt(ctx, queue, at, hint.offset);
  if (!probe.has_value() && IsUnreadable(probe.error())) return std::nullopt;
  RMQ_TRY(Probe found, std::move(probe));
  if (found.corruption.empty() || found.size != hint.size) return found.unit;
  RMQ_REACHED("store: a message is given up as damaged");
  RMQ_TRY(NoteDamage(
      cuts,
      {.from = hint.offset, .to = hint.offset + hint.size, .reason = std::move(found.corruption)}));
  return hint;
}

Result<std::vector<ConsumeQueueUnit>> UnitSearch::RightUnits(
    Context& ctx, const QueueRef& queue, const QueuePages::Page& page,
    std::span<const ConsumeQueueUnit> hints) {
  const QueueOffset from = page.begin;
  const uint64_t cuts = state_.hot.resets();
  const auto offset_of = [&](size_t i) { return from + static_cast<int64_t>(i); };
  std::vector<ConsumeQueueUnit> units(hints.size(), ConsumeQueueUnit::Hole());
  size_t expired = 0;
  for (; expired < hints.size() && offset_of(expired) < queue->min(); ++expired) {
    if (page.intact) units[expired] = hints[expired];
  }
  for (size_t i = expired; i < hints.size(); ++i) {
    if (hints[i] == ConsumeQueueUnit{}) continue;  // Zeros lead nowhere.
    RMQ_TRY(const auto followed, FollowHint(ctx, *queue, offset_of(i), hints[i]));
    units[i] = followed.value_or(ConsumeQueueUnit::Hole());
    const bool has_other_code =
        queue->topic() == wire::kScheduleTopic || IsPlaceOfTagsCode(hints[i].tags_code);
    if (page.intact && followed.has_value() && has_other_code)
      units[i].tags_code = hints[i].tags_code;
  }
  // Each run of holes is searched for between its neighbours.
  for (size_t begin = expired, end = expired; begin < hints.size(); begin = ++end) {
    while (end < hints.size() && units[end].hole()) ++end;
    if (begin == end) continue;
    Surroundings where = WholeLog(*queue);
    if (begin == expired || end == hints.size()) {
      RMQ_TRY(where, SurroundingsOf(ctx, queue, from, offset_of(hints.size())));
    }
    if (begin > expired) where.from = std::max(where.from, units[begin - 1].offset);
    if (end < hints.size()) where.to = units[end].offset;
    where.cut_count = cuts;
    RMQ_TRY(const auto found, FindInLog(ctx, queue, offset_of(begin), offset_of(end), where));
    for (size_t i = begin; i < end; ++i) {
      units[i] = found[i - begin];
      RMQ_SOMETIMES("store: a wrong unit is found right in the log",
                    !units[i].hole() && page.read_error.empty());
      if (!units[i].hole()) continue;
      RMQ_TRY(const bool is_lost, IsOfLostMessage(ctx, hints[i], where));
      if (is_lost) units[i] = hints[i];
    }
  }
  return units;
}

// The log does not have the message of `hint`. Whether `hint` says where it was: in a lost range,
// or in a record for which no queue has a unit. Without MSG-11 no CRC covers topic, queue and
// offset.
Result<bool> UnitSearch::IsOfLostMessage(Context& ctx, const ConsumeQueueUnit& hint,
                                         const Surroundings& where) {
  if (hint.offset < where.from || hint.size < static_cast<int32_t>(wire::kMinStoredMessageSize) ||
      hint.size > where.to - hint.offset) {
    return false;
  }
  if (state_.damage.Find(hint.offset) != nullptr) return true;
  LogScanner scanner(*state_.log, hint.offset, hint.offset + hint.size, kAsAReader);
  RMQ_TRY(const std::optional<wire::StoredMessage> message, scanner.Next(ctx));
  if (!message.has_value() || std::cmp_not_equal(message->total_size, hint.size)) return false;
  const QueueOffset at = message->queue_offset;
  const auto owner = state_.queues->Find(message->topic, message->queue_id);
  if (owner == nullptr || at < owner->min() || at >= owner->max()) return true;
  std::vector<ConsumeQueueUnit> units;
  const Result<void> read = state_.queues->Read(&ctx, owner, at, 1, units, QueuePages::kNoRepair);
  RMQ_TRY(ctx.Check());
  return read.has_value() && (units.empty() || units[0].offset != hint.offset);
}

Result<bool> UnitSearch::ReadAgain(Context& ctx, const ConsumeQueue& queue, QueueOffset at,
                                   const ConsumeQueueUnit& unit, const Error& why) {
  const uint64_t cuts = state_.hot.resets();
  RMQ_TRY(const Probe probe, ProbeAt(ctx, queue, at, unit.offset));
  if (probe.unit.has_value()) return true;
  if (queue.removed) return false;
  RMQ_TRY(NoteDamage(
      cuts, {.from = unit.offset, .to = unit.offset + unit.size, .reason = why.message()}));
  return false;
}

// Between which messages of their queue those of [from, to) lie.
Result<UnitSearch::Surroundings> UnitSearch::SurroundingsOf(Context& ctx, const QueueRef& queue,
                                                            QueueOffset from, QueueOffset to) {
  Surroundings where = WholeLog(*queue);
  std::vector<ConsumeQueueUnit> units;
  for (const int direction : {-1, 1}) {
    const QueueOffset edge = direction < 0 ? from : to + -1;
    const int64_t last = direction < 0 ? edge - queue->min() : queue->max() - edge - 1;
    // The next pages may be corrupt or unreadable, too. The caller may be the one that repairs
    // them.
    for (int64_t distance = 1; distance <= last; distance = std::min(2 * distance, last)) {
      units.clear();
      const QueueOffset at = edge + direction * distance;
      const Result<void> read =
          state_.queues->Read(&ctx, queue, at, 1, units, QueuePages::kNoRepair);
      if (read.has_value() && units.empty()) break;
      const Result<Probe> probe =
          read.has_value() ? ProbeAt(ctx, *queue, at, units[0].offset) : Fail(read.error());
      if (!probe.has_value() && !IsUnreadable(probe.error())) return Fail(probe.error());
      const bool good = probe.has_value() && probe->unit.has_value();
      if (good) (direction < 0 ? where.from : where.to) = units[0].offset;
      if (good || distance == last) break;
    }
  }
  return where;
}

Result<std::vector<ConsumeQueueUnit>> UnitSearch::FindInLog(Context& ctx, const QueueRef& queue,
                                                            QueueOffset from, QueueOffset to,
                                                            Surroundings where) {
  RMQ_ASSERT(from <= to);
  std::vector<ConsumeQueueUnit> found(static_cast<size_t>(to - from), ConsumeQueueUnit::Hole());
  LogScanner scanner(*state_.log, where.from, where.to,
                     {.detect_lost_sectors = false, .damage = &state_.damage});
  for (;;) {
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
            {.from = begin, .to = std::max(begin, where.to), .cut_count = where.cut_count});
      }
      const LogDamage::Range rest{
          .from = scanner.position(), .to = where.to, .reason = scanner.end_reason()};
      RMQ_TRY(NoteDamage(where.cut_count, lost->value_or(rest)));
      if (!lost->has_value()) return found;
      continue;
    }
    const QueueOffset at = OffsetIn(*queue, *message).value_or(to);
    if (at < from || at >= to) continue;
    found[static_cast<size_t>(at - from)] = UnitOf(*message, state_.options.delay_levels);
    if (at + 1 == to) return found;
  }
}

}  // namespace rmq::store
