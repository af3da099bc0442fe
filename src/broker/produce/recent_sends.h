// RecentSends remembers where the messages of the last sends lie, by a hash of their id and body.
// It is a ring in the order of the sends, with a chain for each bucket, newest first. An entry is
// named by its number, which only grows. Pure. Rule: DEDUP-2.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "base/time.h"

namespace rmq::broker {

class RecentSends {
 public:
  enum class State : uint8_t {
    kInFlight,
    kConfirmed,    // Its sender was to get SEND_OK.
    kUnconfirmed,  // It is in the log, and may lack a sync or a replica.
    kNotStored,
  };
  struct Entry {
    uint64_t key = 0;
    CommitLogOffset offset;
    Tick until;
    uint32_t older = 0;  // so many numbers back is the next of its chain; 0: none
    State state = State::kInFlight;
  };

  // Returns the number of the new entry, which is never 0. At most `capacity` entries stay.
  uint64_t Add(const Entry& entry, Tick now, size_t capacity);
  // The newest entry with `key` whose number is less than `below` and whose time is not over.
  [[nodiscard]] std::optional<uint64_t> Find(uint64_t key, Tick now,
                                             uint64_t below = UINT64_MAX) const;
  // Begins to load what a Find of `key` will read.
  void Prefetch(uint64_t key) const {
    if (!buckets_.empty()) __builtin_prefetch(&buckets_[key & (buckets_.size() - 1)]);
  }
  // Null: it is forgotten. Valid until the next Add.
  Entry* At(uint64_t number);
  [[nodiscard]] size_t size() const { return entries_.size(); }

 private:
  struct Bucket {
    uint64_t newest : 48 = 0;  // the number of its chain's first entry
    // A bit for each key in the chain: most new keys are told from this, without a look at entries.
    uint64_t keys : 16 = 0;
  };

  void Link(uint64_t number);

  std::deque<Entry> entries_;
  uint64_t first_ = 1;           // the number of the oldest entry
  std::vector<Bucket> buckets_;  // Their count is a power of two.
};

}  // namespace rmq::broker
