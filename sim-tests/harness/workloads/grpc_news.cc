#include "harness/workloads/grpc_calls.h"
#include "harness/workloads/news_readers.h"

namespace rmq::simtest {
namespace {

template <typename Request>
Request AboutNews() {
  Request request;
  request.mutable_topic()->set_name(kNewsTopic);
  return request;
}

// The proxy repeats this address in its answer.
template <typename Request>
Request AboutNewsAtProxy() {
  auto request = AboutNews<Request>();
  request.mutable_endpoints()->set_scheme(v2::DOMAIN_NAME);
  v2::Address& address = *request.mutable_endpoints()->add_addresses();
  address.set_host("proxy");
  address.set_port(8081);
  return request;
}

class GrpcNewsReader {
 public:
  GrpcNewsReader(const NewsReader& reader, const Fleet& proxies,
                 const access::Credentials& credentials)
      : reader_(reader) {
    runtime::Runtime& runtime = reader.client.runtime();
    for (size_t i = 0; i < proxies.size(); ++i) {
      clients_.push_back(std::make_unique<proxy::TestClient>(
          runtime, proxy::TestClientOptions{.address = proxies.address(i),
                                            .id = "grpc-news",
                                            .tls = HasTls(runtime),
                                            .credentials = credentials}));
    }
  }

  Result<void> ReceiveAndSettle(Context& ctx) {
    proxy::ReceiveOptions options{.group = reader_.group,
                                  .topic = kNewsTopic,
                                  .invisible = kNewsInvisibleTime,
                                  .poll = seconds(1)};
    if (reader_.variant(2) == 0) {
      RMQ_TRY(options.broker, NextAssignedBroker(ctx));
    }
    Context limited = ctx.WithTimeout(options.poll + kGrpcCallTimeout);
    RMQ_TRY(const proxy::Received received, NextStep().Receive(limited, options));
    if (received.status.code() != v2::MESSAGE_NOT_FOUND) RMQ_TRY(IsOk(received.status.code()));
    for (const v2::Message& message : received.messages) RMQ_TRY(Settle(ctx, message));
    return {};
  }

  // A TestClient does not notice that its proxy has lost power.
  void Disconnect() {
    for (const auto& client : clients_) client->Disconnect();
  }

 private:
  proxy::TestClient& NextStep() {
    reader_.before_step();
    return *clients_[reader_.variant(clients_.size())];
  }

  Result<std::string> NextAssignedBroker(Context& ctx) {
    auto request = AboutNewsAtProxy<v2::QueryAssignmentRequest>();
    request.mutable_group()->set_name(reader_.group);
    Context limited = ctx.WithTimeout(kGrpcCallTimeout);
    RMQ_TRY(const auto answer,
            NextStep().Call<v2::QueryAssignmentResponse>(limited, "QueryAssignment", request));
    RMQ_TRY(IsOk(answer.status().code()));
    if (answer.assignments().empty()) return Fail(ErrorCode::kUnavailable, "nothing is assigned");
    return answer.assignments(turn_++ % answer.assignments_size()).message_queue().broker().name();
  }

  Result<void> Settle(Context& ctx, const v2::Message& message) {
    Context limited = ctx.WithTimeout(kGrpcCallTimeout);
    const uint64_t variant = reader_.variant(8);
    if (variant == 1) {
      return IsOk(
          NextStep().ChangeInvisible(limited, reader_.group, message, kPauseAfterFailedRead));
    }
    reader_.handle(FromGrpc(message), ClientProtocol::kGrpc);
    if (variant != 2) return IsOk(NextStep().Ack(limited, reader_.group, message));
    auto request = AboutNews<v2::ForwardMessageToDeadLetterQueueRequest>();
    request.mutable_group()->set_name(reader_.group);
    request.set_message_id(message.system_properties().message_id());
    request.set_receipt_handle(message.system_properties().receipt_handle());
    RMQ_TRY(const auto answer, NextStep().Call<v2::StatusResponse>(
                                   limited, "ForwardMessageToDeadLetterQueue", request));
    return IsOk(answer.status().code());
  }

  const NewsReader& reader_;
  std::vector<std::unique_ptr<proxy::TestClient>> clients_;  // by proxy
  int turn_ = 0;
};

}  // namespace

void ReadByGrpc(Context& ctx, const NewsReader& reader, const Fleet& proxies,
                const access::Credentials& credentials) {
  GrpcNewsReader grpc(reader, proxies, credentials);
  while (ctx.Check().has_value()) {
    if (grpc.ReceiveAndSettle(ctx).has_value()) continue;
    grpc.Disconnect();
    (void)ctx.SleepFor(kPauseAfterFailedRead);
  }
}

Result<void> SendNewsByGrpc(Context& ctx, runtime::Runtime& runtime, const std::string& proxy,
                            const access::Credentials& credentials,
                            const client::Message& message) {
  proxy::TestClient client(
      runtime,
      {.address = proxy, .id = "grpc-editor", .tls = HasTls(runtime), .credentials = credentials});
  Context limited = ctx.WithTimeout(kGrpcCallTimeout);
  RMQ_TRY(const auto route, client.Call<v2::QueryRouteResponse>(
                                limited, "QueryRoute", AboutNewsAtProxy<v2::QueryRouteRequest>()));
  RMQ_TRY(IsOk(route.status().code()));
  RMQ_TRY(const v2::SendResultEntry sent, client.Send(limited, ToGrpc(message)));
  return IsOk(sent.status().code());
}

}  // namespace rmq::simtest
