// What a broker takes into its tables of topics, groups and users, beyond name_rules.h. A tool
// checks by the same rules before it changes anything. Pure; any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <optional>
#include <span>
#include <string_view>

#include "base/result.h"
#include "wire/topic_config.h"

namespace rmq::wire {

// More would make every list of a topic's queues a burden; Apache sets no bound.
inline constexpr int32_t kMaxQueuesOfTopic = 100'000;
inline constexpr size_t kLongestUserText = 256;  // of a name, and of a password
inline constexpr size_t kMostUsers = 100'000;
inline constexpr size_t kMostAclBytes = 256 << 10;  // of one user's policies, as JSON

// In the answer to AUTH_LIST_USER: the user that only the configuration changes. Apache's
// brokers and ours up to 0.3 leave it out.
inline constexpr std::string_view kInnerUserField = "innerUser";

Result<void> ValidateUser(std::string_view name);

enum class AttributeKind : uint8_t { kText, kNumber, kOneOf };

struct KnownAttribute {
  std::string_view key;
  AttributeKind kind = AttributeKind::kText;
  std::initializer_list<std::string_view> values;  // kOneOf
  bool has_effect = true;                          // false: it is only stored
};

inline constexpr std::string_view kAttributeMessageType = "message.type";
inline constexpr std::string_view kAttributeReserveTime = "reserve.time";

// Apache: TopicAttributes.
inline const KnownAttribute kTopicAttributes[] = {
    {kAttributeQueueType, AttributeKind::kOneOf, {"SimpleCQ", kQueueTypeBatch}},
    {kAttributeCleanupPolicy, AttributeKind::kOneOf, {"DELETE", kCleanupPolicyCompaction}},
    {kAttributeMessageType,
     AttributeKind::kOneOf,
     {"UNSPECIFIED", "NORMAL", "FIFO", "DELAY", "TRANSACTION", "MIXED", "LITE", "PRIORITY"}},
    {kAttributeReserveTime, AttributeKind::kNumber, {}},
    {"lite.topic.expiration", AttributeKind::kNumber, {}, false}};

// Apache: SubscriptionGroupAttributes, LiteSubscription….
inline const KnownAttribute kGroupAttributes[] = {
    {"priority.factor", AttributeKind::kNumber, {}, false},
    {"lite.bind.topic", AttributeKind::kText, {}, false},
    {"lite.sub.model", AttributeKind::kOneOf, {"Shared", "Exclusive"}, false},
    {"lite.sub.reset.offset.exclusive", AttributeKind::kOneOf, {"true", "false"}, false},
    {"lite.sub.reset.offset.unsubscribe", AttributeKind::kOneOf, {"true", "false"}, false},
    {"lite.sub.client.quota", AttributeKind::kNumber, {}, false},
    {"lite.sub.client.max.event.cnt", AttributeKind::kNumber, {}, false}};

std::optional<int64_t> NumberOfAttribute(std::string_view value);
bool CanBe(const KnownAttribute& attribute, std::string_view value);

// Whether an operator may give a topic this message.type now. A topic that has such a type from
// elsewhere keeps it. `takes_mixed`: the broker's enableMixedMessageType.
Result<void> CheckNewMessageType(std::string_view type, bool takes_mixed);

}  // namespace rmq::wire
