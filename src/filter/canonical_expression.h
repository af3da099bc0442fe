// Tells whether two subscriptions mean the same. Pure. Rule: MEMBERS-1.
#pragma once

#include <string>
#include <string_view>

namespace rmq::filter {

// One text for all expressions with the same tags: "b||a" gives "a || b", and "" gives "*".
// A SQL filter, and an expression that can't be parsed, stay as they are.
std::string CanonicalExpression(std::string_view type, std::string_view expression);

}  // namespace rmq::filter
