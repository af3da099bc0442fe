// A message of a gRPC producer, checked and put as a broker takes it (PROXY-8). Pure.
#pragma once

#include <string>
#include <string_view>

#include "proxy/protocol.h"
#include "proxy/proxy_config.h"

namespace rmq::proxy {

struct CheckedMessage {
  std::string id;
  v2::MessageType type = v2::NORMAL;
  std::string message_group;  // or its lite topic: either one chooses the queue
  std::string properties;
  Bytes body;
  int32_t sys_flag = 0;
  WallTime born_time;
};

// `peer` is the born host of a message that names none.
Outcome<CheckedMessage> CheckMessage(const v2::Message& message, const ProxyConfig& config,
                                     WallTime now, std::string_view peer);

// The bytes of an encoded SendMessageRequest that are no bodies. They grow much when it is parsed.
size_t BytesBesideBodies(std::string_view request);

// The queue of a message group among `queue_count`, as Apache's proxy chooses it (PROXY-9).
// REQUIRES: queue_count > 0.
int64_t QueueOfMessageGroup(std::string_view message_group, int64_t queue_count);

}  // namespace rmq::proxy
