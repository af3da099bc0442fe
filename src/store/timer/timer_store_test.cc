// TimerStore on a real store in the simulator: times, recalls, long delays, crashes, damage.
#include "store/timer/timer_store.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>

#include "base/sweep_for_test.h"
#include "sim/sim_test.h"
#include "store/store_for_test.h"
#include "store/timer/timer_standby.h"
#include "wire/name_rules.h"

namespace rmq::store {
namespace {

using testing::AllOf;
using testing::ElementsAre;
using testing::Ge;
using testing::IsEmpty;
using testing::Le;
using testing::SizeIs;
using testing::UnorderedElementsAre;

constexpr int64_t kMinute = 60;

// A small wheel and short files: the ring turns after 256 s, and timers roll after 60 s.
TimerOptions SmallTimers() {
  return {.root = "store", .log_file_size = 1000, .roll_window = kMinute, .wheel_slots = 256};
}

std::unique_ptr<TimerStore> OpenTimers(Context& ctx, runtime::Runtime& runtime, MessageStore& store,
                                       TimerOptions options = SmallTimers()) {
  auto timers = TimerStore::Open(ctx, runtime, store, std::move(options));
  if (!timers.has_value()) fmt::print(stderr, "timers: {}\n", timers.error().ToString());
  return std::move(timers).value();
}

// A message for `topic` in `delay`, as a broker puts it into the timer topic.
MessageToStore Timer(WallTime now, std::string_view topic, std::string_view body,
                     milliseconds delay) {
  MessageToStore message = TestMessage(wire::kTimerTopic, 0, body);
  const int64_t out = (now.ms + delay.count() - 1) / 1000 * 1000;
  wire::AppendProperty(message.properties, wire::kPropertyUniqKey, fmt::format("id-{}", body));
  wire::AppendProperty(message.properties, wire::kPropertyTimerOutMs, fmt::format("{}", out));
  wire::AppendProperty(message.properties, wire::kPropertyRealTopic, topic);
  wire::AppendProperty(message.properties, wire::kPropertyRealQueueId, "0");
  return message;
}

// The mark that recalls it.
MessageToStore Recall(MessageToStore timer, std::string_view body) {
  timer.body = Bytes::Copy("0");
  wire::AppendProperty(timer.properties, wire::kPropertyTimerDelUniqKey,
                       fmt::format("id-{}", body));
  return timer;
}

// What a broker puts into the log for it.
MessageToStore CopyOf(const DueTimer& timer) {
  const auto record = wire::DecodeStoredMessage(timer.record.view()).value();
  auto properties = wire::Properties::Parse(record.properties);
  if (!timer.rolls) properties.Remove(wire::kPropertyRealTopic);
  properties.Set(wire::kPropertyTimerDequeueMs, fmt::to_string(timer.dequeued.ms));
  MessageToStore copy =
      TestMessage(timer.rolls ? wire::kTimerTopic : timer.topic, 0, AsText(record.body));
  copy.properties = properties.ToString();
  copy.prepared_transaction_offset = record.physical_offset;
  return copy;
}

// A store with timers, as a broker has them.
struct Broker {
  Broker(Context& ctx, runtime::Runtime& world, StoreOptions options = SmallStore())
      : runtime(world), store(OpenStore(ctx, world, std::move(options))) {
    // The place of the very first message is 0, which copies can't name.
    if (store->MaxCommitLogOffset() == CommitLogOffset{}) {
      store->Put(ctx, TestMessage("first", 0, "")).value();
    }
    timers = OpenTimers(ctx, world, *store);
  }
  WallTime Now() const { return runtime.clock().WallNow(); }
  WallTime Put(Context& ctx, std::string_view body, milliseconds delay,
               std::string_view topic = "orders") {
    const WallTime now = Now();
    store->Put(ctx, Timer(now, topic, body, delay)).value();
    return {now.ms + delay.count()};
  }
  // What is due goes into the log, with pauses of up to `slowness`.
  Result<size_t> Deliver(Context& ctx, size_t at_once = 100, milliseconds slowness = {}) {
    size_t count = 0;
    for (;;) {
      RMQ_TRY(const std::vector<DueTimer> due, timers->Due(ctx, at_once));
      if (due.empty()) return count;
      for (const DueTimer& timer : due) {
        RMQ_TRY(store->Put(ctx, CopyOf(timer)));
        timers->Delivered(timer);
        ++count;
        if (slowness.count() == 0) continue;
        const uint64_t pause = runtime.random().Draw("slow", 0, slowness.count());
        RMQ_TRY(ctx.SleepFor(milliseconds(pause)));
      }
    }
  }
  void DeliverUntil(Context& ctx, WallTime end) {
    while (Now() < end) {
      Deliver(ctx).value();
      ctx.SleepFor(milliseconds(250)).value();
    }
  }
  std::vector<std::string> Delivered(Context& ctx, std::string_view topic = "orders") {
    return BodiesOf(ctx, *store, topic, 0);
  }
  void Close(Context& ctx) {
    EXPECT_TRUE(timers->Flush(ctx).has_value());
    EXPECT_TRUE(store->Close(ctx).has_value());
  }

