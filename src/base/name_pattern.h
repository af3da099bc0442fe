// Patterns by which settings and rules name topics, groups and brokers.
#pragma once

#include <string_view>

namespace rmq {

// A pattern is a name, or the begin of names with a '*' behind it.
inline bool FitsPattern(std::string_view name, std::string_view pattern) {
  return pattern.ends_with('*') ? name.starts_with(pattern.substr(0, pattern.size() - 1))
                                : name == pattern;
}

inline bool IsPattern(std::string_view text) {
  return !text.empty() && !text.substr(0, text.size() - 1).contains('*');
}

}  // namespace rmq
