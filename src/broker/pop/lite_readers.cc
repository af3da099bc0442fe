#include "broker/pop/lite_readers.h"

#include <algorithm>
#include <ranges>

#include "base/marks.h"
#include "broker/tables/lite_progress.h"
#include "wire/light_queues.h"

namespace rmq::broker {
namespace {

constexpr size_t kMostRememberedAttempts = 8;

}  // namespace

LiteReaders::LiteReaders(const LocalBroker& self, store::MessageStore& store, Metadata& metadata,
                         PopPicker& picker, PopHold& hold)
    : self_(self),
      store_(store),
      metadata_(metadata),
      picker_(picker),
      hold_(hold),
      next_due_(self.runtime.executor()) {
  metadata_.lite_subscriptions().OnAdded(
      [this](const std::string& group, const std::string& lite_topic) {
        Examine(group, lite_topic, /*awake_line=*/{});
      });
}

void LiteReaders::Reader::Add(std::string_view lite_topic) {
  if (ready.emplace(lite_topic).second) order.emplace_back(lite_topic);
}

// No lite topic has '*' or '@', so no queue has the name of a line.
std::string LiteReaders::LineOf(const wire::LiteGroup& settings, std::string_view client_id) {
  return wire::LiteQueueName(settings.parent,
                             settings.is_wildcard ? "*" : std::string("@").append(client_id));
}

// --- pops ---

LiteReaders::Reader& LiteReaders::ReaderOf(const PopRequest& pop) {
  const auto [reader, is_new] = readers_[pop.header.consumer_group].try_emplace(pop.line);
  if (is_new) groups_[pop.header.topic].insert(pop.header.consumer_group);
  reader->second.seen = self_.runtime.clock().Now();
  return reader->second;
}

void LiteReaders::Scan(const PopRequest& pop, const wire::LiteGroup& settings, Reader& reader) {
  const std::string& group = pop.header.consumer_group;
  reader.is_scanned = true;
  if (!settings.is_wildcard) {
    for (const std::string& lite_topic :
         metadata_.lite_subscriptions().TopicsOf(group, *pop.lite_client)) {
      reader.Add(lite_topic);
    }
    return;
  }
  ForEachLiteQueue(nullptr, store_, settings.parent, [&](const store::QueueInfo& queue) {
    if (metadata_.cursors().OffsetOf(group, queue.topic, 0) < queue.max) {
      reader.Add(wire::LiteTopicOfQueue(queue.topic));
    }
  }).value();
}

std::vector<PopTarget> LiteReaders::Take(const PopRequest& pop) {
  const wire::PopMessageRequestHeader& header = pop.header;
  const std::string& group = header.consumer_group;
  const wire::LiteGroup settings = metadata_.groups().FindLite(group).value();
  Reader& reader = ReaderOf(pop);
  if (!reader.is_scanned) Scan(pop, settings, reader);
  for (const auto& [attempt, lite_topics] : reader.attempts) {
    if (attempt != NameHash(header.attempt_id)) continue;
    for (const std::string& lite_topic : lite_topics) reader.Add(lite_topic);
  }
  const LiteSubscriptions::Names& subscribed =
      metadata_.lite_subscriptions().TopicsOf(group, *pop.lite_client);
  std::vector<PopTarget> targets;
  while (!reader.order.empty() && std::ssize(targets) < header.max_msg_nums) {
    const std::string lite_topic = std::move(reader.order.front());
    reader.order.pop_front();
    reader.ready.erase(lite_topic);
    if (!settings.is_wildcard && !subscribed.contains(lite_topic)) continue;
    PopTarget target = LiteTarget(header.topic, lite_topic, group);
    // The pop that has it examines it afterwards.
    if (taken_.contains(target.key)) continue;
    const PopPicker::Outlook outlook = picker_.Look(header, {target});
    if (!outlook.has_messages) {
      Schedule(target.key, outlook.retry_at);
      continue;
    }
    taken_.insert(target.key);
    targets.push_back(std::move(target));
  }
  return targets;
}

// Lite topics that the pop has not reached stay first, and those that it has served go last.
bool LiteReaders::Return(const PopRequest& pop, const std::vector<PopTarget>& targets,
                         const std::vector<PopBatch::Item>& delivered) {
  const std::string& group = pop.header.consumer_group;
  Reader& reader = ReaderOf(pop);
  std::vector<std::string> served;
  for (const PopTarget& target : std::views::reverse(targets)) {
    taken_.erase(target.key);
    const std::string lite_topic(wire::LiteTopicOfQueue(target.topic));
    if (std::ranges::count(delivered, lite_topic, &PopBatch::Item::lite_topic) > 0) {
      served.push_back(lite_topic);
    } else if (reader.ready.insert(lite_topic).second) {
      reader.order.push_front(lite_topic);
    }
    Examine(group, lite_topic, /*awake_line=*/pop.line);
  }
  if (!served.empty()) {
    visits_[{group, *pop.lite_client}].consumed = self_.now();
    if (reader.attempts.size() == kMostRememberedAttempts) reader.attempts.pop_front();
    if (!pop.header.attempt_id.empty()) {
      reader.attempts.emplace_back(NameHash(pop.header.attempt_id), std::move(served));
    }
  }
  return !reader.order.empty();
}

// --- events ---

void LiteReaders::Arrived(std::string_view queue) {
  const auto groups = groups_.find(wire::ParentOfLiteQueue(queue));
  if (groups == groups_.end()) return;
  for (const std::string& group : groups->second) Examine(group, wire::LiteTopicOfQueue(queue), {});
}

void LiteReaders::Examine(std::string_view key) {
  Examine(std::string(GroupOfKey(key)), wire::LiteTopicOfQueue(TopicOfKey(key)), {});
}

void LiteReaders::Examine(const std::string& group, std::string_view lite_topic,
                          std::string_view awake_line) {
  const auto readers = readers_.find(group);
  const std::optional<wire::LiteGroup> settings = metadata_.groups().FindLite(group);
  if (readers == readers_.end() || !settings.has_value()) return;
  const LiteSubscriptions::Names& clients =
      metadata_.lite_subscriptions().ClientsOf(group, lite_topic);
  if (clients.empty() && !settings->is_wildcard) return;
  const PopTarget target = LiteTarget(settings->parent, lite_topic, group);
  const PopPicker::Outlook outlook =
      picker_.Look({.consumer_group = group, .topic = settings->parent, .order = true}, {target});
  Schedule(target.key, outlook.has_messages ? INT64_MAX : outlook.retry_at);
  if (!outlook.has_messages) return;
  const auto offer = [&](std::string_view client_id) {
    const auto reader = readers->second.find(LineOf(*settings, client_id));
    if (reader == readers->second.end()) return;
    reader->second.Add(lite_topic);
    if (reader->first != awake_line) hold_.Wake(reader->first, group);
  };
  if (settings->is_wildcard) return offer({});
  for (const std::string& client_id : clients) offer(client_id);
}

void LiteReaders::Rescan(std::string_view group) {
  for (auto& [name, readers] : readers_) {
    if (!group.empty() && name != group) continue;
    for (auto& [line, reader] : readers) {
      reader.is_scanned = false;
      hold_.Wake(line, name);
    }
  }
}

// `due` is by the clock of the leases; INT64_MAX takes `key` out of the schedule.
void LiteReaders::Schedule(const std::string& key, int64_t due) {
  if (const auto known = due_.find(key); known != due_.end()) {
    if (known->second == due) return;
    schedule_.erase({known->second, key});
    due_.erase(known);
  }
  if (due == INT64_MAX) return;
  due_.emplace(key, due);
  const auto entry = schedule_.emplace(due, key).first;
  if (entry != schedule_.begin() && next_due_.armed()) return;
  const int64_t wait = std::max<int64_t>(schedule_.begin()->first - metadata_.cursors().now(), 1);
  next_due_.Disarm();
  next_due_.Arm(self_.runtime.clock().Now() + milliseconds(wait), [this] { ExamineDue(); });
}

void LiteReaders::ExamineDue() {
  const int64_t now = metadata_.cursors().now();
  while (!schedule_.empty()) {
    const auto [due, key] = *schedule_.begin();
    Schedule(key, INT64_MAX);
    if (due > now) return Schedule(key, due);  // Arms the timer.
    RMQ_REACHED("broker: the lease of a lite topic ends");
    Examine(key);
  }
}

// --- clients ---

void LiteReaders::NoteVisit(const std::string& group, const std::string& client_id,
                            const ConnectionPtr& connection) {
  Visit& visit = visits_[{group, client_id}];
  visit.connection = connection;
  visit.seen = self_.runtime.clock().Now();
  visit.accessed = self_.now();
}

const LiteReaders::Visit* LiteReaders::FindVisit(const std::string& group,
                                                 const std::string& client_id) const {
  const auto found = visits_.find({group, client_id});
  return found == visits_.end() ? nullptr : &found->second;
}

// A pop that still waits in the line of a forgotten reader makes a new one.
void LiteReaders::ForgetSilent(Tick since) {
  std::erase_if(visits_, [&](const auto& visit) { return visit.second.seen < since; });
  for (auto& [group, readers] : readers_) {
    std::erase_if(readers, [&](const auto& reader) {
      if (reader.second.seen >= since) return false;
      hold_.Wake(reader.first, group);
      return true;
    });
  }
  std::erase_if(readers_, [](const auto& group) { return group.second.empty(); });
  for (auto& [parent, groups] : groups_) {
    std::erase_if(groups, [&](const std::string& group) { return !readers_.contains(group); });
  }
  std::erase_if(groups_, [](const auto& parent) { return parent.second.empty(); });
}

size_t LiteReaders::reader_count() const {
  size_t count = 0;
  for (const auto& [group, readers] : readers_) count += readers.size();
  return count;
}

}  // namespace rmq::broker
