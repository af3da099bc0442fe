// A survey is all that the Console shows of one broker, in one answer: its topics with the bounds
// of their queues, its groups with members and offsets. After the first one it holds only what has
// changed. Not Apache's. Rule CONSOLE-1.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "wire/lite_headers.h"
#include "wire/member_differences.h"
#include "wire/proxy_report.h"
#include "wire/subscription_group_config.h"

namespace rmq::wire {

// The field of GET_BROKER_RUNTIME_INFO that asks for a survey; its value is the `version` of the
// last one. An answer that is a survey has the field, too. Apache's brokers pass over it.
inline constexpr std::string_view kSurveyField = "survey";

// Times are by the broker's clock; one that is not positive is not known.
struct SurveyedQueue {
  int32_t id = 0;
  int64_t min = 0;
  int64_t max = 0;
  int64_t last_write = 0;
  bool operator==(const SurveyedQueue&) const = default;

  template <typename V>
  void Fields(V& v) {
    v.Field("id", id);
    v.Field("min", min);
    v.Field("max", max);
    v.Field("at", last_write);
  }
};

struct SurveyedTopic {
  std::string name;
  int32_t read_queues = 0;
  int32_t write_queues = 0;
  int32_t perm = 0;
  bool order = false;
  std::string type;                   // message.type; empty: none
  bool counted = true;                // false: `queues` are not known yet
  std::vector<SurveyedQueue> queues;  // those that have had messages, by id
  // That producers have sent to this master. It may begin anew. Empty: not told.
  std::optional<int64_t> sent_bytes;
  std::optional<std::map<std::string, std::string>> attributes;  // 0.2 does not tell them

  template <typename V>
  void Fields(V& v) {
    v.Field("name", name);
    v.Field("read", read_queues);
    v.Field("write", write_queues);
    v.Field("perm", perm);
    v.Field("order", order);
    v.Field("type", type);
    v.Field("counted", counted);
    v.Field("queues", queues);
    v.Field("bytes", sent_bytes);
    v.Field("attributes", attributes);
  }
};

// Where a group is in the lite topics of the parent that it is bound to (LITE-10).
struct SurveyedLite {
  std::string parent;
  int64_t topic_count = 0;  // that it subscribes to or has an offset in
  int64_t subscription_count = 0;
  int64_t lag = 0;
  int64_t end_sum = 0;               // of the maximum offsets of those lite topics
  std::vector<LiteLagInfo> deepest;  // the lite topics with the most lag, with their times
  bool operator==(const SurveyedLite&) const = default;

  template <typename V>
  void Fields(V& v) {
    v.Field("deepest", deepest);
    v.Field("endSum", end_sum);
    v.Field("lag", lag);
    v.Field("parent", parent);
    v.Field("subscriptionCount", subscription_count);
    v.Field("topicCount", topic_count);
  }
};

// Where a group is in one queue.
struct SurveyedProgress {
  int32_t queue = 0;
  int64_t committed = -1;  // -1: it has no offset
  int64_t oldest = 0;      // when the first message that waits was stored
  std::string owner;       // the client id of the member that reads it; empty: none does
  bool operator==(const SurveyedProgress&) const = default;

  template <typename V>
  void Fields(V& v) {
    v.Field("id", queue);
    v.Field("offset", committed);
    v.Field("at", oldest);
    v.Field("owner", owner);
  }
};

struct SurveyedMember {
  std::string client_id;
  std::string address;
  std::string language;
  int32_t version = 0;
  std::vector<SimpleSubscriptionData> subscriptions;  // by topic, without versions
  bool operator==(const SurveyedMember&) const = default;

  template <typename V>
  void Fields(V& v) {
    v.Field("clientId", client_id);
    v.Field("address", address);
    v.Field("language", language);
    v.Field("version", version);
    v.Field("subscriptions", subscriptions);
  }
};

// The part of a SubscriptionGroupConfig that the Console shows and changes.
struct GroupSettings {
  bool consume_enable = true;
  bool broadcast_enable = true;
  bool orderly = false;
  int32_t retry_queues = 1;
  int32_t retry_max_times = 16;
  int32_t consume_timeout_minutes = 15;
  bool operator==(const GroupSettings&) const = default;

