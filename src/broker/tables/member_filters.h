// MemberFilters keeps the distinct filters with which the members of each consumer group subscribe,
// and so knows which groups differ. A filter stays for a while after its last member has left.
//
// The ClientTable owns it, and tells it of each member. Nothing here suspends. One executor.
// Rules: MEMBERS-1 to MEMBERS-3 in spec/wire/members.md.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "base/time.h"
#include "broker/tables/shares.h"
#include "filter/message_selector.h"
#include "runtime/executor.h"
#include "wire/heartbeat_data.h"

namespace rmq::broker {

// Null stands for a filter that can't be parsed, which selects nothing.
using SelectorPtr = std::shared_ptr<const filter::MessageSelector>;

// Equal for two filters if they have the same tags, or are SQL filters with the same text.
struct FilterKey {
  bool is_sql = false;
  std::string expression;  // Tags are sorted, and joined by " || ".

  static FilterKey Of(std::string_view type, std::string_view expression);
  static FilterKey Of(const wire::SubscriptionData& subscription);
  auto operator<=>(const FilterKey&) const = default;
};

// Null if it can't be parsed.
SelectorPtr ParseFilter(const FilterKey& key);

struct MemberSubscription {
  wire::SubscriptionData data;
  FilterKey key;
};
// What one heartbeat has named, by topic.
using MemberSubscriptions = std::map<std::string, MemberSubscription, std::less<>>;

// MEMBERS-6: the id of the set that a member with these subscriptions belongs to.
int64_t SetIdOf(const MemberSubscriptions& subscriptions);
// A consumer group with more sets has one reader for each queue.
inline constexpr size_t kMostSets = 8;

struct KnownSet {
  std::vector<SetFilter> filters;  // by topic
  uint64_t number = 0;             // An older set has a smaller one.
  int64_t member_count = 0;
  std::optional<Tick> left_at;  // It has had members, and has none now.
  bool reads_retries = false;
  // It reads light queues or dead letters, whose retries name a topic that it need not subscribe
  // to.
  bool takes_any_retry = false;
};

struct KnownFilter {
  wire::SubscriptionData subscription;  // as the first of its members has named it
  SelectorPtr selector;
  int64_t member_count = 0;
  std::optional<Tick> left_at;         // It has had members, and has none now.
  bool is_recorded = false;            // This broker is a replica, and its master knows the filter.
  bool has_class_filter_mode = false;  // A member has pulled with it at Filter Servers.
  Tick popped_at;        // or when the topic's filters have changed, if that was later
  bool is_idle = false;  // MEMBERS-15
};

struct TopicFilters {
  std::map<FilterKey, KnownFilter> filters;  // never empty
  int64_t member_count = 0;
  // A filter has gone without a grace time. Messages that have waited for it still get one.
  std::optional<Tick> replaced_at;
  bool is_shared = true;  // False for retry topics and light queues, which never differ.

  [[nodiscard]] bool differs() const { return is_shared && filters.size() > 1; }
};

struct GroupFilters {
  std::map<std::string, TopicFilters, std::less<>> topics;
  std::map<int64_t, KnownSet> sets;  // by id
  int64_t member_count = 0;          // that have named their subscriptions
  bool broadcasts = false;
  uint64_t version = 0;

  // Null: no filter is known.
  [[nodiscard]] const TopicFilters* Find(std::string_view topic) const;
  [[nodiscard]] bool DiffersIn(std::string_view topic) const;
  [[nodiscard]] bool TakesAnyRetry() const;
  [[nodiscard]] bool IsLackedBySome(const TopicFilters& topic) const {
    return topic.is_shared && topic.member_count < member_count;
  }
};

class MemberFilters {
 public:
  using Groups = std::map<std::string, GroupFilters, std::less<>>;
  using DifferingGroups = std::map<std::string, const GroupFilters*, std::less<>>;
  // MEMBERS-17: by consumer group and topic, the messages that wait for a set that is away.
  using OwedCounts = std::map<std::string, std::map<std::string, int64_t>, std::less<>>;
  // The consumer group, topic and queue id of each queue that waits before such a message.
  using BlockedQueues = std::set<std::tuple<std::string, std::string, int32_t>>;
  enum class Change : uint8_t { kCameOrWent, kBecameIdle };
  // Called when that has happened to a filter of a topic. It must change nothing here.
  using Changed = std::function<void(std::string_view group, std::string_view topic, Change)>;
  // How a member has ended its subscriptions.
  enum class End : uint8_t { kChanged, kUnregistered, kDisconnected };
  struct Timeouts {
    milliseconds grace{};
    milliseconds grace_without_members{};
    milliseconds idle{};
  };

  explicit MemberFilters(runtime::Executor& executor) : executor_(executor) {}
  void OnChange(Changed changed) { changed_ = std::move(changed); }

  // A member names `now` in place of `before`. Either may be null.
  void Replace(const std::string& group, bool broadcasts, const MemberSubscriptions* before,
               const MemberSubscriptions* now, End end);

  // At a replica: the filters that the master has recorded for the group.
  void SetRecorded(const wire::ConsumerData& recorded);
  // `are_inherited`: this broker becomes the master, and gives them their grace time.
  void EndRecorded(bool are_inherited);
  // Lets the grace time of each filter without a member have begun `waited(…)` ago.
  using Waited = std::function<nanoseconds(const std::string& group, const std::string& topic,
                                           const FilterKey& key)>;
  void Backdate(const Waited& waited);

  void NotePop(std::string_view group, std::string_view topic, const FilterKey& key);
  // Forgets the filters whose grace time is over, and finds those that have become idle.
  void Expire(const Timeouts& timeouts);

  [[nodiscard]] const GroupFilters* Find(std::string_view group) const;
  // Null unless the group differs. It costs next to nothing while no group does.
  [[nodiscard]] const GroupFilters* FindDiffering(std::string_view group) const {
    return differing_.empty() ? nullptr : LookUpDiffering(group);
  }
  [[nodiscard]] const DifferingGroups& differing() const { return differing_; }
  // Another number after each change of the group's members or filters.
  [[nodiscard]] uint64_t VersionOf(std::string_view group) const;

  // A master fills these for the reports.
  OwedCounts& owed_counts() { return owed_counts_; }
  BlockedQueues& blocked_queues() { return blocked_queues_; }

 private:
  [[nodiscard]] const GroupFilters* LookUpDiffering(std::string_view group) const;
  KnownFilter& Learn(Groups::iterator group, const wire::SubscriptionData& subscription,
                     const FilterKey& key);
  void JoinSet(Groups::iterator group, const MemberSubscriptions& subscriptions);
  void LeaveSet(GroupFilters& group, const MemberSubscriptions& subscriptions, bool has_grace);
  void Release(GroupFilters& group, const MemberSubscription& subscription, bool has_grace);
  void Tidy(Groups::iterator group);
  void Tell(Groups::iterator group, const std::string& topic, TopicFilters& filters);

  runtime::Executor& executor_;
  Changed changed_;
  Groups groups_;
  DifferingGroups differing_;
  std::set<std::string> with_grace_;  // the groups that have a filter in its grace time
  uint64_t version_ = 0;
  OwedCounts owed_counts_;
  BlockedQueues blocked_queues_;
};

}  // namespace rmq::broker
