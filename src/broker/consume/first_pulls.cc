#include "broker/consume/first_pulls.h"

#include <algorithm>

#include "runtime/steps.h"
#include "wire/name_rules.h"

namespace rmq::broker {
namespace {

// For each queue and consumer group. A reader that is forgotten gets messages again.
constexpr size_t kMostServed = 4096;

template <typename Set>
void Remember(Set& set, const typename Set::value_type& one) {
  if (set.size() == kMostServed && !set.contains(one)) set.erase(set.begin());
  set.insert(one);
}

}  // namespace

// Of the light queues, which may be millions, only those count that have a reader that may pull.
Result<void> FirstPulls::NoteEnds(Context& ctx) {
  const auto note = [&](std::string_view topic) {
    for (const store::QueueInfo& queue : store_.Queues(topic)) {
      ctx.Spend(1);
      if (queue.max.value > 0) queues_[std::string(topic)][queue.queue_id].end = queue.max;
    }
  };
  RMQ_TRY(ForEachInSteps(ctx, metadata_.topics().all(),
                         [&](const std::string& topic, const auto& /*config*/) {
                           if (!wire::IsSystemTopic(topic)) note(topic);
                         }));
  RMQ_TRY(ForEachInSteps(ctx, metadata_.cursors().all(),
                         [&](const std::string& key, const Cursors::Queues& queues) {
                           if (wire::IsLmq(TopicOfKey(key)) && queues.popped_count == 0 &&
                               !metadata_.groups().FindLite(GroupOfKey(key)).has_value()) {
                             note(TopicOfKey(key));
                           }
                         }));
  had_messages_ = !queues_.empty();
  began_at_ = clock_.Now();
  return {};
}

bool FirstPulls::is_early() const {
  return had_messages_ && clock_.Now() < *began_at_ + Rewinder::kWindow;
}

bool FirstPulls::is_watching() const {
  return began_at_.has_value() && (is_early() || rewinder_.loss_is_recent());
}

const FirstPulls::Queue* FirstPulls::Find(std::string_view topic, int32_t queue_id) const {
  const auto queues = queues_.find(topic);
  if (queues == queues_.end()) return nullptr;
  const auto found = queues->second.find(queue_id);
  return found == queues->second.end() ? nullptr : &found->second;
}

FirstPulls::Queue* FirstPulls::FindOrAdd(std::string_view topic, int32_t queue_id) {
  if (!is_watching()) {
    if (began_at_.has_value()) queues_.clear();
    return nullptr;
  }
  if (const auto queues = queues_.find(topic); queues != queues_.end()) {
    const auto found = queues->second.find(queue_id);
    if (found != queues->second.end()) return &found->second;
  }
  const wire::TopicConfig* config = metadata_.topics().Find(topic);
  if (config == nullptr || queue_id < 0 ||
      queue_id >= metadata_.topics().ReadableQueueCount(*config)) {
    return nullptr;
  }
  return &queues_[std::string(topic)][queue_id];
}

// A member that has restarted may have another client id, and a pull may come before the heartbeat
// that names it. So a reader also counts as one of its machine that has left.
bool FirstPulls::WasServed(const Queue& queue, const QueueReader& reader) const {
  const auto found = queue.served.find(reader.group);
  if (found == queue.served.end()) return false;
  const Served& served = found->second;
  if (served.is_whole_group || served.connections.contains({reader.connection, reader.peer.ip})) {
    return true;
  }
  const ClientChannel* member = metadata_.clients().FindMemberOver(reader.group, reader.connection);
  if (member != nullptr && served.client_ids.contains(member->client_id)) return true;
  return std::ranges::any_of(served.connections, [&](const auto& earlier) {
    return earlier.second == reader.peer.ip && !open_connections_.contains(earlier.first);
  });
}

std::optional<QueueOffset> FirstPulls::LimitOf(const QueueReader& reader,
                                               bool has_committed) const {
  if (!is_watching() || wire::IsSystemTopic(reader.topic)) return std::nullopt;
  const Queue* queue = Find(reader.topic, reader.queue_id);
  if (queue == nullptr ? wire::IsLmq(reader.topic) : WasServed(*queue, reader)) return std::nullopt;
  const ConsumerGroup* group = metadata_.clients().FindSubscribers(reader.group);
  if (group == nullptr) return std::nullopt;

  // A pull consumer may have its offset from a seek or from a send's result. A push consumer
  // chooses an offset only if there is none.
  const bool broadcasts = group->message_model == wire::MessageModel::kBroadcasting;
  const bool is_pushed = group->consume_type != wire::ConsumeType::kActively;
  const QueueOffset end = queue == nullptr ? QueueOffset{} : queue->end;
  if (!is_pushed && (end.value == 0 || (!broadcasts && !has_committed))) return std::nullopt;
  const bool may_choose = !is_pushed || broadcasts || !has_committed;
  if (may_choose && queue != nullptr && queue->seeking.contains(reader.peer.ip))
    return std::nullopt;

  // The Rewinder sends back the readers that have a committed offset.
  if (rewinder_.loss_is_recent() && (broadcasts || !has_committed)) {
    return rewinder_.EndAtLoss(reader.topic, reader.queue_id);
  }
  return is_early() ? std::optional(end) : std::nullopt;
}

void FirstPulls::NoteServed(const QueueReader& reader) {
  Queue* const queue = FindOrAdd(reader.topic, reader.queue_id);
  if (queue == nullptr) return;
  auto found = queue->served.find(reader.group);
  if (found == queue->served.end()) found = queue->served.emplace(reader.group, Served()).first;
  Served& served = found->second;
  if (served.is_whole_group) return;
  const ConsumerGroup* group = metadata_.clients().FindSubscribers(reader.group);
  if (group != nullptr && group->message_model != wire::MessageModel::kBroadcasting) {
    served = {.is_whole_group = true};
    return;
  }
  Remember(served.connections, {reader.connection, reader.peer.ip});
  open_connections_.insert(reader.connection);
  const ClientChannel* member = metadata_.clients().FindMemberOver(reader.group, reader.connection);
  if (member != nullptr) Remember(served.client_ids, member->client_id);
}

void FirstPulls::NoteSeek(const IpAddress& host, std::string_view topic, int32_t queue_id) {
  Queue* const queue = FindOrAdd(topic, queue_id);
  if (queue != nullptr) Remember(queue->seeking, host);
}

}  // namespace rmq::broker
