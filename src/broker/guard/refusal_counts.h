// RefusalCounts counts the requests that a broker refuses, by user and reason, for Prometheus and
// for the Console. Its memory is bounded, whatever clients send. One executor. Rules: METRICS-32,
// ACCESS-44.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "base/time.h"
#include "metrics/page.h"

namespace rmq::broker {

enum class RefusalReason : uint8_t {
  kUnsigned,
  kUnknownUser,
  kWrongPassword,
  kFormerPassword,
  kDisabled,
  kNoPermission,
  kBadProxy,
  kRateLimit,
  kStorageLimit,
};

class RefusalCounts {
 public:
  RefusalCounts();

  // `user` and `group` are empty, or exist at this broker.
  void Add(RefusalReason reason, std::string_view user, std::string_view group, Tick now);
  void Measure(metrics::Page& page) const;
  // Adds the refusals that still go on.
  void Describe(std::map<std::string, std::string>& status, Tick now) const;

 private:
  struct Streak {
    int64_t count = 0;
    Tick last;
  };

  std::map<std::pair<RefusalReason, std::string>, int64_t> totals_;  // by reason and user
  std::map<std::string, Streak> streaks_;                            // by key of the status
};

}  // namespace rmq::broker
