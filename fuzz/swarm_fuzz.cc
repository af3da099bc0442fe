// Runs of the swarm whose draws are the fuzzer's bytes, so that coverage leads the search through
// schedules and faults. REPLAY-10.
//
// Without input it is a run in which a message is sent now and then and one fault comes, and
// everything else is as mild as can be. An input is a byte for the seed, which stands for the kinds
// of faults, the network and the clocks, then four for each other draw: one for its site, one for
// its number, two for its value.
//
// A violation ends the process. It leaves a script behind, for rmq-sim.
#include <fmt/format.h>

#include <cstdint>
#include <filesystem>
#include <map>
#include <utility>

#include "harness/swarm.h"
#include "replay/run_record.h"
#include "store_for_fuzz.h"

using namespace rmq;
using namespace rmq::simtest;

namespace {

// One producer sends to each topic in turn, also when everything is healed again: the oracle wants
// to see every topic.
sim::DrawRecord BaseRun(uint64_t seed) {
  constexpr runtime::Site kSend{"send: happens"};
  constexpr runtime::Site kTopic{"send: topic"};
  constexpr runtime::Site kFault{"fault: happens"};
  constexpr runtime::Site kWhen{"fault: when it writes its log"};
  constexpr runtime::Site kDuration{"fault: duration"};
  sim::DrawRecord base{.seed = seed};
  for (uint64_t i = 1; i <= 140; ++i) {
    base.deviations.push_back({.site = kSend.id, .counter = 15 * i, .value = 1});
    base.deviations.push_back({.site = kTopic.id, .counter = 15 * i, .value = i % 3});
  }
  base.deviations.push_back({.site = kFault.id, .value = 1});
  base.deviations.push_back({.site = kWhen.id, .value = 3});
  base.deviations.push_back({.site = kDuration.id, .value = 1'000'000'000});
  return base;
}

// Half of the bytes are 0, for most choices are made once; the others reach all of a run.
uint64_t NumberOfDraw(uint8_t byte) {
  return byte < 128 ? 0 : uint64_t{byte % 16U} << (byte - 128) / 16 * 2;
}

[[noreturn]] void Leave(const Violation& violation, RunRecord record) {
  record.causes = {CauseOf(violation)};
  const std::string path = std::filesystem::temp_directory_path() / "swarm_fuzz.script";
  (void)WriteWhole(path, record.ToScript());
  fuzz::Violation(
      fmt::format("{}: {}\nreplay: rmq-sim replay {}", violation.checker, violation.text, path));
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  fuzz::Input input(data, size);
  sim::DrawRecord draws = BaseRun(1 + input.Byte());
  std::map<std::pair<uint64_t, uint64_t>, uint64_t> chosen;  // by site and number
  while (!input.empty()) {
    const uint64_t site = input.Byte();
    const uint64_t counter = NumberOfDraw(input.Byte());
    chosen[{site, counter}] = input.Number(2) << 48;
  }
  draws.bits = [&](const runtime::Site& site, uint64_t counter) {
    const auto found = chosen.find({site.id % 256, counter});
    return found == chosen.end() ? 0 : found->second;
  };
  RunRecord record;
  const SwarmReport report = RunSwarmSeed({.seed = draws.seed,
                                           .record = &record.draws,
                                           .replay = &draws,
                                           .ends_with = [](const Violation&) { return true; }});
  if (!report.ok()) Leave(report.violations.front(), std::move(record));
  return 0;
}
