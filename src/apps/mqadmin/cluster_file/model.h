// What a cluster file says, and what a cluster has. Values without I/O.
// Rules: spec/client/cluster-file.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "access/policy.h"
#include "config/limit_lists.h"
#include "wire/subscription_group_config.h"
#include "wire/topic_config.h"

namespace rmq::mqadmin::cluster_file {

using Texts = std::map<std::string, std::string>;

// Null if the map lacks the key.
template <typename Map>
const typename Map::mapped_type* Find(const Map& map, const typename Map::key_type& key) {
  const auto found = map.find(key);
  return found == map.end() ? nullptr : &found->second;
}

// --- Policies

// A broker replaces and deletes all entries with the same key together.
struct PolicyKey {
  bool is_default = false;
  std::string resource;  // as access::Resource prints it
  auto operator<=>(const PolicyKey&) const = default;
};

struct PolicyRule {
  bool allows = false;
  access::Actions actions = 0;
  std::set<std::string> sources;  // empty: any
  auto operator<=>(const PolicyRule&) const = default;
};

using PolicyTable = std::map<PolicyKey, std::set<PolicyRule>>;

PolicyTable TableOf(const access::Policies& policies);
std::vector<wire::PolicyInfo> InfosOf(const PolicyTable& table);

// How a group gets the messages of one topic: what setConsumeMode sets.
struct ConsumeMode {
  std::string mode;
  int32_t pop_share_queue_num = 0;
  bool operator==(const ConsumeMode&) const = default;

  template <typename V>
  void Fields(V& v) {
    v.Field("mode", mode);
    v.Field("popShareQueueNum", pop_share_queue_num);
  }
};
using ConsumeModes = std::map<std::string, ConsumeMode>;  // by topic

// --- The file

// The lines of an entry and of its keys, for refusals that need the cluster.
struct Origin {
  size_t line = 1;
  std::map<std::string, size_t, std::less<>> lines;

  [[nodiscard]] size_t LineOf(std::string_view key) const {
    const auto found = lines.find(key);
    return found == lines.end() ? line : found->second;
  }
};

inline constexpr int32_t kQueuesLeftOut = -1;
inline constexpr int32_t kQueuesOfNewTopic = 8;

struct TopicSettings {
  wire::TopicConfig config{.read_queue_nums = kQueuesLeftOut, .write_queue_nums = kQueuesLeftOut};
  Origin origin;
};

// CLUSTER-FILE-3: gives `copy` the message.type of `topic`, unless it has its own or is empty.
void InheritType(const Texts& topic, Texts& copy);

enum class Placement : uint8_t { kWhereItIs, kAll, kListed };

struct TopicEntry {
  TopicSettings settings;
  Placement placement = Placement::kWhereItIs;
  std::map<std::string, TopicSettings> brokers;  // kListed: all settings at each
  // Its key in the NameServers. Left out: it follows the write queues. Empty: it has none.
  std::optional<std::string> order_conf;
};

struct GroupEntry {
  wire::SubscriptionGroupConfig config;
  ConsumeModes modes;
  Origin origin;
  std::map<std::string, size_t> mode_lines;
};

struct User {
  bool is_super = false;
  bool enabled = true;
  std::string password;  // empty: not known
  PolicyTable policies;
};

struct UserEntry : User {
  std::string password_file;
  std::string password_variable;
  Origin origin;
  std::map<PolicyKey, size_t> policy_lines;
};

struct LimitEntry {
  std::map<std::string, int64_t> limits;  // by the broker's setting
  Origin origin;
};

// A section that the file lacks is neither compared nor changed.
struct ClusterFile {
  std::string path;
  std::optional<std::map<std::string, TopicEntry>> topics;
  std::optional<std::map<std::string, GroupEntry>> groups;
  std::optional<std::map<std::string, UserEntry>> users;
  std::optional<std::map<std::string, LimitEntry>> limits;  // by a name such as "User:shop"
};

// --- The cluster

// By the settings that a broker knows.
using LimitLists = std::map<std::string, config::Limits>;

// What a master has, without the topics and groups that brokers and tools make for themselves.
struct BrokerState {
  std::string name;
  std::map<std::string, wire::TopicConfig> topics;
  std::set<std::string> system_topics;
  std::map<std::string, wire::SubscriptionGroupConfig> groups;
  std::map<std::string, ConsumeModes> modes;  // by group
  std::map<std::string, User> users;
  std::optional<std::string> inner_user;  // CLUSTER-FILE-8. Apache's brokers name none.
  bool takes_mixed_type = true;
  LimitLists limits;
};

struct ClusterState {
  std::vector<BrokerState> brokers;          // by name
  std::map<std::string, Texts> order_confs;  // by NameServer and topic
  std::string caller;                        // the user who runs the command
};

// For --only and --prune.
struct Kinds {
  bool topics = false;
  bool groups = false;
  bool users = false;
  bool policies = false;
  bool attributes = false;
  bool limits = false;
};

// Those of the system, of Apache's proxy, and of a group's retries and dead letters. A broker knows
// further ones, which have its own name or its cluster's.
bool IsBuiltInTopic(std::string_view topic);
bool IsBuiltInGroup(std::string_view group);

inline constexpr std::string_view kOrderTopicsNamespace = "ORDER_TOPIC_CONFIG";
// "broker-a:8;broker-b:8", from write queues by broker name.
std::string OrderConfOf(const std::map<std::string, int32_t>& queues);
// Nothing if the text has another form.
std::optional<std::map<std::string, int32_t>> ParseOrderConf(std::string_view text);

}  // namespace rmq::mqadmin::cluster_file
