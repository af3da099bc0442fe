// SWARM-1. A few seeds of the swarm in every test run; CI hunts with thousands (rmq-sim hunt).
#include <gtest/gtest.h>

#include "harness/faults/log_watch.h"
#include "harness/swarm.h"
#include "runtime/gate.h"
#include "sim/sim_test.h"

namespace rmq::simtest {
namespace {

SwarmReport ExpectClean(uint64_t seed) {
  SwarmReport report = RunSwarmSeed({.seed = seed});
  for (const Violation& violation : report.violations) {
    ADD_FAILURE() << "seed " << seed << ": " << violation.checker << ": " << violation.text
                  << "\nreplay: rmq-sim run --seed " << seed;
  }
  return report;
}

TEST(Swarm, TwentySeedsAreClean) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    const SwarmReport report = ExpectClean(seed);
    EXPECT_GT(report.acked, 0U) << "seed " << seed;
    EXPECT_GT(report.fault_count, 0) << "seed " << seed;
  }
}

// The judge looked at a route that its client had kept for half a minute.
TEST(Swarm, ARouteIsJudgedAsItIsNow) {
  ExpectClean(5'400'000'307);
}

// No message of the topic was ever acknowledged.
TEST(Swarm, ATopicWithoutMessagesNeedsNoRoute) {
  ExpectClean(5'500'011'043);
}

// It was stopped while it recovered.
TEST(Swarm, ABrokerThatHasNotServedMayLeaveItsQueuesBehind) {
  ExpectClean(9'100'000'343);
}

TEST(Swarm, ASeedIsTheSameRunTwiceAndInBothKillModes) {
  for (uint64_t seed = 100; seed < 103; ++seed) {
    const SwarmReport unwound = RunSwarmSeed({.seed = seed, .kill_mode = sim::KillMode::kUnwind});
    const SwarmReport again = RunSwarmSeed({.seed = seed, .kill_mode = sim::KillMode::kUnwind});
    const SwarmReport abandoned =
        RunSwarmSeed({.seed = seed, .kill_mode = sim::KillMode::kAbandon});
    EXPECT_EQ(unwound.run.hash, again.run.hash) << "seed " << seed;
    EXPECT_EQ(unwound.run.hash, abandoned.run.hash) << "seed " << seed;
  }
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
