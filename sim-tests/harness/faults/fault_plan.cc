#include "harness/faults/fault_plan.h"

#include <algorithm>

#include "harness/cluster/broker_view.h"
#include "harness/cluster/knobs.h"
#include "harness/cluster/sites.h"
#include "harness/faults/site_faults.h"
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
constexpr std::string_view kFileOfRoles = "/config/primary";
constexpr seconds kStepBegins{4};
// SWARM-88. The rest of the broker goes on meanwhile.
constexpr std::string_view kFailing[] = {"read ",
                                         "read /store/commitlog",
                                         "read /store/consumequeue",
                                         "read /store/index",
                                         "read /store/timer",
                                         "write /store/commitlog",
                                         "write /store/consumequeue",
                                         "write /store/index",
                                         "write /store/timer",
                                         "write /store/check",
                                         "remove ",
                                         "remove "};
constexpr uint64_t kSaltsOfMarks = 1 << 16;
// Which time that a mark is reached a fault waits for. Rare marks have only a first time.
constexpr uint64_t kTimesOfMarks[] = {1, 1, 1, 1, 2, 3, 8, 50};
constexpr uint64_t kPausesClient = 1;
constexpr uint64_t kReplacesConsumers = 2;

// SWARM-15. Each member of the node's broker removes its old files while a fault lasts.
void ExpireAt(Context& ctx, Cluster& cluster, int node) {
  WithClient(ctx, cluster.sim(), cluster.name_server_list(), "expiry", [&](auto& client) {
    for (const int member : cluster.NodesOf(cluster.BrokerOf(node))) {
      Context timed = ctx.WithTimeout(milliseconds(200));
      static_cast<void>(ExpireMessages(timed, client, cluster.node_at(member)));
    }
  });
}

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
      std::min<int64_t>(draws.Exponential("storm: faults", sim::kNoObject, has_replicas ? 16 : 8),
                        45);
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
    const uint64_t salt = draws.Draw("fault: at a mark", sim::kNoObject, 3 * kSaltsOfMarks);
    if (salt < kSaltsOfMarks) event.at_mark = salt;
    if (!happens) continue;
    if (event.at_mark > 0 && !marks_.has_value()) marks_.emplace(sim_.scheduler());
    events_.push_back(event);
    const bool watches = event.at_log.has_value() || event.nth_of_step > 0;
    if (watches && !logs_.has_value()) logs_.emplace(sim_.scheduler());
  }
}

void FaultPlan::AimAtNoMarks() {
  for (Event& event : events_) event.at_mark = 0;
}

