#include "client/admin/sites.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <set>
#include <utility>

#include "client/admin/admin_call.h"
#include "client/admin/admin_targets.h"
#include "client/admin/group_tables.h"

namespace rmq::client {
namespace {

// The members of a lost site never respond, and a takeover waits for them once.
constexpr seconds kSiteStatusTimeout{3};
constexpr milliseconds kSitePollInterval{200};
// An attempt to carry out an order has ended by then.
constexpr seconds kSiteOrderInterval{2};
constexpr size_t kMostAskedMembers = 128;

Result<wire::SiteStatus> FetchSiteStatus(Context& ctx, ClientInstance& client,
                                         const std::string& address,
                                         const wire::SiteQuestion& question) {
  Context timed = ctx.WithTimeout(kSiteStatusTimeout);
  return AskForBody<wire::SiteStatus>(timed, client, address,
                                      RequestWithJson(wire::RequestCode::kGetSiteStatus, question),
                                      "site status");
}

// With `asks_named`, the members that these name are asked too. A NameServer may not list them.
GroupSites AskMembers(Context& ctx, ClientInstance& client, const std::string& broker_name,
                      const std::vector<std::string>& addresses, const std::string& site,
                      bool asks_named) {
  GroupSites group{.broker_name = broker_name};
  std::set<std::string> asked;
  runtime::TaskGroup tasks(ctx);
  std::function<void(const std::string&)> ask = [&](const std::string& address) {
    if (address.empty() || asked.size() >= kMostAskedMembers) return;
    if (!asked.insert(address).second) return;
    tasks.Spawn("ask for site", [&, address](Context& own) {
      Result<wire::SiteStatus> status = FetchSiteStatus(own, client, address, {.site = site});
      if (!status.has_value()) {
        group.failures.emplace(address, status.error());
        return;
      }
      for (const wire::SiteMember& member : status->members) {
        if (asks_named) ask(member.address);
      }
      group.statuses[address] = *std::move(status);
    });
  };
  std::ranges::for_each(addresses, ask);
  tasks.Wait();
  return group;
}

// Empty if the master at `master` can switch to `site`.
std::string FindObstacle(const GroupSites& group, const std::string& master,
                         const std::string& site) {
  if (master.empty()) return "it has no master that responds";
  if (!group.statuses.at(master).obstacle.empty()) return group.statuses.at(master).obstacle;
  for (const auto& [address, status] : group.statuses) {
    if (status.site == site && !status.obstacle.empty()) return status.obstacle;
  }
  return {};
}

// SITE-30.
SiteStep PlanStep(const GroupSites& group, const std::string& site, bool is_forced) {
  SiteStep step{.broker_name = group.broker_name, .address = group.FindMaster()};
  if (group.statuses.empty()) {
    step.reason = group.failures.empty() ? "no member is registered"
                                         : group.failures.begin()->second.message();
    return step;
  }
  const bool has_master = !step.address.empty();
  const wire::SiteStatus& best =
      group.statuses.at(has_master ? step.address : group.FindLongestLog());
  step.home = best.home;
  for (const auto& [address, status] : group.statuses) step.members.push_back(address);
  if (has_master && best.home == site && !best.is_moving) {
    step.action = SiteAction::kNone;
    return step;
  }
  step.reason = best.elects ? FindObstacle(group, step.address, site) : best.obstacle;
  if (step.reason.empty()) step.action = SiteAction::kSwitch;
  if (step.reason.empty() || !is_forced || !best.elects) return step;
  step.address = group.FindLongestLog(site);
  if (step.address.empty()) {
    step.reason = fmt::format("no member with the zone {} responds", site);
    return step;
  }
  step.action = SiteAction::kTakeOver;
  step.loss = group.statuses.at(step.address).own_gap;
  std::erase_if(step.members, [&](const std::string& address) {
    return group.statuses.at(address).site != site;
  });
  return step;
}

// SITE-31: a master that still responds counts what the copy lacks.
void CountLoss(Context& ctx, ClientInstance& client, const GroupSites& group, SiteStep& step) {
  const std::string master = group.FindMaster();
  if (step.action != SiteAction::kTakeOver || master.empty()) return;
  const wire::SiteStatus& founder = group.statuses.at(step.address);
  const Result<wire::SiteStatus> status =
      FetchSiteStatus(ctx, client, master, {.member = founder.member, .copy = founder.log});
  if (status.has_value() && status->gap_of_copy.has_value()) step.loss = status->gap_of_copy;
}

// The orders for one replica group, which may need several attempts. Both functions always return
// an error, which says what the move waits for.
class SiteOrders {
 public:
  SiteOrders(ClientInstance& client, std::string site) : client_(client), site_(std::move(site)) {}

  Result<void> Switch(Context& ctx, const SiteStep& step) {
    if (step.action != SiteAction::kSwitch) return Fail(ErrorCode::kUnavailable, step.reason);
    if (step.home != site_) {
      RMQ_TRY(Send(ctx, step.address, wire::RequestCode::kSwitchSite, {.site = site_}));
    }
    return Fail(ErrorCode::kUnavailable, "the site has not caught up, or is not voting yet");
  }

  // SITE-32: a member that is silent now may be the one that has just begun to lead.
  Result<void> TakeOver(Context& ctx, const GroupSites& group) {
    if (!group.failures.empty()) return Fail(group.failures.begin()->second);
    const std::string founder = group.FindLongestLog(site_);
    if (founder.empty()) return Fail(ErrorCode::kUnavailable, "no member of the site responds");
    const wire::SiteStatus& status = group.statuses.at(founder);
    if (!first_.has_value()) first_ = status;
    const bool is_founded = status.log.term > first_->log.term &&
                            status.generation > first_->generation && status.home == site_;
    if (!is_founded) {
      wire::SiteOrder order{.site = site_, .generation = status.generation};
      for (const auto& [address, member] : group.statuses) order.members.insert(member.member);
      RMQ_TRY(Send(ctx, founder, wire::RequestCode::kTakeOverSite, order));
    }
    return Fail(ErrorCode::kUnavailable,
                fmt::format("{} does not serve yet{}{}", founder,
                            status.waiting.empty() ? "" : ": ", status.waiting));
  }

