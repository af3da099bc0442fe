// CatchUpClock says how far a copy of a log lags in time. It remembers where the source's log ended
// at one moment, and takes that moment once the copy has reached that end. No I/O.
#pragma once

#include <optional>

#include "base/ids.h"
#include "base/time.h"

namespace rmq::ha {

class CatchUpClock {
 public:
  void Record(Tick now, CommitLogOffset source_end, CommitLogOffset copy_end) {
    if (copy_end >= source_end) mark_ = {.end = source_end, .at = now};
    if (mark_.has_value() && copy_end < mark_->end) return;
    if (mark_.has_value()) complete_at_ = mark_->at;
    mark_ = {.end = source_end, .at = now};
  }

  // The copy has all that the source had at this time. Empty: no such time is known yet.
  [[nodiscard]] std::optional<Tick> complete_at() const { return complete_at_; }

 private:
  struct Mark {
    CommitLogOffset end;
    Tick at;
  };

  std::optional<Mark> mark_;
  std::optional<Tick> complete_at_;
};

}  // namespace rmq::ha
