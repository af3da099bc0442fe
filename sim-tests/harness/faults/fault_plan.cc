#include "harness/faults/fault_plan.h"

#include <algorithm>

#include "harness/occasions.h"
#include "runtime/gate.h"
#include "sim/disk.h"
#include "sim/machine.h"
#include "sim/process.h"

namespace rmq::simtest {
namespace {

// How long a fault that aims waits for a request.
constexpr seconds kPatience{1};

// What a fault may wait for, and what its draw is called. The draw says for which write, 1 being
// the next; more than kFarthestWrite: for none.
struct AtLog {
  runtime::Site site;
  LogMoment moment;
  std::string_view text;
};
constexpr AtLog kAtLog[] = {
    {"fault: when it writes its log", LogMoment::kWriting, "is about to write its log"},
    {"fault: when its log is written", LogMoment::kWritten, "has written its log, not synced it"},
    {"fault: when its log is synced", LogMoment::kSynced, "has synced its log"}};
constexpr uint64_t kFarthestWrite = 7;
constexpr uint64_t kLongestStep = 16;  // in operations
// What a broker writes at a checkpoint, when it saves its tables, and when files expire.
constexpr std::string_view kFilesOfSteps[] = {"/checkpoint", "/config/", "/timer", "/consumequeue/",
                                              ": remove"};
// An election, a change of members and a promotion go through this file at each member.
constexpr std::string_view kFileOfRoles = "replica.json";
constexpr seconds kStepBegins{4};
constexpr uint64_t kPausesClient = 1;
constexpr uint64_t kReplacesConsumers = 2;

}  // namespace

FaultPlan::FaultPlan(Cluster& cluster, Workload& workload, nanoseconds storm)
    : cluster_(cluster), workload_(workload), sim_(cluster.sim()), storm_(storm) {
  sim::Draws& draws = sim_.draws();
  // Swarm: half of the kinds take part, at least one. The seed says which, and not a draw: a fault
  // shall be of the same kind when a replay changes the others.
  std::vector<Kind> kinds;
  for (int k = 0; k < kKinds; ++k) {
    if (MixBits(sim_.seed() ^ StableHash("kinds of faults")) >> k & 1) {
      kinds.push_back(static_cast<Kind>(k));
    }
  }
  if (kinds.empty()) kinds.push_back(Kind::kKillBroker);
  const bool has_replicas = cluster.has_replicas();
  // With replicas, two faults of five are a GroupFault.
  if (has_replicas) kinds.insert(kinds.end(), 1 + kinds.size() * 2 / 3, Kind::kOfGroup);
  const int64_t wanted =
      (has_replicas ? 4 : 1) +
      std::min<int64_t>(draws.Exponential("storm: faults", sim::kNoObject, has_replicas ? 10 : 5),
                        30);
  DrawHabitsOfOperator();
  for (int64_t i = 0; i < wanted; ++i) {
    const bool happens = DrawHappens(draws, "fault: happens");
    Event event;
    event.kind = kinds[draws.Draw("fault: kind", sim::kNoObject, kinds.size())];
    event.at = nanoseconds(
        draws.Draw("fault: time", sim::kNoObject, static_cast<uint64_t>(storm.count())));
    event.target = static_cast<int>(draws.Draw("fault: target", sim::kNoObject, 64));
    // Mostly short, sometimes longer than every lease: 120 s is a NameServer's patience.
    event.lasts = nanoseconds(draws.Exponential("fault: duration", sim::kNoObject, 2'000'000'000));
    if (draws.Chance("fault: long", sim::kNoObject, 1, 16)) event.lasts += seconds(130);
    // REPLAY-6. Half of them aim at a request that is under way. What breaks at one instant only is
    // then still met when a replay has other messages, or a faster network.
    const bool aims = draws.Chance("fault: aims", sim::kNoObject, 1, 2);
    const nanoseconds delay(draws.Exponential("fault: delay", sim::kNoObject, 1'000'000));
    if (aims) event.after_send = delay;
    for (const AtLog& at_log : kAtLog) {
      const uint64_t nth = draws.Draw(at_log.site, sim::kNoObject, 128);
      if (nth == 0 || nth > kFarthestWrite) continue;
      event.at_log = at_log.moment;
      event.nth_write = nth;
    }
    event.place = draws.Draw("fault: place", sim::kNoObject, uint64_t{1} << 40);
    if (has_replicas) {
      event.of_group = static_cast<GroupFault::Kind>(
          draws.Draw("fault: kind in a group", sim::kNoObject, GroupFault::kKindCount));
    }
    // Half of the faults of a group, and one in five of the others.
    const uint64_t nth = draws.Draw("fault: inside a step", sim::kNoObject, 10 * kLongestStep);
    if (nth > 0 && nth <= (event.kind == Kind::kOfGroup ? 5 : 2) * kLongestStep) {
      event.nth_of_step = 1 + (nth - 1) % kLongestStep;
    }
    event.repeats = draws.Chance("fault: repeats", sim::kNoObject, 1, 6);
    event.variant = draws.Draw("fault: variant", sim::kNoObject, 4);
    if (!happens) continue;
    events_.push_back(event);
    const bool watches = event.at_log.has_value() || event.nth_of_step > 0;
    if (watches && !logs_.has_value()) logs_.emplace(sim_.scheduler());
  }
}

// SWARM-39.
void FaultPlan::DrawHabitsOfOperator() {
  sim::Draws& draws = sim_.draws();
  for (int broker = 0; broker < cluster_.broker_count(); ++broker) {
    BrokerGroup* group = cluster_.group(broker);
    if (group == nullptr) continue;
    if (group->shape().is_dledger()) {
      if (draws.Draw("storm: members change", broker, 2) == 1) group->ExpectChangesOfMembers();
    } else if (!group->shape().elects() && draws.Draw("storm: old config files", broker, 2) == 1) {
      group->KeepOldConfigFiles();
    }
    const auto member = static_cast<int>(draws.Draw("storm: backup of", broker, group->size()));
    const nanoseconds at(draws.Draw("storm: backup at", broker, storm_.count()));
    group->PlanBackup(member, sim_.Now() + at);
  }
}

void FaultPlan::Run(Context& ctx) {
  const Tick end = ctx.Now() + storm_;
  Context storm = ctx.WithDeadline(end);
  AddedFaults added(ctx, sim_, end,
                    cluster_.has_replicas() ? AddedFault::kMostTargets : cluster_.broker_count(),
                    std::bind_front(&FaultPlan::CarryOutAdded, this));
  runtime::TaskGroup faults(storm);
  for (const Event& event : events_) {
    faults.Spawn("fault", [this, event](Context& own) { CarryOut(own, event); });
  }
  faults.Wait();
  (void)ctx.SleepUntil(end);
  added.Close(ctx);
  if (logs_.has_value()) logs_->Close();
  EndAll();
}

void FaultPlan::CarryOutAdded(Context& ctx, const AddedFault& fault) {
  constexpr std::array kAsPlanned = {Kind::kKillBroker,    Kind::kPowerCutBroker,
                                     Kind::kIsolateBroker, Kind::kPauseBroker,
                                     Kind::kStallDisk,     Kind::kStepClock};
  const std::vector<int> members = cluster_.NodesOf(fault.broker % 2);
  if (fault.broker / 2 >= std::ssize(members)) return;
  const int node = members[fault.broker / 2];
  if (fault.kind != AddedFault::Kind::kLoseDisk) {
    return CarryOut(ctx, {.kind = kAsPlanned.at(static_cast<size_t>(fault.kind)),
                          .target = fault.broker,
                          .node = node,
                          .lasts = fault.lasts});
  }
  if (cluster_.group(cluster_.BrokerOf(node)) != nullptr) {
    return CarryOut(ctx, {.kind = Kind::kOfGroup, .node = node, .lasts = fault.lasts});
  }
  sim::Machine& machine = cluster_.broker_machine(node);
  workload_.LocksMayBeLost();
  cluster_.LoseDisk(node);
  Count("lose disk", machine, fault.lasts);
  if (ctx.SleepFor(fault.lasts).has_value()) cluster_.StartBroker(node);
}

void FaultPlan::CarryOut(Context& ctx, Event event) {
  if (!ctx.SleepFor(event.at).has_value()) return;
  if (event.node < 0) event.node = ChooseNode(event);
  if (event.at_log.has_value()) {
    AwaitLog(ctx, event);
  } else if (event.nth_of_step > 0 && event.kind != Kind::kOfGroup) {
    Context patient = ctx.WithDeadline(ctx.deadline() + -kPatience);
    const std::string_view files =
        kFilesOfSteps[MixBits(event.place + 1) % std::size(kFilesOfSteps)];
    (void)logs_->AwaitOperation(patient, cluster_.broker_machine(event.node).name(), files,
                                event.nth_of_step);
  } else if (event.after_send.has_value()) {
    AwaitSend(ctx, *event.after_send);
  }
  runtime::TaskGroup follower(ctx);
  if (event.nth_of_step > 0 && event.kind == Kind::kOfGroup) {
    follower.Spawn("fault", [this, event](Context& own) { StrikeInsideStep(own, event); });
  }
  Strike(ctx, event);
  // SWARM-40: the same trouble once more, while those who met it are still recovering.
  if (event.repeats && ctx.SleepFor(event.lasts / 2).has_value()) Strike(ctx, event);
  follower.Wait();
}

void FaultPlan::Strike(Context& ctx, Event event) {
  if (!ctx.Check().has_value()) return;
  // What nobody can undo ends with the storm by itself.
  event.lasts = std::min(event.lasts, ctx.deadline() - ctx.Now());
  if (event.kind == Kind::kOfGroup) return CarryOutAtGroup(ctx, event);
  Begin(event);
  if (ctx.SleepFor(event.lasts).has_value()) End(event);
}

// Meets the member that saves its role because of `event`. Half of these faults end at once.
void FaultPlan::StrikeInsideStep(Context& ctx, Event event) {
  constexpr std::array kCrashes = {Kind::kKillBroker,  Kind::kPowerCutBroker, Kind::kPowerCutBroker,
                                   Kind::kPauseBroker, Kind::kStallDisk,      Kind::kIsolateBroker,
                                   Kind::kFailDisk};
  Context patient = ctx.WithTimeout(event.lasts + kStepBegins);
  const Result<std::string> machine = logs_->AwaitOperation(
      patient, Cluster::BrokerName(cluster_.BrokerOf(event.node)), kFileOfRoles, event.nth_of_step);
  if (!machine.has_value()) return;
  if (event.after_send.has_value()) (void)ctx.SleepFor(*event.after_send);
  RMQ_LOG(sim_.runtime().log(), kInfo, "swarm", "{} saves its role", *machine);
  event.node = cluster_.NodeOn(*machine);
  event.kind = kCrashes[MixBits(event.place + 1) % kCrashes.size()];
  if (event.variant >= 2) event.lasts /= 100;
  Strike(ctx, event);
}

// A group gets half of the faults that were drawn for a single broker beside it. Half of a group's
// faults meet its master.
int FaultPlan::ChooseNode(const Event& event) const {
  int broker = event.target % cluster_.broker_count();
  const uint64_t choice = MixBits(event.place);
  if (cluster_.has_replicas() && (event.kind == Kind::kOfGroup || choice % 2 == 1)) {
    while (cluster_.group(broker) == nullptr) broker = (broker + 1) % cluster_.broker_count();
  }
  const std::vector<int> nodes = cluster_.NodesOf(broker);
  return choice / 2 % 2 == 0 ? cluster_.MasterOf(broker) : nodes[choice / 4 % nodes.size()];
}

void FaultPlan::CarryOutAtGroup(Context& ctx, const Event& event) {
  const int broker = cluster_.BrokerOf(event.node);
  const std::vector<int> nodes = cluster_.NodesOf(broker);
  const GroupFault fault{
      .kind = event.of_group,
      .member = static_cast<int>(std::ranges::find(nodes, event.node) - nodes.begin()),
      .choice = event.place,
      .lasts = event.lasts};
  simtest::CarryOut(ctx, cluster_, *cluster_.group(broker), fault, [&](const char* name) {
    workload_.LocksMayBeLost();
    Count(name, cluster_.broker_machine(event.node), event.lasts);
  });
}

// Better late than never: a broker that is down writes nothing.
void FaultPlan::AwaitLog(Context& ctx, const Event& event) {
  Context patient = ctx.WithDeadline(ctx.deadline() + -kPatience);
  const sim::Machine& broker = cluster_.broker_machine(event.node);
  if (!logs_->Await(patient, broker, *event.at_log, event.nth_write).has_value()) return;
  const AtLog& at_log = *std::ranges::find(kAtLog, *event.at_log, &AtLog::moment);
  RMQ_LOG(sim_.runtime().log(), kInfo, "swarm", "{} {}", broker.name(), at_log.text);
}

void FaultPlan::AwaitSend(Context& ctx, nanoseconds delay) {
  const Tick deadline = ctx.Now() + kPatience;
  std::optional<Tick> send = workload_.NextSend();
  while (!send.has_value() && ctx.Now() < deadline) {
    if (!ctx.SleepFor(milliseconds(1)).has_value()) return;
    send = workload_.NextSend();
  }
  if (send.has_value()) (void)ctx.SleepFor(*send - sim_.Now() + delay);
}

// What would have lasted longer than the storm, and neither a restart nor Simulation::Heal undoes.
void FaultPlan::EndAll() {
  workload_.StopFormerConsumers();
  for (int broker = 0; broker < cluster_.node_count(); ++broker) {
    EndHang(broker, /*by_power_cut=*/false);
    cluster_.RepairDisk(broker);
    SetStragglers(broker, 0);
    if (cluster_.BrokerRuns(broker)) sim_.SetCpuFactor(cluster_.broker(broker), 1);
  }
}

void FaultPlan::SetStragglers(int node, uint32_t one_in) {
  sim::DiskFaultOptions faults = cluster_.options().disk.faults;
  faults.straggler_one_in = one_in;
  cluster_.broker_machine(node).disk().SetFaults(faults);
}

// What a hung disk has not carried out, it never will: whoever waits for it must die first.
void FaultPlan::EndHang(int node, bool by_power_cut) {
  sim::Disk& disk = cluster_.broker_machine(node).disk();
  if (disk.frozen()) {
    by_power_cut ? cluster_.PowerCutBroker(node) : cluster_.KillBroker(node);
  }
  disk.Thaw();
}

FaultPlan::Partition FaultPlan::PartitionOf(const Event& event) {
  sim::Machine& broker = cluster_.broker_machine(event.node);
  if (event.kind == Kind::kOneWay) {
    const int client = event.target % workload_.client_count();
    return {.from = {&broker},
            .to = {&workload_.client_machine(client)},
            .direction = sim::Direction::kForthOnly};
  }
  sim::Machine& isolated =
      event.kind == Kind::kIsolateBroker
          ? broker
          : cluster_.name_server_machine(event.target % cluster_.name_server_count());
  return {.from = {&isolated}, .to = AllBut(isolated)};
}

sim::Simulation::Machines FaultPlan::AllBut(const sim::Machine& machine) {
  sim::Simulation::Machines others;
  const auto add = [&](sim::Machine& other) {
    if (&other != &machine) others.push_back(&other);
  };
  for (int i = 0; i < cluster_.node_count(); ++i) add(cluster_.broker_machine(i));
  for (int i = 0; i < cluster_.name_server_count(); ++i) add(cluster_.name_server_machine(i));
  for (sim::Machine* controller : cluster_.controllers().machines()) add(*controller);
  for (int i = 0; i < workload_.client_count(); ++i) add(workload_.client_machine(i));
  return others;
}

void FaultPlan::Count(const char* kind, const sim::Machine& machine, nanoseconds lasts) {
  cluster_.oracle().CountFault(kind);
  ++count_;
  RMQ_LOG(sim_.runtime().log(), kInfo, "swarm", "fault: {}, {}, {:.3f} s", kind, machine.name(),
          static_cast<double>(lasts.count()) / 1e9);
}

void FaultPlan::Begin(const Event& event) {
  workload_.LocksMayBeLost();
  const int broker = event.node;
  const int name_server = event.target % cluster_.name_server_count();
  const int client = event.target % workload_.client_count();
  sim::Machine& broker_machine = cluster_.broker_machine(broker);
  const bool broker_runs = cluster_.BrokerRuns(broker);
  // A fault that has waited for an operation meets the very next one.
  const bool is_aimed = event.at_log.has_value() || event.nth_of_step > 0;
  const uint64_t nth_operation = is_aimed ? 1 : 1 + static_cast<uint64_t>(event.target) / 2;
  switch (event.kind) {
    case Kind::kKillBroker:
      if (!broker_runs) return;
      cluster_.KillBroker(broker);
      return Count("kill broker", broker_machine, event.lasts);
    case Kind::kPowerCutBroker:
      if (!broker_machine.up()) return;
      cluster_.PowerCutBroker(broker);
      return Count(broker_machine.up() ? "kill broker" : "power cut broker", broker_machine,
                   event.lasts);
    case Kind::kStopBroker:
      if (!broker_runs) return;
      cluster_.StopBroker(broker);
      return Count("stop broker", broker_machine, event.lasts);
    case Kind::kPauseBroker:
      if (!broker_runs || cluster_.broker(broker).paused()) return;
      sim_.Pause(cluster_.broker(broker), event.lasts,
                 event.target % 2 == 0 ? sim::PauseMode::kClockRuns : sim::PauseMode::kClockStops);
      return Count("pause broker", broker_machine, event.lasts);
    case Kind::kSlowBroker:
      if (!broker_runs) return;
      sim_.SetCpuFactor(cluster_.broker(broker), 100);
      return Count("slow broker", broker_machine, event.lasts);
    case Kind::kStallDisk:
      broker_machine.disk().StallFor(std::min<nanoseconds>(event.lasts, seconds(30)));
      return Count("stall disk", broker_machine, event.lasts);
    case Kind::kKillNameServer:
      if (!cluster_.NameServerRuns(name_server)) return;
      cluster_.KillNameServer(name_server);
      return Count("kill name server", cluster_.name_server_machine(name_server), event.lasts);
    case Kind::kPowerCutNameServer:
      cluster_.PowerCutNameServer(name_server);
      return Count("power cut name server", cluster_.name_server_machine(name_server), event.lasts);
    case Kind::kIsolateBroker:
    case Kind::kIsolateNameServer:
    case Kind::kOneWay: {
      const Partition partition = PartitionOf(event);
      sim_.Partition(partition.from, partition.to, partition.direction);
      const char* kind = event.kind == Kind::kOneWay          ? "one-way loss"
                         : event.kind == Kind::kIsolateBroker ? "isolate broker"
                                                              : "isolate name server";
      return Count(kind, *partition.from.front(), event.lasts);
    }
    case Kind::kResetConnections:
      sim_.ResetConnections(broker_machine, workload_.client_machine(client));
      return Count("reset connections", broker_machine, event.lasts);
    case Kind::kKillClient:
      return BeginAtClient(event);
    case Kind::kStepClock: {
      const bool back = event.target % 2 == 0;
      sim_.StepWallClock(broker_machine, back ? -hours(1) : hours(1));
      return Count("step clock", broker_machine, event.lasts);
    }
    case Kind::kHangDisk:
      if (!broker_runs) return;
      broker_machine.disk().CrashBefore(nth_operation);
      return Count("hang disk", broker_machine, event.lasts);
    case Kind::kFailDisk:
      cluster_.BreakDisk(broker);
      broker_machine.disk().FailNthOperation(nth_operation);
      return Count("fail disk", broker_machine, event.lasts);
    case Kind::kFailSync:
      cluster_.BreakDisk(broker);
      broker_machine.disk().FailNextSync(event.target % 4 < 2 ? sim::SyncFailure::kKeepCache
                                                              : sim::SyncFailure::kOneHandleOnly);
      return Count("fail sync", broker_machine, event.lasts);
    case Kind::kFillDisk:
      cluster_.BreakDisk(broker);
      broker_machine.disk().SetCapacity(broker_machine.disk().used_bytes());
      return Count("fill disk", broker_machine, event.lasts);
    case Kind::kSilenceConnection: {
      const sim::Machine& from =
          event.place % 4 == 3 ? broker_machine : workload_.client_machine(client);
      if (sim_.network().SilenceConnection(from, event.place / 4) == nullptr) return;
      workload_.ConnectionsMayBeSilent();
      return Count("silence connection", from, event.lasts);
    }
    case Kind::kUnevenDisk:
      SetStragglers(broker, event.place % 2 == 0 ? 10 : 50);
      return Count("uneven disk", broker_machine, event.lasts);
    case Kind::kOfGroup:
      return;
    case Kind::kDamageDisk: {
      const std::string damage = cluster_.DamageDisk(broker, event.place);
      if (damage.empty()) return;
      RMQ_LOG(sim_.runtime().log(), kInfo, "swarm", "{}: {}", broker_machine.name(), damage);
      return Count("damage disk", broker_machine, event.lasts);
    }
  }
}

void FaultPlan::BeginAtClient(const Event& event) {
  const int client = event.target % workload_.client_count();
  const sim::Machine& machine = workload_.client_machine(client);
  if (event.variant == kPausesClient) {
    sim::Process& process = *workload_.client(client);
    if (!process.alive() || process.paused()) return;
    sim_.Pause(process, event.lasts);
    return Count("pause client", machine, event.lasts);
  }
  if (event.variant == kReplacesConsumers) {
    workload_.StartSuccessorsOfConsumers();
    return Count("replace consumers", machine, event.lasts);
  }
  workload_.KillClient(client);
  Count("kill client", machine, event.lasts);
}

void FaultPlan::End(const Event& event) {
  const int broker = event.node;
  switch (event.kind) {
    case Kind::kKillBroker:
    case Kind::kPowerCutBroker:
    case Kind::kStopBroker:
      return cluster_.StartBroker(broker);
    case Kind::kDamageDisk:  // It may have refused to start.
      return cluster_.StartBroker(broker);
    case Kind::kHangDisk:
      EndHang(broker, /*by_power_cut=*/event.target / 2 % 2 == 0);
      return cluster_.StartBroker(broker);
    case Kind::kFailDisk:
    case Kind::kFailSync:
    case Kind::kFillDisk:
      cluster_.RepairDisk(broker, /*kills=*/event.variant % 2 == 0);
      return cluster_.StartBroker(broker);
    case Kind::kSlowBroker:
      if (cluster_.BrokerRuns(broker)) sim_.SetCpuFactor(cluster_.broker(broker), 1);
      return;
    case Kind::kKillNameServer:
    case Kind::kPowerCutNameServer:
      return cluster_.StartNameServer(event.target % cluster_.name_server_count());
    case Kind::kIsolateBroker:
    case Kind::kIsolateNameServer:
    case Kind::kOneWay: {
      const Partition partition = PartitionOf(event);
      return sim_.EndPartition(partition.from, partition.to, partition.direction);
    }
    case Kind::kKillClient:
      if (event.variant == kReplacesConsumers) workload_.StopFormerConsumers();
      return workload_.RestartClient(event.target % workload_.client_count());
    case Kind::kPauseBroker:
    case Kind::kStallDisk:
    case Kind::kResetConnections:
    case Kind::kStepClock:
    case Kind::kOfGroup:
    case Kind::kSilenceConnection:
    case Kind::kUnevenDisk:  // It lasts, so that later faults meet it.
      return;
  }
}

}  // namespace rmq::simtest
