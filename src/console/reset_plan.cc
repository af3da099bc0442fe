#include "console/reset_plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "client/admin/admin.h"
#include "client/admin/admin_call.h"
#include "wire/offset_bodies.h"
#include "wire/offset_headers.h"

namespace rmq::console {
namespace {

constexpr const char* kPreviewAgain = "Nothing is changed. Make a new preview.";

// 0 if the broker lacks the topic.
int32_t ReadQueuesAt(const State& state, const std::string& topic, const BrokerState* broker) {
  const TopicState* found = state.FindTopic(topic);
  if (found == nullptr) return 0;
  const auto part = std::ranges::find(found->parts, broker, &TopicState::Part::broker);
  return part == found->parts.end() ? 0 : part->row->read_queues;
}

Checked<std::vector<TopicReset>> SplitByTopic(const Call& call, const GroupState& group,
                                              const std::vector<QueueReset>& queues) {
  std::map<std::pair<std::string, std::string>, TopicReset> resets;
  std::set<MessageQueue> named;
  for (const QueueReset& one : queues) {
    const MessageQueue& queue = one.queue;
    RMQ_TRY(const BrokerState* master, call.Source(queue.broker_name));
    if (!master->up() || !master->master()) {
      return Refuse(409, fmt::format("{}: it has no master that responds", master->name),
                    kPreviewAgain);
    }
    if (!HasGroupAt(group, *master)) {
      return Refuse(409, fmt::format("{}: it lacks this consumer group", master->name),
                    kPreviewAgain);
    }
    if (queue.queue_id >= ReadQueuesAt(*call.state, queue.topic, master)) {
      return Refuse(409, fmt::format("{} is no read queue", ToString(queue)), kPreviewAgain);
    }
    if (!named.insert(queue).second) {
      return Refuse(400, fmt::format("{} is named twice", ToString(queue)), kPreviewAgain);
    }
    const TopicReset empty{.master = master, .topic = queue.topic};
    resets.try_emplace({master->name, queue.topic}, empty).first->second.queues.push_back(one);
  }
  return std::ranges::to<std::vector>(resets | std::views::values);
}

Checked<void> CheckBounds(const TopicReset& reset, wire::TopicStatsTable& stats) {
  for (const QueueReset& one : reset.queues) {
    const wire::TopicOffset& bounds = stats.offset_table[one.queue];
    if (one.to >= bounds.min_offset && one.to <= bounds.max_offset) continue;
    return Refuse(409,
                  fmt::format("offset {} is outside {}, which goes from {} to {}", one.to,
                              ToString(one.queue), bounds.min_offset, bounds.max_offset),
                  kPreviewAgain);
  }
  return {};
}

// BROKER-ADMIN-15. Returns the queues that the broker has set.
Result<wire::ResetOffsetBody> ResetTogether(Context& ctx, client::ClientInstance& client,
                                            const std::string& group, const TopicReset& reset) {
  const QueueReset& first = reset.queues.front();
  wire::RemotingCommand request =
      wire::MakeRequest(wire::RequestCode::kInvokeBrokerToResetOffset,
                        wire::ResetOffsetRequestHeader{.group = group,
                                                       .topic = reset.topic,
                                                       .queue_id = first.queue.queue_id,
                                                       .offset = first.to,
                                                       .timestamp = client::kEndOfQueue.ms});
  wire::ResetOffsetBody body;
  for (const QueueReset& one : reset.queues) body.offset_table[one.queue] = one.to;
  request.body = Bytes::Copy(wire::ToJson(body));
  return client::AskForBody<wire::ResetOffsetBody>(ctx, client, reset.master->address,
                                                   std::move(request), "topic " + reset.topic);
}

}  // namespace

Json OffsetRow(const MessageQueue& queue, int64_t to) {
  return Json::Object({{"topic", queue.topic},
                       {"broker", queue.broker_name},
                       {"queue", queue.queue_id},
                       {"to", Json::Offset(to)}});
}

bool HasGroupAt(const GroupState& group, const BrokerState& broker) {
  return std::ranges::contains(group.parts, &broker, &GroupState::Part::broker);
}

Checked<std::vector<TopicReset>> PlanReset(Call& call, const GroupState& group,
                                           const std::vector<QueueReset>& queues) {
  RMQ_TRY(std::vector<TopicReset> resets, SplitByTopic(call, group, queues));
  for (const TopicReset& reset : resets) {
    RMQ_TRY(wire::TopicStatsTable stats,
            client::FetchTopicStats(call.ctx, *call.client, reset.master->address, reset.topic));
    RMQ_TRY(CheckBounds(reset, stats));
  }
  return resets;
}

Result<void> ApplyReset(Context& ctx, client::ClientInstance& client, const std::string& group,
                        const std::vector<TopicReset>& plan, const BrokerState& master) {
  size_t done = 0;
  const auto with_count = [&done](const Error& error) {
    return WithContext(error, fmt::format("{} of its queues are set", done));
  };
  for (const TopicReset& reset : plan) {
    if (reset.master != &master) continue;
    wire::ResetOffsetBody set;
    if (master.native) {
      RMQ_TRY(set, ResetTogether(ctx, client, group, reset).transform_error(with_count));
      done += set.offset_table.size();
    }
    for (const QueueReset& one : reset.queues) {
      if (set.offset_table.contains(one.queue)) continue;
      RMQ_TRY(client::ResetQueueOffset(ctx, client, master.address, group, one.queue, {one.to})
                  .transform_error(with_count));
      ++done;
    }
  }
  return {};
}

}  // namespace rmq::console
