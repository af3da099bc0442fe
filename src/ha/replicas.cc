#include "ha/replicas.h"

#include <algorithm>
#include <functional>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/sim_assert.h"
#include "ha/commit_rule.h"

namespace rmq::ha {

using store::Writing;

// AwaitCopies does not wait for a replica that has been silent for this long.
constexpr seconds kReplicaTimeout{2};
constexpr seconds kSilentReplicaAfter{4};

namespace {

// HA-1. A slave that restarts with another brokerId or address has another name, and its old
// connection may still be open. False: `slave` is such an old connection.
bool ReplaceOldConnections(std::map<std::string, Replicas::Replica>& table,
                           const Replicas::Replica& slave) {
  const auto has_its_address = [&](const Replicas::Replica& other) {
    return other.member.address == slave.member.address && other.peer.ip == slave.peer.ip;
  };
  for (const auto& [name, other] : table) {
    if (other.link == slave.link) return true;
    if (other.link > slave.link && has_its_address(other)) return false;
  }
  // Another slave with the same brokerId comes back with its next report.
  std::erase_if(table, [&](const auto& named) {
    const Replicas::Replica& other = named.second;
    return other.link < slave.link &&
           (has_its_address(other) || other.member.id == slave.member.id);
  });
  return true;
}

}  // namespace

void TransferRate::Record(Tick now, CommitLogOffset end) {
  if (since_.has_value()) {
    const int64_t passed_ms = (now - *since_) / milliseconds(1);
    if (passed_ms < 1000) return;
    bytes_per_second_ = std::max<int64_t>(end - from_, 0) * 1000 / passed_ms;
  }
  since_ = now;
  from_ = end;
}

// Our replicas report four times a second. An idle Java slave reports every 5 s, and its connection
// ends after haHousekeepingInterval.
bool Replicas::Replica::IsSilent(Tick now) const {
  return !java && now - heard > kSilentReplicaAfter;
}

void Replicas::Require(raft::WriteQuorum quorum) {
  RMQ_ASSERT(quorum.count >= 1);
  RMQ_SIM_ASSERT(quorum.count <= quorum.members.size());
  quorum_ = std::move(quorum);
  Update();
}

void Replicas::BeginEpoch(raft::WriteQuorum quorum) {
  for (auto& [name, replica] : replicas_) replica.in_epoch = false;
  Require(std::move(quorum));
}

void Replicas::Open() {
  open_ = true;
  Update();
}

void Replicas::Close() {
  open_ = false;
  log_.SetWriting(Writing::kRefused);
}

void Replicas::Report(const std::string& name, const Replica& replica) {
  if (!rule_->HasStableNames() && !ReplaceOldConnections(replicas_, replica)) return;
  const bool is_new = !replicas_.contains(name);
  Replica& known = replicas_[name];
  if (known.link > replica.link) return;
  const TransferRate rate = known.rate;
  const CatchUpClock clock = known.clock;
  const std::optional<Tick> caught_up_at = known.caught_up_at;
  const bool kept_up = known.keeps_up;
  const CommitLogOffset catch_up_end =
      is_new || known.link < replica.link ? log_.held() : known.catch_up_end;
  RMQ_ASSERT(replica.end <= log_.offered());
  known = replica;
  known.catch_up_end = catch_up_end;
  known.rate = rate;
  known.rate.Record(replica.heard, replica.end);
  known.clock = clock;
  known.clock.Record(replica.heard, log_.held(), replica.end);
  known.caught_up_at = std::max(caught_up_at, known.clock.complete_at());
  known.keeps_up = kept_up;
  ReviewLags(replica.heard);
}

// A replica returns at half of the lag at which it leaves, so that a slow one does not flap.
void Replicas::ReviewLags(Tick now) {
  for (auto& [name, replica] : replicas_) {
    // An idle Java slave reports only every 5 s.
    if (replica.end >= log_.held()) replica.caught_up_at = now;
    const milliseconds limit = MaxLag(options_) / (replica.keeps_up ? 1 : 2);
    replica.keeps_up = replica.caught_up_at.has_value() && now - *replica.caught_up_at < limit &&
                       !replica.IsSilent(now);
  }
  Update();
}

void Replicas::LinkClosed(uint64_t link) {
  std::erase_if(replicas_, [&](const auto& replica) { return replica.second.link == link; });
  Update();
}

bool Replicas::IsInSync(const Replica& replica) const {
  if (!rule_->MayBeInSync(*this, replica)) return false;
  return replica.in_epoch && log_.held() - replica.end < options_.max_gap_not_in_sync;
}

size_t Replicas::CountInSync() const {
  return static_cast<size_t>(
      std::ranges::count_if(replicas_, [&](const auto& named) { return IsInSync(named.second); }));
}

size_t Replicas::Needed() const {
  return rule_->Needed(*this);
}

size_t Replicas::FewestNeeded() const {
  return rule_->FewestNeeded(*this);
}

bool Replicas::IsSpare(const std::string& name) const {
  const auto own = replicas_.find(name);
  if (!open_ || own == replicas_.end()) return false;
  const auto stands_in = [&](const auto& named) {
    const auto& [other_name, other] = named;
    return other_name != name && other.end >= own->second.end && other.in_epoch &&
           rule_->Counts(*this, other_name);
  };
  const size_t needed = Needed();
  return needed > 0 && std::cmp_greater_equal(std::ranges::count_if(replicas_, stands_in), needed);
}

bool Replicas::IsCatchingUp(const Replica& replica) const {
  return replica.end < replica.catch_up_end ||
         log_.held() - replica.end >= options_.max_gap_not_in_sync;
}

Result<void> Replicas::AwaitCopies(Context& ctx, CommitLogOffset end) {
  const auto lags = [&](const auto& named) {
    const Replica& replica = named.second;
    return replica.end < end && IsInSync(replica) && ctx.Now() - replica.heard < kReplicaTimeout;
  };
  while (std::ranges::any_of(replicas_, lags)) RMQ_TRY(updated_.Wait(ctx));
  return {};
}

void Replicas::Update() {
  updated_.NotifyAll();
  if (!open_) return;
  rule_->SetSyncing(*this, log_);
  const size_t needed = Needed();
  if (needed == 0) return log_.SetWriting(Writing::kAlone);
  std::vector<CommitLogOffset> ends;
  for (const auto& [name, replica] : replicas_) {
    RMQ_SIM_ASSERT(replica.end <= log_.offered());
    if (replica.in_epoch && rule_->Counts(*this, name)) ends.push_back(replica.end);
  }
  if (ends.size() >= needed) {
    std::ranges::sort(ends, std::greater());
    const auto has_commit = [&](const auto& named) {
      return named.second.in_epoch && named.second.end >= ends[needed - 1];
    };
    RMQ_SIM_ASSERT(std::cmp_greater_equal(std::ranges::count_if(replicas_, has_commit), needed));
    log_.Confirm(ends[needed - 1]);
  }
  rule_->SetWriting(*this, log_);
}

}  // namespace rmq::ha
