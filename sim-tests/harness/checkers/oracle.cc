#include "harness/checkers/oracle.h"

#include <fmt/format.h>

#include <algorithm>

#include "wire/name_rules.h"

namespace rmq::simtest {
namespace {

constexpr size_t kMaxViolations = 20;  // The first ones tell the story.
// No history is so long: what lies beyond is a lie, and would cost memory.
constexpr int64_t kLargestOffset = int64_t{1} << 28;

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

bool Oracle::MayBeUnselected(int broker, std::string_view key) const {
  constexpr size_t kLinesOfAMinute = 100;  // A broker only counts the drops beyond these.
  const auto keys = unselected_.find(broker);
  return keys != unselected_.end() &&
         (keys->second.size() >= kLinesOfAMinute || std::ranges::contains(keys->second, key));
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

void Oracle::SendBegan(const MessageId& id, Tick not_before, const std::string& topic) {
  Send& send = sends_[NumberOf(id)];
  send.topic = topic;
  send.began = Now();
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
  send.acked_at = Now().at;
  send.will_come = true;
  Observe(number, queue, queue_offset, "acked");
  send.promised =
      keeps_acked_.contains(queue.broker_name) || !WasCutSince(queue.broker_name, send.began.cuts);
}

// What is seen of a message after a power cut of its broker, or a deletion of its topic, may be
// from before: a response on its way, or a copy that a consumer had cached.
bool Oracle::IsOfThisLife(const Send& send, const MessageQueue& queue) const {
  return !WasCutSince(queue.broker_name, send.began.cuts) &&
         !topics_.Had(TopicHistory::Kind::kDeletion, queue.broker_name, queue.topic, send.began.at);
}

// The Oracle follows each cut of a log itself, so the table need not look at earlier ones.
Subject Oracle::SubjectOf(Number message, const MessageQueue& queue, int64_t offset) const {
  const Send& send = sends_[message];
  return {.broker = queue.broker_name,
          .record = names_[message],
          .topic = queue.topic,
          .began = {.at = send.began.at, .cuts = cuts_},
          .queue_id = queue.queue_id,
          .queue_offset = offset,
          .is_behind_cut = !send.promised};
}

bool Oracle::IsExcused(Promise promise, const std::string& group, Number message,
                       const MessageQueue& queue, int64_t offset) {
  Subject subject = SubjectOf(message, queue, offset);
  subject.group = group;
  subject.last_read = sends_[message].last_read;
  subject.retry_is_gone = IsSet(groups_[group].retry_is_gone, message);
  return Excuses(promise, subject);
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
  Send& send = sends_[message];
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
  if (!follows_offsets_) return false;
  if (queue.topic == send.topic) {
    send.home = &QueueOf(queue);
    send.home_offset = queue_offset;
  }
  const bool promised = IsOfThisLife(send, queue) && !send.damaged;
  std::vector<Slot>& slots = seen.slots;
  const auto at = static_cast<size_t>(queue_offset - seen.first);
  if (slots.size() <= at) slots.resize(at + 1);
  Slot& slot = slots[at];
  if (slot.message == message) return slot.promised;
  if (slot.message != kNobody) {
    // The one that is in doubt may be from before the other.
    const bool is_stale = slot.promised && !promised;
    Subject earlier = SubjectOf(is_stale ? message : slot.message, queue);
    earlier.is_behind_cut = is_stale || !slot.promised;
    if (!Excuses(Promise::kSamePlace, earlier)) {
      Send& displaced = sends_[slot.message];
      displaced.missing = displaced.outcome == Outcome::kOk;
      Report("I2",
             fmt::format("{} at {} offset {}: '{}', where '{}' was before", how, ToString(queue),
                         queue_offset, names_[message], names_[slot.message]));
    }
    if (is_stale) return false;
  }
  slot = {message, promised};
  return promised;
}

void Oracle::Delivered(const std::string& group, bool orderly, const MessageId& id,
                       const MessageQueue& queue, int64_t queue_offset) {
  ++delivered_;
  const std::optional<Number> number = Find(id, queue, queue_offset, "delivered");
  if (!number.has_value()) return;
  const bool certain = !wire::IsRetryTopic(queue.topic) && !wire::IsLmq(queue.topic) &&
                       Observe(*number, queue, queue_offset, "delivered");
  Group& got = groups_[group];
  const bool first_time = Set(got.got, *number) && !IsSet(got.given_up, *number);
  got.open_retries.erase(*number);
  if (IsSet(got.not_for, *number) && !Excuses(Promise::kUnchanged, {.record = id})) {
    Report("I6", fmt::format("group {} got '{}', which it has not subscribed to", group, id));
  }
  // A consumer may hand on what it had cached when its broker lost it.
  // A group whose filter changes may have passed a message that it selects on a second reading.
  if (!orderly || !first_time || !certain || IsSet(got.may_be_gone, *number)) return;
  const auto [last, is_new] = got.last_first_time.try_emplace(queue, queue_offset);
  if (is_new) return;
  if (queue_offset < last->second && !IsExcused(Promise::kInOrder, group, *number, queue)) {
    Report("I8", fmt::format("group {} got {} offset {} ('{}') for the first time after offset {}",
                             group, ToString(queue), queue_offset, id, last->second));
  }
  last->second = std::max(last->second, queue_offset);
}

void Oracle::HandedBack(const std::string& group, const MessageId& id, int32_t times) {
  const Number number = NumberOf(id);
  Group& own = groups_[group];
  Set(own.handed_back, number);
  if (IsSet(own.got, number)) return;
  Group::Retry& retry = own.open_retries[number];
  if (retry.name.empty() || retry.times <= times)
    retry = {RetryName(id, group, times + 1), times + 1};
}

void Oracle::GivenUp(const std::string& group, const MessageId& id) {
  const Number number = NumberOf(id);
  Group& own = groups_[group];
  Set(own.given_up, number);
  if (!IsSet(own.got, number)) own.open_retries[number] = {DeadLetterName(id, group), kGivenUp};
}

void Oracle::Read(const MessageId& id, const MessageQueue& queue, int64_t queue_offset) {
  const std::optional<Number> number = Find(id, queue, queue_offset, "read");
  if (!number.has_value()) return;
  Observe(*number, queue, queue_offset, "read");
  Send& send = sends_[*number];
  if (queue.topic != send.topic) return;
  send.was_read = true;
  // A repeated send may be stored again after the acknowledged message was removed.
  const bool is_acked_place = send.outcome == Outcome::kOk && send.queue->first == queue &&
                              send.queue_offset == queue_offset;
  if (follows_offsets_ && send.outcome == Outcome::kOk && !is_acked_place &&
      send.queue->first.topic == queue.topic) {
    return;
  }
  send.last_read = Now().at;
  if (send.outcome == Outcome::kOk) return;
  send.queue = &QueueOf(queue);
  send.queue_offset = queue_offset;
}

// Replicas let log files expire each by itself, so they show different minimums (ORACLE-52).
void Oracle::QueueShowsMinimum(const MessageQueue& queue, int64_t min) {
  if (min <= 0) return;
  Queue& seen = QueueOf(queue).second;
  seen.shown_min = std::max(seen.shown_min, min);
  if (messages_have_expired_) return;
  int64_t at = std::max(seen.checked_min, seen.first);
  for (; at < min && seen.Find(at) != nullptr; ++at) {
    const Slot& slot = *seen.Find(at);
    if (slot.message == kNobody || !slot.promised) continue;
    Subject gone = SubjectOf(slot.message, queue, at);
    // The minimum may be one of the topic as it was before a deletion.
    if (WasDeleted(queue.broker_name, queue.topic)) gone.began.at = Tick{};
    if (Excuses(Promise::kKept, gone)) continue;
    Report("I1", fmt::format("'{}' at {} offset {} is gone before its time", gone.record,
                             ToString(queue), at));
  }
  seen.checked_min = at;
}

int64_t Oracle::ShownMinimumOf(const MessageQueue& queue) const {
  const auto found = queues_.find(queue);
  return found == queues_.end() ? 0 : found->second.shown_min;
}

// I5. What the watermark has passed is not looked at again before the next quiet point.
void Oracle::Committed(const std::string& group, const MessageQueue& queue, int64_t offset) {
  int64_t& handled_to = groups_[group].handled_to[queue];
  CheckHandled(group, queue, handled_to, offset);
  handled_to = std::max(handled_to, offset);
}

void Oracle::CheckHandled(const std::string& group, const MessageQueue& queue, int64_t from,
                          int64_t to) {
  const auto found = queues_.find(queue);
  if (found == queues_.end()) return;
  const std::vector<Slot>& slots = found->second.slots;
  const Group& handled = groups_[group];
  const int64_t first = found->second.first;
  const int64_t end = std::min(to, first + std::ssize(slots));
  for (int64_t at = std::max({from, first, found->second.begin}); at < end; ++at) {
    const Slot& slot = slots[static_cast<size_t>(at - first)];
    if (slot.message == kNobody || !slot.promised || handled.IsDoneWith(slot.message) ||
        IsSet(handled.handed_back, slot.message) ||
        IsExcused(Promise::kDelivered, group, slot.message, queue, at)) {
      continue;
    }
    Report("I5", fmt::format("group {} has committed offset {} of {} without having handled '{}' "
                             "at {}",
                             group, to, ToString(queue), names_[slot.message], at));
  }
}

}  // namespace rmq::simtest
