#include "ha/home_keeper.h"

#include <algorithm>
#include <utility>

#include "base/marks.h"
#include "ha/mode.h"
#include "ha/sites.h"

namespace rmq::ha {
namespace {

constexpr seconds kOrderLasts{10};
// While the sets are given up, a failover needs all members. That must not last.
constexpr seconds kLongestLeaving{3};

}  // namespace

Home LastHome(const Node& node) {
  return node.state.epochs.empty() ? Home() : node.state.epochs.back().home.value_or(Home());
}

void HomeKeeper::Order(std::string site) {
  if (is_leaving()) return;
  ordered_site_ = std::move(site);
  order_lapses_at_ = node_.runtime.clock().Now() + kOrderLasts;
}

bool HomeKeeper::has_order() const {
  return is_leaving() || node_.runtime.clock().Now() < order_lapses_at_;
}

std::optional<Home> HomeKeeper::NextHome(const Leadership& leadership) const {
  const Home home = LastHome(node_);
  if (is_leaving()) {
    if (node_.runtime.clock().Now() - changed_at_ < kLongestLeaving) return std::nullopt;
    RMQ_REACHED("ha: a leader takes back the beginning of a switch");
    return before_;
  }
  if (tracker_.is_changing()) return std::nullopt;
  if (has_order() && IsSiteReady(leadership)) {
    return Home{.site = home.site, .first_term = node_.state.term + 1};
  }
  if (!home.site.empty() && DoKeysAgree()) return Home{.first_term = home.first_term};
  return std::nullopt;
}

void HomeKeeper::OnChange() {
  if (is_leaving()) order_lapses_at_ = {};
  before_ = LastHome(node_);
  changed_at_ = node_.runtime.clock().Now();
}

// SITE-22: a member of a set that lacked the last epoch could still win at the old controllers.
bool HomeKeeper::MaySucceed(const Leadership& leadership, const std::string& member) const {
  return IsAtOrderedSite(member) && !tracker_.is_changing() &&
         std::ranges::includes(leadership.InLastEpoch(), tracker_.Required());
}

bool HomeKeeper::IsAtOrderedSite(const std::string& member) const {
  const auto replica = node_.replicas.all().find(member);
  return replica != node_.replicas.all().end() && replica->second.member.site == ordered_site_;
}

bool HomeKeeper::IsSiteReady(const Leadership& leadership) const {
  const auto follows = [&](const RosterEntry& member) { return node_.Follows(member); };
  return std::ranges::all_of(node_.mode->ExpectedReplicas(), follows) &&
         std::ranges::any_of(leadership.Progress(node_.runtime.clock().Now()).ready,
                             [&](const std::string& id) { return IsAtOrderedSite(id); });
}

// SITE-23: whether the members' asyncLearner keys can decide again who may lead. Members that may
// lead must share their controllers.
bool HomeKeeper::DoKeysAgree() const {
  if (node_.options.async_learner) return false;
  const raft::Ids heard = controllers_.AliveMembers(node_.runtime.clock().Now());
  return std::ranges::all_of(node_.mode->ExpectedReplicas(), [&](const RosterEntry& member) {
    return node_.Follows(member) && (member.is_learner || heard.contains(member.store_id));
  });
}

}  // namespace rmq::ha
