#include "raft/model_cluster.h"

#include <algorithm>
#include <span>
#include <utility>

#include "base/hash.h"

namespace rmq::raft {
namespace {

constexpr size_t kMostDelayed = 8;
constexpr size_t kMostOvertaken = 3;
constexpr size_t kStepsPerSiteOperation = 40;

ModelJudge::Tolerance ToleranceOf(const ModelCluster::Shape& shape) {
  if (shape.restores == ModelCluster::Restores::kAny) return ModelJudge::Tolerance::kSavedLoss;
  return shape.lacking > 1 || shape.forces ? ModelJudge::Tolerance::kRecordedLoss
                                           : ModelJudge::Tolerance::kNoLoss;
}

}  // namespace

ModelCluster::ModelCluster(const Shape& shape, uint64_t seed)
    : shape_(shape),
      random_(seed << 32),
      judge_(ToleranceOf(shape), [this](const ModelEntry& entry) {
        return std::ranges::any_of(members_, [&](const Member& member) {
          return std::ranges::count(member.log, entry) > 0;
        });
      }) {
  for (size_t i = 0; i < shape.members; ++i) first_ids_.insert("m" + std::to_string(i));
  for (const std::string& id : first_ids_) {
    const int site = members_.size() + shape.far_members < shape.members ? 0 : 1;
    if (site == 0) first_home_.voter_bits |= static_cast<uint8_t>(1U << members_.size());
    Member& member =
        members_.emplace_back(Member{.id = id, .site = site, .election = Election(id, {})});
    for (const std::string& other : first_ids_) member.roster[other] = {};
    Restart(member);
  }
  const size_t witness_count = shape.witnesses * (shape.far_members > 0 ? 2 : 1);
  for (size_t i = 0; shape.mode == Mode::kController && i < witness_count; ++i) {
    witnesses_["w" + std::to_string(i)] = {.incarnation = ++last_serial_,
                                           .site = i < shape.witnesses ? 0 : 1};
  }
  // A lost disk could take the evidence of a restore with it.
  const bool loses_disks = shape.restores == Restores::kNone || shape.restores == Restores::kAny;
  weather_ = {.steps_per_fault = size_t{20} << Draw(4),
              .turns_per_campaign = size_t{6} << Draw(4),
              .messages_per_delay = size_t{3} << Draw(4),
              .members_lose_disks = loses_disks && shape.far_members == 0 && Draw(4) == 0,
              .witnesses_lose_disks = loses_disks && Draw(2) == 0};
}

LogEnd ModelCluster::Member::end() const {
  if (log.empty()) return {};
  return {.term = log.back().term, .epoch = log.back().epoch, .offset = std::ssize(log)};
}

LogEnd ModelCluster::Member::EndOfRecords(size_t count) const {
  count = std::min(count, log.size());
  while (count > 0 && log[count - 1].begins_epoch()) --count;
  if (count == 0) return {};
  const ModelEntry& last = log[count - 1];
  return {.term = last.term, .epoch = last.epoch, .offset = static_cast<int64_t>(count)};
}

// A member without a log is of no group yet, and its roster does not count.
Sighting ModelCluster::Member::SightingOf(const Member& other) const {
  const auto entry = roster.find(other.id);
  return log.empty() || entry == roster.end() ? Sighting{} : entry->second;
}

MemberReport ModelCluster::Member::Report() const {
  return {.id = id,
          .term = election.term(),
          .is_master = is_master && OwnsTerm(election.hard_state()) && election.term() > 0,
          .is_intact = log_intact()};
}

size_t ModelCluster::Draw(size_t below) {
  return MixBits(++random_) % below;
}

void ModelCluster::Step() {
  if (shape_.restores != Restores::kNone) BackUpOrRestore();
  Member& member = members_[Draw(members_.size())];
  if (Draw(weather_.steps_per_fault) == 0) {
    Fault();
  } else if (shape_.far_members > 0 && Draw(kStepsPerSiteOperation) == 0) {
    OperateSites(member);
  } else if (!delayed_.empty() && Draw(40) == 0) {
    TakeOne(delayed_, delayed_.size())();
  } else if (!in_flight_.empty() && Draw(5) != 0) {
    TakeOne(in_flight_, kMostOvertaken)();
  } else if (member.election.leads()) {
    Lead(member);
  } else if (Draw(weather_.turns_per_campaign) == 0) {
    Campaign(member);
  }
}

// --- messages ---

void ModelCluster::Send(std::function<void()> arrival) {
  const bool is_delayed = Draw(weather_.messages_per_delay) == 0;
  const bool is_doubled = Draw(30) == 0;
  if (delayed_.size() == kMostDelayed) TakeOne(delayed_, kMostDelayed);
  if (is_delayed || is_doubled) delayed_.push_back(arrival);
  if (!is_delayed) in_flight_.push_back(std::move(arrival));
}

void ModelCluster::SendTo(Member& member, std::function<void()> arrival) {
  Send([&member, process = member.process, arrival = std::move(arrival)] {
    if (member.process == process) arrival();
  });
}

// Removes one of the first `among` messages.
std::function<void()> ModelCluster::TakeOne(Messages& messages, size_t among) {
  const auto chosen =
      messages.begin() + static_cast<std::ptrdiff_t>(Draw(std::min(among, messages.size())));
  std::function<void()> arrival = std::move(*chosen);
  messages.erase(chosen);
  return arrival;
}

void ModelCluster::CallWitness(Member& caller, const std::string& witness,
                               const WitnessRequest& request,
                               std::function<void(const WitnessReply&)> on_reply) {
  if (caller.lost_witnesses.contains(witness)) return;
  Send([this, &caller, witness, request, process = caller.process, on_reply = std::move(on_reply)] {
    Witness& called = witnesses_.at(witness);
    called.record = ApplyAtWitness(called.record, called.incarnation, request);
    if (caller.process != process) return;
    SendTo(caller, [&caller, on_reply, reply = WitnessReply{called.record, called.incarnation}] {
      caller.election.OnTerm(reply.record.term);
      on_reply(reply);
    });
  });
}

// ROLE-10.
void ModelCluster::Hear(Member& member, const Sighting& seen) {
  if (member.election.leads() || member.log.empty()) return;
  const Setback setback =
      CompareWithSighting(member.starts, member.election.integrity(), member.end(), seen);
  if (setback != Setback::kNone) WentBack(member);
}

void ModelCluster::WentBack(Member& member) {
  RaiseAlarm();
  member.election.OnWentBack();
  member.campaign.reset();
  member.knows_term = false;
}

// After a loss of commits, a log may be shorter than it was seen to be without any restore.
void ModelCluster::RaiseAlarm() {
  ++alarm_count_;
  if (!has_restored_ && !shape_.takes_over &&
      ToleranceOf(shape_) == ModelJudge::Tolerance::kNoLoss) {
    judge_.Report("an alarm has no cause");
  }
}

// --- a leader and its followers ---

void ModelCluster::Lead(Member& leader) {
  const size_t kind = Draw(10);
  Member& other = members_[Draw(members_.size())];
  if (kind < 2) {
    Write(leader);
  } else if (kind < 6 || !leader.tracker.has_value()) {
    if (&other != &leader && Connect(leader, other)) Copy(leader, other);
  } else if (kind < 9) {
    const std::string witness =
        "w" + std::to_string((leader.site * shape_.witnesses) + Draw(shape_.witnesses));
    const InSyncTracker::Call call =
        leader.tracker->NextCall(witness, leader.EndOfRecords(leader.committed));
    CallWitness(leader, witness, call.request,
                [this, &leader, witness, number = call.number](const WitnessReply& reply) {
                  if (!leader.election.leads() || !leader.tracker.has_value()) return;
                  leader.tracker->OnReply(witness, number, reply, WitnessesOf(leader));
                });
  } else {
    ChangeInSyncSet(leader);
  }
  Commit(leader);
  if (leader.election.leads()) HandOverToOtherSite(leader, other);
}

// CONTROLLER-10, CONTROLLER-17. The record of a loss comes before any message.
void ModelCluster::Write(Member& leader) {
  const std::optional<InSyncTracker>& tracker = leader.tracker;
  if (tracker.has_value() && !tracker->has_confirmed_term()) return;
  if (tracker.has_value() && tracker->newest().size() < shape_.min_in_sync) return;
  if (HomeOf(leader).first_term > leader.election.term() && Draw(8) != 0) return;
  const bool is_of_loss =
      leader.has_unrecorded_loss() && !std::exchange(leader.has_written_loss, true);
  leader.log.push_back(
      {.term = leader.election.term(),
       .epoch = leader.log.back().epoch,
       .serial = ++last_serial_,
       .kind = is_of_loss ? ModelEntry::Kind::kLossRecord : ModelEntry::Kind::kMessage,
       .home = HomeOf(leader)});
  if (tracker.has_value() && tracker->MustSync()) leader.synced = leader.log.size();
  // A takeover may leave a sole voter, whose commits would not survive a power cut otherwise.
  if (shape_.mode == Mode::kDLedger && QuorumOf(leader).count == 1)
    leader.synced = leader.log.size();
}

void ModelCluster::BeginEpoch(Member& leader, ModelEntry::Kind kind, int64_t skipped_numbers) {
  const int64_t epoch = leader.end().epoch + 1 + skipped_numbers;
  leader.log.push_back({.term = leader.election.term(),
                        .epoch = epoch,
                        .serial = ++last_serial_,
                        .kind = kind,
                        .home = HomeOfTerm(leader)});
  leader.synced = leader.log.size();
  leader.proposes = false;
  if (leader.tracker.has_value()) leader.tracker->OnEpochBegun(epoch);
}

// The rules allow any set at any time, but none shrinks below minInSyncReplicas.
void ModelCluster::ChangeInSyncSet(Member& leader) {
  if (!leader.tracker.has_value()) return;
  if (leader.proposes) {
    BeginEpoch(leader, ModelEntry::Kind::kEpoch);
    return;
  }
  if (leader.tracker->is_changing() && Draw(4) != 0) return;
  Ids members = {leader.id};
  for (const Member& other : members_) {
    if (other.site != leader.site) continue;
    if (leader.roster.contains(other.id) && Draw(3) != 0) members.insert(other.id);
  }
  if (members.size() < std::min(shape_.min_in_sync, leader.tracker->newest().size())) return;
  leader.tracker->Propose(std::move(members));
  leader.proposes = true;
}

// Returns whether `follower` may copy the log now.
bool ModelCluster::Connect(Member& leader, Member& follower) {
  const int64_t term = leader.election.term();
  if (!Reaches(leader, follower)) return false;
  if (follower.election.term() == term && follower.election.leads()) return false;
  if (shape_.mode == Mode::kMasterSlave) {
    // A master follows no other until it is fenced.
    if (Fence(follower.election, term)) follower.is_master = false;
    if (follower.is_master) return false;
    GiveTermAway(follower.election);
    if (Fence(leader.election, follower.election.term())) leader.is_master = false;
  }
  follower.election.OnLeader(term, leader.id);
  leader.election.OnTerm(follower.election.term());
  if (!leader.election.leads()) return false;
  if (leader.tracker.has_value() && !leader.tracker->has_confirmed_term()) return false;
  Hear(follower, leader.SightingOf(follower));
  return shape_.mode == Mode::kController || follower.knows_term || LearnTerm(follower);
}

// DLEDGER-6. A slave with a new disk finds its master at the NameServers.
bool ModelCluster::LearnTerm(Member& member) {
  const int64_t term = member.election.term();
  Ids answered;
  for (const Member& other : members_) {
    if (&other == &member || Draw(4) == 0) continue;
    answered.insert(other.id);
    member.election.OnTerm(other.election.term());
  }
  member.election.OnTerm(registered_term_);
  if (shape_.mode == Mode::kMasterSlave) GiveTermAway(member.election);
  member.knows_term =
      member.election.term() == term && WriteQuorum::MajorityOf(first_ids_).IsMetBy(answered);
  return member.knows_term;
}

// One connection, from its first fetch to its end.
void ModelCluster::Copy(Member& leader, Member& follower) {
  ++follower.process;
  follower.campaign.reset();
  leader.roster[leader.id] = {.started = leader.starts.current()};
  leader.roster[follower.id] = {.started = follower.starts.current()};
  follower.roster = leader.roster;
  CopyEntries(leader, follower, Draw(2) == 0 ? Draw(3) : SIZE_MAX);
  Apply(follower, std::min(leader.committed, follower.log.size()));
  follower.roster[leader.id].committed = follower.EndOfRecords(follower.committed);
  if (follower.log.size() == leader.log.size()) {
    if (!follower.log_intact()) follower.synced = follower.log.size();
    follower.election.OnCaughtUp();
    if (leader.election.term() == judge_.last_term() && judge_.HasAllCommits(follower.log)) {
      follower.is_restored = false;
    }
  }
  SendTo(leader, [this, &leader, id = follower.id, end = follower.end()] {
    OnAcknowledgement(leader, id, end);
  });
}

// HA-120: saves and cuts what `source` lacks. Then appends up to `count` entries.
void ModelCluster::CopyEntries(const Member& source, Member& member, size_t count) {
  Log& log = member.log;
  const auto cut = std::ranges::mismatch(log, source.log).in1;
  judge_.OnSaved({cut, log.end()});
  log.erase(cut, log.end());
  member.synced = std::min(member.synced, log.size());
  member.committed = std::min(member.committed, log.size());
  for (; count > 0 && log.size() < source.log.size(); --count) {
    const ModelEntry& entry = source.log[log.size()];
    if (entry.kind == ModelEntry::Kind::kEpochAfterLoss) {
      member.election.integrity().FollowLoss(std::ssize(log));
    }
    log.push_back(entry);
    if (entry.begins_epoch()) member.synced = log.size();
  }
}

void ModelCluster::OnAcknowledgement(Member& leader, const std::string& id, LogEnd end) {
  if (!leader.election.leads() || end.term != leader.election.term() ||
      end.epoch != leader.log.back().epoch) {
    return;
  }
  size_t& count = leader.acknowledged[id];
  count = std::max(count, static_cast<size_t>(end.offset));
  if (leader.tracker.has_value()) leader.tracker->OnEpochAcknowledged(id, end.epoch);
  Commit(leader);
  leader.roster[id].committed = leader.EndOfRecords(std::min(count, leader.committed));
}

WriteQuorum ModelCluster::QuorumOf(const Member& leader) const {
  if (leader.tracker.has_value()) return WriteQuorum::AllOf(leader.tracker->Required());
  if (shape_.mode == Mode::kDLedger) {
    return WriteQuorum::MajorityOf(IdsOf(HomeOf(leader).voter_bits));
  }
  return {.members = first_ids_, .count = shape_.copies, .master = leader.id};
}

void ModelCluster::Commit(Member& leader) {
  if (!leader.election.leads()) return;
  if (leader.tracker.has_value() && !leader.tracker->has_confirmed_term()) return;
  const WriteQuorum quorum = QuorumOf(leader);
  std::vector<size_t> ends;
  for (const std::string& id : quorum.members) {
    ends.push_back(id == leader.id ? leader.log.size() : leader.acknowledged[id]);
  }
  std::ranges::sort(ends, std::greater());
  const size_t count = ends[quorum.count - 1];
  if (count <= leader.committed) return;
  judge_.OnCommit(leader.election.term(), leader.log, count, leader.has_unrecorded_loss());
  Apply(leader, count);
  if (leader.election.term() == judge_.last_term()) leader.is_restored = false;
}

// A committed record of a loss covers the losses in front of it, but none of a later term.
void ModelCluster::Apply(Member& member, size_t committed) {
  for (; member.committed < committed; ++member.committed) {
    const ModelEntry& entry = member.log[member.committed];
    if (entry.kind != ModelEntry::Kind::kLossRecord) continue;
    const auto behind = std::span(member.log).subspan(member.committed);
    if (std::ranges::count(behind, ModelEntry::Kind::kEpochAfterLoss, &ModelEntry::kind) == 0) {
      member.election.integrity().LossRecorded();
    }
  }
}

}  // namespace rmq::raft
