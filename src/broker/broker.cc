#include "broker/broker.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <optional>

#include "base/marks.h"
#include "broker/broker_core.h"
#include "broker/config/old_sizes.h"
#include "broker/config/store_keys.h"
#include "broker/consume/unread_alarm.h"
#include "broker/expiry/kept_messages.h"
#include "broker/frontend.h"
#include "broker/monitor.h"
#include "broker/role_session.h"
#include "broker/stop_delay.h"
#include "broker/store_name.h"
#include "broker/takeover.h"
#include "config/host_address.h"
#include "config/protected_start.h"
#include "config/safety_report.h"
#include "config/settings.h"
#include "remoting/network_executors.h"
#include "runtime/forwarding_runtime.h"
#include "runtime/secure_network.h"
#include "store/replicated_log.h"

namespace rmq::broker {
namespace {

using config::ConfigOrigin;

constexpr seconds kResolveTimeout{5};
constexpr seconds kWaitForRoleWithoutPorts{1};

class QuietRuntime final : public runtime::ForwardingRuntime, private runtime::Log {
 public:
  using ForwardingRuntime::ForwardingRuntime;
  runtime::Log& log() override { return *this; }

 private:
  [[nodiscard]] bool enabled(runtime::LogLevel) const override { return false; }
  void Write(runtime::LogLevel, std::string_view, std::string_view) override {}
};

std::string_view WithoutLastSlashes(std::string_view path) {
  return path.substr(0, path.find_last_not_of('/') + 1);
}

std::string DefaultStoreRoot(const BrokerOptions& options) {
  return fmt::format("{}/store", WithoutLastSlashes(options.home));
}

void SetDefaults(const BrokerOptions& options, BrokerConfig& config) {
  config.store_root = DefaultStoreRoot(options);
  if (!options.default_name.empty()) config.broker_name = options.default_name;
}

// BROKER-46. Apache's broker, too, asks the address server only if namesrvAddr is empty.
Result<void> CheckAddressServer(const BrokerConfig& config, const config::ConfigSchema& schema) {
  const config::ConfigKey& key = *schema.Find("fetchNamesrvAddrByAddressServer");
  if (key.text != "true" || !config.namesrv_addr.empty()) return {};
  return Fail(ErrorCode::kInvalidArgument,
              fmt::format("{}: {}=true: this broker asks no address server, so clients would not "
                          "find it; write the NameServers into namesrvAddr",
                          key.place, key.name));
}

// CONFIG-18. Releases before 0.3.0 did not look for the file, and kept their store at the default.
Result<void> CheckDefaultStore(Context& ctx, runtime::Runtime& runtime,
                               const BrokerOptions& options, const config::ConfigKey& root) {
  if (!options.config_file_was_found || root.origin != ConfigOrigin::kFile) return {};
  std::string former = DefaultStoreRoot(options);
  for (const config::Variable& variable : options.launch.variables) {
    if (variable.key == root.name && HoldsStore(ctx, runtime.files(), variable.value)) {
      former = variable.value;
    }
  }
  if (WithoutLastSlashes(root.text) == former || !HoldsStore(ctx, runtime.files(), former))
    return {};
  const std::string conflict = fmt::format(
      "{}: storePathRootDir={}, but {} holds a store from a start without this file. Write "
      "storePathRootDir={} to go on with that store, or name the file with -c or -bc to leave it",
      root.place, root.text, former, former);
  if (!HoldsStore(ctx, runtime.files(), root.text))
    return Fail(ErrorCode::kInvalidArgument, conflict);
  RMQ_LOG(runtime.log(), kWarn, "broker", "{}", conflict);
  return {};
}

// What the broker starts with. `config` belongs to `settings`.
Result<void> ReadConfig(Context& ctx, runtime::Runtime& runtime, const BrokerOptions& options,
                        BrokerConfig& config, config::Settings& settings) {
  SetDefaults(options, config);
  config.network_threads = remoting::NetworkExecutors::CountFor(runtime.processor_count());
  config::ConfigSchema& schema = settings.schema();
  AddBrokerKeys(schema, config);
  if (options.has_name_server) AddRouteAuthenticationKey(schema, config.access);
  RMQ_TRY(settings.Read(ctx,
                        {.file = options.config_file,
                         .environment = {{.key = "namesrvAddr",
                                          .name = "NAMESRV_ADDR",
                                          .value = options.environment_name_servers}},
                         .command_line = options.overrides,
                         .working_directory = options.working_directory},
                        options.launch));
  config.metrics.read_process_usage = options.launch.read_process_usage;
  RMQ_TRY(CheckReplicationKeys(config, schema));
  RMQ_TRY(CheckAddressServer(config, schema));
  RMQ_TRY(CheckDefaultStore(ctx, runtime, options, *schema.Find("storePathRootDir")));
  const AccessSurroundings surroundings{.rocketmq_home = options.rocketmq_home,
                                        .config_file = options.config_file,
                                        .has_replicas = !config.ha.may_be_single(),
                                        .temporary_secret = options.temporary_secret};
  RMQ_TRY(ResolveAccessKeys(ctx, runtime, schema, surroundings, config.access));
  if (config.broker_id != 0 && !config.is_replica()) {
    // BROKER-41. As a master it would displace the real one, and as a slave it might cut its log.
    if (schema.Find("brokerRole")->origin == ConfigOrigin::kDefault) {
      return Fail(ErrorCode::kInvalidArgument,
                  fmt::format("{}: brokerId={} needs brokerRole=SLAVE; a master has the id 0",
                              schema.Find("brokerId")->place, config.broker_id));
    }
    RMQ_LOG(runtime.log(), kWarn, "broker",
            "{}: brokerId={} is ignored: a master always has the id 0",
            schema.Find("brokerId")->place, config.broker_id);
    RMQ_TRY(schema.Set("brokerId", "0", ConfigOrigin::kDefault));
  }
  return TakeOldSizes(ctx, runtime, config, schema);
}

// BROKER-66: the address in message ids. In containers a name may lead nowhere before the broker
// serves; and many machines have their own name at 127.0.1.1, where others find themselves.
IpAddress StoreAddress(Context& ctx, runtime::Runtime& runtime, const std::string& broker_ip) {
  const IpAddress own = runtime.network().LocalAddress();
  if (broker_ip.empty()) {
    if (IsLoopback(own)) {
      RMQ_LOG(runtime.log(), kWarn, "broker",
              "clients on other machines do not find this broker: this machine has no IPv4 address "
              "but {}. Start it once the network is up, or set brokerIP1",
              own.ToString());
    }
    return own;
  }
  if (const auto address = IpAddress::Parse(broker_ip); address.has_value()) return *address;
  Context timed = ctx.WithTimeout(kResolveTimeout);
  const auto found = runtime.network().Resolve(timed, broker_ip);
  if (found.has_value()) {
    const IpAddress address = config::PreferIpv4(*found);
    return IsLoopback(address) ? own : address;
  }
  RMQ_LOG(runtime.log(), kWarn, "broker", "brokerIP1={}: {}; message ids have {}", broker_ip,
          found.error().ToString(), own.ToString());
  return own;
}

// ACCESS-84. The root may be a volume that belongs to another user. The log and the tables are
// closed all the same.
void CloseStoreToOtherUsers(Context& ctx, runtime::Runtime& runtime, const BrokerConfig& config) {
  runtime::FileSystem& files = runtime.files();
  const std::string& root = config.store_root;
  static_cast<void>(files.DenyOtherUsers(ctx, root));
  const std::string& log = config.store_commit_log_path;
  for (const std::string& path : {log.empty() ? root + "/commitlog" : log, root + "/config"}) {
    const Result<void> closed = files.DenyOtherUsers(ctx, path);
    if (closed.has_value() || closed.error().code() == ErrorCode::kNotFound) continue;
    RMQ_LOG(runtime.log(), kWarn, "broker", "other users of this machine may read the store: {}",
            closed.error().message());
  }
}

// To recover a large store takes a while. A stop ends that where it is, as a kill would
// (BROKER-67).
Result<std::unique_ptr<store::MessageStore>> OpenStore(Context& ctx, runtime::Runtime& runtime,
                                                       const BrokerConfig& config,
                                                       const Takeover& takeover,
                                                       LastRun& last_run) {
  CloseStoreToOtherUsers(ctx, runtime, config);
  takeover.Begin(ctx);
  Context stoppable = ctx.WithCancellation(runtime.stop());
  store::StoreOptions options = config.ToStoreOptions(runtime.machine_memory());
  options.may_cut_corrupt_end = [&last_run](Context& own) {
    return ha::NoteThatLogIsSuspect(own, last_run.primary());
  };
  if (config.accept_data_loss) RMQ_TRY(last_run.ExpectLoss(ctx));
  return store::MessageStore::Open(stoppable, runtime, std::move(options));
}

// A broker with an open store: its tables, its place among its replicas, and one role session after
// the other.
class Broker {
 public:
  // All outlive it.
  Broker(BrokerCore& core, store::PrimaryFile& primary, BrokerOptions& options, Monitor& monitor,
         IpAddress address)
      : core_(core),
        primary_(primary),
        options_(options),
        monitor_(monitor),
        address_(address),
        host_name_(IpAddress::Parse(core.config.broker_ip).has_value() ? ""
                                                                       : core.config.broker_ip),
        unread_alarm_(core.stats.dropped, core.metadata),
        kept_(core.runtime, core.metadata, unread_alarm_),
        frontend_(core, Host()),
        stop_delay_(core, frontend_, options.launch.second_stop),
        link_(std::in_place, core.runtime, core.config.access.inner_user) {}

