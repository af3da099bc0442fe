// MarkCounts counts how many runs reach each mark of this program (base/marks.h). The counts are
// shared with all processes that are forked from the one that made it.
#pragma once

#include <atomic>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "base/marks.h"
#include "explore/mark_cover.h"
#include "results.h"

namespace rmq::simtest {

class MarkCounts final : public MarkWatcher {
 public:
  MarkCounts();
  ~MarkCounts();
  MarkCounts(const MarkCounts&) = delete;
  MarkCounts& operator=(const MarkCounts&) = delete;

  // What this process comes by from now on counts for one more run.
  void BeginRun();

  enum class News {
    kNone,
    kOfThisRun,  // which has not come by this mark before
    kOfAllRuns,  // none has, or not with so large a value
  };
  News Add(const Mark& mark, int64_t value);
  uint64_t RunsOf(const Mark& mark) const { return shared_[IndexOf(mark)].runs; }

  [[nodiscard]] const MarkSet& reached() const { return reached_; }

  struct Count {
    std::string_view name;
    uint64_t runs = 0;
    int64_t most = 0;  // of a watermark; of others 1
  };
  // The rarest first.
  std::vector<Count> Counts() const;

 private:
  struct Shared {
    std::atomic<uint64_t> runs;
    std::atomic<int64_t> most;
  };

  void Reached(const Mark& mark, int64_t value) override { Add(mark, value); }
  size_t IndexOf(const Mark& mark) const { return index_of_mark_.at(&mark - AllMarks().data()); }

  std::vector<std::string_view> names_;  // sorted
  std::vector<size_t> index_of_mark_;    // in names_, for each of AllMarks()
  std::span<Shared> shared_;             // as names_
  MarkSet reached_;                      // by the present run
};

void PutMarks(const std::vector<MarkCounts::Count>& marks, Results& results);

}  // namespace rmq::simtest