 private:
  Result<void> Send(Context& ctx, const std::string& address, wire::RequestCode code,
                    const wire::SiteOrder& order) {
    if (ctx.Now() < next_order_) return {};
    next_order_ = ctx.Now() + kSiteOrderInterval;
    return TellServer(ctx, client_, address, RequestWithJson(code, order), "move to " + site_);
  }

  ClientInstance& client_;
  const std::string site_;
  std::optional<wire::SiteStatus> first_;  // of the longest log, before the first order
  Tick next_order_;
};

Result<void> ApplyStep(Context& ctx, ClientInstance& client, const std::string& site,
                       const SiteStep& planned, Tick until) {
  if (planned.action == SiteAction::kNone) return {};
  if (planned.action == SiteAction::kBlocked) return Fail(ErrorCode::kUnavailable, planned.reason);
  const bool is_takeover = planned.action == SiteAction::kTakeOver;
  SiteOrders orders(client, site);
  for (;;) {
    // Only a switch needs the obstacles, and no step needs the loss again.
    const GroupSites group = AskMembers(ctx, client, planned.broker_name, planned.members,
                                        is_takeover ? std::string() : site, /*asks_named=*/false);
    const SiteStep step = PlanStep(group, site, /*is_forced=*/false);
    if (step.action == SiteAction::kNone) return {};
    const Error waiting =
        (is_takeover ? orders.TakeOver(ctx, group) : orders.Switch(ctx, step)).error();
    if (IsFinalError(waiting, /*in_first_round=*/false)) return Fail(waiting);
    if (ctx.Now() >= until) return Fail(ErrorCode::kDeadlineExceeded, waiting.message());
    RMQ_TRY(ctx.SleepFor(kSitePollInterval));
  }
}

}  // namespace

std::string GroupSites::FindMaster() const {
  int64_t generation = 0;
  for (const auto& [address, status] : statuses)
    generation = std::max(generation, status.generation);
  std::string master;
  for (const auto& [address, status] : statuses) {
    if (!status.is_master || status.generation < generation) continue;
    if (master.empty() || status.log > statuses.at(master).log) master = address;
  }
  return master;
}

std::string GroupSites::FindLongestLog(const std::string& site) const {
  std::string longest;
  for (const auto& [address, status] : statuses) {
    if (!site.empty() && status.site != site) continue;
    if (longest.empty() || status.log > statuses.at(longest).log) longest = address;
  }
  return longest;
}

Result<std::vector<GroupSites>> FetchSites(Context& ctx, ClientInstance& client,
                                           const SiteMove& move) {
  RMQ_TRY(const wire::ClusterView view, FetchClusterView(ctx, client));
  RMQ_TRY(CheckClusterIsKnown(client, view, move.cluster));
  std::map<std::string, std::vector<std::string>> addresses;  // by broker name
  for (const BrokerNode& broker : BrokersOf(view.registered, move.cluster)) {
    addresses[broker.name].push_back(broker.address);
  }
  for (const wire::VanishedGroup& group : view.vanished) {
    if (move.cluster.empty() || group.cluster == move.cluster) {
      addresses[group.name].push_back(group.address);
    }
  }
  std::vector<std::string> names;
  for (const auto& [name, members] : addresses) {
    if (move.broker_name.empty() || name == move.broker_name) names.push_back(name);
  }
  if (names.empty()) {
    return Fail(ErrorCode::kNotFound, fmt::format("the cluster {} has no replica group {}",
                                                  move.cluster, move.broker_name));
  }
  std::vector<GroupSites> groups;
  for (Result<GroupSites>&group : AskEach(ctx, names, [&](Context& own, const std::string& name) {
         return Result<GroupSites>(
             AskMembers(own, client, name, addresses.at(name), move.site, /*asks_named=*/true));
       })) {
    RMQ_TRY(groups.emplace_back(), std::move(group));
  }
  return groups;
}

std::string_view SiteActionName(SiteAction action) {
  switch (action) {
    case SiteAction::kNone:
      return "none";
    case SiteAction::kSwitch:
      return "switch";
    case SiteAction::kTakeOver:
      return "takeover";
    case SiteAction::kBlocked:
      break;
  }
  return "blocked";
}

Result<std::vector<SiteStep>> PlanSiteMove(Context& ctx, ClientInstance& client,
                                           const SiteMove& move) {
  if (move.site.empty()) return Fail(ErrorCode::kInvalidArgument, "no site is named");
  RMQ_TRY(const std::vector<GroupSites> groups, FetchSites(ctx, client, move));
  std::vector<SiteStep> steps;
  for (Result<SiteStep>&step : AskEach(ctx, groups, [&](Context& own, const GroupSites& group) {
         Result<SiteStep> planned = PlanStep(group, move.site, move.is_forced);
         CountLoss(own, client, group, *planned);
         return planned;
       })) {
    RMQ_TRY(steps.emplace_back(), std::move(step));
  }
  return steps;
}

std::vector<Result<void>> ApplySiteMove(Context& ctx, ClientInstance& client, const SiteMove& move,
                                        const std::vector<SiteStep>& steps, Tick until) {
  return AskEach(ctx, steps, [&](Context& own, const SiteStep& step) {
    return ApplyStep(own, client, move.site, step, until);
  });
}

}  // namespace rmq::client
