// The faults of a ModelCluster, and the restores of its operator.
#include <algorithm>
#include <ranges>
#include <utility>

#include "raft/model_cluster.h"

namespace rmq::raft {
namespace {

constexpr size_t kStepsPerBackup = 100;
// The states in which a restore is visible are rare, so the operator looks for them more often.
constexpr size_t kStepsPerRestore = 150;
constexpr size_t kStepsPerVisibleRestore = 10;

}  // namespace

void ModelCluster::Fault() {
  Member& member = members_[Draw(members_.size())];
  const size_t kind = Draw(34);
  if (kind >= 32) {
    for (Member& each : members_) {
      if (MayLack(each)) CutPower(each);
    }
  } else if (kind >= 26) {
    member.lost_witnesses.clear();
    for (const std::string& witness : WitnessesOf(member)) {
      if (Draw(3) == 0) member.lost_witnesses.insert(witness);
    }
  } else if (kind >= 20) {
    const bool was_cut_off = member.is_cut_off;
    for (Member& each : members_) each.is_cut_off = false;
    member.is_cut_off = !was_cut_off && kind < 24;
  } else if (kind < 6 && !witnesses_.empty()) {
    Witness& witness = witnesses_.at("w" + std::to_string(Draw(witnesses_.size())));
    witness.incarnation = ++last_serial_;
    if (weather_.witnesses_lose_disks) witness.record = {};
  } else if (kind < 11 || !MayLack(member)) {
    Restart(member);
  } else if (kind < 18 || !weather_.members_lose_disks || !judge_.has_commits()) {
    CutPower(member);
  } else {
    ReplaceDisk(member);
  }
}

void ModelCluster::CutPower(Member& member) {
  member.log.resize(member.synced + Draw(member.log.size() - member.synced + 1));
  member.election.integrity().Suspect();
  Restart(member);
}

// In master/slave the operator gives the right brokerRole, and a master gets recoverFromSlave.
void ModelCluster::ReplaceDisk(Member& member) {
  const bool is_second = std::ranges::any_of(
      members_, [&](const Member& other) { return &other != &member && !other.log_intact(); });
  if (is_second) judge_.ForgetLeaders();
  if (shape_.mode == Mode::kController) member.id = "m" + std::to_string(100 + ++last_serial_);
  member = {.id = member.id,
            .election = Election(member.id, {}),
            .is_master = &member == designated_,
            .process = member.process};
  for (const std::string& id : first_ids_) member.roster[id] = {};
  Restart(member);
}

void ModelCluster::Restart(Member& member) {
  member.election = Election(member.id, member.election.hard_state());
  if (member.is_master && !member.log_intact()) member.election.integrity().SuspectUntil(0);
  member.starts.Begin(++last_serial_);
  member.committed = 0;
  member.campaign.reset();
  member.tracker.reset();
  ++member.process;
}

// A second fault could hide the evidence of a restore, or take the copy that is to be saved.
bool ModelCluster::MayLack(const Member& member) const {
  if (member.is_restored || judge_.awaits_saving()) return false;
  const auto others = std::ranges::count_if(members_, [&](const Member& other) {
    return &other != &member && (!other.log_intact() || other.is_restored);
  });
  return std::cmp_less(others, shape_.lacking);
}

// --- restores ---

void ModelCluster::BackUpOrRestore() {
  if (Draw(kStepsPerBackup) == 0) backups_.push_back({members_, witnesses_});
  const bool is_any = shape_.restores == Restores::kAny;
  if (backups_.empty() || Draw(is_any ? kStepsPerRestore : kStepsPerVisibleRestore) != 0) return;
  const Backup& backup = backups_[Draw(backups_.size())];
  if (shape_.restores == Restores::kVisibleOfWitnesses ||
      (is_any && !witnesses_.empty() && Draw(2) == 0)) {
    RestoreWitnesses(backup);
  } else {
    RestoreMember(Draw(members_.size()), backup);
  }
}

void ModelCluster::RestoreMember(size_t index, const Backup& backup) {
  Member& member = members_[index];
  Member earlier = backup.members[index];
  if (!MayLack(member)) return;
  if (shape_.restores != Restores::kAny) {
    const bool is_visible = shape_.mode == Mode::kController
                                ? FloorShowsRestore(member)
                                : SightingsShowRestore(member, earlier);
    if (!is_visible) return;
  }
  earlier.is_master = member.is_master;
  earlier.process = member.process;
  earlier.is_restored = has_restored_ = true;
  // A slave finds its master at the NameServers, whatever its store says.
  if (shape_.mode == Mode::kMasterSlave) earlier.knows_term = false;
  member = std::move(earlier);
  Restart(member);
}

void ModelCluster::RestoreWitnesses(const Backup& backup) {
  const bool is_any = shape_.restores == Restores::kAny;
  if (!is_any && !RecordsShowRestore(backup)) return;
  for (auto& [name, witness] : witnesses_) {
    if (is_any && Draw(3) == 0) continue;
    witness = {.record = backup.witnesses.at(name).record, .incarnation = ++last_serial_};
  }
  has_restored_ = true;
  if (is_any) return;
  // A late request could bring back an earlier set of the last term.
  in_flight_.clear();
  delayed_.clear();
}

// CONTROLLER-16: a majority has a floor of this term's commits that covers each record of `member`,
// and the leader has a second copy that it is not about to give up.
bool ModelCluster::FloorShowsRestore(const Member& member) const {
  const int64_t term = HighestTerm();
  const auto covering =
      std::ranges::count_if(witnesses_ | std::views::values, [&](const Witness& witness) {
        const std::optional<InSyncSet>& set = witness.record.in_sync;
        return set.has_value() && set->term == term && set->floor.offset > 0 &&
               set->floor.epoch == member.end().epoch && set->floor >= member.EndOfRecords();
      });
  const bool has_copy = std::ranges::any_of(members_, [&](const Member& leader) {
    return leader.election.leads() && leader.election.term() == term &&
           leader.tracker.has_value() && !leader.tracker->is_changing() &&
           leader.tracker->confirmed().size() > 1;
  });
  return has_copy && std::cmp_greater(covering, witnesses_.size() / 2);
}

// ROLE-10: each other member has seen a later start, or commits that the `earlier` log lacks.
bool ModelCluster::SightingsShowRestore(const Member& member, const Member& earlier) const {
  return !earlier.log.empty() && std::ranges::all_of(members_, [&](const Member& other) {
    const Sighting seen = other.SightingOf(member);
    return &other == &member || seen.started > earlier.starts.current() ||
           (earlier.log_intact() && seen.committed > earlier.end());
  });
}

// CONTROLLER-17: each member has a durable record of the last term, and no restored set is of it.
bool ModelCluster::RecordsShowRestore(const Backup& backup) const {
  const int64_t term = HighestTerm();
  return std::ranges::all_of(members_,
                             [&](const Member& member) {
                               return member.EndOfRecords(member.synced).term == term;
                             }) &&
         std::ranges::all_of(backup.witnesses | std::views::values,
                             [&](const Witness& witness) { return witness.record.term < term; });
}

int64_t ModelCluster::HighestTerm() const {
  int64_t term = 0;
  for (const Member& member : members_) term = std::max(term, member.election.term());
  for (const auto& [name, witness] : witnesses_) term = std::max(term, witness.record.term);
  return term;
}

}  // namespace rmq::raft
