// seed_trace: the part of rmq-sim that can be built with any standard library (tools/determinism).
//
//   seed_trace run --seed N [--log info|debug] [--kill-mode unwind|abandon]
//   seed_trace chunks --seed N [--kill-mode unwind|abandon]
//   seed_trace events --seed N --chunk C [--kill-mode unwind|abandon]
#include <fmt/format.h>

#include <cstdint>
#include <cstdio>
#include <string_view>

#include "base/parse_integer.h"
#include "harness/swarm.h"
#include "replay/bisect.h"

namespace rmq::simtest {
namespace {

// What is logged costs what it costs, and goes nowhere.
class NullSink final : public sim::LogSink {
 public:
  void Write(Tick, std::string_view, runtime::LogLevel, std::string_view,
             std::string_view) override {}
};

uint64_t Number(std::string_view text) {
  return ParseLeadingInteger<uint64_t>(text).value_or(0);
}

int Main(int argc, char** argv) {
  const std::string_view command = argc < 2 ? "" : argv[1];
  NullSink sink;
  SwarmOptions options;
  uint64_t chunk = 0;
  for (int i = 2; i + 1 < argc; i += 2) {
    const std::string_view name = argv[i];
    const std::string_view value = argv[i + 1];
    if (name == "--seed") options.seed = Number(value);
    if (name == "--chunk") chunk = Number(value);
    if (name == "--log") options.log_sink = &sink;
    if (value == "debug") options.log_level = runtime::LogLevel::kDebug;
    if (value == "unwind") options.kill_mode = sim::KillMode::kUnwind;
    if (value == "abandon") options.kill_mode = sim::KillMode::kAbandon;
  }
  if (command == "run") {
    fmt::print("{}\n", RunSwarmSeed(options).Summary());
  } else if (command == "chunks") {
    PrintChunks(options);
  } else if (command == "events") {
    PrintEvents(options, chunk);
  } else {
    fmt::print(stderr, "usage: seed_trace run|chunks|events --seed N …\n");
    return 2;
  }
  return 0;
}

}  // namespace
}  // namespace rmq::simtest

int main(int argc, char** argv) {
  return rmq::simtest::Main(argc, argv);
}
