#include "apps/mqadmin/cluster_file/export.h"

#include <fmt/format.h>

#include <algorithm>

#include "apps/mqadmin/cluster_file/setting_texts.h"
#include "config/limit_lists.h"
#include "wire/table_rules.h"

namespace rmq::mqadmin::cluster_file {
namespace {

using TopicCopies = std::map<std::string, wire::TopicConfig>;  // by broker

std::string EntryText(const std::string& name, const Settings& settings) {
  std::string text = fmt::format("  - name: {}\n", ScalarText(name));
  for (const auto& [key, value] : settings) text += fmt::format("    {}: {}\n", key, value);
  return text;
}

// Nothing if there are no items.
std::string ListText(std::string_view key, const std::vector<std::string>& items) {
  if (items.empty()) return {};
  return fmt::format("    {}:\n      - {}\n", key, fmt::join(items, "\n      - "));
}

std::string SectionText(std::string_view key, const std::string& entries) {
  return fmt::format("\n{}:{}\n{}", key, entries.empty() ? " []" : "", entries);
}

Settings TopicSettingsBeyond(wire::TopicConfig base, const wire::TopicConfig& topic) {
  const int32_t queues = topic.read_queue_nums;
  const bool has_one_number = queues == topic.write_queue_nums &&
                              (queues != base.read_queue_nums || queues != base.write_queue_nums);
  if (has_one_number) base.read_queue_nums = base.write_queue_nums = queues;
  Settings settings = SettingsBeyond(base, topic);
  if (has_one_number) settings.emplace(settings.begin(), "queues", fmt::to_string(queues));
  return settings;
}

std::string TopicText(const std::string& name, TopicCopies copies, const std::string& order_conf) {
  bool is_ordered = !order_conf.empty();
  std::map<std::string, int32_t> write_queues;
  for (const auto& [broker, copy] : copies) {
    is_ordered |= copy.order;
    write_queues[broker] = copy.write_queue_nums;
  }
  for (auto& [broker, copy] : copies) copy.order = is_ordered;

  wire::TopicConfig first = copies.begin()->second;
  // A copy that has attributes but no type would inherit the type of the topic.
  const std::string type(wire::kAttributeMessageType);
  for (const auto& [broker, copy] : copies) {
    if (!copy.attributes.empty() && !copy.attributes.contains(type)) first.attributes.erase(type);
  }
  Settings settings = TopicSettingsBeyond(TopicSettings().config, first);
  if (is_ordered && order_conf != OrderConfOf(write_queues)) {
    settings.emplace_back("orderConf", order_conf.empty() ? "none" : ScalarText(order_conf));
  }
  std::vector<std::string> brokers;
  bool are_alike = true;
  for (const auto& [broker, copy] : copies) {
    const std::string own = JoinSettings(TopicSettingsBeyond(first, copy));
    are_alike &= own.empty();
    brokers.push_back(own.empty() ? ScalarText(broker)
                                  : fmt::format("{{name: {}, {}}}", ScalarText(broker), own));
  }
  if (!are_alike) return EntryText(name, settings) + ListText("brokers", brokers);
  settings.emplace_back("brokers", fmt::format("[{}]", fmt::join(brokers, ", ")));
  return EntryText(name, settings);
}

std::string TopicsText(const ClusterState& cluster) {
  std::map<std::string, TopicCopies> topics;
  for (const BrokerState& broker : cluster.brokers) {
    for (const auto& [name, topic] : broker.topics) topics[name][broker.name] = topic;
  }
  Texts order_confs;
  for (const auto& [server, confs] : cluster.order_confs) {
    order_confs.insert(confs.begin(), confs.end());
  }
  std::string text;
  for (auto& [name, copies] : topics) text += TopicText(name, std::move(copies), order_confs[name]);
  return text;
}

std::string GroupsText(const ClusterState& cluster) {
  std::map<std::string, Settings> groups;
  std::map<std::string, ConsumeModes> modes;
  for (const BrokerState& broker : cluster.brokers) {
    for (const auto& [name, group] : broker.groups) {
      // A consumer makes its group with the defaults. An operator's version goes first.
      if (groups[name].empty()) groups[name] = SettingsBeyond({}, group);
    }
    for (const auto& [group, by_topic] : broker.modes) {
      for (const auto& [topic, mode] : by_topic) {
        // A mode outlasts its topic.
        if (broker.topics.contains(topic)) modes[group].emplace(topic, mode);
      }
    }
  }
  std::string text;
  for (const auto& [name, settings] : groups) {
    std::vector<std::string> items;
    for (const auto& [topic, mode] : modes[name]) {
      items.push_back(fmt::format("{{topic: {}, {}}}", ScalarText(topic),
                                  JoinSettings(SettingsBeyond({}, mode))));
    }
    text += EntryText(name, settings) + ListText("consumeModes", items);
  }
  return text;
}

std::string UserText(const std::string& name, const User& user) {
  Settings settings;
  if (user.is_super) settings.emplace_back("userType", "Super");
  if (!user.enabled) settings.emplace_back("userStatus", "disable");
  std::vector<std::string> items;
  for (const auto& [key, rules] : user.policies) {
    for (const PolicyRule& rule : rules) {
      Settings policy = {{"resources", FlowText(std::vector{key.resource})},
                         {"actions", FlowText(access::ActionWords(rule.actions))},
                         {"decision", rule.allows ? "Allow" : "Deny"}};
      if (!rule.sources.empty()) policy.emplace_back("sourceIps", FlowText(rule.sources));
      if (key.is_default) policy.emplace_back("policyType", "Default");
      items.push_back("{" + JoinSettings(policy) + "}");
    }
  }
  return EntryText(name, settings) + ListText("policies", items);
}

std::string UsersText(const ClusterState& cluster) {
  Texts users;
  for (const BrokerState& broker : cluster.brokers) {
    for (const auto& [name, user] : broker.users) {
      if (broker.inner_user != name && !users.contains(name)) {
        users[name] = UserText(name, user);
      }
    }
  }
  std::string text;
  for (const auto& [name, entry] : users) text += entry;
  if (text.empty()) return text;
  return "  # A new user needs passwordFile, passwordEnv or applyCluster --passwordDir.\n" + text;
}

// A name has the limits of the first broker that has any for it.
std::string LimitEntriesText(const ClusterState& cluster) {
  std::map<std::string, Settings> entries;
  for (const BrokerState& broker : cluster.brokers) {
    std::map<std::string, Settings> own;
    for (const config::LimitKind& kind : config::kLimitKinds) {
      const config::Limits* list = Find(broker.limits, std::string(kind.setting));
      if (list == nullptr) continue;
      for (const auto& [name, limit] : *list) {
        own[name].emplace_back(kind.key_in_cluster_file, config::LimitText(kind, limit));
      }
    }
    entries.merge(own);
  }
  std::string text;
  for (const auto& [name, settings] : entries) text += EntryText(name, settings);
  return text;
}

}  // namespace

std::string ExportText(const ClusterState& cluster, const Kinds& kinds) {
  std::string text = "# For mqadmin compareCluster and applyCluster.\n";
  if (kinds.topics) text += SectionText("topics", TopicsText(cluster));
  if (kinds.groups) text += SectionText("consumerGroups", GroupsText(cluster));
  if (kinds.users) text += SectionText("users", UsersText(cluster));
  if (kinds.limits) text += SectionText("limits", LimitEntriesText(cluster));
  return text;
}

}  // namespace rmq::mqadmin::cluster_file
