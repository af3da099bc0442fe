#include "remoting/client.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <set>

#include "remoting/remoting_for_test.h"
#include "remoting/server.h"

namespace rmq::remoting {
namespace {

using testing::AnyOf;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::UnorderedElementsAre;
using wire::RemotingCommand;

// A server and a client in the test process.
struct World {
  World(Context& context, sim::Simulation& simulation, ClientOptions options = {})
      : ctx(context), client(simulation.runtime(), nullptr, options) {
    server = Server::Listen(ctx, simulation.runtime(),
                            {.ip = simulation.test_machine().ip(), .port = 0}, handler)
                 .value();
    address = server->local().ToString();
  }
  ~World() {
    client.Close(ctx);
    server->Close(ctx);
  }
  Context& ctx;
  QuietHandler handler;
  std::unique_ptr<Server> server;
  Client client;
  std::string address;
};

// CONN-12.
SIM_TEST(Client, CallersShareOneConnect) {
  World world(ctx, sim);
  runtime::TaskGroup group(ctx);
  int answered = 0;
  for (int i = 0; i < 10; ++i) {
    group.Spawn("caller", [&](Context& caller) {
      EXPECT_TRUE(world.client.Call(caller, world.address, EchoRequest("x")).has_value());
      ++answered;
    });
    world.client.CallAsync(world.address, EchoRequest("y"), seconds(1),
                           [&](Result<RemotingCommand> got) {
                             EXPECT_TRUE(got.has_value());
                             ++answered;
                           });
  }
  group.Wait();
  ctx.SleepFor(seconds(1)).value();
  EXPECT_EQ(answered, 20);
  EXPECT_EQ(world.server->connection_count(), 1U);
}

SIM_TEST(Client, ConnectsAgainAfterTheConnectionBroke) {
  World world(ctx, sim);
  EXPECT_TRUE(world.client.Call(ctx, world.address, EchoRequest("x")).has_value());
  sim.ResetConnections(sim.test_machine(), sim.test_machine());
  ctx.SleepFor(milliseconds(1)).value();
  EXPECT_TRUE(world.client.Call(ctx, world.address, EchoRequest("y")).has_value());
  world.client.Disconnect(world.address);
  EXPECT_TRUE(world.client.Call(ctx, world.address, EchoRequest("z")).has_value());
}

SIM_TEST(Client, ResolvesNames) {
  World world(ctx, sim);
  sim.RegisterHost("namesrv", {sim.test_machine().ip()});
  const std::string address = fmt::format("namesrv:{}", world.server->local().port);
  EXPECT_TRUE(world.client.Call(ctx, address, EchoRequest("x")).has_value());
  const auto unknown = world.client.Call(ctx, "nobody:1", EchoRequest("x"));
  EXPECT_EQ(unknown.error().code(), ErrorCode::kUnavailable);
  EXPECT_THAT(unknown.error().message(), HasSubstr("nobody:1"));
  EXPECT_EQ(world.client.Call(ctx, "no port", EchoRequest("x")).error().code(),
            ErrorCode::kInvalidArgument);
}

// CONN-14: as when one of the machines behind a name is off.
SIM_TEST(Client, GetsPastAnAddressThatIsSilent) {
  World world(ctx, sim);
  auto& off = sim.AddMachine("off");
  sim.Partition({&sim.test_machine()}, {&off});
  sim.RegisterHost("namesrv", {off.ip(), sim.test_machine().ip()});
  const std::string address = fmt::format("namesrv:{}", world.server->local().port);
  Context patient = ctx.WithTimeout(seconds(10));
  EXPECT_TRUE(world.client.Call(patient, address, EchoRequest("x")).has_value());
}

SIM_TEST(Client, SaysThatNobodyListens) {
  World world(ctx, sim);
  const std::string address = Endpoint{sim.test_machine().ip(), 1}.ToString();
  EXPECT_EQ(world.client.Call(ctx, address, EchoRequest("x")).error().code(),
            ErrorCode::kConnectionRefused);
  EXPECT_EQ(world.client.SendOneway(ctx, address, EchoRequest("x")).error().code(),
            ErrorCode::kConnectionRefused);
  std::optional<ErrorCode> code;
  world.client.CallAsync(address, EchoRequest("x"), seconds(1),
                         [&](Result<RemotingCommand> got) { code = got.error().code(); });
  EXPECT_EQ(code, std::nullopt);
  ctx.SleepFor(seconds(1)).value();
  EXPECT_EQ(code, ErrorCode::kConnectionRefused);
}

SIM_TEST(Client, ATimeoutIncludesTheConnect) {
  World world(ctx, sim);
  sim::Machine& far = sim.AddMachine("far");
  sim.Partition({&sim.test_machine()}, {&far});
  const std::string address = Endpoint{far.ip(), 1}.ToString();
  std::optional<Tick> failed_at;
  world.client.CallAsync(address, EchoRequest("x"), seconds(1), [&](Result<RemotingCommand> got) {
    EXPECT_EQ(got.error().code(), ErrorCode::kUnavailable);
    failed_at = sim.runtime().clock().Now();
  });
  const Tick before = ctx.Now();
  Context quick = ctx.WithTimeout(seconds(2));
  EXPECT_EQ(world.client.Call(quick, address, EchoRequest("x")).error().code(),
            ErrorCode::kUnavailable);
  EXPECT_LE(ctx.Now() - before, milliseconds(2100));
  ASSERT_TRUE(failed_at.has_value());
  EXPECT_LE(*failed_at - before, milliseconds(1100));
}

// Else it took the two minutes for which the system tries, though another broker may be up.
SIM_TEST(Client, GivesAConnectUpAfterThreeSeconds) {
  World world(ctx, sim);
  sim::Machine& off = sim.AddMachine("off");
  sim.Partition({&sim.test_machine()}, {&off});
  const Tick before = ctx.Now();
  const auto called = world.client.Call(ctx, Endpoint{off.ip(), 1}.ToString(), EchoRequest("x"));
  EXPECT_EQ(called.error().code(), ErrorCode::kUnavailable);
  EXPECT_LE(ctx.Now() - before, milliseconds(3100));
}

// CLIENT-3: once nobody waits for an answer there any more.
SIM_TEST(Client, LeavesAServerThatSendsItAway) {
  World world(ctx, sim);
  runtime::TaskGroup group(ctx);
  group.Spawn("caller", [&](Context& own) {
    EXPECT_TRUE(world.client.Call(own, world.address, EchoRequest("x", "later")).has_value());
  });
  while (world.handler.kept.empty()) ctx.SleepFor(milliseconds(1)).value();
  world.handler.sends_away = 1;
  EXPECT_EQ(world.client.Call(ctx, world.address, EchoRequest("y"))->body.text(), "y");
  EXPECT_EQ(world.server->connection_count(), 2U);
  EchoHandler::Answer(*world.handler.kept[0].first, world.handler.kept[0].second);
  group.Wait();
  ctx.SleepFor(milliseconds(1)).value();
  EXPECT_EQ(world.server->connection_count(), 1U);
}

// CLIENT-3.
SIM_TEST(Client, LeavesAServerThatSendsAnAsynchronousCallAway) {
  World world(ctx, sim);
  int answers = 0;
  const auto call = [&](wire::RemotingCommand request) {
    world.client.CallAsync(world.address, std::move(request), seconds(9),
                           [&](const auto& answer) { answers += answer.has_value() ? 1 : 0; });
    ctx.SleepFor(seconds(1)).value();
  };
  call(EchoRequest("x", "later"));
  world.handler.sends_away = 1;
  call(EchoRequest("y"));
  call(EchoRequest("z"));
  EXPECT_EQ(world.server->connection_count(), 2U);

  EchoHandler::Answer(*world.handler.kept.at(0).first, world.handler.kept.at(0).second);
  ctx.SleepFor(seconds(1)).value();
  EXPECT_EQ(answers, 3);
  EXPECT_EQ(world.server->connection_count(), 1U);
}

// Its own end would be final for who calls.
SIM_TEST(Client, AConnectionThatEndsIsNotTheEndOfTheClient) {
  World world(ctx, sim, {.connection = {.max_outbound_bytes = 500'000}});
  const Endpoint any_port{.ip = sim.test_machine().ip(), .port = 0};
  const auto deaf = sim.runtime().network().Listen(ctx, any_port).value();
  const std::string address = deaf->local().ToString();
  std::set<ErrorCode> codes;
  runtime::TaskGroup group(ctx);
  for (int i = 0; i < 20; ++i) {
    group.Spawn("caller", [&](Context& own) {
      const auto got = world.client.Call(own, address, EchoRequest(std::string(100'000, 'x')));
      codes.insert(got.error().code());
    });
  }
  ctx.SleepFor(seconds(1)).value();
  world.client.Disconnect(address);
  group.Wait();
  EXPECT_THAT(codes, UnorderedElementsAre(ErrorCode::kConnectionReset, ErrorCode::kUnavailable));
}

SIM_TEST(Client, ClosesAsSoonAsItsConnectionsHaveEnded) {
  World world(ctx, sim);
  for (int i = 0; i < 2; ++i) {
    EXPECT_TRUE(world.client.Call(ctx, world.address, EchoRequest("x")).has_value());
    if (i == 0) world.client.Disconnect(world.address);
  }
  const Tick before = ctx.Now();
  world.client.Close(ctx);
  EXPECT_LE(ctx.Now() - before, milliseconds(100));
  EXPECT_EQ(world.client.Call(ctx, world.address, EchoRequest("x")).error().code(),
            ErrorCode::kClosed);
}

// Else a peer that is off would fill our memory.
SIM_TEST(Client, BoundsTheCallsThatWaitForAConnect) {
  World world(ctx, sim, {.connection = {.max_pending_calls = 2}});
  sim::Machine& far = sim.AddMachine("far");
  sim.Partition({&sim.test_machine()}, {&far});
  std::vector<ErrorCode> codes;
  for (int i = 0; i < 3; ++i) {
    world.client.CallAsync(
        Endpoint{far.ip(), 1}.ToString(), EchoRequest("x"), seconds(1),
        [&](Result<RemotingCommand> got) { codes.push_back(got.error().code()); });
  }
  ctx.SleepFor(milliseconds(1)).value();
  EXPECT_THAT(codes, ElementsAre(ErrorCode::kResourceExhausted));
  ctx.SleepFor(seconds(2)).value();
  EXPECT_EQ(codes.size(), 3U);
}

// So consumers commit their last offsets.
SIM_TEST(Client, WritesItsOneWayRequestsBeforeItCloses) {
  QuietHandler handler;
  const auto server =
      Server::Listen(ctx, sim.runtime(), {.ip = sim.test_machine().ip(), .port = 0}, handler)
          .value();
  Client client(sim.runtime(), nullptr);
  const std::string address = server->local().ToString();
  for (int i = 0; i < 3; ++i) {
    EXPECT_TRUE(
        client.SendOneway(ctx, address, EchoRequest(std::string(1'000'000, 'x'))).has_value());
  }
  client.Close(ctx);
  ctx.SleepFor(seconds(1)).value();
  EXPECT_EQ(handler.requests, 3);
  server->Close(ctx);
}

// CONN-13.
SIM_TEST(Client, AConnectionOnWhichNothingComesIsMadeAnew) {
  World world(ctx, sim);
  EXPECT_TRUE(world.client.Call(ctx, world.address, EchoRequest("x")).has_value());
  const auto call = [&](nanoseconds timeout, std::string_view remark) {
    Context limited = ctx.WithTimeout(timeout);
    const auto got = world.client.Call(limited, world.address, EchoRequest("x", remark));
    ctx.SleepFor(milliseconds(1)).value();  // The server hears of an end.
    return got.has_value();
  };
  EXPECT_FALSE(call(milliseconds(900), "later"));  // Too short to mean anything.
  EXPECT_EQ(world.server->connection_count(), 1U);
  runtime::TaskGroup group(ctx);
  group.Spawn("somebody else", [&](Context& other) {
    other.SleepFor(milliseconds(500)).value();
    EXPECT_TRUE(world.client.Call(other, world.address, EchoRequest("y")).has_value());
  });
  EXPECT_FALSE(call(seconds(2), "later"));  // Slow, but something came.
  group.Wait();
  EXPECT_EQ(world.server->connection_count(), 1U);

  EXPECT_FALSE(call(seconds(2), "later"));
  EXPECT_EQ(world.server->connection_count(), 0U);
  EXPECT_TRUE(call(seconds(2), ""));

  std::optional<ErrorCode> code;
  world.client.CallAsync(world.address, EchoRequest("x", "later"), seconds(2),
                         [&](Result<RemotingCommand> got) { code = got.error().code(); });
  ctx.SleepFor(seconds(3)).value();
  EXPECT_EQ(code, ErrorCode::kDeadlineExceeded);
  EXPECT_EQ(world.server->connection_count(), 0U);
}

// The first caller gives up while the connect goes on for the others.
SIM_TEST(Client, ACallerThatGivesUpDoesNotEndTheConnect) {
  World world(ctx, sim);
  sim::Machine& far = sim.AddMachine("far");
  sim.Start(far, "server", [ip = far.ip()](Context& server_ctx, runtime::Runtime& runtime) {
    QuietHandler handler;
    const auto server =
        Server::Listen(server_ctx, runtime, {.ip = ip, .port = 9876}, handler).value();
    (void)server_ctx.SleepFor(hours(1));
    server->Close(server_ctx);
  });
  ctx.SleepFor(seconds(1)).value();
  sim.ChangeLink(sim.test_machine(), far, {.latency = milliseconds(500)});
  const std::string address = Endpoint{far.ip(), 9876}.ToString();
  runtime::TaskGroup group(ctx);
  group.Spawn("impatient", [&](Context& caller) {
    Context quick = caller.WithTimeout(milliseconds(10));
    EXPECT_FALSE(world.client.Call(quick, address, EchoRequest("x")).has_value());
  });
  group.Spawn("patient", [&](Context& caller) {
    EXPECT_TRUE(world.client.Call(caller, address, EchoRequest("x")).has_value());
  });
  group.Wait();
}

// CONN-12.
SIM_TEST(Client, AnswersServersThatItDoesNotSupportTheirRequests) {
  class AskingHandler : public QuietHandler {
   public:
    void HandleRequest(const std::shared_ptr<Connection>& connection,
                       RemotingCommand request) override {
      Answer(*connection, request);
      connection->CallAsync(
          wire::MakeRequest(wire::RequestCode::kNotifyConsumerIdsChanged), seconds(1),
          [this](Result<RemotingCommand> got) { code = got.value().response_code(); });
    }
    wire::ResponseCode code = wire::ResponseCode::kSuccess;
  };
  AskingHandler handler;
  const auto server =
      Server::Listen(ctx, sim.runtime(), {.ip = sim.test_machine().ip(), .port = 0}, handler)
          .value();
  Client client(sim.runtime(), nullptr);
  EXPECT_TRUE(client.Call(ctx, server->local().ToString(), EchoRequest("x")).has_value());
  ctx.SleepFor(seconds(1)).value();
  EXPECT_EQ(handler.code, wire::ResponseCode::kRequestCodeNotSupported);
  client.Close(ctx);
  server->Close(ctx);
}

// Calls in every stage, then Close: each ends, with kCancelled unless it was answered, and none
// afterwards.
SIM_TEST_SEEDS(Client, NoCallbackComesAfterClose, /*seeds=*/100) {
  QuietHandler handler;
  const auto server =
      Server::Listen(ctx, sim.runtime(), {.ip = sim.test_machine().ip(), .port = 0}, handler)
          .value();
  sim::Machine& far = sim.AddMachine("far");
  sim.Partition({&sim.test_machine()}, {&far});
  auto client = std::make_unique<Client>(sim.runtime(), nullptr);
  const std::string near_address = server->local().ToString();
  const std::string far_address = Endpoint{far.ip(), 1}.ToString();
  int pending = 0;
  for (int i = 0; i < 12; ++i) {
    ++pending;
    client->CallAsync(i % 3 == 0 ? far_address : near_address,
                      EchoRequest("x", i % 3 == 1 ? "later" : ""), seconds(60),
                      [&](Result<RemotingCommand> got) {
                        if (!got.has_value()) {
                          EXPECT_EQ(got.error().code(), ErrorCode::kCancelled);
                        }
                        --pending;
                      });
  }
  runtime::Gate gate;
  ctx.executor().Spawn(gate, "caller", [&](Context& caller) {
    const auto called = client->Call(caller, near_address, EchoRequest("x", "later"));
    EXPECT_THAT(called.error().code(), AnyOf(ErrorCode::kCancelled, ErrorCode::kClosed));
  });
  ctx.SleepFor(microseconds(static_cast<int64_t>(sim.runtime().random().Draw("test: run", 0, 200))))
      .value();
  client->Close(ctx);
  EXPECT_EQ(pending, 0);
  gate.Close(ctx);
  client.reset();
  server->Close(ctx);
}

}  // namespace
}  // namespace rmq::remoting
