// A SimpleConsumer gets messages by POP: it owns no queue, and fetches nothing ahead. A received
// message is invisible to its group until it is acknowledged or its invisible time is over.
//
//   RMQ_TRY(auto consumer, SimpleConsumer::Create(*client, {.group = "billing"}));
//   RMQ_TRY(consumer->Subscribe("orders", "*"));
//   RMQ_TRY(consumer->Start(ctx));
//   RMQ_TRY(auto received, consumer->Receive(ctx, {.wait = seconds(5)}));
//   for (const auto& [message, receipt] : received) RMQ_TRY(consumer->Ack(ctx, receipt));
//
// One executor; any number of fibers. Calls fail with kClosed after Close. Rules: CLIENT-93 to
// CLIENT-98 in spec/client/consumer.md.
#pragma once

#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "client/calls.h"
#include "client/client_instance.h"
#include "client/consumer/pop_call.h"
#include "client/consumer/pop_watcher.h"
#include "client/consumer_member.h"
#include "client/subscription.h"

namespace rmq::client {

struct SimpleConsumerOptions {
  std::string group = "DEFAULT_CONSUMER";
  bool orderly = false;     // POP-9
  bool from_first = false;  // A new group begins at the oldest message (POP-4).
  // For how long an ack or a change of the invisible time is tried.
  milliseconds ack_timeout{30'000};
  milliseconds close_grace{1000};
};

struct ReceiveOptions {
  size_t max_count = wire::kMaxPopCount;
  milliseconds invisible_time{30'000};
  milliseconds wait{0};  // for the first message
};

class SimpleConsumer final : private ConsumerMember {
 public:
  // Names one delivery of a message. Any consumer of the group can use it.
  struct Receipt {
    std::string group;
    std::string topic;
    wire::ReceiptHandle handle;
    MessagePtr traced;  // The message without its body; null if the client writes no traces.
    std::string trace_id;
    Tick received_at;
  };
  struct Delivery {
    MessagePtr message;
    Receipt receipt;
  };

  // `client` outlives it. kInvalidArgument: the group's name, or ack_timeout is not positive.
  static Result<std::unique_ptr<SimpleConsumer>> Create(ClientInstance& client,
                                                        SimpleConsumerOptions options);
  ~SimpleConsumer() override;  // REQUIRES: closed or never started, or its process is dead
  SimpleConsumer(const SimpleConsumer&) = delete;
  SimpleConsumer& operator=(const SimpleConsumer&) = delete;

  // Before or after Start. They replace the topic's subscription. kInvalidArgument.
  Result<void> Subscribe(const std::string& topic, std::string_view tags);
  Result<void> SubscribeWhere(const std::string& topic, std::string_view condition);
  void Unsubscribe(const std::string& topic);
  // Joins the group. Topics and brokers may come later. kAlreadyExists: `client` has a consumer of
  // the group already. REQUIRES: not started.
  Result<void> Start(Context& ctx);

  // Up to max_count messages, and at most 32, of one topic at one broker; none if the wait is over.
  // kInvalidArgument: the options; kRejected: nothing came, and a broker refuses the group or its
  // subscription. REQUIRES: started.
  Result<std::vector<Delivery>> Receive(Context& ctx, const ReceiveOptions& options);

  // After success the message does not come again. kNotFound: the receipt is no longer good
  // (POP-11); kInvalidArgument: it is of another group; kRejected. After any other error the ack
  // may or may not have taken effect.
  Result<void> Ack(Context& ctx, const Receipt& receipt);
  // Acks several at a time. Fails with the first error; the other acks may have taken effect.
  Result<void> AckAll(Context& ctx, std::span<const Receipt> receipts);
  // The message comes again after `invisible_time` from now, 0 to 12 hours. Updates `receipt`.
  // Errors as Ack.
  Result<void> ChangeInvisibleTime(Context& ctx, Receipt& receipt, milliseconds invisible_time);

  // Leaves the group. A waiting Receive ends with kClosed; other calls get close_grace. Messages
  // without an ack come again when their invisible time is over. Idempotent.
  void Close(Context& ctx);

 private:
  SimpleConsumer(ClientInstance& client, SimpleConsumerOptions options);
  void Add(Subscription subscription);
  std::vector<Delivery> ReceiveFrom(Context& ctx, const PopWatcher::TargetPtr& target,
                                    const ReceiveOptions& options);
  Result<std::vector<PoppedMessage>> Pop(Context& ctx, const PopWatcher::Target& target,
                                         const Subscription& subscription,
                                         const ReceiveOptions& options);
  Delivery HandOut(PoppedMessage popped);
  Result<wire::RemotingCommand> CallMaster(Context& ctx, const Receipt& receipt,
                                           const wire::RemotingCommand& request);

  const std::string& group() const override { return options_.group; }
  wire::ConsumerData Describe() const override;
  void GroupChanged() override { watcher_.FollowRoutes(); }
  void ConnectionLost(Endpoint) override {}
  wire::ConsumerRunningInfo RunningInfo() const override;
  std::map<MessageQueue, int64_t> Offsets(std::string_view) const override { return {}; }
  void ResetOffsets(const std::map<MessageQueue, int64_t>&) override {}
  Result<wire::ConsumeMessageDirectlyResult> ConsumeDirectly(Context& ctx,
                                                             MessagePtr message) override;

  ClientInstance& client_;
  const SimpleConsumerOptions options_;
  const WallTime started_at_;
  std::map<std::string, std::shared_ptr<const Subscription>> subscriptions_;  // by topic
  // The attemptId of a pop in order that has failed, and may have leased messages.
  std::map<PopWatcher::TopicAndBroker, std::string> failed_attempts_;
  PopWatcher watcher_;
  Calls calls_;
  bool started_ = false;
  bool closed_ = false;
};

}  // namespace rmq::client
