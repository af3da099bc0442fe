#include "broker/role_session.h"

#include <utility>

#include "remoting/network_executors.h"
#include "remoting/server.h"

namespace rmq::broker {
namespace {

constexpr seconds kUnregisterTimeout{3};
constexpr seconds kDrainTimeout{10};
constexpr milliseconds kLastPullsTimeout{500};
constexpr seconds kClientScanInterval{10};
constexpr seconds kProgressInterval{1};
// Less than a DLedger leader waits for the end of its session.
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

Result<Listeners> Listen(Context& ctx, BrokerCore& core, BrokerService& service) {
  RMQ_TRY(const IpAddress ip, IpAddress::Parse(core.config.bind_address));
  const auto port = static_cast<uint16_t>(core.config.listen_port);
  const remoting::ServerOptions options{
      .connection = {.idle_timeout = seconds(core.config.idle_seconds), .executors = &core.network},
      .max_connections = static_cast<size_t>(core.config.max_connections)};
  Listeners listeners;
  RMQ_TRY(listeners.main,
          remoting::Server::Listen(ctx, core.runtime, {ip, port}, service, options));
  if (port > 2) {
    auto fast = remoting::Server::Listen(ctx, core.runtime, {ip, static_cast<uint16_t>(port - 2)},
                                         service, options);
    if (!fast.has_value()) {
      listeners.Close(ctx);
      return Fail(WithContext(fast.error(), "the port two below listenPort"));
    }
    listeners.fast = std::move(*fast);
  }
  return listeners;
}

void SampleStats(Context& ctx, BrokerCore& core) {
  do {
    const runtime::Clock& clock = core.runtime.clock();
    const WallTime now = clock.WallNow();
    const milliseconds offset = clock.LocalOffset(now);
    core.stats.broker.Sample(core.store->Stats(), ctx.Now(), WallTime{now.ms + offset.count()});
    core.stats.traffic.Sample();
    core.stats.dropped.LogSuppressed();
  } while (ctx.SleepFor(BrokerStats::kSamplePeriod).has_value());
  core.stats.dropped.LogSuppressed();
}

void ExpireClients(Context& ctx, BrokerCore& core, bool is_master) {
  while (ctx.SleepFor(kClientScanInterval).has_value()) {
    const milliseconds limit(core.config.channel_expired_timeout_ms);
    const Tick now = ctx.Now();
    if (now - Tick{} > limit) core.clients.ExpireBefore(Tick{(now - Tick{} - limit).count()});
    if (!is_master) continue;
    if (!core.metadata.log().HasProposalFor(core.metadata.queue_locks()))
      core.metadata.queue_locks().ReleaseLapsed();
    Subscriptions& subscriptions = core.metadata.subscriptions();
    if (!core.metadata.log().HasProposalFor(subscriptions)) subscriptions.RecordAll();
  }
}

void RecordDeliveries(Context& ctx, BrokerCore& core, const BrokerService& service) {
  DeliveryProgress& deliveries = core.metadata.deliveries();
  while (ctx.SleepFor(kProgressInterval).has_value()) {
    if (core.replication->has_had_replicas() && !core.metadata.log().HasProposalFor(deliveries)) {
      deliveries.Record(service.Progress());
    }
  }
}

// Changes of the configuration reach the parts that keep something of their own for a key.
void ConnectFollowers(BrokerCore& core) {
  BrokerConfig& config = core.config;
  config.followers.flush_mode.Connect(
      [&core, &config] { core.store->SetFlushMode(config.flush_mode_of_store()); },
      [&core](Context& ctx, std::string_view value) {
        return value == kSyncFlush ? Result<void>() : core.recovered_ends.BeginAsyncFlush(ctx);
      });
  config.followers.store_limits.Connect([&core, &config] {
    core.store->SetLimits(config.ToStoreOptions(core.runtime.machine_memory()));
    core.store->SetLongestWait(config.longest_wait());
    core.network.FollowFrameSizes();
  });
  config.followers.retention.Connect(
      [&core, &config] { core.store->SetRetention(config.ToRetentionOptions()); });
  config.followers.topics.Connect([&core] { core.metadata.topics().AddSystemTopics(); });
  config.followers.permission.Connect([&core] { core.metadata.topics().RegistrationChanged(); });
  config.followers.registration.Connect([&core] { core.metadata.topics().changed().NotifyAll(); });
  config.followers.persistence.Connect([&core] { core.metadata.IntervalChanged(); });
}

}  // namespace

RoleSession::RoleSession(BrokerCore& core, const ha::Role& role, IpAddress address,
                         std::string host_name)
    : core_(core),
      self_{.runtime = core.runtime,
            .config = core.config,
            .requests = requests_,
            .role = role,
            .store_host = {address, static_cast<uint16_t>(core.config.listen_port)},
            .host_name = std::move(host_name)},
      client_(core.runtime, &link_),
      peers_(core.config, client_),
      service_(core, self_, peers_) {
  ConnectFollowers(core_);
}

CommitLogOffset RoleSession::OldestNeeded() const {
  return self_.role.master() ? service_.background().OldestNeeded() : CommitLogOffset{INT64_MAX};
}

void RoleSession::StartBackground(runtime::Gate& background) {
  runtime::Executor& executor = core_.runtime.executor();
  executor.Spawn(background, "expire clients",
                 [this](Context& own) { ExpireClients(own, core_, self_.role.master()); });
  executor.Spawn(background, "forget recovered ends",
                 [this](Context& own) { core_.recovered_ends.ForgetInTime(own); });
  executor.Spawn(background, "sample stats", [this](Context& own) { SampleStats(own, core_); });
  if (!self_.role.master()) return;
  executor.Spawn(background, "record deliveries",
                 [this](Context& own) { RecordDeliveries(own, core_, service_); });
  service_.StartMasterWork(background);
}

// META-10: the next master begins where the consumers are.
void RoleSession::HandOverOffsets(Context& ctx) {
  if (!self_.role.master() || core_.store->failure().has_value()) return;
  Context timed = ctx.WithTimeout(kHandOverTimeout);
  if (!core_.metadata.FlushOffsets(timed).has_value()) return;
  core_.replication->AwaitSlaves(timed, core_.metadata.log().applied_offset());
}

Result<void> RoleSession::Serve(Context& ctx, Context& serving,
                                const std::function<void()>& ready) {
  Result<Listeners> listeners = [&]() -> Result<Listeners> {
    if (self_.role.master()) RMQ_TRY(service_.background().Load(ctx));
    return Listen(ctx, core_, service_);
  }();
  if (!listeners.has_value()) {
    requests_.Close(ctx);
    client_.Close(ctx);
    return Fail(listeners.error());
  }
  self_.store_host.port = listeners->main->local().port;
  Registration registration(self_, core_.metadata.topics(), core_.announcements, *core_.replication,
                            service_.filter_servers(), client_, link_);
  runtime::Gate background;
  registration.Start(background);
  StartBackground(background);
  ready();

  static_cast<void>(core_.store->WaitForFailure(serving));
  if (core_.store->failure().has_value()) {
    core_.recovered_ends.DiskHasFailed(ctx, core_.runtime, core_.config.store_root);
  }

  // Leaving: nobody is sent here any more, then those who are here are sent away, then what was
  // accepted is finished and answered. For another role the next session registers in a moment.
  background.Close(ctx);
  if (!core_.replication->role_sessions().over().cancelled()) {
    Context timed = ctx.WithTimeout(kUnregisterTimeout);
    registration.UnregisterEverywhere(timed);
  }
  // A client that gets GO_AWAY connects anew. It must not be sent away a second time.
  listeners->StopAccepting(ctx);
  service_.SendClientsAway();
  {
    // Who has changed a table learns whether that has taken effect.
    Context timed = ctx.WithTimeout(kDrainTimeout);
    static_cast<void>(core_.metadata.log().AwaitProposed(timed));
  }
  requests_.Close(ctx);
  if (self_.role.master()) {
    Context timed = ctx.WithTimeout(kDrainTimeout);
    service_.FinishSends(timed);
    service_.background().Finish(timed);
  }
  HandOverOffsets(ctx);
  Context briefly = ctx.WithTimeout(kLastPullsTimeout);
  service_.WaitForLastPulls(briefly);
  listeners->Close(ctx);
  client_.Close(ctx);
  HandOverOffsets(ctx);  // Older clients commit until their connections close.
  return {};
}

}  // namespace rmq::broker