  // Closes the store, too.
  Result<void> Run(Context& ctx, const Takeover& takeover) {
    Result<void> served = Start(ctx, takeover);
    OfferGlance([this](std::string_view since) {
      return hears_arrivals_ ? std::optional(session_->service().Glance(since)) : std::nullopt;
    });
    monitor_.StoreIsRecovered();
    if (served.has_value()) served = ServeSessions(ctx);
    link_->client().Close(ctx);
    frontend_.Close(ctx);
    OfferGlance(nullptr);
    monitor_.EndOfSession();
    if (core_.replication.has_value()) core_.replication->Close(ctx);
    core_.sharing.Close(ctx);
    core_.metadata.Stop(ctx);
    if (served.has_value()) {
      if (!core_.replication->has_had_replicas() && !core_.store->failure().has_value()) {
        core_.metadata.queue_locks().NoteStop();
      }
      served = core_.metadata.Save(ctx);
    }
    Result<void> closed = CloseStore(ctx);
    watchers_.Close(ctx);
    if (!closed.has_value()) core_.last_run.DiskHasFailed(ctx);
    if (served.has_value() && closed.has_value() && session_.has_value() &&
        session_->self().role.master()) {
      closed = session_->service().background().SaveProgress(ctx);
    }
    RMQ_SOMETIMES("broker: serving ends with an error", !served.has_value());
    RMQ_LOG(core_.runtime.log(), kInfo, "broker", "stopped");
    const bool told = !served.has_value() && served.error().code() == ErrorCode::kCancelled &&
                      core_.runtime.stop().cancelled();
    return served.has_value() || told ? closed : served;
  }

