// The HTTP API by which a test asks for faults, moves time, and reads the report. It runs inside
// the simulation, so its requests are recorded like any client's. SERVE-6;
// docs/testing-applications.md lists the routes.
#pragma once

#include <functional>

#include "http/server.h"
#include "serve/gateway.h"
#include "serve/served_faults.h"
#include "serve/served_report.h"

namespace rmq::simtest {

class ControlApi {
 public:
  ControlApi(ServedFaults& faults, FaultLog& log, Gateway& gateway,
             std::function<ServedReport()> report)
      : faults_(faults), log_(log), gateway_(gateway), report_(std::move(report)) {}

  // Each answer is a JSON object. That of a refusal has the field "error".
  http::Response Handle(Context& ctx, const http::Request& request);

 private:
  Result<std::string> InjectFault(Context& ctx, FaultKind kind, const http::Request& request);
  Result<std::string> Heal(Context& ctx, const http::Request& request);
  Result<std::string> Advance(Context& ctx, const http::Request& request);

  ServedFaults& faults_;
  FaultLog& log_;
  Gateway& gateway_;
  const std::function<ServedReport()> report_;
  nanoseconds advanced_{0};
  runtime::Mutex one_change_;  // A fault or a jump of time would keep a heal from its deadline.
};

// All jumps of a run together are no longer than this.
inline constexpr hours kLongestAdvance{24 * 365};

}  // namespace rmq::simtest
