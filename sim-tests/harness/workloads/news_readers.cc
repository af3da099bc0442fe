#include "harness/workloads/news_readers.h"

#include "client/consumer/lite_pull_consumer.h"
#include "client/consumer/pull_consumer.h"
#include "client/consumer/push_consumer.h"
#include "client/consumer/simple_consumer.h"
#include "harness/workloads/conditions.h"

namespace rmq::simtest {
namespace {

constexpr size_t kMostNewsPolled = 8;
constexpr seconds kNewsReaderRests{1};

client::PushConsumerOptions OptionsOf(const NewsReader& reader) {
  client::PushConsumerOptions options;
  options.group = reader.group;
  options.from = wire::ConsumeFromWhere::kFirstOffset;
  options.persist_interval = seconds(1);
  return options;
}

void HandleAll(const NewsReader& reader, std::span<const client::MessagePtr> messages) {
  for (const client::MessagePtr& message : messages) {
    reader.handle(*message, ClientProtocol::kRemoting);
  }
}

// By tags or by a condition. Both select all messages.
template <typename Consumer>
void SubscribeToNews(Consumer& consumer, const NewsReader& reader) {
  if (reader.variant(2) == 0) return consumer.Subscribe(kNewsTopic, "*").value();
  consumer.SubscribeWhere(kNewsTopic, kAlwaysTrue).value();
}

template <typename Consumer>
void SubscribeAnew(Context& ctx, Consumer& consumer, const NewsReader& reader) {
  consumer.Unsubscribe(kNewsTopic);
  (void)ctx.SleepFor(kPauseAfterFailedRead);
  SubscribeToNews(consumer, reader);
}

Result<std::vector<MessageQueue>> QueuesOfNews(Context& ctx, const NewsReader& reader) {
  const auto asker = client::PullConsumer::Create(reader.client, {.group = "news-routes"}).value();
  auto queues = asker->FetchQueues(ctx, kNewsTopic);
  asker->Close(ctx);
  return queues;
}

Result<void> PullAndCommit(Context& ctx, client::PullConsumer& consumer, const NewsReader& reader,
                           const MessageQueue& queue) {
  RMQ_TRY(const std::optional<QueueOffset> committed, consumer.CommittedOffset(ctx, queue));
  const QueueOffset from = committed.value_or(QueueOffset{0});
  reader.before_step();
  RMQ_TRY(const client::PullResult pulled, consumer.Pull(ctx, queue, from));
  HandleAll(reader, pulled.messages);
  if (pulled.next_begin_offset == from) return {};
  reader.before_step();
  return consumer.Commit(ctx, queue, pulled.next_begin_offset);
}

}  // namespace

void ReadByPush(Context& ctx, const NewsReader& reader) {
  const auto listener = [&](Context&, std::span<const client::MessagePtr> messages,
                            client::ConsumeContext&) {
    HandleAll(reader, messages);
    reader.before_step();
    return client::ConsumeResult::kSuccess;
  };
  const auto consumer =
      client::PushConsumer::Create(reader.client, OptionsOf(reader), listener).value();
  SubscribeToNews(*consumer, reader);
  (void)consumer->Start(ctx);
  while (ctx.SleepFor(kNewsReaderRests).has_value()) {
    const uint64_t variant = reader.variant(6);
    if (variant == 1) SubscribeAnew(ctx, *consumer, reader);
    if (variant != 2) continue;
    consumer->Suspend();
    (void)ctx.SleepFor(kNewsReaderRests);
    consumer->Resume();
  }
  consumer->Close(ctx);
}

void ReadBySubscription(Context& ctx, const NewsReader& reader) {
  const auto consumer =
      client::LitePullConsumer::Create(reader.client, {.consumer = OptionsOf(reader)}).value();
  SubscribeToNews(*consumer, reader);
  (void)consumer->Start(ctx);
  for (;;) {
    reader.before_step();
    const auto messages = consumer->Poll(ctx, kMostNewsPolled, kNewsPoll);
    if (!messages.has_value()) break;
    HandleAll(reader, *messages);
    const uint64_t variant = reader.variant(32);
    if (variant == 1) SubscribeAnew(ctx, *consumer, reader);
    const std::map<MessageQueue, int64_t> owned = consumer->Owned();
    if (variant == 2 && !owned.empty()) consumer->Seek(owned.rbegin()->first, QueueOffset{0});
  }
  consumer->Close(ctx);
}

void ReadByAssignment(Context& ctx, const NewsReader& reader) {
  const auto consumer = client::LitePullConsumer::Create(
                            reader.client, {.consumer = OptionsOf(reader), .auto_finish = false})
                            .value();
  (void)consumer->Start(ctx);
  for (std::vector<MessageQueue> assigned;;) {
    const auto queues = QueuesOfNews(ctx, reader);
    if (queues.has_value() && *queues != assigned) {
      assigned = *queues;
      consumer->Assign(assigned);
    }
    const auto messages = consumer->Poll(ctx, kMostNewsPolled, kNewsPoll);
    if (!messages.has_value()) break;
    HandleAll(reader, *messages);
    reader.before_step();
    consumer->Finish(*messages);
  }
  consumer->Close(ctx);
}

void ReadByPull(Context& ctx, const NewsReader& reader) {
  const auto consumer =
      client::PullConsumer::Create(reader.client, {.group = reader.group}).value();
  while (ctx.SleepFor(kNewsPoll).has_value()) {
    const auto queues = consumer->FetchQueues(ctx, kNewsTopic);
    for (const MessageQueue& queue : queues.value_or(std::vector<MessageQueue>())) {
      (void)PullAndCommit(ctx, *consumer, reader, queue);
    }
  }
  consumer->Close(ctx);
}

void ReadByReceipt(Context& ctx, const NewsReader& reader) {
  const auto consumer =
      client::SimpleConsumer::Create(reader.client, {.group = reader.group, .from_first = true})
          .value();
  SubscribeToNews(*consumer, reader);
  (void)consumer->Start(ctx);
  while (ctx.Check().has_value()) {
    reader.before_step();
    auto received =
        consumer->Receive(ctx, {.invisible_time = kNewsInvisibleTime, .wait = kNewsPoll});
    if (!received.has_value()) {
      (void)ctx.SleepFor(kPauseAfterFailedRead);
      continue;
    }
    std::vector<client::SimpleConsumer::Receipt> together;
    for (auto& [message, receipt] : *received) {
      const uint64_t variant = reader.variant(4);
      reader.before_step();
      if (variant == 1) {
        (void)consumer->ChangeInvisibleTime(ctx, receipt, kPauseAfterFailedRead);
        continue;
      }
      reader.handle(*message, ClientProtocol::kRemoting);
      if (variant == 0) {
        (void)consumer->Ack(ctx, receipt);
      } else {
        together.push_back(receipt);
      }
    }
    (void)consumer->AckAll(ctx, together);
    if (reader.variant(32) == 1) SubscribeAnew(ctx, *consumer, reader);
  }
  consumer->Close(ctx);
}

}  // namespace rmq::simtest
