// PopAttempts tells the newest pop of an attempt from those that its client has given up (POP-9).
// It is a cache of a fixed size. A pop of an attempt that it has forgotten counts as the newest.
#pragma once

#include <cstdint>
#include <vector>

#include "base/hash.h"
#include "wire/pop_headers.h"

namespace rmq::broker {

class PopAttempts {
 public:
  void Add(const wire::PopMessageRequestHeader& pop) {
    if (!HasAttempt(pop) || IsSuperseded(pop)) return;
    newest_.resize(kSlotCount);
    const uint64_t key = KeyOf(pop);
    newest_[key % kSlotCount] = {.key = key, .born_time = pop.born_time};
  }

  [[nodiscard]] bool IsSuperseded(const wire::PopMessageRequestHeader& pop) const {
    if (!HasAttempt(pop) || newest_.empty()) return false;
    const uint64_t key = KeyOf(pop);
    const Slot& slot = newest_[key % kSlotCount];
    return slot.key == key && slot.born_time > pop.born_time;
  }

 private:
  static constexpr size_t kSlotCount = 4096;

  struct Slot {
    uint64_t key = 0;
    int64_t born_time = 0;
  };

  static bool HasAttempt(const wire::PopMessageRequestHeader& pop) {
    return pop.order.value_or(false) && !pop.attempt_id.empty();
  }

  static uint64_t KeyOf(const wire::PopMessageRequestHeader& pop) {
    auto key = static_cast<uint64_t>(pop.queue_id);
    for (const auto* name : {&pop.consumer_group, &pop.topic, &pop.attempt_id}) {
      key = MixBits(key ^ StableHash(*name));
    }
    return key;
  }

  std::vector<Slot> newest_;
};

}  // namespace rmq::broker
