#include "harness/workloads/workload.h"

#include <fmt/format.h>

#include "client/admin/admin.h"
#include "harness/cluster/broker_view.h"
#include "harness/cluster/proxies.h"
#include "harness/occasions.h"
#include "runtime/gate.h"
#include "sim/machine.h"
#include "sim/process.h"

namespace rmq::simtest {
namespace {

constexpr milliseconds kStep{100};
constexpr seconds kCalmStop{2};
constexpr seconds kMeanTimeToRestart{8};
constexpr seconds kMeanTimeAway{2};
// A proxy waits 5 s for its calls.
constexpr seconds kProxiesEnd{10};

}  // namespace

client::ClientOptions Scene::ClientOptions(std::string_view group) const {
  return {.name_servers = cluster.name_server_list(),
          .header_type = plan.header_type,
          .credentials = cluster.CredentialsOf(group)};
}

void Scene::Announce(const MessageId& id, const client::Message& message, Tick not_before) {
  oracle.SendBegan(id, not_before, message.topic);
  for (const GroupPlan& group : plan.groups) {
    const GroupPlan::Wish wish = group.WishFor(message);
    for (int member = 0; member < group.members; ++member) {
      if (wish == GroupPlan::Wish::kUnwanted) oracle.NotFor(group.AudienceOf(member), id);
      if (wish == GroupPlan::Wish::kDependsOnTime) oracle.MayMiss(group.AudienceOf(member), id);
    }
  }
}

Result<void> Scene::ShowMinimums(Context& ctx, client::ClientInstance& client, int broker) {
  const BrokerAt master = cluster.broker_at(broker);
  for (const TopicPlan& topic : plan.topics) {
    if (!oracle.WasPurged(master.name, topic.name) && topic.reserve_time.count() == 0) continue;
    RMQ_TRY(const auto queues, client::FetchTopicStats(ctx, client, master.address, topic.name));
    for (const auto& [queue, bounds] : queues.offset_table)
      oracle.QueueShowsMinimum(queue, bounds.min_offset);
  }
  return {};
}

Workload::Workload(Cluster& cluster, Model& model, Plan plan)
    : scene_{.cluster = cluster,
             .oracle = cluster.oracle(),
             .model = model,
             .plan = std::move(plan),
             .promptness = Promptness(cluster.oracle())},
      sim_(cluster.sim()),
      producers_(scene_),
      consumers_(scene_) {
  for (int i = 0; i < scene_.plan.producers.count; ++i) AddClient(nullptr, i);
  for (const TopicPlan& topic : scene_.plan.topics) {
    RMQ_LOG(sim_.runtime().log(), kInfo, "swarm", "{}", topic.ToString());
  }
  for (const GroupPlan& group : scene_.plan.groups) {
    RMQ_LOG(sim_.runtime().log(), kInfo, "swarm", "{}", group.ToString());
    for (int i = 0; i < group.members; ++i) AddClient(&group, i);
  }
  if constexpr (kBuildHasProxies) {
    if (!scene_.plan.has_proxies) return;
    proxy::ProxyConfig& config = proxy_config_ = SimulatedProxyConfig(cluster.name_server_list());
    config.default_invisible_ms = kProxyLease.count();
    DrawProxySettings(sim_.draws(), config);
    config.check_message_type = scene_.plan.producers.checks_types;
    config.max_delay_ms = kBeyondFarTimers / milliseconds(1);
    config.inner_user = cluster.credentials();
    scene_.proxies.emplace(sim_, scene_.oracle, Proxies(config));
  }
}

void Workload::AddClient(const GroupPlan* group, int number) {
  const std::string name =
      fmt::format("{}-{}", group == nullptr ? "producer" : group->name, number);
  clients_.push_back({{.group = group,
                       .number = number,
                       .draws = group == nullptr ? number : StableHash(name),
                       .machine = &sim_.AddMachine(name)}});
}

Result<void> Workload::SetUp(Context& ctx, client::ClientInstance& admin, int broker) {
  for (const TopicPlan& topic : plan().topics) {
    RMQ_TRY(
        client::CreateTopic(ctx, admin, scene_.cluster.broker_at(broker).address, topic.Config()));
  }
  return consumers_.SetUp(ctx, admin, broker);
}

void Workload::SetUpEverywhere(Context& ctx) {
  AskEachBroker(
      ctx, scene_.cluster, scene_.oracle, "set-up",
      [&](client::ClientInstance& admin, int broker) { return SetUp(ctx, admin, broker); });
}

void Workload::Start(Client& client) {
  ++client.life;
  const bool may_overlap = scene_.is_calm || !former_consumers_.empty();
  client.process =
      &sim_.Start(*client.machine, may_overlap ? fmt::format("client-{}", client.life) : "client",
                  [this, self = Program(client)](Context& ctx, runtime::Runtime& runtime) {
                    self.group == nullptr ? producers_.Run(ctx, runtime, self)
                                          : consumers_.Run(ctx, runtime, self);
                  });
}

void Workload::StartProducers() {
  for (Client& client : clients_) {
    if (client.group == nullptr) Start(client);
  }
}

void Workload::StartConsumers() {
  for (Client& client : clients_) {
    if (client.group != nullptr) Start(client);
  }
}

void Workload::DisturbProxies(Context& ctx) {
  if (scene_.proxies.has_value()) scene_.proxies->Disturb(ctx);
}

// SWARM-95. A member is stopped cleanly, and may be killed if that takes too long.
void Workload::RestartMembers(Context& ctx) {
  runtime::TaskGroup restarts(ctx);
  for (int i = 0; i < client_count(); ++i) {
    if (!IsConsumer(i) || clients_[i].group->rollout != Rollout::kByRestart) continue;
    restarts.Spawn("restart", [this, i](Context& own) {
      const uint64_t object = clients_[i].draws;
      const nanoseconds wait = DrawPause(sim_.draws(), "rollout: wait", object, kMeanTimeToRestart);
      const nanoseconds away = DrawPause(sim_.draws(), "rollout: away", object, kMeanTimeAway);
      if (!DrawHappens(sim_.draws(), "rollout: happens", object)) return;
      if (!own.SleepFor(wait).has_value() || !client(i)->alive()) return;
      sim::Process& old = *client(i);
      RMQ_LOG(sim_.runtime().log(), kInfo, "swarm", "restarts {}", old.full_name());
      sim_.Stop(old);
      (void)old.WaitForEnd(own);
      if (old.alive() && &old == client(i)) KillClient(i);
      (void)own.SleepFor(away);
      RestartClient(i);
    });
  }
  restarts.Wait();
}

void Workload::Heal() {
  scene_.is_healed = true;
  for (size_t i = 0; scene_.proxies.has_value() && i < scene_.proxies->size(); ++i) {
    if (scene_.proxies->process(i).stop().cancelled()) scene_.proxies->Kill(i);
    if (!scene_.proxies->Runs(i)) scene_.proxies->Start(i);
  }
}

// ORACLE-66.
void Workload::StopProxies(Context& ctx) {
  for (size_t i = 0; scene_.proxies.has_value() && i < scene_.proxies->size(); ++i) {
    sim::Process& proxy = scene_.proxies->process(i);
    if (proxy.alive()) sim_.Stop(proxy);
    AwaitEnd(ctx, proxy, ctx.Now() + kProxiesEnd);
  }
}

void Workload::KillClient(int number) {
  Client& client = clients_[number];
  client.was_killed = true;
  if (client.process != nullptr) sim_.Kill(*client.process);
}

void Workload::StartSuccessorsOfConsumers() {
  for (Client& client : clients_) {
    if (client.group == nullptr || !client.may_overlap()) continue;
    former_consumers_.push_back(client.process);
    Start(client);
  }
}

void Workload::StopFormerConsumers() {
  for (sim::Process* process : former_consumers_) sim_.Stop(*process);
}

void Workload::RestartClient(int number) {
  Client& client = clients_[number];
  if (client.process != nullptr && !client.process->alive()) Start(client);
}

void Workload::KillClients() {
  for (sim::Process* process : former_consumers_) sim_.Kill(*process);
  for (Client& client : clients_) {
    if (client.process != nullptr) sim_.Kill(*client.process);
  }
}

void Workload::StopKind(Context& ctx, bool producers, nanoseconds at_most) {
  const auto wanted = [&](const Client& client) {
    return (client.group == nullptr) == producers && client.process != nullptr;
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
  scene_.oracle.Report("I15", fmt::format("{} does not stop", process.full_name()));
  sim_.Kill(process);
}

void Workload::ReplaceClient(Context& ctx, int number, nanoseconds shift) {
  Client& client = clients_[number];
  sim::Process& old = *client.process;
  const bool overlaps = shift < nanoseconds(0) && client.may_overlap();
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

void Workload::StopConsumers(Context& ctx, nanoseconds at_most) {
  for (sim::Process* process : former_consumers_) AwaitEnd(ctx, *process, ctx.Now() + at_most);
  StopKind(ctx, false, at_most);
  consumers_.CheckHaveLeft(ctx);
}

void Workload::CheckRevival(Context& ctx, nanoseconds at_most) {
  std::vector<sim::Machine*> running;
  std::set<std::string> bereaved;  // Brokers keep the share and the locks of a dead member.
  for (const Client& client : clients_) {
    if (client.group == nullptr) {
      if (client.process->alive()) running.push_back(client.machine);
      continue;
    }
    for (const std::string& topic : client.group->topics) {
      scene_.deaf.emplace(topic, client.audience());
    }
    // A member that has left in the storm may have failed to say so.
    const bool may_stay =
        client.life > 1 && (client.group->is_ordered || connections_may_be_silent_);
    // MEMBERS-10: a new master waits for the former filter to come back.
    const bool may_wait = client.group->is_ordered && client.group->ends_narrow;
    if (client.was_killed || may_stay || may_wait) bereaved.insert(client.audience());
  }
  std::erase_if(scene_.deaf, [&](const auto& place) { return bereaved.contains(place.second); });
  producers_.CheckRevival(ctx, running, at_most);
}

void Workload::BeginCalm(nanoseconds rest) {
  scene_.is_calm = scene_.locks_are_good = true;
  consumers_.BeginCalm();
  producers_.RestUntil(sim_.Now() + rest);
  StartProducers();
}

void Workload::DrainAndCheck(Context& ctx, nanoseconds at_most, bool adds_clock_doubt) {
  std::set<std::string> audiences;
  for (int i = 0; i < client_count(); ++i) {
    if (!IsConsumer(i)) continue;
    RestartClient(i);
    audiences.insert(clients_[i].audience());
  }
  const auto misses = [&](const std::string& audience) {
    return scene_.oracle.MissingOf(audience) > 0;
  };
  // Clocks go on stepping during the wait.
  const auto doubt = [&] {
    return adds_clock_doubt ? scene_.cluster.ClockDoubt(std::nullopt, Tick{}) : nanoseconds(0);
  };
  const Tick deadline = ctx.Now() + at_most;
  Cluster& cluster = scene_.cluster;
  WithClient(ctx, sim_, cluster.name_server_list(), "drainer", [&](client::ClientInstance& admin) {
    while (std::ranges::any_of(audiences, misses) && ctx.Now() < deadline + doubt()) {
      (void)ctx.SleepFor(seconds(1));
      for (int broker = 0; broker < cluster.broker_count(); ++broker) {
        if (cluster.BrokerRuns(cluster.MasterOf(broker)))
          (void)scene_.ShowMinimums(ctx, admin, broker);
      }
    }
  });
  for (const std::string& audience : audiences) scene_.oracle.CheckDeliveredToAll(audience);
}

}  // namespace rmq::simtest
