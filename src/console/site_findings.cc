#include "console/site_findings.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace rmq::console {
namespace {

constexpr int64_t kLongestSiteLagMs = 60'000;

std::string LagInWords(int64_t lag_ms) {
  return SpanInWords(static_cast<double>(lag_ms) / 1000);
}

void FindMissingLearners(const BrokerState& master, Findings& findings) {
  std::vector<std::string> learners;
  int64_t lag_ms = 0;
  for (const wire::MissingReplica& replica : master.MissingReplicas()) {
    if (!replica.far.has_value()) continue;
    // A learner that has never connected has not told its site.
    learners.push_back(replica.far->site.empty()
                           ? replica.replica_id
                           : fmt::format("{} ({})", replica.replica_id, replica.far->site));
    lag_ms = std::max(lag_ms, replica.far->lag_millis);
  }
  if (learners.empty()) return;
  findings.push_back({"far_replica_missing", Level::kWarning,
                      fmt::format("{} lacks the learners {}, which lag by up to {}.", master.name,
                                  fmt::join(learners, ", "), LagInWords(lag_ms)),
                      "The home does not wait for them. Check them and the link to their site."});
}

}  // namespace

void FindFarSiteTrouble(const BrokerState& broker, const State& state, Findings& findings) {
  const SitesState* sites = state.FindSites(broker.name);
  if (sites == nullptr || sites->master != &broker) return;
  FindMissingLearners(broker, findings);
  for (const auto& [site, lag_ms] : sites->lags_ms) {
    if (lag_ms <= kLongestSiteLagMs) continue;
    findings.push_back(
        {"site_lagging", Level::kWarning,
         fmt::format("The site {} lags {} behind {}.", site, LagInWords(lag_ms), broker.name),
         "A takeover would lose that much. Check the link to that site."});
  }
}

std::string RemedyForLostHome(std::string_view broker_name, const State& state) {
  const SitesState* sites = state.FindSites(broker_name);
  if (sites == nullptr || sites->home.empty()) return {};
  bool has_learner = false;
  for (const BrokerState& member : sites->members) {
    if (!member.runs()) continue;
    if (!member.is_far) return {};
    has_learner = true;
  }
  if (!has_learner) return {};
  return fmt::format("Start the site {}. If it is lost, order a takeover on the Sites page.",
                     sites->home);
}

}  // namespace rmq::console
