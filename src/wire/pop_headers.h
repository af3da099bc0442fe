// Headers and bodies of POP: pop, ack, change of the invisible time, peek and notification.
// Rules: spec/wire/pop.md.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace rmq::wire {

inline constexpr int32_t kMaxPopCount = 32;
inline constexpr int64_t kMaxInvisibleTimeMs = int64_t{12} * 60 * 60 * 1000;
// The queue id that stands for all queues of a topic at one broker.
inline constexpr int32_t kAllQueues = -1;
// Values of initMode: where a group begins that has no offset in a queue.
inline constexpr int32_t kInitAtFirst = 0;
inline constexpr int32_t kInitAtLast = 1;
inline constexpr int32_t kInitAtTime = 2;

struct PopMessageRequestHeader {
  static constexpr std::string_view kName = "PopMessageRequestHeader";
  std::string consumer_group;
  std::string topic;
  int32_t queue_id = kAllQueues;
  int32_t max_msg_nums = kMaxPopCount;
  int64_t invisible_time = 0;
  int64_t poll_time = 0;
  int64_t born_time = 0;  // Apache's broker refuses a pop that is late by this; ours ignores it.
  int32_t init_mode = kInitAtLast;
  std::string exp_type;
  std::string exp;
  std::optional<bool> order;
  std::string attempt_id;
  std::string holder;                         // ours: POP-12
  std::optional<int32_t> max_bytes;           // ours: POP-4
  std::optional<bool> one_per_message_group;  // ours: POP-9
  std::optional<int64_t> init_time;           // for kInitAtTime

  template <typename V>
  void Fields(V& v) {
    v.Required("consumerGroup", consumer_group);
    v.Required("topic", topic);
    v.Required("queueId", queue_id);
    v.Required("maxMsgNums", max_msg_nums);
    v.Required("invisibleTime", invisible_time);
    v.Required("pollTime", poll_time);
    v.Optional("bornTime", born_time);
    v.Required("initMode", init_mode);
    v.Optional("expType", exp_type);
    v.Optional("exp", exp);
    v.Optional("order", order);
    v.Optional("attemptId", attempt_id);
    v.Optional("holder", holder);
    v.Optional("maxBytes", max_bytes);
    v.Optional("onePerMessageGroup", one_per_message_group);
    v.Optional("initTime", init_time);
  }
};

// Also the answer to a peek.
struct PopMessageResponseHeader {
  static constexpr std::string_view kName = "PopMessageResponseHeader";
  int64_t pop_time = 0;
  int64_t invisible_time = 0;
  int32_t revive_qid = 0;
  int64_t rest_num = 0;
  std::string start_offset_info;
  std::string msg_offset_info;
  std::string order_count_info;

  template <typename V>
  void Fields(V& v) {
    v.Required("popTime", pop_time);
    v.Required("invisibleTime", invisible_time);
    v.Required("reviveQid", revive_qid);
    v.Required("restNum", rest_num);
    v.Optional("startOffsetInfo", start_offset_info);
    v.Optional("msgOffsetInfo", msg_offset_info);
    v.Optional("orderCountInfo", order_count_info);
  }
};

template <typename Text>
struct BasicAckHeader {
  static constexpr std::string_view kName = "AckMessageRequestHeader";
  Text consumer_group;
  Text topic;  // ReceiptHandle::RealTopic
  int32_t queue_id = 0;
  Text extra_info;  // the receipt handle
  int64_t offset = 0;
  Text lite_topic = {};  // of the parent `topic`; empty: none
  bool operator==(const BasicAckHeader&) const = default;

  template <typename V>
  void Fields(V& v) {
    v.Required("consumerGroup", consumer_group);
    v.Required("topic", topic);
    v.Required("queueId", queue_id);
    v.Required("extraInfo", extra_info);
    v.Required("offset", offset);
    v.Optional("liteTopic", lite_topic);
  }
};
using AckMessageRequestHeader = BasicAckHeader<std::string>;
using AckHeaderView = BasicAckHeader<std::string_view>;

// Messages of one queue that one pop has returned.
struct BatchAck {
  std::string bits;  // Base64; bit i of the little-endian bytes stands for start_offset + i
  std::string consumer_group;
  int64_t invisible_time = 0;
  int64_t pop_time = 0;
  int32_t queue_id = 0;
  std::string retry = "0";  // as ReceiptHandle::retry
  int32_t revive_qid = 0;
  int64_t start_offset = 0;
  std::string topic;

