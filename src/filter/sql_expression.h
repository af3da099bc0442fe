// A condition over the properties of messages, as consumers subscribe with it (type SQL92):
//
//   price > 10 AND (region = 'EU' OR region IS NULL)
//
// Apache's grammar, and what it lacks: LIKE, arithmetic, IN over numbers. Compiled once, evaluated
// on the properties as they are stored. A message matches if the condition is true of it; null and
// errors are not true. Nothing here recurses, so the 64 KiB of a fiber's stack do for any filter.
// Pure; immutable after Parse. Rules: spec/filter/sql92.md.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "filter/like_pattern.h"
#include "filter/sql_value.h"

namespace rmq::filter {

inline constexpr std::string_view kSqlType = "SQL92";

class SqlExpression {
 public:
  // Conditions beyond these are refused (SQL-9, SQL-11).
  static constexpr size_t kMaxLength = 32 * 1024;
  static constexpr int kMaxDepth = 64;      // of parentheses
  static constexpr int kMaxSearches = 256;  // through one property

  // kInvalidArgument names the place and the reason: "at character 12: …".
  static Result<SqlExpression> Parse(std::string_view text);

  // `properties` as a stored message has them (wire/message_properties.h).
  bool Matches(std::string_view properties) const;
  // Of the properties that it asks for.
  const std::vector<std::string>& names() const { return names_; }

  // The whole condition, or an operand of an AND or OR in it.
  struct Step {
    int depth = 0;
    size_t begin = 0;  // in the text that was parsed
    size_t end = 0;
    std::optional<bool> holds;       // empty: it is null, or an error
    std::vector<std::string> names;  // of the properties that it asks for outside of its own steps
  };
  // In the order of the text; the first is the whole.
  std::vector<Step> Explain(std::string_view properties) const;

 private:
  friend class SqlBuilder;
  friend class SqlParser;
  enum class Op : uint8_t {
    kConstant,
    kProperty,
    kOr,  // of all operands
    kAnd,
    kNot,
    kNegate,  // null for a text that is no number
    kCompute,
    kEqual,
    kGreater,
    kGreaterOrEqual,
    kLess,
    kLessOrEqual,
    kContains,
    kStartsWith,
    kEndsWith,
    kLike,
    kIn,
  };
  struct Node {
    Op op = Op::kConstant;
    bool negated = false;            // <>, NOT CONTAINS, NOT IN, …
    char symbol = 0;                 // of kCompute
    uint32_t slot = 0;               // of kProperty, in names_; of kLike, in patterns_
    uint32_t junction = 0;           // the kAnd or kOr that has this operand; 0: none
    SqlValue constant;               // its text is in texts_
    std::vector<uint32_t> operands;  // nodes
    uint32_t begin = 0;              // of a Step
    uint32_t end = 0;                // likewise; 0: it is none
  };

  // Fills `values`, which has a place for each of names_.
  void ReadProperties(std::string_view properties, std::span<SqlValue> values) const;
  // `results` has the value of each of its operands, by node.
  SqlValue Evaluate(const Node& node, std::span<const SqlValue> properties,
                    std::span<const SqlValue> results) const;
  static SqlValue Join(const Node& node, std::span<const SqlValue> results);
  static SqlValue Compare(const Node& node, const SqlValue& left, const SqlValue& right);
  SqlValue Find(const Node& node, const SqlValue& value) const;
  static SqlValue FindIn(const Node& node, std::span<const SqlValue> results);

  // In postfix order: each node follows the nodes of its operands, and the last is the whole.
  std::vector<Node> nodes_;
  std::vector<std::string> names_;                      // of the properties that it asks for
  std::map<std::string, uint32_t, std::less<>> slots_;  // the place of each in names_
  std::vector<LikePattern> patterns_;
  // Texts in quotes. Shared, so that copies of the condition may go on pointing into them.
  std::shared_ptr<std::deque<std::string>> texts_;
};

}  // namespace rmq::filter
