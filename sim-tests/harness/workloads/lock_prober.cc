#include "harness/workloads/lock_prober.h"

#include <fmt/format.h>

#include "harness/occasions.h"
#include "wire/client_bodies.h"

namespace rmq::simtest {
namespace {

constexpr milliseconds kMeanTimeToLock{300};
constexpr seconds kLockTimeout{1};
// BROKER-35 says 60 s. The rest is for clocks that drift.
constexpr seconds kLockLasts{50};

}  // namespace

LockProber::LockProber(Cluster& cluster, Oracle& oracle)
    : cluster_(cluster),
      sim_(cluster.sim()),
      oracle_(oracle),
      person_(sim_, "lock-prober"),
      locks_(cluster.broker_count()) {}

void LockProber::Start() {
  person_.Start([this](Context& ctx, runtime::Runtime& runtime) { Work(ctx, runtime); });
}

void LockProber::Work(Context& ctx, runtime::Runtime& runtime) {
  const auto client = MakeAdminClient(cluster_, runtime);
  sim::Draws& draws = sim_.draws();
  while (
      ctx.SleepFor(DrawPause(draws, "locks: pause", sim::kNoObject, kMeanTimeToLock)).has_value()) {
    const auto node =
        static_cast<int>(draws.Draw("locks: node", sim::kNoObject, cluster_.node_count()));
    const uint64_t action = draws.Draw("locks: action", sim::kNoObject, 6);
    const int broker = cluster_.BrokerOf(node);
    if (!DrawHappens(draws, "locks: happens")) continue;
    Context timed = ctx.WithTimeout(kLockTimeout);
    if (action == 5) {
      Release(timed, *client, broker);
    } else {
      Acquire(timed, *client, action < 3 ? cluster_.MasterOf(broker) : node);
    }
  }
  client->Close(ctx);
}

// The bodies of both requests have the same fields.
wire::RemotingCommand LockProber::MakeLockRequest(wire::RequestCode code, int broker,
                                                  const std::string& client_id) const {
  wire::RemotingCommand request = wire::MakeRequest(code);
  request.body = Bytes::Copy(wire::ToJson(wire::LockBatchRequestBody{
      .client_id = client_id,
      .consumer_group = fmt::format("lockers-{}", locks_[broker].group_number),
      .mq_set = {{.topic = "t0", .broker_name = Cluster::BrokerName(broker), .queue_id = 0}}}));
  return request;
}

void LockProber::Acquire(Context& ctx, client::ClientInstance& client, int node) {
  const int broker = cluster_.BrokerOf(node);
  Lock& lock = locks_[broker];
  const std::string client_id = fmt::format("locker-{}", client_count_++);
  const Tick began = sim_.Now();
  const int stops_alone = cluster_.StopsAlone(node);
  const auto answer = Call(ctx, client, cluster_.node_at(node),
                           MakeLockRequest(wire::RequestCode::kLockBatchMq, broker, client_id));
  const auto body = answer.has_value() ? wire::FromJson<wire::LockBatchResponseBody>(answer->body)
                                       : Fail(answer.error());
  if (!body.has_value() || body->lock_ok_mq_set.empty()) {
    if (!lock.grant.has_value()) ++lock.group_number;
    return;
  }
  const std::string& member = cluster_.broker_machine(node).name();
  RMQ_LOG(sim_.runtime().log(), kInfo, "swarm", "{} grants a lock to {}", member, client_id);
  const auto earlier =
      std::exchange(lock.grant, Grant{client_id, node, {began, sim_.Now()}, stops_alone});
  if (!earlier.has_value() || sim_.Now() >= earlier->request.from + kLockLasts ||
      oracle_.MayBeUndone(Cluster::BrokerName(broker), earlier->request)) {
    return;
  }
  // META-11: the wall clock says how long such a broker was stopped.
  if (!sim_.clocks_are_good() && cluster_.StopsAlone(earlier->node) > earlier->stops_alone) return;
  oracle_.Report("I8",
                 fmt::format("{} grants {} a lock that {} has granted to {}", member, client_id,
                             cluster_.broker_machine(earlier->node).name(), earlier->client_id));
}

// If the release fails, the next Acquire is refused and moves on to another group.
void LockProber::Release(Context& ctx, client::ClientInstance& client, int broker) {
  const std::optional<Grant> grant = std::exchange(locks_[broker].grant, std::nullopt);
  if (!grant.has_value()) return;
  static_cast<void>(
      Tell(ctx, client, cluster_.broker_at(broker),
           MakeLockRequest(wire::RequestCode::kUnlockBatchMq, broker, grant->client_id)));
}

}  // namespace rmq::simtest
