// Tells the groups that get their messages by POP from the others. Rule CONSOLE-53.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "client/admin/resend.h"
#include "console/state.h"
#include "wire/heartbeat_data.h"

namespace rmq::console {

// `consume_type` is that of a SurveyedGroup or a GroupState.
inline bool IsPop(int32_t consume_type) {
  return consume_type == static_cast<int32_t>(wire::ConsumeType::kPop);
}

// Another consumer group whose retries `topic` may hold (MSG-64).
inline std::optional<std::string_view> OtherOwnerOfPopRetries(const State& state,
                                                              std::string_view topic,
                                                              std::string_view group) {
  const auto exists = [&](std::string_view name) { return state.FindTopic(name) != nullptr; };
  for (const GroupState& other : state.groups) {
    if (other.name != group && client::MayOwnRetryTopic(other.name, topic, exists))
      return other.name;
  }
  return std::nullopt;
}

}  // namespace rmq::console
