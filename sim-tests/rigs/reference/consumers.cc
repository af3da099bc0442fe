// The reference's consumers: pulls, offsets, retries, locks, pops and acks.

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <ranges>

#include "rigs/reference/reference.h"

namespace rmq::simtest::rigs {

using enum wire::ResponseCode;

bool Reference::Selects(const std::string& group, const Message& message) const {
  switch (groups.at(group).filter) {
    case Filter::kTags:
      return message.content->tag == "a" || message.content->tag == "b";
    case Filter::kSql:
      return message.content->number > 1;
    case Filter::kAll:
      break;
  }
  return true;
}

// BROKER-10.
std::optional<Reply> Reference::RefusalToConsume(const std::string& group,
                                                 const QueueName& from) const {
  const bool may_consume = groups.at(group).may_consume;
  if (!Exists(from))
    return Reply{.code = kTopicNotExist, .or_code = may_consume ? kTopicNotExist : kNoPermission};
  if (!may_consume) return Reply{kNoPermission};
  return std::nullopt;
}

bool Reference::ExceedsPullRate(const std::string& group, const QueueName& from) {
  return ExceedsRate("pullRateLimits=Topic:" + from.topic) ||
         ExceedsRate("pullRateLimits=Group:" + group);
}

// --- pulling ---

// BROKER-12, BROKER-17.
Reply Reference::Pull(const std::string& group, const QueueName& from, int64_t offset,
                      int max_count, std::optional<int64_t> commit) {
  if (ExceedsPullRate(group, from)) return {kFlowControl};
  if (std::optional<Reply> refusal = RefusalToConsume(group, from)) return *refusal;
  const Queue& queue = QueueOf(from);
  const auto reply = [&](wire::ResponseCode code, int64_t next, const std::string& found = "") {
    return Reply{code, fmt::format("{} to {}, next {}{}", queue.min, queue.max(), next, found)};
  };
  // BROKER-ADMIN-15.
  if (const auto at = cursors.find({group, from});
      at != cursors.end() && at->second.reset != Cursor::Reset::kNone) {
    Cursor& cursor = at->second;
    const bool follows = cursor.reset == Cursor::Reset::kTold && offset == cursor.offset;
    cursor.reset = follows ? Cursor::Reset::kNone : Cursor::Reset::kTold;
    if (!follows) return reply(kPullOffsetMoved, cursor.offset.value_or(0));
  }
  if (commit.has_value()) Commit({group, from}, *commit);
  if (offset < queue.min || offset > queue.max()) {
    return reply(kPullOffsetMoved, std::clamp(offset, queue.min, queue.max()));
  }
  if (offset == queue.max()) {
    Reply empty = reply(kPullNotFound, offset);
    // Its first message makes the topic of retries or of dead letters.
    if (offset == 0 && from.topic.starts_with('%')) empty.or_code = kTopicNotExist;
    return empty;
  }
  std::string found;
  int64_t room = pull_limit.bytes;
  for (int count = 0; offset < queue.max() && count < std::min(max_count, pull_limit.count);
       ++offset) {
    const int64_t size = pull_limit.sizes.contains(offset) ? pull_limit.sizes.at(offset) : 0;
    if (count > 0 && size > room) break;
    const Message& message = queue.messages[offset];
    if (!Selects(group, message)) continue;
    found += Describe(offset, message.content->id, message.retry_count);
    ++count;
    room -= size;
  }
  return reply(found.empty() ? kPullRetryImmediately : kSuccess, offset, found);
}

// BROKER-21.
Reply Reference::Commit(const CursorName& name, int64_t offset) {
  if (!Exists(name.second)) return {kTopicNotExist};
  if (offset > QueueOf(name.second).max()) return {kSystemError};
  Cursor& cursor = cursors[name];
  if (cursor.reset != Cursor::Reset::kNone) return {};
  cursor.unsaved_over.insert(std::exchange(cursor.offset, offset));
  cursor.saved_at = now.until + kTimeToSave;
  return {};
}

Reply Reference::Committed(const CursorName& name, std::optional<int64_t> hint) {
  const auto found = cursors.find(name);
  if (found == cursors.end()) return {kQueryNotFound};
  Cursor& cursor = found->second;
  if (cursor.saved_at == INT64_MAX) {
    if (cursor.unsaved_over.contains(hint)) cursor.offset = hint;
    cursor.saved_at = now.until + kTimeToSave;  // The master may be the same.
  }
  if (!cursor.offset.has_value()) return {kQueryNotFound};
  return {.facts = fmt::to_string(*cursor.offset)};
}

// CURSOR-3.
void Reference::Subscribe(const std::string& topic) {
  for (int32_t id = 0; id < topics.at(topic).queue_count; ++id) {
    starts.try_emplace({topic, id}, QueueOf({topic, id}).max());
  }
}

// CURSOR-4.
Reply Reference::StartIn(const QueueName& queue) const {
  return {.facts = fmt::to_string(std::max(starts.at(queue), QueueOf(queue).min))};
}

void Reference::DeadLetter(const std::string& group, const Message& message, int retry_count) {
  waiting.push_back({{message.content, retry_count}, {"%DLQ%" + group, 0}, now});
}

// BROKER-14.
Reply Reference::SendBack(const std::string& group, const Message& message, int level) {
  const Message retry{message.content, message.retry_count + 1};
  if (level < 0 || message.retry_count >= groups.at(group).max_retries) {
    Append({"%DLQ%" + group, 0}, retry);
  } else {
    Schedule({"%RETRY%" + group, 0}, retry, level > 0 ? level : 3 + message.retry_count);
  }
  return {};
}

// BROKER-35.
Reply Reference::Lock(const CursorName& name, const std::string& client) {
  const auto held = locks.find(name);
  if (held != locks.end() && held->second.first != client) return {.facts = "refused"};
  locks[name] = {client, {now.from + kLockTime - 1, now.until + kLockTime + 1}};
  return {.facts = "granted"};
}

Reply Reference::Unlock(const CursorName& name, const std::string& client) {
  const auto held = locks.find(name);
  if (held != locks.end() && held->second.first == client) locks.erase(held);
  return {};
}

// BROKER-34.
Reply Reference::Members() const {
  if (members.empty()) return {kSystemError};
  return {.facts = fmt::to_string(fmt::join(members, " "))};
}

// --- popping ---

std::vector<int64_t> Reference::Backlog(const CursorName& name) const {
  const Queue& queue = QueueOf(name.second);
  const Cursor cursor = cursors.contains(name) ? cursors.at(name) : Cursor();
  std::vector<int64_t> offsets;
  for (int64_t offset = std::max(queue.min, cursor.floor); offset < queue.max(); ++offset) {
    if (Selects(name.first, queue.messages[offset]) && !cursor.done.contains(offset)) {
      offsets.push_back(offset);
    }
  }
  return offsets;
}

namespace {

bool IsLite(const QueueName& queue) {
  return queue.topic.starts_with("%LMQ%");
}

// POP-9, LITE-6.
bool IsInOrder(const Reference& reference, const CursorName& name) {
  const auto topic = reference.topics.find(name.second.topic);
  return reference.groups.at(name.first).is_orderly || IsLite(name.second) ||
         (topic != reference.topics.end() && topic->second.is_fifo);
}

// What a pop may take from one queue: any of `due`, and the first ones of `in_turn`.
struct Offer {
  std::set<int64_t> due;
  std::vector<int64_t> in_turn;
};

// It also makes the dead letters that the pop comes upon (POP-8).
Offer OfferOf(Reference& reference, const CursorName& name, bool one_per_message_group) {
  const Queue& queue = reference.QueueOf(name.second);
  const bool is_in_order = IsInOrder(reference, name);
  const auto group_of = [&](int64_t offset) {
    return IsLite(name.second) ? "" : queue.messages[offset].content->message_group;
  };
  Cursor& cursor = reference.cursors[name];
  std::set<std::string> blocked;  // message groups
  std::set<std::string> failed;
  for (const auto& [offset, lease] : cursor.leases) {
    if (is_in_order && lease.due.until > reference.now.from) blocked.insert(group_of(offset));
  }
  Offer offer;
  for (const int64_t offset : reference.Backlog(name)) {
    const auto lease = cursor.leases.find(offset);
    const bool is_leased = lease != cursor.leases.end();
    if (blocked.contains(group_of(offset))) continue;
    if (is_leased && lease->second.due.until > reference.now.from) continue;
    const int attempts = is_leased ? lease->second.counted_attempts() : 0;
    // POP-18.
    if (is_in_order && attempts == 0 && failed.contains(group_of(offset))) {
      blocked.insert(group_of(offset));
    } else if (attempts > reference.groups.at(name.first).max_retries) {
      reference.DeadLetter(name.first, queue.messages[offset], attempts);
      cursor.leases.erase(lease);
      cursor.done.insert(offset);
    } else if (is_leased && !is_in_order) {
      offer.due.insert(offset);
    } else {
      offer.in_turn.push_back(offset);
      if (attempts > 0) failed.insert(group_of(offset));
      if (is_in_order && one_per_message_group) blocked.insert(group_of(offset));
    }
  }
  return offer;
}

}  // namespace

// POP-4, POP-6.
Reply Reference::Take(const Pop& pop, const std::vector<Delivery>& hint) {
  if (!pop.from.empty() && ExceedsPullRate(pop.group, pop.from.front())) return {kSystemBusy};
  std::map<QueueName, Offer> offers;
  for (const QueueName& from : pop.from) {
    if (std::optional<Reply> refusal = RefusalToConsume(pop.group, from)) return *refusal;
    offers[from] = OfferOf(*this, {pop.group, from}, pop.takes_one_per_message_group);
    cursors[{pop.group, from}].pops = true;
  }
  std::string taken;
  int room = pop.max_count;
  const auto take = [&](const QueueName& from, int64_t offset, int64_t pop_time) {
    Offer& offer = offers[from];
    if (!offer.in_turn.empty() && offer.in_turn.front() == offset) {
      offer.in_turn.erase(offer.in_turn.begin());
    } else if (offer.due.erase(offset) == 0) {
      return;
    }
    if (room-- <= 0) return;
    Lease& lease = cursors[{pop.group, from}].leases[offset];
    const int attempts = lease.counted_attempts();
    lease = {.attempt_count = attempts + 1,
             .pop_time = pop_time,
             .due = {now.from + pop.invisible_time - 1, now.until + pop.invisible_time + 2}};
    taken += fmt::format(" {}/{}", from.topic, from.id);
    taken += Describe(offset, queues.at(from).messages[offset].content->id, attempts);
  };
  for (const Delivery& seen : hint) take(seen.cursor.second, seen.offset, seen.pop_time);
  for (const auto& [from, left] : std::map(offers)) {
    for (const int64_t offset : left.due) take(from, offset, 0);
    for (const int64_t offset : left.in_turn) take(from, offset, 0);
  }
  return {taken.empty() ? kPollingTimeout : kSuccess, taken};
}

// POP-11.
Reply Reference::Ack(const Delivery& delivery) {
  if (delivery.incarnation != incarnations[delivery.cursor]) return {kNoMessage};
  Cursor& cursor = cursors[delivery.cursor];
  const auto lease = cursor.leases.find(delivery.offset);
  if (lease == cursor.leases.end()) {
    // LITE-8: an idle lite topic does not know its handles any more. POP-28: the lease of a removed
    // message may last until the next pop.
    const QueueName& queue = delivery.cursor.second;
    const bool is_removed =
        delivery.offset < QueueOf(queue).min && IsInOrder(*this, delivery.cursor);
    return IsLite(queue) || is_removed ? Reply{.or_code = kNoMessage} : Reply();
  }
  if (lease->second.pop_time != delivery.pop_time && IsInOrder(*this, delivery.cursor)) {
    return {kNoMessage};
  }
  cursor.leases.erase(lease);
  cursor.done.insert(delivery.offset);
  return {};
}

Reply Reference::ChangeInvisibleTime(const Delivery& delivery, Ms invisible_time, bool suspends) {
  if (delivery.incarnation != incarnations[delivery.cursor]) return {kNoMessage};
  Cursor& cursor = cursors[delivery.cursor];
  const auto lease = cursor.leases.find(delivery.offset);
  if (lease == cursor.leases.end() || lease->second.pop_time != delivery.pop_time) {
    return {kNoMessage};
  }
  lease->second.due = {now.from + invisible_time - 1, now.until + invisible_time + 2};
  lease->second.is_suspended |= suspends;
  return {};
}

}  // namespace rmq::simtest::rigs
