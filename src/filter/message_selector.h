// What a reader wants of a topic: messages with certain tags, or those of which a condition is
// true. Brokers look at a message in two steps: at the hash of its tag, which its ConsumeQueue unit
// has, and, for conditions alone, at its properties. Pure; cheap to copy.
#pragma once

#include <cstddef>
#include <memory>
#include <string_view>

#include "base/result.h"
#include "filter/sql_expression.h"
#include "filter/tag_expression.h"

namespace rmq::filter {

class MessageSelector {
 public:
  // Selects everything.
  MessageSelector() = default;
  explicit MessageSelector(TagExpression tags)
      : tags_(tags.matches_all() ? nullptr
                                 : std::make_shared<const TagExpression>(std::move(tags))) {}
  explicit MessageSelector(std::shared_ptr<const SqlExpression> condition)
      : condition_(std::move(condition)) {}

  bool MatchesCode(int64_t tags_code) const {
    return tags_ == nullptr || tags_->MatchesCode(tags_code);
  }
  bool MatchesTag(std::string_view tag) const { return tags_ == nullptr || tags_->MatchesTag(tag); }
  size_t tag_count() const { return tags_ == nullptr ? 0 : tags_->tags().size(); }
  bool looks_at_properties() const { return condition_ != nullptr; }
  bool MatchesProperties(std::string_view properties) const {
    return condition_ == nullptr || condition_->Matches(properties);
  }

 private:
  std::shared_ptr<const TagExpression> tags_;       // null: all tags
  std::shared_ptr<const SqlExpression> condition_;  // null: by tags alone
};

}  // namespace rmq::filter
