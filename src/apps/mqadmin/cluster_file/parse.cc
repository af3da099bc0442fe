#include "apps/mqadmin/cluster_file/parse.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <limits>
#include <span>

#include "apps/mqadmin/cluster_file/setting_texts.h"
#include "base/parse_integer.h"
#include "base/text.h"
#include "base/trim.h"
#include "config/limit_lists.h"
#include "config/yaml_file.h"
#include "wire/name_rules.h"
#include "wire/table_rules.h"

namespace rmq::mqadmin::cluster_file {
namespace {

using config::YamlFile;
using Node = YamlFile::Node;
using Mapping = YamlFile::Mapping;
using NodeKind = config::YamlNode::Kind;
using Keys = std::vector<std::string_view>;

// --- Values

// `checked`, with its error as a refusal of `node`.
template <typename T>
Result<T> At(const YamlFile& file, Node node, std::string_view key, Result<T> checked) {
  if (checked.has_value()) return checked;
  return file.Refuse(node, key, checked.error().message());
}

Result<int64_t> ReadNumber(const YamlFile& file, Node node, std::string_view key, int64_t most) {
  if (key == "queues" || key.ends_with("QueueNums")) most = wire::kMaxQueuesOfTopic;
  if (key == "perm") most = wire::kPermPriority - 1;
  const int64_t least = key == "retryMaxTimes" ? -1 : 0;  // Java's clients know -1.
  RMQ_TRY(const std::string_view text, file.Text(node, key));
  const std::optional<int64_t> number = ParseInteger(Trim(text, kSpaceAndTab));
  if (number.has_value() && *number >= least && *number <= most) return *number;
  if (key == "perm") return file.Refuse(node, key, "must be 2 (write), 4 (read) or 6 (both)");
  return file.Refuse(node, key, fmt::format("must be a whole number from {} to {}", least, most));
}

// The index of the word, in any case.
Result<size_t> ReadChoice(const YamlFile& file, Node node, std::string_view key,
                          std::span<const std::string_view> words) {
  RMQ_TRY(const std::string_view text, file.Text(node, key));
  for (size_t at = 0; at < words.size(); ++at) {
    if (SameIgnoringCase(words[at], text)) return at;
  }
  return file.Refuse(node, key, fmt::format("must be {}", fmt::join(words, " or ")));
}

// Whether it is `other`. Absent, it is `usual`.
Result<bool> IsOtherChoice(const YamlFile& file, Mapping& members, std::string_view key,
                           std::string_view usual, std::string_view other) {
  if (YamlFile::IsAbsent(members[key])) return false;
  RMQ_TRY(const size_t index, ReadChoice(file, members[key], key, std::array{usual, other}));
  return index == 1;
}

struct Word {
  std::string text;
  Node node = nullptr;
};

// A list of texts, or one text with commas as on the command line.
Result<std::vector<Word>> ReadWords(const YamlFile& file, Node node, std::string_view key) {
  std::vector<Word> words;
  for (const Node item : YamlFile::ItemsOf(node)) {
    RMQ_TRY(std::string_view rest, file.Text(item, key));
    while (!rest.empty()) {
      const std::string_view word =
          Trim(item == node ? TakePart(rest, ',') : std::exchange(rest, {}), kSpaceAndTab);
      if (!word.empty()) words.push_back({std::string(word), item});
    }
  }
  return words;
}

// --- Beans

template <typename T>
Result<void> ReadValue(const YamlFile& file, Node node, std::string_view key, T& value);

template <typename Bean>
Keys KeysOf(Keys others = {}) {
  for (const auto& [key, text] : SettingsOf(Bean())) others.push_back(key);
  return others;
}

struct SettingsReader {
  const YamlFile& file;
  Mapping& members;
  Result<void> outcome;

