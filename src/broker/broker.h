// The broker daemon: it stores messages and hands them out, keeps the offsets of consumer groups,
// knows its clients, and registers with every NameServer.
//
// apps/mqbroker.cc and mqstandalone run it on the real runtime, sim-tests/ on the simulated one.
// Rules: spec/wire/broker.md.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "access/options.h"
#include "base/result.h"
#include "base/unique_function.h"
#include "config/launch.h"
#include "runtime/runtime.h"
#include "wire/survey.h"

namespace rmq::broker {

// A broker's state, without a request and without any effect on the broker: what has changed since
// the survey of version `since`. Empty while the broker has no role. Never suspends.
using Glance = std::function<std::optional<wire::BrokerSurvey>(std::string_view since)>;

struct BrokerOptions {
  // broker.conf: a .properties file with Apache's keys, read by the daemon. Empty: none.
  std::string config_file;
  // The program has found the file by itself (CONFIG-18).
  bool config_file_was_found = false;
  // Keys and values that win over the file: what the command line says.
  std::vector<std::pair<std::string, std::string>> overrides;
  // NAMESRV_ADDR: counts where neither file nor command line names a NameServer.
  std::string environment_name_servers;
  // The default of brokerName; empty: broker-a.
  std::string default_name;
  // What "~" of the default paths stands for: ~/store. An absolute path.
  std::string home = "/";
  // Apache's home directory, whose conf/ has the ACL files; empty: those lie beside the file.
  std::string rocketmq_home;
  // The NameServer runs in this process, and takes its keys from the broker's file (ACCESS-37).
  bool has_name_server = false;
  // Of the inner user, if the configuration has none (ACCESS-35). ReadAccessOptions sets it.
  std::string temporary_secret;
  // What relative paths begin with, for messages; empty: unknown.
  std::string working_directory;
  config::Launch launch;
  // Called once, when requests are served; must not suspend. `address` is what clients are told.
  UniqueFunction<void(const std::string& broker_name, const std::string& address)> started;
  // For recordings. Called with a Glance once the store is open, and with an empty one before it
  // closes.
  std::function<void(Glance)> offer_glance;
};

// Recovers the store, serves until runtime.stop() or ctx is cancelled or the store has failed, then
// leaves in order, perhaps after shutdownForwardMillis: NameServers are told, clients sent away
// (GO_AWAY), what is accepted is stored and answered, offsets persisted. Fails at start with
// kInvalidArgument (configuration: the message names file, line and key), kAlreadyExists (port or
// store in use), kCorruption (the store can't be opened without loss), or the errors of FileSystem;
// later with the error of the store's disk.
Result<void> RunBroker(Context& ctx, runtime::Runtime& runtime, BrokerOptions options);

// The effective configuration as a broker.conf that starts the same broker: `mqbroker -p`, and -m
// for the important keys and those that are not at their defaults. Fails as a start would on a
// store of Apache's that this broker can't take over.
Result<std::string> DescribeBrokerConfig(Context& ctx, runtime::Runtime& runtime,
                                         const BrokerOptions& options, bool important_only);

// For servers in the broker's process, which sign with its inner user. A broker that is run
// with `options` afterwards has the same one.
Result<access::Options> ReadAccessOptions(Context& ctx, runtime::Runtime& runtime,
                                          BrokerOptions& options);

}  // namespace rmq::broker
