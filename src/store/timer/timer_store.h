// TimerStore keeps the messages of the topic `rmq_sys_wheel_timer` until their time has come.
//
//   timer topic ──TakeArrivals──► wheel + timer log ──Due──► put into the log by the caller
//                                        │                          │
//                                      Flush                    Delivered
//                                        ▼
//                  timerwheel, timerlog/, config/timercheck, config/timermetrics
//
// Promises (TIMER-30 … in spec/store/timer.md):
//   never early   a message is due when the wall clock has passed its time, and not before
//   never lost    what is in the timer topic is given by Due until Delivered is called for it
//   once          a copy that is delivered names its record as its prepared_transaction_offset,
//                 so that a start finds in the log what was delivered after the last Flush
//   recalled      a message is not given once the mark that recalls it is readable
//
// All files are derived from the CommitLog: if they are damaged or gone, a start makes them again.
//
// Belongs to the executor of the store. One fiber takes, asks and confirms; another may flush.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/result.h"
#include "base/time.h"
#include "runtime/mutex.h"
#include "runtime/runtime.h"
#include "store/message_store.h"
#include "store/timer/timer_checkpoint.h"
#include "store/timer/timer_counts.h"
#include "store/timer/timer_log.h"
#include "store/timer/timer_record.h"
#include "store/timer/timer_recovery.h"
#include "store/timer/timer_wheel.h"

namespace rmq::store {

// A message whose time has come.
struct DueTimer {
  Bytes record;            // as it lies in the timer topic
  std::string_view topic;  // the real one, a view of `record`
  // It has a longer way to go, and is put into the timer topic again in the same way. So is a mark
  // that lies in front of its message (TIMER-47).
  bool rolls = false;
  // For the copy's TIMER_DEQUEUE_MS: now, but not before its slot (TIMER-42).
  WallTime dequeued;
  size_t index = 0;  // TimerStore's
};

// Records of the timer topic that will never be due.
struct LostTimers {
  std::string_view properties;  // of a record that names no time; empty: they can't be read
  std::string_view detail;
  int64_t count = 1;
};

class TimerStore {
 public:
  // Brings the files in line with the log of `store`, which is open and outlives it.
  static Result<std::unique_ptr<TimerStore>> Open(Context& ctx, runtime::Runtime& runtime,
                                                  MessageStore& store, TimerOptions options);

  // `lost` is called within TakeArrivals and Due, and must not suspend.
  void OnLost(std::function<void(const LostTimers&)> lost) { on_lost_ = std::move(lost); }

  // Takes the records that have become readable in the timer topic.
  Result<void> TakeArrivals(Context& ctx);

  // At most `max` messages whose time has come, in the order of their times, and of their arrival
  // within a second. Those that were not Delivered come again with the next call. Empty: none is
  // due. TakeArrivals is part of it. REQUIRES: max > 0, and no
  // delivery is under way.
  Result<std::vector<DueTimer>> Due(Context& ctx, size_t max);
  // The message is in the log (or can never be put there).
  void Delivered(const DueTimer& timer);

  // By the wall clock; empty: no timer waits.
  std::optional<WallTime> NextDue() const;

  // Brings what has changed to the files. Durable when it returns.
  Result<void> Flush(Context& ctx);

  // Messages before this are of no use to any timer.
  CommitLogOffset OldestNeeded() const;

  // --- what operators see ---
  int64_t waiting_count() const { return state_.wheel.timer_count(); }
  // Those due within (from, to] from now on.
  int64_t CountWithin(seconds from, seconds to) const;
  const TimerCounts& counts() const { return state_.counts; }
  std::string CountsAsJson() const { return state_.counts.ToJson(checkpoint_.version); }
  const TimerCheckpoint& checkpoint() const { return checkpoint_; }
  // Records that are readable and not taken yet.
  int64_t untaken_count() const;
  // How long the oldest message that is due has been so.
  milliseconds Behind() const;
  uint64_t taken_count() const { return taken_count_; }
  uint64_t delivered_count() const { return delivered_count_; }
  uint64_t lost_count() const { return lost_count_; }

 private:
  // A timer of the slots that are being delivered.
  struct Entry {
    CommitLogOffset message;
    uint32_t flags = 0;
    bool settled = false;  // nothing is left to be done
  };
  // Slots are opened together, delivered and cleared together.
  struct Opened {
    std::vector<Entry> entries;
    std::vector<int64_t> slots;
    size_t next = 0;  // all entries in front are settled
    size_t unsettled = 0;
    CommitLogOffset since;  // what is delivered of them lies at or behind this
    std::map<std::string, CommitLogOffset> recalled;  // by key: the last mark
    TimerCounts counted;  // what marks have changed: a start would open these slots again
  };

  TimerStore(runtime::Runtime& runtime, MessageStore& store, TimerOptions options);

  Result<void> RemakeIfDamaged(Context& ctx, Result<void> read);
  int64_t NowSlot() const;
  void Lose(const LostTimers& lost);
  // --- taking ---
  void SkipTo(QueueOffset next);
  bool Take(const wire::StoredMessage& message);
  bool WasTaken(CommitLogOffset message, const TimerRecord& record);
  struct Place {
    int64_t slot = 0;
    uint32_t flags = kTimerFlag;
  };
  Place PlaceFor(WallTime out) const;
  // --- delivering ---
  Result<void> OpenSlots(Context& ctx, int64_t now);
  Result<void> ReadSlot(Context& ctx, int64_t number, Opened& opened);
  Result<void> ReadRecallMarks(Context& ctx, Opened& opened);
  Result<std::optional<Bytes>> RecordAt(Context& ctx, CommitLogOffset at);
  Result<void> ReadMessages(Context& ctx, size_t max, std::vector<DueTimer>& due);
  Result<std::optional<DueTimer>> ReadMessage(Context& ctx, size_t index);
  Result<std::optional<DueTimer>> MarkToStoreAgain(Context& ctx, CommitLogOffset mark,
                                                   size_t index);
  void Count(TimerCounts& noted, std::string_view topic, int64_t count);
  void Settle(size_t index);
  void CloseSlots();
  void FinishReplay();
  // --- flushing ---
  Result<void> WriteFiles(Context& ctx, const TimerCheckpoint& checkpoint,
                          const std::vector<TimerWheel::PageCopy>& pages, std::string_view counts);
  TimerCheckpoint NextCheckpoint() const;
  bool IsFarBehind() const;
  Result<void> ForgetBefore(Context& ctx, int64_t first);

  runtime::Runtime& runtime_;
  MessageStore& store_;
  const TimerOptions options_;
  TimerState state_;
  TimerCheckpoint checkpoint_;  // the last one
  TimerFiles files_;
  std::optional<Opened> opened_;
  runtime::Mutex flushing_;
  bool changed_ = false;
  std::optional<Tick> failing_since_;  // the disk can't read the timer log
  CommitLogOffset taken_until_;        // all records of the timer topic before this are taken
  CommitLogOffset oldest_;             // no timer in the wheel has a message before this
  uint64_t taken_count_ = 0;
  uint64_t delivered_count_ = 0;
  uint64_t lost_count_ = 0;
  std::function<void(const LostTimers&)> on_lost_;
};

}  // namespace rmq::store
