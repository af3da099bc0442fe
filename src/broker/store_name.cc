#include "broker/store_name.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "access/refusal_log.h"
#include "broker/cluster/peers.h"
#include "ha/replica_file.h"
#include "runtime/log_event.h"
#include "store/files/state_file.h"
#include "store/files/state_file_peek.h"
#include "store/replicated_log.h"
#include "wire/name_rules.h"

namespace rmq::broker {
namespace {

constexpr size_t kMostFormerNames = 8;

// The names under which a store has last run. The files of an earlier release may tell several or
// none.
struct KnownNames {
  std::vector<std::string> clusters;
  std::vector<std::string> brokers;
};

bool HasName(const std::vector<std::string>& names, const std::string& name) {
  return std::ranges::count(names, name) > 0;
}

bool IsOtherName(const std::vector<std::string>& known, const std::string& name) {
  return !known.empty() && !HasName(known, name);
}

// NAME-2. Each broker makes a topic of its own name and one of its cluster's (CONFIG-FILE-3).
Result<KnownNames> NamesInTopicsFile(Context& ctx, BrokerCore& core) {
  KnownNames names;
  const auto parse = [&](std::string_view text) -> Result<void> {
    RMQ_TRY(const auto file, wire::FromJsonFile<TopicsState>(text));
    for (const auto& [name, topic] : file.topics.topic_config_table) {
      if ((topic.perm & wire::kPermInherit) == 0 || wire::IsSystemTopic(name)) continue;
      if (topic.read_queue_nums == Topics::kQueuesOfBrokerTopic) names.brokers.push_back(name);
      if (topic.read_queue_nums == Topics::kQueuesOfClusterTopic) names.clusters.push_back(name);
    }
    return {};
  };
  constexpr store::StateFile kFile{"topics.json", store::StateFile::Policy::kDerived};
  RMQ_TRY(store::Peek(ctx, core.runtime.log(), core.metadata.directory(), kFile, parse));
  return names;
}

Result<KnownNames> ReadKnownNames(Context& ctx, BrokerCore& core) {
  const store::PrimaryState& noted = core.last_run.primary().state();
  if (!noted.broker_name.empty()) return KnownNames{{noted.cluster_name}, {noted.broker_name}};
  if (core.metadata.topics().origin() == StateMachine::Origin::kNoFile) return KnownNames{};
  return NamesInTopicsFile(ctx, core);
}

// NAME-4. A name under which the catalog has not admitted the store may be another broker's.
std::vector<std::string> FormerNamesAfterRename(BrokerCore& core, const KnownNames& known) {
  std::vector<std::string> names = core.last_run.primary().state().former_broker_names;
  for (const std::string& name : known.brokers) {
    if (name == core.metadata.catalog().unconfirmed_name()) continue;
    std::erase(names, name);
    names.push_back(name);
  }
  while (names.size() > kMostFormerNames) names.erase(names.begin());
  return names;
}

// The address of another broker that a NameServer lists under the configured name. Empty: none.
std::string FindNamesake(Context& ctx, BrokerCore& core, remoting::Client& client,
                         const std::string& own_address) {
  Peers peers(core.runtime, core.config, client);
  std::string found;
  runtime::TaskGroup asking(ctx);
  for (const std::string& name_server : SplitAddresses(core.config.namesrv_addr)) {
    asking.Spawn("find namesake", [&, name_server](Context& own) {
      const Result<wire::ClusterInfo> info = peers.FetchClusters(own, name_server);
      if (!info.has_value()) return;
      const auto group = info->broker_addr_table.find(core.config.broker_name);
      if (group == info->broker_addr_table.end()) return;
      for (const auto& [id, address] : group->second.broker_addrs) {
        if (address != own_address) found = address;
      }
    });
  }
  asking.Wait();
  return found;
}

bool HoldsMessages(store::MessageStore& store) {
  return std::ranges::any_of(store.Topics(),
                             [](const auto& topic) { return topic != store::kMetadataTopic; });
}

// NAME-3, NAME-4. Empty: the store may take the configured name.
Result<std::string> ObstacleToRename(Context& ctx, BrokerCore& core, remoting::Client& client,
                                     const std::string& address, bool is_former_name) {
  const BrokerConfig& config = core.config;
  RMQ_TRY(const ha::FoundReplicaState replica, ha::ReadReplicaState(ctx, core.last_run.primary()));
  if (!replica.state.epochs.empty()) {
    return "it has the history of that replica group. To rename the replica group on purpose, stop "
           "all its members, and run `storectl reset-replica` on the store of each";
  }
  if (!is_former_name && core.metadata.catalog().IsMember(config.broker_name)) {
    return fmt::format("{} is another member of its catalog", config.broker_name);
  }
  if (config.is_replica() || !HoldsMessages(*core.store)) return "";
  const std::string namesake = FindNamesake(ctx, core, client, address);
  RMQ_TRY(ctx.Check());
  if (namesake.empty()) return "";
  return fmt::format("the broker at {} runs as {}", access::Printable(namesake),
                     config.broker_name);
}

// NAME-5. Records that are not applied yet belong to the former copy, too.
Result<void> ClearCatalogCopy(Context& ctx, BrokerCore& core, std::string unconfirmed_name) {
  CatalogTable& catalog = core.metadata.catalog();
  const bool was_empty = catalog.size() == 0;
  catalog.BeginAnew(std::max(catalog.applied_offset(), core.store->log().written()),
                    std::move(unconfirmed_name));
  Result<void> saved = core.metadata.Save(ctx);
  if (was_empty) return UnlessDiskIsFull(std::move(saved));
  if (saved.has_value()) return {};
  return Fail(WithContext(saved.error(), "clearing the catalog of a store that changes its name"));
}

}  // namespace

Result<void> CheckStoreName(Context& ctx, BrokerCore& core, remoting::Client& client,
                            const std::string& address) {
  const BrokerConfig& config = core.config;
  store::PrimaryFile& primary = core.last_run.primary();
  RMQ_TRY(const KnownNames known, ReadKnownNames(ctx, core));
  std::vector<std::string> former = primary.state().former_broker_names;
  if (IsOtherName(known.brokers, config.broker_name)) {
    const std::string owner = access::Printable(fmt::to_string(fmt::join(known.brokers, " or ")));
    const bool is_former_name = HasName(former, config.broker_name);
    RMQ_TRY(const std::string obstacle,
            ObstacleToRename(ctx, core, client, address, is_former_name));
    if (!obstacle.empty()) {
      return Fail(ErrorCode::kInvalidArgument,
                  fmt::format("brokerName={}, but the store in {} belongs to {}, and {}. Check "
                              "brokerName and storePathRootDir",
                              config.broker_name, config.store_root, owner, obstacle));
    }
    former = FormerNamesAfterRename(core, known);
    RMQ_TRY(ClearCatalogCopy(ctx, core, is_former_name ? "" : config.broker_name));
    RMQ_LOG_EVENT(core.runtime.log(), kWarn, "broker", "broker.store-renamed",
                  "the store in {} was that of {}, and is now that of {}. It keeps its topics and "
                  "messages",
                  config.store_root, owner, config.broker_name);
  } else if (IsOtherName(known.clusters, config.cluster_name) &&
             core.metadata.catalog().size() > 0) {
    RMQ_TRY(ClearCatalogCopy(ctx, core, ""));
    RMQ_LOG(core.runtime.log(), kWarn, "catalog",
            "this replica group has left the catalog of cluster {}, because brokerClusterName is "
            "now {}",
            access::Printable(known.clusters.front()), config.cluster_name);
  }
  return UnlessDiskIsFull(primary.Update(ctx, [&](store::PrimaryState& state) {
    state.cluster_name = config.cluster_name;
    state.broker_name = config.broker_name;
    state.former_broker_names = former;
  }));
}

bool IsOfReplicaGroup(const BrokerConfig& config, const store::PrimaryState& primary) {
  const Result<ha::ReplicaState> state = ha::ParseReplicaState(primary.replica);
  return config.is_replica() || (state.has_value() && !state->epochs.empty());
}

}  // namespace rmq::broker
