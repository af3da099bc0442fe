// SWARM-1. A few seeds of the swarm in every test run; CI hunts with thousands (rmq-sim hunt).
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <openssl/bio.h>
#include <openssl/conf.h>

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "base/sweep_for_test.h"
#include "harness/checkers/invariants.h"
#include "harness/faults/added_faults.h"
#include "harness/faults/log_watch.h"
#include "rigs/worlds.h"
#include "runtime/gate.h"
#include "sim/sim_test.h"

namespace rmq::simtest {
namespace {

SwarmReport ExpectClean(uint64_t seed) {
  SwarmReport report = RunSeed({.seed = seed});
  for (const Violation& violation : report.violations) {
    ADD_FAILURE() << "seed " << seed << ": " << CheckerInWords(violation.checker) << ": "
                  << violation.text << "\nreplay: rmq-sim run --seed " << seed;
  }
  return report;
}

TEST(Swarm, TheFirstSeedsAreClean) {
  for (uint64_t seed = 1; seed <= WholeOrPart(20U, 1U); ++seed) {
    const SwarmReport report = ExpectClean(seed);
    EXPECT_GT(report.acked, 0U) << "seed " << seed;
    EXPECT_GT(report.fault_count, 0) << "seed " << seed;
  }
}

// SWARM-80, SWARM-81, SWARM-82, ORACLE-95.
TEST(Swarm, AClusterWithACatalogGrowsAndShrinksUnderFaults) {
  uint64_t seed = 1;
  while (!TraitsOfSeed(seed).contains("growth")) ++seed;
  const SwarmReport report = ExpectClean(seed);
  EXPECT_GT(report.acked, 100U);
  EXPECT_GT(report.fault_count, 5);
}

class FaultLineCounter final : public sim::LogSink {
 public:
  void Write(Tick /*at*/, std::string_view /*process*/, runtime::LogLevel /*level*/,
             std::string_view /*area*/, std::string_view line) override {
    if (line.starts_with("fault: ")) ++count_;
  }
  int count() const { return count_; }

 private:
  int count_ = 0;
};

// REPLAY-13. The walk in docs/simulator.md begins with this run.
TEST(Swarm, ALostDiskFailsSeed17AndTheSummaryCountsEachLossAndFault) {
  sim::DrawRecord draws;
  EXPECT_EQ(RunSwarmSeed({.seed = 17, .record = &draws}).Verdict(), "passed");
  AddedFault{
      .kind = AddedFault::Kind::kLoseDisk, .at = Tick{} + milliseconds(5500), .lasts = seconds(3)}
      .AddTo(draws);

  FaultLineCounter logged;
  const SwarmReport report = RunSwarmSeed({.seed = 17, .log_sink = &logged, .replay = &draws});

  EXPECT_TRUE(report.Verdict().starts_with("FAILED: I")) << report.Verdict();
  EXPECT_GT(report.lost, report.lost_within_promise);
  EXPECT_EQ(report.fault_count, logged.count());
}

TEST(Swarm, ASeedIsTheSameRunTwiceAndInBothKillModes) {
  for (uint64_t seed = 100; seed < WholeOrPart(103U, 101U); ++seed) {
    const SwarmReport unwound = RunSwarmSeed({.seed = seed, .kill_mode = sim::KillMode::kUnwind});
    const SwarmReport again = RunSwarmSeed({.seed = seed, .kill_mode = sim::KillMode::kUnwind});
    const SwarmReport abandoned =
        RunSwarmSeed({.seed = seed, .kill_mode = sim::KillMode::kAbandon});
    EXPECT_EQ(unwound.run.hash, again.run.hash) << "seed " << seed;
    EXPECT_EQ(unwound.run.hash, abandoned.run.hash) << "seed " << seed;
  }
}

uint64_t FirstSeedWith(const std::set<std::string_view>& traits, uint64_t seed = 1) {
  while (!std::ranges::includes(TraitsOfSeed(seed), traits)) ++seed;
  return seed;
}

using Modes = std::vector<std::string_view>;

// SWARM-90, SWARM-91, SWARM-92, ORACLE-118, ORACLE-119, ORACLE-120.
TEST(Swarm, NoMistakeOfAnOperatorDestroysAMessageInAnyMode) {
  for (const std::string_view mode :
       WholeOrPart<Modes>({"pair", "dledger", "controller"}, {"pair"})) {
    EXPECT_GT(ExpectClean(FirstSeedWith({"mistakes", mode})).acked, 20U) << mode;
  }
}

// SWARM-101, SWARM-102, ORACLE-131.
TEST(Swarm, AStrictSeedNeedsNoExcuseInAnyMode) {
  for (const std::string_view mode :
       WholeOrPart<Modes>({"alone", "pair", "dledger", "controller"}, {"dledger"})) {
    uint64_t seed = FirstSeedWith({"strict", mode});
    while (TraitsOfSeed(seed).contains("mistakes"))
      seed = FirstSeedWith({"strict", mode}, seed + 1);
    const SwarmReport report = ExpectClean(seed);
    EXPECT_GT(report.fault_count, 0) << mode;
    EXPECT_EQ(report.excuses, ExcuseCounts()) << mode;
  }
}

// TOUR-1, TOUR-2, TOUR-3, TOUR-4.
TEST(Tour, GetsTheExactResponseToEachRareRequest) {
  const uint64_t first = std::ranges::find(kWorlds, "tours", &NamedWorld::name)->first_seed;
  for (uint64_t tour = 1; tour <= WholeOrPart(12U, 3U); ++tour) {
    EXPECT_GT(ExpectClean(first + tour).acked, 0U);
  }
}

// SWARM-97, SWARM-98, SWARM-99, SWARM-100, ORACLE-125, ORACLE-126, ORACLE-127, ORACLE-128,
// ORACLE-129.
TEST(Swarm, NoTakeoverOfASiteDestroysAMessageInEitherMode) {
  for (const std::string_view mode : WholeOrPart<Modes>({"dledger", "controller"}, {"dledger"})) {
    const SwarmReport report = ExpectClean(FirstSeedWith({"mistakes", "sites", mode}));
    EXPECT_GT(report.acked, 20U) << mode;
    EXPECT_THAT(report.Summary(), testing::HasSubstr("[take over a ")) << mode;
  }
}

// SWARM-50, SWARM-51, ORACLE-71.
TEST(Swarm, TheIntruderGetsNothingOfAClosedBrokerBesideAnOpenOne) {
  ExpectClean(FirstSeedWith({"mixed", "grpc"}));
}

// Counts the connections of brokers to brokers by their first byte.
class FirstBytes final : public sim::TraceSink {
 public:
  void BytesWritten(Tick, std::string_view process, std::string_view to_machine, uint64_t pipe,
                    Slice bytes) override {
    if (!process.starts_with("broker-") || !to_machine.starts_with("broker-")) return;
    if (pipe % 2 == 0 && pipes_.insert(pipe).second) ++counts[AsText(bytes).front()];
  }
  void BytesRead(Tick, std::string_view, uint64_t, size_t) override {}
  void ProcessChanged(Tick, std::string_view, std::string_view) override {}
  bool wants_file_operations() const override { return false; }
  uint64_t FileOperationBegan(Tick, std::string_view, std::string_view, uint64_t) override {
    return ++operations_;  // The LogWatch tells operations apart by this.
  }
  void FileOperationEnded(Tick, uint64_t, bool) override {}

