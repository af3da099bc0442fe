#include "store/timer/timer_store.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/buggify.h"
#include "base/marks.h"
#include "base/sim_assert.h"
#include "runtime/log_event.h"
#include "store/replicated_log.h"
#include "store/timer/timer_record.h"
#include "wire/java_hash.h"
#include "wire/message.h"
#include "wire/name_rules.h"

namespace rmq::store {
namespace {

// Slots are opened together until they have so many timers.
constexpr size_t kTimersAtOnce = 10'000;
constexpr int32_t kRecordsAtOnce = 1024;
constexpr size_t kMostBytesAtOnce = 16 << 20;
constexpr seconds kTimerLogPatience{10};
// A start after a crash reads so much of the log, or what has come within a second.
constexpr int64_t kMostReplayed = 64 << 20;

// A mark names the message as Java's brokers do: by its unique key, since 5.4 on demand with the
// topic in front. The name counts within the record's own topic and slot (TIMER-35).
std::string KeyOf(const TimerRecord& record, std::string_view name, milliseconds precision) {
  const std::string topic = fmt::format("{}+", record.topic);
  if (name.starts_with(topic)) name.remove_prefix(topic.size());
  return fmt::format("{} {}{}", record.out.ms / precision.count(), topic, name);
}

// One that rolls is put into the timer topic again, as any other timer.
bool IsRecallMark(uint32_t flags) {
  return (flags & (kRecallFlag | kRollFlag)) == kRecallFlag;
}

bool IsGoneOrDamaged(const Result<Bytes>& record) {
  return !record.has_value() && (record.error().code() == ErrorCode::kNotFound ||
                                 record.error().code() == ErrorCode::kCorruption);
}

}  // namespace

TimerStore::TimerStore(runtime::Runtime& runtime, MessageStore& store, TimerOptions options)
    : runtime_(runtime),
      store_(store),
      options_(std::move(options)),
      state_(options_.wheel_slots) {}

Result<std::unique_ptr<TimerStore>> TimerStore::Open(Context& ctx, runtime::Runtime& runtime,
                                                     MessageStore& store, TimerOptions options) {
  std::unique_ptr<TimerStore> timers(new TimerStore(runtime, store, std::move(options)));
  RMQ_TRY(timers->state_, RecoverTimers(ctx, runtime, store, timers->options_, timers->files_));
  RMQ_TRY(const auto last, ReadTimerCheckpoint(ctx, *timers->files_.config));
  if (last.has_value()) timers->checkpoint_ = *last;
  // After a Java broker: another crash must find the place from which on deliveries say what they
  // are.
  timers->changed_ = !last.has_value() || !last->own.has_value();
  // TIMER-5: the next start is to verify this wheel.
  timers->changed_ = timers->changed_ || (last->log_end > 0 && last->own->wheel_checksum !=
                                                                   timers->state_.wheel.checksum());
  if (!timers->state_.wheel.empty()) {
    // A start does not wait for a sector to come back.
    timers->failing_since_ = ctx.Now() + -kTimerLogPatience;
    RMQ_TRY(timers->RemakeIfDamaged(
        ctx, timers->ForgetBefore(ctx, timers->state_.wheel.FirstPosition())));
  }
  RMQ_TRY(timers->Flush(ctx));
  return timers;
}

// TIMER-43. `read` is what reading the timer log has returned. A disk that fails for a moment has
// damaged nothing.
Result<void> TimerStore::RemakeIfDamaged(Context& ctx, Result<void> read) {
  if (read.has_value()) {
    failing_since_.reset();
    return read;
  }
  if (read.error().code() == ErrorCode::kIoError) {
    if (!failing_since_.has_value()) failing_since_ = ctx.Now();
    if (ctx.Now() - *failing_since_ < kTimerLogPatience) return read;
  } else if (read.error().code() != ErrorCode::kCorruption &&
             read.error().code() != ErrorCode::kNotFound) {
    return read;
  }
  RMQ_REACHED("timers: a damaged timer log is made again");
  RMQ_ASSERT(!opened_.has_value());  // Open slots refer to the wheel that is replaced.
  RMQ_LOG_EVENT(runtime_.log(), kError, "store", "timers.rebuilt",
                "timers are made again from the log: {}", read.error().message());
  RMQ_TRY(const auto flushing, flushing_.Lock(ctx));
  RMQ_TRY(state_, RemakeTimers(ctx, runtime_, store_, options_, files_));
  failing_since_.reset();
  oldest_ = taken_until_ = store_.MinCommitLogOffset();
  return TakeArrivals(ctx);
}

int64_t TimerStore::NowSlot() const {
  return runtime_.clock().WallNow().ms / options_.precision.count();
}

void TimerStore::Lose(const LostTimers& lost) {
  lost_count_ += static_cast<uint64_t>(lost.count);
  if (on_lost_) on_lost_(lost);
}

// --- taking ---

// Moves past holes, and past records whose files are gone.
void TimerStore::SkipTo(QueueOffset next) {
  // Records in front of done.next were taken before the wheel was made again.
  const QueueOffset first = std::max(state_.next, state_.done.next);
  state_.next = std::max(state_.next, next);
  if (next <= first) return;
  const bool removed = next <= store_.MinOffset(wire::kTimerTopic, 0).value_or(QueueOffset{});
  Lose({.detail = fmt::format(
            "the records {} to {} of {} {}", first.value, next.value - 1, wire::kTimerTopic,
            removed ? "were removed before their delivery was noted" : "can't be read"),
        .count = next - first});
}

Result<void> TimerStore::TakeArrivals(Context& ctx) {
  const CommitLogOffset readable = store_.MaxCommitLogOffset();
  const QueueOffset end = store_.MaxOffset(wire::kTimerTopic, 0).value_or(QueueOffset{0});
  while (state_.next < end) {
    RMQ_TRY(const GetResult got, store_.Get(ctx, {.topic = wire::kTimerTopic,
                                                  .queue_id = 0,
                                                  .from = state_.next,
                                                  .max_count = kRecordsAtOnce}));
    for (const Bytes& record : got.messages) {
      RMQ_TRY(const wire::StoredMessage message, wire::DecodeStoredMessage(record.view()));
      SkipTo(message.queue_offset);
      if (!Take(message)) return {};
      state_.next = message.queue_offset + 1;
      changed_ = true;
    }
    if (got.next_begin <= state_.next && got.messages.empty()) break;
    SkipTo(got.next_begin);
    RMQ_TRY(ctx.Yield());  // What is in memory is read without a pause.
  }
  taken_until_ = readable;
  FinishReplay();
  return {};
}

// False: its place in the wheel is not free yet.
bool TimerStore::Take(const wire::StoredMessage& message) {
  const std::optional<TimerRecord> record = ParseTimerRecord(message.properties);
  if (!record.has_value()) {
    Lose({.properties = message.properties, .detail = "the message has no time of delivery"});
    return true;
  }
  Place place = PlaceFor(record->out);
  const bool done = message.queue_offset < state_.done.next &&
                    record->out.ms / options_.precision.count() < state_.done.slot;
  if (done || WasTaken(message.physical_offset, *record)) return true;
  // TIMER-32, TIMER-48: in a later slot it would miss its mark, and a rebuild would take it for
  // done.
  if (opened_.has_value() && place.slot <= opened_->slots.back()) return false;
  if (!state_.wheel.Fits(place.slot)) return false;
  const bool recalls = !record->recalls.empty();
  if (recalls) place.flags |= kRecallFlag;
  const TimerSlot* const slot = state_.wheel.Find(place.slot);
  const WallTime now = runtime_.clock().WallNow();
  const WallTime taken_at{now.ms / options_.precision.count() * options_.precision.count()};
  const int64_t at = state_.log->Append(
      {.previous = slot == nullptr ? kNoTimerUnit : slot->last,
       .flags = place.flags,
       .taken_at = taken_at,
       .delay_ms = static_cast<int32_t>(place.slot * options_.precision.count() - taken_at.ms),
       .message = message.physical_offset,
       .message_size = static_cast<int32_t>(message.total_size),
       .topic_hash = wire::JavaStringHash(record->topic)});
  if (state_.wheel.empty()) oldest_ = message.physical_offset;
  RMQ_SIM_ASSERT(slot == nullptr || slot->last < at);
  state_.wheel.Link(place.slot, at, recalls ? -1 : 1);
  RMQ_SIM_ASSERT(state_.wheel.Find(place.slot)->last == at);
  // Only a timer that rolls lies in front of its time.
  RMQ_SIM_ASSERT((place.flags & kRollFlag) != 0 ||
                 place.slot >= record->out.ms / options_.precision.count());
  state_.counts.Add(record->topic, recalls ? -1 : 1, now);
  ++taken_count_;
  return true;
}

// Whether the last run has taken it, and the wheel has it, or it was delivered.
bool TimerStore::WasTaken(CommitLogOffset message, const TimerRecord& record) {
  if (!state_.replay.has_value()) return false;
  if (state_.replay->taken.contains(message.value)) return true;
  if (state_.replay->delivered.erase(message.value) == 0) return false;
  RMQ_REACHED("timers: a record is taken again that was delivered before the crash");
  // The next start finds its delivery, but does not take it again.
  state_.recounted.Add(record.topic, record.recalls.empty() ? -1 : 1, runtime_.clock().WallNow());
  return true;
}

// TIMER-32, TIMER-33.
TimerStore::Place TimerStore::PlaceFor(WallTime out) const {
  const int64_t now = NowSlot();
  const int64_t window = options_.roll_window;
  Place place{.slot = out.ms / options_.precision.count()};
  if (const int64_t ahead = place.slot - now; ahead >= window) {
    RMQ_REACHED("timers: a timer has a longer way to go than the wheel");
    place.flags |= kRollFlag;
    place.slot = now + (ahead - window < window / 3 ? window / 2 : window);
  }
  // What is overdue is at most half a turn behind.
  place.slot = std::max({place.slot, int64_t{1}, now - state_.wheel.slot_count() / 2 + 1});
  return place;
}

// --- delivering ---

Result<std::vector<DueTimer>> TimerStore::Due(Context& ctx, size_t max) {
  RMQ_SIM_ASSERT(max > 0);
  std::vector<DueTimer> due;
  while (due.empty()) {
    // The clock is read first: every mark that has come in time for these slots is taken below.
    const int64_t now = NowSlot();
    RMQ_TRY(TakeArrivals(ctx));
    RMQ_BUGGIFY_PAUSE(ctx, "timers: records arrive before slots are opened");
    if (!opened_.has_value()) RMQ_TRY(RemakeIfDamaged(ctx, OpenSlots(ctx, now)));
    if (!opened_.has_value()) break;
    RMQ_TRY(ReadMessages(ctx, max, due));
  }
  RMQ_SIM_ASSERT(due.size() <= max);
  return due;
}

// TIMER-34. A slot with timers that roll is the last one of those opened together: they must be in
// the wheel again before a later slot is opened, and so must the marks that recall them.
Result<void> TimerStore::OpenSlots(Context& ctx, int64_t now) {
  RMQ_ASSERT(!opened_.has_value());
  Opened opened;
  std::optional<int64_t> slot = state_.wheel.Earliest();
  while (slot.has_value() && *slot < now && opened.entries.size() < kTimersAtOnce) {
    const size_t before = opened.entries.size();
    RMQ_TRY(ReadSlot(ctx, *slot, opened));
    const bool rolls = std::any_of(
        opened.entries.begin() + static_cast<std::ptrdiff_t>(before), opened.entries.end(),
        [](const Entry& entry) { return (entry.flags & kRollFlag) != 0; });
    if (rolls) break;
    slot = state_.wheel.Next(*slot + 1);
  }
  if (opened.slots.empty()) return {};
  RMQ_ASSERT(opened.slots.back() < now);  // Never early.
  RMQ_SIM_ASSERT(opened.entries.size() >= opened.slots.size());
  opened.unsettled = opened.entries.size();
  opened.since = store_.MaxCommitLogOffset();
  RMQ_TRY(ReadRecallMarks(ctx, opened));
  opened_ = std::move(opened);
  // Marks have nothing to be delivered.
  for (size_t i = 0; opened_.has_value() && i < opened_->entries.size(); ++i) {
    if (IsRecallMark(opened_->entries[i].flags)) Settle(i);
  }
  return {};
}

// The chain leads from the newest timer to the oldest.
Result<void> TimerStore::ReadSlot(Context& ctx, int64_t number, Opened& opened) {
  RMQ_ASSERT(state_.wheel.Find(number) != nullptr);
  RMQ_ASSERT(opened.slots.empty() || opened.slots.back() < number);
  const auto begin = static_cast<std::ptrdiff_t>(opened.entries.size());
  TimerLog::Block block;
  for (int64_t at = state_.wheel.Find(number)->last; at != kNoTimerUnit;) {
    RMQ_TRY(const TimerUnit unit, state_.log->Read(ctx, at, block));
    if (unit.previous >= at) {
      return Fail(ErrorCode::kCorruption,
                  fmt::format("timer log {}: the entry before is {}", at, unit.previous));
    }
    opened.entries.push_back({.message = unit.message, .flags = unit.flags});
    at = unit.previous;
  }
  std::reverse(opened.entries.begin() + begin, opened.entries.end());
  opened.slots.push_back(number);
  return {};
}

Result<void> TimerStore::ReadRecallMarks(Context& ctx, Opened& opened) {
  std::vector<std::string> topics;
  for (const Entry& entry : opened.entries) {
    if (!IsRecallMark(entry.flags)) continue;
    RMQ_TRY(const auto record, RecordAt(ctx, entry.message));
    if (!record.has_value()) continue;
    RMQ_TRY(const wire::StoredMessage message, wire::DecodeStoredMessage(record->view()));
    const TimerRecord mark = ParseTimerRecord(message.properties).value_or(TimerRecord{});
    CommitLogOffset& last = opened.recalled[KeyOf(mark, mark.recalls, options_.precision)];
    last = std::max(last, entry.message);
    // The start has counted a mark that was stored again.
    if (state_.replay.has_value() && state_.replay->delivered.contains(entry.message.value)) {
      continue;
    }
    topics.emplace_back(mark.topic);
  }
  // What a mark took off when it came; the message that it recalls takes it off now.
  for (const std::string& topic : topics) Count(opened.counted, topic, 1);
  return {};
}

// Empty: the message is gone, or it is damaged and no replica has repaired it (HA-15).
Result<std::optional<Bytes>> TimerStore::RecordAt(Context& ctx, CommitLogOffset at) {
  Result<Bytes> record = store_.MessageAt(ctx, at);
  if (IsGoneOrDamaged(record)) {
    RMQ_TRY(store_.log().AwaitRepair(ctx, at));
    record = store_.MessageAt(ctx, at);
  }
  if (record.has_value()) return std::move(*record);
  if (!IsGoneOrDamaged(record)) return Fail(std::move(record).error());
  RMQ_REACHED("timers: a message is lost");
  // The checkpoint that has it in the wheel may be older than its delivery.
  Lose({.detail =
            at < store_.MinCommitLogOffset()
                ? fmt::format("the timed message at {} was removed before its delivery was noted",
                              at.value)
                : fmt::format("a timed message: {}", record.error().message())});
  return std::nullopt;
}

Result<void> TimerStore::ReadMessages(Context& ctx, size_t max, std::vector<DueTimer>& due) {
  RMQ_SIM_ASSERT(std::cmp_equal(std::ranges::count(opened_->entries, false, &Entry::settled),
                                opened_->unsettled));
  size_t bytes = 0;
  for (size_t i = opened_->next; due.size() < max && i < opened_->entries.size(); ++i) {
    if (bytes >= kMostBytesAtOnce) return {};
    if (opened_->entries[i].settled) continue;
    Result<std::optional<DueTimer>> read = ReadMessage(ctx, i);
    // What was read in front of it can be delivered.
    if (!read.has_value()) return due.empty() ? Fail(std::move(read).error()) : Result<void>();
    if (read->has_value()) {
      (*read)->dequeued = std::max(runtime_.clock().WallNow(),
                                   WallTime{opened_->slots.back() * options_.precision.count()});
      bytes += (*read)->record.size();
      due.push_back(std::move(**read));
      continue;
    }
    Settle(i);
    if (!opened_.has_value()) return {};
  }
  return {};
}

// Empty: there is nothing to be delivered.
Result<std::optional<DueTimer>> TimerStore::ReadMessage(Context& ctx, size_t index) {
  const Entry& entry = opened_->entries[index];
  RMQ_ASSERT(!entry.settled);
  RMQ_ASSERT(!IsRecallMark(entry.flags));
  if (state_.replay.has_value() && state_.replay->delivered.erase(entry.message.value) > 0) {
    RMQ_REACHED("timers: a message was delivered before the crash");
    return std::nullopt;
  }
  RMQ_TRY(std::optional<Bytes> record, RecordAt(ctx, entry.message));
  if (!record.has_value()) return std::nullopt;
  RMQ_TRY(const wire::StoredMessage message, wire::DecodeStoredMessage(record->view()));
  const TimerRecord timer = ParseTimerRecord(message.properties).value_or(TimerRecord{});
  const bool rolls = (entry.flags & kRollFlag) != 0;
  const auto& marks = opened_->recalled;
  auto mark = marks.end();
  if (!marks.empty()) {
    if (!timer.unique_key.empty()) {
      mark = marks.find(KeyOf(timer, timer.unique_key, options_.precision));
    }
    if (mark == marks.end())
      mark = marks.find(KeyOf(timer, ExactName(message), options_.precision));
  }
  if (rolls || mark == marks.end()) {
    return DueTimer{
        .record = *std::move(record), .topic = timer.topic, .rolls = rolls, .index = index};
  }
  RMQ_REACHED("timers: a message was recalled");
  const CommitLogOffset mark_offset = mark->second;
  if (message.queue_offset >= checkpoint_.queue_offset) RMQ_TRY(Flush(ctx));  // TIMER-46
  if (mark_offset < message.physical_offset) {
    RMQ_TRY(std::optional<DueTimer> again, MarkToStoreAgain(ctx, mark_offset, index));
    if (again.has_value()) return again;
  }
  Count(opened_->counted, timer.topic, -1);
  return std::nullopt;
}

// TIMER-47. Its delivery settles the recalled message, which is the entry `index`.
Result<std::optional<DueTimer>> TimerStore::MarkToStoreAgain(Context& ctx, CommitLogOffset mark,
                                                             size_t index) {
  RMQ_REACHED("timers: a mark is stored again behind its message");
  RMQ_TRY(std::optional<Bytes> record, RecordAt(ctx, mark));
  if (!record.has_value()) return std::nullopt;
  RMQ_TRY(const wire::StoredMessage message, wire::DecodeStoredMessage(record->view()));
  const TimerRecord timer = ParseTimerRecord(message.properties).value_or(TimerRecord{});
  return DueTimer{
      .record = *std::move(record), .topic = timer.topic, .rolls = true, .index = index};
}

void TimerStore::Delivered(const DueTimer& timer) {
  RMQ_ASSERT(opened_.has_value() && !opened_->entries[timer.index].settled);
  const Entry& entry = opened_->entries[timer.index];
  // A mark that rolls had taken one off.
  Count(state_.recounted, timer.topic, (entry.flags & kRecallFlag) != 0 ? 1 : -1);
  ++delivered_count_;
  Settle(timer.index);
}

void TimerStore::Count(TimerCounts& noted, std::string_view topic, int64_t count) {
  const WallTime now = runtime_.clock().WallNow();
  state_.counts.Add(topic, count, now);
  noted.Add(topic, count, now);
}

void TimerStore::Settle(size_t index) {
  Opened& opened = *opened_;
  RMQ_ASSERT(!opened.entries[index].settled);
  RMQ_ASSERT(opened.unsettled > 0);
  opened.entries[index].settled = true;
  while (opened.next < opened.entries.size() && opened.entries[opened.next].settled) ++opened.next;
  if (--opened.unsettled == 0) CloseSlots();
}

void TimerStore::CloseSlots() {
  // No timer is cleared before it is settled.
  RMQ_ASSERT(opened_->next == opened_->entries.size());
  for (const int64_t slot : opened_->slots) state_.wheel.Clear(slot);
  // No slot was passed over.
  RMQ_SIM_ASSERT(state_.wheel.Earliest().value_or(INT64_MAX) > opened_->slots.back());
  opened_.reset();
  changed_ = true;
  if (!state_.replay.has_value()) state_.recounted.Clear();
  FinishReplay();
}

// What the last run delivered is of no more use once its slots are done.
void TimerStore::FinishReplay() {
  if (!state_.replay.has_value() || opened_.has_value()) return;
  if (state_.next < state_.replay->last_record) return;
  const std::optional<int64_t> earliest = state_.wheel.Earliest();
  if (earliest.has_value() && *earliest <= state_.replay->last_slot) return;
  state_.replay.reset();
  state_.recounted.Clear();
  changed_ = true;
}

std::optional<WallTime> TimerStore::NextDue() const {
  const std::optional<int64_t> slot = state_.wheel.Earliest();
  if (!slot.has_value()) return std::nullopt;
  return WallTime{(*slot + 1) * options_.precision.count()};
}

// --- flushing ---

TimerCheckpoint TimerStore::NextCheckpoint() const {
  const int64_t now = NowSlot();
  const int64_t first = std::min(state_.wheel.Earliest().value_or(now), now);
  CommitLogOffset delivered_from = store_.MaxCommitLogOffset();
  if (opened_.has_value()) delivered_from = opened_->since;
  if (state_.replay.has_value()) delivered_from = state_.replay->from;
  TimerCheckpoint next{
      .read_until = {first * options_.precision.count()},
      .log_end = state_.log->end(),
      .queue_offset = state_.next,
      .master_queue_offset = state_.next,
      .version = checkpoint_.version.Next(runtime_.clock().WallNow()),
      .own = TimerCheckpoint::Own{
          .delivered_from = delivered_from,
          .log_durable = store_.MaxCommitLogOffset(),
          .precision_ms = options_.precision.count(),
          .done = state_.next < state_.done.next ? state_.done : TimerCheckpoint::Done{},
          .wheel_checksum = state_.wheel.checksum()}};
  return next;
}

// TIMER-40: all of it is as of one moment, and the log is durable up to there first.
Result<void> TimerStore::Flush(Context& ctx) {
  RMQ_TRY(const auto flushing, flushing_.Lock(ctx));
  if (!changed_ && !IsFarBehind()) return {};
  const TimerCheckpoint next = NextCheckpoint();
  const int64_t first = state_.wheel.empty() ? next.log_end : state_.wheel.FirstPosition();
  const std::vector<TimerWheel::PageCopy> pages = state_.wheel.TakeChanges();
  TimerCounts counts = state_.counts;
  counts.Subtract(state_.recounted);
  if (opened_.has_value()) counts.Subtract(opened_->counted);
  changed_ = false;
  RMQ_BUGGIFY_PAUSE(ctx, "timers: the wheel changes during a checkpoint");
  Result<void> written = WriteFiles(ctx, next, pages, counts.ToJson(next.version));
  if (!written.has_value()) {
    RMQ_REACHED("timers: a checkpoint can't be written");
    state_.wheel.GiveBack(pages);
    changed_ = true;
    return written;
  }
  checkpoint_ = next;
  return ForgetBefore(ctx, first);
}

// Nothing has happened to timers, but a start would have to look for deliveries in all of the log
// that has come since.
bool TimerStore::IsFarBehind() const {
  if (state_.next == QueueOffset{0}) return false;
  const CommitLogOffset from =
      checkpoint_.own.has_value() ? checkpoint_.own->delivered_from : CommitLogOffset{0};
  return !state_.replay.has_value() && store_.MaxCommitLogOffset() - from > kMostReplayed;
}

Result<void> TimerStore::WriteFiles(Context& ctx, const TimerCheckpoint& checkpoint,
                                    const std::vector<TimerWheel::PageCopy>& pages,
                                    std::string_view counts) {
  RMQ_ASSERT(flushing_.locked());
  RMQ_TRY(store_.Sync(ctx));
  RMQ_TRY(state_.log->WriteTo(ctx, checkpoint.log_end));
  if (!pages.empty()) {
    RMQ_TRY(TimerWheel::WriteTo(ctx, *files_.wheel, pages));
    RMQ_TRY(files_.wheel->SyncData(ctx));
  }
  RMQ_TRY(TimerCounts::Save(ctx, *files_.config, counts));
  RMQ_ASSERT(store_.Stats().flushed_offset >= checkpoint.own->log_durable);  // TIMER-40
  RMQ_SIM_ASSERT(state_.log->written() >= checkpoint.log_end);
  return files_.checkpoint->Write(ctx, checkpoint);
}

// The checkpoint has no unit in front of `first`. With an empty wheel, that is the end of what is
// written. A blank may have been appended there since.
Result<void> TimerStore::ForgetBefore(Context& ctx, int64_t first) {
  RMQ_SIM_ASSERT(first <= state_.log->end());
  if (first < state_.log->written()) {
    TimerLog::Block block;
    RMQ_TRY(const TimerUnit unit, state_.log->Read(ctx, first, block));
    oldest_ = std::max(oldest_, unit.message);
  }
  return state_.log->RemoveBefore(ctx, first);
}

CommitLogOffset TimerStore::OldestNeeded() const {
  const CommitLogOffset untaken = untaken_count() > 0 ? taken_until_ : store_.MaxCommitLogOffset();
  return state_.wheel.empty() ? untaken : std::min(oldest_, untaken);
}

// --- what operators see ---

int64_t TimerStore::CountWithin(seconds from, seconds to) const {
  const int64_t now = NowSlot();
  const int64_t per_second = 1000 / options_.precision.count();
  return state_.wheel.CountBetween(now + from.count() * per_second, now + to.count() * per_second);
}

int64_t TimerStore::untaken_count() const {
  return store_.MaxOffset(wire::kTimerTopic, 0).value_or(QueueOffset{0}) - state_.next;
}

milliseconds TimerStore::Behind() const {
  const std::optional<WallTime> due = NextDue();
  if (!due.has_value()) return milliseconds(0);
  return milliseconds(std::max<int64_t>(runtime_.clock().WallNow().ms - due->ms, 0));
}

}  // namespace rmq::store
