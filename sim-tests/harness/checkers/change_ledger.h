// ChangeLedger checks that an answered change of a topic, a group or an offset is never undone
// (I14, ORACLE-16). An item has a number as its value, or does not exist.
//
// One fiber changes and reads an item, one request after the other. After a change without an
// answer it does not change that item again, since the change may still take effect. Violations go
// to the Oracle.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "harness/checkers/oracle.h"

namespace rmq::simtest {

class ChangeLedger {
 public:
  struct Item {
    std::string broker;
    std::string name;        // "topic op-1": its last word is the topic or the group
    bool is_offset = false;  // A failover sets it back to the end of its queue (HA-25).
    auto operator<=>(const Item&) const = default;
  };
  using Value = std::optional<int64_t>;  // none: the item does not exist

  explicit ChangeLedger(Oracle& oracle) : oracle_(oracle) {}

  void ChangeBegan(const Item& item, Value value);
  // The change that began last was answered with success.
  void ChangeAcked(const Item& item, Interval request);
  // The master shows `value`. What it has shown counts as acknowledged from then on.
  void Seen(const Item& item, Value value, Interval request);

 private:
  struct Acked {
    Value value;
    Interval request;
  };
  struct History {
    std::vector<Acked> acked;
    std::optional<Value> pending;
  };
  bool MayBeUndone(const Item& item, Interval request) const;
  bool IsPossible(const Item& item, const History& history, Value value) const;

  Oracle& oracle_;
  std::map<Item, History> items_;
};

}  // namespace rmq::simtest
