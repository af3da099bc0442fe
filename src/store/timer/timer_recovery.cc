#include "store/timer/timer_recovery.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "base/marks.h"
#include "runtime/log_event.h"
#include "store/timer/timer_record.h"
#include "wire/message.h"
#include "wire/message_properties.h"
#include "wire/name_rules.h"

namespace rmq::store {

using runtime::OpenMode;

namespace {

constexpr std::string_view kLogDirectory = "timerlog";

// Derived files that can't be read are made again, whatever the reason.
bool IsDamageOrLoss(const Error& error) {
  return error.code() == ErrorCode::kCorruption || error.code() == ErrorCode::kIoError ||
         error.code() == ErrorCode::kNotFound;
}

// TIMER-31: copies of `first`, the record at offset 0 of the log, are known by its key and birth.
bool IsCopyOf(const Bytes& first, const wire::StoredMessage& message) {
  if (!message.properties.contains(wire::kPropertyTimerDequeueMs)) return false;
  const auto record = wire::DecodeStoredMessage(first.view());
  const auto key = [](const wire::StoredMessage& of) {
    return wire::PropertiesView(of.properties).Find(wire::kPropertyUniqKey);
  };
  return record.has_value() && record->topic == wire::kTimerTopic &&
         record->born_time == message.born_time && key(*record) == key(message);
}

class TimerRecovery {
 public:
  TimerRecovery(runtime::Runtime& runtime, MessageStore& store, const TimerOptions& options,
                TimerFiles& files)
      : runtime_(runtime),
        store_(store),
        options_(options),
        files_(files),
        log_path_(fmt::format("{}/{}", options.root, kLogDirectory)),
        state_(options.wheel_slots) {}

  Result<TimerState> Run(Context& ctx);
  Result<TimerState> Remake(Context& ctx);

 private:
  QueueOffset QueueMin() const {
    return store_.MinOffset(wire::kTimerTopic, 0).value_or(QueueOffset{0});
  }
  [[nodiscard]] bool IsAheadOfLog(const TimerCheckpoint& last) const {
    return last.own.has_value() &&
           (store_.MaxCommitLogOffset() < last.own->log_durable || QueueMax() < last.queue_offset);
  }
  QueueOffset QueueMax() const {
    return store_.MaxOffset(wire::kTimerTopic, 0).value_or(QueueOffset{0});
  }
  int64_t SlotOf(WallTime time) const { return time.ms / options_.precision.count(); }

  Result<void> OpenFiles(Context& ctx);
  Result<std::optional<TimerCheckpoint>> LastCheckpoint(Context& ctx);
  Result<void> FromOwnFiles(Context& ctx, const TimerCheckpoint& last);
  Result<void> FromJavasFiles(Context& ctx, const TimerCheckpoint& last);
  Result<void> FromNothing(Context& ctx, const std::optional<TimerCheckpoint>& last);
  Result<void> TakeBack(Context& ctx, int64_t log_end);
  Result<void> CheckChains();
  Result<void> CheckWheel(const TimerCheckpoint::Own& own);
  Result<void> CheckPrecision(Context& ctx);
  Result<void> LoadCounts(Context& ctx, const TimerCheckpoint& last);
  Result<void> MakeEmpty(Context& ctx);
  Result<CommitLogOffset> PositionOfNext(Context& ctx);
  Result<void> FindDeliveries(Context& ctx, CommitLogOffset from);

