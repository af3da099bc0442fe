#include "store/appender.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/marks.h"
#include "store/dispatch.h"
#include "store/failed_sync.h"
#include "store/log_scanner.h"
#include "wire/checksum.h"
#include "wire/message.h"
#include "wire/message_properties.h"

namespace rmq::store {
namespace {

constexpr size_t kUsualBatch = 256;  // requests; for more the vectors grow

// As much gets its zeros at one time (STORE-89); less where files are small.
constexpr int64_t kZeroedPart = 1 << 20;
constexpr int64_t kLeastParts = 8;
// A sync begins at this part of what may be unsynced: appends go on in the rest while it runs.
constexpr int64_t kSyncedInParts = 8;

// Calls `visit(BatchPart&)` for each message; a single one is its own part.
template <typename Visit>
void ForEachPart(MessageToStore& message, const Visit& visit) {
  for (BatchPart& part : message.parts) visit(part);
  if (!message.parts.empty()) return;
  BatchPart whole{.flag = message.flag,
                  .body_size = message.body.size(),
                  .properties_size = message.properties.size()};
  visit(whole);
}

std::string_view PropertiesOf(const MessageToStore& message, const BatchPart& part) {
  return std::string_view(message.properties).substr(part.properties_at, part.properties_size);
}

wire::MessageToStore ToWire(const MessageToStore& message, const BatchPart& part,
                            const StoreOptions& options) {
  const std::string_view properties = PropertiesOf(message, part);
  RMQ_ASSERT(part.body_at + part.body_size <= message.body.size());
  // A topic that can be stored has no zeros (STORE-3).
  return {.topic = message.topic,
          .body = message.body.view().subspan(part.body_at, part.body_size),
          .properties = properties,
          .queue_id = message.queue_id,
          .flag = part.flag,
          .sys_flag = message.sys_flag,
          .reconsume_times = message.reconsume_times,
          .queue_offset = {},
          .physical_offset = {},
          .prepared_transaction_offset = message.prepared_transaction_offset,
          .born_time = message.born_time,
          .store_time = {},
          .born_host = message.born_host,
          .store_host = message.store_host,
          .append_property_crc = options.append_property_crc || NeedsSeal(properties)};
}

// Where a message lies in light queues is for the broker to say, and this one has none: a rebuild
// would make them (STORE-92).
void DropLightOffsets(MessageToStore& message, BatchPart& part) {
  const std::string_view text = PropertiesOf(message, part);
  if (!wire::PropertiesView(text).Find(wire::kPropertyInnerMultiQueueOffset).has_value()) return;
  wire::Properties properties = wire::Properties::Parse(text);
  properties.Remove(wire::kPropertyInnerMultiQueueOffset);
  if (message.parts.empty()) message.properties.clear();
  part.properties_at = message.properties.size();
  message.properties += properties.ToString();
  part.properties_size = message.properties.size() - part.properties_at;
}

// Java's brokers read this property of any message, and take one that they can't read it of for the
// end of the log (STORE-96).
bool ClaimsToBeABatch(const wire::MessageToStore& message) {
  return (message.sys_flag & wire::kInnerBatchFlag) == 0 &&
         wire::PropertiesView(message.properties).Find(wire::kPropertyInnerNum).has_value();
}

Error Unconfirmed() {
  return {ErrorCode::kCancelled, "this broker is no master any more; the next one may have it"};
}

Error NoMaster() {
  return {ErrorCode::kUnavailable, "this broker is no master now"};
}

}  // namespace

Appender::Appender(StoreState& state, UniqueFunction<void(const MessageArrival&)> arrived)
    : state_(state),
      arrived_(std::move(arrived)),
      mode_(state.options.flush_disk_type),
      replicas_late_(state.executor),
      late_(state.executor) {}

void Appender::Start(runtime::Gate& gate) {
  gate_ = &gate;
  state_.executor.Spawn(gate, "store append", [this](Context& ctx) { AppendLoop(ctx); });
  state_.executor.Spawn(gate, "store sync", [this](Context& ctx) { SyncLoop(ctx); });
  state_.executor.Spawn(gate, "store timeout", [this](Context& ctx) { TimeoutLoop(ctx); });
}

// --- requests ---

// The judgements that Java's store makes before it stores, and sums the size up.
std::optional<PutStatus> Appender::ReasonToRefuse(PutRequest& request) const {
  std::optional<PutStatus> refused;
  request.size_bytes = 0;
  MessageToStore& message = request.message;
  const size_t max_body =
      message.is_copy ? SIZE_MAX : static_cast<size_t>(state_.options.max_message_size);
  const bool storable = IsStorableQueue(message.topic, message.queue_id);
  ForEachPart(message, [&](BatchPart& part) {
    DropLightOffsets(message, part);
    const wire::MessageToStore encoded = ToWire(message, part, state_.options);
    if (!storable || encoded.body.size() > max_body || ClaimsToBeABatch(encoded)) {
      RMQ_REACHED("store: a message is illegal");
      refused = PutStatus::kMessageIllegal;
    } else if (!wire::CheckStorable(encoded, max_body).has_value()) {
      RMQ_REACHED("store: the properties of a message are too long");
      refused = PutStatus::kPropertiesSizeExceeded;
    } else {
      request.size_bytes += wire::StoredMessageSize(encoded);
    }
  });
  if (refused.has_value()) return refused;
  const auto file_size = static_cast<size_t>(state_.options.commit_log_file_size);
  const size_t largest =
      message.is_copy ? SIZE_MAX : static_cast<size_t>(state_.options.LargestPut());
  if (request.size_bytes > largest || request.size_bytes + wire::kBlankRecordSize > file_size) {
    RMQ_REACHED("store: a batch is too large");
    return PutStatus::kMessageIllegal;
  }
  return std::nullopt;
}

void Appender::Submit(PutRequest request) {
  const auto answer = [&](Result<PutResult> result) {
    ++*deferred_answers_;
    state_.executor.Defer([done = std::move(request.done), result = std::move(result),
                           count = deferred_answers_]() mutable {
      done(std::move(result));
      --*count;
    });
  };
  if (state_.failure.has_value()) return answer(Fail(*state_.failure));
  if (closing_) return answer(Fail(ErrorCode::kUnavailable, "the store is closing"));
  if (writing_ == Writing::kRefused) return answer(Fail(NoMaster()));
  if (const std::optional<PutStatus> refused = ReasonToRefuse(request)) {
    return answer(PutResult{.status = *refused,
                            .offset = {},
                            .queue_offset = {},
                            .store_time = {},
                            .batch_offsets = {}});
  }
  request.since = state_.executor.Now();
  waiting_bytes_ += request.size_bytes;
  waiting_.push_back(std::move(request));
  work_.NotifyOne();
  WatchWaiting();
}

PutRequest* Appender::NextWaiting() {
  if (next_taken_ == taken_.size()) {
    taken_.clear();
    next_taken_ = 0;
    std::swap(taken_, waiting_);
  }
  return taken_.empty() ? nullptr : &taken_[next_taken_];
}

// It is not stored.
MessageStore::PutCallback Appender::TakeCallback(PutRequest& request) {
  waiting_bytes_ -= request.size_bytes;
  ++next_taken_;
  return std::move(request.done);
}

void Appender::set_longest_wait(nanoseconds wait) {
  longest_wait_ = wait;
  late_.Disarm();
  WatchWaiting();
}

// One timer for all, and none while nothing waits.
void Appender::WatchWaiting() {
  constexpr milliseconds kAtMostSoOften{10};
  if (late_.armed() || longest_wait_ == nanoseconds::max()) return;
  const PutRequest* oldest = NextWaiting();
  if (oldest == nullptr) return;
  late_.Arm(std::max(oldest->since + longest_wait_, state_.executor.Now() + kAtMostSoOften),
            [this] { RefuseLate(); });
}

// Their senders give up soon, and send them again elsewhere (STORE-99).
void Appender::RefuseLate() {
  const Tick now = state_.executor.Now();
  std::vector<MessageStore::PutCallback> late;
  while (PutRequest* request = NextWaiting()) {
    if (!writing_since_.has_value() || request->since + longest_wait_ > now) break;
    late.push_back(TakeCallback(*request));
  }
  RMQ_SOMETIMES("store: messages have waited too long for a write", !late.empty());
  for (MessageStore::PutCallback& done : late) {
    done(Fail(ErrorCode::kResourceExhausted, "a write to the log hangs"));
  }
  WatchWaiting();
}

// --- the append fiber ---

void Appender::AppendLoop(Context& ctx) {
  for (;;) {
    while (!HasWaiting() || held_) {
      appending_ = false;
      NoteIfIdle();
      if (!work_.Wait(ctx).has_value()) return;
    }
    appending_ = true;
    if (state_.failure.has_value()) {
      RMQ_REACHED("store: messages wait in a store that has failed");
      FailWaiting(*state_.failure);
      continue;
    }
    if (const Result<void> prepared = PrepareBatch(ctx); !prepared.has_value()) {
      ++state_.counters.put_failed_count;
      FailWaiting(prepared.error());
      continue;
    }
    if (held_) continue;          // Somebody has come meanwhile who must not meet new messages.
    if (!HasWaiting()) continue;  // All were refused as late: no sync would release an empty batch.
    static_cast<void>(WriteBatch(ctx, Form()));
    // A disk that answers at once must not keep everybody else from running.
    if (!ctx.Yield().has_value()) return;
  }
}

// What is not synced is bounded: recovery relies on it (STORE-71).
Result<void> Appender::WaitForRoom(Context& ctx) {
  while (UnsyncedBytes() >= state_.options.max_unsynced_bytes) {
    RMQ_REACHED("store: appends wait for a sync");
    RMQ_TRY(state_.CheckUsable());
    RMQ_TRY(synced_.Wait(ctx));
  }
  return {};
}

// Where a write has failed there are zeros again.
Result<void> Appender::BlankTorn(Context& ctx) {
  if (torn_until_ <= state_.written) return {};
  RMQ_REACHED("store: the place of a failed write is blanked");
  // The system tells one sync alone of lost pages: a second one would succeed beside it.
  RMQ_TRY(const auto syncing, syncing_.Lock(ctx));
  RMQ_TRY(state_.CheckUsable());
  RMQ_TRY(state_.log->Blank(ctx, state_.written, torn_until_));
  torn_until_ = state_.written;
  return {};
}

// The place of the next batch exists and holds zeros.
Result<void> Appender::PrepareTail(Context& ctx) {
  RMQ_TRY(WaitForRoom(ctx));
  RMQ_TRY(state_.disk.CheckWritable(ctx));
  RMQ_TRY(BlankTorn(ctx));
  Result<void> prepared = state_.log->PrepareFile(ctx, state_.written);
  if (!prepared.has_value()) return Fail(Explained(ctx, std::move(prepared).error()));
  return {};
}

// "ENOSPC" alone does not help an operator (RETAIN-6).
Error Appender::Explained(Context& ctx, Error error) {
  if (error.code() != ErrorCode::kNoSpace) return error;
  RMQ_REACHED("store: the disk is full");
  state_.disk.NoteNoSpace();
  state_.retention_wanted.NotifyOne();
  static_cast<void>(state_.disk.Measure(ctx));
  return WithContext(std::move(error),
                     fmt::format("the broker's disk is full: {}", state_.disk.ToString()));
}

// Each client is told; who reads the log is told once.
void Appender::NoteRefusing(const Error& error) {
  if (std::exchange(refusing_, true)) return;
  RMQ_LOG(state_.runtime.log(), kError, "store", "messages can't be stored: {}", error.ToString());
}

Result<void> Appender::PrepareBatch(Context& ctx) {
  writing_since_ = ctx.Now();
  const Result<void> prepared = PrepareTail(ctx);
  writing_since_.reset();
  if (prepared.has_value()) return {};
  RMQ_REACHED("store: there is no place for the next batch");
  if (state_.log->sync_failed()) FailStore(prepared.error());
  NoteRefusing(prepared.error());
  return prepared;
}

// The senders of a batch that fails are answered, too.
Result<void> Appender::WriteBatch(Context& ctx, Batch batch) {
  batch.keys.begin = batch.begin;
  batch.end = batch.keys.end = state_.hot.end();
  writing_since_ = ctx.Now();
  const Result<void> written = Write(ctx, batch);
  writing_since_.reset();
  if (written.has_value()) {
    refusing_ = false;
    Written(std::move(batch));
  } else {
    NoteRefusing(written.error());
    RMQ_REACHED("store: the offsets of a failed batch are taken back");
    TakeBack(batch, written.error());
    // Whoever hears that nothing was stored must be right, even if we are killed then. If the disk
    // does not take this either, the next batch tries again.
    const Result<void> blanked = BlankTorn(ctx);
    RMQ_SOMETIMES("store: the place of a failed write can't be blanked", !blanked.has_value());
    if (!blanked.has_value() && state_.log->sync_failed()) FailStore(blanked.error());
    AnswerFailed(batch, Explained(ctx, written.error()));
  }
  return written;
}

Appender::Batch Appender::NewBatch() const {
  RMQ_ASSERT(state_.hot.end() == state_.written);
  Batch batch;
  batch.begin = state_.written;
  batch.store_time = state_.runtime.clock().WallNow();
  batch.needs_sync = mode_ == FlushMode::kSyncFlush;
  return batch;
}

Appender::Batch Appender::Form() {
  Batch batch = NewBatch();
  batch.entries.reserve(std::min(pending_count(), kUsualBatch));
  batch.answers.reserve(std::min(pending_count(), kUsualBatch));
  const auto limit = static_cast<int64_t>(state_.options.max_write_bytes);
  while (PutRequest* request = NextWaiting()) {
    if (state_.hot.end() - batch.begin >= limit) break;
    const int64_t left = state_.log->SpaceLeft(state_.hot.end());
    if (static_cast<int64_t>(request->size_bytes + wire::kBlankRecordSize) > left) {
      EndFile();
      break;
    }
    Encode(*request, batch);
    waiting_bytes_ -= request->size_bytes;
    ++next_taken_;
  }
  return batch;
}

void Appender::Encode(PutRequest& request, Batch& batch) {
  Answer answer{.done = std::move(request.done),
                .result = {.offset = state_.hot.end(),
                           .queue_offset = {},
                           .size_bytes = static_cast<int64_t>(request.size_bytes),
                           .store_time = batch.store_time,
                           .batch_offsets = {}},
                .waits_for_sync = request.message.wait_store_ok};
  MessageToStore& message = request.message;
  ConsumeQueueStore::QueueRef queue;
  if (wire::EntersConsumeQueue(message.sys_flag)) {
    queue = state_.queues->FindOrMake(message.topic, message.queue_id);
    answer.result.queue_offset = queue->next();
  }
  const bool several = message.parts.size() > 1;
  if (several) answer.result.batch_offsets.reserve(message.parts.size());
  ForEachPart(message, [&](const BatchPart& part) {
    if (several) answer.result.batch_offsets.push_back(state_.hot.end());
    EncodeOne(ToWire(message, part, state_.options), queue, batch);
    ++answer.result.message_count;
  });
  batch.answers.push_back(std::move(answer));
}

void Appender::EncodeOne(wire::MessageToStore encoded, const ConsumeQueueStore::QueueRef& queue,
                         Batch& batch) {
  Entry entry{.queue = queue, .queue_offset = {}, .unit = {}};
  if (queue != nullptr) entry.queue_offset = queue->AssignOffset();
  encoded.queue_offset = entry.queue_offset;
  encoded.physical_offset = state_.hot.end();
  encoded.store_time = batch.store_time;
  encoded.body_crc = wire::MessageBodyCrc(encoded.body);
  const std::span<std::byte> record = state_.hot.Extend(wire::StoredMessageSize(encoded));
  wire::EncodeStoredMessage(encoded, record);
  if (encoded.append_property_crc) wire::SealPropertyCrc(record);

  const wire::StoredMessage stored{.total_size = static_cast<uint32_t>(record.size()),
                                   .sys_flag = encoded.sys_flag,
                                   .physical_offset = encoded.physical_offset,
                                   .store_time = batch.store_time,
                                   .topic = encoded.topic,
                                   .properties = encoded.properties};
  entry.unit = UnitOf(stored, state_.options.delay_levels);
  if (state_.index != nullptr) IndexService::Collect(stored, batch.keys);
  batch.entries.push_back(std::move(entry));
}

// The next request doesn't fit: a blank fills the file, and the log goes on in the next one.
void Appender::EndFile() {
  RMQ_REACHED("store: a batch ends with its log file");
  const CommitLogOffset at = state_.hot.end();
  const int64_t left = state_.log->SpaceLeft(at);
  wire::EncodeBlankRecord(static_cast<size_t>(left), state_.hot.Extend(wire::kBlankRecordSize));
  state_.hot.SkipTo(at + left);
}

Result<void> Appender::Write(Context& ctx, const Batch& batch) {
  slices_.clear();
  state_.hot.Gather(batch.begin, slices_);
  if (batch.needs_sync) AddZeros(batch);
  return state_.log->Write(ctx, batch.begin, slices_);
}

// Lets a small batch bring zeros for its followers along (STORE-89).
void Appender::AddZeros(const Batch& batch) {
  const int64_t part = std::min(kZeroedPart, state_.log->file_size() / kLeastParts);
  const int64_t size = batch.end - batch.begin;
  if (batch.end <= zeroed_until_ || size > part / 4) return;
  const int64_t count = std::min(part, state_.log->SpaceLeft(batch.begin) - size);
  CommitLog::AddZeros(count, slices_);
  zeroed_until_ = batch.end + count;
}

void Appender::TakeBack(Batch& batch, const Error& error) {
  RMQ_LOG(state_.runtime.log(), kError, "store", "{} messages not stored: {}", batch.entries.size(),
          error.ToString());
  torn_until_ = std::max(torn_until_, batch.end);
  state_.hot.CutTo(batch.begin);
  for (size_t i = batch.entries.size(); i > 0; --i) {
    const Entry& entry = batch.entries[i - 1];
    if (entry.queue != nullptr) entry.queue->TakeBackOffset(entry.queue_offset);
  }
}

void Appender::AnswerFailed(Batch& batch, const Error& error) {
  state_.counters.put_failed_count += batch.answers.size();
  for (Answer& answer : batch.answers) {
    if (answer.done) std::exchange(answer.done, nullptr)(Fail(error));
  }
}

void Appender::Written(Batch batch) {
  if (state_.failure.has_value()) {
    RMQ_REACHED("store: the store failed during a write");
    AnswerUnsynced(batch);
    return TakeBack(batch, *state_.failure);
  }
  state_.written = batch.end;
  if (!batch.entries.empty()) state_.written_time = batch.store_time;
  batch.written_at = state_.runtime.clock().Now();
  ++state_.counters.write_count;
  state_.counters.put_count += batch.entries.size();
  state_.counters.put_bytes += static_cast<uint64_t>(batch.end - batch.begin);
  MakeNextFileAhead();
  if (batch.needs_sync) {
    sync_wanted_ = batch.end;
  } else {
    state_.held = batch.end;
    state_.held_moved.NotifyAll();
  }
  AwaitReplicas(batch);
  const bool waits = batch.needs_sync || batch.needs_replicas;
  if (!waits && unsynced_.empty()) {
    Publish(batch);
    AnswerAll(batch);
  } else {
    RMQ_SOMETIMES("store: a batch waits for the sync of an earlier one", !waits);
    for (Answer& answer : batch.answers) {
      if (!answer.done || (waits && answer.waits_for_sync)) continue;
      std::exchange(answer.done, nullptr)(std::move(answer.result));
    }
    unsynced_.push_back(std::move(batch));
    timeout_work_.NotifyOne();
    WatchReplicas();
    RMQ_WATERMARK("store: batches waiting for a sync", std::ssize(unsynced_));
  }
  sync_work_.NotifyOne();
}

// So that the next file's making, which takes syncs, does not hold up the batch that needs it.
void Appender::MakeNextFileAhead() {
  const int64_t left = state_.log->SpaceLeft(state_.written);
  const CommitLogOffset next = state_.written + left;
  if (next == ahead_tried_ || left > state_.log->file_size() / 4 || state_.log->HasFile(next) ||
      !state_.log->HasFile(state_.written)) {
    return;
  }
  ahead_tried_ = next;
  state_.executor.Spawn(*gate_, "store make file", [this, next](Context& ctx) {
    const Result<void> made = state_.log->PrepareFile(ctx, next);
    RMQ_SOMETIMES("store: the next log file can't be made ahead of time", !made.has_value());
    if (!made.has_value() && state_.log->sync_failed()) FailStore(made.error());
  });
}

nanoseconds Appender::BusyFor() const {
  if (!writing_since_.has_value()) return nanoseconds(0);
  return state_.runtime.clock().Now() - *writing_since_;
}

// --- the sync fiber ---

void Appender::SyncLoop(Context& ctx) {
  Tick last_sync = ctx.Now();
  for (;;) {
    if (state_.failure.has_value()) return;
    if (state_.flushed == state_.written) {
      if (!sync_work_.Wait(ctx).has_value()) return;
      continue;
    }
    const Tick due = last_sync + state_.options.flush_interval;
    const bool much = UnsyncedBytes() >= state_.options.max_unsynced_bytes / kSyncedInParts;
    if (sync_wanted_ <= state_.flushed && !much && ctx.Now() < due) {
      Context until_due = ctx.WithDeadline(due);
      static_cast<void>(sync_work_.Wait(until_due));
      if (!ctx.Check().has_value()) return;
      continue;
    }
    if (!SyncLog(ctx).has_value()) return;
    last_sync = ctx.Now();
  }
}

Result<void> Appender::SyncLog(Context& ctx) {
  RMQ_TRY(const auto syncing, syncing_.Lock(ctx));
  RMQ_TRY(state_.CheckUsable());
  if (state_.flushed == state_.written) return {};
  const CommitLogOffset target = state_.written;
  const WallTime time = state_.written_time;
  const Result<void> synced = state_.log->Sync(ctx, state_.flushed, target);
  if (!synced.has_value()) {
    if (MayHaveLostData(synced)) FailStore(synced.error());
    return synced;
  }
  ++state_.counters.sync_count;
  state_.flushed = target;
  state_.flushed_time = time;
  state_.held = std::max(state_.held, target);
  state_.held_moved.NotifyAll();
  synced_.NotifyAll();
  ReleaseSynced();
  return {};
}

void Appender::ReleaseSynced() {
  // In the order of the log: a batch that needs no sync may have to wait for one that does.
  while (!unsynced_.empty()) {
    Batch& oldest = unsynced_.front();
    if (oldest.needs_replicas || (oldest.needs_sync && oldest.end > state_.flushed)) break;
    Batch batch = std::move(oldest);
    unsynced_.pop_front();
    Publish(batch);
    AnswerAll(batch);
  }
  NoteIfIdle();
}

void Appender::IntervalsChanged() {
  sync_work_.NotifyAll();
  intervals_changed_.NotifyAll();
}

// A quorum's answers have their deadline from the leader, which resigns.
bool Appender::MayTimeOut(const Batch& batch) const {
  return writing_ != Writing::kWithQuorum && batch.needs_sync && batch.end > state_.flushed;
}

void Appender::TimeoutLoop(Context& ctx) {
  for (;;) {
    // The oldest batch with somebody who waits.
    Tick since = kNever;
    for (const Batch& batch : unsynced_) {
      if (!MayTimeOut(batch)) continue;
      const bool waits = std::ranges::any_of(
          batch.answers, [](const Answer& answer) { return static_cast<bool>(answer.done); });
      if (!waits) continue;
      since = batch.written_at;
      break;
    }
    if (since == kNever) {
      if (!timeout_work_.Wait(ctx).has_value()) return;
      continue;
    }
    Context until_due = ctx.WithDeadline(since + state_.options.sync_flush_timeout);
    if (intervals_changed_.Wait(until_due).has_value()) continue;
    if (!ctx.Check().has_value()) return;
    const Tick now = ctx.Now();
    for (size_t i = 0; i < unsynced_.size(); ++i) {
      if (unsynced_[i].written_at + state_.options.sync_flush_timeout > now) break;
      if (!MayTimeOut(unsynced_[i])) continue;
      RMQ_REACHED("store: a sync takes longer than its sender waits");
      AnswerUnsynced(unsynced_[i]);
    }
  }
}

// Written, and nobody knows whether it will last: the next run may find these messages or not.
void Appender::AnswerUnsynced(Batch& batch) {
  if (writing_ == Writing::kWithQuorum) return AnswerFailed(batch, Unconfirmed());
  for (Answer& answer : batch.answers) {
    if (!answer.done) continue;
    answer.result.status = PutStatus::kFlushDiskTimeout;
    std::exchange(answer.done, nullptr)(std::move(answer.result));
  }
}

// --- replicas ---

void Appender::AwaitReplicas(Batch& batch) {
  batch.needs_replicas = writing_ == Writing::kWithReplicas || writing_ == Writing::kWithQuorum;
  if (writing_ == Writing::kAlone) return;
  if (writing_ == Writing::kRefused && appending_) {  // A copy is written by another fiber.
    RMQ_REACHED("store: a batch is written when its broker is no master any more");
    batch.needs_replicas = true;
    return AnswerFailed(batch, Unconfirmed());
  }
  for (Answer& answer : batch.answers) {
    if (writing_ == Writing::kWithQuorum) answer.waits_for_sync = true;
    if (writing_ == Writing::kWithoutReplicas && answer.waits_for_sync) {
      answer.result.status = PutStatus::kSlaveNotAvailable;
    }
  }
}

void Appender::SetWriting(Writing writing, nanoseconds replica_timeout) {
  replica_timeout_ = replica_timeout;
  if (std::exchange(writing_, writing) == writing) return;
  if (writing == Writing::kAlone) GoOnWithoutReplicas(PutStatus::kPutOk, kNever);
  if (writing == Writing::kWithoutReplicas) {
    GoOnWithoutReplicas(PutStatus::kSlaveNotAvailable, kNever);
  }
  if (writing != Writing::kRefused) return;
  FailWaiting(NoMaster());
  for (Batch& batch : unsynced_) {
    batch.needs_replicas = true;
    AnswerFailed(batch, Unconfirmed());
  }
}

void Appender::Confirm(CommitLogOffset until) {
  if (writing_ == Writing::kRefused) return;
  for (Batch& batch : unsynced_) {
    if (batch.end > until) break;
    batch.needs_replicas = false;
  }
  ReleaseSynced();
}

void Appender::GoOnWithoutReplicas(PutStatus status, Tick written_until) {
  for (Batch& batch : unsynced_) {
    if (batch.written_at > written_until) break;
    if (!std::exchange(batch.needs_replicas, false)) continue;
    for (Answer& answer : batch.answers) answer.result.status = status;
  }
  ReleaseSynced();
}

void Appender::WatchReplicas() {
  if (writing_ != Writing::kWithReplicas || replicas_late_.armed()) return;
  const auto oldest = std::ranges::find(unsynced_, true, &Batch::needs_replicas);
  if (oldest == unsynced_.end()) return;
  replicas_late_.Arm(oldest->written_at + replica_timeout_, [this] {
    if (writing_ != Writing::kWithReplicas) return;
    GoOnWithoutReplicas(PutStatus::kFlushSlaveTimeout, state_.executor.Now() + (-replica_timeout_));
    WatchReplicas();
  });
}

nanoseconds Appender::UnconfirmedFor() const {
  if (unsynced_.empty()) return BusyFor();
  return std::max(BusyFor(), state_.executor.Now() - unsynced_.front().written_at);
}

Result<void> Appender::Settle(Context& ctx) {
  RMQ_ASSERT(writing_ == Writing::kRefused);
  while (appending_ || *deferred_answers_ > 0) RMQ_TRY(ctx.SleepFor(milliseconds(1)));
  GoOnWithoutReplicas(PutStatus::kPutOk, kNever);
  while (!unsynced_.empty()) RMQ_TRY(idle_.Wait(ctx));
  return state_.CheckUsable();
}

Result<void> Appender::Overwrite(Context& ctx, CommitLogOffset at, Slice bytes) {
  RMQ_TRY(const auto syncing, syncing_.Lock(ctx));
  RMQ_TRY(state_.log->Write(ctx, at, std::span(&bytes, 1)));
  const CommitLogOffset end = std::min(at + state_.log->SpaceLeft(at), state_.written);
  return FailIfDataMayBeLost(state_.log->Sync(ctx, at, end));
}

Result<size_t> Appender::AppendCopy(Context& ctx, std::span<const Copy> copies, bool ends_file) {
  RMQ_ASSERT(writing_ == Writing::kRefused && !appending_);
  RMQ_TRY(PrepareBatch(ctx));
  RMQ_TRY(state_.CheckUsable());
  Batch batch = NewBatch();
  for (const auto& [message, record] : copies) {
    Entry entry{.queue = nullptr,
                .queue_offset = message.queue_offset,
                .unit = UnitOf(message, state_.options.delay_levels)};
    if (HasUnit(message)) {
      entry.queue = state_.queues->FindOrMake(message.topic, message.queue_id);
      if (entry.queue->next() != message.queue_offset) break;
      entry.queue->AssignOffset();
    }
    std::ranges::copy(record, state_.hot.Extend(record.size()).begin());
    if (state_.index != nullptr) IndexService::Collect(message, batch.keys);
    batch.store_time = message.store_time;
    batch.entries.push_back(std::move(entry));
  }
  const size_t taken = batch.entries.size();
  if (ends_file && taken == copies.size()) EndFile();
  if (state_.hot.end() > batch.begin) RMQ_TRY(WriteBatch(ctx, std::move(batch)));
  RMQ_TRY(state_.CheckUsable());
  return taken;
}

// --- publishing ---

// From here on readers see the batch.
void Appender::Publish(Batch& batch) {
  state_.readable = batch.end;
  if (!batch.entries.empty()) state_.readable_time = batch.store_time;
  for (const Entry& entry : batch.entries) {
    if (entry.queue == nullptr) continue;
    RMQ_ASSERT(entry.queue->max() == entry.queue_offset);
    state_.queues->Append(entry.queue, entry.unit);
  }
  for (const Entry& entry : batch.entries) {
    if (entry.queue == nullptr) continue;
    arrived_(MessageArrival{.topic = entry.queue->topic(),
                            .queue_id = entry.queue->queue_id(),
                            .new_max = entry.queue_offset + 1,
                            .tags_code = entry.unit.tags_code,
                            .offset = entry.unit.offset});
  }
  if (state_.index != nullptr) state_.index->Remember(batch.keys);
  state_.hot.Trim(batch.begin);
  state_.published.NotifyAll();
}

void Appender::AnswerAll(Batch& batch) {
  for (Answer& answer : batch.answers) {
    if (answer.done) answer.done(std::move(answer.result));
  }
}

// --- the end ---

void Appender::FailWaiting(const Error& error) {
  // Whoever is answered may ask again at once: that is for the next time.
  for (size_t left = pending_count(); left > 0; --left) {
    MessageStore::PutCallback done = TakeCallback(*NextWaiting());
    done(Fail(error));
  }
}

void Appender::FailStore(Error error) {
  if (state_.failure.has_value()) return;
  RMQ_LOG(state_.runtime.log(), kError, "store", "the store has failed: {}", error.ToString());
  RMQ_REACHED("store: the store fails");
  state_.failure = std::move(error);
  std::deque<Batch> unsynced = std::move(unsynced_);
  unsynced_.clear();
  for (Batch& batch : unsynced) AnswerUnsynced(batch);
  state_.failed.NotifyAll();
  state_.published.NotifyAll();
  work_.NotifyAll();
  sync_work_.NotifyAll();
  synced_.NotifyAll();
  NoteIfIdle();
}

Result<void> Appender::FailIfDataMayBeLost(Result<void> result) {
  const bool sync_failed = state_.log->sync_failed() || state_.queues->sync_failed() ||
                           (state_.index != nullptr && state_.index->sync_failed()) ||
                           (state_.checkpoint != nullptr && state_.checkpoint->sync_failed());
  RMQ_SOMETIMES("store: a failed sync of other files ends the store",
                !result.has_value() && sync_failed);
  if (!result.has_value() && sync_failed) FailStore(result.error());
  return result;
}

void Appender::NoteIfIdle() {
  if (!appending_ && (held_ || !HasWaiting()) && unsynced_.empty()) idle_.NotifyAll();
}

Result<void> Appender::Hold(Context& ctx) {
  held_ = true;
  Result<void> idle;
  while (idle.has_value() && (appending_ || !unsynced_.empty())) idle = idle_.Wait(ctx);
  if (idle.has_value()) idle = state_.CheckUsable();
  RMQ_SOMETIMES("store: holding back the appends is given up", !idle.has_value());
  if (!idle.has_value()) Resume();
  return idle;
}

void Appender::Resume() {
  held_ = false;
  work_.NotifyOne();
}

Result<void> Appender::Drain(Context& ctx) {
  closing_ = true;
  while (appending_ || HasWaiting() || !unsynced_.empty()) RMQ_TRY(idle_.Wait(ctx));
  // There is no next batch to try it again.
  RMQ_TRY(BlankTorn(ctx));
  return state_.CheckUsable();
}

}  // namespace rmq::store
