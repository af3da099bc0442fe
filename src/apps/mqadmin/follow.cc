#include "apps/mqadmin/follow.h"

#include <algorithm>
#include <set>

#include "client/admin/admin_call.h"
#include "client/consumer/offset_calls.h"
#include "client/consumer/pull_call.h"

namespace rmq::mqadmin {
namespace {

constexpr seconds kLongPoll{15};
constexpr int32_t kMessagesInAPull = 256;
constexpr seconds kPauseAfterFailedPull{1};
constexpr milliseconds kShortestEmptyPull{100};
constexpr milliseconds kOutputCheckInterval{200};
constexpr seconds kRouteInterval{5};

// Gives each queue a fiber that pulls it, and keeps looking for new queues.
class TopicFollower {
 public:
  TopicFollower(Session& session, const FollowOptions& options,
                const std::function<void(const client::MessageExt&)>& print)
      : session_(session), options_(options), print_(print), left_(options.count) {}

  Result<void> Run(Context& ctx) {
    RMQ_TRY(const client::RoutePtr route, routes().Get(ctx, options_.topic));
    Context running = ctx.WithCancellation(ended_);
    runtime::TaskGroup pullers(running);
    AddQueues(pullers, *route);
    if (followed_.empty()) {
      End(Fail(
          ErrorCode::kNotFound,
          options_.queue_id.has_value()
              ? fmt::format("topic {} has no readable queue {}", options_.topic, *options_.queue_id)
              : fmt::format("topic {} has no readable queue", options_.topic)));
    }
    Tick next_route = ctx.Now() + kRouteInterval;
    const auto& out_is_open = session_.shell().out_is_open;
    while (running.SleepFor(kOutputCheckInterval).has_value()) {
      if (out_is_open && !out_is_open()) End({});
      if (ctx.Now() >= next_route) {
        routes().RefreshSoon(options_.topic);
        next_route = ctx.Now() + kRouteInterval;
      }
      if (const client::RoutePtr now = routes().Find(options_.topic)) AddQueues(pullers, *now);
    }
    pullers.Wait();
    return outcome_;
  }

 private:
  client::RouteCache& routes() { return session_.client().routes(); }

  void End(Result<void> outcome) {
    if (!ended_.cancelled()) outcome_ = std::move(outcome);
    ended_.Cancel();
  }

  void AddQueues(runtime::TaskGroup& pullers, const client::TopicRoute& route) {
    for (const MessageQueue& queue : route.read_queues()) {
      if (!options_.broker_name.empty() && queue.broker_name != options_.broker_name) continue;
      if (options_.queue_id.value_or(queue.queue_id) != queue.queue_id) continue;
      if (!followed_.insert(queue).second) continue;
      pullers.Spawn("follow", [this, queue](Context& own) { FollowQueue(own, queue); });
    }
  }

  void FollowQueue(Context& ctx, const MessageQueue& queue) {
    std::optional<QueueOffset> next;  // It is empty until the broker has told the first offset.
    for (int64_t failures = 0;;) {
      const Result<void> pulled = Pull(ctx, queue, next);
      if (!ctx.Check().has_value()) return;
      if (pulled.has_value()) {
        if (std::exchange(failures, 0) > 0) failing_brokers_.erase(queue.broker_name);
        continue;
      }
      if (client::IsFinalError(pulled.error(), /*in_first_round=*/false)) return End(pulled);
      // One failure means little: a pull also times out while the reader of the output is slow.
      if (++failures == 2 && failing_brokers_.insert(queue.broker_name).second) {
        session_.out.Note(fmt::format("{} can't be read, and is tried again: {}", queue.broker_name,
                                      pulled.error().message()));
      }
      routes().RefreshSoon(options_.topic);
      if (!ctx.SleepFor(kPauseAfterFailedPull).has_value()) return;
    }
  }

  Result<QueueOffset> FirstOffset(Context& ctx, const MessageQueue& queue) {
    RMQ_TRY(const QueueOffset first,
            options_.since.has_value()
                ? client::SearchOffset(ctx, session_.client(), queue, *options_.since)
                : client::GetMinOffset(ctx, session_.client(), queue));
    return std::max(first, options_.first_offset);
  }

  Result<void> Pull(Context& ctx, const MessageQueue& queue, std::optional<QueueOffset>& next) {
    if (!next.has_value()) {
      RMQ_TRY(next, FirstOffset(ctx, queue));
    }
    const QueueOffset offset = *next;
    const Tick began = ctx.Now();
    RMQ_TRY(const client::PullResult pulled,
            client::PullMessages(ctx, session_.client(),
                                 {.group = group_,
                                  .queue = queue,
                                  .subscription = subscription_,
                                  .offset = offset,
                                  .max_count = kMessagesInAPull,
                                  .suspend = kLongPoll},
                                 kLongPoll + session_.options().call_timeout));
    if (pulled.status == client::PullStatus::kOffsetIllegal) {
      if (!pulled.from_master) return Fail(ErrorCode::kUnavailable, "it has no master");
      session_.out.Note(fmt::format("{} has no offset {}, and is read from offset {} on",
                                    ToString(queue), offset.value, pulled.next_begin_offset.value));
      next = pulled.next_begin_offset;
    } else {
      next = std::max(offset, pulled.next_begin_offset);
    }
    Print(pulled.messages);
    // A broker that does not hold the pull must not be asked in a tight loop.
    return *next > offset ? Result<void>() : ctx.SleepUntil(began + kShortestEmptyPull);
  }

  void Print(const std::vector<client::MessagePtr>& messages) {
    for (const client::MessagePtr& message : messages) {
      if (ended_.cancelled()) break;
      print_(*message);
      if (--left_ == 0) End({});
    }
    session_.out.Flush();
  }

  Session& session_;
  const FollowOptions& options_;
  const std::function<void(const client::MessageExt&)>& print_;
  const std::string group_ = "TOOLS_CONSUMER";  // Every broker has this consumer group.
  const client::Subscription subscription_{.topic = options_.topic};
  int64_t left_;
  std::set<MessageQueue> followed_;
  std::set<std::string> failing_brokers_;  // Stderr has a line about each of these.
  runtime::Cancellation ended_;
  Result<void> outcome_;
};

}  // namespace

Result<void> FollowTopic(Context& ctx, Session& s, const FollowOptions& options,
                         const std::function<void(const client::MessageExt&)>& print) {
  // These name a topic or a broker that is misspelled.
  if (options.broker_name.empty()) {
    RMQ_TRY(s.OfTopic(ctx, options.topic));
  } else {
    RMQ_TRY(s.OfTopicByName(ctx, options.topic, options.broker_name));
  }
  if (options.count == 0) return {};
  return TopicFollower(s, options, print).Run(ctx);
}

}  // namespace rmq::mqadmin
