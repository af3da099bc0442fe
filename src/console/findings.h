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
std::vector<Finding> FindingsOf(const ProxyState& proxy, const State& state);

// A warning or an error, and what has it. A server's `name` is its address; it points into the
// State.
struct Alarm {
  Finding finding;
  std::string_view kind;  // nameserver, broker, proxy, group or topic
  std::string_view name;
};
// The worst first; of equal ones, those of servers.
std::vector<Alarm> AlarmsOf(const State& state);

// "45 s", "12 min", "3 h", "2 days"
std::string SpanInWords(double span_seconds);

}  // namespace rmq::console
