#include "broker/produce/recent_sends.h"

#include <algorithm>

#include "base/assert.h"
#include "base/sim_assert.h"

namespace rmq::broker {

namespace {

constexpr uint64_t kLastSendNumber = (uint64_t{1} << 48) - 1;

uint16_t BitOfKey(uint64_t key) {
  return static_cast<uint16_t>(1U << (key >> 60));
}

// Whether a scan of `entries`, which begin with the number `first`, finds what Find has found.
// It scans no long ring.
bool IsFoundByScan(const std::deque<RecentSends::Entry>& entries, uint64_t first,
                   const auto& matches, std::optional<uint64_t> found) {
  constexpr size_t kMostScannedSends = 256;
  if (entries.size() > kMostScannedSends) return true;
  for (size_t i = entries.size(); i > 0; --i) {
    if (matches(first + i - 1)) return found == first + i - 1;
  }
  return !found.has_value();
}

}  // namespace

void RecentSends::Link(uint64_t number) {
  Entry& entry = entries_[number - first_];
  Bucket& bucket = buckets_[entry.key & (buckets_.size() - 1)];
  RMQ_ASSERT(bucket.newest < number);
  const bool is_empty = bucket.newest < first_;
  entry.older = is_empty ? 0 : static_cast<uint32_t>(number - bucket.newest);
  RMQ_ASSERT(number <= kLastSendNumber);
  bucket = {.newest = number & kLastSendNumber,
            .keys = static_cast<uint16_t>(BitOfKey(entry.key) | (is_empty ? 0 : bucket.keys))};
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
    buckets_.assign(std::max(2 * buckets_.size(), kFewestBuckets), {});
    for (uint64_t older = first_; older < number; ++older) Link(older);
  }
  entries_.push_back(entry);
  RMQ_ASSERT(entries_.size() <= buckets_.size());
  RMQ_ASSERT(entries_.size() <= capacity);
  Link(number);
  return number;
}

std::optional<uint64_t> RecentSends::Find(uint64_t key, Tick now, uint64_t below) const {
  if (buckets_.empty()) return std::nullopt;
  const auto matches = [&](uint64_t number) {
    const Entry& entry = entries_[number - first_];
    return entry.key == key && number < below && entry.until > now &&
           entry.state != State::kNotStored;
  };
  const auto checked = [&](std::optional<uint64_t> found) {
    RMQ_SIM_ASSERT(IsFoundByScan(entries_, first_, matches, found));
    return found;
  };
  const Bucket bucket = buckets_[key & (buckets_.size() - 1)];
  if ((bucket.keys & BitOfKey(key)) == 0) return checked(std::nullopt);
  for (uint64_t number = bucket.newest; number >= first_;) {
    RMQ_ASSERT(number - first_ < entries_.size());
    if (matches(number)) return checked(number);
    const Entry& entry = entries_[number - first_];
    if (entry.older == 0) break;
    number -= entry.older;
  }
  return checked(std::nullopt);
}

RecentSends::Entry* RecentSends::At(uint64_t number) {
  return number < first_ || number - first_ >= entries_.size() ? nullptr
                                                               : &entries_[number - first_];
}

}  // namespace rmq::broker
