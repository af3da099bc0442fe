// Messages that wait at a broker whose writes fail, and which stops and starts meanwhile: M33.
#include <algorithm>

#include "harness/checkers/queue_reader.h"
#include "scenarios/member.h"
#include "scenarios/scenario.h"
#include "sim/disk.h"

namespace rmq::simtest {
namespace {

using testing::IsEmpty;
using testing::UnorderedElementsAreArray;

// Levels 1 and 2 for what is sent, 3 for what is sent back.
ClusterOptions OneBroker(KeyValues keys) {
  keys.emplace_back("messageDelayLevel", "2s 20s 2s");
  return {.name_servers = 1, .brokers = 1, .broker_keys = std::move(keys)};
}

// Everything is written down rarely: what a start knows is old.
KeyValues WritesProgressRarely() {
  return {{"flushDelayOffsetInterval", "3600000"}};
}

// One failed write had the broker deliver the whole round again.
SIM_TEST(DelayScenario, AFailedWriteRepeatsNoOtherMessage) {
  KeyValues keys = QuietDisk();
  keys.emplace_back("messageIndexEnable", "false");  // Its files sync, and a failed sync is fatal.
  Scenario town(ctx, sim, OneBroker(std::move(keys)));
  town.Begin();
  std::vector<MessageId> all;
  for (uint64_t nth = 1; nth <= 12; ++nth) {
    for (const MessageId& id : Numbered(fmt::format("round{}", nth), 10)) {
      if (town.SendDelayed(id, 1)) all.push_back(id);
    }
    town.SleepFor(seconds(1));
    town.disk().FailNthOperation(nth);
    town.SleepFor(seconds(5));
    town.disk().FailNthOperation(0);
  }
  EXPECT_THAT(town.Read(), UnorderedElementsAreArray(all));
  EXPECT_THAT(town.CheckContents(), IsEmpty());
}

// A restart delivered old messages again.
SIM_TEST(DelayScenario, AStartRepeatsNoMessage) {
  Scenario town(ctx, sim, OneBroker(WritesProgressRarely()));
  town.Begin();
  const std::vector<MessageId> all = Numbered("m", 20);
  for (const MessageId& id : all) ASSERT_TRUE(town.SendDelayed(id, 1));
  town.SleepFor(seconds(3));
  ASSERT_EQ(town.Read(), all);
  for (int i = 0; i < 3; ++i) {
    town.cluster().KillBroker(0);
    ASSERT_TRUE(town.StartBroker());
    town.SleepFor(seconds(3));
    EXPECT_EQ(town.Read(), all);
  }
  EXPECT_THAT(town.CheckContents(), IsEmpty());
}

// A unit that pointed beyond the log hid the copies behind it.
SIM_TEST(DelayScenario, AStartRepeatsNoMessageThoughAUnitOfItsQueueIsCorrupt) {
  KeyValues keys = WritesProgressRarely();
  keys.emplace_back("flushConsumeQueueThoroughInterval", "300");
  keys.emplace_back("mappedFileSizeConsumeQueue", "80");  // A start reads only the last file.
  Scenario town(ctx, sim, OneBroker(std::move(keys)));
  town.Begin();
  const std::vector<MessageId> all = Numbered("m", 8);
  for (const MessageId& id : all) ASSERT_TRUE(town.SendDelayed(id, 1));
  town.SleepFor(seconds(10));
  town.cluster().KillBroker(0);
  const uint64_t second_unit = 20;
  town.disk()
      .Corrupt("store/consumequeue/orders/0/00000000000000000000", second_unit + 3, AsBytes("\x01"))
      .value();
  ASSERT_TRUE(town.StartBroker());
  town.SleepFor(seconds(10));
  EXPECT_EQ(town.Read(), all);
}

// The same when the second crash comes before the broker has looked at all that the first has
// left: a clock that was set back makes it wait for that.
SIM_TEST(DelayScenario, ASecondCrashSoonAfterTheFirstRepeatsNothing) {
  Scenario town(ctx, sim, OneBroker({{"flushDelayOffsetInterval", "100"}}));
  town.Begin();
  ASSERT_TRUE(town.SendDelayed("slow", 2));
  town.SleepFor(milliseconds(20'060));
  ASSERT_TRUE(town.SendDelayed("quick", 1));
  town.cluster().KillBroker(0);
  sim.StepWallClock(town.machine(), -hours(1));
  ASSERT_TRUE(town.StartBroker());
  town.SleepFor(seconds(5));
  town.cluster().KillBroker(0);
  ASSERT_TRUE(town.StartBroker());
  town.SleepFor(seconds(22));
  EXPECT_EQ(town.Read(), (std::vector<MessageId>{"slow", "quick"}));
  EXPECT_THAT(town.CheckContents(), IsEmpty());
}

// TIMER-43.
SIM_TEST(DelayScenario, ABrokerStartsThoughTheCheckpointOfItsTimersCantBeRead) {
  Scenario town(ctx, sim, OneBroker({}));
  town.Begin();
  ASSERT_TRUE(town.StopBroker());
  town.disk().Corrupt("store/checkpoint", 100, AsBytes("?")).value();  // as if Java had written it
  town.disk().BreakSector("store/config/timercheck", 0).value();
  town.disk().DropCache();
  EXPECT_TRUE(town.StartBroker());
  town.SleepFor(seconds(1));
  EXPECT_THAT(town.Findings(), IsEmpty());
}

// TIMER-43. Each attempt of the start waited anew for the sector to come back.
SIM_TEST(DelayScenario, ABrokerStartsThoughItsOldestTimerLiesInABadSector) {
  Scenario town(ctx, sim, OneBroker({}));
  town.Begin(1);
  const std::vector<MessageId> all = Numbered("m", 100);  // more than a page of the timer log
  for (const MessageId& id : all) {
    town.oracle().SendBegan(id);
    const client::Message message{
        .topic = Scenario::kTopic, .body = Bytes::Copy(BodyOf(id, 1)), .delay = seconds(20)};
    ASSERT_TRUE(town.producer().Send(ctx, message).has_value());
  }
  ASSERT_TRUE(town.StopBroker());
  town.disk().BreakSector("store/timerlog/00000000000000000000", 0).value();
  town.disk().DropCache();
  ASSERT_TRUE(town.StartBroker());
  town.SleepFor(seconds(22));
  EXPECT_THAT(town.Read(), UnorderedElementsAreArray(all));
}

// delayOffset.json was gone after a power cut.
SIM_TEST(DelayScenario, NothingComesTwiceThoughTheFileOfTheDelaysIsGone) {
  Scenario town(ctx, sim, OneBroker({}));
  town.Begin();
  const std::vector<MessageId> all = Numbered("m", 5);
  for (const MessageId& id : all) ASSERT_TRUE(town.SendDelayed(id, 1));
  town.SleepFor(seconds(3));
  ASSERT_TRUE(town.StopBroker());
  ASSERT_TRUE(town.disk().RemoveFile("store/config/delayOffset.json").has_value());
  (void)town.disk().RemoveFile("store/config/delayOffset.json.bak");
  ASSERT_TRUE(town.StartBroker());
  town.SleepFor(seconds(3));
  EXPECT_EQ(town.Read(), all);
  EXPECT_THAT(town.CheckContents(), IsEmpty());
}

}  // namespace
}  // namespace rmq::simtest
