#include "store/queue/consume_queue_store.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "base/assert.h"
#include "base/buggify.h"
#include "base/marks.h"
#include "base/sim_assert.h"
#include "store/files/concurrently.h"

namespace rmq::store {
namespace {

// How long the search for a front waits for repairs, while checkpoints wait for the search.
constexpr seconds kRepairWaitUnderLock{2};

// The end of the entries of a queue, up to `end`, whose messages are synced (STORE-33).
QueueOffset SyncedEnd(const ConsumeQueue& queue, QueueOffset end, CommitLogOffset log_synced) {
  if (queue.last_offset() <= log_synced) return end;
  RMQ_REACHED("store: units wait for the sync of their messages");
  while (end > queue.written()) {
    const ConsumeQueueUnit last = queue.window().At(end + -1);
    if (!last.hole() && last.offset + last.size <= log_synced) break;
    end = end + -1;
  }
  return end;
}

}  // namespace

ConsumeQueueStore::ConsumeQueueStore(runtime::FileSystem& disk, ChecksumFiles& checksum_files,
                                     Options options)
    : layout_{.file_entries = options.file_units},
      damage_(options.damage),
      table_(layout_),
      files_(disk, {.path = std::move(options.path),
                    .layout = layout_,
                    .max_open_files = options.max_open_files,
                    .max_single_syncs = options.max_single_syncs}),
      checksums_(checksum_files, options.file_units),
      pages_(files_, checksums_),
      remover_(table_, files_, checksums_),
      removed_(options.store_directory) {}

// --- starting ---

Result<void> ConsumeQueueStore::Load(Context& ctx, const QueueLoader::Limits& limits) {
  log_begin_ = limits.log_begin;
  files_.set_after_crash(limits.cut);
  QueueLoader loader(table_, files_, checksums_, pages_, limits);
  RMQ_TRY(loader.LoadAll(ctx));
  for (const auto& [name, queue] : removed_.all()) remover_.AddLeftover(name.first, name.second);
  uncut_ = loader.TakeUncut();
  return {};
}

void ConsumeQueueStore::Restore(const QueueSnapshot& snapshot, SavedChecksums checksums, bool cut) {
  log_begin_ = snapshot.log_begin;
  files_.set_after_crash(cut);
  for (const QueueState& state : snapshot.queues) {
    const QueueRef queue = FindOrMake(state.topic, state.queue_id);
    queue->Loaded(state.first, state.min, state.max, state.last_offset);
    queue->Expire(state.min, state.front);
  }
  for (const QueueChecksums::Saved& saved : checksums) {
    if (const QueueRef queue = Find(saved.topic, saved.queue_id)) checksums_.Restore(queue, saved);
  }
}

void ConsumeQueueStore::Forget() {
  table_.ForEach([&](const QueueRef& queue) { pages_.Forget(*queue); });
  table_.RemoveAll();
  files_.ForgetAll();
  remover_.ForgetLeftovers();
  uncut_.clear();
}

Result<std::vector<QueueState>> ConsumeQueueStore::LoadExpired(Context& ctx,
                                                               const QueueLoader::Limits& limits) {
  RMQ_TRY(const auto changing, changing_files_.Lock(ctx));
  Forget();
  QueueLoader loader(table_, files_, checksums_, pages_, limits);
  RMQ_TRY(std::vector<QueueState> others, loader.LoadExpired(ctx));
  uncut_ = loader.TakeUncut();
  return others;
}

Result<void> ConsumeQueueStore::RemoveFilesOf(Context& ctx, const std::vector<QueueState>& others) {
  RMQ_TRY(const auto changing, changing_files_.Lock(ctx));
  for (const QueueState& other : others)
    RMQ_TRY(remover_.RemoveFiles(ctx, other.topic, other.queue_id));
  return {};
}

// A hole in front of `end` says in its file where it ends.
void ConsumeQueueStore::MakeExpired(const QueueRef& queue, QueueOffset end) {
  queue->Restart(end + -1);
  Append(queue, ConsumeQueueUnit::Hole());
  queue->Expire(end, CommitLogOffset{-1});
  RMQ_SIM_ASSERT(queue->expired());
}

// --- checkpoints ---

Result<void> ConsumeQueueStore::WriteBack(Context& ctx, const WriteBackLimits& limits) {
  RMQ_TRY(const auto changing, changing_files_.Lock(ctx));
  RMQ_TRY(files_.OpenRoot(ctx));
  // These come first, because new entries may need the file or the block that they repair.
  pages_.WriteRepairedPages(ctx);
  std::vector<QueueRef> dirty = table_.TakeDirty();
  // A queue that can't be written keeps no other from its file.
  Result<void> failure;
  RMQ_TRY(Concurrently(ctx, kQueueFilesAtATime, dirty, [&](Context& own, const QueueRef& queue) {
    if (queue->removed) return Result<void>();
    Result<void> written = files_.NoteWrite(queue, WriteBackQueue(own, queue, limits.log_synced));
    if (!written.has_value() && failure.has_value()) failure = std::move(written);
    return Result<void>();
  }));
  table_.FinishWriteBack(dirty, limits.hot_begin);
  return failure;
}

Result<void> ConsumeQueueStore::WriteBackQueue(Context& ctx, const QueueRef& queue,
                                               CommitLogOffset log_synced) {
  RMQ_ASSERT(changing_files_.locked());
  RMQ_TRY(remover_.RemoveLeftoverOf(ctx, *queue));
  if (queue->written() < queue->first()) {
    RMQ_REACHED("store: units expired before their file could be written");
    pages_.Forget(*queue);
    RMQ_TRY(remover_.RemoveFiles(ctx, queue->topic(), queue->queue_id()));
    queue->set_written(queue->first());
  }
  while (queue->dirty() && !queue->removed) {
    const QueueOffset file_end = layout_.FileBegin(layout_.FileOf(queue->written()) + 1);
    const QueueOffset to = SyncedEnd(*queue, std::min(queue->max(), file_end), log_synced);
    if (to == queue->written()) return {};
    // STORE-33.
    RMQ_SIM_ASSERT(queue->window().At(to + -1).offset < log_synced ||
                   queue->window().At(to + -1).hole());
    RMQ_TRY(pages_.WriteEntries(ctx, queue, to));
  }
  return {};
}

Result<void> ConsumeQueueStore::Sync(Context& ctx) {
  RMQ_TRY(const auto changing, changing_files_.Lock(ctx));
  RMQ_TRY(remover_.RemoveLeftovers(ctx));
  return files_.Sync(ctx);
}

uint64_t ConsumeQueueStore::CountedFirstSum() const {
  int64_t sum = 0;
  table_.ForEach([&](const QueueRef& queue) {
    const bool is_new = removed_.Find(queue->topic(), queue->queue_id()) != nullptr;
    if (!is_new) sum += layout_.FileOf(queue->min());
  });
  for (const auto& [name, queue] : removed_.all()) sum += layout_.FileOf(queue.min);
  return static_cast<uint64_t>(sum);
}

QueueSnapshot ConsumeQueueStore::Snapshot(CommitLogOffset position) const {
  QueueSnapshot snapshot{.position = position,
                         .log_begin = log_begin_,
                         .file_units = layout_.file_entries,
                         .queues = {}};
  snapshot.queues.reserve(queue_count());
  table_.ForEach([&](const QueueRef& queue) {
    if (queue->max().value > 0) snapshot.queues.push_back(StateOf(*queue));
  });
  return snapshot;
}

std::string ConsumeQueueStore::EncodeChecksums() const {
  std::string bytes = checksums_.EncodeHeader();
  table_.ForEach([&](const QueueRef& queue) { checksums_.AppendQueue(queue, bytes); });
  return bytes;
}

// --- truncating ---

Result<void> ConsumeQueueStore::TruncateTo(Context& ctx, CommitLogOffset end) {
  RMQ_TRY(const auto changing, changing_files_.Lock(ctx));
  if (queue_count() == 0) log_begin_ = std::min(log_begin_, end);
  std::vector<QueueRef> affected;
  table_.ForEach([&](const QueueRef& queue) {
    RMQ_ASSERT(!queue->dirty());
    if (queue->last_offset() > end) affected.push_back(queue);
  });
  return Concurrently(ctx, kQueueFilesAtATime, affected, [&](Context& own, const QueueRef& queue) {
    return TruncateQueue(own, queue, end);
  });
}

UncutQueue ConsumeQueueStore::UncutOf(const QueueRef& queue) const {
  UncutQueue uncut{queue->topic(), queue->queue_id(), queue, {}};
  // Those in front may be gone.
  const int64_t first = std::max(layout_.FileOf(queue->first()), layout_.FirstFileToKeep(*queue));
  for (int64_t file = first; layout_.FileBegin(file) < queue->written(); ++file) {
    uncut.files.push_back(file);
  }
  return uncut;
}

Result<void> ConsumeQueueStore::TruncateQueue(Context& ctx, const QueueRef& queue,
                                              CommitLogOffset end) {
  RMQ_TRY(const QueueOffset cut, FindCut(ctx, pages_, queue, end));
  CommitLogOffset last_end;
  std::vector<ConsumeQueueUnit> entries;
  for (QueueOffset at = cut; at > queue->min() && last_end.value == 0; at = at + -1) {
    entries.clear();
    RMQ_TRY(Read(&ctx, queue, at + -1, 1, entries));
    if (!entries[0].hole()) last_end = entries[0].offset + entries[0].size;
  }
  UncutQueue uncut = UncutOf(queue);
  if (cut.value == 0) {
    RMQ_REACHED("store: truncation takes all of a queue");
    ForgetQueue(queue);
    uncut.queue = nullptr;
  } else {
    RMQ_TRY(pages_.CutTo(ctx, queue, cut, last_end));
  }
  uncut_.push_back(std::move(uncut));
  return {};
}

Result<void> ConsumeQueueStore::CutFiles(Context& ctx) {
  RMQ_TRY(const auto changing, changing_files_.Lock(ctx));
  RMQ_TRY(files_.OpenRoot(ctx));
  std::vector<UncutQueue> uncut = std::move(uncut_);
  uncut_.clear();
  return Concurrently(ctx, kQueueFilesAtATime, uncut, [&](Context& own, const UncutQueue& queue) {
    return queue.queue != nullptr ? files_.Cut(own, queue.queue, queue.files)
                                  : remover_.RemoveFiles(own, queue.topic, queue.queue_id);
  });
}

Result<void> ConsumeQueueStore::CutQueueTo(Context& ctx, const QueueRef& queue, QueueOffset end) {
  RMQ_TRY(const auto changing, changing_files_.Lock(ctx));
  const UncutQueue uncut = UncutOf(queue);
  const bool is_unwritten = queue->written() <= queue->first();
  RMQ_TRY(pages_.CutTo(ctx, queue, end, queue->last_offset()));
  return is_unwritten || uncut.files.empty() ? Result<void>() : files_.Cut(ctx, queue, uncut.files);
}

// --- expiring ---

Result<std::vector<ConsumeQueueStore::Front>> ConsumeQueueStore::FindFronts(
    Context& ctx, CommitLogOffset log_begin) {
  RMQ_TRY(const auto changing, changing_files_.Lock(ctx));
  std::vector<QueueRef> queues;
  std::vector<Front> fronts;
  table_.ForEach([&](const QueueRef& queue) {
    const bool known = queue->front() >= log_begin || queue->min() == queue->max();
    if (!known) queues.push_back(queue);
  });
  const Tick repair_deadline = ctx.Now() + kRepairWaitUnderLock;
  for (const QueueRef& queue : queues) {
    RMQ_TRY(ctx.Pace());
    if (queue->removed) continue;
    // Behind its last message there is nothing to look for.
    if (queue->last_offset().value > 0 && queue->last_offset() <= log_begin) {
      RMQ_REACHED("store: all messages of a queue have expired");
      fronts.push_back({.queue = queue, .min = queue->max()});
      continue;
    }
    Result<Front> front = FindFront(ctx, pages_, queue, log_begin, repair_deadline);
    if (front.has_value()) {
      fronts.push_back(std::move(*front));
    } else if (!IsErrorOfOneQueue(front.error())) {
      return Fail(std::move(front).error());
    } else {
      // It keeps its front, because one queue that can't be read must not keep the log from
      // expiring. No snapshot may have that front.
      RMQ_REACHED("store: the front of a queue can't be found");
      files_.NoteDamage();
    }
  }
  RMQ_BUGGIFY_PAUSE(ctx, "store: queues grow while their start offsets are sought");
  return fronts;
}

Result<ConsumeQueueStore::Front> ConsumeQueueStore::FindFloor(Context& ctx, const QueueRef& queue,
                                                              CommitLogOffset floor) {
  RMQ_TRY(const auto changing, changing_files_.Lock(ctx));
  return FindFront(ctx, pages_, queue, floor, ctx.Now() + kRepairWaitUnderLock);
}

void ConsumeQueueStore::SetFronts(const std::vector<Front>& fronts, CommitLogOffset log_begin) {
  for (const Front& front : fronts) {
    ConsumeQueue& queue = *front.queue;
    if (queue.removed || front.min < queue.min()) continue;
    RMQ_SIM_ASSERT(front.min <= queue.max());
    // What was its end may have a message by now.
    const bool unknown = front.position.value < 0 && front.min < queue.max();
    RMQ_SOMETIMES("store: an expired queue got a message meanwhile", unknown);
    queue.Expire(front.min, unknown ? CommitLogOffset{-1} : front.position);
  }
  log_begin_ = std::max(log_begin_, log_begin);
}

Result<void> ConsumeQueueStore::Expire(Context& ctx, CommitLogOffset log_begin) {
  if (log_begin <= log_begin_) return {};
  RMQ_TRY(const std::vector<Front> fronts, FindFronts(ctx, log_begin));
  SetFronts(fronts, log_begin);
  return {};
}

std::vector<ConsumeQueueStore::QueueRef> ConsumeQueueStore::QueuesWithExpiredFiles() const {
  std::vector<QueueRef> queues;
  table_.ForEach([&](const QueueRef& queue) {
    if (layout_.FileOf(queue->first()) < layout_.FirstFileToKeep(*queue)) queues.push_back(queue);
  });
  return queues;
}

Result<void> ConsumeQueueStore::RemoveExpired(Context& ctx, const QueueRef& queue) {
  RMQ_TRY(const auto changing, changing_files_.Lock(ctx));
  if (queue->removed) return {};
  const QueueOffset first = layout_.FileBegin(layout_.FirstFileToKeep(*queue));
  if (files_.IsUnwritten(*queue) && queue->written() < first) {
    // All of its files go before the next one is written.
    queue->set_first(first);
    return {};
  }
  RMQ_TRY(files_.RemoveExpired(ctx, queue));
  checksums_.RemoveExpired(ctx, *queue);
  return {};
}

// --- removing ---

void ConsumeQueueStore::ForgetQueue(const QueueRef& queue) {
  table_.Remove(queue);
  pages_.Forget(*queue);
}

Result<void> ConsumeQueueStore::RemoveTopic(Context& ctx, std::string_view topic,
                                            UniqueFunction<Result<void>(Context&)> note_deletion) {
  RMQ_TRY(const auto changing, changing_files_.Lock(ctx));
  const std::vector<QueueRef> queues = QueuesOf(topic);
  if (queues.empty()) return {};
  for (const QueueRef& queue : std::views::reverse(queues)) {
    ForgetQueue(queue);
    remover_.AddLeftover(queue->topic(), queue->queue_id());
  }
  RMQ_SIM_ASSERT(QueuesOf(topic).empty());
  // New queues of the topic must not find the old files, so these go even if the call fails.
  Result<void> noted = note_deletion(ctx);
  // Without the note the deletion has failed, and a start has to bring the queues back.
  if (noted.has_value()) {
    for (const QueueRef& queue : queues) removed_.Add(StateOf(*queue));
    removed_.Save(ctx);
  }
  Context finishing = ctx.WithoutEnd();
  for (const QueueRef& queue : queues) RMQ_TRY(remover_.RemoveLeftoverOf(finishing, *queue));
  RMQ_TRY(remover_.RemoveTopicDirectory(finishing, queues.front()->topic(), queues));
  return noted;
}

// The lock keeps a write-back from removing their files before the record is saved.
Result<std::vector<ConsumeQueueStore::QueueRef>> ConsumeQueueStore::ForgetAndRecord(
    Context& ctx, const std::vector<QueueRef>& queues, const QueuePredicate& may_go,
    const QueueCallback& forgotten) {
  RMQ_TRY(const auto changing, changing_files_.Lock(ctx));
  std::vector<QueueRef> gone;
  for (const QueueRef& queue : queues) {
    if (queue->removed || queue->next() != queue->max() || !may_go(*queue)) continue;
    ForgetQueue(queue);
    remover_.AddLeftover(queue->topic(), queue->queue_id());
    removed_.Add(StateOf(*queue));
    forgotten(*queue);
    gone.push_back(queue);
  }
  if (!gone.empty()) removed_.Save(ctx);
  return gone;
}

Result<void> ConsumeQueueStore::ForgetQueues(Context& ctx, const std::vector<QueueRef>& queues,
                                             const QueuePredicate& may_go) {
  RMQ_TRY(ForgetAndRecord(ctx, queues, may_go, [](const ConsumeQueue&) {}));
  return {};
}

Result<int> ConsumeQueueStore::RemoveQueues(Context& ctx, const std::vector<QueueRef>& queues,
                                            const QueuePredicate& may_go,
                                            const QueueCallback& forgotten) {
  RMQ_TRY(const std::vector<QueueRef> gone, ForgetAndRecord(ctx, queues, may_go, forgotten));
  for (const QueueRef& queue : gone) {
    RMQ_REACHED("store: an expired queue is removed");
    // Write-backs get their turn between two queues.
    RMQ_TRY(const auto changing, changing_files_.Lock(ctx));
    RMQ_TRY(remover_.RemoveLeftoverOf(ctx, *queue));
    RMQ_TRY(remover_.RemoveDirectory(ctx, *queue));
  }
  return static_cast<int>(gone.size());
}

Result<void> ConsumeQueueStore::RestartQueue(Context& ctx, const QueueRef& queue, QueueOffset at) {
  RMQ_TRY(const auto changing, changing_files_.Lock(ctx));
  RMQ_REACHED("store: a queue starts over");
  const QueueState former = StateOf(*queue);
  pages_.Forget(*queue);
  queue->Restart(at);
  queue->Unlink();
  removed_.Add(former);
  // No checkpoint counts a queue that never had an entry. A new replica restarts each of its own.
  if (former.max.value > 0) removed_.Save(ctx);
  return files_.NoteWrite(queue, remover_.RemoveFiles(ctx, queue->topic(), queue->queue_id()));
}

// --- repairing ---

Result<void> ConsumeQueueStore::CheckSuspects(Context& ctx) {
  Result<void> outcome;
  for (const auto& [queue, file] : files_.TakeSuspects()) {
    Result<void> checked = pages_.CheckFile(ctx, queue, file);
    if (checked.has_value()) checked = FindFrontAgain(ctx, queue);
    RMQ_SOMETIMES("store: a file of a queue can be read again", checked.has_value());
    if (checked.has_value()) continue;
    files_.NoteSuspect(queue, file);
    outcome = std::move(checked);
  }
  return outcome;
}

// Messages may have expired while their entries could not be read.
Result<void> ConsumeQueueStore::FindFrontAgain(Context& ctx, const QueueRef& queue) {
  RMQ_TRY(const auto changing, changing_files_.Lock(ctx));
  if (queue->removed) return {};
  // HA-15: the first message is corrupt, not expired. Readers must not begin behind its hole.
  if (damage_ != nullptr && queue->front() >= log_begin_ &&
      damage_->Find(queue->front()) != nullptr) {
    return {};
  }
  // If it meets a bad page, that file is a suspect, and its check comes here again.
  const Result<Front> front = FindFront(ctx, pages_, queue, log_begin_, QueuePages::kNoRepair);
  if (front.has_value()) SetFronts({*front}, log_begin_);
  return {};
}

Result<bool> ConsumeQueueStore::LacksEntry(Context& ctx, const QueueRef& queue, QueueOffset at) {
  if (at < queue->min() || at >= queue->max()) return true;
  std::vector<ConsumeQueueUnit> entries;
  RMQ_TRY(Read(&ctx, queue, at, 1, entries));
  return !entries.empty() && entries[0].hole();
}

Result<void> ConsumeQueueStore::RestoreEntry(Context& ctx, const QueueRef& queue, QueueOffset at,
                                             const ConsumeQueueUnit& entry, int64_t most_holes) {
  RMQ_TRY(const auto changing, changing_files_.Lock(ctx));
  if (queue->removed || entry.offset < log_begin_) return {};
  if (queue->next() == QueueOffset{0}) queue->Restart(at);
  if (queue->first() - at > most_holes || at - queue->max() > most_holes) return {};
  if (at >= queue->max()) {
    // Later messages that have such offsets, or smaller ones, keep them.
    if (queue->next() > queue->max() || queue->last_offset() > entry.offset) return {};
    while (queue->max() < at) Append(queue, ConsumeQueueUnit::Hole());
    Append(queue, entry);
    RMQ_SIM_ASSERT(queue->window().At(at) == entry);
    return {};
  }
  if (at < queue->first()) RMQ_TRY(pages_.ExtendFront(ctx, queue, at));
  if (at < queue->written()) {
    const PageRepairs::Restored restored{.at = at, .entry = entry, .life = queue->life()};
    RMQ_TRY(pages_.repairs().Submit(
        ctx, {.queue = queue, .page = checksums_.PageBegin(at), .restored = restored}, kNever));
  }
  queue->Restored(at, entry);
  return {};
}

}  // namespace rmq::store
