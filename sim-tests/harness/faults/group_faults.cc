#include "harness/faults/group_faults.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/bytes.h"
#include "base/marks.h"
#include "broker/broker.h"
#include "client/admin/admin_controller.h"
#include "ha/replica_state.h"
#include "harness/cluster/broker_view.h"
#include "harness/retry.h"
#include "runtime/gate.h"
#include "sim/disk.h"
#include "wire/message.h"
#include "wire/name_rules.h"

namespace rmq::simtest {
namespace {

constexpr const char* kOldestLogFile = "store/commitlog/00000000000000000000";
// A byte is corrupted only if all members have so much of the log.
constexpr size_t kCommonBytes = 12'000;
// The newest bytes are left alone: a start takes damage there for a torn write.
constexpr size_t kNewestBytes = 5000;

bool IsReadByBroker(std::string_view topic) {
  return topic == wire::kTimerTopic || topic == wire::kScheduleTopic ||
         topic == wire::kTransHalfTopic || topic == wire::kTransOpHalfTopic;
}

// The offset of one of the first records, or of the last ones that the broker itself reads again.
size_t RecordToCorrupt(std::string_view log, uint64_t choice) {
  constexpr size_t kOfEachKind = 16;
  std::vector<size_t> records;
  for (size_t at = 0; const auto message = wire::DecodeStoredMessage(AsBytes(log.substr(at)));
       at += message->total_size) {
    if (records.size() < kOfEachKind || IsReadByBroker(message->topic)) records.push_back(at);
    if (records.size() > 2 * kOfEachKind) records.erase(records.begin() + kOfEachKind);
  }
  return records.empty() ? 0 : records[choice % records.size()];
}

// The offset of any byte of a record. Without a record checksum: of its size, its magic or its
// body.
size_t ChecksummedByte(std::string_view log, uint64_t choice) {
  constexpr size_t kBodySizeAt = 84;
  const size_t record = RecordToCorrupt(log, choice);
  const size_t body_size = LoadBigEndian<uint32_t>(AsBytes(log).data() + record + kBodySizeAt);
  const uint64_t byte = choice / 64;
  const auto message = wire::DecodeStoredMessage(AsBytes(log.substr(record)));
  if (message.has_value() && message->has_record_checksum && choice % 64 >= 16)
    return record + byte % message->total_size;
  if (choice % 64 < 32 || body_size == 0) return record + byte % 8;
  return record + kBodySizeAt + 4 + byte % body_size;
}

class GroupFaultRun {
 public:
  GroupFaultRun(Context& ctx, Cluster& cluster, BrokerGroup& group, const GroupFault& fault,
                const CountFault& count)
      : ctx_(ctx),
        cluster_(cluster),
        sim_(cluster.sim()),
        group_(group),
        fault_(fault),
        count_(count),
        member_(fault.member),
        other_((member_ + 1 + static_cast<int>(fault.choice % (group.size() - 1))) % group.size()) {
  }

  void Run() {
    runtime::TaskGroup beside(ctx_);
    // SWARM-70.
    if (group_.shape().has_controllers() && (fault_.choice >> 12) % 4 == 1 &&
        !cluster_.oracle().is_strict()) {
      beside.Spawn("fault of controllers", [this](Context& own) {
        GroupFaultRun(own, cluster_, group_, fault_, count_).FailControllers();
      });
    }
    RunKind();
    beside.Wait();
  }

