#include "broker/tables/rewinder.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/marks.h"
#include "base/sim_assert.h"
#include "store/first_behind.h"
#include "store/replicated_log.h"

namespace rmq::broker {
namespace {

constexpr seconds kPauseAfterFailedRecord{5};
constexpr minutes kHeldLossReviewInterval{1};
// Their names fit into a record of the smallest log files.
constexpr size_t kMostForgottenAtOnce = 8;

int64_t EndOfQueue(const QueueEnds& ends, const std::string& topic, int32_t queue_id) {
  const auto queues = ends.find(topic);
  if (queues == ends.end()) return 0;
  const auto end = queues->second.find(queue_id);
  return end == queues->second.end() ? 0 : end->second;
}

}  // namespace

// --- losses and deletions ---

// BROKER-131.
void Rewinder::Start(Context& ctx) {
  RMQ_SIM_ASSERT(deletions_.empty() && !loss_.has_value());
  DeletionsChanged();
  LossChanged(/*own=*/false);
  RMQ_SOMETIMES("broker: readers may come back from before the last run", loss_.has_value());
  table_.SetListener(*this);
  const std::optional<int64_t> noted = primary_.state().integrity.unrecorded_loss();
  if (!noted.has_value()) return;
  RMQ_REACHED("broker: a start finds a loss without a record");
  const CommitLogOffset written = store_.log().written();
  const CommitLogOffset at = std::min(CommitLogOffset{*noted}, written);
  QueueEnds ends = PresentEnds();
  for (auto& [topic, queues] : ends) {
    for (auto& [queue_id, end] : queues) {
      if (at == written) break;
      // If the queue can't be read, its readers go back further than they need to.
      end = store::FirstBehind(ctx, store_, topic, queue_id, at, QueueOffset{end})
                .value_or(QueueOffset{})
                .value;
    }
  }
  unrecorded_ = {.first = at, .last = written};
  WatchLoss(std::move(ends));
}

QueueEnds Rewinder::PresentEnds() const {
  QueueEnds ends;
  for (const std::string& topic : store_.Topics()) {
    if (topic == store::kMetadataTopic) continue;
    for (const store::QueueInfo& queue : store_.Queues(topic)) {
      if (queue.max.value > 0) ends[topic][queue.queue_id] = queue.max.value;
    }
  }
  return ends;
}

void Rewinder::NoteLoss() {
  // The ends of the queues are taken before the first new message.
  RMQ_SIM_ASSERT(!log_.is_master());
  const CommitLogOffset end = store_.log().written();
  unrecorded_ = {.first = unrecorded_.has_value() ? std::min(unrecorded_->first, end) : end,
                 .last = end};
  WatchLoss(PresentEnds());
}

// BROKER-130.
void Rewinder::ProposeLoss() {
  if (!unrecorded_.has_value() || !loss_.has_value()) return;
  for (LossPart& part : SplitLoss(loss_->ends, store_.log().written(), log_.max_change_size())) {
    log_.Propose({table_.Encode({.loss = std::move(part)})}, Flush::kSync, nullptr);
  }
}

void Rewinder::WatchLoss(QueueEnds ends) {
  if (loss_.has_value()) {
    for (auto& [topic, queues] : ends) {
      for (auto& [queue_id, end] : queues) {
        end = std::min(end, EndOfQueue(loss_->ends, topic, queue_id));
      }
    }
  }
  const Tick until = clock_.Now() + kWindow;
  loss_ = {.until = until, .until_for_all = until, .ends = std::move(ends)};
  readers_.clear();
  Wake();
}

void Rewinder::LossChanged(bool own) {
  RMQ_ASSERT(!unrecorded_.has_value() || loss_.has_value());
  const RewindsState& state = table_.state();
  const bool is_new = std::exchange(seen_loss_at_, state.loss_at) != state.loss_at;
  if (unrecorded_.has_value() && (own || HasRecordOfLossAt(unrecorded_->last))) unrecorded_.reset();
  Wake();
  // This master has sent readers back since it noted the loss.
  if (own) return;
  if (!state.ends.has_value()) {
    if (!unrecorded_.has_value()) loss_.reset();
  } else if (is_new || !loss_.has_value()) {
    WatchLoss(*state.ends);
  }
}

void Rewinder::DeletionAdded(const std::string& topic) {
  const int64_t time = table_.state().deleted.at(topic);
  const bool is_old = clock_.WallNow().ms - time > kDeletionIsKnown / milliseconds(1);
  deletions_[topic] = {.time = time, .until = is_old ? Tick{} : clock_.Now() + kDeletionIsKnown};
  if (loss_.has_value()) loss_->ends.erase(topic);
  readers_.erase(topic);
  Wake();
}

void Rewinder::DeletionsChanged() {
  const DeletionTimes& deleted = table_.state().deleted;
  std::erase_if(deletions_, [&](const auto& known) { return !deleted.contains(known.first); });
  for (const auto& [topic, time] : deleted) {
    const auto known = deletions_.find(topic);
    if (known == deletions_.end() || known->second.time != time) DeletionAdded(topic);
  }
  RMQ_ASSERT(deletions_.size() == deleted.size());
  Wake();
}

// --- in the background ---

void Rewinder::Wake() {
  has_work_ = true;
  work_.NotifyAll();
}

void Rewinder::Run(Context& ctx) {
  while (ctx.Check().has_value()) {
    has_work_ = false;
    const Tick next = EndWindows();
    const bool is_saved = unrecorded_.has_value() || forget_loss_(ctx).has_value();
    if (!UpdateTable(ctx).has_value() || !is_saved) {
      static_cast<void>(ctx.SleepFor(kPauseAfterFailedRecord));
    } else if (!has_work_) {
      Context timed = ctx.WithDeadline(next);
      static_cast<void>(work_.Wait(timed));
    }
  }
}

Tick Rewinder::EndWindows() {
  RMQ_ASSERT(!unrecorded_.has_value() || loss_.has_value());
  const bool is_held = loss_.has_value() && holds_loss_();
  if (is_held) loss_->until = clock_.Now() + kWindow;
  if (!loss_is_recent()) {
    loss_.reset();
    unrecorded_.reset();
    std::erase_if(readers_, [this](const auto& topic) { return !Watches(topic.first); });
  }
  Tick next = loss_.has_value() ? loss_->until : kNever;
  if (is_held) next = clock_.Now() + kHeldLossReviewInterval;
  for (const auto& [topic, deletion] : deletions_) {
    if (deletion.until > clock_.Now()) next = std::min(next, deletion.until);
  }
  return next;
}

// BROKER-132. Each record that is applied wakes Run.
Result<void> Rewinder::UpdateTable(Context& ctx) {
  RMQ_SIM_ASSERT(deletions_.size() == table_.state().deleted.size());
  if (!log_.is_master()) return {};
  if (!log_.HasProposalFor(table_)) {
    RewindsChange change{.forget_loss = !loss_.has_value() && table_.state().ends.has_value()};
    RMQ_ASSERT(!change.forget_loss || !unrecorded_.has_value());
    for (const auto& [topic, deletion] : deletions_) {
      if (change.forget_deletions.size() == kMostForgottenAtOnce) break;
      if (deletion.until <= clock_.Now()) change.forget_deletions[topic] = deletion.time;
    }
    if (change.forget_loss || !change.forget_deletions.empty()) {
      return MetadataLog::Await(ctx, log_.Begin({table_.Encode(change)}, Flush::kSync));
    }
    if (!unrecorded_.has_value()) return {};
    RMQ_REACHED("broker: a loss is proposed again");
    ProposeLoss();
  }
  RMQ_TRY(log_.AwaitProposed(ctx));
  if (unrecorded_.has_value()) return Fail(ErrorCode::kUnavailable, "the loss is not recorded");
  return {};
}

// --- readers ---

bool Rewinder::IsRecentlyDeleted(std::string_view topic) const {
  const auto found = deletions_.find(topic);
  return found != deletions_.end() && clock_.Now() < found->second.until;
}

QueueOffset Rewinder::EndAtLoss(std::string_view topic, int32_t queue_id) const {
  RMQ_ASSERT(loss_.has_value());
  return QueueOffset{EndOfQueue(loss_->ends, std::string(topic), queue_id)};
}

// A loss may be held for days, and a new reader must not get all messages of that time. FirstPulls
// tells which readers without an offset are new.
bool Rewinder::Concerns(std::string_view topic, std::optional<QueueOffset> committed) const {
  if (!Watches(topic)) return false;
  return committed.has_value() || IsRecentlyDeleted(topic) ||
         (loss_.has_value() && clock_.Now() < loss_->until_for_all);
}

// REQUIRES: Watches(topic).
QueueOffset Rewinder::Limit(std::string_view topic, int32_t queue_id,
                            std::optional<QueueOffset> committed) const {
  RMQ_SIM_ASSERT(Watches(topic));
  const bool has_end = loss_.has_value() && !IsRecentlyDeleted(topic);
  const QueueOffset end = has_end ? EndAtLoss(topic, queue_id) : QueueOffset{};
  return std::max(end, committed.value_or(end));
}

bool Rewinder::MayHaveReadHere(const Reader& reader, uint64_t connection,
                               QueueOffset offset) const {
  return reader.connections.contains(connection) && (offset <= reader.offered || !loss_is_recent());
}

std::optional<QueueOffset> Rewinder::TakeBack(std::string_view reader, uint64_t connection,
                                              std::string_view topic, int32_t queue_id,
                                              QueueOffset from,
                                              std::optional<QueueOffset> committed) {
  if (!Watches(topic)) return std::nullopt;
  if (IsRecentlyDeleted(topic)) {
    Deletion& deletion = deletions_.find(topic)->second;
    if (std::exchange(deletion.is_unread, false)) {
      deletion.until = clock_.Now() + kWindow;
      Wake();
    }
  }
  auto queues = readers_.find(topic);
  if (queues == readers_.end()) queues = readers_.try_emplace(std::string(topic)).first;
  Readers& readers = queues->second[queue_id];
  if (const auto seen = readers.find(reader); seen != readers.end()) {
    if (MayHaveReadHere(seen->second, connection, from)) return std::nullopt;
    seen->second.connections.erase(connection);
  }
  QueueOffset limit = Concerns(topic, committed) ? Limit(topic, queue_id, committed) : from;
  // What had these offsets after the loss may have expired.
  if (from > limit) limit = std::max(limit, store_.MinOffset(topic, queue_id).value_or(limit));
  if (from > limit) return limit;
  readers[std::string(reader)].connections.insert(connection);
  Answered(reader, topic, queue_id);
  return std::nullopt;
}

void Rewinder::Answered(std::string_view reader, std::string_view topic, int32_t queue_id) {
  const auto queues = readers_.find(topic);
  if (queues == readers_.end()) return;
  Readers& readers = queues->second[queue_id];
  if (const auto seen = readers.find(reader); seen != readers.end()) {
    seen->second.offered = store_.MaxOffset(topic, queue_id).value_or(QueueOffset{});
  }
}

QueueOffset Rewinder::Trusted(std::string_view reader, uint64_t connection, std::string_view topic,
                              int32_t queue_id, QueueOffset offset,
                              std::optional<QueueOffset> committed) const {
  if (!Concerns(topic, committed)) return offset;
  const auto has_read_here = [&] {
    const auto queues = readers_.find(topic);
    if (queues == readers_.end()) return false;
    const auto readers = queues->second.find(queue_id);
    if (readers == queues->second.end()) return false;
    const auto seen = readers->second.find(reader);
    return seen != readers->second.end() && MayHaveReadHere(seen->second, connection, offset);
  };
  return has_read_here() ? offset : std::min(offset, Limit(topic, queue_id, committed));
}

}  // namespace rmq::broker
