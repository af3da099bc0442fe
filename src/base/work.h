// The simulator's CPU is infinitely fast, so a loop over a large table takes no time in it. It
// counts the work of each step of an executor instead, and fails the run above a bound
// (spec/sim/steps.md).
//
// The unit is the visit of one row of a table. The count changes nothing else, and outside of a
// simulation it is a load and a branch that is not taken.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>

namespace rmq {

// Null, except during a step of a simulated process.
inline constinit std::atomic<int64_t*> work_of_step = nullptr;

inline void CountWork(int64_t rows) {
  if (int64_t* work = work_of_step.load(std::memory_order_relaxed)) [[unlikely]] {
    *work += rows;
  }
}

// For a text that is encoded or parsed.
inline void CountWorkOfText(size_t size) {
  constexpr size_t kBytesOfARow = 32;
  CountWork(static_cast<int64_t>(size / kBytesOfARow));
}

// While it lives, work is not counted. The code in its scope must not suspend.
class UncountedWork {
 public:
  UncountedWork() : work_(work_of_step.load(std::memory_order_relaxed)) {
    if (work_ != nullptr) work_of_step.store(nullptr, std::memory_order_relaxed);
  }
  ~UncountedWork() {
    if (work_ != nullptr) work_of_step.store(work_, std::memory_order_relaxed);
  }
  UncountedWork(const UncountedWork&) = delete;
  UncountedWork& operator=(const UncountedWork&) = delete;

 private:
  int64_t* const work_;
};

}  // namespace rmq
