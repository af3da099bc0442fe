#include "broker/produce/retry_processor.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/marks.h"
#include "broker/common/wait_until_readable.h"
#include "wire/message_id.h"
#include "wire/message_properties.h"
#include "wire/name_rules.h"
#include "wire/send_headers.h"

namespace rmq::broker {

using wire::ResponseCode;

namespace {

// The first retry waits for 10 s, each further one for a level longer.
constexpr int32_t kFirstRetryLevel = 3;
constexpr size_t kMostHeldRetries = 1'000'000;  // of one consumer group
constexpr seconds kHeldRetriesInterval{5};
constexpr seconds kHeldRetryTimeout{10};

// BROKER-18: the ms that a message waits which has come again `times` before. Empty: the group has
// no policy of its own.
std::optional<int64_t> WaitByPolicy(const wire::GroupRetryPolicy& policy, int32_t times) {
  if (policy.type == wire::GroupRetryPolicyType::kExponential) {
    const auto growth = policy.exponential_retry_policy.value_or(wire::ExponentialRetryPolicy{});
    int64_t wait = growth.initial;
    for (int32_t i = 0; i < std::min(times, 64) && wait < growth.max; ++i) {
      if (__builtin_mul_overflow(wait, growth.multiplier, &wait)) return growth.max;
    }
    return std::min(wait, growth.max);
  }
  if (!policy.customized_retry_policy.has_value()) return std::nullopt;
  const std::vector<int64_t>& waits = policy.customized_retry_policy->next;
  if (waits.empty()) return std::nullopt;
  return waits[std::min<size_t>(times + kFirstRetryLevel - 1, waits.size() - 1)];
}

// Replaces the message's delay level, and the timer that it may have had once. A moment, unlike a
// duration, has no effect on a consumer that sends the message on (BROKER-108).
void WaitForTimer(store::MessageToStore& message, WallTime until) {
  wire::Properties properties = wire::Properties::Parse(message.properties);
  for (const auto name :
       {wire::kPropertyDelayTimeLevel, wire::kPropertyTimerOutMs, wire::kPropertyTimerDelaySec,
        wire::kPropertyTimerDelayMs, wire::kPropertyTimerDequeueMs}) {
    properties.Remove(name);
  }
  properties.Set(wire::kPropertyTimerDeliverMs, fmt::to_string(until.ms));
  message.properties = properties.ToString();
}

// A copy that no slave has counts, too. The consumer would else send it anew, and it would come
// twice.
bool IsStoredAgain(store::PutStatus status) {
  return store::IsWritten(status) && status != store::PutStatus::kFlushDiskTimeout;
}

// CURSOR-8. A held retry pins its log file, so the last of the reserve must go to the retries of
// the oldest file. Its deletion then makes room for the others.
bool MustSpareReserve(Context& ctx, const BrokerConfig& config, store::MessageStore& store,
                      CommitLogOffset original) {
  const store::StoreStats stats = store.Stats();
  const int64_t file_size = config.mapped_file_size_commit_log;
  const int64_t tail = file_size - (stats.written_offset.value % file_size);
  if (!stats.disk_full || tail >= file_size / 10 || original - stats.min_offset < file_size)
    return false;
  const Result<runtime::DiskSpace> space = store.Space(ctx);
  return space.has_value() && std::cmp_less(space->available_bytes, file_size);
}

// Clients name a message by its uniq id, by its place, or not at all.
bool MayBeNamed(const wire::StoredMessage& message, std::string_view id) {
  const auto place = wire::OffsetMessageId::Parse(id);
  return id.empty() || (place.has_value() && place->physical_offset == message.physical_offset) ||
         wire::PropertiesView(message.properties).Find(wire::kPropertyUniqKey) == id;
}

}  // namespace

void ReportDeadLetter(Stats& stats, std::string_view group, std::string_view topic,
                      std::string_view properties) {
  stats.traffic.GaveUp(group, topic);
  const std::string detail = fmt::format("the message is in {}", wire::DlqTopic(group));
  stats.dropped.Report(DropReason::kDeadLettered,
                       {.topic = topic, .properties = properties, .detail = detail});
}

// What goes to `topic`, of retries or dead letters, for a message that was sent back.
store::MessageToStore RetryProcessor::CopyForRetry(const wire::StoredMessage& original,
                                                   const wire::TopicConfig& topic,
                                                   int32_t delay_level) {
  wire::Properties properties = wire::Properties::Parse(original.properties);
  // BROKER-108: a message that was sent on may still have these from its retries in another topic.
  if (!wire::IsRetryOrDlqTopic(original.topic)) {
    properties.Remove(wire::kPropertyRetryTopic);
    properties.Remove(wire::kPropertyOriginMessageId);
  }
  if (!properties.Find(wire::kPropertyRetryTopic).has_value()) {
    properties.Set(wire::kPropertyRetryTopic, original.topic);
  }
  if (!properties.Find(wire::kPropertyOriginMessageId).has_value()) {
    const wire::OffsetMessageId id{original.store_host, original.physical_offset};
    properties.Set(wire::kPropertyOriginMessageId, id.ToString());
  }
  // Without it, a consumer knows a message by its position, and each copy as another message.
  if (!properties.Find(wire::kPropertyUniqKey).has_value()) {
    properties.Set(wire::kPropertyUniqKey,
                   std::string(*properties.Find(wire::kPropertyOriginMessageId)));
  }
  properties.Remove(wire::kPropertyDelayTimeLevel);
  if (delay_level > 0) {
    properties.Set(wire::kPropertyDelayTimeLevel, fmt::to_string(delay_level));
  }
  store::MessageToStore message;
  message.topic = topic.topic_name;
  // Not of the group's retryQueueNums: the topic may have been made with fewer.
  const int32_t queues = std::max(std::min(topic.read_queue_nums, topic.write_queue_nums), 1);
  message.queue_id = static_cast<int32_t>(next_queue_++ % queues);
  message.flag = original.flag;
  message.sys_flag = original.sys_flag;
  // Hostile clients send any number.
  message.reconsume_times = original.reconsume_times + (original.reconsume_times < INT32_MAX);
  message.born_time = original.born_time;
  message.born_host = original.born_host;
  message.store_host = self_.store_host;
  message.body = Bytes::Copy(original.body);
  message.properties = properties.ToString();
  message.is_copy = true;
  return message;
}

Result<void> RetryProcessor::PutCopy(Context& ctx, const wire::StoredMessage& original,
                                     const std::string& topic) {
  const wire::TopicConfig& config =
      metadata_.topics().CreateForGroup(topic, 1, /*unit_mode=*/false);
  store::MessageToStore copy = CopyForRetry(original, config, 0);
  copy.is_delivery = wire::IsDlqTopic(topic);
  RMQ_TRY(const store::PutResult put, intake_.Put(ctx, std::move(copy)));
  if (!IsStoredAgain(put.status)) {
    return Fail(ErrorCode::kUnavailable, "the message could not be stored in " + topic);
  }
  return {};
}

Result<void> RetryProcessor::DeadLetter(Context& ctx, const std::string& group,
                                        wire::StoredMessage original, uint32_t attempts) {
  original.reconsume_times = static_cast<int32_t>(attempts) - 1;
  RMQ_TRY(PutCopy(ctx, original, wire::DlqTopic(group)));
  ReportDeadLetter(stats_, group, original.topic, original.properties);
  return {};
}

Result<void> RetryProcessor::Retry(Context& ctx, const std::string& group,
                                   wire::StoredMessage original) {
  original.reconsume_times = std::max(original.reconsume_times, 0) - 1;  // The copy has one more.
  original.topic = wire::NormalTopic(original.topic, group);
  // A retry has these from its delay, and the copy has none.
  wire::Properties undelayed = wire::Properties::Parse(original.properties);
  undelayed.Remove(wire::kPropertyRealTopic);
  undelayed.Remove(wire::kPropertyRealQueueId);
  const std::string text = undelayed.ToString();
  original.properties = text;
  return PutCopy(ctx, original, wire::RetryTopic(group));
}

Answer RetryProcessor::SendBack(Context& ctx, Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::ConsumerSendMsgBackRequestHeader>());
  const wire::SubscriptionGroupConfig* found = metadata_.groups().FindOrCreate(header.group);
  if (found == nullptr) {
    return request.Refuse(ResponseCode::kSubscriptionGroupNotExist,
                          fmt::format("subscription group not exist, {}", header.group));
  }
  const wire::SubscriptionGroupConfig group = *found;  // It may be deleted during the read.
  if (group.retry_queue_nums <= 0) {
    const Bytes record =
        AwaitMessageAt(ctx, store_, CommitLogOffset{header.offset}).value_or(Bytes());
    ReportWithoutRetryQueue(
        header.group, wire::DecodeStoredMessage(record.view()).value_or(wire::StoredMessage{}));
    return request.Ok();
  }
  const wire::TopicConfig* retries = metadata_.topics().Find(wire::RetryTopic(header.group));
  if (retries != nullptr && (retries->perm & wire::kPermWrite) == 0) {
    return request.Refuse(
        ResponseCode::kNoPermission,
        fmt::format("the topic[{}] sending message is forbidden", retries->topic_name));
  }
  const auto record = AwaitMessageAt(ctx, store_, CommitLogOffset{header.offset});
  if (!record.has_value()) {
    RMQ_REACHED("broker: a message is sent back that is gone");
    return request.Refuse(ResponseCode::kSystemError,
                          fmt::format("look message by offset failed, {}", header.offset));
  }
  const auto original = wire::DecodeStoredMessage(record->view());
  if (!original.has_value()) {
    return request.Refuse(ResponseCode::kSystemError, original.error().message());
  }
  // BROKER-104.
  if (rewinder_.Watches(original->topic) && !MayBeNamed(*original, header.origin_msg_id)) {
    return request.Refuse(
        ResponseCode::kSystemError,
        fmt::format("message {} is no longer at offset {}", header.origin_msg_id, header.offset));
  }

