#include "store/local_message_store.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/buggify.h"
#include "base/marks.h"
#include "base/sim_assert.h"
#include "base/work.h"
#include "runtime/channel.h"
#include "runtime/log_event.h"
#include "runtime/replace_file.h"
#include "store/queue/queue_snapshot.h"
#include "store/recovery/recovery.h"
#include "store/recovery/truncation.h"
#include "store/visit_messages.h"

namespace rmq::store {

using runtime::OpenMode;

namespace {

constexpr std::string_view kAbortFile = "abort";
constexpr std::string_view kLockFile = "lock";
constexpr seconds kMostIndexingAtTheEnd{5};

// RETAIN-9. Repeats `read` if a file has gone meanwhile. Its messages may be in another one now.
template <typename Read>
auto ReadStably(const StoreState& state, const Read& read) {
  for (;;) {
    const CommitLogOffset begin = state.log->min_offset();
    const uint64_t file_changes = state.extracts.file_changes();
    auto result = read();
    if (state.log->min_offset() == begin && state.extracts.file_changes() == file_changes) {
      return result;
    }
    RMQ_REACHED("store: messages expired under their reader");
  }
}

}  // namespace

Result<std::unique_ptr<MessageStore>> MessageStore::Open(Context& ctx, runtime::Runtime& runtime,
                                                         StoreOptions options) {
  const auto open = [&]() -> Result<std::unique_ptr<MessageStore>> {
    auto store = std::make_unique<LocalMessageStore>(ctx.executor(), runtime, options);
    RMQ_TRY(store->Start(ctx));
    return store;
  };
  Result<std::unique_ptr<MessageStore>> opened = open();
  // The first attempt has made the disk agree with the page cache (STORE-71), or has waited until
  // the disk could be read again (STORE-91).
  return opened.has_value() || opened.error().code() != ErrorCode::kWouldBlock ? std::move(opened)
                                                                               : open();
}

LocalMessageStore::LocalMessageStore(runtime::Executor& executor, runtime::Runtime& runtime,
                                     StoreOptions options)
    : state_(runtime, executor, std::move(options)),
      appender_(state_,
                [this](const MessageArrival& arrival) {
                  for (ArrivalCallback& arrived : arrived_) arrived(arrival);
                }),
      checkpointer_(state_, appender_),
      records_(state_),
      mender_(state_, appender_, checkpointer_),
      reader_(state_, records_, mender_),
      indexer_(state_, appender_, reader_),
      retention_(state_, appender_, checkpointer_, reader_, [this](const Expiry& expiry) {
        for (ExpiryCallback& expiring : expiring_) expiring(expiry);
      }) {}

// --- opening and closing ---

Result<void> LocalMessageStore::Start(Context& ctx) {
  RMQ_TRY(OpenDirectory(ctx));
  RMQ_TRY(CheckCheckpointIsReadable(ctx));
  RMQ_TRY(auto checkpoint,
          ReadCheckpoint(ctx, *state_.directory, state_.options.commit_log_file_size));
  RMQ_TRY(const auto entries, state_.directory->List(ctx));
  was_aborted_ =
      std::ranges::any_of(entries, [](const auto& entry) { return entry.name == kAbortFile; });
  Recovery recovery(state_, std::move(checkpoint), was_aborted_);
  RMQ_TRY(recovery.Run(ctx));
  RMQ_TRY(state_.extracts.Load(ctx, *state_.log, state_.options.accept_data_loss));
  state_.disk.Watch(*state_.log, state_.positions, state_.extracts.bytes_on_disk(),
                    state_.options.root);
  RMQ_TRY(CheckDiskSize(ctx));
  RMQ_TRY(state_.checkpoint, CheckpointFile::Open(ctx, *state_.directory));
  // In this order: a checkpoint that says "clean" must not meet a running store.
  RMQ_TRY(MarkRunning(ctx));
  RMQ_TRY(checkpointer_.Write(ctx, /*clean_exit=*/false));
  // Last: on a full disk the others need the space that a crash has left in the log's last file.
  RMQ_TRY(state_.log->Reserve(ctx, state_.positions.written()));
  RMQ_LOG(state_.runtime.log(), kInfo, "store", "{} is open: log {} to {}, {} queues",
          state_.options.root, state_.log->min_offset().value, state_.positions.readable().value,
          state_.queues->queue_count());

  appender_.Start(gate_);
  state_.executor.Spawn(gate_, "store queues", [this](Context& own) { checkpointer_.Run(own); });
  if (state_.index != nullptr) {
    state_.executor.Spawn(gate_, "store index", [this](Context& own) { indexer_.Run(own); });
  }
  state_.executor.Spawn(gate_, "store file check",
                        [this](Context& own) { mender_.CheckFiles(own); });
  state_.queues->pages().repairs().Open();
  state_.executor.Spawn(gate_, "store page repair",
                        [this](Context& own) { mender_.RepairPages(own); });
  state_.executor.Spawn(upkeep_gate_, "store retention",
                        [this](Context& own) { retention_.Run(own); });
  state_.executor.Spawn(upkeep_gate_, "store floors",
                        [this](Context& own) { floor_keeper_.Run(own); });
  state_.executor.Spawn(upkeep_gate_, "store scrubber",
                        [this](Context& own) { scrubber_.Run(own); });
  return {};
}

// SPACE-9. A store that has records must open, so that they can be read.
Result<void> LocalMessageStore::CheckDiskSize(Context& ctx) {
  static_cast<void>(state_.disk.Measure(ctx));  // Retention reports it if this keeps failing.
  const Result<void> checked = state_.disk.CheckSize();
  if (checked.has_value() || state_.log->empty()) return checked;
  RMQ_LOG(state_.runtime.log(), kWarn, "store", "{}", checked.error().message());
  return {};
}

Result<void> LocalMessageStore::OpenDirectory(Context& ctx) {
  RMQ_TRY(state_.directory,
          state_.runtime.files().OpenDirectory(ctx, state_.options.root, /*create=*/true));
  RMQ_TRY(lock_, state_.directory->Lock(ctx, kLockFile));
  RMQ_TRY(const auto file, state_.directory->Open(ctx, kLockFile, OpenMode::kCreate));
  // Not again: a page that is written in part has to be read, and the disk may have lost it.
  RMQ_TRY(const uint64_t size, file->Size(ctx));
  return size > 0 ? Result<void>() : runtime::WriteFully(ctx, *file, 0, AsBytes("lock"));
}

// STORE-91: a bad sector below it would keep the store closed for ever.
Result<void> LocalMessageStore::CheckCheckpointIsReadable(Context& ctx) {
  constexpr std::string_view kName = "checkpoint";
  const Result<std::string> read = ReadBeforeGivingUp(
      ctx, state_, [&] { return runtime::ReadWholeFile(ctx, *state_.directory, kName); });
  if (read.has_value() || read.error().code() != ErrorCode::kIoError) return {};
  RMQ_TRY(AcceptLossOfFile(state_, read.error()));
  return state_.directory->Remove(ctx, kName);
}

Result<void> LocalMessageStore::MarkRunning(Context& ctx) {
  RMQ_TRY(const auto file, state_.directory->Open(ctx, kAbortFile, OpenMode::kCreate));
  RMQ_TRY(file->Truncate(ctx, 0));
  const std::string pid = fmt::format("{}", state_.runtime.process_id());
  const Result<void> written = runtime::WriteFully(ctx, *file, 0, AsBytes(pid));
  RMQ_SOMETIMES("store: no space to mark the store as running", !written.has_value());
  // That the file is there is what counts, and a full disk needs a store that makes space.
  if (!written.has_value() && written.error().code() != ErrorCode::kNoSpace) return written;
  RMQ_TRY(file->SyncAll(ctx));
  return state_.directory->Sync(ctx);
}

Result<void> LocalMessageStore::Close(Context& ctx) {
  return Shut(ctx, /*clean_exit=*/true);
}

void LocalMessageStore::Abort(Context& ctx) {
  static_cast<void>(Shut(ctx, /*clean_exit=*/false));
}

Result<void> LocalMessageStore::Shut(Context& ctx, bool clean_exit) {
  if (closed_) return {};
  closed_ = true;
  upkeep_gate_.Close(ctx);
  Result<void> result = appender_.Drain(ctx);
  if (result.has_value() && clean_exit) result = MarkCleanExit(ctx);
  gate_.Close(ctx);
  lock_.reset();
  return result;
}

Result<void> LocalMessageStore::WaitForFailure(Context& ctx) {
  while (!state_.failure.has_value()) RMQ_TRY(state_.failed.Wait(ctx));
  return {};
}

Result<void> LocalMessageStore::MarkCleanExit(Context& ctx) {
  // What it does not get done now it does after the next start.
  if (state_.index != nullptr) {
    Context patient = ctx.WithTimeout(kMostIndexingAtTheEnd);
    static_cast<void>(indexer_.CatchUp(patient));
  }
  static_cast<void>(state_.log->RemoveExpired(ctx));  // RETAIN-11
  RMQ_TRY(checkpointer_.Write(ctx, /*clean_exit=*/true));
  RMQ_TRY(state_.directory->Remove(ctx, kAbortFile));
  return state_.directory->Sync(ctx);
}

// --- truncating ---

Result<void> LocalMessageStore::TruncateTo(Context& ctx, CommitLogOffset end) {
  RMQ_BUGGIFY_PAUSE(ctx, "store: a truncation is slow");
  // KEPT-33: the next log may have other messages at the same offsets.
  if (end == CommitLogOffset{}) RMQ_TRY(state_.extracts.RemoveAll(ctx));
  RMQ_TRY(const auto indexing, indexer_.Lock(ctx));
  RMQ_TRY(const auto checkpointing, checkpointer_.Lock(ctx));
  RMQ_TRY(appender_.Hold(ctx));
  Result<void> truncated;
  const bool empties = end == CommitLogOffset{};
  if ((end < state_.log->min_offset() && !empties) || end > state_.positions.written()) {
    truncated = Fail(ErrorCode::kInvalidArgument,
                     fmt::format("{} is not within the log, {} to {}", end.value,
                                 state_.log->min_offset().value, state_.positions.written().value));
  } else if (end < state_.positions.written()) {
    truncated = TruncateHeld(ctx, end);
    RMQ_SOMETIMES("store: truncation fails half-way", !truncated.has_value());
    // Half of it may be done.
    if (!truncated.has_value()) appender_.FailStore(truncated.error());
    appender_.LogWasCut();
  }
  RMQ_SIM_ASSERT(!truncated.has_value() || state_.positions.written() == end);
  appender_.Resume();
  state_.published.NotifyAll();
  indexer_.LogWasCut();
  return truncated;
}

Result<void> LocalMessageStore::TruncateHeld(Context& ctx, CommitLogOffset end) {
  RMQ_TRY(checkpointer_.ForgetQueueSnapshot(ctx));
  // What stays must be in the files, since the checkpoint says so before the log is cut.
  RMQ_TRY(appender_.SyncLog(ctx));
  RMQ_TRY(checkpointer_.WriteQueuesBack(ctx));
  RMQ_TRY(state_.queues->Sync(ctx));
  if (const auto unwritten = state_.queues->UnwrittenQueues(); !unwritten.empty()) {
    return Fail(unwritten[0].why);
  }
  Truncation truncation(state_);
  if (end < state_.log->min_offset()) RMQ_TRY(truncation.DropExpired(ctx));
  state_.positions.HideFrom(end);
  RMQ_BUGGIFY_PAUSE(ctx, "store: a cut has hidden messages that still have queue entries");
  RMQ_TRY(state_.queues->TruncateTo(ctx, end));
  RMQ_TRY(const WallTime last_time, truncation.NewestTime(ctx));
  RMQ_TRY(truncation.To(ctx, {.end = end,
                              .last_time = last_time,
                              .queues_end = end,
                              .queues_begin = state_.queues->log_begin()}));
  RMQ_LOG(state_.runtime.log(), kWarn, "store", "the log was truncated to {}", end.value);
  return checkpointer_.WriteLocked(ctx, /*clean_exit=*/false);
}

// --- putting ---

void LocalMessageStore::PutAsync(MessageToStore message, PutCallback done) {
  struct OnePut final : PutRun {
    OnePut(MessageToStore&& own_message, PutCallback&& callback)
        : message(std::move(own_message)), done(std::move(callback)), put(PutView::Of(message)) {}
    void Decided(std::span<PutView> /*puts*/) override { done(std::move(put.result)); }

    MessageToStore message;
    PutCallback done;
    PutView put;
  };
  const auto run = std::make_shared<OnePut>(std::move(message), std::move(done));
  PutAll(run, {&run->put, 1});
}

void LocalMessageStore::PutAll(const std::shared_ptr<PutRun>& run, std::span<PutView> puts) {
  appender_.Submit({run, puts});
}

Result<PutResult> LocalMessageStore::Put(Context& ctx, MessageToStore message) {
  // Outlives a caller that gives up.
  auto answer = std::make_shared<runtime::Future<Result<PutResult>>>();
  PutAsync(std::move(message),
           [answer](Result<PutResult> result) { answer->Set(std::move(result)); });
  RMQ_TRY(Result<PutResult> * result, answer->Get(ctx));
  RMQ_BUGGIFY_PAUSE(ctx, "store: a writer learns late of its put");
  return std::move(*result);
}

// --- reading ---

Result<GetResult> LocalMessageStore::Get(Context& ctx, const GetRequest& request) {
  RMQ_BUGGIFY_PAUSE(ctx, "store: a read of a queue is slow");
  return Counted(request, ReadStably(state_, [&] { return reader_.Get(&ctx, request); }));
}

Result<GetResult> LocalMessageStore::TryGet(const GetRequest& request) {
  return Counted(request, reader_.Get(nullptr, request));
}

Result<GetResult> LocalMessageStore::Counted(const GetRequest& request, Result<GetResult> result) {
  if (result.has_value()) CountWork(1 + result->message_count);
  if (!result.has_value() || request.topic == kMetadataTopic) return result;
  const bool found = result->status == GetStatus::kFound;
  ++(found ? state_.counters.get_found_count : state_.counters.get_missed_count);
  state_.counters.get_message_count += result->message_count;
  return result;
}

bool LocalMessageStore::IsHidden(const wire::StoredMessage& message) const {
  return message.physical_offset >= state_.positions.committed() ||
         message.physical_offset < state_.floors.Of(message.topic);
}

Result<Bytes> LocalMessageStore::MessageAt(Context& ctx, CommitLogOffset offset) {
  RMQ_BUGGIFY_PAUSE(ctx, "store: a read of one message is slow");
  CountWork(1);
  RMQ_TRY(Bytes record, ReadStably(state_, [&] { return reader_.MessageAt(ctx, offset); }));
  const auto message = wire::DecodeStoredMessage(record.view());
  if (offset >= state_.positions.committed() ||
      (message.has_value() && (message->topic == kMetadataTopic || IsHidden(*message)))) {
    return Fail(ErrorCode::kNotFound, fmt::format("no message begins at {}", offset.value));
  }
  return record;
}

Result<QueryResult> LocalMessageStore::Query(Context& ctx, std::string_view topic,
                                             std::string_view key, int32_t max, WallTime begin,
                                             WallTime end) {
  RMQ_BUGGIFY_PAUSE(ctx, "store: a search by key is slow");
  const auto query = [&]() -> Result<QueryResult> {
    RMQ_TRY(QueryResult in_log, indexer_.Query(ctx, topic, key, max, begin, end));
    if (state_.extracts.keeps_nothing() || max <= 0) return in_log;
    const auto wanted = static_cast<size_t>(std::min(max, state_.options.max_query_count));
    RMQ_TRY(const std::vector<Bytes> kept,
            reader_.kept().Query(ctx, topic, key, wanted - in_log.messages.size(), begin, end));
    in_log.messages.insert(in_log.messages.begin(), kept.rbegin(), kept.rend());
    return in_log;
  };
  RMQ_TRY(QueryResult found, ReadStably(state_, query));
  std::erase_if(found.messages, [&](const Bytes& record) {
    const auto message = wire::DecodeStoredMessage(record.view());
    return message.has_value() && IsHidden(*message);
  });
  return found;
}

Result<void> LocalMessageStore::ForEachMessage(Context& ctx, CommitLogOffset from,
                                               const Visitor& visit) {
  RMQ_BUGGIFY_PAUSE(ctx, "store: a scan of the log is slow");
  return VisitMessages(ctx, state_, from, visit);
}

std::optional<QueueOffset> LocalMessageStore::MinOffset(std::string_view topic,
                                                        int32_t queue_id) const {
  const auto queue = state_.FindReadable(topic, queue_id);
  if (queue == nullptr) return std::nullopt;
  return state_.MinOf(*queue);
}

std::optional<QueueOffset> LocalMessageStore::MaxOffset(std::string_view topic,
                                                        int32_t queue_id) const {
  const auto queue = state_.FindReadable(topic, queue_id);
  if (queue == nullptr) return std::nullopt;
  return queue->max();
}

Result<ConsumeQueueUnit> LocalMessageStore::UnitAt(Context& ctx, std::string_view topic,
                                                   int32_t queue_id, QueueOffset offset) {
  RMQ_BUGGIFY_PAUSE(ctx, "store: a read of a queue entry is slow");
  CountWork(1);
  return ReadStably(state_, [&] { return reader_.UnitAt(ctx, topic, queue_id, offset); });
}

Result<std::vector<ConsumeQueueUnit>> LocalMessageStore::UnitsFrom(Context& ctx,
                                                                   std::string_view topic,
                                                                   int32_t queue_id,
                                                                   QueueOffset from, size_t count) {
  return ReadStably(state_, [&] { return reader_.UnitsFrom(ctx, topic, queue_id, from, count); });
}

Result<WallTime> LocalMessageStore::EarliestStoreTime(Context& ctx, std::string_view topic,
                                                      int32_t queue_id) {
  RMQ_TRY(state_.CheckUsable());
  const auto queue = state_.FindReadable(topic, queue_id);
  if (queue == nullptr || state_.MinOf(*queue) == queue->max()) {
    return Fail(ErrorCode::kNotFound, fmt::format("{} queue {} is empty", topic, queue_id));
  }
  return ReadStably(state_, [&] { return reader_.StoreTimeOf(ctx, queue, state_.MinOf(*queue)); });
}

Result<WallTime> LocalMessageStore::EarliestStoreTime(Context& ctx) {
  return reader_.FirstStoreTime(ctx);
}

Result<QueueOffset> LocalMessageStore::OffsetByTime(Context& ctx, std::string_view topic,
                                                    int32_t queue_id, WallTime time,
                                                    TimeBoundary boundary) {
  RMQ_BUGGIFY_PAUSE(ctx, "store: a search by time is slow");
  return ReadStably(state_,
                    [&] { return reader_.OffsetByTime(ctx, topic, queue_id, time, boundary); });
}

// --- the rest ---

// STORE-27.
Result<void> LocalMessageStore::DeleteTopic(Context& ctx, std::string_view topic) {
  RMQ_BUGGIFY_PAUSE(ctx, "store: the deletion of a topic is slow");
  RMQ_TRY(state_.CheckUsable());
  RMQ_TRY(const auto checkpointing, checkpointer_.Lock(ctx));
  // An earlier attempt has failed. The checkpoint removes its files.
  if (state_.queues->HasLeftovers(topic) || state_.newly_deleted_topics.contains(topic)) {
    RMQ_TRY(checkpointer_.WriteLocked(ctx, /*clean_exit=*/false));
  }
  RMQ_SOMETIMES("store: a topic is deleted that has no queues",
                state_.queues->QueuesOf(topic).empty());
  if (state_.queues->QueuesOf(topic).empty()) {
    // HA-6. A replica notes each deletion of its master. A master notes one if its replicas may
    // have messages of the topic in front of this log's begin.
    const bool is_replica = appender_.writing() == Writing::kRefused;
    const CommitLogOffset needed =
        is_replica ? state_.positions.written() : state_.log->min_offset();
    const bool is_noted = state_.deletions.Find(topic).value_or(CommitLogOffset{}) >= needed;
    if (!is_noted) return NoteDeletion(ctx, topic);
    return state_.deletions.Save(ctx, *state_.directory);  // An earlier attempt may have failed.
  }
  RMQ_TRY(checkpointer_.PrepareRemoval(ctx));
  Result<void> noted;
  RMQ_TRY(appender_.FailIfDataMayBeLost(state_.queues->RemoveTopic(ctx, topic, [&](Context& own) {
    noted = NoteDeletion(own, topic);
    return state_.deletions.is_saved() ? Result<void>() : noted;
  })));
  RMQ_TRY(noted);
  if (appender_.writing() != Writing::kRefused || gate_.closed()) {
    return checkpointer_.WriteLocked(ctx, /*clean_exit=*/false);
  }
  // HA-6. A checkpoint syncs all queues, and the master's senders wait for this replica.
  state_.newly_deleted_topics.emplace(topic);
  state_.executor.Spawn(gate_, "store checkpoint", [this](Context& own) {
    static_cast<void>(checkpointer_.Write(own, /*clean_exit=*/false));  // Run tries again.
  });
  return {};
}

// The messages that are on their way go with the topic; what is stored later is of its next life.
Result<void> LocalMessageStore::NoteDeletion(Context& ctx, std::string_view topic) {
  const CommitLogOffset formed = state_.hot.end();
  const Result<void> held = appender_.Hold(ctx);
  RMQ_SIM_ASSERT(!held.has_value() || state_.positions.readable() == state_.hot.end());
  state_.deletions.Add(topic, held.has_value() ? state_.positions.readable() : formed);
  if (held.has_value()) appender_.Resume();
  Context finishing = ctx.WithoutEnd();
  RMQ_TRY(state_.deletions.Save(finishing, *state_.directory));
  return held;
}

Result<int> LocalMessageStore::CleanExpiredQueues(Context& ctx, const QueuePredicate& in_use,
                                                  const QueueCallback& forgotten) {
  RMQ_TRY(state_.CheckUsable());
  RMQ_TRY(const auto checkpointing, checkpointer_.Lock(ctx));
  const auto may_go = [&](const ConsumeQueue& queue) {
    return queue.expired() && !in_use(queue.topic(), queue.queue_id()) &&
           state_.extracts.choice().Find(queue.topic(), queue.queue_id()) == nullptr;
  };
  std::vector<ConsumeQueueStore::QueueRef> unused;
  for (const std::string& topic : state_.queues->Topics()) {
    for (const auto& queue : state_.queues->QueuesOf(topic)) {
      if (may_go(*queue)) unused.push_back(queue);
    }
  }
  if (unused.empty()) return 0;
  RMQ_TRY(checkpointer_.PrepareRemoval(ctx));
  RMQ_BUGGIFY_PAUSE(ctx, "store: expired queues are removed late");
  const Result<int> removed =
      state_.queues->RemoveQueues(ctx, unused, may_go, [&](const ConsumeQueue& queue) {
        RMQ_LOG_EVENT(state_.runtime.log(), kInfo, "store", "store.queue-removed",
                      "removing the unused queue {}/{}: all its messages have expired",
                      queue.topic(), queue.queue_id());
        forgotten(queue.topic(), queue.queue_id());
      });
  if (!removed.has_value()) RMQ_TRY(appender_.FailIfDataMayBeLost(Fail(removed.error())));
  RMQ_TRY(checkpointer_.WriteLocked(ctx, /*clean_exit=*/false));
  return removed;
}

QueueInfo LocalMessageStore::InfoOf(const ConsumeQueue& queue) const {
  // A queue whose messages have all left the log may not know where they lay.
  const ExtractRun* kept = state_.extracts.keeps_nothing()
                               ? nullptr
                               : state_.extracts.FindLast(queue.topic(), queue.queue_id());
  return {.topic = queue.topic(),
          .queue_id = queue.queue_id(),
          .min = state_.MinOf(queue),
          .max = queue.max(),
          .last_offset =
              std::max(queue.last_offset(), kept == nullptr ? CommitLogOffset{} : kept->log_end)};
}

std::vector<QueueInfo> LocalMessageStore::Queues(std::string_view topic) const {
  std::vector<QueueInfo> infos;
  for (const auto& queue : state_.queues->QueuesOf(topic)) {
    if (!state_.floors.HasEnded(*queue)) infos.push_back(InfoOf(*queue));
  }
  return infos;
}

std::vector<QueueInfo> LocalMessageStore::LightQueues(std::string_view prefix,
                                                      std::string_view after, size_t count) const {
  std::vector<QueueInfo> infos;
  for (std::string last(after); infos.size() < count;) {
    const auto queues = state_.queues->LightQueues(prefix, last, count - infos.size());
    if (queues.empty()) break;
    for (const auto& queue : queues) {
      if (queue->max().value > 0 && !state_.floors.HasEnded(*queue))
        infos.push_back(InfoOf(*queue));
    }
    last = queues.back()->topic();
  }
  return infos;
}

StoreStats LocalMessageStore::Stats() const {
  StoreStats stats = state_.counters;
  stats.min_offset = state_.log->min_offset();
  stats.written_offset = state_.positions.written();
  stats.flushed_offset = state_.positions.synced();
  stats.readable_offset = state_.positions.readable();
  stats.indexed_offset = state_.index != nullptr ? state_.index->indexed() : CommitLogOffset{};
  stats.dispatch_behind_bytes = state_.positions.written() - state_.positions.readable();
  stats.hot_tail_bytes = state_.hot.allocated_bytes();
  stats.queue_count = state_.queues->queue_count();
  stats.light_queue_count = state_.queues->light_queue_count();
  stats.pending_put_count = appender_.pending_count();
  stats.pending_put_bytes = appender_.pending_bytes();
  stats.unwritten_queue_count = state_.queues->unwritten_count();
  stats.damaged_range_count = state_.damage.ranges().size();
  stats.damaged_bytes = state_.damage.bytes();
  stats.disk_full = appender_.refuses_for_space();
  return stats;
}

Result<runtime::DiskSpace> LocalMessageStore::Space(Context& ctx) {
  return state_.runtime.files().Space(ctx, state_.log->path());
}

}  // namespace rmq::store
