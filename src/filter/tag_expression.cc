#include "filter/tag_expression.h"

#include <fmt/format.h>

#include "base/trim.h"
#include "wire/java_hash.h"

namespace rmq::filter {
namespace {

// As Java's String.trim: line breaks and tabs go, too.
constexpr std::string_view kJavaBlanks(
    "\x00\x01\x02\x03\x04\x05\x06\x07\x08\x09\x0A\x0B\x0C\x0D\x0E\x0F"
    "\x10\x11\x12\x13\x14\x15\x16\x17\x18\x19\x1A\x1B\x1C\x1D\x1E\x1F ",
    33);

}  // namespace

Result<TagExpression> TagExpression::Parse(std::string_view text) {
  TagExpression expression;
  const std::string_view trimmed = Trim(text, kJavaBlanks);
  if (trimmed.empty() || trimmed == kSubscribeAll) return expression;
  std::string_view rest = trimmed;
  for (;;) {
    const size_t bar = rest.find("||");
    const std::string_view tag = Trim(rest.substr(0, bar), kJavaBlanks);
    if (!tag.empty()) {
      expression.codes_.insert(wire::TagsCode(tag));
      expression.tags_.emplace(tag);
    }
    if (bar == std::string_view::npos) break;
    rest.remove_prefix(bar + 2);
  }
  if (expression.tags_.empty()) {
    return Fail(ErrorCode::kInvalidArgument, fmt::format("no tag in subscription '{}'", text));
  }
  return expression;
}

}  // namespace rmq::filter
