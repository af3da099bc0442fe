// The number of cases that RapidCheck draws for each property of a test program.
#pragma once

#include <fmt/format.h>

#include <cstdlib>

#include "base/sweep_for_test.h"

namespace rmq::store {

// RapidCheck reads its parameters from the environment, so call this before main(). Parameters that
// the program's caller has set stay. Returns whether the variable could be set.
inline bool SetPropertyCases(int whole, int part) {
  const auto parameters = fmt::format("max_success={} seed=1", WholeOrPart(whole, part));
  return ::setenv("RC_PARAMS", parameters.c_str(), /*replace=*/0) == 0;
}

}  // namespace rmq::store
