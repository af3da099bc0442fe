// storebench measures the store alone: what it does beside a loop of system calls that do the same
// with as many bytes, the least that it can take.
//
//   storebench --rounds 9 --dir /var/tmp

#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <filesystem>

#include "apps/program.h"
#include "benchmarks/store/suite.h"

namespace {

using rmq::Context;
using rmq::Result;
using rmq::apps::Flag;
using rmq::apps::FlagValues;
using rmq::apps::NumberFlag;
using rmq::bench_store::Comparison;
using rmq::bench_store::Suite;

constexpr Flag kFlags[] = {
    {.long_name = "dir",
     .takes_value = true,
     .help = "A directory on the disk to measure; about 4 GB are needed for a while (default: .)"},
    {.long_name = "rounds", .takes_value = true, .help = "Medians are of so many (default: 5)"},
    {.long_name = "count", .takes_value = true, .help = "Messages of a round (default: 50000)"},
    {.long_name = "size", .takes_value = true, .help = "Bytes of a body (default: 1024)"},
    {.long_name = "only",
     .takes_value = true,
     .help = "append alone, or append and one of: disk, index, sync, tail, cold, reader, find, "
             "recover"},
    {.long_name = "json", .help = "One JSON object a line"},
};

constexpr const char* kHeader = "{:33} {:>9} {:>9}  {:34} {:>6} {:>6}\n";
constexpr const char* kText = "{:33} {:9.2f} {:9.2f}  {:34} {:6.2f} {:>6}\n";
constexpr const char* kJson =
    "{{\"what\":\"{}\",\"other\":\"{}\",\"store_us\":{:.3f},\"other_us\":{:.3f},"
    "\"time_ratio\":{:.3f},\"cpu_ratio\":{:.3f}}}\n";

double Microseconds(rmq::nanoseconds time) {
  return std::chrono::duration<double, std::micro>(time).count();
}

void Print(const Comparison& compared, bool json) {
  const double ours = Microseconds(compared.ours.time);
  const double theirs = Microseconds(compared.theirs.time);
  if (json) {
    fmt::print(kJson, compared.name, compared.with, ours, theirs, compared.time_ratio,
               compared.cpu_ratio);
  } else {
    const bool has_cpu = compared.ours.cpu.count() > 0;  // A latency has none.
    fmt::print(kText, compared.name, ours, theirs, compared.with, compared.time_ratio,
               has_cpu ? fmt::format("{:.2f}", compared.cpu_ratio) : "");
  }
  std::fflush(stdout);
}

// Later ones read what earlier ones have written, all of them what the first one has.
struct Step {
  std::string_view name;
  Result<Comparison> (Suite::*compare)(Context&);
};
constexpr Step kSteps[] = {{"append", &Suite::Append},
                           {"disk", &Suite::AppendToDisk},
                           {"index", &Suite::Index},
                           {"sync", &Suite::AppendSynced},
                           {"tail", &Suite::ReadTail},
                           {"cold", &Suite::ReadCold},
                           {"reader", &Suite::AppendBesideReader},
                           {"find", &Suite::Find},
                           {"recover", &Suite::Recover}};

Result<void> Measure(Context& ctx, Suite& suite, const FlagValues& flags) {
  const bool json = flags.Has("json");
  const std::string_view only = flags.Get("only");
  if (!only.empty() && std::ranges::find(kSteps, only, &Step::name) == std::end(kSteps)) {
    return rmq::Fail(rmq::ErrorCode::kInvalidArgument,
                     fmt::format("--only {}: there is no such comparison", only));
  }
  if (!json) {
    fmt::print(kHeader, "µs a message, medians", "store", "other", "what the other is", "ratio",
               "CPU");
  }
  for (const Step& step : kSteps) {
    if (!only.empty() && step.name != only && step.name != kSteps[0].name) continue;
    RMQ_TRY(const Comparison compared, (suite.*step.compare)(ctx));
    Print(compared, json);
  }
  return {};
}

Result<void> Run(Context& ctx, rmq::runtime::Runtime& runtime, const FlagValues& flags) {
  Suite::Options options;
  RMQ_TRY(options.rounds, NumberFlag(flags, "rounds", 5, 1, 1000));
  RMQ_TRY(options.count, NumberFlag(flags, "count", 50'000, 10'000, 1'000'000));
  RMQ_TRY(options.body_bytes, NumberFlag(flags, "size", 1024, 1, 1 << 20));
  options.directory = fmt::format("{}/storebench-{}", flags.Has("dir") ? flags.Get("dir") : ".",
                                  runtime.process_id());
  std::filesystem::create_directories(options.directory);
  Suite suite(runtime, options);
  Result<void> done = suite.Open(ctx);
  if (done.has_value()) {
    Context stoppable = ctx.WithCancellation(runtime.stop());
    done = Measure(stoppable, suite, flags);
    const Result<void> closed = suite.Close(ctx);
    if (done.has_value()) done = closed;
  }
  std::filesystem::remove_all(options.directory);
  return done;
}

}  // namespace

int main(int argc, char** argv) {
  return rmq::apps::RunProgram("storebench", kFlags, argc, argv, Run,
                               rmq::runtime::LogLevel::kError);
}
