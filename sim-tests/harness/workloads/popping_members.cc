// The members that pop. Each has a fiber for each topic and broker. SWARM-44, SWARM-83.
#include <fmt/format.h>

#include "harness/cluster/loot.h"
#include "harness/cluster/proxies.h"
#include "harness/workloads/pop_channel.h"
#include "runtime/gate.h"
#include "wire/light_queues.h"
#include "wire/name_rules.h"

namespace rmq::simtest {
namespace {

using PopChannels = std::vector<std::unique_ptr<PopChannel>>;

constexpr seconds kBusyPoll{2};
constexpr seconds kIdlePoll{20};
constexpr milliseconds kTimeToFinish{1000};
constexpr seconds kLookForDeadLetters{30};

class PopLoop {
 public:
  // `name` is `topic` or one of its light queues. `busy` counts the loops that hold messages.
  PopLoop(Member& member, const PopChannels& channels, const TopicPlan& topic, std::string name,
          int broker, int& busy)
      : member_(member),
        scene_(member.scene),
        group_(member.group),
        channels_(channels),
        topic_(topic),
        name_(std::move(name)),
        broker_(broker),
        busy_(busy),
        channel_(member.self.number % channels.size()) {}

  void Run(Context& ctx) {
    Context running = member_.UntilStop(ctx);
    runtime::TaskGroup slow_acks(ctx);
    for (int failures = 0; running.Check().has_value();) {
      if (!member_.Subscribes(topic_.name)) {
        (void)running.SleepFor(kPauseAfterFailedRead);
        continue;
      }
      const uint64_t other = member_.Draw("pop: changes its channel", 32);
      if (other >= 28 || failures > 0) channel_ = (channel_ + 1 + other) % channels_.size();
      const auto batch = Pop(running);
      failures = batch.has_value() ? 0 : std::min(failures + 1, 4);
      if (!batch.has_value()) {
        RMQ_LOG(log(), kDebug, "swarm", "pops no {}: {}", name_, batch.error().ToString());
        subscribed_at_.reset();
        (void)running.SleepFor(failures * kPauseAfterFailedRead);
      } else if (batch->empty()) {
        // A proxy ends a poll at once while another topic has messages (PROXY-14).
        (void)running.SleepFor(milliseconds(50));
      } else {
        ++busy_;
        Work(ctx, *batch, slow_acks);
        --busy_;
      }
    }
    slow_acks.Wait();
  }

 private:
  using Popped = PopChannel::Popped;

  runtime::Log& log() { return member_.client.runtime().log(); }
  PopChannel& channel() { return *channels_[channel_]; }

  // In the fault phase a lite topic goes to either member, to both or to none for a while. Like
  // Apache's clients, a member repeats its set.
  Result<void> Subscribe(Context& ctx) {
    const uint64_t left_out = member_.Draw("pop: lite topics", 1 << kLiteTopics);
    if (subscribed_at_.has_value() && ctx.Now() < *subscribed_at_ + kBusyPoll) return {};
    RMQ_TRY(channel().Subscribe(ctx, broker_, LiteTopicsOf(topic_, left_out)));
    subscribed_at_ = ctx.Now();
    return {};
  }

  Result<std::vector<Popped>> Pop(Context& ctx) {
    if (group_.kind == GroupKind::kLite && !group_.has_wildcard) RMQ_TRY(Subscribe(ctx));
    const std::string serial =
        fmt::format("{}-{}-{}-{}-{}", member_.self.audience(), member_.self.number,
                    member_.self.life, StableHash(name_) % 1000 * 10 + broker_, ++pop_count_);
    const auto pick = [&](runtime::Site site, std::initializer_list<int32_t> choices) {
      return std::data(choices)[member_.Draw(site, choices.size())];
    };
    // POP-9: a pop that has failed is repeated with its attempt id.
    pop_ = {.topic = name_,
            .max_msg_nums = pick("pop: count", {32, 32, 1, 3}),
            .invisible_time = pick("pop: lease", {2500, 5000, 1000}),
            .poll_time = milliseconds(empty_pops_ > 2 ? kIdlePoll : kBusyPoll).count(),
            .born_time = member_.client.runtime().clock().WallNow().ms,
            .attempt_id = pop_.attempt_id.empty() ? serial : pop_.attempt_id,
            .holder = member_.Draw("pop: holder", 5) == 4 ? serial : ""};
    if (member_.Draw("pop: few bytes", 8) == 7) pop_.max_bytes = 600;
    if (const uint64_t queue = member_.Draw("pop: one queue", 32); queue >= 28) {
      pop_.queue_id = group_.reads_light_queues ? 0 : static_cast<int32_t>(queue) % topic_.queues;
      pop_.poll_time = 0;
    }
    RMQ_TRY(auto batch, channel().Pop(ctx, broker_, pop_));
    pop_.attempt_id.clear();
    empty_pops_ = batch.empty() && scene_.is_healed ? empty_pops_ + 1 : 0;
    // A lease from before a failover may hold up an ordered group for a minute (POP-12).
    if (group_.is_ordered && scene_.is_healed) {
      std::erase_if(scene_.deaf, [&](const auto& place) { return place.second == group_.name; });
    }
    return batch;
  }

