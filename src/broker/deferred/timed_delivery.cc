#include "broker/deferred/timed_delivery.h"

#include <fmt/format.h>

#include <algorithm>
#include <vector>

#include "base/assert.h"
#include "base/buggify.h"
#include "base/marks.h"
#include "base/parse_integer.h"
#include "base/sim_assert.h"
#include "broker/common/wait_until_readable.h"
#include "broker/deferred/later_copy.h"
#include "broker/intake/waiting_message.h"
#include "broker/stats/storage_labels.h"
#include "runtime/log_event.h"
#include "runtime/steps.h"
#include "wire/message.h"
#include "wire/message_properties.h"
#include "wire/name_rules.h"
#include "wire/recall_handle.h"
#include "wire/send_headers.h"

namespace rmq::broker {

using wire::ResponseCode;

namespace {

constexpr seconds kPauseAfterFailure{1};
// How late a wall clock that was set forward is noticed.
constexpr milliseconds kLongestSleep{1000};

}  // namespace

// Copies on their way into the log. Their answers may come after the fiber has been told to stop.
struct TimedDelivery::Round {
  std::vector<bool> stored;
  size_t unanswered = 0;
  std::optional<Error> trouble;
  runtime::Condition answered;
};

Result<void> TimedDelivery::Load(Context& ctx) {
  const BrokerConfig& config = self_.config;
  if (!config.timer_wheel_enable) {
    if (store_.MaxOffset(wire::kTimerTopic, 0).has_value()) {
      RMQ_LOG(self_.runtime.log(), kWarn, "broker",
              "timerWheelEnable=false: messages that wait in {} are not delivered",
              wire::kTimerTopic);
    }
    return {};
  }
  RMQ_TRY(timers_, store::TimerStore::Open(ctx, self_.runtime, store_, config.ToTimerOptions()));
  timers_->OnLost([this](const store::LostTimers& lost) {
    const wire::PropertiesView properties(lost.properties);
    stats_.dropped.Report(
        lost.properties.empty() ? DropReason::kUnreadable : DropReason::kUndeliverable,
        {.topic = properties.Find(wire::kPropertyRealTopic).value_or(""),
         .properties = lost.properties,
         .detail = lost.detail,
         .count = lost.count});
  });
  return {};
}

void TimedDelivery::Start(runtime::Gate& gate) {
  if (timers_ == nullptr) return;
  runtime::Executor& executor = self_.runtime.executor();
  executor.Spawn(gate, "deliver timed", [this](Context& ctx) { Deliver(ctx); });
  executor.Spawn(gate, "flush timers", [this](Context& ctx) { FlushPeriodically(ctx); });
}

// --- delivering ---

void TimedDelivery::Deliver(Context& ctx) {
  while (ctx.Check().has_value()) {
    const std::optional<QueueOffset> end = store_.MaxOffset(wire::kTimerTopic, 0);
    const Result<bool> delivered = DeliverSome(ctx);
    if (!ctx.Check().has_value()) return;
    if (delivered.has_value()) {
      // What has arrived meanwhile has woken nobody.
      const bool has_news = store_.MaxOffset(wire::kTimerTopic, 0) != end;
      if (!*delivered && !has_news) static_cast<void>(WaitForWork(ctx));
      continue;
    }
    RMQ_REACHED("broker: timed messages can't be delivered and are tried again");
    RMQ_LOG(self_.runtime.log(), kWarn, "broker", "timed messages: {}; trying again",
            delivered.error().ToString());
    static_cast<void>(ctx.SleepFor(kPauseAfterFailure));
  }
}

// Until a message comes, or one is due.
Result<void> TimedDelivery::WaitForWork(Context& ctx) {
  const std::optional<WallTime> due = timers_->NextDue();
  if (!due.has_value()) return arrived_.Wait(ctx);
  const milliseconds left(due->ms - self_.now().ms);
  Context until_due = ctx.WithTimeout(std::clamp(left, milliseconds(1), kLongestSleep));
  return arrived_.Wait(until_due);
}

// False: none is due. What can't be stored now is given again, and nothing else is.
Result<bool> TimedDelivery::DeliverSome(Context& ctx) {
  // TIMER-34: a mark that has rolled must be in the wheel before the slot of its message is opened.
  if (has_rolled_) RMQ_TRY(WaitUntilReadable(ctx, store_));
  has_rolled_ = false;
  RMQ_TRY(const std::vector<store::DueTimer> due,
          timers_->Due(ctx, static_cast<size_t>(self_.config.max_due_at_once)));
  if (due.empty()) return false;
  auto round = std::make_shared<Round>();
  round->stored.assign(due.size(), false);
  round->unanswered = due.size();
  std::vector<std::string> topics(due.size());  // of those that have waited to the end
  for (size_t i = 0; i < due.size(); ++i) {
    Result<store::MessageToStore> copy = CopyOf(due[i]);
    if (!copy.has_value()) {
      ReportUndeliverable(due[i].record, copy.error().message());
      round->stored[i] = true;
      --round->unanswered;
      continue;
    }
    if (!due[i].rolls) topics[i] = copy->topic;
    has_rolled_ = has_rolled_ || due[i].rolls;
    intake_.PutDueAsync(*std::move(copy),
                        [this, round, i, record = due[i].record](const Result<IntakeResult>& put) {
                          RMQ_ASSERT(round->unanswered > 0);
                          const std::string_view why = put.transform(WhyNotDelivered).value_or("");
                          if (!why.empty()) ReportUndeliverable(record, why);
                          // One that the store refuses for itself would come again for ever.
                          round->stored[i] = put.has_value();
                          if (!put.has_value()) round->trouble = put.error();
                          if (--round->unanswered == 0) round->answered.NotifyAll();
                        });
  }
  while (round->unanswered > 0) RMQ_TRY(round->answered.Wait(ctx));
  RMQ_BUGGIFY_PAUSE(ctx, "broker: the delivery of timed messages is noted late");
  for (size_t i = 0; i < due.size(); ++i) {
    if (round->stored[i]) timers_->Delivered(due[i]);
    if (round->stored[i] && !topics[i].empty()) stats_.traffic.TimerDelivered(topics[i]);
  }
  if (round->trouble.has_value()) return Fail(*round->trouble);
  return true;
}

void TimedDelivery::ReportUndeliverable(const Bytes& record, std::string_view detail) {
  ReportDropped(stats_.dropped, DropReason::kUndeliverable,
                wire::DecodeStoredMessage(record.view()).value_or(wire::StoredMessage{}), detail);
}

Result<store::MessageToStore> TimedDelivery::CopyOf(const store::DueTimer& timer) const {
  RMQ_TRY(const wire::StoredMessage waiting, wire::DecodeStoredMessage(timer.record.view()));
  RMQ_TRY(store::MessageToStore copy, Revealed(waiting, self_.store_host));
  wire::Properties properties = wire::Properties::Parse(copy.properties);
  if (timer.rolls) {
    const auto times = properties.Find(wire::kPropertyTimerRollTimes).value_or("0");
    properties.Set(wire::kPropertyTimerRollTimes,
                   fmt::to_string(ParseLeadingInteger(times).value_or(0) + 1));
  }
  properties.Set(wire::kPropertyTimerEnqueueMs, fmt::to_string(waiting.store_time.ms));
  properties.Set(wire::kPropertyTimerDequeueMs, fmt::to_string(timer.dequeued.ms));
  copy.properties = properties.ToString();
  if (timer.rolls) HideIn(copy, wire::kTimerTopic, 0);
  return copy;
}

// --- how far it has come ---

void TimedDelivery::FlushPeriodically(Context& ctx) {
  bool failing = false;
  uint64_t taken = timers_->taken_count();
  uint64_t delivered = timers_->delivered_count();
  for (;;) {
    const Tick begin = ctx.Now();
    if (!ctx.SleepFor(milliseconds(self_.config.timer_flush_interval_ms)).has_value()) return;
    const Result<void> flushed = timers_->Flush(ctx);
    if (!ctx.Check().has_value()) return;
    if (!flushed.has_value() && !failing) {
      const runtime::LogEvent event = flushed.error().code() == ErrorCode::kCorruption
                                          ? runtime::LogEvent("timers.log-corrupt")
                                          : runtime::LogEvent("timers.not-written");
      RMQ_LOG_EVENT(self_.runtime.log(), kError, "broker", event,
                    "timers can't be written, trying again: {}", flushed.error().ToString());
    }
    failing = !flushed.has_value();
    const double past = std::chrono::duration<double>(ctx.Now() - begin).count();
    taken_per_second_ = static_cast<double>(timers_->taken_count() - taken) / past;
    delivered_per_second_ = static_cast<double>(timers_->delivered_count() - delivered) / past;
    taken = timers_->taken_count();
    delivered = timers_->delivered_count();
  }
}

void TimedDelivery::Finish(Context& ctx) {
  if (timers_ == nullptr) return;
  Result<void> finished = timers_->TakeArrivals(ctx);
  if (finished.has_value()) finished = timers_->Flush(ctx);
  if (finished.has_value()) return;
  // The next start finds in the log what is not in the files.
  RMQ_LOG(self_.runtime.log(), kWarn, "broker", "timers can't be written at shutdown: {}",
          finished.error().ToString());
}

CommitLogOffset TimedDelivery::OldestNeeded() const {
  return timers_ == nullptr ? CommitLogOffset{INT64_MAX} : timers_->OldestNeeded();
}

void TimedDelivery::Describe(std::map<std::string, std::string>& table) const {
  const bool on = timers_ != nullptr;
  table["timerReadBehind"] = fmt::to_string(on ? timers_->Behind() / seconds(1) : 0);
  table["timerOffsetBehind"] = fmt::to_string(on ? timers_->untaken_count() : 0);
  table["timerCongestNum"] = fmt::to_string(on ? timers_->waiting_count() : 0);
  table["timerEnqueueTps"] = fmt::format("{:.1f}", taken_per_second_);
  table["timerDequeueTps"] = fmt::format("{:.1f}", delivered_per_second_);
  for (const int span : {60, 3600, 86'400}) {
    table[fmt::format("timerDueWithin_{}s", span)] =
        fmt::to_string(on ? timers_->CountWithin(seconds(0), seconds(span)) : 0);
  }
}

// --- requests ---

Answer TimedDelivery::ReadCheckpoint(Request& request) {
  if (timers_ == nullptr) {
    return request.Refuse(ResponseCode::kSystemError, "The checkpoint is null");
  }
  wire::RemotingCommand response = request.Ok();
  response.body = Bytes::Copy(store::EncodeTimerProgress(timers_->checkpoint()));
  return response;
}

Result<void> TimedDelivery::Measure(Context& ctx, Context& /*reading*/, metrics::Page& page) {
  if (timers_ == nullptr || !self_.config.measured.store) return {};
  page.Gauge("rocketmq_timer_enqueue_lag", "Timed messages that are stored and not in the wheel.")
      .Add(timers_->untaken_count(), StorageLabels());
  page.Gauge("rocketmq_timer_dequeue_latency_milliseconds", "How late the oldest due message is.")
      .Add(timers_->Behind().count(), StorageLabels());
  auto& spans = page.Gauge("rocketmq_timer_message_snapshot",
                           "Timed messages due within this bound, and beyond the one before.");
  int from = 0;
  for (const int to : {5, 60, 300, 900, 3600, 14'400, 28'800, 86'400}) {
    spans.Add(timers_->CountWithin(seconds(std::exchange(from, to)), seconds(to)),
              StorageLabels(metrics::Labels({{"timer_bound_s", fmt::to_string(to)}})));
  }

  const auto labels = [](std::string_view topic) {
    return StorageLabels(metrics::Labels({{"topic", topic}}));
  };
  auto& waiting = page.Gauge("rocketmq_timing_messages", "Timed messages that wait.");
  RMQ_TRY(ForEachInSteps(ctx, timers_->counts().table(), [&](auto& topic, auto& count) {
    waiting.Add(count.count, labels(topic));
  }));
  auto& set = page.Counter("rocketmq_timer_enqueue_total", "Timed messages taken.");
  auto& delivered = page.Counter("rocketmq_timer_dequeue_total", "Timed messages delivered.");
  auto& delays = page.Distribution("rocketmq_delay_message_latency_seconds",
                                   "How long timed messages were to wait.");
  return ForEachInSteps(ctx, stats_.traffic.timed(), [&](auto& topic, auto& timed) {
    set.Add(timed.delay_seconds.count(), labels(topic));
    delivered.Add(timed.delivered, labels(topic));
    delays.Add(timed.delay_seconds, labels(topic));
  });
}

Answer TimedDelivery::ReadCounts(Request& request) {
  if (timers_ == nullptr) {
    return request.Refuse(ResponseCode::kSystemError, "The timer message store is null");
  }
  wire::RemotingCommand response = request.Ok();
  response.body = Bytes::Copy(timers_->CountsAsJson());
  return response;
}

// BROKER-77.
Answer TimedDelivery::Recall(Context& ctx, Request& request) {
  const auto refuse = [&](ResponseCode code, std::string remark) {
    RMQ_REACHED("broker: a recall is refused");
    return request.Refuse(code, std::move(remark));
  };
  if (!self_.config.recall_message_enable) {
    return refuse(ResponseCode::kNoPermission, "recall failed, operation is forbidden");
  }
  RMQ_TRY(const auto header, request.Decode<wire::RecallMessageRequestHeader>());
  if (topics_.Find(header.topic) == nullptr) {
    return refuse(ResponseCode::kTopicNotExist,
                  fmt::format("recall failed, the topic[{}] not exist", header.topic));
  }
  const Result<wire::RecallHandle> handle = wire::RecallHandle::Parse(header.recall_handle);
  if (!handle.has_value()) {
    return refuse(ResponseCode::kIllegalOperation, handle.error().message());
  }
  if (handle->topic != header.topic) {
    return refuse(ResponseCode::kIllegalOperation, "recall failed, topic not match");
  }
  if (handle->broker_name != self_.config.broker_name) {
    return refuse(ResponseCode::kIllegalOperation, "recall failed, broker service not available");
  }
  // Both become values of properties.
  if (header.producer_group.contains(wire::kPropertySeparator) ||
      handle->uniq_id.contains(wire::kPropertySeparator)) {
    return refuse(ResponseCode::kIllegalOperation,
                  "recall failed, the producer group or the id contains the separator 0x02");
  }
  const int64_t most = int64_t{self_.config.timer_max_delay_sec} * 1000;
  const int64_t left = handle->deliver_time.ms - self_.now().ms;
  if (timers_ == nullptr || left <= 0 || left >= most) {
    return refuse(ResponseCode::kIllegalOperation, "recall failed, timestamp invalid");
  }
  constexpr const char* kMoved = "recall failed, a drain may have moved the message";
  RMQ_TRY(const bool moved, MayHaveMoved(ctx, handle->uniq_id));
  if (moved) return refuse(ResponseCode::kIllegalOperation, kMoved);
  store::MessageToStore mark = MarkFor(request, header, *handle);
  intake_.Redirect(mark);
  if (mark.topic != wire::kTimerTopic) {
    return refuse(ResponseCode::kIllegalOperation, "recall failed, timestamp invalid");
  }
  RMQ_TRY(const store::PutResult put, intake_.Put(ctx, std::move(mark)));
  if (put.status != store::PutStatus::kPutOk) {
    return refuse(ResponseCode::kSystemError, "recall failed, execute error");
  }
  // The message may have been delivered before the mark could be read.
  if (put.offset >= store_.MaxCommitLogOffset()) RMQ_TRY(WaitUntilReadable(ctx, store_));
  if (topics_.drain().moving) return refuse(ResponseCode::kSystemError, kMoved);
  if (self_.now().ms >= handle->deliver_time.ms - 1 + self_.config.timer_precision_ms) {
    return refuse(ResponseCode::kSystemError, "recall failed, it came too late");
  }
  RMQ_SIM_ASSERT(put.offset < store_.MaxCommitLogOffset());  // The mark is readable.
  return request.OkWith(wire::RecallMessageResponseHeader{.msg_id = handle->uniq_id});
}

// SCALE-25.
Result<bool> TimedDelivery::MayHaveMoved(Context& ctx, const std::string& uniq_id) {
  bool moved = topics_.drain().moving;
  if (moved || !topics_.drain().has_moved) return moved;
  RMQ_TRY(VisitByUniqueKeys(ctx, store_, wire::kTimerTopic, 0, {uniq_id}, CommitLogOffset{},
                            [&](const wire::StoredMessage& message, const Bytes& /*record*/) {
                              const auto mark = store::ParseTimerRecord(message.properties);
                              moved |= mark && store::IsExactName(mark->recalls, uniq_id);
                            }));
  return moved;
}

store::MessageToStore TimedDelivery::MarkFor(const Request& request,
                                             const wire::RecallMessageRequestHeader& header,
                                             const wire::RecallHandle& handle) const {
  store::MessageToStore mark;
  mark.topic = handle.topic;
  mark.body = Bytes::Copy("0");
  mark.born_time = self_.now();
  mark.born_host = request.connection()->peer();
  mark.store_host = self_.store_host;
  wire::Properties properties;
  properties.Set(wire::kPropertyTags, "_RECALL_TAG_");
  properties.Set(wire::kPropertyTimerDelUniqKey, handle.uniq_id);
  properties.Set(wire::kPropertyUniqKey, handle.uniq_id);
  properties.Set(wire::kPropertyTimerDeliverMs, fmt::to_string(handle.deliver_time.ms));
  properties.Set(wire::kPropertyProducerGroup, header.producer_group);
  mark.properties = properties.ToString();
  return mark;
}

}  // namespace rmq::broker
