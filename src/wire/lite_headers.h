// Headers and bodies of the requests for lite topics (200070 to 200079). Rules: spec/wire/lite.md.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "wire/pop_headers.h"
#include "wire/stats_bodies.h"

namespace rmq::wire {

// The answer has a PopMessageResponseHeader.
struct PopLiteMessageRequestHeader {
  static constexpr std::string_view kName = "PopLiteMessageRequestHeader";
  std::string client_id;
  std::string consumer_group;
  std::string topic;
  int32_t max_msg_num = kMaxPopCount;
  int64_t invisible_time = 0;
  int64_t poll_time = 0;
  int64_t born_time = 0;
  std::string attempt_id;
  std::string holder;                // ours: POP-12
  std::optional<int32_t> max_bytes;  // ours: POP-4

  template <typename V>
  void Fields(V& v) {
    v.Required("clientId", client_id);
    v.Required("consumerGroup", consumer_group);
    v.Required("topic", topic);
    v.Required("maxMsgNum", max_msg_num);
    v.Required("invisibleTime", invisible_time);
    v.Required("pollTime", poll_time);
    v.Optional("bornTime", born_time);
    v.Optional("attemptId", attempt_id);
    v.Optional("holder", holder);
    v.Optional("maxBytes", max_bytes);
  }
};

enum class LiteAction : uint8_t { kPartialAdd, kPartialRemove, kCompleteAdd, kCompleteRemove };
constexpr auto JsonNames(LiteAction /*action*/) {
  return std::array<std::string_view, 4>{"PARTIAL_ADD", "PARTIAL_REMOVE", "COMPLETE_ADD",
                                         "COMPLETE_REMOVE"};
}

enum class OffsetOptionType : uint8_t { kPolicy, kOffset, kTailN, kTimestamp };
constexpr auto JsonNames(OffsetOptionType /*type*/) {
  return std::array<std::string_view, 4>{"POLICY", "OFFSET", "TAIL_N", "TIMESTAMP"};
}

// Where a group begins in the lite topics of a PARTIAL_ADD.
struct OffsetOption {
  // Values of kPolicy.
  static constexpr int64_t kLast = 0;  // where the group has stopped
  static constexpr int64_t kMin = 1;
  static constexpr int64_t kMax = 2;

  OffsetOptionType type = OffsetOptionType::kPolicy;
  int64_t value = kLast;

  template <typename V>
  void Fields(V& v) {
    v.Field("type", type);
    v.Field("value", value);
  }
};

struct LiteSubscriptionRequest {
  LiteAction action = LiteAction::kPartialAdd;
  std::string client_id;
  std::string group;
  std::set<std::string> lite_topic_set;
  std::optional<OffsetOption> offset_option;
  std::string topic;
  int64_t version = 0;

  template <typename V>
  void Fields(V& v) {
    v.Field("action", action);
    v.Field("clientId", client_id);
    v.Field("group", group);
    v.Field("liteTopicSet", lite_topic_set);
    v.Field("offsetOption", offset_option);
    v.Field("topic", topic);
    v.Field("version", version);
  }
};

struct LiteSubscriptionCtlRequestBody {
  std::vector<LiteSubscriptionRequest> subscription_set;

  template <typename V>
  void Fields(V& v) {
    v.Field("subscriptionSet", subscription_set);
  }
};

struct NotifyUnsubscribeLiteRequestHeader {
  static constexpr std::string_view kName = "NotifyUnsubscribeLiteRequestHeader";
  std::string lite_topic;
  std::string consumer_group;
  std::string client_id;

  template <typename V>
  void Fields(V& v) {
    v.Required("liteTopic", lite_topic);
    v.Required("consumerGroup", consumer_group);
    v.Required("clientId", client_id);
  }
};

// --- for operators ---

struct BrokerLiteInfo {
  int32_t cq_table_size = 0;
  int32_t current_lmq_num = 0;
  int32_t event_map_size = 0;
  std::map<std::string, std::set<std::string>> group_meta;  // by parent topic
  int32_t lite_subscription_count = 0;
  int32_t max_lmq_num = 0;
  int32_t offset_table_size = 0;
  int32_t order_info_count = 0;
  std::string store_type;
  std::map<std::string, int32_t> topic_meta;  // lite.topic.expiration, by parent topic

  template <typename V>
  void Fields(V& v) {
    v.Field("cqTableSize", cq_table_size);
    v.Field("currentLmqNum", current_lmq_num);
    v.Field("eventMapSize", event_map_size);
    v.Field("groupMeta", group_meta);
    v.Field("liteSubscriptionCount", lite_subscription_count);
    v.Field("maxLmqNum", max_lmq_num);
    v.Field("offsetTableSize", offset_table_size);
    v.Field("orderInfoCount", order_info_count);
    v.Field("storeType", store_type);
    v.Field("topicMeta", topic_meta);
  }
};

struct GetParentTopicInfoRequestHeader {
  static constexpr std::string_view kName = "GetParentTopicInfoRequestHeader";
  std::string topic;

