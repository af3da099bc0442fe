// GivenUpSchedule says which given-up transaction is checked next (BROKER-87).
//
// It has no entry for each transaction. It has a bounded number of ranges of offsets in
// TRANS_CHECK_MAX_TIME_TOPIC, and all copies in one range are checked in one pass. The wait between
// two passes grows with the age of the range. A pass trims the ended transactions off both ends of
// its range. Passes that are due take turns, so a large range does not hold up the others.
//
// It does no I/O. One fiber calls it, and follows each offset from Next with a call of Record.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/time.h"

namespace rmq::broker {

class GivenUpSchedule {
 public:
  struct Turn {
    int64_t offset = 0;
    int32_t pass = 0;  // from 0
  };
  struct Finding {
    bool is_pending = true;    // The transaction has not ended, or its state could not be read.
    std::string absent_group;  // its producer group, if no member is connected
  };

  // All transactions before this offset have ended, or are outside of the last call of Cover.
  [[nodiscard]] int64_t first() const { return ranges_.empty() ? end_ : ranges_.front().begin; }

  // Limits the schedule to [begin, end). Offsets that the last call did not cover are due at once.
  // REQUIRES: begin <= end.
  void Cover(int64_t begin, int64_t end, Tick now) {
    std::erase_if(ranges_, [&](const Range& range) { return range.end <= begin; });
    if (!ranges_.empty()) {
      ranges_.front().begin = std::max(ranges_.front().begin, begin);
      ranges_.front().next = std::max(ranges_.front().next, begin);
    }
    if (begin < begin_) ranges_.insert(ranges_.begin(), NewRange(begin, begin_, now));
    const int64_t first_new = std::max(begin, end_);
    if (first_new < end) ranges_.push_back(NewRange(first_new, end, now));
    begin_ = begin;
    end_ = std::max(end_, end);
    while (ranges_.size() > kMostRanges) MergeSmallestPair();
  }

  // Makes each range due whose last pass has missed a producer group that is in `connected` now.
  void NoteProducers(const auto& connected, Tick now) {
    const auto is_back = [&](const std::string& group) { return connected.contains(group); };
    for (Range& range : ranges_) {
      if (std::ranges::any_of(range.absent_groups, is_back)) range.due = std::min(range.due, now);
    }
  }

  // Empty if no range is due.
  std::optional<Turn> Next(Tick now) {
    for (size_t i = 0; i < ranges_.size(); ++i) {
      current_ = (current_ + 1) % ranges_.size();
      const Range& range = ranges_[current_];
      if (range.due <= now) return Turn{.offset = range.next, .pass = range.pass};
    }
    return std::nullopt;
  }

  // Takes the result of the check that Next has asked for. `interval` is the shortest wait.
  void Record(Finding finding, Tick now, milliseconds interval) {
    Range& range = ranges_[current_];
    if (range.next == range.begin) range.absent_groups.clear();
    range.NoteAbsent(std::move(finding.absent_group));
    if (finding.is_pending) {
      range.pending_end = range.next + 1;
    } else if (range.next == range.begin) {
      ++range.begin;
    }
    if (++range.next < range.end) return;
    range.end = std::exchange(range.pending_end, 0);
    range.next = range.begin;
    const auto age = std::chrono::floor<milliseconds>(now - range.since);
    range.due = now + std::min(interval + age, kLongestWaitInIntervals * interval);
    ++range.pass;
    if (range.end <= range.begin) ranges_.erase(ranges_.begin() + static_cast<int64_t>(current_));
  }

 private:
  static constexpr size_t kMostRanges = 256;
  static constexpr size_t kMostAbsentGroups = 16;  // of one range
  static constexpr int kLongestWaitInIntervals = 64;

  struct Range {
    int64_t begin = 0;
    int64_t end = 0;
    int64_t next = 0;         // in this pass
    int64_t pending_end = 0;  // This pass has found no pending transaction from here to `next`.
    Tick since;
    Tick due;  // It stays in the past until the pass is over.
    int32_t pass = 0;
    std::set<std::string> absent_groups;

    void NoteAbsent(std::string group) {
      if (group.empty() || absent_groups.size() >= kMostAbsentGroups) return;
      absent_groups.insert(std::move(group));
    }
  };

  static Range NewRange(int64_t begin, int64_t end, Tick now) {
    return {.begin = begin, .end = end, .next = begin, .since = now, .due = now};
  }

  // The merged range has the shorter waits of the two, and continues the pass of the first.
  void MergeSmallestPair() {
    const auto span_from = [](auto range) { return range[1].end - range->begin; };
    auto first = ranges_.begin();
    for (auto range = first; range + 1 != ranges_.end(); ++range) {
      if (span_from(range) < span_from(first)) first = range;
    }
    const Range& second = first[1];
    first->end = second.end;
    first->since = std::max(first->since, second.since);
    first->due = std::min(first->due, second.due);
    for (const std::string& group : second.absent_groups) first->NoteAbsent(group);
    ranges_.erase(first + 1);
  }

  std::vector<Range> ranges_;  // in the order of their offsets; none is empty, and none overlap
  size_t current_ = 0;         // the range of the last call of Next
  int64_t begin_ = 0;          // These two are the bounds that Cover was given.
  int64_t end_ = 0;
};

}  // namespace rmq::broker
