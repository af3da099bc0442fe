// The sentences in which the policy for space explains itself to an operator (SPACE-10).
#pragma once

#include <string>

#include "base/time.h"
#include "store/space/pin.h"
#include "store/space/space_policy.h"
#include "wire/message.h"

namespace rmq::store {

// Why sends are refused, as a part of a sentence. `use` names the disk and says how full it is.
// REQUIRES: plan.refusal is not kNone.
std::string ExplainRefusal(const SpaceState& state, const SpacePlan& plan, const std::string& use);

// What holds the oldest file, in one sentence. `pin` is the one that state.oldest was judged by.
std::string ExplainOldestFile(const SpaceState& state, const SpacePlan& plan, const Pin& pin,
                              milliseconds retention_time);

// What makes room, in one sentence.
std::string AdviseOnSpace(const SpaceState& state, const SpacePlan& plan, const Pin& pin);

// Words for Pin::name about a message that waits in a system topic. Empty: it is no such message.
std::string DescribeWaitingMessage(const wire::StoredMessage& message, WallTime now);

}  // namespace rmq::store
