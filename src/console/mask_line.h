// One line of the file of masks (masks.h). A line that could not hide what it seems to name is
// refused. Rule CONSOLE-47.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace rmq::console {

struct MaskRule {
  enum class Part : uint8_t { kBody, kField, kProperty };

  std::string topic;  // base/name_pattern.h
  Part part = Part::kBody;
  std::vector<std::string> names;  // of fields or properties
};

// `line` may end with a comment. kInvalidArgument says what is wrong, and what to write.
Result<MaskRule> ParseMaskLine(std::string_view line);

}  // namespace rmq::console
