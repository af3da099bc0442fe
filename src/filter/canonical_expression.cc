#include "filter/canonical_expression.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "filter/sql_expression.h"
#include "filter/tag_expression.h"

namespace rmq::filter {

std::string CanonicalExpression(std::string_view type, std::string_view expression) {
  if (type == kSqlType) return std::string(expression);
  const auto tags = TagExpression::Parse(expression);
  if (!tags.has_value()) return std::string(expression);
  if (tags->matches_all()) return std::string(kSubscribeAll);
  // A single tag "*" must not become the expression that selects everything.
  const bool is_star = tags->tags().size() == 1 && tags->tags().contains(kSubscribeAll);
  return is_star ? std::string(expression) : fmt::format("{}", fmt::join(tags->tags(), " || "));
}

}  // namespace rmq::filter
