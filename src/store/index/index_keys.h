// The keys under which a message is indexed: its id, and those that its sender has given it.
#pragma once

#include <string_view>

#include "base/text.h"
#include "wire/message_properties.h"

namespace rmq::store {

// Calls `visit(std::string_view)` for each key.
template <typename Visit>
void ForEachIndexKey(std::string_view properties, const Visit& visit) {
  const wire::PropertiesView view(properties);
  if (const auto unique_key = view.Find(wire::kPropertyUniqKey)) visit(*unique_key);
  std::string_view keys = view.Find(wire::kPropertyKeys).value_or("");
  while (!keys.empty()) {
    const std::string_view key = TakePart(keys, wire::kKeySeparator);
    if (!key.empty()) visit(key);
  }
}

}  // namespace rmq::store