  const std::string user = guard_.UserOf(request);
  const auto status = PutForRetry(ctx, header, group, *original, user);
  if (!status.has_value()) {
    return Hold(ctx, header, user).has_value() ? request.Ok() : RefuseFor(request, status.error());
  }
  if (IsStoredAgain(*status)) return request.Ok();
  return request.Refuse(ResponseCodeOf(*status), "the message could not be stored again");
}

// CURSOR-8.
Result<void> RetryProcessor::Hold(Context& ctx,
                                  const wire::ConsumerSendMsgBackRequestHeader& header,
                                  const std::string& user) {
  Cursors& cursors = metadata_.cursors();
  RMQ_TRY(ctx.Check());
  RMQ_TRY(cursors.CheckRoom());
  const std::string key = OffsetKey(wire::RetryTopic(header.group), header.group);
  const auto holding = cursors.holding().find(Cursors::QueueKey(key, 0));
  if (holding != cursors.holding().end() && holding->second->held()->size() >= kMostHeldRetries) {
    return Fail(ErrorCode::kResourceExhausted);
  }
  RMQ_REACHED("broker: a retry is held until there is room");
  cursors.Submit({.key = key,
                  .hold = {{{.log_offset = header.offset,
                             .delay_level = header.delay_level,
                             .max_reconsume_times = header.max_reconsume_times,
                             .user = user}}}});
  return cursors.AwaitLogged(ctx, cursors.last_number());
}

