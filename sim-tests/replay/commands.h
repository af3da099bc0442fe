// What rmq-sim does with scripts: spec/sim/replay.md.
#pragma once

#include <string>
#include <string_view>

#include "explain/timeline_files.h"
#include "harness/faults/added_faults.h"
#include "harness/swarm.h"
#include "replay/shrink.h"

namespace rmq::simtest {

// Says on stderr why a command or a file is wrong, and returns the exit code for that.
int PrintRefusal(std::string_view why);

// Runs a seed once more, in a process of its own, and saves its script. False: it can't be written.
bool SaveSeed(uint64_t seed, const std::string& path);

// These print what they do and return an exit code: 0 clean, 1 the failure is there, 2 no such
// file.
int Replay(const std::string& path, SwarmOptions options, Results& results);
// Writes what happens up to the failure as a web page, and with `perfetto` as a trace, too.
int Explain(const std::string& path, const std::string& page, const std::string& perfetto);
// The last step of Explain.
int WritePages(const Timeline& timeline, const RunFacts& facts, const std::string& page,
               const std::string& perfetto);

struct RecordingOptions {
  std::optional<std::string> path;  // of a script; none: the run of `seed`
  uint64_t seed = 1;
  std::string out;
  std::optional<AddedFault> fork;
  std::string forked_broker;  // the name of fork->broker
  int odds = 0;               // of a run that fails: how often it goes on from each of some moments
};
// Writes a recording for the Console. That of a script ends with its failure, unless it is forked.
int WriteRecording(const RecordingOptions& options);

int ShrinkRecord(const std::string& path, const std::string& out, const ShrinkOptions& options,
                 Results& results);

}  // namespace rmq::simtest
