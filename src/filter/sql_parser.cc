// The grammar of SQL filters: SQL-2 in spec/filter/sql92.md. An operator-precedence parser: an
// operator waits on a stack until its operands are read and one that binds no tighter follows.
// Recursive descent through 64 levels of parentheses would overflow the stack of a fiber.
#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "filter/sql_builder.h"
#include "filter/sql_expression.h"
#include "filter/sql_token.h"
#include "wire/unicode_escape.h"

namespace rmq::filter {

class SqlParser {
 public:
  explicit SqlParser(std::string_view text) : text_(text), lexer_(text), builder_(text) {}

  Result<SqlExpression> Parse() && {
    RMQ_TRY(Advance());
    if (token_.kind == SqlToken::Kind::kEnd) return SqlError(text_, 0, "the SQL filter is empty");
    for (Next next = Next::kOperand; next != Next::kNothing;) {
      RMQ_TRY(next, next == Next::kOperand ? ReadOperand() : ReadOperator());
    }
    return std::move(builder_).Finish(terms_.back());
  }

 private:
  using Op = SqlExpression::Op;

  enum class Next : uint8_t { kOperand, kOperator, kNothing };
  // From loose to tight. A kBracket waits for a token of its own: ")", or the AND of BETWEEN.
  enum class Level : uint8_t { kBracket, kOr, kAnd, kEquality, kOrder, kSum, kProduct, kPrefix };
  enum class Kind : uint8_t {
    kParenthesis,
    kList,        // of IN
    kLowerBound,  // BETWEEN before its AND
    kBetween,
    kJunction,
    kEqual,
    kOrder,
    kCompute,
    kPlus,
    kMinus,
    kNot,
  };
  // An operator whose last operand is being read.
  struct Pending {
    Kind kind = Kind::kParenthesis;
    Level level = Level::kBracket;
    Op op = Op::kConstant;  // of kJunction and kOrder
    bool negated = false;
    size_t at = 0;
    size_t operand_count = 2;
  };

  Result<void> Advance() {
    consumed_ = token_.end();
    RMQ_TRY(token_, lexer_.Next());
    return {};
  }
  // Whether the next token is `word`; then it is taken.
  Result<bool> Take(std::string_view word) {
    if (!token_.IsWord(word) && !token_.IsSymbol(word)) return false;
    RMQ_TRY(Advance());
    return true;
  }
  Result<SqlToken> TakeText(std::string_view wanted) {
    if (token_.kind != SqlToken::Kind::kText) return Unexpected(wanted);
    const SqlToken text = token_;
    RMQ_TRY(Advance());
    return text;
  }
  std::unexpected<Error> Unexpected(std::string_view wanted) const {
    return SqlError(text_, token_.at,
                    token_.kind == SqlToken::Kind::kEnd
                        ? fmt::format("the SQL filter ends where {} is missing", wanted)
                        : fmt::format("expected {}, not '{}'", wanted, token_.image));
  }
  bool Awaits(Kind kind) const { return !pending_.empty() && pending_.back().kind == kind; }
  // Takes the token of an operator.
  Result<Next> Push(Pending pending) {
    pending.at = token_.at;
    pending_.push_back(pending);
    RMQ_TRY(Advance());
    return Next::kOperand;
  }

  Result<Next> ReadOperand() {
    if (token_.IsSymbol("(")) {
      if (++depth_ > SqlExpression::kMaxDepth) {
        return SqlError(
            text_, token_.at,
            fmt::format("the SQL filter is too deep: write at most {} levels of parentheses",
                        SqlExpression::kMaxDepth));
      }
      return Push({.kind = Kind::kParenthesis, .operand_count = 1});
    }
    for (const auto& [word, kind] : {std::pair("+", Kind::kPlus), std::pair("-", Kind::kMinus),
                                     std::pair("NOT", Kind::kNot)}) {
      if (!token_.IsSymbol(word) && !token_.IsWord(word)) continue;
      return Push({.kind = kind, .level = Level::kPrefix, .operand_count = 1});
    }
    RMQ_TRY(const SqlTerm term, Primary());
    terms_.push_back(term);
    RMQ_TRY(Advance());
    return Next::kOperator;
  }
  Result<SqlTerm> Primary() {
    if (token_.kind == SqlToken::Kind::kText) return builder_.Text(token_);
    if (token_.kind == SqlToken::Kind::kWhole || token_.kind == SqlToken::Kind::kReal) {
      return Number();
    }
    if (token_.IsWord("NULL")) return builder_.Constant(token_, SqlValue::Null());
    if (token_.IsWord("TRUE") || token_.IsWord("FALSE")) {
      return builder_.Constant(token_, SqlValue::Bool(token_.IsWord("TRUE")));
    }
    const bool reserved = std::ranges::any_of(
        std::array{"AND", "OR", "BETWEEN", "IN", "IS", "CONTAINS", "STARTSWITH", "ENDSWITH"},
        [&](std::string_view word) { return token_.IsWord(word); });
    if (token_.kind == SqlToken::Kind::kQuotedName ||
        (token_.kind == SqlToken::Kind::kName && !reserved)) {
      return builder_.Property(token_);
    }
    return Unexpected("a property, a number or a text");
  }
  Result<SqlTerm> Number() {
    std::string digits(token_.image);
    if (digits.ends_with('l') || digits.ends_with('L')) digits.pop_back();
    size_t begin = token_.at;
    if (Awaits(Kind::kMinus)) {  // The least number has 64 bits only with its sign.
      digits.insert(0, "-");
      begin = pending_.back().at;
      pending_.pop_back();
    }
    const SqlValue number = SqlNumberOf(SqlValue::Text(digits));
    if (number.is_error() ||
        (token_.kind == SqlToken::Kind::kWhole && number.kind != SqlValue::Kind::kWhole)) {
      return SqlError(text_, token_.at, "the number has more than 64 bits");
    }
    SqlTerm term = builder_.Constant(token_, number);
    term.begin = begin;
    return term;
  }

