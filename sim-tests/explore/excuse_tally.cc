#include "explore/excuse_tally.h"

#include <fmt/format.h>

#include <ranges>

namespace rmq::simtest {

void ExcuseTally::Add(const ExcuseCounts& counts, uint64_t acked, uint64_t excused) {
  ++seeds_;
  acked_ += acked;
  excused_ += excused;
  for (size_t i = 0; i < counts.size(); ++i) {
    uses_.at(i) += counts.at(i);
    seeds_of_excuses_.at(i) += counts.at(i) > 0 ? 1 : 0;
  }
}

std::string ExcuseTally::ToString() const {
  if (acked_ == 0) return {};
  std::string text = fmt::format(
      "excuses cover {:.1f} % of the swarm's acknowledged messages, apart from reported removals\n",
      100.0 * static_cast<double>(excused_) / static_cast<double>(acked_));
  for (size_t i = 0; i < AllExcuses().size(); ++i) {
    if (uses_.at(i) == 0) continue;
    text += fmt::format("excused {:>7} times in {:>3} % of the seeds: {}\n", uses_.at(i),
                        (uint64_t{100} * seeds_of_excuses_.at(i) + seeds_ - 1) / seeds_,
                        AllExcuses()[i].name);
  }
  return text;
}

void ExcuseTally::PutInto(Results& results) const {
  results.Put("promises", acked_);
  results.Put("excused", excused_);
  results.PutEach("excuses", std::views::iota(size_t{0}, AllExcuses().size()), [&](size_t i) {
    results.Put("name", std::string(AllExcuses()[i].name));
    results.Put("uses", uint64_t{uses_.at(i)});
    results.Put("seeds", uint64_t{seeds_of_excuses_.at(i)});
  });
}

}  // namespace rmq::simtest