 private:
  void OfferGlance(Glance glance) {
    if (options_.offer_glance) options_.offer_glance(std::move(glance));
  }

  Result<void> Start(Context& ctx, const Takeover& takeover) {
    // First: if something else fails, the store says at the next start that all went well.
    RMQ_TRY(core_.last_run.Begin(ctx, core_.runtime,
                                 {.aborted = core_.store->was_aborted(),
                                  .sync_flush = core_.config.sync_flush(),
                                  .accepts_loss = core_.config.accept_data_loss}));
    last_exit_is_noted_ = true;
    if (IsOfReplicaGroup(core_.config, primary_.state())) {
      core_.metadata.topics().KeepRemovedRows();
      core_.metadata.groups().KeepRemovedRows();
    }
    RMQ_TRY(core_.metadata.Load(ctx, [this](Context& own) -> Result<bool> {
      if (!core_.config.is_replica()) return false;
      return ha::NoteThatLogIsSuspect(own, primary_);
    }));
    // Only a leader knows what is committed (HA-9).
    if (core_.config.ha.elects()) core_.store->log().RequireQuorum();
    RMQ_TRY(core_.metadata.CatchUp(ctx));
    RMQ_TRY(CheckStoreName(ctx, core_, link_->client(),
                           JoinHostAndPort(Host(), core_.config.listen_port)));
    RMQ_TRY(takeover.Finish(ctx, *core_.store, core_.metadata, core_.stats.dropped));
    RMQ_TRY(kept_.RestoreQueues(ctx));
    core_.metadata.AdoptStoredTopics();
    // Nothing goes before it is known who has read what.
    core_.store->OnExpiry([this](const store::Expiry& expiry) { unread_alarm_.Expiring(expiry); });
    core_.store->KeepWhatIsNeeded([this] {
      return core_.sharing.is_behind() ? store::Pin{.from = {}} : OldestNeededByTables();
    });
    core_.store->ChooseKeptMessagesBy(std::bind_front(&Broker::ChooseKeptMessages, this));
    core_.ConnectFollowers();
    core_.sharing.Start(ctx);
    core_.config.followers.retention.Connect(
        [this] { core_.store->SetRetention(core_.config.ToRetentionOptions()); });
    core_.store->SetRetention(core_.config.ToRetentionOptions());
    core_.store->SetLongestWait(core_.config.longest_wait());
    RMQ_TRY(core_.metadata.SaveBeforeServing(ctx));
    RMQ_TRY(
        core_.last_run.TakeOverEnds(ctx, *core_.store, core_.metadata, core_.config.is_replica()));
    core_.rewinder.Start(ctx);
    core_.metadata.Start();
    core_.replication.emplace(core_.runtime, core_.config, core_.settings.schema(), *core_.store,
                              core_.metadata, core_.rewinder, core_.announcements, Host());
    core_.store->KeepWhatIsNeeded([this] {
      // HA-7: a new leader has no master to go by, and only its own session knows what waits.
      if (!session_.has_value() || core_.sharing.is_behind() ||
          (core_.replication->leads() && !session_->self().role.master())) {
        return store::Pin{.from = {}};
      }
      return store::Older(store::Older(session_->OldestNeeded(), core_.replication->OldestNeeded()),
                          OldestNeededByTables());
    });
    core_.store->OnArrival([this](const store::MessageArrival& arrival) {
      if (hears_arrivals_) session_->service().Arrived(arrival);
    });
    ctx.executor().Spawn(watchers_, "review kept messages",
                         [this](Context& own) { kept_.Run(own); });
    ctx.executor().Spawn(watchers_, "watch store", [this](Context& own) {
      if (core_.store->WaitForFailure(own).has_value()) store_failed_.Cancel();
    });
    if (core_.config.access.acl_files.loaded()) {
      ctx.executor().Spawn(watchers_, "watch ACL files", [this](Context& own) {
        core_.config.access.acl_files.Watch(
            own, core_.runtime, [this](const auto& names) { core_.guard.AclFilesChanged(names); });
      });
    }
    return core_.replication->Start(ctx, primary_);
  }

