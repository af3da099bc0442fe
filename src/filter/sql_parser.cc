// The grammar of conditions, by recursive descent: SQL-2 and SQL-3 in spec/filter/sql92.md.
#include <fmt/format.h>

#include <algorithm>

#include "filter/sql_expression.h"
#include "filter/sql_token.h"

namespace rmq::filter {

class SqlParser {
 public:
  explicit SqlParser(std::string_view text) : lexer_(text) {
    made_.texts_ = std::make_shared<std::deque<std::string>>();
  }

  Result<SqlExpression> Parse() {
    RMQ_TRY(Advance());
    if (token_.kind == SqlToken::Kind::kEnd) return SqlError(0, "the condition is empty");
    RMQ_TRY(const Term whole, Or());
    if (token_.kind != SqlToken::Kind::kEnd) {
      return SqlError(token_.at, fmt::format("'{}' does not belong here", token_.image));
    }
    RMQ_TRY(const Term condition, AsStep(whole, 0));
    made_.root_ = condition.node;
    return std::move(made_);
  }

 private:
  using Op = SqlExpression::Op;
  using Node = SqlExpression::Node;

  // What a part of the condition is, as far as the grammar asks.
  struct Term {
    uint32_t node = 0;
    size_t at = 0;
    int depth = 1;
    bool is_condition = false;  // true, false or null
    bool is_constant = false;
  };

  Result<void> Advance() {
    RMQ_TRY(token_, lexer_.Next());
    return {};
  }
  // Whether the next token is `word`; then it is taken.
  Result<bool> Take(std::string_view word) {
    if (!token_.IsWord(word) && !token_.IsSymbol(word)) return false;
    RMQ_TRY(Advance());
    return true;
  }
  Result<void> Expect(std::string_view word) {
    RMQ_TRY(const bool there, Take(word));
    if (there) return {};
    return Unexpected(word);
  }
  std::unexpected<Error> Unexpected(std::string_view wanted) const {
    return SqlError(token_.at, token_.kind == SqlToken::Kind::kEnd
                                   ? fmt::format("the condition ends where {} is missing", wanted)
                                   : fmt::format("expected {}, not '{}'", wanted, token_.image));
  }

  Result<Term> Add(Node node, const std::vector<Term>& operands, size_t at, bool is_condition) {
    Term term{.at = at, .is_condition = is_condition};
    for (const Term& operand : operands) {
      node.operands.push_back(operand.node);
      term.depth = std::max(term.depth, operand.depth + 1);
    }
    if (term.depth > SqlExpression::kMaxDepth) return SqlError(at, "the condition is too deep");
    term.node = static_cast<uint32_t>(made_.nodes_.size());
    made_.nodes_.push_back(std::move(node));
    return term;
  }
  const SqlValue& ConstantOf(const Term& term) const { return made_.nodes_[term.node].constant; }

  // A property may stand for a condition.
  Result<Term> AsCondition(const Term& term) {
    if (term.is_condition) return term;
    if (made_.nodes_[term.node].op == Op::kProperty)
      return Add({.op = Op::kCast}, {term}, term.at, true);
    return SqlError(term.at, "this is neither true nor false");
  }

  // `term` has just been read, from `begin` on.
  Result<Term> AsStep(const Term& term, size_t begin) {
    RMQ_TRY(const Term condition, AsCondition(term));
    made_.nodes_[condition.node].begin = static_cast<uint32_t>(begin);
    made_.nodes_[condition.node].end = static_cast<uint32_t>(token_.at);
    return condition;
  }

  // One node for `a OR b OR c`: a list of a thousand is no deeper than one of two.
  Result<Term> Chain(std::string_view word, Op op, Result<Term> (SqlParser::*next)()) {
    size_t begin = token_.at;
    RMQ_TRY(Term first, (this->*next)());
    if (!token_.IsWord(word)) return first;
    std::vector<Term> operands;
    RMQ_TRY(operands.emplace_back(), AsStep(first, begin));
    while (token_.IsWord(word)) {
      RMQ_TRY(Advance());
      begin = token_.at;
      RMQ_TRY(const Term operand, (this->*next)());
      RMQ_TRY(operands.emplace_back(), AsStep(operand, begin));
    }
    return Add({.op = op}, operands, first.at, true);
  }
  Result<Term> Or() {
    if (++nesting_ > SqlExpression::kMaxDepth)
      return SqlError(token_.at, "the condition is too deep");
    Result<Term> term = Chain("OR", Op::kOr, &SqlParser::And);
    --nesting_;
    return term;
  }
  Result<Term> And() { return Chain("AND", Op::kAnd, &SqlParser::Equality); }

