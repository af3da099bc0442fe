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
#include "wire/data_version.h"
#include "wire/json_bean.h"

namespace rmq::broker {

struct TablePart {
  int32_t begin = 0;            // topicSeq, groupSeq
  std::optional<int32_t> most;  // maxTopicNum, maxGroupNum
  std::string data_version;     // of the part before, as JSON
};

// Leaves of `table`, which has `version`, what `part` asks for. Begins anew if the table has
// changed since the part before.
template <typename Value>
void KeepPart(std::map<std::string, Value>& table, const wire::DataVersion& version,
              const TablePart& part, const BrokerConfig& config) {
  const auto seen = wire::FromJson<wire::DataVersion>(part.data_version);
  const bool goes_on = seen.has_value() && *seen == version;
  const auto size = std::ssize(table);
  const auto begin = std::clamp<std::ptrdiff_t>(goes_on ? part.begin : 0, 0, size);
  const int32_t most = std::clamp(part.most.value_or(INT32_MAX), 1, config.split_metadata_size);
  // Java's tools take one that is left for none.
  const auto end = size - begin <= most + 1 ? size : begin + most;
  table.erase(std::next(table.begin(), end), table.end());
  table.erase(table.begin(), std::next(table.begin(), begin));
}

}  // namespace rmq::broker