  // RETAIN-12. A file that is to go does not wait for the next snapshot: SaveTablesOfOldestFile
  // writes one.
  store::Pin OldestNeededByTables() {
    using enum store::Pin::Holder;
    Metadata& metadata = core_.metadata;
    const bool is_to_go = core_.store->log().disk().Plan().wants_expired;
    return store::Older(
        store::Older(is_to_go ? store::Pin{} : metadata.OldestNeeded(),
                     {.from = metadata.recoveries().OldestNeeded(), .holder = kRecovery}),
        {.from = metadata.cursors().OldestHeld(), .holder = kDelay});
  }

  Result<void> SaveTablesOfOldestFile(Context& ctx) {
    Metadata& metadata = core_.metadata;
    const CommitLogOffset end = core_.store->MinCommitLogOffset() + core_.store->log().file_size();
    if (metadata.OldestNeeded().from >= end) return {};
    RMQ_TRY(metadata.log().ApplyCommitted(ctx));
    RMQ_TRY(metadata.Save(ctx));
    if (metadata.OldestNeeded().from >= end) return {};
    return Fail(ErrorCode::kUnavailable, "its changes of the tables are not saved yet");
  }

  // KEPT-10. A follower deletes a file only after its master, whose choice is in the log by then.
  Result<void> ChooseKeptMessages(Context& ctx, store::DeletionCause cause) {
    const store::Deletion deletion = core_.store->log().disk().Plan().deletion;
    // SPACE-2: these two ignore all pins.
    if (deletion != store::Deletion::kEarly && deletion != store::Deletion::kGoneAtMaster) {
      RMQ_TRY(SaveTablesOfOldestFile(ctx));
    }
    const bool follows = session_.has_value() && !session_->self().role.master();
    return follows ? core_.metadata.log().ApplyCommitted(ctx) : kept_.Choose(ctx, cause);
  }

