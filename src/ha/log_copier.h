// LogCopier makes a node's log equal to the log of another of our brokers, the source. A slave or
// follower copies from its master. A master that has lost messages copies from its slave.
//
//   Connect ─► Match (find the common prefix, truncate the rest) ─► Step, Step, …
//
// A LogCopier is one attempt: after an error, create a new one. `stop` cancels only network waits.
// REQUIRES: the node accepts no puts.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "ha/node.h"

namespace rmq::ha {

// HA-13: the advice for two logs that don't match. Either one may be the only copy.
inline constexpr std::string_view kKeepBothStoresAdvice =
    "nothing was changed. Delete neither store: each may hold the only copy of its messages. Move "
    "aside the store with the log that you do not want, and start its broker again";

// Takes log bytes in pieces of any size, and appends the complete records to the local log.
class RecordAssembler {
 public:
  explicit RecordAssembler(store::ReplicatedLog& log) : log_(log) {}
  // The offset at which the next piece must begin.
  int64_t next() const {
    return log_.written().value + static_cast<int64_t>(partial_record_.size());
  }
  Result<void> Add(Context& ctx, Slice bytes);
  // `end` is a record boundary at the source. Fails with kCorruption if all bytes up to `end` have
  // arrived and the last record is still incomplete.
  Result<void> CheckEnd(int64_t end) const;

 private:
  store::ReplicatedLog& log_;
  std::string partial_record_;  // received, but not appended yet
};

// If the local log has never been written, makes it start at `begin`, where the source's log
// starts. The node then needs a snapshot of the tables. kInvalidArgument: the local log has data
// and ends before `begin`.
Result<void> SkipToSourceBegin(Context& ctx, Node& node, int64_t begin);

class LogCopier {
 public:
  enum class Purpose : uint8_t { kFollow, kRecover };
  LogCopier(Node& node, runtime::Cancellation& stop, Purpose purpose, nanoseconds idle_timeout)
      : node_(node),
        stop_(stop),
        purpose_(purpose),
        idle_timeout_(idle_timeout),
        assembler_(node.log) {}
  ~LogCopier();

  Result<void> Connect(Context& ctx, const std::string& address);
  // The source's reply to kDescribe, from Connect or from its last new epoch.
  const Reply& described() const { return described_; }
  // Truncates the log to the prefix shared with the source. Truncating ends the current role
  // session. kInvalidArgument: the logs are unrelated.
  // The records that the source never had are saved first. kNoSpace: there is no room for that.
  Result<void> Match(Context& ctx);
  // Sends one fetch, which acknowledges the local log, and appends the bytes of the reply.
  Result<void> Step(Context& ctx);
  // Whether the log has all epochs and bytes of described(), and the state ids match.
  bool caught_up() const;

 private:
  Result<void> SendRequest(Context& ctx, Request request);
  Result<Reply> ReceiveReply(Context& ctx);
  // Discards the replies in flight first.
  Result<Reply> Call(Context& ctx, const Request& request);
  size_t FetchesToKeepInFlight(const Request& request) const;
  Result<Reply> Fetch(Context& ctx, Request request);
  Result<CommonPrefix> CompareWithoutEpochs(Context& ctx, const History& own);
  bool MayDropLog(const History& own) const;
  Result<void> Truncate(Context& ctx, const CommonPrefix& common);
  Result<void> CopyExpiredQueues(Context& ctx);
  Result<void> AdoptEpochs(Context& ctx);
  Request NextFetch(Tick now);
  Result<void> InstallSnapshot(Context& ctx);
  Result<void> CopyTables(Context& ctx);
  void FollowExpiry(const History& source);
  void LogProgress(Tick now);
  std::optional<MemberNotes> TakeChangedNotes(Tick now);

  Node& node_;
  runtime::Cancellation& stop_;
  const Purpose purpose_;
  const nanoseconds idle_timeout_;
  std::string address_;
  std::optional<Link> link_;
  bool is_far_ = false;     // The source is far away, so all fetches are pipelined.
  bool has_state_ = false;  // The local state id equals the source's.
  // A truncation may have moved deletions to the end of the log that the source lacks (HA-6). It
  // may have happened on an earlier connection, or before a restart.
  bool has_unmatched_end_ = true;
  size_t in_flight_ = 0;
  int64_t committed_at_source_ = 0;  // as far as this log reaches
  Reply described_;
  std::optional<size_t> adopted_;  // how many of the described epochs are saved
  // The source's log as of an earlier reply, until this log has reached its end.
  std::optional<History> awaited_log_;
  RecordAssembler assembler_;
  Tick progress_logged_;
  std::optional<MemberNotes> sent_notes_;
  Tick next_notes_;
};

}  // namespace rmq::ha
