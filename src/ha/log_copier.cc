#include "ha/log_copier.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/assert.h"
#include "base/buggify.h"
#include "base/marks.h"
#include "base/sim_assert.h"
#include "ha/election_state.h"
#include "ha/log_server.h"
#include "ha/mode.h"
#include "ha/safety_net.h"
#include "raft/generation.h"
#include "runtime/channel.h"
#include "runtime/gate.h"
#include "runtime/log_event.h"
#include "wire/json_bean.h"

namespace rmq::ha {
namespace {

constexpr int64_t kComparedBytes = 1 << 20;
// Below this round-trip time, one fetch at a time gives larger batches and fewer syncs.
constexpr milliseconds kPipeliningRoundTrip{4};
constexpr int64_t kMaxFetchesOfNearSource = 4;
constexpr seconds kProgressInterval{5};
constexpr seconds kSnapshotTimeout{30};
constexpr milliseconds kNotesInterval{200};

}  // namespace

Result<void> RecordAssembler::Add(Context& ctx, Slice bytes) {
  if (bytes.empty()) return {};
  if (partial_record_.empty()) {
    RMQ_TRY(const size_t taken, log_.Append(ctx, bytes));
    partial_record_ = AsText(bytes.subspan(taken));
    return {};
  }
  partial_record_ += AsText(bytes);
  RMQ_TRY(const size_t taken, log_.Append(ctx, AsBytes(partial_record_)));
  partial_record_.erase(0, taken);
  return {};
}

Result<void> RecordAssembler::CheckEnd(int64_t end) const {
  if (partial_record_.empty() || next() < end) return {};
  RMQ_REACHED("ha: a record claims to end after its epoch or its log");
  return Fail(ErrorCode::kCorruption,
              fmt::format("the record at {} claims to end after {}", log_.written().value, end));
}

Result<void> SkipToSourceBegin(Context& ctx, Node& node, int64_t begin) {
  const int64_t end = node.log.written().value;
  if (end >= begin) return {};
  if (end == 0) {
    // META-8: the skipped bytes may hold metadata records, which an equal state id does not cover.
    node.needs_snapshot = true;
    return node.log.BeginAt(ctx, CommitLogOffset{begin});
  }
  return Fail(ErrorCode::kInvalidArgument,
              fmt::format("its log begins at {}, and this one ends at {}; {}", begin, end,
                          kKeepBothStoresAdvice));
}

LogCopier::~LogCopier() {
  node_.source.reset();
  node_.is_matching = false;
  if (node_.master.has_value()) node_.NoteSeen(node_.master->id, committed_at_source_);
  if (std::exchange(node_.master, std::nullopt)) node_.master_lost_at = node_.runtime.clock().Now();
}

Result<void> LogCopier::SendRequest(Context& ctx, Request request) {
  // The source drops a connection that has more.
  RMQ_ASSERT(in_flight_ < kMaxPipelinedFetches);
  request.from_replica = purpose_ == Purpose::kFollow;
  request.epoch_id = described_.log.last().id;
  Context stoppable = ctx.WithCancellation(stop_);
  RMQ_TRY(stoppable.Check());
  ++in_flight_;
  return link_->SendRequest(stoppable, request);
}

Result<Reply> LogCopier::ReceiveReply(Context& ctx) {
  Context stoppable = ctx.WithCancellation(stop_);
  RMQ_TRY(stoppable.Check());
  RMQ_ASSERT(in_flight_ > 0);
  --in_flight_;
  RMQ_TRY(Reply reply, link_->ReceiveReply(stoppable));
  if (reply.roster.has_value()) node_.state.roster = *std::move(reply.roster);
  return reply;
}

Result<Reply> LogCopier::Call(Context& ctx, const Request& request) {
  while (in_flight_ > 0) RMQ_TRY(ReceiveReply(ctx));
  RMQ_TRY(SendRequest(ctx, request));
  return ReceiveReply(ctx);
}

// HA-34. A near source is asked ahead only for bytes that it has. It would hold one more fetch
// until new bytes come, and the acknowledgement of the others would wait for that reply.
size_t LogCopier::FetchesToKeepInFlight(const Request& request) const {
  if (is_far_) return kMaxPipelinedFetches;
  const int64_t reply_bytes = std::min(kMaxFetchBytes, node_.log.file_size());
  const int64_t lag = node_.source->end.value - request.from;
  return static_cast<size_t>(
      std::clamp<int64_t>((lag + reply_bytes - 1) / reply_bytes, 1, kMaxFetchesOfNearSource));
}

Result<Reply> LogCopier::Fetch(Context& ctx, Request request) {
  const size_t wanted = FetchesToKeepInFlight(request);
  // A snapshot may have to follow, and the bytes of each fetch in flight would be dropped.
  const bool may_pipeline = request.in_epoch && has_state_;
  if (!may_pipeline || (wanted == 1 && in_flight_ == 0)) return Call(ctx, request);
  RMQ_SOMETIMES("ha: a far replica pipelines its fetches", is_far_);
  RMQ_SOMETIMES("ha: a near replica that lags pipelines its fetches", !is_far_);
  request.pipelined = true;
  if (request.notes.has_value() && in_flight_ >= wanted) sent_notes_.reset();
  while (in_flight_ < wanted) RMQ_TRY(SendRequest(ctx, request));
  return ReceiveReply(ctx);
}

Result<void> LogCopier::Connect(Context& ctx, const std::string& address) {
  address_ = address;
  {
    Context stoppable = ctx.WithCancellation(stop_);
    RMQ_TRY(link_, node_.authenticator.Connect(stoppable, address, idle_timeout_));
  }
  is_far_ = link_->round_trip() >= kPipeliningRoundTrip;
  RMQ_TRY(described_, Call(ctx, node_.MakeRequest(RequestType::kDescribe)));
  if (described_.sender.has_value()) node_.Hear(*described_.sender);
  if (described_.file_size != node_.log.file_size()) {
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("mappedFileSizeCommitLog is {} there and {} here", described_.file_size,
                            node_.log.file_size()));
  }
  return {};
}

