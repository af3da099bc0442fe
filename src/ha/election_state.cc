#include "ha/election_state.h"

#include "base/assert.h"

namespace rmq::ha {

ElectionState::ElectionState(Node& node)
    : node_(node),
      election_(node.identity.member, {.term = node.state.term,
                                       .voted_for = node.state.voted_for,
                                       .integrity = node.integrity,
                                       .leader_voters = node.state.leader_voters}),
      role_scope_(std::in_place) {
  node.election = this;
  Apply();
}

void ElectionState::Apply() {
  const raft::HardState& now = election_.hard_state();
  ReplicaState& state = node_.state;
  // DLEDGER-1: the term only grows, and a member votes once in a term.
  RMQ_ASSERT(now.term >= state.term);
  RMQ_ASSERT(now.term > state.term || state.voted_for.empty() || now.voted_for == state.voted_for);
  state.term = now.term;
  state.voted_for = now.voted_for;
  node_.integrity = now.integrity;
  state.leader_voters = now.leader_voters;
  if (node_.leads && !election_.leads()) node_.StepDown();
  if (role_term_and_leader_ != std::pair(now.term, election_.leader())) role_scope().Cancel();
}

void ElectionState::OnTerm(int64_t term) {
  Change([&](raft::Election& election) { election.OnTerm(term); });
}

void ElectionState::ForgetLeader() {
  Change([](raft::Election& election) { election.ForgetLeader(); });
}

void ElectionState::BeginRole() {
  RMQ_ASSERT(!stop_.cancelled());  // The next scope would not be cancelled.
  role_scope_.emplace();
  role_term_and_leader_ = {election_.term(), election_.leader()};
}

void ElectionState::FollowInTerm(int64_t term) {
  if (role_scope().cancelled() || term <= election_.term()) return;
  role_term_and_leader_.first = term;
  Change([&](raft::Election& election) { election.OnLeader(term, role_term_and_leader_.second); });
}

void ElectionState::Stop() {
  stop_.Cancel();
  role_scope().Cancel();
}

raft::LogEnd ElectionState::OwnLogEnd() const {
  const int64_t offset = node_.log.written().value;
  if (node_.state.epochs.empty()) return {.term = node_.term_without_epochs, .offset = offset};
  const Epoch& last = node_.state.epochs.back();
  return {.term = last.term, .epoch = last.number, .offset = offset};
}

}  // namespace rmq::ha
