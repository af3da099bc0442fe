// The HTTP API by which a test asks for faults, moves time, resets the cluster, and reads the
// report. It runs inside the simulation, so its requests are recorded like any client's. SERVE-6;
// docs/serve-reference.md lists the routes.
#pragma once

#include <functional>

#include "http/server.h"
#include "serve/gateway.h"
#include "serve/served_faults.h"
#include "serve/served_report.h"

namespace rmq::simtest {

class ControlApi {
 public:
  struct Parts {
    ServedFaults& faults;
    FaultLog& log;
    Gateway& gateway;
    Backlog& backlog;
    std::function<ServedReport()> report;
    std::function<Result<void>(Context&)> empty_cluster;  // and the report
  };
  explicit ControlApi(Parts parts) : parts_(std::move(parts)) {}

  // Each answer is a JSON object. That of a refusal has the field "error".
  http::Response Handle(Context& ctx, const http::Request& request);

 private:
  Result<std::string> InjectFault(Context& ctx, FaultKind kind, const http::Request& request);
  Result<std::string> Heal(Context& ctx, const http::Request& request);
  Result<std::string> Advance(Context& ctx, const http::Request& request);
  Result<std::string> Wait(Context& ctx, const http::Request& request);
  Result<std::string> Reset(Context& ctx, const http::Request& request);

  const Parts parts_;
  nanoseconds advanced_{0};
  runtime::Mutex one_change_;  // A fault or a jump of time would keep a heal from its deadline.
};

// All jumps of a run together are no longer than this.
inline constexpr hours kLongestAdvance{24 * 365};

}  // namespace rmq::simtest
