// Follows the queues of a topic, for `consumeMessage --follow`. No consumer group's offset moves.
// Rule MQADMIN-33.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "apps/mqadmin/session.h"

namespace rmq::mqadmin {

struct FollowOptions {
  std::string topic;
  std::string broker_name;  // If it is empty, all brokers are followed.
  std::optional<int32_t> queue_id;
  // Each queue begins with the first message that satisfies both of these.
  QueueOffset first_offset;
  std::optional<WallTime> since;
  int64_t count = INT64_MAX;
};

// Calls `print` for each message, in the order of its queue, and flushes the output after each
// response. It ends after `count` messages, when the output is closed, or with `ctx`.
// kNotFound: there is no such topic, broker or queue. kRejected: a broker refuses for good.
Result<void> FollowTopic(Context& ctx, Session& s, const FollowOptions& options,
                         const std::function<void(const client::MessageExt&)>& print);

}  // namespace rmq::mqadmin