  runtime::Runtime& runtime_;
  MessageStore& store_;
  const TimerOptions& options_;
  TimerFiles& files_;
  const std::string log_path_;
  TimerState state_;
  bool wheel_is_new_ = false;
};

Result<TimerState> TimerRecovery::Run(Context& ctx) {
  RMQ_TRY(OpenFiles(ctx));
  RMQ_TRY(const std::optional<TimerCheckpoint> last, LastCheckpoint(ctx));
  RMQ_TRY(files_.checkpoint, TimerCheckpointFile::Open(ctx, *files_.config));
  Result<void> recovered = Fail(ErrorCode::kNotFound, "there is no timercheck");
  if (wheel_is_new_ && last.has_value() && last->log_end > 0) {
    recovered = Fail(ErrorCode::kNotFound, "there is no timerwheel");
  } else if (last.has_value()) {
    recovered = last->own.has_value() ? FromOwnFiles(ctx, *last) : FromJavasFiles(ctx, *last);
  }
  if (recovered.has_value()) return std::move(state_);
  if (!IsDamageOrLoss(recovered.error())) return Fail(std::move(recovered).error());
  if (QueueMax() > QueueOffset{0}) {
    RMQ_REACHED("timers: the wheel is made again from the log");
    runtime::LogEvent event = "timers.rebuilt";
    if (last.has_value() && IsAheadOfLog(*last)) event = "timers.ahead-of-log";
    if (recovered.error().code() == ErrorCode::kNotFound) event = "timers.file-missing";
    RMQ_LOG_EVENT(runtime_.log(), kWarn, "store", event, "timers are made again from the log: {}",
                  recovered.error().message());
  }
  RMQ_TRY(FromNothing(ctx, last));
  return std::move(state_);
}

Result<TimerState> TimerRecovery::Remake(Context& ctx) {
  RMQ_TRY(const std::optional<TimerCheckpoint> last, LastCheckpoint(ctx));
  RMQ_TRY(FromNothing(ctx, last));
  return std::move(state_);
}

// One that can't be read is as good as none.
Result<std::optional<TimerCheckpoint>> TimerRecovery::LastCheckpoint(Context& ctx) {
  Result<std::optional<TimerCheckpoint>> read = ReadTimerCheckpoint(ctx, *files_.config);
  if (!read.has_value() && IsDamageOrLoss(read.error())) return std::nullopt;
  return read;
}

// At its full size, as Java demands it, but without taking the space.
Result<void> TimerRecovery::OpenFiles(Context& ctx) {
  RMQ_TRY(const auto root, runtime_.files().OpenDirectory(ctx, options_.root, /*create=*/true));
  RMQ_TRY(files_.config, root->OpenDirectory(ctx, "config", /*create=*/true));
  RMQ_TRY(files_.wheel, root->Open(ctx, kTimerWheelFile, OpenMode::kCreate));
  RMQ_TRY(const uint64_t size, files_.wheel->Size(ctx));
  if (size > 0) return {};
  wheel_is_new_ = true;
  RMQ_TRY(files_.wheel->Truncate(ctx, static_cast<uint64_t>(state_.wheel.file_size())));
  RMQ_TRY(files_.wheel->SyncAll(ctx));
  return root->Sync(ctx);
}

// TIMER-40 to TIMER-43: exactly what the checkpoint says, and then what the log says.
Result<void> TimerRecovery::FromOwnFiles(Context& ctx, const TimerCheckpoint& last) {
  const TimerCheckpoint::Own& own = *last.own;
  if (own.precision_ms != options_.precision.count()) {
    return Fail(ErrorCode::kCorruption, fmt::format("timerPrecisionMs was {}", own.precision_ms));
  }
  if (IsAheadOfLog(last)) {
    return Fail(ErrorCode::kCorruption,
                fmt::format("the log ends at {}, and ended at {}",
                            store_.MaxCommitLogOffset().value, own.log_durable.value));
  }
  if (last.log_end == 0) {
    RMQ_TRY(MakeEmpty(ctx));
  } else {
    RMQ_TRY(state_.log, TimerLog::Open(ctx, runtime_.files(), log_path_, options_.log_file_size));
    if (state_.log->end_of_files() < last.log_end) {
      return Fail(ErrorCode::kCorruption, fmt::format("timer log {}: it ends at {}", last.log_end,
                                                      state_.log->end_of_files()));
    }
    using enum TimerWheel::Checksums;
    RMQ_TRY(state_.wheel.LoadFrom(ctx, *files_.wheel,
                                  own.wheel_checksum.has_value() ? kPresent : kAbsent));
    RMQ_TRY(TakeBack(ctx, last.log_end));
    RMQ_TRY(state_.log->CutTo(ctx, last.log_end));
    RMQ_TRY(CheckChains());
    RMQ_TRY(CheckWheel(own));
  }
  state_.next = last.queue_offset;
  state_.done = own.done;
  RMQ_TRY(FindDeliveries(ctx, own.delivered_from));
  return LoadCounts(ctx, last);
}

// A crash may have come while the next checkpoint was being written: slots are as of this one or as
// of that one.
Result<void> TimerRecovery::TakeBack(Context& ctx, int64_t log_end) {
  TimerLog::Block block;
  for (const TimerSlot& found : state_.wheel.Slots()) {
    TimerSlot slot = found;
    while (slot.last >= log_end) {
      RMQ_TRY(const TimerUnit unit, state_.log->Read(ctx, slot.last, block));
      RMQ_REACHED("timers: a slot is newer than the checkpoint");
      if (unit.previous >= slot.last) {
        return Fail(ErrorCode::kCorruption,
                    fmt::format("timer log {}: the entry before is {}", slot.last, unit.previous));
      }
      slot.count -= (unit.flags & kRecallFlag) != 0 ? -1 : 1;
      slot.last = unit.previous;
    }
    if (slot.last == kNoTimerUnit) slot = TimerSlot{};
    if (slot != found) state_.wheel.Replace(found.number, slot);
  }
  // Before other units get those positions: the next start would follow them. Without changes it is
  // synced all the same, because a slot that the last run has cleared may be only in the page
  // cache.
  const std::vector<TimerWheel::PageCopy> changes = state_.wheel.TakeChanges();
  if (!changes.empty()) RMQ_TRY(TimerWheel::WriteTo(ctx, *files_.wheel, changes));
  return files_.wheel->SyncData(ctx);
}

Result<void> TimerRecovery::CheckChains() {
  if (state_.wheel.empty() || state_.wheel.FirstPosition() >= state_.log->begin()) return {};
  return Fail(ErrorCode::kCorruption,
              fmt::format("timer log {}: it begins at {}, but the wheel has entries before that",
                          state_.wheel.FirstPosition(), state_.log->begin()));
}

// TIMER-5. After a crash, slots that were delivered may be empty ahead of the checkpoint.
Result<void> TimerRecovery::CheckWheel(const TimerCheckpoint::Own& own) {
  const uint32_t found = state_.wheel.checksum();
  if (store_.was_aborted() || own.wheel_checksum.value_or(found) == found) return {};
  return Fail(ErrorCode::kCorruption, "timerwheel has other slots than timercheck says");
}

// Without the file of this checkpoint: the units of all slots say by the hash of their topic what
// waits.
Result<void> TimerRecovery::LoadCounts(Context& ctx, const TimerCheckpoint& last) {
  RMQ_TRY(const bool found,
          state_.counts.Load(ctx, runtime_.log(), *files_.config,
                             last.own.has_value() ? std::optional(last.version) : std::nullopt));
  if (found) state_.counts.Add(state_.recounted);
  if (found || state_.wheel.empty()) return {};
  RMQ_REACHED("timers: waiting messages are counted by their units");
  struct Waiting {
    int64_t count = 0;
    CommitLogOffset message;  // of one of them
  };
  std::map<int32_t, Waiting> topics;
  const auto count = [&](int64_t at, const TimerUnit& unit) {
    const TimerSlot* slot = state_.wheel.Find(SlotOf({unit.taken_at.ms + unit.delay_ms}));
    if (slot == nullptr || at < slot->first || at > slot->last) return;
    if (state_.replay.has_value() && state_.replay->delivered.contains(unit.message.value)) return;
    Waiting& waiting = topics[unit.topic_hash];
    waiting.count += (unit.flags & kRecallFlag) != 0 ? -1 : 1;
    waiting.message = unit.message;
  };
  RMQ_TRY(state_.log->Scan(ctx, state_.wheel.FirstPosition(), count));
  for (const auto& [hash, waiting] : topics) {
    const Result<Bytes> record = store_.MessageAt(ctx, waiting.message);
    if (!record.has_value()) continue;
    RMQ_TRY(const wire::StoredMessage message, wire::DecodeStoredMessage(record->view()));
    const auto timer = ParseTimerRecord(message.properties);
    if (timer.has_value()) state_.counts.Add(timer->topic, waiting.count, message.store_time);
  }
  return {};
}

// Java's checkpoint names no precision, but a unit has the time of its slot.
Result<void> TimerRecovery::CheckPrecision(Context& ctx) {
  if (state_.wheel.empty()) return {};
  const TimerSlot newest = std::ranges::max(state_.wheel.Slots(), {}, &TimerSlot::last);
  TimerLog::Block block;
  const Result<TimerUnit> unit = state_.log->Read(ctx, newest.last, block);
  // The unit of a slot that is done may be gone.
  if (!unit.has_value() && unit.error().code() == ErrorCode::kCorruption) return {};
  if (!unit.has_value()) return Fail(unit.error());
  if (SlotOf({unit->taken_at.ms + unit->delay_ms}) == newest.number) return {};
  return Fail(ErrorCode::kCorruption, "timerwheel was made for another timerPrecisionMs");
}

// TIMER-45.
Result<void> TimerRecovery::FromJavasFiles(Context& ctx, const TimerCheckpoint& last) {
  RMQ_REACHED("timers: a Java broker's timers are taken over");
  RMQ_TRY(state_.log, TimerLog::Open(ctx, runtime_.files(), log_path_, options_.log_file_size));
  RMQ_TRY(state_.wheel.LoadFrom(ctx, *files_.wheel, TimerWheel::Checksums::kAbsent));
  RMQ_TRY(CheckPrecision(ctx));
  const int64_t first_slot = SlotOf(last.read_until);
  for (const TimerSlot& slot : state_.wheel.Slots()) {
    if (slot.number < first_slot) state_.wheel.Clear(slot.number);
  }
  // The last units may be in the log alone.
  const int64_t size = options_.log_file_size;
  const int64_t from = std::max<int64_t>(0, last.log_end / size - 1) * size;
  state_.next = std::clamp(last.queue_offset, QueueMin(), QueueMax());
  TimerState::Replay replay{.from = store_.MaxCommitLogOffset(), .last_record = QueueMax()};
  RMQ_TRY(const CommitLogOffset next, PositionOfNext(ctx));
  RMQ_TRY(const int64_t end, state_.log->Scan(ctx, from, [&](int64_t at, const TimerUnit& unit) {
    if (unit.message >= next) replay.taken.insert(unit.message.value);
    const int64_t number = SlotOf({unit.taken_at.ms + unit.delay_ms});
    if (number < first_slot || !state_.wheel.Fits(number)) return;
    const TimerSlot* slot = state_.wheel.Find(number);
    if (slot != nullptr && slot->last >= at) return;
    state_.wheel.Link(number, at, (unit.flags & kRecallFlag) != 0 ? -1 : 1);
  }));
  for (const TimerSlot& slot : state_.wheel.Slots()) {
    if (slot.last < end) continue;
    return Fail(ErrorCode::kCorruption,
                fmt::format("timer log {}: it ends at {}, but the wheel has an entry after that",
                            slot.last, end));
  }
  RMQ_TRY(state_.log->CutTo(ctx, end));
  RMQ_TRY(CheckChains());
  if (!replay.taken.empty()) state_.replay = std::move(replay);
  return LoadCounts(ctx, last);
}

// TIMER-44.
Result<void> TimerRecovery::FromNothing(Context& ctx, const std::optional<TimerCheckpoint>& last) {
  state_ = TimerState(options_.wheel_slots);
  state_.next = QueueMin();
  if (last.has_value()) {
    const bool interrupted = last->own.has_value() && last->own->done.next > QueueOffset{0};
    state_.done = interrupted ? last->own->done
                              : TimerCheckpoint::Done{.next = last->queue_offset,
                                                      .slot = SlotOf(last->read_until)};
    if (interrupted) state_.done.slot = SlotOf({state_.done.slot * last->own->precision_ms});
  }
  // First: the old checkpoint must not meet a new wheel.
  const CommitLogOffset begin = store_.MinCommitLogOffset();
  TimerCheckpoint checkpoint = last.value_or(TimerCheckpoint{});
  checkpoint.log_end = 0;
  checkpoint.queue_offset = checkpoint.master_queue_offset = state_.next;
  checkpoint.own = TimerCheckpoint::Own{.delivered_from = begin,
                                        .log_durable = {},
                                        .precision_ms = options_.precision.count(),
                                        .done = state_.done};
  RMQ_TRY(files_.checkpoint->Write(ctx, checkpoint));
  RMQ_TRY(MakeEmpty(ctx));
  return FindDeliveries(ctx, begin);
}

Result<void> TimerRecovery::MakeEmpty(Context& ctx) {
  RMQ_TRY(state_.log, TimerLog::Make(ctx, runtime_.files(), log_path_, options_.log_file_size));
  RMQ_TRY(files_.wheel->Truncate(ctx, 0));
  RMQ_TRY(files_.wheel->Truncate(ctx, static_cast<uint64_t>(state_.wheel.file_size())));
  return files_.wheel->SyncAll(ctx);
}

// Of the next record to be taken, or the end of the log.
Result<CommitLogOffset> TimerRecovery::PositionOfNext(Context& ctx) {
  for (QueueOffset next = state_.next; next < QueueMax(); next = next + 1) {
    const auto unit = store_.UnitAt(ctx, wire::kTimerTopic, 0, next);
    if (unit.has_value()) return unit->offset;
    if (unit.error().code() != ErrorCode::kNotFound) return Fail(unit.error());  // It is a hole.
  }
  return store_.MaxCommitLogOffset();
}

// TIMER-42.
Result<void> TimerRecovery::FindDeliveries(Context& ctx, CommitLogOffset from) {
  if (QueueMin() == QueueMax()) return {};
  RMQ_TRY(const CommitLogOffset next, PositionOfNext(ctx));
  // Records in front of this are done if their time was before state_.done.slot.
  CommitLogOffset done_before;
  if (state_.done.next > QueueMin()) {
    const auto unit = store_.UnitAt(ctx, wire::kTimerTopic, 0, {state_.done.next.value - 1});
    if (unit.has_value()) done_before = unit->offset + 1;
  }
  Bytes first;
  if (QueueMin() == QueueOffset{0}) {
    if (!store_.MessageAt(ctx, CommitLogOffset{0}).has_value() && from == CommitLogOffset{0}) {
      // A visit has damage mended from a replica.
      RMQ_TRY(store_.ForEachMessage(ctx, from, [](const wire::StoredMessage&) {}));
    }
    first = store_.MessageAt(ctx, CommitLogOffset{0}).value_or(first);
  }
  TimerState::Replay replay{.from = from, .last_record = QueueMax()};
  RMQ_TRY(store_.ForEachMessage(ctx, from, [&](const wire::StoredMessage& message) {
    const CommitLogOffset record = message.prepared_transaction_offset;
    if (record <= CommitLogOffset{0} && !IsCopyOf(first, message)) return;
    const auto timer = ParseTimerRecord(message.properties);
    if (!timer.has_value()) return;
    const bool rolled = message.topic == wire::kTimerTopic;
    if (record < done_before && !rolled && SlotOf(timer->out) < state_.done.slot) return;
    if (!replay.delivered.insert(record.value).second) return;
    // Those that are taken again count when they are, and retries by level have been counted
    // before. A mark that has rolled had taken one off.
    const bool retry =
        wire::IsRetryTopic(message.topic) &&
        wire::PropertiesView(message.properties).Find(wire::kPropertyDelayTimeLevel).has_value();
    if (record < next && !retry) {
      state_.recounted.Add(rolled ? timer->topic : message.topic, timer->recalls.empty() ? -1 : 1,
                           message.store_time);
    }
    replay.last_slot = std::max({replay.last_slot, SlotOf(message.store_time),
                                 SlotOf(timer->dequeued), rolled ? 0 : SlotOf(timer->out)});
  }));
  if (!replay.delivered.empty()) state_.replay = std::move(replay);
  return {};
}

}  // namespace

Result<TimerState> RecoverTimers(Context& ctx, runtime::Runtime& runtime, MessageStore& store,
                                 const TimerOptions& options, TimerFiles& files) {
  return TimerRecovery(runtime, store, options, files).Run(ctx);
}

Result<TimerState> RemakeTimers(Context& ctx, runtime::Runtime& runtime, MessageStore& store,
                                const TimerOptions& options, TimerFiles& files) {
  return TimerRecovery(runtime, store, options, files).Remake(ctx);
}

}  // namespace rmq::store
