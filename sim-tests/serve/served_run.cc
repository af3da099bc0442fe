#include "serve/served_run.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/text.h"
#include "broker/broker.h"
#include "harness/checkers/link_witness.h"
#include "harness/checkers/log_auditor.h"
#include "harness/checkers/log_comparison.h"
#include "harness/cluster/broker_view.h"
#include "harness/cluster/simulated_tls.h"
#include "harness/model/model.h"
#include "proxy/proxy.h"
#include "serve/control_api.h"
#include "serve/housekeeping.h"
#include "serve/request_watch.h"
#include "serve/route_watch.h"

namespace rmq::simtest {
namespace {

constexpr seconds kTimeToEqualLogs{30};
constexpr seconds kTimeToStop{120};
// Longer than any run with its jumps of time.
constexpr hours kForEver = 2 * kLongestAdvance;

// The checks rely on these. SERVE-12.
KeyValues FixedKeys() {
  return {{"brokerClusterName", kServedClusterName},
          {"mappedFileSizeCommitLog", fmt::to_string(16 << 20)},
          {"fileReservedTime", fmt::to_string(kForEver.count())},
          {"diskSpaceCleanForciblyRatio", "100"},
          {"maxHashSlotNum", "10000"},
          {"maxIndexNum", "200000"}};
}

bool MayServeWithKey(std::string_view key) {
  constexpr auto kOwnKeys = std::to_array<std::string_view>(
      {"brokerName", "brokerId", "brokerRole", "brokerIP1", "brokerIP2", "listenPort",
       "haListenPort", "bindAddress", "namesrvAddr", "inSyncReplicas", "enableDLegerCommitLog",
       "enableControllerMode", "controllerAddr", "authenticationEnabled", "authorizationEnabled",
       "aclEnable"});
  return std::ranges::count(kOwnKeys, key) == 0 && !key.starts_with("storePath") &&
         !key.starts_with("dLeger") &&
         std::ranges::count(FixedKeys(), key, &KeyValues::value_type::first) == 0;
}

// A jump of time must not drop the clients, who have sent nothing meanwhile.
KeyValues IdleKeys() {
  return {{"serverChannelMaxIdleTimeSeconds", fmt::to_string(seconds(kForEver).count())}};
}

ClusterOptions ClusterOf(const ServedSetup& setup) {
  const std::string for_ever_ms = fmt::to_string(milliseconds(kForEver).count());
  ClusterOptions options{.name_servers = 1, .brokers = setup.groups, .sync_flush = true};
  options.broker_keys = {{"defaultTopicQueueNums", "8"},
                         {"mappedFileSizeConsumeQueue", "600000"},
                         {"cleanResourceInterval", fmt::to_string(kDiskCheckInterval.count())},
                         // SERVE-21. All checks together take as long as by default.
                         {"transactionCheckInterval", "3000"},
                         {"transactionCheckMax", "150"},
                         {"channelExpiredTimeout", for_ever_ms},
                         {"liteSubscriptionCheckTimeoutMills", for_ever_ms}};
  for (const KeyValues& keys : {IdleKeys(), FixedKeys()}) {
    options.broker_keys.insert(options.broker_keys.end(), keys.begin(), keys.end());
  }
  for (const auto& [key, value] : setup.broker_keys) {
    options.broker_keys.emplace_back(key, value);
    if (key == "flushDiskType") options.sync_flush = SameIgnoringCase(value, "SYNC_FLUSH");
  }
  options.name_server_keys = IdleKeys();
  options.disk.personality = sim::DiskPersonality::kExt4;
  const bool has_controllers = setup.replication == Replication::kController;
  const GroupMode mode = setup.replication == Replication::kDLedger       ? GroupMode::kDLedger
                         : has_controllers                                ? GroupMode::kController
                         : setup.replication == Replication::kMasterSlave ? GroupMode::kSyncMaster
                                                                          : GroupMode::kAsyncMaster;
  options.shapes.assign(static_cast<size_t>(setup.groups), {.mode = mode, .size = setup.members()});
  options.controllers = has_controllers ? 3 : 0;
  options.published = {.name_servers = {setup.name_server_port}, .nodes = setup.broker_ports};
  return options;
}

FleetOptions ProxyOf(const ServedSetup& setup, const Cluster& cluster) {
  proxy::ProxyConfig config{.name_servers = cluster.name_server_list(),
                            .cluster = kServedClusterName};
  config.grpc_port = setup.grpc_port;
  config.remoting_port = setup.proxy_remoting_port;
  config.remoting_access_address = fmt::format("{}:{}", setup.host, setup.proxy_remoting_port);
  config.tls_certificate_path = SimulatedTls::kCertificateFile;
  config.tls_key_path = SimulatedTls::kKeyFile;
  config.trusted_networks = access::kAllNetworks;  // --listen decides who reaches the simulation.
  config.worker_count = 1;
  config.auto_create_topics = true;
  // SERVE-19. Python's client would take five minutes to open its Telemetry stream again.
  config.grpc_idle_seconds = seconds(kForEver).count();
  // SERVE-25. Push consumers call at least every 10 s, which renews their leases.
  config.default_invisible_ms = 20'000;
  return {.machine = "proxy",
          .program = "proxy",
          .count = 1,
          .run = [config](Context& ctx, runtime::Runtime& runtime, size_t) {
            return proxy::RunProxy(ctx, runtime, {.config = config});
          }};
}

sim::SimulationOptions WorldOf(const ServedSetup& setup, const SwarmOptions& observers,
                               LogAuditor& auditor, runtime::LogLevel log_level) {
  sim::SimulationOptions world{.seed = static_cast<uint64_t>(setup.seed)};
  world.kill_mode = sim::KillMode::kUnwind;  // frees the memory of a killed server
  world.policy = sim::PolicyKind::kUniform;
  world.limits = {.steps = 20'000'000, .time = kForEver};
  // One client that waits for each answer gets some thousand of them in a second.
  world.network.least_latency = microseconds(10);
  world.network.most_latency = microseconds(40);
  world.start = WallTime{setup.start_ms};
  world.log_sink = &auditor;
  world.log_level = log_level;
  world.trace_sink = observers.trace_sink;
  return world;
}

// All that the processes of a run refer to. It outlives them.
class ServedWorld {
 public:
  ServedWorld(sim::Simulation& sim, Oracle& oracle, const ServedSetup& setup, Clients& clients,
              const ServedRunOptions& options)
      : sim_(sim),
        oracle_(oracle),
        setup_(setup),
        clients_(clients),
        tls_(sim, {.host = setup.host,
                   .encrypts_all = false,
                   .decorate = std::bind_front(&ServedWorld::Tap, this)}),
        cluster_(sim, oracle, ClusterOf(setup)),
        links_(cluster_, oracle),
        model_(cluster_),
        proxies_(sim, oracle, ProxyOf(setup, cluster_)),
        gateway_(sim, clients),
        fault_log_(sim, options.on_fault),
        ledger_(cluster_, fault_log_),
        traffic_{ledger_, fault_log_, cluster_} {
    model_.LeaveToTap(gateway_.machine().name());
    model_.LeaveToTap(proxies_.machine(0).name());
    traffic_.kill_application = [&clients] { clients.KillApplication(); };
    for (const int32_t port : {setup.grpc_port, setup.proxy_remoting_port}) {
      sim.network().Publish(static_cast<uint16_t>(port), proxies_.machine(0));
    }
    sim.network().Publish(static_cast<uint16_t>(setup.control_port), sim.test_machine());
  }

