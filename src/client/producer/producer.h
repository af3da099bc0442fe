// A Producer sends messages of one producer group.
//
// A send has one deadline for everything: finding the route, the attempts, the waits between them.
// A broker that does not answer gets a fair share of it while there are others to try (CLIENT-27,
// museum M30). What failed says whether the message may have been stored all the same:
//
//   kDeadlineExceeded, kConnectionReset, kCancelled    perhaps, even more than once
//   everything else                                    not
//
// One executor; any number of fibers may send at the same time. Rules: spec/client/producer.md.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "client/calls.h"
#include "client/client_instance.h"
#include "client/message.h"
#include "client/producer/broker_faults.h"
#include "client/producer/producer_options.h"
#include "client/producer/queue_choice.h"
#include "client/producer/send_batcher.h"
#include "client/producer/send_request.h"
#include "client/producer/send_result.h"

namespace rmq::client {

// Whether a send that failed so may have stored its message: see above.
bool MayBeStored(const Error& error);

// Picks one of the topic's writable queues, which are in the same order everywhere. An error ends
// the send.
using QueueSelector =
    std::function<Result<size_t>(const std::vector<MessageQueue>& queues, const Message& message)>;

struct SendOptions {
  // To this queue and no other; without it `selector` decides, without one the message's
  // sharding_key. A send that is bound to a queue is tried again only after an attempt that surely
  // did not store the message.
  std::optional<MessageQueue> queue;
  QueueSelector selector;
  std::optional<milliseconds> timeout;  // instead of send_timeout
};

class Producer {
 public:
  // `client` outlives it. kInvalidArgument: the name of the group.
  static Result<std::unique_ptr<Producer>> Create(ClientInstance& client, ProducerOptions options);
  ~Producer();  // REQUIRES: closed, or its process is dead
  Producer(const Producer&) = delete;
  Producer& operator=(const Producer&) = delete;

  // Success means that a broker stored the message. kInvalidArgument: the message; kNotFound: no
  // such topic, and none may be made; kRejected: a broker said no; kUnavailable: no queue to send
  // to; kClosed.
  Result<SendResult> Send(Context& ctx, const Message& message, const SendOptions& options = {});
  // All in one request to one queue.
  Result<SendResult> SendBatch(Context& ctx, std::span<const Message> messages,
                               const SendOptions& options = {});
  // For TransactionProducer: consumers get the message when its transaction is committed.
  // `request` was made of `message` by MakeHalfRequest. `ctx` has the time limit of the send.
  Result<SendResult> SendHalf(Context& ctx, const SendRequest& request, const Message& message,
                              const SendOptions& options);
  // What a consumer has received, to its retry topic.
  Result<void> SendToRetryTopic(Context& ctx, const MessageExt& message,
                                const Redelivery& redelivery);
  // Success means written to a connection's queue: the message may be lost and nobody knows.
  Result<void> SendOneway(Context& ctx, const Message& message, const SendOptions& options = {});
  // Without waiting. `done` is called exactly once, before Close returns, and must not suspend. On
  // failure it is not called: kResourceExhausted (too many, or too many bytes, in flight: wait for
  // one of them), kClosed. With auto_batch, messages without `options` may share a request.
  Result<void> SendAsync(Message message, SendOptions options, SendCallback done);

  // Sends `message` and waits for a consumer's Reply; the timeout is that of both. Errors as Send.
  Result<MessagePtr> Request(Context& ctx, const Message& message, const SendOptions& options = {});
  // Success means that the requester's client has it. The topic of `reply` does not count.
  // kInvalidArgument: `request` is none; kRejected: the requester is gone.
  Result<void> Reply(Context& ctx, const MessageExt& request, Message reply);

  // Takes back a message with a time of delivery, or a delay, that has not come yet: `handle` is
  // the recall_handle that came when it was sent. Returns its msg_id. kInvalidArgument: the handle;
  // kRejected: it is too late, or the broker does not do it.
  Result<std::string> Recall(Context& ctx, const std::string& handle);

  // The queues of a topic that can be sent to.
  Result<std::vector<MessageQueue>> FetchQueues(Context& ctx, const std::string& topic);

  // Lets sends in flight finish (close_grace), then cancels them, and leaves the group. Idempotent.
  void Close(Context& ctx);

 private:
  struct Outcome;
  struct Round;
  struct DirectSend;

  Producer(ClientInstance& client, ProducerOptions options);
  Result<SendResult> SendInside(Context& ctx, const Message& message, const SendOptions& options);
  bool TrySendDirectly(const Message& message, Calls::Guard& guard, SendCallback& done);
  void DirectSendAnswered(std::unique_ptr<DirectSend> send,
                          const Result<wire::RemotingCommand>& answer);
  void EndDirectSend(DirectSend& send, Result<SendResult> result);
  void CancelDirectSendsAfterGrace();
  void AbandonDirectSends();
  void SendGathered(Context& ctx, SendBatcher::Batch& batch);
  void SendEachAlone(Context& ctx, SendBatcher::Batch& batch);
  void EndAsync(const Message& message, SendCallback& done, Result<SendResult> result);
  Result<SendResult> SendRequested(Context& ctx, const SendRequest& request, const Message& message,
                                   const SendOptions& options);
  Result<std::optional<MessageQueue>> BoundQueue(Context& ctx, const Message& message,
                                                 const SendOptions& options);
  Result<RoutePtr> WritableRoute(Context& ctx, const std::string& topic);
  Result<MessageQueue> ChooseQueue(Context& ctx, const std::string& topic, Round& round);
  static size_t SharersOf(const Round& round);
  int AttemptsOfASend() const;
  void Retry(Context& ctx, const SendRequest& request, Round& round);
  bool Record(Outcome outcome, const MessageQueue& queue, Round& round);
  Outcome EndAttempt(const SendRequest& request, const MessageQueue& queue,
                     const std::string& address, Tick started,
                     const Result<wire::RemotingCommand>& answer);
  bool TryOnce(Context& ctx, const SendRequest& request, Round& round);
  Outcome Attempt(Context& ctx, const SendRequest& request, const MessageQueue& queue);
  Outcome Judge(const SendRequest& request, const MessageQueue& queue,
                const Result<wire::RemotingCommand>& answer);
  void NoteFailure(const MessageQueue& queue, Tick now);
  static Result<SendResult> Conclude(Round round);

  ClientInstance& client_;
  const ProducerOptions options_;
  QueueChoice choice_;
  BrokerFaults faults_;
  SendBatcher batcher_{options_};
  Calls calls_;
  runtime::Gate gate_;                    // of SendAsync
  IntrusiveList<ListNode> direct_sends_;  // DirectSends that wait for their first answer
  size_t queued_sends_ = 0;  // in fibers of SendAsync; a direct send would overtake them
  size_t async_count_ = 0;
  size_t async_bytes_ = 0;
  bool closed_ = false;
};

}  // namespace rmq::client
