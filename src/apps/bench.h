// The load that mqbench puts on a cluster, and what it measures. Everything runs on the client's
// executor.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "base/time.h"
#include "client/client_instance.h"
#include "client/consumer/push_consumer.h"
#include "client/producer/producer.h"

namespace rmq::apps {

struct Load {
  std::string topic;
  size_t body_bytes = 1024;
  int window = 128;         // messages in flight
  int batch = 1;            // messages of one send; `window` is a multiple of it
  bool async = false;       // by SendAsync, without a fiber for each send
  bool auto_batch = false;  // the same, and the producer joins the messages
  int queues = 4;           // of the topic, if it is new
  int pull_batch = 32;
  int64_t count = 0;
  nanoseconds at_most{seconds(10)};
  std::vector<int64_t> server_pids;
  bool pause = false;  // see Pause
};

struct Measured {
  int64_t messages = 0;  // acknowledged, or delivered
  int64_t failed = 0;
  std::optional<Error> first_failure;
  nanoseconds time{0};
  nanoseconds server_cpu{0};
  std::optional<nanoseconds> client_cpu;  // of this process
  // From the last response to a send until the consumer had every message.
  std::optional<nanoseconds> consumer_lag;
  std::vector<int64_t> latencies_ns;  // in order of size; of acknowledged sends
  // Of MeasureDelivery: the time until the response to each send, in the order of the sends.
  std::vector<int64_t> send_latencies_ns;

  void NoteFailure(const Error& error);
  // The latency that the share `part` of all sends did not exceed.
  nanoseconds Percentile(double part) const;
};

// Called just before ("begin") and after ("end") the measured part of a load. With `load.pause` it
// prints `event` as a line and blocks the executor until stdin has a line, or has ended. A script
// uses that to start a profiler or to read counters.
void Pause(Context& ctx, const Load& load, std::string_view event);

// One of the load's topic and size.
client::Message MessageOf(client::ClientInstance& client, const Load& load);
// Of a new group, which begins at the first message.
client::PushConsumerOptions ConsumerOptionsOf(client::ClientInstance& client, const Load& load);

// `send` puts the load on until `end` at the latest, and notes its latencies and failures.
Result<Measured> MeasureLoad(Context& ctx, const Load& load,
                             const std::function<void(Tick end, Measured&)>& send);

using SendOne = std::function<Result<client::SendResult>(Context& ctx, int64_t number)>;
// Sends one message at a time until `end`, or until `begun` has reached `count`. The senders of a
// load share `begun` and `measured`.
void SendUntilDone(Context& ctx, const SendOne& send, int64_t count, Tick end, int64_t& begun,
                   Measured& measured);
// Sends `count` messages, or fewer when the time is over, `window` of them at a time. Each call of
// `send` counts as `batch` messages.
// Fails if none succeeds.
Result<Measured> MeasureSends(Context& ctx, const Load& load, const SendOne& send);
// The same with a plain producer, which sends `messages` in turn.
Result<Measured> MeasureSending(Context& ctx, client::ClientInstance& client, const Load& load,
                                std::span<const client::Message> messages);
// Consumes `count` messages of the topic from its beginning as a new group; the clock runs from
// the first message to the last. kDeadlineExceeded: they did not all come.
Result<Measured> MeasureConsuming(Context& ctx, client::ClientInstance& client, const Load& load);

}  // namespace rmq::apps