  // Handles the messages in turn, and acknowledges them one by one or together.
  void Work(Context& ctx, const std::vector<Popped>& batch, runtime::TaskGroup& slow_acks) {
    NoteLoot(batch.front());
    const uint64_t way = member_.Draw("pop: way to work", 32);
    if (way == 31) Hold(ctx, seconds(10));
    if (way >= 29) Hold(ctx, seconds(3));
    if (way == 28) (void)ctx.SleepFor(milliseconds(pop_.invisible_time + 200));
    const bool acks_each = way % 4 == 1;
    std::vector<Popped> handled;
    bool goes_on = true;
    runtime::TaskGroup acks(ctx);
    for (const Popped& popped : batch) {
      RMQ_LOG(log(), kDebug, "swarm", "pops attempt {}: {}", popped.message->reconsume_times + 1,
              popped.handle.ToString());
      const uint64_t variant = member_.Draw("pop: variant", 128);
      // ORACLE-65: in the quiet phase Promptness sees whether a waiting pop gets a due message.
      const bool postpones = scene_.is_calm && group_.kind != GroupKind::kSimple &&
                             !std::exchange(has_postponed_, true);
      if (variant == 127) Change(ctx, popped, seconds(9), /*suspend=*/false);
      if (!goes_on || variant == 126 || postpones) {
        Change(ctx, popped, milliseconds(postpones ? 200 : 0), /*suspend=*/true);
        goes_on = !group_.is_ordered;
      } else if (!Handle(ctx, popped)) {
        goes_on = !group_.is_ordered;
        // It leaves the message to its lease, which a proxy would renew.
        if (variant % 4 == 3 && !channel().renews_by_itself()) continue;
        (void)Insist(ctx,
                     [&](PopChannel& by) { return by.Reject(ctx, popped, group_.retry_delay); });
      } else if (scene_.is_calm && !group_.is_ordered && channel().renews_by_itself() &&
                 !std::exchange(has_acked_slowly_, true)) {
        ++busy_;
        slow_acks.Spawn("slow ack", [this, popped, by = &channel()](Context& own) {
          AckSlowly(own, *by, popped);
          --busy_;
        });
      } else if (acks_each) {
        // Acks arrive while the record of another one is written.
        acks.Spawn("ack", [this, &popped](Context& own) { Ack(own, {&popped, 1}); });
        if (variant == 125) Ack(ctx, {&popped, 1});
      } else {
        handled.push_back(popped);
      }
    }
    if (!handled.empty()) Ack(ctx, handled);
    acks.Wait();
    if (way % 2 == 1 && !pop_.holder.empty()) channel().Renew(ctx, broker_, pop_.holder, {});
  }

  bool Handle(Context& ctx, const Popped& popped) {
    const auto& [message, handle] = popped;
    const MessageQueue queue{.topic = handle.lite_topic.empty()
                                          ? message->topic
                                          : wire::LiteQueueName(message->topic, handle.lite_topic),
                             .broker_name = handle.broker_name,
                             .queue_id = handle.queue_id};
    return member_.Handle(ctx, *message, queue,
                          group_.reads_light_queues ? topic_.name : message->topic,
                          channel().protocol());
  }

  // A proxy lets the intruder pop at a broker without access control.
  void NoteLoot(const Popped& popped) {
    Loot* const loot = scene_.cluster.LootAt(Cluster::BrokerNamed(popped.handle.broker_name));
    if (loot == nullptr || wire::IsLmq(popped.message->topic)) return;
    if (scene_.plan.has_proxies && scene_.cluster.options().open_broker.has_value()) return;
    loot->popped = Loot::Popped{group_.name, popped.message->topic, popped.handle};
  }

  // The member is busy, and renews its leases if they have a holder.
  void Hold(Context& ctx, seconds time) {
    if (pop_.holder.empty()) return;
    const Tick until = ctx.Now() + time;
    while (!scene_.is_healed && ctx.Now() < until && ctx.SleepFor(milliseconds(800)).has_value()) {
      channel().Renew(ctx, broker_, pop_.holder, milliseconds(pop_.invisible_time));
    }
  }

  // ORACLE-66. If the proxy did not renew the lease, Promptness would see the message come twice.
  void AckSlowly(Context& ctx, PopChannel& by, const Popped& popped) {
    Context running = member_.UntilStop(ctx);
    const Tick until = ctx.Now() + kProxyLease + seconds(2);
    while (ctx.Now() < until && running.SleepFor(seconds(1)).has_value()) {
      by.Renew(running, broker_, {}, kProxyLease);
    }
    Ack(ctx, {&popped, 1});
  }

