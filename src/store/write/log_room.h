// LogRoom gets the appender the room that the policy for space allows. It wakes retention in time
// for the log's next file, and lets a write wait for a deletion that is about to make room.
//
// Part of one MessageStore, on its executor. Rules: SPACE-1 and SPACE-3.
#pragma once

#include <cstdint>
#include <optional>

#include "base/ids.h"
#include "base/time.h"
#include "runtime/context.h"
#include "store/space/space_policy.h"
#include "store/store_state.h"

namespace rmq::store {

class LogRoom {
 public:
  using Kind = int64_t SpacePlan::*;

  // `state` outlives it.
  explicit LogRoom(StoreState& state) : state_(state) {}

  // To be called after each write.
  void LogHasGrown();

  // The plan, for its rooms and its refusal. While the disk has room for a further file, the last
  // plan is used again for a moment, because each send asks.
  [[nodiscard]] const SpacePlan& Plan() const;

  // Returns the present plan. If that lacks room of this kind for `bytes`, it measures the disk
  // first, so that no write is refused for a reason that is gone. It waits for a second at most.
  SpacePlan Await(Context& ctx, Kind kind, int64_t bytes);

 private:
  void WakeRetention();

  StoreState& state_;
  // The begins of next files. Each is announced once, and waited for once.
  std::optional<CommitLogOffset> announced_;
  std::optional<CommitLogOffset> awaited_;
  mutable SpacePlan plan_;
  mutable Tick reuse_until_;
  mutable CommitLogOffset planned_end_;  // of the files
};

}  // namespace rmq::store
