#include "broker/scaling/drain.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "broker/scaling/leftovers.h"
#include "store/timer/timer_record.h"
#include "wire/base64.h"
#include "wire/inspection.h"
#include "wire/message_properties.h"
#include "wire/name_rules.h"

namespace rmq::broker {
namespace {

// SCALE-20: a message that is due sooner might be delivered here before it is dropped.
constexpr milliseconds kShortestMovedWait{60'000};
constexpr seconds kReadingForOneRequest{1};
constexpr int32_t kMostMovedAtOnce = 512;
constexpr size_t kMostMovedBytesAtOnce = size_t{2} << 20U;

template <typename Body>
wire::RemotingCommand InspectionAnswer(const Request& request, std::string_view name,
                                       const Body& body) {
  wire::RemotingCommand response = request.OkWithJson(body);
  response.ext_fields.Set(wire::kInspectField, name);
  return response;
}

// Sorts the ranges, and joins those that touch.
void JoinRanges(std::vector<MovedDelays>& ranges) {
  std::ranges::sort(ranges);
  std::vector<MovedDelays> joined;
  for (const MovedDelays& range : ranges) {
    if (joined.empty() || joined.back().queue_id != range.queue_id ||
        joined.back().until < range.from) {
      joined.push_back(range);
    } else {
      joined.back().until = std::max(joined.back().until, range.until);
      joined.back().last_stored_ms = std::max(joined.back().last_stored_ms, range.last_stored_ms);
    }
  }
  ranges = std::move(joined);
}

}  // namespace

// The answer to LIST_MOVABLE_MESSAGES, while it grows.
class Drain::Listing {
 public:
  Listing(WallTime now, Tick until)
      : due_after_{now.ms + kShortestMovedWait.count()}, until_(until) {}

  [[nodiscard]] WallTime due_after() const { return due_after_; }
  [[nodiscard]] Tick until() const { return until_; }
  [[nodiscard]] const wire::MovableMessages& answer() const { return answer_; }
  [[nodiscard]] bool is_full() const { return is_full_; }
  void NoteMore() { answer_.more = true; }

  // False: the answer is full.
  bool Add(const Bytes& record, const wire::StoredMessage& message, WallTime due) {
    bytes_ += record.size();
    NoteMore();
    is_full_ = !answer_.messages.empty() &&
               (bytes_ > kMostMovedBytesAtOnce || std::ssize(answer_.messages) >= kMostMovedAtOnce);
    if (is_full_) return false;
    answer_.messages.push_back(
        {.offset = message.physical_offset.value,
         .topic = std::string(due == WallTime{} ? message.topic : RealTopicOf(message)),
         .due_ms = due.ms,
         .record = wire::ToBase64(record.text())});
    return true;
  }

