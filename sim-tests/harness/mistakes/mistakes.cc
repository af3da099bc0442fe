#include "harness/mistakes/mistakes.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>

#include "base/marks.h"
#include "broker/broker.h"
#include "client/admin/admin.h"
#include "harness/checkers/site_witness.h"
#include "harness/cluster/broker_group.h"
#include "harness/cluster/broker_view.h"
#include "harness/cluster/sites.h"
#include "harness/mistakes/recovery_check.h"
#include "harness/mistakes/runbook.h"
#include "harness/mistakes/site_operator.h"
#include "harness/occasions.h"
#include "harness/retry.h"
#include "runtime/gate.h"

namespace rmq::simtest {
namespace {

constexpr uint64_t kMostMistakes = 8;
constexpr seconds kBetweenMistakes{3};  // on average
constexpr seconds kMistakeLasts{3};     // on average
constexpr seconds kSettingsAgree{30};
constexpr seconds kAllIsConsumed{360};
constexpr milliseconds kResponsesArrive{200};
// The consumer group whose offsets are reset by mistake.
constexpr const char* kCarelessGroup = "careless";
constexpr seconds kLastStop{120};

// All draws of one mistake. It takes its further choices from `bits`.
struct Occasion {
  Runbook& runbook;
  int member = 0;
  int other = 0;  // another member, if there is one
  nanoseconds lasts{0};
  uint64_t bits = 0;

  uint64_t Choose(uint64_t count) { return std::exchange(bits, bits / count) % count; }
  bool Flip() { return Choose(2) == 1; }
};

class CarelessOperator {
 public:
  CarelessOperator(Context& ctx, Workload& workload, client::ClientInstance& client,
                   ControllerFleet& controllers, const LogAuditor& auditor)
      : ctx_(ctx),
        workload_(workload),
        cluster_(workload.scene().cluster),
        sim_(cluster_.sim()),
        client_(client),
        controllers_(controllers),
        victim_(workload.plan().topics.front()),
        recovery_(workload, client, auditor) {
    for (int broker = 0; broker < cluster_.broker_count(); ++broker) {
      runbooks_.emplace_back(cluster_, client, controllers, broker);
    }
  }

  void Run() {
    KeepEarlierBackups();
    TakeSnapshots();
    const uint64_t count = 2 + sim_.draws().Draw("mistakes: count", sim::kNoObject, kMostMistakes);
    if (cluster_.has_sites()) {
      MoveBetweenSites(count / 2);
    } else {
      for (uint64_t i = 0; i < count; ++i) MakeMistake();
    }
    Sleep(kBetweenMistakes);
    workload_.Heal();
    workload_.StopProducers(ctx_, kLastStop);
    if (!recovery_.Run(ctx_, runbooks_)) return;
    RewindConsumers();
    workload_.DrainAndCheck(ctx_, kAllIsConsumed);
  }

 private:
  using Mistake = void (CarelessOperator::*)(Occasion&);

  void Sleep(nanoseconds duration) { (void)ctx_.SleepFor(duration); }

  void KeepEarlierBackups() {
    for (const Runbook& runbook : runbooks_) {
      const BrokerGroup* group = cluster_.group(runbook.broker());
      if (group == nullptr || !group->backup().image.has_value()) continue;
      backups_[group->node(group->backup().member)].push_back(*group->backup().image);
    }
  }

  void TakeSnapshots() {
    for (int node = 0; node < cluster_.node_count(); ++node) TakeBackup(node);
    for (int i = 0; i < controllers_.size(); ++i) {
      controller_backups_[i].push_back(controllers_.machine(i).disk().Image());
    }
  }

  void TakeBackup(int node) {
    backups_[node].push_back(cluster_.broker_machine(node).disk().Image());
  }

