// A ParsedFilter is a filter that a heartbeat, a pull or a pop has named.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "filter/message_selector.h"

namespace rmq::simtest {

struct ParsedFilter {
  filter::MessageSelector selector;
  filter::TagExpression tags;

  [[nodiscard]] bool Selects(std::string_view properties) const;
  // Also true for another tag with the same hash, which a broker may return (BROKER-11).
  [[nodiscard]] bool MayReturn(std::string_view properties) const;
};

// Equal texts give the same pointer, which is valid for as long as this is.
class ParsedFilters {
 public:
  // Null: no broker takes it.
  const ParsedFilter* Parse(const std::string& type, const std::string& text);

 private:
  std::map<std::pair<std::string, std::string>, std::optional<ParsedFilter>> parsed_;
};

}  // namespace rmq::simtest
