#include "remoting/dispatcher.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "remoting/remoting_for_test.h"
#include "runtime/forwarding_runtime.h"

namespace rmq::remoting {
namespace {

using testing::HasSubstr;
using testing::StartsWith;
using wire::RequestCode;
using wire::ResponseCode;

// A server side with four requests, and a connection to it.
class Service final : public RequestHandler {
 public:
  Service(Context& ctx, sim::Simulation& sim)
      : dispatcher_(sim.runtime(), gate,
                    {{RequestCode::kGetMaxOffset, On(*this, &Service::Quick)},
                     {RequestCode::kGetMinOffset, On(*this, &Service::Slow)},
                     {RequestCode::kGetBrokerRuntimeInfo, On(*this, &Service::Slow)},
                     {RequestCode::kDeleteTopicInBroker,
                      QuickHandler([](Request&) -> Answer {
                        return Fail(ErrorCode::kNotFound, "no such topic");
                      }),
                      {Access::kDelete, "topic"}}},
                    {.who = "server", .max_in_fibers = 1, .reserve_of_each_code = 1}) {
    StreamPair streams = MakeStreams(ctx, sim);
    server_ = Connection::Start(sim.runtime(), std::move(streams.a), *this, {});
    client = Connection::Start(sim.runtime(), std::move(streams.b), quiet_, {});
  }
  void Close(Context& ctx) {
    gate.Close(ctx);
    client->Close();
    server_->Close();
  }

  void HandleRequest(const std::shared_ptr<Connection>& connection,
                     wire::RemotingCommand request) override {
    dispatcher_.Dispatch(connection, std::move(request));
  }
  void ConnectionClosed(Connection&) override {}

  std::map<std::string, std::string> Stats() const {
    std::map<std::string, std::string> table;
    dispatcher_.stats().Describe(table);
    return table;
  }

  runtime::Gate gate;
  std::shared_ptr<Connection> client;

 private:
  Answer Quick(Request& request) { return request.Refuse(ResponseCode::kSuccess, "quick"); }
  Answer Slow(Context& ctx, Request& request) {
    RMQ_TRY(ctx.SleepFor(milliseconds(100)));
    return request.Refuse(ResponseCode::kSuccess, "slow");
  }

