// ExcuseTally sums up how often the seeds of a hunt have needed each excuse, and for how many of
// their messages. ORACLE-58.
#pragma once

#include <cstdint>
#include <string>

#include "harness/checkers/excuses.h"
#include "results.h"

namespace rmq::simtest {

class ExcuseTally {
 public:
  // Of one seed. `excused` is the part of its `acked` messages that has needed an excuse.
  void Add(const ExcuseCounts& counts, uint64_t acked, uint64_t excused);
  // The share of the excused messages, and a line for each excuse that was used.
  [[nodiscard]] std::string ToString() const;
  void PutInto(Results& results) const;

 private:
  ExcuseCounts uses_{};
  ExcuseCounts seeds_of_excuses_{};
  uint64_t seeds_ = 0;
  uint64_t acked_ = 0;
  uint64_t excused_ = 0;
};

}  // namespace rmq::simtest