// HA-12.
Result<void> LogCopier::Match(Context& ctx) {
  RMQ_ASSERT(!node_.leads);
  RMQ_TRY(node_.log.Settle(ctx));
  const History own = node_.history();
  std::optional<CommonPrefix> common = FindCommonPrefix(own, described_.log);
  if (!common.has_value()) {
    RMQ_TRY(common, CompareWithoutEpochs(ctx, own));
  }
  // HA-120. What lies in front of the common end is at the source, or has expired there.
  if (const int64_t from = std::max(common->end, own.begin); from < own.end) {
    RMQ_TRY(SaveBeforeCut(ctx, node_, from));
  }
  node_.is_matching = true;
  const bool has_expired = common->end < std::max(own.begin, described_.log.begin);
  if (has_expired && own.end > 0 && MayDropLog(own)) {
    RMQ_REACHED("ha: a replica copies the log anew");
    RMQ_LOG_EVENT(
        node_.runtime.log(), kWarn, "ha", "ha.log-copied-anew",
        "retention has removed the end of what this log shares with that of {}: all of that "
        "log is copied anew",
        address_);
    if (purpose_ == Purpose::kFollow) {
      node_.election->Change([](raft::Election& election) { election.OnLogDropped(); });
    }
    RMQ_TRY(node_.Save(ctx));
    common = CommonPrefix{.epoch_count = 0, .end = 0};
  } else if (common->end < own.end) {
    RMQ_REACHED("ha: a log that differs from its master's is truncated");
  }
  const bool follows =
      purpose_ == Purpose::kFollow && (common->end == 0 || common->end >= described_.log.begin);
  if (follows && described_.sender.has_value()) node_.master = described_.sender->member;
  RMQ_ASSERT(common->epoch_count <= node_.state.epochs.size());
  RMQ_SIM_ASSERT(common->end <= own.end);
  if (common->end < own.end) RMQ_TRY(Truncate(ctx, *common));
  node_.state.epochs.resize(common->epoch_count);
  RMQ_SIM_ASSERT(node_.state.epochs.empty() ||
                 node_.state.epochs.back().begin <= node_.log.written().value);
  if (follows) node_.state.copied_group_id = GroupIdOf(described_.log.epochs);
  RMQ_TRY(node_.Save(ctx));
  RMQ_TRY(node_.log.MatchDeletions(ctx, described_.deletions, described_.log.begin));
  RMQ_TRY(SkipToSourceBegin(ctx, node_, described_.log.begin));
  RMQ_SIM_ASSERT(node_.log.written().value >= described_.log.begin);
  if (node_.log.begin().value > 0) RMQ_TRY(CopyExpiredQueues(ctx));
  node_.source = {
      .address = address_, .end = CommitLogOffset{described_.log.end}, .heard = ctx.Now()};
  node_.source_begin = std::min(node_.source_begin, CommitLogOffset{described_.log.begin});
  node_.WarnOnce({});
  progress_logged_ = ctx.Now();
  RMQ_LOG(node_.runtime.log(), kInfo, "ha", "copying the log of {} from {} on; it ends at {}",
          address_, node_.log.written().value, described_.log.end);
  return {};
}

