#include "broker/tables/recovered_ends.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/marks.h"
#include "runtime/remove_file.h"
#include "store/files/state_file.h"
#include "wire/json_bean.h"
#include "wire/json_file.h"

namespace rmq::broker {
namespace {

constexpr store::StateFile kFile{"recoveredEnds.json", store::StateFile::Policy::kDerived};
// With these empty files, earlier releases say what PrimaryState has two fields for.
constexpr std::string_view kUnnotedFile = "recoveredEnds.unnoted";
constexpr std::string_view kAcceptedLossFile = "recoveredEnds.accepted";
// For so long readers of a deleted topic may come back.
constexpr hours kDeletedTopicIsKnown{24};

bool IsForgotten(WallTime deleted, WallTime now) {
  return now.ms - deleted.ms > kDeletedTopicIsKnown / milliseconds(1);
}

// A full disk needs a broker that starts, and makes space.
Result<void> UnlessDiskIsFull(Result<void> written) {
  if (!written.has_value() && written.error().code() == ErrorCode::kNoSpace) return {};
  return written;
}

// Moves what the empty files of an earlier release say into the primary file.
Result<void> TakeOverMarks(Context& ctx, store::PrimaryFile& primary) {
  RMQ_TRY(const auto entries, primary.directory().List(ctx));
  const auto has = [&](std::string_view name) {
    return std::ranges::count(entries, name, &runtime::DirectoryEntry::name) > 0;
  };
  if (!has(kUnnotedFile) && !has(kAcceptedLossFile)) return {};
  RMQ_TRY(primary.Update(ctx, [&](store::PrimaryState& state) {
    state.ends_are_unnoted |= has(kUnnotedFile);
    state.loss_is_accepted |= has(kAcceptedLossFile);
  }));
  RMQ_TRY(runtime::RemoveDurably(ctx, primary.directory(), kUnnotedFile));
  return runtime::RemoveDurably(ctx, primary.directory(), kAcceptedLossFile);
}

}  // namespace

Result<std::optional<RecoveredEnds::Note>> RecoveredEnds::ReadNote(Context& ctx, runtime::Log& log,
                                                                   runtime::Directory& directory) {
  std::optional<Note> last;
  RMQ_TRY(kFile.Load(ctx, log, directory, [&](std::string_view text) {
    auto note = wire::FromJsonFile<Note>(text);
    if (!note.has_value()) return Result<void>(Fail(std::move(note).error()));
    last = *std::move(note);
    return Result<void>();
  }));
  return last;
}

Result<void> RecoveredEnds::ExpectLoss(Context& ctx, const store::PrimaryFile& primary) {
  Result<void> noted = primary.UpdateUnopened(
      ctx, [](store::PrimaryState& state) { state.loss_is_accepted = true; });
  if (noted.has_value()) return {};
  // A new store has no readers, and one that is in use will not open.
  const ErrorCode code = noted.error().code();
  if (code == ErrorCode::kNotFound || code == ErrorCode::kAlreadyExists) return {};
  return UnlessDiskIsFull(std::move(noted));
}

Result<void> RecoveredEnds::Begin(Context& ctx, runtime::Runtime& runtime,
                                  const store::MessageStore& store, const Start& start) {
  store_ = &store;
  RMQ_TRY(primary_.Load(ctx));
  RMQ_TRY(UnlessDiskIsFull(TakeOverMarks(ctx, primary_)));
  const store::PrimaryState noted = primary_.state();
  RMQ_TRY(std::optional<Note> last, ReadNote(ctx, runtime.log(), primary_.directory()));
  if (last.has_value()) last->told_earlier = last->has_known_loss();
  if (noted.ends_are_unnoted) {
    if (!last.has_value()) last = Note{};
    last->lost = last->untold = true;
    last->ends.clear();
  }
  const std::string boot_id = runtime.boot_id();
  // If both files have a boot id, either may be the later one.
  const auto in_note =
      last.has_value() && last->boot_id.has_value() ? last->boot_id : noted.boot_id;
  const bool same_boot =
      !boot_id.empty() && in_note == boot_id && noted.boot_id.value_or(boot_id) == boot_id;
  const bool was_async =
      !start.sync_flush || noted.async_flush || (last.has_value() && last->async_flush == true);
  RMQ_SOMETIMES("broker: a kill has lost nothing", start.aborted && was_async && same_boot);
  const bool loses =
      start.accepts_loss || noted.loss_is_accepted || (start.aborted && was_async && !same_boot);
  const bool has_lost = last.has_value() && last->lost;
  RMQ_SOMETIMES("broker: readers may come back from before the last run", has_lost);

  note_ = {.lost = loses || has_lost,
           .untold = loses || (last.has_value() && last->untold),
           .told_earlier = last.has_value() && last->told_earlier,
           .ends = {},
           .deleted = {}};
  if (has_lost) earlier_loss_ = last;
  if (note_.lost) TakeEnds(ctx.Now());
  if (last.has_value()) {
    const WallTime now = runtime.clock().WallNow();
    for (const auto& [topic, deleted] : last->deleted) {
      // If it was made again, most of its readers have been told.
      if (!store.Queues(topic).empty() || IsForgotten(WallTime{deleted}, now)) continue;
      TopicDeleted(topic, ctx.Now(), WallTime{deleted});
    }
  }
  const bool is_as_it_was = last.has_value() && !last->boot_id.has_value() && !note_.lost &&
                            !last->lost && last->deleted == note_.deleted;
  const Result<void> saved = is_as_it_was ? Result<void>() : Save(ctx);
  RMQ_TRY(UnlessDiskIsFull(saved));
  // Last: the new boot id hides a power cut from the next start.
  return UnlessDiskIsFull(primary_.Update(ctx, [&](store::PrimaryState& state) {
    state.boot_id = boot_id;
    state.async_flush = !start.sync_flush;
    state.ends_are_unnoted |= loses && !saved.has_value();
  }));
}

void RecoveredEnds::TakeEnds(Tick now) {
  until_ = now + kWindow;
  ends_taken_.NotifyAll();
  for (const std::string& topic : store_->Topics()) {
    Topic& known = topics_[topic];
    const bool was_deleted = known.deleted && now < known.until;
    known = {.until = until_, .deleted = was_deleted, .queues = {}};
    for (const store::QueueInfo& queue : store_->Queues(topic)) {
      int64_t end = was_deleted ? 0 : queue.max.value;
      if (earlier_loss_) end = std::min(end, earlier_loss_->ends[topic][queue.queue_id]);
      note_.ends[topic][queue.queue_id] = end;
      known.queues[queue.queue_id].end = QueueOffset{end};
    }
  }
}

Result<void> RecoveredEnds::NoteLoss(Context& ctx) {
  note_.lost = true;
  note_.ends.clear();
  TakeEnds(ctx.Now());
  earlier_loss_ = note_;
  return Save(ctx);
}

Result<void> RecoveredEnds::LossIsKnown(Context& ctx, bool forget) {
  const bool forgets = forget && note_.lost;
  if (!std::exchange(note_.untold, false) && !forgets) return {};
  if (forgets) {
    note_.lost = false;
    note_.ends.clear();
    earlier_loss_.reset();
    std::erase_if(topics_, [&](const auto& topic) { return topic.second.until == until_; });
    until_ = Tick{};
  }
  return UnlessDiskIsFull(Save(ctx));  // On a full disk the next start tells it again.
}

Result<void> RecoveredEnds::Save(Context& ctx) {
  RMQ_TRY(const auto guard, saving_.Lock(ctx));
  RMQ_TRY(kFile.Save(ctx, primary_.directory(), wire::ToJson(note_)));
  return UnlessDiskIsFull(primary_.Update(ctx, [](store::PrimaryState& state) {
    state.ends_are_unnoted = state.loss_is_accepted = false;
  }));
}

void RecoveredEnds::DiskHasFailed(Context& ctx) {
  RMQ_REACHED("broker: the next run is to learn that the disk has failed");
  const auto forget_boot = [](store::PrimaryState& state) { state.boot_id = ""; };
  static_cast<void>(store_ != nullptr ? primary_.Update(ctx, forget_boot)
                                      : primary_.UpdateUnopened(ctx, forget_boot));
}

Result<void> RecoveredEnds::BeginAsyncFlush(Context& ctx) {
  return primary_.Update(ctx, [](store::PrimaryState& state) { state.async_flush = true; });
}

void RecoveredEnds::ForgetInTime(Context& ctx) {
  for (;;) {
    while (!note_.lost) {
      if (!ends_taken_.Wait(ctx).has_value()) return;
    }
    if (!ctx.SleepUntil(until_).has_value()) return;
    if (ctx.Now() < until_) continue;
    std::erase_if(topics_, [&](const auto& topic) { return topic.second.until <= ctx.Now(); });
    // If it fails, the next run sends readers back who need not go.
    note_.lost = false;
    note_.ends.clear();
    earlier_loss_.reset();
    static_cast<void>(Save(ctx));
  }
}

void RecoveredEnds::TopicDeleted(std::string_view topic, Tick now, WallTime wall_now) {
  std::erase_if(topics_, [&](const auto& other) { return other.second.until <= now; });
  std::erase_if(note_.deleted,
                [&](const auto& other) { return IsForgotten(WallTime{other.second}, wall_now); });
  topics_.insert_or_assign(
      std::string(topic),
      Topic{.until = now + kDeletedTopicIsKnown, .deleted = true, .unread = true, .queues = {}});
  note_.deleted.insert_or_assign(std::string(topic), wall_now.ms);
}

void RecoveredEnds::TopicIsInUse(std::string_view topic, const runtime::Clock& clock) {
  const auto found = topics_.find(topic);
  if (found == topics_.end() || !std::exchange(found->second.unread, false)) return;
  found->second.until = std::min(found->second.until, clock.Now() + kWindow);
}

std::set<std::string> RecoveredEnds::RecentDeletions(Tick now) const {
  std::set<std::string> recent;
  for (const auto& [name, topic] : topics_) {
    if (!topic.deleted || now >= topic.until) continue;
    // HA-6: a replica does not wait a day for the first reader of a topic that has messages again.
    const bool is_old = topic.unread && topic.until - now < kDeletedTopicIsKnown - kWindow &&
                        !store_->Queues(name).empty();
    if (!is_old) recent.insert(name);
  }
  return recent;
}

bool RecoveredEnds::Watches(std::string_view topic, Tick now) const {
  const auto found = topics_.find(topic);
  return now < (found == topics_.end() ? until_ : found->second.until);
}

std::optional<QueueOffset> RecoveredEnds::TakeBack(std::string_view reader, uint64_t connection,
                                                   std::string_view topic, int32_t queue_id,
                                                   QueueOffset from,
                                                   std::optional<QueueOffset> committed, Tick now) {
  auto found = topics_.find(topic);
  if (found != topics_.end() && now < found->second.until &&
      std::exchange(found->second.unread, false)) {
    found->second.until = now + kWindow;
  }
  if (!Watches(topic, now)) return std::nullopt;
  if (found == topics_.end()) {
    found = topics_.emplace(std::string(topic), Topic{.until = until_, .queues = {}}).first;
  }
  Queue& queue = found->second.queues[queue_id];
  const auto seen = queue.readers.find(reader);
  if (seen != queue.readers.end()) {
    if (MayHaveReadHere(seen->second, connection, from, now)) return std::nullopt;
    seen->second.connections.erase(connection);
  }
  QueueOffset limit = std::max(queue.end, committed.value_or(queue.end));
  if (from > limit) {
    // What had these offsets after the start may have expired.
    limit = std::max(limit, store_->MinOffset(topic, queue_id).value_or(limit));
  }
  if (from > limit) return limit;
  queue.readers[std::string(reader)].connections.insert(connection);
  Answered(reader, topic, queue_id);
  return std::nullopt;
}

void RecoveredEnds::Answered(std::string_view reader, std::string_view topic, int32_t queue_id) {
  const auto found = topics_.find(topic);
  if (found == topics_.end()) return;
  auto& readers = found->second.queues[queue_id].readers;
  if (const auto seen = readers.find(reader); seen != readers.end()) {
    seen->second.offered = store_->MaxOffset(topic, queue_id).value_or(QueueOffset{});
  }
}

bool RecoveredEnds::MayHaveReadHere(const Reader& reader, uint64_t connection, QueueOffset offset,
                                    Tick now) const {
  return reader.connections.contains(connection) &&
         (offset <= reader.offered || !loss_is_recent(now));
}

QueueOffset RecoveredEnds::Trusted(std::string_view reader, uint64_t connection,
                                   std::string_view topic, int32_t queue_id, QueueOffset offset,
                                   std::optional<QueueOffset> committed, Tick now) const {
  const auto found = topics_.find(topic);
  if (!Watches(topic, now)) return offset;
  // A queue without a recovered end was empty at the loss.
  const QueueOffset of_empty_queue = std::min(offset, committed.value_or(QueueOffset{}));
  if (found == topics_.end()) return of_empty_queue;
  const auto queue = found->second.queues.find(queue_id);
  if (queue == found->second.queues.end()) return of_empty_queue;
  const auto& [end, readers] = queue->second;
  const auto seen = readers.find(reader);
  const bool known =
      seen != readers.end() && MayHaveReadHere(seen->second, connection, offset, now);
  return known ? offset : std::min(offset, std::max(end, committed.value_or(end)));
}

}  // namespace rmq::broker
