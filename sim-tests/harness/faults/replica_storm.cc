#include "harness/faults/replica_storm.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "harness/cluster/broker_view.h"
#include "harness/occasions.h"
#include "harness/retry.h"
#include "harness/workloads/replica_traffic.h"
#include "runtime/gate.h"
#include "sim/disk.h"
#include "sim/machine.h"
#include "sim/process.h"

namespace rmq::simtest {

enum class ReplicaStorm::Kind : uint8_t {
  kKill,
  kStop,
  kPowerCut,
  kLoseDisk,
  kPause,
  kIsolate,
  kOneWay,
  kResetConnections,
  kStallDisk,
  kFailSync,
  kFillDisk,
  kKillNameServer,
  kPromote,
  kDeleteTopic,
  kSplit,
  kHound,
  kAmbush,
  kRot,
  kMakeTopic,
  kChangeMembers,  // the last: groups whose members change draw it more often
};

namespace {

constexpr auto kReplicaFaultNames = std::to_array<const char*>({"kill member",
                                                                "stop member",
                                                                "power cut member",
                                                                "lose disk",
                                                                "pause member",
                                                                "isolate member",
                                                                "one-way loss",
                                                                "reset connections",
                                                                "stall disk",
                                                                "fail sync",
                                                                "fill disk",
                                                                "kill name server",
                                                                "promote slave",
                                                                "delete topic",
                                                                "isolate two members",
                                                                "hound leaders",
                                                                "cut the power of the majority",
                                                                "rot a byte",
                                                                "make topic and group",
                                                                "change members"});
constexpr milliseconds kWatchInterval{400};
constexpr const char* kFirstLogFile = "store/commitlog/00000000000000000000";
constexpr size_t kRottingBytes = 12'000;

// Of the size, the magic or the body of one of the first four records. No checksum covers the rest.
size_t CheckedByte(std::string_view log, uint64_t choice) {
  constexpr size_t kBodySizeAt = 84;
  const auto number_at = [&](size_t at) {
    return LoadBigEndian<uint32_t>(AsBytes(log).data() + at);
  };
  size_t record = 0;
  for (uint64_t left = choice % 4; left > 0; --left) record += number_at(record);
  const uint64_t byte = choice / 8;
  if (choice % 8 < 4) return record + byte % 8;
  return record + kBodySizeAt + 4 + byte % number_at(record + kBodySizeAt);
}

}  // namespace

ReplicaStorm::ReplicaStorm(Cluster& name_servers, ReplicaGroup& group, Oracle& oracle,
                           client::ClientInstance& client)
    : name_servers_(name_servers),
      sim_(name_servers.sim()),
      group_(group),
      oracle_(oracle),
      client_(client) {
  for (int member = 0; member < group_.size(); ++member) lacking_[member] = sim_.Now();
}

void ReplicaStorm::Watch(Context& ctx) {
  runtime::TaskGroup watchers(ctx);
  for (int member = 0; member < group_.size(); ++member) {
    watchers.Spawn("watch member", [this, member](Context& own) {
      while (own.SleepFor(kWatchInterval).has_value()) Look(own, member);
    });
  }
  watchers.Wait();
}

void ReplicaStorm::Look(Context& ctx, int member) {
  if (dledger()) CheckOneLeaderATerm(member);
  const Tick asked = sim_.Now();
  Context timed = ctx.WithTimeout(seconds(5));
  const Result<wire::HaRuntimeInfo> status = group_.Status(timed, client_, member);
  if (!status.has_value()) return;
  if (status->master && (dledger() || member == group_.designated())) {
    master_ = member;
    attached_ = 1 + status->in_sync_slave_nums;
    if (changes_members_ && !storms_) RestoreMembers(timed, member);
  }
  if (!dledger() && !status->master && member == group_.designated()) {
    static_cast<void>(group_.Promote(timed, client_, member));
    return;
  }
  const auto& follows = status->ha_client_runtime_info;
  bool whole = member == group_.designated();
  if (dledger()) {
    whole = group_.NoteOf(member).log_intact;
  } else if (!whole) {
    whole = follows.has_value() && follows->master_addr == group_.ha_address(group_.designated()) &&
            follows->max_offset >= follows->master_flush_offset;
  }
  const auto lacking = lacking_.find(member);
  if (!whole || lacking == lacking_.end() || lacking->second >= asked) return;
  lacking_.erase(lacking);
  emptied_.erase(member);
}

// I11.
void ReplicaStorm::CheckOneLeaderATerm(int member) {
  int64_t term = 0;
  for (const ha::Epoch& epoch : group_.NoteOf(member).epochs) {
    if (std::exchange(term, epoch.term) == epoch.term) continue;  // A change of members.
    if (epoch_of_term_.emplace(epoch.term, epoch.id).first->second == epoch.id) continue;
    oracle_.Report("I11", fmt::format("term {} has had two leaders", epoch.term));
  }
}

void ReplicaStorm::Run(Context& ctx, nanoseconds length) {
  sim::Draws& draws = sim_.draws();
  const auto draw = [&](runtime::Site site, int64_t below) {
    return static_cast<int64_t>(draws.Draw(site, sim::kNoObject, static_cast<uint64_t>(below)));
  };
  const Tick end = ctx.Now() + length;
  changes_members_ = dledger() && draw("replicas: members change", 2) == 1;
  storms_ = true;
  const int64_t kinds = std::ssize(kReplicaFaultNames) + (changes_members_ ? 5 : -1);
  AddedFaults added(ctx, sim_, end, group_.size(),
                    std::bind_front(&ReplicaStorm::CarryOutAdded, this));
  runtime::TaskGroup faults(ctx);
  for (int64_t left = 4 + draw("replicas: faults", 24); left > 0; --left) {
    const bool happens = DrawHappens(draws, "replicas: fault happens");
    const int64_t kind =
        std::min(draw("replicas: fault", kinds), std::ssize(kReplicaFaultNames) - 1);
    Fault fault{.kind = static_cast<Kind>(kind)};
    fault.choice = static_cast<uint64_t>(draw("replicas: choice", 1 << 12));
    fault.at_master = draw("replicas: at the master", 2) == 1;
    fault.member = static_cast<int>(draw("replicas: member", group_.size()));
    fault.other = static_cast<int>(draw("replicas: other member", group_.size()));
    fault.at = nanoseconds(draw("replicas: fault time", length.count()));
    fault.lasts = std::min(DrawPause(draws, "replicas: fault lasts", sim::kNoObject, seconds(3)),
                           length - fault.at);
    if (happens) faults.Spawn("fault", [this, fault](Context& own) { CarryOut(own, fault); });
  }
  faults.Wait();
  static_cast<void>(ctx.SleepUntil(end));
  added.Close(ctx);
  storms_ = false;
}

void ReplicaStorm::CarryOutAdded(Context& ctx, const AddedFault& fault) {
  if (fault.kind == AddedFault::Kind::kClockSkew) {
    sim_.StepWallClock(group_.machine(fault.broker), hours(1));
    RMQ_LOG(sim_.runtime().log(), kInfo, "swarm", "fault: step clock, n{}", fault.broker);
    return;
  }
  constexpr std::array kAsDrawn = {Kind::kKill, Kind::kPowerCut, Kind::kIsolate, Kind::kPause,
                                   Kind::kStallDisk};
  const bool loses_disk = fault.kind == AddedFault::Kind::kLoseDisk;
  CarryOut(ctx,
           {.kind = loses_disk ? Kind::kLoseDisk : kAsDrawn.at(static_cast<size_t>(fault.kind)),
            .member = fault.broker,
            .other = fault.broker,
            .lasts = fault.lasts});
}

void ReplicaStorm::CarryOut(Context& ctx, Fault fault) {
  if (!ctx.SleepFor(fault.at).has_value()) return;
  if (fault.at_master || fault.kind == Kind::kAmbush) fault.member = master_;
  if (!Begin(ctx, fault)) return;
  const char* name = kReplicaFaultNames[static_cast<size_t>(fault.kind)];
  ++counts_[name];
  RMQ_LOG(sim_.runtime().log(), kInfo, "swarm", "fault: {}, n{} (n{}), {} ms", name, fault.member,
          fault.other, fault.lasts / milliseconds(1));
  if (ctx.SleepFor(fault.lasts).has_value()) End(fault);
}

// False: too many others lack something.
bool ReplicaStorm::LoseData(int member) {
  const size_t bearable =
      dledger() && !changes_members_ ? static_cast<size_t>(group_.size() / 2) : 1;
  if (lacking_.size() - lacking_.count(member) >= bearable) return false;
  lacking_[member] = kNever;  // until its next start
  return true;
}

bool ReplicaStorm::Begin(Context& ctx, const Fault& fault) {
  const int member = fault.member;
  sim::Machine& machine = group_.machine(member);
  const bool loses_cache = !group_.options().sync_flush;
  switch (fault.kind) {
    case Kind::kKill:
      group_.Kill(member);
      return true;
    case Kind::kStop:
      group_.Stop(member);
      return true;
    case Kind::kPowerCut:
      if (loses_cache && !LoseData(member)) return false;
      group_.PowerCut(member);
      return true;
    case Kind::kLoseDisk:
      if (!LoseData(member)) return false;
      emptied_.insert(member);
      if (rotten_.has_value() && rotten_->member == member) rotten_->member = -1;
      group_.LoseDisk(member);
      return true;
    case Kind::kPause:
      if (!group_.Runs(member) || group_.process(member).paused()) return false;
      sim_.Pause(group_.process(member), fault.lasts,
                 fault.other % 2 == 0 ? sim::PauseMode::kClockRuns : sim::PauseMode::kClockStops);
      return true;
    case Kind::kIsolate:
      sim_.Partition({&machine}, AllBut(member));
      return true;
    case Kind::kOneWay:
      if (fault.other == member) return false;
      sim_.Partition({&machine}, {&group_.machine(fault.other)}, sim::Direction::kForthOnly);
      return true;
    case Kind::kResetConnections:
      if (fault.other == member) return false;
      sim_.ResetConnections(machine, group_.machine(fault.other));
      return true;
    case Kind::kStallDisk:
      machine.disk().StallFor(fault.lasts);
      return true;
    case Kind::kFailSync:
      if (loses_cache) return false;
      group_.SetDiskBroken(member, true);
      machine.disk().FailNextSync(sim::SyncFailure::kKeepCache);
      return true;
    case Kind::kFillDisk:
      group_.SetDiskBroken(member, true);
      machine.disk().SetCapacity(machine.disk().used_bytes());
      return true;
    case Kind::kKillNameServer:
      name_servers_.KillNameServer(fault.other % name_servers_.name_server_count());
      return true;
    case Kind::kPromote:
      if (dledger() || !lacking_.empty()) return false;
      group_.Designate((group_.designated() + 1) % group_.size());
      for (int i = 0; i < group_.size(); ++i) lacking_[i] = sim_.Now();
      return true;  // Look tells the slave.
    case Kind::kDeleteTopic: {
      if (std::exchange(deleted_, true)) return false;  // HA-6: a log knows the last one alone.
      Context timed = ctx.WithTimeout(seconds(5));
      half_deleted_ = ReplicaTraffic::kScratchTopic;
      if (DeleteTopic(timed, client_, group_.broker_at(master_), half_deleted_).has_value()) {
        half_deleted_.clear();
      }
      return true;
    }
    case Kind::kSplit:
      if (fault.other == member) return false;
      sim_.Partition({&machine, &group_.machine(fault.other)}, AllBut(member, fault.other));
      return true;
    case Kind::kHound:
      return Hound(ctx, fault);
    case Kind::kAmbush:
      return Ambush(ctx, fault);
    case Kind::kRot:
      return Rot(ctx, fault);
    case Kind::kMakeTopic:
      return MakeTopicAndGroup(ctx);
    case Kind::kChangeMembers:
      return WishMembers(ctx, fault);
  }
  return false;
}

// Two bits of the choice for each member: it goes, learns or votes. Members that go keep running.
bool ReplicaStorm::WishMembers(Context& ctx, const Fault& fault) {
  std::set<int> voters;
  std::set<int> learners;
  for (int member = 0; member < group_.size(); ++member) {
    const uint64_t goal = (fault.choice >> (2 * member)) % 4;
    if (goal >= 2) voters.insert(member);
    if (goal == 1 || (goal == 0 && member == master_)) learners.insert(member);
  }
  if (voters.size() < 2) return false;
  all_vote_ = false;
  Context timed = ctx.WithTimeout(seconds(5));
  static_cast<void>(group_.SetPeers(timed, client_, master_, group_.Peers(voters, learners)));
  return true;
}

void ReplicaStorm::RestoreMembers(Context& ctx, int leader) {
  const ha::ReplicaState note = group_.NoteOf(leader);
  const raft::Configuration* members = ha::LastConfiguration(note.epochs);
  all_vote_ =
      members != nullptr && std::ssize(members->peers) == group_.size() &&
      std::ranges::all_of(members->peers, [](const raft::Peer& peer) {
        return peer.target_role == raft::TargetRole::kVoter && peer.is_voter && peer.was_voter;
      });
  if (all_vote_) return;
  std::set<int> all;
  for (int member = 0; member < group_.size(); ++member) all.insert(member);
  static_cast<void>(group_.SetPeers(ctx, client_, leader, group_.Peers(all)));
}

// DLEDGER-14. Of a pair, the slave may be promoted before it has them.
bool ReplicaStorm::MakeTopicAndGroup(Context& ctx) {
  if (!dledger()) return false;
  const std::string name = fmt::format("made-{}", ++make_count_);
  const BrokerAt master = group_.broker_at(master_);
  Context timed = ctx.WithTimeout(seconds(5));
  if (SetTopicVersion(timed, client_, master, name, 1).has_value() &&
      SetGroupVersion(timed, client_, master, name, 1).has_value()) {
    made_.insert(name);
  }
  return true;
}

// Cuts off one leader after the other, soon after its epoch is durable, and lets the one before it
// come back: logs of several terms end differently.
bool ReplicaStorm::Hound(Context& ctx, const Fault& fault) {
  if (!dledger()) return false;
  int hounded = master_;
  for (uint64_t round = 0; round < 3; ++round) {
    const int64_t term = group_.NoteOf(hounded).term;
    sim_.Partition({&group_.machine(hounded)}, AllBut(hounded));
    int next = -1;
    for (const Tick until = ctx.Now() + seconds(4); next < 0 && ctx.Now() < until;) {
      if (!ctx.SleepFor(milliseconds(25)).has_value()) break;
      next = group_.LeaderAfter(term);
    }
    const auto reign = milliseconds(200) * ((fault.choice >> (3 * round)) % 8);
    static_cast<void>(ctx.SleepFor(reign));
    sim_.EndPartition({&group_.machine(hounded)}, AllBut(hounded));
    if (next < 0) break;
    hounded = next;
  }
  return true;
}

// While one member is cut off, the leader is killed and a third loses its power. These two alone
// had the last messages, and the leader is the last to come back.
bool ReplicaStorm::Ambush(Context& ctx, const Fault& fault) {
  if (!dledger()) return false;
  const int leader = fault.member;
  const int behind = (leader + 1) % group_.size();
  const int third = (leader + 2) % group_.size();
  sim_.Partition({&group_.machine(behind)}, AllBut(behind));
  static_cast<void>(ctx.SleepFor(microseconds(200) * fault.choice));
  group_.Kill(leader);
  if (group_.options().sync_flush || LoseData(third)) group_.PowerCut(third);
  sim_.EndPartition({&group_.machine(behind)}, AllBut(behind));
  static_cast<void>(ctx.SleepFor(milliseconds(100)));
  Start(third);
  return true;
}

// Once in a run: a byte that three members or more have, while its member is stopped in order.
bool ReplicaStorm::Rot(Context& ctx, const Fault& fault) {
  if (!dledger() || changes_members_ || rotten_.has_value() || !lacking_.empty()) return false;
  const int member = fault.member;
  group_.Stop(member);
  sim::Disk& disk = group_.machine(member).disk();
  if (!WaitUntilFine(ctx, seconds(3), [&] {
         return std::string(group_.Runs(member) ? "runs" : "");
       }).empty())
    return true;
  if (disk.HasFile("store/abort") || rotten_.has_value() || !lacking_.empty()) return true;
  const std::string own = group_.LogOf(member).substr(0, kRottingBytes);
  for (int i = 0; i < group_.size(); ++i) {
    if (own.size() < kRottingBytes || !group_.LogOf(i).starts_with(own)) return true;
  }
  const size_t at = CheckedByte(own, fault.choice);
  rotten_ = {.member = member, .at = at, .was = own[at]};
  disk.Corrupt(kFirstLogFile, at, AsBytes(std::string(1, static_cast<char>(~own[at])))).value();
  ++counts_["rotten byte"];
  return true;
}

void ReplicaStorm::UndoRot() {
  if (!rotten_.has_value() || rotten_->member < 0) return;
  sim::Disk& disk = group_.machine(rotten_->member).disk();
  disk.Corrupt(kFirstLogFile, rotten_->at, AsBytes(std::string(1, rotten_->was))).value();
}

void ReplicaStorm::End(const Fault& fault) {
  const int member = fault.member;
  sim::Machine& machine = group_.machine(member);
  if (fault.kind == Kind::kIsolate) sim_.EndPartition({&machine}, AllBut(member));
  if (fault.kind == Kind::kSplit) {
    sim_.EndPartition({&machine, &group_.machine(fault.other)}, AllBut(member, fault.other));
  }
  if (fault.kind == Kind::kOneWay) {
    sim_.EndPartition({&machine}, {&group_.machine(fault.other)}, sim::Direction::kForthOnly);
  }
  if (fault.kind == Kind::kKillNameServer) {
    name_servers_.StartNameServer(fault.other % name_servers_.name_server_count());
  }
  if (fault.kind == Kind::kFailSync || fault.kind == Kind::kFillDisk) {
    machine.disk().CancelPlannedFailures();
    machine.disk().SetCapacity(group_.options().disk.capacity_bytes);
    group_.Kill(member);
    group_.SetDiskBroken(member, false);
  }
  Start(member);
}

// The operator of a master with a new disk names its slave.
void ReplicaStorm::Start(int member) {
  if (group_.Runs(member)) return;
  KeyValues keys;
  if (emptied_.contains(member) && member == group_.designated()) {
    keys.emplace_back("recoverFromSlave", group_.ha_address((member + 1) % group_.size()));
  }
  if (lacking_.contains(member)) lacking_[member] = sim_.Now();
  group_.Start(member, keys);
}

void ReplicaStorm::StartMissing() {
  for (int member = 0; member < group_.size(); ++member) Start(member);
}

sim::Simulation::Machines ReplicaStorm::AllBut(int member, int other) {
  sim::Simulation::Machines others;
  for (int i = 0; i < group_.size(); ++i) {
    if (i != member && i != other) others.push_back(&group_.machine(i));
  }
  // Clients still reach it.
  for (int i = 0; i < name_servers_.name_server_count(); ++i) {
    others.push_back(&name_servers_.name_server_machine(i));
  }
  return others;
}

}  // namespace rmq::simtest
