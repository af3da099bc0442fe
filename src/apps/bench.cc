#include "apps/bench.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>

#include "apps/process_stats.h"
#include "apps/program.h"
#include "client/producer/producer.h"
#include "runtime/gate.h"
#include "runtime/mutex.h"

namespace rmq::apps {
namespace {

// So that a cluster that refuses everything is not asked a million times.
constexpr milliseconds kPauseAfterFailure{10};

Bytes MakeBody(client::ClientInstance& client, size_t size) {
  return Bytes::Make(size, [&](std::span<std::byte> body) {
    client.runtime().random().Fill("bench: body", body);
  });
}

// Keeps `load.window` messages in flight. Each send ends within the producer's time limit.
void SendAsyncUntilDone(Context& ctx, client::Producer& producer, const Load& load,
                        std::span<const client::Message> messages, Tick end, Measured& measured) {
  int in_flight = 0;
  runtime::Condition ended;
  Context patient = ctx.WithoutEnd();
  int64_t failures_seen = 0;
  for (int64_t number = 0; number < load.count && ctx.Check().has_value(); ++number) {
    while (in_flight == load.window) (void)ended.Wait(patient);
    if (std::exchange(failures_seen, measured.failed) != measured.failed) {
      (void)ctx.SleepFor(kPauseAfterFailure);
    }
    const Tick begin = ctx.Now();
    if (begin >= end) break;
    const Result<void> begun = producer.SendAsync(
        messages[number % messages.size()], {}, [&, begin](const Result<client::SendResult>& sent) {
          if (sent.has_value()) measured.latencies_ns.push_back((ctx.Now() - begin).count());
          if (!sent.has_value()) measured.NoteFailure(sent.error());
          --in_flight;
          ended.NotifyAll();
        });
    if (begun.has_value()) ++in_flight;
    if (!begun.has_value()) measured.NoteFailure(begun.error());
  }
  while (in_flight > 0) (void)ended.Wait(patient);
}

}  // namespace

void Pause(Context& ctx, const Load& load, std::string_view event) {
  if (!load.pause) return;
  Print(fmt::format("{}\n", event));
  for (int c = 0; c != EOF && c != '\n';) c = std::getchar();
  // The executor reads the clock again only after a fiber has suspended.
  (void)ctx.SleepFor(milliseconds(1));
}

Result<Measured> MeasureLoad(Context& ctx, const Load& load,
                             const std::function<void(Tick end, Measured&)>& send) {
  Measured measured;
  measured.latencies_ns.reserve(static_cast<size_t>(load.count));
  Pause(ctx, load, "begin");
  const nanoseconds cpu = ProcessorTime(load.server_pids);
  const std::vector<int64_t> self = {::getpid()};
  const nanoseconds own_cpu = ProcessorTime(self);
  const Tick begin = ctx.Now();
  send(begin + load.at_most, measured);
  measured.time = ctx.Now() - begin;
  measured.server_cpu = ProcessorTime(load.server_pids) - cpu;
  measured.client_cpu = ProcessorTime(self) - own_cpu;
  Pause(ctx, load, "end");
  measured.messages = std::ssize(measured.latencies_ns) * load.batch;
  if (measured.messages == 0 && measured.first_failure.has_value()) {
    return Fail(WithContext(*measured.first_failure, "no message was taken"));
  }
  std::sort(measured.latencies_ns.begin(), measured.latencies_ns.end());
  return measured;
}

void Measured::NoteFailure(const Error& error) {
  ++failed;
  if (!first_failure.has_value()) first_failure = error;
}

nanoseconds Measured::Percentile(double part) const {
  if (latencies_ns.empty()) return nanoseconds(0);
  const auto last = static_cast<double>(latencies_ns.size() - 1);
  return nanoseconds(latencies_ns[static_cast<size_t>(part * last)]);
}

client::Message MessageOf(client::ClientInstance& client, const Load& load) {
  return {.topic = load.topic, .body = MakeBody(client, load.body_bytes)};
}

client::PushConsumerOptions ConsumerOptionsOf(client::ClientInstance& client, const Load& load) {
  client::PushConsumerOptions options;
  options.group = fmt::format("bench-{}", client.runtime().clock().WallNow().ms);
  options.from = wire::ConsumeFromWhere::kFirstOffset;
  options.pull_batch = load.pull_batch;
  options.consume_batch = static_cast<size_t>(load.pull_batch);
  return options;
}

Result<Measured> MeasureSending(Context& ctx, client::ClientInstance& client, const Load& load,
                                std::span<const client::Message> messages) {
  RMQ_TRY(const auto producer,
          client::Producer::Create(client, {.group = "bench",
                                            .default_topic_queue_nums = load.queues,
                                            .max_async_count = static_cast<size_t>(load.window),
                                            .max_async_bytes = SIZE_MAX,
                                            .auto_batch = load.auto_batch}));
  const std::vector<client::Message> batch(load.batch, messages.front());
  const auto send = [&](Context& own, int64_t number) {
    if (load.batch > 1) return producer->SendBatch(own, batch);
    return producer->Send(own, messages[number % messages.size()]);
  };
  const auto send_async = [&](Tick end, Measured& measured) {
    SendAsyncUntilDone(ctx, *producer, load, messages, end, measured);
  };
  Result<Measured> measured = load.async || load.auto_batch ? MeasureLoad(ctx, load, send_async)
                                                            : MeasureSends(ctx, load, send);
  producer->Close(ctx);
  return measured;
}

void SendUntilDone(Context& ctx, const SendOne& send, int64_t count, Tick end, int64_t& begun,
                   Measured& measured) {
  while (begun < count && ctx.Now() < end && ctx.Check().has_value()) {
    const Tick begin = ctx.Now();
    const auto sent = send(ctx, begun++);
    if (sent.has_value()) {
      measured.latencies_ns.push_back((ctx.Now() - begin).count());
    } else if (ctx.Check().has_value()) {
      measured.NoteFailure(sent.error());
      (void)ctx.SleepFor(kPauseAfterFailure);
    }
  }
}

Result<Measured> MeasureSends(Context& ctx, const Load& load, const SendOne& send) {
  return MeasureLoad(ctx, load, [&](Tick end, Measured& measured) {
    int64_t begun = 0;
    runtime::TaskGroup senders(ctx);
    for (int i = 0; i < load.window / load.batch; ++i) {
      senders.Spawn("bench sender", [&](Context& own) {
        SendUntilDone(own, send, load.count / load.batch, end, begun, measured);
      });
    }
    senders.Wait();
  });
}

Result<Measured> MeasureConsuming(Context& ctx, client::ClientInstance& client, const Load& load) {
  Measured measured;
  Tick first;
  nanoseconds cpu{0};
  nanoseconds own_cpu{0};
  const std::vector<int64_t> self = {::getpid()};
  runtime::Condition done;
  const auto listener = [&](Context& own, std::span<const client::MessagePtr> messages,
                            client::ConsumeContext&) {
    if (measured.messages == 0) {
      first = own.Now();
      cpu = ProcessorTime(load.server_pids);
      own_cpu = ProcessorTime(self);
    }
    measured.messages += static_cast<int64_t>(messages.size());
    if (measured.messages >= load.count) done.NotifyAll();
    return client::ConsumeResult::kSuccess;
  };
  RMQ_TRY(const auto consumer,
          client::PushConsumer::Create(client, ConsumerOptionsOf(client, load), listener));
  Pause(ctx, load, "begin");
  Context limited = ctx.WithTimeout(load.at_most);
  Result<void> outcome = consumer->Subscribe(load.topic, "*");
  if (outcome.has_value()) outcome = consumer->Start(limited);
  while (outcome.has_value() && measured.messages < load.count) outcome = done.Wait(limited);
  measured.time = ctx.Now() - first;
  measured.server_cpu = ProcessorTime(load.server_pids) - cpu;
  measured.client_cpu = ProcessorTime(self) - own_cpu;
  Pause(ctx, load, "end");
  consumer->Close(ctx);
  if (!outcome.has_value()) {
    return Fail(WithContext(outcome.error(), fmt::format("{} of {} messages were delivered",
                                                         measured.messages, load.count)));
  }
  return measured;
}

}  // namespace rmq::apps