 private:
  void RunKind() {
    using Kind = GroupFault::Kind;
    switch (fault_.kind) {
      case Kind::kLoseDisk:
        if (sim_.draws().Chance("fault: a restore", sim::kNoObject, 1, 3) && RestoreReplica())
          return;
        return LoseDisk();
      case Kind::kIsolateMember:
        return Isolate("isolate member", {member_});
      case Kind::kIsolateTwo:
        return Isolate("isolate two members", {member_, other_});
      case Kind::kOneWay:
        return LoseOneWay();
      case Kind::kResetConnections:
        sim_.ResetConnections(group_.machine(member_), group_.machine(other_));
        return count_("reset connections of members");
      case Kind::kChangeMaster:
        if (group_.shape().has_controllers() && fault_.choice / 8 % 3 != 0) return Elect();
        return group_.shape().elects() ? IsolateLeadersInTurn() : Promote();
      case Kind::kCrashMajority:
        if (sim_.draws().Draw("fault: beyond the mode", sim::kNoObject, 2) == 1) {
          if (!group_.shape().elects()) return PromoteAfterLoss();
          return StartInTurn(CutPowerOfMajority(), fault_.lasts);
        }
        return group_.shape().elects() ? CrashMajority() : Promote();
      case Kind::kCorruptByte:
        return CorruptByte();
      case Kind::kChangeMembers:
        if (group_.shape().has_controllers()) return FailControllers();
        return group_.shape().is_dledger() ? ChangeMembers() : Promote();
      case Kind::kLoseMasterOfLaggard:
        return LoseMasterOfLaggard();
      case Kind::kStartCopy:
        if (sim_.draws().Chance("fault: a wrong name", sim::kNoObject, 1, 2)) {
          return StartUnderWrongName();
        }
        return StartCopy();
      case Kind::kRetentionThenFailover:
        if (cluster_.oracle().messages_expire()) return FailOverAfterRetention();
        [[fallthrough]];
      case Kind::kLossThenFailover:
        return group_.shape().elects() ? KillLeaderAfterLoss() : PromoteSlaveThatHasLostPower();
    }
  }

  bool Sleep(nanoseconds duration) { return ctx_.SleepFor(duration).has_value(); }

  void LoseDisk() {
    const int node = group_.node(member_);
    if (group_.shape().has_controllers()) {
      // SWARM-35: a set of this member alone may still be on its way to the controllers.
      cluster_.PowerCutBroker(node);
      count_("power cut broker");
      if (!Sleep(milliseconds(500))) return;
    }
    const bool is_survived = !group_.shape().has_controllers() ||
                             (!group_.machine(member_).up() && group_.HasSuccessor(member_));
    if (is_survived && group_.AllowLossOfDisk(member_)) {
      cluster_.LoseDisk(node);
      count_("lose disk");
    } else if (!group_.shape().has_controllers()) {
      return;
    }
    if (Sleep(fault_.lasts)) cluster_.StartBroker(node);
  }

  // SWARM-89. False: there is no backup of a replica.
  bool RestoreReplica() {
    const BrokerGroup::Backup& backup = group_.backup();
    if (!backup.image.has_value() || backup.member == group_.master()) return false;
    const int node = group_.node(backup.member);
    cluster_.KillBroker(node);
    count_("kill broker");
    if (!Sleep(fault_.lasts)) return true;
    if (group_.AllowRestore(backup.member)) {
      RMQ_REACHED("swarm: a replica is restored while the others are healthy");
      cluster_.ReplaceDisk(node, *backup.image);
      count_("restore a replica");
    }
    cluster_.StartBroker(node);
    return true;
  }

  // SWARM-89. A store that has been in a replica group must refuse the other broker's name.
  void StartUnderWrongName() {
    if (!group_.all_logs_intact() || ReadReplicaFile(group_.machine(member_)).epochs.empty())
      return;
    const int node = group_.node(member_);
    const int other = (cluster_.BrokerOf(node) + 1) % cluster_.broker_count();
    KeyValues keys = group_.KeysForStart(member_);
    keys.emplace_back("brokerName", Cluster::BrokerName(other));
    RMQ_REACHED("swarm: a member is started under another broker's name");
    cluster_.KillBroker(node);
    cluster_.StartBrokerWith(node, keys);
    count_("start under another name");
    const int life = cluster_.LifeOf(node);
    while (cluster_.LifeOf(node) == life && cluster_.BrokerRuns(node)) {
      if (cluster_.BrokerServes(node)) {
        cluster_.oracle().Report("I13",
                                 group_.machine(member_).name() + " serves under a wrong name");
        cluster_.KillBroker(node);
      }
      if (!Sleep(milliseconds(50))) return;
    }
    if (Sleep(fault_.lasts)) cluster_.StartBroker(node);
  }

