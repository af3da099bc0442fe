#include "proxy/catalog.h"

#include <fmt/format.h>

#include <algorithm>

#include "access/refusal_log.h"
#include "base/buggify.h"
#include "base/sim_assert.h"
#include "client/answer_error.h"
#include "wire/admin_headers.h"
#include "wire/assignment.h"
#include "wire/header_codec.h"
#include "wire/json_bean.h"
#include "wire/name_rules.h"
#include "wire/route_data.h"
#include "wire/table_rules.h"

namespace rmq::proxy {
namespace {

constexpr seconds kCachedFor{5};
constexpr milliseconds kCurrentFor{100};
constexpr milliseconds kWaitForCurrent{500};
constexpr seconds kLoadTimeout{3};
// For a restart, and for the three attempts of a client.
constexpr seconds kMissedBrokerStaysFor{15};
constexpr size_t kMostCatalogEntries = 20'000;
constexpr size_t kMostLoads = 1000;

int32_t QueueCount(int32_t count, bool permitted) {
  return permitted ? std::clamp(count, 0, wire::kMaxRouteQueues) : 0;
}

bool HasBroker(const TopicInfo& topic, const std::string& name) {
  return std::ranges::count(topic.brokers, name, &wire::QueueData::broker_name) > 0;
}

// PROXY-36: a NameServer forgets a broker that restarts, and repeats must still go there.
void KeepMissedBrokers(const TopicInfo& before, Tick now, TopicInfo& topic) {
  for (const wire::QueueData& broker : before.brokers) {
    const std::string& name = broker.broker_name;
    if (HasBroker(topic, name)) continue;
    const auto missed = before.missed_since.find(name);
    const Tick since = missed == before.missed_since.end() ? now : missed->second;
    if (now - since >= kMissedBrokerStaysFor) continue;
    topic.missed_since[name] = since;
    topic.brokers.push_back(broker);
  }
}

// PROXY-93: without the queues of a replica group that is down, all message groups would move.
void AddQueuesThatAreDown(const client::TopicRoute& route, TopicInfo& topic) {
  std::map<std::string, int32_t> counts;
  for (const MessageQueue& queue : route.write_queues()) {
    if (!route.brokers().contains(queue.broker_name)) ++counts[queue.broker_name];
  }
  for (const auto& [name, count] : counts) {
    topic.brokers.push_back(
        {.broker_name = name, .perm = wire::kPermWrite, .write_queue_nums = count});
  }
}

}  // namespace

bool IsConsumedInOrder(const wire::SubscriptionGroupConfig& group, const TopicInfo& topic) {
  return group.consume_message_orderly || topic.type == "FIFO";
}

int32_t ReadableQueueCount(const wire::QueueData& broker) {
  return QueueCount(broker.read_queue_nums, (broker.perm & wire::kPermRead) != 0);
}

int32_t WritableQueueCount(const wire::QueueData& broker) {
  return QueueCount(broker.write_queue_nums, (broker.perm & wire::kPermWrite) != 0);
}

std::vector<v2::MessageType> TopicInfo::AcceptedTypes() const {
  if (type == "MIXED") return {v2::NORMAL, v2::FIFO, v2::DELAY, v2::TRANSACTION};
  v2::MessageType only = v2::NORMAL;
  const bool is_known = v2::MessageType_Parse(type, &only) && only != v2::MESSAGE_TYPE_UNSPECIFIED;
  return {is_known ? only : v2::NORMAL};
}

// --- the cache ---

// Starts a fetch if the entry is too old.
template <typename Value, typename Load>
Catalog::Entry<Value> Catalog::Look(Table<Value>& table, const std::string& key,
                                    Freshness freshness, Load load) {
  auto found = table.find(key);
  const nanoseconds good_for = freshness == Freshness::kCached ? kCachedFor : kCurrentFor;
  if (found != table.end() && (found->second.fetch != nullptr ||
                               runtime_.executor().Now() - found->second.fetched < good_for)) {
    return found->second;
  }
  if (gate_.closed() || gate_.fiber_count() >= kMostLoads) {
    return found == table.end() ? Entry<Value>() : found->second;
  }
  if (found == table.end()) {
    if (table.size() >= kMostCatalogEntries) {
      table.erase(std::ranges::find_if(table, [](const auto& e) { return !e.second.fetch; }));
    }
    found = table.try_emplace(key).first;
    RMQ_SIM_ASSERT(table.size() <= kMostCatalogEntries);
  }
  found->second.fetch = std::make_shared<Fetch<Value>>();
  runtime_.executor().Spawn(gate_, "proxy catalog", [this, &table, key, load](Context& ctx) {
    Context limited = ctx.WithTimeout(kLoadTimeout);
    Result<Value> loaded = load(*this, limited, key);
    Entry<Value>& entry = table.at(key);
    const auto fetch = std::exchange(entry.fetch, nullptr);
    RMQ_SIM_ASSERT(fetch != nullptr);  // A key has one fetch at a time.
    entry.fetched = ctx.Now();
    if (loaded.has_value()) {
      entry.value = *loaded;
    } else if (entry.value == nullptr || loaded.error().code() == ErrorCode::kNotFound) {
      table.erase(key);
    }
    fetch->result = std::move(loaded);
    fetch->ended.NotifyAll();
  });
  return found->second;
}

template <typename Value>
Result<Value> Catalog::Await(Context& ctx, Entry<Value> entry, Freshness freshness) {
  const bool is_known = entry.value != nullptr;
  if (is_known && (entry.fetch == nullptr || freshness == Freshness::kCached)) return entry.value;
  if (entry.fetch == nullptr) return Fail(ErrorCode::kResourceExhausted, "too many lookups");
  Context limited = ctx.WithTimeout(is_known ? kWaitForCurrent : 2 * kLoadTimeout);
  const Result<void> waited = entry.fetch->ended.Wait(limited);
  Result<Value> loaded = waited.has_value() ? *entry.fetch->result : Fail(waited.error());
  if (is_known && !loaded.has_value() && loaded.error().code() != ErrorCode::kNotFound) {
    return entry.value;
  }
  return loaded;
}

// ACCESS-38.
void Catalog::WarnOfNamespace(const v2::Resource& resource) {
  const std::string& name_space = resource.resource_namespace();
  if (name_space.empty() || !namespace_warnings_.Admit(runtime_.executor().Now())) return;
  RMQ_LOG(runtime_.log(), kWarn, "proxy",
          "{}: a namespace separates nothing. Clients of all namespaces share the topics and "
          "groups of one name",
          access::Printable(fmt::format("a client uses the namespace {}", name_space)));
}

Outcome<TopicPtr> Catalog::Topic(Context& ctx, const v2::Resource& topic, Freshness freshness) {
  RMQ_TRY(CheckTopic(topic));
  WarnOfNamespace(topic);
  const std::string& name = topic.name();
  const Result<TopicPtr> info =
      Await(ctx, Look(topics_, name, freshness, std::mem_fn(&Catalog::LoadTopic)), freshness);
  if (info.has_value()) return *info;
  if (info.error().code() == ErrorCode::kNotFound) {
    // After a failure the command names the configured cluster.
    const auto cluster =
        Look(clusters_, cluster_, Freshness::kCached, std::mem_fn(&Catalog::LoadCluster));
    static_cast<void>(Await(ctx, cluster, Freshness::kCached));
    return std::unexpected(NoSuchTopic(name));
  }
  return std::unexpected(RefusalOf(WithContext(info.error(), "look up topic " + name)));
}

Outcome<TopicPtr> Catalog::TopicToWrite(Context& ctx, const v2::Resource& topic,
                                        Freshness freshness) {
  Outcome<TopicPtr> found = Topic(ctx, topic, freshness);
  if (found.has_value() || found.error().code != v2::TOPIC_NOT_FOUND || !makes_topics_)
    return found;
  const std::string pattern_name(wire::kAutoCreateTopicKeyTopic);
  const Result<TopicPtr> pattern = Await(
      ctx, Look(topics_, pattern_name, freshness, std::mem_fn(&Catalog::LoadTopic)), freshness);
  if (!pattern.has_value()) return found;
  auto made = std::make_shared<TopicInfo>(TopicInfo{.cluster = (*pattern)->cluster,
                                                    .brokers = (*pattern)->brokers,
                                                    .is_new = true,
                                                    .turn = (*pattern)->turn++});
  for (wire::QueueData& broker : made->brokers) {
    broker.write_queue_nums = std::min(broker.write_queue_nums, kQueuesOfNewTopic);
    broker.read_queue_nums = broker.write_queue_nums;
    made->write_queue_count += WritableQueueCount(broker);
  }
  return made;
}

TopicPtr Catalog::TopicIfKnown(const v2::Resource& topic) {
  if (!CheckTopic(topic).has_value() || RMQ_BUGGIFY("proxy: a call takes a fiber")) return nullptr;
  WarnOfNamespace(topic);
  return KnownTopic(topic.name());
}

TopicPtr Catalog::KnownTopic(const std::string& topic) {
  return Look(topics_, topic, Freshness::kCached, std::mem_fn(&Catalog::LoadTopic)).value;
}

Outcome<GroupPtr> Catalog::Group(Context& ctx, const v2::Resource& group, const std::string& topic,
                                 Freshness freshness) {
  RMQ_TRY(CheckGroup(group));
  WarnOfNamespace(group);
  const auto load = [topic](Catalog& self, Context& own, const std::string& name) {
    return self.LoadGroup(own, name, topic);
  };
  const Result<GroupPtr> info = Await(ctx, Look(groups_, group.name(), freshness, load), freshness);
  if (info.has_value()) return *info;
  return std::unexpected(
      RefusalOf(WithContext(info.error(), "look up consumer group " + group.name())));
}

// --- fetching ---

// The body of the first success. kNotFound: all have answered `not_found`.
// Without a route it asks all brokers that it knows.
Result<Bytes> Catalog::AskAnyBroker(Context& ctx, const client::TopicRoute* route,
                                    const wire::RemotingCommand& request,
                                    wire::ResponseCode not_found) {
  std::vector<std::string> names;
  const auto& known = route == nullptr ? brokers_.routes().brokers() : route->brokers();
  for (const auto& [name, addresses] : known) names.push_back(name);
  const std::string topic = route == nullptr ? std::string() : route->topic();
  std::ranges::stable_sort(names, {},
                           [this](const auto& name) { return brokers_.IsFailing(name); });
  std::optional<Error> failure;
  bool is_denied = false;
  for (size_t i = 0; i < names.size(); ++i) {
    // One that is down need not confirm what another has denied.
    if (is_denied && brokers_.IsFailing(names[i])) continue;
    const Tick deadline = ctx.Now() + client::FairShare(ctx, names.size() - i);
    const Result<wire::RemotingCommand> answer =
        brokers_.Call(ctx, {.broker = names[i],
                            .topic = topic,
                            .principal = access::Principal::Server(),
                            .command = request,
                            .deadline = deadline});
    if (answer.has_value() && client::Succeeded(*answer)) return answer->body;
    if (answer.has_value() && answer->response_code() == not_found) {
      is_denied = true;
    } else {
      failure = answer.has_value() ? client::AnswerError(names[i], *answer) : answer.error();
    }
  }
  return is_denied || !failure.has_value() ? Fail(ErrorCode::kNotFound) : Fail(*failure);
}

Result<TopicPtr> Catalog::LoadTopic(Context& ctx, const std::string& topic) {
  RMQ_BUGGIFY_PAUSE(ctx, "proxy: the lookup of a topic is slow");
  const client::RoutePtr old = brokers_.routes().Find(topic);
  Context asking = ctx.WithTimeout(old == nullptr ? kLoadTimeout : kWaitForCurrent);
  Result<client::RoutePtr> route = brokers_.routes().Refresh(asking, topic);
  // A NameServer forgets a topic whose broker restarts. The broker knows whether it was deleted.
  if (!route.has_value() && old != nullptr) route = old;
  if (!route.has_value()) return Fail(route.error());
  const auto request = wire::MakeRequest(wire::RequestCode::kGetTopicConfig,
                                         wire::GetTopicConfigRequestHeader{.topic = topic});
  RMQ_TRY(const Bytes body,
          AskAnyBroker(ctx, route->get(), request, wire::ResponseCode::kTopicNotExist));
  RMQ_TRY(auto config, wire::FromJson<wire::TopicConfig>(body));
  auto info = std::make_shared<TopicInfo>();
  info->cluster = (*route)->data().broker_datas.front().cluster;
  info->type = config.attributes["message.type"];
  info->deduplicates = wire::DedupWindowOf(config.attributes).count() > 0;
  info->turn = runtime_.random().Draw("proxy: first queue", StableHash(topic), UINT32_MAX);
  info->brokers = (*route)->data().queue_datas;
  AddQueuesThatAreDown(**route, *info);
  const TopicPtr before = topics_.at(topic).value;
  if (before != nullptr && (info->deduplicates || info->type == "FIFO")) {
    KeepMissedBrokers(*before, ctx.Now(), *info);
  }
  std::ranges::stable_sort(info->brokers, {}, &wire::QueueData::broker_name);
  for (const wire::QueueData& broker : info->brokers) {
    info->write_queue_count += WritableQueueCount(broker);
  }
  return info;
}

Result<GroupPtr> Catalog::LoadGroup(Context& ctx, const std::string& group,
                                    const std::string& topic) {
  RMQ_BUGGIFY_PAUSE(ctx, "proxy: the lookup of a consumer group is slow");
  Result<client::RoutePtr> route =
      topic.empty() ? Fail(ErrorCode::kNotFound) : brokers_.routes().Get(ctx, topic);
  // Each broker has a topic with its cluster's name.
  if (!route.has_value() && route.error().code() == ErrorCode::kNotFound) {
    route = brokers_.routes().Get(ctx, cluster_);
    // The defaults would tell a running consumer of an orderly group to drop the order.
    if (!topic.empty() && brokers_.routes().brokers().empty()) {
      return Fail(ErrorCode::kUnavailable,
                  "no broker has the topic " + topic + " or is in the cluster " + cluster_);
    }
  }
  const auto request = wire::MakeRequest(wire::RequestCode::kGetSubscriptionGroupConfig,
                                         wire::GetSubscriptionGroupConfigRequestHeader{group});
  if (!route.has_value() && route.error().code() != ErrorCode::kNotFound)
    return Fail(route.error());
  constexpr auto kNoGroup = wire::ResponseCode::kSubscriptionGroupNotExist;
  Result<Bytes> body =
      AskAnyBroker(ctx, route.has_value() ? route->get() : nullptr, request, kNoGroup);
  // POP-25: the topic's brokers will copy the group from another broker of their cluster.
  if (!body.has_value() && body.error().code() == ErrorCode::kNotFound && route.has_value() &&
      !(*route)->data().broker_datas.empty()) {
    const auto all = brokers_.routes().Get(ctx, (*route)->data().broker_datas.front().cluster);
    if (all.has_value() && (*all)->brokers().size() > (*route)->brokers().size()) {
      Result<Bytes> elsewhere = AskAnyBroker(ctx, all->get(), request, kNoGroup);
      if (elsewhere.has_value()) body = std::move(elsewhere);
    }
  }
  if (!body.has_value() && body.error().code() != ErrorCode::kNotFound) return Fail(body.error());
  auto config = std::make_shared<wire::SubscriptionGroupConfig>();
  if (body.has_value()) {
    RMQ_TRY(*config, wire::FromJson<wire::SubscriptionGroupConfig>(*body));
  }
  return config;
}

Result<Catalog::NamePtr> Catalog::LoadCluster(Context& ctx, const std::string& configured) {
  Context briefly = ctx.WithTimeout(kWaitForCurrent);
  RMQ_TRY(const wire::RemotingCommand response,
          brokers_.name_servers().Call(
              briefly, wire::MakeRequest(wire::RequestCode::kGetBrokerClusterInfo)));
  const auto info = wire::FromJson<wire::ClusterInfo>(response.body);
  const bool has_one = info.has_value() && info->cluster_addr_table.size() == 1;
  return std::make_shared<const std::string>(has_one ? info->cluster_addr_table.begin()->first
                                                     : configured);
}

// --- advice ---

std::string ShellWord(std::string_view name) {
  return name.contains('|') ? fmt::format("'{}'", name) : std::string(name);
}

std::string Catalog::Command(std::string_view subcommand, std::string_view cluster,
                             std::string_view arguments) const {
  if (cluster.empty()) {
    const auto found = clusters_.find(cluster_);
    const bool is_known = found != clusters_.end() && found->second.value != nullptr;
    cluster = is_known ? *found->second.value : cluster_;
  }
  return fmt::format("mqadmin {} -n {} -c {} {}", subcommand, brokers_.name_server(), cluster,
                     arguments);
}

Refusal Catalog::NoSuchTopic(const std::string& topic) const {
  return {v2::TOPIC_NOT_FOUND,
          fmt::format("topic {} does not exist. Make it, with the type NORMAL, FIFO, DELAY, "
                      "TRANSACTION or LITE: {}",
                      topic,
                      Command("updateTopic", {},
                              fmt::format("-t {} -a +message.type=NORMAL", ShellWord(topic))))};
}

Refusal Catalog::NoSuchGroup(const std::string& group, const std::string& topic) {
  const TopicPtr info = KnownTopic(topic);
  const std::string arguments = "-g " + ShellWord(group);
  return {v2::CONSUMER_GROUP_NOT_FOUND,
          fmt::format("group {} does not exist. Make it: {}", group,
                      Command("updateSubGroup", info == nullptr ? "" : info->cluster, arguments))};
}

}  // namespace rmq::proxy
