#include "runtime/rewound_stream.h"

#include <algorithm>
#include <cstring>

#include "base/assert.h"

namespace rmq::runtime {

Result<size_t> RewoundStream::TryRead(std::span<std::byte> into) {
  if (first_.empty()) return rest_->TryRead(into);
  const size_t count = std::min(first_.size(), into.size());
  std::memcpy(into.data(), first_.data(), count);
  first_.erase(0, count);
  if (first_.empty()) first_.shrink_to_fit();
  return count;
}

void RewoundStream::WhenReadable(UniqueFunction<void()> ready) {
  if (soon_.has_value()) soon_->Disarm();
  if (first_.empty() || !ready) return rest_->WhenReadable(std::move(ready));
  rest_->WhenReadable(nullptr);
  if (!soon_.has_value()) soon_.emplace(*executor_);
  soon_->Arm(Now(), std::move(ready));
}

void RewoundStream::Abort() {
  first_.clear();
  rest_->Abort();
}

void RewoundStream::Leave() {
  soon_.reset();
  rest_->Leave();
}

Result<void> RewoundStream::Join(Executor& executor) {
  executor_ = &executor;
  return rest_->Join(executor);
}

void RewoundStream::Rewind(std::string bytes) {
  RMQ_ASSERT(first_.empty());
  first_ = std::move(bytes);
}

}  // namespace rmq::runtime
