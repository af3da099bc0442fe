// A condition is refused with a reason, or evaluated on the properties that follow its first NUL.
// Parentheses around it change no answer. Explain, which skips no operand, gives the same answer.
#include <string>

#include "base/assert.h"
#include "base/text.h"
#include "filter/sql_expression.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using rmq::filter::SqlExpression;
  std::string_view properties(reinterpret_cast<const char*>(data), size);
  const std::string text(rmq::TakePart(properties, '\0'));
  const auto condition = SqlExpression::Parse(text);
  if (!condition.has_value()) {
    RMQ_ASSERT(!condition.error().message().empty());
    return 0;
  }
  const bool matches = condition->Matches(properties);
  RMQ_ASSERT(condition->Explain(properties).front().holds.value_or(false) == matches);
  const auto enclosed = SqlExpression::Parse("(" + text + "\n)");  // It may exceed a limit.
  if (enclosed.has_value()) RMQ_ASSERT(enclosed->Matches(properties) == matches);
  return 0;
}
