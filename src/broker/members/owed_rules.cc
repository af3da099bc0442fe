#include "broker/members/owed_rules.h"

#include <fmt/format.h>

#include <string>

#include "base/marks.h"

namespace rmq::broker {

bool ConsumesInOrder(Metadata& metadata, std::string_view group) {
  const wire::SubscriptionGroupConfig* settings = metadata.groups().FindAdmitted(group);
  return (settings != nullptr && settings->consume_message_orderly) ||
         metadata.queue_locks().AnyHeldRecently(group);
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
