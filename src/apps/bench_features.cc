#include "apps/bench_features.h"

#include <fmt/format.h>

#include "apps/process_stats.h"
#include "client/consumer/offset_calls.h"
#include "client/consumer/push_consumer.h"
#include "client/producer/transaction_producer.h"

namespace rmq::apps {
namespace {

constexpr seconds kTimeToSettle{10};  // for groups to begin, and for timers to be taken
constexpr minutes kTimeToArrive{2};
constexpr milliseconds kTimeBetweenCounts{20};

using Count = std::function<Result<int64_t>(Context&)>;

// Of the messages that have come to the load's queues so far.
Count CountOfQueues(client::ClientInstance& client, const Load& load) {
  return [&](Context& ctx) -> Result<int64_t> {
    RMQ_TRY(const client::RoutePtr route, client.routes().Get(ctx, load.topic));
    int64_t sum = 0;
    for (const MessageQueue& queue : route->read_queues()) {
      RMQ_TRY(const QueueOffset end, client::GetMaxOffset(ctx, client, queue));
      sum += end.value;
    }
    return sum;
  };
}

// Goes on with `measured` until `count` has grown from `before` by its messages.
Result<Measured> UntilAllHaveCome(Context& ctx, const Load& load, Result<Measured> measured,
                                  const Count& count, int64_t before) {
  if (!measured.has_value()) return measured;
  const Tick begin = ctx.Now();
  const nanoseconds cpu = ProcessorTime(load.server_pids);
  Context patient = ctx.WithTimeout(kTimeToArrive);
  for (;;) {
    RMQ_TRY(const int64_t now, count(patient));
    if (now - before >= measured->messages) break;
    RMQ_TRY(patient.SleepFor(kTimeBetweenCounts));
  }
  measured->time += ctx.Now() - begin;
  measured->server_cpu += ProcessorTime(load.server_pids) - cpu;
  return measured;
}

}  // namespace

Result<Measured> MeasureTransactions(Context& ctx, client::ClientInstance& client,
                                     const Load& load) {
  const Count count = CountOfQueues(client, load);
  RMQ_TRY(const int64_t before, count(ctx));
  const auto commit = [](auto&&...) { return client::TransactionState::kCommit; };
  RMQ_TRY(const auto producer,
          client::TransactionProducer::Create(client, {.group = "bench"}, {}, commit));
  const client::Message message = MessageOf(client, load);
  const auto send = [&](Context& own, int64_t) -> Result<client::SendResult> {
    RMQ_TRY(auto ended, producer->Send(own, message, commit));
    return std::move(ended.sent);
  };
  Result<Measured> measured =
      UntilAllHaveCome(ctx, load, MeasureSends(ctx, load, send), count, before);
  producer->Close(ctx);
  return measured;
}

Result<Measured> MeasureDueMessages(Context& ctx, client::ClientInstance& client,
                                    const Load& load) {
  const Count count = CountOfQueues(client, load);
  RMQ_TRY(const int64_t before, count(ctx));
  const runtime::Clock& clock = client.runtime().clock();
  const WallTime due{(clock.WallNow().ms / 1000 + (load.at_most + kTimeToSettle) / seconds(1)) *
                     1000};
  client::Message message = MessageOf(client, load);
  message.deliver_time = due;
  RMQ_TRY(const Measured sent, MeasureSending(ctx, client, load, {&message, 1}));
  RMQ_TRY(ctx.SleepFor(milliseconds(due.ms - clock.WallNow().ms)));
  return UntilAllHaveCome(ctx, load, Measured{.messages = sent.messages, .failed = sent.failed},
                          count, before);
}

Result<Measured> MeasureConditions(Context& ctx, client::ClientInstance& client, const Load& load,
                                   int64_t groups) {
  int64_t consumed = 0;
  const auto listener = [&](Context&, std::span<const client::MessagePtr> messages,
                            client::ConsumeContext&) {
    consumed += std::ssize(messages);
    return client::ConsumeResult::kSuccess;
  };
  std::vector<client::Message> messages(groups, MessageOf(client, load));
  std::vector<std::unique_ptr<client::PushConsumer>> consumers;
  const auto measure = [&]() -> Result<Measured> {
    RMQ_TRY(client.routes().Refresh(ctx, load.topic));
    for (int64_t i = 0; i < groups; ++i) {
      messages[i].properties.Set("price", "25");
      messages[i].properties.Set("region", "north-east");
      messages[i].properties.Set("shop", fmt::to_string(i));
      RMQ_TRY(auto consumer,
              client::PushConsumer::Create(client,
                                           {.group = fmt::format("{}-{}", load.topic, i),
                                            .consume_batch = 32,
                                            .use_filter_servers = true},
                                           listener));
      RMQ_TRY(consumer->SubscribeWhere(
          load.topic, fmt::format("price > 10 AND region LIKE '%east' AND shop = {}", i)));
      RMQ_TRY(consumers.emplace_back(std::move(consumer))->Start(ctx));
    }
    RMQ_TRY(ctx.SleepFor(kTimeToSettle));
    return UntilAllHaveCome(
        ctx, load, MeasureSending(ctx, client, load, messages), [&](Context&) { return consumed; },
        0);
  };
  Result<Measured> measured = measure();
  for (const auto& consumer : consumers) consumer->Close(ctx);
  return measured;
}

}  // namespace rmq::apps