  static GroupSettings Of(const SubscriptionGroupConfig& config) {
    return {config.consume_enable,          config.consume_broadcast_enable,
            config.consume_message_orderly, config.retry_queue_nums,
            config.retry_max_times,         config.consume_timeout_minute};
  }
  void PutInto(SubscriptionGroupConfig& config) const {
    config.consume_enable = consume_enable;
    config.consume_broadcast_enable = broadcast_enable;
    config.consume_message_orderly = orderly;
    config.retry_queue_nums = retry_queues;
    config.retry_max_times = retry_max_times;
    config.consume_timeout_minute = consume_timeout_minutes;
  }

  template <typename V>
  void Fields(V& v) {
    v.Field("consumeEnable", consume_enable);
    v.Field("consumeBroadcastEnable", broadcast_enable);
    v.Field("consumeMessageOrderly", orderly);
    v.Field("retryQueueNums", retry_queues);
    v.Field("retryMaxTimes", retry_max_times);
    v.Field("consumeTimeoutMinute", consume_timeout_minutes);
  }
};

struct SurveyedGroup {
  std::string name;
  GroupSettings settings;
  bool counted = true;       // false: members and progress are not known yet
  bool owners_known = true;  // false: an empty owner says nothing
  int32_t consume_type = 0;  // a ConsumeType, while it has members
  bool broadcasting = false;
  std::vector<SurveyedMember> members;  // by client id; one for each connection
  // By topic, each readable queue by id: the topics that it has offsets of or subscribes to.
  std::map<std::string, std::vector<SurveyedProgress>> progress;
  // 0.2 does not tell these two.
  std::optional<GroupRetryPolicy> retry_policy;
  std::optional<std::map<std::string, std::string>> attributes;
  std::optional<SurveyedLite> lite;  // Its parent is not in `progress`.
  std::optional<std::vector<TopicDifference>> differences;
  bool operator==(const SurveyedGroup&) const = default;

  template <typename V>
  void Fields(V& v) {
    v.Field("name", name);
    v.Field("settings", settings);
    v.Field("counted", counted);
    v.Field("ownersKnown", owners_known);
    v.Field("consumeType", consume_type);
    v.Field("broadcasting", broadcasting);
    v.Field("members", members);
    v.Field("progress", progress);
    v.Field("retryPolicy", retry_policy);
    v.Field("attributes", attributes);
    v.Field("lite", lite);
    v.Field("differences", differences);
  }
};

struct BrokerSurvey {
  std::string version;  // empty: made of the answers of a broker that has no surveys
  bool whole = true;    // false: what is not named is as it was
  bool more = false;    // true: this is a page, and `version` asks for the next one
  int64_t now = 0;
  int64_t work = 0;  // queues that were looked at, and more for those that are sent (CONSOLE-3)

  std::string name;
  std::string cluster;
  std::string address;
  int64_t id = 0;
  std::string mode;  // the brokerRole, or DLEDGER
  int64_t term = 0;
  int32_t permission = 0;
  std::map<std::string, std::string> status;  // of GET_BROKER_RUNTIME_INFO

  std::vector<SurveyedTopic> topics;
  std::vector<SurveyedGroup> groups;
  std::vector<std::string> gone_topics;
  std::vector<std::string> gone_groups;
  std::optional<SurveyedProxies> proxies;  // always all; of masters alone
  std::optional<int64_t> users_version;    // counts changes of users and policies in a role session

  template <typename V>
  void Fields(V& v) {
    v.Field("version", version);
    v.Field("whole", whole);
    v.Field("now", now);
    v.Field("work", work);
    v.Field("name", name);
    v.Field("cluster", cluster);
    v.Field("address", address);
    v.Field("id", id);
    v.Field("mode", mode);
    v.Field("more", more);
    v.Field("term", term);
    v.Field("permission", permission);
    v.Field("status", status);
    v.Field("topics", topics);
    v.Field("groups", groups);
    v.Field("goneTopics", gone_topics);
    v.Field("goneGroups", gone_groups);
    v.Field("proxies", proxies);
    v.Field("usersVersion", users_version);
  }
};

}  // namespace rmq::wire
