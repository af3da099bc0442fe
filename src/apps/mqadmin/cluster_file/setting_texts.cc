#include "apps/mqadmin/cluster_file/setting_texts.h"

#include <algorithm>

#include "base/text.h"
#include "wire/json_text.h"

namespace rmq::mqadmin::cluster_file {

std::string ScalarText(std::string_view text) {
  static constexpr std::string_view kOtherTypes[] = {"null", "true", "false", "yes", "no",
                                                     "on",   "off",  "y",     "n"};
  const auto is_letter = [](char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); };
  const auto is_plain = [&](char c) {
    return is_letter(c) || (c >= '0' && c <= '9') || c == '_' || c == '-' || c == '.';
  };
  const auto is_same = [&](std::string_view word) { return SameIgnoringCase(word, text); };
  if (!text.empty() && is_letter(text.front()) && std::ranges::all_of(text, is_plain) &&
      std::ranges::none_of(kOtherTypes, is_same)) {
    return std::string(text);
  }
  std::string quoted;
  wire::AppendJsonString(quoted, text);  // Each escape of JSON is one of YAML.
  return quoted;
}

std::string JoinSettings(const Settings& settings) {
  std::string text;
  for (const auto& [key, value] : settings) {
    text += fmt::format("{}{}: {}", text.empty() ? "" : ", ", key, value);
  }
  return text;
}

}  // namespace rmq::mqadmin::cluster_file