  // SWARM-100. The first move is a takeover.
  void MoveBetweenSites(uint64_t count) {
    using Self = CarelessOperator;
    constexpr Mistake kBetweenMoves[] = {nullptr, nullptr, &Self::KillMember, &Self::KillMember,
                                         &Self::DeleteOrPurge};
    SiteOperator sites(cluster_, client_, runbooks_);
    runtime::Gate watching;
    for (const Runbook& runbook : runbooks_) {
      if (!runbook.shape().has_sites()) continue;
      ctx_.executor().Spawn(watching, "generations", [&](Context& own) {
        WatchGenerations(own, cluster_, runbook.broker());
      });
    }
    sim::Draws& draws = sim_.draws();
    for (uint64_t i = 0; i < count; ++i) {
      const bool is_planned = draws.Chance("site: planned move", sim::kNoObject, 1, 2) && i > 0;
      const Mistake mistake = Pick(draws, "site: mistake", kBetweenMoves);
      Occasion occasion = DrawOccasion();
      Sleep(DrawPause(draws, "mistake: pause", sim::kNoObject, kBetweenMistakes));
      is_planned ? sites.Switch(ctx_) : sites.TakeOver(ctx_);
      if (mistake == nullptr) continue;
      Sleep(occasion.lasts / 4);
      (this->*mistake)(occasion);
      occasion.runbook.StartAll();
    }
    watching.Close(ctx_);
  }

  // SWARM-92. A consumer may be ahead of a log that a mistake has taken back. A takeover alone
  // needs no such step (ORACLE-129).
  void RewindConsumers() {
    for (int broker = 0; broker < cluster_.broker_count(); ++broker) {
      if (!cluster_.HadMistake(broker)) continue;
      workload_.KillClients();
      const Result<void> done = WithRetries(ctx_, [&]() -> Result<void> {
        // A master may have handed over to the preferred leader. Settle reports its own failure.
        if (!runbooks_.at(broker).Settle(ctx_).has_value()) return {};
        RMQ_TRY(workload_.SetUp(ctx_, client_, broker));
        for (const GroupPlan& group : workload_.plan().groups) {
          for (const std::string& topic : group.topics) {
            RMQ_TRY(ResetToBegin(ctx_, client_, cluster_.broker_at(broker), topic, group.name));
          }
        }
        return {};
      });
      if (!done.has_value()) cluster_.oracle().Report("I15", done.error().ToString());
    }
  }

  void MakeMistake() {
    using Self = CarelessOperator;
    constexpr Mistake kWithAnyBroker[] = {&Self::KillMember,   &Self::RestoreMember,
                                          &Self::UseWrongName, &Self::DeleteOrPurge,
                                          &Self::ResetOffsets, &Self::StartClone};
    constexpr Mistake kWithReplicas[] = {
        &Self::KillMember,         &Self::RestoreMember, &Self::RestoreMember,
        &Self::RestoreControllers, &Self::CloneStore,    &Self::UseWrongId,
        &Self::SwitchMode,         &Self::SwitchMode,    &Self::ChangeOneMember};
    sim::Draws& draws = sim_.draws();
    const nanoseconds pause = DrawPause(draws, "mistake: pause", sim::kNoObject, kBetweenMistakes);
    const bool happens = DrawHappens(draws, "mistake: happens");
    const Mistake common = Pick(draws, "mistake: kind", kWithAnyBroker);
    const Mistake of_group = Pick(draws, "mistake: kind in a group", kWithReplicas);
    Occasion occasion = DrawOccasion();
    Sleep(pause);
    if (!happens) return;
    if (occasion.Flip()) TakeSnapshots();
    const bool is_of_group = occasion.Choose(3) > 0 && occasion.runbook.size() > 1;
    (this->*(is_of_group ? of_group : common))(occasion);
    // Else the next mistake meets a replica group that is not complete.
    if (occasion.Choose(4) > 0) occasion.runbook.StartAll();
  }

  // A replica group gets its share of the mistakes by the number of its members.
  Occasion DrawOccasion() {
    sim::Draws& draws = sim_.draws();
    const auto node =
        static_cast<int>(draws.Draw("mistake: node", sim::kNoObject, cluster_.node_count()));
    Occasion occasion{.runbook = runbooks_.at(cluster_.BrokerOf(node)),
                      .lasts = DrawPause(draws, "mistake: lasts", sim::kNoObject, kMistakeLasts),
                      .bits = draws.Draw("mistake: choices", sim::kNoObject, UINT64_MAX)};
    const int size = occasion.runbook.size();
    while (occasion.runbook.node(occasion.member) != node) ++occasion.member;
    const auto step = static_cast<int>(occasion.Choose(std::max(1, size - 1)));
    occasion.other = (occasion.member + 1 + step) % size;
    return occasion;
  }

