// What a TimerStore knows, and how a start finds it: from the files of the last run and the log
// behind their checkpoint, from the files of a Java broker, or from the log alone
// (spec/store/timer.md).
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <unordered_set>

#include "base/ids.h"
#include "base/result.h"
#include "base/time.h"
#include "runtime/runtime.h"
#include "store/message_store.h"
#include "store/timer/timer_checkpoint.h"
#include "store/timer/timer_counts.h"
#include "store/timer/timer_log.h"
#include "store/timer/timer_options.h"
#include "store/timer/timer_wheel.h"

namespace rmq::store {

inline constexpr std::string_view kTimerWheelFile = "timerwheel";

struct TimerState {
  explicit TimerState(int64_t wheel_slots) : wheel(wheel_slots) {}

  std::unique_ptr<TimerLog> log;
  TimerWheel wheel;
  QueueOffset next;  // the next record of the timer topic to be taken
  TimerCounts counts;
  // What is in `counts` of deliveries that a start would find in the log, and count again.
  TimerCounts recounted;

  // What the last run did after the checkpoint that was found.
  struct Replay {
    std::unordered_set<int64_t> delivered;  // offsets of the records; the wheel may still have them
    std::unordered_set<int64_t> taken;      // the same, of records that the wheel has already
    CommitLogOffset from;                   // the deliveries lie at or behind this
    int64_t last_slot = 0;                  // none of them was due later
    QueueOffset last_record;                // the end of the timer topic at the start
  };
  std::optional<Replay> replay;
  TimerCheckpoint::Done done;
};

// The files but for the timer log, which TimerState has.
struct TimerFiles {
  std::unique_ptr<runtime::Directory> config;
  std::unique_ptr<TimerCheckpointFile> checkpoint;
  std::unique_ptr<runtime::File> wheel;
};

// Opens the files, or makes them. Writes another checkpoint if the wheel has to be made again.
// REQUIRES: `store` is open, and no timer is delivered meanwhile.
Result<TimerState> RecoverTimers(Context& ctx, runtime::Runtime& runtime, MessageStore& store,
                                 const TimerOptions& options, TimerFiles& files);
// The same from the log alone: the files have turned out to be damaged.
Result<TimerState> RemakeTimers(Context& ctx, runtime::Runtime& runtime, MessageStore& store,
                                const TimerOptions& options, TimerFiles& files);

}  // namespace rmq::store
