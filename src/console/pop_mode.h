// Tells the groups that get their messages by POP from the others. Rule CONSOLE-53.
#pragma once

#include <cstdint>

#include "wire/heartbeat_data.h"

namespace rmq::console {

// `consume_type` is that of a SurveyedGroup or a GroupState.
inline bool IsPop(int32_t consume_type) {
  return consume_type == static_cast<int32_t>(wire::ConsumeType::kPop);
}

}  // namespace rmq::console
