// A server with network executors on real threads and sockets, under load: for ThreadSanitizer.
#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "real/real_runtime.h"
#include "remoting/client.h"
#include "remoting/network_executors.h"
#include "remoting/server.h"

namespace rmq {
namespace {

constexpr int kCallers = 32;
constexpr int kCalls = 50;

class Echo : public remoting::RequestHandler {
 public:
  explicit Echo(remoting::NetworkExecutors& executors) : executors_(executors) {}
  void HandleRequest(const std::shared_ptr<remoting::Connection>& connection,
                     wire::RemotingCommand request) override {
    for (const size_t count : executors_.ConnectionCounts()) saw_a_move |= count > 0;
    connection->Reply(request, wire::MakeResponse(request, wire::ResponseCode::kSuccess),
                      {request.body});
  }
  void ConnectionClosed(remoting::Connection& /*connection*/) override {}

  bool saw_a_move = false;

 private:
  remoting::NetworkExecutors& executors_;
};

// Returns how many calls got their own body back.
int CallMuch(Context& ctx, remoting::Client& client, const std::string& address) {
  int echoed = 0;
  runtime::TaskGroup callers(ctx);
  for (int caller = 0; caller < kCallers; ++caller) {
    callers.Spawn("caller", [&, caller](Context& own) {
      for (int i = 0; i < kCalls; ++i) {
        const std::string body = std::to_string(caller) + std::string(i * i * 40, 'x');
        wire::RemotingCommand request = wire::MakeRequest(wire::RequestCode::kSendMessage);
        request.body = Bytes::Copy(body);
        const auto answer = client.Call(own, address, std::move(request));
        if (answer.has_value() && answer->body.text() == body) ++echoed;
      }
    });
  }
  callers.Wait();
  return echoed;
}

// CONN-18. Some connections end before the server does, and some with it.
TEST(NetworkThreads, CarryEveryCallOfBusyConnections) {
  const auto world = real::RealRuntime::Create({.log_level = runtime::LogLevel::kWarn}).value();
  world->Run([](Context& main, runtime::Runtime& runtime) {
    Context ctx = main.WithTimeout(minutes(5));
    remoting::NetworkExecutors executors(runtime, "network", {.count = 2, .move_after = 100});
    Echo echo(executors);
    const auto server =
        remoting::Server::Listen(
            ctx, runtime, {IpAddress::Loopback(), 0}, echo,
            {.connection = {.max_outbound_bytes = 1 << 20, .executors = &executors}})
            .value();
    const std::string address = server->local().ToString();
    remoting::Client first(runtime, nullptr);
    remoting::Client second(runtime, nullptr);
    runtime::TaskGroup clients(ctx);
    for (remoting::Client* client : {&first, &second}) {
      clients.Spawn("client", [&, client](Context& own) {
        EXPECT_EQ(CallMuch(own, *client, address), kCallers * kCalls);
        client->Disconnect(address);
        EXPECT_EQ(CallMuch(own, *client, address), kCallers * kCalls);
        for (int i = 0; i < 100; ++i) {  // The connection returns.
          const auto request = wire::MakeRequest(wire::RequestCode::kSendMessage);
          EXPECT_TRUE(client->Call(own, address, request).has_value());
        }
        EXPECT_EQ(CallMuch(own, *client, address), kCallers * kCalls);
      });
    }
    clients.Wait();
    EXPECT_TRUE(echo.saw_a_move);
    server->Close(ctx);
    first.Close(ctx);
    second.Close(ctx);
  });
}

}  // namespace
}  // namespace rmq
