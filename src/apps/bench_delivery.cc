#include "apps/bench_delivery.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "apps/process_stats.h"
#include "base/parse_integer.h"
#include "client/consumer/push_consumer.h"
#include "runtime/mutex.h"

namespace rmq::apps {
namespace {

constexpr milliseconds kPace{1};  // What is due within it is sent at once.
constexpr milliseconds kTimeBetweenProbes{20};
constexpr seconds kMostWait{60};
constexpr size_t kMostInFlight = size_t{1} << 16U;
constexpr std::string_view kProbe = "probe";

class Delivery {
 public:
  Delivery(const runtime::Clock& clock, std::string stamp, client::Message message)
      : clock_(clock),
        origin_(clock.Now()),
        stamp_(std::move(stamp)),
        message_(std::move(message)) {
    message_.properties.Set(stamp_, kProbe);
  }

  void Received(Tick now, const client::MessageExt& message) {
    const std::string_view text = message.properties.Find(stamp_).value_or("");
    if (text == kProbe) probed_.insert(message.queue);
    const auto sent_at = ParseLeadingInteger(text);
    if (!sent_at.has_value()) return;
    measured_.latencies_ns.push_back((now - origin_).count() - *sent_at);
    if (IsComplete()) complete_.NotifyAll();
  }

  // Returns when the group has read what each queue had before.
  Result<void> Probe(Context& ctx, client::Producer& producer, size_t queues) {
    while (probed_.size() < queues) {
      RMQ_TRY(producer.Send(ctx, message_));
      RMQ_TRY(ctx.SleepFor(kTimeBetweenProbes));
    }
    return {};
  }

  Result<Measured> Run(Context& ctx, client::Producer& producer, const Load& load, int64_t rate) {
    Pause(ctx, load, "begin");
    const nanoseconds cpu = ProcessorTime(load.server_pids);
    const Tick begin = ctx.Now();
    for (int64_t begun = 0; ctx.Now() - begin < load.at_most;) {
      const int64_t due = (ctx.Now() - begin) * rate / seconds(1);
      for (; begun < due; ++begun) Send(producer);
      if (!ctx.SleepFor(kPace).has_value()) break;
    }
    measured_.time = ctx.Now() - begin;
    Context unstoppable = ctx.WithoutEnd();
    Context patient = unstoppable.WithTimeout(kMostWait);
    while (!IsComplete()) RMQ_TRY(complete_.Wait(patient));
    measured_.server_cpu = ProcessorTime(load.server_pids) - cpu;
    Pause(unstoppable, load, "end");
    std::ranges::sort(measured_.latencies_ns);
    return std::move(measured_);
  }

 private:
  void Send(client::Producer& producer) {
    const Tick now = clock_.Now();
    const size_t number = measured_.send_latencies_ns.size();
    measured_.send_latencies_ns.push_back(0);
    client::Message message = message_;
    message.properties.Set(stamp_, fmt::to_string((now - origin_).count()));
    const Result<void> begun = producer.SendAsync(
        std::move(message), {}, [this, now, number](const Result<client::SendResult>& sent) {
          measured_.send_latencies_ns[number] = (clock_.Now() - now).count();
          --in_flight_;
          if (sent.has_value()) ++measured_.messages;
          if (!sent.has_value()) measured_.NoteFailure(sent.error());
          if (IsComplete()) complete_.NotifyAll();
        });
    if (begun.has_value()) ++in_flight_;
    if (!begun.has_value()) measured_.NoteFailure(begun.error());
  }

  [[nodiscard]] bool IsComplete() const {
    return in_flight_ == 0 && std::ssize(measured_.latencies_ns) >= measured_.messages;
  }

  const runtime::Clock& clock_;
  Tick origin_;
  // A property that only this run sets: kProbe, or the nanoseconds from origin_ to the send.
  std::string stamp_;
  client::Message message_;
  std::set<MessageQueue> probed_;
  int64_t in_flight_ = 0;
  Measured measured_;
  runtime::Condition complete_;
};

}  // namespace

Result<Measured> MeasureDelivery(Context& ctx, client::ClientInstance& client, const Load& load,
                                 int64_t rate) {
  const client::PushConsumerOptions options = ConsumerOptionsOf(client, load);
  Delivery delivery(client.runtime().clock(), options.group, MessageOf(client, load));
  const auto listener = [&](Context& own, std::span<const client::MessagePtr> messages,
                            client::ConsumeContext&) {
    for (const client::MessagePtr& message : messages) delivery.Received(own.Now(), *message);
    return client::ConsumeResult::kSuccess;
  };
  RMQ_TRY(const auto consumer, client::PushConsumer::Create(client, options, listener));
  RMQ_TRY(const auto producer, client::Producer::Create(client, {.group = "bench",
                                                                 .max_async_count = kMostInFlight,
                                                                 .max_async_bytes = SIZE_MAX}));
  const auto measure = [&]() -> Result<Measured> {
    Context patient = ctx.WithTimeout(kMostWait);
    RMQ_TRY(consumer->Subscribe(load.topic, "*"));
    RMQ_TRY(consumer->Start(patient));
    RMQ_TRY(const client::RoutePtr route, client.routes().Get(patient, load.topic));
    RMQ_TRY(delivery.Probe(patient, *producer, route->read_queues().size()));
    return delivery.Run(ctx, *producer, load, rate);
  };
  Result<Measured> measured = measure();
  producer->Close(ctx);
  consumer->Close(ctx);
  return measured;
}

}  // namespace rmq::apps
