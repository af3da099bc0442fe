// What a timeline keeps of a run, and how it is written.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <set>

#include "explain/timeline_files.h"
#include "runtime/runtime.h"
#include "wire/client_bodies.h"
#include "wire/json.h"
#include "wire/json_bean.h"
#include "wire/remoting_command.h"

namespace rmq::simtest {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

std::string RequestFor(const char* topic, int32_t opaque, std::string_view body = "") {
  wire::RemotingCommand request = wire::MakeRequest(wire::RequestCode::kPullMessage);
  request.opaque = opaque;
  request.ext_fields.Set("topic", std::string_view(topic));
  request.body = Bytes::Copy(body);
  return wire::EncodeFrame(request);
}

TEST(MessagesIn, FindsNamesOfMessagesOnce) {
  EXPECT_THAT(MessagesIn("xp0/1#17 p/1 p2/13#4,p0/1#17 p3/1#"), ElementsAre("p0/1#17", "p2/13#4"));
}

TEST(Timeline, AFaultLastsAsLongAsItsLineSays) {
  Timeline timeline;
  timeline.Write(Tick{}, "test/test", runtime::LogLevel::kInfo, "swarm",
                 "fault: kill broker, broker-b-2, 0.250 s");
  EXPECT_EQ(timeline.events().at(0).until, Tick{} + milliseconds(250));
}

void Log(Timeline& timeline, std::string_view area, std::string_view line, int times = 1) {
  for (int i = 0; i < times; ++i) {
    timeline.Write(Tick{}, "test/test", runtime::LogLevel::kInfo, area, line);
  }
}

// `rmq-sim fork` looks there whether its fault has happened.
TEST(Timeline, ALongRunKeepsItsFaults) {
  Timeline timeline;
  Log(timeline, "swarm", "fault: kill broker, broker-a, 0.250 s");
  Log(timeline, "store", "later", Timeline::kMostEvents);
  EXPECT_EQ(timeline.events().front().text, "later");
  ASSERT_EQ(timeline.faults().size(), 1U);
  EXPECT_THAT(timeline.faults().front().text, testing::HasSubstr("kill broker"));
}

TEST(Timeline, ALongRunKeepsWhatLedToItsFirstViolation) {
  Timeline timeline;
  Log(timeline, "store", "the cause");
  Log(timeline, "oracle", "I1: lost");
  Log(timeline, "store", "later", Timeline::kMostEvents);
  Log(timeline, "store", "last");
  EXPECT_EQ(timeline.events().size(), Timeline::kMostEvents);
  EXPECT_EQ(timeline.events().front().text, "the cause");
  EXPECT_EQ(timeline.LastInWords(), "test/test last");
}

TEST(FrameTracker, FindsFramesHoweverTheirBytesCome) {
  FrameTracker tracker;
  const std::string bytes = RequestFor("orders", 1) + RequestFor("bills", 2, "p0/1#17 ...");
  std::vector<FrameTracker::Frame> frames;
  for (const char& byte : bytes) {
    for (FrameTracker::Frame& frame : tracker.Written(4, AsBytes(std::string_view(&byte, 1)))) {
      frames.push_back(std::move(frame));
    }
  }
  ASSERT_EQ(frames.size(), 2U);
  EXPECT_EQ(frames[0].text, "PULL_MESSAGE orders");
  EXPECT_THAT(frames[1].about, ElementsAre("p0/1#17"));
  EXPECT_THAT(tracker.Read(4, frames[0].size - 1), IsEmpty());
  EXPECT_THAT(tracker.Read(4, 1), ElementsAre(frames[0].number));
  EXPECT_THAT(tracker.Read(4, frames[1].size), ElementsAre(frames[1].number));
}

TEST(FrameTracker, BringsAnAnswerTogetherWithItsRequest) {
  FrameTracker tracker;
  const auto first = tracker.Written(4, AsBytes(RequestFor("orders", 7)));
  const auto second = tracker.Written(4, AsBytes(RequestFor("orders", 8)));
  wire::RemotingCommand asked;
  asked.opaque = 7;
  const auto answer = tracker.Written(
      5, AsBytes(wire::EncodeFrame(wire::MakeResponse(asked, wire::ResponseCode::kSuccess))));
  ASSERT_EQ(answer.size(), 1U);
  EXPECT_TRUE(answer[0].reply);
  EXPECT_EQ(answer[0].exchange, first.at(0).exchange);
  EXPECT_NE(answer[0].exchange, second.at(0).exchange);
}

TEST(FrameTracker, NamesTheQueuesOfLocks) {
  FrameTracker tracker;
  wire::RemotingCommand lock = wire::MakeRequest(wire::RequestCode::kLockBatchMq);
  const std::set<MessageQueue> queues = {{"orders", "broker-a", 1}, {"orders", "broker-a", 3}};
  lock.body = Bytes::Copy(wire::ToJson(
      wire::LockBatchRequestBody{.client_id = "c", .consumer_group = "bills", .mq_set = queues}));
  EXPECT_EQ(tracker.Written(4, AsBytes(wire::EncodeFrame(lock))).at(0).text,
            "LOCK_BATCH_MQ orders/1 orders/3 consumerGroup=bills");
  wire::RemotingCommand answer = wire::MakeResponse(lock, wire::ResponseCode::kSuccess);
  answer.body =
      Bytes::Copy(wire::ToJson(wire::LockBatchResponseBody{.lock_ok_mq_set = {*queues.begin()}}));
  EXPECT_EQ(tracker.Written(5, AsBytes(wire::EncodeFrame(answer))).at(0).text,
            "SUCCESS locked: orders/1");
}

TEST(FrameTracker, SaysWhenBytesAreNoFrame) {
  FrameTracker tracker;
  const auto frames = tracker.Written(4, AsBytes(std::string_view("GET / HTTP/1.1\r\n")));
  ASSERT_EQ(frames.size(), 1U);
  EXPECT_EQ(frames[0].text, "bytes that are no frame");
}

// A client that asks a server once, and a server that writes a file and is killed.
class ShortStory : public testing::Test {
 protected:
  ShortStory() {
    sim::Simulation sim({.seed = 1, .log_sink = &timeline_, .trace_sink = &timeline_});
    sim.Run([](Context& ctx, sim::Simulation& world) {
      sim::Machine& here = world.AddMachine("broker-a");
      sim::Process& server = world.Start(here, "broker", Serve);
      (void)ctx.SleepFor(seconds(1));
      world.Start(world.AddMachine("client"), "client",
                  [&](Context& own, runtime::Runtime& runtime) {
                    auto stream = runtime.network().Connect(own, {here.ip(), 10911});
                    if (stream.has_value())
                      (void)runtime::WriteFully(own, **stream, AsBytes(RequestFor("orders", 1)));
                    (void)own.SleepFor(seconds(1));
                  });
      (void)ctx.SleepFor(seconds(1));
      RMQ_LOG(world.runtime().log(), kInfo, "swarm", "fault: kill broker, broker-a, 0.250 s");
      world.Kill(server);
      RMQ_LOG(world.runtime().log(), kError, "oracle", "I1: </script> is lost");
    });
  }

