// What operators do to the reference: deletions, purges, retention, recoveries, resets, drains
// and rights.

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <ranges>

#include "rigs/reference/reference.h"

namespace rmq::simtest::rigs {

using enum wire::ResponseCode;

// Hides all messages of the topic, and returns what a recovery needs (RECOVER-1).
Removal Reference::Remove(const std::string& topic) {
  Removal removal;
  std::set<std::string> consuming;
  for (const auto& [name, cursor] : cursors) {
    if (name.second.topic != topic) continue;
    if (cursor.pops) removal.popping_groups.insert(name.first);
    if (cursor.pops || cursor.offset.has_value()) consuming.insert(name.first);
  }
  for (const QueueName& name : QueuesOf(topic)) {
    Queue& queue = queues[name];
    for (const std::string& group : consuming) {
      int64_t first_owed = cursors[{group, name}].offset.value_or(queue.min);
      if (removal.popping_groups.contains(group)) {
        const std::vector<int64_t> backlog = Backlog({group, name});
        first_owed = backlog.empty() ? queue.max() : backlog.front();
      }
      removal.consumed_counts[{group, name}] = std::max<int64_t>(first_owed - queue.min, 0);
    }
    if (name.topic == topic && queue.min < queue.max()) {
      removal.messages[name].assign(queue.messages.begin() + queue.min, queue.messages.end());
    }
    queue.min = queue.max();
    for (auto& [reader, cursor] : cursors) {
      if (reader.second == name) cursor.leases.clear();  // POP-28
    }
  }
  return removal;
}

// BROKER-ADMIN-5.
Reply Reference::DeleteTopic(const std::string& topic) {
  if (!topics.contains(topic)) return {};
  removals[topic] = Remove(topic);
  removals[topic].deleted = topics.at(topic);
  std::erase_if(queues, [&](const auto& queue) { return queue.first.topic == topic; });
  for (const CursorName& name : cursors | std::views::keys) {
    if (name.second.topic == topic) ++incarnations[name];
  }
  std::erase_if(cursors, [&](const auto& cursor) { return cursor.first.second.topic == topic; });
  topics.erase(topic);
  return {};
}

// RETAIN-17.
Reply Reference::Purge(const std::string& topic) {
  if (!topics.contains(topic)) return {kTopicNotExist};
  removals[topic] = Remove(topic);
  size_t count = 0;
  for (const auto& messages : removals[topic].messages | std::views::values) {
    count += messages.size();
  }
  if (count == 0) removals.erase(topic);
  return {.facts = fmt::format("{} purged", count)};
}

// RETAIN-16, RETAIN-18.
void Reference::Expire() {
  remembered.clear();
  for (const auto& [name, topic] : topics) {
    if (!topic.expires) continue;
    for (const auto& [reader, cursor] : cursors) {
      if (reader.second.topic != name) continue;
      for (const auto& [offset, lease] : cursor.leases) {
        DeadLetter(reader.first, queues.at(reader.second).messages[offset],
                   std::max(lease.counted_attempts(), 1));
      }
    }
    Remove(name);
  }
}

// RECOVER-6 and RECOVER-7, with the consumed messages.
void Reference::Recover(const std::string& topic) {
  const Removal removal = removals.extract(topic).mapped();
  const bool is_absent = !topics.contains(topic);
  if (is_absent) topics[topic] = removal.deleted.value_or(Topic());
  for (const auto& [name, count] : removal.consumed_counts) {
    Cursor& cursor = cursors[name];
    if (removal.popping_groups.contains(name.first)) {
      cursor.pops = true;
      if (is_absent) cursor.floor = count;
    } else if (is_absent || !cursor.offset.has_value()) {
      cursor.offset = is_absent ? count : QueueOf(name.second).min;
      if (is_absent) cursor.reset = Cursor::Reset::kUntold;
    }
  }
  for (const auto& [name, messages] : removal.messages) {
    for (const Message& message : messages) Append(name, message);
  }
  for (const Waiting& parked : removal.parked) waiting.push_back({parked.message, parked.to, now});
}

// SITE-14, HA-25. A lite topic loses its messages with its parent, and gets them back with it.
void Reference::CutBackTo(const std::map<QueueName, Queue>& copied) {
  for (const auto& [name, queue] : std::exchange(queues, copied)) {
    if (!topics.contains(name.topic)) continue;
    for (const Message& message : queue.messages | std::views::drop(QueueOf(name).max())) {
      cut_off.emplace_back(name, message);
    }
  }
}

// RECOVER-11, RECOVER-12.
void Reference::RecoverCutOff() {
  for (const auto& [to, message] : std::exchange(cut_off, {})) Append(to, message);
}

// BROKER-ADMIN-15, CURSOR-1.
Reply Reference::ResetOffset(const CursorName& name, int64_t offset) {
  Cursor& cursor = cursors[name];
  if (cursor.pops) {
    cursor = {.pops = true, .floor = offset};
    ++incarnations[name];
  } else {
    cursor = {.offset = offset, .reset = Cursor::Reset::kUntold};
  }
  return {};
}

// SCALE-20.
std::vector<Waiting> Reference::Movable() const {
  std::vector<Waiting> movable;
  for (const Waiting& one : waiting) {
    if (one.due.from > now.from + kShortestMovedWait) movable.push_back(one);
  }
  for (const auto& [name, queue] : queues) {
    if (!name.topic.starts_with("%DLQ%")) continue;
    const int64_t moved_count = moved_counts.contains(name) ? moved_counts.at(name) : 0;
    for (const Message& message : queue.messages | std::views::drop(moved_count)) {
      movable.push_back({message, name});
    }
  }
  return movable;
}

// SCALE-23: a moved dead letter can still be read.
void Reference::DropMovable() {
  std::erase_if(waiting,
                [&](const Waiting& one) { return one.due.from > now.from + kShortestMovedWait; });
  for (const auto& [name, queue] : queues) {
    if (name.topic.starts_with("%DLQ%")) moved_counts[name] = queue.max();
  }
}

// SCALE-21.
Reply Reference::Adopt(int number, const Waiting& moved) {
  if (!Exists(moved.to)) return {kSystemError};
  if (!adopted.insert(number).second) return {};
  if (moved.due == Span()) {
    Append(moved.to, moved.message);
  } else {
    waiting.push_back(
        {moved.message, moved.to, {moved.due.from, moved.due.until + kTimerPrecision}});
  }
  return {};
}

// BROKER-24.
Reply Reference::Query(const std::string& topic, const std::string& key) const {
  std::multiset<std::string> ids;
  for (const auto& [name, queue] : queues) {
    if (name.topic != topic) continue;
    for (const Message& message : queue.messages | std::views::drop(queue.min)) {
      if (message.content->key == key) ids.insert(message.content->id);
    }
  }
  if (ids.empty()) return {kQueryNotFound};
  return {.facts = fmt::to_string(fmt::join(ids, " "))};
}

// ACCESS-5: a full name beats `*`, and without a match the request is refused.
bool Reference::Permits(int password, const std::vector<Need>& needs) const {
  const auto is_met = [&](const Need& need) {
    const std::string any = need.resource.substr(0, need.resource.find(':')) + ":*";
    for (const std::string& resource : {need.resource, any}) {
      const auto policy = user.policies.find(resource);
      if (policy != user.policies.end() && policy->second.actions.contains(need.action)) {
        return policy->second.allows;
      }
    }
    return false;
  };
  return user.is_enabled && password == user.password && std::ranges::all_of(needs, is_met);
}

}  // namespace rmq::simtest::rigs