 private:
  const WallTime due_after_;
  const Tick until_;
  wire::MovableMessages answer_;
  size_t bytes_ = 0;
  bool is_full_ = false;
};

// What says in the log that messages have moved.
struct Drain::Moved {
  std::vector<store::MessageToStore> marks;  // of timers
  std::vector<MovedDelays> delays;
  OffsetTable dead_letters;
};

Drain::Drain(const LocalBroker& self, store::MessageStore& store, MessageIntake& intake,
             Metadata& metadata, TableChanges& changes, Sources sources)
    : self_(self),
      store_(store),
      metadata_(metadata),
      changes_(changes),
      sources_(sources),
      batches_(store, intake),
      timers_(self, store, sources.timed),
      seen_{.draining = state().draining, .open_topics = state().open_topics},
      stopped_at_(self.runtime.clock().Now()) {}

// SCALE-12: producers need time to learn of each topic that has left their routes.
void Drain::NoticeStops() {
  const auto was_stopped = [&](const std::string& topic) {
    return !wire::IsRetryTopic(topic) && !state().open_topics.contains(topic);
  };
  if (!seen_.draining || std::ranges::any_of(seen_.open_topics, was_stopped)) {
    stopped_at_ = self_.runtime.clock().Now();
  }
  seen_ = {.draining = state().draining, .open_topics = state().open_topics};
}

Answer Drain::Update(Context& ctx, Request& request) {
  RMQ_TRY(auto wanted, request.DecodeJson<wire::DrainSwitch>());
  RMQ_TRY(OperatorChange change, changes_.Begin(ctx));
  NoticeStops();
  DrainState next = state();
  next.draining = wanted.draining;
  next.open_topics = wanted.draining ? std::move(wanted.open_topics) : std::set<std::string>();
  next.moving = next.moving && next.draining;
  if (next == state()) return request.Ok();
  wire::ChangedValues& values = request.changed_values();
  values.Note("draining", fmt::to_string(state().draining), fmt::to_string(next.draining));
  values.Note("openTopics", wire::ToJson(state().open_topics), wire::ToJson(next.open_topics));
  RMQ_TRY(change.Commit(ctx, {metadata_.topics().Encode({.drain = std::move(next)})}));
  NoticeStops();
  return request.Ok();
}

// --- what is left ---

Answer Drain::InspectPlacement(Request& request) {
  wire::Placement placement{
      .drain = {.draining = state().draining, .open_topics = state().open_topics}};
  for (const auto& [name, config] : metadata_.groups().all()) {
    if (metadata_.queue_locks().AnyHeld(name)) placement.locking_groups.insert(name);
    const ConsumerGroup* online = metadata_.clients().FindSubscribers(name);
    if (online == nullptr || online->message_model == wire::MessageModel::kBroadcasting) continue;
    for (const auto& [topic, filter] : online->subscriptions)
      placement.subscribers[topic].insert(name);
  }
  return InspectionAnswer(request, wire::kInspectPlacement, placement);
}

wire::DrainStatus Drain::Count() {
  wire::DrainStatus status;
  const auto add = [&](std::string kind, int64_t count) {
    if (count > 0) status.left.push_back({.kind = std::move(kind), .count = count});
  };
  add("timers", timers_.count());
  add("delays", CountWaitingDelays(store_, sources_.delays, state()));
  add("transactions", sources_.transactions.open_count());
  for (const store::QueueInfo& queue : store_.Queues(wire::kTransCheckMaxTimeTopic)) {
    add("givenUp", queue.max - queue.min);
  }
  CountUnconsumed(store_, metadata_, status);
  return status;
}

Answer Drain::InspectDrain(Context& ctx, Request& request) {
  if (!self_.role.master()) {
    return Fail(ErrorCode::kUnavailable, self_.address() + " is not the master");
  }
  RMQ_TRY(const auto turn, batches_.Settle(ctx));
  RMQ_TRY(const bool complete, timers_.CatchUp(ctx, ctx.Now() + kReadingForOneRequest));
  wire::DrainStatus status = Count();
  if (status.left.empty()) {
    // A message that has just ended its wait is written, and in no queue yet.
    RMQ_TRY(WaitUntilReadable(ctx, store_));
    status = Count();
  }
  NoticeStops();
  status.complete = complete;
  const SendProcessor::LateSend& last = sources_.sends.last_late_send();
  status.last_sent_topic = last.topic;
  status.quiet_ms = (ctx.Now() - std::max(stopped_at_, last.at)) / milliseconds(1);
  return InspectionAnswer(request, wire::kInspectDrain, status);
}

// --- moving ---

// SCALE-25: from this record on recalls are refused.
Result<void> Drain::BeginMoving(Context& ctx) {
  if (state().moving) return {};
  RMQ_TRY(OperatorChange change, changes_.Begin(ctx));
  if (!state().draining) {
    return Fail(ErrorCode::kInvalidArgument, self_.config.broker_name + " is not being drained");
  }
  DrainState next = state();
  next.moving = next.has_moved = true;
  return change.Commit(ctx, {metadata_.topics().Encode({.drain = std::move(next)})});
}

Answer Drain::ListMovable(Context& ctx, Request& request) {
  RMQ_TRY(BeginMoving(ctx));
  RMQ_TRY(const auto turn, batches_.Settle(ctx));
  Listing listing(self_.now(), ctx.Now() + kReadingForOneRequest);
  RMQ_TRY(ListTimers(ctx, listing));
  for (const store::QueueInfo& queue : store_.Queues(wire::kScheduleTopic)) {
    if (!listing.is_full()) RMQ_TRY(ListDelays(ctx, queue, listing));
  }
  const Consumers consumers(metadata_);
  for (const std::string& topic : store_.Topics()) {
    if (!wire::IsDlqTopic(topic) || metadata_.topics().Find(topic) == nullptr) continue;
    for (const store::QueueInfo& queue : store_.Queues(topic)) {
      if (!listing.is_full()) RMQ_TRY(ListDeadLetters(ctx, consumers, queue, listing));
    }
  }
  return request.OkWithJson(listing.answer());
}

Result<void> Drain::ListTimers(Context& ctx, Listing& listing) {
  RMQ_TRY(const bool complete, timers_.CatchUp(ctx, listing.until()));
  if (!complete) {
    listing.NoteMore();
    return {};
  }
  const auto timers = timers_.DueAfter(listing.due_after(), kMostMovedAtOnce);
  for (const WaitingTimers::Timer& timer : timers) {
    RMQ_TRY(const Bytes record, store_.MessageAt(ctx, timer.record));
    RMQ_TRY(const wire::StoredMessage message, wire::DecodeStoredMessage(record.view()));
    if (!listing.Add(record, message, timer.due)) break;
  }
  return {};
}

Result<void> Drain::ListDelays(Context& ctx, const store::QueueInfo& queue, Listing& listing) {
  QueueOffset& from = delays_from_[queue.queue_id];
  from = std::max(from, FirstWaitingDelay(sources_.delays, queue));
  for (bool found = false; !found && from < queue.max;) {
    if (ctx.Now() >= listing.until()) {
      listing.NoteMore();
      return {};
    }
    RMQ_TRY(const store::GetResult got, store_.Get(ctx, {.topic = queue.topic,
                                                         .queue_id = queue.queue_id,
                                                         .from = from,
                                                         .max_count = kMostMovedAtOnce}));
    for (const Bytes& record : got.messages) {
      RMQ_TRY(const wire::StoredMessage message, wire::DecodeStoredMessage(record.view()));
      if (state().HasMovedDelay(queue.queue_id, message.queue_offset.value,
                                message.store_time.ms)) {
        continue;
      }
      RMQ_TRY(const WallTime due, sources_.delays.DueTime(ctx, message));
      if (due <= listing.due_after()) continue;
      if (!std::exchange(found, true)) from = message.queue_offset;
      if (!listing.Add(record, message, due)) break;
    }
    if (!found) from = std::max(got.next_begin, from + 1);
    RMQ_TRY(ctx.AwaitTurn());
  }
  return {};
}

Result<void> Drain::ListDeadLetters(Context& ctx, const Consumers& consumers,
                                    const store::QueueInfo& queue, Listing& listing) {
  QueueOffset from = FirstOpenDeadLetter(metadata_, consumers, queue);
  while (from < queue.max) {
    RMQ_TRY(const store::GetResult got, store_.Get(ctx, {.topic = queue.topic,
                                                         .queue_id = queue.queue_id,
                                                         .from = from,
                                                         .max_count = kMostMovedAtOnce}));
    for (const Bytes& record : got.messages) {
      RMQ_TRY(const wire::StoredMessage message, wire::DecodeStoredMessage(record.view()));
      if (!listing.Add(record, message, WallTime{})) break;
    }
    if (!got.messages.empty()) break;
    from = std::max(got.next_begin, from + 1);
  }
  return {};
}

// SCALE-23.
Result<void> Drain::NoteMoved(const wire::StoredMessage& message, Moved& moved) const {
  const int64_t offset = message.queue_offset.value;
  const auto timer = store::ParseTimerRecord(message.properties);
  if (message.topic == wire::kScheduleTopic) {
    moved.delays.push_back({message.queue_id, offset, offset + 1, message.store_time.ms});
  } else if (wire::IsDlqTopic(message.topic)) {
    int64_t& next = moved.dead_letters[OffsetKey(message.topic, kDrainGroup)][message.queue_id];
    next = std::max(next, offset + 1);
  } else if (message.topic == wire::kTimerTopic && timer.has_value() && timer->recalls.empty()) {
    wire::Properties properties;
    properties.Set(wire::kPropertyTimerDelUniqKey, store::ExactName(message));
    if (!timer->unique_key.empty()) properties.Set(wire::kPropertyUniqKey, timer->unique_key);
    properties.Set(wire::kPropertyTimerOutMs, fmt::to_string(timer->out.ms));
    store::MessageToStore mark{.topic = std::string(timer->topic),
                               .properties = properties.ToString(),
                               .body = Bytes::Copy("0"),
                               .born_time = self_.now(),
                               .born_host = self_.store_host,
                               .store_host = self_.store_host};
    HideIn(mark, wire::kTimerTopic, 0);
    moved.marks.push_back(std::move(mark));
  } else {
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("the message at {} can't be moved", message.physical_offset.value));
  }
  return {};
}

Result<void> Drain::CommitMoved(Context& ctx, Moved moved) {
  if (moved.delays.empty() && moved.dead_letters.empty()) return {};
  RMQ_TRY(OperatorChange change, changes_.Begin(ctx));
  std::vector<TableChange> record;
  if (!moved.delays.empty()) {
    DrainState next = state();
    std::erase_if(next.moved_delays, [&](const MovedDelays& range) {
      return QueueOffset{range.until} <= store_.MinOffset(wire::kScheduleTopic, range.queue_id);
    });
    next.moved_delays.insert(next.moved_delays.end(), moved.delays.begin(), moved.delays.end());
    JoinRanges(next.moved_delays);
    record.push_back(metadata_.topics().Encode({.drain = std::move(next)}));
  }
  for (auto& [key, offsets] : moved.dead_letters) {
    const Cursors::Queues* known = metadata_.cursors().Of(kDrainGroup, TopicOfKey(key));
    if (known == nullptr) continue;
    for (const auto& [id, offset] : known->Offsets()) offsets[id] = std::max(offsets[id], offset);
  }
  if (!moved.dead_letters.empty()) {
    record.push_back(metadata_.cursors().Encode({.replace = std::move(moved.dead_letters)}));
  }
  return change.Commit(ctx, std::move(record));
}

// A drain that was undone meanwhile still drops them: their copies exist.
Answer Drain::DropMoved(Context& ctx, Request& request) {
  RMQ_TRY(const auto body, request.DecodeJson<wire::MovableMessages>());
  if (!state().has_moved) {
    return Fail(ErrorCode::kInvalidArgument, self_.config.broker_name + " has listed no message");
  }
  RMQ_TRY(const auto turn, batches_.Settle(ctx));
  Moved moved;
  for (const wire::MovableMessage& listed : body.messages) {
    RMQ_TRY(const Bytes record, AwaitMessageAt(ctx, store_, CommitLogOffset{listed.offset}));
    RMQ_TRY(const wire::StoredMessage message, wire::DecodeStoredMessage(record.view()));
    RMQ_TRY(NoteMoved(message, moved));
  }
  RMQ_TRY(batches_.Store(ctx, std::exchange(moved.marks, {})));
  RMQ_TRY(CommitMoved(ctx, std::move(moved)));
  return request.Ok();
}

}  // namespace rmq::broker
