// The table of the API's paths: who handles each, what it needs, and its name in the audit.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "console/call.h"

namespace rmq::console {

struct Route {
  enum class Needs {
    kState,     // so a recording answers it, too
    kCluster,   // it asks servers, and changes nothing
    kOperator,  // it changes something
  };
  std::string_view method;
  std::string_view path;  // below api/v1/; a '*' is one part
  Reply (*handler)(Call&);
  Needs needs = Needs::kState;
  std::string_view action;
};

const std::vector<Route>& Routes();

// A Problem: no route has this path, or this method.
// `path` is as it was sent. `names` gets the parts that stand for the route's '*', decoded.
Checked<const Route*> FindRoute(std::string_view method, std::string_view path,
                                std::vector<std::string>& names);

}  // namespace rmq::console
