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

// The first with replicas in which a second member comes to lead.
const RecordedRun& RunWithTwoLeaders() {
  static const RecordedRun run = [] {
    for (uint64_t seed = 4; seed <= 80; seed += 4) {
      RecordedRun one = RunAndRecord({.seed = seed});
      std::set<std::string> leaders;
      for (const console::RecordedFrame& frame : one.recording.frames) {
        for (const console::Observation& seen : frame.observations) {
          if (seen.survey.has_value() && seen.survey->mode == "DLEDGER" && seen.survey->id == 0)
            leaders.insert(seen.address);
        }
      }
      if (leaders.size() > 1) return one;
    }
    return RecordedRun();
  }();
  return run;
}

void ShowTheLeaders(Context& ctx, sim::Simulation& sim) {
  const console::Recording& recording = RunWithTwoLeaders().recording;
  WriteTestFile(ctx, sim.files(), "/run", recording.ToText());
  Scenario s(ctx, sim, {.brokers = 0});
  Desk desk(s, {.recording = "/run"});
  std::set<std::string> leaders;
  for (const console::RecordedFrame& frame : recording.frames) {
    const Answer brokers = desk.Get(fmt::format("brokers?at={}", frame.at));
    const auto roles = brokers.Each("items", "role");
    const auto leader = std::ranges::find(roles, "leader");
    if (leader != roles.end())
      leaders.insert(brokers[fmt::format("items.{}.address", leader - roles.begin())]);
  }

  EXPECT_GT(leaders.size(), 1);
}

// CONSOLE-20.
TEST(Recording, OfReplicasIsTheVeryRunAndShowsItsLeaders) {
  const RecordedRun& run = RunWithTwoLeaders();

  ASSERT_TRUE(run.has_brokers);
  EXPECT_EQ(run.report.run.hash, RunSwarmSeed({.seed = run.report.seed}).run.hash);
  sim::RunSimTest(1, {}, ShowTheLeaders);
}

SIM_TEST(Recording, AFileThatIsNoneIsNamed) {
  WriteTestFile(ctx, sim.files(), "/run", "seed 2\n");
  Scenario s(ctx, sim, {.brokers = 0});
  const Desk desk(s, {.recording = "/run"});

  EXPECT_THAT(desk.ended().error().message(), HasSubstr("/run: not a recording"));
}

}  // namespace
}  // namespace rmq::simtest
