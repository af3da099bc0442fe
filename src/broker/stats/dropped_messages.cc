#include "broker/stats/dropped_messages.h"

#include <fmt/format.h>

#include <utility>

#include "base/assert.h"
#include "wire/message_properties.h"

namespace rmq::broker {
namespace {

using runtime::LogLevel;

constexpr int kDropLinesPerMinute = 100;  // for each reason
constexpr size_t kLongestLoggedValue = 256;

struct DropKind {
  std::string_view name;  // in the log, the metric and the status
  LogLevel level;
};

// In the order of DropReason.
constexpr std::array kDropKinds = std::to_array<DropKind>({
    {"transaction_given_up", LogLevel::kWarn},
    {"commit_after_rollback", LogLevel::kError},
    {"unreadable", LogLevel::kError},
    {"undeliverable", LogLevel::kError},
    {"expired_unread", LogLevel::kWarn},
    {"purged_unread", LogLevel::kWarn},
    {"deleted_unread", LogLevel::kError},
    {"dead_lettered", LogLevel::kWarn},
    {"no_retry_queue", LogLevel::kWarn},
    {"oneway_refused", LogLevel::kWarn},
    {"no_member_selects", LogLevel::kWarn},
    {"left_by_apache", LogLevel::kError},
});
static_assert(kDropKinds.size() == static_cast<size_t>(DropReason::kLeftByApache) + 1);

// Values come from clients: quoting keeps a line break in one from starting a log line.
void AppendQuoted(std::string& line, std::string_view name, std::string_view value) {
  if (!value.empty()) line += fmt::format(" {}={:?}", name, value.substr(0, kLongestLoggedValue));
}

}  // namespace

void DroppedMessages::Report(DropReason reason, const Drop& drop) {
  RMQ_ASSERT(drop.count > 0);
  const DropKind& kind = kDropKinds[static_cast<size_t>(reason)];
  Tally& tally = tallies_[static_cast<size_t>(reason)];
  tally.count += drop.count;
  const Tick now = runtime_.clock().Now();
  if (now >= tally.window_end) {
    tally.window_end = now + minutes(1);
    tally.lines_left = kDropLinesPerMinute;
  }
  if (tally.lines_left == 0) {
    tally.suppressed_count += drop.count;
    return;
  }
  --tally.lines_left;
  if (!runtime_.log().enabled(kind.level)) return;
  const wire::PropertiesView properties(drop.properties);
  std::string line = fmt::format("dropped: reason={} count={}", kind.name, drop.count);
  AppendQuoted(line, "topic", drop.topic);
  AppendQuoted(line, "keys", properties.Find(wire::kPropertyKeys).value_or(""));
  AppendQuoted(line, "id", properties.Find(wire::kPropertyUniqKey).value_or(""));
  AppendQuoted(line, "detail", drop.detail);
  runtime_.log().Write(kind.level, "broker", line);
}

void DroppedMessages::LogSuppressed() {
  for (size_t i = 0; i < tallies_.size(); ++i) {
    const int64_t count = std::exchange(tallies_[i].suppressed_count, 0);
    if (count == 0 || !runtime_.log().enabled(kDropKinds[i].level)) continue;
    runtime_.log().Write(kDropKinds[i].level, "broker",
                         fmt::format("dropped: reason={} count={} detail=\"too many to log each\"",
                                     kDropKinds[i].name, count));
  }
}

void DroppedMessages::Describe(std::map<std::string, std::string>& status) const {
  int64_t total = 0;
  for (size_t i = 0; i < tallies_.size(); ++i) {
    status[fmt::format("droppedMessages.{}", kDropKinds[i].name)] =
        fmt::to_string(tallies_[i].count);
    total += tallies_[i].count;
  }
  status["droppedMessages"] = fmt::to_string(total);
}

// Each series begins at 0, so that Prometheus sees the first drop as an increase.
void DroppedMessages::Measure(metrics::Page& page) const {
  metrics::Family& dropped =
      page.Counter("rocketmq_dropped_messages_total",
                   "Messages that the broker has dropped, dead-lettered or stopped checking.");
  for (size_t i = 0; i < tallies_.size(); ++i) {
    dropped.Add(tallies_[i].count, metrics::Labels({{"reason", kDropKinds[i].name}}));
  }
}

}  // namespace rmq::broker