// HA-16: only a log of the source's own group has nothing that the source did not have once.
bool LogCopier::MayDropLog(const History& own) const {
  if (!node_.log.has_messages() || FindCommonPrefix(own, described_.log).has_value()) return true;
  const int64_t group_id = own.epochs.empty() ? node_.state.copied_group_id : GroupIdOf(own.epochs);
  return group_id != 0 && group_id == GroupIdOf(described_.log.epochs);
}

// HA-17.
Result<void> LogCopier::CopyExpiredQueues(Context& ctx) {
  RMQ_TRY(const Reply reply, Call(ctx, node_.MakeRequest(RequestType::kQueueEnds)));
  if (reply.log.begin > node_.log.written().value) {
    return Fail(ErrorCode::kUnavailable, "more of its log has expired meanwhile");
  }
  RMQ_TRY(const auto expired, wire::FromJson<ExpiredQueues>(reply.body));
  return node_.log.AddExpiredQueues(ctx, expired.ends);
}

// HA-13. Without a common epoch, the logs are compared by a checksum of this log's last bytes.
Result<CommonPrefix> LogCopier::CompareWithoutEpochs(Context& ctx, const History& own) {
  const History& other = described_.log;
  const int64_t end = node_.mode->EndToCompare(own);
  const auto unrelated = [&]() -> Result<CommonPrefix> {
    if (!node_.log.has_messages()) return CommonPrefix{.epoch_count = 0, .end = own.begin};
    RMQ_REACHED("ha: two logs have no history in common");
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("its log (from {} on) is unrelated to this one ({} to {}); {}",
                            other.begin, own.begin, own.end, kKeepBothStoresAdvice));
  };
  // SITE-14: retention has removed the epoch at which the takeover has parted the two logs.
  if (raft::GenerationOf(own.last().term) < raft::GenerationOf(other.last().term) &&
      !own.epochs.empty() && GroupIdOf(own.epochs) == GroupIdOf(other.epochs)) {
    return CommonPrefix{.epoch_count = 0, .end = 0};
  }
  if (end > other.end) return unrelated();
  const int64_t from = std::max({own.begin, other.begin, end - kComparedBytes});
  if (from < end) {
    Request request = node_.MakeRequest(RequestType::kChecksum);
    request.from = from;
    request.until = end;
    RMQ_TRY(const Reply reply, Call(ctx, request));
    RMQ_TRY(const uint32_t checksum, ChecksumOf(ctx, node_.log, from, end));
    if (reply.checksum != checksum) return unrelated();
  }
  return CommonPrefix{.epoch_count = 0, .end = end};
}

Result<void> LogCopier::Truncate(Context& ctx, const CommonPrefix& common) {
  RMQ_LOG(node_.runtime.log(), kWarn, "ha",
          "this log differs from that of {} from {} on: its last {} bytes are removed", address_,
          common.end, node_.log.written().value - common.end);
  {
    Context stoppable = ctx.WithCancellation(stop_);
    RMQ_TRY(node_.role_sessions.Revoke(stoppable));
  }
  if (purpose_ == Purpose::kRecover) {
    // HA-21: if the recovery is interrupted, the master must not serve the truncated log.
    node_.election->ChangeIntegrity(
        [&](raft::LogIntegrity& integrity) { integrity.SuspectUntil(described_.log.end); });
    RMQ_TRY(node_.Save(ctx));
  }
  RMQ_BUGGIFY_PAUSE(ctx, "ha: a replica cuts its log late");
  RMQ_TRY(node_.host.LogWillBeCut(ctx));
  RMQ_ASSERT(!node_.leads);  // A master only appends to its log.
  RMQ_ASSERT(node_.truncation_count % 2 == 0);
  node_.copy_clock = {};
  ++node_.truncation_count;
  const Result<void> truncated = node_.store.TruncateTo(ctx, CommitLogOffset{common.end});
  ++node_.truncation_count;
  return truncated;
}

