// Runs another program to its end: mqconsole has `rmq-sim` fork a recorded run.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "runtime/context.h"

namespace rmq::apps {

// `program` is a path, or a name on PATH; no shell reads `arguments`. It is killed when `ctx` ends.
// kInvalidArgument: it can't be started, or has ended with another code than 0; the message is the
// first line that it wrote to stderr.
Result<void> RunChild(Context& ctx, std::string program, std::vector<std::string> arguments);

}  // namespace rmq::apps
