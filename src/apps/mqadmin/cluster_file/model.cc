#include "apps/mqadmin/cluster_file/model.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/parse_integer.h"
#include "base/text.h"
#include "wire/name_rules.h"
#include "wire/table_rules.h"

namespace rmq::mqadmin::cluster_file {

PolicyTable TableOf(const access::Policies& policies) {
  PolicyTable table;
  for (const access::PolicyEntry& entry : policies.entries()) {
    table[{entry.is_default, entry.resource.ToString()}].insert(
        {entry.allows, entry.actions, {entry.source_texts.begin(), entry.source_texts.end()}});
  }
  return table;
}

std::vector<wire::PolicyInfo> InfosOf(const PolicyTable& table) {
  std::vector<wire::PolicyInfo> infos;
  for (const auto& [key, rules] : table) {
    const std::string type = key.is_default ? "Default" : "Custom";
    if (infos.empty() || infos.back().policy_type != type) infos.push_back({.policy_type = type});
    for (const PolicyRule& rule : rules) {
      infos.back().entries.push_back({.resource = key.resource,
                                      .actions = access::ActionWords(rule.actions),
                                      .source_ips = {rule.sources.begin(), rule.sources.end()},
                                      .decision = rule.allows ? "Allow" : "Deny"});
    }
  }
  return infos;
}

void InheritType(const Texts& topic, Texts& copy) {
  const auto type = topic.find(std::string(wire::kAttributeMessageType));
  if (type != topic.end() && !copy.empty()) copy.insert(*type);
}

bool IsBuiltInTopic(std::string_view topic) {
  return wire::IsSystemTopic(topic) || wire::IsRetryOrDlqTopic(topic) ||
         topic == "DefaultHeartBeatSyncerTopic";
}

bool IsBuiltInGroup(std::string_view group) {
  static constexpr std::string_view kOfApacheTools[] = {
      "DEFAULT_CONSUMER",      "TOOLS_CONSUMER",
      "FILTERSRV_CONSUMER",    "SELF_TEST_C_GROUP",
      "CID_ONS-HTTP-PROXY",    "CID_ONSAPI_PULL",
      "CID_ONSAPI_PERMISSION", "CID_ONSAPI_OWNER",
      "SCHEDULE_CONSUMER",     "CID_DefaultHeartBeatSyncerTopic",
      "__MONITOR_CONSUMER"};
  return wire::IsSystemGroup(group) || std::ranges::count(kOfApacheTools, group) > 0;
}

std::string OrderConfOf(const std::map<std::string, int32_t>& queues) {
  std::string text;
  for (const auto& [broker, count] : queues) {
    text += fmt::format("{}{}:{}", text.empty() ? "" : ";", broker, count);
  }
  return text;
}

std::optional<std::map<std::string, int32_t>> ParseOrderConf(std::string_view text) {
  std::map<std::string, int32_t> queues;
  while (!text.empty()) {
    std::string_view part = TakePart(text, ';');
    const std::string_view broker = TakePart(part, ':');
    const int64_t count = ParseInteger(part).value_or(-1);
    if (broker.empty() || broker.contains(' ') || count < 0 || count > wire::kMaxQueuesOfTopic) {
      return std::nullopt;
    }
    if (!queues.emplace(broker, static_cast<int32_t>(count)).second) return std::nullopt;
  }
  return queues;
}

}  // namespace rmq::mqadmin::cluster_file