  runtime::Runtime& runtime;
  std::unique_ptr<MessageStore> store;
  std::unique_ptr<TimerStore> timers;
};

// TIMER-30.
SIM_TEST(TimerStore, GivesAMessageWhenItsTimeHasCome) {
  Broker broker(ctx, sim.runtime());
  const WallTime due = broker.Put(ctx, "a", milliseconds(5300));
  while (broker.Deliver(ctx).value() == 0) {
    ASSERT_LT(broker.Now().ms, due.ms + 1000);
    ctx.SleepFor(milliseconds(10)).value();
  }
  EXPECT_THAT(broker.Now().ms, AllOf(Ge(due.ms), Le(due.ms + 1000)));
  EXPECT_THAT(broker.Delivered(ctx), ElementsAre("a"));
  broker.Close(ctx);
}

// TIMER-34.
SIM_TEST(TimerStore, GivesMessagesInTheOrderOfTheirTimes) {
  Broker broker(ctx, sim.runtime());
  for (const auto& [body, delay] : std::map<std::string, int>{
           {"a9", 9}, {"b3", 3}, {"c3", 3}, {"d5", 5}, {"e3", 3}, {"f20", 20}}) {
    broker.Put(ctx, body, seconds(delay));
  }
  ctx.SleepFor(seconds(11)).value();
  broker.Deliver(ctx, /*at_once=*/2).value();
  EXPECT_THAT(broker.Delivered(ctx), ElementsAre("b3", "c3", "e3", "d5", "a9"));
  EXPECT_EQ(broker.timers->waiting_count(), 1);
  EXPECT_EQ(broker.timers->counts().Of("orders"), 1);
  EXPECT_EQ(broker.timers->CountWithin(seconds(0), seconds(60)), 1);
  broker.Close(ctx);
}

// A message that could not be put comes again, and no other one does (museum: #6984).
SIM_TEST(TimerStore, GivesAgainWhatWasNotDelivered) {
  Broker broker(ctx, sim.runtime());
  for (const auto* body : {"a", "b", "c"}) broker.Put(ctx, body, seconds(1));
  ctx.SleepFor(seconds(3)).value();
  auto due = broker.timers->Due(ctx, 10).value();
  ASSERT_THAT(due, SizeIs(3));
  broker.timers->Delivered(due[0]);
  broker.timers->Delivered(due[2]);
  due = broker.timers->Due(ctx, 10).value();
  ASSERT_THAT(due, SizeIs(1));
  EXPECT_EQ(BodyOf(due[0].record), "b");
  broker.timers->Delivered(due[0]);
  EXPECT_THAT(broker.timers->Due(ctx, 10).value(), IsEmpty());
  broker.Close(ctx);
}

// TIMER-32: the slot before that of the new one is being delivered.
SIM_TEST(TimerStore, TakesWhatIsOverdueWhileOthersAreDelivered) {
  Broker broker(ctx, sim.runtime());
  for (const auto* body : {"a", "b"}) broker.Put(ctx, body, seconds(1));
  ctx.SleepFor(seconds(5)).value();
  const auto due = broker.timers->Due(ctx, 1).value();
  broker.Put(ctx, "late", seconds(-3));
  broker.timers->TakeArrivals(ctx).value();
  EXPECT_EQ(broker.timers->waiting_count(), 3);
  broker.timers->Delivered(due[0]);
  broker.Deliver(ctx).value();
  EXPECT_THAT(broker.Delivered(ctx), ElementsAre("b", "late"));
  broker.Close(ctx);
}

// TIMER-35.
SIM_TEST(TimerStore, GivesNothingThatWasRecalled) {
  Broker broker(ctx, sim.runtime());
  for (const auto* body : {"a", "b", "c"}) {
    const MessageToStore timer = Timer(broker.Now(), "orders", body, seconds(5));
    broker.store->Put(ctx, timer).value();
    if (*body == 'b') broker.store->Put(ctx, Recall(timer, body)).value();
  }
  broker.timers->TakeArrivals(ctx).value();
  EXPECT_EQ(broker.timers->counts().Of("orders"), 2);
  // Nobody has asked for timers since the recall.
  ctx.SleepFor(seconds(8)).value();
  broker.Deliver(ctx).value();
  EXPECT_THAT(broker.Delivered(ctx), ElementsAre("a", "c"));
  EXPECT_EQ(broker.timers->counts().Of("orders"), 0);
  EXPECT_EQ(broker.timers->waiting_count(), 0);
  broker.Close(ctx);
}

// TIMER-35. A message object keeps its key when it is sent again. Both slots are opened together.
SIM_TEST(TimerStore, GivesARecalledMessageThatWasSentAgainForAnotherTime) {
  Broker broker(ctx, sim.runtime());
  const MessageToStore timer = Timer(broker.Now(), "orders", "a", seconds(5));
  broker.store->Put(ctx, timer).value();
  broker.store->Put(ctx, Recall(timer, "a")).value();
  broker.Put(ctx, "a", seconds(10));
  ctx.SleepFor(seconds(12)).value();
  broker.Deliver(ctx).value();
  EXPECT_THAT(broker.Delivered(ctx), ElementsAre("a"));
  broker.Close(ctx);
}

// TIMER-35.
SIM_TEST(TimerStore, AMarkRecallsNoMessageOfAnotherTopic) {
  Broker broker(ctx, sim.runtime());
  const WallTime now = broker.Now();
  for (const std::string topic : {"orders", "other"}) {
    broker.store->Put(ctx, Timer(now, topic, "a", seconds(5))).value();
    MessageToStore mark = Timer(now, "other", "mark", seconds(5));
    wire::AppendProperty(mark.properties, wire::kPropertyTimerDelUniqKey, topic + "+id-a");
    broker.store->Put(ctx, mark).value();
  }
  broker.DeliverUntil(ctx, {now.ms + 7000});
  EXPECT_THAT(broker.Delivered(ctx), ElementsAre("a"));
  EXPECT_THAT(broker.Delivered(ctx, "other"), IsEmpty());
  broker.Close(ctx);
}

// TIMER-33, M33 (#7991): whatever the number of rolls, a recall finds its message.
SIM_TEST(TimerStore, RollsWhatIsFarAwayAndRecallsItAllTheSame) {
  for (const int64_t minutes_away : {2, 3, 4, 5}) {
    sim.EmptyDisk();
    Broker broker(ctx, sim.runtime());
    const MessageToStore timer =
        Timer(broker.Now(), "orders", "recalled", seconds(minutes_away * kMinute));
    const WallTime due = broker.Put(ctx, "far", seconds(minutes_away * kMinute));
    broker.store->Put(ctx, timer).value();
    broker.DeliverUntil(ctx, {broker.Now().ms + 50'000});
    broker.store->Put(ctx, Recall(timer, "recalled")).value();
    broker.DeliverUntil(ctx, due);
    EXPECT_THAT(broker.Delivered(ctx), IsEmpty());
    broker.DeliverUntil(ctx, {due.ms + 2000});
    EXPECT_THAT(broker.Delivered(ctx), ElementsAre("far")) << minutes_away;
    EXPECT_EQ(broker.timers->counts().Of("orders"), 0);
    broker.Close(ctx);
  }
}

// TIMER-46. The mark comes first, as after rolls; the last checkpoint gets no further than the
// wheel.
SIM_TEST(TimerStore, AMessageStaysRecalledWhenItsSlotWasClearedAheadOfTheCheckpoint) {
  Broker broker(ctx, sim.runtime());
  const MessageToStore timer = Timer(broker.Now(), "orders", "recalled", seconds(5));
  broker.store->Put(ctx, Recall(timer, "recalled")).value();
  broker.Deliver(ctx).value();
  broker.timers->Flush(ctx).value();
  broker.store->Put(ctx, timer).value();
  broker.DeliverUntil(ctx, {broker.Now().ms + 8000});
  const std::string checkpoint = sim.disk().ReadFile("store/config/timercheck").value();
  broker.Close(ctx);
  sim.disk().WriteFile("store/config/timercheck", checkpoint);

  Broker next(ctx, sim.runtime());
  next.Deliver(ctx).value();
  EXPECT_THAT(next.Delivered(ctx), IsEmpty());
  next.Close(ctx);
}

// TIMER-47. The mark comes first, as after rolls, and a timer between the two still waits.
SIM_TEST(TimerStore, AMessageStaysRecalledAtAMasterThatBeginsBehindItsMark) {
  Broker broker(ctx, sim.runtime());
  const MessageToStore timer = Timer(broker.Now(), "orders", "recalled", seconds(5));
  broker.store->Put(ctx, Recall(timer, "recalled")).value();
  broker.Put(ctx, "waits", seconds(30));
  broker.store->Put(ctx, timer).value();
  broker.DeliverUntil(ctx, {broker.Now().ms + 8000});
  broker.timers->Flush(ctx).value();
  EXPECT_EQ(broker.timers->counts().Of("orders"), 1);
  const CommitLogOffset oldest = broker.timers->OldestNeeded();
  broker.timers.reset();
  TimerStandby(sim.runtime().files(), *broker.store, SmallTimers()).WaitFrom(ctx, oldest).value();

  broker.timers = OpenTimers(ctx, sim.runtime(), *broker.store);
  broker.DeliverUntil(ctx, {broker.Now().ms + 30'000});
  EXPECT_THAT(broker.Delivered(ctx), ElementsAre("waits"));
  broker.Close(ctx);
}

// TIMER-41: a clean stop leaves everything as it is.
SIM_TEST(TimerStore, GoesOnAfterAStop) {
  {
    Broker broker(ctx, sim.runtime());
    for (int i = 0; i < 50; ++i) broker.Put(ctx, fmt::format("{}", i), seconds(i % 10));
    ctx.SleepFor(seconds(5)).value();
    broker.Deliver(ctx).value();
    broker.Close(ctx);
  }
  Broker broker(ctx, sim.runtime());
  EXPECT_EQ(broker.timers->counts().Of("orders"), broker.timers->waiting_count());
  ctx.SleepFor(seconds(10)).value();
  broker.Deliver(ctx).value();
  EXPECT_THAT(broker.Delivered(ctx), SizeIs(50));
  broker.Close(ctx);
}

// --- crashes ---

// The bodies in a queue, each with how often it is there.
std::map<std::string, int> Histogram(const std::vector<std::string>& bodies) {
  std::map<std::string, int> counts;
  for (const std::string& body : bodies) ++counts[body];
  return counts;
}

// Every message that has survived in the timer topic is in its own topic, once.
void ExpectAllDeliveredOnce(Context& ctx, Broker& broker) {
  std::map<std::string, int> expected;
  for (const auto& [body, times] : Histogram(broker.Delivered(ctx, wire::kTimerTopic))) {
    expected[body] = 1;  // It may have rolled.
  }
  EXPECT_EQ(Histogram(broker.Delivered(ctx)), expected);
}

// New timers come, those that are due go, time passes. False: the process is to end.
bool RunOnce(Context& ctx, Broker& broker, int& next) {
  runtime::Random& random = broker.runtime.random();
  for (uint64_t i = random.Draw("new timers", 0, 8); i > 0; --i) {
    const uint64_t delay = random.Draw("delay", 0, 100);
    broker.Put(ctx, fmt::format("{}", next++), seconds(delay));
  }
  const size_t at_once = 1 + random.Draw("at once", 0, 5);
  if (!broker.Deliver(ctx, at_once, milliseconds(300)).has_value()) return false;
  return ctx.SleepFor(milliseconds(random.Draw("pause", 0, 3000))).has_value();
}

// TIMER-31, TIMER-40, TIMER-42, M33: whatever the moment of the crash and whatever it takes.
SIM_TEST_SEEDS(TimerStore, LosesAndRepeatsNothingWhenItCrashes, WholeOrPart(300, 60)) {
  sim::Machine& machine = sim.AddMachine("broker");
  const bool sync = sim.draws().Draw("sync flush", 0, 2) == 1;
  const StoreOptions options = SmallStore(sync ? FlushMode::kSyncFlush : FlushMode::kAsyncFlush);
  int next = 0;
  for (uint64_t crash = 0; crash < 5; ++crash) {
    sim::Process& process =
        sim.Start(machine, "broker", [&](Context& own, runtime::Runtime& world) {
          Broker broker(own, world, options);
          runtime::Gate gate;
          own.executor().Spawn(gate, "flush", [&](Context& flusher) {
            const auto pause = [&] { return milliseconds(world.random().Draw("flush", 0, 3000)); };
            while (flusher.SleepFor(pause()).has_value()) {
              // Now and then the power fails while this or the next one is being written.
              const uint64_t crash_at = world.random().Draw("crash at", 0, 400);
              if (crash_at < 40) machine.disk().CrashBefore(crash_at + 1);
              static_cast<void>(broker.timers->Flush(flusher));
            }
          });
          while (RunOnce(own, broker, next)) continue;
          gate.Close(own);
        });
    ctx.SleepFor(milliseconds(100 + sim.draws().Draw("crash after", crash, 40'000))).value();
    if (sim.draws().Draw("power", crash, 2) == 1) {
      sim.PowerCut(machine);
    } else {
      sim.Kill(process);
      machine.disk().Thaw();
    }
    machine.disk().CrashBefore(0);
  }
  sim::Process& last = sim.Start(machine, "broker", [&](Context& own, runtime::Runtime& world) {
    Broker broker(own, world, options);
    broker.DeliverUntil(own, {broker.Now().ms + 105'000});
    ExpectAllDeliveredOnce(own, broker);
    EXPECT_EQ(broker.timers->waiting_count(), 0);
    EXPECT_EQ(broker.timers->lost_count(), 0U);
    EXPECT_EQ(broker.timers->counts().Of("orders"), 0);
    broker.Close(own);
  });
  ASSERT_TRUE(sim.WaitForEnd(ctx, last).has_value());
}

// TIMER-41, seed 1000000000000417. The kill comes before each disk operation of a checkpoint.
SIM_TEST(TimerStore, RepeatsNothingWhenThePowerFailsAfterAKillInACheckpoint) {
  bool was_interrupted = true;
  for (uint64_t nth = 1; was_interrupted; ++nth) {
    sim::Machine& machine = sim.AddMachine(fmt::format("broker-{}", nth));
    const auto run_and_kill = [&](const std::function<void(Context&, Broker&)>& work) {
      sim::Process& process =
          sim.Start(machine, "broker", [&](Context& own, runtime::Runtime& world) {
            Broker broker(own, world, SmallStore(FlushMode::kSyncFlush));
            work(own, broker);
            machine.disk().CrashBefore(0);
            static_cast<void>(own.SleepUntil(kNever));
          });
      ctx.SleepFor(seconds(10)).value();
      sim.Kill(process);
    };
    run_and_kill([&](Context& own, Broker& broker) {
      broker.Put(own, "a", seconds(2));
      broker.Deliver(own).value();
      broker.timers->Flush(own).value();
      broker.DeliverUntil(own, {broker.Now().ms + 4000});
      machine.disk().CrashBefore(nth);
      was_interrupted = !broker.timers->Flush(own).has_value();
    });
    machine.disk().Thaw();
    run_and_kill([](Context& own, Broker& broker) {
      broker.Deliver(own).value();
      broker.timers->Flush(own).value();
    });
    machine.disk().CutPowerLosingEverythingPending();
    std::vector<std::string> delivered;
    run_and_kill([&](Context& own, Broker& broker) {
      broker.Deliver(own).value();
      delivered = broker.Delivered(own);
    });
    EXPECT_THAT(delivered, ElementsAre("a")) << "killed before operation " << nth;
  }
}

// --- damage, and other brokers' files ---

// Half of 40 timers are delivered when the broker stops.
void RunForAWhile(Context& ctx, sim::Simulation& sim) {
  Broker broker(ctx, sim.runtime());
  for (int i = 0; i < 40; ++i) broker.Put(ctx, fmt::format("{}", i), seconds(2 + i));
  broker.Put(ctx, "far", seconds(3 * kMinute));
  broker.DeliverUntil(ctx, {broker.Now().ms + 22'000});
  broker.Close(ctx);
}

void ExpectTheRest(Context& ctx, sim::Simulation& sim) {
  Broker broker(ctx, sim.runtime());
  broker.DeliverUntil(ctx, {broker.Now().ms + 3 * kMinute * 1000});
  ExpectAllDeliveredOnce(ctx, broker);
  EXPECT_THAT(broker.Delivered(ctx), SizeIs(41));
  EXPECT_EQ(broker.timers->waiting_count(), 0);
  EXPECT_EQ(broker.timers->counts().Of("orders"), 0);
  broker.Close(ctx);
}

// TIMER-43, TIMER-44: all of it is derived from the log.
SIM_TEST(TimerStore, MakesItsFilesAgainFromTheLog) {
  const std::vector<std::string> everything = {"store/timerwheel", "store/config/timercheck",
                                               "store/timerlog/", "store/config/timermetrics"};
  std::vector<std::vector<std::string>> cases = {everything};
  for (const std::string& file : everything) cases.push_back({file});
  for (const auto& lost : cases) {
    sim.EmptyDisk();
    RunForAWhile(ctx, sim);
    for (const std::string& file : sim.disk().ListFiles()) {
      const bool hit =
          std::ranges::any_of(lost, [&](const auto& l) { return file.starts_with(l); });
      if (hit) sim.disk().RemoveFile(file).value();
    }
    ExpectTheRest(ctx, sim);
  }
}

// TIMER-32, TIMER-44.
SIM_TEST(TimerStore, ARebuildKeepsAnOverdueTimerThatCameDuringADelivery) {
  {
    Broker broker(ctx, sim.runtime());
    broker.Put(ctx, "a", seconds(1));
    ctx.SleepFor(seconds(5)).value();
    const auto due = broker.timers->Due(ctx, 1).value();
    broker.Put(ctx, "late", seconds(-6));
    broker.timers->TakeArrivals(ctx).value();
    broker.store->Put(ctx, CopyOf(due[0])).value();
    broker.timers->Delivered(due[0]);
    broker.timers->TakeArrivals(ctx).value();
    broker.Close(ctx);
  }
  sim.disk().RemoveFile("store/timerwheel").value();
  Broker broker(ctx, sim.runtime());
  broker.Deliver(ctx).value();
  EXPECT_THAT(broker.Delivered(ctx), ElementsAre("a", "late"));
  broker.Close(ctx);
}

SIM_TEST(TimerStore, MakesItsFilesAgainWhenTheyAreDamaged) {
  for (const auto* file : {"store/timerwheel", "store/timerlog/00000000000000001000"}) {
    sim.EmptyDisk();
    RunForAWhile(ctx, sim);
    const std::string contents = sim.disk().ReadFile(file).value();
    sim.disk().WriteFile(file, std::string(contents.size(), '\x05'));
    ExpectTheRest(ctx, sim);
  }
}

// TIMER-10, TIMER-43: the unit becomes a mark, or names another offset.
SIM_TEST(TimerStore, LosesNoTimerWhoseUnitHasAFlippedBit) {
  for (const int at : {15, 35}) {
    sim.EmptyDisk();
    RunForAWhile(ctx, sim);
    sim.disk().RotBit("store/timerlog/00000000000000002000", at, 2).value();
    sim.disk().DropCache();
    ExpectTheRest(ctx, sim);
  }
}

// TIMER-21.
SIM_TEST(TimerStore, LosesNoTimerWhicheverByteOfTheCheckpointHasAFlippedBit) {
  for (unsigned at = 0; at < 148; ++at) {
    SCOPED_TRACE(at);
    sim.EmptyDisk();
    RunForAWhile(ctx, sim);
    sim.disk().RotBit("store/config/timercheck", at, at % 7).value();
    sim.disk().DropCache();
    ExpectTheRest(ctx, sim);
  }
}

// TIMER-43.
SIM_TEST(TimerStore, LosesNoSlotWhoseLastPositionBecomesNegative) {
  RunForAWhile(ctx, sim);
  const int64_t slot = (sim.runtime().clock().WallNow().ms / 1000) + 5;
  sim.disk().RotBit("store/timerwheel", (slot % 256 * 32) + 16, 7).value();
  sim.disk().DropCache();
  ExpectTheRest(ctx, sim);
}

// Where the file has a slot with a timer that is due in 5 s.
size_t PlaceOfWaitingSlot(sim::Simulation& sim) {
  return static_cast<size_t>(((sim.runtime().clock().WallNow().ms / 1000) + 5) % 256 * 32);
}

// TIMER-4, TIMER-43.
SIM_TEST(TimerStore, LosesNoTimerWhicheverByteOfItsSlotHasAFlippedBit) {
  for (unsigned at = 0; at < 32; ++at) {
    SCOPED_TRACE(at);
    sim.EmptyDisk();
    RunForAWhile(ctx, sim);
    sim.disk().RotBit("store/timerwheel", PlaceOfWaitingSlot(sim) + at, at % 8).value();
    sim.disk().DropCache();
    ExpectTheRest(ctx, sim);
  }
}

void ZeroAWaitingSlot(sim::Simulation& sim) {
  const std::string zeros(32, '\0');
  sim.disk().Corrupt("store/timerwheel", PlaceOfWaitingSlot(sim), AsBytes(zeros)).value();
  sim.disk().DropCache();
}

// TIMER-5.
SIM_TEST(TimerStore, LosesNoTimerWhoseSlotHasBecomeZeros) {
  RunForAWhile(ctx, sim);
  ZeroAWaitingSlot(sim);
  ExpectTheRest(ctx, sim);
}

// TIMER-5.
SIM_TEST(TimerStore, AddsChecksumsToTheWheelOfAnEarlierRelease) {
  RunForAWhile(ctx, sim);
  const std::string wheel = sim.disk().ReadFile("store/timerwheel").value();
  std::string earlier = wheel;
  for (size_t at = 28; at < earlier.size(); at += 32) earlier.replace(at, 4, 4, '\0');
  sim.disk().WriteFile("store/timerwheel", earlier);
  std::string check = sim.disk().ReadFile("store/config/timercheck").value();
  sim.disk().WriteFile("store/config/timercheck", check.replace(140, 8, 8, '\0'));
  Broker(ctx, sim.runtime()).Close(ctx);
  EXPECT_TRUE(sim.disk().ReadFile("store/timerwheel") == wheel);
  ZeroAWaitingSlot(sim);
  ExpectTheRest(ctx, sim);
}

// TIMER-43: the precision is that of the slots' numbers.
SIM_TEST(TimerStore, GoesOnWithAnotherPrecision) {
  RunForAWhile(ctx, sim);
  {
    auto store = OpenStore(ctx, sim.runtime());
    TimerOptions options = SmallTimers();
    options.precision = milliseconds(500);
    auto timers = OpenTimers(ctx, sim.runtime(), *store, options);
    timers->TakeArrivals(ctx).value();
    EXPECT_EQ(timers->waiting_count(), 22);
    EXPECT_TRUE(timers->Flush(ctx).has_value());
    EXPECT_TRUE(store->Close(ctx).has_value());
  }
  ExpectTheRest(ctx, sim);
}

// Has the wheel made again with slots of 500 ms. `finish`: it takes its records before the stop.
void RunWithShortSlots(Context& ctx, sim::Simulation& sim, bool finish) {
  auto store = OpenStore(ctx, sim.runtime());
  TimerOptions options = SmallTimers();
  options.precision = milliseconds(500);
  auto timers = OpenTimers(ctx, sim.runtime(), *store, options);
  if (finish) timers->TakeArrivals(ctx).value();
  EXPECT_TRUE(timers->Flush(ctx).has_value());
  EXPECT_TRUE(store->Close(ctx).has_value());
}

// TIMER-44.
SIM_TEST(TimerStore, FinishesAnInterruptedRebuildWithAnotherPrecision) {
  RunForAWhile(ctx, sim);
  RunWithShortSlots(ctx, sim, /*finish=*/false);
  ExpectTheRest(ctx, sim);
}

// TIMER-45.
SIM_TEST(TimerStore, TakesOverFromAJavaBrokerWithAnotherPrecision) {
  RunForAWhile(ctx, sim);
  RunWithShortSlots(ctx, sim, /*finish=*/true);
  std::string check = sim.disk().ReadFile("store/config/timercheck").value();
  ++check[55];  // the counter of its version
  sim.disk().WriteFile("store/config/timercheck", check);
  ExpectTheRest(ctx, sim);
}

// TIMER-45: Java writes its numbers again and leaves ours; and it leaves the slots it has read.
SIM_TEST(TimerStore, TakesOverTheFilesOfAJavaBroker) {
  RunForAWhile(ctx, sim);
  std::string check = sim.disk().ReadFile("store/config/timercheck").value();
  ++check[31];  // the master's queue offset
  ++check[55];  // the counter of its version
  sim.disk().WriteFile("store/config/timercheck", check);
  // The last unit has not got to the wheel.
  std::string wheel = sim.disk().ReadFile("store/timerwheel").value();
  const int64_t slot = DecodeTimerCheckpoint(AsBytes(check)).value().read_until.ms / 1000 + 5;
  wheel.replace(static_cast<size_t>(slot % 256 * 32), 32, std::string(32, '\0'));
  sim.disk().WriteFile("store/timerwheel", wheel);
  ExpectTheRest(ctx, sim);
}

// --- disks and clocks ---

// Each operation of a flush fails once: deliveries go on, and the next flush succeeds.
SIM_TEST(TimerStore, FlushesAgainAfterAnyFailure) {
  int failures = 0;
  bool reached = true;
  for (uint64_t nth = 1; reached; ++nth) {
    sim.EmptyDisk();
    {
      Broker broker(ctx, sim.runtime());
      for (int i = 0; i < 30; ++i) broker.Put(ctx, fmt::format("{}", i), seconds(i));
      ctx.SleepFor(seconds(10)).value();
      broker.Deliver(ctx).value();
      ctx.SleepFor(seconds(2)).value();  // The store has nothing to do.
      const uint64_t before = sim.disk().operation_count();
      sim.disk().FailNthOperation(nth);
      const bool flushed = broker.timers->Flush(ctx).has_value();
      reached = sim.disk().operation_count() - before >= nth;
      sim.disk().FailNthOperation(0);
      if (!flushed) ++failures;
      EXPECT_TRUE(broker.timers->Flush(ctx).has_value());
      broker.Close(ctx);
    }
    Broker broker(ctx, sim.runtime());
    broker.DeliverUntil(ctx, {broker.Now().ms + 25'000});
    ExpectAllDeliveredOnce(ctx, broker);
    broker.Close(ctx);
  }
  EXPECT_GT(failures, 15);
}

// TIMER-36, M09.
SIM_TEST_SEEDS(TimerStore, LosesNothingWhenTheClockJumps, WholeOrPart(100, 20)) {
  Broker broker(ctx, sim.runtime());
  std::map<std::string, WallTime> due;
  const WallTime begin = broker.Now();
  int next = 0;
  for (uint64_t round = 0; round < 20; ++round) {
    const auto jump = static_cast<int64_t>(sim.draws().Draw("jump", round, 1200)) - 600;
    if (round % 4 == 1) sim.StepWallClock(sim.test_machine(), seconds(jump));
    for (int i = 0; i < 5; ++i) {
      const std::string body = fmt::format("{}", next++);
      due[body] = broker.Put(ctx, body, seconds(sim.draws().Draw("delay", next, 100)));
    }
    const size_t before = broker.Delivered(ctx).size();
    broker.Deliver(ctx).value();
    const auto delivered = broker.Delivered(ctx);
    for (size_t i = before; i < delivered.size(); ++i) {
      EXPECT_GE(broker.Now(), due[delivered[i]]) << delivered[i];
    }
    ctx.SleepFor(seconds(sim.draws().Draw("pause", round, 20))).value();
  }
  broker.DeliverUntil(ctx, {begin.ms + 3'600'000});
  ExpectAllDeliveredOnce(ctx, broker);
  EXPECT_THAT(broker.Delivered(ctx), SizeIs(100));
  broker.Close(ctx);
}

// TIMER-37.
SIM_TEST(TimerStore, SaysWhichMessagesAreStillNeeded) {
  Broker broker(ctx, sim.runtime());
  const CommitLogOffset begin = broker.store->MaxCommitLogOffset();
  broker.Put(ctx, "a", seconds(30));
  const CommitLogOffset second = broker.store->MaxCommitLogOffset();
  EXPECT_LE(broker.timers->OldestNeeded(), begin);  // It is not taken yet.
  broker.timers->TakeArrivals(ctx).value();
  broker.Put(ctx, "b", seconds(50));
  broker.Deliver(ctx).value();
  EXPECT_EQ(broker.timers->OldestNeeded(), begin);
  ctx.SleepFor(seconds(35)).value();
  broker.Deliver(ctx).value();
  EXPECT_TRUE(broker.timers->Flush(ctx).has_value());
  EXPECT_EQ(broker.timers->OldestNeeded(), second);
  ctx.SleepFor(seconds(20)).value();
  broker.Deliver(ctx).value();
  // Nothing else happens to timers.
  broker.store->Put(ctx, TestMessage("other", 0, "")).value();
  EXPECT_EQ(broker.timers->OldestNeeded(), broker.store->MaxCommitLogOffset());
  broker.Close(ctx);
}

// TIMER-48.
SIM_TEST(TimerStore, AClockSetBackDuringADeliveryNeitherDelaysATimerNorUndoesItsRecall) {
  Broker broker(ctx, sim.runtime());
  broker.Put(ctx, "first", seconds(1));
  ctx.SleepFor(seconds(3)).value();
  ASSERT_THAT(broker.timers->Due(ctx, 1).value(), SizeIs(1));  // Its slot stays open.
  sim.StepWallClock(sim.test_machine(), -seconds(50));
  const WallTime sent = broker.Now();
  const WallTime due = broker.Put(ctx, "kept", seconds(5));
  broker.store->Put(ctx, Timer(sent, "orders", "recalled", seconds(5))).value();
  broker.Deliver(ctx).value();
  broker.store->Put(ctx, Recall(Timer(sent, "orders", "recalled", seconds(5)), "recalled")).value();

  broker.DeliverUntil(ctx, {due.ms + 2000});
  EXPECT_THAT(broker.Delivered(ctx), ElementsAre("first", "kept"));
  broker.DeliverUntil(ctx, {due.ms + 60'000});
  EXPECT_THAT(broker.Delivered(ctx), ElementsAre("first", "kept"));
  broker.Close(ctx);
}

// TIMER-42.
SIM_TEST(TimerStore, ATimerThatRollsWhileTheClockIsSetBackComesOnceAfterACrash) {
  Broker broker(ctx, sim.runtime());
  const WallTime due = broker.Put(ctx, "far", seconds(100));
  broker.Deliver(ctx).value();
  broker.timers->Flush(ctx).value();
  ctx.SleepFor(seconds(62)).value();
  ASSERT_TRUE(broker.timers->Due(ctx, 1).value().at(0).rolls);
  sim.StepWallClock(sim.test_machine(), -seconds(50));
  ASSERT_EQ(broker.Deliver(ctx).value(), 1U);

  broker.timers = OpenTimers(ctx, sim.runtime(), *broker.store);
  broker.DeliverUntil(ctx, {due.ms + 2000});
  EXPECT_THAT(broker.Delivered(ctx), ElementsAre("far"));
  broker.Close(ctx);
}

// A blank follows the last unit of a file, so no unit begins where the checkpoint's log ends.
SIM_TEST(TimerStore, FlushesAnEmptyWheelWhileATimerBeginsTheNextFile) {
  constexpr int kUnitsPerFile = 18;
  Broker broker(ctx, sim.runtime());
  for (int i = 0; i < kUnitsPerFile; ++i) broker.Put(ctx, fmt::to_string(i), seconds(1));
  broker.DeliverUntil(ctx, {broker.Now().ms + 3000});
  const WallTime due = broker.Put(ctx, "next", seconds(5), "later");

  runtime::Gate gate;
  ctx.executor().Spawn(gate, "deliver", [&](Context& own) { broker.Deliver(own).value(); });
  const Result<void> flushed = broker.timers->Flush(ctx);
  EXPECT_EQ(broker.timers->waiting_count(), 1);
  gate.Close(ctx);
  EXPECT_TRUE(flushed.has_value()) << flushed.error().ToString();

  broker.DeliverUntil(ctx, {due.ms + 2000});
  EXPECT_THAT(broker.Delivered(ctx, "later"), ElementsAre("next"));
  broker.Close(ctx);
}

}  // namespace
}  // namespace rmq::store
