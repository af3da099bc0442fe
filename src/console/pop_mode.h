// Tells the groups that get their messages by POP from the others. Rule CONSOLE-53.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "console/state.h"
#include "wire/heartbeat_data.h"
#include "wire/name_rules.h"

namespace rmq::console {

// `consume_type` is that of a SurveyedGroup or a GroupState.
inline bool IsPop(int32_t consume_type) {
  return consume_type == static_cast<int32_t>(wire::ConsumeType::kPop);
}

// MSG-64: %RETRY%a_b_c may hold the retries of the group a, a_b or a_b_c.
inline std::optional<std::string_view> OtherOwnerOfPopRetries(const State& state,
                                                              std::string_view topic,
                                                              std::string_view group) {
  for (const GroupState& other : state.groups) {
    if (other.name == group) continue;
    const std::string_view origin = wire::NormalTopic(topic, other.name);
    const bool pops_it = origin != topic && state.FindTopic(origin) != nullptr;
    if (pops_it || topic == wire::RetryTopic(other.name)) return other.name;
  }
  return std::nullopt;
}

}  // namespace rmq::console
