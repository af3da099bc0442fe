// A PushConsumer brings messages to a listener, as one member of a consumer group.
//
//   rocketmq::PushConsumerOptions options{.group = "billing", .subscriptions = {{"orders", "*"}}};
//   auto consumer = rocketmq::PushConsumer::Start(*client, options,
//       [](const std::vector<rocketmq::MessageExt>& messages) {
//         …
//         return rocketmq::ConsumeResult::kSuccess;
//       });
//
// Each message comes at least once: again after kRetry, after a crash, and sometimes when members
// come and go. Listeners run in the client's callback threads, `concurrency` of them at a time.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "rocketmq/allocation.h"
#include "rocketmq/client.h"
#include "rocketmq/message.h"
#include "rocketmq/result.h"

namespace rocketmq {

namespace internal {
class PushConsumerImpl;
}

// Of all messages of the call.
enum class ConsumeResult {
  kSuccess,
  // Again later: by way of the broker, longer each time, and to the dead-letter topic in the end.
  // With `orderly`: the queue stands still for a moment, then the same messages come again. With
  // `broadcasting` alone: not again.
  kRetry,
};

// An exception is logged and counts as kRetry. The messages of a call are of one queue, in its
// order.
using MessageListener = std::function<ConsumeResult(const std::vector<MessageExt>& messages)>;

// What a listener may say besides its result. It concerns this call alone.
struct ConsumeContext {
  MessageQueue queue;  // where the messages come from
  // With kRetry: the delay level (Message::delay_level) after which they come again. 0: 10 s, and
  // longer each time; below 0: not again, but to the dead-letter topic at once. With `orderly` only
  // the last has an effect.
  int32_t delay_level = 0;
  // With kRetry and `orderly`: how long the queue stands still, instead of PushConsumerOptions'
  // `suspend`.
  std::optional<std::chrono::milliseconds> suspend;
  // With kSuccess: how many of the messages, from the first, are done. The others come again, as
  // with kRetry. Nothing: all of them. Not with `orderly`.
  std::optional<size_t> done;
};

using ContextListener =
    std::function<ConsumeResult(const std::vector<MessageExt>& messages, ConsumeContext& context)>;

// Where a group begins that has no offset yet. With kLastOffset, a PushConsumer also gets the
// earlier messages of a queue that still has its first one and has had at most 100,000.
enum class ConsumeFrom {
  kLastOffset,   // behind the newest message that is there when the queue is taken
  kFirstOffset,  // at the oldest
  kTime,         // at the first one stored at `from_time` or later
};

struct PushConsumerOptions {
  std::string group;
  // By topic: "*", or "TagA || TagB". Equal in all members of the group, for each has queues of its
  // own: what it does not subscribe to there, nobody gets.
  std::map<std::string, std::string> subscriptions;
  // Every member gets every message, and keeps its offsets in an `offset_directory` of its own.
  // Else the members share the messages.
  bool broadcasting = false;
  std::string offset_directory;
  bool orderly = false;  // one call at a time for each queue

  ConsumeFrom from = ConsumeFrom::kLastOffset;
  Time from_time;
  int concurrency = 20;
  size_t consume_batch = 1;  // messages in a call, at most
  int max_reconsume = -1;    // redeliveries until the dead-letter topic; -1: 16, orderly no limit
  // A call that lasts longer counts as kRetry: its messages come again, perhaps while it is still
  // at them. Not with `orderly`.
  std::chrono::milliseconds consume_timeout = std::chrono::minutes(15);
  int pull_batch = 32;
  size_t max_cached_count = 1000;  // of each queue
  size_t max_cached_bytes = 100 * 1024 * 1024;
  // Close waits for listener calls as long as they take. After this time it gives nothing back to
  // the broker any more: what fails then stays uncommitted, for the queue's next owner.
  std::chrono::milliseconds close_grace{5000};
  // How long a queue stands still with `orderly`, after a kRetry. From 10 ms to 30 s.
  std::chrono::milliseconds suspend{1000};
  // By topic, instead of tags: what the properties of a message must satisfy, in SQL92:
  // "price > 10 AND region = 'EU'". Equal in all members, too.
  std::map<std::string, std::string> conditions = {};
  // Conditions are evaluated by a broker's Filter Servers while it has some.
  bool use_filter_servers = false;
  Allocation allocation = {};  // empty: AllocateAveragely
};

class PushConsumer {
 public:
  // Joins the group, and goes on trying if no broker can be reached yet: the first messages come
  // some time after it returns. kInvalidArgument: the options, or no listener; kAlreadyExists: this
  // client has a consumer of the group; kInternal: the offset_directory; kClosed.
  static Result<PushConsumer> Start(const Client& client, PushConsumerOptions options,
                                    MessageListener listener);
  // The same, with a listener that may say when messages come again.
  static Result<PushConsumer> StartWithContext(const Client& client, PushConsumerOptions options,
                                               ContextListener listener);

  // Also instead of the tags that a topic had; the first messages with new ones may take 20 s.
  // kInvalidArgument: the topic's name or the tags. This and what follows: kClosed.
  Result<void> Subscribe(const std::string& topic, const std::string& tags);
  // The same with a condition. Its error names the place and the reason.
  Result<void> SubscribeWhere(const std::string& topic, const std::string& condition);
  Result<void> Unsubscribe(const std::string& topic);
  // Stops and resumes fetching messages; those that are here already still come.
  Result<void> Suspend();
  Result<void> Resume();
  // The queues it owns now, with the offsets up to which they are finished.
  Result<std::map<MessageQueue, int64_t>> Owned();

  // Takes no more messages, waits for the listener calls under way, commits what is finished and
  // leaves the group. No listener runs when it returns. Idempotent. kInvalidArgument: called by a
  // callback. The last handle closes by itself.
  Result<void> Close();

 private:
  explicit PushConsumer(std::shared_ptr<internal::PushConsumerImpl> impl)
      : impl_(std::move(impl)) {}
  std::shared_ptr<internal::PushConsumerImpl> impl_;
};

}  // namespace rocketmq
