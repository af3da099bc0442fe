// CONN-28, CONN-29. Each test runs with connections on the daemon's executor, and with connections
// on network executors.
#include "remoting/frame_admission.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstddef>
#include <deque>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "remoting/connection.h"
#include "remoting/memory_budget.h"
#include "remoting/network_executors.h"
#include "remoting/remoting_for_test.h"
#include "sim/sim_test.h"

namespace rmq::remoting {
namespace {

// With this share, frames are small up to 1 KiB, and medium up to 8 KiB.
constexpr size_t kShareBytes = 100'000;

// A daemon with a budget. Its handler keeps the requests that `Frame` makes.
class TightDaemon {
 public:
  struct Peer {
    EchoHandler handler;
    std::unique_ptr<runtime::Stream> stream;
    std::shared_ptr<Connection> connection;
  };

  TightDaemon(Context& ctx, sim::Simulation& sim, int threads)
      : ctx_(ctx),
        sim_(sim),
        executors_(sim.runtime(), "network-" + std::to_string(threads),
                   {.count = threads, .move_after = 0}),
        budget_(ctx.executor(), {.response_bytes = 1 << 30, .large_frame_bytes = kShareBytes}) {}
  ~TightDaemon() {
    for (const Peer& peer : peers_) peer.connection->Close();
  }

  // The connection has served a request, so it is on a network executor if there is one.
  Peer& Connect(ConnectionOptions options = {}) {
    StreamPair streams = MakeStreams(ctx_, sim_);
    options.executors = &executors_;
    options.budget = &budget_;
    Peer& peer = peers_.emplace_back();
    peer.stream = std::move(streams.a);
    peer.connection =
        Connection::Start(sim_.runtime(), std::move(streams.b), peer.handler, options);
    Write(peer, FrameOf(EchoRequest("hello"), 1));
    EXPECT_TRUE(ReadFrame(ctx_, *peer.stream).has_value());
    return peer;
  }
  Peer& ConnectAndWrite(std::string_view bytes, ConnectionOptions options = {}) {
    Peer& peer = Connect(options);
    Write(peer, bytes);
    return peer;
  }
  void Write(Peer& peer, std::string_view bytes) {
    static_cast<void>(WriteFully(ctx_, *peer.stream, AsBytes(bytes)));
    Wait(milliseconds(50));
  }
  void Finish(Peer& peer) {
    peer.handler.kept.clear();
    Wait(milliseconds(50));
  }
  void Wait(nanoseconds time) { ctx_.SleepFor(time).value(); }
  [[nodiscard]] const MemoryShare& large() const { return *budget_.frames()->large; }

  static std::string Frame(size_t body_bytes) {
    return FrameOf(EchoRequest(std::string(body_bytes, 'x'), "later"), 2);
  }

