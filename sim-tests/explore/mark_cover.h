// MarkCover chooses a few cheap seeds of a hunt that together reach each mark that the hunt has
// reached. The gate runs such a choice. MARK-6.
#pragma once

#include <bitset>
#include <cstdint>
#include <vector>

namespace rmq::simtest {

// By the index of a mark's name in MarkCounts.
using MarkSet = std::bitset<4096>;

class MarkCover {
 public:
  struct Run {
    uint64_t seed = 0;
    uint64_t cost = 0;
    MarkSet marks;
  };

  void Add(const Run& run) { runs_.push_back(run); }
  // Takes the run with the most further marks for its cost, again and again. Each result has only
  // the marks that it adds.
  [[nodiscard]] std::vector<Run> Choose() const;

 private:
  std::vector<Run> runs_;
};

}  // namespace rmq::simtest
