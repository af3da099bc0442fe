#include "console/proxy_roster.h"

#include <algorithm>
#include <utility>

namespace rmq::console {
namespace {

// Longer than the time between two rounds of an idle Console, and two reports.
constexpr int64_t kLongestProxySilenceMs = 30'000;
constexpr int64_t kStoppedProxyIsShownMs = int64_t{15} * 60 * 1000;
constexpr size_t kMostKnownProxies = 1024;

}  // namespace

void ProxyRoster::Add(int64_t at, wire::SurveyedProxies surveyed) {
  std::erase_if(by_id_, [&](const auto& entry) {
    return at - entry.second.heard_at >= wire::kProxyIsRememberedMs;
  });
  for (wire::SurveyedProxies::Row& row : surveyed.rows) {
    if (by_id_.size() >= kMostKnownProxies && !by_id_.contains(row.report.id)) continue;
    Known& known = by_id_[row.report.id];
    const int64_t heard_at = at - std::clamp<int64_t>(row.age_ms, 0, wire::kProxyIsRememberedMs);
    const bool is_news = known.report == nullptr || (known.report->started == row.report.started
                                                         ? row.report.number > known.report->number
                                                         : heard_at > known.heard_at);
    if (!is_news) continue;
    known = {std::make_shared<const wire::ProxyReport>(std::move(row.report)), heard_at};
  }
  if (surveyed.listening_ms <= kLongestProxySilenceMs) return;
  for (auto& [id, known] : by_id_) known.is_missed |= at - known.heard_at > kLongestProxySilenceMs;
}

std::vector<ProxyState> ProxyRoster::At(int64_t at) const {
  using enum ProxyState::Status;
  std::vector<ProxyState> proxies;
  for (const auto& [id, known] : by_id_) {
    const int64_t age_ms = at - known.heard_at;
    const bool stopped = known.report->stopped;
    if (age_ms >= (stopped ? kStoppedProxyIsShownMs : wire::kProxyIsRememberedMs)) continue;
    proxies.push_back({.report = known.report,
                       .seen = known.heard_at,
                       .status = stopped                           ? kStopped
                                 : known.is_missed                 ? kDown
                                 : age_ms > kLongestProxySilenceMs ? kUnknown
                                                                   : kUp});
  }
  return proxies;
}

}  // namespace rmq::console