  // SWARM-70. Three bits of the choice say which controllers fail.
  void FailControllers() {
    ControllerFleet& fleet = group_.ControllersOf(member_);
    std::vector<int> chosen;
    sim::Simulation::Machines machines;
    for (int i = 0; i < fleet.size(); ++i) {
      if (((1 + fault_.choice % 7) >> i) % 2 == 0 && fleet.size() > 1) continue;
      chosen.push_back(i);
      machines.push_back(&fleet.machine(i));
    }
    const uint64_t kind = fault_.choice / 7 % 4;
    if (kind == 0) {
      const sim::Simulation::Machines member = {&group_.machine(member_)};
      sim_.Partition(member, machines);
      count_("cut a member off from controllers");
      if (Sleep(fault_.lasts)) sim_.EndPartition(member, machines);
      return;
    }
    // Empty witnesses need each known copy, so no member may lack its disk (CONTROLLER-11).
    const bool loses_disks = kind == 1 && AllGroupsAreIntact() && !group_.shape().switches;
    for (const int i : chosen)
      loses_disks ? fleet.LoseDisk(i) : kind == 2 ? fleet.Kill(i) : fleet.PowerCut(i);
    count_(loses_disks ? "lose disks of controllers" : "crash controllers");
    if (!Sleep(fault_.lasts)) return;
    for (const int i : chosen) fleet.Start(i);
  }

  bool AllGroupsAreIntact() const {
    for (int broker = 0; broker < cluster_.broker_count(); ++broker) {
      const BrokerGroup* group = cluster_.group(broker);
      if (group != nullptr && !group->all_logs_intact()) return false;
    }
    return true;
  }

  void Isolate(const char* name, const std::set<int>& members) {
    Isolation isolation(cluster_, group_, members);
    count_(name);
    if (Sleep(fault_.lasts)) isolation.End();
  }

  void LoseOneWay() {
    const sim::Simulation::Machines from = {&group_.machine(member_)};
    const sim::Simulation::Machines to = {&group_.machine(other_)};
    sim_.Partition(from, to, sim::Direction::kForthOnly);
    count_("one-way loss between members");
    if (Sleep(fault_.lasts)) sim_.EndPartition(from, to, sim::Direction::kForthOnly);
  }

  // SWARM-70. If the member restarts or the controllers lose their disks meanwhile, the request
  // would force an election that loses messages (CONTROLLER-13). A restart withdraws it.
  void Elect() {
    if (!group_.all_logs_intact() || group_.shape().switches) return;
    ControllerFleet& fleet = cluster_.controllers();
    const int controller = static_cast<int>(fault_.choice / 32 % fleet.size());
    const int member = member_ == group_.master() ? other_ : member_;
    if (member >= group_.shape().voters()) return;
    const int life = cluster_.LifeOf(group_.node(member));
    bool is_open = true;
    runtime::TaskGroup beside(ctx_);
    beside.Spawn("withdraw", [&](Context& own) {
      while (is_open && cluster_.LifeOf(group_.node(member)) == life &&
             std::ranges::all_of(fleet.machines(), &sim::Machine::up) &&
             own.SleepFor(milliseconds(20)).has_value()) {
      }
      if (!is_open) return;
      fleet.Kill(controller);
      fleet.Start(controller);
    });
    count_("elect a master");
    (void)ElectMember(ctx_, cluster_, group_, member, controller);
    is_open = false;
    beside.Wait();
  }

  void Promote() {
    if (group_.Promote(member_ == group_.master() ? other_ : member_)) count_("promote slave");
  }

  // The laggard returns at the moment when the master is killed.
  void LoseMasterOfLaggard() {
    const int master = group_.master();
    const int laggard = member_ == master ? other_ : member_;
    Isolation isolation(cluster_, group_, {laggard});
    count_("let a member lag");
    if (!Sleep(fault_.lasts / 2)) return;
    isolation.End();
    if (!group_.shape().elects() && !group_.Promote(laggard)) return;
    cluster_.KillBroker(group_.node(master));
    if (Sleep(fault_.lasts)) cluster_.StartBroker(group_.node(master));
  }

