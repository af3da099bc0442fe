#include "broker/broker_core.h"

#include <algorithm>
#include <utility>

#include "base/marks.h"
#include "wire/client_headers.h"

namespace rmq::broker {
namespace {

constexpr int32_t kMostNetworkThreads = 64;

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

// BROKER-118.
remoting::MemoryBudget::Limits MemoryLimitsOf(const BrokerConfig& config, int64_t machine_memory) {
  const auto eighth = static_cast<size_t>(config.EighthOfMemory(machine_memory));
  const auto large = static_cast<size_t>(config.large_request_memory_bytes);
  return {.response_bytes = eighth,
          .large_frame_bytes = large > 0 ? large : 2 * eighth,
          .small_send_bytes = eighth,
          .long_poll_bytes = eighth};
}

}  // namespace

BrokerCore::BrokerCore(runtime::Runtime& own_runtime, BrokerConfig& own_config,
                       config::Settings& own_settings, LastRun& last,
                       std::unique_ptr<store::MessageStore> open_store)
    : runtime(own_runtime),
      config(own_config),
      settings(own_settings),
      last_run(last),
      store(std::move(open_store)),
      network(runtime, "network",
              {.count = std::clamp(config.network_threads, 0, kMostNetworkThreads),
               .move_after = config.network_thread_after}),
      memory(runtime.executor(), MemoryLimitsOf(config, runtime.machine_memory())),
      clients(runtime.executor(),
              [this](std::string_view name, const ConsumerGroup& group) {
                NotifyMembers(runtime, config, metadata.groups(), name, group);
              }),
      metadata(runtime, config, *store, clients),
      rewinder(runtime.clock(), *store, last_run.primary(), metadata.log(), metadata.rewinds()),
      sharing(runtime, config, settings, metadata, last_run.primary()),
      guard(runtime, config, metadata, *store),
      stats(runtime) {}

void BrokerCore::ConnectFollowers() {
  config.followers.flush_mode.Connect([this] { store->SetFlushMode(config.flush_mode_of_store()); },
                                      [this](Context& ctx, std::string_view value) {
                                        return value == kSyncFlush ? Result<void>()
                                                                   : last_run.BeginAsyncFlush(ctx);
                                      });
  config.followers.store_limits.Connect([this] {
    store->SetLimits(config.ToStoreOptions(runtime.machine_memory()));
    store->SetLongestWait(config.longest_wait());
    network.FollowFrameSizes();
  });
  config.followers.topics.Connect([this] { metadata.topics().AddSystemTopics(); });
  config.followers.permission.Connect([this] { metadata.topics().RegistrationChanged(); });
  config.followers.registration.Connect([this] { metadata.topics().changed().NotifyAll(); });
  config.followers.persistence.Connect([this] { metadata.IntervalChanged(); });
}

}  // namespace rmq::broker
