// What rmq-sim does with the file of a served run. Each function prints what it does, and
// returns an exit code. That is 2 if the file is refused, or this build runs it differently.
#pragma once

#include <string>

#include "serve/served_run.h"

namespace rmq::simtest {

// 1: the oracle has found a violation, or a server crashes.
int ReplayServed(const std::string& path, const SwarmOptions& observers, Results& results);
// As Explain and WriteRecording. A run in which a server crashes is shown until just before that.
int ExplainServed(const std::string& path, const std::string& page, const std::string& perfetto);
int WriteServedRecording(const std::string& path, const std::string& out);

// Prints each fault, and the first violations, as they happen.
ServedRunOptions TellingOnStderr();

}  // namespace rmq::simtest
