#include "client/consumer/simple_consumer.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "client/answer_error.h"
#include "client/tracer.h"
#include "wire/header_codec.h"
#include "wire/name_rules.h"

namespace rmq::client {
namespace {

constexpr milliseconds kPauseBetweenAckAttempts{200};
constexpr size_t kMostAcksAtOnce = 32;

Result<void> CheckInvisibleTime(milliseconds time, milliseconds least) {
  if (time >= least && time.count() <= wire::kMaxInvisibleTimeMs) return {};
  return Fail(ErrorCode::kInvalidArgument,
              fmt::format("invisible time of {} ms: must be {} ms to 12 hours", time.count(),
                          least.count()));
}

MessageQueue QueueOfHandle(const std::string& topic, const wire::ReceiptHandle& handle) {
  return {.topic = topic, .broker_name = handle.broker_name, .queue_id = handle.queue_id};
}

}  // namespace

Result<std::unique_ptr<SimpleConsumer>> SimpleConsumer::Create(ClientInstance& client,
                                                               SimpleConsumerOptions options) {
  RMQ_TRY(wire::ValidateGroup(options.group));
  if (options.ack_timeout <= milliseconds(0)) {
    return Fail(ErrorCode::kInvalidArgument, "ack_timeout must be positive");
  }
  return std::unique_ptr<SimpleConsumer>(new SimpleConsumer(client, std::move(options)));
}

SimpleConsumer::SimpleConsumer(ClientInstance& client, SimpleConsumerOptions options)
    : client_(client),
      options_(std::move(options)),
      started_at_(client.runtime().clock().WallNow()),
      watcher_(client, options_.group, options_.orderly) {}

SimpleConsumer::~SimpleConsumer() {
  RMQ_ASSERT(closed_ || !started_ || client_.runtime().executor().dead());
}

Result<void> SimpleConsumer::Subscribe(const std::string& topic, std::string_view tags) {
  RMQ_TRY(auto made, Subscription::ToTags(topic, tags, client_.runtime().clock().WallNow()));
  Add(std::move(made));
  return {};
}

Result<void> SimpleConsumer::SubscribeWhere(const std::string& topic, std::string_view condition) {
  RMQ_TRY(auto made, Subscription::Where(topic, condition, client_.runtime().clock().WallNow()));
  Add(std::move(made));
  return {};
}

void SimpleConsumer::Add(Subscription subscription) {
  const std::string topic = subscription.topic;
  std::shared_ptr<const Subscription>& present = subscriptions_[topic];
  if (present != nullptr)
    subscription.version = std::max(subscription.version, present->version + 1);
  present = std::make_shared<const Subscription>(std::move(subscription));
  watcher_.AddTopic(topic);
  if (started_) client_.membership().AnnounceSoon();
}

void SimpleConsumer::Unsubscribe(const std::string& topic) {
  subscriptions_.erase(topic);
  std::erase_if(failed_attempts_, [&](const auto& entry) { return entry.first.first == topic; });
  watcher_.RemoveTopic(topic);
  if (started_) client_.membership().AnnounceSoon();
}

Result<void> SimpleConsumer::Start(Context& ctx) {
  RMQ_ASSERT(!started_);
  RMQ_TRY(const Calls::Guard guard, calls_.Enter());
  RMQ_TRY(client_.membership().AddConsumer(*this));
  started_ = true;
  watcher_.FollowRoutes();
  Context closing = ctx.WithCancellation(calls_.ending());
  watcher_.Start(closing);
  return {};
}

void SimpleConsumer::Close(Context& ctx) {
  if (std::exchange(closed_, true)) return;
  watcher_.Close(ctx);
  calls_.Close(ctx, options_.close_grace);
  if (started_) client_.membership().RemoveConsumer(ctx, *this);
}

// --- receiving ---

Result<std::vector<SimpleConsumer::Delivery>> SimpleConsumer::Receive(
    Context& ctx, const ReceiveOptions& options) {
  RMQ_TRY(const Calls::Guard guard, calls_.Enter());
  RMQ_ASSERT(started_);
  RMQ_TRY(CheckInvisibleTime(options.invisible_time, milliseconds(1)));
  if (options.max_count == 0) return Fail(ErrorCode::kInvalidArgument, "max_count is 0");
  Context closing = ctx.WithCancellation(calls_.ending());
  const Tick until = ctx.Now() + options.wait;
  do {
    // The end of the wait interrupts no pop, for its messages would stay invisible.
    for (const PopWatcher::TargetPtr& target : watcher_.Ready()) {
      if (closed_ || !target->ready || target->dropped.cancelled()) continue;
      std::vector<Delivery> received = ReceiveFrom(closing, target, options);
      if (!received.empty()) return received;
    }
    Context waiting = closing.WithDeadline(until);
    static_cast<void>(watcher_.AwaitReady(waiting));
    if (closed_) return Fail(ErrorCode::kClosed, "the consumer is closed");
    RMQ_TRY(ctx.Check());
  } while (ctx.Now() < until);
  RMQ_TRY(watcher_.CheckRefusals());
  return std::vector<Delivery>();
}

std::vector<SimpleConsumer::Delivery> SimpleConsumer::ReceiveFrom(
    Context& ctx, const PopWatcher::TargetPtr& target, const ReceiveOptions& options) {
  std::vector<Delivery> received;
  if (!ctx.Check().has_value()) return received;
  const std::shared_ptr<const Subscription> subscription = subscriptions_.at(target->topic);
  auto popped = Pop(ctx, *target, *subscription, options);
  if (!popped.has_value()) {
    if (ctx.Check().has_value()) watcher_.Failed(target, std::move(popped).error());
    return received;
  }
  const auto present = subscriptions_.find(target->topic);
  const bool has_changed = present != subscriptions_.end() && present->second != subscription;
  watcher_.Popped(target, /*found=*/!popped->empty() || has_changed);
  bool acks_work = true;
  for (PoppedMessage& one : *popped) {
    if (subscription->tags.MatchesTag(one.message->tags())) {
      received.push_back(HandOut(std::move(one)));
    } else if (acks_work) {
      // CLIENT-95. If this ack fails, the message comes again and is left out again.
      acks_work = client_.Call(ctx, target->address, MakeAck(group(), target->topic, one.handle))
                      .has_value();
    }
  }
  return received;
}

Result<std::vector<PoppedMessage>> SimpleConsumer::Pop(Context& ctx,
                                                       const PopWatcher::Target& target,
                                                       const Subscription& subscription,
                                                       const ReceiveOptions& options) {
  wire::PopMessageRequestHeader header{
      .consumer_group = group(),
      .topic = target.topic,
      .max_msg_nums = static_cast<int32_t>(std::min<size_t>(options.max_count, wire::kMaxPopCount)),
      .invisible_time = options.invisible_time.count(),
      .born_time = client_.runtime().clock().WallNow().ms,
      .init_mode = options_.from_first ? wire::kInitAtFirst : wire::kInitAtLast,
      .exp_type = subscription.type,
      .exp = subscription.expression,
      .order = options_.orderly};
  const PopWatcher::TopicAndBroker key(target.topic, target.broker_name);
  if (options_.orderly) {  // CLIENT-97
    const auto failed = failed_attempts_.extract(key);
    header.attempt_id = failed.empty() ? client_.uniq_ids().Next() : failed.mapped();
  }
  const auto answer =
      client_.Call(ctx, target.address, wire::MakeRequest(wire::RequestCode::kPopMessage, header));
  Result<std::vector<PoppedMessage>> popped =
      answer.has_value() ? ReadPopAnswer(header, target.broker_name, *answer)
                         : Fail(answer.error());
  if (!popped.has_value() && options_.orderly) failed_attempts_[key] = header.attempt_id;
  return popped;
}

SimpleConsumer::Delivery SimpleConsumer::HandOut(PoppedMessage popped) {
  Receipt receipt{.group = group(),
                  .topic = popped.message->topic,
                  .handle = std::move(popped.handle),
                  .received_at = client_.runtime().clock().Now()};
  if (Tracer* tracer = client_.tracer()) {
    receipt.traced = std::make_shared<MessageExt>(*popped.message);
    receipt.traced->body = {};
    receipt.trace_id = tracer->Consuming(group(), {&receipt.traced, 1});
  }
  return {.message = std::move(popped.message), .receipt = std::move(receipt)};
}

// --- acks and changes ---

// CLIENT-96.
Result<wire::RemotingCommand> SimpleConsumer::CallMaster(Context& ctx, const Receipt& receipt,
                                                         const wire::RemotingCommand& request) {
  if (receipt.group != group()) {
    return Fail(
        ErrorCode::kInvalidArgument,
        fmt::format("the receipt is of consumer group {}, not of {}", receipt.group, group()));
  }
  Context closing = ctx.WithCancellation(calls_.ending());
  Context limited = closing.WithTimeout(options_.ack_timeout);
  const MessageQueue queue = QueueOfHandle(receipt.topic, receipt.handle);
  for (;;) {
    auto answer = client_.CallBroker(limited, queue, request);
    if (answer.has_value() && Succeeded(*answer)) return answer;
    const std::string what =
        fmt::format("{} of {}", wire::RequestCodeName(request.code), ToString(queue));
    if (answer.has_value() && answer->response_code() == wire::ResponseCode::kNoMessage) {
      return Fail(ErrorCode::kNotFound, fmt::format("{}: {}", what, answer->remark));
    }
    const Error error = answer.has_value() ? AnswerError(what, *answer)
                                           : WithContext(std::move(answer).error(), what);
    if (IsLastingRefusal(error) && !IsAnswer(error, wire::ResponseCode::kSystemError)) {
      return Fail(error);
    }
    if (const Result<void> slept = limited.SleepFor(kPauseBetweenAckAttempts); !slept.has_value()) {
      return Fail(slept.error().code(), error.message());
    }
  }
}

Result<void> SimpleConsumer::Ack(Context& ctx, const Receipt& receipt) {
  return AckAll(ctx, {&receipt, 1});
}

Result<void> SimpleConsumer::AckAll(Context& ctx, std::span<const Receipt> receipts) {
  RMQ_TRY(const Calls::Guard guard, calls_.Enter());
  Result<void> outcome;
  size_t acked_count = 0;
  const auto ack = [&](Context& own, const Receipt& receipt) {
    const nanoseconds took = own.Now() - receipt.received_at;
    const auto answer = CallMaster(own, receipt, MakeAck(group(), receipt.topic, receipt.handle));
    if (!answer.has_value()) {
      if (outcome.has_value()) outcome = Fail(answer.error());
      return;
    }
    ++acked_count;
    if (Tracer* tracer = client_.tracer(); tracer != nullptr && receipt.traced != nullptr) {
      tracer->Consumed(group(), {&receipt.traced, 1}, receipt.trace_id, /*success=*/true, took);
    }
  };
  for (auto rest = receipts; !rest.empty() && outcome.has_value();) {
    const auto part = rest.first(std::min(rest.size(), kMostAcksAtOnce));
    rest = rest.subspan(part.size());
    runtime::TaskGroup acks(ctx);
    for (const Receipt& receipt : part) {
      acks.Spawn("ack", [&ack, &receipt](Context& own) { ack(own, receipt); });
    }
    acks.Wait();
  }
  // A TaskGroup whose Context has ended begins no fiber.
  if (outcome.has_value() && acked_count < receipts.size()) return ctx.Check();
  return outcome;
}

Result<void> SimpleConsumer::ChangeInvisibleTime(Context& ctx, Receipt& receipt,
                                                 milliseconds invisible_time) {
  RMQ_TRY(const Calls::Guard guard, calls_.Enter());
  RMQ_TRY(CheckInvisibleTime(invisible_time, milliseconds(0)));
  RMQ_TRY(const wire::RemotingCommand answer,
          CallMaster(ctx, receipt,
                     MakeChangeInvisibleTime(group(), receipt.topic, receipt.handle, invisible_time,
                                             /*suspend=*/false)));
  // Apache's broker makes a new handle, and takes no ack with the old one.
  RMQ_TRY(const auto changed, wire::DecodeHeader<wire::ChangeInvisibleTimeResponseHeader>(answer));
  receipt.handle.start_offset = receipt.handle.offset;
  receipt.handle.pop_time = changed.pop_time;
  receipt.handle.invisible_time = changed.invisible_time;
  receipt.handle.revive_qid = changed.revive_qid;
  return {};
}

// --- what brokers ask ---

wire::ConsumerData SimpleConsumer::Describe() const {
  using From = wire::ConsumeFromWhere;
  wire::ConsumerData data{
      .consume_from_where = options_.from_first ? From::kFirstOffset : From::kLastOffset,
      .consume_type = wire::ConsumeType::kPop,
      .group_name = options_.group};
  for (const auto& [topic, subscription] : subscriptions_) {
    data.subscription_data_set.push_back(subscription->ToData());
  }
  return data;
}

wire::ConsumerRunningInfo SimpleConsumer::RunningInfo() const {
  wire::ConsumerRunningInfo info;
  info.properties = client_.RunningProperties(wire::ConsumeType::kPop, started_at_);
  info.properties["PROP_CONSUMEORDERLY"] = options_.orderly ? "true" : "false";
  info.subscription_set = Describe().subscription_data_set;
  return info;
}

Result<wire::ConsumeMessageDirectlyResult> SimpleConsumer::ConsumeDirectly(Context&, MessagePtr) {
  return wire::ConsumeMessageDirectlyResult{.consume_result = wire::CMResult::kLater,
                                            .remark = "a simple consumer has no listener"};
}

}  // namespace rmq::client