  void Count(const char* name, const sim::Machine& machine) {
    cluster_.oracle().CountFault(name);
    RMQ_LOG(sim_.runtime().log(), kInfo, "swarm", "fault: {}, {}", name, machine.name());
  }

  void Begin(const char* name, const Occasion& occasion) {
    cluster_.NoteMistake(occasion.runbook.broker());
    Count(name, occasion.runbook.machine(occasion.member));
  }

  // Stops a member cleanly, and takes a cold backup, or kills it.
  void End(Occasion& occasion, int member) {
    const int node = occasion.runbook.node(member);
    if (occasion.Flip()) {
      occasion.runbook.Stop(ctx_, member);
      if (occasion.Choose(4) == 1) TakeBackup(node);
    }
    occasion.runbook.Kill(member);
  }

  // In half of the cases all other members end, and the one with the wrong store starts first.
  void StartAfterMistake(Occasion& occasion, const KeyValues& keys = {}) {
    if (occasion.Flip()) {
      for (int member = 0; member < occasion.runbook.size(); ++member) End(occasion, member);
    }
    occasion.runbook.Start(occasion.member, keys);
    Sleep(occasion.lasts);
  }

  // It is no mistake, so it explains no alarm.
  void KillMember(Occasion& occasion) {
    Count("kill broker", occasion.runbook.machine(occasion.member));
    occasion.runbook.Kill(occasion.member);
    Sleep(occasion.lasts);
  }

  // False: the member has the last copy of an acknowledged message. REQUIRES: it does not run.
  bool Overwrite(const Occasion& occasion, const sim::DiskImage& backup) {
    Sleep(kResponsesArrive);
    const int own = occasion.runbook.node(occasion.member);
    std::set<MessageId> last = IdsOn(cluster_, cluster_.broker_machine(own));
    for (int node = 0; node < cluster_.node_count(); ++node) {
      if (node == own) continue;
      for (const MessageId& id : IdsOn(cluster_, cluster_.broker_machine(node))) last.erase(id);
    }
    if (std::ranges::any_of(
            last, [&](const MessageId& id) { return cluster_.oracle().IsAcknowledged(id); }))
      return false;
    cluster_.ReplaceDisk(own, backup);
    return true;
  }

  void RestoreMember(Occasion& occasion) {
    End(occasion, occasion.member);
    const std::vector<sim::DiskImage>& backups = backups_[occasion.runbook.node(occasion.member)];
    if (!Overwrite(occasion, backups.at(occasion.Choose(backups.size())))) return;
    RMQ_REACHED("swarm: a broker is restored from an earlier copy");
    Begin("restore a broker", occasion);
    StartAfterMistake(occasion);
  }

  void RestoreControllers(Occasion& occasion) {
    if (!occasion.runbook.shape().has_controllers()) return SwitchMode(occasion);
    RMQ_REACHED("swarm: controllers are restored from earlier copies");
    Begin("restore controllers", occasion);
    for (const Runbook& runbook : runbooks_) {
      if (runbook.shape().has_controllers()) cluster_.NoteMistake(runbook.broker());
    }
    const uint64_t age = occasion.Choose(controller_backups_[0].size());
    const int count = occasion.Flip() ? controllers_.size() : 1;
    for (int i = 0; i < count; ++i) controllers_.ReplaceDisk(i, controller_backups_[i].at(age));
    controllers_.StartAll();
    StartAfterMistake(occasion);
  }

  void CloneStore(Occasion& occasion) {
    End(occasion, occasion.member);
    TakeBackup(occasion.runbook.node(occasion.other));
    const std::vector<sim::DiskImage>& backups = backups_[occasion.runbook.node(occasion.other)];
    if (!Overwrite(occasion, backups.at(occasion.Choose(backups.size())))) return;
    RMQ_REACHED("swarm: a member gets a clone of another member's store");
    Begin("clone a store", occasion);
    occasion.runbook.NoteClone(occasion.member);
    StartAfterMistake(occasion);
  }