  // As in the rehearsal of a restore. The copy has no NameServer, and knows the members' addresses.
  void StartCopy() {
    KeyValues keys = cluster_.BrokerKeys(group_.node(member_));
    keys.insert(keys.end(), {{"brokerClusterName", "rehearsal"}, {"namesrvAddr", ""}});
    if (group_.shape().is_dledger()) {
      keys.insert(keys.end(), {{"enableDLegerCommitLog", "true"},
                               {"dLegerPeers", group_.FirstPeers()},
                               {"dLegerSelfId", MemberId(member_)}});
    } else if (group_.shape().has_controllers()) {
      // CONTROLLER-37: a broker name belongs to the cluster that a controller stores first.
      if (!group_.HasSuccessor(member_)) return;
      std::ranges::move(cluster_.controllers().BrokerKeys(), std::back_inserter(keys));
    } else if (fault_.choice / 8 % 2 == 0) {
      keys.insert(keys.end(), {{"brokerRole", "SLAVE"},
                               {"brokerId", "1"},
                               {"haMasterAddress", HaAddress(group_.machine(group_.master()))}});
    }
    sim::Machine& machine = sim_.AddMachine(fmt::format("copy-{}", cluster_.CountCopy()));
    machine.disk().Restore(group_.machine(member_).disk().Image());
    sim::Process& copy =
        sim_.Start(machine, "broker", [keys](Context& ctx, runtime::Runtime& runtime) {
          // It may refuse its store: only the group is judged.
          static_cast<void>(broker::RunBroker(ctx, runtime, {.overrides = keys}));
        });
    count_("start a copy of the store");
    Sleep(fault_.lasts);
    sim_.Kill(copy);
  }

  // Each leader is isolated soon after its epoch is durable, and the one before it comes back. Logs
  // of several terms then end differently.
  void IsolateLeadersInTurn() {
    count_("isolate leaders in turn");
    std::optional<int> leader = group_.master();
    for (uint64_t round = 0; round < 3 && leader.has_value(); ++round) {
      const int64_t term = ReadReplicaFile(group_.machine(*leader)).term;
      Isolation isolation(cluster_, group_, {*leader});
      leader = AwaitLeaderAfter(term);
      if (!Sleep(milliseconds(200) * ((fault_.choice >> (3 * round)) % 8))) return;
      isolation.End();
    }
  }

  std::optional<int> AwaitLeaderAfter(int64_t term) {
    Context patient = ctx_.WithTimeout(seconds(4));
    while (patient.SleepFor(milliseconds(25)).has_value()) {
      for (int member = 0; member < group_.size(); ++member) {
        if (TermLedBy(ReadReplicaFile(group_.machine(member)), member) > term) return member;
      }
    }
    return std::nullopt;
  }

  // While one member is isolated, the leader is killed and a third member loses power. Only these
  // two had the last messages, and the leader is the last to come back.
  void CrashMajority() {
    const int leader = group_.master();
    const int third = group_.node((leader + std::min(2, group_.size() - 1)) % group_.size());
    Isolation isolation(cluster_, group_, {(leader + 1) % group_.size()});
    count_("crash a majority");
    if (!Sleep(microseconds(200) * (fault_.choice % 4096))) return;
    cluster_.KillBroker(group_.node(leader));
    cluster_.PowerCutBroker(third);
    isolation.End();
    if (Sleep(milliseconds(100))) cluster_.StartBroker(third);
    if (Sleep(fault_.lasts)) cluster_.StartBroker(group_.node(leader));
  }

  // SWARM-71. In controller mode all members lose power. Returns the members that have.
  std::set<int> CutPowerOfMajority() {
    const GroupShape& shape = group_.shape();
    const int count = shape.has_controllers() ? shape.size : (shape.voters() / 2) + 1;
    std::set<int> members;
    for (int i = 0; i < count; ++i) members.insert((group_.master() + i) % shape.voters());
    if (!cluster_.options().sync_flush && !group_.AllowLossOfCaches(members)) return {};
    count_("cut the power of a majority");
    for (const int member : members) cluster_.PowerCutMember(group_.node(member));
    return members;
  }

