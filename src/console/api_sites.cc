// The sites of the replica groups, and the moves between them (CONSOLE-113, CONSOLE-115).
#include "console/handlers.h"
#include "console/site_moves.h"

namespace rmq::console {
namespace {

double SecondsOfMillis(int64_t ms) {
  return static_cast<double>(ms) / 1000;
}

std::string_view StateOfSiteMember(const BrokerState& member, const SitesState& sites) {
  if (&member == sites.master) return "leads";
  if (!member.runs()) return "down";
  if (member.ha.has_value() && member.ha->master &&
      member.ha->generation.value_or(0) < sites.generation) {
    return "stale";
  }
  if (sites.master == nullptr || !sites.master->ha.has_value()) return "waits";
  const auto& replicas = sites.master->ha->ha_connection_info;
  return std::ranges::count(replicas, member.address, &wire::HaConnectionRuntimeInfo::addr) > 0
             ? "follows"
             : "waits";
}

// Only a master measures the lag.
Json LagsOfOtherSites(const SitesState& sites) {
  std::map<std::string, std::optional<double>> lags;
  for (const BrokerState& member : sites.members) {
    if (member.is_far && !member.site.empty()) lags.try_emplace(member.site);
  }
  for (const auto& [site, lag_ms] : sites.lags_ms) lags[site] = SecondsOfMillis(lag_ms);
  Json rows = Json::Array();
  for (const auto& [site, lag] : lags) {
    rows.Push(Json::Object({{"site", site}, {"lagSeconds", lag}}));
  }
  return rows;
}

Json SitesRow(const SitesState& sites) {
  static const std::set<std::string_view> kShownCodes = {"no_master", "records_cut",
                                                         "far_replica_missing", "site_lagging"};
  Json members = Json::Array();
  Json findings = Json::Array();
  for (const BrokerState& member : sites.members) {
    members.Push(Json::Object({{"address", member.address},
                               {"site", Json::TextOrNull(member.site)},
                               {"role", member.is_learner ? "learner" : "voter"},
                               {"state", StateOfSiteMember(member, sites)}}));
    for (const Finding& finding : member.findings) {
      if (kShownCodes.contains(finding.code)) findings.Push(ToJson(finding));
    }
  }
  return Json::Object({{"name", sites.name},
                       {"cluster", sites.members.front().cluster},
                       {"home", Json::TextOrNull(sites.home)},
                       {"generation", sites.generation},
                       {"members", members},
                       {"lags", LagsOfOtherSites(sites)},
                       {"findings", findings}});
}

Json SiteStepRows(const std::vector<ShownStep>& steps) {
  Json rows = Json::Array();
  for (const auto& [step, ticket] : steps) {
    Json loss;
    if (step.loss.has_value()) {
      loss = Json::Object({{"seconds", SecondsOfMillis(step.loss->millis)},
                           {"messages", step.loss->message_count},
                           {"estimate", step.loss->is_estimate}});
    }
    rows.Push(Json::Object({{"name", step.broker_name},
                            {"home", Json::TextOrNull(step.home)},
                            {"action", client::SiteActionName(step.action)},
                            {"address", Json::TextOrNull(step.address)},
                            {"reason", Json::TextOrNull(step.reason)},
                            {"loss", loss},
                            {"ticket", Json::TextOrNull(ticket)}}));
  }
  return rows;
}

client::SiteMove SiteMoveOf(Call& call, bool is_forced) {
  return {
      .cluster = call.names[0], .site = call.input.RequiredText("site"), .is_forced = is_forced};
}

Reply MoveToSite(Call& call, bool is_forced) {
  const client::SiteMove move = SiteMoveOf(call, is_forced);
  std::map<std::string, std::string> accepted;
  if (is_forced) accepted = call.input.TextsByName("acceptLoss");
  RMQ_TRY(call.input.Check());
  if (!call.site_moves->TryAcquire()) {
    return Refuse(429, "another move is running", "Try again in some seconds.");
  }
  const Result<SiteMoveProgress> progress =
      ContinueSiteMove(call.ctx, *call.client, move, accepted);
  call.site_moves->Release();
  call.change = {.subject = move.cluster};
  RMQ_TRY(progress);
  call.change.before = SiteStepRows(progress->steps);
  return call.Results(progress->outcomes);
}

}  // namespace

Reply GetSites(Call& call) {
  RMQ_TRY(call.input.Check());
  Json items = Json::Array();
  for (const SitesState& sites : call.state->sites) items.Push(SitesRow(sites));
  return WithState(*call.state, Json::Object({{"items", items}}));
}

Reply GetSitePlan(Call& call) {
  const client::SiteMove move = SiteMoveOf(call, call.input.Bool("forced").value_or(false));
  RMQ_TRY(call.input.Check());
  RMQ_TRY(const std::vector<ShownStep> steps, PlanShownSteps(call.ctx, *call.client, move));
  return Json::Object({{"items", SiteStepRows(steps)}});
}

Reply PostSiteSwitch(Call& call) {
  return MoveToSite(call, /*is_forced=*/false);
}

Reply PostSiteTakeover(Call& call) {
  return MoveToSite(call, /*is_forced=*/true);
}

}  // namespace rmq::console
