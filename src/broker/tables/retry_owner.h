// `%RETRY%g_t` is the retry topic of the group g_t, and also the pop retry topic of the group g for
// the topic t. Pops and rights decide by this one rule whose it is (POP-17, ACCESS-30).
#pragma once

#include <algorithm>
#include <string_view>

#include "broker/tables/metadata.h"
#include "wire/name_rules.h"

namespace rmq::broker {

// A send to `%RETRY%g_t` may have made a group g_t that has never consumed, and so has no retries.
// REQUIRES: wire::IsRetryTopic(retry_topic).
inline bool IsOfAConsumingGroup(Metadata& metadata, std::string_view retry_topic) {
  const std::string_view group = retry_topic.substr(wire::kRetryTopicPrefix.size());
  if (metadata.groups().FindAdmitted(group) == nullptr) return false;
  return metadata.clients().FindSubscribers(group) != nullptr ||
         metadata.cursors().HasOffsets(group);
}

}  // namespace rmq::broker
