// A Producer sends messages.
//
//   auto producer = rocketmq::Producer::Create(*client, {.group = "order-service"});
//   auto sent = producer->Send({.topic = "orders", .body = "…"});
//   if (!sent) std::cerr << sent.error().ToString();
//
// A send that fails on one broker is tried on others until its time is over. What failed may have
// been stored all the same if error().MayHaveHappened().
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "rocketmq/client.h"
#include "rocketmq/message.h"
#include "rocketmq/result.h"

namespace rocketmq {

namespace internal {
class ProducerImpl;
}

enum class Compression { kZlib, kLz4, kZstd };

struct ProducerOptions {
  std::string group = "DEFAULT_PRODUCER";
  std::chrono::milliseconds send_timeout{3000};  // of a whole send, with its retries
  int retries = 2;                               // attempts after the first
  size_t max_message_size = 4 * 1024 * 1024;
  size_t compress_above = 4096;  // bytes of body
  Compression compression = Compression::kZlib;
  size_t max_async_count = 1024;  // messages in flight by SendAsync, until their callbacks return
  size_t max_async_bytes = 100 * 1024 * 1024;
  std::chrono::milliseconds close_grace{3000};  // for sends in flight at Close
  // SendAsync joins the messages of a topic into batches, which makes it several times faster. Each
  // has its own result; their callbacks run one after the other. Messages with SendOptions, a
  // sharding key, a delay, or a body above compress_above go alone.
  bool auto_batch = false;
  size_t batch_max_bytes = 128 * 1024;
  // How long a batch waits for more. With 0 it has what was sent while the client was busy.
  std::chrono::milliseconds batch_max_delay{0};
};

enum class SendStatus {
  kSendOk,
  // Stored, but not yet flushed or replicated as the broker is configured to.
  kFlushDiskTimeout,
  kFlushSlaveTimeout,
  kSlaveNotAvailable,
};

struct SendResult {
  SendStatus status = SendStatus::kSendOk;
  std::string msg_id;         // of a batch all of them, separated by ','
  std::string offset_msg_id;  // likewise
  MessageQueue queue;
  int64_t queue_offset = 0;  // of a delayed message none of the topic's queue
  // For Producer::Recall: of a message with a delay or a time of delivery. "": of others, and if
  // the broker takes none back.
  std::string recall_handle;
};

struct SendOptions {
  std::optional<MessageQueue> queue;  // to this one and no other
  // Picks one of the topic's queues, which are in the same order everywhere. Called on the client's
  // own thread, with some 40 KiB of stack: be quick, and call nothing of this library. An
  // exception ends the send: kInvalidArgument.
  std::function<size_t(const std::vector<MessageQueue>& queues)> selector;
  std::optional<std::chrono::milliseconds> timeout;  // instead of send_timeout
};

class Producer {
 public:
  // kInvalidArgument: the group's name; kClosed.
  static Result<Producer> Create(const Client& client, ProducerOptions options = {});

  // Waits until a broker has stored the message, at most send_timeout. kInvalidArgument: the
  // message or the options; kNotFound: no such topic, and no broker that makes it; kUnavailable: no
  // queue to write to; kRejected: the brokers said no; kResourceExhausted: the broker takes in less
  // than is sent to it; kClosed; and what MayHaveHappened.
  Result<SendResult> Send(Message message, SendOptions options = {});
  // `done` is called exactly once, in one of the client's callback threads; what it throws is
  // logged. If SendAsync fails it is not called: kResourceExhausted (too much in flight: wait for
  // callbacks to return, but not within one), kInvalidArgument (no `done`), kClosed.
  Result<void> SendAsync(Message message, std::function<void(Result<SendResult>)> done,
                         SendOptions options = {});
  // Success means that it was handed to the network; it may be lost and nobody knows. Errors as
  // Send.
  Result<void> SendOneway(Message message, SendOptions options = {});
  // Messages of one topic, in one request, to one queue; so they have one sharding key, unless
  // `options` choose the queue. Together they may have max_message_size. Errors as Send.
  Result<SendResult> SendBatch(std::vector<Message> messages, SendOptions options = {});
  // Sends `message` and returns the first Reply of a consumer; the timeout is that of both. Errors
  // as Send; kDeadlineExceeded: no reply came, and the request may be consumed all the same.
  Result<MessageExt> Request(Message message, SendOptions options = {});
  // Answers a message that was sent as a request; `reply` needs no topic. Errors as Send.
  // kInvalidArgument: it was none; kRejected: the requester is gone.
  Result<void> Reply(const MessageExt& request, Message reply);
  // Takes a message back that has a delay or a time of delivery which has not come yet. Returns its
  // msg_id. Errors as Send. kInvalidArgument: the handle; kRejected: it is too late, or the broker
  // takes none back.
  Result<std::string> Recall(const std::string& recall_handle);
  // Those that can be written to. Waits at most send_timeout. Errors as Send.
  Result<std::vector<MessageQueue>> FetchQueues(const std::string& topic);

  // Lets sends in flight finish (close_grace), then cancels them. No callback runs when it returns.
  // Idempotent. kInvalidArgument: called by a callback. The last handle closes by itself.
  Result<void> Close();

 private:
  explicit Producer(std::shared_ptr<internal::ProducerImpl> impl) : impl_(std::move(impl)) {}
  std::shared_ptr<internal::ProducerImpl> impl_;
};

}  // namespace rocketmq
