#include "raft/witness.h"

#include <utility>

#include "base/assert.h"

namespace rmq::raft {
namespace {

// CONTROLLER-2.
void GrantOnce(WitnessRecord& record, int64_t term, const std::string& member) {
  if (term <= record.term) return;
  record.term = term;
  record.voted_for = member;
}

}  // namespace

bool InSyncSet::IsLaterThan(const InSyncSet& other) const {
  return std::pair(term, epoch) > std::pair(other.term, other.epoch);
}

bool RaiseFloor(WitnessRecord& record, const WitnessRequest& request) {
  if (request.type != WitnessRequest::Type::kStore || !record.in_sync.has_value()) return false;
  InSyncSet raised = *record.in_sync;
  raised.floor = request.in_sync.floor;
  if (raised != request.in_sync || raised.floor <= record.in_sync->floor) return false;
  record.in_sync = std::move(raised);
  return true;
}

WitnessRecord ApplyAtWitness(WitnessRecord record, int64_t incarnation,
                             const WitnessRequest& request) {
  RMQ_ASSERT(incarnation != 0);
  if (request.type == WitnessRequest::Type::kVote) {
    GrantOnce(record, request.term, request.candidate);
  }
  if (request.type != WitnessRequest::Type::kStore) return record;
  if (RaiseFloor(record, request)) return record;
  const InSyncSet& offered = request.in_sync;
  if (offered.term < record.term) return record;
  if (record.in_sync.has_value() && !offered.IsLaterThan(*record.in_sync)) return record;
  if (!record.in_sync.has_value() && request.admitted != incarnation) return record;
  GrantOnce(record, offered.term, offered.leader);
  record.in_sync = offered;
  RMQ_ASSERT(record.term == offered.term);
  return record;
}

}  // namespace rmq::raft
