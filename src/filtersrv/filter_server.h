// The Filter Server daemon: it reads queues of one broker once, and gives each consumer group the
// messages that match its condition. It stores nothing; a broker may have several.
//
// apps/mqfiltersrv.cc and mqstandalone run it on the real runtime, sim-tests/ on the simulated one.
// Rules: spec/filter/filter-server.md.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "base/unique_function.h"
#include "config/launch.h"
#include "runtime/runtime.h"
#include "wire/config_description.h"

namespace rmq::filtersrv {

struct FilterServerOptions {
  std::string config_file;  // a .properties file, which may be the broker's; empty: none
  // Keys and values that win over the file.
  std::vector<std::pair<std::string, std::string>> overrides;
  // The keys that a broker's file may have: they are accepted without effect or warning.
  std::vector<std::string> keys_of_brokers;
  config::Launch launch;
  // Called once, when the port is open, with what consumers are told; must not suspend.
  UniqueFunction<void(const std::string& address)> started;
};

// Serves until runtime.stop() or ctx is cancelled; a broker that is away is waited for. Fails at
// start with kInvalidArgument (configuration: the message names file, line and key) or
// kAlreadyExists (the port is taken).
Result<void> RunFilterServer(Context& ctx, runtime::Runtime& runtime, FilterServerOptions options);

// The effective configuration as a file that starts the same server: what `mqfiltersrv -p` prints.
Result<std::string> DescribeFilterServerConfig(Context& ctx, runtime::Runtime& runtime,
                                               const FilterServerOptions& options);

// Its own keys with their defaults, for docs/settings.md.
std::vector<wire::KeyDescription> DescribeFilterServerKeys();

}  // namespace rmq::filtersrv
