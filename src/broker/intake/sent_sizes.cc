#include "broker/intake/sent_sizes.h"

#include <fmt/format.h>

#include <utility>

#include "wire/message.h"

namespace rmq::broker {

bool LeavesRoomForCopies(const SentSizes& sizes, const BrokerConfig& config) {
  // A record's fixed fields, the longest topic, and what a copy adds to the properties.
  constexpr size_t kRoomBytes = 512;
  return std::cmp_less_equal(sizes.body_bytes + sizes.properties_bytes + kRoomBytes,
                             config.mapped_file_size_commit_log);
}

std::string WhyPropertiesAreRefused(const SentSizes& sizes) {
  return fmt::format(
      "the message is illegal: its properties have {} bytes, and the limit is {}. The properties "
      "that the broker adds count, and so does a checksum of {} bytes if there is one",
      sizes.properties_bytes, wire::kMaxPropertiesSize, wire::kPropertyCrcSize);
}

std::string WhyRecordIsRefused(const SentSizes& sizes, const BrokerConfig& config) {
  if (std::cmp_greater(sizes.body_bytes, config.max_message_size)) {
    return fmt::format("the message is illegal: its body has {} bytes, and maxMessageSize is {}",
                       sizes.body_bytes, config.max_message_size);
  }
  return fmt::format(
      "the message is illegal: with a body of {} bytes it does not fit into a CommitLog file "
      "(mappedFileSizeCommitLog is {}), or it has the property INNER_NUM",
      sizes.body_bytes, config.mapped_file_size_commit_log);
}

}  // namespace rmq::broker
