// Chooses and reads the messages that a topic has now, queue by queue. No consumer group's offset
// moves (MQADMIN-6).
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "apps/mqadmin/session.h"

namespace rmq::mqadmin {

// The part of a queue that is to be read.
struct QueueRange {
  BrokerNode broker;
  MessageQueue queue;
  QueueOffset begin;
  QueueOffset end;
};

// The flags that choose what is read; empty where a subcommand has none. The end is always -e.
struct ChoiceFlags {
  std::string_view broker_name;
  std::string_view queue_id;
  std::string_view since;
};

// A broker that fails is reported and left out. kNotFound: there is no such topic or broker.
Result<std::vector<QueueRange>> ChooseRanges(Context& ctx, Session& s, const std::string& topic,
                                             ChoiceFlags flags);

// Calls `take` with one slice after the other, none of them empty. A failure is reported.
void ReadRange(Context& ctx, Session& s, const QueueRange& range, const std::string& tags,
               const std::function<void(const client::QueueSlice&)>& take,
               int32_t most_in_a_slice = 32);

}  // namespace rmq::mqadmin
