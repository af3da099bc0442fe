#include "broker/role_session.h"

#include <utility>

#include "base/assert.h"
#include "remoting/network_executors.h"

namespace rmq::broker {
namespace {

constexpr seconds kUnregisterTimeout{3};
constexpr seconds kDrainTimeout{10};
constexpr milliseconds kLastPullsTimeout{500};
constexpr seconds kClientScanInterval{10};
constexpr seconds kProgressInterval{1};
constexpr seconds kLongestFailover{10};
// Less than a DLedger leader waits for the end of its session.
constexpr milliseconds kHandOverTimeout{400};

void SampleStats(Context& ctx, BrokerCore& core) {
  do {
    const runtime::Clock& clock = core.runtime.clock();
    const WallTime now = clock.WallNow();
    const milliseconds offset = clock.LocalOffset(now);
    core.stats.broker.Sample(core.store->Stats(), ctx.Now(), WallTime{now.ms + offset.count()});
    static_cast<void>(core.stats.traffic.Sample(ctx));
    core.stats.dropped.LogSuppressed();
  } while (ctx.SleepFor(BrokerStats::kSamplePeriod).has_value());
  core.stats.dropped.LogSuppressed();
}

Result<void> ExpireClients(Context& ctx, BrokerCore& core, bool is_master) {
  for (;;) {
    RMQ_TRY(ctx.SleepFor(kClientScanInterval));
    const milliseconds limit(core.config.channel_expired_timeout_ms);
    const Tick now = ctx.Now();
    if (now - Tick{} > limit) {
      RMQ_TRY(core.clients.ExpireBefore(ctx, Tick{(now - Tick{} - limit).count()}));
    }
    if (!is_master) continue;
    if (!core.metadata.log().HasProposalFor(core.metadata.queue_locks())) {
      RMQ_TRY(core.metadata.queue_locks().ReleaseLapsed(ctx));
    }
    Subscriptions& subscriptions = core.metadata.subscriptions();
    RMQ_TRY(subscriptions.ExpireInherited(ctx, core.metadata.grace_periods(), limit));
    if (!core.metadata.log().HasProposalFor(subscriptions)) RMQ_TRY(subscriptions.RecordAll(ctx));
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

// CATALOG-5. False after an ordinary failover, which must not wait for another group.
bool WasAway(const BrokerCore& core) {
  const std::optional<Tick> lost_at = core.replication->master_lost_at();
  return !core.config.ha.elects() || !lost_at.has_value() ||
         core.runtime.clock().Now() - *lost_at > kLongestFailover;
}

}  // namespace

RoleSession::RoleSession(BrokerCore& core, Frontend& frontend, NameServerLink& link,
                         const ha::Role& role, IpAddress address, std::string host_name)
    : core_(core),
      frontend_(frontend),
      self_{.runtime = core.runtime,
            .config = core.config,
            .requests = requests_,
            .memory = core.memory,
            .role = role,
            .store_host = {address, static_cast<uint16_t>(core.config.listen_port)},
            .host_name = std::move(host_name)},
      link_(link),
      peers_(core.runtime, core.config, link.client()),
      service_(core, self_, peers_) {}

store::Pin RoleSession::OldestNeeded() const {
  return self_.role.master() ? service_.background().OldestNeeded() : store::Pin{};
}

void RoleSession::StartBackground(runtime::Gate& background) {
  RMQ_ASSERT(!self_.role.master() || core_.metadata.log().is_master());
  runtime::Executor& executor = core_.runtime.executor();
  executor.Spawn(background, "expire clients", [this](Context& own) {
    static_cast<void>(ExpireClients(own, core_, self_.role.master()));
  });
  executor.Spawn(background, "rewinds", [this](Context& own) { core_.rewinder.Run(own); });
  executor.Spawn(background, "watch filters",
                 [this](Context& own) { service_.filter_watch().Run(own); });
  executor.Spawn(background, "sample stats", [this](Context& own) { SampleStats(own, core_); });
  if (!self_.role.master()) return;
  core_.metadata.subscriptions().RecordConnected();  // HA-45
  executor.Spawn(background, "record deliveries",
                 [this](Context& own) { RecordDeliveries(own, core_, service_); });
  service_.StartMasterWork(background);
}

// META-10: the next master begins where the consumers are.
void RoleSession::HandOverOffsets(Context& ctx) {
  if (!self_.role.master() || core_.store->failure().has_value()) return;
  Context timed = ctx.WithTimeout(kHandOverTimeout);
  const bool has_usage = service_.usage().RecordLast();  // USAGE-4
  if (!core_.metadata.FlushOffsets(timed).has_value()) return;
  if (has_usage && !core_.metadata.log().AwaitProposed(timed).has_value()) return;
  core_.replication->AwaitSlaves(timed, core_.metadata.log().applied_offset());
}

// REQUIRES: the service is given no more work.
void RoleSession::FinishRequests(Context& ctx) {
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
}

Result<void> RoleSession::Serve(Context& ctx, Context& serving,
                                const std::function<void()>& ready) {
  const Result<uint16_t> port = [&]() -> Result<uint16_t> {
    if (self_.role.master()) RMQ_TRY(service_.LoadAsMaster(ctx));
    return frontend_.Listen(ctx);
  }();
  if (!port.has_value()) {
    requests_.Close(ctx);
    link_.client().Close(ctx);
    return Fail(port.error());
  }
  self_.store_host.port = *port;
  Registration registration(self_, core_.metadata.topics(), core_.announcements, *core_.replication,
                            service_.filter_servers(), link_);
  runtime::Gate background;
  if (!self_.role.master() || service_.catalog().Prepare(serving, WasAway(core_)).has_value()) {
    registration.Start(background);
    StartBackground(background);
    frontend_.Attach(service_);
    ready();
  }

  static_cast<void>(core_.store->WaitForFailure(serving));
  if (core_.store->failure().has_value()) {
    core_.last_run.DiskHasFailed(ctx);
  }

  const bool role_changes = core_.replication->role_sessions().over().cancelled();
  // HA-81: the connections go on, and their requests wait for the next session.
  if (role_changes && core_.config.ha.elects() && !core_.store->failure().has_value()) {
    frontend_.Suspend();
    background.Close(ctx);
    FinishRequests(ctx);
    service_.AnswerHeldPulls(ctx);
    frontend_.Detach();
    return {};
  }

  // Leaving: nobody is sent here any more, then those who are here are sent away, then what was
  // accepted is finished and answered. For another role the next session registers in a moment.
  background.Close(ctx);
  if (!role_changes) {
    Context timed = ctx.WithTimeout(kUnregisterTimeout);
    registration.UnregisterEverywhere(timed);
  }
  // A client that gets GO_AWAY connects anew. It must not be sent away a second time.
  frontend_.StopAccepting(ctx);
  service_.SendClientsAway();
  frontend_.StopForwarding(ctx);
  FinishRequests(ctx);
  Context briefly = ctx.WithTimeout(kLastPullsTimeout);
  service_.WaitForLastPulls(briefly);
  frontend_.Close(ctx);
  frontend_.Detach();
  link_.client().Close(ctx);
  HandOverOffsets(ctx);  // Older clients commit until their connections close.
  return {};
}

}  // namespace rmq::broker
