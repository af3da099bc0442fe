#include "raft/configuration.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>

#include "base/assert.h"

namespace rmq::raft {
namespace {

std::string_view StatusWord(const Peer& peer) {
  if (peer.target_role == TargetRole::kRemoved) return "leaves";
  if (peer.target_role == TargetRole::kLearner) {
    return peer.is_voter ? "gives up its vote" : "learns";
  }
  return peer.is_voter ? "votes" : "joins";
}

Configuration WithoutFormerVoters(Configuration configuration) {
  for (Peer& peer : configuration.peers) peer.was_voter = peer.is_voter;
  return configuration;
}

// A vote is added or removed only if the ready members are a majority afterwards.
bool MayChangeVote(Configuration configuration, size_t index, const Progress& progress) {
  configuration.peers[index].is_voter = !configuration.peers[index].is_voter;
  return configuration.IsMajority(progress.ready);
}

// DLEDGER-11: all joining members become voters before any voter is removed. The leader is removed
// last.
std::optional<size_t> NextVoteToChange(const Configuration& configuration,
                                       const Progress& progress) {
  const bool any_joining = std::ranges::any_of(configuration.peers, &Peer::is_joining);
  std::optional<size_t> leader_index;
  for (size_t i = 0; i < configuration.peers.size(); ++i) {
    const Peer& peer = configuration.peers[i];
    const bool due = any_joining ? peer.is_joining() && progress.ready.contains(peer.id)
                                 : peer.is_voter && peer.target_role != TargetRole::kVoter;
    if (!due || !MayChangeVote(configuration, i, progress)) continue;
    if (peer.id != progress.leader) return i;
    leader_index = i;
  }
  return leader_index;
}

size_t CountChangedVotes(const Configuration& before, const Configuration& after) {
  std::vector<std::string> changed;
  std::ranges::set_symmetric_difference(before.Voters(), after.Voters(),
                                        std::back_inserter(changed));
  return changed.size();
}

}  // namespace

Configuration Configuration::Initial(std::vector<Peer> target) {
  std::ranges::sort(target);
  for (Peer& peer : target) peer.is_voter = peer.was_voter = peer.target_role == TargetRole::kVoter;
  return {std::move(target)};
}

const Peer* Configuration::Find(std::string_view id) const {
  const auto found = std::ranges::find(peers, id, &Peer::id);
  return found == peers.end() ? nullptr : &*found;
}

bool Configuration::IsVoter(std::string_view id) const {
  const Peer* peer = Find(id);
  return peer != nullptr && peer->is_voter;
}

Ids Configuration::Voters() const {
  Ids ids;
  for (const Peer& peer : peers) {
    if (peer.is_voter) ids.insert(peer.id);
  }
  return ids;
}

bool Configuration::IsMajority(const Ids& ids) const {
  const auto voters =
      std::ranges::count_if(ids, [&](const std::string& id) { return IsVoter(id); });
  return static_cast<size_t>(voters) >= majority();
}

// With two voters, one of them may have formed a majority with a third member, and then lost its
// disk. That third member is joining or was a voter before the last step, so it must agree too.
Ids Configuration::RequiredForUnanimity() const {
  Ids ids = Voters();
  if (ids.size() != 2) return ids;
  for (const Peer& peer : peers) {
    if (peer.is_joining() || peer.was_voter) ids.insert(peer.id);
  }
  return ids;
}

bool Configuration::IntersectsEveryMajority(const Ids& ids) const {
  Ids former_voters;
  for (const Peer& peer : peers) {
    if (peer.was_voter) former_voters.insert(peer.id);
  }
  return WriteQuorum::MajorityOf(Voters()).IsMetBy(ids) &&
         WriteQuorum::MajorityOf(std::move(former_voters)).IsMetBy(ids);
}

std::string Configuration::Describe() const {
  std::vector<std::string> parts;
  for (const Peer& peer : peers) parts.push_back(fmt::format("{} {}", peer.id, StatusWord(peer)));
  return fmt::to_string(fmt::join(parts, ", "));
}

Configuration Configuration::AfterTakeover(const Ids& site, const Ids& voters) const {
  Configuration next;
  for (Peer peer : peers) {
    peer.is_voter = peer.was_voter = voters.contains(peer.id);
    if (peer.target_role == TargetRole::kRemoved && !peer.is_voter) continue;
    const bool is_to_vote = peer.is_voter || site.contains(peer.id);
    peer.target_role = is_to_vote ? TargetRole::kVoter : TargetRole::kLearner;
    next.peers.push_back(std::move(peer));
  }
  return next;
}

Configuration Configuration::WithTarget(const std::vector<Peer>& target) const {
  Configuration next = WithoutFormerVoters(*this);
  for (Peer& peer : next.peers) peer.target_role = TargetRole::kRemoved;
  for (const Peer& wanted : target) {
    const auto known = std::ranges::find(next.peers, wanted.id, &Peer::id);
    Peer& peer =
        known != next.peers.end() ? *known : next.peers.emplace_back(Peer{.id = wanted.id});
    peer.address = wanted.address;
    peer.target_role = wanted.target_role;
  }
  std::ranges::sort(next.peers);
  RMQ_ASSERT(CountChangedVotes(*this, next) == 0);
  return next;
}

std::optional<Configuration> Configuration::NextStep(const Progress& progress) const {
  Configuration next = WithoutFormerVoters(*this);
  // A connected member is removed only after it has the epoch that took its vote.
  std::erase_if(next.peers, [&](const Peer& peer) {
    return peer.target_role == TargetRole::kRemoved && !peer.is_voter &&
           !progress.behind.contains(peer.id);
  });
  const std::optional<size_t> due = NextVoteToChange(next, progress);
  if (due.has_value() && next.peers[*due].id != progress.leader) {
    next.peers[*due].is_voter = !next.peers[*due].is_voter;
    RMQ_ASSERT(next.IsMajority(progress.ready));  // The group can commit the step.
  }
  if (next == *this) return std::nullopt;
  // With one voter more or less, every old majority intersects every new one.
  RMQ_ASSERT(CountChangedVotes(*this, next) <= 1);
  RMQ_ASSERT(next.IsVoter(progress.leader) == IsVoter(progress.leader));
  return next;
}

bool Configuration::NeedsLeadershipTransfer(const Progress& progress) const {
  const std::optional<size_t> due = NextVoteToChange(*this, progress);
  return due.has_value() && peers[*due].id == progress.leader;
}

}  // namespace rmq::raft