void RetryProcessor::StoreHeld(Context& ctx) {
  const Cursors::CursorIndex& holding = metadata_.cursors().holding();
  while (ctx.SleepFor(kHeldRetriesInterval).has_value()) {
    static_cast<void>(ForEachInSteps(ctx, holding, [&](const auto& queue, const Cursor*) {
      while (holding.contains(queue) && StoreOldestHeld(ctx, queue).has_value()) {
      }
    }));
  }
}

Result<void> RetryProcessor::StoreOldestHeld(Context& ctx, const Cursors::QueueKey& queue) {
  Cursors& cursors = metadata_.cursors();
  const HeldRetry held = cursors.holding().at(queue)->held()->begin()->second;
  const wire::ConsumerSendMsgBackRequestHeader header{
      .offset = held.log_offset,
      .group = std::string(GroupOfKey(queue.first)),
      .delay_level = held.delay_level,
      .max_reconsume_times = held.max_reconsume_times};
  Context timed = ctx.WithTimeout(kHeldRetryTimeout);
  const Result<Bytes> record = AwaitMessageAt(timed, store_, CommitLogOffset{held.log_offset});
  const wire::SubscriptionGroupConfig* group = metadata_.groups().FindAdmitted(header.group);
  if (record.has_value() && group != nullptr) {
    RMQ_TRY(const wire::StoredMessage original, wire::DecodeStoredMessage(record->view()));
    RMQ_TRY(const store::PutStatus status,
            PutForRetry(timed, header, wire::SubscriptionGroupConfig(*group), original, held.user));
    if (!IsStoredAgain(status)) return Fail(ErrorCode::kUnavailable, "the retry is not stored");
  } else if (!record.has_value()) {
    const ErrorCode code = record.error().code();
    if (code != ErrorCode::kNotFound && code != ErrorCode::kCorruption) return Fail(record.error());
    const std::string detail = fmt::format("consumer group {} had sent it back", header.group);
    stats_.dropped.Report(DropReason::kUnreadable, {.detail = detail});
  }
  RMQ_TRY(cursors.CheckRoom());
  cursors.Submit({.key = queue.first, .queue_id = queue.second, .release = held.log_offset});
  return ctx.Pace();
}

