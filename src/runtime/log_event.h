// A log line that programs look for ends with a stable id, such as "[event=store.disk-full]". Its
// words may change from one release to the next, and its id does not. Operators can alert on the
// ids, and the simulator demands a cause for these events (ORACLE-57).
#pragma once

#include <algorithm>
#include <array>
#include <string_view>

#include "runtime/log.h"

namespace rmq::runtime {

// `tools/check lints` finds those that nothing logs.
inline constexpr auto kLogEventIds = std::to_array<std::string_view>({
    "access.refused",
    "access.would-refuse",
    "broker.metadata-records-lost",
    "broker.rows-removed-by-edit",
    "broker.state-not-saved",
    "broker.store-renamed",
    "broker.topic-deleted",
    "cluster.duplicate-identity",
    "ha.acknowledged-records-cut",
    "ha.controllers-went-back",
    "ha.elected-after-loss",
    "ha.log-copied-anew",
    "ha.master-fenced",
    "ha.replica-file-differs",
    "ha.settings-differ",
    "ha.site-takes-over",
    "ha.store-went-back",
    "runtime.long-step",
    "store.append-failed",
    "store.checksummed-copy-rewritten",
    "store.disk-full",
    "store.failed",
    "store.file-lost",
    "store.index-rebuilt",
    "store.log-bytes-lost",
    "store.log-end-lost",
    "store.log-file-removed",
    "store.page-rewritten",
    "store.primary-file-repaired",
    "store.queue-differs-from-log",
    "store.queue-entries-unreadable",
    "store.queue-removed",
    "store.queues-not-loaded",
    "store.queues-not-written",
    "store.queues-rebuilt",
    "store.state-file-edited",
    "store.state-file-restored",
    "store.topic-deletion-interrupted",
    "timers.ahead-of-log",
    "timers.file-missing",
    "timers.log-corrupt",
    "timers.not-written",
    "timers.rebuilt",
});

// One of kLogEventIds. Any other text does not compile.
struct LogEvent {
  // NOLINTNEXTLINE(google-explicit-constructor): a call site names its event by the id alone.
  consteval LogEvent(const char* text) : id(kLogEventIds.at(IndexOf(text))) {}

  std::string_view id;

 private:
  static consteval size_t IndexOf(std::string_view text) {
    return static_cast<size_t>(std::ranges::find(kLogEventIds, text) - kLogEventIds.begin());
  }
};

// The id at the end of `line`. Empty if it has none.
constexpr std::string_view EventIdOf(std::string_view line) {
  constexpr std::string_view kPrefix = " [event=";
  const size_t at = line.ends_with(']') ? line.rfind(kPrefix) : std::string_view::npos;
  if (at == std::string_view::npos) return {};
  return line.substr(at + kPrefix.size(), line.size() - at - kPrefix.size() - 1);
}

}  // namespace rmq::runtime

// RMQ_LOG_EVENT(log, kError, "store", "store.failed", "the store has failed: {}", why)
#define RMQ_LOG_EVENT(log, level, area, event, ...)                      \
  RMQ_LOG(log, level, area, "{} [event={}]", ::fmt::format(__VA_ARGS__), \
          ::rmq::runtime::LogEvent(event).id)
