// What has become of a message that a broker held back: a transaction, a timer or a delay. It is
// concluded from the message's stored copies and from what the broker says. Rule CONSOLE-44.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "console/messages.h"

namespace rmq::console {

struct MessageOutcome {
  // open, committed, rolled_back, given_up, scheduled, released, recalled or unknown
  std::string_view state;
  std::string_view text;
  std::optional<int64_t> due;  // of a timed or delayed message
};

// Empty if the message was never held back. `copies` have its id, the oldest first; `origin` is the
// topic that it was sent to. Never fails: what a broker does not tell is "unknown".
std::optional<MessageOutcome> OutcomeOf(Call& call, const std::string& origin,
                                        const std::vector<client::MessagePtr>& copies);

// When a copy in the timer topic or the schedule topic is due. Empty for any other copy, and if its
// broker does not answer.
std::optional<int64_t> DueTimeOf(Call& call, const client::MessageExt& copy);

}  // namespace rmq::console
