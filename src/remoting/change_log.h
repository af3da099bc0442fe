// The log line that says who has changed what (ACCESS-42, ACCESS-43). Pure.
#pragma once

#include <string>

#include "remoting/dispatcher.h"

namespace rmq::remoting {

// Whether `request`, whose row has `subject`, is an operator's change.
bool IsOperatorChange(const Request& request, const Subject& subject);

// "DELETE_TOPIC_IN_BROKER topic orders by User:ann at 10.0.0.7:50210"
std::string DescribeChange(const Request& request, const Subject& subject);

}  // namespace rmq::remoting
