#include "explore/mark_cover.h"

#include <algorithm>
#include <utility>

namespace rmq::simtest {

std::vector<MarkCover::Run> MarkCover::Choose() const {
  const auto worth = [](const Run& run) {
    return std::pair(static_cast<double>(run.marks.count()) / static_cast<double>(run.cost + 1),
                     run.seed);
  };
  std::vector<Run> left = runs_;
  std::vector<Run> chosen;
  for (;;) {
    std::erase_if(left, [](const Run& run) { return run.marks.none(); });
    if (left.empty()) return chosen;
    chosen.push_back(*std::ranges::max_element(left, {}, worth));
    for (Run& run : left) run.marks &= ~chosen.back().marks;
  }
}

}  // namespace rmq::simtest
