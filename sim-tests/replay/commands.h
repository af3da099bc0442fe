// What rmq-sim does with records of runs: spec/sim/replay.md.
#pragma once

#include <string>

#include "harness/swarm.h"
#include "replay/shrink.h"

namespace rmq::simtest {

// Runs a seed once more, in a process of its own, and writes it down. False: it can't be written.
bool RecordSeed(uint64_t seed, const std::string& path);

// These print what they do and return an exit code: 0 clean, 1 the failure is there, 2 no such
// file.
int Replay(const std::string& path, SwarmOptions options, Results& results);
// Writes what happens up to the failure as a web page, and with `perfetto` as a trace, too.
int Explain(const std::string& path, const std::string& page, const std::string& perfetto);
// Writes a recording for the Console: of the run in `path` up to its failure, or else of `seed`.
int WriteRecording(const std::optional<std::string>& path, uint64_t seed, const std::string& out);
int ShrinkRecord(const std::string& path, const std::string& out, const ShrinkOptions& options,
                 Results& results);

}  // namespace rmq::simtest
