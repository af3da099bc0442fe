#include "filter/sql_token.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "base/text.h"
#include "wire/unicode_escape.h"

namespace rmq::filter {
namespace {

bool IsDigit(char c) {
  return c >= '0' && c <= '9';
}
bool BeginsName(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_' || c == '$';
}

// Whether `text` begins with a date such as 2024-10-15 or 2024/10/15.
bool BeginsWithDate(std::string_view text) {
  if (text.size() < 10 || (text.size() > 10 && IsDigit(text[10]))) return false;
  if (text[4] != text[7] || (text[4] != '-' && text[4] != '/')) return false;
  const auto within = [&](size_t at, std::string_view first, std::string_view last) {
    const std::string_view part = text.substr(at, first.size());
    return std::ranges::all_of(part, IsDigit) && part >= first && part <= last;
  };
  return within(0, "1900", "2099") && within(5, "01", "12") && within(8, "01", "31");
}

}  // namespace

std::unexpected<Error> SqlError(std::string_view condition, size_t at, std::string_view what) {
  size_t number = 1;
  for (std::string_view before = condition.substr(0, at); !before.empty(); ++number) {
    before.remove_prefix(std::max<size_t>(wire::Utf8CharacterSize(before), 1));
  }
  return Fail(ErrorCode::kInvalidArgument, fmt::format("at character {}: {}", number, what));
}

bool SqlToken::IsWord(std::string_view upper_case) const {
  return kind == SqlToken::Kind::kName && std::ranges::equal(image, upper_case, {}, ToUpper);
}

std::string SqlToken::Unquoted() const {
  std::string text;
  for (size_t i = 1; i + 1 < image.size(); ++i) {
    text += image[i];
    if (image[i] == image.front()) ++i;
  }
  return text;
}

Result<void> SqlLexer::SkipBlanks() {
  constexpr std::string_view kBlanks = " \t\n\r\f";
  while (at_ < text_.size()) {
    const std::string_view rest = text_.substr(at_);
    if (kBlanks.find(rest.front()) != kBlanks.npos) {
      ++at_;
    } else if (rest.starts_with("--")) {
      at_ = std::min(text_.find_first_of("\r\n", at_), text_.size());
    } else if (rest.starts_with("/*")) {
      const size_t end = text_.find("*/", at_ + 2);
      if (end == text_.npos) return SqlError(text_, at_, "a comment without an end");
      at_ = end + 2;
    } else {
      break;
    }
  }
  return {};
}

Result<SqlToken> SqlLexer::Next() {
  RMQ_TRY(SkipBlanks());
  const size_t begin = at_;
  if (begin == text_.size()) return SqlToken{.at = begin};
  const auto token = [&](SqlToken::Kind kind) {
    return SqlToken{.kind = kind, .image = text_.substr(begin, at_ - begin), .at = begin};
  };
  const char c = text_[begin];
  if (BeginsName(c)) {
    while (at_ < text_.size() && (BeginsName(text_[at_]) || IsDigit(text_[at_]))) ++at_;
    return token(SqlToken::Kind::kName);
  }
  const bool point = c == '.' && begin + 1 < text_.size() && IsDigit(text_[begin + 1]);
  if (IsDigit(c) || point) return Number();
  if (c == '\'' || c == '`') return Quoted();
  constexpr std::array<std::string_view, 15> kSymbols = {"<>", "<=", ">=", "!=", "=", "<", ">", "(",
                                                         ")",  ",",  "+",  "-",  "*", "/", "%"};
  for (const std::string_view symbol : kSymbols) {
    if (!text_.substr(begin).starts_with(symbol)) continue;
    at_ += symbol.size();
    return token(SqlToken::Kind::kSymbol);
  }
  return UnknownCharacter();
}

std::unexpected<Error> SqlLexer::UnknownCharacter() const {
  const auto byte = static_cast<uint8_t>(text_[at_]);
  const size_t size = wire::Utf8CharacterSize(text_.substr(at_));
  const std::string shown = size == 0 || byte < ' ' ? fmt::format("\\x{:02x}", byte)
                                                    : std::string(text_.substr(at_, size));
  std::string what = fmt::format("'{}' means nothing here", shown);
  constexpr std::array<std::string_view, 5> kOtherQuotes = {"\"", "‘", "’", "“", "”"};
  if (std::ranges::find(kOtherQuotes, shown) != kOtherQuotes.end()) {
    what += ": write a text in 'single quotes', and a name in `backticks`";
  } else if (byte == '.') {
    what += ": write a name with a dot in `backticks`";
  } else if (byte >= 0x80) {
    what += ": outside of quotes, write ASCII characters";
  }
  return SqlError(text_, at_, what);
}

// A text in single quotes, or a name in backticks.
Result<SqlToken> SqlLexer::Quoted() {
  const size_t begin = at_;
  const char quote = text_[begin];
  const bool is_name = quote == '`';
  for (++at_;; at_ += 2) {
    at_ = text_.find(quote, at_);
    if (at_ == text_.npos) {
      return SqlError(
          text_, begin,
          is_name ? "a name without its closing backtick" : "a text without its closing quote");
    }
    if (!text_.substr(at_ + 1).starts_with(quote)) break;
  }
  ++at_;
  if (is_name && at_ - begin == 2) return SqlError(text_, begin, "the name is empty");
  return SqlToken{.kind = is_name ? SqlToken::Kind::kQuotedName : SqlToken::Kind::kText,
                  .image = text_.substr(begin, at_ - begin),
                  .at = begin};
}

// 0, 17, 17L, 5.5, 5., .5, 5E10.
Result<SqlToken> SqlLexer::Number() {
  const size_t begin = at_;
  if (BeginsWithDate(text_.substr(begin))) {  // SQL-10
    return SqlError(text_, begin,
                    fmt::format("{0} is read as arithmetic: write the text '{0}', or for < and > "
                                "keep the date as a number",
                                text_.substr(begin, 10)));
  }
  const auto digits = [&] {
    while (at_ < text_.size() && IsDigit(text_[at_])) ++at_;
  };
  SqlToken::Kind kind = SqlToken::Kind::kWhole;
  digits();
  if (at_ < text_.size() && text_[at_] == '.') {
    kind = SqlToken::Kind::kReal;
    ++at_;
    digits();
  }
  if (at_ < text_.size() && ToUpper(text_[at_]) == 'E') {
    size_t exponent = at_ + 1;
    if (exponent < text_.size() && (text_[exponent] == '+' || text_[exponent] == '-')) ++exponent;
    if (exponent < text_.size() && IsDigit(text_[exponent])) {
      kind = SqlToken::Kind::kReal;
      at_ = exponent;
      digits();
    }
  }
  if (kind == SqlToken::Kind::kWhole && text_[begin] == '0' && at_ - begin > 1) {
    return SqlError(text_, begin,
                    fmt::format("a whole number does not begin with 0: write it without, or write "
                                "the text '{}'",
                                text_.substr(begin, at_ - begin)));
  }
  if (kind == SqlToken::Kind::kWhole && at_ < text_.size() && ToUpper(text_[at_]) == 'L') ++at_;
  return SqlToken{.kind = kind, .image = text_.substr(begin, at_ - begin), .at = begin};
}

}  // namespace rmq::filter