  std::map<char, int> counts;

 private:
  std::set<uint64_t> pipes_;
  uint64_t operations_ = 0;
};

// What OpenSSL does at its start on a machine whose openssl.cnf chooses this curve.
void LoadOpenSslConfig(const std::string& curve) {
  const std::string text =
      "openssl_conf = init\n[init]\nssl_conf = ssl\n[ssl]\nsystem_default = tls\n[tls]\nGroups = " +
      curve;
  const std::unique_ptr<BIO, decltype(&BIO_free)> source(BIO_new_mem_buf(text.c_str(), -1),
                                                         BIO_free);
  const std::unique_ptr<CONF, decltype(&NCONF_free)> config(NCONF_new(nullptr), NCONF_free);
  ASSERT_EQ(NCONF_load_bio(config.get(), source.get(), nullptr), 1);
  ASSERT_EQ(CONF_modules_load(config.get(), nullptr, 0), 1);
}

// SWARM-47. The hash covers each byte on the network.
TEST(Swarm, ASeedWithTlsIsTheSameRunWithAnotherOpenSslConfig) {
  const uint64_t seed = FirstSeedWith({"dledger", "tls"});
  FirstBytes first;
  const SwarmReport report =
      RunSwarmSeed({.seed = seed, .kill_mode = sim::KillMode::kUnwind, .trace_sink = &first});
  EXPECT_TRUE(report.ok()) << report.Summary();
  EXPECT_GT(report.acked, 0U);
  const int greetings = first.counts['\xff'];  // in the plain text, which the LinkWitness reads
  EXPECT_GT(greetings, 0);
  EXPECT_GE(first.counts['\x16'], greetings);  // handshakes
  LoadOpenSslConfig("P-256");
  EXPECT_EQ(RunSwarmSeed({.seed = seed, .kill_mode = sim::KillMode::kAbandon}).run.hash,
            report.run.hash);
}

// REPLAY-6.
SIM_TEST(LogWatch, TellsTheMomentsOfAWrite) {
  LogWatch watch(sim.scheduler());
  const sim::Machine& broker = sim.AddMachine("broker-a");
  std::vector<LogMoment> seen;
  runtime::TaskGroup waiting(ctx);
  for (const LogMoment moment : {LogMoment::kWriting, LogMoment::kWritten, LogMoment::kSynced}) {
    waiting.Spawn("wait", [&, moment](Context& own) {
      if (watch.Await(own, broker, moment, 2).has_value()) seen.push_back(moment);
    });
  }
  const auto begin = [&](std::string_view what) {
    const uint64_t number = watch.FileOperationBegan({}, "broker-a/broker", what, 1);
    (void)ctx.SleepFor(milliseconds(1));
    return number;
  };
  const auto end = [&](uint64_t number) {
    watch.FileOperationEnded({}, number, /*failed=*/false);
    (void)ctx.SleepFor(milliseconds(1));
  };
  (void)ctx.SleepFor(milliseconds(1));
  end(begin("/store/commitlog/0: write at 0"));
  end(begin("/store/consumequeue/t0/0/0: write at 0"));
  const uint64_t sync_of_the_first = begin("/store/commitlog/0: sync");
  EXPECT_TRUE(seen.empty());
  const uint64_t second = begin("/store/commitlog/0: write at 1");
  EXPECT_EQ(seen, (std::vector{LogMoment::kWriting}));
  end(second);
  end(sync_of_the_first);
  EXPECT_EQ(seen, (std::vector{LogMoment::kWriting, LogMoment::kWritten}));
  end(begin("/store/commitlog/0: sync"));
  EXPECT_EQ(seen.size(), 3U);
  waiting.Wait();
}

}  // namespace
}  // namespace rmq::simtest
