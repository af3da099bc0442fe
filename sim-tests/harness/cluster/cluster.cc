#include "harness/cluster/cluster.h"
#include "harness/cluster/glance_sink.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>

#include "base/text.h"
#include "broker/broker.h"
#include "ha/replica_state.h"
#include "harness/cluster/broker_group.h"
#include "harness/cluster/broker_view.h"
#include "harness/cluster/loot.h"
#include "harness/cluster/sites.h"
#include "harness/cluster/users.h"
#include "harness/faults/file_faults.h"
#include "namesrv/name_server.h"
#include "runtime/gate.h"
#include "sim/disk.h"
#include "sim/machine.h"
#include "sim/process.h"
#include "storectl/store_image.h"
#include "wire/name_rules.h"

namespace rmq::simtest {
namespace {

constexpr int kNameServerPort = 9876;
constexpr int kBrokerPort = 10911;
constexpr const char* kStoreRoot = "/store";
constexpr const char* kPlainAclFile = "/plain_acl.yml";

std::vector<milliseconds> DelaysOf(const KeyValues& broker_keys) {
  const auto levels =
      std::ranges::find(broker_keys, "messageDelayLevel", &KeyValues::value_type::first);
  if (levels == broker_keys.end()) {
    return {wire::kDefaultDelayLevels.begin(), wire::kDefaultDelayLevels.end()};
  }
  return wire::ParseDelayLevels(levels->second).value();
}

// ORACLE-14, ORACLE-15: the store of a broker that has stopped cleanly. Without maxHashSlotNum
// among its keys the index is too large, and nothing is checked.
void CheckDerivedState(sim::Machine& machine, const KeyValues& broker_keys, Oracle& oracle) {
  const auto slots =
      std::ranges::find(broker_keys, "maxHashSlotNum", &KeyValues::value_type::first);
  if (slots == broker_keys.end()) return;
  const sim::Disk& disk = machine.disk();
  const std::string root = fmt::format("{}/", kStoreRoot + 1);  // Disk's paths begin with a name.
  std::map<std::string, std::string> files;
  for (const std::string& path : disk.ListFiles()) {
    if (path.ends_with("/timerwheel")) continue;  // 38 MB, which StoreImage does not read
    if (path.starts_with(root)) files[path.substr(root.size())] = *disk.ReadFile(path);
  }
  // STORE-94: the next start makes the queues again.
  if (files.contains("unwrittenqueues")) return;
  if (!files.contains("checkpoint")) {
    oracle.Report("I3", fmt::format("{} has left no checkpoint", machine.name()));
  }
  const storectl::StoreImage image(
      storectl::ViewsOf(files), {.index_slots = static_cast<uint32_t>(std::stoul(slots->second))});
  for (const std::string& finding : image.findings()) {
    oracle.Report("I3", fmt::format("{}: {}", machine.name(), finding));
  }
}

}  // namespace

Cluster::Cluster(sim::Simulation& sim, Oracle& oracle, ClusterOptions options)
    : sim_(sim),
      oracle_(oracle),
      options_(std::move(options)),
      delays_(DelaysOf(options_.broker_keys)),
      log_file_size_(NumberOfKey("mappedFileSizeCommitLog", 1 << 30)),
      witness_(*this, oracle) {
  oracle.Watch(this);
  for (int i = 0; i < options_.name_servers; ++i) {
    name_servers_.push_back({.machine = &sim.AddMachine(fmt::format("ns-{}", i), options_.disk)});
  }
  for (int i = 0; i < options_.brokers; ++i) {
    const std::string name = BrokerName(i) + (shape(i).size > 1 ? "-0" : "");
    brokers_.push_back({.machine = &sim.AddMachine(name, options_.disk), .broker = i});
    loot_.push_back(IsClosed(i) ? std::make_unique<Loot>() : nullptr);
  }
  for (int i = 0; i < options_.brokers; ++i) {
    for (int member = 1; member < shape(i).size; ++member) {
      const std::string name = fmt::format("{}-{}", BrokerName(i), member);
      brokers_.push_back(
          {.machine = &sim.AddMachine(name, options_.disk), .broker = i, .member = member});
    }
    groups_.push_back(shape(i).size == 1
                          ? nullptr
                          : std::make_unique<BrokerGroup>(*this, oracle, shape(i), NodesOf(i)));
  }
  KeyValues keys = AccessKeys();
  if (AuthenticatesRoutes(options_)) keys.emplace_back("routeAuthenticationEnabled", "true");
  controllers_ = std::make_unique<ControllerFleet>(sim, oracle, options_.controllers, keys);
  far_controllers_ = std::make_unique<ControllerFleet>(
      sim, oracle, has_sites() ? options_.controllers : 0, keys, "controller-west");
  ChangeSiteLink(*this, options_.site_link);
  for (int node = 0; node < node_count(); ++node) {
    if (group(BrokerOf(node)) == nullptr) continue;
    broker_machine(node).disk().WatchRemovals(
        std::string(kLogDirectory),
        [this, node](std::string_view name) { NoteRemovedLogFile(node, name); });
  }
  if (options_.published.has_value()) PublishPorts();
}

void Cluster::PublishPorts() {
  for (int i = 0; i < name_server_count(); ++i) {
    sim_.network().Publish(static_cast<uint16_t>(NameServerPort(i)), name_server_machine(i));
  }
  for (int i = 0; i < node_count(); ++i) {
    for (const int port : {BrokerPort(i), BrokerPort(i) - 2}) {
      sim_.network().Publish(static_cast<uint16_t>(port), broker_machine(i));
    }
  }
}

Cluster::~Cluster() {
  oracle_.Watch(nullptr);
}

sim::Simulation::Machines Cluster::ControllerMachines() const {
  sim::Simulation::Machines machines = controllers_->machines();
  std::ranges::copy(far_controllers_->machines(), std::back_inserter(machines));
  return machines;
}

GroupShape Cluster::shape(int broker) const {
  return At(broker) < options_.shapes.size() ? options_.shapes[At(broker)] : GroupShape{};
}

std::vector<int> Cluster::NodesOf(int broker) const {
  std::vector<int> nodes;
  for (int node = 0; node < node_count(); ++node) {
    if (BrokerOf(node) == broker) nodes.push_back(node);
  }
  return nodes;
}

int Cluster::NodeOn(std::string_view machine) const {
  const auto node = std::ranges::find_if(
      brokers_, [&](const Node& one) { return one.machine->name() == machine; });
  return node == brokers_.end() ? -1 : static_cast<int>(node - brokers_.begin());
}

int64_t Cluster::NumberOfKey(std::string_view key, int64_t otherwise) const {
  for (const auto& [name, value] : std::views::reverse(options_.broker_keys)) {
    if (name == key) return std::stoll(value);
  }
  return otherwise;
}

void Cluster::NoteChangeOfSettings(int broker, std::string_view lines) {
  while (!lines.empty()) {
    std::string_view line = TakePart(lines, '\n');
    if (!line.contains('=')) continue;
    const std::string_view key = TakePart(line, '=');
    if (!key.empty()) changed_settings_.emplace(broker, key);
  }
}

bool Cluster::NamesChangedSetting(int broker, std::string_view text) const {
  return std::ranges::any_of(changed_settings_, [&](const auto& changed) {
    return changed.first == broker && text.contains(changed.second);
  });
}

nanoseconds Cluster::ClockDoubt(std::optional<int> broker, Tick since) const {
  if (sim_.clocks_are_good()) return {};
  constexpr int64_t kPartsOfDrift = 2500;  // Two clocks drift apart by 400 ppm at most.
  nanoseconds doubt = (sim_.Now() - since) / kPartsOfDrift + milliseconds(1);
  std::vector<int64_t> readings;
  for (const Node& node : brokers_) {
    if (broker.has_value() && node.broker != broker) continue;
    doubt += node.machine->clock().SteppedSince(since);
    readings.push_back(node.machine->clock().Read(sim_.Now()).ms);
  }
  return doubt + milliseconds(std::ranges::max(readings) - std::ranges::min(readings));
}

int Cluster::MasterOf(int broker) const {
  return group(broker) == nullptr ? broker : group(broker)->node(group(broker)->master());
}

void Cluster::WatchGroups(Context& ctx) {
  WithClient(ctx, sim_, name_server_list(), "watcher", [&](client::ClientInstance& client) {
    runtime::TaskGroup watchers(ctx);
    for (const auto& one : groups_) {
      if (one == nullptr) continue;
      watchers.Spawn("watch group", [&](Context& own) { one->Watch(own, client); });
    }
    watchers.Wait();
  });
}

std::string Cluster::BrokerName(int broker) {
  return fmt::format("broker-{}", static_cast<char>('a' + broker));
}

int Cluster::NameServerPort(int number) const {
  return options_.published ? options_.published->name_servers.at(At(number)) : kNameServerPort;
}

int Cluster::BrokerPort(int number) const {
  return options_.published ? options_.published->nodes.at(At(number)) : kBrokerPort;
}

std::string Cluster::AddressOf(const Node& node, int port) const {
  const IpAddress ip = options_.published ? IpAddress::Loopback() : node.machine->ip();
  return fmt::format("{}:{}", ip.ToString(), port);
}

std::string Cluster::name_server_address(int number) const {
  return AddressOf(name_servers_[At(number)], NameServerPort(number));
}

std::string Cluster::broker_address(int number) const {
  return AddressOf(brokers_[At(number)], BrokerPort(number));
}

std::string Cluster::name_server_list() const {
  std::string list;
  for (int i = 0; i < name_server_count(); ++i) {
    if (i > 0) list += ';';
    list += name_server_address(i);
  }
  return list;
}

// A higher one means the last.
int32_t Cluster::Known(int32_t level) const {
  return std::min(level, static_cast<int32_t>(delays_.size()));
}

nanoseconds Cluster::DelayOf(int32_t level) const {
  return level == 0 ? nanoseconds(0) : delays_[static_cast<size_t>(Known(level)) - 1];
}

nanoseconds Cluster::LongestDelay() const {
  return std::ranges::max(delays_);
}

MessageQueue Cluster::WaitingQueue(MessageQueue queue, int32_t level) const {
  if (level == 0) return queue;
  return {.topic = std::string(wire::kScheduleTopic),
          .broker_name = std::move(queue.broker_name),
          .queue_id = Known(level) - 1};
}

void Cluster::StartAll() {
  controllers_->StartAll();
  far_controllers_->StartAll();
  for (int i = 0; i < name_server_count(); ++i) StartNameServer(i);
  for (int i = 0; i < node_count(); ++i) StartBroker(i);
}

void Cluster::StartNameServer(int number) {
  Node& node = name_servers_[At(number)];
  if (Runs(node)) return;
  const int life = ++node.life;
  node.serving = node.stopping = false;
  node.process = &sim_.Start(
      *node.machine, "namesrv", [this, number, life](Context& ctx, runtime::Runtime& runtime) {
        namesrv::NameServerOptions options;
        options.overrides = AccessKeys();
        options.overrides.emplace_back("listenPort", fmt::to_string(NameServerPort(number)));
        std::ranges::copy(options_.name_server_keys, std::back_inserter(options.overrides));
        options.started = [this, number, life](Endpoint) {
          Node& own = name_servers_[At(number)];
          if (own.life == life) own.serving = !own.stopping;
        };
        const Result<void> ran = namesrv::RunNameServer(ctx, runtime, std::move(options));
        if (!ran.has_value()) {
          oracle_.Report("I13", fmt::format("ns-{} ended: {}", number, ran.error().ToString()));
        }
      });
}

access::Credentials Cluster::CredentialsOf(std::string_view group) const {
  return options_.closed ? UserOfGroup(group) : access::Credentials();
}

KeyValues Cluster::AccessKeys() const {
  if (!options_.closed) return {};
  KeyValues keys = {{"authenticationEnabled", "true"},
                    {"authorizationEnabled", "true"},
                    {"innerClientAuthenticationCredentials", access::InnerUserJson(credentials())}};
  if (HasKey("formerInnerSecretKey", kOtherInnerSecret)) {
    keys.emplace_back("formerInnerSecretKey", kOtherInnerSecret);
  }
  return keys;
}

KeyValues Cluster::AccessKeysOf(int broker) const {
  KeyValues keys = AccessKeys();
  if (!options_.closed || IsClosed(broker)) return keys;
  if (options_.open_broker->logs_only) {
    keys.emplace_back("accessLogOnly", "true");
  } else {
    std::erase_if(keys, [](const auto& key) { return key.first.ends_with("Enabled"); });
  }
  return keys;
}

KeyValues Cluster::BrokerKeys(int number) const {
  KeyValues keys = {{"brokerName", BrokerName(BrokerOf(number))},
                    {"brokerClusterName", "sim"},
                    {"namesrvAddr", name_server_list()},
                    {"listenPort", fmt::to_string(BrokerPort(number))},
                    {"storePathRootDir", kStoreRoot},
                    {"flushDiskType", options_.sync_flush ? "SYNC_FLUSH" : "ASYNC_FLUSH"},
                    {"defaultTopicQueueNums", "4"}};
  if (options_.published.has_value()) {
    keys.insert(keys.end(), {{"brokerIP1", IpAddress::Loopback().ToString()},
                             {"brokerIP2", brokers_[At(number)].machine->ip().ToString()},
                             {"haListenPort", fmt::to_string(kBrokerPort + 1)}});
  }
  std::ranges::move(AccessKeysOf(BrokerOf(number)), std::back_inserter(keys));
  if (IsClosed(BrokerOf(number)) || (options_.open_broker && options_.open_broker->logs_only)) {
    keys.insert(keys.end(),
                {{"migrateAuthFromV1Enabled", "true"}, {"plainAclPath", kPlainAclFile}});
  }
  keys.insert(keys.end(), options_.broker_keys.begin(), options_.broker_keys.end());
  if (HasKey("formerInnerSecretKey", kOtherInnerSecret) && (LifeOf(number) + number) % 2 == 0) {
    keys.emplace_back("formerInnerSecretKey", credentials().secret);
    keys.emplace_back("innerClientAuthenticationCredentials",
                      access::InnerUserJson({credentials().name, kOtherInnerSecret}));
  }
  if (brokers_[At(number)].machine->disk().HasFile(kStandsAloneFile)) {
    keys.emplace_back("catalogBrokerName", "");
  }
  if (has_replicas() && !shape(BrokerOf(number)).is_dledger()) {
    std::erase_if(keys, [](const auto& key) { return key.first == "preferredLeaderId"; });
  }
  return keys;
}

void Cluster::StartBroker(int number) {
  const Node& node = brokers_[At(number)];
  if (Runs(node)) return;
  BrokerGroup* own = group(node.broker);
  Launch(number, own == nullptr ? KeyValues() : own->KeysForStart(node.member),
         /*may_refuse=*/false);
}

void Cluster::StartBrokerWith(int number, const KeyValues& keys) {
  if (!BrokerRuns(number)) Launch(number, keys, /*may_refuse=*/true);
}

void Cluster::Launch(int number, const KeyValues& own_keys, bool may_refuse) {
  Node& node = brokers_[At(number)];
  const int life = ++node.life;
  node.may_refuse = may_refuse;
  node.refusal.clear();
  if (node.stopping && ReadReplicaFile(*node.machine).epochs.empty()) ++node.stops_alone;
  node.serving = node.stopping = false;
  node.unclean_ends.power_cut |= !node.machine->up();
  node.unclean_ends.disk_failure |= node.disk_has_failed;
  node.disk_has_failed = node.disk_broken;
  if (sim::Disk& disk = node.machine->disk(); options_.closed && !disk.HasFile(kPlainAclFile)) {
    disk.WriteFile(kPlainAclFile, PlainAclOfUsers());
  }
  PerhapsRotListedFile(number);
  KeyValues keys = BrokerKeys(number);
  keys.insert(keys.end(), own_keys.begin(), own_keys.end());
  node.process = &sim_.Start(*node.machine, "broker",
                             [this, number, life, keys](Context& ctx, runtime::Runtime& runtime) {
                               RunBroker(ctx, runtime, number, life, keys);
                             });
}

void Cluster::RunBroker(Context& ctx, runtime::Runtime& runtime, int number, int life,
                        KeyValues keys) {
  const bool accepts_loss = std::exchange(brokers_[At(number)].accepts_loss, false);
  if (accepts_loss) keys.emplace_back("acceptDataLoss", "true");
  bool has_served = false;
  PlannedReadFaults planned = DrawReadFaults(number);
  FileFaults faulty(runtime, [&](const FileOperation& operation) {
    return BeforeOperation(number, planned, operation);
  });
  const auto run = [&] {
    broker::BrokerOptions options;
    options.overrides = keys;
    options.offer_glance = OfferToTrace(sim_, broker_machine(number));
    options.started = [&](const std::string&, const std::string&) {
      Node& own = brokers_[At(number)];
      if (own.life == life) own.serving = !own.stopping;
      has_served = true;
      planned.reads_until_failure = 0;
    };
    return broker::RunBroker(ctx, faulty, std::move(options));
  };
  Result<void> ran = run();
  // SWARM-54: it names the file, and its supervisor starts it again.
  if (!ran.has_value() && !has_served && !planned.failed_path.empty() &&
      ran.error().message().contains(planned.failed_path)) {
    brokers_[At(number)].stopping = runtime.stop().cancelled();  // Undoes ExpectEndOfBroker.
    ran = run();
  }
  Node& own = brokers_[At(number)];
  own.unclean_ends.crash = true;
  own.unclean_ends.during_start |= !has_served;
  if (ran.has_value() && has_served && !own.disk_has_failed) own.unclean_ends = {};
  const bool refuses_log = !ran.has_value() && !has_served && !accepts_loss &&
                           !own.disk_has_failed && own.disk_is_damaged &&
                           group(own.broker) == nullptr &&
                           (ran.error().message().contains("acceptDataLoss") ||
                            ran.error().message().contains("/commitlog/"));
  if (!ran.has_value() && (own.disk_has_failed || refuses_log)) {
    own.serving = false;
    own.accepts_loss = refuses_log;
  } else if (!ran.has_value() && own.may_refuse && !has_served) {
    own.refusal = ran.error().ToString();
  } else if (!ran.has_value()) {
    oracle_.Report("I13", fmt::format("{} ended: {}", own.machine->name(), ran.error().ToString()));
  } else if (has_served && (group(own.broker) == nullptr || stops_all_) && !own.disk_has_failed &&
             !own.files_damaged && !oracle_.IsLogDamaged(BrokerName(own.broker))) {
    // Else its recovery was cut short (BROKER-67), or the index may be behind: it goes on after the
    // next start.
    if (!options_.large_files && !HasUnreadRot(number))
      CheckDerivedState(*own.machine, options_.broker_keys, oracle_);
  }
}

void Cluster::StopNode(Node& node) {
  if (!Runs(node)) return;
  node.stopping = true;
  node.serving = false;
  sim_.Stop(*node.process);
}

void Cluster::StopBroker(int number) {
  StopNode(brokers_[At(number)]);
}

void Cluster::Forget(Node& node) {
  ++node.life;
  node.serving = false;
  node.unclean_ends.crash = true;
}

void Cluster::KillNameServer(int number) {
  Node& node = name_servers_[At(number)];
  if (!Runs(node)) return;
  Forget(node);
  sim_.Kill(*node.process);
}

void Cluster::KillBroker(int number) {
  Node& node = brokers_[At(number)];
  if (!Runs(node)) return;
  Forget(node);
  sim_.Kill(*node.process);
}

void Cluster::PowerCutNameServer(int number) {
  Forget(name_servers_[At(number)]);
  sim_.PowerCut(*name_servers_[At(number)].machine);
}

void Cluster::PollGroupsRarely(bool rarely) {
  for (const auto& one : groups_) {
    if (one != nullptr) one->PollRarely(rarely);
  }
}

void Cluster::HealAndWait(Context& ctx, nanoseconds at_most) {
  sim_.Heal();
  const Tick deadline = ctx.Now() + at_most;
  Tick all_run_since = sim_.Now();
  for (const auto& one : groups_) {
    if (one == nullptr) continue;
    one->RestoreMembers();
  }
  PollGroupsRarely(false);
  const auto has_settled = [&](const std::unique_ptr<BrokerGroup>& one) {
    return one == nullptr || one->IsSettled(all_run_since);
  };
  const auto all_serve = [this] {
    bool all = true;
    for (int i = 0; i < name_server_count(); ++i) all &= NameServerServes(i);
    for (int i = 0; i < node_count(); ++i) all &= BrokerServes(i);
    return all;
  };
  while (ctx.Now() < deadline) {
    controllers_->StartAll();
    far_controllers_->StartAll();
    for (int i = 0; i < name_server_count(); ++i) StartNameServer(i);
    for (int i = 0; i < node_count(); ++i) StartBroker(i);
    if (!all_serve()) {
      all_run_since = sim_.Now();
    } else if (std::ranges::all_of(groups_, has_settled)) {
      PollGroupsRarely(true);
      return;
    }
    (void)ctx.SleepFor(milliseconds(100));
  }
  for (int i = 0; i < broker_count(); ++i) {
    if (has_settled(groups_[At(i)]) || !all_serve()) continue;
    oracle_.Report(
        "I15", fmt::format("the members of {} do not come to follow one master", BrokerName(i)));
  }
  for (int i = 0; i < node_count(); ++i) {
    if (BrokerServes(i)) continue;
    std::string text = fmt::format("{} does not serve {} s after everything was healed\n",
                                   broker_machine(i).name(), at_most / seconds(1));
    if (BrokerRuns(i)) broker(i).DescribeFibers(text);
    oracle_.Report("I15", text);
  }
}

void Cluster::StopBrokers() {
  stops_all_ = true;
  for (int i = 0; i < node_count(); ++i) StopBroker(i);
}

void Cluster::StopAll(Context& ctx, nanoseconds at_most) {
  StopBrokers();
  const Tick deadline = ctx.Now() + at_most;
  const auto wait_for = [&](Node& node, const std::string& name) {
    while (Runs(node) && ctx.Now() < deadline) (void)ctx.SleepFor(milliseconds(50));
    if (Runs(node)) oracle_.Report("I15", fmt::format("{} does not stop", name));
  };
  for (Node& node : brokers_) wait_for(node, node.machine->name());
  stops_all_ = false;
  controllers_->StopAll();
  far_controllers_->StopAll();
  for (int i = 0; i < name_server_count(); ++i) StopNameServer(i);
  for (int i = 0; i < name_server_count(); ++i) {
    wait_for(name_servers_[At(i)], fmt::format("ns-{}", i));
  }
}

}  // namespace rmq::simtest
