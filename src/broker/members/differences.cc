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

int64_t CountRejectedByPops(const Cursors& cursors, std::string_view group,
                            std::string_view topic) {
  const Cursors::Queues* queues = cursors.Of(group, topic);
  if (queues == nullptr) return 0;
  int64_t count = 0;
  for (const auto& [id, queue] : queues->popped()) count += queue.rejected_count();
  return count;
}

}  // namespace

std::vector<wire::TopicDifference> DifferencesOf(Metadata& metadata, std::string_view group) {
  MemberFilters& filters = metadata.clients().filters();
  const GroupFilters* differing = filters.FindDiffering(group);
  const auto owed = filters.owed_counts().find(group);
  const MemberFilters::BlockedQueues& blocked = filters.blocked_queues();
  if (differing == nullptr && owed == filters.owed_counts().end() && blocked.empty()) return {};
  if (differing != nullptr && differing->broadcasts) return {};
  if (metadata.groups().FindLite(group).has_value()) return {};

  std::map<std::string, wire::TopicDifference> by_topic;
  if (differing != nullptr) {
    for (const auto& [name, topic] : differing->topics) {
      if (!topic.differs() && !differing->IsLackedBySome(topic)) continue;
      by_topic[name].owed_count = CountRejectedByPops(metadata.cursors(), group, name);
    }
  }
  if (owed != filters.owed_counts().end()) {
    for (const auto& [topic, count] : owed->second) {
      if (count > 0) by_topic[topic].owed_count += count;
    }
  }
  for (auto at = blocked.lower_bound({std::string(group), "", INT32_MIN});
       at != blocked.end() && std::get<0>(*at) == group; ++at) {
    by_topic[std::get<1>(*at)].blocked_queue_ids.push_back(std::get<2>(*at));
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
