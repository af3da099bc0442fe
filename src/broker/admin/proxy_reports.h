// ProxyReports keeps the last report of each proxy, for the Console's surveys (CONSOLE-65). The
// broker itself acts on none of it.
//
// Belongs to BrokerService, so it begins empty with each role. One executor.
#pragma once

#include <map>
#include <string>

#include "base/result.h"
#include "base/time.h"
#include "wire/proxy_report.h"

namespace rmq::broker {

class ProxyReports {
 public:
  explicit ProxyReports(Tick now) : began_(now) {}

  // kInvalidArgument: `json` is no report, or too large.
  Result<void> Take(std::string_view json, Tick now);
  [[nodiscard]] wire::SurveyedProxies Survey(Tick now) const;

 private:
  struct Heard {
    wire::ProxyReport report;
    Tick at;
  };

  const Tick began_;
  std::map<std::string, Heard> by_id_;
};

}  // namespace rmq::broker
