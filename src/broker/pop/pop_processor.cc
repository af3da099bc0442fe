#include "broker/pop/pop_processor.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/marks.h"
#include "broker/common/long_poll_memory.h"
#include "broker/tables/lite_progress.h"
#include "wire/light_queues.h"
#include "wire/lite_headers.h"
#include "wire/name_rules.h"
#include "wire/record_checksum.h"
#include "wire/table_rules.h"

namespace rmq::broker {

using wire::ResponseCode;

namespace {

// A replica that forwards a request waits no longer.
constexpr int64_t kLongestPollMs = 55'000;
constexpr int kMostPopRounds = 16;
// Less than clients wait for the answer to a pop that does not poll.
constexpr milliseconds kWaitForGroup{2500};
constexpr seconds kWaitForRetryTopic{5};

bool IsNotification(const Request& request) {
  return request.code() == wire::RequestCode::kNotification;
}

// `code` is POLLING_TIMEOUT or POLLING_FULL.
wire::RemotingCommand NothingToPop(const Request& request, ResponseCode code) {
  if (IsNotification(request)) {
    return request.OkWith(
        wire::NotificationResponseHeader{.polling_full = code == ResponseCode::kPollingFull});
  }
  wire::RemotingCommand response = request.Refuse(code, "NO_MESSAGE_IN_QUEUE");
  wire::EncodeHeader(wire::PopMessageResponseHeader{}, response.ext_fields);
  return response;
}

size_t TextBytesOf(const PopRequest& pop) {
  const wire::PopMessageRequestHeader& header = pop.header;
  return header.consumer_group.size() + header.topic.size() + header.exp_type.size() +
         header.exp.size() + header.attempt_id.size() + header.holder.size() + pop.line.size() +
         (pop.lite_client.has_value() ? pop.lite_client->size() : 0);
}

}  // namespace

PopProcessor::PopProcessor(const LocalBroker& self, store::MessageStore& store, Metadata& metadata,
                           RetryProcessor& retries, CursorStarts& starts, Stats& stats)
    : self_(self),
      store_(store),
      metadata_(metadata),
      cursors_(metadata.cursors()),
      traffic_(stats.traffic),
      answers_(self.runtime.executor(), cursors_),
      holders_(cursors_, metadata.grace_periods(), [this](std::string_view key) { Wake(key); }),
      picker_(self, store, metadata, answers_, retries, starts, stats.dropped),
      hold_(
          self.runtime.executor(), self.requests,
          [this](Context& ctx, PopRequest& pop) { return Attempt(ctx, pop); },
          [](PopRequest& pop) {
            const bool was_denied = !pop.charge.has_value() && pop.header.poll_time > 0;
            pop.request.Reply(NothingToPop(pop.request, was_denied
                                                            ? ResponseCode::kPollingFull
                                                            : ResponseCode::kPollingTimeout));
          }),
      lite_(self, store, metadata, picker_, hold_) {
  cursors_.Listen(
      {.logged = [this](uint64_t number,
                        const Result<void>& outcome) { answers_.Logged(number, outcome); },
       .moved = [this](const CursorScope& which) { Forgotten(which); }});
}

PopProcessor::~PopProcessor() {
  cursors_.Listen({});
}

void PopProcessor::Arrived(const store::MessageArrival& arrival) {
  const std::string_view topic = arrival.topic;
  hold_.WakeTopic(topic);
  if (wire::IsLiteQueue(topic)) lite_.Arrived(topic);
  if (!wire::IsRetryTopic(topic)) return;
  const std::string_view group = topic.substr(wire::kRetryTopicPrefix.size());
  if (metadata_.topics().Find(topic) != nullptr) return hold_.WakeGroup(group);
  // The send has created the topic, and that change is not applied yet.
  const auto wake_later = [this, name = std::string(group)](Context& ctx) {
    Context limited = ctx.WithTimeout(kWaitForRetryTopic);
    if (metadata_.log().AwaitProposed(limited).has_value()) hold_.WakeGroup(name);
  };
  if (metadata_.topics().IsKnown(topic)) {
    self_.runtime.executor().Spawn(self_.requests, "await retry topic", wake_later);
  }
}

void PopProcessor::Wake(std::string_view key) {
  if (wire::IsRetryTopic(key)) return hold_.WakeGroup(GroupOfKey(key));
  hold_.Wake(TopicOfKey(key), GroupOfKey(key));
  if (wire::IsLiteQueue(key)) lite_.Examine(key);
}

void PopProcessor::Forgotten(const CursorScope& which) {
  if (which.topic.has_value() && wire::IsLiteQueue(*which.topic)) {
    hold_.WakeTopic(*which.topic);
    return lite_.Arrived(*which.topic);
  }
  if (!which.topic.has_value()) lite_.Rescan(which.group.value_or(""));
  hold_.WakeAll();
}

// POP-4.
std::optional<wire::RemotingCommand> PopProcessor::RefusalOf(const Request& request,
                                                             const Header& pop) {
  const std::string& name = pop.consumer_group;
  if (!self_.config.readable()) {
    return request.Refuse(
        ResponseCode::kNoPermission,
        fmt::format("the broker[{}] pop message is forbidden", self_.store_host.ip.ToString()));
  }
  if (pop.max_msg_nums < 1 || pop.max_msg_nums > wire::kMaxPopCount) {
    return request.Refuse(
        ResponseCode::kInvalidParameter,
        fmt::format("maxMsgNums {}: must be 1 to {}", pop.max_msg_nums, wire::kMaxPopCount));
  }
  const wire::TopicConfig* topic = metadata_.topics().FindReadable(pop.topic);
  if (topic == nullptr) {
    return request.Refuse(ResponseCode::kTopicNotExist,
                          fmt::format("topic[{}] not exist, apply first please!", pop.topic));
  }
  if ((topic->perm & wire::kPermRead) == 0) {
    return request.Refuse(ResponseCode::kNoPermission,
                          fmt::format("the topic[{}] pop message is forbidden", pop.topic));
  }
  if (pop.queue_id >= topic->read_queue_nums) {
    return request.Refuse(ResponseCode::kInvalidParameter,
                          fmt::format("queueId[{}] is illegal, topic:[{}] has {} queues to read",
                                      pop.queue_id, pop.topic, topic->read_queue_nums));
  }
  const wire::SubscriptionGroupConfig* group = metadata_.groups().FindAdmitted(name);
  if (group == nullptr) {
    return request.Refuse(ResponseCode::kSubscriptionGroupNotExist,
                          fmt::format("subscription group [{}] does not exist", name));
  }
  if (!group->consume_enable || !metadata_.groups().MayRead(name, pop.topic)) {
    return request.Refuse(ResponseCode::kNoPermission,
                          fmt::format("subscription group no permission, {}", name));
  }
  return std::nullopt;
}

// LITE-6.
std::optional<wire::RemotingCommand> PopProcessor::RefusalOf(const PopRequest& pop) {
  const Header& header = pop.header;
  std::optional<wire::RemotingCommand> refusal = RefusalOf(pop.request, header);
  if (refusal.has_value() || !pop.lite_client.has_value()) return refusal;
  const Result<wire::LiteGroup> settings =
      CheckLiteGroup(metadata_, header.consumer_group, header.topic);
  if (!settings.has_value()) {
    return pop.request.Refuse(ResponseCode::kInvalidParameter, settings.error().message());
  }
  // The group has become a wildcard group, or has ceased to be one.
  if (pop.line != LiteReaders::LineOf(*settings, *pop.lite_client)) {
    return NothingToPop(pop.request, ResponseCode::kPollingTimeout);
  }
  return std::nullopt;
}

Answer PopProcessor::Pop(Request& request) {
  RMQ_TRY(Header header, request.Decode<Header>());
  return HoldPop(request, std::move(header), std::nullopt);
}

Answer PopProcessor::PopLite(Request& request) {
  RMQ_TRY(auto asked, request.Decode<wire::PopLiteMessageRequestHeader>());
  return HoldPop(request,
                 {.consumer_group = std::move(asked.consumer_group),
                  .topic = std::move(asked.topic),
                  .max_msg_nums = asked.max_msg_num,
                  .invisible_time = asked.invisible_time,
                  .poll_time = asked.poll_time,
                  .born_time = asked.born_time,
                  .order = true,
                  .attempt_id = std::move(asked.attempt_id),
                  .holder = std::move(asked.holder),
                  .max_bytes = asked.max_bytes},
                 std::move(asked.client_id));
}

Answer PopProcessor::HoldPop(Request& request, Header header,
                             std::optional<std::string> lite_client) {
  if (header.invisible_time < 1 || header.invisible_time > wire::kMaxInvisibleTimeMs) {
    return request.Refuse(ResponseCode::kInvalidParameter,
                          fmt::format("invisibleTime {}: must be 1 to {} ms", header.invisible_time,
                                      wire::kMaxInvisibleTimeMs));
  }
  if (header.exp.empty()) {
    header.exp_type.clear();
    header.exp = filter::kSubscribeAll;
  }
  auto selector = selectors_.Select(self_.config, header.exp_type, header.exp);
  if (!selector.has_value()) {
    return request.Refuse(selector.error().code, std::move(selector.error().remark));
  }
  if (!header.holder.empty()) holders_.Renew({NameHash(header.holder)}, header.invisible_time);
  return Hold({.request = std::move(request),
               .header = std::move(header),
               .selector = *std::move(selector),
               .lite_client = std::move(lite_client)});
}

Answer PopProcessor::Notify(Request& request) {
  RMQ_TRY(auto asked, request.Decode<wire::NotificationRequestHeader>());
  const bool is_lite = asked.is_lite_consumer.value_or(false);
  return Hold({.request = std::move(request),
               .header = {.consumer_group = std::move(asked.consumer_group),
                          .topic = std::move(asked.topic),
                          .queue_id = asked.queue_id,
                          .poll_time = asked.poll_time,
                          .exp = is_lite ? std::string() : std::move(asked.exp),
                          .order = is_lite ? true : asked.order,
                          .attempt_id = std::move(asked.attempt_id)},
               .lite_client = is_lite ? std::optional(std::move(asked.client_id)) : std::nullopt});
}

// POP-9. It stays open while the group's settings are not known.
void PopProcessor::SettleOrder(Header& pop) {
  if (pop.order.has_value() || metadata_.groups().IsDeferred(pop.consumer_group)) return;
  const auto* group = metadata_.groups().FindAdmitted(pop.consumer_group);
  const wire::TopicConfig* topic = metadata_.topics().Find(pop.topic);
  pop.order = (group != nullptr && group->consume_message_orderly) ||
              (topic != nullptr && wire::IsFifoTopic(topic->attributes));
}

// POP-25. False: the group's settings are not known yet.
bool PopProcessor::AwaitGroup(Context& ctx, Header& pop) {
  SubscriptionGroups& groups = metadata_.groups();
  Context limited = ctx.WithTimeout(kWaitForGroup);
  while (groups.IsDeferred(pop.consumer_group)) {
    if (!groups.deferral_ended().Wait(limited).has_value()) return false;
  }
  if (pop.order.has_value()) return true;
  SettleOrder(pop);
  attempts_.Add(pop);
  return true;
}

Answer PopProcessor::Hold(PopRequest pop) {
  Request& request = pop.request;
  pop.header.queue_id = std::max(pop.header.queue_id, wire::kAllQueues);
  if (!pop.lite_client.has_value()) {
    metadata_.groups().FindOrCreate(pop.header.consumer_group);
  } else if (const auto settings = metadata_.groups().FindLite(pop.header.consumer_group)) {
    pop.line = LiteReaders::LineOf(*settings, *pop.lite_client);
    lite_.NoteVisit(pop.header.consumer_group, *pop.lite_client, request.connection());
  }
  SettleOrder(pop.header);
  std::optional<wire::RemotingCommand> refusal = RefusalOf(pop);
  if (self_.requests.closed()) {
    refusal = request.Refuse(ResponseCode::kServiceNotAvailable, "this broker is stopping");
  } else if (!refusal.has_value() &&
             std::cmp_greater_equal(hold_.count(), self_.config.max_held_pops)) {
    refusal = NothingToPop(request, ResponseCode::kPollingFull);
  }
  if (refusal.has_value()) {
    request.Reply(*std::move(refusal));
    return remoting::kAnswersItself;
  }
  attempts_.Add(pop.header);
  request.DropContent();  // Thousands may wait.
  // BROKER-141. A pop that may not wait still gets the messages that are there.
  pop.charge = ChargeLongPoll(self_.memory, TextBytesOf(pop), pop.selector);
  const int64_t longest_ms = pop.charge.has_value() ? kLongestPollMs : 0;
  const milliseconds poll(std::clamp<int64_t>(pop.header.poll_time, 0, longest_ms));
  hold_.Add(std::move(pop), self_.runtime.clock().Now() + poll);
  return remoting::kAnswersItself;
}

Tick PopProcessor::Attempt(Context& ctx, PopRequest& pop) {
  Request& request = pop.request;
  const Header& header = pop.header;
  const auto next_attempt = [&](const PopPicker::Outlook& outlook) {
    if (outlook.retry_at == INT64_MAX) return kNever;
    const int64_t wait = std::clamp<int64_t>(outlook.retry_at - cursors_.now(), 1, kLongestPollMs);
    return ctx.Now() + milliseconds(wait);
  };
  if (!AwaitGroup(ctx, pop.header)) return ctx.Now() + milliseconds(1);
  for (int round = 1;; ++round) {
    // Topic and group may have changed while it waited.
    if (auto refusal = RefusalOf(pop)) {
      request.Reply(*std::move(refusal));
      return kNever;
    }
    if (attempts_.IsSuperseded(header)) {
      request.Reply(NothingToPop(request, ResponseCode::kPollingTimeout));
      return kNever;
    }
    const bool is_lite = pop.lite_client.has_value();
    const std::vector<PopTarget> targets = is_lite ? lite_.Take(pop) : picker_.Targets(header);
    if (is_lite && targets.empty()) return kNever;  // LiteReaders wakes the line.
    if (IsNotification(request)) {
      const PopPicker::Outlook outlook = picker_.Look(header, targets);
      if (is_lite) lite_.Return(pop, targets, {});
      if (!outlook.has_messages) return next_attempt(outlook);
      request.Reply(request.OkWith(wire::NotificationResponseHeader{.has_msg = true}));
      return kNever;
    }
    Result<void> picked = picker_.Begin(ctx, header, targets);
    PopBatch batch(header, self_.config.broker_name, cursors_.PopTime());
    if (picked.has_value()) picked = picker_.Pick(ctx, header, pop.selector, targets, batch);
    PopPicker::Outlook outlook = picker_.Look(header, targets);
    if (batch.has_left_messages()) hold_.Wake(header.topic, header.consumer_group);
    if (is_lite) outlook = {.has_messages = lite_.Return(pop, targets, batch.items())};
    if (!batch.items().empty()) {
      Deliver(pop, batch, outlook.rest_count);
    } else if (!picked.has_value()) {
      request.Reply(RefuseFor(request, picked.error()));
    } else if (outlook.has_messages && round < kMostPopRounds) {
      // It has met only messages that are not for it, and there are more.
      static_cast<void>(ctx.Yield());
      continue;
    }
    return outlook.has_messages ? ctx.Now() + milliseconds(1) : next_attempt(outlook);
  }
}

void PopProcessor::Deliver(PopRequest& pop, PopBatch& batch, int64_t rest_count) {
  RMQ_ASSERT(!batch.items().empty());
  RMQ_ASSERT(!pop.request.answered());
  const Header& header = pop.header;
  if (!header.holder.empty()) holders_.Add(NameHash(header.holder), header.invisible_time);
  const PopBatch::Item& last = batch.items().back();
  traffic_.Read(
      header.consumer_group, header.topic, last.queue_id,
      {.messages = batch.items().size(), .bytes = static_cast<uint64_t>(batch.size_bytes())},
      /*next=*/QueueOffset{});
  wire::RemotingCommand response = pop.request.OkWith(batch.Header(rest_count));
  response.remark = "FOUND";
  answers_.Add({.request = std::move(pop.request),
                .response = std::move(response),
                .messages = wire::WithoutRecordChecksums(batch.TakeMessages()),
                .undelivered = [this, topic = header.topic, group = header.consumer_group,
                                items = batch.items()] { GiveBack(topic, group, items); }});
}

// The caller has not got these messages: they are due at once, and that was no attempt.
void PopProcessor::GiveBack(const std::string& topic, const std::string& group,
                            const std::vector<PopBatch::Item>& items) {
  if (!metadata_.log().is_master()) return;
  RMQ_REACHED("broker: the messages of a pop are given back");
  for (const PopBatch::Item& item : items) {
    if (item.is_repeated) continue;  // The earlier answer may have arrived.
    const auto [key, queue_id] = QueueOfHandle(wire::TopicOfSource(item.source, topic, group),
                                               group, item.queue_id, item.lite_topic);
    const PopQueue* queue = cursors_.LeasesOf(key, queue_id);
    const Lease* found = queue == nullptr ? nullptr : queue->Find(item.offset);
    if (found == nullptr || found->pop_time != item.pop_time) continue;
    Lease lease = *found;
    lease.due = cursors_.now();
    lease.holder = lease.attempt_id = 0;
    lease.suspended = 1;
    cursors_.Replace(key, queue_id, {lease});
    if (!item.lite_topic.empty()) lite_.Examine(key);
  }
  hold_.Wake(topic, group);
}

// POP-13.
Answer PopProcessor::Peek(Context& ctx, Request& request) {
  RMQ_TRY(const auto asked, request.Decode<wire::PeekMessageRequestHeader>());
  const Header pop{.consumer_group = asked.consumer_group,
                   .topic = asked.topic,
                   .queue_id = asked.queue_id,
                   .max_msg_nums = std::min(asked.max_msg_nums, wire::kMaxPopCount)};
  metadata_.groups().FindOrCreate(pop.consumer_group);
  if (auto refusal = RefusalOf(request, pop)) return refusal;
  std::vector<PopTarget> targets = picker_.Targets(pop);
  // They may be of other topics.
  std::erase_if(targets, [](const PopTarget& target) { return target.has_pull_retries; });
  std::vector<Bytes> messages;
  int64_t room_bytes = 1 << 20;
  for (const PopTarget& target : targets) {
    const int32_t room = pop.max_msg_nums - static_cast<int32_t>(messages.size());
    if (room <= 0 || room_bytes <= 0) break;
    auto got = store_.Get(ctx, {.topic = target.topic,
                                .queue_id = target.queue_id,
                                .from = picker_.NextOf(target),
                                .max_count = room,
                                .max_bytes = room_bytes});
    if (!got.has_value()) return RefuseFor(request, got.error());
    room_bytes -= got->total_bytes;
    std::ranges::move(got->messages, std::back_inserter(messages));
  }
  wire::RemotingCommand response =
      request.Refuse(messages.empty() ? ResponseCode::kPullNotFound : ResponseCode::kSuccess,
                     messages.empty() ? "NO_MESSAGE_IN_QUEUE" : "FOUND");
  const int64_t rest = picker_.Look(pop, targets).rest_count - std::ssize(messages);
  wire::EncodeHeader(wire::PopMessageResponseHeader{.rest_num = std::max<int64_t>(rest, 0)},
                     response.ext_fields);
  request.Reply(std::move(response), wire::WithoutRecordChecksums(messages));
  return remoting::kAnswersItself;
}

Answer PopProcessor::CountPolls(Request& request) {
  RMQ_TRY(const auto asked, request.Decode<wire::PollingInfoRequestHeader>());
  const Header pop{
      .consumer_group = asked.consumer_group, .topic = asked.topic, .queue_id = asked.queue_id};
  if (auto refusal = RefusalOf(request, pop)) return refusal;
  const size_t count = hold_.CountOf(pop.topic, pop.consumer_group, pop.queue_id);
  return request.OkWith(wire::PollingInfoResponseHeader{static_cast<int32_t>(count)});
}

}  // namespace rmq::broker
