// Moves a cluster to another site in calls of a few seconds, which the caller repeats until the
// move is done. The calls share no memory, so a restart of the Console interrupts nothing. The
// caller runs only one ContinueSiteMove at a time. Rules CONSOLE-115 and CONSOLE-116.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "client/admin/sites.h"
#include "console/call.h"

namespace rmq::console {

struct ShownStep {
  client::SiteStep step;
  // Of a takeover: it names the members that take part, and their generation. It fits no later plan
  // once the takeover has begun.
  std::string ticket;
};

// As client::PlanSiteMove, but a replica group whose new master is still starting is blocked.
Result<std::vector<ShownStep>> PlanShownSteps(Context& ctx, client::ClientInstance& client,
                                              const client::SiteMove& move);

struct SiteMoveProgress {
  std::vector<ShownStep> steps;   // as they were planned for this call
  std::vector<Outcome> outcomes;  // A replica group that has not moved yet has an error.
};

// Plans again, and carries out that plan for some seconds. `accepted` has, by broker name, the
// tickets of the takeovers that the user has confirmed. No other takeover is ordered.
Result<SiteMoveProgress> ContinueSiteMove(Context& ctx, client::ClientInstance& client,
                                          const client::SiteMove& move,
                                          const std::map<std::string, std::string>& accepted);

}  // namespace rmq::console
