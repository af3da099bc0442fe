#include "broker/produce/recent_sends.h"

#include <algorithm>

#include "base/assert.h"

namespace rmq::broker {

void RecentSends::Link(uint64_t number) {
  Entry& entry = entries_[number - first_];
  uint64_t& newest = buckets_[entry.key & (buckets_.size() - 1)];
  entry.older = newest < first_ ? 0 : static_cast<uint32_t>(number - newest);
  newest = number;
}

uint64_t RecentSends::Add(const Entry& entry, Tick now, size_t capacity) {
  constexpr size_t kFewestBuckets = 64;
  RMQ_ASSERT(capacity > 0 && capacity <= UINT32_MAX);
  while (!entries_.empty() && (entries_.size() >= capacity || entries_.front().until <= now)) {
    entries_.pop_front();
    ++first_;
  }
  const uint64_t number = first_ + entries_.size();
  if (entries_.size() == buckets_.size()) {
    buckets_.assign(std::max(2 * buckets_.size(), kFewestBuckets), 0);
    for (uint64_t older = first_; older < number; ++older) Link(older);
  }
  entries_.push_back(entry);
  Link(number);
  return number;
}

std::optional<uint64_t> RecentSends::Find(uint64_t key, Tick now, uint64_t below) const {
  if (buckets_.empty()) return std::nullopt;
  for (uint64_t number = buckets_[key & (buckets_.size() - 1)]; number >= first_;) {
    const Entry& entry = entries_[number - first_];
    if (entry.key == key && number < below && entry.until > now &&
        entry.state != State::kNotStored) {
      return number;
    }
    if (entry.older == 0) break;
    number -= entry.older;
  }
  return std::nullopt;
}

RecentSends::Entry* RecentSends::At(uint64_t number) {
  return number < first_ || number - first_ >= entries_.size() ? nullptr
                                                               : &entries_[number - first_];
}

}  // namespace rmq::broker
