// Retention removes the oldest messages of a store when the policy for space says so. It tells the
// policy how old the oldest file is, and what pins it.
//
//   extract ─► log file ─► minimum offsets ─► checkpoint ─► queue files, index files
//
// A file of the CommitLog goes as a whole, the oldest first, and never the one that is written to.
// What points to it follows; the checkpoint says how far, so that a crash in between neither loses
// an offset nor looks like damage (spec/store/retention.md).
//
// Ages are counted with the monotonic clock: a wall clock that jumps while the store is open
// neither saves a file nor costs it its life (RETAIN-3).
//
// One fiber of LocalMessageStore, on its executor.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "base/result.h"
#include "base/unique_function.h"
#include "store/extractor.h"
#include "store/message_reader.h"
#include "store/message_store.h"
#include "store/store_state.h"
#include "store/write/appender.h"
#include "store/write/checkpointer.h"

namespace rmq::store {

class Retention {
 public:
  // All of them outlive it. `expiring` is told what goes. The store is open when it runs.
  Retention(StoreState& state, Appender& appender, Checkpointer& checkpointer,
            MessageReader& reader, UniqueFunction<void(const Expiry&)> expiring)
      : state_(state),
        appender_(appender),
        checkpointer_(checkpointer),
        reader_(reader),
        extractor_(state, appender, reader),
        expiring_(std::move(expiring)) {}

  // Until `ctx` is cancelled, or the store fails.
  void Run(Context& ctx);

  // Removes what is older than fileReservedTime, whatever the hour (RETAIN-8).
  void DeleteExpired();

 private:
  Result<void> AwaitLook(Context& ctx);
  void Look(Context& ctx);
  Result<void> Clean(Context& ctx);
  Result<void> CleanLog(Context& ctx);
  Result<void> CleanDerived(Context& ctx);
  Result<SpacePlan> JudgeOldest(Context& ctx);
  Pin FindPin(Context& ctx);
  bool IsTime() const;
  Result<bool> FreeOldest(Context& ctx, Deletion reason);
  Result<void> Choose(Context& ctx, Deletion reason);
  Result<bool> RemoveOldest(Context& ctx, Deletion reason);
  Result<bool> IsPromised(Context& ctx, CommitLogOffset end);
  Expiry Expire(CommitLogOffset log_begin, const std::vector<ConsumeQueueStore::Front>& fronts);

  void NoteAges(Tick now);
  Result<nanoseconds> AgeOfOldest(Context& ctx);

  StoreState& state_;
  Appender& appender_;
  Checkpointer& checkpointer_;
  MessageReader& reader_;
  Extractor extractor_;
  UniqueFunction<void(const Expiry&)> expiring_;
  bool by_hand_ = false;  // DeleteExpired was called
  bool looked_ = false;
  Pin unextracted_;  // The oldest file, if its extract has failed at this look.

  Tick opened_at_;
  WallTime opened_wall_;
  CommitLogOffset full_until_;                  // files before this were full when last looked
  std::map<CommitLogOffset, Tick> full_since_;  // by begin; of files that got full since the start
  // The oldest file, if it was full before, and when its newest message was stored.
  std::optional<std::pair<CommitLogOffset, WallTime>> stored_;

  CommitLogOffset derived_begin_{-1};  // what CleanDerived has done last
};

}  // namespace rmq::store
