// The keys under which a message is indexed: its id, and those that its sender has given it.
#pragma once

#include <string_view>

#include "base/text.h"
#include "wire/message_properties.h"

namespace rmq::wire {

// Calls `visit(std::string_view)` for each key. The others are the values of UNIQ_KEY and KEYS.
template <typename Visit>
void ForEachIndexKey(std::string_view uniq_id, std::string_view keys, const Visit& visit) {
  if (!uniq_id.empty()) visit(uniq_id);
  while (!keys.empty()) {
    const std::string_view key = TakePart(keys, kKeySeparator);
    if (!key.empty()) visit(key);
  }
}

template <typename Visit>
void ForEachIndexKey(PropertiesView properties, const Visit& visit) {
  ForEachIndexKey(properties.Find(kPropertyUniqKey).value_or(""),
                  properties.Find(kPropertyKeys).value_or(""), visit);
}

}  // namespace rmq::wire