  Result<Next> ReadOperator() {
    if (const std::optional<Pending> binary = BinaryOperator()) {
      RMQ_TRY(Reduce(binary->level));
      return Push(*binary);
    }
    if (token_.IsWord("AND")) return ReadJunction(Op::kAnd);
    if (token_.IsWord("OR")) return ReadJunction(Op::kOr);
    if (token_.IsWord("IS")) return ReadIsNull();
    RMQ_TRY(const bool negated, Take("NOT"));
    if (token_.IsWord("BETWEEN")) {
      RMQ_TRY(Reduce(Level::kOrder));
      return Push({.kind = Kind::kLowerBound, .negated = negated, .operand_count = 3});
    }
    if (token_.IsWord("IN")) {
      RMQ_TRY(Reduce(Level::kOrder));
      RMQ_TRY(Advance());
      if (!token_.IsSymbol("(")) return Unexpected("(");
      return Push({.kind = Kind::kList, .negated = negated});
    }
    for (const auto& [word, op] :
         {std::pair("CONTAINS", Op::kContains), std::pair("STARTSWITH", Op::kStartsWith),
          std::pair("ENDSWITH", Op::kEndsWith), std::pair("LIKE", Op::kLike)}) {
      if (token_.IsWord(word)) return ReadFind(word, op, negated);
    }
    if (negated) return Unexpected("BETWEEN, IN, LIKE, CONTAINS, STARTSWITH or ENDSWITH");
    return ReadEndOfTerm();
  }
  std::optional<Pending> BinaryOperator() const {
    if (token_.kind != SqlToken::Kind::kSymbol) return std::nullopt;
    const std::string_view symbol = token_.image;
    if (symbol == "=" || symbol == "<>" || symbol == "!=") {
      return Pending{.kind = Kind::kEqual, .level = Level::kEquality, .negated = symbol != "="};
    }
    for (const auto& [word, op] :
         {std::pair(">", Op::kGreater), std::pair(">=", Op::kGreaterOrEqual),
          std::pair("<", Op::kLess), std::pair("<=", Op::kLessOrEqual)}) {
      if (symbol == word) return Pending{.kind = Kind::kOrder, .level = Level::kOrder, .op = op};
    }
    if (symbol == "+" || symbol == "-")
      return Pending{.kind = Kind::kCompute, .level = Level::kSum};
    if (symbol == "*" || symbol == "/" || symbol == "%") {
      return Pending{.kind = Kind::kCompute, .level = Level::kProduct};
    }
    return std::nullopt;
  }
  // `a OR b OR c` is one junction of three operands.
  Result<Next> ReadJunction(Op op) {
    RMQ_TRY(Reduce(Level::kSum));
    if (op == Op::kAnd && Awaits(Kind::kLowerBound)) {
      pending_.back().kind = Kind::kBetween;
      pending_.back().level = Level::kOrder;
    } else {
      RMQ_TRY(Reduce(op == Op::kAnd ? Level::kEquality : Level::kAnd));
      if (!Awaits(Kind::kJunction) || pending_.back().op != op) {
        return Push({.kind = Kind::kJunction,
                     .level = op == Op::kAnd ? Level::kAnd : Level::kOr,
                     .op = op});
      }
      ++pending_.back().operand_count;
    }
    RMQ_TRY(Advance());
    return Next::kOperand;
  }
  Result<Next> ReadIsNull() {
    RMQ_TRY(Reduce(Level::kEquality));
    RMQ_TRY(Advance());
    RMQ_TRY(const bool negated, Take("NOT"));
    RMQ_TRY(const bool null, Take("NULL"));
    if (!null) return Unexpected("NULL");
    RMQ_TRY(terms_.back(), builder_.IsNull(negated, terms_.back()));
    terms_.back().end = consumed_;
    return Next::kOperator;
  }
  Result<Next> ReadFind(std::string_view word, Op op, bool negated) {
    RMQ_TRY(Reduce(Level::kOrder));
    RMQ_TRY(Advance());
    RMQ_TRY(const SqlToken wanted, TakeText(fmt::format("a text behind {}", word)));
    std::string escape;
    if (op == Op::kLike && token_.IsWord("ESCAPE")) {
      RMQ_TRY(Advance());
      RMQ_TRY(const SqlToken given, TakeText("a character behind ESCAPE"));
      escape = given.Unquoted();
      if (escape.empty() || wire::Utf8CharacterSize(escape) != escape.size()) {
        return SqlError(text_, given.at, "ESCAPE takes one character");
      }
    }
    RMQ_TRY(terms_.back(), builder_.Find(op, negated, terms_.back(), wanted, escape));
    terms_.back().end = consumed_;
    return Next::kOperator;
  }
  // No operator follows: it is the end of the filter, of a parenthesis, or of an element of a list.
  Result<Next> ReadEndOfTerm() {
    if (token_.kind != SqlToken::Kind::kEnd && !token_.IsSymbol(")") && !token_.IsSymbol(",")) {
      return Misplaced();
    }
    RMQ_TRY(Reduce(Level::kOr));
    if (pending_.empty() && token_.kind == SqlToken::Kind::kEnd) return Next::kNothing;
    if (Awaits(Kind::kList) && token_.IsSymbol(",")) {
      ++pending_.back().operand_count;
      RMQ_TRY(Advance());
      return Next::kOperand;
    }
    if (pending_.empty()) return Misplaced();
    if (!token_.IsSymbol(")")) return Unexpected(")");
    if (Awaits(Kind::kParenthesis)) --depth_;
    RMQ_TRY(ApplyLast());
    terms_.back().end = token_.end();
    RMQ_TRY(Advance());
    return Next::kOperator;
  }
  std::unexpected<Error> Misplaced() const {
    return SqlError(text_, token_.at, fmt::format("'{}' does not belong here", token_.image));
  }

