#include "console/site_moves.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "client/admin/admin_cluster.h"

namespace rmq::console {
namespace {

using client::SiteAction;

// The call has 20 s, and its last round of questions may wait for a silent member.
constexpr seconds kSiteMoveForOneCall{12};
// An order of an earlier call has begun its generation by then, or has lapsed (SITE-13).
constexpr seconds kEarlierOrdersEndWithin{4};

void BlockStep(client::SiteStep& step, std::string reason) {
  step.action = SiteAction::kBlocked;
  step.reason = std::move(reason);
  step.loss.reset();
}

ShownStep WithTicket(Context& ctx, client::ClientInstance& client, const std::string& site,
                     const client::SiteStep& step) {
  ShownStep shown{.step = step};
  if (step.action != SiteAction::kTakeOver) return shown;
  const auto statuses =
      client::AskEach(ctx, step.members, [&](Context& own, const std::string& address) {
        return client::FetchHaStatus(own, client, address);
      });
  int64_t generation = 0;
  for (const Result<wire::HaRuntimeInfo>& status : statuses) {
    if (!status.has_value()) {
      BlockStep(shown.step, status.error().message());
      return shown;
    }
    // A former home that has not heard of a takeover also leads, but it is not `step.home`.
    if (status->master && step.home == site) {
      BlockStep(shown.step, "its new master is still starting");
      return shown;
    }
    generation = std::max(generation, status->generation.value_or(0));
  }
  shown.ticket = fmt::format("{}@{}", generation, fmt::join(step.members, ","));
  return shown;
}

// Reads the tickets after the plan, and no sooner than `not_before`.
Result<std::vector<ShownStep>> PlanWithTickets(Context& ctx, client::ClientInstance& client,
                                               const client::SiteMove& move, Tick not_before) {
  RMQ_TRY(const std::vector<client::SiteStep> steps, client::PlanSiteMove(ctx, client, move));
  if (std::ranges::count(steps, SiteAction::kTakeOver, &client::SiteStep::action) > 0) {
    RMQ_TRY(ctx.SleepUntil(not_before));
  }
  std::vector<ShownStep> shown;
  auto answers = client::AskEach(ctx, steps, [&](Context& own, const client::SiteStep& step) {
    return Result<ShownStep>(WithTicket(own, client, move.site, step));
  });
  for (Result<ShownStep>& answer : answers) {
    RMQ_TRY(shown.emplace_back(), std::move(answer));
  }
  return shown;
}

// Blocks each takeover that the user has not confirmed.
client::SiteStep AllowedStep(const ShownStep& shown,
                             const std::map<std::string, std::string>& accepted) {
  client::SiteStep step = shown.step;
  if (step.action != SiteAction::kTakeOver) return step;
  const auto ticket = accepted.find(step.broker_name);
  if (ticket == accepted.end()) {
    BlockStep(step, "it needs a takeover that you have not confirmed");
  } else if (ticket->second != shown.ticket) {
    BlockStep(step,
              "its generation or its members have changed since the plan. If it does not serve "
              "soon, make a new plan");
  }
  return step;
}

}  // namespace

Result<std::vector<ShownStep>> PlanShownSteps(Context& ctx, client::ClientInstance& client,
                                              const client::SiteMove& move) {
  return PlanWithTickets(ctx, client, move, ctx.Now());
}

Result<SiteMoveProgress> ContinueSiteMove(Context& ctx, client::ClientInstance& client,
                                          const client::SiteMove& move,
                                          const std::map<std::string, std::string>& accepted) {
  const Tick begin = ctx.Now();
  SiteMoveProgress progress;
  RMQ_TRY(progress.steps, PlanWithTickets(ctx, client, move, begin + kEarlierOrdersEndWithin));
  // SITE-33.
  const SiteAction obstacle = move.is_forced ? SiteAction::kTakeOver : SiteAction::kBlocked;
  const bool is_held =
      accepted.empty() && std::ranges::any_of(progress.steps, [&](const ShownStep& shown) {
        return shown.step.action == obstacle;
      });
  std::vector<client::SiteStep> steps;
  for (const ShownStep& shown : progress.steps) {
    steps.push_back(AllowedStep(shown, accepted));
    if (is_held && steps.back().action == SiteAction::kSwitch) {
      BlockStep(steps.back(), "it waits for another replica group");
    }
  }
  const std::vector<Result<void>> results =
      client::ApplySiteMove(ctx, client, move, steps, begin + kSiteMoveForOneCall);
  for (size_t i = 0; i < steps.size(); ++i) {
    progress.outcomes.push_back({steps[i].broker_name, steps[i].address});
    if (!results[i].has_value()) progress.outcomes.back().note = Fail(results[i].error());
  }
  return progress;
}

}  // namespace rmq::console
