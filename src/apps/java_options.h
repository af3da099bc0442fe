// The options that Apache's start scripts and the JVM take from the environment. A daemon follows
// each system property that decides about safety or the place of data, or does not start
// (CONFIG-13).
#pragma once

#include <vector>

#include "base/result.h"
#include "config/launch.h"

namespace rmq::apps {

// The values that the environment's -D options give to configuration keys. kInvalidArgument names
// the variable and an option that can't be followed.
Result<std::vector<config::Variable>> ReadJavaOptions(bool runs_broker);

}  // namespace rmq::apps