// HA-11: an epoch is saved after the bytes before it are synced, and before its own are appended.
Result<void> LogCopier::AdoptEpochs(Context& ctx) {
  const std::vector<Epoch>& epochs = described_.log.epochs;
  size_t count = adopted_.value_or(0);
  while (count < epochs.size() && epochs[count].begin <= node_.log.written().value) ++count;
  if (adopted_ == count) return {};
  RMQ_TRY(node_.log.Settle(ctx));
  RMQ_TRY(node_.store.Sync(ctx));
  RMQ_BUGGIFY_PAUSE(ctx, "ha: a replica adopts an epoch late");
  // HA-26: this member may lead before it has the record of the loss.
  const auto adopted = std::span(epochs).first(count);
  const bool is_at_loss = std::ranges::any_of(adopted, [&](const Epoch& epoch) {
    return epoch.after_loss && epoch.begin == node_.log.written().value &&
           std::ranges::count(node_.state.epochs, epoch.id, &Epoch::id) == 0;
  });
  if (is_at_loss && described_.loss_is_recent &&
      !(has_state_ && node_.host.HasRecordOfLossAt(node_.log.written()))) {
    node_.host.WatchLoss();
    node_.election->ChangeIntegrity(
        [&](raft::LogIntegrity& integrity) { integrity.FollowLoss(node_.log.written().value); });
  }
  RMQ_ASSERT(node_.store.Stats().flushed_offset == node_.log.written());  // HA-11
  node_.state.epochs.assign(epochs.begin(), epochs.begin() + static_cast<std::ptrdiff_t>(count));
  RMQ_SIM_ASSERT(count == 0 || epochs[count - 1].begin <= node_.log.written().value);
  RMQ_TRY(node_.Save(ctx));
  adopted_ = count;
  if (count == epochs.size()) node_.is_matching = false;
  return {};
}

bool LogCopier::caught_up() const {
  return has_state_ && adopted_ == described_.log.epochs.size() &&
         node_.log.written().value >= described_.log.end;
}

// The fetch that acknowledges the local log, and asks for the bytes after it.
Request LogCopier::NextFetch(Tick now) {
  const std::vector<Epoch>& epochs = described_.log.epochs;
  Request request = node_.MakeRequest(RequestType::kFetch);
  request.in_epoch = *adopted_ == epochs.size();
  request.end = node_.log.held().value;
  request.log_intact = !node_.integrity.is_suspect();
  request.notes = TakeChangedNotes(now);
  const store::SpacePlan space = node_.log.disk().Plan();
  request.headroom = space.headroom;
  if (space.is_stuck || (space.is_relieved && space.refuses())) request.disk_full = true;
  if (node_.is_stopping) request.stopping = true;
  request.from = assembler_.next();
  RMQ_ASSERT(request.end <= request.from);
  request.until = request.in_epoch ? INT64_MAX : epochs[*adopted_].begin;
  return request;
}

Result<void> LogCopier::Step(Context& ctx) {
  RMQ_ASSERT(!node_.leads);
  RMQ_ASSERT(node_.source.has_value());  // Match has succeeded.
  RMQ_ASSERT(node_.log.writing() == store::Writing::kRefused);
  RMQ_TRY(AdoptEpochs(ctx));
  Request request = NextFetch(ctx.Now());
  RMQ_TRY(const Reply reply, Fetch(ctx, request));
  if (reply.headroom.has_value()) node_.log.disk().NoteHeadroomOfMajority(*reply.headroom);
  if (reply.new_epoch) {
    RMQ_TRY(described_, Call(ctx, node_.MakeRequest(RequestType::kDescribe)));
    adopted_.reset();
    return {};
  }
  // HA-6. described() has only the last deletion of each topic. The first reply has all
  // deletions at the end of this log.
  if (std::exchange(has_unmatched_end_, false)) {
    RMQ_TRY(node_.log.MatchDeletionsAtEnd(ctx, reply.deleted, reply.log.begin));
  }
  node_.source->end = CommitLogOffset{reply.log.end};
  if (purpose_ == Purpose::kFollow) {
    node_.log.disk().NoteMastersLog(CommitLogOffset{reply.log.begin}, node_.source->end,
                                    reply.disk_full.value_or(false));
  }
  node_.source->heard = ctx.Now();
  node_.copy_rate.Record(ctx.Now(), node_.log.written());
  RMQ_TRY(node_.SaveRoster(ctx));
  // Records must not be appended on top of another state. The dropped bytes are fetched again.
  if (node_.needs_snapshot || reply.state_id != node_.host.StateId()) return InstallSnapshot(ctx);
  has_state_ = true;
  for (const std::string& topic : reply.deleted) {
    RMQ_TRY(node_.store.DeleteTopic(ctx, topic));
    node_.host.TopicDeleted(topic);
  }
  Result<void> added = assembler_.Add(ctx, reply.body.view());
  if (added.has_value()) added = assembler_.CheckEnd(std::min(request.until, reply.log.end));
  if (!added.has_value() && added.error().code() == ErrorCode::kCorruption) {
    RMQ_REACHED("ha: a replica is sent corrupt bytes");
    request.type = RequestType::kCheck;
    request.end = node_.log.written().value;
    static_cast<void>(Call(ctx, request));
  }
  RMQ_TRY(added);
  RMQ_SIM_ASSERT(assembler_.next() == request.from + std::ssize(reply.body.view()));
  RMQ_BUGGIFY_PAUSE(ctx, "ha: a replica acknowledges its copy late");
  if (reply.sync) RMQ_TRY(node_.store.Sync(ctx));
  RMQ_ASSERT(!reply.sync || node_.log.held() == node_.log.written());
  node_.log.Commit(CommitLogOffset{reply.committed});
  node_.host.Committed();
  if (purpose_ == Purpose::kFollow) {
    committed_at_source_ = std::min(reply.committed, node_.log.written().value);
    node_.commit_mark.Raise(node_.state.epochs, committed_at_source_);
  }
  node_.copy_clock.Record(ctx.Now(), CommitLogOffset{reply.log.end}, node_.log.written());
  FollowExpiry(reply.log);
  LogProgress(ctx.Now());
  return {};
}