  template <typename V>
  void Fields(V& v) {
    v.Required("topic", topic);
  }
};

struct ParentTopicInfo {
  std::set<std::string> groups;
  int32_t lite_topic_count = 0;
  int32_t lmq_num = 0;
  std::string topic;
  int32_t ttl = -1;

  template <typename V>
  void Fields(V& v) {
    v.Field("groups", groups);
    v.Field("liteTopicCount", lite_topic_count);
    v.Field("lmqNum", lmq_num);
    v.Field("topic", topic);
    v.Field("ttl", ttl);
  }
};

struct GetLiteTopicInfoRequestHeader {
  static constexpr std::string_view kName = "GetLiteTopicInfoRequestHeader";
  std::string parent_topic;
  std::string lite_topic;

  template <typename V>
  void Fields(V& v) {
    v.Required("parentTopic", parent_topic);
    v.Optional("liteTopic", lite_topic);
  }
};

struct ClientGroup {
  std::string client_id;
  std::string group;

  template <typename V>
  void Fields(V& v) {
    v.Field("clientId", client_id);
    v.Field("group", group);
  }
};

struct LiteTopicInfo {
  std::string lite_topic;
  std::string parent_topic;
  bool sharding_to_broker = false;
  std::vector<ClientGroup> subscriber;
  TopicOffset topic_offset;

  template <typename V>
  void Fields(V& v) {
    v.Field("liteTopic", lite_topic);
    v.Field("parentTopic", parent_topic);
    v.Field("shardingToBroker", sharding_to_broker);
    v.Field("subscriber", subscriber);
    v.Field("topicOffset", topic_offset);
  }
};

struct GetLiteClientInfoRequestHeader {
  static constexpr std::string_view kName = "GetLiteClientInfoRequestHeader";
  std::string parent_topic;
  std::string group;
  std::string client_id;
  std::optional<int32_t> max_count;

  template <typename V>
  void Fields(V& v) {
    v.Required("parentTopic", parent_topic);
    v.Required("group", group);
    v.Optional("clientId", client_id);
    v.Optional("maxCount", max_count);
  }
};

struct LiteClientInfo {
  std::string client_id;
  std::string group;
  int64_t last_access_time = 0;
  int64_t last_consume_time = 0;
  int32_t lite_topic_count = -1;                        // -1: the client is not known
  std::optional<std::set<std::string>> lite_topic_set;  // the names of their queues
  std::string parent_topic;

  template <typename V>
  void Fields(V& v) {
    v.Field("clientId", client_id);
    v.Field("group", group);
    v.Field("lastAccessTime", last_access_time);
    v.Field("lastConsumeTime", last_consume_time);
    v.Field("liteTopicCount", lite_topic_count);
    v.Field("liteTopicSet", lite_topic_set);
    v.Field("parentTopic", parent_topic);
  }
};

struct GetLiteGroupInfoRequestHeader {
  static constexpr std::string_view kName = "GetLiteGroupInfoRequestHeader";
  std::string group;
  std::string lite_topic;  // empty: all
  int32_t top_k = 0;

  template <typename V>
  void Fields(V& v) {
    v.Required("group", group);
    v.Optional("liteTopic", lite_topic);
    v.Optional("topK", top_k);
  }
};

struct LiteLagInfo {
  int64_t consumer_offset = -1;
  int64_t earliest_unconsumed_timestamp = -1;
  int64_t lag_count = 0;
  std::string lite_topic;
  bool operator==(const LiteLagInfo&) const = default;

  template <typename V>
  void Fields(V& v) {
    v.Field("consumerOffset", consumer_offset);
    v.Field("earliestUnconsumedTimestamp", earliest_unconsumed_timestamp);
    v.Field("lagCount", lag_count);
    v.Field("liteTopic", lite_topic);
  }
};

struct LiteGroupInfo {
  int64_t earliest_unconsumed_timestamp = -1;
  std::string group;
  std::vector<LiteLagInfo> lag_count_top_k;
  std::vector<LiteLagInfo> lag_timestamp_top_k;
  std::string lite_topic;
  std::optional<OffsetWrapper> lite_topic_offset_wrapper;
  std::string parent_topic;
  int64_t total_lag_count = 0;

  template <typename V>
  void Fields(V& v) {
    v.Field("earliestUnconsumedTimestamp", earliest_unconsumed_timestamp);
    v.Field("group", group);
    v.Field("lagCountTopK", lag_count_top_k);
    v.Field("lagTimestampTopK", lag_timestamp_top_k);
    v.Field("liteTopic", lite_topic);
    v.Field("liteTopicOffsetWrapper", lite_topic_offset_wrapper);
    v.Field("parentTopic", parent_topic);
    v.Field("totalLagCount", total_lag_count);
  }
};

struct TriggerLiteDispatchRequestHeader {
  static constexpr std::string_view kName = "TriggerLiteDispatchRequestHeader";
  std::string group;
  std::string client_id;

  template <typename V>
  void Fields(V& v) {
    v.Required("group", group);
    v.Optional("clientId", client_id);
  }
};

}  // namespace rmq::wire
