// Times on mqadmin's command line. Rule: MQADMIN-9 in spec/client/mqadmin.md.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "runtime/clock.h"

namespace rmq::mqadmin {

// "now", milliseconds since 1970, or the local time "2025-03-01#17:05:09:123", which may end after
// the day, the minute or the second. Digits after "." or "," are a fraction of a second.
std::optional<WallTime> ParseTime(const runtime::Clock& clock, std::string_view text);

// A whole number with the unit s, m, h or d, as "12h"; or "0".
std::optional<milliseconds> ParsePeriod(std::string_view text);

// If `text` is a number that can't be meant as milliseconds since 1970: what it looks like, and
// what to write.
std::optional<std::string> WhyNotMilliseconds(const runtime::Clock& clock, std::string_view text);

// "2025-03-01 17:05:09,123 UTC+08:00", and a warning if that is in the future.
std::string DescribeTime(const runtime::Clock& clock, WallTime time);

}  // namespace rmq::mqadmin
