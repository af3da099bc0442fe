#include "ha/log_copier.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/marks.h"
#include "ha/log_server.h"

namespace rmq::ha {
namespace {

constexpr int64_t kComparedBytes = 1 << 20;
// With a nearer source, one fetch at a time makes larger batches and fewer syncs.
constexpr milliseconds kFarRoundTrip{4};
constexpr seconds kProgressInterval{5};
constexpr std::string_view kWayOut =
    "nothing is changed here; to copy its log anew, start this broker with an empty store";

}  // namespace

Result<void> Inflow::Add(Context& ctx, Slice bytes) {
  if (bytes.empty()) return {};
  if (rest_.empty()) {
    RMQ_TRY(const size_t taken, log_.Append(ctx, bytes));
    rest_ = AsText(bytes.subspan(taken));
    return {};
  }
  rest_ += AsText(bytes);
  RMQ_TRY(const size_t taken, log_.Append(ctx, AsBytes(rest_)));
  rest_.erase(0, taken);
  return {};
}

Result<void> Inflow::CheckEnd(int64_t end) const {
  if (rest_.empty() || next() < end) return {};
  RMQ_REACHED("ha: a record claims to end behind its epoch or its log");
  return Fail(ErrorCode::kCorruption,
              fmt::format("the record at {} claims to end behind {}", log_.written().value, end));
}

Result<void> ReachBegin(Context& ctx, Node& node, int64_t begin) {
  const int64_t end = node.log.written().value;
  if (end >= begin) return {};
  if (end == 0) return node.log.BeginAt(ctx, CommitLogOffset{begin});
  return Fail(
      ErrorCode::kInvalidArgument,
      fmt::format("its log begins at {}, and this one ends at {}; {}", begin, end, kWayOut));
}

Result<void> LogCopier::Pose(Context& ctx, Question question) {
  question.follows = purpose_ == Purpose::kFollow;
  question.epoch_id = described_.log.last().id;
  Context stoppable = ctx.WithCancellation(stop_);
  RMQ_TRY(stoppable.Check());
  ++under_way_;
  return link_->Pose(stoppable, question);
}

Result<Reply> LogCopier::Await(Context& ctx) {
  Context stoppable = ctx.WithCancellation(stop_);
  RMQ_TRY(stoppable.Check());
  --under_way_;
  return link_->Await(stoppable);
}

Result<Reply> LogCopier::Call(Context& ctx, const Question& question) {
  while (under_way_ > 0) RMQ_TRY(Await(ctx));
  RMQ_TRY(Pose(ctx, question));
  return Await(ctx);
}

// HA-34.
Result<Reply> LogCopier::Fetch(Context& ctx, Question question) {
  if (!far_ || !question.in_epoch) return Call(ctx, question);
  RMQ_REACHED("ha: a replica fetches ahead");
  question.ahead = true;
  while (under_way_ < kMostFetchesAhead) RMQ_TRY(Pose(ctx, question));
  return Await(ctx);
}

Result<void> LogCopier::Connect(Context& ctx, const std::string& address) {
  address_ = address;
  {
    Context stoppable = ctx.WithCancellation(stop_);
    RMQ_TRY(link_, Link::Connect(stoppable, node_.runtime.network(), address, silence_));
  }
  far_ = link_->round_trip() >= kFarRoundTrip;
  RMQ_TRY(described_, Call(ctx, node_.Asking(Ask::kDescribe)));
  if (described_.file_size == node_.log.file_size()) return {};
  return Fail(ErrorCode::kInvalidArgument,
              fmt::format("mappedFileSizeCommitLog is {} there and {} here", described_.file_size,
                          node_.log.file_size()));
}

// HA-12.
Result<void> LogCopier::Match(Context& ctx) {
  RMQ_TRY(node_.log.Settle(ctx));
  const History own = node_.history();
  std::optional<Common> common = FindCommon(own, described_.log);
  if (!common.has_value()) {
    RMQ_TRY(common, CompareWithoutEpochs(ctx, own));
  }
  if (common->end < own.end) RMQ_TRY(Cut(ctx, *common));
  node_.note.epochs.resize(common->epoch_count);
  RMQ_TRY(node_.Save(ctx));
  RMQ_TRY(node_.log.MatchDeletions(ctx, described_.deletions, described_.log.begin));
  RMQ_TRY(ReachBegin(ctx, node_, described_.log.begin));
  node_.source = {
      .address = address_, .end = CommitLogOffset{described_.log.end}, .heard = ctx.Now()};
  node_.source_begin = CommitLogOffset{described_.log.begin};
  node_.Complain({});
  told_ = ctx.Now();
  RMQ_LOG(node_.runtime.log(), kInfo, "ha", "copying the log of {} from {} on; it ends at {}",
          address_, node_.log.written().value, described_.log.end);
  return {};
}

// HA-13. What was written before the first epoch is known by its last bytes.
Result<Common> LogCopier::CompareWithoutEpochs(Context& ctx, const History& own) {
  const History& other = described_.log;
  // A leader's first epoch may have reached no majority.
  const int64_t end = node_.options.dledger && !own.epochs.empty() ? own.epochs[0].begin : own.end;
  const auto unrelated = [&]() -> Result<Common> {
    if (!node_.log.has_messages()) return Common{.epoch_count = 0, .end = own.begin};
    RMQ_REACHED("ha: two logs have no history in common");
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("its log, {} to {}, is another one than this, {} to {}; {}",
                            other.begin, other.end, own.begin, own.end, kWayOut));
  };
  if (end > other.end) return unrelated();
  const int64_t from = std::max({own.begin, other.begin, end - kComparedBytes});
  if (from < end) {
    Question question = node_.Asking(Ask::kChecksum);
    question.from = from;
    question.until = end;
    RMQ_TRY(const Reply reply, Call(ctx, question));
    RMQ_TRY(const uint32_t checksum, ChecksumOf(ctx, node_.log, from, end));
    if (reply.checksum != checksum) return unrelated();
  }
  return Common{.epoch_count = 0, .end = end};
}

