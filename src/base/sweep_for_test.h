// A sweep repeats one test over many seeds or places. tools/test runs a fixed part of a long sweep,
// and `.ci/run full` runs all of it by setting RMQ_WHOLE_SWEEPS.
#pragma once

#include <cstdlib>

namespace rmq {

// Returns `whole` in a whole sweep, and otherwise `part`.
template <typename T>
T WholeOrPart(T whole, T part) {
  return std::getenv("RMQ_WHOLE_SWEEPS") != nullptr ? whole : part;
}

}  // namespace rmq
