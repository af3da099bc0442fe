#include "harness/checkers/parsed_filter.h"

#include <memory>

#include "harness/model/sent_messages.h"
#include "wire/java_hash.h"
#include "wire/message_properties.h"

namespace rmq::simtest {

bool ParsedFilter::Selects(std::string_view properties) const {
  return tags.MatchesTag(PropertyOf(properties, wire::kPropertyTags)) &&
         selector.MatchesProperties(properties);
}

bool ParsedFilter::MayReturn(std::string_view properties) const {
  return selector.MatchesCode(wire::TagsCode(PropertyOf(properties, wire::kPropertyTags))) &&
         selector.MatchesProperties(properties);
}

const ParsedFilter* ParsedFilters::Parse(const std::string& type, const std::string& text) {
  const bool is_sql = type == filter::kSqlType;
  const auto [entry, is_new] = parsed_.try_emplace({is_sql ? type : std::string(), text});
  std::optional<ParsedFilter>& parsed = entry->second;
  if (is_new && is_sql) {
    if (auto sql = filter::SqlExpression::Parse(text); sql.has_value()) {
      parsed = {.selector = filter::MessageSelector(
                    std::make_shared<const filter::SqlExpression>(*std::move(sql)))};
    }
  } else if (is_new) {
    if (const auto tags = filter::TagExpression::Parse(text); tags.has_value()) {
      parsed = {.selector = filter::MessageSelector(*tags), .tags = *tags};
    }
  }
  return parsed.has_value() ? &*parsed : nullptr;
}

}  // namespace rmq::simtest
