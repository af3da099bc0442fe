#include "harness/checkers/oracle.h"

#include <fmt/format.h>

#include <algorithm>

#include "wire/name_rules.h"

namespace rmq::simtest {
namespace {

constexpr size_t kMaxViolations = 20;  // The first ones tell the story.
// No history is so long: what lies beyond is a lie, and would cost memory.
constexpr int64_t kLargestOffset = int64_t{1} << 28;
// How far a message reaches in the log, at most.
constexpr int64_t kLargestRecord = 8192;

// True if it is the first time.
bool Set(std::vector<bool>& bits, size_t at) {
  if (bits.size() <= at) bits.resize(at + 1);
  const bool before = bits[at];
  bits[at] = true;
  return !before;
}

}  // namespace

void Oracle::Report(std::string checker, std::string text) {
  Violation violation{std::move(checker), std::move(text)};
  if (watcher_) watcher_(violation);
  if (violations_.size() < kMaxViolations) violations_.push_back(std::move(violation));
}

void Oracle::NotFor(const std::string& group, const MessageId& id) {
  Set(groups_[group].not_for, NumberOf(id));
}

void Oracle::MayMiss(const std::string& group, const MessageId& id) {
  Set(groups_[group].may_be_gone, NumberOf(id));
}

Oracle::Number Oracle::NumberOf(const MessageId& id) {
  const Number number = names_.FindOrAdd(id);
  if (number == sends_.size()) sends_.emplace_back();
  return number;
}

Oracle::QueueEntry& Oracle::QueueOf(const MessageQueue& queue) {
  if (last_queue_ == nullptr || last_queue_->first != queue) {
    last_queue_ = &*queues_.try_emplace(queue, Queue{.number = queues_.size(), .slots = {}}).first;
  }
  return *last_queue_;
}

void Oracle::SendBegan(const MessageId& id, Tick not_before) {
  Send& send = sends_[NumberOf(id)];
  send.began_after_cut = cuts_;
  send.not_before = not_before;
}

void Oracle::SendOk(const MessageId& id, const MessageQueue& queue, int64_t queue_offset,
                    int64_t commit_log_offset) {
  const Number number = NumberOf(id);
  Send& send = sends_[number];
  send.outcome = Outcome::kOk;
  send.queue = &QueueOf(queue);
  send.queue_offset = queue_offset;
  send.commit_log_offset = commit_log_offset;
  ++acked_;
  Observe(number, queue, queue_offset, "acked");
  send.promised = !MayHaveLostAckedSince(queue.broker_name, send.began_after_cut);
  NoteDamage(send);
}

// What was damaged is lost or not: its slot may be empty, and may be filled anew. A delayed message
// goes to its queue as a copy, which lies anywhere behind it.
void Oracle::NoteDamage(Send& send) {
  const bool is_copied = send.queue->first.topic == wire::kScheduleTopic;
  const auto [first, last] = damage_.equal_range(send.queue->first.broker_name);
  for (auto range = first; range != last; ++range) {
    const auto [from, to] = range->second;
    if (send.commit_log_offset >= to) continue;
    if (send.commit_log_offset + kLargestRecord <= from && !is_copied) continue;
    send.damaged = true;
    if (Slot* slot = QueueOf(send.queue->first).second.Find(send.queue_offset))
      slot->promised = false;
  }
}

bool Oracle::IsLogDamaged(const std::string& broker_name, int64_t from, int64_t to) const {
  const auto [first, last] = damage_.equal_range(broker_name);
  return std::any_of(first, last, [&](const auto& damage) {
    return damage.second.first < to && from < damage.second.second;
  });
}

void Oracle::LogDamaged(const std::string& broker_name, int64_t from, int64_t to) {
  damage_.emplace(broker_name, std::pair(from, to));
  HandedBackMayBeGone();
  for (Send& send : sends_) {
    if (send.outcome != Outcome::kOk || send.queue->first.broker_name != broker_name) continue;
    NoteDamage(send);
  }
  // Where copies lie in the log that were acked elsewhere, or not at all, is not known.
  for (auto& [queue, seen] : queues_) {
    if (queue.broker_name != broker_name) continue;
    for (size_t at = 0; at < seen.slots.size(); ++at) {
      Slot& slot = seen.slots[at];
      if (slot.message != kNobody &&
          !IsAckedAt(slot.message, queue, static_cast<size_t>(seen.first) + at))
        slot.promised = false;
    }
  }
}

bool Oracle::IsAckedAt(Number message, const MessageQueue& queue, size_t queue_offset) const {
  const Send& send = sends_[message];
  return send.outcome == Outcome::kOk && send.queue->first == queue &&
         send.queue_offset == static_cast<int64_t>(queue_offset);
}

// What is seen of a message after a power cut of its broker may be from before: an answer on its
// way, a copy that a consumer had cached.
bool Oracle::IsOfThisLife(const Send& send, const std::string& broker_name) const {
  return !WasCutSince(broker_name, send.began_after_cut);
}

bool Oracle::WasCutSince(const std::string& broker_name, int cuts) const {
  const auto failovers = failovers_.find(broker_name);
  if (failovers != failovers_.end() && failovers->second.back().doubtful.until == kNever)
    return true;
  const auto cut = last_cut_.find(broker_name);
  return cut != last_cut_.end() && cut->second > cuts;
}

void Oracle::SendFailed(const MessageId& id) {
  sends_[NumberOf(id)].outcome = Outcome::kFailed;
}

std::optional<Oracle::Number> Oracle::Find(const MessageId& id, const MessageQueue& queue,
                                           int64_t queue_offset, const char* how) {
  const std::optional<Number> number = names_.Find(id);
  if (number.has_value()) return number;
  Report("I2", fmt::format("{} at {} offset {}: '{}' was never sent", how, ToString(queue),
                           queue_offset, id));
  return std::nullopt;
}

// I2: an offset means one message. A slot that a power cut made doubtful may be filled anew.
bool Oracle::Observe(Number message, const MessageQueue& queue, int64_t queue_offset,
                     const char* how) {
  const Send& send = sends_[message];
  Queue& seen = QueueOf(queue).second;
  if (queue_offset < seen.first || queue_offset - seen.first > kLargestOffset) {
    Report("I2", fmt::format("{} at {} offset {}: '{}': no queue has such an offset", how,
                             ToString(queue), queue_offset, names_[message]));
    return false;
  }
  if (send.outcome == Outcome::kFailed) {
    Report("aborted read",
           fmt::format("{} at {} offset {}: '{}', whose send was answered as not stored", how,
                       ToString(queue), queue_offset, names_[message]));
  }
  const bool promised = IsOfThisLife(send, queue.broker_name);
  std::vector<Slot>& slots = seen.slots;
  const auto at = static_cast<size_t>(queue_offset - seen.first);
  if (slots.size() <= at) slots.resize(at + 1);
  Slot& slot = slots[at];
  if (slot.message == message) return slot.promised;
  if (slot.message != kNobody && slot.promised) {
    if (!promised) return false;  // From before the cut: no news of the slot.
    Report("I2", fmt::format("{} at {} offset {}: '{}', where '{}' was before", how,
                             ToString(queue), queue_offset, names_[message], names_[slot.message]));
  }
  slot = {message, promised};
  return promised;
}

void Oracle::Delivered(const std::string& group, bool orderly, const MessageId& id,
                       const MessageQueue& queue, int64_t queue_offset) {
  ++delivered_;
  const std::optional<Number> number = Find(id, queue, queue_offset, "delivered");
  if (!number.has_value()) return;
  const bool certain =
      !wire::IsRetryTopic(queue.topic) && Observe(*number, queue, queue_offset, "delivered");
  Group& got = groups_[group];
  const bool first_time = Set(got.got, *number);
  // Properties have no checksum: a rotten bit may make a condition true.
  if (IsSet(got.not_for, *number) && damage_.empty()) {
    Report("I6", fmt::format("group {} got '{}', which it has not subscribed to", group, id));
  }
  // A consumer may hand on what it had cached when its broker lost it.
  if (!orderly || !first_time || !certain || messages_expire_) return;
  const auto [last, is_new] = got.last_first_time.try_emplace(queue, queue_offset);
  if (is_new) return;
  if (queue_offset < last->second) {
    Report("I8", fmt::format("group {} got {} offset {} ('{}') for the first time after offset {}",
                             group, ToString(queue), queue_offset, id, last->second));
  }
  last->second = std::max(last->second, queue_offset);
}

void Oracle::HandedBack(const std::string& group, const MessageId& id) {
  const Number number = NumberOf(id);
  Set(groups_[group].handed_back, number);
  if (messages_expire_) Set(groups_[group].may_be_gone, number);
}

// The copies that wait for their groups may lie anywhere.
void Oracle::HandedBackMayBeGone() {
  for (auto& [name, group] : groups_) {
    for (Number i = 0; i < group.handed_back.size(); ++i) {
      if (group.handed_back[i]) Set(group.may_be_gone, i);
    }
  }
}

void Oracle::Read(const MessageId& id, const MessageQueue& queue, int64_t queue_offset) {
  const std::optional<Number> number = Find(id, queue, queue_offset, "read");
  if (number.has_value()) Observe(*number, queue, queue_offset, "read");
}

// I5. What the watermark has passed is not looked at again before the next quiet point.
void Oracle::Committed(const std::string& group, const MessageQueue& queue, int64_t offset) {
  if (messages_expire_) return;
  int64_t& handled_to = groups_[group].handled_to[queue];
  CheckHandled(group, queue, handled_to, offset);
  handled_to = std::max(handled_to, offset);
}

void Oracle::CheckHandled(const std::string& group, const MessageQueue& queue, int64_t from,
                          int64_t to) {
  const auto found = queues_.find(queue);
  if (found == queues_.end() || IsLogDamaged(queue.broker_name)) return;
  const std::vector<Slot>& slots = found->second.slots;
  const Group& handled = groups_[group];
  const int64_t first = found->second.first;
  const int64_t end = std::min(to, first + std::ssize(slots));
  for (int64_t at = std::max({from, first, found->second.begin}); at < end; ++at) {
    const Slot& slot = slots[static_cast<size_t>(at - first)];
    if (slot.message == kNobody || !slot.promised || handled.IsDoneWith(slot.message) ||
        IsSet(handled.handed_back, slot.message)) {
      continue;
    }
    Report("I5", fmt::format("group {} has committed offset {} of {} without having handled '{}' "
                             "at {}",
                             group, to, ToString(queue), names_[slot.message], at));
  }
}

void Oracle::MayLoseSuffix(const std::string& broker_name) {
  Cut(broker_name, /*kept_end=*/INT64_MIN);
}

// A failover that begins while another one lasts is a part of that one.
void Oracle::BeginFailover(const std::string& broker_name, int64_t copied_end, Tick copied_until) {
  Cut(broker_name, copied_end);
  std::vector<Failover>& failovers = failovers_[broker_name];
  if (!failovers.empty() && failovers.back().doubtful.until == kNever) return;
  failovers.push_back({copied_end, {copied_until, kNever}});
}

void Oracle::EndFailover(const std::string& broker_name, Tick now) {
  Failover& failover = failovers_.at(broker_name).back();
  failover.doubtful.until = now;
  Cut(broker_name, failover.copied_end);
}

bool Oracle::MayBeUndone(const std::string& broker_name, Interval request) const {
  const auto failovers = failovers_.find(broker_name);
  return failovers != failovers_.end() &&
         std::ranges::any_of(failovers->second, [&](const Failover& failover) {
           return failover.doubtful.from <= request.until &&
                  request.from <= failover.doubtful.until;
         });
}

void Oracle::Cut(const std::string& broker_name, int64_t kept_end) {
  if (keeps_acked_.contains(broker_name)) kept_end = INT64_MAX;
  HandedBackMayBeGone();
  for (auto& [queue, seen] : queues_) {
    if (queue.broker_name != broker_name) continue;
    for (Slot& slot : seen.slots) slot.promised = false;
    for (auto& [name, group] : groups_) {
      // Offsets may come again.
      if (const auto last = group.last_first_time.find(queue); last != group.last_first_time.end())
        last->second = -1;
      group.handled_to.erase(queue);
    }
  }
  const int cut = ++cuts_;
  last_cut_[broker_name] = cut;
  for (Send& send : sends_) {
    if (send.outcome != Outcome::kOk || send.queue->first.broker_name != broker_name) continue;
    if (send.promised && send.commit_log_offset < kept_end) {
      Slot* slot = QueueOf(send.queue->first).second.Find(send.queue_offset);
      if (slot != nullptr) *slot = {static_cast<Number>(&send - sends_.data()), true};
      continue;
    }
    // Of an answer that may be from before an earlier cut nobody knows whose neighbour it is.
    if (send.promised && send.first_cut == 0) send.first_cut = cut;
    send.promised = false;
  }
}

void Oracle::LogOfMemberBeginsAt(const std::string& broker_name, int64_t begin) {
  int64_t& latest = latest_log_begin_[broker_name];
  latest = std::max(latest, begin);
}

bool Oracle::HasExpiredAtMember(const std::string& broker_name, int64_t commit_log_offset) const {
  const auto latest = latest_log_begin_.find(broker_name);
  return latest != latest_log_begin_.end() && commit_log_offset < latest->second;
}

void Oracle::MayHaveExpired(const MessageQueue& queue, int64_t min) {
  for (Send& send : sends_) {
    if (send.outcome != Outcome::kOk || send.queue->first != queue) continue;
    send.lost = send.lost || send.queue_offset < min;
  }
}

}  // namespace rmq::simtest
