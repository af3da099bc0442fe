#include "broker/shift.h"

#include "broker/cluster/peers.h"
#include "broker/cluster/registration.h"
#include "broker/cluster/replication.h"
#include "broker/cluster/table_changes.h"
#include "broker/tables/metadata.h"
#include "remoting/network_executors.h"
#include "remoting/server.h"

namespace rmq::broker {
namespace {

constexpr seconds kUnregisterTimeout{3};
constexpr seconds kDrainTimeout{10};
constexpr milliseconds kLastPullsTimeout{500};
constexpr seconds kClientScanInterval{10};
constexpr seconds kProgressInterval{1};
// Less than a DLedger leader waits for the end of its shift.
constexpr milliseconds kHandOverTimeout{400};

// What has to be closed in order, whether serving ended well or not.
struct Listeners {
  std::unique_ptr<remoting::Server> main;
  std::unique_ptr<remoting::Server> fast;  // listenPort - 2, Apache's "VIP channel"

  void StopAccepting(Context& ctx) {
    if (fast) fast->StopAccepting(ctx);
    if (main) main->StopAccepting(ctx);
  }
  void Close(Context& ctx) {
    Context timed = ctx.WithTimeout(kDrainTimeout);
    if (fast) fast->Close(timed);
    if (main) main->Close(timed);
  }
};

Result<Listeners> Listen(Context& ctx, BrokerParts& parts, BrokerService& service) {
  RMQ_TRY(const IpAddress ip, IpAddress::Parse(parts.config.bind_address));
  const auto port = static_cast<uint16_t>(parts.config.listen_port);
  const remoting::ServerOptions options{
      .connection = {.idle_timeout = seconds(parts.config.idle_seconds),
                     .executors = &parts.network},
      .max_connections = static_cast<size_t>(parts.config.max_connections)};
  Listeners listeners;
  RMQ_TRY(listeners.main,
          remoting::Server::Listen(ctx, parts.runtime, {ip, port}, service, options));
  parts.store_host.port = listeners.main->local().port;
  if (port > 2) {
    auto fast = remoting::Server::Listen(ctx, parts.runtime, {ip, static_cast<uint16_t>(port - 2)},
                                         service, options);
    if (!fast.has_value()) {
      listeners.Close(ctx);
      return Fail(WithContext(fast.error(), "the port two below listenPort"));
    }
    listeners.fast = std::move(*fast);
  }
  return listeners;
}

void SampleStats(Context& ctx, BrokerParts& parts) {
  do {
    const runtime::Clock& clock = parts.runtime.clock();
    const WallTime now = clock.WallNow();
    const milliseconds offset = clock.LocalOffset(now);
    parts.stats.Sample(parts.store.Stats(), ctx.Now(), WallTime{now.ms + offset.count()});
    parts.traffic_stats.Sample();
    parts.dropped.LogSuppressed();
  } while (ctx.SleepFor(BrokerStats::kSamplePeriod).has_value());
  parts.dropped.LogSuppressed();
}

void ExpireClients(Context& ctx, BrokerParts& parts) {
  while (ctx.SleepFor(kClientScanInterval).has_value()) {
    const milliseconds limit(parts.config.channel_expired_timeout_ms);
    const Tick now = ctx.Now();
    if (now - Tick{} > limit) parts.clients.ExpireBefore(Tick{(now - Tick{} - limit).count()});
    if (!parts.role.master()) continue;
    if (!parts.metadata.log().HasProposalFor(parts.queue_locks)) parts.queue_locks.ReleaseLapsed();
    Subscriptions& subscriptions = parts.metadata.subscriptions();
    if (!parts.metadata.log().HasProposalFor(subscriptions)) subscriptions.RecordAll();
  }
}

void RecordDeliveries(Context& ctx, BrokerParts& parts, const BrokerService& service) {
  DeliveryProgress& deliveries = parts.metadata.deliveries();
  while (ctx.SleepFor(kProgressInterval).has_value()) {
    if (parts.replication.has_had_replicas() && !parts.metadata.log().HasProposalFor(deliveries)) {
      deliveries.Record(service.Progress());
    }
  }
}

// META-10: the next master begins where the consumers are.
void HandOverOffsets(Context& ctx, BrokerParts& parts) {
  if (!parts.role.master() || parts.store.failure().has_value()) return;
  Context timed = ctx.WithTimeout(kHandOverTimeout);
  if (!parts.metadata.FlushOffsets(timed).has_value()) return;
  parts.replication.AwaitSlaves(timed, parts.metadata.log().applied_offset());
}

// Changes of the configuration reach the parts that keep something of their own for a key.
void ConnectFollowers(BrokerParts& parts) {
  BrokerConfig& config = parts.config;
  config.followers.flush_mode.Connect(
      [&parts, &config] { parts.store.SetFlushMode(config.flush_mode_of_store()); },
      [&parts](Context& ctx, std::string_view value) {
        return value == kSyncFlush ? Result<void>() : parts.recovered_ends.BeginAsyncFlush(ctx);
      });
  config.followers.store_limits.Connect([&parts, &config] {
    parts.store.SetLimits(config.ToStoreOptions(parts.runtime.machine_memory()));
    parts.store.SetLongestWait(config.longest_wait());
    parts.network.FollowFrameSizes();
  });
  config.followers.retention.Connect(
      [&parts, &config] { parts.store.SetRetention(config.ToRetentionOptions()); });
  config.followers.topics.Connect([&parts] { parts.topics.AddSystemTopics(); });
  config.followers.permission.Connect([&parts] { parts.topics.RegistrationChanged(); });
  config.followers.registration.Connect([&parts] { parts.topics.changed().NotifyAll(); });
  config.followers.persistence.Connect([&parts] { parts.metadata.IntervalChanged(); });
}

}  // namespace

Shift::Shift(const BrokerParts& parts) : parts_(parts), service_(parts_) {
  ConnectFollowers(parts_);
}

CommitLogOffset Shift::OldestNeeded() const {
  if (!parts_.role.master()) return CommitLogOffset{INT64_MAX};
  return loaded_ ? service_.OldestNeeded() : CommitLogOffset{};
}

void Shift::StartBackground(runtime::Gate& background) {
  runtime::Executor& executor = parts_.runtime.executor();
  executor.Spawn(background, "expire clients",
                 [this](Context& own) { ExpireClients(own, parts_); });
  executor.Spawn(background, "forget recovered ends",
                 [this](Context& own) { parts_.recovered_ends.ForgetInTime(own); });
  executor.Spawn(background, "sample stats", [this](Context& own) { SampleStats(own, parts_); });
  if (!parts_.role.master()) return;
  executor.Spawn(background, "purge deleted topics",
                 [this](Context& own) { PurgeLeftovers(own, parts_); });
  executor.Spawn(background, "record deliveries",
                 [this](Context& own) { RecordDeliveries(own, parts_, service_); });
  service_.StartDuties(background);
}

Result<void> Shift::Serve(Context& ctx, Context& serving, const std::function<void()>& ready) {
  if (parts_.role.master()) RMQ_TRY(service_.Load(ctx));
  loaded_ = true;
  NameServerLink link;
  remoting::Client client(parts_.runtime, &link);
  Peers peers(parts_.config, client);
  parts_.peers = &peers;
  Result<Listeners> listeners = Listen(ctx, parts_, service_);
  if (!listeners.has_value()) {
    parts_.gate.Close(ctx);
    client.Close(ctx);
    return Fail(listeners.error());
  }
  Registration registration(parts_, client, link);
  runtime::Gate background;
  registration.Start(background);
  StartBackground(background);
  ready();

  static_cast<void>(parts_.store.WaitForFailure(serving));
  if (parts_.store.failure().has_value()) {
    parts_.recovered_ends.DiskHasFailed(ctx, parts_.runtime, parts_.config.store_root);
  }

  // Leaving: nobody is sent here any more, then those who are here are sent away, then what was
  // accepted is finished and answered. For another role the next shift registers in a moment.
  background.Close(ctx);
  if (!parts_.replication.shifts().over().cancelled()) {
    Context timed = ctx.WithTimeout(kUnregisterTimeout);
    registration.UnregisterEverywhere(timed);
  }
  // A client that gets GO_AWAY connects anew. It must not be sent away a second time.
  listeners->StopAccepting(ctx);
  service_.SendClientsAway();
  {
    // Who has changed a table learns whether that has taken effect.
    Context timed = ctx.WithTimeout(kDrainTimeout);
    static_cast<void>(parts_.metadata.log().AwaitProposed(timed));
  }
  parts_.gate.Close(ctx);
  if (parts_.role.master()) {
    Context timed = ctx.WithTimeout(kDrainTimeout);
    service_.FinishSends(timed);
    service_.FinishDuties(timed);
  }
  HandOverOffsets(ctx, parts_);
  Context briefly = ctx.WithTimeout(kLastPullsTimeout);
  service_.WaitForLastPulls(briefly);
  listeners->Close(ctx);
  client.Close(ctx);
  HandOverOffsets(ctx, parts_);  // Older clients commit until their connections close.
  return {};
}

}  // namespace rmq::broker