void RetryProcessor::ReportWithoutRetryQueue(std::string_view group,
                                             const wire::StoredMessage& failed) {
  const std::string detail = fmt::format("consumer group {} has retryQueueNums=0", group);
  stats_.dropped.Report(DropReason::kNoRetryQueue,
                        {.topic = failed.topic, .properties = failed.properties, .detail = detail});
}

// Stores the copy in the group's retry topic, or among its dead letters.
Result<store::PutStatus> RetryProcessor::PutForRetry(
    Context& ctx, const wire::ConsumerSendMsgBackRequestHeader& header,
    const wire::SubscriptionGroupConfig& group, const wire::StoredMessage& original,
    const std::string& user) {
  if (guard_.IsFull(user)) {
    return Fail(ErrorCode::kResourceExhausted,
                fmt::format("user {} has reached its limit of stored bytes", user));
  }
  if (MustSpareReserve(ctx, self_.config, store_, original.physical_offset)) {
    return Fail(ErrorCode::kNoSpace, "the disk's reserve is kept for older messages");
  }
  const int32_t limit = header.max_reconsume_times.value_or(group.retry_max_times);
  const bool give_up = original.reconsume_times >= limit || header.delay_level < 0;
  RMQ_SOMETIMES("broker: a message is sent back once too often", give_up);
  const wire::TopicConfig& topic = metadata_.topics().CreateForGroup(
      give_up ? wire::DlqTopic(header.group) : wire::RetryTopic(header.group),
      give_up ? 1 : group.retry_queue_nums, !give_up && header.unit_mode);
  const int32_t times = std::clamp(original.reconsume_times, 0, INT32_MAX - kFirstRetryLevel);
  const int32_t asked = header.delay_level == 0 ? kFirstRetryLevel + times : header.delay_level;
  store::MessageToStore copy = CopyForRetry(original, topic, give_up ? 0 : asked);
  copy.is_delivery = true;  // SPACE-4: the consumer can't go on without it.
  const std::optional<int64_t> wait = WaitByPolicy(group.group_retry_policy, times);
  if (wait.has_value() && !give_up && header.delay_level == 0 && self_.config.timer_wheel_enable) {
    const int64_t longest = int64_t{self_.config.timer_max_delay_sec} * 1000;
    WaitForTimer(copy, WallTime{self_.now().ms + std::clamp<int64_t>(*wait, 0, longest)});
  }
  const bool makes_topic = metadata_.topics().Find(topic.topic_name) == nullptr;
  const auto put = intake_.Put(ctx, std::move(copy), user);
  RMQ_SOMETIMES("broker: what is sent back can't be stored", !put.has_value());
  if (!put.has_value()) return Fail(put.error());
  if (IsStoredAgain(put->status)) {
    const wire::PropertiesView properties(original.properties);
    const std::string_view first_topic =
        wire::IsRetryOrDlqTopic(original.topic)
            ? properties.Find(wire::kPropertyRetryTopic).value_or(original.topic)
            : original.topic;
    stats_.traffic.SentBack(header.group, first_topic);
    if (give_up) ReportDeadLetter(stats_, header.group, first_topic, original.properties);
    // META-4: a pull finds the topic only when its record is applied. The copy is stored even if
    // the wait ends early.
    if (makes_topic) static_cast<void>(metadata_.log().AwaitProposed(ctx));
  }
  return put->status;
}

}  // namespace rmq::broker
