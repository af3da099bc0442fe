// What a broker takes into its tables of topics, groups and users, beyond name_rules.h. A tool
// checks by the same rules before it changes anything. Pure; any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/result.h"
#include "base/time.h"
#include "wire/topic_config.h"

namespace rmq::wire {

// More would make every list of a topic's queues a burden; Apache sets no bound.
inline constexpr int32_t kMaxQueuesOfTopic = 100'000;
inline constexpr size_t kLongestUserText = 256;  // of a name, and of a password
inline constexpr size_t kMostUsers = 100'000;
inline constexpr size_t kMostAclBytes = 256 << 10;  // of one user's policies, as JSON

// In the answer to AUTH_LIST_USER: the user that only the configuration changes. Apache's
// brokers leave it out.
inline constexpr std::string_view kInnerUserField = "innerUser";

Result<void> ValidateUser(std::string_view name);

// A value of kHours or kSeconds is a number of that unit, or one with s, m, h or d behind it.
enum class AttributeKind : uint8_t { kText, kNumber, kOneOf, kHours, kSeconds };

struct KnownAttribute {
  std::string_view key;
  AttributeKind kind = AttributeKind::kText;
  std::initializer_list<std::string_view> values;  // kOneOf
  bool has_effect = true;                          // false: it is only stored
};

inline constexpr std::string_view kAttributeMessageType = "message.type";
inline constexpr std::string_view kAttributeReserveTime = "reserve.time";
inline constexpr std::string_view kAttributeDedupWindow = "dedup.window";
inline constexpr std::string_view kAttributeFlushDiskType = "flush.disk.type";
inline constexpr std::string_view kAttributeKeepUnread = "keep.unread.messages";
inline constexpr std::string_view kAttributeLiteExpiration = "lite.topic.expiration";
inline constexpr std::string_view kAttributeLiteBindTopic = "lite.bind.topic";
inline constexpr std::string_view kAttributeLiteModel = "lite.sub.model";
inline constexpr std::string_view kAttributeLiteResetAtTakeover = "lite.sub.reset.offset.exclusive";
inline constexpr std::string_view kAttributeLiteResetAtUnsubscribe =
    "lite.sub.reset.offset.unsubscribe";
inline constexpr std::string_view kAttributeLiteQuota = "lite.sub.client.quota";
inline constexpr std::string_view kAttributeLiteWildcard = "lite.sub.wildcard";
inline constexpr int64_t kLongestLiteExpirationMinutes = 43'200;

// Apache: TopicAttributes. dedup.window and flush.disk.type are ours.
inline const KnownAttribute kTopicAttributes[] = {
    {kAttributeQueueType, AttributeKind::kOneOf, {"SimpleCQ", kQueueTypeBatch}},
    {kAttributeCleanupPolicy, AttributeKind::kOneOf, {"DELETE", kCleanupPolicyCompaction}},
    {kAttributeMessageType,
     AttributeKind::kOneOf,
     {"UNSPECIFIED", "NORMAL", "FIFO", "DELAY", "TRANSACTION", "MIXED", "LITE", "PRIORITY"}},
    {kAttributeReserveTime, AttributeKind::kHours, {}},
    {kAttributeDedupWindow, AttributeKind::kSeconds, {}},
    {kAttributeFlushDiskType, AttributeKind::kOneOf, {"ASYNC_FLUSH"}},
    {kAttributeLiteExpiration, AttributeKind::kNumber, {}}};

// Apache: SubscriptionGroupAttributes, LiteSubscription…. keep.unread.messages is ours.
inline const KnownAttribute kGroupAttributes[] = {
    {"priority.factor", AttributeKind::kNumber, {}, false},
    {kAttributeKeepUnread, AttributeKind::kOneOf, {"true", "false"}},
    {kAttributeLiteBindTopic, AttributeKind::kText, {}},
    {kAttributeLiteModel, AttributeKind::kOneOf, {"Shared", "Exclusive"}},
    {kAttributeLiteResetAtTakeover, AttributeKind::kOneOf, {"true", "false"}},
    {kAttributeLiteResetAtUnsubscribe, AttributeKind::kOneOf, {"true", "false"}},
    {kAttributeLiteQuota, AttributeKind::kNumber, {}},
    {kAttributeLiteWildcard, AttributeKind::kText, {}},
    {"lite.sub.client.max.event.cnt", AttributeKind::kNumber, {}, false}};

bool CanBe(const KnownAttribute& attribute, std::string_view value);
// Such as "a number", for the message about a value that CanBe refuses.
std::string DescribeValues(const KnownAttribute& attribute);

// What attributes say. A time that is absent, malformed or not positive is 0: it is turned off.
using Attributes = std::map<std::string, std::string>;
milliseconds ReserveTimeOf(const Attributes& topic);
milliseconds DedupWindowOf(const Attributes& topic);
minutes LiteExpirationOf(const Attributes& topic);
bool IsFifoTopic(const Attributes& topic);
bool IsLiteParent(const Attributes& topic);
bool OptsOutOfSyncFlush(const Attributes& topic);
bool OptsOutOfKeeping(const Attributes& group);

// The attributes of a consumer group for lite topics.
struct LiteGroup {
  static constexpr int64_t kDefaultQuota = 2000;

  // Empty: the group is bound to no parent topic.
  static std::optional<LiteGroup> Of(const Attributes& group);

  std::string parent;
  bool is_exclusive = false;
  bool is_wildcard = false;
  bool resets_at_takeover = false;
  bool resets_at_unsubscribe = false;
  int64_t quota = kDefaultQuota;  // subscriptions of one client
};

// Whether an operator may give a topic this message.type now. A topic that has such a type from
// elsewhere keeps it. `takes_mixed`: the broker's enableMixedMessageType.
Result<void> CheckNewMessageType(std::string_view type, bool takes_mixed);

}  // namespace rmq::wire
