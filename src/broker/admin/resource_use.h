// The totals from which the Console draws a broker's CPU, memory and send latency. They are keys of
// the status snapshot alone, not of Apache's runtime info. Rule CONSOLE-60.
#pragma once

#include <map>
#include <string>

#include "broker/config/broker_config.h"
#include "remoting/request_stats.h"
#include "runtime/runtime.h"

namespace rmq::broker {

// Adds the count and the total time of the sends that were answered.
void DescribeSendTimes(const remoting::RequestStats& requests,
                       std::map<std::string, std::string>& status);

// Adds the CPU time and the memory of the process; nothing for a simulated one.
void DescribeProcess(Context& ctx, const BrokerConfig& config,
                     std::map<std::string, std::string>& status);

}  // namespace rmq::broker
