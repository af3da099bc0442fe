// SWARM-45.
#include <fmt/format.h>

#include "harness/model/lease_rule.h"
#include "harness/workloads/grpc_calls.h"
#include "harness/workloads/pop_channel.h"
#include "wire/lite_headers.h"

namespace rmq::simtest {
namespace {

class GrpcChannel final : public PopChannel {
 public:
  GrpcChannel(Member& member, std::string id, size_t proxy, bool is_push_consumer)
      : member_(member),
        group_(member.group),
        leases_(member.scene.model.rule<LeaseRule>()),
        is_push_consumer_(is_push_consumer),
        client_(member.client.runtime(),
                {.address = member.scene.proxies->address(proxy),
                 .id = std::move(id),
                 .tls = simtest::HasTls(member.client.runtime()),
                 .credentials = member.scene.cluster.CredentialsOf(group_.name)}) {
    if (group_.is_ordered) leases_.ExpectOrder(group_.name);
  }

  Result<std::vector<Popped>> Pop(Context& ctx, int broker,
                                  wire::PopMessageRequestHeader pop) override {
    proxy::ReceiveOptions options{.group = group_.name,
                                  .topic = pop.topic,
                                  .broker = Cluster::BrokerName(broker),
                                  .queue_id = pop.queue_id,
                                  .count = pop.max_msg_nums,
                                  .poll = milliseconds(pop.poll_time),
                                  .filter = member_.filter(),
                                  .sql = group_.uses_sql,
                                  .attempt_id = pop.attempt_id};
    if (!is_push_consumer_) options.invisible = milliseconds(pop.invisible_time);
    if (member_.Draw("pop: asks for its assignment", 16) == 15 && is_push_consumer_) {
      RMQ_TRY(TakeAssignment(ctx, options));
    }
    is_known_ = true;
    Context limited = ctx.WithTimeout(options.poll + kGrpcCallTimeout);
    RMQ_TRY(const proxy::Received received, NoticeSilence(client_.Receive(limited, options)));
    if (received.status.code() != v2::MESSAGE_NOT_FOUND) RMQ_TRY(IsOk(received.status.code()));
    if (std::ssize(received.messages) > options.count)
      Report("more messages than it has asked for");
    std::vector<Popped> batch;
    for (const v2::Message& one : received.messages) {
      const auto handle = wire::ReceiptHandle::Parse(one.system_properties().receipt_handle());
      const auto message = std::make_shared<client::MessageExt>(FromGrpc(one));
      message->topic = one.topic().name();
      message->msg_id = one.system_properties().message_id();
      message->queue_offset = QueueOffset{one.system_properties().queue_offset()};
      batch.push_back({message, handle.value()});
    }
    return batch;
  }

  Result<void> Ack(Context& ctx, std::span<const Popped> batch) override {
    v2::AckMessageRequest request;
    Name(request, batch.front().message->topic);
    std::vector<int> before;
    for (const Popped& popped : batch) {
      v2::AckMessageEntry& entry = *request.add_entries();
      entry.set_message_id(popped.message->msg_id);
      entry.set_receipt_handle(popped.handle.ToString());
      before.push_back(ConfirmationsOf(popped));
    }
    RMQ_TRY(const auto response, Call<v2::AckMessageResponse>(ctx, "AckMessage", request));
    if (std::ssize(batch) != response.entries_size()) return Outcome(response.status().code());
    Result<void> outcome;
    for (int i = 0; i < response.entries_size(); ++i) {
      const auto acked = Confirmed(response.entries(i).status().code(), batch[i], before[i]);
      if (!acked.has_value()) outcome = acked;
    }
    return outcome;
  }

  Result<void> Change(Context& ctx, const Popped& popped, milliseconds to, bool suspend) override {
    v2::ChangeInvisibleDurationRequest request;
    Name(request, popped.message->topic);
    request.set_message_id(popped.message->msg_id);
    request.set_receipt_handle(popped.handle.ToString());
    proxy::SetDuration(*request.mutable_invisible_duration(), to);
    request.set_suspend(suspend);
    const int before = ConfirmationsOf(popped);
    RMQ_TRY(const auto response,
            Call<v2::ChangeInvisibleDurationResponse>(ctx, "ChangeInvisibleDuration", request));
    return Confirmed(response.status().code(), popped, before);
  }

  // A push consumer makes the dead letter itself (PROXY-17).
  Result<void> Reject(Context& ctx, const Popped& popped, milliseconds delay) override {
    if (!is_push_consumer_ || group_.max_reconsume < 0 ||
        popped.message->reconsume_times < group_.max_reconsume) {
      return PopChannel::Reject(ctx, popped, delay);
    }
    v2::ForwardMessageToDeadLetterQueueRequest request;
    Name(request, popped.message->topic);
    request.set_message_id(popped.message->msg_id);
    request.set_receipt_handle(popped.handle.ToString());
    return Tell(ctx, "ForwardMessageToDeadLetterQueue", request);
  }

