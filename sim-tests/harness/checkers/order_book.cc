#include "harness/checkers/order_book.h"

#include <fmt/format.h>

#include <utility>

namespace rmq::simtest {
namespace {

// PROXY-10. A proxy repeats a send after a pause, or on another connection. Each stored send has
// one visible copy at most.
bool MayBeRepeated(const OrderBook::Order& order, size_t copies) {
  constexpr milliseconds kPauseOfAProxy{40};
  return order.through_proxy && copies <= order.origins.size() &&
         (order.acked >= order.sent + kPauseOfAProxy || order.born_hosts.size() > 1);
}

}  // namespace

OrderBook::Order& OrderBook::Add(const MessageId& id, Order order) {
  order.cuts_before = oracle_.cuts();
  without_doubt_.insert(id);
  uncounted_.insert(id);
  return orders_[id] = std::move(order);
}

void OrderBook::SetDoubts(const std::function<nanoseconds(const Order&)>& doubt_of) {
  for (const MessageId& id : std::exchange(without_doubt_, {})) at(id).doubt = doubt_of(at(id));
}

void OrderBook::PostponeDeadlines(const Shown& shown, milliseconds step) {
  for (auto& [id, order] : orders_) {
    const bool has_deadline = order.not_after.ms != INT64_MAX;
    if (order.timed && has_deadline && !shown.contains(id)) order.not_after.ms += step.count();
  }
}

// While the record that waits is kept, its broker makes a lost copy again.
bool OrderBook::IsExcused(const MessageId& id, const Order& order) const {
  return oracle_.MayHaveLostSince(order.broker, order.cuts_before, id) ||
         oracle_.HasExpired(id, order.topic);
}

bool OrderBook::RecallIsExcused(const Order& order) const {
  return order.may_be_due_at_recall ||
         oracle_.MayHaveLostSince(order.broker, order.cuts_before_recall, order.recall_name);
}

std::vector<MessageId> OrderBook::Missing(const Shown& shown) const {
  std::vector<MessageId> missing;
  for (const auto& [id, order] : orders_) {
    if (order.is_far && !far_timers_are_due_) continue;
    if (order.fate == Fate::kOwed && !shown.contains(id) && !IsExcused(id, order)) {
      missing.push_back(id);
    }
  }
  return missing;
}

void OrderBook::Check(const Shown& shown) {
  CountPromises(shown);
  for (const MessageId& id : Missing(shown)) Report(id, "is owed and did not come");
  for (const auto& [id, order] : orders_) {
    if (order.first_check < order.immune_until + -order.doubt &&
        !oracle_.MayHaveLostSince(order.broker, order.cuts_before, id)) {
      Report(id, "was checked before its immunity was over");
    }
  }
  for (const auto& [id, times] : shown) {
    const Order& order = orders_.at(id);
    if (order.fate == Fate::kRolledBack) Report(id, "is visible and was not committed");
    if (oracle_.IsDamaged(id)) continue;
    if (times.size() > 1 && !MayBeRepeated(order, times.size())) {
      Report(id, fmt::format("came {} times", times.size()));
    }
    if (order.fate == Fate::kRecalled && !RecallIsExcused(order)) {
      Report(id, "came although it was recalled");
    }
    CheckTimes(id, order, times.front());
  }
}

void OrderBook::CheckTimes(const MessageId& id, const Order& order, WallTime stored) {
  const int64_t doubt_ms = order.doubt / milliseconds(1);
  if (stored.ms - doubt_ms > order.not_after.ms) {
    Report(id, fmt::format("came {} ms too late in a calm world", stored.ms - order.not_after.ms));
  }
  // A power cut may leave zeros in a store time, which has no checksum (STORE-62).
  const bool may_be_torn =
      stored.ms % 256 == 0 && oracle_.WasCutSince(order.broker, order.cuts_before);
  if (stored.ms + doubt_ms < order.not_before.ms && !may_be_torn) {
    Report(id, fmt::format("came {} ms before its time", order.not_before.ms - stored.ms));
  }
}

void OrderBook::CountPromises(const Shown& shown) {
  for (const MessageId& id : std::exchange(uncounted_, {})) {
    const Order& order = at(id);
    if (order.fate == Fate::kRecalled)
      oracle_.CountPromise(Promise::kRecall, RecallIsExcused(order));
    if (order.fate != Fate::kOwed) continue;
    oracle_.CountPromise(order.timed ? Promise::kTimer : Promise::kTransaction,
                         IsExcused(id, order));
    if (order.timed && shown.contains(id)) {
      oracle_.CountPromise(Promise::kNotEarly, order.doubt >= kExcusingDoubt);
    }
  }
}

void OrderBook::Report(const MessageId& id, const std::string& what) {
  const Order& order = orders_.at(id);
  oracle_.Report(order.timed ? "I9" : "I10", fmt::format("'{}' of {} {}", id, order.broker, what));
}

}  // namespace rmq::simtest
