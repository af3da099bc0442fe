#include "console/reset_plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "client/admin/admin.h"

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

// The time of the oldest message that the consumer group is to get next. If it gets none, this is
// the moment after the newest message, so that the reset skips none that arrives meanwhile.
std::optional<WallTime> TimeOfNextMessage(Call& call, const TopicReset& reset,
                                          wire::TopicStatsTable& stats) {
  int64_t newest = 0;
  std::vector<QueueReset> unfinished;
  for (const QueueReset& one : reset.queues) {
    const wire::TopicOffset& bounds = stats.offset_table[one.queue];
    newest = std::max(newest, bounds.last_update_timestamp);
    if (one.to < bounds.max_offset) unfinished.push_back(one);
  }
  const auto read_next = [&](Context& ctx, const QueueReset& one) {
    return client::ReadQueueSlice(ctx, *call.client, reset.master->address, one.queue, {one.to}, 1)
        .transform([](const client::QueueSlice& slice) {
          return slice.messages.empty() ? INT64_MAX : slice.messages.front()->store_time.ms;
        });
  };
  int64_t time = newest + 1;
  for (const Result<int64_t>& stored : client::AskEach(call.ctx, unfinished, read_next)) {
    if (!stored.has_value()) return std::nullopt;
    time = std::min(time, *stored);
  }
  return WallTime{time};
}

// A broker takes either one queue with an offset, or a whole topic with a time (BROKER-ADMIN-15).
// Apache's brokers have no undo, and some of them leave a reset by time to the consumers.
std::optional<WallTime> FindTimeOfReset(Call& call, const TopicReset& reset,
                                        wire::TopicStatsTable& stats) {
  const int32_t queue_count = ReadQueuesAt(*call.state, reset.topic, reset.master);
  if (!reset.master->native || queue_count == 1 || std::ssize(reset.queues) != queue_count) {
    return std::nullopt;
  }
  const std::optional<WallTime> time = TimeOfNextMessage(call, reset, stats);
  if (!time.has_value()) return std::nullopt;
  const auto fits = client::AskEach(
      call.ctx, reset.queues, [&](Context& ctx, const QueueReset& one) -> Result<bool> {
        RMQ_TRY(
            const QueueOffset found,
            client::FetchOffsetByTime(ctx, *call.client, reset.master->address, one.queue, *time));
        return found.value == one.to;
      });
  const auto does_fit = [](const Result<bool>& one) { return one.value_or(false); };
  return std::ranges::all_of(fits, does_fit) ? time : std::nullopt;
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
  for (TopicReset& reset : resets) {
    RMQ_TRY(wire::TopicStatsTable stats,
            client::FetchTopicStats(call.ctx, *call.client, reset.master->address, reset.topic));
    RMQ_TRY(CheckBounds(reset, stats));
    reset.time = FindTimeOfReset(call, reset, stats);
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
    if (reset.time.has_value()) {
      RMQ_TRY(
          client::ResetOffsetsByTime(ctx, client, master.address, group, reset.topic, *reset.time)
              .transform_error(with_count));
      done += reset.queues.size();
      continue;
    }
    for (const QueueReset& one : reset.queues) {
      RMQ_TRY(client::ResetQueueOffset(ctx, client, master.address, group, one.queue, {one.to})
                  .transform_error(with_count));
      ++done;
    }
  }
  return {};
}

}  // namespace rmq::console
