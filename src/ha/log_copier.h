// LogCopier makes a node's log equal to that of another member of ours: a slave's or a follower's
// to its master's, and that of a master that has lost messages to its slave's.
//
//   Connect ─► Match (find the common end, cut what lies behind) ─► Step, Step, …
//
// One attempt; after an error a new one begins. Only the waits for the network end with `stop`.
// REQUIRES: the node takes no puts.
#pragma once

#include <optional>
#include <string>

#include "ha/node.h"

namespace rmq::ha {

// Bytes of a log that come in any pieces, on their way into the own one.
class Inflow {
 public:
  explicit Inflow(store::ReplicatedLog& log) : log_(log) {}
  // Where the next piece begins.
  int64_t next() const { return log_.written().value + static_cast<int64_t>(rest_.size()); }
  Result<void> Add(Context& ctx, Slice bytes);
  // kCorruption: the bytes up to `end`, where a record ends at the source, have come, and the last
  // record claims more of them.
  Result<void> CheckEnd(int64_t end) const;

 private:
  store::ReplicatedLog& log_;
  std::string rest_;  // the begin of a record
};

// Lets a log that ends before `begin`, where its source's begins, go on there if it has no files.
Result<void> ReachBegin(Context& ctx, Node& node, int64_t begin);

class LogCopier {
 public:
  enum class Purpose : uint8_t { kFollow, kRecover };
  LogCopier(Node& node, runtime::Cancellation& stop, Purpose purpose, nanoseconds silence)
      : node_(node), stop_(stop), purpose_(purpose), silence_(silence), inflow_(node.log) {}
  ~LogCopier() { node_.source.reset(); }

  Result<void> Connect(Context& ctx, const std::string& address);
  // What the source has said of itself then, or at its last new epoch.
  const Reply& described() const { return described_; }
  // A cut ends the shift under way. kInvalidArgument: the logs have nothing to do with each other.
  Result<void> Match(Context& ctx);
  // Acknowledges what the log has, and appends what comes next, if anything.
  Result<void> Step(Context& ctx);
  // The log has all epochs and bytes that were described, and the tables follow the source's.
  bool caught_up() const;

 private:
  Result<void> Pose(Context& ctx, Question question);
  Result<Reply> Await(Context& ctx);
  // Passes over the replies under way.
  Result<Reply> Call(Context& ctx, const Question& question);
  Result<Reply> Fetch(Context& ctx, Question question);
  Result<Common> CompareWithoutEpochs(Context& ctx, const History& own);
  Result<void> Cut(Context& ctx, const Common& common);
  Result<void> AdoptEpochs(Context& ctx);
  Result<void> InstallSnapshot(Context& ctx);
  void TellProgress(Tick now);

  Node& node_;
  runtime::Cancellation& stop_;
  const Purpose purpose_;
  const nanoseconds silence_;
  std::string address_;
  std::optional<Link> link_;
  bool far_ = false;        // the source is: fetches are sent ahead
  bool has_state_ = false;  // the state id of the source
  size_t under_way_ = 0;
  Reply described_;
  std::optional<size_t> adopted_;  // how many of the described epochs are in the saved note
  Inflow inflow_;
  Tick told_;
};

}  // namespace rmq::ha
