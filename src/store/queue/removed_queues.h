// RemovedQueues lists the ConsumeQueues that were removed, or have begun anew, since the last
// checkpoint. That checkpoint still counts them. The list is saved in the file `removedqueues`
// before their files go, so a start after a crash does not take the missing files for damage.
//
// The file only saves time: without it, that start rebuilds all queues. So a removal goes on if the
// file can't be written. Rules: STORE-110 in spec/store/recovery.md.
//
// Part of ConsumeQueueStore. The calls that change it need the Checkpointer's lock, or are made by
// the start.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/ids.h"
#include "base/result.h"
#include "runtime/context.h"
#include "runtime/file_system.h"
#include "store/queue/queue_snapshot.h"

namespace rmq::store {

class RemovedQueues {
 public:
  using ByName = std::map<std::pair<std::string, int32_t>, QueueState>;

  // `directory` is that of the store, and outlives this. Null: Load and Reset are never called.
  explicit RemovedQueues(runtime::Directory* directory) : directory_(directory) {}

  // The checkpoint on the disk covers the queues up to the log offset `checkpoint`. Takes the list
  // from the file, if that is intact and belongs to this checkpoint. Changes no file.
  Result<void> Load(Context& ctx, CommitLogOffset checkpoint);
  // A new checkpoint is on the disk. Empty: it covers no queues. Empties the list, and removes the
  // file durably.
  Result<void> Reset(Context& ctx, std::optional<CommitLogOffset> checkpoint);
  // Whether a checkpoint counts queues. If none does, the list stays empty.
  [[nodiscard]] bool has_checkpoint() const { return checkpoint_.has_value(); }

  // `queue` is the state just before the removal.
  void Add(const QueueState& queue);
  // Durable when it returns, if the disk allows it. It can't be cancelled.
  void Save(Context& ctx);

  [[nodiscard]] const ByName& all() const { return queues_; }
  // Null if it is not listed. Of a queue that was removed several times, `last_offset` is that of
  // the last removal, and the rest is that of the first.
  [[nodiscard]] const QueueState* Find(std::string_view topic, int32_t queue_id) const;

 private:
  runtime::Directory* const directory_;
  std::optional<CommitLogOffset> checkpoint_;
  ByName queues_;
  bool may_have_file_ = true;
};

}  // namespace rmq::store
