// A history is what clients did to a real cluster, one event a line, in the order in which they
// learned of them:
//
//   began p1#17
//   acked p1#17 broker-a 3 1204 998231        broker, queue, queue offset, CommitLog offset
//   failed p1#18                              answered: not stored
//   handled orderly p1#17 broker-a 3 1204     by a group's listener, with success
//   committed orderly broker-a 3 1205         says the broker
//   cut broker-a                              power; what it had not synced may be lost
//
// A send that began and has no second line ended without an answer. record_history writes it,
// judge_history reads it and asks the Oracle of the simulator tests. Who cuts the power writes that
// line, before the broker comes back.
#pragma once

#include <istream>
#include <string>

#include "base/ids.h"
#include "base/result.h"
#include "harness/checkers/oracle.h"

namespace rmq::simtest {

// The groups that there are. Only the second one is promised an order.
inline constexpr const char* kConcurrentGroup = "concurrent";
inline constexpr const char* kOrderlyGroup = "orderly";

std::string BeganLine(const MessageId& id);
std::string AckedLine(const MessageId& id, const MessageQueue& queue, int64_t queue_offset,
                      int64_t commit_log_offset);
std::string FailedLine(const MessageId& id);
std::string HandledLine(const std::string& group, const MessageId& id, const MessageQueue& queue,
                        int64_t queue_offset);
std::string CommittedLine(const std::string& group, const MessageQueue& queue, int64_t offset);

// Tells the oracle everything. kCorruption names the line that is none of these.
Result<void> TellHistory(std::istream& lines, const std::string& topic, Oracle& oracle);

}  // namespace rmq::simtest
