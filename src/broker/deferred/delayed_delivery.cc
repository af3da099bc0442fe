#include "broker/deferred/delayed_delivery.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/assert.h"
#include "base/buggify.h"
#include "base/marks.h"
#include "base/parse_integer.h"
#include "base/sim_assert.h"
#include "broker/intake/timed_message.h"
#include "broker/intake/waiting_message.h"
#include "broker/tables/delivery_progress.h"
#include "runtime/log_event.h"
#include "wire/message.h"
#include "wire/message_properties.h"
#include "wire/name_rules.h"

namespace rmq::broker {
namespace {

constexpr seconds kPauseAfterFailedDelivery{1};
// Store times are whole milliseconds, cut off: a message is due up to so much later than they say.
constexpr milliseconds kRounding{1};
constexpr hours kLongestPlausibleDelay{10 * 365 * 24};
// Messages that come within this part of their delay count as one arrival: the first of them wait
// for so much longer.
constexpr int64_t kArrivalsOfADelay = 1000;

// The messages that are due by the times in their units.
class DueFilter : public store::MessageFilter {
 public:
  explicit DueFilter(int64_t until_ms) : until_ms_(until_ms) {}
  bool MatchesTagsCode(int64_t due_ms) const override { return due_ms <= until_ms_; }

 private:
  const int64_t until_ms_;
};

// Leaves the records that follow each other without a gap, from `first` on.
void KeepConsecutive(std::vector<Bytes>& records, QueueOffset first) {
  int64_t count = 0;
  for (const Bytes& record : records) {
    const auto message = wire::DecodeStoredMessage(record.view());
    if (!message.has_value() || message->queue_offset != first + count) break;
    ++count;
  }
  records.resize(static_cast<size_t>(count));
}

}  // namespace

// Copies on their way into the log. Their answers may come after the fiber has been told to stop.
struct DelayedDelivery::Round {
  std::vector<store::MessageToStore> copies;
  std::vector<bool> stored;
  size_t unanswered = 0;
  runtime::Condition answered;
};

DelayedDelivery::DelayedDelivery(const LocalBroker& self, store::MessageStore& store,
                                 MessageIntake& intake, const Topics& topics,
                                 DroppedMessages& dropped)
    : self_(self),
      store_(store),
      intake_(intake),
      topics_(topics),
      dropped_(dropped),
      started_(self_.runtime.clock().Now()),
      started_wall_(self_.now()) {}

Result<void> DelayedDelivery::Load(Context& ctx) {
  RMQ_TRY(config_, self_.runtime.files().OpenDirectory(
                       ctx, fmt::format("{}/config", self_.config.store_root), /*create=*/true));
  RMQ_TRY(written_, ReadDelayProgress(ctx, self_.runtime.log(), *config_));
  delivered_behind_at_start_ = written_.delivered_behind;
  std::optional<CommitLogOffset> behind;
  if (written_.delivered_behind.has_value()) behind.emplace(*written_.delivered_behind);
  earlier_.emplace(store_, behind);
  RMQ_TRY(const std::vector<milliseconds> delays,
          wire::ParseDelayLevels(self_.config.message_delay_level));
  // A level that the configuration names no longer still has its messages.
  const std::vector<store::QueueInfo> queues = store_.Queues(wire::kScheduleTopic);
  const size_t kept = queues.empty() ? 0 : static_cast<size_t>(queues.back().queue_id) + 1;
  for (size_t i = 0; i < std::max(delays.size(), kept); ++i) {
    auto level = std::make_unique<Level>();
    level->number = static_cast<int32_t>(i) + 1;
    level->delay = delays[std::min(i, delays.size() - 1)];
    const auto known = written_.offset_table.find(level->number);
    if (known != written_.offset_table.end()) level->next = QueueOffset{known->second};
    const auto queue =
        std::ranges::find(queues, static_cast<int32_t>(i), &store::QueueInfo::queue_id);
    if (queue != queues.end()) level->first_of_run = queue->max;
    level->next = std::min(level->next, level->first_of_run);
    levels_.push_back(std::move(level));
  }
  return {};
}

void DelayedDelivery::Start(runtime::Gate& gate) {
  RMQ_ASSERT(earlier_.has_value());  // Load has succeeded.
  runtime::Executor& executor = self_.runtime.executor();
  for (const auto& level : levels_) {
    executor.Spawn(gate, "deliver delayed",
                   [this, &level = *level](Context& ctx) { Deliver(ctx, level); });
  }
  executor.Spawn(gate, "persist delays", [this](Context& ctx) { PersistPeriodically(ctx); });
}

void DelayedDelivery::Arrived(const store::MessageArrival& arrival) {
  const auto index = static_cast<size_t>(arrival.queue_id);
  if (index >= levels_.size()) return;
  Level& level = *levels_[index];
  RMQ_SIM_ASSERT(arrival.new_max > std::max(level.next, level.first_of_run));
  RMQ_SIM_ASSERT(level.arrivals.empty() || level.arrivals.back().end < arrival.new_max);
  const Tick now = self_.runtime.clock().Now();
  if (!level.arrivals.empty() &&
      now - level.arrivals.back().first < level.delay / kArrivalsOfADelay) {
    level.arrivals.back().end = arrival.new_max;
  } else {
    level.arrivals.push_back({.end = arrival.new_max, .at = arrival.offset, .first = now});
  }
  level.arrived.NotifyAll();
}

void DelayedDelivery::Deliver(Context& ctx, Level& level) {
  while (ctx.Check().has_value()) {
    const Result<void> delivered =
        level.next < level.first_of_run ? DeliverOld(ctx, level) : DeliverNew(ctx, level);
    if (delivered.has_value() || !ctx.Check().has_value()) continue;
    RMQ_REACHED("broker: delayed messages can't be delivered and are tried again");
    RMQ_LOG(self_.runtime.log(), kWarn, "broker", "delay level {}, message {}: {}; trying again",
            level.number, level.next.value, delivered.error().ToString());
    static_cast<void>(ctx.SleepFor(kPauseAfterFailedDelivery));
  }
}

// BROKER-71: what the last run has left. A unit says by the wall clock when its message is due;
// that clock is looked at once, at the start.
Result<void> DelayedDelivery::DeliverOld(Context& ctx, Level& level) {
  const int32_t queue_id = level.number - 1;
  const QueueOffset min =
      std::min(store_.MinOffset(wire::kScheduleTopic, queue_id).value_or(level.first_of_run),
               level.first_of_run);
  // The noted offset may be older than their delivery. Without one, nothing is known of them.
  if (written_.offset_table.contains(level.number) && level.next < min) {
    const std::string detail = fmt::format(
        "the messages {} to {} of delay level {} were removed before their delivery was noted",
        level.next.value, min.value - 1, level.number);
    dropped_.Report(DropReason::kUnreadable, {.detail = detail, .count = min - level.next});
  }
  level.next = std::max(level.next, min);
  if (level.next >= level.first_of_run) return {};
  const auto unit = store_.UnitAt(ctx, wire::kScheduleTopic, queue_id, level.next);
  if (!unit.has_value()) {
    if (unit.error().code() != ErrorCode::kNotFound) return Fail(unit.error());
    ReportUnreadable(level, level.next, level.next + 1);  // A hole.
    level.next = level.next + 1;
    return {};
  }
  level.old_at = unit->offset;
  RMQ_TRY(ctx.SleepUntil(DueTick(WallTime{unit->tags_code}, level.delay)));
  const nanoseconds up = ctx.Now() - started_ - kRounding;
  const DueFilter filter(up >= level.delay ? INT64_MAX : started_wall_.ms + up / milliseconds(1));
  return DeliverUpTo(ctx, level, level.first_of_run, &filter);
}

// When a message of an earlier run is due: `longest` after the start at most. `due` may be damaged.
Tick DelayedDelivery::DueTick(WallTime due, nanoseconds longest) const {
  const int64_t start = started_wall_.ms;
  const int64_t latest = start + (longest / milliseconds(1));
  return started_ + milliseconds(std::clamp(due.ms, start, latest) - start) + kRounding;
}

// BROKER-71: the time in a unit has no checksum, so the record must agree that its message is due.
Result<Tick> DelayedDelivery::DueTickOfRecord(Context& ctx, const Level& level,
                                              const wire::StoredMessage& waiting) {
  RMQ_TRY(const milliseconds promised, PromisedDelay(ctx, level, waiting));
  // OwedCopy sees to the rest of a delay that is longer than the level's.
  const nanoseconds delay = std::min<nanoseconds>(promised, level.delay);
  return DueTick(WallTime{waiting.store_time.ms + (delay / milliseconds(1))}, delay);
}

Result<void> DelayedDelivery::DeliverNew(Context& ctx, Level& level) {
  while (level.arrivals.empty()) RMQ_TRY(level.arrived.Wait(ctx));
  const Tick first = level.arrivals.front().first;
  RMQ_TRY(ctx.SleepUntil(first + level.delay + level.delay / kArrivalsOfADelay));
  RMQ_ASSERT(!level.arrivals.empty());
  RMQ_ASSERT(level.arrivals.front().first == first);
  RMQ_SIM_ASSERT(level.next >= level.first_of_run);  // The messages of earlier runs come first.
  return DeliverUpTo(ctx, level, level.arrivals.front().end, nullptr);
}

// Delivers some of the messages in front of `end`. `filter` decides on those behind the first.
Result<void> DelayedDelivery::DeliverUpTo(Context& ctx, Level& level, QueueOffset end,
                                          const store::MessageFilter* filter) {
  RMQ_SIM_ASSERT(level.next < end);
  RMQ_TRY(store::GetResult got,
          store_.Get(ctx, {.topic = wire::kScheduleTopic,
                           .queue_id = level.number - 1,
                           .from = level.next,
                           .max_count = static_cast<int32_t>(
                               std::min<int64_t>(end - level.next, self_.config.max_due_at_once)),
                           .filter = filter}));
  if (filter != nullptr) {
    // A message that the filter has left out is not lost. Only a read without it can tell.
    KeepConsecutive(got.messages, level.next);
    if (got.messages.empty()) return DeliverUpTo(ctx, level, level.next + 1, nullptr);
  }
  // A read goes on behind lost messages, to some whose time has not come.
  std::erase_if(got.messages, [end](const Bytes& record) {
    const auto message = wire::DecodeStoredMessage(record.view());
    return message.has_value() && message->queue_offset >= end;
  });
  if (!got.messages.empty()) return Hand(ctx, level, got.messages);
  // Its bytes are lost, or an operator has had it removed.
  RMQ_REACHED("broker: a delayed message can't be read");
  ReportUnreadable(level, level.next, level.next + 1);
  CameTo(level, level.next + 1);
  return {};
}

void DelayedDelivery::ReportUnreadable(const Level& level, QueueOffset from, QueueOffset until) {
  if (from >= until) return;
  const std::string detail = fmt::format("the messages {} to {} of delay level {} can't be read",
                                         from.value, until.value - 1, level.number);
  dropped_.Report(DropReason::kUnreadable, {.detail = detail, .count = until - from});
}

void DelayedDelivery::CameTo(Level& level, QueueOffset next) {
  RMQ_SIM_ASSERT(level.next < next);
  level.next = next;
  while (!level.arrivals.empty() && level.arrivals.front().end <= next) level.arrivals.pop_front();
}

// Brings waiting messages to their queues, in their order, up to the first that is not due.
Result<void> DelayedDelivery::Hand(Context& ctx, Level& level, const std::vector<Bytes>& records) {
  RMQ_ASSERT(!records.empty());
  auto round = std::make_shared<Round>();
  QueueOffset next = level.next;
  for (const Bytes& record : records) {
    RMQ_TRY(const wire::StoredMessage waiting, wire::DecodeStoredMessage(record.view()));
    RMQ_SIM_ASSERT(waiting.queue_offset >= next);
    if (waiting.queue_offset < level.first_of_run) {
      RMQ_TRY(const Tick due, DueTickOfRecord(ctx, level, waiting));
      if (ctx.Now() < due) {
        RMQ_REACHED("broker: the unit of a delayed message is due before its record");
        if (next > level.next) break;  // Those in front of it do not wait.
        RMQ_TRY(ctx.SleepUntil(due));
      }
    }
    RMQ_TRY(auto copy, OwedCopy(ctx, level, waiting));
    ReportUnreadable(level, next, waiting.queue_offset);
    next = waiting.queue_offset + 1;
    if (copy.has_value()) round->copies.push_back(*std::move(copy));
  }
  return PutAll(ctx, level, next, std::move(round));
}

// What is to be stored for a message whose level says that it is due. Empty: nothing is.
Result<std::optional<store::MessageToStore>> DelayedDelivery::OwedCopy(
    Context& ctx, const Level& level, const wire::StoredMessage& waiting) {
  if (topics_.drain().HasMovedDelay(waiting.queue_id, waiting.queue_offset.value,
                                    waiting.store_time.ms)) {
    return std::nullopt;
  }
  Result<store::MessageToStore> copy = Revealed(waiting, self_.store_host);
  if (!copy.has_value()) {
    ReportDropped(dropped_, DropReason::kUndeliverable, waiting, copy.error().message());
    return std::nullopt;
  }
  wire::Properties properties = wire::Properties::Parse(copy->properties);
  if (properties.Remove(kPropertyDelayLevelMs)) copy->properties = properties.ToString();
  if (waiting.queue_offset >= level.first_of_run) return *std::move(copy);
  RMQ_TRY(const milliseconds delay, PromisedDelay(ctx, level, waiting));
  const WallTime due{waiting.store_time.ms + delay.count()};
  RMQ_TRY(const bool delivered, earlier_->Has(ctx, *copy, due));
  if (delivered) return std::nullopt;
  if (delay > level.delay) {
    // The level has been shortened. As a timer the message does not hold up the newer ones.
    RMQ_REACHED("broker: a message waits longer than its delay level says now");
    store::MessageToStore timer = *copy;
    HideUntil(timer, due, self_.config);
    RMQ_TRY(const bool moved, earlier_->Has(ctx, timer, waiting.store_time));
    if (moved) return std::nullopt;
    const Tick due_tick = DueTick(due, delay);
    if (ctx.Now() < due_tick && self_.config.timer_wheel_enable) return timer;
    RMQ_TRY(ctx.SleepUntil(due_tick));
  }
  return *std::move(copy);
}

// The delay that the message's level had when it was stored. Messages of Apache's broker and of
// version 0.1 do not name it: their units have the time at which they are due.
Result<milliseconds> DelayedDelivery::PromisedDelay(Context& ctx, const Level& level,
                                                    const wire::StoredMessage& waiting) {
  int64_t ms = 0;
  if (const auto text = wire::PropertiesView(waiting.properties).Find(kPropertyDelayLevelMs)) {
    ms = ParseLeadingInteger(*text).value_or(0);
  } else {
    RMQ_TRY(const store::ConsumeQueueUnit unit,
            store_.UnitAt(ctx, wire::kScheduleTopic, level.number - 1, waiting.queue_offset));
    if (__builtin_sub_overflow(unit.tags_code, waiting.store_time.ms, &ms)) ms = -1;
  }
  // Levels are whole seconds. Neither number has a checksum, and a flipped bit shows here.
  const bool plausible = ms >= 0 && ms % 1000 == 0 && milliseconds(ms) < kLongestPlausibleDelay;
  return plausible ? milliseconds(ms) : std::chrono::duration_cast<milliseconds>(level.delay);
}

Result<WallTime> DelayedDelivery::DueTime(Context& ctx, const wire::StoredMessage& waiting) {
  RMQ_SIM_ASSERT(waiting.topic == wire::kScheduleTopic);
  const Level& level = *levels_.at(static_cast<size_t>(waiting.queue_id));
  RMQ_TRY(const milliseconds delay, PromisedDelay(ctx, level, waiting));
  return WallTime{waiting.store_time.ms + (delay + kRounding).count()};
}

// The level has come to `next` when all copies are in the log, also if `ctx` has ended by then.
Result<void> DelayedDelivery::PutAll(Context& ctx, Level& level, QueueOffset next,
                                     std::shared_ptr<Round> round) {
  RMQ_SIM_ASSERT(level.on_their_way == CommitLogOffset{INT64_MAX});  // One round at a time.
  if (round->copies.empty()) CameTo(level, next);
  level.on_their_way = store_.MaxCommitLogOffset();
  while (!round->copies.empty()) {
    round->stored.assign(round->copies.size(), false);
    round->unanswered = round->copies.size();
    for (size_t i = 0; i < round->copies.size(); ++i) {
      intake_.PutDueAsync(round->copies[i],
                          [this, &level, next, round, i](const Result<IntakeResult>& put) {
                            RMQ_ASSERT(round->unanswered > 0);
                            round->stored[i] = put.has_value() && IsStored(*put, round->copies[i]);
                            if (--round->unanswered > 0) return;
                            if (std::ranges::find(round->stored, false) == round->stored.end())
                              CameTo(level, next);
                            round->answered.NotifyAll();
                          });
    }
    while (round->unanswered > 0) RMQ_TRY(round->answered.Wait(ctx));
    size_t i = 0;
    std::erase_if(round->copies, [&](const auto&) { return round->stored[i++]; });
    if (!round->copies.empty()) RMQ_TRY(ctx.SleepFor(kPauseAfterFailedDelivery));
  }
  RMQ_SIM_ASSERT(level.next == next);
  level.on_their_way = CommitLogOffset{INT64_MAX};
  return {};
}

// A message that can't be stored at all is dropped with a word: it would hold up its level for
// ever.
bool DelayedDelivery::IsStored(const IntakeResult& put, const store::MessageToStore& copy) {
  if (const std::string_view why = WhyNotDelivered(put); !why.empty()) {
    dropped_.Report(DropReason::kUndeliverable,
                    {.topic = copy.topic, .properties = copy.properties, .detail = why});
  }
  return true;
}

// --- how far it has come ---

// BROKER-73: progress is written once the copies that it speaks of are durable.
void DelayedDelivery::PersistPeriodically(Context& ctx) {
  wire::DelayOffsetSerializeWrapper taken = Progress();
  CommitLogOffset log_end = store_.Stats().written_offset;
  while (ctx.SleepFor(milliseconds(self_.config.flush_delay_offset_interval_ms)).has_value()) {
    if (store_.Stats().flushed_offset < log_end) continue;
    const Result<void> written = Write(ctx, taken);
    if (!written.has_value() && ctx.Check().has_value()) {
      RMQ_LOG_EVENT(self_.runtime.log(), kError, "broker", "broker.state-not-saved",
                    "persisting delays: {}", written.error().ToString());
    }
    taken = Progress();
    log_end = store_.Stats().written_offset;
  }
}

Result<void> DelayedDelivery::SaveProgress(Context& ctx) {
  return Write(ctx, Progress());
}

Result<void> DelayedDelivery::Write(Context& ctx,
                                    const wire::DelayOffsetSerializeWrapper& progress) {
  RMQ_BUGGIFY_PAUSE(ctx, "broker: the progress of delays is saved slowly");
  if (progress.offset_table == written_.offset_table) return {};
  wire::DelayOffsetSerializeWrapper next = progress;
  next.data_version = written_.data_version.value_or(wire::DataVersion{}).Next(self_.now());
  RMQ_TRY(WriteDelayProgress(ctx, *config_, next));
  written_ = std::move(next);
  return {};
}

CommitLogOffset DelayedDelivery::OldestNeeded() const {
  CommitLogOffset oldest{INT64_MAX};
  for (const auto& level : levels_) {
    if (level->next < level->first_of_run) {
      oldest = std::min(oldest, level->old_at);
    } else if (!level->arrivals.empty()) {
      oldest = std::min(oldest, level->arrivals.front().at);
    }
  }
  return oldest;
}

wire::DelayOffsetSerializeWrapper DelayedDelivery::Progress() const {
  wire::DelayOffsetSerializeWrapper progress;
  CommitLogOffset behind = store_.MaxCommitLogOffset();
  bool old_left = false;
  for (const auto& level : levels_) {
    if (level->next > QueueOffset{}) progress.offset_table[level->number] = level->next.value;
    behind = std::min(behind, level->on_their_way);
    old_left = old_left || level->next < level->first_of_run;
  }
  // Copies of what an earlier run has left may lie where that run put them.
  progress.delivered_behind =
      old_left ? delivered_behind_at_start_ : std::optional<int64_t>(behind.value);
  return progress;
}

void DelayedDelivery::Describe(std::map<std::string, std::string>& table) const {
  for (const auto& [number, next] : Progress().offset_table) {
    const auto max = store_.MaxOffset(wire::kScheduleTopic, number - 1);
    table[fmt::format("scheduleMessageOffset_{}", number)] =
        fmt::format("{},{}", next, max.value_or(QueueOffset{}).value);
  }
}

}  // namespace rmq::broker
