// Whether a message is one that a reader asks for, in the log or in an extract. Pure.
#pragma once

#include <string_view>

#include "store/message_store.h"
#include "store/queue/dispatch.h"
#include "wire/index_keys.h"
#include "wire/message.h"

namespace rmq::store {

// The first step of filtering.
inline bool MayMatch(const MessageFilter* filter, const ConsumeQueueUnit& unit) {
  return filter == nullptr || IsPlaceOfTagsCode(unit.tags_code) ||
         filter->MatchesTagsCode(unit.tags_code);
}

// The second step: some filters ask for more than a unit has.
inline bool MatchesRecord(const MessageFilter* filter, Slice record) {
  if (filter == nullptr || !filter->looks_at_properties()) return true;
  const auto message = wire::DecodeStoredMessage(record);
  return message.has_value() && filter->MatchesProperties(message->properties);
}

inline bool HasIndexKey(const wire::StoredMessage& message, std::string_view key) {
  bool has_key = false;
  wire::ForEachIndexKey(wire::PropertiesView(message.properties),
                        [&](std::string_view own) { has_key = has_key || own == key; });
  return has_key;
}

}  // namespace rmq::store
