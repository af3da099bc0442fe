#include "ha/node.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/assert.h"
#include "base/buggify.h"
#include "base/marks.h"
#include "base/sim_assert.h"
#include "ha/election_state.h"
#include "ha/mode.h"
#include "ha/replica_file.h"
#include "ha/sites.h"
#include "raft/generation.h"
#include "runtime/log_event.h"

namespace rmq::ha {
namespace {

constexpr seconds kRepairWait{15};
constexpr seconds kFullDiskCounts{10};
constexpr size_t kMostPeerWarnings = 64;  // in a minute
// A new connection with TLS and a secret takes six round trips.
constexpr seconds kTimeoutBetweenSites{3};

// HA-61: a copy of a store must not call the brokers of the cluster that it was taken from.
void MoveTo(const Place& place, ReplicaState& state) {
  state.members.clear();
  for (RosterEntry& entry : state.roster) {
    entry.address = entry.address == state.place.address ? place.address : std::string();
    entry.ha_address.clear();
  }
  state.place = place;
}

}  // namespace

Result<bool> NoteThatLogIsSuspect(Context& ctx, store::PrimaryFile& primary) {
  RMQ_TRY(FoundReplicaState found, ReadReplicaState(ctx, primary));
  const ReplicaState& state = found.state;
  const raft::Configuration* configuration = LastConfiguration(state.epochs);
  const bool is_alone = state.store_id.empty()
                            ? configuration != nullptr && configuration->peers.size() < 2
                            : state.roster.size() < 2;
  if (state.epochs.empty() || is_alone) return false;
  found.integrity.SuspectUntil(0);
  RMQ_TRY(WriteReplicaState(ctx, primary, state, found.integrity));
  return true;
}

Result<void> Node::Load(Context& ctx, store::PrimaryFile& primary, bool starts_as_replica) {
  primary_ = &primary;
  Result<FoundReplicaState> read = ReadReplicaState(ctx, primary);
  if (starts_as_replica && !read.has_value() && read.error().code() == ErrorCode::kCorruption) {
    RMQ_LOG_EVENT(runtime.log(), kWarn, "ha", "store.file-lost",
                  "{}; going on without: the leader has the epochs", read.error().message());
    read = FoundReplicaState{.integrity = raft::LogIntegrity::Suspected(), .is_stored = true};
  }
  RMQ_TRY(FoundReplicaState found, std::move(read));
  state = std::move(found.state);
  integrity = found.integrity;
  saved_integrity_ = primary.state().integrity;
  is_state_stored_ = found.is_stored;
  // The stamp of this start reaches the disk before another member sees it.
  must_write_ = found.is_stored;
  state.starts.Begin(runtime.clock().WallNow().ms);
  commit_mark.Load(ctx, primary.directory());
  RMQ_TRY(saved.Load(ctx, primary.store_root()));
  if (state.place != identity.place) MoveTo(identity.place, state);
  // Place and stamp are no reason to store a state at a broker that has never had a replica.
  saved_ = state;
  // Epochs begin after the end of the log if a truncation was interrupted or the end was lost.
  std::erase_if(state.epochs,
                [&](const Epoch& epoch) { return epoch.begin > log.written().value; });
  return Save(ctx);
}

Result<void> Node::Save(Context& ctx) {
  RMQ_ASSERT(primary_ != nullptr);
  RMQ_TRY(const auto saving, saving_.Lock(ctx));
  log.SetMendingTime(state.epochs.empty() ? seconds(0) : kRepairWait);
  if (state == saved_ && !must_write_) {
    if (integrity == saved_integrity_) return {};
    if (!is_state_stored_) return SaveIntegrityAlone(ctx);
  }
  const raft::LogIntegrity integrity_now = integrity;
  is_state_stored_ = true;
  ReplicaState now = state;
  RMQ_SIM_ASSERT(now.term >= saved_.term);
  // HA-11: the log in front of an epoch is durable before the epoch is.
  RMQ_SIM_ASSERT(now.epochs.empty() || now.epochs == saved_.epochs || saved_.term < 0 ||
                 now.epochs.back().begin <= store.Stats().flushed_offset.value);
  const bool is_new = now != saved_;
  saved_ = {.term = -1};  // Forces the next Save to write: a failed one may have replaced the file.
  RMQ_BUGGIFY_PAUSE(ctx, "ha: the state of a member changes while it is saved");
  const Result<void> written = WriteReplicaState(ctx, *primary_, now, integrity_now);
  // The store of an earlier release starts on a disk that has no room for a primary file.
  if (!written.has_value() && (is_new || written.error().code() != ErrorCode::kNoSpace))
    return Fail(written.error());
  must_write_ = !written.has_value();
  saved_ = std::move(now);
  saved_integrity_ = integrity_now;
  written_.NotifyAll();
  return {};
}

// A full disk needs a broker that starts, and makes space.
Result<void> Node::SaveIntegrityAlone(Context& ctx) {
  const raft::LogIntegrity now = integrity;
  saved_integrity_.reset();
  Result<void> written =
      primary_->Update(ctx, [&](store::PrimaryState& noted) { noted.integrity = now; });
  if (written.has_value()) saved_integrity_ = now;
  if (!written.has_value() && written.error().code() == ErrorCode::kNoSpace) return {};
  return written;
}

Result<void> Node::SaveRoster(Context& ctx) {
  return state.roster == saved_.roster ? Result<void>() : Save(ctx);
}

History Node::history() const {
  return {.epochs = state.epochs, .begin = log.begin().value, .end = log.offered().value};
}

Result<void> Node::BeginEpoch(Context& ctx, EpochChange change) {
  if (!change.home.has_value()) change.home = history().last().home;
  const auto drawn = runtime.random().Draw("ha: epoch", StableHash(identity.member), 1ULL << 52);
  const int64_t id = static_cast<int64_t>(drawn) + 1;
  const Epoch epoch{.term = state.term,
                    .number = history().last().number + 1 + change.skipped_numbers,
                    .id = id,
                    .begin = log.offered().value,
                    .group_id = state.epochs.empty() ? id : GroupIdOf(state.epochs),
                    .after_loss = !leads && integrity.unrecorded_loss().has_value(),
                    .configuration = std::move(change.configuration),
                    .home = std::move(change.home)};
  RMQ_ASSERT(epoch.begin >= history().last().begin);
  RMQ_SIM_ASSERT(epoch.term >= history().last().term);
  RMQ_TRY(log.AwaitOfferedWritten(ctx));
  RMQ_TRY(store.Sync(ctx));
  RMQ_ASSERT(store.Stats().flushed_offset.value >= epoch.begin);  // HA-11
  RMQ_SIM_ASSERT(epoch.number > history().last().number);  // No other epoch has begun meanwhile.
  DropEpochsBefore(state.epochs, log.begin().value, kMostExpiredEpochs);
  state.epochs.push_back(epoch);
  return Save(ctx);
}

void Node::NoteCommits() {
  // Once puts are refused, master/slave counts unconfirmed messages as committed too.
  if (!leads || log.writing() == store::Writing::kRefused) return;
  // A master that waits for no replica marks its whole epoch, so its mark can't lag.
  const bool is_alone = log.writing() == store::Writing::kAlone;
  commit_mark.Raise(state.epochs, is_alone ? INT64_MAX : log.committed().value);
}

// In master/slave the ids change with the roles, so a member is known by its address.
bool Node::IsOwnEntry(const RosterEntry& entry) const {
  return entry.id == identity.member || entry.store_id == identity.member ||
         (entry.store_id.empty() && entry.address == identity.place.address);
}

void Node::Hear(const Sender& sender) {
  if (sender.group_id == 0 || sender.group_id != GroupIdOf(state.epochs)) return;
  // A leader's log is the group's by now. One that is being matched may be short for a moment.
  if (election == nullptr || (*election)->leads() || is_matching) return;
  for (const RosterEntry& entry : sender.roster) {
    if (!IsOwnEntry(entry)) continue;
    const raft::Setback setback =
        raft::CompareWithSighting(state.starts, integrity, election->OwnLogEnd(), entry.seen);
    if (setback == raft::Setback::kMissedStart) {
      WentBack(fmt::format("{} has seen a start of this member that its store does not know",
                           sender.member.address));
    } else if (setback == raft::Setback::kShorterLog) {
      WentBack(fmt::format("{} has seen its log reach offset {}, and now it ends at {}",
                           sender.member.address, entry.seen.committed.offset,
                           log.written().value));
    }
  }
}

void Node::NoteSeen(const std::string& id, int64_t end) {
  const auto entry = std::ranges::find(state.roster, id, &RosterEntry::id);
  if (entry == state.roster.end()) return;
  entry->seen.committed =
      EndOfRecords(state.epochs, std::min(end, commit_mark.EndIn(state.epochs)));
}

void Node::WentBack(std::string_view evidence) {
  RMQ_REACHED("ha: a store has gone back in time");
  RMQ_LOG_EVENT(runtime.log(), kWarn, "ha", "ha.store-went-back",
                "this store is a restored or cloned copy: {}. It counts as having lost messages "
                "until it has copied the log of its replica group",
                evidence);
  state.knows_term = false;  // DLEDGER-6: it has forgotten its later votes.
  election->Change([](raft::Election& own) { own.OnWentBack(); });
}

RosterEntry Node::OwnEntry() const {
  RosterEntry member{.id = fmt::to_string(identity.broker_id),
                     .broker_id = identity.broker_id,
                     .address = identity.place.address,
                     .seen = {.started = state.starts.current()},
                     .site = options.zone,
                     .generation = raft::GenerationOf(state.term),
                     .priority = options.election_priority};
  mode->Introduce(member);
  return member;
}

Sender Node::Introduce() const {
  return {.cluster = identity.place.cluster,
          .group_id = GroupIdOf(state.epochs),
          .member = OwnEntry(),
          .roster = state.roster};
}

bool Node::Follows(const RosterEntry& member) const {
  return std::ranges::any_of(replicas.all(), [&](const auto& named) {
    return named.second.member.id == member.id && !named.second.IsSilent(runtime.clock().Now());
  });
}

bool Node::IsForeign(int64_t group_id) const {
  return group_id != 0 && !state.epochs.empty() && group_id != GroupIdOf(state.epochs);
}

Request Node::MakeRequest(RequestType type) const {
  Request request{
      .type = type, .group = identity.group, .member = identity.member, .term = state.term};
  if (type == RequestType::kFetch) {
    request.registered = host.IsRegistered();
  } else {
    request.sender = Introduce();
  }
  return request;
}

Result<Reply> Node::CallOnce(Context& ctx, std::string_view address, const Request& request,
                             nanoseconds idle_timeout) {
  const auto recipient = std::ranges::find(state.roster, request.recipient, &RosterEntry::name);
  if (recipient != state.roster.end() && recipient->site != options.zone &&
      (mode->IsLearner(*recipient) || mode->IsLearner(OwnEntry()))) {
    idle_timeout = std::max<nanoseconds>(idle_timeout, kTimeoutBetweenSites);
  }
  RMQ_TRY(Link link, authenticator.Connect(ctx, address, idle_timeout));
  RMQ_TRY(Reply reply, link.Call(ctx, request));
  if (reply.sender.has_value()) Hear(*reply.sender);
  return reply;
}

void Node::StepDown() {
  NoteCommits();
  for (const auto& [name, replica] : replicas.all()) NoteSeen(replica.member.id, replica.end.value);
  needs_snapshot = needs_snapshot || leads;
  if (leads) master_lost_at = runtime.clock().Now();
  leads = false;
  replicas.Close();
  replicas.Clear();
}

void Node::WarnOnce(std::string text) {
  if (!text.empty() && text != last_warning_) RMQ_LOG(runtime.log(), kWarn, "ha", "{}", text);
  last_warning_ = std::move(text);
}

void Node::WarnOfPeer(const std::string& text) {
  if (IsNewWarning(text)) RMQ_LOG(runtime.log(), kWarn, "ha", "{}", text);
}

bool Node::IsNewWarning(const std::string& text) {
  const Tick now = runtime.clock().Now();
  std::erase_if(peer_warnings_,
                [&](const auto& logged) { return now - logged.second >= minutes(1); });
  return peer_warnings_.size() < kMostPeerWarnings && peer_warnings_.emplace(text, now).second;
}

// HA-7.
store::Pin Node::OldestNeeded() const {
  using enum store::Pin::Holder;
  store::Pin oldest = leads ? store::Pin{} : store::Pin{.from = source_begin, .holder = kMaster};
  // SPACE-2: a replica that lags must not fill this disk. It can copy the log anew.
  if (log.disk().Plan().is_short) return oldest;
  for (const auto& [name, replica] : replicas.all()) {
    if (IsFar(*this, replica.member)) continue;  // SITE-3
    oldest =
        store::Older(oldest, {.from = replica.end, .holder = kReplica, .name = replica.member.id});
  }
  return oldest;
}

void Node::NoteDiskOf(const std::string& member, bool is_full, Tick now) {
  std::erase_if(full_disks_, [&](const auto& said) {
    return said.first == member || now - said.second >= kFullDiskCounts;
  });
  if (is_full) full_disks_.emplace(member, now);
}

bool Node::HasFullDisk(const std::string& member, Tick now) const {
  const auto said = full_disks_.find(member);
  return said != full_disks_.end() && now - said->second < kFullDiskCounts;
}

}  // namespace rmq::ha