  // A copy of a machine runs beside it for a while, and is then thrown away. The clients can't
  // reach it, so it takes no message along.
  void StartClone(Occasion& occasion) {
    RMQ_REACHED("swarm: a clone of a broker runs beside it");
    Begin("start a clone", occasion);
    const Runbook& runbook = occasion.runbook;
    KeyValues keys = cluster_.BrokerKeys(runbook.node(occasion.member));
    std::ranges::move(runbook.KeysOf(occasion.member), std::back_inserter(keys));
    sim::Machine& machine = sim_.AddMachine(fmt::format("copy-{}", cluster_.CountCopy()));
    machine.disk().Restore(runbook.machine(occasion.member).disk().Image());
    sim::Simulation::Machines clients;
    for (int i = 0; i < workload_.client_count(); ++i)
      clients.push_back(&workload_.client_machine(i));
    sim_.Partition({&machine}, clients);
    sim::Process& clone =
        sim_.Start(machine, "broker", [keys](Context& ctx, runtime::Runtime& runtime) {
          (void)broker::RunBroker(ctx, runtime, {.overrides = keys});  // It may refuse to start.
        });
    Sleep(occasion.lasts);
    if (clone.alive()) sim_.Kill(clone);
    occasion.runbook.NoteInterruption();
  }

  void RunForAWhileWith(Occasion& occasion, const KeyValues& keys) {
    End(occasion, occasion.member);
    StartAfterMistake(occasion, keys);
    End(occasion, occasion.member);
  }

  void UseWrongName(Occasion& occasion) {
    RMQ_REACHED("swarm: a store is started under another name");
    Begin("start under another name", occasion);
    if (occasion.Choose(4) == 1) {  // Cluster::BrokerNamed goes by the last letter.
      return RunForAWhileWith(
          occasion, {{"brokerName", "new-" + Cluster::BrokerName(occasion.runbook.broker())}});
    }
    const Runbook& victim = runbooks_.at((occasion.runbook.broker() + 1) % runbooks_.size());
    cluster_.NoteMistake(victim.broker());
    KeyValues keys = {{"brokerName", Cluster::BrokerName(victim.broker())}};
    if (occasion.Flip()) {  // The whole file is a copy of the other broker's.
      keys.insert(keys.end(), {{"enableDLegerCommitLog", "false"},
                               {"enableControllerMode", "false"},
                               {"preferredLeaderId", ""}});
      const auto member = static_cast<int>(occasion.Choose(victim.size()));
      std::ranges::move(victim.KeysOf(member), std::back_inserter(keys));
    }
    RunForAWhileWith(occasion, keys);
  }

  // In controller mode the id is in the store.
  void UseWrongId(Occasion& occasion) {
    if (occasion.runbook.shape().has_controllers()) return CloneStore(occasion);
    RMQ_REACHED("swarm: a member is started with another member's id");
    Begin("start with another member's id", occasion);
    RunForAWhileWith(occasion, occasion.runbook.KeysOf(occasion.other));
  }

  // A third of the switches go back to the first mode.
  void SwitchMode(Occasion& occasion) {
    using enum GroupMode;
    Runbook& runbook = occasion.runbook;
    const GroupMode first = cluster_.shape(runbook.broker()).mode;
    const GroupMode modes[] = {kDLedger, kSyncMaster, kAsyncMaster, kController, first, first};
    size_t chosen = occasion.Choose(std::size(modes));
    while (modes[chosen] == runbook.shape().mode) chosen = (chosen + 1) % std::size(modes);
    RMQ_REACHED("swarm: a replica group changes its replication mode");
    Begin("switch the replication mode", occasion);
    RMQ_LOG(sim_.runtime().log(), kInfo, "swarm", "the mode is now {}",
            std::to_underlying(modes[chosen]));
    runbook.SetMode(modes[chosen], occasion.other);
    if (runbook.shape().has_controllers()) controllers_.StartAll();
    if (occasion.Choose(3) == 1) {
      RMQ_REACHED("swarm: a change of the mode is interrupted after one member");
      End(occasion, occasion.member);
      runbook.Start(occasion.member);
      Sleep(occasion.lasts);
    }
    for (int member = 0; member < runbook.size(); ++member) End(occasion, member);
    runbook.StartAll();
    Sleep(occasion.lasts);
  }

