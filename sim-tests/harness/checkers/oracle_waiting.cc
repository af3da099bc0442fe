// What the Oracle checks of messages that wait at their broker until their time has come: I9.
#include <fmt/format.h>

#include <algorithm>
#include <iterator>

#include "harness/checkers/oracle.h"
#include "wire/name_rules.h"

namespace rmq::simtest {

void Oracle::HandlingBegan(const MessageId& id, Tick now, nanoseconds doubt) {
  const std::optional<Number> number = names_.Find(id);
  if (!number.has_value() || sends_[*number].not_before == Tick{}) return;
  const Send& send = sends_[*number];
  if (now >= send.not_before ||
      Excuses(Promise::kOnTime,
              {.record = id, .time_error = send.not_before - now, .clock_doubt = doubt})) {
    return;
  }
  Report("I9", fmt::format("'{}' came {} ms before its delay was over", id,
                           (send.not_before - now).count() / 1'000'000));
}

void Oracle::CheckCameOnce(const std::map<MessageQueue, QueueContents>& contents) {
  std::set<std::string> expired;  // brokers that may have removed what waited, but not what came
  for (const auto& [queue, held] : contents) {
    if (queue.topic == wire::kScheduleTopic && held.min > 0) expired.insert(queue.broker_name);
  }
  std::vector<WaitingMessage> waited;
  std::vector<WaitingMessage> came;
  for (const auto& [queue, held] : contents) {
    for (const WaitingMessage& message : held.waited) {
      if (queue.topic != wire::kScheduleTopic) {
        came.push_back(message);
      } else if (contents.contains(message.second)) {
        waited.push_back(message);
      }
    }
  }
  std::ranges::sort(waited);
  std::ranges::sort(came);
  std::vector<WaitingMessage> differ;
  std::ranges::set_difference(waited, came, std::back_inserter(differ));
  for (const auto& [id, queue] : differ) {
    const Number number = NumberOf(id);
    const Send& send = sends_[number];
    // Of a message that was sent twice, the known offset may be that of the copy which is left.
    const bool has_come = send.home != nullptr && send.home->first == queue &&
                          IsOfThisLife(send, queue) &&
                          !std::ranges::binary_search(came, WaitingMessage(id, queue));
    Subject subject = SubjectOf(number, queue, has_come ? send.home_offset : -1);
    subject.is_behind_cut = false;  // The record that waits is there.
    if (Excuses(Promise::kKept, subject)) continue;
    Report("I9", fmt::format("'{}' has waited for {} and did not come", id, ToString(queue)));
  }
  differ.clear();
  std::ranges::set_difference(came, waited, std::back_inserter(differ));
  for (const auto& [id, queue] : differ) {
    if (expired.contains(queue.broker_name)) Expires(id, std::string(wire::kScheduleTopic));
    if (Excuses(Promise::kOnce, {.record = id, .topic = std::string(wire::kScheduleTopic)}))
      continue;
    Report("I9", fmt::format("'{}' came to {} more often than it was stored", id, ToString(queue)));
  }
}

}  // namespace rmq::simtest
