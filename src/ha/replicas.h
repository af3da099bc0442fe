// Replicas is a master's table of those that copy its log. It counts their acknowledgements, and
// tells the log how far it is confirmed and what puts have to wait for (HA-1, HA-2). One executor.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "base/endpoint.h"
#include "ha/options.h"
#include "runtime/mutex.h"
#include "store/replicated_log.h"

namespace rmq::ha {

// How fast the end of a log moves, over the last second or so.
class Pace {
 public:
  void Note(Tick now, CommitLogOffset end);
  int64_t bytes_per_second() const { return bytes_per_second_; }

 private:
  std::optional<Tick> since_;
  CommitLogOffset from_;
  int64_t bytes_per_second_ = 0;
};

class Replicas {
 public:
  struct Replica {
    uint64_t link = 0;  // later connections have greater numbers
    Endpoint peer;
    CommitLogOffset end;   // it has the log up to here
    bool in_epoch = true;  // false: it has not come to this master's epoch, and confirms nothing
    bool whole = false;    // DLEDGER-3
    Tick heard;
    Pace pace = {};  // kept by Report
  };

  Replicas(store::ReplicatedLog& log, const Options& options) : log_(log), options_(options) {}

  // With DLedger: an epoch has begun, which no replica has yet. `voters` has the leader, too.
  void BeginEpoch(raft::Ids voters);

  // Puts are taken from Open until Shut.
  void Open();
  void Shut();
  void Report(const std::string& name, const Replica& replica);
  void LinkClosed(uint64_t link);
  void Clear() { replicas_.clear(); }
  // To be called when the options have changed.
  void Update();

  // Returns when all replicas that keep up have the log up to `end`. Fails with the Context.
  Result<void> AwaitCopies(Context& ctx, CommitLogOffset end);

  const std::map<std::string, Replica>& all() const { return replicas_; }
  bool IsInSync(const Replica& replica) const;

 private:
  size_t Needed() const;
  size_t CountInSync() const;

  store::ReplicatedLog& log_;
  const Options& options_;
  raft::Ids voters_;
  std::map<std::string, Replica> replicas_;  // each has one entry, whatever its connections
  bool open_ = false;
  runtime::Condition updated_;
};

}  // namespace rmq::ha
