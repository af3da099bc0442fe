#include "harness/growth.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "client/admin/admin.h"
#include "client/admin/admin_catalog.h"
#include "client/admin/admin_targets.h"
#include "client/admin/drain.h"
#include "client/admin/spread.h"
#include "harness/cluster/broker_view.h"
#include "harness/cluster/knobs.h"
#include "harness/cluster/users.h"
#include "harness/occasions.h"
#include "harness/retry.h"
#include "harness/workloads/administrator.h"
#include "runtime/gate.h"
#include "wire/access_bodies.h"

namespace rmq::simtest {
namespace {

constexpr int kGrownGroups = 3;
constexpr const char* kGrowingCluster = "sim";
// Faults end by then, so that a drain finds a moment in which all groups answer.
constexpr seconds kGrowthStorm{150};
constexpr seconds kGrowthStepTimeout{600};
constexpr seconds kMeanPauseOfGrowth{5};
// A master that has lost its keeper in silence notices that after 8 s.
constexpr seconds kCatalogSettles{20};

client::BrokerGroupName NameOfGroup(int broker) {
  return {kGrowingCluster, Cluster::BrokerName(broker)};
}

// CATALOG-10: a user at a replica group that is about to join, and in the catalog. The password "-"
// deletes it, and an empty one leaves it out. Only the first row is no difference.
struct UserOnBothSides {
  const char* name;
  std::array<wire::UserInfo, 2> sides;
};
const UserOnBothSides kUsersOfAJoin[] = {
    {"same", {{{.password = "a"}, {.password = "a"}}}},
    {"password", {{{.password = "a"}, {.password = "b"}}}},
    {"type", {{{.password = "a", .user_type = "Super"}, {.password = "a", .user_type = "Normal"}}}},
    {"status", {{{.password = "a"}, {.password = "a", .user_status = "disable"}}}},
    {"own", {{{.password = "a"}, {}}}},
    {"foreign", {{{}, {.password = "a"}}}},
    {"deleted", {{{.password = "a"}, {.password = "-"}}}}};

void StopAndSetAlone(Cluster& cluster, int broker, bool stands_alone) {
  for (const int node : cluster.NodesOf(broker)) {
    sim::Disk& disk = cluster.broker_machine(node).disk();
    stands_alone ? disk.WriteFile(kStandsAloneFile, "") : (void)disk.RemoveFile(kStandsAloneFile);
    cluster.StopBroker(node);
  }
}

Result<void> SetUsersOfAJoin(Context& ctx, client::ClientInstance& client, const BrokerAt& broker,
                             const std::string& prefix, size_t side) {
  using enum wire::RequestCode;
  for (const auto& [name, sides] : kUsersOfAJoin) {
    const wire::UserInfo& user = sides.at(side);
    const auto tell = [&](wire::RequestCode code) {
      wire::RemotingCommand request =
          wire::MakeRequest(code, wire::UserRequestHeader{prefix + name});
      request.body = Bytes::Copy(wire::EncodeUserInfo(user));
      return Tell(ctx, client, broker, std::move(request));
    };
    if (user.password.empty() || (user.password != "-" && tell(kAuthCreateUser).has_value()))
      continue;
    RMQ_TRY(tell(user.password == "-" ? kAuthDeleteUser : kAuthUpdateUser));
  }
  return {};
}

}  // namespace

ClusterOptions DrawGrowingCluster(sim::Draws& draws, ClusterOptions options) {
  constexpr std::array<GroupShape, 3> kShapes = {
      {{}, {GroupMode::kDLedger, 3}, {GroupMode::kController, 2}}};
  options.brokers = kGrownGroups;
  options.closed = true;
  for (int broker = 0; broker < kGrownGroups; ++broker) {
    options.shapes.push_back(kShapes.at(draws.Draw("growth: group", broker, kShapes.size())));
    if (options.shapes.back().has_controllers()) options.controllers = 3;
  }
  options.broker_keys.insert(options.broker_keys.end(),
                             {{"catalogBrokerName", Cluster::BrokerName(0)},
                              {"autoCreateTopicEnable", "false"},
                              // A transaction that was given up keeps a drain from its end.
                              {"transactionCheckMax", "1000"},
                              {"mappedFileSizeCommitLog", "65536"}});
  DrawAccessKeys(draws, options);
  return options;
}

Growth::Growth(Cluster& cluster, Workload& workload)
    : cluster_(cluster),
      workload_(workload),
      client_(MakeAdminClient(cluster, cluster.sim().runtime(), "growth")),
      faults_(cluster),
      administration_(workload.scene(), &faults_.present()),
      operator_(workload.scene()) {}

void Growth::Run(Context& ctx) {
  runtime::Executor& executor = ctx.executor();
  runtime::Gate lasting;
  runtime::Gate storm;
  cluster_.controllers().StartAll();
  for (int i = 0; i < cluster_.name_server_count(); ++i) cluster_.StartNameServer(i);
  faults_.AddGroup(0);
  executor.Spawn(lasting, "supervise", [this](Context& own) { faults_.Supervise(own); });
  executor.Spawn(lasting, "watch", [this](Context& own) { cluster_.WatchGroups(own); });
  Insist(ctx, "setting up", [&] { return workload_.SetUp(ctx, *client_, 0); });
  workload_.LocksMayBeLost();
  workload_.StartConsumers();
  workload_.StartProducers();
  operator_.Start([this](int broker) { return faults_.present().contains(broker); });
  // Slow consumers, and new topics that restart the quiet time, may keep a drain from its end.
  executor.Spawn(storm, "changes", [this](Context& own) {
    Context timed = own.WithTimeout(kGrowthStorm);
    administration_.Run(timed);
  });
  executor.Spawn(storm, "proxies", [this](Context& own) {
    Context timed = own.WithTimeout(kGrowthStorm);
    workload_.DisturbProxies(timed);
    (void)timed.SleepUntil(kNever);
    workload_.Heal();
  });
  executor.Spawn(storm, "rollout", [this](Context& own) { workload_.RestartMembers(own); });
  for (const uint64_t stream : {0, 1}) {
    executor.Spawn(storm, "faults", [this, stream](Context& own) {
      Context timed = own.WithTimeout(kGrowthStorm);
      faults_.Strike(timed, stream);
    });
  }

  const bool is_done = Grow(ctx) && Shrink(ctx);

  storm.Close(ctx);
  workload_.StopProducers(ctx, kGrowthStepTimeout);
  static_cast<void>(ctx.SleepFor(kCatalogSettles));
  if (is_done && Insist(ctx, "following the catalog", [&] { return CheckAllFollow(ctx); })) {
    Insist(ctx, "taking the catalog over", [&] { return TakeCatalogOver(ctx); });
    administration_.Finish(ctx);
    static_cast<void>(ctx.SleepFor(kCatalogSettles));
    administration_.CheckAll(ctx);
    Insist(ctx, "reading the catalog's topics", [&] { return ReadTopicsAtLeader(ctx); });
  }
  operator_.Kill();
  workload_.producers().CheckWaitingMessages(ctx, kGrowthStepTimeout);
  // SCALE-21: a moved message is due by the clock of its new group, which may be behind.
  workload_.DrainAndCheck(ctx, kGrowthStepTimeout, /*adds_clock_doubt=*/true);
  workload_.KillClients();
  workload_.StopProxies(ctx);
  lasting.Close(ctx);
  client_->Close(ctx);
  cluster_.StopAll(ctx, kGrowthStepTimeout);
}

bool Growth::Insist(Context& ctx, const std::string& what,
                    const std::function<Result<void>()>& step) {
  const std::string fault = WaitUntilFine(ctx, kGrowthStepTimeout, [&] {
    const Result<void> done = step();
    return done.has_value() ? std::string() : done.error().ToString();
  });
  if (!fault.empty()) cluster_.oracle().Report("I15", fmt::format("{} fails: {}", what, fault));
  RMQ_LOG(cluster_.sim().runtime().log(), kInfo, "swarm", "the operator is done with {}", what);
  return fault.empty();
}

bool Growth::Grow(Context& ctx) {
  sim::Draws& draws = cluster_.sim().draws();
  const std::vector<std::string> topics = workload_.plan().TopicNames();
  for (int broker = 1; broker < kGrownGroups; ++broker) {
    static_cast<void>(ctx.SleepFor(DrawPause(draws, "growth: add", broker, kMeanPauseOfGrowth)));
    if (broker == 2 && draws.Chance("growth: early move", broker, 1, 3))
      Insist(ctx, "moving the catalog", [&] { return MoveCatalogAwayFrom(ctx, 0); });
    if (draws.Chance("growth: own tables", broker, 1, 2) && !JoinWithOwnTables(ctx, broker))
      return false;
    faults_.AddGroup(broker);
    const client::SpreadOptions options{.onto = NameOfGroup(broker),
                                        .topics = {topics.begin(), topics.end()},
                                        .include_ordered = true};
    const auto spread = [&]() -> Result<void> {
      RMQ_TRY(const client::SpreadPlan plan, client::PlanSpread(ctx, *client_, options));
      return client::ApplySpread(ctx, *client_, options, plan);
    };
    if (!Insist(ctx, "spreading onto " + options.onto.broker_name, spread)) return false;
  }
  return true;
}

// SWARM-80. The Model expects the last change of each user, so the catalog's come last.
bool Growth::JoinWithOwnTables(Context& ctx, int broker) {
  const std::string prefix = Cluster::BrokerName(broker) + "-";
  const auto insist = [&](const std::string& what,
                          const std::function<Result<void>(BrokerAt)>& step) {
    return Insist(ctx, what + Cluster::BrokerName(broker), [&] {
      for (const int node : cluster_.NodesOf(broker)) cluster_.StartBroker(node);
      return step(cluster_.broker_at(broker));
    });
  };
  StopAndSetAlone(cluster_, broker, true);
  const auto fill = [&](const BrokerAt& master) -> Result<void> {
    RMQ_TRY(SetTopicVersion(ctx, *client_, master, prefix + "topic", 3));
    RMQ_TRY(SetGroupVersion(ctx, *client_, master, prefix + "group", 3));
    return SetUsersOfAJoin(ctx, *client_, master, prefix, 0);
  };
  const auto contradict = [&](const BrokerAt&) {
    return SetUsersOfAJoin(ctx, *client_, cluster_.broker_at(0), prefix, 1);
  };
  if (!insist("filling ", fill) || !insist("contradicting ", contradict)) return false;
  StopAndSetAlone(cluster_, broker, false);
  const auto compare = [&](const BrokerAt& master) -> Result<void> {
    RMQ_TRY(const auto found,
            client::ManageCatalog(ctx, *client_, master.address, wire::kCompareWithCatalog));
    const std::string text = wire::ToJson(found);
    const bool is_right = std::ranges::all_of(kUsersOfAJoin, [&](const UserOnBothSides& user) {
      return text.contains(prefix + user.name) == (&user != kUsersOfAJoin);
    });
    return is_right && text.contains(prefix + "group") ? Result<void>()
                                                       : Fail(ErrorCode::kUnavailable, text);
  };
  return insist("comparing ", compare) && insist("joining ", [&](const BrokerAt& master) {
           return OutcomeOf(
               client::ManageCatalog(ctx, *client_, master.address, wire::kJoinCatalog));
         });
}

bool Growth::Shrink(Context& ctx) {
  sim::Draws& draws = cluster_.sim().draws();
  const uint64_t leaving = 1 + draws.Draw("growth: groups that go", sim::kNoObject, 2);
  for (uint64_t turn = 0; turn < leaving; ++turn) {
    static_cast<void>(ctx.SleepFor(DrawPause(draws, "growth: drain", turn, kMeanPauseOfGrowth)));
    const int broker = *std::next(faults_.present().begin(),
                                  static_cast<int>(draws.Draw("growth: goes", turn, 2)));
    // The administrators make topics and one consumer group at single replica groups, and use none.
    client::DrainOptions options{.group = NameOfGroup(broker),
                                 .include_ordered = true,
                                 .move = draws.Chance("growth: move", turn, 1, 2),
                                 .quiet = seconds(35),
                                 .ignore = {"topic", "group:guards"}};
    // A light queue may have no reader.
    for (const TopicPlan& topic : workload_.plan().topics) {
      for (uint64_t i = 0; i < kLiteTopics; ++i)
        options.ignore.push_back("unread:" + topic.LightQueue(i));
    }
    const std::string& name = options.group.broker_name;
    const auto drain = [&]() -> Result<void> {
      if (!options.move) RMQ_TRY(MoveCatalogAwayFrom(ctx, broker));
      RMQ_TRY(const client::DrainReport report, client::DrainOnce(ctx, *client_, options));
      if (report.may_go()) return {};
      for (const auto& item : report.left) {
        // No consumer group of the plan reads these lite topics or light queues.
        if (item.kind != "unread" || !item.group.empty()) continue;
        RMQ_TRY(client::PurgeTopic(ctx, *client_, cluster_.broker_at(broker).address, item.topic));
      }
      // Dead letters do not go by waiting, and a wrong clock may hold a timer for an hour.
      options.move |= std::ranges::all_of(report.left, [this](const auto& item) {
        return item.kind == "deadLetters" ||
               (item.kind == "timers" && !cluster_.sim().clocks_are_good());
      });
      return Fail(ErrorCode::kUnavailable, "left: " + wire::ToJson(report.left));
    };
    if (!Insist(ctx, "draining " + name, drain)) return false;
    faults_.RemoveGroup(broker);
    const auto forget = [&]() -> Result<void> {
      RMQ_TRY(const auto forgotten,
              client::ForgetBrokerGroup(ctx, *client_, kGrowingCluster, name));
      if (forgotten.failures.empty()) return {};
      return Fail(forgotten.failures.front());
    };
    if (!Insist(ctx, "forgetting " + name, forget)) return false;
  }
  return true;
}

Result<void> Growth::MoveCatalogAwayFrom(Context& ctx, int broker) {
  const BrokerAt leaving = cluster_.broker_at(broker);
  RMQ_TRY(const auto status, client::FetchCatalogStatus(ctx, *client_, leaving.address));
  if (status.state != wire::kCatalogKeeps) return {};
  const int last = *faults_.present().rbegin();
  const int next = last == broker ? *faults_.present().begin() : last;
  RMQ_TRY(client::ManageCatalog(ctx, *client_, leaving.address, wire::kMoveCatalog,
                                Cluster::BrokerName(next)));
  return {};
}

// CATALOG-15. While all replica groups follow, it loses no change.
Result<void> Growth::TakeCatalogOver(Context& ctx) {
  const BrokerAt last = cluster_.broker_at(*faults_.present().rbegin());
  const auto order = [&](std::string_view action, const std::string& name) {
    return client::ManageCatalog(ctx, *client_, last.address, action, name);
  };
  RMQ_TRY(order(wire::kTakeOverCatalog, ""));
  RMQ_TRY(ctx.SleepFor(kCatalogSettles));
  if (order(wire::kMoveCatalog, "unknown") || order(wire::kForgetInCatalog, last.name)) {
    cluster_.oracle().Report("I20", last.name + " carries out a wrong order for the catalog");
  }
  // CATALOG-14: a follower leaves, and joins anew.
  const int first = *faults_.present().begin();
  if (faults_.present().size() == 1) return CheckAllFollow(ctx);
  for (const bool stands_alone : {true, false}) {
    StopAndSetAlone(cluster_, first, stands_alone);
    RMQ_TRY(ctx.SleepFor(kCatalogSettles));
  }
  RMQ_TRY(
      client::ManageCatalog(ctx, *client_, cluster_.broker_at(first).address, wire::kJoinCatalog));
  return CheckAllFollow(ctx);
}

// CATALOG-9. Only the catalog leader serves these reads, and the Model judges them.
Result<void> Growth::ReadTopicsAtLeader(Context& ctx) {
  const BrokerAt leader = cluster_.broker_at(*faults_.present().rbegin());
  for (const int broker : faults_.present()) {
    for (const auto code :
         {wire::RequestCode::kGetAllTopicConfig, wire::RequestCode::kGetTopicConfig}) {
      wire::RemotingCommand request = wire::MakeRequest(code);
      request.ext_fields.Set(wire::kForBrokerField, Cluster::BrokerName(broker));
      request.ext_fields.Set("topic", workload_.plan().topics.front().name);
      RMQ_TRY(Tell(ctx, *client_, leader, std::move(request)));
    }
  }
  return {};
}

Result<void> Growth::CheckAllFollow(Context& ctx) {
  int keepers = 0;
  for (const int broker : faults_.present()) {
    const BrokerAt master = cluster_.broker_at(broker);
    RMQ_TRY(const auto status, client::FetchCatalogStatus(ctx, *client_, master.address));
    keepers += status.state == wire::kCatalogKeeps ? 1 : 0;
    if (status.members.size() != faults_.present().size() || !status.reason.empty()) {
      return Fail(ErrorCode::kUnavailable,
                  fmt::format("{}: {}", master.name, wire::ToJson(status)));
    }
  }
  if (keepers == 1) return {};
  return Fail(ErrorCode::kUnavailable, fmt::format("{} groups keep the catalog", keepers));
}

}  // namespace rmq::simtest
