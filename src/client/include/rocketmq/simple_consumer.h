// A SimpleConsumer gets messages when you ask, and you acknowledge each one. It owns no queues: any
// member of the group can get any message, so a group may have more members than queues.
//
//   auto consumer = rocketmq::SimpleConsumer::Start(*client,
//       {.group = "billing", .subscriptions = {{"orders", "*"}}});
//   while (auto received = consumer->Receive({.wait = std::chrono::seconds(5)})) {
//     for (const auto& [message, receipt] : *received) {
//       if (Handle(message)) consumer->Ack(receipt);
//     }
//   }
//
// A received message is invisible to the group for its invisible time. Without an ack it then comes
// again, and after the group's retryMaxTimes it goes to the dead-letter topic. Any number of
// threads may call at a time. Every function fails with kClosed after Close.
#pragma once

#include <chrono>
#include <cstddef>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "rocketmq/client.h"
#include "rocketmq/message.h"
#include "rocketmq/result.h"

namespace rocketmq {

namespace internal {
class SimpleConsumerImpl;
class ReceiptImpl;
}  // namespace internal

struct SimpleConsumerOptions {
  std::string group;
  // By topic: "*", or tags such as "red || green".
  std::map<std::string, std::string> subscriptions = {};
  // By topic: an SQL filter such as "price > 10". Brokers need enablePropertyFilter=true.
  std::map<std::string, std::string> conditions = {};
  // A message comes only after the earlier ones with its sharding key are acknowledged, or in one
  // Receive with them. Give all members of a group the same value.
  bool orderly = false;
  // A new group begins at the oldest message of each queue. Otherwise it does so only while offset
  // 0 is in the broker's memory, and else begins at the newest message.
  bool from_first = false;
  // For how long Ack and ChangeInvisibleTime try to reach a master.
  std::chrono::milliseconds ack_timeout = std::chrono::seconds(30);
};

struct ReceiveOptions {
  size_t max_count = 32;  // A Receive returns no more than 32.
  // 1 ms to 12 hours. It has to cover your work on all messages of the Receive.
  std::chrono::milliseconds invisible_time = std::chrono::seconds(30);
  // For the first message. A broker that does not answer can add 3 s.
  std::chrono::milliseconds wait = std::chrono::seconds(5);
};

// Names one delivery of a message. Copies are the same receipt. It is good at any consumer of the
// group.
class Receipt {
 private:
  friend class SimpleConsumer;
  std::shared_ptr<internal::ReceiptImpl> impl_;
};

struct Delivery {
  MessageExt message;  // Its reconsume_times counts the deliveries before this one.
  Receipt receipt;
};

class SimpleConsumer {
 public:
  // Topics and brokers may come later. kInvalidArgument: the options; kAlreadyExists: `client` has
  // a consumer of the group already.
  static Result<SimpleConsumer> Start(const Client& client, SimpleConsumerOptions options);

  // Messages of one topic at one broker; none if the wait is over. Topics and brokers take turns.
  // A broker that is down is no error. kRejected: nothing came, and a broker refuses the group or
  // its subscription; kInvalidArgument: the options.
  Result<std::vector<Delivery>> Receive(ReceiveOptions options = {});

  // After success the message does not come again. A second ack and a late one succeed, too.
  // kNotFound: the group's offsets were reset, or the consumer is orderly and the message was
  // handed out again; kInvalidArgument: the receipt is empty or of another group. After
  // kDeadlineExceeded the ack may or may not have taken effect.
  Result<void> Ack(const Receipt& receipt);
  // Acks several at a time, which is faster. After an error some of them may have taken effect.
  Result<void> Ack(const std::vector<Delivery>& deliveries);
  // The message comes again after `invisible_time` from now, 0 to 12 hours: to get more time, or to
  // have it retried. Errors as Ack; kNotFound also if it was acknowledged or handed out again.
  Result<void> ChangeInvisibleTime(const Receipt& receipt,
                                   std::chrono::milliseconds invisible_time);

  // They replace the subscription of `topic`. kInvalidArgument: the topic or the expression.
  Result<void> Subscribe(const std::string& topic, const std::string& tags);
  Result<void> SubscribeWhere(const std::string& topic, const std::string& condition);
  Result<void> Unsubscribe(const std::string& topic);

  // Leaves the group; a waiting Receive ends with kClosed. Idempotent. kInvalidArgument: called by
  // a callback. The last handle closes by itself.
  Result<void> Close();

 private:
  explicit SimpleConsumer(std::shared_ptr<internal::SimpleConsumerImpl> impl)
      : impl_(std::move(impl)) {}
  std::shared_ptr<internal::SimpleConsumerImpl> impl_;
};

}  // namespace rocketmq
