// Scripts, their replay and how they shrink: spec/sim/replay.md.
#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>

#include "base/assert.h"
#include "base/hash.h"
#include "base/sweep_for_test.h"
#include "console/recording.h"
#include "harness/occasions.h"
#include "replay/no_return.h"
#include "replay/shrink.h"

namespace rmq::simtest {
namespace {

// A shop that breaks when the second letter of kind 7 comes after a fault of kind 3, and whose
// whole process dies of a fault of kind 4. 200 letters and 8 faults are drawn.
class Shop {
 public:
  explicit Shop(Oracle& oracle) : oracle_(oracle) {}

  void Run(Context& ctx, sim::Simulation& sim) {
    sim::Draws& draws = sim.draws();
    for (int i = 0; i < 200; ++i) {
      if (i % 25 == 0) Fault(draws);
      Letter(draws);
      (void)ctx.SleepFor(DrawPause(draws, "send: pause", sim::kNoObject, milliseconds(1)));
    }
  }
  const std::vector<uint64_t>& letters() const { return letters_; }

 private:
  void Fault(sim::Draws& draws) {
    const bool happens = DrawHappens(draws, "fault: happens");
    const uint64_t kind = draws.Draw("fault: kind", sim::kNoObject, 5);
    if (!happens) return;
    broken_ |= kind == 3;
    RMQ_ASSERT(kind != 4);
  }
  void Letter(sim::Draws& draws) {
    const bool happens = DrawHappens(draws, "send: happens");
    const uint64_t kind = draws.Draw("send: kind", sim::kNoObject, 10);
    if (!happens) return;
    letters_.push_back(kind);
    if (kind == 7 && broken_ && ++sevens_ == 2) {
      // A long run notices the loss first, every run misses the letter later.
      if (letters_.size() > 30)
        oracle_.Report("I1", fmt::format("letter {} is lost", letters_.size()));
      oracle_.Report("I6", fmt::format("letter {} did not arrive", letters_.size()));
    }
  }

