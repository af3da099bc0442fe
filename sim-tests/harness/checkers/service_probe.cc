#include "harness/checkers/service_probe.h"

#include <fmt/format.h>

#include <algorithm>

#include "client/consumer/pull_consumer.h"
#include "client/producer/producer.h"
#include "harness/cluster/broker_view.h"
#include "harness/retry.h"

namespace rmq::simtest {
namespace {

constexpr const char* kServiceTopic = "service";
// A client waits for 3 s for a NameServer that is gone, and then asks the other one.
constexpr seconds kTimeOfServiceProbe{5};

Result<void> SendAndReadBack(Context& ctx, Cluster& cluster, client::Producer& producer,
                             client::PullConsumer& reader, int broker) {
  const MessageQueue queue{kServiceTopic, Cluster::BrokerName(broker), 0};
  const MessageId id = fmt::format("service#{}", cluster.sim().Now().ns);
  const client::Message message =
      cluster.oracle().messages().Make(id, kServiceTopic, {.may_be_large = false});
  RMQ_TRY(const auto sent, producer.Send(ctx, message, {.queue = queue}));
  if (sent.status != client::SendStatus::kSendOk) {
    return Fail(ErrorCode::kUnavailable, "a send is stored, but not acknowledged");
  }
  // After a crash, a broker may send a new reader back (BROKER-52).
  for (QueueOffset at = sent.queue_offset; at <= sent.queue_offset;) {
    RMQ_TRY(const auto pulled, reader.Pull(ctx, queue, at, {.suspend = seconds(1)}));
    const auto is_it = [&](const auto& one) { return one->msg_id == sent.msg_id; };
    if (std::ranges::any_of(pulled.messages, is_it)) return {};
    if (pulled.next_begin_offset == at) break;
    at = pulled.next_begin_offset;
  }
  return Fail(ErrorCode::kUnavailable, "an acknowledged message can't be read");
}

}  // namespace

void SetUpServiceProbe(Context& ctx, Cluster& cluster) {
  AskEachBroker(ctx, cluster, cluster.oracle(), kServiceTopic,
                [&](client::ClientInstance& admin, int broker) {
                  return SetTopicVersion(ctx, admin, cluster.broker_at(broker), kServiceTopic, 1);
                });
}

void CheckService(Context& ctx, Cluster& cluster, std::span<const int> brokers, nanoseconds limit,
                  std::string_view when) {
  const Tick deadline = ctx.Now() + limit;
  WithClient(ctx, cluster.sim(), cluster.name_server_list(), kServiceTopic, [&](auto& admin) {
    const auto producer = client::Producer::Create(admin, {.group = kServiceTopic}).value();
    const auto reader = client::PullConsumer::Create(admin, {.group = "inspector"}).value();
    for (const int broker : brokers) {
      const std::string fault = WaitUntilFine(ctx, deadline - ctx.Now(), [&] {
        Context timed = ctx.WithTimeout(kTimeOfServiceProbe);
        const Result<void> served = SendAndReadBack(timed, cluster, *producer, *reader, broker);
        return served.has_value() ? std::string() : served.error().ToString();
      });
      if (fault.empty() || !cluster.oracle().is_strict()) continue;
      cluster.oracle().Report(
          "I15", fmt::format("{} does not serve {}: {}", Cluster::BrokerName(broker), when, fault));
    }
    reader->Close(ctx);
    producer->Close(ctx);
  });
}

}  // namespace rmq::simtest
