#include "wire/table_rules.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

namespace rmq::wire {

Result<void> ValidateUser(std::string_view name) {
  const auto is_odd = [](unsigned char c) { return c <= ' ' || c == 0x7f; };
  if (name.size() > kLongestUserText || std::ranges::any_of(name, is_odd)) {
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("a username has at most {} bytes, and no blanks", kLongestUserText));
  }
  if (name != "@type") return {};
  return Fail(ErrorCode::kInvalidArgument, "the name @type is reserved");  // JSON-8
}

std::optional<int64_t> NumberOfAttribute(std::string_view value) {
  int64_t number = 0;
  const auto [end, error] = std::from_chars(value.data(), value.data() + value.size(), number);
  if (error != std::errc() || end != value.data() + value.size()) return std::nullopt;
  return number;
}

bool CanBe(const KnownAttribute& attribute, std::string_view value) {
  switch (attribute.kind) {
    case AttributeKind::kText:
      return true;
    case AttributeKind::kNumber:
      return NumberOfAttribute(value).has_value();
    case AttributeKind::kOneOf:
      return std::ranges::find(attribute.values, value) != attribute.values.end();
  }
  return false;
}

Result<void> CheckNewMessageType(std::string_view type, bool takes_mixed) {
  if (type == "MIXED" && !takes_mixed) {
    return Fail(ErrorCode::kInvalidArgument, "MIXED message type is not supported.");
  }
  if (type == "LITE") {
    return Fail(ErrorCode::kInvalidArgument, "message.type=LITE: this broker has no lite topics");
  }
  return {};
}

}  // namespace rmq::wire