  Result<Term> Equality() {
    RMQ_TRY(Term left, Comparison());
    for (;;) {
      const size_t at = token_.at;
      const bool equal = token_.IsSymbol("=");
      if (equal || token_.IsSymbol("<>") || token_.IsSymbol("!=")) {
        RMQ_TRY(Advance());
        RMQ_TRY(const Term right, Comparison());
        RMQ_TRY(CheckComparable(left, right));
        RMQ_TRY(left, Add({.op = Op::kEqual}, {left, right}, at, true));
        if (!equal) {
          RMQ_TRY(left, Add({.op = Op::kNot}, {left}, at, true));
        }
        continue;
      }
      RMQ_TRY(const bool is, Take("IS"));
      if (!is) return left;
      RMQ_TRY(const bool negated, Take("NOT"));
      RMQ_TRY(Expect("NULL"));
      RMQ_TRY(const Term null, Add({}, {}, at, true));
      RMQ_TRY(left, Add({.op = Op::kEqual}, {left, null}, at, true));
      if (negated) {
        RMQ_TRY(left, Add({.op = Op::kNot}, {left}, at, true));
      }
    }
  }
  Result<void> CheckComparable(const Term& left, const Term& right) const {
    for (const Term& side : {left, right}) {
      if (side.is_constant && ConstantOf(side).is_null()) {
        return SqlError(side.at, "nothing equals NULL: write IS NULL or IS NOT NULL");
      }
    }
    if (left.is_constant && left.is_condition && right.is_constant && !right.is_condition) {
      return SqlError(right.at, "TRUE and FALSE can't be compared with this");
    }
    return {};
  }

  Result<Term> Comparison() {
    RMQ_TRY(Term left, Sum());
    for (;;) {
      const size_t at = token_.at;
      if (const auto op = OrderOf(token_)) {
        RMQ_TRY(Advance());
        RMQ_TRY(const Term right, Sum());
        RMQ_TRY(left, Ordered(*op, left, right, at));
        continue;
      }
      RMQ_TRY(const bool negated, Take("NOT"));
      RMQ_TRY(const std::optional<Term> found, Predicate(left, negated, at));
      if (!found.has_value()) {
        if (negated) return Unexpected("BETWEEN, IN, LIKE, CONTAINS, STARTSWITH or ENDSWITH");
        return left;
      }
      left = *found;
    }
  }
  static std::optional<Op> OrderOf(const SqlToken& token) {
    if (token.IsSymbol(">")) return Op::kGreater;
    if (token.IsSymbol(">=")) return Op::kGreaterOrEqual;
    if (token.IsSymbol("<")) return Op::kLess;
    if (token.IsSymbol("<=")) return Op::kLessOrEqual;
    return std::nullopt;
  }
  // SQL-5.
  Result<Term> Ordered(Op op, const Term& left, const Term& right, size_t at) {
    for (const Term& side : {left, right}) {
      if (side.is_condition || (side.is_constant && !ConstantOf(side).is_number())) {
        return SqlError(side.at, "only numbers and properties are greater or less than others");
      }
    }
    return Add({.op = op}, {left, right}, at, true);
  }

