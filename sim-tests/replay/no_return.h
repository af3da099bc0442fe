// When did a failure become inevitable? A run is replayed up to some event, and after it nothing
// more happens: no message, no fault. If it still fails, the bug had struck by then, however much
// later it was noticed. REPLAY-8 of spec/sim/replay.md.
#pragma once

#include <cstdint>
#include <optional>

#include "replay/run_record.h"
#include "replay/trial.h"

namespace rmq::simtest {

// The first such event of the trace; `events` is how many there are up to the failure. Nothing: it
// does not fail by itself even then. Takes some fifteen runs.
std::optional<uint64_t> PointOfNoReturn(const World& world, const RunRecord& record,
                                        uint64_t events);

// How many of `runs` runs fail for a cause of the record that are the recorded one until `event`,
// and go on by chance. What has been planned by then stays, as the faults of a storm do. REPLAY-12.
int CountFailuresAfter(const World& world, const RunRecord& record, uint64_t event, int runs);

}  // namespace rmq::simtest
