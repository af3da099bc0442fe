#include "config/limit_lists.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <ranges>
#include <span>
#include <utility>

#include "base/parse_integer.h"
#include "base/text.h"
#include "base/trim.h"

namespace rmq::config {
namespace {

// Each is 1,024 times the one before.
constexpr auto kLimitUnits = std::to_array<std::string_view>({"", "KiB", "MiB", "GiB", "TiB"});
constexpr int64_t kLargestByteLimit = int64_t{1} << 60;

// G, Gi and GiB are powers of 1,024, and GB is one of 1,000. Empty: `unit` is no unit.
std::optional<int64_t> BytesOfLimitUnit(std::string_view unit) {
  if (unit.empty() || SameIgnoringCase(unit, "B")) return 1;
  int64_t binary = 1;
  int64_t decimal = 1;
  for (const std::string_view name : std::span(kLimitUnits).subspan(1)) {
    binary *= 1024;
    decimal *= 1000;
    if (SameIgnoringCase(unit, name.substr(0, unit.size()))) return binary;
    if (SameIgnoringCase(unit, fmt::format("{}B", name.front()))) return decimal;
  }
  return std::nullopt;
}

// Reads a text such as "1.5 GiB", and rounds down to whole bytes.
std::optional<int64_t> ParseLimitInBytes(std::string_view text) {
  const std::optional<uint64_t> whole = TakeInteger<uint64_t>(text);
  const bool has_point = text.starts_with('.');
  if (has_point) text.remove_prefix(1);
  const std::string_view fraction = text.substr(0, text.find_first_not_of("0123456789"));
  const std::optional<int64_t> unit =
      BytesOfLimitUnit(Trim(text.substr(fraction.size()), kSpaceAndTab));
  if (!whole.has_value() || !unit.has_value() || (has_point && (fraction.empty() || *unit == 1)) ||
      std::cmp_greater(*whole, kLargestByteLimit / *unit)) {
    return std::nullopt;
  }
  int64_t part = 0;
  for (const char digit : std::views::reverse(fraction)) part = (part + (digit - '0') * *unit) / 10;
  return static_cast<int64_t>(*whole) * *unit + part;
}

bool AppliesTo(const LimitKind& kind, std::string_view key) {
  return kind.takes_groups || !key.starts_with("Group:");
}

}  // namespace

Result<std::string> ParseLimitedName(std::string_view text) {
  constexpr std::array<std::string_view, 3> kTypes = {"User", "Topic", "Group"};
  const std::string_view type = Trim(TakePart(text, ':'), kSpaceAndTab);
  const std::string_view name = Trim(text, kSpaceAndTab);
  const auto* const known = std::ranges::find_if(
      kTypes, [&](std::string_view each) { return SameIgnoringCase(each, type); });
  if (known == kTypes.end() || name.empty() ||
      (name != "*" && name.find_first_of("*,;=") != std::string_view::npos)) {
    return Fail(ErrorCode::kInvalidArgument,
                "must be like Topic:orders, User:alice, Group:billing or User:*");
  }
  return fmt::format("{}:{}", *known, name);
}

Result<int64_t> ParseLimit(const LimitKind& kind, std::string_view key, std::string_view text) {
  if (!AppliesTo(kind, key)) {
    return Fail(ErrorCode::kInvalidArgument,
                "a consumer group (Group:) can be limited only in pullRateLimits");
  }
  text = Trim(text, kSpaceAndTab);
  const int64_t limit =
      (kind.counts_bytes ? ParseLimitInBytes(text) : ParseInteger(text)).value_or(0);
  const int64_t most = kind.counts_bytes ? kLargestByteLimit : INT32_MAX;
  if (limit >= 1 && limit <= most) return limit;
  return Fail(ErrorCode::kInvalidArgument,
              kind.counts_bytes
                  ? "must be a positive number of bytes, such as 65536, 512KiB or 20GiB"
                  : fmt::format("must be a whole number from 1 to {}", most));
}

Result<Limits> ParseLimits(const LimitKind& kind, std::string_view list) {
  Limits limits;
  while (!list.empty()) {
    const std::string_view part = Trim(TakePart(list, ",;"), kSpaceAndTab);
    if (part.empty()) continue;
    std::string_view value = part;
    const Result<std::string> key = ParseLimitedName(TakePart(value, '='));
    const Result<int64_t> limit = ParseLimit(kind, key.value_or(""), value);
    if (key.has_value() && !AppliesTo(kind, *key)) return Fail(limit.error());
    if (!key.has_value() || !limit.has_value()) {
      return Fail(
          ErrorCode::kInvalidArgument,
          fmt::format("'{0}' is not like Topic:orders={1}, User:alice={2} or User:*={2}", part,
                      kind.counts_bytes ? "20GiB" : "1000", kind.counts_bytes ? "512MiB" : "200"));
    }
    limits[*key] = *limit;
  }
  return limits;
}

std::string LimitText(const LimitKind& kind, int64_t limit) {
  size_t power = 0;
  for (; kind.counts_bytes && limit % 1024 == 0 && power + 1 < kLimitUnits.size(); ++power) {
    limit /= 1024;
  }
  return fmt::format("{}{}", limit, kLimitUnits.at(power));
}

std::string LimitsText(const LimitKind& kind, const Limits& limits) {
  std::string text;
  for (const auto& [key, limit] : limits) {
    text += fmt::format("{}{}={}", text.empty() ? "" : ",", key, LimitText(kind, limit));
  }
  return text;
}

std::optional<int64_t> FindLimit(const Limits& limits, std::string_view key) {
  auto found = limits.find(key);
  if (found == limits.end()) found = limits.find(fmt::format("{}:*", TakePart(key, ':')));
  return found == limits.end() ? std::nullopt : std::optional(found->second);
}

bool LiveLimits::Refresh() {
  if (parsed_text_ == text_) return false;
  parsed_text_ = text_;
  limits_ = ParseLimits(kind_, text_).value();
  return true;
}

}  // namespace rmq::config
