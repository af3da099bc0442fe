// A reset of offsets is checked whole, and turned into as few requests as possible, before any of
// them is sent. A broker keeps each request as one change that can be undone. Rule CONSOLE-12.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "console/call.h"

namespace rmq::console {

struct QueueReset {
  MessageQueue queue;
  std::optional<int64_t> from;  // The offset that the preview has shown.
  int64_t to = 0;
};

// The part of a reset that concerns one topic at one master.
struct TopicReset {
  const BrokerState* master = nullptr;  // It points into the State of the call.
  std::string topic;
  std::vector<QueueReset> queues;
};

// The API's row that sets a queue to an offset.
Json OffsetRow(const MessageQueue& queue, int64_t to);

// Whether the broker has the consumer group. Otherwise it refuses to reset its offsets.
bool HasGroupAt(const GroupState& group, const BrokerState& broker);

// Changes nothing. It fails if a master does not respond or would refuse one of the queues.
Checked<std::vector<TopicReset>> PlanReset(Call& call, const GroupState& group,
                                           const std::vector<QueueReset>& queues);

// Sends the requests of `plan` that are for `master`. A failure says how many queues are set.
Result<void> ApplyReset(Context& ctx, client::ClientInstance& client, const std::string& group,
                        const std::vector<TopicReset>& plan, const BrokerState& master);

}  // namespace rmq::console
