#include "console/drop_counter.h"

namespace rmq::console {
namespace {

constexpr std::string_view kDropKeyPrefix = "droppedMessages.";
constexpr int64_t kDropWindowMs = DropCounter::kWindowMinutes * 60'000;
constexpr double kLargestDropCount = 1e15;  // Sums must not overflow.

}  // namespace

DropsByReason DropsOf(const BrokerState& broker) {
  DropsByReason drops;
  for (auto entry = broker.status.lower_bound(std::string(kDropKeyPrefix));
       entry != broker.status.end() && entry->first.starts_with(kDropKeyPrefix); ++entry) {
    const double count = broker.Number(entry->first).value_or(0);
    drops[entry->first.substr(kDropKeyPrefix.size())] =
        count > 0 && count < kLargestDropCount ? static_cast<int64_t>(count) : 0;
  }
  return drops;
}

void DropCounter::Add(int64_t at, const BrokerState& broker) {
  const double started = broker.Number("bootTimestamp").value_or(0);
  DropsByReason counts = DropsOf(broker);
  if (!started_.has_value() && started < static_cast<double>(at - kDropWindowMs)) {
    counts_ = counts;  // These may have been dropped long ago.
  } else if (started_ != started) {
    counts_.clear();
  }
  for (const auto& [reason, count] : counts) {
    if (reason == "dead_lettered") continue;  // The group has a finding of its own for those.
    if (count > counts_[reason]) growths_.push_back({at, reason, count - counts_[reason]});
  }
  while (!growths_.empty() && at - growths_.front().at >= kDropWindowMs) growths_.pop_front();
  started_ = started;
  counts_ = std::move(counts);
}

DropsByReason DropCounter::Recent(int64_t at) const {
  DropsByReason recent;
  for (const Growth& growth : growths_) {
    if (at - growth.at < kDropWindowMs) recent[growth.reason] += growth.count;
  }
  return recent;
}

}  // namespace rmq::console
