#include "harness/cluster/replica_group.h"

#include <fmt/format.h>

#include "broker/broker.h"
#include "ha/replica_state.h"
#include "harness/cluster/broker_view.h"
#include "harness/cluster/glance_sink.h"
#include "sim/disk.h"
#include "sim/machine.h"
#include "sim/process.h"

namespace rmq::simtest {

ReplicaGroup::ReplicaGroup(Cluster& name_servers, Oracle& oracle, GroupOptions options)
    : name_servers_(name_servers),
      sim_(name_servers.sim()),
      oracle_(oracle),
      options_(std::move(options)),
      controllers_(sim_, oracle, options_.mode == GroupMode::kController ? options_.controllers : 0,
                   {}),
      far_controllers_(sim_, oracle, options_.far_size > 0 ? controllers_.size() : 0, {},
                       "far-controller") {
  controllers_.StartAll();
  far_controllers_.StartAll();
  for (int i = 0; i < size(); ++i) {
    members_.push_back({.machine = &sim_.AddMachine(fmt::format("n{}", i), options_.disk)});
  }
}

BrokerAt ReplicaGroup::broker_at(int member) {
  return {kName, fmt::format("{}:10911", machine(member).ip().ToString())};
}

std::string ReplicaGroup::ha_address(int member) {
  return HaAddress(machine(member));
}

std::string ReplicaGroup::SiteOf(int member) const {
  if (options_.far_size == 0) return {};
  return member < size() - options_.far_size ? "east" : "west";
}

ControllerFleet& ReplicaGroup::ControllersAt(const std::string& site) {
  return site == "west" ? far_controllers_ : controllers_;
}

sim::Simulation::Machines ReplicaGroup::MachinesAt(const std::string& site) {
  sim::Simulation::Machines machines = ControllersAt(site).machines();
  for (int member = 0; member < size(); ++member) {
    if (SiteOf(member) == site) machines.push_back(&machine(member));
  }
  return machines;
}

KeyValues ReplicaGroup::KeysOf(int member) {
  KeyValues keys = {{"brokerName", kName},
                    {"brokerClusterName", "sim"},
                    {"namesrvAddr", name_servers_.name_server_list()},
                    {"storePathRootDir", "/store"},
                    {"flushDiskType", options_.sync_flush ? "SYNC_FLUSH" : "ASYNC_FLUSH"},
                    {"defaultTopicQueueNums", "2"}};
  if (options_.far_size > 0) keys.emplace_back("zone", SiteOf(member));
  if (options_.mode == GroupMode::kDLedger) {
    std::set<int> voters;
    std::set<int> learners;
    for (int i = 0; i < size(); ++i) {
      if (i == member || i < founders()) (SiteOf(i) == "west" ? learners : voters).insert(i);
    }
    keys.insert(keys.end(), {{"enableDLegerCommitLog", "true"},
                             {"dLegerPeers", Peers(voters, learners)},
                             {"dLegerSelfId", MemberId(member)}});
  } else if (options_.mode == GroupMode::kController) {
    std::ranges::move(ControllersAt(SiteOf(member)).BrokerKeys(), std::back_inserter(keys));
    if (SiteOf(member) == "west") keys.emplace_back("asyncLearner", "true");
  } else {
    const bool master = member == designated_;
    keys.insert(keys.end(), {{"brokerRole", master ? MasterRole(options_.mode) : "SLAVE"},
                             {"brokerId", fmt::to_string(master ? 0 : member + 1)},
                             {"inSyncReplicas", fmt::to_string(size())}});
  }
  keys.insert(keys.end(), options_.keys.begin(), options_.keys.end());
  return keys;
}

void ReplicaGroup::Start(int member, const KeyValues& keys) {
  if (Runs(member)) return;
  KeyValues all = KeysOf(member);
  all.insert(all.end(), keys.begin(), keys.end());
  At(member).process = &sim_.Start(
      machine(member), "broker", [this, member, all](Context& ctx, runtime::Runtime& runtime) {
        runtime::Cancellation second_stop;
        At(member).second_stop = &second_stop;
        const Result<void> ran =
            broker::RunBroker(ctx, runtime,
                              {.overrides = all,
                               .launch = {.second_stop = &second_stop},
                               .offer_glance = OfferToTrace(sim_, machine(member))});
        if (ran.has_value()) return;
        oracle_.Report("I13", fmt::format("n{} ended: {}", member, ran.error().ToString()));
      });
}

void ReplicaGroup::StartAll() {
  for (int i = 0; i < size(); ++i) Start(i);
}

void ReplicaGroup::Stop(int member) {
  if (Runs(member)) sim_.Stop(process(member));
}

void ReplicaGroup::StopAgain(int member) {
  if (!Runs(member)) return;
  process(member).CompleteAfter(process(member).main_executor(), nanoseconds(0),
                                [this, member] { At(member).second_stop->Cancel(); });
}

void ReplicaGroup::Kill(int member) {
  if (Runs(member)) sim_.Kill(process(member));
}

void ReplicaGroup::PowerCut(int member) {
  if (machine(member).up()) sim_.PowerCut(machine(member));
}

void ReplicaGroup::LoseDisk(int member) {
  PowerCut(member);
  machine(member).disk().Wipe();
}

void ReplicaGroup::Move(int member) {
  PowerCut(member);
  const sim::DiskImage image = machine(member).disk().Image();
  At(member).machine =
      &sim_.AddMachine(fmt::format("n{}.{}", member, ++At(member).moves), options_.disk);
  machine(member).disk().Restore(image);
  sim_.network().RegisterHost(MemberId(member), {machine(member).ip()});
}

Result<void> ReplicaGroup::Promote(Context& ctx, client::ClientInstance& client, int member) {
  return Update(ctx, client, member, fmt::format("brokerRole={}", MasterRole(options_.mode)));
}

std::string ReplicaGroup::Peers(const std::set<int>& voters, const std::set<int>& learners) {
  std::string peers;
  for (const int i : voters) peers += fmt::format("n{}-{};", i, ha_address(i));
  for (const int i : learners) peers += fmt::format("n{}-{}/learner;", i, ha_address(i));
  return peers;
}

Result<void> ReplicaGroup::SetPeers(Context& ctx, client::ClientInstance& client, int member,
                                    const std::string& peers) {
  return Update(ctx, client, member, "dLegerPeers=" + peers);
}

Result<void> ReplicaGroup::Update(Context& ctx, client::ClientInstance& client, int member,
                                  const std::string& line) {
  return UpdateBrokerConfig(ctx, client, broker_at(member), line);
}

Result<wire::HaRuntimeInfo> ReplicaGroup::Status(Context& ctx, client::ClientInstance& client,
                                                 int member) {
  if (!Runs(member)) return Fail(ErrorCode::kUnavailable, "it does not run");
  return FetchHaStatus(ctx, client, broker_at(member));
}

ha::ReplicaState ReplicaGroup::NoteOf(int member) {
  return ReadReplicaFile(machine(member));
}

int ReplicaGroup::LeaderAfter(int64_t term) {
  for (int member = 0; member < size(); ++member) {
    if (TermLedBy(NoteOf(member), member) > term) return member;
  }
  return -1;
}

std::string ReplicaGroup::LogOf(int member) {
  const sim::Disk& disk = machine(member).disk();
  std::string log;
  for (const std::string& path : disk.ListFiles()) {
    if (path.starts_with("store/commitlog/") && !path.contains("/extracts/"))
      log += *disk.ReadFile(path);
  }
  log.erase(log.find_last_not_of('\0') + 1);
  return log;
}

}  // namespace rmq::simtest
