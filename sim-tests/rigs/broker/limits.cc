// An operator sets a limit, clients meet it, and the operator takes it back.

#include <fmt/format.h>

#include "rigs/broker/stage.h"

namespace rmq::simtest::rigs {
namespace {

// The limit is one request a second.
void ReachRateLimit(Stage& stage, const std::string& key, const std::string& resource,
                    const std::function<void()>& make_requests) {
  const std::string limit = fmt::format("{}={}", key, resource);
  stage.Settle(/*span=*/2000 + 4 * kLongestBurst);
  Set(stage, limit + "=1", [&](Reference& state) { state.next_request_times = {{limit, 0}}; });
  for (int round = 0; round < 2; ++round) {
    stage.history.Sleep(seconds(1));  // Requests under an earlier limit still count.
    make_requests();
  }
  Set(stage, key + "=", [](Reference& state) { state.next_request_times.clear(); });
}

}  // namespace

void Set(Stage& stage, const std::string& lines, std::function<void(Reference&)> change) {
  stage.judge.Run(ChangeOf(
      "set " + lines, WithBody(wire::MakeRequest(wire::RequestCode::kUpdateBrokerConfig), lines),
      std::move(change)));
}

void SendSome(Stage& stage, int count) {
  for (int i = 0; i < count; ++i) {
    if (std::optional<Command> send = DrawSend(stage)) stage.judge.Run(*std::move(send));
  }
}

// CURSOR-8.
void SendBackWhileReadOnly(Stage& stage) {
  Set(stage, "brokerPermission=4", [](Reference&) {});
  if (std::optional<Command> back = DrawSendBack(stage)) stage.judge.Run(*std::move(back));
  Set(stage, "brokerPermission=6", [](Reference&) {});
}

// ACCESS-60.
void ReachStoredByteLimit(Stage& stage) {
  const std::string& topic = stage.history.PickOf("command: topic", Stage::kPlainTopics);
  Set(stage, fmt::format("storedByteLimits=Topic:{}=1", topic),
      [&](Reference& state) { state.full_topics = {topic}; });
  SendSome(stage, 3);
  Set(stage, "storedByteLimits=", [](Reference& state) { state.full_topics.clear(); });
}

// ACCESS-19.
void ReachSendRateLimit(Stage& stage) {
  const std::string& topic = stage.history.PickOf("command: topic", Stage::kPlainTopics);
  ReachRateLimit(stage, "sendRateLimits", "Topic:" + topic, [&] { SendSome(stage, 2); });
}

// ACCESS-23.
void ReachPullRateLimit(Stage& stage) {
  const std::string resource =
      stage.history.Pick("command: resource", {"Topic:t0", "Group:pop0", "Group:pull0"});
  ReachRateLimit(stage, "pullRateLimits", resource, [&] {
    for (int i = 0; i < 4; ++i) {
      std::optional<Command> read = (i % 2 == 0 ? DrawPull : DrawPop)(stage);
      if (!read.has_value() || read->poll_time > 0) continue;
      stage.judge.Run(*std::move(read));
    }
  });
}

// STORE-31. The limit in bytes is the size of the first records, or one byte less.
void ReachPullSizeLimit(Stage& stage) {
  constexpr int64_t kChecksumSize = 16;  // It is stored (MSG-11), and left out of a response.
  History& history = stage.history;
  const std::string& group = history.PickOf("command: group", Stage::kPullGroups);
  const QueueName name = stage.DrawQueue(history.PickOf("command: topic", Stage::kPlainTopics));
  if (stage.rewound.contains(name.topic)) return;
  stage.Audit();
  const Queue queue = stage.reference().QueueOf(name);
  if (queue.min == queue.max()) return;
  PullLimit limit{.count = history.Pick("command: count", {32, 1, 2, 3}),
                  .bytes = -history.Draw("command: a byte less", 2)};
  for (const auto& [offset, place] : stage.places[name]) {
    limit.sizes[offset] = place.size + kChecksumSize;
    if (offset >= queue.min && offset < queue.min + 2) limit.bytes += limit.sizes[offset];
  }
  const bool is_cold = history.OneIn("command: from the disk", 2);
  const auto keys = [&](int count, int64_t bytes, int memory_ratio) {
    return fmt::format(
        "maxTransferCountOnMessageIn{0}={1}\nmaxTransferBytesOnMessageIn{0}={2}\n"
        "accessMessageInMemoryMaxRatio={3}",
        is_cold ? "Disk" : "Memory", count, bytes, memory_ratio);
  };
  Set(stage, keys(limit.count, limit.bytes, is_cold ? 0 : 40),
      [&](Reference& state) { state.pull_limit = limit; });
  for (int64_t offset = queue.min; offset < std::min(queue.min + 4, queue.max()); ++offset) {
    stage.judge.Run(PullOf(stage, group, name, offset, 32));
  }
  Set(stage, keys(1000, 4'000'000, 40), [](Reference& state) { state.pull_limit = {}; });
}

}  // namespace rmq::simtest::rigs
