#include "raft/model_group.h"

#include <fmt/format.h>

#include <algorithm>

namespace rmq::raft {

ModelGroup::ModelGroup(const Ids& founders, const Ids& machines) {
  for (const std::string& id : machines) {
    std::vector<Seat> listed;
    for (const std::string& founder : founders) listed.push_back({.id = founder});
    if (!founders.contains(id)) listed.push_back({.id = id});
    nodes_.emplace(id, Node{.election = Election(id, {}), .listed = Members::Found(listed)});
  }
}

LogEnd ModelGroup::Node::end() const {
  return {.term = log.empty() ? 0 : log.back().term, .epoch = std::ssize(log)};
}

Members ModelGroup::ConfirmedMembers() const {
  return confirmed_.empty() ? Members() : confirmed_.back().members;
}

std::string ModelGroup::Elect(const std::string& id, const Ids& reached) {
  Node& node = nodes_.at(id);
  node.election.Campaign(node.end(), node.members());
  if (!node.election.ballot().has_value() && !node.election.leads())
    return fmt::format("{} does not campaign", id);
  for (int round = 0; round < 2 && node.election.ballot().has_value(); ++round) {
    const Ballot ballot = *node.election.ballot();
    for (const std::string& voter : reached) {
      if (voter == id || !node.members().Unanimous().contains(voter)) continue;
      Node& other = nodes_.at(voter);
      node.election.OnVote(voter, ballot, other.election.OnBallot(ballot, other.end(), false));
    }
  }
  if (!node.election.leads()) return fmt::format("{} is not elected", id);
  if (!led_terms_.insert(node.election.term()).second) violation_ = "a term has two leaders";
  node.knows_term = true;
  BeginEpoch(id, node.members());
  return fmt::format("{} leads term {}", id, node.election.term());
}

bool ModelGroup::LearnTerm(const std::string& id, const Members& members, const Ids& reached) {
  Node& node = nodes_.at(id);
  const int64_t term = node.election.term();
  Ids answered = reached;
  answered.erase(id);
  for (const std::string& other : answered) node.election.OnTerm(nodes_.at(other).election.term());
  node.knows_term = node.election.term() == term && members.MeetsEachMajority(answered);
  return node.knows_term;
}

std::string ModelGroup::Copy(const std::string& leader, const std::string& follower, size_t count,
                             const Ids& reached) {
  Node& from = nodes_.at(leader);
  Node& to = nodes_.at(follower);
  if (!from.election.leads()) return fmt::format("{} does not lead", leader);
  if (from.members().Find(follower) == nullptr) return fmt::format("{} is no member", follower);
  to.election.OnLeader(from.election.term(), leader);
  from.election.OnTerm(to.election.term());
  if (!from.election.leads()) return fmt::format("{} learns of a later term", leader);
  if (!from.members().Votes(follower) && !from.established()) {
    return fmt::format("{} waits for a majority", follower);
  }
  if (!to.knows_term && !LearnTerm(follower, from.members(), reached)) {
    return fmt::format("{} does not follow", follower);
  }
  to.election.Copies(from.members());
  to.log.erase(std::ranges::mismatch(to.log, from.log).in1, to.log.end());
  for (; count > 0 && to.log.size() < from.log.size(); --count) {
    to.log.push_back(from.log[to.log.size()]);
  }
  if (to.log.size() == from.log.size()) {
    to.election.CaughtUp();
    from.in_epoch.insert(follower);
    Confirm(from);
  }
  return fmt::format("{} has epoch {}; confirmed is {}", follower, to.log.size(),
                     confirmed_.size());
}

std::string ModelGroup::Wish(const std::string& leader, const std::vector<Seat>& wanted) {
  const Node& node = nodes_.at(leader);
  if (!node.established()) return fmt::format("{} waits for a majority", leader);
  return BeginEpoch(leader, node.members().Wish(wanted));
}

std::string ModelGroup::Step(const std::string& leader) {
  const Node& node = nodes_.at(leader);
  if (!node.established()) return fmt::format("{} waits for a majority", leader);
  const Progress progress{.leader = leader, .ready = node.in_epoch};
  if (std::optional<Members> next = node.members().Step(progress)) {
    return BeginEpoch(leader, *std::move(next));
  }
  return node.members().WaitsForNewLeader(progress) ? leader + " makes way" : "no step";
}

std::string ModelGroup::Restart(const std::string& id) {
  Node& node = nodes_.at(id);
  node.election = Election(id, node.election.promises());
  node.in_epoch.clear();
  return fmt::format("{} is in term {}", id, node.election.term());
}

std::string ModelGroup::LoseDisk(const std::string& id) {
  Node& node = nodes_.at(id);
  node = {.election = Election(id, {}), .listed = node.listed};
  return fmt::format("{} is empty", id);
}

std::string ModelGroup::BeginEpoch(const std::string& leader, Members members) {
  Node& node = nodes_.at(leader);
  node.log.push_back({.term = node.election.term(), .members = std::move(members)});
  node.in_epoch = {leader};
  Confirm(node);
  return fmt::format("epoch {}: {}", node.log.size(), node.members().Describe());
}

void ModelGroup::Confirm(const Node& leader) {
  if (!leader.established()) return;
  const auto [theirs, ours] = std::ranges::mismatch(leader.log, confirmed_);
  if (ours == confirmed_.end()) {
    confirmed_ = leader.log;
  } else if (theirs != leader.log.end()) {
    violation_ = "a confirmed epoch is lost";
  }
}

}  // namespace rmq::raft
