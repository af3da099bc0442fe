// Header fields of sending messages, recalling them, sending them back and replying to them. See
// header_codec.h.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "wire/header_codec.h"

namespace rmq::wire {

// Sending one message, or a batch of them. The same fields travel under long names (SEND_MESSAGE,
// SEND_REPLY_MESSAGE) or as single letters (SEND_MESSAGE_V2, SEND_REPLY_MESSAGE_V2,
// SEND_BATCH_MESSAGE); we write the letters. Rule WIRE-14.
template <typename Text>
struct SendHeaderOf {
  Text producer_group;
  Text topic;
  Text default_topic;  // whose settings a new topic inherits
  int32_t default_topic_queue_nums = 0;
  int32_t queue_id = 0;  // below 0: the broker chooses
  int32_t sys_flag = 0;
  int64_t born_timestamp = 0;
  int32_t flag = 0;
  Text properties;
  int32_t reconsume_times = 0;
  bool unit_mode = false;
  std::optional<int32_t> max_reconsume_times;
  bool batch = false;
  Text broker_name;
  bool operator==(const SendHeaderOf&) const = default;
};
using SendMessageRequestHeader = SendHeaderOf<std::string>;
using SendHeaderView = SendHeaderOf<std::string_view>;

// The long names of the fields "a" to "n".
inline constexpr std::array<std::string_view, 14> kLongSendFields = {
    "producerGroup", "topic",          "defaultTopic",  "defaultTopicQueueNums",
    "queueId",       "sysFlag",        "bornTimestamp", "flag",
    "properties",    "reconsumeTimes", "unitMode",      "maxReconsumeTimes",
    "batch",         "bname"};

// Replies have the same header, and are no sends.
inline bool IsSend(RequestCode code) {
  return code == RequestCode::kSendMessage || code == RequestCode::kSendMessageV2 ||
         code == RequestCode::kSendBatchMessage;
}

// Reads the names that belong to the command's code. Fails as DecodeHeader does.
Result<SendMessageRequestHeader> DecodeSendMessageHeader(const RemotingCommand& command);
// The same with views of the command's fields.
Result<SendHeaderView> ViewSendMessageHeader(const RemotingCommand& command);
// Writes the single letters.
void EncodeSendMessageHeader(const SendMessageRequestHeader& header, ExtFields& out);

struct SendMessageResponseHeader {
  static constexpr std::string_view kName = "SendMessageResponseHeader";
  std::string msg_id;
  int32_t queue_id = 0;
  int64_t queue_offset = 0;
  std::string transaction_id;
  std::string batch_uniq_id;
  std::string recall_handle;
  bool operator==(const SendMessageResponseHeader&) const = default;
  template <typename V>
  void Fields(V& v) {
    v.Required("msgId", msg_id);
    v.Required("queueId", queue_id);
    v.Required("queueOffset", queue_offset);
    v.Optional("transactionId", transaction_id);
    v.Optional("batchUniqId", batch_uniq_id);
    v.Optional("recallHandle", recall_handle);
  }
};

struct RecallMessageRequestHeader {
  static constexpr std::string_view kName = "RecallMessageRequestHeader";
  std::string producer_group;
  std::string topic;
  std::string recall_handle;  // recall_handle.h
  bool operator==(const RecallMessageRequestHeader&) const = default;
  template <typename V>
  void Fields(V& v) {
    v.Optional("producerGroup", producer_group);
    v.Required("topic", topic);
    v.Required("recallHandle", recall_handle);
  }
};

struct RecallMessageResponseHeader {
  static constexpr std::string_view kName = "RecallMessageResponseHeader";
  std::string msg_id;
  bool operator==(const RecallMessageResponseHeader&) const = default;
  template <typename V>
  void Fields(V& v) {
    v.Required("msgId", msg_id);
  }
};

struct ConsumerSendMsgBackRequestHeader {
  static constexpr std::string_view kName = "ConsumerSendMsgBackRequestHeader";
  int64_t offset = 0;
  std::string group;
  int32_t delay_level = 0;
  std::string origin_msg_id;
  std::string origin_topic;
  bool unit_mode = false;
  std::optional<int32_t> max_reconsume_times;
  bool operator==(const ConsumerSendMsgBackRequestHeader&) const = default;
  template <typename V>
  void Fields(V& v) {
    v.Required("offset", offset);
    v.Required("group", group);
    v.Required("delayLevel", delay_level);
    v.Optional("originMsgId", origin_msg_id);
    v.Optional("originTopic", origin_topic);
    v.Optional("unitMode", unit_mode);
    v.Optional("maxReconsumeTimes", max_reconsume_times);
  }
};

struct ReplyMessageRequestHeader {
  static constexpr std::string_view kName = "ReplyMessageRequestHeader";
  std::string producer_group;
  std::string topic;
  std::string default_topic;
  int32_t default_topic_queue_nums = 0;
  int32_t queue_id = 0;
  int32_t sys_flag = 0;
  int64_t born_timestamp = 0;
  int32_t flag = 0;
  std::string properties;
  std::optional<int32_t> reconsume_times;
  bool unit_mode = false;
  std::string born_host;
  std::string store_host;
  int64_t store_timestamp = 0;
  bool operator==(const ReplyMessageRequestHeader&) const = default;
  template <typename V>
  void Fields(V& v) {
    v.Required("producerGroup", producer_group);
    v.Required("topic", topic);
    v.Optional("defaultTopic", default_topic);
    v.Required("defaultTopicQueueNums", default_topic_queue_nums);
    v.Required("queueId", queue_id);
    v.Required("sysFlag", sys_flag);
    v.Required("bornTimestamp", born_timestamp);
    v.Required("flag", flag);
    v.Optional("properties", properties);
    v.Optional("reconsumeTimes", reconsume_times);
    v.Optional("unitMode", unit_mode);
    v.Optional("bornHost", born_host);
    v.Optional("storeHost", store_host);
    v.Required("storeTimestamp", store_timestamp);
  }
};

}  // namespace rmq::wire
