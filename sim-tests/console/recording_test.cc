// A run of the simulator in the Console's pages.
#include "console/desk.h"
#include "explain/recorder.h"

namespace rmq::simtest {
namespace {

using testing::HasSubstr;

// The first whose storm ends a broker.
const RecordedRun& RunWithACrash() {
  static const RecordedRun run = [] {
    for (uint64_t seed = 1;; seed += 2) {
      RecordedRun one = RunAndRecord({.seed = seed});
      const auto is_crash = [](const console::RecordedEvent& event) {
        return event.kind == "crash" && event.node.starts_with("broker");
      };
      if (std::ranges::any_of(one.recording.events, is_crash)) return one;
    }
  }();
  return run;
}

// CONSOLE-20.
TEST(Recording, IsOfTheVeryRunOfItsSeed) {
  const RecordedRun& run = RunWithACrash();

  EXPECT_TRUE(run.has_brokers);
  EXPECT_EQ(run.report.run.hash, RunSwarmSeed({.seed = run.report.seed}).run.hash);
  EXPECT_EQ(RunAndRecord({.seed = 2}).report.run.hash, RunSwarmSeed({.seed = 2}).run.hash);
}

void ShowTheCrash(Context& ctx, sim::Simulation& sim) {
  const console::Recording& recording = RunWithACrash().recording;
  WriteTestFile(ctx, sim.files(), "/run", recording.ToText());
  Scenario s(ctx, sim, {.brokers = 0});
  Desk desk(s, {.recording = "/run"});
  const auto up = [&](int64_t at) {
    return desk.Get(fmt::format("brokers?at={}", at)).Each("items", "up");
  };
  int64_t down_at = 0;
  for (const console::RecordedFrame& frame : recording.frames) {
    for (const console::Observation& seen : frame.observations) {
      if (down_at == 0 && !seen.name_server && !seen.address.empty() && !seen.why.empty())
        down_at = frame.at;
    }
  }

  EXPECT_THAT(desk.Get("recording").Each("events", "kind"), testing::Contains("crash"));
  EXPECT_THAT(up(down_at), testing::Contains("false"));
  EXPECT_THAT(up(down_at - 1), testing::Each("true"));
  const std::string late =
      fmt::format("overview?at={}", recording.frames[recording.frames.size() / 2].at);
  const Answer first_time = desk.Get(late);
  EXPECT_GT(first_time.Number("messages"), 0);
  EXPECT_EQ(desk.Get("overview?at=0")["messages"], "0");
  EXPECT_EQ(desk.Get(late).reply().body, first_time.reply().body);
  EXPECT_EQ(desk.Get(fmt::format("history?at={}", down_at)).Each("times").back(),
            fmt::to_string(down_at));
  EXPECT_EQ(desk.Get("config/brokers")["error.code"], "recorded");
  EXPECT_EQ(desk.Call("DELETE", "topics/t0")["error.code"], "recorded");
}

// CONSOLE-20.
TEST(Recording, ShowsEachMomentOnTheUsualPages) {
  RunWithACrash();  // A simulation can't run inside another.
  sim::RunSimTest(1, {}, ShowTheCrash);
}

SIM_TEST(Recording, AFileThatIsNoneIsNamed) {
  WriteTestFile(ctx, sim.files(), "/run", "seed 2\n");
  Scenario s(ctx, sim, {.brokers = 0});
  const Desk desk(s, {.recording = "/run"});

  EXPECT_THAT(desk.ended().error().message(), HasSubstr("/run: not a recording"));
}

}  // namespace
}  // namespace rmq::simtest
