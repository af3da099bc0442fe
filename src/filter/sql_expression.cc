#include "filter/sql_expression.h"

#include <algorithm>
#include <array>

#include "base/text.h"
#include "wire/message_properties.h"

namespace rmq::filter {
namespace {

// `%` stands for any text, `_` for one character, and `escape` takes that from the next one.
bool IsLike(std::string_view text, std::string_view pattern, char escape) {
  size_t at = 0;
  size_t in_pattern = 0;
  size_t after_percent = pattern.npos;  // where to go on when what follows a % does not fit
  size_t retry = 0;
  while (at < text.size()) {
    if (in_pattern < pattern.size() && pattern[in_pattern] == '%' && escape != '%') {
      after_percent = ++in_pattern;
      retry = at;
      continue;
    }
    const bool escaped =
        escape != 0 && in_pattern + 1 < pattern.size() && pattern[in_pattern] == escape;
    const size_t literal = in_pattern + (escaped ? 1 : 0);
    const bool any = !escaped && literal < pattern.size() && pattern[literal] == '_';
    if (literal < pattern.size() && (any || pattern[literal] == text[at])) {
      // One character, however many bytes it has.
      for (++at; any && at < text.size() && (text[at] & 0xc0) == 0x80;) ++at;
      in_pattern = literal + 1;
    } else if (after_percent != pattern.npos) {
      in_pattern = after_percent;
      at = ++retry;
    } else {
      return false;
    }
  }
  while (in_pattern < pattern.size() && pattern[in_pattern] == '%') ++in_pattern;
  return in_pattern == pattern.size();
}

}  // namespace

bool SqlExpression::Matches(std::string_view properties) const {
  std::array<SqlValue, 4> few;
  std::vector<SqlValue> many(names_.size() > few.size() ? names_.size() : 0);
  const std::span<SqlValue> values = many.empty() ? std::span<SqlValue>(few) : many;
  // One pass, in which only the pairs with a wanted name are taken apart.
  while (!names_.empty() && !properties.empty()) {
    const std::string_view pair = TakePart(properties, wire::kPropertySeparator);
    for (size_t slot = 0; slot < names_.size(); ++slot) {
      const std::string& name = names_[slot];
      if (pair.size() > name.size() + 1 && pair[0] == name[0] &&
          pair[name.size()] == wire::kNameValueSeparator && pair.starts_with(name)) {
        values[slot] = SqlValue::Text(pair.substr(name.size() + 1));
      }
    }
  }
  return Evaluate(root_, values).is_true();
}

// SQL-4.
std::vector<SqlExpression::Step> SqlExpression::Explain(std::string_view properties) const {
  std::vector<SqlValue> values;
  for (const std::string& name : names_) {
    const auto text = wire::PropertiesView(properties).Find(name);
    values.push_back(text.has_value() ? SqlValue::Text(*text) : SqlValue::Null());
  }
  std::vector<Step> steps;
  AddSteps(root_, 0, values, steps);
  return steps;
}

void SqlExpression::AddSteps(uint32_t index, size_t parent, std::span<const SqlValue> properties,
                             std::vector<Step>& steps) const {
  const Node& node = nodes_[index];
  if (node.end > 0) {
    const SqlValue value = Evaluate(index, properties);
    Step step{
        .depth = steps.empty() ? 0 : steps[parent].depth + 1, .begin = node.begin, .end = node.end};
    if (value.kind == SqlValue::Kind::kBool) step.holds = value.boolean;
    parent = steps.size();
    steps.push_back(std::move(step));
  }
  if (node.op == Op::kProperty) {
    std::vector<std::string>& names = steps[parent].names;
    if (std::ranges::find(names, names_[node.slot]) == names.end())
      names.push_back(names_[node.slot]);
  }
  for (const uint32_t operand : node.operands) AddSteps(operand, parent, properties, steps);
}

SqlValue SqlExpression::Evaluate(uint32_t index, std::span<const SqlValue> properties) const {
  const Node& node = nodes_[index];
  const auto operand = [&](size_t i) {
    const Node& part = nodes_[node.operands[i]];  // Most are leaves, which need no call.
    if (part.op == Op::kConstant) return part.constant;
    return part.op == Op::kProperty ? properties[part.slot]
                                    : Evaluate(node.operands[i], properties);
  };
  switch (node.op) {
    case Op::kConstant:
      return node.constant;
    case Op::kProperty:
      return properties[node.slot];
    case Op::kOr:
    case Op::kAnd: {
      const bool decisive = node.op == Op::kOr;
      bool unknown = false;
      for (size_t i = 0; i < node.operands.size(); ++i) {
        const SqlValue value = operand(i);
        if (value.is_error() || (value.kind == SqlValue::Kind::kBool && value.boolean == decisive))
          return value;
        unknown = unknown || value.is_null();
      }
      return unknown ? SqlValue::Null() : SqlValue::Bool(!decisive);
    }
    case Op::kNot: {
      const SqlValue value = operand(0);
      return value.kind == SqlValue::Kind::kBool ? SqlValue::Bool(!value.boolean) : value;
    }
    case Op::kCast: {
      const SqlValue value = operand(0);
      if (value.is_null() || value.is_error()) return value;
      return SqlValue::Bool(value.is_true());
    }
    case Op::kNegate: {
      SqlValue value = operand(0);
      if (value.is_error()) return value;
      if (!value.is_number()) return SqlValue::Null();
      value.integer = -value.integer;
      value.real = -value.real;
      return value;
    }
    case Op::kCompute: {
      const SqlValue left = operand(0);
      if (left.is_error()) return left;
      const SqlValue right = operand(1);
      return right.is_error() ? right : ComputeSql(node.symbol, left, right);
    }
    case Op::kContains:
    case Op::kStartsWith:
    case Op::kEndsWith:
    case Op::kLike:
      return Find(node, operand(0), node.constant.text);
    case Op::kIn:
      return FindIn(node, properties);
    default:
      break;
  }
  const SqlValue left = operand(0);
  if (left.is_error()) return left;
  return Compare(node, left, operand(1));
}

SqlValue SqlExpression::Compare(const Node& node, const SqlValue& left,
                                const SqlValue& right) const {
  if (right.is_error()) return right;
  if (node.op == Op::kEqual) {
    if (left.is_null()) return right.is_null() ? SqlValue::Bool(true) : SqlValue::Null();
    if (right.is_null()) return SqlValue::Bool(false);
    const auto order = CompareSqlValues(left, right);
    return order.has_value() ? SqlValue::Bool(*order == 0) : SqlValue::Error();
  }
  if (left.is_null() || right.is_null()) return SqlValue::Null();
  std::optional<int> order;
  if (left.kind == SqlValue::Kind::kText && right.kind == SqlValue::Kind::kText) {
    // SQL-5: only numbers have an order.
    const auto a = SqlDoubleOf(left.text);
    const auto b = SqlDoubleOf(right.text);
    if (a.has_value() && b.has_value())
      order = CompareSqlValues(SqlValue::Double(*a), SqlValue::Double(*b));
  } else {
    order = CompareSqlValues(left, right);
  }
  if (!order.has_value()) return SqlValue::Error();
  switch (node.op) {
    case Op::kGreater:
      return SqlValue::Bool(*order > 0);
    case Op::kGreaterOrEqual:
      return SqlValue::Bool(*order >= 0);
    case Op::kLess:
      return SqlValue::Bool(*order < 0);
    default:
      return SqlValue::Bool(*order <= 0);
  }
}

// SQL-6. A property that is not there contains nothing, and doesn't not contain it either.
SqlValue SqlExpression::Find(const Node& node, const SqlValue& value,
                             std::string_view wanted) const {
  if (value.is_error()) return value;
  if (node.op == Op::kLike) {
    if (value.kind != SqlValue::Kind::kText) return SqlValue::Null();
    return SqlValue::Bool(IsLike(value.text, wanted, node.escape) != node.negated);
  }
  if (wanted.empty() || value.kind != SqlValue::Kind::kText) return SqlValue::Bool(false);
  bool found = false;
  if (node.op == Op::kContains) found = value.text.find(wanted) != value.text.npos;
  if (node.op == Op::kStartsWith) found = value.text.starts_with(wanted);
  if (node.op == Op::kEndsWith) found = value.text.ends_with(wanted);
  return SqlValue::Bool(found != node.negated);
}

SqlValue SqlExpression::FindIn(const Node& node, std::span<const SqlValue> properties) const {
  const SqlValue value = Evaluate(node.operands.front(), properties);
  if (value.is_null() || value.is_error()) return value;
  const bool found =
      std::ranges::any_of(node.operands.begin() + 1, node.operands.end(), [&](uint32_t i) {
        const SqlValue& element = nodes_[i].constant;
        return CompareSqlValues(value, element) == 0;  // A text is no number: it is not this one.
      });
  return SqlValue::Bool(found != node.negated);
}

}  // namespace rmq::filter
