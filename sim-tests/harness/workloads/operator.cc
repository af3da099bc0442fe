#include "harness/workloads/operator.h"

#include <algorithm>

#include "harness/occasions.h"

namespace rmq::simtest {
namespace {

constexpr milliseconds kOperatorsPause{1500};  // mean, between two things it does

}  // namespace

Operator::Operator(Cluster& cluster, Oracle& oracle, std::vector<std::string> groups)
    : cluster_(cluster),
      sim_(cluster.sim()),
      oracle_(oracle),
      groups_(std::move(groups)),
      person_(sim_, "operator") {}

void Operator::Start() {
  person_.Start([this](Context& ctx, runtime::Runtime& runtime) { Work(ctx, runtime); });
}

bool Operator::IsWatched(const std::string& group) const {
  return std::ranges::find(groups_, group) != groups_.end();
}

void Operator::Work(Context& ctx, runtime::Runtime& runtime) {
  auto client = MakeAdminClient(cluster_, runtime);
  sim::Draws& draws = sim_.draws();
  for (;;) {
    const nanoseconds pause = DrawPause(draws, "operator: pause", sim::kNoObject, kOperatorsPause);
    if (!ctx.SleepFor(pause).has_value()) break;
    const auto broker =
        static_cast<int>(draws.Draw("operator: broker", sim::kNoObject, cluster_.broker_count()));
    const bool expires = draws.Draw("operator: expires", sim::kNoObject, 3) == 2;
    if (expires && oracle_.messages_expire()) {
      for (const int node : cluster_.NodesOf(broker)) {
        (void)ExpireMessages(ctx, *client, cluster_.node_at(node));
      }
    }
    cluster_.witness().CheckWaitingMessages();
    const bool resets = draws.Draw("operator: resets", sim::kNoObject, 25) == 24;
    if (resets) (void)ResetOne(ctx, *client, broker);
    (void)Look(ctx, *client, broker);
  }
  client->Close(ctx);
}

Result<void> Operator::ResetOne(Context& ctx, client::ClientInstance& client, int number) {
  const BrokerAt broker = cluster_.broker_at(number);
  RMQ_TRY(auto committed, FetchCommitted(ctx, client, broker));
  std::erase_if(committed, [&](const auto& entry) { return !IsWatched(entry.first.first); });
  if (committed.empty()) return {};
  const uint64_t which =
      sim_.draws().Draw("operator: resets which", sim::kNoObject, committed.size());
  const auto& [group, queue] = std::next(committed.begin(), static_cast<ptrdiff_t>(which))->first;
  return ResetToBegin(ctx, client, broker, queue.topic, group);
}

Result<void> Operator::Look(Context& ctx, client::ClientInstance& client, int number) {
  const BrokerAt broker = cluster_.broker_at(number);
  RMQ_TRY(const auto committed, FetchCommitted(ctx, client, broker));
  for (const auto& [place, offset] : committed) {
    if (IsWatched(place.first)) oracle_.Committed(place.first, place.second, offset);
  }
  return {};
}

void Operator::CheckAll(Context& ctx) {
  AskEachBroker(
      ctx, cluster_, oracle_, "operator",
      [&](client::ClientInstance& client, int broker) { return Look(ctx, client, broker); });
}

void Operator::SetReservedHours(Context& ctx, int hours) {
  AskEachBroker(ctx, cluster_, oracle_, "operator",
                [&](client::ClientInstance& client, int broker) -> Result<void> {
                  for (const int node : cluster_.NodesOf(broker)) {
                    RMQ_TRY(simtest::SetReservedHours(ctx, client, cluster_.node_at(node), hours));
                  }
                  return {};
                });
}

}  // namespace rmq::simtest
