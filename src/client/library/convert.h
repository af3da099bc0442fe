// Between the values of the public API and those of the client's core.
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "client/library/namespace.h"
#include "client/message.h"
#include "client/producer/producer.h"
#include "rocketmq/message.h"
#include "rocketmq/producer.h"
#include "rocketmq/result.h"

namespace rocketmq::internal {

Error ToPublic(const rmq::Error& error);
MessageQueue ToPublic(const Namespace& names, const rmq::MessageQueue& queue);
MessageExt ToPublic(const Namespace& names, const rmq::client::MessageExt& message);
std::vector<MessageQueue> ToPublic(const Namespace& names,
                                   const std::vector<rmq::MessageQueue>& queues);
SendResult ToPublic(const Namespace& names, const rmq::client::SendResult& sent);
Result<SendResult> ToPublic(const Namespace& names,
                            const rmq::Result<rmq::client::SendResult>& result);

rmq::MessageQueue ToCore(const Namespace& names, const MessageQueue& queue);
std::vector<rmq::MessageQueue> ToCore(const Namespace& names,
                                      const std::vector<MessageQueue>& queues);
rmq::client::Message ToCore(const Namespace& names, const Message& message);
rmq::client::ProducerOptions ToCore(const Namespace& names, const ProducerOptions& options);
rmq::client::SendOptions ToCore(const Namespace& names, SendOptions options);
rmq::WallTime ToCore(Time time);
// At most a year: for "no limit" programs write milliseconds::max(), to which nothing can be added.
rmq::milliseconds ToCore(std::chrono::milliseconds time);

// What the exception says that is being handled.
std::string ExceptionText();

// A core Result whose value is converted by `convert`.
template <typename T, typename Core, typename Convert>
Result<T> Converted(const rmq::Result<Core>& result, Convert&& convert) {
  if (!result.has_value()) return ToPublic(result.error());
  return convert(*result);
}
inline Result<void> Converted(const rmq::Result<void>& result) {
  if (!result.has_value()) return ToPublic(result.error());
  return {};
}

}  // namespace rocketmq::internal
