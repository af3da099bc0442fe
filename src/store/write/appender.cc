#include "store/write/appender.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstring>
#include <ranges>
#include <tuple>
#include <utility>

#include "base/assert.h"
#include "base/buggify.h"
#include "base/marks.h"
#include "base/sim_assert.h"
#include "runtime/log_event.h"
#include "store/files/failed_sync.h"
#include "store/log/log_scanner.h"
#include "store/queue/dispatch.h"
#include "wire/checksum.h"
#include "wire/message.h"
#include "wire/message_properties.h"
#include "wire/name_rules.h"
#include "wire/record_checksum.h"

namespace rmq::store {
namespace {

constexpr size_t kUsualBatch = 256;  // messages; for more the vectors grow
constexpr auto kBlankBytes = static_cast<int64_t>(wire::kBlankRecordSize);

// As much gets its zeros at one time (STORE-89); less where files are small.
constexpr int64_t kZeroedPart = 1 << 20;
constexpr int64_t kLeastParts = 8;
// A sync begins at this part of what may be unsynced: appends go on in the rest while it runs.
constexpr int64_t kSyncedInParts = 8;

void ChooseChecksums(wire::MessageToStore& message, const StoreOptions& options) {
  // A topic that can be stored has no zeros (STORE-3).
  message.append_property_crc = options.append_property_crc || NeedsSeal(message.properties);
  message.append_record_checksum =
      options.append_record_checksum &&
      wire::StoredPropertiesSize(message) + wire::kRecordChecksumSize <= wire::kMaxPropertiesSize;
}

wire::MessageToStore MessageOfBatch(const wire::MessageToStore& batch, const BatchPart& part,
                                    const StoreOptions& options) {
  RMQ_ASSERT(part.body_at + part.body_size <= batch.body.size());
  wire::MessageToStore message = batch;
  message.body = batch.body.subspan(part.body_at, part.body_size);
  message.properties = batch.properties.substr(part.properties_at, part.properties_size);
  message.flag = part.flag;
  ChooseChecksums(message, options);
  return message;
}

// `message` at its largest: with the widest offsets in its light queues.
wire::MessageToStore Widened(wire::MessageToStore message, const LightProperties& light,
                             const StoreOptions& options) {
  message.properties = light.text();
  ChooseChecksums(message, options);
  return message;
}

// Java's brokers read this property of any message, and take one that they can't read it of for the
// end of the log (STORE-96).
bool ClaimsToBeABatch(const wire::MessageToStore& message) {
  return (message.sys_flag & wire::kInnerBatchFlag) == 0 &&
         wire::PropertiesView(message.properties).Find(wire::kPropertyInnerNum).has_value();
}

LogRoom::Kind RoomOf(const PutView& put) {
  return put.is_delivery ? &SpacePlan::room_for_deliveries : &SpacePlan::room_for_sends;
}

int64_t RoomFor(const PutView& put, const SpacePlan& plan) {
  return put.is_metadata ? kUnlimitedRoom : plan.*RoomOf(put);
}

// Whether `count` and `bytes` are those of the puts in the two lists of requests.
bool AreWaitingCountsRight(const auto& taken, const auto& waiting, size_t count, size_t bytes) {
  const auto subtract = [&](const auto& request) {
    count -= request.pending.puts().size();
    for (const PutView& put : request.pending.puts()) bytes -= put.result->size_bytes;
  };
  std::ranges::for_each(taken, subtract);
  std::ranges::for_each(waiting, subtract);
  return count == 0 && bytes == 0;
}

// Whether a digest has given the queue entry and the index keys that its record gives.
bool AgreesWithRecord(const wire::MessageDigest& digest, const ConsumeQueueUnit& entry,
                      Slice record, const StoreOptions& options) {
  const Result<wire::StoredMessage> stored = wire::DecodeStoredMessage(record);
  if (!stored.has_value()) return false;
  IndexService::Keys read;
  IndexService::Collect(*stored, read);
  return entry == UnitOf(*stored, options.delay_levels) &&
         std::ranges::is_permutation(std::span(digest.key_hashes).first(digest.key_count),
                                     read.keys, {}, {}, &IndexService::Keys::Key::hash);
}

Error NoMaster() {
  return {ErrorCode::kUnavailable, "this broker is no master now"};
}

}  // namespace

Appender::Appender(StoreState& state, UniqueFunction<void(const MessageArrival&)> arrived)
    : state_(state),
      commits_(state, std::move(arrived), [this] { NoteIfIdle(); }),
      mode_(state.options.flush_disk_type),
      late_(state.executor) {}

void Appender::Start(runtime::Gate& gate) {
  gate_ = &gate;
  state_.executor.Spawn(gate, "store append", [this](Context& ctx) { AppendLoop(ctx); });
  state_.executor.Spawn(gate, "store sync", [this](Context& ctx) { SyncLoop(ctx); });
  state_.executor.Spawn(gate, "store timeout",
                        [this](Context& ctx) { commits_.AnswerLateSyncs(ctx); });
}

// --- requests ---

Appender::TopicVerdict Appender::JudgeTopic(std::string_view topic) const {
  using enum MessageStore::TopicState;
  const MessageStore::TopicState guarded = state_.topic_guard ? state_.topic_guard(topic) : kOpen;
  const bool awaits_checkpoint = guarded == kOpen && state_.newly_deleted_topics.contains(topic);
  return {.topic = topic,
          .state = awaits_checkpoint ? kBeingDeleted : guarded,
          .is_storable = IsStorableQueue(topic, 0)};
}

// The judgements that Java's store makes before it stores. Sums the size up in the result.
PutStatus Appender::Measure(PutView& put, bool is_storable) const {
  const StoreOptions& options = state_.options;
  const size_t max_body = put.is_copy ? SIZE_MAX : static_cast<size_t>(options.max_message_size);
  RMQ_ASSERT(put.digest == nullptr || put.parts.empty());
  PutStatus status = PutStatus::kPutOk;
  int64_t size = 0;
  const auto measure_as_it_is = [&](const wire::MessageToStore& message) {
    // DigestOf has looked for the properties that need care.
    if (!is_storable || message.body.size() > max_body ||
        (put.digest == nullptr && ClaimsToBeABatch(message))) {
      RMQ_REACHED("store: a message is illegal");
      status = PutStatus::kMessageIllegal;
    } else if (!wire::CheckStorable(message, max_body).has_value()) {
      RMQ_REACHED("store: the properties of a message are too long");
      status = PutStatus::kPropertiesSizeExceeded;
    } else {
      size += static_cast<int64_t>(wire::StoredMessageSize(message));
    }
  };
  const auto measure = [&](const wire::MessageToStore& message) {
    if (put.digest != nullptr) return measure_as_it_is(message);
    const LightProperties light(message.topic, message.properties, options.multi_dispatch);
    measure_as_it_is(light.queues().empty() ? message : Widened(message, light, options));
  };
  if (put.parts.empty()) {
    ChooseChecksums(put.message, options);
    measure(put.message);
  }
  for (const BatchPart& part : put.parts) {
    measure(MessageOfBatch(put.message, part, options));
  }
  if (status != PutStatus::kPutOk) return status;
  if ((!put.is_copy && size > options.LargestPut()) ||
      size + kBlankBytes > options.commit_log_file_size) {
    RMQ_REACHED("store: a batch is too large");
    return PutStatus::kMessageIllegal;
  }
  put.result->size_bytes = size;
  return status;
}

// False: the result says why not.
bool Appender::Accept(PutView& put, const TopicVerdict& topic) const {
  const auto refuse = [&](Error error) {
    put.result = Fail(std::move(error));
    return false;
  };
  if (state_.failure.has_value()) return refuse(*state_.failure);
  if (closing_) return refuse({ErrorCode::kUnavailable, "the store is closing"});
  if (writing() == Writing::kRefused) return refuse(NoMaster());
  if (!refusal_.empty() && !put.is_metadata) return refuse({ErrorCode::kUnavailable, refusal_});
  using enum MessageStore::TopicState;
  if (topic.state == kBeingDeleted) {
    return refuse({ErrorCode::kUnavailable, fmt::format("topic {} is being deleted", topic.topic)});
  }
  const bool is_storable = topic.is_storable && put.message.queue_id >= 0 &&
                           put.is_metadata == (topic.topic == kMetadataTopic);
  put.result->status =
      topic.state == kDeleted ? PutStatus::kTopicDeleted : Measure(put, is_storable);
  return put.result->status == PutStatus::kPutOk;
}

// STORE-105. The puts that are next to each other and share their fate stay together.
void Appender::Submit(PendingPuts pending) {
  const auto fate_of = [](const PutView& put, bool is_accepted) {
    return std::tuple(is_accepted, put.waits_for_sync, put.is_delivery, put.is_metadata);
  };
  const auto pass_on = [this](PendingPuts alike, bool is_accepted) {
    is_accepted ? Enqueue(std::move(alike)) : AnswerLater(std::move(alike));
  };
  const std::span<PutView> puts = pending.puts();
  RMQ_ASSERT(!puts.empty());
  TopicVerdict topic = JudgeTopic(puts.front().message.topic);
  bool are_accepted = Accept(puts.front(), topic);
  size_t first = 0;
  for (size_t i = 1; i < puts.size(); ++i) {
    if (puts[i].message.topic != topic.topic) topic = JudgeTopic(puts[i].message.topic);
    const bool is_accepted = Accept(puts[i], topic);
    if (fate_of(puts[i], is_accepted) == fate_of(puts[first], are_accepted)) continue;
    RMQ_REACHED("store: the puts of a run have different fates");
    pass_on(pending.TakeFirst(i - first), std::exchange(are_accepted, is_accepted));
    first = i;
  }
  pass_on(std::move(pending), are_accepted);
}

void Appender::Enqueue(PendingPuts pending) {
  RMQ_ASSERT(writing() != Writing::kRefused);
  RMQ_ASSERT(!closing_);
  waiting_count_ += pending.puts().size();
  for (const PutView& put : pending.puts()) waiting_bytes_ += put.result->size_bytes;
  waiting_.push_back({.pending = std::move(pending), .since = state_.executor.Now()});
  work_.NotifyOne();
  WatchWaiting();
}

void Appender::AnswerLater(PendingPuts pending) {
  ++*deferred_answers_;
  state_.executor.Defer([pending = std::move(pending), count = deferred_answers_]() mutable {
    pending.Answer();
    --*count;
  });
}

Appender::PutRequest* Appender::NextWaiting() {
  if (next_taken_ == taken_.size()) {
    taken_.clear();
    next_taken_ = 0;
    std::swap(taken_, waiting_);
  }
  return taken_.empty() ? nullptr : &taken_[next_taken_];
}

// REQUIRES: `request` is NextWaiting().
PendingPuts Appender::TakeWaiting(PutRequest& request, size_t count) {
  RMQ_ASSERT(&request == &taken_[next_taken_]);
  RMQ_ASSERT(count <= waiting_count_);
  PendingPuts taken = request.pending.TakeFirst(count);
  waiting_count_ -= count;
  for (const PutView& put : taken.puts()) waiting_bytes_ -= put.result->size_bytes;
  RMQ_ASSERT((waiting_count_ == 0) == (waiting_bytes_ == 0));
  if (!request.pending.is_open()) ++next_taken_;
  return taken;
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
  const PutRequest* oldest = OldestWaitingMessage();
  if (oldest == nullptr) return;
  late_.Arm(std::max(oldest->since + longest_wait_, state_.executor.Now() + kAtMostSoOften),
            [this] { RefuseLate(); });
}

const Appender::PutRequest* Appender::OldestWaitingMessage() const {
  for (const auto requests : {std::span(taken_).subspan(next_taken_), std::span(waiting_)}) {
    for (const PutRequest& request : requests) {
      if (!request.is_metadata()) return &request;
    }
  }
  return nullptr;
}

// Their senders give up soon, and send them again elsewhere (STORE-99).
void Appender::RefuseLate() {
  if (writing_since_.has_value()) {
    const Tick since = state_.executor.Now() + (-longest_wait_);
    const bool refused =
        FailWaitingMessages({ErrorCode::kResourceExhausted, "a write to the log hangs"},
                            [&](const PutRequest& request) { return request.since <= since; });
    RMQ_SOMETIMES("store: messages have waited too long for a write", refused);
  }
  WatchWaiting();
}

// --- the append fiber ---

void Appender::AppendLoop(Context& ctx) {
  for (;;) {
    RMQ_ASSERT(HasWaiting() == (waiting_count_ > 0));
    RMQ_SIM_ASSERT(AreWaitingCountsRight(std::span(taken_).subspan(next_taken_), waiting_,
                                         waiting_count_, waiting_bytes_));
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
    const SpacePlan plan = RefuseWhatHasNoRoom(ctx);
    if (!HasWaiting() || LacksRoom(*NextWaiting(), plan)) continue;
    if (const Result<void> prepared = PrepareBatch(ctx); !prepared.has_value()) {
      ++state_.counters.put_failed_count;
      FailWaiting(prepared.error());
      continue;
    }
    if (held_) continue;          // Somebody has come meanwhile who must not meet new messages.
    if (!HasWaiting()) continue;  // All were refused as late: no sync would release an empty batch.
    if (LacksRoom(*NextWaiting(), plan)) continue;
    static_cast<void>(Append(ctx, Form(plan)));
    // A disk that answers at once must not keep everybody else from running.
    if (!ctx.Yield().has_value()) return;
  }
}

// What is not synced is bounded: recovery relies on it (STORE-71).
Result<void> Appender::WaitForRoom(Context& ctx) {
  if (next_append_ > ctx.Now()) {
    RMQ_REACHED("store: appends are paced");
    RMQ_TRY(ctx.SleepUntil(next_append_));
  }
  while (UnsyncedBytes() >= state_.options.max_unsynced_bytes) {
    RMQ_TRY(state_.CheckUsable());
    RMQ_TRY(synced_.Wait(ctx));
  }
  return {};
}

// Where a write has failed there are zeros again.
Result<void> Appender::BlankTorn(Context& ctx) {
  if (torn_until_ <= state_.positions.written()) return {};
  RMQ_REACHED("store: the place of a failed write is blanked");
  // The system tells one sync alone of lost pages: a second one would succeed beside it.
  RMQ_TRY(const auto syncing, syncing_.Lock(ctx));
  RMQ_TRY(state_.CheckUsable());
  RMQ_TRY(state_.log->Blank(ctx, state_.positions.written(), torn_until_));
  torn_until_ = state_.positions.written();
  return {};
}

// The place of the next batch exists and holds zeros.
Result<void> Appender::PrepareTail(Context& ctx) {
  RMQ_BUGGIFY_PAUSE(ctx, "store: a batch waits long for its place");
  RMQ_TRY(WaitForRoom(ctx));
  RMQ_TRY(BlankTorn(ctx));
  Result<void> prepared = state_.log->PrepareFile(ctx, state_.positions.written());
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
  RMQ_LOG_EVENT(state_.runtime.log(), kError, "store", "store.append-failed",
                "messages can't be stored: {}", error.ToString());
}

bool Appender::LacksRoom(const PutRequest& request, const SpacePlan& plan) {
  const PutView& put = request.pending.puts().front();
  return put.result->size_bytes > RoomFor(put, plan);
}

// SPACE-3, SPACE-4. Returns the plan for the next batch. REQUIRES: a put waits.
SpacePlan Appender::RefuseWhatHasNoRoom(Context& ctx) {
  SpacePlan plan = room_.Plan();
  if (!LacksRoom(*NextWaiting(), plan)) return plan;
  const PutView& put = NextWaiting()->pending.puts().front();
  writing_since_ = ctx.Now();
  plan = room_.Await(ctx, RoomOf(put), put.result->size_bytes);
  writing_since_.reset();
  if (!HasWaiting() || !LacksRoom(*NextWaiting(), plan)) return plan;
  const Error refusal = state_.disk.RefusalError();
  if (plan.refusal != Refusal::kFollowersAreFull) NoteRefusing(refusal);
  ++state_.counters.put_failed_count;
  FailWaitingMessages(refusal, [&](const PutRequest& request) { return LacksRoom(request, plan); });
  return plan;
}

Result<void> Appender::PrepareBatch(Context& ctx) {
  writing_since_ = ctx.Now();
  const Result<void> prepared = PrepareTail(ctx);
  writing_since_.reset();
  if (prepared.has_value()) return {};
  RMQ_REACHED("store: there is no place for the next batch");
  if (state_.log->sync_failed()) FailStore(prepared.error());
  state_.disk.NoteFailedAppend(prepared.error());
  NoteRefusing(prepared.error());
  return prepared;
}

// The senders of a batch that fails are answered, too.
Result<void> Appender::Append(Context& ctx, Batch batch) {
  RMQ_ASSERT(batch.begin == state_.positions.written());
  RMQ_ASSERT(torn_until_ <= batch.begin);  // STORE-9
  batch.keys.begin = batch.begin;
  batch.end = batch.keys.end = state_.hot.end();
  RMQ_ASSERT(batch.begin < batch.end);
  RMQ_SIM_ASSERT(batch.end - batch.begin <= state_.log->SpaceLeft(batch.begin));
  RMQ_SIM_ASSERT(state_.log->HasFile(batch.begin));
  writing_since_ = ctx.Now();
  const Result<void> written = Write(ctx, batch);
  writing_since_.reset();
  if (written.has_value()) {
    if (batch.record_count() > batch.metadata_count) {
      refusing_ = refusing_ && state_.disk.Plan().refuses();
      state_.disk.NoteAppend();
    }
    Written(std::move(batch));
  } else {
    state_.disk.NoteFailedAppend(written.error());
    NoteRefusing(written.error());
    RMQ_REACHED("store: the offsets of a failed batch are taken back");
    TakeBack(batch, written.error());
    // Whoever hears that nothing was stored must be right, even if we are killed then. If the disk
    // does not take this either, the next batch tries again.
    const Result<void> blanked = BlankTorn(ctx);
    RMQ_SOMETIMES("store: the place of a failed write can't be blanked", !blanked.has_value());
    if (!blanked.has_value() && state_.log->sync_failed()) FailStore(blanked.error());
    const Error error = Explained(ctx, written.error());
    commits_.AnswerFailed(batch, error);
    // META-4: a message that waits may be of a topic that this batch was to make.
    if (batch.metadata_count > 0) FailWaiting(error);
  }
  return written;
}

Appender::Batch Appender::NewBatch() const {
  RMQ_ASSERT(state_.hot.end() == state_.positions.written());
  Batch batch;
  batch.begin = state_.positions.written();
  batch.store_time = state_.runtime.clock().WallNow();
  batch.needs_sync = mode_ == FlushMode::kSyncFlush;
  return batch;
}

Appender::Batch Appender::Form(const SpacePlan& plan) {
  RMQ_ASSERT(writing() != Writing::kRefused);
  Batch batch = NewBatch();
  batch.entries.reserve(std::min(pending_count(), kUsualBatch));
  batch.keys.keys.reserve(std::min(pending_count(), kUsualBatch));
  const CommitLogOffset limit = batch.begin + static_cast<int64_t>(state_.options.max_write_bytes);
  const CommitLogOffset file_end = batch.begin + state_.log->SpaceLeft(batch.begin);
  int64_t room = 0;
  const auto may_add = [&](const PutView& put) {
    return state_.hot.end() < limit &&
           state_.hot.end() - batch.begin + put.result->size_bytes <= room;
  };
  const auto fits = [&](const PutView& put) {
    return may_add(put) && state_.hot.end() + (put.result->size_bytes + kBlankBytes) <= file_end;
  };
  while (PutRequest* request = NextWaiting()) {
    const std::span<PutView> puts = request->pending.puts();
    room = RoomFor(puts.front(), plan);
    size_t count = 0;
    while (count < puts.size() && fits(puts[count])) Encode(puts[count++], batch);
    if (count > 0) {
      batch.answers.push_back(
          {.pending = TakeWaiting(*request, count), .waits_for_sync = puts.front().waits_for_sync});
    }
    if (count == puts.size()) continue;
    RMQ_SOMETIMES("store: a run is written in two batches", count > 0);
    if (may_add(puts[count])) EndFile();
    break;
  }
  return batch;
}

void Appender::Encode(PutView& put, Batch& batch) {
  PutResult& result = *put.result;
  result.offset = state_.hot.end();
  result.store_time = batch.store_time;
  batch.needs_sync |= put.needs_sync;
  if (put.is_metadata) {
    ++batch.metadata_count;
    batch.metadata_bytes += result.size_bytes;
  }
  ConsumeQueueStore::QueueRef queue;
  if (wire::EntersConsumeQueue(put.message.sys_flag)) {
    queue = state_.queues->FindOrMake(put.message.topic, put.message.queue_id);
    result.queue_offset = queue->next();
  }
  const auto encode = [&](wire::MessageToStore& message) {
    ++result.message_count;
    if (put.digest == nullptr && queue != nullptr) {
      LightProperties light(message.topic, message.properties, state_.options.multi_dispatch);
      if (!light.queues().empty()) {
        const wire::MessageToStore wide = Widened(message, light, state_.options);
        if (wide.append_record_checksum) result.checksum_bytes += wire::kRecordChecksumSize;
        const int64_t saved = EncodeWithLightQueues(wide, light, queue, batch);
        result.size_bytes -= saved;
        waiting_bytes_ -= static_cast<size_t>(saved);
        return;
      }
    }
    if (message.append_record_checksum) result.checksum_bytes += wire::kRecordChecksumSize;
    EncodeOne(message, put.digest, queue, batch);
  };
  if (put.parts.empty()) encode(put.message);
  const bool several = put.parts.size() > 1;
  if (several) result.batch_offsets.reserve(put.parts.size());
  for (const BatchPart& part : put.parts) {
    if (several) result.batch_offsets.push_back(state_.hot.end());
    wire::MessageToStore message = MessageOfBatch(put.message, part, state_.options);
    encode(message);
  }
  // It was measured as it is encoded.
  RMQ_SIM_ASSERT(state_.hot.end() - result.offset == result.size_bytes);
  RMQ_SIM_ASSERT(std::cmp_equal(result.message_count, std::max<size_t>(put.parts.size(), 1)));
  // A message of a light queue may also be dispatched to that queue.
  RMQ_SIM_ASSERT(queue == nullptr || put.message.topic.starts_with(wire::kLmqPrefix) ||
                 queue->next() - result.queue_offset == result.message_count);
}

void Appender::EncodeOne(wire::MessageToStore& encoded, const wire::MessageDigest* digest,
                         const ConsumeQueueStore::QueueRef& queue, Batch& batch) {
  Entry entry{.queue = queue, .queue_offset = {}, .unit = {}};
  if (queue != nullptr) entry.queue_offset = queue->AssignOffset();
  encoded.queue_offset = entry.queue_offset;
  encoded.physical_offset = state_.hot.end();
  encoded.store_time = batch.store_time;
  encoded.body_crc = digest != nullptr ? digest->body_crc : wire::MessageBodyCrc(encoded.body);
  const std::span<std::byte> record = state_.hot.Extend(wire::StoredMessageSize(encoded));
  wire::EncodeStoredMessage(encoded, record);
  wire::WriteChecksums(encoded, record);

  if (digest != nullptr) {
    entry.unit = {.offset = encoded.physical_offset,
                  .size = static_cast<int32_t>(record.size()),
                  .tags_code = digest->tags_code};
    RMQ_SIM_ASSERT(digest->body_crc == wire::MessageBodyCrc(encoded.body));
    RMQ_SIM_ASSERT(AgreesWithRecord(*digest, entry.unit, record, state_.options));
    for (const uint32_t hash : std::span(digest->key_hashes).first(digest->key_count)) {
      batch.keys.keys.push_back(
          {.hash = hash, .offset = encoded.physical_offset, .stored_at = batch.store_time});
    }
    batch.entries.push_back(std::move(entry));
    return;
  }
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

// STORE-92. Returns by how many bytes the record is smaller than it was measured.
int64_t Appender::EncodeWithLightQueues(wire::MessageToStore message, LightProperties& light,
                                        const ConsumeQueueStore::QueueRef& queue, Batch& batch) {
  std::vector<ConsumeQueueStore::QueueRef> queues;
  std::vector<QueueOffset> offsets;
  for (const std::string& name : light.queues()) {
    offsets.push_back(queues.emplace_back(state_.queues->FindOrMake(name, 0))->AssignOffset());
  }
  const int64_t widest = std::ssize(light.text());
  light.SetOffsets(offsets);
  message.properties = light.text();
  EncodeOne(message, /*digest=*/nullptr, queue, batch);
  const ConsumeQueueUnit unit = batch.entries.back().unit;
  for (size_t i = 0; i < queues.size(); ++i) {
    batch.entries.push_back({std::move(queues[i]), offsets[i], unit});
  }
  batch.light_count += queues.size();
  return widest - std::ssize(light.text());
}

// The next request doesn't fit: a blank fills the file, and the log goes on in the next one.
void Appender::EndFile() {
  RMQ_REACHED("store: a batch ends with its log file");
  const CommitLogOffset at = state_.hot.end();
  const int64_t left = state_.log->SpaceLeft(at);
  RMQ_SIM_ASSERT(left >= kBlankBytes);
  wire::EncodeBlankRecord(static_cast<size_t>(left), state_.hot.Extend(wire::kBlankRecordSize));
  state_.hot.SkipTo(at + left);
}

// HA-37. The blank at the end of a file is not in memory, so its batch is written first.
void Appender::OfferToFollowers(Context& ctx, const Batch& batch) {
  const bool ends_file = state_.log->FileBegin(batch.end) == batch.end;
  if (writing() != Writing::kWithQuorum || !withdrawn_ || ends_file) return;
  if (RMQ_BUGGIFY("store: a leader writes a batch before it offers it")) return;
  if (batch.needs_sync) sync_wanted_ = batch.end;
  state_.positions.OfferUnwritten(batch.end);
  state_.offered_moved.NotifyAll();
  // A small write does not suspend, so the waiting fetches run first.
  static_cast<void>(ctx.Yield());
}

// Followers may have the batch. No other bytes may get its offsets in this term.
void Appender::WithdrawFromFollowers(Batch& batch, const Error& error) {
  RMQ_REACHED("store: a leader can't write a batch that it has offered");
  state_.positions.WithdrawUnwritten();
  sync_wanted_ = std::min(sync_wanted_, batch.begin);
  if (withdrawn_) withdrawn_(error);
  RMQ_ASSERT(writing() == Writing::kRefused);
  commits_.AnswerUnconfirmed(batch);
}

Result<void> Appender::Write(Context& ctx, const Batch& batch) {
  OfferToFollowers(ctx, batch);
  RMQ_BUGGIFY_PAUSE(ctx, "store: a write to the log is slow");
  slices_.clear();
  state_.hot.Gather(batch.begin, slices_);
  // Of the blank that ends a file, only the head is written.
  RMQ_SIM_ASSERT(state_.log->FileBegin(batch.end) == batch.end ||
                 std::ranges::distance(slices_ | std::views::join) == batch.end - batch.begin);
  if (mode_ == FlushMode::kSyncFlush) AddZeros(batch);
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
  RMQ_ASSERT(batch.begin == state_.positions.written());
  RMQ_LOG_EVENT(state_.runtime.log(), kError, "store", "store.append-failed",
                "{} messages not stored: {}", batch.record_count(), error.ToString());
  torn_until_ = std::max(torn_until_, batch.end);
  state_.hot.CutTo(batch.begin);
  for (size_t i = batch.entries.size(); i > 0; --i) {
    const Entry& entry = batch.entries[i - 1];
    RMQ_SIM_ASSERT(entry.queue == nullptr || entry.queue->next() == entry.queue_offset + 1);
    if (entry.queue != nullptr) entry.queue->TakeBackOffset(entry.queue_offset);
  }
  if (state_.positions.offered() > batch.begin) WithdrawFromFollowers(batch, error);
}

void Appender::Written(Batch batch) {
  if (state_.failure.has_value()) {
    RMQ_REACHED("store: the store failed during a write");
    commits_.AnswerUnsynced(batch);
    return TakeBack(batch, *state_.failure);
  }
  RMQ_ASSERT(batch.begin == state_.positions.written());
  RMQ_ASSERT(state_.hot.end() == batch.end);
  const CommitLogOffset offered = state_.positions.offered();
  state_.positions.MarkWritten(batch.end);
  if (!batch.entries.empty()) state_.written_time = batch.store_time;
  batch.written_at = state_.runtime.clock().Now();
  next_append_ =
      batch.written_at + pacer_.PauseAfter(batch.written_at, batch.end - batch.begin,
                                           UnsyncedBytes(), state_.options.max_unsynced_bytes);
  ++state_.counters.write_count;
  state_.counters.put_count += batch.record_count() - batch.metadata_count;
  state_.counters.put_bytes +=
      static_cast<uint64_t>(batch.end - batch.begin - batch.metadata_bytes);
  room_.LogHasGrown();
  MakeNextFileAhead();
  if (sync_is_required_) {
    batch.needs_sync = true;
    for (Answer& answer : batch.answers) answer.waits_for_sync = true;
  }
  if (batch.needs_sync) {
    sync_wanted_ = batch.end;
  } else {
    state_.positions.MarkHeld(batch.end);
  }
  if (state_.positions.offered() > offered) state_.offered_moved.NotifyAll();
  // With unsynced bytes in front of this batch, the sync fiber is at work or has set its timer.
  const bool wakes_sync_fiber =
      batch.needs_sync || IsMuchUnsynced() || state_.positions.synced() == batch.begin;
  commits_.Add(std::move(batch), /*is_copy=*/!appending_);  // Another fiber writes copies.
  if (wakes_sync_fiber) sync_work_.NotifyOne();
}

// So that the next file's making, which takes syncs, does not hold up the batch that needs it.
void Appender::MakeNextFileAhead() {
  const int64_t left = state_.log->SpaceLeft(state_.positions.written());
  const CommitLogOffset next = state_.positions.written() + left;
  if (next == ahead_tried_ || left > state_.log->file_size() / 4 || state_.log->HasFile(next) ||
      !state_.log->HasFile(state_.positions.written()) || !state_.disk.Plan().may_make_next_file) {
    return;
  }
  ahead_tried_ = next;
  if (RMQ_BUGGIFY("store: the next log file is not made ahead")) return;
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

bool Appender::IsMuchUnsynced() const {
  return UnsyncedBytes() >= state_.options.max_unsynced_bytes / kSyncedInParts;
}

void Appender::SyncLoop(Context& ctx) {
  Tick last_sync = ctx.Now();
  for (;;) {
    if (state_.failure.has_value()) return;
    if (state_.positions.synced() == state_.positions.written()) {
      if (!sync_work_.Wait(ctx).has_value()) return;
      continue;
    }
    const Tick due = last_sync + state_.options.flush_interval;
    if (sync_wanted_ <= state_.positions.synced() && !IsMuchUnsynced() && ctx.Now() < due) {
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
  if (state_.positions.synced() == state_.positions.written()) return {};
  const CommitLogOffset target = state_.positions.written();
  const WallTime time = state_.written_time;
  if (IsMuchUnsynced()) pacer_.SyncBegan(ctx.Now(), UnsyncedBytes());
  const Result<void> synced = state_.log->Sync(ctx, state_.positions.synced(), target);
  RMQ_BUGGIFY_PAUSE(ctx, "store: the log grows during a sync");
  pacer_.SyncEnded(ctx.Now());
  if (!synced.has_value()) {
    if (MayHaveLostData(synced)) FailStore(synced.error());
    return synced;
  }
  ++state_.counters.sync_count;
  state_.positions.MarkSynced(target);
  state_.flushed_time = time;
  state_.offered_moved.NotifyAll();
  synced_.NotifyAll();
  commits_.ReleaseCommitted();
  return {};
}

void Appender::IntervalsChanged() {
  sync_work_.NotifyAll();
  commits_.SyncTimeoutChanged();
}

// --- replicas ---

void Appender::SetWriting(Writing writing, nanoseconds replica_timeout) {
  state_.disk.NoteMaster(writing != Writing::kRefused);
  commits_.SetWriting(writing, replica_timeout);
  if (writing == Writing::kRefused) FailWaiting(NoMaster());
}

void Appender::RequireSync(bool required) {
  if (std::exchange(sync_is_required_, required) || !required) return;
  if (!commits_.RequireSyncOfUnconfirmed()) return;
  sync_wanted_ = std::max(sync_wanted_, state_.positions.written());
  sync_work_.NotifyOne();
}

nanoseconds Appender::UnconfirmedFor() const {
  const Tick now = state_.executor.Now();
  return std::max(BusyFor(), now - commits_.waiting_since().value_or(now));
}

Result<void> Appender::Settle(Context& ctx) {
  RMQ_ASSERT(writing() == Writing::kRefused);
  while (appending_ || *deferred_answers_ > 0) RMQ_TRY(ctx.SleepFor(milliseconds(1)));
  commits_.StopWaitingForReplicas();
  while (!commits_.empty()) RMQ_TRY(idle_.Wait(ctx));
  RMQ_SIM_ASSERT(state_.failure.has_value() ||
                 state_.positions.readable() == state_.positions.written());
  return state_.CheckUsable();
}

Result<void> Appender::Overwrite(Context& ctx, CommitLogOffset at, Slice bytes) {
  RMQ_SIM_ASSERT(at + std::ssize(bytes) <= state_.positions.written());
  RMQ_TRY(const auto syncing, syncing_.Lock(ctx));
  RMQ_TRY(state_.log->Write(ctx, at, std::span(&bytes, 1)));
  const CommitLogOffset end = std::min(at + state_.log->SpaceLeft(at), state_.positions.written());
  return FailIfDataMayBeLost(state_.log->Sync(ctx, at, end));
}

// False: one of the message's offsets is not the next of its queue, and nothing is added.
bool Appender::AddEntriesOfCopy(const wire::StoredMessage& message, Batch& batch) {
  const size_t first = batch.entries.size();
  const ConsumeQueueUnit unit = UnitOf(message, state_.options.delay_levels);
  batch.entries.push_back(
      {HasUnit(message) ? state_.queues->FindOrMake(message.topic, message.queue_id) : nullptr,
       message.queue_offset, unit});
  for (const auto& [name, offset] : LightUnitsOf(message)) {
    batch.entries.push_back({state_.queues->FindOrMake(name, 0), offset, unit});
  }
  const std::span<const Entry> added = std::span(batch.entries).subspan(first);
  const auto is_next = [](const Entry& entry) {
    return entry.queue == nullptr || entry.queue->next() == entry.queue_offset;
  };
  if (!std::ranges::all_of(added, is_next)) {
    batch.entries.resize(first);
    return false;
  }
  for (const Entry& entry : added) {
    if (entry.queue != nullptr) entry.queue->AssignOffset();
  }
  batch.light_count += added.size() - 1;
  return true;
}

Result<size_t> Appender::AppendCopy(Context& ctx, std::span<const Copy> copies, bool ends_file) {
  RMQ_ASSERT(writing() == Writing::kRefused && !appending_);
  const auto is_metadata = [](const Copy& copy) { return copy.message.topic == kMetadataTopic; };
  if (!std::ranges::all_of(copies, is_metadata)) {
    const wire::StoredMessage& last = copies.back().message;
    const int64_t size = last.physical_offset - state_.positions.written() + last.total_size;
    if (room_.Await(ctx, &SpacePlan::room_for_copies, size).room_for_copies < size) {
      NoteRefusing(state_.disk.RefusalError());
      return Fail(state_.disk.RefusalError());
    }
  }
  RMQ_TRY(PrepareBatch(ctx));
  RMQ_TRY(state_.CheckUsable());
  Batch batch = NewBatch();
  batch.entries.reserve(copies.size());
  for (const auto& [message, record] : copies) {
    RMQ_ASSERT(message.physical_offset == state_.hot.end());
    if (!AddEntriesOfCopy(message, batch)) break;
    std::memcpy(state_.hot.Extend(record.size()).data(), record.data(), record.size());
    if (state_.index != nullptr) IndexService::Collect(message, batch.keys);
    batch.store_time = message.store_time;
    if (message.topic == kMetadataTopic) {
      ++batch.metadata_count;
      batch.metadata_bytes += std::ssize(record);
    }
  }
  const size_t taken = batch.record_count();
  RMQ_SIM_ASSERT(taken == 0 || state_.hot.end() == copies[taken - 1].message.physical_offset +
                                                       copies[taken - 1].message.total_size);
  if (ends_file && taken == copies.size()) EndFile();
  if (state_.hot.end() > batch.begin) RMQ_TRY(Append(ctx, std::move(batch)));
  RMQ_TRY(state_.CheckUsable());
  return taken;
}

// --- the end ---

void Appender::FailWaiting(const Error& error) {
  // Whoever is answered may ask again at once: that is for the next time.
  for (size_t left = waiting_.size() + (taken_.size() - next_taken_); left > 0; --left) {
    PutRequest& request = *NextWaiting();
    TakeWaiting(request, request.pending.puts().size()).AnswerWith(error);
  }
}

// Metadata records stay: a later message may need their topic.
bool Appender::FailWaitingMessages(const Error& error,
                                   const std::function<bool(const PutRequest&)>& fails) {
  std::vector<PutRequest> kept;
  std::vector<PendingPuts> failed;
  while (PutRequest* request = NextWaiting()) {
    if (request->is_metadata() || !fails(*request)) {
      kept.push_back(std::move(*request));
      ++next_taken_;
    } else {
      failed.push_back(TakeWaiting(*request, request->pending.puts().size()));
    }
  }
  taken_.insert(taken_.begin() + static_cast<std::ptrdiff_t>(next_taken_),
                std::make_move_iterator(kept.begin()), std::make_move_iterator(kept.end()));
  for (PendingPuts& pending : failed) pending.AnswerWith(error);
  return !failed.empty();
}

void Appender::FailStore(Error error) {
  if (state_.failure.has_value()) return;
  RMQ_LOG_EVENT(state_.runtime.log(), kError, "store", "store.failed", "the store has failed: {}",
                error.ToString());
  RMQ_REACHED("store: the store fails");
  state_.failure = std::move(error);
  commits_.Abandon();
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
  if (!appending_ && (held_ || !HasWaiting()) && commits_.empty()) idle_.NotifyAll();
}

Result<void> Appender::Hold(Context& ctx) {
  held_ = true;
  Result<void> idle;
  while (idle.has_value() && (appending_ || !commits_.empty())) idle = idle_.Wait(ctx);
  if (idle.has_value()) idle = state_.CheckUsable();
  RMQ_SIM_ASSERT(!idle.has_value() || state_.positions.readable() == state_.positions.written());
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
  while (appending_ || HasWaiting() || !commits_.empty()) RMQ_TRY(idle_.Wait(ctx));
  RMQ_ASSERT(waiting_count_ == 0);
  // There is no next batch to try it again.
  RMQ_TRY(BlankTorn(ctx));
  return state_.CheckUsable();
}

}  // namespace rmq::store
