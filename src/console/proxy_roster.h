// ProxyRoster merges what the masters have heard of proxies, and tells which of those are gone.
// Pure. Rule CONSOLE-66.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "console/state.h"
#include "wire/proxy_report.h"

namespace rmq::console {

class ProxyRoster {
 public:
  // Takes the survey that a master has answered `at`.
  void Add(int64_t at, wire::SurveyedProxies surveyed);
  // By id, without findings.
  [[nodiscard]] std::vector<ProxyState> At(int64_t at) const;

 private:
  struct Known {
    std::shared_ptr<const wire::ProxyReport> report;
    int64_t heard_at = 0;
    bool is_missed = false;  // A master has listened for it in vain.
  };

  std::map<std::string, Known> by_id_;
};

}  // namespace rmq::console
