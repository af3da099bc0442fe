// How many promises a run was given, and how many of them an excuse covered while they were still
// open. ORACLE-58.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

#include "base/time.h"

namespace rmq::simtest {

enum class Promise : uint8_t { kKept, kDelivered, kNotEarly, kTimer, kRecall, kTransaction };
// In the order of Promise.
inline constexpr auto kPromiseNames = std::to_array<std::string_view>(
    {"kept", "delivered", "not early", "timer", "recall", "transaction"});

// Wrong clocks that leave this much doubt about a time count as an excuse.
inline constexpr seconds kExcusingDoubt{1};

struct PromiseCounts {
  struct Count {
    uint64_t given = 0;
    uint64_t excused = 0;

    void Add(const Count& other) {
      given += other.given;
      excused += other.excused;
    }
    double excused_percent() const {
      return given == 0 ? 0 : 100 * static_cast<double>(excused) / static_cast<double>(given);
    }
  };
  std::array<Count, kPromiseNames.size()> by_kind{};

  void Add(Promise kind, bool excused) {
    by_kind[static_cast<size_t>(kind)].Add({.given = 1, .excused = excused ? 1U : 0U});
  }
  void Add(const PromiseCounts& other) {
    for (size_t i = 0; i < by_kind.size(); ++i) by_kind[i].Add(other.by_kind[i]);
  }
  Count total() const {
    Count sum;
    for (const Count& count : by_kind) sum.Add(count);
    return sum;
  }
};

}  // namespace rmq::simtest