// HA-7. A file may have expired at the source because of a later record, such as the delivered copy
// of a timer. The file stays here until that record is here, too.
void LogCopier::FollowExpiry(const History& source) {
  if (!awaited_log_.has_value()) awaited_log_ = source;
  if (node_.log.written().value < awaited_log_->end) return;
  node_.source_begin = CommitLogOffset{awaited_log_->begin};
  awaited_log_.reset();
}

// META-8, META-20. Large tables take longer than either side waits for the other. So the snapshot
// has a connection of its own, and fetches of no bytes keep this one alive.
Result<void> LogCopier::InstallSnapshot(Context& ctx) {
  RMQ_ASSERT(!node_.leads);
  RMQ_REACHED("ha: a replica takes a snapshot of the tables");
  has_state_ = false;
  runtime::Future<Result<void>> installed;
  runtime::Gate beside;
  ctx.executor().Spawn(beside, "ha snapshot",
                       [&](Context& own) { installed.Set(CopyTables(own)); });
  Result<void> outcome;
  while (outcome.has_value()) {
    Context stoppable = ctx.WithCancellation(stop_);
    Context timed = stoppable.WithTimeout(kMaxFetchWait);
    if (const auto ended = installed.Get(timed); ended.has_value()) {
      outcome = **ended;
      break;
    }
    RMQ_REACHED("ha: a replica keeps in touch during a snapshot");
    Request request = NextFetch(ctx.Now());
    request.until = request.from;
    outcome = Call(ctx, request).transform([&](const Reply&) { node_.source->heard = ctx.Now(); });
  }
  beside.Close(ctx);
  return outcome;
}

Result<void> LogCopier::CopyTables(Context& ctx) {
  RMQ_BUGGIFY_PAUSE(ctx, "ha: a snapshot is installed late");
  Request request = node_.MakeRequest(RequestType::kSnapshot);
  request.from_replica = purpose_ == Purpose::kFollow;
  request.epoch_id = described_.log.last().id;
  request.until = std::max(node_.log.begin(), node_.log.committed()).value;
  RMQ_TRY(const Reply reply, node_.CallOnce(ctx, address_, request, kSnapshotTimeout));
  Context uncancelled = ctx.WithoutEnd();
  RMQ_TRY(node_.host.InstallSnapshot(uncancelled, reply.body.text()));
  node_.needs_snapshot = false;
  return {};
}

std::optional<MemberNotes> LogCopier::TakeChangedNotes(Tick now) {
  if (now < next_notes_) return std::nullopt;
  next_notes_ = now + kNotesInterval;
  const MemberNotes notes{.settings = node_.host.SharedSettings(),
                          .unrecovered_count = CountUnrecovered(node_)};
  return std::exchange(sent_notes_, notes) == notes ? std::nullopt : sent_notes_;
}

void LogCopier::LogProgress(Tick now) {
  if (caught_up() || now - progress_logged_ < kProgressInterval) return;
  progress_logged_ = now;
  RMQ_LOG(node_.runtime.log(), kInfo, "ha", "copying the log of {}: at {} of {}", address_,
          node_.log.written().value, node_.source->end.value);
}

}  // namespace rmq::ha
