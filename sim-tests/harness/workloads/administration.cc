#include "harness/workloads/administration.h"

#include <algorithm>

#include "harness/model/metadata_rule.h"
#include "harness/occasions.h"
#include "harness/retry.h"
#include "harness/workloads/administrator.h"
#include "runtime/gate.h"

namespace rmq::simtest {

struct AdminAction {
  enum class Use : uint8_t { kSwarm, kSwarmAndGrowth, kTour };

  const char* name;
  Administrator::Action action;
  int weight;
  Use use = Use::kSwarm;
};

namespace {

using enum AdminAction::Use;

constexpr int kAdministrators = 3;
constexpr milliseconds kMeanTimeToAdminAction{300};
constexpr uint64_t kActionsPerReset = 32;
constexpr microseconds kLatestResetOfAction{8000};

constexpr auto kAdminActions = std::to_array<AdminAction>({
    {"read the tables", &Administrator::ReadTables, 3},
    {"change a topic", &Administrator::ChangeTopic, 8, kSwarmAndGrowth},
    {"send to a topic", &Administrator::SendToOwnTopic, 8},
    {"delete a topic", &Administrator::DeleteTopic, 4, kSwarmAndGrowth},
    {"create a topic in the cluster", &Administrator::CreateTopicInCluster, 1},
    {"change a consumer group", &Administrator::ChangeGroup, 5, kSwarmAndGrowth},
    {"change a consumer group in a topic", &Administrator::ChangeGroupInTopic, 2},
    {"delete a consumer group", &Administrator::DeleteGroup, 3, kSwarmAndGrowth},
    {"change a user", &Administrator::ChangeUser, 3, kSwarmAndGrowth},
    {"change policies", &Administrator::ChangePolicies, 2, kSwarmAndGrowth},
    {"try a permission at a broker", &Administrator::TryPermissionAtBroker, 6, kSwarmAndGrowth},
    {"try a permission elsewhere", &Administrator::TryPermissionAtOtherServer, 3, kSwarmAndGrowth},
    {"edit the ACL files", &Administrator::EditAclFiles, 0},
    {"limit rates", &Administrator::LimitRates, 0},
    {"reset offsets", &Administrator::ResetOffsets, 6},
    {"commit an offset", &Administrator::CommitForASecond, 2},
    {"lock queues", &Administrator::Lock, 12},
    {"clean up", &Administrator::Clean, 1},
    {"change a setting", &Administrator::ChangeSetting, 1},
    {"change a key", &Administrator::ChangeKey, 4},
    {"wipe a write permission", &Administrator::WipeWritePermission, 1},
    {"read a page", &Administrator::ReadPage, 1, kTour},
    {"compare the views of a queue", &Administrator::CompareViewsOfQueue, 2, kTour},
    {"view a new message", &Administrator::ViewNewMessage, 5, kTour},
    {"join and leave", &Administrator::JoinAndLeave, 1, kTour},
    {"trace a message", &Administrator::TraceMessage, 1, kTour},
    {"ask about the workload", &Administrator::AskAboutWorkload, 10, kTour},
    {"compare the views of a replica group", &Administrator::CompareViewsOfReplicaGroup, 1, kTour},
    {"compare snapshots", &Administrator::CompareSnapshots, 4, kTour},
    {"count traffic", &Administrator::CountTraffic, 0, kTour},
});

// Takes `action` in a healed cluster.
void InsistOn(Context& ctx, Scene& scene, Administrator& administrator, const AdminAction& action,
              int broker) {
  sim::Draws& draws = scene.cluster.sim().draws();
  const Result<void> done = WithRetries(ctx, [&] {
    const uint64_t choices = draws.Draw("admin: last choices", sim::kNoObject, UINT64_MAX);
    return administrator.Take(action.action, {broker, choices});
  });
  if (done.has_value()) return;
  scene.oracle.Report("I15", fmt::format("an administrator can't {} at {}: {}", action.name,
                                         Cluster::BrokerName(broker), done.error().ToString()));
}

}  // namespace

std::vector<int> Administration::Brokers() const {
  std::vector<int> brokers;
  for (int broker = 0; broker < scene_.cluster.broker_count(); ++broker) {
    if (present_ == nullptr || present_->contains(broker)) brokers.push_back(broker);
  }
  return brokers;
}

bool Administration::Takes(const AdminAction& action) const {
  if (only_compares_) return action.use == kTour;
  return action.use == kSwarmAndGrowth || (action.use == kSwarm && present_ == nullptr);
}

void Administration::Run(Context& ctx) {
  program_.Start([this](Context& main, runtime::Runtime& runtime) {
    runtime::TaskGroup administrators(main);
    for (int number = 0; number < kAdministrators; ++number) {
      administrators.Spawn("administer", [&, number](Context& own) { Work(own, runtime, number); });
    }
    administrators.Wait();
  });
  (void)ctx.SleepUntil(kNever);
  is_over_ = true;
}

void Administration::Work(Context& ctx, runtime::Runtime& runtime, int number) {
  Cluster& cluster = scene_.cluster;
  sim::Simulation& sim = cluster.sim();
  sim::Draws& draws = sim.draws();
  std::vector<Administrator::Action> actions;
  for (const AdminAction& one : kAdminActions) {
    if (Takes(one)) actions.insert(actions.end(), one.weight, one.action);
  }
  const nanoseconds mean = kMeanTimeToAdminAction * (present_ == nullptr ? 1 : 5);
  Administrator administrator(ctx, scene_, runtime, number, present_ != nullptr);
  while (ctx.SleepFor(DrawPause(draws, "admin: pause", number, mean)).has_value()) {
    const Administrator::Action action =
        actions[draws.Draw("admin: action", number, actions.size())];
    const std::vector<int> brokers = Brokers();
    const int broker = brokers[draws.Draw("admin: broker", number, 6) % brokers.size()];
    const uint64_t choices = draws.Draw("admin: choices", number, UINT64_MAX);
    const bool resets = draws.Draw("admin: reset", number, kActionsPerReset) == 1;
    const microseconds reset_after(
        draws.Draw("admin: reset after", number, kLatestResetOfAction.count()));
    const bool happens = DrawHappens(draws, "admin: happens", number);
    (void)administrator.RestoreWritePermission();
    if (is_over_ && administrator.wiped.empty()) break;
    if (is_over_ || !happens) continue;
    if (resets) {
      sim.scheduler().After(reset_after, [this, &cluster, &sim, broker] {
        sim.ResetConnections(program_.machine(), cluster.broker_machine(cluster.MasterOf(broker)));
        sim.ResetConnections(program_.machine(), cluster.name_server_machine(0));
      });
    }
    (void)administrator.Take(action, {broker, choices});
  }
  administrator.Close();
}

void Administration::Finish(Context& ctx) {
  program_.Kill();
  Administrator last(ctx, scene_, scene_.cluster.sim().runtime(), kAdministrators,
                     present_ != nullptr);
  for (const AdminAction& action : kAdminActions) {
    if (Takes(action)) InsistOn(ctx, scene_, last, action, Brokers().back());
  }
  // A wipe without a response may have taken effect after the call that should undo it.
  for (int server = 0; server < scene_.cluster.name_server_count() && present_ == nullptr;
       ++server) {
    last.wiped.emplace(server, Brokers().back());
  }
  InsistOn(ctx, scene_, last, {"undo a wipe", &Administrator::RestoreWritePermission, 0},
           Brokers().back());
  last.Close();
}

void Administration::CheckAll(Context& ctx) {
  scene_.model.rule<MetadataRule>().CatalogHasSettled();
  Administrator last(ctx, scene_, scene_.cluster.sim().runtime(), kAdministrators,
                     present_ != nullptr);
  // ORACLE-95: a change without a response that one replica group shows must be at the others, too.
  for (int pass = 0; pass < (present_ == nullptr ? 1 : 2); ++pass) {
    for (const int broker : Brokers()) InsistOn(ctx, scene_, last, kAdminActions.front(), broker);
  }
  const int any = Brokers().front();
  InsistOn(ctx, scene_, last, {"read the keys", &Administrator::ReadKeys, 0}, any);
  if (present_ == nullptr) {
    InsistOn(ctx, scene_, last, {"find the right routes", &Administrator::CompareRoutes, 0}, any);
  }
  last.Close();
}

}  // namespace rmq::simtest
