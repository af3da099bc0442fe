#include "store/write/log_room.h"

#include <utility>

#include "base/marks.h"

namespace rmq::store {
namespace {

// A leader whose write takes twice as long hands over (DLEDGER-18).
constexpr seconds kLongestWaitForDeletion{1};
// The figures of the disk are a second old or more in any case.
constexpr milliseconds kPlanIsReused{50};

}  // namespace

void LogRoom::LogHasGrown() {
  const CommitLogOffset next = state_.log->end_of_files();
  if (next - state_.positions.written() >= state_.log->file_size() / 2) return;
  if (std::exchange(announced_, next) != next) WakeRetention();
}

const SpacePlan& LogRoom::Plan() const {
  const Tick now = state_.executor.Now();
  if (now < reuse_until_ && planned_end_ == state_.log->end_of_files()) return plan_;
  plan_ = state_.disk.Plan();
  planned_end_ = state_.log->end_of_files();
  const bool is_ample = plan_.may_make_next_file && plan_.room_for_sends == kUnlimitedRoom;
  reuse_until_ = is_ample ? now + kPlanIsReused : now;
  return plan_;
}

SpacePlan LogRoom::Await(Context& ctx, Kind kind, int64_t bytes) {
  SpacePlan plan = Plan();
  if (plan.*kind >= bytes) return plan;
  static_cast<void>(state_.disk.Measure(ctx));  // After a failure, the last figures decide.
  plan = state_.disk.Plan();
  if (plan.*kind >= bytes) {
    state_.disk.LogChanges();
    return plan;
  }
  if (plan.*kind > 0) state_.disk.NoteNeedOfNextFile();
  const CommitLogOffset next = state_.log->end_of_files();
  if (state_.disk.Plan().awaits_deletion && std::exchange(awaited_, next) != next) {
    RMQ_REACHED("store: a write waits for the deletion of a log file");
    Context timed = ctx.WithTimeout(kLongestWaitForDeletion);
    WakeRetention();
    while (state_.disk.Plan().awaits_deletion && state_.log_cleaned.Wait(timed).has_value()) {
    }
  }
  plan = state_.disk.Plan();
  RMQ_SOMETIMES("store: a message is refused since the disk is too full", plan.*kind < bytes);
  state_.disk.LogChanges();
  return plan;
}

void LogRoom::WakeRetention() {
  state_.next_file_is_due = true;
  state_.retention_wanted.NotifyOne();
}

}  // namespace rmq::store
