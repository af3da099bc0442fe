// The file `queuesnapshot`: the state of all ConsumeQueues at a checkpoint, so that a store with a
// hundred thousand of them need not open a hundred thousand files at its start (STORE-70).
//
// It is only believed beside the checkpoint that it was made for; whoever finds that it was wrong
// removes it, and the next start looks at the files.
//
// The file `unwrittenqueues` has the same format: the queues whose files don't say where they end,
// since these can't be written (STORE-94) or are being rebuilt (STORE-65).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/result.h"
#include "runtime/file_system.h"
#include "store/files/state_file.h"

namespace rmq::store {

struct QueueState {
  std::string topic;
  int32_t queue_id = 0;
  QueueOffset first;
  QueueOffset min;
  QueueOffset max;
  CommitLogOffset last_offset;
  CommitLogOffset front;  // as ConsumeQueue::front
  bool operator==(const QueueState&) const = default;
};

struct QueueSnapshot {
  CommitLogOffset position;   // the units of all messages before this are in their files, durably
  CommitLogOffset log_begin;  // the begin of the log then: `min` of the queues is right for it
  int32_t file_units = 0;     // consume_queue_file_units
  std::vector<QueueState> queues;
  bool operator==(const QueueSnapshot&) const = default;
};

std::string EncodeQueueSnapshot(const QueueSnapshot& snapshot);
// Empty: damaged.
std::optional<QueueSnapshot> DecodeQueueSnapshot(Slice bytes);

inline constexpr std::string_view kAllQueues = "queuesnapshot";
inline constexpr StateFile kUnwrittenQueues{"unwrittenqueues", StateFile::Policy::kPrimary};

// Replaces kAllQueues. Durable when it returns.
Result<void> WriteQueueSnapshot(Context& ctx, runtime::Directory& directory,
                                const QueueSnapshot& snapshot);
// Empty: the file is missing or corrupt.
Result<std::optional<QueueSnapshot>> ReadQueueSnapshot(Context& ctx, runtime::Directory& directory);

}  // namespace rmq::store
