#include "explore/mark_counts.h"

#include <sys/mman.h>

#include <algorithm>

#include "base/assert.h"

namespace rmq::simtest {

MarkCounts::MarkCounts() {
  for (const Mark& mark : AllMarks()) names_.emplace_back(mark.name);
  std::ranges::sort(names_);
  names_.erase(std::ranges::unique(names_).begin(), names_.end());
  for (const Mark& mark : AllMarks()) {
    index_of_mark_.push_back(std::ranges::lower_bound(names_, mark.name) - names_.begin());
  }
  void* const memory = ::mmap(nullptr, (names_.size() + 1) * sizeof(Shared), PROT_READ | PROT_WRITE,
                              MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  RMQ_ASSERT(memory != MAP_FAILED);
  shared_ = {static_cast<Shared*>(memory), names_.size()};  // All zeros.
  RMQ_ASSERT(names_.size() <= reached_.size());
}

MarkCounts::~MarkCounts() {
  mark_watcher = nullptr;
  ::munmap(shared_.data(), (names_.size() + 1) * sizeof(Shared));
}

void MarkCounts::BeginRun() {
  reached_.reset();
  mark_watcher = this;
}

MarkCounts::News MarkCounts::Add(const Mark& mark, int64_t value) {
  const size_t index = IndexOf(mark);
  Shared& shared = shared_[index];
  News news = News::kNone;
  if (!reached_[index]) {
    reached_[index] = true;
    ++shared.runs;
    news = News::kOfThisRun;
  }
  if (value > shared.most) {
    shared.most = value;
    news = News::kOfAllRuns;
  }
  return news;
}

std::vector<MarkCounts::Count> MarkCounts::Counts() const {
  std::vector<Count> counts;
  for (size_t i = 0; i < names_.size(); ++i) {
    counts.push_back({.name = names_[i], .runs = shared_[i].runs, .most = shared_[i].most});
  }
  std::ranges::stable_sort(counts, {}, &Count::runs);
  return counts;
}

void PutMarks(const std::vector<MarkCounts::Count>& marks, Results& results) {
  results.PutEach("marks", marks, [&](const MarkCounts::Count& mark) {
    results.Put("name", mark.name);
    results.Put("runs", mark.runs);
    results.Put("most", mark.most);
  });
}

}  // namespace rmq::simtest
