// The queues that a pop reads beside those of its topic, and how handles name them.
//
//   %RETRY%group_topic, %RETRY%group+topic   pop retries: of Apache's broker and the Console
//   (POP-17) %RETRY%group                             pull retries: of all topics of the group
//   (POP-20)
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "broker/tables/metadata.h"
#include "store/message_store.h"
#include "wire/message.h"
#include "wire/receipt_handle.h"

namespace rmq::broker {

// Apache's handles have no way to name the pull retries, but all clients hand back any queue id. So
// queue n of the pull retries is named as this queue + n of the popped topic.
inline constexpr int32_t kFirstPullRetryQueueId = 1'000'000;
static_assert(kFirstPullRetryQueueId > kMaxQueuesOfTopic);

// One queue that a pop reads.
struct PopTarget {
  wire::PopSource source = wire::PopSource::kTopic;
  std::string topic;
  std::string key;  // "topic@group"
  int32_t queue_id = 0;
  bool has_pull_retries = false;

  [[nodiscard]] bool has_retries() const {
    return has_pull_retries || source != wire::PopSource::kTopic;
  }
  [[nodiscard]] bool is_light() const;
  // Of a message that was read from this queue.
  [[nodiscard]] int64_t OffsetOf(const wire::StoredMessage& message) const;
  [[nodiscard]] int32_t queue_id_in_handle() const {
    return has_pull_retries ? kFirstPullRetryQueueId + queue_id : queue_id;
  }
};

struct LeasedQueue {
  std::string key;  // "topic@group"
  int32_t queue_id = 0;
};
// `topic` is the handle's RealTopic, or the parent of `lite_topic`.
LeasedQueue QueueOfHandle(std::string_view topic, std::string_view group, int32_t queue_id,
                          std::string_view lite_topic = {});
PopTarget LiteTarget(std::string_view parent, std::string_view lite_topic, std::string_view group);

std::vector<PopTarget> PopRetryQueues(Metadata& metadata, std::string_view topic,
                                      std::string_view group);
// Only those that have had a message, and none while a member pulls them.
std::vector<PopTarget> PullRetryQueues(Metadata& metadata, const store::MessageStore& store,
                                       std::string_view group);

}  // namespace rmq::broker
