// `rmq-sim serve`: its flags, and a served run with real clients. docs/serve-reference.md.
#pragma once

#include "arguments.h"

namespace rmq::simtest {

// Returns the exit code (SERVE-18). Only the addresses go to stdout, and only without a command.
int Serve(Arguments& arguments);

}  // namespace rmq::simtest
