// A LitePullConsumer fetches messages ahead and hands them out when you ask. It shares the queues
// of its subscriptions with its group, or reads those that you assign to it.
//
//   auto consumer = rocketmq::LitePullConsumer::Start(*client,
//       {.group = "billing", .subscriptions = {{"orders", "*"}}});
//   while (auto messages = consumer->Poll(std::chrono::seconds(5))) …
//
// Each message comes at least once: what was not committed comes again to its queue's next owner.
// Every function fails with kClosed after Close.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "rocketmq/client.h"
#include "rocketmq/message.h"
#include "rocketmq/push_consumer.h"
#include "rocketmq/result.h"

namespace rocketmq {

namespace internal {
class LitePullConsumerImpl;
}

// Those without a comment mean the same as in PushConsumerOptions.
struct LitePullConsumerOptions {
  std::string group;
  std::map<std::string, std::string> subscriptions;
  std::map<std::string, std::string> conditions;
  bool use_filter_servers = false;
  ConsumeFrom from = ConsumeFrom::kLastOffset;
  Time from_time;
  // A Poll commits what the Polls before it have returned. Else Commit does, and a queue stands
  // still when max_cached_count of its messages are not committed.
  bool auto_commit = true;
  size_t max_cached_count = 1000;
  Allocation allocation = {};
};

class LitePullConsumer {
 public:
  // Errors as PushConsumer::Start.
  static Result<LitePullConsumer> Start(const Client& client, LitePullConsumerOptions options);

  // The next messages, in the order of each queue; none if `timeout` passes. One thread at a time.
  Result<std::vector<MessageExt>> Poll(std::chrono::milliseconds timeout, size_t max_count = 32);
  // What Poll has returned need not come again. Brokers are told within 5 s, and at Close.
  Result<void> Commit();

  // The queues of a topic that can be read. kNotFound: no such topic.
  Result<std::vector<MessageQueue>> FetchQueues(const std::string& topic);
  // From now on these queues, whatever other members do. Subscriptions still choose the messages.
  Result<void> Assign(const std::vector<MessageQueue>& queues);
  // Goes on at `offset`, and commits that. kInvalidArgument: it is negative; kNotFound: the queue
  // has not become this consumer's within 10 s.
  Result<void> Seek(const MessageQueue& queue, int64_t offset);

  // Leaves the group; a Poll under way ends with kClosed. Idempotent. kInvalidArgument: called by a
  // callback. The last handle closes by itself.
  Result<void> Close();

 private:
  explicit LitePullConsumer(std::shared_ptr<internal::LitePullConsumerImpl> impl)
      : impl_(std::move(impl)) {}
  std::shared_ptr<internal::LitePullConsumerImpl> impl_;
};

}  // namespace rocketmq
