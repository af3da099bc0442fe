#include "harness/workloads/workload.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "client/client_instance.h"
#include "client/consumer/push_consumer.h"
#include "client/producer/producer.h"
#include "harness/checkers/same_message.h"
#include "harness/cluster/loot.h"
#include "harness/occasions.h"
#include "sim/machine.h"
#include "sim/process.h"
#include "store/timer/timer_record.h"
#include "wire/message_id.h"
#include "wire/name_rules.h"

namespace rmq::simtest {
namespace {

constexpr const char* kConcurrentGroup = "concurrent";
constexpr const char* kOrderlyGroup = "orderly";
constexpr const char* kBroadcastingGroup = "broadcasting";
constexpr milliseconds kStep{100};
constexpr milliseconds kCalmPause{200};
constexpr milliseconds kCalmHandling{10};
constexpr seconds kCalmStop{2};
constexpr seconds kMeanTimeOfACondition{6};

constexpr uint64_t kLargestBatch = 8;
// A drawn number up to the first one is a delay level.
constexpr uint64_t kHighestLevel = 8;
constexpr uint64_t kDelayLevels = 8 * kHighestLevel;

}  // namespace

std::string Workload::Operation::ToString() const {
  const char* ways[] = {"a batch", "asynchronously", "one-way"};
  return fmt::format("{} to {}{}{}{}", fmt::join(ids, " "), messages.front().topic,
                     way >= kBatch ? ", " : "", way >= kBatch ? ways[way - kBatch] : "",
                     delay_level > 0 ? fmt::format(", delay level {}", delay_level) : "");
}

Workload::Workload(Cluster& cluster, Oracle& oracle, WorkloadOptions options)
    : cluster_(cluster),
      sim_(cluster.sim()),
      oracle_(oracle),
      options_(std::move(options)),
      promptness_(oracle) {
  for (int i = 0; i < options_.producers; ++i) AddClient(Client::Kind::kProducer, i);
  for (int i = 0; i < options_.concurrent_members; ++i) AddClient(Client::Kind::kConcurrent, i);
  for (int i = 0; i < options_.orderly_members; ++i) AddClient(Client::Kind::kOrderly, i);
  for (int i = 0; i < options_.broadcasting_members; ++i) {
    AddClient(Client::Kind::kBroadcasting, i);
  }
}

std::string Workload::Client::group() const {
  if (broadcasting()) return kBroadcastingGroup;
  return orderly() ? kOrderlyGroup : kConcurrentGroup;
}

std::string Workload::Client::audience() const {
  return broadcasting() ? fmt::format("{}-{}", kBroadcastingGroup, number) : group();
}

void Workload::AddClient(Client::Kind kind, int number) {
  const char* names[] = {"producer", "concurrent", "orderly", "broadcasting"};
  const std::string name = fmt::format("{}-{}", names[static_cast<int>(kind)], number);
  clients_.push_back({.kind = kind, .number = number, .machine = &sim_.AddMachine(name)});
}

std::vector<std::string> Workload::groups() const {
  std::vector<std::string> groups;
  if (options_.concurrent_members > 0) groups.emplace_back(kConcurrentGroup);
  if (options_.orderly_members > 0) groups.emplace_back(kOrderlyGroup);
  return groups;
}

void Workload::Start(Client& client) {
  ++client.life;
  const bool may_overlap = calm_ || !former_consumers_.empty();
  client.process =
      &sim_.Start(*client.machine, may_overlap ? fmt::format("client-{}", client.life) : "client",
                  [this, self = client](Context& ctx, runtime::Runtime& runtime) {
                    if (self.kind == Client::Kind::kProducer) {
                      Produce(ctx, runtime, self);
                    } else {
                      Consume(ctx, runtime, self);
                    }
                  });
}

void Workload::StartProducers() {
  for (Client& client : clients_) {
    if (client.kind == Client::Kind::kProducer) Start(client);
  }
}

void Workload::StartConsumers() {
  for (Client& client : clients_) {
    if (client.kind != Client::Kind::kProducer) Start(client);
  }
}

void Workload::KillClient(int number) {
  Client& client = clients_[static_cast<size_t>(number)];
  client.was_killed = true;
  if (client.process != nullptr) sim_.Kill(*client.process);
}

// Two broadcasting members can't share their file of offsets.
void Workload::StartSuccessorsOfConsumers() {
  for (Client& client : clients_) {
    if (client.kind == Client::Kind::kProducer || client.broadcasting()) continue;
    former_consumers_.push_back(client.process);
    Start(client);
  }
}

void Workload::StopFormerConsumers() {
  for (sim::Process* process : former_consumers_) sim_.Stop(*process);
}

void Workload::RestartClient(int number) {
  Client& client = clients_[static_cast<size_t>(number)];
  if (client.process != nullptr && !client.process->alive()) Start(client);
}

std::optional<Tick> Workload::NextSend() const {
  std::optional<Tick> next;
  for (const auto& [producer, at] : next_sends_) {
    if (at > sim_.Now() && (!next.has_value() || at < *next)) next = at;
  }
  return next;
}

void Workload::KillClients() {
  for (sim::Process* process : former_consumers_) sim_.Kill(*process);
  for (Client& client : clients_) {
    if (client.process != nullptr) sim_.Kill(*client.process);
  }
}

client::ClientOptions Workload::ClientOptions(std::string_view group) const {
  return {.name_servers = cluster_.name_server_list(),
          .header_type = options_.header_type,
          .credentials = cluster_.CredentialsOf(group)};
}

void Workload::Produce(Context& ctx, runtime::Runtime& runtime, const Client& self) {
  auto instance = client::ClientInstance::Create(runtime, ClientOptions("producers"));
  auto producer = client::Producer::Create(
      **instance, {.group = "producers",
                   .max_async_count = options_.max_async_count,
                   .auto_batch = options_.batch_delay.has_value(),
                   .batch_max_bytes = 4096,
                   .batch_max_delay = options_.batch_delay.value_or(milliseconds(0))});
  if (sim_.Now() < rest_until_) {
    for (const std::string& topic : options_.topics) (void)(*producer)->FetchQueues(ctx, topic);
    (void)ctx.SleepFor(rest_until_ - sim_.Now());
  }
  int next = 0;
  const auto send_until_stopped = [&](Context& own) {
    Context running = own.WithCancellation(runtime.stop());
    Tick due = running.Now();
    while (running.Check().has_value()) {
      const Operation operation = DrawOperation(self, next);
      if (due > running.Now()) {
        if (!operation.ids.empty()) next_sends_[self.number] = sim_.Now() + (due - running.Now());
        (void)running.SleepUntil(due);
      }
      if (!operation.ids.empty()) {
        RMQ_LOG(runtime.log(), kInfo, "swarm", "sends {}", operation.ToString());
        Carry(running, runtime.log(), **producer, operation);
      }
      // Counted from when this one was due: what is taken out of a run does not shift the others.
      due = std::max(due + operation.pause, running.Now());
    }
  };
  runtime::TaskGroup senders(ctx);
  for (int i = 0; i < options_.sends_at_a_time; ++i) senders.Spawn("send", send_until_stopped);
  Context running = ctx.WithCancellation(runtime.stop());
  if (!calm_) ProbeWhenAsked(running, runtime.log(), **producer, self);
  senders.Wait();
  (*producer)->Close(ctx);
  (*instance)->Close(ctx);
}

// Nothing, or one request in one of the ways there are; mostly one message, waiting for the answer.
Workload::Operation Workload::DrawOperation(const Client& self, int& next) {
  const auto object = static_cast<uint64_t>(self.number);
  sim::Draws& draws = sim_.draws();
  Operation operation;
  const bool happens = DrawHappens(draws, "send: happens", object);
  if (options_.all_ways_of_sending) operation.way = draws.Draw("send: in which way", object, 8);
  const uint64_t batch =
      options_.all_ways_of_sending ? draws.Draw("send: size of a batch", object, kLargestBatch) : 0;
  const uint64_t topic = draws.Draw("send: topic", object, options_.topics.size());
  const uint64_t padding =
      draws.Draw("send: body size", object, static_cast<uint64_t>(options_.max_body_bytes));
  const uint64_t tag = draws.Draw("send: tag", object, 2);
  const uint64_t level =
      options_.some_delayed ? draws.Draw("send: delay level", object, kDelayLevels) : 0;
  const nanoseconds pause = calm_ ? kCalmPause : options_.send_pause;
  if (pause > nanoseconds(0)) operation.pause = DrawPause(draws, "send: pause", object, pause);
  if (!happens) return operation;
  // In the calm no send may fail, and a broker with a short queue rightly refuses a burst.
  const bool is_joined =
      operation.way == Operation::kAsync && options_.batch_delay.has_value() && !calm_;
  const uint64_t count = operation.way == Operation::kBatch || is_joined ? 1 + batch : 1;
  // Brokers refuse a batch of such messages.
  if (operation.way != Operation::kBatch && level <= kHighestLevel) {
    operation.delay_level = static_cast<int32_t>(level);
  }
  for (uint64_t i = 0; i < count; ++i) {
    const MessageId id = fmt::format("p{}/{}#{}", self.number, self.life, next++);
    // A batch has to fit into a CommitLog file. A shrunk run keeps its bodies small.
    const bool may_be_large =
        options_.some_large && operation.way != Operation::kBatch && count == 1 && padding > 0;
    client::Message message = oracle_.messages().Make(
        id, options_.topics[topic],
        {.padding = padding / (i + 1),
         .may_be_large = may_be_large,
         .tag = (tag + i) % 2 == 1 ? kTag : "",
         .price = options_.conditions.empty() ? 0 : static_cast<int>((padding + i) % kPrices)});
    message.delay_level = operation.delay_level;
    operation.ids.push_back(id);
    operation.messages.push_back(std::move(message));
  }
  return operation;
}

// ORACLE-28, ORACLE-37.
void Workload::TellWhoWants(const MessageId& id, const client::Message& message) {
  const bool tagged = message.tags == kTag;
  if (options_.conditions.empty()) {
    if (options_.concurrent_wants_tag && !tagged) oracle_.NotFor(kConcurrentGroup, id);
    return;
  }
  std::optional<int> price;
  if (const auto text = message.properties.Find("price")) price = std::stoi(std::string(*text));
  const auto holds = [&](const Condition& condition) { return condition.holds(price, tagged); };
  if (std::ranges::none_of(options_.conditions, holds)) oracle_.NotFor(kConcurrentGroup, id);
  if (!std::ranges::all_of(options_.conditions, holds)) oracle_.MayMiss(kConcurrentGroup, id);
}

void Workload::Carry(Context& ctx, runtime::Log& log, client::Producer& producer,
                     const Operation& operation) {
  const std::vector<MessageId>& ids = operation.ids;
  const client::Message& message = operation.messages.front();
  const int32_t level = operation.delay_level;
  const Tick began = sim_.Now();
  for (size_t i = 0; i < ids.size(); ++i) {
    oracle_.SendBegan(ids[i], level == 0 ? Tick{} : sim_.Now() + cluster_.DelayOf(level));
    TellWhoWants(ids[i], operation.messages[i]);
    if (calm_) promptness_.Began(ids[i], sim_.Now());
  }
  if (operation.way == Operation::kBatch) {
    return Sent(log, ids, level, began, producer.SendBatch(ctx, operation.messages));
  }
  if (operation.way == Operation::kOneway) return (void)producer.SendOneway(ctx, message);
  if (operation.way != Operation::kAsync)
    return Sent(log, ids, level, began, producer.Send(ctx, message));
  for (size_t i = 0; i < ids.size(); ++i) {
    const auto begun = producer.SendAsync(
        operation.messages[i], {}, [this, &log, level, began, id = ids[i]](const auto& result) {
          Sent(log, {id}, level, began, result);
        });
    if (!begun.has_value()) oracle_.SendFailed(ids[i]);
  }
}

// What is known of these messages, which went in one request.
void Workload::Sent(runtime::Log& log, const std::vector<MessageId>& ids, int32_t delay_level,
                    Tick began, const Result<client::SendResult>& sent) {
  if (!sent.has_value()) {
    RMQ_LOG(log, kDebug, "swarm", "{} not sent: {}", ids.front(), sent.error().ToString());
    promptness_.Failed(ids.front(), sent.error());
    if (client::MayBeStored(sent.error())) return;
    for (const MessageId& id : ids) oracle_.SendFailed(id);
    return;
  }
  // Anything else says: stored, but less safely than the mode promises. As good as unknown.
  if (sent->status != client::SendStatus::kSendOk) return;
  unproved_places_.erase({sent->queue.topic, sent->queue.broker_name});
  mute_.erase({sent->queue.topic, ids.front().substr(0, ids.front().find('?'))});
  const MessageQueue queue = cluster_.WaitingQueue(sent->queue, delay_level);
  std::string_view places = sent->offset_msg_id;
  for (size_t i = 0; i < ids.size(); ++i) {
    const std::string_view text = places.substr(0, places.find(','));
    places.remove_prefix(std::min(places.size(), text.size() + 1));
    const auto place = wire::OffsetMessageId::Parse(text);
    const DiskWitness::Stored stored{.broker = Cluster::BrokerNamed(queue.broker_name),
                                     .offset = place.value().physical_offset.value,
                                     .id = ids[i]};
    oracle_.SendOk(ids[i], queue, sent->queue_offset.value + static_cast<int64_t>(i),
                   stored.offset);
    cluster_.witness().Acknowledged(stored, began);
    if (delay_level > 0)
      cluster_.witness().Waits(stored, began, began + cluster_.DelayOf(delay_level));
    promptness_.Acked(ids[i], sim_.Now(), cluster_.DelayOf(delay_level));
    RMQ_LOG(log, kDebug, "swarm", "{} acked at {} offset {}", ids[i], ToString(queue),
            sent->queue_offset.value + static_cast<int64_t>(i));
  }
}

void Workload::Consume(Context& ctx, runtime::Runtime& runtime, const Client& self) {
  auto instance = client::ClientInstance::Create(runtime, ClientOptions(self.group()));
  const auto listener = [this, &self, &runtime](Context& own,
                                                std::span<const client::MessagePtr> messages,
                                                client::ConsumeContext& consume) {
    if (self.orderly()) return HandleInTurn(own, runtime.log(), self, messages, consume.queue);
    return Handle(own, runtime.log(), self, messages, consume.queue);
  };
  client::PushConsumerOptions options;
  options.group = self.group();
  options.orderly = self.orderly();
  if (self.broadcasting()) options.model = wire::MessageModel::kBroadcasting;
  options.use_filter_servers = true;
  options.offset_directory = "offsets";
  options.from = wire::ConsumeFromWhere::kFirstOffset;
  options.persist_interval = options_.persist_interval;
  options.max_reconsume = options_.max_reconsume;
  options.concurrency = options_.concurrency;
  options.max_cached_count = options_.max_cached_count;
  auto consumer = client::PushConsumer::Create(**instance, options, listener);
  Subscribe(**consumer, self, 0);
  Context running = ctx.WithCancellation(runtime.stop());
  (void)(*consumer)->Start(running);
  const bool changes = options_.conditions.size() > 1 && self.kind == Client::Kind::kConcurrent;
  for (size_t turn = 1; changes && !healed_; ++turn) {
    const auto pause =
        DrawPause(sim_.draws(), "condition: pause", self.number, kMeanTimeOfACondition);
    if (!running.SleepFor(pause).has_value() || healed_) break;
    Subscribe(**consumer, self, turn);
  }
  (void)running.SleepUntil(kNever);
  (*consumer)->Close(ctx);
  (*instance)->Close(ctx);
}

void Workload::Subscribe(client::PushConsumer& consumer, const Client& self, size_t turn) const {
  const bool chooses = self.kind == Client::Kind::kConcurrent;
  const std::vector<Condition>& conditions = options_.conditions;
  for (const std::string& topic : options_.topics) {
    if (conditions.empty()) {
      consumer.Subscribe(topic, chooses && options_.concurrent_wants_tag ? kTag : "*").value();
    } else {
      consumer
          .SubscribeWhere(topic, chooses ? conditions[turn % conditions.size()].text : kAlwaysTrue)
          .value();
    }
  }
}

// ORACLE-25.
client::ConsumeResult Workload::HandleInTurn(Context& ctx, runtime::Log& log, const Client& self,
                                             std::span<const client::MessagePtr> messages,
                                             const MessageQueue& queue) {
  const MessageId message = IdOf(messages.front()->body, oracle_);
  const auto [other, is_free] = in_hand_.try_emplace(queue, self.number, message, sim_.Now());
  if (!is_free && locks_are_good_) {
    const auto& [member, its_message, since] = other->second;
    oracle_.Report(
        "I8", fmt::format("{}-{} begins with '{}' of {} while {}-{} handles '{}' (since "
                          "{:.6f} s)",
                          self.group(), self.number, message, ToString(queue), self.group(), member,
                          its_message, static_cast<double>(since.ns) / 1e9));
  }
  const client::ConsumeResult result = Handle(ctx, log, self, messages, queue);
  in_hand_.erase(queue);
  return result;
}

// An orderly group gets the message again where it is.
void Workload::TellOfFailure(const Client& self, const client::MessageExt& message) {
  const MessageId id = IdOf(message.body, oracle_);
  if (options_.max_reconsume >= 0 && message.reconsume_times >= options_.max_reconsume) {
    oracle_.GivenUp(self.group(), id);
  } else if (!self.orderly()) {
    oracle_.HandedBack(self.group(), id, message.reconsume_times);
  }
}

// A message counts as delivered when it has been handled, not when handling begins: a client may be
// killed in between.
client::ConsumeResult Workload::Handle(Context& ctx, runtime::Log& log, const Client& self,
                                       std::span<const client::MessagePtr> messages,
                                       const MessageQueue& queue) {
  const int broker = Cluster::BrokerNamed(queue.broker_name);
  // What a member reads again takes no time, so the messages of other brokers keep their deadline.
  const bool is_timed = calm_ && !(self.broadcasting() && cluster_.MaySendReadersBack(broker));
  for (const client::MessagePtr& message : messages) {
    const bool is_retry = wire::IsRetryTopic(queue.topic);
    const MessageId id = CheckSameMessage(*message, is_retry ? "retried" : "consumed", oracle_);
    // A broker judges by its wall clock how long a message has waited before its start (ORACLE-31).
    const bool was_moved = message->properties.Find(store::kPropertyMovedTimes).has_value();
    const bool may_use_clock =
        was_moved || cluster_.group(broker) != nullptr || cluster_.LifeOf(broker) > 1;
    if (!is_retry) {
      const nanoseconds doubt =
          may_use_clock ? cluster_.ClockDoubt(was_moved ? std::nullopt : std::optional(broker),
                                              sim_.Now() + -cluster_.LongestDelay())
                        : nanoseconds(0);
      oracle_.HandlingBegan(id, sim_.Now(), doubt);
    }
    if (self.kind == Client::Kind::kConcurrent) {
      cluster_.witness().Delivered(
          {.broker = broker, .offset = message->commit_log_offset.value, .id = id});
    }
    if (Loot* loot = cluster_.LootAt(broker)) {
      loot->consumed = Loot::Consumed{.group = self.group(),
                                      .queue = queue,
                                      .queue_offset = message->queue_offset,
                                      .commit_log_offset = message->commit_log_offset,
                                      .key = id,
                                      .msg_id = message->msg_id,
                                      .offset_msg_id = message->offset_msg_id};
    }
    if (is_timed) promptness_.Handed(self.audience(), id, sim_.Now());
    if (id.contains('?')) deaf_.erase({queue.topic, self.audience()});
    RMQ_LOG(log, kDebug, "swarm", "begins with {} from {} offset {}", IdOf(message->body, oracle_),
            ToString(queue), message->queue_offset.value);
  }
  if (options_.handling.count() > 0 && !healed_) {
    const int64_t time = sim_.draws().Exponential(
        "workload: handling", static_cast<uint64_t>(self.number), options_.handling.count());
    if (!ctx.SleepFor(nanoseconds(time)).has_value()) return client::ConsumeResult::kRetry;
  }
  if (is_timed && !ctx.SleepFor(kCalmHandling).has_value()) return client::ConsumeResult::kRetry;
  // What a broadcasting member fails with does not come again.
  if (options_.failing_one_in > 0 && !healed_ && !self.broadcasting() &&
      sim_.draws().Draw("workload: a listener fails", static_cast<uint64_t>(self.number),
                        static_cast<uint64_t>(options_.failing_one_in)) == 1) {
    for (const client::MessagePtr& message : messages) {
      TellOfFailure(self, *message);
      RMQ_LOG(log, kDebug, "swarm", "fails with {}", IdOf(message->body, oracle_));
    }
    return client::ConsumeResult::kRetry;
  }
  for (const client::MessagePtr& message : messages) {
    oracle_.Delivered(self.audience(), self.orderly(), IdOf(message->body, oracle_), queue,
                      message->queue_offset.value);
    RMQ_LOG(log, kDebug, "swarm", "{} handled from {} offset {}", IdOf(message->body, oracle_),
            ToString(queue), message->queue_offset.value);
  }
  return client::ConsumeResult::kSuccess;
}

void Workload::StopKind(Context& ctx, bool producers, nanoseconds at_most) {
  const auto wanted = [&](const Client& client) {
    return (client.kind == Client::Kind::kProducer) == producers && client.process != nullptr;
  };
  for (Client& client : clients_) {
    if (wanted(client)) sim_.Stop(*client.process);
  }
  const Tick deadline = ctx.Now() + at_most;
  for (Client& client : clients_) {
    if (wanted(client)) AwaitEnd(ctx, *client.process, deadline);
  }
}

void Workload::AwaitEnd(Context& ctx, sim::Process& process, Tick deadline) {
  while (process.alive() && ctx.Now() < deadline) (void)ctx.SleepFor(kStep);
  if (!process.alive()) return;
  oracle_.Report("I15", fmt::format("{} does not stop", process.full_name()));
  sim_.Kill(process);
}

void Workload::ReplaceClient(Context& ctx, int number, nanoseconds shift) {
  Client& client = clients_[static_cast<size_t>(number)];
  sim::Process& old = *client.process;
  // Two broadcasting members can't share their file of offsets.
  const bool overlaps = shift < nanoseconds(0) && !client.broadcasting();
  if (overlaps) {
    Start(client);
    (void)ctx.SleepFor(-shift);
  }
  sim_.Stop(old);
  AwaitEnd(ctx, old, ctx.Now() + kCalmStop);
  if (overlaps) return;
  (void)ctx.SleepFor(std::chrono::abs(shift));
  Start(client);
}

void Workload::StopProducers(Context& ctx, nanoseconds at_most) {
  StopKind(ctx, true, at_most);
}
void Workload::StopConsumers(Context& ctx, nanoseconds at_most) {
  for (sim::Process* process : former_consumers_) AwaitEnd(ctx, *process, ctx.Now() + at_most);
  StopKind(ctx, false, at_most);
}

void Workload::BeginCalm(nanoseconds rest) {
  calm_ = locks_are_good_ = true;
  in_hand_.clear();
  rest_until_ = sim_.Now() + rest;
  StartProducers();
}

void Workload::DrainAndCheck(Context& ctx, nanoseconds at_most, bool adds_clock_doubt) {
  for (int i = 0; i < client_count(); ++i) {
    if (clients_[static_cast<size_t>(i)].kind != Client::Kind::kProducer) RestartClient(i);
  }
  const Tick deadline = ctx.Now() + at_most;
  std::set<std::string> audiences;
  for (const Client& client : clients_) {
    if (client.kind != Client::Kind::kProducer) audiences.insert(client.audience());
  }
  const auto missing = [&] {
    size_t sum = 0;
    for (const std::string& audience : audiences) sum += oracle_.MissingOf(audience);
    return sum;
  };
  // Clocks go on stepping during the wait.
  const auto doubt = [&] {
    return adds_clock_doubt ? cluster_.ClockDoubt(std::nullopt, Tick{}) : nanoseconds(0);
  };
  while (missing() > 0 && ctx.Now() < deadline + doubt()) (void)ctx.SleepFor(seconds(1));
  for (const std::string& audience : audiences) oracle_.CheckDeliveredToAll(audience);
}

}  // namespace rmq::simtest
