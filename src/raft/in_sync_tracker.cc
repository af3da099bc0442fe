#include "raft/in_sync_tracker.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/sim_assert.h"

namespace rmq::raft {

InSyncTracker::InSyncTracker(std::string self, const Mandate& mandate)
    : self_(std::move(self)),
      term_(mandate.term),
      inherited_floor_(mandate.floor),
      sets_{InSyncSet{.members = mandate.in_sync}},
      complete_(mandate.in_sync) {
  RMQ_ASSERT(term_ > 0);
  RMQ_ASSERT(complete_.contains(self_));
  for (const auto& [witness, incarnation] : mandate.admitted) {
    witnesses_[witness] = {.incarnation = incarnation, .is_admitted = true};
  }
}

void InSyncTracker::Propose(Ids members) {
  RMQ_ASSERT(members.contains(self_));
  RMQ_ASSERT(sets_.back().term == 0 || sets_.back().epoch != 0);
  sets_.push_back({.term = term_, .leader = self_, .members = std::move(members)});
}

void InSyncTracker::OnEpochBegun(int64_t epoch) {
  RMQ_ASSERT(sets_.back().term == term_);
  RMQ_ASSERT(sets_.back().epoch == 0);
  RMQ_ASSERT(epoch > last_epoch_);
  sets_.back().epoch = last_epoch_ = epoch;
  OnEpochAcknowledged(self_, epoch);
}

void InSyncTracker::OnEpochAcknowledged(const std::string& member, int64_t epoch) {
  RMQ_ASSERT(epoch <= last_epoch_);
  acknowledged_[member] = std::max(acknowledged_[member], epoch);
  if (epoch == sets_.back().epoch && newest().contains(member)) complete_.insert(member);
  OfferNewest();
}

// CONTROLLER-6: any member of a stored set may be elected.
void InSyncTracker::OfferNewest() {
  if (sets_.back().epoch != 0 && std::ranges::includes(complete_, newest())) {
    offered_ = sets_.back();
  }
}

// CONTROLLER-5.
Ids InSyncTracker::Required() const {
  Ids required;
  for (const InSyncSet& set : sets_) required.insert(set.members.begin(), set.members.end());
  return required;
}

// CONTROLLER-9.
bool InSyncTracker::MustSync() const {
  return std::ranges::any_of(sets_, [](const InSyncSet& set) { return set.members.size() == 1; });
}

InSyncTracker::Call InSyncTracker::NextCall(const std::string& witness, LogEnd committed) {
  Call call{.number = ++last_call_};
  if (offered_.term == 0) return call;
  // CONTROLLER-6: any member of this set may be elected, so each must have all commits.
  RMQ_SIM_ASSERT(std::ranges::includes(Required(), offered_.members));
  RMQ_SIM_ASSERT(std::ranges::includes(complete_, offered_.members));
  const Witness& known = witnesses_[witness];
  call.request = {.type = WitnessRequest::Type::kStore,
                  .in_sync = offered_,
                  .admitted = known.is_admitted ? known.incarnation : 0};
  // CONTROLLER-16. An inherited member may be in the set before it has the set's epoch.
  const bool all_have_epoch = std::ranges::all_of(offered_.members, [&](const std::string& id) {
    return acknowledged_.contains(id) && acknowledged_.at(id) >= offered_.epoch;
  });
  const LogEnd epoch_begin{.term = term_, .epoch = offered_.epoch};
  call.request.in_sync.floor = std::max(committed, all_have_epoch ? epoch_begin : inherited_floor_);
  return call;
}

void InSyncTracker::OnReply(const std::string& witness, uint64_t call_number,
                            const WitnessReply& reply, const Ids& witnesses) {
  RMQ_ASSERT(witnesses.contains(witness));
  RMQ_ASSERT(call_number <= last_call_);
  Witness& known = witnesses_[witness];
  if (reply.record.term > term_ || call_number <= known.last_call) return;
  if (known.incarnation != reply.incarnation) {
    known = {.incarnation = reply.incarnation, .first_seen = last_call_, .epoch_then = last_epoch_};
  }
  const std::optional<InSyncSet>& stored = reply.record.in_sync;
  known.last_call = call_number;
  known.is_empty = !stored.has_value();
  if (stored.has_value() && stored->term == term_ && stored->leader == self_) {
    known.stored_epoch = stored->epoch;
  }
  for (auto& [name, other] : witnesses_) {
    if (other.is_empty && other.incarnation != 0 && MayAdmit(other, witnesses)) {
      other.is_admitted = true;
    }
  }
  Confirm(witnesses);
}

void InSyncTracker::Confirm(const Ids& witnesses) {
  const auto is_confirmed = [&](const InSyncSet& set) {
    const auto storing = std::ranges::count_if(
        witnesses_, [&](const auto& named) { return named.second.stored_epoch >= set.epoch; });
    return set.epoch != 0 && std::cmp_greater(storing, witnesses.size() / 2);
  };
  // A set that was never offered is not confirmed by a later one at a minority.
  const auto offered = std::ranges::find(sets_, offered_);
  if (offered == sets_.end() || !is_confirmed(*offered)) return;
  sets_.erase(sets_.begin(), offered);
  const Ids required = Required();
  std::erase_if(complete_, [&](const std::string& member) { return !required.contains(member); });
  RMQ_ASSERT(has_confirmed_term());
  RMQ_SIM_ASSERT(std::ranges::includes(complete_, confirmed()));
}

// Only a call that was made after `empty` was seen shows what has happened before its loss.
bool InSyncTracker::HaveAllAnswered(const Witness& empty, const Ids& witnesses) const {
  const auto answered = std::ranges::count_if(
      witnesses_, [&](const auto& named) { return named.second.last_call > empty.first_seen; });
  return std::cmp_equal(answered, witnesses.size());
}

// CONTROLLER-12: the witness may have granted a later term, and forgotten it.
bool InSyncTracker::MayAdmit(const Witness& empty, const Ids& witnesses) const {
  Ids knowing;
  for (const auto& [name, other] : witnesses_) {
    if (!other.is_empty && other.last_call > empty.first_seen) knowing.insert(name);
  }
  if (WriteQuorum::MajorityOf(witnesses).IsMetBy(knowing)) return true;
  const auto follows_since = [&](const std::string& member) {
    const auto last = acknowledged_.find(member);
    return member == self_ || (last != acknowledged_.end() && last->second > empty.epoch_then);
  };
  return HaveAllAnswered(empty, witnesses) && std::ranges::all_of(Required(), follows_since);
}

bool InSyncTracker::NeedsEpoch(const Ids& witnesses) const {
  return std::ranges::any_of(witnesses_, [&](const auto& named) {
    const Witness& witness = named.second;
    return witness.is_empty && !witness.is_admitted && witness.epoch_then == last_epoch_ &&
           HaveAllAnswered(witness, witnesses);
  });
}

}  // namespace rmq::raft