  void Ack(Context& ctx, std::span<const Popped> batch) {
    const Result<void> acked = Insist(ctx, [&](PopChannel& by) { return by.Ack(ctx, batch); });
    // The error of one handle may hide that of another.
    for (size_t i = 0; !acked.has_value() && batch.size() > 1 && i < batch.size(); ++i) {
      Ack(ctx, batch.subspan(i, 1));
    }
  }

  void Change(Context& ctx, const Popped& popped, milliseconds to, bool suspend) {
    (void)Insist(ctx, [&](PopChannel& by) { return by.Change(ctx, popped, to, suspend); });
  }

  // Repeats a call until it has an outcome. Any channel takes any handle.
  Result<void> Insist(Context& ctx, const std::function<Result<void>(PopChannel&)>& call) {
    size_t number = channel_ + (member_.Draw("pop: other channel", 8) == 7 ? 1 : 0);
    for (int failures = 0;; ++number) {
      Result<void> outcome = call(*channels_[number % channels_.size()]);
      if (outcome.has_value() || outcome.error().code() == ErrorCode::kNotFound) return outcome;
      RMQ_TRY(ctx.SleepFor(std::min(failures++, 4) * kPauseAfterFailedRead));
    }
  }

  Member& member_;
  Scene& scene_;
  const GroupPlan& group_;
  const PopChannels& channels_;
  const TopicPlan& topic_;
  const std::string name_;
  const int broker_;
  int& busy_;
  size_t channel_;
  wire::PopMessageRequestHeader pop_;  // the latest
  int pop_count_ = 0;
  int empty_pops_ = 0;  // in a row, since the fault phase
  std::optional<Tick> subscribed_at_;
  bool has_postponed_ = false;
  bool has_acked_slowly_ = false;
};

// A broker that ends between a pop's record and its response has counted an attempt that no
// response shows. So only its log may show that a message has had its last attempt.
void WatchDeadLetters(Context& ctx, Scene& scene, const GroupPlan& group) {
  const std::string ending = DeadLetterName("", group.name);
  for (bool missed = false; ctx.SleepFor(kLookForDeadLetters).has_value();) {
    const bool misses = scene.is_healed && scene.oracle.MissingOf(group.name) > 0;
    if (!std::exchange(missed, misses) || !misses) continue;
    for (const std::string& name : scene.cluster.NamesInLogs()) {
      if (!name.ends_with(ending)) continue;
      scene.oracle.GivenUp(group.name, name.substr(0, name.size() - ending.size()));
    }
  }
}

}  // namespace

std::set<std::string> LiteTopicsOf(const TopicPlan& topic, uint64_t left_out) {
  std::set<std::string> names;
  for (uint64_t i = 0; i < kLiteTopics; ++i) {
    if ((left_out >> i & 1) == 0) names.insert(topic.LiteTopic(i));
  }
  return names;
}

void Member::RunPopper(Context& ctx) {
  const std::string id = fmt::format("{}-{}@{}", group.name, self.number, self.life);
  const bool is_simple = group.kind == GroupKind::kSimple;
  PopChannels channels;
  if (group.uses_remoting) {
    channels.push_back(is_simple ? MakeSimpleChannel(ctx, *this) : MakeRemotingChannel(*this, id));
  }
  if constexpr (kBuildHasProxies) {
    const bool is_push_consumer = scene.cluster.sim().draws().Chance("pop: push", self.draws, 1, 2);
    for (size_t i = 0; group.uses_grpc && i < scene.proxies->size(); ++i) {
      channels.push_back(MakeGrpcChannel(*this, id, i, is_push_consumer));
    }
  }
  int busy = 0;
  runtime::Gate loops;
  const auto spawn = [&](const TopicPlan& topic, const std::string& name, int broker) {
    ctx.executor().Spawn(loops, "pop", [&, name, broker](Context& own) {
      PopLoop(*this, channels, topic, name, broker, busy).Run(own);
    });
  };
  for (const std::string& planned : group.topics) {
    const TopicPlan& topic = scene.plan.topic(planned);
    for (const std::string& name : NamesToRead(group, topic)) {
      for (int i = 0; i < (is_simple ? 1 : scene.cluster.broker_count()); ++i)
        spawn(topic, name, i);
    }
    if (is_simple) break;  // A SimpleConsumer receives from all topics and brokers.
  }
  if (group.max_reconsume >= 0 && self.number == 0) {
    ctx.executor().Spawn(loops, "dead letters",
                         [&](Context& own) { WatchDeadLetters(own, scene, group); });
  }
  ChangeFilters(ctx, [](Context&) {});
  Context finishing = ctx.WithTimeout(kTimeToFinish);
  while (busy > 0 && finishing.SleepFor(milliseconds(20)).has_value()) {
  }
  loops.Close(ctx);
  for (const auto& channel : channels) channel->Close(ctx);
}

}  // namespace rmq::simtest