  // What may follow a value: [NOT] BETWEEN, IN, LIKE, CONTAINS, STARTSWITH, ENDSWITH.
  Result<std::optional<Term>> Predicate(const Term& left, bool negated, size_t at) {
    RMQ_TRY(const bool between, Take("BETWEEN"));
    if (between) return Between(left, negated, at);
    RMQ_TRY(const bool in, Take("IN"));
    if (in) return In(left, negated, at);
    for (const auto& [word, op] :
         {std::pair("CONTAINS", Op::kContains), std::pair("STARTSWITH", Op::kStartsWith),
          std::pair("ENDSWITH", Op::kEndsWith), std::pair("LIKE", Op::kLike)}) {
      RMQ_TRY(const bool there, Take(word));
      if (!there) continue;
      Node node{.op = op, .negated = negated};
      RMQ_TRY(node.constant, Text(fmt::format("a text behind {}", word)));
      if (op == Op::kLike) {
        RMQ_TRY(node.escape, Escape());
      }
      return Add(std::move(node), {left}, at, true);
    }
    return std::nullopt;
  }
  Result<SqlValue> Text(std::string_view wanted) {
    if (token_.kind != SqlToken::Kind::kText) return Unexpected(wanted);
    const SqlValue text = SqlValue::Text(made_.texts_->emplace_back(token_.Unquoted()));
    RMQ_TRY(Advance());
    return text;
  }
  Result<char> Escape() {
    RMQ_TRY(const bool there, Take("ESCAPE"));
    if (!there) return '\0';
    const size_t at = token_.at;
    RMQ_TRY(const SqlValue escape, Text("a character behind ESCAPE"));
    if (escape.text.size() != 1) return SqlError(at, "ESCAPE takes one character");
    return escape.text.front();
  }
  Result<std::optional<Term>> Between(const Term& value, bool negated, size_t at) {
    RMQ_TRY(const Term low, Sum());
    RMQ_TRY(Expect("AND"));
    RMQ_TRY(const Term high, Sum());
    if (negated) {
      RMQ_TRY(const Term below, Ordered(Op::kLess, value, low, at));
      RMQ_TRY(const Term above, Ordered(Op::kGreater, value, high, at));
      return Add({.op = Op::kOr}, {below, above}, at, true);
    }
    RMQ_TRY(const Term from, Ordered(Op::kGreaterOrEqual, value, low, at));
    RMQ_TRY(const Term to, Ordered(Op::kLessOrEqual, value, high, at));
    if (low.is_constant && high.is_constant &&
        CompareSqlValues(ConstantOf(high), ConstantOf(low)).value_or(-1) < 0) {
      return SqlError(low.at, "BETWEEN has its lower bound first");
    }
    return Add({.op = Op::kAnd}, {from, to}, at, true);
  }
  Result<std::optional<Term>> In(const Term& value, bool negated, size_t at) {
    if (made_.nodes_[value.node].op != Op::kProperty) {
      return SqlError(value.at, "IN takes a property on its left side");
    }
    std::vector<Term> operands = {value};
    RMQ_TRY(Expect("("));
    for (bool more = true; more;) {
      RMQ_TRY(const Term element, Unary());
      const bool fits = made_.nodes_[element.node].op == Op::kConstant && !element.is_condition;
      if (!fits) return SqlError(element.at, "IN takes texts and numbers");
      operands.push_back(element);
      RMQ_TRY(more, Take(","));
    }
    RMQ_TRY(Expect(")"));
    return Add({.op = Op::kIn, .negated = negated}, operands, at, true);
  }

  Result<Term> Sum() { return Arithmetic("+-", &SqlParser::Product); }
  Result<Term> Product() { return Arithmetic("*/%", &SqlParser::Unary); }
  Result<Term> Arithmetic(std::string_view symbols, Result<Term> (SqlParser::*next)()) {
    RMQ_TRY(Term left, (this->*next)());
    while (token_.kind == SqlToken::Kind::kSymbol && token_.image.size() == 1 &&
           symbols.find(token_.image.front()) != symbols.npos) {
      const SqlToken symbol = token_;
      RMQ_TRY(Advance());
      RMQ_TRY(const Term right, (this->*next)());
      for (const Term& side : {left, right}) {
        if (side.is_condition) return SqlError(side.at, "a condition is no number");
      }
      RMQ_TRY(left, Add({.op = Op::kCompute, .symbol = symbol.image.front()}, {left, right},
                        symbol.at, false));
    }
    return left;
  }