  template <typename T>
  void Field(std::string_view key, T& member) {
    if (!outcome.has_value() || YamlFile::IsAbsent(members[key])) return;
    outcome = ReadValue(file, members[key], key, member);
  }
};

// What `members` leave out stays as it is.
template <typename Bean>
Result<void> ReadSettings(const YamlFile& file, Mapping& members, Bean& bean) {
  SettingsReader reader{file, members, {}};
  bean.Fields(reader);
  return reader.outcome;
}

template <typename T>
Result<void> ReadValue(const YamlFile& file, Node node, std::string_view key, T& value) {
  if constexpr (std::is_same_v<T, bool>) {
    RMQ_TRY(value, file.Flag(node, key));
  } else if constexpr (std::integral<T>) {
    RMQ_TRY(const int64_t number, ReadNumber(file, node, key, std::numeric_limits<T>::max()));
    value = static_cast<T>(number);
  } else if constexpr (std::is_same_v<T, std::string>) {
    RMQ_TRY(value, file.Text(node, key));
  } else if constexpr (wire::NamedEnum<T>) {
    RMQ_TRY(const size_t index, ReadChoice(file, node, key, JsonNames(value)));
    value = static_cast<T>(index);
  } else if constexpr (wire::kIsOptional<T>) {
    return ReadValue(file, node, key, value.emplace());
  } else if constexpr (wire::kIsVector<T>) {
    for (const Node item : YamlFile::ItemsOf(node)) {
      RMQ_TRY(ReadValue(file, item, key, value.emplace_back()));
    }
  } else if constexpr (!wire::kIsMap<T>) {  // ReadAttributes reads the only map.
    RMQ_TRY(Mapping members, file.Members(node, key, KeysOf<T>()));
    RMQ_TRY(ReadSettings(file, members, value));
    if constexpr (std::is_same_v<T, wire::GroupRetryPolicy>) {
      // By default the type would make the broker ignore this policy.
      if (value.exponential_retry_policy.has_value() && YamlFile::IsAbsent(members["type"])) {
        return file.Refuse(node, "type", "is missing: write type: EXPONENTIAL");
      }
    }
  }
  return {};
}

void NoteLines(Node node, const Mapping& members, Origin& origin) {
  origin.line = node->line;
  for (const auto& [key, value] : members) {
    if (value != nullptr) origin.lines[std::string(key)] = value->line;
  }
}

// Gives known keys and values their spelling. Others are refused by the plan, unless a broker has
// them already.
Result<void> ReadAttributes(const YamlFile& file, Node node,
                            std::span<const wire::KnownAttribute> known, Texts& attributes,
                            Origin& origin) {
  if (YamlFile::IsAbsent(node)) return {};
  attributes.clear();
  RMQ_TRY(const Mapping members, file.AnyMembers(node, "attributes"));
  for (const auto& [written, value_node] : members) {
    std::string_view key = written;
    RMQ_TRY(std::string_view value, file.Text(value_node, key));
    for (const wire::KnownAttribute& attribute : known) {
      if (!SameIgnoringCase(attribute.key, key)) continue;
      key = attribute.key;
      for (const std::string_view word : attribute.values) {
        if (SameIgnoringCase(word, value)) value = word;
      }
    }
    if (!attributes.emplace(key, value).second) {
      return file.Refuse(value_node, key, "is there twice");
    }
    origin.lines[std::string(key)] = value_node->line;
  }
  return {};
}

Result<std::string> RequiredText(const YamlFile& file, Node entry, Mapping& members,
                                 std::string_view key) {
  RMQ_TRY(const std::string_view text, file.Text(members[key], key));
  if (text.empty()) return file.Refuse(entry, key, "is missing");
  return std::string(text);
}

// CLUSTER-FILE-16: counts the memory for the copies that the lists of one file ask for.
class CopyBudget {
 public:
  static constexpr size_t kBytesOfText = 128;

  // `text_bytes` counts each text of the copy with its length and kBytesOfText.
  Result<void> Spend(const YamlFile& file, Node node, std::string_view key, size_t text_bytes) {
    spent_bytes_ += kBytesOfCopy + text_bytes;
    if (spent_bytes_ <= kMostBytes) return {};
    return file.Refuse(
        node, key, fmt::format("the file expands to more than {} MiB. Split it", kMostBytes >> 20));
  }

 private:
  static constexpr size_t kBytesOfCopy = 512;
  static constexpr size_t kMostBytes = 512 << 20;

