#include "namesrv/route_table.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>

#include "base/assert.h"
#include "base/marks.h"
#include "base/sim_assert.h"
#include "base/text.h"
#include "raft/generation.h"
#include "wire/name_rules.h"

namespace rmq::namesrv {

using wire::BrokerData;
using wire::kMasterId;
using wire::QueueData;
using wire::TopicRouteData;

namespace {

// REQUIRES: the group has members.
int64_t MinId(const BrokerData& group) {
  RMQ_ASSERT(!group.broker_addrs.empty());
  return group.broker_addrs.begin()->first;
}

}  // namespace

// --- brokers ---

// Two brokers claim one id: the one that was master more recently is right (NS-5).
bool RouteTable::IsNewerAtSameId(const Registration& registration, const BrokerData* group) const {
  if (group == nullptr) return false;
  if (IsOfEarlierGeneration(registration, *group)) return true;
  const auto holder = group->broker_addrs.find(registration.broker_id);
  if (holder == group->broker_addrs.end() || holder->second == registration.broker.address) {
    return false;
  }
  const auto live = live_.find({registration.broker.cluster, holder->second});
  return live != live_.end() &&
         live->second.data_version.state_version > registration.topics.data_version.state_version;
}

// SITE-17: a master of the old site must not get into the routes while the new site elects.
bool RouteTable::IsOfEarlierGeneration(const Registration& registration,
                                       const BrokerData& group) const {
  if (registration.broker_id != kMasterId) return false;
  const int64_t generation = raft::GenerationOf(registration.topics.data_version.state_version);
  return std::ranges::any_of(group.broker_addrs, [&](const auto& member) {
    const wire::DataVersion* version =
        FindDataVersion({registration.broker.cluster, member.second});
    return version != nullptr && member.second != registration.broker.address &&
           raft::GenerationOf(version->state_version) > generation;
  });
}

// NS-29. A broker that has restarted may have lost versions, so only those of one connection are
// compared.
bool RouteTable::IsOlderTable(const Registration& registration) const {
  const auto live = live_.find(registration.broker);
  return registration.has_all_topics && registration.broker_id == kMasterId &&
         live != live_.end() && live->second.registered_on == registration.connection_id &&
         live->second.data_version > registration.topics.data_version;
}

// The live master whose id `registration` takes without a newer state version; empty if there is
// none. A master of another cluster is a rival whatever its version: the two had no election.
std::string RouteTable::RivalMaster(const Registration& registration,
                                    const BrokerData& group) const {
  const auto master = group.broker_addrs.find(kMasterId);
  if (registration.broker_id != kMasterId || master == group.broker_addrs.end() ||
      master->second == registration.broker.address) {
    return {};
  }
  const auto live = live_.find({registration.broker.cluster, master->second});
  const bool succeeds = live != live_.end() && live->second.data_version.state_version <
                                                   registration.topics.data_version.state_version;
  return succeeds ? std::string() : master->second;
}

// NS-41. A slave that stands in for its master takes the write bit from all topics.
bool RouteTable::CanTakeChanges(const Registration& registration) const {
  const wire::DataVersion* known = FindDataVersion(registration.broker);
  const auto group = groups_.find(registration.broker_name);
  if (known == nullptr || *known != registration.changes_since || group == groups_.end())
    return false;
  const auto& members = group->second.broker_addrs;
  const auto member = members.find(registration.broker_id);
  return member != members.end() && member->second == registration.broker.address &&
         (members.contains(kMasterId) || !registration.enable_acting_master.has_value());
}

Result<Registered> RouteTable::Register(Registration registration, Tick now) {
  const BrokerAddress& broker = registration.broker;
  const int64_t id = registration.broker_id;
  // NS-8: sent before the last one, but it comes later, as the connection was torn.
  if (const auto live = live_.find(broker);
      live != live_.end() && live->second.connection_id > registration.connection_id) {
    RMQ_REACHED("namesrv: a registration comes over an older connection");
    return Registered{};
  }
  if (IsOlderTable(registration)) return Registered{};
  ForgetOtherName(broker, registration.broker_name);
  const auto known = groups_.find(registration.broker_name);
  if (IsNewerAtSameId(registration, known == groups_.end() ? nullptr : &known->second)) {
    RMQ_REACHED("namesrv: a former master claims an id");
    if (const auto live = live_.find(broker); live != live_.end()) {
      Remove({RemovalOf(*live)});
    }
    return Registered{};
  }
  // NS-13.
  const bool id_is_known = known != groups_.end() && known->second.broker_addrs.contains(id);
  if (!id_is_known && registration.topics.topic_config_table.size() == 1) {
    RMQ_REACHED("namesrv: a single topic comes from an unknown broker");
    return Fail(ErrorCode::kRejected,
                fmt::format("one topic of broker {} ({}), which has not registered",
                            registration.broker_name, broker.address));
  }

  clusters_[broker.cluster].insert(registration.broker_name);
  BrokerData& group = groups_[registration.broker_name];
  std::string rival = RivalMaster(registration, group);
  const bool first = !id_is_known || group.broker_addrs[id] != broker.address;
  group.cluster = broker.cluster;
  group.broker_name = registration.broker_name;
  group.enable_acting_master = registration.enable_acting_master.value_or(false);
  // SITE-1: a replica at another site does not move the group to its zone.
  if (id == kMasterId || !group.broker_addrs.contains(kMasterId)) {
    group.zone_name = registration.zone_name;
  }

  const bool below_all = !group.broker_addrs.empty() && id < MinId(group);
  // An address is one member: a slave that became the master leaves its old id.
  std::erase_if(group.broker_addrs, [&](const auto& member) {
    return member.first != id && member.second == broker.address;
  });
  group.broker_addrs[id] = broker.address;
  // NS-7.
  const bool stands_in =
      registration.enable_acting_master.has_value() && id != kMasterId && id == MinId(group);
  if (id == kMasterId || stands_in) {
    if (!id_is_known) wiped_.erase(registration.broker_name);  // NS-22
    TakeTopics(registration, group, first, stands_in);
  }

  live_.insert_or_assign(broker, Live{.broker_name = registration.broker_name,
                                      .ha_address = registration.ha_address,
                                      .heartbeat_timeout = registration.heartbeat_timeout,
                                      .last_heard = now,
                                      .data_version = registration.topics.data_version,
                                      .connection_id = registration.connection_id,
                                      .registered_on = registration.connection_id,
                                      .generation = ++last_generation_,
                                      .proves_responses = registration.proves_responses});
  if (registration.filter_servers.has_value()) {
    if (registration.filter_servers->empty()) {
      filter_servers_.erase(broker);
    } else {
      filter_servers_[broker] = *std::move(registration.filter_servers);
    }
  }

  RMQ_ASSERT(!IsDisplaced(broker));
  RMQ_ASSERT(std::ranges::count(group.broker_addrs | std::views::values, broker.address) == 1);
  Registered answer = AnswerTo(registration, group);
  answer.displaced_master = std::move(rival);
  if (below_all) {
    MinBrokerIdChange change{.min_broker_id = id,
                             .min_broker_address = broker.address,
                             .offline_address = {},
                             .ha_address = registration.ha_address,
                             .notify = {}};
    for (const auto& [member, address] : group.broker_addrs) {
      if (member != id || group.broker_addrs.size() == 1) change.notify.push_back(address);
    }
    answer.min_id_change = std::move(change);
  }
  return answer;
}

// The broker at this address was called something else: that one is gone (NS-4).
void RouteTable::ForgetOtherName(const BrokerAddress& broker, std::string_view broker_name) {
  const auto live = live_.find(broker);
  if (live == live_.end() || live->second.broker_name == broker_name) return;
  Remove({RemovalOf(*live)});
}

Registered RouteTable::AnswerTo(const Registration& registration, const BrokerData& group) const {
  Registered answer;
  if (registration.broker_id == kMasterId) return answer;
  const auto master = group.broker_addrs.find(kMasterId);
  if (master == group.broker_addrs.end()) return answer;
  const auto live = live_.find({registration.broker.cluster, master->second});
  if (live == live_.end()) return answer;
  answer.master_address = master->second;
  answer.ha_address = live->second.ha_address;
  return answer;
}

// With the data version of before only topics that lack this broker are taken: so permissions that
// an operator changed here stay until the broker changes something itself (NS-6).
void RouteTable::TakeTopics(const Registration& registration, const BrokerData& group, bool first,
                            bool stands_in) {
  const wire::TopicConfigAndMappingSerializeWrapper& topics = registration.topics;
  const wire::DataVersion* before = FindDataVersion(registration.broker);
  const bool changed = first || before == nullptr || *before != topics.data_version;
  // NS-28, NS-24.
  if ((changed && registration.has_all_topics && !stands_in) ||
      (options_.delete_topic_with_registration && !registration.changes_since.has_value() &&
       topics.topic_queue_mapping_info_map.empty())) {
    DeleteMissingTopics(registration.broker_name, topics.topic_config_table);
  }
  for (const auto& [topic, config] : topics.topic_config_table) {
    const auto known = topics_.find(topic);
    const bool lacks_broker =
        known == topics_.end() || !known->second.contains(registration.broker_name);
    if (!changed && !lacks_broker) continue;
    const bool read_only = (stands_in && group.enable_acting_master) ||
                           (!lacks_broker && wiped_.contains(registration.broker_name));
    PutQueue(config.topic_name, {.broker_name = registration.broker_name,
                                 .perm = read_only ? config.perm & ~wire::kPermWrite : config.perm,
                                 .read_queue_nums = config.read_queue_nums,
                                 .topic_sys_flag = config.topic_sys_flag,
                                 .write_queue_nums = config.write_queue_nums});
  }
  if (!changed) return;
  for (const auto& [topic, mapping] : topics.topic_queue_mapping_info_map) {
    if (topics_.contains(topic)) mappings_[topic].insert_or_assign(mapping.bname, mapping);
  }
}

void RouteTable::DeleteMissingTopics(std::string_view broker_name,
                                     const std::map<std::string, wire::TopicConfig>& present) {
  std::vector<std::string> missing;
  for (const auto& [topic, queues] : topics_) {
    if (queues.contains(broker_name) && !present.contains(topic)) missing.push_back(topic);
  }
  for (const std::string& topic : missing) EraseQueue(topic, broker_name);
}

bool RouteTable::Heartbeat(const BrokerAddress& broker, uint64_t connection_id, Tick now) {
  const auto live = live_.find(broker);
  if (live == live_.end()) return false;
  live->second.last_heard = now;
  // The broker has connected anew: the end of its old connection means nothing any more (NS-8).
  live->second.connection_id = std::max(live->second.connection_id, connection_id);
  return true;
}

const wire::DataVersion* RouteTable::FindDataVersion(const BrokerAddress& broker) const {
  const auto live = live_.find(broker);
  return live == live_.end() ? nullptr : &live->second.data_version;
}

bool RouteTable::IsDisplaced(const BrokerAddress& broker) const {
  const auto live = live_.find(broker);
  if (live == live_.end()) return false;
  const auto group = groups_.find(live->second.broker_name);
  return group == groups_.end() ||
         std::ranges::none_of(group->second.broker_addrs,
                              [&](const auto& member) { return member.second == broker.address; });
}

// NS-10: a farewell that was sent on an older connection than the registration's is from the
// broker's previous life.
std::optional<Removal> RouteTable::DecideUnregister(const BrokerAddress& broker,
                                                    uint64_t connection_id) const {
  const auto live = live_.find(broker);
  if (live == live_.end() || live->second.connection_id > connection_id) return std::nullopt;
  return RemovalOf(*live);
}

bool RouteTable::ProvesResponses(const BrokerAddress& broker) const {
  const auto live = live_.find(broker);
  return live != live_.end() && live->second.proves_responses;
}

Removal RouteTable::RemovalOf(const std::pair<const BrokerAddress, Live>& broker) {
  const auto& [address, live] = broker;
  return {.broker = address, .generation = live.generation, .connection_id = live.connection_id};
}

std::vector<Removal> RouteTable::DecideExpired(Tick now) const {
  std::vector<Removal> expired;
  for (const auto& entry : live_) {
    const Live& live = entry.second;
    if (live.last_heard + live.heartbeat_timeout < now) expired.push_back(RemovalOf(entry));
  }
  return expired;
}

std::vector<Removal> RouteTable::DecideClosed(uint64_t connection_id) const {
  std::vector<Removal> closed;
  for (const auto& entry : live_) {
    if (entry.second.connection_id == connection_id) closed.push_back(RemovalOf(entry));
  }
  return closed;
}

std::vector<MinBrokerIdChange> RouteTable::Remove(const std::vector<Removal>& removals) {
  std::vector<MinBrokerIdChange> changes;
  for (const Removal& removal : removals) {
    const auto live = live_.find(removal.broker);
    RMQ_SOMETIMES("namesrv: a broker registers again before it is removed",
                  live != live_.end() && live->second.generation != removal.generation);
    if (live == live_.end() || live->second.generation != removal.generation) continue;
    const std::string broker_name = live->second.broker_name;
    live_.erase(live);
    filter_servers_.erase(removal.broker);
    LeaveCluster(removal.broker.cluster, broker_name);
    if (auto change = RemoveMember(removal.broker, broker_name)) {
      changes.push_back(*std::move(change));
    }
  }
  // Nothing of a broker outlives its registration.
  RMQ_SIM_ASSERT(std::ranges::all_of(
      filter_servers_, [&](const auto& entry) { return live_.contains(entry.first); }));
  RMQ_SIM_ASSERT(std::ranges::all_of(
      mappings_, [&](const auto& entry) { return topics_.contains(entry.first); }));
  RMQ_SIM_ASSERT(std::ranges::none_of(
      groups_, [](const auto& entry) { return entry.second.broker_addrs.empty(); }));
  return changes;
}

void RouteTable::LeaveCluster(const std::string& cluster, const std::string& broker_name) {
  const bool others = std::ranges::any_of(live_, [&](const auto& entry) {
    return entry.first.cluster == cluster && entry.second.broker_name == broker_name;
  });
  if (others) return;
  const auto found = clusters_.find(cluster);
  if (found == clusters_.end()) return;
  found->second.erase(broker_name);
  if (found->second.empty()) clusters_.erase(found);
}

std::optional<MinBrokerIdChange> RouteTable::RemoveMember(const BrokerAddress& broker,
                                                          const std::string& broker_name) {
  const auto found = groups_.find(broker_name);
  if (found == groups_.end()) return std::nullopt;
  // The same broker may have come back under another cluster's name.
  const bool lives = std::ranges::any_of(live_, [&](const auto& entry) {
    return entry.first.address == broker.address && entry.second.broker_name == broker_name;
  });
  if (lives) return std::nullopt;
  BrokerData& group = found->second;
  const std::string least = group.broker_addrs.empty() ? "" : group.broker_addrs.begin()->second;
  const int64_t least_id = group.broker_addrs.empty() ? kMasterId : MinId(group);
  std::erase_if(group.broker_addrs,
                [&](const auto& member) { return member.second == broker.address; });
  if (group.broker_addrs.empty()) {
    RMQ_REACHED("namesrv: the last member of a broker's name goes");
    RemoveName(broker_name);
    if (on_vanished_) on_vanished_({broker.cluster, broker_name, broker.address, least_id});
    return std::nullopt;
  }
  if (!group.enable_acting_master) return std::nullopt;
  if (MinId(group) != kMasterId) ChangePermission(broker_name, wire::kPermWrite, 0);
  if (least != broker.address) return std::nullopt;

  MinBrokerIdChange change{.min_broker_id = MinId(group),
                           .min_broker_address = group.broker_addrs.begin()->second,
                           .offline_address = broker.address,
                           .ha_address = {},
                           .notify = {}};
  for (const auto& [id, address] : group.broker_addrs) change.notify.push_back(address);
  return change;
}

// NS-12.
void RouteTable::RemoveName(const std::string& broker_name) {
  RMQ_ASSERT(groups_.at(broker_name).broker_addrs.empty());
  groups_.erase(broker_name);
  for (auto cluster = clusters_.begin(); cluster != clusters_.end();) {
    cluster->second.erase(broker_name);
    cluster = cluster->second.empty() ? clusters_.erase(cluster) : std::next(cluster);
  }
  for (auto topic = topics_.begin(); topic != topics_.end();) {
    topic->second.erase(broker_name);
    if (topic->second.empty()) {
      mappings_.erase(topic->first);
      topic = topics_.erase(topic);
    } else {
      ++topic;
    }
  }
}

// --- topics ---

void RouteTable::PutQueue(std::string_view topic, QueueData queue) {
  RMQ_ASSERT(groups_.contains(queue.broker_name));
  QueuesByBroker& queues = topics_[std::string(topic)];
  std::string broker_name = queue.broker_name;
  queues.insert_or_assign(std::move(broker_name), std::move(queue));
}

void RouteTable::EraseQueue(std::string_view topic, std::string_view broker_name) {
  const auto found = topics_.find(topic);
  if (found == topics_.end()) return;
  const auto queue = found->second.find(broker_name);
  if (queue != found->second.end()) found->second.erase(queue);
  if (!found->second.empty()) return;
  if (const auto mapping = mappings_.find(topic); mapping != mappings_.end()) {
    mappings_.erase(mapping);
  }
  topics_.erase(found);
}

// NS-23.
bool RouteTable::RegisterTopic(std::string_view topic, const std::vector<QueueData>& queues) {
  const bool all_known = std::ranges::all_of(
      queues, [&](const QueueData& queue) { return groups_.contains(queue.broker_name); });
  if (!all_known) return false;
  for (const QueueData& queue : queues) PutQueue(topic, queue);
  return true;
}

// NS-24.
void RouteTable::DeleteTopic(std::string_view topic) {
  if (const auto found = topics_.find(topic); found != topics_.end()) topics_.erase(found);
  if (const auto found = mappings_.find(topic); found != mappings_.end()) mappings_.erase(found);
}

void RouteTable::DeleteTopic(std::string_view topic, std::string_view cluster) {
  const auto names = clusters_.find(cluster);
  if (names == clusters_.end()) return;
  for (const std::string& broker_name : names->second) EraseQueue(topic, broker_name);
}

int32_t RouteTable::ChangePermission(std::string_view broker_name, int32_t clear, int32_t set) {
  int32_t count = 0;
  for (auto& [topic, queues] : topics_) {
    const auto queue = queues.find(broker_name);
    if (queue == queues.end()) continue;
    queue->second.perm = (queue->second.perm & ~clear) | set;
    ++count;
  }
  return count;
}

int32_t RouteTable::WipeWritePermission(std::string_view broker_name) {
  const int32_t topics = ChangePermission(broker_name, wire::kPermWrite, 0);
  if (topics > 0) wiped_.emplace(broker_name);
  return topics;
}

// NS-22: Apache gives exactly read and write, whatever was there before.
int32_t RouteTable::AddWritePermission(std::string_view broker_name) {
  if (const auto wiped = wiped_.find(broker_name); wiped != wiped_.end()) wiped_.erase(wiped);
  return ChangePermission(broker_name, ~0, wire::kPermRead | wire::kPermWrite);
}

// --- answers ---

const QueueData* RouteTable::FindQueues(std::string_view topic,
                                        std::string_view broker_name) const {
  const auto found = topics_.find(topic);
  if (found == topics_.end()) return nullptr;
  const auto queues = found->second.find(broker_name);
  return queues == found->second.end() ? nullptr : &queues->second;
}

std::string_view RouteTable::MasterOf(std::string_view broker_name) const {
  const auto group = groups_.find(broker_name);
  if (group == groups_.end()) return {};
  const auto master = group->second.broker_addrs.find(kMasterId);
  return master == group->second.broker_addrs.end() ? std::string_view() : master->second;
}

std::optional<TopicRouteData> RouteTable::FindRoute(std::string_view topic) const {
  const auto found = topics_.find(topic);
  if (found == topics_.end()) return std::nullopt;
  RMQ_ASSERT(!found->second.empty());
  TopicRouteData route;
  for (const auto& [broker_name, queue] : found->second) {
    route.queue_datas.push_back(queue);
    const auto group = groups_.find(broker_name);
    RMQ_SIM_ASSERT(group != groups_.end());
    if (group == groups_.end()) continue;
    route.broker_datas.push_back(group->second);
    for (const auto& [id, address] : group->second.broker_addrs) {
      const auto filters = filter_servers_.find({group->second.cluster, address});
      if (filters != filter_servers_.end()) {
        route.filter_server_table[address] = filters->second;
      }
    }
  }
  if (route.broker_datas.empty()) return std::nullopt;
  const auto mapping = mappings_.find(topic);
  if (mapping != mappings_.end()) route.topic_queue_mapping_by_broker = mapping->second;
  if (options_.support_acting_master && !topic.starts_with(wire::kSyncBrokerMemberPrefix)) {
    ShowActingMasters(route);
  }
  return route;
}

// NS-14: where the master is gone, the least slave is shown in its place, once its queues are
// read-only.
void RouteTable::ShowActingMasters(TopicRouteData& route) const {
  for (BrokerData& group : route.broker_datas) {
    if (group.broker_addrs.empty() || group.broker_addrs.contains(kMasterId) ||
        !group.enable_acting_master) {
      continue;
    }
    const auto queue =
        std::ranges::find(route.queue_datas, group.broker_name, &QueueData::broker_name);
    if (queue == route.queue_datas.end() || (queue->perm & wire::kPermWrite) != 0) continue;
    auto least = group.broker_addrs.extract(group.broker_addrs.begin());
    least.key() = kMasterId;
    group.broker_addrs.insert(std::move(least));
  }
}

wire::ClusterInfo RouteTable::Clusters() const {
  wire::ClusterInfo info;
  info.broker_addr_table.insert(groups_.begin(), groups_.end());
  info.cluster_addr_table.insert(clusters_.begin(), clusters_.end());
  return info;
}

wire::BrokerMemberGroup RouteTable::Members(std::string_view cluster,
                                            std::string_view broker_name) const {
  wire::BrokerMemberGroup members;
  members.cluster = cluster;
  members.broker_name = broker_name;
  const auto group = groups_.find(broker_name);
  if (group != groups_.end()) members.broker_addrs = group->second.broker_addrs;
  return members;
}

template <typename Predicate>
wire::TopicList RouteTable::TopicsWhere(Predicate&& predicate) const {
  wire::TopicList list;
  for (const auto& [topic, queues] : topics_) {
    if (predicate(queues)) list.topic_list.insert(list.topic_list.end(), topic);
  }
  return list;
}

wire::TopicList RouteTable::AllTopics() const {
  return TopicsWhere([](const QueuesByBroker&) { return true; });
}

wire::TopicList RouteTable::TopicsOfCluster(std::string_view cluster) const {
  const auto names = clusters_.find(cluster);
  if (names == clusters_.end()) return {};
  return TopicsWhere([&](const QueuesByBroker& queues) {
    return std::ranges::any_of(names->second,
                               [&](const std::string& name) { return queues.contains(name); });
  });
}

wire::TopicList RouteTable::SystemTopics() const {
  wire::TopicList list;
  for (const auto& [cluster, broker_names] : clusters_) {
    RMQ_ASSERT(!broker_names.empty());
    list.topic_list.insert(cluster);
    list.topic_list.insert(broker_names.begin(), broker_names.end());
  }
  for (const auto& [name, group] : groups_) {
    if (group.broker_addrs.empty()) continue;
    list.broker_addr = group.broker_addrs.begin()->second;
    break;
  }
  return list;
}

// A topic's flags are the same at all brokers, so the first tells.
wire::TopicList RouteTable::UnitTopics() const {
  return TopicsWhere([](const QueuesByBroker& queues) {
    return (queues.begin()->second.topic_sys_flag & wire::kTopicFlagUnit) != 0;
  });
}
wire::TopicList RouteTable::UnitSubTopics() const {
  return TopicsWhere([](const QueuesByBroker& queues) {
    return (queues.begin()->second.topic_sys_flag & wire::kTopicFlagUnitSub) != 0;
  });
}
wire::TopicList RouteTable::UnitSubButNotUnitTopics() const {
  return TopicsWhere([](const QueuesByBroker& queues) {
    const int32_t flags = queues.begin()->second.topic_sys_flag;
    return (flags & (wire::kTopicFlagUnit | wire::kTopicFlagUnitSub)) == wire::kTopicFlagUnitSub;
  });
}

void KeepZone(TopicRouteData& route, std::string_view zone) {
  std::set<std::string> removed;
  std::erase_if(route.broker_datas, [&](const BrokerData& group) {
    if (!group.broker_addrs.contains(kMasterId)) return false;
    if (SameIgnoringCase(group.zone_name.value_or(""), zone)) return false;
    removed.insert(group.broker_name);
    for (const auto& [id, address] : group.broker_addrs) route.filter_server_table.erase(address);
    return true;
  });
  std::erase_if(route.queue_datas,
                [&](const QueueData& queue) { return removed.contains(queue.broker_name); });
}

}  // namespace rmq::namesrv