  void Run(Context& ctx);
  // Of the run so far.
  ServedReport Report();

  Cluster& cluster() { return cluster_; }
  [[nodiscard]] bool is_ready() const { return is_ready_; }

 private:
  std::unique_ptr<runtime::Stream> Tap(sim::Process& process, runtime::Executor& executor,
                                       std::unique_ptr<runtime::Stream> accepted);
  Input::Kind Serve(Context& ctx, ServedFaults& faults, Backlog& backlog,
                    client::ClientInstance& admin);
  Result<void> Empty(Context& ctx, client::ClientInstance& admin);

  sim::Simulation& sim_;
  Oracle& oracle_;
  const ServedSetup& setup_;
  Clients& clients_;
  SimulatedTls tls_;
  Cluster cluster_;
  LinkWitness links_;
  Model model_;
  Fleet proxies_;
  Gateway gateway_;
  FaultLog fault_log_;
  MessageLedger ledger_;
  Traffic traffic_;
  std::optional<MessageLedger::Stored> checked_logs_;
  std::map<std::string_view, size_t> before_resets_;
  uint64_t tapped_pipes_ = uint64_t{1} << 62U;  // The network counts its pipes from 0.
  bool is_ready_ = false;
};

// A follower forwards to its leader, so the connections between brokers stay untapped.
std::unique_ptr<runtime::Stream> ServedWorld::Tap(sim::Process& process,
                                                  runtime::Executor& executor,
                                                  std::unique_ptr<runtime::Stream> accepted) {
  const std::string& server = process.machine().name();
  const int node = cluster_.NodeOn(server);
  const IpAddress peer = accepted->peer().ip;
  const bool is_proxy = peer == proxies_.machine(0).ip();
  if ((node < 0 && &process.machine() != &cluster_.name_server_machine(0)) ||
      (!is_proxy && peer != gateway_.machine().ip())) {
    return accepted;
  }
  const auto make_watch = [&](TapLink& link) -> std::unique_ptr<FrameWatch> {
    if (node < 0) return std::make_unique<RouteWatch>(is_proxy ? "127.0.0.1" : setup_.host);
    return std::make_unique<RequestWatch>(traffic_, Path{cluster_.BrokerOf(node), is_proxy}, link);
  };
  const std::string& caller = (is_proxy ? proxies_.machine(0) : gateway_.machine()).name();
  tapped_pipes_ += 2;
  const auto show = [this, server, caller, pipe = tapped_pipes_](bool is_from_server,
                                                                 std::string_view bytes) {
    model_.See((is_from_server ? server : caller) + "/tap", is_from_server ? caller : server,
               pipe + (is_from_server ? 1 : 0), AsBytes(bytes));
  };
  return TapStream(process, executor, std::move(accepted), {make_watch, show});
}

void ServedWorld::Run(Context& ctx) {
  runtime::Gate watching;
  ctx.executor().Spawn(watching, "watch", [this](Context& own) { cluster_.WatchGroups(own); });
  const auto admin = MakeAdminClient(cluster_, sim_.runtime(), "faults");
  Backlog backlog(traffic_, *admin);
  ServedFaults faults(traffic_, proxies_, gateway_.machine(), *admin, backlog, setup_);
  cluster_.StartAll();
  faults.AwaitSettled(ctx);
  if (const auto declared = DeclareTopicsAndGroups(ctx, cluster_, *admin, setup_);
      !declared.has_value()) {
    oracle_.Report("I13", declared.error().message());  // That ends the run.
  }
  static_cast<void>(ctx.SleepUntil(std::max(Tick{} + kStartUp, ctx.Now() + microseconds(1))));

  const bool checks_all = Serve(ctx, faults, backlog, *admin) == Input::Kind::kStop;

  faults.Heal(ctx);
  faults.Close(ctx);
  if (checks_all) {
    CheckLogsAreEqual(ctx, cluster_, oracle_, kTimeToEqualLogs);
    model_.CheckAtRest();
  }
  checked_logs_ = ledger_.ReadLogs(/*is_at_rest=*/true);
  admin->Close(ctx);
  watching.Close(ctx);
  if (checks_all) cluster_.StopAll(ctx, kTimeToStop);
}

Input::Kind ServedWorld::Serve(Context& ctx, ServedFaults& faults, Backlog& backlog,
                               client::ClientInstance& admin) {
  ControlApi api({faults, fault_log_, gateway_, backlog, [this] { return Report(); },
                  [&](Context& own) { return Empty(own, admin); }});
  const auto server =
      http::Server::Listen(
          ctx, sim_.runtime(),
          {.ip = IpAddress::Any(), .port = static_cast<uint16_t>(setup_.control_port)},
          [&api](Context& own, const http::Request& request) { return api.Handle(own, request); },
          {.idle_timeout = kForEver, .handler_timeout = kForEver})
          .value();
  faults.Start(ctx);
  gateway_.Open();
  is_ready_ = true;
  clients_.Ready(tls_.certificate());
  const Input::Kind stop = gateway_.AwaitStop(ctx);
  server->Close(ctx);
  return stop;
}

Result<void> ServedWorld::Empty(Context& ctx, client::ClientInstance& admin) {
  const MessageReport before = Report().messages;
  RMQ_TRY(EmptyCluster(ctx, traffic_, admin));
  for (const FindingList* list : before.lists())
    before_resets_[list->name] += list->findings.size();
  fault_log_.Clear();
  return {};
}

ServedReport ServedWorld::Report() {
  ServedReport report{
      .was_ready = is_ready_, .faults = fault_log_.all(), .before_resets = before_resets_};
  report.messages = ReportOn(
      ledger_, checked_logs_.has_value() ? *checked_logs_ : ledger_.ReadLogs(/*is_at_rest=*/false),
      fault_log_);
  SwarmReport& run = report.run;
  run.seed = sim_.seed();
  run.violations = oracle_.violations();
  run.run.hash = sim_.hash().value();
  run.run.time = sim_.Now();
  run.sent = report.messages.sent;
  run.acked = report.messages.acknowledged;
  run.delivered = report.messages.delivered;
  run.lost = report.messages.lost.findings.size();
  run.fault_count = static_cast<int>(report.faults.size());
  for (const Fault& fault : report.faults) ++run.faults[std::string(NameOf(fault.kind))];
  return report;
}

}  // namespace

ServedReport RunServed(const ServedSetup& setup, Clients& clients,
                       const ServedRunOptions& options) {
  const SwarmOptions& observers = options.observers;
  const auto log_level =
      observers.log_sink == nullptr ? runtime::LogLevel::kWarn : observers.log_level;
  Oracle oracle;
  LogAuditor auditor(oracle, observers.log_sink, log_level);
  sim::Simulation sim(WorldOf(setup, observers, auditor, log_level));
  if (options.begins) options.begins(sim);
  if (observers.watch) {
    sim.hash().Watch([&](const sim::TraceEvent& event) { observers.watch(sim.Now(), event); });
  }
  ServedWorld world(sim, oracle, setup, clients, options);
  auditor.Watch(&world.cluster());
  oracle.WatchViolations([&](const Violation& violation) {
    RMQ_LOG(sim.runtime().log(), kError, "oracle", "{}: {}", violation.checker, violation.text);
    if (!world.is_ready()) return sim.EndRun();
    if (options.on_violation) options.on_violation(sim.Now(), violation);
  });
  sim::RunReport run = sim.Run([&](Context& ctx, sim::Simulation&) { world.Run(ctx); });
  auditor.Watch(nullptr);
  if (run.outcome != sim::RunOutcome::kFinished) oracle.Report("I15", run.text);
  ServedReport report = world.Report();
  report.run.run = std::move(run);
  return report;
}

Result<void> CheckBrokerKeys(const ServedSetup& setup) {
  for (const auto& [key, value] : setup.broker_keys) {
    if (MayServeWithKey(key)) continue;
    return Fail(ErrorCode::kInvalidArgument, key + ": the simulator sets this key");
  }
  Result<std::string> described;
  sim::Simulation({}).Run([&](Context& ctx, sim::Simulation& sim) {
    broker::BrokerOptions options;
    options.overrides = ClusterOf(setup).broker_keys;
    described = broker::DescribeBrokerConfig(ctx, sim.runtime(), options, /*important_only=*/true);
  });
  RMQ_TRY(std::move(described));
  return {};
}

}  // namespace rmq::simtest
