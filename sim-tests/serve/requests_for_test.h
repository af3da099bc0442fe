// The requests of a client with one topic, one queue and one consumer group.
#pragma once

#include <fmt/format.h>

#include "wire/checksum.h"
#include "wire/client_headers.h"
#include "wire/message.h"
#include "wire/offset_headers.h"
#include "wire/pull_headers.h"
#include "wire/send_headers.h"

namespace rmq::simtest {

inline constexpr const char* kServedTopic = "orders";
inline constexpr const char* kServedGroup = "billing";

inline std::string PropertiesWith(std::string_view id, std::string_view keys = {}) {
  return fmt::format("UNIQ_KEY\1{}\2", id) + (keys.empty() ? "" : fmt::format("KEYS\1{}\2", keys));
}

inline std::string StoredRecord(std::string_view id, std::string_view body, int64_t queue_offset,
                                int64_t log_offset, std::string_view more_properties = {}) {
  const std::string properties = PropertiesWith(id).append(more_properties);
  const wire::MessageToStore message{.topic = kServedTopic,
                                     .body = AsBytes(body),
                                     .properties = properties,
                                     .body_crc = wire::MessageBodyCrc(AsBytes(body)),
                                     .queue_offset = QueueOffset{queue_offset},
                                     .physical_offset = CommitLogOffset{log_offset}};
  std::string record(wire::StoredMessageSize(message), '\0');
  wire::EncodeStoredMessage(message, std::as_writable_bytes(std::span(record)));
  return record;
}

inline wire::RemotingCommand SendRequest(std::string_view id, std::string_view body,
                                         std::string_view keys = {}) {
  wire::RemotingCommand request = wire::MakeRequest(wire::RequestCode::kSendMessageV2);
  wire::EncodeSendMessageHeader({.producer_group = "shop",
                                 .topic = kServedTopic,
                                 .default_topic = "TBW102",
                                 .default_topic_queue_nums = 1,
                                 .properties = PropertiesWith(id, keys)},
                                request.ext_fields);
  request.body = Bytes::Copy(body);
  return request;
}

inline wire::RemotingCommand PullRequest(int64_t offset, bool commits = false) {
  return wire::MakeRequest(
      wire::RequestCode::kPullMessage,
      wire::PullMessageRequestHeader{
          .consumer_group = kServedGroup,
          .topic = kServedTopic,
          .queue_offset = offset,
          .max_msg_nums = 32,
          .sys_flag = wire::kPullHasSubscriptionFlag | (commits ? wire::kPullCommitsFlag : 0),
          .commit_offset = offset,
          .subscription = "*",
          .expression_type = "TAG"});
}

inline wire::RemotingCommand CommitRequest(int64_t offset) {
  return wire::MakeRequest(
      wire::RequestCode::kUpdateConsumerOffset,
      wire::UpdateConsumerOffsetRequestHeader{
          .consumer_group = kServedGroup, .topic = kServedTopic, .commit_offset = offset});
}

inline wire::RemotingCommand LeaveRequest() {
  return wire::MakeRequest(
      wire::RequestCode::kUnregisterClient,
      wire::UnregisterClientRequestHeader{.client_id = "one", .consumer_group = kServedGroup});
}

}  // namespace rmq::simtest
