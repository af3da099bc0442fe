// A run of the simulator in the Console's pages.
#include <fmt/ranges.h>

#include "console/desk.h"
#include "explain/recorder.h"
#include "harness/faults/added_faults.h"

namespace rmq::simtest {
namespace {

using testing::HasSubstr;

// The first without replicas whose storm ends a broker.
const RecordedRun& RunWithACrash() {
  static const RecordedRun run = [] {
    for (uint64_t seed = 1;; ++seed) {
      if (!TraitsOfSeed(seed).contains("alone")) continue;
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
    for (uint64_t seed = 1; seed <= 80; ++seed) {
      if (!TraitsOfSeed(seed).contains("dledger")) continue;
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

// "time process text" of the events before `until`.
std::vector<std::string> EventsOf(const RecordedRun& run, Tick until) {
  std::vector<std::string> events;
  for (const Timeline::Event& event : run.timeline.events()) {
    if (event.at < until)
      events.push_back(fmt::format("{} {} {}", event.at.ns, event.lane, event.text));
  }
  return events;
}

// REPLAY-11. Seed 4 has replicas.
TEST(Fork, IsTheSameRunUntilItsFault) {
  const Tick at = Tick{} + seconds(9);
  for (const uint64_t seed : {uint64_t{3}, uint64_t{4}}) {
    sim::DrawRecord draws;
    const RecordedRun parent = RunAndRecord({.seed = seed, .record = &draws});
    AddedFault{.kind = AddedFault::Kind::kPartition, .broker = 1, .at = at, .lasts = seconds(1)}
        .AddTo(draws);
    const RecordedRun fork = RunAndRecord({.seed = seed, .replay = &draws});

    EXPECT_GT(EventsOf(parent, at).size(), 500);
    EXPECT_TRUE(EventsOf(fork, at) == EventsOf(parent, at)) << seed;
    EXPECT_THAT(EventsOf(fork, at + milliseconds(1)),
                testing::Contains(testing::ContainsRegex("^9000.* isolate .*, broker-b")));
    EXPECT_TRUE(fork.report.ok()) << seed;
  }
}

// CONSOLE-40.
SIM_TEST(Recording, AForkIsMadeOnceAndBecomesAnotherRun) {
  console::Recording recording{.format = console::Recording::kFormat,
                               .title = "parent",
                               .frames = {{.at = 1}},
                               .events = {{.at = 1, .kind = "start", .node = "broker-a"}},
                               .timeline = R"({"title":"a/b"})"};
  WriteTestFile(ctx, sim.files(), "/a.recording", recording.ToText());
  recording.title = "fork";
  WriteTestFile(ctx, sim.files(), "/a.crash-broker-a-1050-3000.recording", recording.ToText());
  std::vector<std::string> commands;
  const auto simulator = [&](Context&, std::vector<std::string> words) -> Result<void> {
    commands.push_back(fmt::format("{}", fmt::join(words, " ")));
    return {};
  };
  Scenario s(ctx, sim, {.brokers = 0});
  Desk desk(s, {.recording = "/a.recording", .simulator = simulator});
  constexpr std::string_view kWish = R"({"fault": "crash", "broker": "broker-a", "after": 1050})";

  EXPECT_EQ(desk.Get("recording?run=1").status(), 400);
  EXPECT_EQ(desk.Call("POST", "recording/forks", kWish)["run"], "1");
  EXPECT_EQ(desk.Call("POST", "recording/forks", kWish)["run"], "1");
  EXPECT_THAT(commands,
              testing::ElementsAre("fork /a.recording --at 1.050 --fault crash --on broker-a "
                                   "--for 3.000 --out /a.crash-broker-a-1050-3000.recording"));
  EXPECT_EQ(desk.Get("recording?run=1")["title"], "fork");
  EXPECT_EQ(desk.Get("recording/timeline")["title"], "a/b");
  EXPECT_THAT(desk.Get("recording/script")["error.cause"], HasSubstr("has states alone"));
}

SIM_TEST(Recording, AFileThatIsNoneIsNamed) {
  WriteTestFile(ctx, sim.files(), "/run", "seed 2\n");
  Scenario s(ctx, sim, {.brokers = 0});
  const Desk desk(s, {.recording = "/run"});

  EXPECT_THAT(desk.ended().error().message(), HasSubstr("/run: this is a script"));
}

}  // namespace
}  // namespace rmq::simtest