  // The command may be interrupted by a kill, and may be repeated.
  void DeleteOrPurge(Occasion& occasion) {
    const bool deletes = occasion.Flip();
    RMQ_SOMETIMES("swarm: the wrong topic is deleted", deletes);
    RMQ_SOMETIMES("swarm: the wrong topic is purged", !deletes);
    Begin(deletes ? "delete the wrong topic" : "purge the wrong topic", occasion);
    Runbook& runbook = occasion.runbook;
    const auto command = [&](Context& own) {
      for (int member = 0; member < runbook.size(); ++member) {
        const BrokerAt broker = cluster_.node_at(runbook.node(member));
        if (deletes ? DeleteTopic(own, client_, broker, victim_.name).has_value()
                    : client::PurgeTopic(own, client_, broker.address, victim_.name).has_value()) {
          return;
        }
      }
    };
    runtime::TaskGroup running(ctx_);
    running.Spawn("command", command);
    if (occasion.Choose(3) == 1) {
      RMQ_REACHED("swarm: a deletion or a purge is interrupted");
      Sleep(microseconds(100) * (int64_t{1} << occasion.Choose(10)));
      KillMember(occasion);
      runbook.StartAll();
    }
    running.Wait();
    Sleep(occasion.lasts);
    if (occasion.Choose(3) == 1) command(ctx_);
    if (!deletes || occasion.Flip()) return;
    for (int member = 0; member < runbook.size(); ++member) {
      if (client::CreateTopic(ctx_, client_, cluster_.broker_address(runbook.node(member)),
                              victim_.Config())
              .has_value())
        break;
    }
  }

  void ResetOffsets(Occasion& occasion) {
    std::optional<int> master = occasion.runbook.Settle(ctx_);
    if (!master.has_value()) return;
    const Result<std::string> id = SkipAllMessages(*master);
    if (!id.has_value()) return;  // The topic may be deleted, or the network stormy.
    RMQ_REACHED("swarm: a consumer group is reset past its messages");
    Count("reset the wrong offsets", cluster_.broker_machine(*master));
    if (occasion.Flip()) {
      KillMember(occasion);
      master = occasion.runbook.Settle(ctx_);
      if (!master.has_value()) return;
    }
    const Result<void> undone = WithRetries(ctx_, [&] { return UndoReset(*master, *id); });
    if (undone.has_value()) return;
    cluster_.oracle().Report("I5", "a reset can't be undone: " + undone.error().ToString());
  }

  [[nodiscard]] MessageQueue FirstQueueAt(int node) const {
    return {victim_.name, cluster_.node_at(node).name, 0};
  }

  // Moves the consumer group from the first message to the end. Returns the id that undoes that,
  // which is empty if the broker lists none.
  Result<std::string> SkipAllMessages(int node) {
    const BrokerAt master = cluster_.node_at(node);
    RMQ_TRY(SetGroupVersion(ctx_, client_, master, kCarelessGroup, 1));
    RMQ_TRY(client::UpdateConsumerOffset(ctx_, client_, master.address, kCarelessGroup,
                                         FirstQueueAt(node), {0}));
    RMQ_TRY(ResetToBegin(ctx_, client_, master, victim_.name, kCarelessGroup));
    RMQ_TRY(offset_before_reset_, Committed(node));
    RMQ_TRY(client::ResetOffsetsByTime(ctx_, client_, master.address, kCarelessGroup, victim_.name,
                                       WallTime{-1}));
    RMQ_TRY(const int64_t after, Committed(node));
    if (after == offset_before_reset_) return Fail(ErrorCode::kNotFound, "the queue is empty");
    RMQ_TRY(const auto list, recovery_.List(ctx_, node));
    std::string id;
    for (const wire::Recoverable& item : list.items) {
      if (item.kind == wire::kChangedOffsetsKind && item.group == kCarelessGroup) id = item.id;
    }
    return id;
  }