  Result<Term> Unary() {
    if (++nesting_ > SqlExpression::kMaxDepth)
      return SqlError(token_.at, "the condition is too deep");
    Result<Term> term = UnaryOf(token_.at);
    --nesting_;
    return term;
  }
  Result<Term> UnaryOf(size_t at) {
    RMQ_TRY(const bool plus, Take("+"));
    if (plus) return Unary();
    RMQ_TRY(const bool minus, Take("-"));
    if (minus) {
      RMQ_TRY(const Term value, Unary());
      if (value.is_constant && ConstantOf(value).is_number()) return Negated(value);
      return Add({.op = Op::kNegate}, {value}, at, false);
    }
    RMQ_TRY(const bool negated, Take("NOT"));
    if (!negated) return Primary();
    RMQ_TRY(const Term value, Unary());
    RMQ_TRY(const Term condition, AsCondition(value));
    return Add({.op = Op::kNot}, {condition}, at, true);
  }
  Term Negated(Term number) {
    SqlValue& value = made_.nodes_[number.node].constant;
    value.integer = -value.integer;
    value.real = -value.real;
    number.is_constant = false;  // As for Apache: BETWEEN does not compare such bounds.
    return number;
  }

  Result<Term> Primary() {
    const SqlToken token = token_;
    if (token.IsSymbol("(")) {
      RMQ_TRY(Advance());
      RMQ_TRY(const Term inner, Or());
      RMQ_TRY(Expect(")"));
      return inner;
    }
    Node node;
    bool is_condition = false;
    if (token.kind == SqlToken::Kind::kText) {
      RMQ_TRY(node.constant, Text("a text"));
    } else if (token.kind == SqlToken::Kind::kWhole || token.kind == SqlToken::Kind::kReal) {
      RMQ_TRY(node.constant, NumberOf(token));
      RMQ_TRY(Advance());
    } else if (token.IsWord("TRUE") || token.IsWord("FALSE") || token.IsWord("NULL")) {
      is_condition = true;
      if (!token.IsWord("NULL")) node.constant = SqlValue::Bool(token.IsWord("TRUE"));
      RMQ_TRY(Advance());
    } else if (token.kind == SqlToken::Kind::kName && !IsReserved(token)) {
      return Property(token);
    } else {
      return Unexpected("a property, a number or a text");
    }
    RMQ_TRY(Term term, Add(std::move(node), {}, token.at, is_condition));
    term.is_constant = true;
    return term;
  }
  static bool IsReserved(const SqlToken& token) {
    return std::ranges::any_of(
        std::initializer_list<std::string_view>{"NOT", "AND", "OR", "BETWEEN", "IN", "IS",
                                                "CONTAINS", "STARTSWITH", "ENDSWITH"},
        [&](std::string_view word) { return token.IsWord(word); });
  }
  static Result<SqlValue> NumberOf(const SqlToken& token) {
    if (token.kind == SqlToken::Kind::kReal)
      return SqlValue::Double(SqlDoubleOf(token.image).value_or(0));
    std::string_view digits = token.image;
    if (digits.ends_with('l') || digits.ends_with('L')) digits.remove_suffix(1);
    const auto number = SqlLongOf(digits);
    if (!number.has_value()) return SqlError(token.at, "the number has more than 64 bits");
    const bool is_int = *number <= INT32_MAX;
    return SqlValue::Whole(is_int ? SqlValue::Kind::kInt : SqlValue::Kind::kLong, *number);
  }
  Result<Term> Property(const SqlToken& token) {
    auto& names = made_.names_;
    const auto known = std::ranges::find(names, token.image);
    const auto slot = static_cast<uint32_t>(known - names.begin());
    if (known == names.end()) names.emplace_back(token.image);
    RMQ_TRY(Advance());
    return Add({.op = Op::kProperty, .slot = slot}, {}, token.at, false);
  }

  SqlLexer lexer_;
  SqlToken token_;
  SqlExpression made_;
  int nesting_ = 0;
};

Result<SqlExpression> SqlExpression::Parse(std::string_view text) {
  if (text.size() > kMaxLength) {
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("a condition of {} characters is longer than the {} that are allowed",
                            text.size(), kMaxLength));
  }
  return SqlParser(text).Parse();
}

}  // namespace rmq::filter
