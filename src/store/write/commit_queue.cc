#include "store/write/commit_queue.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/buggify.h"
#include "base/marks.h"
#include "base/sim_assert.h"

namespace rmq::store {
namespace {

constexpr milliseconds kDispatchDelay{10};
constexpr int64_t kMostDeferredBytes = 4 << 20;

}  // namespace

CommitQueue::CommitQueue(StoreState& state, Dispatcher::Arrived arrived,
                         UniqueFunction<void()> released)
    : state_(state),
      dispatcher_(state, std::move(arrived)),
      released_(std::move(released)),
      replicas_late_(state.executor),
      dispatch_due_(state.executor) {}

void CommitQueue::Add(WriteBatch batch, bool is_copy) {
  RMQ_ASSERT(!state_.failure.has_value());
  RMQ_ASSERT(batch.end == state_.positions.written());
  RMQ_ASSERT(batch.begin == (batches_.empty() ? state_.positions.readable() : batches_.back().end));
  RMQ_ASSERT(!is_copy || batch.answers.empty());  // A copy has no sender here.
  if (is_copy && MayDefer(batch) && !RMQ_BUGGIFY("store: a follower dispatches a copy at once")) {
    RMQ_REACHED("store: a follower defers the dispatch of a copy");
    if (!defers())
      dispatch_due_.Arm(batch.written_at + kDispatchDelay, [this] { ReleaseCommitted(); });
    batches_.push_back(std::move(batch));
    return;
  }
  if (defers()) ReleaseCommitted();
  DecideOnReplicas(batch, is_copy);
  bool waits = batch.needs_sync || batch.needs_replicas;
  if (!waits && batches_.empty()) {
    Release(batch);
    return;
  }
  waits |= writing_ == Writing::kWithQuorum;  // A leader answers only what is committed.
  RMQ_SOMETIMES("store: a batch waits for the sync of an earlier one", !waits);
  for (WriteBatch::Answer& answer : batch.answers) {
    if (!waits || !answer.waits_for_sync) answer.pending.Answer();
  }
  batches_.push_back(std::move(batch));
  added_.NotifyOne();
  WatchReplicas();
  RMQ_WATERMARK("store: batches waiting for a sync", std::ssize(batches_));
}

// HA-36. A slave serves consumers, and each member applies metadata as soon as it is committed.
bool CommitQueue::MayDefer(const WriteBatch& copy) const {
  return state_.positions.needs_quorum() && (batches_.empty() || defers()) && !copy.needs_sync &&
         copy.metadata_count == 0 && copy.end - state_.positions.readable() <= kMostDeferredBytes;
}

// In the order of the log: a batch that needs no sync may have to wait for one that does.
void CommitQueue::ReleaseCommitted() {
  dispatch_due_.Disarm();
  while (!batches_.empty()) {
    WriteBatch& oldest = batches_.front();
    const bool unsynced = oldest.needs_sync && oldest.end > state_.positions.synced();
    if (oldest.needs_replicas || unsynced) break;
    WriteBatch batch = std::move(oldest);
    batches_.pop_front();
    Release(batch);
  }
  RMQ_SIM_ASSERT(batches_.empty() || batches_.front().begin == state_.positions.readable());
  released_();
}

void CommitQueue::Release(WriteBatch& batch) {
  RMQ_ASSERT(!batch.needs_sync || batch.end <= state_.positions.synced());
  RMQ_ASSERT(!batch.needs_replicas);  // HA-1
  dispatcher_.Dispatch(batch, /*committed=*/writing_ != Writing::kRefused);
  for (WriteBatch::Answer& answer : batch.answers) answer.pending.Answer();
}

std::optional<Tick> CommitQueue::waiting_since() const {
  if (batches_.empty()) return std::nullopt;
  return batches_.front().written_at;
}

// --- replicas ---

void CommitQueue::DecideOnReplicas(WriteBatch& batch, bool is_copy) {
  batch.needs_replicas = writing_ == Writing::kWithReplicas || writing_ == Writing::kWithQuorum;
  if (writing_ == Writing::kWithQuorum && batch.end <= confirmed_) {
    RMQ_REACHED("store: followers confirm a batch before the leader has written it");
    batch.needs_replicas = false;
  }
  if (writing_ == Writing::kAlone) return;
  if (writing_ == Writing::kRefused && !is_copy) {
    RMQ_REACHED("store: a batch is written when its broker is no master any more");
    batch.needs_replicas = true;
    AnswerUnconfirmed(batch);
    return;
  }
  for (WriteBatch::Answer& answer : batch.answers) {
    answer.waits_for_sync = true;
    if (writing_ == Writing::kWithoutReplicas) {
      answer.pending.SetStatus(PutStatus::kSlaveNotAvailable);
    }
  }
}

void CommitQueue::SetWriting(Writing writing, nanoseconds replica_timeout) {
  if (defers()) ReleaseCommitted();
  const Writing before = std::exchange(writing_, writing);
  if (std::exchange(replica_timeout_, replica_timeout) != replica_timeout) {
    replicas_late_.Disarm();
    WatchReplicas();
  }
  if (before == writing) return;
  confirmed_ = {};
  // A leader takes puts once a majority has all of its log (DLEDGER-5).
  if (before == Writing::kRefused) state_.positions.MarkCommitted(state_.positions.readable());
  if (writing == Writing::kAlone) GoOnWithoutReplicas(PutStatus::kPutOk, kNever);
  if (writing == Writing::kWithoutReplicas) {
    GoOnWithoutReplicas(PutStatus::kSlaveNotAvailable, kNever);
  }
  if (writing != Writing::kRefused) return;
  for (WriteBatch& batch : batches_) {
    batch.needs_replicas = true;
    AnswerUnconfirmed(batch);
  }
}

void CommitQueue::Confirm(CommitLogOffset until) {
  if (writing_ == Writing::kRefused) return;
  RMQ_SIM_ASSERT(until <= state_.positions.offered());
  confirmed_ = until;
  for (WriteBatch& batch : batches_) {
    if (batch.end > until) break;
    batch.needs_replicas = false;
  }
  ReleaseCommitted();
}

bool CommitQueue::RequireSyncOfUnconfirmed() {
  bool has_some = false;
  for (WriteBatch& batch : batches_) {
    batch.needs_sync |= batch.needs_replicas;
    has_some |= batch.needs_replicas;
  }
  added_.NotifyOne();
  return has_some;
}

void CommitQueue::GoOnWithoutReplicas(PutStatus status, Tick written_until) {
  RMQ_ASSERT(writing_ != Writing::kWithQuorum);  // A leader commits nothing without its quorum.
  for (WriteBatch& batch : batches_) {
    if (batch.written_at > written_until) break;
    if (!std::exchange(batch.needs_replicas, false)) continue;
    for (const WriteBatch::Answer& answer : batch.answers) answer.pending.SetStatus(status);
  }
  ReleaseCommitted();
}

void CommitQueue::WatchReplicas() {
  if (writing_ != Writing::kWithReplicas || replicas_late_.armed()) return;
  const auto oldest = std::ranges::find(batches_, true, &WriteBatch::needs_replicas);
  if (oldest == batches_.end()) return;
  replicas_late_.Arm(oldest->written_at + replica_timeout_, [this] {
    if (writing_ != Writing::kWithReplicas) return;
    GoOnWithoutReplicas(PutStatus::kFlushSlaveTimeout, state_.executor.Now() + (-replica_timeout_));
    WatchReplicas();
  });
}

// --- syncs that are late, and failures ---

// A quorum's answers have their deadline from the leader, which resigns.
bool CommitQueue::MayTimeOut(const WriteBatch& batch) const {
  return writing_ != Writing::kWithQuorum && batch.needs_sync &&
         batch.end > state_.positions.synced();
}

// When the oldest batch was written whose sync somebody waits for.
std::optional<Tick> CommitQueue::OldestSyncWait() const {
  const auto is_open = [](const WriteBatch::Answer& answer) { return answer.pending.is_open(); };
  for (const WriteBatch& batch : batches_) {
    if (MayTimeOut(batch) && std::ranges::any_of(batch.answers, is_open)) return batch.written_at;
  }
  return std::nullopt;
}

void CommitQueue::AnswerLateSyncs(Context& ctx) {
  for (;;) {
    const std::optional<Tick> since = OldestSyncWait();
    if (!since.has_value()) {
      if (!added_.Wait(ctx).has_value()) return;
      continue;
    }
    Context until_due = ctx.WithDeadline(*since + state_.options.sync_flush_timeout);
    if (sync_timeout_changed_.Wait(until_due).has_value()) continue;
    if (!ctx.Check().has_value()) return;
    for (WriteBatch& batch : batches_) {
      if (batch.written_at + state_.options.sync_flush_timeout > ctx.Now()) break;
      if (!MayTimeOut(batch)) continue;
      RMQ_REACHED("store: a sync takes longer than its sender waits");
      AnswerUnsynced(batch);
    }
  }
}

void CommitQueue::Abandon() {
  RMQ_ASSERT(state_.failure.has_value());
  dispatch_due_.Disarm();
  for (WriteBatch& batch : std::exchange(batches_, {})) AnswerUnsynced(batch);
}

void CommitQueue::AnswerUnsynced(WriteBatch& batch) {
  if (writing_ == Writing::kWithQuorum) {
    AnswerUnconfirmed(batch);
    return;
  }
  for (WriteBatch::Answer& answer : batch.answers) {
    answer.pending.SetStatus(PutStatus::kFlushDiskTimeout);
    answer.pending.Answer();
  }
}

void CommitQueue::AnswerUnconfirmed(WriteBatch& batch) {
  AnswerFailed(batch, {ErrorCode::kCancelled,
                       "this broker is no master any more; the next one may have it"});
}

void CommitQueue::AnswerFailed(WriteBatch& batch, const Error& error) {
  for (WriteBatch::Answer& answer : batch.answers) {
    state_.counters.put_failed_count += answer.pending.puts().size();
    answer.pending.AnswerWith(error);
  }
}

}  // namespace rmq::store