  void StartInTurn(const std::set<int>& members, nanoseconds within) {
    for (const int member : members) {
      if (Sleep(within / std::ssize(members))) cluster_.StartBroker(group_.node(member));
    }
  }

  // SWARM-72. A laggard returns when the files that it lacks may have expired.
  void FailOverAfterRetention() {
    const int master = group_.master();
    const int successor = member_ == master ? other_ : member_;
    const bool lags = fault_.choice / 8 % 2 == 0;
    Isolation isolation(cluster_, group_, lags ? std::set{successor} : std::set<int>());
    if (lags) count_("let a member lag");
    if (lags && !Sleep(fault_.lasts)) return;
    for (int member = 0; member < group_.size(); ++member) {
      if (member == master || fault_.choice / 16 % 2 == 0) group_.ExpireMessages(ctx_, member);
    }
    if (!Sleep(milliseconds(fault_.choice / 32 % 2048))) return;
    isolation.End();
    if (!group_.shape().elects() && !group_.Promote(successor)) return;
    count_("fail over after retention");
    cluster_.KillBroker(group_.node(master));
    if (Sleep(fault_.lasts)) cluster_.StartBroker(group_.node(master));
  }

  // SWARM-73. The leader is killed before or soon after it has recorded the loss.
  void KillLeaderAfterLoss() {
    const int64_t term = ReadReplicaFile(group_.machine(group_.master())).term;
    const std::set<int> members = CutPowerOfMajority();
    if (members.empty()) return;
    StartInTurn(members, milliseconds(100));
    const std::optional<int> leader = AwaitLeaderAfter(term);
    if (!leader.has_value() || !Sleep(microseconds(100) * (1 << (fault_.choice / 8 % 14)))) return;
    count_("kill the first leader after a loss");
    cluster_.KillBroker(group_.node(*leader));
    if (Sleep(fault_.lasts)) cluster_.StartBroker(group_.node(*leader));
  }

  // SWARM-73. If the master waits for all slaves, the other slave is promoted, if there is one.
  void PromoteSlaveThatHasLostPower() {
    const int master = group_.master();
    const int slave = member_ == master ? other_ : member_;
    cluster_.PowerCutBroker(group_.node(slave));
    count_(group_.machine(slave).up() ? "kill broker" : "power cut broker");
    for (int i = 0; i < group_.size(); ++i) {
      if (!group_.Promote((slave + i) % group_.size())) continue;
      count_("promote slave");
      break;
    }
    if (Sleep(fault_.lasts)) cluster_.StartBroker(group_.node(slave));
  }

  // SWARM-71. The promoted slave is killed soon after.
  void PromoteAfterLoss() {
    const int former = group_.master();
    const int slave = member_ == former ? other_ : member_;
    if (!group_.Promote(slave)) return;
    count_("promote after the loss of the master");
    group_.NoteLossOfFormerMaster(former);
    if (fault_.choice / 8 % 2 == 0) {
      cluster_.LoseDisk(group_.node(former));
    } else {
      cluster_.PowerCutMember(group_.node(former));
    }
    if (!Sleep(milliseconds(fault_.choice / 16 % 1024))) return;
    cluster_.KillBroker(group_.node(slave));
    if (Sleep(fault_.lasts / 2)) cluster_.StartBroker(group_.node(slave));
    if (Sleep(fault_.lasts / 2)) cluster_.StartBroker(group_.node(former));
  }

