// The values that a SQL filter works on. A property is a text, and is read as a number when it is
// compared with one. A text that is no number makes the whole filter fail (kError), so the message
// does not match. Pure. Rules: SQL-4 to SQL-6 in spec/filter/sql92.md.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace rmq::filter {

struct SqlValue {
  enum class Kind : uint8_t {
    kNull,
    kBool,
    kWhole,
    kDouble,  // never NaN
    kText,    // a property, or a text in quotes
    kError,
  };

  Kind kind = Kind::kNull;
  bool boolean = false;
  int64_t integer = 0;
  double real = 0;
  std::string_view text;

  static SqlValue Null() { return {}; }
  static SqlValue Error() { return {.kind = Kind::kError}; }
  static SqlValue Bool(bool value) { return {.kind = Kind::kBool, .boolean = value}; }
  static SqlValue Text(std::string_view value) { return {.kind = Kind::kText, .text = value}; }
  static SqlValue Double(double value) { return {.kind = Kind::kDouble, .real = value}; }
  static SqlValue Whole(int64_t value) { return {.kind = Kind::kWhole, .integer = value}; }

  bool is_null() const { return kind == Kind::kNull; }
  bool is_error() const { return kind == Kind::kError; }
  bool is_bool() const { return kind == Kind::kBool; }
  bool is_true() const { return is_bool() && boolean; }
  bool is_text() const { return kind == Kind::kText; }
  bool is_number() const { return kind == Kind::kWhole || kind == Kind::kDouble; }
};

// A number as it is, and a text as the number that it spells (SQL-5). Anything else is an error.
SqlValue SqlNumberOf(const SqlValue& value);

// Below 0, 0 or above 0. Empty: one of them is no number.
std::optional<int> CompareSqlNumbers(const SqlValue& a, const SqlValue& b);
// Two texts are compared as texts, a text and a number as numbers. Empty: they can't be compared.
std::optional<bool> SqlValuesEqual(const SqlValue& a, const SqlValue& b);

// `op` is one of + - * / %. Texts that are numbers count as such; others are an error. A division
// by zero is null.
SqlValue ComputeSql(char op, const SqlValue& a, const SqlValue& b);

}  // namespace rmq::filter
