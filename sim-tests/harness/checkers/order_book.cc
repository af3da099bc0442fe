#include "harness/checkers/order_book.h"

#include <fmt/format.h>

#include <utility>

namespace rmq::simtest {

OrderBook::Order& OrderBook::Add(const MessageId& id, Order order) {
  order.cuts_before = oracle_.cuts();
  return orders_[id] = std::move(order);
}

bool OrderBook::RecordsMayBeLost(const Order& order) const {
  return oracle_.MayHaveLostAckedSince(order.broker, order.cuts_before) ||
         oracle_.IsLogDamaged(order.broker);
}

std::vector<MessageId> OrderBook::Missing(const Shown& shown) const {
  std::vector<MessageId> missing;
  for (const auto& [id, order] : orders_) {
    if (order.fate != Fate::kOwed || shown.contains(id) || RecordsMayBeLost(order)) continue;
    const Tick visible = order.timed && !clocks_are_good_ ? Tick{} : order.hidden_until;
    if (visible >= expired_until_) missing.push_back(id);
  }
  return missing;
}

void OrderBook::Check(const Shown& shown) {
  for (const MessageId& id : Missing(shown)) Report(id, "is owed and did not come");
  for (const auto& [id, order] : orders_) {
    // A store time has no checksum (STORE-62).
    if (order.first_check < order.immune_until && clocks_are_good_ && !RecordsMayBeLost(order)) {
      Report(id, "was checked before its immunity was over");
    }
  }
  for (const auto& [id, times] : shown) {
    const Order& order = orders_.at(id);
    if (order.fate == Fate::kRolledBack) Report(id, "is visible and was not committed");
    if (times.size() > 1 && !oracle_.IsLogDamaged(order.broker)) {
      Report(id, fmt::format("came {} times", times.size()));
    }
    if (!clocks_are_good_) continue;
    if (order.fate == Fate::kRecalled && !RecordsMayBeLost(order)) {
      Report(id, "came although it was recalled");
    }
    if (times.front() > order.not_after) {
      Report(id, fmt::format("came {} ms too late in a calm world",
                             times.front().ms - order.not_after.ms));
    }
    // A store time has no checksum (STORE-62).
    if (times.front() < order.not_before && !RecordsMayBeLost(order)) {
      Report(id, fmt::format("came {} ms before its time", order.not_before.ms - times.front().ms));
    }
  }
}

void OrderBook::Report(const MessageId& id, const std::string& what) {
  const Order& order = orders_.at(id);
  oracle_.Report(order.timed ? "I9" : "I10", fmt::format("'{}' of {} {}", id, order.broker, what));
}

}  // namespace rmq::simtest
