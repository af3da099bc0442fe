#include "remoting/memory_budget.h"

#include <algorithm>
#include <memory>

namespace rmq::remoting {
namespace {

// Each connection may hold one small frame outside of the budget. This many of them hold as much as
// the share of large frames.
constexpr size_t kSmallFramesInShare = 512;
constexpr size_t kLeastSmallFrameBytes = 1024;
constexpr size_t kMostSmallFrameBytes = size_t{64} * 1024;

std::shared_ptr<const FrameShares> MakeFrameShares(runtime::Executor& executor,
                                                   size_t large_bytes) {
  const size_t small =
      std::clamp(large_bytes / kSmallFramesInShare, kLeastSmallFrameBytes, kMostSmallFrameBytes);
  return std::make_shared<const FrameShares>(
      FrameShares{.small_frame_bytes = small,
                  .medium_frame_bytes = 8 * small,
                  .medium = std::make_shared<MemoryShare>(executor, large_bytes / 4),
                  .large = std::make_shared<MemoryShare>(executor, large_bytes)});
}

}  // namespace

MemoryBudget::MemoryBudget(runtime::Executor& executor, Limits limits)
    : responses_(executor, limits.response_bytes),
      frames_(MakeFrameShares(executor, limits.large_frame_bytes)),
      small_sends_(std::make_shared<MemoryShare>(executor, limits.small_send_bytes)),
      long_polls_(std::make_shared<MemoryShare>(executor, limits.long_poll_bytes)) {}

// Only these two shares have queues.
MemoryBudget::~MemoryBudget() {
  frames_->medium->Close();
  frames_->large->Close();
}

}  // namespace rmq::remoting
