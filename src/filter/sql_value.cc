#include "filter/sql_value.h"

#include <cmath>
#include <limits>

#include "base/parse_integer.h"
#include "base/text.h"
#include "wire/from_chars.h"

namespace rmq::filter {
namespace {

// Bounds the work of each comparison. The largest double has 309 digits.
constexpr size_t kLongestNumber = 400;

template <typename T>
int Order(const T& a, const T& b) {
  if (a < b) return -1;
  return b < a ? 1 : 0;
}

// Exact: converting `whole` to a double would round it.
int OrderOfWholeAndDouble(int64_t whole, double real) {
  if (real >= 0x1p63) return -1;
  if (real < -0x1p63) return 1;
  const auto truncated = static_cast<int64_t>(real);
  if (whole != truncated) return Order(whole, truncated);
  return Order(static_cast<double>(truncated), real);
}

double AsDouble(const SqlValue& number) {
  return number.kind == SqlValue::Kind::kDouble ? number.real : static_cast<double>(number.integer);
}

// As Java's Double.valueOf, without NaN and hexadecimal numbers.
std::optional<double> DoubleOf(std::string_view text) {
  const auto is_space = [](char c) { return static_cast<unsigned char>(c) <= ' '; };
  while (!text.empty() && is_space(text.front())) text.remove_prefix(1);
  while (!text.empty() && is_space(text.back())) text.remove_suffix(1);
  bool negative = false;
  if (text.starts_with('+') || text.starts_with('-')) {
    negative = text.front() == '-';
    text.remove_prefix(1);
  }
  const double sign = negative ? -1 : 1;
  if (text == "Infinity") return sign * std::numeric_limits<double>::infinity();
  constexpr std::string_view kSuffixes = "dDfF";
  if (text.size() > 1 && kSuffixes.find(text.back()) != kSuffixes.npos) text.remove_suffix(1);
  constexpr std::string_view kOfNumbers = "0123456789.eE+-";
  const bool begins = !text.empty() && (text[0] == '.' || (text[0] >= '0' && text[0] <= '9'));
  if (!begins || text.find_first_not_of(kOfNumbers) != text.npos) return std::nullopt;
  double number = 0;
  const char* const end = text.data() + text.size();
  const auto [rest, error] = wire::FromChars(text.data(), end, number);
  if (rest != end) return std::nullopt;
  if (error == std::errc::result_out_of_range) {
    const bool tiny = text.find("e-") != text.npos || text.find("E-") != text.npos;
    return tiny ? sign * 0.0 : sign * std::numeric_limits<double>::infinity();
  }
  if (error != std::errc{}) return std::nullopt;
  return sign * number;
}

std::optional<int64_t> ComputeWhole(char op, int64_t a, int64_t b) {
  int64_t result = 0;
  switch (op) {
    case '+':
      if (__builtin_add_overflow(a, b, &result)) return std::nullopt;
      return result;
    case '-':
      if (__builtin_sub_overflow(a, b, &result)) return std::nullopt;
      return result;
    case '*':
      if (__builtin_mul_overflow(a, b, &result)) return std::nullopt;
      return result;
    case '/':
      if (a == std::numeric_limits<int64_t>::min() && b == -1) return std::nullopt;
      return a / b;
    default:
      return b == -1 ? 0 : a % b;
  }
}

double ComputeReal(char op, double a, double b) {
  switch (op) {
    case '+':
      return a + b;
    case '-':
      return a - b;
    case '*':
      return a * b;
    case '/':
      return a / b;
    default:
      return std::fmod(a, b);
  }
}

}  // namespace

SqlValue SqlNumberOf(const SqlValue& value) {
  if (value.is_number()) return value;
  if (!value.is_text() || value.text.size() > kLongestNumber) return SqlValue::Error();
  if (const auto whole = ParseJavaInteger(value.text)) return SqlValue::Whole(*whole);
  const std::optional<double> real = DoubleOf(value.text);
  if (!real.has_value()) return SqlValue::Error();
  if (std::abs(*real) >= 0x1p53) {  // From here on a double would round "9007199254740993.0".
    std::string_view fraction = value.text;
    const std::optional<int64_t> whole = ParseJavaInteger(TakePart(fraction, '.'));
    if (whole.has_value() && fraction.find_first_not_of('0') == std::string_view::npos) {
      return SqlValue::Whole(*whole);
    }
  }
  return SqlValue::Double(*real);
}

std::optional<int> CompareSqlNumbers(const SqlValue& a, const SqlValue& b) {
  const SqlValue left = SqlNumberOf(a);
  const SqlValue right = SqlNumberOf(b);
  if (left.is_error() || right.is_error()) return std::nullopt;
  if (left.kind == SqlValue::Kind::kWhole) {
    return right.kind == SqlValue::Kind::kWhole ? Order(left.integer, right.integer)
                                                : OrderOfWholeAndDouble(left.integer, right.real);
  }
  return right.kind == SqlValue::Kind::kWhole ? -OrderOfWholeAndDouble(right.integer, left.real)
                                              : Order(left.real, right.real);
}

std::optional<bool> SqlValuesEqual(const SqlValue& a, const SqlValue& b) {
  if (a.is_text() && b.is_text()) return a.text == b.text;
  if (a.is_text() && b.is_bool()) return IsTrue(a.text) == b.boolean;
  if (a.is_bool() && b.is_bool()) return a.boolean == b.boolean;
  const std::optional<int> order = CompareSqlNumbers(a, b);
  if (!order.has_value()) return std::nullopt;
  return *order == 0;
}

SqlValue ComputeSql(char op, const SqlValue& a, const SqlValue& b) {
  if (a.is_error() || b.is_error()) return SqlValue::Error();
  if (a.is_null() || b.is_null()) return SqlValue::Null();
  const SqlValue left = SqlNumberOf(a);
  const SqlValue right = SqlNumberOf(b);
  if (left.is_error() || right.is_error()) return SqlValue::Error();
  const bool divides = op == '/' || op == '%';
  if (divides && AsDouble(right) == 0) return SqlValue::Null();
  if (left.kind == SqlValue::Kind::kWhole && right.kind == SqlValue::Kind::kWhole) {
    if (const auto whole = ComputeWhole(op, left.integer, right.integer)) {
      return SqlValue::Whole(*whole);
    }
  }
  const double real = ComputeReal(op, AsDouble(left), AsDouble(right));
  return std::isnan(real) ? SqlValue::Error() : SqlValue::Double(real);
}

}  // namespace rmq::filter
