// An excuse names the records that it covers. A record has its message's id as a name, and some
// records have one of the names below, too.
#pragma once

#include <fmt/format.h>

#include <cstdint>
#include <set>
#include <string>
#include <string_view>

namespace rmq::simtest {

using RecordNames = std::set<std::string>;

// The copy that brings a message to `group` again, after it has failed `times` times.
inline std::string RetryName(std::string_view id, std::string_view group, int32_t times) {
  return fmt::format("{} for {} again {}", id, group, times);
}
inline std::string DeadLetterName(std::string_view id, std::string_view group) {
  return fmt::format("{} given up by {}", id, group);
}
// The mark that recalls the timed message with this UNIQ_KEY.
inline std::string RecallName(std::string_view unique_key) {
  return fmt::format("recall of {}", unique_key);
}

// The part of a log that stays, whatever becomes of the rest. By default nothing is known to stay.
struct KeptLog {
  int64_t end = INT64_MIN;
  RecordNames names;
};

}  // namespace rmq::simtest