  Result<int64_t> Committed(int node) {
    RMQ_TRY(const auto table, FetchCommitted(ctx_, client_, cluster_.node_at(node)));
    const auto found = table.find({kCarelessGroup, FirstQueueAt(node)});
    if (found == table.end()) return Fail(ErrorCode::kNotFound, "the group has no offset");
    return found->second;
  }

  // ORACLE-120.
  Result<void> UndoReset(int node, const std::string& id) {
    RMQ_TRY(recovery_.Recover(ctx_, node, id));
    RMQ_TRY(const int64_t offset, Committed(node));
    if (offset == offset_before_reset_) return {};
    return Fail(ErrorCode::kCorruption,
                fmt::format("the offset is {}, and was {}", offset, offset_before_reset_));
  }

  // One member gets another retention, by a command or in its file.
  void ChangeOneMember(Occasion& occasion) {
    RMQ_REACHED("swarm: one member gets another setting");
    Begin("change a setting of one member", occasion);
    Runbook& runbook = occasion.runbook;
    const int hours = 3000 + static_cast<int>(occasion.Choose(1000));
    if (!runbook.Settle(ctx_).has_value()) return;
    if (occasion.Flip()) {
      (void)SetReservedHours(ctx_, client_, cluster_.node_at(runbook.node(occasion.member)), hours);
    } else {
      End(occasion, occasion.member);
      runbook.Start(occasion.member, {{"fileReservedTime", fmt::to_string(hours)}});
      if (!runbook.Settle(ctx_).has_value()) return;
    }
    const std::string fault = WaitUntilFine(ctx_, kSettingsAgree, [&] {
      const Result<void> agreed = CheckAgreeOrWarn(runbook);
      return agreed.has_value() ? std::string() : agreed.error().ToString();
    });
    if (!fault.empty()) cluster_.oracle().Report("I11", fault);
  }

  // ORACLE-120.
  Result<void> CheckAgreeOrWarn(const Runbook& runbook) {
    std::set<std::string> values;
    for (int member = 0; member < runbook.size(); ++member) {
      const BrokerAt broker = cluster_.node_at(runbook.node(member));
      RMQ_TRY(auto config, client::FetchBrokerConfig(ctx_, client_, broker.address));
      values.insert(config["fileReservedTime"]);
      RMQ_TRY(const auto status, FetchHaStatus(ctx_, client_, broker));
      for (const std::string& warning : status.warnings.value_or(std::vector<std::string>())) {
        if (warning.contains("fileReservedTime")) return {};
      }
    }
    if (values.size() == 1) return {};
    return Fail(ErrorCode::kCorruption,
                fmt::format("the members of {} differ in fileReservedTime, and none warns of it",
                            Cluster::BrokerName(runbook.broker())));
  }

  Context& ctx_;
  Workload& workload_;
  Cluster& cluster_;
  sim::Simulation& sim_;
  client::ClientInstance& client_;
  ControllerFleet& controllers_;
  const TopicPlan& victim_;  // of deletions, purges and resets
  RecoveryCheck recovery_;
  std::vector<Runbook> runbooks_;                                  // by broker
  std::map<int, std::vector<sim::DiskImage>> backups_;             // by node
  std::map<int, std::vector<sim::DiskImage>> controller_backups_;  // by controller
  int64_t offset_before_reset_ = 0;
};

}  // namespace

void RunMistakes(Context& ctx, Workload& workload, const LogAuditor& auditor) {
  Cluster& cluster = workload.scene().cluster;
  cluster.oracle().FollowOnlyIds();
  workload.LocksMayBeLost();
  // A replica group may be switched to controller mode in a cluster that has had no controllers.
  const bool needs_one = cluster.has_replicas() && cluster.controllers().size() == 0;
  ControllerFleet added(cluster.sim(), cluster.oracle(), needs_one ? 1 : 0, cluster.AccessKeys());
  ControllerFleet& controllers = needs_one ? added : cluster.controllers();
  WithClient(ctx, cluster.sim(), cluster.name_server_list(), kCarelessGroup, [&](auto& client) {
    CarelessOperator(ctx, workload, client, controllers, auditor).Run();
  });
  workload.KillClients();
  cluster.StopAll(ctx, kLastStop);
  added.KillAll();
}

}  // namespace rmq::simtest
