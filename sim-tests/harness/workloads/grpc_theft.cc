#include "harness/workloads/grpc_calls.h"
#include "harness/workloads/theft.h"
#include "proxy/transaction_id.h"

namespace rmq::simtest {
namespace {

template <typename Response>
bool IsServed(const Result<Response>& response) {
  return response.has_value() && response->status().code() == v2::OK;
}

std::string CallForPopped(Context& ctx, proxy::TestClient& client, const Theft& theft,
                          const Loot::Popped& popped) {
  const std::string group = theft.Group(popped.group);
  v2::Message message = proxy::MakeTestMessage(theft.TopicBesideGroup(popped.topic), "id", "body");
  message.mutable_system_properties()->set_receipt_handle(popped.handle.ToString());
  switch (theft.variant % 4) {
    case 0:
      return IsOk(client.Ack(ctx, group, message)).has_value() ? "AckMessage" : "";
    case 1: {
      const auto code = client.ChangeInvisible(ctx, group, message, milliseconds(0));
      return IsOk(code).has_value() ? "ChangeInvisibleDuration" : "";
    }
    case 2:
      message.mutable_topic()->set_name(popped.topic);
      return IsServed(client.Send(ctx, message)) ? "SendMessage" : "";
    default: {
      const auto received =
          client.Receive(ctx, {.group = group, .topic = popped.topic, .invisible = seconds(1)});
      return received.has_value() && !received->messages.empty() ? "ReceiveMessage" : "";
    }
  }
}

std::string CallForHalf(Context& ctx, proxy::TestClient& client, const Theft& theft,
                        const client::HalfMessage& half) {
  const proxy::TransactionId id{half.broker_name, half.queue_offset.value,
                                half.commit_log_offset.value};
  v2::EndTransactionRequest request;
  request.mutable_topic()->set_name(theft.Topic(half.topic));
  request.set_message_id(half.msg_id);
  request.set_transaction_id(id.ToString());
  request.set_resolution(v2::ROLLBACK);
  const std::string name = "EndTransaction";
  return IsServed(client.Call<v2::StatusResponse>(ctx, name, request)) ? name : "";
}

std::string CallForTimer(Context& ctx, proxy::TestClient& client, const Theft& theft,
                         const wire::RecallHandle& timer) {
  v2::RecallMessageRequest request;
  request.mutable_topic()->set_name(theft.Topic(timer.topic));
  request.set_recall_handle(theft.RecallHandle());
  const std::string name = "RecallMessage";
  return IsServed(client.Call<v2::RecallMessageResponse>(ctx, name, request)) ? name : "";
}

}  // namespace

std::string TryByGrpc(Context& ctx, runtime::Runtime& runtime, const std::string& address,
                      const Theft& theft) {
  using enum Theft::Target;
  proxy::TestClient client(
      runtime,
      {.address = address, .id = kIntruderName, .tls = HasTls(runtime), .credentials = theft.user});
  const Loot& loot = theft.loot;
  if (theft.target == kPopped && loot.popped)
    return CallForPopped(ctx, client, theft, *loot.popped);
  if (theft.target == kHalf && loot.half) return CallForHalf(ctx, client, theft, *loot.half);
  if (theft.target == kTimer && loot.timer) return CallForTimer(ctx, client, theft, *loot.timer);
  return {};
}

}  // namespace rmq::simtest
