// A new consumer group subscribes, and its member dies before it has pulled.

#include <fmt/format.h>

#include "rigs/broker/stage.h"
#include "wire/admin_headers.h"
#include "wire/client_headers.h"
#include "wire/header_codec.h"
#include "wire/heartbeat_data.h"
#include "wire/json_bean.h"
#include "wire/offset_headers.h"

namespace rmq::simtest::rigs {
namespace {

constexpr std::string_view kNewMember = "newcomer";

Command SubscriptionOf(const std::string& group, const std::string& topic) {
  const wire::HeartbeatData heartbeat{
      .client_id = std::string(kNewMember),
      .consumer_data_set = {
          {.group_name = group, .subscription_data_set = {{.sub_string = "*", .topic = topic}}}}};
  return ChangeOf(
      fmt::format("{} subscribes to {}", group, topic),
      WithBody(wire::MakeRequest(wire::RequestCode::kHeartBeat), wire::ToJson(heartbeat)),
      [topic](Reference& state) { state.Subscribe(topic); });
}

Command StartQueryOf(const std::string& group, const QueueName& queue) {
  return {.text = fmt::format("ask where {} begins in {}/{}", group, queue.topic, queue.id),
          .invariant = "I6",
          .request = wire::MakeRequest(
              wire::RequestCode::kQueryConsumerOffset,
              wire::QueryConsumerOffsetRequestHeader{group, queue.topic, queue.id, true}),
          .predict = [queue](Reference& state) { return state.StartIn(queue); },
          .read =
              [](const wire::RemotingCommand& response) {
                return std::string(response.ext_fields.Find("offset").value_or(""));
              }};
}

}  // namespace

// CURSOR-3. No queue is young meanwhile.
void BeginNewGroup(Stage& stage, const std::function<void()>& fault) {
  const std::string& topic = stage.history.PickOf("command: topic", Stage::kPlainTopics);
  if (!stage.reference().topics.contains(topic)) return;
  const std::string group = fmt::format("new{}", ++stage.new_group_count);
  const auto unchanged = [](Reference&) {};
  const auto ask_in_all_queues = [&] {
    Set(stage, "accessMessageInMemoryMaxRatio=0", unchanged);
    stage.judge.Run(SubscriptionOf(group, topic));
    for (int32_t id = 0; id < stage.setup.topics.at(topic).queue_count; ++id) {
      stage.judge.Run(StartQueryOf(group, {topic, id}));
    }
    Set(stage, "accessMessageInMemoryMaxRatio=40", unchanged);
  };
  stage.Settle(/*span=*/8 * kLongestBurst);
  stage.Audit();
  ask_in_all_queues();
  SendSome(stage, 3);
  fault();
  if (!stage.rewound.contains(topic)) ask_in_all_queues();
  stage.judge.Run(ChangeOf(
      "its member leaves",
      wire::MakeRequest(wire::RequestCode::kUnregisterClient,
                        wire::UnregisterClientRequestHeader{std::string(kNewMember), "", group}),
      unchanged));
  stage.judge.Run(
      ChangeOf("delete " + group,
               wire::MakeRequest(wire::RequestCode::kDeleteSubscriptionGroup,
                                 wire::DeleteSubscriptionGroupRequestHeader{group, true}),
               [](Reference& state) { state.starts.clear(); }));
}

}  // namespace rmq::simtest::rigs
