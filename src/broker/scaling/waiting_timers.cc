#include "broker/scaling/waiting_timers.h"

#include <algorithm>
#include <utility>

#include "base/hash.h"
#include "store/first_behind.h"
#include "store/timer/timer_record.h"
#include "wire/message_properties.h"
#include "wire/name_rules.h"

namespace rmq::broker {
namespace {

constexpr size_t kMostListedTimers = 1'000'000;
constexpr int32_t kTimerRecordsAtOnce = 1024;

uint64_t TimerId(std::string_view topic, std::string_view unique_key) {
  return MixBits(StableHash(topic)) ^ StableHash(unique_key);
}

}  // namespace

Result<bool> WaitingTimers::CatchUp(Context& ctx, Tick until) {
  const auto end = [&] { return store_.MaxOffset(wire::kTimerTopic, 0).value_or(QueueOffset{}); };
  if (!next_.has_value()) {
    first_end_ = store_.MaxCommitLogOffset();
    begin_ = timed_.timers() == nullptr ? CommitLogOffset{} : timed_.OldestNeeded();
    QueueOffset first;
    if (end() > first) {
      RMQ_TRY(first, store::FirstBehind(ctx, store_, wire::kTimerTopic, 0, begin_, end()));
    }
    next_ = first;
  }
  if (no_room_.has_value() && waiting_.size() <= kMostListedTimers / 2) {
    next_ = std::exchange(no_room_, std::nullopt);
    left_out_count_ = 0;
  }
  while (*next_ < end()) {
    if (ctx.Now() >= until) return false;
    RMQ_TRY(const store::GetResult got, store_.Get(ctx, {.topic = wire::kTimerTopic,
                                                         .queue_id = 0,
                                                         .from = *next_,
                                                         .max_count = kTimerRecordsAtOnce}));
    for (const Bytes& record : got.messages) {
      RMQ_TRY(const wire::StoredMessage message, wire::DecodeStoredMessage(record.view()));
      Take(message);
    }
    const QueueOffset next = std::max(got.next_begin, *next_ + 1);
    if (next - *next_ > got.message_count) skipped_before_ = store_.MaxCommitLogOffset();
    next_ = next;
    ForgetDelivered();
    RMQ_TRY(ctx.AwaitTurn());
  }
  ForgetDelivered();
  return true;
}

void WaitingTimers::Take(const wire::StoredMessage& message) {
  const std::optional<store::TimerRecord> record = store::ParseTimerRecord(message.properties);
  if (!record.has_value()) return;
  const int64_t precision = self_.config.timer_precision_ms;
  Key key{.due_ms = ((record->out.ms / precision) + 1) * precision};
  if (!record->recalls.empty()) {
    std::string_view name = record->recalls;
    if (name.starts_with(std::string(record->topic) + '+')) {
      name.remove_prefix(record->topic.size() + 1);
    }
    const bool is_exact = store::IsExactName(name, record->unique_key);
    key.id = TimerId(record->topic, is_exact ? record->unique_key : name);
    key.name = is_exact ? StableHash(name) : 0;
    TakeMark(message, key);
    return;
  }
  key.id = TimerId(record->topic, record->unique_key);
  if (marks_.contains(key)) return;
  key.name = StableHash(store::ExactName(message));
  if (marks_.contains(key)) return;
  if (const auto known = waiting_.find(key); known != waiting_.end()) {
    known->second = message.physical_offset;
    return;
  }
  // TIMER-33: the record from which it has rolled was read, and a mark has removed it since.
  const CommitLogOffset before = message.prepared_transaction_offset;
  if (before > CommitLogOffset{} && before >= std::max(begin_, store_.MinCommitLogOffset()) &&
      wire::PropertiesView(message.properties).Find(wire::kPropertyTimerRollTimes).has_value()) {
    return;
  }
  if (!no_room_.has_value() && waiting_.size() >= kMostListedTimers) {
    no_room_ = message.queue_offset;
  }
  if (no_room_.has_value()) {
    ++left_out_count_;
  } else {
    waiting_.emplace(key, message.physical_offset);
  }
}

void WaitingTimers::TakeMark(const wire::StoredMessage& message, Key key) {
  if (key.name == 0) {
    waiting_.erase(waiting_.lower_bound(key),
                   waiting_.upper_bound({.due_ms = key.due_ms, .id = key.id, .name = UINT64_MAX}));
    marks_.insert(key);
  } else if (waiting_.erase(key) == 0 && message.physical_offset < first_end_) {
    // Its message may have rolled from a record in front of `begin_`.
    marks_.insert(key);
  }
}

// The wheel delivers in the order of the times (TIMER-34).
void WaitingTimers::ForgetDelivered() {
  const store::TimerStore* wheel = timed_.timers();
  if (wheel == nullptr || wheel->untaken_count() > 0) return;
  const WallTime now = self_.now();
  const Key first{.due_ms = std::min(now, wheel->NextDue().value_or(now)).ms};
  waiting_.erase(waiting_.begin(), waiting_.lower_bound(first));
  marks_.erase(marks_.begin(), marks_.lower_bound(first));
}

int64_t WaitingTimers::count() const {
  const QueueOffset end = store_.MaxOffset(wire::kTimerTopic, 0).value_or(QueueOffset{});
  const int64_t listed = std::ssize(waiting_) + left_out_count_ +
                         std::max<int64_t>(end - next_.value_or(QueueOffset{}), 0);
  const store::TimerStore* wheel = timed_.timers();
  if (wheel == nullptr || wheel->untaken_count() > 0) return listed;
  // The wheel's count is inexact (SCALE-22), so it is used only while a skipped record may wait.
  if (wheel->OldestNeeded() >= skipped_before_) return listed;
  return std::max(listed, wheel->waiting_count());
}

std::vector<WaitingTimers::Timer> WaitingTimers::DueAfter(WallTime time, size_t max) const {
  std::vector<Timer> timers;
  for (auto at = waiting_.lower_bound({.due_ms = time.ms + 1});
       at != waiting_.end() && timers.size() < max; ++at) {
    timers.push_back({.due = {at->first.due_ms}, .record = at->second});
  }
  return timers;
}

}  // namespace rmq::broker
