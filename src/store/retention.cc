#include "store/retention.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <utility>

#include "base/assert.h"
#include "base/buggify.h"
#include "base/marks.h"
#include "base/sim_assert.h"
#include "runtime/log_event.h"
#include "store/log/log_scanner.h"
#include "store/space/space_text.h"
#include "wire/message.h"

namespace rmq::store {
namespace {

// As Java: how full the disk is should be known soon after the start.
constexpr milliseconds kFirstLook{1000};
// Between looks that somebody has asked for.
constexpr milliseconds kLeastPause{1000};
// SPACE-7: members that elect their master compare their disks, which needs recent figures.
constexpr seconds kMeasureIntervalOfMembers{1};
constexpr int64_t kLongestAgeMs = int64_t{100} * 365 * 24 * 3600 * 1000;

std::string_view WordsFor(Deletion reason) {
  if (reason == Deletion::kGoneAtMaster) return "as the master has removed it";
  if (reason == Deletion::kConsumed) return "for its consumed messages";
  return reason == Deletion::kEarly ? "although not expired" : "expired";
}

}  // namespace

void Retention::Run(Context& ctx) {
  opened_at_ = ctx.Now();
  opened_wall_ = state_.runtime.clock().WallNow();
  full_until_ = state_.log->FileBegin(state_.positions.written());
  while (AwaitLook(ctx).has_value() && !state_.failure.has_value()) {
    Look(ctx);
    looked_ = true;
  }
}

// RETAIN-4. Only a disk that needs room for the log's next file is looked at without a pause.
Result<void> Retention::AwaitLook(Context& ctx) {
  const RetentionOptions& options = state_.retention;
  while (options.interval.count() == 0) RMQ_TRY(state_.retention_wanted.Wait(ctx));
  const Tick earliest = ctx.Now() + std::min(kLeastPause, options.interval);
  Tick due = by_hand_ ? earliest : ctx.Now() + (looked_ ? options.interval : kFirstLook);
  while (ctx.Now() < due) {
    if (std::exchange(state_.next_file_is_due, false)) {
      if (state_.disk.Measure(ctx).has_value() && state_.disk.Plan().wants_expired) break;
      state_.log_cleaned.NotifyAll();
      continue;
    }
    const bool elects = state_.positions.needs_quorum();
    Context timed =
        ctx.WithDeadline(elects ? std::min(due, ctx.Now() + kMeasureIntervalOfMembers) : due);
    const bool is_woken = state_.retention_wanted.Wait(timed).has_value();
    RMQ_TRY(ctx.Check());
    if (by_hand_ || (is_woken && !state_.next_file_is_due)) due = std::min(due, earliest);
    if (is_woken || !elects || ctx.Now() >= due) continue;
    const bool was_short = state_.disk.Plan().is_short;
    if (state_.disk.Measure(ctx).has_value() && !was_short && state_.disk.Plan().is_short) break;
  }
  return ctx.Check();
}

void Retention::DeleteExpired() {
  by_hand_ = true;
  state_.retention_wanted.NotifyOne();
}

// What fails is tried again at the next look.
void Retention::Look(Context& ctx) {
  const Result<void> cleaned = appender_.FailIfDataMayBeLost(Clean(ctx));
  if (cleaned.has_value() || !ctx.Check().has_value()) return;
  RMQ_REACHED("store: retention fails and is tried again");
  RMQ_LOG(state_.runtime.log(), kWarn, "store", "expired files can't be removed, trying again: {}",
          cleaned.error().ToString());
}

Result<void> Retention::Clean(Context& ctx) {
  RMQ_TRY(extractor_.Tidy(ctx, /*shrinks=*/false));
  RMQ_TRY(state_.disk.Measure(ctx));
  const bool is_asked = by_hand_;
  const Result<void> log = CleanLog(ctx);
  state_.log_cleaned.NotifyAll();
  state_.disk.LogChanges();
  // Also if the log could not be cleaned: it frees space, too.
  RMQ_TRY(CleanDerived(ctx));
  RMQ_TRY(log);
  return extractor_.Tidy(ctx, /*shrinks=*/is_asked || state_.disk.Plan().wants_expired);
}

// --- the log ---

Result<void> Retention::CleanLog(Context& ctx) {
  unextracted_ = {};
  for (int count = 0; count < state_.retention.files_at_a_time; ++count) {
    RMQ_TRY(const SpacePlan plan, JudgeOldest(ctx));
    if (!plan.deletes()) {
      by_hand_ = false;
      state_.disk.ForgetNoSpace();
      return {};
    }
    const bool had_failed = unextracted_.from != Pin{}.from;
    RMQ_TRY(const bool removed, FreeOldest(ctx, plan.deletion));
    // The policy has to hear of a failed extract, and may delete the file by force.
    if (!had_failed && unextracted_.from != Pin{}.from) continue;
    RMQ_SOMETIMES("store: a log file can't go yet", !removed);
    if (!removed) return {};
    state_.log_cleaned.NotifyAll();
    if (!state_.next_file_is_due) RMQ_TRY(ctx.SleepFor(state_.retention.pause_between_logs));
    // The next one goes only if it must.
    RMQ_TRY(state_.disk.Measure(ctx));
  }
  return {};
}

// The age may take a read from the disk, so it is found only when it decides something.
Result<SpacePlan> Retention::JudgeOldest(Context& ctx) {
  NoteAges(ctx.Now());
  state_.disk.NoteTimeToDelete(by_hand_ || IsTime());
  const SpacePlan before = state_.disk.Plan();
  if (before.deletion == Deletion::kStillWritten) return before;
  const CommitLogOffset oldest = state_.log->min_offset();
  bool is_expired = false;
  if (before.wants_expired) {
    RMQ_TRY(const nanoseconds age, AgeOfOldest(ctx));
    is_expired = age >= state_.retention.reserved;
  }
  Pin pin = unextracted_.from == oldest ? unextracted_ : FindPin(ctx);
  state_.disk.NoteOldest(is_expired && oldest == state_.log->min_offset(), std::move(pin));
  const SpacePlan plan = state_.disk.Plan();
  RMQ_SOMETIMES("store: an expired log file is still needed",
                is_expired && plan.deletion == Deletion::kPinned);
  return plan;
}

// RETAIN-12. A message that pins the oldest file is read, so that an operator is told its topic.
Pin Retention::FindPin(Context& ctx) {
  if (!state_.oldest_needed) return {};
  const Pin before = state_.oldest_needed();
  const CommitLogOffset end = state_.log->min_offset() + state_.log->file_size();
  if (before.holder > Pin::Holder::kTransaction || before.from < state_.log->min_offset() ||
      before.from >= end) {
    return before;
  }
  const Result<Bytes> record = reader_.MessageAt(ctx, before.from);
  Pin pin = state_.oldest_needed();
  if (!record.has_value() || pin.from != before.from) return pin;
  if (const auto message = wire::DecodeStoredMessage(record->view()); message.has_value()) {
    pin.name = DescribeWaitingMessage(*message, state_.runtime.clock().WallNow());
  }
  return pin;
}

bool Retention::IsTime() const {
  const runtime::Clock& clock = state_.runtime.clock();
  const WallTime now = clock.WallNow();
  const int64_t second = now.ms / 1000 + clock.LocalOffset(now).count();
  const auto hour = static_cast<int>((second / 3600 % 24 + 24) % 24);
  const std::vector<int>& hours = state_.retention.hours_of_day;
  return std::ranges::find(hours, hour) != hours.end();
}

// A crash may take what the checkpoint doesn't promise: then a queue whose messages are all gone
// would not know any more where it ended.
Result<bool> Retention::IsPromised(Context& ctx, CommitLogOffset end) {
  if (checkpointer_.promised() >= end) return true;
  RMQ_TRY(checkpointer_.Write(ctx, /*clean_exit=*/false));
  RMQ_REACHED("store: a log file waits for a checkpoint before it goes");
  return checkpointer_.promised() >= end;
}

Result<void> Retention::Choose(Context& ctx, Deletion reason) {
  if (!state_.choose_kept) {
    if (reason != Deletion::kConsumed) return {};
    return Fail(ErrorCode::kUnavailable, "it is not known what has been consumed");
  }
  using enum DeletionCause;
  if (reason == Deletion::kEarly) return state_.choose_kept(ctx, kForced);
  return state_.choose_kept(ctx, reason == Deletion::kExpired ? kExpired : kShortDisk);
}

// KEPT-10. Deletes the oldest log file, or by force the oldest extract. False: it can't yet.
Result<bool> Retention::FreeOldest(Context& ctx, Deletion reason) {
  const CommitLogOffset oldest = state_.log->min_offset();
  const auto pin = [&](const Error& why) {
    RMQ_REACHED("store: a log file stays since its kept messages can't be extracted");
    unextracted_ = {.from = oldest, .holder = Pin::Holder::kKept, .name = why.message()};
    return false;
  };
  const Result<bool> promised = IsPromised(ctx, oldest + state_.log->file_size());
  // A disk without room for a checkpoint has none for an extract.
  const bool lacks_room = !promised.has_value() && promised.error().code() == ErrorCode::kNoSpace;
  if (lacks_room && reason != Deletion::kEarly) return pin(promised.error());
  if (!promised.value_or(false)) return promised;
  const size_t chosen_count = state_.extracts.choice().files.size();
  Result<void> kept = Choose(ctx, reason);
  if (oldest != state_.log->min_offset()) return false;
  if (reason == Deletion::kEarly) {
    if (state_.extracts.choice().files.size() >= chosen_count) return RemoveOldest(ctx, reason);
    RMQ_TRY(extractor_.Tidy(ctx, /*shrinks=*/false));
    return true;
  }
  const uint64_t cut_count = state_.hot.resets();
  auto paused = state_.disk.PauseMeasuring();
  if (kept.has_value()) kept = extractor_.ExtractOldest(ctx);
  if (cut_count != state_.hot.resets()) return false;
  if (kept.has_value()) {
    RMQ_TRY(const bool removed, RemoveOldest(ctx, reason));
    paused.reset();
    // Writes that wait for this deletion must not count on the room of the extract.
    if (!state_.extracts.keeps_nothing()) RMQ_TRY(state_.disk.Measure(ctx));
    return removed;
  }
  RMQ_TRY(ctx.Check());
  return pin(kept.error());
}

Result<bool> Retention::RemoveOldest(Context& ctx, Deletion reason) {
  const bool is_forced = reason != Deletion::kExpired;
  const CommitLogOffset end = state_.log->min_offset() + state_.log->file_size();
  RMQ_BUGGIFY_PAUSE(ctx, "store: a log file is removed late");
  RMQ_TRY(const auto checkpointing, checkpointer_.Lock(ctx));
  // The log may have been truncated meanwhile.
  if (state_.disk.Plan().deletion != reason || end > checkpointer_.promised() ||
      end != state_.log->min_offset() + state_.log->file_size()) {
    return false;
  }
  RMQ_TRY(const std::vector<ConsumeQueueStore::Front> fronts, state_.queues->FindFronts(ctx, end));
  RMQ_SOMETIMES("store: a log file expires", !is_forced);
  RMQ_SOMETIMES("store: a follower drops a file that its master has dropped",
                reason == Deletion::kGoneAtMaster);
  RMQ_ASSERT(end <= state_.positions.synced());  // RETAIN-1
  RMQ_ASSERT(end <= state_.positions.readable());
  RMQ_SIM_ASSERT(end <= checkpointer_.promised());
  Expiry expiry = Expire(end, fronts);
  expiry.forced = is_forced;
  // The master has reported what consumer groups have lost with its copy of the file.
  if (reason != Deletion::kGoneAtMaster) expiring_(expiry);
  RMQ_ASSERT(state_.queues->log_begin() == state_.log->min_offset());
  RMQ_SIM_ASSERT(state_.log->min_offset() == end);
  state_.damage.Keep(end, state_.positions.written());
  full_since_.erase(end + -state_.log->file_size());
  ++(is_forced ? state_.counters.forced_file_count : state_.counters.expired_file_count);
  RMQ_LOG_EVENT(state_.runtime.log(), kInfo, "store", "store.log-file-removed",
                "{} of the log removed, {} ({})", state_.log->Place(end + -state_.log->file_size()),
                WordsFor(reason), state_.disk.ToString());
  RMQ_TRY(state_.log->RemoveExpired(ctx));
  return true;
}

// RETAIN-9: in one step, so that no reader finds a queue that begins before the log. Returns the
// messages that are gone by that (RETAIN-7).
Expiry Retention::Expire(CommitLogOffset log_begin,
                         const std::vector<ConsumeQueueStore::Front>& fronts) {
  std::vector<QueueOffset> old_mins;
  old_mins.reserve(fronts.size());
  for (const auto& front : fronts) old_mins.push_back(state_.MinOf(*front.queue));
  state_.log->Expire(log_begin);
  state_.queues->SetFronts(fronts, log_begin);
  state_.extracts.Wake();
  Expiry expiry{.log_begin = log_begin};
  for (const auto& [front, old_min] : std::views::zip(fronts, old_mins)) {
    const ConsumeQueue& queue = *front.queue;
    if (queue.removed) continue;
    if (!state_.extracts.keeps_nothing() && state_.floors.Of(queue.topic()).value > 0) {
      state_.floors.MarkUnsettled(queue.topic());  // Its floor may lie in the new extract.
    }
    const QueueOffset new_min = std::min(front.min, state_.MinOf(queue));
    if (new_min <= old_min) continue;
    RMQ_SIM_ASSERT(new_min <= queue.max());
    expiry.queues.push_back({.topic = queue.topic(),
                             .queue_id = queue.queue_id(),
                             .old_min = old_min,
                             .new_min = new_min});
  }
  return expiry;
}

// --- what follows the log ---

// RETAIN-11.
Result<void> Retention::CleanDerived(Context& ctx) {
  const CommitLogOffset begin = state_.queues->log_begin();
  if (begin == derived_begin_) return {};
  // Queue files go after the log that they point to.
  RMQ_SIM_ASSERT(begin <= state_.log->min_offset());
  {
    RMQ_TRY(const auto locked, checkpointer_.Lock(ctx));
    // What an earlier look has left.
    RMQ_TRY(state_.log->RemoveExpired(ctx));
    RMQ_TRY(checkpointer_.WriteFrontLocked(ctx));
  }
  // A queue whose files can't be removed keeps no other's.
  Result<void> failure;
  for (const auto& queue : state_.queues->QueuesWithExpiredFiles()) {
    {
      RMQ_TRY(const auto locked, checkpointer_.Lock(ctx));
      Result<void> removed = state_.queues->RemoveExpired(ctx, queue);
      if (!removed.has_value() && failure.has_value()) failure = std::move(removed);
    }
    // The pauses of many queues would hold up the deletion of the next log file.
    RMQ_TRY(state_.disk.Plan().is_short ? ctx.Pace()
                                        : ctx.SleepFor(state_.retention.pause_between_queues));
  }
  if (state_.index != nullptr) {
    RMQ_TRY(const auto locked, checkpointer_.Lock(ctx));
    RMQ_TRY(state_.index->RemoveExpired(ctx, begin));
  }
  RMQ_TRY(failure);
  derived_begin_ = begin;
  return {};
}

// --- ages ---

// A file is as old as its newest message, and that is as old as the moment when it was full.
void Retention::NoteAges(Tick now) {
  const CommitLogOffset current = state_.log->FileBegin(state_.positions.written());
  // The log may have been truncated.
  full_until_ = std::min(std::max(full_until_, state_.log->min_offset()), current);
  full_since_.erase(full_since_.lower_bound(current), full_since_.end());
  for (; full_until_ < current; full_until_ = full_until_ + state_.log->file_size()) {
    full_since_.emplace(full_until_, now);
  }
}

// RETAIN-3. Of a file of an earlier run only store times are known: its newest message is taken to
// be as old as the first one of the next file.
Result<nanoseconds> Retention::AgeOfOldest(Context& ctx) {
  const CommitLogOffset oldest = state_.log->min_offset();
  if (const auto since = full_since_.find(oldest); since != full_since_.end()) {
    return ctx.Now() - since->second;
  }
  if (!stored_.has_value() || stored_->first != oldest) {
    const CommitLogOffset next = oldest + state_.log->file_size();
    RMQ_REACHED("store: the age of a log file is taken from its successor");
    LogScanner scanner(*state_.log, next,
                       std::min(next + state_.log->file_size(), state_.positions.readable()),
                       {.verify_crc = false,
                        .detect_lost_sectors = false,
                        .most_unreadable = state_.log->file_size()});
    RMQ_TRY(const std::optional<wire::StoredMessage> message, scanner.NextGood(ctx));
    // Nothing can be said: it is as old as this run.
    stored_.emplace(oldest, message.has_value() ? message->store_time : opened_wall_);
  }
  const auto up = std::chrono::duration_cast<milliseconds>(ctx.Now() - opened_at_);
  // A clock may have been ahead at the start, or be ahead now.
  const int64_t now = std::min(opened_wall_.ms + up.count(), state_.runtime.clock().WallNow().ms);
  return std::max(up,
                  milliseconds(std::clamp<int64_t>(now - stored_->second.ms, 0, kLongestAgeMs)));
}

}  // namespace rmq::store
