#include "broker/members/differences.h"

#include <algorithm>
#include <map>
#include <ranges>
#include <set>
#include <string>

namespace rmq::broker {
namespace {

// The members of one client id count once.
void ListMember(const std::string& client_id, std::string& last, int64_t& count,
                std::vector<std::string>& listed) {
  if (count > 0 && last == client_id) return;
  last = client_id;
  ++count;
  if (listed.size() < wire::kMostListedMembers) listed.push_back(client_id);
}

void DescribeMembers(const ConsumerGroup* online, const TopicFilters& topic,
                     wire::TopicDifference& difference) {
  std::map<FilterKey, std::pair<wire::FilterOfMembers, std::string>> filters;
  for (const auto& [key, known] : topic.filters) {
    filters[key].first = {
        .expression = key.expression,
        .expression_type = std::string(key.is_sql ? filter::kSqlType : filter::kTagType)};
  }
  std::string last_unsubscribed;
  const Members none;
  for (const auto& [client_id, member] : online == nullptr ? none : online->members) {
    if (member.subscriptions == nullptr) continue;
    const auto own = member.subscriptions->find(difference.topic);
    if (own == member.subscriptions->end()) {
      ListMember(client_id, last_unsubscribed, difference.unsubscribed_count,
                 difference.unsubscribed_client_ids);
    } else {
      auto& [filter, last] = filters.at(own->second.key);
      ListMember(client_id, last, filter.member_count, filter.client_ids);
    }
  }
  for (auto& [key, filter] : filters) difference.filters.push_back(std::move(filter.first));
}

// The entries of `table` that belong to `group`.
template <typename Table>
auto EntriesOfGroup(const Table& table, std::string_view group) {
  return std::ranges::subrange(table.lower_bound({std::string(group), "", INT32_MIN}),
                               table.end()) |
         std::views::take_while([group](const auto& entry) { return entry.first.group == group; });
}

int64_t CountRejectedByPops(const PopLeases& leases, std::string_view group,
                            std::string_view topic) {
  const auto queues = leases.all().find(OffsetKey(topic, group));
  if (queues == leases.all().end()) return 0;
  int64_t count = 0;
  for (const auto& [id, queue] : queues->second.by_id) count += queue.rejected_count();
  return count;
}

}  // namespace

std::vector<wire::TopicDifference> DifferencesOf(Metadata& metadata, std::string_view group) {
  const MemberFilters& filters = metadata.clients().filters();
  OwedMessages& owed = metadata.owed();
  const GroupFilters* differing = filters.FindDiffering(group);
  if (differing == nullptr && owed.is_unused()) return {};
  if (differing != nullptr && differing->broadcasts) return {};
  if (metadata.groups().FindLite(group).has_value()) return {};

  std::map<std::string, wire::TopicDifference> by_topic;
  if (differing != nullptr) {
    for (const auto& [name, topic] : differing->topics) {
      if (!topic.differs() && !differing->IsLackedBySome(topic)) continue;
      by_topic[name].owed_count = CountRejectedByPops(metadata.leases(), group, name);
    }
  }
  for (const auto& [queue, offsets] : EntriesOfGroup(owed.rows(), group)) {
    const int64_t count = owed.CountBetween(queue, owed.OffsetOf(queue), INT64_MAX);
    if (count > 0) by_topic[queue.topic].owed_count += count;
  }
  for (const auto& [queue, progress] : EntriesOfGroup(owed.progresses(), group)) {
    if (progress.is_blocked) by_topic[queue.topic].blocked_queue_ids.push_back(queue.queue_id);
  }

  const GroupFilters* known = filters.Find(group);
  std::vector<wire::TopicDifference> differences;
  for (auto& [name, difference] : by_topic) {
    difference.topic = name;
    const TopicFilters* topic = known == nullptr ? nullptr : known->Find(name);
    if (topic != nullptr && topic->is_shared) {
      DescribeMembers(metadata.clients().FindConsumers(group), *topic, difference);
    }
    differences.push_back(std::move(difference));
  }
  return differences;
}

}  // namespace rmq::broker
