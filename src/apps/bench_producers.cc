#include "apps/bench_producers.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>

#include "runtime/gate.h"
#include "runtime/mutex.h"

namespace rmq::apps {
namespace {

constexpr seconds kCatchUpTimeout{60};
// The first send of each producer waits for the TLS handshakes of all others.
constexpr seconds kProducerSendTimeout{30};

class ProducersAndConsumer {
 public:
  ProducersAndConsumer(client::ClientInstance& client, const Load& load)
      : client_(client), load_(load), message_(MessageOf(client, load)) {}

  Result<Measured> Measure(Context& ctx, int64_t warmup) {
    RMQ_TRY(CreateProducers());
    RMQ_TRY(SendUnmeasured(ctx, 1));  // Each producer connects, and the topic exists afterwards.
    RMQ_TRY(StartConsumer(ctx));
    RMQ_TRY(SendUnmeasured(ctx, warmup / load_.window));
    RMQ_TRY(AwaitConsumer(ctx));

    Result<void> caught_up;
    Result<Measured> result = MeasureLoad(ctx, load_, [&](Tick end, Measured& measured) {
      int64_t begun = 0;
      WithEachProducer(ctx, [&](Context& own, client::Producer& producer) {
        const SendOne send = [&](Context& sending, int64_t) { return Send(sending, producer); };
        SendUntilDone(own, send, load_.count, end, begun, measured);
      });
      const Tick last_response = ctx.Now();
      caught_up = AwaitConsumer(ctx);
      measured.consumer_lag = ctx.Now() - last_response;
    });
    RMQ_TRY(caught_up);
    return result;
  }

  void Close(Context& ctx) {
    if (consumer_ != nullptr) consumer_->Close(ctx);
    for (const auto& producer : producers_) producer->Close(ctx);
    for (const auto& instance : clients_) instance->Close(ctx);
  }

 private:
  Result<void> CreateProducers() {
    const client::ProducerOptions options{.group = "bench",
                                          .send_timeout = kProducerSendTimeout,
                                          .default_topic_queue_nums = load_.queues};
    for (int i = 0; i < load_.window; ++i) {
      RMQ_TRY(auto instance, client::ClientInstance::Create(client_.runtime(), client_.options()));
      clients_.push_back(std::move(instance));
      RMQ_TRY(auto producer, client::Producer::Create(*clients_.back(), options));
      producers_.push_back(std::move(producer));
    }
    return {};
  }

  Result<void> StartConsumer(Context& ctx) {
    const auto listener = [this](Context&, std::span<const client::MessagePtr> messages,
                                 client::ConsumeContext&) {
      // The body is random, so it tells this run's messages from older ones in the topic.
      delivered_ += std::ranges::count_if(messages, [this](const client::MessagePtr& each) {
        return each->body.text() == message_.body.text();
      });
      delivery_.NotifyAll();
      return client::ConsumeResult::kSuccess;
    };
    RMQ_TRY(consumer_,
            client::PushConsumer::Create(client_, ConsumerOptionsOf(client_, load_), listener));
    RMQ_TRY(consumer_->Subscribe(load_.topic, "*"));
    Context limited = ctx.WithTimeout(kCatchUpTimeout);
    return consumer_->Start(limited);
  }

  void WithEachProducer(Context& ctx,
                        const std::function<void(Context&, client::Producer&)>& work) {
    runtime::TaskGroup senders(ctx);
    for (const auto& producer : producers_) {
      senders.Spawn("bench producer", [&](Context& own) { work(own, *producer); });
    }
    senders.Wait();
  }

  Result<client::SendResult> Send(Context& ctx, client::Producer& producer) {
    Result<client::SendResult> sent = producer.Send(ctx, message_);
    if (sent.has_value()) ++acknowledged_;
    return sent;
  }

  Result<void> SendUnmeasured(Context& ctx, int64_t count_of_each) {
    Result<void> outcome;
    WithEachProducer(ctx, [&](Context& own, client::Producer& producer) {
      for (int64_t i = 0; i < count_of_each && outcome.has_value(); ++i) {
        const Result<client::SendResult> sent = Send(own, producer);
        if (!sent.has_value()) outcome = Fail(WithContext(sent.error(), "warm-up"));
      }
    });
    return outcome;
  }

  Result<void> AwaitConsumer(Context& ctx) {
    Context limited = ctx.WithTimeout(kCatchUpTimeout);
    while (delivered_ < acknowledged_) {
      const Result<void> woken = delivery_.Wait(limited);
      if (woken.has_value()) continue;
      return Fail(WithContext(woken.error(), fmt::format("{} of {} messages were delivered",
                                                         delivered_, acknowledged_)));
    }
    return {};
  }

  client::ClientInstance& client_;
  const Load& load_;
  const client::Message message_;
  int64_t acknowledged_ = 0;
  int64_t delivered_ = 0;
  runtime::Condition delivery_;
  std::vector<std::unique_ptr<client::ClientInstance>> clients_;
  std::vector<std::unique_ptr<client::Producer>> producers_;
  std::unique_ptr<client::PushConsumer> consumer_;
};

}  // namespace

Result<Measured> MeasureProducers(Context& ctx, client::ClientInstance& client, const Load& load,
                                  int64_t warmup) {
  ProducersAndConsumer all(client, load);
  Result<Measured> measured = all.Measure(ctx, warmup);
  all.Close(ctx);
  return measured;
}

}  // namespace rmq::apps