  void Renew(Context& ctx, int, const std::string&, milliseconds) override {
    v2::HeartbeatRequest request;
    request.mutable_group()->set_name(group_.name);
    (void)Tell(ctx, "Heartbeat", request);
  }

  Result<void> Subscribe(Context& ctx, int, const std::set<std::string>& names) override {
    v2::SyncLiteSubscriptionRequest request;
    Name(request, group_.topics.front());
    request.set_action(std::to_underlying(wire::LiteAction::kCompleteAdd));
    request.mutable_lite_topic_set()->Add(names.begin(), names.end());
    return Tell(ctx, "SyncLiteSubscription", request);
  }

  void Close(Context& ctx) override {
    Context limited = ctx.WithTimeout(milliseconds(300));
    if (is_known_) (void)client_.Terminate(limited);
  }

  [[nodiscard]] bool renews_by_itself() const override { return is_push_consumer_; }
  [[nodiscard]] ClientProtocol protocol() const override { return ClientProtocol::kGrpc; }

 private:
  template <typename Request>
  void Name(Request& request, const std::string& topic) const {
    request.mutable_group()->set_name(group_.name);
    request.mutable_topic()->set_name(topic);
  }

  template <typename Response>
  Result<Response> Call(Context& ctx, std::string_view method,
                        const google::protobuf::MessageLite& request) {
    is_known_ = true;
    Context limited = ctx.WithTimeout(kGrpcCallTimeout);
    return NoticeSilence(client_.Call<Response>(limited, method, request));
  }

  // A real client has a keep-alive for this. In a healed cluster only a dead connection is so slow.
  template <typename Response>
  Result<Response> NoticeSilence(Result<Response> response) {
    const bool is_late =
        !response.has_value() && response.error().code() == ErrorCode::kDeadlineExceeded;
    if (is_late && member_.scene.is_healed) client_.Disconnect();
    return response;
  }

  Result<void> Tell(Context& ctx, std::string_view method,
                    const google::protobuf::MessageLite& request) {
    RMQ_TRY(const auto response, Call<v2::StatusResponse>(ctx, method, request));
    return Outcome(response.status().code());
  }

  static Result<void> Outcome(v2::Code code) {
    if (code == v2::INVALID_RECEIPT_HANDLE) return Fail(ErrorCode::kNotFound, "a stale handle");
    return IsOk(code);
  }

  // PROXY-4. The poll names the last queue that the member is assigned at its broker.
  Result<void> TakeAssignment(Context& ctx, proxy::ReceiveOptions& options) {
    v2::QueryAssignmentRequest request;
    Name(request, options.topic);
    v2::Address& address = *request.mutable_endpoints()->add_addresses();
    address.set_host("proxy");
    address.set_port(8081);
    RMQ_TRY(const auto response,
            Call<v2::QueryAssignmentResponse>(ctx, "QueryAssignment", request));
    for (const v2::Assignment& one : response.assignments()) {
      const v2::MessageQueue& queue = one.message_queue();
      if (queue.broker().name() == options.broker) options.queue_id = queue.id();
    }
    options.poll = {};
    return Outcome(response.status().code());
  }

  int ConfirmationsOf(const Popped& popped) {
    return leases_.ConfirmationsOf(group_.name, popped.message->topic, popped.handle);
  }

  // ORACLE-66, PROXY-16.
  Result<void> Confirmed(v2::Code code, const Popped& popped, int confirmations_before) {
    if (code == v2::OK && ConfirmationsOf(popped) == confirmations_before) {
      Report(fmt::format("OK for the handle '{}', which no broker has confirmed",
                         popped.handle.ToString()));
    }
    return Outcome(code);
  }

  void Report(const std::string& what) {
    member_.scene.oracle.Report("I7", fmt::format("a proxy gives {} {}", group_.name, what));
  }

  Member& member_;
  const GroupPlan& group_;
  LeaseRule& leases_;
  const bool is_push_consumer_;
  proxy::TestClient client_;
  bool is_known_ = false;  // It has called its proxy.
};

}  // namespace

std::unique_ptr<PopChannel> MakeGrpcChannel(Member& member, std::string id, size_t proxy,
                                            bool is_push_consumer) {
  return std::make_unique<GrpcChannel>(member, std::move(id), proxy, is_push_consumer);
}

}  // namespace rmq::simtest