// SWARM-39.
void FaultPlan::DrawHabitsOfOperator() {
  sim::Draws& draws = sim_.draws();
  for (int broker = 0; broker < cluster_.broker_count(); ++broker) {
    BrokerGroup* group = cluster_.group(broker);
    if (group == nullptr) continue;
    // SWARM-99: a backup may be of a time at which its member was the only voter.
    if (group->shape().switches) continue;
    if (group->shape().is_dledger() && !group->shape().has_sites()) {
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
  const bool is_strict = cluster_.oracle().is_strict();
  for (size_t i = 0; i < events_.size() && !is_strict; ++i) {
    faults.Spawn("fault", [this, i](Context& own) { CarryOut(own, events_[i]); });
  }
  faults.Spawn("settings", [this](Context& own) { ChangeSettings(own, cluster_); });
  if (is_strict) {
    StrikeInTurn(ctx, end + storm_);
  } else if (cluster_.has_sites()) {
    faults.Spawn("sites", [this](Context& own) {
      const sim::Machine& far = *MachinesAt(cluster_, kSecondSite).back();
      DisturbSites(own, cluster_, [&](const char* name) { Count(name, far, nanoseconds(0)); });
    });
  }
  faults.Wait();
  (void)ctx.SleepUntil(end);
  added.Close(ctx);
  // Each planned fault may have waited for a mark that was not reached.
  if (count_ == 0 && !events_.empty()) {
    StrikeBroker(ctx, {.kind = Kind::kKillBroker, .node = cluster_.MasterOf(0)});
  }
  if (logs_.has_value()) logs_->Close();
  if (marks_.has_value()) marks_->Close();
  EndAll();
}

void FaultPlan::CarryOutAdded(Context& ctx, const AddedFault& fault) {
  constexpr std::array kAsPlanned = {Kind::kKillBroker,    Kind::kPowerCutBroker,
                                     Kind::kIsolateBroker, Kind::kPauseBroker,
                                     Kind::kStallDisk,     Kind::kStepClock};
  const std::vector<int> members = cluster_.NodesOf(fault.broker % 2);
  if (fault.broker / 2 >= std::ssize(members)) return;
  const int node = members[fault.broker / 2];
  cluster_.oracle().SetStrict(false);  // This fault may overlap another, or lose messages.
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
  if (Last(ctx, "lose disk", machine, fault.lasts)) cluster_.StartBroker(node);
}

void FaultPlan::CarryOut(Context& ctx, Event event) {
  if (!ctx.SleepFor(event.at).has_value()) return;
  if (event.at_mark > 0) return StrikeAtMark(ctx, event);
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
  if (cluster_.oracle().messages_expire() && event.place / 8 % 2 == 1) {
    follower.Spawn("expiry", [this, event](Context& own) { ExpireAt(own, cluster_, event.node); });
  }
  Strike(ctx, event);
  // SWARM-40: the same trouble once more, while those who met it are still recovering.
  if (event.repeats && ctx.SleepFor(event.lasts / 2).has_value()) Strike(ctx, event);
  follower.Wait();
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
  std::optional<Tick> send = workload_.producers().NextSend();
  while (!send.has_value() && ctx.Now() < deadline) {
    if (!ctx.SleepFor(milliseconds(1)).has_value()) return;
    send = workload_.producers().NextSend();
  }
  if (send.has_value()) (void)ctx.SleepFor(*send - sim_.Now() + delay);
}

// Meets the member that saves its role because of `event`.
void FaultPlan::StrikeInsideStep(Context& ctx, Event event) {
  Context patient = ctx.WithTimeout(event.lasts + kStepBegins);
  const Result<std::string> machine = logs_->AwaitOperation(
      patient, Cluster::BrokerName(cluster_.BrokerOf(event.node)), kFileOfRoles, event.nth_of_step);
  if (!machine.has_value()) return;
  if (event.after_send.has_value()) (void)ctx.SleepFor(*event.after_send);
  RMQ_LOG(sim_.runtime().log(), kInfo, "swarm", "{} saves its role", *machine);
  Interrupt(ctx, event, cluster_.broker_machine(cluster_.NodeOn(*machine)));
}

// SWARM-85. The fault comes at once, about a millisecond later, or some file operations later.
void FaultPlan::StrikeAtMark(Context& ctx, Event event) {
  const auto hit =
      marks_->Await(ctx, event.at_mark, kTimesOfMarks[event.at_mark % std::size(kTimesOfMarks)]);
  if (!hit.has_value()) return;
  const sim::Machine& machine = hit->process->machine();
  RMQ_LOG(sim_.runtime().log(), kInfo, "swarm", "{} reaches \"{}\"", machine.name(), hit->mark);
  if (event.nth_of_step > 0) {
    Context patient = ctx.WithTimeout(kPatience);
    (void)logs_->AwaitOperation(patient, machine.name() + "/", "", event.nth_of_step);
  } else if (event.after_send.has_value()) {
    (void)ctx.SleepFor(*event.after_send);
  }
  Interrupt(ctx, event, machine);
}

// Strikes the broker, NameServer or client on `machine` in the middle of what it is doing. Half of
// these faults end at once.
void FaultPlan::Interrupt(Context& ctx, Event event, const sim::Machine& machine) {
  using enum Kind;
  constexpr std::array kOfBrokers = {kKillBroker, kPowerCutBroker, kPowerCutBroker, kPauseBroker,
                                     kStallDisk,  kIsolateBroker,  kFailDisk,       kFailSync,
                                     kFillDisk,   kStopBroker,     kFailDisk,       kFailDisk};
  constexpr std::array kOfNameServers = {kKillNameServer, kPowerCutNameServer, kIsolateNameServer};
  const uint64_t choice = MixBits(event.place + 1);
  if (event.variant >= 2) event.lasts /= 100;
  event.node = cluster_.NodeOn(machine.name());
  if (event.node >= 0) {
    event.kind = kOfBrokers[choice % kOfBrokers.size()];
    return Strike(ctx, event);
  }
  event.node = 0;
  for (event.target = 0; event.target < cluster_.name_server_count(); ++event.target) {
    event.kind = kOfNameServers[choice % kOfNameServers.size()];
    if (&cluster_.name_server_machine(event.target) == &machine) return Strike(ctx, event);
  }
  event.kind = kKillClient;
  event.variant = choice % 2 == 0 ? 0 : kPausesClient;
  for (event.target = 0; event.target < workload_.client_count(); ++event.target) {
    if (&workload_.client_machine(event.target) == &machine) return Strike(ctx, event);
  }
}

void FaultPlan::Strike(Context& ctx, Event event) {
  if (!ctx.Check().has_value()) return;
  if (cluster_.oracle().is_strict()) MakeHarmless(event);
  // What nobody can undo ends with the storm by itself.
  const nanoseconds lasts = event.lasts = std::min(event.lasts, ctx.deadline() - ctx.Now());
  const int name_server = event.target % cluster_.name_server_count();
  sim::Machine& of_name_server = cluster_.name_server_machine(name_server);
  sim::Machine& broker = cluster_.broker_machine(event.node);
  sim::Machine& client = workload_.client_machine(event.target % workload_.client_count());
  switch (event.kind) {
    case Kind::kKillBroker:
    case Kind::kPowerCutBroker:
    case Kind::kStopBroker:
    case Kind::kPauseBroker:
    case Kind::kSlowBroker:
      return StrikeBroker(ctx, event);
    case Kind::kStallDisk:
    case Kind::kHangDisk:
    case Kind::kFailDisk:
    case Kind::kFailSync:
    case Kind::kFillDisk:
    case Kind::kDamageDisk:
    case Kind::kUnevenDisk:
      return StrikeDisk(ctx, event);
    case Kind::kKillClient:
      return StrikeClient(ctx, event);
    case Kind::kOfGroup:
      return StrikeGroup(ctx, event);
    case Kind::kKillNameServer:
    case Kind::kPowerCutNameServer: {
      const bool kills = event.kind == Kind::kKillNameServer;
      if (kills && !cluster_.NameServerRuns(name_server)) return;
      kills ? cluster_.KillNameServer(name_server) : cluster_.PowerCutNameServer(name_server);
      const char* name = kills ? "kill name server" : "power cut name server";
      if (Last(ctx, name, of_name_server, lasts)) cluster_.StartNameServer(name_server);
      return;
    }
    case Kind::kIsolateBroker:
      return Isolate(ctx, "isolate broker", broker, lasts);
    case Kind::kIsolateNameServer:
      return Isolate(ctx, "isolate name server", of_name_server, lasts);
    case Kind::kOneWay:
      sim_.Partition({&broker}, {&client}, sim::Direction::kForthOnly);
      if (!Last(ctx, "one-way loss", broker, lasts)) return;
      return sim_.EndPartition({&broker}, {&client}, sim::Direction::kForthOnly);
    case Kind::kResetConnections:
      sim_.ResetConnections(broker, client);
      return Count("reset connections", broker, lasts);
    case Kind::kStepClock:
      sim_.StepWallClock(broker, event.target % 2 == 0 ? -hours(1) : hours(1));
      return Count("step clock", broker, lasts);
    case Kind::kSilenceConnection: {
      const sim::Machine& from = event.place % 4 == 3 ? broker : client;
      if (sim_.network().SilenceConnection(from, event.place / 4) == nullptr) return;
      workload_.ConnectionsMayBeSilent();
      return Count("silence connection", from, lasts);
    }
  }
}

// At the end the broker is started, also if it was down before.
void FaultPlan::StrikeBroker(Context& ctx, const Event& event) {
  const int node = event.node;
  const sim::Machine& machine = cluster_.broker_machine(node);
  const bool runs = cluster_.BrokerRuns(node);
  if (event.kind == Kind::kPauseBroker) {
    if (!runs || cluster_.broker(node).paused()) return;
    sim_.Pause(cluster_.broker(node), event.lasts,
               event.target % 2 == 0 ? sim::PauseMode::kClockRuns : sim::PauseMode::kClockStops);
    Last(ctx, "pause broker", machine, event.lasts);
    return;
  }
  if (event.kind == Kind::kSlowBroker) {
    if (!runs) return;
    sim::Process& process = cluster_.broker(node);
    sim_.SetCpuFactor(process, 100);
    if (Last(ctx, "slow broker", machine, event.lasts)) sim_.SetCpuFactor(process, 1);
    return;
  }
  if (event.kind == Kind::kPowerCutBroker && machine.up()) {
    cluster_.PowerCutBroker(node);
    Count(machine.up() ? "kill broker" : "power cut broker", machine, event.lasts);
  } else if (runs) {
    const bool kills = event.kind == Kind::kKillBroker;
    kills ? cluster_.KillBroker(node) : cluster_.StopBroker(node);
    Count(kills ? "kill broker" : "stop broker", machine, event.lasts);
  }
  if (ctx.SleepFor(event.lasts).has_value()) cluster_.StartBroker(node);
}

void FaultPlan::StrikeDisk(Context& ctx, const Event& event) {
  const int node = event.node;
  sim::Machine& machine = cluster_.broker_machine(node);
  sim::Disk& disk = machine.disk();
  // A fault that has waited for an operation meets the very next one.
  const bool is_aimed = event.at_log.has_value() || event.nth_of_step > 0 || event.at_mark > 0;
  const uint64_t nth_operation = is_aimed ? 1 : 1 + static_cast<uint64_t>(event.target) / 2;
  if (event.kind == Kind::kStallDisk) {
    disk.StallFor(std::min<nanoseconds>(event.lasts, seconds(30)));
    Last(ctx, "stall disk", machine, event.lasts);
    return;
  }
  if (event.kind == Kind::kUnevenDisk) {  // It lasts, so that later faults meet it.
    sim::DiskFaultOptions faults = disk.options().faults;
    faults.straggler_one_in = event.place % 2 == 0 ? 10 : 50;
    faults.eviction_one_in = event.variant % 2 == 0 || cluster_.DiskHasEverFailed(node) ? 0 : 10;
    disk.SetFaults(faults);
    return Count("uneven disk", machine, event.lasts);
  }
  if (event.kind == Kind::kFillDisk && event.place / 640 % 2 == 1) return FillDisks(ctx, event);
  if (event.kind == Kind::kDamageDisk) {
    const std::string damage = cluster_.DamageDisk(node, event.place);
    if (damage.empty()) return;
    RMQ_LOG(sim_.runtime().log(), kInfo, "swarm", "{}: {}", machine.name(), damage);
    if (!Last(ctx, "damage disk", machine, event.lasts)) return;
  } else if (event.kind == Kind::kHangDisk) {
    if (!cluster_.BrokerRuns(node)) return;
    disk.CrashBefore(nth_operation);
    if (!Last(ctx, "hang disk", machine, event.lasts)) return;
    EndHang(node, /*by_power_cut=*/event.target / 2 % 2 == 0 && MayCutPower(node));
  } else {
    Count(BreakDisk(event, nth_operation), machine, event.lasts);
    if (!ctx.SleepFor(event.lasts / 2).has_value()) return;
    if (event.variant >= 2) {  // It starts on the broken disk.
      cluster_.KillBroker(node);
      cluster_.StartBroker(node);
    }
    if (!ctx.SleepFor(event.lasts / 2).has_value()) return;
    cluster_.RepairDisk(node, /*kills=*/event.variant % 2 == 0);
  }
  cluster_.StartBroker(node);  // It may have ended, or have refused to start.
}

// SWARM-94. All disks of a replica group become so small that the workload fills them. Each has
// room for up to two more log files, so its members reach their limits at different times.
void FaultPlan::FillDisks(Context& ctx, const Event& event) {
  constexpr uint64_t kRefusedPercent = 90;
  const nanoseconds lasts = std::min<nanoseconds>(4 * event.lasts, ctx.deadline() - ctx.Now());
  const std::vector<int> nodes = cluster_.NodesOf(cluster_.BrokerOf(event.node));
  for (const int node : nodes) {
    sim::Machine& machine = cluster_.broker_machine(node);
    const uint64_t draw = MixBits(event.place + (event.variant % 2 == 0 ? 0 : node));
    const uint64_t used = machine.disk().used_bytes();
    const uint64_t room =
        draw % 4 * static_cast<uint64_t>(cluster_.LogOf(node).file_size()) * 2 / 3;
    cluster_.BreakDisk(node);
    machine.NoteFault(sim_.Now() + lasts);
    machine.disk().SetCapacity(room == 0 ? used : (used + room) * 100 / kRefusedPercent);
    Count("small disk", machine, lasts);
  }
  if (!ctx.SleepFor(lasts).has_value()) return;
  for (const int node : nodes) {
    cluster_.RepairDisk(node, /*kills=*/false);
    cluster_.StartBroker(node);  // It may have ended, or have refused to start.
  }
}

// Returns the name of the fault.
const char* FaultPlan::BreakDisk(const Event& event, uint64_t nth_operation) {
  cluster_.BreakDisk(event.node);
  sim::Machine& machine = cluster_.broker_machine(event.node);
  machine.NoteFault(sim_.Now() + event.lasts);  // The disk does not know of SWARM-88.
  sim::Disk& disk = machine.disk();
  sim::DiskFaultOptions faults = disk.options().faults;
  faults.eviction_one_in = 0;  // After a failed sync, an eviction loses what a power cut loses.
  disk.SetFaults(faults);
  if (event.kind == Kind::kFailSync) {
    disk.FailNextSync(event.target % 4 < 2 ? sim::SyncFailure::kKeepCache
                                           : sim::SyncFailure::kOneHandleOnly);
    return "fail sync";
  }
  const uint64_t way = event.place / 64 % 10;
  if (event.kind == Kind::kFillDisk) {
    // A broker refuses sends above 90 %, and removes expired files at any hour above 75 %.
    constexpr std::array<uint64_t, 5> kUsedPercent = {100, 100, 95, 88, 78};
    disk.SetCapacity(disk.used_bytes() * 100 / kUsedPercent.at(way / 2));
    return "fill disk";
  }
  if (way <= 1) disk.FailNthOperation(nth_operation);
  if (way == 2) disk.SetReadOnly(true);
  if (way == 3) faults.write_error_one_in = 8;
  if (way == 4) faults.no_space_one_in = 4;
  if (way >= 5)
    cluster_.FailOperations(event.node, kFailing[event.place / 640 % std::size(kFailing)]);
  disk.SetFaults(faults);
  return "fail disk";
}

void FaultPlan::StrikeClient(Context& ctx, const Event& event) {
  const int client = event.target % workload_.client_count();
  const sim::Machine& machine = workload_.client_machine(client);
  if (event.variant == kPausesClient) {
    sim::Process& process = *workload_.client(client);
    if (!process.alive() || process.paused()) return;
    sim_.Pause(process, event.lasts);
    if (!Last(ctx, "pause client", machine, event.lasts)) return;
  } else if (event.variant == kReplacesConsumers) {
    workload_.StartSuccessorsOfConsumers();
    if (!Last(ctx, "replace consumers", machine, event.lasts)) return;
    workload_.StopFormerConsumers();
  } else {
    workload_.KillClient(client);
    if (!Last(ctx, "kill client", machine, event.lasts)) return;
  }
  workload_.RestartClient(client);
}

void FaultPlan::StrikeGroup(Context& ctx, const Event& event) {
  const int broker = cluster_.BrokerOf(event.node);
  const std::vector<int> nodes = cluster_.NodesOf(broker);
  const GroupFault fault{
      .kind = event.of_group,
      .member = static_cast<int>(std::ranges::find(nodes, event.node) - nodes.begin()),
      .choice = event.place,
      .lasts = event.lasts};
  simtest::CarryOut(ctx, cluster_, *cluster_.group(broker), fault, [&](const char* name) {
    Count(name, cluster_.broker_machine(event.node), event.lasts);
  });
}

void FaultPlan::Isolate(Context& ctx, const char* name, sim::Machine& machine, nanoseconds lasts) {
  sim::Simulation::Machines others = cluster_.ControllerMachines();
  for (int i = 0; i < cluster_.node_count(); ++i) others.push_back(&cluster_.broker_machine(i));
  for (int i = 0; i < cluster_.name_server_count(); ++i) {
    others.push_back(&cluster_.name_server_machine(i));
  }
  for (int i = 0; i < workload_.client_count(); ++i) others.push_back(&workload_.client_machine(i));
  // The service probe is a client, too. The polls of replica groups must still reach a broker.
  if (cluster_.NodeOn(machine.name()) < 0) others.push_back(&sim_.test_machine());
  std::erase(others, &machine);
  sim_.Partition({&machine}, others);
  if (Last(ctx, name, machine, lasts)) sim_.EndPartition({&machine}, others);
}

// What a hung disk has not carried out, it never will: whoever waits for it must die first.
void FaultPlan::EndHang(int node, bool by_power_cut) {
  sim::Disk& disk = cluster_.broker_machine(node).disk();
  if (disk.frozen()) {
    by_power_cut ? cluster_.PowerCutBroker(node) : cluster_.KillBroker(node);
  }
  disk.Thaw();
}

// What would have lasted longer than the storm, and neither a restart nor Simulation::Heal undoes.
void FaultPlan::EndAll() {
  workload_.StopFormerConsumers();
  for (int node = 0; node < cluster_.node_count(); ++node) {
    EndHang(node, /*by_power_cut=*/false);
    cluster_.RepairDisk(node);
    cluster_.broker_machine(node).disk().SetFaults(cluster_.options().disk.faults);
    if (cluster_.BrokerRuns(node)) sim_.SetCpuFactor(cluster_.broker(node), 1);
  }
}

bool FaultPlan::Last(Context& ctx, const char* kind, const sim::Machine& machine,
                     nanoseconds lasts) {
  Count(kind, machine, lasts);
  return ctx.SleepFor(lasts).has_value();
}

void FaultPlan::Count(const char* kind, const sim::Machine& machine, nanoseconds lasts) {
  workload_.LocksMayBeLost();
  cluster_.oracle().CountFault(kind);
  ++count_;
  RMQ_LOG(sim_.runtime().log(), kInfo, "swarm", "fault: {}, {}, {:.3f} s", kind, machine.name(),
          static_cast<double>(lasts.count()) / 1e9);
}

}  // namespace rmq::simtest
