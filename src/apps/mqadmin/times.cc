#include "apps/mqadmin/times.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdlib>

#include "apps/mqadmin/text.h"
#include "base/parse_integer.h"
#include "base/text.h"

namespace rmq::mqadmin {
namespace {

std::optional<int64_t> Digits(std::string_view text) {
  const auto number = ParseInteger(text);
  return number >= 0 ? number : std::nullopt;
}

// From September 2001 to the year 2286.
bool HasThirteenDigits(int64_t ms) {
  return ms >= 1'000'000'000'000 && ms < 10'000'000'000'000;
}

// "20250301", "2025030117", "202503011705" or "20250301170509", in the form that ParseTime takes.
std::optional<std::string> AsCompactDate(const runtime::Clock& clock, std::string_view digits) {
  if (digits.size() < 8 || digits.size() > 14 || digits.size() % 2 != 0) return std::nullopt;
  if (!digits.starts_with("20")) return std::nullopt;
  std::string all(digits);
  all.resize(14, '0');
  std::string date =
      fmt::format("{}-{}-{}#{}:{}:{}", all.substr(0, 4), all.substr(4, 2), all.substr(6, 2),
                  all.substr(8, 2), all.substr(10, 2), all.substr(12));
  if (!ParseTime(clock, date).has_value()) return std::nullopt;
  return date;
}

}  // namespace

std::optional<WallTime> ParseTime(const runtime::Clock& clock, std::string_view text) {
  if (text == "now") return clock.WallNow();
  if (text == "-1") return WallTime{-1};  // Apache's number for the end of a queue
  if (const auto ms = Digits(text)) return WallTime{*ms};
  std::string with_milliseconds;
  if (const size_t point = text.find_first_of(".,"); point != std::string_view::npos) {
    std::string fraction(text.substr(point + 1));
    if (!Digits(fraction).has_value() || std::ranges::count(text, ':') != 2) return std::nullopt;
    fraction.resize(3, '0');
    with_milliseconds = fmt::format("{}:{}", text.substr(0, point), fraction);
    text = with_milliseconds;
  }
  constexpr std::array<int64_t, 7> kMost = {9999, 12, 31, 23, 59, 59, 999};
  constexpr std::array<std::string_view, 7> kEnds = {"-", "-", "# T", ":", ":", ":", ""};
  std::array<int, 7> parts{};
  size_t count = 0;
  for (; count < parts.size() && !text.empty(); ++count) {
    const auto number = Digits(TakePart(text, kEnds[count]));
    if (!number.has_value() || *number > kMost[count]) return std::nullopt;
    parts[count] = static_cast<int>(*number);
  }
  const auto date = std::chrono::year(parts[0]) / parts[1] / parts[2];
  if (count < 3 || count == 4 || !date.ok() || parts[0] < 1970) return std::nullopt;
  const milliseconds local = std::chrono::sys_days(date).time_since_epoch() + hours(parts[3]) +
                             minutes(parts[4]) + seconds(parts[5]) + milliseconds(parts[6]);
  // The offset is that of the time sought, which a first guess comes close to.
  const milliseconds guess = local - clock.LocalOffset(WallTime{local.count()});
  const milliseconds time = local - clock.LocalOffset(WallTime{guess.count()});
  return WallTime{std::max<int64_t>(time.count(), 0)};
}

std::optional<std::string> WhyNotMilliseconds(const runtime::Clock& clock, std::string_view text) {
  const std::optional<int64_t> given = Digits(text);
  if (!given.has_value()) return std::nullopt;
  const int64_t number = *given;
  // Scripts write these for "from the first message" and "to the last".
  const bool unbounded =
      number <= 1 || number == INT64_MAX ||
      (text.size() > 13 && text.find_first_not_of('9') == std::string_view::npos);
  if (unbounded || HasThirteenDigits(number)) return std::nullopt;
  if (const auto date = AsCompactDate(clock, text)) {
    return fmt::format("{} looks like a date: write {}", text, *date);
  }
  for (const auto& [unit, ms] :
       {std::pair("seconds", std::min(number, INT64_MAX / 1000) * 1000),
        std::pair("microseconds", number / 1000), std::pair("nanoseconds", number / 1'000'000)}) {
    if (!HasThirteenDigits(ms)) continue;
    return fmt::format("{} looks like {}: write {} for {}", text, unit, ms, SecondText(clock, ms));
  }
  return fmt::format("{} would be {}: write 13 digits, a date, or 0 for the beginning", text,
                     SecondText(clock, number));
}

std::optional<milliseconds> ParsePeriod(std::string_view text) {
  if (text == "0") return milliseconds(0);
  const auto count = TakeInteger<uint32_t>(text);
  if (!count.has_value() || text.size() != 1) return std::nullopt;
  for (const auto& [letter, length] :
       {std::pair('s', 1), std::pair('m', 60), std::pair('h', 3600), std::pair('d', 24 * 3600)}) {
    if (text.front() == letter) return seconds(int64_t{*count} * length);
  }
  return std::nullopt;
}

std::string DescribeTime(const runtime::Clock& clock, WallTime time) {
  const WallTime shown{std::min(time.ms, kLastMsOfYear9999)};
  const int64_t offset = clock.LocalOffset(shown) / minutes(1);
  return fmt::format("{} UTC{}{:02}:{:02}{}", MillisecondText(clock, shown.ms),
                     offset < 0 ? '-' : '+', std::abs(offset) / 60, std::abs(offset) % 60,
                     time > clock.WallNow() ? ", which is in the future" : "");
}

}  // namespace rmq::mqadmin
