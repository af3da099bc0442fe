// Rows is the sorted map for a table that users can grow. In a simulation, a loop over it counts as
// work on all of its rows (base/work.h), so a loop that does not use ForEachInSteps is found.
#pragma once

#include <functional>
#include <iterator>
#include <map>

#include "base/work.h"

namespace rmq {

template <typename Key, typename Value>
class Rows : public std::map<Key, Value, std::less<>> {
  using Map = std::map<Key, Value, std::less<>>;

 public:
  using Map::Map;

  auto begin() {
    CountWork(std::ssize(*this));
    return Map::begin();
  }
  [[nodiscard]] auto begin() const {
    CountWork(std::ssize(*this));
    return Map::begin();
  }
  // As begin, for a caller that visits only a few rows.
  auto first() { return Map::begin(); }
  [[nodiscard]] auto first() const { return Map::begin(); }
};

}  // namespace rmq
