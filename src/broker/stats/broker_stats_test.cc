// What `mqadmin brokerStatus` and exporters read: BROKER-ADMIN-13.
#include "broker/stats/broker_stats.h"

#include <gtest/gtest.h>

namespace rmq::broker {
namespace {

constexpr int64_t kDayMs = 24 * 60 * 60 * 1000;

Tick At(milliseconds time) {
  return Tick{} + time;
}

std::map<std::string, std::string> Described(const BrokerStats& stats,
                                             const store::StoreStats& store, Tick now) {
  std::map<std::string, std::string> table;
  stats.Describe(store, now, table);
  return table;
}

// One message a second for ten minutes, then ten a second for ten seconds.
TEST(BrokerStats, RatesAreThoseOfTenSecondsAMinuteAndTenMinutes) {
  BrokerStats stats(At(seconds(0)), WallTime{0});
  store::StoreStats store;
  for (int s = 0; s <= 600; s += 10) {
    store.put_count = static_cast<uint64_t>(s);
    store.get_found_count = static_cast<uint64_t>(2 * s);
    store.get_message_count = static_cast<uint64_t>(3 * s);
    stats.Sample(store, At(seconds(s)), WallTime{0});
  }
  store.put_count = 700;
  store.get_missed_count = 10;
  auto table = Described(stats, store, At(seconds(610)));
  EXPECT_EQ(table["putTps"], "10.00 2.50 1.15");
  EXPECT_EQ(table["getFoundTps"], "0.00 1.67 1.97");
  EXPECT_EQ(table["getMissTps"], "1.00 0.17 0.02");
  EXPECT_EQ(table["getTotalTps"], "1.00 1.83 1.98");
  EXPECT_EQ(table["getTransferredTps"], "0.00 2.50 2.95");
}

TEST(BrokerStats, ADaysMessagesAreCountedFromItsMorning) {
  BrokerStats stats(At(seconds(0)), WallTime{0});
  store::StoreStats store;
  for (int day = 100; day < 103; ++day) {
    for (const int64_t hour : {1, 2}) {
      store.put_count += 5;
      store.get_message_count += 7;
      stats.Sample(store, At(seconds(0)), WallTime{day * kDayMs + hour});
    }
  }
  auto table = Described(stats, store, At(seconds(0)));
  EXPECT_EQ(table["msgPutTotalYesterdayMorning"], "15");
  EXPECT_EQ(table["msgPutTotalTodayMorning"], "25");
  EXPECT_EQ(table["msgPutTotalTodayNow"], "30");
  EXPECT_EQ(table["msgGetTotalYesterdayMorning"], "21");
  EXPECT_EQ(table["msgGetTotalTodayMorning"], "35");
  EXPECT_EQ(table["msgGetTotalTodayNow"], "42");
}

TEST(BrokerStats, SendsAreDividedByTheTimeTheyTook) {
  BrokerStats stats(At(seconds(0)), WallTime{0});
  for (const int ms : {20'000, 0, 10, 10, 11, 500}) {
    stats.SendsBegan(At(seconds(0)), 1);
    stats.SendsEnded(At(seconds(0)), At(milliseconds(ms)), 1);
  }
  auto table = Described(stats, {}, At(seconds(1)));
  EXPECT_EQ(table["putMessageDistributeTime"],
            "[<=0ms]:1 [0~10ms]:2 [10~50ms]:1 [50~100ms]:0 [100~200ms]:0 [200~500ms]:1 "
            "[500ms~1s]:0 [1~2s]:0 [2~3s]:0 [3~4s]:0 [4~5s]:0 [5~10s]:0 [10s~]:1");
  EXPECT_EQ(table["putMessageEntireTimeMax"], "20000");
}

// Exporters read the numbers as int, and alarms are to end.
TEST(BrokerStats, ShowsTheLatenciesOfTheLastMinute) {
  BrokerStats stats(At(seconds(0)), WallTime{0});
  const auto sample = [&](int times) {
    for (int i = 0; i < times; ++i) stats.Sample({}, At(seconds(0)), WallTime{0});
  };
  const auto p99 = [&] { return Described(stats, {}, At(seconds(1)))["putLatency99"]; };
  stats.SendsBegan(At(seconds(0)), 1);
  stats.SendsEnded(At(seconds(0)), At(seconds(2)), 1);
  EXPECT_EQ(p99(), "2000.00");
  sample(6);
  stats.SendsBegan(At(seconds(0)), 1);
  stats.SendsEnded(At(seconds(0)), At(milliseconds(40)), 1);
  sample(5);
  EXPECT_EQ(p99(), "2000.00");
  sample(1);
  EXPECT_EQ(p99(), "50.00");
  sample(6);
  EXPECT_EQ(p99(), "0.00");
}

TEST(BrokerStats, ShowsHowLongTheOldestSendWaits) {
  BrokerStats stats(At(seconds(0)), WallTime{0});
  for (const int s : {1, 2, 3}) stats.SendsBegan(At(seconds(s)), 1);
  stats.SendsEnded(At(seconds(1)), At(seconds(4)), 1);
  auto table = Described(stats, {}, At(seconds(90'061)));
  EXPECT_EQ(table["pageCacheLockTimeMills"], "90059000");
  EXPECT_EQ(table["sendThreadPoolQueueSize"], "2");
  EXPECT_EQ(table["runtime"], "[ 1 days, 1 hours, 1 minutes, 1 seconds ]");
}

}  // namespace
}  // namespace rmq::broker
