#include "harness/model/subscriptions.h"

#include <algorithm>

#include "wire/heartbeat_data.h"
#include "wire/json_bean.h"
#include "wire/name_rules.h"
#include "wire/pull_headers.h"

namespace rmq::simtest {

bool PossibleFilters::AllSelect(std::string_view properties) const {
  return !filters_.empty() &&
         std::ranges::all_of(filters_, [&](const auto* one) { return one->Selects(properties); });
}

bool PossibleFilters::AllReject(std::string_view properties) const {
  return !filters_.empty() && std::ranges::none_of(filters_, [&](const auto* one) {
    return one->MayReturn(properties);
  });
}

bool Subscriptions::HaveDiffered(const std::string& group) const {
  const auto sets = sets_.find(group);
  return sets != sets_.end() && sets->second.size() > 1;
}

int64_t Subscriptions::CountSelecting(const std::string& group, const std::string& topic,
                                      std::string_view properties) const {
  const auto sets = sets_.find(group);
  if (sets == sets_.end()) return 0;
  return std::ranges::count_if(sets->second, [&](const SetOfFilters& set) {
    return set.contains(topic) && set.at(topic)->Selects(properties);
  });
}

void Subscriptions::Requested(const Exchange& call) {
  if (call.code() != wire::RequestCode::kHeartBeat) return;
  const auto heartbeat = wire::FromJson<wire::HeartbeatData>(call.request.body);
  if (!heartbeat.has_value()) return;
  for (const wire::ConsumerData& consumer : heartbeat->consumer_data_set) {
    SetOfFilters set;
    for (const wire::SubscriptionData& one : consumer.subscription_data_set) {
      const std::string type(one.class_filter_mode ? filter::kSqlType : one.expression_type);
      int64_t& version = named_[{consumer.group_name, one.topic}][{type, one.sub_string}];
      version = std::max(version, one.sub_version);
      const ParsedFilter* const filter = parsed_.Parse(type, one.sub_string);
      if (filter != nullptr && !wire::IsRetryTopic(one.topic)) set[one.topic] = filter;
    }
    std::vector<SetOfFilters>& sets = sets_[consumer.group_name];
    if (!heartbeat->without_sub && !std::ranges::contains(sets, set))
      sets.push_back(std::move(set));
  }
}

PossibleFilters Subscriptions::OfPull(const wire::RemotingCommand& pull) {
  PossibleFilters filters;
  if ((NumberField(pull, "sysFlag") & wire::kPullHasSubscriptionFlag) != 0) {
    filters.Add(parsed_.Parse(TextField(pull, "expressionType"), TextField(pull, "subscription")));
    return filters;
  }
  for (const auto& [named, version] :
       named_[{TextField(pull, "consumerGroup"), TextField(pull, "topic")}]) {
    if (version >= NumberField(pull, "subVersion"))
      filters.Add(parsed_.Parse(named.first, named.second));
  }
  return filters;
}

PossibleFilters Subscriptions::OfPop(const wire::RemotingCommand& pop) {
  PossibleFilters filters;
  filters.Add(parsed_.Parse(TextField(pop, "expType"), TextField(pop, "exp")));
  return filters;
}

}  // namespace rmq::simtest
