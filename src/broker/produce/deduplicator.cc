#include "broker/produce/deduplicator.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/buggify.h"
#include "base/hash.h"
#include "base/marks.h"
#include "base/parse_integer.h"
#include "base/sim_assert.h"
#include "broker/intake/timed_message.h"
#include "broker/intake/waiting_message.h"
#include "broker/produce/same_message.h"
#include "store/first_behind.h"
#include "wire/checksum.h"
#include "wire/message_properties.h"

namespace rmq::broker {
namespace {

constexpr size_t kMostSuspects = 2000;
// Sends that differ in their properties alone have one hash.
constexpr int kMostComparedSends = 8;
constexpr seconds kExamineTimeout{10};
constexpr milliseconds kPauseUntilReadable{5};
constexpr seconds kDedupLoadTimeout{20};

using SendState = RecentSends::State;

}  // namespace

Deduplicator::Deduplicator(const LocalBroker& self, store::MessageStore& store,
                           MessageIntake& intake, Metadata& metadata,
                           FirstCopies::Services services)
    : self_(self),
      store_(store),
      intake_(intake),
      metadata_(metadata),
      first_copies_(self, store, metadata.topics(), services) {
  intake_.OnTimer([this](store::MessageToStore& message) { TimerSet(message); });
}

Deduplicator::Window Deduplicator::WindowOf(const wire::TopicConfig& topic) {
  const milliseconds length = wire::DedupWindowOf(topic.attributes);
  return {.length = length, .topic_hash = length.count() > 0 ? StableHash(topic.topic_name) : 0};
}

// --- a new master ---

Result<CommitLogOffset> Deduplicator::FindLoadStart(Context& ctx,
                                                    const std::map<std::string, Window>& windows) {
  std::map<std::string, milliseconds> lengths;
  milliseconds longest{};
  for (const auto& [topic, window] : windows) {
    lengths[topic] = window.length;
    longest = std::max(longest, window.length);
  }
  for (const auto topic : {wire::kScheduleTopic, wire::kTimerTopic, wire::kTransHalfTopic}) {
    lengths[std::string(topic)] = longest;
  }
  const CommitLogOffset end = store_.MaxCommitLogOffset();
  const CommitLogOffset limit = end + -std::min(self_.config.max_dedup_scan_bytes, end.value);
  CommitLogOffset start = end;
  for (const auto& [topic, length] : lengths) {
    for (const store::QueueInfo& queue : store_.Queues(topic)) {
      if (queue.last_offset <= limit) continue;
      RMQ_TRY(const QueueOffset near,
              store::FirstBehind(ctx, store_, topic, queue.queue_id, limit, queue.max));
      RMQ_TRY(
          const QueueOffset young,
          store_.OffsetByTime(ctx, topic, queue.queue_id, WallTime{self_.now().ms - length.count()},
                              store::TimeBoundary::kLower));
      for (QueueOffset at = std::max(near, young); at < queue.max; at = at + 1) {
        const auto unit = store_.UnitAt(ctx, topic, queue.queue_id, at);
        if (!unit.has_value() && unit.error().code() == ErrorCode::kNotFound) continue;
        RMQ_TRY(unit);
        start = std::min(start, unit->offset);
        break;
      }
    }
  }
  return start;
}

void Deduplicator::Load(Context& ctx) {
  RMQ_SIM_ASSERT(recent_.size() == 0);
  std::map<std::string, Window> windows;
  for (const auto& [name, topic] : metadata_.topics().all()) {
    if (const Window window = WindowOf(topic); window.length.count() > 0) windows[name] = window;
  }
  if (windows.empty()) return;
  const Tick now = ctx.Now();
  const WallTime wall = self_.now();
  std::string topic;
  const auto remember = [&](const wire::StoredMessage& message) {
    topic = SentTopicOf(message.topic, message.properties);
    const auto window = windows.find(topic);
    if (window == windows.end()) return;
    // The copy of a message that has waited is no send, and has another place (DEDUP-3).
    if (message.topic == topic && message.prepared_transaction_offset != CommitLogOffset{}) return;
    const auto uniq_id = wire::PropertiesView(message.properties).Find(wire::kPropertyUniqKey);
    const milliseconds age(std::max<int64_t>(wall.ms - message.store_time.ms, 0));
    if (!uniq_id.has_value() || age >= window->second.length) return;
    uint64_t key = KeyOfSend(window->second.topic_hash, *uniq_id, message.body_crc);
    if (message.topic == wire::kTimerTopic) {
      const auto timer = store::ParseTimerRecord(message.properties);
      const bool is_recall = timer.has_value() && !timer->recalls.empty();
      if (is_recall) key = KeyOfRecall(*timer, self_.config.timer_precision_ms);
    }
    longest_window_ = std::max(longest_window_, window->second.length);
    recent_.Add({.key = key,
                 .offset = message.physical_offset,
                 .until = now + (window->second.length - age),
                 .state = SendState::kUnconfirmed},
                now, static_cast<size_t>(self_.config.max_dedup_messages));
  };
  Context stoppable = ctx.WithCancellation(self_.runtime.stop());
  Context timed = stoppable.WithTimeout(kDedupLoadTimeout);
  const Result<CommitLogOffset> start = FindLoadStart(timed, windows);
  const Result<void> loaded =
      start.has_value() ? store_.ForEachMessage(timed, *start, remember) : Fail(start.error());
  if (loaded.has_value() || !stoppable.Check().has_value()) return;
  recent_ = {};  // The rest of the log may have recalls of the sends that were read.
  RMQ_LOG(self_.runtime.log(), kWarn, "broker",
          "the recent sends can't be read, so their repeats may be stored again: {}",
          loaded.error().ToString());
}

// --- recalls ---

// DEDUP-9.
void Deduplicator::TimerSet(store::MessageToStore& message) {
  const bool may_be_recall = message.properties.contains(wire::kPropertyTimerDelUniqKey);
  if (!may_be_recall && recent_.size() == 0) return;
  std::optional<store::TimerRecord> timer = store::ParseTimerRecord(message.properties);
  if (!timer.has_value()) return;
  const int64_t precision = self_.config.timer_precision_ms;
  if (!timer->recalls.empty()) {
    const wire::TopicConfig* topic = metadata_.topics().Find(timer->topic);
    const milliseconds window = topic == nullptr ? milliseconds(0) : WindowOf(*topic).length;
    if (window.count() == 0) return;
    const Tick now = self_.runtime.clock().Now();
    recent_.Add({.key = KeyOfRecall(*timer, precision),
                 .until = now + std::max(window, longest_window_),
                 .state = SendState::kUnconfirmed},
                now, static_cast<size_t>(self_.config.max_dedup_messages));
    return;
  }
  // A mark also cancels the messages that enter its slot after it.
  if (!IsRecalled(*timer)) return;
  while (IsRecalled(*timer)) timer->out.ms += precision;
  wire::Properties properties = wire::Properties::Parse(message.properties);
  properties.Set(wire::kPropertyTimerOutMs, fmt::to_string(timer->out.ms));
  message.properties = properties.ToString();
}

bool Deduplicator::IsRecalled(const store::TimerRecord& timer) const {
  const uint64_t key = KeyOfRecall(timer, self_.config.timer_precision_ms);
  return recent_.Find(key, self_.runtime.clock().Now()).has_value();
}

// --- sends ---

void Deduplicator::Remember(TakenSend& taken, Tick now) {
  RMQ_ASSERT(taken.dedup.window.count() > 0);
  RMQ_SIM_ASSERT(taken.dedup.number == 0);
  longest_window_ = std::max(longest_window_, taken.dedup.window);
  taken.dedup.number = recent_.Add({.key = taken.dedup.key, .until = now + taken.dedup.window}, now,
                                   static_cast<size_t>(self_.config.max_dedup_messages));
}

void Deduplicator::Admit(TakenSends& run, const Window& window) {
  RMQ_SIM_ASSERT(run.taken.size() == run.puts.size());
  TakenSend& taken = run.taken.back();
  const store::PutView& put = run.puts.back();
  std::string_view uniq_id = taken.send->sent.uniq_id;
  Slice body = put.message.body;
  if (!put.parts.empty()) {
    const store::BatchPart& first = put.parts.front();
    const wire::PropertiesView properties(
        put.message.properties.substr(first.properties_at, first.properties_size));
    uniq_id = properties.Find(wire::kPropertyUniqKey).value_or("");
    body = body.subspan(first.body_at, first.body_size);
  }
  if (uniq_id.empty()) return;
  const uint32_t crc = put.digest != nullptr ? put.digest->body_crc : wire::MessageBodyCrc(body);
  taken.dedup = {.key = KeyOfSend(window.topic_hash, uniq_id, crc), .window = window.length};
  run.deduplicator = this;
  recent_.Prefetch(taken.dedup.key);
}

void Deduplicator::Submit(const std::shared_ptr<TakenSends>& run) {
  RMQ_SIM_ASSERT(run->taken.size() == run->puts.size());
  const Tick now = self_.runtime.clock().Now();
  for (TakenSend& taken : run->taken) {
    if (taken.dedup.window.count() == 0) continue;
    taken.dedup.is_suspect =
        recent_.Find(taken.dedup.key, now).has_value() && !WasStoredBefore(*taken.send);
    if (!taken.dedup.is_suspect) Remember(taken, now);
  }
  const std::span<store::PutView> puts = run->puts;
  size_t first = 0;
  for (size_t i = 0; i <= puts.size(); ++i) {
    if (i < puts.size() && !run->taken[i].dedup.is_suspect) continue;
    if (i > first) intake_.PutAllDue(run, puts.subspan(first, i - first));
    first = i + 1;
    if (i == puts.size()) break;
    const bool is_examined =
        suspect_count_ < kMostSuspects && !self_.requests.closed() &&
        self_.runtime.executor().Spawn(
            self_.requests, "examine send", [this, run, i](Context& ctx) { Examine(ctx, run, i); });
    if (is_examined) {
      ++suspect_count_;
      continue;
    }
    puts[i].result = Fail(ErrorCode::kResourceExhausted, "too many repeated sends wait");
    run->Decided(puts.subspan(i, 1));
  }
}

void Deduplicator::Decided(std::span<const TakenSend> taken, std::span<const store::PutView> puts) {
  RMQ_SIM_ASSERT(taken.size() == puts.size());
  for (size_t i = 0; i < puts.size(); ++i) {
    RecentSends::Entry* entry = recent_.At(taken[i].dedup.number);
    if (entry == nullptr) continue;
    RMQ_ASSERT(entry->key == taken[i].dedup.key);
    RMQ_SIM_ASSERT(entry->state == SendState::kInFlight);  // A send is decided once.
    const Result<store::PutResult>& result = puts[i].result;
    if (!result.has_value() || !store::IsWritten(result->status)) {
      entry->state = SendState::kNotStored;
      continue;
    }
    entry->offset = result->offset;
    const bool is_confirmed = result->status == store::PutStatus::kPutOk && puts[i].waits_for_sync;
    entry->state = is_confirmed ? SendState::kConfirmed : SendState::kUnconfirmed;
  }
  if (suspect_count_ > 0) decided_.NotifyAll();
}

// --- suspects ---

void Deduplicator::Examine(Context& ctx, const std::shared_ptr<TakenSends>& run, size_t index) {
  RMQ_ASSERT(run->taken[index].dedup.is_suspect);
  Context timed = ctx.WithTimeout(kExamineTimeout);
  const std::span<store::PutView> put = std::span(run->puts).subspan(index, 1);
  RMQ_BUGGIFY_PAUSE(timed, "broker: a repeated send is examined late");
  const Result<bool> is_repeat = FindFirst(timed, *run, index);
  RMQ_ASSERT(suspect_count_ > 0);
  --suspect_count_;
  if (is_repeat.has_value() && !*is_repeat) {
    Remember(run->taken[index], ctx.Now());
    return intake_.PutAllDue(run, put);
  }
  if (is_repeat.has_value()) {
    RMQ_ASSERT(put[0].result.has_value());
    RMQ_SIM_ASSERT(store::IsWritten(put[0].result->status));
    RMQ_REACHED("broker: a repeated send gets the answer of the first");
    run->taken[index].dedup.is_repeat = true;
    ++repeat_count_;
  } else {
    // HA-4: the first send may be stored, and each error code would deny that.
    put[0].result = Fail(ErrorCode::kCancelled, is_repeat.error().message());
  }
  run->Decided(put);
}

// True: the put has the result of the first send. False: no send that is remembered by now is
// equal.
Result<bool> Deduplicator::FindFirst(Context& ctx, TakenSends& run, size_t index) {
  const uint64_t key = run.taken[index].dedup.key;
  for (uint64_t compared_until = 0;;) {
    std::optional<uint64_t> number = recent_.Find(key, ctx.Now());
    if (number.value_or(0) <= compared_until) return false;
    const uint64_t known = std::exchange(compared_until, *number);
    for (int i = 0; i < kMostComparedSends && number.value_or(0) > known; ++i) {
      RMQ_TRY(const std::optional<store::PutStatus> status, AwaitOutcome(ctx, *number));
      if (status.has_value()) {
        RMQ_ASSERT(recent_.At(*number) != nullptr);
        RMQ_ASSERT(recent_.At(*number)->state != SendState::kInFlight);
        RMQ_ASSERT(recent_.At(*number)->key == key);
        RMQ_TRY(const bool is_equal, TakeAnswerOf(ctx, recent_.At(*number)->offset, run, index));
        if (is_equal) {
          run.puts[index].result->status = *status;
          return true;
        }
      }
      number = recent_.Find(key, ctx.Now(), /*below=*/*number);
    }
  }
}

// DEDUP-3: what the sender of that entry would be told now. Empty: its message is not stored, or
// the entry is forgotten.
Result<std::optional<store::PutStatus>> Deduplicator::AwaitOutcome(Context& ctx, uint64_t number) {
  const auto state = [&] {
    const RecentSends::Entry* entry = recent_.At(number);
    return entry == nullptr ? SendState::kNotStored : entry->state;
  };
  RMQ_SOMETIMES("broker: a repeat comes before its first send is decided",
                state() == SendState::kInFlight);
  while (state() == SendState::kInFlight) RMQ_TRY(decided_.Wait(ctx));
  store::PutStatus status = store::PutStatus::kPutOk;
  if (state() == SendState::kUnconfirmed) {
    RMQ_TRY(status, metadata_.log().ProbeDurability(ctx));
  }
  // With ASYNC_FLUSH, an acknowledged message may lie behind a record that waits for its sync.
  while (state() != SendState::kNotStored &&
         recent_.At(number)->offset >= store_.MaxCommitLogOffset()) {
    RMQ_TRY(ctx.SleepFor(kPauseUntilReadable));
  }
  if (state() == SendState::kNotStored) return std::nullopt;
  return status;
}

// DEDUP-8.
Result<bool> Deduplicator::CanBeDelivered(Context& ctx, const wire::StoredMessage& stored) {
  if (stored.topic == wire::kTimerTopic) {
    const auto timer = store::ParseTimerRecord(stored.properties);
    if (!timer.has_value() || IsRecalled(*timer)) return false;
  }
  return first_copies_.CanBeDelivered(ctx, stored);
}

// If the records at `at` are the messages of the put and can be delivered, it gets the result that
// they have had.
Result<bool> Deduplicator::TakeAnswerOf(Context& ctx, CommitLogOffset at, TakenSends& run,
                                        size_t index) {
  store::PutView& put = run.puts[index];
  store::PutResult result{.offset = at};
  Bytes first;
  for (const wire::MessageToStore& sent : MessagesOfPut(put)) {
    const CommitLogOffset offset = at + result.size_bytes;
    const Result<Bytes> record = store_.MessageAt(ctx, offset);
    if (!record.has_value()) {
      // A message that is gone or corrupt is stored again.
      const ErrorCode code = record.error().code();
      if (code == ErrorCode::kNotFound || code == ErrorCode::kCorruption) return false;
      return Fail(record.error());
    }
    RMQ_TRY(const wire::StoredMessage stored, wire::DecodeStoredMessage(record->view()));
    if (!IsSameMessage(sent, stored)) return false;
    RMQ_TRY(const bool can_be_delivered, CanBeDelivered(ctx, stored));
    if (!can_be_delivered) return false;
    if (result.message_count++ == 0) first = *record;
    result.size_bytes += stored.total_size;
    if (put.parts.size() > 1) result.batch_offsets.push_back(offset);
  }
  RMQ_ASSERT(result.message_count > 0);
  RMQ_SIM_ASSERT(std::cmp_equal(result.message_count, std::max<size_t>(put.parts.size(), 1)));
  RMQ_TRY(const wire::StoredMessage stored, wire::DecodeStoredMessage(first.view()));
  TakenSend& taken = run.taken[index];
  taken.send->header.queue_id = stored.queue_id;
  if (stored.topic != taken.send->header.topic) {
    const std::string_view queue =
        wire::PropertiesView(stored.properties).Find(wire::kPropertyRealQueueId).value_or("");
    taken.send->header.queue_id = ParseLeadingInteger<int32_t>(queue).value_or(stored.queue_id);
  }
  taken.recall_handle = run.NewText() = RecallHandleOf(
      {.topic = std::string(stored.topic), .properties = std::string(stored.properties)},
      self_.config);
  result.queue_offset = stored.queue_offset;
  result.store_time = stored.store_time;
  put.result = std::move(result);
  return true;
}

void Deduplicator::Describe(std::map<std::string, std::string>& status) const {
  status["dedupMessages"] = fmt::to_string(recent_.size());
  status["repeatedSends"] = fmt::to_string(repeat_count_);
}

void Deduplicator::Measure(metrics::Page& page) const {
  page.Counter("rocketmq_repeated_sends_total",
               "Sends that repeated an earlier one, and were not stored again.")
      .Add(repeat_count_);
}

}  // namespace rmq::broker