  // The member is stopped cleanly meanwhile. The others have good copies (HA-15).
  void CorruptByte() {
    const auto applies = [&] {
      return group_.shape().is_dledger() && group_.shape().voters() >= 3 &&
             !group_.members_change() && group_.all_logs_intact() && !cluster_.has_corrupt_byte();
    };
    if (!applies()) return;
    const int node = group_.node(member_);
    cluster_.StopBroker(node);
    count_("stop broker");
    Context patient = ctx_.WithTimeout(seconds(3));
    while (cluster_.BrokerRuns(node) && patient.SleepFor(milliseconds(100)).has_value()) {
    }
    const std::optional<std::string> log = CommonBeginOfLog();
    if (!cluster_.BrokerRuns(node) && !group_.machine(member_).disk().HasFile("store/abort") &&
        applies() && log.has_value()) {
      cluster_.CorruptByte(node, static_cast<int64_t>(ChecksummedByte(*log, fault_.choice)));
      count_("corrupt a byte on disk");
      // CHECKSUM-5: the member rebuilds its queues without that record, and adds its entry later.
      for (const char* file : {"store/checksums/checkpoint-1", "store/checksums/checkpoint-2"}) {
        if (fault_.choice / 3 % 2 == 1) (void)group_.machine(member_).disk().RemoveFile(file);
      }
    }
    if (Sleep(fault_.lasts)) cluster_.StartBroker(node);
  }

  std::optional<std::string> CommonBeginOfLog() {
    std::set<std::string> logs;
    for (int member = 0; member < group_.size(); ++member) {
      std::string log = group_.machine(member).disk().ReadFile(kOldestLogFile).value_or("");
      log.resize(log.find_last_not_of('\0') + 1);
      logs.insert(std::move(log));
    }
    const std::string& first = *logs.begin();
    const auto common =
        static_cast<size_t>(std::ranges::mismatch(first, *logs.rbegin()).in1 - first.begin());
    if (common < kCommonBytes) return std::nullopt;
    return first.substr(0, common - kNewestBytes);
  }

  // Two bits of the choice say for each member whether it leaves, learns or votes. A member that
  // leaves keeps running.
  void ChangeMembers() {
    std::set<int> voters;
    std::set<int> learners;
    for (int member = 0; member < group_.size(); ++member) {
      const uint64_t role = (fault_.choice >> (2 * member)) % 4;
      if (role >= 2) voters.insert(member);
      if (role == 1 || (role == 0 && member == group_.master())) learners.insert(member);
    }
    if (voters.size() < 2 || !group_.members_change() || group_.shape().has_sites()) return;
    count_("change members");
    group_.ChangeMembers(ctx_, voters, learners);
  }

  Context& ctx_;
  Cluster& cluster_;
  sim::Simulation& sim_;
  BrokerGroup& group_;
  const GroupFault& fault_;
  const CountFault& count_;
  const int member_;
  const int other_;
};

}  // namespace

void CarryOut(Context& ctx, Cluster& cluster, BrokerGroup& group, const GroupFault& fault,
              const CountFault& count) {
  GroupFaultRun(ctx, cluster, group, fault, count).Run();
}

Result<void> ElectMember(Context& ctx, Cluster& cluster, BrokerGroup& group, int member,
                         int controller) {
  const BrokerAt elected = cluster.node_at(group.node(member));
  const auto client = MakeAdminClient(cluster, cluster.sim().runtime());
  const auto response =
      client::ElectMaster(ctx, *client, cluster.controllers().address(controller), "sim",
                          elected.name, ReadReplicaFile(group.machine(member)).broker_id);
  client->Close(ctx);
  if (!response.has_value()) return Fail(response.error());
  if (response->master_address == elected.address) return {};
  return Fail(ErrorCode::kCorruption, "electMaster names " + response->master_address);
}

Isolation::Isolation(Cluster& cluster, const BrokerGroup& group, const std::set<int>& members)
    : sim_(cluster.sim()) {
  for (int member = 0; member < group.size(); ++member) {
    (members.contains(member) ? inside_ : outside_).push_back(&group.machine(member));
  }
  for (int i = 0; i < cluster.name_server_count(); ++i) {
    outside_.push_back(&cluster.name_server_machine(i));
  }
  std::ranges::copy(cluster.ControllerMachines(), std::back_inserter(outside_));
  sim_.Partition(inside_, outside_);
}

void Isolation::End() {
  sim_.EndPartition(inside_, outside_);
}

}  // namespace rmq::simtest
