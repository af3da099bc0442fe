#include "harness/checkers/change_ledger.h"

#include <fmt/format.h>

namespace rmq::simtest {

void ChangeLedger::ChangeBegan(const Item& item, Value value) {
  items_[item].pending.emplace(value);
}

void ChangeLedger::ChangeAcked(const Item& item, Interval request) {
  History& history = items_[item];
  history.acked.push_back({*std::exchange(history.pending, std::nullopt), request});
}

bool ChangeLedger::MayBeUndone(const Item& item, Interval request) const {
  const std::string_view name = std::string_view(item.name).substr(item.name.rfind(' ') + 1);
  return oracle_.MayBeUndone(item.broker, request) ||
         oracle_.IsChangeDamaged(item.broker, name, request.from);
}

// The last acknowledged value, or an earlier one if failovers or damage may have undone the rest.
bool ChangeLedger::IsPossible(const Item& item, const History& history, Value value) const {
  if (history.pending.has_value() && *history.pending == value) return true;
  for (auto change = history.acked.rbegin(); change != history.acked.rend(); ++change) {
    if (change->value == value) return true;
    if (!MayBeUndone(item, change->request)) return false;
    if (item.is_offset && value.has_value() && value < change->value) return true;
  }
  return !value.has_value();
}

void ChangeLedger::Seen(const Item& item, Value value, Interval request) {
  History& history = items_[item];
  const Value last = history.acked.empty() ? Value() : history.acked.back().value;
  if (!IsPossible(item, history, value)) {
    std::string what = "is back after its deletion";
    if (last.has_value()) {
      what = fmt::format("{} after a change to {}",
                         value.has_value() ? fmt::format("has {}", *value) : "is gone", *last);
    } else if (history.acked.empty()) {
      what = fmt::format("has {}, which was never asked for", *value);
    }
    oracle_.Report("I14", fmt::format("{} of {} {}", item.name, item.broker, what));
  }
  const bool is_known =
      value == last &&
      (history.acked.empty() || !oracle_.MayBeUndone(item.broker, history.acked.back().request));
  if (!is_known) history.acked.push_back({value, request});
}

}  // namespace rmq::simtest