  // BROKER-55. Until LastRun has noted a crash, only the store's mark tells the next run of
  // it.
  Result<void> CloseStore(Context& ctx) {
    if (last_exit_is_noted_ || !core_.store->was_aborted()) return core_.store->Close(ctx);
    core_.store->Abort(ctx);
    return {};
  }

  // Until told to stop, or until the store has failed. The last session is left for Run.
  Result<void> ServeSessions(Context& ctx) {
    stop_delay_.Start(watchers_);
    Context stoppable = ctx.WithCancellation(stop_delay_.over());
    Context running = stoppable.WithCancellation(store_failed_);
    ha::RoleSessions& role_sessions = core_.replication->role_sessions();
    if (!core_.metadata.CheckTables().has_value()) {
      RMQ_TRY(frontend_.Listen(ctx));  // HA-72: it says what it waits for.
      if (!core_.metadata.AwaitTables(running).has_value()) return {};
    }
    for (;;) {
      Context briefly = running.WithTimeout(kWaitForRoleWithoutPorts);
      Result<ha::Role> role = role_sessions.Begin(briefly);
      if (!role.has_value() && running.Check().has_value()) {
        RMQ_TRY(frontend_.Listen(ctx));  // HA-72: it says what it waits for.
        role = role_sessions.Begin(running);
      }
      if (!role.has_value()) return {};
      RMQ_TRY(BeginSession(ctx, *role));
      if (!has_served_) StopAcceptingLossAtNextStart(ctx);
      {
        Context serving = running.WithCancellation(role_sessions.over());
        RMQ_TRY(session_->Serve(ctx, serving, [this] { Ready(); }));
      }
      if (!running.Check().has_value() || core_.store->failure().has_value()) return {};
      RMQ_TRY(EndSession(ctx));
      role_sessions.End();
    }
  }

  Result<void> BeginSession(Context& ctx, const ha::Role& role) {
    if (role.master()) {
      RMQ_TRY(core_.metadata.BecomeMaster(ctx, role.term, /*diverged=*/role.may_lack_messages));
      core_.rewinder.ProposeLoss();
      core_.sharing.BecomeMaster(ctx);
    }
    session_.emplace(core_, frontend_, *link_, role, address_, host_name_);
    hears_arrivals_ = true;
    return {};
  }

  // BROKER-160. A line that stayed after an incident would accept every later loss.
  void StopAcceptingLossAtNextStart(Context& ctx) {
    const config::ConfigKey& key = *core_.settings.schema().Find("acceptDataLoss");
    if (key.text != "true" || key.origin != ConfigOrigin::kFile) return;
    const auto [code, remark] = core_.settings.Update(ctx, "acceptDataLoss=false");
    if (code == wire::ResponseCode::kSuccess) return;
    RMQ_LOG(core_.runtime.log(), kWarn, "broker",
            "remove acceptDataLoss=true from the file, or each start accepts a new loss: {}",
            remark);
  }

  void Ready() {
    monitor_.Watch(*session_, core_);
    const LocalBroker& self = session_->self();
    if (std::exchange(has_served_, true) || core_.config.is_replica()) {
      RMQ_LOG(core_.runtime.log(), kInfo, "broker", "serves as {}, with brokerId {}",
              self.role.master() ? "the master" : "a slave", self.role.broker_id);
    }
    if (options_.started)
      std::exchange(options_.started, nullptr)(core_.config.broker_name, self.address());
  }

  Result<void> EndSession(Context& ctx) {
    monitor_.EndOfSession();
    hears_arrivals_ = false;
    if (session_->self().role.master()) {
      RMQ_TRY(core_.replication->StopWriting(ctx));
      core_.metadata.log().BecomeReplica();
      RMQ_TRY(core_.store->Sync(ctx));
      // With older progress the next session looks at more of the log.
      static_cast<void>(session_->service().background().SaveProgress(ctx));
    }
    session_.reset();
    if (!core_.config.ha.elects()) link_.emplace(core_.runtime, core_.config.access.inner_user);
    return {};
  }

