// Follows the counts of dropped messages in one broker's status table, to tell what it has dropped
// lately. Pure. Rule CONSOLE-46.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>

#include "console/state.h"

namespace rmq::console {

using DropsByReason = std::map<std::string, int64_t>;

// The counts since the broker's start. Empty if its status table has none.
DropsByReason DropsOf(const BrokerState& broker);

class DropCounter {
 public:
  static constexpr int64_t kWindowMinutes = 10;

  // Takes the status table with which `broker` has answered at `at`.
  void Add(int64_t at, const BrokerState& broker);
  // The reasons whose counts have grown in the window before `at`, and by how much.
  DropsByReason Recent(int64_t at) const;

 private:
  struct Growth {
    int64_t at = 0;
    std::string reason;
    int64_t count = 0;
  };

  std::optional<double> started_;  // of the run that `counts_` belong to
  DropsByReason counts_;
  std::deque<Growth> growths_;  // within the window
};

}  // namespace rmq::console
