// What a consumer group is owed: the stored messages that it has yet to consume. This is the only
// place that counts them. Consume statistics, metrics, the status snapshot, drains and the reports
// of unread messages all get their numbers here.
//
//   consumed ... │ pending, or consumed ... │ never handed out ... │
//              first                       next                   end
//
// BacklogIn says how much a group is owed in one queue, and Consumers says which groups are owed a
// topic. Nothing here suspends. One executor. Rules: spec/wire/backlog.md.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "broker/tables/lite_progress.h"
#include "broker/tables/metadata.h"
#include "store/message_store.h"

namespace rmq::broker {

struct Backlog {
  int32_t queue_id = 0;
  QueueOffset first;
  QueueOffset next;  // For a group that pulls, it is `first`.
  QueueOffset end;
  int64_t pending_count = 0;  // popped and not acknowledged, or held (CURSOR-8)
  // The offset that stands for the group's progress in reports which have only one. It may lie
  // outside of the queue. Empty: the group has not begun in this queue.
  std::optional<QueueOffset> consumed;
  bool is_popped = false;
  bool is_exempt = false;  // The queue was removed before the group began in it.

  [[nodiscard]] int64_t count() const { return pending_count + (end - next); }
};

// CURSOR-2: where a consumer that asks for the last offset begins in a queue from `min` to `end`.
QueueOffset StartAtLast(const BrokerConfig& config, QueueOffset min, QueueOffset end);

// BACKLOG-1: what `group` is owed of the messages from `queue.min` up to `queue.max`. The caller
// may narrow that range.
Backlog BacklogIn(Metadata& metadata, std::string_view group, const store::QueueInfo& queue);

// BACKLOG-3: the backlogs in all read queues of `topic`, and in each other queue in which the group
// is owed a message. They are sorted by queue id.
std::vector<Backlog> BacklogsIn(const store::MessageStore& store, Metadata& metadata,
                                std::string_view group, const wire::TopicConfig& topic);

// BACKLOG-2: false for a topic that the group's members no longer subscribe to.
bool IsStillConsumed(Metadata& metadata, std::string_view group, std::string_view topic);

// BACKLOG-2. It has the bindings of the moment in which it was made.
class Consumers {
 public:
  // `metadata` outlives it.
  explicit Consumers(Metadata& metadata);

  // The consumer groups that are owed the messages of a topic or of a light queue.
  [[nodiscard]] std::set<std::string> Of(std::string_view topic) const;
  // Whether a group that has an offset in `topic`, or subscribes to it, is among those.
  [[nodiscard]] bool IsOwed(std::string_view group, std::string_view topic) const;
  // Whether `group` reads the lite topics of `parent` one by one.
  [[nodiscard]] bool IsBound(std::string_view group, std::string_view parent) const;

 private:
  Metadata& metadata_;
  std::map<std::string, std::vector<BoundGroup>, std::less<>> bound_;  // by parent
};

}  // namespace rmq::broker
