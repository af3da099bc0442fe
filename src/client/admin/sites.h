// Moving the replica groups of a cluster to another site, by a planned switch or a forced takeover.
// mqadmin and the Console both do it here: FetchSites, then PlanSiteMove, then ApplySiteMove.
//
// Each call may be interrupted at any point and repeated. Errors: admin.h. Rules: SITE-30 to
// SITE-33.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/client_instance.h"
#include "wire/sites.h"

namespace rmq::client {

struct SiteMove {
  std::string cluster;
  std::string broker_name;  // Empty: all replica groups of the cluster.
  std::string site;         // to which they move
  bool is_forced = false;   // A replica group that can't be switched is taken over.
};

// What the members of one replica group say.
struct GroupSites {
  std::string broker_name;
  std::map<std::string, wire::SiteStatus> statuses;  // by address
  std::map<std::string, Error> failures;             // of the other members, by address

  // The address of the master of the latest generation. Empty: it has not responded.
  [[nodiscard]] std::string FindMaster() const;
  // The address of the member with the longest log at `site`, or at any site if that is empty.
  [[nodiscard]] std::string FindLongestLog(const std::string& site = {}) const;
};

// Asks all members of the replica groups that `move` names, sorted by name. Its site may be empty.
Result<std::vector<GroupSites>> FetchSites(Context& ctx, ClientInstance& client,
                                           const SiteMove& move);

enum class SiteAction : uint8_t { kNone, kSwitch, kTakeOver, kBlocked };
// "none", "switch", "takeover" or "blocked".
std::string_view SiteActionName(SiteAction action);

// What a move does to one replica group.
struct SiteStep {
  std::string broker_name;
  std::string home;  // before the move; empty if it has none
  SiteAction action = SiteAction::kBlocked;
  // The master. For a takeover it is the member that is to lead.
  std::string address;
  // Why the replica group is blocked, or why a takeover can't be a switch instead.
  std::string reason;
  std::optional<wire::CopyGap> loss;  // of a takeover; empty if it is not known
  std::vector<std::string> members;   // The addresses at which to follow the step.
};

// Changes nothing.
Result<std::vector<SiteStep>> PlanSiteMove(Context& ctx, ClientInstance& client,
                                           const SiteMove& move);

// Carries out all steps at the same time. A step has succeeded once a master serves at the site and
// the old home has no vote any more. It fails with kDeadlineExceeded if that is not so by `until`,
// and a blocked one fails at once. The results have the order of the steps.
std::vector<Result<void>> ApplySiteMove(Context& ctx, ClientInstance& client, const SiteMove& move,
                                        const std::vector<SiteStep>& steps, Tick until);

}  // namespace rmq::client