  QuietHandler quiet_;
  std::shared_ptr<Connection> server_;
  Dispatcher dispatcher_;
};

SIM_TEST(Dispatcher, AnswersWithWhatTheHandlerReturns) {
  Service service(ctx, sim);
  const auto call = [&](RequestCode code) {
    return service.client->Call(ctx, wire::MakeRequest(code)).value();
  };
  EXPECT_EQ(call(RequestCode::kGetMaxOffset).remark, "quick");
  EXPECT_EQ(call(RequestCode::kGetMinOffset).remark, "slow");
  const wire::RemotingCommand failed = call(RequestCode::kDeleteTopicInBroker);
  EXPECT_EQ(failed.response_code(), ResponseCode::kSystemError);
  EXPECT_EQ(failed.remark, "no such topic");
  const wire::RemotingCommand unknown = call(RequestCode::kPopMessage);
  EXPECT_EQ(unknown.response_code(), ResponseCode::kRequestCodeNotSupported);
  EXPECT_EQ(unknown.remark, " request type 200050 not supported");
  service.Close(ctx);
}

// BROKER-60.
SIM_TEST(Dispatcher, NamesTheMissingFeatureOfARequestThatOnlyApacheServes) {
  Service service(ctx, sim);
  const wire::RemotingCommand refused =
      service.client->Call(ctx, wire::MakeRequest(RequestCode::kUpdateAndCreateStaticTopic))
          .value();
  EXPECT_EQ(refused.response_code(), ResponseCode::kRequestCodeNotSupported);
  EXPECT_EQ(refused.remark,
            " request type 513 not supported: this server has no static topics. See \"What is "
            "missing\" in docs/migrating.md");
  service.Close(ctx);
}

SIM_TEST(Dispatcher, AFloodOfOneCodeShutsOutNoOther) {
  Service service(ctx, sim);
  for (int i = 0; i < 3; ++i) {
    service.client->CallAsync(wire::MakeRequest(RequestCode::kGetMinOffset), seconds(3),
                              [](const Result<wire::RemotingCommand>& /*answer*/) {});
  }
  const auto status =
      service.client->Call(ctx, wire::MakeRequest(RequestCode::kGetBrokerRuntimeInfo));
  EXPECT_EQ(status.value().response_code(), ResponseCode::kSuccess);
  service.Close(ctx);
}

SIM_TEST(Dispatcher, RefusesSlowRequestsThatFindNoRoom) {
  Service service(ctx, sim);
  std::vector<ResponseCode> codes;
  const auto note = [&](Result<wire::RemotingCommand> answer) {
    codes.push_back(answer.value().response_code());
  };
  for (int i = 0; i < 2; ++i) {
    service.client->CallAsync(wire::MakeRequest(RequestCode::kGetMinOffset), seconds(3), note);
  }
  ctx.SleepFor(seconds(1)).value();
  EXPECT_THAT(codes, testing::ElementsAre(ResponseCode::kSystemBusy, ResponseCode::kSuccess));

  service.gate.Close(ctx);
  const auto late = service.client->Call(ctx, wire::MakeRequest(RequestCode::kGetMinOffset));
  EXPECT_EQ(late.value().response_code(), ResponseCode::kServiceNotAvailable);
  EXPECT_EQ(late.value().remark, "this server is stopping");
  service.Close(ctx);
}

class LineKeeper final : public runtime::ForwardingRuntime, private runtime::Log {
 public:
  using ForwardingRuntime::ForwardingRuntime;
  runtime::Log& log() override { return *this; }

  std::vector<std::string> lines;

 private:
  [[nodiscard]] bool enabled(runtime::LogLevel) const override { return true; }
  void Write(runtime::LogLevel, std::string_view, std::string_view line) override {
    lines.emplace_back(line);
  }
};

// ACCESS-3.
SIM_TEST(Dispatcher, RefusedChangesDoNotFillTheLog) {
  Service service(ctx, sim);
  LineKeeper keeper(sim.runtime());
  const QuickHandler refuse = [](Request& request) -> Answer {
    return request.Refuse(ResponseCode::kNoPermission, "");
  };
  Dispatcher dispatcher(keeper, service.gate,
                        {{RequestCode::kDeleteTopicInNamesrv, refuse, {Access::kDelete, "topic"}}},
                        {.who = "server"});
  for (const bool is_stranger : {true, false}) {
    wire::RemotingCommand request = wire::MakeRequest(RequestCode::kDeleteTopicInNamesrv);
    request.ext_fields.Set("topic", std::string(1000, 't'));
    service.client->SetStranger(is_stranger);
    dispatcher.Dispatch(service.client, std::move(request));
  }
  EXPECT_THAT(keeper.lines, testing::ElementsAre(HasSubstr(" " + std::string(255, 't') + " by ")));
  service.Close(ctx);
}

// BROKER-ADMIN-18.
SIM_TEST(Dispatcher, CountsRequestsByCode) {
  Service service(ctx, sim);
  for (const RequestCode code : {RequestCode::kGetMinOffset, RequestCode::kGetMinOffset,
                                 RequestCode::kDeleteTopicInBroker, RequestCode{4711}}) {
    service.client->Call(ctx, wire::MakeRequest(code)).value();
  }
  const auto stats = service.Stats();
  ASSERT_EQ(stats.size(), 2U);  // Unknown codes take no room.
  EXPECT_THAT(stats.at("request_31_GET_MIN_OFFSET"), StartsWith("count=2 failed=0 p50=100ms"));
  EXPECT_THAT(stats.at("request_215_DELETE_TOPIC_IN_BROKER"), HasSubstr("count=1 failed=1"));
  service.Close(ctx);
}

}  // namespace
}  // namespace rmq::remoting
