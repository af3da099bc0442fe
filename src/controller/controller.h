// The controller daemon: a witness (raft/witness.h) for each broker name in controller mode, and
// the place where brokers learn which of them are alive. Controllers have no leader and no log,
// and never call each other. The brokers run the elections.
//
// apps/mqcontroller.cc runs it on the real runtime, sim-tests/ on the simulated one.
// Rules: spec/ha/controller-server.md.
#pragma once

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "base/endpoint.h"
#include "base/result.h"
#include "config/launch.h"
#include "runtime/runtime.h"

namespace rmq::controller {

struct ControllerOptions {
  // A .properties file with the keys of Apache's ControllerConfig. UPDATE_CONTROLLER_CONFIG writes
  // it again. Empty: none, and updates are written to the key configStorePath.
  std::string config_file;
  // Keys and values that win over the file.
  std::vector<std::pair<std::string, std::string>> overrides;
  // What "~" of the default paths stands for. An absolute path.
  std::string home = "/";
  // What relative paths begin with, for messages; empty: unknown.
  std::string working_directory;
  config::Launch launch;
  // Called once, when the store is loaded and the port is open; must not suspend.
  std::function<void(Endpoint)> started;
};

// Serves until runtime.stop() or ctx is cancelled, then closes and returns success. Fails at start
// with kInvalidArgument (configuration: the message names the key), kAlreadyExists (the port or the
// directory is taken) or the errors of FileSystem.
Result<void> RunController(Context& ctx, runtime::Runtime& runtime,
                           const ControllerOptions& options);

// The effective configuration as a file that starts the same controller: what `mqcontroller -p`
// prints.
Result<std::string> DescribeControllerConfig(Context& ctx, runtime::Runtime& runtime,
                                             const ControllerOptions& options);

}  // namespace rmq::controller
