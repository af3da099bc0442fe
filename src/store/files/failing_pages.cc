#include "store/files/failing_pages.h"

#include <algorithm>

namespace rmq::store {
namespace {

// A page is tried again when half as much time has passed as it has been failing: a disk that
// failed for a moment is soon read again, and a bad sector costs less and less.
constexpr seconds kShortestPause{1};
constexpr minutes kLongestPause{10};
// After so much more time without a try a failure is a new one.
constexpr minutes kForgottenAfter{1};

nanoseconds PauseAfter(nanoseconds failing) {
  const auto pause = std::clamp<nanoseconds>(failing / 2, kShortestPause, kLongestPause);
  // Readers wait for the try that makes it a bad sector.
  return failing < kBadSectorAfter ? std::min(pause, kBadSectorAfter - failing) : pause;
}

}  // namespace

CommitLogOffset FailingPages::BeginOfPage(CommitLogOffset at) const {
  return at + -(at.value % file_size_ % kDiskPage);
}

CommitLogOffset FailingPages::EndOfPage(CommitLogOffset at) const {
  const int64_t left_in_file = file_size_ - at.value % file_size_;
  return std::min(BeginOfPage(at) + kDiskPage, at + left_in_file);
}

void FailingPages::NoteFailure(CommitLogOffset from, CommitLogOffset to, Tick now) {
  if (to > EndOfPage(from)) {
    for (; from < to; from = EndOfPage(from)) pages_.try_emplace(BeginOfPage(from));
    return;
  }
  Page& page = pages_[BeginOfPage(from)];
  const bool known =
      page.fails && now - page.last <= PauseAfter(page.last - page.since) + kForgottenAfter;
  page = {.fails = true, .since = known ? page.since : now, .last = now};
}

void FailingPages::Forget(CommitLogOffset from, CommitLogOffset to) {
  pages_.erase(pages_.lower_bound(BeginOfPage(from)), pages_.lower_bound(to));
}

bool FailingPages::Touches(CommitLogOffset from, CommitLogOffset to) const {
  const auto first = pages_.lower_bound(BeginOfPage(from));
  return first != pages_.end() && first->first < to;
}

bool FailingPages::IsKnownToFail(CommitLogOffset from, CommitLogOffset to, Tick now) const {
  for (auto next = pages_.lower_bound(BeginOfPage(from)); next != pages_.end() && next->first < to;
       ++next) {
    const Page& page = next->second;
    if (page.fails && now - page.last < PauseAfter(page.last - page.since)) return true;
  }
  return false;
}

nanoseconds FailingPages::FailingFor(CommitLogOffset at) const {
  for (auto next = pages_.lower_bound(BeginOfPage(at)); next != pages_.end(); ++next) {
    if (next->second.fails) return next->second.last - next->second.since;
  }
  return nanoseconds(0);
}

}  // namespace rmq::store