  static void Serve(Context& ctx, runtime::Runtime& runtime) {
    auto directory = runtime.files().OpenDirectory(ctx, "/store", true);
    auto listener = runtime.network().Listen(ctx, {runtime.network().LocalAddress(), 10911});
    auto stream = (*listener)->Accept(ctx);
    std::array<std::byte, 1024> buffer;
    (void)runtime::ReadSome(ctx, **stream, buffer);
    (void)ctx.SleepUntil(kNever);
  }

  const Timeline::Event& Find(Timeline::Kind kind) const {
    const auto found = std::ranges::find(timeline_.events(), kind, &Timeline::Event::kind);
    return found == timeline_.events().end() ? kNothing : *found;
  }
  std::string LaneOf(int lane) const {
    return timeline_.lanes().at(static_cast<size_t>(lane)).name;
  }

  static inline const Timeline::Event kNothing;
  Timeline timeline_;
};

TEST_F(ShortStory, HasTheLifeOfTheServer) {
  const auto server =
      std::ranges::find(timeline_.lanes(), "broker-a/broker", &Timeline::Lane::name);
  ASSERT_NE(server, timeline_.lanes().end());
  ASSERT_EQ(server->lives.size(), 1U);
  EXPECT_EQ(server->lives[0].end, "killed");
  EXPECT_EQ(server->lives[0].to, Tick{} + seconds(2));
}

TEST_F(ShortStory, HasTheRequestFromTheClientToTheServer) {
  const Timeline::Event& frame = Find(Timeline::Kind::kFrame);
  EXPECT_EQ(frame.text, "PULL_MESSAGE orders");
  EXPECT_EQ(LaneOf(frame.lane), "client/client");
  EXPECT_EQ(LaneOf(frame.target), "broker-a/broker");
  EXPECT_GT(frame.until, frame.at);
}

TEST_F(ShortStory, HasFileOperationsAndFaultsWithTheirDurations) {
  const Timeline::Event& file = Find(Timeline::Kind::kFile);
  EXPECT_EQ(file.text, "/store: open directory");
  EXPECT_GT(file.until, file.at);
  const Timeline::Event& fault = Find(Timeline::Kind::kFault);
  EXPECT_EQ(fault.until, fault.at + milliseconds(250));
}

TEST_F(ShortStory, BecomesAPageWhoseScriptNoTextCanEnd) {
  const std::string page = TimelineAsPage(timeline_, {.title = "seed 1", .summary = "short"});
  EXPECT_THAT(page, HasSubstr(R"("checker":"I1")"));
  EXPECT_THAT(page, HasSubstr(R"(\u003c\/script> is lost)"));
}

TEST_F(ShortStory, BecomesATraceForPerfetto) {
  const auto trace = wire::ParseJson(TimelineForPerfetto(timeline_));
  ASSERT_TRUE(trace.has_value()) << trace.error().ToString();
  const wire::JsonValue* events = trace->root().Find("traceEvents");
  ASSERT_NE(events, nullptr);
  size_t arrows = 0;
  for (const wire::JsonValue& event : events->items()) {
    if (event.Find("ph")->text() == "f") ++arrows;
  }
  EXPECT_EQ(arrows, 1U);
}

}  // namespace
}  // namespace rmq::simtest
