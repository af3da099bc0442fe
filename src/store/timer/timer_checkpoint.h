// The file `config/timercheck` says how far the timers had come: Apache's seven numbers, and behind
// them what a start needs that is to deliver nothing twice (spec/store/timer.md).
//
// Java writes its own part again and leaves ours behind; the checksum tells.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/result.h"
#include "base/time.h"
#include "runtime/file_system.h"
#include "wire/data_version.h"

namespace rmq::store {

struct TimerCheckpoint {
  // The timers of all slots before this time are delivered.
  WallTime read_until;
  int64_t log_end = 0;       // of the durable timer log
  QueueOffset queue_offset;  // the next record of the timer topic to be taken
  QueueOffset master_queue_offset;
  wire::DataVersion version;

  // The wheel was lost, and is made again from the timer topic. Records before `next` whose slot is
  // before `slot` are done.
  struct Done {
    QueueOffset next;
    int64_t slot = 0;
    bool operator==(const Done&) const = default;
  };
  struct Own {
    // What was delivered of the timers in the wheel lies in the CommitLog at or behind this.
    CommitLogOffset delivered_from;
    // The CommitLog was durable up to here, at least.
    CommitLogOffset log_durable;
    int64_t precision_ms = 0;
    Done done;  // zeros: the wheel is whole
    // TimerWheel::checksum. Empty: the slots in the file have no checksums.
    std::optional<uint32_t> wheel_checksum;
    bool operator==(const Own&) const = default;
  };
  std::optional<Own> own;  // empty: Java has written it
  bool operator==(const TimerCheckpoint&) const = default;
};

inline constexpr std::string_view kTimerCheckpointFile = "timercheck";

// What GET_TIMER_CHECK_POINT answers: Apache's part alone.
std::string EncodeTimerProgress(const TimerCheckpoint& checkpoint);
std::string EncodeTimerCheckpoint(const TimerCheckpoint& checkpoint);
// Empty: nothing was ever written there.
std::optional<TimerCheckpoint> DecodeTimerCheckpoint(Slice page);

// `config` is the directory. Empty: there is none.
Result<std::optional<TimerCheckpoint>> ReadTimerCheckpoint(Context& ctx,
                                                           runtime::Directory& config);

class TimerCheckpointFile {
 public:
  static Result<std::unique_ptr<TimerCheckpointFile>> Open(Context& ctx,
                                                           runtime::Directory& config);
  // Durable when it returns.
  Result<void> Write(Context& ctx, const TimerCheckpoint& checkpoint);
  bool sync_failed() const { return sync_failed_; }

 private:
  explicit TimerCheckpointFile(std::unique_ptr<runtime::File> file) : file_(std::move(file)) {}

  const std::unique_ptr<runtime::File> file_;
  bool sync_failed_ = false;
};

}  // namespace rmq::store
