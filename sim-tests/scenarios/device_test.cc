// A disk that refuses or that hangs, while it is written to: M02, M06.
#include "base/sweep_for_test.h"
#include "client/producer/producer.h"
#include "scenarios/scenario.h"
#include "scenarios/senders.h"
#include "sim/disk.h"
#include "sim/process.h"

namespace rmq::simtest {
namespace {

using testing::HasSubstr;
using testing::IsEmpty;

ClusterOptions OneBroker(const sim::Simulation& sim) {
  return {.name_servers = 1,
          .brokers = 1,
          .sync_flush = sim.seed() % 2 == 0,
          // Nothing expires, so nothing may go.
          .broker_keys = {{"diskSpaceCleanForciblyRatio", "100"}}};
}

// What somebody is told who sends now, and is refused.
std::string Refusal(Scenario& town, const MessageId& id) {
  client::Message message;
  message.topic = Scenario::kTopic;
  message.body = Bytes::Copy(id);
  const auto sent = town.producer().Send(town.ctx(), message);
  EXPECT_FALSE(sent.has_value());
  return sent.has_value() ? "" : sent.error().ToString();
}

// M02. Java's process dies by a signal there, since it writes through a map of the file.
SIM_TEST_SEEDS(DeviceScenario, ADeviceThatTurnsReadOnlyEndsNothingButWrites, WholeOrPart(12, 4)) {
  Scenario town(ctx, sim, OneBroker(sim));
  town.Begin(4);
  Senders senders(town, 4, milliseconds(5));
  town.SleepFor(seconds(2) + milliseconds(7 * sim.seed()));
  town.disk().SetReadOnly(true);
  town.SleepFor(seconds(4));
  const size_t acked = senders.acked().size();
  EXPECT_GT(acked, 100U);
  town.SleepFor(seconds(10));
  EXPECT_EQ(senders.acked().size(), acked);
  if (town.cluster().BrokerRuns(0)) {
    EXPECT_THAT(Refusal(town, "refused"), HasSubstr("read-only"));
    EXPECT_THAT(town.CheckContents(), IsEmpty());
  }

  town.disk().SetReadOnly(false);
  if (!town.cluster().BrokerRuns(0)) {
    EXPECT_EQ(town.Findings().size(), 1U);  // What it said at its end.
    ASSERT_TRUE(town.StartBroker());
  }
  EXPECT_TRUE(senders.AllSucceedWithin(seconds(30)));
  senders.Stop();
  EXPECT_THAT(ButThatItEnded(town.CheckContents(), "/store/"), IsEmpty());
}

// M02. A file of the log, of a queue or of the index can't be made or grow.
SIM_TEST_SEEDS(DeviceScenario, ADiskWithoutSpaceIsNamedAndWritableAgainWithoutARestart,
               WholeOrPart(12, 4)) {
  Scenario town(ctx, sim, OneBroker(sim));
  town.Begin(4);
  Senders senders(town, 4, milliseconds(5));
  town.SleepFor(seconds(2) + milliseconds(7 * sim.seed()));
  town.disk().SetQuota(town.disk().used_bytes() + sim.seed() % 3 * 4096);
  town.SleepFor(seconds(10));
  const size_t acked = senders.acked().size();
  EXPECT_GT(acked, 100U);
  EXPECT_THAT(Refusal(town, "refused"), testing::ContainsRegex("disk is (nearly )?full"));
  town.SleepFor(seconds(10));
  EXPECT_EQ(senders.acked().size(), acked);
  EXPECT_THAT(town.CheckContents(), IsEmpty());

  town.disk().SetQuota(UINT64_MAX);
  EXPECT_TRUE(senders.AllSucceedWithin(seconds(12)));
  town.SleepFor(seconds(5));
  senders.Stop();
  EXPECT_THAT(town.CheckContents(), IsEmpty());
  ASSERT_TRUE(town.StopBroker());  // Compares queues and index with the log.
  EXPECT_THAT(town.Findings(), IsEmpty());
}

// M06. No operation of the disk ends for a while.
SIM_TEST_SEEDS(DeviceScenario, AStalledDiskHoldsUpNobodyForLongerThanItStalls, WholeOrPart(12, 4)) {
  constexpr milliseconds kStalls[] = {milliseconds(200), milliseconds(1000), milliseconds(5000),
                                      milliseconds(30'000)};
  const milliseconds stall = kStalls[sim.seed() / 2 % std::size(kStalls)];
  Scenario town(ctx, sim, OneBroker(sim));
  town.Begin(8);
  Senders senders(town, 8);
  town.SleepFor(seconds(5));
  const nanoseconds usual = senders.slowest_ack();
  EXPECT_EQ(senders.refused(), 0);

  town.disk().StallFor(stall);
  town.SleepFor(stall);
  EXPECT_LE(senders.slowest_answer(),
            std::max<nanoseconds>(stall, kSendTimeout) + milliseconds(50));
  if (stall >= seconds(5)) {
    EXPECT_GT(senders.refused(), 100) << "nobody was told that it is busy";
  }
  town.SleepFor(seconds(5));  // Until those are answered that waited.

  senders.Forget();
  const int refused = senders.refused();
  EXPECT_TRUE(senders.AllSucceedWithin(seconds(5)));
  town.SleepFor(seconds(5));
  EXPECT_EQ(senders.refused(), refused);
  EXPECT_LE(senders.slowest_ack(), 3 * usual + milliseconds(10));
  senders.Stop();
  EXPECT_THAT(town.CheckContents(), IsEmpty());
}

// M06, BROKER-63. A mark of being busy that an error leaves behind would refuse everything to come.
SIM_TEST(DeviceScenario, AnErrorWhileAppendingLeavesNoMarkOfBeingBusy) {
  Scenario town(ctx, sim, {.name_servers = 1, .brokers = 1, .broker_keys = QuietDisk()});
  town.Begin();
  EXPECT_TRUE(town.Send("before"));
  town.SleepFor(seconds(5));  // What the broker writes of the new topic.
  town.disk().FailNthOperation(1);
  EXPECT_FALSE(town.Send("unlucky"));
  town.SleepFor(seconds(5));
  for (const MessageId& id : Numbered("after", 3)) EXPECT_TRUE(town.Send(id));
  EXPECT_THAT(town.CheckContents(), IsEmpty());
}

}  // namespace
}  // namespace rmq::simtest
