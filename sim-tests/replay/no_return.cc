#include "replay/no_return.h"

#include <algorithm>

#include "base/hash.h"

namespace rmq::simtest {
namespace {

bool FailsAs(const RunRecord& record, const RunRecord& result) {
  return result.violation.has_value() && record.causes.contains(CauseOf(*result.violation));
}

}  // namespace

std::optional<uint64_t> PointOfNoReturn(const World& world, const RunRecord& record,
                                        uint64_t events) {
  const auto fails_after = [&](uint64_t event) {
    sim::DrawRecord draws = record.draws;
    draws.silent_from = event;
    const uint64_t seed = draws.seed;
    const RunRecord result =
        RunTrials(world, {{.seed = seed, .replay = std::move(draws), .until = record.causes}})
            .front();
    return FailsAs(record, result);
  };
  if (!fails_after(events)) return std::nullopt;
  uint64_t good = 0;  // Whoever does nothing breaks nothing.
  uint64_t bad = events;
  while (good + 1 < bad) {
    const uint64_t middle = good + (bad - good) / 2;
    (fails_after(middle) ? bad : good) = middle;
  }
  return bad;
}

int CountFailuresAfter(const World& world, const RunRecord& record, uint64_t event, int runs) {
  constexpr int kAtOnce = 2;
  uint64_t reached = 0;  // Each trial has a copy, in its process.
  const World watched = [&](SwarmOptions options) {
    options.watch = [&](Tick, const sim::TraceEvent& seen) { reached = seen.number + 1; };
    return world(options);
  };
  int failed = 0;
  for (int first = 0; first < runs; first += kAtOnce) {
    std::vector<Trial> trials;
    for (int run = first; run < std::min(first + kAtOnce, runs); ++run) {
      sim::DrawRecord draws = record.draws;
      draws.silent_from = event;
      const uint64_t salt = MixBits(event + MixBits(static_cast<uint64_t>(run) + 1));
      draws.bits = [&reached, event, salt](const runtime::Site&, uint64_t) {
        return reached < event ? 0 : MixBits(salt + reached);
      };
      trials.push_back(
          {.seed = record.draws.seed, .replay = std::move(draws), .until = record.causes});
    }
    for (const RunRecord& result : RunTrials(watched, trials)) {
      failed += FailsAs(record, result) ? 1 : 0;
    }
  }
  return failed;
}

}  // namespace rmq::simtest
