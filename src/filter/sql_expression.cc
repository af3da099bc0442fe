#include "filter/sql_expression.h"

#include <algorithm>
#include <array>
#include <ranges>

#include "base/text.h"
#include "wire/message_properties.h"

namespace rmq::filter {
namespace {

// Up to so many names are compared with each property. More are looked up.
constexpr size_t kFewNames = 4;

// Whether this operand is the result of its AND or OR, whatever follows it (SQL-4, SQL-5).
bool Decides(const SqlValue& operand, bool is_or) {
  return operand.is_error() || (operand.is_bool() && operand.boolean == is_or);
}

}  // namespace

void SqlExpression::ReadProperties(std::string_view properties, std::span<SqlValue> values) const {
  while (!names_.empty() && !properties.empty()) {
    std::string_view pair = TakePart(properties, wire::kPropertySeparator);
    if (names_.size() > kFewNames) {
      const auto slot = slots_.find(TakePart(pair, wire::kNameValueSeparator));
      if (slot != slots_.end() && !pair.empty()) values[slot->second] = SqlValue::Text(pair);
      continue;
    }
    for (size_t slot = 0; slot < names_.size(); ++slot) {
      const std::string& name = names_[slot];
      if (pair.size() > name.size() + 1 && pair[0] == name[0] &&
          pair[name.size()] == wire::kNameValueSeparator && pair.starts_with(name)) {
        values[slot] = SqlValue::Text(pair.substr(name.size() + 1));
      }
    }
  }
}

bool SqlExpression::Matches(std::string_view properties) const {
  const size_t count = names_.size() + nodes_.size();
  std::array<SqlValue, 20> few;
  std::vector<SqlValue> many(count > few.size() ? count : 0);
  const std::span<SqlValue> room = many.empty() ? std::span<SqlValue>(few) : many;
  const std::span<SqlValue> values = room.first(names_.size());
  const std::span<SqlValue> results = room.subspan(names_.size(), nodes_.size());
  ReadProperties(properties, values);
  for (size_t i = 0; i < nodes_.size(); ++i) {
    const SqlValue result = Evaluate(nodes_[i], values, results);
    // The nodes between an operand and its junction are the later operands: they are skipped.
    while (nodes_[i].junction != 0 && Decides(result, nodes_[nodes_[i].junction].op == Op::kOr)) {
      i = nodes_[i].junction;
    }
    results[i] = result;
  }
  return results.back().is_true();
}

std::vector<SqlExpression::Step> SqlExpression::Explain(std::string_view properties) const {
  std::vector<SqlValue> values(names_.size());
  ReadProperties(properties, values);
  std::vector<SqlValue> results(nodes_.size());
  for (size_t i = 0; i < nodes_.size(); ++i) results[i] = Evaluate(nodes_[i], values, results);

  std::vector<Step> steps;
  // Nodes yet to visit, the next one last, each with the step that it is a part of.
  std::vector<std::pair<size_t, size_t>> pending = {{nodes_.size() - 1, 0}};
  while (!pending.empty()) {
    auto [index, step] = pending.back();
    pending.pop_back();
    const Node& node = nodes_[index];
    if (node.end > 0) {
      const int depth = steps.empty() ? 0 : steps[step].depth + 1;
      step = steps.size();
      steps.push_back({.depth = depth, .begin = node.begin, .end = node.end});
      if (results[index].is_bool()) steps.back().holds = results[index].boolean;
    }
    std::vector<std::string>& names = steps[step].names;
    if (node.op == Op::kProperty && std::ranges::find(names, names_[node.slot]) == names.end()) {
      names.push_back(names_[node.slot]);
    }
    for (const uint32_t operand : std::views::reverse(node.operands)) {
      pending.emplace_back(operand, step);
    }
  }
  return steps;
}

SqlValue SqlExpression::Evaluate(const Node& node, std::span<const SqlValue> properties,
                                 std::span<const SqlValue> results) const {
  const auto operand = [&](size_t i) -> const SqlValue& { return results[node.operands[i]]; };
  switch (node.op) {
    case Op::kConstant:
      return node.constant;
    case Op::kProperty:
      return properties[node.slot];
    case Op::kOr:
    case Op::kAnd:
      return Join(node, results);
    case Op::kNot:
      return operand(0).is_bool() ? SqlValue::Bool(!operand(0).boolean) : operand(0);
    case Op::kNegate: {
      const SqlValue negated = ComputeSql('-', SqlValue::Whole(0), operand(0));
      return negated.is_error() && operand(0).is_text() ? SqlValue::Null() : negated;
    }
    case Op::kCompute:
      return ComputeSql(node.symbol, operand(0), operand(1));
    case Op::kContains:
    case Op::kStartsWith:
    case Op::kEndsWith:
    case Op::kLike:
      return Find(node, operand(0));
    case Op::kIn:
      return FindIn(node, results);
    default:
      return Compare(node, operand(0), operand(1));
  }
}

SqlValue SqlExpression::Join(const Node& node, std::span<const SqlValue> results) {
  const bool is_or = node.op == Op::kOr;
  bool unknown = false;
  for (const uint32_t operand : node.operands) {
    if (Decides(results[operand], is_or)) return results[operand];
    unknown = unknown || results[operand].is_null();
  }
  return unknown ? SqlValue::Null() : SqlValue::Bool(!is_or);
}

// SQL-4, SQL-5.
SqlValue SqlExpression::Compare(const Node& node, const SqlValue& left, const SqlValue& right) {
  if (left.is_error() || right.is_error()) return SqlValue::Error();
  if (node.op == Op::kEqual) {
    if (left.is_null()) return right.is_null() ? SqlValue::Bool(!node.negated) : SqlValue::Null();
    if (right.is_null()) return SqlValue::Bool(node.negated);
    const std::optional<bool> equal = SqlValuesEqual(left, right);
    return equal.has_value() ? SqlValue::Bool(*equal != node.negated) : SqlValue::Error();
  }
  if (left.is_null() || right.is_null()) return SqlValue::Null();
  const std::optional<int> order = CompareSqlNumbers(left, right);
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

// SQL-6. Without the property, CONTAINS and NOT CONTAINS are both false.
SqlValue SqlExpression::Find(const Node& node, const SqlValue& value) const {
  if (value.is_null()) return node.op == Op::kLike ? value : SqlValue::Bool(false);
  const std::string_view wanted = node.constant.text;
  bool found = false;
  if (node.op == Op::kLike) found = patterns_[node.slot].Matches(value.text);
  if (node.op == Op::kContains) found = FindText(value.text, wanted) != std::string_view::npos;
  if (node.op == Op::kStartsWith) found = value.text.starts_with(wanted);
  if (node.op == Op::kEndsWith) found = value.text.ends_with(wanted);
  return SqlValue::Bool(found != node.negated);
}

// A text that is no number is no error here: it differs from each number in the list.
SqlValue SqlExpression::FindIn(const Node& node, std::span<const SqlValue> results) {
  const SqlValue& value = results[node.operands.front()];
  if (value.is_null()) return value;
  std::optional<SqlValue> number;
  const auto equals_value = [&](uint32_t element) {
    if (results[element].is_text()) return results[element].text == value.text;
    if (!number.has_value()) number = SqlNumberOf(value);
    return CompareSqlNumbers(*number, results[element]) == 0;
  };
  const bool found = std::any_of(node.operands.begin() + 1, node.operands.end(), equals_value);
  return SqlValue::Bool(found != node.negated);
}

}  // namespace rmq::filter
