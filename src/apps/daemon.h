// What the main() functions of the daemons share beyond program.h: the flags and variables of the
// log, the Java options of the environment, and the version in the start line.
#pragma once

#include <span>
#include <string_view>

#include "apps/program.h"
#include "config/launch.h"

namespace rmq::apps {

using DaemonBody =
    UniqueFunction<Result<void>(Context&, runtime::Runtime&, const FlagValues&, config::Launch)>;

struct DaemonTraits {
  runtime::LogLevel log_level = runtime::LogLevel::kInfo;  // the default
  // The body passes its Launch to a daemon with a configuration file. Log lines wait until that
  // file has been read.
  bool reads_config_file = true;
  bool runs_broker = false;
};

// As RunProgram; --log-level and --log-format are added (CONFIG-13, CONFIG-14).
int RunDaemon(std::string_view name, std::span<const Flag> flags, int argc, char** argv,
              DaemonBody body, DaemonTraits traits = {});

// Prints the line that scripts wait for, with the version behind it.
void PrintStartLine(std::string_view line);

}  // namespace rmq::apps
