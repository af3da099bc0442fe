#include "harness/mistakes/site_operator.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/marks.h"
#include "client/admin/admin.h"
#include "harness/cluster/broker_group.h"
#include "harness/cluster/sites.h"
#include "harness/occasions.h"
#include "harness/retry.h"
#include "runtime/gate.h"

namespace rmq::simtest {
namespace {

constexpr seconds kBetweenSiteSteps{3};  // on average
constexpr seconds kSiteCommandWaits{10};
constexpr seconds kSiteServes{60};

enum class Disaster : uint8_t { kCut, kKill, kCutThenKill };

}  // namespace

SiteOperator::SiteOperator(Cluster& cluster, client::ClientInstance& client,
                           std::span<Runbook> runbooks)
    : cluster_(cluster), client_(client) {
  for (Runbook& runbook : runbooks) {
    if (runbook.shape().has_sites()) runbooks_.push_back(&runbook);
  }
}

bool SiteOperator::Settle(Context& ctx) {
  return std::ranges::all_of(runbooks_,
                             [&](Runbook* runbook) { return runbook->Settle(ctx).has_value(); });
}

void SiteOperator::Count(const char* name) {
  cluster_.oracle().CountFault(name);
  RMQ_LOG(cluster_.sim().runtime().log(), kInfo, "swarm", "fault: {}, the home is {}", name, home_);
}

void SiteOperator::Pause(Context& ctx) {
  (void)ctx.SleepFor(
      DrawPause(cluster_.sim().draws(), "site: pause", sim::kNoObject, kBetweenSiteSteps));
}

void SiteOperator::KillHome() {
  cluster_.ControllersAt(home_).KillAll();
  for (Runbook* runbook : runbooks_) {
    for (int member = 0; member < runbook->size(); ++member) {
      if (runbook->shape().SiteOf(member) == home_) runbook->Kill(member);
    }
  }
}

void SiteOperator::StartSite(std::string_view site) {
  cluster_.ControllersAt(site).StartAll();
  for (Runbook* runbook : runbooks_) {
    for (int member = 0; member < runbook->size(); ++member) {
      if (runbook->shape().SiteOf(member) == site) runbook->Start(member);
    }
  }
}

void SiteOperator::TakeOver(Context& ctx) {
  using enum Disaster;
  sim::Simulation& sim = cluster_.sim();
  const Disaster disaster = Pick(sim.draws(), "site: disaster", {kCut, kCut, kKill, kCutThenKill});
  const bool parts_name_servers = sim.draws().Chance("site: own NameServers", sim::kNoObject, 1, 2);
  const bool restarts_home = sim.draws().Chance("site: old home restarts", sim::kNoObject, 1, 3);
  const milliseconds glimpse(Pick(sim.draws(), "site: link flickers", {0, 0, 0, 1, 10, 40, 150}));
  if (!Settle(ctx)) return;
  Count(disaster == kKill ? "take over a killed site" : "take over a site that is cut off");
  for (const Runbook* runbook : runbooks_) cluster_.group(runbook->broker())->NoteTakeover();
  sim::Simulation::Machines lost = MachinesAt(cluster_, home_);
  sim::Simulation::Machines left = MachinesAt(cluster_, OtherSite(home_));
  if (parts_name_servers) {
    lost.push_back(&cluster_.name_server_machine(0));
    left.push_back(&cluster_.name_server_machine(1));
  }
  sim.Partition(lost, left);
  if (disaster == kCutThenKill) Pause(ctx);
  if (disaster != kCut) KillHome();
  Pause(ctx);
  InterruptMove(ctx, /*is_forced=*/true);
  Move(ctx, /*is_forced=*/true);
  Pause(ctx);
  if (restarts_home) {
    RMQ_REACHED("swarm: the old home starts before it can hear of the takeover");
    KillHome();
    StartSite(home_);
    Pause(ctx);
  }
  sim.EndPartition(lost, left);
  if (glimpse > milliseconds(0)) {  // The old home may learn the new term, and nothing else.
    (void)ctx.SleepFor(glimpse);
    sim.Partition(lost, left);
    Pause(ctx);
    sim.EndPartition(lost, left);
  }
  StartSite(home_);
  home_ = OtherSite(home_);
}

void SiteOperator::Switch(Context& ctx) {
  if (!Settle(ctx)) return;
  Count("switch the site");
  InterruptMove(ctx, /*is_forced=*/false);
  Move(ctx, /*is_forced=*/false);
  home_ = OtherSite(home_);
  CheckRoutesShowHome(ctx);
}

// ORACLE-130.
void SiteOperator::CheckRoutesShowHome(Context& ctx) {
  const std::string fault = WaitUntilFine(ctx, kSiteServes, [&]() -> std::string {
    const Result<wire::ClusterInfo> info = client::FetchClusterInfo(ctx, client_);
    if (!info.has_value()) return info.error().ToString();
    for (const Runbook* runbook : runbooks_) {
      const std::string name = Cluster::BrokerName(runbook->broker());
      const auto group = info->broker_addr_table.find(name);
      if (group == info->broker_addr_table.end() || group->second.zone_name != home_) {
        return fmt::format("{} lacks the zone {} in {}", name, home_, wire::ToJson(*info));
      }
    }
    return {};
  });
  if (!fault.empty()) cluster_.oracle().Report("I11", "after a switch: " + fault);
}

// In half of the cases a first command ends early, and a member of the new site is killed.
void SiteOperator::InterruptMove(Context& ctx, bool is_forced) {
  sim::Draws& draws = cluster_.sim().draws();
  const uint64_t scale = draws.Draw("site: move is interrupted", sim::kNoObject, 16);
  const uint64_t choice = draws.Draw("site: interrupted member", sim::kNoObject, 64);
  if (scale == 0 || scale > 8) return;
  Runbook& runbook = *runbooks_.at(choice % runbooks_.size());
  const client::SiteMove move = MoveOf(runbook.broker(), OtherSite(home_), is_forced);
  const auto steps = client::PlanSiteMove(ctx, client_, move);
  if (!steps.has_value()) return;
  RMQ_REACHED("swarm: a move between sites is interrupted");
  Context command = ctx.WithTimeout(milliseconds(5) * (int64_t{1} << scale));
  (void)client::ApplySiteMove(command, client_, move, *steps, kNever);
  auto member = static_cast<int>(choice / 2 % runbook.size());
  while (runbook.shape().SiteOf(member) == home_) member = (member + 1) % runbook.size();
  runbook.Kill(member);
  runbook.Start(member);
}

// ORACLE-129. The operator repeats the command until it succeeds.
void SiteOperator::Move(Context& ctx, bool is_forced) {
  runtime::TaskGroup moves(ctx);
  for (Runbook* runbook : runbooks_) {
    runbook->SetHome(OtherSite(home_));
    moves.Spawn("move", [this, runbook, is_forced](Context& own) {
      const client::SiteMove move = MoveOf(runbook->broker(), OtherSite(home_), is_forced);
      const std::string fault = WaitUntilFine(own, kSiteServes, [&] {
        const Result<void> moved = MoveToSite(own, client_, move, kSiteCommandWaits);
        return moved.has_value() ? std::string() : moved.error().ToString();
      });
      if (fault.empty()) return;
      cluster_.oracle().Report(
          "I15", fmt::format("{} does not move {} to {}: {}", is_forced ? "a takeover" : "a switch",
                             move.broker_name, move.site, fault));
    });
  }
  moves.Wait();
}

}  // namespace rmq::simtest
