#include "wire/table_rules.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "base/parse_integer.h"

namespace rmq::wire {
namespace {

// Empty: malformed. A time beyond a hundred years counts as a hundred years.
std::optional<milliseconds> DurationOfAttribute(std::string_view value, milliseconds unit) {
  constexpr milliseconds kLongest = hours(100 * 365 * 24);
  constexpr std::pair<char, milliseconds> kUnits[] = {
      {'s', seconds(1)}, {'m', minutes(1)}, {'h', hours(1)}, {'d', hours(24)}};
  for (const auto& [letter, size] : kUnits) {
    if (!value.ends_with(letter)) continue;
    value.remove_suffix(1);
    unit = size;
    break;
  }
  const std::optional<int64_t> count = ParseInteger(value);
  if (!count.has_value()) return std::nullopt;
  return std::clamp<int64_t>(*count, 0, kLongest / unit) * unit;
}

// Empty if it is absent.
std::string_view ValueOfAttribute(const Attributes& attributes, std::string_view key) {
  for (const auto& [name, value] : attributes) {
    if (name == key) return value;
  }
  return {};
}

}  // namespace

Result<void> ValidateUser(std::string_view name) {
  const auto is_odd = [](unsigned char c) { return c <= ' ' || c == 0x7f; };
  if (name.size() > kLongestUserText || std::ranges::any_of(name, is_odd)) {
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("a username has at most {} bytes, and no blanks", kLongestUserText));
  }
  if (name != "@type") return {};
  return Fail(ErrorCode::kInvalidArgument, "the name @type is reserved");  // JSON-8
}

bool CanBe(const KnownAttribute& attribute, std::string_view value) {
  switch (attribute.kind) {
    case AttributeKind::kText:
      return true;
    case AttributeKind::kNumber:
      return ParseInteger(value).has_value();
    case AttributeKind::kOneOf:
      return std::ranges::find(attribute.values, value) != attribute.values.end();
    case AttributeKind::kHours:
    case AttributeKind::kSeconds:
      return DurationOfAttribute(value, seconds(1)).has_value();
  }
  return false;
}

std::string DescribeValues(const KnownAttribute& attribute) {
  if (attribute.kind == AttributeKind::kOneOf) {
    return fmt::format("one of {}", fmt::join(attribute.values, ", "));
  }
  if (attribute.kind == AttributeKind::kNumber) return "a whole number";
  return fmt::format("a number of {}, or a number with s, m, h or d",
                     attribute.kind == AttributeKind::kHours ? "hours" : "seconds");
}

milliseconds ReserveTimeOf(const Attributes& topic) {
  return DurationOfAttribute(ValueOfAttribute(topic, kAttributeReserveTime), hours(1))
      .value_or(milliseconds(0));
}

milliseconds DedupWindowOf(const Attributes& topic) {
  if (topic.empty()) return {};
  return DurationOfAttribute(ValueOfAttribute(topic, kAttributeDedupWindow), seconds(1))
      .value_or(milliseconds(0));
}

minutes LiteExpirationOf(const Attributes& topic) {
  const auto count = ParseInteger(ValueOfAttribute(topic, kAttributeLiteExpiration));
  return minutes(std::clamp<int64_t>(count.value_or(0), 0, kLongestLiteExpirationMinutes));
}

bool IsFifoTopic(const Attributes& topic) {
  return ValueOfAttribute(topic, kAttributeMessageType) == "FIFO";
}

bool IsLiteParent(const Attributes& topic) {
  return ValueOfAttribute(topic, kAttributeMessageType) == "LITE";
}

bool OptsOutOfSyncFlush(const Attributes& topic) {
  return !topic.empty() && ValueOfAttribute(topic, kAttributeFlushDiskType) == "ASYNC_FLUSH";
}

bool OptsOutOfKeeping(const Attributes& group) {
  return ValueOfAttribute(group, kAttributeKeepUnread) == "false";
}

std::optional<LiteGroup> LiteGroup::Of(const Attributes& group) {
  const std::string_view parent = ValueOfAttribute(group, kAttributeLiteBindTopic);
  if (parent.empty()) return std::nullopt;
  const auto quota = ParseInteger(ValueOfAttribute(group, kAttributeLiteQuota));
  return LiteGroup{
      .parent = std::string(parent),
      .is_exclusive = ValueOfAttribute(group, kAttributeLiteModel) == "Exclusive",
      .is_wildcard = group.contains(std::string(kAttributeLiteWildcard)),
      .resets_at_takeover = ValueOfAttribute(group, kAttributeLiteResetAtTakeover) == "true",
      .resets_at_unsubscribe = ValueOfAttribute(group, kAttributeLiteResetAtUnsubscribe) == "true",
      .quota = quota.value_or(-1) < 0 ? kDefaultQuota : *quota};
}

Result<void> CheckNewMessageType(std::string_view type, bool takes_mixed) {
  if (type == "MIXED" && !takes_mixed) {
    return Fail(ErrorCode::kInvalidArgument, "MIXED message type is not supported.");
  }
  return {};
}

}  // namespace rmq::wire