  template <typename V>
  void Fields(V& v) {
    v.Field("b", bits);
    v.Field("c", consumer_group);
    v.Field("it", invisible_time);
    v.Field("pt", pop_time);
    v.Field("q", queue_id);
    v.Field("r", retry);
    v.Field("rq", revive_qid);
    v.Field("so", start_offset);
    v.Field("t", topic);
  }
};

struct BatchAckMessageRequestBody {
  std::vector<BatchAck> acks;
  std::string broker_name;

  template <typename V>
  void Fields(V& v) {
    v.Field("acks", acks);
    v.Field("brokerName", broker_name);
  }
};

struct ChangeInvisibleTimeRequestHeader {
  static constexpr std::string_view kName = "ChangeInvisibleTimeRequestHeader";
  AckMessageRequestHeader message;
  int64_t invisible_time = 0;
  std::optional<bool> suspend;  // true: the present delivery does not count as an attempt

  template <typename V>
  void Fields(V& v) {
    message.Fields(v);
    v.Required("invisibleTime", invisible_time);
    v.Optional("suspend", suspend);
  }
};

struct ChangeInvisibleTimeResponseHeader {
  static constexpr std::string_view kName = "ChangeInvisibleTimeResponseHeader";
  int64_t pop_time = 0;
  int64_t invisible_time = 0;  // from pop_time on
  int32_t revive_qid = 0;

  template <typename V>
  void Fields(V& v) {
    v.Required("popTime", pop_time);
    v.Required("invisibleTime", invisible_time);
    v.Required("reviveQid", revive_qid);
  }
};

// POP-12: a CHANGE_MESSAGE_INVISIBLETIME with the field `holders` concerns all their leases.
inline constexpr std::string_view kHoldersField = "holders";
struct RenewLeasesRequestHeader {
  static constexpr std::string_view kName = "RenewLeasesRequestHeader";
  std::string holders;         // separated by blanks
  int64_t invisible_time = 0;  // 0 ends the leases

  template <typename V>
  void Fields(V& v) {
    v.Required(kHoldersField, holders);
    v.Required("invisibleTime", invisible_time);
  }
};

struct PeekMessageRequestHeader {
  static constexpr std::string_view kName = "PeekMessageRequestHeader";
  std::string consumer_group;
  std::string topic;
  int32_t queue_id = kAllQueues;
  int32_t max_msg_nums = kMaxPopCount;

  template <typename V>
  void Fields(V& v) {
    v.Required("consumerGroup", consumer_group);
    v.Required("topic", topic);
    v.Required("queueId", queue_id);
    v.Required("maxMsgNums", max_msg_nums);
  }
};

struct NotificationRequestHeader {
  static constexpr std::string_view kName = "NotificationRequestHeader";
  std::string consumer_group;
  std::string topic;
  int32_t queue_id = kAllQueues;
  int64_t poll_time = 0;
  int64_t born_time = 0;
  std::optional<bool> order;
  std::string attempt_id;
  std::optional<bool> is_lite_consumer;
  std::string client_id;  // of a lite consumer
  std::string exp;        // the filter of the pop that is to follow; empty: not told

  template <typename V>
  void Fields(V& v) {
    v.Required("consumerGroup", consumer_group);
    v.Required("topic", topic);
    v.Required("queueId", queue_id);
    v.Required("pollTime", poll_time);
    v.Optional("bornTime", born_time);
    v.Optional("order", order);
    v.Optional("attemptId", attempt_id);
    v.Optional("isLiteConsumer", is_lite_consumer);
    v.Optional("clientId", client_id);
    v.Optional("exp", exp);
  }
};

struct NotificationResponseHeader {
  static constexpr std::string_view kName = "NotificationResponseHeader";
  bool has_msg = false;
  bool polling_full = false;

  template <typename V>
  void Fields(V& v) {
    v.Required("hasMsg", has_msg);
    v.Optional("pollingFull", polling_full);
  }
};

struct PollingInfoRequestHeader {
  static constexpr std::string_view kName = "PollingInfoRequestHeader";
  std::string consumer_group;
  std::string topic;
  int32_t queue_id = kAllQueues;

  template <typename V>
  void Fields(V& v) {
    v.Required("consumerGroup", consumer_group);
    v.Required("topic", topic);
    v.Required("queueId", queue_id);
  }
};

struct PollingInfoResponseHeader {
  static constexpr std::string_view kName = "PollingInfoResponseHeader";
  int32_t polling_num = 0;

  template <typename V>
  void Fields(V& v) {
    v.Required("pollingNum", polling_num);
  }
};

}  // namespace rmq::wire
