// What the keys of a broker's status (GET_BROKER_RUNTIME_INFO) mean.
#pragma once

#include <string_view>

namespace rmq::console {

struct StatusKey {
  std::string_view begin;  // of the keys that it describes
  std::string_view section;
  std::string_view meaning;  // may be empty
};

// The section "Other" for a key that is not known.
StatusKey DescribeStatusKey(std::string_view key);

// What the key "droppedMessages.<reason>" counts. Empty for a reason that is not known.
std::string_view DescribeDropReason(std::string_view reason);

}  // namespace rmq::console
