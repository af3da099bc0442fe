// Says how the members of a consumer group differ, as its brokers report it. Rule MQADMIN-31.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "apps/mqadmin/output.h"
#include "wire/member_differences.h"

namespace rmq::mqadmin {

using DifferencesByBroker = std::map<std::string, std::vector<wire::TopicDifference>>;

// Null if the broker reports none for the topic.
const wire::TopicDifference* FindDifference(const DifferencesByBroker& differences,
                                            const std::string& broker_name, std::string_view topic);

// Prints a paragraph for each topic. Brokers that know the same members share one.
void PrintDifferences(Output& out, const DifferencesByBroker& differences);

}  // namespace rmq::mqadmin
