// The messages by which a Workload finds out whether a healed cluster and its clients work. They
// are not drawn, so a shrunk record has them without naming them.
#include <fmt/format.h>

#include "client/client_instance.h"
#include "client/producer/producer.h"
#include "harness/workloads/workload.h"
#include "sim/machine.h"
#include "sim/process.h"
#include "wire/name_rules.h"

namespace rmq::simtest {
namespace {

constexpr milliseconds kProbePause{100};

}  // namespace

// Each probe matches the tag, and one of the conditions in turn.
Workload::Operation Workload::MakeProbe(const std::string& sender, const std::string& topic) {
  const MessageId id = fmt::format("{}?{}", sender, probe_count_++);
  MessageChoices choices{.padding = 0, .may_be_large = false, .tag = kTag};
  if (!options_.conditions.empty()) {
    const Condition& wanted =
        options_.conditions[MixBits(probe_count_) % options_.conditions.size()];
    choices.price = kPrices - 1;
    while (!wanted.holds(choices.price, /*tagged=*/true)) --choices.price;
  }
  return {.ids = {id}, .messages = {oracle_.messages().Make(id, topic, choices)}};
}

// These probes are asynchronous: they need one of the producer's permits, too.
void Workload::ProbeWhenAsked(Context& ctx, runtime::Log& log, client::Producer& producer,
                              const Client& self) {
  for (size_t turn = 0; ctx.SleepFor(healed_ ? kProbePause : 5 * kProbePause).has_value(); ++turn) {
    const std::string& topic = options_.topics[turn % options_.topics.size()];
    if (!mute_.contains({topic, self.machine->name()})) continue;
    Operation probe = MakeProbe(self.machine->name(), topic);
    probe.way = Operation::kAsync;
    Carry(ctx, log, producer, probe);
  }
}

// A new producer sends to the topics of `places`, to all their queues in turn.
void Workload::ProbeUntilEmpty(Context& ctx, const Places& places, nanoseconds at_most) {
  if (places.empty()) return;
  const auto probe = [this, &places](Context& own, runtime::Runtime& runtime) {
    client::ClientOptions options = ClientOptions("producers");
    options.route_interval = seconds(1);
    const auto instance = client::ClientInstance::Create(runtime, options).value();
    const auto producer =
        client::Producer::Create(*instance, {.group = "producers", .avoid_slow_brokers = false})
            .value();
    do {
      std::set<std::string> topics;
      for (const auto& [topic, name] : places) topics.insert(topic);
      for (const std::string& topic : topics)
        Carry(own, runtime.log(), *producer, MakeProbe("prober", topic));
    } while (own.SleepFor(kProbePause).has_value() && !places.empty());
    producer->Close(own);
    instance->Close(own);
  };
  sim::Process& prober = sim_.Start(*clients_.front().machine, "prober", probe);
  Context patient = ctx.WithTimeout(at_most);
  (void)prober.WaitForEnd(patient);
  sim_.Kill(prober);
}

void Workload::CheckRevival(Context& ctx, nanoseconds at_most) {
  Heal();
  std::set<std::string> bereaved;  // Brokers keep the share and the locks of a dead member.
  for (const Client& client : clients_) {
    // A member that has left in the storm may have failed to say so.
    const bool may_stay = client.life > 1 && (client.orderly() || connections_may_be_silent_);
    if (client.kind != Client::Kind::kProducer && (client.was_killed || may_stay)) {
      bereaved.insert(client.audience());
    }
  }
  for (const Client& client : clients_) {
    for (const std::string& topic : options_.topics) {
      if (client.kind == Client::Kind::kProducer) {
        if (client.process->alive()) mute_.emplace(topic, client.machine->name());
      } else if (!bereaved.contains(client.audience())) {
        deaf_.emplace(topic, client.audience());
      }
    }
  }
  Context patient = ctx.WithTimeout(at_most);
  ProbeUntilEmpty(ctx, deaf_, at_most);
  while (!mute_.empty() && patient.SleepFor(kProbePause).has_value()) {
  }
  for (const auto& [topic, producer] : mute_) {
    oracle_.Report("I15",
                   fmt::format("{} gets no message through to {} after healing", producer, topic));
  }
  for (const auto& [topic, audience] : deaf_) {
    oracle_.Report(
        "I15", fmt::format("group {} gets no new message of {} after healing", audience, topic));
  }
}

void Workload::CheckSending(Context& ctx, nanoseconds at_most) {
  unproved_places_ = oracle_.AckedPlaces(/*doubtful_too=*/true);
  std::erase_if(unproved_places_,
                [](const auto& place) { return wire::IsSystemTopic(place.first); });
  ProbeUntilEmpty(ctx, unproved_places_, at_most);
  for (const auto& [topic, broker] : unproved_places_) {
    oracle_.Report("I15", fmt::format("{} takes no messages of topic {} any more", broker, topic));
  }
}

}  // namespace rmq::simtest
