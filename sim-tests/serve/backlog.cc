#include "serve/backlog.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>

#include "client/admin/admin_groups.h"

namespace rmq::simtest {
namespace {

constexpr milliseconds kLookAtBacklog{200};
constexpr seconds kTimeToTellLag{2};
// Longer than any wait of Apache's clients after a fault. A consumer may also never catch up.
constexpr seconds kLongestPauseOfFaults{90};
// A broker that fails so soon after a commit may not have stored it.
constexpr milliseconds kCommitUnderWay{100};

}  // namespace

Result<Backlog::Lags> Backlog::FetchLags(Context& ctx) {
  Lags lags;
  // Members come and go during the calls.
  for (const auto readers = traffic_.readers; const auto& [group, topics] : readers) {
    for (const std::string& topic : topics) {
      for (int broker = 0; broker < traffic_.cluster.broker_count(); ++broker) {
        Context asking = ctx.WithTimeout(kTimeToTellLag);
        const auto stats = client::FetchConsumeStats(
            asking, admin_, traffic_.cluster.broker_at(broker).address, group, topic);
        if (!stats.has_value() && stats.error().code() == ErrorCode::kNotFound) continue;
        if (!stats.has_value()) return Fail(stats.error());
        for (const auto& [queue, offsets] : stats->offset_table) {
          const int64_t done = std::max(
              offsets.consumer_offset, traffic_.StartOf({broker, {}, queue.topic, queue.queue_id}));
          if (done < offsets.broker_offset) lags[{group, queue}] = {done, offsets.broker_offset};
        }
      }
    }
  }
  return lags;
}

const TrackedMessage* Backlog::OpenTransaction(Tick until) const {
  const auto is_committed = [](const Half* half) {
    return half->heard == wire::TransactionType::kCommit;
  };
  for (const Half& half : traffic_.ledger.halves()) {
    const TrackedMessage& message = *half.message;
    if (traffic_.ledger.IsForgotten(message) || message.first_sent_at > until ||
        !message.consumption.empty()) {
      continue;
    }
    if (half.is_open() && std::ranges::none_of(message.halves, is_committed)) return &message;
    if (is_committed(&half) && traffic_.Now() < half.heard_at + kLongestPauseOfFaults &&
        std::ranges::any_of(traffic_.faults.all(),
                            [&](const Fault& fault) {
                              return !WaitsForRequest(fault.kind) &&
                                     fault.kind != FaultKind::kAdvance &&
                                     fault.Disturbs({half.broker, /*has_proxy=*/false}) &&
                                     fault.at <= half.heard_at + kCommitUnderWay &&
                                     half.heard_at <= fault.at + fault.lasts;
                            }) &&
        std::ranges::any_of(traffic_.readers, [&](const auto& reader) {
          return reader.second.contains(message.topic);
        })) {
      return &message;
    }
  }
  return nullptr;
}

// Under a steady load some message always waits, so later ones do not count.
Result<void> Backlog::AwaitPresent(Context& ctx) {
  const Tick began = ctx.Now();
  std::optional<Lags> owed;
  for (;;) {
    if (const Result<Lags> lags = FetchLags(ctx); lags.has_value()) {
      if (!owed.has_value()) owed = *lags;
      std::erase_if(*owed, [&](const auto& one) {
        const auto lag = lags->find(one.first);
        return lag == lags->end() || lag->second.acknowledged >= one.second.end;
      });
      if (owed->empty() && OpenTransaction(began) == nullptr && traffic_.absent_group.empty())
        return {};
    }
    if (ctx.Now() >= began + kLongestPauseOfFaults) {
      traffic_.absent_group.clear();
      return {};
    }
    RMQ_TRY(ctx.SleepFor(kLookAtBacklog));
  }
}

// A consumer may send a message before it acknowledges its own, so one look is not enough.
Result<void> Backlog::AwaitAll(Context& ctx, nanoseconds timeout) {
  const Tick deadline = ctx.Now() + timeout;
  for (bool was_empty = false;;) {
    std::string waiting;
    const Result<Lags> lags = FetchLags(ctx);
    if (!lags.has_value()) {
      waiting = lags.error().message();
    } else if (!lags->empty()) {
      const auto& [key, lag] = *lags->begin();
      waiting = fmt::format("consumer group {} is at offset {} of {} in queue {} of {} at {}",
                            key.first, lag.acknowledged, lag.end, key.second.queue_id,
                            key.second.topic, key.second.broker_name);
    } else if (const TrackedMessage* const open = OpenTransaction(kNever)) {
      waiting = fmt::format("the transaction of message {:?} of {} is open", open->id, open->topic);
    }
    if (std::exchange(was_empty, waiting.empty()) && waiting.empty()) return {};
    if (!waiting.empty() && ctx.Now() >= deadline) {
      return Fail(ErrorCode::kDeadlineExceeded, "messages still wait: " + waiting);
    }
    RMQ_TRY(ctx.SleepFor(waiting.empty() ? kLookAtBacklog / 4 : kLookAtBacklog));
  }
}

}  // namespace rmq::simtest