  [[nodiscard]] std::string Host() const {
    return host_name_.empty() ? address_.ToString() : host_name_;
  }

  BrokerCore& core_;
  store::PrimaryFile& primary_;
  BrokerOptions& options_;
  Monitor& monitor_;
  const IpAddress address_;
  const std::string host_name_;  // brokerIP1 if it is a name
  UnreadAlarm unread_alarm_;
  KeptMessages kept_;
  Frontend frontend_;
  StopDelay stop_delay_;
  std::optional<NameServerLink> link_;  // never empty
  runtime::Cancellation store_failed_;
  runtime::Gate watchers_;
  std::optional<RoleSession> session_;  // The store answers into it until it is closed.
  bool last_exit_is_noted_ = false;
  bool hears_arrivals_ = false;
  bool has_served_ = false;
};

Result<void> RecoverAndServe(Context& ctx, runtime::Runtime& runtime, BrokerOptions& options,
                             BrokerConfig& config, config::Settings& settings, Monitor& monitor) {
  RMQ_TRY(CheckStoreKeys(ctx, runtime, config, settings.schema()));
  const IpAddress address = StoreAddress(ctx, runtime, config.broker_ip);

  store::PrimaryFile primary(runtime, config.store_root);
  LastRun last_run(primary);
  Context stoppable = ctx.WithCancellation(runtime.stop());
  const Result<Takeover> takeover = Takeover::Check(stoppable, runtime, config);
  auto opened = takeover.has_value() ? OpenStore(ctx, runtime, config, *takeover, last_run)
                                     : Fail(takeover.error());
  if (!opened.has_value()) {
    const bool told = opened.error().code() == ErrorCode::kCancelled && runtime.stop().cancelled();
    if (opened.error().code() == ErrorCode::kIoError) last_run.DiskHasFailed(ctx);
    RMQ_SOMETIMES("broker: it is told to stop while it recovers", told);
    return told ? Result<void>() : Fail(WithStoreKey(std::move(opened).error(), config));
  }
  BrokerCore core(runtime, config, settings, last_run, *std::move(opened));
  Broker broker(core, primary, options, monitor, address);
  return broker.Run(ctx, *takeover);
}

}  // namespace

Result<std::string> DescribeBrokerConfig(Context& ctx, runtime::Runtime& runtime,
                                         const BrokerOptions& options, bool important_only) {
  BrokerConfig config;
  config::Settings settings(runtime, "broker");
  RMQ_TRY(ReadConfig(ctx, runtime, options, config, settings));
  RMQ_TRY(CheckStoreKeys(ctx, runtime, config, settings.schema()));
  RMQ_TRY(Takeover::Check(ctx, runtime, config));
  using Keys = config::ConfigSchema::Keys;
  return config::FileTextWithSafetyReport(ctx, runtime.network(), settings.schema(),
                                          config.access.trust(),
                                          important_only ? Keys::kImportant : Keys::kAll);
}

Result<access::Options> ReadAccessOptions(Context& ctx, runtime::Runtime& runtime,
                                          BrokerOptions& options) {
  QuietRuntime quiet(runtime);  // The broker gives the warnings.
  BrokerConfig config;
  config::Settings settings(quiet, "broker");
  RMQ_TRY(ReadConfig(ctx, quiet, options, config, settings));
  if (config.access.inner_user_origin == AccessConfig::InnerUserOrigin::kTemporary) {
    options.temporary_secret = config.access.inner_user.secret;
  }
  return static_cast<const access::Options&>(config.access);
}

Result<void> RunBroker(Context& ctx, runtime::Runtime& runtime, BrokerOptions options) {
  BrokerConfig config;
  config::Settings settings(runtime, "broker");
  RMQ_TRY(ReadConfig(ctx, runtime, options, config, settings));
  RMQ_TRY(config::CheckProtectedStart(ctx, runtime, "broker", config.access.trust(),
                                      config::GivenSettings(settings.schema())));
  if (!config.access.inner_user.empty()) runtime::TryTlsFirst(runtime.network());
  Monitor monitor(runtime, config);
  monitor.Start(ctx);
  Result<void> ran = RecoverAndServe(ctx, runtime, options, config, settings, monitor);
  monitor.Close(ctx);
  return ran;
}

}  // namespace rmq::broker
