// The subcommands that show the sites of a cluster, and move it to another site.
#include "client/admin/sites.h"

#include <algorithm>

#include "apps/mqadmin/session.h"

namespace rmq::mqadmin {
namespace {

constexpr int32_t kDefaultMoveSeconds = 120;

std::string_view OrDash(const std::string& text) {
  return text.empty() ? std::string_view("-") : text;
}

std::string SecondsText(int64_t millis) {
  return fmt::format("{:.1f}", static_cast<double>(millis) / 1000);
}

client::SiteMove NamedMove(const Session& s, bool is_forced) {
  return {.cluster = s.args.Text("c"),
          .broker_name = s.args.Text("b"),
          .site = s.args.Text("z"),
          .is_forced = is_forced};
}

std::string_view StateOfMember(const client::GroupSites& group, const std::string& master,
                               const wire::SiteMember& member) {
  if (!master.empty() && member.address == master) return "leads";
  if (member.follows && !master.empty()) return "follows";
  return group.statuses.contains(member.address) ? "waits" : "away";
}

void ShowSitesOfGroup(Session& s, const client::GroupSites& group) {
  const std::string master = group.FindMaster();
  const std::string shown = master.empty() ? group.FindLongestLog() : master;
  if (shown.empty()) {
    for (const auto& [address, failure] : group.failures) s.out.Report(failure);
    return;
  }
  const wire::SiteStatus& status = group.statuses.at(shown);
  for (const wire::SiteMember& member : status.members) {
    s.out.Print("{:<20} {:<12} {:<11} {:<8} {:<22} {:<12} {:<8} {:<8} {}\n", group.broker_name,
                OrDash(status.home), status.generation, member.id, OrDash(member.address),
                OrDash(member.site), member.is_learner ? "learner" : "voter",
                StateOfMember(group, master, member),
                member.lag_millis.has_value() ? SecondsText(*member.lag_millis) : "-");
  }
  s.out.Row({{"brokerName", group.broker_name},
             {"home", status.home},
             {"generation", status.generation},
             {"master", master},
             {"members", status.members}});
  if (master.empty()) {
    s.out.Report(
        Error(ErrorCode::kUnavailable, group.broker_name + " has no master that responds"));
  }
}

Result<void> ShowSites(Context& ctx, Session& s) {
  RMQ_TRY(const auto groups, client::FetchSites(ctx, s.client(), NamedMove(s, false)));
  s.out.Print("{:<20} {:<12} {:<11} {:<8} {:<22} {:<12} {:<8} {:<8} {}\n", "#BrokerName", "#Home",
              "#Generation", "#Member", "#Addr", "#Site", "#Role", "#State", "#LagSeconds");
  for (const client::GroupSites& group : groups) ShowSitesOfGroup(s, group);
  return {};
}

void ShowSitePlan(Session& s, const std::vector<client::SiteStep>& steps) {
  s.out.Print("{:<20} {:<12} {:<9} {:<22} {:<13} {:<14} {}\n", "#BrokerName", "#Home", "#Action",
              "#Addr", "#LostSeconds", "#LostMessages", "#Reason");
  for (const client::SiteStep& step : steps) {
    const bool is_known = step.action != client::SiteAction::kTakeOver || step.loss.has_value();
    const wire::CopyGap loss = step.loss.value_or(wire::CopyGap());
    s.out.Print(
        "{:<20} {:<12} {:<9} {:<22} {:<13} {:<14} {}\n", step.broker_name, OrDash(step.home),
        client::SiteActionName(step.action), OrDash(step.address),
        is_known ? SecondsText(loss.millis) : "?",
        is_known ? fmt::format("{}{}", loss.is_estimate ? "~" : "", loss.message_count) : "?",
        step.reason);
  }
  s.out.Flush();
}

Json RowOfStep(const client::SiteStep& step, bool is_done) {
  Json row = JsonObject({{"brokerName", step.broker_name},
                         {"home", step.home},
                         {"action", client::SiteActionName(step.action)},
                         {"address", step.address},
                         {"reason", step.reason},
                         {"done", is_done}});
  if (step.loss.has_value()) AddCell(row, {"loss", *step.loss});
  return row;
}

// SITE-33: why the plan is only shown. Success: it may be carried out.
Result<void> CheckSitePlan(const Session& s, const std::vector<client::SiteStep>& steps,
                           bool is_forced) {
  const auto blocked =
      std::ranges::find(steps, client::SiteAction::kBlocked, &client::SiteStep::action);
  if (blocked != steps.end() && (!is_forced || s.args.Has("dryRun"))) {
    return Fail(ErrorCode::kUnavailable,
                fmt::format("nothing was changed, because {} can't move: {}", blocked->broker_name,
                            blocked->reason));
  }
  if (std::ranges::count(steps, client::SiteAction::kTakeOver, &client::SiteStep::action) == 0 ||
      s.args.Has("acceptLoss") || s.args.Has("dryRun")) {
    return {};
  }
  return Fail(
      ErrorCode::kUnavailable,
      "nothing was changed. A takeover leaves out the messages that only the home has, until "
      "that site returns and you recover them. Add --acceptLoss to go on");
}

Result<void> MoveToSite(Context& ctx, Session& s, bool is_forced) {
  const client::SiteMove move = NamedMove(s, is_forced);
  RMQ_TRY(const auto steps, client::PlanSiteMove(ctx, s.client(), move));
  ShowSitePlan(s, steps);
  Result<void> allowed = CheckSitePlan(s, steps, is_forced);
  if (!allowed.has_value() || s.args.Has("dryRun")) {
    for (const client::SiteStep& step : steps) {
      s.out.Row(RowOfStep(step, step.action == client::SiteAction::kNone));
    }
    return allowed;
  }
  const Tick until = ctx.Now() + seconds(s.args.Count("w", kDefaultMoveSeconds));
  const std::vector<Result<void>> results =
      client::ApplySiteMove(ctx, s.client(), move, steps, until);
  for (size_t i = 0; i < steps.size(); ++i) {
    s.out.Row(RowOfStep(steps[i], results[i].has_value()));
    if (results[i].has_value()) {
      s.out.Print("{} is served by the site {}\n", steps[i].broker_name, move.site);
      continue;
    }
    s.out.Report(Error(ErrorCode::kUnavailable,
                       fmt::format("{} has not moved yet: {}. Repeat this command to go on",
                                   steps[i].broker_name, results[i].error().message())));
  }
  return {};
}

Result<void> SwitchSite(Context& ctx, Session& s) {
  return MoveToSite(ctx, s, /*is_forced=*/false);
}

Result<void> TakeOverSite(Context& ctx, Session& s) {
  return MoveToSite(ctx, s, /*is_forced=*/true);
}

}  // namespace

Subject SiteSubject() {
  constexpr Option kCluster = {"c", "clusterName", kName, "the cluster", kRequired};
  constexpr Option kZone = {"z", "zone", kName, "the site that is to serve", kRequired};
  constexpr Option kGroup = {"b", "brokerName", kName, "only this replica group (default: all)"};
  constexpr Option kWait = {"w", "wait", kCount, "give up after so many seconds (default: 120)"};
  constexpr Option kDryRun = {"", "dryRun", kNothing,
                              "show what would be done, without changing anything"};
  return {"Sites",
          {{"siteStatus",
            "Show the home of each replica group, and the lag of the other sites",
            ShowSites,
            {kCluster, kGroup}},
           {"switchSite",
            "Move the cluster to another site, without losing a message",
            SwitchSite,
            {kCluster, kZone, kGroup, kWait, kDryRun}},
           {"takeOverSite",
            "Let a site serve in place of a home that is lost or cut off",
            TakeOverSite,
            {kCluster,
             kZone,
             kGroup,
             {"", "acceptLoss", kNothing, "go on without the messages that only the home has"},
             kWait,
             kDryRun}}}};
}

}  // namespace rmq::mqadmin
