#include "store/queue/consume_queue.h"

#include <algorithm>
#include "base/assert.h"
#include "base/sim_assert.h"

namespace rmq::store {

void EncodeUnit(const ConsumeQueueUnit& unit, std::byte* to) {
  StoreBigEndian(to, unit.offset.value);
  StoreBigEndian(to + 8, unit.size);
  StoreBigEndian(to + 12, unit.tags_code);
}

ConsumeQueueUnit DecodeUnit(const std::byte* from) {
  return {.offset = CommitLogOffset{LoadBigEndian<int64_t>(from)},
          .size = LoadBigEndian<int32_t>(from + 8),
          .tags_code = LoadBigEndian<int64_t>(from + 12)};
}

void UnitWindow::Append(const ConsumeQueueUnit& unit) {
  const size_t at = raw_.size();
  raw_.resize(at + kUnitSize);
  EncodeUnit(unit, raw_.data() + at);
}

Slice UnitWindow::Range(QueueOffset from, QueueOffset to) const {
  RMQ_ASSERT(begin_ <= from && from <= to && to <= end());
  if (from == to) return {};
  return Slice(Raw(from), static_cast<size_t>(to - from) * kUnitSize);
}

void UnitWindow::DropBefore(QueueOffset at) {
  if (at <= begin_) return;
  RMQ_ASSERT(at <= end());
  head_ += static_cast<size_t>(at - begin_) * kUnitSize;
  begin_ = at;
  if (head_ == raw_.size()) {
    Restart(at);
  } else if (head_ > raw_.size() / 2) {
    raw_.erase(raw_.begin(), raw_.begin() + static_cast<ptrdiff_t>(head_));
    head_ = 0;
  }
}

void UnitWindow::CutTo(QueueOffset at) {
  if (at <= begin_) return Restart(at);
  RMQ_ASSERT(at <= end());
  raw_.resize(head_ + static_cast<size_t>(at - begin_) * kUnitSize);
}

void UnitWindow::Restart(QueueOffset at) {
  begin_ = at;
  head_ = 0;
  std::vector<std::byte>().swap(raw_);
}

void ConsumeQueue::Append(const ConsumeQueueUnit& unit) {
  if (window_.empty()) window_.Restart(max_);
  RMQ_ASSERT(window_.end() == max_);
  if (min_ == max_) front_ = unit.hole() ? CommitLogOffset{-1} : unit.offset;
  window_.Append(unit);
  max_ = max_ + 1;
  next_ = std::max(next_, max_);
  if (!unit.hole()) last_offset_ = unit.offset + unit.size;
}

void ConsumeQueue::Loaded(QueueOffset first, QueueOffset min, QueueOffset max,
                          CommitLogOffset last_offset) {
  RMQ_SIM_ASSERT(first <= min);
  RMQ_SIM_ASSERT(min <= max);
  first_ = first;
  min_ = min;
  written_ = max_ = next_ = max;
  last_offset_ = last_offset;
  front_ = CommitLogOffset{-1};
  window_.Restart(max);
  floor = {};
  ++life_;
}

void ConsumeQueue::Restart(QueueOffset at) {
  Loaded(at, at, at, CommitLogOffset{});
}

void ConsumeQueue::TruncateTo(QueueOffset max, CommitLogOffset last_offset) {
  RMQ_ASSERT(first_ <= max && max <= max_);
  RMQ_ASSERT(next_ == max_);
  max_ = next_ = max;
  min_ = std::min(min_, max);
  written_ = std::min(written_, max);
  last_offset_ = last_offset;
  window_.CutTo(max);
  RMQ_SIM_ASSERT(window_.end() == max_);
  if (floor.min >= max) floor = {.at = floor.at, .min = max};
  ++life_;
}

void ConsumeQueue::Restored(QueueOffset at, const ConsumeQueueUnit& unit) {
  RMQ_ASSERT(first_ <= at && at < max_);
  if (at >= window_.begin() && at < window_.end()) window_.Replace(at, unit);
  if (at <= min_) Expire(at, unit.offset);
  front_ = std::min(front_, unit.offset);
  last_offset_ = std::max(last_offset_, unit.offset + unit.size);
}

void ConsumeQueue::Trim(CommitLogOffset hot_begin) {
  QueueOffset low = window_.begin();
  // What expired before it was in a file needn't get there.
  QueueOffset high = std::min(std::max(written_, first_), window_.end());
  while (low < high) {  // The first unit that must stay.
    const QueueOffset middle = low + (high - low) / 2;
    if (window_.At(middle).offset < hot_begin) {
      low = middle + 1;
    } else {
      high = middle;
    }
  }
  window_.DropBefore(low);
  // What no file has stays in memory.
  RMQ_SIM_ASSERT(window_.begin() <= std::max(written_, first_));
}

}  // namespace rmq::store