Result<void> LogCopier::Cut(Context& ctx, const Common& common) {
  if (common.end < node_.log.begin().value) {
    return Fail(
        ErrorCode::kInvalidArgument,
        fmt::format("the logs differ from {} on, which has expired here; {}", common.end, kWayOut));
  }
  RMQ_REACHED("ha: a log that differs from its master's is cut");
  RMQ_LOG(node_.runtime.log(), kWarn, "ha",
          "this log differs from that of {} from {} on: its last {} bytes are removed", address_,
          common.end, node_.log.written().value - common.end);
  {
    Context stoppable = ctx.WithCancellation(stop_);
    RMQ_TRY(node_.shifts.Withdraw(stoppable));
  }
  RMQ_TRY(node_.host.LogWillBeCut(ctx));
  ++node_.cut_count;
  const Result<void> cut = node_.store.TruncateTo(ctx, CommitLogOffset{common.end});
  ++node_.cut_count;
  return cut;
}

// HA-11: an epoch is durable after the bytes in front of it, and before its own.
Result<void> LogCopier::AdoptEpochs(Context& ctx) {
  const std::vector<Epoch>& epochs = described_.log.epochs;
  size_t count = adopted_.value_or(0);
  while (count < epochs.size() && epochs[count].begin <= node_.log.written().value) ++count;
  if (adopted_ == count) return {};
  RMQ_TRY(node_.store.Sync(ctx));
  node_.note.epochs.assign(epochs.begin(), epochs.begin() + static_cast<std::ptrdiff_t>(count));
  RMQ_TRY(node_.Save(ctx));
  adopted_ = count;
  return {};
}

bool LogCopier::caught_up() const {
  return has_state_ && adopted_ == described_.log.epochs.size() &&
         node_.log.written().value >= described_.log.end;
}

Result<void> LogCopier::Step(Context& ctx) {
  RMQ_TRY(AdoptEpochs(ctx));
  const std::vector<Epoch>& epochs = described_.log.epochs;
  Question question = node_.Asking(Ask::kFetch);
  question.in_epoch = *adopted_ == epochs.size();
  question.end = node_.log.held().value;
  question.whole = node_.note.whole;
  question.from = inflow_.next();
  question.until = question.in_epoch ? INT64_MAX : epochs[*adopted_].begin;
  RMQ_TRY(const Reply reply, Fetch(ctx, question));
  if (reply.new_epoch) {
    RMQ_TRY(described_, Call(ctx, node_.Asking(Ask::kDescribe)));
    adopted_.reset();
    return {};
  }
  node_.source->end = CommitLogOffset{reply.log.end};
  node_.source->heard = ctx.Now();
  node_.copying.Note(ctx.Now(), node_.log.written());
  node_.source_begin = CommitLogOffset{reply.log.begin};
  // Before any record is appended to a state that it does not belong to. The bytes come again.
  if (reply.state_id != node_.host.StateId()) return InstallSnapshot(ctx);
  has_state_ = true;
  for (const std::string& topic : reply.deleted) RMQ_TRY(node_.store.DeleteTopic(ctx, topic));
  Result<void> added = inflow_.Add(ctx, reply.body.view());
  if (added.has_value()) added = inflow_.CheckEnd(std::min(question.until, reply.log.end));
  if (!added.has_value() && added.error().code() == ErrorCode::kCorruption) {
    RMQ_REACHED("ha: a replica is sent damaged bytes");
    question.ask = Ask::kCheck;
    question.end = node_.log.written().value;
    static_cast<void>(Call(ctx, question));
  }
  RMQ_TRY(added);
  if (reply.sync) RMQ_TRY(node_.store.Sync(ctx));
  node_.log.Commit(CommitLogOffset{reply.committed});
  node_.host.Committed();
  TellProgress(ctx.Now());
  return {};
}

// META-8.
Result<void> LogCopier::InstallSnapshot(Context& ctx) {
  RMQ_REACHED("ha: a replica takes a snapshot of the tables");
  has_state_ = false;
  RMQ_TRY(const Reply reply, Call(ctx, node_.Asking(Ask::kSnapshot)));
  return node_.host.InstallSnapshot(ctx, reply.body.text());
}

void LogCopier::TellProgress(Tick now) {
  if (caught_up() || now - told_ < kProgressInterval) return;
  told_ = now;
  RMQ_LOG(node_.runtime.log(), kInfo, "ha", "copying the log of {}: at {} of {}", address_,
          node_.log.written().value, node_.source->end.value);
}

}  // namespace rmq::ha
