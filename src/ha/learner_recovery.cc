#include "ha/learner_recovery.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/marks.h"
#include "ha/leadership.h"
#include "ha/log_copier.h"
#include "ha/mode.h"
#include "raft/generation.h"
#include "runtime/gate.h"

namespace rmq::ha {
namespace {

// The learner may be at another site, and may have to read its log from the disk.
constexpr seconds kLearnerCopyTimeout{10};

int64_t EndOfKnownCommits(const Node& node) {
  return std::min(node.commit_mark.EndIn(node.state.epochs), node.log.written().value);
}

}  // namespace

void LearnerRecovery::DescribeCommits(Reply& reply) const {
  // A master that is alone marks its whole epoch (HA-121), and commits only what it has synced.
  reply.committed = std::min(EndOfKnownCommits(node_), node_.store.Stats().flushed_offset.value);
}

void LearnerRecovery::HearLearners(Context& ctx, const std::vector<raft::Peer>& others) {
  if (has_ended_ || node_.state.epochs.empty() || node_.host.AcceptsLoss()) return;
  if (!has_lost_commits_ && node_.mode->IsLearner(node_.OwnEntry())) return;
  Context stoppable = ctx.WithCancellation(election_.role_scope());
  runtime::TaskGroup group(stoppable);
  for (const RosterEntry& member : node_.mode->ExpectedReplicas()) {
    const auto peer = std::ranges::find(others, member.name(), &raft::Peer::id);
    if (peer == others.end() || peer->address.empty() || !node_.mode->IsLearner(member)) continue;
    group.Spawn("hear learner", [this, member, learner = *peer](Context& own) {
      Request request = node_.MakeRequest(RequestType::kDescribe);
      request.recipient = learner.id;
      const Result<Reply> reply = node_.CallOnce(own, learner.address, request, kLeaderLease);
      if (!reply.has_value() || has_ended_) return;
      if (source_.has_value() && source_->peer.id == learner.id) source_.reset();
      const std::optional<raft::LogEnd> committed = CommitsToRecover(*reply);
      if (!committed.has_value() || (source_.has_value() && source_->committed > *committed))
        return;
      source_ = {.peer = learner, .description = member.Describe(), .committed = *committed};
    });
  }
  group.Wait();
}

// Empty: the described log has no commit that this one lacks, or it must not replace this one.
std::optional<raft::LogEnd> LearnerRecovery::CommitsToRecover(const Reply& described) const {
  const History& log = described.log;
  const raft::LogEnd own = election_.OwnLogEnd();
  const raft::LogEnd committed = EndOfRecords(log.epochs, std::min(described.committed, log.end));
  if (committed <= own || node_.IsForeign(GroupIdOf(log.epochs)) || described.term > kMaxTerm ||
      raft::GenerationOf(log.last().term) != raft::GenerationOf(own.term)) {
    return std::nullopt;
  }
  // After a restore that stayed unseen, each of the two logs has commits of its own.
  const std::optional<CommonPrefix> common = FindCommonPrefix(node_.history(), log);
  if (common.has_value() && common->end < EndOfKnownCommits(node_)) return std::nullopt;
  return committed;
}

bool LearnerRecovery::ConfirmVictory() {
  RMQ_ASSERT(election_->leads());
  if (!is_behind_source()) {
    // HA-26: the learner may have lacked the last commits, whatever the voters say of their logs.
    if (has_lost_commits_) {
      election_.ChangeIntegrity([](raft::LogIntegrity& integrity) { integrity.Suspect(); });
    }
    return true;
  }
  RMQ_ASSERT(source_.has_value());
  RMQ_REACHED("ha: an elected member lacks commits that a learner has");
  has_lost_commits_ = true;
  election_.ForgetLeader();
  if (!node_.integrity.is_suspect()) {
    node_.WentBack(fmt::format("it has won an election, although {} has commits that it lacks",
                               source_->description));
  }
  return false;
}

Result<void> LearnerRecovery::Copy(Context& ctx) {
  RMQ_ASSERT(source_.has_value());
  const Source source = *source_;
  const Result<void> copied = CopyFrom(ctx, source.peer.address);
  if (!copied.has_value()) {
    return Fail(WithContext(
        copied.error(),
        fmt::format("the voters have lost messages that the learner {} has. Start that learner, "
                    "or {}. The copy has failed",
                    source.description, store::kAcceptDataLossHint)));
  }
  source_.reset();
  RMQ_LOG(node_.runtime.log(), kWarn, "ha", "the log up to {} was recovered from the learner {}",
          node_.log.written().value, source.description);
  return {};
}

Result<void> LearnerRecovery::CopyFrom(Context& ctx, const std::string& address) {
  LogCopier copier(node_, election_.role_scope(), LogCopier::Purpose::kRecover,
                   kLearnerCopyTimeout);
  RMQ_TRY(copier.Connect(ctx, address));
  if (!CommitsToRecover(copier.described()).has_value()) {
    source_.reset();
    return Fail(ErrorCode::kUnavailable, "its log has changed");
  }
  // A log has no epoch of a later term than its member. A new term ends this role.
  election_.OnTerm(copier.described().term);
  if (election_.role_scope().cancelled()) return Fail(ErrorCode::kCancelled);
  RMQ_TRY(copier.Match(ctx));
  while (!copier.caught_up()) RMQ_TRY(copier.Step(ctx));
  return node_.store.Sync(ctx);
}

void LearnerRecovery::End() {
  has_ended_ = true;
  has_lost_commits_ = false;
  source_.reset();
}

}  // namespace rmq::ha
