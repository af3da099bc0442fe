// What a broker tells operators of a consumer group whose members differ. Rule: MEMBERS-17.
#pragma once

#include <string_view>
#include <vector>

#include "broker/tables/metadata.h"
#include "wire/member_differences.h"

namespace rmq::broker {

// One entry for each topic in which members differ or messages are owed, sorted by topic. It is
// empty for broadcasting and lite consumer groups, whose members differ by design.
std::vector<wire::TopicDifference> DifferencesOf(Metadata& metadata, std::string_view group);

}  // namespace rmq::broker
