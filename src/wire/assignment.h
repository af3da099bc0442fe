// Which member of a group has which queues: the bodies of QUERY_ASSIGNMENT (400) and
// SET_MESSAGE_REQUEST_MODE (401), and the two divisions that brokers and clients compute alike.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "wire/heartbeat_data.h"
#include "wire/route_data.h"

namespace rmq::wire {

struct QueryAssignmentRequestBody {
  std::string client_id;
  std::string consumer_group;
  MessageModel message_model = MessageModel::kClustering;
  std::string strategy_name = "AVG";
  std::string topic;

  template <typename V>
  void Fields(V& v) {
    v.Field("clientId", client_id);
    v.Field("consumerGroup", consumer_group);
    v.Field("messageModel", message_model);
    v.Field("strategyName", strategy_name);
    v.Field("topic", topic);
  }
};

struct MessageQueueAssignment {
  MessageQueue message_queue;
  std::string mode = "PULL";

  template <typename V>
  void Fields(V& v) {
    v.Field("messageQueue", message_queue);
    v.Field("mode", mode);
  }
};

struct QueryAssignmentResponseBody {
  // Absent: the member keeps what it has.
  std::optional<std::vector<MessageQueueAssignment>> assignments;

  template <typename V>
  void Fields(V& v) {
    v.Field("messageQueueAssignments", assignments);
  }
};

struct SetMessageRequestModeRequestBody {
  std::string consumer_group;
  std::string mode = "PULL";
  int32_t pop_share_queue_num = 0;
  std::string topic;

  template <typename V>
  void Fields(V& v) {
    v.Field("consumerGroup", consumer_group);
    v.Field("mode", mode);
    v.Field("popShareQueueNum", pop_share_queue_num);
    v.Field("topic", topic);
  }
};

// The most queues of one broker that are taken from a route: their number sizes tables.
inline constexpr int32_t kMaxRouteQueues = 65'536;

// The queues that a group divides, by broker name and queue id.
std::vector<MessageQueue> ReadableQueues(const TopicRouteData& route, const std::string& topic);

// The queues of `self` by the strategies AVG and AVG_BY_CIRCLE (CLIENT-41). REQUIRES: `queues` and
// `members` are sorted, and `members` contains `self`.
std::vector<MessageQueue> QueuesAveragely(const std::string& self,
                                          const std::vector<MessageQueue>& queues,
                                          const std::vector<std::string>& members);
std::vector<MessageQueue> QueuesByCircle(const std::string& self,
                                         const std::vector<MessageQueue>& queues,
                                         const std::vector<std::string>& members);

}  // namespace rmq::wire