  // Applies the pending operators that bind at least as tightly as `level`.
  Result<void> Reduce(Level level) {
    while (!pending_.empty() && pending_.back().level >= level) RMQ_TRY(ApplyLast());
    if (level < Level::kSum && Awaits(Kind::kLowerBound)) return Unexpected("AND");
    return {};
  }
  Result<void> ApplyLast() {
    const Pending last = pending_.back();
    pending_.pop_back();
    RMQ_TRY(const SqlTerm term, Apply(last, std::span(terms_).last(last.operand_count)));
    terms_.resize(terms_.size() - last.operand_count);
    terms_.push_back(term);
    return {};
  }
  Result<SqlTerm> Apply(const Pending& pending, std::span<const SqlTerm> operands) {
    switch (pending.kind) {
      case Kind::kList:
        return builder_.In(pending.negated, operands);
      case Kind::kBetween:
        return builder_.Between(pending.negated, operands[0], operands[1], operands[2]);
      case Kind::kJunction:
        return builder_.Junction(pending.op, operands);
      case Kind::kEqual:
        return builder_.Equal(pending.negated, operands[0], operands[1]);
      case Kind::kOrder:
        return builder_.Order(pending.op, operands[0], operands[1]);
      case Kind::kCompute:
        return builder_.Compute(text_[pending.at], operands[0], operands[1]);
      case Kind::kMinus:
        return builder_.Negate(pending.at, operands[0]);
      case Kind::kNot:
        return builder_.Not(pending.at, operands[0]);
      default:  // A parenthesis or a plus changes no value.
        break;
    }
    SqlTerm term = operands[0];
    term.begin = pending.at;
    return term;
  }

  std::string_view text_;
  SqlLexer lexer_;
  SqlBuilder builder_;
  SqlToken token_;       // the next one
  size_t consumed_ = 0;  // where the one before it ends
  std::vector<SqlTerm> terms_;
  std::vector<Pending> pending_;
  int depth_ = 0;  // of parentheses
};

Result<SqlExpression> SqlExpression::Parse(std::string_view text) {
  if (text.size() > kMaxLength) {
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("an SQL filter of {} bytes is longer than the {} that are allowed",
                            text.size(), kMaxLength));
  }
  return SqlParser(text).Parse();
}

}  // namespace rmq::filter