  size_t spent_bytes_ = 0;
};

// --- Topics

Result<void> ReadTopicSettings(const YamlFile& file, Node node, Mapping& members,
                               TopicSettings& settings) {
  wire::TopicConfig& topic = settings.config;
  NoteLines(node, members, settings.origin);
  if (!YamlFile::IsAbsent(members["queues"])) {
    RMQ_TRY(ReadValue(file, members["queues"], "queues", topic.read_queue_nums));
    topic.write_queue_nums = topic.read_queue_nums;
  }
  RMQ_TRY(ReadSettings(file, members, topic));
  return ReadAttributes(file, members["attributes"], wire::kTopicAttributes, topic.attributes,
                        settings.origin);
}

Result<void> ReadPlacement(const YamlFile& file, Node node, CopyBudget& budget, TopicEntry& topic) {
  if (YamlFile::IsAbsent(node)) return {};
  if (node->kind == NodeKind::kScalar && SameIgnoringCase(node->text, "all")) {
    topic.placement = Placement::kAll;
    return {};
  }
  topic.placement = Placement::kListed;
  const auto add = [&](const Word& name, TopicSettings settings) -> Result<void> {
    size_t text_bytes = 0;
    // Those of the topic count too, because the copy keeps their lines.
    for (const Texts* attributes :
         {&settings.config.attributes, &topic.settings.config.attributes}) {
      for (const auto& [key, value] : *attributes) {
        text_bytes += key.size() + value.size() + CopyBudget::kBytesOfText;
      }
    }
    RMQ_TRY(budget.Spend(file, name.node, "brokers", text_bytes));
    InheritType(topic.settings.config.attributes, settings.config.attributes);
    settings.origin.lines["brokers"] = name.node->line;
    if (topic.brokers.emplace(name.text, std::move(settings)).second) return {};
    return file.Refuse(name.node, "brokers", name.text + " is there twice");
  };
  // The NameServers mark a topic as ordered at all brokers or at none.
  Keys keys = KeysOf<wire::TopicConfig>({"name", "queues"});
  std::erase(keys, "order");
  for (const Node item : YamlFile::ItemsOf(node)) {
    if (item->kind == NodeKind::kMapping) {
      RMQ_TRY(Mapping members, file.Members(item, "brokers", keys));
      RMQ_TRY(const std::string name, RequiredText(file, item, members, "name"));
      TopicSettings settings = topic.settings;
      RMQ_TRY(ReadTopicSettings(file, item, members, settings));
      RMQ_TRY(add({name, members["name"]}, std::move(settings)));
    } else {
      RMQ_TRY(const std::vector<Word> names, ReadWords(file, item, "brokers"));
      for (const Word& name : names) RMQ_TRY(add(name, topic.settings));
    }
  }
  if (topic.brokers.empty()) return file.Refuse(node, "brokers", "names no broker");
  return {};
}

Result<void> ReadOrderConf(const YamlFile& file, Node node, TopicEntry& topic) {
  RMQ_TRY(const std::string_view text, file.Text(node, "orderConf"));
  if (text.empty()) return {};
  if (!topic.settings.config.order) return file.Refuse(node, "orderConf", "needs order: true");
  topic.order_conf = SameIgnoringCase(text, "none") ? "" : text;
  if (ParseOrderConf(*topic.order_conf).has_value()) return {};
  return file.Refuse(node, "orderConf", "must be like broker-a:8;broker-b:8, or none");
}

Result<TopicEntry> ReadTopic(const YamlFile& file, Node node, const std::string& name,
                             Mapping& members, CopyBudget& budget) {
  if (IsBuiltInTopic(name)) {
    return file.Refuse(members["name"], "name",
                       "the brokers make and keep " + name + " themselves");
  }
  RMQ_TRY(At(file, members["name"], "name", wire::ValidateTopic(name)));
  TopicEntry topic;
  topic.settings.config.topic_name = name;
  RMQ_TRY(ReadTopicSettings(file, node, members, topic.settings));
  RMQ_TRY(ReadPlacement(file, members["brokers"], budget, topic));
  RMQ_TRY(ReadOrderConf(file, members["orderConf"], topic));
  return topic;
}

// --- Consumer groups

Result<void> ReadConsumeMode(const YamlFile& file, Node node, GroupEntry& group) {
  static constexpr std::array<std::string_view, 2> kModes = {"PULL", "POP"};
  RMQ_TRY(Mapping members, file.Members(node, "consumeModes", KeysOf<ConsumeMode>({"topic"})));
  RMQ_TRY(const std::string topic, RequiredText(file, node, members, "topic"));
  RMQ_TRY(RequiredText(file, node, members, "mode"));
  ConsumeMode mode;
  RMQ_TRY(ReadSettings(file, members, mode));
  RMQ_TRY(const size_t index, ReadChoice(file, members["mode"], "mode", kModes));
  mode.mode = kModes.at(index);
  group.mode_lines[topic] = members["topic"]->line;
  if (group.modes.emplace(topic, mode).second) return {};
  return file.Refuse(members["topic"], "topic", topic + " is there twice");
}

Result<GroupEntry> ReadGroup(const YamlFile& file, Node node, const std::string& name,
                             Mapping& members) {
  if (IsBuiltInGroup(name)) {
    return file.Refuse(members["name"], "name", name + " is a group of the system");
  }
  RMQ_TRY(At(file, members["name"], "name", wire::ValidateGroup(name)));
  GroupEntry group{.config = {.group_name = name}};
  NoteLines(node, members, group.origin);
  RMQ_TRY(ReadSettings(file, members, group.config));
  RMQ_TRY(ReadAttributes(file, members["attributes"], wire::kGroupAttributes,
                         group.config.attributes, group.origin));
  for (const Node item : YamlFile::ItemsOf(members["consumeModes"])) {
    RMQ_TRY(ReadConsumeMode(file, item, group));
  }
  return group;
}

// --- Users

Result<PolicyRule> ReadPolicyRule(const YamlFile& file, Node node, Mapping& members) {
  PolicyRule rule;
  RMQ_TRY(RequiredText(file, node, members, "decision"));
  RMQ_TRY(rule.allows, IsOtherChoice(file, members, "decision", "Deny", "Allow"));
  RMQ_TRY(const std::vector<Word> actions, ReadWords(file, members["actions"], "actions"));
  if (actions.empty()) return file.Refuse(node, "actions", "is missing");
  for (const Word& word : actions) {
    RMQ_TRY(const auto action, At(file, word.node, "actions", access::ParseActions({word.text})));
    rule.actions |= action;
  }
  const Node sources = members["sourceIps"];
  RMQ_TRY(const std::vector<Word> addresses, ReadWords(file, sources, "sourceIps"));
  // A template that has left the value blank must not open the policy to every address.
  if (sources != nullptr && addresses.empty() &&
      (sources->kind != NodeKind::kSequence || !sources->children.empty())) {
    return file.Refuse(sources, "sourceIps", "names no address; leave the key out to allow any");
  }
  for (const Word& word : addresses) {
    RMQ_TRY(At(file, word.node, "sourceIps", access::Network::Parse(word.text)));
    rule.sources.insert(word.text);
  }
  return rule;
}

Result<void> ReadPolicy(const YamlFile& file, Node node, CopyBudget& budget, UserEntry& user) {
  RMQ_TRY(Mapping members,
          file.Members(node, "policies",
                       {"resources", "actions", "decision", "sourceIps", "policyType"}));
  RMQ_TRY(const std::vector<Word> resources, ReadWords(file, members["resources"], "resources"));
  if (resources.empty()) return file.Refuse(node, "resources", "is missing");
  RMQ_TRY(const PolicyRule rule, ReadPolicyRule(file, node, members));
  RMQ_TRY(const bool is_default, IsOtherChoice(file, members, "policyType", "Custom", "Default"));
  size_t text_bytes = 0;
  for (const std::string& source : rule.sources) {
    text_bytes += source.size() + CopyBudget::kBytesOfText;
  }
  for (const Word& word : resources) {
    RMQ_TRY(budget.Spend(file, word.node, "resources", text_bytes));
    RMQ_TRY(const auto resource,
            At(file, word.node, "resources", access::Resource::Parse(word.text)));
    const PolicyKey key{is_default, resource.ToString()};
    if (!user.policies[key].insert(rule).second) {
      return file.Refuse(word.node, "resources", key.resource + " has this policy twice");
    }
    // Only a Deny can be refused later.
    if (!rule.allows) user.policy_lines.emplace(key, word.node->line);
  }
  return {};
}

Result<UserEntry> ReadUser(const YamlFile& file, Node node, const std::string& name,
                           Mapping& members, CopyBudget& budget) {
  RMQ_TRY(At(file, members["name"], "name", wire::ValidateUser(name)));
  UserEntry user;
  NoteLines(node, members, user.origin);
  for (const auto& [key, text] : {std::pair("passwordFile", &user.password_file),
                                  std::pair("passwordEnv", &user.password_variable)}) {
    RMQ_TRY(*text, file.Text(members[key], key));
    if (members[key] != nullptr && text->empty()) return file.Refuse(members[key], key, "is empty");
  }
  if (!user.password_file.empty() && !user.password_variable.empty()) {
    return file.Refuse(members["passwordEnv"], "passwordEnv", "the user has a passwordFile too");
  }
  RMQ_TRY(user.is_super, IsOtherChoice(file, members, "userType", "Normal", "Super"));
  RMQ_TRY(const bool is_disabled, IsOtherChoice(file, members, "userStatus", "enable", "disable"));
  user.enabled = !is_disabled;
  for (const Node item : YamlFile::ItemsOf(members["policies"])) {
    RMQ_TRY(ReadPolicy(file, item, budget, user));
  }
  return user;
}

// --- Limits

Result<LimitEntry> ReadLimits(const YamlFile& file, Node node, const std::string& name,
                              Mapping& members) {
  RMQ_TRY(const std::string key, At(file, members["name"], "name", config::ParseLimitedName(name)));
  if (key != name) return file.Refuse(members["name"], "name", "must be written as " + key);
  LimitEntry entry;
  NoteLines(node, members, entry.origin);
  for (const config::LimitKind& kind : config::kLimitKinds) {
    const std::string_view field = kind.key_in_cluster_file;
    if (YamlFile::IsAbsent(members[field])) continue;
    RMQ_TRY(const std::string_view text, file.Text(members[field], field));
    RMQ_TRY(entry.limits[std::string(kind.setting)],
            At(file, members[field], field, config::ParseLimit(kind, name, text)));
  }
  return entry;
}

// --- Sections

// CLUSTER-FILE-6: a section without a value counts as left out, so that a file which was cut off
// prunes nothing. Only [] is an empty one.
template <typename Entry, typename EntryReader>
Result<void> ReadSection(const YamlFile& file, Mapping& sections, std::string_view key,
                         const Keys& keys, const EntryReader& read,
                         std::optional<std::map<std::string, Entry>>& entries) {
  const Node section = sections[key];
  if (YamlFile::IsAbsent(section)) return {};
  if (section->kind != NodeKind::kSequence) {
    return file.Refuse(section, key, "must be a list whose entries begin with '- name:'");
  }
  entries.emplace();
  std::map<std::string, size_t> lines;
  for (const Node node : section->children) {
    if (node->kind != NodeKind::kMapping) {
      return file.Refuse(node, key, "an entry must begin with '- name:'");
    }
    RMQ_TRY(Mapping members, file.Members(node, key, keys));
    RMQ_TRY(const std::string name, RequiredText(file, node, members, "name"));
    if (const auto [first, is_new] = lines.emplace(name, node->line); !is_new) {
      return file.Refuse(node, "name",
                         fmt::format("{} is there twice; first in line {}", name, first->second));
    }
    RMQ_TRY((*entries)[name], read(file, node, name, members));
  }
  return {};
}

}  // namespace

Result<ClusterFile> ParseClusterFile(const std::string& path, std::string_view saved) {
  YamlFile file(path);
  RMQ_TRY(const Node root, file.Load(saved));
  RMQ_TRY(Mapping sections,
          file.Members(root, "the file", {"topics", "consumerGroups", "users", "limits"}));
  ClusterFile parsed{.path = path};
  CopyBudget budget;
  const auto read_topic = [&](auto&... entry) { return ReadTopic(entry..., budget); };
  const auto read_user = [&](auto&... entry) { return ReadUser(entry..., budget); };
  RMQ_TRY(ReadSection(file, sections, "topics",
                      KeysOf<wire::TopicConfig>({"name", "brokers", "queues", "orderConf"}),
                      read_topic, parsed.topics));
  RMQ_TRY(ReadSection(file, sections, "consumerGroups",
                      KeysOf<wire::SubscriptionGroupConfig>({"name", "consumeModes"}), ReadGroup,
                      parsed.groups));
  RMQ_TRY(ReadSection(file, sections, "users",
                      {"name", "passwordFile", "passwordEnv", "userType", "userStatus", "policies"},
                      read_user, parsed.users));
  Keys limit_keys = {"name"};
  for (const config::LimitKind& kind : config::kLimitKinds)
    limit_keys.push_back(kind.key_in_cluster_file);
  RMQ_TRY(ReadSection(file, sections, "limits", limit_keys, ReadLimits, parsed.limits));
  if (parsed.topics || parsed.groups || parsed.users || parsed.limits) return parsed;
  return file.Refuse(root, "the file", "has no topics, consumerGroups, users or limits");
}

}  // namespace rmq::mqadmin::cluster_file
