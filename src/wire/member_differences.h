// How the members of one consumer group differ, as one broker knows it. Not Apache's. MEMBERS-17.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace rmq::wire {

// A list of members names at most so many of them.
inline constexpr size_t kMostListedMembers = 20;

struct FilterOfMembers {
  std::string expression;  // Tags are sorted, and joined by " || ".
  std::string expression_type = "TAG";
  int64_t member_count = 0;  // 0: its last member has left, and may come back (MEMBERS-2).
  std::vector<std::string> client_ids;
  bool operator==(const FilterOfMembers&) const = default;

  template <typename V>
  void Fields(V& v) {
    v.Field("clientIds", client_ids);
    v.Field("expression", expression);
    v.Field("expressionType", expression_type);
    v.Field("memberCount", member_count);
  }
};

struct TopicDifference {
  std::string topic;  // It may be the retry topic, which has no filters.
  std::vector<FilterOfMembers> filters;
  // The members that do not subscribe to the topic.
  int64_t unsubscribed_count = 0;
  std::vector<std::string> unsubscribed_client_ids;
  // The messages that wait for a member that selects them.
  int64_t owed_count = 0;
  // The queues in which an ordered consumer group waits before such a message (MEMBERS-10).
  std::vector<int32_t> blocked_queue_ids;
  bool operator==(const TopicDifference&) const = default;

  template <typename V>
  void Fields(V& v) {
    v.Field("blockedQueueIds", blocked_queue_ids);
    v.Field("filters", filters);
    v.Field("owedCount", owed_count);
    v.Field("topic", topic);
    v.Field("unsubscribedClientIds", unsubscribed_client_ids);
    v.Field("unsubscribedCount", unsubscribed_count);
  }
};

}  // namespace rmq::wire
