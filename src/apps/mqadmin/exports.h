// Reads the file of updateTopicList and updateSubGroupList: a list of beans, or what exportMetadata
// has written (CLUSTER-FILE-15). kInvalidArgument names the file, which is that of -f.
#pragma once

#include <vector>

#include "apps/mqadmin/session.h"

namespace rmq::mqadmin {

Result<std::vector<wire::TopicConfig>> ReadTopicList(Context& ctx, Session& session);
Result<std::vector<wire::SubscriptionGroupConfig>> ReadGroupList(Context& ctx, Session& session);

}  // namespace rmq::mqadmin
