#include "broker/admin/proxy_reports.h"

#include <algorithm>
#include <utility>

#include "wire/json_bean.h"

namespace rmq::broker {
namespace {

constexpr size_t kMostReportingProxies = 256;
constexpr size_t kLargestProxyReport = 64 << 10;

}  // namespace

Result<void> ProxyReports::Take(std::string_view json, Tick now) {
  if (json.size() > kLargestProxyReport) {
    return Fail(ErrorCode::kInvalidArgument, "the proxy's report is too large");
  }
  RMQ_TRY(wire::ProxyReport report, wire::FromJson<wire::ProxyReport>(json));
  if (report.id.empty() || report.clients.size() > wire::kMostReportedClientKinds) {
    return Fail(ErrorCode::kInvalidArgument, "the proxy's report has no id, or too many rows");
  }
  Heard& heard = by_id_[report.id];
  heard = {std::move(report), now};
  if (by_id_.size() > kMostReportingProxies) {
    by_id_.erase(
        std::ranges::min_element(by_id_, {}, [](const auto& entry) { return entry.second.at; }));
  }
  return {};
}

wire::SurveyedProxies ProxyReports::Survey(Tick now) const {
  wire::SurveyedProxies proxies{.listening_ms = (now - began_) / milliseconds(1)};
  for (const auto& [id, heard] : by_id_) {
    const int64_t age_ms = (now - heard.at) / milliseconds(1);
    if (age_ms < wire::kProxyIsRememberedMs) proxies.rows.push_back({heard.report, age_ms});
  }
  return proxies;
}

}  // namespace rmq::broker
