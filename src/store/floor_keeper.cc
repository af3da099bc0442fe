#include "store/floor_keeper.h"

#include <utility>

#include "base/assert.h"
#include "base/buggify.h"
#include "base/marks.h"
#include "base/sim_assert.h"
#include "wire/light_queues.h"

namespace rmq::store {
namespace {

// Each removal of queues takes a checkpoint.
constexpr seconds kPauseBetweenSettlings{1};
constexpr size_t kQueuesSettledAtATime = 1000;

}  // namespace

void FloorKeeper::Run(Context& ctx) {
  while (!state_.failure.has_value()) {
    if (ended_.empty() && !state_.floors.WaitForUnsettled(ctx).has_value()) return;
    // What fails is tried again. Meanwhile readers skip the hidden messages one by one.
    static_cast<void>(Settle(ctx));
    static_cast<void>(RemoveEnded(ctx));
    if (!ctx.SleepFor(kPauseBetweenSettlings).has_value()) return;
  }
}

Result<void> FloorKeeper::Settle(Context& ctx) {
  RMQ_TRY(const auto settling, settling_.Lock(ctx));
  Result<void> outcome;
  for (const std::string& topic : state_.floors.TakeUnsettled()) {
    // A replica's snapshot may have a floor before its log has the messages below it.
    const bool is_ahead = state_.floors.Of(topic) > state_.positions.readable();
    Result<void> settled = ctx.Pace();
    if (settled.has_value()) settled = SettleTopic(ctx, topic);
    if (is_ahead || !settled.has_value()) state_.floors.MarkUnsettled(topic);
    if (!settled.has_value()) outcome = std::move(settled);
  }
  // Run may be waiting for a topic that this call has taken.
  if (!ended_.empty()) state_.floors.MarkUnsettled(ended_.front()->topic());
  return outcome;
}

Result<void> FloorKeeper::SettleTopic(Context& ctx, const std::string& topic) {
  RMQ_ASSERT(settling_.locked());
  for (const auto& queue : state_.queues->QueuesOf(topic)) RMQ_TRY(SettleQueue(ctx, queue));
  if (wire::IsLiteQueue(topic)) return {};
  const std::string prefix = wire::LiteQueueName(topic, "");
  for (std::string after;;) {
    const auto queues = state_.queues->LightQueues(prefix, after, kQueuesSettledAtATime);
    if (queues.empty()) return {};
    for (const auto& queue : queues) RMQ_TRY(SettleQueue(ctx, queue));
    after = queues.back()->topic();
    RMQ_TRY(ctx.AwaitTurn());
  }
}

Result<void> FloorKeeper::SettleQueue(Context& ctx, const ConsumeQueueStore::QueueRef& queue) {
  const CommitLogOffset floor = state_.floors.Of(queue->topic());
  if (queue->removed) return {};
  RMQ_TRY(state_.extracts.SettleFloor(ctx, queue->topic(), queue->queue_id()));
  if (queue->removed || floor <= queue->front()) return {};
  if (state_.floors.HasEnded(*queue)) ended_.push_back(queue);
  ConsumeQueue::Floor& found = queue->floor;
  if (queue->last_offset() <= floor) {
    found = {.at = floor, .min = queue->max()};
  } else if (found.at > floor || found.front < floor) {
    const uint64_t life = queue->life();
    RMQ_TRY(const ConsumeQueueStore::Front front, state_.queues->FindFloor(ctx, queue, floor));
    RMQ_BUGGIFY_PAUSE(ctx, "store: the search for a low watermark is slow");
    if (queue->life() != life) return Fail(ErrorCode::kUnavailable, "the queue was cut meanwhile");
    found = {.at = floor, .min = front.min, .front = front.position};
  }
  RMQ_SIM_ASSERT(found.min <= queue->max());
  return {};
}

Result<void> FloorKeeper::RemoveEnded(Context& ctx) {
  if (ended_.empty()) return {};
  RMQ_TRY(const auto checkpointing, checkpointer_.Lock(ctx));
  // A queue that ends during the sync waits for the next round.
  const std::vector<ConsumeQueueStore::QueueRef> ended = ended_;
  RMQ_TRY(checkpointer_.SyncLogAndPrepareRemoval(ctx));
  ended_.erase(ended_.begin(), ended_.begin() + std::ssize(ended));
  RMQ_REACHED("store: light queues that have ended are removed");
  const auto may_go = [this](const ConsumeQueue& queue) { return state_.floors.HasEnded(queue); };
  RMQ_TRY(state_.queues->ForgetQueues(ctx, ended, may_go));
  return checkpointer_.WriteLocked(ctx, /*clean_exit=*/false);
}

}  // namespace rmq::store
