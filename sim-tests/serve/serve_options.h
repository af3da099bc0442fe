// The flags of `rmq-sim serve`. docs/serve-reference.md describes them.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "arguments.h"
#include "serve/live_clients.h"
#include "serve/setup.h"

namespace rmq::simtest {

struct ServeOptions {
  ServedSetup setup;
  ServeLimits limits;
  std::string listen;
  std::set<std::string, std::less<>> fail_on;  // names of the report's lists
  std::optional<std::string> application;
  std::string record;
  std::optional<std::string> json;
  std::optional<std::string> certificate;
  std::optional<std::vector<std::string>> command;
};

// What is wrong is left in `arguments`.
ServeOptions TakeServeOptions(Arguments& arguments);

}  // namespace rmq::simtest
