#include "store/queue/removed_queues.h"

#include <algorithm>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/marks.h"
#include "runtime/remove_file.h"
#include "runtime/replace_file.h"
#include "store/queue/dispatch.h"

namespace rmq::store {
namespace {

constexpr std::string_view kRemovedQueuesFile = "removedqueues";

}  // namespace

Result<void> RemovedQueues::Load(Context& ctx, CommitLogOffset checkpoint) {
  RMQ_ASSERT(queues_.empty());
  checkpoint_ = checkpoint;
  const Result<std::string> bytes = runtime::ReadWholeFile(ctx, *directory_, kRemovedQueuesFile);
  if (!bytes.has_value()) return ctx.Check();
  const std::optional<QueueSnapshot> saved = DecodeQueueSnapshot(AsBytes(*bytes));
  if (!saved.has_value() || saved->position != checkpoint) return {};
  RMQ_REACHED("store: a start finishes the removal of queues");
  for (const QueueState& queue : saved->queues) {
    if (IsStorableQueue(queue.topic, queue.queue_id)) Add(queue);
  }
  return {};
}

Result<void> RemovedQueues::Reset(Context& ctx, std::optional<CommitLogOffset> checkpoint) {
  checkpoint_ = checkpoint;
  queues_.clear();
  if (!may_have_file_) return {};
  RMQ_TRY(runtime::RemoveDurably(ctx, *directory_, kRemovedQueuesFile));
  may_have_file_ = false;
  return {};
}

void RemovedQueues::Add(const QueueState& queue) {
  if (!has_checkpoint()) return;
  QueueState& listed = queues_.try_emplace({queue.topic, queue.queue_id}, queue).first->second;
  listed.last_offset = std::max(listed.last_offset, queue.last_offset);
}

void RemovedQueues::Save(Context& ctx) {
  if (!checkpoint_.has_value()) return;
  QueueSnapshot list{.position = *checkpoint_};
  for (const auto& [name, queue] : queues_) list.queues.push_back(queue);
  may_have_file_ = true;
  Context finishing = ctx.WithoutEnd();
  const Result<void> saved =
      runtime::ReplaceFile(finishing, *directory_, kRemovedQueuesFile, EncodeQueueSnapshot(list),
                           runtime::OldFile::kGoes);
  if (saved.has_value()) return;
  RMQ_REACHED("store: queues are removed without a record");
  // A part of the list must not take the last space of the disk.
  static_cast<void>(directory_->Remove(finishing, std::string(kRemovedQueuesFile) + ".tmp"));
}

const QueueState* RemovedQueues::Find(std::string_view topic, int32_t queue_id) const {
  if (queues_.empty()) return nullptr;
  const auto found = queues_.find({std::string(topic), queue_id});
  return found == queues_.end() ? nullptr : &found->second;
}

}  // namespace rmq::store
