// The options that Apache's start scripts and the JVM take from the environment. A daemon follows
// each system property that decides about safety or the place of data, or does not start
// (CONFIG-13).
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "base/unique_function.h"
#include "config/launch.h"
#include "runtime/runtime.h"

namespace rmq::apps {

// The values that the environment's -D options give to configuration keys. kInvalidArgument names
// the variable and an option that can't be followed.
Result<std::vector<config::Variable>> ReadJavaOptions(bool runs_broker);

// Where Apache's programs look for their files (CONFIG-17). Each may be empty.
struct ApachePlaces {
  std::string home;
  std::string proxy_home;
  std::string proxy_file;  // that an option names
};
// Options that can't be read count as absent; the two other functions here report them.
ApachePlaces FindApachePlaces();

// Calls `body` with a Runtime whose network follows the options tls.* and their file (TLS-1).
// kInvalidArgument names a setting that is wrong.
Result<void> RunWithTlsOptions(Context& ctx, runtime::Runtime& world, bool has_ports,
                               UniqueFunction<Result<void>(runtime::Runtime&)> body);

}  // namespace rmq::apps
