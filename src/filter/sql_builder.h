// SqlBuilder makes the nodes of a SqlExpression from the terms that SqlParser has read. It knows
// the type of each term, and refuses operands that don't fit their operator, with advice on what to
// write. Terms are added in postfix order. Each failure is a SqlError.
// Rules: SQL-10 and SQL-11 in spec/filter/sql92.md.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "filter/sql_expression.h"
#include "filter/sql_token.h"

namespace rmq::filter {

// A part of the filter that has a value.
struct SqlTerm {
  enum class Type : uint8_t { kProperty, kText, kNumber, kCondition };

  Type type = Type::kCondition;
  uint32_t node = 0;
  size_t begin = 0;  // bytes of the filter, with the term's parentheses
  size_t end = 0;
};

class SqlBuilder {
 public:
  using Op = SqlExpression::Op;

  // `text` is the filter; it outlives the builder.
  explicit SqlBuilder(std::string_view text);

  SqlTerm Property(const SqlToken& name);
  SqlTerm Text(const SqlToken& text);
  // A number, TRUE, FALSE or NULL.
  SqlTerm Constant(const SqlToken& token, const SqlValue& value);

  // `begin`: where the operator stands.
  Result<SqlTerm> Negate(size_t begin, const SqlTerm& term);
  Result<SqlTerm> Not(size_t begin, const SqlTerm& term);
  // `symbol` is one of + - * / %.
  Result<SqlTerm> Compute(char symbol, const SqlTerm& left, const SqlTerm& right);
  Result<SqlTerm> Equal(bool negated, const SqlTerm& left, const SqlTerm& right);
  // `op` is kGreater, kGreaterOrEqual, kLess or kLessOrEqual.
  Result<SqlTerm> Order(Op op, const SqlTerm& left, const SqlTerm& right);
  Result<SqlTerm> Between(bool negated, const SqlTerm& value, const SqlTerm& low,
                          const SqlTerm& high);
  // The caller extends the terms of the next three over the tokens behind their last operand.
  Result<SqlTerm> IsNull(bool negated, const SqlTerm& value);
  // The first term is the value, the others are the list.
  Result<SqlTerm> In(bool negated, std::span<const SqlTerm> terms);
  // `op` is kContains, kStartsWith, kEndsWith or kLike. Only kLike has an `escape`.
  Result<SqlTerm> Find(Op op, bool negated, const SqlTerm& value, const SqlToken& wanted,
                       std::string_view escape);
  // `op` is kAnd or kOr. Each operand becomes a Step.
  Result<SqlTerm> Junction(Op op, std::span<const SqlTerm> operands);

  // `whole` is the term that was added last.
  Result<SqlExpression> Finish(const SqlTerm& whole) &&;

 private:
  using Node = SqlExpression::Node;
  using Type = SqlTerm::Type;

  // The term reaches from the first operand to the last.
  SqlTerm Add(Node node, Type type, std::span<const SqlTerm> operands);
  SqlTerm AddLeaf(Node node, Type type, const SqlToken& token);
  SqlTerm AddJunction(Op op, std::span<const SqlTerm> operands);
  Result<void> MakeStep(const SqlTerm& term);

  // Null if the term is no constant.
  const SqlValue* ConstantOf(const SqlTerm& term) const;
  std::string_view SourceOf(const SqlTerm& term) const;
  std::unexpected<Error> Refuse(const SqlTerm& term, std::string_view why) const;

  Result<void> CheckNoHyphenatedName(const SqlTerm& term) const;
  Result<void> CheckIsCondition(const SqlTerm& term) const;
  Result<void> CheckIsNumber(const SqlTerm& term) const;
  Result<void> CheckIsText(const SqlTerm& term) const;
  Result<void> CheckMayBeEqual(const SqlTerm& left, const SqlTerm& right) const;
  Result<void> CountSearch(const SqlTerm& value);

  std::string_view text_;
  SqlExpression made_;
  std::vector<int> searches_;  // for each property
};

}  // namespace rmq::filter
