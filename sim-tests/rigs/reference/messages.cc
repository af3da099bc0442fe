// The reference's queues, and the ways into them: sends, delays, timers and transactions.

#include <fmt/format.h>

#include <algorithm>
#include <ranges>

#include "rigs/reference/reference.h"

namespace rmq::simtest::rigs {

using enum wire::ResponseCode;

QueueName LiteQueue(const std::string& parent, const std::string& lite_topic) {
  return {fmt::format("%LMQ%${}${}", parent, lite_topic), 0};
}

std::string Describe(int64_t offset, const std::string& id, int retry_count) {
  return retry_count == 0 ? fmt::format(" {}:{}", offset, id)
                          : fmt::format(" {}:{}+{}", offset, id, retry_count);
}

const Queue& Reference::QueueOf(const QueueName& name) const {
  static const Queue kEmpty;
  const auto found = queues.find(name);
  return found == queues.end() ? kEmpty : found->second;
}

// With the lite topics of a parent.
std::vector<QueueName> Reference::QueuesOf(const std::string& topic) const {
  std::vector<QueueName> names;
  if (!topics.contains(topic)) return names;
  names.reserve(topics.at(topic).queue_count);
  for (int32_t id = 0; id < topics.at(topic).queue_count; ++id) names.push_back({topic, id});
  for (const QueueName& name : queues | std::views::keys) {
    if (name.topic.starts_with(LiteQueue(topic, "").topic)) names.push_back(name);
  }
  return names;
}

// Lite topics, retry topics and dead letters begin with '%', and exist when they are needed.
bool Reference::Exists(const QueueName& name) const {
  return name.topic.starts_with('%') || topics.contains(name.topic);
}

// ACCESS-19, ACCESS-23.
bool Reference::ExceedsRate(const std::string& limit) {
  const auto next = next_request_times.find(limit);
  if (next == next_request_times.end()) return false;
  if (now.until < next->second) return true;
  next->second = now.from + 1000;
  return false;
}

int64_t Reference::Append(const QueueName& to, const Message& message) {
  const std::string& lite_topic = message.content->lite_topic;
  if (!lite_topic.empty() && !to.topic.starts_with('%')) {
    queues[LiteQueue(to.topic, lite_topic)].messages.push_back(message);
  }
  queues[to].messages.push_back(message);
  return queues[to].max() - 1;
}

void Reference::Schedule(const QueueName& to, const Message& message, int level) {
  const Ms delay = kDelayOfLevel[level];
  waiting.push_back({message, to, {now.from + delay, now.until + delay + kLatency}, level});
}

namespace {

// DEDUP-8: the response to the first send, while its message can still be delivered.
std::optional<Reply> FirstSendOf(const Reference& reference, const Send& send) {
  const ContentPtr& content = send.contents.front();
  if (!reference.remembered.contains(content)) return std::nullopt;
  const auto is_it = [&](const Message& message) { return message == Message{content}; };
  if (std::ranges::any_of(reference.waiting, is_it, &Waiting::message)) return Reply();
  const Queue& queue = reference.QueueOf(send.to);
  for (int64_t offset = queue.min; offset < queue.max(); ++offset) {
    if (!is_it(queue.messages[offset])) continue;
    return send.kind == Send::Kind::kPlain ? Reply{.facts = fmt::format("at {}", offset)} : Reply();
  }
  return std::nullopt;
}

}  // namespace

Reply Reference::Store(const Send& send) {
  if (ExceedsRate("sendRateLimits=Topic:" + send.to.topic)) return {kSystemBusy};
  if (full_topics.contains(send.to.topic)) return {kSystemBusy};
  if (!topics.contains(send.to.topic)) return {kTopicNotExist};
  const Topic& topic = topics.at(send.to.topic);
  if (send.to.id >= topic.queue_count) return {kInvalidParameter};
  const Message first{send.contents.front()};
  if (first.content->body.size() > kMaxBodySize) return {kMessageIllegal};
  if (topic.deduplicates) {
    if (std::optional<Reply> repeated = FirstSendOf(*this, send)) return *repeated;
    remembered.insert(first.content);
  }
  switch (send.kind) {
    case Send::Kind::kPlain: {
      const int64_t offset = queues[send.to].max();
      for (const ContentPtr& content : send.contents) Append(send.to, {content});
      return {.facts = fmt::format("at {}", offset)};
    }
    case Send::Kind::kDelayed:
      Schedule(send.to, first, send.level);
      break;
    case Send::Kind::kTimed: {
      const Span due{now.from + send.delay, now.until + send.delay + kTimerPrecision + kLatency};
      waiting.push_back({first, send.to, due});
      break;
    }
    case Send::Kind::kHalf:
      transactions[first.content->id] = {
          .message = first, .to = send.to, .level = send.level, .may_check = {now.from, INT64_MAX}};
      break;
  }
  return {};
}

// BROKER-82: a transaction ends once.
Reply Reference::EndTransaction(const std::string& id, bool commits) {
  Transaction& transaction = transactions.at(id);
  if (transaction.state != Transaction::State::kOpen) return {};
  transaction.state = commits ? Transaction::State::kCommitted : Transaction::State::kRolledBack;
  transaction.may_check.until = now.until + kLatency;
  if (!commits) return {};
  if (transaction.level > 0 || !Exists(transaction.to)) {
    Schedule(transaction.to, transaction.message, transaction.level);
  } else {
    Append(transaction.to, transaction.message);
  }
  return {transaction.level > 0 || Exists(transaction.to) ? kSuccess : kTopicNotExist};
}

// BROKER-77.
Reply Reference::Recall(const std::string& id) {
  const size_t count = std::erase_if(waiting, [&](const Waiting& one) {
    return one.message.content->id == id && !one.to.topic.starts_with('%');
  });
  return {count > 0 ? kSuccess : kIllegalOperation};
}

// --- time ---

std::vector<Span> Reference::Uncertainties(bool with_locks) const {
  std::vector<Span> spans;
  spans.reserve(waiting.size());
  for (const Waiting& one : waiting) spans.push_back(one.due);
  for (const auto& [client, end] : locks | std::views::values) {
    if (with_locks) spans.push_back(end);
  }
  for (const Cursor& cursor : cursors | std::views::values) {
    for (const Lease& lease : cursor.leases | std::views::values) spans.push_back(lease.due);
  }
  return spans;
}

void Reference::AdvanceTo(Span time) {
  now = time;
  std::erase_if(locks, [&](const auto& lock) { return lock.second.second.until <= now.from; });
  // RECOVER-8: a message whose topic is deleted is parked.
  std::erase_if(waiting, [&](const Waiting& one) {
    if (one.due.until > now.from || Exists(one.to)) return false;
    removals[one.to.topic].parked.push_back(one);
    return true;
  });
  for (Cursor& cursor : cursors | std::views::values) {
    if (cursor.saved_at <= now.from) cursor.unsaved_over.clear();
  }
}

void Reference::Deliver(const QueueName& to, const std::vector<std::pair<std::string, int>>& hint) {
  const int64_t known_count = QueueOf(to).max() - QueueOf(to).min;
  for (const auto& [id, retry_count] : hint | std::views::drop(known_count)) {
    const auto next = std::ranges::find_if(waiting, [&](const Waiting& one) {
      return one.to == to && one.message.content->id == id &&
             one.message.retry_count == retry_count && one.due.from <= now.until;
    });
    if (next == waiting.end()) break;
    // BROKER-71: the messages of one level keep their order.
    const bool overtakes = std::any_of(waiting.begin(), next, [&](const Waiting& one) {
      return one.to == to && one.level > 0 && one.level == next->level &&
             one.due.until - kLatency < next->due.from;
    });
    if (overtakes) break;
    Append(to, next->message);
    waiting.erase(next);
  }
  std::erase_if(waiting, [&](const Waiting& one) {
    if (one.to != to || one.due.until > now.from) return false;
    Append(to, one.message);
    return true;
  });
}

void Reference::Interrupt(Span outage, bool was_clean, bool is_same_process) {
  constexpr Ms kTimeToStoreHeldRetry = 5000;
  constexpr Ms kTimeToMarkARollback = 3000;                                  // BROKER-86
  const Ms lease_clock_setback = (is_same_process ? 0 : 10'000) + kLatency;  // POP-3
  members.clear();
  for (Waiting& one : waiting) {
    one.due.until = std::max(one.due.until, outage.until + kTimerPrecision + kLatency);
    // CURSOR-8: the fault may have made the broker hold a retry, whose delay then begins later.
    const Ms delay = kDelayOfLevel[one.level];
    if (one.to.topic.starts_with("%RETRY%") && one.due.from - delay >= outage.from) {
      one.due.until = outage.until + kTimeToStoreHeldRetry + delay + kLatency;
    }
  }
  for (auto& [client, end] : locks | std::views::values) end.until = outage.until + kLockTime + 1;
  for (Transaction& transaction : transactions | std::views::values) {
    if (transaction.state == Transaction::State::kRolledBack && !was_clean &&
        transaction.may_check.until > outage.from - kTimeToMarkARollback) {
      transaction.may_check.until = INT64_MAX;
    }
  }
  for (Cursor& cursor : cursors | std::views::values) {
    if (was_clean || cursor.saved_at <= outage.from) cursor.unsaved_over.clear();
    cursor.saved_at = INT64_MAX;  // Committed finds out.
    for (Lease& lease : cursor.leases | std::views::values) {
      if (lease.due.until < outage.from - lease_clock_setback) continue;
      lease.due.until += outage.until - outage.from + lease_clock_setback;
    }
  }
}

}  // namespace rmq::simtest::rigs
