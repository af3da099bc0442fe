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

void Subscriptions::Requested(const Exchange& call) {
  if (call.code() == wire::RequestCode::kHeartBeat) return HeartbeatRequested(call);
  const auto field = [&](std::string_view name) { return TextField(call.request, name); };
  const bool is_pop = call.code() == wire::RequestCode::kPopMessage;
  const bool is_pull = call.code() == wire::RequestCode::kPullMessage ||
                       call.code() == wire::RequestCode::kLitePullMessage;
  if (!is_pop &&
      !(is_pull && (NumberField(call.request, "sysFlag") & wire::kPullHasSubscriptionFlag) != 0))
    return;
  const ParsedFilter* const filter =
      is_pop ? parsed_.Parse(field("expType"), field("exp"))
             : parsed_.Parse(field("expressionType"), field("subscription"));
  if (filter != nullptr) varieties_[field("consumerGroup")].filters[field("topic")].insert(filter);
}

bool Subscriptions::HaveDiffered(const std::string& group, const std::string& topic) const {
  const auto variety = varieties_.find(group);
  if (variety == varieties_.end()) return false;
  const bool is_retry = wire::IsRetryTopic(topic);
  return (is_retry && variety->second.topic_sets.size() > 1) ||
         std::ranges::any_of(variety->second.filters, [&](const auto& of_topic) {
           return (is_retry || of_topic.first == topic) && of_topic.second.size() > 1;
         });
}

void Subscriptions::HeartbeatRequested(const Exchange& call) {
  const auto heartbeat = wire::FromJson<wire::HeartbeatData>(call.request.body);
  if (!heartbeat.has_value()) return;
  for (const wire::ConsumerData& consumer : heartbeat->consumer_data_set) {
    Variety& variety = varieties_[consumer.group_name];
    std::set<std::string> topics;
    for (const wire::SubscriptionData& one : consumer.subscription_data_set) {
      const std::string type(one.class_filter_mode ? filter::kSqlType : one.expression_type);
      int64_t& version = named_[{consumer.group_name, one.topic}][{type, one.sub_string}];
      version = std::max(version, one.sub_version);
      const ParsedFilter* const filter = parsed_.Parse(type, one.sub_string);
      if (filter == nullptr || wire::IsRetryTopic(one.topic)) continue;
      topics.insert(one.topic);
      variety.filters[one.topic].insert(filter);
    }
    if (!heartbeat->without_sub) variety.topic_sets.insert(std::move(topics));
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
