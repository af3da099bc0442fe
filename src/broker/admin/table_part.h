// A part of the topics or groups: tools of 5.4 and later ask for one after the other, in the order
// of names, since all may be more than a frame holds (BROKER-ADMIN-6).
#pragma once

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <map>
#include <optional>
#include <string>

#include "broker/config/broker_config.h"
#include "runtime/steps.h"
#include "wire/data_version.h"
#include "wire/json_bean.h"

namespace rmq::broker {

struct TablePart {
  int32_t begin = 0;            // topicSeq, groupSeq
  std::optional<int32_t> most;  // maxTopicNum, maxGroupNum
  std::string data_version;     // of the part before, as JSON
};

// Copies what `part` asks for from `table`, in steps, and everything without a part. It begins anew
// if the table has changed since the part before. Returns the data version for the response.
template <typename Table, typename Value>
Result<wire::DataVersion> CopyPart(Context& ctx, const Table& table,
                                   const wire::DataVersion& version,
                                   const std::optional<TablePart>& part, const BrokerConfig& config,
                                   std::map<std::string, Value>& copy) {
  const wire::DataVersion before = version;
  std::ptrdiff_t begin = 0;
  std::ptrdiff_t end = PTRDIFF_MAX;
  if (part.has_value()) {
    const auto seen = wire::FromJson<wire::DataVersion>(part->data_version);
    const bool goes_on = seen.has_value() && *seen == version;
    const auto size = std::ssize(table);
    begin = std::clamp<std::ptrdiff_t>(goes_on ? part->begin : 0, 0, size);
    const int32_t most = std::clamp(part->most.value_or(INT32_MAX), 1, config.split_metadata_size);
    // Java's tools take one that is left for none.
    if (size - begin > most + 1) end = begin + most;
  }
  std::ptrdiff_t index = 0;
  RMQ_TRY(ForEachInSteps(ctx, table, [&](const std::string& name, const Value& value) {
    if (index >= begin && index < end) copy.emplace_hint(copy.end(), name, value);
    ++index;
  }));
  // After a change during the copy, either version makes its reader ask again.
  return begin == 0 ? before : version;
}

}  // namespace rmq::broker