  Oracle& oracle_;
  std::vector<uint64_t> letters_;
  bool broken_ = false;
  int sevens_ = 0;
};

std::vector<uint64_t> g_letters;  // NOLINT: of the last run in this process

SwarmReport RunShop(const SwarmOptions& options) {
  Oracle oracle;
  Shop shop(oracle);
  sim::Simulation sim({.seed = options.seed, .record = options.record, .replay = options.replay});
  oracle.WatchViolations([&](const Violation& violation) {
    if (options.ends_with && options.ends_with(violation)) sim.EndRun();
  });
  SwarmReport report;
  report.run = sim.Run([&](Context& ctx, sim::Simulation& world) { shop.Run(ctx, world); });
  report.violations = oracle.violations();
  g_letters = shop.letters();
  return report;
}

RunRecord FirstFailure(std::string_view checker) {
  for (uint64_t seed = 1; seed < 1000; ++seed) {
    RunRecord record = RunTrials(RunShop, {{.seed = seed}}).front();
    if (record.violation.has_value() && record.violation->checker == checker) return record;
  }
  return {};
}

// REPLAY-1.
TEST(Replay, OfASeedIsTheSameRunFromItsRecordAlone) {
  const RunRecord recorded = RunTrials(RunSwarmSeed, {{.seed = 3}}).front();
  EXPECT_EQ(recorded.build, BuildId());
  EXPECT_FALSE(recorded.violation.has_value());
  const Result<RunRecord> read = RunRecord::FromBytes(recorded.ToBytes());
  ASSERT_TRUE(read.has_value()) << read.error().message();
  const SwarmReport replayed = RunSwarmSeed({.seed = 3, .replay = &read->draws});
  EXPECT_EQ(replayed.run.hash, recorded.hash);
}

TEST(Replay, RefusesARecordThatIsTorn) {
  const std::string bytes = FirstFailure("I1").ToBytes();
  EXPECT_EQ(RunRecord::FromBytes(bytes.substr(0, bytes.size() - 1)).error().code(),
            ErrorCode::kCorruption);
}

// REPLAY-2, REPLAY-3.
TEST(Replay, WithoutOneOccasionLeavesAllOthersAsTheyWere) {
  const uint64_t seed = FirstFailure("I1").draws.seed;
  sim::DrawRecord record;
  RunShop({.seed = seed, .record = &record});
  std::vector<uint64_t> expected = g_letters;
  expected.erase(expected.begin() + 5);
  std::erase_if(record.deviations, [&](const sim::Deviation& deviation) {
    return record.site_names.at(deviation.site) == "send: happens" && deviation.counter == 5;
  });
  RunShop({.seed = seed, .replay = &record});
  EXPECT_EQ(g_letters, expected);
}

// REPLAY-4: the recorded run fails by I1 first, which needs 30 letters more.
TEST(Shrink, KeepsWhatTheFailureNeeds) {
  const RunRecord record = FirstFailure("I1");
  const Result<Shrunk> shrunk = Shrink(RunShop, record, {});
  ASSERT_TRUE(shrunk.has_value()) << shrunk.error().message();
  const Size size = SizeOf(shrunk->record.draws);
  EXPECT_EQ(size.operations, 2U);
  EXPECT_EQ(size.faults, 1U);
  EXPECT_EQ(CauseOf(*shrunk->record.violation), "I6 letter did not arrive");
}

// REPLAY-5.
TEST(Shrink, TakesTheDeathOfTheProcessForAFailureLikeOthers) {
  const RunRecord record = FirstFailure("crash");
  EXPECT_NE(record.violation->text.find("assertion failed: kind != 4"), std::string::npos);
  const Result<Shrunk> shrunk = Shrink(RunShop, record, {});
  ASSERT_TRUE(shrunk.has_value()) << shrunk.error().message();
  EXPECT_EQ(SizeOf(shrunk->record.draws).operations, 0U);
  EXPECT_EQ(SizeOf(shrunk->record.draws).faults, 1U);
}

// One more run follows, for the record's hash.
TEST(Shrink, StartsNoTrialBeyondItsLimit) {
  EXPECT_EQ(Shrink(RunShop, FirstFailure("I1"), {.runs = 1}).value().runs, 2);
}

TEST(Shrink, RefusesARunThatDidNotFail) {
  EXPECT_EQ(Shrink(RunShop, {}, {}).error().code(), ErrorCode::kInvalidArgument);
}

// Each letter takes as long as the world likes. The second is lost if a fault comes meanwhile.
SwarmReport RunPost(const SwarmOptions& options) {
  Oracle oracle;
  sim::Simulation sim({.seed = options.seed, .record = options.record, .replay = options.replay});
  oracle.WatchViolations([&](const Violation& violation) {
    if (options.ends_with) options.ends_with(violation);
  });
  SwarmReport report;
  report.run = sim.Run([&](Context& ctx, sim::Simulation& world) {
    sim::Draws& draws = world.draws();
    const bool fault = DrawHappens(draws, "fault: happens");
    const Tick at{static_cast<int64_t>(draws.Draw("fault: time", sim::kNoObject, 10'000'000))};
    const uint64_t write = draws.Draw("fault: when its log is synced", sim::kNoObject, 128);
    uint64_t letters = 0;
    for (int i = 0; i < 5; ++i) {
      if (!DrawHappens(draws, "send: happens")) continue;
      ++letters;
      const Tick began = ctx.Now();
      (void)ctx.SleepFor(nanoseconds(1 + draws.Exponential("disk: latency", 0, 2'000'000)));
      const bool by_clock = write == 0 || write > 7;
      const bool hit = by_clock ? began <= at && at < ctx.Now() : write == letters;
      if (fault && hit && letters == 2) oracle.Report("I1", "a letter is lost");
    }
  });
  report.violations = oracle.violations();
  return report;
}

// REPLAY-9.
TEST(Shrink, LetsAFaultComeAtAMomentAndNotAtATime) {
  RunRecord record;
  for (uint64_t seed = 1; record.causes.empty(); ++seed) {
    record = RunTrials(RunPost, {{.seed = seed}}).front();
  }
  const Result<Shrunk> shrunk = Shrink(RunPost, record, {});
  ASSERT_TRUE(shrunk.has_value()) << shrunk.error().message();
  const std::string script = shrunk->record.ToScript();
  EXPECT_NE(script.find("\nfault: happens = 1, when its log is synced = 2\n"), std::string::npos)
      << script;
}

// REPLAY-9.
TEST(Script, SaysWhatItsRecordSays) {
  RunRecord record = FirstFailure("I1");
  const Result<RunRecord> read = RunRecord::FromScript("# Lost\n\n" + record.ToScript());
  ASSERT_TRUE(read.has_value()) << read.error().message();
  EXPECT_EQ(read->causes, record.causes);
  EXPECT_EQ(read->draws.seed, record.draws.seed);
  EXPECT_EQ(read->draws.deviations, record.draws.deviations);
}

// REPLAY-9.
TEST(Script, KeepsDrawsWhateverTheirNamesContain) {
  RunRecord record;
  for (const std::string name : {"life: reads until the rot, scale", "life: a = b", "life: rot at",
                                 "HTTP/2 port-1: at 10:30", "cut"}) {
    record.draws.site_names[StableHash(name)] = name;
    for (const uint64_t object : {0, 7}) {
      record.draws.deviations.push_back(
          {.site = StableHash(name), .object = object, .value = UINT64_MAX});
    }
  }
  const Result<RunRecord> read = RunRecord::FromScript(record.ToScript());
  ASSERT_TRUE(read.has_value()) << read.error().message();
  EXPECT_EQ(read->draws.site_names, record.draws.site_names);
  EXPECT_EQ(read->draws.deviations, record.draws.deviations);
}

// REPLAY-1. A recording for the Console holds the run as a script.
TEST(Script, OfASeedReplaysToTheHashOfThatSeed) {
  for (uint64_t seed = 1; seed <= WholeOrPart(2U, 1U); ++seed) {
    const RunRecord recorded = RunTrials(RunSwarmSeed, {{.seed = seed}}).front();
    const Result<RunRecord> read = RunRecord::FromScript(recorded.ToScript());
    ASSERT_TRUE(read.has_value()) << read.error().message();
    EXPECT_EQ(RunSwarmSeed({.seed = read->draws.seed, .replay = &read->draws}).run.hash,
              recorded.hash);
  }
}

// REPLAY-14.
TEST(Script, IsReadAsWindowsSavesIt) {
  const std::string path = fmt::format("{}/windows-{}.script", testing::TempDir(), ::getpid());
  WriteWhole(path, "\xef\xbb\xbfseed 5\r\n\r\nfails by I1\r\nsend 0/2: happens = 1 \r\n").value();
  const Result<RunRecord> read = RunRecord::Load(path);
  std::filesystem::remove(path);
  ASSERT_TRUE(read.has_value()) << read.error().message();
  EXPECT_EQ(read->ToScript(), "seed 5\nfails by durability\nsend 0/2: happens = 1\n");
}

// REPLAY-14.
TEST(Replay, RefusesAFileThatIsTooLargeWithoutReadingIt) {
  const std::string path = fmt::format("{}/zeros-{}.script", testing::TempDir(), ::getpid());
  WriteWhole(path, "").value();
  std::filesystem::resize_file(path, (256 << 20) + 1);
  const Result<RunRecord> read = RunRecord::Load(path);
  std::filesystem::remove(path);
  ASSERT_FALSE(read.has_value());
  EXPECT_EQ(read.error().message(), path + " has more than 256 MiB");
}

Result<RunRecord> LoadBytes(std::string_view bytes) {
  const std::string path = fmt::format("{}/bytes-{}.run", testing::TempDir(), ::getpid());
  WriteWhole(path, bytes).value();
  Result<RunRecord> read = RunRecord::Load(path);
  std::filesystem::remove(path);
  return read;
}

// REPLAY-1.
TEST(Script, OfAWholeRunKeepsItsHashAndItsBuild) {
  const RunRecord record = FirstFailure("I1");
  const std::string path = fmt::format("{}/whole-{}.script", testing::TempDir(), ::getpid());
  record.Save(path).value();
  const RunRecord read = RunRecord::Load(path).value();
  std::filesystem::remove(path);
  ASSERT_TRUE(record.hash.has_value());
  EXPECT_EQ(read.hash, record.hash);
  EXPECT_EQ(read.build, BuildId());
  EXPECT_EQ(read.ToScript(), record.ToScript());
}

// REPLAY-15.
TEST(Script, IsReadInTheBinaryFormOfEarlierReleases) {
  const RunRecord record = FirstFailure("I1");
  const RunRecord read = LoadBytes(record.ToBytes()).value();
  EXPECT_EQ(read.hash, record.hash);
  EXPECT_EQ(read.ToScript(), record.ToScript());
}

// REPLAY-15.
TEST(Script, NamesAnInvariantByItsNameOrItsId) {
  const RunRecord read = LoadBytes(
                             "\nseed 1\nfails by I1 is gone\nfails by progress: is stuck\n"
                             "fails by aborted read is there\nfails by crash signal\n")
                             .value();
  EXPECT_EQ(read.causes, (std::set<std::string>{"I1 is gone", "I15 is stuck",
                                                "aborted read is there", "crash signal"}));
  EXPECT_EQ(read.ToScript(),
            "seed 1\nfails by durability: is gone\nfails by progress: is stuck\n"
            "fails by aborted read is there\nfails by crash signal\n\n");
}

// REPLAY-15.
TEST(Script, SaysWhatAFileOfAnotherKindIs) {
  const auto refusal = [](std::string_view bytes) { return LoadBytes(bytes).error().message(); };
  EXPECT_TRUE(refusal(kServedRecordingMagic).contains("is a served run"));
  EXPECT_TRUE(refusal("<!doctype html>").contains("is a web page"));
  EXPECT_TRUE(refusal(std::string_view("ELF\2\0\0", 6)).contains("is not a script, a served run"));
  EXPECT_TRUE(refusal("").contains("is empty"));
}

// REPLAY-15.
TEST(Script, IsRefusedByTheConsoleWithTheCommandThatConvertsIt) {
  const auto refusal = [](std::string_view bytes) {
    return console::Recording::FromText(bytes).error().message();
  };
  const RunRecord record = FirstFailure("I1");
  for (const std::string& script :
       {record.ToScript(), "#\n" + record.ToScript(), record.ToBytes()}) {
    EXPECT_EQ(refusal(script),
              "this is a script, not a recording; `rmq-sim recording FILE` makes one of it");
  }
  EXPECT_TRUE(refusal(kServedRecordingMagic).starts_with("this is a served run"));
}

TEST(Script, IsRefusedWithTheLineThatNobodyCanRead) {
  const Result<RunRecord> read = RunRecord::FromScript("seed 1\nsend: happens = yes\n");
  ASSERT_FALSE(read.has_value());
  EXPECT_NE(read.error().message().find("'send: happens = yes'"), std::string::npos);
}

uint64_t g_broken_at = 0;  // NOLINT: the event of the last run in this process

// Something breaks at one of a hundred draws, and is noticed at the end.
SwarmReport RunLateNotice(const SwarmOptions& options) {
  Oracle oracle;
  sim::Simulation sim({.seed = options.seed, .record = options.record, .replay = options.replay});
  if (options.watch) {
    sim.hash().Watch([&](const sim::TraceEvent& event) { options.watch(sim.Now(), event); });
  }
  oracle.WatchViolations([&](const Violation& violation) {
    if (options.ends_with) options.ends_with(violation);
  });
  SwarmReport report;
  report.run = sim.Run([&](Context& ctx, sim::Simulation& world) {
    bool broken = false;
    for (int i = 0; i < 100; ++i) {
      if (world.draws().Draw("fault: kind", sim::kNoObject, 20) == 7 && !broken) {
        broken = true;
        g_broken_at = world.hash().event_count();
      }
      (void)ctx.SleepFor(milliseconds(1));
    }
    if (broken) oracle.Report("I1", "something is broken");
  });
  report.violations = oracle.violations();
  return report;
}

// REPLAY-8.
TEST(PointOfNoReturn, IsWhereItBrokeAndNotWhereItWasNoticed) {
  const RunRecord record = RunTrials(RunLateNotice, {{.seed = 1}}).front();
  ASSERT_TRUE(record.violation.has_value());
  const SwarmReport report = RunLateNotice({.seed = 1, .replay = &record.draws});
  const uint64_t broken_at = g_broken_at;
  ASSERT_LT(broken_at, report.run.events / 2);
  EXPECT_EQ(PointOfNoReturn(RunLateNotice, record, report.run.events), broken_at);
}

// REPLAY-12. Of a clean run with 14 draws to go, about half break.
TEST(Odds, AreCertainAfterItBrokeAndChanceBefore) {
  RunRecord record = RunTrials(RunLateNotice, {{.seed = 1}}).front();
  RunLateNotice({.seed = 1, .replay = &record.draws});
  EXPECT_EQ(CountFailuresAfter(RunLateNotice, record, g_broken_at, 10), 10);

  record.draws.deviations.clear();
  const uint64_t events = RunLateNotice({.seed = 1, .replay = &record.draws}).run.events;
  const int failed = CountFailuresAfter(RunLateNotice, record, events * 86 / 100, 20);
  EXPECT_GT(failed, 2);
  EXPECT_LT(failed, 18);
  EXPECT_EQ(CountFailuresAfter(RunLateNotice, record, events, 4), 0);
}

// REPLAY-4.
TEST(Cause, IsTheViolationWithoutNamesAndNumbers) {
  EXPECT_EQ(CauseOf({"I1",
                     "'p0/1#7' was acked at broker-a/t0/1 offset 12 and is not there (the "
                     "queue holds 0 to 11)"}),
            "I1 was acked at offset and is not there");
  EXPECT_EQ(CauseOf({"I15", "group orderly got 'p0/2#19' 11547 ms too late in a calm world"}),
            "I15 group got ms too late in a calm world");
}

}  // namespace
}  // namespace rmq::simtest
