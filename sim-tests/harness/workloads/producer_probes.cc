// The checks by which the Producers find out whether a healed cluster and its clients work. Their
// messages are not drawn, so a shrunk record has them without naming them.
#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "client/client_instance.h"
#include "harness/checkers/queue_reader.h"
#include "harness/cluster/broker_view.h"
#include "harness/workloads/producers.h"
#include "sim/machine.h"
#include "sim/process.h"
#include "wire/name_rules.h"

namespace rmq::simtest {
namespace {

constexpr milliseconds kProbePause{100};
constexpr seconds kTimeBetweenLooks{10};
constexpr seconds kDueTimersCome{3};
// A clock that was set back may hold a timer for longer than a run lasts.
constexpr hours kClockStep{1};
// Each of these times from now lies between the waits of two far timers, or behind the last.
constexpr auto kFarStops = std::to_array<hours>({hours(60), hours(20 * 24), kBeyondFarTimers});

}  // namespace

// Each probe has the tag, and each price in turn, so that each filter selects some. It is plain
// unless the topic's type is checked and forbids that.
Producers::Operation Producers::MakeProbe(const std::string& sender, const TopicPlan& topic,
                                          bool by_grpc) {
  const MessageId id = fmt::format("{}?{}", sender, probe_count_++);
  constexpr auto kProbePrices = std::to_array({17, 3, 12});
  const int price = kProbePrices.at(MixBits(probe_count_) % kProbePrices.size());
  Operation probe{.topic = &topic,
                  .by_grpc = by_grpc,
                  .has_message_group = plan_.checks_types && topic.type == TopicType::kFifo,
                  .place = MixBits(probe_count_) >> 40,
                  .wait = milliseconds(1)};
  if (plan_.checks_types && topic.type == TopicType::kTransaction) probe.kind = Kind::kTransaction;
  if (plan_.checks_types && topic.type == TopicType::kDelay) probe.kind = Kind::kTimed;
  AddMessage(probe, id, {.padding = 0, .may_be_large = false, .tag = kTag, .price = price});
  // A moment that has passed is due by each clock.
  if (probe.kind == Kind::kTimed) {
    probe.messages.front().delay = {};
    probe.messages.front().deliver_time = WallTime{1};
  }
  return probe;
}

// These probes are asynchronous: they need one of the producer's permits, too.
void Producers::ProbeWhenAsked(Context& ctx, Clients& clients, const Program& self) {
  for (size_t turn = 0; ctx.SleepFor(scene_.is_healed ? kProbePause : 5 * kProbePause).has_value();
       ++turn) {
    const TopicPlan& topic = scene_.plan.topics[turn % scene_.plan.topics.size()];
    if (!mute_.contains({topic.name, self.machine->name()})) continue;
    Operation probe = MakeProbe(self.machine->name(), topic);
    probe.way = Way::kAsync;
    Carry(ctx, clients, probe);
  }
}

// A new producer sends to the topics of `places`: to all their queues in turn, or through `proxy`.
void Producers::ProbeUntilEmpty(Context& ctx, const Places& places, nanoseconds at_most,
                                std::optional<size_t> proxy) {
  if (places.empty()) return;
  const auto probe = [this, &places, proxy](Context& own, runtime::Runtime& runtime) {
    client::ClientOptions options = scene_.ClientOptions("producers");
    options.route_interval = seconds(1);
    const auto instance = client::ClientInstance::Create(runtime, options).value();
    Clients clients = Open(*instance, {.avoid_slow_brokers = false}, proxy);
    do {
      std::set<std::string> topics;
      for (const auto& [topic, name] : places) topics.insert(topic);
      for (const std::string& topic : topics) {
        Operation one = MakeProbe("prober", scene_.plan.topic(topic), proxy.has_value());
        // All messages of a message group go to one queue, unless a selector says otherwise.
        one.has_selector = one.has_message_group;
        Carry(own, clients, one);
      }
      // A GrpcProducer moves on after a failure, so the caller starts a new one.
    } while (!proxy.has_value() && own.SleepFor(kProbePause).has_value() && !places.empty());
    clients.Close(own);
    instance->Close(own);
  };
  if (prober_ == nullptr) prober_ = &sim_.AddMachine("prober");
  Context patient = ctx.WithTimeout(at_most);
  do {
    sim::Process& prober = sim_.Start(*prober_, "prober", probe);
    (void)prober.WaitForEnd(patient);
    sim_.Kill(prober);
  } while (!places.empty() && patient.SleepFor(10 * kProbePause).has_value());
}

void Producers::CheckRevival(Context& ctx, const std::vector<sim::Machine*>& running,
                             nanoseconds at_most) {
  for (const sim::Machine* machine : running) {
    for (const TopicPlan& topic : scene_.plan.topics) mute_.emplace(topic.name, machine->name());
  }
  Context patient = ctx.WithTimeout(at_most);
  ProbeUntilEmpty(ctx, scene_.deaf, at_most);
  while (!mute_.empty() && patient.SleepFor(kProbePause).has_value()) {
  }
  for (const auto& [topic, producer] : mute_) {
    oracle_.Report("I15",
                   fmt::format("{} gets no message through to {} after healing", producer, topic));
  }
  for (const auto& [topic, audience] : scene_.deaf) {
    oracle_.Report(
        "I15", fmt::format("group {} gets no new message of {} after healing", audience, topic));
  }
}

void Producers::CheckSending(Context& ctx, nanoseconds at_most) {
  unproved_places_ = oracle_.AckedPlaces(/*doubtful_too=*/true);
  std::erase_if(unproved_places_,
                [](const auto& place) { return wire::IsSystemTopic(place.first); });
  ProbeUntilEmpty(ctx, unproved_places_, at_most);
  for (const auto& [topic, broker] : unproved_places_) {
    oracle_.Report("I15", fmt::format("{} takes no messages of topic {} any more", broker, topic));
  }
  for (size_t i = 0; scene_.proxies.has_value() && i < scene_.proxies->size(); ++i) {
    if (!scene_.proxies->Runs(i)) continue;
    mute_ = {{scene_.plan.topics.front().name, "prober"}};
    ProbeUntilEmpty(ctx, mute_, at_most, i);
    if (!mute_.empty()) oracle_.Report("I15", fmt::format("proxy-{} takes no message any more", i));
  }
  if (plan_.checks_types) CheckWrongTypesAreRefused(ctx);
}

// BROKER-19: alone and in a batch.
void Producers::CheckWrongTypesAreRefused(Context& ctx) {
  WithClient(ctx, sim_, cluster_.name_server_list(), "prober", [&](client::ClientInstance& admin) {
    const auto producer = client::Producer::Create(admin, {.group = "producers"}).value();
    for (const TopicPlan& topic : scene_.plan.topics) {
      const MessageId id = fmt::format("wrong-type?{}", probe_count_++);
      const client::Message message = oracle_.messages().Make(
          id, topic.name,
          {.may_be_large = false, .message_group = topic.type == TopicType::kNormal ? "m0" : ""});
      scene_.Announce(id, message);
      const auto sent = probe_count_ % 2 == 0 ? producer->Send(ctx, message)
                                              : producer->SendBatch(ctx, std::span(&message, 1));
      if (!sent.has_value()) continue;
      const std::string& broker = sent->queue.broker_name;
      if (oracle_.Excuses(Promise::kChangeKept, {.broker = broker, .item = topic.name})) continue;
      oracle_.Report("I14", fmt::format("{} took '{}', which has not the type of topic {}", broker,
                                        id, topic.name));
    }
    producer->Close(ctx);
  });
}

// The WaitingRule sees what this reads.
Result<void> Producers::ReadAndResume(Context& ctx, client::ClientInstance& admin,
                                      client::PullConsumer& reader) {
  for (int broker = 0; broker < cluster_.broker_count() && !outcomes_.empty(); ++broker) {
    if (!cluster_.BrokerRuns(cluster_.MasterOf(broker))) continue;
    const MessageQueue queue{std::string(wire::kTransCheckMaxTimeTopic),
                             Cluster::BrokerName(broker), 0};
    RMQ_TRY(const auto given_up, ReadMessages(ctx, reader, queue));
    for (const client::MessagePtr& message : given_up) {
      if (resumed_.contains(message->offset_msg_id)) continue;
      CheckSameMessage(*message, "given up", oracle_);
      RMQ_TRY(ResumeTransaction(ctx, admin, cluster_.broker_at(broker), message->offset_msg_id));
      resumed_.insert(message->offset_msg_id);
    }
  }
  for (const TopicPlan& topic : scene_.plan.topics) {
    if (!waiting_.HasMessagesOf(topic.name)) continue;
    RMQ_TRY(const auto queues, reader.FetchQueues(ctx, topic.name));
    for (const MessageQueue& queue : queues) RMQ_TRY(ReadMessages(ctx, reader, queue));
  }
  return {};
}

// A broker that has left the cluster can't be read. Its consumers were shown what they wanted.
std::vector<WaitingRule::Owed> Producers::Missing(Tick since) {
  for (int broker = 0; broker < cluster_.broker_count(); ++broker) {
    if (cluster_.BrokerRuns(cluster_.MasterOf(broker))) continue;
    std::vector<WaitingRule::Owed> missing = waiting_.Missing(scene_.plan.TopicNames(), Tick{});
    std::erase_if(missing, [&](const auto& owed) { return unwanted_.contains(owed.id); });
    return missing;
  }
  return waiting_.Missing(scene_.plan.TopicNames(), since);
}

void Producers::CheckWaitingMessages(Context& ctx, nanoseconds at_most) {
  const auto has_some = [this](const TopicPlan& one) { return waiting_.HasMessagesOf(one.name); };
  if (std::ranges::none_of(scene_.plan.topics, has_some)) return;
  WithClient(ctx, sim_, cluster_.name_server_list(), "settler", [&](client::ClientInstance& admin) {
    Clients clients = Open(admin, {}, std::nullopt);
    const auto reader = client::PullConsumer::Create(admin, {.group = "inspector"}).value();
    // Timers that are not owed may come, too, and later checks need queues that stay as they are.
    const milliseconds wait = waiting_.LongestWait();
    const bool is_held = wait > std::max(plan_.longest_wait, kShortWait) + kDueTimersCome;
    if (is_held) waiting_.SetClocksAhead(wait);
    if (wait > milliseconds(0)) (void)ctx.SleepFor(kDueTimersCome + (is_held ? seconds(0) : wait));
    const Tick since = sim_.Now();
    Result<void> read = ReadAndResume(ctx, admin, *reader);
    std::vector<WaitingRule::Owed> missing = Missing(since);
    for (int look = 0; !missing.empty() && sim_.Now() < since + at_most; ++look) {
      const bool lacks_timer = std::ranges::any_of(missing, &WaitingRule::Owed::is_timed);
      if (look > 0 && lacks_timer && !sim_.clocks_are_good()) waiting_.SetClocksAhead(kClockStep);
      (void)ctx.SleepFor(kTimeBetweenLooks);
      read = ReadAndResume(ctx, admin, *reader);
      missing = Missing(since);
    }
    for (const auto& [id, is_timed] : missing) {
      oracle_.Report(is_timed ? "I9" : "I10",
                     fmt::format("'{}' is owed and did not come{}", id,
                                 read.has_value() ? "" : ": " + read.error().ToString()));
    }
    reader->Close(ctx);
    clients.Close(ctx);
  });
}

void Producers::AnswerChecks(Context& ctx, client::ClientInstance& client) {
  Clients clients = Open(client, {}, std::nullopt);
  (void)ctx.SleepUntil(kNever);
  clients.Close(ctx);
}

void Producers::CheckFarTimers(Context& ctx, nanoseconds at_most) {
  bool has_far_timer = false;
  for (int i = 0; i < cluster_.broker_count(); ++i) has_far_timer |= HasFarTimerAt(i);
  if (!has_far_timer || !plan_.some_wait_long) return;
  hours ahead{0};
  for (const hours stop : kFarStops) {
    waiting_.SetClocksAhead(stop - std::exchange(ahead, stop));
    (void)ctx.SleepFor(kDueTimersCome);
  }
  waiting_.FarTimersAreDue();
  CheckWaitingMessages(ctx, at_most);
}

}  // namespace rmq::simtest
