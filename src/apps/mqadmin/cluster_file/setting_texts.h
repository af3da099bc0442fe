// The settings of a topic or a group as YAML. Their keys are those of the beans, and so Apache's.
#pragma once

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "wire/json_bean.h"

namespace rmq::mqadmin::cluster_file {

// In quotes unless every reader of YAML takes it for this text, also between brackets.
std::string ScalarText(std::string_view text);

using Settings = std::vector<std::pair<std::string_view, std::string>>;

// A bean's name is its entry's `name`.
inline bool IsNameField(std::string_view key) {
  return key == "topicName" || key == "groupName";
}

// The value on one line.
template <typename T>
std::string FlowText(const T& value);

struct SettingsWriter {
  Settings settings;

  template <typename T>
  void Field(std::string_view key, const T& member) {
    if (!IsNameField(key)) settings.emplace_back(key, FlowText(member));
  }
};

// All of them, in the bean's order.
template <typename Bean>
Settings SettingsOf(Bean bean) {
  SettingsWriter writer;
  bean.Fields(writer);
  return std::move(writer.settings);
}

// Those in which `bean` differs from `base`.
template <typename Bean>
Settings SettingsBeyond(const Bean& base, const Bean& bean) {
  const Settings of_base = SettingsOf(base);
  Settings others;
  for (size_t at = 0; auto& setting : SettingsOf(bean)) {
    if (setting != of_base[at++]) others.push_back(std::move(setting));
  }
  return others;
}

// "a: 1, b: 2"
std::string JoinSettings(const Settings& settings);

template <typename T>
std::string FlowText(const T& value) {
  if constexpr (std::integral<T>) {
    return fmt::to_string(value);
  } else if constexpr (std::is_same_v<T, std::string>) {
    return ScalarText(value);
  } else if constexpr (wire::NamedEnum<T>) {
    return std::string(JsonNames(value).at(static_cast<size_t>(value)));
  } else if constexpr (wire::kIsOptional<T>) {
    return value.has_value() ? FlowText(*value) : "null";
  } else if constexpr (wire::kIsVector<T> || wire::kIsSet<T>) {
    std::vector<std::string> items;
    for (const auto& item : value) items.push_back(FlowText(item));
    return fmt::format("[{}]", fmt::join(items, ", "));
  } else if constexpr (wire::kIsMap<T>) {
    std::vector<std::string> items;
    for (const auto& [key, item] : value) items.push_back(ScalarText(key) + ": " + FlowText(item));
    return fmt::format("{{{}}}", fmt::join(items, ", "));
  } else {
    Settings settings = SettingsOf(value);
    std::erase_if(settings, [](const auto& setting) { return setting.second == "null"; });
    return "{" + JoinSettings(settings) + "}";
  }
}

}  // namespace rmq::mqadmin::cluster_file
