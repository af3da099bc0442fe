// What is wrong with a group, a broker or a topic, in words, each with a remedy; the worst first.
// Pure. Rule CONSOLE-6.
#pragma once

#include <vector>

#include "console/state.h"

namespace rmq::console {

// REQUIRES: the sums of `state` are made; its findings need not be.
std::vector<Finding> FindingsOf(const GroupState& group, const State& state);
std::vector<Finding> FindingsOf(const BrokerState& broker, const State& state);
std::vector<Finding> FindingsOf(const TopicState& topic);

// "45 s", "12 min", "3 h", "2 days"
std::string SpanInWords(double span_seconds);

}  // namespace rmq::console
