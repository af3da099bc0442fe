// The members that read queues by their offsets. SWARM-61.
#include <fmt/format.h>

#include "client/consumer/lite_pull_consumer.h"
#include "client/consumer/pull_consumer.h"
#include "harness/checkers/same_message.h"
#include "harness/workloads/member.h"
#include "runtime/gate.h"

namespace rmq::simtest {
namespace {

constexpr size_t kMostPolled = 8;
constexpr seconds kMembersPoll{15};

}  // namespace

client::PushConsumerOptions Member::PushOptions() const {
  client::PushConsumerOptions options;
  options.group = group.name;
  options.orderly = group.is_ordered && group.kind == GroupKind::kPush;
  if (group.kind == GroupKind::kBroadcasting) options.model = wire::MessageModel::kBroadcasting;
  options.use_filter_servers = true;
  options.offset_directory = "offsets";
  options.from = wire::ConsumeFromWhere::kFirstOffset;
  options.persist_interval = group.persist_interval;
  options.max_reconsume = group.max_reconsume;
  options.concurrency = group.concurrency;
  options.max_cached_count = group.max_cached_count;
  return options;
}

// Its share of the queues that the Plan has, whether they exist yet or not.
std::vector<MessageQueue> Member::OwnQueues() const {
  std::vector<MessageQueue> own;
  int turn = 0;
  for (const std::string& name : group.topics) {
    const TopicPlan& topic = scene.plan.topic(name);
    for (const std::string& read : NamesToRead(group, topic)) {
      for (int broker = 0; broker < scene.cluster.broker_count(); ++broker) {
        for (int32_t id = 0; id < (group.reads_light_queues ? 1 : topic.queues); ++id) {
          if (turn++ % group.members != self.number) continue;
          own.push_back(
              {.topic = read, .broker_name = Cluster::BrokerName(broker), .queue_id = id});
        }
      }
    }
  }
  return own;
}

// A program without a retry topic tries again where it is.
bool Member::HandleUntilDone(Context& ctx, const client::MessageExt& message) {
  while (ctx.Check().has_value()) {
    if (Handle(ctx, message, message.queue, message.topic)) return true;
  }
  return false;
}

void Member::RunPushConsumer(Context& ctx, InHand& in_hand) {
  const auto listener = [&](Context& own, std::span<const client::MessagePtr> messages,
                            client::ConsumeContext& consume) {
    const client::MessageExt& message = *messages.front();
    if (group.is_ordered) {  // ORACLE-25
      const std::string work = fmt::format("{}-{} handles '{}'", group.name, self.number,
                                           IdOf(message.body, scene.oracle));
      const auto [other, is_free] = in_hand.try_emplace(consume.queue, work);
      if (!is_free && scene.locks_are_good) {
        scene.oracle.Report(
            "I8", fmt::format("{} of {} while {}", work, ToString(consume.queue), other->second));
      }
    }
    const bool is_done = Handle(own, message, consume.queue, consume.queue.topic);
    in_hand.erase(consume.queue);
    return is_done ? client::ConsumeResult::kSuccess : client::ConsumeResult::kRetry;
  };
  const auto consumer = client::PushConsumer::Create(client, PushOptions(), listener).value();
  Subscribe(*consumer);
  Context running = UntilStop(ctx);
  (void)consumer->Start(running);
  ChangeFilters(ctx, [&](Context& own) {
    const uint64_t variant = Draw("member: pauses", 8);
    if (variant == 7) consumer->Suspend();
    if (variant == 6) consumer->Unsubscribe(group.topics.front());
    if (variant >= 6) (void)own.SleepFor(kPauseAfterFailedRead);
    if (variant == 7) consumer->Resume();
    if (variant == 6 || group.has_releases()) Subscribe(*consumer);
  });
  consumer->Close(ctx);
}

void Member::RunLitePullConsumer(Context& ctx) {
  const bool subscribes = group.kind == GroupKind::kPolling;
  const auto consumer = client::LitePullConsumer::Create(
                            client, {.consumer = PushOptions(), .auto_finish = subscribes})
                            .value();
  subscribes ? Subscribe(*consumer) : consumer->Assign(OwnQueues());
  Context running = UntilStop(ctx);
  (void)consumer->Start(running);
  runtime::TaskGroup tasks(ctx);
  tasks.Spawn("poll", [&](Context& own) {
    Context polling = UntilStop(own);
    const auto handle = [&](const auto& message) { return HandleUntilDone(polling, *message); };
    for (;;) {
      const auto messages = consumer->Poll(polling, kMostPolled, kMembersPoll);
      if (!messages.has_value() || !std::ranges::all_of(*messages, handle)) return;
      if (!subscribes) consumer->Finish(*messages);
    }
  });
  ChangeFilters(ctx, [&](Context&) {
    const std::map<MessageQueue, int64_t> owned = consumer->Owned();
    if (Draw("member: seeks", 8) == 7 && !owned.empty()) {
      consumer->Seek(owned.rbegin()->first, QueueOffset{0});
    }
    if (group.has_releases()) Subscribe(*consumer);
  });
  tasks.Wait();
  consumer->Close(ctx);
}

void Member::RunPullConsumer(Context& ctx) {
  const auto consumer = client::PullConsumer::Create(client, {.group = group.name}).value();
  // Returns when a request fails.
  const auto read = [&](Context& own, const MessageQueue& queue) -> Result<void> {
    // A light queue has no route.
    if (group.reads_light_queues) RMQ_TRY(consumer->FetchQueues(own, group.topics.front()));
    RMQ_TRY(const std::optional<QueueOffset> committed, consumer->CommittedOffset(own, queue));
    for (QueueOffset from = committed.value_or(QueueOffset{0});;) {
      RMQ_TRY(const client::PullResult pulled,
              consumer->Pull(own, queue, from,
                             {.tags = group.uses_sql ? "*" : filter(),
                              .max_count = Draw("member: pulls one", 4) == 3 ? 1 : 32,
                              .suspend = kMembersPoll,
                              .timeout = seconds(3),
                              .condition = group.uses_sql ? filter() : ""}));
      for (const client::MessagePtr& message : pulled.messages) {
        if (!HandleUntilDone(own, *message)) return own.Check();
      }
      // An operator or a loss may have moved the committed offset of an idle queue.
      if (pulled.next_begin_offset == from) RMQ_TRY(own.SleepFor(milliseconds(50)));
      from = pulled.next_begin_offset;
      RMQ_TRY(consumer->Commit(own, queue, from));
    }
  };
  Context running = UntilStop(ctx);
  runtime::TaskGroup readers(running);
  for (const MessageQueue& queue : OwnQueues()) {
    readers.Spawn("pull", [&, queue](Context& own) {
      do (void)read(own, queue);
      while (own.SleepFor(2 * kPauseAfterFailedRead).has_value());
    });
  }
  ChangeFilters(ctx, [](Context&) {});
  readers.Wait();
  consumer->Close(ctx);
}

}  // namespace rmq::simtest
