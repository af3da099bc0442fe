#include "broker/broker.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <optional>

#include "base/marks.h"
#include "broker/cluster/replication.h"
#include "broker/config/old_sizes.h"
#include "broker/config/store_keys.h"
#include "broker/consume/unread_alarm.h"
#include "broker/monitor.h"
#include "broker/shift.h"
#include "broker/tables/metadata.h"
#include "broker/takeover.h"
#include "config/host_address.h"
#include "config/settings.h"
#include "remoting/network_executors.h"
#include "store/replicated_log.h"
#include "wire/client_headers.h"

namespace rmq::broker {
namespace {

using config::ConfigOrigin;

constexpr seconds kResolveTimeout{5};
constexpr int32_t kMostNetworkThreads = 64;

void SetDefaults(const BrokerOptions& options, BrokerConfig& config) {
  std::string_view home = options.home;
  if (home.ends_with('/')) home.remove_suffix(1);
  config.store_root = fmt::format("{}/store", home);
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

// What the broker starts with. `config` belongs to `settings`.
Result<void> ReadConfig(Context& ctx, runtime::Runtime& runtime, const BrokerOptions& options,
                        BrokerConfig& config, config::Settings& settings) {
  SetDefaults(options, config);
  config.network_threads = remoting::NetworkExecutors::CountFor(runtime.processor_count());
  config::ConfigSchema& schema = settings.schema();
  AddBrokerKeys(schema, config);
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
  if (config.broker_id != 0 && !config.is_replica()) {
    RMQ_LOG(runtime.log(), kWarn, "broker",
            "{}: brokerId={}: it is 0, since this broker is a master",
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
              "clients on other machines do not find this broker: this machine has no address but "
              "{}. Start it once the network is up, or set brokerIP1",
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

// To recover a large store takes a while. A stop ends that where it is, as a kill would
// (BROKER-67).
Result<std::unique_ptr<store::MessageStore>> OpenStore(Context& ctx, runtime::Runtime& runtime,
                                                       const BrokerConfig& config) {
  Context stoppable = ctx.WithCancellation(runtime.stop());
  return store::MessageStore::Open(stoppable, runtime,
                                   config.ToStoreOptions(runtime.machine_memory()));
}

// Tells the members of a group that it has changed.
void NotifyMembers(runtime::Runtime& runtime, const BrokerConfig& config,
                   const SubscriptionGroups& groups, std::string_view name,
                   const ConsumerGroup& group) {
  const wire::SubscriptionGroupConfig* settings = groups.Find(name);
  const bool wanted = config.notify_consumer_ids_changed_enable &&
                      (settings == nullptr || settings->notify_consumer_ids_changed_enable);
  if (!wanted) return;
  wire::NotifyConsumerIdsChangedRequestHeader header;
  header.consumer_group = name;
  for (const auto& [client_id, channel] : group.members) {
    const auto sent = channel.connection->SendOneway(
        wire::MakeRequest(wire::RequestCode::kNotifyConsumerIdsChanged, header));
    if (!sent.has_value()) {
      RMQ_REACHED("broker: a member can't be told that its group has changed");
      RMQ_LOG(runtime.log(), kDebug, "broker", "notify {}: {}", client_id, sent.error().ToString());
    }
  }
}

// A broker with an open store: its tables, its place among its replicas, and one shift after the
// other.
class Broker {
 public:
  Broker(Context& ctx, runtime::Runtime& runtime, BrokerOptions& options, BrokerConfig& config,
         config::Settings& settings, RecoveredEnds& recovered_ends, Monitor& monitor,
         std::unique_ptr<store::MessageStore> store, IpAddress address)
      : runtime_(runtime),
        options_(options),
        config_(config),
        settings_(settings),
        recovered_ends_(recovered_ends),
        monitor_(monitor),
        store_(std::move(store)),
        address_(address),
        host_name_(IpAddress::Parse(config.broker_ip).has_value() ? "" : config.broker_ip),
        network_(runtime, "network",
                 {.count = std::clamp(config.network_threads, 0, kMostNetworkThreads),
                  .move_after = config.network_thread_after}),
        clients_(runtime.executor(),
                 [this](std::string_view name, const ConsumerGroup& group) {
                   NotifyMembers(runtime_, config_, metadata_.groups(), name, group);
                 }),
        metadata_(runtime, config, *store_, clients_),
        dropped_(runtime),
        unread_alarm_(dropped_, metadata_.offsets(), clients_),
        stats_(ctx.Now(), runtime.clock().WallNow()) {}

  // Closes the store, too.
  Result<void> Run(Context& ctx, const Takeover& takeover) {
    Result<void> served = Start(ctx, takeover);
    OfferGlance([this](std::string_view since) {
      return hears_arrivals_ ? std::optional(shift_->service().Glance(since)) : std::nullopt;
    });
    monitor_.StoreIsRecovered();
    if (served.has_value()) served = ServeShifts(ctx);
    OfferGlance(nullptr);
    monitor_.EndOfShift();
    if (replication_.has_value()) replication_->Close(ctx);
    metadata_.Stop(ctx);
    if (served.has_value()) {
      if (!replication_->has_had_replicas()) metadata_.queue_locks().NoteStop();
      served = metadata_.Save(ctx);
    }
    Result<void> closed = store_->Close(ctx);
    watchers_.Close(ctx);
    if (!closed.has_value()) recovered_ends_.DiskHasFailed(ctx, runtime_, config_.store_root);
    if (served.has_value() && closed.has_value() && shift_.has_value() &&
        shift_->parts().role.master()) {
      closed = shift_->service().PersistDuties(ctx);
    }
    RMQ_SOMETIMES("broker: serving ends with an error", !served.has_value());
    RMQ_LOG(runtime_.log(), kInfo, "broker", "stopped");
    const bool told = !served.has_value() && served.error().code() == ErrorCode::kCancelled &&
                      runtime_.stop().cancelled();
    return served.has_value() || told ? closed : served;
  }

 private:
  void OfferGlance(Glance glance) {
    if (options_.offer_glance) options_.offer_glance(std::move(glance));
  }

  Result<void> Start(Context& ctx, const Takeover& takeover) {
    // First: if something else fails, the store says at the next start that all went well.
    RMQ_TRY(recovered_ends_.Begin(ctx, runtime_, config_.store_root, *store_,
                                  {.aborted = store_->was_aborted(),
                                   .sync_flush = config_.sync_flush(),
                                   .accepts_loss = config_.accept_data_loss}));
    RMQ_TRY(metadata_.Load(ctx));
    // Only a leader knows what is committed (HA-9).
    if (config_.ha.dledger) store_->log().RequireQuorum();
    RMQ_TRY(metadata_.CatchUp(ctx));
    RMQ_TRY(takeover.Check(ctx, *store_, metadata_.offsets(), dropped_));
    metadata_.AdoptStoredTopics(
        [this](const std::string& topic) { return recovered_ends_.WasDeleted(topic); });
    // Nothing goes before it is known who has read what.
    store_->OnExpiry([this](const store::Expiry& expiry) { unread_alarm_.Expiring(expiry); });
    store_->KeepWhatIsNeeded([this] { return metadata_.OldestNeeded(); });
    store_->SetRetention(config_.ToRetentionOptions());
    store_->SetLongestWait(config_.longest_wait());
    RMQ_TRY(metadata_.SaveBeforeServing(ctx));
    metadata_.Start();
    replication_.emplace(runtime_, config_, settings_.schema(), *store_, metadata_,
                         host_name_.empty() ? address_.ToString() : host_name_);
    store_->KeepWhatIsNeeded([this] {
      if (!shift_.has_value()) return CommitLogOffset{};
      return std::min(
          {shift_->OldestNeeded(), replication_->OldestNeeded(), metadata_.OldestNeeded()});
    });
    store_->OnArrival([this](const store::MessageArrival& arrival) {
      if (hears_arrivals_) shift_->service().Arrived(arrival);
    });
    ctx.executor().Spawn(watchers_, "watch store", [this](Context& own) {
      if (store_->WaitForFailure(own).has_value()) store_failed_.Cancel();
    });
    RMQ_TRY(replication_->Start(ctx, recovered_ends_.loss_is_new()));
    return recovered_ends_.LossIsKnown(ctx, config_.is_replica());
  }

  // Until told to stop, or until the store has failed. The last shift is left for Run.
  Result<void> ServeShifts(Context& ctx) {
    Context stoppable = ctx.WithCancellation(runtime_.stop());
    Context running = stoppable.WithCancellation(store_failed_);
    ha::Shifts& shifts = replication_->shifts();
    for (;;) {
      const Result<ha::Role> role = shifts.Begin(running);
      if (!role.has_value()) return {};
      RMQ_TRY(BeginShift(ctx, *role));
      {
        Context serving = running.WithCancellation(shifts.over());
        RMQ_TRY(shift_->Serve(ctx, serving, [this] { Ready(); }));
      }
      if (!running.Check().has_value() || store_->failure().has_value()) return {};
      RMQ_TRY(EndShift(ctx));
      shifts.End();
    }
  }

  Result<void> BeginShift(Context& ctx, const ha::Role& role) {
    if (role.master()) {
      if (role.may_lack_messages) RMQ_TRY(recovered_ends_.NoteLoss(ctx));
      RMQ_TRY(metadata_.BecomeMaster(ctx, role.term, /*diverged=*/role.may_lack_messages));
    }
    shift_.emplace(BrokerParts{.runtime = runtime_,
                               .config = config_,
                               .settings = settings_,
                               .store = *store_,
                               .network = network_,
                               .topics = metadata_.topics(),
                               .groups = metadata_.groups(),
                               .offsets = metadata_.offsets(),
                               .clients = clients_,
                               .queue_locks = metadata_.queue_locks(),
                               .recovered_ends = recovered_ends_,
                               .dropped = dropped_,
                               .stats = stats_,
                               .traffic_stats = traffic_stats_,
                               .announcements = announcements_,
                               .metadata = metadata_,
                               .gate = requests_.emplace(),
                               .store_host = {address_, static_cast<uint16_t>(config_.listen_port)},
                               .host_name = host_name_,
                               .replication = *replication_,
                               .role = role});
    hears_arrivals_ = true;
    return {};
  }

  void Ready() {
    monitor_.Watch(*shift_);
    const BrokerParts& parts = shift_->parts();
    if (std::exchange(has_served_, true) || config_.is_replica()) {
      RMQ_LOG(runtime_.log(), kInfo, "broker", "serves as {}, with brokerId {}",
              parts.role.master() ? "the master" : "a slave", parts.role.broker_id);
    }
    if (options_.started)
      std::exchange(options_.started, nullptr)(config_.broker_name, parts.address());
  }

  Result<void> EndShift(Context& ctx) {
    monitor_.EndOfShift();
    hears_arrivals_ = false;
    if (shift_->parts().role.master()) {
      RMQ_TRY(replication_->StopWriting(ctx));
      metadata_.log().BecomeReplica();
      RMQ_TRY(store_->Sync(ctx));
      // With older progress the next shift looks at more of the log.
      static_cast<void>(shift_->service().PersistDuties(ctx));
    }
    shift_.reset();
    return {};
  }

  runtime::Runtime& runtime_;
  BrokerOptions& options_;
  BrokerConfig& config_;
  config::Settings& settings_;
  RecoveredEnds& recovered_ends_;
  Monitor& monitor_;
  const std::unique_ptr<store::MessageStore> store_;
  const IpAddress address_;
  const std::string host_name_;  // brokerIP1 if it is a name
  remoting::NetworkExecutors network_;
  ClientTable clients_;
  Metadata metadata_;
  DroppedMessages dropped_;
  UnreadAlarm unread_alarm_;
  BrokerStats stats_;
  TrafficStats traffic_stats_;
  Announcements announcements_;
  std::optional<Replication> replication_;
  runtime::Cancellation store_failed_;
  runtime::Gate watchers_;
  std::optional<runtime::Gate> requests_;  // of the shift
  std::optional<Shift> shift_;             // The store answers into it until it is closed.
  bool hears_arrivals_ = false;
  bool has_served_ = false;
};

Result<void> RecoverAndServe(Context& ctx, runtime::Runtime& runtime, BrokerOptions& options,
                             BrokerConfig& config, config::Settings& settings, Monitor& monitor) {
  RMQ_TRY(CheckStoreKeys(ctx, runtime, config, settings.schema()));
  const IpAddress address = StoreAddress(ctx, runtime, config.broker_ip);

  RecoveredEnds recovered_ends;
  const Takeover takeover = Takeover::Begin(ctx, runtime, config);
  auto opened = OpenStore(ctx, runtime, config);
  if (!opened.has_value()) {
    const bool told = opened.error().code() == ErrorCode::kCancelled && runtime.stop().cancelled();
    if (opened.error().code() == ErrorCode::kIoError) {
      recovered_ends.DiskHasFailed(ctx, runtime, config.store_root);
    }
    RMQ_SOMETIMES("broker: it is told to stop while it recovers", told);
    return told ? Result<void>() : Fail(std::move(opened).error());
  }
  Broker broker(ctx, runtime, options, config, settings, recovered_ends, monitor,
                *std::move(opened), address);
  return broker.Run(ctx, takeover);
}

}  // namespace

Result<std::string> DescribeBrokerConfig(Context& ctx, runtime::Runtime& runtime,
                                         const BrokerOptions& options, bool important_only) {
  BrokerConfig config;
  config::Settings settings(runtime, "broker");
  RMQ_TRY(ReadConfig(ctx, runtime, options, config, settings));
  RMQ_TRY(CheckStoreKeys(ctx, runtime, config, settings.schema()));
  using Keys = config::ConfigSchema::Keys;
  return settings.schema().FileText(important_only ? Keys::kImportant : Keys::kAll);
}

Result<void> RunBroker(Context& ctx, runtime::Runtime& runtime, BrokerOptions options) {
  BrokerConfig config;
  config::Settings settings(runtime, "broker");
  RMQ_TRY(ReadConfig(ctx, runtime, options, config, settings));
  Monitor monitor(runtime, config);
  monitor.Start(ctx);
  Result<void> ran = RecoverAndServe(ctx, runtime, options, config, settings, monitor);
  monitor.Close(ctx);
  return ran;
}

}  // namespace rmq::broker
