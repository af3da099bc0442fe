#include "broker/recovery/offset_resets.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "broker/consume/offset_values.h"
#include "broker/tables/undo.h"
#include "store/replicated_log.h"

namespace rmq::broker {
namespace {

// Leaves out the topics that were deleted since, whose offsets mean other messages today.
OffsetTable OffsetsThatStillApply(Metadata& metadata, const RecoveryEntry& entry) {
  store::MessageStore& store = metadata.store();
  const store::ReplicatedLog::LastDeletions deletions = store.log().last_deletions();
  OffsetTable offsets;
  for (const auto& [key, queues] : entry.offsets) {
    const std::string topic(TopicOfKey(key));
    const auto deletion = deletions.find(topic);
    if (deletion != deletions.end() && deletion->second > entry.until) continue;
    if (metadata.topics().FindReadable(topic) == nullptr) continue;
    for (const auto& [queue_id, offset] : queues) {
      offsets[key][queue_id] =
          std::clamp(offset, store.MinOffset(topic, queue_id).value_or(QueueOffset{}).value,
                     store.MaxOffset(topic, queue_id).value_or(QueueOffset{}).value);
    }
  }
  return offsets;
}

}  // namespace

Result<void> WriteResets(Context& ctx, OperatorChange& change, Metadata& metadata,
                         const OffsetTable& offsets) {
  for (OffsetTable& part : SplitOffsets(offsets, metadata.log().max_change_size() / 2)) {
    RMQ_TRY(change.Write(ctx, {metadata.cursors().Encode({.reset = std::move(part)})}));
  }
  return {};
}

Result<std::string> UndoOffsetChange(Context& ctx, OperatorChange& change, Metadata& metadata,
                                     const RecoveryEntry& entry, remoting::Request& request) {
  const OffsetTable offsets = OffsetsThatStillApply(metadata, entry);
  if (offsets.empty()) {
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("the topics of {} have been deleted since, so its offsets no longer "
                            "mean the same messages",
                            entry.id));
  }
  RecoveriesChange done{.id = entry.id, .state = std::string(wire::kRecoveryDone)};
  if (offsets.size() < entry.offsets.size()) {
    done.note = fmt::format("The offsets in {} topics were left out, because those were deleted.",
                            entry.offsets.size() - offsets.size());
  }
  NoteOffsetValues(request, metadata.cursors(), offsets);
  Recoveries& table = metadata.recoveries();
  const RecoveryEntry undo = UndoOf(metadata, entry.group, offsets);
  RMQ_TRY(change.Write(ctx, {table.Adding(undo)}));
  RMQ_TRY(WriteResets(ctx, change, metadata, offsets));
  RMQ_TRY(change.Write(ctx, {table.Encode(done)}));
  return undo.id;
}

}  // namespace rmq::broker