 private:
  Context& ctx_;
  sim::Simulation& sim_;
  NetworkExecutors executors_;
  MemoryBudget budget_;
  std::deque<Peer> peers_;
};

using testing::IsEmpty;
using testing::SizeIs;

SIM_TEST(FrameAdmission, KeepsAFrameChargedUntilItsRequestIsHandled) {
  for (const int threads : {0, 2}) {
    TightDaemon daemon(ctx, sim, threads);
    const std::string frame = TightDaemon::Frame(60'000);
    auto& first = daemon.ConnectAndWrite(frame);
    auto& second = daemon.ConnectAndWrite(frame);
    EXPECT_THAT(first.handler.kept, SizeIs(1));
    EXPECT_THAT(second.handler.kept, IsEmpty());
    EXPECT_EQ(daemon.large().used_bytes(), frame.size());
    EXPECT_LE(second.connection->buffered_bytes(), 1024U);

    daemon.Finish(first);
    ASSERT_THAT(second.handler.kept, SizeIs(1));
    EXPECT_EQ(second.handler.kept[0].second.body.text(), std::string(60'000, 'x'));
    daemon.Finish(second);
    EXPECT_EQ(daemon.large().used_bytes(), 0U);
  }
}

// The first frame is larger than the share. The third would fit beside it sooner than the second.
SIM_TEST(FrameAdmission, ServesLargeFramesInOrderAndLetsSmallerKindsPass) {
  for (const int threads : {0, 2}) {
    TightDaemon daemon(ctx, sim, threads);
    auto& oversized = daemon.ConnectAndWrite(TightDaemon::Frame(150'000));
    auto& second = daemon.ConnectAndWrite(TightDaemon::Frame(60'000));
    auto& third = daemon.ConnectAndWrite(TightDaemon::Frame(60'000));
    EXPECT_THAT(daemon.ConnectAndWrite(TightDaemon::Frame(500)).handler.kept, SizeIs(1));
    EXPECT_THAT(daemon.ConnectAndWrite(TightDaemon::Frame(5000)).handler.kept, SizeIs(1));
    EXPECT_THAT(oversized.handler.kept, SizeIs(1));

    daemon.Finish(oversized);
    auto& fourth = daemon.ConnectAndWrite(TightDaemon::Frame(10'000));
    EXPECT_THAT(second.handler.kept, SizeIs(1));
    EXPECT_THAT(third.handler.kept, IsEmpty());
    EXPECT_THAT(fourth.handler.kept, IsEmpty());

    third.connection->Close();
    daemon.Wait(milliseconds(50));
    EXPECT_THAT(fourth.handler.kept, SizeIs(1));
    EXPECT_EQ(daemon.large().waiting_count(), 0U);
  }
}

SIM_TEST_OPTIONS(FrameAdmission, ClosesAPeerThatTricklesOnlyWhileOthersWait, 1,
                 sim::WithWarnings()) {
  for (const int threads : {0, 2}) {
    TightDaemon daemon(ctx, sim, threads);
    const std::string frame = TightDaemon::Frame(60'000);
    auto& slow = daemon.ConnectAndWrite(frame.substr(0, 1000));
    daemon.Wait(seconds(30));
    EXPECT_FALSE(slow.connection->closed());

    sim::TheWarnings().lines.clear();
    auto& other = daemon.ConnectAndWrite(frame);
    for (int i = 0; i < 50; ++i) daemon.Write(slow, "x");
    EXPECT_TRUE(slow.connection->closed());
    EXPECT_THAT(other.handler.kept, SizeIs(1));
    EXPECT_THAT(sim::TheWarnings().lines,
                testing::Contains(testing::HasSubstr("other clients need the memory")));
  }
}

SIM_TEST(FrameAdmission, KeepsAPeerThatPausesBrieflyAndThenSendsSteadily) {
  for (const int threads : {0, 2}) {
    TightDaemon daemon(ctx, sim, threads);
    const std::string frame = TightDaemon::Frame(60'000);
    auto& slow = daemon.ConnectAndWrite(frame.substr(0, 3000));
    daemon.ConnectAndWrite(frame);
    daemon.Wait(seconds(7));
    for (size_t at = 3000; at < frame.size(); at += 3000) {
      daemon.Write(slow, frame.substr(at, 3000));
      daemon.Wait(milliseconds(900));
    }
    EXPECT_THAT(slow.handler.kept, SizeIs(1));
  }
}

SIM_TEST(FrameAdmission, EndsAWaitAfterAMinuteAndNotAtTheIdleTime) {
  for (const int threads : {0, 2}) {
    TightDaemon daemon(ctx, sim, threads);
    daemon.ConnectAndWrite(TightDaemon::Frame(60'000));
    auto& waiting =
        daemon.ConnectAndWrite(TightDaemon::Frame(60'000), {.idle_timeout = seconds(5)});
    daemon.Wait(seconds(59));
    EXPECT_FALSE(waiting.connection->closed());
    daemon.Wait(seconds(2));
    EXPECT_TRUE(waiting.connection->closed());
    EXPECT_EQ(daemon.large().waiting_count(), 0U);
  }
}

SIM_TEST(FrameAdmission, LeavesNoMemoryToAPeerThatIsNotServed) {
  for (const int threads : {0, 2}) {
    TightDaemon daemon(ctx, sim, threads);
    const std::string frame = TightDaemon::Frame(60'000);
    auto& paused = daemon.ConnectAndWrite(frame.substr(0, 1000));
    paused.connection->SetThrottled(true);
    daemon.Write(paused, frame.substr(1000));
    auto& other = daemon.ConnectAndWrite(frame);
    daemon.Wait(seconds(13));
    EXPECT_TRUE(paused.connection->closed());
    EXPECT_THAT(other.handler.kept, SizeIs(1));
  }
}

// ACCESS-18.
SIM_TEST(FrameAdmission, ChargesNothingForAStranger) {
  TightDaemon daemon(ctx, sim, /*threads=*/0);
  auto& stranger = daemon.Connect();
  stranger.connection->SetStranger(true);
  daemon.Write(stranger, TightDaemon::Frame(150'000).substr(0, 1000));
  EXPECT_EQ(daemon.large().used_bytes(), 0U);
}

}  // namespace
}  // namespace rmq::remoting
