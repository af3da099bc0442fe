// The table of the API's paths: who handles each, what it takes and answers, what it needs, and its
// name in the audit. The OpenAPI document is made of it (openapi.cc).
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "console/call.h"

namespace rmq::console {

struct Route {
  enum class Needs {
    kNoLogin,
    kState,      // so a recording answers it, too
    kCluster,    // it asks servers, and changes nothing
    kAdminView,  // the same, for admins alone
    kOperator,   // it changes something
    kAdmin,      // it changes settings, or deletes
  };
  std::string_view method;
  std::string_view path;    // below api/v1/; a "{name}" is one part
  Reply (*handler)(Call&);  // null: console.cc answers it
  std::string_view summary;
  // Shapes (shapes.h): of the parameters of a GET or the body of a change, and of the answer.
  // "events " before the answer's makes it that of a stream's events; "bytes" is a download.
  std::string_view takes;
  std::string_view gives;
  Needs needs = Needs::kState;
  std::string_view action;

  bool changes() const { return needs >= Needs::kOperator; }
  bool is_for_admins() const { return needs == Needs::kAdminView || needs == Needs::kAdmin; }
};

const std::vector<Route>& Routes();

// A Problem: no route has this path, or this method.
// `path` is as it was sent. `names` gets the parts that stand for the route's "{name}", decoded.
Checked<const Route*> FindRoute(std::string_view method, std::string_view path,
                                std::vector<std::string>& names);

}  // namespace rmq::console
