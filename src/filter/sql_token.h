// SqlLexer cuts a condition into its words: names, numbers, texts, operators. Comments ("-- …" and
// "/* … */") and blanks are left out. Pure. Rules: SQL-1 in spec/filter/sql92.md.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "base/result.h"

namespace rmq::filter {

struct SqlToken {
  enum class Kind : uint8_t { kEnd, kName, kQuotedName, kWhole, kReal, kText, kSymbol };

  Kind kind = Kind::kEnd;
  std::string_view image;  // as it stands in the condition
  size_t at = 0;           // where it begins, in bytes from 0

  // Keywords are written in any case.
  bool IsWord(std::string_view upper_case) const;
  bool IsSymbol(std::string_view symbol) const { return kind == Kind::kSymbol && image == symbol; }
  // What a kText or a kQuotedName means: without its quotes, and with one quote for each doubled
  // one.
  std::string Unquoted() const;
  size_t end() const { return at + image.size(); }
};

class SqlLexer {
 public:
  explicit SqlLexer(std::string_view text) : text_(text) {}
  // kInvalidArgument names the place of what can't be read. Behind the last one: kEnd.
  Result<SqlToken> Next();

 private:
  Result<void> SkipBlanks();
  Result<SqlToken> Number();
  Result<SqlToken> Quoted();
  std::unexpected<Error> UnknownCharacter() const;

  const std::string_view text_;
  size_t at_ = 0;
};

// "at character 12: …" for byte `at` of `condition`. Characters are counted from 1.
std::unexpected<Error> SqlError(std::string_view condition, size_t at, std::string_view what);

}  // namespace rmq::filter
