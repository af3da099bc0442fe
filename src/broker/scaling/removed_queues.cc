#include "broker/scaling/removed_queues.h"

#include "broker/scaling/leftovers.h"
#include "runtime/steps.h"

namespace rmq::broker {
namespace {

constexpr seconds kRemovedQueuesInterval{5};
// It bounds the size of a record. The next round takes the other topics.
constexpr size_t kMostCountsInRecord = 1000;

}  // namespace

// REQUIRES: `queue` is no read queue of `topic`.
bool RemovedQueues::IsNeeded(const Consumers& consumers, const wire::TopicConfig& topic,
                             const store::QueueInfo& queue) const {
  if (queue.min == queue.max) return false;
  // It would come and go with each message.
  if (queue.queue_id < topic.write_queue_nums) return true;
  bool has_consumers = false;
  for (const std::string& group : AwaitedGroups(consumers, topic.topic_name)) {
    const Backlog backlog = BacklogIn(metadata_, group, queue);
    if (backlog.is_exempt) continue;
    has_consumers = true;
    // The broker does not know how far the slowest member of a broadcast is.
    const ConsumerGroup* online = metadata_.clients().FindConsumers(group);
    const bool broadcasts =
        online != nullptr && online->message_model == wire::MessageModel::kBroadcasting;
    if (broadcasts || backlog.count() > 0) return true;
  }
  return !has_consumers;
}

ReadableQueueCounts RemovedQueues::ChangedCounts(const std::vector<std::string>& topics) const {
  ReadableQueueCounts counts;
  if (topics.empty()) return counts;
  const Consumers consumers(metadata_);
  for (const std::string& name : topics) {
    const wire::TopicConfig* topic = metadata_.topics().Find(name);
    if (topic == nullptr) continue;
    int32_t count = topic->read_queue_nums;
    for (const store::QueueInfo& queue : store_.Queues(name)) {
      if (queue.queue_id < count || queue.queue_id >= kMaxQueuesOfTopic) continue;
      if (IsNeeded(consumers, *topic, queue)) count = queue.queue_id + 1;
    }
    if (count != metadata_.topics().ReadableQueueCount(*topic)) counts[name] = count;
    if (counts.size() == kMostCountsInRecord) break;
  }
  return counts;
}

// The lock keeps an operator's change from coming between the count and the record.
Result<void> RemovedQueues::Record(Context& ctx, const std::vector<std::string>& topics) {
  RMQ_TRY(OperatorChange change, changes_.Begin(ctx));
  if (const ReadableQueueCounts counts = ChangedCounts(topics); !counts.empty()) {
    RMQ_TRY(change.Write(ctx, {metadata_.topics().Encode({.readable_queues = counts})}));
    for (const auto& [name, count] : counts) {
      RMQ_LOG(self_.runtime.log(), kInfo, "broker", "topic {} now has {} readable queues", name,
              count);
    }
  }
  change.Publish(ctx);
  return {};
}

void RemovedQueues::Review(Context& ctx, const std::vector<std::string>& topics) {
  if (topics.empty() || !Record(ctx, topics).has_value()) return;
  for (const std::string& name : topics) {
    const wire::TopicConfig* topic = metadata_.topics().Find(name);
    if (topic == nullptr || !metadata_.topics().with_kept_queues().contains(name)) continue;
    RMQ_LOG(self_.runtime.log(), kWarn, "broker",
            "topic {} keeps its queues {} to {} readable until their messages are consumed", name,
            topic->read_queue_nums, metadata_.topics().ReadableQueueCount(*topic) - 1);
  }
}

// A delayed message or a transaction may still reach a queue that has left the routes.
std::vector<std::string> RemovedQueues::FindTopicsWithRemovedQueues(Context& ctx) {
  const Topics& topics = metadata_.topics();
  std::vector<std::string> names;
  const auto examine = [&](const std::string& name, const wire::TopicConfig& topic) {
    const std::vector<store::QueueInfo> queues = store_.Queues(name);
    const bool has_more = !queues.empty() && queues.back().queue_id >= topic.read_queue_nums;
    if (topics.with_kept_queues().contains(name) || (has_more && !topics.IsSystem(name))) {
      names.push_back(name);
    }
    ctx.Spend(std::ssize(queues));
  };
  static_cast<void>(ForEachInSteps(ctx, topics.all(), examine));
  return names;
}

void RemovedQueues::Run(Context& ctx) {
  while (ctx.SleepFor(kRemovedQueuesInterval).has_value()) {
    const std::vector<std::string> topics = FindTopicsWithRemovedQueues(ctx);
    // The next round repeats a record that has failed.
    if (!ChangedCounts(topics).empty()) static_cast<void>(Record(ctx, topics));
  }
}

}  // namespace rmq::broker
