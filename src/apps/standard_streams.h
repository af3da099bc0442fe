// Stdin and stdout for a program that works in a pipe.
#pragma once

#include <cstddef>
#include <span>

#include "base/result.h"
#include "runtime/context.h"

namespace rmq::apps {

// Waits for some bytes of stdin while the other fibers run. Returns their number, or 0 at the end.
// Fails with kIoError, or when `ctx` ends.
Result<size_t> ReadStandardInput(Context& ctx, std::span<char> buffer);

// Makes a write to a closed pipe end the process by SIGPIPE, even if the parent ignores that
// signal.
void EndOnBrokenPipe();

// Returns false if a write to stdout has failed. If the reader has closed the pipe, it raises
// SIGPIPE as the next write would, so a program that has nothing to write ends too.
bool CheckStandardOutput();

bool IsStandardOutputATerminal();

}  // namespace rmq::apps
