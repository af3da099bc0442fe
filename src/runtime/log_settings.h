// The level and the format of a daemon's log, and their names in files and flags.
#pragma once

#include <algorithm>
#include <array>
#include <optional>
#include <span>
#include <string_view>

#include "base/text.h"
#include "runtime/log.h"

namespace rmq::runtime {

enum class LogFormat { kText, kJson };

struct LogSettings {
  LogLevel level = LogLevel::kInfo;
  LogFormat format = LogFormat::kText;
};

// In the order of their enums.
inline constexpr std::array<std::string_view, 4> kLogLevelNames = {"DEBUG", "INFO", "WARN",
                                                                   "ERROR"};
inline constexpr std::array<std::string_view, 2> kLogFormatNames = {"TEXT", "JSON"};

// The enumerator that `text` names, in any case.
template <typename Enum>
std::optional<Enum> ParseLogName(std::span<const std::string_view> names, std::string_view text) {
  const auto found = std::ranges::find_if(
      names, [&](std::string_view name) { return SameIgnoringCase(name, text); });
  if (found == names.end()) return std::nullopt;
  return static_cast<Enum>(found - names.begin());
}

}  // namespace rmq::runtime
