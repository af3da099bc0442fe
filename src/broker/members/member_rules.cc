#include "broker/members/member_rules.h"

#include <fmt/format.h>

#include <string>

#include "base/marks.h"

namespace rmq::broker {

bool ConsumesInOrder(Metadata& metadata, std::string_view group) {
  const wire::SubscriptionGroupConfig* settings = metadata.groups().FindAdmitted(group);
  return (settings != nullptr && settings->consume_message_orderly) ||
         metadata.queue_locks().AnyHeldRecently(group);
}

bool ReadsInSets(Metadata& metadata, std::string_view group) {
  constexpr size_t kJsonSizeOfAFilter = 50;
  if (ConsumesInOrder(metadata, group)) return false;
  const GroupFilters* known = metadata.clients().filters().Find(group);
  if (known == nullptr) return true;
  // The shares of a retry queue have all filters, and must fit into a record.
  size_t size = 0;
  for (const auto& [id, set] : known->sets) {
    for (const SetFilter& filter : set.filters) {
      size += kJsonSizeOfAFilter + filter.topic.size() + filter.expression.size();
    }
  }
  return known->sets.size() <= kMostSets && size <= metadata.log().max_change_size() / 2;
}

std::vector<std::string> MembersToDivideAmong(Metadata& metadata, std::string_view name,
                                              const ConsumerGroup& group, uint64_t connection) {
  const ClientTable& clients = metadata.clients();
  const GroupFilters* differing = clients.filters().FindDiffering(name);
  const ClientChannel* asker = clients.FindMemberOver(name, connection);
  if (differing == nullptr || differing->broadcasts || asker == nullptr ||
      asker->subscriptions == nullptr || !ReadsInSets(metadata, name)) {
    return group.MemberIds();
  }
  return group.MemberIds(asker->set);
}

bool DiffersFromKnownFilter(const GroupFilters* group, std::string_view topic,
                            std::string_view type, std::string_view expression) {
  const TopicFilters* of_topic = group == nullptr ? nullptr : group->Find(topic);
  if (of_topic == nullptr || group->broadcasts || !of_topic->is_shared) return false;
  const auto& [key, known] = *of_topic->filters.begin();
  // Java's pull consumer names "*" with the version 0, whatever it pulls with.
  if (known.subscription.sub_version == 0) return false;
  return expression != known.subscription.sub_string && FilterKey::Of(type, expression) != key;
}

void ReportUnselected(DroppedMessages& dropped, std::string_view group, std::string_view topic,
                      std::string_view properties) {
  RMQ_REACHED("broker: no member selects an owed message any more");
  const std::string detail = fmt::format(
      "it has waited for a member of consumer group {} whose filter selects it, and none is left",
      group);
  dropped.Report(DropReason::kNoMemberSelects,
                 {.topic = topic, .properties = properties, .detail = detail});
}

}  // namespace rmq::broker
