#include "config/limit_lists.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>

#include "base/parse_integer.h"
#include "base/text.h"
#include "base/trim.h"

namespace rmq::config {
namespace {

// Each is 1,024 times the one before.
constexpr auto kLimitUnits = std::to_array<std::string_view>({"", "KiB", "MiB", "GiB", "TiB"});
constexpr int64_t kLargestByteLimit = int64_t{1} << 60;

// Empty: `unit` is not the name of a unit, and not its first letter.
std::optional<size_t> PowerOfLimitUnit(std::string_view unit) {
  for (size_t power = 0; power < kLimitUnits.size(); ++power) {
    const std::string_view name = kLimitUnits.at(power);
    if (SameIgnoringCase(unit, name) || SameIgnoringCase(unit, name.substr(0, 1))) return power;
  }
  return std::nullopt;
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
  std::string_view unit = text;
  const int64_t number = TakeInteger(unit).value_or(0);
  const auto power = PowerOfLimitUnit(Trim(unit, kSpaceAndTab));
  const int64_t most = kind.counts_bytes ? kLargestByteLimit : INT32_MAX;
  if (power.has_value() && (kind.counts_bytes || *power == 0) && number >= 1 &&
      number <= most >> (10 * *power)) {
    return number << (10 * *power);
  }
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
