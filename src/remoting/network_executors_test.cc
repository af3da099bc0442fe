#include "remoting/network_executors.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "remoting/remoting_for_test.h"
#include "runtime/gate.h"

namespace rmq::remoting {
namespace {

// A connection that may move, and the stream of its peer.
struct MovingEnd {
  MovingEnd(Context& own, sim::Simulation& sim, NetworkExecutors& executors,
            ConnectionOptions options = {})
      : ctx(own) {
    StreamPair streams = MakeStreams(ctx, sim);
    peer = std::move(streams.a);
    options.executors = &executors;
    connection = Connection::Start(sim.runtime(), std::move(streams.b), handler, options);
  }
  ~MovingEnd() { connection->Close(); }
  void Write(std::string_view bytes) { WriteFully(ctx, *peer, AsBytes(bytes)).value(); }
  // `count` requests in one write.
  void Ask(int count) {
    std::string frames;
    for (int i = 0; i < count; ++i) frames += FrameOf(EchoRequest("x"), i);
    Write(frames);
    for (int i = 0; i < count; ++i) ASSERT_EQ(ReadFrame(ctx, *peer).value().opaque, i);
    Settle();
  }
  void Settle() { ctx.SleepFor(milliseconds(100)).value(); }

  Context& ctx;
  EchoHandler handler;
  std::unique_ptr<runtime::Stream> peer;
  std::shared_ptr<Connection> connection;
};

constexpr NetworkExecutors::Options kMovesAtOnce = {.count = 1, .move_after = 0};

// CONN-17.
SIM_TEST(NetworkExecutors, TakeBusyConnectionsAndLeaveLoneRequestsWhereTheyAre) {
  NetworkExecutors executors(sim.runtime(), "network", {.count = 2, .move_after = 20});
  MovingEnd lone(ctx, sim, executors);
  for (int i = 0; i < 50; ++i) lone.Ask(1);
  EXPECT_THAT(executors.ConnectionCounts(), testing::ElementsAre(0, 0));

  MovingEnd first(ctx, sim, executors);
  MovingEnd second(ctx, sim, executors);
  first.Ask(200);
  second.Ask(200);
  EXPECT_THAT(executors.ConnectionCounts(), testing::ElementsAre(1, 1));

  first.peer->Abort();
  first.Settle();
  EXPECT_EQ(first.handler.closed, 1);
  EXPECT_THAT(executors.ConnectionCounts(), testing::ElementsAre(0, 1));
}

// CONN-17.
SIM_TEST(NetworkExecutors, TakeAConnectionWithFewAndLargeRequests) {
  NetworkExecutors executors(sim.runtime(), "network", {.count = 1, .move_after = 20});
  MovingEnd end(ctx, sim, executors);
  for (int i = 0; i < 3; ++i) {
    end.Write(FrameOf(EchoRequest(std::string(100'000, 'x')), i));
    ASSERT_EQ(ReadFrame(ctx, *end.peer).value().opaque, i);
    end.Settle();
  }
  EXPECT_THAT(executors.ConnectionCounts(), testing::ElementsAre(1));
}

// CONN-17.
SIM_TEST(NetworkExecutors, GiveBackAConnectionThatHasBecomeQuiet) {
  NetworkExecutors executors(sim.runtime(), "network", {.count = 1, .move_after = 20});
  MovingEnd end(ctx, sim, executors);
  for (int round = 0; round < 2; ++round) {
    end.Ask(200);
    EXPECT_THAT(executors.ConnectionCounts(), testing::ElementsAre(1));
    for (int i = 0; i < 30; ++i) end.Ask(1);
    EXPECT_THAT(executors.ConnectionCounts(), testing::ElementsAre(0));
  }
}

// CONN-18: it moves there and back all the time, also while answers pile up.
SIM_TEST(NetworkExecutors, KeepTheOrderOfAnswersOverManyMoves) {
  constexpr int kRequests = 3000;
  NetworkExecutors executors(sim.runtime(), "network", kMovesAtOnce);
  MovingEnd end(ctx, sim, executors, {.max_outbound_bytes = 20'000});
  runtime::Random& random = sim.runtime().random();
  runtime::Gate gate;
  ctx.executor().Spawn(gate, "asker", [&](Context& asker) {
    for (int i = 0; i < kRequests; ++i) {
      const std::string body(random.Draw("size", 0, 8) == 0 ? 15'000 : 10, 'x');
      WriteFully(asker, *end.peer, AsBytes(FrameOf(EchoRequest(body), i))).value();
      asker.SleepFor(microseconds(random.Draw("pause", 0, 8))).value();
    }
  });
  for (int i = 0; i < kRequests; ++i) {
    ASSERT_EQ(ReadFrame(ctx, *end.peer).value().opaque, i);
    if (i % 500 == 0) end.Settle();
  }
  gate.Close(ctx);
}

// CONN-18.
SIM_TEST(NetworkExecutors, GoOnAtAnyByteOfARequest) {
  NetworkExecutors executors(sim.runtime(), "network", kMovesAtOnce);
  const std::string frames = FrameOf(EchoRequest("one"), 1) + FrameOf(EchoRequest("two"), 2);
  for (size_t cut = 1; cut < frames.size(); ++cut) {
    MovingEnd end(ctx, sim, executors);
    end.Write(frames.substr(0, cut));
    end.Settle();
    ASSERT_THAT(executors.ConnectionCounts(), testing::ElementsAre(1));
    end.Write(frames.substr(cut));
    ASSERT_EQ(ReadFrame(ctx, *end.peer).value().body.text(), "one");
    ASSERT_EQ(ReadFrame(ctx, *end.peer).value().body.text(), "two");
  }
}

// CONN-18, CONN-19, CONN-5.
SIM_TEST(NetworkExecutors, StopReadingWhileThePeerDoesNotRead) {
  constexpr size_t kLimit = 500'000;
  constexpr int kRequests = 100;
  NetworkExecutors executors(sim.runtime(), "network", kMovesAtOnce);
  MovingEnd end(ctx, sim, executors, {.max_outbound_bytes = kLimit});
  const std::string body(100'000, 'x');
  int written = 0;
  runtime::Gate gate;
  ctx.executor().Spawn(gate, "asker", [&](Context& asker) {
    for (; written < kRequests; ++written) {
      WriteFully(asker, *end.peer, AsBytes(FrameOf(EchoRequest(body), written))).value();
    }
  });
  ctx.SleepFor(seconds(1)).value();
  EXPECT_FALSE(end.connection->HasRoomForAnswer());
  EXPECT_LT(end.handler.requests, 15);
  EXPECT_LT(written, 25);
  for (int i = 0; i < kRequests; ++i) EXPECT_EQ(ReadFrame(ctx, *end.peer).value().opaque, i);
  gate.Close(ctx);
  end.Settle();
  EXPECT_LE(end.connection->outbound_bytes(), kLimit / 8);
}

// CONN-19: nothing goes back with which the broker's executor could say how far it is.
SIM_TEST(NetworkExecutors, ReadOnWhenRequestsHaveNoAnswers) {
  NetworkExecutors executors(sim.runtime(), "network", kMovesAtOnce);
  MovingEnd end(ctx, sim, executors, {.max_outbound_bytes = 32'000});
  wire::RemotingCommand oneway = EchoRequest(std::string(300, 'x'));
  oneway.flag |= wire::RemotingCommand::kOnewayFlag;
  for (int i = 0; i < 100; ++i) end.Write(FrameOf(oneway, i));
  end.peer->CloseWrite();
  ctx.SleepFor(seconds(1)).value();
  EXPECT_EQ(end.handler.requests, 100);
  EXPECT_EQ(end.handler.closed, 1);
}

// CONN-11.
SIM_TEST(NetworkExecutors, WriteWhatIsQueuedBeforeTheEnd) {
  NetworkExecutors executors(sim.runtime(), "network", kMovesAtOnce);
  MovingEnd end(ctx, sim, executors);
  end.Ask(1);
  end.connection->SendOneway(EchoRequest("last")).value();
  end.connection->CloseAfterWrites();
  EXPECT_EQ(ReadFrame(ctx, *end.peer).value().body.text(), "last");
  EXPECT_EQ(ReadFrame(ctx, *end.peer).error().code(), ErrorCode::kClosed);
}

// CONN-2, CONN-6.
SIM_TEST(NetworkExecutors, CloseConnectionsThatAreIdleOrSendNoFrames) {
  NetworkExecutors executors(sim.runtime(), "network", kMovesAtOnce);
  MovingEnd idle(ctx, sim, executors, {.idle_timeout = seconds(10)});
  MovingEnd wrong(ctx, sim, executors);
  idle.Ask(1);
  wrong.Ask(1);
  wrong.Write("GET / HTTP/1.1\r\n");
  ctx.SleepFor(seconds(9)).value();
  EXPECT_TRUE(wrong.connection->closed());
  EXPECT_FALSE(idle.connection->closed());
  ctx.SleepFor(seconds(2)).value();
  EXPECT_TRUE(idle.connection->closed());
}

SIM_TEST(NetworkExecutors, FollowALargerFrameSize) {
  NetworkExecutors executors(sim.runtime(), "network", kMovesAtOnce);
  MovingEnd end(ctx, sim, executors);
  end.handler.max_frame_size = 2000;
  end.Ask(1);
  end.handler.max_frame_size = 20'000;
  executors.FollowFrameSizes();
  end.Settle();
  end.Write(FrameOf(EchoRequest(std::string(5000, 'x')), 1));
  EXPECT_EQ(ReadFrame(ctx, *end.peer).value().body.size(), 5000U);
}

// CONN-17.
SIM_TEST(NetworkExecutors, TakeAnEncryptedConnectionAtOnceAndKeepIt) {
  NetworkExecutors executors(sim.runtime(), "network", {.count = 1, .move_after = 20});
  StreamPair streams = MakeStreams(ctx, sim);
  int writes = 0;
  EchoHandler handler;
  const auto connection = Connection::Start(
      sim.runtime(),
      std::make_unique<CountingStream>(std::move(streams.b), writes, /*encrypted=*/true), handler,
      {.executors = &executors});
  for (int i = 0; i < 50; ++i) {
    WriteFully(ctx, *streams.a, AsBytes(FrameOf(EchoRequest("x"), i))).value();
    EXPECT_EQ(ReadFrame(ctx, *streams.a).value().opaque, i);
    ctx.SleepFor(milliseconds(100)).value();
    EXPECT_THAT(executors.ConnectionCounts(), testing::ElementsAre(1)) << i;
  }
  connection->Close();
}

}  // namespace
}  // namespace rmq::remoting
