// Our slave finds a master of Apache's: HA-33.
#include <fmt/format.h>

#include "broker/broker_for_test.h"
#include "remoting/server.h"

namespace rmq::broker {
namespace {

// A NameServer and a Java master on one port. Its status takes 3 s.
class BusyJavaMaster final : public remoting::RequestHandler {
 public:
  BusyJavaMaster(runtime::Executor& executor, Endpoint at)
      : executor_(executor), at_(at), status_ready_(executor) {}

  void HandleRequest(const std::shared_ptr<remoting::Connection>& connection,
                     wire::RemotingCommand request) override {
    wire::RemotingCommand response = wire::MakeResponse(request, wire::ResponseCode::kSuccess);
    response.body = Bytes::Copy(
        fmt::format(R"({{"brokerDatas":[{{"brokerName":"broker-a","brokerAddrs":{{0:"{}"}}}}]}})",
                    at_.ToString()));
    if (request.request_code() != wire::RequestCode::kGetBrokerRuntimeInfo) {
      return connection->Reply(request, std::move(response));
    }
    status_ready_.Arm(executor_.Now() + seconds(3), [connection, request = std::move(request),
                                                     response = std::move(response)]() mutable {
      connection->Reply(request, std::move(response));
    });
  }
  void ConnectionClosed(remoting::Connection&) override {}

 private:
  runtime::Executor& executor_;
  const Endpoint at_;
  runtime::Timer status_ready_;
};

SIM_TEST(JavaMaster, IsFollowedAlthoughItsStatusTakesSeconds) {
  const Endpoint at{sim.runtime().network().LocalAddress(), 10911};
  BusyJavaMaster master(ctx.executor(), at);
  const auto server = remoting::Server::Listen(ctx, sim.runtime(), at, master).value();
  const auto replication = sim.runtime().network().Listen(ctx, {at.ip, 10912}).value();
  TestBroker slave(sim);
  slave.Start({{"brokerRole", "SLAVE"}, {"brokerId", "1"}, {"namesrvAddr", at.ToString()}});
  Context timed = ctx.WithTimeout(seconds(30));
  EXPECT_TRUE(replication->Accept(timed).has_value());
  server->Close(ctx);
}

}  // namespace
}  // namespace rmq::broker
