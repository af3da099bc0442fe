#include "ha/site_orders.h"

#include <fmt/format.h>

#include <algorithm>

#include "ha/copy_gap.h"
#include "ha/election_state.h"
#include "ha/sites.h"
#include "raft/generation.h"

namespace rmq::ha {
namespace {

constexpr size_t kMostMembersOfSite = 64;

constexpr std::string_view kNeedsElections =
    "only a replica group with DLedger or in controller mode can move to another site";

bool Serves(const Node& node) {
  return node.leads && node.log.writing() != store::Writing::kRefused;
}

// SITE-20. REQUIRES: the node leads.
std::string ObstacleAtMaster(const Node& node, const std::string& site) {
  bool has_member = false;
  for (const RosterEntry& member : AllMembers(node)) {
    if (member.site.empty()) {
      return fmt::format("the member {} {}", member.Describe(),
                         member.address.empty() ? "has never connected" : "has no zone");
    }
    if (member.site != site) continue;
    has_member = true;
    if (member.name() != node.identity.member && !node.Follows(member)) {
      return fmt::format("the member {} does not follow the master. {}", member.Describe(),
                         node.mode->AdviceForMissingReplica());
    }
  }
  if (!has_member) return fmt::format("no member has the zone {}", site);
  return node.mode->ObstacleToSwitch(site);
}

std::string ObstacleToSwitch(const Node& node, const std::string& site) {
  if (!node.options.elects()) return std::string(kNeedsElections);
  return node.leads ? ObstacleAtMaster(node, site) : node.mode->ObstacleToSwitch(site);
}

}  // namespace

wire::SiteStatus DescribeSites(Context& ctx, Node& node, const ReplicaWatch& watch,
                               const wire::SiteQuestion& question) {
  wire::SiteStatus status;
  const auto keep = [](const Result<wire::CopyGap>& gap) {
    return gap.has_value() ? std::optional(*gap) : std::nullopt;
  };
  if (!node.leads && !question.site.empty() && question.site == node.options.zone) {
    status.own_gap = keep(EstimateOwnGap(ctx, node));
  }
  if (const std::optional<wire::LogPlace>& copy = question.copy; copy.has_value() && node.leads) {
    status.gap_of_copy =
        keep(CountGap(ctx, node, question.member,
                      {.term = copy->term, .epoch = copy->epoch, .offset = copy->offset}));
  }
  const raft::LogEnd log = node.election->OwnLogEnd();
  status.member = node.identity.member;
  status.site = node.options.zone;
  status.home = HomeOf(node);
  status.generation = raft::GenerationOf(node.state.term);
  status.elects = node.options.elects();
  status.is_master = Serves(node);
  status.is_moving = node.leads && node.mode->IsSwitching();
  status.log = {.term = log.term, .epoch = log.epoch, .offset = log.offset};
  if (!question.site.empty()) status.obstacle = ObstacleToSwitch(node, question.site);
  for (const RosterEntry& member : AllMembers(node)) {
    const std::optional<wire::FarReplica> far = watch.DescribeFar(member);
    status.members.push_back(
        {.id = member.id,
         .address = member.address,
         .site = member.site,
         .is_learner = node.mode->IsLearner(member),
         .follows = node.Follows(member),
         .lag_millis = far.has_value() ? std::optional(far->lag_millis) : std::nullopt});
  }
  return status;
}

Result<void> OrderSwitch(Node& node, Mode& mode, const wire::SiteOrder& order) {
  if (order.site.empty()) return Fail(ErrorCode::kInvalidArgument, "the order names no site");
  if (!node.options.elects()) {
    return Fail(ErrorCode::kInvalidArgument, std::string(kNeedsElections));
  }
  if (!Serves(node)) return Fail(ErrorCode::kUnavailable, "this broker is not the master");
  if (HomeOf(node) == order.site) return {};
  if (std::string obstacle = ObstacleAtMaster(node, order.site); !obstacle.empty()) {
    return Fail(ErrorCode::kUnavailable, std::move(obstacle));
  }
  RMQ_LOG(node.runtime.log(), kInfo, "ha", "an operator switches this replica group to the site {}",
          order.site);
  mode.BeginSwitch(order.site);
  return {};
}

Result<void> OrderTakeover(Node& node, Mode& mode, const wire::SiteOrder& order) {
  if (!node.options.elects()) {
    return Fail(ErrorCode::kInvalidArgument, std::string(kNeedsElections));
  }
  if (order.site.empty() || order.site != node.options.zone) {
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("the order is for the site '{}', and this member has the zone '{}'",
                            order.site, node.options.zone));
  }
  if (!order.members.contains(node.identity.member) || order.members.size() > kMostMembersOfSite) {
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("the order must list this member, {}, and at most {} in all",
                            node.identity.member, kMostMembersOfSite));
  }
  // SITE-13.
  if (const int64_t own = raft::GenerationOf(node.state.term); own != order.generation) {
    return Fail(ErrorCode::kUnavailable,
                fmt::format("the order is for generation {}, and this member is in generation {}",
                            order.generation, own));
  }
  mode.BeginTakeover(order.members);
  return {};
}

}  // namespace rmq::ha
