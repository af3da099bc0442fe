#include "harness/workloads/caller.h"

#include <fmt/format.h>

#include "client/consumer/push_consumer.h"
#include "harness/checkers/same_message.h"
#include "harness/occasions.h"

namespace rmq::simtest {
namespace {

constexpr const char* kCallTopic = "calls";
constexpr milliseconds kMeanTimeToCall{400};
constexpr seconds kCallTimeout{2};
constexpr int kRepliesInARow = 4;

MessageId IdOfReplyTo(const MessageId& request) {
  return "reply-to-" + request;
}

}  // namespace

Caller::Caller(Cluster& cluster, Oracle& oracle)
    : cluster_(cluster),
      oracle_(oracle),
      requester_(cluster.sim(), "requester"),
      service_(cluster.sim(), "service") {}

void Caller::Start() {
  requester_.Start([this](Context& ctx, runtime::Runtime& runtime) { Ask(ctx, runtime); });
  service_.Start([this](Context& ctx, runtime::Runtime& runtime) { Reply(ctx, runtime); });
}

void Caller::Ask(Context& ctx, runtime::Runtime& runtime) {
  const auto client =
      client::ClientInstance::Create(runtime, {.name_servers = cluster_.name_server_list(),
                                               .credentials = cluster_.CredentialsOf("requesters")})
          .value();
  const auto producer = client::Producer::Create(*client, {.group = "requesters"}).value();
  sim::Draws& draws = cluster_.sim().draws();
  runtime::TaskGroup calls(ctx);
  while (
      ctx.SleepFor(DrawPause(draws, "call: pause", sim::kNoObject, kMeanTimeToCall)).has_value()) {
    calls.Spawn("call", [&](Context& own) { AskOnce(own, *producer); });
  }
  calls.Wait();
  producer->Close(ctx);
  client->Close(ctx);
}

void Caller::AskOnce(Context& ctx, client::Producer& producer) {
  const std::string id = fmt::format("call#{}", requests_++);
  const Tick began = ctx.Now();
  const auto reply =
      producer.Request(ctx, oracle_.messages().Make(id, kCallTopic), {.timeout = kCallTimeout});
  if (ctx.Now() - began > kCallTimeout + seconds(1)) {
    oracle_.Report("I15", fmt::format("'{}' has ended long after its time limit", id));
  }
  replies_in_a_row_ = reply.has_value() ? replies_in_a_row_ + 1 : 0;
  if (!reply.has_value()) return;
  const MessageId got = CheckSameMessage(**reply, "a reply", oracle_);
  if (got != IdOfReplyTo(id)) oracle_.Report("I2", fmt::format("'{}' got '{}'", id, got));
}

void Caller::Reply(Context& ctx, runtime::Runtime& runtime) {
  const auto client =
      client::ClientInstance::Create(runtime, {.name_servers = cluster_.name_server_list(),
                                               .credentials = cluster_.CredentialsOf("service")})
          .value();
  const auto producer = client::Producer::Create(*client, {.group = "service"}).value();
  const auto answer = [&](Context& own, std::span<const client::MessagePtr> requests,
                          client::ConsumeContext&) {
    for (const client::MessagePtr& request : requests) {
      const MessageId id = IdOfReplyTo(CheckSameMessage(*request, "a request", oracle_));
      (void)producer->Reply(own, *request, oracle_.messages().Make(id, /*topic=*/{}));
    }
    return client::ConsumeResult::kSuccess;
  };
  const auto consumer = client::PushConsumer::Create(*client, {.group = "service"}, answer).value();
  consumer->Subscribe(kCallTopic, "*").value();
  (void)consumer->Start(ctx);
  (void)ctx.SleepUntil(kNever);
  consumer->Close(ctx);
  producer->Close(ctx);
  client->Close(ctx);
}

void Caller::CheckAndKill(Context& ctx, nanoseconds at_most) {
  Context patient = ctx.WithTimeout(at_most);
  for (replies_in_a_row_ = 0; replies_in_a_row_ < kRepliesInARow;) {
    if (patient.SleepFor(kMeanTimeToCall).has_value()) continue;
    oracle_.Report("I15", "requests get no replies any more");
    break;
  }
  requester_.Kill();
  service_.Kill();
}

}  // namespace rmq::simtest
