// BrokerStats: what GET_BROKER_RUNTIME_INFO says about the broker's work: rates, totals by day, and
// how long sends took. The store counts; this samples its counters every 10 s. One executor.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <map>
#include <string>

#include "base/time.h"
#include "broker/stats/fine_times.h"
#include "store/message_store.h"

namespace rmq::broker {

class BrokerStats {
 public:
  static constexpr seconds kSamplePeriod{10};

  BrokerStats(Tick started, WallTime boot) : started_(started), boot_(boot) {}

  void SendsBegan(Tick now, size_t count) { waiting_sends_.push_back({now, count}); }
  // `count` of the sends of one SendsBegan, at `began`, were answered at `now`.
  void SendsEnded(Tick began, Tick now, size_t count);
  // How long the oldest send has been waiting for the store.
  milliseconds OldestSend(Tick now) const;
  // Of the sends of the last full kSamplePeriod. Empty: there were none.
  std::optional<microseconds> send_p99() const { return send_p99_; }

  // Every kSamplePeriod. `wall` only decides when a day ends.
  void Sample(const store::StoreStats& stats, Tick now, WallTime wall);

  // Adds its keys to brokerStatus, as Apache names and prints them.
  void Describe(const store::StoreStats& stats, Tick now,
                std::map<std::string, std::string>& table) const;

 private:
  // Upper bounds in ms of Apache's latency classes; the last class is open.
  static constexpr std::array<int64_t, 12> kClassBounds = {0,    10,   50,   100,  200,  500,
                                                           1000, 2000, 3000, 4000, 5000, 10'000};
  using LatencyClasses = std::array<uint64_t, kClassBounds.size() + 1>;
  static constexpr int64_t kSamplesOfAMinute = minutes(1) / kSamplePeriod;

  struct Counters {
    Tick at;
    uint64_t put = 0;
    uint64_t found = 0;
    uint64_t missed = 0;
    uint64_t got = 0;
    uint64_t transferred = 0;
  };
  static Counters CountersOf(const store::StoreStats& stats, Tick now);
  std::string Rates(const Counters& now, uint64_t Counters::* counter) const;
  // Those of the last full minute; of the first one as far as it has come.
  const LatencyClasses& latencies() const {
    return sample_count_ < kSamplesOfAMinute ? minute_ : last_minute_;
  }
  std::string LatencyDistribution() const;
  double LatencyQuantileMs(double quantile) const;

  const Tick started_;
  const WallTime boot_;
  struct WaitingSends {
    Tick began;
    size_t count = 0;
  };
  std::deque<WaitingSends> waiting_sends_;
  LatencyClasses minute_{};  // sends of this minute by the time they took
  LatencyClasses last_minute_{};
  FineTimes period_;  // sends since the last sample
  std::optional<microseconds> send_p99_;
  int64_t longest_send_ms_ = 0;
  std::deque<Counters> samples_;  // newest last, 10 min
  int64_t sample_count_ = 0;
  int64_t day_ = 0;
  uint64_t put_yesterday_morning_ = 0;
  uint64_t put_today_morning_ = 0;
  uint64_t got_yesterday_morning_ = 0;
  uint64_t got_today_morning_ = 0;
};

}  // namespace rmq::broker
